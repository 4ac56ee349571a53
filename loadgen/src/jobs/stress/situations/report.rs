//! The outcome of the situations, as text and as `situations.json`.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::{ResultDir, ResultsError, SCHEMA_VERSION, utc};
use telegraft_formats::workload::{counted, printable};

use super::Request;
use super::bugs::Bug;
use super::harness::Step;
use super::scripts::{self, Script};
use crate::jobs::ProgramChanged;
use crate::jobs::stress::summary::{field, verbatim_field};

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
    /// The cluster violated a guarantee.
    Violated,
    /// A signal or a change of the program ended the run.
    Interrupted,
    /// A replica crashed, or the cluster did not recover.
    Failed,
    /// No attempt reached the situation.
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
    pub(super) name: String,
    text: String,
    #[serde(rename = "standing")]
    pub(super) outcome: Outcome,
    /// The feature that the script targets but cannot observe, such as a snapshot. Only readers of
    /// the file need it.
    #[serde(default, rename = "unseen")]
    unobservable_feature: Option<String>,
    /// Why the script did not come to its end.
    pub(super) reason: Option<String>,
    /// Whether the reason is that a replica has crashed.
    #[serde(skip)]
    pub(super) has_crashed: bool,
    pub(super) tries: u32,
    pub(super) duration_s: f64,
    pub(super) steps: Vec<Step>,
    pub(super) violations: Vec<String>,
    exposes: Vec<Bug<String>>,
    /// The bugs in `exposes` that fit the first violation.
    pub(super) causes: Vec<Bug<String>>,
    #[serde(serialize_with = "serialize_path_lossy")]
    pub(super) history: Option<PathBuf>,
    /// The replicas' logs and data, if something went wrong.
    #[serde(serialize_with = "serialize_path_lossy")]
    pub(super) data: Option<PathBuf>,
}

/// Reads the situations that an earlier run has finished.
pub(super) fn read(results: &ResultDir) -> Result<Vec<SituationResult>, ResultsError> {
    let path = results.path().join(FILE);
    if !path.exists() {
        return Ok(Vec::new());
    }
    let json: serde_json::Value = results.read_json(FILE)?;
    Vec::deserialize(&json["situations"])
        .map_err(|error| ResultsError::io("read", &path)(error.into()))
}

/// Writes a path even if it is not UTF-8.
#[expect(clippy::ref_option, reason = "serde passes the field")]
fn serialize_path_lossy<S: serde::Serializer>(
    path: &Option<PathBuf>,
    to: S,
) -> Result<S::Ok, S::Error> {
    path.as_deref().map(Path::to_string_lossy).serialize(to)
}

impl SituationResult {
    pub(super) fn skipped(script: &Script) -> SituationResult {
        SituationResult {
            name: script.name.to_owned(),
            text: script.text.to_owned(),
            unobservable_feature: scripts::unobservable_feature(script.name).map(str::to_owned),
            exposes: script
                .exposes
                .iter()
                .copied()
                .map(Bug::into_owned)
                .collect(),
            ..SituationResult::default()
        }
    }

    pub(super) fn needs_attention(&self) -> bool {
        self.outcome < Outcome::Passed
    }

    /// If the situation has passed, returns the feature that it targets but cannot observe.
    fn unverified_feature(&self) -> Option<&str> {
        if self.outcome == Outcome::Passed {
            scripts::unobservable_feature(&self.name)
        } else {
            None
        }
    }

    pub(super) fn line(&self) -> String {
        let SituationResult { name, text, .. } = self;
        let caveat = match self.unverified_feature() {
            Some(feature) => format!(", no {feature} seen"),
            None => String::new(),
        };
        let mut outcome = self.outcome.to_string();
        if self.needs_attention() {
            outcome.make_ascii_uppercase();
        }
        let details = match (&self.reason, self.tries) {
            (Some(reason), _) if self.outcome == Outcome::Skipped => reason.clone(),
            (_, 1) => format!("{text} ({:.1} s{caveat})", self.duration_s),
            (_, tries) => format!(
                "{text} ({:.1} s, {tries} attempts{caveat})",
                self.duration_s
            ),
        };
        format!("{outcome:<12}{name:<23}{details}\n")
    }

    /// Adds the steps, what went wrong, and the bugs that can cause it.
    fn push_details(&self, lines: &mut Vec<String>) {
        lines.push(format!("{}: {}", self.name, self.text));
        lines.push("  The steps:".to_owned());
        let steps = self.steps.iter();
        lines.extend(steps.map(|step| format!("  {:>7} ms  {}", step.at_ms, step.text)));
        let reason_title = match self.outcome {
            Outcome::NotReached => "Why the last attempt ended",
            _ => "The failure",
        };
        // After a violation, a stall is only a consequence. A crash is still shown, because it may
        // locate the bug.
        if let Some(reason) = &self.reason
            && (self.has_crashed || self.violations.is_empty())
        {
            push_section(reason_title, reason, lines);
        }
        if let Some(violation) = self.violations.first() {
            push_section("The violation", violation, lines);
        }
        match self.causes.len() {
            0 => {}
            1 => lines.push("  The usual cause in this situation:".to_owned()),
            _ => lines.push("  The cause is unclear. These bugs fit the observations:".to_owned()),
        }
        push_bugs(&self.causes, lines);
        if let Some(history) = &self.history {
            lines.push(format!("  History: {}", history.display()));
        }
        if let Some(data) = &self.data {
            lines.push(format!("  Logs: {}", data.join("node-<id>.log").display()));
        }
        lines.push(String::new());
    }
}

fn push_section(title: &str, text: &str, lines: &mut Vec<String>) {
    lines.push(format!("  {title}:"));
    for line in text.lines() {
        lines.push(format!("    {}", printable(&line.replace('\t', "  "))));
    }
}

fn push_bugs(suspects: &[Bug<impl Display>], lines: &mut Vec<String>) {
    let items = suspects.iter();
    lines.extend(items.map(|bug| format!("    - {}\n      {}", bug.description, bug.rule)));
}

pub(super) fn explain(scripts: &[&Script]) -> String {
    let mut lines = Vec::new();
    for script in scripts {
        let needs = counted(script.replicas, "replica");
        lines.push(format!("{}: {} (needs {needs})", script.name, script.text));
        push_bugs(script.exposes, &mut lines);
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
    ended_at: String,
    interrupted: bool,
    situations: Vec<SituationResult>,
    /// The command that runs the situations that went wrong or did not end.
    #[serde(rename = "again")]
    rerun_command: Option<String>,
    directory: String,
    #[serde(skip)]
    changed_program: Option<ProgramChanged>,
}

impl Report {
    /// Takes the outcomes of the situations that have ended.
    pub(super) fn new(
        request: &Request,
        situations: &[SituationResult],
        interrupted: bool,
        directory: &Path,
    ) -> Report {
        let mut names: Vec<&str> = situations
            .iter()
            .filter(|result| result.needs_attention())
            .map(|result| result.name.as_str())
            .collect();
        for script in request.unfinished_scripts(situations) {
            names.push(script.name);
        }
        let rerun_command = if names.is_empty() {
            None
        } else {
            Some(request.command(&names))
        };
        Report {
            schema_version: SCHEMA_VERSION,
            system: request.job.system.to_string(),
            ended_at: utc::rfc3339(SystemTime::now()),
            interrupted,
            situations: situations.to_vec(),
            rerun_command,
            directory: directory.display().to_string(),
            changed_program: None,
        }
    }

    pub(super) fn stop_for_changed_program(&mut self, reason: ProgramChanged) {
        self.interrupted = true;
        // The new build needs all situations, and not only the remaining ones.
        self.rerun_command = None;
        self.changed_program = Some(reason);
    }

    /// Returns the change of the user's program that has interrupted the run: exit code 1.
    pub fn changed_program(&self) -> Option<&ProgramChanged> {
        self.changed_program.as_ref()
    }

    fn unsuccessful(&self) -> impl Iterator<Item = &SituationResult> {
        self.situations
            .iter()
            .filter(|result| result.needs_attention())
    }

    /// Returns the worst outcome. It is `Skipped` only if nothing was tested.
    pub fn outcome(&self) -> Outcome {
        let outcomes = self.situations.iter().map(|result| result.outcome);
        let worst = outcomes.min().unwrap_or(Outcome::Skipped);
        if self.interrupted {
            worst.min(Outcome::Interrupted)
        } else {
            worst
        }
    }

    /// Returns texts like `3 passed`. Passes with an unverified feature are counted separately.
    fn outcome_counts(&self) -> Vec<String> {
        use Outcome::{Failed, NotReached, Passed, Skipped, Violated};
        let (unverified, others): (Vec<_>, Vec<_>) = self
            .situations
            .iter()
            .partition(|result| result.unverified_feature().is_some());
        let mut counts = Vec::new();
        for outcome in [Passed, Violated, Failed, NotReached, Skipped] {
            let count = others
                .iter()
                .filter(|result| result.outcome == outcome)
                .count();
            if count > 0 || (outcome == Passed && unverified.is_empty()) {
                counts.push(format!("{count} {outcome}"));
            }
        }
        if let Some(feature) = unverified
            .first()
            .and_then(|result| result.unverified_feature())
        {
            counts.push(format!(
                "{} passed with no {feature} seen",
                unverified.len()
            ));
        }
        counts
    }

    /// Returns the details and the summary, which are printed after the one-line results.
    pub fn text(&self) -> String {
        let mut lines = vec![String::new()];
        for result in self.unsuccessful() {
            result.push_details(&mut lines);
        }
        let counts = self.outcome_counts();
        let outcome = self.outcome().to_string().to_uppercase();
        lines.push(format!(
            "{outcome} ({}): {}",
            self.system,
            counts.join(", ")
        ));
        if self.unsuccessful().count() > 1 {
            let advice = "One bug can show up in several situations. Begin with the first.";
            lines.push(field("Note", advice));
        }
        lines.push(field("Not tested", NOT_TESTED));
        if let Some(command) = &self.rerun_command {
            lines.push(verbatim_field("Again", command));
        }
        lines.push(verbatim_field("Results", &self.directory));
        lines.join("\n")
    }
}
