//! The change of one metric between two configurations, as values and in words.

use super::Verdict;
use crate::groups::pairing::Difference;
use crate::number::{MIN_RATIO_AS_FACTOR, Number, percent_off, sig3, signed_percent, times};
use crate::prose::{join_non_empty, text_if};
use crate::report::wording::phrases::makes_no_significant_difference;
use crate::stats::Estimate;

/// How much a sentence says about its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// The values, their ratio, and the CIs.
    Full,
    /// The values and their ratio.
    WithRatio,
    /// Only the values.
    Short,
}

/// What a change of a setting does to one metric.
#[derive(Clone, Debug)]
pub(crate) struct MetricChange {
    /// The metric's name in a sentence.
    pub(crate) metric: String,
    /// The metric after the change, divided by the metric before it.
    pub(crate) ratio: Estimate,
    pub(crate) verdict: Verdict,
    /// `None` if the sentence quotes only the ratio.
    pub(crate) values: Option<Values>,
}

/// A metric before and after a change, as the tables show it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Values {
    pub(crate) before: f64,
    pub(crate) after: f64,
    pub(crate) unit: &'static str,
    /// Whether the ratio, which is computed per trial, differs from the quotient of the values.
    pub(crate) differ_from_ratio: bool,
}

/// Returns the remarks in parentheses after a space, or nothing.
pub(crate) fn parenthesized(remarks: &[&str]) -> String {
    let remarks = join_non_empty(remarks.iter().map(|remark| (*remark).to_owned()), "; ");
    text_if(!remarks.is_empty(), format!(" ({remarks})"))
}

impl From<Difference> for MetricChange {
    fn from(difference: Difference) -> Self {
        MetricChange {
            metric: difference.metric.header(),
            ratio: difference.ratio,
            verdict: difference.change().into(),
            values: None,
        }
    }
}

impl MetricChange {
    /// Returns the predicate of a sentence: `lowers throughput by 31 %`, or
    /// `raises throughput from 921 to 19,500 ops/s (21×, 95 % CI 19 to 23×)`.
    pub(crate) fn predicate(&self) -> String {
        self.predicate_in(Form::Full)
    }

    /// Like [`Self::predicate`]. A change without values has only the full form.
    pub(crate) fn predicate_in(&self, form: Form) -> String {
        let metric = &self.metric;
        let ratio = self.ratio.value;
        let verb = if ratio < 1.0 { "lowers" } else { "raises" };
        let [size, interval] = self.size_and_interval();
        let doubt = if self.verdict == Verdict::Borderline {
            "inconclusive once corrected for multiple comparisons"
        } else {
            "inconclusive"
        };
        let Some(values) = self.values else {
            return match self.verdict {
                Verdict::Significant | Verdict::Untested if self.is_factor() => {
                    format!("{verb} {metric} {}×", times(ratio))
                }
                Verdict::Significant | Verdict::Untested => {
                    format!("{verb} {metric} by {} %", percent_off(ratio))
                }
                Verdict::Borderline | Verdict::Inconclusive => {
                    format!("changes {metric} by an estimated {size} ({doubt}, {interval})")
                }
                Verdict::Small | Verdict::Negligible => {
                    format!("{} ({interval})", makes_no_significant_difference(metric))
                }
            };
        };
        let [before, after] = [values.before, values.after].map(sig3);
        let after = join_non_empty([after, values.unit.to_owned()], " ");
        let span = format!("from {before} to {after}");
        let basis = text_if(values.differ_from_ratio, " from per-trial values");
        let untested = text_if(self.verdict == Verdict::Untested, "too few trials for a CI");
        let [size, interval] = match form {
            Form::Full => [size + &basis, interval],
            Form::WithRatio => [self.number(ratio, None) + self.unit() + &basis, untested],
            Form::Short => [String::new(), untested],
        };
        let numbers = join_non_empty([size, interval.clone()], ", ");
        match self.verdict {
            Verdict::Significant | Verdict::Untested => {
                format!("{verb} {metric} {span}{}", parenthesized(&[&numbers]))
            }
            Verdict::Borderline | Verdict::Inconclusive => {
                let remark = join_non_empty([doubt.to_owned(), numbers], ": ");
                format!("changes {metric} {span} ({remark})")
            }
            Verdict::Small | Verdict::Negligible => format!(
                "{} ({})",
                makes_no_significant_difference(metric),
                join_non_empty([span, interval], ", ")
            ),
        }
    }

    fn unit(&self) -> &'static str {
        if self.is_factor() { "×" } else { " %" }
    }

    /// Whether the ratio is worded as a factor. A CI that may include 1 reads better in percent.
    fn is_factor(&self) -> bool {
        self.ratio.value >= MIN_RATIO_AS_FACTOR
            && matches!(self.verdict, Verdict::Significant | Verdict::Untested)
    }

    /// For example `−31 %` and `95 % CI −35 to −27 %`. A narrow CI gets further decimals, so that
    /// its ends differ from the estimate.
    fn size_and_interval(&self) -> [String; 2] {
        let unit = self.unit();
        let Some(range) = self.ratio.interval else {
            let size = self.number(self.ratio.value, None) + unit;
            return [size, "too few trials for a CI".to_owned()];
        };
        let decimals = decimals_for(self.ratio, |ratio, decimals| self.number(ratio, decimals));
        let interval = if decimals.is_none() && !self.is_factor() {
            range.as_changes()
        } else {
            let ends = [range.low, range.high].map(|end| self.number(end, decimals));
            ends.join(" to ") + unit
        };
        let size = self.number(self.ratio.value, decimals) + unit;
        [size, format!("95 % CI {interval}")]
    }

    /// Writes a ratio as a factor or as a change in percent, with these decimals or the usual ones.
    fn number(&self, ratio: f64, decimals: Option<i32>) -> String {
        match decimals {
            _ if !self.is_factor() => percent(ratio, decimals),
            None => times(ratio),
            Some(decimals) => Number {
                value: ratio,
                decimals,
            }
            .to_string(),
        }
    }
}

/// Writes a ratio as a signed change in percent, with these decimals or the usual ones.
pub(crate) fn percent(ratio: f64, decimals: Option<i32>) -> String {
    let value = (ratio - 1.0) * 100.0;
    match decimals {
        None => signed_percent(ratio),
        Some(decimals) => text_if(value > 0.0, "+") + &Number { value, decimals }.to_string(),
    }
}

/// Returns the decimals that a narrow CI needs. An end that is rounded to the estimate would hide
/// one side of the CI.
pub(crate) fn decimals_for(
    ratio: Estimate,
    write: impl Fn(f64, Option<i32>) -> String,
) -> Option<i32> {
    let range = ratio.interval?;
    let are_distinct = |decimals: &Option<i32>| {
        let ends = [range.low, range.high].map(|end| write(end, *decimals));
        !ends.contains(&write(ratio.value, *decimals))
    };
    let mut precisions = [None, Some(1), Some(2)].into_iter();
    precisions.find(are_distinct).flatten()
}
