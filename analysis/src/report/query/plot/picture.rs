//! Applies the user's texts and size to any kind of plot, and writes its file.

use serde::Serialize;
use serde_json::Value;

use super::{PlotFormat, PlotLayout, Size};
use crate::input::op::Op;
use crate::plots::{Custom, Heading, MAX_EVENT_ROWS, PNG_SCALE, Plot, marked_label};
use crate::prose::join_non_empty;
use crate::report::document::{Note, Text, doubts};
use crate::report::query::dataset::{Annotations, SetUp};
use crate::report::query::selection::Selection;
use crate::report::query::{Output, QueryError};
use crate::report::wording::cells::heading;

/// Everything about a plot but its data.
pub(super) struct Picture<'a> {
    layout: &'a PlotLayout,
    pub(super) custom: Custom,
    pub(super) messages: Vec<String>,
    /// The subtitle with the short description of the experiment, and then those with fewer and
    /// fewer of its phrases. If none has room, the subtitle of `custom` stays, which has only the
    /// selection and the essentials.
    described_subtitles: Vec<String>,
    /// The last subtitles that a small plot tries: the selection with the essentials, and alone.
    short_subtitles: [String; 2],
    /// The offered load, for a plot without the description. It follows the other notes.
    offered_load: Option<String>,
    /// The notes on values that have a line of their own. They come last.
    footnotes: Vec<String>,
    legend_title: Option<String>,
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

const VIOLATION_WARNING: &str = "Warning: these results have a consistency violation.";

const SHORT_REASON: &str = "may be distorted";

/// Stands in a plot over time of a run that the results exclude.
pub(super) const INVALID_RUN_WARNING: &str = "Warning: includes an invalid run.";

/// Returns the subtitles that describe the experiment, from the whole one to the shortest.
fn described_subtitles(set_up: &SetUp, operation: Option<&Op>, essentials: &str) -> Vec<String> {
    let subtitle = |description| {
        let described = set_up.selection_after(description, operation);
        join_non_empty([described, essentials.to_owned()], "; ")
    };
    let descriptions = set_up.description.shortened(set_up.has_throughput);
    let mut subtitles: Vec<String> = descriptions.into_iter().map(subtitle).collect();
    if !set_up.remarks.is_empty() {
        let whole = join_non_empty([subtitles[0].clone(), set_up.remarks.join("; ")], "; ");
        subtitles.insert(0, whole);
    }
    subtitles
}

impl<'a> Picture<'a> {
    pub(super) fn new(
        layout: &'a PlotLayout,
        selection: &Selection<'_>,
        annotations: Annotations,
    ) -> Self {
        let mut messages = selection.warnings();
        let mut notes = [doubts::notes(&annotations.doubts), annotations.notes].concat();
        notes.extend(annotations.value_notes.iter().map(Note::text));
        messages.extend(notes.iter().map(Text::terminal));
        let mut set_up = annotations.set_up;
        let mut precision = annotations.precision;
        if layout.size.is_some_and(Size::is_small) {
            precision.truncate(1);
        }
        let has_description = !set_up.description.is_empty() || !precision.is_empty();
        set_up.remarks.extend(precision);
        let value_notes = annotations.value_notes.iter();
        let footnotes = value_notes.clone().filter_map(Note::footnote).collect();
        let in_subtitle = value_notes.filter(|note| note.footnote().is_none());
        let phrases = in_subtitle.filter_map(|note| note.short.clone());
        let essentials = join_non_empty(phrases.chain(annotations.essentials), "; ");
        let described_subtitles = if layout.subtitle.is_none() && has_description {
            described_subtitles(&set_up, annotations.operation.as_ref(), &essentials)
        } else {
            Vec::new()
        };
        let offered_load = set_up.description.offered_load(set_up.has_throughput);
        let selection = selection.scope_in_words(annotations.operation);
        let described = set_up.description.essentials();
        let with_essentials = join_non_empty([selection.clone(), essentials.clone()], "; ");
        let scope = join_non_empty([selection.clone(), described, essentials], "; ");
        let custom = Custom {
            title: layout.title.clone().unwrap_or_default(),
            subtitle: layout.subtitle.clone().unwrap_or(scope),
            warning: (annotations.has_violation).then(|| VIOLATION_WARNING.to_owned()),
            notes: doubts::footnote(&annotations.doubts).into_iter().collect(),
            marked_series: annotations.marked_lines,
            width: layout.size.map(|size| size.width),
            height: layout.size.map(|size| size.height),
            svg_size: layout.size.map(Size::in_svg),
            log: layout.log,
            is_standalone: true,
            ..Custom::default()
        };
        let is_marked = !annotations.doubts.is_empty();
        Picture {
            layout,
            custom,
            messages,
            described_subtitles,
            short_subtitles: [with_essentials, selection],
            offered_load: (!offered_load.is_empty()).then_some(offered_load),
            footnotes,
            legend_title: annotations
                .legend_title
                .filter(|_| layout.legend.is_empty()),
            short_note: is_marked.then(|| marked_label(SHORT_REASON, true)),
        }
    }

    pub(super) fn write(
        mut self,
        points: &[JsonPoint<'_>],
        draw: impl Fn(&Custom) -> Plot,
    ) -> Result<Output, QueryError> {
        let plot = match self.draw_described(&draw) {
            Some(plot) => plot,
            None => self.draw_within_size(&draw)?,
        };
        if self.custom.cuts_subtitle() {
            self.messages
                .push("--size leaves no room for the end of --subtitle.".to_owned());
        }
        if !plot.drawing.unlabelled_events.is_empty() {
            self.messages.push(format!(
                "The plot has no room to label these events: {}.",
                plot.drawing.unlabelled_events.join("; ")
            ));
        }
        let png_scale = self.layout.size.map_or(PNG_SCALE, |size| size.png_scale);
        Ok(Output {
            bytes: match self.layout.format {
                PlotFormat::Svg => plot.svg().into_bytes(),
                PlotFormat::Pdf => plot.pdf(),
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

    /// Draws the plot with its notes, and with as much of the description as leaves the data enough
    /// room. Returns `None` if even the shortest description takes too much.
    fn draw_described(&mut self, draw: impl Fn(&Custom) -> Plot) -> Option<Plot> {
        let mut custom = Custom {
            legend_title: self.legend_title.clone(),
            ..self.custom.clone()
        };
        custom.notes.extend_from_slice(&self.footnotes);
        for (nth, subtitle) in self.described_subtitles.iter().enumerate() {
            custom.subtitle.clone_from(subtitle);
            let plot = draw(&custom);
            let is_crowded =
                custom.is_crowded_by_notes() || custom.is_crowded_by_subtitle(plot.drawing.height);
            if !is_crowded && self.excess_percent(&plot).is_none() {
                self.custom = custom;
                return Some(plot);
            }
            if nth == 0 {
                self.messages.push(format!(
                    "The plot has no room for its whole set-up. Put it into your caption: {subtitle}."
                ));
            }
        }
        None
    }

    /// Draws the plot without the description, and drops further texts until it fits `--size`.
    fn draw_within_size(&mut self, draw: impl Fn(&Custom) -> Plot) -> Result<Plot, QueryError> {
        let mut plot = draw(&self.custom);
        if self.excess_percent(&plot).is_some() && self.layout.subtitle.is_none() {
            let scope = std::mem::take(&mut self.custom.subtitle);
            // The printed set-up says the same.
            if self.described_subtitles.is_empty() {
                self.leave_to_caption("the subtitle", "it", &scope);
            }
            plot = draw(&self.custom);
        }
        if self.layout.subtitle.is_some() {
            let offered = self.offered_load.iter();
            self.messages
                .extend(offered.map(|load| format!("Load: {load}.")));
        }
        let set_up_notes = [self.offered_load.as_slice(), &self.footnotes].concat();
        if !set_up_notes.is_empty() {
            let other_notes = self.custom.notes.len();
            self.custom.notes.extend(set_up_notes);
            let with_set_up_notes = draw(&self.custom);
            if self.lacks_room_for_notes(&with_set_up_notes) {
                let notes = self.custom.notes.split_off(other_notes).join("; ");
                self.leave_to_caption("the notes on the set-up", "them", &notes);
            } else {
                plot = with_set_up_notes;
            }
        }
        if self.lacks_room_for_notes(&plot) {
            plot = self.draw_with_short_note(&draw).unwrap_or(plot);
        }
        if self.excess_percent(&plot).is_some() {
            self.custom.allows_flat_panels = true;
            plot = draw(&self.custom);
        }
        if self.excess_percent(&plot).is_some() {
            self.custom.cuts_labels = true;
            plot = self.draw_with_fewer_event_rows(&draw);
        }
        if self.excess_percent(&plot).is_some() {
            self.custom.notes.clear();
            plot = self.draw_with_fewer_event_rows(&draw);
        }
        if let Some(percent) = self.excess_percent(&plot) {
            return Err(QueryError::Conflict(format!(
                "the plot does not fit --size: it needs at least {percent} % more height"
            )));
        }
        // The notes come first, and the selection gets the room that they leave.
        if self.custom.subtitle.is_empty() && self.layout.subtitle.is_none() {
            for subtitle in &self.short_subtitles {
                self.custom.subtitle.clone_from(subtitle);
                let with_subtitle = draw(&self.custom);
                if self.excess_percent(&with_subtitle).is_none() && !self.custom.cuts_subtitle() {
                    plot = with_subtitle;
                    break;
                }
                self.custom.subtitle.clear();
            }
        }
        if let Some(title) = self.legend_title.take() {
            self.custom.legend_title = Some(title.clone());
            let with_title = draw(&self.custom);
            if self.excess_percent(&with_title).is_none() {
                return Ok(with_title);
            }
            self.leave_to_caption("the legend's title", "it", title.trim_end_matches(':'));
        }
        Ok(plot)
    }

    /// Replaces the notes by the short one, unless they fit into the same rows of the legend.
    fn draw_with_short_note(&mut self, draw: impl Fn(&Custom) -> Plot) -> Option<Plot> {
        let short = Custom {
            notes: self.short_note.take().into_iter().collect(),
            ..self.custom.clone()
        };
        let plot = draw(&short);
        let saves_room = plot.drawing.height < draw(&self.custom).drawing.height;
        if !saves_room && !self.custom.is_crowded_by_notes() {
            return None;
        }
        self.leave_to_caption("the notes", "them", &self.custom.notes.join("; "));
        self.custom = short;
        Some(plot)
    }

    /// Gives the labels of events as many rows as `--size` allows, but at least one.
    fn draw_with_fewer_event_rows(&mut self, draw: impl Fn(&Custom) -> Plot) -> Plot {
        let mut rows = MAX_EVENT_ROWS;
        loop {
            self.custom.event_rows = Some(rows);
            let plot = draw(&self.custom);
            if rows == 1 || self.excess_percent(&plot).is_none() {
                return plot;
            }
            rows -= 1;
        }
    }

    fn leave_to_caption(&mut self, part: &str, pronoun: &str, text: &str) {
        self.messages.push(format!(
            "--size leaves no room for {part}. Put {pronoun} into your caption: {text}."
        ));
    }

    fn lacks_room_for_notes(&self, plot: &Plot) -> bool {
        self.excess_percent(plot).is_some() || self.custom.is_crowded_by_notes()
    }

    /// Returns by how much a plot is higher than `--size` allows.
    fn excess_percent(&self, plot: &Plot) -> Option<f64> {
        let allowed = self.custom.height?;
        let needed = plot.drawing.height;
        (needed > allowed + 0.5).then(|| ((needed / allowed - 1.0) * 100.0).ceil())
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
        let needed = match &names[..] {
            [_] => "only one name for this plot".to_owned(),
            _ => format!("one name for each of {names:?}"),
        };
        return Err(QueryError::Conflict(format!("{option} needs {needed}")));
    }
    for (name, new) in names.into_iter().zip(given) {
        name.clone_from(new);
    }
    Ok(())
}
