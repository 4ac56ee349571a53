//! The report of `find-max` shows the same highest passing rate as the command.

use std::fs;
use std::path::Path;

use telegraft_analysis::report;
use telegraft_analysis::report::query::PlotLayout;

use crate::fixtures::probes;
use crate::query::{query, texts};

/// Probed rates, and whether each met the SLO. The three searches find 1,400, 700 and 600 ops/s.
const THREE_SEARCHES: [(u64, bool); 8] = [
    (800, true),
    (1_600, false),
    (1_400, true),
    (1_000, false),
    (700, true),
    (1_000, false),
    (700, false),
    (600, true),
];

const SUITE: &str = r#"
workloads = ["chat"]

[workload.chat]
message_bytes = 128
arrival = { model = "closed", clients = 64 }
population = { users = 64, rooms = 16, rooms_per_user = 1 }
operations = { send = { weight = 90 }, read = { weight = 10 } }
slo = { send = { response_p95 = "7ms" }, all = { response_p99 = "1s" } }
"#;

fn markdown(directories: &[&Path]) -> String {
    let paths: Vec<_> = directories.iter().map(|path| path.to_path_buf()).collect();
    report::draft(&paths).unwrap().report().markdown.clone()
}

#[test]
fn the_highest_rate_is_the_median_of_the_searches_and_the_plot_marks_it() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    fs::write(dir.path().join("suite.toml"), SUITE).unwrap();
    let text = report::write(dir.path()).unwrap().markdown;
    let answer = "Up to 700 ops/s meet the SLO. This is the median of 3 searches, which found 600, 700 and 1,400, so \
                  it is unstable.";
    assert!(text.contains(answer), "{text}");
    let plot = fs::read_to_string(dir.path().join("plots/offered-load.svg")).unwrap();
    for label in [">highest rate: 700/s<", ">SLO: 7 ms<", ">p95 of send (ms)"] {
        assert!(plot.contains(label), "{label}: {plot}");
    }
}

#[test]
fn a_probe_that_met_the_slo_is_valid_although_the_generator_was_late() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &[(400, true), (600, false), (500, true)]);
    let path = dir.path().join("runs.csv");
    let rows = fs::read_to_string(&path).unwrap();
    fs::write(&path, rows.replace(",valid,", ",invalid:schedule-missed,")).unwrap();
    let text = markdown(&[dir.path()]);
    assert!(text.contains("1 of 3 runs is invalid"), "{text}");
}

#[test]
fn each_directory_has_its_own_search_result() {
    let dir = tempfile::tempdir().unwrap();
    let [capped, slow, stopped] = ["capped", "slow", "stopped"].map(|name| dir.path().join(name));
    probes(&capped, &[(400, true), (500, true)]);
    probes(&slow, &[(2, false), (1, false)]);
    probes(&stopped, &THREE_SEARCHES);
    fs::write(stopped.join("find-max.unfinished"), "").unwrap();
    let text = markdown(&[&capped, &slow, &stopped]);
    for answer in [
        "capped, at least 500 ops/s meet the SLO; the search tried no higher rate.",
        "slow, no rate meets the SLO.",
        "stopped, the search stopped before it found a rate.",
    ] {
        assert!(text.contains(answer), "{answer}: {text}");
    }
}

#[test]
fn a_run_without_a_probe_shows_that_an_earlier_version_was_interrupted() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    let path = dir.path().join("find-max.csv");
    let rows = fs::read_to_string(&path).unwrap();
    let first_lines: String = rows.split_inclusive('\n').take(4).collect();
    fs::write(&path, first_lines).unwrap();
    assert!(markdown(&[dir.path()]).contains("The search stopped before it found a rate."));
}

#[test]
fn searches_are_named_by_what_differs_and_keep_their_finished_repeats() {
    let dir = tempfile::tempdir().unwrap();
    let [monday, tuesday] = ["monday", "tuesday"].map(|name| dir.path().join(name));
    for path in [&monday, &tuesday] {
        probes(path, &THREE_SEARCHES);
        fs::write(path.join("suite.toml"), SUITE).unwrap();
    }
    let runs = fs::read_to_string(tuesday.join("runs.csv")).unwrap();
    fs::write(
        tuesday.join("runs.csv"),
        runs.replace(",telegraft,3,", ",telegraft,1,"),
    )
    .unwrap();
    fs::write(tuesday.join("find-max.unfinished"), "3").unwrap();

    let json = report::draft(&[dir.path().to_owned()])
        .unwrap()
        .json()
        .unwrap();
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let rows = crate::query::table(&query(dir.path()), "", "", "");
    for (nth, (replicas, rate, searches)) in [(1, 1_400, 1), (3, 700, 3)].into_iter().enumerate() {
        let row = &json["tables"]["capacity"]["rows"][nth];
        assert!(
            row["configuration"]
                .as_str()
                .unwrap()
                .contains(&format!("{replicas} replica")),
            "{row}"
        );
        assert!(
            row["max_rate_per_s"] == rate && row["searches"] == searches,
            "{row}"
        );
        assert!(
            rows[nth]["replicas"] == replicas && rows[nth]["max_rate_per_s"] == rate,
            "{rows:?}"
        );
    }
    let paper = dir.path().join("paper");
    report::write_paper(&[monday, tuesday], &paper).unwrap();
    let files = fs::read_dir(paper.join("generated")).unwrap();
    let mut texts = files.filter_map(|file| fs::read_to_string(file.unwrap().path()).ok());
    assert!(texts.any(|text| text.contains("SLO") && text.contains("7ms")));
}

#[test]
fn the_paper_of_searches_is_about_their_highest_rates_and_not_their_probes() {
    let dir = tempfile::tempdir().unwrap();
    for (name, rate) in [("fast", 900), ("slow", 400)] {
        let path = dir.path().join(name);
        probes(&path, &[(rate, true), (rate + 10, false)]);
        fs::write(path.join("suite.toml"), SUITE).unwrap();
    }
    let generated = crate::paper::paper(dir.path());
    let text = generated("abstract");
    for rate in ["up to 900 ops/s meet", "up to 400 ops/s meet"] {
        assert!(text.contains(rate), "{text}");
    }
    assert!(!text.contains("varies") && !text.contains("p50"), "{text}");
    assert!(generated("speed-table").contains("\\label{tab:capacity"));
    assert!(generated("speed-figure").contains("ighest"));
}

#[test]
fn a_plot_of_highest_rates_states_their_slo() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    fs::write(dir.path().join("suite.toml"), SUITE).unwrap();
    let layout = PlotLayout {
        x: "replicas".to_owned(),
        y: vec!["max-rate".to_owned()],
        ..PlotLayout::default()
    };
    let text = texts(&query(dir.path()), &layout).join(" ");
    assert!(text.contains("SLO:") && text.contains("7ms"), "{text}");
}
