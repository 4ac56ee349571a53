//! Sentences and timelines on configurations whose trials had different outages.

use std::fs;

use telegraft_formats::results::{EventRow, OrOther, ResultDir, RunRow};
use telegraft_formats::systems::System;
use tempfile::TempDir;

use super::page;
use crate::fixtures::{Variant, sweep};
use crate::paper::paper;
use crate::set_run_column;

/// A system, its replicas, and the outage of each trial in milliseconds.
type Configuration = (System, usize, &'static [u32]);

/// Writes a `suite` in which `fault` hits the leader.
fn results(suite: &'static str, fault: &str, configurations: &[Configuration]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let variant = |&(system, replicas, outages_ms): &Configuration| -> Variant {
        Box::new(move |row: &mut RunRow| {
            row.suite = suite.to_owned();
            row.system = OrOther::Known(system);
            row.replicas = replicas;
            row.duration_s = 10.0;
            row.attempt_limit_ms = Some(6_000);
            row.failover_ms = Some(outages_ms[row.trial as usize - 1].into());
        })
    };
    let (_, _, outages_ms) = configurations[0];
    let trials = outages_ms.len() as u32;
    let variants: Vec<_> = configurations.iter().map(variant).collect();
    sweep(dir.path(), trials, &variants);
    let mut events = Vec::new();
    let mut intervals = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
        response_p99_us,response_max_us,failures\n"
        .to_owned();
    for trial in 1..=trials {
        for nth in 0..configurations.len() {
            let run_id = format!("variant-{nth}-t{trial}");
            for second in 0..10 {
                intervals += &format!("1,{run_id},{second},send,93,0,0,900,900,900,\n");
            }
            events.push(EventRow {
                schema_version: 1,
                run_id,
                at_s: 2.0,
                event: fault.into(),
                replica: 1,
                detail: "leader".to_owned(),
            });
        }
    }
    fs::write(dir.path().join("intervals.csv"), intervals).unwrap();
    let results = ResultDir::open(dir.path()).unwrap();
    results.append_events(&events).unwrap();
    dir
}

#[test]
fn the_finding_on_several_faults_says_that_each_trial_counts_with_its_longest_outage() {
    let note = "A trial with several faults counts with its longest time.";
    let dir = results("mine", "kill", &[(System::Telegraft, 5, &[700, 800, 900])]);
    assert!(!paper(dir.path())("abstract").contains(note));
    let second_kills: Vec<EventRow> = (1..=3)
        .map(|trial| EventRow {
            schema_version: 1,
            run_id: format!("variant-0-t{trial}"),
            at_s: 6.0,
            event: "kill".into(),
            replica: 2,
            detail: "leader".to_owned(),
        })
        .collect();
    let results = ResultDir::open(dir.path()).unwrap();
    results.append_events(&second_kills).unwrap();
    let text = paper(dir.path())("abstract");
    assert!(text.contains("the write outage is 800"), "{text}");
    assert!(text.contains(note), "{text}");
}

#[test]
fn means_have_the_range_of_their_trials_and_the_paper_cites_outages() {
    let sizes: [Configuration; 2] = [
        (System::Telegraft, 3, &[700, 800, 960]),
        (System::Telegraft, 5, &[880, 900, 920]),
    ];
    let dir = results("failover", "kill", &sizes);
    let page = page(&dir);
    for expected in [
        "the write outage is 820 ms (95 % CI",
        "with 3 replicas and 900 ms (95 % CI",
        "Each outage is a mean over trials; single trials had 700 to 960 ms.",
    ] {
        assert!(page.contains(expected), "{page}");
    }
    let generated = paper(dir.path());
    assert!(generated("replicas-answer").contains("outage"));
    for floats in ["replicas-table", "replicas-figure"].map(generated) {
        assert!(floats.contains("rite outage"), "{floats}");
    }
}

#[test]
fn a_sweep_tells_the_clients_wait_from_the_election_and_plots_each_system() {
    let systems: [Configuration; 2] = [
        (System::Telegraft, 3, &[800, 820, 840]),
        (System::Etcd, 3, &[6_020, 6_000, 6_010]),
    ];
    let dir = results("mine", "partition", &systems);
    for trial in 1..=3 {
        for (nth, ms) in ["790", "1200"].into_iter().enumerate() {
            let run = format!("variant-{nth}-t{trial}");
            set_run_column(dir.path(), &run, "new_leader_ms", ms);
        }
    }
    let generated = paper(dir.path());
    for text in [page(&dir), generated("subsections").replace('~', " ")] {
        let mut lines = text.lines();
        let headline = lines.find(|line| line.contains("the write outage is "));
        let headline = headline.expect(&text);
        let election = "A new leader was detected after 1,200 ms with etcd.";
        assert!(headline.contains(election), "{headline}");
        assert!(text.contains("Clients wait up to 6,000 ms"), "{text}");
    }
    let figures = generated("subsections");
    for expected in ["variant-0-t2", "variant-1-t3", "{fig:timeline-2-"] {
        assert!(figures.contains(expected), "{expected} in {figures}");
    }
}

#[test]
fn the_paper_plots_the_trial_with_the_median_outage() {
    // With more runs than keep their seconds, the median is the last one.
    let many = (701..=716).chain(900..916).chain([800]);
    let many: &[u32] = many.collect::<Vec<_>>().leak();
    for (outages_ms, run, caption) in [
        (&[700, 990, 800][..], "t3", "Of 3 trials, it has the median"),
        (&[900, 800, 700, 990], "t2", "it has the lower median"),
        (many, "t33", "Of 33 trials, it has the median write outage."),
    ] {
        let dir = results("exam", "kill", &[(System::Telegraft, 3, outages_ms)]);
        let figure = paper(dir.path())("latency-figure").replace('~', " ");
        for expected in [&format!("variant-0-{run}."), caption] {
            assert!(figure.contains(expected), "{expected} in {figure}");
        }
    }
}

#[test]
fn the_abstract_names_a_loss_of_quorum_beside_the_main_fault() {
    let sizes: [Configuration; 2] = [
        (System::Telegraft, 3, &[700, 800, 960]),
        (System::Telegraft, 2, &[3_000, 3_100, 3_200]),
    ];
    let dir = results("failover", "kill", &sizes);
    let text = paper(dir.path())("abstract").replace('~', " ");
    let loss = "With 2 replicas, the faults caused a loss of quorum";
    assert_eq!(text.matches(loss).count(), 1, "{text}");
    assert!(text.contains("the write outage is 820 ms"), "{text}");
}

#[test]
fn trials_without_an_outage_are_counted_or_give_their_longest_stall() {
    for (gaps_ms, expected) in [
        (&[12, 14, 900], "In 2 of 3 trials, writes continued as"),
        (&[12, 14, 16], "longest stall was 12.0 to 16.0 ms per trial"),
    ] {
        let dir = results("failover", "kill", &[(System::Telegraft, 3, gaps_ms)]);
        let events = dir.path().join("events.csv");
        let text = fs::read_to_string(&events).unwrap();
        fs::write(events, text.replace("leader", "follower")).unwrap();
        let page = page(&dir);
        assert!(page.contains(expected), "{page}");
    }
}
