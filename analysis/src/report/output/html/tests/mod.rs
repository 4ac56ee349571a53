//! Checks the structure, escaping and Content-Security-Policy of the HTML page.

mod gallery;

use std::collections::HashSet;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use sha2::{Digest as _, Sha256};

use super::*;
use crate::report::document::{Cell, Column, Flag, Table};
use gallery::{HOSTILE, gallery, small};
use telegraft_test_support::assert_golden;

/// Elements without an end tag.
const VOID_ELEMENTS: [&str; 3] = ["meta", "img", "wbr"];

/// The start tag of an element.
struct Tag {
    name: String,
    /// Keys and values.
    attributes: Vec<(String, String)>,
}

/// Returns the start tags of a page in order. Panics if the elements are not properly nested, or an
/// attribute is not written as `key="value"`.
fn tags(page: &str) -> Vec<Tag> {
    let mut start_tags = Vec::new();
    let mut open: Vec<String> = Vec::new();
    let mut rest = page.strip_prefix("<!DOCTYPE html>").unwrap();
    while let Some(at) = rest.find('<') {
        assert!(!rest[..at].contains('>'), "{}", &rest[..at]);
        let end = rest[at..].find('>').unwrap() + at;
        let tag = &rest[at + 1..end];
        rest = &rest[end + 1..];
        if let Some(name) = tag.strip_prefix('/') {
            assert_eq!(open.pop().as_deref(), Some(name));
            continue;
        }
        let (tag, is_self_closing) = match tag.strip_suffix('/') {
            Some(tag) => (tag, true),
            None => (tag, false),
        };
        let (name, mut list) = tag.split_once(' ').unwrap_or((tag, ""));
        assert!(name.chars().all(|c| c.is_ascii_alphanumeric()), "{name}");
        let mut attributes = Vec::new();
        while !list.is_empty() {
            let (key, value) = list.split_once("=\"").unwrap();
            let (value, after) = value.split_once('"').unwrap();
            attributes.push((key.to_owned(), value.to_owned()));
            assert!(after.is_empty() || after.starts_with(' '), "{tag}");
            list = after.trim_start();
        }
        start_tags.push(Tag {
            name: name.to_owned(),
            attributes,
        });
        if !is_self_closing && !VOID_ELEMENTS.contains(&name) {
            open.push(name.to_owned());
        }
        // These elements contain no markup.
        if matches!(name, "script" | "style") {
            rest = &rest[rest.find(&format!("</{name}>")).unwrap()..];
        }
    }
    assert_eq!(open, Vec::<String>::new());
    start_tags
}

fn attribute_values<'a>(tags: &'a [Tag], key: &'a str) -> impl Iterator<Item = &'a str> {
    let attributes = tags.iter().flat_map(|tag| &tag.attributes);
    attributes
        .filter(move |(k, _)| k == key)
        .map(|(_, value)| value.as_str())
}

/// Empties the document's only plot. The tests of `plots` check its SVG.
fn with_empty_plot(page: &str, document: &Document) -> String {
    page.replace(document.figures()[0].svg().trim_end(), "<svg/>")
}

/// If `TELEGRAFT_HTML_GALLERY` is set, the page is also written there, for `scripts/check-html`.
#[test]
fn pages_are_well_formed() {
    let page = html(&gallery());
    if let Some(path) = std::env::var_os("TELEGRAFT_HTML_GALLERY") {
        std::fs::write(path, &page).unwrap();
    }
    assert_eq!(page, html(&gallery()));
    let tags = tags(&page);
    let count = |name: &str| tags.iter().filter(|tag| tag.name == name).count();
    assert_eq!(count("h1"), 1);
    assert_eq!(count("tr"), 60 + 5 + 4 * 3);
    assert_eq!(count("caption"), 5);
    assert_eq!(count("figcaption"), 2);
    assert_eq!(count("svg"), 2);
    // The page and two plots have a style sheet each.
    assert_eq!(count("style"), 3);
    assert_eq!(count("script"), 1);

    let ids: Vec<&str> = attribute_values(&tags, "id").collect();
    let unique: HashSet<&str> = ids.iter().copied().collect();
    assert_eq!(unique.len(), ids.len());
    let is_file = |href: &str| href.starts_with("plots/") || href.starts_with("tables/");
    let fragments = attribute_values(&tags, "href").filter(|href| !is_file(href));
    let fragments = fragments.map(|href| href.strip_prefix('#').unwrap());
    let labels = ["aria-labelledby", "aria-describedby"];
    let labels = labels.iter().flat_map(|key| attribute_values(&tags, key));
    for id in fragments.chain(labels.flat_map(str::split_whitespace)) {
        assert!(unique.contains(id), "{id}");
    }
}

#[test]
fn headings_follow_the_sections() {
    let tags = tags(&html(&gallery()));
    let level = |tag: &Tag| tag.name.strip_prefix('h')?.parse::<u32>().ok();
    let levels: Vec<u32> = tags.iter().filter_map(level).collect();
    assert_eq!(levels, [1, 2, 2, 3, 2, 3, 4, 5, 3, 2, 2]);

    let mut section = Section::new("at-9", "deep");
    section.paragraph(Text::plain("x"));
    let anchors = ["at-1", "at-2", "at-3", "at-4", "at-5", "at-6", "at-7"];
    for anchor in anchors {
        let mut outer = Section::new(anchor, "outer");
        outer.section(section);
        section = outer;
    }
    let mut document = small();
    document.sections = vec![section];
    let page = html(&document);
    assert!(page.contains("<h6 id=\"heading-at-9\">") && !page.contains("<h7"));
}

#[test]
fn text_from_files_is_escaped() {
    let mut section = Section::new("speed", HOSTILE);
    section.paragraph(Text::plain(HOSTILE).then(Text::parse(&format!("*a* `{}`", "<b>\"'&"))));
    section.list(vec![Text::plain(HOSTILE)]);
    section.warnings(vec![Text::plain(HOSTILE)]);
    let columns = [Column::text("run", "run"), Column::number("n", "n", "")];
    let mut table = Table::new("runs", Text::plain(HOSTILE), &columns);
    table.row(vec![
        Cell::text(HOSTILE),
        Cell::text(HOSTILE).marked(Flag::InvalidRuns),
    ]);
    // The sort key is an attribute.
    table.row(vec![
        Cell::text(HOSTILE).marked(Flag::InvalidRuns),
        Cell::text("1\" onclick=\"x"),
    ]);
    table.notes.push(Text::plain(HOSTILE));
    section.table(table);
    let facts = vec![(HOSTILE.to_owned(), Text::plain(HOSTILE))];
    section.blocks.push(Block::Facts(facts));
    section.blocks.push(Block::Links(vec![Link {
        section: ("speed".to_owned(), HOSTILE.to_owned()),
        text: Text::plain(HOSTILE),
    }]));
    section.blocks.push(Block::Code {
        language: "sh",
        text: HOSTILE.to_owned(),
    });
    section.blocks.push(Block::Figure(Figure {
        set_up: String::new(),
        name: HOSTILE.to_owned(),
        title: HOSTILE.to_owned(),
        alt: HOSTILE.to_owned(),
        caption: Text::plain(HOSTILE),
        notes: Text::default(),
        drawing: Default::default(),
        command: String::new(),
    }));
    section.blocks.push(Block::Picture(Picture {
        file: HOSTILE.to_owned(),
        alt: HOSTILE.to_owned(),
        svg: HOSTILE.to_owned(),
    }));
    let document = Document {
        title: HOSTILE.to_owned(),
        headline: Some(HOSTILE.to_owned()),
        lead: Vec::new(),
        sections: vec![section],
    };
    let page = with_empty_plot(&html(&document), &document);
    let tags = tags(&page);
    assert_eq!(tags.iter().filter(|tag| tag.name == "script").count(), 1);
    assert!(tags.iter().all(|tag| tag.name != "b"));
    let mut attributes = tags.iter().flat_map(|tag| &tag.attributes);
    assert!(attributes.all(|(key, _)| !key.starts_with("on")));
    let is_forbidden = |c: char| (c.is_control() && c != '\n') || c == '\u{202e}';
    assert!(!page.contains(is_forbidden));
    let shown = "&lt;script&gt;alert(1)&lt;/script&gt;&quot;&#39;&amp;`";
    assert_eq!(page.matches(shown).count(), 24);
}

#[test]
fn a_command_is_folded_and_stays_text() {
    assert_eq!(
        super::command("plot --where '<b>'\ntable"),
        "<details class=\"command\"><summary>Command</summary><pre><code>\
         <span>plot</span> <span>--where</span> <span>&#39;&lt;b&gt;&#39;</span>\n\
         <span>table</span></code></pre></details>"
    );
    assert_eq!(super::command(""), "");
}

#[test]
fn a_small_page_matches_the_golden_file() {
    let golden =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("src/report/output/html/tests/small.html");
    let body = with_empty_plot(&body(&small()), &small());
    tags(&html(&small()));
    assert_golden(golden, &body);
}

#[test]
fn the_policy_allows_only_our_script() {
    let page = html(&small());
    let (_, script) = page.split_once("<script>").unwrap();
    let (script, _) = script.split_once("</script>").unwrap();
    let hash = BASE64_STANDARD.encode(Sha256::digest(script));
    assert_eq!(SCRIPT_SHA256, format!("sha256-{hash}"));
    assert!(!STYLE.contains("</") && !STYLE.contains("url(") && !STYLE.contains("@import"));
}

#[test]
fn a_question_without_an_answer_takes_one_line() {
    let mut table = Table::new("slos", Text::default(), &[Column::text("run", "run")]);
    table.row(vec![Cell::text("a").marked(Flag::InvalidRuns)]);
    let mut question = Section::question("goals", "Were the goals met?");
    question.table(table);
    let page = |question: &Section| {
        let sections = vec![question.clone()];
        html(
            &Document {
                sections,
                ..small()
            }
            .arranged(),
        )
    };
    let brief = page(&question);
    assert!(brief.contains("<section id=\"goals\" class=\"brief\""));
    let title = format!("<summary>Table: SLOs (1 row) {}</summary>", mark());
    assert!(brief.contains(&title), "{brief}");

    // The first finding becomes the answer, and a marked finding is not collapsed.
    question.list(["first", "plain", "⚠ marked"].map(Text::parse).to_vec());
    let page = page(&question);
    let (open, folded) = page.split_once("<summary>Table").unwrap();
    assert!(open.contains("<p class=\"answer\">first</p>") && open.contains("marked</li>"));
    assert!(folded.contains("<li>plain</li>") && !page.contains("class=\"brief\""));
}

#[test]
fn a_document_without_sections_is_a_page() {
    let document = Document {
        title: "x".to_owned(),
        headline: None,
        lead: Vec::new(),
        sections: Vec::new(),
    };
    let tags = tags(&html(&document));
    assert!(tags.iter().all(|tag| tag.name != "nav"));
}
