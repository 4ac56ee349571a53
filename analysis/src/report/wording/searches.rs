//! The names and the precision of the highest rates of `find-max`.
//!
//! A highest rate has no confidence interval. So each output gives the number of its estimates, and
//! the lowest rate that failed.

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::id::in_macro;
use crate::groups::key::Key;
use crate::groups::search::Capacity;
use crate::lists::distinct;
use crate::number::{all_digits, percent_off};
use crate::prose::{capitalized, join_non_empty, listed, span, text_if};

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

/// For example `the median estimate's lowest failing rate was 900 ops/s (3 replicas)`. Another
/// estimate may have failed at a lower rate.
fn lowest_failing_rates(all: &[&Capacity<'_>]) -> Option<String> {
    let rates = by_search(all, |capacity| {
        capacity.lowest_failing_per_s().map(all_digits)
    })?;
    let has_median = all.iter().any(|capacity| capacity.searches.len() > 1);
    let owner = text_if(has_median, "median estimate's ");
    Some(format!("the {owner}lowest failing rate was {rates}"))
}

/// For example `the estimates span 600 to 900 ops/s (3 replicas)`.
fn ranges(all: &[&Capacity<'_>]) -> Option<String> {
    let ranges = by_search(all, |capacity| {
        let rates = distinct(capacity.rates_per_s());
        if rates.len() > 1 {
            span(rates, all_digits)
        } else {
            None
        }
    })?;
    Some(format!("the estimates span {ranges}"))
}

/// Lists the `rates` of the searches that have any, each with the name of its search.
fn by_search(
    all: &[&Capacity<'_>],
    rates: impl Fn(&Capacity<'_>) -> Option<String>,
) -> Option<String> {
    let mut items = Vec::new();
    for (capacity, name) in all.iter().zip(names(all)) {
        let name = text_if(!name.is_empty(), format!(" ({name})"));
        items.extend(rates(capacity).map(|rates| format!("{rates} ops/s{name}")));
    }
    if items.is_empty() {
        return None;
    }
    Some(listed(items, "and"))
}

/// Returns the sentences on the precision for a table or a caption.
pub(crate) fn notes(all: &[&Capacity<'_>]) -> Vec<String> {
    let phrases = ranges(all).into_iter().chain(lowest_failing_rates(all));
    phrases.map(|phrase| capitalized(&phrase) + ".").collect()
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
