//! Divides the results into experiments. Every output of `telegraft report` renders this list, so
//! none pools the trials of two experiments.
//!
//! | file | contents |
//! |---|---|
//! | `part.rs` | the results of some directories, and their report |
//! | `names.rs` | the name of an experiment in files, labels and macros |

pub(crate) mod names;
mod part;

use std::sync::Arc;

pub(crate) use part::{Part, PartReport, main_system_context};
use telegraft_formats::results::Percentile;

use crate::AnalysisError;
use crate::input::arguments::Arguments;
use crate::input::data::Data;
use crate::input::gather::Directories;
use crate::report::wording::context::Context;
use names::{Name, Written};

/// No reader follows more experiments, and a mistaken wildcard must not fill the disk.
pub(crate) const MAX_EXPERIMENTS: usize = 250;

/// The experiments in some results.
#[derive(Debug)]
pub(crate) struct Outline {
    /// All directories. The consistency verdict covers them.
    pub(crate) whole: Arc<Data>,
    /// The results that answer the questions of the built-in suites. It may have no directory.
    pub(crate) questions: Part,
    /// The other experiments, in the order of the command line.
    pub(crate) experiments: Vec<Part>,
    /// What a report shows, in the order of the command line. There is at least one.
    pub(crate) entries: Vec<Entry>,
}

/// The questions or an experiment, with the other systems that a report compares with it.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) name: Name,
    pub(crate) data: Arc<Data>,
    pub(crate) kind: EntryKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EntryKind {
    Questions,
    Experiment,
    /// An experiment with directories that have only other systems.
    Comparison,
}

impl Entry {
    pub(crate) fn context(&self) -> Context<'_> {
        match self.kind {
            EntryKind::Experiment => Context::of_experiment(&self.data),
            EntryKind::Questions | EntryKind::Comparison => Context::new(&self.data),
        }
    }
}

/// Gives any directories their own [`Data`], without reading a file again.
struct Selector<'a> {
    whole: &'a Arc<Data>,
    /// `None` if there is only one.
    directories: Option<Directories>,
    percentiles: &'a [Percentile],
}

impl Selector<'_> {
    /// Returns the results of these sources of the whole, as if nothing else had been read.
    fn select(&self, sources: &[usize]) -> Arc<Data> {
        let is_whole = sources.iter().copied().eq(0..self.whole.sources.len());
        match &self.directories {
            _ if sources.is_empty() => Arc::default(),
            Some(directories) if !is_whole => {
                let positions = sources.iter().map(|at| self.whole.sources[*at].position);
                let data = directories.select(positions).gather();
                Arc::new(data.with_percentiles(self.percentiles))
            }
            _ => Arc::clone(self.whole),
        }
    }

    fn part(&self, sources: Vec<usize>) -> Part {
        Part::new(self.whole, self.select(&sources), sources)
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
        Outline::read_with(arguments, percentiles, |directories| directories)
    }

    /// Like [`read`](Self::read), but lets `prepare` change the directories first.
    pub(crate) fn read_with(
        arguments: &Arguments,
        percentiles: &[Percentile],
        prepare: fn(Directories) -> Directories,
    ) -> Result<Outline, AnalysisError> {
        check_count(names::check(&arguments.named)?)?;
        let directories = prepare(Directories::read(&arguments.paths)?);
        let spare = (directories.len() > 1).then(|| directories.clone());
        let whole = directories.gather().with_percentiles(percentiles);
        let whole = Arc::new(whole.with_names(&arguments.named));
        let selector = Selector {
            whole: &whole,
            directories: spare,
            percentiles,
        };
        let (questions, experiments) = divide(&selector)?;
        Ok(Outline {
            entries: entries(&selector, &questions, &experiments),
            whole,
            questions,
            experiments,
        })
    }

    /// Returns the questions, if they have a directory, and the experiments.
    pub(crate) fn parts(&self) -> Vec<&Part> {
        in_order(&self.questions, &self.experiments)
    }
}

fn check_count(count: usize) -> Result<(), AnalysisError> {
    if count > MAX_EXPERIMENTS {
        return Err(AnalysisError::TooManyExperiments { count });
    }
    Ok(())
}

fn in_order<'p>(questions: &'p Part, experiments: &'p [Part]) -> Vec<&'p Part> {
    let mut parts: Vec<&Part> = experiments.iter().collect();
    if !questions.directories.is_empty() {
        let earlier = experiments.partition_point(|part| part.position < questions.position);
        parts.insert(earlier, questions);
    }
    parts
}

/// Returns the results that answer the questions, and the other experiments.
fn divide(selector: &Selector<'_>) -> Result<(Part, Vec<Part>), AnalysisError> {
    let whole = selector.whole;
    let found = whole.experiments();
    let has_benchmarks = |directories: &[usize]| {
        let mut runs = directories.iter().flat_map(|at| whole.runs_in(*at));
        runs.any(|run| !run.is_stress())
    };
    let counted = found.iter().filter(|one| has_benchmarks(&one.directories));
    check_count(counted.count())?;
    let parts = found.into_iter().map(|experiment| Part {
        name: experiment.name,
        position: experiment.position,
        ..selector.part(experiment.directories)
    });
    let (mut answering, mut experiments): (Vec<Part>, Vec<Part>) =
        parts.partition(|part| part.answers_questions(whole));
    loop {
        let directories = if experiments.is_empty() {
            (0..whole.sources.len()).collect()
        } else {
            directories_of(&answering)
        };
        let questions = selector.part(directories).of_main_system(whole);
        // Single configurations may add up to a sweep, which answers no question.
        let mut candidates = answering.iter();
        match candidates.position(|part| has_benchmarks(&part.directories)) {
            Some(first) if questions.is_users_experiment() => {
                experiments.push(answering.remove(first));
            }
            _ => {
                experiments.sort_by_key(|part| part.position);
                return Ok((questions, experiments));
            }
        }
    }
}

pub(crate) fn directories_of<'p>(parts: impl IntoIterator<Item = &'p Part>) -> Vec<usize> {
    let parts = parts.into_iter();
    let mut all: Vec<usize> = parts.flat_map(|part| part.directories.clone()).collect();
    all.sort_unstable();
    all.dedup();
    all
}

fn entries(selector: &Selector<'_>, questions: &Part, experiments: &[Part]) -> Vec<Entry> {
    let whole = selector.whole;
    let parts = in_order(questions, experiments);
    let mut names = names::names(whole, experiments, &Written::default());
    let questions_at = parts.iter().position(|part| std::ptr::eq(*part, questions));
    if let Some(at) = questions_at {
        names.insert(at, names::of_questions(whole, questions, &names));
    }
    let mut compared: Vec<Vec<usize>> = vec![Vec::new(); parts.len()];
    let divided = directories_of(parts.iter().copied());
    // Another system joins one part, or its macros and keys would be ambiguous. The order of the
    // directories must not decide which.
    let mut candidates: Vec<usize> = (0..parts.len()).collect();
    candidates.sort_by_key(|at| (questions_at != Some(*at), &names[*at].id));
    for other in (0..whole.sources.len()).filter(|at| !divided.contains(at)) {
        let fits = |at: &usize| parts[*at].shares_workload_with(whole, other);
        let partner = candidates.iter().copied().find(fits);
        compared[partner.unwrap_or(candidates[0])].push(other);
    }
    let entry = |(at, (name, others)): (usize, (Name, Vec<usize>))| {
        let part = parts[at];
        let kind = match others[..] {
            _ if questions_at == Some(at) => EntryKind::Questions,
            [] => EntryKind::Experiment,
            _ => EntryKind::Comparison,
        };
        let data = match others[..] {
            _ if parts.len() == 1 => Arc::clone(whole),
            [] => Arc::clone(&part.all_systems),
            _ => selector.select(&[&part.directories[..], &others].concat()),
        };
        Entry { name, data, kind }
    };
    let described = names.into_iter().zip(compared);
    described.enumerate().map(entry).collect()
}
