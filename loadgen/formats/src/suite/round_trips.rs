//! Reads `round_trips`: a table of TOML, or a matrix that is pasted from a cloud provider's page.

use std::collections::BTreeMap;
use std::time::Duration;

use super::document::{Invalid, Item, Table};
use crate::places::read_matrix;
use crate::settings::sites::Form;
use crate::workload::units::{ValueError, duration_text, parse_duration};

const EXAMPLE: &str = "RTTs to other sites, such as { office = \"10ms\", cloud = \"80ms\" }";

/// The longest round trip that may be written as a number, in ms. A run checks its own limits only
/// for the pairs it uses.
const MAX_MS: f64 = 3_600_000.0;

/// A round trip, with the names of its sites as the file has them.
struct Cell<'a> {
    /// The byte offset in the file at which an error in this cell is reported.
    offset: usize,
    sites: [&'a str; 2],
    time: Duration,
}

/// Reads `round_trips` and returns it as the setting's text, `a-b-10ms-a-c-80ms`, with the pairs in
/// the file's order.
pub(super) fn read(item: &Item<'_>) -> Result<String, Invalid> {
    let cells = match item.as_text() {
        Some(text) if text.contains('\n') => read_pasted_matrix(item, text)?,
        Some(text) => return Ok(text.to_owned()),
        None => read_nested_tables(&item.table(EXAMPLE)?)?,
    };
    if cells.is_empty() {
        return Err(item.invalid("round_trips has no pair of sites"));
    }
    let mut words = Vec::new();
    let mut spellings = BTreeMap::new();
    for cell in cells {
        let offset = cell.offset;
        let invalid = |message| Invalid { offset, message };
        for written in cell.sites {
            let name = Form::Site.parse(written);
            let name = name.map_err(|why| invalid(why.to_string()))?;
            let first = *spellings.entry(name).or_insert(written);
            if first != written {
                let why =
                    format!("{first:?} and {written:?} are both the site {name}: use one spelling");
                return Err(invalid(why));
            }
            words.push(name.to_owned());
        }
        words.push(duration_text(cell.time));
    }
    Ok(words.join("-"))
}

/// Reads a table with a table for each site.
fn read_nested_tables<'a>(table: &Table<'a>) -> Result<Vec<Cell<'a>>, Invalid> {
    let mut cells = Vec::new();
    for (from, others) in table.items() {
        for (to, item) in others.table(EXAMPLE)?.items() {
            let time = match item.as_text() {
                Some(text) => parse_rtt(text).map_err(|why| item.invalid_value(why))?,
                None => {
                    let millis = item.number(0.0..=MAX_MS, " ms")?;
                    Duration::from_micros((millis * 1e3).round() as u64)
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

/// Reads a pasted table.
fn read_pasted_matrix<'a>(item: &Item<'_>, text: &'a str) -> Result<Vec<Cell<'a>>, Invalid> {
    let pairs = read_matrix(text).map_err(|why| item.invalid(format!("round_trips: {why}")))?;
    let cell = |(sites, time)| Cell {
        offset: item.offset,
        sites,
        time,
    };
    Ok(pairs.into_iter().map(cell).collect())
}

/// Reads a duration. A number without a unit counts milliseconds.
fn parse_rtt(text: &str) -> Result<Duration, ValueError> {
    if text.ends_with(|last: char| last.is_ascii_digit()) {
        return parse_duration(&format!("{text}ms"));
    }
    parse_duration(text)
}
