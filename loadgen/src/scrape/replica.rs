//! The requests to one replica, and the row from two of its responses.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::NodeStatus;
use telegraft_formats::results::{ClusterRow, ReplicaRole, SCHEMA_VERSION};
use tokio::time::{Instant, sleep};

use super::metrics::Metrics;

/// The longest accepted response in bytes. `/metrics` has about ten thousand.
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// The pause before a refused request is sent again.
const RETRY_DELAY: Duration = Duration::from_millis(5);

/// Responses that arrive within this time count as simultaneous.
const SIMULTANEOUS: Duration = Duration::from_millis(50);

/// A replica's response to a status request.
#[derive(Clone, Debug)]
pub(super) struct State {
    /// When the response arrived.
    at: Instant,
    role: ReplicaRole,
    pub(super) status: NodeStatus,
}

/// A replica's state and its metrics.
#[derive(Clone, Debug)]
pub(super) struct Scrape {
    pub(super) state: State,
    /// When the metrics arrived.
    pub(super) at: Instant,
    pub(super) metrics: Metrics,
}

impl State {
    /// Asks a replica for its status.
    ///
    /// # Errors
    /// The request failed, or the response is unusable. The text is only logged.
    pub(super) async fn take(client: ReplicaClient, url: String) -> Result<State, String> {
        let failed = |error| format!("{url}: {error}");
        // A replica whose mailbox is full refuses this request too. The caller limits the time.
        let status = loop {
            match client.status(&url).await {
                Err(error)
                    if error
                        .problem()
                        .is_some_and(|problem| problem.name() == "overloaded") =>
                {
                    sleep(RETRY_DELAY).await
                }
                response => break response.map_err(failed)?,
            }
        };
        let at = Instant::now();
        // `unreachable` is a word of the result files, and no replica reports it.
        let role = match status.role.parse::<ReplicaRole>() {
            Ok(role) if role != ReplicaRole::Unreachable => role,
            _ => return Err(format!("{url}: {:?} is not a role", status.role)),
        };
        Ok(State { at, role, status })
    }

    /// Returns how many entries this replica lacked when it responded, compared with the newest
    /// leader's log, or else with the longest. A later response may have entries that did not exist
    /// yet.
    pub(super) fn lag_entries(&self, all: &[Option<State>]) -> u64 {
        let reference = all
            .iter()
            .flatten()
            .filter(|other| other.at <= self.at + SIMULTANEOUS)
            .max_by_key(|other| (other.led_term(), other.status.last_index))
            .unwrap_or(self);
        reference
            .status
            .last_index
            .saturating_sub(self.status.last_index)
    }

    fn led_term(&self) -> Option<u64> {
        (self.role == ReplicaRole::Leader).then_some(self.status.term)
    }

    pub(super) fn write_indexes(&self, row: &mut ClusterRow) {
        row.commit_index = Some(self.status.commit_index);
        row.applied_index = Some(self.status.applied_index);
        row.last_index = Some(self.status.last_index);
    }
}

impl Scrape {
    /// Asks a replica for its status and then for its metrics.
    ///
    /// # Errors
    /// A request failed, or a response is unusable. The text is only logged.
    pub(super) async fn take(client: ReplicaClient, url: String) -> Result<Scrape, String> {
        let state = State::take(client.clone(), url.clone()).await?;
        let metrics = client.get(&url, "/metrics").await;
        let metrics = metrics.map_err(|error| format!("{url}: {error}"))?;
        if metrics.len() > MAX_RESPONSE_BYTES {
            return Err(format!(
                "{url}: more than {MAX_RESPONSE_BYTES} bytes of metrics"
            ));
        }
        Ok(Scrape {
            state,
            at: Instant::now(),
            metrics: Metrics::parse(&String::from_utf8_lossy(&metrics)),
        })
    }

    /// Returns the row of the time from the scrape `earlier` to this one, without a lag.
    pub(super) fn row(&self, run_id: &str, second: u32, earlier: Option<&Scrape>) -> ClusterRow {
        let mut row = ClusterRow {
            replica: self.state.status.id,
            role: self.state.role.into(),
            term: Some(self.state.status.term),
            anon_bytes: self.metrics.anon_bytes,
            ..unreachable_row(run_id, second)
        };
        self.state.write_indexes(&mut row);
        let Some(earlier) = earlier else {
            return row;
        };
        let now = &self.metrics;
        let before = &earlier.metrics;
        let seconds = self.at.duration_since(earlier.at).as_secs_f64();
        if seconds <= 0.0 || now.are_of_new_process(before) {
            return row;
        }
        let rate = |now: Option<f64>, before: Option<f64>| Some((now? - before?) / seconds);
        row.cpu_cores = rate(now.cpu_s, before.cpu_s).map(|cores| rounded(cores, 1e6));
        row.log_bytes_per_s = rate(now.log_bytes, before.log_bytes).map(|rate| rounded(rate, 1e1));
        row.fdatasyncs_per_s = rate(now.syncs, before.syncs).map(|rate| rounded(rate, 1e3));
        let percentiles = |stage: usize| {
            let delta = match (&now.stages[stage], &before.stages[stage]) {
                (Some(now), Some(before)) => now.since(before),
                _ => None,
            };
            [0.5, 0.99].map(|q| delta.as_ref()?.quantile(q).map(microseconds))
        };
        [row.queue_p50_us, row.queue_p99_us] = percentiles(0);
        [row.log_write_p50_us, row.log_write_p99_us] = percentiles(1);
        [row.commit_p50_us, row.commit_p99_us] = percentiles(2);
        [row.apply_p50_us, row.apply_p99_us] = percentiles(3);
        let [depth, batch, heartbeat] =
            [0, 1, 2].map(|nth| now.actor[nth].as_ref()?.since(before.actor[nth].as_ref()?));
        if let Some(depth) = depth {
            row.mailbox_depth_p99 = depth.quantile(0.99).map(|depth| depth.round() as u64);
            let refused = now.refusals_since(before).map(|(_, count)| count as f64);
            // An empty sum of floats would be -0.
            let refused = refused.fold(0.0, |sum, count| sum + count);
            row.refusals_per_s = Some(rounded(refused / seconds, 1e3));
        }
        let wake_ups = batch.as_ref().map(|batch| batch.count() / seconds);
        row.batch_mean = batch
            .and_then(|batch| batch.mean())
            .map(|mean| rounded(mean, 1e2));
        row.heartbeat_p99_us = heartbeat
            .and_then(|delay| delay.quantile(0.99))
            .map(microseconds);
        let messages = rate(now.raft_messages, before.raft_messages);
        row.raft_messages_per_s = messages.map(|rate| rounded(rate, 1e3));
        row.elapsed_s = Some(rounded(seconds, 1e6));
        row.wake_ups_per_s = wake_ups.map(|rate| rounded(rate, 1e3));
        row
    }
}

/// Returns the row of a replica that did not answer. The caller sets its id.
pub(super) fn unreachable_row(run_id: &str, second: u32) -> ClusterRow {
    ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        second,
        role: ReplicaRole::Unreachable.into(),
        ..ClusterRow::default()
    }
}

/// Rounds a measurement to a multiple of 1 / `steps`, because further digits are noise.
pub(super) fn rounded(value: f64, steps: f64) -> f64 {
    (value * steps).round() / steps
}

pub(super) fn microseconds(seconds: f64) -> u64 {
    // The cast saturates, and no histogram has a negative bound.
    (seconds * 1e6).round() as u64
}
