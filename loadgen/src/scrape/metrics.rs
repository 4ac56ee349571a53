//! The values that are used from a replica's `/metrics`.

use std::collections::BTreeMap;

use telegraft_generator::exposition::{Sample, samples};

use super::histogram::Histogram;

/// The stages' names in result files. The first four are labels of one metric.
pub(super) const STAGES: [&str; 5] = ["queue", "log_write", "commit", "apply", "log_sync"];
/// The labels of the first four stages, in the same order.
const LABELS: [&str; 4] = ["queue", "log_write", "replication", "apply"];
/// The index of the stage that has its own metric.
const LOG_SYNC: usize = 4;

/// The histograms of the consensus actor.
const ACTOR_HISTOGRAMS: [&str; 3] = [
    "telegraft_mailbox_depth",
    "telegraft_mailbox_batch",
    "telegraft_heartbeat_seconds",
];

/// The values of one scrape. A missing, negative or infinite value is none.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Metrics {
    pub(super) cpu_s: Option<f64>,
    pub(super) anon_bytes: Option<u64>,
    pub(super) log_bytes: Option<f64>,
    pub(super) syncs: Option<f64>,
    pub(super) raft_messages: Option<f64>,
    /// The last entry in the newest checkpoint.
    pub(super) checkpoint: Option<f64>,
    /// How long the newest checkpoint took to write, in seconds.
    pub(super) checkpoint_s: Option<f64>,
    /// In the order of [`STAGES`], in seconds.
    pub(super) stages: [Option<Histogram>; STAGES.len()],
    /// In the order of [`ACTOR_HISTOGRAMS`].
    pub(super) actor: [Option<Histogram>; ACTOR_HISTOGRAMS.len()],
    /// The requests that were refused by admission control, by their reason.
    refusals: BTreeMap<String, u64>,
}

impl Metrics {
    pub(super) fn parse(text: &str) -> Metrics {
        let mut metrics = Metrics::default();
        let mut buckets: [Vec<(f64, f64)>; STAGES.len() + ACTOR_HISTOGRAMS.len()] =
            Default::default();
        let mut sums = [None; STAGES.len() + ACTOR_HISTOGRAMS.len()];
        for sample in samples(text) {
            let value = if sample.value.is_finite() && sample.value >= 0.0 {
                Some(sample.value)
            } else {
                None
            };
            match sample.name {
                "process_cpu_seconds_total" => metrics.cpu_s = value,
                "process_resident_anonymous_bytes" => {
                    metrics.anon_bytes = value.map(|bytes| bytes as u64);
                }
                "telegraft_log_written_bytes_total" => metrics.log_bytes = value,
                "telegraft_log_syncs_total" => metrics.syncs = value,
                "telegraft_raft_messages_sent_total" => metrics.raft_messages = value,
                "telegraft_checkpoint_index" => metrics.checkpoint = value,
                "telegraft_checkpoint_seconds" => metrics.checkpoint_s = value,
                "telegraft_overloaded_total" => {
                    let reason = sample.label("reason").filter(|label| is_reason(label));
                    let reason = reason.unwrap_or("other").to_owned();
                    metrics.refusals.insert(reason, value.unwrap_or(0.0) as u64);
                }
                name => {
                    if let Some(nth) = histogram_index(name.strip_suffix("_bucket"), &sample) {
                        if let Some(bound) = sample.label("le").and_then(|le| le.parse().ok()) {
                            buckets[nth].push((bound, sample.value));
                        }
                    } else if let Some(nth) = histogram_index(name.strip_suffix("_sum"), &sample) {
                        sums[nth] = value;
                    }
                }
            }
        }
        let histograms = metrics.stages.iter_mut().chain(&mut metrics.actor);
        for ((slot, buckets), sum) in histograms.zip(buckets).zip(sums) {
            *slot = Histogram::from_buckets(buckets).map(|histogram| histogram.with_sum(sum));
        }
        metrics
    }

    /// Returns each reason for which requests were refused since `before`, with their number.
    pub(super) fn refusals_since(&self, before: &Metrics) -> impl Iterator<Item = (&str, u64)> {
        self.refusals.iter().filter_map(|(reason, now)| {
            let increase = now.saturating_sub(*before.refusals.get(reason).unwrap_or(&0));
            if increase > 0 {
                Some((reason.as_str(), increase))
            } else {
                None
            }
        })
    }

    /// Whether these are the metrics of a new process: some counter is lower than `before`. Then
    /// the differences of the other counters are meaningless too.
    pub(super) fn are_of_new_process(&self, before: &Metrics) -> bool {
        let has_decreased = |now: Option<f64>, before: Option<f64>| now < before && now.is_some();
        let count = |stage: &Option<Histogram>| stage.as_ref().map(Histogram::count);
        let mut stages = self.stages.iter().zip(&before.stages);
        has_decreased(self.cpu_s, before.cpu_s)
            || has_decreased(self.log_bytes, before.log_bytes)
            || has_decreased(self.syncs, before.syncs)
            || has_decreased(self.raft_messages, before.raft_messages)
            || stages.any(|(now, before)| has_decreased(count(now), count(before)))
    }
}

/// Whether a label is a short word that a result file can hold.
fn is_reason(label: &str) -> bool {
    (1..=32).contains(&label.len())
        && label
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte == b'-')
}

/// Returns the position of a sample's histogram. Those of the stages come first, then those of the
/// actor.
fn histogram_index(histogram: Option<&str>, sample: &Sample<'_>) -> Option<usize> {
    match histogram? {
        "telegraft_stage_seconds" => {
            let label = sample.label("stage")?;
            LABELS.iter().position(|known| *known == label)
        }
        "telegraft_log_sync_seconds" => Some(LOG_SYNC),
        name => Some(STAGES.len() + ACTOR_HISTOGRAMS.iter().position(|known| *known == name)?),
    }
}
