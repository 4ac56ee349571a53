//! Writes the caption and notes of a table or plot: its operation, filters and flagged values.

use super::Filter;
use super::dataset::{Annotations, Dimension, Flag, MetricInfo, Row, SetUp, label, partition};
use super::results::OP;
use super::selection::Selection;
use crate::groups::distortion::Distortion;
use crate::groups::metric::Metric;
use crate::input::op::{ALL, Op, delivery};
use crate::lists::{distinct, grouped_by};
use crate::prose::{capitalized, join_non_empty, listed, text_if, up_to};
use crate::report::document::doubts::BASELINE;
use crate::report::document::text::one_line;
use crate::report::document::{Doubt, RowFacts, Shown, Text};
use crate::report::wording::description::Scope;
use crate::report::wording::phrases::plural;

/// The most rows that a note names.
const MAX_NAMED: usize = 6;

/// A marked value.
struct Flagged<'m> {
    flag: Flag,
    row: Row,
    metric: &'m str,
    /// Whether the value is a bound, which has its own sign and no mark.
    is_bound: bool,
}

impl Selection<'_> {
    pub(super) fn rows_with_references(&self) -> Vec<Row> {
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
        let filters = self
            .filters
            .iter()
            .map(|filter| self.renamed_filter(filter).to_string());
        one_line(&join_non_empty(operation.into_iter().chain(filters), "; "))
    }

    /// Like [`Self::scope`], for a plot: `sends; trial 1`.
    pub(super) fn scope_in_words(&self, operation: Option<Op>) -> String {
        let operation = operation.map(|op| text_if(op == *ALL, "all ") + &plural(&op));
        let filters = self.filters.iter().map(filter_in_words);
        one_line(&join_non_empty(operation.into_iter().chain(filters), "; "))
    }

    /// Describes the experiment behind some metrics. The output has the values of the `shown`
    /// dimensions.
    pub(super) fn set_up(&self, metrics: &[MetricInfo], shown: &[&Dimension]) -> SetUp {
        let key_of = |filter: &Filter| self.dimension(&filter.setting).ok()?.result_key();
        let scope = Scope {
            shown: shown.iter().filter_map(|one| one.result_key()).collect(),
            selected: self.filters.iter().filter_map(key_of).collect(),
            own_names: self.own_names(),
            ..Scope::default()
        };
        let description = self.dataset.describe(&self.rows, scope);
        let mut other_filters = Vec::new();
        for filter in &self.filters {
            if key_of(filter).is_some() && !description.is_empty() {
                continue;
            }
            match self.dimension(&filter.setting) {
                Ok(dimension) if self.is_for_report => {
                    other_filters.extend(self.common_value(dimension));
                }
                _ => other_filters.push(filter_in_words(filter)),
            }
        }
        let mut run_metrics = metrics.iter().filter_map(|metric| metric.run_metric);
        let is_throughput =
            |metric| matches!(metric, Metric::AchievedPerS | Metric::MessageBytesPerS);
        SetUp {
            other_filters,
            remarks: Vec::new(),
            description,
            has_throughput: run_metrics.any(is_throughput),
        }
    }

    /// Returns the metrics of some rows, with the rows' references. The `dimensions` name the rows.
    pub(super) fn shown(
        &self,
        rows: &[Row],
        metrics: &[MetricInfo],
        dimensions: &[&Dimension],
    ) -> Shown {
        let mut metrics: Vec<Metric> = metrics.iter().filter_map(|one| one.run_metric).collect();
        let mut runs = rows.iter().filter_map(|row| self.dataset.run(*row));
        if runs.any(|(_, op)| *op == delivery()) {
            metrics.push(Metric::DeliveryLatency);
        }
        let references = rows.iter().filter_map(|row| self.reference(*row));
        let all = references.chain(rows.iter().copied());
        let rows = all.filter_map(|row| {
            let facts = self.dataset.facts(row, one_line(&label(row, dimensions)))?;
            let system = self.renames.in_prose(&facts.system);
            Some(RowFacts { system, ..facts })
        });
        let rows = rows.collect();
        Shown { metrics, rows }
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
        self.renames.reword(&mut annotations);
        let is_by_op = |metric: &MetricInfo| metric.run_metric.is_some_and(Metric::depends_on_op);
        if !metrics.is_empty() && !metrics.iter().any(is_by_op) {
            annotations.operation = None;
        }
        for &row in &self.rows {
            let flags = self.flags(row, metrics);
            annotations.doubts.extend(doubts(row, &flags, shown));
        }
        for same_flag in grouped_by(self.flagged(metrics), |value| value.flag) {
            annotations
                .notes
                .push(flag_note(&same_flag, metrics.len(), shown));
        }
        annotations.notes.extend(self.missing_reference_note());
        annotations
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
                let explains_gap = |flag: &Flag| {
                    matches!(
                        flag,
                        Flag::BeyondTimeout | Flag::Distorted(Distortion::AllRunsFailed)
                    )
                };
                reading.estimate.is_some() || reading.flags.iter().any(explains_gap)
            });
        readings.flat_map(|reading| reading.flags).collect()
    }

    /// Returns the flags that are no distortions.
    fn flagged<'m>(&'m self, metrics: &'m [MetricInfo]) -> Vec<Flagged<'m>> {
        let mut flagged = Vec::new();
        for &row in &self.rows {
            for metric in metrics {
                let mut flags = self.ratio_or_value(row, metric).unwrap_or_default().flags;
                flags.retain(|flag| flag.distortion().is_none());
                let metric = self.renames.metric_name(metric);
                let is_bound = flags.iter().any(|flag| flag.is_bound());
                flagged.extend(flags.into_iter().map(|flag| Flagged {
                    flag,
                    row,
                    metric,
                    is_bound,
                }));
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

/// For example `trial 2`, or `sends`.
fn filter_in_words(filter: &Filter) -> String {
    if filter.setting == OP {
        let ops = filter.values.split(',');
        return listed(ops.map(|op| plural(&Op::from(op))), "and");
    }
    format!("{} {}", filter.setting, filter.values)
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
    let note = Text::warning(note + ".");
    let lacks_mark = |value: &Flagged<'_>| value.is_bound && !value.flag.is_bound();
    if values.iter().any(lacks_mark) {
        note
    } else {
        note.on_marks()
    }
}
