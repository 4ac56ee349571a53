//! The summary of a run for the terminal.

use telegraft_formats::results::cause::{Cause, why_invalid, why_late};
use telegraft_formats::results::{LatencyUs, RunLine, Word as _};
use telegraft_formats::workload::Workload;
use telegraft_generator::audit;

use super::outage::Outage;
use super::verdict::sum_of_kinds;
use super::{Audited, Flaw, Judgement, Measured, Run, RunResult, elections};

/// A p99 timer delay above this causes a warning. The generator notices responses equally late.
const MAX_DELAY_US: u64 = 20_000;

/// Returns the results of a run in one line.
pub(crate) fn summary(run: &Run, result: &RunResult) -> String {
    let RunResult {
        audited, judgement, ..
    } = result;
    let Audited {
        measured, facts, ..
    } = audited;
    let mark = if judgement.flaw.is_some() { "⚠ " } else { "" };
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
    if let Some(outage) = Outage::find(audited) {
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

/// Returns the notes on a run that is invalid, or that had a late generator.
pub(super) fn notes(
    workload: &Workload,
    audited: &Audited,
    judgement: &Judgement,
    line: &RunLine,
) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(note) = invalid_note(workload, &audited.measured, judgement, line) {
        notes.push(note);
    }
    if judgement.flaw.is_none()
        && workload.is_closed()
        && !workload.overload
        && let Some(warning) = delay_warning(line)
    {
        notes.push(warning);
    }
    notes
}

/// For an invalid run, returns the reason, its numbers, and what to change. The report
/// does not show these numbers.
fn invalid_note(
    workload: &Workload,
    measured: &Measured,
    judgement: &Judgement,
    line: &RunLine,
) -> Option<String> {
    let flaw = judgement.flaw?;
    let (problem, metrics_sentence) = match flaw {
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
        None => (String::new(), flaw.advice(workload)),
    };
    let note = format!(
        "⚠ {} {problem} ({}): {}{cause_text}.{metrics_sentence} {advice}",
        line.run_id,
        flaw.verdict().reason().unwrap_or_default(),
        judgement.reason,
    );
    Some(note.trim_end().to_owned())
}

/// Warns that the generator of a closed loop was late. The run stays valid: an unsaturated
/// generator is late when the machine stalls, and leaving out these slow trials would bias the
/// results upwards.
fn delay_warning(line: &RunLine) -> Option<String> {
    // A system may answer hundreds of clients at once. Handling that burst delays even a mostly
    // idle thread, so a delay below the median response time gets no warning.
    let LatencyUs::Known(median_us) = line.response_p50_us else {
        return None;
    };
    let delay = line.generator_delay_p99_us?;
    if delay <= MAX_DELAY_US.max(median_us) {
        return None;
    }
    let cause_text = match why_late(line) {
        Some(cause) => format!("; {cause}"),
        None => String::new(),
    };
    let id = &line.run_id;
    let ms = delay as f64 / 1e3;
    Some(format!(
        "warning: {id} is valid, but the load generator was {ms:.1} ms late at p99{cause_text}."
    ))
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

/// Returns a latency as text in milliseconds.
pub fn latency_text(latency: LatencyUs) -> String {
    match latency {
        LatencyUs::Known(us) => format!("{:.2} ms", us as f64 / 1e3),
        LatencyUs::BeyondTimeout => ">timeout".to_owned(),
        LatencyUs::None => "-".to_owned(),
    }
}
