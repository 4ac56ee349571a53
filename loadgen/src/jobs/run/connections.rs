//! Gives an open loop as many connections as it needs.
//!
//! By Little's law, that is its rate times the response time. The time is that of the idle cluster, so the number is known before
//! the load begins. A cluster that is overloaded or has no leader answers more slowly, and gets no more connections for that.

use std::time::Duration;

use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Workload;
use telegraft_formats::workload::bounds::{MIN_BODY_BYTES, NEEDED_CONNECTIONS};
use telegraft_generator::driver;
use telegraft_generator::driver::SetUpError;
use telegraft_generator::engine::add_clients;
use telegraft_generator::engine::client::Client;
use telegraft_generator::plan::Scenario;
use tokio::time::Instant;

use super::Run;
use crate::jobs::descriptors;

/// The connections suffice until answers take so many times as long as at the idle cluster.
const SLOWER: u32 = 4;
/// They also suffice for answers that take this long. A near cluster reaches its highest rate only with large batches.
const LEAST_TIME: Duration = Duration::from_millis(30);
/// The most writes that are timed. The quickest counts, because any one may meet a stall.
const WRITES: usize = 3;

impl Run {
    /// Adds the clients that an open loop needs, unless their number is fixed. Returns how many it still lacks; none if no write
    /// could be timed.
    pub(super) async fn add_needed_clients(
        &self,
        scenario: &Scenario,
        clients: &mut Vec<Client>,
    ) -> Result<Option<usize>, SetUpError> {
        let workload = scenario.workload();
        if workload.is_closed() {
            return Ok(None);
        }
        let way = self.client_round_trip(workload.targets);
        // The numbers of this machine's further clients, if answers take so long.
        let further = |time: Duration| {
            let all = workload.connections()..scenario.most_due_within(time);
            all.filter(|number| self.share.has(*number as u64))
        };
        let mut allowed: Option<Duration> = None;
        for _ in 0..WRITES {
            let Some(time) = self.time_write(scenario, &mut clients[0]).await else {
                break;
            };
            let time = (time + way) * SLOWER;
            allowed = Some(time.min(allowed.unwrap_or(time)));
            if further(time).next().is_none() {
                break;
            }
        }
        let had = clients.len();
        if workload.fixed_connections().is_none() {
            let mut most = *NEEDED_CONNECTIONS.end();
            if !self.shares_sockets(workload) {
                most = most.min(descriptors::most_clients(
                    workload.listeners(),
                    !way.is_zero(),
                ));
            }
            let numbers = further(LEAST_TIME.max(allowed.unwrap_or(way * SLOWER)));
            add_clients(clients, numbers.take(most.saturating_sub(had)).collect()).await?;
        }
        Ok(allowed.map(|time| further(time).count().saturating_sub(clients.len() - had)))
    }

    /// Whether its clients need no open file each.
    pub(super) fn shares_sockets(&self, workload: &Workload) -> bool {
        let files = workload.open_files(self.promises().has(Promise::Socket));
        files == workload.listeners() || driver::of(self.system).package().is_some()
    }

    /// Times a write that the load's clients will not read. If it fails, the load will meet the same failure and count it.
    async fn time_write(&self, scenario: &Scenario, client: &mut Client) -> Option<Duration> {
        let people = scenario.people();
        let users = (0..).take(people.users());
        let mut own = users.filter(|user| self.share.has(u64::from(*user)));
        let (user, room) = own.find_map(|user| Some((user, *people.rooms_of(user).first()?)))?;
        let began = Instant::now();
        if self.promises().has(Promise::Accounts) {
            // The user is a member already, so this changes nothing.
            client.join(user, room).await.ok()?;
        } else {
            let room_id = client.spare_room(user).await.ok()?;
            client.send_to(user, room_id, MIN_BODY_BYTES).await.ok()?;
        }
        Some(began.elapsed())
    }
}
