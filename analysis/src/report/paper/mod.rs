//! Writes a LaTeX project: `main.tex`, which belongs to the author, and the results below
//! `generated/`.
//!
//! `../outline/` divides the result directories. At most one experiment answers the paper's
//! questions (`roles.rs`, `questions.rs`), and each other one gets a subsection of its own.
//! `passages.rs` keeps the sections in which the author has written.

mod abstract_text;
mod advice;
mod author;
mod conclusions;
mod conditionals;
mod conditions;
mod experiments;
mod floats;
mod generated;
mod latency;
mod latex;
mod macros;
mod method;
mod microbench;
mod passages;
mod questions;
mod quotable;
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
use crate::input::system::Subject;
use crate::lists::present;
use crate::prose::{capitalized, listed, text_if};
use crate::report::context::Context;
use crate::report::document::Text;
use crate::report::outline::names::Name;
use crate::report::outline::{Entry, Outline, Part, PartReport};
use crate::report::output::table::latex::escape::escape;
use crate::report::output::values;
use crate::report::sections::finding::Form;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::{AnalysisError, io_failure};
use author::{AuthorFiles, Manuscript};
use conditionals::Switches;
use experiments::subsection::{self, Experiment};
use floats::Labels;
use generated::GeneratedFile;
use latex::GENERATED;
use passages::Kept;
use questions::PaperSection;
use quotable::Tables;
use roles::BeforeAndAfter;

const MAIN: &str = include_str!("main.tex");

/// Records that a document has an answer to a question. The `.aux` file tells its earlier pages.
const MARK_ANSWER: &str = "\\gdef\\TelegraftAnswers{}\
    \\immediate\\expandafter\\write\\csname @auxout\\endcsname{\\gdef\\string\\TelegraftAnswers{}}%\n";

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
/// If the results cannot be read, a file cannot be written, a file below `generated/` is not from
/// this function, or the main system would hide text of the author.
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
    let named_exam = answering.filter(|entry| entry.part.name.is_some());
    let has_pieces = !with_subsection.is_empty() || named_exam.is_some();
    let ((questions, reports), (union, all_systems, main_system)) = rayon::join(
        || rayon::join(|| questions.report(), || reports.collect::<Vec<_>>()),
        || {
            let overview = union.as_ref().map(Part::overview);
            (overview, Context::new(data), data.of_system(&data.subject))
        },
    );
    let presented = union.as_ref().or(reports.first()).unwrap_or(&questions);
    let comparisons = zip(&outline.entries, &contexts);
    let comparisons = comparisons.filter_map(|(entry, context)| {
        let own = (is_answering(entry) || entry.has_attachments()).then_some(context);
        context.comparison.as_deref().or(own)
    });
    let results = Results {
        main_system: &main_system,
        all_systems: &all_systems,
        comparisons: comparisons.collect(),
        questions: &questions,
        presented,
        has_other_experiments: has_several || !reports.is_empty(),
        has_other_subjects: (with_subsection.iter()).any(|entry| *entry.subject() != data.subject),
        verdict: &summary::verdict(&presented.context),
        versions: before_and_after.map(|one| one.versions),
    };
    let mut all: Vec<_> = (&with_subsection, &reports)
        .into_par_iter()
        .map(|(entry, report)| Experiment::new(entry, report, &data.subject))
        .collect();
    let named_exam = named_exam.map(|entry| (entry, entry.part.experiment_report()));
    if let Some((entry, report)) = &named_exam {
        all.push(Experiment::new(entry, report, &data.subject));
    }
    let shown: Vec<&PartReport<'_>> = reports.iter().chain([&questions]).collect();
    let ((mut sections, left_out), (tables, values)) = rayon::join(
        || {
            let sections = questions::sections(&results, &all[..with_subsection.len()]);
            (sections, advice::left_out(&outline, &questions))
        },
        || quotable::of_entries(&outline, &contexts, &shown, has_pieces),
    );
    for (entry, values) in zip(&outline.entries, &values) {
        if let Some(experiment) = all.iter_mut().find(|one| one.name.id == entry.name.id) {
            experiment.list_macros(values);
        }
    }
    let (experiments, exam) = all.split_at(with_subsection.len());
    let exam = exam.first();

    let names: Vec<&Name> = all.iter().map(|experiment| experiment.name).collect();
    let manuscript = Manuscript::read(&author, MAIN, &names);
    let ambiguous = assign_labels(&mut sections, experiments);
    let mut wanted = macros::sections(&sections, experiments);
    wanted.insert(macros::main_system(&data.subject));
    wanted.extend(macros::hypotheses(&questions.context, experiments));
    wanted.extend(criterion.map(|_| microbench::SWITCH.to_owned()));
    let kept = keep_passages(&manuscript, &wanted, &mut sections, data, out)?;

    let keyed: Vec<_> = tables.iter().map(Tables::keyed).collect();
    let (numbers, mut files) = rayon::join(
        || values::file(&all_systems, &values, &keyed),
        || {
            let mut files = texts_and_plots(&results, &sections, exam, experiments);
            files.par_extend(all.par_iter().flat_map(|one| one.files(&all)));
            for of_entry in &tables {
                of_entry.append_keys(&mut files);
            }
            files
        },
    );
    let mut macros = numbers.text;
    macros += &macros::subject(results.main_system);
    macros += &macros::define_switches(&kept.switches);
    files.push(list_of_subsections(&outline, exam, experiments));
    let former = manuscript.former_experiments(&names);
    files.extend(former.iter().copied().map(subsection::placeholder));
    files.push(GeneratedFile::tex("values", &macros));
    match criterion {
        Some(directory) => files.extend(microbench::files(directory)?),
        // The figures of an earlier call must not stay in the paper.
        None => {
            let notice = latex::paragraph(&Text::parse(questions::NO_RESULTS));
            let text = text_if(kept.switches.contains(microbench::SWITCH), notice);
            files.push(GeneratedFile::tex("parts", &text));
        }
    }
    generated::replace(&out.join(GENERATED), &files)?;
    let is_new = create_main(&out.join("main.tex"))?;

    let notes = [
        data.failures(),
        data.read_warnings(),
        advice::unused(&outline),
        data.ignored_names(),
        numbers.notes,
        advice::on_named_criterion(arguments, criterion),
        left_out,
        advice::on_other_systems(&results),
        advice::on_labels(&ambiguous),
        advice::on_passages(&kept, &sections, experiments),
        present([
            exam.map(|exam| advice::on_named_exam(exam.name)),
            advice::on_discussions(&author, experiments),
        ]),
        advice::on_author_files(&author, &names),
        advice::on_copies(&author, &manuscript, &names),
        advice::on_former_experiments(&former),
        present([criterion.map(|_| microbench::advice(&manuscript))]),
    ];
    sections.retain(|section| section.lacks_results(&data.subject, experiments));
    Ok(Paper {
        is_new,
        origin: method::origin(presented.context.data, results.has_other_experiments),
        contents: advice::contents(data, answering, &questions, experiments, &author),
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
    /// Whether a subsection is about another system than the main one.
    has_other_subjects: bool,
    /// The verdict on all that is presented, so that it hides no violation by any of its systems.
    verdict: &'r ConsistencyVerdict,
    versions: Option<Versions<'r, 'r>>,
}

impl Results<'_> {
    /// ⚠ The main system's verdict must not read as that of a system in a subsection.
    fn on_main_system(&self, verdict: &str) -> String {
        let system = match &self.main_system.subject {
            Subject::Telegraft => "Telegraft",
            subject => subject.name(),
        };
        text_if(self.has_other_subjects, format!("For {system}: ")) + verdict
    }
}

/// Returns the switches that show the author's text, and tells the sections that stay only for it.
fn keep_passages(
    manuscript: &Manuscript<'_>,
    wanted: &Switches,
    sections: &mut [PaperSection],
    whole: &Data,
    out: &Path,
) -> Result<Kept, AnalysisError> {
    let previous = macros::read_switches(&out.join(GENERATED).join("values.tex"));
    let kept = passages::keep(&manuscript.files, MAIN, wanted, previous.as_ref());
    let kept = kept.map_err(|lost| AnalysisError::HidesPassages {
        system: whole.subject.name().to_owned(),
        passages: listed(lost.iter().map(|passage| &passage.place), "and"),
    })?;
    let added: Vec<String> = kept.switches.difference(wanted).cloned().collect();
    for section in sections {
        section.is_kept = section.answer.is_empty() && section.is_shown_by(&added);
    }
    Ok(kept)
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

/// Inputs the subsections in the user's order. A document with the answers of the `exam` skips its subsection.
fn list_of_subsections(
    outline: &Outline,
    exam: Option<&Experiment<'_>>,
    experiments: &[Experiment<'_>],
) -> GeneratedFile {
    let mut text = experiments::input_commands();
    for entry in outline.experiments() {
        let is_this = |experiment: &&Experiment<'_>| experiment.name.id == entry.name.id;
        if let Some(experiment) = experiments.iter().find(is_this) {
            text += &format!("{}\n", experiment.input());
        } else if let Some(exam) = exam.filter(is_this) {
            text += &format!("\\ifdefined\\TelegraftAnswers\\else{}\\fi\n", exam.input());
        }
    }
    GeneratedFile::tex("experiments", &text)
}

fn texts_and_plots(
    results: &Results<'_>,
    sections: &[PaperSection],
    exam: Option<&Experiment<'_>>,
    experiments: &[Experiment<'_>],
) -> Vec<GeneratedFile> {
    let presented = results.presented;
    let method = method::method(
        presented,
        results.has_other_experiments,
        results.versions.as_ref(),
    );
    let aspects = experiments.iter().map(|experiment| {
        let subject = escape(&capitalized(&experiment.subject(Form::Full, experiments)));
        format!("\\item {subject} (Section~{}).\n", experiment.reference())
    });
    let texts = [
        ("abstract", abstract_text::latex(results, experiments)),
        ("aspects", aspects.collect()),
        ("method", method),
        ("pieces", experiments::COMMANDS.to_owned()),
        (
            "threats",
            method::threats(&presented.context, results.questions, exam, experiments),
        ),
        ("conclusions", conclusions::latex(results, experiments)),
    ];
    let of_section = |section: &PaperSection| {
        let mut answer = section.answer_latex(presented.context.data, experiments);
        if exam.is_some_and(|exam| exam.answered.contains(&section.name)) {
            answer.insert_str(0, MARK_ANSWER);
        }
        let mut tables = section.floats.tables_latex();
        // An author's `main.tex` includes only the answer of this section.
        if section.name == "systems" && !tables.is_empty() {
            answer.push('\n');
            answer += &std::mem::take(&mut tables);
        }
        let figures = section.floats.figures_latex();
        let texts = [("answer", answer), ("figure", figures), ("table", tables)];
        let tex = |(kind, text): (&str, String)| {
            GeneratedFile::tex(&format!("{}-{kind}", section.name), &text)
        };
        (section.floats.pdfs().collect(), texts.map(tex))
    };
    let (plots, section_texts): (Vec<Vec<_>>, Vec<_>) = sections.par_iter().map(of_section).unzip();
    let mut files: Vec<GeneratedFile> = plots.into_iter().flatten().collect();
    files.extend(texts.map(|(name, text)| GeneratedFile::tex(name, &text)));
    files.extend(section_texts.into_iter().flatten());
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
