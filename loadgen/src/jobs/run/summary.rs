//! The summary of a run for the terminal.

use super::outage::Outage;
use super::verdict::all;
use super::{ClusterFacts, Flaw, Judgement, Measured, Run, Scenario, elections};
use crate::check::audit;
use crate::results::{LatencyUs, Word as _};

/// Returns the results of a run in one line.
pub(crate) fn summary(
    run: &Run,
    measured: &Measured,
    facts: &ClusterFacts,
    judgement: &Judgement,
) -> String {
    let mark = if judgement.flaw.is_some() { "⚠ " } else { "" };
    let mut line = format!(
        "{mark}{}: {}, audit {}, {}",
        run.id,
        numbers(measured),
        audited(run, &facts.audit),
        judgement.verdict().name(),
    );
    if !judgement.reason.is_empty() {
        line.push_str(": ");
        line.push_str(&judgement.reason);
    }
    let seen = &measured.seen;
    if seen.ok + seen.unfinished > 0 {
        let at = |per_mille| LatencyUs::at(&seen.response, per_mille, seen.missed());
        let [p50, p99] = [500, 990].map(at).map(latency_text);
        line.push_str(&format!(
            "; seen: p50 {p50}, p99 {p99}, {} missed",
            seen.unfinished
        ));
    }
    if let Some((_, times)) = elections::operations(&measured.elections).first() {
        let median = latency_text(elections::median(&measured.elections));
        line.push_str(&format!(
            "; elections: {} of {} within their limit, p50 {median}",
            times.ok,
            times.due()
        ));
    }
    if let Some(outage) = Outage::of(measured, facts) {
        let bound = outage.unended_from_ms.map_or("", |_| "more than ");
        let text = format!(
            "; {bound}{:.2} s without a successful write after a fault",
            outage.ms as f64 / 1e3
        );
        line.push_str(&text);
    }
    line
}

/// For a run that does not count, returns the reason, its numbers, and what to change. The report
/// does not show these numbers.
pub(super) fn caveat(
    run: &Run,
    scenario: &Scenario,
    measured: &Measured,
    judgement: &Judgement,
) -> Option<String> {
    let flaw = judgement.flaw?;
    let (what, measured) = match flaw {
        Flaw::NothingDue => ("measured nothing", String::new()),
        _ => (
            "does not count",
            format!(" It measured {}.", numbers(measured)),
        ),
    };
    Some(format!(
        "⚠ {} {what} ({}): {}.{measured} {}",
        run.id,
        flaw.verdict().reason().unwrap_or_default(),
        judgement.reason,
        flaw.advice(scenario.workload())
    ))
}

/// Warns about a run that counts, but was not steady.
pub(super) fn unsteady_warning(
    run: &Run,
    scenario: &Scenario,
    judgement: &Judgement,
    unsteady: Flaw,
) -> String {
    format!(
        "warning: {} counts, but was not steady: {}. {}",
        run.id,
        judgement.steady,
        unsteady.advice(scenario.workload())
    )
}

fn numbers(measured: &Measured) -> String {
    let counts = all(&measured.collected.total);
    let at = |per_mille| latency_text(LatencyUs::at(&counts.response, per_mille, counts.missed()));
    format!(
        "{:.0}/s, p50 {}, p99 {}, {} missed",
        counts.ok as f64 / measured.window.length().as_secs_f64().max(1e-3),
        at(500),
        at(990),
        counts.missed(),
    )
}

/// Returns the audit's verdict, with the number of replicas if the audit did not read all of them.
fn audited(run: &Run, verdict: &audit::Verdict) -> String {
    match verdict {
        audit::Verdict::Ok { replicas } if *replicas < run.replicas => {
            format!("ok on {replicas} of {} replicas", run.replicas)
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
