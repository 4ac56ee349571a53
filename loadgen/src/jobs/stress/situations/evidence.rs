//! Finds the violations of one attempt at a script, and chooses the bugs that can explain them.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use telegraft_formats::results::ResultsError;
use telegraft_history::{EventType, Rule, Violation};

use super::bugs::{self, Bug};
use super::harness::Harness;
use crate::check::Reason;
use crate::jobs::stress::live::BrokenRule;
use crate::jobs::stress::{StressError, verdict};

/// What an attempt has shown so far.
pub(super) struct Evidence {
    /// The wrong responses, and the first violation of each rule.
    violations: Vec<Reason>,
    /// The rule that the first violation broke.
    first_rule: Option<BrokenRule>,
    /// Whether the history contradicted itself before the first fault. The situation is not the
    /// cause then.
    precedes_faults: bool,
    /// Whether a message that was acknowledged or read before the first fault appears at two seqs.
    /// No election can have moved it.
    has_old_message_moved: bool,
}

impl Evidence {
    pub(super) async fn collect(
        harness: &Harness,
        history: &Path,
    ) -> Result<Evidence, StressError> {
        let readers = &harness.clients.readers;
        readers
            .journal
            .flush()
            .map_err(ResultsError::io("write", history))?;
        let verdict = verdict::check(history).await?;
        let first_fault = harness.first_fault.unwrap_or(Duration::MAX);
        let precedes_faults = verdict.first_shown().is_some_and(|at| at < first_fault);
        let mut history_violations = verdict.violations;
        let has_old_message_moved = history_violations
            .iter()
            .filter(|violation| history_rule(violation) == Some(Rule::Duplicate))
            .flat_map(|violation| &violation.excerpt)
            .filter(|line| line.kind == EventType::Ok)
            .any(|line| line.at_ns as f64 / 1e9 < first_fault.as_secs_f64());
        // Stale reads come last, because diverged replicas cause them too. Other violations are in
        // history order, because later ones may follow from earlier ones. Within one response, a
        // duplicate says most, and then the rule that is easiest to understand.
        history_violations.sort_by_key(|violation| {
            let rule = history_rule(violation);
            let last_line = violation.lines.iter().max().copied();
            let is_duplicate = rule == Some(Rule::Duplicate);
            (
                rule.is_some_and(is_stale_read),
                last_line,
                !is_duplicate,
                rule,
            )
        });
        let mut rules = BTreeSet::new();
        history_violations.retain(|violation| rules.insert(violation.rule.clone()));
        let mut violations = readers.live.violations().examples().to_vec();
        let first_rule = if violations.is_empty() {
            history_violations
                .first()
                .and_then(history_rule)
                .map(BrokenRule::History)
        } else {
            readers.live.first_broken_rule()
        };
        violations.extend(history_violations.iter().map(Reason::from));
        Ok(Evidence {
            violations,
            first_rule,
            precedes_faults,
            has_old_message_moved,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.violations.is_empty()
    }

    /// Returns the violations, and the bugs among `suspects` that fit the first one. These bugs are
    /// more specific than the history checker's usual cause, so that line stays only if no bug
    /// fits.
    pub(super) fn explain(self, suspects: &[Bug]) -> (Vec<String>, Vec<Bug>) {
        let causes = self.causes(suspects);
        let mut texts = Vec::new();
        for mut violation in self.violations {
            if !causes.is_empty() {
                violation.usual_cause = None;
            }
            texts.push(violation.to_string());
        }
        (texts, causes)
    }

    fn causes(&self, suspects: &[Bug]) -> Vec<Bug> {
        if self.is_empty() || self.precedes_faults {
            return Vec::new();
        }
        let mut causes = Vec::new();
        if let Some(rule) = self.first_rule {
            causes.extend(
                suspects
                    .iter()
                    .copied()
                    .filter(|bug| can_explain(*bug, rule)),
            );
        }
        if self.has_old_message_moved {
            let snapshot_bugs = [
                bugs::SNAPSHOT_NOT_STORED,
                bugs::INSIDE_SNAPSHOT,
                bugs::OLD_SNAPSHOT,
            ];
            causes.retain(|bug| *bug == bugs::REPLAYS || snapshot_bugs.contains(bug));
            causes.push(bugs::APPLIES_DIFFERENTLY);
        }
        causes
    }
}

/// Returns the rule that a violation stores by name.
fn history_rule(violation: &Violation) -> Option<Rule> {
    violation.rule.parse().ok()
}

fn is_stale_read(rule: Rule) -> bool {
    [Rule::StaleRead, Rule::BackwardsRead, Rule::AppliedIndex].contains(&rule)
}

/// Whether a violation of this rule can be the first sign of the bug.
fn can_explain(bug: Bug, rule: BrokenRule) -> bool {
    use Rule::{Digest, Duplicate, FailedAppeared, Lost, OrderConflict, RealTimeOrder};
    let is_read_bug = [bugs::READS_WITHOUT_QUORUM, bugs::READS_EARLY].contains(&bug);
    let two_leader_bugs = [
        bugs::VOTE_NOT_STORED,
        bugs::TERM_NOT_STORED,
        bugs::STAYS_LEADER,
        bugs::FEW_VOTES,
        bugs::OLD_VOTES,
    ];
    let duplicating_bugs = [
        bugs::REPLAYS,
        bugs::WRONG_CATCH_UP,
        bugs::NO_PREV_LOG_TERM,
        bugs::UNCAPPED_LEADER_COMMIT,
        bugs::COMMITS_OLD_TERMS,
        bugs::ANSWERS_BY_INDEX,
        bugs::SNAPSHOT_NOT_STORED,
        bugs::INSIDE_SNAPSHOT,
        bugs::OLD_SNAPSHOT,
    ];
    if bug == bugs::VOTES_WITHOUT_SNAPSHOT {
        return rule == BrokenRule::LeaderCompleteness;
    }
    match rule {
        BrokenRule::History(rule) if is_stale_read(rule) => is_read_bug,
        BrokenRule::History(FailedAppeared) => bug == bugs::REFUSES_OPEN_WRITES,
        BrokenRule::History(Duplicate) => duplicating_bugs.contains(&bug),
        BrokenRule::History(Lost | OrderConflict | RealTimeOrder | Digest) => {
            !is_read_bug && ![bugs::REFUSES_OPEN_WRITES, bugs::REPLAYS].contains(&bug)
        }
        BrokenRule::ElectionSafety => two_leader_bugs.contains(&bug),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether the history checker's usual cause stays, and the causes.
    fn explained(rule: BrokenRule, precedes_faults: bool) -> (bool, Vec<Bug>) {
        let evidence = Evidence {
            violations: vec![Reason::new("Something is wrong.".to_owned(), "A guess.")],
            first_rule: Some(rule),
            precedes_faults,
            has_old_message_moved: false,
        };
        let (texts, causes) =
            evidence.explain(&[bugs::READS_WITHOUT_QUORUM, bugs::ACKS_WITHOUT_QUORUM]);
        (texts[0].contains("A guess"), causes)
    }

    #[test]
    fn only_bugs_that_fit_the_violation_replace_the_usual_cause() {
        assert_eq!(
            explained(BrokenRule::History(Rule::StaleRead), false),
            (false, vec![bugs::READS_WITHOUT_QUORUM])
        );
        assert_eq!(
            explained(BrokenRule::History(Rule::Lost), false),
            (false, vec![bugs::ACKS_WITHOUT_QUORUM])
        );
        assert_eq!(
            explained(BrokenRule::History(Rule::Lost), true),
            (true, vec![])
        );
        assert_eq!(
            explained(BrokenRule::History(Rule::Duplicate), false),
            (true, vec![])
        );
        assert_eq!(explained(BrokenRule::Other, false), (true, vec![]));
    }

    #[test]
    fn a_message_from_before_the_faults_that_has_moved_is_not_blamed_on_an_election() {
        let evidence = Evidence {
            violations: vec!["duplicate: A message has two seqs.".to_owned().into()],
            first_rule: Some(BrokenRule::History(Rule::Duplicate)),
            precedes_faults: false,
            has_old_message_moved: true,
        };
        let (_, causes) = evidence.explain(&[bugs::NO_PREV_LOG_TERM, bugs::UNCAPPED_LEADER_COMMIT]);
        assert_eq!(causes, [bugs::APPLIES_DIFFERENTLY]);
    }
}
