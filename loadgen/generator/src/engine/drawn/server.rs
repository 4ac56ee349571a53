//! A server and its load, drawn from a seed and played on virtual time. All times are in seconds since the start of the load.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use crate::driver::{OPERATION_DEADLINE, Trouble};
use crate::plan::draw::Draws;

/// The distribution of the service times.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Shape {
    Constant,
    Exponential,
    /// One operation in ten takes ten times as long.
    TwoModes,
    /// Pareto's distribution with the index 1.5, whose variance is infinite.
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

/// A server whose workers take operations from one queue.
#[derive(Clone, Debug)]
pub(super) struct Server {
    seed: u64,
    workers: usize,
    /// The mean service time.
    service: f64,
    pub(super) shape: Shape,
    /// Answers leave only at multiples of this time.
    tick: Option<f64>,
    /// The time from the server to its clients.
    distance: f64,
    /// The number of one operation, and its response time.
    outlier: Option<(usize, f64)>,
    pub(super) pause: Option<Range<f64>>,
    /// The share of the operations that get the status 500.
    errors: f64,
    /// The server refuses an operation that would wait longer.
    longest_wait: f64,
    /// Until when the server is slower, and by which factor.
    pub(super) slow_start: Option<(f64, f64)>,
    pub(super) load: Load,
    /// About how long a response takes if the server is warm and not overloaded.
    pub(super) response: f64,
    pub(super) window: Range<f64>,
}

/// An entry of the server's own list.
#[derive(Clone, Copy, Debug)]
pub(super) struct Served {
    pub(super) client: usize,
    pub(super) due: f64,
    pub(super) sent: f64,
    /// When a worker took the operation.
    pub(super) begun: f64,
    pub(super) done: f64,
    pub(super) trouble: Option<Trouble>,
}

/// Draws a number whose logarithm is uniform.
fn between(draws: &mut Draws, least: f64, most: f64) -> f64 {
    least * (most / least).powf(draws.unit())
}

/// Draws such a number for one server in five.
fn sometimes(draws: &mut Draws, least: f64, most: f64) -> Option<f64> {
    (draws.below(5) == 0).then(|| between(draws, least, most))
}

/// Workers or clients, ordered by when they are free. Positive numbers have the order of their bits.
struct Free(BinaryHeap<Reverse<(u64, usize)>>);

impl Free {
    fn new(count: usize) -> Self {
        Free((0..count).map(|nth| Reverse((0, nth))).collect())
    }

    fn first(&self) -> (f64, usize) {
        let Reverse((bits, nth)) = *self.0.peek().unwrap();
        (f64::from_bits(bits), nth)
    }

    fn occupy_first(&mut self, until: f64) {
        self.0.peek_mut().unwrap().0.0 = until.to_bits();
    }
}

impl Server {
    pub(super) fn draw(seed: u64) -> Server {
        let draws = &mut Draws::new(seed, 0, 0);
        let (workers, service) = (between(draws, 1.0, 65.0).floor(), between(draws, 1e-4, 3.0));
        let capacity = workers / service;
        let [tick, distance] =
            [(); 2].map(|()| sometimes(draws, 0.5, 20.0).map(|it| (it * service).min(0.8)));
        let idle = service + tick.unwrap_or(0.0) + distance.unwrap_or(0.0);
        let (load, response, rate) = if draws.below(3) == 0 {
            // More clients would wait until their deadline.
            let clients = between(draws, 1.0, 257.0).min(4.0 * capacity) as usize;
            let response = idle.max(clients as f64 / capacity);
            (
                Load::Closed { clients },
                response,
                clients as f64 / response,
            )
        } else {
            // The two bounds of the promise about overload are the hardest cases, so they are drawn often.
            let factor = [0.8, 1.15].get(draws.place(10)).copied();
            let factor = factor.unwrap_or_else(|| between(draws, 0.2, 4.0));
            let is_random = draws.below(2) == 0;
            (Load::Open { factor, is_random }, idle, factor * capacity)
        };
        // Some times are far too short. The upper bounds keep the test quick.
        let duration =
            sometimes(draws, 0.3, 20.0).unwrap_or_else(|| between(draws, 20.0, 5_000.0)) * response;
        let duration = (duration.min(5_000.0 / rate).min(200.0) * 1e3).ceil() / 1e3;
        let warmup =
            sometimes(draws, 0.01, 2.0).unwrap_or_else(|| between(draws, 2.0, 20.0)) * response;
        let paused_at = (warmup + duration) * draws.unit();
        Server {
            seed,
            workers: workers as usize,
            service,
            shape: [
                Shape::Constant,
                Shape::Exponential,
                Shape::TwoModes,
                Shape::HeavyTail,
            ][draws.place(4)],
            tick,
            distance: distance.unwrap_or(0.0),
            outlier: sometimes(draws, 1.0, 500.0)
                .map(|nth| (nth as usize - 1, [1e-6, 3.0][draws.place(2)])),
            pause: sometimes(draws, 0.01, 0.4).map(|share| paused_at..paused_at + share * duration),
            errors: sometimes(draws, 0.001, 0.3).unwrap_or(0.0),
            longest_wait: sometimes(draws, 30.0, 300.0).map_or(f64::INFINITY, |it| it * response),
            slow_start: sometimes(draws, 0.02, 0.4)
                .map(|share| (share * (warmup + duration), between(draws, 2.0, 10.0))),
            load,
            response,
            window: warmup..warmup + duration,
        }
    }

    /// Returns when a worker finishes an operation that it has `begun`.
    fn finish(&self, draws: &mut Draws, begun: f64) -> f64 {
        let factor = match self.shape {
            Shape::Constant => 1.0,
            Shape::Exponential => draws.exponential(),
            Shape::TwoModes => (if draws.below(10) == 0 { 10.0 } else { 1.0 }) / 1.9,
            Shape::HeavyTail => draws.open_unit().powf(-1.0 / 1.5) / 3.0,
        };
        let cold = self.slow_start.filter(|(until, _)| begun < *until);
        let end = begun + self.service * factor * cold.map_or(1.0, |(_, factor)| factor);
        match &self.pause {
            Some(pause) if begun < pause.end && end > pause.start => {
                end + pause.end - pause.start.max(begun)
            }
            _ => end,
        }
    }

    /// Plays the load, and returns its operations in the order of their ends.
    pub(super) fn play(&self) -> Vec<Served> {
        let draws = &mut Draws::new(self.seed, 1, 0);
        let capacity = self.workers as f64 / self.service;
        let mut clients = Free::new(match self.load {
            Load::Closed { clients } => clients,
            // An open loop adds connections until operations take 4 s.
            Load::Open { .. } => ((capacity * self.response.max(4.0)) as usize).clamp(64, 4_096),
        });
        let (mut workers, mut all, mut due) = (Free::new(self.workers), Vec::<Served>::new(), 0.0);
        loop {
            let (free, client) = clients.first();
            due = match self.load {
                Load::Closed { .. } => free,
                Load::Open { factor, is_random } => {
                    due + if is_random { draws.exponential() } else { 1.0 } / (factor * capacity)
                }
            };
            if due >= self.window.end {
                all.sort_by(|a, b| a.done.total_cmp(&b.done));
                return all;
            }
            let sent = due.max(free);
            let mut begun = sent.max(workers.first().0);
            let (mut done, mut trouble) = (sent + self.response, Some(Trouble::Status(503)));
            if let Some((_, time)) = self.outlier.filter(|(nth, _)| *nth == all.len()) {
                (begun, done, trouble) = (sent, sent + time, None);
            } else if begun - sent <= self.longest_wait {
                let end = self.finish(draws, begun);
                workers.occupy_first(end);
                done = self.tick.map_or(end, |tick| (end / tick).ceil() * tick) + self.distance;
                trouble = (draws.unit() < self.errors).then_some(Trouble::Status(500));
            }
            let deadline = sent + OPERATION_DEADLINE.as_secs_f64();
            if done > deadline {
                (done, trouble) = (deadline, Some(Trouble::Timeout));
            }
            clients.occupy_first(done);
            all.push(Served {
                client,
                due,
                sent,
                begun,
                done,
                trouble,
            });
        }
    }
}
