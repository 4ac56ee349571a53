//! Decides which result directories are one experiment.
//!
//! A directory joins the first experiment with the same workloads and kind of load, if they differ in
//! at most one setting that not both vary. The warm-up and the duration are no settings here.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;

use super::Input;
use crate::input::data::Data;
use crate::input::definition::{Definition, Field};
use crate::input::run::Run;
use crate::input::system::{Subject, is_null_system};
use crate::lists::{distinct, grouped_by, grouped_by_fit};

/// Returns the indexes of each experiment's directories. ⚠ A directory with only other systems is in
/// none, so that their results never read as those of the main system.
pub(super) fn experiments(input: Input<'_>) -> Vec<Vec<usize>> {
    let data = input.data;
    let directories = (0..data.sources.len()).filter(|at| !has_only_other_systems(data, *at));
    grouped_by_fit(directories, |experiment, at| joins(input, experiment, *at))
}

fn has_only_other_systems(data: &Data, directory: usize) -> bool {
    // The null system runs Telegraft's server.
    let is_own = |run: &Run| {
        run.config().system.as_str() == data.subject.name()
            || is_null_system(run.config()) && data.subject == Subject::Telegraft
    };
    data.runs_in(directory).next().is_some() && !data.runs_in(directory).any(is_own)
}

fn joins(input: Input<'_>, experiment: &[usize], directory: usize) -> bool {
    let data = input.data;
    let first = &data.sources[experiment[0]];
    let source = &data.sources[directory];
    // The runs of later shards were merged into those of the first.
    if source.runs > 0 && data.runs_in(directory).next().is_none() {
        return source.nonce() == first.nonce();
    }
    let earlier = benchmarks(data, experiment);
    let later = benchmarks(data, &[directory]);
    if later.is_empty() || loads(&earlier) != loads(&later) {
        return false;
    }
    // `find-max` writes a directory for each configuration, and may vary several settings.
    let search = input.search_directory(source);
    if search.is_some() && search == input.search_directory(first) {
        return true;
    }
    let mut differing = Setting::ALL.to_vec();
    differing.retain(|setting| *setting != Setting::Variant && differs(*setting, &earlier, &later));
    let fields = differing_fields(data, &earlier, &later);
    // The duration decides how much an outage weighs.
    if differing.contains(&Setting::Fault) && fields.contains(&Field::Duration) {
        return false;
    }
    let has_other_variant = fields.iter().any(|field| !field.is_trial_length());
    differing.len() + usize::from(has_other_variant) <= 1
}

fn benchmarks<'d>(data: &'d Data, directories: &[usize]) -> Vec<&'d Run> {
    let runs = directories.iter().flat_map(|at| data.runs_in(*at));
    runs.filter(|run| !run.is_stress()).collect()
}

/// Returns the workload, the arrival model, and whether the run is a probe of a search.
fn load(run: &Run) -> (&str, &str, bool) {
    let row = run.config();
    (&row.workload, row.arrival.as_str(), run.is_probe)
}

fn loads<'d>(runs: &[&'d Run]) -> BTreeSet<(&'d str, &'d str, bool)> {
    runs.iter().map(|run| load(run)).collect()
}

/// Whether two sides have different values of a setting, and not both vary it. A ceiling is no value
/// of the system.
fn differs(setting: Setting, one: &[&Run], other: &[&Run]) -> bool {
    let [one, other] = [one, other].map(|runs| {
        let rows = runs.iter().map(|run| run.config());
        let clusters = rows.filter(|row| !is_null_system(row));
        distinct(clusters.filter_map(|row| setting.of(row)))
    });
    one.len().min(other.len()) == 1 && one != other
}

/// Returns what no setting describes, and differs between the definitions of the same load.
fn differing_fields(data: &Data, earlier: &[&Run], later: &[&Run]) -> BTreeSet<Field> {
    let mut fields = BTreeSet::new();
    for same_load in grouped_by(later, |run| load(run)) {
        let run = same_load[0];
        if let Some(other) = earlier.iter().find(|other| load(other) == load(run)) {
            let [one, other] = [run, other].map(|run| Definition::new(data, run));
            fields.extend(one.differences(&other).into_iter().cloned());
        }
    }
    fields
}
