//! Checks every sentence about a difference against its interval.

use std::collections::BTreeMap;

use serde_json::Value;
use telegraft_analysis::stats::{Estimate, NOISE, Sample};

use super::{is_included, list, numbers, text};

/// Precedes the CI of an inconclusive change in a paragraph that has already called the result
/// inconclusive.
const SHORT_FORM: &str = " %, 95 % CI ";

/// The phrases before a CI that shows no difference, each with whether the result is inconclusive.
const NO_DIFFERENCE: [(&str, bool); 5] = [
    (SHORT_FORM, true),
    (" change of +", true),
    (" change of −", true),
    ("a negligible difference (", false),
    ("no significant difference (", false),
];

/// A phrase that turns the number before it into a claim of a difference.
struct Claim {
    words: &'static str,
    /// Converts the number to the claimed ratio.
    ratio_of: fn(f64) -> f64,
    is_rate: bool,
}

const CLAIMS: [Claim; 6] = [
    Claim {
        words: " % fewer",
        ratio_of: |percent| 1.0 - percent / 100.0,
        is_rate: true,
    },
    Claim {
        words: " % more",
        ratio_of: |percent| 1.0 + percent / 100.0,
        is_rate: true,
    },
    Claim {
        words: " times as many",
        ratio_of: |factor| factor,
        is_rate: true,
    },
    Claim {
        words: " % lower",
        ratio_of: |percent| 1.0 - percent / 100.0,
        is_rate: false,
    },
    Claim {
        words: " % higher",
        ratio_of: |percent| 1.0 + percent / 100.0,
        is_rate: false,
    },
    Claim {
        words: " times as high",
        ratio_of: |factor| factor,
        is_rate: false,
    },
];

/// A ratio of two configurations, computed from their runs.
struct Ratio<'a> {
    workload: &'a str,
    is_rate: bool,
    estimate: Estimate,
}

fn shows_difference(low: f64, high: f64) -> bool {
    let is_noise = low >= 1.0 / (1.0 + NOISE) && high <= 1.0 + NOISE;
    (low > 1.0 || high < 1.0) && !is_noise
}

pub(super) fn check(report: &Value, markdown: &str) {
    let ratios = ratios(report);
    let prose = markdown
        .lines()
        .filter(|line| !line.starts_with(['|', '!']));
    let sentences = prose.flat_map(|line| line.split(". ").map(move |sentence| (line, sentence)));
    for (paragraph, sentence) in sentences {
        match sentence.split_once("Going from ") {
            Some((_, finding)) => check_finding(finding),
            None => check_no_difference(paragraph, sentence),
        }
        let is_named = |ratio: &Ratio<'_>| sentence.contains(&format!("({}", ratio.workload));
        let names_workload = ratios.iter().any(is_named);
        for Claim {
            words,
            ratio_of,
            is_rate,
        } in CLAIMS
        {
            for (at, _) in sentence.match_indices(words) {
                let digits = sentence[..at].rsplit(' ').next().unwrap();
                let Some(number) = numbers(digits).pop() else {
                    continue;
                };
                // "Lower" and "higher" belong to the metric that was named last.
                let last_mention = |metric: &str| sentence[..at].to_lowercase().rfind(metric);
                let last_latency = last_mention("p99").max(last_mention("latency"));
                let is_rate = is_rate || last_mention("throughput") > last_latency;
                let rounding = if number < 10.0 || digits.contains('.') {
                    0.051
                } else {
                    0.51
                };
                let [one, other] = [number - rounding, number + rounding].map(ratio_of);
                let claimed = one.min(other)..=one.max(other);
                let supports = |ratio: &Ratio<'_>| {
                    let may_be_claimed = match ratio.estimate.interval {
                        Some(interval) => shows_difference(interval.low, interval.high),
                        None => sentence.contains("too few for a CI"),
                    };
                    ratio.is_rate == is_rate
                        && (is_named(ratio) || !names_workload)
                        && claimed.contains(&ratio.estimate.value)
                        && may_be_claimed
                };
                assert!(
                    ratios.iter().any(supports),
                    "no interval shows {digits}{words}: {sentence}"
                );
            }
        }
    }
}

/// Checks that each statement of no difference gives a CI that supports it. The CI must be narrow
/// unless the result is called inconclusive.
fn check_no_difference(paragraph: &str, sentence: &str) {
    let found = NO_DIFFERENCE.iter().flat_map(|(words, is_inconclusive)| {
        sentence
            .match_indices(words)
            .map(|(at, _)| (at, *is_inconclusive))
    });
    for (at, is_inconclusive) in found {
        let (before_unit, _) = sentence[at..].split_once(" %)").expect(sentence);
        let (_, range) = before_unit.rsplit_once("CI ").expect(sentence);
        let [low, high] = ratios_of_percentages(range);
        assert!(!shows_difference(low, high), "{sentence}");
        if sentence[at..].starts_with(SHORT_FORM) {
            assert!(paragraph.contains("is inconclusive"), "{paragraph}");
        } else if is_inconclusive {
            assert!(sentence[..at].ends_with("inconclusive"), "{sentence}");
        } else {
            assert!(low > 0.899 && high < 1.101, "{sentence}");
        }
    }
}

/// Reads a CI such as `−9 to +10`.
fn ratios_of_percentages(range: &str) -> [f64; 2] {
    let (low, high) = range.split_once(" to ").expect(range);
    [low, high].map(|end| {
        let percent: f64 = end
            .replace('−', "-")
            .replace(',', "")
            .trim_start_matches("over ")
            .parse()
            .expect(range);
        1.0 + percent / 100.0
    })
}

/// Checks that each clause of a finding has the verb that its CI allows.
fn check_finding(sentence: &str) {
    for clause in sentence.split("), and ") {
        let Some((words, range)) = clause.split_once("95 % CI ") else {
            assert!(clause.contains("too few trials"), "{sentence}");
            continue;
        };
        let (range, _) = range.split_once(')').unwrap_or((range, ""));
        let [low, high] = match range.strip_suffix(" %") {
            Some(percentages) => ratios_of_percentages(percentages),
            None => numbers(range).try_into().expect(sentence),
        };
        // A printed end may be rounded to 1.
        let is_right = if words.contains("raises ") {
            low >= 1.0
        } else if words.contains("lowers ") {
            high <= 1.0
        } else if words.contains("no significant difference") {
            !shows_difference(low, high) && low > 0.899 && high < 1.101
        } else {
            words.contains("inconclusive")
                && shows_difference(low, high) == words.contains("multiple comparisons")
        };
        assert!(is_right, "{sentence}");
    }
}

fn operations_and_seconds(row: &Value) -> (f64, f64) {
    let seconds = row["duration_s"].as_f64().unwrap();
    (row["ok_per_s"].as_f64().unwrap() * seconds, seconds)
}

/// Returns the ratios of rates, medians and 99th percentiles between any two configurations, in the
/// trials that both have.
fn ratios(report: &Value) -> Vec<Ratio<'_>> {
    let trials_of = |configuration: &Value| -> BTreeMap<u64, &Value> {
        let is_trial =
            |run: &&Value| list(&configuration["runs"]).contains(&run["name"]) && is_included(run);
        let rows = list(&report["runs"]).iter().filter(is_trial).map(|run| {
            let rows = list(&run["operations"]);
            rows.iter()
                .find(|row| row["op"] == "all")
                .unwrap_or(&rows[0])
        });
        rows.map(|row| (row["trial"].as_u64().unwrap(), row))
            .collect()
    };
    let configurations: Vec<_> = list(&report["configurations"])
        .iter()
        .map(trials_of)
        .collect();
    let mut ratios = Vec::new();
    for (compared, base) in configurations
        .iter()
        .flat_map(|compared| configurations.iter().map(move |base| (compared, base)))
    {
        let paired_rows: Vec<[&Value; 2]> = compared
            .iter()
            .filter_map(|(trial, row)| Some([*row, *base.get(trial)?]))
            .collect();
        let rates = |side: usize| -> Vec<(f64, f64)> {
            paired_rows
                .iter()
                .map(|pair| operations_and_seconds(pair[side]))
                .collect()
        };
        let paired_latency = |key: &str| {
            let pairs = paired_rows
                .iter()
                .filter_map(|[compared, base]| compared[key].as_f64().zip(base[key].as_f64()));
            let (compared, base): (Vec<f64>, Vec<f64>) = pairs.unzip();
            Sample::geometric_mean(&compared).zip(Sample::geometric_mean(&base))
        };
        for (is_rate, found) in [
            (true, Sample::rate(&rates(0)).zip(Sample::rate(&rates(1)))),
            (false, paired_latency("response_p50_us")),
            (false, paired_latency("response_p99_us")),
        ] {
            if let Some((compared, base)) = found {
                ratios.push(Ratio {
                    workload: text(&paired_rows[0][0]["workload"]),
                    is_rate,
                    estimate: compared.divided_by(&base, true).estimate(1.0),
                });
            }
        }
    }
    ratios
}
