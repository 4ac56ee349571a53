//! The lines, legend and notes of a comparison's table, for the terminal and the Markdown page.

use telegraft_formats::workload::{SEEN, counted};

use crate::compare::comparison::{Compared, Comparison};
use crate::compare::pairs::name;
use crate::compare::rows::{MetricRow, SideSample};
use crate::compare::stalls::Stalls;
use crate::compare::trend_rows::{Step, TrendRow};
use crate::compare::trial::{Statistic, is_beside_load};
use crate::groups::metric::Metric;
use crate::lists::distinct;
use crate::number::{Number, all_digits, sig3, signed_percent};
use crate::prose::text_if;
use crate::report::document::{Cell, Note, OutputKind, Shown};
use crate::stats::{CONFIDENCE, confidence};

const POOLING_NOTE: &str =
    "The columns pool all trials. Percentiles are compared by their geometric mean over trials.";
const NO_HISTOGRAM_NOTE: &str =
    "Where a trial has no histogram, p50 and p99 are geometric means of the trials' percentiles.";
const DELIVERY_NOTE: &str = "seen: delivery latency, from a send until a member has the message; arrived: the delivery ratio.";
const FAULT_NOTE: &str =
    "fault: the mean over trials of the longest write outage, catch-up time or join time.";
const LOWER_BOUND_NOTE: &str =
    "> marks a lower bound: a trial ended first, or its writes were too rare.";
const OTHER_FAULTS_NOTE: &str =
    "Write outages, catch-up and join times are not compared between different faults.";

/// One statistic of one operation on all sides, of which a trend has more than two.
pub(super) struct TableLine<'a> {
    pub(super) workload: &'a str,
    pub(super) system: &'a str,
    pub(super) op: &'a str,
    pub(super) statistic: Statistic,
    pub(super) values: &'a [SideSample],
    /// The change from the first side to the last; `None` if one of them lacks the configuration.
    pub(super) change: Option<&'a MetricRow>,
    pub(super) steps: &'a [Step],
    /// Whether the output for the terminal lists this line.
    pub(super) is_listed: bool,
}

impl TableLine<'_> {
    /// Returns the cell with the pooled value of a side.
    pub(super) fn value(&self, side: usize) -> Cell {
        let sample = &self.values[side];
        if sample.trials_beyond_timeout > 0 {
            return Cell::BeyondTimeout;
        }
        match sample
            .value()
            .map(|value| self.statistic.in_shown_unit(value))
        {
            Some(bound) if sample.is_lower_bound => Cell::Text(format!(">{}", sig3(bound))),
            value => Cell::number(value),
        }
    }
}

/// States the number and the length of the trials: `5 trials of 10 s`.
pub(super) fn trials_text(sample: &SideSample, is_paired: bool) -> String {
    let length = match sample.seconds {
        Some(seconds) => format!(" of {} s", all_digits(Number::sig3(seconds).rounded())),
        None => String::new(),
    };
    match sample.count() {
        1 => format!("1 trial{length}"),
        count if is_paired => format!("{count} paired trials{length}"),
        count => format!("{count} trials{length}"),
    }
}

impl Comparison {
    pub(super) fn lines<'a>(&'a self) -> Vec<TableLine<'a>> {
        let metric_line = |(index, row): (usize, &'a MetricRow)| TableLine {
            workload: &row.workload,
            system: &row.system,
            op: &row.op,
            statistic: row.statistic,
            values: &row.sides,
            change: Some(row),
            steps: &[],
            is_listed: self.is_listed(index),
        };
        let trend_line = |row: &'a TrendRow| TableLine {
            workload: &row.workload,
            system: &row.system,
            op: &row.op,
            statistic: row.statistic,
            values: &row.values,
            change: row.change.map(|index| &self.rows[index]),
            steps: &row.steps,
            is_listed: row.is_total
                || is_beside_load(&row.op)
                || row.change.is_some_and(|index| self.is_listed(index)),
        };
        match &self.trend {
            Some(trend) => trend.rows.iter().map(trend_line).collect(),
            None => self.rows.iter().enumerate().map(metric_line).collect(),
        }
    }

    /// Returns the letters of all sides.
    pub(super) fn all_letters(&self) -> Vec<&'static str> {
        match &self.trend {
            Some(trend) => trend.sides.iter().map(|side| side.letter).collect(),
            None => self.letters.into(),
        }
    }

    /// Says what the letters stand for, each in a line.
    pub(super) fn legend(&self) -> Vec<String> {
        let [a, b] = &self.sides;
        let Some(trend) = &self.trend else {
            return match self.compared {
                Compared::Setting(_) => vec![format!(
                    "A is the baseline, {}. Headings read A → B.",
                    self.baseline
                )],
                _ => vec![format!("A: {a} (baseline)"), format!("B: {b}")],
            };
        };
        let lines = trend.sides.iter().map(|side| {
            let mut text = format!("{}: {}", side.letter, side.name);
            if side.letter == self.letters[0] {
                text += " (baseline)";
            }
            if let Some(started) = side.started {
                text += &format!(
                    ", {} UTC",
                    crate::compare::differs::format_to_minute(started)
                );
            }
            if let Some(revision) = &side.revision {
                text += &format!(", Telegraft {revision}");
            }
            text
        });
        lines.collect()
    }

    pub(super) fn value_notes(&self) -> Vec<Note> {
        let mut shown = Shown::default();
        for line in self.lines() {
            shown.metrics.push(line.statistic.metric());
            shown
                .metrics
                .extend((line.op == SEEN).then_some(Metric::DeliveryLatency));
        }
        for pair in &self.pairs {
            for (mut side, letter) in pair.facts.clone().into_iter().zip(self.letters) {
                side.name += &text_if(!self.compared.has_one_source(), format!(" in {letter}"));
                shown.rows.push(side);
            }
        }
        shown.notes(OutputKind::Comparison)
    }

    /// Returns the sentences below the table.
    pub(super) fn explanations(&self) -> Vec<String> {
        let any_row = |predicate: fn(&MetricRow) -> bool| self.rows.iter().any(predicate);
        let mut lines = Vec::new();
        lines.extend(self.confidence_note());
        if any_row(|row| row.statistic.is_percentile() && row.ratio_operands_text().is_some()) {
            lines.push(POOLING_NOTE.to_owned());
        }
        if any_row(|row| row.sides.iter().any(SideSample::is_mean_of_percentiles)) {
            lines.push(NO_HISTOGRAM_NOTE.to_owned());
        }
        if any_row(|row| row.op == SEEN) {
            lines.push(DELIVERY_NOTE.to_owned());
        }
        lines.extend(self.fault_notes());
        lines.extend(distinct(self.poll_notes.clone()));
        lines.extend(self.value_notes().iter().map(Note::sentence));
        for stalls in &self.stalls {
            lines.push(self.describe_stalls(stalls) + ".");
        }
        let differences = self.other_differences.join("; ");
        if !differences.is_empty() {
            lines.push(format!("Other differences: {differences}."));
        }
        lines
    }

    /// Explains the rows of the times after faults, or why there are none.
    fn fault_notes(&self) -> Vec<String> {
        let lines = self.lines();
        let mut notes = Vec::new();
        if lines.iter().any(|line| line.statistic.is_fault_time()) {
            notes.push(FAULT_NOTE.to_owned());
        }
        let mut samples = lines.iter().flat_map(|line| line.values);
        if samples.any(|sample| sample.is_lower_bound) {
            notes.push(LOWER_BOUND_NOTE.to_owned());
        }
        let unequal = self.pairs.iter().filter(|pair| !pair.has_same_faults);
        let trials = unequal.flat_map(|pair| pair.sides.iter().flatten());
        let mut readings = trials.flat_map(|trial| &trial.readings);
        if readings.any(|reading| reading.statistic.is_fault_time()) {
            notes.push(OTHER_FAULTS_NOTE.to_owned());
        }
        notes
    }

    /// States the confidence of the ranges, if there are any.
    fn confidence_note(&self) -> Option<String> {
        let tested = || self.rows.iter().filter(|row| row.is_tested());
        let first = tested().min_by_key(|row| row.test_group())?;
        let tests = first.difference?.tests;
        let percent = |share: f64| {
            let number = Number {
                value: share * 100.0,
                decimals: 1,
            };
            all_digits(number.apart_from(100.0).rounded())
        };
        let level_text = format!("Ranges are {} % CIs", percent(confidence(tests)));
        let has_null = tested().any(MetricRow::is_control);
        let fault_note = text_if(
            tested().any(|row| row.statistic.is_fault_time()),
            " The times after faults are corrected separately.",
        );
        let control_note = text_if(
            has_null,
            " The main rows of the control (null) are corrected separately.",
        );
        Some(if tests > 1.0 {
            format!(
                "{level_text} ({} % jointly: Bonferroni correction for {tests} comparisons).{control_note}{fault_note}",
                percent(CONFIDENCE)
            )
        } else if tested().any(|row| row.pair > 0) {
            format!("{level_text}, not corrected for multiple comparisons.")
        } else {
            level_text + "."
        })
    }

    /// Describes stalls:
    /// `chat: telegraft ×3: 0 of 30 trials stalled in A, and 6 of 30 in B (+5 to +35 % of the trials)`.
    pub(in crate::compare) fn describe_stalls(&self, stalls: &Stalls) -> String {
        let pair = &self.pairs[stalls.pair];
        let [a, b] = self.letters;
        let [stalled_a, stalled_b] = stalls.sides.map(|side| side.stalled);
        let [trials_a, trials_b] = stalls.sides.map(|side| side.trials);
        let range = match stalls.stall_rate_increase().interval {
            Some(interval) => {
                let [low, high] =
                    [interval.low, interval.high].map(|share| signed_percent(1.0 + share));
                format!(" ({low} to {high} % of the trials)")
            }
            None => String::new(),
        };
        let configuration = name(&pair.workload, &pair.system);
        let trials_a = counted(trials_a, "trial");
        format!(
            "{configuration}: {stalled_a} of {trials_a} stalled in {a}, and {stalled_b} of {trials_b} in {b}{range}"
        )
    }
}
