//! Scrapes the replicas over HTTP once a second during a load.
//!
//! | file | subject |
//! |---|---|
//! | `replica.rs` | the requests to one replica, and the row from two of its responses |
//! | `stages.rs` | the times of a replica's stages over the whole window |
//! | `leaders.rs` | changes of leader, and new checkpoints |
//! | `metrics.rs` | the values from `/metrics` |
//! | `histogram.rs` | differences and percentiles of histograms |
//!
//! Scraping shares the machine with the load, so it must be cheap. Each replica gets two small
//! requests a second. For five replicas this took 2 ms of CPU time, including the replicas'
//! answers. The replicas are asked at the same time.

mod histogram;
mod leaders;
mod metrics;
mod replica;
mod stages;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::client::distance::limit_at;
use telegraft_cluster::http::MAX_MEMBERS;
use telegraft_formats::results::{ClusterLine, EventRow, RefusalRow, SCHEMA_VERSION, StageRow};
use telegraft_formats::workload::Targets;
use telegraft_generator::driver::telegraft::routes::{Routes, RoutesError};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use self::leaders::{Changes, leader};
use self::replica::{Scrape, unreachable_row};
use self::stages::Stages;

/// The time between two scrapes.
const SECOND: Duration = Duration::from_secs(1);
/// The timeout of a scrape, before the allowance for a replica's RTT. It is under a second, so that
/// the next scrape starts on time.
const SCRAPE_TIMEOUT: Duration = Duration::from_millis(800);
/// If the load ends this shortly before a scrape, that scrape still happens. Timers are not exact,
/// and the last second of a run needs the scrape at its end.
const FINAL_SCRAPE_GRACE: Duration = Duration::from_millis(50);
/// The most seconds that are recorded: no run is measured for more than an hour. A row needs about
/// 300 bytes, so an hour of nine replicas needs about 10 MB.
const MAX_SECONDS: u32 = 3600;

/// Scrapes the replicas of a cluster.
#[derive(Debug)]
pub struct Scraper {
    run_id: String,
    client: ReplicaClient,
    replicas: Vec<String>,
    /// The members that were there at first, and those that were added to `replicas` since; none
    /// before the first response.
    members: Option<BTreeSet<u64>>,
    leader: watch::Sender<Option<u64>>,
    /// Whether a load that ends in its first second is scraped at that end.
    needs_row: bool,
}

/// The results of all scrapes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scraped {
    /// One row for each replica and second.
    pub cluster: Vec<ClusterLine>,
    /// The times of the replicas' stages between the first and the last scrape.
    pub stages: Vec<StageRow>,
    /// The refused requests of each replica, by their reason.
    pub refusals: Vec<RefusalRow>,
    /// Changes of leader, and new checkpoints.
    pub events: Vec<EventRow>,
}

/// The responses of one round of scrapes, in the replicas' order; none for a replica that did not
/// answer.
type Round = Vec<Option<Scrape>>;

impl Scraper {
    /// Returns a scraper for the replicas at `urls`, like `http://127.0.0.1:8351`.
    ///
    /// # Errors
    /// There are no replicas, or an address is not a URL.
    pub fn new(run_id: String, urls: &[String]) -> Result<Scraper, RoutesError> {
        Routes::new(urls, Targets::Any)?;
        Ok(Scraper {
            run_id,
            client: ReplicaClient::new(SCRAPE_TIMEOUT),
            replicas: urls.to_vec(),
            members: None,
            leader: watch::Sender::new(None),
            needs_row: false,
        })
    }

    /// Gives a run of less than a second one row for each replica, as its second 0.
    pub(crate) fn at_least_once(mut self) -> Self {
        self.needs_row = true;
        self
    }

    /// Returns the leader's id from the last scrape; none if no replica knew a leader. The receiver
    /// is notified after every scrape, even if the leader is the same.
    pub fn leader(&self) -> watch::Receiver<Option<u64>> {
        self.leader.subscribe()
    }

    /// Scrapes at `from` and then once a second until `until` completes.
    ///
    /// The row of second `s` describes the time from `from` + `s` to `from` + `s` + 1, and needs
    /// the scrapes at both ends. The second in which `until` completes has no row. If the machine
    /// was too busy to scrape at the end of a second, that second has no row, and the next one has
    /// no rates. Only the first hour is recorded. A replica that joins the cluster meanwhile is
    /// scraped too.
    pub async fn run(mut self, from: Instant, until: impl Future<Output = ()>) -> Scraped {
        let mut until = pin!(until);
        let mut ended = false;
        let mut rows = ScrapedRows::new(self.run_id.clone(), self.replicas.len(), from);
        let mut round_number = 0;
        while round_number <= MAX_SECONDS {
            let due = from + SECOND * round_number;
            if !ended {
                tokio::select! {
                    biased;
                    () = sleep_until(due) => {}
                    () = &mut until => ended = true,
                }
            }
            // The replicas' CPU clocks are too coarse for a shorter load.
            let lacks_row =
                self.needs_row && round_number == 1 && from.elapsed() >= FINAL_SCRAPE_GRACE;
            if ended && !lacks_row {
                if due > Instant::now() + FINAL_SCRAPE_GRACE {
                    break;
                }
                sleep_until(due).await;
            }
            // A late scrape belongs to the second in which it happens.
            let late = due.elapsed().as_secs();
            round_number = round_number.saturating_add(u32::try_from(late).unwrap_or(u32::MAX));
            let mut scraping = pin!(scrape_all(self.client.clone(), self.replicas.clone()));
            let round = loop {
                tokio::select! {
                    biased;
                    round = &mut scraping => break round,
                    // The load may make progress only while this is polled.
                    () = &mut until, if !ended => ended = true,
                }
            };
            self.leader.send_replace(leader(&round));
            let joined = self.add_new_members(&round);
            rows.add(round_number, round);
            rows.add_replicas(joined);
            round_number = round_number.saturating_add(1);
        }
        if !ended {
            until.await;
        }
        rows.finish()
    }

    /// Adds the members that have joined since the first round, once their addresses are known.
    /// Returns their ids.
    fn add_new_members(&mut self, round: &Round) -> Vec<u64> {
        let statuses = round.iter().flatten().map(|scrape| &scrape.status);
        let Some(newest) = statuses.max_by_key(|status| (status.term, status.last_index)) else {
            return Vec::new();
        };
        let member_ids = || newest.members.iter().map(|member| member.id).collect();
        let known = self.members.get_or_insert_with(member_ids);
        known.extend(round.iter().flatten().map(|scrape| scrape.status.id));
        let mut joined = Vec::new();
        for member in &newest.members {
            if let Some(url) = &member.url
                && self.replicas.len() < MAX_MEMBERS
                && !known.contains(&member.id)
            {
                known.insert(member.id);
                self.replicas.push(url.clone());
                joined.push(member.id);
            }
        }
        joined
    }
}

/// Asks every replica at once.
async fn scrape_all(client: ReplicaClient, replicas: Vec<String>) -> Round {
    let mut tasks = JoinSet::new();
    for (index, replica) in replicas.iter().cloned().enumerate() {
        let client = client.clone();
        tasks.spawn(async move {
            let scrape = Scrape::take(&client, &replica);
            let scrape = timeout(limit_at(&replica, SCRAPE_TIMEOUT), scrape).await;
            (
                index,
                scrape.unwrap_or_else(|_| Err("no response in time".to_owned())),
            )
        });
    }
    let mut round: Round = replicas.iter().map(|_| None).collect();
    while let Some(outcome) = tasks.join_next().await {
        match outcome {
            Ok((index, Ok(scrape))) => round[index] = Some(scrape),
            Ok((index, Err(why))) => {
                tracing::debug!(place = index, why, "a replica did not respond")
            }
            Err(error) => tracing::error!(%error, "a scrape failed"),
        }
    }
    round
}

/// A round of scrapes. Round `number` is scheduled that many seconds after the start.
struct NumberedRound {
    number: u32,
    scrapes: Round,
}

/// The rows of a run.
struct ScrapedRows {
    run_id: String,
    /// Each row with the position of its replica.
    rows: Vec<(usize, ClusterLine)>,
    last_round: Option<NumberedRound>,
    /// The replicas' ids. Until a replica answers, its id is assumed to be its position, from 1.
    ids: Vec<u64>,
    /// The stages of each replica.
    stages: Vec<Stages>,
    /// The refused requests, by the replica's position and their reason.
    refusals: BTreeMap<(usize, String), u64>,
    changes: Changes,
}

impl ScrapedRows {
    fn new(run_id: String, replicas: usize, from: Instant) -> Self {
        ScrapedRows {
            changes: Changes::new(run_id.clone(), from),
            stages: (0..replicas).map(|_| Stages::default()).collect(),
            run_id,
            rows: Vec::new(),
            refusals: BTreeMap::new(),
            last_round: None,
            ids: (1..).take(replicas).collect(),
        }
    }

    /// Adds replicas that are scraped from the next round on.
    fn add_replicas(&mut self, ids: Vec<u64>) {
        self.ids.extend(ids);
        self.stages.resize_with(self.ids.len(), Stages::default);
    }

    /// Adds a round. Round `n` ends second `n` − 1.
    fn add(&mut self, round_number: u32, round: Round) {
        for ((id, stages), scrape) in self.ids.iter_mut().zip(&mut self.stages).zip(&round) {
            if let Some(scrape) = scrape {
                *id = scrape.status.id;
                stages.observe(&scrape.metrics);
            }
        }
        self.changes.observe(&round);
        let before = self.last_round.as_ref().map(|last| &last.scrapes);
        self.changes.observe_checkpoints(before, &round);
        if let Some(second) = round_number.checked_sub(1) {
            for (index, scrape) in round.iter().enumerate() {
                // Rates need the scrape at the start of this second.
                let earlier = match &self.last_round {
                    Some(last) if last.number == second => {
                        last.scrapes.get(index).and_then(Option::as_ref)
                    }
                    _ => None,
                };
                let row = match scrape {
                    Some(scrape) => {
                        scrape.row(&self.run_id, second, scrape.lag_entries(&round), earlier)
                    }
                    None => ClusterLine::new(unreachable_row(&self.run_id, second), None),
                };
                if row.refusals_per_s.is_some()
                    && let Some(now) = scrape
                    && let Some(earlier) = earlier
                {
                    for (reason, increase) in now.metrics.refusals_since(&earlier.metrics) {
                        let sum = self.refusals.entry((index, reason.to_owned())).or_default();
                        *sum = sum.saturating_add(increase);
                    }
                }
                self.rows.push((index, row));
            }
        }
        self.last_round = Some(NumberedRound {
            number: round_number,
            scrapes: round,
        });
    }

    /// Returns all rows, each with its replica's id.
    fn finish(self) -> Scraped {
        let rows = self.rows.into_iter().map(|(index, mut row)| {
            row.replica = self.ids[index];
            row
        });
        let cluster = rows.collect();
        let refusal = |((index, reason), requests): ((usize, String), u64)| RefusalRow {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.clone(),
            replica: self.ids[index],
            reason,
            requests,
        };
        let refusals = self.refusals.into_iter().map(refusal).collect();
        let stages = self.ids.into_iter().zip(self.stages);
        Scraped {
            cluster,
            refusals,
            stages: stages
                .flat_map(|(id, stages)| stages.rows(&self.run_id, id))
                .collect(),
            events: self.changes.events,
        }
    }
}
