//! The time without successful writes after a fault.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::number::sig3;
use crate::report::cells::{self, estimate, estimate_text};
use crate::report::context::Context;
use crate::report::table::{Cell, Column, Table};
use crate::report::text::Text;
use crate::stats::{self, Estimate};

const CAPTION: &str = "\
The longest time without a successful write after a fault, until the next fault or the end of \
the run. If writes never succeeded again, the real time is longer.";

const COLUMNS: [Column; 6] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("failover_ms", "typical trial", "ms"),
    Column::interval("failover_95_ms", "95 % interval", "ms"),
    Column::interval("failover_trials_ms", "least–greatest", "ms"),
    Column::text("trials", "trials"),
];

fn by_trial(group: &Group<'_>) -> Vec<f64> {
    group.per_trial(|run| {
        let longest = run.rows.iter().filter_map(|row| row.failover_ms);
        longest.reduce(f64::max)
    })
}

/// Returns the longest time without a successful write, in milliseconds, for the typical trial.
pub(crate) fn outage_ms(group: &Group<'_>) -> Option<Estimate> {
    stats::typical(&by_trial(group))
}

/// The configurations with faults.
fn with_faults<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let has_failover = |run: &&Run| run.rows.iter().any(|row| row.failover_ms.is_some());
    let groups = context.groups.iter();
    groups
        .filter(|group| group.runs.iter().any(has_failover))
        .collect()
}

/// Describes the faults as far as the files name them, for example `kill of the leader`.
pub(crate) fn faults(group: &Group<'_>) -> String {
    let mut known: Vec<String> = Vec::new();
    for event in group.valid().flat_map(|run| &run.events) {
        // Events that end a fault have no detail.
        if !event.event.is_fault() || event.detail.is_empty() {
            continue;
        }
        let fault = format!("{} of the {}", event.event, event.detail);
        if !known.contains(&fault) {
            known.push(fault);
        }
    }
    match known.as_slice() {
        [] => "a fault".to_owned(),
        known => crate::report::lists::listed(known, "or"),
    }
}

/// Fail-over times of the configurations with faults.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let all = with_faults(context);
    let mut table = context.table("failover", CAPTION, &all, &COLUMNS);
    for group in all {
        let by_trial = by_trial(group);
        let [typical, interval] = estimate(stats::typical(&by_trial));
        table.row(vec![
            Cell::text(&group.any().workload),
            cells::system(group),
            typical,
            interval,
            cells::range(&by_trial),
            cells::trials_of(by_trial.len(), group),
        ]);
    }
    table.notes = context.left_out();
    table.without_empty_columns()
}

/// Returns a sentence for each configuration with faults.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let sentences = context.groups.iter().filter_map(|group| {
        let by_trial = by_trial(group);
        let typical = stats::typical(&by_trial)?;
        let longest = by_trial.iter().copied().reduce(f64::max)?;
        let trials = match by_trial.len() {
            1 => "one trial".to_owned(),
            n => format!("{n} trials, {} ms at most", sig3(longest)),
        };
        Some(Text::plain(format!(
            "{}, after {}: {} had no successful write for {} ms ({trials}).",
            group.any().workload,
            faults(group),
            group.system(),
            estimate_text(typical)
        )))
    });
    sentences.collect()
}
