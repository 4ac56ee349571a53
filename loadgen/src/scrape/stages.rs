//! The times of a replica's stages over the whole window: the difference between its histograms in
//! the first and the last scrape. The percentiles of single seconds could not be averaged.

use telegraft_formats::results::{SCHEMA_VERSION, StageRow};

use super::histogram::Histogram;
use super::metrics::{Metrics, STAGES};
use super::replica::{microseconds, rounded};

/// The stages of one replica.
#[derive(Debug, Default)]
pub(super) struct Stages {
    last: Option<Metrics>,
    sums: [StageTotal; STAGES.len()],
}

/// The totals of one stage of a request.
#[derive(Debug, Default)]
struct StageTotal {
    /// The sum over the processes that have ended.
    past_processes: Option<Histogram>,
    /// The current process's histogram in its first scrape. None if the process started within the
    /// window: then everything in its histogram counts.
    first: Option<Histogram>,
    /// The current process's histogram in its last scrape.
    last: Option<Histogram>,
    /// Whether the current process started within the window.
    began_in_window: bool,
    /// Whether two processes had different buckets, so that there is no sum.
    has_mismatch: bool,
}

impl Stages {
    /// Adds the metrics of a scrape.
    pub(super) fn observe(&mut self, now: &Metrics) {
        let last = self.last.replace(now.clone());
        if last.is_some_and(|last| now.are_of_new_process(&last)) {
            self.sums.iter_mut().for_each(StageTotal::end_process);
        }
        for (sum, stage) in self.sums.iter_mut().zip(&now.stages) {
            if let Some(stage) = stage {
                sum.observe(stage);
            }
        }
    }

    /// Returns the rows of the stages with a known sum.
    pub(super) fn rows(self, run_id: &str, replica: u64) -> impl Iterator<Item = StageRow> {
        let stages = STAGES.into_iter().zip(self.sums);
        stages.filter_map(move |(stage, sum)| {
            let delta = sum.total()?;
            // Prometheus counts in whole numbers.
            let count = delta.count() as u64;
            let percentile_us = |q: f64| delta.quantile(q).map(microseconds);
            Some(StageRow {
                schema_version: SCHEMA_VERSION,
                run_id: run_id.to_owned(),
                replica,
                stage: stage.to_owned(),
                count,
                // Rounded to a nanosecond.
                mean_us: delta.mean().map(|seconds| rounded(seconds * 1e6, 1e3)),
                p50_us: percentile_us(0.5),
                p90_us: percentile_us(0.9),
                p99_us: percentile_us(0.99),
            })
        })
    }
}

impl StageTotal {
    fn observe(&mut self, now: &Histogram) {
        let before = self.last.as_ref().or(self.first.as_ref());
        if before.is_some_and(|before| now.since(before).is_none()) {
            self.end_process();
        }
        if self.first.is_none() && !self.began_in_window {
            self.first = Some(now.clone());
        } else {
            self.last = Some(now.clone());
        }
    }

    /// Adds the current process to the sum, because another one has started.
    fn end_process(&mut self) {
        let delta = match (self.first.take(), self.last.take()) {
            (Some(first), Some(last)) => last.since(&first),
            // There was only one scrape, and everything in it may be from before the window.
            (Some(_), None) => None,
            (None, last) => last,
        };
        self.past_processes = match (self.past_processes.take(), delta) {
            (Some(past_processes), Some(delta)) => {
                let sum = past_processes.plus(&delta);
                self.has_mismatch |= sum.is_none();
                sum
            }
            (past_processes, delta) => past_processes.or(delta),
        };
        self.began_in_window = true;
    }

    fn total(mut self) -> Option<Histogram> {
        self.end_process();
        if self.has_mismatch {
            None
        } else {
            self.past_processes
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The metrics of a process that used `cpu_s` of CPU time. In each stage, `fast` entries
    /// took 0.5 ms, and `slow` entries took 1.5 ms.
    fn metrics(cpu_s: f64, fast: u64, slow: u64) -> Metrics {
        let sum = fast as f64 * 0.0005 + slow as f64 * 0.0015;
        let mut text = format!("process_cpu_seconds_total {cpu_s}\n");
        for stage in ["queue", "log_write", "replication", "apply"] {
            let all = fast + slow;
            for (le, count) in [("0.001", fast), ("0.002", all), ("+Inf", all)] {
                text += &format!(
                    "telegraft_stage_seconds_bucket{{le=\"{le}\",stage=\"{stage}\"}} {count}\n"
                );
            }
            text += &format!("telegraft_stage_seconds_sum{{stage=\"{stage}\"}} {sum}\n");
        }
        Metrics::parse(&text)
    }

    fn rows(scrapes: &[Metrics]) -> Vec<StageRow> {
        let mut stages = Stages::default();
        for scrape in scrapes {
            stages.observe(scrape);
        }
        stages.rows("a-1", 7).collect()
    }

    /// Returns the count, the mean and the three percentiles of `commit`.
    fn commit_stats(scrapes: &[Metrics]) -> Option<(u64, Option<f64>, [Option<u64>; 3])> {
        let rows = rows(scrapes);
        let row = rows.into_iter().find(|row| row.stage == "commit")?;
        let percentiles = [row.p50_us, row.p90_us, row.p99_us];
        Some((row.count, row.mean_us, percentiles))
    }

    #[test]
    fn a_row_is_the_difference_between_the_first_and_the_last_scrape() {
        let scrapes = [
            metrics(9.0, 1000, 50),
            metrics(9.5, 1010, 55),
            metrics(9.9, 1090, 60),
        ];
        // 90 fast and 10 slow entries: (90 × 0.5 ms + 10 × 1.5 ms) / 100.
        let expected = (100, Some(600.0), [Some(556), Some(1000), Some(1900)]);
        assert_eq!(commit_stats(&scrapes), Some(expected));
        let ends = [scrapes[0].clone(), scrapes[2].clone()];
        assert_eq!(commit_stats(&ends), Some(expected));
        let stages: Vec<String> = rows(&ends).into_iter().map(|row| row.stage).collect();
        assert_eq!(stages, ["queue", "log_write", "commit", "apply"]);
    }

    #[test]
    fn an_unused_stage_has_no_times_and_a_single_scrape_has_no_rows() {
        let idle = [metrics(9.0, 10, 5), metrics(9.1, 10, 5)];
        assert_eq!(commit_stats(&idle), Some((0, None, [None; 3])));
        assert_eq!(commit_stats(&idle[..1]), None);
        assert_eq!(commit_stats(&[]), None);
        assert_eq!(
            commit_stats(&[Metrics::default(), Metrics::default()]),
            None
        );
    }

    #[test]
    fn a_restart_adds_both_processes() {
        let scrapes = [
            metrics(9.0, 100, 0),
            metrics(9.5, 104, 0),
            // A restart with lower counts, and later one with higher counts but less CPU time.
            metrics(0.1, 1, 0),
            metrics(0.2, 8, 2),
            metrics(0.1, 500, 0),
        ];
        assert_eq!(
            commit_stats(&scrapes).map(|(count, ..)| count),
            Some(4 + 10 + 500)
        );
        // The first process has only one scrape, so its counts may be from before the window.
        let once = [metrics(9.0, 100, 0), metrics(0.1, 3, 0)];
        assert_eq!(commit_stats(&once).map(|(count, ..)| count), Some(3));
        // Only the stage's own count shows this restart.
        let mut backwards = metrics(9.1, 200, 0);
        backwards.stages[2] = metrics(0.0, 0, 300).stages[2].clone();
        let scrapes = [metrics(9.0, 100, 100), metrics(9.0, 110, 100), backwards];
        assert_eq!(
            commit_stats(&scrapes).map(|(count, ..)| count),
            Some(10 + 300)
        );
    }

    #[test]
    fn histograms_with_different_buckets_have_no_sum() {
        let mut other = metrics(0.1, 3, 0);
        other.stages[2] = Histogram::from_buckets(vec![(0.5, 1.0), (f64::INFINITY, 1.0)]);
        let scrapes = [metrics(9.0, 100, 0), metrics(9.5, 104, 0), other];
        assert_eq!(commit_stats(&scrapes), None);
        assert_eq!(rows(&scrapes).len(), 3, "the other stages are known");
    }

    #[test]
    fn without_a_sum_there_is_no_mean() {
        let mut scrapes = [metrics(9.0, 100, 0), metrics(9.5, 104, 0)];
        let stage = scrapes[1].stages[2].take();
        scrapes[1].stages[2] = stage.map(|stage| stage.with_sum(None));
        let (count, mean, percentiles) = commit_stats(&scrapes).expect("it is known");
        assert_eq!((count, mean, percentiles[0]), (4, None, Some(500)));
    }
}
