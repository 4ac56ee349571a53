//! Tests the reading of real directories, whose entries the tests choose.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use telegraft_cluster::env::FsDisk;
use telegraft_cluster::log::{Durability, Identity, Log, LogOptions};
use telegraft_cluster::node::MIN_SEGMENT_BYTES;
use telegraft_cluster::raft::{Append, Configuration, Entry, HardState, NodeId, Payload, Term};

use super::decision::{Listing, Refusal, decide};
use super::{count_own_entries, directory, remedy};
use crate::layout;

/// So many entries of one term, whose commands repeat this byte.
type Entries = (usize, Term, u8);

const SHARED: Entries = (10, 1, b's');

fn create(data_dir: &Path, id: NodeId, entries: &[Entries]) {
    let path = layout::replica_dir(data_dir, id);
    Identity::load_or_create(&FsDisk, &path, "c", id, true, id).unwrap();
    let members = Configuration {
        voters: [1, 2, 3].map(|id| (id, String::new())).into(),
        ..Configuration::default()
    };
    let options = LogOptions {
        durability: Durability::None,
        segment_bytes: MIN_SEGMENT_BYTES,
        tail_bytes: 0,
        seed: id,
        understands: |_| Ok(()),
        background_allocation: false,
    };
    let opened = Log::open(Arc::new(FsDisk), &path.join("log"), Some(&members), options);
    let (mut log, _) = opened.unwrap();
    let commands = entries
        .iter()
        .flat_map(|&(count, term, byte)| vec![(term, byte); count]);
    for (index, (term, byte)) in (1..).zip(commands) {
        // With this size, the logs have several segments, and are counted in several chunks.
        let payload = Payload::Command(vec![byte; 40_000].into());
        let append = Append {
            batch: index,
            hard_state: Some(HardState { term, vote: None }),
            entries: vec![Entry {
                index,
                term,
                payload,
            }],
        };
        log.append(vec![append]).unwrap();
    }
}

/// The reason of a refusal, and the number of entries that only each choice has.
fn refusal(data_dir: &Path) -> Option<(Refusal, Vec<u64>)> {
    let directories = directory::read_all(data_dir, &layout::content(data_dir).unwrap());
    let listing = Listing::new(None, 3);
    let reason = decide(&listing, &directories).err()?;
    let remedies = remedy::find_all(&listing, &directories, &[1, 2, 3]);
    Some((reason, count_own_entries(data_dir, &directories, &remedies)))
}

#[test]
fn different_entries_of_one_term_are_refused_and_counted() {
    let original = [SHARED, (1, 2, b'n'), (30, 2, b'o'), (1, 3, b'n')];
    for (third, expected) in [
        (&[SHARED, (1, 2, b'n'), (5, 2, b'o')][..], None),
        (&[SHARED, (1, 2, b'n'), (2, 2, b'b')], Some(vec![31, 2])),
        (&[SHARED, (1, 2, b'n'), (40, 2, b'b')], Some(vec![31, 40])),
        // The last entries are equal.
        (&[SHARED, (31, 2, b'b'), (1, 3, b'n')], Some(vec![31, 31])),
    ] {
        let dir = tempfile::tempdir().unwrap();
        create(dir.path(), 1, &original);
        create(dir.path(), 2, &original);
        create(dir.path(), 3, third);
        let expected = expected.map(|counts| (Refusal::Fork, counts));
        assert_eq!(refusal(dir.path()), expected, "{third:?}");
    }
}

#[test]
fn a_record_stops_a_start_unless_it_is_corrupt() {
    let dir = tempfile::tempdir().unwrap();
    create(dir.path(), 1, &[SHARED, (30, 2, b'o')]);
    for id in [2, 3] {
        create(dir.path(), id, &[SHARED, (2, 3, b'b')]);
    }
    assert_eq!(refusal(dir.path()), None);
    let record = dir.path().join("node-1/committed.json");
    fs::write(&record, r#"{"term": 2, "index": 40}"#).unwrap();
    assert_eq!(
        refusal(dir.path()),
        Some((Refusal::LostCommit, vec![30, 2]))
    );
    fs::write(&record, r#"{"term": 2, "index": 40, "crc32c": "0"}"#).unwrap();
    assert_eq!(refusal(dir.path()), None);
}
