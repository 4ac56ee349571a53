//! A data directory of a later version is refused with an error that says so, and is not changed.

use std::assert_matches;
use std::path::Path;
use std::sync::Arc;

use telegraft_cluster::codec::DecodeError;
use telegraft_cluster::env::Disk;
use telegraft_cluster::log::{Identity, KnownPeers, LogError, LogOptions};
use telegraft_cluster::raft::Append;
use telegraft_cluster::testbed::sim::SimDisk;

use crate::log_support::{command, open, options, segment};

const OLD: &[u8] = &[1; 20];
const LATER: &[u8] = &[2; 20];

/// A state machine that understands commands whose first byte is 1.
fn understands_1(command: &[u8]) -> Result<(), DecodeError> {
    match command[0] {
        1 => Ok(()),
        version => Err(DecodeError::Later {
            field: "command version",
            value: version.into(),
            newest: 1,
        }),
    }
}

fn old_version() -> LogOptions {
    LogOptions {
        understands: understands_1,
        ..options(4 << 10)
    }
}

/// A log with these commands, as (index, term, body), each in an append of its own.
fn written(commands: &[(u64, u64, &[u8])]) -> Arc<SimDisk> {
    let disk = Arc::new(SimDisk::new());
    let (mut log, _) = open(&disk, &options(4 << 10)).unwrap();
    for (batch, (index, term, body)) in (1..).zip(commands) {
        let append = Append {
            batch,
            hard_state: None,
            entries: vec![command(*index, *term, body)],
        };
        log.append(vec![append]).unwrap();
    }
    disk
}

fn read(disk: &SimDisk, path: &Path) -> Vec<u8> {
    let file = disk.open(path).unwrap();
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_at(0, &mut bytes).unwrap();
    bytes
}

#[test]
fn a_log_with_commands_of_a_later_version_is_refused_and_not_touched() {
    for later in 1..=3 {
        let commands = [1, 2, 3].map(|index| (index, 1, if index == later { LATER } else { OLD }));
        let disk = written(&commands);
        let before = read(&disk, &segment(1));
        let error = open(&disk, &old_version()).unwrap_err();
        let LogError::Later { path, offset, .. } = &error else {
            panic!("{error}");
        };
        assert_eq!(*path, segment(1));
        let at = before.windows(20).position(|bytes| bytes == LATER).unwrap();
        let offset = usize::try_from(*offset).unwrap();
        assert!(offset < at && at - offset < 64, "{offset} for {at}");
        let text = error.to_string();
        for part in [
            "a later telegraft wrote this",
            "command version 2",
            "start that version",
        ] {
            assert!(text.contains(part), "{part:?} is not in: {text}");
        }
        assert!(read(&disk, &segment(1)) == before, "the file has changed");
        open(&disk, &options(4 << 10)).unwrap();
    }
}

#[test]
fn a_superseded_entry_of_a_later_version_is_ignored() {
    let disk = written(&[(1, 1, OLD), (2, 1, LATER), (3, 1, LATER), (2, 2, OLD)]);
    let (log, recovered) = open(&disk, &old_version()).unwrap();
    assert_eq!(recovered.restored.last_index, 2);
    assert_eq!(log.reader().read(2, 2, 0).unwrap(), [command(2, 2, OLD)]);

    let disk = written(&[(1, 1, OLD), (2, 1, LATER), (3, 1, OLD), (3, 2, OLD)]);
    let error = open(&disk, &old_version()).unwrap_err();
    assert_matches!(error, LogError::Later { .. });
    let disk = written(&[(1, 1, OLD), (2, 1, LATER), (2, 2, LATER)]);
    let error = open(&disk, &old_version()).unwrap_err();
    assert_matches!(error, LogError::Later { .. });
}

#[test]
fn an_entry_of_a_later_version_never_gets_into_the_log() {
    let disk = written(&[(1, 1, OLD)]);
    let (mut log, _) = open(&disk, &old_version()).unwrap();
    let append = |batch, body: &[u8]| Append {
        batch,
        hard_state: None,
        entries: vec![command(2, 1, OLD), command(3, 1, body)],
    };
    let error = log.append(vec![append(1, LATER)]).unwrap_err();
    let text = error.to_string();
    assert!(text.contains("entry 3 (command version 2"), "{text}");
    let error = log.append(vec![append(2, OLD)]).unwrap_err();
    assert_matches!(error, LogError::Poisoned(_));
    drop(log);
    let (_, recovered) = open(&disk, &old_version()).unwrap();
    assert_eq!(recovered.restored.last_index, 1);
}

/// Writes `bytes` at `offset` of the only segment.
fn patch(disk: &SimDisk, offset: usize, bytes: &[u8]) {
    let file = disk.open(&segment(1)).unwrap();
    file.write_at(offset as u64, bytes).unwrap();
}

/// The layout that `log/mod.rs` describes.
#[test]
fn a_later_log_format_is_named_and_not_called_corrupt() {
    const BODY: usize = 16;
    let disk = written(&[(1, 1, OLD)]);
    let mut header = read(&disk, &segment(1));
    header.truncate(512);
    header[BODY..BODY + 4].copy_from_slice(&3_u32.to_le_bytes());
    patch(&disk, 0, &header);
    let damaged = open(&disk, &options(4 << 10)).unwrap_err().to_string();
    assert!(damaged.contains("corrupt log"), "{damaged}");
    assert!(damaged.contains("a later telegraft may"), "{damaged}");

    let crc = crc32c::crc32c_append(512, &header[BODY..]);
    patch(&disk, 12, &crc.to_le_bytes());
    let error = open(&disk, &options(4 << 10)).unwrap_err().to_string();
    for part in [
        "a later telegraft wrote this: /data/log/0000000001.log",
        "log version 3",
    ] {
        assert!(error.contains(part), "{part:?} is not in: {error}");
    }
    assert!(!error.contains("corrupt"), "{error}");
}

#[test]
fn a_later_record_kind_is_named_and_not_called_corrupt() {
    const BATCH: usize = 512;
    const RECORD: usize = BATCH + 24;
    let disk = written(&[(1, 1, OLD)]);
    let mut bytes = read(&disk, &segment(1));
    let salt = u32::from_le_bytes(bytes[20..24].try_into().unwrap());
    let length = u32::from_le_bytes(bytes[RECORD..RECORD + 4].try_into().unwrap()) as usize;
    let end = RECORD + 8 + length;
    let seal = |at: usize, crc: u32, bytes: &mut [u8]| {
        bytes[at..at + 4].copy_from_slice(&crc.to_le_bytes());
    };
    bytes[RECORD + 8] = 3;
    let crc = crc32c::crc32c_append(salt, &bytes[RECORD..RECORD + 4]);
    let crc = crc32c::crc32c_append(crc, &bytes[RECORD + 8..end]);
    seal(RECORD + 4, crc, &mut bytes);
    let crc = crc32c::crc32c_append(salt, &bytes[RECORD..end]);
    seal(BATCH + 20, crc, &mut bytes);
    let crc = crc32c::crc32c_append(salt, &bytes[BATCH + 8..BATCH + 24]);
    seal(BATCH + 4, crc, &mut bytes);
    patch(&disk, BATCH, &bytes[BATCH..end]);
    let error = open(&disk, &options(4 << 10)).unwrap_err().to_string();
    for part in ["a later telegraft wrote this", "record kind 3"] {
        assert!(error.contains(part), "{part:?} is not in: {error}");
    }
}

#[test]
fn later_small_files_are_named_and_damaged_ones_are_called_so() {
    let data = Path::new("/data");
    let load = |disk: &Arc<SimDisk>| -> Result<(), String> {
        Identity::load_or_create(disk.as_ref(), data, "blue", 1, false, 5)
            .and_then(|_| KnownPeers::load(Arc::clone(disk) as Arc<dyn Disk>, data))
            .map(drop)
            .map_err(|error| error.to_string())
    };
    // The checksum covers a line for each field, in the order of their names.
    let sealed = |fields: &[(&str, &str)]| {
        let lines: String = fields.iter().map(|(n, v)| format!("{n}={v}\n")).collect();
        let crc = crc32c::crc32c(lines.as_bytes());
        let fields: String = fields
            .iter()
            .map(|(n, v)| format!("\"{n}\":{v},"))
            .collect();
        format!("{{{fields}\"crc32c\":\"{crc:08x}\"}}")
    };
    let identity = [
        ("cluster_id", "\"blue\""),
        ("directory_id", "\"abc\""),
        ("node_id", "1"),
    ];
    let peers = [("2", "\"def\"")];
    let later_identity = [&identity[..], &[("zone", "\"a\"")]].concat();
    let later_peers = [("2", "{\"directory\":\"def\"}")];
    let unsealed = r#"{"cluster_id":"blue","directory_id":"abc","node_id":1,"zone":"a"}"#;
    let cases = [
        (sealed(&identity), sealed(&peers), ""),
        (
            sealed(&later_identity),
            sealed(&peers),
            "identity.json: a later telegraft wrote this",
        ),
        (
            sealed(&identity),
            sealed(&later_peers),
            "peers.json: a later telegraft wrote this",
        ),
        (
            unsealed.to_owned(),
            sealed(&peers),
            "did a later telegraft write it?",
        ),
        (
            sealed(&identity).replace("abc", "abd"),
            sealed(&peers),
            "identity.json: the file is damaged",
        ),
    ];
    for (identity, peers, why) in cases {
        let disk = written(&[(1, 1, OLD)]);
        for (name, text) in [("identity.json", identity), ("peers.json", peers)] {
            let file = disk.create(&data.join(name)).unwrap();
            file.write_at(0, text.as_bytes()).unwrap();
        }
        match load(&disk) {
            Ok(()) => assert_eq!(why, ""),
            Err(error) => assert!(!why.is_empty() && error.contains(why), "{error}"),
        }
    }
}
