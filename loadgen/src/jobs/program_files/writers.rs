//! Finds the files that a job's own processes have open for writing.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

/// The mode bit that a link in `/proc/PID/fd` has if the descriptor can write.
const WRITABLE: u32 = 0o200;

/// Returns the real paths of the files that this process or a descendant has open for writing.
pub(super) fn open_for_writing() -> BTreeSet<PathBuf> {
    let mut children = children_by_parent();
    let mut files = BTreeSet::new();
    let mut unvisited = vec![std::process::id()];
    while let Some(pid) = unvisited.pop() {
        unvisited.extend(children.remove(&pid).unwrap_or_default());
        // A process may end, or close a descriptor, at any time.
        let descriptors = fs::read_dir(format!("/proc/{pid}/fd"));
        for descriptor in descriptors.into_iter().flatten().flatten() {
            let link = descriptor.metadata();
            if link.is_ok_and(|link| link.mode() & WRITABLE != 0) {
                files.extend(fs::read_link(descriptor.path()));
            }
        }
    }
    files
}

fn children_by_parent() -> BTreeMap<u32, Vec<u32>> {
    let mut children = BTreeMap::<u32, Vec<u32>>::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        if let Ok(pid) = entry.file_name().to_string_lossy().parse()
            && let Some(parent) = parent_of(pid)
        {
            children.entry(parent).or_default().push(pid);
        }
    }
    children
}

fn parent_of(pid: u32) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The name of the process is in parentheses, and may have spaces. Its state follows.
    let (_, fields) = stat.rsplit_once(')')?;
    fields.split_whitespace().nth(1)?.parse().ok()
}
