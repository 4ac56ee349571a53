//! Writes a LaTeX project: `main.tex`, which belongs to the author, and the results below
//! `generated/`.

mod abstract_text;
mod conclusions;
mod conditions;
mod latency;
mod microbench;
mod questions;
mod replicas;
mod saturation;
mod speed;
mod sweep;
mod typical_chat;
mod workloads;

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use telegraft_formats::results::Percentile;

use crate::input::data::{Data, Source};
use crate::input::system::Subject;
use crate::lists::{distinct, listed, present, text_if};
use crate::report::document::{Block, Document, Figure, Table, TableId, Text};
use crate::report::output::table::latex::escape;
use crate::report::output::{own_files, values};
use crate::report::sections::compose::compose;
use crate::report::sections::left_out::Hidden;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{actors, places, systems};
use crate::report::sections::summary::{self, Summary};
use crate::report::sections::{threats, warnings};
use crate::report::wording::audience::Audience;
use crate::report::wording::cells::numbered;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::report::wording::context::Context;
use crate::{AnalysisError, io_failure};
use conclusions::Conclusion;
use questions::PaperSection;

const MAIN: &str = include_str!("main.tex");

/// The directory of the files that each run of the command replaces.
const GENERATED: &str = "generated";

/// The first line of each of these files.
const GENERATED_HEADER: &str =
    "% Written by `telegraft report --paper`, which replaces this file.\n";

const MISSING_VERSIONS_SECTION: &str = "main.tex lacks the section \"Before and after\". Add \\input{generated/versions-answer} to it, and the \
    same for versions-figure and versions-table.";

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
    let mut data = all_data.of_system(&all_data.subject);
    // These notes are for the author, so the command prints them.
    data.unused.clear();
    // Only a comparison or sweep of systems and the macros see all results.
    let all_systems = Context::new(&all_data);
    let mut context = all_systems.part(&data);
    context.is_part_of_sweep = sweep::compares_systems(&all_systems);
    let mut summary = Summary::new(&context);
    let subject_verdict = summary.verdict.clone();
    let document = compose(&context, &summary);
    let versions = Versions::find(&all_systems);
    let versions = versions.as_ref();
    let overall_document;
    let (experiment, experiment_document) = if context.is_part_of_sweep {
        let overall = Summary::new(&all_systems);
        overall_document = compose(&all_systems, &overall);
        // The paper presents every system, so its verdict must not hide a violation by any of them.
        summary.verdict = overall.verdict;
        summary.consistent = overall.consistent;
        (&all_systems, &overall_document)
    } else {
        (&context, &document)
    };
    let mut sections = questions::sections(&context, &summary, &document, &all_systems, versions);
    if experiment.is_sweep() {
        sweep::show_only_results(experiment, experiment_document, &mut sections);
    }
    sections.iter_mut().for_each(PaperSection::finish);
    let mut notes: Vec<String> = all_data
        .of_others()
        .map(|other| {
            format!(
                "The paper uses {} only in comparisons.",
                other.subject.name()
            )
        })
        .collect();
    let values = if notes.is_empty() {
        values::values(&context, &summary)
    } else {
        let overall = Summary::new(&all_systems);
        if overall.consistent == Some(false) && overall.verdict != subject_verdict {
            notes.push(format!("The verdict on all systems: {}", overall.verdict));
        }
        values::values(&all_systems, &overall)
    };
    let answered = sections.iter().filter(|section| !section.answer.is_empty());
    let switches = answered.filter_map(|section| Some(define(section.switch?, "")));
    let mut macros = values + &subject_macros(&context) + &switches.collect::<String>();
    if places::has_sites(&context) {
        macros += &define("HasSites", "");
    }
    if !actors::verdicts(&context).is_empty() {
        macros += &define("HasActorControls", "");
    }
    if criterion.is_some() {
        macros += &define(microbench::SWITCH, "");
    }
    let verdict = summary::verdict(experiment);
    let mut texts = vec![
        ("values".to_owned(), macros),
        (
            "abstract".to_owned(),
            latex_abstract(&context, experiment, &verdict, versions),
        ),
        (
            "method".to_owned(),
            method(experiment, experiment_document, versions),
        ),
        ("threats".to_owned(), threats_section(experiment)),
        (
            "conclusions".to_owned(),
            conclusions_list(&conclusions::conclusions(&context, &verdict, versions))
                + &sweep::effects(experiment, experiment_document).unwrap_or_default(),
        ),
    ];
    let mut files = Vec::new();
    if let Some(directory) = criterion {
        files = microbench::files(directory)?;
        notes.push(microbench::advice(&out.join("main.tex")));
    } else {
        // The figures of an earlier call must not stay in the paper.
        texts.push(("parts".to_owned(), String::new()));
    }
    for section in &sections {
        let floats = figures(section).map(|(name, figure)| float(&name, figure));
        let mut answer = answer(section, &context);
        let mut tables = tables(section);
        // An author's `main.tex` includes only the answer of this section.
        if section.name == "systems" && !tables.is_empty() {
            answer.push('\n');
            answer += &std::mem::take(&mut tables);
        }
        texts.extend([
            (format!("{}-answer", section.name), answer),
            (format!("{}-figure", section.name), floats.collect()),
            (format!("{}-table", section.name), tables),
        ]);
        files.extend(
            figures(section).map(|(name, figure)| (format!("{name}.pdf"), figure.pdf.clone())),
        );
    }
    let texts = texts.into_iter();
    files.extend(texts.map(|(name, text)| {
        (
            format!("{name}.tex"),
            format!("{GENERATED_HEADER}{text}").into_bytes(),
        )
    }));
    replace_generated(&out.join(GENERATED), &files)?;
    let unanswered = sections.iter().filter(|section| {
        is_unanswered(section, &context)
            && section.switch.is_none()
            && section.command(&data.subject).is_some()
    });
    // A configuration of a later directory may fit into no table.
    if data.sources.len() > 1
        && let Some(hidden) = Hidden::find(&context)
    {
        notes.push(format!(
            "The paper may leave out {hidden}. The report, without --paper, has them all."
        ));
    }
    let main = out.join("main.tex");
    let is_new = create_main(&main)?;
    // The author's file may be older than this section.
    let has_section = fs::read_to_string(&main).is_ok_and(|text| text.contains("versions-"));
    if versions.is_some() && !has_section {
        notes.push(MISSING_VERSIONS_SECTION.to_owned());
    }
    Ok(Paper {
        is_new,
        origin: origin(experiment.data),
        left_out: [
            all_data.failures(),
            all_data.read_warnings(),
            all_data.unused.clone(),
            notes,
        ]
        .concat(),
        unanswered: unanswered.map(|section| section.name).collect(),
    })
}

fn is_unanswered(section: &PaperSection, context: &Context<'_>) -> bool {
    if section.name == "consistency" {
        return section.missing_evidence.is_some();
    }
    // A sweep's sections refer to their tables even if no run is valid.
    let mut groups = context.groups.iter();
    let has_results = groups.any(|group| !group.included_runs.is_empty());
    section.answer.is_empty() || (context.is_users_experiment() && !has_results)
}

/// Replaces files in a directory. Fails before writing if one of them was not generated.
fn replace_generated(directory: &Path, files: &[(String, Vec<u8>)]) -> Result<(), AnalysisError> {
    for path in files.iter().map(|(name, _)| directory.join(name)) {
        let has_mark = own_files::head(&path)
            .is_some_and(|head| head.starts_with(GENERATED_HEADER.trim_end()));
        if !has_mark && !own_files::is_plot(&path) && fs::symlink_metadata(&path).is_ok() {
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

fn prose(text: &Text) -> String {
    escape::marked_up(text.typeset().unmarked().spans())
}

fn paragraph(text: &Text) -> String {
    prose(text) + "\n\n"
}

fn list(items: &[Text]) -> String {
    match items {
        [] => String::new(),
        items => itemize(items.iter().map(prose)) + "\n",
    }
}

fn itemize(items: impl Iterator<Item = String>) -> String {
    let items: String = items.map(|item| format!("\\item {item}\n")).collect();
    format!("\\begin{{itemize}}\n{items}\\end{{itemize}}\n")
}

fn conclusions_list(conclusions: &[Conclusion]) -> String {
    let item = |conclusion: &Conclusion| {
        let evidence = [&conclusion.reasons[..], &conclusion.caveats]
            .concat()
            .join(" ");
        let lesson = prose(&Text::plain(&conclusion.lesson));
        let evidence = prose(&Text::plain(evidence));
        format!("\\textbf{{{lesson}}} {evidence}")
    };
    itemize(conclusions.iter().map(item))
}

/// Returns the threats to validity, and then the warnings without their references to a report.
fn threats_section(context: &Context<'_>) -> String {
    let warnings = warnings::sentences(context, Audience::Examiner);
    list(&threats::threats(context)) + &paragraph(&Text::plain(warnings.join(" ")))
}

/// Names the result directories, so that nobody takes another's measurements for their own.
fn origin(data: &Data) -> String {
    let named = |source: &Source| match &source.environment {
        Some(environment) => format!(
            "{} (host “{}”, {})",
            source.name, environment.host, environment.started_at
        ),
        None => source.name.clone(),
    };
    let names: Vec<String> = data.sources.iter().map(named).collect();
    match &names[..] {
        [first, others @ ..] if !others.is_empty() => format!(
            "The numbers come from the directory {first} and, for experiments that it lacks, from {}.",
            listed(others, "and")
        ),
        one => format!("The numbers come from the directory {}.", one.concat()),
    }
}

/// Returns the macros that tell `main.tex` its subject, and the version of Telegraft.
fn subject_macros(context: &Context<'_>) -> String {
    let environment = context.data.environments().next();
    let version = environment.map_or("unknown".to_owned(), |environment| {
        let revision = environment.git_revision.as_deref().unwrap_or("unknown");
        format!("{}, revision {revision:.12}", environment.version)
    });
    let switch = match context.data.subject {
        Subject::Telegraft => "IsTelegraft",
        Subject::Program(_) => "IsOwnProgram",
        Subject::Peer(_) => "IsOtherSystem",
    };
    let name = define("SubjectName", context.data.subject.name());
    let sweep = text_if(context.is_users_experiment(), define("IsSweep", ""));
    define("TelegraftVersion", &version) + &name + &define(switch, "") + &sweep
}

fn define(name: &str, text: &str) -> String {
    format!("\\newcommand{{\\{name}}}{{{}}}\n", escape::escape(text))
}

fn latex_abstract(
    context: &Context<'_>,
    experiment: &Context<'_>,
    verdict: &ConsistencyVerdict,
    versions: Option<&Versions<'_, '_>>,
) -> String {
    let texts = abstract_text::paragraphs(context, experiment, verdict, versions)
        .map(|text| paragraph(&text));
    format!(
        "\\begin{{abstract}}\n\\noindent {}\n\\end{{abstract}}\n",
        texts.concat().trim_end()
    )
}

/// Describes the runs, the workloads and the machines.
fn method(
    context: &Context<'_>,
    document: &Document,
    versions: Option<&Versions<'_, '_>>,
) -> String {
    let design = document
        .sections
        .iter()
        .filter(|section| section.anchor == "design");
    let paragraphs = design
        .flat_map(|section| &section.blocks)
        .filter_map(|block| match block {
            Block::Paragraph(text) => Some(paragraph(text)),
            _ => None,
        });
    let mut paragraphs: Vec<String> = paragraphs.collect();
    if let Some(overview) = paragraphs.first_mut() {
        *overview = format!("The experiments consist of {}\n", overview.trim_end());
        if let Some(seconds) = workloads::warmup_s(&context.all()) {
            *overview += &format!("Each trial follows a warm-up of {seconds}~s.\n");
        }
        if context.data.has_failed_runs() {
            *overview += "Further runs were planned, but failed; see the threats to validity.\n";
        }
        let workloads = workloads::table(context);
        if !workloads.is_empty() {
            // Reports have no such table, so it has no title of its own.
            *overview += "Table~\\ref{tab:workloads} describes the workloads.\n\\providecommand{\\WorkloadsCaption}{Workloads}\n\n";
            *overview += &workloads.latex_on_wide_page();
        }
        *overview += "\n";
    }
    for (id, what) in [
        (TableId::Hosts, "the hosts"),
        (TableId::Environment, "the machine and the build"),
    ] {
        let name: &str = id.into();
        if let Some(table) = document.table(id) {
            let table = table.for_readers().latex_on_wide_page();
            paragraphs.push(format!(
                "Table~\\ref{{tab:{name}}} describes {what}.\n\n{table}"
            ));
        }
    }
    if let Some(sentence) = systems::versions_sentence(&context.all()) {
        paragraphs.push(paragraph(&Text::plain(sentence)));
    }
    let versions = versions.map_or(String::new(), |versions| {
        format!(
            " The comparison of two versions takes all its runs from the directory {}, whose report describes their machine and noise.",
            versions.directory()
        )
    });
    paragraphs.concat() + &paragraph(&Text::plain(origin(context.data) + &versions))
}

fn answer(section: &PaperSection, context: &Context<'_>) -> String {
    let data = context.data;
    let is_users_experiment = context.is_users_experiment();
    let command = if is_users_experiment {
        None
    } else {
        section.command(&data.subject)
    };
    let with_advice = |missing_evidence: &str| match command {
        Some(_) if data.has_failed_runs() => paragraph(&Text::parse(&format!(
            "{missing_evidence} The experiment was either not planned, or is among the failed runs (see the threats to validity)."
        ))),
        Some(command) => paragraph(&Text::parse(&format!(
            "{missing_evidence} `{command}` measures this."
        ))),
        None => paragraph(&Text::parse(missing_evidence)),
    };
    if section.answer.is_empty() {
        if is_users_experiment {
            return paragraph(&Text::plain(sweep::NO_SEPARATE_RESULTS));
        }
        return with_advice("*These results do not answer this question.*");
    }
    let figures: Vec<_> = figures(section)
        .filter(|(_, figure)| !figure.is_blank())
        .map(|(name, _)| format!("\\ref{{fig:{name}}}"))
        .collect();
    let tables = section
        .tables
        .iter()
        .map(|table| format!("\\ref{{tab:{}}}", table.name));
    let float_count = figures.len() + section.tables.len();
    let named = |noun: &str, labels: Vec<String>| match labels.as_slice() {
        [] => None,
        [one] => Some(format!("{noun}~{one}")),
        several => Some(format!("{noun}s~{}", listed(several, "and"))),
    };
    let floats =
        present([named("Figure", figures), named("Table", tables.collect())]).join(" and ");
    let references = match float_count {
        0 => String::new(),
        1 => format!(" {floats} shows the measurements."),
        _ => format!(" {floats} show the measurements."),
    };
    let text: String = section.answer.iter().map(paragraph).collect();
    let missing_evidence = section.missing_evidence.map_or(String::new(), with_advice);
    let all_caveats = distinct(
        section
            .tables
            .iter()
            .flat_map(|table| table.caveats.clone()),
    );
    // A table with more rows may repeat a caveat, and add a sentence to it.
    let mut caveats = all_caveats.clone();
    caveats.retain(|caveat| {
        !all_caveats
            .iter()
            .any(|other| other != caveat && other.starts_with(caveat.as_str()))
    });
    let caveats = match caveats.join(" ").as_str() {
        "" => String::new(),
        all => "\n".to_owned() + &paragraph(&Text::parse("*Caveats.* ").then(Text::plain(all))),
    };
    format!(
        "{missing_evidence}{}{references}\n{}{caveats}",
        text.trim_end(),
        list(&section.details)
    )
}

fn tables(section: &PaperSection) -> String {
    let mut sources: Vec<String> = section
        .tables
        .iter()
        .map(Table::latex_on_wide_page)
        .collect();
    let label = |name: &String| label_without_float("table", &format!("tab:{name}"));
    let replaced = section.replaced_tables.iter().map(label);
    sources.insert(sources.len().min(1), replaced.collect());
    sources.extend(section.blank_tables.iter().map(label));
    sources.concat()
}

/// Keeps the label of an omitted float, because an author's text may refer to it. It gets the
/// current number of the `counter`, and not that of the section.
fn label_without_float(counter: &str, label: &str) -> String {
    format!(
        "{{\\expandafter\\edef\\csname @currentlabel\\endcsname{{\\the{counter}}}\\label{{{label}}}}}\n"
    )
}

/// Returns the figures of a section, with the names of their files and labels. Timelines have
/// names of their own, so that they shift no other's number.
fn figures(section: &PaperSection) -> impl Iterator<Item = (String, &Figure)> {
    let figures = section.figures.iter().enumerate();
    let timelines = section.timelines.iter().enumerate();
    figures
        .map(|(nth, figure)| (numbered(section.name, nth), figure))
        .chain(timelines.map(|(nth, figure)| (numbered("timeline", nth), figure)))
}

fn float(name: &str, figure: &Figure) -> String {
    if figure.is_blank() {
        return label_without_float("figure", &format!("fig:{name}"));
    }
    // A stress run has three rows for each replica.
    let width = if figure.name.starts_with("stress-") {
        0.72
    } else {
        0.62
    };
    format!(
        "\\begin{{figure}}[htbp]\n\\centering\n\
         \\includegraphics[width={width}\\linewidth,height=0.58\\textheight,keepaspectratio]{{{GENERATED}/{name}.pdf}}\n\
         \\caption{{{}. {}}}\n\\label{{fig:{name}}}\n\\end{{figure}}\n",
        escape::escape(&figure.title),
        escape::marked_up(figure.whole_caption().spans())
    )
}
