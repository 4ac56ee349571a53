//! A suite's `precision`: the target half-width of its confidence intervals.

/// The most rounds of trials for `--precision`, unless the suite plans more. A very busy machine
/// needed 170 for ±5 %.
pub const MOST_ROUNDS: u32 = 200;

/// Returns the precision that the `suite.toml` of a result directory asks for.
pub fn precision_of(suite: &str) -> Option<f64> {
    let table: toml::Table = toml::from_str(suite).ok()?;
    table.get("precision")?.as_float()
}
