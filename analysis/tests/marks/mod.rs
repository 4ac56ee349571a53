//! Each table and plot marks the values that may be distorted, gives the reason, and marks nothing
//! else.

mod cases;
mod comparisons;
mod directories;
mod documents;
mod load;
mod notes;
mod printed;
mod searches;
mod steal;
mod user_tables;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use telegraft_analysis::report;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_formats::results::{AuditResult, LatencyUs, RunRow};
use telegraft_test_support::{ensure_column, set_cells};
use tempfile::TempDir;

use crate::fixtures::{Variant, steady_sweep};
use crate::query::{filtered, query, svg};

/// The run with the flaw: the first trial of 5 replicas.
const FLAWED_RUN: &str = "variant-2-t1";

/// The ways in which a row names the configuration of that run.
const FLAWED_NAMES: [&str; 7] = [
    "×5",
    "$\\times$5",
    "| 5 |",
    "& 5 &",
    "→ 5",
    "5 replicas",
    FLAWED_RUN,
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Flaw {
    None,
    Stall,
    CpuSteal,
    ScheduleLag,
    NotAudited,
    Overload,
    LostQuorum,
    Election,
}

impl Flaw {
    /// Returns the words by which a note gives the reason.
    fn reason(self) -> &'static str {
        match self {
            Flaw::None => unreachable!("a clean result has no marks"),
            Flaw::Stall => "distorted by a stall",
            Flaw::CpuSteal => "distorted by cpu steal",
            Flaw::ScheduleLag => "schedule lag",
            Flaw::NotAudited => "not audited",
            Flaw::Overload => "overloaded",
            Flaw::LostQuorum => "lost quorum",
            Flaw::Election => "unplanned election",
        }
    }

    fn change_row(self, row: &mut RunRow) {
        match self {
            Flaw::Stall => row.response_max_us = LatencyUs::Known(400_000),
            Flaw::CpuSteal => row.machine_stolen = Some(0.3),
            Flaw::ScheduleLag => {
                row.verdict = "invalid:schedule-missed".into();
                row.schedule_lag_p99_us = Some(12_000);
            }
            Flaw::NotAudited => {
                row.verdict = "invalid:audit".into();
                row.audit = [AuditResult::IMPOSSIBLE, AuditResult::UNREACHABLE_MINORITY]
                    .concat()
                    .into();
                row.audited_replicas = None;
            }
            Flaw::None | Flaw::Overload | Flaw::LostQuorum | Flaw::Election => {}
        }
    }

    fn change_files(self, path: &Path) {
        let events: &[&str] = match self {
            Flaw::LostQuorum => &["kill,3,follower", "kill,4,follower", "kill,5,follower"],
            Flaw::Election => &["leader,2,term 2"],
            _ => &[],
        };
        let mut text = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
        for event in events {
            text += &format!("1,{FLAWED_RUN},0.1,{event}\n");
        }
        fs::write(path.join("events.csv"), text).unwrap();
        if self == Flaw::Overload {
            let runs = path.join("runs.csv");
            ensure_column(&runs, "overloaded");
            set_cells(&runs, "overloaded", "0", |line, _| line > 1);
            set_cells(&runs, "overloaded", "1", |_, row| {
                row.iter().any(|cell| cell == FLAWED_RUN)
            });
        }
    }
}

/// Writes three trials each of 1, 3 and 5 replicas. The operations of [`FLAWED_RUN`] take
/// `flawed_us`. The suite `default` gets the report and the paper of an exam, and others a sweep's.
fn result(suite: &'static str, flaw: Flaw, flawed_us: u32) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let variants = [1_u32, 3, 5].map(|replicas| -> Variant {
        Box::new(move |row| {
            row.suite = suite.to_owned();
            row.replicas = replicas as usize;
            row.audited_replicas = Some(row.replicas);
            let mut us = 1_000 * replicas + 10 * row.trial;
            if flaw == Flaw::NotAudited {
                row.suite = "load-write-heavy".to_owned();
                row.durability = "unknown".into();
            }
            if row.run_id == FLAWED_RUN {
                us = flawed_us;
                flaw.change_row(row);
            }
            row.response_mean_us = Some(f64::from(us));
            if matches!(flaw, Flaw::ScheduleLag | Flaw::Overload) {
                row.arrival = "open".into();
                row.target_rate_per_s = Some(2_500.0);
            } else {
                row.ok = u64::from(10_000_000 / us);
            }
        })
    });
    steady_sweep(&dir.path().join("results"), 3, &variants);
    flaw.change_files(&dir.path().join("results"));
    dir
}

/// Everything that a user may hand in, by the name of its file.
#[derive(Default)]
struct Outputs {
    tables: BTreeMap<String, String>,
    /// The plots as SVG.
    plots: BTreeMap<String, String>,
    /// The PDF and the caption of each figure of the paper.
    figures: BTreeMap<String, (Vec<u8>, String)>,
    /// The caveats of the paper's subsection. They have the notes that several of its floats share.
    caveats: String,
}

impl Outputs {
    fn new(dir: &TempDir) -> Outputs {
        let results = dir.path().join("results");
        let mut outputs = Outputs::default();
        outputs.add_commands(&results);
        report::write(&results).unwrap();
        for (path, bytes) in crate::files(&results) {
            let name = path.strip_prefix(&results).unwrap().display().to_string();
            let text = String::from_utf8_lossy_owned(bytes);
            match (name.split_once('/'), name.rsplit_once('.')) {
                (Some(("tables", _)), Some((_, "md"))) => outputs.tables.insert(name, text),
                (Some(("plots", _)), Some((_, "svg"))) => outputs.plots.insert(name, text),
                _ => None,
            };
        }
        // This list of invalid runs gives their verdicts as the reasons.
        outputs.tables.remove("tables/not-counted.md");
        crate::write_default_paper(&[results], &dir.path().join("paper")).unwrap();
        outputs.add_paper(&dir.path().join("paper"));
        outputs
    }

    fn add_commands(&mut self, results: &Path) {
        for filter in ["", "replicas=1,3", "replicas=5", "trial=1", "trial=2"] {
            let selected = filtered(results, filter);
            let name = format!("--where {filter}");
            self.tables.insert(name.clone(), table(&selected));
            let by_replicas = plot_by_replicas(false);
            self.plots
                .insert(name.clone(), svg(&selected, &by_replicas));
            let cdf = PlotLayout {
                cdf: true,
                ..PlotLayout::default()
            };
            self.plots.insert(name + " --cdf", svg(&selected, &cdf));
        }
        for baseline in ["replicas=1", "replicas=5"] {
            let relative = Query {
                relative_to: Some(baseline.parse().unwrap()),
                ..query(results)
            };
            let name = format!("--relative-to {baseline}");
            self.tables.insert(name.clone(), table(&relative));
            self.plots
                .insert(name, svg(&relative, &plot_by_replicas(true)));
        }
    }

    fn add_paper(&mut self, paper: &Path) {
        for (path, bytes) in crate::files(&paper.join("generated")) {
            let file = path.file_name().unwrap().display();
            let text = String::from_utf8_lossy(&bytes)
                .replace("$\\dagger$", "⚠")
                .replace("$^{\\", "⚠")
                .replace("$\\rightarrow$", "→");
            if path.ends_with("caveats.tex") {
                self.caveats += &text;
            }
            let floats = text.split("\\caption{");
            let tables = floats.filter(|float| float.contains("\\begin{tabular"));
            for (nth, table) in tables.enumerate() {
                self.tables
                    .insert(format!("{file} {nth}"), table.to_owned());
            }
            for figure in text.split("keepaspectratio]{").skip(1) {
                let (name, caption) = figure.split_once('}').unwrap();
                let pdf = fs::read(paper.join(name)).unwrap();
                self.figures
                    .insert(name.to_owned(), (pdf, caption.to_owned()));
            }
        }
    }
}

fn table(query: &Query) -> String {
    let layout = TableLayout {
        rows: vec!["replicas".to_owned()],
        metrics: vec!["p99".to_owned()],
        format: TableFormat::Markdown,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

/// Returns the fields of a column.
fn csv_column(csv: &str, key: &str) -> Vec<String> {
    let mut reader = csv::Reader::from_reader(csv.as_bytes());
    let mut headers = reader.headers().unwrap().iter();
    let at = headers.position(|header| header == key).expect(csv);
    let records = reader.records();
    records
        .map(|record| record.unwrap()[at].to_owned())
        .collect()
}

fn plot_by_replicas(bars: bool) -> PlotLayout {
    PlotLayout {
        x: "replicas".to_owned(),
        y: vec!["p99".to_owned()],
        bars,
        ..PlotLayout::default()
    }
}

/// Returns the rows of a table in Markdown or LaTeX, without its header. The line with the CIs belongs to its row.
fn rows(table: &str) -> Vec<String> {
    let lines = table.lines();
    let body = lines.skip_while(|line| !line.starts_with("| ---") && !line.contains("\\midrule"));
    let mut rows: Vec<String> = Vec::new();
    for line in body.skip(1) {
        match rows.last_mut() {
            Some(row) if line.contains("{\\footnotesize(") => *row += line,
            _ if line.starts_with('|') || line.contains(" & ") => rows.push(line.to_owned()),
            _ => {}
        }
    }
    rows
}

/// Whether a row has a mark for a distortion. The invented runs have too few samples for a p99.9
/// and no service times, which marks these values. So only the names of their rows count.
fn is_marked(file: &str, row: &str) -> bool {
    match file {
        "tables/latency.md" | "tables/service-time.md" => row.contains("⚠ telegraft"),
        _ => row.contains('⚠'),
    }
}

/// Compares the outputs of two results that differ only in the measurements of the flawed run. So
/// whatever differs shows that run, directly or in a ratio. Returns what is wrong.
fn mistakes(flaw: Flaw, outputs: &Outputs, twins: &Outputs) -> Vec<String> {
    let has_reason = |text: &str| text.to_lowercase().contains(flaw.reason());
    let mut mistakes = Vec::new();
    for (name, table) in &outputs.tables {
        let twin_rows = rows(&twins.tables[name]);
        for row in rows(table) {
            let shows_flaw = !twin_rows.contains(&row);
            let lacks_ratio =
                flaw == Flaw::LostQuorum && (row.ends_with("| ⚠ – |") || row.contains("mathrm{q}"));
            let names_flaw = FLAWED_NAMES.iter().any(|name| row.contains(name));
            let may_be_marked = shows_flaw || names_flaw || lacks_ratio;
            let is_marked = is_marked(name, &row);
            if shows_flaw && !(is_marked && has_reason(table)) || is_marked && !may_be_marked {
                mistakes.push(format!("{name}: {row}"));
            }
        }
        let has_note = table
            .lines()
            .any(|line| line.starts_with('⚠') && has_reason(line));
        if has_note && !rows(table).concat().contains('⚠') {
            mistakes.push(format!("{name}: a note without a mark"));
        }
    }
    for (name, plot) in &outputs.plots {
        // A baseline's own ratio is always 1.
        let shows_flaw = *plot != twins.plots[name] || name == "--relative-to replicas=5";
        if [plot.contains('†'), has_reason(plot)] != [shows_flaw; 2] {
            mistakes.push(format!("{name}: shows the flaw: {shows_flaw}"));
        }
    }
    for (name, (pdf, caption)) in &outputs.figures {
        let (twin_pdf, _) = &twins.figures[name];
        if has_reason(caption) != (pdf != twin_pdf) {
            mistakes.push(format!("{name}: {caption}"));
        }
    }
    mistakes
}

#[test]
#[ignore = "slow: CI runs it"]
fn each_flaw_marks_all_that_shows_its_configuration_and_nothing_else() {
    let mut all = Vec::new();
    for suite in ["default", "mine"] {
        for flaw in [
            Flaw::Stall,
            Flaw::CpuSteal,
            Flaw::ScheduleLag,
            Flaw::NotAudited,
            Flaw::Overload,
            Flaw::LostQuorum,
            Flaw::Election,
        ] {
            let [outputs, twins] = [7_000, 8_000].map(|us| Outputs::new(&result(suite, flaw, us)));
            assert!(outputs.tables.len() > 12 && outputs.plots.len() > 12);
            assert!(outputs.plots["--where replicas=5"] != twins.plots["--where replicas=5"]);
            let found = mistakes(flaw, &outputs, &twins).into_iter();
            all.extend(found.map(|mistake| format!("{suite}, {flaw:?}, {mistake}")));
        }
    }
    assert!(all.is_empty(), "{}", all.join("\n"));
}

#[test]
fn a_clean_result_has_no_mark_and_no_note_on_one() {
    for suite in ["default", "mine"] {
        let mut outputs = Outputs::new(&result(suite, Flaw::None, 7_000));
        let latency = outputs.tables.remove("tables/latency.md").unwrap();
        assert!(!is_marked("tables/latency.md", &latency) && !latency.contains("distorted"));
        let captions = outputs.figures.values().map(|(_, caption)| caption);
        let texts = outputs.tables.values().chain(outputs.plots.values());
        for text in texts.chain(captions) {
            assert!(!text.contains(['⚠', '†']), "{text}");
        }
    }
}
