//! The author's text in `main.tex` stays in the PDF, whatever happens to the experiments.

use std::assert_matches;
use std::collections::BTreeSet;
use std::fs;

use proptest::prelude::*;
use proptest::sample::{Index, subsequence};
use telegraft_analysis::AnalysisError;
use telegraft_test_support::{has_program, set_cells};

use super::experiments::{delays, results, sizes};
use super::revising::Project;
use super::subject::{generated, program_results};
use crate::measured;

const DIRECTORIES: [&str; 6] = ["exam", "sizes", "delays", "single", "elections", "own"];

/// Returns a project with the [`DIRECTORIES`].
fn project() -> Project {
    let project = Project::new();
    let root = project.root();
    let exam = sizes(root, "exam").join("runs.csv");
    set_cells(&exam, "suite", "exam", |row, _| row > 1);
    sizes(root, "sizes");
    delays(root, "delays");
    results(root, "single", &[|_| {}]);
    fs::create_dir(root.join("elections")).unwrap();
    for file in ["runs.csv", "elections.csv"] {
        let copy = root.join("elections").join(file);
        fs::copy(measured("elections").join(file), copy).unwrap();
    }
    program_results(root, "own", "mine", &[(3, 465)]);
    project
}

impl Project {
    fn edit_main(&self, edit: impl FnOnce(&str) -> String) {
        self.write("main.tex", &edit(&self.read("main.tex")));
    }

    /// Replaces each gap that has these `words` by a passage that logs its line.
    fn fill_gaps(&self, words: &str) {
        self.edit_main(|text| {
            let mut filled = String::new();
            let mut rest = text;
            while let Some((before, gap)) = rest.split_once("\n\\gap{") {
                let (gap, after) = gap.split_at(gap.find("}\n").unwrap() + 1);
                filled += before;
                if gap.contains(words) {
                    let line = filled.lines().count();
                    filled += &format!("\nMy text.\\typeout{{passage {line}}}");
                } else {
                    filled += &format!("\n\\gap{{{gap}");
                }
                rest = after;
            }
            filled + rest
        });
    }

    /// Returns the passages that LaTeX typesets.
    fn passages(&self) -> BTreeSet<String> {
        let (is_compiled, log) = self.compile("main");
        assert!(is_compiled, "{log}");
        let lines = log.lines().filter(|line| line.starts_with("passage "));
        lines.map(str::to_owned).collect()
    }

    fn notes_on_kept_sections(&self, line: &str) -> Vec<String> {
        let mut notes = self.generate(line).1.left_out;
        notes.retain(|note| note.starts_with("These parts stay"));
        let sections = notes.iter().flat_map(|note| note.lines().skip(1));
        sections.map(str::to_owned).collect()
    }
}

#[derive(Clone, Debug)]
enum Step {
    Add(Index),
    Remove(Index),
    Rename(Index),
    MoveToFront(Index),
}

impl Step {
    fn apply(&self, arguments: &mut Vec<String>, nth: usize) {
        let directory = |argument: &str| argument.rsplit('=').next().unwrap().to_owned();
        match self {
            Step::Add(index) => {
                let mut absent = DIRECTORIES.to_vec();
                absent.retain(|one| arguments.iter().all(|other| directory(other) != *one));
                arguments.extend((!absent.is_empty()).then(|| (*index.get(&absent)).to_owned()));
            }
            Step::Remove(index) if arguments.len() > 1 => {
                arguments.remove(index.index(arguments.len()));
            }
            // The last experiment cannot be removed.
            Step::Remove(index) | Step::Rename(index) => {
                let argument = index.get_mut(arguments);
                *argument = format!("name-{nth}={}", directory(argument));
            }
            Step::MoveToFront(index) => {
                let at = index.index(arguments.len());
                arguments[..=at].rotate_right(1);
            }
        }
    }
}

/// `PROPTEST_CASES=100` runs the long form.
#[test]
fn a_growing_paper_keeps_every_passage_or_the_command_stops() {
    if !has_program("pdflatex") {
        return;
    }
    let project = project();
    let step = prop_oneof![
        2 => any::<Index>().prop_map(Step::Add),
        1 => any::<Index>().prop_map(Step::Remove),
        1 => any::<Index>().prop_map(Step::Rename),
        1 => any::<Index>().prop_map(Step::MoveToFront),
    ];
    let config = ProptestConfig {
        cases: 3,
        max_shrink_iters: 10,
        failure_persistence: None,
        rng_seed: proptest::test_runner::RngSeed::Fixed(220),
        ..ProptestConfig::default()
    };
    let first = subsequence(DIRECTORIES.to_vec(), 1..=2);
    proptest!(config, |(first in first, steps in prop::collection::vec(step, 4))| {
        fs::remove_dir_all(project.out()).unwrap();
        let has_program = |line: &str| line.contains("own");
        let is_on_program = has_program(&first.join(" "));
        project.generate(&first.join(" "));
        project.fill_gaps("");
        let mut shown = project.passages();
        // Telegraft and a user's program each have two gaps that the other's paper lacks.
        let expected = project.read("main.tex").matches("My text.").count() - 2;
        let mut arguments: Vec<String> = first.into_iter().map(str::to_owned).collect();
        for (nth, step) in steps.iter().enumerate() {
            step.apply(&mut arguments, nth);
            let line = arguments.join(" ");
            let before = generated(&project.out());
            if let Err(error) = project.try_generate(&line) {
                assert_matches!(error, AnalysisError::HidesPassages { .. });
                prop_assert!(is_on_program || has_program(&line), "{}", line);
                prop_assert!(generated(&project.out()) == before, "{}", line);
                continue;
            }
            let now = project.passages();
            prop_assert!(now.is_superset(&shown), "{}: {:?}", line, &shown - &now);
            prop_assert_eq!(now.len(), expected, "{}", line);
            shown = now;
        }
    });
}

#[test]
fn a_kept_section_refers_to_its_experiment_or_says_that_it_has_no_results() {
    let project = project();
    project.generate("exam");
    project.fill_gaps("How many replicas");
    for (line, answer, note) in [
        ("sizes delays", "\\ref{sec:experiment-sizes}", "of sizes"),
        ("delays", "no measurements", "no measurements"),
    ] {
        let notes = project.notes_on_kept_sections(line);
        assert_matches!(&notes[..], [only] if only.contains("number of replicas") && only.contains(note));
        let files = generated(&project.out());
        assert!(files["replicas-answer.tex"].contains(answer), "{line}");
        assert!(files["values.tex"].contains("\\AnswersReplicas"));
        assert!(!files["values.tex"].contains("\\AnswersSpeed"));
    }
    assert!(project.notes_on_kept_sections("exam").is_empty());
}

#[test]
fn text_beside_a_gap_and_in_another_file_keeps_only_a_section_that_was_shown() {
    let project = project();
    project.generate("exam");
    project.edit_main(|text| {
        let own = |section| format!("\\input{{generated/{section}-table}}\nMy text.");
        let text = text.replace("\\input{generated/speed-table}", &own("speed"));
        let text = text.replace("\\input{generated/places-table}", &own("places"));
        project.write("body.tex", &text);
        "\\input{body}".to_owned()
    });
    let notes = project.notes_on_kept_sections("sizes delays");
    assert_matches!(&notes[..], [only] if only.contains("“How fast is the cluster?” (body.tex, line "));
}

#[test]
fn a_paper_without_the_authors_text_equals_a_new_one() {
    let project = project();
    let (new, _) = project.generate("sizes delays");
    for line in ["exam", "own", "elections"] {
        project.generate(line);
        // An editor may break the lines anew, and the author may delete a gap or add a comment.
        project.edit_main(|text| {
            let text = text.replace("should grow with", "should\r\n  grow with");
            text.replace("\n\\gap{Discussion}{What limits", "\n% Later: what limits")
        });
        assert!(project.generate("sizes delays").0 == new, "{line}");
    }
}

#[test]
fn words_of_the_template_under_another_condition_are_no_passage() {
    let project = project();
    project.generate("elections");
    // As in a paper of 0.2.0.
    let heading = "\\subsubsection{How long does an election take?}\n";
    project.edit_main(|text| {
        let start = "\\ifdefined\\HasElections\n";
        assert!(text.contains(start) && text.contains(heading));
        let text = text.replace(heading, "");
        text.replace(start, &format!("{start}{heading}"))
    });
    assert!(generated(&project.out())["values.tex"].contains("\\HasElections"));
    assert!(project.notes_on_kept_sections("sizes delays").is_empty());
}

#[test]
fn another_main_system_stops_the_command_and_names_the_passage() {
    let project = project();
    project.generate("exam");
    project.fill_gaps("mentions Akka");
    let main = project.read("main.tex");
    let line = main.lines().position(|line| line.starts_with("My text."));
    let place = format!("(main.tex, line {})", line.unwrap() + 1);
    // A clone of the author's repository may lack `generated/`.
    for _has_generated_files in [true, false] {
        let error = project.try_generate("own").unwrap_err().to_string();
        assert!(error.contains(&place) && error.contains("mine"), "{error}");
        drop(fs::remove_dir_all(project.out().join("generated")));
    }
    project.generate("exam");
}
