//! Lets a user's own program take Telegraft's place in a suite.
//!
//! The built-in suites are made for a cluster that does thousands of operations a second. A first Raft may do 50.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;
use std::time::Duration;

use super::{Part, Suite, Sweep};
use crate::settings::{Setting, Value};
use crate::systems::{OPTIONAL_PARTS, Promise, System, SystemFile};
use crate::workload::{Arrival, Transport, Workload};

/// The rate of an open loop, a second. A program that does 50 can then work off the backlog of an election.
const RATE: f64 = 20.0;
/// The highest rate that stays. The rates of the suite `original` were chosen for a student's program.
const HIGHEST_KEPT_RATE: f64 = 130.0;
/// The most clients in a sweep. At 50 operations a second, some hundred clients would reach their time limit.
const MOST_CLIENTS: usize = 64;
/// The longest round trip in a sweep. A vote must return within the 150 ms that the Raft paper suggests as a timeout.
const LONGEST_RTT: Duration = Duration::from_millis(80);
/// The measured time of a short trial.
const SHORT_TRIAL: Duration = Duration::from_secs(2);
/// The shortest run of a suite with faults. It leaves time for a slow election.
const SHORTEST_WITH_FAULTS: Duration = Duration::from_secs(4);

/// Eases a built-in suite, before the user's options apply. Returns notes on what has changed.
pub(super) fn ease(suite: &mut Suite) -> Option<String> {
    // The description may name the time that the suite takes with Telegraft.
    suite.description.clear();
    // A program may need seconds to start, so many short trials would be mostly starts.
    if let Some(short) = &mut suite.short {
        (short.trials, short.duration) = (suite.trials, SHORT_TRIAL);
    }
    let why = "a low CPU limit can make your leader miss its heartbeats (try --cpus)";
    let without_shares = suite.leave_out_parts(|it| it == Setting::Cpus, why);
    let mut changes = BTreeSet::new();
    let mut has_elections = false;
    let own = (&mut suite.sweep, &mut suite.conditions);
    let parts = suite.also.iter_mut();
    for (sweep, conditions) in once(own).chain(parts.map(|it| (&mut it.sweep, &mut it.conditions)))
    {
        // A single sync time only sets the scene. An experiment on the disk has a list, and is left out.
        conditions.cluster.sync_time = Duration::ZERO;
        // The first runs with elections use the program's own timeout. Later ones would only repeat them.
        if !has_elections && sweep.has(Setting::Elections) {
            has_elections = true;
            sweep.retain(|it, _| ![Setting::ElectionTimeout, Setting::Heartbeat].contains(&it));
            changes.insert("Your program keeps its own election timeout.".to_owned());
        }
        ease_lists(sweep, &mut changes);
    }
    let mut slow_down = |rate: &mut f64| {
        let is_high = *rate > HIGHEST_KEPT_RATE;
        changes.extend(
            is_high.then(|| format!("Open loops send {RATE} ops/s, unless you give --rate.")),
        );
        is_high.then(|| RATE / std::mem::replace(rate, RATE))
    };
    for part in &mut suite.also {
        // The part's number of connections was meant for its old rate.
        if part.rate.as_mut().and_then(&mut slow_down).is_some() {
            part.clients = part.clients.min(Some(MOST_CLIENTS));
        }
    }
    for workload in workloads(suite).filter(|it| !it.overload) {
        workload.transport = Transport::Http;
        if let Arrival::Open { stages, .. } = &mut workload.arrival
            && let [stage] = &mut stages[..]
            && let Some(share) = slow_down(&mut stage.rate)
        {
            // The description and the goals are those of the old rate.
            workload.description.clear();
            workload.slo.clear();
            if let Some(polling) = &mut workload.polling {
                polling.users =
                    Some((polling.online(&workload.population) as f64 * share) as usize);
            }
        }
    }
    if workloads(suite).any(|it| !it.faults.is_empty()) {
        suite.duration = suite.duration.max(SHORTEST_WITH_FAULTS);
    }
    let changes = Vec::from_iter(changes).join("\n  ");
    let changes = (!changes.is_empty())
        .then(|| format!("The suite is scaled down for your program:\n  {changes}"));
    changes
        .into_iter()
        .chain(without_shares)
        .reduce(|first, next| format!("{first}\n{next}"))
}

fn ease_lists(sweep: &mut Sweep, changes: &mut BTreeSet<String>) {
    let mut lowest_rate = None;
    sweep.retain(|setting, value| {
        let limit = match (setting, value) {
            (Setting::Clients, Value::Count(count)) if *count > MOST_CLIENTS => {
                format!("Sweeps have at most {MOST_CLIENTS} clients.")
            }
            (Setting::Rtt, Value::Time(rtt)) if *rtt > LONGEST_RTT => {
                format!(
                    "Sweeps have RTTs of at most {} ms.",
                    LONGEST_RTT.as_millis()
                )
            }
            (_, Value::Rate(rate)) => {
                *rate = *rate * RATE / *lowest_rate.get_or_insert(*rate);
                return true;
            }
            _ => return true,
        };
        changes.insert(limit);
        false
    });
}

fn workloads(suite: &mut Suite) -> impl Iterator<Item = &mut Workload> {
    let of_parts = suite.also.iter_mut().flat_map(|it| &mut it.workloads);
    suite.workloads.iter_mut().chain(of_parts)
}

/// Lets the workloads that read rooms and inboxes read only rooms, if a program has no inboxes. They get other names, so that no
/// report takes them for the originals. Returns a note.
pub(super) fn replace_inboxes(suite: &mut Suite) -> Option<String> {
    let mut files = suite.systems.iter().filter_map(|it| it.file());
    let why = (files.find(|it| !it.has.contains(&Promise::Inbox))?).lacks(Promise::Inbox);
    let mut names = BTreeSet::new();
    for workload in workloads(suite).filter(|it| it.operations.sequence.is_empty()) {
        if let Some(read) = &mut workload.operations.read
            && let Some(inbox) = workload.operations.inbox.take()
        {
            read.weight = read.weight.saturating_add(inbox.weight);
            workload.name += "-rooms";
            names.insert(workload.name.as_str());
        }
    }
    let names = Vec::from_iter(names).join(", ");
    (!names.is_empty()).then(|| format!("{names} reads rooms instead of inboxes, because {why}"))
}

/// Removes the parts that one of the suite's systems cannot run. Returns a note for each reason.
pub(super) fn leave_out_parts(suite: &mut Suite) -> Vec<String> {
    let mut left_out: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for part in std::mem::take(&mut suite.also) {
        match (suite.systems.iter()).find_map(|system| obstacle(suite, &part, *system)) {
            Some(why) => left_out.entry(why).or_default().push(part.name),
            None => suite.also.push(part),
        }
    }
    let notes = left_out.iter();
    Vec::from_iter(notes.map(|(why, names)| super::parts::left_out(names, why)))
}

/// Says why a system cannot run a part, and names the optional part of a program that would let it.
fn obstacle(suite: &Suite, part: &Part, system: System) -> Option<String> {
    let can_run = |system: System| {
        let mut alone = part.clone();
        alone.systems = vec![system];
        let planned = alone.configurations(suite, None);
        planned.is_ok_and(|it| !it.is_empty() || system.file().is_none())
    };
    let with_part = |(_, promise)| {
        let mut file: SystemFile = system.file()?.clone();
        let why = file.lacks(promise);
        file.has.push(promise);
        // A system borrows its file for ever. A command makes some dozen of these small copies.
        can_run(System::File(Box::leak(Box::new(file)))).then_some(why)
    };
    (!can_run(system)).then(|| {
        let why = OPTIONAL_PARTS.into_iter().find_map(with_part);
        why.unwrap_or_else(|| format!("{system} does not support their settings or workloads"))
    })
}
