//! The directories and files of a run, and the settings of its cluster.

use std::fs;
use std::path::PathBuf;

use telegraft_cluster::node::Retention;
use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::workload::Tls;

use super::plan::Plan;
use crate::launch::Spec;

pub(super) fn run_id(plan: &Plan) -> String {
    let system = plan.job.system;
    let replicas = plan.job.replicas;
    format!("{system}-{replicas}-stress-s{}", plan.seed)
}

pub(super) fn history(plan: &Plan, results: &ResultDir) -> PathBuf {
    let name = format!("history/{}.jsonl", run_id(plan));
    results.path().join(name)
}

/// Creates the directories of the run's files.
pub(super) fn create_directories(results: &ResultDir) -> Result<(), ResultsError> {
    for name in ["history", "verdict"] {
        let path = results.path().join(name);
        fs::create_dir_all(&path).map_err(ResultsError::io("make", &path))?;
    }
    Ok(())
}

/// Returns the settings of the run's cluster.
pub(super) fn spec(plan: &Plan) -> Spec {
    Spec {
        system: plan.job.system,
        replicas: plan.job.replicas,
        mailbox: plan.job.mailbox,
        tls: if plan.has_tls() { Tls::On } else { Tls::Off },
        links: plan.links(),
        disk_bytes: plan.disk_bytes(),
        segment_bytes: Some(plan.segment_bytes()),
        retention: Retention {
            messages: plan.job.retain_messages,
            bytes: None,
        },
        extra_settings: plan.job.extra_settings.clone(),
        ..Spec::default()
    }
}
