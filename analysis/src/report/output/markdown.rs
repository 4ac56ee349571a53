//! Writes reports as Markdown.

use super::own_files::MARKDOWN_MARK;
use crate::prose::text_if;
use crate::report::document::text::{escape, first_sentence, one_line};
use crate::report::document::{Block, Document, Figure, Link, Section, Text};

/// Returns the contents of `report.md`, with links to `plots/NAME.svg`.
pub(crate) fn markdown(document: &Document) -> String {
    page(
        &super::page::arrange(document),
        &format!("\n{MARKDOWN_MARK}\n"),
        "plots/",
    )
}

/// Renders a document, with `generator_comment` below the title. Links to plots begin with
/// `plot_prefix`.
pub(crate) fn page(document: &Document, generator_comment: &str, plot_prefix: &str) -> String {
    let mut text = format!("# {}\n{generator_comment}", escape(&document.title));
    if let Some(headline) = &document.headline {
        text += &format!("\nMeasured: {}.\n", escape(headline));
    }
    for block in &document.lead {
        text += &format!("\n{}", write_block(block, plot_prefix));
    }
    for section in &document.sections {
        write_section(section, 2, plot_prefix, &mut text);
    }
    text
}

fn write_section(section: &Section, level: usize, plot_prefix: &str, text: &mut String) {
    let hashes = "#".repeat(level);
    *text += &format!("\n{hashes} {}\n", escape(&section.title));
    for block in &section.blocks {
        *text += &format!("\n{}", write_block(block, plot_prefix));
    }
    for inner in &section.sections {
        write_section(inner, level + 1, plot_prefix, text);
    }
}

fn write_block(block: &Block, plot_prefix: &str) -> String {
    match block {
        Block::Answer(text) => format!("**{}**\n", text.markdown()),
        Block::Paragraph(text) => format!("{}\n", text.markdown()),
        Block::List(items) | Block::Warnings(items) => items.iter().map(item).collect(),
        Block::Links(links) => Link::by_section(links)
            .iter()
            .map(|answers| question(answers))
            .collect(),
        Block::Facts(facts) => facts.iter().map(fact).collect(),
        Block::Table(table) => table.markdown_with_caption() + &command(&table.command),
        Block::FileOnlyTable(table) => format!("{}\n", table.reference().markdown()),
        Block::Figure(figure) => write_figure(figure, &figure.caption, plot_prefix),
        Block::FileOnlyFigure(_) => String::new(),
        Block::FigureLink { name, title } => {
            format!("Plot: [{}]({plot_prefix}{name}.svg)\n", escape(title))
        }
        Block::Picture(picture) => {
            let text = Text::parse("Diagram: ").then(Text::code(&picture.file));
            format!("{}\n", text.markdown())
        }
        // Markdown inside of an HTML element needs empty lines around it.
        Block::Folded { title, blocks } => {
            let write = |(at, block): (usize, &Block)| match (blocks[..at].last(), block) {
                // Consecutive figures do not repeat a caption.
                (Some(Block::Figure(last)), Block::Figure(figure))
                    if last.caption == figure.caption =>
                {
                    write_figure(figure, &Text::plain("As above."), plot_prefix)
                }
                _ => write_block(block, plot_prefix),
            };
            let blocks: Vec<String> = blocks.iter().enumerate().map(write).collect();
            format!(
                "<details>\n<summary>{}</summary>\n\n{}\n</details>\n",
                // This line is HTML, in which a backslash escapes nothing.
                one_line(title).replace('&', "&amp;").replace('<', "&lt;"),
                blocks.join("\n")
            )
        }
        Block::Code { language, text } => code(language, text),
    }
}

fn code(language: &str, text: &str) -> String {
    // Use a fence that is longer than any in the text.
    let mut fence = "```".to_owned();
    while text.contains(&fence) {
        fence.push('`');
    }
    format!("{fence}{language}\n{}\n{fence}\n", text.trim_end())
}

/// Returns the command below a table or plot, if it has one.
fn command(text: &str) -> String {
    text_if(!text.is_empty(), format!("\n{}", code("sh", text)))
}

fn item(text: &Text) -> String {
    format!("- {}\n", text.markdown())
}

/// Links to a section. A single answer follows on the same line, and several follow as a list.
fn question(answers: &[&Link]) -> String {
    let (_, title) = &answers[0].section;
    // Viewers of Markdown make the anchor of a heading from its words.
    let mut anchor = title.to_lowercase().replace(' ', "-");
    anchor.retain(|c| c.is_alphanumeric() || c == '-');
    let link = format!("- [{}](#{anchor})", escape(title));
    if let [only] = answers {
        return format!("{link} {}\n", only.text.markdown());
    }
    let items: String = answers
        .iter()
        .map(|answer| format!("  {}", item(&answer.text)))
        .collect();
    format!("{link}\n{items}")
}

fn fact((label, text): &(String, Text)) -> String {
    format!("- **{}:** {}\n", escape(label), text.markdown())
}

fn write_figure(figure: &Figure, caption: &Text, plot_prefix: &str) -> String {
    // A bracket would end the alt text.
    let alt = first_sentence(&figure.alt)
        .replace('[', "(")
        .replace(']', ")");
    format!(
        "![{}]({plot_prefix}{}.svg)\n\n*{}.* {}\n",
        escape(&alt),
        figure.name,
        escape(&figure.title),
        caption.markdown()
    ) + &command(&figure.command)
}
