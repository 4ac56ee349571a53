//! The report of `find-max` shows the same highest passing rate as the command.

use std::fs;
use std::path::Path;

use telegraft_analysis::report;
use telegraft_analysis::report::query::{PlotLayout, TableFormat, TableLayout};
use telegraft_formats::results::ProbeRow;
use telegraft_test_support::set_cells;

use crate::fixtures::probes;
use crate::query::{query, texts};

/// Probed rates, and whether each met the SLO. The three estimates are 1,400, 700 and 600 ops/s.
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
    crate::default_draft(&paths)
        .unwrap()
        .report()
        .markdown
        .clone()
}

#[test]
fn the_highest_rate_is_the_median_of_the_searches_and_the_plot_marks_it() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    fs::write(dir.path().join("suite.toml"), SUITE).unwrap();
    let text = report::write(dir.path()).unwrap().markdown;
    let answer = "Up to 700 ops/s meet the SLO. This is the median of 3 estimates, which are 600, 700 and 1,400, so \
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

    let json = crate::default_draft(&[dir.path().to_owned()])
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
    crate::write_default_paper(&[monday, tuesday], &paper).unwrap();
    let files = crate::files(&paper.join("generated")).into_iter();
    let mut texts = files.filter_map(|(_, bytes)| String::from_utf8(bytes).ok());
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
    assert!(generated("subsections").contains("\\label{tab:capacity"));
    assert!(generated("subsections").contains("capacity.pdf}\n\\caption{Highest"));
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

fn saved_table(path: &Path, format: TableFormat) -> String {
    let layout = TableLayout {
        format,
        ..TableLayout::default()
    };
    String::from_utf8(query(path).table(&layout).unwrap().bytes).unwrap()
}

fn plot_text(path: &Path, x: &str) -> String {
    let layout = PlotLayout {
        x: x.to_owned(),
        y: vec!["max-rate".to_owned()],
        ..PlotLayout::default()
    };
    texts(&query(path), &layout).join(" ")
}

#[test]
fn the_median_is_exact_only_if_raising_the_lower_bounds_cannot_change_it() {
    // The generator cannot keep up with `inconclusive` probes, so their estimate is a lower bound.
    let tie_with_bound_first = [
        (200, true),
        (400, false),
        (400, false),
        (200, true),
        (400, false),
        (100, true),
        (200, false),
    ];
    let bound_below_median = [
        (100, true),
        (110, false),
        (110, false),
        (200, true),
        (210, false),
        (300, true),
        (310, false),
    ];
    let bound_above_median = [
        (300, true),
        (310, false),
        (310, false),
        (200, true),
        (210, false),
        (100, true),
        (110, false),
    ];
    for (rates, is_bound) in [
        (tie_with_bound_first, false),
        (bound_below_median, true),
        (bound_above_median, false),
    ] {
        let dir = tempfile::tempdir().unwrap();
        probes(dir.path(), &rates);
        let inconclusive = |line, _: &_| line == 3 || line == 4;
        set_cells(
            &dir.path().join("find-max.csv"),
            "valid",
            "false",
            inconclusive,
        );
        let answer = if is_bound {
            "At least 200 ops/s"
        } else {
            "Up to 200 ops/s"
        };
        let text = markdown(&[dir.path()]);
        assert!(text.contains(answer), "{rates:?}: {text}");
        let table = saved_table(dir.path(), TableFormat::Markdown);
        assert_eq!(table.contains("≥200"), is_bound, "{table}");
        assert_eq!(table.contains("lowest failing rate"), !is_bound, "{table}");
    }
}

#[test]
fn each_output_gives_the_lowest_failing_rates_and_the_number_of_estimates() {
    let dir = tempfile::tempdir().unwrap();
    let [one, three] = ["one", "three"].map(|name| dir.path().join(name));
    probes(&one, &[(900, true), (1_080, false)]);
    set_cells(&one.join("runs.csv"), "replicas", "1", |line, _| line > 1);
    probes(&three, &THREE_SEARCHES);

    let both = "lowest failing rate was 1,080 ops/s (1 replica) and 1,000 ops/s (3 replicas)";
    for (path, estimates, failing) in [
        (dir.path(), "edian of 1 to 3 estimates", both),
        (&one, "1 estimate", "lowest failing rate was 1,080 ops/s"),
        (
            &three,
            "edian of 3 estimates",
            "lowest failing rate was 1,000 ops/s",
        ),
    ] {
        for text in [
            saved_table(path, TableFormat::Markdown),
            plot_text(path, "replicas"),
        ] {
            assert!(text.contains(estimates) && text.contains(failing), "{text}");
        }
    }
    assert!(
        markdown(&[&three]).contains("median estimate, the lowest failing rate was 1,000 ops/s.")
    );
    assert!(saved_table(&three, TableFormat::Markdown).contains("span 600 to 1,400 ops/s."));
    let json = crate::default_draft(&[dir.path().to_owned()])
        .unwrap()
        .json()
        .unwrap();
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    for (nth, failing) in [1_080, 1_000].into_iter().enumerate() {
        assert_eq!(
            json["tables"]["capacity"]["rows"][nth]["lowest_failing_per_s"],
            failing
        );
    }
}

#[test]
fn a_small_plot_keeps_the_slo_longer_than_the_precision() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    let layout = PlotLayout {
        x: "replicas".to_owned(),
        y: vec!["max-rate".to_owned()],
        size: Some("6x4cm".parse().unwrap()),
        ..PlotLayout::default()
    };
    let text = texts(&query(dir.path()), &layout).join(" ");
    assert!(text.contains("SLO: "), "{text}");
    assert!(!text.contains("lowest failing rate"), "{text}");
}

#[test]
fn a_rate_is_marked_if_its_probe_had_too_few_samples_for_the_slo() {
    // A probe has 9 sends and 1 read for each op/s.
    for (rate, slo, lack) in [
        (
            11,
            "send = { response_p99",
            Some("only 99 samples of send, and a p99 needs 100"),
        ),
        (12, "send = { response_p99", None),
        (11, "send = { response_p95", None),
        (
            12,
            "read = { response_p99",
            Some("only 12 samples of read, and a p99 needs 100"),
        ),
        (
            12,
            "all = { response_p999",
            Some("only 120 samples of all operations, and a p99.9 needs 1000"),
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        // Only the probe at the highest rate counts, and not the smaller one before it.
        probes(dir.path(), &[(2, true), (2_000, false), (rate, true)]);
        let (workload, _) = SUITE.split_once("slo = ").unwrap();
        fs::write(
            dir.path().join("suite.toml"),
            format!("{workload}slo = {{ {slo} = \"1s\" }} }}\n"),
        )
        .unwrap();
        let text = report::write(dir.path()).unwrap().markdown;
        let probes = fs::read_to_string(dir.path().join("tables/find-max.md")).unwrap();
        assert!(probes.contains("this is just the maximum"), "{probes}");
        assert_eq!(
            text.contains(lack.unwrap_or("rests on too few")),
            lack.is_some(),
            "{slo}: {text}"
        );
        let table = saved_table(dir.path(), TableFormat::Markdown);
        assert_eq!(
            table.contains(&format!("⚠ {rate}")),
            lack.is_some(),
            "{table}"
        );
        for text in [
            table,
            saved_table(dir.path(), TableFormat::Csv),
            plot_text(dir.path(), "replicas"),
            fs::read_to_string(dir.path().join("plots/offered-load.svg")).unwrap(),
        ] {
            assert_eq!(
                text.contains("oo few samples"),
                lack.is_some(),
                "{slo}: {text}"
            );
        }
    }
}

#[test]
fn a_small_plot_leaves_the_lowest_failing_rate_to_the_caption() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    let layout = PlotLayout {
        x: "replicas".to_owned(),
        y: vec!["max-rate".to_owned()],
        size: Some("8.5x6cm".parse().unwrap()),
        ..PlotLayout::default()
    };
    let drawn = texts(&query(dir.path()), &layout).join(" ");
    assert!(
        drawn.contains("3 estimates") && !drawn.contains("failing"),
        "{drawn}"
    );
    let printed = query(dir.path()).plot(&layout).unwrap().messages.join(" ");
    assert!(
        printed.contains("lowest failing rate was 1,000 ops/s"),
        "{printed}"
    );
}

#[test]
fn a_row_that_pools_probes_which_disagreed_has_an_explanation() {
    let dir = tempfile::tempdir().unwrap();
    probes(dir.path(), &THREE_SEARCHES);
    let mut reader = csv::Reader::from_path(dir.path().join("find-max.csv")).unwrap();
    let rows: Vec<ProbeRow> = reader.deserialize().map(Result::unwrap).collect();
    let at_result = || rows.iter().filter(|row| row.rate_per_s == 700.0);
    let missed = at_result().filter(|row| !row.meets).count();
    let count = format!("{missed} of {} valid probes", at_result().count());

    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    draft.write(dir.path()).unwrap();
    let layout = TableLayout {
        metrics: vec!["p99".to_owned()],
        ..TableLayout::default()
    };
    let table = query(dir.path()).table(&layout).unwrap().bytes;
    let mut outputs = vec![draft.styled_summary(""), String::from_utf8(table).unwrap()];
    for table in ["summary.md", "latency.md", "latency-typical.tex"] {
        outputs.push(fs::read_to_string(dir.path().join("tables").join(table)).unwrap());
    }
    for text in outputs {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let (_, rest) = text.rsplit_once(&count).expect(&text);
        let (name, reason) = rest.split_once("missed the SLO.").expect(&text);
        assert!(name.contains("700"), "{text}");
        assert!(reason.contains("judges each probe separately"), "{text}");
    }
    let paper = dir.path().join("paper");
    crate::write_default_paper(&[dir.path().to_owned()], &paper).unwrap();
    let text = fs::read_to_string(paper.join("generated/abstract.tex")).unwrap();
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains(&format!("{count} missed the SLO")), "{text}");

    let agreeing = tempfile::tempdir().unwrap();
    probes(agreeing.path(), &THREE_SEARCHES[..6]);
    assert!(!markdown(&[agreeing.path()]).contains("each probe separately"));
}
