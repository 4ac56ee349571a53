//! The section on actors.

use std::fs;

use telegraft_analysis::report;
use telegraft_formats::results::{
    ClusterRow, RefusalRow, ResultDir, RunLine, RunRow, SCHEMA_VERSION,
};
use telegraft_formats::settings::{Added, Setting};

use crate::fixtures::{Variant, sweep};

/// An overloaded configuration with invented results.
#[derive(Clone, Copy)]
struct Overload {
    added: Option<(Setting, &'static str)>,
    is_fifo: bool,
    sends: u64,
    /// The requests that the leader refuses in the first trial, by their reason. No reason stands for older results.
    refused: &'static [(Option<&'static str>, u32)],
    lag_entries: u64,
}

const USUAL: Overload = Overload {
    added: None,
    is_fifo: false,
    sends: 1_000,
    refused: &[],
    lag_entries: 0,
};

fn results_of(overloads: &[Overload]) -> tempfile::TempDir {
    let variant = |&overload: &Overload| -> Variant {
        Box::new(move |row| {
            row.ok = overload.sends;
            row.mailbox = if overload.is_fifo { "fifo" } else { "lanes" }.into();
        })
    };
    let temporary = tempfile::tempdir().unwrap();
    let path = temporary.path().join("results");
    sweep(&path, 3, &overloads.iter().map(variant).collect::<Vec<_>>());
    let suite = fs::read_to_string(path.join("suite.toml")).unwrap();
    fs::write(path.join("suite.toml"), suite + "overload = true\n").unwrap();
    let dir = ResultDir::open(&path).unwrap();
    let rows = dir.read_runs().unwrap().rows.into_iter();
    let rows: Vec<RunRow> = rows.map(|(_, row)| row).collect();
    fs::remove_file(path.join("runs.csv")).unwrap();
    for run in rows.chunk_by(|one, other| one.run_id == other.run_id) {
        let overload = overloads[run[0].config_hash.parse::<usize>().unwrap()];
        let mut added = Added::default();
        if let Some((setting, text)) = overload.added {
            added.set(setting, text.to_owned());
        }
        let line = |row: &RunRow| RunLine::new(row.clone(), added.clone());
        dir.append_lines(&Vec::from_iter(run.iter().map(line)))
            .unwrap();
        write_scrapes(&dir, &run[0], overload);
    }
    temporary
}

fn report_of(overloads: &[Overload]) -> String {
    let results = results_of(overloads);
    let draft = report::draft(&[results.path().join("results")]).unwrap();
    let markdown = &draft.report().markdown;
    let (_, section) = markdown.rsplit_once("# How does the actor model").unwrap();
    section.split("\n#").next().unwrap().to_owned()
}

fn write_scrapes(dir: &ResultDir, run: &RunRow, overload: Overload) {
    let refused = if run.trial == 1 {
        overload.refused
    } else {
        &[]
    };
    let follower = ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: run.run_id.clone(),
        replica: 2,
        role: "follower".into(),
        lag_entries: Some(overload.lag_entries),
        ..ClusterRow::default()
    };
    let leader = ClusterRow {
        replica: 1,
        role: "leader".into(),
        lag_entries: Some(0),
        fdatasyncs_per_s: Some(250.0),
        mailbox_depth_p99: Some(60),
        batch_mean: Some(20.0),
        refusals_per_s: Some(refused.iter().map(|it| it.1).sum::<u32>().into()),
        heartbeat_p99_us: Some(if overload.is_fifo { 8_000 } else { 2_000 }),
        ..follower.clone()
    };
    dir.append_cluster(&[leader, follower]).unwrap();
    let row = |&(reason, requests): &(Option<&str>, u32)| {
        Some(RefusalRow {
            schema_version: SCHEMA_VERSION,
            run_id: run.run_id.clone(),
            replica: 1,
            reason: reason?.to_owned(),
            requests: requests.into(),
        })
    };
    let rows: Vec<RefusalRow> = refused.iter().filter_map(row).collect();
    dir.append_refusals(&rows).unwrap();
}

#[test]
fn each_control_is_compared_with_what_differs_only_in_it() {
    let single = Overload {
        added: Some((Setting::Batch, "1")),
        sends: 100,
        ..USUAL
    };
    let small = Overload {
        added: Some((Setting::MailboxSize, "64")),
        sends: 500,
        refused: &[(Some("mailbox"), 450), (Some("apply"), 150)],
        ..USUAL
    };
    let fifo = Overload {
        is_fifo: true,
        ..USUAL
    };
    let section = report_of(&[USUAL, single, small, fifo]);
    for sentence in [
        "With 64 clients, a batch of 1 instead of 1,024 gives 90 % fewer operations a second.",
        "a mailbox size of 64 instead of 4,096 gives 50 % fewer operations a second.",
        "the trials show no clear effect of the order of the mailbox on the throughput (0 to 0 %).",
        "The leader refuses 200 against 0 requests a second.",
        "The reasons are a state machine that is behind (25.0 %) and a full mailbox (75.0 %).",
        "The delay of heartbeats is 8.00 against 2.00 ms. Neither",
    ] {
        assert!(section.contains(sentence), "{sentence}\n{section}");
    }
    for absent in ["far behind", "does not show the rare moments"] {
        assert!(!section.contains(absent), "{absent}\n{section}");
    }
}

#[test]
fn the_control_with_the_largest_effect_gives_the_lesson_of_the_paper() {
    let control = |added, sends| Overload {
        added,
        is_fifo: added.is_none(),
        sends,
        ..USUAL
    };
    let single = |sends| control(Some((Setting::Batch, "1")), sends);
    let small = |sends| control(Some((Setting::MailboxSize, "64")), sends);
    for (controls, lesson) in [
        (
            [single(100), small(500)],
            "Batching is what makes an actor fast",
        ),
        (
            [single(700), small(1_000)],
            "Batching makes the actors faster.",
        ),
        (
            [single(2_000), small(900)],
            "Larger batches make the actors slower",
        ),
        ([single(700), small(500)], "if it is too small."),
        ([single(700), small(2_000)], "if it is too large."),
        (
            [single(700), control(None, 500)],
            "Lanes make an actor faster",
        ),
        (
            [single(700), control(None, 2_000)],
            "One queue makes an actor faster",
        ),
        (
            [single(1_000), small(1_000)],
            "do not show that batching (0 to 0\\,\\%) or the size of the mailbox (0 to 0\\,\\%) changes",
        ),
    ] {
        let results = results_of(&[USUAL, controls[0], controls[1]]);
        let generated = crate::paper::paper(&results.path().join("results"));
        for text in ["abstract", "conclusions"].map(generated) {
            assert!(text.contains(lesson), "{lesson} in {text}");
        }
    }
}

#[test]
fn without_controls_and_reasons_the_section_claims_neither() {
    let section = report_of(&[Overload {
        refused: &[(None, 30)],
        lag_entries: 5_000,
        ..USUAL
    }]);
    for sentence in [
        "in one batch: 20.0 on average with 64 clients.",
        "It refuses none in 2 of 3 trials",
        "These results do not record the reason.",
        "In 3 of 3 runs, a replica fell far behind",
        "one lacked 5,000 entries",
    ] {
        assert!(section.contains(sentence), "{sentence}\n{section}");
    }
    for absent in ["instead of", "is full"] {
        assert!(!section.contains(absent), "{absent}\n{section}");
    }
}

#[test]
fn refusals_of_a_mailbox_that_seems_to_have_room_are_explained() {
    let section = report_of(&[Overload {
        refused: &[(Some("mailbox"), 30)],
        ..USUAL
    }]);
    let why = "The reason is always a full mailbox. The depth of 60.0 is a p99";
    assert!(section.contains(why), "{section}");
}
