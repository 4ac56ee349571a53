//! Reports and comparisons of several systems. They depend on each system's guarantees
//! ([`Promise`]), and not on its name.

use std::fs;
use std::path::PathBuf;

use telegraft_analysis::compare::{self, Setting};
use telegraft_analysis::report::{Draft, Question};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::{DelayBy, RunRow};
use telegraft_formats::systems::Promise;
use tempfile::TempDir;

use crate::fixtures::{self, SYSTEMS, SystemFixture, Variant};

fn results(write: impl Fn(&std::path::Path)) -> (TempDir, [PathBuf; 1]) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    write(&path);
    (dir, [path])
}

fn write_systems(systems: &[SystemFixture]) -> (TempDir, [PathBuf; 1]) {
    results(|path| fixtures::systems(path, systems))
}

fn write_and_check_report(paths: &[PathBuf]) -> Draft {
    let draft = crate::default_draft(paths).unwrap();
    draft.write(&paths[0]).unwrap();
    crate::agreement::check(&draft);
    draft
}

/// Returns some columns of each row of a table.
fn table(paths: &[PathBuf], name: &str, columns: &[&str]) -> Vec<String> {
    let json = crate::default_draft(paths).unwrap().json().unwrap();
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let rows = json["tables"][name]["rows"].as_array().unwrap().iter();
    let cells = |row: &serde_json::Value| {
        let cells = columns
            .iter()
            .map(|key| row[key].to_string().replace('"', ""));
        cells.collect::<Vec<_>>().join(" | ")
    };
    rows.map(cells).collect()
}

fn answer(draft: &Draft, question: Question) -> &str {
    let mut answers = draft.summary().answers.iter();
    &answers
        .find(|answer| answer.question == question)
        .unwrap()
        .text
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains(part), "{part:?} is not in: {text}");
}

#[test]
fn the_table_of_systems_follows_from_guarantees_and_settings() {
    let (_dir, paths) = write_systems(&SYSTEMS);
    let rows = table(&paths, "systems", &["system", "synced", "not_used_here"]);
    assert_eq!(rows.len(), 18);
    assert_eq!(
        rows[6..15],
        [
            "telegraft ×3, 64 clients, durability none | no | –",
            "etcd ×3, 64 clients, durability none | no | order",
            "nats ×3, 64 clients, durability none | no | –",
            "telegraft ×3, 64 clients, added rtt 10 ms | yes | –",
            "etcd ×3, 64 clients, added rtt 10 ms | yes | order",
            "nats ×3, 64 clients, added rtt 10 ms | yes | –",
            "telegraft ×3 | yes | –",
            "etcd ×3 | yes | order",
            "nats ×3 | yes | fresh reads",
        ]
    );
}

#[test]
fn local_reads_are_not_fresh_on_any_system() {
    let local = |name: &'static str| -> Variant {
        Box::new(move |row| {
            row.system = name.into();
            row.consistency = "local".into();
        })
    };
    let (_dir, paths) =
        results(|path| fixtures::sweep(path, 1, &[local("telegraft"), local("etcd")]));
    assert_eq!(
        table(&paths, "systems", &["not_used_here"]),
        ["fresh reads", "order, fresh reads"]
    );
}

#[test]
fn the_report_compares_throughput_and_failover_of_all_systems() {
    let (_dir, paths) = write_systems(&SYSTEMS);
    let draft = write_and_check_report(&paths);
    let summary = draft.summary();
    let markdown = &draft.report().markdown;
    assert_eq!(summary.rows.len(), 18);
    assert_has(&summary.verdict, "each audited replica (1 of 3 for nats)");
    assert_has(
        answer(&draft, Question::Systems),
        "(only sends, 64 clients), telegraft reaches 6,530 ops/s, nats 3,260 and etcd 2,180",
    );
    for expected in [
        "the write outage is 390 ms (",
        "with telegraft, 1,300 ms (",
        "with etcd and 5,200 ms (",
        "Election timeouts: telegraft 300–600 ms, etcd 1,000–2,000 ms, nats 4,000–9,000 ms.",
    ] {
        assert_has(answer(&draft, Question::Failover), expected);
    }
    assert!(!markdown.contains("single trials had"), "{markdown}");
    assert_has(markdown, "| 4,000–9,000 | 1,000 | 3 |");
    let ratios = table(&paths, "systems", &["system", "ops_per_s_ratio"]);
    assert_has(&ratios.join("\n"), "etcd ×3 | 0.33");
    assert_has(&crate::printed(&draft), "5,200");
    assert_has(markdown, "delays injected by proxies");
    assert!(!markdown.contains("nats ×3, local"), "{markdown}");
    let read_plot = |plot| fs::read_to_string(paths[0].join(format!("plots/{plot}.svg"))).unwrap();
    assert_has(&read_plot("throughput-rtt"), ">telegraft<");
    assert!(!read_plot("throughput-system").contains("no added rtt"));
    for plot in ["throughput-system", "failover-system"] {
        let svg = read_plot(plot);
        for system in SYSTEMS {
            assert_has(&svg, &format!(">{}<", system.name));
        }
    }
}

#[test]
fn systems_are_paired_only_with_equal_delays() {
    let (_dir, paths) = write_systems(&SYSTEMS);
    let comparison = compare::by(&paths, Setting::System, NOISE).unwrap();
    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    let rows = json["rows"].as_array().unwrap().iter();
    let mut pairs: Vec<_> = rows.map(|row| (&row["workload"], &row["system"])).collect();
    pairs.sort_by_key(|(workload, system)| (workload.as_str(), system.as_str()));
    pairs.dedup();
    // Two systems are compared with the third, in each of six configurations.
    assert_eq!(pairs.len(), 12, "{pairs:?}");
    assert!(!comparison.terminal().contains("delay was injected by"));
}

#[test]
fn delays_of_different_mechanisms_are_kept_apart_or_warned_of() {
    let by_replicas = SystemFixture {
        delay_by: DelayBy::Replicas,
        ..SYSTEMS[0]
    };
    let (_one, replicas) = write_systems(&[by_replicas]);
    let (_other, proxies) = write_systems(&SYSTEMS[..1]);
    // With the same nonce, the runs would be copies of each other.
    fs::write(proxies[0].join("suite.toml"), "nonce = \"7b1c\"\n").unwrap();
    let sides = compare::sides(&replicas, &proxies, NOISE).unwrap();
    assert_has(
        &sides.terminal(),
        "network delay was injected by replicas on one side and by proxies on the other",
    );

    let both = crate::default_draft(&[replicas, proxies].concat()).unwrap();
    for mechanism in ["replicas", "proxies"] {
        assert_has(
            &both.report().markdown,
            &format!("added rtt 10 ms, delayed by {mechanism} |"),
        );
    }

    let (_dir, mixed) = write_systems(&[by_replicas, SYSTEMS[1]]);
    let by_system = compare::by(&mixed, Setting::System, NOISE).unwrap();
    assert_has(
        &by_system.terminal(),
        "network delay was injected by replicas on one side and by proxies on the other",
    );
}

#[test]
fn systems_with_unknown_names_get_a_whole_report() {
    let own = SystemFixture {
        name: "mine",
        promises: &[Promise::Stores, Promise::FreshReads],
        ..SYSTEMS[1]
    };
    let other = SystemFixture {
        name: "yours",
        ..SYSTEMS[2]
    };
    let (_dir, paths) = write_systems(&[own, other]);
    let draft = write_and_check_report(&paths);
    assert_eq!(draft.summary().consistent, Some(true));
    assert_has(
        answer(&draft, Question::Systems),
        "yours reaches 3,260 ops/s and mine 2,180",
    );
    assert_has(
        answer(&draft, Question::Failover),
        "1,300 ms (95 % CI 1,070–1,570) with mine",
    );
    assert_eq!(
        table(&paths, "systems", &["not_used_here"])[0],
        "order, once"
    );
    for name in ["etcd", "nats", "NATS", "null", "telegraft ×"] {
        assert!(!draft.report().markdown.contains(name), "{name}");
    }
}

#[test]
fn a_skipped_audit_is_reported_as_skipped() {
    let skipped: Variant = Box::new(|row: &mut RunRow| {
        row.audit = "skipped".into();
        row.duration_s = 2.0;
    });
    let (_dir, paths) = results(|path| fixtures::sweep(path, 3, std::slice::from_ref(&skipped)));
    assert_has(
        &write_and_check_report(&paths).report().markdown,
        "| telegraft ×3 | skipped |",
    );
}

#[test]
fn a_single_configuration_is_not_called_interleaved() {
    let same = || -> Variant { Box::new(|row| row.config_hash = "same".to_owned()) };
    let (_dir, paths) = results(|path| fixtures::sweep(path, 3, &[same(), same()]));
    assert!(
        !write_and_check_report(&paths)
            .report()
            .markdown
            .contains("are interleaved")
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn an_outage_that_never_ended_is_a_lower_bound_everywhere() {
    let (_dir, paths) = write_systems(&SYSTEMS);
    let events = paths[0].join("events.csv");
    let last_write = "1,etcd-3-failover-t2,1.0,last-write,0,\n";
    fs::write(&events, fs::read_to_string(&events).unwrap() + last_write).unwrap();
    let draft = write_and_check_report(&paths);
    assert_has(
        answer(&draft, Question::Failover),
        "over 1,300 ms with etcd",
    );
    let rows = table(&paths, "failover", &["system", "failover_ms", "unended"]);
    assert_eq!(rows[1], "etcd ×3 | >1,300 | 1");
    assert_has(
        &draft.report().markdown,
        "In 1 run of etcd, the end of the run cut the outage short",
    );
    assert_has(&draft.json().unwrap(), "more than 1,300 at etcd");
}
