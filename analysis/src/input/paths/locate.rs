//! Finds the results that a path stands for: a result directory, a directory of them, or a file
//! with the columns of `runs.csv`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use telegraft_formats::home;
use telegraft_formats::results::{
    ClusterRow, EventRow, IntervalRow, ProbeRow, Problem, ResultsError, Row as _, RunRow, StageRow,
    for_each_row, is_mac_companion,
};

use crate::input::audit_row::AuditRow;
use crate::input::criterion::is_criterion;
use crate::io_failure;
use crate::lists::distinct;
use crate::prose::join_non_empty;

/// The file that `stress --situations` writes.
pub(in crate::input) const SITUATIONS: &str = "situations.json";

/// The directory with the verdicts of stress runs.
pub(in crate::input) const VERDICTS: &str = "verdict";

/// The files beside `runs.csv`. If the first run was interrupted, there may be only these.
const COMPANION_FILES: [&str; 7] = [
    "suite.toml",
    "environment.json",
    IntervalRow::FILE,
    ClusterRow::FILE,
    StageRow::FILE,
    EventRow::FILE,
    ProbeRow::FILE,
];

/// The directories that reports and exports create.
const GENERATED: [&str; 3] = ["tables", "plots", "hdr-percentiles"];

/// The names of several inputs are cut after this many characters, so that they fit a file name.
const MAX_OUT_CHARS: usize = 56;

/// The reason why the second mention of a result directory is ignored.
pub(in crate::input) const GIVEN_TWICE: &str = "it was given twice: the duplicate is ignored";

/// The results at a path.
#[derive(Default)]
pub(in crate::input) struct Found {
    /// The result directories, or the file of runs.
    pub(in crate::input) directories: Vec<PathBuf>,
    /// Whether the `directories` are below the path.
    pub(in crate::input) are_nested: bool,
    /// The directories that are left out. Earlier reports are not a problem.
    pub(in crate::input) skipped: Vec<Problem>,
}

/// Returns the results at `path`.
///
/// # Errors
/// The path does not exist, or has no results.
pub(in crate::input) fn results(path: &Path) -> Result<Found, ResultsError> {
    let path = enclosing_results(path);
    if path.is_file() {
        return Ok(Found {
            directories: vec![path.to_owned()],
            ..Found::default()
        });
    }
    let children = subdirectories(path).map_err(io_failure("read", path))?;
    let (mut nested_results, mut others): (Vec<_>, Vec<_>) = children
        .into_iter()
        .flat_map(with_searches_expanded)
        .partition(|child| has_results(child));
    let nests_only_situations = nested_results
        .iter()
        .all(|child| has_only_situations(child));
    if has_results(path) || (has_companion_files(path) && nests_only_situations) {
        nested_results.retain(|child| !has_only_situations(child));
        let reason = "nested result directory: skipped; pass it as a separate argument";
        return Ok(Found {
            directories: vec![path.to_owned()],
            are_nested: false,
            skipped: skipped(nested_results, reason),
        });
    }
    if nested_results.is_empty() {
        let files = COMPANION_FILES.join(", ");
        let reason = format!(
            "it is not a result directory: it has none of runs.csv, {files}. To read your own CSV files, name the files"
        );
        return Err(unreadable(path, reason));
    }
    others.retain(|child| !is_report(child));
    Ok(Found {
        directories: nested_results,
        are_nested: true,
        skipped: skipped(others, "it has no runs.csv: skipped"),
    })
}

/// Returns the directories in `path` if `find-max` wrote its searches there, and else `path` itself.
fn with_searches_expanded(path: PathBuf) -> Vec<PathBuf> {
    let children = subdirectories(&path).unwrap_or_default();
    if !has_results(&path) && children.iter().any(|child| exists(child, ProbeRow::FILE)) {
        children
    } else {
        vec![path]
    }
}

/// Returns a path that is equal for all spellings of a directory.
pub(in crate::input) fn canonical(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

fn skipped(paths: Vec<PathBuf>, reason: &str) -> Vec<Problem> {
    paths
        .iter()
        .map(|path| Problem::of_file(home::shown(path), reason))
        .collect()
}

/// Returns the error for an input that is refused as a whole.
pub(crate) fn unreadable(path: &Path, reason: String) -> ResultsError {
    ResultsError::Unreadable(Problem::of_file(path.display(), reason))
}

/// Whether `path` is a file that lacks the columns of `runs.csv`.
pub fn is_user_table(path: &Path) -> bool {
    path.is_file() && for_each_row(path, |_, _: AuditRow| ()).is_err()
}

/// Returns the directory for the report of `paths`. That of several is `A+B-report` beside one of
/// them, in any order, so that it replaces the report of none.
pub fn default_out(paths: &[PathBuf]) -> PathBuf {
    let mut paths: Vec<&Path> = paths.iter().map(|path| enclosing_results(path)).collect();
    paths.sort_by_cached_key(|path| canonical(path));
    paths.dedup_by_key(|path| canonical(path));
    if let [only] = paths[..] {
        return own_out(only);
    }
    let resolved: Vec<PathBuf> = paths.iter().map(|path| canonical(path)).collect();
    let names = resolved.iter().map(|path| {
        let name = if path.is_file() {
            path.file_stem()
        } else {
            path.file_name()
        };
        name.unwrap_or_default().to_string_lossy().into_owned()
    });
    let mut name = join_non_empty(names, "+");
    let are_siblings = distinct(resolved.iter().map(|path| path.parent())).len() == 1;
    if !are_siblings || name.chars().count() > MAX_OUT_CHARS {
        let mut checksum = flate2::Crc::new();
        for path in &resolved {
            checksum.update(path.as_os_str().as_encoded_bytes());
        }
        let beginning: String = name.chars().take(MAX_OUT_CHARS).collect();
        name = format!("{beginning}-{:08x}", checksum.sum());
    }
    let name = name + "-report";
    match paths.first() {
        Some(first) if first.file_name().is_some() => first.with_file_name(name),
        _ => name.into(),
    }
}

/// Returns the result directory itself, or `NAME-report` beside a lone file or criterion's directory.
fn own_out(path: &Path) -> PathBuf {
    if is_criterion(path) {
        // `.` has no name.
        let resolved = match path.file_name() {
            Some(_) => None,
            None => path.canonicalize().ok(),
        };
        let path = resolved.as_deref().unwrap_or(path);
        return path.with_file_name(format!(
            "{}-report",
            path.file_name().unwrap_or_default().display()
        ));
    }
    match path.file_stem() {
        Some(stem) if path.is_file() => path.with_file_name(format!("{}-report", stem.display())),
        _ => path.to_owned(),
    }
}

/// Returns the directory of a `runs.csv` that has other results beside it, and any other path as it
/// is. A file with another name stays alone, because the files beside it may be those of another
/// measurement with the same names of runs.
fn enclosing_results(path: &Path) -> &Path {
    let parent = match path.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    let is_runs_file = path.is_file() && path.ends_with(RunRow::FILE);
    let has_siblings =
        has_companion_files(parent) || has_verdicts(parent) || exists(parent, "latency");
    if is_runs_file && has_siblings {
        parent
    } else {
        path
    }
}

/// Returns the directories in a directory, sorted.
pub(in crate::input) fn subdirectories(path: &Path) -> io::Result<Vec<PathBuf>> {
    let mut children: Vec<PathBuf> = fs::read_dir(path)?
        .flatten()
        .map(|entry| entry.path())
        .collect();
    children.retain(|path| path.is_dir() && !path.file_name().is_some_and(is_mac_companion));
    children.sort();
    Ok(children)
}

/// Whether the directory has an entry of this name, of any type.
pub(in crate::input) fn exists(directory: &Path, name: &str) -> bool {
    fs::symlink_metadata(directory.join(name)).is_ok()
}

/// Whether the directory is as `stress --situations` writes it.
pub(in crate::input) fn has_only_situations(path: &Path) -> bool {
    exists(path, SITUATIONS) && !exists(path, RunRow::FILE) && !has_companion_files(path)
}

fn has_companion_files(path: &Path) -> bool {
    COMPANION_FILES.iter().any(|file| exists(path, file))
}

/// Whether the directory has situations or stress verdicts. A result directory that a user has
/// named `verdict` does not count.
fn has_verdicts(path: &Path) -> bool {
    exists(path, SITUATIONS)
        || (exists(path, VERDICTS) && !has_companion_files(&path.join(VERDICTS)))
}

/// Whether the directory has runs or verdicts.
pub(crate) fn has_results(path: &Path) -> bool {
    exists(path, RunRow::FILE) || has_verdicts(path)
}

/// Whether a directory has nothing but a report or a paper.
pub(super) fn is_report(path: &Path) -> bool {
    if GENERATED.iter().any(|name| path.ends_with(name)) {
        return true;
    }
    let children = subdirectories(path).unwrap_or_default();
    let has_measurements =
        has_companion_files(path) || children.iter().any(|child| has_results(child));
    let has_document = exists(path, "report.md") || exists(path, "main.tex");
    has_document && !has_measurements
}
