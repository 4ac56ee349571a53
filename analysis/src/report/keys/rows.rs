//! Finds the rows of a table that a key fits.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::lists::distinct;
use crate::report::document::{Cell, ColumnKind, Table};

/// The signs in keys that are hard to type, each with what stands for it.
pub(crate) const IN_ASCII: [(char, &str); 6] = [
    ('×', "x"),
    ('–', "-"),
    ('−', "-"),
    ('→', "->"),
    ('“', "\""),
    ('”', "\""),
];

/// The keys of a table's rows.
pub(crate) struct RowKeys {
    /// They have no checksums, so errors list these.
    pub(crate) keys: Vec<String>,
    /// Each row's key in ASCII: without its checksums, and then as the table's CSV file has it.
    in_ascii: Vec<Spelling>,
    /// For each cell of a key, the indexes of the spellings that have each part, in ascending order.
    spellings_by_part: Vec<FxHashMap<String, Vec<usize>>>,
    /// The rows of the main configurations, if the table is that of a built-in suite.
    main_rows: Option<Vec<usize>>,
}

struct Spelling {
    row: usize,
    key: String,
}

/// How a key fits a row that has all its parts. The strictest rule is first.
#[derive(Clone, Copy)]
enum Rule {
    Whole,
    /// A cell may contain `/`, so one row's whole key can be the beginning of another's.
    FirstCells,
    /// The row's cells list further settings.
    SomeSettings,
}

impl RowKeys {
    pub(crate) fn new(table: &Table, is_built_in_suite: bool) -> Self {
        let mut keys = Vec::new();
        let mut in_ascii = Vec::new();
        for (row, cells) in table.rows.iter().enumerate() {
            let stored = row_key(table, cells);
            let short = without_checksums(&stored);
            let spelling = |key| Spelling {
                row,
                key: normalized(key),
            };
            in_ascii.push(spelling(&short));
            if stored != short {
                in_ascii.push(spelling(&stored));
            }
            keys.push(short);
        }
        let mut spellings_by_part: Vec<FxHashMap<String, Vec<usize>>> = Vec::new();
        for (at, spelling) in in_ascii.iter().enumerate() {
            for part in parts(&spelling.key) {
                if part.cell == spellings_by_part.len() {
                    spellings_by_part.push(FxHashMap::default());
                }
                let of_cell = &mut spellings_by_part[part.cell];
                let with_part = of_cell.entry(part.text.to_owned()).or_default();
                if with_part.last() != Some(&at) {
                    with_part.push(at);
                }
            }
        }
        RowKeys {
            keys,
            in_ascii,
            spellings_by_part,
            main_rows: is_built_in_suite.then(|| table.preferred_rows.clone()),
        }
    }

    pub(super) fn has_part(&self, part: &str) -> bool {
        (self.spellings_by_part.iter()).any(|of_cell| of_cell.contains_key(part))
    }

    /// Returns the indexes of the rows that fit `wanted` by the strictest rule that any row meets.
    pub(crate) fn find(&self, wanted: &str) -> Vec<usize> {
        let wanted = &normalized(wanted);
        let mut by_rule = [Vec::new(), Vec::new(), Vec::new()];
        for at in self.with_all_parts(wanted) {
            let Spelling { row, key } = &self.in_ascii[at];
            let rule = match key.as_bytes().strip_prefix(wanted.as_bytes()) {
                Some([]) => Rule::Whole,
                Some([b'/', ..]) => Rule::FirstCells,
                _ => Rule::SomeSettings,
            };
            by_rule[rule as usize].push(*row);
        }
        let strictest = by_rule.iter_mut().find(|rows| !rows.is_empty());
        let mut found = strictest.map_or_default(std::mem::take);
        found.dedup();
        let (Some(main_rows), &[first, _, ..]) = (&self.main_rows, &found[..]) else {
            return found;
        };
        // A setting that the key omits has the value of the suite's own configuration, which is first.
        let cell_count = beginnings(wanted).len();
        let named_cells = |at: usize| {
            let beginnings = beginnings(&self.keys[at]);
            beginnings[cell_count.min(beginnings.len()) - 1]
        };
        let first_cells = named_cells(first);
        let first_cluster = with_one_setting(&parts(first_cells), 0);
        found.retain(|at| {
            let cells = named_cells(*at);
            cells == first_cells || with_one_setting(&parts(cells), 0) != first_cluster
        });
        if found.iter().any(|at| main_rows.contains(at)) {
            found.retain(|at| main_rows.contains(at));
        }
        found
    }

    /// Returns the indexes of the spellings that have every part of a key in the same cell.
    fn with_all_parts(&self, key: &str) -> Vec<usize> {
        let mut lists: Vec<&[usize]> = Vec::new();
        for part in parts(key) {
            let of_cell = self.spellings_by_part.get(part.cell);
            match of_cell.and_then(|of_cell| of_cell.get(part.text)) {
                Some(list) => lists.push(list),
                None => return Vec::new(),
            }
        }
        // A part that all spellings have excludes none.
        lists.retain(|list| list.len() < self.in_ascii.len());
        lists.sort_by_key(|list| list.len());
        let [shortest, others @ ..] = &lists[..] else {
            return (0..self.in_ascii.len()).collect();
        };
        let mut common = shortest.to_vec();
        for list in others {
            common.retain(|at| list.binary_search(at).is_ok());
        }
        common
    }

    /// Returns a test of whether a key fits only this row. It looks up a key of several rows only once.
    fn fits_only(&self) -> impl FnMut(&str, usize) -> bool {
        let mut ambiguous = FxHashSet::default();
        move |key, row| {
            if ambiguous.contains(key) {
                return false;
            }
            let found = self.find(key);
            if found.len() > 1 {
                ambiguous.insert(key.to_owned());
            }
            found == [row]
        }
    }

    /// Returns for each row the fewest cells that fit only it; `None` if another row has the same key.
    pub(crate) fn shortest(&self) -> Vec<Option<&str>> {
        let mut fits_only = self.fits_only();
        let keys = self.keys.iter().enumerate();
        keys.map(|(row, key)| {
            beginnings(key)
                .into_iter()
                .find(|beginning| fits_only(beginning, row))
        })
        .collect()
    }

    /// Returns for each row the keys in ASCII that fit only it.
    pub(crate) fn spellings(&self) -> Vec<Vec<String>> {
        let mut fits_only = self.fits_only();
        let spellings = |of_row: &[Spelling]| {
            let wholes = whole_spellings(of_row);
            let mut candidates = Vec::new();
            for whole in &wholes {
                candidates.append(&mut beginnings(whole));
            }
            let mut unique = Vec::new();
            for key in distinct(candidates) {
                if fits_only(key, of_row[0].row) {
                    unique.push(key.to_owned());
                }
            }
            unique
        };
        let by_row = self.in_ascii.chunk_by(|one, next| one.row == next.row);
        by_row.map(spellings).collect()
    }
}

/// Returns a row's whole key, also with none or only one of the settings that follow the first part
/// of a cell.
fn whole_spellings(of_row: &[Spelling]) -> Vec<String> {
    let mut wholes: Vec<String> = of_row.iter().map(|one| one.key.clone()).collect();
    let parts = parts(&of_row[0].key);
    if let Some(last @ 1..) = parts.iter().map(|part| part.nth).max() {
        wholes.extend((0..=last).map(|kept| with_one_setting(&parts, kept)));
    }
    wholes
}

/// Returns a key that has only the first part of each cell, and its `kept`th.
fn with_one_setting(parts: &[Part<'_>], kept: usize) -> String {
    let mut key = String::new();
    for part in parts {
        key += match (part.cell, part.nth) {
            (0, 0) => "",
            (_, 0) => "/",
            (_, nth) if nth == kept => ", ",
            _ => continue,
        };
        key += part.text;
    }
    key
}

/// A cell of a key, or one of its comma-separated settings.
pub(super) struct Part<'k> {
    cell: usize,
    /// Its index within the cell.
    nth: usize,
    pub(super) text: &'k str,
}

pub(super) fn parts(key: &str) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut cell = 0;
    let mut nth = 0;
    let mut start = 0;
    let mut rest = key.as_bytes();
    loop {
        if let [] | [b'/', ..] | [b',', b' ', ..] = rest {
            let end = key.len() - rest.len();
            let text = &key[start..end];
            parts.push(Part { cell, nth, text });
            (cell, nth, start) = match rest {
                [b'/', ..] => (cell + 1, 0, end + "/".len()),
                _ => (cell, nth + 1, end + ", ".len()),
            };
        }
        let [_, after @ ..] = rest else { return parts };
        rest = after;
    }
}

/// Returns the first cell of a key, the first two, and so on.
fn beginnings(key: &str) -> Vec<&str> {
    let mut beginnings = Vec::new();
    let mut rest = key.as_bytes();
    while let [byte, after @ ..] = rest {
        if *byte == b'/' {
            beginnings.push(&key[..key.len() - rest.len()]);
        }
        rest = after;
    }
    beginnings.push(key);
    beginnings
}

/// Returns the text cells before the first number, without marks.
fn row_key(table: &Table, row: &[Cell]) -> String {
    let cells = table.columns.iter().zip(row);
    let text = cells.take_while(|(column, _)| column.kind == ColumnKind::Text);
    let cells = text.map(|(_, cell)| cell.unmarked().shown().trim().to_owned());
    cells.collect::<Vec<String>>().join("/")
}

/// Returns `3 × kill leader` for `3 × kill leader (schedule 5d1c07a2)`.
fn without_checksums(key: &str) -> String {
    let schedule = key.split_once(" (schedule ");
    match schedule.and_then(|(before, rest)| Some((before, rest.split_once(')')?.1))) {
        Some((before, after)) => before.to_owned() + &without_checksums(after),
        None => key.to_owned(),
    }
}

/// Returns `key` as it can be typed.
pub(crate) fn normalized(key: &str) -> String {
    let mut rest = key.as_bytes();
    while let [_, after @ ..] = rest {
        // TeX drops the spaces around each part of a key.
        if let [b' ', b'/', ..] | [b'/', b' ', ..] = rest {
            let parts: Vec<String> = key.split('/').map(normalized).collect();
            return parts.join("/");
        }
        rest = after;
    }
    let mut typed = key.trim().to_owned();
    for (sign, ascii) in &IN_ASCII {
        if typed.is_ascii() {
            break;
        }
        typed = typed.replace(*sign, ascii);
    }
    typed
}
