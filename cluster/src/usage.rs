//! What the kernel says about a process: its processor time, memory, reads and signals.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::time::Duration;

use nix::time::ClockId;
use rustix::process::Signal;

/// Clock ticks per second in `/proc/<pid>/stat`. This is a part of the kernel's interface and does not
/// depend on the kernel's own tick. It is 100 on all architectures that Telegraft supports.
const TICKS_PER_SECOND: f64 = 100.0;
/// `cutime` and `cstime` in `/proc/<pid>/stat`: the time of reaped children. Index 0 is `state`, the third field of the file.
const CHILDREN_TIMES: [usize; 2] = [13, 14];
/// `pgrp`.
const GROUP: usize = 2;
/// `num_threads`.
const THREADS: usize = 17;
/// The kernel's highest process id.
const MAX_PID: u32 = 1 << 22;

/// Returns the processor time that all threads of a process have used since its start, in seconds. It
/// includes user and system time. It comes from the process's CPU clock, because `/proc` has steps of 10 ms.
///
/// # Errors
/// There is no such process.
pub fn cpu_seconds(pid: u32) -> io::Result<f64> {
    Ok(Duration::from(cpu_clock(pid)?.now()?).as_secs_f64())
}

pub(crate) fn cpu_clock(pid: u32) -> nix::Result<ClockId> {
    // A clock's id has only 29 bits for the process, and 0 means the caller.
    if !(1..=MAX_PID).contains(&pid) {
        return Err(nix::Error::ESRCH);
    }
    ClockId::pid_cpu_clock_id(nix::unistd::Pid::from_raw(pid.cast_signed()))
}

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
pub(crate) fn group(id: u32) -> impl Iterator<Item = u32> {
    processes().filter_map(move |(pid, group, _)| (group == id).then_some(pid))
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

/// Returns the resident anonymous memory of a process, in bytes. This is its heap and stacks, without
/// the pages of files in the page cache.
///
/// # Errors
/// There is no such process, or no `/proc`.
pub fn anonymous_memory_bytes(pid: u32) -> io::Result<u64> {
    status_field(pid, "RssAnon:")?
        .strip_suffix("kB")
        .and_then(|kib| kib.trim().parse::<u64>().ok())
        .and_then(|kib| kib.checked_mul(1024))
        .ok_or_else(|| unreadable(pid, "status"))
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

/// Returns the value of the field `name` in `/proc/<pid>/status`.
fn status_field(pid: u32, name: &str) -> io::Result<String> {
    fs::read_to_string(format!("/proc/{pid}/status"))?
        .lines()
        .find_map(|line| line.strip_prefix(name))
        .map(|value| value.trim().to_owned())
        .ok_or_else(|| unreadable(pid, "status"))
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

fn unreadable(pid: u32, file: &str) -> io::Error {
    let text = format!("/proc/{pid}/{file} does not have the documented form");
    io::Error::new(io::ErrorKind::InvalidData, text)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn work_and_allocations_of_a_process_are_measured() {
        // Other tests free memory of this process meanwhile, so the test measures a child. `tail` keeps all that it reads.
        let mut child = Command::new("tail")
            .args(["-c", "1000000000"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let (pid, mut input) = (child.id(), child.stdin.take().unwrap());
        let memory = || anonymous_memory_bytes(pid).unwrap();
        // This is more than a pipe holds, so the child has begun to read.
        let mebibyte = vec![b'x'; 1 << 20];
        input.write_all(&mebibyte).unwrap();
        let (memory_before, cpu_before) = (memory(), cpu_seconds(pid).unwrap());
        let mut written = 0;
        while written < 32 || cpu_seconds(pid).unwrap() < cpu_before + 0.02 {
            assert!(written < 900, "the child seems to take no processor time");
            input.write_all(&mebibyte).unwrap();
            written += 1;
        }
        let grown = (memory() - memory_before) >> 20;
        drop(input);
        child.wait().unwrap();
        assert!(
            (written - 2..2 * written).contains(&grown),
            "{grown} MiB for {written}"
        );
    }

    #[test]
    fn a_missing_process_is_an_error() {
        assert!(cpu_seconds(u32::MAX).is_err());
        assert!(anonymous_memory_bytes(u32::MAX).is_err());
    }
}
