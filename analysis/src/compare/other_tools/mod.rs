//! Reads the output of other load generators: YCSB, etcd's `benchmark`, `hey` and `oha`.
//!
//! Each run is one trial. Failed operations do not count towards throughput, and count as slower
//! than all others. The readers check a run's counts against its rate: they refuse what the tool
//! cannot have printed, and warn about what is missing.
//!
//! | file | contents |
//! |---|---|
//! | `text.rs`, `line.rs` | encodings, lines and numbers |
//! | `file.rs`, `unsupported.rs` | which tool wrote a file |
//! | `ycsb/`, `summary/` | the readers |
//! | `tool.rs`, `run.rs`, `operation.rs` | what the readers return |
//! | `error.rs`, `warning.rs` | the messages |

mod error;
mod file;
mod line;
mod operation;
mod run;
mod summary;
mod text;
mod tool;
mod unsupported;
mod warning;
mod ycsb;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use error::{ParseError, Reason};
use operation::RateWeight;
use run::{ParsedFile, ToolRun};
pub(super) use text::unreadable;
use tool::Tool;
use warning::{Gap, Warning};

use super::pairs::Configuration;
use super::trial::Trial;
use crate::AnalysisError;

/// The warning if both sides come from one tool.
pub(super) const SAME_TOOL: &str = "the tool's output does not say when and with which options it ran: \
     different options or machine drift can look like a change in the system";

/// The output of one tool. Each run in it is a trial.
#[derive(Default)]
pub(super) struct Output {
    /// The files' names.
    pub(super) name: String,
    /// Facts that may invalidate the comparison.
    pub(super) warnings: Vec<String>,
    /// The warnings that report a missing result.
    pub(super) gaps: Vec<String>,
    /// The trials, each with its name in messages. There is at least one.
    trials: Vec<(String, ToolRun)>,
}

impl Output {
    pub(super) fn read(paths: &[&PathBuf]) -> Result<Output, AnalysisError> {
        let mut output = Output::default();
        for path in paths {
            let name = Path::file_name(path).unwrap_or(path.as_os_str());
            file::parse(&text::read(path)?)
                .and_then(|content| output.add_file(&name.to_string_lossy(), content))
                .map_err(|error| unreadable(path, error.line, &error.to_string()))?;
        }
        output.warn_about_missing_operations();
        Ok(output)
    }

    fn add_file(&mut self, name: &str, content: ParsedFile) -> Result<(), ParseError> {
        let trials_before = self.trials.len();
        let has_several_runs = content.runs.len() > 1;
        for (number, run) in (1..).zip(content.runs) {
            if let Some(expected) = self.tool()
                && expected != run.tool
            {
                let found = run.tool;
                return Err(Reason::OtherTool { found, expected }.at(run.line));
            }
            if has_several_runs {
                self.add_trial(format!("{name} (run {number})"), run);
            } else {
                self.add_trial(name.to_owned(), run);
            }
        }
        if self.trials.len() > trials_before {
            if !self.name.is_empty() {
                self.name += ", ";
            }
            self.name += name;
            for warning in &content.warnings {
                self.warn(name, warning);
            }
        }
        Ok(())
    }

    /// Adds a trial, unless it is a copy of an earlier one.
    fn add_trial(&mut self, name: String, run: ToolRun) {
        if let Some(original) = self.original_name(&run) {
            let warning = if original == name {
                format!("{name} is given more than once: the duplicate is ignored")
            } else {
                format!("{name} has the same content as {original}: the duplicate is ignored")
            };
            if !self.warnings.contains(&warning) {
                self.warnings.push(warning);
            }
            return;
        }
        for operation in &run.operations {
            // If there are several operations, each has its own warning and their total needs none.
            if operation.failure_ratio > 0.0 && (run.operations.len() == 1 || !operation.is_total) {
                let warning = Warning::Failures {
                    op: operation.name.clone(),
                    ratio: operation.failure_ratio,
                };
                self.warn(&name, &warning);
            }
        }
        for warning in &run.warnings {
            self.warn(&name, warning);
        }
        self.trials.push((name, run));
    }

    fn warn_about_missing_operations(&mut self) {
        let operations = self.trials.iter().flat_map(|(_, run)| &run.operations);
        let all_names: BTreeSet<&String> = operations.map(|op| &op.name).collect();
        let mut missing = Vec::new();
        for (name, run) in &self.trials {
            if let Some(absent) = all_names.iter().find(|op| run.operation(op).is_none()) {
                missing.push((name.clone(), Gap::Operation((*absent).clone())));
            }
        }
        for (name, gap) in missing {
            self.warn(&name, &gap.into());
        }
    }

    fn warn(&mut self, name: &str, warning: &Warning) {
        let text = format!("{name}: {warning}");
        if matches!(warning, Warning::Gap(_)) {
            self.gaps.push(text.clone());
        }
        self.warnings.push(text);
    }

    fn tool(&self) -> Option<Tool> {
        self.trials.first().map(|(_, run)| run.tool)
    }

    /// Returns the name of the trial of which `run` is a copy.
    fn original_name(&self, run: &ToolRun) -> Option<&str> {
        let same = self.trials.iter().find(|(_, other)| other.text == run.text);
        same.map(|(name, _)| name.as_str())
    }

    /// Whether both outputs come from the same tool.
    pub(super) fn has_same_tool(&self, other: &Output) -> bool {
        self.tool() == other.tool()
    }

    /// Warns about trials that are on both sides.
    pub(super) fn shared_trials_warning(&self, other: &Output) -> Option<String> {
        let trials = self.trials.iter();
        let on_both = trials.filter(|(_, run)| other.original_name(run).is_some());
        let shared: Vec<&str> = on_both.map(|(name, _)| name.as_str()).collect();
        if shared.is_empty() {
            return None;
        }
        Some(format!(
            "both sides include the content of {}, which is compared with itself",
            shared.join(", ")
        ))
    }

    pub(super) fn configuration(&self) -> Configuration {
        let name = self.tool().expect("a side has a trial").to_string();
        let mut operations = self.trials.iter().flat_map(|(_, run)| &run.operations);
        let all_have_durations =
            operations.all(|op| op.seconds.is_some_and(|seconds| seconds > 0.0));
        let weight = if all_have_durations {
            RateWeight::RunLength
        } else {
            RateWeight::OneSecond
        };
        let trial = |(_, run): &(String, ToolRun)| Trial {
            readings: run
                .operations
                .iter()
                .flat_map(|op| op.readings(weight))
                .collect(),
            ..Trial::default()
        };
        Configuration::from_other_tool(&name, self.trials.iter().map(trial).collect())
    }
}

#[cfg(test)]
mod tests;
