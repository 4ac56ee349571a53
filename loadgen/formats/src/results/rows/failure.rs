//! `failures.csv`: the failed attempts at runs, with their reasons.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use crate::results::table::{BadValue, Row, check_plain_name};
use crate::results::{SCHEMA_VERSION, utc};
use crate::workload::text::excerpt;

/// One row of `failures.csv`: an attempt at a run that has no rows in `runs.csv`. A resume never
/// removes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureRow {
    schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The system's name.
    pub system: String,
    recorded_at: String,
    /// How the attempt failed.
    pub kind: FailureKind,
    /// The error or the violation, as a text for the user.
    pub reason: String,
}

/// How an attempt failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", try_from = "String")]
pub enum FailureKind {
    /// The attempt ended without results. A resume repeats the run.
    Error,
    /// The attempt found a violation before it had results. ⚠ The run is never repeated.
    Violation,
    /// The audit was not possible, and the user chose to repeat the run.
    Unaudited,
}

/// Deserialization goes through `String`, because the CSV reader does not support enums.
impl TryFrom<String> for FailureKind {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        match word.as_str() {
            "error" => Ok(FailureKind::Error),
            "violation" => Ok(FailureKind::Violation),
            "unaudited" => Ok(FailureKind::Unaudited),
            _ => Err(format!("{word:?} is not error, violation or unaudited")),
        }
    }
}

impl FailureRow {
    /// Describes a failure, with the beginning of `reason` in one line.
    pub fn new(run_id: &str, system: &str, kind: FailureKind, reason: &str) -> Self {
        FailureRow {
            schema_version: SCHEMA_VERSION,
            run_id: run_id.to_owned(),
            system: system.to_owned(),
            recorded_at: utc::rfc3339(SystemTime::now()),
            kind,
            reason: excerpt(reason.as_bytes()),
        }
    }
}

impl Row for FailureRow {
    const FILE: &'static str = "failures.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)
    }
}
