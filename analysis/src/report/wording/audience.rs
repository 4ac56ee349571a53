//! Who reads a warning, which decides whether it has references and advice.

/// Who reads the warnings.
#[derive(Clone, Copy)]
pub(crate) enum Audience {
    /// Has the report and its runs, and can measure again.
    User,
    /// Has only the paper, and so gets no references and no advice.
    Examiner,
}

impl Audience {
    /// Returns a sentence of advice that follows another sentence.
    pub(crate) fn advice(self, advice: &str) -> String {
        match self {
            Audience::User => format!(" {advice}"),
            Audience::Examiner => String::new(),
        }
    }

    /// Returns a reference to a run or to a section of the report.
    pub(crate) fn reference(self, target: &str) -> String {
        match self {
            Audience::User => format!(" ({target})"),
            Audience::Examiner => String::new(),
        }
    }
}
