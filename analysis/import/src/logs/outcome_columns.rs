//! Decides which columns of a request log say whether a request failed.
//!
//! 1. If `--columns` names errors or successes, only these columns decide. A chosen label is no
//!    outcome, unless it can be nothing else: `label=success` only asks for rows. JMeter's
//!    default overrules only JMeter's standard columns.
//! 2. Otherwise the columns decide that are named like successes, errors or a status. Successes
//!    overrule HTTP statuses below 500, because a client may expect a 404. They do not overrule a
//!    server error, because many scripts write a success whenever a response arrives.
//! 3. Under another name, a word such as `timeout` may be a scenario, and needs more evidence.
//! 4. k6's status of a gRPC call or a WebSocket handshake is an outcome, also as a label.

use crate::MAX_TRIALS;
use crate::columns::column::Column;
use crate::columns::outcome_cells::{
    Notation, OUTCOME_NAMES, Outcome, has_http_statuses, is_done, is_status_code, means_no_error,
};
use crate::logs::k6;
use crate::logs::value_counts::ValueCounts;
use crate::names::choices::Choices;
use crate::names::jmeter_names;
use crate::names::words::{Meaning, is_missing, without_verb};
use crate::text::long_form;

/// A column with the outcome of each request.
pub(crate) struct OutcomeColumn {
    pub(crate) position: usize,
    pub(crate) notation: Notation,
    is_chosen: bool,
    /// The position of k6's metric names, if the meaning of a status depends on them.
    k6_metric: Option<usize>,
    pub(crate) role: Role,
}

/// How much a column decides.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Decides,
    /// It has HTTP statuses beside a column of successes, and decides only from 500.
    FailsServerErrors,
    /// It has HTTP statuses, and a default of `--columns` overrules it.
    OverruledByDefault,
    Overruled,
}

/// Finds the outcomes. Each column holds only its distinct values, from the survey.
pub(crate) fn find(
    columns: &[Column],
    tallies: &[ValueCounts],
    choices: &Choices,
) -> Vec<OutcomeColumn> {
    let mut found: Vec<OutcomeColumn> = (0..columns.len())
        .filter_map(|position| candidate(position, columns, &tallies[position], choices))
        .collect();
    let has_chosen = found.iter().any(|outcome| outcome.is_chosen);
    let has_named = found
        .iter()
        .any(|outcome| outcome.is_named(&columns[outcome.position]));
    let has_successes = found.iter().any(|outcome| {
        outcome.notation == Notation::Successes
            && !outcome
                .notation
                .finds(Outcome::Unknown, &columns[outcome.position])
    });
    let has_failed_status = found.iter().any(|outcome| {
        outcome.notation == Notation::Status
            && outcome
                .notation
                .finds(Outcome::Failed, &columns[outcome.position])
    });
    found.retain(|outcome| {
        let column = &columns[outcome.position];
        let tally = &tallies[outcome.position];
        let looks_planned = tally.looks_planned();
        let has_success = outcome.notation.finds(Outcome::Succeeded, column);
        match outcome.notation {
            _ if outcome.is_chosen => true,
            // `failures` may count the faults that the experiment has injected.
            Notation::Errors if has_chosen || has_successes => !looks_planned,
            Notation::Errors if has_failed_status => {
                !(tally.is_balanced() && tally.has_long_blocks())
            }
            _ if outcome.is_named(column) => true,
            _ if has_chosen || has_successes => false,
            _ if has_named => has_success && !looks_planned,
            _ => has_success || !tally.is_clearly_planned(),
        }
    });
    let has_default = found
        .iter()
        .any(|outcome| outcome.is_chosen && choices.is_default(&columns[outcome.position].name));
    for outcome in &mut found {
        let column = &columns[outcome.position];
        let is_http = has_http_statuses(column);
        let is_overruled = if has_default {
            jmeter_names::is_standard(&column.name)
        } else {
            has_chosen
        };
        outcome.role = if outcome.is_chosen {
            Role::Decides
        } else if is_overruled && has_default && is_http {
            Role::OverruledByDefault
        } else if is_overruled {
            Role::Overruled
        } else if has_successes && is_http {
            Role::FailsServerErrors
        } else {
            Role::Decides
        };
    }
    found
}

fn candidate(
    position: usize,
    columns: &[Column],
    tally: &ValueCounts,
    choices: &Choices,
) -> Option<OutcomeColumn> {
    let column = &columns[position];
    let chosen_meaning = choices.explicit_meaning(&column.name);
    let notation = match chosen_meaning {
        Some(Meaning::Errors) => Notation::Errors,
        Some(Meaning::Successes) => Notation::Successes,
        None | Some(Meaning::Label) if !column.is_from_path => notation_by_name(&column.name),
        _ => return None,
    };
    let is_chosen = chosen_meaning.is_some_and(Meaning::is_outcome);
    let k6_metric = k6::Layout::find(columns)
        .filter(|layout| !is_chosen && layout.has_protocol_statuses(columns, position))
        .map(|layout| layout.metric);
    let outcome = OutcomeColumn {
        position,
        notation,
        is_chosen,
        k6_metric,
        role: Role::Decides,
    };
    let is_candidate = match notation {
        _ if is_chosen || k6_metric.is_some() => true,
        Notation::Successes if choices.leaves_out(Meaning::Successes) => false,
        _ if chosen_meaning == Some(Meaning::Label) => outcome.is_unmistakable(column, tally),
        Notation::Errors => choices.is_free(Meaning::Errors),
        _ if !column.is_unknown() || column.texts.len() > MAX_TRIALS => false,
        _ if notation.finds(Outcome::Failed, column) => true,
        _ => {
            let is_success =
                |text: &String| notation.read(text) == Outcome::Succeeded && !is_done(text);
            outcome.is_named(column) && column.texts.iter().any(is_success)
        }
    };
    is_candidate.then_some(outcome)
}

/// `is_error` means the same as `error`.
fn notation_by_name(name: &str) -> Notation {
    match without_verb(name).map(|rest| Notation::by_name(&rest)) {
        Some(Notation::Errors) => Notation::Errors,
        _ => Notation::by_name(name),
    }
}

impl OutcomeColumn {
    /// Whether the header shows that the column is an outcome. `node_status` may be a scenario.
    fn is_named(&self, column: &Column) -> bool {
        match self.notation {
            Notation::Successes | Notation::Errors => true,
            Notation::Status if has_http_statuses(column) => true,
            _ => {
                long_form::is_value(&column.name)
                    || column.words().without(&[OUTCOME_NAMES]).is_empty()
            }
        }
    }

    /// Whether the column cannot be a scenario. An experiment may plan a `failure` or a `status`,
    /// but no success and no HTTP status.
    fn is_unmistakable(&self, column: &Column, tally: &ValueCounts) -> bool {
        let is_readable = !self.notation.finds(Outcome::Unknown, column);
        match self.notation {
            Notation::Successes => is_readable,
            Notation::Status if has_http_statuses(column) => true,
            _ => is_readable && self.is_named(column) && !tally.looks_planned(),
        }
    }

    /// Reads each cell. The column's other cells may explain one that says nothing by itself.
    /// `has_latency` says for each row whether one of its requests has a latency.
    pub(crate) fn read(&self, columns: &[Column], has_latency: &[bool]) -> Vec<Outcome> {
        let column = &columns[self.position];
        let is_http = self.notation != Notation::Words && has_http_statuses(column);
        let notation = if is_http {
            Notation::Status
        } else {
            self.notation
        };
        let has_success = notation.finds(Outcome::Succeeded, column);
        let has_failure = notation.finds(Outcome::Failed, column);
        let mut unknown_cells: Vec<&String> = (0..column.texts.len())
            .filter(|row| has_latency[*row])
            .map(|row| &column.texts[row])
            .filter(|text| notation.read(text) == Outcome::Unknown)
            .collect();
        unknown_cells.dedup();

        let explain = |text: &String| match self.notation {
            // A status of 0 or -1 says that there was no response.
            _ if has_success && is_http && is_status_code(text) => Outcome::Failed,
            _ if has_success && self.is_chosen => Outcome::Failed,
            Notation::Errors if means_no_error(text) => Outcome::Succeeded,
            Notation::Errors if !self.is_chosen && (has_success || has_failure) => Outcome::Failed,
            Notation::Successes if self.is_chosen && (is_missing(text) || is_status_code(text)) => {
                Outcome::Failed
            }
            // The only other value, such as `committed` beside `timeout`.
            _ if has_failure && !has_success && unknown_cells == [text] => Outcome::Succeeded,
            _ => Outcome::Unknown,
        };
        let read_cell = |(row, text): (usize, &String)| {
            let by_protocol = self
                .k6_metric
                .and_then(|metric| k6::protocol_outcome(&columns[metric].texts[row], text));
            match by_protocol.unwrap_or_else(|| notation.read(text)) {
                Outcome::Unknown => explain(text),
                known => known,
            }
        };
        column.texts.iter().enumerate().map(read_cell).collect()
    }
}
