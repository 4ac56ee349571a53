//! The texts of the paper, and the wording of reports.

mod alone;
mod conditions;
mod exam;
mod experiments;
mod findings;
mod first_screen;
mod lookup;
mod outline;
mod own_tables;
mod passages;
mod preconditions;
mod quoting;
mod revising;
mod saturation;
mod short_forms;
mod statements;
mod subject;
mod thesis;
mod typesetting;
mod typical_chat;
mod unsettled;
mod versions;

use std::fs;
use std::path::Path;

use telegraft_analysis::report::{self};
use telegraft_formats::results::{OrOther, RunRow};
use telegraft_formats::systems::System;
use telegraft_formats::workload::Transport;
use telegraft_test_support::set_cells;

use crate::fixtures::{Variant, steady_sweep, sweep};

fn variant(system: System, transport: Transport, sends: u64) -> Variant {
    Box::new(move |row: &mut RunRow| {
        if system == System::Null {
            row.system = OrOther::Known(system);
            row.replicas = 0;
        }
        row.suite = "exam".to_owned();
        row.transport = Some(OrOther::Known(transport));
        row.ok = sends;
    })
}

/// Writes the paper, and returns a reader of its generated files. The name `subsections` gives those
/// of all experiments.
pub(crate) fn paper(results: &Path) -> impl Fn(&str) -> String + use<> {
    let files = subject::paper(&[results.to_owned()]);
    move |name| match name {
        "subsections" => {
            let texts = experiments::names(&files).into_iter();
            texts
                .map(|name| files[&format!("experiment-{name}.tex")].as_str())
                .collect()
        }
        name => files[&format!("{name}.tex")].clone(),
    }
}

/// Returns the first tabular of a file. A paper's table may have a second one, for a narrow page.
pub(crate) fn first_tabular(latex: &str) -> &str {
    let (first, _) = latex.split_once("\\bottomrule").expect(latex);
    first
}

#[test]
fn each_transport_has_its_own_ceiling() {
    let dir = tempfile::tempdir().unwrap();
    let results = dir.path().join("results");
    let variants = [
        variant(System::Telegraft, Transport::Http, 930),
        variant(System::Null, Transport::Http, 1_860),
        variant(System::Telegraft, Transport::WebSocket, 2_790),
        variant(System::Null, Transport::WebSocket, 11_160),
    ];
    sweep(&results, 3, &variants);
    let generated = paper(&results);
    for (name, expected) in [
        (
            "speed-answer",
            "64 clients over WebSocket (90\\,\\% sends), peak closed-loop throughput is 8,250 ops/s (95\\,\\% CI 6,580--10,300)",
        ),
        ("abstract", "No stress run was made."),
        (
            "abstract",
            "64 clients over HTTP (mostly writes), throughput is 2,750 ops/s, at a median",
        ),
        (
            "speed-answer",
            "reaches 50\\,\\% of it. Over WebSocket, the ceiling is",
        ),
        ("speed-table", "tab:transports"),
        (
            "conclusions",
            "over HTTP (90\\,\\% sends), adding a log and consensus lowers throughput by 50\\,\\%.",
        ),
        (
            "method",
            "{64} clients & HTTP, WebSocket & \\num{90}\\,\\% sends",
        ),
    ] {
        let text = generated(name);
        assert!(text.contains(expected), "{expected} in {text}");
    }
}

/// A closed loop that completes `sends` sends with a median response time of `median_ms`.
fn load(replicas: usize, clients: usize, sends: u64, median_ms: f64) -> Variant {
    Box::new(move |row| {
        row.replicas = replicas;
        row.clients = clients;
        row.connections = clients;
        row.ok = sends;
        row.response_mean_us = Some(median_ms * 1e3);
    })
}

fn paper_of(trials: u32, variants: &[Variant]) -> impl Fn(&str) -> String + use<> {
    paper_with(sweep, trials, variants)
}

fn paper_with(
    write: fn(&Path, u32, &[Variant]),
    trials: u32,
    variants: &[Variant],
) -> impl Fn(&str) -> String + use<> {
    let dir = tempfile::tempdir().unwrap();
    let results = dir.path().join("results");
    write(&results, trials, variants);
    // The lower bound on latency needs the duration of an fsync after an overwrite.
    let path = results.join("environment.json");
    let mut machine: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    machine["fdatasync_overwrite"] = machine["fdatasync"].clone();
    fs::write(path, machine.to_string()).unwrap();
    paper(&results)
}

#[test]
fn a_sweep_of_two_settings_has_a_sentence_on_each_and_its_tables_and_figures() {
    let curve = |replicas: usize| {
        let points = [(4, 930, 1.0), (32, 4_650, 2.0), (256, 9_300, 8.0)];
        points.map(|(clients, sends, ms)| load(replicas, clients, sends * 3 / replicas as u64, ms))
    };
    let generated = paper_of(
        3,
        &[1, 3, 5].into_iter().flat_map(curve).collect::<Vec<_>>(),
    );
    let text = generated("subsections");
    for expected in [
        "clients (4, 32 and 256)",
        "replicas (1, 3 and 5)",
        "to 256 clients (5 replicas, where the effect is largest) raises",
        "Going from 1 replica to 5 replicas (",
        "41200",
        "1650",
        "% \\ExperimentPiece{generated/results/figure-latency-by-throughput}",
        "% \\ExperimentPiece{generated/results/table-latency}",
    ] {
        assert!(text.contains(expected), "{expected} in {text}");
    }
    for (name, sentences) in [("abstract", 1), ("conclusions", 2)] {
        assert_eq!(generated(name).matches("Going from").count(), sentences);
    }
}

#[test]
fn the_conclusions_follow_from_the_data() {
    let replicas = |replicas, sends| vec![load(1, 64, 930, 1.0), load(replicas, 64, sends, 1.0)];
    let ceiling = |sends| {
        vec![
            load(3, 64, 930, 1.0),
            variant(System::Null, Transport::Http, sends),
        ]
    };
    for (trials, variants, conclusion) in [
        (1, replicas(3, 465), "1 trial, too few for a CI)."),
        (3, replicas(3, 465), "throughput is 50\\,\\% lower with 3"),
        (
            3,
            replicas(3, 465),
            "A cluster of 3 replicas tolerates the failure of 1 of them.",
        ),
        (3, replicas(3, 1_860), "as high with 3"),
        (
            3,
            replicas(3, 930),
            "a negligible difference (95\\,\\% CI 0 to 0",
        ),
        (
            3,
            ceiling(9_300),
            "adding a log and consensus lowers throughput by 90",
        ),
        (
            3,
            ceiling(930),
            "adding a log and consensus makes no significant difference to throughput",
        ),
        (
            3,
            vec![load(3, 64, 930, 1.0)],
            "no stress run has checked consistency",
        ),
    ] {
        let conclusions = paper_with(steady_sweep, trials, &variants)("conclusions");
        assert!(
            conclusions.contains(conclusion),
            "{conclusion} in {conclusions}"
        );
    }
}

#[test]
fn the_section_on_speed_has_every_part_of_the_plot_of_workloads() {
    let workload = |clients: usize| -> Variant {
        Box::new(move |row| {
            load(3, clients, 930, 1.0)(row);
            row.suite = "exam".to_owned();
            row.workload = format!("workload-with-a-long-name-{clients}");
        })
    };
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, &(1..=14).map(workload).collect::<Vec<_>>());
    let markdown = report::write(dir.path()).unwrap().markdown;
    let parts = markdown.matches("(plots/throughput-workload").count();
    assert!(parts > 1, "{markdown}");
    let figures = paper(dir.path())("speed-figure");
    assert_eq!(figures.matches("Throughput by workload").count(), parts);
}

#[test]
fn an_election_time_is_not_called_the_timeout_if_that_is_unknown() {
    let dir = tempfile::tempdir().unwrap();
    for file in ["runs.csv", "elections.csv"] {
        fs::copy(
            crate::measured("elections").join(file),
            dir.path().join(file),
        )
        .unwrap();
    }
    for column in ["election_min_ms", "election_max_ms"] {
        set_cells(&dir.path().join("runs.csv"), column, "", |line, _| line > 1);
    }
    let answer = paper(dir.path())("subsections");
    let (_, times) = answer.split_once("The median election takes").unwrap();
    let (times, _) = times.split_once(" with ").unwrap();
    assert!(
        times.ends_with("~ms") && !times.contains("timeout"),
        "{answer}"
    );
}

#[test]
fn the_first_of_several_directories_is_named_as_the_source_of_the_numbers() {
    let dir = tempfile::tempdir().unwrap();
    let paths = ["ours", "mine"].map(|name| dir.path().join(name));
    sweep(&paths[0], 3, &[load(3, 64, 930, 1.0)]);
    sweep(&paths[1], 3, &[load(3, 64, 465, 1.0)]);
    let origin = crate::write_default_paper(&paths, &dir.path().join("paper"))
        .unwrap()
        .origin;
    let (first, others) = origin.split_once("for experiments that it lacks").unwrap();
    assert!(
        first.contains("ours (20") && others.contains("mine (20"),
        "{origin}"
    );
}

#[test]
fn the_paper_leaves_out_experiments_that_did_not_run() {
    let generated = paper(&crate::data("stress"));
    assert!(!generated("values").contains("\\Has"));
    let conclusions = generated("conclusions");
    assert_eq!(conclusions.matches("\\item").count(), 1, "{conclusions}");
    assert!(
        conclusions.contains("violates its guarantees"),
        "{conclusions}"
    );
    assert!(generated("speed-answer").contains("do not answer"));
}

#[test]
fn a_comparison_names_its_change_once() {
    let dir = tempfile::tempdir().unwrap();
    let results = dir.path().join("results");
    let clients = |clients: usize, sends: u64| -> Variant {
        Box::new(move |row| {
            row.clients = clients;
            row.connections = clients;
            row.ok = sends;
        })
    };
    sweep(&results, 3, &[clients(1, 930), clients(4_096, 1_860)]);
    let markdown = report::write(&results).unwrap().markdown;
    let expected =
        "Going from 1 client to 4,096 clients raises throughput from 2,750 to 5,500 ops/s (";
    assert!(markdown.contains(expected), "{markdown}");
}

#[test]
fn a_caveat_reaches_the_answers_the_conclusions_and_the_abstract() {
    let disturbed = |replicas, sends| -> Variant {
        let load = load(replicas, 64, sends, 1.0);
        Box::new(move |row| {
            load(row);
            row.machine_stolen = Some(if replicas == 3 { 0.4 } else { 0.0 });
        })
    };
    let generated = paper_of(3, &[disturbed(1, 930), disturbed(3, 465)]);
    let caveat =
        "In 3 of 3 trials of write-heavy (3 replicas, 64 clients), CPU steal reached up to 40";
    for name in ["speed-answer", "replicas-answer", "conclusions"] {
        let text = generated(name);
        assert!(text.contains(caveat), "{name}: {text}");
    }
    assert!(
        generated("abstract").contains("on the number of replicas may be distorted by CPU steal")
    );
    // The paper's readers cannot act on advice to measure again.
    let threats = generated("threats");
    assert!(
        threats.contains("CPU steal reached") && !threats.contains("Measure again"),
        "{threats}"
    );
}

#[test]
fn the_abstract_says_why_the_tables_mark_its_throughput() {
    for (stolen, is_marked) in [(0.55, true), (0.01, false)] {
        let load = load(3, 64, 930, 1.0);
        let disturbed_once: Variant = Box::new(move |row| {
            load(row);
            row.machine_busy = Some(0.99);
            row.machine_stolen = Some(if row.trial == 2 { stolen } else { 0.0 });
        });
        let generated = paper_of(3, &[disturbed_once]);
        assert_eq!(generated("speed-table").contains("dagger"), is_marked);
        let text = generated("abstract");
        assert!(text.contains("throughput is"), "{text}");
        assert_eq!(
            text.contains("may be distorted by CPU steal"),
            is_marked,
            "{text}"
        );
    }
}

#[test]
fn the_paper_credits_telegraft_and_names_the_questions_without_data() {
    let generated = paper_of(3, &[load(3, 64, 930, 1.0)]);
    let values = generated("values");
    assert!(
        values.contains("\\TelegraftVersion}{0.1.0, revision "),
        "{values}"
    );
    assert!(!values.contains("IsOwnProgram"), "{values}");
    assert!(!values.contains("HasActorControls"), "{values}");
    assert!(generated("abstract").contains("Telegraft, an existing chat"));
    for name in ["actors-answer", "consistency-answer", "latency-answer"] {
        let text = generated(name);
        assert!(text.contains("telegraft bench exam"), "{name}: {text}");
    }
}

#[test]
fn no_heading_parts_a_system_from_the_row_that_it_is_compared_with() {
    let peers = Path::new(env!("CARGO_MANIFEST_DIR")).join("../results/peers");
    let out = tempfile::tempdir().unwrap();
    crate::write_default_paper(&[crate::measured("exam"), peers], out.path()).unwrap();
    let file = fs::read_to_string(out.path().join("generated/peers/table-summary.tex")).unwrap();
    let table = first_tabular(&file);
    let lines = Vec::from_iter(table.lines());
    let etcd = lines
        .array_windows()
        .filter(|[_, row]| row.starts_with("etcd &"));
    let above = Vec::from_iter(etcd.map(|[above, _]| above));
    assert!(above.len() > 3, "{table}");
    assert!(
        above.iter().all(|row| row.starts_with("telegraft &")),
        "{table}"
    );
}
