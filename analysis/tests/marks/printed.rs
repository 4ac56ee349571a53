//! A table that is handed in prints short notes, and among them all that changes what a value means.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use telegraft_analysis::report::query::{Query, TableFormat, TableLayout};
use telegraft_analysis::report::{self, Arguments, ForeignReport};
use telegraft_import::Choices;
use telegraft_test_support::{copy_results, has_program, set_cells};

use super::{Flaw, result, rows};
use crate::measured;
use crate::query::{filtered, query};

fn table(query: &Query, format: TableFormat) -> String {
    let layout = TableLayout {
        rows: vec!["replicas".to_owned()],
        metrics: vec!["throughput".to_owned(), "p50".to_owned()],
        name: "load".to_owned(),
        format,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

fn without_comments(latex: &str) -> String {
    let lines = latex.lines().filter(|line| !line.starts_with('%'));
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns a table in LaTeX and in Markdown, without the comments.
fn printed(query: &Query) -> [String; 2] {
    let latex = without_comments(&table(query, TableFormat::Latex));
    let markdown = table(query, TableFormat::Markdown);
    let (markdown, _) = markdown.split_once("<!--").unwrap();
    [latex, markdown.to_owned()]
}

fn assert_prints(query: &Query, words: &str, is_printed: bool) {
    for table in printed(query) {
        assert_eq!(table.contains(words), is_printed, "{words:?} in {table}");
    }
}

fn edit(file: &Path, change: impl Fn(&str) -> String) {
    fs::write(file, change(&fs::read_to_string(file).unwrap())).unwrap();
}

#[test]
fn the_machine_and_the_defaults_are_only_in_comments() {
    let dir = result("mine", Flaw::None, 5_000);
    let query = query(&dir.path().join("results"));
    for words in ["3 trials", "64 clients"] {
        assert_prints(&query, words, true);
    }
    for words in ["fdatasync", "linearizable"] {
        assert_prints(&query, words, false);
        for format in [TableFormat::Latex, TableFormat::Markdown] {
            assert!(table(&query, format).contains(words), "{words}");
        }
    }
}

#[test]
fn each_kind_of_reason_has_its_own_symbol_in_its_row_and_below_the_table() {
    for (flaw, symbol) in [
        (Flaw::CpuSteal, "\\dagger"),
        (Flaw::Stall, "\\dagger"),
        (Flaw::ScheduleLag, "\\ddagger"),
        (Flaw::Overload, "\\mathrm{o}"),
        (Flaw::LostQuorum, "\\mathparagraph"),
    ] {
        let dir = result("mine", flaw, 7_000);
        let [latex, markdown] = printed(&query(&dir.path().join("results")));
        let mut marked = rows(&latex);
        marked.retain(|row| row.contains(symbol));
        assert_eq!(marked.len(), 1, "{flaw:?}: {latex}");
        assert_eq!(marked[0].matches(symbol).count(), 1, "{flaw:?}: {latex}");
        let (label, _) = marked[0].split_once(" & ").unwrap();
        assert!(label.contains('5') && label.contains(symbol), "{latex}");
        let (_, explanation) = latex.split_once(&format!("$^{{{symbol}}}$")).unwrap();
        let explanation = explanation.to_lowercase();
        assert!(explanation.contains(flaw.reason()), "{flaw:?}: {latex}");
        assert!(
            markdown.to_lowercase().contains(flaw.reason()),
            "{markdown}"
        );
    }
}

#[test]
fn a_selection_a_draft_and_a_debug_build_are_printed() {
    let dir = result("mine", Flaw::None, 5_000);
    let results = dir.path().join("results");
    for words in ["sends", "draft", "debug build"] {
        assert_prints(&query(&results), words, false);
    }
    assert_prints(&filtered(&results, "op=send"), "sends", true);
    edit(&results.join("suite.toml"), |text| {
        format!("draft = true\n{text}")
    });
    assert_prints(&query(&results), "draft", true);
    edit(&results.join("environment.json"), |text| {
        text.replace("\"release\"", "\"debug\"")
    });
    assert_prints(&query(&results), "debug build", true);
}

#[test]
fn unpaired_ratios_two_machines_and_left_out_runs_are_printed() {
    let dir = result("mine", Flaw::None, 5_000);
    let [first, second] = ["results", "later"].map(|name| dir.path().join(name));
    let ratios = |paths: &[&Path]| Query {
        paths: paths.iter().map(|path| path.to_path_buf()).collect(),
        relative_to: Some("replicas=1".parse().unwrap()),
        ..Query::default()
    };
    for words in ["unpaired", "Machines", "Invalid"] {
        assert_prints(&ratios(&[&first]), words, false);
    }
    copy_results(&first, &second);
    set_cells(&second.join("runs.csv"), "replicas", "7", |_, row| {
        row.iter().any(|cell| cell.starts_with("variant-2-"))
    });
    assert_prints(&ratios(&[&first, &second]), "unpaired", true);
    edit(&second.join("environment.json"), |text| {
        text.replace("\"release\"", "\"debug\"")
    });
    assert_prints(&ratios(&[&first, &second]), "Machines", true);
    set_cells(
        &first.join("runs.csv"),
        "verdict",
        "invalid:errors",
        |_, row| row.iter().any(|cell| cell == "variant-1-t1"),
    );
    assert_prints(&ratios(&[&first]), "Invalid", true);
}

#[test]
fn a_joined_table_prints_the_draft_of_one_experiment_and_a_second_build() {
    let dir = result("mine", Flaw::None, 5_000);
    let [first, second] = ["results", "later"].map(|name| dir.path().join(name));
    copy_results(&first, &second);
    let joined = || {
        let words = [("one", &first), ("two", &second)]
            .map(|(name, path)| PathBuf::from(format!("{name}={}", path.display())));
        let out = tempfile::tempdir().unwrap();
        let draft = report::draft(&Arguments::parse(&words).unwrap(), &[]).unwrap();
        draft.write(out.path()).unwrap();
        without_comments(&fs::read_to_string(out.path().join("tables/throughput.tex")).unwrap())
    };
    edit(&second.join("suite.toml"), |text| {
        format!("draft = true\n{text}")
    });
    let latex = joined();
    let draft = latex.lines().find(|line| line.contains("draft"));
    assert!(draft.is_some_and(|line| line.contains("two: ")), "{latex}");
    assert!(!latex.contains("Machines"), "{latex}");
    edit(&second.join("environment.json"), |text| {
        text.replace("\"release\"", "\"debug\"")
    });
    assert!(joined().contains("Machines"));
}

#[test]
fn the_table_of_a_request_log_prints_that_it_counts_only_successes() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [dir.path().join("log.csv")];
    let mut log = "timeStamp,elapsed,label,success\n".to_owned();
    for nth in 0..400_u64 {
        let start_ms = 1_700_000_000_000 + 50 * nth;
        log += &format!("{start_ms},{},get,{}\n", 5 + nth % 7, nth % 10 != 0);
    }
    fs::write(&paths[0], log).unwrap();
    let out = dir.path().join("report");
    let report = ForeignReport::of_tables(&paths, &Choices::default()).unwrap();
    report.write(&out).unwrap();
    let latex = without_comments(&fs::read_to_string(out.join("tables/aggregate.tex")).unwrap());
    assert!(latex.contains("only successes"), "{latex}");
}

#[test]
fn a_shortened_set_up_still_names_the_open_loops() {
    let out = tempfile::tempdir().unwrap();
    let draft = crate::default_draft(&[measured("exam")]).unwrap();
    draft.write(out.path()).unwrap();
    let summary = fs::read_to_string(out.path().join("tables/summary.tex")).unwrap();
    let set_up = summary.lines().find(|line| line.starts_with("Set-up"));
    let (_, exceptions) = set_up.unwrap().split_once('(').unwrap();
    let mut exceptions = exceptions.split("; ");
    let open_loops = exceptions.find(|one| one.contains("open loop")).unwrap();
    assert!(open_loops.contains("chat"), "{summary}");
    assert!(!open_loops.contains("write-heavy"), "{summary}");
}

/// Returns the words of a document with one table, as TeX has set them.
fn typeset(directory: &Path, preamble: &str) -> String {
    let document = format!(
        "\\documentclass{{article}}\\usepackage{{array,booktabs,graphicx,siunitx}}\n{preamble}\n\
         \\showoutput\\begin{{document}}\\input{{./load}}\\end{{document}}\n"
    );
    fs::write(directory.join("text.tex"), document).unwrap();
    let status = Command::new("pdflatex")
        .args([
            "-no-shell-escape",
            "-interaction=batchmode",
            "-draftmode",
            "text",
        ])
        .current_dir(directory)
        .stdout(Stdio::null())
        .status();
    assert!(status.unwrap().success());
    let log = String::from_utf8_lossy_owned(fs::read(directory.join("text.log")).unwrap());
    // Each character has a line with its font, such as `....\OT1/cmr/m/n/8 t`.
    let characters = log.lines().filter(|line| line.contains(".\\OT1/"));
    let characters = characters.filter_map(|line| line.rsplit(' ').next());
    characters.collect()
}

#[test]
fn note_replaces_the_trials_and_marks_replaces_the_set_up_and_the_warnings() {
    if !has_program("pdflatex") {
        return;
    }
    let dir = result("mine", Flaw::CpuSteal, 7_000);
    let latex = table(&query(&dir.path().join("results")), TableFormat::Latex);
    fs::write(dir.path().join("load.tex"), latex).unwrap();
    let note = "\\newcommand{\\LoadNote}{Drei}";
    let marks = "\\newcommand{\\LoadMarks}{Last}";
    for (preamble, expected) in [
        (String::new(), [true, true, true, false, false]),
        (note.to_owned(), [false, true, true, true, false]),
        ([note, marks].concat(), [false, false, false, true, true]),
    ] {
        let text = typeset(dir.path(), &preamble);
        let words = ["trials", "clients", "distorted", "Drei", "Last"];
        assert_eq!(words.map(|word| text.contains(word)), expected, "{text}");
        let names_intervals = usize::from(!preamble.contains(marks));
        assert_eq!(
            text.matches("parentheses").count(),
            names_intervals,
            "{text}"
        );
    }
}

#[test]
fn a_long_set_up_keeps_no_rule_without_its_exceptions() {
    let exam = Path::new(env!("CARGO_MANIFEST_DIR")).join("../results/exam");
    let out = tempfile::tempdir().unwrap();
    let draft = crate::default_draft(&[exam]).unwrap();
    draft.write(out.path()).unwrap();
    let whole = fs::read_to_string(out.path().join("tables/summary.tex")).unwrap();
    let printed = without_comments(&whole);
    for words in ["64 clients", "2,048 clients", "1 client", "Omitted: "] {
        assert!(printed.contains(words), "{words}: {printed}");
    }
    for words in ["128-byte", "90-byte"] {
        assert!(whole.contains(words) && !printed.contains(words), "{words}");
    }
}

#[test]
fn a_table_of_trials_prints_that_its_latencies_are_geometric_means() {
    for (metric, is_printed) in [("p99_ms", true), ("throughput", false)] {
        let dir = tempfile::tempdir().unwrap();
        let paths = [dir.path().join("trials.csv")];
        let rows = "3,1,10\n3,2,12\n3,3,11\n5,1,20\n5,2,22\n5,3,21\n";
        fs::write(&paths[0], format!("replicas,trial,{metric}\n{rows}")).unwrap();
        let out = dir.path().join("report");
        let report = ForeignReport::of_tables(&paths, &Choices::default()).unwrap();
        report.write(&out).unwrap();
        let latex = without_comments(&fs::read_to_string(out.join("tables/summary.tex")).unwrap());
        assert_eq!(latex.contains("geometric means"), is_printed, "{latex}");
    }
}
