//! Writes the file of `telegraft table --values`.

use super::lookup::{self, Lookup};
use crate::prose::up_to;
use crate::report::document::{ColumnKind, Table};
use crate::report::keys::{Configurations, KeyedTable};

const FIRST_LINE: &str = "% Needs \\usepackage{siunitx} (siunitx 3).\n";

/// The most rows and columns that the warning names.
const MAX_NAMED: usize = 5;

/// Returns the cells of a table for readers, with `name` as the TABLE of their keys, and a warning if
/// some have no key.
pub(crate) fn own_table_file(table: &Table, name: &str) -> (String, Option<String>) {
    let mut table = table.clone();
    name.clone_into(&mut table.name);
    // A setting names its row, even if it is a number.
    for column in table.columns.iter_mut().filter(|column| column.is_setting) {
        column.kind = ColumnKind::Text;
    }
    let configurations = Configurations::default();
    let is_built_in_suite = false;
    let keyed = KeyedTable::new(None, &table, is_built_in_suite, &configurations);
    let comments = lookup::list_keys(&format!("\\TelegraftValue{{{name}"), &keyed);
    let lacking = lookup::without_keys(&keyed);
    let warning = (!lacking.is_empty()).then(|| {
        let names = lacking.iter().map(|name| format!("“{name}”")).collect();
        format!(
            "⚠ These rows or columns have no key, because LaTeX could not read their names: {}.",
            up_to(MAX_NAMED, names)
        )
    });
    let cells = Lookup::new(&[vec![keyed]]).text;
    ([FIRST_LINE, &comments, &cells].concat(), warning)
}
