//! Compares the results with those that the original Telegraft published.

use telegraft_formats::results::RunRow;
use telegraft_formats::workload::counted;

use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::input::run::{P50, P95, P99, missed, sum};
use crate::input::system::is_default;
use crate::number::Number;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Flag, ShortNote, Table, TableId, Text};
use crate::report::wording::cells::{self, invalid_reason_in_words};
use crate::report::wording::{notes, trials};

/// The published results, with their sources.
const PUBLISHED: &str = include_str!("original.csv");

/// The prefix of the workloads that repeat the original's; the target rate follows.
const PREFIX: &str = "original-";

/// The targets of these workloads.
const TARGETS: [&str; 6] = ["40", "50", "80", "100", "130", "stress"];

/// The number of published values in a row.
const VALUES_PER_ROW: usize = 8;

const CAPTION: &str = "\
*Original*: written in Scala with Akka and gRPC, loaded by Gatling; its published run of \
2023-02-22. All replicas ran on one laptop under docker-compose and kept their journals in \
memory; reads were local and could be stale; 100 closed-loop users each read and then sent. \
*Here*: logs on disk, with an fsync before a write is acknowledged, and linearizable reads, unless the \
configuration says otherwise. The machines differ, so the difference is not a \
speed-up.";

const CAVEAT: &str = "The original ran on another machine, without fsync and with local reads, so the difference is not a speed-up.";

const NOTE: &str = "\
Rates and latencies cover reads and sends together. The original counts failed requests in its \
rates and latencies. Here, rates count successes only; failed, unknown and unfinished operations \
are in *failed*, and count in percentiles as slower than all others. Our values are pooled over all trials. A cell is empty if the original published nothing.";

/// A published result.
#[derive(Debug, PartialEq)]
struct Published {
    replicas: usize,
    target: &'static str,
    /// The values from the achieved rate on, as they were published.
    numbers: [&'static str; VALUES_PER_ROW],
}

/// The columns of the file that the table shows.
const COLUMNS: [&str; VALUES_PER_ROW] = [
    "achieved_per_s",
    "mean_ms",
    "p50_ms",
    "p95_ms",
    "p99_ms",
    "max_ms",
    "failed",
    "requests",
];

/// Parses the published results. The file is part of the program, so an error in it is a bug.
fn published() -> Vec<Published> {
    let mut lines = PUBLISHED.lines().filter(|line| !line.starts_with('#'));
    let headers: Vec<&str> = lines.next().unwrap_or_default().split(',').collect();
    lines
        .map(|line| {
            let cells: Vec<&'static str> = line.split(',').collect();
            let cell = |header: &str| {
                let at = headers.iter().position(|name| *name == header);
                let cell = at.and_then(|at| cells.get(at).copied());
                cell.expect("each line has the columns that the head names")
            };
            Published {
                replicas: cell("replicas").parse().expect("it is a count"),
                target: cell("target_rate_per_s"),
                numbers: COLUMNS.map(cell),
            }
        })
        .collect()
}

/// Compares each workload of the original that was measured with its published result.
pub(super) fn table(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("replicas", "replicas"),
        Column::text("system", "system"),
        Column::number("offered_per_s", "offered", "ops/s"),
        Column::number("achieved_per_s", "achieved", "ops/s"),
        Column::number("mean_ms", "mean", "ms").of(Metric::Mean),
        Column::P50,
        Column::percentile("", P95.into()),
        Column::P99,
        Column::percentile("", 1000.into()),
        Column::number("failed", "failed", ""),
        Column::number("requests", "requests", "").page_only(),
    ];
    let published = published();
    let caption = Text::parse(CAPTION).then(ShortNote::Caveat(CAVEAT.to_owned()).into());
    let mut table = Table::new(TableId::Original, caption, &columns);
    let mut measured = Vec::new();
    for target in TARGETS {
        let name = format!("{PREFIX}{target}");
        let has_target =
            |group: &&Group<'_>| group.config().workload == name && !group.is_null_system();
        let mut shown_replicas: Option<usize> = None;
        for group in context.groups.iter().filter(has_target) {
            measured.push(group);
            let replicas = group.config().replicas;
            let line = published
                .iter()
                .find(|line| line.target == target && line.replicas == replicas);
            if shown_replicas != Some(replicas) {
                table.about(&[]).row(row(
                    &name,
                    replicas,
                    Cell::text("original"),
                    published_cells(line),
                ));
                shown_replicas = Some(replicas);
                if line.is_none() {
                    table.notes.push(Text::plain(format!(
                        "The original published nothing for {name} with {}.",
                        counted(replicas, "replica")
                    )));
                }
            }
            let system = if is_default(group.config()) {
                format!("here{}", group.label)
            } else {
                format!("here, {}{}", group.config().system, group.label)
            };
            let system = Cell::text(system)
                .marked_if(group.included_runs.is_empty(), Flag::InvalidRuns)
                .marked_if(!group.minor_flaws().is_empty(), Flag::Explained)
                .with_doubts(cells::doubts(&[group]));
            table
                .about(&[group])
                .row(row(&name, replicas, system, measured_cells(group)));
            let left_out = group.runs.iter().filter(|run| !run.is_included());
            let notes =
                left_out.map(|run| format!("{}: {}", run.name, invalid_reason_in_words(run)));
            table.notes.extend(notes.map(Text::warning));
        }
    }
    table.facts = notes::shown(&[], &measured).rows;
    table
        .notes
        .insert(0, Text::parse(NOTE).then(trials::in_caption(&measured)));
    table
}

fn row(
    workload: &str,
    replicas: usize,
    system: Cell,
    numbers: [Cell; VALUES_PER_ROW + 1],
) -> Vec<Cell> {
    let names = [
        Cell::text(workload),
        Cell::text(replicas.to_string()),
        system,
    ];
    names.into_iter().chain(numbers).collect()
}

/// Returns the published values with their published digits.
fn published_cells(line: Option<&Published>) -> [Cell; VALUES_PER_ROW + 1] {
    let Some(line) = line else {
        return std::array::from_fn(|_| Cell::Unknown);
    };
    let number = |text: &&str| {
        let decimals = text.split_once('.').map_or(0, |(_, digits)| digits.len());
        text.parse().map_or(Cell::Unknown, |value| {
            let decimals = i32::try_from(decimals).unwrap_or(0);
            Cell::Number(Number { value, decimals })
        })
    };
    std::array::from_fn(|at| match at {
        0 => offered(line.target.parse().ok()),
        _ => number(&line.numbers[at - 1]),
    })
}

fn measured_cells(group: &Group<'_>) -> [Cell; VALUES_PER_ROW + 1] {
    let op = main_op(group);
    let percentile = |per_mille| cells::pooled(group.latencies(op, "").as_deref(), per_mille);
    let [mean, _] = cells::measurement(&group.measure(op, Metric::Mean));
    let count = |count: &dyn Fn(&RunRow) -> u64| match group.included_runs.as_slice() {
        [] => Cell::Unknown,
        runs => Cell::count(sum(runs.iter().map(|run| run.total(count)))),
    };
    [
        offered(group.config().target_rate_per_s),
        Cell::number(group.ok_per_s(op)),
        mean,
        percentile(P50),
        percentile(P95),
        percentile(P99),
        percentile(1000),
        count(&missed),
        count(&|row| row.ok.saturating_add(missed(row))),
    ]
}

/// Returns the offered rate. Closed loops have none.
fn offered(rate: Option<f64>) -> Cell {
    match rate {
        Some(rate) => Cell::Number(Number::setting(rate)),
        None => Cell::text("closed loop"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_results_are_complete() {
        let lines = published();
        assert_eq!(lines.len(), 8);
        assert!(lines.iter().all(|line| TARGETS.contains(&line.target)));
        assert_eq!(
            lines[7],
            Published {
                replicas: 5,
                target: "stress",
                numbers: ["34.09", "952", "433", "3049", "3081", "3348", "100", "750"],
            }
        );
    }
}
