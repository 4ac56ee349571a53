//! Writes comparisons for readers.
//!
//! | file | contents |
//! |---|---|
//! | `sentence.rs`, `check.rs` | the result in one sentence, without and with a regression check |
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

pub(super) use change::describe_row;
use telegraft_formats::results::Problem;

use super::comparison::{Compared, Comparison, InvalidRun};
use super::rows::MetricRow;
use super::trial::is_beside_load;
use crate::input::data::file_kind;
use crate::lists::grouped_by;
use crate::prose::up_to;

impl Comparison {
    /// Whether the terminal lists a row. It leaves out single operations that only repeat their
    /// total.
    fn is_listed(&self, index: usize) -> bool {
        let row = &self.rows[index];
        let is_its_total = |other: &&MetricRow| {
            other.pair == row.pair && other.is_total && other.statistic == row.statistic
        };
        let total = || self.rows.iter().find(is_its_total);
        let regressions = self.regressions.as_ref();
        let is_quoted = regressions.is_some_and(|check| self.is_quoted(index, check));
        row.is_total
            || is_beside_load(&row.op)
            || is_quoted
            || (row.differs() && row.verdict() != total().and_then(MetricRow::verdict))
    }

    /// Returns the facts that may invalidate the comparison, beginning with a change of the
    /// machine.
    fn all_warnings(&self) -> Vec<String> {
        let mut warnings = [self.distortion_warnings(), self.warnings.clone()].concat();
        if let Some(drift) = self.machine_drift(&self.rows) {
            warnings.insert(0, self.describe_drift(drift));
        }
        warnings
    }

    /// Lists what the table does not contain, and why. Of each kind, it names at most `max_names`,
    /// and counts the rest.
    fn exclusions(&self, max_names: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for unpaired in self.unpaired.chunk_by(|one, other| one.side == other.side) {
            let reason = match self.compared {
                Compared::Sides | Compared::Trend => format!("only in {}", unpaired[0].side),
                Compared::Setting(setting) => {
                    let setting = setting.name();
                    format!("no other configuration differs in {setting} alone")
                }
                Compared::Halves => "no valid odd and even trials".to_owned(),
            };
            let names = unpaired.iter().map(|entry| entry.configuration.clone());
            lines.push(format!("{reason}: {}", up_to(max_names, names.collect())));
        }
        for runs in grouped_by(&self.invalid, |run| (run.side, run.verdict.as_str())) {
            let side = self.side_suffix(runs[0].side);
            let line = |run: &InvalidRun| format!("{}{side} is excluded: {}", run.run, run.why);
            lines.extend(truncated(runs.into_iter().map(line).collect(), max_names));
        }
        for problems in grouped_by(&self.problems, |(side, problem)| (side, file_kind(problem))) {
            let line =
                |(side, problem): &(&str, Problem)| format!("{problem}{}", self.side_suffix(side));
            lines.extend(truncated(
                problems.into_iter().map(line).collect(),
                max_names,
            ));
        }
        lines
    }
}

/// Keeps the first `max` lines, and adds a line that counts the others.
fn truncated(mut lines: Vec<String>, max: usize) -> Vec<String> {
    if lines.len() > max {
        let more = lines.len() - max;
        lines.truncate(max);
        lines.push(format!("and {more} more, which --out FILE.md lists"));
    }
    lines
}
