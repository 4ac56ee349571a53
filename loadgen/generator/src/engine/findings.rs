//! Collects the violations that clients and the audit find. All are counted, and the first ones are
//! kept as text.

use serde::{Deserialize, Serialize};

/// The number of findings that are kept as text.
const MAX_EXAMPLES: usize = 5;

/// Findings of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Findings<T = String> {
    count: u64,
    examples: Vec<T>,
}

impl<T> Findings<T> {
    /// Adds a finding. `text` is called only if the text is kept.
    pub fn add(&mut self, text: impl FnOnce() -> T) {
        self.count += 1;
        if self.examples.len() < MAX_EXAMPLES {
            self.examples.push(text());
        }
    }

    /// Adds the findings of `other`.
    pub fn merge(&mut self, other: Findings<T>) {
        self.count += other.count;
        let free = MAX_EXAMPLES.saturating_sub(self.examples.len());
        self.examples.extend(other.examples.into_iter().take(free));
    }

    /// Whether there are no findings.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The number of findings.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The texts of the first findings.
    pub fn examples(&self) -> &[T] {
        &self.examples
    }
}
