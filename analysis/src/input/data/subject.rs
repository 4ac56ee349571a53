//! Chooses the subject, which is the system that a report's findings are about, and separates its
//! results from the others.

use std::cmp::Reverse;
use std::collections::HashSet;

use telegraft_formats::results::OrOther;
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::System;
use telegraft_formats::workload::counted;

use crate::input::audit_row::is_violation;
use crate::input::data::Data;
use crate::input::definition::assign_variants;
use crate::input::precedence;
use crate::input::run::Run;
use crate::input::stress::{Stress, StressOutcome};
use crate::input::suite::BuiltInSuite;
use crate::input::system::{Subject, has_system_file, is_null_system};
use crate::lists::{distinct, grouped_by};

impl Data {
    /// Returns the directory and the name of each tested system, except the null system.
    fn systems(&self) -> Vec<(usize, &str)> {
        let runs = self.runs.iter().filter(|run| !is_null_system(run.config()));
        let runs = runs.map(|run| (run.source, run.config().system.as_str()));
        let stress = self
            .stress
            .iter()
            .map(|stress| (stress.source, stress.system()));
        let situations = self
            .situations
            .iter()
            .map(|situation| (situation.source, &*situation.system));
        let all = runs.chain(stress).chain(situations);
        distinct(all.filter(|(_, name)| !name.is_empty()))
    }

    /// Returns a system as a subject.
    fn subject_named(&self, name: &str) -> Subject {
        let mut rows = self.runs.iter().map(Run::config);
        let row = rows.find(|row| row.system.as_str() == name);
        match OrOther::<System>::from(name).known() {
            Some(System::Telegraft) => Subject::Telegraft,
            None if row.is_none_or(|row| has_system_file(row)) => Subject::Program(name.to_owned()),
            _ => Subject::Peer(name.to_owned()),
        }
    }

    /// Returns each tested system with its directory, beginning with the subject. Users' programs come
    /// first: that of an exam, or else that of the newest directory, and there the one named last.
    /// Telegraft follows, and then the other systems by name. The order of the directories has no say.
    pub(crate) fn ranked_systems(&self) -> Vec<(usize, Subject)> {
        let systems = self.systems().into_iter();
        let mut ranked: Vec<(usize, Subject)> = systems
            .map(|(source, name)| (source, self.subject_named(name)))
            .collect();
        ranked.sort_by_cached_key(|(source, subject)| {
            let as_program = subject.is_program().then(|| {
                let mut listed = self.sources[*source].systems.iter();
                (
                    self.built_in_suite_in(*source) == Some(BuiltInSuite::Exam),
                    self.time_of(*source),
                    listed.position(|name| name == subject.name()),
                )
            });
            (
                Reverse(as_program),
                *subject != Subject::Telegraft,
                subject.name().to_owned(),
            )
        });
        ranked
    }

    /// Returns when a directory was measured, if it records that.
    fn time_of(&self, source: usize) -> Option<&String> {
        let starts = self.runs_in(source).map(|run| &run.config().started_at);
        let mut situations = self.situations.iter();
        starts
            .min()
            .or_else(|| Some(&self.sources[source].environment.as_ref()?.started_at))
            .or_else(|| {
                situations
                    .find(|one| one.source == source)?
                    .ended_at
                    .as_ref()
            })
    }

    pub(in crate::input) fn choose_subject(&mut self) {
        if let Some((_, subject)) = self.ranked_systems().into_iter().next() {
            self.set_subject(subject);
        }
    }

    pub(crate) fn set_subject(&mut self, subject: Subject) {
        let systems = self.systems();
        let name = subject.name();
        let directories = systems.iter().filter(|(_, system)| *system == name).count();
        let mut others = distinct(systems.iter().map(|(_, system)| *system));
        others.retain(|other| *other != name);
        let has_other_program = others
            .iter()
            .any(|other| self.subject_named(other).is_program());
        let mut notes = Vec::new();
        if subject.is_program() && !others.is_empty() {
            let which = if has_other_program {
                "one"
            } else {
                "the first"
            };
            notes.push(format!("The verdict and the findings are about {name}, {which} of your programs in these results."));
        }
        if subject.is_program() && directories > 1 {
            notes.push(format!("The code of {name} may have changed, so its directories are not pooled. If several have the same experiment, the newest finished one counts, unless it is a draft. Violations are reported from all directories."));
        }
        self.subject = subject;
        self.subject_data = None;
        if has_other_program || !notes.is_empty() {
            self.unused.extend(notes);
            let selected = self.of_system(&self.subject);
            self.unused.clone_from(&selected.unused);
            self.subject_data = Some(Box::new(selected));
        }
    }

    /// Returns the results of each system but the subject.
    pub(crate) fn of_others(&self) -> impl Iterator<Item = Data> {
        let failed = self.failed_audits.iter().map(|row| row.system.as_str());
        let names = self
            .systems()
            .into_iter()
            .map(|(_, name)| name)
            .chain(failed);
        let mut others = distinct(names.map(|name| self.subject_named(name)));
        others.retain(|other| *other != self.subject);
        others.into_iter().map(|other| self.of_system(&other))
    }

    /// Returns the results of one system, as if nothing else had been read.
    pub(crate) fn of_system(&self, subject: &Subject) -> Data {
        let name = subject.name();
        let systems = self.systems();
        let mut selected = self.clone();
        selected.subject = subject.clone();
        selected.subject_data = None;
        // The null system runs Telegraft's server, so it is no upper bound for another system.
        let is_ceiling = |run: &Run| is_null_system(run.config()) && *subject == Subject::Telegraft;
        selected
            .runs
            .retain(|run| run.config().system.as_str() == name || is_ceiling(run));
        selected
            .failed_audits
            .retain(|row| row.system.as_str() == name);
        for source in &mut selected.sources {
            source.failed.retain(|row| row.system == name);
            source.repeated.retain(|row| row.system == name);
        }
        // A damaged file may not name its system, so keep its results for every system.
        selected
            .stress
            .retain(|stress| [name, ""].contains(&stress.system()));
        selected
            .situations
            .retain(|situation| [name, ""].contains(&&*situation.system));
        if subject.is_program() {
            selected.drop_repetitions();
        }
        for source in (0..self.sources.len()).rev() {
            let is_in_source = |(directory, _): &(usize, &str)| *directory == source;
            if systems.iter().any(is_in_source) && !selected.systems().iter().any(is_in_source) {
                selected.remove_source(source);
            }
        }
        assign_variants(&mut selected);
        selected
    }

    /// Drops the experiments that an earlier directory has too, unless they found a violation.
    ///
    /// A directory keeps all runs of a workload if one of them has new settings, because that run
    /// can be compared only with runs from its own directory.
    fn drop_repetitions(&mut self) {
        let mut known = Vec::new();
        let mut new_workloads = HashSet::new();
        for run in &self.runs {
            let row = run.config();
            let experiment = (&row.workload, Setting::ALL.map(|setting| setting.of(row)));
            if !known.contains(&experiment) {
                known.push(experiment);
                new_workloads.insert((run.source, row.workload.clone()));
            }
        }
        let is_new =
            |run: &Run| new_workloads.contains(&(run.source, run.config().workload.clone()));
        let is_violated = |stress: &Stress| stress.outcome() == StressOutcome::Violated;
        let is_kept =
            |stress: &&Stress| is_violated(stress) || self.run_of(stress).is_none_or(is_new);
        self.stress = self.stress.iter().filter(is_kept).cloned().collect();
        let mut dropped = Vec::new();
        let is_repeated =
            |run: &mut Run| !is_new(run) && !run.rows.iter().any(|row| is_violation(&row.audit));
        let runs = self.runs.extract_if(.., is_repeated);
        dropped.extend(runs.map(|run| (run.source, "run")));
        let all_situations = self.situations.clone();
        let situations = self.situations.extract_if(.., |situation| {
            let mut others = all_situations.iter();
            others.any(|other| precedence::supersedes(other, situation, &self.sources))
        });
        dropped.extend(situations.map(|situation| (situation.source, "situation")));
        for alike in grouped_by(dropped, |kind| *kind) {
            let (source, noun) = alike[0];
            self.unused.push(format!(
                "Repeated experiments, excluded from the findings: {} of {}.",
                counted(alike.len(), noun),
                self.sources[source].name
            ));
        }
    }

    /// Removes a directory, and renumbers the later ones.
    fn remove_source(&mut self, source: usize) {
        let prefix = self.sources.remove(source).name + "/";
        self.problems
            .retain(|problem| !problem.file.starts_with(&prefix));
        // Returns false if the index refers to the removed directory.
        let renumber = |index: &mut usize| {
            let is_kept = *index != source;
            if *index > source {
                *index -= 1;
            }
            is_kept
        };
        self.runs.retain_mut(|run| renumber(&mut run.source));
        self.stress
            .retain_mut(|stress| renumber(&mut stress.source));
        self.situations
            .retain_mut(|situation| renumber(&mut situation.source));
        // If the removed directory was the first with its machine and build, the next one takes
        // over.
        let mut next_with_same_setup = None;
        for run in &mut self.runs {
            let is_kept = renumber(&mut run.machine_and_build);
            if !is_kept {
                run.machine_and_build = *next_with_same_setup.get_or_insert(run.source);
            }
        }
    }
}
