//! Decides which tables print their note on CPU steal.
//!
//! Many outputs drop columns of a table, so the rule looks at the columns that remain.

use super::{Table, TableId, Text};

impl Table {
    /// Returns the note on CPU steal, if the table shows the p99 or a higher percentile of a load.
    pub(crate) fn steal_note(&self) -> Option<Text> {
        let phrase = self.steal.as_ref()?;
        let shows_tail = match self.id() {
            // Their times are the staleness of followers, and elections after the load.
            Some(TableId::Consistency | TableId::Elections) => false,
            // Its rows name the metrics.
            Some(TableId::Versions) => true,
            _ => self.columns.iter().any(|column| is_tail(&column.key)),
        };
        shows_tail.then(|| Text::plain(format!("{phrase}.")))
    }
}

/// Whether a column's key names a tail latency, as `service_p999_ms` and `p99_ratio` do.
fn is_tail(key: &str) -> bool {
    key.contains("max_ms") || key.split('_').any(|word| word.starts_with("p99"))
}
