//! Draws request logs with outcomes, columns that depend on them, and scenarios that sound like
//! failures. Error rates, the ends of CDFs and the warning must match the drawn requests.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::RngSeed;

use super::outcomes::{cdf, write_log};
use crate::query::{points, table};

/// A column, with its cell for a success and for two kinds of failure.
type Spelling = (&'static str, [&'static str; 3]);

/// Each with the value of `--columns` that it needs.
const OUTCOMES: [(Spelling, &str); 8] = [
    (("success", ["True", "False", "False"]), ""),
    (("ok", ["1", "0", "0"]), ""),
    (("error", ["", "refused", "no leader"]), ""),
    (("responseCode", ["200", "503", "0"]), ""),
    (("outcome", ["ok", "failed", "timeout"]), ""),
    (("committed", ["1", "0", ""]), "successes=committed,"),
    (("acked", ["Y", "N", "N"]), "successes=acked,"),
    (("rc", ["0", "4", "14"]), "errors=rc,"),
];

const DETAILS: [Spelling; 5] = [
    ("responseMessage", ["OK", "Service Unavailable", "Timeout"]),
    ("error_code", ["", "1503", "1050"]),
    ("expected_response", ["true", "false", "false"]),
    ("bytes", ["512", "0", "0"]),
    ("assertion", ["", "", "wrong body"]),
];

const SCENARIOS: [[&str; 2]; 4] = [
    ["raft", "paxos"],
    ["healthy", "crashed"],
    ["timeout", "error"],
    ["ok", "failed"],
];

const REQUESTS_PER_SCENARIO: usize = 60;

#[derive(Clone, Debug)]
struct Request {
    scenario: usize,
    /// An index into a spelling; 0 is a success.
    outcome: usize,
    is_write: bool,
    has_latency: bool,
}

impl Request {
    fn has_failed(&self) -> bool {
        self.outcome > 0 || !self.has_latency
    }
}

fn requests(scenario: usize) -> impl Strategy<Value = Vec<Request>> {
    select(vec![0.0, 0.1, 0.5]).prop_flat_map(move |failure_share| {
        let has_failed = prop::bool::weighted(failure_share);
        let lacks_latency = prop::bool::weighted(failure_share / 3.0);
        let request = (has_failed, 1..3_usize, any::<bool>(), lacks_latency).prop_map(
            move |(has_failed, kind, is_write, lacks_latency)| Request {
                scenario,
                outcome: if has_failed { kind } else { 0 },
                is_write,
                has_latency: !lacks_latency,
            },
        );
        prop::collection::vec(request, REQUESTS_PER_SCENARIO)
    })
}

fn in_blocks_or_shuffled() -> impl Strategy<Value = Vec<Request>> {
    let in_blocks = || [requests(0), requests(1)].prop_map(|parts| parts.concat());
    prop_oneof![in_blocks(), in_blocks().prop_shuffle()]
}

fn log_text(requests: &[Request], scenarios: [&str; 2], columns: &[Spelling]) -> String {
    let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
    let mut text = format!(
        "scenario,{},read_latency_ms,write_latency_ms\n",
        names.join(",")
    );
    for request in requests {
        let mut cells = vec![scenarios[request.scenario]];
        cells.extend(columns.iter().map(|(_, cells)| cells[request.outcome]));
        // The latency tells the test which curve has the successes.
        let latency = match request.outcome {
            _ if !request.has_latency => "-1",
            0 => "21.5",
            _ => "1.5",
        };
        cells.extend(if request.is_write {
            ["", latency]
        } else {
            [latency, ""]
        });
        text += &(cells.join(",") + "\n");
    }
    text
}

fn percent(requests: &[&Request], is_counted: fn(&Request) -> bool) -> f64 {
    100.0
        * requests
            .iter()
            .filter(|request| is_counted(request))
            .count() as f64
        / requests.len() as f64
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 48,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn error_rates_and_cdfs_match_the_drawn_requests(
        requests in in_blocks_or_shuffled(),
        scenarios in select(SCENARIOS.to_vec()),
        (outcome, option) in select(OUTCOMES.to_vec()),
        details in subsequence(DETAILS.to_vec(), 0..=DETAILS.len()).prop_shuffle(),
        label_option in select(vec!["", "label=scenario"]),
    ) {
        let text = log_text(&requests, scenarios, &[details, vec![outcome]].concat());
        check(&text, &format!("{option}{label_option}"), &requests, scenarios);
    }
}

fn check(text: &str, columns: &str, requests: &[Request], scenarios: [&str; 2]) {
    let dir = tempfile::tempdir().unwrap();
    let mut query = write_log(dir.path(), text, columns);
    for (nth, scenario) in scenarios.iter().enumerate() {
        query.filters = vec![format!("scenario={scenario}").parse().unwrap()];
        let mut own: Vec<&Request> = requests
            .iter()
            .filter(|request| request.scenario == nth)
            .collect();

        let error_percent = percent(&own, Request::has_failed);
        for row in table(&query, "", "", "error-rate") {
            let found = row["errors_percent"].as_f64().unwrap();
            assert!(
                (found - error_percent).abs() < 1e-3,
                "{row}: {error_percent}"
            );
        }

        let failed = own.iter().filter(|request| request.has_failed()).count();
        let notes = query.table(&Default::default()).unwrap().messages.concat();
        assert_eq!(
            notes.matches("Counted as failed").count(),
            failed.min(1),
            "{notes}"
        );
        assert_eq!(
            notes.contains(&format!("failed: {failed} request")),
            failed > 0,
            "{notes}"
        );

        own.retain(|request| !request.is_write);
        let has_failure_curve = own
            .iter()
            .any(|request| request.outcome > 0 && request.has_latency);
        if has_failure_curve {
            own.retain(|request| request.outcome == 0);
        }
        let expected_end = percent(&own, |request| request.has_latency);
        let ends: BTreeMap<String, f64> = points(&query, cdf())
            .iter()
            .map(|point| (point["x"].to_string(), point["y"].as_f64().unwrap()))
            .collect();
        assert!(
            (ends["21.5"] - expected_end).abs() < 1e-6,
            "{ends:?}: {expected_end}"
        );
    }
}
