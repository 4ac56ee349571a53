//! Reads what a cell says about the success of its request or run.

use crate::columns::cell::is_number;
use crate::columns::column::Column;
use crate::names::words::{Meaning, Words, is_missing, list_contains};

const SUCCESS_WORDS: &str = "success successful ok passed valid";
const FAILURE_WORDS: &str = "fail failed error crashed timeout";

/// Words in the header of an outcome.
pub(crate) const OUTCOME_NAMES: &str = "status code outcome success ok";

/// What a cell says. If several columns disagree, the greatest value holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    Succeeded,
    Unknown,
    Failed,
}

/// How a column spells outcomes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notation {
    /// True on success.
    Successes,
    /// Empty or false on success.
    Errors,
    /// HTTP statuses, or words.
    Status,
    /// Only words such as `ok` and `timeout`.
    Words,
}

impl Notation {
    pub(crate) fn by_name(name: &str) -> Notation {
        let words = Words::split(name);
        if is_success_word(name) {
            Notation::Successes
        } else if words.meaning() == Some(Meaning::Errors) && !words.is_share() {
            Notation::Errors
        } else if words.has("status code") && !name.contains(char::is_numeric) {
            Notation::Status
        } else {
            Notation::Words
        }
    }

    /// Reads a cell without regard to the other cells of its column.
    pub(crate) fn read(self, cell: &str) -> Outcome {
        let text = cell.trim_end_matches(".0").to_lowercase();
        let is_true = is_word_or_initial("true yes", &text);
        let is_false = is_word_or_initial("false no 0", &text);
        match (self, text.parse::<u16>()) {
            _ if list_contains(FAILURE_WORDS, &text) => Outcome::Failed,
            _ if is_success_word(&text) || is_done(&text) => Outcome::Succeeded,
            (Notation::Successes, _) if is_false => Outcome::Failed,
            (Notation::Successes, _) if is_true || text.parse::<u64>().is_ok() => {
                Outcome::Succeeded
            }
            (Notation::Errors, _) if is_true => Outcome::Failed,
            (Notation::Errors, _) if is_false || means_no_error(&text) => Outcome::Succeeded,
            (Notation::Status, Ok(100..400)) => Outcome::Succeeded,
            (Notation::Status, Ok(400..600)) => Outcome::Failed,
            _ => Outcome::Unknown,
        }
    }

    /// Whether some cell of a column has this outcome.
    pub(crate) fn finds(self, outcome: Outcome, column: &Column) -> bool {
        column.texts.iter().any(|text| self.read(text) == outcome)
    }
}

impl Column {
    /// Returns the rows that a word, a truth value or an HTTP status marks as failed, in a table of
    /// runs. A request log has [`Failures`](crate::Failures) instead.
    pub fn failed_runs(&self) -> Vec<usize> {
        let notation = match self.meaning {
            Meaning::Errors => Notation::Errors,
            _ if self.meaning == Meaning::Successes || self.is_unknown() => {
                Notation::by_name(&self.name)
            }
            _ => return Vec::new(),
        };
        (0..self.texts.len())
            .filter(|row| notation.read(&self.texts[*row]) == Outcome::Failed)
            .collect()
    }

    /// Whether a column of errors has words such as `connection refused` in a row.
    pub fn has_error_message(&self, row: usize) -> bool {
        let text = &self.texts[row];
        let has_errors = self.meaning == Meaning::Errors
            || self.is_unknown() && Notation::by_name(&self.name) == Notation::Errors;
        has_errors
            && text.contains(char::is_alphabetic)
            && !is_number(text)
            && Notation::Errors.read(text) != Outcome::Succeeded
    }

    /// Whether the column is named like an outcome, and says that a run failed.
    pub fn names_failed_runs(&self) -> bool {
        self.has_text() && self.words().has(OUTCOME_NAMES) && !self.failed_runs().is_empty()
    }
}

pub(crate) fn is_truth_value(cell: &str) -> bool {
    is_word_or_initial("true yes false no", &cell.to_lowercase())
}

fn is_word_or_initial(words: &str, text: &str) -> bool {
    words
        .split(' ')
        .any(|word| text == word || text == &word[..1])
}

pub(crate) fn is_success_word(text: &str) -> bool {
    list_contains(SUCCESS_WORDS, &text.to_lowercase())
}

/// `done` is a success beside a failure. Elsewhere it may be a phase.
pub(crate) fn is_done(text: &str) -> bool {
    text.eq_ignore_ascii_case("done")
}

/// Whether a cell in a column of errors says that there was none.
pub(crate) fn means_no_error(text: &str) -> bool {
    let words = ["false", "no", "0", "0.0", "ok", "nil", "<nil>"];
    is_missing(text)
        || words.iter().any(|word| word.eq_ignore_ascii_case(text))
        || is_no_error_code(text)
}

pub(crate) fn is_no_error_code(text: &str) -> bool {
    let codes = ["no_error", "no error", "no-error", "noerror"];
    codes.iter().any(|code| code.eq_ignore_ascii_case(text))
}

/// Reads a cell as an HTTP status. pandas writes 200.0 beside an empty cell.
pub(crate) fn http_status(text: &str) -> Option<u16> {
    let code = text.trim_end_matches(".0").parse().ok();
    code.filter(|code| (100..600).contains(code))
}

/// Clients write 0 or -1 if there was no response, and pandas writes 200.0 beside an empty cell.
pub(crate) fn is_status_code(text: &str) -> bool {
    matches!(
        text.trim_end_matches(".0").parse(),
        Ok(-1 | 0 | 101 | 200..=208 | 300..=308 | 400..=451 | 499..=530 | 599)
    )
}

/// Whether a column has HTTP statuses, and no other numbers. 0 and 101 alone may be exit codes.
pub(crate) fn has_http_statuses(column: &Column) -> bool {
    let mut numbers = column
        .texts
        .iter()
        .filter(|text| text.parse::<f64>().is_ok());
    numbers.clone().all(|text| is_status_code(text))
        && numbers.any(|text| text.parse().is_ok_and(|code: f64| code >= 200.0))
}
