//! The directories and files of a run, and the options of its cluster.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use telegraft_cluster::local::LocalOptions;
use telegraft_cluster::node::Retention;

use super::plan::Plan;
use super::{StressError, config};
use crate::jobs::{create_data_dir, new_nonce, result_dir, system_files};
use crate::results::{ResultDir, ResultsError};

/// How long a fresh cluster may take to start and elect a leader.
const READY: Duration = Duration::from_secs(30);

/// The directories and files of a run.
pub(super) struct RunFiles {
    pub(super) run_id: String,
    pub(super) nonce: String,
    pub(super) results: ResultDir,
    pub(super) data_dir: PathBuf,
    pub(super) history: PathBuf,
}

/// Creates the result directory and writes the files that are known before the run.
pub(super) fn prepare(plan: &Plan) -> Result<RunFiles, StressError> {
    let results = result_dir(plan.job.out.as_deref(), "stress")?;
    let data_dir = create_data_dir(&results)?;
    let nonce = new_nonce()?;
    system_files::copy(&[plan.system], &results)?;
    results.write_suite(&config::text(plan, &nonce))?;
    let run_id = format!(
        "{}-{}-stress-s{}",
        plan.system, plan.job.replicas, plan.seed
    );
    for name in ["history", "verdict"] {
        let path = results.path().join(name);
        fs::create_dir(&path).map_err(ResultsError::io("make", &path))?;
    }
    Ok(RunFiles {
        history: results
            .path()
            .join("history")
            .join(format!("{run_id}.jsonl")),
        run_id,
        nonce,
        results,
        data_dir,
    })
}

/// Returns the options of the run's cluster.
pub(super) fn options(plan: &Plan, data_dir: &Path) -> LocalOptions {
    let mut options = LocalOptions {
        replicas: plan.job.replicas,
        mailbox: plan.job.mailbox,
        ready_timeout: READY,
        links: plan.links(),
        disk: plan.disk(),
        segment_bytes: Some(plan.segment_bytes()),
        retention: Retention {
            messages: plan.retain_messages,
            bytes: None,
        },
        ..LocalOptions::new(&plan.job.binary, data_dir)
    };
    plan.system.driver().configure(&mut options, None);
    options
}
