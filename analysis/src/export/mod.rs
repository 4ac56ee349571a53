//! Exports results for other tools: percentile distributions for HdrHistogram's plotter, and JSON.
//!
//! | file | contents |
//! |---|---|
//! | `distribution.rs` | latencies by percentile, in the text format of HdrHistogram |
//! | `percentiles.rs` | these files for result directories, and for any HdrHistogram log |

mod distribution;
mod percentiles;

use std::path::PathBuf;

pub use percentiles::{Exported, hdr_percentiles};
#[doc(hidden)]
pub use percentiles::{FileNames, LogDistributions, LogTag, hdr_percentiles_of_log};

use crate::{AnalysisError, report};

/// Returns the whole report of the result directories `paths` as JSON.
///
/// `docs/json.md` describes every key.
///
/// # Errors
/// If a directory cannot be read, or a `runs.csv` is not empty but has no readable run.
pub fn json(paths: &[PathBuf]) -> Result<String, AnalysisError> {
    report::draft(paths)?.json()
}
