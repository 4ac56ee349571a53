//! Turns the result files of the load generator into reports.
//!
//! A report needs only the files of a result directory, which `telegraft_formats::results`
//! describes. So it can be made again later and on another machine.
//!
//! Each module uses only the modules that this table lists before it:
//!
//! | module | subject |
//! |---|---|
//! | `number`, [`stats`] | numbers as text, and statistics over trials |
//! | `lists`, `prose` | grouping items, and parts of sentences |
//! | `threads` | the threads for parallel work |
//! | `input` | reading result directories |
//! | `groups` | the trials of each configuration, and differences between configurations |
//! | `plots`, [`report`] | figures, tables and sentences |
//! | [`compare`], [`export`], [`write_up`] | comparisons, other formats, and a user's own text |
//!
//! # Entry points
//!
//! [`report::write`] and [`report::write_all`] write the report of one or several result directories,
//! as the example `write_reports` shows. What that example uses is stable. The other public items
//! serve the binary `telegraft`, and may change in any release.

pub mod compare;
pub mod export;
mod groups;
mod input;
mod lists;
mod number;
mod plots;
mod prose;
pub mod report;
pub mod stats;
mod threads;
pub mod write_up;

use std::io;
use std::path::{Path, PathBuf};

use telegraft_formats::results::{Problem, ResultsError};
pub use threads::start_threads;

/// No reader follows more experiments, and a mistaken wildcard must not fill the disk.
const MAX_EXPERIMENTS: usize = 250;

/// Why there is no report.
///
/// A missing or bad file is not a reason, because the report lists what it lacks. The exception is
/// a `runs.csv` that is not empty but has no readable run.
#[derive(Debug, thiserror::Error)]
pub enum AnalysisError {
    /// The directory does not exist, has no results, or cannot be written to.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// The report would replace a file that is not from a report.
    #[error("{} was not written by `telegraft report` and was not overwritten", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// The report would replace one with more runs, because some runs can no longer be read.
    #[error(
        "{problem}: the report in {} was not overwritten, because some of its runs are no longer fully \
         readable: {runs}", out.display()
    )]
    LosesRuns {
        /// The report's directory.
        out: PathBuf,
        /// The runs that would be lost.
        runs: String,
        /// The first bad line.
        problem: Problem,
    },
    /// Two experiments would have the same files and macros.
    #[error(
        "the names {one:?} and {other:?} would give the same files and macros, which have only \
         the first 40 letters and digits of a name, in Latin letters of one case: change one of them"
    )]
    SimilarNames {
        /// The earlier name.
        one: String,
        /// The later name.
        other: String,
    },
    /// The results have more experiments than one report or paper can have.
    #[error(
        "the results have {count} experiments, but at most {} are allowed: give fewer \
         directories, or join some with NAME=DIR,DIR",
        MAX_EXPERIMENTS
    )]
    TooManyExperiments {
        /// Their number.
        count: usize,
    },
    /// The author's text in a paper is about another main system than the results.
    #[error(
        "the paper was not changed, because with {system} as its main system the PDF would lose your \
         text in {passages}: give the same result directories as before, give --paper another \
         directory, or move that text out of its \\ifdefined"
    )]
    HidesPassages {
        /// The main system of the results.
        system: String,
        /// Each passage with its file and line.
        passages: String,
    },
    /// The file has no histogram in the HdrHistogram log format.
    #[error("{}: it has no histogram{reason}", path.display())]
    NoHistogram {
        /// The file.
        path: PathBuf,
        /// The first bad line in parentheses, or empty.
        reason: String,
    },
}

/// Returns a function that adds the action and the path to an error of the operating system.
fn io_failure(action: &'static str, path: &Path) -> impl Fn(io::Error) -> ResultsError {
    move |source| ResultsError::Io {
        action,
        path: path.to_owned(),
        source,
    }
}
