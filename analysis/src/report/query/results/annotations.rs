//! The caption, the notes and the warnings on some of Telegraft's results.

use std::collections::HashSet;

use telegraft_formats::settings::Setting;

use super::Results;
use super::entry::Entry;
use crate::groups::differences::trial_length_warning;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::input::op::{ALL, Op};
use crate::input::run::Run;
use crate::lists::{distinct, present};
use crate::prose::capitalized;
use crate::report::context::Context;
use crate::report::document::{ShortNote, Text};
use crate::report::query::dataset::{Annotations, Row};
use crate::report::wording::captions::runs_by_reason;
use crate::report::wording::cells::{invalid_reason_in_words, is_excluded};
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::{load, machine, searches, trials};

/// A report's consistency verdict and warnings, which a standalone table or plot must repeat.
pub(crate) struct Review {
    pub(crate) consistent: Option<bool>,
    pub(crate) verdict: Text,
    /// Returns the warnings of a report.
    pub(crate) warn: fn(&Context<'_>) -> Vec<Text>,
}

impl Results<'_> {
    pub(super) fn annotations(&self, rows: &[Row]) -> Annotations {
        let entries = self.described_entries(rows);
        let has_runs = entries.iter().any(|entry| entry.search.is_none());
        let groups = distinct(entries.iter().map(|entry| &*entry.group));
        let runs = groups.iter().flat_map(|group| group.runs.iter().copied());
        let (included, excluded): (Vec<&Run>, Vec<&Run>) = runs.partition(|run| run.is_included());

        let mut notes = Vec::new();
        let mut essentials = Vec::new();
        let mut precision = Vec::new();
        let mut polls = present([load::reads_note(self.context, &groups)]);
        let trials_caption = if has_runs {
            notes.extend(invalid_note(&excluded));
            trials::in_caption(&groups)
        } else {
            let all: Vec<_> = distinct(rows)
                .into_iter()
                .filter_map(|row| self.entries[*row].search.as_ref())
                .collect();
            let slos = distinct(all.iter().map(|search| search.slo())).join(", or ");
            essentials.push(format!("SLO: {slos}"));
            polls.extend(load::search_note(self.context, &groups));
            // A search has no share of reads whose description would name the polls.
            if !polls.is_empty() {
                essentials.push("polls come on top".to_owned());
            }
            precision = searches::in_plot(&all);
            notes.extend(searches::notes(&all).into_iter().map(Text::plain));
            let estimates =
                searches::estimates(&all).map(|count| format!(" {}.", capitalized(&count)));
            let estimates = estimates.unwrap_or_default();
            Text::plain(format!("{estimates} SLO: {slos}.")).printed_as([
                ShortNote::Trials(estimates.trim_start().to_owned()),
                ShortNote::Caveat(format!("SLO: {slos}.")),
            ])
        };
        notes.extend(polls.iter().map(Text::plain));
        // A report has this warning at its top.
        if self.review.is_some() {
            notes.extend(trial_length_warning(&groups).map(Text::warning));
        }
        let unverified_review = self
            .review
            .as_ref()
            .filter(|review| review.consistent != Some(true));
        if let Some(review) = unverified_review {
            notes.push(review.verdict.clone());
        }

        let described_runs = if included.is_empty() {
            &excluded
        } else {
            &included
        };
        Annotations {
            essentials,
            precision,
            trials: trials_caption.then(machine::caveats(self.context.data, described_runs)),
            conditions: machine::describe(self.context.data, described_runs),
            notes,
            operation: if self.split.by_op {
                None
            } else {
                Some(operation(&groups))
            },
            has_violation: unverified_review.is_some_and(|review| review.consistent == Some(false)),
            ..Annotations::default()
        }
    }

    pub(super) fn description(&self, rows: &[Row], mut scope: Scope) -> Description {
        let entries = self.described_entries(rows);
        // The probes of a search differ in their rate, which is its result.
        if entries.iter().any(|entry| entry.search.is_some()) {
            scope.shown.push(Key::Of(Setting::Rate));
        }
        scope.shows_stored_names = self.is_for_programs;
        scope.covers_one_operation = entries.iter().any(|entry| entry.op != ALL);
        let groups = distinct(entries.iter().map(|entry| &*entry.group));
        Description::new(self.context, &groups, &scope)
    }

    /// A search consists of its probes, so it is dropped if ordinary rows are selected too.
    fn described_entries(&self, rows: &[Row]) -> Vec<&Entry<'_>> {
        let mut entries: Vec<&Entry<'_>> = rows.iter().map(|row| &self.entries[*row]).collect();
        let has_runs = entries.iter().any(|entry| entry.search.is_none());
        entries.retain(|entry| entry.search.is_none() == has_runs);
        entries
    }

    /// Returns the warnings of a report that has only these rows. A search is meant to overload
    /// some probes, so its failing probes are ignored if any probe met the SLO.
    pub(super) fn warnings_on(&self, rows: &[Row]) -> Vec<String> {
        let Some(review) = &self.review else {
            return Vec::new();
        };
        let mut names = HashSet::new();
        for Entry { group, search, .. } in rows.iter().map(|row| &self.entries[*row]) {
            let has_rate = search.is_some() && group.runs.iter().any(|run| run.met_slo);
            let runs = group.runs.iter().filter(|run| run.met_slo || !has_rate);
            names.extend(runs.map(|run| &run.name));
        }
        let data = self.context.data;
        let sentences = if names.len() == data.runs.len() {
            (review.warn)(self.context)
        } else {
            let selected = data.with_only(|run| names.contains(&run.name));
            (review.warn)(&self.context.part(&selected))
        };
        let is_selected =
            |group: &Group<'_>| group.runs.iter().any(|run| names.contains(&run.name));
        let groups = self.context.select(is_selected);
        let in_notes = trial_length_warning(&groups).map(|text| Text::warning(text).terminal());
        let sentences = sentences.iter().map(Text::terminal);
        sentences
            .filter(|text| Some(text) != in_notes.as_ref())
            .collect()
    }
}

fn operation(groups: &[&Group<'_>]) -> Op {
    match distinct(groups.iter().flat_map(|group| group.operations()))[..] {
        [only] => only.clone(),
        _ => ALL.clone(),
    }
}

/// Counts the invalid runs by their reason. The flags say which values leave them out.
fn invalid_note(invalid: &[&Run]) -> Option<Text> {
    let flawed = invalid.iter().filter(|run| is_excluded(run));
    let counts = runs_by_reason(flawed.map(|run| invalid_reason_in_words(run)));
    if counts.is_empty() {
        return None;
    }
    Some(Text::warning(format!("Invalid: {}.", counts.join(", "))))
}
