//! The results of `stress --situations`.

use serde::Deserialize;

/// The outcome of a situation (a scripted fault scenario). The worst comes first.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, strum::Display,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "lowercase")]
pub(crate) enum SituationOutcome {
    /// The cluster violated a consistency guarantee.
    Violated,
    /// A replica crashed, or the cluster did not recover.
    Failed,
    #[strum(to_string = "not reached")]
    NotReached,
    Passed,
    Skipped,
    /// The run was interrupted, its file cannot be read, or a later version has written another
    /// word.
    #[default]
    #[serde(other)]
    Unknown,
}

/// One entry of `situations.json`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Situation {
    /// The index of its directory.
    #[serde(skip)]
    pub(crate) source: usize,
    /// The name of the tested system; empty if the file cannot be read.
    #[serde(skip)]
    pub(crate) system: String,
    /// When its run finished; `None` if it was interrupted, or of a version before 0.2.0.
    #[serde(skip)]
    pub(crate) ended_at: Option<String>,
    pub(crate) name: String,
    /// What happens in the situation.
    pub(crate) text: String,
    #[serde(rename = "standing")]
    pub(crate) outcome: SituationOutcome,
    /// Why the script did not come to its end.
    pub(crate) reason: Option<String>,
    pub(crate) violations: Vec<String>,
}

impl Situation {
    /// Describes the result. A snapshot situation passes without proof that a snapshot was sent.
    /// It is recognised by its name, because older files do not record this caveat.
    pub(crate) fn result(&self) -> String {
        match self.outcome {
            SituationOutcome::Passed if self.name.starts_with("snapshot-") => {
                "passed with no snapshot seen".to_owned()
            }
            standing => standing.to_string(),
        }
    }
}
