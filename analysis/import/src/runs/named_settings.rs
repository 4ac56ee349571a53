//! Makes a label of each column that a command uses as a setting of runs, as in `--series quorum`.
//! `--where` on a column of trial numbers only selects rows.

use telegraft_formats::csv_reader::normal_name;

use crate::columns::column::{Column, groups};
use crate::error::Refusal;
use crate::names::choices::Choices;
use crate::names::paths::answers_to;
use crate::names::words::Meaning;
use crate::runs::labels::{is_restarting_trial_number, looks_chosen};

/// Returns the choices with which to read the table again, or `None` if its `columns` have every
/// setting that the command needs.
pub(crate) fn with_labels(choices: &Choices, columns: &[Column]) -> Option<Choices> {
    let x_axis = choices.x_axis.iter().filter(|name| {
        let mut all = columns.iter();
        !all.any(|column| answers_to(&column.name, name) && is_metric(column, columns))
    });
    let filtered = choices.filters.iter().map(|(name, _)| name).filter(|name| {
        let mut all = columns.iter();
        !all.any(|column| answers_to(&column.name, name) && column.meaning == Meaning::Trial)
    });
    let mut labels = Vec::new();
    for name in choices.settings.iter().chain(x_axis).chain(filtered) {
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

/// Whether a column on the x axis is a metric. An unknown one is a setting instead, if the plot would
/// average values that an experimenter may have chosen.
fn is_metric(column: &Column, columns: &[Column]) -> bool {
    if column.meaning.is_rate_or_latency() || column.words().is_metric_name() {
        return true;
    }
    let keys = columns
        .iter()
        .filter(|key| key.meaning.is_setting() || is_restarting_trial_number(key));
    let tells_runs_apart = column.varies_in(&groups(column.texts.len(), keys));
    let may_be_setting =
        tells_runs_apart && can_be_label(column) && (column.is_whole() || looks_chosen(column));
    (column.meaning.is_outcome() || column.is_other_metric()) && !may_be_setting
}

/// Errors can be a label, because `failures` may count injected faults. They still mark their runs.
fn can_be_label(column: &Column) -> bool {
    let has_weak_meaning = matches!(
        column.meaning,
        Meaning::Label | Meaning::Trial | Meaning::Ignore | Meaning::Errors
    );
    has_weak_meaning && !column.is_decided()
}

/// A `--where` on a column of trial numbers.
#[derive(Clone)]
pub(crate) struct TrialFilter {
    pub(crate) position: usize,
    trials: Vec<String>,
}

impl TrialFilter {
    /// Returns the filters on the columns of trial numbers that the layout does not show.
    pub(crate) fn all(
        choices: &Choices,
        columns: &[Column],
        is_trial: impl Fn(&Column) -> bool,
    ) -> Vec<TrialFilter> {
        let filter = |(name, values): &(String, String)| {
            let position = columns.iter().position(|column| {
                answers_to(&column.name, name) && is_trial(column) && !choices.shows(&column.name)
            })?;
            let trials = values.split(',').map(|trial| trial.trim().to_owned());
            Some(TrialFilter {
                position,
                trials: trials.collect(),
            })
        };
        choices.filters.iter().filter_map(filter).collect()
    }

    pub(crate) fn has_only_numbers(&self) -> bool {
        self.trials.iter().all(|trial| trial.parse::<u64>().is_ok())
    }

    pub(crate) fn matches(&self, cell: &str) -> bool {
        self.trials.iter().any(|trial| is_same_trial(trial, cell))
    }

    /// Refuses a trial that the column lacks.
    pub(crate) fn check(&self, column: &Column) -> Result<(), Refusal> {
        let exists = |trial: &String| column.texts.iter().any(|cell| is_same_trial(trial, cell));
        match self.trials.iter().find(|trial| !exists(trial)) {
            Some(trial) => Err(Refusal::NoTrial(column.name.clone(), trial.clone())),
            None => Ok(()),
        }
    }
}

/// `2` selects `02` and `2.0` too.
fn is_same_trial(one: &str, other: &str) -> bool {
    let number = |text: &str| text.trim_end_matches(".0").parse::<u64>().ok();
    one == other || number(one).is_some_and(|one| Some(one) == number(other))
}
