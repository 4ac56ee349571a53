//! Arranges a selection as a plot.
//!
//! | file | contents |
//! |---|---|
//! | `lines.rs` | which rows form which line, and what to select if there are too many |
//! | `sweep.rs` | metrics by a setting or by another metric |
//! | `cdf.rs` | distributions of latencies |
//! | `time.rs`, `seconds.rs` | single runs over time |
//! | `picture.rs`, `size.rs` | the user's texts and size, and the file |

pub(crate) mod cdf;
mod lines;
mod picture;
pub(crate) mod seconds;
mod size;
pub(crate) mod sweep;
pub(crate) mod time;

pub use size::Size;

/// The options of `telegraft plot`.
#[derive(Clone, Debug, Default)]
pub struct PlotLayout {
    /// A setting, a metric, or `time`.
    pub x: String,
    /// Whether the plot shows the distributions of latencies, in place of `x` and `y`.
    pub cdf: bool,
    /// The metrics; none for the main one.
    pub y: Vec<String>,
    /// The settings whose values get their own lines.
    pub series: Vec<String>,
    /// Whether numbers get bars, as names do.
    pub bars: bool,
    /// Whether x and y are logarithmic. By default, the values decide.
    pub log: Option<[bool; 2]>,
    /// The title inside the picture.
    pub title: Option<String>,
    /// Replaces the line that names the operation and the filters.
    pub subtitle: Option<String>,
    /// Replaces the name of the x axis.
    pub x_label: Option<String>,
    /// Replace the names of the y axes, if there are any.
    pub y_labels: Vec<String>,
    /// Replace the names of the series, if there are any.
    pub legend: Vec<String>,
    /// The size of the picture.
    pub size: Option<Size>,
    /// The output format.
    pub format: PlotFormat,
}

impl PlotLayout {
    pub(crate) fn allows_metric_as_x(&self) -> bool {
        !self.bars && !self.y.is_empty()
    }
}

/// The formats of a plot. Each parses from its file extension.
#[derive(Clone, Copy, Debug, Default, strum::EnumString)]
#[strum(ascii_case_insensitive)]
#[expect(missing_docs, reason = "the variants are the names of formats")]
pub enum PlotFormat {
    #[default]
    Svg,
    Pdf,
    Png,
    /// The points in place of a picture.
    Json,
}
