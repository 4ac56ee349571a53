//! `telegraft table` and `telegraft plot`: a selection of the results, arranged as the user asks.
//!
//! | file | contents |
//! |---|---|
//! | `dataset.rs` | rows with settings and metrics, from any source |
//! | `results/` | Telegraft's own results as such rows |
//! | `selection.rs` | filters, and the settings that keep different configurations apart |
//! | `reference.rs` | the ratios of `--relative-to` |
//! | `notes.rs` | what readers must know about a selection |
//! | `table.rs`, `plot/` | the layouts |
//! | `metric_rows.rs` | a table with its metrics in the rows |
//! | `saved.rs` | the mark by which a report leaves a user's saved table alone |
//! | `renames.rs` | a user's own names for the values and headings of a table |
//! | `view.rs`, `command.rs` | the same for a report, with the command that shows the same values |

pub(crate) mod command;
pub(crate) mod dataset;
mod metric_rows;
mod notes;
pub(super) mod plot;
mod reference;
mod renames;
pub(super) mod results;
mod saved;
pub(super) mod selection;
pub(super) mod table;
mod view;

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

pub use plot::{PlotFormat, PlotLayout, Size};
pub use renames::Rename;
pub(crate) use results::{MAX_RATE, Results};
pub use saved::{is_saved_svg, is_saved_table, marked_as_saved};
pub use table::{TableFormat, TableLayout};
use telegraft_import::Choices;
pub(crate) use view::View;

use super::document::text::one_line;
use crate::AnalysisError;

/// What to read, and which part of it to show.
#[derive(Clone, Debug, Default)]
pub struct Query {
    /// Result directories, or a user's CSV files. `NAME=FILE,FILE` gives files a label.
    pub paths: Vec<PathBuf>,
    /// How to read a user's CSV files; `None` for Telegraft's own results.
    pub choices: Option<Choices>,
    /// A configuration must match all of these.
    pub filters: Vec<Filter>,
    /// The setting and value of the reference for ratios.
    pub relative_to: Option<Filter>,
    /// Whether confidence intervals are left out.
    pub without_intervals: bool,
}

/// `SETTING=VALUE`. Commas separate alternative values.
#[derive(Clone, Debug)]
pub struct Filter {
    pub(crate) setting: String,
    pub(crate) values: String,
}

impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.setting, self.values)
    }
}

impl FromStr for Filter {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Filter, Self::Err> {
        let parts = text.split_once('=');
        let (setting, values) =
            parts.ok_or("write SETTING=VALUE, such as replicas=3 or rtt=0ms,20ms")?;
        Ok(Filter {
            setting: setting.trim().to_owned(),
            values: values.trim().to_owned(),
        })
    }
}

/// Why a query has no output.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// The input cannot be read.
    #[error(transparent)]
    Input(#[from] AnalysisError),
    /// A name or value is not in the selected results.
    #[error("the selected results have no {kind} {given:?}. They have: {}", one_line(&valid.join(", ")))]
    Unknown {
        /// `setting`, `metric`, or the name of a setting.
        kind: String,
        /// What the user wrote.
        given: String,
        /// The alternatives.
        valid: Vec<String>,
    },
    /// The plot has too many lines or bars. The field has the options that resolve it.
    #[error(
        "the plot would have too many lines or bars to be readable, and different configurations are never averaged. Select fewer, for example with:\n  {0}"
    )]
    Crowded(String),
    /// The options contradict each other or the results.
    #[error("{0}")]
    Conflict(String),
}

/// A table, a plot or a list.
#[derive(Debug)]
pub struct Output {
    /// The content of its file.
    pub bytes: Vec<u8>,
    /// The warnings and notes that the content does not have.
    pub messages: Vec<String>,
}
