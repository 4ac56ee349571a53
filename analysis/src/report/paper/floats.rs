//! The figures and tables of one section of the paper, with their labels and files.

use std::collections::{HashMap, HashSet};
use std::iter::zip;

use super::experiments::PartReport;
use super::latex::{GENERATED, paragraph};
use crate::lists::{distinct, listed, present};
use crate::report::document::{Document, Figure, Table, Text};
use crate::report::output::table::latex::{escape, macro_name};
use crate::report::wording::cells::{count_equal_faults, numbered};

/// A figure with the name of its file and its label.
#[derive(Clone)]
pub(super) struct NamedFigure {
    pub(super) name: String,
    pub(super) figure: Figure,
}

impl NamedFigure {
    pub(super) fn is_same_plot(&self, other: &NamedFigure) -> bool {
        self.figure.name == other.figure.name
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
    /// The names of omitted tables. Their labels refer to the first table.
    pub(super) replaced_tables: Vec<String>,
    /// The names of tables without a value. Their labels refer to the last table.
    pub(super) blank_tables: Vec<String>,
    /// A second label for some labels, such as `tab:results-link-delay` for `tab:results`.
    aliases: HashMap<String, String>,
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

    /// Appends `suffix` to each name that an earlier section has taken.
    pub(super) fn claim_labels(&mut self, labels: &mut Labels, suffix: &str) {
        for named in &mut self.figures {
            named.name = labels.claim("fig", &named.name, suffix);
        }
        for table in &mut self.tables {
            // The title comes from the name.
            table.own_title = Some(table.title().to_owned());
            table.name = labels.claim("tab", &table.name, suffix);
        }
        self.replaced_tables.retain(|name| labels.take("tab", name));
        self.blank_tables.retain(|name| labels.take("tab", name));
    }

    /// Gives each figure and table a second label: its entry in the list, followed by `suffix`.
    pub(super) fn add_aliases(
        &mut self,
        labels: &mut Labels,
        figures: &[String],
        tables: &[String],
        suffix: &str,
    ) {
        let figures = zip(&self.figures, figures).map(|(named, stem)| ("fig", &named.name, stem));
        let tables = zip(&self.tables, tables).map(|(table, stem)| ("tab", &table.name, stem));
        for (kind, name, stem) in figures.chain(tables) {
            let alias = format!("{stem}-{suffix}");
            if labels.take(kind, &alias) {
                self.aliases
                    .insert(format!("{kind}:{name}"), format!("{kind}:{alias}"));
            }
        }
    }

    /// Returns the second label of the float that has just been written, if it has one.
    fn alias(&self, counter: &str, label: &str) -> String {
        let alias = self.aliases.get(label);
        alias.map_or(String::new(), |alias| label_without_float(counter, alias))
    }

    /// Returns a sentence that refers to all floats, after a space. It is empty without floats.
    pub(super) fn references(&self) -> String {
        let shown = self.figures.iter().filter(|named| !named.figure.is_blank());
        let figures: Vec<String> = shown
            .map(|named| format!("\\ref{{fig:{}}}", named.name))
            .collect();
        let tables = self.tables.iter();
        let tables: Vec<String> = tables
            .map(|table| format!("\\ref{{tab:{}}}", table.name))
            .collect();
        let floats = present([named("Figure", &figures), named("Table", &tables)]).join(" and ");
        match figures.len() + tables.len() {
            0 => String::new(),
            1 => format!(" {floats} shows the measurements."),
            _ => format!(" {floats} show the measurements."),
        }
    }

    /// Returns the paragraph with the caveats of the tables. It is empty without caveats.
    pub(super) fn caveats(&self) -> String {
        let all = distinct(self.tables.iter().flat_map(|table| table.caveats.clone()));
        // A table with more rows may repeat a caveat, and add a sentence to it.
        let mut caveats = all.clone();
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

    pub(super) fn figures_latex(&self) -> String {
        let figures = self.figures.iter();
        figures
            .map(|named| {
                float(&named.name, &named.figure)
                    + &self.alias("figure", &format!("fig:{}", named.name))
            })
            .collect()
    }

    pub(super) fn tables_latex(&self) -> String {
        let mut sources: Vec<String> = self
            .tables
            .iter()
            .map(|table| {
                table.latex_on_wide_page() + &self.alias("table", &format!("tab:{}", table.name))
            })
            .collect();
        let label = |name: &String| label_without_float("table", &format!("tab:{name}"));
        let replaced = self.replaced_tables.iter().map(label);
        sources.insert(sources.len().min(1), replaced.collect());
        sources.extend(self.blank_tables.iter().map(label));
        sources.concat()
    }

    /// Returns the names and contents of the figures' files.
    pub(super) fn pdfs(&self) -> impl Iterator<Item = (String, Vec<u8>)> {
        let figures = self.figures.iter();
        figures.map(|named| (format!("{}.pdf", named.name), named.figure.pdf.clone()))
    }
}

/// The names that the paper's floats have taken.
#[derive(Default)]
pub(super) struct Labels {
    taken: HashSet<(&'static str, String)>,
}

impl Labels {
    /// A table's caption is a macro, so names that give the same macro count as equal.
    pub(super) fn is_free(&self, kind: &'static str, name: &str) -> bool {
        !self.taken.contains(&(kind, macro_name(name)))
    }

    /// Takes a name, and returns whether it was free.
    fn take(&mut self, kind: &'static str, name: &str) -> bool {
        self.taken.insert((kind, macro_name(name)))
    }

    fn claim(&mut self, kind: &'static str, name: &str, suffix: &str) -> String {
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

/// Keeps the label of an omitted float, because an author's text may refer to it. It gets the
/// current number of the `counter`, and not that of the section.
fn label_without_float(counter: &str, label: &str) -> String {
    format!(
        "{{\\expandafter\\edef\\csname @currentlabel\\endcsname{{\\the{counter}}}\\label{{{label}}}}}\n"
    )
}

pub(super) fn float(name: &str, figure: &Figure) -> String {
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
