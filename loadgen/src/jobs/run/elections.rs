//! The elections after the load: kills the idle leader again and again, and times how soon another
//! replica leads.

use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{ELECTION, ElectionRow, FIRST_WRITE, LatencyUs, SCHEMA_VERSION};
use telegraft_formats::workload::counted;
use telegraft_generator::driver::telegraft::inspector::{Inspector, leader};
use telegraft_generator::driver::telegraft::leader_read::LeaderRead;
use telegraft_generator::driver::{self, Pool};
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::recorder::Counts;
use telegraft_generator::plan::draw::Draws;
use telegraft_testbed::Replica;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use super::{Loaded, Run};
use crate::faults::{FaultError, control, replica_error};
use crate::jobs::Progress;
use crate::launch::pauses::Pauses;
use crate::launch::{Launcher, ProcessCommand};

/// How often the replicas are asked who leads, during an election.
const ELECTION_POLL: Duration = Duration::from_millis(1);
/// How often the replicas are asked whether they have caught up.
const CATCH_UP_POLL: Duration = Duration::from_millis(10);
/// An election's time limit is this multiple of the longest election timeout.
const TIMEOUTS_IN_LIMIT: u32 = 10;
/// The lower bound for the time limit of an election.
const MIN_LIMIT: Duration = Duration::from_millis(1_500);
/// How long the replicas may take to catch up, besides the limit of an election.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// The size of the first write's message, in bytes.
const MESSAGE_BYTES: usize = 128;
/// The RNG stream for the times of the kills.
const STREAM: u64 = 0xe1ec;

#[derive(Clone, Copy, PartialEq, Eq)]
struct Leadership {
    /// The leader's number in the [`Inspector`].
    number: u64,
    term: u64,
}

/// A cluster whose leaders are killed.
struct ElectionRunner<'a> {
    run_id: &'a str,
    members: &'a [Replica],
    inspector: Inspector,
    heartbeat: Duration,
    limit: Duration,
    draws: Draws,
    /// The client that sends the first write after each election.
    writer: Client,
    /// The user who sends these writes.
    user: u32,
}

/// The members without the leader that is killed.
struct Survivors {
    ids: Vec<NodeId>,
    inspector: Inspector,
}

impl Run {
    /// Holds the run's elections, if it has any. All members must be up. They are up again
    /// afterwards, unless the run is stopped.
    pub(super) async fn hold_elections(
        &self,
        loaded: &mut Loaded,
        cluster: &mut dyn Launcher,
        members: &[Replica],
        progress: &Progress,
        pauses: &Pauses,
    ) -> Result<(), FaultError> {
        let extra_settings = &self.settings().extra_settings;
        let stop = &self.stop;
        let count = extra_settings.elections();
        if count == 0 {
            return Ok(());
        }
        let timing = extra_settings.timing().expect("the suite has checked it");
        // The client's connections have ended with the threads of the load.
        let client = loaded.clients.remove(0).moved_to(&Pool::default());
        let urls = urls_of(members);
        let mut runner = ElectionRunner {
            run_id: &self.planned.id,
            members,
            inspector: Inspector::new(&urls),
            heartbeat: timing.heartbeat(),
            limit: MIN_LIMIT.max(timing.election_timeout().longest() * TIMEOUTS_IN_LIMIT),
            draws: Draws::new(self.planned.seed, STREAM, 0),
            writer: client,
            user: self.scenario.people().creator(0),
        };
        let driver = driver::of(self.settings().system);
        let mut suspended = 0;
        while loaded.facts.elections.len() < count && !stop.is_stopped() {
            let held = loaded.facts.elections.len();
            let began = Instant::now();
            progress.stage(&format!("election {} of {count}", held + 1));
            let read = LeaderRead::new(driver, &urls, &runner.writer.world().rooms);
            let stable = timeout(
                CATCH_UP_TIMEOUT + runner.limit,
                runner.wait_for_kill_time(read),
            );
            let row = match stop.unless_stopped(stable).await {
                Some(Ok(old)) => match runner.replace_leader(old, cluster, stop).await {
                    Ok(row) => row,
                    Err(error) => {
                        // Return the client, so that its findings from the load are reported.
                        loaded.clients.insert(0, runner.writer);
                        return Err(error);
                    }
                },
                _ => None,
            };
            let is_timing_valid = pauses.since(began).is_zero();
            match row {
                Some(row) if is_timing_valid => loaded.facts.elections.push(row),
                _ if stop.is_stopped() => {}
                _ if !is_timing_valid && suspended < count => suspended += 1,
                _ => {
                    let why = if is_timing_valid {
                        "the replicas did not catch up with a leader"
                    } else {
                        "this command was repeatedly suspended or stalled"
                    };
                    loaded
                        .notes
                        .push(format!("only {held} of {count} elections were held: {why}"));
                    break;
                }
            }
        }
        if suspended > 0 {
            let elections = counted(suspended, "election");
            loaded.notes.push(format!(
                "this command was suspended or stalled during {elections}; each was repeated"
            ));
        }
        let mut client = runner.writer;
        // An interruption may have left a send open.
        client.give_up();
        loaded.clients.insert(0, client);
        Ok(())
    }
}

impl ElectionRunner<'_> {
    /// Returns the leader, if all members are in its term and have applied its whole log.
    async fn stable_leader(&self) -> Option<Leadership> {
        let statuses = self.inspector.statuses().await;
        let (number, term) = leader(&statuses)?;
        let last_index = statuses[&number].last_index;
        let is_stable = statuses.len() == self.members.len()
            && statuses
                .values()
                .all(|status| status.term == term && status.applied_index == last_index);
        if is_stable {
            Some(Leadership { number, term })
        } else {
            None
        }
    }

    /// Waits until all members have caught up, and then for a random point between two heartbeats.
    async fn wait_for_kill_time(&mut self, mut leader_read: LeaderRead) -> Leadership {
        loop {
            let Some(leadership) = self.stable_leader().await else {
                leader_read.read_if_due().await;
                sleep(CATCH_UP_POLL).await;
                continue;
            };
            // After one interval, the last message to each follower is the same heartbeat.
            sleep(self.heartbeat.mul_f64(1.0 + self.draws.unit())).await;
            if self.stable_leader().await == Some(leadership) {
                return leadership;
            }
        }
    }

    /// Kills the leader, times its replacement, and starts it again. Returns `None` if the run is
    /// stopped meanwhile.
    async fn replace_leader(
        &mut self,
        old: Leadership,
        cluster: &mut dyn Launcher,
        stop: &Stop,
    ) -> Result<Option<ElectionRow>, FaultError> {
        let mut others = self.members.to_vec();
        let id = others.remove(index_of(old.number)).id;
        // A request to the dying leader could hang, and would delay the other responses.
        let survivors = Survivors {
            ids: others.iter().map(|replica| replica.id).collect(),
            inspector: Inspector::new(&urls_of(&others)),
        };
        // This opens the connections before the timing begins.
        let opened = stop.unless_stopped(survivors.inspector.statuses()).await;
        if opened.is_none() {
            return Ok(None);
        }
        // The signal leaves when this future is first polled. The process takes a while to end, and
        // the clock runs meanwhile.
        let killing = cluster.kill(std::slice::from_ref(&id));
        let timing =
            stop.unless_stopped(self.time_election(&survivors, id, old.term, Instant::now()));
        let (killed, row) = tokio::join!(killing, timing);
        killed.map_err(replica_error("kill", id))?;
        if !stop.is_stopped() {
            control(cluster, id, ProcessCommand::Restart).await?;
        }
        Ok(row)
    }

    /// Asks the replicas until a survivor leads or the limit is over. Then sends the first write.
    async fn time_election(
        &mut self,
        survivors: &Survivors,
        killed: NodeId,
        old_term: u64,
        killed_at: Instant,
    ) -> ElectionRow {
        let mut row = ElectionRow {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.to_owned(),
            killed,
            limit_ms: millis(self.limit),
            ..ElectionRow::default()
        };
        let mut ticks = interval(ELECTION_POLL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut previous_poll_at = killed_at;
        let (new_leader, new_term) = loop {
            ticks.tick().await;
            let polled_at = Instant::now();
            let statuses = survivors.inspector.statuses().await;
            if killed_at.elapsed() > self.limit {
                return row;
            }
            // A program without terms reports a constant one.
            if let Some((number, term)) = leader(&statuses)
                && term >= old_term
            {
                break (number, term);
            }
            let terms_begun = statuses
                .values()
                .map(|status| status.term.saturating_sub(old_term));
            row.terms = terms_begun.fold(row.terms, u64::max);
            previous_poll_at = polled_at;
        };
        row.elected_ms = Some(millis(killed_at.elapsed()));
        row.uncertainty_ms = Some(millis(previous_poll_at.elapsed()));
        row.leader = Some(survivors.ids[index_of(new_leader)]);
        row.terms = new_term - old_term;
        self.writer.tries.clear();
        let sent = self.writer.send(self.user, 0, MESSAGE_BYTES).await;
        if sent.is_ok() {
            row.first_write_ms = Some(millis(killed_at.elapsed()));
        }
        row
    }
}

fn urls_of(replicas: &[Replica]) -> Vec<String> {
    replicas.iter().map(|replica| replica.url.clone()).collect()
}

/// Returns the index of the replica that has this number in an [`Inspector`].
fn index_of(number: u64) -> usize {
    usize::try_from(number - 1).expect("replicas are few")
}

/// Converts a time to milliseconds, with whole microseconds.
fn millis(time: Duration) -> f64 {
    time.as_micros() as f64 / 1e3
}

/// Returns the exact median time of the elections. One without a winner is slower than all others.
pub(super) fn median(rows: &[ElectionRow]) -> LatencyUs {
    let mut times: Vec<f64> = rows.iter().filter_map(|row| row.elected_ms).collect();
    times.sort_by(f64::total_cmp);
    match times.get(rows.len().saturating_sub(1) / 2) {
        Some(ms) => LatencyUs::Known((ms * 1e3).round() as u64),
        None => LatencyUs::BeyondTimeout,
    }
}

/// Returns the elections and their first writes as operations for `runs.csv`; nothing without
/// elections.
pub(super) fn operations(rows: &[ElectionRow]) -> Vec<(&'static str, Counts)> {
    let to_counts = |time_ms: fn(&ElectionRow) -> Option<f64>| {
        let mut counts = Counts::default();
        for ms in rows.iter().filter_map(time_ms) {
            let recorded = counts.response.record((ms * 1e3).round() as u64);
            recorded.expect("the histogram grows");
        }
        counts.attempts = rows.len() as u64;
        counts.ok = counts.response.len();
        counts.unfinished = counts.attempts - counts.ok;
        counts
    };
    if rows.is_empty() {
        return Vec::new();
    }
    vec![
        (ELECTION, to_counts(|row| row.elected_ms)),
        (FIRST_WRITE, to_counts(|row| row.first_write_ms)),
    ]
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn the_median_is_exact_and_counts_unended_elections() {
        let median_of = |times: &[Option<f64>]| {
            let row = |&elected_ms: &Option<f64>| ElectionRow {
                elected_ms,
                ..ElectionRow::default()
            };
            median(&times.iter().map(row).collect::<Vec<_>>())
        };
        let exact = median_of(&[None, Some(299.325), Some(10.0)]);
        assert_matches!(exact, LatencyUs::Known(299_325));
        let unended = median_of(&[None, None, Some(10.0)]);
        assert_matches!(unended, LatencyUs::BeyondTimeout);
    }
}
