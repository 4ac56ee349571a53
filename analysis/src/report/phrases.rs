//! Phrases that the sentences of a report share.

use telegraft_loadgen::suite::System;

use crate::data::{ALL, SEND};
use crate::number::sig3;
use crate::report::conditions::listed;
use crate::report::results::speed::several;
use crate::stats::{Estimate, Interval};
use crate::summary::{CONDITIONS, Group, NO_CONDITION};

/// The numbers that are written as words.
const WORDS: [&str; 11] = [
    "no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten",
];

/// Returns a small number as a word, and others as digits.
pub(crate) fn number(n: usize) -> String {
    WORDS
        .get(n)
        .map_or_else(|| n.to_string(), |word| (*word).to_owned())
}

/// Names a configuration: `three replicas`.
pub(crate) fn replicas(group: &Group<'_>) -> String {
    let row = group.any();
    let noun = if row.replicas == 1 {
        "replica"
    } else {
        "replicas"
    };
    let replicas = format!("{} {noun}", number(row.replicas));
    match (row.replicas, row.system == System::Telegraft) {
        (0, _) => row.system.to_string(),
        (_, true) => replicas,
        (_, false) => format!("{replicas} of {}", row.system),
    }
}

/// Names what slows down the network and the disks of a configuration: `added rtt 20 ms and least sync time 5 ms`.
pub(crate) fn delays(group: &Group<'_>) -> Option<String> {
    let settings = group.settings.iter();
    let set = settings.filter(|(name, value)| CONDITIONS.contains(name) && value != NO_CONDITION);
    let set: Vec<String> = set.map(|(name, value)| format!("{name} {value}")).collect();
    (!set.is_empty()).then(|| listed(&set, "and"))
}

/// Returns `s` if the configuration is singular: `one replica handle|s`.
pub(crate) fn verb_ending(group: &Group<'_>) -> &'static str {
    if group.any().replicas > 1 { "" } else { "s" }
}

/// Starts a sentence with a capital letter.
pub(crate) fn sentence(text: &str) -> String {
    let mut chars = text.chars();
    match chars.next() {
        Some(first) => first.to_uppercase().collect::<String>() + chars.as_str(),
        None => String::new(),
    }
}

/// Describes a workload by its most frequent operations: `90 % sends`.
pub(crate) fn mix(group: &Group<'_>) -> String {
    let operations = group.operations();
    if let [only] = operations.as_slice() {
        return format!("only {}", several(only));
    }
    let of = |op| group.pooled_ok_per_s(op).unwrap_or(0.0);
    let sends = share_of_sends(group);
    match (of(ALL) > 0.0, sends >= 0.5) {
        (false, _) => group.any().workload.clone(),
        (true, true) => format!("{:.0} % sends", sends * 100.0),
        (true, false) => format!("{:.0} % reads", (1.0 - sends) * 100.0),
    }
}

/// Returns the fraction of a workload's operations that are sends.
pub(crate) fn share_of_sends(group: &Group<'_>) -> f64 {
    let of = |op| group.pooled_ok_per_s(op).unwrap_or(0.0);
    match of(ALL) {
        all if all > 0.0 => of(SEND) / all,
        _ => 0.0,
    }
}

/// The largest difference that "about as many" may hide.
const ABOUT: f64 = 0.1;

/// A smaller difference is not worth a number if it may be chance.
const SMALL_PERCENT: f64 = 5.0;

/// A ratio in words, for example of operations per second.
pub(crate) enum Change {
    /// There is no difference to speak of. The word is `about`, or `perhaps` if the trials vary much.
    Same(&'static str),
    /// For example `32 % fewer`.
    Percent(String),
    /// For example `2.1 times as many`.
    Times(String),
}

/// Describes a ratio. The words are for a smaller value, a larger one, and for multiples: `fewer`,
/// `more`, `many`. If the interval contains 1 but also other values that would matter, the difference is
/// only `perhaps` there.
pub(crate) fn change(ratio: Estimate, [less, more, much]: [&str; 3]) -> Change {
    let is = |test: fn(Interval) -> bool| ratio.interval.is_some_and(test);
    let unsure = is(|interval| interval.low <= 1.0 && interval.high >= 1.0);
    let narrow = is(|interval| interval.low >= 1.0 - ABOUT && interval.high <= 1.0 + ABOUT);
    let percent = ((ratio.value - 1.0) * 100.0).round();
    if unsure && !narrow && percent.abs() < SMALL_PERCENT {
        return Change::Same("perhaps");
    }
    if percent == 0.0 || (unsure && narrow) {
        return Change::Same("about");
    }
    let perhaps = if unsure { "perhaps " } else { "" };
    if ratio.value >= 1.5 {
        Change::Times(format!("{perhaps}{} times as {much}", short(ratio.value)))
    } else if percent > 0.0 {
        Change::Percent(format!("{perhaps}{percent:.0} % {more}"))
    } else {
        Change::Percent(format!("{perhaps}{:.0} % {less}", -percent))
    }
}

/// Describes the ratio of two throughputs: `32 % fewer operations a second`.
pub(crate) fn operations(ratio: Estimate) -> String {
    match change(ratio, ["fewer", "more", "many"]) {
        Change::Same(word) => format!("{word} as many operations a second"),
        Change::Percent(change) | Change::Times(change) => {
            format!("{change} operations a second")
        }
    }
}

/// Describes the ratio of two latencies, after `a p99 that is`: `27 % lower`.
pub(crate) fn latency(ratio: Estimate) -> String {
    match change(ratio, ["lower", "higher", "high"]) {
        Change::Same(word) => format!("{word} the same"),
        Change::Percent(change) | Change::Times(change) => change,
    }
}

/// Returns a ratio with two significant digits.
fn short(ratio: f64) -> String {
    if ratio < 10.0 {
        format!("{ratio:.1}")
    } else {
        sig3(ratio.round())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(value: f64, low: f64, high: f64) -> String {
        let interval = Some(Interval { low, high });
        operations(Estimate {
            value,
            interval,
            trials: 3,
        })
    }

    #[test]
    fn a_difference_that_may_be_chance_is_not_called_none() {
        assert_eq!(described(0.68, 0.6, 0.8), "32 % fewer operations a second");
        let unsure = described(0.68, 0.3, 1.4);
        assert_eq!(unsure, "perhaps 32 % fewer operations a second");
        let close = described(1.01, 0.6, 1.7);
        assert_eq!(close, "perhaps as many operations a second");
        let same = described(0.97, 0.92, 1.02);
        assert_eq!(same, "about as many operations a second");
    }
}
