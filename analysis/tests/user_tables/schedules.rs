//! Logs of sweeps with known rates: each throughput is within 5 % of the truth, or it is marked.

use proptest::prelude::*;
use proptest::test_runner::{RngAlgorithm, RngSeed, TestRng};
use serde_json::Value;

use super::outcomes::{messages, write_log};
use super::throughput::{START_MS, TIME};
use crate::query::table;

/// A sweep over the number of replicas, written into one log.
#[derive(Clone, Debug)]
struct Schedule {
    /// The requests per second of each configuration.
    rates: Vec<u64>,
    trials: u64,
    trial_s: u64,
    /// The time after each trial.
    pause_ms: u64,
    /// Whether trials are interleaved. Otherwise each configuration is one block.
    is_in_rounds: bool,
    has_trial_column: bool,
    is_poisson: bool,
    has_whole_seconds: bool,
    is_shuffled: bool,
    seed: [u8; 32],
}

/// The log of a schedule.
struct Log {
    text: String,
    /// The requests of each configuration, divided by the scheduled time of its trials.
    true_rates: Vec<f64>,
}

prop_compose! {
    fn schedules()(
        rates in prop::collection::vec(20..80_u64, 1..=3),
        trials in 1..=4_u64,
        trial_s in 5..=25_u64,
        pause_ms in prop_oneof![Just(0), 3_000..50_000_u64, 61_000..4_000_000_u64],
        [is_in_rounds, has_trial_column, is_poisson, is_shuffled] in any::<[bool; 4]>(),
        has_whole_seconds in prop::bool::weighted(0.2),
        seed in any::<[u8; 32]>(),
    ) -> Schedule {
        Schedule {
            rates, trials, trial_s, pause_ms, is_in_rounds, has_trial_column, is_poisson,
            has_whole_seconds, is_shuffled, seed,
        }
    }
}

impl Schedule {
    /// Returns the configuration and the number of each trial, in order of time.
    fn order(&self) -> Vec<(usize, u64)> {
        let mut order = Vec::new();
        for configuration in 0..self.rates.len() {
            order.extend((0..self.trials).map(|trial| (configuration, trial)));
        }
        if self.is_in_rounds {
            order.sort_by_key(|(_, trial)| *trial);
        }
        order
    }

    /// Returns the starts of a trial's requests, in ms from its beginning.
    fn offsets_ms(&self, rate: u64, rng: &mut TestRng) -> Vec<u64> {
        let mut offsets = Vec::new();
        let mut seconds = 0.0;
        loop {
            let intervals = if self.is_poisson {
                -(1.0 - rng.random::<f64>()).ln()
            } else {
                1.0
            };
            seconds += intervals / rate as f64;
            if seconds >= self.trial_s as f64 {
                return offsets;
            }
            offsets.push((seconds * 1e3) as u64);
        }
    }

    fn log(&self) -> Log {
        let mut rng = TestRng::from_seed(RngAlgorithm::ChaCha, &self.seed);
        let mut rows = Vec::new();
        let mut true_rates = vec![0.0; self.rates.len()];
        let mut from_ms = START_MS + rng.random_range(0..1000);
        for (configuration, trial) in self.order() {
            for offset_ms in self.offsets_ms(self.rates[configuration], &mut rng) {
                let start = (from_ms + offset_ms) / if self.has_whole_seconds { 1000 } else { 1 };
                let replicas = 2 * configuration + 1;
                let trial = if self.has_trial_column { trial } else { 0 };
                let latency_ms = rng.random_range(1..20);
                rows.push(format!("{start},{replicas},{trial},{latency_ms}\n"));
                true_rates[configuration] += 1.0 / (self.trials * self.trial_s) as f64;
            }
            from_ms += 1000 * self.trial_s + self.pause_ms;
        }
        if self.is_shuffled {
            rows.sort_by_cached_key(|_| rng.random::<u64>());
        }
        Log {
            text: format!("start,replicas,trial,latency_ms\n{}", rows.concat()),
            true_rates,
        }
    }

    /// Whether the log shows the time of each configuration, so that no value needs a mark.
    fn is_unambiguous(&self) -> bool {
        let is_interleaved = self.is_in_rounds && self.rates.len() > 1;
        let is_continuous = self.trials == 1 || self.pause_ms == 0 && !is_interleaved;
        !self.has_whole_seconds && (self.has_trial_column || is_continuous)
    }
}

/// Returns the rows of the table of throughputs, and its warnings.
fn read(log: &Log) -> (Vec<Value>, String) {
    let dir = tempfile::tempdir().unwrap();
    let query = write_log(dir.path(), &log.text, TIME);
    (
        table(&query, "replicas", "", "throughput"),
        messages(&query),
    )
}

fn config(cases: u32) -> ProptestConfig {
    ProptestConfig {
        cases,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(config(64))]

    #[test]
    fn a_throughput_is_within_five_percent_or_marked(schedule in schedules()) {
        let log = schedule.log();
        let (rows, warnings) = read(&log);
        prop_assert_eq!(rows.len(), log.true_rates.len());
        for (row, true_rate) in rows.iter().zip(&log.true_rates) {
            let ratio = row["ops_per_s"].as_f64().map(|per_s| per_s / true_rate);
            let is_marked = row["flags"] != "" || ratio.is_none();
            prop_assert!(ratio < Some(1.055), "overstated: {row}, true {true_rate}");
            if is_marked {
                prop_assert!(!schedule.is_unambiguous(), "needless mark: {row}");
                prop_assert!(warnings.contains('⚠'), "no warning: {row}");
            } else {
                prop_assert!(ratio > Some(0.945), "no mark: {row}, true {true_rate}");
            }
        }
    }

    #[test]
    fn a_steady_poisson_log_has_no_mark(
        schedule in schedules(),
        rate in prop_oneof![1..5_u64, 5..50_u64],
    ) {
        let steady = Schedule {
            rates: vec![rate],
            trials: 1,
            trial_s: 10 * schedule.trial_s,
            is_poisson: true,
            ..schedule
        };
        let (rows, warnings) = read(&steady.log());
        prop_assert!(rows[0]["ops_per_s"].is_number() && rows[0]["flags"] == "", "{}", rows[0]);
        prop_assert!(!warnings.contains('⚠'), "{warnings}");
    }
}
