//! What the kernel says about a process: its CPU time and memory.

use std::fs;
use std::io;
use std::time::Duration;

use nix::time::ClockId;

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

/// Returns the clock that counts the CPU time of a process.
///
/// # Errors
/// There is no such process.
pub fn cpu_clock(pid: u32) -> nix::Result<ClockId> {
    // A clock's id has only 29 bits for the process, and 0 means the caller.
    if !(1..=MAX_PID).contains(&pid) {
        return Err(nix::Error::ESRCH);
    }
    ClockId::pid_cpu_clock_id(nix::unistd::Pid::from_raw(pid.cast_signed()))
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

/// Returns the value of the field `name` in `/proc/<pid>/status`.
///
/// # Errors
/// There is no such process, or no such field.
pub fn status_field(pid: u32, name: &str) -> io::Result<String> {
    fs::read_to_string(format!("/proc/{pid}/status"))?
        .lines()
        .find_map(|line| line.strip_prefix(name))
        .map(|value| value.trim().to_owned())
        .ok_or_else(|| unreadable(pid, "status"))
}

/// Returns the error for a `file` in `/proc/<pid>` that cannot be parsed.
pub fn unreadable(pid: u32, file: &str) -> io::Error {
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
