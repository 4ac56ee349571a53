//! The key `percentiles` of a suite.

use toml::de::DeTable;

use super::document::{Invalid, Item, Table};
use crate::results::Percentile;

/// Reads the key. The list is empty without it.
pub(super) fn read(table: &Table<'_>) -> Result<Vec<Percentile>, Invalid> {
    let items = table.read("percentiles", |it| it.list(usize::MAX, "[50, 95, 99.9]"))?;
    let one = |item: &Item<'_>| {
        let text = item.number(1.0..=100.0, "")?.to_string();
        text.parse::<Percentile>()
            .map_err(|why| item.invalid_value(why))
    };
    items.iter().flatten().map(one).collect()
}

/// Returns the percentiles that the `suite.toml` of a result directory asks for.
pub fn percentiles_of(suite: &str) -> Option<Vec<Percentile>> {
    let found = read(&Table::root(&DeTable::parse(suite).ok()?));
    found.ok().filter(|it| !it.is_empty())
}
