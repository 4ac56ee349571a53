//! Searches the highest arrival rate that meets an SLO.
//!
//! A probe is a run at one rate. The search doubles the rate until a probe misses the SLO, or
//! halves it until one meets the SLO. Then it bisects the logarithm of the rate until the lowest
//! rate that missed and the highest rate that met are within the precision. The result is one
//! estimate: a rate that met the SLO, with a slightly higher one that missed it.
//!
//! One estimate says little about a noisy system, so the search makes several. Each further one
//! begins with a bracket around the first estimate, which grows until one end meets the SLO and the
//! other misses it. No estimate uses the probes of another. The result is the median of the
//! estimates; of an even number, the lower of the two in the middle, because that is a rate that
//! met the SLO. It is a lower bound if raising the estimates that are lower bounds could change it.
//! If the highest estimate is more than [`UNSTABLE_SPREAD`] times the lowest, the
//! result is called unstable.
//!
//! ⚠ Reports tell the estimates apart by the order of the rates (`results/searches.rs` in
//! `loadgen/formats`).

pub mod job;
mod outcome;
mod probing;
mod report;

pub use report::table;
use serde::Serialize;
pub use telegraft_formats::results::ProbeRow;
use telegraft_formats::results::searches;
#[doc(inline)]
pub use telegraft_formats::results::searches::{GENERATOR_TRIES, MAX_PROBES, UNSTABLE_SPREAD};

use crate::jobs::SearchError;

/// The lowest rate that is tried, in operations per second. At a lower one, a run of some seconds
/// has too few operations for a percentile.
pub const MIN_RATE_PER_S: f64 = 1.0;
/// The highest rate that may be tried, in operations per second. No generator reaches it.
pub const MAX_RATE_PER_S: f64 = 10_000_000.0;
/// The highest number of estimates. With more there would not be enough probes.
pub(crate) const MAX_REPEATS: usize = 10;

/// The factor by which the first estimate changes the rate until it has a bracket.
const GROWTH_FACTOR: f64 = 2.0;
/// The smallest factor between the first estimate and the ends of a later estimate's bracket.
const MIN_BRACKET_FACTOR: f64 = 1.1;

/// The options of a search.
#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct Options {
    /// The rate of the first probe, in operations per second.
    pub start_per_s: f64,
    /// The highest rate that is tried, in operations per second.
    pub max_per_s: f64,
    /// The precision of an estimate: the search stops when the lowest failing rate is within this
    /// fraction of the highest passing rate.
    pub precision: f64,
    /// The number of estimates.
    pub repeats: usize,
}

impl Options {
    /// Checks that each option is within its bounds.
    ///
    /// # Errors
    /// The first option that is not, with its bounds.
    pub fn check(&self) -> Result<(), SearchError> {
        let max_per_s = self.max_per_s;
        for (option, value, bounds) in [
            ("--max-rate", max_per_s, MIN_RATE_PER_S..=MAX_RATE_PER_S),
            ("--start-rate", self.start_per_s, MIN_RATE_PER_S..=max_per_s),
            // Rates have four digits, so a finer precision could not be reached.
            ("--precision", self.precision, 0.005..=0.5),
            ("--repeats", self.repeats as f64, 1.0..=MAX_REPEATS as f64),
        ] {
            if !bounds.contains(&value) {
                return Err(SearchError::Bounds {
                    option,
                    value,
                    bounds,
                });
            }
        }
        Ok(())
    }
}

/// The reason why the search found no higher rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Limit {
    /// The system missed the SLO at a slightly higher rate.
    Slo,
    /// The generator could not keep up at a higher rate. The system may do more.
    Generator,
    /// At a higher rate, operations missed the SLO because they waited for the generator's
    /// connections. The system may do more.
    Connections,
    /// The rate is [`Options::max_per_s`]. The system may do more.
    MaxRate,
    /// The system missed the SLO at every rate down to [`MIN_RATE_PER_S`].
    MinRate,
    /// The search reached [`MAX_PROBES`] before it had an estimate.
    Probes,
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct FoundMax {
    /// The estimates in order, in operations per second; 0 if no rate met the SLO. They are fewer
    /// than [`Options::repeats`] if the search reached [`MAX_PROBES`].
    pub estimates: Vec<f64>,
    /// The median of the estimates.
    pub max_rate: f64,
    /// The ratio of the highest estimate to the lowest.
    pub spread: f64,
    /// Whether the spread is above [`UNSTABLE_SPREAD`].
    pub unstable: bool,
    /// What limits the rate.
    pub limited_by: Limit,
    /// All probes, in order.
    pub probes: Vec<ProbeRow>,
}

/// The highest rate that one bisection found.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Estimate {
    rate: f64,
    limit: Limit,
}

impl Estimate {
    fn is_lower_bound(&self) -> bool {
        !matches!(self.limit, Limit::Slo | Limit::MinRate)
    }
}

/// A probe, with what its row does not record.
#[derive(Debug)]
pub struct Probed {
    /// Its row of `probes.csv`.
    pub row: ProbeRow,
    /// Whether operations waited because the generator had too few connections.
    pub lacked_connections: bool,
}

/// Searches the highest rate. `probe` makes one run, given its rate and its number, from 1.
///
/// # Panics
/// When an option is out of bounds. Call [`Options::check`] first.
///
/// # Errors
/// The first error of `probe` ends the search.
pub async fn search<E>(
    options: Options,
    probe: impl AsyncFnMut(f64, usize) -> Result<Probed, E>,
) -> Result<FoundMax, E> {
    if let Err(error) = options.check() {
        panic!("the options are checked before: {error}");
    }
    let mut search = Search {
        precision: options.precision,
        max_per_s: options.max_per_s,
        probe,
        probes: Vec::new(),
    };
    let start = options.start_per_s;
    let up = |step| start * GROWTH_FACTOR.powi(step);
    let down = |step| start / GROWTH_FACTOR.powi(step);
    let first = search.estimate(start, up, down).await?;
    let mut estimates = vec![first];
    let first_rate = first.rate;
    let width = MIN_BRACKET_FACTOR.max((1.0 + options.precision).powi(2));
    // Further estimates need a passing rate to put their bracket around.
    let has_rate = first_rate != 0.0 && !matches!(first.limit, Limit::MinRate | Limit::Probes);
    let repeats = if has_rate { options.repeats } else { 1 };
    while estimates.len() < repeats {
        // Each step doubles the bracket's width on a logarithmic scale.
        let wider = |step: i32| width.powi(1 << step.min(MAX_DOUBLINGS));
        let up = |step: i32| first_rate * wider(step - 1);
        let down = |step: i32| first_rate / wider(step);
        let estimate = search.estimate(first_rate / width, up, down).await?;
        if estimate.limit == Limit::Probes {
            break;
        }
        estimates.push(estimate);
    }
    Ok(search.conclude(&estimates))
}

/// The highest number of times that a bracket's width is doubled. Then it is wider than all rates:
/// 1.1 to the power of 1024.
const MAX_DOUBLINGS: i32 = 10;

/// The result of all probes at one rate.
enum RateResult {
    /// The rate meets the SLO.
    Meets,
    /// The rate does not meet the SLO, or it is not known whether it does.
    Fails(Limit),
}

/// A rate that was not shown to meet the SLO, and why.
#[derive(Clone, Copy)]
struct FailingRate {
    rate: f64,
    limit: Limit,
}

/// The state of a running search.
struct Search<P> {
    precision: f64,
    max_per_s: f64,
    probe: P,
    probes: Vec<ProbeRow>,
}

impl<E, P: AsyncFnMut(f64, usize) -> Result<Probed, E>> Search<P> {
    /// Probes a rate, again if the generator could not keep up. Returns `Limit::Probes` if no probe
    /// is left.
    async fn probe_rate(&mut self, rate: f64) -> Result<RateResult, E> {
        for _ in 0..GENERATOR_TRIES {
            if self.probes.len() == MAX_PROBES {
                return Ok(RateResult::Fails(Limit::Probes));
            }
            let probe = (self.probe)(rate, self.probes.len() + 1).await?;
            let ProbeRow { valid, meets, .. } = probe.row;
            self.probes.push(probe.row);
            match (valid, meets) {
                (true, true) => return Ok(RateResult::Meets),
                (true, false) if probe.lacked_connections => {
                    return Ok(RateResult::Fails(Limit::Connections));
                }
                (true, false) => return Ok(RateResult::Fails(Limit::Slo)),
                (false, _) => {}
            }
        }
        Ok(RateResult::Fails(Limit::Generator))
    }

    /// Makes one estimate. Begins at the rate `first`. While the SLO is met, goes on to `up(1)`,
    /// `up(2)` and so on; while it is missed, to `down(1)`, `down(2)` and so on. Then bisects
    /// between the highest rate that met and the lowest that missed.
    async fn estimate(
        &mut self,
        first: f64,
        up: impl Fn(i32) -> f64,
        down: impl Fn(i32) -> f64,
    ) -> Result<Estimate, E> {
        let max_rate = self.max_per_s;
        let clamped = |rate: f64| rounded(rate.clamp(MIN_RATE_PER_S, max_rate)).min(max_rate);
        let mut passing = None;
        let mut failing = None;
        let mut rate = clamped(first);
        let mut step = 1;
        loop {
            match self.probe_rate(rate).await? {
                RateResult::Meets => passing = Some(rate),
                RateResult::Fails(limit) => failing = Some(FailingRate { rate, limit }),
            }
            rate = match (passing, failing) {
                (Some(passing), Some(failing)) => return self.bisect(passing, failing).await,
                (Some(rate), None) if rate >= max_rate => {
                    let limit = Limit::MaxRate;
                    return Ok(Estimate { rate, limit });
                }
                (None, Some(FailingRate { rate, limit }))
                    if rate <= MIN_RATE_PER_S || limit == Limit::Probes =>
                {
                    let limit = match limit {
                        Limit::Slo | Limit::Connections => Limit::MinRate,
                        _ => limit,
                    };
                    return Ok(Estimate { rate: 0.0, limit });
                }
                (Some(_), None) => clamped(up(step)),
                (None, _) => clamped(down(step)),
            };
            step += 1;
        }
    }

    /// Narrows a bracket to the precision. If no probe is left, the highest rate that has met the
    /// SLO so far is the estimate.
    async fn bisect(&mut self, mut passing: f64, mut failing: FailingRate) -> Result<Estimate, E> {
        while failing.limit != Limit::Probes && failing.rate / passing > 1.0 + self.precision {
            let rate = rounded((passing * failing.rate).sqrt());
            match self.probe_rate(rate).await? {
                RateResult::Meets => passing = rate,
                RateResult::Fails(limit) => failing = FailingRate { rate, limit },
            }
        }
        Ok(Estimate {
            rate: passing,
            limit: failing.limit,
        })
    }

    /// Combines the estimates into the result.
    fn conclude(self, estimates: &[Estimate]) -> FoundMax {
        let median = searches::median(
            estimates,
            |estimate| estimate.rate,
            Estimate::is_lower_bound,
        );
        let median = median.expect("a search has a first estimate");
        let rates: Vec<f64> = estimates.iter().map(|estimate| estimate.rate).collect();
        let lowest = rates.iter().copied().fold(f64::INFINITY, f64::min);
        let highest = rates.iter().copied().fold(0.0, f64::max);
        let spread = if lowest == highest {
            1.0
        } else {
            highest / lowest
        };
        FoundMax {
            estimates: rates,
            max_rate: median.rate_per_s,
            spread,
            unstable: spread > UNSTABLE_SPREAD,
            limited_by: median.limiting.limit,
            probes: self.probes,
        }
    }
}

/// Rounds a rate to four digits, so that the user can ask for the printed rate again.
fn rounded(rate: f64) -> f64 {
    // Rates below 1000 keep decimals. The shift is an exact power of ten in both cases.
    let digits = rate.log10().floor() as i32;
    let shift = 10_f64.powi((3 - digits).abs());
    if digits <= 3 {
        (rate * shift).round() / shift
    } else {
        (rate / shift).round() * shift
    }
}
