//! Whether the replicas kept what was acknowledged.

use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::lists::text_if;
use crate::report::document::Text;
use crate::report::sections::results::{consistency, situations, stress};
use crate::report::wording::audit::{finding, systems_audited_in_part};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{pluralize, some_of};

/// Returns whether the replicas were consistent, and the same in sentences. The verdict on a user's
/// program uses only its results, and then names each other system that failed.
pub(crate) fn verdict(context: &Context<'_>) -> (Option<bool>, Text) {
    let (mut consistent, text) = combined_verdict(context.subject_only());
    let mut sentences = vec![text];
    let runs = context.subject_only().data.runs_with_failed_attempts();
    if runs > 0 && consistent != Some(false) {
        sentences.push(Text::plain(format!(
            "This does not cover the failed attempts of {}.",
            pluralize(runs, "run")
        )));
    }
    if context.data.program_data.is_some() {
        for other in context.data.of_others() {
            if let (Some(false), other_verdict) = combined_verdict(&Context::new(&other)) {
                sentences.push(Text::plain(format!(
                    "Another system, {}, failed.",
                    other.subject.name()
                )));
                sentences.push(other_verdict);
                consistent = Some(false);
            }
        }
    }
    (consistent, Text::join(&sentences))
}

/// Combines the verdicts of audits, stress runs and fault scenarios. The worst one decides.
fn combined_verdict(context: &Context<'_>) -> (Option<bool>, Text) {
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
        .any(|(consistent, _)| *consistent == Some(false));
    if !has_violation && let Some(row) = data.failed_audits.first() {
        let run = &row.run_id;
        let finding = &row.audit;
        let text = format!("Inconsistent: the audit of {run} failed: {finding}.");
        verdicts.push((Some(false), Text::warning(text)));
    }
    verdicts.extend(situations::verdict(context));
    verdicts.sort_by_key(|(consistent, _)| match consistent {
        Some(false) => 0,
        None => 1,
        Some(true) => 2,
    });
    let Some(&(worst, _)) = verdicts.first() else {
        return audit_verdict(context);
    };
    verdicts.retain(|(consistent, _)| *consistent == worst);
    let texts: Vec<Text> = verdicts.into_iter().map(|(_, text)| text).collect();
    (worst, Text::join(&texts))
}

fn audit_verdict(context: &Context<'_>) -> (Option<bool>, Text) {
    let runs = || context.data.runs.iter().filter(|run| !run.is_stress());
    let cluster_runs = || runs().filter(|run| run.has_replicas_to_audit());
    if cluster_runs().next().is_none() {
        let reason = match runs().next() {
            Some(_) => "No cluster was measured, so there was nothing to audit.",
            None => "There are no results.",
        };
        return (None, Text::plain(reason));
    }
    let (impossible, violated): (Vec<&Run>, Vec<&Run>) = cluster_runs()
        .filter(|run| !run.audit_ok_or_skipped())
        .partition(|run| run.audit_impossible());
    let audited = cluster_runs().filter(|run| run.audited()).count();
    if let Some(run) = violated.first() {
        let failed = some_of(violated.len(), violated.len() + audited, "audit");
        let text = format!(
            "Inconsistent: {failed} failed. {}: {}",
            run.name,
            finding(run)
        );
        return (Some(false), Text::warning(text));
    }
    if !impossible.is_empty() {
        let gap = some_of(impossible.len(), cluster_runs().count(), "benchmark run")
            + " could not be audited.";
        let text = match consistency::passed_checks(context) {
            Some(passed) => format!("Partly checked: no violation in {passed}, but {gap}"),
            None => format!("Unknown: {gap}"),
        };
        return (None, Text::warning(text));
    }
    if audited == 0 {
        let text = "No run was audited, so consistency is unknown.";
        return (None, Text::warning(text));
    }
    let has_only_leader = |run: &Run| {
        has_system_file(run.config())
            && run.config().audited_replicas.is_none_or(|count| count == 1)
    };
    let replicas = match cluster_runs().filter_map(Run::audited_in_part).min() {
        None => "every replica".to_owned(),
        Some(_) if cluster_runs().all(has_only_leader) => {
            "the leader, which is the only replica that the audit can read,".to_owned()
        }
        Some((read, all)) => match systems_audited_in_part(cluster_runs()) {
            Some(names) => format!("each audited replica ({read} of {all} for {names})"),
            None => format!("each audited replica ({read} of {all})"),
        },
    };
    // The verdict on a user's program leaves out the runs of other systems, so it names the
    // program.
    let subject = &context.data.subject;
    let of_program = text_if(subject.is_program(), format!(" of {}", subject.name()));
    let runs = pluralize(audited, "audited run") + &of_program;
    let skipped = cluster_runs().count() - audited;
    let skipped = match skipped {
        0 => String::new(),
        1 => " 1 run was not audited.".to_owned(),
        n => format!(" {n} runs were not audited."),
    };
    let text = format!("Consistent: {replicas} kept every acknowledged message ({runs}).{skipped}");
    (Some(true), Text::plain(text))
}
