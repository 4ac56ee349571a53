//! The marks on values that may be distorted, and the notes that explain them.
//!
//! A marked cell carries its reasons, and a table derives its notes from its cells. So a note is
//! there exactly if its mark is. Programs get the plain values.

use super::{Cell, Figure, Note, ShortNote, Table, Text, set_up_sentence};
use crate::groups::distortion::{Distortion, WorstRun};
use crate::lists::{distinct, grouped_by};
use crate::plots::{Plot, marked_label};
use crate::prose::{capitalized, listed, text_if, up_to};

/// The most configurations that a note names.
const MAX_NAMED: usize = 3;

/// If all marks have the same reason, a longer list of names than this is left out.
const MAX_NAMES_CHARS: usize = 80;

/// The subject of a doubt on the divisor of a ratio.
pub(crate) const BASELINE: &str = "the baseline";

/// A distortion of one configuration.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Doubt {
    pub(crate) distortion: Distortion,
    /// The name of the configuration. Empty if readers need none.
    pub(crate) subject: String,
}

impl From<Distortion> for Doubt {
    fn from(distortion: Distortion) -> Self {
        Doubt {
            distortion,
            subject: String::new(),
        }
    }
}

/// Groups the doubts that share a phrase. All disturbances do, and so do the errors in one column.
fn by_phrase(doubts: &[Doubt]) -> Vec<Vec<&Doubt>> {
    grouped_by(doubts, |doubt| {
        let column = worst_run(doubt).map(|run| run.column);
        (std::mem::discriminant(&doubt.distortion), column)
    })
}

fn phrase(same_phrase: &[&Doubt]) -> String {
    let worst_runs = same_phrase.iter().filter_map(|doubt| worst_run(doubt));
    if let Some(worst) = worst_runs.max_by_key(|run| run.rank) {
        return worst.to_string();
    }
    let mut disturbances = Vec::new();
    for doubt in same_phrase {
        match (doubt.distortion, doubt.distortion.flaw()) {
            (Distortion::Disturbance(kind), _) => disturbances.push(kind.to_string()),
            (_, Some(flaw)) => return format!("includes invalid runs ({flaw})"),
            (other, None) => return other.to_string(),
        }
    }
    let disturbances = listed(distinct(disturbances), "or");
    format!("may be distorted by {disturbances}")
}

fn worst_run(doubt: &Doubt) -> Option<WorstRun> {
    match doubt.distortion {
        Distortion::Errors(run) => Some(run),
        _ => None,
    }
}

/// Names each reason once: `overloaded` and `may be distorted by a stall or CPU steal`.
pub(crate) fn reasons(doubts: &[Doubt]) -> Vec<String> {
    by_phrase(doubts).iter().map(|same| phrase(same)).collect()
}

/// Joins `all` reasons for a sign that several values share. `by_value` has those of each value.
/// If these differ, the reasons are alternatives, so that the text is true of each value.
pub(crate) fn joined_reasons(all: &[String], by_value: &[Vec<String>]) -> String {
    let has_all = |own: &Vec<String>| all.iter().all(|reason| own.contains(reason));
    let are_alternatives = all.len() > 1 && !by_value.iter().all(has_all);
    text_if(are_alternatives, "at least one of: ") + &all.join("; ")
}

/// Explains a plot's dagger, and names the configurations that have no point to carry one. Returns
/// `None` without doubts.
pub(crate) fn footnote(doubts: &[Doubt]) -> Option<String> {
    let (undrawn, drawn): (Vec<Doubt>, Vec<Doubt>) = doubts
        .iter()
        .cloned()
        .partition(|doubt| doubt.distortion == Distortion::AllRunsFailed);
    let mut parts: Vec<String> = dagger_footnote(&drawn).into_iter().collect();
    if !undrawn.is_empty() {
        let subjects = distinct(undrawn.into_iter().map(|doubt| doubt.subject));
        let subjects = up_to(MAX_NAMED, subjects);
        parts.push(format!("{}: {subjects}", Distortion::AllRunsFailed));
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn dagger_footnote(doubts: &[Doubt]) -> Option<String> {
    if doubts.is_empty() {
        return None;
    }
    let by_subject = grouped_by(doubts.iter().cloned(), |doubt| doubt.subject.clone());
    let by_value: Vec<Vec<String>> = by_subject.iter().map(|own| reasons(own)).collect();
    let mut text = joined_reasons(&reasons(doubts), &by_value);
    if doubts.iter().any(|doubt| doubt.subject == BASELINE) {
        text += " (the value or its baseline)";
    }
    Some(marked_label(&text, true))
}

/// Gives each reason with its configurations: `May be distorted by a stall: chat, 5 replicas.`
pub(crate) fn sentences(doubts: &[Doubt]) -> Vec<String> {
    let all = by_phrase(doubts);
    let sentence = |same_phrase: &Vec<&Doubt>| {
        let subjects = distinct(same_phrase.iter().map(|doubt| doubt.subject.clone()));
        let subjects = up_to(MAX_NAMED, subjects);
        let is_needless = all.len() == 1 && subjects.chars().count() > MAX_NAMES_CHARS;
        let subjects = text_if(
            !subjects.is_empty() && !is_needless,
            format!(": {subjects}"),
        );
        format!("{}{subjects}.", capitalized(&phrase(same_phrase)))
    };
    all.iter().map(sentence).collect()
}

/// Returns the [`sentences`] with warning marks.
pub(crate) fn notes(doubts: &[Doubt]) -> Vec<Text> {
    sentences(doubts).into_iter().map(Text::warning).collect()
}

impl Cell {
    /// Marks the cell for readers, if there are doubts. An unknown value needs no mark.
    pub(crate) fn with_doubts(self, doubts: Vec<Doubt>) -> Cell {
        match self {
            cell if doubts.is_empty() || cell == Cell::Unknown => cell,
            Cell::Doubted(cell, earlier) => Cell::Doubted(cell, [earlier, doubts].concat()),
            cell => Cell::Doubted(Box::new(cell), doubts),
        }
    }

    /// Returns the cell as programs get it.
    pub(crate) fn without_doubts(&self) -> &Cell {
        match self {
            Cell::Doubted(cell, _) => cell,
            cell => cell,
        }
    }

    pub(crate) fn doubts(&self) -> &[Doubt] {
        match self {
            Cell::Doubted(_, doubts) => doubts,
            _ => &[],
        }
    }

    pub(crate) fn is_doubted(&self) -> bool {
        !self.doubts().is_empty()
    }
}

impl Table {
    /// Returns the doubts on all cells.
    pub(crate) fn doubts(&self) -> Vec<Doubt> {
        let cells = self.rows.iter().flatten();
        cells.flat_map(Cell::doubts).cloned().collect()
    }

    /// Returns the notes on the cells' doubts, the table's own, and those on its values.
    pub(crate) fn all_notes(&self) -> Vec<Text> {
        let on_doubts = notes(&self.doubts()).into_iter().map(Text::on_marks);
        let mut all: Vec<Text> = on_doubts.chain(self.notes.clone()).collect();
        all.extend(self.value_notes().iter().map(Note::text));
        all.extend(self.set_up_note());
        all
    }

    /// Returns the description of the experiment as a sentence; `None` if it is empty.
    pub(crate) fn set_up_note(&self) -> Option<Text> {
        let description = self.set_up.content();
        let whole = || vec![ShortNote::set_up(&description)];
        let short = self.set_up.short_notes().map_or_else(whole, <[_]>::to_vec);
        Some(Text::plain(set_up_sentence(&description)?).printed_as(short))
    }
}

impl Figure {
    /// Like [`Figure::from_plot`], for a plot that marks the values with these doubts. Both the
    /// picture and the notes give the reasons, because either may be handed in.
    pub(crate) fn from_marked_plot(plot: Plot, what: &str, doubts: &[Doubt]) -> Figure {
        Figure::from_annotated_plot(plot, what, doubts, &[])
    }

    /// Like [`Figure::from_marked_plot`], with the notes on its values.
    pub(crate) fn from_annotated_plot(
        plot: Plot,
        what: &str,
        doubts: &[Doubt],
        value_notes: &[Note],
    ) -> Figure {
        let mut footnotes: Vec<String> = footnote(doubts).into_iter().collect();
        footnotes.extend(value_notes.iter().filter_map(Note::footnote));
        let mut figure = Figure::from_plot(plot.with_footnotes(&footnotes), what);
        let texts = value_notes.iter().map(Note::text);
        for note in notes(doubts).into_iter().chain(texts) {
            figure = figure.with_note(Text::plain(" ").then(note));
        }
        figure
    }
}
