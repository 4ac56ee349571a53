//! Writes a LaTeX project: `main.tex`, which belongs to the author, and the results below
//! `generated/`.
//!
//! `../outline/` divides the result directories. At most one experiment answers the paper's
//! questions (`roles.rs`, `questions.rs`), and each other one gets a subsection of its own.

mod abstract_text;
mod advice;
mod author;
mod conclusions;
mod conditions;
mod experiments;
mod floats;
mod generated;
mod key_comments;
mod latency;
mod latex;
mod macros;
mod method;
mod microbench;
mod questions;
mod replicas;
mod roles;
mod saturation;
mod speed;
mod statements;
mod typical_chat;
mod workloads;

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::iter::zip;
use std::path::Path;

use rayon::prelude::*;
use telegraft_formats::results::Percentile;

use crate::input::arguments::Arguments;
use crate::input::data::Data;
use crate::lists::present;
use crate::prose::{capitalized, text_if};
use crate::report::context::Context;
use crate::report::outline::names::Name;
use crate::report::outline::{Entry, Outline, Part, PartReport};
use crate::report::output::table::latex::escape::escape;
use crate::report::output::values::{self, Values};
use crate::report::sections::finding::Form;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary;
use crate::report::single_experiment::OwnReport;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::{AnalysisError, io_failure};
use author::{AuthorFiles, Manuscript};
use experiments::subsection::{self, Experiment};
use floats::Labels;
use generated::GeneratedFile;
use latex::GENERATED;
use questions::PaperSection;
use roles::BeforeAndAfter;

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
    let author = AuthorFiles::find(out);
    let outline = Outline::for_paper(&results_only, percentiles, &author.written())?;
    outline.whole.check_readable()?;
    let answering = roles::answering(&outline);
    let data = &*roles::whole(&outline, answering);
    let questions = roles::questions(&outline, answering, data);
    let contexts: Vec<Context<'_>> = outline.entries.par_iter().map(Entry::context).collect();
    let before_and_after = BeforeAndAfter::find(&outline, &contexts);
    let is_answering = |entry: &Entry| answering.is_some_and(|one| one.name.id == entry.name.id);
    let has_several = outline.experiments().count() > 1;
    let has_subsection = |entry: &&Entry| {
        let comparison = before_and_after.as_ref().filter(|_| has_several);
        !is_answering(entry) && !comparison.is_some_and(|one| one.replaces(entry, &author))
    };
    let with_subsection: Vec<&Entry> = outline.experiments().filter(has_subsection).collect();
    let union = experiments::union(&outline, &with_subsection, &data.subject);
    let reports = with_subsection.par_iter();
    let reports = reports.map(|entry| entry.part.experiment_report());
    let ((questions, reports), (union, all_systems)) = rayon::join(
        || rayon::join(|| questions.report(), || reports.collect::<Vec<_>>()),
        || (union.as_ref().map(Part::overview), Context::new(data)),
    );
    let presented = union.as_ref().or(reports.first()).unwrap_or(&questions);
    let comparisons = zip(&outline.entries, &contexts);
    let comparisons =
        comparisons.filter(|(entry, _)| is_answering(entry) || entry.has_attachments());
    let results = Results {
        main_system: &data.of_system(&data.subject),
        all_systems: &all_systems,
        comparisons: comparisons.map(|(_, context)| context).collect(),
        questions: &questions,
        presented,
        has_other_experiments: has_several || !reports.is_empty(),
        verdict: &summary::verdict(&presented.context),
        versions: before_and_after.map(|one| one.versions),
    };
    let names: Vec<&Name> = with_subsection.iter().map(|entry| &entry.name).collect();
    let mut experiments: Vec<_> = (&with_subsection, &reports)
        .into_par_iter()
        .map(|(entry, report)| Experiment::new(entry, report, &data.subject))
        .collect();
    let manuscript = Manuscript::read(&author, MAIN, &names);
    let mut sections = questions::sections(&results, &experiments);
    let ambiguous = assign_labels(&mut sections, &experiments);

    let own_reports = (&outline.entries, &contexts).into_par_iter();
    let own_reports: Vec<OwnReport> = own_reports
        .map(|(entry, context)| OwnReport::new(entry, context))
        .collect();
    let mut macros = numbers(
        &all_systems,
        &outline,
        &contexts,
        &own_reports,
        &mut experiments,
    );
    macros += &macros::subject(results.main_system);
    macros += &macros::sections(&sections, &experiments);
    macros += &macros::hypotheses(&questions.context, &experiments);
    macros += &text_if(criterion.is_some(), macros::switch(microbench::SWITCH));
    let mut files = texts_and_plots(&results, &sections, &experiments);
    key_comments::append(&mut files, &own_reports);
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
        advice::left_out(&outline, &questions),
        advice::on_other_systems(&results),
        advice::on_labels(&ambiguous),
        advice::on_author_files(&author, &names),
        advice::on_copies(&author, &manuscript, &names),
        advice::on_former_experiments(&former),
        present([criterion.map(|_| microbench::advice(&manuscript))]),
    ];
    sections.retain(|section| section.lacks_results(&data.subject, &experiments));
    Ok(Paper {
        is_new,
        origin: method::origin(presented.context.data, results.has_other_experiments),
        contents: advice::contents(data, answering, &questions, &experiments, &author),
        left_out: notes.concat(),
        unanswered: sections.iter().map(|section| section.name).collect(),
    })
}

/// The results of a paper, in the selections that its sections need.
struct Results<'r> {
    /// Everything that was read. Only the verdicts on consistency use it.
    all_systems: &'r Context<'r>,
    /// The main system in all directories.
    main_system: &'r Data,
    /// The experiments whose other systems have no subsection.
    comparisons: Vec<&'r Context<'r>>,
    /// What the sections on the questions show.
    questions: &'r PartReport<'r>,
    /// What these sections and the experiments show together.
    presented: &'r PartReport<'r>,
    /// Whether there are experiments that do not answer the questions.
    has_other_experiments: bool,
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

/// Returns the macros for the numbers of all systems. There is a context for each entry.
fn numbers(
    whole: &Context<'_>,
    outline: &Outline,
    contexts: &[Context<'_>],
    own_reports: &[OwnReport],
    experiments: &mut [Experiment<'_>],
) -> String {
    let has_prefixes = outline.entries.len() > 1 || !experiments.is_empty();
    let values = (&outline.entries, contexts).into_par_iter();
    let values = values.map(|(entry, context)| {
        let has_prefix = has_prefixes && entry.part.is_experiment();
        let prefix = has_prefix.then(|| entry.name.macro_prefix());
        Values::new(context, prefix, &entry.findings(context))
    });
    let all: Vec<Values<'_>> = values.collect();
    for (entry, values) in zip(&outline.entries, &all) {
        let mut experiments = experiments.iter_mut();
        if let Some(experiment) = experiments.find(|one| one.name.id == entry.name.id) {
            experiment.list_macros(values);
        }
    }
    let keyed: Vec<_> = own_reports.iter().map(OwnReport::keyed).collect();
    values::file(whole, &all, &keyed)
}

fn texts_and_plots(
    results: &Results<'_>,
    sections: &[PaperSection],
    experiments: &[Experiment<'_>],
) -> Vec<GeneratedFile> {
    let presented = results.presented;
    let method = method::method(
        presented,
        results.has_other_experiments,
        results.versions.as_ref(),
    );
    let inputs: String = experiments.iter().map(Experiment::input).collect();
    let inputs = experiments::input_commands() + &inputs;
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
    let mut files: Vec<GeneratedFile> = experiments
        .par_iter()
        .flat_map(|one| one.files(experiments))
        .collect();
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
