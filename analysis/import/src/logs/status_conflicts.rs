//! Counts the requests that a column of successes accepts, although their HTTP status is an error.

use crate::columns::column::Column;
use crate::columns::outcome_cells::{Outcome, http_status, is_status_code};
use crate::logs::failures::RowCounts;
use crate::pick;

/// A column of HTTP statuses that contradicts a column of successes.
#[derive(Clone, Debug)]
pub struct StatusConflict {
    /// The position of the successes.
    pub successes: usize,
    /// The position of the statuses.
    pub status: usize,
    /// Whether a status from 500 fails a request all the same.
    pub counts_server_errors: bool,
    rows: Vec<ConflictCounts>,
}

/// What the two columns say about some requests.
#[derive(Clone, Copy, Debug, Default)]
pub struct ConflictCounts {
    /// The failures according to the successes alone.
    pub failed_by_successes: usize,
    /// The requests with a status from 400, or without a response.
    pub failed_by_status: usize,
    /// The successes with a status from 400 to 499.
    pub client_errors: usize,
    /// The successes with a status from 500.
    pub server_errors: usize,
    /// The successes with a status of 0 or -1, which says that there was no response.
    pub without_response: usize,
}

impl StatusConflict {
    /// Compares a column of statuses with the `outcomes` of the column at `successes`. Returns
    /// `None` if no success has an error status.
    pub(crate) fn find(
        columns: &[Column],
        rows: &[RowCounts],
        [successes, status]: [usize; 2],
        outcomes: &[Option<Outcome>],
        counts_server_errors: bool,
    ) -> Option<StatusConflict> {
        let count_row = |row: usize| {
            let requests_if = |is_counted: bool| usize::from(is_counted) * rows[row].requests;
            let text = &columns[status].texts[row];
            let code = http_status(text);
            let lacks_response = code.is_none() && is_status_code(text);
            let is_success = outcomes[row] == Some(Outcome::Succeeded);
            ConflictCounts {
                failed_by_successes: requests_if(outcomes[row] == Some(Outcome::Failed)),
                failed_by_status: requests_if(lacks_response || matches!(code, Some(400..))),
                client_errors: requests_if(is_success && matches!(code, Some(400..500))),
                server_errors: requests_if(is_success && matches!(code, Some(500..))),
                without_response: requests_if(is_success && lacks_response),
            }
        };
        let conflict = StatusConflict {
            successes,
            status,
            counts_server_errors,
            rows: (0..rows.len()).map(count_row).collect(),
        };
        conflict.affects_a_row().then_some(conflict)
    }

    /// Returns the conflict within these rows, if they have any.
    pub(crate) fn select(&self, rows: &[usize]) -> Option<StatusConflict> {
        let conflict = StatusConflict {
            rows: pick(&self.rows, rows),
            ..*self
        };
        conflict.affects_a_row().then_some(conflict)
    }

    fn affects_a_row(&self) -> bool {
        let total = self.total();
        total.client_errors + total.server_errors + total.without_response > 0
    }

    /// Whether the status fails a row that the successes accept.
    pub(crate) fn fails(&self, row: usize) -> bool {
        self.counts_server_errors && self.rows[row].server_errors > 0
    }

    /// Adds up all rows.
    pub fn total(&self) -> ConflictCounts {
        let mut total = ConflictCounts::default();
        for row in &self.rows {
            total.failed_by_successes += row.failed_by_successes;
            total.failed_by_status += row.failed_by_status;
            total.client_errors += row.client_errors;
            total.server_errors += row.server_errors;
            total.without_response += row.without_response;
        }
        total
    }
}
