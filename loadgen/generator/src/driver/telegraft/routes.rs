//! The replicas' addresses, and which replica a request goes to.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::Request;
use serde::{Deserialize, Serialize};
use telegraft_cluster::client::{Server, UrlError, distance};
use telegraft_formats::workload::Targets;
use telegraft_formats::workload::bounds::MAX_FAULTS;

use crate::driver::Endpoint;
pub use crate::driver::set_up::RoutesError;

/// The replicas' addresses, and the replica that is believed to lead.
///
/// ⚠ Requests go only to the addresses that the caller gives. A response can only choose among them.
#[derive(Debug)]
pub struct Routes {
    /// The time that the WAN latency of these replicas adds to a timeout.
    pub margin: Duration,
    /// The first replicas, and then a slot for each replica that a planned fault may add.
    replicas: Box<[OnceLock<Route>]>,
    /// The replicas over which clients are spread, and which they try in turn after a failure. Only
    /// the first `rotation_len` entries are in use.
    rotation: Box<[AtomicUsize]>,
    rotation_len: AtomicUsize,
    targets: Targets,
    leader: AtomicUsize,
    /// The first leader named in a response that is not among these replicas.
    outside_leader: OnceLock<String>,
}

#[derive(Debug)]
struct Route {
    /// The address by which the cluster names the replica.
    advertised: String,
    server: Server,
}

/// A step of a planned change of the members. Replicas are named by their URLs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum MemberEvent {
    /// A new replica runs. Clients follow it if a response names it as the leader.
    Started(String),
    /// A new replica has become a voter, in the place of `replaced` if there is one.
    Joined {
        /// The new replica's URL.
        url: String,
        /// The URL of the replica that it replaces.
        replaced: Option<String>,
    },
}

impl Route {
    fn to(endpoint: &Endpoint) -> Result<Route, RoutesError> {
        let url = endpoint.url.clone();
        let server = Server::at(&url).map_err(|error| match error {
            UrlError::Invalid(reason) => RoutesError::NotUrl { url, reason },
            _ => RoutesError::NotHttp(url),
        })?;
        Ok(Route {
            advertised: endpoint.advertised.clone(),
            server,
        })
    }
}

/// The index of a replica among the addresses.
pub type ReplicaIndex = usize;

impl Routes {
    /// Creates routes to the replicas at `urls`, which their cluster names by the same addresses.
    ///
    /// # Errors
    /// When there is no address, or one of them is not a URL.
    pub fn new(urls: &[String], targets: Targets) -> Result<Self, RoutesError> {
        let endpoints: Vec<Endpoint> = urls.iter().cloned().map(Endpoint::from).collect();
        Routes::to(&endpoints, targets)
    }

    /// Creates routes to the replicas at `endpoints`.
    ///
    /// # Errors
    /// When there is no address, or one of them is not a URL.
    pub fn to(endpoints: &[Endpoint], targets: Targets) -> Result<Self, RoutesError> {
        if endpoints.is_empty() {
            return Err(RoutesError::Empty);
        }
        let capacity = endpoints.len() + MAX_FAULTS;
        let mut replicas = Vec::with_capacity(capacity);
        for endpoint in endpoints {
            replicas.push(OnceLock::from(Route::to(endpoint)?));
        }
        replicas.resize_with(capacity, OnceLock::new);
        Ok(Routes {
            margin: distance::margin(endpoints.iter().map(|endpoint| &endpoint.url)),
            replicas: replicas.into(),
            rotation: (0..capacity).map(AtomicUsize::new).collect(),
            rotation_len: AtomicUsize::new(endpoints.len()),
            targets,
            leader: AtomicUsize::new(0),
            outside_leader: OnceLock::new(),
        })
    }

    /// The number of replicas.
    pub fn count(&self) -> usize {
        self.known().count()
    }

    fn known(&self) -> impl Iterator<Item = &Route> {
        self.replicas.iter().map_while(OnceLock::get)
    }

    fn route(&self, replica: ReplicaIndex) -> &Route {
        self.replicas[replica].get().expect("the replica is known")
    }

    fn index_of(&self, advertised: &[u8]) -> Option<ReplicaIndex> {
        self.known()
            .position(|route| route.advertised.as_bytes() == advertised)
    }

    fn rotation(&self) -> &[AtomicUsize] {
        &self.rotation[..self.rotation_len.load(Ordering::Acquire)]
    }

    fn position_in_rotation(&self, replica: ReplicaIndex) -> Option<usize> {
        let mut rotation = self.rotation().iter();
        rotation.position(|entry| entry.load(Ordering::Acquire) == replica)
    }

    /// Follows a change of the members. Only one task may call this.
    ///
    /// A replacement takes over the clients of its predecessor. An additional replica gets clients
    /// only if they look for the leader, so that it does not move the clients of the others.
    pub fn follow(&self, event: &MemberEvent) {
        match event {
            MemberEvent::Started(url) => {
                let route = Route::to(&url.clone().into()).expect("the launcher made the URL");
                let stored = self.replicas[self.count()].set(route);
                stored.expect("only one task adds replicas");
            }
            MemberEvent::Joined { url, replaced } => {
                // A remote generator may have missed the start, if its host was lost.
                let Some(new) = self.index_of(url.as_bytes()) else {
                    return;
                };
                let old = replaced
                    .as_ref()
                    .and_then(|url| self.index_of(url.as_bytes()));
                if let Some(position) = old.and_then(|old| self.position_in_rotation(old)) {
                    self.rotation[position].store(new, Ordering::Release);
                } else if self.targets == Targets::Leader {
                    let len = self.rotation().len();
                    self.rotation[len].store(new, Ordering::Release);
                    self.rotation_len.store(len + 1, Ordering::Release);
                }
            }
        }
    }

    /// Returns a `GET` request for `path`, which begins with a slash, on a replica.
    pub fn request(&self, replica: ReplicaIndex, path: &str) -> Request<Full<Bytes>> {
        self.server(replica).request(path)
    }

    /// Returns the server of a replica.
    pub fn server(&self, replica: ReplicaIndex) -> &Server {
        &self.route(replica).server
    }

    /// Returns host and port of a replica.
    pub fn address(&self, replica: ReplicaIndex) -> &str {
        self.server(replica).address()
    }

    /// Returns the replica that is believed to lead.
    pub(super) fn leader(&self) -> ReplicaIndex {
        self.leader.load(Ordering::Acquire)
    }

    /// Returns the replica to which the `nth` operation of `client` goes first.
    pub fn first(&self, client: usize, nth: u64) -> ReplicaIndex {
        let rotation = self.rotation();
        let len = rotation.len();
        let position = match self.targets {
            Targets::Leader => return self.leader(),
            Targets::Any => client % len,
            Targets::RoundRobin => {
                let nth = usize::try_from(nth % len as u64).expect("below a usize");
                (client + nth) % len
            }
        };
        rotation[position].load(Ordering::Acquire)
    }

    /// Records the leader that `replica` has named in a response.
    pub fn learn(&self, replica: ReplicaIndex, leader_url: &[u8]) {
        // The fast path: the leader has not changed.
        if leader_url == self.route(self.leader()).advertised.as_bytes() {
            return;
        }
        match self.index_of(leader_url) {
            Some(new) => {
                tracing::debug!(from = replica, leader = new, "the leader has changed");
                self.leader.store(new, Ordering::Release);
            }
            None if self.targets != Targets::Leader => {}
            None => {
                let name = || String::from_utf8_lossy(leader_url).into_owned();
                self.outside_leader.get_or_init(name);
            }
        }
    }

    /// Returns the first leader named in a response that is not among these replicas. Requests for
    /// the leader went to these replicas instead, which forwarded them.
    pub fn outsider(&self) -> Option<&str> {
        self.outside_leader.get().map(String::as_str)
    }

    /// Returns where a request goes next after it failed at `replica`. If the response has named a
    /// leader, a request for the leader goes there.
    pub fn after_failure(&self, replica: ReplicaIndex, named_leader: bool) -> ReplicaIndex {
        let rotation = self.rotation();
        let position = self.position_in_rotation(replica);
        let next_position = position.map_or(0, |position| (position + 1) % rotation.len());
        let next = rotation[next_position].load(Ordering::Acquire);
        if self.targets != Targets::Leader {
            return next;
        }
        if !named_leader {
            // The first client whose request fails advances the assumed leader for all clients. For
            // the others, the compare-and-exchange fails, because the leader is no longer
            // `replica`.
            let _ =
                self.leader
                    .compare_exchange(replica, next, Ordering::Release, Ordering::Relaxed);
        }
        self.leader()
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use hyper::header::{AUTHORIZATION, HOST};

    use super::*;

    fn routes(targets: Targets) -> Routes {
        let urls = ["http://127.0.0.1:1", "http://127.0.0.1:2", "http://h:3"];
        Routes::new(&urls.map(str::to_owned), targets).expect("URLs")
    }

    #[test]
    fn requests_follow_the_leader() {
        let routes = routes(Targets::Leader);
        assert_eq!(routes.first(5, 9), 0);
        routes.learn(0, b"http://h:3");
        assert_eq!(routes.first(5, 10), 2);
        routes.learn(2, b"http://elsewhere:1");
        assert_eq!(routes.first(5, 11), 2, "an unknown leader is ignored");
        assert_eq!(routes.outsider(), Some("http://elsewhere:1"));
        assert_eq!(routes.after_failure(2, true), 2, "the leader is busy");
        assert_eq!(routes.after_failure(2, false), 0, "the leader is gone");
        assert_eq!(
            routes.after_failure(2, false),
            0,
            "the leader moves on once"
        );
    }

    /// Lets `url` join, in the place of `replaced`.
    fn join(routes: &Routes, url: &str, replaced: Option<&str>) {
        routes.follow(&MemberEvent::Started(url.to_owned()));
        routes.follow(&MemberEvent::Joined {
            url: url.to_owned(),
            replaced: replaced.map(str::to_owned),
        });
    }

    #[test]
    fn the_search_for_the_leader_includes_new_voters_and_skips_removed_ones() {
        let routes = routes(Targets::Leader);
        join(&routes, "http://h:4", Some("http://127.0.0.1:2"));
        join(&routes, "http://h:5", None);
        routes.follow(&MemberEvent::Started("http://h:6".to_owned()));
        let fail = |_| routes.after_failure(routes.leader(), false);
        assert_eq!([(); 4].map(fail), [3, 2, 4, 0]);
        routes.learn(0, b"http://h:6");
        assert_eq!(routes.address(routes.first(0, 0)), "h:6");
        assert_eq!(routes.outsider(), None);
        routes.learn(5, b"http://elsewhere:1");
        assert_eq!(routes.first(0, 1), 5, "a response adds no address");
    }

    #[test]
    fn spread_clients_move_only_to_the_replacement_of_their_replica() {
        for targets in [Targets::Any, Targets::RoundRobin] {
            let routes = routes(targets);
            let assigned = || [0, 1, 2, 3].map(|client| routes.first(client, 0));
            join(&routes, "http://h:4", None);
            assert_eq!(assigned(), [0, 1, 2, 0]);
            assert_eq!(routes.after_failure(2, false), 0);
            join(&routes, "http://h:5", Some("http://127.0.0.1:2"));
            assert_eq!(assigned(), [0, 4, 2, 0]);
            assert_eq!(routes.after_failure(0, false), 4);
        }
    }

    #[test]
    fn requests_take_path_prefix_host_and_credentials_from_the_url() {
        let urls = ["http://me:a%20b@h:80/a/", "http://[::1]:8351"].map(str::to_owned);
        let routes = Routes::new(&urls, Targets::Any).expect("URLs");
        let request = routes.request(0, "/v1/x?limit=5");
        assert_eq!(request.uri(), "/a/v1/x?limit=5");
        assert_eq!(request.headers()[HOST], "h");
        assert_eq!(request.headers()[AUTHORIZATION], "Basic bWU6YSBi");
        assert_eq!(routes.address(0), "h:80");
        let request = routes.request(1, "/v1/x");
        assert_eq!(request.headers()[HOST], "[::1]:8351");
        assert!(!request.headers().contains_key(AUTHORIZATION));
        assert_eq!(routes.address(1), "[::1]:8351");
        let error = Routes::new(&["ftp://h".to_owned()], Targets::Any).expect_err("no HTTP");
        assert_matches!(error, RoutesError::NotHttp(_));
    }

    #[test]
    fn a_leader_is_recognized_by_its_advertised_address() {
        let endpoints = ["http://localhost:1", "http://localhost:2"].map(|url| Endpoint {
            url: url.to_owned(),
            advertised: url.replace("localhost", "10.0.0.7"),
        });
        let routes = Routes::to(&endpoints, Targets::Leader).expect("URLs");
        routes.learn(0, b"http://10.0.0.7:2");
        assert_eq!(routes.first(5, 9), 1);
        assert_eq!(routes.address(1), "localhost:2");
        assert_eq!(routes.outsider(), None);
    }

    #[test]
    fn any_and_round_robin_spread_requests_over_the_replicas() {
        let any = routes(Targets::Any);
        any.learn(0, b"http://h:3");
        let replicas: Vec<ReplicaIndex> = (0..6).map(|client| any.first(client, 77)).collect();
        assert_eq!(replicas, [0, 1, 2, 0, 1, 2]);
        let round_robin = routes(Targets::RoundRobin);
        let replicas: Vec<ReplicaIndex> = (0..6).map(|nth| round_robin.first(1, nth)).collect();
        assert_eq!(replicas, [1, 2, 0, 1, 2, 0]);
        assert_eq!(round_robin.after_failure(2, true), 0);
        assert!(Routes::new(&[], Targets::Any).is_err());
        assert!(Routes::new(&["nonsense".to_owned()], Targets::Any).is_err());
    }
}
