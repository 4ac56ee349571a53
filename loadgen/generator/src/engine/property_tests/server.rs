//! A server and its load, generated from a seed and simulated in virtual time. All times are in
//! seconds since the start of the load.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use crate::driver::{OPERATION_DEADLINE, Trouble};
use crate::plan::draw::Draws;

/// The distribution of the service times.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ServiceDistribution {
    Constant,
    Exponential,
    /// One operation in ten takes ten times as long.
    Bimodal,
    /// A Pareto distribution with shape 1.5, whose variance is infinite.
    HeavyTail,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Load {
    Closed {
        clients: usize,
    },
    /// The `factor` is the offered rate divided by the capacity.
    Open {
        factor: f64,
        is_random: bool,
    },
}

/// One operation that bypasses the queue, and is very fast or very slow.
#[derive(Clone, Copy, Debug)]
struct Outlier {
    /// The operation's number, from 0.
    operation: usize,
    response: f64,
}

/// A phase at the start in which the service times are `factor` times as long.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlowStart {
    until: f64,
    factor: f64,
}

/// A server whose workers take operations from one queue.
#[derive(Clone, Debug)]
pub(super) struct Server {
    seed: u64,
    workers: usize,
    mean_service_time: f64,
    pub(super) distribution: ServiceDistribution,
    /// Responses leave only at multiples of this time.
    tick: Option<f64>,
    /// The network delay from the server to its clients.
    latency: f64,
    outlier: Option<Outlier>,
    pub(super) pause: Option<Range<f64>>,
    /// The fraction of the operations that get the status 500.
    error_rate: f64,
    /// The server refuses an operation that would wait longer.
    max_wait: f64,
    pub(super) slow_start: Option<SlowStart>,
    pub(super) load: Load,
    /// About how long a response takes if the server is warm and not overloaded.
    pub(super) response: f64,
    pub(super) window: Range<f64>,
}

/// An operation in the server's own log.
#[derive(Clone, Copy, Debug)]
pub(super) struct LoggedOperation {
    pub(super) client: usize,
    pub(super) due: f64,
    pub(super) sent: f64,
    /// When a worker took the operation.
    pub(super) begun: f64,
    pub(super) done: f64,
    pub(super) error: Option<Trouble>,
}

fn log_uniform(draws: &mut Draws, min: f64, max: f64) -> f64 {
    min * (max / min).powf(draws.unit())
}

/// Draws a log-uniform number for one server in five.
fn optional_log_uniform(draws: &mut Draws, min: f64, max: f64) -> Option<f64> {
    if draws.below(5) == 0 {
        Some(log_uniform(draws, min, max))
    } else {
        None
    }
}

/// A min-heap of workers or clients, as pairs of the time when each is free and its number. A time
/// is stored as its bits, which sort like the non-negative floats themselves.
struct FreeTimes(BinaryHeap<Reverse<(u64, usize)>>);

impl FreeTimes {
    fn new(count: usize) -> Self {
        FreeTimes((0..count).map(|number| Reverse((0, number))).collect())
    }

    fn first(&self) -> (f64, usize) {
        let Reverse((bits, number)) = *self.0.peek().unwrap();
        (f64::from_bits(bits), number)
    }

    fn occupy_first(&mut self, until: f64) {
        let mut first = self.0.peek_mut().unwrap();
        let Reverse((bits, _)) = &mut *first;
        *bits = until.to_bits();
    }
}

impl Server {
    pub(super) fn draw(seed: u64) -> Server {
        let draws = &mut Draws::new(seed, 0, 0);
        let workers = log_uniform(draws, 1.0, 65.0).floor();
        let service = log_uniform(draws, 1e-4, 3.0);
        let capacity = workers / service;
        let tick = optional_log_uniform(draws, 0.5, 20.0).map(|factor| (factor * service).min(0.8));
        let latency =
            optional_log_uniform(draws, 0.5, 20.0).map(|factor| (factor * service).min(0.8));
        let idle_response = service + tick.unwrap_or(0.0) + latency.unwrap_or(0.0);
        let (load, response, rate) = if draws.below(3) == 0 {
            // More clients would wait until their deadline.
            let clients = log_uniform(draws, 1.0, 257.0).min(4.0 * capacity) as usize;
            let response = idle_response.max(clients as f64 / capacity);
            (
                Load::Closed { clients },
                response,
                clients as f64 / response,
            )
        } else {
            // Overload must be reported for a load factor of at least 1.15, and must not be for one
            // of at most 0.8. These bounds are the hardest cases, so they are drawn often.
            let factor = match draws.index_below(10) {
                0 => 0.8,
                1 => 1.15,
                _ => log_uniform(draws, 0.2, 4.0),
            };
            let is_random = draws.below(2) == 0;
            (
                Load::Open { factor, is_random },
                idle_response,
                factor * capacity,
            )
        };
        // Some durations and warm-ups are far too short, on purpose. The upper bounds keep the test
        // quick.
        let duration_factor = optional_log_uniform(draws, 0.3, 20.0)
            .unwrap_or_else(|| log_uniform(draws, 20.0, 5_000.0));
        let capped_duration = (duration_factor * response).min(5_000.0 / rate).min(200.0);
        let duration = (capped_duration * 1e3).ceil() / 1e3;
        let warmup = optional_log_uniform(draws, 0.01, 2.0)
            .unwrap_or_else(|| log_uniform(draws, 2.0, 20.0))
            * response;
        let paused_at = (warmup + duration) * draws.unit();
        Server {
            seed,
            workers: workers as usize,
            mean_service_time: service,
            distribution: [
                ServiceDistribution::Constant,
                ServiceDistribution::Exponential,
                ServiceDistribution::Bimodal,
                ServiceDistribution::HeavyTail,
            ][draws.index_below(4)],
            tick,
            latency: latency.unwrap_or(0.0),
            outlier: optional_log_uniform(draws, 1.0, 500.0).map(|nth| Outlier {
                operation: nth as usize - 1,
                response: [1e-6, 3.0][draws.index_below(2)],
            }),
            pause: optional_log_uniform(draws, 0.01, 0.4)
                .map(|fraction| paused_at..paused_at + fraction * duration),
            error_rate: optional_log_uniform(draws, 0.001, 0.3).unwrap_or(0.0),
            max_wait: optional_log_uniform(draws, 30.0, 300.0)
                .map_or(f64::INFINITY, |factor| factor * response),
            slow_start: optional_log_uniform(draws, 0.02, 0.4).map(|fraction| SlowStart {
                until: fraction * (warmup + duration),
                factor: log_uniform(draws, 2.0, 10.0),
            }),
            load,
            response,
            window: warmup..warmup + duration,
        }
    }

    /// Returns when a worker finishes an operation that it has `begun`.
    fn finish_time(&self, draws: &mut Draws, begun: f64) -> f64 {
        // Each distribution is scaled to a mean of 1.
        let factor = match self.distribution {
            ServiceDistribution::Constant => 1.0,
            ServiceDistribution::Exponential => draws.exponential(),
            ServiceDistribution::Bimodal => (if draws.below(10) == 0 { 10.0 } else { 1.0 }) / 1.9,
            ServiceDistribution::HeavyTail => draws.open_unit().powf(-1.0 / 1.5) / 3.0,
        };
        let slowdown = match self.slow_start {
            Some(slow_start) if begun < slow_start.until => slow_start.factor,
            _ => 1.0,
        };
        let end = begun + self.mean_service_time * factor * slowdown;
        match &self.pause {
            Some(pause) if begun < pause.end && end > pause.start => {
                end + pause.end - pause.start.max(begun)
            }
            _ => end,
        }
    }

    /// Runs the load, and returns its operations in the order of their completion.
    pub(super) fn simulate(&self) -> Vec<LoggedOperation> {
        let draws = &mut Draws::new(self.seed, 1, 0);
        let capacity = self.workers as f64 / self.mean_service_time;
        let mut clients = FreeTimes::new(match self.load {
            Load::Closed { clients } => clients,
            // An open loop adds connections until operations take 4 s.
            Load::Open { .. } => ((capacity * self.response.max(4.0)) as usize).clamp(64, 4_096),
        });
        let mut workers = FreeTimes::new(self.workers);
        let mut log = Vec::<LoggedOperation>::new();
        let mut due = 0.0;
        loop {
            let (free, client) = clients.first();
            due = match self.load {
                Load::Closed { .. } => free,
                Load::Open { factor, is_random } => {
                    let relative_gap = if is_random { draws.exponential() } else { 1.0 };
                    due + relative_gap / (factor * capacity)
                }
            };
            if due >= self.window.end {
                log.sort_by(|a, b| a.done.total_cmp(&b.done));
                return log;
            }
            let sent = due.max(free);
            let (worker_free, _) = workers.first();
            let mut begun = sent.max(worker_free);
            // The operation is refused unless one of the following branches serves it.
            let mut done = sent + self.response;
            let mut error = Some(Trouble::Status(503));
            if let Some(outlier) = self.outlier
                && outlier.operation == log.len()
            {
                begun = sent;
                done = sent + outlier.response;
                error = None;
            } else if begun - sent <= self.max_wait {
                let end = self.finish_time(draws, begun);
                workers.occupy_first(end);
                done = self.tick.map_or(end, |tick| (end / tick).ceil() * tick) + self.latency;
                error = if draws.unit() < self.error_rate {
                    Some(Trouble::Status(500))
                } else {
                    None
                };
            }
            let deadline = sent + OPERATION_DEADLINE.as_secs_f64();
            if done > deadline {
                done = deadline;
                error = Some(Trouble::Timeout);
            }
            clients.occupy_first(done);
            log.push(LoggedOperation {
                client,
                due,
                sent,
                begun,
                done,
                error,
            });
        }
    }
}
