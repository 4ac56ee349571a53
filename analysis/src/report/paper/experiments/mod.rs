//! Divides the result directories into the parts of a paper: the results that answer its questions,
//! and the experiments that get a subsection of their own.
//!
//! | file | contents |
//! |---|---|
//! | `names.rs` | the name of an experiment's files |
//! | `description.rs` | its heading, and what it varied |
//! | `subsection.rs` | its text, figures and tables |
//! | `question_floats.rs` | the figures and tables that it takes over from the questions |

pub(super) mod description;
mod names;
mod question_floats;
pub(super) mod subsection;

use telegraft_formats::results::Percentile;
use telegraft_formats::settings::Setting;

use super::conclusions;
use crate::AnalysisError;
use crate::input::data::{Data, Source};
use crate::input::system::is_null_system;
use crate::report::document::Document;
use crate::report::sections::compose::compose;
use crate::report::sections::results::sweep;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary::Summary;
use crate::report::wording::context::Context;

/// What the paper was asked to cover.
#[derive(Clone, Copy)]
pub(super) struct Input<'a> {
    pub(super) data: &'a Data,
    pub(super) percentiles: &'a [Percentile],
}

/// The results of some directories, as if nothing else had been read.
pub(super) struct Part {
    /// Indexes into the sources of the whole input, in ascending order.
    pub(super) directories: Vec<usize>,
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
    /// The name of each experiment's files.
    pub(super) names: Vec<String>,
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
            let part = Part::read(input, experiment.directories)?;
            if part.answers_questions(input.data) {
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
        experiments.sort_by_key(|part| part.directories[0]);
        let union = if answering.len().min(1) + experiments.len() > 1 {
            Some(Part::union(input, &questions, &experiments)?)
        } else {
            None
        };
        Ok(Outline {
            names: names::names(input, &experiments),
            questions,
            experiments,
            union,
        })
    }
}

fn directories_of<'p>(parts: impl IntoIterator<Item = &'p Part>) -> Vec<usize> {
    let parts = parts.into_iter();
    let mut all: Vec<usize> = parts.flat_map(|part| part.directories.clone()).collect();
    all.sort_unstable();
    all
}

impl Part {
    /// Shows all systems if the directories have others besides the paper's main system.
    fn read(input: Input<'_>, directories: Vec<usize>) -> Result<Part, AnalysisError> {
        let whole = input.data;
        let all_systems = if directories.len() == whole.sources.len() {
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
        if !experiments.iter().any(Part::shows_other_systems) {
            union = union.of_main_system(input.data);
        }
        // Two experiments may have measured the same configuration, but no table pools their trials.
        // Their trial lengths may differ, and make no variants of a workload.
        let Data { sources, runs, .. } = &mut union.shown;
        for run in runs {
            run.forget_trial_length();
            let path = &sources[run.source].path;
            let has_run = |part: &Part| part.sources().iter().any(|source| source.path == *path);
            if let Some(nth) = experiments.iter().position(has_run) {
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

    fn has_benchmarks(&self) -> bool {
        self.shown.runs.iter().any(|run| !run.is_stress())
    }

    fn shows_other_systems(&self) -> bool {
        self.shown.of_others().next().is_some()
    }

    /// Whether the sections on the paper's questions show this experiment.
    fn answers_questions(&self, whole: &Data) -> bool {
        if !self.has_benchmarks() {
            return true;
        }
        if self.sources().iter().any(Source::is_search) {
            return false;
        }
        let all_systems = Context::new(&self.all_systems);
        // "Before and after" has these results. As the first experiment, they also need its labels.
        if self.directories[0] > 0 && Versions::find(&all_systems).is_some() {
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

    pub(super) fn report(&self) -> PartReport<'_> {
        let all_systems = Context::new(&self.all_systems);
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
