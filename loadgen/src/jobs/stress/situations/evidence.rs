//! Finds the violations of a try, and chooses the mistakes that fit them.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use telegraft_formats::results::ResultsError;
use telegraft_history::{EventType, Rule, USUAL_CAUSE};

use super::harness::Harness;
use super::mistakes::{self as m, Mistake};
use crate::jobs::stress::{StressError, verdict};

/// What a try has shown so far.
pub(super) struct Evidence {
    /// The wrong answers, and the first violation of each rule. Each begins with the rule's name, and ends with its usual cause.
    violations: Vec<String>,
    /// Whether the history contradicted itself before the first fault. The situation is not the cause then.
    precedes_faults: bool,
    /// Whether a message has two places that was acknowledged or read before the first fault. No election can have moved it.
    has_old_message_moved: bool,
}

impl Evidence {
    pub(super) async fn of(harness: &Harness, history: &Path) -> Result<Evidence, StressError> {
        let readers = &harness.clients.readers;
        (readers.journal.flush()).map_err(ResultsError::io("write", history))?;
        let verdict = verdict::check(history).await?;
        let first_fault = harness.first_fault.unwrap_or(Duration::MAX);
        let precedes_faults = verdict.first_shown().is_some_and(|at| at < first_fault);
        let mut found = verdict.violations;
        let moved = found.iter().filter(|it| it.rule == Rule::Duplicate.name());
        let has_old_message_moved = moved.flat_map(|it| &it.excerpt).any(|line| {
            line.kind == EventType::Ok && line.at_ns as f64 / 1e9 < first_fault.as_secs_f64()
        });
        // Old reads come last, because replicas that differ cause them too. Other violations may follow from earlier ones. Of
        // those that one answer shows, a message that has moved tells most, and then the rule that is easiest to understand.
        found.sort_by_key(|it| {
            let (rule, line) = (it.rule.parse().ok(), it.lines.iter().max().copied());
            (
                rule.is_some_and(is_old_read),
                line,
                rule != Some(Rule::Duplicate),
                rule,
            )
        });
        let mut rules = BTreeSet::new();
        found.retain(|it| rules.insert(it.rule.clone()));
        let mut violations = readers.live.wrong().examples().to_vec();
        violations.extend(found.iter().map(|it| format!("{}: {}", it.rule, it.text)));
        Ok(Evidence {
            violations,
            precedes_faults,
            has_old_message_moved,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.violations.is_empty()
    }

    /// Returns the violations, and those of a situation's mistakes that fit the first. They tell more than the cause that the
    /// check guesses, so that stays only if none fits.
    pub(super) fn explain(self, exposes: &[Mistake]) -> (Vec<String>, Vec<Mistake>) {
        let first = self.violations.first().filter(|_| !self.precedes_faults);
        let rule = first.and_then(|text| Some(text.split_once(':')?.0));
        let mut causes = exposes.to_vec();
        causes.retain(|mistake| rule.is_some_and(|rule| fits(*mistake, rule)));
        if self.has_old_message_moved && first.is_some() {
            let of_snapshots = [m::SNAPSHOT_NOT_STORED, m::INSIDE_SNAPSHOT, m::OLD_SNAPSHOT];
            causes.retain(|it| *it == m::REPLAYS || of_snapshots.contains(it));
            causes.push(m::APPLIES_DIFFERENTLY);
        }
        let stays = |line: &&str| causes.is_empty() || !line.trim_start().starts_with(USUAL_CAUSE);
        let texts = self.violations.iter();
        let texts = texts.map(|text| Vec::from_iter(text.lines().filter(stays)).join("\n"));
        (texts.collect(), causes)
    }
}

fn is_old_read(rule: Rule) -> bool {
    [Rule::StaleRead, Rule::BackwardsRead, Rule::AppliedIndex].contains(&rule)
}

/// Whether a violation of this rule can be the first sign of the mistake.
fn fits(mistake: Mistake, rule: &str) -> bool {
    use Rule::{Digest, Duplicate, FailedAppeared, Lost, OrderConflict, RealTimeOrder};
    let reads = [m::READS_ALONE, m::READS_EARLY].contains(&mistake);
    let rivals = [
        m::VOTE_NOT_STORED,
        m::TERM_NOT_STORED,
        m::STAYS_LEADER,
        m::FEW_VOTES,
        m::OLD_VOTES,
    ];
    let moves = [
        m::REPLAYS,
        m::WRONG_CATCH_UP,
        m::NO_PREV_LOG_TERM,
        m::NO_MINIMUM,
        m::COMMITS_OLD_TERMS,
        m::ANSWERS_BY_INDEX,
        m::SNAPSHOT_NOT_STORED,
        m::INSIDE_SNAPSHOT,
        m::OLD_SNAPSHOT,
    ];
    match rule.parse() {
        _ if mistake == m::VOTES_WITHOUT_SNAPSHOT => rule == "outdated-leader",
        Ok(rule) if is_old_read(rule) => reads,
        Ok(FailedAppeared) => mistake == m::REFUSES_OPEN_WRITES,
        Ok(Duplicate) => moves.contains(&mistake),
        Ok(Lost | OrderConflict | RealTimeOrder | Digest) => {
            !reads && ![m::REFUSES_OPEN_WRITES, m::REPLAYS].contains(&mistake)
        }
        _ => rule == "two-leaders" && rivals.contains(&mistake),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether the check's guess stays, and the causes.
    fn explained(rule: &str, precedes_faults: bool) -> (bool, Vec<Mistake>) {
        let evidence = Evidence {
            violations: vec![format!(
                "{rule}: Something is wrong.\n  {USUAL_CAUSE} A guess."
            )],
            precedes_faults,
            has_old_message_moved: false,
        };
        let (texts, causes) = evidence.explain(&[m::READS_ALONE, m::FEW_COPIES]);
        (texts[0].contains("A guess"), causes)
    }

    #[test]
    fn only_mistakes_that_fit_the_violation_replace_the_guess_of_the_check() {
        assert_eq!(
            explained("stale-read", false),
            (false, vec![m::READS_ALONE])
        );
        assert_eq!(explained("lost", false), (false, vec![m::FEW_COPIES]));
        assert_eq!(explained("lost", true), (true, vec![]));
        assert_eq!(explained("duplicate", false), (true, vec![]));
        assert_eq!(explained("term-went-down", false), (true, vec![]));
    }

    #[test]
    fn a_message_from_before_the_faults_that_has_moved_is_not_blamed_on_an_election() {
        let evidence = Evidence {
            violations: vec!["duplicate: A message has two seqs.".to_owned()],
            precedes_faults: false,
            has_old_message_moved: true,
        };
        let (_, causes) = evidence.explain(&[m::NO_PREV_LOG_TERM, m::NO_MINIMUM]);
        assert_eq!(causes, [m::APPLIES_DIFFERENTLY]);
    }
}
