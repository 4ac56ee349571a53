//! The outcome of the situations, as text and as `situations.json`.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use telegraft_formats::results::{ResultDir, ResultsError, SCHEMA_VERSION};
use telegraft_formats::workload::{counted, printable};

use super::Request;
use super::harness::Step;
use super::mistakes::Mistake;
use super::scripts::{self, Script};
use crate::jobs::stress::summary::field;

/// The file with the [`Report`].
pub(super) const FILE: &str = "situations.json";
/// What no situation can show.
const NOT_TESTED: &str = "a missing fsync, because the page cache survives a kill (`telegraft bench` shows it); snapshots, unless your program takes one every 5, 10 or 20 entries; \
                          membership changes; races that need load (`telegraft stress` without --situations)";

/// How a situation or a whole run has ended, the worst first.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    Default,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "lowercase")]
pub enum Outcome {
    /// The cluster broke a promise.
    Violated,
    /// A signal ended the run.
    Interrupted,
    /// A replica ended by itself, or the cluster did not recover.
    Failed,
    /// No try brought the situation about.
    #[strum(to_string = "not reached")]
    NotReached,
    /// The situation was reached, and the history is consistent.
    Passed,
    /// It needs more replicas, or the program's design rules it out.
    #[default]
    Skipped,
}

/// The result of a situation. The steps and the files are those of its last try.
#[derive(Clone, Debug, Serialize, Deserialize, Default)]
pub(super) struct SituationResult {
    pub(super) name: &'static str,
    text: &'static str,
    #[serde(rename = "standing")]
    pub(super) outcome: Outcome,
    /// What the script aims at, and was not seen to test. Only readers of the file need it.
    #[serde(default)]
    unseen: Option<String>,
    /// Why the script did not come to its end.
    pub(super) reason: Option<String>,
    /// Whether the reason is that a replica has ended by itself.
    #[serde(skip)]
    pub(super) has_crashed: bool,
    pub(super) tries: u32,
    pub(super) duration_s: f64,
    pub(super) steps: Vec<Step>,
    pub(super) violations: Vec<String>,
    exposes: Vec<Mistake>,
    /// Those of these mistakes that fit the first violation.
    pub(super) causes: Vec<Mistake>,
    #[serde(serialize_with = "lossy")]
    pub(super) history: Option<PathBuf>,
    /// The replicas' logs and data, if something went wrong.
    #[serde(serialize_with = "lossy")]
    pub(super) data: Option<PathBuf>,
}

/// Reads the situations that an earlier run has finished.
pub(super) fn read(results: &ResultDir) -> Result<Vec<SituationResult>, ResultsError> {
    let path = results.path().join(FILE);
    if !path.exists() {
        return Ok(Vec::new());
    }
    // The results borrow their texts for ever, as they do from the scripts. A command reads the file once.
    let json: &'static serde_json::Value = Box::leak(results.read_json(FILE)?);
    Vec::deserialize(&json["situations"]).map_err(|it| ResultsError::io("read", &path)(it.into()))
}

/// Writes a path even if it is not UTF-8.
#[expect(clippy::ref_option, reason = "serde passes the field")]
fn lossy<S: serde::Serializer>(path: &Option<PathBuf>, to: S) -> Result<S::Ok, S::Error> {
    path.as_deref().map(Path::to_string_lossy).serialize(to)
}

impl SituationResult {
    pub(super) fn skipped(script: &Script) -> SituationResult {
        SituationResult {
            name: script.name,
            text: script.text,
            unseen: scripts::unseen(script.name).map(str::to_owned),
            exposes: script.exposes.to_vec(),
            ..SituationResult::default()
        }
    }

    pub(super) fn needs_attention(&self) -> bool {
        self.outcome < Outcome::Passed
    }

    /// Returns what a situation that has passed was not seen to test.
    fn passed_without(&self) -> Option<&str> {
        scripts::unseen(self.name).filter(|_| self.outcome == Outcome::Passed)
    }

    pub(super) fn line(&self) -> String {
        let (name, text) = (self.name, self.text);
        let unseen = self
            .passed_without()
            .map_or(String::new(), |it| format!(", no {it} seen"));
        let mut outcome = self.outcome.to_string();
        if self.needs_attention() {
            outcome.make_ascii_uppercase();
        }
        let rest = match (&self.reason, self.tries) {
            (Some(reason), _) if self.outcome == Outcome::Skipped => reason.clone(),
            (_, 1) => format!("{text} ({:.1} s{unseen})", self.duration_s),
            (_, tries) => format!(
                "{text} ({:.1} s, {tries} attempts{unseen})",
                self.duration_s
            ),
        };
        format!("{outcome:<12}{name:<23}{rest}\n")
    }

    /// Adds the steps, what went wrong, and the mistakes that can cause it.
    fn details(&self, lines: &mut Vec<String>) {
        lines.push(format!("{}: {}", self.name, self.text));
        lines.push("  The steps:".to_owned());
        let steps = self.steps.iter();
        lines.extend(steps.map(|step| format!("  {:>7} ms  {}", step.at_ms, step.text)));
        let ending = match self.outcome {
            Outcome::NotReached => "Why the last attempt ended",
            _ => "The failure",
        };
        // A stall only follows from a violation, but a crash may show its place.
        let reason =
            (self.reason.as_ref()).filter(|_| self.has_crashed || self.violations.is_empty());
        for (title, text) in [(ending, reason), ("The violation", self.violations.first())] {
            lines.extend(text.map(|_| format!("  {title}:")));
            let text = text.into_iter().flat_map(|text| text.lines());
            lines.extend(text.map(|line| format!("    {}", printable(&line.replace('\t', "  ")))));
        }
        lines.extend(match self.causes.len() {
            0 => None,
            1 => Some("  The usual cause in this situation:".to_owned()),
            _ => Some("  The cause is unclear. These bugs fit the observations:".to_owned()),
        });
        list(&self.causes, lines);
        let logs = self.data.as_ref().map(|data| data.join("node-<id>.log"));
        for (name, path) in [("History", &self.history), ("Logs", &logs)] {
            lines.extend(path.iter().map(|it| format!("  {name}: {}", it.display())));
        }
        lines.push(String::new());
    }
}

fn list(mistakes: &[Mistake], lines: &mut Vec<String>) {
    let items = mistakes.iter();
    lines.extend(items.map(|it| format!("    - {}\n      {}", it.what, it.rule)));
}

pub(super) fn explain(scripts: &[&Script]) -> String {
    let mut lines = Vec::new();
    for script in scripts {
        let needs = counted(script.replicas, "replica");
        lines.push(format!("{}: {} (needs {needs})", script.name, script.text));
        list(script.exposes, &mut lines);
    }
    let paper = "Figures and sections are those of the extended Raft paper.";
    format!(
        "{}\n\n{paper}\nNot tested: {NOT_TESTED}\n",
        lines.join("\n")
    )
}

/// The outcome of a run.
#[derive(Debug, Serialize)]
pub struct Report {
    schema_version: u32,
    system: String,
    interrupted: bool,
    situations: Vec<SituationResult>,
    /// The command that runs the situations that went wrong or did not end.
    again: Option<String>,
    directory: String,
}

impl Report {
    /// Takes the outcomes of the situations that have ended.
    pub(super) fn new(
        request: &Request,
        situations: &[SituationResult],
        interrupted: bool,
        directory: &Path,
    ) -> Report {
        let rest = request.missing(situations).into_iter().map(|it| it.name);
        let wrong = situations.iter().filter(|it| it.needs_attention());
        let names: Vec<&str> = wrong.map(|it| it.name).chain(rest).collect();
        Report {
            schema_version: SCHEMA_VERSION,
            system: request.job.system.to_string(),
            interrupted,
            situations: situations.to_vec(),
            again: (!names.is_empty()).then(|| request.command(&names)),
            directory: directory.display().to_string(),
        }
    }

    fn wrong(&self) -> impl Iterator<Item = &SituationResult> {
        self.situations.iter().filter(|it| it.needs_attention())
    }

    /// Returns the worst outcome. It is `Skipped` only if nothing was tested.
    pub fn outcome(&self) -> Outcome {
        let all = self.situations.iter().map(|it| it.outcome);
        let interrupted = self.interrupted.then_some(Outcome::Interrupted);
        all.chain(interrupted).min().unwrap_or(Outcome::Skipped)
    }

    /// Returns what follows the lines of the situations.
    pub fn text(&self) -> String {
        use Outcome::{Failed, NotReached, Passed, Skipped, Violated};
        let mut lines = vec![String::new()];
        self.wrong().for_each(|result| result.details(&mut lines));
        let mut counts = Vec::new();
        let (partial, whole): (Vec<_>, Vec<_>) =
            (self.situations.iter()).partition(|it| it.passed_without().is_some());
        for of in [Passed, Violated, Failed, NotReached, Skipped] {
            let count = whole.iter().filter(|it| it.outcome == of).count();
            let is_named = count > 0 || of == Passed && partial.is_empty();
            counts.extend(is_named.then(|| format!("{count} {of}")));
        }
        let unseen = partial.first().and_then(|it| it.passed_without());
        counts.extend(unseen.map(|it| format!("{} passed with no {it} seen", partial.len())));
        let outcome = self.outcome().to_string().to_uppercase();
        lines.push(format!(
            "{outcome} ({}): {}",
            self.system,
            counts.join(", ")
        ));
        if self.wrong().count() > 1 {
            let advice = "One bug can show up in several situations. Begin with the first.";
            lines.push(field("Note", advice));
        }
        lines.push(field("Not tested", NOT_TESTED));
        lines.extend(self.again.iter().map(|again| field("Again", again)));
        lines.push(field("Results", &self.directory));
        lines.join("\n")
    }
}
