//! Reads `round_trips`: a table of TOML, or a matrix that is pasted from a cloud provider's page.

use std::collections::BTreeMap;
use std::time::Duration;

use super::document::{Invalid, Item, Table};
use crate::places::Form;
use crate::workload::units::{ValueError, duration_text, parse_duration};

const EXAMPLE: &str = "round trips to other sites, as { office = \"10ms\", cloud = \"80ms\" }";

/// The bound for a number of milliseconds. A run checks only the pairs that it uses.
const MAX_MS: f64 = 3_600_000.0;

/// What published tables have in the place of a round trip that they lack.
const GAPS: [&str; 5] = ["", "-", "–", "—", "n/a"];

/// How the corner of a matrix may name a unit other than milliseconds.
const OTHER_UNITS: [&str; 9] = [
    "s",
    "sec",
    "seconds",
    "us",
    "µs",
    "μs",
    "usec",
    "microseconds",
    "ns",
];

/// A round trip, with the names of its sites as the file has them.
struct Cell<'a> {
    /// Where an error is reported.
    offset: usize,
    sites: [&'a str; 2],
    time: Duration,
}

/// Returns the text of the setting. It has the pairs in the file's order.
pub(super) fn read(item: &Item<'_>) -> Result<String, Invalid> {
    let cells = match item.as_text() {
        Some(text) if text.contains('\n') => matrix(item, text)?,
        Some(text) => return Ok(text.to_owned()),
        None => nested(&item.table(EXAMPLE)?)?,
    };
    if cells.is_empty() {
        return Err(item.invalid("round_trips has no pair of sites"));
    }
    let (mut pairs, mut spellings) = (Vec::new(), BTreeMap::new());
    for Cell {
        offset,
        sites,
        time,
    } in cells
    {
        let invalid = |message| Invalid { offset, message };
        for written in sites {
            let name = Form::Site.parse(written);
            let name = name.map_err(|why| invalid(why.to_string()))?;
            let first = *spellings.entry(name).or_insert(written);
            if first != written {
                let why = format!(
                    "{first:?} and {written:?} are both the site {name}: write it in one way"
                );
                return Err(invalid(why));
            }
            pairs.push(name.to_owned());
        }
        pairs.push(duration_text(time));
    }
    Ok(pairs.join("-"))
}

/// Reads a table with a table for each site.
fn nested<'a>(table: &Table<'a>) -> Result<Vec<Cell<'a>>, Invalid> {
    let mut cells = Vec::new();
    for (from, others) in table.items() {
        for (to, item) in others.table(EXAMPLE)?.items() {
            let time = match item.as_text() {
                Some(text) => time(text).map_err(|why| item.invalid_value(why))?,
                None => {
                    Duration::from_micros((item.number(0.0..=MAX_MS, " ms")? * 1e3).round() as u64)
                }
            };
            cells.push(Cell {
                offset: item.offset,
                sites: [from, to],
                time,
            });
        }
    }
    cells.sort_by_key(|cell| cell.offset);
    Ok(cells)
}

/// Reads a line of sites, and then a line for each site with its name and its round trips.
fn matrix<'a>(item: &Item<'_>, text: &'a str) -> Result<Vec<Cell<'a>>, Invalid> {
    // Markdown has a rule below the head.
    let has_content = |line: &&str| line.contains(char::is_alphanumeric);
    let mut lines = text.lines().filter(has_content);
    let head = lines.next().unwrap_or_default();
    let Some(separator) = ['|', '\t', ';', ',']
        .into_iter()
        .find(|it| head.contains(*it))
    else {
        let why = "the first line of round_trips must name the sites, with |, tabs, semicolons or commas between them";
        return Err(item.invalid(why));
    };
    let fields = |line: &'a str| -> Vec<&'a str> {
        let inner = line.trim().strip_prefix('|');
        let line = inner.and_then(|it| it.strip_suffix('|')).unwrap_or(line);
        let is_padding = |c: char| c.is_whitespace() || "*\"`".contains(c);
        let fields = line.split(separator);
        fields.map(|it| it.trim_matches(is_padding)).collect()
    };
    let (head, mut cells) = (fields(head), Vec::new());
    let mut corner = head[0].split(|c: char| c.is_whitespace() || "()[]/".contains(c));
    let other_unit = corner.find(|word| OTHER_UNITS.contains(word));
    for row in lines.map(fields) {
        let from = row[0];
        if from == head[0] {
            return Err(item.invalid(format!(
                "round_trips: the first line begins with {from:?}, and so does a row: begin it with an empty cell above the rows' names"
            )));
        }
        if row.len() != head.len() {
            let (found, wanted) = (row.len(), head.len());
            return Err(item.invalid(format!(
                "round_trips: the row {from:?} has {found} cells, and the first line has {wanted}"
            )));
        }
        for (to, text) in head.iter().zip(row).skip(1) {
            if GAPS.contains(&text.to_lowercase().as_str()) {
                continue;
            }
            if let Some(unit) = other_unit.filter(|_| is_bare(text)) {
                return Err(item.invalid(format!(
                    "round_trips: the first cell names the unit {unit}, but {text} would count milliseconds: write the unit after each number"
                )));
            }
            let invalid =
                |why| item.invalid(format!("round_trips: from {from:?} to {to:?}: {why}"));
            cells.push(Cell {
                offset: item.offset,
                sites: [from, to],
                time: time(text).map_err(invalid)?,
            });
        }
    }
    Ok(cells)
}

/// Reads a duration. A number without a unit counts milliseconds, as in all published tables.
fn time(text: &str) -> Result<Duration, ValueError> {
    if is_bare(text) {
        return parse_duration(&format!("{text}ms"));
    }
    parse_duration(text)
}

/// Whether a number lacks its unit.
fn is_bare(text: &str) -> bool {
    text.ends_with(|last: char| last.is_ascii_digit())
}
