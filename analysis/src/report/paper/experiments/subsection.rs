//! The subsection of one experiment. Its figures and tables are those of the experiment's report.

use super::description::Design;
use super::names::slug;
use super::{PartReport, description, question_floats};
use crate::lists::present;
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
    let is_replaced =
        |figure: &Figure| !timelines.is_empty() && figure.name.starts_with("timeline-");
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
        self.floats.claim_labels(labels, self.name);
    }

    /// Returns the first finding with its caveats, and the set-up. It is read without the subsection.
    pub(in crate::report::paper) fn result(&self) -> String {
        let finding = self.findings.first();
        let finding = finding.map_or(NO_FINDING.to_owned(), Finding::text);
        present([Some(finding), Design::new(self.context()).set_up]).join(" ")
    }

    /// Returns the caveats of the table of results.
    pub(in crate::report::paper) fn caveats(&self) -> Vec<String> {
        let results = self.floats.tables.first();
        results.map_or(Vec::new(), |table| table.caveats.clone())
    }

    /// Returns the name of the generated file, without its extension.
    pub(in crate::report::paper) fn file(&self) -> String {
        format!("experiment-{}", self.name)
    }

    pub(in crate::report::paper) fn input(&self) -> String {
        format!("\\input{{{GENERATED}/{}}}\n", self.file())
    }

    pub(in crate::report::paper) fn reference(&self) -> String {
        format!("\\ref{{sec:{}}}", self.file())
    }

    /// Returns the subsection. It appears once, however often it is input.
    pub(in crate::report::paper) fn latex(&self) -> String {
        let context = self.context();
        let file = self.file();
        let mut design = Design::new(context).sentences();
        design.push(directories_sentence(context.data, None));
        let mut findings = finding::paragraph(&self.findings);
        if findings.is_empty() {
            NO_FINDING.clone_into(&mut findings);
        }
        [
            format!("\\ifcsname {file}\\endcsname\\expandafter\\endinput\\fi\n"),
            format!("\\expandafter\\gdef\\csname {file}\\endcsname{{}}\n"),
            format!("\\subsubsection{{{}}}\n", escape(&self.heading)),
            format!("\\label{{sec:{file}}}\n"),
            paragraph(&Text::plain(design.join(" "))),
            paragraph(&Text::plain(findings)).trim_end().to_owned(),
            self.floats.references() + "\n",
            self.floats.caveats() + "\n",
            self.floats.figures_latex(),
            self.floats.tables_latex(),
            discussion(self.name),
        ]
        .concat()
    }
}

/// Inputs the author's discussion, or asks for it. This file is replaced, so it must have no gap to
/// fill.
fn discussion(name: &str) -> String {
    format!(
        "\n\\IfFileExists{{discussion-{name}.tex}}{{\\input{{discussion-{name}.tex}}}}{{\\par\\medskip\\noindent\n\
         \\fbox{{\\parbox{{\\dimexpr\\linewidth-2\\fboxsep-2\\fboxrule}}{{\\raggedright\\textbf{{To be written: Discussion.}}\n\
         Explain this result in the file \\texttt{{discussion-{name}.tex}}, beside \\texttt{{main.tex}}.}}}}\\par\\medskip}}\n"
    )
}
