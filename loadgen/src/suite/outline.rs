//! The list of a suite's runs, for people who want to know how long it takes.

use std::fmt::Write as _;

use super::{Suite, SuiteError, printable};
use crate::values::rounded_duration_text;

/// Lists the configurations of a suite in the order of their runs, and the total time under load.
///
/// # Errors
/// As for [`Suite::configurations`].
pub fn outline(suite: &Suite) -> Result<String, SuiteError> {
    let configurations = suite.configurations()?;
    let mut text = format!("{}\n", suite.name);
    if !suite.description.is_empty() {
        let description = printable(suite.description.trim_end());
        text += &format!("  {}.\n", description.trim_end_matches('.'));
    }
    text += "\nIn turn, trial by trial\n";
    let widths = configurations.iter().map(|each| each.name.len());
    let width = widths.max().unwrap_or(0);
    for each in &configurations {
        let times = match each.trials {
            1 => "once".to_owned(),
            trials => format!("{trials} times"),
        };
        writeln!(text, "  {:<width$}  {times}", each.name)
            .expect("writing to a string cannot fail");
    }
    let runs: u32 = configurations.iter().map(|each| each.trials).sum();
    let each = suite.warmup + suite.duration;
    let load = each.saturating_mul(runs);
    let load = match load.as_secs() {
        seconds if seconds >= 120 => format!("{} min", seconds.div_ceil(60)),
        _ => rounded_duration_text(load),
    };
    let s = if runs == 1 { "" } else { "s" };
    text += &format!(
        "\n{runs} run{s} of {} + {}: {load} of load, and a second or two around each.\n",
        rounded_duration_text(suite.warmup),
        rounded_duration_text(suite.duration)
    );
    Ok(text)
}
