//! Whether the cluster was consistent under stress, in sentences.

use std::collections::BTreeSet;

use telegraft_formats::results::stress::{FaultKind, Situation, StressVerdict};
use telegraft_formats::workload::counted;
use telegraft_history::{Consistency, Kind, Percentiles, Staleness};

use super::violations::truncated;
use crate::groups::group::Group;
use crate::input::data::Data;
use crate::input::run::{Run, sum};
use crate::input::stress::{Stress, StressOutcome};
use crate::lists::distinct;
use crate::number::{all_digits, count, sig3};
use crate::prose::{capitalized, listed, some_of, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Text};
use crate::report::sections::results::situations;
use crate::report::sections::summary;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::machine;

/// The maximum number of runs that are described individually.
const MAX_DESCRIBED: usize = 20;

/// The rule that stale linearizable and lease reads break.
const STALE_READ_RULE: &str = "stale-read";

/// The rule that an acknowledged message breaks if it is gone for good.
const LOST_RULE: &str = "lost";

/// The rule that differing replicas break.
const DIGEST_RULE: &str = "digest";

/// What a consistent run shows.
const GUARANTEES_HELD: &str =
    "under faults, no acknowledged message was lost and no linearizable read was stale";

/// Returns the conditions of all stress runs, for captions.
pub(crate) fn conditions(context: &Context<'_>) -> String {
    let runs = measurements(context.data);
    let groups = context.select(Group::is_stress);
    let description = Description::new(context, &groups, &Scope::default());
    machine::conditions(description.whole(), machine::describe(context.data, &runs))
}

/// Returns what a table that is handed in prints of the [`conditions`].
pub(super) fn short_notes(context: &Context<'_>) -> Text {
    let groups = context.select(Group::is_stress);
    let description = Description::new(context, &groups, &Scope::default());
    Text::from(description.printed())
        .then(machine::caveats(context.data, &measurements(context.data)))
}

/// Returns the most important findings: the answer, and the staleness of reads.
pub(crate) fn main_findings(context: &Context<'_>) -> Vec<Text> {
    let stress = &context.subject_only().data.stress;
    if stress.is_empty() {
        return Vec::new();
    }
    // An audit or a situation may have found what the stress runs did not.
    let mut findings = vec![summary::verdict(context).headline];
    findings.extend(problem_runs(stress));
    findings.push(Text::plain(coverage_sentence(stress)));
    findings.extend(fresh_reads_finding(stress));
    findings.extend(local_reads_finding(stress));
    findings
}

/// Returns the [`gaps`] as a paragraph, if there are any.
pub(crate) fn gaps_in_sentences(context: &Context<'_>) -> Option<String> {
    let gaps = gaps(context);
    if gaps.is_empty() {
        return None;
    }
    let sentences: String = gaps
        .iter()
        .map(|gap| format!(" {}.", capitalized(gap)))
        .collect();
    Some(format!("Fault coverage is incomplete.{sentences}"))
}

/// Lists the planned scenarios that no run reached.
fn missed_scenarios(stress: &[Stress]) -> String {
    let planned = verdicts(stress).flat_map(|verdict| &verdict.course);
    let reached: Vec<&Situation> = planned
        .clone()
        .filter(|(_, is_reached)| **is_reached)
        .map(|(scenario, _)| scenario)
        .collect();
    let missed = planned
        .filter(|(scenario, _)| !reached.contains(scenario))
        .map(|(scenario, _)| format!("“{}”", scenario.text()));
    listed(distinct(missed), "or")
}

/// Says in clauses what the stress runs left out or did not reach, as the summary of `stress` does.
pub(crate) fn gaps(context: &Context<'_>) -> Vec<String> {
    let data = context.subject_only().data;
    let missed = missed_scenarios(&data.stress);
    let mut findings = Vec::new();
    if !missed.is_empty() {
        findings.push(format!("no stress run reached the scenario {missed}"));
    }
    let runs = measurements(data);
    let kept_leader = |run: &&Run| run.config().replicas > 1 && run.leader_changes() == 0;
    // Without events.csv, the changes of the leader are unknown.
    let has_stable_leader = runs
        .iter()
        .all(|run| kept_leader(run) && !run.events.is_empty());
    if !runs.is_empty() && has_stable_leader {
        findings.push("the leader never changed".to_owned());
    }
    let notes = verdicts(&data.stress).flat_map(|verdict| &verdict.skipped);
    findings.extend(distinct(notes.map(|note| truncated(note))));
    let not_started: usize = verdicts(&data.stress)
        .map(|verdict| verdict.passed_over.len())
        .sum();
    if not_started > 0 {
        let faults = counted(not_started, "planned fault");
        findings.push(format!("{faults} did not start"));
    }
    findings.extend(situations::gaps(data));
    findings
}

/// Returns whether all stress runs were consistent (`None` if any run was inconclusive), and
/// the same as a sentence. Returns `None` without stress runs.
pub(crate) fn verdict(context: &Context<'_>) -> Option<ConsistencyVerdict> {
    let stress = &context.subject_only().data.stress;
    if stress.is_empty() {
        return None;
    }
    Some(answer(stress))
}

/// Returns the findings that follow the main ones.
pub(super) fn detailed_findings(context: &Context<'_>) -> Vec<Text> {
    let stress = &context.subject_only().data.stress;
    let mut findings = Vec::new();
    findings.extend(gaps_in_sentences(context).map(Text::plain));
    findings.extend(unknown_sends_finding(stress));
    findings.extend(digests_finding(stress));
    findings.extend(outage_finding(stress));
    findings
}

/// Returns the stress runs that `runs.csv` has.
pub(super) fn measurements(data: &Data) -> Vec<&Run> {
    let stress = data.stress.iter();
    stress.filter_map(|stress| data.run_of(stress)).collect()
}

/// Returns the verdicts that could be read.
pub(crate) fn verdicts(stress: &[Stress]) -> impl Iterator<Item = &StressVerdict> + Clone {
    stress.iter().filter_map(|stress| stress.verdict.as_ref())
}

/// Returns the kinds of faults that had an effect in any run.
pub(crate) fn effective_faults(stress: &[Stress]) -> BTreeSet<FaultKind> {
    let faults = verdicts(stress).flat_map(|verdict| &verdict.faults);
    let effective = faults.filter(|(_, tally)| tally.happened > 0);
    effective.map(|(kind, _)| *kind).collect()
}

/// Adds up a counter over all verdicts.
fn total(stress: &[Stress], counter: impl Fn(&StressVerdict) -> u64) -> u64 {
    sum(verdicts(stress).map(counter))
}

/// Returns the number of faults that had an effect.
fn effective_count(stress: &[Stress]) -> u64 {
    total(stress, |verdict| {
        sum(verdict.faults.values().map(|tally| tally.happened))
    })
}

/// Describes how much was checked.
fn coverage_sentence(stress: &[Stress]) -> String {
    let sizes: BTreeSet<usize> = verdicts(stress).map(|verdict| verdict.replicas).collect();
    let plural = text_if(sizes != BTreeSet::from([1]), "s");
    let replicas = listed(sizes, "and");
    let seconds: f64 = verdicts(stress).map(|verdict| verdict.duration_s).sum();
    let acknowledged = total(stress, |verdict| verdict.check.acknowledged);
    format!(
        "The check covers {} on {replicas} replica{plural}: {} s with {} operations (failed ones included) and {} acknowledged messages, and {} \
         with an observed effect ({}).",
        counted(stress.len(), "stress run"),
        all_digits(seconds.round()),
        count(sum(stress.iter().map(Stress::operations))),
        count(acknowledged),
        counted(effective_count(stress) as usize, "fault"),
        counted(effective_faults(stress).len(), "kind"),
    )
}

fn runs_with(stress: &[Stress], outcome: StressOutcome) -> impl Iterator<Item = &Stress> {
    stress
        .iter()
        .filter(move |stress| stress.outcome() == outcome)
}

/// Returns the overall verdict: the worst of any run.
fn answer(stress: &[Stress]) -> ConsistencyVerdict {
    use StressOutcome::{Consistent, Inconclusive, Violated};
    let count_runs = |outcome| runs_with(stress, outcome).count();
    let some = |outcome| some_of(count_runs(outcome), stress.len(), "stress run");
    let others = |outcomes: &[StressOutcome]| {
        let found = outcomes.iter().filter(|outcome| count_runs(**outcome) > 0);
        let counts = found.map(|outcome| format!("{} {outcome}", count_runs(*outcome)));
        let counts = listed(counts, "and");
        text_if(!counts.is_empty(), format!(" Other runs: {counts}."))
    };
    if count_runs(Violated) > 0 {
        let runs = some(Violated);
        let others = others(&[Consistent, Inconclusive]);
        let text = format!("in {runs} the cluster violated a guarantee.{others}");
        ConsistencyVerdict::labelled(Some(false), "Violated:", &text)
    } else if count_runs(Inconclusive) > 0 {
        let reasons = distinct(stress.iter().flat_map(Stress::inconclusive_reasons));
        let text = format!(
            "{} tested less than planned ({}). No recorded response violates a guarantee.{}",
            some(Inconclusive),
            truncated(&reasons.join("; ")),
            others(&[Consistent])
        );
        ConsistencyVerdict::labelled(None, "Inconclusive:", &text)
    } else {
        consistent_answer(stress)
    }
}

fn consistent_answer(stress: &[Stress]) -> ConsistencyVerdict {
    let (label, local_reads) = match staleness(stress, |stale| stale.milliseconds).map(|ms| ms.max)
    {
        None => ("Consistent:", String::new()),
        Some(0) => ("Consistent:", " No local read was stale either.".to_owned()),
        Some(ms) => (
            "Consistent, but replicas lag:",
            format!(" Local reads were stale by up to {}.", duration_text(ms)),
        ),
    };
    let finding = format!("{GUARANTEES_HELD}.{local_reads}");
    ConsistencyVerdict::labelled(Some(true), label, &finding)
}

/// Returns the runs that were not consistent, with the reason for each.
fn problem_runs(stress: &[Stress]) -> Vec<Text> {
    let mut not_consistent: Vec<&Stress> = runs_with(stress, StressOutcome::Violated).collect();
    // With a single run, the overall verdict already says why the run is inconclusive.
    if stress.len() > 1 {
        not_consistent.extend(runs_with(stress, StressOutcome::Inconclusive));
    }
    let mut sentences: Vec<Text> = not_consistent
        .iter()
        .take(MAX_DESCRIBED)
        .map(|stress| {
            let mut reasons = Vec::new();
            if stress.outcome() == StressOutcome::Violated {
                reasons.push(violated_rules(stress));
            }
            reasons.extend(stress.inconclusive_reasons());
            let text = truncated(&reasons.join("; "));
            let outcome = stress.outcome();
            Text::warning(format!("{} ({outcome}): {text}.", stress.name))
        })
        .collect();
    let more = not_consistent.len().saturating_sub(MAX_DESCRIBED);
    if more > 0 {
        sentences.push(Text::warning(format!("{more} more runs: see the table.")));
    }
    sentences
}

/// For example `rules violated: lost (1), stale-read (2)`.
fn violated_rules(stress: &Stress) -> String {
    let Some(verdict) = &stress.verdict else {
        return String::new();
    };
    let rules = verdict.check.violated.iter();
    let mut rules: Vec<String> = rules
        .map(|(rule, n)| format!("{rule} ({})", count(*n)))
        .collect();
    if verdict.wrong_answers > 0 {
        rules.push(format!(
            "wrong responses ({})",
            count(verdict.wrong_answers)
        ));
    }
    if rules.is_empty() {
        // If no rule was broken, the verdict gives its own reason.
        verdict.reasons.first().cloned().unwrap_or_default()
    } else {
        format!("rules violated: {}", rules.join(", "))
    }
}

fn violation_count(stress: &[Stress], rule: &str) -> u64 {
    sum(verdicts(stress).filter_map(|verdict| verdict.check.violated.get(rule).copied()))
}

/// Describes the reads that must not be stale.
fn fresh_reads_finding(stress: &[Stress]) -> Option<Text> {
    let operations = verdicts(stress).flat_map(|verdict| &verdict.check.operations);
    let successful_reads = |consistency| {
        let reads = operations.clone().filter(move |counts| {
            counts.kind != Kind::Send && counts.consistency == Some(consistency)
        });
        sum(reads.map(|counts| counts.ok))
    };
    let linearizable = successful_reads(Consistency::Linearizable);
    let lease = successful_reads(Consistency::Lease);
    verdicts(stress).next()?;
    if linearizable.saturating_add(lease) == 0 {
        return Some(Text::warning(
            "No linearizable or lease read succeeded, so they are untested.",
        ));
    }
    let lease = text_if(lease > 0, format!(" and {} lease", count(lease)));
    let reads = format!(
        "The replicas served {} linearizable{lease} reads",
        count(linearizable)
    );
    let stale = violation_count(stress, STALE_READ_RULE);
    let is_violated = runs_with(stress, StressOutcome::Violated).next().is_some();
    Some(match (stale, is_violated) {
        (0, false) => Text::plain(format!(
            "{reads}. Each reflected every message that was acknowledged before it began."
        )),
        // A read that lacks a message may count under another rule, such as that on lost messages.
        (0, true) => Text::warning(format!(
            "{reads}. The cluster violated a guarantee, so these reads may have lacked acknowledged messages."
        )),
        (stale, _) => Text::warning(format!(
            "{reads}. {} of them lacked a message that was acknowledged before they began ({STALE_READ_RULE}).",
            count(stale)
        )),
    })
}

/// For example `350 ms` or `8.4 s`.
fn duration_text(ms: u64) -> String {
    match ms {
        ..1000 => format!("{ms} ms"),
        _ => format!("{:.1} s", ms as f64 / 1e3),
    }
}

/// Returns how far local reads were behind: the highest value of each percentile over all runs.
fn staleness(stress: &[Stress], measure: fn(&Staleness) -> Percentiles) -> Option<Percentiles> {
    let all = verdicts(stress).map(|verdict| &verdict.check.staleness);
    let all = all.filter(|staleness| staleness.reads > 0).map(measure);
    // Percentiles of different runs cannot be combined into one of all reads.
    all.reduce(|one, other| Percentiles {
        p50: one.p50.max(other.p50),
        p90: one.p90.max(other.p90),
        p99: one.p99.max(other.p99),
        max: one.max.max(other.max),
    })
}

/// Describes the reads that may be stale.
fn local_reads_finding(stress: &[Stress]) -> Option<Text> {
    let reads = total(stress, |verdict| verdict.check.staleness.reads);
    if reads == 0 {
        verdicts(stress).next()?;
        return Some(Text::warning(
            "No local read of a room succeeded, so their staleness is unknown.",
        ));
    }
    let ms = staleness(stress, |stale| stale.milliseconds)?;
    let worst_run_note = text_if(stress.len() > 1, " Each value is from the worst run.");
    let lost_note = text_if(
        violation_count(stress, LOST_RULE) > 0,
        " These values may not count the lost messages.",
    );
    let messages = staleness(stress, |stale| stale.messages)?;
    let missed_by_percentile = [
        ("99 %", messages.p99),
        ("90 %", messages.p90),
        ("half", messages.p50),
    ];
    let p50 = duration_text(ms.p50);
    let p99 = duration_text(ms.p99);
    let behind = match missed_by_percentile
        .into_iter()
        .find(|(_, missed)| *missed == 0)
    {
        Some((share, _)) if messages.p99 == 0 => format!("at least {share} were up to date"),
        Some((share, _)) => format!("at least {share} were up to date (p99 staleness {p99})"),
        None => format!("the p50 staleness was {p50} and the p99 {p99}"),
    };
    Some(Text::plain(format!(
        "A local read returns one replica's state, which may be stale. Of {} such reads of a room, {behind}. Reads \
         were stale by up to {} in one room.{worst_run_note}{lost_note}",
        count(reads),
        counted(messages.max as usize, "message"),
    )))
}

/// Returns the main results of all stress runs, with their names in `values.tex`.
pub(crate) fn values(context: &Context<'_>) -> Vec<(&'static str, Cell)> {
    let stress = &context.subject_only().data.stress;
    let Some(outage_ns) = verdicts(stress)
        .map(|verdict| verdict.check.longest_outage_ns)
        .max()
    else {
        return Vec::new();
    };
    let behind = staleness(stress, |stale| stale.milliseconds);
    let counts = [
        ("Operations", sum(stress.iter().map(Stress::operations))),
        (
            "Acknowledged",
            total(stress, |verdict| verdict.check.acknowledged),
        ),
        ("Faults", effective_count(stress)),
        ("Violations", sum(stress.iter().map(Stress::violations))),
        ("Outage", outage_ns / 1_000_000),
        (
            "LocalReads",
            total(stress, |verdict| verdict.check.staleness.reads),
        ),
    ];
    let mut values = Vec::from(counts.map(|(name, count)| (name, Cell::count(count))));
    let cell = |percentile: fn(Percentiles) -> u64| {
        behind.map(percentile).map_or(Cell::Unknown, Cell::count)
    };
    values.push(("BehindPNinetyNine", cell(|ms| ms.p99)));
    values.push(("BehindMax", cell(|ms| ms.max)));
    values
}

/// Describes the sends whose outcome is unknown.
pub(crate) fn unknown_sends_finding(stress: &[Stress]) -> Option<Text> {
    let sends = total(stress, |verdict| verdict.check.unknown_sends);
    let appeared = total(stress, |verdict| verdict.check.unknown_appeared);
    let implied = total(stress, |verdict| verdict.check.unknown_implied);
    verdicts(stress).next()?;
    if sends == 0 {
        return Some(Text::plain("Every send had a known outcome."));
    }
    let stored = appeared.saturating_add(implied).min(sends);
    Some(Text::plain(format!(
        "{} sends had an outcome unknown to the client. The cluster stored {} of them, and no read saw the other {}. \
         Both outcomes are correct.",
        count(sends),
        count(stored),
        count(sends - stored),
    )))
}

/// Describes the comparison of the replicas' digests.
fn digests_finding(stress: &[Stress]) -> Option<Text> {
    verdicts(stress).next()?;
    let compared = total(stress, |verdict| verdict.check.digests_compared);
    Some(match (compared, violation_count(stress, DIGEST_RULE)) {
        (0, _) => Text::warning("The states of the replicas were never compared."),
        (compared, 0) => Text::plain(format!(
            "Replicas that had applied the same log entries had the same state, in all {} comparisons of their digests (state hashes).",
            count(compared)
        )),
        (compared, mismatches) => Text::warning(format!(
            "In {} comparisons of digests, replicas with the same log entries differed {} times.",
            count(compared),
            count(mismatches)
        )),
    })
}

/// Returns the longest time without a successful send: `4.27 s`.
pub(crate) fn longest_outage(stress: &[Stress]) -> Option<String> {
    let outages = verdicts(stress).map(|verdict| verdict.check.longest_outage_ns);
    Some(format!("{} s", sig3(outages.max()? as f64 / 1e9)))
}

/// Describes the longest outage, and the time to heal.
fn outage_finding(stress: &[Stress]) -> Option<Text> {
    let longest = longest_outage(stress)?;
    let healed = verdicts(stress).filter_map(|verdict| verdict.heal_ms);
    let healed = match healed.reduce(f64::max) {
        Some(ms) => format!(
            " After the last fault and the end of the load, all replicas caught up within {} s.",
            sig3(ms / 1e3)
        ),
        None => String::new(),
    };
    Some(Text::plain(format!(
        "The longest write outage was {longest}.{healed}"
    )))
}
