//! Notices if a user's program or the baseline changes during a job, or before its resume.
//! `docs/reference/rules.md` has the rules.
//!
//! | file | subject |
//! |---|---|
//! | `search.rs`, `mentions.rs` | which files belong to a program |
//! | `build.rs` | whether they have changed, and which of them the program writes itself |
//! | `writers.rs` | the files that the replicas have open for writing |

mod build;
mod mentions;
mod search;
mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

pub(super) use build::{Build, hash_content};
use telegraft_formats::systems::System;
use telegraft_formats::workload::printable;

use crate::threads::{blocking, lock};

/// What differs from the build of the earlier runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Code(PathBuf),
    /// Another file that the user has named.
    Data(PathBuf),
    /// A file of this system that the results cannot name.
    Unknown(String),
}

impl fmt::Display for Change {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Code(path) | Change::Data(path) => {
                let without_dots: PathBuf = path.components().collect();
                formatter.write_str(&printable(&without_dots.to_string_lossy()))
            }
            Change::Unknown(system) => write!(formatter, "the program of {system}"),
        }
    }
}

impl Change {
    pub(super) fn before(self, run_id: &str) -> ProgramChanged {
        ProgramChanged {
            change: self,
            run_id: run_id.to_owned(),
            has_run_begun: false,
        }
    }

    pub(super) fn during(self, run_id: &str) -> ProgramChanged {
        ProgramChanged {
            has_run_begun: true,
            ..self.before(run_id)
        }
    }
}

/// A user's program or the baseline is no longer the build with which the job began.
#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "stopped {} {run_id}, because {change} has changed, and two builds must not be mixed. {}\
     The finished runs are kept. To measure the new build, repeat the original command with another --out",
    if *has_run_begun { "during" } else { "before" },
    match change {
        Change::Data(_) => "If your program writes this file, let it write into {data_dir} instead. ",
        _ => "",
    }
)]
pub struct ProgramChanged {
    change: Change,
    run_id: String,
    has_run_begun: bool,
}

/// The builds that the clusters of a job must have. That of Telegraft is the baseline's.
#[derive(Clone, Debug, Default)]
pub(super) struct Builds(Arc<Mutex<BTreeMap<System, Build>>>);

impl Builds {
    /// Takes a step with the build of a user's program. Other systems pass every step.
    pub(super) async fn step(&self, system: System, step: Step) -> Result<(), Change> {
        let Some(file) = system.file() else {
            return Ok(());
        };
        let builds = Arc::clone(&self.0);
        blocking(move || {
            let mut builds = lock(&builds);
            let build = builds.entry(system);
            build.or_insert_with(|| Build::new(file)).step(step)
        })
        .await
    }

    /// Checks that the baseline is still this `build`.
    pub(super) async fn verify_baseline(&self, build: Build) -> Result<(), Change> {
        let builds = Arc::clone(&self.0);
        blocking(move || {
            let mut builds = lock(&builds);
            let build = builds.entry(System::Telegraft).or_insert(build);
            build.step(Step::Verify)
        })
        .await
    }

    pub(super) fn insert(&self, system: System, build: Build) {
        lock(&self.0).insert(system, build);
    }

    /// Returns the value of the column `program_hash`.
    pub(super) fn hash(&self, system: System) -> Option<u32> {
        lock(&self.0).get(&system)?.hash()
    }

    /// See [`Build::record`].
    pub(super) fn record(&self, system: System) -> Option<BTreeMap<String, String>> {
        lock(&self.0).get(&system)?.record()
    }
}

/// The moments of a job at which a program's files are examined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// A cluster is about to start. This step never fails, because the command may rebuild the
    /// program.
    BeforeStart { replicas: usize },
    /// The check of the responses has ended. This step never fails.
    AfterCheck,
    /// The hosts are about to get the files that the check has run with.
    BeforeUpload,
    /// A cluster serves. Fails if it has started with another build.
    AfterStart,
    /// A load has ended. Fails if it turns out that its cluster had started with another build.
    AfterLoad,
    /// Fails if a replica that starts now would have another build.
    Verify,
}
