//! Starts clusters for the tests, and waits for conditions.

use std::cell::RefCell;
use std::fs;
use std::net::Ipv4Addr;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use telegraft_cluster::node::Mailbox;
use telegraft_testbed::{LocalCluster, LocalOptions, MachineLock, Replica};
use tempfile::TempDir;
use tokio::net::TcpSocket;

/// The program under test.
pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_telegraft");

/// The number of tests that run clusters at the same time on this machine, also over several test
/// processes. With more, elections would fail for lack of processor time. `.cargo/config.toml` starts as
/// many test threads.
const SLOTS: usize = 6;
/// The time limit for a free slot.
const SLOT_TIMEOUT: Duration = Duration::from_secs(600);
/// The time limit for conditions that take a second on an idle machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const POLL: Duration = Duration::from_millis(20);

/// Calls `ask` until it returns an answer.
///
/// # Panics
/// If there is no answer within [`TIMEOUT`].
pub(crate) async fn until<T>(what: &str, ask: impl AsyncFnMut() -> Option<T>) -> T {
    wait_at_most(TIMEOUT, what, ask).await
}

pub(crate) async fn wait_at_most<T>(
    timeout: Duration,
    what: &str,
    mut ask: impl AsyncFnMut() -> Option<T>,
) -> T {
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        assert!(Instant::now() < deadline, "not within {timeout:?}: {what}");
        tokio::time::sleep(POLL).await;
    }
}

/// The [`SLOTS`] of one test. All its clusters share them, until the last one is dropped.
pub(crate) type Slots = Arc<Vec<MachineLock>>;

thread_local! {
    /// The slots of the test that runs on this thread.
    static OWN: RefCell<Weak<Vec<MachineLock>>> = const { RefCell::new(Weak::new()) };
}

/// Waits for one of the [`SLOTS`].
pub(crate) async fn slot() -> Slots {
    slots(1).await
}

/// Waits for all [`SLOTS`], so that no other cluster runs.
pub(crate) async fn all_slots() -> Slots {
    slots(SLOTS).await
}

/// Waits for several [`SLOTS`]. Two tests that each held a part and waited for more would wait forever. So one test at a time
/// collects its slots, and a test that has slots gets the same ones again.
pub(crate) async fn slots(count: usize) -> Slots {
    let what = "a turn to run a cluster";
    let turn = wait_at_most(SLOT_TIMEOUT, what, async || {
        match OWN.with_borrow(Weak::upgrade) {
            Some(own) => Some(ControlFlow::Break(own)),
            None => try_lock("turn").map(ControlFlow::Continue),
        }
    });
    let _turn = match turn.await {
        ControlFlow::Continue(turn) => turn,
        ControlFlow::Break(own) => {
            assert!(own.len() >= count, "a test asks for all its slots at once");
            return own;
        }
    };
    let mut held = Vec::new();
    wait_at_most(SLOT_TIMEOUT, what, async || {
        let free = (0..SLOTS).filter_map(|slot| try_lock(&format!("slot-{slot}")));
        held.extend(free.take(count - held.len()));
        (held.len() == count).then_some(())
    })
    .await;
    let own = Arc::new(held);
    OWN.set(Arc::downgrade(&own));
    own
}

#[tokio::test]
async fn a_test_that_has_a_slot_never_waits_for_another() {
    let (first, second) = tokio::join!(slot(), slot());
    assert!(Arc::ptr_eq(&first, &second));
}

fn try_lock(name: &str) -> Option<MachineLock> {
    MachineLock::try_take(&format!("telegraft-test-{name}")).expect("a socket")
}

/// A test's own cluster. Dropping it ends the replicas and removes their directory.
pub(crate) struct Cluster {
    pub(crate) local: LocalCluster,
    pub(crate) dir: TempDir,
    pub(crate) slot: Slots,
}

impl Cluster {
    pub(crate) async fn start(replicas: usize) -> Cluster {
        let slot = slot().await;
        let dir = TempDir::new().expect("a directory for the cluster");
        Cluster::start_in(dir, replicas, slot).await
    }

    /// Starts a cluster with changed options.
    pub(crate) async fn start_with(
        replicas: usize,
        change: impl FnOnce(&mut LocalOptions),
    ) -> Cluster {
        let slot = slot().await;
        let dir = TempDir::new().expect("a directory for the cluster");
        let mut options = options(dir.path(), replicas);
        change(&mut options);
        let local = LocalCluster::start(options)
            .await
            .expect("the cluster starts");
        Cluster { local, dir, slot }
    }

    /// Waits until a replica leads that is not in `not`.
    pub(crate) async fn wait_for_leader_except(&self, not: &[u64]) -> u64 {
        until("another one leads", async || {
            let leader = self.local.wait_for_leader(TIMEOUT).await.ok()?;
            (!not.contains(&leader)).then_some(leader)
        })
        .await
    }

    pub(crate) async fn start_in(dir: TempDir, replicas: usize, slot: Slots) -> Cluster {
        let local = LocalCluster::start(options(dir.path(), replicas))
            .await
            .expect("the cluster starts");
        Cluster { local, dir, slot }
    }

    pub(crate) fn replica(&self, id: u64) -> Replica {
        let mut replicas = self.local.replicas().into_iter();
        replicas
            .find(|replica| replica.id == id)
            .expect("a replica of the cluster")
    }

    pub(crate) fn urls(&self) -> Vec<String> {
        let replicas = self.local.replicas().into_iter();
        replicas.map(|replica| replica.url).collect()
    }

    pub(crate) async fn leader(&self) -> u64 {
        self.local
            .wait_for_leader(TIMEOUT)
            .await
            .expect("a leader serves")
    }

    /// The id of a replica that does not lead.
    pub(crate) async fn follower(&self) -> u64 {
        let leader = self.leader().await;
        let mut replicas = self.local.replicas().into_iter();
        replicas
            .find(|replica| replica.id != leader)
            .expect("more than one replica")
            .id
    }

    /// What a replica has written to its standard error since its directory was created.
    pub(crate) fn log(&self, id: u64) -> String {
        fs::read_to_string(self.dir.path().join(format!("node-{id}.log"))).expect("its log")
    }

    /// Waits until a replica's log contains `text`.
    pub(crate) async fn wait_for_log(&self, id: u64, text: &str) {
        let what = format!("replica {id} says {text:?}");
        until(&what, async || self.log(id).contains(text).then_some(())).await;
    }
}

/// Returns a different first port for each cluster. A stopped cluster needs its own ports again, so
/// no other cluster may take them in the meantime.
pub(crate) fn base_port() -> u16 {
    /// Above the ports of clusters with the default base. The last block ends below the range for outgoing connections.
    const FIRST: u16 = 11_500;
    /// More ports than one cluster needs.
    const EACH: u16 = 20;
    /// A cluster also has ports 1,000 and 2,000 above its first one. So a block of 3,000 ports has room for so many.
    const IN_BLOCK: u16 = 1_000 / EACH;
    const BLOCKS: u16 = 7;
    static CLUSTERS: AtomicU16 = AtomicU16::new(0);
    let nth = CLUSTERS.fetch_add(1, Ordering::Relaxed);
    FIRST + nth / IN_BLOCK % BLOCKS * 3_000 + nth % IN_BLOCK * EACH
}

/// A reserved port on loopback. It refuses connections until a replica listens on it.
///
/// The socket is bound with `SO_REUSEADDR` and does not listen. So a replica can bind the port too, and the system gives it
/// to nobody else, not even while that replica is down.
pub(crate) struct Port(TcpSocket);

impl Port {
    pub(crate) fn reserve() -> Port {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.set_reuseaddr(true).expect("it has this option");
        let any = (Ipv4Addr::LOCALHOST, 0).into();
        socket.bind(any).expect("a free port");
        Port(socket)
    }

    pub(crate) fn address(&self) -> String {
        self.0.local_addr().expect("it is bound").to_string()
    }
}

/// The options that all clusters here share.
pub(crate) fn options(dir: &Path, replicas: usize) -> LocalOptions {
    LocalOptions {
        replicas,
        base_port: Some(base_port()),
        mailbox: Mailbox::Lanes,
        ready_timeout: TIMEOUT,
        ..LocalOptions::new(BINARY, dir)
    }
}

/// Whether the process exists and is a replica or launcher of ours.
pub(crate) fn is_running(pid: u32) -> bool {
    // A dead process that nobody has reaped has no command line.
    fs::read(format!("/proc/{pid}/cmdline"))
        .is_ok_and(|line| String::from_utf8_lossy(&line).contains("telegraft"))
}
