//! The table of invalid runs: what they measured, and how to get a valid run.

use telegraft_formats::results::RunVerdict;
use telegraft_formats::results::cause::{audit_advice, verdict_advice, why_invalid};

use super::warnings;
use crate::groups::group::Group;
use crate::groups::settings::CLOSED;
use crate::input::op::ALL;
use crate::input::run::{P50, P99, Run, missed, recorded_percentile};
use crate::prose::{capitalized, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Flag, Table, TableId, Text};
use crate::report::wording::audience::Audience;
use crate::report::wording::cells::{invalid_reason, latency};
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::notes;

const CAPTION: &str = "\
These runs are invalid. Unless the last column says that a run is included, other tables use only its elections and, \
where marked, the throughput and error rate of a run with errors.";

const COLUMNS: [Column; 6] = [
    Column::text("run", "run"),
    Column::text("why", "reason"),
    Column::number("ok_per_s", "throughput", "ops/s"),
    Column::P50,
    Column::P99,
    Column::text("change", "what to change"),
];

/// The prefix of an invalid verdict.
const INVALID: &str = "invalid:";

/// Returns the table. Stress runs are left out, because their histories judge them.
pub(super) fn table(context: &Context<'_>) -> Table {
    let mut runs: Vec<&Run> = context.data.runs.iter().collect();
    runs.retain(|run| !run.valid() && !run.is_stress());
    let mut table = Table::new(TableId::NotCounted, Text::parse(CAPTION), &COLUMNS);
    let groups =
        context.select(|group| !group.is_stress() && group.runs.iter().any(|run| !run.valid()));
    table.set_up = Description::new(context, &groups, &Scope::of_runs()).for_table();
    for run in runs {
        let mut alone = Group::new(vec![run]);
        // This table shows the values that the others exclude.
        alone.included_runs = vec![run];
        table.facts.push(notes::facts(&alone, run.name.clone()));
        let reason = invalid_reason(run);
        let percentile = |per_mille: u64| match (run.row(ALL), run.latencies_of(ALL, "")) {
            (_, Some(latencies)) => latency(latencies.at(per_mille, run.total(missed))),
            (Some(row), None) => latency(recorded_percentile(row, per_mille.into())),
            (None, None) => Cell::Unknown,
        };
        let inclusion = text_if(run.is_included(), "Included in the results. ");
        table.about(&[&alone]).row(vec![
            Cell::text(&run.name),
            Cell::text(reason.trim_start_matches(INVALID)).marked(Flag::Explained),
            Cell::number(Some(run.ok_per_s())),
            percentile(P50),
            percentile(P99),
            Cell::text(inclusion + &advice(context, run)),
        ]);
    }
    table
}

/// Returns advice on what to change so that the next run is valid.
fn advice(context: &Context<'_>, run: &Run) -> String {
    let line = run.line();
    let arrival = line.arrival.known().unwrap_or(CLOSED);
    let verdict = line.verdict.known().unwrap_or(RunVerdict::Valid);
    if verdict == RunVerdict::Interrupted && line.has_full_disk() {
        return "The disk was full. Free more disk space, or use less load.".to_owned();
    }
    if run.audit_impossible()
        && let Some(advice) = audit_advice(line)
    {
        return advice.to_owned();
    }
    if run.audit_impossible() && line.is_load() {
        return "Keep all replicas up until the audit is over, or use --no-audit.".to_owned();
    }
    if run.audit_impossible() {
        return "Repeat the run. For a suite: bench --resume DIR --repeat-unaudited.".to_owned();
    }
    if !run.audit_ok_or_skipped() {
        return verdict_advice(RunVerdict::AuditFailed, arrival).to_owned();
    }
    match why_invalid(line) {
        Some(cause) => {
            let advice = warnings::advice(context, cause, arrival, Audience::User);
            capitalized(&format!("{cause}.{advice}"))
        }
        None if line.counts() && !run.is_complete() => {
            "Add the missing rows or shards, or measure again.".to_owned()
        }
        None => match verdict {
            RunVerdict::Errors | RunVerdict::ScheduleMissed | RunVerdict::GeneratorSaturated
                if warnings::sweeps_rate(context) =>
            {
                "Nothing, if this rate is past saturation.".to_owned()
            }
            _ => verdict_advice(verdict, arrival).to_owned(),
        },
    }
}
