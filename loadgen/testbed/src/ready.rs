//! Waits until a leader serves, and checks the replicas' health.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use telegraft_cluster::raft::NodeId;
use tokio::task::JoinSet;

use super::probe::{self, Health, Progress};
use super::usage::read_bytes;
use super::{LocalCluster, LocalError, Replica, System};

/// The interval between checks for a leader.
pub(super) const READY_POLL: Duration = Duration::from_millis(10);
/// How long a cluster with a leader waits for the other replicas to recognize it. The cluster can
/// serve without them.
const FOLLOWERS_TIMEOUT: Duration = Duration::from_secs(2);

/// The time limit for a leader to serve. Replicas that verify and replay their logs cannot serve
/// yet, so the limit starts again whenever one of them makes progress.
pub(super) struct ReadyDeadline {
    timeout: Duration,
    deadline: Instant,
    /// The furthest progress of each replica.
    progress: BTreeMap<NodeId, Progress>,
}

impl ReadyDeadline {
    pub(super) fn new(timeout: Duration) -> Self {
        ReadyDeadline {
            timeout,
            deadline: Instant::now() + timeout,
            progress: BTreeMap::new(),
        }
    }

    pub(super) fn restart(&mut self) {
        self.deadline = Instant::now() + self.timeout;
    }

    /// Records the replicas' progress, and returns whether the time is up.
    pub(super) fn is_over(&mut self, healths: &[(NodeId, Health)]) -> bool {
        for (id, health) in healths {
            let Health::Not {
                progress: Some(progress),
                ..
            } = health
            else {
                continue;
            };
            let furthest = self.progress.entry(*id).or_insert(*progress);
            if *furthest < *progress {
                *furthest = *progress;
                self.restart();
            }
        }
        Instant::now() >= self.deadline
    }
}

impl LocalCluster {
    /// Waits until a leader serves, and returns its id. The timeout starts again whenever a replica
    /// makes progress with replaying its log.
    ///
    /// # Errors
    /// If no leader serves in time, or if no replica runs.
    pub async fn wait_for_leader(&self, timeout: Duration) -> Result<NodeId, LocalError> {
        let mut limit = ReadyDeadline::new(timeout);
        loop {
            let healths = self.healths().await;
            let leader = healths
                .iter()
                .filter_map(|(id, health)| match health {
                    Health::Leads(term) => Some((*term, *id)),
                    _ => None,
                })
                .max();
            if let Some((_, id)) = leader {
                return Ok(id);
            }
            if self.members.iter().all(|member| !member.is_running()) {
                let ends: Vec<String> = self.ended().into_iter().map(|(_, end)| end).collect();
                let text = format!("no replica runs\n{}", ends.join("\n"));
                return Err(LocalError::NotServing(text));
            }
            if limit.is_over(&healths) {
                return Err(self.no_leader(timeout, &healths));
            }
            tokio::time::sleep(READY_POLL).await;
        }
    }

    /// Waits until a leader serves, and then for a short time until the other replicas recognize
    /// it.
    pub(super) async fn wait_until_ready(&mut self) -> Result<(), LocalError> {
        if let Some(program) = &self.options.program {
            return self.wait_for_program(program.as_ref()).await;
        }
        if self.options.needs_only_majority {
            self.wait_for_first_leader().await?;
        }
        let timeout = self.options.ready_timeout;
        let mut limit = ReadyDeadline::new(timeout);
        let mut led_since = None;
        loop {
            let healths = self.healths().await;
            self.check_ended().await?;
            let is_over = limit.is_over(&healths);
            if self.has_serving_leader(&healths).await {
                let since = *led_since.get_or_insert_with(Instant::now);
                let all = !healths
                    .iter()
                    .any(|(_, health)| matches!(health, Health::Not { .. }));
                if all || since.elapsed() >= FOLLOWERS_TIMEOUT {
                    if !self.options.needs_only_majority || (all && self.exits().is_empty()) {
                        return Ok(());
                    }
                    if let Some(leader) = self.leader_status().await {
                        if self.accept_absent(&leader, &healths, is_over).await? {
                            return Ok(());
                        }
                    } else if is_over {
                        return Err(self.no_leader(timeout, &healths));
                    }
                }
            } else {
                led_since = None;
            }
            if is_over && led_since.is_none() {
                return Err(self.no_leader(timeout, &healths));
            }
            tokio::time::sleep(READY_POLL).await;
        }
    }

    /// Whether a leader serves. It may be a member that the user has started.
    pub(super) async fn has_serving_leader(&self, healths: &[(NodeId, Health)]) -> bool {
        let mut states = healths.iter().map(|(_, health)| health);
        if states
            .clone()
            .any(|health| matches!(health, Health::Leads(_)))
        {
            return true;
        }
        // A follower serves only while it has a leader, and has applied what that has committed.
        let has_follower = states.any(|health| matches!(health, Health::Serves));
        if !(has_follower && self.options.needs_only_majority) {
            return false;
        }
        let leader = self.leader_status().await;
        leader.is_some_and(|leader| self.index(leader.id).is_err())
    }

    /// Asks all running replicas for their health at the same time.
    pub(super) async fn healths(&self) -> Vec<(NodeId, Health)> {
        let mut asked = JoinSet::new();
        for member in self.members.iter().filter(|member| member.is_running()) {
            let Replica { id, url, pid, .. } = member.replica.clone();
            let client = self.client.clone();
            let null = self.options.system == System::Null;
            asked.spawn(async move {
                let mut health = if null {
                    let ready = client.ready(&url).await;
                    ready.map_or_else(
                        |why| Health::Not {
                            why,
                            progress: None,
                            report: None,
                        },
                        |()| Health::Leads(0),
                    )
                } else {
                    probe::health(&client, &url).await
                };
                if let Health::Not { progress, .. } = &mut health
                    && progress.is_none()
                {
                    *progress = read_bytes(pid).ok().map(Progress::Read);
                }
                (id, health)
            });
        }
        let mut healths: Vec<_> = asked.join_all().await;
        healths.sort_by_key(|(id, _)| *id);
        healths
    }

    pub(super) fn no_leader(&self, timeout: Duration, healths: &[(NodeId, Health)]) -> LocalError {
        let mut text = format!("no leader serves after {timeout:?}");
        for (id, health) in healths {
            let how = match health {
                Health::Not { why, report, .. } => {
                    let error = report.as_ref().and_then(|report| report.error.clone());
                    error.unwrap_or_else(|| why.to_string())
                }
                Health::Serves | Health::Leads(_) => "it serves but does not lead".to_owned(),
            };
            text.push_str(&format!("\nreplica {id}: {how}"));
        }
        for (_, end) in self.ended() {
            text.push_str(&format!("\n{end}"));
        }
        text.push_str(&self.unknown_dialers());
        text.push_str(&format!(
            "\nthe replicas' logs are {}",
            self.options.data_dir.join("node-<id>.log").display()
        ));
        LocalError::NotServing(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use telegraft_cluster::client::ReplicaClient;

    #[tokio::test]
    async fn progress_of_a_replay_extends_the_deadline() {
        let client = ReplicaClient::new(Duration::ZERO);
        let why = client.ready("").await.expect_err("this is not a URL");
        let starts = |progress| {
            let why = why.clone();
            [(
                1,
                Health::Not {
                    why,
                    progress,
                    report: None,
                },
            )]
        };
        // A timeout of zero is over at once, unless progress starts it again.
        let mut limit = ReadyDeadline::new(Duration::ZERO);
        assert!(limit.is_over(&starts(Some(Progress::Read(500)))));
        limit.timeout = Duration::from_secs(3600);
        for progress in [
            Progress::Read(501),
            Progress::Applied(0),
            Progress::Applied(7),
        ] {
            limit.deadline = Instant::now();
            assert!(!limit.is_over(&starts(Some(progress))), "{progress:?}");
            limit.deadline = Instant::now();
            assert!(limit.is_over(&starts(Some(progress))), "no progress");
            assert!(limit.is_over(&starts(None)), "no answer");
        }
    }
}
