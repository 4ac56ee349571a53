//! What readers must know about the configurations that a text quotes.

use super::names;
use crate::groups::distortion::Distortion;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::run::Run;
use crate::lists::distinct;
use crate::report::context::Context;
use crate::report::document::{Doubt, Note, NoteKind, OutputKind, Shown, doubts};
use crate::report::wording::captions::excluded_runs_note;
use crate::report::wording::{cells, notes};

/// The marks and the notes that the tables give some quoted values.
#[derive(Default)]
pub(crate) struct Marks {
    pub(crate) doubts: Vec<Doubt>,
    /// Names the invalid runs of the configurations that lack many trials.
    pub(crate) excluded_runs: Option<String>,
    pub(crate) shown: Shown,
    pub(crate) quoted: Quoted,
}

/// The configurations and the metrics that a text quotes.
#[derive(Default)]
pub(crate) struct Quoted {
    /// A run of each configuration.
    runs: Vec<RunId>,
    pub(crate) metrics: Vec<Metric>,
}

/// The position of a run's directory, and its id. Unlike its name, these depend on no other directory.
type RunId = (usize, String);

fn run_id(context: &Context<'_>, run: &Run) -> RunId {
    let position = context.data.sources[run.source].position;
    (position, run.config().run_id.clone())
}

impl Quoted {
    /// Returns the configurations. A finding on a setting compares the first two.
    pub(crate) fn groups_in<'c, 'a>(&self, context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
        let group = |id: &RunId| {
            let mut groups = context.groups.iter();
            groups.find(|group| group.runs.iter().any(|run| run_id(context, run) == *id))
        };
        self.runs.iter().filter_map(group).collect()
    }
}

impl Marks {
    pub(crate) fn new(context: &Context<'_>, quoted: &[&Group<'_>], metrics: &[Metric]) -> Self {
        let mut doubts = names::doubts(context, quoted);
        let mut incomplete = quoted.to_vec();
        incomplete.retain(|group| cells::has_many_excluded(group));
        if metrics.first() == Some(&Metric::ElectionTime) {
            // Elections follow the load, so they count even if the load was invalid.
            doubts.retain(|doubt| doubt.distortion.affects_elections());
            incomplete.clear();
        }
        Marks {
            doubts,
            excluded_runs: excluded_runs_note(&incomplete).map(|note| note.unmarked().content()),
            shown: notes::shown(metrics, quoted),
            quoted: Quoted {
                runs: quoted
                    .iter()
                    .map(|group| run_id(context, group.runs[0]))
                    .collect(),
                metrics: metrics.to_vec(),
            },
        }
    }

    /// Gives each mark and note, with the rows of the tables that it concerns.
    pub(crate) fn sentences(&self) -> Vec<String> {
        let mut sentences = doubts::sentences(&self.doubts);
        sentences.extend(self.excluded_runs.clone());
        let notes = self.shown.notes(OutputKind::Finding);
        sentences.extend(notes.iter().map(Note::sentence));
        sentences
    }

    /// Returns what may have distorted the values, as nouns: `CPU steal` and `overload`.
    pub(crate) fn causes(&self) -> Vec<String> {
        let mut causes = distinct(self.doubts.iter().map(|doubt| cause(doubt.distortion)));
        if self.excluded_runs.is_some() {
            causes.push("the exclusion of invalid runs".to_owned());
        }
        let notes = self.shown.notes(OutputKind::Finding);
        if causes.is_empty() && notes.iter().any(|note| note.kind == NoteKind::Steal) {
            causes.push("CPU steal (only the p99 latency)".to_owned());
        }
        causes
    }

    /// Returns the notes that [`Self::causes`] lacks, for a text without tables. They count the rows
    /// that they concern, and name none.
    pub(crate) fn notes_without_labels(&self) -> Vec<String> {
        let mut shown = self.shown.clone();
        for row in &mut shown.rows {
            row.name.clear();
        }
        let mut notes = shown.notes(OutputKind::Finding);
        // The default timeout is a part of the set-up, and qualifies no result.
        notes.retain(|note| {
            ![NoteKind::Steal, NoteKind::DefaultElectionTimeout].contains(&note.kind)
        });
        notes.iter().map(Note::short_sentence).collect()
    }
}

fn cause(distortion: Distortion) -> String {
    match distortion {
        Distortion::Disturbance(kind) => kind.to_string(),
        Distortion::Overload | Distortion::OverloadedTrials => "overload".to_owned(),
        Distortion::LostQuorum => "a loss of quorum".to_owned(),
        other => match other.flaw() {
            Some(flaw) => format!("invalid runs ({flaw})"),
            None => other.to_string(),
        },
    }
}
