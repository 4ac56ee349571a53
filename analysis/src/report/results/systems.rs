//! Telegraft beside other systems.

use telegraft_loadgen::results::LatencyUs;
use telegraft_loadgen::suite::System;

use crate::groups::group::Group;
use crate::groups::settings::CLOSED;
use crate::input::op::ALL;
use crate::report::cells::{self, estimate, rounded};
use crate::report::context::Context;
use crate::report::lists::listed;
use crate::report::phrases::{ended, mix};
use crate::report::setting::Setting;
use crate::report::table::{Cell, Column, Table};
use crate::report::text::Text;
use crate::stats;

const CAPTION: &str = "\
*Synced*: whether a write is on the disks before the client is told of it. One client wrote, and the disk's flushes were \
counted; *unknown* if the disk counts none. *Lacks*: what Telegraft promises and this system, as it is used here, does not: an \
*order* of a room's messages, *fresh reads* that see every acknowledged message, or that a message is there only *once* if it is \
sent again after an error. Each client has a connection of its own to Telegraft. Those of a thread of the load generator share \
one to etcd or NATS, which are faster that way.";

/// The fewest flushes for each write of a system that syncs first.
const SYNCED: f64 = 0.9;
/// The most flushes for each write of a system that does not. Other programs sync sometimes, too.
const NOT_SYNCED: f64 = 0.5;

fn is_other(group: &Group<'_>) -> bool {
    let system = group.any().system.known();
    system.is_some_and(System::is_other)
}

/// Whether two groups did the same under the same conditions, on different systems.
pub(crate) fn differ_in_system(one: &Group<'_>, other: &Group<'_>) -> bool {
    let of = |group: &Group<'_>| {
        let row = group.any();
        (
            group.runs[0].machine_and_build,
            row.workload.clone(),
            row.replicas,
            row.durability.clone(),
            row.clients,
            row.client_rtt_us,
            (row.message_bytes, row.target_rate_per_s),
        )
    };
    one.any().system != other.any().system && of(one) == of(other)
}

/// Returns the other systems that did the same as a configuration of Telegraft.
pub(crate) fn beside<'c, 'a>(
    context: &'c Context<'a>,
    ours: &'c Group<'a>,
) -> impl Iterator<Item = &'c Group<'a>> {
    let groups = context.groups.iter();
    groups.filter(move |group| is_other(group) && differ_in_system(group, ours))
}

/// Returns whether a system syncs a write before it acknowledges it.
fn synced(group: &Group<'_>) -> &'static str {
    let runs = group.runs.iter();
    let counts = runs.filter_map(|run| run.any().flushes_per_write);
    let counts: Vec<f64> = counts.collect();
    if counts.is_empty() {
        "unknown"
    } else if counts.iter().all(|count| *count >= SYNCED) {
        "yes"
    } else if counts.iter().all(|count| *count <= NOT_SYNCED) {
        "no"
    } else {
        "unknown"
    }
}

/// Returns what a system does not promise.
fn lacks(system: System) -> &'static str {
    match system {
        System::Telegraft => "–",
        System::Null => "all of it",
        System::Etcd => "order",
        System::Nats => "fresh reads, once",
    }
}

/// Compares the systems in one sentence.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let rate = |group: &Group<'_>| {
        let op = group.operations().last().copied().unwrap_or(ALL);
        stats::typical(&group.ok_per_s_by_trial(op)).map(rounded)
    };
    let usual = context.usual_groups().into_iter();
    let closed = usual.filter(|group| group.any().arrival == CLOSED && !is_other(group));
    for ours in closed {
        let all = std::iter::once(ours).chain(beside(context, ours));
        let mut rates: Vec<(String, _)> = all
            .filter_map(|group| Some((group.any().system.to_string(), rate(group)?)))
            .collect();
        if rates.len() < 2 {
            continue;
        }
        rates.sort_by(|a, b| b.1.value.total_cmp(&a.1.value));
        let rates: Vec<String> = rates
            .iter()
            .map(|(name, rate)| format!("{name} {rate}"))
            .collect();
        let text = format!(
            "Operations a second with {} each ({}): {}",
            Setting::Replicas.phrase(ours.any()),
            mix(context, ours),
            listed(&rates, "and")
        );
        return Some(ended(context, &text, ours, &[]));
    }
    None
}

/// Lists the systems with their results and promises.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::number("ops_per_s", "operations/s", ""),
        Column::interval("ops_per_s_95", "95 % interval", ""),
        Column::number("p50_ms", "p50", "ms"),
        Column::number("p99_ms", "p99", "ms"),
        Column::text("synced", "synced"),
        Column::text("lacks", "lacks"),
    ];
    let is_compared = |group: &&Group<'_>| {
        let others = || context.groups.iter().filter(|other| is_other(other));
        !group.is_null()
            && (is_other(group) || others().any(|other| differ_in_system(other, group)))
    };
    let mut groups: Vec<&Group<'_>> = context.groups.iter().filter(is_compared).collect();
    // Telegraft comes first in each workload.
    let mut workloads: Vec<&str> = Vec::new();
    for group in &groups {
        let workload = group.any().workload.as_str();
        if !workloads.contains(&workload) {
            workloads.push(workload);
        }
    }
    groups.sort_by_key(|group| {
        let of_workload = |name: &&str| **name == group.any().workload;
        (workloads.iter().position(of_workload), is_other(group))
    });
    let mut table = context.table("systems", CAPTION, &groups, &columns);
    let mut versions: Vec<String> = Vec::new();
    for group in groups {
        let row = group.any();
        if let Some(version) = &row.system_version {
            let version = format!("{} {version}", row.system);
            if !versions.contains(&version) {
                versions.push(version);
            }
        }
        let op = group.operations().last().copied().unwrap_or(ALL);
        let [rate, interval] = estimate(stats::typical(&group.ok_per_s_by_trial(op)));
        let latencies = group.latencies(op, "");
        let at = |per_mille| {
            let found = latencies.as_ref().map(|found| found.at(per_mille));
            cells::latency(found.unwrap_or(LatencyUs::None))
        };
        table.row(vec![
            Cell::text(&row.workload),
            cells::system(group),
            rate,
            interval,
            at(500),
            at(990),
            Cell::text(synced(group)),
            row.system
                .known()
                .map_or(Cell::Unknown, |system| Cell::text(lacks(system))),
        ]);
    }
    if !versions.is_empty() {
        let versions = listed(&versions, "and");
        table
            .notes
            .push(Text::plain(format!("Versions: {versions}.")));
    }
    table
}
