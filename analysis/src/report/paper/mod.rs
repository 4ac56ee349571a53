//! Writes a LaTeX project: `main.tex`, which belongs to the author, and the results below
//! `generated/`.
//!
//! `../outline/` divides the result directories. Those of the built-in suites answer the paper's
//! questions (`questions.rs`), and each other experiment gets a subsection of its own.

mod abstract_text;
mod advice;
mod author;
mod conclusions;
mod conditions;
mod experiments;
mod floats;
mod generated;
mod latency;
mod latex;
mod macros;
mod method;
mod microbench;
mod questions;
mod replicas;
mod saturation;
mod speed;
mod statements;
mod typical_chat;
mod workloads;

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use rayon::prelude::*;
use telegraft_formats::results::Percentile;

use crate::input::arguments::Arguments;
use crate::input::gather::Directories;
use crate::lists::{capitalized, present, text_if};
use crate::report::outline::{EntryKind, Outline, Part, PartReport, main_system_context, names};
use crate::report::output::table::latex::escape::escape;
use crate::report::output::values::{self, Values};
use crate::report::sections::finding::Form;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::report::wording::context::Context;
use crate::{AnalysisError, io_failure};
use author::{AuthorFiles, Manuscript};
pub(super) use conclusions::has_any as has_conclusion;
use experiments::subsection::{self, Experiment};
use floats::Labels;
use generated::GeneratedFile;
use latex::GENERATED;
use questions::PaperSection;

const MAIN: &str = include_str!("main.tex");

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
    /// A line for each experiment with its directories; none if no experiment has a subsection.
    pub contents: Vec<String>,
    /// Says what was not read or not used.
    pub left_out: Vec<String>,
}

/// Writes the paper on some result directories into `out`, which is created if necessary. The table
/// of response times shows these `percentiles`, or if there are none, the defaults.
///
/// # Errors
/// If the results cannot be read, a file cannot be written, or a file below `generated/` is not
/// from this function.
pub fn write_paper(
    arguments: &Arguments,
    percentiles: &[Percentile],
    out: &Path,
) -> Result<Paper, AnalysisError> {
    let (criterion, paths) = microbench::split_off(&arguments.paths)?;
    let results_only = Arguments {
        paths,
        ..arguments.clone()
    };
    // A host's name may reveal the author to a reviewer.
    let outline = Outline::read_with(&results_only, percentiles, Directories::with_numbered_hosts)?;
    let data = &*outline.whole;
    data.check_readable()?;
    let union = experiments::union(&outline);
    let reports = outline.experiments.par_iter().map(Part::experiment_report);
    let main_system = data.of_system(&data.subject);
    let of_parts = || {
        rayon::join(
            || outline.questions.report(),
            || reports.collect::<Vec<_>>(),
        )
    };
    let ((questions, reports), (union, all_systems, whole)) = rayon::join(of_parts, || {
        let all_systems = Context::new(data);
        let whole = main_system_context(&all_systems, &main_system);
        (union.as_ref().map(Part::overview), all_systems, whole)
    });
    let presented = union.as_ref().or(reports.first()).unwrap_or(&questions);
    let results = Results {
        whole: &whole,
        all_systems: &all_systems,
        questions: &questions,
        presented,
        verdict: &summary::verdict(&presented.context),
        versions: Versions::find(&all_systems),
    };
    let author = AuthorFiles::find(out);
    let names = names::names(data, &outline.experiments, &author.written());
    let mut experiments: Vec<_> = (&outline.experiments, &names, &reports)
        .into_par_iter()
        .map(|(part, name, report)| Experiment::new(part, name, report, &data.subject))
        .collect();
    let manuscript = Manuscript::read(&author, MAIN, &names);
    let mut sections = questions::sections(&results, &experiments);
    let ambiguous = assign_labels(&mut sections, &experiments);

    let mut macros = numbers(&all_systems, &outline, &mut experiments);
    macros += &macros::subject(results.whole);
    macros += &macros::sections(&sections, &experiments);
    macros += &macros::hypotheses(results.whole, &questions.context, &experiments);
    macros += &text_if(criterion.is_some(), macros::switch(microbench::SWITCH));
    let mut files = texts_and_plots(&results, &sections, &experiments);
    let former = manuscript.former_experiments(&names);
    files.extend(former.iter().copied().map(subsection::placeholder));
    files.push(GeneratedFile::tex("values", &macros));
    match criterion {
        Some(directory) => files.extend(microbench::files(directory)?),
        // The figures of an earlier call must not stay in the paper.
        None => files.push(GeneratedFile::tex("parts", "")),
    }
    generated::replace(&out.join(GENERATED), &files)?;
    let is_new = create_main(&out.join("main.tex"))?;

    let notes = [
        data.failures(),
        data.read_warnings(),
        advice::unused(&outline),
        data.ignored_names(),
        advice::on_named_criterion(arguments, criterion),
        advice::left_out(data, &outline, &questions),
        advice::on_other_systems(&results),
        advice::on_labels(&ambiguous),
        advice::on_author_files(&author, &names),
        advice::on_copies(&author, &manuscript, &names),
        advice::on_former_experiments(&former),
        advice::on_main(
            &manuscript,
            results.versions.is_some(),
            !experiments.is_empty(),
        ),
        present([criterion.map(|_| microbench::advice(&manuscript))]),
    ];
    sections.retain(|section| section.lacks_results(&data.subject, &experiments));
    Ok(Paper {
        is_new,
        origin: method::origin(presented.context.data, !experiments.is_empty()),
        contents: advice::contents(data, &questions, &experiments, &author),
        left_out: notes.concat(),
        unanswered: sections.iter().map(|section| section.name).collect(),
    })
}

/// The results of a paper, in the selections that its sections need.
struct Results<'r> {
    /// Everything that was read. Only the comparisons of systems use it.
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

/// Makes the labels of the questions' floats unique. Returns the labels that floats of two
/// experiments have.
fn assign_labels(sections: &mut [PaperSection], experiments: &[Experiment<'_>]) -> Vec<String> {
    let mut labels = Labels::default();
    let mut ambiguous = Vec::new();
    for (kind, name) in experiments.iter().flat_map(Experiment::labels) {
        if !labels.take(kind, &name) {
            ambiguous.push(format!("{}:{name}", kind.prefix()));
        }
    }
    for section in sections {
        section.floats.claim_labels(&mut labels);
    }
    ambiguous
}

/// Returns the macros for the numbers of all systems.
fn numbers(whole: &Context<'_>, outline: &Outline, experiments: &mut [Experiment<'_>]) -> String {
    let mut experiments = experiments.iter_mut();
    let mut all = Vec::new();
    for entry in &outline.entries {
        if entry.kind == EntryKind::Questions {
            all.push(Values::new(&entry.context(), None, &[]));
        } else if let Some(experiment) = experiments.next() {
            let report = experiment.report;
            all.push(match entry.kind {
                EntryKind::Comparison => experiment.list_values(&entry.context()),
                _ => experiment.list_values(&report.all_systems),
            });
        }
    }
    values::file(whole, &all)
}

fn texts_and_plots(
    results: &Results<'_>,
    sections: &[PaperSection],
    experiments: &[Experiment<'_>],
) -> Vec<GeneratedFile> {
    let presented = results.presented;
    let method = method::method(
        presented,
        !experiments.is_empty(),
        results.versions.as_ref(),
    );
    let inputs: String = experiments.iter().map(Experiment::input).collect();
    let aspects = experiments.iter().map(|experiment| {
        let subject = escape(&capitalized(&experiment.subject(Form::Full, experiments)));
        format!("\\item {subject} (Section~{}).\n", experiment.reference())
    });
    let mut texts: Vec<(String, String)> = [
        ("abstract", abstract_text::latex(results, experiments)),
        ("aspects", aspects.collect()),
        ("method", method),
        ("experiments", inputs),
        ("pieces", experiments::COMMANDS.to_owned()),
        (
            "threats",
            method::threats(&presented.context, results.questions, experiments),
        ),
        ("conclusions", conclusions::latex(results, experiments)),
    ]
    .map(|(name, text)| (name.to_owned(), text))
    .into();
    let mut files: Vec<GeneratedFile> =
        experiments.par_iter().flat_map(Experiment::files).collect();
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
            texts.push((format!("{}-{kind}", section.name), text));
        }
        files.extend(section.floats.pdfs());
    }
    for (name, text) in texts {
        files.push(GeneratedFile::tex(&name, &text));
    }
    files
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
