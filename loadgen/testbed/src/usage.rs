//! What the kernel says about the replicas' processes: their groups, states, reads and signals.

use std::collections::BTreeMap;
use std::fs;
use std::io;

use rustix::process::Signal;
use telegraft_cluster::usage::{cpu_seconds, status_field, unreadable};

/// Clock ticks per second in `/proc/<pid>/stat`. This is a part of the kernel's interface and does not
/// depend on the kernel's own tick. It is 100 on all architectures that Telegraft supports.
const TICKS_PER_SECOND: f64 = 100.0;
/// `cutime` and `cstime` in `/proc/<pid>/stat`: the time of reaped children. Index 0 is `state`, the third field of the file.
const CHILDREN_TIMES: [usize; 2] = [13, 14];
/// `pgrp`.
const GROUP: usize = 2;
/// `num_threads`.
const THREADS: usize = 17;

/// Returns the processor time of each process group, in seconds. It includes children that have ended.
pub(crate) fn cpu_seconds_by_group() -> BTreeMap<u32, f64> {
    let mut groups = BTreeMap::new();
    for (pid, group, children_s) in children_seconds() {
        *groups.entry(group).or_default() += cpu_seconds(pid).unwrap_or(0.0) + children_s;
    }
    groups
}

/// Returns all processes, each with its id, its group and the processor time of its ended children in seconds.
pub(crate) fn children_seconds() -> impl Iterator<Item = (u32, u32, f64)> {
    processes().filter_map(|(pid, group, it)| Some((pid, group, seconds_in(&it, &CHILDREN_TIMES)?)))
}

/// Adds up fields of `/proc/<pid>/stat` that count clock ticks.
fn seconds_in(fields: &[String], indexes: &[usize]) -> Option<f64> {
    let ticks = |index: &usize| fields.get(*index)?.parse::<u32>().ok().map(f64::from);
    Some(indexes.iter().map(ticks).sum::<Option<f64>>()? / TICKS_PER_SECOND)
}

/// Returns the ids of the processes in a group.
pub(crate) fn group(id: u32) -> Vec<u32> {
    let members = processes().filter(|(_, group, _)| *group == id);
    members.map(|(pid, ..)| pid).collect()
}

/// Returns all processes, each with its id, its group and its [`stat_fields`].
fn processes() -> impl Iterator<Item = (u32, u32, Vec<String>)> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        let fields = stat_fields(pid).ok()?;
        Some((pid, fields.get(GROUP)?.parse().ok()?, fields))
    })
}

/// Whether all threads of a process have ended, so that its files and ports are free.
pub(crate) fn has_ended(pid: u32) -> bool {
    let Ok(fields) = stat_fields(pid) else {
        return true;
    };
    let is = |index: usize, value: &str| fields.get(index).is_some_and(|field| field == value);
    is(0, "Z") && is(THREADS, "1")
}

/// Returns how many bytes a process has read from files so far.
pub(crate) fn read_bytes(pid: u32) -> io::Result<u64> {
    fs::read_to_string(format!("/proc/{pid}/io"))?
        .lines()
        .find_map(|line| line.strip_prefix("rchar:")?.trim().parse().ok())
        .ok_or_else(|| unreadable(pid, "io"))
}

/// Whether a process has a handler for a signal.
pub(crate) fn catches(pid: u32, signal: Signal) -> io::Result<bool> {
    let caught = u64::from_str_radix(&status_field(pid, "SigCgt:")?, 16)
        .map_err(|_| unreadable(pid, "status"))?;
    // Signal 1 is bit 0.
    Ok(caught >> (signal.as_raw() - 1) & 1 == 1)
}

/// Whether a process that has received SIGSTOP runs no more of its code.
pub(crate) fn is_stopped(pid: u32) -> io::Result<bool> {
    Ok(match stat_fields(pid)?.first().map(String::as_str) {
        // A process that is traced, as under strace, has the lower-case state.
        Some("T" | "t") => true,
        // A thread that waits in the kernel stops when it returns. A shell waits there while the child of its vfork is stopped.
        Some("D") => status_field(pid, "Threads:")? == "1",
        _ => false,
    })
}

/// Returns the fields of `/proc/<pid>/stat` from `state` on. The process's name before it may contain any
/// character.
fn stat_fields(pid: u32) -> io::Result<Vec<String>> {
    let text = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, rest) = text
        .rsplit_once(')')
        .ok_or_else(|| unreadable(pid, "stat"))?;
    Ok(rest.split_whitespace().map(str::to_owned).collect())
}
