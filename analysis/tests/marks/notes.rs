//! Each kind of note is in the outputs that need it, and in none of a configuration without its
//! reason.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_analysis::write_up::write_up;
use telegraft_analysis::{compare, report};
use telegraft_formats::results::RunRow;
use telegraft_formats::workload::ArrivalModel;
use telegraft_test_support::{ensure_column, set_cells};

use crate::fixtures::{Variant, sweep};
use crate::measured;
use crate::query::{filtered, query, texts};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Output {
    SavedTable,
    SavedPlot,
    Timeline,
    ReportTable,
    Summary,
    WriteUp,
    Compare,
    Paper,
}

use Output::{Compare, Paper, ReportTable, SavedPlot, SavedTable, Summary, Timeline, WriteUp};

/// What happens in each of the three trials.
#[derive(Clone, Copy)]
enum Scenario {
    Steady,
    /// The action at 1 s, and the columns of `faults.csv` from `gap_start_ms` on.
    Fault(&'static str, &'static str),
    /// The detail of the vote of a replica that joins in 0.41 s.
    Join(&'static str),
}

const PROMPT_KILL: Scenario = Scenario::Fault("kill", "1001,620,true,600,621");
const PAUSE: Scenario = Scenario::Fault("pause", "1001,620,true,600,621");

/// One kind of note.
struct Case {
    /// The text has the note if it has any of these words.
    words: &'static [&'static str],
    metric: &'static str,
    /// The key of such a value in the report. `{}` stands for the replicas.
    key: &'static str,
    /// The scenario without the reason for the note, and that with it.
    scenarios: [Scenario; 2],
    /// Adds the reason to a directory.
    edit: fn(&Path),
    outputs: &'static [Output],
}

fn set_column(dir: &Path, column: &str, value: &str) {
    let runs = dir.join("runs.csv");
    ensure_column(&runs, column);
    set_cells(&runs, column, value, |line, _| line > 1);
}

fn replace_in(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(old), "{text}");
    fs::write(file, text.replace(old, new)).unwrap();
}

/// Writes three trials of 4 s, with a delivery for each read.
fn results(path: PathBuf, replicas: usize, scenario: Scenario) -> PathBuf {
    let configure = move |row: &mut RunRow| {
        row.replicas = replicas;
        row.audited_replicas = Some(replicas);
        row.duration_s = 4.0;
        if matches!(scenario, Scenario::Fault(..)) {
            row.failover_ms = Some(620.0);
        }
    };
    sweep(&path, 3, &[Box::new(configure)]);
    let name = path.file_name().unwrap().display();
    let nonce = format!("nonce = \"{name}\"\nworkloads");
    replace_in(&path.join("suite.toml"), "workloads", &nonce);
    let mut runs = String::new();
    for line in fs::read_to_string(path.join("runs.csv")).unwrap().lines() {
        runs += &format!("{line}\n");
        if line.contains(",read,") {
            runs += &format!("{}\n", line.replace(",read,", ",seen,"));
        }
    }
    fs::write(path.join("runs.csv"), runs).unwrap();
    set_column(&path, "gap_before_fault_ms", "10");
    let mut faults = "schema_version,run_id,action,replica,role,planned_start_ms,planned_end_ms,\
        start_ms,end_ms,gap_start_ms,gap_ms,resumed,new_leader_ms,first_write_ms\n"
        .to_owned();
    let mut events = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
    let mut intervals = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
        response_p99_us,response_max_us,failures\n"
        .to_owned();
    for trial in 1..=3 {
        let run = format!("1,variant-0-t{trial}");
        match scenario {
            Scenario::Steady => {}
            Scenario::Fault(action, measured) => {
                faults += &format!("{run},{action},1,leader,1000,,1000,,{measured}\n");
                events += &format!("{run},1.0,{action},1,leader\n");
            }
            Scenario::Join(detail) => {
                events += &format!("{run},1.0,add,9,\n{run},1.41,vote,9,{detail}\n");
            }
        }
        for second in 0..4 {
            intervals += &format!("{run},{second},send,250,0,0,900,900,900,\n");
        }
    }
    for (file, text) in [
        ("faults", faults),
        ("events", events),
        ("intervals", intervals),
    ] {
        fs::write(path.join(file).with_extension("csv"), text).unwrap();
    }
    path
}

fn saved_table(query: &Query, metric: &str) -> String {
    let layout = TableLayout {
        metrics: vec![metric.to_owned()],
        format: TableFormat::Markdown,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

/// Returns the texts inside the picture.
fn saved_plot(query: &Query, x: &str, metric: &str) -> String {
    let layout = PlotLayout {
        x: x.to_owned(),
        y: vec![metric.to_owned()],
        ..PlotLayout::default()
    };
    texts(query, &layout).join(" ")
}

/// Returns what the author of a write-up is told about a value.
fn quoted_in_write_up(paths: &[PathBuf], key: &str) -> String {
    let file = paths[0].with_extension("md");
    let marker = format!("a <!-- telegraft:value {key} --><!-- /telegraft -->\n");
    fs::write(&file, marker).unwrap();
    let (_, warnings) = write_up(paths, &[], &paths[0], &file, false).unwrap();
    warnings.iter().map(ToString::to_string).collect()
}

/// Returns all generated LaTeX of a paper.
fn paper(results: &Path) -> String {
    let out = results.with_extension("paper");
    crate::write_default_paper(&[results.to_owned()], &out).unwrap();
    let mut files = crate::files(&out.join("generated"));
    files.retain(|(path, _)| path.extension().is_some_and(|ending| ending == "tex"));
    files.retain(|(path, _)| !path.ends_with("values.tex"));
    files
        .iter()
        .map(|(_, bytes)| String::from_utf8_lossy(bytes))
        .collect()
}

impl Case {
    fn is_in(&self, text: &str) -> bool {
        let words: Vec<_> = text
            .split([' ', '\n', '~'])
            .filter(|word| !word.is_empty())
            .collect();
        let text = words.join(" ").to_lowercase();
        self.words.iter().any(|words| text.contains(words))
    }

    /// Returns the outputs that have the note. They show the configurations of all `paths`, and a
    /// write-up quotes that with 5 replicas. `compare` takes it from `sides`.
    fn outputs(&self, paths: &[PathBuf], sides: [&PathBuf; 2]) -> Vec<Output> {
        let all = Query {
            paths: paths.to_vec(),
            ..query(&paths[0])
        };
        // Directories whose workloads differ would be two experiments.
        let named = format!("both={},{}", paths[0].display(), paths[1].display());
        let arguments = report::Arguments::parse(&[named.into()]).unwrap();
        let draft = report::draft(&arguments, &[]).unwrap();
        let json: serde_json::Value = serde_json::from_str(&draft.json().unwrap()).unwrap();
        let (table, _) = self.key.split_once('/').unwrap();
        let summary = anstream::adapter::strip_str(&draft.styled_summary("")).to_string();
        let [before, after] = sides.map(|side| vec![side.clone()]);
        let texts = [
            (SavedTable, saved_table(&all, self.metric)),
            (SavedPlot, saved_plot(&all, "replicas", self.metric)),
            (Timeline, saved_plot(&all, "time", "p99")),
            (ReportTable, json["tables"][table]["notes"].to_string()),
            (Summary, summary),
            (
                WriteUp,
                quoted_in_write_up(paths, &self.key.replace("{}", "5")),
            ),
            (
                Compare,
                compare::sides(&before, &after, 0.03).unwrap().markdown(),
            ),
            (Paper, paper(sides[1])),
        ];
        let found = texts.iter().filter(|(_, text)| self.is_in(text));
        found.map(|(output, _)| *output).collect()
    }

    fn check(&self) {
        let dir = tempfile::tempdir().unwrap();
        let [without, with] = self.scenarios;
        let small = results(dir.path().join("small"), 3, without);
        let clean = results(dir.path().join("clean"), 5, without);
        let noted = results(dir.path().join("noted"), 5, with);
        (self.edit)(&noted);
        let paths = [small, noted.clone()];
        assert_eq!(self.outputs(&paths, [&clean, &noted]), self.outputs);

        let other_row = Query {
            paths: paths.to_vec(),
            ..filtered(&paths[0], "replicas=3")
        };
        for text in [
            saved_table(&other_row, self.metric),
            saved_plot(&other_row, "replicas", self.metric),
            quoted_in_write_up(&paths, &self.key.replace("{}", "3")),
        ] {
            assert!(!self.is_in(&text), "{text}");
        }
        // Only the notes without a metric of their own stand beside a throughput.
        if self.metric != "throughput" {
            let text = saved_table(&query(&noted), "throughput");
            assert!(!self.is_in(&text), "{text}");
        }
    }
}

const OUTAGE_KEY: &str = "failover/write-heavy/telegraft x{}/failover_ms";
const P99_KEY: &str = "latency/write-heavy/send/telegraft x{}/p99_ms";

const STEAL: Case = Case {
    words: &["cpu steal was 4"],
    metric: "p99",
    key: P99_KEY,
    scenarios: [Scenario::Steady; 2],
    edit: |dir| set_column(dir, "machine_stolen", "0.04"),
    outputs: &[SavedTable, ReportTable, Summary, WriteUp, Compare, Paper],
};

const CPU_LIMIT: Case = Case {
    words: &["the limiter's pauses"],
    edit: |dir| set_column(dir, "cpus", "0.5"),
    outputs: &[
        SavedTable,
        SavedPlot,
        Timeline,
        ReportTable,
        Summary,
        WriteUp,
        Compare,
        Paper,
    ],
    ..STEAL
};

const DELAYED_ACKS: Case = Case {
    words: &["delayed acks with the http server"],
    metric: "throughput",
    key: "throughput/write-heavy/send/telegraft x{}/pooled_per_s",
    edit: |dir| set_column(dir, "delayed_ack", "1"),
    outputs: &[Paper],
    ..STEAL
};

const OTHER_MACHINE: Case = Case {
    words: &[
        "⚠ the directories differ in machine",
        "from another machine or build: 5 replicas",
    ],
    edit: |dir| {
        replace_in(
            &dir.join("environment.json"),
            "\"cpu\": \"",
            "\"cpu\": \"Other ",
        )
    },
    outputs: &[SavedTable, SavedPlot, Timeline],
    ..DELAYED_ACKS
};

const OTHER_DIRECTORY: Case = Case {
    words: &["come from several directories"],
    edit: |_| {},
    outputs: &[SavedTable],
    ..DELAYED_ACKS
};

const RARE_WRITES: Case = Case {
    words: &["writes were too rare", "rare writes understate"],
    metric: "failover",
    key: OUTAGE_KEY,
    scenarios: [
        PROMPT_KILL,
        Scenario::Fault("kill", "1420,620,true,1030,1040"),
    ],
    edit: |_| {},
    outputs: &[
        SavedTable,
        SavedPlot,
        ReportTable,
        Summary,
        WriteUp,
        Compare,
        Paper,
    ],
};

const CLIENT_TIMEOUT: Case = Case {
    words: &["clients wait up to 600 ms"],
    scenarios: [PAUSE; 2],
    edit: |dir| set_column(dir, "attempt_limit_ms", "600"),
    outputs: &[SavedTable, Summary, WriteUp, Compare, Paper],
    ..RARE_WRITES
};

const ELECTION_TIMEOUT: Case = Case {
    words: &["election timeouts: ", "election timeout 333"],
    scenarios: [PROMPT_KILL; 2],
    edit: |dir| {
        set_column(dir, "election_min_ms", "333");
        set_column(dir, "election_max_ms", "666");
    },
    outputs: &[
        SavedTable, SavedPlot, Timeline, Summary, WriteUp, Compare, Paper,
    ],
    ..RARE_WRITES
};

const LISTENER_TIMEOUT: Case = Case {
    words: &["listeners wait up to 7"],
    metric: "delivery-latency",
    key: "delivery/write-heavy/telegraft x{}/seen_p99_ms",
    scenarios: [PAUSE; 2],
    edit: |dir| {
        replace_in(
            &dir.join("suite.toml"),
            "slo =",
            "listening.users = 2\nslo =",
        )
    },
    outputs: &[
        SavedTable,
        SavedPlot,
        ReportTable,
        Summary,
        WriteUp,
        Compare,
        Paper,
    ],
};

const OLD_JOIN_TIMES: Case = Case {
    words: &["400 ms of the benchmark"],
    metric: "join-time",
    key: "maintenance/write-heavy/telegraft x{}/duration_s",
    scenarios: [Scenario::Join("40 ms"), Scenario::Join("")],
    edit: |_| {},
    outputs: &[
        SavedTable,
        SavedPlot,
        ReportTable,
        Summary,
        WriteUp,
        Compare,
        Paper,
    ],
};

#[test]
fn steal() {
    STEAL.check();
}

#[test]
fn a_plot_gets_the_note_on_steal_if_it_shows_the_p99() {
    let dir = tempfile::tempdir().unwrap();
    let stolen = results(dir.path().join("stolen"), 3, Scenario::Steady);
    (STEAL.edit)(&stolen);
    for (metric, has_note) in [("p99", true), ("p50", false)] {
        let layout = PlotLayout {
            x: "replicas".to_owned(),
            y: vec![metric.to_owned()],
            ..PlotLayout::default()
        };
        let messages = query(&stolen).plot(&layout).unwrap().messages.join(" ");
        assert_eq!(STEAL.is_in(&messages), has_note, "{messages}");
    }
}

#[test]
fn cpu_limit() {
    CPU_LIMIT.check();
}

#[test]
fn delayed_acks() {
    DELAYED_ACKS.check();
}

#[test]
fn other_machine() {
    OTHER_MACHINE.check();
}

#[test]
fn other_directory() {
    OTHER_DIRECTORY.check();
}

#[test]
fn rare_writes() {
    RARE_WRITES.check();
}

#[test]
fn client_timeout() {
    CLIENT_TIMEOUT.check();
}

#[test]
fn election_timeout() {
    ELECTION_TIMEOUT.check();
}

#[test]
fn listener_timeout() {
    LISTENER_TIMEOUT.check();
}

#[test]
fn listeners_wait_for_a_paused_replica_and_not_for_a_killed_one() {
    let dir = tempfile::tempdir().unwrap();
    for (name, scenario, has_waited) in [("pause", PAUSE, true), ("kill", PROMPT_KILL, false)] {
        let results = results(dir.path().join(name), 3, scenario);
        (LISTENER_TIMEOUT.edit)(&results);
        let table = saved_table(&query(&results), LISTENER_TIMEOUT.metric);
        let draft = crate::default_draft(&[results]).unwrap();
        for text in [&table, &draft.report().markdown] {
            assert_eq!(LISTENER_TIMEOUT.is_in(text), has_waited, "{text}");
        }
    }
}

#[test]
fn old_join_times() {
    OLD_JOIN_TIMES.check();
}

#[test]
fn a_saved_outage_gets_no_note_on_the_latency_under_a_cpu_limit() {
    let dir = tempfile::tempdir().unwrap();
    let limited = results(dir.path().join("limited"), 3, PROMPT_KILL);
    (CPU_LIMIT.edit)(&limited);
    let all = query(&limited);
    for (metric, has_note) in [("p50", true), ("failover", false)] {
        for text in [
            saved_table(&all, metric),
            saved_plot(&all, "replicas", metric),
        ] {
            assert_eq!(CPU_LIMIT.is_in(&text), has_note, "{text}");
        }
    }
}

fn table_notes(results: &Path, table: &str) -> String {
    let json = crate::default_draft(&[results.to_owned()])
        .unwrap()
        .json()
        .unwrap();
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert!(json["tables"][table].is_object(), "{table}");
    json["tables"][table]["notes"].to_string()
}

/// The effects compare the closed loops by their throughput, and the open loops by their latency.
#[test]
fn the_effects_get_only_the_notes_that_one_of_their_rows_needs() {
    for limits_open_loops in [false, true] {
        let mut variants: Vec<Variant> = Vec::new();
        for (is_open, bytes) in [(false, 100), (false, 1_000), (true, 100), (true, 1_000)] {
            variants.push(Box::new(move |row| {
                row.message_bytes = bytes;
                if is_open {
                    row.arrival = ArrivalModel::Open.into();
                    row.target_rate_per_s = Some(500.0);
                }
            }));
        }
        let dir = tempfile::tempdir().unwrap();
        sweep(dir.path(), 3, &variants);
        let runs = dir.path().join("runs.csv");
        ensure_column(&runs, "cpus");
        set_cells(&runs, "cpus", "0.5", |line, row| {
            line > 1 && row.iter().any(|cell| cell == "open") == limits_open_loops
        });
        let notes = table_notes(dir.path(), "effects");
        assert_eq!(CPU_LIMIT.is_in(&notes), limits_open_loops, "{notes}");
    }
}

#[test]
fn a_note_names_rows_by_their_labels_if_their_settings_are_longer() {
    let notes = table_notes(&measured("conditions"), "settings");
    let names = "(affected: telegraft ×3, closed, 1 client; telegraft ×3, closed, 8 clients)";
    assert!(notes.contains(names), "{notes}");
}

#[test]
fn the_json_of_a_comparison_has_its_notes() {
    let dir = tempfile::tempdir().unwrap();
    let [prompt, rare] = RARE_WRITES.scenarios;
    let before = [results(dir.path().join("before"), 3, prompt)];
    for (name, scenario, has_note) in [("prompt", prompt, false), ("rare", rare, true)] {
        let after = [results(dir.path().join(name), 3, scenario)];
        let json = compare::sides(&before, &after, 0.03).unwrap().json();
        assert_eq!(RARE_WRITES.is_in(&json), has_note, "{json}");
    }
}

#[test]
fn a_latex_table_of_ratios_keeps_its_notes() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [3, 5].map(|replicas| {
        let path = results(
            dir.path().join(replicas.to_string()),
            replicas,
            Scenario::Steady,
        );
        (STEAL.edit)(&path);
        path
    });
    let out = dir.path().join("report");
    report::write_all(&paths, &out).unwrap();
    let latex = fs::read_to_string(out.join("tables/replicas.tex")).unwrap();
    assert!(latex.contains("{throughput} & {p50} & {p99}"), "{latex}");
    assert!(STEAL.is_in(&latex), "{latex}");
}
