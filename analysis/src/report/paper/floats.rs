//! The figures and tables of one section of the paper, with their labels and files.

use std::collections::HashSet;

use super::experiments::PartReport;
use super::generated::GeneratedFile;
use super::latex::{GENERATED, paragraph};
use crate::lists::{capitalized, distinct, join_non_empty, listed, uncapitalized};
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
        table.caption = table.caption.typeset();
        table.fix_value_notes(|_| true);
        table.notes = table.notes.iter().map(Text::typeset).collect();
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

    pub(super) fn figures_latex(&self) -> String {
        let figures = self.figures.iter();
        after_sentences(figures.map(|named| Referenced::in_generated(&named.name, &named.figure)))
    }

    pub(super) fn tables_latex(&self) -> String {
        let tables = self.tables.iter();
        let tables = tables.map(|table| Referenced::table(table, table.title()));
        let blank = self.blank_tables.iter();
        after_sentences(tables.chain(blank.map(|name| Referenced::omitted(Kind::Table, name))))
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

/// A float with the sentence that refers to it. ⚠ Both belong into one file, so that an author who
/// drops the float is left with no broken reference.
struct Referenced {
    sentence: String,
    float: String,
}

impl Referenced {
    fn new(kind: Kind, name: &str, subject: &str, float: String) -> Referenced {
        let sentence = format!(
            "{}~\\ref{{{}:{name}}} shows the {}.\n",
            capitalized(kind.counter()),
            kind.prefix(),
            escape::escape(uncapitalized(subject).trim_start_matches("the "))
        );
        Referenced { sentence, float }
    }

    /// Keeps the label of an omitted float, because an author's text may refer to it. It gets the
    /// number of the last float of its kind, and not that of the section.
    fn omitted(kind: Kind, name: &str) -> Referenced {
        Referenced {
            sentence: String::new(),
            float: format!(
                "{{\\expandafter\\edef\\csname @currentlabel\\endcsname{{\\the{}}}\\label{{{}:{name}}}}}\n",
                kind.counter(),
                kind.prefix()
            ),
        }
    }

    fn table(table: &Table, subject: &str) -> Referenced {
        Referenced::new(
            Kind::Table,
            &table.name,
            subject,
            table.latex_on_wide_page(),
        )
    }

    /// Takes a figure whose label and file have the same name.
    fn in_generated(name: &str, figure: &Figure) -> Referenced {
        Referenced::figure(name, &format!("{GENERATED}/{name}"), figure)
    }

    fn figure(name: &str, path: &str, figure: &Figure) -> Referenced {
        if figure.is_blank() {
            return Referenced::omitted(Kind::Figure, name);
        }
        // A stress run has three rows for each replica.
        let width = if is_stress(figure) { 0.72 } else { 0.62 };
        let float = format!(
            "\\begin{{figure}}[htbp]\n\\centering\n\
             \\includegraphics[width={width}\\linewidth,height=0.58\\textheight,keepaspectratio]{{{path}.pdf}}\n\
             \\caption{{{}. {}}}\n\\label{{fig:{name}}}\n\\end{{figure}}\n",
            escape::escape(&figure.title),
            escape::marked_up(figure.whole_caption().spans())
        );
        Referenced::new(Kind::Figure, name, &subject(path, figure), float)
    }

    /// Returns a file of its own. `\ExperimentPiece` holds the float back until the paragraph ends.
    fn piece(self) -> String {
        format!(
            "{}\\providecommand{{\\ExperimentFloat}}[1]{{\\par#1}}\\ExperimentFloat{{%\n{}}}%\n",
            self.sentence, self.float
        )
    }
}

fn is_stress(figure: &Figure) -> bool {
    figure.name.starts_with("stress-")
}

/// Words a figure's title for a sentence. Only the caption has the id of a run.
fn subject(path: &str, figure: &Figure) -> String {
    let is_numbered = path.ends_with(|c: char| c.is_ascii_digit());
    let which = if is_numbered { "another" } else { "one" };
    match figure.title.split_once(": ") {
        _ if is_stress(figure) => format!("course of {which} stress run"),
        Some((topic, _)) if is_timeline(figure) => format!("{topic} in {which} run"),
        _ => figure.title.replacen(": ", " for ", 1),
    }
}

pub(super) fn is_timeline(figure: &Figure) -> bool {
    figure.name.starts_with("timeline-")
}

/// Returns the sentences as one paragraph, and then the floats. LaTeX could put a float that stands
/// within a paragraph into the middle of a sentence.
fn after_sentences(all: impl IntoIterator<Item = Referenced>) -> String {
    let parts = all.into_iter().map(|one| (one.sentence, one.float));
    let (sentences, floats): (String, String) = parts.unzip();
    join_non_empty([sentences, floats], "\n")
}

/// Returns a figure whose label and file have the same name, after its sentence.
pub(super) fn float(name: &str, figure: &Figure) -> String {
    after_sentences([Referenced::in_generated(name, figure)])
}

/// Returns the piece of a table, with a sentence that says that it shows the `subject`.
pub(super) fn table_float(table: &Table, subject: &str) -> String {
    Referenced::table(table, subject).piece()
}

/// Returns the piece of a figure with the label `fig:NAME`. The `path` of its plot has no extension.
pub(super) fn figure_float(name: &str, path: &str, figure: &Figure) -> String {
    Referenced::figure(name, path, figure).piece()
}
