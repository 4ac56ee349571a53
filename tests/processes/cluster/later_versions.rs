//! Tests that a replica stops with a reason when it finds data of a later version.

use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;

use rustix::process::Signal;
use telegraft_cluster::env::FsDisk;
use telegraft_cluster::log::{Durability, Log, LogOptions};
use telegraft_cluster::raft::{Append, Entry, Payload};
use telegraft_testbed::LocalCluster;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::chat::Chat;
use crate::cluster::peers::{Hello, KIND_APPEND_ENTRIES, VERSION, frame};
use crate::harness::{Cluster, Port, options, until};
use crate::runs::{Running, telegraft};

/// The header of a command in a later version.
const LATER: &[u8] = &[2, 0, 0, 0];

/// Appends an entry to the log in a data directory, as a later version would.
fn add_later_entry(data_dir: &Path) {
    let options = LogOptions {
        durability: Durability::Fsync,
        segment_bytes: 32 << 20,
        tail_bytes: 1,
        seed: 1,
        understands: |_| Ok(()),
        background_allocation: false,
    };
    let opened = Log::open(Arc::new(FsDisk), &data_dir.join("log"), None, options);
    let (mut log, recovered) = opened.expect("the log is whole");
    let append = Append {
        batch: 1,
        hard_state: None,
        entries: vec![Entry {
            index: recovered.restored.last_index + 1,
            term: recovered.restored.hard_state.term,
            payload: Payload::Command(LATER.into()),
        }],
    };
    log.append(vec![append]).expect("it is written");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_directory_with_a_later_command_is_refused() {
    let cluster = Cluster::start(1).await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    chat.send(&session.next_key(), "of this version").await;
    let data_dir = cluster.replica(1).data_dir;
    let Cluster {
        local,
        dir,
        slot: _slot,
    } = cluster;
    local.stop().await.expect("it stops cleanly");
    add_later_entry(&data_dir);
    let error = LocalCluster::start(options(dir.path(), 1)).await;
    let error = error.expect_err("it cannot be understood").to_string();
    for part in [
        "a later telegraft wrote this",
        "0000000001.log at offset",
        "command version 2",
        "start that version",
    ] {
        assert!(error.contains(part), "{part:?} is not in: {error}");
    }
}

/// An AppendEntries message from a leader in term 9, with one entry of this kind and payload.
fn append(kind: u8, payload: &[u8]) -> Vec<u8> {
    const TERM: u64 = 9;
    let mut body = Vec::new();
    // The term, the previous entry's index and term, the commit index, and the round.
    for field in [TERM, 0, 0, 1, 1] {
        body.extend_from_slice(&field.to_le_bytes());
    }
    body.extend_from_slice(&1_u32.to_le_bytes());
    for field in [1, TERM] {
        body.extend_from_slice(&field.to_le_bytes());
    }
    body.push(kind);
    let length = u32::try_from(payload.len()).expect("a short payload");
    body.extend_from_slice(&length.to_le_bytes());
    body.extend_from_slice(payload);
    frame(KIND_APPEND_ENTRIES, &body)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_receives_a_later_entry_stops_without_storing_it() {
    let dir = TempDir::new().expect("a directory");
    let data_dir = dir.path().join("node").display().to_string();
    let port = Port::reserve();
    let peer_listen = port.address();
    // The other replica accepts connections but never answers.
    let other = TcpListener::bind("127.0.0.1:0").expect("a port");
    let other_address = other.local_addr().expect("it has one");
    let peers = format!("1={peer_listen},2={other_address}");
    let start = || {
        Running::start(&mut telegraft(&[
            "node",
            "--id",
            "1",
            "--listen",
            "127.0.0.1:0",
            "--peer-listen",
            &peer_listen,
            "--peers",
            &peers,
            "--cluster-id",
            "mixed",
            "--data-dir",
            &data_dir,
            "--bootstrap",
        ]))
    };
    let hello = Hello {
        magic: *b"TGPL",
        version: VERSION,
        cluster: "mixed".to_owned(),
        from: 2,
        to: 1,
        directory: "d2".to_owned(),
    };
    for (frame, why) in [
        (append(2, LATER), "command version 2"),
        (append(4, b""), "entry kind 4"),
    ] {
        let node = start();
        let mut stream = hello.connect(&peer_listen).await;
        stream.write_all(&frame).await.expect("it listens");
        let ended = node.ended().await.exits_with(1);
        for part in ["a later telegraft wrote this", why, "start that version"] {
            assert!(ended.stderr.contains(part), "{}", ended.stderr);
        }
    }
    // The replica has stored none of these entries, so it can follow another leader.
    let node = start();
    until("the node listens again", async || {
        TcpStream::connect(&peer_listen).await.ok()
    })
    .await;
    node.signal(Signal::TERM);
    node.ended().await.exits_with(0);
}
