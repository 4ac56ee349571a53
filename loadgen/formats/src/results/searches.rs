//! Reconstructs the result of `telegraft find-max` from the probes in `find-max.csv`.
//!
//! A new search begins with each probe whose rate is not between the highest rate that has met the
//! SLO and the lowest that has missed it. The overall result is the median of the searches.

use std::fs;
use std::path::Path;

use super::ProbeRow;

/// The highest number of probes in a search. At ten seconds each they take a quarter of an hour. A
/// typical search needs about 25.
pub const MAX_PROBES: usize = 100;
/// The number of probes at one rate if the generator cannot keep up. One failure may be the
/// machine's fault.
pub const GENERATOR_TRIES: usize = 2;
/// The ratio of the highest estimate to the lowest above which the result is unstable.
pub const UNSTABLE_SPREAD: f64 = 1.25;
/// A marker file that exists until `find-max` has finished. It is empty, or has the number of
/// probes in the finished searches.
pub const UNFINISHED: &str = "find-max.unfinished";

/// Returns the number of probes in the finished searches, if `find-max` stopped early in this
/// directory.
#[doc(hidden)]
pub fn finished_probes(directory: &Path) -> Option<usize> {
    let path = directory.join(UNFINISHED);
    if !path.is_file() {
        return None;
    }
    let text = fs::read_to_string(&path).unwrap_or_default();
    Some(text.trim().parse().unwrap_or(0))
}

/// One of the searches whose median is the overall result.
#[derive(Clone, Debug, Default)]
pub struct Search<'a> {
    /// Its probes, in order.
    pub probes: Vec<&'a ProbeRow>,
    /// The highest rate that met the SLO; 0 if none did.
    pub rate_per_s: f64,
    /// The probe with the lowest failing rate.
    pub lowest_failing: Option<&'a ProbeRow>,
}

/// Splits the probes into their searches. A search tries only rates between the highest that has
/// met the SLO and the lowest that has not. All later searches begin at one rate below the first
/// result, so that rate is never between these two.
pub fn split(probes: &[ProbeRow]) -> Vec<Search<'_>> {
    let mut searches = Vec::new();
    let mut search = Search::default();
    for probe in probes {
        let rate = probe.rate_per_s;
        let is_known_to_pass = rate <= search.rate_per_s;
        let is_known_to_fail = search
            .lowest_failing
            .is_some_and(|failing| rate >= failing.rate_per_s);
        if is_known_to_pass || is_known_to_fail {
            searches.push(std::mem::take(&mut search));
        }
        search.probes.push(probe);
        let tries = search
            .probes
            .iter()
            .filter(|tried| tried.rate_per_s == rate);
        if probe.valid && probe.meets {
            search.rate_per_s = rate;
        } else if probe.valid || tries.count() == GENERATOR_TRIES {
            search.lowest_failing = Some(probe);
        }
    }
    searches.push(search);
    searches.retain(|search| !search.probes.is_empty());
    searches
}

/// Returns the searches in ascending order of their result. A last search that `MAX_PROBES` cut
/// short is left out, unless it is the only one.
pub fn ranked(probes: &[ProbeRow]) -> Vec<Search<'_>> {
    let mut searches = split(probes);
    if probes.len() == MAX_PROBES && searches.len() > 1 {
        searches.pop();
    }
    searches.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
    searches
}
