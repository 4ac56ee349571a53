//! Distributed load generation. The first generator executes the run, and the remote ones act like
//! additional threads of it. "Remote" is relative to the first generator; result files say
//! "further".
//!
//! Each generator has a shard of the clients. The remote ones send per-second measurements during
//! the load, and their totals and ledgers after it. The first one merges them, so the audit and
//! every later step see one run.
//!
//! This file has the first generator's side, and `remote.rs` the remote side. `orders.rs` has
//! their messages, which the user's command relays. `clock.rs` lets them start together, and
//! `refusals.rs` names what they cannot measure.

mod clock;
mod orders;
mod refusals;
mod remote;

use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

pub(super) use clock::Clock;
use futures_util::future::join_all;
use orders::{Assignment, Order, Outcome, Start};
pub(crate) use refusals::check;
pub(crate) use remote::GeneratorWorker;
use serde::de::DeserializeOwned;
use telegraft_formats::results::Testbed;
use telegraft_formats::workload::Share;
use telegraft_generator::driver::telegraft::routes::MemberEvent;
use telegraft_generator::engine::Ids;
use telegraft_generator::engine::recorder::Second;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::Run;
use crate::hosts::protocol::{Request, json};
use crate::hosts::{HostError, HostIndex, Hosts};
use crate::threads::blocking;

/// How long a second's measurements may take to reach the first generator, beyond the drain time.
/// This bounds what the collector buffers while it waits for one generator.
const MAX_REPORT_DELAY: Duration = Duration::from_secs(20);

/// The generators of a job. The default is this process alone.
#[derive(Clone, Debug, Default)]
pub struct Generators {
    /// The name of the first generator's host; none unless there are several.
    pub(super) first_host: Option<String>,
    remotes: Vec<RemoteGenerator>,
}

/// The connection to an additional load generator.
#[derive(Clone, Debug)]
pub(super) struct RemoteGenerator {
    hosts: Arc<Hosts>,
    host: HostIndex,
}

impl Generators {
    pub(crate) fn on_hosts(hosts: Option<&Arc<Hosts>>) -> Generators {
        let hosts = match hosts {
            Some(hosts) if !hosts.roster.extra_generators.is_empty() => hosts,
            _ => return Generators::default(),
        };
        let roster = &hosts.roster;
        let remote = |&host| RemoteGenerator {
            hosts: Arc::clone(hosts),
            host,
        };
        Generators {
            first_host: roster.generator.map(|host| roster.names[host].clone()),
            remotes: roster.extra_generators.iter().map(remote).collect(),
        }
    }
}

impl RemoteGenerator {
    async fn ask<T: DeserializeOwned + Send + 'static>(
        &self,
        order: Order,
    ) -> Result<T, HostError> {
        let RemoteGenerator { hosts, host } = self.clone();
        blocking(move || hosts.ask(host, Request::Order(json(order)))).await
    }
}

/// A recording's path on the user's machine, and its path on each generator's host.
pub(crate) struct RecordingUpload {
    pub(crate) local_path: PathBuf,
    pub(crate) remote_path: PathBuf,
}

/// Sends each remote generator its RTTs to the replicas, and uploads the `recordings`, each from
/// a local to a remote path. This runs on the user's machine.
pub(crate) fn prepare_remote_generators(
    hosts: &Hosts,
    testbed: Option<&Testbed>,
    recordings: &[RecordingUpload],
) -> Result<(), HostError> {
    let testbed = testbed.expect("the command has surveyed its hosts");
    let remotes = &hosts.roster.extra_generators;
    for (host, generator) in remotes.iter().zip(&testbed.further_generators) {
        let order = Order::NoteDistances(Box::new(testbed.seen_from(generator)));
        hosts.ask::<()>(*host, Request::Order(json(order)))?;
        for recording in recordings {
            hosts.upload(*host, &recording.local_path, &recording.remote_path)?;
        }
    }
    Ok(())
}

/// Waits for all steps even if one fails, so that no generator is still busy when the next run
/// begins.
async fn finish_all<T>(
    steps: Vec<impl Future<Output = Result<T, HostError>>>,
) -> Result<Vec<T>, HostError> {
    join_all(steps).await.into_iter().collect()
}

impl Run {
    /// Returns the remote generators that take part in this run. Each generator needs a client and
    /// a user.
    pub(super) fn remote_generators(&self) -> &[RemoteGenerator] {
        let all = &self.options.generators.remotes;
        let max_generators = self
            .workload()
            .connections()
            .min(self.scenario.people().users());
        &all[..all.len().min(max_generators.saturating_sub(1))]
    }

    /// Returns the shard of the clients that this process has. `options.share` is the shard that
    /// its results cover.
    pub(super) fn local_share(&self) -> Share {
        match self.remote_generators().len() as u32 {
            0 => self.options.share,
            remote_count => Share {
                nth: 0,
                of: remote_count + 1,
            },
        }
    }

    /// Lets the remote generators open their sessions, and send their part of the first messages.
    pub(super) async fn set_up_remote_generators(&self, ids: &Ids) -> Result<(), HostError> {
        let mut settings = self.settings().clone();
        settings.workload.clone_from(self.workload());
        let mut steps = Vec::new();
        for (nth, generator) in (1..).zip(self.remote_generators()) {
            steps.push(generator.ask::<()>(Order::SetUp(Box::new(Assignment {
                system: settings.system.name().to_owned(),
                settings: settings.clone(),
                seed: self.planned.seed,
                urls: self.cluster.urls(),
                nonce: self.options.nonce.clone(),
                drain: self.options.drain,
                preheat: self.options.preheat,
                share: Share {
                    nth,
                    ..self.local_share()
                },
                ids: ids.clone(),
            }))));
        }
        finish_all(steps).await.map(drop)
    }

    /// Lets the remote generators open their connections, and returns their clocks when all are
    /// ready.
    pub(super) async fn connect_remote_generators(&self) -> Result<Vec<Clock>, HostError> {
        let mut steps = Vec::new();
        for generator in self.remote_generators() {
            let order = Order::Connect(Box::new(self.workload().clone()), self.planned.seed);
            steps.push(async move {
                generator.ask::<()>(order).await?;
                Clock::read(generator).await
            });
        }
        finish_all(steps).await
    }

    /// Lets the remote generators send from `start` on, and passes their `measurements` on. The
    /// first failure stops the whole load.
    pub(super) async fn run_remote_generators(
        &self,
        clocks: &[Clock],
        start: Instant,
        operation_limit: Option<u64>,
        measurements: mpsc::Sender<Second>,
    ) -> Result<Vec<Outcome>, HostError> {
        let measurements = &measurements;
        let mut steps = Vec::new();
        for (generator, clock) in self.remote_generators().iter().zip(clocks) {
            let order = Order::Start(Start {
                at: clock.at(start),
                lengths: self.planned.lengths(),
                operation_limit,
            });
            let loading = async move {
                generator.ask::<()>(order).await?;
                let mut outcome = self.fetch_results(generator, start, measurements).await?;
                let stats = &mut outcome.totals.generators[0];
                stats.name = Some(generator.hosts.roster.names[generator.host].clone());
                stats.start_uncertainty = clock.uncertainty();
                Ok::<_, HostError>(outcome)
            };
            steps.push(async move { loading.await.inspect_err(|_| self.stop.stop()) });
        }
        finish_all(steps).await
    }

    /// Tells the remote generators of a change of the members.
    pub(super) async fn announce_to_remote_generators(&self, event: &MemberEvent) {
        let generators = self.remote_generators().iter();
        let steps = generators.map(|generator| generator.ask::<()>(Order::Follow(event.clone())));
        // The order fails only with its host, and `fetch_results` reports that.
        let _ = finish_all(steps.collect()).await;
    }

    /// Fetches a generator's per-second measurements and then its outcome. Forwards a stop to it.
    async fn fetch_results(
        &self,
        generator: &RemoteGenerator,
        start: Instant,
        measurements: &mpsc::Sender<Second>,
    ) -> Result<Outcome, HostError> {
        let limit = self.options.drain + MAX_REPORT_DELAY;
        let too_late = |_| {
            let why = format!("its measurements are over {} s late", limit.as_secs());
            generator.hosts.failed(generator.host, why)
        };
        let mut fetching = pin!(async {
            let mut deadline = self.window(start).from + Duration::from_secs(1) + limit;
            loop {
                let asking = timeout_at(deadline, generator.ask::<Vec<Second>>(Order::Seconds));
                let arrived = asking.await.map_err(too_late)??;
                if arrived.is_empty() {
                    return generator.ask::<Outcome>(Order::Finish).await;
                }
                for second in arrived {
                    deadline += Duration::from_secs(1);
                    // The collector may have failed; it reports that itself.
                    let _ = measurements.send(second).await;
                }
            }
        });
        let ended = self.stop.unless_stopped(&mut fetching).await;
        // ⚠ A generator that has failed must stop too, or its sends could reach the next run's
        // cluster.
        if !matches!(ended, Some(Ok(_))) {
            generator.ask::<()>(Order::Stop).await?;
        }
        match ended {
            Some(outcome) => outcome,
            None => fetching.await,
        }
    }
}
