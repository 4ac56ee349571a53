//! `environment-2.json`, `environment-3.json` and so on: the machine or the build changed when the
//! suite was resumed.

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
    /// The runs that were missing when the suite was resumed. They were measured here, except those that
    /// the next file names too.
    pub runs: Vec<String>,
}

impl ResultDir {
    /// Writes the next `environment-<n>.json`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add_environment(&self, environment: &LaterEnvironment) -> Result<(), ResultsError> {
        let file = files().find(|file| !self.path().join(file).exists());
        let file = file.expect("a directory has fewer files than there are numbers");
        self.write_json(&file, environment)
    }

    /// Reads all `environment-<n>.json` in order.
    ///
    /// # Errors
    /// A file cannot be read, cannot be parsed, or has a later format version.
    pub fn read_later_environments(&self) -> Result<Vec<LaterEnvironment>, ResultsError> {
        files()
            .take_while(|file| self.path().join(file).exists())
            .map(|file| self.read_json(&file))
            .collect()
    }
}

fn files() -> impl Iterator<Item = String> {
    (2_u32..).map(|n| format!("environment-{n}.json"))
}
