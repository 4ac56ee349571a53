//! What the text of a subsection states, so that its floats need not repeat it.

use crate::lists::distinct;
use crate::report::document::{Figure, ShortNote, Table, Text, set_up_sentence};

/// Separates the phrases of a set-up.
const SEPARATOR: &str = "; ";

#[derive(Clone)]
pub(super) struct Stated {
    /// The set-up of all configurations.
    pub(super) set_up: String,
    /// The operation that all values are of, such as `all operations`.
    pub(super) operation: String,
    /// Sentences on the trials and on the values.
    pub(super) sentences: Vec<String>,
}

impl Stated {
    /// Returns what a float's set-up adds. ⚠ It stays whole if it has exceptions of its own, which need
    /// their rules.
    pub(super) fn beyond(&self, set_up: &str) -> String {
        let set_up = set_up.trim_suffix(&self.operation).trim_suffix(SEPARATOR);
        let (rules, exceptions) = rules_and_exceptions(set_up);
        let (stated_rules, stated_exceptions) = rules_and_exceptions(&self.set_up);
        if !exceptions.is_empty() && exceptions != stated_exceptions {
            return set_up.to_owned();
        }
        let is_new = |rule: &&str| !stated_rules.split(SEPARATOR).any(|one| one == *rule);
        let rules: Vec<&str> = rules.split(SEPARATOR).filter(is_new).collect();
        rules.join(SEPARATOR)
    }

    pub(super) fn shorten_table(&self, table: &mut Table) {
        if let Some(printed) = table.as_printed() {
            *table = printed;
        }
        let set_up = self.beyond(&table.set_up.content());
        // A set-up that keeps its exceptions stays whole, and so keeps its short form.
        if rules_and_exceptions(&set_up).1.is_empty() {
            table.set_up = Text::plain(set_up);
        }
        let mut caption = self.shortened(&table.caption);
        if caption.content() != table.caption.content() {
            caption.retain_short_notes(|note| !matches!(note, ShortNote::Trials(_)));
        }
        table.caption = caption;
        table.notes = table
            .notes
            .iter()
            .map(|note| self.shortened(note))
            .collect();
        table.notes.retain(|note| !note.content().is_empty());
    }

    pub(super) fn shorten_figure(&self, figure: &mut Figure) {
        let set_up = set_up_sentence(&figure.set_up);
        figure.caption = without(&figure.caption, set_up.as_slice());
        figure.notes = self.shortened(&figure.notes);
        *figure = figure.clone().with_set_up(self.beyond(&figure.set_up));
    }

    pub(super) fn shortened(&self, text: &Text) -> Text {
        without(text, &self.sentences)
    }
}

/// The exceptions of a set-up stand in parentheses.
fn rules_and_exceptions(set_up: &str) -> (&str, &str) {
    set_up.split_once(" (").unwrap_or((set_up, ""))
}

/// Returns the notes on values that several of these floats have. A note on a mark stays with its float.
pub(super) fn shared_notes(tables: &[&Table], figures: &[&Figure]) -> Vec<String> {
    let notes = tables.iter().flat_map(|table| table.value_notes());
    let notes = notes.filter(|note| !note.text().is_marked());
    let notes: Vec<String> = notes.map(|note| note.sentence()).collect();
    let of_figures = figures.iter().map(|figure| figure.notes.content());
    let all: Vec<String> = of_figures.chain(notes.clone()).collect();
    let is_shared = |note: &String| all.iter().filter(|text| text.contains(note)).count() > 1;
    distinct(notes.into_iter().filter(is_shared))
}

fn without(text: &Text, sentences: &[String]) -> Text {
    text.clone().reworded(|prose| {
        let remove = |prose: String, sentence: &String| {
            prose
                .replace(&format!(" {sentence}"), "")
                .trim_prefix(sentence)
                .to_owned()
        };
        sentences.iter().fold(prose.to_owned(), remove)
    })
}
