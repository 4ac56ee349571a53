//! The findings of experiments, recomputed from `runs.csv`.

use std::path::Path;

use telegraft_formats::results::{LatencyUs, ResultDir, RunRow, latency_histogram};

use super::experiments::{Edit, plain, results};
use super::subject::{paper, program_variant};
use crate::fixtures::{Variant, steady_sweep, sweep_with};
use crate::measured;

/// The 97.5th percentile of Student's t distribution with 2 degrees of freedom.
const T_OF_THREE_TRIALS: f64 = 4.303;

fn rows(path: &Path) -> Vec<RunRow> {
    let runs = ResultDir::open(path).unwrap().read_runs().unwrap();
    runs.rows.into_iter().map(|(_, row)| row).collect()
}

/// Returns a value for each of three trials: the sum over the wanted rows.
fn by_trial(rows: &[RunRow], value: impl Fn(&RunRow) -> Option<f64>) -> [f64; 3] {
    [1, 2, 3].map(|trial| {
        let of_trial = rows.iter().filter(|row| row.trial == trial);
        of_trial.filter_map(&value).sum()
    })
}

fn mean(values: [f64; 3]) -> f64 {
    values.iter().sum::<f64>() / 3.0
}

/// Returns an estimate and its 95 % CI, from its logarithm and each trial's deviation on that scale.
fn with_interval(estimate: f64, deviations: [f64; 3]) -> [f64; 3] {
    let squares: f64 = deviations.iter().map(|deviation| deviation.powi(2)).sum();
    let factor = (T_OF_THREE_TRIALS * (squares / 2.0 / 3.0).sqrt()).exp();
    [estimate, estimate / factor, estimate * factor]
}

fn as_percent(ratio: f64) -> f64 {
    (ratio - 1.0) * 100.0
}

/// Returns the numbers of the text after `start`, without the 95 of each CI.
fn numbers_after(text: &str, start: &str) -> Vec<f64> {
    let (_, rest) = text.split_once(start).expect(text);
    let rest = rest.replace("95 % CI", "").replace("--", " ");
    let words = rest.split([' ', '(', ')', '×']);
    words
        .filter_map(|word| word.replace(',', "").parse().ok())
        .collect()
}

/// The text rounds values to three digits, and ratios to two.
#[track_caller]
fn assert_close(found: &[f64], expected: &[f64], tolerance: f64) {
    for (at, expected) in expected.iter().enumerate() {
        let error = (found[at] / expected - 1.0).abs();
        assert!(error <= tolerance, "{found:?} instead of {expected}");
    }
}

/// Returns the texts that must state the first finding: the subsection, the abstract, the conclusions
/// and the report's first screen.
fn texts(path: &Path) -> [String; 4] {
    let files = paper(&[path.to_owned()]);
    let draft = crate::default_draft(&[path.to_owned()]).unwrap();
    let (first_screen, _) = draft.report().markdown.split_once("\n## ").unwrap();
    let name = path.file_name().unwrap().display();
    [
        plain(&files[&format!("experiment-{name}.tex")]),
        plain(&files["abstract.tex"]),
        plain(&files["conclusions.tex"]),
        first_screen.replace('−', "-").replace('–', " "),
    ]
}

fn set_clients(row: &mut RunRow, clients: usize, sends: [u64; 3], median_us: [f64; 3]) {
    let trial = row.trial as usize - 1;
    row.clients = clients;
    row.connections = clients;
    row.ok = sends[trial];
    row.response_mean_us = Some(median_us[trial]);
}

#[test]
fn a_sweep_states_both_ends_their_ratios_and_a_peak_between_them() {
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 3] = [
        |row| set_clients(row, 1, [900, 1_000, 950], [1_000.0, 1_100.0, 900.0]),
        |row| set_clients(row, 8, [9_000, 9_300, 9_900], [1_200.0; 3]),
        |row| set_clients(row, 64, [5_000, 5_100, 5_700], [500.0, 600.0, 400.0]),
    ];
    let path = results(dir.path(), "clients", &edits);
    let rows = rows(&path);
    let [low, peak, high] = [1, 8, 64].map(|clients| {
        by_trial(&rows, |row| {
            (row.clients == clients).then_some(row.ok as f64 / row.duration_s)
        })
    });
    let deviations = [0, 1, 2].map(|at| high[at] / mean(high) - low[at] / mean(low));
    let throughput_ratio = with_interval(mean(high) / mean(low), deviations);

    let [before, after] = [1, 64].map(|clients| {
        by_trial(&rows, |row| match row.response_p50_us {
            LatencyUs::Known(us) if row.clients == clients && row.op.as_str() == "send" => {
                Some(us as f64 / 1e3)
            }
            _ => None,
        })
    });
    let logs = [0, 1, 2].map(|at| (after[at] / before[at]).ln());
    let latency_ratio = with_interval(mean(logs).exp(), logs.map(|log| log - mean(logs)));

    // The abstract has no ratio, and the conclusions have no CI.
    for (text, count) in texts(&path).into_iter().zip([3, 0, 1, 3]) {
        let throughput = numbers_after(&text, "from 1 client to 64 clients raises throughput");
        assert_close(&throughput, &[mean(low), mean(high)], 0.005);
        assert_close(&throughput[2..], &throughput_ratio[..count], 0.02);
        let latency = numbers_after(&text, "lowers p50 latency");
        // All operations of a trial take the same time, and the first trial has the median.
        assert_close(&latency, &[before[0], after[0]], 0.005);
        assert_close(&latency[2..], &latency_ratio.map(as_percent)[..count], 0.02);
        let best = numbers_after(&text, "the best throughput is");
        assert_close(&best, &[mean(peak)], 0.005);
        assert!(text.contains(" with 8 clients."), "{text}");
        assert_eq!(text.contains("95 % CI"), count == 3, "{text}");
    }
}

#[test]
fn a_report_begins_with_its_finding_and_each_section_with_values() {
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 2] = [
        |row| set_clients(row, 1, [900; 3], [1_000.0; 3]),
        |row| set_clients(row, 8, [1_800; 3], [3_000.0; 3]),
    ];
    let draft = crate::default_draft(&[results(dir.path(), "clients", &edits)]).unwrap();
    let page = &draft.report().markdown;
    let position = |start: &str| page.find(start).expect(page);
    assert!(position("Going from") < position("\n![").min(position("\n| ")));
    let latency = &page[position("## How long does an operation take?")..];
    assert_close(&numbers_after(latency, "The p50 latency is"), &[1.0], 0.005);
}

#[test]
fn a_peak_within_the_noise_is_not_named_and_a_wide_ci_is_inconclusive() {
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 3] = [
        |row| set_clients(row, 1, [900, 1_000, 950], [1_000.0; 3]),
        |row| set_clients(row, 8, [700, 2_000, 1_100], [1_000.0; 3]),
        |row| set_clients(row, 64, [1_500, 600, 1_000], [1_000.0; 3]),
    ];
    for text in texts(&results(dir.path(), "clients", &edits)) {
        assert!(text.contains("ops/s (inconclusive"), "{text}");
        assert!(!text.contains("the best"), "{text}");
    }
}

#[test]
fn a_tail_that_grows_much_more_than_the_median_is_stated() {
    for (median_us, has_tail) in [(1_100.0, true), (30_000.0, false)] {
        let dir = tempfile::tempdir().unwrap();
        let variants = [(1, 1_000.0), (8, median_us)].map(|(clients, median_us)| -> Variant {
            Box::new(move |row| set_clients(row, clients, [900; 3], [median_us; 3]))
        });
        sweep_with(dir.path(), 3, &variants, |median_us, count| {
            // The slowest 5 % take 2 ms with 1 client, and 60 ms with 8.
            let tail_us = if median_us == 1_000 { 2_000 } else { 60_000 };
            let mut histogram = latency_histogram();
            histogram.record_n(median_us, count - count / 20).unwrap();
            histogram.record_n(tail_us, count / 20).unwrap();
            histogram
        });
        let text = plain(&paper(&[dir.path().to_owned()])["conclusions.tex"]);
        assert!(text.contains("Going from"), "{text}");
        let tail = "raises p99 latency from 2.00 to 60.0 ms (30×";
        assert_eq!(text.contains(tail), has_tail, "{text}");
    }
}

#[test]
fn a_marked_value_keeps_its_reason() {
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 2] = [
        |row| set_clients(row, 1, [900; 3], [1_000.0; 3]),
        |row| {
            set_clients(row, 8, [1_800; 3], [1_000.0; 3]);
            row.machine_stolen = Some(0.4);
        },
    ];
    for text in texts(&results(dir.path(), "clients", &edits)) {
        let (_, finding) = text.split_once("Going from").expect(&text);
        assert!(finding.contains("be distorted by CPU steal"), "{text}");
    }
}

#[test]
fn an_open_loop_states_its_latency_up_to_the_rate_at_which_it_saturates() {
    fn set_rate(row: &mut RunRow, rate: f64, median_us: f64, unfinished: u64) {
        row.arrival = "open".into();
        row.target_rate_per_s = Some(rate);
        row.response_mean_us = Some(median_us);
        row.unfinished = unfinished;
    }
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 3] = [
        |row| set_rate(row, 1_000.0, 1_000.0, 0),
        |row| set_rate(row, 2_000.0, 2_000.0, 0),
        |row| set_rate(row, 3_000.0, 90_000.0, 465),
    ];
    for text in texts(&results(dir.path(), "rates", &edits)) {
        for expected in [
            "to 2,000 ops/s offered raises p50 latency from 1.00 to 2.00 ms",
            "keeps up with 2,000 ops/s offered, but not with 3,000.",
        ] {
            assert!(text.contains(expected), "{expected} in {text}");
        }
    }
}

#[test]
fn each_configuration_with_a_fault_has_its_outage() {
    fn set_outage(row: &mut RunRow, replicas: usize, outages_ms: [f64; 3]) {
        row.replicas = replicas;
        row.failover_ms = Some(outages_ms[row.trial as usize - 1]);
    }
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 2] = [
        |row| set_outage(row, 3, [150.0, 190.0, 200.0]),
        |row| set_outage(row, 5, [230.0, 210.0, 280.0]),
    ];
    let path = results(dir.path(), "crash", &edits);
    let rows = rows(&path);
    let mut expected = Vec::new();
    for replicas in [3, 5] {
        let outages = by_trial(&rows, |row| {
            let is_wanted = row.replicas == replicas && row.op.as_str() == "send";
            row.failover_ms.filter(|_| is_wanted)
        });
        let deviations = outages.map(|ms| ms / mean(outages) - 1.0);
        expected.extend(with_interval(mean(outages), deviations));
        expected.push(replicas as f64);
    }
    let without_cis = [0, 3, 4, 7].map(|at| expected[at]);
    let forms: [&[f64]; 4] = [&expected, &without_cis, &without_cis, &expected];
    for (text, expected) in texts(&path).iter().zip(forms) {
        assert_close(&numbers_after(text, "the write outage is"), expected, 0.005);
    }
}

/// Returns the cells of these columns in each row of a CSV file.
fn cells<const N: usize>(path: &Path, columns: [&str; N]) -> Vec<[String; N]> {
    let mut reader = csv::Reader::from_path(path).unwrap();
    let header = reader.headers().unwrap().clone();
    let indexes = columns.map(|name| header.iter().position(|other| other == name).unwrap());
    let rows = reader.records().map(Result::unwrap);
    rows.map(|row| indexes.map(|at| row[at].to_owned()))
        .collect()
}

#[test]
fn the_suite_of_elections_states_its_lowest_median_and_the_elections_without_a_winner() {
    let path = measured("elections");
    let mut rows = cells(&path.join("elections.csv"), ["run_id", "elected_ms"]);
    // The finding covers one cluster, and these runs have another network.
    rows.retain(|[run, _]| !run.contains("undelayed"));
    let shortest_timeout = rows.iter().filter(|[run, _]| run.contains("-short-"));
    let mut times_ms: Vec<f64> = shortest_timeout
        .map(|[_, ms]| ms.parse().unwrap_or(f64::INFINITY))
        .collect();
    times_ms.sort_by(f64::total_cmp);
    let median_ms = times_ms[times_ms.len().div_ceil(2) - 1];
    let without_winner = rows.iter().filter(|[_, ms]| ms.is_empty()).count();
    let failures = format!("{without_winner} of {} elections had no winner", rows.len());
    for text in &texts(&path)[..3] {
        let found = numbers_after(text, "The median election takes");
        assert_close(&found, &[median_ms], 0.005);
        assert!(text.contains(&failures), "{failures} in {text}");
    }
}

#[test]
fn the_suite_of_deliveries_states_its_lowest_and_its_highest_median() {
    let path = measured("delivery");
    let rows = cells(
        &path.join("runs.csv"),
        ["workload", "op", "response_p50_us"],
    );
    // A pooled median lies between the medians of the trials.
    let [lowest, highest] = ["listen-leader", "poll-2s"].map(|name| {
        let own = rows
            .iter()
            .filter(|[workload, op, _]| workload == name && op == "seen");
        let mut medians_ms: Vec<f64> = own
            .map(|[_, _, us]| us.parse::<f64>().unwrap() / 1e3)
            .collect();
        medians_ms.sort_by(f64::total_cmp);
        medians_ms[0]..=medians_ms[medians_ms.len() - 1]
    });
    for text in &texts(&path)[..3] {
        let found = numbers_after(text, "delivery latency ranges from");
        assert!(lowest.contains(&found[0]), "{lowest:?}: {text}");
        assert!(highest.contains(&found[1]), "{highest:?}: {text}");
    }
}

#[test]
fn the_suite_of_growth_states_each_join_time_and_marks_a_lower_bound() {
    let path = measured("growth");
    let events = cells(&path.join("events.csv"), ["run_id", "event", "at_s"]);
    let time_s = |workload: &str, kinds: &[&str]| {
        let mut own = events.iter().filter(|[run, ..]| run.contains(workload));
        let [_, _, at_s] = own.find(|[_, kind, _]| kinds.contains(&kind.as_str()))?;
        at_s.parse::<f64>().ok()
    };
    let joins_s = ["log-empty", "log-1m", "log-2m"].map(|workload| {
        time_s(workload, &["vote"]).unwrap() - time_s(workload, &["add", "replace"]).unwrap()
    });
    assert_eq!(time_s("log-10m", &["vote"]), None);
    // The report's first screen has only the longest join.
    let [in_paper @ .., _] = texts(&path);
    for text in &in_paper {
        assert_close(&numbers_after(text, "he join time is"), &joins_s, 0.005);
        assert!(text.contains("with log-2m and over "), "{text}");
    }
}

#[test]
fn the_short_forms_keep_the_system_a_missing_fsync_and_an_emulated_delay() {
    fn set_program(row: &mut RunRow, clients: usize, sends: u64) {
        program_variant("mine", 3, sends, 5.0)(row);
        set_clients(row, clients, [sends; 3], [5_000.0; 3]);
        row.flushes_per_write = Some(0.0);
        row.rtt_us = Some(2_000);
    }
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 2] = [
        |row| set_program(row, 1, 900),
        |row| set_program(row, 8, 1_800),
    ];
    for text in &texts(&results(dir.path(), "clients", &edits))[1..3] {
        let (_, rest) = text.split_once("to 8 clients (").expect(text);
        let (qualifiers, _) = rest.split_once(") raises").expect(text);
        assert_eq!(qualifiers, "mine; 2 ms RTT; no fsync before the response");
        assert!(!text.contains("Set-up"), "{text}");
    }
}

#[test]
fn the_reason_of_a_value_that_is_not_quoted_stays_out_of_the_finding() {
    for (disturbed_replicas, is_quoted) in [(5, false), (9, true)] {
        let dir = tempfile::tempdir().unwrap();
        let variants: Vec<Variant> = (3..=9)
            .map(|replicas| -> Variant {
                Box::new(move |row| {
                    row.suite = "mine".to_owned();
                    row.replicas = replicas;
                    row.failover_ms = Some(20.0 * replicas as f64);
                    row.machine_stolen = (replicas == disturbed_replicas).then_some(0.4);
                })
            })
            .collect();
        steady_sweep(dir.path(), 3, &variants);
        let text = plain(&paper(&[dir.path().to_owned()])["abstract.tex"]);
        let found = numbers_after(&text, "the write outage ranges from");
        assert_close(&found, &[60.0, 3.0, 180.0, 9.0], 0.005);
        assert_eq!(text.contains("CPU steal"), is_quoted, "{text}");
    }
}
