//! `environment-2.json`, `hosts-2.json` and so on: the machine, the build or the hosts changed when
//! the suite was resumed.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::directory::ResultDir;
use super::environment::Environment;
use super::error::ResultsError;

/// The machine and the build that measured some of a suite's runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LaterEnvironment {
    /// The same fields as in `environment.json`.
    #[serde(flatten)]
    pub environment: Environment,
    /// The runs that were missing when the suite was resumed. They were measured in this
    /// environment, except those that the next `environment-<n>.json` lists too.
    pub runs: Vec<String>,
}

impl ResultDir {
    /// Writes the next `environment-<n>.json`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add_environment(&self, environment: &LaterEnvironment) -> Result<(), ResultsError> {
        self.write_next_numbered("environment", environment)
    }

    /// Reads all `environment-<n>.json` in order.
    ///
    /// # Errors
    /// A file cannot be read, cannot be parsed, or has a later format version.
    pub fn read_later_environments(&self) -> Result<Vec<LaterEnvironment>, ResultsError> {
        self.read_later("environment")
    }

    /// Writes the next `<stem>-<n>.json`.
    pub(super) fn write_next_numbered(
        &self,
        stem: &str,
        json: &impl Serialize,
    ) -> Result<(), ResultsError> {
        let file = numbered_file_names(stem).find(|file| !self.path().join(file).exists());
        let file = file.expect("a directory has fewer files than there are numbers");
        self.write_json(&file, json)
    }

    /// Reads all `<stem>-<n>.json` in order.
    pub fn read_later<T: DeserializeOwned>(&self, stem: &str) -> Result<Vec<T>, ResultsError> {
        numbered_file_names(stem)
            .take_while(|file| self.path().join(file).exists())
            .map(|file| self.read_json(&file))
            .collect()
    }
}

fn numbered_file_names(stem: &str) -> impl Iterator<Item = String> {
    (2_u32..).map(move |n| format!("{stem}-{n}.json"))
}
