//! Cells, phrases and numbers that several parts of a report share.

use std::collections::BTreeMap;
use std::iter::zip;

use telegraft_formats::results::{LatencyUs, Percentile, RunVerdict};
use telegraft_formats::settings::Setting;

use super::english;
use crate::groups::distortion::Distortion;
use crate::groups::group::{Group, PooledLatencies};
use crate::groups::measurement::Measurement;
use crate::groups::metric::{Metric, PooledValue};
use crate::groups::pairing::Difference;
use crate::input::op::Op;
use crate::input::run::{P50, P99, Run, known_us};
use crate::number::{Number, mean, spread, with_ends_apart_from};
use crate::plots::sweep::{DrawnEstimate, PointValue};
use crate::plots::{Heading, Latency};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Doubt, Flag, Table, Text};
use crate::stats::Estimate;

/// Explains the marks on percentiles.
pub(crate) const MISSING_HISTOGRAMS: &str = "Excludes trials whose histograms are missing or corrupt. If all are, the value is the median over trials.";

/// Whether more than one in five trials is `excluded`. The remaining trials may then not be
/// representative.
fn are_many(excluded: usize, all: usize) -> bool {
    excluded * 5 > all
}

/// Whether the results leave a run out, for another reason than an interruption.
pub(crate) fn is_excluded(run: &Run) -> bool {
    !run.is_included() && !run.was_interrupted()
}

/// Whether many of a group's trials are excluded.
pub(crate) fn has_many_excluded(group: &Group<'_>) -> bool {
    let invalid = group.runs.iter().filter(|run| is_excluded(run));
    are_many(invalid.count(), group.runs.len())
}

/// Returns the doubts on the values of some groups, and so on their ratios.
pub(crate) fn doubts(groups: &[&Group<'_>]) -> Vec<Doubt> {
    let distorted = groups.iter().filter(|group| group.is_distorted());
    distorted
        .flat_map(|group| doubts_on(&subject(group), group.distortions()))
        .collect()
}

/// Returns a doubt on `subject` for each distortion.
pub(crate) fn doubts_on(subject: &str, distortions: Vec<Distortion>) -> Vec<Doubt> {
    let doubt = |distortion| Doubt {
        distortion,
        subject: subject.to_owned(),
    };
    distortions.into_iter().map(doubt).collect()
}

/// For example `chat, telegraft ×3`.
pub(crate) fn subject(group: &Group<'_>) -> String {
    let workload = &group.config().workload;
    format!("{workload}, {}", group.system_for_readers())
}

/// Like [`doubts`], for the times of the elections that follow a group's load.
pub(crate) fn election_doubts(group: &Group<'_>) -> Vec<Doubt> {
    let mut doubts = doubts(&[group]);
    doubts.retain(|doubt| doubt.distortion.affects_elections());
    doubts
}

/// Marks a cell that names a group or has its value, if the value may be distorted or lacks many
/// trials. The mark for invalid runs is also in CSV and JSON.
pub(crate) fn marked_for(cell: Cell, group: &Group<'_>) -> Cell {
    cell.marked_if(has_many_excluded(group), Flag::InvalidRuns)
        .marked_if(!group.minor_flaws().is_empty(), Flag::Explained)
        .with_doubts(doubts(&[group]))
}

/// Returns a group's system, [marked](marked_for) if necessary.
pub(crate) fn system(group: &Group<'_>) -> Cell {
    let replicas = group.config().replicas as u64;
    let cell = Cell::System(group.system(), (replicas > 0).then_some(replicas));
    marked_for(cell, group)
}

/// Lets readers see `3 × kill follower at 500ms` in place of a stored name of faults.
pub(crate) fn count_equal_faults(context: &Context<'_>, table: &mut Table) {
    let rows = || context.groups.iter().map(Group::config);
    if rows().all(|row| row.label_of(Setting::Fault).is_none()) {
        return;
    }
    // A name that stays must be among them too, because another name can be its beginning.
    let names: BTreeMap<String, String> = rows()
        .map(|row| {
            (
                Setting::Fault.amount(row),
                english::amount(Setting::Fault, row),
            )
        })
        .collect();
    let names: Vec<(&str, &str)> = names.iter().map(|(old, new)| (&**old, &**new)).collect();
    table.rename_for_readers(&names);
}

/// Returns the cells that say what a row is about: workload, operation and system.
pub(crate) fn names(group: &Group<'_>, op: &Op) -> Vec<Cell> {
    let workload = Cell::text(&group.config().workload);
    vec![workload, Cell::text(op), system(group)]
}

/// Returns a row that begins with the workload and the system of a group.
pub(crate) fn row(group: &Group<'_>, values: impl IntoIterator<Item = Cell>) -> Vec<Cell> {
    let names = [Cell::text(&group.config().workload), system(group)];
    names.into_iter().chain(values).collect()
}

/// Returns a group's workload, for a table without the column `system`.
pub(crate) fn workload(group: &Group<'_>) -> Cell {
    Cell::text(&group.config().workload).with_doubts(doubts(&[group]))
}

/// Returns a run's name, with a mark if the run is invalid.
pub(crate) fn run_name(run: &Run) -> Cell {
    Cell::text(&run.name).marked_if(!run.valid(), Flag::InvalidRun)
}

/// Returns the reason why a run is invalid.
pub(crate) fn invalid_reason(run: &Run) -> String {
    if run.sole_verdict() == Some(RunVerdict::Valid) && !run.audit_ok_or_skipped() {
        "its audit failed".to_owned()
    } else {
        run.verdict()
    }
}

/// Like [`invalid_reason`], in plain words for readers who do not have the result files.
pub(crate) fn invalid_reason_in_words(run: &Run) -> String {
    let words = match run.sole_verdict() {
        Some(RunVerdict::AuditFailed) if run.audit_impossible() => "it could not be audited",
        Some(RunVerdict::AuditFailed) => "its audit failed",
        Some(RunVerdict::Interrupted) if run.line().has_full_disk() => "the disk was full",
        Some(RunVerdict::Interrupted) => "it was interrupted",
        Some(RunVerdict::Errors) => "too many operations failed",
        Some(RunVerdict::NothingDue) => "no operation was scheduled",
        Some(RunVerdict::GeneratorSaturated) => "the load generator was saturated",
        Some(RunVerdict::ScheduleMissed) => "the load generator missed its schedule",
        Some(RunVerdict::NotSteady) => "it reached no steady state",
        Some(RunVerdict::Valid) | None => return invalid_reason(run),
    };
    words.to_owned()
}

/// Returns a cell with the number of included trials, out of all trials.
pub(crate) fn trials(group: &Group<'_>) -> Cell {
    trials_of(group.included_runs.len(), group)
}

/// The number of `counted` trials, out of all trials.
pub(crate) fn trials_of(counted: usize, group: &Group<'_>) -> Cell {
    let all = group.runs.len();
    let cell = Cell::Of(counted as u64, all as u64);
    match all.saturating_sub(counted) {
        // With an invalid run, the CSV file has the column `trials_of`, which programs may read.
        0 if group.minor_flaws().is_empty() => Cell::text(all.to_string()),
        excluded if are_many(excluded, all) => cell.marked(Flag::InvalidRuns),
        _ => cell,
    }
}

/// A percentile in milliseconds.
pub(crate) fn latency(latency: LatencyUs) -> Cell {
    match latency {
        LatencyUs::Known(us) => Cell::number(Some(ms(us))),
        LatencyUs::BeyondTimeout => Cell::BeyondTimeout,
        LatencyUs::None => Cell::Unknown,
    }
}

/// A percentile of all trials together, with a mark if some trials are missing.
pub(crate) fn pooled(pooled: Option<&PooledLatencies>, percentile: impl Into<Percentile>) -> Cell {
    let Some(pooled) = pooled else {
        return Cell::Unknown;
    };
    let percentile = percentile.into();
    match (latency(pooled.at(percentile)), pooled.left_out) {
        (Cell::Number(number), 0) if pooled.has_few_samples(percentile) => Cell::Sparse(number),
        (cell, 0) | (cell @ Cell::Unknown, _) => cell,
        (cell, _) => cell.marked(Flag::MissingHistograms),
    }
}

/// Returns the [`pooled`] percentiles of an operation's response times.
pub(crate) fn percentiles(group: &Group<'_>, op: &Op, shown: &[Percentile]) -> Vec<Cell> {
    let latencies = group.latencies(op, "");
    let cell = |percentile: &Percentile| pooled(latencies.as_deref(), *percentile);
    shown.iter().map(cell).collect()
}

/// Returns the columns for [`percentiles`].
pub(crate) fn percentile_columns(shown: &[Percentile]) -> Vec<Column> {
    let column = |percentile: &Percentile| Column::percentile("", *percentile);
    shown.iter().map(column).collect()
}

/// Returns the cells for [`Column::P50`] and [`Column::P99`].
pub(crate) fn p50_and_p99(group: &Group<'_>, op: &Op) -> [Cell; 2] {
    [P50, P99].map(|per_mille| pooled(group.latencies(op, "").as_deref(), per_mille))
}

/// Returns a percentile of the response times of all trials together.
pub(crate) fn response(group: &Group<'_>, op: &Op, percentile: impl Into<Percentile>) -> LatencyUs {
    let pooled = group.latencies(op, "");
    pooled.map_or(LatencyUs::None, |pooled| pooled.at(percentile))
}

/// Like [`response`], but as a cell, which is marked if there are too few samples.
pub(crate) fn percentile(group: &Group<'_>, op: &Op, percentile: impl Into<Percentile>) -> Cell {
    let [value, _] = measurement(&group.measure(op, Metric::Response(percentile.into())));
    value
}

/// Like [`response`], but in milliseconds. Returns `None` if the percentile is unknown or beyond
/// the timeout.
pub(crate) fn response_ms(
    group: &Group<'_>,
    op: &Op,
    percentile: impl Into<Percentile>,
) -> Option<f64> {
    known_us(response(group, op, percentile)).map(ms)
}

impl Table {
    /// Adds the [`row`] of a group, and declares that it is about that group.
    pub(crate) fn group_row(&mut self, group: &Group<'_>, values: impl IntoIterator<Item = Cell>) {
        self.about(&[group]).row(row(group, values));
    }

    /// Begins the caption with a text that depends on the rows.
    pub(crate) fn prepend_caption(&mut self, text: &str) {
        self.caption = Text::parse(text).then(std::mem::take(&mut self.caption));
    }

    /// Explains the marks that [`pooled`] has put on the table's percentiles.
    pub(crate) fn explain_marked_percentiles(mut self) -> Table {
        let mut cells = self.rows.iter().flat_map(|row| zip(&self.columns, row));
        if cells.any(|(column, cell)| column.metric.is_some() && cell.is_marked()) {
            self.notes
                .push(Text::warning(MISSING_HISTOGRAMS).on_marks());
        }
        self
    }
}

/// Returns the value with the digits that it has in tables.
pub(crate) fn rounded(estimate: Estimate) -> Number {
    Number::sig3(estimate.value)
}

/// Rounds a fraction of the ceiling to a whole percent, keeping at least two significant digits.
pub(crate) fn rounded_fraction(value: f64) -> Number {
    let decimals = (Number::sig3(value).decimals - 1).max(2);
    Number { value, decimals }
}

/// Returns the value and the interval as cells.
pub(crate) fn estimate(estimate: Option<Estimate>) -> [Cell; 2] {
    value_and_interval(estimate, Number::sig3)
}

/// Returns the value and the confidence interval as cells.
pub(crate) fn measurement(measured: &Measurement) -> [Cell; 2] {
    let [value, interval] = estimate(measured.pooled.known());
    let value = match value {
        _ if measured.pooled == PooledValue::BeyondTimeout => Cell::BeyondTimeout,
        Cell::Number(number) if measured.is_lower_bound => lower_bound(number),
        Cell::Number(number) if measured.has_few_samples => Cell::Sparse(number),
        value => value,
    };
    [value, interval]
}

fn lower_bound(number: Number) -> Cell {
    Cell::with_numbers(format!(">{}", number.rounded_down()))
}

/// Returns the mean and the range of the trials' values. A lower bound has no range.
pub(crate) fn mean_and_range(values: &[f64], is_lower_bound: bool) -> [Cell; 2] {
    match mean(values) {
        Some(mean) if is_lower_bound => [lower_bound(Number::sig3(mean)), Cell::Unknown],
        mean => [Cell::number(mean), range(values)],
    }
}

/// Returns a ratio and its interval as cells. Rounding never makes the interval seem to include 1.
pub(crate) fn ratio(difference: Option<Difference>, digits: fn(f64) -> Number) -> [Cell; 2] {
    estimated_ratio(difference.map(|difference| difference.ratio), digits)
}

/// Like [`ratio`], for a ratio from any source.
pub(crate) fn estimated_ratio(ratio: Option<Estimate>, digits: fn(f64) -> Number) -> [Cell; 2] {
    match value_and_interval(ratio, digits) {
        [Cell::Number(value), Cell::Interval(low, high)] => {
            let [value, low, high] = with_ends_apart_from(1.0, [value, low, high]);
            [Cell::Number(value), Cell::Interval(low, high)]
        }
        cells => cells,
    }
}

/// Returns a count and its interval as cells, with all whole digits. A mean of counts that differ may
/// have decimals too.
pub(crate) fn estimated_count(count: Option<Estimate>) -> [Cell; 2] {
    let is_exact = count.is_some_and(|count| {
        let ends = count
            .interval
            .into_iter()
            .flat_map(|ends| [ends.low, ends.high]);
        let mut numbers = ends.chain([count.value]);
        numbers.all(|number| (number - count.value.round()).abs() < 1e-6)
    });
    value_and_interval(count, |value| Number {
        value,
        decimals: if is_exact {
            0
        } else {
            Number::sig3(value).decimals.max(0)
        },
    })
}

fn value_and_interval(estimate: Option<Estimate>, digits: impl Fn(f64) -> Number) -> [Cell; 2] {
    let interval = estimate.and_then(|estimate| estimate.interval);
    [
        estimate.map_or(Cell::Unknown, |estimate| {
            Cell::Number(digits(estimate.value))
        }),
        interval.map_or(Cell::Unknown, |interval| {
            Cell::Interval(digits(interval.low), digits(interval.high))
        }),
    ]
}

/// Returns the numerator and denominator of a ratio, and the unit that follows them.
pub(crate) fn ratio_operands(difference: Difference) -> ([Number; 2], &'static str) {
    let unit = if difference.metric.unit() == "ms" {
        " ms"
    } else {
        ""
    };
    let shown = |value| Number::sig3(difference.metric.in_unit(value));
    (difference.values.map(shown), unit)
}

/// Names the two values of a ratio and their trials: `9,600 vs 11,800 in 5 paired trials`.
pub(crate) fn describe_ratio_operands(difference: Difference) -> String {
    let ([numerator, denominator], unit) = ratio_operands(difference);
    format!(
        "{numerator} vs {denominator}{unit} in {}",
        difference.trials()
    )
}

/// Returns the two values of a ratio, if they differ from the pooled values in the tables.
pub(crate) fn ratio_basis(difference: Option<Difference>) -> Cell {
    match difference {
        Some(difference) if difference.differs_from_rows => {
            let (operands, unit) = ratio_operands(difference);
            let endings = match unit {
                "" => ["numerator", "denominator"],
                _ => ["numerator_ms", "denominator_ms"],
            };
            Cell::phrase(
                describe_ratio_operands(difference),
                Cell::Text(difference.trials()),
                endings
                    .into_iter()
                    .zip(operands.map(Cell::Number))
                    .collect(),
            )
        }
        _ => Cell::Unknown,
    }
}

pub(crate) fn ms(us: u64) -> f64 {
    us as f64 / 1000.0
}

/// The smallest and the largest value, if there are several.
pub(crate) fn range(values: &[f64]) -> Cell {
    match spread(values.iter().copied()) {
        Some(spread) if values.len() > 1 => {
            Cell::Interval(Number::sig3(spread.min), Number::sig3(spread.max))
        }
        _ => Cell::Unknown,
    }
}

/// The name and title of a plot.
pub(crate) fn heading(name: impl Into<String>, title: impl Into<String>) -> Heading {
    Heading {
        name: name.into(),
        title: title.into(),
    }
}

/// Converts a percentile for a plot.
pub(crate) fn latency_in_plot(latency: LatencyUs) -> Latency {
    match latency {
        LatencyUs::Known(us) => Latency::Ms(ms(us)),
        LatencyUs::BeyondTimeout => Latency::BeyondTimeout,
        LatencyUs::None => Latency::Unknown,
    }
}

/// Returns the file name of the `nth` plot of a kind: `name`, `name-2`, and so on.
pub(crate) fn numbered(name: &str, nth: usize) -> String {
    match nth {
        0 => name.to_owned(),
        nth => format!("{name}-{}", nth + 1),
    }
}

/// Returns a share of the ceiling in percent.
pub(crate) fn percent_of_ceiling(of_ceiling: Estimate) -> Number {
    let share = rounded_fraction(of_ceiling.value);
    Number {
        value: of_ceiling.value * 100.0,
        decimals: share.decimals - 2,
    }
}

/// Converts an estimate for a plot.
pub(crate) fn estimate_in_plot(estimate: Option<Estimate>) -> PointValue {
    estimate.map_or(PointValue::Unknown, |estimate| {
        PointValue::Known(estimate.into())
    })
}

impl From<Estimate> for DrawnEstimate {
    fn from(estimate: Estimate) -> DrawnEstimate {
        DrawnEstimate {
            value: estimate.value,
            interval: estimate
                .interval
                .map(|interval| (interval.low, interval.high)),
        }
    }
}
