//! Times as text, in UTC.

use std::time::SystemTime;

use jiff::Timestamp;

/// Returns a text like `2026-03-01T12:30:05Z` (RFC 3339).
pub fn rfc3339(moment: SystemTime) -> String {
    // The conversion fails only past the year 9999, which means that the clock is wrong.
    format!("{:.0}", Timestamp::try_from(moment).unwrap_or_default())
}

/// Returns a text like `20260301T123005Z`. File names that start with it sort by time.
pub fn compact(moment: SystemTime) -> String {
    rfc3339(moment).replace(['-', ':'], "")
}

/// Parses a time in RFC 3339. It must have a zone.
pub fn parse(text: &str) -> Option<SystemTime> {
    text.parse::<Timestamp>().ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn times_are_written_in_whole_seconds_and_read_with_a_zone() {
        let moment = UNIX_EPOCH + Duration::from_millis(1_709_210_096_789);
        assert_eq!(rfc3339(moment), "2024-02-29T12:34:56Z");
        assert_eq!(compact(moment), "20240229T123456Z");
        assert_eq!(parse("2024-02-29T12:34:56.789Z"), Some(moment));
        assert_eq!(parse("2024-02-29T13:34:56.789+01:00"), Some(moment));
        assert_eq!(parse("2024-02-29T12:34:56"), None);
    }
}
