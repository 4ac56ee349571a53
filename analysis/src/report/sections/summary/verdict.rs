//! Whether the replicas kept what was acknowledged.

use telegraft_formats::workload::counted;

use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::prose::{some_of, text_if};
use crate::report::context::Context;
use crate::report::document::Text;
use crate::report::sections::results::{consistency, situations, stress};
use crate::report::wording::audit::{
    Retention, finding, replicas_audited_in_part, systems_audited_in_part,
};
use crate::report::wording::consistency_verdict::ConsistencyVerdict;

/// Returns whether the replicas were consistent, and the same in sentences. Beside a user's program,
/// the verdict uses only the subject's results, and then names each other system that failed.
pub(crate) fn verdict(context: &Context<'_>) -> ConsistencyVerdict {
    with_failures_of_others(context, subject_verdict(context))
}

/// Like [`verdict`], above the sections of several experiments, which may be about other systems.
pub(crate) fn verdict_of_experiments(whole: &Context<'_>) -> ConsistencyVerdict {
    let mut verdict = subject_verdict(whole);
    let subject = &whole.data.subject;
    let mut systems = whole.data.ranked_systems().into_iter();
    if whole.data.subject_data.is_some() && systems.any(|(_, system)| system != *subject) {
        let scope = Text::plain(format!("This verdict is about {} alone.", subject.name()));
        let consistent = verdict.consistent;
        verdict = verdict.then(ConsistencyVerdict::unlabelled(consistent, scope));
    }
    with_failures_of_others(whole, verdict)
}

fn subject_verdict(context: &Context<'_>) -> ConsistencyVerdict {
    let mut verdict = combined_verdict(context.subject_only());
    let consistent = verdict.consistent;
    let runs = context.subject_only().data.runs_with_failed_attempts();
    if runs > 0 && consistent != Some(false) {
        let gap = Text::plain(format!(
            "This does not cover the failed attempts of {}.",
            counted(runs, "run")
        ));
        verdict = verdict.then(ConsistencyVerdict::unlabelled(consistent, gap));
    }
    verdict
}

fn with_failures_of_others(
    context: &Context<'_>,
    mut verdict: ConsistencyVerdict,
) -> ConsistencyVerdict {
    if context.data.subject_data.is_some() {
        for other in context.data.of_others() {
            let other_verdict = combined_verdict(&Context::new(&other));
            if other_verdict.consistent == Some(false) {
                let name = other.subject.name();
                let failure = Text::plain(format!("Another system, {name}, failed."));
                verdict = verdict
                    .then(ConsistencyVerdict::unlabelled(Some(false), failure))
                    .then(other_verdict);
            }
        }
    }
    verdict
}

/// Combines the verdicts of audits, stress runs and fault scenarios. The worst one decides.
fn combined_verdict(context: &Context<'_>) -> ConsistencyVerdict {
    let data = context.data;
    let stress_verdict = stress::verdict(context);
    let has_failed_audit = data
        .runs
        .iter()
        .any(|run| !run.is_stress() && !run.audit_ok_or_skipped());
    // The history of a stress run shows more than an audit after the load.
    let audits_matter = has_failed_audit || stress_verdict.is_none() && !data.runs.is_empty();
    let mut verdicts = Vec::new();
    if audits_matter {
        verdicts.push(audit_verdict(context));
    }
    verdicts.extend(stress_verdict);
    let has_violation = verdicts
        .iter()
        .any(|verdict| verdict.consistent == Some(false));
    if !has_violation && let Some(row) = data.failed_audits.first() {
        let run = &row.run_id;
        let finding = &row.audit;
        let text = format!("the audit of {run} failed: {finding}.");
        verdicts.push(ConsistencyVerdict::labelled(
            Some(false),
            "Inconsistent:",
            &text,
        ));
    }
    verdicts.extend(situations::verdict(context));
    verdicts.sort_by_key(|verdict| match verdict.consistent {
        Some(false) => 0,
        None => 1,
        Some(true) => 2,
    });
    let worst = verdicts.first().and_then(|verdict| verdict.consistent);
    verdicts
        .into_iter()
        .filter(|verdict| verdict.consistent == worst)
        .reduce(ConsistencyVerdict::then)
        .unwrap_or_else(|| audit_verdict(context))
}

fn audit_verdict(context: &Context<'_>) -> ConsistencyVerdict {
    let runs = || context.data.runs.iter().filter(|run| !run.is_stress());
    let cluster_runs = || runs().filter(|run| run.has_replicas_to_audit());
    if cluster_runs().next().is_none() {
        let reason = match runs().next() {
            Some(_) => "No cluster was measured, so there was nothing to audit.",
            None => "There are no results.",
        };
        return ConsistencyVerdict::unlabelled(None, Text::plain(reason));
    }
    let (impossible, violated): (Vec<&Run>, Vec<&Run>) = cluster_runs()
        .filter(|run| !run.audit_ok_or_skipped())
        .partition(|run| run.audit_impossible());
    let audited = cluster_runs().filter(|run| run.audited()).count();
    if let Some(run) = violated.first() {
        let failed = some_of(violated.len(), violated.len() + audited, "audit");
        let text = format!("{failed} failed. {}: {}", run.name, finding(run));
        return ConsistencyVerdict::labelled(Some(false), "Inconsistent:", &text);
    }
    if !impossible.is_empty() {
        let gap = some_of(impossible.len(), cluster_runs().count(), "benchmark run")
            + " could not be audited.";
        let (label, text) = match consistency::passed_checks(context) {
            Some(passed) => (
                "Partly checked:",
                format!("no violation in {passed}, but {gap}"),
            ),
            None => ("Unknown:", gap),
        };
        return ConsistencyVerdict::labelled(None, label, &text);
    }
    if audited == 0 {
        let text = "No run was audited, so consistency is unknown.";
        return ConsistencyVerdict::unlabelled(None, Text::warning(text));
    }
    let has_only_leader = |run: &Run| {
        has_system_file(run.config())
            && run.config().audited_replicas.is_none_or(|count| count == 1)
    };
    let partial = cluster_runs().filter_map(Run::audited_in_part).count();
    let replicas = match replicas_audited_in_part(cluster_runs()) {
        None => "every replica".to_owned(),
        Some(_) if cluster_runs().all(has_only_leader) => {
            "the leader, which is the only replica that the audit can read,".to_owned()
        }
        Some(counts) => match systems_audited_in_part(cluster_runs()) {
            Some(names) => format!("each audited replica ({counts} for {names})"),
            None if partial < audited => format!(
                "each audited replica ({counts} in {})",
                counted(partial, "run")
            ),
            None => format!("each audited replica ({counts})"),
        },
    };
    // The verdict on a user's program leaves out the runs of other systems, so it names the
    // program.
    let subject = &context.data.subject;
    let of_program = text_if(subject.is_program(), format!(" of {}", subject.name()));
    let runs = counted(audited, "audited run") + &of_program;
    let skipped = cluster_runs().count() - audited;
    let skipped = match skipped {
        0 => String::new(),
        1 => " 1 run was not audited.".to_owned(),
        n => format!(" {n} runs were not audited."),
    };
    let Retention { clause, sentence } = Retention::in_runs(cluster_runs());
    let text =
        format!("{replicas} kept every acknowledged message{clause} ({runs}).{sentence}{skipped}");
    ConsistencyVerdict::labelled(Some(true), "Consistent:", &text)
}
