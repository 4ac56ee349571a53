//! Joins the results of an abstract into prose. It has each sentence once, and one sentence on all
//! disturbances.

use crate::lists::{distinct, grouped_by};
use crate::prose::{listed, uncapitalized};
use crate::report::sections::finding::Finding;

/// One result of an abstract.
pub(super) struct Statement {
    /// Tells it from the other results, in words that can follow "the results on".
    pub(super) topic: String,
    /// The result, and then what readers must know about it.
    pub(super) sentences: Vec<String>,
    /// What may have distorted its values.
    pub(super) causes: Vec<String>,
    /// Whether the evaluation states a caveat on it.
    pub(super) has_caveats: bool,
}

impl Statement {
    pub(super) fn from_finding(finding: &Finding) -> Self {
        Statement {
            topic: finding.topic(),
            sentences: finding.standalone(&[]),
            causes: finding.marks.causes(),
            has_caveats: false,
        }
    }
}

/// Returns the sentences of `some` statements that no other one among `all` has.
pub(super) fn own_sentences(some: &[Statement], all: &[&Statement]) -> Vec<String> {
    let sentences = some.iter().flat_map(|statement| &statement.sentences);
    let own = sentences.filter(|sentence| having(all, sentence).len() == 1);
    distinct(own.cloned())
}

/// Returns the other sentences, each with the results that it concerns.
pub(super) fn shared_sentences(all: &[&Statement]) -> Vec<String> {
    let mut shared = Vec::new();
    for sentence in distinct(all.iter().flat_map(|statement| &statement.sentences)) {
        let concerned = having(all, sentence);
        if concerned.len() > 1 {
            let topics = on_topics(&concerned);
            shared.push(format!(
                "In the results {topics}, {}",
                uncapitalized(sentence)
            ));
        }
    }
    shared
}

/// Says which results may be distorted by what, and which others have caveats.
pub(super) fn disturbances(all: &[&Statement]) -> Option<String> {
    let mut doubtful = all.to_vec();
    doubtful.retain(|statement| statement.has_caveats || !statement.causes.is_empty());
    doubtful.sort_by_key(|statement| statement.causes.is_empty());
    let causes = |statement: &Statement| listed(distinct(&statement.causes), "or");
    let mut clauses = Vec::new();
    for same_causes in grouped_by(doubtful, |statement| causes(statement)) {
        let predicate = match causes(same_causes[0]).as_str() {
            "" => "have caveats, which the evaluation states".to_owned(),
            causes => format!("may be distorted by {causes}"),
        };
        clauses.push(format!("{} {predicate}", on_topics(&same_causes)));
    }
    (!clauses.is_empty()).then(|| format!("The results {}.", clauses.join("; those ")))
}

fn having<'s>(all: &[&'s Statement], sentence: &String) -> Vec<&'s Statement> {
    let mut found = all.to_vec();
    found.retain(|statement| statement.sentences.contains(sentence));
    found
}

/// For example `on throughput and on a leader crash`.
fn on_topics(statements: &[&Statement]) -> String {
    let topics = statements
        .iter()
        .map(|statement| format!("on {}", statement.topic));
    listed(distinct(topics), "and")
}
