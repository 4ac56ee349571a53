//! Collects the notes of the summary and the report. A note names a rule of the benchmark that
//! shaped a result. The result is not disturbed, so a note has no ⚠.

use super::backlog;
use crate::report::wording::context::Context;

/// Returns whole sentences, or `None` if the note does not apply.
type Note = fn(&Context<'_>) -> Option<String>;

const NOTES: &[Note] = &[backlog::note];

/// Returns all notes that apply as one text.
pub(super) fn notes(context: &Context<'_>) -> Option<String> {
    let texts = NOTES.iter().filter_map(|note| note(context));
    texts.reduce(|all, next| all + " " + &next)
}
