//! Writes comparisons as JSON.

use serde_json::{Value, json};
use telegraft_formats::results::utc;

use crate::compare::comparison::{Compared, Comparison};
use crate::compare::rows::{MetricRow, SideSample};
use crate::compare::stalls::{StallCount, Stalls};
use crate::compare::trend_rows::{Trend, TrendRow};
use crate::stats::{ALPHA, CONFIDENCE, Estimate, confidence};

/// The version of the JSON format.
const SCHEMA_VERSION: u32 = 1;

impl Comparison {
    /// Returns one JSON object in one line. Its `rows` have `ok_per_s` (operations per second),
    /// `response_p50_us` and `response_p99_us` (microseconds) of each operation on both sides,
    /// their ratio B/A with the interval that decides, the p-value before and after correction, and
    /// the verdict. The rows of the times after faults come last.
    pub fn json(&self) -> String {
        let (compared, setting) = match self.compared {
            Compared::Sides => ("sides", None),
            Compared::Trend => ("trend", None),
            Compared::Setting(setting) => ("setting", Some(setting.name())),
            Compared::Halves => ("halves", None),
        };

        let regressions = self.regressions.as_ref();
        let problems = self.problems.iter().map(|(side, problem)| {
            json!({
                "side": side,
                "file": problem.file,
                "line": problem.line,
                "reason": problem.reason.to_string(),
            })
        });
        let mut rows: Vec<&MetricRow> = self.rows.iter().collect();
        // Scripts may select the rows of throughput and latency by their position.
        rows.sort_by_key(|row| row.statistic.is_fault_time());
        json!({
            "schema_version": SCHEMA_VERSION,
            "compared": compared,
            "setting": setting,
            "a": self.sides[0],
            "b": self.sides[1],
            "baseline": self.baseline,
            "confidence": CONFIDENCE,
            "alpha": ALPHA,
            "noise": self.noise,
            "sentence": self.sentence(),
            "rows": rows.into_iter().map(|row| self.row(row)).collect::<Vec<Value>>(),
            "stalls": self.stalls.iter().map(|stalls| self.stalls_row(stalls)).collect::<Vec<Value>>(),
            "regression_limit": regressions.map(|check| check.limit),
            "regressions": regressions.map(|check| {
                let rows = check.rows.iter().map(|index| self.row(&self.rows[*index]));
                let stalls = check.stalls.iter().map(|index| self.stalls_row(&self.stalls[*index]));
                rows.chain(stalls).collect::<Vec<Value>>()
            }),
            "not_judged": regressions.map(|check| &check.not_judged),
            "trend": self.trend.as_ref().map(trend),
            "warnings": self.all_warnings(),
            "notes": self.value_notes().iter().map(|note| note.sentence()).collect::<Vec<String>>(),
            "differs": self.other_differences,
            "unpaired": self.unpaired,
            "invalid": self.invalid,
            "problems": problems.collect::<Vec<Value>>(),
        })
        .to_string()
    }

    fn row(&self, row: &MetricRow) -> Value {
        let [a, b] = &row.sides;
        let mut value = json!({
            "workload": row.workload,
            "system": row.system,
            "op": row.op,
            "metric": row.statistic.key(),
            "a": side(a),
            "b": side(b),
            "ratio": row.ratio().map(estimate),
            "ratio_confidence": row.difference.map(|difference| confidence(difference.tests)),
            "ratio_from": row.difference.map(|difference| {
                let [b, a] = difference.values;
                json!({"a": a, "b": b})
            }),
            "paired": row.is_paired(),
            "p": row.difference.and_then(|difference| difference.p()),
            "p_adjusted": row.adjusted_p(),
            "noise": row.difference.map_or(self.noise, |difference| difference.noise),
            "verdict": row.verdict().map_or("untestable", <&str>::from),
            "why": row.untestable_reason(self.letters),
        });
        if let Some(change) = row
            .absolute_change
            .filter(|change| change.verdict().is_some())
        {
            value["rise"] = estimate(change.rise());
            value["p"] = json!(change.p());
        }
        value
    }

    fn stalls_row(&self, stalls: &Stalls) -> Value {
        let pair = &self.pairs[stalls.pair];
        let change = stalls.change;
        json!({
            "workload": pair.workload,
            "system": pair.system,
            "op": "all",
            "metric": "stalled_share",
            "a": stalled_share(stalls.sides[0]),
            "b": stalled_share(stalls.sides[1]),
            "ratio": null,
            "ratio_from": null,
            "noise": change.threshold,
            "why": null,
            "rise": estimate(stalls.stall_rate_increase()),
            "paired": change.is_paired,
            "p": change.p(),
            "p_adjusted": change.adjusted_p(),
            "verdict": <&str>::from(stalls.verdict()),
        })
    }
}

fn stalled_share(StallCount { stalled, trials }: StallCount) -> Value {
    json!({"value": stalled as f64 / trials as f64, "low": null, "high": null, "trials": trials})
}

fn trend(trend: &Trend) -> Value {
    let sides = trend.sides.iter().map(|side| {
        json!({
            "letter": side.letter,
            "name": side.name,
            "started_at": side.started.map(utc::rfc3339),
            "git_revision": side.revision,
        })
    });
    let letter = |index: usize| trend.sides[index].letter;
    let mut rows: Vec<&TrendRow> = trend.rows.iter().collect();
    rows.sort_by_key(|row| row.statistic.is_fault_time());
    let rows = rows.into_iter().map(|row| {
        let steps = row.steps.iter().map(|step| {
            json!({
                "at": letter(step.next_side),
                "ratio": estimate(step.change.ratio),
                "p_adjusted": step.change.adjusted_p(),
                "verdict": <&str>::from(step.change.verdict()),
            })
        });
        json!({
            "workload": row.workload,
            "system": row.system,
            "op": row.op,
            "metric": row.statistic.key(),
            "values": row.values.iter().map(side).collect::<Vec<Value>>(),
            "first_step": row.steps.first().map(|step| letter(step.next_side)),
            "steps": steps.collect::<Vec<Value>>(),
        })
    });
    json!({
        "sides": sides.collect::<Vec<Value>>(),
        "rows": rows.collect::<Vec<Value>>(),
    })
}

fn side(sample: &SideSample) -> Value {
    let mut value = match sample.estimate {
        Some(pooled) => estimate(pooled),
        None => json!({"value": sample.value()}),
    };
    if sample.is_lower_bound {
        value["lower_bound"] = json!(true);
    }
    value["trials"] = json!(sample.count());
    value["trial_s"] = json!(sample.seconds);
    value["trials_beyond_timeout"] = json!(sample.trials_beyond_timeout);
    value
}

fn estimate(estimate: Estimate) -> Value {
    json!({
        "value": estimate.value,
        "low": estimate.interval.map(|interval| interval.low),
        "high": estimate.interval.map(|interval| interval.high),
        "trials": estimate.trials,
    })
}
