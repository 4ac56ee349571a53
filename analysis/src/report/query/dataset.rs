//! Rows with settings and metrics. Telegraft's results and a user's CSV files both take this form.

use telegraft_formats::results::{NOTHING, SettingValue};
use telegraft_formats::settings::Setting;

use super::Filter;
use crate::groups::distortion::Distortion;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::groups::withheld::Withheld;
use crate::input::op::Op;
use crate::input::run::Run;
use crate::lists::grouped_by;
use crate::prose::join_non_empty;
pub(crate) use crate::report::document::Flag;
use crate::report::document::text::one_line;
use crate::report::document::{Doubt, Note, RowFacts, Text};
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::effects::change::parenthesized;
use crate::stats::Estimate;

/// The index of a row: one configuration, with all its trials.
pub(crate) type Row = usize;

pub(crate) trait Dataset {
    fn row_count(&self) -> usize;
    fn dimensions(&self) -> Vec<Dimension>;
    fn metrics(&self) -> Vec<MetricInfo>;
    /// Finds a metric by its name. It may be one that [`Dataset::metrics`] does not list, such as a
    /// rare percentile.
    fn metric(&self, name: &str) -> Option<MetricInfo>;

    /// Whether the rows have only the trials that a filter selects, and so lack its dimension.
    fn has_applied(&self, filter: &Filter) -> bool;

    /// Names the dimension that restricts the metrics, such as `role`, if the query uses one.
    fn metrics_limited_by(&self) -> Option<&'static str> {
        None
    }
    /// Returns `None` if the metric does not apply to the row.
    fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading>;
    fn ratio(&self, row: Row, reference: Row, metric: &MetricInfo) -> Option<Estimate>;
    fn annotate(&self, rows: &[Row]) -> Annotations;
    /// Returns what the commands print on stderr.
    fn warnings(&self, rows: &[Row]) -> Vec<String>;

    /// Says why all values of a row may be distorted. A [`Reading`] has that in its flags.
    fn distortions(&self, _row: Row) -> Vec<Distortion> {
        Vec::new()
    }

    /// Describes the experiment behind some rows.
    fn describe(&self, _rows: &[Row], _scope: Scope) -> Description {
        Description::default()
    }

    /// Returns what the notes on a row's values need to know.
    fn facts(&self, _row: Row, _name: String) -> Option<RowFacts> {
        None
    }

    /// Whether a value comes from an overload that its workload asks for. Only programs are told.
    fn is_intended_overload(&self, _row: Row, _metric: &MetricInfo) -> bool {
        false
    }

    /// Whether a ratio shows the effect of the `changed` dimension alone. The rows agree in all
    /// other settings that both have.
    fn are_comparable(&self, _row: Row, _reference: Row, _changed: &Dimension) -> bool {
        true
    }

    /// Whether the rows that differ only in the outcome of their requests share a metric.
    fn is_shared_by_outcomes(&self, _metric: &MetricInfo) -> bool {
        false
    }

    /// Counts the successful requests of a log's row.
    fn successes(&self, _row: Row) -> usize {
        0
    }

    /// Says why a row that lacks a metric has no value, if it has the raw data.
    fn why_withheld(&self, _row: Row, _metric: &MetricInfo) -> Option<Withheld> {
        None
    }

    /// Says why some rows lack a metric, if the user can change that.
    fn missing_metric_advice(&self, _name: &str, _rows: &[Row]) -> Option<String> {
        None
    }

    /// Names the latency of [`Dataset::distribution`]. A request log may have several.
    fn latency_name(&self) -> String {
        "latency".to_owned()
    }

    /// Returns the value of each trial, if a report's plot shows them.
    fn trials(&self, _row: Row, _metric: &MetricInfo) -> Vec<f64> {
        Vec::new()
    }

    /// Whether a row measures the `null` system.
    fn is_null_system(&self, _row: Row) -> bool {
        false
    }

    /// Returns the row of `null` that bounds a row's metric.
    fn ceiling(&self, _row: Row, _metric: &MetricInfo) -> Option<Row> {
        None
    }

    /// Returns the latencies of a row's single operations, if they are known.
    fn distribution(&self, _row: Row) -> Option<Distribution> {
        None
    }

    /// Returns the first run of a row, and the row's operation.
    fn run(&self, _row: Row) -> Option<(&Run, &Op)> {
        None
    }
}

/// The latencies of a row.
pub(crate) struct Distribution {
    /// Histogram buckets in ascending order: the upper bound in milliseconds, and the count.
    pub(crate) buckets: Vec<(f64, u64)>,
    /// The operations that did not succeed.
    pub(crate) failed: u64,
}

/// A setting, or anything else that tells rows apart.
#[derive(Clone)]
pub(crate) struct Dimension {
    /// The name on the command line.
    pub(crate) name: String,
    /// The name in CSV and JSON.
    pub(crate) key: String,
    /// The name of a column or an axis, with the unit. The command line accepts it too.
    pub(crate) header: String,
    pub(crate) kind: DimensionKind,
    /// Whether it has or describes the outcome of a request.
    pub(crate) is_outcome: bool,
    /// The setting of `bench`, whose parser reads the values.
    pub(crate) setting: Option<Setting>,
    /// The value in each row; `None` if the row has no such setting.
    pub(crate) levels: Vec<Option<Level>>,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum DimensionKind {
    /// A workload or a system, which brings its own values of other settings.
    Subject,
    /// Clients or rate. A curve of one metric against another runs along it.
    Load,
    Plain,
    /// A part of a workload's definition. Shown only if it varies within a workload.
    OfWorkload,
    /// Shown only if two rows agree in everything else.
    Tiebreak,
}

/// A value of a dimension.
#[derive(Clone)]
pub(crate) struct Level {
    pub(crate) value: SettingValue,
    /// As on the command line: `20ms`.
    pub(crate) spelled: String,
    /// What readers see in a cell or on an axis, if that is not the value.
    pub(crate) label: Option<String>,
    /// As in a legend: `added rtt 20 ms`.
    pub(crate) phrase: String,
    /// As in a sentence: `an added RTT of 20 ms`.
    pub(crate) prose: String,
    /// Whether readers understand the `phrase` without the dimension's name. `False` needs it.
    pub(crate) is_self_explanatory: bool,
    /// The sort key. Values of equal rank keep their order.
    pub(crate) rank: f64,
    pub(crate) is_default: bool,
}

#[derive(Clone)]
pub(crate) struct MetricInfo {
    /// The name on the command line.
    pub(crate) name: String,
    /// The name in CSV and JSON, with the unit.
    pub(crate) key: String,
    pub(crate) header: String,
    /// The heading that it shares with similar metrics, above its `name`.
    pub(crate) group: Option<&'static str>,
    pub(crate) unit: &'static str,
    /// Whether a table shows this metric unless the user chooses metrics.
    pub(crate) is_default: bool,
    pub(crate) kind: MetricKind,
    /// The metric of Telegraft's runs; `None` for a search and for a user's column.
    pub(crate) run_metric: Option<Metric>,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum MetricKind {
    /// Several latency metrics can share a panel.
    Latency,
    /// A count is shown with all its digits.
    Count,
    Other,
}

/// One metric of one row.
#[derive(Default)]
pub(crate) struct Reading {
    pub(crate) estimate: Option<Estimate>,
    pub(crate) flags: Vec<Flag>,
}

impl Reading {
    /// Whether the system or its results lack the metric.
    pub(super) fn is_lacking(&self) -> bool {
        self.estimate.is_none() && self.flags.is_empty()
    }
}

pub(crate) fn without_interval(value: f64, trials: usize) -> Estimate {
    Estimate {
        value,
        interval: None,
        trials,
    }
}

/// What a table or a plot says about its experiment.
#[derive(Default)]
pub(crate) struct SetUp {
    pub(crate) description: Description,
    /// The values of the filters that the description does not know, such as a trial.
    pub(crate) other_filters: Vec<String>,
    /// Explanations of a plot that only a subtitle with the description has.
    pub(crate) remarks: Vec<String>,
    /// Whether a value is a throughput, which an offered rate would fix.
    pub(crate) has_throughput: bool,
}

impl SetUp {
    /// Returns the short description, the other filters and the operation as one list.
    pub(super) fn with_selection(&self, operation: Option<&Op>) -> String {
        self.selection_after(self.description.short(), operation)
    }

    /// Like [`Self::with_selection`], for any part of the description.
    pub(super) fn selection_after(&self, description: String, operation: Option<&Op>) -> String {
        let mut items = vec![description];
        items.extend_from_slice(&self.other_filters);
        items.extend(operation.map(|op| format!("{op} operations")));
        one_line(&join_non_empty(items, "; "))
    }
}

/// The caption and the notes for a selection of rows.
#[derive(Default)]
pub(crate) struct Annotations {
    /// What the rows are.
    pub(crate) caption: Text,
    /// The number and length of the trials. It begins with a space.
    pub(crate) trials: Text,
    /// The machine, or the constant columns of a user's table.
    pub(crate) conditions: String,
    /// The notes below a table.
    pub(crate) notes: Vec<Text>,
    /// The notes on a plot's values. A table derives its own from its columns.
    pub(crate) value_notes: Vec<Note>,
    /// The operation of all rows, if the user chose none.
    pub(crate) operation: Option<Op>,
    pub(crate) has_violation: bool,
    /// Why values may be distorted. The `notes` do not say that.
    pub(crate) doubts: Vec<Doubt>,
    /// The indexes of the lines that a plot marks as a whole.
    pub(crate) marked_lines: Vec<usize>,
    /// What a plot without caption and notes must say in its subtitle, besides the description.
    pub(crate) essentials: Vec<String>,
    /// The precision of values without error bars. A small plot has only the first phrase.
    pub(crate) precision: Vec<String>,
    pub(crate) set_up: SetUp,
    /// Names the dimensions of a plot's legend, if its entries do not explain themselves.
    pub(crate) legend_title: Option<String>,
}

/// Compares names regardless of case and of the separator between words.
pub(crate) fn same_name(one: &str, other: &str) -> bool {
    let normalize = |name: &str| {
        as_argument(name)
            .trim()
            .to_lowercase()
            .replace(['_', ' '], "-")
    };
    normalize(one) == normalize(other)
}

/// For example `p99 (ms)`. The unit may be empty.
pub(crate) fn with_unit(header: &str, unit: &str) -> String {
    header.to_owned() + &parenthesized(&[unit])
}

/// Drops the characters that would end a name on the command line.
pub(super) fn as_argument(name: &str) -> String {
    name.replace([',', '='], "")
}

impl Level {
    pub(crate) fn word(text: &str) -> Level {
        Level {
            value: SettingValue::Word(text.to_owned()),
            spelled: text.to_owned(),
            label: None,
            phrase: text.to_owned(),
            prose: text.to_owned(),
            is_self_explanatory: true,
            rank: f64::INFINITY,
            is_default: false,
        }
    }
}

impl PartialEq for Dimension {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.key == other.key
    }
}

impl Dimension {
    /// Returns the key of Telegraft's results that the dimension stands for.
    pub(super) fn result_key(&self) -> Option<Key> {
        let is_workload = self.name == Key::Workload.name();
        (self.setting.map(Key::Of)).or(is_workload.then_some(Key::Workload))
    }

    pub(super) fn is_system(&self) -> bool {
        self.setting == Some(Setting::System)
    }

    pub(super) fn own_label(&self, row: Row) -> Option<&str> {
        self.levels[row].as_ref()?.label.as_deref()
    }

    /// Returns a value as a cell or an axis shows it. A user's label stays as it was typed.
    pub(super) fn shown(&self, row: Row) -> Option<String> {
        let label = self.own_label(row).map(str::to_owned);
        label.or_else(|| self.stored(row))
    }

    /// Returns a value as the cells of CSV and JSON have it.
    pub(super) fn stored(&self, row: Row) -> Option<String> {
        let level = self.levels[row].as_ref()?;
        Some(match self.setting {
            Some(_) => level.value.to_string(),
            None => level.spelled.clone(),
        })
    }

    /// Returns the filter that keeps the values of some rows.
    pub(super) fn filter(&self, rows: &[Row]) -> Filter {
        Filter {
            setting: as_argument(&self.name),
            values: self.values(rows).join(","),
        }
    }

    pub(super) fn spelled(&self, row: Row) -> &str {
        self.levels[row]
            .as_ref()
            .map_or(NOTHING, |level| &level.spelled)
    }

    /// Returns `None` if the value is missing or the default. Clients and rate always have theirs.
    pub(super) fn non_default(&self, row: Row) -> Option<&str> {
        let level = self.levels[row].as_ref()?;
        (!level.is_default || self.kind == DimensionKind::Load).then_some(&*level.spelled)
    }

    pub(super) fn value(&self, row: Row) -> Option<&SettingValue> {
        Some(&self.levels[row].as_ref()?.value)
    }

    pub(super) fn number(&self, row: Row) -> Option<f64> {
        match self.value(row)? {
            SettingValue::Number(number) => Some(*number),
            SettingValue::Word(_) => None,
        }
    }

    /// Whether a row has the value that the user wrote. `4KiB` matches 4096.
    pub(super) fn matches(&self, row: Row, text: &str) -> bool {
        let as_setting = self.setting.and_then(|setting| {
            let value = setting.definition().kind.parse(text).ok()?;
            Some(setting.shown(value))
        });
        let as_number = text.parse().ok().map(SettingValue::Number);
        let parsed = as_setting.or(as_number);
        self.spelled(row) == text
            || self.own_label(row) == Some(text)
            || parsed.is_some_and(|value| self.value(row) == Some(&value))
    }

    /// Returns the different values of some rows, in order.
    pub(super) fn values(&self, rows: &[Row]) -> Vec<String> {
        let parts = partition(rows, &[self]).into_iter();
        parts.map(|part| self.spelled(part[0]).to_owned()).collect()
    }

    /// Whether rows that agree in `others` agree in this dimension too.
    pub(super) fn follows_from(&self, others: &[&Dimension], rows: &[Row]) -> bool {
        let value = |row: Row| self.levels[row].as_ref().map(|level| &level.spelled);
        let is_uniform = |rows: &[Row]| rows.iter().all(|row| value(*row) == value(rows[0]));
        is_uniform(rows) || partition(rows, others).iter().all(|part| is_uniform(part))
    }
}

/// Splits rows into the parts that agree in all `dimensions`, sorted by these. No part is empty.
pub(super) fn partition(rows: &[Row], dimensions: &[&Dimension]) -> Vec<Vec<Row>> {
    if rows.is_empty() {
        return Vec::new();
    }
    let ([first, rest @ ..], [_, _, ..]) = (dimensions, rows) else {
        return vec![rows.to_vec()];
    };
    let mut parts = grouped_by(rows.iter().copied(), |row| {
        first.levels[*row].as_ref().map(|level| &level.spelled)
    });
    let rank = |part: &[Row]| {
        first.levels[part[0]]
            .as_ref()
            .map_or(f64::INFINITY, |level| level.rank)
    };
    parts.sort_by(|one, other| rank(one).total_cmp(&rank(other)));
    parts
        .iter()
        .flat_map(|part| partition(part, rest))
        .collect()
}

/// Names a row by some dimensions: `chat, 3 replicas`.
pub(super) fn label(row: Row, dimensions: &[&Dimension]) -> String {
    let levels = dimensions
        .iter()
        .flat_map(|dimension| &dimension.levels[row]);
    levels
        .map(|level| level.phrase.as_str())
        .collect::<Vec<_>>()
        .join(", ")
}
