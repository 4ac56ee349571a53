//! Whether the replicas kept what was acknowledged.

use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::lists::text_if;
use crate::report::document::MARK;
use crate::report::sections::results::{consistency, situations, stress};
use crate::report::wording::audit::{finding, systems_audited_in_part};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{pluralize, some_of};

/// Returns whether the replicas were consistent, and the same in sentences. The verdict on a user's
/// program uses only its results, and then names each other system that failed.
pub(super) fn verdict(context: &Context<'_>) -> (Option<bool>, String) {
    let (mut consistent, mut text) = combined_verdict(context.for_answers());
    let runs = context.for_answers().data.runs_with_failed_attempts();
    if runs > 0 && consistent != Some(false) {
        text += &format!(
            " This does not cover the failed attempts of {}.",
            pluralize(runs, "run")
        );
    }
    if context.data.of_program.is_some() {
        for other in context.data.of_others() {
            if let (Some(false), other_verdict) = combined_verdict(&Context::new(&other)) {
                text += &format!(
                    " Another system, {}, failed. {other_verdict}",
                    other.subject.name()
                );
                consistent = Some(false);
            }
        }
    }
    (consistent, text)
}

/// Combines the verdicts of audits, stress runs and fault scenarios. The worst one decides.
fn combined_verdict(context: &Context<'_>) -> (Option<bool>, String) {
    let data = context.data;
    let stress_verdict = stress::verdict(context);
    let has_failed_audit = data
        .runs
        .iter()
        .any(|run| !run.is_stress() && !run.audit_fine());
    // The history of a stress run shows more than an audit after the load.
    let audits_matter = has_failed_audit || stress_verdict.is_none() && !data.runs.is_empty();
    let mut verdicts = Vec::new();
    if audits_matter {
        verdicts.push(audit_verdict(context));
    }
    verdicts.extend(stress_verdict);
    if let Some(row) = data.failed_audits.first()
        && verdicts
            .iter()
            .all(|(consistent, _)| *consistent != Some(false))
    {
        let run = &row.run_id;
        let finding = &row.audit;
        let text = format!("{MARK} Inconsistent: the audit of {run} failed: {finding}.");
        verdicts.push((Some(false), text));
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
    let texts: Vec<String> = verdicts.into_iter().map(|(_, text)| text).collect();
    (worst, texts.join(" "))
}

fn audit_verdict(context: &Context<'_>) -> (Option<bool>, String) {
    let runs = || context.data.runs.iter().filter(|run| !run.is_stress());
    let clusters = || runs().filter(|run| run.has_replicas_to_audit());
    if clusters().next().is_none() {
        let reason = match runs().next() {
            Some(_) => "No cluster was measured, so there was nothing to audit.",
            None => "There are no results.",
        };
        return (None, reason.to_owned());
    }
    let (impossible, violated): (Vec<&Run>, Vec<&Run>) = clusters()
        .filter(|run| !run.audit_fine())
        .partition(|run| run.audit_impossible());
    let audited = clusters().filter(|run| run.audited()).count();
    if let Some(run) = violated.first() {
        let failed = some_of(violated.len(), violated.len() + audited, "audit");
        let text = format!(
            "{MARK} Inconsistent: {failed} failed. {}: {}",
            run.name,
            finding(run)
        );
        return (Some(false), text);
    }
    if !impossible.is_empty() {
        let gap = some_of(impossible.len(), clusters().count(), "benchmark run")
            + " could not be audited.";
        let text = match consistency::passed_checks(context) {
            Some(passed) => format!("{MARK} Partly checked: no violation in {passed}, but {gap}"),
            None => format!("{MARK} Unknown: {gap}"),
        };
        return (None, text);
    }
    if audited == 0 {
        let text = "No run was audited, so consistency is unknown.";
        return (None, format!("{MARK} {text}"));
    }
    let has_only_leader = |run: &Run| {
        has_system_file(run.config())
            && run.config().audited_replicas.is_none_or(|count| count == 1)
    };
    let replicas = match clusters().filter_map(Run::audited_in_part).min() {
        None => "every replica".to_owned(),
        Some(_) if clusters().all(has_only_leader) => {
            "the leader, which is the only replica that the audit can read,".to_owned()
        }
        Some((read, all)) => match systems_audited_in_part(clusters()) {
            Some(names) => format!("each audited replica ({read} of {all} for {names})"),
            None => format!("each audited replica ({read} of {all})"),
        },
    };
    // The verdict on a user's program leaves out the runs of other systems, so it names the
    // program.
    let subject = &context.data.subject;
    let of_program = text_if(subject.is_program(), format!(" of {}", subject.name()));
    let runs = pluralize(audited, "audited run") + &of_program;
    let skipped = clusters().count() - audited;
    let skipped = match skipped {
        0 => String::new(),
        1 => " 1 run was not audited.".to_owned(),
        n => format!(" {n} runs were not audited."),
    };
    let text = format!("Consistent: {replicas} kept every acknowledged message ({runs}).{skipped}");
    (Some(true), text)
}
