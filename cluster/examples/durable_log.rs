//! Writes an entry to a new log, opens the log again as after a restart, and reads the entry back.
//!
//! ```sh
//! cargo run -p telegraft-cluster --example durable_log
//! ```

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use telegraft_cluster::env::FsDisk;
use telegraft_cluster::log::{Durability, Log, LogOptions};
use telegraft_cluster::raft::{Append, Configuration, Entry, HardState, Payload};

fn main() -> Result<(), Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let path = directory.path().join("log");
    let options = LogOptions {
        durability: Durability::Fsync,
        segment_bytes: 1 << 20,
        tail_bytes: 64 << 10,
        seed: 1,
        // Any bytes are a command here.
        understands: |_| Ok(()),
        background_allocation: false,
    };
    let members = Configuration {
        voters: BTreeMap::from([(1, "replica-1".to_owned())]),
        learners: BTreeMap::new(),
    };

    // With first members, `open` creates the log if there is none.
    let (mut log, created) = Log::open(Arc::new(FsDisk), &path, Some(&members), options.clone())?;
    let index = created.restored.last_index + 1;
    let durable = log.append(vec![Append {
        batch: 1,
        hard_state: Some(HardState {
            term: 1,
            vote: Some(1),
        }),
        entries: vec![Entry {
            index,
            term: 1,
            payload: Payload::Command("Hello, world!".into()),
        }],
    }])?;
    println!("batch {} is durable", durable.entries_through);
    drop(log);

    let (log, recovered) = Log::open(Arc::new(FsDisk), &path, None, options)?;
    println!("{:?}", recovered.restored.hard_state);
    let last = recovered.restored.last_index;
    for entry in log.reader().read(index, last, 1 << 20)? {
        println!("entry {}: {:?}", entry.index, entry.payload);
    }
    Ok(())
}
