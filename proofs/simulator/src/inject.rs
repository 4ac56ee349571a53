//! Carries out the faults of a plan.

use std::path::{Path, PathBuf};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::env::Disk as _;
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::testbed::sim::{Cut, LinkFaults, NetworkCounts, SimDisk};
use tokio::time::{sleep, timeout};

use crate::data_dir::{DATA_DIR, has_whole_log, is_log, log_dir};
use crate::fault::{Disks, Fault, Shape, Target};
use crate::mistakes;
use crate::plan::Due;
use crate::rule::Rule;
use crate::world::{Down, World};

/// How long a stopping leader may take to hand over, as in the product's `run`.
const HAND_OVER: Duration = Duration::from_millis(1_500);

/// How long to wait for a node's next sync.
const SYNC_WITHIN: Duration = Duration::from_secs(3);
/// The interval at which a sync and the end of a node are checked.
const SYNC_CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// How long a node may run after a sync of its log has failed.
const STOPS_WITHIN: Duration = Duration::from_millis(250);

/// Waits until a fault is due, begins it, and ends it. It hits only the `targets` and their links.
pub(crate) async fn carry_out(world: World, number: usize, due: Due, targets: Vec<NodeId>) {
    sleep(due.at).await;
    // A mistake decides by itself whether other faults may be in force.
    let _turn = match due.fault {
        Fault::Mistake(_) => None,
        _ => Some(world.beside_other_faults().await),
    };
    world.judge().fault(true);
    Injection {
        rng: StdRng::seed_from_u64(due.seed),
        number,
        length: due.length,
        seed: due.seed,
        world: world.clone(),
        targets,
    }
    .run(&due.fault)
    .await;
    world.judge().fault(false);
}

struct Injection {
    world: World,
    number: usize,
    length: Duration,
    seed: u64,
    rng: StdRng,
    targets: Vec<NodeId>,
}

impl Injection {
    fn node(&mut self, target: Target) -> NodeId {
        let leader = self.world.judge().leader();
        let id = target.settle(self.world.plan().nodes, leader, &mut self.rng);
        let mut choices = self.targets.clone();
        // A fault on a node that is down has no effect, so choose one that runs.
        if choices.iter().any(|id| self.is_up(*id)) {
            choices.retain(|id| self.is_up(*id));
        }
        if choices.contains(&id) {
            return id;
        }
        *choices.choose(&mut self.rng).expect("a fault has targets")
    }

    fn may_hit_link(&self, a: NodeId, b: NodeId) -> bool {
        a != b && (self.targets.contains(&a) || self.targets.contains(&b))
    }

    fn is_up(&self, id: NodeId) -> bool {
        self.world.up(id).is_some()
    }

    /// Reports to the judge whether the fault had an effect.
    fn took_effect(&self, fault: &Fault, had_effect: bool) {
        if had_effect {
            self.world.judge().took_effect(fault.kind());
        }
    }

    fn log_begin(&self, fault: &Fault, target_name: &str) {
        let length = self.length.as_secs_f64();
        self.world
            .judge()
            .log(|| format!("FAULT {fault}: {target_name}, for {length:.3} s"));
    }

    fn log_begin_at(&self, fault: &Fault, id: NodeId) {
        self.log_begin(fault, &format!("node {id}"));
    }

    async fn run(&mut self, fault: &Fault) {
        match fault {
            Fault::Partition { shape, cut } => self.partition(fault, *shape, *cut).await,
            Fault::Frames { faults, everywhere } => {
                self.damage_frames(fault, *faults, *everywhere).await;
            }
            Fault::BreakConnections => self.break_connections(fault),
            Fault::Pause(target) => {
                let id = self.node(*target);
                self.log_begin_at(fault, id);
                self.took_effect(fault, self.is_up(id));
                self.world.pause(id);
                sleep(self.length).await;
                self.world.resume(id);
                self.log_end(fault);
            }
            Fault::StopInside(target, reads) => {
                let id = self.node(*target);
                if self.world.up(id).is_some() {
                    self.log_begin_at(fault, id);
                    let was_stopped = self.world.stop_inside(id, *reads, self.length).await;
                    self.took_effect(fault, was_stopped);
                }
            }
            Fault::Kill(target) => self.down(fault, *target, Down::Killed).await,
            Fault::Power(target) => self.down(fault, *target, Down::Power).await,
            Fault::PowerAtEffect(target, effects) => {
                let id = self.node(*target);
                self.log_begin_at(fault, id);
                let disk = self.world.disk(id);
                let before = disk.counts().crashes;
                disk.cut_power_after(*effects);
                sleep(self.length).await;
                disk.disarm();
                self.took_effect(fault, disk.counts().crashes > before || !disk.has_power());
                // A node that writes nothing has not noticed.
                if !disk.has_power() && self.is_up(id) {
                    self.world.hold(id);
                    self.world.bring_down(id, Down::Power, self.seed);
                    self.world.release(id).await;
                }
            }
            Fault::KillAll => self.all_down(fault, Down::Killed).await,
            Fault::PowerAll => self.all_down(fault, Down::Power).await,
            Fault::FailSync(target) => {
                let id = self.node(*target);
                self.log_begin_at(fault, id);
                self.fail_sync(fault, id).await;
            }
            Fault::SlowDisk(disks, most) => self.slow_disks(fault, *disks, *most).await,
            Fault::HangSync(target) => {
                let id = self.node(*target);
                self.hang_sync(fault, id).await;
            }
            Fault::Flip => self.flip(fault).await,
            Fault::FlipRunning(target) => {
                let id = self.node(*target);
                self.flip_running(fault, id);
                sleep(self.length).await;
            }
            Fault::Wipe => self.wipe(fault).await,
            Fault::FullDisk(disks, left) => self.fill_disks(fault, *disks, *left).await,
            Fault::StepClock(target, millis) => {
                let id = self.node(*target);
                if let Some(up) = self.world.up(id) {
                    self.log_begin_at(fault, id);
                    self.took_effect(fault, *millis != 0);
                    up.sim.step_wall_clock(*millis);
                }
            }
            Fault::Drift(target, ppm) => {
                let id = self.node(*target);
                self.log_begin_at(fault, id);
                self.took_effect(fault, *ppm != 0 && self.is_up(id));
                self.world.drift(id, self.number, Some(*ppm));
                sleep(self.length).await;
                self.world.drift(id, self.number, None);
                self.log_end(fault);
            }
            Fault::Stop(target) => self.stop(fault, *target).await,
            Fault::Mistake(mistake) => {
                let (world, rng) = (&self.world, &mut self.rng);
                let made = mistakes::make(world, *mistake, self.number, self.length, rng).await;
                self.took_effect(fault, made.is_some());
            }
        }
    }

    /// Cuts the links of a partition, and mends them at the end.
    async fn partition(&mut self, fault: &Fault, shape: Shape, cut: Cut) {
        let leader = self.world.judge().leader();
        let mut links = shape.links(self.world.plan().nodes, leader, self.seed);
        links.retain(|(a, b)| self.may_hit_link(*a, *b));
        self.log_begin(fault, &shown(&links));
        self.world.cut(self.number, &links, Some(cut));
        self.took_effect(fault, !links.is_empty());
        sleep(self.length).await;
        self.world.cut(self.number, &links, None);
        self.log_end(fault);
    }

    /// Damages the frames on all or on random links.
    async fn damage_frames(&mut self, fault: &Fault, faults: LinkFaults, everywhere: bool) {
        let nodes = self.world.plan().nodes;
        let mut links = Vec::new();
        for a in 1..=nodes {
            for b in 1..=nodes {
                if self.may_hit_link(a, b) && (everywhere || self.rng.random_bool(0.4)) {
                    links.push((a, b));
                }
            }
        }
        self.log_begin(fault, &shown(&links));
        let damaged = |counts: NetworkCounts| counts.lost + counts.duplicated + counts.reordered;
        let before = damaged(self.world.network().counts());
        self.world.spoil(self.number, &links, Some(faults));
        sleep(self.length).await;
        let happened = damaged(self.world.network().counts()) > before;
        let late = !faults.delay.1.is_zero() && !links.is_empty();
        self.took_effect(fault, happened || late);
        self.world.spoil(self.number, &links, None);
        self.log_end(fault);
    }

    /// Breaks the connections on random links once.
    fn break_connections(&mut self, fault: &Fault) {
        let nodes = self.world.plan().nodes;
        self.log_begin(fault, "some");
        let before = self.world.network().counts().broken;
        for a in 1..=nodes {
            for b in 1..=nodes {
                if self.may_hit_link(a, b) && self.rng.random_bool(0.5) {
                    self.world.network().break_connections(a, b);
                }
            }
        }
        let broken = self.world.network().counts().broken > before;
        self.took_effect(fault, broken);
    }

    /// Lets writes take up to `most`.
    async fn slow_disks(&mut self, fault: &Fault, disks: Disks, most: Duration) {
        let ids = self.disks(disks);
        self.log_begin(fault, &format!("nodes {ids:?}"));
        self.took_effect(fault, ids.iter().any(|id| self.is_up(*id)));
        for id in &ids {
            self.world.slow_disk(*id, self.number, Some(most));
        }
        sleep(self.length).await;
        for id in &ids {
            self.world.slow_disk(*id, self.number, None);
        }
        self.log_end(fault);
    }

    /// Replaces the disk of a random node by an empty one, if a majority keeps its data.
    async fn wipe(&mut self, fault: &Fault) {
        let id = self.node(Target::Any);
        // A node that was not a member yet has nothing to lose.
        if !self.world.has_been_member(id) || !self.world.may_lose() || !self.is_up(id) {
            return;
        }
        self.log_begin_at(fault, id);
        self.took_effect(fault, true);
        self.world.hold(id);
        self.world.bring_down(id, Down::Killed, self.seed);
        self.world.wipe(id);
        sleep(self.length).await;
        self.world.release(id).await;
    }

    /// Leaves only `left` bytes free on disks.
    async fn fill_disks(&mut self, fault: &Fault, disks: Disks, left: u64) {
        let ids = self.disks(disks);
        self.log_begin(fault, &format!("nodes {ids:?}"));
        let refused = || -> u64 {
            let disks = ids.iter().map(|id| self.world.disk(*id));
            disks.map(|disk| disk.counts().refused).sum()
        };
        let before = refused();
        for id in &ids {
            self.world.full_disk(*id, self.number, Some(left));
        }
        sleep(self.length).await;
        for id in &ids {
            self.world.full_disk(*id, self.number, None);
        }
        self.took_effect(fault, refused() > before);
        self.log_end(fault);
    }

    /// Stops a node cleanly, and starts it again at the end.
    async fn stop(&mut self, fault: &Fault, target: Target) {
        let id = self.node(target);
        let Some(up) = self.world.up(id) else {
            return;
        };
        self.log_begin_at(fault, id);
        self.took_effect(fault, true);
        self.world.disturb(id);
        self.world.hold(id);
        up.node.drain();
        let _ = timeout(HAND_OVER, up.node.handed_over()).await;
        up.node.stop();
        sleep(Duration::from_millis(20)).await;
        self.world.bring_down(id, Down::Killed, 0);
        sleep(self.length).await;
        self.world.release(id).await;
    }

    /// Makes a node's next write hang, and waits until it ends.
    async fn hang_sync(&mut self, fault: &Fault, id: NodeId) {
        let Some(up) = self.world.up(id) else {
            return;
        };
        self.log_begin_at(fault, id);
        up.sim.hang_next_write(self.length);
        let mut waited = Duration::ZERO;
        while up.sim.hang_is_ahead() && waited < SYNC_WITHIN {
            sleep(SYNC_CHECK_INTERVAL).await;
            waited += SYNC_CHECK_INTERVAL;
        }
        let same_life = self.world.up(id).is_some_and(|now| now.life == up.life);
        if up.sim.hang_is_ahead() || !same_life {
            up.sim.disarm_hang();
            return;
        }
        self.log_begin(fault, &format!("a write of node {id} hangs"));
        self.took_effect(fault, true);
        sleep(self.length).await;
        self.log_end(fault);
    }

    /// Makes a node's next sync fail, and checks that the node stops.
    async fn fail_sync(&mut self, fault: &Fault, id: NodeId) {
        let disk = self.world.disk(id);
        let before = disk.counts().failed_syncs;
        disk.fail_next_sync();
        let mut waited = Duration::ZERO;
        while disk.counts().failed_syncs == before {
            if waited >= SYNC_WITHIN {
                disk.disarm();
                return;
            }
            sleep(SYNC_CHECK_INTERVAL).await;
            waited += SYNC_CHECK_INTERVAL;
        }
        self.took_effect(fault, true);
        // The node may have ended and started again already.
        let Some(path) = disk.failed_sync() else {
            return;
        };
        let life = self.world.up(id).map(|up| up.life);
        let mut ran = Duration::ZERO;
        while ran < STOPS_WITHIN {
            sleep(SYNC_CHECK_INTERVAL).await;
            if disk.failed_sync().is_none() || self.world.up(id).map(|up| up.life) != life {
                return;
            }
            if !self.world.disturbances(id).1 {
                ran += SYNC_CHECK_INTERVAL;
            }
        }
        // Other files are written again: checkpoints, and the directories of peers when they reconnect.
        if life.is_some() && is_log(&path) {
            let text = format!(
                "node {id} goes on after a sync of {} failed",
                path.display()
            );
            self.world.judge().fail(Rule::FailedSyncStops.broken(text));
        }
    }

    fn log_end(&self, fault: &Fault) {
        let kind = fault.kind();
        self.world.judge().log(|| format!("the {kind} is over"));
    }

    fn disks(&mut self, disks: Disks) -> Vec<NodeId> {
        match disks {
            Disks::One(target) => vec![self.node(target)],
            Disks::All => self.targets.clone(),
        }
    }

    async fn down(&mut self, fault: &Fault, target: Target, down: Down) {
        let id = self.node(target);
        self.log_begin_at(fault, id);
        self.took_effect(fault, self.is_up(id));
        self.world.hold(id);
        self.world.bring_down(id, down, self.seed);
        sleep(self.length).await;
        self.world.release(id).await;
    }

    async fn all_down(&mut self, fault: &Fault, down: Down) {
        self.log_begin(fault, "all");
        self.took_effect(fault, self.targets.iter().any(|id| self.is_up(*id)));
        for id in &self.targets {
            self.world.hold(*id);
            self.world.bring_down(*id, down, self.seed);
        }
        if self.world.all_up().is_empty() {
            self.world.judge().all_down();
        }
        sleep(self.length).await;
        self.world.release_all(&self.targets).await;
    }

    /// Flips bits of a running node's log, if a majority stays undamaged.
    fn flip_running(&mut self, fault: &Fault, id: NodeId) {
        if !self.world.may_lose() || !self.is_up(id) {
            return;
        }
        let disk = self.world.disk(id);
        let directory = log_dir();
        let mut names: Vec<String> = disk.list(&directory).unwrap_or_default();
        names.retain(|name| name.ends_with(".log"));
        names.sort();
        let mut spare = WHOLE_END;
        let mut flips = 0;
        for name in names.iter().rev() {
            let path = directory.join(name);
            let (_, written) = extent(disk.as_ref(), &path);
            let through = written.saturating_sub(spare);
            spare = spare.saturating_sub(written);
            let mut block = 0;
            while block < through {
                let offset = block + self.rng.random_range(0..FLIP_EACH.min(through - block));
                disk.flip(&path, offset, self.rng.random_range(0..8));
                flips += 1;
                block += FLIP_EACH;
            }
        }
        if flips > 0 {
            self.log_begin(fault, &format!("node {id}, {flips} bits"));
            self.took_effect(fault, true);
            self.world.flipped(id);
        }
    }

    /// Flips a bit of a stopped node's log, if a majority stays undamaged. Or flips a bit of a file that the node can do
    /// without: that must have no consequences at all.
    async fn flip(&mut self, fault: &Fault) {
        let id = self.node(Target::Any);
        if !self.world.may_lose() {
            return;
        }
        self.world.hold(id);
        self.world.bring_down(id, Down::Killed, self.seed);
        let disk = self.world.disk(id);
        let directory = log_dir();
        let names: Vec<String> = disk.list(&directory).unwrap_or_default();
        let checkpoint = Path::new(DATA_DIR).join("checkpoint");
        let (segments, spare): (Vec<PathBuf>, Vec<PathBuf>) = names
            .iter()
            .filter(|name| !name.ends_with(".tmp"))
            .map(|name| directory.join(name))
            .chain([checkpoint])
            .partition(|path| is_log(path));
        let harmless = self.rng.random_bool(0.3) && has_whole_log(&disk);
        let files = if harmless { spare } else { segments };
        if !files.is_empty() {
            let path = &files[self.rng.random_range(0..files.len())];
            let (length, written) = extent(disk.as_ref(), path);
            if length > 0 {
                // Usually flip a bit of the written part; zeros follow it.
                let within = if self.rng.random_bool(0.8) && written > 0 {
                    written
                } else {
                    length
                };
                let offset = self.rng.random_range(0..within);
                let place = format!("node {id}, {} at {offset}", path.display());
                self.log_begin(fault, &place);
                self.took_effect(fault, true);
                if !harmless {
                    self.world.flipped(id);
                }
                disk.flip(path, offset, self.rng.random_range(0..8));
            }
        }
        sleep(self.length).await;
        self.world.release(id).await;
    }
}

/// The length of the undamaged end of a running node's log, in bytes: a damaged last write would
/// look like a torn one.
const WHOLE_END: u64 = 4_096;
/// Before that end, one bit is flipped in every block of this many bytes.
const FLIP_EACH: u64 = 512;

/// Returns the length of a file, and the length without the zeros at its end.
fn extent(disk: &SimDisk, path: &Path) -> (u64, u64) {
    let contents = disk.open(path).and_then(|file| {
        let mut bytes = vec![0; usize::try_from(file.len()?).unwrap_or(0)];
        file.read_at(0, &mut bytes)?;
        Ok(bytes)
    });
    let bytes = contents.unwrap_or_default();
    let written = bytes.iter().rposition(|byte| *byte != 0);
    (
        bytes.len() as u64,
        written.map_or(0, |last| last as u64 + 1),
    )
}

fn shown(links: &[(NodeId, NodeId)]) -> String {
    let mut text = String::new();
    for (from, to) in links {
        text.push_str(&format!("{from}→{to} "));
    }
    text.trim_end().to_owned()
}
