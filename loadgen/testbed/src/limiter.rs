//! Gives each replica a share of a processor, without root and without code in the replica.
//!
//! A thread reads the processor clocks of the replicas. At the start of each period, every replica earns its share of that
//! period. It spends what its clocks show. While it is in debt, it is stopped with SIGSTOP.
//!
//! A stop costs the replica processor time: it wakes all its threads, and lets its caches go cold. That cost is the same in a
//! cluster of any size, and so hides the cost of replication. Therefore the periods are as long as elections allow.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{io, thread};

use nix::time::ClockId;
use rustix::process::{Pid, Signal, kill_process_group};

use super::LocalCluster;
use crate::usage;

/// The time between two readings of the clocks.
const TICK: Duration = Duration::from_millis(1);
/// The most processor time that a replica earns in a period, in seconds. Suites allow only election timeouts of three such periods.
const SLICE_S: f64 = 0.01;
/// The longest period, in seconds. A user's program may have the election timeout of the Raft paper, 150 ms.
const LONGEST_PERIOD_S: f64 = 0.1;
/// An idle replica saves up its share of one period, or of this many seconds if that is more. The savings make up for a late tick.
const SAVED_S: f64 = 0.05;
/// After a stop of this length, a replica runs for a tick even if it is still over its share. So a late tick causes no election.
const LONGEST_STOP: Duration = Duration::from_millis(110);
/// The time between two searches for the processes of other programs. A search reads all of `/proc`.
const SEARCH: Duration = Duration::from_millis(500);

/// Limits the replicas until it is dropped. Dropping it resumes all stopped replicas.
///
/// ⚠ Meanwhile, nothing may pause, restart or wait for a replica: its id could pass to another process. If the launcher is
/// killed, its replicas are killed too, whether they are stopped or not.
#[derive(Debug)]
pub struct CpuLimiter(Option<(mpsc::Sender<()>, thread::JoinHandle<f64>)>);

impl CpuLimiter {
    /// Lets all replicas run. Returns the largest debt that is left, in seconds of processor time. A program that runs on many
    /// processors at once can spend more in one tick than it earns in the longest stop.
    pub fn finish(&mut self) -> f64 {
        // Dropping the sender ends the thread. A panic of the thread has printed its message.
        let thread = self.0.take().map(|(_, thread)| thread);
        thread.and_then(|it| it.join().ok()).unwrap_or(0.0)
    }
}

impl Drop for CpuLimiter {
    fn drop(&mut self) {
        self.finish();
    }
}

impl LocalCluster {
    /// Gives each running replica at most `cpus` processors. Whole periods fit into the `measured` time, so a replica
    /// gets its share of it wherever it begins.
    ///
    /// # Errors
    /// The system has no processor clock for a replica, or cannot start a thread.
    pub fn limit_cpus(&self, cpus: f64, measured: Duration) -> io::Result<CpuLimiter> {
        let measured_s = measured.as_secs_f64();
        let period_s = measured_s / (measured_s / LONGEST_PERIOD_S.min(SLICE_S / cpus)).ceil();
        let most_saved_s = SAVED_S.max(period_s) * cpus;
        let processes = self.members.iter().filter_map(|it| it.process.as_ref());
        let accounts = processes.map(|it| Account::open(it.pid()));
        let mut accounts = accounts.collect::<io::Result<Vec<_>>>()?;
        let has_children = self.options.program.is_some();
        let (sender, end) = mpsc::channel();
        let limit = move || {
            let began = Instant::now();
            let (mut last, mut next_search) = (None, began);
            while end.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                if has_children && Instant::now() >= next_search {
                    let all = Vec::from_iter(usage::children_seconds());
                    accounts.iter_mut().for_each(|it| it.find_members(&all));
                    next_search = Instant::now() + SEARCH;
                }
                let now = Instant::now();
                let period = ((now - began).as_secs_f64() / period_s).floor();
                let earned_s = last
                    .replace(period)
                    .map(|last| (period - last) * period_s * cpus);
                for account in &mut accounts {
                    let spent_s = account.spent_s();
                    // Ignore the first reading, which includes the time used before the limit began.
                    let balance_s =
                        earned_s.map_or(period_s * cpus, |it| account.balance_s + it - spent_s);
                    account.set_balance(balance_s.min(most_saved_s), now);
                }
            }
            accounts.iter().map(|it| -it.balance_s).fold(0.0, f64::max)
        };
        let thread = thread::Builder::new().name("limiter".into()).spawn(limit)?;
        Ok(CpuLimiter(Some((sender, thread))))
    }
}

/// The processor time of one replica, which is a process group. All times are in seconds.
struct Account {
    group: u32,
    /// The clock of each process, with its last reading. An ended process keeps its clock until the next search.
    clocks: Vec<(ClockId, f64)>,
    /// The time of the processes that had ended at the last search.
    ended_s: f64,
    /// The sum of `ended_s` and all clocks at the last tick.
    total_s: f64,
    /// The processor time that the replica may still use; negative if it has used too much.
    balance_s: f64,
    stopped_at: Option<Instant>,
}

fn clock_of(pid: u32) -> nix::Result<(ClockId, f64)> {
    Ok((telegraft_cluster::usage::cpu_clock(pid)?, 0.0))
}

impl Account {
    fn open(group: u32) -> io::Result<Account> {
        Ok(Account {
            group,
            clocks: vec![clock_of(group)?],
            ended_s: 0.0,
            total_s: 0.0,
            balance_s: 0.0,
            stopped_at: None,
        })
    }

    /// Takes the group's processes from the list of [`usage::children_seconds`].
    fn find_members(&mut self, all: &[(u32, u32, f64)]) {
        let members = || all.iter().filter(|(_, group, _)| *group == self.group);
        self.clocks = Vec::from_iter(members().filter_map(|(pid, ..)| clock_of(*pid).ok()));
        self.ended_s = members().map(|(.., seconds)| seconds).sum();
    }

    /// Reads the clocks, and returns what the replica has used since the last call.
    fn spent_s(&mut self) -> f64 {
        let mut total_s = self.ended_s;
        for (clock, seconds) in &mut self.clocks {
            *seconds = (clock.now()).map_or(*seconds, |it| Duration::from(it).as_secs_f64());
            total_s += *seconds;
        }
        // The sum falls when an orphan ends, because no member inherits its time.
        (total_s - std::mem::replace(&mut self.total_s, total_s)).max(0.0)
    }

    /// Sets the balance, and stops or continues the replica.
    fn set_balance(&mut self, balance_s: f64, now: Instant) {
        self.balance_s = balance_s;
        match self.stopped_at {
            None if balance_s < 0.0 => self.signal(Signal::STOP, Some(now)),
            Some(at) if balance_s >= 0.0 || now - at >= LONGEST_STOP => {
                self.signal(Signal::CONT, None);
            }
            _ => {}
        }
    }

    fn signal(&mut self, signal: Signal, stopped_at: Option<Instant>) {
        self.stopped_at = stopped_at;
        let group = Pid::from_raw(self.group.cast_signed()).expect("a process has this id");
        // This fails only if the replica has ended, which its launcher reports.
        let _ = kill_process_group(group, signal);
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.signal(Signal::CONT, None);
    }
}
