//! The verdict on consistency, as a report's headline and as prose.

use crate::prose::capitalized;
use crate::report::document::Text;

/// What audits, stress runs or fault scenarios found.
pub(crate) struct ConsistencyVerdict {
    /// `None` if the checks do not decide it.
    pub(crate) consistent: Option<bool>,
    /// For example `Consistent: every replica kept …`.
    pub(crate) headline: Text,
    /// The same without labels and warning marks: `Every replica kept …`.
    pub(crate) prose: String,
}

impl ConsistencyVerdict {
    /// Puts a `label` with its punctuation, such as `Violated:`, before a finding. The headline is a
    /// warning unless the replicas were consistent.
    pub(crate) fn labelled(consistent: Option<bool>, label: &str, finding: &str) -> Self {
        let headline = format!("{label} {finding}");
        ConsistencyVerdict {
            consistent,
            headline: if consistent == Some(true) {
                Text::plain(headline)
            } else {
                Text::warning(headline)
            },
            prose: capitalized(finding),
        }
    }

    pub(crate) fn unlabelled(consistent: Option<bool>, sentence: Text) -> Self {
        ConsistencyVerdict {
            consistent,
            prose: sentence.clone().unmarked().content(),
            headline: sentence,
        }
    }

    /// Appends the sentences of `next`, and takes its outcome.
    pub(crate) fn then(self, next: Self) -> Self {
        ConsistencyVerdict {
            consistent: next.consistent,
            headline: Text::join(&[self.headline, next.headline]),
            prose: format!("{} {}", self.prose, next.prose),
        }
    }
}
