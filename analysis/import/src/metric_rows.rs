//! Detects logs with a row for each metric. They are read as request logs only if `--where` selects
//! one metric.

use telegraft_formats::csv_reader::{normal_name, truncated};
use telegraft_formats::workload::printable;

use crate::columns::cell::{is_time, is_too_long};
use crate::columns::column::{Basis, Column};
use crate::error::Refusal;
use crate::names::choices::Choices;
use crate::names::words::{Meaning, Words};
use crate::text::long_form::{METRICS, VALUES};

/// The most metrics that a message lists.
const MAX_LISTED: usize = 20;

/// The columns with the name and the value of each row's metric.
pub(crate) struct MetricRows<'c> {
    position: usize,
    names: &'c Column,
    values: &'c Column,
}

/// The metric that `--where` selects, and the position of the column with the metric names.
#[derive(Clone)]
pub(crate) struct SelectedMetric {
    pub(crate) position: usize,
    pub(crate) name: String,
}

impl<'c> MetricRows<'c> {
    /// Returns `None` if the header says that all values are times, or if there is only one metric.
    pub(crate) fn find(columns: &'c [Column], choices: &Choices) -> Option<MetricRows<'c>> {
        let is_latency = |column: &&Column| choices.meaning(&column.name) == Some(Meaning::Latency);
        let is_value = |column: &&Column| VALUES.iter().any(|word| column.words().has(word));
        let values = columns
            .iter()
            .find(is_latency)
            .or(columns.iter().find(is_value))?;
        if names_time(&values.name) || values.texts.iter().all(|text| is_time(text)) {
            return None;
        }
        let position = columns.iter().position(|column| {
            let is_metric_header = METRICS.contains(&&*normal_name(&column.name))
                && choices.explicit_meaning(&column.name) != Some(Meaning::Label);
            let has_metrics =
                is_metric_header || (is_value(&values) && has_metric_names(column, choices));
            column.name != values.name && column.varies() && has_metrics
        })?;
        Some(MetricRows {
            position,
            names: &columns[position],
            values,
        })
    }

    /// Returns the one metric that `--where` names.
    pub(crate) fn selected(&self, choices: &Choices) -> Option<SelectedMetric> {
        let name = normal_name(&self.names.name);
        let spellings = [format!("label_{name}"), name];
        let (_, metric) = choices.filters.iter().find(|(setting, value)| {
            spellings.contains(&normal_name(setting)) && self.names.texts.contains(value)
        })?;
        Some(SelectedMetric {
            position: self.position,
            name: metric.clone(),
        })
    }

    /// Asks for a selection.
    pub(crate) fn refusal(&self, choices: &Choices) -> Refusal {
        let metrics = &self.names.texts;
        let mut listed = Vec::new();
        for name in metrics.iter().map(|name| printable(&truncated(name))) {
            if listed.len() < MAX_LISTED && !listed.contains(&name) {
                listed.push(name);
            }
        }
        let first_time = metrics.iter().find(|name| names_time(name));
        Refusal::MetricRows {
            column: self.names.name.clone(),
            values: self.values.name.clone(),
            listed: listed.join(", "),
            selected: self.selected(choices).map(|selected| selected.name),
            likeliest: first_time.unwrap_or(&metrics[0]).clone(),
        }
    }
}

/// Returns the position of a guessed label that may name metrics, if the latency column has a
/// generic name such as `value`. The metrics `waiting` and `sent` look like operation names.
pub(crate) fn find_doubtful_label(columns: &[Column]) -> Option<usize> {
    let values = columns
        .iter()
        .find(|column| column.meaning == Meaning::Latency)?;
    if !VALUES.contains(&normal_name(&values.name).as_str()) {
        return None;
    }
    columns.iter().position(|column| {
        column.basis == Basis::Guessed && column.texts.iter().all(|text| is_identifier(text))
    })
}

fn has_metric_names(column: &Column, choices: &Choices) -> bool {
    choices.explicit_meaning(&column.name).is_none()
        && !column.is_from_path
        && column
            .texts
            .iter()
            .any(|text| is_identifier(text) && names_time(text))
}

/// Whether a text can be a metric's name. This excludes URLs and error messages.
fn is_identifier(text: &str) -> bool {
    text.starts_with(char::is_alphabetic) && !text.contains([' ', '/']) && !is_too_long(text)
}

fn names_time(name: &str) -> bool {
    let words = Words::split(name);
    words.meaning() == Some(Meaning::Latency)
        || words.has("latency duration")
        || words.unit().is_some() && !words.may_be_rate()
}
