//! Logs in to the hosts, copies this binary there, and starts it as their agent.
//!
//! The launcher only ever runs `sh`, and the script goes to its input. So it does not matter
//! whether the launcher passes its arguments through a shell, as `ssh` does, or as they are, as
//! `srun` and `kubectl exec` do.

use std::collections::VecDeque;
use std::ffi::CStr;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{env, thread};

use indicatif::HumanBytes;
use memchr::memmem;
use rustix::process::{Pid, Signal, kill_process_group};
use telegraft_formats::results::logins::host_names;
use telegraft_formats::suite::HostList;
use telegraft_formats::workload::printable;
use telegraft_generator::stop::Stop;
use telegraft_types::say;
use xxhash_rust::xxh3::xxh3_128;

use super::channel::{Channel, EndReason, Message};
use super::meter::CopyProgress;
use super::protocol::Request;
use super::{HostError, HostIndex, Hosts, Roster, Routing, in_parallel};
use crate::threads::lock;

const SCRIPT: &str = include_str!("connect.sh");
/// The prefix of the lines that the login script prints.
const SCRIPT_PREFIX: &str = "telegraft: ";
/// How long a login may take.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for copying the program assumes at least this bandwidth, in bytes per second.
const SLOWEST_BYTES_PER_S: u64 = 20_000;
/// The progress of the copy advances in steps of this many bytes.
const CHUNK_BYTES: usize = 64 << 10;
/// How long a launcher may take to end after its agent.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);
const EXIT_POLL: Duration = Duration::from_millis(5);
/// The longest line that is read during a login, in bytes. An error quotes the last
/// [`QUOTED_LINES`] lines.
const MAX_LINE_BYTES: u64 = 4096;
const QUOTED_LINES: usize = 5;

/// The launcher's process for one host, and the channel through it.
#[derive(Debug)]
pub(super) struct Login {
    pub(super) channel: Arc<Channel>,
    /// The queue of outgoing messages. The channel's thread takes it once the agent runs.
    queued: Mutex<Option<Receiver<Message>>>,
    process: Mutex<Option<Child>>,
    stderr: Arc<Stderr>,
}

/// What a launcher writes to its standard error.
#[derive(Debug, Default)]
struct Stderr {
    /// Whether lines are shown to the user, which begins once the agent runs.
    is_shown: AtomicBool,
    last_lines: Mutex<VecDeque<String>>,
}

/// This program's binary, which is copied to the hosts.
struct Binary {
    bytes: Vec<u8>,
    hash: u128,
    /// The oldest GNU C library that the program runs with; none if it is linked statically.
    glibc: Option<[u32; 2]>,
    progress: CopyProgress,
}

impl Binary {
    /// Fails if the job ends during the copy.
    fn send(&self, output: &mut impl Write, channel: &Channel) -> io::Result<()> {
        self.progress.add_to_total(self.bytes.len() as u64);
        for chunk in self.bytes.chunks(CHUNK_BYTES) {
            if channel.has_ended() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            // If the host stops reading, its next line says why.
            if output.write_all(chunk).is_err() {
                break;
            }
            self.progress.advance(chunk.len() as u64);
        }
        Ok(())
    }
}

impl Hosts {
    /// Creates the hosts of the list, without starting their agents.
    pub(crate) fn from_list(list: &HostList, stop: Stop) -> Arc<Hosts> {
        let mut generators = (0..list.hosts.len()).filter(|host| list.hosts[*host].is_generator);
        let roster = Roster {
            names: host_names(list.hosts.iter().map(|host| host.name.as_str())),
            generator: generators.next(),
            extra_generators: generators.collect(),
        };
        let routing = Routing::Direct(list.hosts.iter().map(|_| Login::new()).collect());
        Arc::new(Hosts::new(roster, routing, stop))
    }

    /// Starts `binary` as the agent on all hosts.
    pub(crate) fn connect(
        self: &Arc<Self>,
        list: &HostList,
        binary: Vec<u8>,
        quiet: bool,
    ) -> Result<(), HostError> {
        let description = format!("telegraft ({})", HumanBytes(binary.len() as u64));
        let binary = Binary {
            progress: CopyProgress::new(description, quiet),
            hash: xxh3_128(&binary),
            glibc: needed_glibc(&binary),
            bytes: binary,
        };
        let hosts: Vec<HostIndex> = (0..list.hosts.len()).collect();
        let connected = in_parallel(&hosts, |host| {
            self.start_agent(*host, list, &binary)
                .map_err(|why| self.failed(*host, why))
        });
        super::survey::collect_responses(connected).map(drop)
    }

    fn start_agent(
        self: &Arc<Self>,
        host: HostIndex,
        list: &HostList,
        binary: &Binary,
    ) -> Result<(), String> {
        let login = self.login(host);
        let name = &self.roster.names[host];
        let is_first_generator = self.roster.generator == Some(host);
        let label = if is_first_generator {
            None
        } else {
            Some(name.clone())
        };
        let (mut input, mut output) = login.start(&list.launcher, &list.hosts[host].name, label)?;
        let copy_timeout =
            LOGIN_TIMEOUT + Duration::from_secs(binary.bytes.len() as u64 / SLOWEST_BYTES_PER_S);
        let system = login.run_with_timeout(LOGIN_TIMEOUT, || {
            output.write_all(script(&list.data_dir, binary).as_bytes())?;
            next_script_line(&mut input)
        });
        let system = system.map_err(|why| login_error(&list.launcher[0], name, &why))?;
        check_system(&system, binary.glibc)?;
        // This step owns the launcher's input, so a failure closes it. The script then removes its
        // partial copy and exits.
        let (line, output) = login.run_with_timeout(copy_timeout, || {
            output.write_all(b"go\n")?;
            let mut line = next_script_line(&mut input)?;
            if line == "send" {
                binary.send(&mut output, &login.channel)?;
                line = next_script_line(&mut input)?;
            }
            Ok((line, output))
        })?;
        if line != "agent" {
            return Err(explain_script_failure(&line, &list.data_dir));
        }
        login.stderr.is_shown.store(true, Ordering::Relaxed);
        let queued = lock(&login.queued)
            .take()
            .expect("a host is connected once");
        let hosts = Arc::clone(self);
        let channel = Arc::clone(&login.channel);
        thread::spawn(move || {
            let handler = Arc::clone(&hosts);
            let end_reason = channel.serve(queued, input, output, move |request| {
                handler.handle_request(request)
            });
            if let EndReason::Broken(why) = end_reason {
                hosts.stop_if_lost(&hosts.lost_error(host, why));
            }
        });
        Ok(())
    }
}

impl Login {
    fn new() -> Login {
        let (channel, queued) = Channel::new();
        Login {
            channel,
            queued: Mutex::new(Some(queued)),
            process: Mutex::default(),
            stderr: Arc::default(),
        }
    }

    /// Starts the launcher. What it writes to its standard error is shown after `label`.
    fn start(
        &self,
        launcher: &[String],
        host: &str,
        label: Option<String>,
    ) -> Result<(BufReader<ChildStdout>, ChildStdin), String> {
        let mut command = Command::new(&launcher[0]);
        for word in &launcher[1..] {
            command.arg(word.replace("{host}", host));
        }
        // With this variable, `srun` would put a label before each line.
        command.arg("sh").env_remove("SLURM_LABELIO");
        if Path::new(&launcher[0]).ends_with("ssh") {
            disable_terminal_prompts(&mut command);
        }
        // In its own process group, the launcher gets no Ctrl-C from the terminal. The agent must
        // stay until the run has ended.
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0);
        let mut child = command
            .spawn()
            .map_err(|error| format!("cannot start {}: {error}", launcher[0]))?;
        let piped = "it is a pipe";
        let pipes = (
            BufReader::new(child.stdout.take().expect(piped)),
            child.stdin.take().expect(piped),
        );
        let stderr = Arc::clone(&self.stderr);
        let pipe = child.stderr.take().expect(piped);
        thread::spawn(move || stderr.follow(pipe, label.as_deref()));
        *lock(&self.process) = Some(child);
        Ok(pipes)
    }

    /// Runs a step of the login, and kills the launcher if the step takes longer than `limit`. The
    /// error quotes the end of the launcher's standard error.
    fn run_with_timeout<T>(
        &self,
        limit: Duration,
        step: impl FnOnce() -> io::Result<T>,
    ) -> Result<T, String> {
        let (done, waiting) = mpsc::channel::<()>();
        let (result, timed_out) = thread::scope(|scope| {
            let watchdog = scope.spawn(move || {
                let timed_out = waiting.recv_timeout(limit) == Err(RecvTimeoutError::Timeout);
                if timed_out {
                    self.end_process(Duration::ZERO);
                }
                timed_out
            });
            let result = step();
            drop(done);
            (result, watchdog.join().expect("it does not panic"))
        });
        result.map_err(|error| {
            if error.kind() == io::ErrorKind::InvalidData {
                return error.to_string();
            }
            self.end_process(EXIT_TIMEOUT);
            // Wait for the thread that reads the launcher's standard error. It ends when the
            // launcher does.
            let deadline = Instant::now() + EXIT_TIMEOUT;
            while Arc::strong_count(&self.stderr) > 1 && Instant::now() < deadline {
                thread::sleep(EXIT_POLL);
            }
            let mut lines: Vec<String> = lock(&self.stderr.last_lines).drain(..).collect();
            if timed_out {
                lines.push(format!("no response within {} s", limit.as_secs()));
            } else if lines.is_empty() {
                lines.push("the launcher exited without a message. It must forward stdin, as `kubectl exec -i` does".to_owned());
            }
            lines.join(" ")
        })
    }

    /// Lets the agent clean up, and ends the launcher. Ending the channel closes the launcher's
    /// input, and the launcher gets time to pass that on: a killed `srun` would leave its step
    /// running.
    pub(super) fn close(&self) {
        let has_agent = lock(&self.queued).is_none();
        let is_lost = has_agent && self.channel.ask(Request::CleanUp).is_err();
        // Hide the messages that a launcher may print when it is ended.
        self.stderr.is_shown.store(false, Ordering::Relaxed);
        self.channel.end(EndReason::JobOver);
        self.end_process(if is_lost {
            Duration::ZERO
        } else {
            EXIT_TIMEOUT
        });
    }

    /// Waits for the launcher to end, and kills it after `timeout`.
    fn end_process(&self, timeout: Duration) {
        // The lock is held throughout, so that a second caller waits too.
        let mut process = lock(&self.process);
        let Some(mut child) = process.take() else {
            return;
        };
        let deadline = Instant::now() + timeout;
        while matches!(child.try_wait(), Ok(None)) {
            if Instant::now() >= deadline {
                // Both calls fail only if the process is gone.
                let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
                let _ = child.wait();
            }
            thread::sleep(EXIT_POLL);
        }
    }
}

/// Keeps `ssh` from prompting on the terminal. `BatchMode` does not reach the `ssh` process for a
/// jump host, and reading from the terminal would stop that process, because its process group is
/// in the background. So prompts go to the user's `SSH_ASKPASS` program, or else to `false`.
fn disable_terminal_prompts(ssh: &mut Command) {
    ssh.env("SSH_ASKPASS_REQUIRE", "force");
    if env::var_os("SSH_ASKPASS").is_none_or(|program| program.is_empty()) {
        ssh.env("SSH_ASKPASS", "false");
    }
}

impl Stderr {
    fn follow(&self, pipe: ChildStderr, label: Option<&str>) {
        let mut pipe = BufReader::new(pipe);
        while let Ok(line) = next_line(&mut pipe) {
            if self.is_shown.load(Ordering::Relaxed) {
                match label {
                    Some(label) => say!("{label}: {line}"),
                    None => say!("{line}"),
                }
            } else if !line.is_empty() {
                let mut lines = lock(&self.last_lines);
                lines.push_back(line);
                if lines.len() > QUOTED_LINES {
                    lines.pop_front();
                }
            }
        }
    }
}

/// Returns the script as one compound command, so that `sh` reads all of it before it runs. The
/// script can then read the rest of the input.
fn script(data_dir: &str, binary: &Binary) -> String {
    let data_dir = data_dir.replace('\'', r"'\''");
    let hash = binary.hash;
    let bytes = binary.bytes.len();
    format!("{{\ndata_dir='{data_dir}' hash={hash:032x} bytes={bytes}\n{SCRIPT}}}\n")
}

fn next_line(input: &mut impl BufRead) -> io::Result<String> {
    let mut line = Vec::new();
    match input.take(MAX_LINE_BYTES).read_until(b'\n', &mut line)? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(printable(String::from_utf8_lossy(&line).trim_end()).to_string()),
    }
}

/// Returns the next line that the login script prints, without its prefix.
fn next_script_line(input: &mut impl BufRead) -> io::Result<String> {
    loop {
        match next_line(input)?.split_once(SCRIPT_PREFIX) {
            Some(("", line)) => return Ok(line.to_owned()),
            Some((label, line)) if line.starts_with("system ") => {
                let why = format!(
                    "the launcher puts {label:?} before each line, as `srun --label` does. It must forward stdout unchanged"
                );
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            }
            _ => {}
        }
    }
}

fn login_error(launcher: &str, host: &str, why: &str) -> String {
    let advice = if why.contains("Host key verification failed") {
        format!(" Check its key with `ssh {host}` first.")
    } else if why.contains("Permission denied") && launcher.ends_with("ssh") {
        format!(
            " `ssh {host}` must work without a prompt: use ssh-copy-id, or ssh-add for a key with a password."
        )
    } else if why.contains("More processors requested than permitted") {
        " The allocation needs the same -c as srun, as in `salloc -N 4 -c 8`.".to_owned()
    } else {
        String::new()
    };
    format!("login failed: {why}{advice}")
}

/// Explains a line with which the script has failed.
fn explain_script_failure(line: &str, data_dir: &str) -> String {
    let advice = "Set another data_dir in a hosts file";
    match line.split_once(' ').unwrap_or((line, "")) {
        ("directory", why) => format!("{why}. {advice}"),
        ("foreign", directory) => {
            format!("{directory} is a link, or belongs to another user. {advice}")
        }
        ("copy", "") => {
            "the copied binary has the wrong size: the launcher must not use a terminal".to_owned()
        }
        ("copy", why) => format!("cannot copy the binary into {data_dir}: {why}"),
        ("run", why) if why.contains("Permission denied") => {
            format!(
                "programs in {data_dir} cannot be executed, as on a file system with noexec. {advice}"
            )
        }
        ("run", why) => {
            format!(
                "this build of telegraft does not run there, perhaps because the C library differs: {why}"
            )
        }
        _ => format!("unexpected response: {line}"),
    }
}

/// Checks a line like `system Linux x86_64 glibc 2.36`. A host that does not name its C library is
/// accepted.
fn check_system(line: &str, needed: Option<[u32; 2]>) -> Result<(), String> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let advice = "Build telegraft on such a machine, and run the command there";
    let is_own_arch = |machine: &str| {
        machine
            .replace("ppc", "powerpc")
            .starts_with(env::consts::ARCH)
    };
    if let [_, kernel, machine, ..] = words[..]
        && (kernel != "Linux" || !is_own_arch(machine))
    {
        return Err(format!(
            "it runs {kernel} on {machine}, but this binary is for Linux on {}. {advice}",
            env::consts::ARCH
        ));
    }
    let installed = words.get(4).and_then(|text| parse_version(text.as_bytes()));
    match (installed, needed) {
        (Some(installed @ [major, minor]), Some(needed @ [needed_major, needed_minor]))
            if installed < needed =>
        {
            Err(format!(
                "it has glibc {major}.{minor}, but this binary needs {needed_major}.{needed_minor}. {advice}"
            ))
        }
        _ => Ok(()),
    }
}

/// Returns the newest version of the C library's symbols that a program names.
fn needed_glibc(program: &[u8]) -> Option<[u32; 2]> {
    const PREFIX: &[u8] = b"\0GLIBC_";
    // This crate is not optimised, so a loop of its own would take seconds for a whole binary.
    memmem::find_iter(program, PREFIX)
        .filter_map(|start| {
            let version = CStr::from_bytes_until_nul(&program[start + PREFIX.len()..]).ok()?;
            parse_version(version.to_bytes())
        })
        .max()
}

fn parse_version(text: &[u8]) -> Option<[u32; 2]> {
    let mut numbers = str::from_utf8(text).ok()?.split('.').map(str::parse);
    let major = numbers.next()?.ok()?;
    let minor = numbers.next()?.ok()?;
    Some([major, minor])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_architecture_or_an_older_glibc_is_rejected() {
        let needed = needed_glibc(b"\0GLIBC_2.2.5\0GLIBC_2.34\0GLIBC_2.9\0GLIBC_PRIVATE\0");
        assert_eq!(needed, Some([2, 34]));
        let own = format!("system Linux {}", env::consts::ARCH);
        for compatible in [
            format!("{own} glibc 2.34"),
            format!("{own} glibc 2.41"),
            own.clone(),
        ] {
            assert_eq!(check_system(&compatible, needed), Ok(()));
        }
        let old = check_system(&format!("{own} glibc 2.28"), needed).unwrap_err();
        assert!(
            old.starts_with("it has glibc 2.28, but this binary needs 2.34"),
            "{old}"
        );
        for other in ["system Linux mips glibc 2.36", "system Darwin arm64"] {
            assert!(
                check_system(other, needed)
                    .unwrap_err()
                    .starts_with("it runs ")
            );
        }
    }
}
