//! Predicts a workload's arrivals, operation mix and room sizes, for `--explain`.

use crate::workload::{Kind, Operations, Popularity, Population, Stage};

/// A part of the measured time in which the rate is constant or changes linearly.
pub(super) struct Span {
    /// Its start, in seconds from the start of measuring.
    pub(super) from: f64,
    /// Its end, in seconds from the start of measuring.
    pub(super) to: f64,
    /// The rate at its start, in arrivals per second.
    pub(super) start_rate: f64,
    /// The rate at its end, in arrivals per second.
    pub(super) end_rate: f64,
}

impl Span {
    /// Returns the expected number of arrivals.
    pub(super) fn arrivals(&self) -> f64 {
        (self.start_rate + self.end_rate) / 2.0 * (self.to - self.from)
    }
}

/// Returns the spans of an open loop's first `seconds`. The last stage's last rate continues to the
/// end.
pub(super) fn spans(stages: &[Stage], seconds: f64) -> Vec<Span> {
    let mut spans = Vec::new();
    let mut from = 0.0;
    let last = stages.last();
    let endless = Stage {
        rate: last.map_or(0.0, |last| last.to.unwrap_or(last.rate)),
        to: None,
        length: None,
    };
    for stage in stages.iter().chain([&endless]) {
        if from >= seconds {
            break;
        }
        let length = stage
            .length
            .map_or(f64::INFINITY, |length| length.as_secs_f64());
        let to = seconds.min(from + length);
        // This is 0 for a stage without an end, whose rate is constant.
        let elapsed_fraction = (to - from) / length;
        let rise = stage.to.unwrap_or(stage.rate) - stage.rate;
        spans.push(Span {
            from,
            to,
            start_rate: stage.rate,
            end_rate: stage.rate + rise * elapsed_fraction,
        });
        from += length;
    }
    spans
}

/// Returns the expected number of arrivals in the first `seconds`.
pub(super) fn arrivals(stages: &[Stage], seconds: f64) -> f64 {
    spans(stages, seconds).iter().map(Span::arrivals).sum()
}

/// Returns each kind of operation with its share of the arrivals.
pub(super) fn operation_mix(operations: &Operations) -> Vec<(Kind, f64)> {
    let weights = Kind::ALL.map(|kind| (kind, operations.weight_in_mix(kind)));
    let total: f64 = weights.iter().map(|(_, weight)| weight).sum();
    let shares = weights.into_iter().filter(|(_, weight)| *weight > 0.0);
    shares
        .map(|(kind, weight)| (kind, weight / total))
        .collect()
}

/// The number of members per room.
pub(super) struct RoomSizes {
    pub(super) min: usize,
    pub(super) median: usize,
    pub(super) max: usize,
    /// False if the sizes are expected values.
    pub(super) is_exact: bool,
}

pub(super) fn room_sizes(population: &Population) -> RoomSizes {
    let Population { users, rooms, .. } = *population;
    let memberships = users * population.rooms_per_user;
    let weight = |rank: usize| match population.room_sizes {
        Popularity::Uniform | Popularity::Latest(_) => 1.0,
        Popularity::Zipf(exponent) => (rank as f64).powf(-exponent),
        Popularity::Hot { rooms: hot, share } if rank <= hot => share / hot as f64,
        Popularity::Hot { rooms: hot, share } => (1.0 - share) / (rooms - hot) as f64,
    };
    if population.room_sizes == Popularity::Uniform {
        let min = memberships / rooms;
        let larger_rooms = memberships % rooms;
        return RoomSizes {
            min,
            median: if larger_rooms > rooms / 2 {
                min + 1
            } else {
                min
            },
            max: memberships.div_ceil(rooms),
            is_exact: true,
        };
    }
    // The expected size of a room is its weight times a scale, but at least one member and at most
    // all users. Bisection finds the scale at which the sizes add up to the memberships.
    let weights: Vec<f64> = (1..=rooms).map(weight).collect();
    let size = |weight: f64, scale: f64| (weight * scale).clamp(1.0, users as f64);
    let mut low = 0.0;
    let mut high = 1e12;
    for _ in 0..100 {
        let scale = (low + high) / 2.0;
        let sum: f64 = weights.iter().map(|weight| size(*weight, scale)).sum();
        if sum < memberships as f64 {
            low = scale;
        } else {
            high = scale;
        }
    }
    let mut sizes: Vec<f64> = weights.iter().map(|weight| size(*weight, high)).collect();
    sizes.sort_by(f64::total_cmp);
    RoomSizes {
        min: sizes[0].round() as usize,
        median: sizes[rooms / 2].round() as usize,
        max: sizes[rooms - 1].round() as usize,
        is_exact: false,
    }
}
