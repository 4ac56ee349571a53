//! Guesses which unnamed directories of one system are one experiment.
//!
//! Two directories *match* if they have the same workloads and kind of load, and differ in at most one
//! setting that not both sweep. The warm-up and the duration are no settings here. Directories are one
//! experiment if a chain of matches connects them.

use std::collections::BTreeSet;

use telegraft_formats::results::SettingValue;
use telegraft_formats::settings::Setting;

use crate::input::data::Data;
use crate::input::definition::{Definition, Field};
use crate::input::run::Run;
use crate::input::system::is_null_system;
use crate::lists::{distinct, grouped_by};

/// What the guess knows of a directory.
struct Directory<'d> {
    index: usize,
    /// See [`Data::merged_into`].
    merged_into: usize,
    benchmarks: Vec<&'d Run>,
    loads: BTreeSet<Load<'d>>,
    /// The values of each setting but the variant. A ceiling is no value of the system.
    values: Vec<(Setting, Vec<SettingValue>)>,
}

/// The workload, the arrival model, and whether the run is a probe of a search.
type Load<'d> = (&'d str, &'d str, bool);

fn load(run: &Run) -> Load<'_> {
    let row = run.config();
    (&row.workload, row.arrival.as_str(), run.is_probe)
}

impl<'d> Directory<'d> {
    fn new(data: &'d Data, index: usize) -> Self {
        let merged_into = data.merged_into(index);
        let runs = data.runs_in(merged_into);
        let benchmarks: Vec<&Run> = runs.filter(|run| !run.is_stress()).collect();
        let rows = benchmarks.iter().map(|run| run.config());
        let clusters: Vec<_> = rows.filter(|row| !is_null_system(row)).collect();
        let settings = Setting::ALL.into_iter();
        let values = settings
            .filter(|setting| *setting != Setting::Variant)
            .map(|setting| {
                (
                    setting,
                    distinct(clusters.iter().filter_map(|row| setting.of(row))),
                )
            })
            .collect();
        // An interrupted probe has no row in `find-max.csv`, but it is part of the search too.
        let is_search = data.sources[merged_into].is_search();
        let loads = benchmarks.iter().map(|run| load(run));
        let loads = loads.map(|(workload, arrival, _)| (workload, arrival, is_search));
        Directory {
            index,
            merged_into,
            loads: loads.collect(),
            benchmarks,
            values,
        }
    }

    fn is_sweep(&self) -> bool {
        self.values.iter().any(|(_, values)| values.len() > 1)
    }

    fn sweeps_what_is_fixed_in(&self, other: &Self) -> bool {
        let mut settings = self.values.iter().zip(&other.values);
        settings.any(|((_, own), (_, others))| own.len() > 1 && others.len() == 1)
    }

    fn matches(&self, other: &Self, data: &Data) -> bool {
        if self.merged_into == other.merged_into {
            return true;
        }
        if self.loads != other.loads {
            return false;
        }
        // `find-max` writes a directory for each configuration, and may vary several settings.
        let search = data.sources[self.index].search_directory();
        if search.is_some() && search == data.sources[other.index].search_directory() {
            return true;
        }
        let mut differing = self.differing_settings(other);
        if data.sources[self.merged_into].is_search() {
            // The rates of the probes are a result of the search, and no choice of the user.
            differing.retain(|setting| *setting != Setting::Rate);
        }
        if differing.len() > 1 {
            return false;
        }
        let fields = self.differing_fields(other, data);
        // The duration decides how much an outage weighs.
        if differing.contains(&Setting::Fault) && fields.contains(&Field::Duration) {
            return false;
        }
        differing.is_empty() || fields.iter().all(Field::is_trial_length)
    }

    /// Returns the settings that have different values, unless both directories sweep them.
    fn differing_settings(&self, other: &Self) -> Vec<Setting> {
        let settings = self.values.iter().zip(&other.values);
        settings
            .filter(|((_, own), (_, others))| own.len().min(others.len()) == 1 && own != others)
            .map(|((setting, _), _)| *setting)
            .collect()
    }

    /// Returns what no setting describes, and differs between the definitions of the same load.
    fn differing_fields(&self, other: &Self, data: &Data) -> BTreeSet<Field> {
        let mut fields = BTreeSet::new();
        for same_load in grouped_by(&self.benchmarks, |run| load(run)) {
            let run = same_load[0];
            if let Some(other) = other
                .benchmarks
                .iter()
                .find(|other| load(other) == load(run))
            {
                let [one, other] = [run, other].map(|run| Definition::new(data, run));
                fields.extend(one.differences(&other).into_iter().cloned());
            }
        }
        fields
    }
}

/// Returns the directories of each experiment.
pub(super) fn guess(data: &Data, directories: &[usize]) -> Vec<Vec<usize>> {
    let directories = directories.iter().map(|at| Directory::new(data, *at));
    let directories: Vec<Directory<'_>> = directories.collect();
    let mut experiments = Vec::new();
    for chain in chains(directories.iter().collect(), data) {
        if has_crossing_sweeps(&chain) {
            // A baseline run is a point of every sweep, and would make one experiment of them all.
            let (sweeps, singles) = chain
                .into_iter()
                .partition(|directory| directory.is_sweep());
            experiments.extend(chains(sweeps, data));
            experiments.extend(chains(singles, data));
        } else {
            experiments.push(chain);
        }
    }
    let indexes = |chain: &Vec<&Directory<'_>>| chain.iter().map(|one| one.index).collect();
    experiments.iter().map(indexes).collect()
}

/// Whether two directories each sweep a setting that the other keeps fixed.
fn has_crossing_sweeps(chain: &[&Directory<'_>]) -> bool {
    chain.iter().any(|one| {
        let mut others = chain.iter();
        others.any(|other| one.sweeps_what_is_fixed_in(other) && other.sweeps_what_is_fixed_in(one))
    })
}

/// Returns the connected components of the graph of matches, each sorted by index.
fn chains<'c, 'd>(directories: Vec<&'c Directory<'d>>, data: &Data) -> Vec<Vec<&'c Directory<'d>>> {
    let mut chains: Vec<Vec<&Directory<'_>>> = Vec::new();
    for directory in directories {
        let is_connected = |chain: &mut Vec<&Directory<'d>>| {
            chain.iter().any(|other| directory.matches(other, data))
        };
        let mut joined: Vec<_> = chains.extract_if(.., is_connected).flatten().collect();
        joined.push(directory);
        joined.sort_by_key(|directory| directory.index);
        chains.push(joined);
    }
    chains
}
