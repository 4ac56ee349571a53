//! Tables with a row for each run or directory.

use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::{RunRow, Steadiness};

use crate::groups::cpu;
use crate::groups::distortion::Distortion;
use crate::groups::disturbance::DisturbanceKind;
use crate::groups::limit::{Limit, limit, limiting_host};
use crate::input::data::Data;
use crate::input::run::{Run, non_default_values};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Flag, Table, TableId, Text, UNKNOWN};
use crate::report::wording::cells::{ms, run_name};
use crate::report::wording::description::{Description, Scope};

const STEAL_FLAG: Flag = Flag::Distorted(Distortion::Disturbance(DisturbanceKind::CpuSteal));

const RUNS_CAPTION: &str = "\
The audit compares what every replica holds with what was acknowledged.";

const INVALID_CAPTION: &str = " Runs with ⚠ before their names are invalid.";

const VALIDITY_CAPTION: &str = "\
Times are p99. *Schedule lag*: how late operations were issued. *Queue*: the wait for a connection. \
*Generator delay*: the timer lag of the load generator. *Machine CPU*: utilization of the busiest machine. \
*Bottleneck*: the limiting resource and its utilization; an open loop that \
keeps up has none. For shards, the generator CPU is the sum over the generators, and each other value is the maximum.";

const STEAL_CAPTION: &str = " CPU steal has a ⚠ above 10 %.";

const SLO_CAPTION: &str = "Whether each run met its workload's SLOs. A configuration is judged on its pooled valid trials, so it can meet an SLO that one run missed.";

const SHARDS_CAPTION: &str = "\
Several generators shared the load of these runs. Their counts and histograms are merged. Throughput is measured from \
the first start to the last end, or over the longest shard if clock skew may explain a gap between the starts.";

const INCOMPLETE_CAPTION: &str =
    " Runs that lack a shard are marked ⚠ and excluded from the other tables.";

const DIRECTORIES_CAPTION: &str = "The directories whose runs are reported together.";

/// Returns the distinct values of a column in a run's rows.
fn distinct_values<'a>(run: &'a Run, value: impl Fn(&'a RunRow) -> &'a str) -> String {
    non_default_values(run.rows.iter().map(|row| value(row)), "")
}

/// The results of the runs that have SLOs.
pub(super) fn slos(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("slo", "SLO"),
        Column::text("verdict", "verdict"),
    ];
    let mut table = Table::new(TableId::Slos, Text::parse(SLO_CAPTION), &columns);
    for run in &context.data.runs {
        let results = distinct_values(run, |row| row.slo.as_str());
        if !results.is_empty() {
            // A missed SLO is recorded as free text, not as one of the known keywords.
            let missed = run.rows.iter().any(|row| !row.slo.is_known());
            table.row(vec![
                run_name(run),
                Cell::text(results).marked_if(missed, Flag::Explained),
                Cell::text(run.verdict()),
            ]);
        }
    }
    table
}

/// The measurements that decide whether a run is valid.
pub(super) fn validity(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("verdict", "verdict"),
        Column::number("schedule_lag_ms", "schedule lag", "ms"),
        Column::number("queue_ms", "queue", "ms"),
        Column::number("generator_delay_ms", "generator delay", "ms"),
        Column::number("generator_cpu_cores", "generator CPU", "cores"),
        Column::number("machine_busy_percent", "machine CPU", "%"),
        Column::number("machine_stolen_percent", "CPU steal", "%"),
        Column::text("limit", "bottleneck"),
        Column::text("steady", "steady state"),
    ];
    let mut table = Table::new(TableId::Validity, Text::parse(VALIDITY_CAPTION), &columns);
    let mut has_measurements = false;
    let mut has_any_steal = false;
    for run in &context.data.runs {
        let longest =
            |value: fn(&RunRow) -> Option<u64>| run.rows.iter().filter_map(|row| value(row)).max();
        let delays_us = [
            longest(|row| row.schedule_lag_p99_us),
            longest(|row| row.queue_p99_us),
            longest(|row| row.generator_delay_p99_us),
        ];
        let steady = distinct_values(run, |row| row.steady.as_str());
        has_measurements |= delays_us.iter().any(Option::is_some) || !steady.is_empty();
        let mut cells = vec![run_name(run), Cell::text(run.verdict())];
        cells.extend(delays_us.map(|us| Cell::number(us.map(ms))));
        let row = run.config();
        let is_resolved = cpu::is_resolved(&[run], |run| Some(run.generator_cpu_time()));
        cells.push(Cell::number(Some(row.generator_cpu_cores)).only_if(is_resolved));
        let cpu_fractions = [row.machine_busy, row.machine_stolen];
        has_measurements |= cpu_fractions.iter().any(Option::is_some);
        let [busy, stolen] =
            cpu_fractions.map(|fraction| Cell::number(fraction.map(|fraction| fraction * 100.0)));
        let has_steal = run
            .causes()
            .iter()
            .any(|cause| matches!(cause, Cause::Host(_)));
        has_any_steal |= has_steal;
        cells.extend([busy, stolen.marked_if(has_steal, STEAL_FLAG)]);
        cells.push(bottleneck(run));
        cells.push(steady_state(run, &steady));
        table.row(cells);
    }
    if has_any_steal {
        table.caption = table.caption.then(Text::parse(STEAL_CAPTION));
    }
    if !has_measurements {
        table.rows.clear();
    }
    table
}

fn steady_state(run: &Run, text: &str) -> Cell {
    // The bursts of a throttled replica hide even a large ramp in a short trial.
    if run.steadiness() == Steadiness::Steady && run.config().cpus().is_some() && !run.is_long() {
        return Cell::text("not tested");
    }
    let is_judged = run.config().steady.is_known() || run.is_unsteady();
    Cell::text(text).only_if(!text.is_empty() && (is_judged || run.is_long()))
}

fn bottleneck(run: &Run) -> Cell {
    match limit(run) {
        Some(Limit::By(resource, utilization)) => {
            let host = limiting_host(run, resource).map_or_default(|host| format!(" of {host}"));
            let percent = utilization * 100.0;
            Cell::phrase(
                format!("{resource}{host} ({percent:.0} %)"),
                Cell::Text(format!("{resource}{host}")),
                vec![("percent", Cell::number(Some(percent)))],
            )
        }
        Some(Limit::Connections) => Cell::text("connections"),
        Some(Limit::Nothing) => Cell::text("nothing"),
        Some(Limit::Undetermined) => Cell::text("undetermined"),
        None => Cell::Unknown,
    }
}

/// The runs whose load came from several generators.
pub(super) fn shards(data: &Data) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("shards", "shards"),
        Column::text("from", "from"),
        Column::text("wrong", "problem"),
    ];
    let mut table = Table::new(TableId::Shards, Text::parse(SHARDS_CAPTION), &columns);
    for run in &data.runs {
        let Some(shards) = &run.shards else { continue };
        let from = shards.found.iter();
        let from = from.map(|(number, directory)| format!("{number}: {directory}"));
        let mut problems = Vec::new();
        if !shards.complete() {
            table.caption = Text::parse(&[SHARDS_CAPTION, INCOMPLETE_CAPTION].concat());
            problems.push(shards.problem_text());
        }
        if let Some(skew) = shards.start_skew {
            problems.push(format!("they began {:.1} s apart", skew.seconds));
        }
        let problems = if problems.is_empty() {
            Cell::text(UNKNOWN)
        } else {
            Cell::text(problems.join("; ")).marked(Flag::Explained)
        };
        table.row(vec![
            run_name(run),
            Cell::text(shards.count()),
            Cell::text(from.collect::<Vec<String>>().join(", ")),
            problems,
        ]);
    }
    table
}

/// The directories, if there are several.
pub(super) fn directories(data: &Data) -> Table {
    let columns = [
        Column::text("directory", "directory"),
        Column::text("started", "started"),
        Column::text("runs", "runs"),
    ];
    let mut table = Table::new(
        TableId::Directories,
        Text::parse(DIRECTORIES_CAPTION),
        &columns,
    );
    if data.sources.len() <= 1 {
        return table;
    }
    for source in &data.sources {
        let started = source
            .environment
            .as_ref()
            .map(|environment| environment.started_at.clone());
        table.row(vec![
            Cell::text(&source.name),
            Cell::text(started.unwrap_or(UNKNOWN.to_owned())),
            Cell::text(source.runs.to_string()),
        ]);
    }
    table
}

/// A row for each run.
pub(super) fn runs(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("verdict", "verdict"),
        Column::text("audit", "audit"),
        Column::number("ok_per_s", "throughput", "ops/s"),
        Column::number("ok", "ok", ""),
        Column::number("failed", "failed", ""),
        Column::number("unknown", "unknown", ""),
        Column::number("unfinished", "unfinished", ""),
        Column::number("retries", "retries", ""),
    ];
    let mut caption = Text::parse(RUNS_CAPTION);
    if context.data.runs.iter().any(|run| !run.valid()) {
        caption = caption.then(Text::parse(INVALID_CAPTION));
    }
    if !context.data.stress.is_empty() {
        caption = caption.then(Text::plain(
            " Stress runs are judged by their histories instead, and the stress tables include all of them.",
        ));
    }
    let mut table = Table::new(TableId::EveryRun, caption, &columns);
    table.set_up = Description::new(context, &context.all(), &Scope::of_runs()).for_table();
    for run in &context.data.runs {
        table.row(vec![
            run_name(run),
            Cell::text(run.verdict()),
            Cell::text(run.audits()),
            Cell::number(Some(run.ok_per_s())).with_doubts(context.doubts_of_run(run)),
            Cell::count(run.total(|row| row.ok)),
            Cell::count(run.total(|row| row.failed)),
            Cell::count(run.total(|row| row.unknown)),
            Cell::count(run.total(|row| row.unfinished)),
            Cell::count(run.total(|row| row.retries)),
        ]);
    }
    table
}
