//! The paper's method and its threats to validity. Both cover all experiments.

use telegraft_formats::results::Environment;

use super::experiments::PartReport;
use super::experiments::subsection::Experiment;
use super::floats::table_float;
use super::latex::{list, paragraph, prose};
use super::workloads;
use crate::input::data::{Data, Source};
use crate::input::run::Run;
use crate::lists::{grouped_by, present};
use crate::number::sig3;
use crate::prose::{listed, span};
use crate::report::context::Context;
use crate::report::document::{Block, Cell, Table, TableId, Text};
use crate::report::sections::finding::Form;
use crate::report::sections::results::systems;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::{threats, warnings};
use crate::report::wording::audience::Audience;
use crate::report::wording::hosts::{self, describe_cpu};

/// Returns the threats to validity, and then the warnings without their references to a report. Of
/// several parts, each has its own warnings, because no result compares two parts.
pub(super) fn threats(
    presented: &Context<'_>,
    questions: &PartReport<'_>,
    exam: Option<&Experiment<'_>>,
    experiments: &[Experiment<'_>],
) -> String {
    let heading = |experiment: &Experiment<'_>| {
        let subject = experiment.subject(Form::Full, experiments);
        (
            format!("The results on {subject}"),
            experiment.optional_reference(),
        )
    };
    let mut parts = Vec::new();
    if !questions.directories.is_empty() {
        let data = questions.context.data;
        let title = match &data.runs[..] {
            runs if !runs.iter().all(Run::is_stress) => "The answers to the questions",
            _ if data.sources.iter().any(|source| source.runs == 0) => {
                "The results without a benchmark"
            }
            [_] => "The stress run",
            _ => "The stress runs",
        };
        // A thesis has the exam's section, and no questions.
        let (title, section) = match exam {
            Some(exam) => heading(exam),
            None => (title.to_owned(), String::new()),
        };
        parts.push((title, section, &questions.context));
    }
    for experiment in experiments {
        let (title, section) = heading(experiment);
        parts.push((title, section, experiment.context()));
    }
    let mut text = list(&threats::threats(presented));
    for (title, section, context) in &parts {
        let warnings = warnings::sentences(context, Audience::Examiner).join(" ");
        if parts.len() > 1 && !warnings.is_empty() {
            text += &format!("{}{section}. ", prose(&Text::emphasis(title)));
        }
        text += &paragraph(&Text::plain(warnings));
    }
    text
}

/// Names the machine and the build of each directory. Returns `None` if all have the same.
fn machines(data: &Data) -> Option<String> {
    let described = data.sources.iter().filter_map(|source| {
        let environment = source.environment.as_ref()?;
        let machine = match &source.testbed {
            Some(testbed) => hosts::one_line_description(testbed),
            None => format!(
                "a machine ({}, {}) with Telegraft {}",
                describe_cpu(environment),
                environment.file_system,
                environment.version
            ),
        };
        Some((machine, source.name.as_str()))
    });
    let by_machine = grouped_by(described, |(machine, _)| machine.clone());
    if by_machine.len() < 2 {
        return None;
    }
    let sentences = by_machine.iter().map(|same| {
        let (machine, _) = &same[0];
        let names = same.iter().map(|(_, name)| format!("“{name}”"));
        format!("The runs of {} used {machine}.", listed(names, "and"))
    });
    Some(sentences.collect::<Vec<_>>().join(" "))
}

/// Names the result directories, so that nobody takes another's measurements for their own.
pub(super) fn origin(data: &Data, has_experiments: bool) -> String {
    let named = |source: &Source| match &source.environment {
        Some(environment) => format!("{} ({})", source.name, environment.started_at),
        None => source.name.clone(),
    };
    let names: Vec<String> = data.sources.iter().map(named).collect();
    match &names[..] {
        [_, _, ..] if has_experiments => format!(
            "The numbers come from the directories {}.",
            listed(&names, "and")
        ),
        [first, others @ ..] if !others.is_empty() => format!(
            "The numbers come from the directory {first} and, for experiments that it lacks, from {}.",
            listed(others, "and")
        ),
        one => format!("The numbers come from the directory {}.", one.concat()),
    }
}

/// Describes the runs, the workloads and the machines.
pub(super) fn method(
    presented: &PartReport<'_>,
    has_experiments: bool,
    versions: Option<&Versions<'_, '_>>,
) -> String {
    let PartReport {
        context, document, ..
    } = presented;
    let sections = document.sections.iter();
    let mut paragraphs = Vec::new();
    for section in sections.filter(|section| section.anchor == "design") {
        for block in &section.blocks {
            if let Block::Paragraph(text) = block {
                paragraphs.push(paragraph(text));
            }
        }
    }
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
            *overview += &table_float(workloads);
        }
        *overview += "\n";
    }
    for (id, what) in [
        (TableId::Hosts, "the hosts"),
        (TableId::Environment, "the machine and the build"),
    ] {
        let name: &str = id.into();
        if let Some(table) = document.table(id) {
            let mut table = table.without_identities().into_owned();
            if id == TableId::Environment && has_experiments {
                shorten_environment(&mut table, context.data);
            }
            let table = table_float(table.for_readers());
            paragraphs.push(format!(
                "Table~\\ref{{tab:{name}}} describes {what}.\n\n{table}"
            ));
        }
    }
    if let Some(sentence) = systems::versions_sentence(&context.all()) {
        paragraphs.push(paragraph(&Text::plain(sentence)));
    }
    let versions = versions.map_or_default(|versions| {
        format!(
            " The comparison of two versions takes all its runs from the directory {}, whose report describes their machine and noise.",
            versions.directory()
        )
    });
    let origin = origin(context.data, has_experiments) + &versions;
    let machines = machines(context.data).filter(|_| has_experiments);
    paragraphs.concat() + &paragraph(&Text::plain(present([Some(origin), machines]).join(" ")))
}

/// Shortens the rows that have another value for each of several directories. The [`origin`] has the
/// start times.
fn shorten_environment(table: &mut Table, data: &Data) {
    if data.environments().count() < 2 {
        return;
    }
    let range = |us: fn(&Environment) -> f64| {
        let times_ms = data.environments().map(|machine| us(machine) / 1e3);
        span(times_ms, sig3).unwrap_or_default()
    };
    let fdatasync = format!(
        "p50 {} ms and p99 {} ms, by directory",
        range(|machine| machine.fdatasync.p50_us),
        range(|machine| machine.fdatasync.p99_us)
    );
    table.rows.retain(|row| row[0] != Cell::text("started"));
    for row in &mut table.rows {
        if row[0].shown().starts_with("fdatasync") {
            row[1] = Cell::with_numbers(&fdatasync);
        }
    }
}
