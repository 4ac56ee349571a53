//! The keys of columns, which end with their unit.

/// The unit suffixes of keys. The first match wins, so `_per_s` must come before `_s`.
const UNITS: [&str; 15] = [
    "_mb_per_s",
    "_per_cpu_s",
    "_mib_per_s",
    "_per_s",
    "_cores",
    "_percent",
    "_mib",
    "_kib",
    "_bytes",
    "_min",
    "_ms",
    "_us",
    "_ns",
    "_s",
    "_b",
];

/// Inserts a word, such as `low`, before the unit of a key.
pub(crate) fn key_with(key: &str, word: &str) -> String {
    let unit = UNITS.iter().find(|unit| key.ends_with(*unit));
    let unit = unit.copied().unwrap_or("");
    format!("{}_{word}{unit}", key.trim_suffix(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unit_stays_at_the_end_of_a_key() {
        for (key, low) in [
            ("p99_95_ms", "p99_95_low_ms"),
            ("typical_95_per_s", "typical_95_low_per_s"),
            ("of_null_95", "of_null_95_low"),
            ("ops", "ops_low"),
            ("writes_mib_per_s", "writes_low_mib_per_s"),
        ] {
            assert_eq!(key_with(key, "low"), low);
        }
    }
}
