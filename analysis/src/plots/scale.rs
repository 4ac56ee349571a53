//! Scales convert values to positions on an axis, and choose its ticks.

use super::names::{MAX_NAME_WIDTH, NameLines};
use super::text::{LINE_HEIGHT, decimal, finite, fit, float};
use crate::number::all_digits;

/// The margin at each end of a setting's axis, as a fraction of the range of its values.
const MARGIN: f64 = 0.08;

/// Up to this many values of a setting get their own ticks.
const MAX_LABELLED_VALUES: usize = 10;

/// The minimum ratio of a setting's last value to its first for which the axis may be logarithmic.
const MIN_LOG_RANGE: f64 = 16.0;

/// The quantiles that get a label on an axis, and a marker on a curve.
pub(super) const NAMED_QUANTILES: [f64; 7] = [0.5, 0.9, 0.99, 0.999, 0.9999, 0.99999, 0.999_999];

/// How an axis maps values to positions.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Spacing {
    Linear,
    Log,
    /// The logarithm of the value plus one, which includes zero.
    LogFromZero,
    /// Quantiles, with the same width for each additional nine: 0 %, 90 %, 99 %.
    Nines,
}

/// A value with a grid line, and a label if there is room.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Tick {
    pub(super) at: f64,
    /// `None` for a finer line without a label. A name may have several lines.
    pub(super) label: Option<String>,
}

impl Tick {
    fn labelled(at: f64, label: String) -> Tick {
        let label = Some(label);
        Tick { at, label }
    }
}

/// An axis. Its ends always differ.
#[derive(Clone, Debug)]
pub(super) struct Scale {
    spacing: Spacing,
    low: f64,
    high: f64,
    pub(super) ticks: Vec<Tick>,
}

/// Returns the smallest and the largest of the values that can be drawn.
pub(super) fn extent(values: impl Iterator<Item = f64>) -> Option<(f64, f64)> {
    values.filter_map(finite).fold(None, |extent, value| {
        let (low, high) = extent.unwrap_or((value, value));
        Some((low.min(value), high.max(value)))
    })
}

/// Whether ascending values grow geometrically: they span a wide range, and are more evenly spaced
/// on a log axis than on a linear one.
pub(super) fn grows_geometrically(values: &[f64]) -> bool {
    let [first, _, .., last] = *values else {
        return false;
    };
    let widest_gap = |scale: fn(f64) -> f64| {
        let gaps = values
            .array_windows()
            .map(|&[low, high]| scale(high) - scale(low));
        gaps.fold(0.0, f64::max) / (scale(last) - scale(first))
    };
    first > 0.0 && last >= first * MIN_LOG_RANGE && widest_gap(f64::ln) < widest_gap(|x| x)
}

/// Returns the smallest 1, 2 or 5 times a power of ten that is at least `min_step`.
fn nice_step(min_step: f64) -> f64 {
    let power_of_ten = 10f64.powf(min_step.log10().floor());
    // Powers of ten are not exact in floating point, so `min_step` may be slightly above an equal
    // step.
    let steps = [1.0, 2.0, 5.0].map(|step| step * power_of_ten);
    let fits = |step: &f64| *step >= min_step * (1.0 - 1e-9);
    steps.into_iter().find(fits).unwrap_or(10.0 * power_of_ten)
}

fn decimals(step: f64) -> usize {
    // A step of 0.02 needs two decimals. The tolerance compensates for rounding errors.
    let exponent = (step.log10() + 1e-9).floor();
    (-exponent).clamp(0.0, 9.0) as usize
}

/// Returns ticks at the multiples of `step` from `low` to `high`.
fn multiples(low: f64, high: f64, step: f64) -> Vec<Tick> {
    let mut ticks = Vec::new();
    let first = (low / step - 1e-9).ceil();
    for index in 0..100 {
        let at = (first + f64::from(index)) * step;
        if at > high + step * 1e-9 {
            break;
        }
        ticks.push(Tick::labelled(at, decimal(at, decimals(step))));
    }
    ticks
}

impl Scale {
    fn new(spacing: Spacing, low: f64, high: f64, ticks: Vec<Tick>) -> Scale {
        Scale {
            spacing,
            low,
            high,
            ticks,
        }
    }

    /// Creates a linear scale from zero (or the smallest negative value) to a round number above
    /// the largest value, with about `label_count` labels.
    pub(super) fn linear(values: impl Iterator<Item = f64>, label_count: u32) -> Scale {
        let (low, high) = extent(values).unwrap_or((0.0, 1.0));
        let low = low.min(0.0);
        let high = high.max(0.0);
        let high = if high - low < 1e-6 { low + 1.0 } else { high };
        let step = nice_step((high - low) / f64::from(label_count.max(1)));
        let low = (low / step).floor() * step;
        let high = (high / step - 1e-9).ceil() * step;
        Scale::new(Spacing::Linear, low, high, multiples(low, high, step))
    }

    /// Creates a scale from 0 to `end` seconds, with labels at round seconds and minutes.
    pub(super) fn seconds(end: f64, label_count: u32) -> Scale {
        let end = finite(end).unwrap_or(1.0).max(1.0);
        let round_steps_s = [
            1.0, 2.0, 5.0, 10.0, 15.0, 20.0, 30.0, 60.0, 120.0, 300.0, 600.0, 900.0, 1_200.0,
            1_800.0, 3_600.0,
        ];
        let min_step = end / f64::from(label_count.max(1));
        let step = round_steps_s.into_iter().find(|step| *step >= min_step);
        let step = step.unwrap_or_else(|| nice_step(min_step));
        Scale::new(Spacing::Linear, 0.0, end, multiples(0.0, end, step))
    }

    /// Creates a scale with a margin around `positions`, all of which have labels.
    pub(super) fn with_ticks_at(positions: &[f64]) -> Scale {
        let (low, high) = extent(positions.iter().copied()).unwrap_or((0.0, 1.0));
        let margin = ((high - low) * 0.12).max(0.5);
        let mut ticks: Vec<Tick> = Vec::new();
        for at in positions.iter().copied().filter_map(finite) {
            // Close neighbours share one label.
            let is_apart = |tick: &Tick| (tick.at - at).abs() > (high - low) / 20.0;
            if ticks.iter().all(is_apart) {
                ticks.push(Tick::labelled(at, decimal(at, 0)));
            }
        }
        Scale::new(Spacing::Linear, low - margin, high + margin, ticks)
    }

    /// Creates a scale with a small margin around the `values` of a setting. A few values get their
    /// own `labels`, and many get labels at round numbers.
    pub(super) fn around(values: &[f64], labels: &[String], is_log: bool) -> Scale {
        let (low, high) = extent(values.iter().copied()).unwrap_or((0.0, 1.0));
        let mut scale = if is_log {
            let margin = (high / low).max(2.0).powf(MARGIN);
            let ticks = Scale::log(values.iter().copied()).ticks;
            Scale::new(Spacing::Log, low / margin, high * margin, ticks)
        } else {
            let span = (high - low).max(1e-6);
            let margin = MARGIN * span;
            let ticks = multiples(low, high, nice_step(span / 5.0));
            Scale::new(Spacing::Linear, low - margin, high + margin, ticks)
        };
        if values.len() <= MAX_LABELLED_VALUES {
            let tick =
                |(at, label): (&f64, &String)| Tick::labelled(*at, fit(label, MAX_NAME_WIDTH));
            scale.ticks = values.iter().zip(labels).map(tick).collect();
        }
        scale
            .ticks
            .retain(|tick| (scale.low..=scale.high).contains(&tick.at));
        scale
    }

    /// Creates a scale with a label at each of the values 0, 1, 2 and so on.
    pub(super) fn named(names: &[NameLines]) -> Scale {
        let tick = |(at, lines): (usize, &NameLines)| Tick::labelled(float(at), lines.join("\n"));
        let ticks = names.iter().enumerate().map(tick).collect();
        let high = float(names.len().max(1)) - 0.5;
        Scale::new(Spacing::Linear, -0.5, high, ticks)
    }

    /// Creates a logarithmic scale for the values above zero. Its labels are powers of ten; if
    /// there are few, also 2 and 5 times these. Both ends have labels.
    pub(super) fn log(values: impl Iterator<Item = f64>) -> Scale {
        let positive = values
            .filter(|value| *value > 0.0)
            .map(|value| value.max(1e-6));
        let (min, max) = extent(positive).unwrap_or((1.0, 10.0));
        let is_narrow = (max / min).log10() < 2.3;
        let steps: &[f64] = if is_narrow { &[1.0, 2.0, 5.0] } else { &[1.0] };
        let grid: Vec<f64> = (-7..=13)
            .flat_map(|decade| steps.iter().map(move |step| step * power_of_ten(decade)))
            .collect();
        let low_index = grid.iter().rposition(|at| *at <= min * (1.0 + 1e-9));
        let high_index = grid.iter().position(|at| *at >= max * (1.0 - 1e-9));
        let low_index = low_index.unwrap_or(0);
        let high_index = high_index.unwrap_or(grid.len() - 1);
        // The scale needs at least two values.
        let (low_index, high_index) = if high_index > low_index {
            (low_index, high_index)
        } else {
            (
                low_index.saturating_sub(1),
                (low_index + 1).min(grid.len() - 1),
            )
        };
        let low = grid[low_index];
        let high = grid[high_index];
        let shown = &grid[low_index..=high_index];
        // If there are many powers of ten, only every `stride`-th gets a label.
        let stride = if is_narrow {
            1
        } else {
            (shown.len() - 1) / 7 + 1
        };
        let tick = |(index, at): (usize, &f64)| Tick {
            at: *at,
            label: (index % stride == 0).then(|| log_label(*at)),
        };
        let mut ticks: Vec<Tick> = shown.iter().enumerate().map(tick).collect();
        // Minor ticks fit only if the axis spans few decades.
        if (high / low).log10() < 4.5 {
            for decade in -7..=13 {
                for digit in 2..=9 {
                    let at = f64::from(digit) * power_of_ten(decade);
                    let has_tick = shown.iter().any(|tick| (tick / at - 1.0).abs() < 1e-6);
                    if at > low && at < high && !has_tick {
                        // With only two labels, there is room for more.
                        let label = (shown.len() <= 2).then(|| log_label(at));
                        ticks.push(Tick { at, label });
                    }
                }
            }
        }
        ticks.sort_by(|one, other| one.at.total_cmp(&other.at));
        Scale::new(Spacing::Log, low, high, ticks)
    }

    /// Like [`Scale::log`], but reaches at most a factor of 2.5 beyond the values, and not up to a
    /// whole power of ten.
    pub(super) fn tight_log(values: impl Iterator<Item = f64> + Clone) -> Scale {
        let mut scale = Scale::log(values.clone());
        if let Some((min, max)) = extent(values.filter(|value| scale.contains(*value))) {
            scale.low = scale.low.max(min / 2.5);
            scale.high = scale.high.min(max * 2.5);
            scale
                .ticks
                .retain(|tick| (scale.low..=scale.high).contains(&tick.at));
        }
        scale
    }

    /// Creates a scale from zero. It is linear if the largest value is below 50; otherwise it uses
    /// the logarithm of the value plus one, which includes zero and shows small values next to
    /// thousands.
    pub(super) fn counts(values: impl Iterator<Item = f64>, label_count: u32) -> Scale {
        let max = extent(values).map_or(0.0, |(_, high)| high.max(0.0));
        if max < 50.0 {
            return Scale::linear([0.0, max.max(4.0)].into_iter(), label_count);
        }
        let decades: Vec<f64> = (0..=12).map(power_of_ten).collect();
        let top_decade = decades.iter().position(|at| *at >= max).unwrap_or(12);

        let mut ticks = vec![log_tick(0.0)];
        let stride = top_decade / (usize::try_from(label_count.max(2)).unwrap_or(5)) + 1;
        ticks.extend(
            (0..=top_decade)
                .step_by(stride)
                .map(|at| log_tick(decades[at])),
        );
        let high = decades[top_decade].max(max);
        Scale::new(Spacing::LogFromZero, 0.0, high, ticks)
    }

    /// Creates a scale for quantiles from 0 to `highest`, with the same width for each nine.
    pub(super) fn nines(highest: f64) -> Scale {
        let highest = finite(highest).unwrap_or(0.0).clamp(0.9, 1.0 - 1e-9);
        let tick = |&at: &f64| Tick::labelled(at, format!("{} %", all_digits(at * 100.0)));
        let labelled = [0.0].iter().chain(&NAMED_QUANTILES).map(tick);
        let unlabelled = [0.999_999_9, 0.999_999_99].map(|at| Tick { at, label: None });
        let ticks = labelled.chain(unlabelled).filter(|tick| tick.at <= highest);
        Scale::new(Spacing::Nines, 0.0, highest, ticks.collect())
    }

    /// Returns the position of a value on the axis, from 0 to 1. Values beyond an end are drawn at
    /// that end, as is zero on a logarithmic axis.
    pub(super) fn fraction_at(&self, value: f64) -> f64 {
        let transform = |value: f64| match self.spacing {
            Spacing::Linear => value,
            Spacing::Log => value.max(1e-9).log10(),
            Spacing::LogFromZero => value.max(0.0).ln_1p(),
            Spacing::Nines => -(1.0 - value.clamp(0.0, 1.0 - 1e-12)).log10(),
        };
        let low = transform(self.low);
        let high = transform(self.high);
        let fraction = (transform(value.clamp(self.low, self.high)) - low) / (high - low);
        if fraction.is_finite() {
            fraction.clamp(0.0, 1.0)
        } else {
            0.0
        }
    }

    /// Empties the labels, for a panel that shares the axis of the one below. The grid stays.
    pub(super) fn remove_labels(&mut self) {
        for label in self.ticks.iter_mut().filter_map(|tick| tick.label.as_mut()) {
            label.clear();
        }
    }

    /// Returns the height that the labels need beyond their first line.
    pub(super) fn wrapped_height(&self) -> f64 {
        let labels = self.ticks.iter().filter_map(|tick| tick.label.as_deref());
        let line_breaks = labels.map(|label| label.lines().skip(1).count()).max();
        float(line_breaks.unwrap_or(0)) * LINE_HEIGHT
    }

    pub(super) fn is_log(&self) -> bool {
        matches!(self.spacing, Spacing::Log | Spacing::LogFromZero)
    }

    /// Returns the suffix for the axis name if it is not linear.
    pub(super) fn suffix(&self) -> &'static str {
        if self.is_log() { ", log scale" } else { "" }
    }

    /// Whether a value lies between the ends of the axis.
    pub(super) fn contains(&self, value: f64) -> bool {
        (self.low..=self.high).contains(&value)
    }

    pub(super) fn high(&self) -> f64 {
        self.high
    }
}

fn power_of_ten(decade: i32) -> f64 {
    // Parsing gives the closest number to each power of ten.
    format!("1e{decade}").parse().unwrap_or(1.0)
}

fn log_tick(at: f64) -> Tick {
    Tick::labelled(at, log_label(at))
}

fn log_label(value: f64) -> String {
    if value == 0.0 {
        return "0".to_owned();
    }
    decimal(value, decimals(value.max(1e-9)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(scale: &Scale) -> Vec<&str> {
        let labels = scale.ticks.iter().filter_map(|tick| tick.label.as_deref());
        labels.collect()
    }

    #[test]
    fn linear_axes_start_at_zero_with_round_steps() {
        let scale = Scale::linear([12_000.0, 22_915.5].into_iter(), 5);
        assert_eq!(
            labels(&scale),
            ["0", "5,000", "10,000", "15,000", "20,000", "25,000"]
        );
        let scale = Scale::linear([0.07].into_iter(), 4);
        assert_eq!(labels(&scale), ["0.00", "0.02", "0.04", "0.06", "0.08"]);
        assert_eq!(
            labels(&Scale::linear([].into_iter(), 2)),
            ["0.0", "0.5", "1.0"]
        );
    }

    #[test]
    fn logarithmic_axes_label_powers_of_ten_or_their_multiples() {
        let scale = Scale::log([1.3, 7_000.0].into_iter());
        assert_eq!(labels(&scale), ["1", "10", "100", "1,000", "10,000"]);
        let scale = Scale::log([1.3, 11.0].into_iter());
        assert_eq!(labels(&scale), ["1", "2", "5", "10", "20"]);
        let scale = Scale::log([5.0].into_iter());
        assert_eq!(labels(&scale), ["2", "5", "10"]);
        let close = Scale::log([5.2, 7.0].into_iter());
        assert_eq!(labels(&close), ["5", "6", "7", "8", "9", "10"]);
        assert_eq!(scale.fraction_at(0.0), 0.0);
    }

    #[test]
    fn each_nine_has_the_same_width() {
        let scale = Scale::nines(0.999);
        assert_eq!(labels(&scale), ["0 %", "50 %", "90 %", "99 %", "99.9 %"]);
        for (quantile, fraction) in [
            (0.0, 0.0),
            (0.9, 1.0 / 3.0),
            (0.99, 2.0 / 3.0),
            (0.999, 1.0),
        ] {
            assert!((scale.fraction_at(quantile) - fraction).abs() < 1e-9);
        }
    }

    #[test]
    fn counts_include_zero() {
        let scale = Scale::counts([0.0, 40_000.0].into_iter(), 6);
        assert_eq!(scale.fraction_at(0.0), 0.0);
        assert!(scale.fraction_at(9.0) > 0.15);
    }
}
