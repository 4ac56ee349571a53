//! The conclusions on latency with a slower network or disk, and by placement.

use std::path::Path;

use telegraft_formats::results::{ArrivalModel, RunRow};
use telegraft_test_support::{ensure_column, set_cells};

use super::{load, paper, paper_with};
use crate::fixtures::{Variant, steady_sweep};
use crate::measured;

/// A single client with this median latency, in a suite that gets conclusions.
fn one_client(median_ms: f64, edit: impl Fn(&mut RunRow) + 'static) -> Variant {
    Box::new(move |row| {
        load(3, 1, 930, median_ms)(row);
        row.suite = "exam".to_owned();
        row.client_rtt_us = Some(0);
        edit(row);
    })
}

fn without_delay() -> Variant {
    one_client(1.0, |_| {})
}

fn slow_network(edit: fn(&mut RunRow)) -> Variant {
    one_client(12.0, move |row| {
        row.rtt_us = Some(10_000);
        edit(row);
    })
}

fn slow_disk() -> Variant {
    one_client(7.0, |row| row.sync_time_us = Some(5_000))
}

fn conclusions(trials: u32, variants: &[Variant]) -> String {
    paper_with(steady_sweep, trials, variants)("conclusions").replace('~', " ")
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part} in {text}");
    }
}

#[test]
fn the_lesson_names_only_the_delays_that_were_measured() {
    let network =
        "With 10 ms RTT, median send latency is 12.0 ms, compared with 1.00 ms without added RTT";
    let disk = "With 5 ms fsync latency, median send latency is 7.00 ms, compared with 1.00 ms";
    let text = conclusions(3, &[without_delay(), slow_network(|_| {}), slow_disk()]);
    let lesson = "{A slower network or disk raises send latency.}";
    assert_has(&text, &[lesson, network, disk]);

    let text = conclusions(3, &[without_delay(), slow_network(|_| {})]);
    assert_has(&text, &["{A slower network raises send latency.}", network]);
    let text = conclusions(3, &[without_delay(), slow_disk()]);
    assert_has(&text, &["{A slower disk raises send latency.}", disk]);
    let text = conclusions(3, &[without_delay()]);
    assert!(!text.contains("latency"), "{text}");
}

#[test]
fn an_untested_or_inconclusive_delay_is_not_said_to_raise_latency() {
    let noisy = slow_network(|row| {
        row.response_mean_us = Some([500.0, 1_500.0, 4_000.0][row.trial as usize - 1]);
    });
    for (trials, delayed, expected) in [
        (1, slow_network(|_| {}), "1 trial, too few for a CI"),
        (3, noisy, "an inconclusive change of"),
    ] {
        let text = conclusions(trials, &[without_delay(), delayed]);
        assert_has(&text, &[expected]);
        assert!(
            !text.contains("raises") && !text.contains("no significant"),
            "{text}"
        );
    }
}

#[test]
fn a_bandwidth_limit_or_a_users_sweep_gets_no_conclusion_on_delays() {
    let edits: [fn(&mut RunRow); 2] = [
        |row| row.bandwidth_bytes_per_s = Some(1_000_000),
        |row| row.suite = "mine".to_owned(),
    ];
    for edit in edits {
        let text = conclusions(3, &[one_client(1.0, edit), slow_network(edit)]);
        assert!(!text.contains("median send latency"), "{text}");
    }
}

#[test]
fn runs_that_allow_no_conclusion_do_not_hide_those_that_do() {
    let limit: fn(&mut RunRow) = |row| row.bandwidth_bytes_per_s = Some(1_000_000);
    let crowd: fn(&mut RunRow) = |row| {
        row.clients = 64;
        row.connections = 64;
    };
    let variants = [limit, crowd].map(|edit| [one_client(1.0, edit), slow_network(edit)]);
    let text = conclusions(3, variants.as_flattened());
    assert_has(
        &text,
        &["A slower network raises send latency.", "64 clients"],
    );
    assert!(!text.contains("1 client"), "{text}");
}

#[test]
fn a_disturbed_delay_is_marked_in_the_answer_and_in_the_conclusion() {
    let disturbed = slow_network(|row| row.machine_stolen = Some(0.4));
    let generated = paper_with(steady_sweep, 3, &[without_delay(), disturbed]);
    for name in ["latency-answer", "conclusions"] {
        assert_has(&generated(name), &["May be distorted by CPU steal"]);
    }
}

#[test]
fn the_queue_of_an_open_loop_is_not_called_an_overhead() {
    for is_open in [false, true] {
        let one_connection = one_client(900.0, move |row| {
            row.rtt_us = Some(100_000);
            if is_open {
                row.arrival = ArrivalModel::Open.into();
                row.target_rate_per_s = Some(20.0);
            }
        });
        let generated = paper_with(steady_sweep, 3, &[without_delay(), one_connection]);
        let text = generated("latency-answer");
        assert_eq!(text.contains("800~ms above"), !is_open, "{text}");
    }
}

#[test]
fn a_latency_under_a_cpu_limit_has_its_note() {
    let open_loop = |replicas: usize| {
        one_client(replicas as f64, move |row| {
            row.workload = "open".to_owned();
            row.replicas = replicas;
            row.arrival = ArrivalModel::Open.into();
            row.target_rate_per_s = Some(2_750.0);
        })
    };
    let closed = [without_delay(), slow_network(|_| {})];
    let open = [open_loop(1), open_loop(3)];
    for (variants, names) in [
        (
            closed,
            &["abstract", "speed-answer", "latency-answer", "conclusions"][..],
        ),
        (open, &["abstract", "latency-answer", "replicas-answer"]),
    ] {
        for cpus in ["", "0.1"] {
            let dir = tempfile::tempdir().unwrap();
            steady_sweep(dir.path(), 3, &variants);
            set_cpus(dir.path(), cpus);
            let generated = paper(dir.path());
            for name in names {
                let text = generated(name);
                assert_eq!(text.contains("limiter"), !cpus.is_empty(), "{name}: {text}");
            }
        }
    }
}

fn set_cpus(results: &Path, cpus: &str) {
    let path = results.join("runs.csv");
    ensure_column(&path, "cpus");
    set_cells(&path, "cpus", cpus, |line, _| line > 1);
}

#[test]
fn the_exam_concludes_on_network_disk_and_placement_and_shows_its_open_loops() {
    let generated = paper(&measured("exam"));
    assert_has(
        &generated("conclusions"),
        &[
            "A slower network or disk raises send latency.",
            "(send-only, 3 replicas, 1,000 ops/s)",
            "{Latency by placement:}",
            "with the leader in Tokyo (1 trial, too few for a CI).",
            "152~ms. With a distant minority of replicas, the median",
            "for a local read (1 trial, too few for a CI).",
        ],
    );
    let table = generated("latency-table");
    for rtt in ["\\num{80} ms RTT", "\\num{200} ms RTT"] {
        let mut rows = table.lines();
        assert!(
            rows.any(|row| row.contains("\\num{1000} ops/s") && row.replace('~', " ").contains(rtt)),
            "{rtt} in {table}"
        );
    }
}

#[test]
fn a_paper_on_placement_alone_has_no_conclusion_on_added_delays() {
    let text = paper(&measured("places"))("conclusions");
    assert_has(&text, &["with the leader in Ohio"]);
    assert!(
        !text.contains("A slower") && !text.contains("too few"),
        "{text}"
    );
}

#[test]
fn the_finding_on_a_minority_names_only_what_ran() {
    let places = paper(&measured("places"))("places-answer");
    assert_has(
        &places,
        &["In the worst of these 2 cases, with a distant minority of replicas, the median"],
    );
}
