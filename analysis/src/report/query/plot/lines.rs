//! Decides which rows form which line, and splits a plot that has too many.

use std::cmp::Reverse;

use crate::lists::distinct;
use crate::plots::MAX_SERIES;
use crate::report::document::OutputKind;
use crate::report::document::text::one_line;
use crate::report::query::command::where_options;
use crate::report::query::dataset::{
    Annotations, Dimension, DimensionKind, MetricInfo, Row, label, partition,
};
use crate::report::query::selection::Selection;
use crate::report::query::{Filter, QueryError};

/// The lines of a plot, or its series of bars.
pub(super) struct Lines<'a> {
    /// The rows of each line.
    pub(super) rows: Vec<Vec<Row>>,
    /// The dimension along which a line runs.
    pub(super) along: Option<&'a Dimension>,
    /// The dimensions of `--series`.
    series: Vec<&'a Dimension>,
    /// The other dimensions that tell the lines apart.
    other_dimensions: Vec<&'a Dimension>,
    /// The dimensions that follow from the `subjects`. The legend leaves them out.
    implied: Vec<&'a Dimension>,
    subjects: Vec<&'a Dimension>,
}

/// Splits a crowded selection by the values of one dimension.
pub(super) struct Cut<'a> {
    dimension: &'a Dimension,
    pieces: Vec<Vec<Row>>,
}

/// A part of a selection that makes a readable plot.
pub(crate) struct Part {
    pub(crate) filters: Vec<Filter>,
    row_count: usize,
}

/// Whether two of a user's labels change together, so that a line for each value would be one
/// point.
fn are_confounded_labels(one: &Dimension, other: &Dimension, rows: &[Row]) -> bool {
    one.setting.is_none()
        && other.setting.is_none()
        && one.follows_from(&[other], rows)
        && other.follows_from(&[one], rows)
}

/// Returns the dimensions besides the `chosen` ones that may tell lines apart. The length of trials
/// splits no line, but is still named if the lines are separate anyway.
fn line_dimensions<'a>(
    selection: &Selection<'a>,
    chosen: &[&'a Dimension],
    series: &[&'a Dimension],
) -> Vec<&'a Dimension> {
    let line_count =
        |others: &[&Dimension]| partition(&selection.rows, &[series, others].concat()).len();
    let all = selection.other_varying_dimensions(chosen);
    let fewer = selection.dimensions_besides_trial_length(chosen);
    if line_count(&fewer) < line_count(&all) {
        fewer
    } else {
        all
    }
}

impl<'a> Lines<'a> {
    pub(super) fn new(
        selection: &Selection<'a>,
        series: &[&'a Dimension],
        along: Option<&'a Dimension>,
    ) -> Self {
        let chosen = [along.as_slice(), series].concat();
        let mut subjects = chosen.clone();
        subjects.retain(|dimension| dimension.kind == DimensionKind::Subject);
        let mut other_dimensions = Vec::new();
        let mut implied = Vec::new();
        for dimension in line_dimensions(selection, &chosen, series) {
            if dimension.kind == DimensionKind::Subject {
                subjects.push(dimension);
                other_dimensions.push(dimension);
            } else if dimension.kind != DimensionKind::OfWorkload
                && dimension.follows_from(&subjects, &selection.rows)
            {
                implied.push(dimension);
            } else if let Some(along) = along
                && are_confounded_labels(along, dimension, &selection.rows)
            {
                subjects.push(along);
                implied.push(dimension);
            } else {
                other_dimensions.push(dimension);
            }
        }
        Lines {
            rows: selection.lines(&[series, &other_dimensions].concat(), along.as_slice()),
            along,
            series: series.to_vec(),
            other_dimensions,
            implied,
            subjects,
        }
    }

    /// Gives each row a line of its own.
    pub(super) fn one_per_row(
        selection: &mut Selection<'a>,
        series: &[String],
    ) -> Result<Self, QueryError> {
        let series = selection.choose_dimensions(series)?;
        let find_cut = |part: &Selection<'a>| Lines::new(part, &series, None).cut(MAX_SERIES);
        require_single_part(&readable_parts(selection, &find_cut))?;
        Ok(Lines::new(selection, &series, None))
    }

    /// Returns the dimensions that tell the lines, or their points, apart.
    pub(super) fn named_dimensions(&self) -> Vec<&'a Dimension> {
        [&self.legend_dimensions(), self.along.as_slice()].concat()
    }

    pub(super) fn legend_dimensions(&self) -> Vec<&'a Dimension> {
        [&self.series[..], &self.other_dimensions].concat()
    }

    /// For example `engine, batching:`; `None` if the names of the lines explain themselves.
    fn legend_title(&self) -> Option<String> {
        let dimensions = self.legend_dimensions();
        let first_rows = self.rows.iter().map(|line| line[0]);
        let mut levels =
            first_rows.flat_map(|row| dimensions.iter().flat_map(move |one| &one.levels[row]));
        if levels.all(|level| level.is_self_explanatory) {
            return None;
        }
        let names: Vec<&str> = dimensions.iter().map(|one| one.name.as_str()).collect();
        Some(one_line(&names.join(", ")) + ":")
    }

    /// Names the lines. If several further settings vary, a name has only those that differ from
    /// their defaults.
    pub(super) fn names(&self) -> Vec<String> {
        let short: Vec<String> = self
            .rows
            .iter()
            .map(|line| self.short_name(line[0]))
            .collect();
        if self.other_dimensions.len() > 1 && distinct(&short).len() == short.len() {
            return short;
        }
        self.rows
            .iter()
            .map(|line| self.name(line[0], &self.other_dimensions))
            .collect()
    }

    fn short_name(&self, row: Row) -> String {
        let mut non_default = self.other_dimensions.clone();
        non_default.retain(|dimension| dimension.non_default(row).is_some());
        self.name(row, &non_default)
    }

    fn name(&self, row: Row, other_dimensions: &[&Dimension]) -> String {
        match label(row, &[&self.series, other_dimensions].concat()) {
            name if name.is_empty() && self.rows.len() > 1 => "default".to_owned(),
            name => name,
        }
    }

    pub(super) fn annotate(
        &self,
        selection: &Selection<'_>,
        metrics: &[MetricInfo],
    ) -> Annotations {
        let shown = self.named_dimensions();
        let mut annotations = selection.annotate(metrics, &shown);
        annotations.set_up = selection.set_up(metrics, &shown);
        annotations.value_notes = selection
            .shown(&selection.rows, metrics, &shown)
            .notes(OutputKind::Plot);
        annotations.legend_title = self.legend_title();
        for (nth, line) in self.rows.iter().enumerate() {
            let flags = selection.flags(line[0], metrics);
            if flags.iter().any(|flag| flag.distortion().is_some()) {
                annotations.marked_lines.push(nth);
            }
        }
        // A report's caption always has the description, which gives the values of all settings.
        let is_described = selection.is_for_report
            && !annotations.set_up.description.is_empty()
            && self.implied.iter().all(|one| one.result_key().is_some());
        if !is_described {
            let note = selection.implied_values_note(&self.implied, &self.subjects);
            annotations.notes.extend(note);
        }
        annotations
    }

    /// Returns a cut if there are more than `max_lines` lines. It cuts a dimension of `--series`
    /// only if no other dimension varies.
    pub(super) fn cut(&self, max_lines: usize) -> Option<Cut<'a>> {
        if self.rows.len() <= max_lines {
            return None;
        }
        let rows = self.rows.concat();
        let mut dimensions = self.other_dimensions.iter().chain(&self.series).copied();
        let dimension = dimensions.find(|dimension| dimension.values(&rows).len() > 1)?;
        let pieces = partition(&rows, &[dimension]);
        // A piece for each value would leave a single line in each plot.
        if pieces.len() == self.rows.len() {
            return Cut::in_halves(dimension, &rows);
        }
        Some(Cut { dimension, pieces })
    }
}

impl<'a> Cut<'a> {
    /// Returns `None` if the rows have a single value.
    pub(super) fn in_halves(dimension: &'a Dimension, rows: &[Row]) -> Option<Self> {
        let values = partition(rows, &[dimension]);
        let (first, second) = values.split_at(values.len().div_ceil(2));
        let pieces = vec![first.concat(), second.concat()];
        if second.is_empty() {
            return None;
        }
        Some(Cut { dimension, pieces })
    }
}

/// Cuts a selection until `find_cut` finds each part readable.
pub(super) fn readable_parts<'a>(
    selection: &Selection<'a>,
    find_cut: &dyn Fn(&Selection<'a>) -> Option<Cut<'a>>,
) -> Vec<Part> {
    let Some(Cut { dimension, pieces }) = find_cut(selection) else {
        return vec![Part {
            filters: Vec::new(),
            row_count: selection.rows.len(),
        }];
    };
    let mut parts = Vec::new();
    let mut piece = selection.clone();
    for rows in pieces {
        let filter = dimension.filter(&rows);
        piece.rows = rows;
        for mut part in readable_parts(&piece, find_cut) {
            // A later cut of the same dimension is narrower.
            if part
                .filters
                .iter()
                .all(|later| later.setting != filter.setting)
            {
                part.filters.insert(0, filter.clone());
            }
            parts.push(part);
        }
    }
    parts
}

/// Refuses a plot that needs several parts, and suggests the largest.
pub(super) fn require_single_part(parts: &[Part]) -> Result<(), QueryError> {
    match parts.iter().min_by_key(|part| Reverse(part.row_count)) {
        Some(largest) if parts.len() > 1 => {
            Err(QueryError::Crowded(where_options(&largest.filters)))
        }
        _ => Ok(()),
    }
}
