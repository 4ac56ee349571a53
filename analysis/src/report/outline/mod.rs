//! Divides the results into experiments. Every output of `telegraft report` renders this list, so
//! what an experiment shows depends only on its own directories.
//!
//! | file | contents |
//! |---|---|
//! | `systems.rs` | which system some directories are about |
//! | `guess.rs`, `experiments.rs` | which directories are one experiment |
//! | `part.rs` | the results of some directories, and their report |
//! | `comparisons.rs` | which other directories an experiment is compared with |
//! | `names.rs` | the name of an experiment in files, labels and macros |

mod comparisons;
mod experiments;
mod guess;
pub(crate) mod names;
mod part;
mod systems;

use std::iter::zip;
use std::sync::Arc;

pub(crate) use part::{Part, PartReport};
use telegraft_formats::results::Percentile;

use crate::input::arguments::Arguments;
use crate::input::data::Data;
use crate::input::gather::Directories;
use crate::input::precedence;
use crate::input::suite::Coverage;
use crate::input::system::{Subject, has_system_file};
use crate::report::context::Context;
use crate::report::sections::finding::{self, Finding};
use crate::{AnalysisError, MAX_EXPERIMENTS};
use names::{Name, Written};
use systems::Systems;

/// The experiments in some results.
pub(crate) struct Outline {
    /// All directories. The consistency verdict covers them.
    pub(crate) whole: Arc<Data>,
    /// The sections of a report, in the order of the command line. There is at least one.
    pub(crate) entries: Vec<Entry>,
    /// `None` if there is only one.
    directories: Option<Directories>,
    percentiles: Vec<Percentile>,
}

/// An experiment, or else one system's stress runs and situations.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) name: Name,
    pub(crate) part: Part,
    /// The part, with the directories that have no entry of their own, such as those of etcd.
    pub(crate) data: Arc<Data>,
    /// `data` with the experiments of other systems that a user's program is compared with.
    comparison: Option<Arc<Data>>,
}

impl Entry {
    /// Returns the system that its findings are about. Only its own directories decide that.
    pub(crate) fn subject(&self) -> &Subject {
        &self.part.all_systems.subject
    }

    /// Returns what its sections are made from, with its subject and its design.
    pub(crate) fn context(&self) -> Context<'_> {
        let mut context = if self.has_attachments() && !self.compares_only_programs() {
            Context::new(&self.data)
        } else {
            Context::of_experiment(&self.data)
        };
        context.comparison = self.comparison.as_deref().map(Context::new).map(Box::new);
        context
    }

    /// Returns the findings on its own directories. `context` is its [`Entry::context`].
    pub(crate) fn findings(&self, context: &Context<'_>) -> Vec<Finding> {
        if self.has_attachments() {
            finding::findings(&Context::of_experiment(&self.part.all_systems))
        } else {
            finding::findings(context)
        }
    }

    /// Such programs repeat one experiment, so a sweep may begin in the directory of any of them.
    fn compares_only_programs(&self) -> bool {
        let rows = || self.data.runs.iter().map(|run| run.config());
        rows().all(|row| has_system_file(row))
            && rows().any(|row| row.system.as_str() != self.subject().name())
    }

    fn has_runs_of(&self, system: &Subject) -> bool {
        let mut rows = self.data.runs.iter().map(|run| run.config());
        rows.any(|row| row.system.as_str() == system.name())
    }

    pub(crate) fn has_attachments(&self) -> bool {
        self.data.sources.len() > self.part.directories.len()
    }
}

impl Outline {
    /// Reads the results, and divides them.
    ///
    /// # Errors
    /// A path has no results, a name cannot be used, or there are too many experiments.
    pub(crate) fn read(
        arguments: &Arguments,
        percentiles: &[Percentile],
    ) -> Result<Outline, AnalysisError> {
        let directories = Directories::read(&arguments.paths)?;
        Outline::new(directories, arguments, percentiles, &Written::default())
    }

    /// Like [`Self::read`]. An experiment keeps a name for which the author has `written` a file, and
    /// hosts lose theirs, which may reveal the author to a reviewer.
    pub(crate) fn for_paper(
        arguments: &Arguments,
        percentiles: &[Percentile],
        written: &Written,
    ) -> Result<Outline, AnalysisError> {
        let directories = Directories::read(&arguments.paths)?.with_numbered_hosts();
        Outline::new(directories, arguments, percentiles, written)
    }

    fn new(
        directories: Directories,
        arguments: &Arguments,
        percentiles: &[Percentile],
        written: &Written,
    ) -> Result<Outline, AnalysisError> {
        check_count(names::check(&arguments.named)?)?;
        let spare = (directories.len() > 1).then(|| directories.clone());
        let whole = directories.gather().with_percentiles(percentiles);
        let mut outline = Outline {
            whole: Arc::new(whole.with_names(&arguments.named)),
            entries: Vec::new(),
            directories: spare,
            percentiles: percentiles.to_vec(),
        };
        let whole = Arc::clone(&outline.whole);
        let systems = Systems::new(&whole);
        let parts = outline.divide(&systems)?;
        let names = names::names(&outline.whole, &parts, written);
        let entry = |(name, part): (Name, Part)| Entry {
            data: Arc::clone(&part.all_systems),
            comparison: None,
            name,
            part,
        };
        outline.entries = zip(names, parts).map(entry).collect();
        outline.attach_remaining_directories(&systems);
        outline.compare_programs(&systems);
        Ok(outline)
    }

    /// Returns these sources of the whole, as if nothing else had been read.
    pub(crate) fn part(&self, sources: Vec<usize>) -> Part {
        Part::new(&self.whole, self.select(&sources), sources)
    }

    /// Like [`Self::part`], but its findings are about the `subject`.
    pub(crate) fn part_about(&self, sources: Vec<usize>, subject: &Subject) -> Part {
        Part::new(&self.whole, self.select_about(&sources, subject), sources)
    }

    fn select_about(&self, sources: &[usize], subject: &Subject) -> Arc<Data> {
        let mut data = self.select(sources);
        if data.subject != *subject {
            Arc::make_mut(&mut data).set_subject(subject.clone());
        }
        data
    }

    fn select(&self, sources: &[usize]) -> Arc<Data> {
        let is_whole = sources.iter().copied().eq(0..self.whole.sources.len());
        match &self.directories {
            _ if sources.is_empty() => Arc::default(),
            Some(directories) if !is_whole => {
                let positions = sources.iter().map(|at| self.whole.sources[*at].position);
                let mut data = directories.select(positions).gather();
                if sources.len() == directories.len() {
                    data = data.with_names(&self.whole.named);
                }
                Arc::new(data.with_percentiles(&self.percentiles))
            }
            _ => Arc::clone(&self.whole),
        }
    }

    pub(crate) fn experiments(&self) -> impl Iterator<Item = &Entry> {
        let entries = self.entries.iter();
        entries.filter(|entry| entry.part.is_experiment())
    }

    /// Returns the directories that have only stress runs and situations of a system.
    pub(crate) fn consistency_tests(&self, system: &Subject) -> Vec<usize> {
        let systems = Systems::new(&self.whole);
        let mut tests = experiments::consistency_tests(&systems).into_iter();
        let own = tests.find(|directories| systems.subject(directories) == system);
        own.unwrap_or_default()
    }

    /// Returns the system that a directory is about.
    pub(crate) fn subject_of(&self, directory: usize) -> Subject {
        Systems::new(&self.whole).subject(&[directory]).clone()
    }

    /// Whether a directory is no experiment, and is only compared with one.
    pub(crate) fn is_only_compared(&self, directory: usize) -> bool {
        let mut parts = self.entries.iter().map(|entry| &entry.part);
        self.whole.has_benchmarks(directory)
            && parts.all(|part| !part.directories.contains(&directory))
    }

    /// Returns the one of several experiments that answers a paper's questions, if any does.
    pub(crate) fn main_experiment(&self) -> Option<&Entry> {
        let is_candidate = |Entry { part, .. }: &&Entry| {
            part.has_exam() || part.covers(Coverage::Most) && !part.has_own_question()
        };
        self.experiments().filter(is_candidate).min_by_key(|entry| {
            let data = &entry.part.all_systems;
            (
                !entry.part.has_exam(),
                !data.subject.is_program(),
                data.subject.is_peer(),
                precedence::rank(&data.sources, &data.runs),
                &entry.name.id,
            )
        })
    }

    fn divide(&self, systems: &Systems<'_>) -> Result<Vec<Part>, AnalysisError> {
        let experiments = experiments::experiments(systems);
        check_count(experiments.len())?;
        let parts = experiments.into_iter().map(|experiment| Part {
            name: experiment.name,
            position: experiment.position,
            ..self.part(experiment.directories)
        });
        let mut parts: Vec<Part> = parts.collect();
        let mut tests = experiments::consistency_tests(systems);
        match &parts[..] {
            [] if tests.is_empty() => tests.push(Vec::new()),
            // Its report answers the question on consistency too.
            [only] if !tests.is_empty() && !only.has_own_question() => {
                tests.retain(|directories| {
                    *systems.subject(directories) != only.all_systems.subject
                });
            }
            _ => {}
        }
        parts.extend(tests.into_iter().map(|directories| self.part(directories)));
        parts.sort_by_key(|part| part.position);
        Ok(parts)
    }
}

fn check_count(count: usize) -> Result<(), AnalysisError> {
    if count > MAX_EXPERIMENTS {
        return Err(AnalysisError::TooManyExperiments { count });
    }
    Ok(())
}
