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
    /// Each key in ASCII: without its checksums, and as the table's CSV file has it.
    in_ascii: Vec<Vec<String>>,
    /// The rows that have each of the [`parts`] of these, in ascending order.
    rows_by_part: FxHashMap<String, Vec<usize>>,
    /// The rows of the main configurations, if the table is that of a built-in suite.
    main_rows: Option<Vec<usize>>,
}

impl RowKeys {
    pub(crate) fn new(table: &Table, is_built_in_suite: bool) -> Self {
        let stored_keys: Vec<String> = table.rows.iter().map(|row| row_key(table, row)).collect();
        let keys: Vec<String> = stored_keys
            .iter()
            .map(|key| without_checksums(key))
            .collect();
        let both = keys.iter().zip(&stored_keys);
        let spellings = |(key, stored)| {
            distinct(
                distinct([key, stored])
                    .into_iter()
                    .map(|key: &String| normalized(key)),
            )
        };
        let in_ascii: Vec<Vec<String>> = both.map(spellings).collect();
        let mut rows_by_part: FxHashMap<String, Vec<usize>> = FxHashMap::default();
        for (row, spellings) in in_ascii.iter().enumerate() {
            for part in distinct(spellings.iter().flat_map(|key| parts(key))) {
                rows_by_part.entry(part.to_owned()).or_default().push(row);
            }
        }
        RowKeys {
            rows_by_part,
            in_ascii,
            keys,
            main_rows: is_built_in_suite.then(|| table.preferred_rows.clone()),
        }
    }

    pub(super) fn has_part(&self, part: &str) -> bool {
        self.rows_by_part.contains_key(part)
    }

    /// Returns the indexes of the rows that fit `wanted` by the strictest rule that any row meets.
    pub(crate) fn find(&self, wanted: &str) -> Vec<usize> {
        let wanted = &normalized(wanted);
        let candidates = self.with_all_parts(wanted);
        let matching = |matches: fn(&str, &str) -> bool| -> Vec<usize> {
            let fits = |at: &usize| self.in_ascii[*at].iter().any(|key| matches(key, wanted));
            candidates.iter().copied().filter(fits).collect()
        };
        // A cell may contain `/`, so one row's whole key can be the beginning of another's.
        let mut found = matching(str::eq);
        if found.is_empty() {
            found = matching(begins_with);
        }
        if found.is_empty() {
            found = matching(matches_with_extra_settings);
        }
        let (Some(main_rows), Some(&first)) = (&self.main_rows, found.first()) else {
            return found;
        };
        // A setting that the key omits has the value of the suite's own configuration, which is first.
        let named_cells = |at: usize| self.keys[at].split('/').take(wanted.split('/').count());
        let clusters = |at: usize| named_cells(at).map(|cell| cell.split(", ").next());
        found.retain(|at| {
            named_cells(*at).eq(named_cells(first)) || clusters(*at).ne(clusters(first))
        });
        if found.iter().any(|at| main_rows.contains(at)) {
            found.retain(|at| main_rows.contains(at));
        }
        found
    }

    /// Returns the rows that have every part of a key. No rule lets it fit any other.
    fn with_all_parts(&self, key: &str) -> Vec<usize> {
        let rows_with = |part| self.rows_by_part.get(part).map_or(&[][..], Vec::as_slice);
        let mut lists: Vec<&[usize]> = parts(key).map(rows_with).collect();
        lists.sort_by_key(|rows| rows.len());
        let mut common = lists[0].to_vec();
        for rows in lists[1..]
            .iter()
            .filter(|rows| rows.len() < self.keys.len())
        {
            common.retain(|row| rows.binary_search(row).is_ok());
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
        keys.map(|(row, key)| beginnings(key).find(|beginning| fits_only(beginning, row)))
            .collect()
    }

    /// Returns for each row the keys in ASCII that fit only it.
    pub(crate) fn spellings(&self) -> Vec<Vec<String>> {
        let mut fits_only = self.fits_only();
        let spellings = |row: usize| {
            let wholes = self.whole_spellings(row);
            let candidates = distinct(wholes.iter().flat_map(|whole| beginnings(whole)));
            let unique = candidates.into_iter().filter(|key| fits_only(key, row));
            unique.map(str::to_owned).collect()
        };
        (0..self.keys.len()).map(spellings).collect()
    }

    /// Returns a row's whole key, also with none or only one of the settings that
    /// follow the first part of a cell.
    fn whole_spellings(&self, index: usize) -> Vec<String> {
        let mut wholes = self.in_ascii[index].clone();
        let cells: Vec<Vec<&str>> = (self.in_ascii[index][0].split('/'))
            .map(|cell| cell.split(", ").collect())
            .collect();
        for kept in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
            let shortened = cells.iter().map(|parts| match parts.get(kept) {
                Some(setting) if kept > 0 => format!("{}, {setting}", parts[0]),
                _ => parts[0].to_owned(),
            });
            wholes.push(shortened.collect::<Vec<_>>().join("/"));
        }
        distinct(wholes)
    }
}

/// Returns the cells of a key, with each setting of a cell apart.
pub(super) fn parts(key: &str) -> impl Iterator<Item = &str> {
    key.split('/').flat_map(|cell| cell.split(", "))
}

/// Returns the first cell of a key, the first two, and so on.
fn beginnings(key: &str) -> impl Iterator<Item = &str> {
    let ends = key.match_indices('/').map(|(end, _)| end);
    ends.chain([key.len()]).map(|end| &key[..end])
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
    let mut pairs = key.as_bytes().array_windows();
    // TeX drops the spaces around each part of a key.
    if pairs.any(|pair| matches!(pair, b" /" | b"/ ")) {
        let parts: Vec<String> = key.split('/').map(normalized).collect();
        return parts.join("/");
    }
    if key.is_ascii() {
        return key.trim().to_owned();
    }
    let mut typed = String::with_capacity(key.len());
    for c in key.trim().chars() {
        if !c.is_ascii()
            && let Some((_, ascii)) = IN_ASCII.iter().find(|(sign, _)| *sign == c)
        {
            typed.push_str(ascii);
        } else {
            typed.push(c);
        }
    }
    typed
}
