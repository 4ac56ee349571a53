//! Applies the size, titles and scales that a user chooses with `telegraft plot`.

use super::canvas::{Canvas, WIDTH};
use super::legend::{Legend, Symbol};
use super::scale::Scale;
use super::text::{FontStyle, LINE_HEIGHT, fit, float, width, wrap, wrap_whole};
use super::{Drawing, REPORT_PRODUCER, marked_label};
use crate::prose::text_if;

/// The minimum height of a panel in a plot of a given size, in pixels.
const MIN_PANEL_HEIGHT: f64 = 60.0;

/// The same if the plot would otherwise lose its marks, or not fit at all. It has room for three
/// labels on the vertical axis.
const MIN_FLAT_PANEL_HEIGHT: f64 = 40.0;

/// The largest share of a given height that the notes may take, so that the data keep most of it.
const MAX_NOTES_SHARE: f64 = 0.25;

/// The same for the subtitle and the notes together.
const MAX_TEXT_SHARE: f64 = 0.35;

/// The choices of `telegraft plot`. The plots of a report have the default.
#[derive(Clone, Debug, Default)]
pub(crate) struct Custom {
    /// The title inside the picture. May be empty.
    pub(crate) title: String,
    /// The line below the title. May be empty.
    pub(crate) subtitle: String,
    /// The first entry of a legend, which names its settings.
    pub(crate) legend_title: Option<String>,
    /// A warning at the end of the legend.
    pub(crate) warning: Option<String>,
    /// Explanations of marks, which follow the warning.
    pub(crate) notes: Vec<String>,
    /// The indexes of the series whose names get a dagger.
    pub(crate) marked_series: Vec<usize>,
    /// The plot's width, in pixels.
    pub(crate) width: Option<f64>,
    /// The plot's height, in pixels. It is exceeded if the panels would have no room.
    pub(crate) height: Option<f64>,
    /// Whether the panels may be flatter than usual, to keep that height.
    pub(crate) allows_flat_panels: bool,
    /// Whether long labels are cut instead of wrapped, to keep that height.
    pub(crate) cuts_labels: bool,
    /// The most rows for the labels of events, if that height needs a limit.
    pub(crate) event_rows: Option<usize>,
    /// The width and the height of the SVG, with their unit.
    pub(crate) svg_size: Option<[String; 2]>,
    /// Whether x and y are logarithmic. By default, the values decide.
    pub(crate) log: Option<[bool; 2]>,
    /// Whether the plot is not part of a report, so that no report replaces its file.
    pub(crate) is_standalone: bool,
}

/// The titles and the legend above the panels.
pub(super) struct Header {
    title: Vec<String>,
    subtitle: Vec<String>,
    legend: Legend,
    pub(super) width: f64,
}

impl Custom {
    /// Whether the x axis is logarithmic; `None` if the user did not choose.
    pub(super) fn log_x(&self) -> Option<bool> {
        self.log.map(|[x, _]| x)
    }

    /// Whether the y axis is logarithmic; `None` if the user did not choose.
    pub(super) fn log_y(&self) -> Option<bool> {
        self.log.map(|[_, y]| y)
    }

    /// `entries` must begin with the series.
    pub(super) fn header(&self, mut entries: Vec<(Symbol, String)>) -> Header {
        let width = self.width.unwrap_or(WIDTH);
        for (nth, (_, label)) in entries.iter_mut().enumerate() {
            *label = marked_label(label, self.marked_series.contains(&nth));
        }
        entries.retain(|(_, label)| !label.is_empty());
        if let Some(title) = self.legend_title.as_ref().filter(|_| !entries.is_empty()) {
            entries.insert(0, (Symbol::None, title.clone()));
        }
        for text in self.warning.iter().chain(&self.notes) {
            entries.push((Symbol::None, text.clone()));
        }
        Header {
            title: wrap(&self.title, self.text_width(), FontStyle::Bold),
            subtitle: self.subtitle_lines(),
            legend: Legend::within(width, entries),
            width,
        }
    }

    /// Whether the notes would take too much of a given height.
    pub(crate) fn is_crowded_by_notes(&self) -> bool {
        self.height
            .is_some_and(|height| self.notes_height() > MAX_NOTES_SHARE * height)
    }

    /// Whether the subtitle and the notes would take too much of a plot with this height.
    pub(crate) fn is_crowded_by_subtitle(&self, height: f64) -> bool {
        text_height(&self.subtitle_lines()) + self.notes_height() > MAX_TEXT_SHARE * height
    }

    /// Whether the subtitle loses its end. Only a user's own can: a description is shortened
    /// phrase by phrase before any label is cut.
    pub(crate) fn cuts_subtitle(&self) -> bool {
        self.subtitle_lines() != wrap_whole(&self.subtitle, self.text_width())
    }

    fn subtitle_lines(&self) -> Vec<String> {
        if self.cuts_labels {
            wrap(&self.subtitle, self.text_width(), FontStyle::Normal)
        } else {
            wrap_whole(&self.subtitle, self.text_width())
        }
    }

    fn text_width(&self) -> f64 {
        self.width.unwrap_or(WIDTH) - 4.0
    }

    fn notes_height(&self) -> f64 {
        let entries = self.notes.iter().map(|note| (Symbol::None, note.clone()));
        Legend::within(self.width.unwrap_or(WIDTH), entries.collect()).height
    }

    /// Returns the height of each of `rows` panels, if the plot's height is given. Everything but
    /// the panels is `reserved` pixels high.
    pub(super) fn panel_height(&self, reserved: f64, rows: usize) -> Option<f64> {
        let min_height = if self.allows_flat_panels {
            MIN_FLAT_PANEL_HEIGHT
        } else {
            MIN_PANEL_HEIGHT
        };
        Some(((self.height? - reserved) / float(rows)).max(min_height))
    }

    /// Whether a given height is so small that `rows` stacked panels should share one x axis.
    pub(super) fn is_short_of_height(&self, reserved: f64, rows: usize) -> bool {
        self.panel_height(reserved, rows)
            .is_some_and(|height| height < 2.0 * MIN_PANEL_HEIGHT)
    }

    pub(super) fn finish(&self, canvas: Canvas) -> Drawing {
        let producer = if self.is_standalone {
            "telegraft plot"
        } else {
            REPORT_PRODUCER
        };
        Drawing {
            svg_size: self.svg_size.clone(),
            ..canvas.finish(producer)
        }
    }
}

impl Header {
    pub(super) fn height(&self) -> f64 {
        text_height(&self.title) + text_height(&self.subtitle) + self.legend.height
    }

    /// Returns a canvas with the header at its top.
    pub(super) fn canvas(&self, height: f64) -> Canvas {
        let canvas = Canvas::sized(self.width, height);
        canvas.lines((2.0, 12.0), &self.title, FontStyle::Bold);
        let top = text_height(&self.title);
        canvas.lines((2.0, top + 12.0), &self.subtitle, FontStyle::Normal);
        self.legend
            .draw(&canvas, top + text_height(&self.subtitle) + 2.0);
        canvas
    }
}

fn text_height(lines: &[String]) -> f64 {
    float(lines.len()) * (LINE_HEIGHT + 4.0)
}

/// Appends `[log]` to the name of a logarithmic axis. This mark survives if the name is cut to
/// `max_width`, and suits a name in any language.
pub(super) fn axis_name(name: &str, scale: &Scale, max_width: f64) -> String {
    let mark = text_if(scale.is_log(), " [log]");
    fit(name, max_width - width(&mark)) + &mark
}
