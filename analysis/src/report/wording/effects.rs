//! The effects of a sweep's settings, for Telegraft's results and for a user's table alike.
//!
//! Each row compares two configurations that differ in one setting, and names them. Effects are
//! never averaged over several pairs.

pub(crate) mod change;

use std::iter::zip;

use self::change::{MetricChange, Values};
use super::cells;
use crate::groups::pairing::Change;
use crate::lists::{distinct, grouped_by, present};
use crate::number::Number;
use crate::prose::text_if;
use crate::report::document::{
    Cell, Column, Doubt, Flag, MARK, OutputKind, Shown, Table, TableId, Text,
};
use crate::stats::{self, Estimate, LogMean, any_is_significant};

/// A peak or trough that exceeds both ends of its curve by this factor is shown without a test.
const MIN_PEAK_FACTOR: f64 = 1.2;

/// The most comparisons of one setting and metric in a terminal, besides intermediate ones.
const MAX_TERMINAL_ROWS: usize = 8;

/// A ratio that deviates by this fraction from the quotient of its two values needs a note.
const QUOTIENT_TOLERANCE: f64 = 0.02;

const CAPTION: &str = "Each ratio is the metric after the change, divided by the metric before it.";

const PER_TRIAL_NOTE: &str =
    "Ratios are computed per trial, so they can differ from the pooled results.";

const NO_RATIO_NOTE: &str = "Left out: values that have no ratio, such as zero or an unknown one.";

const WITHHELD_NOTE: &str = "No ratio: only one side lost its quorum, or an outage is unknown.";

const BORDERLINE_NOTE: &str =
    "Borderline: not significant once corrected for multiple comparisons.";

const NEGLIGIBLE_NOTE: &str = "Negligible: the whole CI is within 2 % of 1.";

const COLUMNS: [Column; 7] = [
    Column::text("setting", "setting"),
    Column::text("change", "change"),
    Column::text("with", "with"),
    Column::text("metric", "metric"),
    Column::number("ratio", "ratio", ""),
    Column::confidence_interval("ratio_95", ""),
    Column::text("verdict", "verdict"),
];

/// One metric of configurations that differ in one setting.
#[derive(Clone, Debug)]
pub(crate) struct Curve {
    pub(crate) setting: String,
    pub(crate) metric: String,
    /// The unit of the metric. May be empty.
    pub(crate) unit: &'static str,
    /// What tells this curve from the setting's other curves. May be empty.
    pub(crate) label: String,
    /// Whether the setting's values have an order.
    pub(crate) is_numeric: bool,
    /// In the order of the axis.
    pub(crate) points: Vec<Point>,
}

#[derive(Clone, Debug)]
pub(crate) struct Point {
    /// The value of the setting.
    pub(crate) label: String,
    /// The value of the metric. Only a positive one has a ratio.
    pub(crate) value: f64,
    /// Whether the label gets a warning mark.
    pub(crate) is_marked: bool,
}

/// The metric at one point, divided by that at an earlier one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ratio {
    pub(crate) mean: LogMean,
    /// The largest relative change that does not matter.
    pub(crate) noise: f64,
    /// Whether the ratio would mislead. It keeps its row and its columns, with dashes.
    pub(crate) is_withheld: bool,
}

/// A row of the table.
#[derive(Clone, Debug)]
pub(crate) struct Comparison {
    pub(crate) curve: Curve,
    /// Indexes into the curve's points.
    pub(crate) from: usize,
    pub(crate) to: usize,
    ratio: Ratio,
    /// That of a single test, until [`correct_verdicts`] has seen all comparisons of the setting.
    pub(crate) verdict: Verdict,
    /// The doubts on both points.
    pub(crate) doubts: Vec<Doubt>,
    pub(crate) shown: Shown,
    /// Whether it only adds a point between the ends, the peak and the trough of its curve.
    is_intermediate: bool,
}

/// ⚠ Its text is a value in CSV and JSON. Readers see `Small` as `telegraft compare` words it.
#[derive(Clone, Copy, Debug, PartialEq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Verdict {
    Significant,
    /// The CI excludes 1, but the result does not survive the correction for multiple comparisons.
    Borderline,
    Inconclusive,
    #[strum(to_string = "within 10 %")]
    Small,
    Negligible,
    Untested,
}

impl From<Change> for Verdict {
    fn from(change: Change) -> Self {
        match change {
            Change::Significant(_) => Verdict::Significant,
            Change::Inconclusive(_) => Verdict::Inconclusive,
            Change::Small(_) => Verdict::Small,
            Change::Negligible(_) => Verdict::Negligible,
            Change::Untested => Verdict::Untested,
        }
    }
}

impl Ratio {
    fn estimate(self) -> Estimate {
        self.mean.estimate(1.0)
    }

    fn p(self) -> Option<f64> {
        self.mean.p().filter(|_| !self.is_withheld)
    }

    fn change(self) -> Change {
        if self.is_withheld {
            return Change::Untested;
        }
        Change::classify(self.estimate(), self.noise)
    }

    /// The size of the change in either direction: 1 or more.
    fn factor(self) -> f64 {
        self.estimate().value.ln().abs().exp()
    }

    fn is_large_or_significant(self) -> bool {
        self.factor() >= MIN_PEAK_FACTOR || matches!(self.change(), Change::Significant(_))
    }
}

/// Takes the indexes of an earlier and a later point of a curve.
pub(crate) type Divide<'d> = &'d dyn Fn(usize, usize) -> Option<Ratio>;

impl Curve {
    /// Compares the first value of a categorical setting with each other one. A numeric setting is
    /// compared from end to end, split at a clear peak or trough.
    pub(crate) fn comparisons(&self, divide: Divide<'_>) -> Vec<Comparison> {
        let mut endpoints = self.points_with_ratios();
        let [first, .., last] = endpoints[..] else {
            return Vec::new();
        };
        if self.is_numeric {
            // Only the lowest and the highest point can be a trough or a peak.
            endpoints.sort_by(|a, b| self.points[*a].value.total_cmp(&self.points[*b].value));
            endpoints.drain(1..endpoints.len() - 1);
            let is_clear = |from, to| {
                from < to && divide(from, to).is_some_and(Ratio::is_large_or_significant)
            };
            endpoints.retain(|extremum| is_clear(first, *extremum) && is_clear(*extremum, last));
            endpoints.extend([first, last]);
            endpoints.sort_unstable();
        }
        let comparisons = endpoints.array_windows().filter_map(|&[previous, to]| {
            let from = if self.is_numeric { previous } else { first };
            self.compare(from, to, divide)
        });
        comparisons.collect()
    }

    /// Like [`Self::comparisons`], but every value is also compared with the first.
    pub(crate) fn comparisons_of_every_value(&self, divide: Divide<'_>) -> Vec<Comparison> {
        let mut all = self.comparisons(divide);
        let mut known = self.points_with_ratios().into_iter();
        let Some(from) = known.next() else { return all };
        for to in known {
            if !all.iter().any(|row| (row.from, row.to) == (from, to))
                && let Some(mut row) = self.compare(from, to, divide)
            {
                row.is_intermediate = true;
                all.push(row);
            }
        }
        all.sort_by_key(|row| (row.from, row.to));
        all
    }

    fn compare(&self, from: usize, to: usize, divide: Divide<'_>) -> Option<Comparison> {
        let ratio = divide(from, to)?;
        Some(Comparison {
            curve: self.clone(),
            from,
            to,
            ratio,
            verdict: ratio.change().into(),
            doubts: Vec::new(),
            shown: Shown::default(),
            is_intermediate: false,
        })
    }

    pub(crate) fn points_with_ratios(&self) -> Vec<usize> {
        let all = 0..self.points.len();
        all.filter(|at| self.points[*at].value > 0.0).collect()
    }
}

impl Comparison {
    pub(crate) fn ends(&self) -> [&Point; 2] {
        [self.from, self.to].map(|at| &self.curve.points[at])
    }

    /// Returns both values of the setting, as readers see them.
    pub(crate) fn labels(&self) -> [String; 2] {
        self.labels_with(MARK)
    }

    /// Returns both values of the setting, with `mark` after a marked one. A unit and mark that
    /// they share follow only the second.
    fn labels_with(&self, mark: &str) -> [String; 2] {
        let [from, to] = self.ends();
        let marked = |point: &Point| point.label.clone() + &text_if(point.is_marked, mark);
        let unit = to.label.rfind(' ').map(|at| &to.label[at..]);
        match unit.and_then(|unit| from.label.strip_suffix(unit)) {
            Some(number) if self.curve.is_numeric && from.is_marked == to.is_marked => {
                [number.to_owned(), marked(to)]
            }
            _ => [marked(from), marked(to)],
        }
    }

    fn change_cell(&self) -> Cell {
        let [shown, unmarked] = [MARK, ""].map(|mark| self.labels_with(mark).join(" → "));
        if shown == unmarked && self.curve.is_numeric {
            Cell::with_numbers(unmarked)
        } else if shown == unmarked {
            Cell::Text(unmarked)
        } else {
            Cell::PartlyMarked {
                shown,
                unmarked,
                flag: Flag::MarkedSide,
            }
        }
    }

    /// Returns the change with both values.
    pub(crate) fn change(&self) -> MetricChange {
        let [from, to] = self.ends();
        MetricChange {
            metric: self.curve.metric.clone(),
            ratio: self.ratio.estimate(),
            verdict: self.verdict,
            values: Some(Values {
                before: from.value,
                after: to.value,
                unit: self.curve.unit,
                differ_from_ratio: !self.is_quotient_of_rows(),
            }),
        }
    }

    pub(crate) fn is_quotable(&self) -> bool {
        !self.is_intermediate && !self.ratio.is_withheld
    }

    fn is_quotient_of_rows(&self) -> bool {
        let [from, to] = self.ends();
        (self.ratio.estimate().value / (to.value / from.value) - 1.0).abs() < QUOTIENT_TOLERANCE
    }
}

/// Corrects the verdicts for multiple comparisons within each setting.
pub(crate) fn correct_verdicts<'r>(all: impl IntoIterator<Item = &'r mut Comparison>) {
    for same_setting in grouped_by(all, |row| row.curve.setting.clone()) {
        let p_values = same_setting.iter().filter_map(|row| row.ratio.p());
        let has_effect = any_is_significant(p_values.collect(), same_setting.len());
        for row in same_setting {
            if row.verdict == Verdict::Significant && !has_effect {
                row.verdict = Verdict::Borderline;
            }
        }
    }
}

/// Returns the index of the largest of one setting's comparisons. A significant one goes before a
/// larger one that is not.
pub(crate) fn largest<'r>(all: impl IntoIterator<Item = &'r Comparison>) -> Option<usize> {
    let is_significant = |row: &Comparison| row.verdict == Verdict::Significant;
    let quotable = all
        .into_iter()
        .enumerate()
        .filter(|(_, row)| row.is_quotable());
    let (index, _) = quotable.max_by(|(_, a), (_, b)| {
        let by_size = a.ratio.factor().total_cmp(&b.ratio.factor());
        is_significant(a).cmp(&is_significant(b)).then(by_size)
    })?;
    Some(index)
}

/// Groups the rows by their setting, and then by their metric.
fn by_setting_and_metric(all: &[Comparison]) -> Vec<Vec<&Comparison>> {
    let by_setting = grouped_by(all, |&row| &row.curve.setting).concat();
    grouped_by(by_setting, |&row| (&row.curve.setting, &row.curve.metric))
}

/// Returns the table for pages and files.
pub(crate) fn table(all: &[Comparison]) -> Table {
    tabulate(&by_setting_and_metric(all).concat())
}

/// Returns the table for a terminal. Of many comparisons, it has the lowest and the highest ratio.
pub(crate) fn short_table(all: &[Comparison]) -> Table {
    let mut shown = Vec::new();
    let mut notes = Vec::new();
    for mut rows in by_setting_and_metric(all) {
        if rows.iter().filter(|row| row.is_quotable()).count() > MAX_TERMINAL_ROWS {
            rows.retain(|row| !row.ratio.is_withheld);
            let count = rows.len();
            let value = |row: &Comparison| row.ratio.estimate().value;
            rows.sort_by(|a, b| value(a).total_cmp(&value(b)));
            rows.drain(1..count - 1);
            let setting = &rows[0].curve.setting;
            let metric = &rows[0].curve.metric;
            notes.push(Text::plain(format!(
                "For {setting}, only the lowest and the highest of {count} {metric} ratios are shown."
            )));
        }
        shown.extend(rows);
    }
    let mut table = tabulate(&shown);
    table.notes.extend(notes);
    if table.position("with").is_some() {
        table = under_headings(table, &shown);
    }
    table.for_readers()
}

/// Saves two columns: each setting and change become a heading above their rows.
fn under_headings(mut table: Table, shown: &[&Comparison]) -> Table {
    let changes = grouped_by(zip(shown, table.rows.drain(..)), |&(comparison, _)| {
        (&comparison.curve.setting, comparison.labels())
    });
    table
        .columns
        .splice(..3, [Column::text("change", "change")]);
    for rows in changes {
        let (first, _) = rows[0];
        let [from, to] = first.labels();
        let mut heading = vec![Cell::text(""); table.columns.len()];
        heading[0] = Cell::text(format!("{} {from} → {to}", first.curve.setting));
        table.row(heading);
        for (_, mut row) in rows {
            let name = Cell::text(format!("  {}", row[2].shown()));
            row.splice(..3, [name]);
            table.row(row);
        }
    }
    table
}

fn tabulate(rows: &[&Comparison]) -> Table {
    let mut table = Table::new(TableId::Effects, Text::plain(CAPTION), &COLUMNS);
    table.output = OutputKind::Comparison;
    for row in rows {
        let curve = &row.curve;
        let [ratio, interval] = cells::estimated_ratio(Some(row.ratio.estimate()), Number::sig3)
            .map(|cell| cell.withheld_if(row.ratio.is_withheld));
        table.facts.extend_from_slice(&row.shown.rows);
        table.showing(row.shown.clone()).row(vec![
            Cell::text(&curve.setting),
            row.change_cell(),
            Cell::text(&curve.label).only_if(!curve.label.is_empty()),
            Cell::text(&curve.metric),
            ratio.with_doubts(row.doubts.clone()),
            interval,
            Cell::text(row.verdict.to_string()),
        ]);
    }
    if let Some(at) = table.position("verdict") {
        let label = stats::Verdict::NoDifferenceSeen.to_string();
        table.columns[at].labels = vec![(Verdict::Small.to_string(), label)];
    }
    if let [metric] = distinct(rows.iter().map(|row| &row.curve.metric))[..]
        && let Some(at) = table.position("metric")
    {
        table.own_title = Some(format!("Effects on {metric}"));
        table.columns[at] = table.columns[at].clone().data_only();
    }
    table.notes = notes(rows);
    table.without_empty_columns()
}

fn notes(rows: &[&Comparison]) -> Vec<Text> {
    let has = |verdict| rows.iter().any(|row| row.verdict == verdict);
    let is_withheld = |row: &&Comparison| row.ratio.is_withheld;
    let is_per_trial = |row: &&Comparison| !is_withheld(row) && !row.is_quotient_of_rows();
    let mut points = rows.iter().flat_map(|row| &row.curve.points);
    present([
        (rows.iter().any(is_withheld)).then(|| Text::warning(WITHHELD_NOTE)),
        (rows.iter().any(is_per_trial)).then(|| Text::plain(PER_TRIAL_NOTE).defining()),
        (points.any(|point| point.value <= 0.0)).then(|| Text::plain(NO_RATIO_NOTE)),
        has(Verdict::Borderline).then(|| Text::plain(BORDERLINE_NOTE).defining()),
        has(Verdict::Negligible).then(|| Text::plain(NEGLIGIBLE_NOTE).defining()),
    ])
}
