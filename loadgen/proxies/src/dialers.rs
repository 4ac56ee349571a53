//! Finds the replica that has dialed a connection: one of its processes holds the socket at the other end.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use telegraft_cluster::raft::NodeId;

use crate::sockets;

/// Returns the replica that has dialed a proxy, from the source of the connection and the proxy's address. It may block.
pub type FindDialer = Arc<dyn Fn(SocketAddr, SocketAddr) -> Option<NodeId> + Send + Sync>;

/// The processes that may dial the proxies.
pub struct Dialers {
    pids: Mutex<BTreeMap<NodeId, u32>>,
    /// The number of connections whose dialer was not found.
    unknown: AtomicU64,
    anywhere: Option<FindDialer>,
    group: fn(u32) -> Vec<u32>,
}

impl fmt::Debug for Dialers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dialers")
            .field("pids", &self.pids)
            .finish_non_exhaustive()
    }
}

impl Dialers {
    /// `group` lists the processes in a process group. `anywhere` searches all machines, if the cluster spans several.
    pub fn new(group: fn(u32) -> Vec<u32>, anywhere: Option<FindDialer>) -> Self {
        Dialers {
            pids: Mutex::default(),
            unknown: AtomicU64::new(0),
            anywhere,
            group,
        }
    }

    /// The first process of each replica. ⚠ Hold this lock from before a process starts until its id is noted: the process may dial
    /// at once, and the search then waits.
    pub fn pids(&self) -> MutexGuard<'_, BTreeMap<NodeId, u32>> {
        self.pids.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The number of connections whose dialer was not found.
    pub fn unknown(&self) -> u64 {
        self.unknown.load(Ordering::Relaxed)
    }

    /// Returns the replica that has dialed `proxy` from `source`, if it still holds the socket. Blocks.
    pub(crate) fn find(&self, source: SocketAddr, proxy: SocketAddr) -> Option<NodeId> {
        let found = match &self.anywhere {
            Some(find) => find(source, proxy),
            None => self.find_here(source, proxy),
        };
        if found.is_none() {
            self.unknown.fetch_add(1, Ordering::Relaxed);
        }
        found
    }

    /// Returns the replica on this machine that has dialed `proxy` from `source`, if it still holds the socket. Blocks.
    pub fn find_here(&self, source: SocketAddr, proxy: SocketAddr) -> Option<NodeId> {
        // A socket that its process has closed has the inode 0.
        let inode = sockets::inode(source, proxy).filter(|inode| *inode != 0);
        inode.and_then(|inode| {
            let socket = PathBuf::from(format!("socket:[{inode}]"));
            let holds = |pid: u32| {
                let files = fs::read_dir(format!("/proc/{pid}/fd"));
                let mut files = files.into_iter().flatten().flatten();
                files.any(|file| fs::read_link(file.path()).is_ok_and(|target| target == socket))
            };
            let pids = self.pids().clone();
            // Try each replica's first process before the rest of its group, which takes longer to search.
            let first = pids.iter().find(|(_, pid)| holds(**pid));
            let any = first.or_else(|| {
                pids.iter()
                    .find(|(_, pid)| (self.group)(**pid).into_iter().any(holds))
            });
            any.map(|(id, _)| *id)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, TcpListener, TcpStream};
    use std::os::fd::OwnedFd;
    use std::process::{Child, Command};

    use super::*;

    /// A process that holds a connection, and ends when the other side closes it.
    fn dialer(proxy: SocketAddr) -> (Child, SocketAddr) {
        let socket = TcpStream::connect(proxy).expect("it listens");
        let source = socket.local_addr().expect("it is connected");
        let child = Command::new("cat").stdin(OwnedFd::from(socket)).spawn();
        (child.expect("there is a cat"), source)
    }

    #[test]
    fn a_connection_belongs_to_the_replica_whose_latest_process_holds_it() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        let proxy = listener.local_addr().expect("it is bound");
        let [one, two, restarted] = [(); 3].map(|()| dialer(proxy));
        let dialers = Dialers::new(|_| Vec::new(), None);
        dialers.pids().extend([(1, one.0.id()), (2, two.0.id())]);
        let found = || [&one, &two, &restarted].map(|(_, source)| dialers.find(*source, proxy));
        assert_eq!(found(), [Some(1), Some(2), None]);
        dialers.pids().insert(1, restarted.0.id());
        assert_eq!(found(), [None, Some(2), Some(1)]);
        assert_eq!(dialers.unknown(), 2);
        for (mut child, _) in [one, two, restarted] {
            child.kill().expect("it is our child");
            child.wait().expect("it ends");
        }
    }
}
