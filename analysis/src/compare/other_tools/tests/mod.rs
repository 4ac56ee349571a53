//! Tests the parsers with sample outputs of the tools.

mod summary;
mod ycsb;

use super::file::parse;
use super::operation::RateWeight;
use super::run::ToolRun;
use super::tool::Tool;
use crate::compare::trial::{Reading, Statistic};

/// One parsed statistic of one operation.
#[derive(Clone, Debug, PartialEq)]
struct Entry {
    op: String,
    statistic: Statistic,
    /// `None` for an unknown percentile.
    value: Option<f64>,
}

impl Entry {
    /// Whether both entries give the same statistic of the same operation, within 1 %.
    fn agrees_with(&self, other: &Entry) -> bool {
        let is_close = match (self.value, other.value) {
            (Some(value), Some(other)) => (value / other - 1.0).abs() < 0.01,
            (value, other) => value == other,
        };
        self.op == other.op && self.statistic == other.statistic && is_close
    }
}

type Values = Vec<Entry>;

/// Returns the tool and the values of a file with one run.
fn read(text: &str) -> (Tool, Values) {
    let runs = parse(text).unwrap().runs;
    assert_eq!(runs.len(), 1);
    (runs[0].tool, values(&runs[0]))
}

/// Returns the values of a file with one run.
fn read_values(text: &str) -> Values {
    let (_, values) = read(text);
    values
}

/// Returns the values of each run.
fn trials(text: &str) -> Vec<Values> {
    parse(text).unwrap().runs.iter().map(values).collect()
}

fn values(run: &ToolRun) -> Values {
    let readings = run
        .operations
        .iter()
        .flat_map(|op| op.readings(RateWeight::RunLength));
    let rounded = |reading: Reading| {
        // Removes the rounding error of a sum of fractions.
        let value = reading
            .value
            .known()
            .map(|value| (value * 1e6).round() / 1e6);
        entry(&reading.op, reading.statistic, value)
    };
    readings.map(rounded).collect()
}

/// Returns the warnings about a file and its runs, one in each line.
fn warnings(text: &str) -> String {
    let content = parse(text).unwrap();
    let run_warnings = content.runs.iter().flat_map(|run| &run.warnings);
    let warnings = content.warnings.iter().chain(run_warnings);
    warnings
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n")
}

fn entry(op: &str, statistic: Statistic, value: impl Into<Option<f64>>) -> Entry {
    Entry {
        op: op.to_owned(),
        statistic,
        value: value.into(),
    }
}

/// Returns the line and the reason of the error.
fn parse_error(text: &str) -> (Option<u64>, String) {
    let error = parse(text).unwrap_err();
    (error.line, error.to_string())
}

/// A cut-off file may yield fewer values or an error, but never a different value. If it lacks a
/// p99, it has a warning.
#[test]
fn cut_off_output_is_never_misread() {
    for text in [ycsb::YCSB, summary::ETCD, summary::HEY, summary::OHA] {
        let whole = read_values(text);
        for at in 0..text.len() {
            let cut = &text[..at];
            if parse(cut).is_err() {
                continue;
            }
            let found = read_values(cut);
            for entry in &found {
                assert!(
                    whole.iter().any(|other| entry.agrees_with(other)),
                    "{entry:?}: {cut}"
                );
            }
            let lacks_p99 =
                |entry: &Entry| entry.statistic == Statistic::P99 && !found.contains(entry);
            assert!(
                !whole.iter().any(lacks_p99) || !warnings(cut).is_empty(),
                "{cut}"
            );
        }
    }
}

#[test]
fn rejects_malformed_numbers_with_their_line() {
    for (text, line, message) in [
        (
            "x\n[OVERALL], Throughput(ops/sec), fast\n",
            2,
            "\"fast\" is not a number",
        ),
        (
            "[OVERALL], Throughput(ops/sec), 1,001.5\n",
            1,
            "\"1,001.5\" is not a number: write it without commas",
        ),
        (
            "[READ], 99thPercentileLatency(us), 1,001\n",
            1,
            "without commas",
        ),
        ("Summary:\n  Requests/sec:\t8,100.45\n", 2, "without commas"),
        ("Summary:\n  99% in NaN secs.\n", 2, "is not a latency"),
        (
            "Summary:\n  Total:\t10.0 sec\n  Requests/sec:\t12\n",
            2,
            "no supported tool prints a total time such as \"10.0 sec\"",
        ),
    ] {
        let (found, reason) = parse_error(text);
        assert_eq!(found, Some(line), "{text}: {reason}");
        assert!(reason.contains(message), "{text}: {reason}");
    }
}

#[test]
fn unsupported_output_is_named() {
    let wrk = "Running 5s test\n  99%  3.00ms\nRequests/sec:  8100.45\nTransfer/sec:  1.2MB\n";
    for (text, expected) in [
        (
            wrk,
            "it looks like the output of wrk, which is not supported",
        ),
        (
            "  http_req_duration....: avg=2ms p(95)=3ms\n",
            "the output of k6",
        ),
        (
            "Requests  [total, rate, throughput]  50, 10.2, 10.1\n",
            "the output of vegeta",
        ),
        (
            "summary =  100 in 00:00:05 =  20.0/s Avg:  3\n",
            "the output of JMeter",
        ),
        ("{\"summary\": {\"successRate\": 1.0}}\n", "oha's JSON"),
        ("Hello", "it has no results in a known format"),
    ] {
        let (line, message) = parse_error(text);
        assert_eq!(line, None);
        assert!(message.contains(expected), "{message}");
        assert!(
            message.ends_with("YCSB, hey, oha and etcd's benchmark"),
            "{message}"
        );
    }
    let found = warnings(&format!("{wrk}{}", summary::HEY));
    assert!(
        found.contains("line 3 has a metric outside any readable run"),
        "{found}"
    );
    assert!(
        found.contains("the output of wrk, which is left out"),
        "{found}"
    );
    let (_, message) = parse_error(&format!("{}{wrk}", summary::HEY));
    assert!(message.contains("appears twice"), "{message}");
}

#[test]
fn a_file_has_the_runs_of_one_tool() {
    for (first, second, expected) in [
        (
            summary::HEY,
            ycsb::YCSB,
            "of YCSB, but the results before it are from hey",
        ),
        (
            summary::HEY,
            summary::OHA,
            "of oha, but the results before it are from hey",
        ),
    ] {
        let (_, message) = parse_error(&format!("{first}{second}"));
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn the_number_of_runs_in_a_file_is_limited() {
    for text in [ycsb::YCSB, summary::HEY] {
        assert_eq!(trials(&text.repeat(1_000)).len(), 1_000);
        let (_, message) = parse_error(&text.repeat(1_001));
        assert!(message.contains("at most 1000"), "{message}");
    }
}
