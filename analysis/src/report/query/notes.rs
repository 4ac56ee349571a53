//! Writes the caption and notes of a table or plot: its operation, filters and flagged values.

use telegraft_formats::results::PositionRow;

use super::Filter;
use super::dataset::{Annotations, Condition, Dimension, Flag, MetricInfo, Row, label, partition};
use super::selection::Selection;
use crate::groups::metric::Metric;
use crate::input::op::{ALL, Op};
use crate::lists::{distinct, grouped_by, join_non_empty, up_to};
use crate::report::document::doubts::BASELINE;
use crate::report::document::text::one_line;
use crate::report::document::{Doubt, LoadNote, Text};
use crate::report::wording::election_timeouts;
use crate::report::wording::phrases::capitalized;

/// The most rows that a note names.
const MAX_NAMED: usize = 6;

/// A marked value.
struct Flagged<'m> {
    flag: Flag,
    row: Row,
    metric: &'m str,
}

impl Selection<'_> {
    fn rows_with_references(&self) -> Vec<Row> {
        let references = self.rows.iter().filter_map(|row| self.reference(*row));
        references.chain(self.rows.clone()).collect()
    }

    /// Returns what the commands print on stderr.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut rows = self.rows_with_references();
        rows.extend(&self.undrawn_rows);
        let mut warnings = self.dataset.warnings(&rows);
        warnings.extend_from_slice(&self.left_out);
        warnings
    }

    /// Names the operation and the filters: `all operations; replicas=3,5`. May be empty.
    pub(super) fn scope(&self, operation: Option<Op>) -> String {
        let operation = operation.map(|op| {
            if op == *ALL {
                "all operations".to_owned()
            } else {
                format!("op={op}")
            }
        });
        let filters = self.filters.iter().map(Filter::to_string);
        one_line(&join_non_empty(operation.into_iter().chain(filters), "; "))
    }

    /// Lists what all rows share, each setting once. A command lists only the subject, because its
    /// caption repeats the filters as they were typed.
    fn set_up(&self, annotations: &Annotations) -> Vec<String> {
        if !self.is_for_report {
            return phrases(&annotations.subject);
        }
        let named = [&annotations.subject[..], &annotations.shared_settings].concat();
        let mut items = phrases(&named);
        let filtered = self
            .filters
            .iter()
            .filter_map(|filter| self.dimension(&filter.setting).ok());
        for dimension in filtered {
            let name = Some(dimension.name.as_str());
            if named.iter().all(|condition| condition.dimension != name) {
                items.extend(self.common_value(dimension));
            }
        }
        if let Some(op) = &annotations.operation {
            items.push(format!("{op} operations"));
        }
        items
    }

    /// Returns `None` for several values, which the rows, an axis or the legend name already.
    fn common_value(&self, dimension: &Dimension) -> Option<String> {
        let levels = self.rows.iter().flat_map(|row| &dimension.levels[*row]);
        let is_lacking =
            |row: &Row| dimension.value(*row).is_none() && !self.dataset.is_null_system(*row);
        match distinct(levels.map(|level| level.prose.as_str()))[..] {
            [only] if self.rows.iter().any(is_lacking) => {
                Some(format!("{only} (where applicable)"))
            }
            [only] => Some(only.to_owned()),
            _ => None,
        }
    }

    /// Returns the caption and the notes. The `shown` dimensions name the rows that have flags.
    pub(super) fn annotate(&self, metrics: &[MetricInfo], shown: &[&Dimension]) -> Annotations {
        let mut annotations = self.dataset.annotate(&self.rows_with_references());
        let is_by_op = |metric: &MetricInfo| metric.run_metric.is_some_and(Metric::depends_on_op);
        if !metrics.is_empty() && !metrics.iter().any(is_by_op) {
            annotations.operation = None;
        }
        // With commas, "no CPU limit, fsync" could be read as "no fsync".
        let set_up = one_line(&join_non_empty(self.set_up(&annotations), "; "));
        if !set_up.is_empty() {
            let sentence = Text::plain(format!(" Set-up: {set_up}."));
            annotations.caption = annotations.caption.then(sentence);
        }
        let scope = self.scope(annotations.operation.clone());
        if !self.is_for_report && !scope.is_empty() {
            annotations.scope = Text::plain(format!(" Selection: {scope}."));
        }
        let mut flagged = self.flagged(metrics);
        for &row in &self.rows {
            let flags = self.flags(row, metrics);
            annotations.doubts.extend(doubts(row, &flags, shown));
        }
        flagged.retain(|value| value.flag.distortion().is_none());
        for same_flag in grouped_by(flagged, |value| value.flag) {
            annotations
                .notes
                .push(flag_note(&same_flag, metrics.len(), shown));
        }
        if metrics
            .iter()
            .any(|metric| metric.run_metric == Some(Metric::CatchUp))
        {
            annotations.notes.push(Text::plain(format!(
                "Catch-up times have a resolution of {} ms.",
                PositionRow::POLL_INTERVAL_MS
            )));
        }
        let mut run_metrics = metrics.iter().filter_map(|metric| metric.run_metric);
        // A plot over time has no list of metrics, and shows the outage as a gap.
        let shows_outage = metrics.is_empty() || run_metrics.any(election_timeouts::affect);
        if shows_outage
            && let Some(timeouts) = self.dataset.election_timeouts(&self.rows_with_references())
        {
            annotations
                .notes
                .push(Text::plain(capitalized(&timeouts) + "."));
            annotations.essentials.push(timeouts);
        }
        if let Some(note) = self.missing_reference_note() {
            annotations.notes.push(note);
        }
        annotations
    }

    /// Returns the notes on the load behind the values and their references.
    pub(super) fn load_notes(&self, metrics: &[MetricInfo], shown: &[&Dimension]) -> Vec<LoadNote> {
        self.dataset
            .load_notes(&self.rows_with_references(), metrics, shown)
    }

    /// Returns the flags of the values that a row has. Without metrics, as in a plot over time,
    /// returns its distortions.
    pub(super) fn flags(&self, row: Row, metrics: &[MetricInfo]) -> Vec<Flag> {
        if metrics.is_empty() {
            let distortions = self.dataset.distortions(row).into_iter();
            return distortions.map(Flag::Distorted).collect();
        }
        let readings = metrics
            .iter()
            .filter_map(|metric| self.ratio_or_value(row, metric))
            .filter(|reading| {
                reading.estimate.is_some() || reading.flags.contains(&Flag::BeyondTimeout)
            });
        readings.flat_map(|reading| reading.flags).collect()
    }

    fn flagged<'m>(&self, metrics: &'m [MetricInfo]) -> Vec<Flagged<'m>> {
        let mut flagged = Vec::new();
        for &row in &self.rows {
            for metric in metrics {
                let flags = self.ratio_or_value(row, metric).unwrap_or_default().flags;
                let metric = metric.name.as_str();
                flagged.extend(flags.into_iter().map(|flag| Flagged { flag, row, metric }));
            }
        }
        flagged
    }

    /// Says which values the `implied` dimensions have for each value of the `shown` ones.
    pub(super) fn implied_values_note(
        &self,
        implied: &[&Dimension],
        shown: &[&Dimension],
    ) -> Option<Text> {
        let rows = partition(&self.rows, shown).into_iter().map(|part| part[0]);
        let rows = rows.filter(|row| !label(*row, implied).is_empty());
        let sentences: Vec<String> = rows
            .map(|row| format!("{}: {}.", label(row, shown), label(row, implied)))
            .collect();
        if sentences.is_empty() {
            return None;
        }
        Some(Text::plain(sentences.join(" ")))
    }
}

fn phrases(conditions: &[Condition]) -> Vec<String> {
    conditions
        .iter()
        .map(|condition| condition.phrase.clone())
        .collect()
}

/// Returns the doubts among the flags of a row's value. The `shown` dimensions name the row.
pub(super) fn doubts(row: Row, flags: &[Flag], shown: &[&Dimension]) -> Vec<Doubt> {
    let doubt = |flag: &Flag| {
        Some(Doubt {
            distortion: flag.distortion()?,
            subject: match flag {
                Flag::DistortedReference(_) => BASELINE.to_owned(),
                _ => one_line(&label(row, shown)),
            },
        })
    };
    flags.iter().filter_map(doubt).collect()
}

/// Explains the values that have the same flag: `Too few samples (p99): 1 client; 2 clients.`
fn flag_note(values: &[Flagged<'_>], metric_count: usize, shown: &[&Dimension]) -> Text {
    let mut note = match values[0].flag {
        // An operation that failed ranks as the slowest, however early it failed.
        Flag::BeyondTimeout => "Failed or beyond the timeout".to_owned(),
        flag => capitalized(&flag.to_string()),
    };
    let metrics = distinct(values.iter().map(|value| value.metric));
    if metrics.len() < metric_count {
        note += &format!(" ({})", metrics.join(", "));
    }
    if !shown.is_empty() {
        let rows = distinct(values.iter().map(|value| value.row));
        let names = rows.iter().map(|row| label(*row, shown)).collect();
        note += &format!(": {}", up_to(MAX_NAMED, names));
    }
    Text::warning(note + ".")
}
