//! The summary of a run for the terminal.

use telegraft_formats::results::cause::{Cause, audit_advice, why_invalid};
use telegraft_formats::results::{LatencyUs, RunLine, Word as _};
use telegraft_formats::workload::{Kind, Share};
use telegraft_generator::audit;

use super::outage::Outage;
use super::verdict::sum_of_kinds;
use super::{Audited, Flaw, Judgement, Measured, Run, RunResult, elections};
use crate::jobs::progress::latency_text;

/// Returns the results of a run in one line.
pub(crate) fn summary(run: &Run, result: &RunResult) -> String {
    let RunResult {
        audited, judgement, ..
    } = result;
    let Audited {
        measured, facts, ..
    } = audited;
    let mark = if flaw_to_report(judgement).is_some() {
        "⚠ "
    } else {
        ""
    };
    let mut line = format!(
        "{mark}{}: {}, audit {}, {}",
        run.planned.id,
        metrics_text(measured),
        audit_text(run.settings().replicas, &audited.audit),
        judgement.verdict().name(),
    );
    if !judgement.reason.is_empty() {
        line.push_str(": ");
        line.push_str(&judgement.reason);
    }
    let deliveries = &measured.totals.deliveries;
    if deliveries.ok + deliveries.unfinished > 0 {
        let percentile =
            |per_mille| LatencyUs::at(&deliveries.response, per_mille, deliveries.missed());
        let [p50, p99] = [500, 990].map(percentile).map(latency_text);
        line.push_str(&format!(
            "; delivery: p50 {p50}, p99 {p99}, {} missed",
            deliveries.unfinished
        ));
    }
    if let Some((_, times)) = elections::operations(&facts.elections).first() {
        let median = latency_text(elections::median(&facts.elections));
        line.push_str(&format!(
            "; elections: {} of {} within the time limit, p50 {median}",
            times.ok,
            times.due()
        ));
    }
    let total = &audited.measured.collected.total;
    let has_writes = Kind::ALL
        .iter()
        .any(|kind| kind.is_write() && total[kind.index()].due() > 0);
    if has_writes && let Some(outage) = Outage::find(audited) {
        let bound = if outage.permanent_from_ms.is_some() {
            "more than "
        } else {
            ""
        };
        let text = format!(
            "; longest write stall after a fault: {bound}{:.2} s",
            outage.ms as f64 / 1e3
        );
        line.push_str(&text);
        if let Some(ms) = outage.before_fault_ms {
            line.push_str(&format!(" ({:.2} s before it)", ms as f64 / 1e3));
        }
    }
    line
}

/// An interruption ends the whole job, so the job's summary reports it.
fn flaw_to_report(judgement: &Judgement) -> Option<Flaw> {
    judgement.flaw.filter(|flaw| *flaw != Flaw::Interrupted)
}

/// For an invalid run, returns the reason, its numbers, and what to change. The report
/// does not show these numbers. It does show those of a run with a short schedule lag, and has one
/// warning for all such runs.
pub(super) fn invalid_note(
    run: &Run,
    measured: &Measured,
    judgement: &Judgement,
    line: &RunLine,
) -> Option<String> {
    let flaw = flaw_to_report(judgement)?;
    let has_one_generator =
        measured.totals.generators.len() == 1 && run.options.share == Share::WHOLE;
    let workload = run.workload();
    let (problem, metrics_sentence) = match flaw {
        Flaw::ScheduleMissed if has_one_generator && line.has_short_schedule_lag() => return None,
        Flaw::NothingDue => ("measured nothing", String::new()),
        _ => (
            "is invalid",
            format!(" It measured {}.", metrics_text(measured)),
        ),
    };
    let (cause_text, advice) = match why_invalid(line) {
        // A sweep of rates overloads on purpose. Only the report sees all runs, so it advises.
        Some(cause @ (Cause::Overload(_) | Cause::Backlog(..))) => (format!("; {cause}"), ""),
        Some(cause) => (
            format!("; {cause}"),
            cause.advice((&workload.arrival).into()),
        ),
        None => (
            String::new(),
            audit_advice(line).unwrap_or(flaw.advice(workload)),
        ),
    };
    let note = format!(
        "⚠ {} {problem} ({}): {}{cause_text}.{metrics_sentence} {advice}",
        line.run_id,
        flaw.verdict().reason().unwrap_or_default(),
        judgement.reason,
    );
    Some(note.trim_end().to_owned())
}

fn metrics_text(measured: &Measured) -> String {
    let counts = sum_of_kinds(&measured.collected.total);
    let percentile =
        |per_mille| latency_text(LatencyUs::at(&counts.response, per_mille, counts.missed()));
    format!(
        "{:.0} ops/s, p50 {}, p99 {}, {} unsuccessful",
        counts.completed / measured.seconds(),
        percentile(500),
        percentile(990),
        counts.missed(),
    )
}

/// Returns the audit's verdict, with the number of replicas if the audit did not read all of them.
fn audit_text(cluster_size: usize, verdict: &audit::Verdict) -> String {
    match verdict {
        audit::Verdict::Ok { replicas } if *replicas < cluster_size => {
            format!("ok on {replicas} of {cluster_size} replicas")
        }
        verdict => verdict.text(),
    }
}
