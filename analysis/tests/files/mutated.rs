//! Any change of the files' bytes still allows a report.

use std::fs;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

/// Returns the files of a directory, in order.
fn files(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for sub in ["", "latency"] {
        for entry in fs::read_dir(dir.join(sub)).unwrap() {
            let entry = entry.unwrap();
            if entry.file_type().unwrap().is_file() {
                files.push(entry.path());
            }
        }
    }
    files.sort();
    files
}

#[derive(Clone, Debug)]
enum Change {
    Overwrite { at: usize, byte: u8 },
    Truncate(usize),
    AppendCopy { at: usize, len: usize },
}

fn change() -> impl Strategy<Value = Change> {
    let byte = prop_oneof![
        any::<u8>(),
        prop::sample::select(b"\",\n\r0-9.=e[]".to_vec())
    ];
    prop_oneof![
        8 => (any::<usize>(), byte).prop_map(|(at, byte)| Change::Overwrite { at, byte }),
        1 => any::<usize>().prop_map(Change::Truncate),
        1 => (any::<usize>(), any::<usize>()).prop_map(|(at, len)| Change::AppendCopy { at, len }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    #[ignore = "slow: CI runs it"]
    fn any_bytes_get_a_report(
        name in prop::sample::select(vec!["well", "troubled", "open"]),
        changes in vec((any::<usize>(), vec(change(), 1..8)), 1..6),
    ) {
        let copy = copy(name);
        let files = files(copy.path());
        for (file, changes) in changes {
            let path = &files[file % files.len()];
            let mut bytes = fs::read(path).unwrap();
            if bytes.is_empty() {
                continue;
            }
            for change in &changes {
                let len = bytes.len().max(1);
                match change {
                    Change::Overwrite { at, byte } => {
                        if let Some(old) = bytes.get_mut(at % len) {
                            *old = *byte;
                        }
                    }
                    Change::Truncate(at) => bytes.truncate(at % len),
                    Change::AppendCopy { at, len: copy_len } => {
                        let from = at % len;
                        let copied = bytes[from.min(bytes.len())..].to_vec();
                        let copied = &copied[..copied.len().min(copy_len % 2_000)];
                        bytes.extend_from_slice(copied);
                    }
                }
            }
            fs::write(path, bytes).unwrap();
        }
        let report = crate::default_draft(&[copy.path().to_owned()]);
        prop_assert!(report.is_ok(), "{:?}", report.err());
    }
}
