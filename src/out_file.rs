//! Keeps the file of `--out` from replacing an input or a measurement.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::is_user_table;

use crate::exit::Failure;

/// No measurement has one of these extensions.
const DOCUMENT_EXTENSIONS: [&str; 6] = ["txt", "md", "tex", "svg", "pdf", "png"];

/// Fails if `out` is one of the `inputs`, or a file in a result directory that is
/// neither a document nor an earlier output of this command.
pub(crate) fn check(
    out: &Path,
    inputs: &[PathBuf],
    is_earlier_output: impl Fn(&Path) -> bool,
) -> Result<(), Failure> {
    let Ok(existing) = out.canonicalize() else {
        return Ok(());
    };
    let file_id = |path: &Path| fs::metadata(path).ok().map(|file| (file.dev(), file.ino()));
    let is_input = inputs.iter().any(|path| file_id(path) == file_id(out));
    if is_input || may_be_result(&existing) && !is_earlier_output(&existing) {
        return Err(Failure::usage(format!(
            "{} exists and may be an input: choose another --out",
            out.display()
        )));
    }
    Ok(())
}

/// Whether a benchmark may have written the file. `path` must be canonical.
fn may_be_result(path: &Path) -> bool {
    let is_in_results = path
        .ancestors()
        .map(|directory| directory.join("runs.csv"))
        .any(|runs| runs.is_file() && !is_user_table(&runs));
    let is_document = path
        .extension()
        .is_some_and(|extension| DOCUMENT_EXTENSIONS.iter().any(|known| extension == *known));
    is_in_results && (!is_document || path.ends_with("report.md"))
}

/// Returns the text of a regular file, or an empty one. Reading a pipe could block forever.
pub(crate) fn content(path: &Path) -> String {
    if !path.is_file() {
        return String::new();
    }
    fs::read_to_string(path).unwrap_or_default()
}
