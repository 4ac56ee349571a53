//! Says that the order by time has changed which sides of a trend are compared.

use std::path::PathBuf;

use crate::compare::comparison::Comparison;
use crate::number::Number;
use crate::report::query::command::shell_word;
use crate::stats::NOISE;

/// A warning, and the command that it introduces.
pub(super) struct OrderWarning {
    pub(super) text: String,
    pub(super) command: String,
}

impl Comparison {
    /// Returns `None` if the trend compares the last argument with the first.
    pub(super) fn order_warning(&self) -> Option<OrderWarning> {
        let sides = &self.trend.as_ref()?.sides;
        let last_index = sides.len() - 1;
        if sides[0].argument == 0 && sides[last_index].argument == last_index {
            return None;
        }
        let first = sides.iter().min_by_key(|side| side.argument)?;
        let last = sides.iter().max_by_key(|side| side.argument)?;
        let [baseline, latest] = &self.short_names;
        let text = format!(
            "A trend is sorted by the time of measurement, so this compares {latest} with the \
             baseline {baseline}. To compare {} with {}, in the order given, run:",
            last.short_name, first.short_name
        );
        let mut command = format!(
            "telegraft compare {} {}",
            argument(&first.paths),
            argument(&last.paths)
        );
        let limit = self.regressions.as_ref().map(|check| check.limit);
        // A check lowers the noise threshold to its limit.
        if self.noise != NOISE.min(limit.unwrap_or(NOISE)) {
            command += &percent_option("noise", self.noise);
        }
        if let Some(limit) = limit {
            command += &percent_option("fail-on-regression", limit);
        }
        Some(OrderWarning { text, command })
    }
}

/// Joins the paths of one side into a word for a shell.
fn argument(paths: &[PathBuf]) -> String {
    let names: Vec<_> = paths.iter().map(|path| path.to_string_lossy()).collect();
    let mut joined = names.join(",");
    if joined.starts_with('-') {
        joined.insert_str(0, "./");
    }
    shell_word(&joined)
}

fn percent_option(name: &str, fraction: f64) -> String {
    format!(" --{name} {}%", Number::setting(fraction * 100.0).rounded())
}
