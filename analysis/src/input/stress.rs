//! Runs of `telegraft stress` and their verdicts.

use telegraft_formats::results::stress::{FaultKind, Judgement, StressVerdict, missing};

use crate::input::run::sum;

/// A stress run.
#[derive(Clone, Debug)]
pub(crate) struct Stress {
    /// The run's name in the report.
    pub(crate) name: String,
    /// The run's name in the files.
    pub(crate) run_id: String,
    /// The index of the run's directory.
    pub(crate) source: usize,
    /// The content of `verdict/<run_id>.json`; none if the file is missing or bad.
    pub(crate) verdict: Option<StressVerdict>,
    /// Pictures of the first violations, in the violations' order.
    pub(crate) pictures: Vec<ViolationPicture>,
}

/// A picture of a violation's operations over time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ViolationPicture {
    /// The file's path in the result directory.
    pub(crate) file: String,
    /// The number of the violation, from 0.
    pub(crate) nth: usize,
    /// The file's content.
    pub(crate) svg: String,
}

/// Whether the cluster stayed consistent in a run. The worst result comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum StressOutcome {
    /// A consistency guarantee was violated.
    Violated,
    /// No violation was found, but the run did not test everything that it should.
    Inconclusive,
    /// All guarantees held.
    Consistent,
}

impl Stress {
    /// Returns the system in the run's name, `SYSTEM-3-stress-s1`, because a verdict may have no
    /// row. Empty if the name has another form.
    pub(crate) fn system(&self) -> &str {
        let (cluster, _seed) = self.run_id.rsplit_once("-stress").unwrap_or_default();
        let (system, _replicas) = cluster.rsplit_once('-').unwrap_or_default();
        system
    }

    /// Returns the file's judgement, unless the file's details show a worse outcome.
    pub(crate) fn outcome(&self) -> StressOutcome {
        let has_violation = |verdict: &StressVerdict| {
            verdict.judgement == Judgement::Violated
                || !verdict.check.is_consistent()
                || verdict.wrong_answers > 0
        };
        if self.verdict.as_ref().is_some_and(has_violation) {
            StressOutcome::Violated
        } else if self.inconclusive_reasons().is_empty() {
            StressOutcome::Consistent
        } else {
            StressOutcome::Inconclusive
        }
    }

    /// Lists why the run did not test everything that it should.
    pub(crate) fn inconclusive_reasons(&self) -> Vec<String> {
        let Some(verdict) = &self.verdict else {
            return vec!["it has no readable verdict".to_owned()];
        };
        let check = &verdict.check;
        let interrupted = verdict.judgement == Judgement::Interrupted;
        let mut inconclusive_reasons = Vec::new();
        if interrupted {
            inconclusive_reasons.push("it was interrupted".to_owned());
        }
        match verdict.deaths.len() {
            0 => {}
            1 => inconclusive_reasons.push("a replica crashed unexpectedly".to_owned()),
            n => inconclusive_reasons.push(format!("replicas crashed unexpectedly {n} times")),
        }
        let failures = verdict.failures.iter();
        inconclusive_reasons
            .extend(failures.map(|failure| failure.lines().next().unwrap_or("").to_owned()));
        if verdict.heal_ms.is_none() && !interrupted {
            inconclusive_reasons.push("no recovery was observed after the faults".to_owned());
        }
        if verdict.faults.is_empty() {
            inconclusive_reasons.push("no fault was requested".to_owned());
        }
        let ineffective: Vec<_> = missing(&verdict.faults)
            .into_iter()
            .map(FaultKind::name)
            .collect();
        if !ineffective.is_empty() {
            let ineffective = ineffective.join(", ");
            inconclusive_reasons.push(format!(
                "requested faults with no observed effect: {ineffective}"
            ));
        }
        if check.acknowledged == 0 {
            inconclusive_reasons
                .push("no message was acknowledged, so none could be lost".to_owned());
        }
        let judged_doubtful = matches!(
            verdict.judgement,
            Judgement::Failed | Judgement::Inconclusive
        );
        if inconclusive_reasons.is_empty() && judged_doubtful {
            let reason = verdict.reasons.first().map(String::as_str);
            inconclusive_reasons.push(reason.unwrap_or("its verdict does not say why").to_owned());
        }
        inconclusive_reasons
    }

    /// The number of checked operations with any outcome.
    pub(crate) fn operations(&self) -> u64 {
        let verdict = self.verdict.iter();
        let operations = verdict.flat_map(|verdict| &verdict.check.operations);
        sum(operations.flat_map(|counts| [counts.ok, counts.failed, counts.unknown]))
    }

    /// The number of violations of all rules, including wrong responses.
    pub(crate) fn violations(&self) -> u64 {
        let violations = |verdict: &StressVerdict| {
            let rules = verdict.check.violated.values().copied();
            sum(rules.chain([verdict.wrong_answers]))
        };
        self.verdict.as_ref().map_or(0, violations)
    }
}
