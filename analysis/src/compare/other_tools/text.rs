//! Reads text files in the encodings and with the line ends that shells save.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use telegraft_formats::encoding::decode;
use telegraft_formats::results::{Problem, ResultsError};

use crate::{AnalysisError, io_failure};

/// The maximum size of a file. A run prints a summary and a few lines per second, so this is years
/// of output.
const MAX_BYTES: u64 = 64 << 20;

/// Reads a file in UTF-8, or in the encoding of its byte-order mark, converts line ends to line
/// feeds, and removes colours.
pub(super) fn read(path: &Path) -> Result<String, AnalysisError> {
    let failed = io_failure("read", path);
    let file = File::open(path).map_err(&failed)?;
    let mut bytes = Vec::new();
    let mut limited = file.take(MAX_BYTES + 1);
    limited.read_to_end(&mut bytes).map_err(&failed)?;
    if bytes.len() as u64 > MAX_BYTES {
        let reason = format!(
            "it has more than {} MiB: it is not a summary",
            MAX_BYTES >> 20
        );
        return Err(unreadable(path, None, &reason));
    }
    let text =
        decode(&bytes).map_err(|error| unreadable(path, Some(error.line), &error.to_string()))?;
    let text = without_colours(&text).replace("\r\n", "\n");
    // Text that is copied from a web page has no-break spaces.
    let text = text.replace('\u{a0}', " ");
    // Carriage returns are line ends only in a file without line feeds, because progress bars print
    // them too.
    Ok(if text.contains('\n') {
        text
    } else {
        text.replace('\r', "\n")
    })
}

/// Removes a terminal's control sequences (ECMA-48, 5.4), with which oha colours its summary.
fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or_default();
    let others = parts.map(|part| {
        let end = part.trim_start_matches(|c| matches!(c, ' '..='?'));
        end.trim_prefix(|c| matches!(c, '@'..='~'))
    });
    std::iter::once(first).chain(others).collect()
}

/// Returns the error for a file that cannot be compared.
pub(in crate::compare) fn unreadable(
    file: &Path,
    line: Option<u64>,
    reason: &str,
) -> AnalysisError {
    AnalysisError::Results(ResultsError::Unreadable(Problem {
        file: file.display().to_string(),
        line,
        reason: reason.into(),
    }))
}
