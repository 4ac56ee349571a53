//! Refuses the files of a later format version.

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{ResultsError, SCHEMA_VERSION};

/// Fails if the `version` at a `line` of a `file` is later than ours.
pub(super) fn check(file: &str, line: u64, version: Option<u64>) -> Result<(), ResultsError> {
    match version {
        Some(version) if version > u64::from(SCHEMA_VERSION) => Err(ResultsError::Newer {
            file: file.to_owned(),
            line,
            found: version.to_string(),
        }),
        _ => Ok(()),
    }
}

/// Parses the `text` of the JSON file with the name `file`.
///
/// # Errors
/// It cannot be parsed, or has a later format version.
pub fn parse_json<T: DeserializeOwned>(file: &str, text: &str) -> Result<T, ResultsError> {
    let unreadable = |error: serde_json::Error| {
        let line = Some(error.line() as u64).filter(|line| *line > 0);
        ResultsError::unreadable(file, line, error.to_string())
    };
    let json: Value = serde_json::from_str(text).map_err(unreadable)?;
    check(file, 1, json.get("schema_version").and_then(Value::as_u64))?;
    // Parse the text again, because errors of the parsed value have no line.
    serde_json::from_str(text).map_err(unreadable)
}
