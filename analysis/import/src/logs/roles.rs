//! Gives each column of a surveyed request log its role.

use crate::columns::column::Column;
use crate::error::Refusal;
use crate::logs::outcome_columns::{self, OutcomeColumn};
use crate::logs::survey::Survey;
use crate::logs::{jmeter, request_labels};
use crate::meanings;
use crate::names::choices::Choices;
use crate::names::words::Meaning;

pub(crate) struct Roles {
    /// Each column has its meaning, and holds only its distinct values.
    pub(crate) columns: Vec<Column>,
    pub(crate) outcomes: Vec<OutcomeColumn>,
    /// For a log of JMeter, the defaults that apply, as a value of `--columns`.
    pub(crate) jmeter_defaults: Option<String>,
    /// The positions of the columns that vary and are not labels, the most likely setting first.
    pub(crate) pooled: Vec<usize>,
}

impl Roles {
    pub(crate) fn assign(survey: &Survey, choices: &Choices) -> Result<Roles, Refusal> {
        let mut columns = survey.cells.columns.clone();
        meanings::assign(&mut columns, &survey.cells.header_line, choices)?;
        if let Some(metric) = &survey.selection.metric {
            columns[metric.position].meaning = Meaning::Label;
        }
        let outcomes = outcome_columns::find(&columns, &survey.tallies, choices);
        let jmeter_defaults = choices
            .is_for_jmeter
            .then(|| jmeter::assign_labels(&mut columns, &survey.tallies, choices));
        let pooled = request_labels::find(&mut columns, &survey.tallies, &outcomes, choices);
        Ok(Roles {
            columns,
            outcomes,
            jmeter_defaults,
            pooled,
        })
    }
}
