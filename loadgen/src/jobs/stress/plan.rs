//! The complete plan of a run: its seed, its kinds of faults and its schedule.

use std::time::Duration;

use rand::TryRng as _;
use rand::rngs::SysRng;
use serde::{Deserialize, Serialize};
use telegraft_cluster::node::MIN_SEGMENT_BYTES;
use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::systems::{Promise, SystemFile};
use telegraft_formats::workload::units::duration_text;
use telegraft_history::MAX_HISTORY_BYTES;
use telegraft_testbed::{Links, can_count_cuts, can_mount, can_use_namespaces};

use super::client::BALLAST_BYTES;
use super::sequence::FixedSequence;
use super::{Impossible, Job, StressError, UsageError};
use crate::faults::schedule::{Schedule, ScheduleOptions, TooShort, is_possible};
use crate::jobs::JobError;

/// The longest run: half a day.
const MAX_DURATION: Duration = Duration::from_secs(12 * 60 * 60);
/// The most clients. Each has its own connections, and one process can open about ten thousand.
const MAX_CLIENTS: usize = 10_000;
/// The most rooms. A room has as many members as there are rooms, and each of these million
/// memberships costs a write before the load begins.
const MAX_ROOMS: usize = 1_000;
/// The most replicas.
const MAX_REPLICAS: usize = 99;
/// What one client adds to the history in a second if faults seldom stop it, in bytes (measured).
const HISTORY_BYTES_PER_CLIENT_S: u64 = 25_000;

/// The size of the replicas' log segments, in bytes. Small segments are sealed often, and their
/// replica soon notices a full disk.
const SEGMENT_BYTES: u64 = 2 << 20;
/// The disk space for segments that a replica allocates in advance, in bytes.
const PREALLOCATED_DISK_BYTES: u64 = 32 << 20;
/// The disk space for what one client writes in a second, in bytes: twice what it needs.
const DISK_BYTES_PER_CLIENT_S: u64 = 8 << 10;
/// The number of large messages that clients send to a cluster with a full disk. They need more
/// space than the two segments that a replica has allocated in advance, so the replica notices.
pub(super) const BALLAST_MESSAGES: u64 = 6 * SEGMENT_BYTES / BALLAST_BYTES as u64;
/// The disk space for these messages, for each fault, in bytes: twice what they need.
const DISK_BYTES_PER_FAULT: u64 = 12 * SEGMENT_BYTES;

/// The part of the host list that affects the plan.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct OnHosts {
    /// The options that name the hosts.
    options: String,
    tls: bool,
    generators: usize,
}

/// The plan of a run.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub(super) job: Job,
    pub(super) on_hosts: Option<OnHosts>,
    pub(super) seed: u64,
    /// The kinds of faults in the schedule.
    pub(super) kinds: Vec<FaultKind>,
    /// The kinds of faults and the checks that are left out, and why.
    pub(super) skipped: Vec<String>,
    pub(super) sequence: FixedSequence,
    /// The random faults. Their times count from the end of the fixed sequence.
    pub(super) schedule: Schedule,
}

impl Plan {
    /// Makes a plan.
    ///
    /// # Errors
    /// [`StressError::Usage`] if an option makes no sense or this machine does not allow it.
    pub(super) fn from_job(job: Job) -> Result<Plan, StressError> {
        check_bounds(&job)?;
        let on_hosts = job.hosts.as_ref().map(|hosts| OnHosts {
            generators: hosts.generators(),
            options: hosts.options.clone(),
            tls: !hosts.insecure,
        });
        Plan::new(job, on_hosts)
    }

    /// Like [`from_job`](Self::from_job), for a job that has lost its host list in serialisation.
    pub(super) fn new(job: Job, on_hosts: Option<OnHosts>) -> Result<Plan, StressError> {
        if job.namespaces {
            can_use_namespaces().map_err(UsageError::Namespaces)?;
        }
        let seed = match job.seed {
            Some(seed) => seed,
            None => u64::from(SysRng.try_next_u32().map_err(JobError::Random)?),
        };
        let mut kinds = Vec::new();
        let mut skipped = Vec::new();
        for kind in FaultKind::ALL {
            let is_requested = job.faults.as_ref().map(|kinds| kinds.contains(&kind));
            match (is_requested, check_possible(kind, &job, on_hosts.as_ref())) {
                (Some(false), _) => {}
                // Add no note: one for each Telegraft-only fault would hide the other notes.
                (None, Err(Impossible::OnlyTelegraft)) => {}
                (Some(true) | None, Ok(())) => kinds.push(kind),
                (None, Err(why)) => skipped.push(format!("{kind} is skipped: {why}")),
                (Some(true), Err(reason)) => {
                    return Err(UsageError::Fault { kind, reason }.into());
                }
            }
        }
        // With a long election timeout, draw the schedule for a shorter run, and then stretch it.
        let slowness = job.extra_settings.slowness();
        let duration = job.duration / slowness;
        let mut sequence = FixedSequence::new(job.replicas, &kinds, duration);
        let options = ScheduleOptions {
            seed,
            duration,
            replicas: job.replicas,
            kinds: kinds.clone(),
        };
        let mut schedule = Schedule::draw(&options, &sequence.other_kinds, sequence.time_limit)
            .map_err(|short| {
                UsageError::TooShort(TooShort {
                    duration: job.duration,
                    shortest: short.shortest * slowness,
                    ..short
                })
            })?;
        schedule.stretch(slowness);
        sequence.time_limit *= slowness;
        if job.namespaces
            && kinds.contains(&FaultKind::Partition)
            && let Err(why) = can_count_cuts()
        {
            schedule.make_partitions_silent();
            skipped.push(format!(
                "partitions only drop packets and reset no connections, and dropped packets are not counted: {why}"
            ));
        }
        if let Some(file) = job.system.file() {
            skipped.extend(limitations(file, &job, &kinds));
        }
        Ok(Plan {
            sequence,
            schedule,
            on_hosts,
            job,
            seed,
            kinds,
            skipped,
        })
    }

    pub(super) fn has_tls(&self) -> bool {
        self.on_hosts.as_ref().is_some_and(|hosts| hosts.tls)
    }

    /// Whether the system has this capability.
    pub(super) fn has(&self, promise: Promise) -> bool {
        self.job.system.promises().has(promise)
    }

    /// Returns the size of the replicas' log segments.
    pub(super) fn segment_bytes(&self) -> u64 {
        if self.job.retain_messages.is_some() {
            // Replicas remove whole segments. With the smallest ones, a replica may need a
            // checkpoint after a few seconds away.
            MIN_SEGMENT_BYTES
        } else {
            SEGMENT_BYTES
        }
    }

    /// Returns how the replicas reach each other.
    pub(super) fn links(&self) -> Links {
        if self.job.namespaces {
            Links::Namespaces
        } else {
            Links::Faulty { seed: self.seed }
        }
    }

    /// Returns the number of clients, with each replica's reader and writer.
    fn clients_with_probes(&self) -> u64 {
        (self.job.clients + 2 * self.job.replicas) as u64
    }

    /// Returns the size of the replicas' disks; none if the schedule has no full disk.
    pub(super) fn disk_bytes(&self) -> Option<u64> {
        if !self.kinds.contains(&FaultKind::DiskFull) {
            return None;
        }
        let faults = self.schedule.faults.iter();
        let full_disks = faults.filter(|fault| fault.action.kind() == FaultKind::DiskFull);
        let clients = self.clients_with_probes();
        Some(
            PREALLOCATED_DISK_BYTES
                + DISK_BYTES_PER_CLIENT_S * clients * self.job.duration.as_secs()
                + DISK_BYTES_PER_FAULT * full_disks.count() as u64,
        )
    }

    /// Returns the command that repeats the run.
    pub(super) fn command(&self) -> String {
        let job = &self.job;
        let Job {
            replicas,
            clients,
            rooms,
            ..
        } = job;
        let seed = self.seed;
        let duration = duration_text(job.duration);
        let kinds: Vec<_> = self.kinds.iter().map(|kind| kind.name()).collect();
        let kinds = kinds.join(",");
        let mut command = format!(
            "telegraft stress --replicas {replicas} --duration {duration} --seed {seed} --faults {kinds} \
             --clients {clients} --rooms {rooms}"
        );
        command.push_str(&self.job.system_options());
        if self.job.namespaces {
            command.push_str(" --netns");
        }
        if let Some(hosts) = &self.on_hosts {
            command.push_str(&format!(" {}", hosts.options));
        }
        command
    }

    /// Returns what the user should know before the run begins. The summary says what was skipped.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self
            .on_hosts
            .as_ref()
            .is_some_and(|hosts| hosts.generators > 1)
        {
            let note =
                "stress uses only the first load generator, because a history needs a single clock";
            notes.push(note.to_owned());
        }
        let bytes =
            HISTORY_BYTES_PER_CLIENT_S * self.job.clients as u64 * self.job.duration.as_secs();
        if bytes > MAX_HISTORY_BYTES {
            notes.push(format!(
                "the history may grow to {} GiB, and only {} GiB can be checked: use fewer clients \
                 or a shorter run",
                bytes.div_ceil(1 << 30),
                MAX_HISTORY_BYTES >> 30
            ));
        }
        notes
    }

    /// Describes the plan for the user.
    pub(super) fn text(&self) -> String {
        let mut text = format!("{}\n\n", self.command());
        let notes = [self.skipped.clone(), self.warnings()].concat();
        if !notes.is_empty() {
            text.push_str(&format!("{}\n\n", notes.join("\n")));
        }
        if self.sequence.situations.is_empty() {
            return format!("{text}{}\n", self.schedule);
        }
        let longest = duration_text(self.sequence.time_limit);
        text.push_str(&format!(
            "These situations (scripted fault scenarios) come first, and may take about {longest}:\n"
        ));
        for situation in &self.sequence.situations {
            text.push_str(&format!("  {}\n", situation.text()));
        }
        text.push_str(
            "\nRandom faults fill the rest. Their times are relative to the end of the situations:\n",
        );
        for fault in &self.schedule.faults {
            text.push_str(&format!("{fault}\n"));
        }
        let duration = duration_text(self.job.duration);
        format!(
            "{text}\nAfter about {duration} all faults are healed. Later faults are skipped, except for the first of each kind.\n"
        )
    }
}

/// Says what a run cannot show about the program of a system file.
fn limitations(file: &SystemFile, job: &Job, kinds: &[FaultKind]) -> Vec<String> {
    let mut notes = Vec::new();
    if kinds.contains(&FaultKind::Kill) {
        let note = "a kill cannot reveal a missing fsync, because the page cache survives it: `telegraft \
                    bench` on one machine shows whether writes are fsynced";
        notes.push(note.to_owned());
    }
    if job.replicas > 1 && !file.has.contains(&Promise::LocalReads) {
        let why = file.lacks(Promise::LocalReads);
        notes.push(format!("a replica is read only while it leads: {why}"));
    }
    notes
}

/// Checks whether a kind of fault is possible in this run and on this machine.
fn check_possible(
    kind: FaultKind,
    job: &Job,
    on_hosts: Option<&OnHosts>,
) -> Result<(), Impossible> {
    use FaultKind::{DiskFull, Duplicate, Loss, Members, Reorder};
    if job.system.file().is_some()
        && matches!(kind, Loss | Duplicate | Reorder | DiskFull | Members)
    {
        return Err(Impossible::OnlyTelegraft);
    }
    if !is_possible(kind, job.replicas) {
        return Err(match kind {
            FaultKind::Members => Impossible::OnlyMember,
            _ => Impossible::NoLinks,
        });
    }
    match kind {
        Loss | Duplicate | Reorder if on_hosts.is_some_and(|hosts| hosts.tls) => {
            Err(Impossible::Encrypted)
        }
        DiskFull if on_hosts.is_some() => Err(Impossible::OnHosts),
        FaultKind::DiskFull => can_mount().map_err(Impossible::NoSmallDisks),
        FaultKind::Kill | FaultKind::Pause | FaultKind::Restart | FaultKind::Partition => Ok(()),
        _ if job.namespaces => Err(Impossible::CutsOnly),
        _ => Ok(()),
    }
}

/// Checks the job's numbers against their bounds.
fn check_bounds(job: &Job) -> Result<(), UsageError> {
    if job.duration > MAX_DURATION {
        return Err(UsageError::TooLong(MAX_DURATION));
    }
    for (what, count, most) in [
        ("replicas", job.replicas, MAX_REPLICAS),
        ("clients", job.clients, MAX_CLIENTS),
        ("rooms", job.rooms, MAX_ROOMS),
    ] {
        if count == 0 {
            return Err(UsageError::Zero);
        }
        if count > most {
            return Err(UsageError::TooMany { what, count, most });
        }
    }
    Ok(())
}
