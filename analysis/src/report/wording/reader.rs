//! Who reads a warning, which decides whether it has references and advice.

use telegraft_formats::results::cause::Cause;

/// Who reads the warnings.
#[derive(Clone, Copy)]
pub(crate) enum Reader {
    /// Has the report and its runs, and can measure again.
    User,
    /// Has only the paper, and so gets no references and no advice.
    Examiner,
}

impl Reader {
    /// Says in how many of `total` runs a cause occurred.
    pub(crate) fn cause(
        self,
        (cause, count, advised): &(Cause, usize, String),
        total: usize,
    ) -> String {
        match self {
            Reader::User => format!("In {count} of {total} runs, {advised}"),
            Reader::Examiner => format!("In {count} of {total} runs, {cause:#}."),
        }
    }

    /// Returns a reference to a run or to a section of the report.
    pub(crate) fn reference(self, place: &str) -> String {
        match self {
            Reader::User => format!(" ({place})"),
            Reader::Examiner => String::new(),
        }
    }
}
