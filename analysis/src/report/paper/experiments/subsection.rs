//! Writes the files of one experiment: `experiment-NAME.tex`, and its pieces in the directory `NAME/`.
//!
//! ⚠ Authors copy the former, so it has no measured value. No piece needs another, and none
//! depends on another experiment.

use super::pieces::{Piece, Pieces, is_timeline, lead};
use super::repetitions::{Stated, shared_notes};
use super::{PartReport, description, input_commands};
use crate::input::system::Subject;
use crate::lists::{distinct, present};
use crate::prose::{capitalized, listed, text_if, uncapitalized};
use crate::report::context::Context;
use crate::report::document::{Table, Text};
use crate::report::outline::Entry;
use crate::report::outline::names::Name;
use crate::report::output::table::latex::escape::escape;
use crate::report::output::values::Values;
use crate::report::paper::author::Role;
use crate::report::paper::floats::{
    Kind, caveats_paragraph, figure_float, references, table_float,
};
use crate::report::paper::generated::GeneratedFile;
use crate::report::paper::latex::{GENERATED, paragraph, prose};
use crate::report::paper::questions;
use crate::report::sections::finding::{self, Finding, Form, Suite};
use crate::report::sections::results::sweep;
use crate::report::sections::warnings;
use crate::report::wording::audience::Audience;

const INSTRUCTIONS: &str = "\
% To change the subsection, copy this file to the directory of main.tex, and edit the copy.
% The copy is never replaced, and its numbers stay current.
% You may remove any piece, and enable those that are comments. Each float's label follows its line.
";

/// Returns the subsection of an experiment that no longer exists: a box, so that the paper compiles.
pub(in crate::report::paper) fn placeholder(id: &str) -> GeneratedFile {
    let stem = format!("{}{id}", Role::Subsection.prefix());
    let text = format!(
        "{}\\ExperimentMissing{{{GENERATED}/{stem}}}\n",
        input_commands()
    );
    GeneratedFile::tex(&stem, &text)
}

/// An experiment of the paper.
pub(in crate::report::paper) struct Experiment<'r> {
    pub(in crate::report::paper) name: &'r Name,
    pub(in crate::report::paper) report: &'r PartReport<'r>,
    /// The names of the paper's questions that it could answer.
    pub(in crate::report::paper) answered: Vec<&'static str>,
    heading: String,
    stated: Stated,
    pieces: Pieces,
    /// Whether it is a built-in suite, whose further findings are not about its question.
    is_suite: bool,
    /// The system that was measured, unless it is the paper's main system.
    other_system: Option<&'r str>,
    findings: Vec<Finding>,
    /// The comments that list the macros of the findings' numbers.
    quoted_macros: String,
}

impl<'r> Experiment<'r> {
    pub(in crate::report::paper) fn new(
        Entry { name, .. }: &'r Entry,
        report: &'r PartReport<'r>,
        main_system: &Subject,
    ) -> Self {
        let other_system = match &report.context.data.subject {
            subject if subject == main_system => None,
            Subject::Telegraft => Some("Telegraft"),
            subject => Some(subject.name()),
        };
        let system = other_system.map_or_default(|system| format!(", for {system}"));
        let suite = Suite::of(&report.context);
        let topic = suite.map_or_else(
            || description::heading(&report.context),
            |suite| suite.question.to_owned(),
        );
        let stated = description::stated(&report.context);
        let sections = questions::on_measurements(report, true);
        let answered = sections.iter().filter(|section| !section.answer.is_empty());
        Experiment {
            name,
            report,
            answered: answered.map(|section| section.name).collect(),
            heading: topic + &system,
            pieces: Pieces::new(report, sections, &stated),
            stated,
            other_system,
            findings: finding::results(&report.context),
            is_suite: suite.is_some(),
            quoted_macros: String::new(),
        }
    }

    /// Lets the file of its finding list the macros of the numbers in it.
    pub(in crate::report::paper) fn list_macros(&mut self, values: &Values<'_>) {
        self.quoted_macros = values.quoted_macros();
    }

    pub(in crate::report::paper) fn context(&self) -> &Context<'_> {
        &self.report.context
    }

    /// Returns the findings with their caveats, for a text that quotes `all` experiments.
    pub(in crate::report::paper) fn findings_in(
        &self,
        form: Form,
        all: &[Experiment<'_>],
    ) -> String {
        let text = match self.quoted_in(form) {
            [] if all.is_empty() => "The experiment has no valid run.".to_owned(),
            [] => format!("{} has no valid run.", capitalized(&self.by_name())),
            findings => finding::paragraph_in(form, findings, &self.others(form, all)),
        };
        self.with_system(text)
    }

    /// Returns the sentences of the main finding, for an abstract that quotes `all` experiments.
    pub(in crate::report::paper) fn headline(&self, all: &[Experiment<'_>]) -> Vec<String> {
        let Some(main) = self.findings.first() else {
            return vec![self.findings_in(Form::Short, all)];
        };
        let mut sentences = main.standalone(&self.others(Form::Short, all));
        if self.needs_name(Form::Short, all) {
            sentences[0] = format!("In {}, {}", self.by_name(), uncapitalized(&sentences[0]));
        }
        sentences[0] = self.with_system(sentences[0].clone());
        sentences
    }

    pub(in crate::report::paper) fn is_on_main_system(&self) -> bool {
        self.other_system.is_none()
    }

    /// ⚠ Another system's result must not read as that of the main system.
    fn with_system(&self, text: String) -> String {
        match self.other_system {
            Some(system) => format!("For {system}: {text}"),
            None => text,
        }
    }

    /// The short form has only the main finding.
    pub(in crate::report::paper) fn quoted_in(&self, form: Form) -> &[Finding] {
        match form {
            Form::Full => &self.findings,
            Form::WithRatio if !self.is_suite => &self.findings,
            Form::WithRatio | Form::Short => &self.findings[..self.findings.len().min(1)],
        }
    }

    /// Returns the findings of the other experiments on the same system.
    fn others<'e>(&self, form: Form, all: &'e [Experiment<'_>]) -> Vec<&'e Finding> {
        all.iter()
            .filter(|other| other.name.id != self.name.id)
            .filter(|other| other.other_system == self.other_system)
            .flat_map(|other| other.quoted_in(form))
            .collect()
    }

    /// Tells the experiment from `all` others, in words that can follow "the results on". ⚠ Only
    /// the subsection has the heading, because its author may change that.
    pub(in crate::report::paper) fn subject(&self, form: Form, all: &[Experiment<'_>]) -> String {
        if self.needs_name(form, all) {
            self.by_name()
        } else {
            self.topics(form)
        }
    }

    fn needs_name(&self, form: Form, all: &[Experiment<'_>]) -> bool {
        let topics = self.topics(form);
        let is_alike =
            |other: &Experiment<'_>| other.name.id != self.name.id && other.topics(form) == topics;
        topics.is_empty() || all.iter().any(is_alike)
    }

    fn topics(&self, form: Form) -> String {
        listed(
            distinct(self.quoted_in(form).iter().map(Finding::topic)),
            "and",
        )
    }

    fn by_name(&self) -> String {
        format!("the experiment “{}”", self.name.readable)
    }

    pub(in crate::report::paper) fn input(&self) -> String {
        format!("\\input{{{GENERATED}/{}}}", self.name.subsection())
    }

    pub(in crate::report::paper) fn reference(&self) -> String {
        format!("\\ref{{sec:{}}}", self.name.subsection())
    }

    /// Prints ` (Section 2.3)`, or nothing in a document that lacks the subsection.
    pub(in crate::report::paper) fn optional_reference(&self) -> String {
        let label = format!("sec:{}", self.name.subsection());
        format!("\\ifcsname r@{label}\\endcsname{{}} (Section~\\ref{{{label}}})\\fi{{}}")
    }

    /// Returns the kind and the name of each float's label.
    pub(in crate::report::paper) fn labels(&self) -> impl Iterator<Item = (Kind, String)> {
        let Pieces { figures, tables } = &self.pieces;
        let figures = figures.iter().map(|one| (Kind::Figure, self.label(one)));
        figures.chain(tables.iter().map(|one| (Kind::Table, self.label(one))))
    }

    /// Returns the name of a float's label: `results-link-delay` for `tab:results-link-delay`.
    fn label<T>(&self, piece: &Piece<T>) -> String {
        format!("{}-{}", piece.stem, self.name.id)
    }

    /// Returns the path by which LaTeX finds a piece.
    fn path(&self, file: &str) -> String {
        format!("{GENERATED}/{}/{file}", self.name.id)
    }

    /// Returns its files in a paper with `all` experiments.
    pub(in crate::report::paper) fn files(&self, all: &[Experiment<'_>]) -> Vec<GeneratedFile> {
        let directory = &self.name.id;
        let lead_tables: Vec<_> = lead(&self.pieces.tables).collect();
        let lead_figures: Vec<_> = lead(&self.pieces.figures).collect();
        let shared = shared_notes(&lead_tables, &lead_figures);
        let caveats = lead_tables.iter().flat_map(|table| table.caveats.clone());
        let caveats = distinct(caveats.chain(shared.clone()));
        let mut stated = self.stated.clone();
        stated.sentences.extend(shared);
        let finding = stated.shortened(&Text::plain(self.findings_in(Form::Full, &[])));
        let finding = format!(
            "{}{}\n\n{}",
            prose(&finding),
            self.references(),
            self.quoted_macros
        );
        // The piece with the caveats exists even without any, so that a copy gets those of a later
        // measurement.
        let mut texts = vec![
            (
                "description".to_owned(),
                paragraph(&Text::plain(self.description())),
            ),
            ("finding".to_owned(), finding),
            (
                "caveats".to_owned(),
                self.warnings() + &caveats_paragraph(&caveats),
            ),
        ];
        let mut lines: String = texts
            .iter()
            .map(|(file, _)| self.line(file) + "\n")
            .collect();
        let mut files = Vec::new();
        for piece in &self.pieces.figures {
            let Piece { stem, float, .. } = piece;
            let mut figure = float.clone();
            stated.shorten_figure(&mut figure);
            let text = figure_float(&self.label(piece), &self.path(stem), &figure);
            texts.push((self.add_line(&mut lines, Kind::Figure, piece), text));
            files.push(GeneratedFile::plot(&format!("{directory}/{stem}"), float));
        }
        for piece in &self.pieces.tables {
            let text = self.table(piece, &stated, &caveats);
            texts.push((self.add_line(&mut lines, Kind::Table, piece), text));
        }
        for (file, text) in texts {
            files.push(GeneratedFile::tex(&format!("{directory}/{file}"), &text));
        }
        files.push(GeneratedFile::tex(
            &self.name.subsection(),
            &self.subsection(&lines, all),
        ));
        files
    }

    /// Returns the paragraph with the warnings of its own report. A thesis may lack the abstract and
    /// the threats, which have them too.
    fn warnings(&self) -> String {
        let mut all = present([warnings::draft(self.context())]);
        all.extend(warnings::sentences(self.context(), Audience::Examiner));
        let text = Text::parse("*Warnings.* ").then(Text::plain(all.join(" ")));
        text_if(!all.is_empty(), paragraph(&text))
    }

    /// Refers to each of its floats that the author shows.
    fn references(&self) -> String {
        let Pieces { figures, tables } = &self.pieces;
        let figures = figures.iter().filter(|one| !one.float.is_blank());
        let figures = figures.map(|one| (Kind::Figure, self.label(one)));
        references(figures.chain(tables.iter().map(|one| (Kind::Table, self.label(one)))))
    }

    /// Adds the line of a float to the subsection, and returns the float's file: `table-results`.
    fn add_line<T>(&self, lines: &mut String, kind: Kind, piece: &Piece<T>) -> String {
        let file = format!("{}-{}", kind.counter(), piece.stem);
        let line = text_if(piece.is_optional, "% ") + &self.line(&file);
        *lines += &format!("{line} % {}:{}\n", kind.prefix(), self.label(piece));
        file
    }

    fn line(&self, file: &str) -> String {
        format!("\\ExperimentPiece{{{}}}", self.path(file))
    }

    fn subsection(&self, pieces: &str, all: &[Experiment<'_>]) -> String {
        let mut heading = self.heading.clone();
        if all.iter().filter(|one| one.heading == heading).count() > 1 {
            heading += &format!(" ({})", self.name.unique_readable());
        }
        let discussions = self.name.discussions().into_iter();
        let discussions: String = discussions
            .map(|file| format!("\\ExperimentDiscussion{{{file}}}\n"))
            .collect();
        format!(
            "{INSTRUCTIONS}{}\\ExperimentBegin{{{}}}\n\
             \\ExperimentHeading{{{}}}\n\\label{{sec:{}}}\n{pieces}{discussions}",
            input_commands(),
            self.name.id,
            escape(&heading),
            self.name.subsection()
        )
    }

    fn description(&self) -> String {
        let mut sentences = description::design(self.context());
        sentences.extend(self.stated.sentences.clone());
        sentences.extend(self.missing_timelines());
        sentences.join(" ")
    }

    /// Says so if configurations lack their timeline, because only some runs keep their seconds.
    fn missing_timelines(&self) -> Option<String> {
        let groups = sweep::groups(self.context());
        let with_faults = groups.iter().filter(|group| group.has_faults()).count();
        let figures = lead(&self.pieces.figures);
        let drawn = figures.filter(|figure| is_timeline(figure)).count();
        (1..with_faults).contains(&drawn).then(|| {
            format!("The timelines show {drawn} of the {with_faults} configurations with faults.")
        })
    }

    /// A table brings those of its caveats that are not among the subsection's `caveats`.
    fn table(&self, piece: &Piece<Table>, stated: &Stated, caveats: &[String]) -> String {
        let mut table = piece.float.clone();
        // The title comes from the name.
        table.own_title = Some(table.title().to_owned());
        table.name = self.label(piece);
        table.caveats.retain(|caveat| !caveats.contains(caveat));
        stated.shorten_table(&mut table);
        caveats_paragraph(&table.caveats) + &table_float(table)
    }
}
