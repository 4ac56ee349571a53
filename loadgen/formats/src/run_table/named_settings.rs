//! Makes a label of each column that a command uses as a setting of runs, as in `--series quorum`.

use super::choices::Choices;
use super::column::{Basis, Column};
use super::names::Meaning;
use super::paths::answers_to;
use crate::csv_reader::normal_name;

/// Returns the choices with which to read the table again, or `None` if its `columns` have every
/// setting that the command needs.
pub(super) fn with_labels(choices: &Choices, columns: &[Column]) -> Option<Choices> {
    let x_axis = choices.x_axis.iter().filter(|name| {
        let mut all = columns.iter();
        !all.any(|column| answers_to(&column.name, name) && may_be_metric(column))
    });
    let mut labels = Vec::new();
    for name in choices.settings.iter().chain(x_axis) {
        let mut named: Vec<&Column> = columns.iter().collect();
        named.retain(|column| answers_to(&column.name, name) || has_meaning(column, name));
        let setting = named.iter().find(|column| column.meaning.is_setting());
        let column = setting.or(named.first()).copied();
        labels.extend(column.filter(|column| can_be_label(column)));
    }
    if labels.iter().all(|column| column.meaning.is_setting()) {
        return None;
    }
    // The guessed labels are listed too, because a new label may make a guess needless.
    let mut labelled = choices.clone();
    for column in labels {
        labelled.add_default(Meaning::Label, &column.name);
        if column.meaning == Meaning::Errors {
            labelled.labelled_errors.push(column.name.clone());
        }
    }
    Some(labelled)
}

/// Whether `name` is `replicas` or `clients`, and the column has that meaning.
fn has_meaning(column: &Column, name: &str) -> bool {
    matches!(column.meaning, Meaning::Replicas | Meaning::Clients)
        && column.meaning.to_string() == normal_name(name)
}

fn may_be_metric(column: &Column) -> bool {
    column.meaning.is_measurement() || column.is_other_metric() || column.words().is_metric_name()
}

/// Errors can be a label, because `failures` may count injected faults. They still mark their runs.
fn can_be_label(column: &Column) -> bool {
    let has_weak_meaning = matches!(
        column.meaning,
        Meaning::Label | Meaning::Trial | Meaning::Ignore | Meaning::Errors
    );
    has_weak_meaning && column.basis != Basis::Chosen
}
