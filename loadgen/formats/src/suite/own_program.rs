//! Adapts a suite so that a user's own program can run it instead of Telegraft. `load.rs` calls it.
//!
//! The built-in suites are made for a cluster that handles thousands of ops/s. A student's first
//! Raft may handle 50.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;
use std::time::Duration;

use super::{Part, Suite, Sweep};
use crate::settings::{Setting, Value};
use crate::systems::{OPTIONAL_PARTS, Promise, System, SystemFile};
use crate::workload::{Arrival, Transport, Workload};

/// The rate of an open loop, in ops/s. A program that handles 50 ops/s can then work off the
/// backlog of an election.
const SCALED_RATE: f64 = 20.0;
/// Rates up to this one are not lowered. The rates of the suite `original` were chosen for a
/// student's program.
const HIGHEST_KEPT_RATE: f64 = 130.0;
/// The most clients in a sweep. At 50 operations per second, the requests of a few hundred clients
/// would time out.
const MAX_CLIENTS: usize = 64;
/// The longest round trip in a sweep. A vote must return within the 150 ms that the Raft paper
/// suggests as a timeout.
const LONGEST_RTT: Duration = Duration::from_millis(80);
/// The measured time of a short trial.
const SHORT_TRIAL: Duration = Duration::from_secs(2);
/// The fewest trials that give a confidence interval.
const MIN_TRIALS: u32 = 3;
/// The shortest run of a suite with faults. It leaves time for a slow election.
const SHORTEST_WITH_FAULTS: Duration = Duration::from_secs(4);

/// Scales a built-in suite down, before the user's options apply. Returns notes on what has
/// changed.
pub(super) fn scale_down(suite: &mut Suite) -> Option<String> {
    // A program may need seconds to start, so many short trials would be mostly start-up time.
    // It gets a quarter as many, and longer ones.
    if let Some(short) = &mut suite.short {
        short.trials = (short.trials / 4).max(MIN_TRIALS).min(suite.trials);
        short.duration = SHORT_TRIAL;
    }
    let why = "a low CPU limit can make your leader miss its heartbeats (try --cpus)";
    let cpu_note = suite.leave_out_parts(|setting| setting == Setting::Cpus, why);
    let mut change_notes = BTreeSet::new();
    let mut has_elections = false;
    let main_part = (&mut suite.sweep, &mut suite.conditions);
    let parts = suite
        .also
        .iter_mut()
        .map(|part| (&mut part.sweep, &mut part.conditions));
    for (sweep, conditions) in once(main_part).chain(parts) {
        // A user's program cannot simulate a slow disk. Drop a fixed fsync time, which is not what
        // the experiment varies. Parts that sweep the fsync time are left out later.
        conditions.cluster.sync_time = Duration::ZERO;
        // The first part with elections runs with the program's own timeout. Later parts keep their
        // timeouts, because without them they would only repeat the first.
        if !has_elections && sweep.has(Setting::Elections) {
            has_elections = true;
            sweep.retain(|setting, _| {
                ![Setting::ElectionTimeout, Setting::Heartbeat].contains(&setting)
            });
            change_notes.insert("Your program keeps its own election timeout.".to_owned());
        }
        scale_down_sweep(sweep, &mut change_notes);
    }
    for part in &mut suite.also {
        // The part's number of connections was meant for its old rate.
        let Some(rate) = &mut part.rate else {
            continue;
        };
        let was_lowered = lower_rate(rate, &mut change_notes).is_some();
        if was_lowered {
            part.clients = part.clients.min(Some(MAX_CLIENTS));
        }
    }
    for workload in workloads(suite).filter(|workload| !workload.overload) {
        workload.transport = Transport::Http;
        if let Arrival::Open { stages, .. } = &mut workload.arrival
            && let [stage] = &mut stages[..]
        {
            let Some(rate_factor) = lower_rate(&mut stage.rate, &mut change_notes) else {
                continue;
            };
            // The description and the SLOs are those of the old rate.
            workload.description.clear();
            workload.slo.clear();
            if let Some(polling) = &mut workload.polling {
                let online_users = polling.online(&workload.population) as f64;
                polling.users = Some((online_users * rate_factor) as usize);
            }
        }
    }
    if workloads(suite).any(|workload| !workload.faults.is_empty()) {
        suite.duration = suite.duration.max(SHORTEST_WITH_FAULTS);
    }
    let mut notes = Vec::new();
    if !change_notes.is_empty() {
        let change_notes = change_notes.into_iter().collect::<Vec<_>>().join("\n  ");
        notes.push(format!(
            "The suite is scaled down for your program:\n  {change_notes}"
        ));
    }
    notes.extend(cpu_note);
    if notes.is_empty() {
        return None;
    }
    Some(notes.join("\n"))
}

/// Lowers a high rate to [`SCALED_RATE`], and returns the new rate as a fraction of the old one.
fn lower_rate(rate: &mut f64, change_notes: &mut BTreeSet<String>) -> Option<f64> {
    if *rate <= HIGHEST_KEPT_RATE {
        return None;
    }
    change_notes.insert(format!(
        "Open loops send {SCALED_RATE} ops/s, unless you give --rate."
    ));
    let fraction = SCALED_RATE / *rate;
    *rate = SCALED_RATE;
    Some(fraction)
}

fn scale_down_sweep(sweep: &mut Sweep, change_notes: &mut BTreeSet<String>) {
    let mut first_rate = None;
    sweep.retain(|setting, value| {
        let note = match (setting, value) {
            (Setting::Clients, Value::Count(count)) if *count > MAX_CLIENTS => {
                format!("Sweeps have at most {MAX_CLIENTS} clients.")
            }
            (Setting::Rtt, Value::Time(rtt)) if *rtt > LONGEST_RTT => {
                format!(
                    "Sweeps have RTTs of at most {} ms.",
                    LONGEST_RTT.as_millis()
                )
            }
            (Setting::Rate, Value::Rate(rate)) => {
                // Scale all rates by the factor that turns the first one into `SCALED_RATE`.
                let reference_rate = *first_rate.get_or_insert(*rate);
                *rate = *rate * SCALED_RATE / reference_rate;
                return true;
            }
            _ => return true,
        };
        change_notes.insert(note);
        false
    });
}

fn workloads(suite: &mut Suite) -> impl Iterator<Item = &mut Workload> {
    let part_workloads = suite.also.iter_mut().flat_map(|part| &mut part.workloads);
    suite.workloads.iter_mut().chain(part_workloads)
}

/// Replaces inbox reads by room reads in mixed workloads, if a program has no inboxes. The changed
/// workloads get other names, so that no report takes them for the originals. Returns a note.
pub(super) fn replace_inboxes(suite: &mut Suite) -> Option<String> {
    let mut files = suite.systems.iter().filter_map(|system| system.file());
    let file = files.find(|file| !file.has.contains(&Promise::Inbox))?;
    let why = file.lacks(Promise::Inbox);
    let mut names = BTreeSet::new();
    for workload in workloads(suite).filter(|workload| workload.operations.sequence.is_empty()) {
        if let Some(read) = &mut workload.operations.read
            && let Some(inbox) = workload.operations.inbox
        {
            workload.operations.inbox = None;
            read.weight = read.weight.saturating_add(inbox.weight);
            workload.name += "-rooms";
            names.insert(workload.name.as_str());
        }
    }
    if names.is_empty() {
        return None;
    }
    let names = names.into_iter().collect::<Vec<_>>().join(", ");
    Some(format!(
        "{names} reads rooms instead of inboxes, because {why}"
    ))
}

/// Removes the parts that one of the suite's systems cannot run. Returns a note for each reason.
pub(super) fn leave_out_parts(suite: &mut Suite) -> Vec<String> {
    let mut left_out: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for part in std::mem::take(&mut suite.also) {
        match suite
            .systems
            .iter()
            .find_map(|system| why_unsupported(suite, &part, *system))
        {
            Some(why) => left_out.entry(why).or_default().push(part.name),
            None => suite.also.push(part),
        }
    }
    left_out
        .iter()
        .map(|(why, names)| super::parts::left_out_note(names, why))
        .collect()
}

/// Says why a system cannot run a part of a suite. If one more entry in its system file's `has`
/// would be enough, names that entry.
fn why_unsupported(suite: &Suite, part: &Part, system: System) -> Option<String> {
    if can_run(suite, part, system) {
        return None;
    }
    if let Some(file) = system.file() {
        for (_, promise) in OPTIONAL_PARTS {
            let mut extended: SystemFile = file.clone();
            extended.has.push(promise);
            // Planning needs a `System`, whose public API forces a static reference (see
            // `load_system`). This leaks at most one small copy per promise and unsupported part.
            if can_run(suite, part, System::File(Box::leak(Box::new(extended)))) {
                return Some(file.lacks(promise));
            }
        }
    }
    Some(format!(
        "{system} does not support their settings or workloads"
    ))
}

fn can_run(suite: &Suite, part: &Part, system: System) -> bool {
    let mut single_system_part = part.clone();
    single_system_part.systems = vec![system];
    let planned = single_system_part.configurations(suite);
    // A built-in system just skips the workloads that it does not support.
    planned.is_ok_and(|configurations| !configurations.is_empty() || system.file().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sweep_with_rates(rates: [f64; 2]) -> Sweep {
        let mut sweep = Sweep::default();
        sweep.extend(Setting::Rate, &rates.map(Value::Rate));
        sweep.extend(Setting::Reads, &[0.5, 0.9].map(Value::Share));
        sweep.extend(Setting::Loss, &[0.0, 0.01].map(Value::Share));
        sweep
    }

    #[test]
    fn scaling_down_lowers_rates_and_keeps_reads_and_loss() {
        let mut sweep = sweep_with_rates([2_000.0, 6_000.0]);
        scale_down_sweep(&mut sweep, &mut BTreeSet::new());
        assert_eq!(sweep, sweep_with_rates([20.0, 60.0]));
    }
}
