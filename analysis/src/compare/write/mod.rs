//! Writes comparisons for readers.
//!
//! | file | contents |
//! |---|---|
//! | `sentence.rs`, `check.rs` | the result in one sentence, without and with a check for regressions |
//! | `change.rs` | changes in words |
//! | `lines.rs` | the lines of the table, and what explains them |
//! | `terminal.rs` | text with 80 columns |
//! | `page.rs`, `plot.rs` | a Markdown page with its plot |
//! | `json.rs` | JSON |

mod change;
mod check;
mod json;
mod lines;
mod page;
mod plot;
mod sentence;
mod terminal;

pub(super) use change::described;
use telegraft_formats::results::Problem;

use super::comparison::{Compared, Comparison, Invalid};
use super::rows::MetricRow;
use crate::input::data::file_kind;
use crate::input::op::is_apart;
use crate::lists::{grouped_by, text_if};

impl Comparison {
    /// Whether the terminal lists a row. It leaves out single operations that only repeat their total.
    fn is_listed(&self, at: usize) -> bool {
        let row = &self.rows[at];
        let is_its_total = |other: &&MetricRow| {
            other.pair == row.pair && other.is_total && other.measure == row.measure
        };
        let total = || self.rows.iter().find(is_its_total);
        let regressions = self.regressions.as_ref();
        let is_quoted = regressions.is_some_and(|found| self.is_quoted(at, found));
        row.is_total
            || is_apart(&row.op)
            || is_quoted
            || row.differs() && row.verdict() != total().and_then(MetricRow::verdict)
    }

    /// Returns the facts that may invalidate the comparison, beginning with a change of the machine.
    fn all_warnings(&self) -> Vec<String> {
        let machine = self.machine_change(&self.rows);
        let machine = machine.map(|change| self.machine_changed(change));
        machine.into_iter().chain(self.warnings.clone()).collect()
    }

    /// Lists what the table does not contain, and why. Of each kind, it names at most `most_names`, and counts the rest.
    fn left_out(&self, most_names: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for of_side in self.unpaired.chunk_by(|one, other| one.side == other.side) {
            let why = match self.what {
                Compared::Sides | Compared::Trend => format!("only in {}", of_side[0].side),
                Compared::Setting(setting) => {
                    let setting = setting.name();
                    format!("no other configuration differs in {setting} alone")
                }
                Compared::Halves => "no valid odd and even trials".to_owned(),
            };
            let names = of_side.iter().map(|one| one.configuration.clone());
            let mut names: Vec<String> = names.take(most_names).collect();
            if of_side.len() > most_names {
                names.push(format!("and {} more", of_side.len() - most_names));
            }
            lines.push(format!("{why}: {}", names.join("; ")));
        }
        let inside = self.what.has_one_source();
        let of = |side: &str| text_if(!inside, format!(" ({side})"));
        let mut add = |mut alike: Vec<String>| {
            if let more @ 1.. = alike.len().saturating_sub(most_names) {
                alike.truncate(most_names);
                alike.push(format!("and {more} more, which --out FILE.md lists"));
            }
            lines.append(&mut alike);
        };
        for alike in grouped_by(&self.invalid, |&it| (it.side, it.verdict.as_str())) {
            let line = |it: &Invalid| format!("{}{} is excluded: {}", it.run, of(it.side), it.why);
            add(alike.into_iter().map(line).collect());
        }
        for alike in grouped_by(&self.problems, |&(side, it)| (side, file_kind(it))) {
            let line = |(side, it): &(&str, Problem)| format!("{it}{}", of(side));
            add(alike.into_iter().map(line).collect());
        }
        lines
    }
}
