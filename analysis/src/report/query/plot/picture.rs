//! Applies the user's texts and size to any kind of plot, and writes its file.

use serde::Serialize;
use serde_json::Value;

use super::{PlotFormat, PlotLayout, Size};
use crate::lists::join_non_empty;
use crate::lists::text_if;
use crate::plots::{Custom, Heading, PNG_SCALE, Plot, marked_label};
use crate::report::document::{LoadNote, Text, doubts};
use crate::report::query::dataset::Annotations;
use crate::report::query::selection::Selection;
use crate::report::query::{Output, QueryError};
use crate::report::wording::cells::heading;

/// Everything about a plot but its data.
pub(super) struct Picture<'a> {
    layout: &'a PlotLayout,
    pub(super) custom: Custom,
    pub(super) messages: Vec<String>,
    /// They follow the other notes, and are the first to go if there is no room.
    load_notes: Vec<String>,
    /// Explains the marks in a plot that has no room for its notes.
    short_note: Option<String>,
}

#[derive(Serialize)]
struct JsonPlot<'a> {
    title: &'a str,
    subtitle: &'a str,
    points: &'a [JsonPoint<'a>],
    notes: &'a [String],
}

/// A point of a plot, as `--json` prints it.
#[derive(Serialize)]
pub(super) struct JsonPoint<'a> {
    /// The name of the y axis.
    pub(super) panel: &'a str,
    pub(super) series: &'a str,
    /// A number, or the name of a bar.
    pub(super) x: Value,
    /// `None` if it is unknown or beyond the timeout.
    pub(super) y: Option<f64>,
    pub(super) y_95: Option<(f64, f64)>,
}

impl<'a> JsonPoint<'a> {
    pub(super) fn new(
        panel: &'a str,
        series: &'a str,
        x: impl Into<Value>,
        y: Option<f64>,
    ) -> Self {
        JsonPoint {
            panel,
            series,
            x: x.into(),
            y,
            y_95: None,
        }
    }
}

const SHORT_REASON: &str = "may be distorted";

/// Stands in a plot over time of a run that the results exclude.
pub(super) const INVALID_RUN_WARNING: &str = "Warning: includes an invalid run.";

impl<'a> Picture<'a> {
    pub(super) fn new(
        layout: &'a PlotLayout,
        selection: &Selection<'_>,
        annotations: Annotations,
    ) -> Self {
        let mut messages = selection.warnings();
        let notes = [doubts::notes(&annotations.doubts), annotations.notes].concat();
        messages.extend(notes.iter().map(Text::terminal));
        messages.extend(annotations.load_notes.iter().map(LoadNote::sentence));
        let scope = selection.scope(annotations.operation);
        let scope = join_non_empty([scope, annotations.essentials.join("; ")], "; ");
        let custom = Custom {
            title: layout.title.clone().unwrap_or_default(),
            subtitle: layout.subtitle.clone().unwrap_or(scope),
            warning: if annotations.has_violation {
                Some("Warning: these results have a consistency violation.".to_owned())
            } else {
                None
            },
            notes: doubts::footnote(&annotations.doubts).into_iter().collect(),
            marked_series: annotations.marked_lines,
            width: layout.size.map(|size| size.width),
            height: layout.size.map(|size| size.height),
            allows_flat_panels: false,
            svg_size: layout.size.map(Size::in_svg),
            log: layout.log,
            is_standalone: true,
        };
        let is_marked = !annotations.doubts.is_empty();
        Picture {
            layout,
            custom,
            messages,
            load_notes: annotations
                .load_notes
                .iter()
                .map(LoadNote::phrase)
                .collect(),
            short_note: is_marked.then(|| marked_label(SHORT_REASON, true)),
        }
    }

    pub(super) fn write(
        mut self,
        points: &[JsonPoint<'_>],
        draw: impl Fn(&Custom) -> Plot,
    ) -> Result<Output, QueryError> {
        let mut plot = draw(&self.custom);
        if self.excess_percent(&plot).is_some() && self.layout.subtitle.is_none() {
            let scope = std::mem::take(&mut self.custom.subtitle);
            self.messages.push(format!(
                "--size leaves no room for the subtitle. Put it into your caption: {scope}."
            ));
            plot = draw(&self.custom);
        }
        if !self.load_notes.is_empty() {
            let other_notes = self.custom.notes.len();
            self.custom.notes.append(&mut self.load_notes);
            let with_load_notes = draw(&self.custom);
            if self.lacks_room_for_notes(&with_load_notes) {
                let notes = self.custom.notes.split_off(other_notes).join("; ");
                self.messages.push(format!(
                    "--size leaves no room for the notes on the load. Put them into your caption: {notes}."
                ));
            } else {
                plot = with_load_notes;
            }
        }
        if self.lacks_room_for_notes(&plot) && !self.custom.notes.is_empty() {
            let notes = std::mem::take(&mut self.custom.notes).join("; ");
            self.messages.push(format!(
                "--size leaves no room for the notes. Put them into your caption: {notes}."
            ));
            self.custom.notes.extend(self.short_note.take());
            plot = draw(&self.custom);
        }
        if self.excess_percent(&plot).is_some() {
            self.custom.allows_flat_panels = true;
            plot = draw(&self.custom);
        }
        if self.excess_percent(&plot).is_some() {
            self.custom.notes.clear();
            plot = draw(&self.custom);
        }
        if let Some(percent) = self.excess_percent(&plot) {
            return Err(QueryError::Conflict(format!(
                "the plot does not fit --size: it needs at least {percent} % more height"
            )));
        }
        let png_scale = self.layout.size.map_or(PNG_SCALE, |size| size.png_scale);
        Ok(Output {
            bytes: match self.layout.format {
                PlotFormat::Svg => plot.svg.into_bytes(),
                PlotFormat::Pdf => plot.pdf,
                PlotFormat::Png => plot.drawing.png(png_scale),
                PlotFormat::Json => {
                    let json = JsonPlot {
                        title: &plot.title,
                        subtitle: &self.custom.subtitle,
                        points,
                        notes: &self.messages,
                    };
                    (serde_json::to_string(&json).expect("a plot is valid JSON") + "\n")
                        .into_bytes()
                }
            },
            messages: self.messages,
        })
    }

    fn lacks_room_for_notes(&self, plot: &Plot) -> bool {
        self.excess_percent(plot).is_some() || self.custom.is_crowded_by_notes()
    }

    /// Returns by how much a plot is higher than `--size` allows.
    fn excess_percent(&self, plot: &Plot) -> Option<f64> {
        let allowed = self.custom.height?;
        let needed = plot.drawing.height;
        if needed > allowed + 0.5 {
            Some(((needed / allowed - 1.0) * 100.0).ceil())
        } else {
            None
        }
    }
}

impl PlotLayout {
    pub(super) fn heading(&self, default_title: &str) -> Heading {
        heading("plot", self.title.as_deref().unwrap_or(default_title))
    }

    pub(super) fn x_name(&self, default: &str) -> String {
        self.x_label.as_deref().unwrap_or(default).to_owned()
    }

    pub(super) fn rename_y<'n>(
        &self,
        names: impl IntoIterator<Item = &'n mut String>,
    ) -> Result<(), QueryError> {
        rename("--y-label", &self.y_labels, names.into_iter().collect())
    }

    pub(super) fn rename_series<'n>(
        &self,
        names: impl IntoIterator<Item = &'n mut String>,
    ) -> Result<(), QueryError> {
        rename("--legend", &self.legend, names.into_iter().collect())
    }
}

fn rename(option: &str, given: &[String], names: Vec<&mut String>) -> Result<(), QueryError> {
    if !given.is_empty() && given.len() != names.len() {
        return Err(QueryError::Conflict(format!(
            "{option} needs one name for each of {names:?}"
        )));
    }
    for (name, new) in names.into_iter().zip(given) {
        name.clone_from(new);
    }
    Ok(())
}

pub(super) fn with_unit(header: &str, unit: &str) -> String {
    header.to_owned() + &text_if(!unit.is_empty(), format!(" ({unit})"))
}
