//! A user's table as the input of `telegraft table` and `telegraft plot`.

use telegraft_formats::results::{Percentile, SettingValue};
use telegraft_import::{Basis, Column, Meaning, Requests, RunTable};

use super::figures::{
    Measure, MetricNames, columns, latency_names, measures, other_measures, outcome_measures,
    phrase, plain_units, setting_name,
};
use super::{marks, notes, request_notes, throughput_notes};
use crate::groups::distortion::Distortion;
use crate::groups::metric::parse_percentile;
use crate::number::all_digits;
use crate::prose::{join_non_empty, span, text_if};
use crate::report::document::text::one_line;
use crate::report::document::{ShortNote, Text};
use crate::report::query::Filter;
use crate::report::query::dataset::{
    Annotations, Dataset, Dimension, DimensionKind, Distribution, Flag, Level, MetricInfo,
    MetricKind, Reading, Row, same_name, without_interval,
};
use crate::report::wording::units::{MS, Units};
use crate::stats::{Estimate, Sample};

/// The metrics that count the requests of a log.
pub(super) const REQUESTS: &str = "requests";
pub(super) const WITHOUT_LATENCY: &str = "without_latency";

/// The keys of the error rate and the throughput, as in Telegraft's own results.
pub(super) const ERRORS_PERCENT: &str = "errors_percent";
pub(super) const OPS_PER_S: &str = "ops_per_s";

/// Their names on the command line.
const ERROR_RATE: &str = "error-rate";
const THROUGHPUT: &str = "throughput";

const MAXIMUM: Percentile = Percentile::per_mille(1000);

pub(crate) struct UserDataset<'t> {
    pub(super) table: &'t RunTable,
    measures: Vec<(MetricInfo, Measure<'t>)>,
    /// The reasons to mark each row.
    marks: Vec<Vec<Distortion>>,
}

impl<'t> UserDataset<'t> {
    pub(crate) fn new(table: &'t RunTable) -> Self {
        let all = measures(table)
            .into_iter()
            .chain(outcome_measures(table))
            .chain(other_measures(table));
        UserDataset {
            table,
            marks: marks::distortions(table),
            measures: all
                .map(|measure| (measure_info(&measure), measure))
                .collect(),
        }
    }

    /// Gives latencies in ms if the output is for programs, so that their keys do not depend on
    /// the values.
    pub(crate) fn for_programs(mut self, is_for_programs: bool) -> Self {
        for (info, measure) in &mut self.measures {
            if is_for_programs && measure.column.meaning.is_latency() {
                measure.units = Units::only(MS);
                *info = measure_info(measure);
            }
        }
        self
    }

    fn measure(&self, metric: &MetricInfo) -> Option<&Measure<'t>> {
        let mut all = self.measures.iter();
        let (_, measure) = all.find(|(info, _)| info.key == metric.key)?;
        Some(measure)
    }

    /// Returns the latency columns of a request log, the main one first.
    fn request_latencies(&self) -> impl Iterator<Item = &Measure<'t>> {
        let measures = self.measures.iter().map(|(_, measure)| measure);
        measures.filter(|measure| !measure.column.latencies.is_empty())
    }

    /// Reads a name such as `p75` or `commit max`.
    fn percentile(&self, name: &str) -> Option<(&Measure<'t>, Percentile)> {
        let (series, statistic) = name.rsplit_once([' ', '-', '_']).unwrap_or(("", name));
        let measure = self
            .request_latencies()
            .find(|measure| series.is_empty() || same_name(&measure.column.series, series))?;
        Some((measure, parse_percentile(statistic)?))
    }

    /// Computes a metric from a log's requests: a count, a rate or a percentile.
    fn request_log_value(&self, row: Row, metric: &MetricInfo) -> Option<f64> {
        let requests = self.table.requests.as_ref()?;
        let counts = requests.rows[row];
        match metric.key.as_str() {
            REQUESTS => Some(counts.requests as f64),
            ERRORS_PERCENT => counts.error_percent,
            OPS_PER_S => requests.throughputs[row].as_ref()?.value(),
            WITHOUT_LATENCY => Some(counts.without_latency as f64),
            _ => {
                let (measure, percentile) = self.percentile(&metric.name)?;
                let ms = measure.column.latencies[row].percentile(percentile)?;
                Some(measure.units.value(ms))
            }
        }
    }

    fn flags(&self, row: Row, metric: &MetricInfo) -> Vec<Flag> {
        if let Some(requests) = &self.table.requests
            && metric.key == OPS_PER_S
            && let Some(throughput) = &requests.throughputs[row]
        {
            return throughput_notes::distortions(throughput)
                .map(Flag::Distorted)
                .collect();
        }
        let measure = self.measure(metric);
        let is_outcome = measure.is_some_and(|measure| measure.column.meaning.is_outcome());
        let applies = |mark: &Distortion| match mark {
            // These marks concern the rates and latencies, and not the errors themselves.
            Distortion::Errors(_) | Distortion::WideSpread => !is_outcome,
            Distortion::HiddenTail => metric.kind == MetricKind::Latency,
            _ => true,
        };
        let marks = self.marks[row].iter().copied();
        marks.filter(applies).map(Flag::Distorted).collect()
    }

    fn sample(&self, row: Row, metric: &MetricInfo) -> Option<Sample> {
        match self.measure(metric) {
            Some(measure) => measure.sample(&self.table.configurations[row]),
            None => Sample::geometric_mean(&[self.request_log_value(row, metric)?]),
        }
    }

    fn dimension(&self, column: &Column) -> Dimension {
        let ranks = column.ranks();
        let first_rows = self.table.configurations.iter().map(|rows| rows[0]);
        // The prefix keeps a user's name apart from our keys, and from spreadsheet formulas.
        let prefix = text_if(
            matches!(column.meaning, Meaning::Label | Meaning::Load),
            "label_",
        );
        Dimension {
            name: one_line(&column.name),
            key: prefix + &setting_name(column),
            header: setting_name(column),
            kind: match column.meaning {
                _ if column.basis == Basis::Dependent => DimensionKind::Tiebreak,
                Meaning::Clients | Meaning::Load => DimensionKind::Load,
                _ if column.has_text() => DimensionKind::Subject,
                _ => DimensionKind::Plain,
            },
            is_outcome: column.basis == Basis::Outcome,
            setting: None,
            levels: first_rows
                .map(|row| level(column, row, ranks[row]))
                .collect(),
        }
    }
}

fn level(column: &Column, row: usize, rank: f64) -> Option<Level> {
    let text = &column.texts[row];
    if text.is_empty() {
        return None;
    }
    let mut level = Level {
        rank,
        ..Level::word(text)
    };
    if let Some(number) = column.numbers[row] {
        level.value = SettingValue::Number(number);
    }
    // Digits alone say nothing in a legend.
    if column.numbers[row].is_some() || !text.contains(char::is_alphabetic) {
        level.phrase = phrase(&[column], &[row]);
        level.prose.clone_from(&level.phrase);
    } else {
        // Only the user knows whether a word such as `False` or `fast` is clear.
        level.is_self_explanatory = false;
    }
    Some(level)
}

fn metric_info(name: &str, stem: &str, units: Units, kind: MetricKind) -> MetricInfo {
    MetricInfo {
        name: name.to_owned(),
        key: units.key(stem),
        header: name.to_owned(),
        unit: units.symbol(),
        is_default: false,
        kind,
        run_metric: None,
        group: None,
    }
}

fn measure_info(measure: &Measure<'_>) -> MetricInfo {
    let kind = match measure.column.meaning {
        Meaning::Rate => MetricKind::Other,
        meaning if meaning.is_latency() => MetricKind::Latency,
        _ if measure.column.is_whole() => MetricKind::Count,
        _ => MetricKind::Other,
    };
    MetricInfo {
        is_default: true,
        ..metric_info(&measure.name, &measure.key_stem, measure.units, kind)
    }
}

/// Returns the metrics that a log has besides its latencies.
fn log_metrics(table: &RunTable, log: &Requests) -> Vec<MetricInfo> {
    let count = |name| metric_info(name, name, plain_units(""), MetricKind::Count);
    let mut metrics = vec![count(REQUESTS), count(WITHOUT_LATENCY)];
    let mut columns = table.columns.iter();
    let has_outcome_rows = columns.any(|column| column.basis == Basis::Outcome);
    let rate = |name: &str, key, unit, scope| MetricInfo {
        header: name.replace('-', " ") + &text_if(has_outcome_rows, scope),
        ..metric_info(name, key, plain_units(unit), MetricKind::Other)
    };
    if log.rows.iter().any(|row| row.error_percent.is_some()) {
        metrics.push(rate(ERROR_RATE, ERRORS_PERCENT, "%", " over all outcomes"));
    }
    if log.has_times() {
        metrics.push(rate(THROUGHPUT, OPS_PER_S, "ops/s", " of all successes"));
    }
    metrics
}

fn percentile_info(measure: &Measure<'_>, percentile: Percentile) -> MetricInfo {
    let MetricNames { name, key_stem } = latency_names(
        &measure.column.series,
        &percentile.name(),
        &percentile.key(),
    );
    metric_info(&name, &key_stem, measure.units, MetricKind::Latency)
}

impl Dataset for UserDataset<'_> {
    fn row_count(&self) -> usize {
        self.table.configurations.len()
    }

    fn dimensions(&self) -> Vec<Dimension> {
        let settings = columns(self.table, Meaning::is_setting).into_iter();
        settings.map(|column| self.dimension(column)).collect()
    }

    fn has_applied(&self, filter: &Filter) -> bool {
        self.table.has_trial_column(&filter.setting)
    }

    fn metrics(&self) -> Vec<MetricInfo> {
        let mut metrics: Vec<_> = self.measures.iter().map(|(info, _)| info.clone()).collect();
        metrics.extend(
            self.request_latencies()
                .map(|measure| percentile_info(measure, MAXIMUM)),
        );
        if let Some(log) = &self.table.requests {
            metrics.extend(log_metrics(self.table, log));
        }
        metrics
    }

    fn metric(&self, name: &str) -> Option<MetricInfo> {
        let in_column = self.measures.iter().find(|(info, measure)| {
            same_name(&info.name, name) || same_name(&measure.column.name, name)
        });
        let mut all = self.measures.iter();
        let by_key = all.find(|(info, _)| same_name(&info.key, name));
        if let Some((info, _)) = in_column.or(by_key) {
            return Some(info.clone());
        }
        self.table.requests.as_ref()?;
        if let Some((measure, percentile)) = self.percentile(name) {
            return Some(percentile_info(measure, percentile));
        }
        let name = if same_name(name, "count") {
            REQUESTS
        } else {
            name
        };
        self.metrics()
            .into_iter()
            .find(|info| same_name(&info.name, name) || same_name(&info.key, name))
    }

    fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        let estimate = match self.measure(metric) {
            Some(measure) => measure.displayed_estimate(&self.table.configurations[row]),
            None => (self.request_log_value(row, metric)).map(|value| without_interval(value, 1)),
        };
        Some(Reading {
            estimate,
            flags: self.flags(row, metric),
        })
    }

    fn ratio(&self, row: Row, reference: Row, metric: &MetricInfo) -> Option<Estimate> {
        let divisor = self.sample(reference, metric)?;
        let dividend = self.sample(row, metric)?;
        Some(dividend.mean().divided_by(divisor.mean()).estimate(1.0))
    }

    fn trials(&self, row: Row, metric: &MetricInfo) -> Vec<f64> {
        let Some(measure) = self.measure(metric) else {
            return Vec::new();
        };
        let stored = measure.column.numbers_in(&self.table.configurations[row]);
        stored
            .into_iter()
            .map(|value| measure.units.value(value))
            .collect()
    }

    fn is_shared_by_outcomes(&self, metric: &MetricInfo) -> bool {
        self.table.requests.is_some() && [OPS_PER_S, ERRORS_PERCENT].contains(&metric.key.as_str())
    }

    fn successes(&self, row: Row) -> usize {
        let counts = self.table.requests.as_ref().map(|log| log.rows[row]);
        counts.map_or(0, |counts| counts.requests - counts.failed)
    }

    fn missing_metric_advice(&self, name: &str, rows: &[Row]) -> Option<String> {
        let table = &self.table.select(rows);
        let requests = table.requests.as_ref()?;
        let unknown_outcome = request_notes::unknown_outcome_warning(table, requests);
        let mut advice = Vec::new();
        if same_name(name, THROUGHPUT) {
            advice.extend(request_notes::missing_times_advice(table, requests).or(unknown_outcome));
            advice.extend(throughput_notes::obstacle_warnings(table, requests));
        } else if same_name(name, ERROR_RATE) {
            advice.extend(unknown_outcome.or_else(|| request_notes::no_failure_note(table)));
        }
        (!advice.is_empty()).then(|| join_non_empty(advice.iter().map(Text::terminal), " "))
    }

    fn latency_name(&self) -> String {
        match self.request_latencies().next() {
            Some(main) => latency_names(&main.column.series, "latency", "").name,
            None => String::new(),
        }
    }

    fn distribution(&self, row: Row) -> Option<Distribution> {
        let latencies = &self.request_latencies().next()?.column.latencies[row];
        Some(Distribution {
            buckets: latencies.steps(),
            failed: latencies.failed() as u64,
        })
    }

    fn warnings(&self, rows: &[Row]) -> Vec<String> {
        let selected = self.table.select(rows);
        let warnings = [
            notes::warnings(&selected),
            notes::trial_advice(self.table),
            request_notes::jmeter_note(self.table).into_iter().collect(),
            notes::guesses(self.table, &[]),
        ]
        .concat();
        warnings.iter().map(Text::terminal).collect()
    }

    fn annotate(&self, rows: &[Row]) -> Annotations {
        let table = self.table;
        let counts = rows.iter().map(|row| match &table.requests {
            Some(requests) => requests.rows[*row].requests as f64,
            None => table.trials(&table.configurations[*row]) as f64,
        });
        let noun = if table.requests.is_some() {
            "Requests"
        } else {
            "Trials"
        };
        let counts = span(counts, all_digits).unwrap_or_default();
        let caption = format!("{noun} per configuration: {counts}.");
        let conditions = notes::conditions(table);
        let printed = [
            ShortNote::set_up(&conditions),
            ShortNote::Trials(caption.clone()),
        ];
        Annotations {
            caption: Text::plain(caption).printed_as(printed),
            conditions,
            ..Annotations::default()
        }
    }
}
