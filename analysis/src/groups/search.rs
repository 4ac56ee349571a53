//! The result of `find-max` for one configuration, which has a directory of its own.

use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::searches::{
    self, FewSamples, MAX_PROBES, Median, Search, UNSTABLE_SPREAD,
};
use telegraft_formats::results::{ProbeRow, RunRow};
use telegraft_formats::suite::goals;

use super::distortion::Distortion;
use super::disturbance::DisturbanceKind;
use super::group::Group;
use crate::input::audit_row::is_violation;
use crate::input::data::{Data, Source};
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by, present};
use crate::prose::listed;

/// Why the true highest rate may be above the one that a search found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum Cap {
    #[strum(to_string = "the search ran out of probes")]
    Probes,
    #[strum(to_string = "the search tried no higher rate")]
    MaxRate,
    #[strum(to_string = "the search stopped where the generator could not keep up")]
    Generator,
    #[strum(to_string = "the search stopped where all connections were busy")]
    Connections,
}

/// What readers must know before they quote a highest rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum SearchCaveat {
    #[strum(to_string = "no rate was found")]
    NoRate,
    #[strum(to_string = "lower bound; {0}")]
    LowerBound(Cap),
    #[strum(to_string = "unstable")]
    Unstable,
    #[strum(to_string = "{0}")]
    Distorted(Distortion),
}

/// The search of one configuration.
pub(crate) struct Capacity<'a> {
    pub(crate) source: &'a Source,
    pub(crate) runs: Vec<&'a Run>,
    /// The bisections of the finished estimates, in ascending order of their rates.
    pub(crate) searches: Vec<Search<'a>>,
}

/// Returns the result of each directory that has probes.
pub(crate) fn capacities(data: &Data) -> Vec<Capacity<'_>> {
    let sources = data.sources.iter().enumerate();
    sources
        .filter(|(_, source)| source.is_search())
        .map(|(index, source)| Capacity::new(source, data.runs_in(index).collect()))
        .collect()
}

/// Counts the probes that belong to finished estimates. An audit violation invalidates all.
fn finished_probes(source: &Source, runs: &[&Run]) -> usize {
    if runs.iter().any(|run| is_violation(&run.config().audit)) {
        return 0;
    }
    if let Some(count) = source.finished_probes {
        return count;
    }
    // Earlier versions did not record an interruption, but they mostly left a run without a probe.
    let count = source.probes.len();
    let was_interrupted = runs.iter().any(|run| run.config().trial as usize > count);
    if was_interrupted { 0 } else { count }
}

impl<'a> Capacity<'a> {
    fn new(source: &'a Source, runs: Vec<&'a Run>) -> Self {
        let probes = &source.probes;
        let finished = finished_probes(source, &runs);
        let searches = searches::ranked(probes.get(..finished).unwrap_or_default());
        Capacity {
            source,
            runs,
            searches,
        }
    }

    /// Returns the first run as a group, from which the settings of the search can be read.
    pub(crate) fn first_probe(&self) -> Option<Group<'a>> {
        Some(Group::new(vec![*self.runs.first()?]))
    }

    pub(crate) fn run(&self, probe: &ProbeRow) -> Option<&'a Run> {
        let mut runs = self.runs.iter().copied();
        runs.find(|run| run.config().trial as usize == probe.nth)
    }

    /// Returns the median of the estimates, which is the reported result.
    fn median(&self) -> Option<Median<'_, Search<'a>>> {
        let is_lower_bound = |estimate: &Search<'_>| self.cap_of(estimate).is_some();
        searches::median(
            &self.searches,
            |estimate| estimate.rate_per_s,
            is_lower_bound,
        )
    }

    /// Returns the highest rate. It is 0 if no rate meets the SLO, and `None` if that is unknown.
    pub(crate) fn rate_per_s(&self) -> Option<f64> {
        let median = self.median()?;
        let is_judged = median.rate_per_s > 0.0 || self.cap_of(median.limiting).is_none();
        is_judged.then_some(median.rate_per_s)
    }

    /// Returns the lowest rate that missed the SLO in the median estimate. A lower bound has none.
    pub(crate) fn lowest_failing_per_s(&self) -> Option<f64> {
        let estimate = self.median()?.limiting;
        if self.cap_of(estimate).is_some() {
            return None;
        }
        Some(estimate.lowest_failing?.rate_per_s)
    }

    /// Returns the valid probes of the highest rate, from all estimates.
    pub(crate) fn probes_at_result(&self) -> Vec<&'a ProbeRow> {
        let rate = self.rate_per_s();
        let probes = self.source.probes.iter();
        probes
            .filter(|probe| probe.valid && Some(probe.rate_per_s) == rate)
            .collect()
    }

    pub(crate) fn rates_per_s(&self) -> Vec<f64> {
        self.searches
            .iter()
            .map(|estimate| estimate.rate_per_s)
            .collect()
    }

    pub(crate) fn is_unstable(&self) -> bool {
        matches!(self.rates_per_s()[..], [lowest, .., highest] if highest > UNSTABLE_SPREAD * lowest)
    }

    /// Returns the reason if the highest rate is only a lower bound.
    pub(crate) fn cap(&self) -> Option<Cap> {
        let median = self.median().filter(|median| median.rate_per_s > 0.0)?;
        self.cap_of(median.limiting)
    }

    /// Returns the reason if one estimate is only a lower bound.
    fn cap_of(&self, estimate: &Search<'_>) -> Option<Cap> {
        match estimate.lowest_failing {
            _ if estimate.probes.len() == MAX_PROBES => Some(Cap::Probes),
            None => Some(Cap::MaxRate),
            Some(probe) if !probe.valid => Some(Cap::Generator),
            // More connections would not help at the lowest rate.
            Some(_) if estimate.rate_per_s == 0.0 => None,
            Some(probe) => {
                let mut causes = self.run(probe)?.causes().into_iter();
                if causes.any(|cause| matches!(cause, Cause::Connections(..))) {
                    Some(Cap::Connections)
                } else {
                    None
                }
            }
        }
    }

    /// Returns all caveats of the highest rate.
    pub(crate) fn caveats(&self) -> Vec<SearchCaveat> {
        let mut caveats = present([
            self.rate_per_s().is_none().then_some(SearchCaveat::NoRate),
            self.cap().map(SearchCaveat::LowerBound),
            self.is_unstable().then_some(SearchCaveat::Unstable),
        ]);
        caveats.extend(self.distortions().into_iter().map(SearchCaveat::Distorted));
        caveats
    }

    /// Says which samples the probe at the highest rate lacked.
    pub(crate) fn few_samples(&self) -> Option<FewSamples> {
        let lines = self.runs.iter().flat_map(|run| &run.rows);
        let rows: Vec<&RunRow> = lines.map(|line| &**line).collect();
        let source = self.source;
        searches::few_samples(self.rate_per_s()?, &source.probes, &source.workloads, &rows)
    }

    /// Returns the reasons to mark the highest rate.
    pub(crate) fn distortions(&self) -> Vec<Distortion> {
        let few_samples = self.few_samples().map(|_| Distortion::FewProbeSamples);
        self.disturbances().into_iter().chain(few_samples).collect()
    }

    /// Returns the outside disturbances of the probes that failed. Such a probe might have passed on
    /// an idle machine. Other causes, such as an overload, are what a search looks for.
    pub(crate) fn disturbances(&self) -> Vec<Distortion> {
        if self.rate_per_s().is_none() {
            return Vec::new();
        }
        let failed_probes = self.searches.iter().flat_map(|estimate| {
            let probes = estimate.probes.iter();
            probes.filter(|probe| probe.rate_per_s > estimate.rate_per_s)
        });
        let runs: Vec<&Run> = failed_probes.filter_map(|probe| self.run(probe)).collect();
        let causes = runs.iter().flat_map(|run| run.causes());
        let outside_causes = causes.filter(|cause| {
            matches!(
                cause,
                Cause::OtherPrograms(_) | Cause::BusyDisk(_) | Cause::Host(_)
            )
        });
        let kinds = outside_causes.filter_map(DisturbanceKind::from_cause);
        distinct(kinds.map(Distortion::Disturbance))
    }

    /// Describes the SLO. It is empty if `suite.toml` is missing.
    pub(crate) fn slo(&self) -> String {
        let slos = self
            .source
            .workloads
            .iter()
            .flat_map(|workload| &workload.slo);
        let mut described = Vec::new();
        for with_same_limits in grouped_by(slos, |(_, slo)| goals(slo)) {
            let (_, slo) = with_same_limits[0];
            let operations = listed(with_same_limits.iter().map(|(op, _)| op), "and");
            described.push(format!("{} for {operations}", listed(goals(slo), "and")));
        }
        described.join("; ")
    }
}
