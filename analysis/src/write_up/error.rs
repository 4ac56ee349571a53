//! Errors in the markers of a write-up.

use std::path::PathBuf;

use crate::prose::up_to;

/// The number of known names that an error lists at most.
const MAX_LISTED_NAMES: usize = 40;

/// A problem with a line of a write-up.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{line}: {problem}")]
pub struct LineError {
    /// The line number, starting at 1.
    pub line: usize,
    /// What is wrong with it.
    pub problem: Problem,
}

/// Why a marker cannot be refreshed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The file has a byte that is not UTF-8.
    #[error("it is not valid UTF-8")]
    NotUtf8,
    /// A marker does not end on its line.
    #[error("the marker has no `-->`")]
    Unclosed,
    /// An end marker has no marker before it.
    #[error("this closing marker has no opening marker")]
    UnmatchedEnd,
    /// A marker begins between another one and its end marker.
    #[error("`{marker}` is nested in the marker of line {outer_line}")]
    Nested {
        /// The text of the inner marker.
        marker: String,
        /// The line of the outer marker.
        outer_line: usize,
    },
    /// A marker has no end marker.
    #[error("`{marker}` has no `<!-- /telegraft -->`")]
    NoEnd {
        /// The text of the marker.
        marker: String,
    },
    /// A marker does not say which table, figure, section or value it wants.
    #[error("`{marker}` needs a name")]
    NoName {
        /// The text of the marker.
        marker: String,
    },
    /// There are no markers of this kind.
    #[error("there is no `telegraft:{kind}`; expected one of {known}")]
    UnknownKind {
        /// The word after `telegraft:`.
        kind: String,
        /// The kinds that exist, separated by commas.
        known: String,
    },
    /// The report has nothing with this name.
    #[error("there is no {item} `{name}`; {}", describe_known_names(known))]
    UnknownName {
        /// What the marker asks for, such as a table.
        item: String,
        /// The name in the marker.
        name: String,
        /// The names that exist.
        known: Vec<String>,
    },
    /// Several experiments have a figure or a section with this name.
    #[error("several experiments have a {item} `{name}`; {}", describe_keys(names))]
    AmbiguousName {
        /// What the marker asks for.
        item: String,
        /// The name in the marker.
        name: String,
        /// Its name in each experiment.
        names: Vec<String>,
    },
    /// A key fits several values.
    #[error("`{key}` fits {count} values; {}", describe_keys(keys))]
    AmbiguousKey {
        /// The key in the marker.
        key: String,
        /// The number of values.
        count: usize,
        /// The keys that fit only one of them.
        keys: Vec<String>,
    },
    /// The table shows another number in a cell than its CSV file has.
    #[error(
        "`{key}` has another number in the CSV file than in the table; use the column `{column}`"
    )]
    OtherNumberInCsv {
        /// The key in the marker.
        key: String,
        /// The column that has the table's number.
        column: String,
    },
    /// A key of the set-up names a setting that varies, or that its workload lacks.
    #[error("`{key}` has several values, or none; `set-up/WORKLOAD/COLUMN` takes one workload")]
    NotConstant {
        /// The key in the marker.
        key: String,
    },
    /// The results that the marker names cannot be read.
    #[error("the results in {} cannot be used: {reason}", path.display())]
    Results {
        /// The result directory.
        path: PathBuf,
        /// The error from reading the results.
        reason: String,
    },
    /// The name of a value is not of the form `TABLE/ROW/COLUMN`.
    #[error("`{key}` is not TABLE/ROW/COLUMN")]
    MalformedKey {
        /// The name.
        key: String,
    },
    /// The report has the figure, but its file was not written.
    #[error("there is no {}: `{command}` writes it", path.display())]
    NoFigureFile {
        /// The missing file.
        path: PathBuf,
        /// The command that writes it.
        command: String,
    },
}

fn describe_keys(keys: &[String]) -> String {
    if keys.is_empty() {
        return "no key tells them apart, so name one directory with `KEY from DIR`".to_owned();
    }
    let keys = keys.iter().map(|key| format!("`{key}`")).collect();
    format!("use one of these: {}", up_to(MAX_LISTED_NAMES, keys))
}

fn describe_known_names(names: &[String]) -> String {
    if names.is_empty() {
        return "the results have none".to_owned();
    }
    format!("there are {}", up_to(MAX_LISTED_NAMES, names.to_vec()))
}
