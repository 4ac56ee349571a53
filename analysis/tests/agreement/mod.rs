//! Checks that the numbers of a report agree with each other, as a reader with a calculator would.

mod sentences;

use std::collections::BTreeMap;

use serde_json::Value;
use telegraft_analysis::report::Draft;

/// Checks the ratios, sentences, plots and counts of a report against its tables.
pub(crate) fn check(draft: &Draft) {
    let report = JsonReport(serde_json::from_str(&draft.json().unwrap()).unwrap());
    report.throughput_is_pooled_over_trials();
    report.ratios_are_quotients();
    report.ratios_use_only_the_shared_trials();
    report.replica_finding_matches_the_summary();
    report.plotted_values_are_in_the_tables();
    report.counts_add_up();
    sentences::check(&report.0, &draft.report().markdown);
}

struct JsonReport(Value);

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a text without its leading warning sign.
fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("").trim_start_matches("⚠ ")
}

/// Returns the numbers in a text.
fn numbers(text: &str) -> Vec<f64> {
    let words = text.split(|c: char| !c.is_ascii_digit() && c != '.' && c != ',');
    let number = |word: &str| word.trim_matches('.').replace(',', "").parse().ok();
    words.filter_map(number).collect()
}

#[track_caller]
fn assert_near(found: f64, expected: f64, context: &Value) {
    assert!(
        (found - expected).abs() <= expected * 1e-3,
        "{found} is not {expected}: {context}"
    );
}

/// Allows for the rounding of two numbers to three significant digits.
#[track_caller]
fn assert_rounded(found: f64, expected: f64, context: &Value) {
    assert!(
        (found / expected - 1.0).abs() <= 0.01,
        "{found} is not {expected}: {context}"
    );
}

fn geometric_mean(trials: &[f64]) -> f64 {
    (trials.iter().map(|value| value.ln()).sum::<f64>() / trials.len() as f64).exp()
}

/// Checks a ratio against the numerator and denominator that its row states. Returns whether the
/// row states them.
fn check_stated_operands(row: &Value, ratio: &str) -> bool {
    let stated = numbers(text(&row[format!("{ratio}_from")]));
    if let [numerator, denominator, _trials] = stated[..] {
        assert_rounded(numerator / denominator, row[ratio].as_f64().unwrap(), row);
    }
    stated.len() == 3
}

/// Whether a run is valid, or a benchmark run that was at most 100 ms late.
fn is_included(run: &Value) -> bool {
    let row = &run["operations"][0];
    let is_a_little_late = run["verdict"] == "invalid:schedule-missed"
        && row["schedule_lag_p99_us"]
            .as_u64()
            .is_some_and(|us| us <= 100_000)
        && !text(&row["suite"]).starts_with("find-max");
    run["valid"] == true || is_a_little_late
}

impl JsonReport {
    fn rows(&self, table: &str) -> &[Value] {
        list(&self.0["tables"][table]["rows"])
    }

    /// Returns the value in `column` of `system`, for the workload and operation of `row`.
    fn cell(&self, table: &str, row: &Value, system: &Value, column: &str) -> Option<f64> {
        let is_same = |other: &&Value| {
            ["workload", "op"].iter().all(|key| other[key] == row[key])
                && text(&other["system"]) == text(system)
        };
        self.rows(table).iter().find(is_same)?[column].as_f64()
    }

    /// Returns the included runs of a system. The throughput table has the same order as
    /// `configurations`.
    fn included_runs(&self, workload: &Value, system: &Value) -> Vec<&Value> {
        let mut systems = self
            .rows("throughput")
            .chunk_by(|a, b| ["workload", "system"].iter().all(|key| a[key] == b[key]));
        let at = systems.position(|rows| {
            rows[0]["workload"] == *workload && text(&rows[0]["system"]) == text(system)
        });
        let names = list(&self.0["configurations"][at.unwrap()]["runs"]);
        let is_trial = |run: &&Value| names.contains(&run["name"]) && is_included(run);
        list(&self.0["runs"]).iter().filter(is_trial).collect()
    }

    /// Returns the included results of `system` by trial, for the workload and operation of `row`.
    fn results_by_trial(&self, row: &Value, system: &Value) -> BTreeMap<u64, Value> {
        let mut results = BTreeMap::new();
        for run in self.included_runs(&row["workload"], system) {
            let operations = list(&run["operations"]);
            if let Some(result) = operations.iter().find(|result| result["op"] == row["op"]) {
                results.insert(result["trial"].as_u64().unwrap(), result.clone());
            }
        }
        results
    }

    /// Recomputes each ratio between cluster sizes from the individual runs.
    fn ratios_use_only_the_shared_trials(&self) {
        for row in self.rows("replicas") {
            let compared = self.results_by_trial(row, &row["system"]);
            let base = self.results_by_trial(row, &row["of"]);
            for (ratio, column) in [
                ("ops_per_s_ratio", "ok_per_s"),
                ("p50_ratio", "response_p50_us"),
                ("p99_ratio", "response_p99_us"),
            ] {
                let is_rate = column == "ok_per_s";
                let has_value = |side: &BTreeMap<u64, Value>, trial| {
                    side.get(trial)
                        .is_some_and(|result| result[column].is_number())
                };
                let shared: Vec<&u64> = compared
                    .keys()
                    .filter(|trial| has_value(&compared, *trial) && has_value(&base, *trial))
                    .collect();
                if shared.is_empty() || !row[ratio].is_number() {
                    continue;
                }
                let operands = [&compared, &base].map(|side| {
                    let values = |key: &str| -> Vec<f64> {
                        shared
                            .iter()
                            .map(|trial| side[trial][key].as_f64().unwrap_or(f64::INFINITY))
                            .collect()
                    };
                    if is_rate {
                        pooled_rate(&values("ok_per_s"), &values("duration_s"))
                    } else {
                        geometric_mean(&values(column)) / 1e3
                    }
                });
                assert_near(row[ratio].as_f64().unwrap(), operands[0] / operands[1], row);
                if let [numerator, denominator, trials] =
                    numbers(text(&row[format!("{ratio}_from")]))[..]
                {
                    assert_rounded(numerator, operands[0], row);
                    assert_rounded(denominator, operands[1], row);
                    assert_eq!(trials as usize, shared.len(), "{row}");
                }
            }
        }
    }

    fn throughput_is_pooled_over_trials(&self) {
        for row in self.rows("throughput") {
            let runs = self.included_runs(&row["workload"], &row["system"]);
            let values = |key: &str| -> Vec<f64> {
                let rows = runs.iter().flat_map(|run| list(&run["operations"]));
                let results = rows.filter(|result| result["op"] == row["op"]);
                results
                    .map(|result| result[key].as_f64().unwrap())
                    .collect()
            };
            if values("duration_s").iter().sum::<f64>() > 0.0 {
                let rate = row["typical_per_s"].as_f64().unwrap();
                assert_near(
                    rate,
                    pooled_rate(&values("ok_per_s"), &values("duration_s")),
                    row,
                );
                assert_eq!(row["pooled_per_s"], row["typical_per_s"]);
            }
        }
    }

    fn ratios_are_quotients(&self) {
        for row in self.rows("replicas") {
            for (ratio, table, column) in [
                ("ops_per_s_ratio", "throughput", "typical_per_s"),
                ("p50_ratio", "latency", "p50_ms"),
                ("p99_ratio", "latency", "p99_ms"),
            ] {
                let numerator = self.cell(table, row, &row["system"], column);
                let denominator = self.cell(table, row, &row["of"], column);
                if let (Some(numerator), Some(denominator)) = (numerator, denominator)
                    && !check_stated_operands(row, ratio)
                {
                    let quotient = numerator / denominator;
                    assert_near(row[ratio].as_f64().unwrap_or(quotient), quotient, row);
                }
            }
        }
        for row in self.rows("latency-typical") {
            for column in ["p50_ms", "p99_ms"] {
                if let Some(pooled) = self.cell("latency", row, &row["system"], column) {
                    assert_near(row[column].as_f64().unwrap(), pooled, row);
                }
            }
        }
        let rates = self.rows("throughput");
        for row in rates {
            if !row["of_null"].is_number() {
                continue;
            }
            let states_operands = check_stated_operands(row, "of_null");
            if states_operands {
                continue;
            }
            let ceiling = row["typical_per_s"].as_f64().unwrap() / row["of_null"].as_f64().unwrap();
            let is_ceiling = |other: &Value| {
                let rate = other["typical_per_s"].as_f64().unwrap_or(0.0);
                text(&other["system"]).starts_with("null") && (rate / ceiling - 1.0).abs() < 1e-6
            };
            assert!(
                rates.iter().any(is_ceiling),
                "no baseline has {ceiling}: {row}"
            );
        }
    }

    fn replica_finding_matches_the_summary(&self) {
        let summary = &self.0["summary"];
        let mut answers = list(&summary["answers"]).iter();
        let Some(answer) = answers.find(|answer| answer["question"] == "replicas") else {
            return;
        };
        let rate = |row: &Value| row["ops_per_s"]["value"].as_f64().unwrap_or(f64::NAN);
        // The summary shows runs without a CPU limit, so rates under a limit come from the
        // throughput table.
        let mut limited_rows = self.rows("throughput").to_vec();
        limited_rows.retain(|row| row["op"] == "all" && text(&row["system"]).contains(", cpus "));
        for row in &mut limited_rows {
            row["ops_per_s"]["value"] = row["typical_per_s"].clone();
        }
        let claims = text(&answer["text"]).split(". ").flat_map(|sentence| {
            let has_cpu_limit = sentence.contains("CPU per replica");
            sentence
                .split(", and ")
                .map(move |claim| (claim, has_cpu_limit))
        });
        for (claim, has_cpu_limit) in claims {
            let Some((before, after)) = claim.split_once(" % lower with ") else {
                continue;
            };
            if let Some((_, stated)) = after.split_once(", at ") {
                let loss = numbers(before).pop().unwrap();
                let rates = numbers(stated);
                assert!(
                    (100.0 * (1.0 - rates[0] / rates[1]) - loss).abs() <= 1.0,
                    "{claim}"
                );
                continue;
            }
            let rows = if has_cpu_limit {
                &limited_rows
            } else {
                list(&summary["rows"])
            };
            let mut pairs = rows
                .iter()
                .flat_map(|more| rows.iter().map(move |fewer| (more, fewer)));
            let is_supported = pairs.any(|(more, fewer)| {
                let loss = 100.0 * (1.0 - rate(more) / rate(fewer));
                let is_comparable =
                    more["workload"] == fewer["workload"] && more["settings"] == fewer["settings"];
                is_comparable && (loss - numbers(before).last().unwrap()).abs() <= 0.5
            });
            assert!(is_supported, "{claim}: {summary}");
        }
    }

    /// The text of a plot lists its points like `write-heavy: 2.6 [2.5, 2.7] at 1, …`.
    fn plotted_values_are_in_the_tables(&self) {
        for figure in list(&self.0["figures"]) {
            let (table, columns): (_, &[&str]) = match text(&figure["name"]).split_once('-') {
                Some(("throughput", _)) => ("throughput", &["typical_per_s"]),
                Some(("latency", _)) => ("latency-typical", &["p50_ms", "p99_ms"]),
                _ => continue,
            };
            let cells = self
                .rows(table)
                .iter()
                .flat_map(|row| columns.iter().map(move |key| &row[key]));
            let cells: Vec<f64> = cells.filter_map(Value::as_f64).collect();
            for (at, _) in text(&figure["alt"]).match_indices(" [") {
                let point = text(&figure["alt"])[..at].rsplit(' ').next().unwrap();
                let Some(value) = numbers(point).pop() else {
                    continue;
                };
                let digits = point.replace(',', "");
                let resolution = match digits.split_once('.') {
                    Some((_, decimals)) => 0.1_f64.powf(decimals.len() as f64),
                    None => 10_f64.powf((digits.len() - digits.trim_end_matches('0').len()) as f64),
                };
                let is_in_table = cells
                    .iter()
                    .any(|cell| (cell - value).abs() <= resolution * 0.501);
                assert!(is_in_table, "{point} is in no row of {table}: {figure}");
            }
        }
    }

    fn counts_add_up(&self) {
        let runs = list(&self.0["runs"]);
        let summary = &self.0["summary"];
        let excluded = runs.iter().filter(|run| !is_included(run)).count() as f64;
        for message in list(&summary["warnings"])
            .iter()
            .chain(list(&summary["notes"]))
        {
            let found = numbers(text(message));
            if text(message).contains(" invalid (see") {
                assert_eq!(found[..2], [excluded, runs.len() as f64], "{message}");
            }
            if text(message).contains(" runs (invalid)") {
                assert_eq!(found[..2], [excluded, runs.len() as f64], "{message}");
            }
        }
        let rows_by_configuration = self
            .rows("throughput")
            .chunk_by(|a, b| ["workload", "system"].iter().all(|key| a[key] == b[key]));
        let included: f64 = rows_by_configuration
            .map(|rows| numbers(text(&rows[0]["trials"]))[0])
            .sum();
        assert_eq!(included + excluded, runs.len() as f64);
    }
}

/// Returns the mean of the rates, weighted by duration. The column `ok` would give another result,
/// because it treats the operations at the start and end of a trial differently.
fn pooled_rate(rates: &[f64], seconds: &[f64]) -> f64 {
    let completed = rates.iter().zip(seconds).map(|(rate, time)| rate * time);
    completed.sum::<f64>() / seconds.iter().sum::<f64>()
}
