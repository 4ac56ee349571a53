//! The memory for large directories depends on what is kept, not on the size of the files.

use std::process::Command;
use std::time::{Duration, Instant};

use super::*;

/// The variable that passes the directory to the child process.
const DIRECTORY_VARIABLE: &str = "TELEGRAFT_LARGE_RESULTS";

/// 50 runs with 600 intervals each would take 75 MB for decoded histograms, and as much again for
/// the rows of the CSV files.
const MAX_KIB: u64 = 60 * 1024;

/// Many times the usual duration, because other tests run at the same time.
const MAX_TIME: Duration = Duration::from_secs(60);

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow: CI runs it"]
fn large_directories_fit_into_little_memory() {
    let dir = tempfile::tempdir().unwrap();
    let large = dir.path().join("large");
    large::write(&large, 50, 600).unwrap();
    // In a process of its own, the peak is that of the report alone.
    let began = Instant::now();
    let child = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "scale::child", "--ignored", "--nocapture"])
        .env(DIRECTORY_VARIABLE, &large)
        .output()
        .unwrap();
    let took = began.elapsed();
    let text = String::from_utf8_lossy(&child.stdout);
    assert!(child.status.success(), "{text}");
    let peak = text.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak: u64 = peak
        .unwrap()
        .trim()
        .trim_end_matches(" kB")
        .parse()
        .unwrap();
    assert!(peak < MAX_KIB, "{peak} KiB");
    assert!(took < MAX_TIME, "{took:?}");
    let runs = fs::read_to_string(large.join("tables/every-run.md")).unwrap();
    assert!(runs.contains("telegraft-3-load-00049"));
}

#[test]
#[ignore = "the test above runs it"]
fn child() {
    let Some(dir) = std::env::var_os(DIRECTORY_VARIABLE) else {
        return;
    };
    report(Path::new(&dir));
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find(|line| line.starts_with("VmHWM"));
    println!("\n{}", peak.unwrap());
}
