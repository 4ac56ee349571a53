//! What the tables and plots of a [`Context`] say about their set-up, trials and excluded runs.

use telegraft_formats::workload::counted;

use super::cells::{doubts_on, invalid_reason_in_words, is_excluded};
use super::description::{Description, Scope};
use super::{caveats, load, machine, notes, trials};
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::report::context::Context;
use crate::report::document::{Column, Doubt, ShortNote, Table, TableId, Text};

/// A note lists up to this many invalid runs by name. Above that, it only counts them.
const MAX_NAMED_RUNS: usize = 4;

/// The caveat of a table with ratios whose values come from several directories.
pub(crate) const UNPAIRED: &str = "Ratios across result directories are unpaired.";

impl Context<'_> {
    /// Returns an empty table whose caption ends with the groups' trials. It has the groups'
    /// description, and the machine of their included runs, or of all their runs if there is none. A
    /// note names their excluded runs.
    pub(crate) fn table(
        &self,
        id: TableId,
        caption: &str,
        groups: &[&Group<'_>],
        columns: &[Column],
    ) -> Table {
        let all_runs = || groups.iter().flat_map(|group| group.runs.iter().copied());
        let mut runs: Vec<&Run> = all_runs().filter(|run| run.is_included()).collect();
        if runs.is_empty() {
            runs = all_runs().collect();
        }
        let mut notes: Vec<Text> = excluded_runs_note(groups).into_iter().collect();
        notes.extend(load::reads_note(self, groups).map(Text::plain));
        let description = Description::new(self, groups, &Scope::of_columns(columns));
        let mut caption = Text::parse(caption)
            .then(trials::in_caption(groups))
            .then(machine::caveats(self.data, &runs));
        if columns.iter().any(is_ratio) && spans_directories(groups) {
            caption = caption.then(ShortNote::Caveat(UNPAIRED.to_owned()).into());
        }
        Table {
            set_up: description.for_table(),
            conditions: machine::conditions(
                description.beyond_short(),
                machine::describe(self.data, &runs),
            ),
            notes,
            facts: notes::shown(&[], groups).rows,
            caveats: caveats::sentences(self, groups),
            ..Table::new(id, caption, columns)
        }
    }

    /// Describes the groups of a report's plot, whose lines or bars tell them apart.
    pub(crate) fn figure_set_up(&self, groups: &[&Group<'_>]) -> String {
        Description::new(self, groups, &Scope::with_differences()).short()
    }

    /// Returns the doubts that one run casts on its configuration.
    pub(crate) fn doubts_of_run(&self, run: &Run) -> Vec<Doubt> {
        let mut alone = Group::new(vec![run]);
        alone.inherit_distortions(&self.groups);
        doubts_on(&run.name, alone.distortions())
    }
}

/// Says what the ratios between these groups come from. Trials from different directories did not
/// run side by side.
pub(crate) fn kind_of_trials(groups: &[&Group<'_>]) -> &'static str {
    if spans_directories(groups) {
        "trials that are paired only within a directory"
    } else {
        "paired trials"
    }
}

fn is_ratio(column: &Column) -> bool {
    column.key.split('_').any(|word| word == "ratio")
}

fn spans_directories(groups: &[&Group<'_>]) -> bool {
    distinct(groups.iter().map(|group| group.directory())).len() > 1
}

/// Takes the reason of each run, and counts the runs that share one: `2 runs (its audit failed)`.
pub(crate) fn runs_by_reason(reasons: impl Iterator<Item = String>) -> Vec<String> {
    let count = |same: &Vec<String>| format!("{} ({})", counted(same.len(), "run"), same[0]);
    grouped_by(reasons, String::clone)
        .iter()
        .map(count)
        .collect()
}

/// Names the groups' excluded runs, with the reasons.
pub(crate) fn excluded_runs_note(groups: &[&Group<'_>]) -> Option<Text> {
    let runs = groups.iter().flat_map(|group| &group.runs);
    let invalid = runs.filter(|run| is_excluded(run));
    let invalid = distinct(invalid.map(|run| (&run.name, invalid_reason_in_words(run))));
    if invalid.is_empty() {
        return None;
    }
    let sentence = |parts: &[String]| format!("Excluded as invalid: {}.", parts.join(", "));
    let counted = sentence(&runs_by_reason(
        invalid.iter().map(|(_, reason)| reason.clone()),
    ));
    let whole = if invalid.len() <= MAX_NAMED_RUNS {
        let named = |(name, reason)| format!("{name} ({reason})");
        sentence(&invalid.into_iter().map(named).collect::<Vec<_>>())
    } else {
        counted.clone()
    };
    Some(Text::warning(whole).printed_as([ShortNote::Caveat(counted)]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_no_ratio() {
        let keys = ["ratio", "p99_ratio_95", "duration_s", "operations"];
        let are_ratios = keys.map(|key| is_ratio(&Column::number(key, key, "")));
        assert_eq!(are_ratios, [true, true, false, false]);
    }
}
