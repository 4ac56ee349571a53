//! The subsection of one experiment. Its figures and tables are those of the experiment's report.

use super::description::Design;
use super::names::slug;
use super::{PartReport, description, question_floats};
use crate::lists::{present, text_if};
use crate::report::document::{Block, Figure, Table, TableId, Text};
use crate::report::output::table::latex::escape::escape;
use crate::report::paper::floats::{Floats, Labels, NamedFigure, numbered_figures};
use crate::report::paper::latex::{GENERATED, paragraph};
use crate::report::paper::method::directories_sentence;
use crate::report::paper::questions;
use crate::report::sections::finding::{self, Finding};
use crate::report::sections::over_time;
use crate::report::sections::results::{faults, sweep};
use crate::report::wording::caveats;
use crate::report::wording::context::Context;

/// Begins the name of an experiment's generated file.
pub(in crate::report::paper) const FILE_PREFIX: &str = "experiment-";

/// Begins the name of the author's file on an experiment.
pub(in crate::report::paper) const DISCUSSION_PREFIX: &str = "discussion-";

const NO_FINDING: &str = "The experiment has no valid run.";

/// An experiment of the paper.
pub(in crate::report::paper) struct Experiment<'r> {
    /// Names its files and labels.
    pub(in crate::report::paper) name: &'r str,
    pub(in crate::report::paper) report: &'r PartReport<'r>,
    pub(in crate::report::paper) heading: String,
    pub(in crate::report::paper) floats: Floats,
    findings: Vec<Finding>,
}

/// Returns an experiment for each name and report.
pub(in crate::report::paper) fn experiments<'r>(
    names: &'r [String],
    reports: &'r [PartReport<'r>],
) -> Vec<Experiment<'r>> {
    let headings: Vec<String> = reports
        .iter()
        .map(|report| description::heading(&report.context))
        .collect();
    let mut experiments = Vec::new();
    for ((name, report), heading) in names.iter().zip(reports).zip(&headings) {
        let is_unique = headings.iter().filter(|other| *other == heading).count() == 1;
        let mut floats = Floats::new(figures(report), tables(report));
        floats.match_report(report);
        experiments.push(Experiment {
            name,
            report,
            heading: if is_unique {
                heading.clone()
            } else {
                format!("{heading} ({name})")
            },
            floats,
            findings: finding::findings(&report.context),
        });
    }
    experiments
}

/// Returns the timelines of the configurations with faults, and the report's other lead plots.
fn figures(report: &PartReport<'_>) -> Vec<NamedFigure> {
    let timelines = over_time::all_fault_timelines(&report.context);
    let is_replaced = |figure: &Figure| !timelines.is_empty() && is_timeline(figure);
    let lead = report.document.lead.iter().filter_map(|block| match block {
        Block::Figure(figure) if !is_replaced(figure) => Some(NamedFigure {
            name: slug(&figure.name),
            figure: figure.clone(),
        }),
        _ => None,
    });
    let lead: Vec<NamedFigure> = lead.collect();
    [numbered_figures("timeline", timelines), lead].concat()
}

fn is_timeline(figure: &Figure) -> bool {
    figure.name.starts_with("timeline-")
}

fn tables(report: &PartReport<'_>) -> Vec<Table> {
    let context = &report.context;
    let table = |id| report.document.table(id).map(Table::brief);
    // The probes of a search are no sweep, and some are meant to be overloaded.
    if let Some(capacity) = table(TableId::Capacity) {
        return vec![capacity];
    }
    let mut results = table(TableId::Results).or_else(|| questions::summary_table(report));
    if let Some(results) = &mut results {
        results.caveats = caveats_of(context);
    }
    let mut tables = present([results]);
    let ids = [TableId::Saturation, TableId::Effects, TableId::Delivery];
    tables.extend(ids.into_iter().filter_map(table));
    tables.extend(questions::elections_table(&report.document));
    tables.extend(faults::for_paper(context));
    tables.extend(table(TableId::Maintenance));
    tables
}

fn caveats_of(context: &Context<'_>) -> Vec<String> {
    let groups = sweep::groups(context);
    let mut caveats = caveats::sentences(context, &groups);
    caveats.extend(caveats::delayed_ack(&groups));
    caveats
}

impl Experiment<'_> {
    pub(in crate::report::paper) fn context(&self) -> &Context<'_> {
        &self.report.context
    }

    /// Completes the floats, and names them. With `is_one_of_several`, the titles of its tables name
    /// the experiment, because a table may float away from its subsection.
    pub(in crate::report::paper) fn claim_labels(
        &mut self,
        labels: &mut Labels,
        is_one_of_several: bool,
    ) {
        question_floats::take_over(&mut self.floats, self.report, labels);
        if is_one_of_several {
            for table in &mut self.floats.tables {
                table.own_title = Some(format!("{} ({})", table.title(), self.name));
            }
        }
        // Each float also gets a label that does not depend on the order of the experiments.
        let plots = self.floats.figures.iter().map(|named| {
            if is_timeline(&named.figure) {
                named.name.clone()
            } else {
                slug(&named.figure.name)
            }
        });
        let plots: Vec<String> = plots.collect();
        let tables: Vec<String> = self
            .floats
            .tables
            .iter()
            .map(|table| table.name.clone())
            .collect();
        self.floats.claim_labels(labels, self.name);
        self.floats.add_aliases(labels, &plots, &tables, self.name);
    }

    /// Returns the first `count` findings with their caveats, and the set-up. The text is read without
    /// the subsection.
    pub(in crate::report::paper) fn result(&self, count: usize) -> String {
        let set_up = Design::new(self.context()).set_up;
        present([Some(self.findings_text(count)), set_up]).join(" ")
    }

    fn findings_text(&self, count: usize) -> String {
        match &self.findings[..count.min(self.findings.len())] {
            [] => NO_FINDING.to_owned(),
            findings => finding::paragraph(findings),
        }
    }

    /// Returns the name of the author's file with the discussion.
    pub(in crate::report::paper) fn discussion_file(&self) -> String {
        format!("{DISCUSSION_PREFIX}{}.tex", self.name)
    }

    /// Returns the caveats of the table of results.
    pub(in crate::report::paper) fn caveats(&self) -> Vec<String> {
        let results = self.floats.tables.first();
        results.map_or(Vec::new(), |table| table.caveats.clone())
    }

    /// Returns the name of the generated file, without its extension.
    pub(in crate::report::paper) fn file(&self) -> String {
        format!("{FILE_PREFIX}{}", self.name)
    }

    pub(in crate::report::paper) fn input(&self) -> String {
        format!("\\input{{{GENERATED}/{}}}\n", self.file())
    }

    pub(in crate::report::paper) fn reference(&self) -> String {
        format!("\\ref{{sec:{}}}", self.file())
    }

    /// Says so if configurations lack their timeline, because only some runs keep their seconds.
    fn missing_timelines(&self) -> String {
        let groups = sweep::groups(self.context());
        let with_faults = groups.iter().filter(|group| group.has_faults()).count();
        let figures = self.floats.figures.iter();
        let drawn = figures.filter(|named| is_timeline(&named.figure)).count();
        text_if(
            (1..with_faults).contains(&drawn),
            format!(" The timelines show {drawn} of the {with_faults} configurations with faults."),
        )
    }

    /// Returns the subsection. It appears once, however often it is input.
    pub(in crate::report::paper) fn latex(&self) -> String {
        let context = self.context();
        let file = self.file();
        let mut design = Design::new(context).sentences();
        design.push(directories_sentence(context.data, None));
        let findings = self.findings_text(usize::MAX);
        [
            format!("\\ifcsname {file}\\endcsname\\expandafter\\endinput\\fi\n"),
            format!("\\expandafter\\gdef\\csname {file}\\endcsname{{}}\n"),
            format!("\\subsubsection{{{}}}\n", escape(&self.heading)),
            format!("\\label{{sec:{file}}}\n"),
            paragraph(&Text::plain(design.join(" "))),
            paragraph(&Text::plain(findings)).trim_end().to_owned(),
            self.floats.references() + &self.missing_timelines() + "\n",
            self.floats.caveats() + "\n",
            self.floats.figures_latex(),
            self.floats.tables_latex(),
            discussion(&self.discussion_file()),
        ]
        .concat()
    }
}

/// Inputs the author's discussion, or asks for it. This file is replaced, so it must have no gap to
/// fill.
fn discussion(file: &str) -> String {
    format!(
        "\n\\ifdefined\\placefloats\\placefloats\\fi\n\\IfFileExists{{{file}}}{{\\input{{{file}}}}}{{\\par\\medskip\\noindent\n\
         \\fbox{{\\parbox{{\\dimexpr\\linewidth-2\\fboxsep-2\\fboxrule}}{{\\raggedright\\textbf{{To be written: Discussion.}}\n\
         Explain this result in the file \\texttt{{{file}}}, beside \\texttt{{main.tex}}.}}}}\\par\\medskip}}\n"
    )
}
