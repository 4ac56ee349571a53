//! Whole numbers in paths, parameters and headers.

use super::problem::{Failure, quote};

/// All ids and other numbers of the interface are below this bound, so that every JSON parser reads them
/// exactly, also one that stores numbers as `f64`.
pub(super) const ID_BOUND: u64 = 1 << 53;

/// Parses a number below [`ID_BOUND`]. `what` names the number in an error.
pub(super) fn id(what: &str, text: &str) -> Result<u64, Failure> {
    parse_bounded(text).ok_or_else(|| {
        Failure::bad_request(format!(
            "{what} is {}: it must be a whole number below 2^53",
            quote(text)
        ))
    })
}

/// Parses a number below [`ID_BOUND`].
pub(super) fn parse_bounded(text: &str) -> Option<u64> {
    // `parse` would accept a sign.
    let only_digits = text.bytes().all(|byte| byte.is_ascii_digit());
    let number = if only_digits { text.parse().ok() } else { None };
    number.filter(|number| *number < ID_BOUND)
}
