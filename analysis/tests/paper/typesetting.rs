//! What pdfLaTeX makes of the macros, the tables and the paper.

use std::fs;
use std::process::{Command, Stdio};

use telegraft_test_support::{ensure_column, has_program, set_cells};

use super::experiments::{Edit, delays, labels, results, set_size, sizes};
use super::revising::Project;
use super::subject::paper;
use crate::fixtures::steady_sweep;

const PACKAGES: &str = "\\usepackage{array,booktabs,graphicx,rotating,siunitx}";

impl Project {
    /// Runs pdfLaTeX on a file beside `main.tex`. Returns whether that succeeded, and the log.
    pub(super) fn compile(&self, name: &str) -> (bool, String) {
        let status = Command::new("pdflatex")
            .args(["-no-shell-escape", "-interaction=batchmode", "-draftmode"])
            .arg(name)
            .env("max_print_line", "10000")
            .current_dir(self.out())
            .stdout(Stdio::null())
            .status()
            .unwrap();
        (status.success(), self.read(&format!("{name}.log")))
    }

    pub(super) fn compile_text(&self, preamble: &str, text: &str) -> (bool, String) {
        let document = format!(
            "\\documentclass{{article}}{PACKAGES}\n{preamble}\n\\begin{{document}}\n{text}\n\\end{{document}}\n"
        );
        self.write("text.tex", &document);
        self.compile("text")
    }

    pub(super) fn read(&self, file: &str) -> String {
        String::from_utf8_lossy_owned(fs::read(self.out().join(file)).unwrap())
    }

    /// Makes the paper a subdirectory of a thesis.
    pub(super) fn move_to_subdirectory(&self, name: &str) {
        let moved = self.root().join(name);
        fs::rename(self.out(), &moved).unwrap();
        fs::create_dir(self.out()).unwrap();
        fs::rename(moved, self.out().join(name)).unwrap();
    }
}

#[test]
fn a_macro_that_fits_several_values_stops_latex_only_if_the_text_uses_it() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    delays(project.root(), "delays");
    project.generate("delays");
    let preamble = "\\input{generated/values}";
    let text = "\\section{\\ThreeReplicasWriteHeavyThroughput}";
    let (is_compiled, log) = project.compile_text(preamble, text);
    assert!(!is_compiled && log.contains("fits several values"), "{log}");
    assert!(!log.contains("package documentation"), "{log}");
    // TeX breaks long lines, so each name has a whole one.
    let listed: String = log
        .lines()
        .filter(|line| line.starts_with("\\Experiment"))
        .collect();
    assert_eq!(listed.matches("AddedRtt").count(), 2, "{log}");
    let (is_compiled, log) = project.compile_text(preamble, &listed);
    assert!(is_compiled, "{log}");
}

#[test]
fn the_macro_of_a_missing_interval_says_how_many_trials_it_needs() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    steady_sweep(&project.root().join("short"), 2, &[Box::new(|_| {})]);
    project.generate("short");
    for (ending, is_known) in [("Throughput", true), ("Interval", false)] {
        let text = format!("\\ThreeReplicasWriteHeavy{ending}");
        let (is_compiled, log) = project.compile_text("\\input{generated/values}", &text);
        assert_eq!(is_compiled, is_known, "{log}");
        assert_eq!(log.contains("at least 3 valid trials"), !is_known, "{log}");
    }
}

#[test]
fn the_method_needs_no_missing_font() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    let (files, _) = project.generate("sizes");
    assert!(files["method.tex"].contains("timeout}"));
    let (is_compiled, log) = project.compile_text("", "\\input{generated/method}");
    assert!(
        is_compiled && !log.contains("/cmtt/m/n' undefined"),
        "{log}"
    );
}

#[test]
fn a_thesis_has_the_experiments_as_sections_and_refers_only_to_the_floats_that_it_shows() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    delays(project.root(), "delays");
    let (files, _) = project.generate("sizes delays");
    let copy = files["experiment-delays.tex"].lines();
    let copy: Vec<&str> = copy.filter(|line| !line.contains("/figure-")).collect();
    project.write("experiment-delays.tex", &copy.join("\n"));
    project.write("discussion-sizes.tex", "\\input{own}");
    project.write("own.tex", "\\typeout{>discussion}");
    project.move_to_subdirectory("evaluation");
    let thesis = format!(
        "\\documentclass{{report}}{PACKAGES}\\newcommand{{\\TelegraftDirectory}}{{evaluation/}}\
         \\newcommand{{\\ExperimentHeading}}{{\\section}}\\input{{evaluation/generated/values}}\
         \\begin{{document}}\\def\\ref#1{{\\typeout{{>#1}}}}\\chapter{{Evaluation}}\
         \\input{{evaluation/generated/experiments}}\\end{{document}}"
    );
    project.write("thesis.tex", &thesis);
    project.compile("thesis");
    let (is_compiled, log) = project.compile("thesis");
    assert!(is_compiled, "{log}");
    let events = log.lines().filter_map(|line| line.strip_prefix('>'));
    let expected = [
        "fig:throughput-replicas-sizes",
        "fig:latency-replicas-sizes",
        "tab:results-sizes",
        "tab:effects-sizes",
        "discussion",
        "tab:results-delays",
        "tab:effects-delays",
    ];
    // The notes on a table's columns refer to it once more.
    let mut events: Vec<&str> = events.collect();
    events.dedup();
    assert_eq!(events, expected);
    let labels = project.read("thesis.aux");
    assert!(labels.contains("{sec:experiment-delays}{{1.2}"), "{labels}");
}

#[test]
fn a_subsection_states_its_set_up_and_its_notes_once() {
    let project = Project::new();
    let runs = sizes(project.root(), "sizes").join("runs.csv");
    ensure_column(&runs, "machine_stolen");
    set_cells(&runs, "machine_stolen", "0.04", |row, _| row > 1);
    let subsection = &paper(&[project.root().join("sizes")])["experiment-sizes.tex"];
    for fact in ["64 clients", "3 trials of", "steal"] {
        assert_eq!(
            subsection.matches(fact).count(),
            1,
            "{fact} in {subsection}"
        );
    }
}

#[test]
fn a_marked_macro_prints_a_dagger_that_the_author_can_replace() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    let disturbed: Edit = |row| {
        set_size(row, 3);
        row.machine_stolen = Some(0.3);
    };
    results(project.root(), "run", &[|row| set_size(row, 1), disturbed]);
    let (files, _) = project.generate("run");
    let mut lines = files["values.tex"].lines();
    let definition = lines.find(|line| line.contains("{\\ThreeReplicasWriteHeavyThroughput}"));
    let (_, comment) = definition.unwrap().split_once(" % ").unwrap();
    assert!(comment.contains("CPU steal"), "{comment}");

    // The log gives each glyph of the page with its font.
    let dagger = "\\OMS/cmsy/m/n/7 y";
    let own_mark = "\\renewcommand{\\TelegraftMark}{Q}";
    for (size, redefinition, has_dagger, has_own_mark) in [
        ("OneReplica", "", false, false),
        ("ThreeReplicas", "", true, false),
        ("ThreeReplicas", own_mark, false, true),
    ] {
        let preamble = format!("\\input{{generated/values}}{redefinition}\\showoutput");
        let text = format!("\\{size}WriteHeavyThroughput");
        let (is_compiled, log) = project.compile_text(&preamble, &text);
        assert!(is_compiled, "{log}");
        assert_eq!(log.contains(dagger), has_dagger, "{log}");
        assert_eq!(log.contains("/10 Q"), has_own_mark, "{log}");
    }
}

#[test]
fn tables_compile_with_active_comparison_signs_and_in_a_skipped_chapter() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    let (files, _) = project.generate("sizes");
    let tables = files.keys().filter(|file| file.starts_with("sizes/table-"));
    let mut chapter: String = tables
        .map(|file| format!("\\input{{generated/{file}}}\n"))
        .collect();
    chapter += "\\input{generated/sizes/table-results}";
    project.write("chapter.tex", &chapter);
    // Spanish babel does the same.
    let active = "\\usepackage[english]{babel}\\useshorthands*{<}\\useshorthands*{>}\
                  \\defineshorthand{<<}{``}\\defineshorthand{>>}{''}";
    for preamble in [active, "\\includeonly{}"] {
        let (is_compiled, log) = project.compile_text(preamble, "Text.\\include{chapter}");
        assert!(is_compiled, "{log}");
    }
    let defined = project.read("chapter.aux");
    for label in ["{tab:results-sizes}", "{tab:results-sizes-2}"] {
        assert_eq!(defined.matches(label).count(), 1, "{defined}");
    }
}

#[test]
fn the_log_names_a_missing_copy_and_discussion_as_latexmk_needs() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    project.generate("sizes");
    let (is_compiled, log) = project.compile_text("", "\\input{generated/experiments}");
    assert!(is_compiled, "{log}");
    for file in ["experiment-sizes.tex", "discussion-sizes.tex"] {
        assert!(log.contains(&format!("\nNo file {file}.\n")), "{log}");
    }
}

#[test]
fn no_float_waits_when_a_subsection_ends() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    project.generate("sizes");
    let figure = "\\begin{figure}[t]\\rule{1pt}{0.6\\textheight}\\end{figure}";
    project.write("discussion-sizes.tex", &figure.repeat(2));
    let text = "\\input{generated/experiments}\\makeatletter\\def\\@elt#1{x}\
                \\typeout{waiting:\\@botlist\\@deferlist.}\\let\\@elt\\relax";
    let (is_compiled, log) = project.compile_text("", text);
    assert!(is_compiled && log.contains("waiting:."), "{log}");
}

#[test]
fn one_text_refers_to_each_float() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let exam: Edit = |row| row.suite = "exam".to_owned();
    results(project.root(), "exam", &[exam]);
    let (files, _) = project.generate("a=sizes exam");
    let labels = labels(&files);
    assert!(labels.contains(&"tab:summary") && labels.contains(&"fig:throughput-replicas-a"));
    for text in files.values() {
        let floats = text.split("\\caption{").skip(1);
        for float in floats {
            let (_, rest) = float.split_once("\\label{").unwrap();
            let label = rest.split(['}', '\\']).next().unwrap();
            let references = [format!("\\ref{{{label}}}"), format!("e}}{{{label}}}")];
            let own_notes = format!("Notes on Table~\\ref{{{label}}}");
            let refers = |text: &&String| {
                let text = text.replace(&own_notes, "");
                references.iter().any(|one| text.contains(one))
            };
            assert_eq!(files.values().filter(refers).count(), 1, "{label}");
        }
    }
}

#[test]
fn equal_experiments_have_different_headings_with_their_names_as_plain_text() {
    let project = Project::new();
    sizes(project.root(), "one");
    sizes(project.root(), "other");
    let (files, _) = project.generate("a`b`c=one Замер=other");
    let headings = files.values().filter_map(|text| {
        let (_, rest) = text.split_once("\n\\ExperimentHeading{")?;
        rest.lines().next()
    });
    let headings: Vec<&str> = headings.collect();
    assert_eq!(headings.len(), 2);
    for name in [" (a\\textasciigrave{}b\\textasciigrave{}c)}", " (Zamer)}"] {
        assert!(headings.iter().any(|heading| heading.ends_with(name)));
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn the_tables_of_the_included_results_fit_one_and_two_columns() {
    if !has_program("pdflatex") {
        return;
    }
    let reports = tempfile::tempdir().unwrap();
    let script = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/check-latex");
    // One call for each, because the script limits the time of a document.
    for name in crate::committed_names() {
        let out = reports.path().join(name);
        telegraft_analysis::report::write_all(&[crate::committed(name)], &out).unwrap();
        let output = Command::new(&script).arg(out).output().unwrap();
        let complaints = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{complaints}");
    }
}
