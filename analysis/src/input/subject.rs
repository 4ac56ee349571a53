//! Chooses the system that the answers are about, and separates its results from the others.

use std::collections::HashSet;

use telegraft_formats::results::OrOther;
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::System;
use telegraft_formats::workload::counted;

use crate::input::audit_row::is_violation;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::situations::{Situation, Standing};
use crate::input::stress::{Stress, StressAnswer};
use crate::input::system::{Subject, has_system_file, is_null_system};
use crate::lists::distinct;

impl Data {
    /// Returns the directory and the name of each tested system, without the baseline.
    fn systems(&self) -> Vec<(usize, &str)> {
        let runs = self.runs.iter().filter(|run| !is_null_system(run.config()));
        let runs = runs.map(|run| (run.source, run.config().system.as_str()));
        let stress = self.stress.iter().map(|it| (it.source, it.system()));
        let situations = self.situations.iter().map(|it| (it.source, &*it.system));
        let all = runs.chain(stress).chain(situations);
        distinct(all.filter(|(_, name)| !name.is_empty()))
    }

    /// Returns a system as a subject.
    fn classified(&self, name: &str) -> Subject {
        let mut rows = self.runs.iter().map(Run::config);
        let row = rows.find(|row| row.system.as_str() == name);
        match OrOther::<System>::from(name).known() {
            Some(System::Telegraft) => Subject::Telegraft,
            None if row.is_none_or(|it| has_system_file(it)) => Subject::Program(name.to_owned()),
            _ => Subject::Peer(name.to_owned()),
        }
    }

    /// Chooses the subject. A user's program comes before all other systems. Apart from that, the first directory decides.
    pub(super) fn choose_subject(&mut self) {
        let systems = self.systems();
        let first = systems.iter().min_by_key(|(source, name)| {
            let (it, listed) = (self.classified(name), &self.sources[*source].systems);
            let nth = listed.iter().position(|other| other == name);
            (!it.is_program(), *source, it != Subject::Telegraft, nth)
        });
        let Some(&(_, name)) = first else { return };
        let own = systems.iter().filter(|it| it.1 == name).count();
        let mut notes = Vec::new();
        if own < systems.len() {
            notes.push(format!("The verdict and the findings are about {name}, the first of your programs in these results."));
        }
        if own > 1 {
            notes.push(format!("The code of {name} may have changed, so its directories are not pooled. Each finding comes from the first directory that has its experiment. Violations are reported from all directories."));
        }
        self.subject = self.classified(name);
        if self.subject.is_program() && !notes.is_empty() {
            self.unused.extend(notes);
            let own = self.of_system(&self.subject);
            self.unused.clone_from(&own.unused);
            self.of_program = Some(Box::new(own));
        }
    }

    /// Returns the results of each system but the subject.
    pub(crate) fn of_others(&self) -> impl Iterator<Item = Data> {
        let failed = self.failed_audits.iter().map(|row| row.system.as_str());
        let names = self.systems().into_iter().map(|it| it.1).chain(failed);
        let mut others = distinct(names.map(|it| self.classified(it)));
        others.retain(|it| *it != self.subject);
        others.into_iter().map(|it| self.of_system(&it))
    }

    /// Returns the results of one system, as if nothing else had been read.
    pub(crate) fn of_system(&self, subject: &Subject) -> Data {
        let (name, systems) = (subject.name(), self.systems());
        let mut own = self.clone();
        (own.subject, own.of_program) = (subject.clone(), None);
        // The baseline is Telegraft's server, so it is not a ceiling of another system.
        let is_ceiling = |run: &Run| is_null_system(run.config()) && *subject == Subject::Telegraft;
        own.runs
            .retain(|run| run.config().system.as_str() == name || is_ceiling(run));
        own.failed_audits.retain(|row| row.system.as_str() == name);
        for source in &mut own.sources {
            source.failed.retain(|row| row.system == name);
            source.repeated.retain(|row| row.system == name);
        }
        // A damaged file may not name its system, and so casts doubt on any.
        own.stress.retain(|it| [name, ""].contains(&it.system()));
        own.situations
            .retain(|it| [name, ""].contains(&&*it.system));
        if subject.is_program() {
            own.drop_repetitions();
        }
        for source in (0..self.sources.len()).rev() {
            let is_here = |it: &(usize, &str)| it.0 == source;
            if systems.iter().any(is_here) && !own.systems().iter().any(is_here) {
                own.remove_source(source);
            }
        }
        own
    }

    /// Drops the experiments that an earlier directory has too, unless they found a violation.
    ///
    /// A directory keeps all runs of a workload if one of them is new, because it can be compared only with these.
    fn drop_repetitions(&mut self) {
        let (mut known, mut new) = (Vec::new(), HashSet::new());
        for run in &self.runs {
            let row = run.config();
            let experiment = (&row.workload, Setting::ALL.map(|it| it.of(row)));
            if !known.contains(&experiment) {
                known.push(experiment);
                new.insert((run.source, row.workload.clone()));
            }
        }
        let is_new = |run: &Run| new.contains(&(run.source, run.config().workload.clone()));
        let is_violated = |it: &Stress| it.answer() == StressAnswer::Violated;
        let is_kept = |it: &&Stress| is_violated(it) || self.run_of(it).is_none_or(is_new);
        self.stress = self.stress.iter().filter(is_kept).cloned().collect();
        let (runs, all) = (self.runs.len(), self.situations.clone());
        self.runs
            .retain(|run| is_new(run) || run.rows.iter().any(|it| is_violation(&it.audit)));
        self.situations.retain(|it| {
            let is_earlier = |other: &Situation| other.source < it.source && other.name == it.name;
            it.standing == Standing::Violated || !all.iter().any(is_earlier)
        });
        let (runs, situations) = (runs - self.runs.len(), all.len() - self.situations.len());
        for (count, noun) in [(runs, "run"), (situations, "situation")] {
            let repeated = counted(count, noun);
            let note = format!("Repeated experiments, excluded from the findings: {repeated}.");
            self.unused.extend((count > 0).then_some(note));
        }
    }

    /// Removes a directory, and renumbers the later ones.
    fn remove_source(&mut self, source: usize) {
        let prefix = self.sources.remove(source).name + "/";
        self.problems.retain(|it| !it.file.starts_with(&prefix));
        // Returns whether the index was that of another directory.
        let renumber = |index: &mut usize| {
            let is_kept = *index != source;
            *index -= usize::from(*index > source);
            is_kept
        };
        self.runs.retain_mut(|it| renumber(&mut it.source));
        self.stress.retain_mut(|it| renumber(&mut it.source));
        self.situations.retain_mut(|it| renumber(&mut it.source));
        let mut next_alike = None;
        for run in &mut self.runs {
            if !renumber(&mut run.machine_and_build) {
                run.machine_and_build = *next_alike.get_or_insert(run.source);
            }
        }
    }
}
