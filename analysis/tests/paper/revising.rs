//! An author names experiments, takes subsections over, and generates the paper again.

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use proptest::prelude::*;
use proptest::sample::subsequence;
use telegraft_analysis::AnalysisError;
use telegraft_analysis::report::{Arguments, Paper, write_paper};
use telegraft_formats::results::RunRow;

use super::experiments::{
    Edit, assert_unique_labels, delays, labels, names, results, set_size, sizes,
};
use super::subject::{generated, program_variant};
use crate::{committed, data};

type Files = BTreeMap<String, String>;

/// A paper's directory beside its results.
pub(super) struct Project(tempfile::TempDir);

impl Project {
    pub(super) fn new() -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        fs::create_dir(project.out()).unwrap();
        project
    }

    pub(super) fn root(&self) -> &Path {
        self.0.path()
    }

    pub(super) fn out(&self) -> PathBuf {
        self.root().join("paper")
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        fs::write(self.out().join(file), text).unwrap();
    }

    /// Runs the command with these arguments, whose directories are below the root.
    pub(super) fn generate(&self, line: &str) -> (Files, Paper) {
        let paper = self.try_generate(line).unwrap();
        (generated(&self.out()), paper)
    }

    pub(super) fn try_generate(&self, line: &str) -> Result<Paper, AnalysisError> {
        let words: Vec<PathBuf> = line.split(' ').map(|word| self.argument(word)).collect();
        write_paper(&Arguments::parse(&words).unwrap(), &[], &self.out())
    }

    pub(super) fn argument(&self, word: &str) -> PathBuf {
        let Some((name, list)) = word.split_once('=') else {
            return self.root().join(word);
        };
        let paths = list
            .split(',')
            .map(|name| self.root().join(name).display().to_string());
        format!("{name}={}", paths.collect::<Vec<_>>().join(",")).into()
    }

    /// Returns the directories of each experiment, as the command prints them.
    fn division(&self, line: &str) -> BTreeSet<String> {
        let root = format!("{}/", self.root().display());
        let sorted = |line: &String| {
            let (_, list) = line.split_once(": ").unwrap();
            let list = list.replace(&root, "").replace(" and ", ", ");
            let directories: BTreeSet<&str> = list.split(", ").collect();
            directories.into_iter().collect::<Vec<_>>().join(" ")
        };
        self.generate(line).1.contents.iter().map(sorted).collect()
    }
}

pub(super) fn set_clients(row: &mut RunRow, clients: usize) {
    row.clients = clients;
    row.connections = clients;
    row.ok = 31 * clients as u64;
}

/// Its second configuration is the second of [`sizes`], with another throughput.
pub(super) fn clients(root: &Path, name: &str) -> PathBuf {
    results(
        root,
        name,
        &[|row| set_clients(row, 8), |row| set_clients(row, 64)],
    )
}

pub(super) fn crash(root: &Path, name: &str, workload: &'static str) -> PathBuf {
    let path = results(root, name, &[|row| row.failover_ms = Some(150.0)]);
    telegraft_test_support::set_cells(&path.join("runs.csv"), "workload", workload, |row, _| {
        row > 1
    });
    path
}

/// Returns the files and the macros of one experiment.
fn own_part(files: &Files, name: &str, prefix: &str) -> (Files, Vec<String>) {
    let mut own = files.clone();
    own.retain(|file, _| {
        file.starts_with(&format!("{name}/")) || *file == format!("experiment-{name}.tex")
    });
    // Only a heading that another experiment has too gets the NAME.
    for text in own.values_mut() {
        *text = text.replace(&format!(" ({name})}}\n\\label"), "}\n\\label");
    }
    let beginning = format!("\\newcommand{{\\Experiment{prefix}");
    let macros = files["values.tex"]
        .lines()
        .filter(|line| line.starts_with(&beginning));
    (own, macros.map(str::to_owned).collect())
}

fn macro_value<'f>(files: &'f Files, name: &str) -> &'f str {
    let (_, rest) = files["values.tex"]
        .split_once(&format!("{{\\{name}}}{{\\num{{"))
        .unwrap();
    rest.split_once('}').unwrap().0
}

#[test]
fn an_experiments_files_depend_on_no_other_experiment() {
    let project = Project::new();
    let root = project.root();
    sizes(root, "sizes");
    delays(root, "link-delay");
    clients(root, "clients");
    crash(root, "1", "one");
    crash(root, "2", "two");
    results(root, "base", &[|_| {}]);
    // Each argument with its name and the prefix of its macros.
    let experiments = vec![
        ("sizes", "sizes", "Sizes"),
        ("link-delay", "link-delay", "LinkDelay"),
        ("clients", "clients", "Clients"),
        ("1", "1", "One"),
        ("2", "2", "Two"),
        ("single=base", "single", "Single"),
        ("again=base", "again", "Again"),
    ];
    let mut alone = BTreeMap::new();
    for &(argument, name, prefix) in &experiments {
        let (own, macros) = own_part(&project.generate(argument).0, name, prefix);
        assert!(
            own.len() > 4 && !macros.is_empty(),
            "{name}: {:?}",
            own.keys()
        );
        alone.insert(name, (own, macros));
    }
    let config = ProptestConfig {
        cases: 10,
        max_shrink_iters: 20,
        failure_persistence: None,
        rng_seed: proptest::test_runner::RngSeed::Fixed(193),
        ..ProptestConfig::default()
    };
    proptest!(config, |(chosen in subsequence(experiments.clone(), 2..=5).prop_shuffle())| {
        let line: Vec<&str> = chosen.iter().map(|(argument, ..)| *argument).collect();
        let (files, _) = project.generate(&line.join(" "));
        let order: Vec<&str> = chosen.iter().map(|(_, name, _)| *name).collect();
        prop_assert_eq!(names(&files), order);
        for (_, name, prefix) in chosen {
            prop_assert!(own_part(&files, name, prefix) == alone[name], "{}", name);
        }
        assert_unique_labels(&files);
    });
}

#[test]
fn the_generated_subsection_stays_the_same_after_another_measurement() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let (before, _) = project.generate("sizes");
    fs::remove_dir_all(project.root().join("sizes")).unwrap();
    results(
        project.root(),
        "sizes",
        &[|row| set_size(row, 1), |row| row.ok = 93],
    );
    let (after, _) = project.generate("sizes");
    assert_eq!(
        before["experiment-sizes.tex"],
        after["experiment-sizes.tex"]
    );
    assert_ne!(before["sizes/finding.tex"], after["sizes/finding.tex"]);

    // The pieces of the former experiment of this name must not stay.
    delays(project.root(), "delays");
    let (renamed, _) = project.generate("sizes=delays");
    assert!(after.contains_key("sizes/figure-throughput-replicas.tex"));
    assert!(
        renamed
            .keys()
            .all(|file| !file.starts_with("sizes/") || !file.contains("replicas"))
    );
    project.generate("delays");
    assert!(!project.out().join("generated/sizes").exists());
}

#[test]
fn a_baseline_run_joins_none_of_three_sweeps_in_any_order() {
    let project = Project::new();
    sizes(project.root(), "a");
    delays(project.root(), "b");
    clients(project.root(), "c");
    results(project.root(), "d", &[|_| {}]);
    let mut orders = vec![Vec::new()];
    for name in ["a", "b", "c", "d"] {
        let inserted =
            |order: &Vec<&'static str>, at| [&order[..at], &[name], &order[at..]].concat();
        orders = orders
            .iter()
            .flat_map(|order| (0..=order.len()).map(move |at| inserted(order, at)))
            .collect();
    }
    assert_eq!(orders.len(), 24);
    for order in orders {
        let division = project.division(&order.join(" "));
        assert!(
            division.iter().eq(["a", "b", "c", "d"]),
            "{order:?}: {division:?}"
        );
    }
    assert!(project.division("d a").iter().eq(["a d"]));
}

#[test]
fn a_grid_of_single_runs_is_one_sweep_in_any_order() {
    let project = Project::new();
    let points: [(&str, Edit); 4] = [
        ("a", |row| set_size(row, 1)),
        ("b", |row| set_size(row, 3)),
        ("c", |row| {
            set_clients(row, 8);
            row.replicas = 1;
        }),
        ("d", |row| set_clients(row, 8)),
    ];
    for (name, edit) in points {
        results(project.root(), name, &[edit]);
    }
    for line in ["a d b c", "d a c b", "b c a d"] {
        assert!(project.division(line).iter().eq(["a b c d"]), "{line}");
        let (files, _) = project.generate(line);
        assert!(
            files.contains_key("a/table-effects.tex"),
            "{line}: {:?}",
            files.keys()
        );
    }
}

#[test]
fn a_single_run_before_a_sweep_does_not_take_its_subsection() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    results(project.root(), "single", &[|row| set_size(row, 5)]);
    for line in ["single sizes", "sizes single"] {
        let (files, _) = project.generate(line);
        let [name] = names(&files)[..] else {
            panic!("{line}: {}", files["experiments.tex"]);
        };
        let finding = &files[&format!("{name}/finding.tex")];
        assert!(
            finding.contains("from 1 replica to 5 replicas"),
            "{finding}"
        );
    }
}

#[test]
fn a_loop_in_descending_order_is_the_same_sweep() {
    let project = Project::new();
    results(project.root(), "few", &[|row| set_clients(row, 8)]);
    results(project.root(), "many", &[|row| set_clients(row, 32)]);
    let (descending, _) = project.generate("many few");
    let (ascending, _) = project.generate("few many");
    for file in ["experiment-few.tex", "few/finding.tex"] {
        assert_eq!(descending[file], ascending[file]);
    }
    assert!(descending["experiment-few.tex"].contains("few/table-results}"));
    assert_unique_labels(&descending);
}

#[test]
fn a_group_of_two_sweeps_plots_both() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    delays(project.root(), "delays");
    for line in ["My_Net=sizes,delays", "My_Net=delays,sizes"] {
        let (files, _) = project.generate(line);
        let subsection = &files["experiment-my-net.tex"];
        for setting in ["replicas", "rtt"] {
            let shown =
                format!("\n\\ExperimentPiece{{generated/my-net/figure-throughput-{setting}}}");
            assert!(subsection.contains(&shown), "{subsection}");
        }
    }
}

#[test]
fn a_macro_that_names_a_default_keeps_its_configuration_in_any_order() {
    let project = Project::new();
    let delayed: Edit = |row| {
        row.rtt_us = Some(20_000);
        row.ok = 93;
    };
    let direct: Edit = |row| row.ok = 1_860;
    results(project.root(), "up", &[direct, delayed]);
    results(project.root(), "down", &[delayed, direct]);
    for line in ["n=up", "n=down"] {
        let (files, _) = project.generate(line);
        let name = "ExperimentNThreeReplicasWriteHeavyNoAddedRttThroughput";
        assert_eq!(macro_value(&files, name), "5500", "{line}");
    }
}

#[test]
fn a_discussion_with_the_labels_of_a_former_name_gets_a_note() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    for (text, needs_note) in [
        ("\\ref{tab:results-sizes}", true),
        ("\\ExperimentSizesOneReplicaWriteHeavyThroughput", true),
        ("\\ref{tab:results-cost}", false),
    ] {
        project.write("discussion-sizes.tex", text);
        let notes = project.generate("cost=sizes").1.left_out.concat();
        let advice = "replace sizes by cost in it, and \\ExperimentSizes by \\ExperimentCost";
        assert_eq!(notes.contains(advice), needs_note, "{notes}");
    }
}

#[test]
fn named_experiments_add_up_and_may_share_a_directory() {
    let project = Project::new();
    results(project.root(), "base", &[|_| {}]);
    results(project.root(), "five", &[|row| set_size(row, 5)]);
    results(project.root(), "few", &[|row| set_clients(row, 8)]);
    let line = "Run_1=base load=base,few Run_1=five";
    assert!(project.division(line).iter().eq(["base few", "base five"]));
    let (files, paper) = project.generate(line);
    assert_eq!(names(&files), ["run-1", "load"]);
    assert!(
        files["abstract.tex"].contains("9 audited runs"),
        "{}",
        files["abstract.tex"]
    );
    assert!(!paper.left_out.concat().contains("twice"));
}

#[test]
fn the_table_of_audits_counts_each_run_of_each_experiment_once() {
    let paths = ["delivery", "growth"].map(committed);
    let [first, second] = paths.each_ref().map(|path| path.display());
    let (files, _) = Project::new().generate(&format!(
        "one={first} two={second} again={first} more={second}"
    ));
    let table = &files["consistency-table.tex"];
    for (name, path) in ["one", "two"].into_iter().zip(&paths) {
        let mut reader = csv::Reader::from_path(path.join("runs.csv")).unwrap();
        let rows = reader.deserialize::<BTreeMap<String, String>>().flatten();
        let runs: BTreeSet<String> = rows.map(|row| row["run_id"].clone()).collect();
        let row = table
            .lines()
            .find(|line| line.contains(&format!("{{}}{name}\\text")));
        assert!(
            row.is_some_and(|row| row.contains(&format!("/\\num{{{}}} &", runs.len()))),
            "{table}"
        );
    }
    assert_eq!(table.matches("& telegraft &").count(), 2, "{table}");
}

#[test]
fn an_argument_is_a_path_if_it_exists_and_else_needs_its_directories() {
    let project = Project::new();
    let path = sizes(project.root(), "rtt=1,2");
    let paths = [path.clone()];
    assert_eq!(Arguments::parse(&paths).unwrap().paths, paths);
    let named = PathBuf::from(format!("mine={}", path.display()));
    assert_eq!(Arguments::parse(&[named]).unwrap().paths, [path]);
    for (word, fault) in [
        ("rtt=20", "20 does not exist"),
        ("=.", "NAME is empty"),
        ("n=.,", "empty DIR"),
    ] {
        let error = Arguments::parse(&[word.into()]).unwrap_err().to_string();
        assert!(error.contains(word) && error.contains(fault), "{error}");
    }
}

#[test]
fn a_peer_beside_a_program_is_left_out_with_a_remedy_or_named_as_the_system() {
    let project = Project::new();
    let edits: [Edit; 2] = [
        |row| program_variant("mine", 1, 465, 1.0)(row),
        |row| program_variant("mine", 3, 93, 1.0)(row),
    ];
    results(project.root(), "own", &edits);
    let path = delays(project.root(), "delays");
    super::outline::systems::measured_by(&path, "etcd", 1);
    let remedy = format!("delays={}", path.display());
    assert!(
        project
            .generate("own delays")
            .1
            .left_out
            .concat()
            .contains(&remedy)
    );
    let (files, paper) = project.generate("own delays=delays");
    assert!(!paper.left_out.concat().contains(&remedy));
    assert!(files["experiment-delays.tex"].contains("RTT, for etcd}"));
    for file in ["delays/finding.tex", "abstract.tex", "conclusions.tex"] {
        assert!(files[file].contains("For etcd: "), "{}", files[file]);
    }
}

#[test]
fn an_experiment_keeps_the_name_of_the_authors_file_and_inputs_all_discussions() {
    let project = Project::new();
    sizes(project.root(), "monday");
    results(project.root(), "tuesday", &[|row| set_size(row, 5)]);
    project.write("discussion-tuesday.tex", "");
    assert_eq!(names(&project.generate("monday tuesday").0), ["tuesday"]);
    project.write("discussion-monday.tex", "");
    for (line, name) in [
        ("tuesday monday", "monday"),
        ("week=monday,tuesday", "week"),
    ] {
        let subsection = &project.generate(line).0[&format!("experiment-{name}.tex")];
        assert!(
            subsection.contains("{discussion-monday.tex}")
                && subsection.contains("{discussion-tuesday.tex}")
        );
    }
}

#[test]
fn the_command_says_what_the_authors_copy_keeps_out_of_the_paper() {
    let project = Project::new();
    sizes(project.root(), "monday");
    results(project.root(), "tuesday", &[|row| set_size(row, 5)]);
    let copy = project.generate("monday").0["experiment-monday.tex"].clone();
    project.write("discussion-monday.tex", "");
    project.write("discussion-tuesday.tex", "");
    let notes_with = |copy: &str| {
        project.write("experiment-monday.tex", copy);
        project.generate("monday tuesday").1.left_out.join("\n")
    };
    let notes = notes_with(&copy);
    assert!(
        notes.contains("does not input discussion-tuesday.tex"),
        "{notes}"
    );
    assert!(!notes.contains("discussion-monday.tex"));
    for line in [
        "\\input{discussion-tuesday.tex}",
        "\\InputIfFileExists{discussion-tuesday}{}{}",
    ] {
        let notes = notes_with(&(copy.clone() + line));
        assert!(!notes.contains("discussion-"), "{notes}");
    }
}

#[test]
fn a_subsection_that_the_author_inputs_becomes_a_box_when_its_experiment_is_gone() {
    let project = Project::new();
    sizes(project.root(), "monday");
    delays(project.root(), "tuesday");
    project.generate("monday tuesday");
    let own = "generated/experiment-mine.tex";
    project.write(own, "My text");
    let inputs = ["monday", "Monday", "tuesday", "mine", "../../outside"];
    let inputs = inputs.map(|id| format!("\\input{{generated/experiment-{id}}}\n"));
    project.write("main.tex", &inputs.concat());
    let (files, paper) = project.generate("monday");
    let is_box = |text: &String| text.contains("\\ExperimentMissing{generated/");
    let boxes = files.iter().filter(|(_, text)| is_box(text));
    let boxes: Vec<&String> = boxes.map(|(file, _)| file).collect();
    assert_eq!(boxes, ["experiment-tuesday.tex"]);
    assert_eq!(files["experiment-mine.tex"], "My text");
    let mut notes = paper.left_out;
    notes.retain(|note| note.contains("has a box"));
    assert_matches!(&notes[..], [note] if note.contains("tuesday=DIR"));
}

#[test]
fn a_file_that_two_experiments_could_claim_goes_to_neither() {
    let project = Project::new();
    sizes(project.root(), "a/run");
    delays(project.root(), "b/run");
    project.write("discussion-run.tex", "");
    let (files, paper) = project.generate("a/run b/run");
    assert!(
        files
            .values()
            .all(|text| !text.contains("discussion-run.tex"))
    );
    for name in names(&files) {
        let out = project.out().display().to_string();
        let command = format!("mv {out}/discussion-run.tex {out}/discussion-{name}.tex");
        assert!(
            paper.left_out.iter().any(|note| note.ends_with(&command)),
            "{:?}",
            paper.left_out
        );
    }
}

#[test]
fn each_label_of_an_experiment_has_its_name() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let (files, _) = project.generate("sizes");
    let labels = labels(&files);
    assert!(labels.contains(&"tab:results-sizes"), "{labels:?}");
    assert!(!labels.contains(&"tab:results") && !labels.contains(&"fig:throughput-replicas"));
}

#[test]
fn outdated_generated_files_are_removed_and_the_authors_stay() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let (before, _) = project.generate("sizes");
    let directory = project.out().join("generated");
    for (from, to) in [
        ("sizes/throughput-replicas.pdf", "speed-2.pdf"),
        ("pieces.tex", "aliases.tex"),
    ] {
        fs::copy(directory.join(from), directory.join(to)).unwrap();
    }
    project.write("generated/mine.pdf", "%PDF-1.4");
    let (mut after, _) = project.generate("sizes");
    assert!(after.remove("mine.pdf").is_some());
    assert!(after.keys().eq(before.keys()), "{:?}", after.keys());
}

#[test]
fn only_one_generated_file_inputs_the_experiments() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let (mut files, _) = project.generate("sizes");
    files.retain(|_, text| text.contains("\\input{generated/experiment-sizes}"));
    assert!(files.keys().eq(["experiments.tex"]), "{:?}", files.keys());
}

#[test]
fn a_search_is_found_two_levels_below_a_directory() {
    let project = Project::new();
    sizes(project.root(), "all/sizes");
    let search = project.root().join("all/highest/replicas-3");
    for (path, bytes) in crate::files(&data("search")) {
        let copy = search.join(path.strip_prefix(data("search")).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::write(copy, bytes).unwrap();
    }
    assert_eq!(names(&project.generate("all").0), ["highest", "sizes"]);
}

#[test]
fn the_abstract_keeps_the_one_machine_and_says_what_differs() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let path = delays(project.root(), "delays").join("environment.json");
    let original: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    for (key, difference) in [
        ("version", "and 9.9.9)"),
        ("git_revision", "different builds"),
        ("kernel", "different machine configurations"),
    ] {
        let mut environment = original.clone();
        environment[key] = "9.9.9".into();
        fs::write(&path, environment.to_string()).unwrap();
        let text = &project.generate("sizes delays").0["abstract.tex"];
        assert!(
            text.contains("loopback") && text.contains(difference) && !text.contains("machines"),
            "{text}"
        );
    }
}
