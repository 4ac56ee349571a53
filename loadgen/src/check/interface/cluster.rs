//! The cluster of the check: waits for its replicas, and asks them.

use std::time::Duration;

use telegraft_formats::workload::Targets;
use telegraft_generator::driver::START_LIMIT;
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::inspector::{Inspector, Status, Statuses};
use telegraft_generator::driver::telegraft::routes::{ReplicaIndex, Routes};
use tokio::time::{Instant, sleep};

use super::exchange::{Exchange, Question};
use super::routes::Room;
use super::stall::{self, Wait};
use super::{Mistake, Wrong};
use crate::launch::Launcher as _;
use crate::launch::local::Local;

/// The pause before a replica is asked again.
const POLL: Duration = Duration::from_millis(20);
/// How long a leader may refuse requests, and how long the replicas may take to apply a few entries.
const TIMEOUT: Duration = Duration::from_secs(10);
/// A single replica that has begun this many terms without leading will win no later election either.
const LOST_TERMS: u64 = 5;
/// A rise by so many terms shows repeated elections.
const MANY_TERMS: u64 = 2;
/// How often a replica is asked for its status if it gives none. A busy machine or an election can delay one answer.
pub(super) const STATUS_TRIES: u32 = 3;
/// The pause between these tries, in which an election can end.
const STATUS_PAUSE: Duration = Duration::from_secs(1);
const STATUS: &str = r#"{"role": "leader", "term": 1, "applied_index": 0, "last_index": 0}"#;

pub(super) struct Cluster<'a> {
    launcher: &'a Local,
    connections: Connections,
    routes: Routes,
    pub(super) urls: Vec<String>,
    pub(super) leader: ReplicaIndex,
    term: u64,
    /// The first term that a status has shown since the start or the last missing answer, and the highest.
    terms: Option<(u64, u64)>,
}

/// Returns the first replica that has ended.
pub(super) fn ended(launcher: &Local) -> Option<Mistake> {
    let (replica, status) = launcher.cluster.exits().into_iter().next()?;
    let what = Wrong::Ended(status.to_string());
    Some(Mistake { replica, what })
}

impl<'a> Cluster<'a> {
    /// Waits until all replicas listen and one leads.
    pub(super) async fn wait_for(launcher: &'a Local) -> Result<Self, Mistake> {
        let urls = launcher.urls();
        let routes = Routes::new(&urls, Targets::Any).expect("the launcher has made these URLs");
        let mut cluster = Cluster {
            launcher,
            connections: Connections::default(),
            routes,
            urls,
            leader: 0,
            term: 0,
            terms: None,
        };
        cluster.find_leader(Instant::now() + START_LIMIT).await?;
        Ok(cluster)
    }

    async fn ask_once(&self, to: ReplicaIndex, question: &Question) -> Exchange {
        question.ask(&self.connections, &self.routes, to).await
    }

    /// Asks a replica. If a leader change leaves the outcome unknown, this fails with [`Wrong::Deposed`], and the check starts again.
    pub(super) async fn ask(
        &self,
        to: ReplicaIndex,
        question: &Question,
    ) -> Result<Exchange, Mistake> {
        let exchange = self.ask_once(to, question).await;
        if !matches!(exchange.status(), Some(..500 | 503)) {
            let all = Inspector::new(&self.urls).statuses().await;
            let replica = self.leader as u64 + 1;
            let has_stepped_down = all.get(&replica).is_some_and(|status| !status.leads());
            if has_stepped_down || all.values().any(|status| status.term > self.term) {
                let what = Wrong::Deposed;
                return Err(Mistake { replica, what });
            }
        }
        Ok(exchange)
    }

    /// Asks a replica about its own state. It may answer 503 during an election.
    pub(super) async fn ask_until_served(
        &self,
        to: ReplicaIndex,
        question: &Question,
    ) -> Result<Exchange, Mistake> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let exchange = self.ask(to, question).await?;
            if exchange.status() != Some(503) || Instant::now() >= deadline {
                return Ok(exchange);
            }
            sleep(POLL).await;
        }
    }

    /// Asks the leader. A new leader may answer 503 for a moment, and so may one that no longer leads.
    pub(super) async fn ask_leader(&mut self, question: &Question) -> Result<Exchange, Mistake> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let exchange = self.ask(self.leader, question).await?;
            if exchange.has_timed_out() || matches!(exchange.status(), Some(500 | 504)) {
                let all = Inspector::new(&self.urls).statuses().await;
                let states = stall::describe(&all, &Vec::from_iter(1..=self.urls.len() as u64));
                return Err(
                    exchange.wrong(format_args!("success, because this replica leads{states}"))
                );
            }
            if exchange.status() != Some(503) || Instant::now() >= deadline {
                return Ok(exchange);
            }
            sleep(POLL).await;
            self.find_leader(deadline + TIMEOUT).await?;
        }
    }

    /// Waits until each replica has applied its whole log, with the room's last message. Returns the lowest applied index.
    pub(super) async fn settle(&mut self, room: &Room) -> Result<u64, Mistake> {
        let mut wait = Wait::new(TIMEOUT);
        loop {
            let mut all = Statuses::new();
            for (id, replica) in (1..).zip(0..self.urls.len()) {
                all.insert(id, self.status(replica, wait.began + TIMEOUT).await?.1);
            }
            let lags =
                |it: &Status| it.applied_index < room.index || it.applied_index != it.last_index;
            let Some((&replica, _)) = all.iter().find(|(_, it)| lags(it)) else {
                return Ok(all.values().map(|it| it.applied_index).min().unwrap_or(0));
            };
            if wait.is_over(&all) {
                let states = wait.explain(&all, &Vec::from_iter(all.keys().copied()));
                let index = room.index;
                let what =
                    Wrong::Stalled(format!("\n  the last send got the index {index}{states}"));
                return Err(Mistake { replica, what });
            }
            if let Some((id, term)) = wait.reader(&all) {
                let leader = usize::try_from(id - 1).expect("replicas are few");
                let answer = self.ask_once(leader, &room.read("limit=1")).await;
                wait.read_in = (answer.status() == Some(200)).then_some(term);
            }
            sleep(POLL).await;
        }
    }

    async fn find_leader(&mut self, deadline: Instant) -> Result<(), Mistake> {
        let mut first_term = None;
        loop {
            let mut statuses = Vec::new();
            for replica in 0..self.urls.len() {
                statuses.push(self.status(replica, deadline).await?);
            }
            let mut leaders: Vec<_> = statuses.iter().enumerate().collect();
            leaders.retain(|(_, (_, status))| status.leads());
            leaders.sort_by_key(|(_, (_, status))| status.term);
            if let [.., (one, (_, first)), (_, (exchange, second))] = leaders[..] {
                exchange.expect(
                    first.term != second.term,
                    format_args!(
                        "one leader in a term, but replica {} leads in term {} too. If the program does not \
                         replicate yet, add --replicas 1",
                        one + 1,
                        first.term
                    ),
                )?;
            }
            if let Some((leader, (_, status))) = leaders.last() {
                (self.leader, self.term) = (*leader, status.term);
                return Ok(());
            }
            let term = statuses[0].1.term;
            let is_in_vain = term.saturating_sub(*first_term.get_or_insert(term)) >= LOST_TERMS;
            if statuses.len() == 1 && (is_in_vain || Instant::now() >= deadline) {
                let what = Wrong::NoLeaderAlone;
                return Err(Mistake { replica: 1, what });
            }
            if Instant::now() >= deadline {
                let limit = START_LIMIT.as_secs();
                let rise = self.rise().map(|(first, last)| {
                    format!(". The term rose from {first} to {last}, so no candidate gets a majority of the votes in time")
                });
                return Err(statuses[0].0.wrong(format_args!(
                    "the role \"leader\" at one replica, but none has it after {limit} s{}",
                    rise.unwrap_or_default()
                )));
            }
            sleep(POLL).await;
        }
    }

    fn note_term(&mut self, term: u64) {
        let (_, highest) = self.terms.get_or_insert((term, term));
        *highest = term.max(*highest);
    }

    /// Returns the first and the highest term, if they show repeated elections.
    fn rise(&self) -> Option<(u64, u64)> {
        self.terms
            .filter(|(first, last)| last - first >= MANY_TERMS)
    }

    /// Returns a replica's status. It may take until `deadline` to listen, and may answer 503 until then.
    async fn status(
        &mut self,
        replica: ReplicaIndex,
        deadline: Instant,
    ) -> Result<(Exchange, Status), Mistake> {
        let mut unanswered = 0;
        loop {
            if let Some(ended) = ended(self.launcher) {
                return Err(ended);
            }
            let exchange = self.ask_once(replica, &Question::get("/v1/status")).await;
            let is_starting = exchange.is_unsent() || exchange.status() == Some(503);
            // A server that gives up waiting for its own Raft answers 504.
            if matches!(exchange.status(), None | Some(504)) && !exchange.is_unsent() {
                // Only the elections from now on can explain the missing answers.
                self.terms.take_if(|_| unanswered == 0);
                let others = Inspector::new(&self.urls).statuses().await;
                if let Some(term) = others.values().map(|it| it.term).max() {
                    self.note_term(term);
                }
                unanswered += 1;
                if unanswered < STATUS_TRIES {
                    sleep(STATUS_PAUSE).await;
                    continue;
                }
                return Err(match self.rise() {
                    Some((first, last)) => Mistake {
                        replica: replica as u64 + 1,
                        what: Wrong::RisingTerms { first, last },
                    },
                    None => exchange.wrong(format_args!(
                        "200 {STATUS}, in one of {STATUS_TRIES} attempts"
                    )),
                });
            }
            if is_starting && Instant::now() < deadline {
                sleep(POLL).await;
            } else if exchange.is_unsent() {
                return Err(Mistake {
                    replica: replica as u64 + 1,
                    what: Wrong::NotListening(self.routes.address(replica).to_owned()),
                });
            } else {
                let status: Status = exchange.body(200, STATUS)?;
                let is_misspelt = status.role.eq_ignore_ascii_case("leader") && !status.leads();
                exchange.expect(!is_misspelt, "the role \"leader\" in lower case")?;
                self.note_term(status.term);
                return Ok((exchange, status));
            }
        }
    }
}
