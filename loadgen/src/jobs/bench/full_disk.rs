//! Finds out whether a run has filled the replicas' disk, and says how to go on.

use std::path::Path;
use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_formats::systems::Promise;

use super::runner::passed_or_skipped;
use crate::jobs::run::{Audited, Run, sum_of_kinds};
use crate::scrape::DISK_FULLS;

/// The time limit for a replica's metrics. The load is over, so a replica that runs responds at once.
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether a replica at `urls` reports that its disk was full. A run in which all operations and the
/// audit succeeded had enough space: with retention, a replica frees its disk by itself.
pub(super) async fn has_disturbed(run: &Run, audited: &Audited, urls: &[String]) -> bool {
    let missed = sum_of_kinds(&audited.measured.collected.total).missed();
    let has_succeeded = missed == 0 && passed_or_skipped(&audited.audit);
    let has_metrics = run.settings().system.promises().has(Promise::Metrics);
    if has_succeeded || !has_metrics || run.stop.is_stopped() {
        return false;
    }
    let client = ReplicaClient::new(METRICS_TIMEOUT);
    for url in urls {
        if let Ok(Some(count)) = client.metric(url, DISK_FULLS).await
            && count > 0.0
        {
            return true;
        }
    }
    false
}

/// Returns the note on a run that has filled the disk with the data in `data_dir`.
pub(super) fn note(run_id: &str, data_dir: &Path) -> String {
    format!(
        "⚠ {run_id} is invalid: the disk is full, so no further run was started. Nothing was deleted.\n  \
         Remove the replicas' data: {}\n  \
         This run needs more space than that. Free more before you repeat or resume it, or start again with less load \
         or a shorter --duration.",
        data_dir.display()
    )
}
