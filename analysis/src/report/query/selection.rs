//! The rows that a query selects, their baselines, and the settings that keep them apart.

use std::ptr;

use telegraft_formats::settings::Setting;

use super::dataset::{
    Annotations, Dataset, Dimension, Flag, MetricInfo, Reading, Role, Row, label, partition,
    same_name,
};
use super::{Filter, Query, QueryError};
use crate::lists::{distinct, grouped_by, text_if};
use crate::report::document::Text;
use crate::report::document::text::wrap;
use crate::report::wording::cells::warning;
use crate::report::wording::phrases::{capitalised, pluralize};

/// The most rows that a note names.
const MOST_NAMED: usize = 6;

#[derive(Clone)]
pub(super) struct Selection<'a> {
    dataset: &'a dyn Dataset,
    pub(super) dimensions: &'a [Dimension],
    pub(super) rows: Vec<Row>,
    /// The dimension of `--relative-to`, and the rows that have its value.
    baselines: Option<(&'a Dimension, Vec<Row>)>,
    pub(super) without_intervals: bool,
    /// Sentences on the rows that the layout has no place for.
    left_out: Vec<String>,
}

pub(super) fn includes(dimensions: &[&Dimension], wanted: &Dimension) -> bool {
    dimensions
        .iter()
        .any(|dimension| ptr::eq(*dimension, wanted))
}

fn unknown(kind: &str, given: &str, valid: Vec<String>) -> QueryError {
    QueryError::Unknown {
        kind: kind.to_owned(),
        given: given.to_owned(),
        valid,
    }
}

impl<'a> Selection<'a> {
    pub(super) fn new(
        dataset: &'a dyn Dataset,
        dimensions: &'a [Dimension],
        query: &Query,
    ) -> Result<Self, QueryError> {
        let mut selection = Selection {
            dataset,
            dimensions,
            rows: (0..dataset.row_count()).collect(),
            baselines: None,
            without_intervals: query.without_intervals,
            left_out: Vec::new(),
        };
        if selection.rows.is_empty() {
            return Err(QueryError::Conflict(
                "the results have no finished run".to_owned(),
            ));
        }
        // The baselines are found before the filters apply, so that a table need not show them.
        if let Some(filter) = &query.relative_to {
            let (dimension, rows) = (
                selection.dimension(&filter.setting)?,
                selection.matching(filter)?,
            );
            if dimension.values(&rows).len() > 1 {
                return Err(QueryError::Conflict(
                    "--relative-to takes one value".to_owned(),
                ));
            }
            selection.baselines = Some((dimension, rows));
        }
        for filter in &query.filters {
            selection.rows = selection.matching(filter)?;
        }
        Ok(selection)
    }

    fn matching(&self, filter: &Filter) -> Result<Vec<Row>, QueryError> {
        let dimension = self.dimension(&filter.setting)?;
        let exists = |value: &str| self.rows.iter().any(|row| dimension.matches(*row, value));
        // A label in a user's file may contain a comma.
        let values: Vec<&str> = if exists(&filter.values) {
            vec![&filter.values]
        } else {
            filter.values.split(',').map(str::trim).collect()
        };
        if let Some(missing) = values.iter().find(|value| !exists(value)) {
            return Err(unknown(
                &dimension.name,
                missing,
                dimension.values(&self.rows),
            ));
        }
        // Names appear in the order of the filter.
        let position = |row: &Row| {
            values
                .iter()
                .position(|value| dimension.matches(*row, value))
        };
        let mut rows = self.rows.clone();
        rows.retain(|row| position(row).is_some());
        rows.sort_by_cached_key(position);
        Ok(rows)
    }

    fn known_dimensions(&self) -> impl Iterator<Item = &'a Dimension> {
        let is_known =
            |dimension: &&Dimension| self.rows.iter().any(|row| dimension.value(*row).is_some());
        self.dimensions.iter().filter(is_known)
    }

    pub(super) fn dimension(&self, name: &str) -> Result<&'a Dimension, QueryError> {
        let is_named = |own: &&Dimension| {
            [&own.name, &own.key, &own.head]
                .iter()
                .any(|own| same_name(own, name))
        };
        let valid = self
            .known_dimensions()
            .map(|dimension| dimension.name.clone());
        self.known_dimensions()
            .find(is_named)
            .ok_or_else(|| unknown("setting", name, valid.collect()))
    }

    fn has(&self, metric: &MetricInfo) -> bool {
        self.rows
            .iter()
            .any(|row| self.read(*row, metric).is_some())
    }

    pub(super) fn metric_names(&self) -> Vec<String> {
        let metrics = self
            .dataset
            .metrics()
            .into_iter()
            .filter(|metric| self.has(metric));
        metrics.map(|metric| metric.name).collect()
    }

    /// Finds the metrics with these names, or the default ones. Drops the rows to which none applies.
    pub(super) fn choose_metrics(
        &mut self,
        names: &[String],
    ) -> Result<Vec<MetricInfo>, QueryError> {
        let mut metrics = self.dataset.metrics();
        metrics.retain(|metric| names.is_empty() && metric.is_default && self.has(metric));
        for name in names {
            let metric = self.dataset.metric(name).filter(|metric| self.has(metric));
            let metric = metric.ok_or_else(|| unknown("metric", name, self.metric_names()))?;
            metrics.retain(|earlier| earlier.key != metric.key);
            metrics.push(metric);
        }
        if metrics.is_empty() {
            return Err(QueryError::Conflict(format!(
                "choose a metric: {}",
                self.metric_names().join(", ")
            )));
        }
        let dataset = self.dataset;
        self.rows.retain(|row| {
            metrics
                .iter()
                .any(|metric| dataset.read(*row, metric).is_some())
        });
        Ok(metrics)
    }

    /// Finds the dimensions of a layout. Drops the rows that lack one, such as `null` in a table by replicas.
    pub(super) fn place(&mut self, names: &[String]) -> Result<Vec<&'a Dimension>, QueryError> {
        let mut placed = Vec::new();
        for name in names {
            let dimension = self.dimension(name)?;
            if includes(&placed, dimension) {
                return Err(QueryError::Conflict(format!("{name} is named twice")));
            }
            self.keep(
                |row| dimension.value(*row).is_some(),
                &format!("without the setting {name}"),
            );
            placed.push(dimension);
        }
        Ok(placed)
    }

    /// Whether the rows differ in a dimension. A system that lacks the setting altogether makes no difference.
    pub(super) fn varies(&self, dimension: &Dimension) -> bool {
        let mut values = self.rows.iter().filter_map(|row| dimension.value(*row));
        let first = values.next();
        let system = self
            .dimensions
            .iter()
            .find(|other| other.setting == Some(Setting::System));
        values.any(|value| Some(value) != first)
            || !dimension.follows_from(system.as_slice(), &self.rows)
    }

    /// Returns the dimensions that vary besides the `placed` ones. ⚠ Together they tell all rows apart.
    pub(super) fn further(&self, placed: &[&'a Dimension]) -> Vec<&'a Dimension> {
        let mut all = placed.to_vec();
        let (tiebreaks, settings): (Vec<_>, Vec<_>) = self
            .dimensions
            .iter()
            .partition(|own| own.role == Role::Tiebreak);
        all.extend(
            settings
                .into_iter()
                .filter(|own| !includes(placed, own) && self.varies(own)),
        );
        for dimension in tiebreaks {
            if !dimension.follows_from(&all, &self.rows) {
                all.push(dimension);
            }
        }
        assert_eq!(
            partition(&self.rows, &all).len(),
            self.rows.len(),
            "rows differ in a dimension"
        );
        all.split_off(placed.len())
    }

    /// Splits the rows by the dimensions `by` into lines that run along `across`. Across systems, one that lacks a setting joins
    /// the line with its default value, so that etcd stands beside Telegraft over HTTP.
    pub(super) fn lines(&self, by: &[&Dimension], across: &[&Dimension]) -> Vec<Vec<Row>> {
        let exact = partition(&self.rows, by);
        let merged = grouped_by(exact.concat(), |row| {
            let unusual = by.iter().map(|own| {
                own.levels[*row]
                    .as_ref()
                    .filter(|level| !level.is_default || own.role == Role::Load)
            });
            unusual
                .map(|level| Some(&level?.spelled))
                .collect::<Vec<_>>()
        });
        let is_across_systems = across
            .iter()
            .any(|own| own.setting == Some(Setting::System));
        let are_apart = |line: &Vec<Row>| partition(line, across).len() == line.len();
        if is_across_systems && merged.iter().all(are_apart) {
            merged
        } else {
            exact
        }
    }

    /// Keeps the wanted rows, and counts the others in a warning that ends with `reason`.
    pub(super) fn keep(&mut self, is_wanted: impl Fn(&Row) -> bool, reason: &str) {
        let before = self.rows.len();
        self.rows.retain(is_wanted);
        if let dropped @ 1.. = before - self.rows.len() {
            self.left_out.push(format!(
                "Left out: {} {reason}.",
                pluralize(dropped, "configuration")
            ));
        }
    }

    pub(super) fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        let mut reading = self.dataset.read(row, metric)?;
        if let Some(estimate) = &mut reading.estimate {
            estimate.interval.take_if(|_| self.without_intervals);
        }
        Some(reading)
    }

    /// Names the value of `--relative-to`.
    pub(super) fn baseline_label(&self) -> Option<String> {
        let (dimension, rows) = self.baselines.as_ref()?;
        Some(label(rows[0], &[dimension]))
    }

    /// Returns the one row that differs from `row` only in the dimension of `--relative-to`. Two systems may also differ in
    /// settings that one of them lacks.
    fn baseline(&self, row: Row) -> Option<Row> {
        let (changed, candidates) = self.baselines.as_ref()?;
        let differences = |other: Row| {
            self.dimensions
                .iter()
                .filter(move |own| own.spelled(row) != own.spelled(other))
        };
        let is_comparable = |other: &Row| {
            differences(*other).all(|own| {
                let is_lacking =
                    own.value(row).and(own.value(*other)).is_none() && own.role != Role::Load;
                ptr::eq(own, *changed)
                    || own.role == Role::Tiebreak
                    || changed.setting == Some(Setting::System) && is_lacking
            })
        };
        // Of several, the best is in the same directory, is selected too, and has the default settings.
        let distance = |other: &Row| {
            let unusual = differences(*other)
                .flat_map(|own| &own.levels[*other])
                .filter(|level| !level.is_default);
            (
                differences(*other).count(),
                !self.rows.contains(other),
                unusual.count(),
            )
        };
        let alike = grouped_by(candidates.iter().copied().filter(is_comparable), distance);
        let closest = alike.into_iter().min_by_key(|rows| distance(&rows[0]))?;
        (closest.len() == 1).then(|| closest[0])
    }

    /// Like [`Selection::read`], divided by the baseline. Returns `None` without `--relative-to`.
    pub(super) fn ratio(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        self.baselines.as_ref()?;
        let mut flags = self.read(row, metric)?.flags;
        let estimate = self.baseline(row).and_then(|baseline| {
            let divisor = self
                .read(baseline, metric)
                .filter(|own| !own.flags.contains(&Flag::LowerBound))?;
            let mut ratio = self.dataset.ratio(row, baseline, metric)?;
            flags.extend(divisor.flags);
            ratio.interval.take_if(|_| {
                self.without_intervals || row == baseline || flags.contains(&Flag::LowerBound)
            });
            Some(ratio)
        });
        flags.extend(estimate.is_none().then_some(Flag::NoRatio));
        Some(Reading {
            estimate,
            flags: distinct(flags),
        })
    }

    /// Returns the ratio if there is `--relative-to`, and else the value.
    pub(super) fn ratio_or_value(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        self.ratio(row, metric).or_else(|| self.read(row, metric))
    }

    /// Returns what readers must know. The `shown` dimensions name the rows that have flags.
    pub(super) fn annotate(&self, metrics: &[MetricInfo], shown: &[&Dimension]) -> Annotations {
        let baselines = self.rows.iter().filter_map(|row| self.baseline(*row));
        let mut annotations = self
            .dataset
            .annotate(&baselines.chain(self.rows.clone()).collect::<Vec<_>>());
        annotations.warnings.extend(self.left_out.clone());
        let mut flagged = Vec::new();
        for &row in &self.rows {
            let readings = metrics
                .iter()
                .filter_map(|metric| self.ratio_or_value(row, metric));
            let flags = distinct(readings.flat_map(|reading| reading.flags));
            flagged.extend(flags.into_iter().map(|flag| (flag, row)));
        }
        for same in grouped_by(flagged, |(flag, _)| *flag) {
            let mut names: Vec<String> = same
                .iter()
                .take(MOST_NAMED)
                .map(|(_, row)| label(*row, shown))
                .collect();
            names.extend(
                (same.len() > MOST_NAMED).then(|| format!("and {} more", same.len() - MOST_NAMED)),
            );
            let names = text_if(!shown.is_empty(), format!(": {}", names.join("; ")));
            annotations
                .notes
                .push(warning(capitalised(&format!("{}{names}.", same[0].0))));
        }
        annotations
    }

    /// Says which values the `implied` dimensions have for each value of the `shown` ones.
    pub(super) fn note_on(&self, implied: &[&Dimension], shown: &[&Dimension]) -> Option<Text> {
        let rows = partition(&self.rows, shown).into_iter().map(|part| part[0]);
        let rows = rows.filter(|row| !label(*row, implied).is_empty());
        let each: Vec<String> = rows
            .map(|row| format!("{}: {}.", label(row, shown), label(row, implied)))
            .collect();
        (!each.is_empty()).then(|| Text::plain(each.join(" ")))
    }

    /// Lists the settings with their values, and the metrics.
    pub(super) fn list(&self) -> String {
        let (mut varying, mut constant) = (Vec::new(), Vec::new());
        for dimension in self.known_dimensions() {
            let (name, mut rows) = (&dimension.name, self.rows.clone());
            if !self.varies(dimension) {
                rows.retain(|row| dimension.value(*row).is_some());
                constant.push(format!("{name}={}", dimension.spelled(rows[0])));
            } else if dimension.role != Role::Tiebreak
                || dimension.values(&rows).len() <= MOST_NAMED
            {
                varying.extend(wrap(
                    &format!("  {name:16} {}", dimension.values(&rows).join(", ")),
                    &" ".repeat(19),
                ));
            }
        }
        let [constant, metrics] = [constant, self.metric_names()]
            .map(|names| wrap(&format!("  {}", names.join(", ")), "  ").join("\n"));
        format!(
            "Settings that vary:\n{}\n\nConstant settings:\n{constant}\n\nMetrics:\n{metrics}\n",
            varying.join("\n")
        )
    }
}
