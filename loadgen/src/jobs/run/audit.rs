//! The step after the load: compares the replicas' messages with the acknowledged ones.

use std::time::Duration;

use telegraft_formats::results::AuditResult;
use telegraft_formats::systems::Promise;
use telegraft_generator::audit::{self, CATCH_UP, Coverage, Expected, Verdict};
use telegraft_generator::driver;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::findings::Findings;
use telegraft_generator::engine::ledger::Ledger;
use telegraft_testbed::Replica;
use tokio::time::Instant;

use super::{Audited, ClientRecord, ClusterFacts, Loaded, Run, RunError};
use crate::check::status_time::StatusTime;
use crate::faults::{FaultError, control};
use crate::jobs::Progress;
use crate::launch::pauses::Pauses;
use crate::launch::{Launcher, ProcessCommand};

impl Run {
    /// Audits the replicas. With a `launcher`, it first restarts the killed replicas and holds
    /// the run's elections.
    pub(super) async fn audit(
        &self,
        mut loaded: Loaded,
        launcher: Option<&mut (dyn Launcher + 'static)>,
        progress: &Progress,
        pauses: &Pauses,
    ) -> Result<Audited, RunError> {
        let mut urls = self.cluster.urls();
        if let Some(launcher) = launcher {
            if let Some(verdict) = verdict_if_replicas_lost(launcher) {
                return Ok(self.with_verdict(loaded, verdict));
            }
            let members = restart_killed(launcher, &loaded.facts).await;
            let members = members.map_err(|error| self.error_with_findings(&loaded, error))?;
            if !self.stop.is_stopped() {
                self.hold_elections(&mut loaded, launcher, &members, progress, pauses)
                    .await
                    .map_err(|error| self.error_with_findings(&loaded, error))?;
                // The cluster may have no leader now, and the audit would wait for one.
                if self.stop.is_stopped() {
                    return Ok(self.with_verdict(loaded, Verdict::Skipped));
                }
            }
            urls = members.into_iter().map(|member| member.url).collect();
        }
        if !self.options.audits || !self.promises().has(Promise::Stores) {
            return Ok(self.with_verdict(loaded, Verdict::Skipped));
        }
        let injected = loaded.facts.injected.as_ref();
        if injected.is_some_and(|injected| injected.has_lost_quorum_for_good) {
            let verdict = Verdict::Impossible(AuditResult::NO_QUORUM.to_owned());
            return Ok(self.with_verdict(loaded, verdict));
        }
        progress.stage("auditing");
        let began = Instant::now();
        let (mut verdict, mut coverage) = self.compare(&loaded, &urls).await;
        // If this process was suspended, the audit may have timed out through no fault of the
        // replicas.
        if matches!(verdict, Verdict::Impossible(_)) && !pauses.since(began).is_zero() {
            (verdict, coverage) = self.compare(&loaded, &urls).await;
        }
        loaded.facts.audit_coverage = coverage;
        if matches!(verdict, Verdict::Ok { .. }) {
            loaded.facts.status = self.time_status(&urls).await;
        }
        Ok(self.with_verdict(loaded, verdict))
    }

    /// Times status requests to the leader of a user's program, which is warm and idle now.
    async fn time_status(&self, urls: &[String]) -> Option<StatusTime> {
        let system = self.settings().system;
        // Built-in systems have no system file, and are not timed.
        system.file()?;
        let leader = driver::of(system).leader(urls).await?;
        let timing = self.stop.unless_stopped(StatusTime::measure(&urls[leader]));
        timing.await?
    }

    /// Loads the cluster for `length` without results, and audits that load.
    pub(crate) async fn preheat_cluster(&self, length: Duration) -> Result<Verdict, RunError> {
        let Some(clients) = self.stop.unless_stopped(self.set_up()).await else {
            return Ok(Verdict::Skipped);
        };
        let loaded = Box::pin(self.load_unrecorded(clients?, length, |_| false)).await?;
        let urls = self.cluster.urls();
        let compared = self.stop.unless_stopped(self.compare(&loaded, &urls)).await;
        let verdict = compared.map_or(Verdict::Skipped, |(verdict, _)| verdict);
        Ok(self.with_verdict(loaded, verdict).audit)
    }

    /// Returns the wrong responses that the clients found. A system that stores nothing gives no
    /// guarantee, and so has none.
    fn client_findings(&self, loaded: &Loaded) -> Findings {
        let mut violations = Findings::default();
        if self.promises().has(Promise::Stores) {
            let local = loaded.clients.iter().map(|client| &client.findings);
            let remote = loaded.remote_clients.iter().map(|client| &client.findings);
            for findings in local.chain(remote) {
                violations.merge(findings.clone());
            }
        }
        violations
    }

    /// Returns the error of a run that fails after its load. ⚠ It keeps the wrong responses, or a
    /// resume would erase them.
    pub(super) fn error_with_findings(
        &self,
        loaded: &Loaded,
        error: impl Into<RunError>,
    ) -> RunError {
        let violations = self.client_findings(loaded);
        if violations.is_empty() {
            error.into()
        } else {
            RunError::WrongBeforeFailure(violations, Box::new(error.into()))
        }
    }

    /// Ends the step with the audit's `verdict`. The clients' wrong responses are violations
    /// too, even without an audit.
    pub fn with_verdict(&self, loaded: Loaded, verdict: Verdict) -> Audited {
        let mut violations = self.client_findings(&loaded);
        let audit = match verdict {
            Verdict::Violated(findings) => {
                violations.merge(findings);
                Verdict::Violated(violations)
            }
            other if violations.is_empty() => other,
            _ => Verdict::Violated(violations),
        };
        Audited {
            measured: loaded.measured,
            facts: loaded.facts,
            audit,
            notes: loaded.notes,
        }
    }

    /// Compares the messages at `urls` with the clients' ledgers.
    async fn compare(&self, loaded: &Loaded, urls: &[String]) -> (Verdict, Option<Coverage>) {
        let expected = self.expected(loaded);
        let last_index = expected
            .ledgers
            .iter()
            .map(|ledger| ledger.last_index)
            .max();
        let driver = driver::of(self.settings().system);
        let limit = CATCH_UP * self.settings().extra_settings.slowness();
        let auditing = audit::audit(driver, expected, urls, last_index.unwrap_or(0), limit);
        tokio::select! {
            audited = auditing => audited,
            () = interrupted(&self.stop) => (Verdict::Skipped, None),
        }
    }

    /// Returns the rooms and the messages that every replica must have.
    fn expected(&self, loaded: &Loaded) -> Expected {
        let world = loaded.clients.first().map(Client::world);
        let mut rooms = match world {
            Some(world) => world.rooms.clone(),
            None => Vec::new(),
        };
        let mut clients = loaded.remote_clients.clone();
        clients.extend(loaded.clients.iter().map(ClientRecord::new));
        clients.sort_unstable_by_key(|client| client.number);
        let mut ledgers: Vec<Ledger> = Vec::new();
        for client in clients {
            // A client whose session did not open in time has sent nothing.
            let position = (client.number / self.options.share.of) as usize;
            ledgers.resize(position, Ledger::default());
            ledgers.push(client.ledger);
            rooms.extend(client.created_rooms);
        }
        Expected {
            nonce: self.options.nonce.clone(),
            rooms,
            share: self.options.share,
            ledgers,
            gapless: self.promises().has(Promise::Numbers),
        }
    }
}

/// Returns the verdict if a host is lost or a replica has ended by itself, so that no audit is
/// possible.
fn verdict_if_replicas_lost(launcher: &dyn Launcher) -> Option<Verdict> {
    let ended: Vec<_> = launcher
        .exited_replicas()
        .into_iter()
        .map(|(_, text)| text)
        .collect();
    if launcher.has_lost_host() {
        return Some(Verdict::Skipped);
    }
    if ended.is_empty() {
        return None;
    }
    Some(Verdict::Impossible(ended.join("\n")))
}

/// Restarts the replicas that faults have killed, and returns all members.
async fn restart_killed(
    launcher: &mut dyn Launcher,
    facts: &ClusterFacts,
) -> Result<Vec<Replica>, FaultError> {
    let injected = facts.injected.as_ref().expect("the load had a launcher");
    for id in injected.down.iter().copied() {
        control(launcher, id, ProcessCommand::Restart).await?;
    }
    Ok(injected.members.clone())
}

/// Waits for a stop during the audit. It ignores an earlier stop, because an interrupted run
/// is audited too.
async fn interrupted(stop: &Stop) {
    if stop.is_stopped() {
        std::future::pending::<()>().await;
    }
    stop.stopped().await;
}
