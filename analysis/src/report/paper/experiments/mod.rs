//! Divides the result directories into the parts of a paper: the results that answer its questions,
//! and the experiments that get a subsection of their own.
//!
//! | file | contents |
//! |---|---|
//! | `names.rs` | the name of an experiment's files |
//! | `description.rs` | its heading, and what it varied |
//! | `pieces.rs` | its figures and tables |
//! | `subsection.rs` | its files, which use the LaTeX commands of `pieces.tex` |

pub(super) mod description;
pub(super) mod names;
mod pieces;
pub(super) mod subsection;

use std::path::Path;

use telegraft_formats::results::Percentile;
use telegraft_formats::settings::Setting;

use super::conclusions;
use crate::AnalysisError;
use crate::input::data::{Data, Source};
use crate::input::experiments::Experiment;
use crate::input::system::is_null_system;
use crate::report::document::Document;
use crate::report::sections::compose::compose;
use crate::report::sections::results::sweep;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary::Summary;
use crate::report::wording::context::Context;

/// Defines the LaTeX commands of the experiments' subsections.
pub(super) const COMMANDS: &str = include_str!("pieces.tex");

/// What the paper was asked to cover.
#[derive(Clone, Copy)]
pub(super) struct Input<'a> {
    pub(super) data: &'a Data,
    pub(super) percentiles: &'a [Percentile],
}

/// The results of some directories, as if nothing else had been read.
pub(super) struct Part {
    /// Indexes into the sources of the whole input, in the user's order.
    pub(super) directories: Vec<usize>,
    /// The name that the author gave it.
    name: Option<String>,
    /// See [`Experiment::position`].
    position: usize,
    all_systems: Data,
    /// What the paper shows of them.
    shown: Data,
}

/// The report of a [`Part`].
pub(super) struct PartReport<'a> {
    pub(super) directories: &'a [usize],
    pub(super) all_systems: Context<'a>,
    pub(super) context: Context<'a>,
    pub(super) summary: Summary,
    pub(super) document: Document,
}

/// The parts of a paper.
pub(super) struct Outline {
    /// The results of the main system that answer the questions. It may have no directory.
    pub(super) questions: Part,
    /// The other experiments, in the order of the command line.
    pub(super) experiments: Vec<Part>,
    /// All parts together, if there are several.
    pub(super) union: Option<Part>,
}

impl Outline {
    /// # Errors
    /// If a directory can no longer be read.
    pub(super) fn new(input: Input<'_>) -> Result<Outline, AnalysisError> {
        let mut answering = Vec::new();
        let mut experiments = Vec::new();
        for experiment in input.data.experiments() {
            let part = Part::of_experiment(input, experiment)?;
            if part.name.is_none() && part.answers_questions(input.data) {
                answering.push(part);
            } else {
                experiments.push(part);
            }
        }
        let questions = loop {
            let directories = if experiments.is_empty() {
                (0..input.data.sources.len()).collect()
            } else {
                directories_of(&answering)
            };
            let questions = Part::read(input, directories)?.of_main_system(input.data);
            // Single configurations may add up to a sweep, which answers no question.
            match answering.iter().position(Part::has_benchmarks) {
                Some(first) if Context::new(&questions.shown).is_users_experiment() => {
                    experiments.push(answering.remove(first));
                }
                _ => break questions,
            }
        };
        experiments.sort_by_key(|part| part.position);
        let union = if answering.len().min(1) + experiments.len() > 1 {
            Some(Part::union(input, &questions, &experiments)?)
        } else {
            None
        };
        Ok(Outline {
            questions,
            experiments,
            union,
        })
    }

    /// Returns the number of experiments that precede the questions' results on the command line.
    fn earlier_experiments(&self) -> usize {
        let experiments = &self.experiments;
        experiments.partition_point(|part| part.position < self.questions.position)
    }

    /// Returns for each part the indexes of its directories in `data`, in the order of the command line.
    pub(super) fn directories_in(&self, data: &Data) -> Vec<Vec<usize>> {
        let mut parts: Vec<&Part> = self.experiments.iter().collect();
        parts.insert(self.earlier_experiments(), &self.questions);
        let indexes = |part: &Part| {
            (0..data.sources.len())
                .filter(|at| part.has(&data.sources[*at].path))
                .collect()
        };
        parts.into_iter().map(indexes).collect()
    }

    /// Whether some part shows runs of this directory.
    pub(super) fn shows(&self, directory: &Path) -> bool {
        let mut parts = self.experiments.iter().chain([&self.questions]);
        parts.any(|part| {
            let Data { sources, runs, .. } = &part.shown;
            runs.iter().any(|run| sources[run.source].path == directory)
        })
    }
}

fn directories_of<'p>(parts: impl IntoIterator<Item = &'p Part>) -> Vec<usize> {
    let parts = parts.into_iter();
    let mut all: Vec<usize> = parts.flat_map(|part| part.directories.clone()).collect();
    all.sort_unstable();
    all.dedup();
    all
}

impl Part {
    fn of_experiment(input: Input<'_>, experiment: Experiment) -> Result<Part, AnalysisError> {
        Ok(Part {
            name: experiment.name,
            position: experiment.position,
            ..Part::read(input, experiment.directories)?
        })
    }

    /// Shows all systems if the directories have others besides the paper's main system.
    fn read(input: Input<'_>, directories: Vec<usize>) -> Result<Part, AnalysisError> {
        let whole = input.data;
        let all_systems = if directories.iter().copied().eq(0..whole.sources.len()) {
            whole.clone()
        } else if directories.is_empty() {
            Data::default()
        } else {
            let paths = directories.iter().map(|at| whole.sources[*at].path.clone());
            Data::read(&paths.collect::<Vec<_>>())?.with_percentiles(input.percentiles)
        };
        let mut rows = all_systems.runs.iter().map(|run| run.config());
        let has_others =
            rows.any(|row| row.system.as_str() != whole.subject.name() && !is_null_system(row));
        let part = Part {
            position: directories.first().copied().unwrap_or(usize::MAX),
            name: None,
            directories,
            all_systems,
            shown: Data::default(),
        };
        if !has_others {
            return Ok(part.of_main_system(whole));
        }
        let shown = part.all_systems.clone();
        Ok(part.showing(shown))
    }

    fn of_main_system(self, whole: &Data) -> Part {
        let shown = self.all_systems.of_system(&whole.subject);
        self.showing(shown)
    }

    fn showing(self, mut shown: Data) -> Part {
        // These notes are for the author, so the command prints them.
        shown.unused.clear();
        Part { shown, ..self }
    }

    /// Returns what the method, the threats and the verdict on consistency cover.
    fn union(
        input: Input<'_>,
        questions: &Part,
        experiments: &[Part],
    ) -> Result<Part, AnalysisError> {
        let directories = directories_of(experiments.iter().chain([questions]));
        let mut union = Part::read(input, directories)?;
        if !experiments
            .iter()
            .any(|part| part.shows_other_systems(input.data))
        {
            union = union.of_main_system(input.data);
        }
        // Two experiments may have measured the same configuration, but no table pools their trials.
        // Their trial lengths may differ, and make no variants of a workload.
        let Data { sources, runs, .. } = &mut union.shown;
        for run in runs {
            run.forget_trial_length();
            let path = &sources[run.source].path;
            if let Some(nth) = experiments.iter().position(|part| part.has(path)) {
                for row in &mut run.rows {
                    row.config_hash += &format!("-{nth}");
                }
            }
        }
        Ok(union)
    }

    fn sources(&self) -> &[Source] {
        &self.all_systems.sources
    }

    fn has(&self, directory: &Path) -> bool {
        self.sources().iter().any(|source| source.path == directory)
    }

    fn has_benchmarks(&self) -> bool {
        self.shown.runs.iter().any(|run| !run.is_stress())
    }

    fn shows_other_systems(&self, whole: &Data) -> bool {
        self.shown.subject != whole.subject || self.shown.of_others().next().is_some()
    }

    /// Whether the sections on the paper's questions show this experiment.
    fn answers_questions(&self, whole: &Data) -> bool {
        if !self.has_benchmarks() {
            return true;
        }
        if self.all_systems.has_search() {
            return false;
        }
        let all_systems = Context::of_experiment(&self.all_systems);
        // "Before and after" has these results. As the first experiment, they get a subsection too.
        if self.position > 0 && Versions::find(&all_systems).is_some() {
            return true;
        }
        let data = self.all_systems.of_system(&whole.subject);
        let context = main_system_context(&all_systems, &data);
        if context.is_users_experiment() {
            return false;
        }
        let groups = sweep::groups(&context);
        match groups[..] {
            _ if (0..data.sources.len()).any(|at| data.has_exam(at)) => true,
            [only] => !only.has_faults(),
            _ => conclusions::has_any(&context),
        }
    }

    /// Returns the report in which the first directory decides whether the results are a sweep.
    pub(super) fn report(&self) -> PartReport<'_> {
        self.report_in(Context::new(&self.all_systems))
    }

    pub(super) fn experiment_report(&self) -> PartReport<'_> {
        self.report_in(Context::of_experiment(&self.all_systems))
    }

    fn report_in<'p>(&'p self, all_systems: Context<'p>) -> PartReport<'p> {
        let context = all_systems.part(&self.shown);
        let summary = Summary::new(&context);
        PartReport {
            directories: &self.directories,
            document: compose(&context, &summary),
            all_systems,
            context,
            summary,
        }
    }
}

/// Returns the context of the main system's `data`, which are a part of `all_systems`.
pub(super) fn main_system_context<'d>(all_systems: &Context<'_>, data: &'d Data) -> Context<'d> {
    let mut curves = all_systems.curves_of(Setting::System);
    curves.retain(|curve| curve.iter().all(|group| group.directory() == 0));
    let mut compared = curves.iter().flatten();
    let mut context = all_systems.part(data);
    context.is_part_of_sweep =
        all_systems.is_sweep() && compared.any(|group| all_systems.is_subject(group));
    context
}
