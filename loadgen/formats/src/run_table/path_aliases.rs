//! Keeps the keys `file` and `file_number` for programs, where a setting has claimed that part of
//! the paths.

use std::collections::HashMap;

use super::column::Column;
use super::names::Meaning;
use super::paths::{PathColumn, PathColumns};

/// Returns the aliases as labels, with a cell for each row of `columns`.
pub(super) fn labels(from_paths: &PathColumns, columns: &[Column]) -> Vec<Column> {
    let find = |name: &str| columns.iter().find(|column| column.name == name);
    let settings: Vec<&PathColumn> = from_paths
        .columns
        .iter()
        .filter(|path| find(&path.name).is_some_and(|column| column.meaning.is_setting()))
        .collect();
    let mut labels = Vec::new();
    for alias in &from_paths.aliases {
        if find(&alias.name).is_some() || !follows_from(alias, &settings) {
            continue;
        }
        let mut label = Column::new(alias.name.clone());
        label.meaning = Meaning::Label;
        label.is_from_path = true;
        for line in &columns[0].lines {
            let value = &alias.values[line.source];
            label.push(value, line);
            label.numbers.push(value.parse::<u32>().ok().map(f64::from));
        }
        labels.push(label);
    }
    labels
}

/// Whether all files of a configuration have the same alias.
fn follows_from(alias: &PathColumn, settings: &[&PathColumn]) -> bool {
    let mut value_by_settings = HashMap::new();
    alias.values.iter().enumerate().all(|(file, value)| {
        let key: Vec<&String> = settings
            .iter()
            .map(|setting| &setting.values[file])
            .collect();
        *value_by_settings.entry(key).or_insert(value) == value
    })
}
