//! The generated files in an author's own document.

use std::fs;

use telegraft_test_support::{has_program, set_cells};

use super::experiments::{delays, sizes};
use super::revising::Project;

#[test]
fn a_named_exam_has_its_section_only_in_a_document_without_its_answers() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    let runs = sizes(project.root(), "exam").join("runs.csv");
    set_cells(&runs, "suite", "exam", |row, _| row > 1);
    project.generate("mine=exam");
    let has_section = |(is_compiled, log): (bool, String)| {
        assert!(is_compiled, "{log}");
        log.contains("generated/mine/finding.tex")
    };
    assert!(!has_section(project.compile("main")));
    let chapter = "\\input{generated/experiments}";
    assert!(has_section(project.compile_text("", chapter)));
    let answer_last = format!("{chapter}\\input{{generated/speed-answer}}");
    project.compile_text("", &answer_last);
    assert!(!has_section(project.compile_text("", &answer_last)));
}

#[test]
fn a_section_has_the_warnings_of_its_own_experiment() {
    let project = Project::new();
    sizes(project.root(), "sound");
    let flawed = delays(project.root(), "flawed");
    let edit = |file, edit: fn(String) -> String| {
        let path = flawed.join(file);
        fs::write(&path, edit(fs::read_to_string(&path).unwrap())).unwrap();
    };
    edit("environment.json", |text| text.replace("release", "debug"));
    edit("suite.toml", |text| format!("draft = true\n{text}"));
    let (files, _) = project.generate("sound flawed");
    for warning in ["debug build", "a draft"] {
        assert!(files["flawed/caveats.tex"].contains(warning), "{warning}");
        assert!(!files["sound/caveats.tex"].contains(warning), "{warning}");
    }
    if !has_program("pdflatex") {
        return;
    }
    let own_section = "\\section{Mine}\\label{sec:experiment-flawed}";
    for (sections, has_reference) in [("", false), (own_section, true)] {
        let text = format!(
            "\\input{{generated/method}}{sections}\\def\\ref#1{{\\typeout{{>#1}}}}\\input{{generated/threats}}"
        );
        project.compile_text("", &text);
        let (is_compiled, log) = project.compile_text("", &text);
        assert!(
            is_compiled && !log.contains("undefined references"),
            "{log}"
        );
        assert_eq!(log.contains(">sec:"), has_reference, "{log}");
    }
}

#[test]
fn each_chapter_finds_its_results_although_it_replaces_the_search_paths() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    delays(project.root(), "delays");
    project.generate("sizes delays");
    project.write("discussion-delays.tex", "\\input{own}");
    project.write("own.tex", "\\typeout{>discussion}");
    project.move_to_subdirectory("evaluation");
    // The package `import` sets `\input@path` like this.
    let paths =
        "\\graphicspath{{chapter/}}\\expandafter\\def\\csname input@path\\endcsname{{chapter/}}";
    let files = [
        "experiment-sizes",
        "experiment-delays",
        "sizes/figure-throughput-replicas",
    ];
    let chapters = files.map(|file| format!("{paths}\\input{{evaluation/generated/{file}}}\n"));
    let preamble = "\\newcommand{\\TelegraftDirectory}{evaluation/}";
    let (is_compiled, log) = project.compile_text(preamble, &chapters.concat());
    assert!(is_compiled, "{log}");
    for expected in ["generated/delays/throughput-rtt.pdf", "\n>discussion"] {
        assert!(log.contains(expected), "{expected} in {log}");
    }
}
