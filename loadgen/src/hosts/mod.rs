//! Clusters on other machines.
//!
//! The user's command starts one agent on each host, and talks to it over the agent's standard
//! input and output. Agents have no connections to each other, so the command relays requests
//! between them.
//!
//! | file | subject |
//! |---|---|
//! | `protocol.rs`, `channel.rs` | the requests, and how they travel with heartbeats |
//! | `connect.rs`, `connect.sh` | logs in, copies this program, and starts it as the agent |
//! | `survey.rs`, `echo.rs` | checks the hosts before the first run, and measures their network |
//! | `overview.rs` | tells the user the measured addresses and RTTs |
//! | `cluster.rs` | the launcher of a cluster on the hosts |
//! | `transfer.rs` | files to and from the generator's host |
//! | `programs/`, `meter.rs` | a user's own program on the hosts; the progress of a copy |
//! | `agent.rs`, `host_replicas.rs`, `workspace.rs` | the agent, its replicas, and its directory |

pub(crate) mod agent;
mod channel;
pub(crate) mod cluster;
mod connect;
mod echo;
mod host_replicas;
mod meter;
pub(crate) mod overview;
pub(crate) mod programs;
pub(crate) mod protocol;
pub(crate) mod survey;
pub(crate) mod transfer;
mod workspace;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;

use crate::threads::lock;
use channel::{Channel, ChannelError};
use connect::Login;
use protocol::Request;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use telegraft_formats::systems::System;
use telegraft_generator::stop::Stop;

/// The position of a host in the user's list.
pub(crate) type HostIndex = usize;

/// Why the hosts cannot do their work.
#[derive(Clone, Debug, thiserror::Error, Serialize, Deserialize)]
pub enum HostError {
    /// The agent is gone, or cannot be reached any more.
    #[error("host {host} is lost: {why}")]
    Lost {
        /// The host's name.
        host: String,
        /// How the loss was noticed.
        why: String,
    },
    /// A request to a host has failed.
    #[error("{host}: {why}")]
    Failed {
        /// The host's name.
        host: String,
        /// The reason for the failure.
        why: String,
    },
    /// The check before the first run has found these problems.
    #[error("the hosts are not ready:{}", .0.iter().map(|each| format!("\n  {each}")).collect::<String>())]
    NotReady(Vec<HostError>),
}

/// The names and the roles of the hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Roster {
    /// The names in messages and results, which have no SSH login.
    pub(crate) names: Vec<String>,
    /// The first generator, which coordinates the runs.
    pub(crate) generator: Option<HostIndex>,
    /// The generators that share the load with the first one.
    pub(crate) extra_generators: Vec<HostIndex>,
}

impl Roster {
    pub(crate) fn replica_hosts(&self) -> Vec<HostIndex> {
        (0..self.names.len())
            .filter(|host| Some(*host) != self.generator && !self.extra_generators.contains(host))
            .collect()
    }
}

/// The agents of a job. All requests block.
#[derive(Debug)]
pub(crate) struct Hosts {
    pub(crate) roster: Roster,
    routing: Routing,
    /// Ends the job when a host is lost.
    stop: Stop,
    lost: OnceLock<HostError>,
    /// The directory that gets the generator's files.
    download_dir: Mutex<Option<PathBuf>>,
    /// The user's own programs.
    programs: OnceLock<Vec<System>>,
}

/// How requests reach the agents.
#[derive(Debug)]
enum Routing {
    /// This process is the user's command, which has a login on each host.
    Direct(Vec<Login>),
    /// This process is an agent, so the user's command relays its requests.
    Relayed(Arc<Channel>),
}

impl Hosts {
    fn new(roster: Roster, routing: Routing, stop: Stop) -> Self {
        Hosts {
            roster,
            routing,
            stop,
            lost: OnceLock::new(),
            download_dir: Mutex::default(),
            programs: OnceLock::new(),
        }
    }

    /// Sends a request to a host, and waits for its response.
    pub(crate) fn ask<T: DeserializeOwned>(
        &self,
        host: HostIndex,
        request: Request,
    ) -> Result<T, HostError> {
        let response = self
            .ask_for_json(host, request)
            .inspect_err(|error| self.stop_if_lost(error))?;
        T::deserialize(response)
            .map_err(|error| self.failed(host, format!("invalid response: {error}")))
    }

    fn ask_for_json(&self, host: HostIndex, request: Request) -> Result<Value, HostError> {
        let to_host_error = |error| self.channel_error(host, error);
        match &self.routing {
            Routing::Direct(logins) => logins[host].channel.ask(request).map_err(to_host_error),
            Routing::Relayed(command) => {
                let relayed = command
                    .ask(Request::Relay(host, Box::new(request)))
                    .map_err(to_host_error)?;
                Result::deserialize(relayed).map_err(|error| self.failed(host, error))?
            }
        }
    }

    /// Asks several hosts in parallel. Returns their responses in the order of `hosts`.
    pub(crate) fn ask_each<T: DeserializeOwned + Send>(
        &self,
        hosts: &[HostIndex],
        request: impl Fn(HostIndex) -> Request + Sync,
    ) -> Vec<Result<T, HostError>> {
        in_parallel(hosts, |host| self.ask(*host, request(*host)))
    }

    /// Like [`ask_each`](Self::ask_each), and fails if one of them fails.
    pub(crate) fn ask_all<T: DeserializeOwned + Send>(
        &self,
        hosts: &[HostIndex],
        request: impl Fn(HostIndex) -> Request + Sync,
    ) -> Result<Vec<T>, HostError> {
        self.ask_each(hosts, request).into_iter().collect()
    }

    /// Carries out a request that an agent has sent to the user's command.
    fn handle_request(&self, request: Request) -> Result<Value, String> {
        match request {
            Request::Relay(host, request) if host < self.roster.names.len() => {
                Ok(protocol::json(self.ask::<Value>(host, *request)))
            }
            Request::Store(piece) => {
                let download_dir = lock(&self.download_dir)
                    .clone()
                    .ok_or("no files are expected")?;
                piece.store(&download_dir).map(protocol::json)
            }
            _ => Err("only an agent can do this".to_owned()),
        }
    }

    /// The first host that was lost.
    pub(crate) fn lost(&self) -> Option<HostError> {
        self.lost.get().cloned()
    }

    /// ⚠ Stops the job before a request to a lost host returns. So the run is marked as
    /// interrupted, and a resumed suite repeats it.
    fn stop_if_lost(&self, error: &HostError) {
        if let HostError::Lost { .. } = error {
            self.lost.get_or_init(|| error.clone());
            self.stop.stop();
        }
    }

    /// Lets all agents clean up and end, if this is the user's command.
    pub(crate) fn close(&self) {
        if let Routing::Direct(logins) = &self.routing {
            in_parallel(logins, Login::close);
        }
    }

    pub(crate) fn failed(&self, host: HostIndex, why: impl ToString) -> HostError {
        HostError::Failed {
            host: self.roster.names[host].clone(),
            why: why.to_string(),
        }
    }

    fn channel_error(&self, host: HostIndex, error: ChannelError) -> HostError {
        match error {
            ChannelError::Refused(why) => self.failed(host, why),
            ChannelError::Ended(why) => self.lost_error(host, why),
        }
    }

    fn login(&self, host: HostIndex) -> &Login {
        let Routing::Direct(logins) = &self.routing else {
            unreachable!("only the user's command has logins");
        };
        &logins[host]
    }

    fn lost_error(&self, host: HostIndex, why: String) -> HostError {
        let host = self.roster.names[host].clone();
        HostError::Lost { host, why }
    }
}

/// Runs `work` for all items, each on a thread of its own.
fn in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    thread::scope(|scope| {
        let threads: Vec<_> = items
            .iter()
            .map(|item| scope.spawn(|| work(item)))
            .collect();
        threads
            .into_iter()
            .map(|thread| thread.join().expect("the work does not panic"))
            .collect()
    })
}
