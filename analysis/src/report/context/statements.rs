//! What a description may say about one configuration. A `Context` keeps these statements for all its outputs.

use std::sync::OnceLock;

use telegraft_formats::places::Places;
use telegraft_formats::settings::Setting;

/// Which outputs have a statement. Each kind of output has the statements up to one prominence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Prominence {
    /// Readers would not assume it, so every output has it.
    Notable,
    /// A default that summaries state all the same.
    Basic,
    /// Only the conditions of a report and of a saved table have it.
    Detail,
    /// No output has it.
    Assumed,
}

/// What a description may say about one property of one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Statement {
    pub(crate) phrase: String,
    /// What stands for the phrase in a list of the setting's values; `None` if a value would say too
    /// little.
    pub(crate) value: Option<String>,
    pub(crate) prominence: Prominence,
    /// Whether the phrase may stand without names of configurations, and hold wherever nothing else
    /// is said. A default may.
    pub(crate) can_be_rule: bool,
    /// Whether the output says the same by itself.
    pub(crate) is_shown: bool,
}

impl Statement {
    pub(crate) fn new(phrase: String, prominence: Prominence) -> Self {
        Statement {
            phrase,
            value: None,
            prominence,
            can_be_rule: false,
            is_shown: false,
        }
    }

    pub(crate) fn notable(phrase: String) -> Self {
        Statement::new(phrase, Prominence::Notable)
    }

    /// A detail needs no names of configurations, unless it has several values.
    pub(crate) fn detail(phrase: impl Into<String>) -> Self {
        Statement {
            can_be_rule: true,
            ..Statement::new(phrase.into(), Prominence::Detail)
        }
    }
}

/// What all descriptions of one configuration have in common, whatever their outputs show.
#[derive(Debug)]
pub(crate) struct OwnStatements {
    pub(crate) places: Option<Places>,
    pub(crate) notable: Vec<Setting>,
    /// One for each property of a description, in their order.
    pub(crate) by_property: Vec<OnceLock<Option<Statement>>>,
}
