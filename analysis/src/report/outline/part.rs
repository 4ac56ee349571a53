//! The results of some directories, as if nothing else had been read, and their report.

use std::sync::{Arc, OnceLock};

use telegraft_formats::settings::Setting;

use crate::input::data::{Data, Source};
use crate::input::run::Run;
use crate::input::suite::Coverage;
use crate::input::system::{Subject, is_null_system};
use crate::report::context::{Context, Design};
use crate::report::document::Document;
use crate::report::sections::compose::{Plots, compose, consistency_and_method};
use crate::report::sections::results::sweep;
use crate::report::sections::summary::Summary;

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
    /// Shows all systems if the directories have others besides their subject.
    pub(super) fn new(whole: &Data, all_systems: Arc<Data>, directories: Vec<usize>) -> Part {
        let mut rows = all_systems.runs.iter().map(|run| run.config());
        let subject = all_systems.subject.clone();
        let has_others =
            rows.any(|row| row.system.as_str() != subject.name() && !is_null_system(row));
        Part {
            position: whole.first_position(&directories),
            name: None,
            directories,
            all_systems,
            only_system: (!has_others).then_some(subject),
            shown: OnceLock::new(),
        }
    }

    pub(crate) fn of_system(self, system: &Subject) -> Part {
        Part {
            only_system: Some(system.clone()),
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

    /// Stress runs and situations alone are no experiment.
    pub(crate) fn is_experiment(&self) -> bool {
        !self.all_systems.runs.iter().all(Run::is_stress)
    }

    /// Whether a built-in suite with this coverage wrote one of the directories.
    pub(super) fn covers(&self, coverage: Coverage) -> bool {
        let data = &self.all_systems;
        let mut suites = (0..data.sources.len()).filter_map(|at| data.built_in_suite_in(at));
        suites.any(|suite| suite.coverage() == coverage)
    }

    pub(crate) fn has_exam(&self) -> bool {
        self.covers(Coverage::All)
    }

    /// Whether the experiment asks something else than the questions of a paper.
    pub(crate) fn has_own_question(&self) -> bool {
        if self.has_exam() {
            return false;
        }
        if self.name.is_some() || self.covers(Coverage::None) {
            return true;
        }
        let data = &*self.all_systems;
        let all_systems = Context::of_experiment(data);
        let of_subject = data.of_system(&data.subject);
        let context = all_systems.part(&of_subject);
        match context.design {
            Design::Sweep | Design::Search | Design::Workloads => true,
            Design::Suite(_) | Design::Single | Design::Stress => {
                is_sweep_of_systems(&all_systems)
                    || matches!(sweep::groups(&context)[..], [only] if only.has_faults())
            }
        }
    }

    /// Returns the report in which the first directory decides whether the results are a sweep.
    pub(crate) fn report(&self) -> PartReport<'_> {
        self.report_in(Context::new(&self.all_systems), with_plots)
    }

    pub(crate) fn experiment_report(&self) -> PartReport<'_> {
        self.report_in(Context::of_experiment(&self.all_systems), with_plots)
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

fn with_plots(context: &Context<'_>, summary: &Summary) -> Document {
    compose(context, summary, Plots::Drawn)
}

/// Whether the first directory compares the subject with other systems, as a user's own sweep.
fn is_sweep_of_systems(context: &Context<'_>) -> bool {
    let mut curves = context.curves_of(Setting::System);
    curves.retain(|curve| curve.iter().all(|group| group.directory() == 0));
    let mut compared = curves.iter().flatten();
    context.is_sweep() && compared.any(|group| context.is_subject(group))
}
