//! The options of a local cluster.

use std::fs;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{DumpableBehavior, dumpable_behavior};
use telegraft_cluster::env::{Disk, FsDisk};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{Mailbox, Retention};
use telegraft_types::{Conditions, Uneven};

use super::ports::LOOPBACK;
use super::{DiskLimit, LocalError, Program};

/// How the replicas of a local cluster are connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Links {
    /// Directly, on loopback.
    #[default]
    Direct,
    /// Through proxies in this process, which have their own thread. See [`LinkFault`](super::LinkFault).
    ///
    /// For another [`Program`](super::Program), the proxies pass bytes without knowing the protocol. What one read returns
    /// then counts as a frame, and nothing is lost, duplicated or reordered. These proxies refuse a connection unless `/proc`
    /// shows that a replica's own process holds it. If a program dials from a child process, use [`Links::Namespaces`].
    Faulty {
        /// The seed and the link's current fault determine what happens to the n-th frame of a link.
        seed: u64,
    },
    /// Each replica has its own network namespace. Needs root on Linux, see
    /// [`can_use_namespaces`](super::can_use_namespaces).
    Namespaces,
}

/// The program that the cluster's processes run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum System {
    /// Replicas of the chat.
    #[default]
    Telegraft,
    /// A single process with the HTTP server and no cluster behind it, which shows the highest
    /// possible rates.
    Null,
}

/// The options of a local cluster.
#[derive(Clone, Debug)]
pub struct LocalOptions {
    /// The `telegraft` binary.
    pub binary: PathBuf,
    /// The program that the cluster's processes run.
    pub system: System,
    /// The number of replicas.
    pub replicas: usize,
    /// The directory for the replicas' directories (`<dir>/node-<id>`). A cluster that already
    /// exists there continues.
    pub data_dir: PathBuf,
    /// The port at which the search for free ports begins. The default is 8350.
    pub base_port: Option<u16>,
    /// Whether writes are synced.
    pub durability: Durability,
    /// The order in which the replicas' consensus actors take their messages.
    pub mailbox: Mailbox,
    /// The time limit until a leader serves.
    pub ready_timeout: Duration,
    /// How the replicas are connected.
    pub links: Links,
    /// The size of each replica's disk. Such a disk is in memory, and its contents are lost when
    /// the cluster ends.
    pub disk: Option<DiskLimit>,
    /// The size of the replicas' log segments, in bytes. `None` keeps the default.
    pub segment_bytes: Option<u64>,
    /// The number of threads in each process that only serve clients. `None` chooses by the number of cores.
    pub http_threads: Option<usize>,
    /// How many messages the cluster keeps.
    pub retention: Retention,
    /// The network and the disk that the replicas pretend to have.
    pub conditions: Conditions,
    /// Another program that the processes run. Only the options on the number of replicas, their directory, addresses
    /// and links, and `ready_timeout` apply to it.
    pub program: Option<Arc<dyn Program>>,
    /// If the data directory does not exist yet, replica 1 does not wait for an election timeout. The binary must be of this
    /// version.
    pub elects_early: bool,
    /// With [`Links::Faulty`], the proxies pass bytes without knowing the protocol, as they do for a [`Program`].
    pub byte_proxies: bool,
    /// The directory of certificates with which the replicas use TLS. Proxies then pass bytes.
    pub certs: Option<PathBuf>,
    /// The id of a new cluster; by default a hash of its addresses.
    pub cluster_id: Option<String>,
    /// The address of this machine at which the replicas listen; by default that of loopback.
    pub address: Option<IpAddr>,
    /// The address at which other machines reach the replicas, if NAT makes it differ from `address`.
    pub public_address: Option<IpAddr>,
    /// The origins of pages that may open sockets to the replicas.
    pub origins: Vec<String>,
    /// The delays of single links, and a single slow disk.
    pub uneven: Uneven,
    /// Further arguments of `telegraft node`, the same for all replicas.
    pub arguments: Vec<String>,
    /// A cluster that has run before starts without the replicas that fail, if a majority of its voters still has its data.
    /// [`LocalCluster::ended`](super::LocalCluster::ended) names them. The replicas' directories decide which cluster
    /// starts, and whether any does. A new cluster begins only in an empty `data_dir`, and gets a random id. This is only
    /// for Telegraft's replicas, and not for [`Links::Namespaces`].
    pub needs_only_majority: bool,
}

impl LocalOptions {
    /// Returns the options of three replicas that sync their writes, with defaults for everything else.
    pub fn new(binary: impl Into<PathBuf>, data_dir: impl Into<PathBuf>) -> Self {
        LocalOptions {
            binary: binary.into(),
            system: System::Telegraft,
            replicas: 3,
            data_dir: data_dir.into(),
            base_port: None,
            durability: Durability::Fsync,
            mailbox: Mailbox::default(),
            ready_timeout: Duration::from_secs(20),
            links: Links::Direct,
            disk: None,
            segment_bytes: None,
            http_threads: None,
            retention: Retention::default(),
            conditions: Conditions::default(),
            program: None,
            elects_early: false,
            byte_proxies: false,
            certs: None,
            cluster_id: None,
            address: None,
            public_address: None,
            origins: Vec::new(),
            uneven: Uneven::default(),
            arguments: Vec::new(),
            needs_only_majority: false,
        }
    }

    pub(super) fn ip(&self) -> IpAddr {
        self.address.unwrap_or(LOOPBACK)
    }

    /// Returns the URL of a replica at `address`.
    pub(super) fn url(&self, address: SocketAddr) -> String {
        match self.certs {
            Some(_) => format!("https://{address}"),
            None => format!("http://{address}"),
        }
    }
}

/// The path of this process's own program, for starting replicas. It refers to the running program
/// even after a new build has replaced the file, so all replicas of a long run are the same.
/// Under an emulator, it is the path of the file.
///
/// # Errors
/// If `/proc` is missing.
pub fn this_program() -> io::Result<PathBuf> {
    let file = std::env::current_exe()?;
    let pid = std::process::id();
    // Under an emulator, `/proc/<pid>/exe` leads other processes to the emulator. The emulator fakes that link for its
    // own process, but not the link under `task/`.
    let is_native = fs::read_link(format!("/proc/{pid}/task/{pid}/exe")).is_ok_and(|it| it == file);
    // Other processes can only open the link if this process is dumpable. It is not if, for example, its file has
    // capabilities.
    if is_native && matches!(dumpable_behavior(), Ok(DumpableBehavior::Dumpable)) {
        Ok(format!("/proc/{pid}/exe").into())
    } else {
        Ok(file)
    }
}

/// Creates the data directory for its owner only, and makes its path absolute.
pub(super) fn absolute(mut options: LocalOptions) -> Result<LocalOptions, LocalError> {
    if options.replicas == 0 {
        return Err(LocalError::invalid("a cluster has at least one replica"));
    }
    options.data_dir = FsDisk
        .create_dir_all(&options.data_dir)
        .and_then(|()| fs::canonicalize(&options.data_dir))
        .map_err(LocalError::io(format!(
            "make the directory {}",
            options.data_dir.display()
        )))?;
    Ok(options)
}
