//! The names and the precision of the highest rates of `find-max`.
//!
//! A highest rate has no confidence interval. So each output gives the number of its estimates, and
//! the lowest rate that failed.

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::id::in_macro;
use crate::groups::key::Key;
use crate::groups::search::Capacity;
use crate::lists::{distinct, join_non_empty, listed, span, text_if};
use crate::number::{all_digits, percent_off};

/// The subtitle of a plot has room for the lowest failing rates of this many searches.
const MAX_RATES_IN_PLOT: usize = 3;

/// Returns the settings in which some searches differ. The rate is their result.
pub(crate) fn varying_keys(all: &[&Capacity<'_>]) -> Vec<Key> {
    let groups: Vec<Group<'_>> = all
        .iter()
        .filter_map(|capacity| capacity.first_probe())
        .collect();
    let mut keys = Key::varying(&groups.iter().collect::<Vec<_>>());
    keys.retain(|key| *key != Key::Of(Setting::Rate));
    keys
}

/// Names each search by what distinguishes it. A single one has an empty name.
pub(crate) fn names(all: &[&Capacity<'_>]) -> Vec<String> {
    let keys = varying_keys(all);
    let slos_differ = distinct(all.iter().map(|capacity| capacity.slo())).len() > 1;
    let name = |capacity: &&Capacity<'_>| {
        let settings = keys.iter().filter_map(|key| match key {
            // The name identifies a row in write-ups, so it keeps the stable spelling of macros.
            Key::Of(Setting::Cpus) => {
                Some(in_macro(Setting::Cpus, capacity.first_probe()?.config()))
            }
            _ => Some(key.phrase(&capacity.first_probe()?)),
        });
        join_non_empty(settings.chain([text_if(slos_differ, capacity.slo())]), ", ")
    };
    let mut names: Vec<String> = all.iter().map(name).collect();
    let are_unique = distinct(&names).len() == names.len();
    if !are_unique {
        for (name, capacity) in names.iter_mut().zip(all) {
            *name = join_non_empty(
                [name.clone(), format!("directory {}", capacity.source.name)],
                ", ",
            );
        }
    }
    names
}

/// For example `median of 3 estimates`. Returns `None` if no search has an estimate.
pub(crate) fn estimates(all: &[&Capacity<'_>]) -> Option<String> {
    let mut counts: Vec<usize> = all.iter().map(|capacity| capacity.searches.len()).collect();
    counts.retain(|count| *count > 0);
    let range = span(counts.iter().map(|count| *count as f64), all_digits)?;
    Some(if counts.iter().all(|count| *count == 1) {
        "1 estimate".to_owned()
    } else {
        format!("median of {range} estimates")
    })
}

/// For example `the lowest failing rate was 900 ops/s (3 replicas) and 700 ops/s (5 replicas)`.
pub(crate) fn lowest_failing_rates(all: &[&Capacity<'_>]) -> Option<String> {
    let mut rates = Vec::new();
    for (capacity, name) in all.iter().zip(names(all)) {
        if let Some(rate) = capacity.lowest_failing_per_s() {
            let name = text_if(!name.is_empty(), format!(" ({name})"));
            rates.push(format!("{} ops/s{name}", all_digits(rate)));
        }
    }
    if rates.is_empty() {
        return None;
    }
    Some(format!(
        "the lowest failing rate was {}",
        listed(rates, "and")
    ))
}

/// Returns the phrases on the precision for a plot, which has little room.
pub(crate) fn in_plot(all: &[&Capacity<'_>]) -> Vec<String> {
    let failing = if all.len() <= MAX_RATES_IN_PLOT {
        lowest_failing_rates(all)
    } else {
        let ratios = all.iter().filter_map(|capacity| {
            let passing = capacity.rate_per_s().filter(|rate| *rate > 0.0)?;
            Some(capacity.lowest_failing_per_s()? / passing)
        });
        let widest = ratios.reduce(f64::max);
        widest.map(|ratio| format!("lowest failing rates up to {} % higher", percent_off(ratio)))
    };
    estimates(all).into_iter().chain(failing).collect()
}
