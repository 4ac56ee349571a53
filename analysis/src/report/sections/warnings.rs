//! The warnings of a report, which say that a result may be wrong or that an SLO was missed.

use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::{ArrivalModel, LogStorage};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::results::{delivery, slos};
use super::{disturbed, own_program, precision, retries};
use crate::groups::causes::{mixed_throughput_rules_warning, summarise};
use crate::groups::differences::trial_length_warning;
use crate::groups::faults;
use crate::groups::limit::is_capped_by_disk;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::stress::StressOutcome;
use crate::lists::distinct;
use crate::prose::{capitalized, listed, some_of};
use crate::report::context::Context;
use crate::report::document::Text;
use crate::report::wording::audience::Audience;
use crate::report::wording::cells::{has_many_excluded, invalid_reason_in_words, is_excluded};
use crate::report::wording::minor_flaws;

/// Finding the leader delays every fault a little. A longer delay than this gets a warning.
const MAX_FAULT_DELAY_S: f64 = 0.25;

/// Returns the warnings of a report.
pub(crate) fn marked_sentences(context: &Context<'_>) -> Vec<Text> {
    let sentences = sentences(context, Audience::User);
    sentences.into_iter().map(Text::warning).collect()
}

/// Returns the warnings without their marks.
pub(crate) fn sentences(context: &Context<'_>, audience: Audience) -> Vec<String> {
    [
        above_table(context, audience),
        under_table(context, audience),
    ]
    .concat()
}

/// Returns the warnings without which the summary's table would mislead. They stand above it.
fn above_table(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let runs = &context.data.runs;
    let total = runs.len();
    let mut warnings = Vec::new();
    if total == 0 && context.data.stress.is_empty() && context.data.situations.is_empty() {
        warnings.push("There is no run to report.".to_owned());
    }
    // A paper has the draft warning in its abstract instead.
    if matches!(audience, Audience::User)
        && let Some(draft) = draft(context)
    {
        warnings.push(draft + " Measure without --quick before you quote them.");
    }
    warnings.extend(suite_history(context.data, audience));
    // An overload explains most other warnings.
    warnings.extend(overloads(context, audience));
    warnings.extend(retries::warnings(context, audience));
    warnings.extend(lost_quorum(runs));
    warnings.extend(late_faults(context, audience));
    warnings.extend(unplanned_elections(runs, audience));
    if let Some(text) = mixed_throughput_rules_warning(runs.iter()) {
        warnings.push(capitalized(&text) + ".");
    }
    warnings.extend(runs.iter().filter_map(|run| missing_shards(run, audience)));
    warnings.extend(interruptions(runs));
    let is_invalid = |run: &&Run| is_excluded(run) && !run.only_lacks_shards();
    let invalid = runs.iter().filter(is_invalid).count();
    // A violation is the result of a stress run, and no flaw of it.
    let are_all_violated =
        (runs.iter().filter(is_invalid)).all(|run| is_violated(context.data, run));
    if !are_all_violated && warns_of_invalid_runs(context) {
        let verb = if invalid == 1 { "is" } else { "are" };
        let includes_others = runs.iter().any(|run| run.minor_flaw().is_some());
        let state = if includes_others {
            "excluded as invalid"
        } else {
            "invalid"
        };
        let reasons = runs.iter().filter(is_invalid).map(|run| {
            format!(
                "{}: {}",
                run.config().workload,
                invalid_reason_in_words(run)
            )
        });
        let details = match audience {
            Audience::User => audience.reference("see “Valid and invalid runs”"),
            Audience::Examiner => format!(" ({})", distinct(reasons).join("; ")),
        };
        let runs = capitalized(&some_of(invalid, total, "run"));
        warnings.push(format!("{runs} {verb} {state}{details}."));
    }
    warnings.extend(runs.iter().filter_map(staggered_shards));
    warnings.extend(runs.iter().filter_map(uneven_shards));
    warnings.extend(no_failover(runs));
    warnings.extend(own_program::warnings(context, audience));
    warnings.extend(delivery::undelivered_warning(context));
    warnings.extend(trial_length_warning(&context.all()));
    warnings.extend(context.data.warnings());
    for source in &context.data.sources {
        if let Some(build) = &source.environment
            && build.profile != "release"
        {
            warnings.push(format!(
                "The directory “{}” was measured with a {} build of Telegraft, which is much slower than a release build.",
                source.name, build.profile
            ));
        }
    }
    let is_in_memory = |run: &&Run| run.config().durability == LogStorage::Tmpfs;
    let tmpfs_runs = runs.iter().filter(is_in_memory).count();
    if tmpfs_runs > 0 {
        let stress_runs = runs.iter().filter(|run| run.is_stress());
        let runs = if stress_runs.clone().filter(is_in_memory).count() == tmpfs_runs {
            some_of(tmpfs_runs, stress_runs.count(), "stress run")
        } else {
            some_of(tmpfs_runs, total, "run")
        };
        let runs = capitalized(&runs);
        let their = if tmpfs_runs == 1 { "its" } else { "their" };
        warnings.push(format!(
            "{runs} kept {their} logs in memory (tmpfs), which gives no durability."
        ));
    }
    warnings
}

fn overloads(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let total = context.data.runs.len();
    let mut sentences = Vec::new();
    for has_faults in [false, true] {
        let runs = context.data.runs.iter();
        for occurrence in
            summarise(runs.filter(|run| run.gap_after_faults_ms().is_some() == has_faults))
        {
            let cause = match occurrence.worst {
                // The throughput of these runs includes their outages, so it does not measure the
                // overload.
                Cause::Overload(_) if has_faults => {
                    "the system was overloaded already before the first fault".to_owned()
                }
                Cause::Overload(overload) if occurrence.runs == 1 => format!("{overload}"),
                Cause::Overload(overload) => format!("{overload:#}"),
                _ => continue,
            };
            let runs = some_of(occurrence.runs, total, "run");
            let advice = advice(context, occurrence.worst, occurrence.arrival, audience);
            sentences.push(format!("In {runs}, {cause}.{advice}"));
        }
    }
    sentences
}

/// Whether the rate is swept. An overload is then an expected result.
pub(super) fn sweeps_rate(context: &Context<'_>) -> bool {
    context
        .swept()
        .any(|varied| varied.setting == Setting::Rate)
}

/// Returns what to change, as a sentence that follows another one. It may be empty.
pub(super) fn advice(
    context: &Context<'_>,
    cause: Cause,
    arrival: ArrivalModel,
    audience: Audience,
) -> String {
    match cause {
        Cause::Overload(_) | Cause::Backlog(..) | Cause::Generator(_) | Cause::FullMachine(_)
            if sweeps_rate(context) =>
        {
            String::new()
        }
        Cause::Connections(..) if context.data.runs.iter().any(is_capped_by_disk) => String::new(),
        _ => audience.advice(cause.advice(arrival)),
    }
}

/// Warns of suites that ended early, and of programs that changed during their suite.
fn suite_history(data: &Data, audience: Audience) -> Vec<String> {
    let sentence = |clause: String, advice| capitalized(&clause) + "." + &audience.advice(advice);
    let mut warnings = Vec::new();
    for clause in data.missing_runs() {
        warnings.push(sentence(
            clause,
            "Finish it with telegraft bench --resume DIR.",
        ));
    }
    for clause in data.program_changes() {
        warnings.push(sentence(clause, "Measure again with one build."));
    }
    warnings
}

fn interruptions(runs: &[Run]) -> Option<String> {
    let count = runs.iter().filter(|run| run.was_interrupted()).count();
    let predicate = match count {
        0 => return None,
        1 => "was interrupted, and is invalid",
        _ => "were interrupted, and are invalid",
    };
    let runs = capitalized(&some_of(count, runs.len(), "run"));
    Some(format!("{runs} {predicate}."))
}

fn lost_quorum(runs: &[Run]) -> Option<String> {
    let benchmarks = runs.iter().filter(|run| !run.is_stress());
    let count = benchmarks.filter(|run| run.lost_quorum()).count();
    if count == 0 {
        return None;
    }
    Some(format!(
        "In {}, the faults left no quorum. Such an outage lasts at least until a majority is back, so it is no failover time. Throughput and latency include it.",
        some_of(count, runs.len(), "run")
    ))
}

/// Says that the results are from `bench --quick`, if any are.
pub(crate) fn draft(context: &Context<'_>) -> Option<String> {
    let mut sources = context.data.sources.iter();
    if !sources.any(|source| source.options.draft) {
        return None;
    }
    Some(
        "This is a draft: its results come from a quick run, which is too short to rely on."
            .to_owned(),
    )
}

/// Returns the warnings that stand under the summary's table.
pub(super) fn under_table(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let imprecise = precision::shortfalls(context.data).into_iter();
    let mut warnings: Vec<_> = imprecise
        .map(|shortfall| capitalized(&shortfall.text) + ".")
        .collect();
    warnings.extend(slos::warning(context, audience));
    warnings.extend(minor_flaws::warnings(&context.data.runs));
    warnings.extend(disturbed::warnings(context, audience));
    warnings
}

/// Warns of elections that nobody planned.
fn unplanned_elections(runs: &[Run], audience: Audience) -> Option<String> {
    let affected: Vec<_> = runs
        .iter()
        .filter(|run| faults::has_unplanned_election(run))
        .collect();
    let worst = affected.iter().max_by_key(|run| run.leader_changes())?;
    Some(format!(
        "In {}, there was an unplanned election, so the results are not steady-state{}.",
        some_of(affected.len(), runs.len(), "run"),
        audience.reference(&worst.name)
    ))
}

fn is_violated(data: &Data, run: &Run) -> bool {
    data.stress.iter().any(|stress| {
        stress.outcome() == StressOutcome::Violated
            && data
                .run_of(stress)
                .is_some_and(|own| std::ptr::eq(own, run))
    })
}

/// Many invalid runs get a warning, and a few only a note.
fn warns_of_invalid_runs(context: &Context<'_>) -> bool {
    context.groups.iter().any(has_many_excluded)
}

/// Counts the invalid runs, if they are too few for a warning.
pub(super) fn few_invalid(context: &Context<'_>) -> Option<String> {
    let runs = &context.data.runs;
    let invalid = runs.iter().filter(|run| is_excluded(run)).count();
    if invalid == 0 || warns_of_invalid_runs(context) {
        return None;
    }
    Some(format!("{invalid} of {} runs (invalid)", runs.len()))
}

/// Warns of faults that began late, because their labels name the planned times.
fn late_faults(context: &Context<'_>, audience: Audience) -> Option<String> {
    let data = &context.data;
    let delays_s: Vec<f64> = data
        .runs
        .iter()
        .filter_map(|run| faults::longest_delay_s(run, &data.workload_of(run)?.faults))
        .filter(|delay_s| *delay_s > MAX_FAULT_DELAY_S)
        .collect();
    let longest_s = delays_s.iter().copied().reduce(f64::max)?;
    Some(format!(
        "In {}, a fault began up to {longest_s:.1} s later than planned{}.",
        some_of(delays_s.len(), data.runs.len(), "run"),
        audience.reference("see events.csv")
    ))
}

/// Warns of runs in which writes never succeeded again after a fault.
fn no_failover(runs: &[Run]) -> Option<String> {
    let stayed_down = |run: &&Run| run.outage().is_some_and(|outage| outage.is_unended);
    let down = runs
        .iter()
        .filter(stayed_down)
        .filter(|run| !run.lost_quorum());
    let systems = distinct(down.clone().map(|run| run.config().system.to_string()));
    if systems.is_empty() {
        return None;
    }
    Some(format!(
        "In {} of {}, the end of the run cut the outage short, so its length is a lower bound.",
        counted(down.count(), "run"),
        listed(&systems, "and")
    ))
}

/// Warns of a run that is invalid only because shards are missing, and says how to add them.
fn missing_shards(run: &Run, audience: Audience) -> Option<String> {
    if !run.only_lacks_shards() {
        return None;
    }
    let shards = run.shards.as_ref()?;
    let advice = audience
        .advice("Merge the directories of all shards: telegraft report DIR1 DIR2 … --out DIR");
    Some(format!(
        "The results of {} need all its shards, and {}.{advice}",
        run.name,
        shards.problem_text()
    ))
}

/// Warns about shards that ran for different times, as they may with an operation limit.
fn uneven_shards(run: &Run) -> Option<String> {
    let seconds = run.shards.as_ref()?.uneven_s?;
    Some(format!(
        "The shards of {} ended {seconds:.1} s apart, so its throughput understates that of all clients at once.",
        run.name
    ))
}

/// Warns about shards of a run that did not start together.
fn staggered_shards(run: &Run) -> Option<String> {
    let skew = run.shards.as_ref()?.start_skew?;
    let started = format!(
        "The shards of {} started {:.1} s apart",
        run.name, skew.seconds
    );
    Some(if skew.is_certain {
        format!(
            "{started} by the cluster's clock, so the cluster did not get their whole load at once. Throughput is measured from \
             the first start to the last end."
        )
    } else {
        format!(
            "{started} by the clocks of their generators, and none ran longer than {:.1} s. Throughput is computed as if \
             all had run at the same time. That is right only if the cause is clock skew: check the clocks.",
            run.config().duration_s
        )
    })
}
