//! The client side of the interface check: waits for the replicas, finds the leader, and sends
//! requests.

use std::time::Duration;

use telegraft_formats::workload::Targets;
use telegraft_generator::driver::START_LIMIT;
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::inspector::{Inspector, Status, Statuses};
use telegraft_generator::driver::telegraft::routes::{ReplicaIndex, Routes};
use tokio::time::{Instant, sleep};

use super::exchange::{Exchange, Request};
use super::routes::Room;
use super::stall::{self, StallDetector};
use super::{ConformanceError, Defect};
use crate::launch::Launcher as _;
use crate::launch::local::Local;

/// The pause before a replica is asked again.
const POLL: Duration = Duration::from_millis(20);
/// How long a leader may refuse requests, and how long the replicas may take to apply a few
/// entries.
const TIMEOUT: Duration = Duration::from_secs(10);
/// A single replica that has begun this many terms without leading will win no later election
/// either.
const MAX_LOST_ELECTIONS: u64 = 5;
/// If the term rises by this much, the replicas are holding repeated elections.
const REPEATED_ELECTION_TERMS: u64 = 2;
/// The attempts to get a replica's status. A busy machine or an election can delay one response.
pub(super) const STATUS_TRIES: u32 = 3;
/// The pause between these tries, in which an election can end.
const STATUS_PAUSE: Duration = Duration::from_secs(1);
const STATUS_EXAMPLE: &str =
    r#"{"role": "leader", "term": 1, "applied_index": 0, "last_index": 0}"#;

#[derive(Clone, Copy)]
struct TermRange {
    first: u64,
    highest: u64,
}

pub(super) struct Cluster<'a> {
    launcher: &'a Local,
    connections: Connections,
    routes: Routes,
    pub(super) urls: Vec<String>,
    pub(super) leader: ReplicaIndex,
    term: u64,
    /// The first and the highest term that were seen since the start, or since a replica last
    /// stopped responding.
    term_range: Option<TermRange>,
}

/// Returns the first replica that has ended.
pub(super) fn first_exit(launcher: &Local) -> Option<ConformanceError> {
    let (replica, status) = launcher.cluster.exits().into_iter().next()?;
    let defect = Defect::Ended(status.to_string());
    Some(ConformanceError { replica, defect })
}

impl<'a> Cluster<'a> {
    /// Waits until all replicas listen and one leads.
    pub(super) async fn wait_for(launcher: &'a Local) -> Result<Self, ConformanceError> {
        let urls = launcher.urls();
        let routes = Routes::new(&urls, Targets::Any).expect("the launcher has made these URLs");
        let mut cluster = Cluster {
            launcher,
            connections: Connections::default(),
            routes,
            urls,
            leader: 0,
            term: 0,
            term_range: None,
        };
        cluster.find_leader(Instant::now() + START_LIMIT).await?;
        Ok(cluster)
    }

    async fn ask_once(&self, to: ReplicaIndex, request: &Request) -> Exchange {
        request.ask(&self.connections, &self.routes, to).await
    }

    /// Asks a replica. If a leader change leaves the outcome unknown, this fails with
    /// [`Defect::Deposed`], and the check starts again.
    pub(super) async fn ask(
        &self,
        to: ReplicaIndex,
        request: &Request,
    ) -> Result<Exchange, ConformanceError> {
        let exchange = self.ask_once(to, request).await;
        if !matches!(exchange.status(), Some(..500 | 503)) {
            let statuses = Inspector::new(&self.urls).statuses().await;
            let replica = self.leader as u64 + 1;
            let has_stepped_down = statuses.get(&replica).is_some_and(|status| !status.leads());
            if has_stepped_down || statuses.values().any(|status| status.term > self.term) {
                let defect = Defect::Deposed;
                return Err(ConformanceError { replica, defect });
            }
        }
        Ok(exchange)
    }

    /// Asks a replica about its own state. It may answer 503 during an election.
    pub(super) async fn ask_until_served(
        &self,
        to: ReplicaIndex,
        request: &Request,
    ) -> Result<Exchange, ConformanceError> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let exchange = self.ask(to, request).await?;
            if exchange.status() != Some(503) || Instant::now() >= deadline {
                return Ok(exchange);
            }
            sleep(POLL).await;
        }
    }

    /// Asks the leader. A new leader may answer 503 for a moment, and so may one that no longer
    /// leads.
    pub(super) async fn ask_leader(
        &mut self,
        request: &Request,
    ) -> Result<Exchange, ConformanceError> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let exchange = self.ask(self.leader, request).await?;
            if exchange.has_timed_out() || matches!(exchange.status(), Some(500 | 504)) {
                let statuses = Inspector::new(&self.urls).statuses().await;
                let ids: Vec<_> = (1..=self.urls.len() as u64).collect();
                let states = stall::describe(&statuses, &ids);
                return Err(
                    exchange.mismatch(format_args!("success, because this replica leads{states}"))
                );
            }
            if exchange.status() != Some(503) || Instant::now() >= deadline {
                return Ok(exchange);
            }
            sleep(POLL).await;
            self.find_leader(deadline + TIMEOUT).await?;
        }
    }

    /// Waits until each replica has applied its whole log, with the room's last message. Returns
    /// the lowest applied index.
    pub(super) async fn wait_until_applied(
        &mut self,
        room: &Room,
    ) -> Result<u64, ConformanceError> {
        let mut stall_detector = StallDetector::new(TIMEOUT);
        loop {
            let mut statuses = Statuses::new();
            for (id, replica) in (1..).zip(0..self.urls.len()) {
                let (_, status) = self.status(replica, stall_detector.began + TIMEOUT).await?;
                statuses.insert(id, status);
            }
            let lags = |status: &Status| {
                status.applied_index < room.index || status.applied_index != status.last_index
            };
            let Some((&replica, _)) = statuses.iter().find(|(_, status)| lags(status)) else {
                return Ok(statuses
                    .values()
                    .map(|status| status.applied_index)
                    .min()
                    .unwrap_or(0));
            };
            if stall_detector.has_stalled(&statuses) {
                let ids: Vec<_> = statuses.keys().copied().collect();
                let headline = format!("\n  the last send got the index {}", room.index);
                let reason = stall_detector.explain(&headline, &statuses, &ids);
                let defect = Defect::Stalled(reason.to_string());
                return Err(ConformanceError { replica, defect });
            }
            if let Some((id, term)) = stall_detector.leader_to_read(&statuses) {
                let leader = usize::try_from(id - 1).expect("replicas are few");
                let exchange = self.ask_once(leader, &room.read_request("limit=1")).await;
                stall_detector.last_read_term = match exchange.status() {
                    Some(200) => Some(term),
                    _ => None,
                };
            }
            sleep(POLL).await;
        }
    }

    async fn find_leader(&mut self, deadline: Instant) -> Result<(), ConformanceError> {
        let mut first_term = None;
        loop {
            let mut exchanges = Vec::new();
            let mut statuses = Vec::new();
            for replica in 0..self.urls.len() {
                let (exchange, status) = self.status(replica, deadline).await?;
                exchanges.push(exchange);
                statuses.push(status);
            }
            let mut leaders: Vec<ReplicaIndex> = (0..statuses.len())
                .filter(|replica| statuses[*replica].leads())
                .collect();
            leaders.sort_by_key(|replica| statuses[*replica].term);
            if let [.., previous, newest] = leaders[..] {
                exchanges[newest].expect(
                    statuses[previous].term != statuses[newest].term,
                    format_args!(
                        "one leader in a term, but replica {} leads in term {} too. If the program does not \
                         replicate yet, add --replicas 1",
                        previous + 1,
                        statuses[previous].term
                    ),
                )?;
            }
            if let Some(&leader) = leaders.last() {
                self.leader = leader;
                self.term = statuses[leader].term;
                return Ok(());
            }
            let term = statuses[0].term;
            let first_term = *first_term.get_or_insert(term);
            let keeps_losing = term.saturating_sub(first_term) >= MAX_LOST_ELECTIONS;
            if statuses.len() == 1 && (keeps_losing || Instant::now() >= deadline) {
                let defect = Defect::NoLeaderAlone;
                return Err(ConformanceError { replica: 1, defect });
            }
            if Instant::now() >= deadline {
                let limit = START_LIMIT.as_secs();
                let term_rise = self.term_rise().map(|TermRange { first, highest }| {
                    format!(". The term rose from {first} to {highest}, so no candidate gets a majority of the votes in time")
                });
                return Err(exchanges[0].mismatch(format_args!(
                    "the role \"leader\" at one replica, but none has it after {limit} s{}",
                    term_rise.unwrap_or_default()
                )));
            }
            sleep(POLL).await;
        }
    }

    fn record_term(&mut self, term: u64) {
        let range = self.term_range.get_or_insert(TermRange {
            first: term,
            highest: term,
        });
        range.highest = range.highest.max(term);
    }

    /// Returns the first and the highest term, if they show repeated elections.
    fn term_rise(&self) -> Option<TermRange> {
        self.term_range
            .filter(|range| range.highest - range.first >= REPEATED_ELECTION_TERMS)
    }

    /// Returns a replica's status. Until `deadline`, the replica may refuse connections or respond
    /// with 503.
    async fn status(
        &mut self,
        replica: ReplicaIndex,
        deadline: Instant,
    ) -> Result<(Exchange, Status), ConformanceError> {
        let mut unanswered = 0;
        loop {
            if let Some(exit) = first_exit(self.launcher) {
                return Err(exit);
            }
            let exchange = self.ask_once(replica, &Request::get("/v1/status")).await;
            let is_starting = exchange.was_refused() || exchange.status() == Some(503);
            // A server that gives up waiting for its own Raft answers 504.
            if matches!(exchange.status(), None | Some(504)) && !exchange.was_refused() {
                if unanswered == 0 {
                    // Only the elections from now on can explain the missing responses.
                    self.term_range = None;
                }
                let others = Inspector::new(&self.urls).statuses().await;
                if let Some(term) = others.values().map(|status| status.term).max() {
                    self.record_term(term);
                }
                unanswered += 1;
                if unanswered < STATUS_TRIES {
                    sleep(STATUS_PAUSE).await;
                    continue;
                }
                return Err(match self.term_rise() {
                    Some(range) => ConformanceError {
                        replica: replica as u64 + 1,
                        defect: Defect::RisingTerms {
                            first: range.first,
                            last: range.highest,
                        },
                    },
                    None => exchange.mismatch(format_args!(
                        "200 {STATUS_EXAMPLE}, in one of {STATUS_TRIES} attempts"
                    )),
                });
            }
            if is_starting && Instant::now() < deadline {
                sleep(POLL).await;
            } else if exchange.was_refused() {
                return Err(ConformanceError {
                    replica: replica as u64 + 1,
                    defect: Defect::NotListening(self.routes.address(replica).to_owned()),
                });
            } else {
                let status: Status = exchange.body(200, STATUS_EXAMPLE)?;
                let is_misspelt = status.role.eq_ignore_ascii_case("leader") && !status.leads();
                exchange.expect(!is_misspelt, "the role \"leader\" in lower case")?;
                self.record_term(status.term);
                return Ok((exchange, status));
            }
        }
    }
}
