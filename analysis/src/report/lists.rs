//! Lists without repetitions, in parts, and as text.

use crate::number::spread;

pub(crate) use crate::lists::distinct;

/// Splits items into the fewest parts of similar size with at most `most` items.
pub(super) fn evenly<T>(items: &[T], most: usize) -> impl Iterator<Item = &[T]> {
    let parts = items.len().div_ceil(most).max(1);
    items.chunks(items.len().div_ceil(parts).max(1))
}

/// For example `a, b and c`.
pub(crate) fn listed(items: &[String], and: &str) -> String {
    match items {
        [] => String::new(),
        [one] => one.clone(),
        [head @ .., last] => format!("{} {and} {last}", head.join(", ")),
    }
}

/// Returns `1.20 to 3.40`, or one number if the least and the greatest value read the same. `None` without values.
pub(super) fn span(
    values: impl IntoIterator<Item = f64>,
    digits: fn(f64) -> String,
) -> Option<String> {
    let found = spread(values)?;
    Some(distinct([found.min, found.max].map(digits)).join(" to "))
}
