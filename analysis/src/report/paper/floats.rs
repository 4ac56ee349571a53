//! The figures and tables of one section of the paper, with their labels and files.

use std::collections::HashSet;

use super::experiments::PartReport;
use super::generated::GeneratedFile;
use super::latex::{GENERATED, paragraph};
use crate::lists::distinct;
use crate::prose::{capitalized, join_non_empty, listed, text_if};
use crate::report::document::{Document, Figure, Table, Text};
use crate::report::output::table::latex::{escape, macro_name};
use crate::report::wording::cells::{count_equal_faults, numbered};

/// A figure with the name of its file and its label.
#[derive(Clone)]
pub(super) struct NamedFigure {
    pub(super) name: String,
    pub(super) figure: Figure,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    Figure,
    Table,
}

impl Kind {
    /// Begins the labels of such floats.
    pub(super) fn prefix(self) -> &'static str {
        match self {
            Kind::Figure => "fig",
            Kind::Table => "tab",
        }
    }

    pub(super) fn counter(self) -> &'static str {
        match self {
            Kind::Figure => "figure",
            Kind::Table => "table",
        }
    }
}

/// Names the figures `name`, `name-2`, and so on.
pub(super) fn numbered_figures(name: &str, figures: Vec<Figure>) -> Vec<NamedFigure> {
    let named = |(nth, figure)| NamedFigure {
        name: numbered(name, nth),
        figure,
    };
    figures.into_iter().enumerate().map(named).collect()
}

#[derive(Default)]
pub(super) struct Floats {
    pub(super) figures: Vec<NamedFigure>,
    pub(super) tables: Vec<Table>,
    /// The names of tables without a value. Their labels refer to the last table.
    blank_tables: Vec<String>,
}

impl Floats {
    pub(super) fn new(figures: Vec<NamedFigure>, tables: Vec<Table>) -> Floats {
        let mut floats = Floats {
            figures,
            ..Floats::default()
        };
        for table in tables {
            floats.add_table(table);
        }
        floats
    }

    /// Typesets a table. Of a blank one, only the label remains.
    pub(super) fn add_table(&mut self, mut table: Table) {
        if table.is_empty() {
            return;
        }
        // The method has the workloads and the machine.
        table.conditions.clear();
        if let Some(at) = table.position("transport") {
            table.columns[at] = table.columns[at]
                .clone()
                .labelled(&[("http", "HTTP"), ("websocket", "WebSocket")]);
        }
        let table = table.for_readers();
        if table.is_blank() {
            self.blank_tables.push(table.name);
        } else {
            self.tables.push(table);
        }
    }

    /// Makes the floats as complete as the report's, and names their faults as the report does.
    pub(super) fn match_report(&mut self, report: &PartReport<'_>) {
        self.add_all_parts(&report.document);
        for table in &mut self.tables {
            count_equal_faults(&report.context, table);
            *table = table.for_readers();
        }
    }

    /// Adds the other parts of each plot that the report has split.
    fn add_all_parts(&mut self, document: &Document) {
        let plots = document.figures();
        let mut complete = Vec::new();
        for first in &self.figures {
            complete.push(first.clone());
            for nth in 1.. {
                let name = numbered(&first.figure.name, nth);
                let Some(&part) = plots.iter().find(|plot| plot.name == name) else {
                    break;
                };
                if self.figures.iter().all(|named| named.figure.name != name) {
                    complete.push(NamedFigure {
                        name: format!("{}-part-{}", first.name, nth + 1),
                        figure: part.clone(),
                    });
                }
            }
        }
        self.figures = complete;
    }

    /// Appends `-questions` to each name that is taken.
    pub(super) fn claim_labels(&mut self, labels: &mut Labels) {
        let suffix = "questions";
        for named in &mut self.figures {
            named.name = labels.claim(Kind::Figure, &named.name, suffix);
        }
        for table in &mut self.tables {
            // The title comes from the name.
            table.own_title = Some(table.title().to_owned());
            table.name = labels.claim(Kind::Table, &table.name, suffix);
        }
        self.blank_tables
            .retain(|name| labels.take(Kind::Table, name));
    }

    /// Returns the paragraph with the caveats of the tables. It is empty without caveats.
    pub(super) fn caveats(&self) -> String {
        let caveats = self.tables.iter().flat_map(|table| table.caveats.clone());
        caveats_paragraph(&distinct(caveats))
    }

    /// Returns the references to all floats, for the end of the text before them.
    pub(super) fn references(&self) -> String {
        let figures = self.figures.iter().filter(|named| !named.figure.is_blank());
        let figures = figures.map(|named| (Kind::Figure, named.name.clone()));
        let tables = self
            .tables
            .iter()
            .map(|one| (Kind::Table, one.name.clone()));
        references(figures.chain(tables))
    }

    pub(super) fn figures_latex(&self) -> String {
        let figures = self.figures.iter();
        figures
            .map(|named| float(&named.name, &named.figure))
            .collect()
    }

    pub(super) fn tables_latex(&self) -> String {
        let tables = self.tables.iter().cloned().map(table_float);
        let blank = self.blank_tables.iter();
        tables
            .chain(blank.map(|name| omitted(Kind::Table, name)))
            .collect()
    }

    pub(super) fn pdfs(&self) -> impl Iterator<Item = GeneratedFile> {
        let figures = self.figures.iter();
        figures.map(|named| GeneratedFile::plot(&named.name, &named.figure))
    }
}

/// Returns the paragraph with these caveats. It is empty without caveats.
pub(super) fn caveats_paragraph(all: &[String]) -> String {
    // A table with more rows may repeat a caveat, and add a sentence to it.
    let mut caveats = all.to_vec();
    caveats.retain(|caveat| {
        !all.iter()
            .any(|other| other != caveat && other.starts_with(caveat.as_str()))
    });
    if caveats.is_empty() {
        return String::new();
    }
    let text = Text::parse("*Caveats.* ").then(Text::plain(caveats.join(" ")));
    "\n".to_owned() + &paragraph(&text)
}

/// The names that the paper's floats have taken.
#[derive(Default)]
pub(super) struct Labels {
    taken: HashSet<(Kind, String)>,
}

impl Labels {
    /// Takes a name, and returns whether it was free. A table's caption is a macro, so names that
    /// give the same macro count as equal.
    pub(super) fn take(&mut self, kind: Kind, name: &str) -> bool {
        self.taken.insert((kind, macro_name(name)))
    }

    /// Takes `name`, or else the first free name with the `suffix`.
    fn claim(&mut self, kind: Kind, name: &str, suffix: &str) -> String {
        let suffixed = (0..).map(|nth| numbered(&format!("{name}-{suffix}"), nth));
        let mut candidates = std::iter::once(name.to_owned()).chain(suffixed);
        candidates
            .find(|candidate| self.take(kind, candidate))
            .expect("only finitely many names are taken")
    }
}

/// For example `Figures~\ref{fig:a} and \ref{fig:b}`. Returns `None` without references.
pub(super) fn named(noun: &str, references: &[String]) -> Option<String> {
    match references {
        [] => None,
        [one] => Some(format!("{noun}~{one}")),
        several => Some(format!("{noun}s~{}", listed(several, "and"))),
    }
}

/// Returns the LaTeX that prints `(Figure 2, Table 5)`. ⚠ It leaves out the floats that a paper lacks, so an
/// author who drops one is left with no broken reference.
pub(super) fn references(floats: impl Iterator<Item = (Kind, String)>) -> String {
    let reference = |(kind, name): (Kind, String)| {
        format!(
            "\\do{{{}}}{{{}:{name}}}",
            capitalized(kind.counter()),
            kind.prefix()
        )
    };
    let list: String = floats.map(reference).collect();
    let command = format!("\\ifdefined\\FloatReferences\\FloatReferences{{{list}}}\\fi");
    text_if(!list.is_empty(), command)
}

/// Keeps the label of an omitted float, because an author's text may refer to it. It gets the
/// number of the last float of its kind, and not that of the section.
fn omitted(kind: Kind, name: &str) -> String {
    format!(
        "{{\\expandafter\\edef\\csname @currentlabel\\endcsname{{\\the{}}}\\label{{{}:{name}}}}}\n",
        kind.counter(),
        kind.prefix()
    )
}

pub(super) fn is_timeline(figure: &Figure) -> bool {
    figure.name.starts_with("timeline-")
}

/// Returns the paragraph that defines a table's columns, and its float.
pub(super) fn table_float(table: Table) -> String {
    let definitions = definitions_paragraph(&table);
    let Some(mut table) = table.as_printed() else {
        return definitions;
    };
    table.notes = table.notes.iter().map(Text::typeset).collect();
    definitions + &table.latex_on_wide_page()
}

/// It is empty without definitions. An author's own note for the table replaces it.
fn definitions_paragraph(table: &Table) -> String {
    let definitions = table.definitions().into_iter();
    let definitions = definitions.map(|text| escape::marked_up(text.typeset().unmarked().spans()));
    let definitions = join_non_empty(definitions, " ");
    let name = &table.name;
    let paragraph = format!(
        "\n\\ifdefined\\{}Note\\else\n\\emph{{Notes on Table~\\ref{{tab:{name}}}:}} {definitions}\n\\fi\n\n",
        macro_name(name)
    );
    text_if(!definitions.is_empty(), paragraph)
}

/// Returns a figure whose label and file have the same name.
pub(super) fn float(name: &str, figure: &Figure) -> String {
    figure_float(name, &format!("{GENERATED}/{name}"), figure)
}

/// Returns a figure with the label `fig:NAME`. The `path` of its plot has no extension.
pub(super) fn figure_float(name: &str, path: &str, figure: &Figure) -> String {
    if figure.is_blank() {
        return omitted(Kind::Figure, name);
    }
    // A stress run has three rows for each replica.
    let is_stress = figure.name.starts_with("stress-");
    let share = if is_stress { 0.72 } else { 0.62 };
    // In two columns, a plot is legible only if it fills its column.
    format!(
        "\\begin{{figure}}[htbp]\n\\centering\\ifdefined\\TelegraftPaths\\TelegraftPaths\\fi\n\
         \\edef\\PlotShare{{\\ifdim\\columnwidth\\string<\\textwidth 1\\else {share}\\fi}}%\n\
         \\includegraphics[width=\\PlotShare\\linewidth,height=0.58\\textheight,keepaspectratio]{{{path}.pdf}}\n\
         \\caption{{{}. {}}}\n\\label{{fig:{name}}}\n\\end{{figure}}\n",
        escape::escape(&figure.title),
        escape::marked_up(figure.whole_caption().spans())
    )
}
