//! The effects of a sweep's settings, for Telegraft's results and for a user's table alike.
//!
//! Each row compares two configurations that differ in one setting, and names them. Effects are
//! never averaged over several pairs.

pub(crate) mod change;

use std::collections::HashSet;

use self::change::{MetricChange, Values};
use super::cells;
use crate::groups::pairing::Change;
use crate::lists::{distinct, grouped_by, join_non_empty, text_if};
use crate::number::Number;
use crate::report::document::{Cell, Column, Doubt, MARK, OutputKind, Shown, Table, TableId, Text};
use crate::stats::{self, Estimate, LogMean, any_is_significant};

/// A peak or trough that exceeds both ends of its curve by this factor is shown without a test.
const MIN_PEAK_FACTOR: f64 = 1.2;

/// The most comparisons of one setting and metric in a terminal, besides intermediate ones.
const MAX_TERMINAL_ROWS: usize = 8;

/// A longer finding is harder to read than its table.
const MAX_WORDS: usize = 30;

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
    /// What tells this curve from the setting's other curves. May be empty.
    pub(crate) label: String,
    /// Whether the setting's values have an order.
    pub(crate) is_numeric: bool,
    /// Each value of the setting with the metric's value, in the order of the axis.
    pub(crate) points: Vec<(String, f64)>,
    /// The indexes of the points whose labels get a warning mark.
    pub(crate) marked_points: Vec<usize>,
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
    /// The doubts on both points.
    pub(crate) doubts: Vec<Doubt>,
    pub(crate) shown: Shown,
    /// Whether it only adds a point between the ends, the peak and the trough of its curve.
    is_intermediate: bool,
}

/// ⚠ Its text is a value in CSV and JSON. Readers see [`Verdict::label`].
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

impl Verdict {
    /// Returns the verdict for readers. `Small` reads as it does in `telegraft compare`.
    pub(crate) fn label(self) -> String {
        match self {
            Verdict::Small => stats::Verdict::NoDifferenceSeen.to_string(),
            _ => self.to_string(),
        }
    }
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

    /// Returns the ratio and its CI.
    fn cells(self) -> [Cell; 2] {
        let shown = cells::estimated_ratio(Some(self.estimate()), Number::sig3);
        shown.map(|cell| cell.withheld_if(self.is_withheld))
    }

    /// The size of the change in either direction: 1 or more.
    fn factor(self) -> f64 {
        self.estimate().value.ln().abs().exp()
    }

    fn is_large_or_significant(self) -> bool {
        self.factor() >= MIN_PEAK_FACTOR || matches!(self.change(), Change::Significant(_))
    }
}

impl Curve {
    /// Compares the first value of a categorical setting with each other one. A numeric setting is
    /// compared from end to end, split at a clear peak or trough. `divide` gets the indexes of an
    /// earlier and a later point.
    pub(crate) fn comparisons(
        &self,
        divide: impl Fn(usize, usize) -> Option<Ratio>,
    ) -> Vec<Comparison> {
        let mut endpoints: Vec<usize> = (0..self.points.len()).collect();
        endpoints.retain(|at| self.value(*at) > 0.0);
        let [first, .., last] = endpoints[..] else {
            return Vec::new();
        };
        if self.is_numeric {
            // Only the lowest and the highest point can be a trough or a peak.
            endpoints.sort_by(|a, b| self.value(*a).total_cmp(&self.value(*b)));
            endpoints.drain(1..endpoints.len() - 1);
            let is_large_or_significant = |from, to| {
                from < to && divide(from, to).is_some_and(Ratio::is_large_or_significant)
            };
            endpoints.retain(|extremum| {
                is_large_or_significant(first, *extremum)
                    && is_large_or_significant(*extremum, last)
            });
            endpoints.extend([first, last]);
            endpoints.sort_unstable();
        }
        let comparisons = endpoints.windows(2).filter_map(|pair| {
            let from = if self.is_numeric { pair[0] } else { first };
            Some(Comparison {
                curve: self.clone(),
                from,
                to: pair[1],
                ratio: divide(from, pair[1])?,
                doubts: Vec::new(),
                shown: Shown::default(),
                is_intermediate: false,
            })
        });
        comparisons.collect()
    }

    /// Like [`Self::comparisons`], but every value is also compared with the first.
    pub(crate) fn comparisons_of_every_value(
        &self,
        divide: impl Fn(usize, usize) -> Option<Ratio>,
    ) -> Vec<Comparison> {
        let mut all = self.comparisons(&divide);
        let mut known = (0..self.points.len()).filter(|at| self.value(*at) > 0.0);
        let Some(from) = known.next() else { return all };
        for to in known {
            if !all.iter().any(|row| (row.from, row.to) == (from, to))
                && let Some(ratio) = divide(from, to)
            {
                all.push(Comparison {
                    curve: self.clone(),
                    from,
                    to,
                    ratio,
                    doubts: Vec::new(),
                    shown: Shown::default(),
                    is_intermediate: true,
                });
            }
        }
        all.sort_by_key(|row| (row.from, row.to));
        all
    }

    pub(crate) fn value(&self, at: usize) -> f64 {
        let (_label, value) = &self.points[at];
        *value
    }
}

impl Comparison {
    /// Returns the cells that name the row.
    fn key(&self) -> ([&str; 3], [String; 2]) {
        let curve = &self.curve;
        let names = [&curve.setting, &curve.label, &curve.metric];
        (names.map(String::as_str), self.labels())
    }

    /// Returns both values of the setting, as readers see them.
    fn labels(&self) -> [String; 2] {
        self.labels_with(MARK)
    }

    /// Returns both values of the setting, with `mark` after a marked one. A unit and mark that
    /// they share follow only the second.
    fn labels_with(&self, mark: &str) -> [String; 2] {
        let [(from, _), (to, _)] = [self.from, self.to].map(|at| &self.curve.points[at]);
        let [is_from_marked, is_to_marked] = self.are_marked();
        let number = to.rfind(' ').and_then(|at| from.strip_suffix(&to[at..]));
        let from = match number {
            Some(number) if self.curve.is_numeric && is_from_marked == is_to_marked => {
                number.to_owned()
            }
            _ => from.clone() + &text_if(is_from_marked, mark),
        };
        [from, to.clone() + &text_if(is_to_marked, mark)]
    }

    fn are_marked(&self) -> [bool; 2] {
        [self.from, self.to].map(|at| self.curve.marked_points.contains(&at))
    }

    fn change_cell(&self) -> Cell {
        let [shown, unmarked] = [MARK, ""].map(|mark| self.labels_with(mark).join(" → "));
        if self.are_marked().contains(&true) {
            Cell::PartlyMarked { shown, unmarked }
        } else {
            Cell::Text(unmarked)
        }
    }

    /// Returns the change with both values. Its verdict is that of a single test.
    pub(crate) fn change(&self, unit: &'static str) -> MetricChange {
        MetricChange {
            metric: self.curve.metric.clone(),
            ratio: self.ratio.estimate(),
            verdict: self.ratio.change().into(),
            values: Some(Values {
                before: self.curve.value(self.from),
                after: self.curve.value(self.to),
                unit,
                differ_from_ratio: !self.is_quotient_of_rows(),
            }),
        }
    }

    pub(crate) fn is_quotable(&self) -> bool {
        !self.is_intermediate && !self.ratio.is_withheld
    }

    fn is_quotient_of_rows(&self) -> bool {
        let quotient = self.curve.value(self.to) / self.curve.value(self.from);
        (self.ratio.estimate().value / quotient - 1.0).abs() < QUOTIENT_TOLERANCE
    }
}

/// Judges each comparison, with a correction for multiple comparisons within each setting.
fn judge(all: &[Comparison]) -> Vec<(&Comparison, Verdict)> {
    let mut judged = Vec::new();
    for same_setting in grouped_by(all, |row| row.curve.setting.clone()) {
        let p_values = same_setting.iter().filter_map(|row| row.ratio.p());
        let has_effect = any_is_significant(p_values.collect(), same_setting.len());
        for row in grouped_by(same_setting, |row| row.curve.metric.clone()).concat() {
            let verdict = match row.ratio.change() {
                Change::Significant(_) if !has_effect => Verdict::Borderline,
                change => change.into(),
            };
            judged.push((row, verdict));
        }
    }
    judged
}

/// Returns the verdict that the table of `all` comparisons gives one of them.
pub(crate) fn verdict_at(all: &[Comparison], index: usize) -> Verdict {
    let mut judged = judge(all).into_iter();
    let found = judged.find(|(row, _)| std::ptr::eq(*row, &all[index]));
    let (_, verdict) = found.expect("every comparison is judged");
    verdict
}

/// Returns the table for pages and files.
pub(crate) fn table(all: &[Comparison]) -> Table {
    table_after(all, all)
}

/// Returns a table of the `shown` comparisons. CSV and JSON begin with the `fixed` ones, and add
/// the other shown ones at the end.
pub(crate) fn table_after(fixed: &[Comparison], shown: &[Comparison]) -> Table {
    let [fixed_keys, shown_keys]: [HashSet<_>; 2] =
        [fixed, shown].map(|rows| rows.iter().map(Comparison::key).collect());
    let mut judged = judge(fixed);
    let added = judge(shown).into_iter();
    judged.extend(added.filter(|(row, _)| !fixed_keys.contains(&row.key())));
    let mut table = tabulate(&judged);
    for (at, (row, _)) in judged.iter().enumerate() {
        if !shown_keys.contains(&row.key()) {
            table.data_only_rows.push(at);
        }
    }
    table
}

/// Returns the table for a terminal. Of many comparisons, it has the lowest and the highest ratio.
pub(crate) fn short_table(all: &[Comparison]) -> Table {
    let mut shown = Vec::new();
    let mut notes = Vec::new();
    for mut rows in grouped_by(judge(all), |&(row, _)| {
        (&row.curve.setting, &row.curve.metric)
    }) {
        let main_rows = rows.iter().filter(|(row, _)| row.is_quotable());
        if main_rows.count() > MAX_TERMINAL_ROWS {
            rows.retain(|(row, _)| !row.ratio.is_withheld);
            let count = rows.len();
            let value = |row: &Comparison| row.ratio.estimate().value;
            rows.sort_by(|(a, _), (b, _)| value(a).total_cmp(&value(b)));
            rows.drain(1..count - 1);
            let (first, _) = rows[0];
            let Curve {
                setting, metric, ..
            } = &first.curve;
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
fn under_headings(mut table: Table, judged: &[(&Comparison, Verdict)]) -> Table {
    let comparisons = judged.iter().map(|&(comparison, _)| comparison);
    let changes = grouped_by(comparisons.zip(table.rows.drain(..)), |&(comparison, _)| {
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

fn tabulate(rows: &[(&Comparison, Verdict)]) -> Table {
    let mut table = Table::new(TableId::Effects, Text::plain(CAPTION), &COLUMNS);
    table.output = OutputKind::Comparison;
    for (row, verdict) in rows {
        let curve = &row.curve;
        let [ratio, interval] = row.ratio.cells();
        table.facts.extend_from_slice(&row.shown.rows);
        table.showing(row.shown.clone()).row(vec![
            Cell::text(&curve.setting),
            row.change_cell(),
            Cell::text(&curve.label).only_if(!curve.label.is_empty()),
            Cell::text(&curve.metric),
            ratio.with_doubts(row.doubts.clone()),
            interval,
            Cell::text(verdict.to_string()),
        ]);
    }
    if let Some(at) = table.position("verdict") {
        table.columns[at].labels = vec![(Verdict::Small.to_string(), Verdict::Small.label())];
    }
    if let [metric] = distinct(rows.iter().map(|(row, _)| &row.curve.metric))[..]
        && let Some(at) = table.position("metric")
    {
        table.own_title = Some(format!("Effects on {metric}"));
        table.columns[at] = table.columns[at].clone().data_only();
    }
    if rows.iter().any(|(row, _)| row.ratio.is_withheld) {
        table.notes.push(Text::warning(WITHHELD_NOTE));
    }
    if !rows
        .iter()
        .all(|(row, _)| row.ratio.is_withheld || row.is_quotient_of_rows())
    {
        table.notes.push(Text::plain(PER_TRIAL_NOTE));
    }
    let mut points = rows.iter().flat_map(|(row, _)| &row.curve.points);
    if points.any(|(_, value)| *value <= 0.0) {
        table.notes.push(Text::plain(NO_RATIO_NOTE));
    }
    for (defined, note) in [
        (Verdict::Borderline, BORDERLINE_NOTE),
        (Verdict::Negligible, NEGLIGIBLE_NOTE),
    ] {
        if rows.iter().any(|(_, verdict)| *verdict == defined) {
            table.notes.push(Text::plain(note));
        }
    }
    table.without_empty_columns()
}

/// Returns the largest of one setting's comparisons. A significant one goes before a larger one
/// that is not.
pub(crate) fn largest(all: &[Comparison]) -> Option<(&Comparison, Verdict)> {
    let mut judged = judge(all);
    judged.retain(|(row, _)| row.is_quotable());
    judged.sort_by(|(a, _), (b, _)| a.ratio.factor().total_cmp(&b.ratio.factor()));
    judged.sort_by_key(|(_, verdict)| *verdict == Verdict::Significant);
    judged.pop()
}

/// Gives the [`largest`] ratio in a user's table, whose units may be unknown. Returns `None` if the
/// sentence would be long, or disagree with the results.
pub(crate) fn finding(all: &[Comparison]) -> Option<String> {
    let (row, verdict) = largest(all)?;
    if !row.is_quotient_of_rows() {
        return None;
    }
    let Curve {
        setting,
        metric,
        label,
        ..
    } = &row.curve;
    let change = MetricChange {
        metric: metric.clone(),
        ratio: row.ratio.estimate(),
        verdict,
        values: None,
    };
    let effect = change.predicate();
    let untested = text_if(verdict == Verdict::Untested, "too few trials for a CI");
    let remarks = join_non_empty([label.clone(), untested], "; ");
    let remarks = text_if(!remarks.is_empty(), format!(" ({remarks})"));
    let [from, to] = row.labels();
    let finding = format!("Changing {setting} from {from} to {to} {effect}{remarks}.");
    (finding.split_whitespace().count() <= MAX_WORDS).then_some(finding)
}
