//! Scrapes the replicas over HTTP once a second during a load, and at its end.
//!
//! | file | subject |
//! |---|---|
//! | `replica.rs` | the requests to one replica, and the row from two of its responses |
//! | `rows.rs` | the rows from all rounds of scrapes |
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
mod rows;
mod stages;

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::client::distance::limit_at;
use telegraft_cluster::http::MAX_MEMBERS;
use telegraft_formats::results::{ClusterRow, EventRow, RefusalRow, StageRow};
use telegraft_formats::workload::Targets;
use telegraft_formats::workload::bounds::MAX_DURATION;
use telegraft_generator::driver::telegraft::routes::{Routes, RoutesError};
use telegraft_generator::engine::recorder::Window;
use telegraft_generator::stop::Stop;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use self::leaders::leader;
use self::replica::{Scrape, State};
use self::rows::ScrapedRows;

/// The metric that counts how often a replica has found its disk full.
pub(crate) const DISK_FULLS: &str = "telegraft_disk_fulls_total";
/// The time between two scrapes.
const SECOND: Duration = Duration::from_secs(1);
/// The timeout of a scrape, before the allowance for a replica's RTT. It is under a second, so that
/// the next scrape starts on time.
const SCRAPE_TIMEOUT: Duration = Duration::from_millis(800);
/// The most seconds that are recorded: no run is measured for more than an hour. A row needs about
/// 300 bytes, so an hour of nine replicas needs about 10 MB.
const MAX_SECONDS: u32 = MAX_DURATION.as_secs() as u32;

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
    term_before_load: Option<u64>,
}

/// The results of all scrapes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scraped {
    /// One row for each replica and second.
    pub cluster: Vec<ClusterRow>,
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
            term_before_load: None,
        })
    }

    /// Asks the replicas for the term of their leader; none if no replica knows a leader.
    pub(crate) async fn leader_term(&self) -> Option<u64> {
        let states = self.ask_all(State::take).await.into_iter().flatten();
        let with_leader = states.filter(|state| state.status.leader.is_some());
        with_leader.map(|state| state.status.term).max()
    }

    /// Sets the term of the leader before the load. The load may make the first scrapes fail, and
    /// the first leader that is seen then counts as elected only if its term is higher.
    #[must_use]
    pub fn with_term_before_load(self, term_before_load: Option<u64>) -> Scraper {
        Scraper {
            term_before_load,
            ..self
        }
    }

    /// Returns the leader's id from the last scrape; none if no replica knew a leader. The receiver
    /// is notified after every scrape, even if the leader is the same.
    pub fn leader(&self) -> watch::Receiver<Option<u64>> {
        self.leader.subscribe()
    }

    /// Scrapes at the start of `window`, then once a second, and at its end. The window ends early
    /// if `until` completes.
    ///
    /// The row of a second needs the scrapes at both of its ends. If the machine was too busy to
    /// scrape at the end of a second, that second has no row, and the next one has no rates. Only
    /// the first hour is recorded. A replica that joins the cluster meanwhile is scraped too.
    ///
    /// The last scrape gives no lag, because the load stops then. If it is the only one after the
    /// start, the lag is sampled in the middle of the window.
    pub async fn run(self, window: Window, until: impl Future<Output = ()>) -> Scraped {
        let early_end = Stop::default();
        early_end
            .on(until, self.scrape_in(window, &early_end))
            .await
    }

    async fn scrape_in(mut self, planned: Window, early_end: &Stop) -> Scraped {
        let mut rows = ScrapedRows::new(
            self.run_id.clone(),
            self.replicas.len(),
            planned.from,
            self.term_before_load,
        );
        let mut mid_run_states = Vec::new();
        let mut round_number = 0;
        let mut last_due = planned.from;
        while round_number <= MAX_SECONDS {
            let scheduled = (planned.from + SECOND * round_number).min(planned.to);
            early_end.unless_stopped(sleep_until(scheduled)).await;
            let end = planned.until(early_end).to;
            if end <= last_due {
                break;
            }
            // A late scrape belongs to the second in which it happens.
            while planned.from + SECOND * round_number < end
                && planned.from + SECOND * (round_number + 1) <= Instant::now()
            {
                round_number += 1;
            }
            last_due = (planned.from + SECOND * round_number).min(end);
            let round = self.ask_all(Scrape::take).await;
            self.leader.send_replace(leader(&round));
            let joined = self.add_new_members(&round);
            let under_load = if last_due < end {
                let state = |scrape: &Option<Scrape>| Some(scrape.as_ref()?.state.clone());
                round.iter().map(state).collect()
            } else {
                std::mem::take(&mut mid_run_states)
            };
            rows.add(round_number, round, &under_load);
            rows.add_replicas(joined);
            if last_due == end {
                break;
            }
            if planned.length() <= SECOND {
                let sampling = early_end.unless_stopped(self.states_in_middle(planned));
                mid_run_states = sampling.await.unwrap_or_default();
            }
            round_number += 1;
        }
        rows.finish()
    }

    /// Asks for the replicas' states in the middle of `window`. Returns nothing if that takes until
    /// its end.
    async fn states_in_middle(&self, window: Window) -> Vec<Option<State>> {
        sleep_until(window.from + window.length() / 2).await;
        let states = timeout_at(window.to, self.ask_all(State::take)).await;
        states.unwrap_or_default()
    }

    /// Asks every replica at once.
    async fn ask_all<T, F>(&self, ask: fn(ReplicaClient, String) -> F) -> Vec<Option<T>>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, String>> + Send + 'static,
    {
        let mut tasks = JoinSet::new();
        for (index, replica) in self.replicas.iter().enumerate() {
            let asking = ask(self.client.clone(), replica.clone());
            let asking = timeout(limit_at(replica, SCRAPE_TIMEOUT), asking);
            tasks.spawn(async move {
                let timed_out = |_| Err("no response in time".to_owned());
                (index, asking.await.unwrap_or_else(timed_out))
            });
        }
        let mut responses: Vec<Option<T>> = self.replicas.iter().map(|_| None).collect();
        while let Some(outcome) = tasks.join_next().await {
            match outcome {
                Ok((index, Ok(response))) => responses[index] = Some(response),
                Ok((index, Err(why))) => {
                    tracing::debug!(place = index, why, "a replica did not respond")
                }
                Err(error) => tracing::error!(%error, "a scrape failed"),
            }
        }
        responses
    }

    /// Adds the members that have joined since the first round, once their addresses are known.
    /// Returns their ids.
    fn add_new_members(&mut self, round: &Round) -> Vec<u64> {
        let statuses = round.iter().flatten().map(|scrape| &scrape.state.status);
        let Some(newest) = statuses.max_by_key(|status| (status.term, status.last_index)) else {
            return Vec::new();
        };
        let member_ids = || newest.members.iter().map(|member| member.id).collect();
        let known = self.members.get_or_insert_with(member_ids);
        known.extend(round.iter().flatten().map(|scrape| scrape.state.status.id));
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
