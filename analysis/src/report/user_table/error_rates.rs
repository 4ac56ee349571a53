//! The percentage of failed requests in a request log.

use std::collections::{HashMap, HashSet};

use telegraft_formats::run_table::{Column, Meaning, RunTable};

use super::figures::columns;

pub(super) struct ErrorRates {
    /// One for each row. Rows that differ only in their outcome have the same rate.
    pub(super) percents: Vec<f64>,
    pub(super) has_outcome_rows: bool,
}

/// Returns `None` unless the log says which requests failed. An unknown column may hold the
/// failures, so a log without known failures gets no error rate, rather than 0 %.
pub(super) fn error_rates(table: &RunTable) -> Option<ErrorRates> {
    let requests = table.requests.as_ref()?;
    let (outcomes, settings): (Vec<&Column>, Vec<&Column>) = columns(table, Meaning::is_setting)
        .into_iter()
        .partition(|column| is_outcome(column));
    let mut failed = requests.without_latency.clone();
    let mut successes = Vec::new();
    let mut groups: HashMap<Vec<&String>, Vec<usize>> = HashMap::new();
    for (row, count) in requests.counts.iter().enumerate() {
        if outcomes.iter().any(|column| column.says_failed(row)) {
            failed[row] = *count;
        } else if failed[row] < *count {
            successes.push(row);
        }
        let key = settings.iter().map(|column| &column.texts[row]).collect();
        groups.entry(key).or_default().push(row);
    }
    if failed.iter().all(|count| *count == 0)
        || outcomes
            .iter()
            .any(|column| has_unknown_outcome(column, &successes))
    {
        return None;
    }
    let mut percents = vec![0.0; table.runs()];
    for rows in groups.values() {
        let failures: usize = rows.iter().map(|row| failed[*row]).sum();
        let total: usize = rows.iter().map(|row| requests.counts[*row]).sum();
        for row in rows {
            percents[*row] = 100.0 * failures as f64 / total as f64;
        }
    }
    Some(ErrorRates {
        percents,
        has_outcome_rows: !outcomes.is_empty(),
    })
}

fn is_outcome(column: &Column) -> bool {
    !column.is_from_path && (0..column.texts.len()).any(|row| column.says_failed(row))
}

/// Whether the rows that count as successes have different outcomes, such as `ok` and `refused`.
/// All HTTP statuses from 100 to 399 are one outcome.
fn has_unknown_outcome(column: &Column, successes: &[usize]) -> bool {
    let mut kinds: HashSet<&str> = HashSet::new();
    for row in successes {
        let text = column.texts[*row].as_str();
        let is_http_success = matches!(text.parse::<u16>(), Ok(100..400));
        kinds.insert(if is_http_success { "200" } else { text });
    }
    kinds.len() > 1
}
