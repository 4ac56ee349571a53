//! Writes a LaTeX project: `main.tex`, which belongs to the author, and the results below
//! `generated/`.
//!
//! `experiments/` divides the result directories. Those of the built-in suites answer the paper's
//! questions (`questions.rs`), and each other experiment gets a subsection of its own.

mod abstract_text;
mod conclusions;
mod conditions;
mod experiments;
mod floats;
mod latency;
mod latex;
mod macros;
mod method;
mod microbench;
mod questions;
mod replicas;
mod saturation;
mod speed;
mod typical_chat;
mod workloads;

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use telegraft_formats::results::Percentile;

use crate::input::data::Data;
use crate::lists::listed;
use crate::report::output::table::latex::escape::escape;
use crate::report::output::{own_files, values};
use crate::report::sections::left_out::Hidden;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary::{self, Summary};
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::report::wording::context::Context;
use crate::{AnalysisError, io_failure};
use experiments::subsection::{self, Experiment};
use experiments::{Input, Outline, Part, PartReport, main_system_context};
use floats::Labels;
use latex::GENERATED;
use questions::PaperSection;

const MAIN: &str = include_str!("main.tex");

/// The first line of each generated file.
const GENERATED_HEADER: &str =
    "% Written by `telegraft report --paper`, which replaces this file.\n";

const MISSING_VERSIONS_SECTION: &str = "main.tex lacks the section \"Before and after\". Add \\input{generated/versions-answer} to it, and the \
    same for versions-figure and versions-table.";

const MISSING_EXPERIMENTS: &str = "main.tex lacks \\input{generated/experiments}, so the experiments appear only at the end of \
    generated/threats. Add that line before the threats to validity.";

/// What was written.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Paper {
    /// Whether `main.tex` is new. One that was there is not changed.
    pub is_new: bool,
    /// The questions that the results do not answer.
    pub unanswered: Vec<&'static str>,
    /// Says which result directories gave the numbers. The method ends with the same words.
    pub origin: String,
    /// Says what was not read or not used.
    pub left_out: Vec<String>,
}

/// Writes the paper on the result directories `paths` into `out`, which is created if necessary.
///
/// # Errors
/// If the results cannot be read, a file cannot be written, or a file below `generated/` is not
/// from this function.
pub fn write_paper(paths: &[PathBuf], out: &Path) -> Result<Paper, AnalysisError> {
    write_paper_with(paths, &[], out)
}

/// Like [`write_paper`], with these percentiles in the table of response times.
pub fn write_paper_with(
    paths: &[PathBuf],
    percentiles: &[Percentile],
    out: &Path,
) -> Result<Paper, AnalysisError> {
    let (criterion, paths) = microbench::split_off(paths)?;
    let all_data = Data::read(&paths)?.with_percentiles(percentiles);
    all_data.check_readable()?;
    let outline = Outline::new(Input {
        data: &all_data,
        percentiles,
    })?;
    let questions = outline.questions.report();
    let reports: Vec<_> = outline.experiments.iter().map(Part::report).collect();
    let union = outline.union.as_ref().map(Part::report);
    let presented = union.as_ref().or(reports.first()).unwrap_or(&questions);
    let all_systems = Context::new(&all_data);
    let main_system = all_data.of_system(&all_data.subject);
    let results = Results {
        whole: &main_system_context(&all_systems, &main_system),
        all_systems: &all_systems,
        questions: &questions,
        presented,
        verdict: &summary::verdict(&presented.context),
        versions: Versions::find(&all_systems),
    };
    let mut experiments = subsection::experiments(&outline.names, &reports);
    let mut sections = questions::sections(&results, &experiments);
    claim_labels(&questions, &mut sections, &mut experiments);

    let (mut macros, mut notes) = values_and_notes(&results);
    macros += &macros::subject(results.whole);
    macros += &macros::sections(&sections, &experiments);
    macros += &macros::hypotheses(results.whole, &questions.context, &experiments);
    let mut files = files(&results, &sections, &experiments);
    let main = out.join("main.tex");
    if let Some(directory) = criterion {
        macros += &macros::switch(microbench::SWITCH);
        files.extend(microbench::files(directory)?);
        notes.push(microbench::advice(&main));
    } else {
        // The figures of an earlier call must not stay in the paper.
        files.push(tex_file("parts", ""));
    }
    files.push(tex_file("values", &macros));
    replace_generated(&out.join(GENERATED), &files)?;
    remove_earlier_experiments(&out.join(GENERATED), &files)?;
    let is_new = create_main(&main)?;
    notes.extend(discussion_notes(out, &experiments));

    // A configuration of a later directory may fit into no table.
    if questions.context.data.sources.len() > 1
        && let Some(hidden) = Hidden::find(&questions.context)
    {
        notes.push(format!(
            "The paper may leave out {hidden}. The report, without --paper, has them all."
        ));
    }
    // The author's file may be older than these sections.
    let template = fs::read_to_string(&main).unwrap_or_default();
    if results.versions.is_some() && !template.contains("versions-") {
        notes.push(MISSING_VERSIONS_SECTION.to_owned());
    }
    if !experiments.is_empty() && !template.contains("generated/experiment") {
        notes.push(MISSING_EXPERIMENTS.to_owned());
    }
    sections.retain(|section| section.lacks_results(&all_data.subject, &experiments));
    Ok(Paper {
        is_new,
        origin: method::origin(presented.context.data, !experiments.is_empty()),
        left_out: [
            all_data.failures(),
            all_data.read_warnings(),
            all_data.unused.clone(),
            notes,
        ]
        .concat(),
        unanswered: sections.iter().map(|section| section.name).collect(),
    })
}

/// The results of a paper, in the selections that its sections need.
struct Results<'r> {
    /// Everything that was read. Only the comparisons of systems and the macros use it.
    all_systems: &'r Context<'r>,
    /// The main system in all directories.
    whole: &'r Context<'r>,
    /// What the sections on the questions show.
    questions: &'r PartReport<'r>,
    /// What these sections and the experiments show together.
    presented: &'r PartReport<'r>,
    /// The verdict on all that is presented, so that it hides no violation by any of its systems.
    verdict: &'r ConsistencyVerdict,
    versions: Option<Versions<'r, 'r>>,
}

/// Makes the labels unique. A label stays with the first directory that has it, so adding a directory
/// changes no reference in the author's text.
fn claim_labels(
    questions: &PartReport<'_>,
    sections: &mut [PaperSection],
    experiments: &mut [Experiment<'_>],
) {
    let position = questions.directories.first().copied().unwrap_or(usize::MAX);
    let has_several = experiments.len() > 1 || !questions.directories.is_empty();
    let earlier =
        experiments.partition_point(|experiment| experiment.report.directories[0] < position);
    let (earlier, later) = experiments.split_at_mut(earlier);
    let mut labels = Labels::default();
    for experiment in earlier {
        experiment.claim_labels(&mut labels, has_several);
    }
    for section in sections {
        section.floats.claim_labels(&mut labels, "questions");
    }
    for experiment in later {
        experiment.claim_labels(&mut labels, has_several);
    }
}

/// Returns the macros for the numbers of all systems, and the notes on the other systems.
fn values_and_notes(results: &Results<'_>) -> (String, Vec<String>) {
    let others = results.all_systems.data.of_others();
    let mut notes: Vec<String> = others
        .map(|other| {
            let name = other.subject.name();
            format!("The paper uses {name} only in comparisons.")
        })
        .collect();
    if notes.is_empty() {
        let values = values::values(results.whole, &Summary::new(results.whole));
        return (values, notes);
    }
    let overall = Summary::new(results.all_systems);
    let main_verdict = summary::verdict(results.whole).headline.content();
    if overall.consistent == Some(false) && overall.verdict != main_verdict {
        notes.push(format!("The verdict on all systems: {}", overall.verdict));
    }
    (values::values(results.all_systems, &overall), notes)
}

/// Returns the names and contents of the generated texts and figures.
fn files(
    results: &Results<'_>,
    sections: &[PaperSection],
    experiments: &[Experiment<'_>],
) -> Vec<(String, Vec<u8>)> {
    let presented = results.presented;
    let method = method::method(
        presented,
        !experiments.is_empty(),
        results.versions.as_ref(),
    );
    let inputs: String = experiments.iter().map(Experiment::input).collect();
    // The `main.tex` of earlier versions gets the experiments through the threats.
    let threats = method::threats(&presented.context, results.questions, experiments) + &inputs;
    let aspects = experiments.iter().map(|experiment| {
        let heading = escape(&experiment.heading);
        format!("\\item {heading} (Section~{}).\n", experiment.reference())
    });
    let mut files = vec![
        tex_file("abstract", &abstract_text::latex(results, experiments)),
        tex_file("aspects", &aspects.collect::<String>()),
        tex_file("method", &method),
        tex_file("experiments", &inputs),
        tex_file("threats", &threats),
        tex_file("conclusions", &conclusions::latex(results, experiments)),
    ];
    for section in sections {
        let mut answer = section.answer_latex(presented.context.data, experiments);
        let mut tables = section.floats.tables_latex();
        // An author's `main.tex` includes only the answer of this section.
        if section.name == "systems" && !tables.is_empty() {
            answer.push('\n');
            answer += &std::mem::take(&mut tables);
        }
        let figures = section.floats.figures_latex();
        for (kind, text) in [("answer", answer), ("figure", figures), ("table", tables)] {
            files.push(tex_file(&format!("{}-{kind}", section.name), &text));
        }
        files.extend(section.floats.pdfs());
    }
    for experiment in experiments {
        files.push(tex_file(&experiment.file(), &experiment.latex()));
        files.extend(experiment.floats.pdfs());
    }
    files
}

fn tex_file(name: &str, text: &str) -> (String, Vec<u8>) {
    let content = format!("{GENERATED_HEADER}{text}");
    (format!("{name}.tex"), content.into_bytes())
}

/// Returns the names of the files in a directory that begin with `prefix` and end with `.tex`.
fn tex_files(directory: &Path, prefix: &str) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    names.retain(|name| name.starts_with(prefix) && name.ends_with(".tex"));
    names.sort();
    names
}

/// Names the author's discussions that are missing, and those that no experiment inputs.
fn discussion_notes(out: &Path, experiments: &[Experiment<'_>]) -> Vec<String> {
    let wanted: Vec<String> = experiments
        .iter()
        .map(Experiment::discussion_file)
        .collect();
    let written = tex_files(out, subsection::DISCUSSION_PREFIX);
    let missing = listed(wanted.iter().filter(|name| !written.contains(name)), "and");
    let unused = listed(written.iter().filter(|name| !wanted.contains(name)), "or");
    let mut notes = Vec::new();
    if !missing.is_empty() {
        notes.push(format!(
            "Discuss each experiment in a file beside main.tex: {missing}."
        ));
    }
    if !unused.is_empty() {
        notes.push(format!(
            "No experiment inputs {unused}. The command must name all result directories of the paper."
        ));
    }
    notes
}

/// Removes the generated subsections that are not among the `files`, because their numbers are outdated.
fn remove_earlier_experiments(
    directory: &Path,
    files: &[(String, Vec<u8>)],
) -> Result<(), AnalysisError> {
    for name in tex_files(directory, subsection::FILE_PREFIX) {
        let path = directory.join(&name);
        if files.iter().all(|(current, _)| *current != name) && has_header(&path) {
            fs::remove_file(&path).map_err(io_failure("remove", &path))?;
        }
    }
    Ok(())
}

fn has_header(path: &Path) -> bool {
    own_files::head(path).is_some_and(|head| head.starts_with(GENERATED_HEADER.trim_end()))
}

/// Replaces files in a directory. Fails before writing if one of them was not generated.
fn replace_generated(directory: &Path, files: &[(String, Vec<u8>)]) -> Result<(), AnalysisError> {
    for path in files.iter().map(|(name, _)| directory.join(name)) {
        if !has_header(&path) && !own_files::is_plot(&path) && fs::symlink_metadata(&path).is_ok() {
            return Err(AnalysisError::Foreign { path });
        }
    }
    fs::create_dir_all(directory).map_err(io_failure("make", directory))?;
    for (name, content) in files {
        let path = directory.join(name);
        let temporary = directory.join(format!(".{name}.new"));
        let written = fs::write(&temporary, content).and_then(|()| fs::rename(&temporary, &path));
        written.map_err(io_failure("write", &path))?;
    }
    Ok(())
}

/// Writes `main.tex` unless it exists. Returns whether the file was created.
fn create_main(path: &Path) -> Result<bool, AnalysisError> {
    match File::create_new(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        created => {
            let written = created.and_then(|mut file| {
                // Later calls never overwrite this file, so a partial one must not stay.
                file.write_all(MAIN.as_bytes())
                    .inspect_err(|_| drop(fs::remove_file(path)))
            });
            written.map_err(io_failure("write", path))?;
            Ok(true)
        }
    }
}
