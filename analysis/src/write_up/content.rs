//! Looks up what markers ask for in a report.

use super::error::Problem;
use super::markers::MarkerKind;
use super::marks;
use super::warning::Concern;
use crate::report::document::text::{escape, first_sentence};
use crate::report::document::{
    Block, Cell, ColumnKind, Document, Figure, MARK, Section, Table, Text,
};

/// Returns the link target of a figure.
pub(super) type Link<'a> = dyn FnMut(&Figure) -> Result<String, Problem> + 'a;

/// What a marker asks for.
pub(super) struct Content {
    pub(super) markdown: String,
    /// What `markdown` does not tell its author.
    pub(super) concerns: Vec<Concern>,
}

/// Returns the content of a marker.
///
/// # Errors
/// If the report has nothing with this name, or a figure's file is missing.
pub(super) fn content(
    document: &Document,
    kind: MarkerKind,
    name: &str,
    link: &mut Link<'_>,
) -> Result<Content, Problem> {
    let markdown = match kind {
        MarkerKind::Table => table(document, name)?.for_readers().markdown_with_caption(),
        MarkerKind::Figure => figure(document, name, link)?,
        MarkerKind::Findings => findings(document, name)?,
        MarkerKind::Value => return value(document, name),
    };
    Ok(Content {
        markdown,
        concerns: Vec::new(),
    })
}

fn table<'a>(document: &'a Document, name: &str) -> Result<&'a Table, Problem> {
    let tables = document.tables();
    let found = tables.iter().find(|table| table.name == name);
    found.copied().ok_or_else(|| {
        let names = tables.iter().map(|table| table.name.clone());
        unknown_name("table", name, names.collect())
    })
}

fn figure(document: &Document, name: &str, link: &mut Link<'_>) -> Result<String, Problem> {
    let figures = document.figures();
    let found: Option<&&Figure> = figures.iter().find(|figure| figure.name == name);
    let figure = found.ok_or_else(|| {
        let names = figures.iter().map(|figure| figure.name.clone());
        unknown_name("figure", name, names.collect())
    })?;
    let picture = format!(
        "![{}]({})",
        escape(first_sentence(&figure.alt)).replace(']', "\\]"),
        link(figure)?
    );
    let caption = figure.whole_caption().markdown();
    Ok(format!(
        "{picture}\n\n*{}.* {caption}",
        escape(figure.title.trim_end_matches('.'))
    ))
}

/// Returns the items of a section's own lists, warnings first.
fn findings(document: &Document, anchor: &str) -> Result<String, Problem> {
    let summary = document.summary();
    let sections = [&summary].into_iter().chain(document.all_sections());
    let mut items_by_anchor: Vec<_> = sections
        .map(|section| (section.anchor.as_str(), list_items(section)))
        .collect();
    items_by_anchor.retain(|(_, items)| !items.is_empty());
    let found = items_by_anchor.iter().find(|(known, _)| *known == anchor);
    let (_, items) = found.ok_or_else(|| {
        let names = items_by_anchor
            .iter()
            .map(|(anchor, _)| (*anchor).to_owned());
        unknown_name("section with findings", anchor, names.collect())
    })?;
    Ok(items.join("\n"))
}

/// Returns the findings of a section as Markdown.
fn list_items(section: &Section) -> Vec<String> {
    let item = |text: &Text| format!("- {}", text.markdown());
    let warning_item = |text: &Text| {
        if text.is_marked() {
            item(text)
        } else {
            format!("- {MARK} {}", text.markdown())
        }
    };
    let mut warnings = Vec::new();
    let mut list = Vec::new();
    for block in &section.blocks {
        match block {
            Block::Warnings(texts) => warnings.extend(texts.iter().map(warning_item)),
            Block::Answer(text) => list.push(item(text)),
            Block::List(texts) => list.extend(texts.iter().map(item)),
            Block::Links(links) => list.extend(links.iter().map(|link| item(&link.text))),
            _ => {}
        }
    }
    [warnings, list].concat()
}

/// Returns the cell with the key `TABLE/ROW/COLUMN`.
fn value(document: &Document, key: &str) -> Result<Content, Problem> {
    let parts = key.split_once('/').and_then(|(table, rest)| {
        let (row, column) = rest.rsplit_once('/')?;
        Some((table, row, column))
    });
    let Some((name, row, column)) = parts else {
        return Err(Problem::MalformedKey {
            key: key.to_owned(),
        });
    };
    let table = &table(document, name)?.with_aliases();
    let column_index = table.columns.iter().position(|known| known.key == column);
    let column_index = column_index.ok_or_else(|| {
        let names = table.columns.iter().map(|column| column.key.to_string());
        let item = format!("column of the table `{name}`");
        unknown_name(&item, column, names.collect())
    })?;
    let row_keys = RowKeys::new(table);
    let found = row_keys.find(row);
    let Some(&row_index) = found.first() else {
        return Err(unknown_name(
            &format!("row of the table `{name}`"),
            row,
            row_keys.keys,
        ));
    };
    let cells = &table.rows[row_index];
    let mut concerns = Vec::new();
    if found.len() > 1 {
        let key_of = |index: &usize| format!("{name}/{}/{column}", row_keys.shortest(*index));
        concerns.push(Concern::Ambiguous(found.iter().map(key_of).collect()));
    }
    let reasons = marks::reasons(table, cells, column_index);
    if !reasons.is_empty() {
        concerns.push(Concern::Marked(reasons));
    }
    let notes = table.notes_on_cell(row_index, column_index);
    concerns.extend(notes.iter().map(|note| Concern::Note(note.sentence())));
    Ok(Content {
        markdown: match cells[column_index].without_doubts() {
            Cell::Interval(low, high) => format!("\\[{low}, {high}\\]"),
            cell => escape(&cell.shown()),
        },
        concerns,
    })
}

/// The keys of a table's rows.
struct RowKeys<'a> {
    table: &'a Table,
    keys: Vec<String>,
}

impl<'a> RowKeys<'a> {
    fn new(table: &'a Table) -> Self {
        RowKeys {
            table,
            keys: table.rows.iter().map(|row| row_key(table, row)).collect(),
        }
    }

    /// Returns the indexes of the rows that fit `wanted` by the strictest rule that any row meets.
    fn find(&self, wanted: &str) -> Vec<usize> {
        let wanted = &normalized(wanted);
        self.matching(wanted, begins_with)
            .or_else(|| self.matching(wanted, matches_with_extra_settings))
            .unwrap_or_default()
    }

    /// Returns the rows that match, the preferred ones first; `None` if none does.
    fn matching(&self, wanted: &str, matches: impl Fn(&str, &str) -> bool) -> Option<Vec<usize>> {
        let fits = |index: &usize| matches(&normalized(&self.keys[*index]), wanted);
        let mut found: Vec<usize> = (0..self.keys.len()).filter(fits).collect();
        found.sort_by_cached_key(|index| !self.table.preferred_rows.contains(index));
        (!found.is_empty()).then_some(found)
    }

    /// Returns the fewest cells that fit only this row, or else its whole key.
    fn shortest(&self, index: usize) -> &str {
        let key = &self.keys[index];
        let mut beginnings = key.match_indices('/').map(|(end, _)| &key[..end]);
        beginnings
            .find(|beginning| self.find(beginning) == [index])
            .unwrap_or(key)
    }
}

/// Whether a row's key begins with the wanted cells.
fn begins_with(key: &str, wanted: &str) -> bool {
    let rest = key.strip_prefix(wanted);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Like [`begins_with`], but each cell of the key may list further comma-separated settings.
fn matches_with_extra_settings(key: &str, wanted: &str) -> bool {
    let mut cells = key.split('/');
    wanted.split('/').all(|wanted_cell| {
        cells
            .next()
            .is_some_and(|cell| has_all_settings(cell, wanted_cell))
    })
}

fn has_all_settings(cell: &str, wanted_cell: &str) -> bool {
    wanted_cell
        .split(", ")
        .all(|wanted| cell.split(", ").any(|setting| setting == wanted))
}

/// Returns the text cells before the first number, without marks.
fn row_key(table: &Table, row: &[Cell]) -> String {
    let cells = table.columns.iter().zip(row);
    let text = cells.take_while(|(column, _)| column.kind == ColumnKind::Text);
    let cells = text.map(|(_, cell)| cell.unmarked().shown().trim().to_owned());
    cells.collect::<Vec<String>>().join("/")
}

/// Returns `key` with `x` instead of `×`, which is hard to type.
fn normalized(key: &str) -> String {
    key.trim().replace('×', "x")
}

fn unknown_name(item: &str, name: &str, known: Vec<String>) -> Problem {
    Problem::UnknownName {
        item: item.to_owned(),
        name: name.to_owned(),
        known,
    }
}
