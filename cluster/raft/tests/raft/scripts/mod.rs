//! Runs the scripts in `tests/scripts/`: readable conversations with the Raft core, each about one rule.
//!
//! A script controls a cluster step by step, and shows the messages and actions of each replica. To change a script,
//! edit its commands, run `UPDATE_GOLDENFILES=1 cargo test --test raft scripts`, and read the difference. [`Command`]
//! lists the commands. They print lines like these:
//!
//! ```text
//! 1→2 t3 AppendEntries after=4/2 [5/3 a] commit=4 round=7      replica 1 sends a message (index/term)
//! 1→2 ✗ …                                                     the message is lost: the link is cut
//! 1 is leader in term 3                                        its role, term or leader has changed
//! 1 writes batch 2: term=3 vote=1 [5/3 noop]                   the disk gets an append
//! 1 commits 5: [5/3 noop]                                      the state machine gets entries
//! 1 answers read 9 at 5                                        the read may be served at index 5
//! ```

mod world;

use std::error::Error;
use std::fmt::Write as _;
use std::num::NonZeroU32;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::Duration;

use telegraft_raft::{HardState, LogIndex, NodeId, ReadMode, SparePace, Term};
use world::{Filter, World};

/// The commands of the scripts.
#[derive(goldenscript::Command)]
enum Command {
    /// Creates a cluster with the replicas 1 to `nodes`, followed by learners. With `disk=manual`, writes become
    /// durable only by `sync`. The log begins after `base` (index/term).
    Cluster {
        #[arg(key)]
        nodes: u64,
        #[arg(key, optional)]
        learners: u64,
        #[arg(key)]
        disk: Option<String>,
        #[arg(key)]
        base: Option<String>,
        #[arg(key)]
        max_append_bytes: Option<usize>,
        #[arg(key)]
        max_inflight: Option<usize>,
        #[arg(key)]
        max_open_bytes: Option<usize>,
        #[arg(key)]
        tail_bytes: Option<usize>,
        #[arg(key)]
        max_reads: Option<usize>,
        /// How long entries may wait for a follower that no majority needs, in milliseconds.
        #[arg(key, optional)]
        spare_delay: u64,
        /// How many bytes such a follower gets in a second if it lacks many entries.
        #[arg(key, optional)]
        spare_rate: u32,
        /// How long after a commit the leader tells its idle followers, in milliseconds.
        #[arg(key)]
        announce_after: Option<u64>,
        /// The most bytes in a window that adapts. It grows to at most what the follower stores in 60 ms.
        #[arg(key)]
        window: Option<usize>,
    },
    /// Restarts a replica with a log of entries with these terms, and optionally with its own `base`.
    Boot {
        id: NodeId,
        #[arg(pos, many, optional)]
        terms: Vec<u64>,
        #[arg(key)]
        term: u64,
        #[arg(key)]
        vote: Option<NodeId>,
        #[arg(key)]
        base: Option<String>,
    },
    /// Lets time pass until the replica's timer is due. Only this replica handles timeouts.
    Campaign(NodeId),
    /// Does the same for the heartbeat of a leader.
    Heartbeat(NodeId),
    /// Makes replicas handle timeouts now.
    Timeout(Vec<NodeId>),
    /// Lets milliseconds pass. No replica handles timeouts.
    Wait(u64),
    /// Lets milliseconds pass, while replicas handle timeouts and messages arrive at once.
    Run(u64),
    /// Delivers the messages in the network, the oldest first. With `first=1` it delivers only the oldest.
    Deliver {
        #[arg(key)]
        from: Option<NodeId>,
        #[arg(key)]
        to: Option<NodeId>,
        #[arg(key)]
        kind: Option<String>,
        #[arg(key)]
        first: Option<usize>,
    },
    /// Delivers messages until the network is empty.
    Stabilize,
    /// Delivers messages and syncs disks until nothing is left.
    Settle {
        #[arg(key)]
        except: Option<NodeId>,
    },
    /// Drops messages.
    Drop {
        #[arg(key)]
        from: Option<NodeId>,
        #[arg(key)]
        to: Option<NodeId>,
        #[arg(key)]
        kind: Option<String>,
    },
    /// Holds messages back until `release`.
    Delay {
        #[arg(key)]
        from: Option<NodeId>,
        #[arg(key)]
        to: Option<NodeId>,
        #[arg(key)]
        kind: Option<String>,
    },
    /// Puts delayed messages back into the network.
    Release,
    /// Duplicates messages.
    Duplicate {
        #[arg(key)]
        from: Option<NodeId>,
        #[arg(key)]
        to: Option<NodeId>,
        #[arg(key)]
        kind: Option<String>,
    },
    /// Cuts one direction of a link.
    Cut {
        #[arg(key)]
        from: NodeId,
        #[arg(key)]
        to: NodeId,
    },
    /// Cuts all links of a replica, in both directions.
    Isolate(NodeId),
    /// Restores all links.
    Heal,
    /// Proposes commands in one wake-up.
    Propose(NodeId, Vec<String>),
    /// Asks for read indexes in one wake-up. With `mode=lease`, these are lease reads.
    Read(NodeId, Vec<u64>, #[arg(key = "mode")] Option<String>),
    /// Makes written batches durable: all, or the first `batches`. With `only=votes`, the disk is full and takes only
    /// their terms and votes.
    Sync(
        NodeId,
        #[arg(key = "batches")] Option<usize>,
        #[arg(key = "only")] Option<String>,
    ),
    /// Kills a replica. It loses everything that is not durable.
    Crash(NodeId),
    /// Starts a replica from its disk.
    Restart(NodeId),
    /// Informs a replica that a message to a peer was dropped.
    Unreachable(NodeId, #[arg(key = "peer")] NodeId),
    /// Completes a fetch from the disk. With `fail=true`, the read fails.
    Fetched(
        NodeId,
        #[arg(key = "peer")] NodeId,
        #[arg(key = "fail", optional)] bool,
    ),
    /// Asks a leader to transfer its leadership.
    Transfer(NodeId, #[arg(key = "to")] NodeId),
    /// Asks a leader to change the members.
    Change {
        id: NodeId,
        /// The new voters, as `1,2,4`.
        #[arg(key)]
        voters: String,
        #[arg(key)]
        learners: Option<String>,
    },
    /// Starts a new replica with an empty log. It knows no members.
    Join(NodeId),
    /// Tells a replica that its leader has found it to be an older copy.
    Refill(NodeId, #[arg(key = "leader")] NodeId),
    /// Forbids a replica to lead.
    StandAside(NodeId),
    /// Allows other commits and leaders than the earlier ones, after a majority has lost data.
    ForgetHistory,
    /// Prints the status of some or all replicas.
    Status(#[arg(pos, many, optional)] Vec<NodeId>),
    /// Prints the content of some or all disks.
    Disk(#[arg(pos, many, optional)] Vec<NodeId>),
}

/// Parses `1,2,4`.
fn ids(text: &str) -> Result<Vec<NodeId>, Box<dyn Error>> {
    let ids = text.split(',').filter(|id| !id.is_empty());
    Ok(ids.map(str::parse).collect::<Result<_, _>>()?)
}

struct Runner {
    world: World,
}

impl goldenscript::Runner for Runner {
    type Command = Command;

    fn run(
        &mut self,
        command: &Command,
        _context: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        let world = &mut self.world;
        match command {
            Command::Cluster {
                nodes,
                learners,
                disk,
                base,
                max_append_bytes,
                max_inflight,
                max_open_bytes,
                tail_bytes,
                max_reads,
                spare_delay,
                spare_rate,
                announce_after,
                window,
            } => {
                *world = World::default();
                world.manual_disk = disk.as_deref() == Some("manual");
                world.spare_pace = SparePace {
                    delay: Duration::from_millis(*spare_delay),
                    bytes_per_second: NonZeroU32::new(*spare_rate),
                };
                world.announce_after = announce_after.map(Duration::from_millis);
                world.window = *window;
                let limits = &mut world.config;
                let set = |limit: &mut usize, value: &Option<usize>| {
                    *limit = value.unwrap_or(*limit);
                };
                set(&mut limits.max_append_bytes, max_append_bytes);
                set(&mut limits.max_inflight_appends, max_inflight);
                set(&mut limits.max_open_bytes, max_open_bytes);
                set(&mut limits.tail_bytes, tail_bytes);
                set(&mut limits.max_pending_reads, max_reads);
                if let Some(base) = base {
                    world.base = parse_base(base)?;
                }
                world.start(*nodes, *learners);
            }
            Command::Boot {
                id,
                terms,
                term,
                vote,
                base,
            } => {
                let base = base.as_deref().map(parse_base).transpose()?;
                let hard_state = HardState {
                    term: *term,
                    vote: *vote,
                };
                world.boot(*id, base.unwrap_or(world.base), terms, hard_state);
            }
            Command::Campaign(id) | Command::Heartbeat(id) => world.wake_when_due(*id)?,
            Command::Timeout(ids) => {
                for id in ids {
                    world.wake(*id)?;
                }
            }
            Command::Wait(millis) => world.wait(*millis),
            Command::Run(millis) => world.run(*millis)?,
            Command::Deliver {
                from,
                to,
                kind,
                first,
            } => world.deliver(&Filter::new(*from, *to, kind), first.unwrap_or(usize::MAX))?,
            Command::Stabilize => world.stabilize()?,
            Command::Settle { except } => world.settle_all(*except)?,
            Command::Drop { from, to, kind } => {
                world.take(&Filter::new(*from, *to, kind));
            }
            Command::Delay { from, to, kind } => world.delay(&Filter::new(*from, *to, kind)),
            Command::Release => world.release(),
            Command::Duplicate { from, to, kind } => {
                world.duplicate(&Filter::new(*from, *to, kind));
            }
            Command::Cut { from, to } => world.cut(*from, *to),
            Command::Isolate(id) => world.isolate(*id),
            Command::Heal => world.heal(),
            Command::Propose(id, commands) => world.propose(*id, commands)?,
            Command::Read(id, reads, mode) => {
                let mode = match mode.as_deref() {
                    None => ReadMode::Linearizable,
                    Some("lease") => ReadMode::Lease,
                    Some(other) => return Err(format!("no read mode {other}").into()),
                };
                world.read(*id, reads, mode)?;
            }
            Command::Sync(id, batches, only) => {
                world.sync(*id, batches.unwrap_or(usize::MAX), only.is_some())?;
            }
            Command::Crash(id) => world.crash(*id)?,
            Command::Restart(id) => world.restart(*id),
            Command::Unreachable(id, peer) => world.unreachable(*id, *peer)?,
            Command::Fetched(id, peer, fail) => world.fetched(*id, *peer, *fail)?,
            Command::Change {
                id,
                voters,
                learners,
            } => world.change(*id, &ids(voters)?, &ids(learners.as_deref().unwrap_or(""))?)?,
            Command::Join(id) => world.join(*id),
            Command::Transfer(id, to) => world.transfer(*id, *to)?,
            Command::Refill(id, leader) => world.refill(*id, *leader)?,
            Command::StandAside(id) => world.stand_aside(*id)?,
            Command::ForgetHistory => world.forget_history(),
            Command::Status(ids) => world.status(ids),
            Command::Disk(ids) => world.disks(ids),
        }
        world.check();
        Ok(std::mem::take(&mut world.output))
    }
}

/// Parses an index and a term, like `10/3`.
fn parse_base(text: &str) -> Result<(LogIndex, Term), Box<dyn Error>> {
    let (index, term) = text.split_once('/').ok_or("a base is index/term")?;
    Ok((index.parse()?, term.parse()?))
}

/// Runs every file of the directory as a script, and names all that fail.
#[test]
fn scripts() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts");
    let mut paths: Vec<_> = std::fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    paths.sort();
    assert!(!paths.is_empty(), "there are no scripts");
    let mut failed = String::new();
    for path in paths {
        let mut runner = Runner {
            world: World::default(),
        };
        let run = AssertUnwindSafe(|| goldenscript::run(&mut runner, &path));
        match catch_unwind(run) {
            Ok(Ok(())) => {}
            Ok(Err(error)) => writeln!(failed, "{}: {error}", path.display()).unwrap(),
            Err(_) => writeln!(failed, "{}: differs, see above", path.display()).unwrap(),
        }
    }
    assert!(failed.is_empty(), "scripts that failed:\n{failed}");
}
