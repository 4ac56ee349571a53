//! The summary that is printed at the end of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use telegraft_formats::results::stress::{Judgement, StressVerdict};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::counted;
use telegraft_history::{Kind, Rule};

use super::plan::Plan;
use super::situations;
use super::verdict::{MAX_DRAWN, RunFacts};
use crate::check::Reason;

/// The maximum number of violations that are printed, each of another rule. The verdict's file has
/// more.
const MAX_VIOLATIONS: usize = 3;
/// The maximum number of other reasons that are printed.
const MAX_REASONS: usize = 10;

/// The width of a terminal.
const COLUMNS: usize = 80;

/// The directories with the replicas' logs and data, which stay if the run went wrong.
pub(super) struct KeptDirectories<'a> {
    pub(super) logs: &'a Path,
    pub(super) data: &'a Path,
}

/// Returns the text of the summary. `reasons` are those of the verdict.
pub(super) fn text(
    facts: &RunFacts<'_>,
    verdict: &StressVerdict,
    reasons: &[Reason],
    directory: &Path,
    kept: Option<KeptDirectories<'_>>,
) -> String {
    let plan = facts.plan;
    let mut lines = vec![wrapped("", &headline(verdict, plan))];
    let max_staleness_ms = verdict.check.staleness.milliseconds.max;
    if verdict.judgement == Judgement::Consistent && max_staleness_ms > 0 {
        lines.push(format!(
            "No acknowledged message was lost and no linearizable read was stale.\nLocal reads were stale by \
             up to {max_staleness_ms} ms."
        ));
    }
    push_reasons(&verdict.check, reasons, &mut lines);
    lines.push(String::new());
    if let Some(shown) = verdict.check.first_shown()
        && let Some(first) = verdict.check.violations.first()
    {
        let seconds = shown.as_secs_f64();
        let rule = &first.rule;
        let text = format!("{seconds:.1} s after the load began ({rule})");
        lines.push(field("First seen", &text));
    }
    push_situations(verdict, plan, &mut lines);
    let refused = facts.output.live.refused_reads();
    push_history_check(&verdict.check, plan, &refused, &mut lines);
    if plan.has(Promise::Subscriptions) {
        let text = format!("{} messages delivered by subscriptions", verdict.delivered);
        lines.push(field("Listeners", &text));
    }
    if plan.has(Promise::Once) {
        let text = format!(
            "{}; {} writes below their session's deduplication window, correctly rejected",
            verdict.retries, verdict.refused_below_window
        );
        lines.push(field("Retries", &text));
    }
    let reads = verdict.refused_as_dropped;
    let checkpoints = verdict.checkpoints_received;
    if reads + checkpoints > 0 {
        let reads = counted(reads as usize, "read");
        let checkpoints = counted(checkpoints as usize, "checkpoint");
        let text = format!("{reads} asked for dropped messages; replicas received {checkpoints}");
        lines.push(field("Dropped", &text));
    }
    let faults = verdict.faults.iter().map(|(kind, tally)| {
        if tally.happened == tally.scheduled {
            format!("{kind} {}", tally.happened)
        } else {
            format!("{kind} {}/{}", tally.happened, tally.scheduled)
        }
    });
    lines.push(field("Faults", &faults.collect::<Vec<_>>().join(", ")));
    if verdict.replicas > 1 {
        let text = match facts.output.observed.leader_changes.len() {
            0 => "none seen, so this run says nothing about failover".to_owned(),
            count => format!("{count} seen"),
        };
        lines.push(field("Elections", &text));
    }
    if let Some(line) = links_line(verdict, plan) {
        lines.push(line);
    }
    if let Some(ms) = verdict.heal_ms {
        let text = format!("{:.2} s after the load and the last fault", ms / 1e3);
        lines.push(field("Healed", &text));
    }
    for skipped in verdict.skipped.iter().chain(&verdict.passed_over) {
        lines.push(field("Note", skipped));
    }
    if !verdict.is_well()
        && let Some(kept) = kept
    {
        for (name, path) in [
            ("Logs", kept.logs.join("node-<id>.log")),
            ("Data", kept.data.join("node-<id>")),
        ] {
            lines.push(verbatim_field(name, &path.display().to_string()));
        }
    }
    if let Some(file) = plan.job.system.file() {
        let command = format!("telegraft stress {} --situations all", file.option());
        lines.push(field("Next", "Random faults miss most Raft bugs. Run:"));
        lines.push(verbatim_field("", &command));
    }
    lines.push(verbatim_field("Again", &verdict.command));
    lines.push(verbatim_field("Results", &directory.display().to_string()));
    lines.join("\n")
}

/// Returns the line about the links, if anything has passed them or was cut.
fn links_line(verdict: &StressVerdict, plan: &Plan) -> Option<String> {
    let totals = &verdict.link_totals;
    let frames = totals.frames;
    let delayed = totals.delayed;
    let cut = totals.dropped_by_cuts;
    let broken = totals.broken;
    if frames == 0 {
        if !verdict.cuts_counted || cut + broken == 0 {
            return None;
        }
        let text = format!("{cut} packets dropped, {broken} rejected with a reset");
        return Some(field("Cuts", &text));
    }
    let text = match plan.job.system.file() {
        Some(_) => format!("{frames} TCP chunks: {delayed} delayed, {cut} held back by partitions"),
        None => format!(
            "{frames} frames: {} lost, {} duplicated, {} reordered, {delayed} delayed, {cut} dropped by partitions",
            totals.lost, totals.duplicated, totals.reordered
        ),
    };
    Some(field(
        "Links",
        &format!("{text}; {broken} connections broken"),
    ))
}

/// Adds why the judgement is not `consistent`. One bug often breaks a rule many times, so each rule
/// and each cause appears once.
fn push_reasons(check: &telegraft_history::Verdict, reasons: &[Reason], lines: &mut Vec<String>) {
    let violations = &check.violations;
    let (violation_reasons, other_reasons) = reasons.split_at(violations.len().min(MAX_DRAWN));
    let mut first_per_rule = BTreeMap::new();
    for (violation, reason) in violations.iter().zip(violation_reasons) {
        // The order of the rules begins with those that are easiest to understand, such as `lost`.
        let rule = violation.rule.parse::<Rule>().ok();
        first_per_rule.entry(rule).or_insert(reason);
    }
    let first_per_rule = first_per_rule.into_values().take(MAX_VIOLATIONS);
    let mut causes = BTreeSet::new();
    for reason in first_per_rule.chain(other_reasons.iter().take(MAX_REASONS)) {
        let is_new_cause = causes.insert(&reason.usual_cause);
        let shown = if is_new_cause {
            reason.to_string()
        } else {
            reason.text.clone()
        };
        for (index, line) in shown.lines().enumerate() {
            lines.push(reason_line(if index == 0 { 2 } else { 4 }, line));
        }
    }
    if other_reasons.len() > MAX_REASONS {
        lines.push(format!("  and {} more", other_reasons.len() - MAX_REASONS));
    }
    if violations.len() > 1 {
        let counts = check.violated.iter();
        let counts: Vec<String> = counts.map(|(rule, n)| format!("{n} {rule}")).collect();
        lines.push(wrapped("  All violations: ", &counts.join(", ")));
    }
}

/// Indents a line of a reason by `depth` more spaces, and wraps it at its own indentation.
fn reason_line(depth: usize, line: &str) -> String {
    let text = line.trim_start_matches(' ');
    wrapped(&" ".repeat(depth + line.len() - text.len()), text)
}

/// Adds a line for each situation of the fixed sequence.
fn push_situations(verdict: &StressVerdict, plan: &Plan, lines: &mut Vec<String>) {
    for (index, (situation, is_tested)) in verdict.course.iter().enumerate() {
        let outcome = if *is_tested { "tested" } else { "not tested" };
        let needs = situation.needs(verdict.replicas, &plan.kinds);
        let needs = needs.map_or_default(|needs| format!(" ({needs})"));
        let name = if index == 0 { "Situations" } else { "" };
        let prefix = verbatim_field(name, &format!("{outcome:<12}"));
        lines.push(wrapped(&prefix, &format!("{}{needs}", situation.text())));
    }
}

/// Adds the lines about the check of the history.
fn push_history_check(
    check: &telegraft_history::Verdict,
    plan: &Plan,
    refused: &BTreeMap<Kind, u64>,
    lines: &mut Vec<String>,
) {
    let mut kinds = vec![Kind::Send, Kind::Read];
    if plan.has(Promise::Inbox) {
        kinds.push(Kind::Inbox);
    }
    for kind in kinds {
        let mut ok = 0;
        let mut failed = 0;
        let mut unknown = 0;
        for counts in check.operations.iter().filter(|counts| counts.kind == kind) {
            ok += counts.ok;
            failed += counts.failed;
            unknown += counts.unknown;
        }
        let name = match kind {
            Kind::Send => "Sends",
            Kind::Read => "Reads",
            Kind::Inbox => "Inboxes",
        };
        let unknown = if kind == Kind::Send && unknown > 0 {
            let appeared = check.unknown_appeared;
            format!(", {unknown} unknown ({appeared} of them took effect)")
        } else {
            String::new()
        };
        let failures = if kind == Kind::Send {
            // A send has failed only if it certainly had no effect.
            format!("{failed} refused")
        } else {
            let refused = refused.get(&kind).copied().unwrap_or(0);
            let without_result = failed.saturating_sub(refused);
            format!(
                "{refused} refused with 503, {without_result} got no result (faults may cause both)"
            )
        };
        lines.push(field(name, &format!("{ok} ok, {failures}{unknown}")));
    }
    let outage = check.longest_outage_ns as f64 / 1e9;
    lines.push(field(
        "Outage",
        &format!("{outage:.2} s at most without a successful send"),
    ));
    let stale = &check.staleness;
    if stale.reads > 0 {
        let ms = &stale.milliseconds;
        let entries = &stale.log_entries;
        lines.push(field(
            "Staleness",
            &format!(
                "of {} local reads: {} / {} / {} ms, {} / {} / {} entries (p50 / p99 / max)",
                stale.reads, ms.p50, ms.p99, ms.max, entries.p50, entries.p99, entries.max
            ),
        ));
    }
    if plan.has(Promise::Digest) {
        let compared = check.digests_compared;
        let text = format!("{compared} compared, during and after the run");
        lines.push(field("Digests", &text));
    }
}

pub(super) fn field(name: &str, text: &str) -> String {
    wrapped(&verbatim_field(name, ""), text)
}

/// Like [`field`], for a command or a path, which users copy as one line.
pub(super) fn verbatim_field(name: &str, text: &str) -> String {
    format!("{name:<12}{text}")
}

/// Breaks `text` at its spaces, and aligns it after `prefix`. A terminal would break inside words.
pub(super) fn wrapped(prefix: &str, text: &str) -> String {
    let indent = " ".repeat(prefix.chars().count());
    let options = textwrap::Options::new(COLUMNS)
        .initial_indent(prefix)
        .subsequent_indent(&indent)
        .break_words(false)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::fill(text, options)
}

fn headline(verdict: &StressVerdict, plan: &Plan) -> String {
    let name = plan
        .job
        .system
        .file()
        .map(|file| format!("{}, ", file.name));
    let tested = verdict
        .course
        .values()
        .filter(|is_tested| **is_tested)
        .count();
    let untested = plan.sequence.situations.len().saturating_sub(tested);
    let is_user_system = plan.job.system.file().is_some();
    let coverage = if is_user_system {
        format!(
            "; tested {tested} of the {} situations of --situations",
            situations::ALL.len()
        )
    } else if untested > 0 {
        format!("; {} not tested", counted(untested, "situation"))
    } else {
        String::new()
    };
    format!(
        "{} ({}{}, {:.0} s, seed {}){coverage}",
        outcome(verdict.judgement, verdict.check.has_checked()),
        name.unwrap_or_default(),
        counted(verdict.replicas, "replica"),
        verdict.duration_s,
        verdict.seed
    )
}

/// Returns the judgement in words. Without a successful operation the history is not called
/// consistent.
pub(super) fn outcome(judgement: Judgement, has_checked: bool) -> &'static str {
    match (judgement, has_checked) {
        (Judgement::Violated, _) => "VIOLATED: the cluster violated a guarantee",
        (Judgement::Interrupted, true) => "INTERRUPTED: the recorded history is consistent",
        (Judgement::Interrupted, false) => "INTERRUPTED: nothing was checked",
        (Judgement::Failed, true) => {
            "FAILED: the recorded history is consistent, but the run had an error"
        }
        (Judgement::Failed, false) => "FAILED: nothing was checked, and the run had an error",
        (Judgement::Inconclusive, true) => {
            "INCONCLUSIVE: the recorded history is consistent, but not everything was tested"
        }
        (Judgement::Inconclusive, false) => "INCONCLUSIVE: nothing was checked",
        (Judgement::Consistent, _) => "CONSISTENT: no guarantee was violated",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_break_between_words_and_keep_paths_whole() {
        let first = "3782 ok, 224 refused with 503, 128 got no result (faults may cause";
        assert_eq!(
            field("Reads", &format!("{first} both)")),
            format!("Reads       {first}\n            both)")
        );
        let path = "/a-long/path".repeat(8);
        assert_eq!(
            reason_line(4, &format!("  see {path}")),
            format!("      see\n      {path}")
        );
    }

    #[test]
    fn a_cause_that_reasons_share_is_shown_once() {
        let reasons = [
            Reason::new("first".to_owned(), "shared"),
            Reason::new("second".to_owned(), "shared"),
            Reason::new("third".to_owned(), "another"),
        ];
        let mut lines = Vec::new();
        let no_violations = telegraft_history::check(&telegraft_history::History::new());
        push_reasons(&no_violations, &reasons, &mut lines);
        let last_words: Vec<_> = lines
            .iter()
            .filter_map(|line| line.rsplit(' ').next())
            .collect();
        assert_eq!(
            last_words,
            ["first", "shared", "second", "third", "another"]
        );
    }

    /// Without a response, nothing is known about the cluster's guarantees.
    #[test]
    fn a_run_without_a_success_is_not_called_consistent() {
        use Judgement::{Failed, Inconclusive, Interrupted};
        for judgement in [Interrupted, Failed, Inconclusive] {
            assert!(outcome(judgement, true).contains("history is consistent"));
            assert!(outcome(judgement, false).contains("nothing was checked"));
        }
    }
}
