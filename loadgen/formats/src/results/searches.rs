//! Reconstructs the result of `telegraft find-max` from the probes in `find-max.csv`.
//!
//! A new estimate begins with each probe whose rate is not between the highest rate that has met
//! the SLO and the lowest that has missed it. The result is the median of the estimates. The job and
//! the reports share the rules here, so that they agree on that result and its marks.

use std::fmt;
use std::fs;
use std::path::Path;

use super::{Percentile, ProbeRow, RunRow};
use crate::workload::{Slo, Workload, counted};

/// The highest number of probes in a search. At ten seconds each they take a quarter of an hour. A
/// typical search needs about 25.
pub const MAX_PROBES: usize = 100;
/// The number of probes at one rate if the generator cannot keep up. One failure may be the
/// machine's fault.
pub const GENERATOR_TRIES: usize = 2;
/// The ratio of the highest estimate to the lowest above which the result is unstable.
pub const UNSTABLE_SPREAD: f64 = 1.25;
/// A marker file that exists until `find-max` has finished. It is empty, or has the number of
/// probes in the finished estimates.
pub const UNFINISHED: &str = "find-max.unfinished";

/// Returns the number of probes in the finished estimates, if `find-max` stopped early in this
/// directory.
pub fn finished_probes(directory: &Path) -> Option<usize> {
    let path = directory.join(UNFINISHED);
    if !path.is_file() {
        return None;
    }
    let text = fs::read_to_string(&path).unwrap_or_default();
    Some(text.trim().parse().unwrap_or(0))
}

/// The bisection that gave one estimate.
#[derive(Clone, Debug, Default)]
pub struct Search<'a> {
    /// Its probes, in order.
    pub probes: Vec<&'a ProbeRow>,
    /// The highest rate that met the SLO; 0 if none did.
    pub rate_per_s: f64,
    /// The probe with the lowest failing rate.
    pub lowest_failing: Option<&'a ProbeRow>,
}

/// Splits the probes by estimate. A bisection tries only rates between the highest that has
/// met the SLO and the lowest that has not. All later ones begin at one rate below the first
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

/// Returns the estimates in ascending order. A last estimate that `MAX_PROBES` cut
/// short is left out, unless it is the only one.
pub fn ranked(probes: &[ProbeRow]) -> Vec<Search<'_>> {
    let mut searches = split(probes);
    if probes.len() == MAX_PROBES && searches.len() > 1 {
        searches.pop();
    }
    searches.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
    searches
}

/// The median of some estimates.
#[derive(Debug)]
pub struct Median<'a, T> {
    /// Of an even number of estimates, it is the lower one in the middle, because that rate has met
    /// the SLO.
    pub rate_per_s: f64,
    /// The estimate that limits the median. It is a lower bound exactly if the median is one, and may
    /// then have a lower rate.
    pub limiting: &'a T,
}

/// Returns the median of `estimates`. It is exact only if raising the lower bounds among them cannot
/// change it.
pub fn median<T>(
    estimates: &[T],
    rate_per_s: impl Fn(&T) -> f64,
    is_lower_bound: impl Fn(&T) -> bool,
) -> Option<Median<'_, T>> {
    let mut ranked: Vec<&T> = estimates.iter().collect();
    ranked.sort_by(|a, b| rate_per_s(a).total_cmp(&rate_per_s(b)));
    let middle = ranked.len().checked_sub(1)? / 2;
    let median_per_s = rate_per_s(ranked[middle]);
    ranked.retain(|estimate| rate_per_s(estimate) <= median_per_s);
    let (bounds, exact): (Vec<&T>, Vec<&T>) = ranked
        .into_iter()
        .partition(|estimate| is_lower_bound(estimate));
    // However far the bounds rise, the median cannot pass the exact estimate of its rank.
    let limiting = exact.get(middle).or(bounds.last())?;
    Some(Median {
        rate_per_s: median_per_s,
        limiting,
    })
}

/// A percentile of an SLO that a probe had too few samples for. The probe may have met the SLO only
/// because it contained none of the slow operations.
#[derive(Clone, Debug, PartialEq)]
pub struct FewSamples {
    operation: String,
    samples: u64,
    percentile: Percentile,
}

/// For example `only 56 samples of send, and a p99 needs 100`.
impl fmt::Display for FewSamples {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operation = match self.operation.as_str() {
            "all" => "all operations",
            name => name,
        };
        write!(
            f,
            "only {} of {operation}, and a {} needs {}",
            counted(self.samples as usize, "sample"),
            self.percentile.name(),
            self.percentile.min_samples()
        )
    }
}

/// Says which samples the highest rate lacks, unless a probe met the SLO at that rate with enough of
/// them. `rows` are those of all probes in `runs.csv`.
pub fn few_samples(
    highest_per_s: f64,
    probes: &[ProbeRow],
    workloads: &[Workload],
    rows: &[&RunRow],
) -> Option<FewSamples> {
    let mut found = None;
    for probe in probes {
        if probe.meets && probe.rate_per_s == highest_per_s {
            found = Some(few_samples_in(probe, workloads, rows)?);
        }
    }
    found
}

/// Returns the percentile of the SLO that has the smallest share of the samples that it needs.
fn few_samples_in(
    probe: &ProbeRow,
    workloads: &[Workload],
    rows: &[&RunRow],
) -> Option<FewSamples> {
    let mut lacking = Vec::new();
    for row in rows.iter().filter(|row| row.trial as usize == probe.nth) {
        let operation = row.op.as_str();
        let samples = row.scheduled() as u64;
        let slos = workloads
            .iter()
            .filter_map(|workload| workload.slo.get(operation));
        for (per_mille, _) in slos.flat_map(Slo::limits) {
            let percentile = Percentile::per_mille(per_mille);
            if samples < percentile.min_samples() {
                lacking.push(FewSamples {
                    operation: operation.to_owned(),
                    samples,
                    percentile,
                });
            }
        }
    }
    lacking
        .into_iter()
        .min_by_key(|few| few.samples * 1000 / few.percentile.min_samples())
}
