//! Lets one cluster of a user's program serve several runs, because a JVM takes longer to warm up
//! than to measure.
//!
//! - Only runs of one trial share a cluster, so the trials stay independent.
//! - A closed loop preheats the cluster. That load is audited too, and its findings count for the
//!   first run.
//! - Each load has a nonce and rooms of its own, so its audit is as exact as on a fresh cluster.
//! - Later runs see a longer log. So every second trial runs in reverse order, and a pair of trials
//!   cancels a linear drift.
//! - ⚠ Runs with faults or elections have fresh clusters. A run that cannot be made, or whose audit
//!   fails, ends its cluster.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use telegraft_formats::suite::{JobOptions, Suite};
use telegraft_formats::workload::Workload;
use telegraft_formats::workload::units::rounded_duration_text;
use telegraft_generator::audit::Verdict;
use telegraft_generator::driver::telegraft::inspector::Inspector;
use tokio::time::{sleep, timeout};

use super::runner::{Runner, link_delay, passed_or_skipped};
use crate::check::interface::stall::index_if_caught_up;
use crate::jobs::run::{
    Audited, PlannedRun, Run, RunError, RunResult, SharedClusterRun, as_closed_loop,
};
use crate::jobs::{JobError, Progress, new_nonce};
use crate::launch::Launcher;

/// The shortest warm-up of a run on a preheated cluster. It covers the new connections, and code
/// that the preheat has not used.
const MIN_WARMUP: Duration = Duration::from_secs(1);
/// How long the followers may take to catch up with one load, before the next begins.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
/// The polling interval while the followers catch up.
const POLL: Duration = Duration::from_millis(20);

/// Lets the suite reuse the clusters of the user's programs.
pub(super) fn enable(suite: &mut Suite, options: &mut JobOptions, preheat: Duration) {
    options.preheat = Some(preheat);
    // All runs of a cluster need the same number of trials.
    suite.short = None;
    suite.warmup = suite.warmup.max(MIN_WARMUP);
}

pub(super) fn describe(preheat: Duration) -> String {
    format!(
        "In each trial, the runs without faults share one cluster per size, warmed up for {}.\n",
        rounded_duration_text(preheat)
    )
}

/// Whether a run may have a cluster that other runs use too.
pub(super) fn can_share(run: &PlannedRun) -> bool {
    let settings = &run.settings;
    let has_faults =
        !settings.workload.faults.is_empty() || settings.extra_settings.elections() > 0;
    settings.system.file().is_some() && !has_faults && run.replay.is_none()
}

/// Whether two runs need the same cluster. Proxies can change their delay, and no other setting
/// reaches a user's program.
fn share_cluster(one: &PlannedRun, other: &PlannedRun) -> bool {
    can_share(one)
        && can_share(other)
        && one.trial == other.trial
        && one.settings.system == other.settings.system
        && one.settings.replicas == other.settings.replicas
        && one.delay_by() == other.delay_by()
}

/// With a preheat, groups the runs by cluster. Their order rotates between trials, as in
/// `interleave`. The first trial keeps the order of `all` runs, because a report's main result is
/// that of the first workload.
pub(super) fn order<'a>(
    runs: Vec<&'a PlannedRun>,
    all: &[PlannedRun],
    preheat: Option<Duration>,
) -> Vec<&'a PlannedRun> {
    if preheat.is_none() {
        return runs;
    }
    let mut clusters: Vec<Vec<&PlannedRun>> = Vec::new();
    for run in runs {
        match clusters
            .iter_mut()
            .find(|cluster| share_cluster(cluster[0], run))
        {
            Some(cluster) => cluster.push(run),
            None => clusters.push(vec![run]),
        }
    }
    for cluster in &mut clusters {
        let trial = cluster[0].trial as usize;
        let count = cluster.len();
        cluster.sort_by_cached_key(|run| {
            all.iter()
                .position(|other| other.settings.name == run.settings.name)
        });
        cluster.rotate_left((trial - 1) / 2 % count);
        if trial.is_multiple_of(2) {
            cluster.reverse();
        }
    }
    clusters.concat()
}

/// Returns the preheat, if the `nth` of these ordered runs is the first on a shared cluster.
pub(super) fn preheat_before(
    runs: &[&PlannedRun],
    nth: usize,
    preheat: Option<Duration>,
) -> Option<Duration> {
    let reuses_previous_cluster = nth > 0 && share_cluster(runs[nth - 1], runs[nth]);
    if can_share(runs[nth]) && !reuses_previous_cluster {
        preheat
    } else {
        None
    }
}

/// Returns the runs whose id may be the name of a killed cluster's directory. A shared cluster has
/// the id of its first run, which may be finished. ⚠ If one of its runs has `failed` its audit, the
/// directory may be kept data, and must stay.
pub(super) fn runs_on_killed_clusters<'a>(
    all: &'a [PlannedRun],
    missing: &BTreeSet<String>,
    failed: &BTreeSet<String>,
) -> Vec<&'a PlannedRun> {
    let shares_with = |run: &PlannedRun, ids: &BTreeSet<String>| {
        all.iter()
            .any(|other| share_cluster(run, other) && ids.contains(&other.id))
    };
    let is_killed = |run: &&PlannedRun| shares_with(run, missing) && !shares_with(run, failed);
    all.iter().filter(is_killed).collect()
}

/// Makes the runs that share clusters, and holds the cluster between two of them.
pub(super) struct Reuse {
    preheat: Duration,
    /// The load of the preheat.
    workload: Workload,
    idle: Option<SharedCluster>,
}

/// A cluster that serves several runs.
struct SharedCluster {
    launcher: Box<dyn Launcher>,
    data_dir: PathBuf,
    /// The position of the next load among those that share the cluster.
    next: SharedClusterRun,
}

impl Reuse {
    /// Takes all runs of the suite, so that a resume preheats with the same workload. Returns
    /// `None` if none shares its cluster.
    pub(super) fn new(all: &[PlannedRun], preheat: Option<Duration>) -> Option<Reuse> {
        let first = all.iter().find(|run| can_share(run))?;
        Some(Reuse {
            preheat: preheat?,
            workload: Workload {
                listening: None,
                ..as_closed_loop(&first.settings.workload)
            },
            idle: None,
        })
    }

    /// Makes the first of the ordered runs that are `remaining`, as [`Runner::run`] does.
    pub(super) async fn run(
        &mut self,
        runner: &Runner,
        remaining: &[&PlannedRun],
        progress: &mut Progress,
    ) -> Result<Option<RunResult>, JobError> {
        let planned = remaining[0];
        let has_next = remaining
            .get(1)
            .is_some_and(|next| share_cluster(planned, next));
        let mut cluster = match self.idle.take() {
            Some(cluster) => cluster,
            None => match self.start(runner, planned, progress).await? {
                Some(cluster) => cluster,
                None => return Ok(None),
            },
        };
        let mut preheat = None;
        if cluster.next.nth == 0 {
            let mut closed_loop = planned.clone();
            closed_loop.settings.workload = self.workload.clone();
            preheat = Some(cluster.next_run(runner, closed_loop)?);
        }
        let run = cluster.next_run(runner, planned.clone())?;
        let mut preheat_verdict = Verdict::Skipped;
        let measuring = async {
            if let Some(preheat) = preheat {
                progress.stage("preheating the cluster");
                preheat_verdict = preheat.preheat_cluster(self.preheat).await?;
            }
            run.stop.unless_stopped(cluster.catch_up()).await;
            if let Some(delay) = link_delay(planned) {
                cluster.launcher.set_all_links(delay)?;
            }
            runner.measure(&run, &mut *cluster.launcher, progress).await
        };
        let outcome = Box::pin(measuring).await;
        match with_preheat_verdict(outcome, preheat_verdict) {
            Ok(Some(audited))
                if has_next
                    && matches!(audited.audit, Verdict::Ok { .. })
                    && !run.stop.is_stopped() =>
            {
                cluster.next.flushes_per_write = audited.facts.flushes_per_write;
                let result = runner
                    .conclude_and_keep(&run, audited, &*cluster.launcher, progress)
                    .await?;
                self.idle = Some(cluster);
                Ok(Some(result))
            }
            audited => {
                runner
                    .stop_and_conclude(&run, audited, cluster.launcher, &cluster.data_dir, progress)
                    .await
            }
        }
    }

    /// Starts the cluster that begins with this run. Returns `None` if the start was interrupted.
    async fn start(
        &self,
        runner: &Runner,
        first: &PlannedRun,
        progress: &Progress,
    ) -> Result<Option<SharedCluster>, JobError> {
        let next = SharedClusterRun {
            preheat: self.preheat,
            ..SharedClusterRun::default()
        };
        let first = PlannedRun {
            shared_cluster: Some(next),
            ..first.clone()
        };
        let data_dir = runner.data_dir(&first);
        let launcher = runner.start(&first, &data_dir, progress).await?;
        Ok(launcher.map(|launcher| SharedCluster {
            launcher,
            data_dir,
            next,
        }))
    }
}

impl Drop for Reuse {
    /// Removes a cluster whose next run never came.
    fn drop(&mut self) {
        if let Some(cluster) = self.idle.take() {
            drop(cluster.launcher);
            let _ = fs::remove_dir_all(cluster.data_dir);
        }
    }
}

/// Adds the verdict on the preheat to the outcome of the first run. ⚠ A violation counts even if
/// that run has no results.
fn with_preheat_verdict(
    outcome: Result<Option<Audited>, RunError>,
    preheat: Verdict,
) -> Result<Option<Audited>, RunError> {
    match (outcome, preheat) {
        (Ok(Some(mut audited)), preheat) => {
            if !passed_or_skipped(&preheat) && !matches!(audited.audit, Verdict::Violated(_)) {
                audited.audit = preheat;
            }
            Ok(Some(audited))
        }
        (_, Verdict::Violated(findings)) => Err(RunError::WrongInPreheat(findings)),
        (outcome, _) => outcome,
    }
}

impl SharedCluster {
    /// Builds the next run on this cluster, with rooms and a nonce of its own.
    fn next_run(&mut self, runner: &Runner, mut planned: PlannedRun) -> Result<Run, JobError> {
        planned.shared_cluster = Some(self.next);
        let scenario = planned.scenario().map_err(JobError::in_run(&planned.id))?;
        self.next.nth += 1;
        // The fsync check uses one more room.
        self.next.used_rooms += scenario.people().rooms() as u64 + 1;
        let mut run = runner.build_run(&*self.launcher, &planned, scenario);
        run.options.nonce = new_nonce()?;
        Ok(run)
    }

    /// Waits until all replicas have applied the whole log, so that the rest of one load does not
    /// slow the next.
    async fn catch_up(&self) {
        let urls = self.launcher.urls();
        let inspector = Inspector::new(&urls);
        let waiting = async {
            while index_if_caught_up(&inspector.statuses().await, urls.len()).is_none() {
                sleep(POLL).await;
            }
        };
        // A follower that stays behind would do so on a fresh cluster too, so the run goes on.
        let _ = timeout(CATCH_UP_TIMEOUT, waiting).await;
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::suite::{self, Overrides};

    use super::*;
    use crate::jobs::bench::plan::runs_of;

    #[test]
    fn a_trial_of_the_exam_has_four_shared_clusters_and_none_has_a_fault_or_another_system() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("mine.toml");
        std::fs::write(&path, "name = 'mine'\ncommand = ['false', '{listen}']").unwrap();
        let overrides = Overrides {
            systems: Some(vec![
                suite::load_system(&path).unwrap(),
                "telegraft".parse().unwrap(),
            ]),
            trials: Some(3),
            ..Overrides::default()
        };
        let (all, _) = runs_of(&suite::open("exam", &overrides).unwrap().suite).unwrap();
        let runs = order(all.iter().collect(), &all, Some(Duration::from_secs(1)));
        assert_eq!(runs.len(), all.len());
        let shared: Vec<_> = runs
            .chunk_by(|a, b| share_cluster(a, b))
            .filter(|cluster| cluster.len() > 1)
            .collect();
        assert_eq!(shared.len(), 4 * 3);
        for run in shared.concat() {
            assert!(
                run.id.starts_with("mine-")
                    && !run.id.contains("failover")
                    && !run.id.contains("elections")
            );
        }
        assert_eq!(shared[0][0].id, "mine-1-write-heavy-t1");
        let ids = |run: &PlannedRun| BTreeSet::from([run.id.clone()]);
        let failed = ids(shared[0][1]);
        let missing = ids(shared[0][2]);
        let killed = runs_on_killed_clusters(&all, &missing, &BTreeSet::new());
        assert_eq!(killed.len(), shared[0].len());
        assert_eq!(killed[0].id, shared[0][0].id);
        assert!(runs_on_killed_clusters(&all, &missing, &failed).is_empty());
        let names = |runs: &[&PlannedRun]| -> Vec<String> {
            runs.iter().map(|run| run.settings.name.clone()).collect()
        };
        let mut backwards = names(shared[0]);
        backwards.reverse();
        assert!(
            shared
                .iter()
                .any(|cluster| cluster[0].trial == 2 && names(cluster) == backwards)
        );
    }
}
