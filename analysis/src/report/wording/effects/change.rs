//! The change of one metric between two configurations, as values and in words.

use super::Verdict;
use crate::groups::pairing::Difference;
use crate::lists::text_if;
use crate::number::{MIN_RATIO_AS_FACTOR, Number, percent_off, sig3, signed_percent, times};
use crate::report::wording::phrases::makes_no_significant_difference;
use crate::stats::Estimate;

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
        let span = format!(
            "from {} to {} {}",
            sig3(values.before),
            sig3(values.after),
            values.unit
        );
        let size = size + &text_if(values.differ_from_ratio, " per trial");
        match self.verdict {
            Verdict::Significant | Verdict::Untested => {
                format!("{verb} {metric} {span} ({size}, {interval})")
            }
            Verdict::Borderline | Verdict::Inconclusive => {
                format!("changes {metric} {span} ({doubt}: {size}, {interval})")
            }
            Verdict::Small | Verdict::Negligible => format!(
                "{} ({span}, {interval})",
                makes_no_significant_difference(metric)
            ),
        }
    }

    /// Whether the ratio is worded as a factor. A CI that may include 1 reads better in percent.
    fn is_factor(&self) -> bool {
        self.ratio.value >= MIN_RATIO_AS_FACTOR
            && matches!(self.verdict, Verdict::Significant | Verdict::Untested)
    }

    /// For example `−31 %` and `95 % CI −35 to −27 %`. A narrow CI gets another digit, so that its
    /// ends differ.
    fn size_and_interval(&self) -> [String; 2] {
        let (unit, usual, precise): (_, Digits, Digits) = if self.is_factor() {
            ("×", times, sig3)
        } else {
            (" %", signed_percent, precise_percent)
        };
        let value = self.ratio.value;
        let Some(range) = self.ratio.interval else {
            return [usual(value) + unit, "too few trials for a CI".to_owned()];
        };
        let is_narrow = usual(range.low) == usual(range.high);
        let digits = if is_narrow { precise } else { usual };
        let ends = if is_narrow || self.is_factor() {
            format!("{} to {}{unit}", digits(range.low), digits(range.high))
        } else {
            range.as_changes()
        };
        [digits(value) + unit, format!("95 % CI {ends}")]
    }
}

/// Writes a ratio as a number.
type Digits = fn(f64) -> String;

/// Like [`signed_percent`], with three significant digits.
fn precise_percent(ratio: f64) -> String {
    let percent = Number::sig3((ratio - 1.0) * 100.0).apart_from(-100.0);
    let rounded = Number::setting(percent.rounded());
    text_if(rounded.to_string() != "0" && ratio > 1.0, "+") + &rounded.to_string()
}
