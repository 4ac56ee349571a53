//! The structure of a report, independent of its output format.

mod blanks;
mod brief;
mod column_key;
pub(crate) mod doubts;
mod flags;
mod layout;
mod notes;
mod rounding;
mod short_notes;
mod table;
pub(crate) mod text;
mod titles;

pub(crate) use blanks::{Role, explanations};
pub(crate) use column_key::key_with;
pub(crate) use doubts::Doubt;
pub(crate) use flags::Flag;
pub(crate) use layout::OPEN_PLOTS;
pub(crate) use notes::{MIN_STEAL, Note, NoteKind, OutputKind, RowFacts, Shown, steal_amount};
pub(crate) use rounding::Rounded;
pub(crate) use short_notes::{GEOMETRIC_MEANS, Mark, ShortNotes};
pub(crate) use table::{
    BEYOND_TIMEOUT, Cell, Column, ColumnGroup, ColumnKind, FEW_SAMPLES, MARK, Table, UNKNOWN,
    are_unknown,
};
pub(crate) use text::{ShortNote, Span, Text};
pub(crate) use titles::{
    EXPERIMENT_COLUMN, MICROBENCH_PREFIX, TableId, qualified, split_qualified,
};

use std::sync::Arc;

use rayon::prelude::*;

use crate::lists::grouped_by;
use crate::plots::svg::svg;
use crate::plots::{Drawing, Plot};
use layout::MAX_UNFOLDED_ROWS;

/// A report.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    pub(crate) title: String,
    /// What was measured. A page shows it as its main heading, with the title above it.
    pub(crate) headline: Option<String>,
    /// The content before the first section.
    pub(crate) lead: Vec<Block>,
    pub(crate) sections: Vec<Section>,
}

/// A section. Empty sections are left out.
#[derive(Clone, Debug, Default)]
pub(crate) struct Section {
    /// The section's anchor in the HTML page, for example `speed`; unique within the document.
    pub(crate) anchor: String,
    pub(crate) title: String,
    /// Whether pages show only its answers and first plots, and fold the rest.
    pub(crate) is_question: bool,
    /// Whether pages arrange its blocks like those before the first section.
    pub(crate) is_experiment: bool,
    pub(crate) blocks: Vec<Block>,
    pub(crate) sections: Vec<Section>,
}

/// A part of a section.
#[derive(Clone, Debug)]
pub(crate) enum Block {
    /// The answer to the question in the section's title.
    Answer(Text),
    Paragraph(Text),
    List(Vec<Text>),
    /// Answers that link to their sections.
    Links(Vec<Link>),
    /// Short facts, each with its label, for example `Trials`.
    Facts(Vec<(String, Text)>),
    /// Findings that readers must not overlook.
    Warnings(Vec<Text>),
    Table(Table),
    /// A table that appears only in `tables/` and JSON. The report names the file.
    FileOnlyTable(Table),
    Figure(Figure),
    /// A plot that appears only in `plots/`.
    FileOnlyFigure(Figure),
    /// A link to a plot that the page shows elsewhere.
    FigureLink {
        name: String,
        title: String,
    },
    Picture(Picture),
    /// Details that readers open if they want them.
    Folded {
        title: String,
        blocks: Vec<Block>,
    },
    Code {
        /// The language in Markdown's info string.
        language: &'static str,
        text: String,
    },
}

/// An answer at the top of a page.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    /// The anchor and the title of the section that it comes from.
    pub(crate) section: (String, String),
    pub(crate) text: Text,
}

impl Link {
    /// Groups the answers by their section, so that a page asks each question once.
    pub(crate) fn by_section(links: &[Link]) -> Vec<Vec<&Link>> {
        grouped_by(links, |link| link.section.clone())
    }
}

/// A plot with its caption.
#[derive(Clone, Debug)]
pub(crate) struct Figure {
    /// The name of the file in `plots/`, without its extension.
    pub(crate) name: String,
    pub(crate) title: String,
    /// A description for readers who cannot see the plot.
    pub(crate) alt: String,
    /// What the plot shows, in one or two sentences.
    pub(crate) caption: Text,
    /// How it was drawn, and from which trials. Pages fold this. It begins with a space.
    pub(crate) notes: Text,
    /// The short description of the experiment. The caption has it, and so do the plot's own files.
    pub(crate) set_up: String,
    /// Outputs copy a figure, but never change its drawing.
    pub(crate) drawing: Arc<Drawing>,
    /// The command that draws the same values, if there is one. Only pages print it.
    pub(crate) command: String,
}

/// A picture from a result directory. Its content is not trusted.
#[derive(Clone, Debug)]
pub(crate) struct Picture {
    /// The path within the result directory.
    pub(crate) file: String,
    /// A description for readers who cannot see the picture.
    pub(crate) alt: String,
    /// The content of the file.
    pub(crate) svg: String,
}

/// Returns a description as a sentence; `None` if it is empty.
pub(crate) fn set_up_sentence(description: &str) -> Option<String> {
    (!description.is_empty()).then(|| format!("Set-up: {description}."))
}

impl Figure {
    /// Creates the figure of a plot. The caption says `what` the plot shows, and the notes how it
    /// is drawn.
    pub(crate) fn from_plot(plot: Plot, what: &str) -> Figure {
        Figure {
            caption: Text::parse(what),
            notes: Text::parse(format!(" {}", plot.caption).trim_end()),
            set_up: String::new(),
            name: plot.name,
            title: plot.title,
            alt: plot.alt,
            drawing: Arc::new(plot.drawing),
            command: String::new(),
        }
    }

    /// Adds the description of the experiment, which ends the caption.
    pub(crate) fn with_set_up(mut self, set_up: String) -> Figure {
        if let Some(sentence) = set_up_sentence(&set_up) {
            let sentence = Text::plain(format!(" {sentence}"));
            self.caption = self.caption.then(sentence).trim_start();
        }
        Figure { set_up, ..self }
    }

    /// Returns the plot for its own files, which are used without the caption.
    pub(crate) fn standalone(&self) -> Plot {
        self.plot()
            .with_footnotes(set_up_sentence(&self.set_up).as_slice())
    }

    /// Returns the plot for a place that has the caption.
    pub(crate) fn plot(&self) -> Plot {
        Plot {
            name: self.name.clone(),
            title: self.title.clone(),
            alt: self.alt.clone(),
            caption: String::new(),
            drawing: Drawing::clone(&self.drawing),
        }
    }

    /// Returns the picture for a page, which has the caption.
    pub(crate) fn svg(&self) -> String {
        svg(&self.drawing, &self.name, &self.title, &self.alt)
    }

    /// Appends to the notes.
    pub(crate) fn with_note(mut self, note: Text) -> Figure {
        self.notes = self.notes.then(note);
        self
    }

    /// Returns the caption with the notes, for a plot that must stand alone.
    pub(crate) fn whole_caption(&self) -> Text {
        self.caption.clone().then(self.notes.clone()).trim_start()
    }
}

impl Section {
    pub(crate) fn new(anchor: &str, title: impl Into<String>) -> Self {
        Section {
            anchor: anchor.to_owned(),
            title: title.into(),
            ..Section::default()
        }
    }

    pub(crate) fn question(anchor: &str, title: impl Into<String>) -> Self {
        Section {
            is_question: true,
            ..Section::new(anchor, title)
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.blocks.is_empty() && self.sections.iter().all(Section::is_empty)
    }

    /// Returns the sentences of its answers, lists and warnings.
    pub(crate) fn sentences(&self) -> impl Iterator<Item = &Text> {
        self.blocks.iter().flat_map(|block| match block {
            Block::Answer(answer) => vec![answer],
            Block::List(items) | Block::Warnings(items) => items.iter().collect(),
            Block::Links(links) => links.iter().map(|link| &link.text).collect(),
            _ => Vec::new(),
        })
    }

    pub(crate) fn paragraph(&mut self, text: Text) {
        if !text.is_empty() {
            self.blocks.push(Block::Paragraph(text));
        }
    }

    pub(crate) fn list(&mut self, items: Vec<Text>) {
        if !items.is_empty() {
            self.blocks.push(Block::List(items));
        }
    }

    pub(crate) fn warnings(&mut self, items: Vec<Text>) {
        if !items.is_empty() {
            self.blocks.push(Block::Warnings(items));
        }
    }

    /// Adds a table, unless it has no rows.
    pub(crate) fn table(&mut self, table: Table) {
        if !table.is_empty() {
            self.blocks.push(Block::Table(table));
        }
    }

    /// Adds a table that few readers need. If it is long, the report only names its file.
    pub(crate) fn appendix(&mut self, table: Table) {
        if table.brief().rows.len() > MAX_UNFOLDED_ROWS {
            self.blocks.push(Block::FileOnlyTable(table));
        } else {
            self.table(table);
        }
    }

    /// Adds content that is folded, if there is any.
    pub(crate) fn folded(&mut self, title: &str, blocks: Vec<Block>) {
        self.blocks.extend(layout::folded(title, blocks));
    }

    pub(crate) fn figures(&mut self, figures: impl IntoIterator<Item = Figure>) {
        self.blocks.extend(figures.into_iter().map(Block::Figure));
    }

    pub(crate) fn code(&mut self, language: &'static str, text: impl Into<String>) {
        self.blocks.push(Block::Code {
            language,
            text: text.into(),
        });
    }

    pub(crate) fn section(&mut self, section: Section) {
        if !section.is_empty() {
            self.sections.push(section);
        }
    }

    /// Returns its figures, also those in folds and in its sections.
    pub(crate) fn figures_within(&self) -> Vec<&Figure> {
        figures(all_blocks(&self.blocks, &self.sections))
    }

    /// Edits its blocks, also those in folds and in its sections.
    pub(crate) fn edit_blocks(&mut self, edit: &(dyn Fn(&mut Block) + Sync)) {
        edit_blocks(&mut self.blocks, &mut self.sections, edit);
    }
}

fn edit_blocks(blocks: &mut [Block], sections: &mut [Section], edit: &(dyn Fn(&mut Block) + Sync)) {
    for block in blocks {
        match block {
            Block::Folded { blocks, .. } => edit_blocks(blocks, &mut [], edit),
            block => edit(block),
        }
    }
    sections
        .par_iter_mut()
        .for_each(|section| section.edit_blocks(edit));
}

/// Returns all blocks in order, with the content of each folded block in its place.
fn all_blocks<'d>(first: &'d [Block], sections: &'d [Section]) -> Vec<&'d Block> {
    let mut all = Vec::new();
    for block in first {
        match block {
            Block::Folded { blocks, .. } => all.extend(all_blocks(blocks, &[])),
            block => all.push(block),
        }
    }
    for section in sections {
        all.extend(all_blocks(&section.blocks, &section.sections));
    }
    all
}

fn figures(blocks: Vec<&Block>) -> Vec<&Figure> {
    let figures = blocks.into_iter().filter_map(|block| match block {
        Block::Figure(figure) | Block::FileOnlyFigure(figure) => Some(figure),
        _ => None,
    });
    figures.collect()
}

impl Document {
    /// Returns a document without a headline and without sections.
    pub(crate) fn new(title: String, lead: Vec<Block>) -> Self {
        Document {
            title,
            headline: None,
            lead,
            sections: Vec::new(),
        }
    }

    pub(crate) fn section(&mut self, section: Section) {
        if !section.is_empty() {
            self.sections.push(section);
        }
    }

    /// Returns all tables, in order.
    pub(crate) fn tables(&self) -> Vec<&Table> {
        let blocks = all_blocks(&self.lead, &self.sections).into_iter();
        let tables = blocks.filter_map(|block| match block {
            Block::Table(table) | Block::FileOnlyTable(table) => Some(table),
            _ => None,
        });
        tables.collect()
    }

    pub(crate) fn table(&self, id: TableId) -> Option<&Table> {
        self.tables()
            .into_iter()
            .find(|table| table.id() == Some(id))
    }

    /// Returns all figures, in order.
    pub(crate) fn figures(&self) -> Vec<&Figure> {
        figures(all_blocks(&self.lead, &self.sections))
    }

    /// Returns the content before the first section as a section, for formats that look up findings
    /// by their section.
    pub(crate) fn summary(&self) -> Section {
        Section {
            blocks: self.lead.clone(),
            ..Section::new("findings", "In short")
        }
    }

    /// Returns the sections of all levels, in order.
    pub(crate) fn all_sections(&self) -> impl Iterator<Item = &Section> {
        fn with_inner(section: &Section) -> Vec<&Section> {
            let inner = section.sections.iter().flat_map(with_inner);
            [section].into_iter().chain(inner).collect()
        }
        self.sections.iter().flat_map(with_inner)
    }
}
