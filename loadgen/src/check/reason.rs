//! The description of a violation or failure. Its usual cause is a field, so that a summary can
//! leave it out.

use std::fmt;

use telegraft_history::{USUAL_CAUSE, Violation};

/// What went wrong, and the bug that usually causes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reason {
    pub(crate) text: String,
    pub(crate) usual_cause: Option<String>,
}

impl Reason {
    pub(crate) fn new(text: String, usual_cause: &str) -> Reason {
        Reason {
            text,
            usual_cause: Some(usual_cause.to_owned()),
        }
    }
}

impl From<String> for Reason {
    fn from(text: String) -> Reason {
        Reason {
            text,
            usual_cause: None,
        }
    }
}

impl From<&Violation> for Reason {
    /// A violation stores its usual cause as the last line of its text.
    fn from(violation: &Violation) -> Reason {
        let text = format!("{}: {}", violation.rule, violation.text);
        match text.rsplit_once(&format!("\n  {USUAL_CAUSE} ")) {
            Some((text, cause)) => Reason::new(text.to_owned(), cause),
            None => Reason::from(text),
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.usual_cause {
            Some(cause) => write!(f, "{}\n  {USUAL_CAUSE} {cause}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_keeps_its_text_and_gives_its_cause() {
        for (text, cause) in [
            ("It is gone.".to_owned(), None),
            (
                format!("It is gone.\n  {USUAL_CAUSE} No fsync."),
                Some("No fsync."),
            ),
        ] {
            let reason = Reason::from(&Violation {
                rule: "lost".to_owned(),
                text: text.clone(),
                lines: Vec::new(),
                excerpt: Vec::new(),
            });
            assert_eq!(reason.usual_cause.as_deref(), cause);
            assert_eq!(reason.to_string(), format!("lost: {text}"));
        }
    }
}
