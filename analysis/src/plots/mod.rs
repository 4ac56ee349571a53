//! Draws plots as SVG, PDF and PNG from plain numbers, without touching files.
//!
//! Each plot has its own module with its input: [`percentiles`], [`sweep`], [`bars`], [`timeline`],
//! [`faults`], [`stages`], [`cumulative`], [`search`], [`floor`], [`trend`] and [`lag`].
//! The names of the inputs contain their units.
//! Unknown values are `None`; numbers that are not finite count as unknown. Every input can be
//! drawn: an empty plot says that there is no data.
//!
//! A plot is drawn once, on a [`canvas::Canvas`]. It records the elements of `drawing.rs`, from
//! which `svg.rs`, `pdf.rs` and `png.rs` write the formats. In the SVG, a mark has a tooltip with
//! its value.
//!
//! A [`Plot::svg`] works alone or within an HTML page. Its colours adapt to light and dark pages;
//! pages can set their own colours through the variables that `style::sheet` names. A [`Colour`]
//! has one meaning in all plots of a report. Series also differ in markers and dashes, so that
//! readers need not see colours. Equal inputs produce equal bytes.

mod canvas;
mod custom;
mod drawing;
mod footnote;
mod legend;
mod panel;
mod pdf;
mod png;
mod scale;
mod stack;
mod style;
pub(crate) mod svg;
mod text;
mod time;

pub(crate) mod bars;
pub(crate) mod cumulative;
pub(crate) mod faults;
pub(crate) mod floor;
pub(crate) mod lag;
pub(crate) mod names;
pub(crate) mod percentiles;
pub(crate) mod replica_lanes;
pub(crate) mod search;
pub(crate) mod stages;
pub(crate) mod sweep;
pub(crate) mod timeline;
pub(crate) mod trend;

use std::fmt;

pub(crate) use canvas::WIDTH;
pub(crate) use custom::Custom;
pub(crate) use drawing::{Drawing, PIXELS_PER_CM};
pub(crate) use footnote::marked_label;
pub(crate) use legend::MAX_SERIES;
pub(crate) use png::PNG_SCALE;
pub(crate) use style::Colour;
pub(crate) use time::MAX_EVENT_ROWS;

use crate::number::all_digits;

#[cfg(test)]
mod gallery;
#[cfg(test)]
mod tests;

/// The class of the root element. It identifies the plots of earlier reports.
pub(crate) const SVG_CLASS: &str = "telegraft-plot";

/// The producer in the properties of a PDF or PNG. It identifies the plots of earlier reports.
pub(crate) const REPORT_PRODUCER: &str = "telegraft report";

/// The most lines in a panel that readers can tell apart.
pub(crate) const MAX_LINES: usize = 6;

/// The most panels of a plot. More would fill several pages, and their PNG much memory.
pub(crate) const MAX_PANELS: usize = 24;

/// A drawn plot.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Plot {
    /// The name of the file without `.svg`: lower-case ASCII letters, digits, `_` and dashes. The
    /// ids in the SVG begin with it, so plots on one page need different names.
    pub(crate) name: String,
    pub(crate) title: String,
    /// The first sentence says what the plot shows, and the others give its data. The SVG contains
    /// this text, too.
    pub(crate) alt: String,
    /// Complete sentences that readers need to understand the plot: how it was drawn, and what was
    /// left out. May be empty.
    pub(crate) caption: String,
    /// The source of the SVG, the PDF and the PNG, which are rendered only on demand.
    pub(crate) drawing: Drawing,
}

impl Plot {
    pub(crate) fn svg(&self) -> String {
        svg::svg(&self.drawing, &self.name, &self.title, &self.alt)
    }

    /// Returns the same plot in light colours, for papers.
    pub(crate) fn pdf(&self) -> Vec<u8> {
        pdf::pdf(&self.drawing, &self.title, &self.alt)
    }
}

/// The name and title of a plot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Heading {
    /// The name of the file. Characters that a file name cannot contain become dashes, followed by
    /// a hash that keeps different names different.
    pub(crate) name: String,
    pub(crate) title: String,
}

/// A latency percentile.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Latency {
    /// A known latency, in milliseconds.
    Ms(f64),
    /// Unknown because too many operations failed (`>timeout` in the files).
    BeyondTimeout,
    /// Nothing was measured, or the files do not contain it.
    Unknown,
}

impl Latency {
    /// The latency in milliseconds, if it is a finite number.
    fn ms(self) -> Option<f64> {
        match self {
            Latency::Ms(ms) => text::finite(ms),
            Latency::BeyondTimeout | Latency::Unknown => None,
        }
    }
}

impl fmt::Display for Latency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Latency::Ms(ms) => write!(f, "{} ms", text::three_digits(*ms)),
            Latency::BeyondTimeout => f.write_str("beyond the timeout"),
            Latency::Unknown => f.write_str("unknown"),
        }
    }
}

/// An event during a run.
#[derive(Clone, Debug)]
pub(crate) struct Mark {
    /// Seconds since the measurement began.
    pub(crate) at_s: f64,
    pub(crate) label: String,
    /// Replaces the label in a plot that has no room for all labels.
    pub(crate) short_label: Option<String>,
    /// Whether the suite chose its time, unlike that of a new leader or a checkpoint.
    pub(crate) is_planned: bool,
    pub(crate) kind: MarkKind,
}

impl Mark {
    fn long_text(&self) -> &str {
        &self.label
    }

    fn short_text(&self) -> &str {
        self.short_label.as_deref().unwrap_or(&self.label)
    }

    /// For example `kill replica 1 at 2 s`.
    fn with_time(&self) -> String {
        format!("{} at {} s", self.label, all_digits(self.at_s))
    }
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum MarkKind {
    /// The beginning or the end of an injected fault.
    Fault,
    /// A new leader.
    Leader,
}

impl Heading {
    fn plot(&self, canvas: canvas::Canvas, alt: String, caption: &[String]) -> Plot {
        self.plot_drawing(canvas.finish(REPORT_PRODUCER), alt, caption)
    }

    fn plot_drawing(&self, drawing: Drawing, alt: String, caption: &[String]) -> Plot {
        Plot {
            drawing,
            name: text::slug(&self.name),
            title: self.title.clone(),
            alt,
            caption: caption.join(" "),
        }
    }
}
