//! The rows that a query selects, and the settings that keep them apart.

use telegraft_formats::results::ELECTION;
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;
use telegraft_types::shell_word;

use super::dataset::{
    Dataset, Dimension, DimensionKind, MetricInfo, MetricKind, Reading, Row, partition, same_name,
};
use super::reference::References;
use super::renames::Renames;
use super::{Filter, Query, QueryError};
use crate::groups::key::Key;
use crate::groups::withheld::Withheld;
use crate::input::op::Op;
use crate::lists::{distinct, grouped_by};
use crate::prose::listed;
use crate::report::document::text::wrap;

/// The most values of a tiebreak that `--list` shows.
const MAX_LISTED: usize = 6;

#[derive(Clone)]
pub(crate) struct Selection<'a> {
    pub(super) dataset: &'a dyn Dataset,
    pub(super) dimensions: &'a [Dimension],
    pub(super) rows: Vec<Row>,
    /// Rows that a plot omits, such as those without a latency in a CDF. Its warnings still count
    /// their failures.
    pub(super) undrawn_rows: Vec<Row>,
    /// Whether each row stands for all outcomes of its configuration.
    pub(super) pools_outcomes: bool,
    pub(super) filters: Vec<Filter>,
    pub(super) references: Option<References<'a>>,
    pub(super) without_intervals: bool,
    /// A report's captions name the filters in words. Its plots also have single trials, ceilings
    /// and the labels of points.
    pub(super) is_for_report: bool,
    /// Sentences on the rows and the metrics that the output lacks.
    pub(super) left_out: Vec<String>,
    pub(super) renames: Renames,
}

fn unknown_name_error(kind: &str, given: &str, valid: Vec<String>) -> QueryError {
    QueryError::Unknown {
        kind: kind.to_owned(),
        given: given.to_owned(),
        valid,
    }
}

impl<'a> Selection<'a> {
    pub(crate) fn new(
        dataset: &'a dyn Dataset,
        dimensions: &'a [Dimension],
        query: &Query,
    ) -> Result<Self, QueryError> {
        let mut selection = Selection {
            dataset,
            dimensions,
            rows: (0..dataset.row_count()).collect(),
            undrawn_rows: Vec::new(),
            pools_outcomes: false,
            filters: query.filters.clone(),
            references: None,
            without_intervals: query.without_intervals,
            is_for_report: false,
            left_out: Vec::new(),
            renames: Renames::default(),
        };
        if selection.rows.is_empty() {
            return Err(QueryError::Conflict(
                "the results have no finished run".to_owned(),
            ));
        }
        // The references are found before the filters apply, so that a table need not show them.
        if let Some(filter) = &query.relative_to {
            let dimension = selection.dimension(&filter.setting)?;
            let rows = selection.matching_rows(filter)?;
            if dimension.values(&rows).len() > 1 {
                return Err(QueryError::Conflict(
                    "--relative-to takes one value".to_owned(),
                ));
            }
            selection.references = Some(References { dimension, rows });
        }
        let mut filters = query.filters.clone();
        filters.retain(|filter| !dataset.has_applied(filter));
        selection.apply(&filters)?;
        let all: Vec<&Dimension> = dimensions.iter().collect();
        if partition(&selection.rows, &all).len() < selection.rows.len() {
            return Err(QueryError::Conflict(
                "no setting tells two of the configurations apart: give fewer inputs".to_owned(),
            ));
        }
        Ok(selection)
    }

    /// Keeps the rows that match every filter.
    fn apply(&mut self, filters: &[Filter]) -> Result<(), QueryError> {
        // Report an unknown value first, so that the advice below lists only values that exist.
        for filter in filters {
            self.matching_rows(filter)?;
        }
        for (nth, filter) in filters.iter().enumerate() {
            let rows = self.matching_rows(filter);
            let is_same_setting = |other: &&Filter| same_name(&other.setting, &filter.setting);
            if rows.is_err()
                && let Some(earlier) = filters[..nth].iter().find(is_same_setting)
            {
                let both = shell_word(format!("{earlier},{}", filter.values));
                return Err(QueryError::Conflict(format!(
                    "a result must match every --where. For several values, write --where {both}"
                )));
            }
            self.rows = rows?;
        }
        Ok(())
    }

    /// Splits a filter's values at commas, except for those within a user's label. The longest
    /// label wins, so `raft, batched` is not read as `raft` and `batched`.
    fn split_values<'t>(
        &self,
        dimension: &Dimension,
        text: &'t str,
    ) -> Result<Vec<&'t str>, QueryError> {
        let exists = |value: &str| {
            self.rows
                .iter()
                .any(|row| dimension.matches(*row, value.trim()))
        };
        let mut values = Vec::new();
        let labels = self.rows.iter().map(|row| dimension.spelled(*row));
        let max_parts = labels.map(|label| label.split(',').count()).max();
        let mut rest = text;
        while !exists(rest) {
            let commas = rest.match_indices(',').map(|(at, _)| at);
            let ends: Vec<usize> = commas.take(max_parts.unwrap_or(1)).collect();
            let Some(end) = ends.into_iter().rfind(|end| exists(&rest[..*end])) else {
                let missing = rest.split(',').next().unwrap_or_default().trim();
                return Err(unknown_name_error(
                    &dimension.name,
                    missing,
                    dimension.values(&self.rows),
                ));
            };
            values.push(rest[..end].trim());
            rest = &rest[end + 1..];
        }
        values.push(rest.trim());
        Ok(values)
    }

    fn matching_rows(&self, filter: &Filter) -> Result<Vec<Row>, QueryError> {
        let dimension = self.dimension(&filter.setting)?;
        let values = self.split_values(dimension, &filter.values)?;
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

    /// Returns the trial numbers of the selected runs.
    pub(crate) fn trials(&self) -> Vec<u32> {
        let runs = self.rows.iter().filter_map(|row| self.dataset.run(*row));
        distinct(runs.map(|(run, _)| run.config().trial))
    }

    fn dimensions_with_values(&self) -> impl Iterator<Item = &'a Dimension> {
        let has_values =
            |dimension: &&Dimension| self.rows.iter().any(|row| dimension.value(*row).is_some());
        self.dimensions.iter().filter(has_values)
    }

    pub(super) fn dimension(&self, name: &str) -> Result<&'a Dimension, QueryError> {
        let is_named = |dimension: &&Dimension| {
            [&dimension.name, &dimension.key, &dimension.header]
                .iter()
                .any(|alias| same_name(alias, name))
                || dimension
                    .setting
                    .is_some_and(|setting| is_title(setting, name))
        };
        let valid = self
            .dimensions_with_values()
            .map(|dimension| dimension.name.clone());
        self.dimensions_with_values()
            .find(is_named)
            .ok_or_else(|| unknown_name_error("setting", name, valid.collect()))
    }

    pub(super) fn has_value(&self, row: Row, metric: &MetricInfo) -> bool {
        self.read(row, metric)
            .is_some_and(|reading| !reading.is_lacking())
    }

    /// Says why a row has no value, if the reason is known.
    pub(super) fn why_withheld(&self, row: Row, metric: &MetricInfo) -> Option<Withheld> {
        if self.has_value(row, metric) {
            return None;
        }
        self.dataset.why_withheld(row, metric)
    }

    /// Returns a sentence for each reason why rows have no value. Metrics share a sentence if it
    /// is the same for them.
    pub(super) fn withheld_sentences(&self, metrics: &[MetricInfo]) -> Vec<String> {
        let mut all = Vec::new();
        for metric in metrics {
            let clauses = self.withheld_clauses(metric).into_iter();
            let name = self.renames.metric_name(metric);
            all.extend(clauses.map(|clause| (name, clause)));
        }
        let sentence = |same: Vec<(&str, String)>| {
            let names = listed(same.iter().map(|(name, _)| name), "and");
            let (_, clause) = &same[0];
            match same.len() {
                1 => format!("The metric {names} is unknown for {clause}."),
                _ => format!("The metrics {names} are unknown for {clause}."),
            }
        };
        let by_clause = grouped_by(all, |(_, clause)| clause.clone());
        by_clause.into_iter().map(sentence).collect()
    }

    /// For example `2 configurations, because a replica missed a scrape`.
    fn withheld_clauses(&self, metric: &MetricInfo) -> Vec<String> {
        let rows = self.rows.iter();
        let reasons = rows.filter_map(|row| Some((*row, self.why_withheld(*row, metric)?)));
        let clause = |same: Vec<(Row, Withheld)>| {
            let (_, reason) = same[0];
            let subject = if reason == Withheld::SystemNotScraped {
                let runs = same.iter().filter_map(|(row, _)| self.dataset.run(*row));
                listed(
                    distinct(runs.map(|(run, _)| run.config().system.to_string())),
                    "and",
                )
            } else {
                counted(same.len(), "configuration")
            };
            format!("{subject}, because {reason}")
        };
        let by_reason = grouped_by(reasons, |(_, reason)| *reason);
        by_reason.into_iter().map(clause).collect()
    }

    fn any_row_has(&self, metric: &MetricInfo) -> bool {
        self.rows.iter().any(|row| self.has_value(*row, metric))
    }

    pub(super) fn metric_names(&self) -> Vec<String> {
        let mut metrics = self.dataset.metrics();
        metrics.retain(|metric| self.any_row_has(metric));
        metrics.into_iter().map(|metric| metric.name).collect()
    }

    pub(super) fn unknown_metric(&self, name: &str) -> QueryError {
        if let Some(dimension) = self.dataset.metrics_limited_by() {
            return QueryError::Conflict(format!(
                "{name:?} is not measured by {dimension}. Leave out {dimension}, or choose from: {}",
                self.metric_names().join(", ")
            ));
        }
        let error = unknown_name_error("metric", name, self.metric_names());
        match self.dataset.missing_metric_advice(name, &self.rows) {
            Some(advice) => QueryError::Conflict(format!("{error}. {advice}")),
            None => error,
        }
    }

    /// Finds the metrics with these names, or the default ones. Drops the rows to which none
    /// applies.
    pub(super) fn choose_metrics(
        &mut self,
        names: &[String],
    ) -> Result<Vec<MetricInfo>, QueryError> {
        let mut metrics = Vec::new();
        if names.is_empty() {
            metrics = self.dataset.metrics();
            let applies = |metric: &MetricInfo| {
                self.rows
                    .iter()
                    .any(|row| self.read(*row, metric).is_some())
            };
            metrics.retain(|metric| metric.is_default && applies(metric));
        }
        for name in names {
            let metric = self
                .dataset
                .metric(name)
                .ok_or_else(|| self.unknown_metric(name))?;
            metrics.retain(|earlier| earlier.key != metric.key);
            metrics.push(metric);
        }
        self.left_out.extend(self.withheld_sentences(&metrics));
        for metric in &metrics {
            let is_explained = !self.withheld_clauses(metric).is_empty();
            if !is_explained && !names.is_empty() && !self.any_row_has(metric) {
                self.left_out
                    .push(format!("The selected results do not have {}.", metric.name));
            }
        }
        let mut rows = self.rows.clone();
        rows.retain(|row| {
            metrics
                .iter()
                .any(|metric| self.read(*row, metric).is_some())
        });
        if rows.is_empty() {
            return Err(match names.first() {
                Some(name) => self.unknown_metric(name),
                None => QueryError::Conflict(format!(
                    "choose a metric: {}",
                    self.metric_names().join(", ")
                )),
            });
        }
        self.rows = rows;
        if self.has_only_elections() {
            metrics.iter_mut().for_each(name_after_elections);
        }
        Ok(metrics)
    }

    pub(super) fn has_only_elections(&self) -> bool {
        let is_election = |(_, op): (_, &Op)| op.as_str() == ELECTION;
        let mut runs = self.rows.iter().map(|row| self.dataset.run(*row));
        runs.all(|run| run.is_some_and(is_election))
    }

    /// Finds the dimensions of a layout. Drops the rows that lack one, such as `null` in a table by
    /// replicas.
    pub(super) fn choose_dimensions(
        &mut self,
        names: &[String],
    ) -> Result<Vec<&'a Dimension>, QueryError> {
        let mut chosen = Vec::new();
        for name in names {
            let dimension = self.dimension(name)?;
            if chosen.contains(&dimension) {
                return Err(QueryError::Conflict(format!("{name} is named twice")));
            }
            self.keep(
                |row| dimension.value(*row).is_some(),
                &format!("without the setting {name}"),
            );
            chosen.push(dimension);
        }
        Ok(chosen)
    }

    /// Whether the rows differ in a dimension. A system that lacks the setting altogether makes no
    /// difference.
    pub(super) fn varies(&self, dimension: &Dimension) -> bool {
        let mut values = self.rows.iter().filter_map(|row| dimension.value(*row));
        let first = values.next();
        let system = self.dimensions.iter().find(|other| other.is_system());
        values.any(|value| Some(value) != first)
            || !dimension.follows_from(system.as_slice(), &self.rows)
    }

    /// Returns the dimensions that vary besides the `chosen` ones. ⚠ Together they tell all rows
    /// apart.
    pub(super) fn other_varying_dimensions(&self, chosen: &[&'a Dimension]) -> Vec<&'a Dimension> {
        self.varying_in_order(chosen, [DimensionKind::OfWorkload, DimensionKind::Tiebreak])
    }

    /// Like [`Self::other_varying_dimensions`], but a fault or a variant follows the directory
    /// instead of replacing it. ⚠ The leading cells of a row are its key in write-ups.
    pub(super) fn other_row_dimensions(&self, chosen: &[&'a Dimension]) -> Vec<&'a Dimension> {
        self.varying_in_order(chosen, [DimensionKind::Tiebreak, DimensionKind::OfWorkload])
    }

    /// The dimensions of the `last` kinds follow all others.
    fn varying_in_order(
        &self,
        chosen: &[&'a Dimension],
        last: [DimensionKind; 2],
    ) -> Vec<&'a Dimension> {
        let mut candidates: Vec<&Dimension> = self.dimensions.iter().collect();
        candidates.retain(|dimension| !chosen.contains(dimension));
        if self.pools_outcomes {
            candidates.retain(|dimension| !dimension.is_outcome);
        }
        candidates.sort_by_key(|dimension| last.iter().position(|kind| *kind == dimension.kind));
        let mut all = chosen.to_vec();
        for dimension in candidates {
            let is_needed = match dimension.kind {
                DimensionKind::Tiebreak => !dimension.follows_from(&all, &self.rows),
                DimensionKind::OfWorkload => self.varies_within_workload(dimension),
                _ => self.varies(dimension),
            };
            if is_needed {
                all.push(dimension);
            }
        }
        all.split_off(chosen.len())
    }

    /// Like [`Self::other_varying_dimensions`], but without the variant if it only names trial
    /// lengths, and the rows can be told apart without it.
    pub(super) fn dimensions_besides_trial_length(
        &self,
        chosen: &[&'a Dimension],
    ) -> Vec<&'a Dimension> {
        let all = self.other_varying_dimensions(chosen);
        let (variant, others): (Vec<&Dimension>, Vec<&Dimension>) = all
            .iter()
            .partition(|dimension| dimension.setting == Some(Setting::Variant));
        let [variant] = variant[..] else {
            return all;
        };
        let workload = self.dimension(Key::Workload.name()).ok();
        let names_only_lengths = partition(&self.rows, workload.as_slice())
            .iter()
            .all(|rows| {
                rows.iter().all(|one| {
                    rows.iter().all(|other| {
                        variant.value(*one) == variant.value(*other)
                            || self.has_other_trial_length(*one, *other)
                    })
                })
            });
        let are_apart = partition(&self.rows, &[chosen, &others].concat()).len() == self.rows.len();
        if names_only_lengths && are_apart {
            others
        } else {
            all
        }
    }

    /// Whether the variants of two rows differ only in the length of their trials.
    pub(super) fn has_other_trial_length(&self, row: Row, other: Row) -> bool {
        match (self.dataset.run(row), self.dataset.run(other)) {
            (Some((one, _)), Some((other, _))) => one.has_other_trial_length(other),
            _ => false,
        }
    }

    fn varies_within_workload(&self, dimension: &Dimension) -> bool {
        let workload = self.dimension(Key::Workload.name()).ok();
        let mut rows = self.rows.clone();
        rows.retain(|row| dimension.value(*row).is_some());
        !dimension.follows_from(workload.as_slice(), &rows)
    }

    /// Splits the rows by the dimensions `by` into lines that run along `across`. Across systems,
    /// one that lacks a setting joins the line with its default value, so that etcd stands beside
    /// Telegraft over HTTP.
    pub(super) fn lines(&self, by: &[&Dimension], across: &[&Dimension]) -> Vec<Vec<Row>> {
        let exact = partition(&self.rows, by);
        let merged = grouped_by(exact.concat(), |row| {
            let values = by.iter().map(|dimension| dimension.non_default(*row));
            values.collect::<Vec<_>>()
        });
        let is_across_systems = across.iter().any(|dimension| dimension.is_system());
        let has_no_collisions = |line: &Vec<Row>| partition(line, across).len() == line.len();
        if is_across_systems && merged.iter().all(has_no_collisions) {
            merged
        } else {
            exact
        }
    }

    /// Groups the rows that differ only in the outcome of their requests.
    pub(super) fn outcome_groups(&self) -> Vec<Vec<Row>> {
        let settings = self.dimensions.iter().filter(|one| !one.is_outcome);
        grouped_by(self.rows.clone(), |row| {
            let values = settings.clone().map(|setting| setting.spelled(*row));
            values.collect::<Vec<_>>()
        })
    }

    /// If the outcomes of a configuration share all of the `metrics`, keeps only its row with the
    /// most successes.
    pub(super) fn pool_outcomes(&mut self, metrics: &[MetricInfo]) {
        let dataset = self.dataset;
        if metrics.iter().all(|one| dataset.is_shared_by_outcomes(one)) {
            let representative =
                |rows: Vec<Row>| rows.into_iter().max_by_key(|row| dataset.successes(*row));
            let kept: Vec<Row> = self
                .outcome_groups()
                .into_iter()
                .filter_map(representative)
                .collect();
            let others = self.rows.iter().filter(|row| !kept.contains(row));
            self.undrawn_rows.extend(others);
            self.rows = kept;
            self.pools_outcomes = true;
        }
    }

    /// Keeps the wanted rows, and counts the others in a warning that ends with `reason`.
    pub(super) fn keep(&mut self, is_wanted: impl Fn(&Row) -> bool, reason: &str) {
        let before = self.rows.len();
        self.rows.retain(is_wanted);
        if let dropped @ 1.. = before - self.rows.len() {
            self.left_out.push(format!(
                "Left out: {} {reason}.",
                counted(dropped, "configuration")
            ));
        }
    }

    pub(super) fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        let mut reading = self.dataset.read(row, metric)?;
        if self.without_intervals
            && let Some(estimate) = &mut reading.estimate
        {
            estimate.interval = None;
        }
        Some(reading)
    }

    /// Lists the settings with their values, and the metrics.
    pub(crate) fn list(&self) -> String {
        let mut varying = Vec::new();
        let mut constant = Vec::new();
        for dimension in self.dimensions_with_values() {
            let name = &dimension.name;
            let mut rows = self.rows.clone();
            if !self.varies(dimension) {
                rows.retain(|row| dimension.value(*row).is_some());
                constant.push(format!("{name}={}", dimension.spelled(rows[0])));
            } else if dimension.kind != DimensionKind::Tiebreak
                || dimension.values(&rows).len() <= MAX_LISTED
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

/// Whether `name` is what reports call the setting in their text, with or without a unit.
fn is_title(setting: Setting, name: &str) -> bool {
    let without_unit = name.split_once('(').map_or(name, |(title, _)| title);
    same_name(setting.names().title, without_unit)
}

/// An election has a duration, and no latency: `p99 election time`.
fn name_after_elections(metric: &mut MetricInfo) {
    if metric.kind == MetricKind::Latency {
        metric.header = format!("{} election time", metric.name);
        metric.group = Some("election time");
    }
}
