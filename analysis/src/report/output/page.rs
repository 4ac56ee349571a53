//! What `report.html` and `report.md` show of a document.

use crate::report::document::{Block, Document, Figure, Section, Text};

/// Arranges a document for HTML and Markdown. A plot that repeats an earlier one is replaced by
/// its file name.
pub(super) fn arrange(document: &Document) -> Document {
    let mut page = document.without_blanks();
    let figures = copies(page.figures());
    for section in &mut page.sections {
        if section.is_experiment {
            // An experiment shows its plots even if another has the same values.
            let own = copies(section.figures_within());
            for inner in &mut section.sections {
                replace_repeated_plots(inner, &own);
            }
        } else {
            replace_repeated_plots(section, &figures);
        }
    }
    page.arranged()
}

fn copies(figures: Vec<&Figure>) -> Vec<Figure> {
    figures.into_iter().cloned().collect()
}

fn replace_repeated_plots(section: &mut Section, figures: &[Figure]) {
    for block in &mut section.blocks {
        if let Block::Figure(figure) = block
            && let Some(first) = figures.iter().find(|other| have_same_values(figure, other))
            && first.name != figure.name
        {
            let file = Text::code(format!("plots/{}.svg", figure.name));
            let note = file
                .then(Text::plain(" has the same values as the plot "))
                .then(Text::emphasis(&first.title))
                .then(Text::plain("."));
            *block = Block::Paragraph(note);
        }
    }
    for inner in &mut section.sections {
        replace_repeated_plots(inner, figures);
    }
}

/// The parts of a long bar chart share a command, but describe different values.
fn have_same_values(one: &Figure, other: &Figure) -> bool {
    !one.command.is_empty() && one.command == other.command && one.alt == other.alt
}
