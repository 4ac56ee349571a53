//! Finds the rows that only copy another trial. They would narrow a confidence interval without
//! adding a measurement.

use std::collections::HashMap;

use crate::columns::column::{Column, having};
use crate::names::words::Meaning;
use crate::{RunTable, greatest_common_divisor};

impl RunTable {
    /// Returns the `rows` of a configuration that have a value of `metric`, without the copies.
    ///
    /// Rows are copies if they agree in all measurements, and if every row
    /// has such copies, as when a script has saved its results twice. Coarse values may agree by
    /// chance, so the mean never changes, and numbered trials are copies only if all of them agree.
    pub fn rows_without_copies(&self, metric: &Column, rows: &[usize]) -> Vec<usize> {
        let mut rows = rows.to_vec();
        rows.retain(|row| metric.numbers[*row].is_some());
        // This test is cheap, and nearly all configurations end here.
        if times_saved(&equal_rows(&[metric], &rows)) < 2 {
            return rows;
        }
        let compared: Vec<&Column> = (self.columns.iter())
            .filter(|column| column.meaning.is_measurement() || column.is_other_metric())
            .collect();
        let classes = equal_rows(&compared, &rows);
        let mut trials = having(&self.columns, |meaning| meaning == Meaning::Trial);
        if classes.len() > 1 && trials.any(|trial| trial.varies_in(&classes)) {
            return rows;
        }
        let times_saved = times_saved(&classes);
        let originals = classes
            .iter()
            .flat_map(|class| &class[..class.len() / times_saved]);
        let mut originals: Vec<usize> = originals.copied().collect();
        originals.sort_unstable();
        originals
    }
}

/// Groups the rows that have the same numbers in all `columns`.
fn equal_rows(columns: &[&Column], rows: &[usize]) -> Vec<Vec<usize>> {
    let mut classes: HashMap<Vec<Option<u64>>, Vec<usize>> = HashMap::new();
    for &row in rows {
        let numbers = columns.iter().map(|column| column.numbers[row]);
        let key = numbers.map(|number| number.map(f64::to_bits)).collect();
        classes.entry(key).or_default().push(row);
    }
    classes.into_values().collect()
}

/// Returns how often the whole set of rows repeats; 0 without rows.
fn times_saved(classes: &[Vec<usize>]) -> usize {
    let sizes = classes.iter().map(|class| class.len() as u64);
    sizes.fold(0, greatest_common_divisor) as usize
}
