//! The ways to run a replica: a builder with all options, and functions with some of them.

use tokio::runtime::Handle;

use super::error::NodeError;
use super::run::{Extras, run_until};
use super::settings::process::{MoreOptions, NodeOptions};
use super::settings::{Retention, StartOptions};
use crate::env::{BoxFuture, Env};
use crate::http::Origin;
use crate::tls::ReplicaCerts;

/// Runs a replica with its HTTP server. The builder sets every option that [`NodeOptions`] lacks.
///
/// ```no_run
/// # use telegraft_cluster::node::{NodeError, NodeOptions, Retention, RunBuilder};
/// # async fn example(options: NodeOptions) -> Result<(), NodeError> {
/// let retention = Retention { messages: Some(1_000_000), bytes: None };
/// RunBuilder::new(options).retention(retention).run(std::future::pending()).await
/// # }
/// ```
#[derive(Debug)]
#[must_use]
pub struct RunBuilder {
    options: NodeOptions,
    env: Option<Env>,
    http: Option<Handle>,
    extras: Extras,
}

impl RunBuilder {
    /// Describes a replica with the defaults of all other options.
    pub fn new(options: NodeOptions) -> Self {
        RunBuilder {
            options,
            env: None,
            http: None,
            extras: Extras::default(),
        }
    }

    /// Sets the clock, disk, network and threads. The default is [`Env::system`].
    pub fn env(mut self, env: Env) -> Self {
        self.env = Some(env);
        self
    }

    /// Sets the runtime that serves clients. If it has threads of its own ([`http_threads`](super::http_threads)), the
    /// replica's runtime only orders and applies commands. By default, one runtime does both.
    pub fn http_runtime(mut self, http: Handle) -> Self {
        self.http = Some(http);
        self
    }

    /// Sets how many messages the cluster keeps while this replica leads. By default, it keeps all.
    pub fn retention(mut self, retention: Retention) -> Self {
        self.extras.retention = retention;
        self
    }

    /// Sets whether this replica joins a cluster that exists. [`NodeOptions::peers`] are then the present members, and this
    /// replica need not be one of them. By default, it is one of the first members.
    pub fn joins(mut self, joins: bool) -> Self {
        self.extras.joins = joins;
        self
    }

    /// Sets the options of the replica's actors.
    pub fn start_options(mut self, options: StartOptions) -> Self {
        self.extras.start = options;
        self
    }

    /// Sets the origins of web pages that may open a socket or write, besides the replica's own origin.
    pub fn allow_origins(mut self, origins: Vec<Origin>) -> Self {
        self.extras.access.origins = origins;
        self
    }

    /// With certificates, the replica speaks only TLS and asks for a token.
    #[doc(hidden)]
    pub fn certs(mut self, certs: Option<ReplicaCerts>) -> Self {
        self.extras.access.certs = certs;
        self
    }

    /// Runs the replica until it fails, or until `shutdown` completes and it has stopped cleanly.
    ///
    /// # Errors
    /// The replica could not start, or had to stop.
    pub fn run(
        self,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> BoxFuture<'static, Result<(), NodeError>> {
        self.run_boxed(Box::pin(shutdown))
    }

    /// This function is not generic, so its future is compiled here, and not again in each crate that runs a replica.
    fn run_boxed(
        self,
        shutdown: BoxFuture<'static, ()>,
    ) -> BoxFuture<'static, Result<(), NodeError>> {
        Box::pin(async move {
            let env = self.env.map_or_else(Env::system, Ok);
            let env = env.map_err(NodeError::Randomness)?;
            let http = self.http.unwrap_or_else(Handle::current);
            run_until(env, http, self.options, self.extras, shutdown).await
        })
    }
}

/// Runs a replica until it fails, or until `shutdown` completes and it has stopped cleanly. [`RunBuilder`] has more options.
///
/// # Errors
/// The replica could not start, or had to stop.
pub fn run(
    options: NodeOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<(), NodeError>> {
    RunBuilder::new(options).run(shutdown)
}

/// Like [`run`], but in the given environment, and with a runtime that serves clients. If `http` has threads of its own
/// ([`http_threads`](super::http_threads)), the caller's runtime only orders and applies commands.
///
/// # Errors
/// Those of [`run`].
pub fn run_in(
    env: Env,
    http: Handle,
    options: NodeOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<(), NodeError>> {
    RunBuilder::new(options)
        .env(env)
        .http_runtime(http)
        .run(shutdown)
}

/// Like [`run_in`], with more options.
///
/// # Errors
/// Those of [`run`].
pub fn run_with(
    env: Env,
    http: Handle,
    options: NodeOptions,
    more: MoreOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<(), NodeError>> {
    run_with_origins(env, http, options, more, Vec::new(), shutdown)
}

/// Like [`run_with`], but web pages from `origins` may also open a socket or write.
///
/// # Errors
/// Those of [`run`].
pub fn run_with_origins(
    env: Env,
    http: Handle,
    options: NodeOptions,
    more: MoreOptions,
    origins: Vec<Origin>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<(), NodeError>> {
    RunBuilder::new(options)
        .env(env)
        .http_runtime(http)
        .retention(more.retention)
        .joins(more.joins)
        .start_options(StartOptions::default().leads_first(more.leads_first))
        .allow_origins(origins)
        .run(shutdown)
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use crate::log::Durability;
    use crate::node::{MIN_SEGMENT_BYTES, Mailbox, OptionsError};

    #[tokio::test]
    async fn a_replica_outside_the_members_runs_only_if_it_joins() {
        let directory = tempfile::tempdir().unwrap();
        let any_port = "127.0.0.1:0".parse().unwrap();
        let member = std::net::TcpListener::bind(any_port).unwrap();
        let options = NodeOptions {
            id: 2,
            listen: any_port,
            peer_listen: any_port,
            peers: [(1, member.local_addr().unwrap().to_string())].into(),
            data_dir: directory.path().to_owned(),
            bootstrap: true,
            advertise_url: None,
            cluster_id: None,
            mailbox: Mailbox::Lanes,
            durability: Durability::Fsync,
            insecure: false,
            segment_bytes: MIN_SEGMENT_BYTES,
        };
        let refused = run(options.clone(), ready(())).await;
        assert!(
            matches!(
                refused,
                Err(NodeError::Options(OptionsError::NotInPeers(2)))
            ),
            "{refused:?}"
        );

        let more = MoreOptions {
            joins: true,
            ..MoreOptions::default()
        };
        let env = Env::system().unwrap();
        run_with(env, Handle::current(), options, more, ready(()))
            .await
            .unwrap();
        assert!(crate::node::cluster_in(directory.path()).unwrap().is_some());
    }
}
