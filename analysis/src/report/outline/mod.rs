//! Divides the results into experiments. Every output of `telegraft report` renders this list, so
//! what an experiment shows depends only on its own directories.
//!
//! | file | contents |
//! |---|---|
//! | `guess.rs`, `experiments.rs` | which directories are one experiment |
//! | `part.rs` | the results of some directories, and their report |
//! | `names.rs` | the name of an experiment in files, labels and macros |

mod experiments;
mod guess;
pub(crate) mod names;
mod part;

use std::iter::zip;
use std::sync::Arc;

pub(crate) use part::{Part, PartReport};
use telegraft_formats::results::Percentile;

use crate::input::arguments::Arguments;
use crate::input::data::Data;
use crate::input::gather::Directories;
use crate::input::precedence;
use crate::input::suite::Coverage;
use crate::report::context::Context;
use crate::report::sections::finding::{self, Finding};
use crate::{AnalysisError, MAX_EXPERIMENTS};
use names::{Name, Written};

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

/// An experiment, or else all stress runs and situations.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) name: Name,
    pub(crate) part: Part,
    /// The part, with the directories that a report attaches to it, such as those of other systems.
    pub(crate) data: Arc<Data>,
}

impl Entry {
    /// Returns what its sections are made from, with its subject and its design.
    pub(crate) fn context(&self) -> Context<'_> {
        if self.has_attachments() {
            Context::new(&self.data)
        } else {
            Context::of_experiment(&self.data)
        }
    }

    /// Returns the findings on its own directories. `context` is its [`Entry::context`].
    pub(crate) fn findings(&self, context: &Context<'_>) -> Vec<Finding> {
        if self.has_attachments() {
            finding::findings(&Context::of_experiment(&self.part.all_systems))
        } else {
            finding::findings(context)
        }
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
        let parts = outline.divide()?;
        let names = names::names(&outline.whole, &parts, written);
        let entry = |(name, part): (Name, Part)| Entry {
            data: Arc::clone(&part.all_systems),
            name,
            part,
        };
        outline.entries = zip(names, parts).map(entry).collect();
        outline.attach_remaining_directories();
        Ok(outline)
    }

    /// Returns these sources of the whole, as if nothing else had been read.
    pub(crate) fn part(&self, sources: Vec<usize>) -> Part {
        Part::new(&self.whole, self.select(&sources), sources)
    }

    fn select(&self, sources: &[usize]) -> Arc<Data> {
        let is_whole = sources.iter().copied().eq(0..self.whole.sources.len());
        match &self.directories {
            _ if sources.is_empty() => Arc::default(),
            Some(directories) if !is_whole => {
                let positions = sources.iter().map(|at| self.whole.sources[*at].position);
                let data = directories.select(positions).gather();
                Arc::new(data.with_percentiles(&self.percentiles))
            }
            _ => Arc::clone(&self.whole),
        }
    }

    pub(crate) fn experiments(&self) -> impl Iterator<Item = &Entry> {
        let entries = self.entries.iter();
        entries.filter(|entry| entry.part.is_experiment())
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
                precedence::rank(&data.sources, &data.runs),
                &entry.name.id,
            )
        })
    }

    fn divide(&self) -> Result<Vec<Part>, AnalysisError> {
        let experiments = self.whole.experiments();
        check_count(experiments.len())?;
        let parts = experiments.into_iter().map(|experiment| Part {
            name: experiment.name,
            position: experiment.position,
            ..self.part(experiment.directories)
        });
        let mut parts: Vec<Part> = parts.collect();
        let tests = self.whole.consistency_tests();
        match &parts[..] {
            [_, ..] if tests.is_empty() => {}
            // The subject has only situations, which lie among the runs of other systems.
            [] if tests.is_empty() => {
                parts.push(self.part((0..self.whole.sources.len()).collect()))
            }
            // Its report answers the question on consistency too.
            [only] if !only.has_own_question() => {}
            _ => parts.push(self.part(tests)),
        }
        parts.sort_by_key(|part| part.position);
        Ok(parts)
    }

    /// Another system joins one entry, or its macros and keys would be ambiguous. The order of the
    /// directories must not decide which.
    fn attach_remaining_directories(&mut self) {
        if let [only] = &mut self.entries[..] {
            only.data = Arc::clone(&self.whole);
            return;
        }
        let part = |at: usize| &self.entries[at].part;
        let main = self.main_experiment().map(|entry| &entry.name.id);
        let mut candidates: Vec<usize> = (0..self.entries.len()).collect();
        candidates.sort_by_key(|at| {
            let id = &self.entries[*at].name.id;
            (main != Some(id), !part(*at).is_experiment(), id)
        });
        let parts = self.entries.iter().map(|entry| &entry.part);
        let mut directories: Vec<Vec<usize>> = parts.map(|one| one.directories.clone()).collect();
        let divided = directories.concat();
        for other in (0..self.whole.sources.len()).filter(|at| !divided.contains(at)) {
            let fits = |at: &usize| part(*at).shares_workload_with(&self.whole, other);
            let partner = candidates.iter().copied().find(fits);
            directories[partner.unwrap_or(candidates[0])].push(other);
        }
        for (at, directories) in directories.into_iter().enumerate() {
            if directories != self.entries[at].part.directories {
                self.entries[at].data = self.select(&directories);
            }
        }
    }
}

fn check_count(count: usize) -> Result<(), AnalysisError> {
    if count > MAX_EXPERIMENTS {
        return Err(AnalysisError::TooManyExperiments { count });
    }
    Ok(())
}
