//! Writes reports as HTML pages that load no other files.
//!
//! The page is complete without the files that it links, and without its script, which only sorts
//! tables and fixes their first column. Text from files is escaped; plots are embedded as they are.
//!
//! | file | contents |
//! |---|---|
//! | `escape.rs` | text and attributes |
//! | `table.rs` | tables |
//! | `colours.css`, `style.css`, `script.js` | embedded in the page |

mod escape;
mod table;
#[cfg(test)]
mod tests;

use std::mem::discriminant;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::files::PLOTS;
use super::own_files::PAGE_MARK;
use crate::report::document::{Block, Document, Figure, Link, Picture, Section, Text};
use escape::{attribute, escaped_line, lines, mark, marked_up};

/// The colours of reports, as variables of a style sheet.
pub const COLOURS: &str = include_str!("colours.css");
const STYLE: &str = include_str!("style.css");
const SCRIPT: &str = include_str!("script.js");

/// The SHA-256 hash of the script. The Content-Security-Policy allows no other script.
const SCRIPT_SHA256: &str = "sha256-UB9EjpIuVFpMkOI4iWHY1wfj8dHTA3PAigo0vBoUZdk=";

/// The Content-Security-Policy: the page may run its script and use embedded styles, which plots
/// have too. It may load nothing.
fn content_security_policy() -> String {
    format!(
        "default-src 'none'; script-src '{SCRIPT_SHA256}'; style-src 'unsafe-inline'; \
         img-src data:; base-uri 'none'; form-action 'none'"
    )
}

/// The characters that are escaped in a URL.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'/')
    .remove(b':');

/// The deepest level of headings in HTML.
const MAX_HEADING_LEVEL: usize = 6;

/// Returns the page.
pub(crate) fn html(document: &Document) -> String {
    let mut page = format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{}\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         {PAGE_MARK}\n<title>{}</title>\n<style>\n{COLOURS}{STYLE}</style>\n</head>\n",
        attribute(&content_security_policy()),
        attribute(&document.title),
    );
    page += &body(document);
    page += &format!("<script>\n{SCRIPT}</script>\n</body>\n</html>\n");
    page
}

fn body(document: &Document) -> String {
    let title = escaped_line(&document.title);
    let header = match &document.headline {
        Some(headline) => format!("<p>{title}</p>\n<h1>{}</h1>", escaped_line(headline)),
        None => format!("<h1>{title}</h1>"),
    };
    let mut body = format!(
        "<body>\n<a class=\"skip\" href=\"#report\">Skip to the report</a>\n\
         <header>\n{header}\n</header>\n"
    );
    let sections: Vec<&Section> = with_content(&document.sections).collect();
    if !sections.is_empty() {
        body += &format!(
            "<nav aria-labelledby=\"heading-contents\">\n<h2 id=\"heading-contents\">Contents</h2>\n\
             <div class=\"scroll\" role=\"group\" tabindex=\"0\" aria-labelledby=\"heading-contents\">\n\
             {}</div>\n</nav>\n",
            contents(&document.sections)
        );
    }
    body += "<main id=\"report\" tabindex=\"-1\">\n";
    if !document.lead.is_empty() {
        body += &format!("<div class=\"lead\">\n{}</div>\n", blocks(&document.lead));
    }
    for top_section in sections {
        body += &section_html(top_section, 2);
    }
    body + "</main>\n"
}

/// The sections with content.
fn with_content(sections: &[Section]) -> impl Iterator<Item = &Section> {
    sections.iter().filter(|section| !section.is_empty())
}

fn contents(sections: &[Section]) -> String {
    let mut list = "<ol>\n".to_owned();
    for section in with_content(sections) {
        list += &format!(
            "<li><a href=\"#{}\">{}</a>",
            attribute(&section.anchor),
            escaped_line(&section.title)
        );
        // An experiment begins with links to its own sections.
        if !section.is_experiment && with_content(&section.sections).next().is_some() {
            list += "\n";
            list += &contents(&section.sections);
        }
        list += "</li>\n";
    }
    list + "</ol>\n"
}

fn section_html(section: &Section, level: usize) -> String {
    let anchor = attribute(&section.anchor);
    // A question that has only collapsed blocks takes one line.
    let is_brief =
        section.is_question && section.sections.is_empty() && section.blocks.iter().all(is_fold);
    let class = if is_brief { " class=\"brief\"" } else { "" };
    let mut html = format!(
        "<section id=\"{anchor}\"{class} aria-labelledby=\"heading-{anchor}\">\n\
         <h{level} id=\"heading-{anchor}\"><a href=\"#{anchor}\">{}</a></h{level}>\n{}",
        escaped_line(&section.title),
        blocks(&section.blocks)
    );
    for inner in with_content(&section.sections) {
        html += &section_html(inner, (level + 1).min(MAX_HEADING_LEVEL));
    }
    html + "</section>\n"
}

fn is_fold(block: &Block) -> bool {
    matches!(block, Block::Folded { .. })
}

/// Converts blocks. Consecutive plots stand side by side, and so do collapsed blocks.
fn blocks(all: &[Block]) -> String {
    let rows = all.chunk_by(|one, next| discriminant(one) == discriminant(next));
    rows.map(blocks_of_one_kind).collect()
}

fn blocks_of_one_kind(row: &[Block]) -> String {
    let html: String = row.iter().map(block).collect();
    match row[0] {
        Block::Figure(_) => format!("<div class=\"plots\">\n{html}</div>\n"),
        Block::Folded { .. } => format!("<div class=\"folds\">\n{html}</div>\n"),
        _ => html,
    }
}

fn block(block: &Block) -> String {
    match block {
        Block::Answer(answer) => format!("<p class=\"answer\">{}</p>\n", marked_up(answer)),
        Block::Paragraph(paragraph) => format!("<p>{}</p>\n", marked_up(paragraph)),
        Block::List(items) => list(items.iter().map(marked_up)),
        Block::Links(items) => links(items),
        Block::Facts(items) => facts(items),
        Block::Warnings(items) => format!(
            "<div class=\"warnings\" role=\"note\" aria-label=\"Warnings\">\n{}</div>\n",
            list(items.iter().map(warning))
        ),
        Block::Table(table) => table::table(table),
        Block::FileOnlyTable(table) => {
            let text = marked_up(&table.reference());
            let files = table::files(table);
            format!("<p>{text} {files}</p>\n")
        }
        Block::Figure(figure) => plot(figure),
        Block::FileOnlyFigure(_) => String::new(),
        Block::FigureLink { name, title } => format!(
            "<p>Plot: <a href=\"#figure-{}\">{}</a></p>\n",
            attribute(name),
            escaped_line(title)
        ),
        Block::Picture(picture) => sandboxed_picture(picture),
        Block::Folded {
            title,
            blocks: inside,
        } => format!(
            "<details>\n<summary>{}</summary>\n{}</details>\n",
            escaped_line(title),
            blocks(inside)
        ),
        Block::Code { language, text } => format!(
            "<pre><code class=\"language-{}\">{}</code></pre>\n",
            attribute(language),
            lines(text)
        ),
    }
}

/// Converts a warning, and adds the mark if it has none.
fn warning(text: &Text) -> String {
    if text.is_marked() {
        marked_up(text)
    } else {
        format!("{} {}", mark(), marked_up(text))
    }
}

/// Returns a list of items that are already HTML.
fn list(items: impl Iterator<Item = String>) -> String {
    let items: String = items.map(|item| format!("<li>{item}</li>\n")).collect();
    format!("<ul>\n{items}</ul>\n")
}

/// Lists each question, linked to its section, with its answers.
fn links(links: &[Link]) -> String {
    let mut items = String::new();
    for answers in Link::by_section(links) {
        let (anchor, title) = &answers[0].section;
        items += &format!(
            "<dt><a href=\"#{}\">{}</a></dt>\n",
            attribute(anchor),
            escaped_line(title)
        );
        for answer in answers {
            items += &format!("<dd>{}</dd>\n", marked_up(&answer.text));
        }
    }
    format!("<dl class=\"answers\">\n{items}</dl>\n")
}

/// Links the files `name` in `directory`. Each of the `formats` has its name and its extension.
fn file_links(directory: &str, name: &str, formats: [(&str, &str); 2]) -> String {
    let name = utf8_percent_encode(name, ESCAPED);
    let link =
        |(format, extension)| format!("<a href=\"{directory}/{name}.{extension}\">{format}</a>");
    format!(
        "<span class=\"files\">{}</span>",
        formats.map(link).join(" · ")
    )
}

fn facts(facts: &[(String, Text)]) -> String {
    let mut items = String::new();
    for (label, text) in facts {
        items += &format!(
            "<dt>{}</dt>\n<dd>{}</dd>\n",
            escaped_line(label),
            marked_up(text)
        );
    }
    format!("<dl>\n{items}</dl>\n")
}

/// Embeds a picture from a file as an image, so that browsers neither run its scripts nor load
/// anything for it.
fn sandboxed_picture(picture: &Picture) -> String {
    let data = utf8_percent_encode(&picture.svg, ESCAPED);
    format!(
        "<figure>\n<img src=\"data:image/svg+xml,{data}\" alt=\"{}\">\n\
         <figcaption>{}</figcaption>\n</figure>\n",
        attribute(&picture.alt),
        escaped_line(&picture.file)
    )
}

/// Embeds a plot, which has its own role, title and description.
fn plot(figure: &Figure) -> String {
    let svg = figure.svg();
    let svg = svg.trim_end();
    let title = escaped_line(&figure.title);
    let caption = if figure.caption.is_empty() {
        format!("<strong>{title}</strong>")
    } else {
        let has_punctuation = title.ends_with(['.', '?', '!']);
        let stop = if has_punctuation { "" } else { "." };
        format!(
            "<strong>{title}{stop}</strong> {}",
            marked_up(&figure.caption)
        )
    };
    format!(
        "<figure id=\"figure-{}\">\n{svg}\n<figcaption>{caption} {}{}</figcaption>\n</figure>\n",
        attribute(&figure.name),
        file_links(PLOTS, &figure.name, [("SVG", "svg"), ("PDF", "pdf")]),
        command(&figure.command)
    )
}

/// Folds the command of a table or plot behind a link, if there is one.
fn command(text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    let commands: Vec<String> = lines(text).lines().map(unbreakable_words).collect();
    format!(
        "<details class=\"command\"><summary>Command</summary><pre><code>{}</code></pre></details>",
        commands.join("\n")
    )
}

/// Wraps each word of an escaped line, because browsers would break `--where` after a hyphen.
fn unbreakable_words(line: &str) -> String {
    let words: Vec<String> = line
        .split(' ')
        .map(|word| format!("<span>{word}</span>"))
        .collect();
    words.join(" ")
}
