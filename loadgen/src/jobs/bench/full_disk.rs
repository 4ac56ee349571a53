//! Finds out whether a run has filled the replicas' disk, and says how to go on.

use std::path::Path;
use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::node::DiskTrouble;
use telegraft_formats::systems::Promise;
use telegraft_generator::audit::Verdict;

use super::runner::passed_or_skipped;
use crate::jobs::run::{Audited, Run, sum_of_kinds, too_many_errors};
use crate::scrape::DISK_FULLS;

/// The time limit for a replica's metrics. The load is over, so a replica that runs responds at once.
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether a full disk of a replica at `urls` has spoilt the run. With retention, a replica frees its
/// disk by itself. So a disk that has space again matters only if the run has too many errors, or if
/// its audit did not pass.
pub(super) async fn has_disturbed(run: &Run, audited: &Audited, urls: &[String]) -> bool {
    let all = sum_of_kinds(&audited.measured.collected.total);
    let has_passed_audit = passed_or_skipped(&audited.audit);
    let has_succeeded = all.missed() == 0 && has_passed_audit;
    let has_metrics = run.settings().system.promises().has(Promise::Metrics);
    if has_succeeded || !has_metrics || run.stop.is_stopped() {
        return false;
    }
    let is_invalid = !has_passed_audit || too_many_errors(run.workload(), &all).is_some();
    let client = ReplicaClient::new(METRICS_TIMEOUT);
    for url in urls {
        if let Ok(Some(count)) = client.metric(url, DISK_FULLS).await
            && count > 0.0
            && (is_invalid || is_still_full(&client, url).await)
        {
            return true;
        }
    }
    false
}

async fn is_still_full(client: &ReplicaClient, url: &str) -> bool {
    let status = client.status(url).await;
    let error = status.ok().and_then(|status| status.error);
    error.is_some_and(|error| error.contains(&DiskTrouble::Full.to_string()))
}

/// Returns the note on a run that has filled the disk. `kept_data` is the directory of the replicas'
/// data, if it was kept.
pub(super) fn note(run_id: &str, audit: &Verdict, kept_data: Option<&Path>) -> String {
    let mut note =
        format!("⚠ {run_id} is invalid: the disk is full, so no further run was started.");
    // ⚠ The data of a violation is evidence, so nothing advises removing it.
    if let Some(directory) = kept_data
        && !matches!(audit, Verdict::Violated(_))
    {
        note += &format!(
            " Nothing was deleted.\n  Remove the replicas' data: {}",
            directory.display()
        );
    }
    note + "\n  This run needs more space. Free more before you measure it again. Or start again with another --out, and less \
            load or a shorter --duration."
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_names_the_full_disk_but_keeps_its_evidence() {
        let data = Some(Path::new("out/data/run"));
        let violated = note("run", &Verdict::Violated(Default::default()), data);
        assert!(violated.contains("the disk is full"), "{violated}");
        assert!(!violated.contains("Remove"), "{violated}");
        let skipped = note("run", &Verdict::Skipped, data);
        assert!(skipped.contains("Remove the replicas' data: out/data/run\n"));
    }
}
