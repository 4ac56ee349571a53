//! The results of some directories, as if nothing else had been read, and their report.

use std::sync::{Arc, OnceLock};

use telegraft_formats::settings::Setting;

use crate::input::data::{Data, Source};
use crate::input::system::{Subject, is_null_system};
use crate::report::document::Document;
use crate::report::paper::has_conclusion;
use crate::report::sections::compose::{compose, consistency_and_method};
use crate::report::sections::results::sweep;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::summary::Summary;
use crate::report::wording::context::Context;

#[derive(Debug)]
pub(crate) struct Part {
    /// Indexes into the sources of the whole input, in the user's order.
    pub(crate) directories: Vec<usize>,
    /// The name that the user gave it.
    pub(crate) name: Option<String>,
    /// Where the command line has it.
    pub(super) position: usize,
    pub(crate) all_systems: Arc<Data>,
    /// The system that a paper shows, unless it shows all.
    pub(super) only_system: Option<Subject>,
    /// See [`Part::shown`].
    pub(super) shown: OnceLock<Data>,
}

/// The report of what a paper shows of a [`Part`].
pub(crate) struct PartReport<'a> {
    pub(crate) directories: &'a [usize],
    pub(crate) all_systems: Context<'a>,
    pub(crate) context: Context<'a>,
    pub(crate) summary: Summary,
    pub(crate) document: Document,
}

impl Part {
    /// Shows all systems if the directories have others besides the main system of the `whole`.
    pub(crate) fn new(whole: &Data, all_systems: Arc<Data>, directories: Vec<usize>) -> Part {
        let mut rows = all_systems.runs.iter().map(|run| run.config());
        let has_others =
            rows.any(|row| row.system.as_str() != whole.subject.name() && !is_null_system(row));
        Part {
            position: whole.first_position(&directories),
            name: None,
            directories,
            all_systems,
            only_system: (!has_others).then(|| whole.subject.clone()),
            shown: OnceLock::new(),
        }
    }

    pub(crate) fn of_main_system(self, whole: &Data) -> Part {
        Part {
            only_system: Some(whole.subject.clone()),
            shown: OnceLock::new(),
            ..self
        }
    }

    /// Returns what a paper shows.
    pub(crate) fn shown(&self) -> &Data {
        self.shown.get_or_init(|| {
            let mut shown = match &self.only_system {
                Some(system) => self.all_systems.of_system(system),
                None => Data::clone(&self.all_systems),
            };
            // These notes are for the author, so the command prints them.
            shown.unused.clear();
            shown
        })
    }

    pub(crate) fn has(&self, directory: &Source) -> bool {
        let mut sources = self.all_systems.sources.iter();
        sources.any(|source| source.position == directory.position)
    }

    pub(super) fn shares_workload_with(&self, whole: &Data, directory: usize) -> bool {
        whole.runs_in(directory).any(|other| {
            let mut runs = self.all_systems.runs.iter();
            runs.any(|run| run.config().workload == other.config().workload)
        })
    }

    pub(super) fn is_users_experiment(&self) -> bool {
        Context::new(self.shown()).is_users_experiment()
    }

    /// Whether the sections on the questions show this experiment.
    pub(super) fn answers_questions(&self, whole: &Data) -> bool {
        let data = &*self.all_systems;
        if self.name.is_some() || data.has_search() {
            return false;
        }
        if (0..data.sources.len()).all(|at| data.has_own_sections(at)) {
            return true;
        }
        let all_systems = Context::of_experiment(data);
        // "Before and after" has these results. As the first experiment, they get a subsection too.
        if self.position > 0 && Versions::find(&all_systems).is_some() {
            return true;
        }
        let main_system = data.of_system(&whole.subject);
        let context = main_system_context(&all_systems, &main_system);
        if context.is_users_experiment() {
            return false;
        }
        match sweep::groups(&context)[..] {
            _ if (0..data.sources.len()).any(|at| data.has_exam(at)) => true,
            [only] => !only.has_faults(),
            _ => has_conclusion(&context),
        }
    }

    /// Returns the report in which the first directory decides whether the results are a sweep.
    pub(crate) fn report(&self) -> PartReport<'_> {
        self.report_in(Context::new(&self.all_systems), compose)
    }

    pub(crate) fn experiment_report(&self) -> PartReport<'_> {
        self.report_in(Context::of_experiment(&self.all_systems), compose)
    }

    /// Returns a report without results, for a part that has several experiments.
    pub(crate) fn overview(&self) -> PartReport<'_> {
        let context = Context::new(&self.all_systems);
        self.report_in(context, |context, _| consistency_and_method(context))
    }

    fn report_in<'p>(
        &'p self,
        all_systems: Context<'p>,
        compose: fn(&Context<'_>, &Summary) -> Document,
    ) -> PartReport<'p> {
        let context = all_systems.part(self.shown());
        let summary = Summary::new(&context);
        PartReport {
            directories: &self.directories,
            document: compose(&context, &summary),
            all_systems,
            context,
            summary,
        }
    }

    /// Returns the part with `edit` applied to what it shows.
    pub(crate) fn edited(mut self, edit: impl FnOnce(&mut Data)) -> Part {
        self.shown();
        edit(self.shown.get_mut().expect("it was just made"));
        self
    }
}

/// Returns the context of the main system's `data`, which are a part of `all_systems`.
pub(crate) fn main_system_context<'d>(all_systems: &Context<'_>, data: &'d Data) -> Context<'d> {
    let mut curves = all_systems.curves_of(Setting::System);
    curves.retain(|curve| curve.iter().all(|group| group.directory() == 0));
    let mut compared = curves.iter().flatten();
    let mut context = all_systems.part(data);
    context.is_part_of_sweep =
        all_systems.is_sweep() && compared.any(|group| all_systems.is_subject(group));
    context
}
