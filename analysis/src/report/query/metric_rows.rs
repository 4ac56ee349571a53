//! `table --rows metric`: a row for each metric.

use super::dataset::{MetricInfo, same_name, with_unit};
use super::selection::Selection;
use super::table::TableLayout;
use crate::report::document::text::one_line;
use crate::report::document::{Cell, Column, Table};

const METRIC: &str = "metric";

impl TableLayout {
    /// Returns the position of `metric` among the rows, unless that is the name of a user's column.
    pub(super) fn metric_position(&self, selection: &Selection<'_>) -> Option<usize> {
        let position = self.rows.iter().position(|name| same_name(name, METRIC));
        position.filter(|_| selection.dimension(METRIC).is_err())
    }

    /// Returns the layout with its metrics in the columns, as CSV and JSON have them.
    pub(crate) fn with_metric_columns(&self, selection: &Selection<'_>) -> TableLayout {
        let mut layout = self.clone();
        if let Some(position) = self.metric_position(selection) {
            layout.rows.remove(position);
        }
        layout
    }
}

/// Folds a table that has the same columns for each metric. `position` is the number of settings that
/// come before the metric.
pub(super) fn fold(
    table: &mut Table,
    position: usize,
    metrics: &[MetricInfo],
    selection: &Selection<'_>,
) {
    let settings = table.columns.iter().filter(|one| one.is_setting).count();
    let per_metric = (table.columns.len() - settings) / metrics.len().max(1);
    let lines = std::mem::take(&mut table.rows);
    let shown_by_line = std::mem::take(&mut table.shown_by_row);
    table.columns.truncate(settings + per_metric);
    for column in &mut table.columns[settings..] {
        column.unit = "";
        column.metric = None;
    }
    table.columns.insert(position, Column::text(METRIC, METRIC));
    table.has_metric_rows = true;
    let indexes: Vec<usize> = (0..lines.len()).collect();
    for group in indexes.chunk_by(|one, next| lines[*one][..position] == lines[*next][..position]) {
        for (nth, metric) in metrics.iter().enumerate() {
            let renames = &selection.renames;
            let name = with_unit(renames.metric_header(metric), renames.metric_unit(metric));
            for &line in group {
                let mut row = lines[line][..settings].to_vec();
                row.insert(position, Cell::text(one_line(&name)));
                row.extend_from_slice(&lines[line][settings + nth * per_metric..][..per_metric]);
                let (_, mut shown) = shown_by_line[line].clone();
                shown.metrics.extend(metric.run_metric);
                table.showing(shown).row(row);
            }
        }
    }
}
