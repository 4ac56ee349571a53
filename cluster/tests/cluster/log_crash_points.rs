//! Crashes at every operation in the life of a data directory.
//!
//! The tests run scripted lives of a node. It creates its directory (identity and first segment), meets peers, gets
//! votes and entries, supersedes some, fills segments and creates new ones. Then it is killed in the middle of a
//! write, or its last sync fails, or a power cut tears the last batch, and it starts again. A further crash may
//! interrupt that restart.
//!
//! After every operation of the disk, the tests look at two cases. In the first, the process is killed, and its
//! writes stay until a power cut. In the second, the power is cut, and any part of the writes since the last sync
//! reaches the disk. The tests try all combinations of sectors, file lengths and names if there are at most
//! [`MAX_COMBINATIONS`], and otherwise those that `CrashStates::complete` describes. Sectors may be torn inside, too.
//! Each time the directory must open, hold all acknowledged data and nothing that was never written, accept new
//! writes, and lose nothing in a further power cut.
//!
//! The lives run in both formats of a segment. A file that is cut short is the one state that must not open, and no
//! crash may leave it.
//!
//! The tests must find the known bugs of the log (`proofs/bugs`). They cannot notice if the length of a new segment is
//! not synced, because the sync of the header covers it. Nor can they notice if recovery accepts a batch with a wrong
//! number, because no crash leaves one. `log_decay.rs` tests that.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use telegraft_cluster::env::Disk;
use telegraft_cluster::log::{
    DirectoryLock, Identity, IdentityError, KnownPeers, Log, LogError, LogOptions, Recovered,
};
use telegraft_cluster::raft::{Append, Entry, HardState, LogIndex, Members, NodeId, Payload, Term};
use telegraft_cluster::testbed::sim::SimDisk;

use crate::log_support::{
    Model, all_done, command, configuration, count_segments, open, options, segment,
};

/// The most combinations of sectors at one crash point that are all tried, for each outcome of the file names.
const MAX_COMBINATIONS: usize = 4096;

/// A step in the life of a node.
#[derive(Clone, Debug)]
enum Step {
    /// The node meets a peer with this data directory.
    Peer(NodeId, &'static str),
    /// The log makes these appends durable.
    Append(Vec<Append>),
}

/// The data that a node knows to be durable in its directory, and its unfinished writes.
#[derive(Clone, Debug, Default)]
struct Expected {
    identity: Option<Identity>,
    /// Whether the log has been open once.
    has_log: bool,
    peers: BTreeMap<NodeId, &'static str>,
    /// The peer that is being recorded.
    peer_open: Option<(NodeId, &'static str)>,
    /// What the log has acknowledged, or returned after a restart.
    durable: Model,
    /// The appends that the log has not acknowledged yet.
    open: Vec<Append>,
}

/// Counts the cases that were tried.
#[derive(Debug, Default)]
struct Tally {
    /// Crash points.
    points: u64,
    /// States of the disk after power cuts.
    states: u64,
    /// Crash points with too many combinations to try all.
    sampled: u64,
    /// States with a sector that is torn inside.
    torn_inside: u64,
    /// States in which recovery removed a torn batch.
    cut: u64,
    /// States without the unacknowledged appends.
    old: u64,
    /// States with some of the unacknowledged appends.
    new: u64,
}

fn data() -> &'static Path {
    Path::new("/data")
}

fn load(
    disk: &SimDisk,
    bootstrap: bool,
    seed: u64,
) -> Result<(Identity, DirectoryLock), IdentityError> {
    Identity::load_or_create(disk, data(), "cluster", 1, bootstrap, seed)
}

fn peers(disk: &Arc<SimDisk>) -> Result<KnownPeers, IdentityError> {
    KnownPeers::load(Arc::clone(disk) as Arc<dyn Disk>, data())
}

/// An append with an optional term and vote, and `count` entries from `first` on.
fn append(
    batch: u64,
    vote: Option<(Term, NodeId)>,
    (first, term): (LogIndex, Term),
    count: u64,
    bytes: usize,
) -> Append {
    let entry = |index| -> Entry {
        let body = [index, term, batch].map(|number| u8::try_from(number).unwrap());
        command(index, term, &body.repeat(bytes / 3))
    };
    Append {
        batch,
        hard_state: vote.map(|(term, vote)| HardState {
            term,
            vote: (vote != 0).then_some(vote),
        }),
        entries: (first..first + count).map(entry).collect(),
    }
}

fn one(
    batch: u64,
    vote: Option<(Term, NodeId)>,
    at: (LogIndex, Term),
    count: u64,
    bytes: usize,
) -> Step {
    Step::Append(vec![append(batch, vote, at, count, bytes)])
}

/// The version in the headers of the segments after the first.
#[derive(Clone, Copy, Debug)]
enum Format {
    One = 1,
    /// The format of a segment that begins during a change of voters.
    Two = 2,
}

/// The first three entries, which decide the format.
fn first_entries(format: Format) -> Step {
    let mut append = append(2, None, (1, 1), 3, 90);
    if let Format::Two = format {
        let mut members = Members::from(configuration(4));
        members.outgoing = configuration(3).voters;
        append.entries[0].payload = Payload::Joint(members);
    }
    Step::Append(vec![append])
}

/// Returns the path of the last segment, after a check of its format.
fn last_segment(disk: &SimDisk, format: Format) -> PathBuf {
    const VERSION_OFFSET: u64 = 16;
    let path = segment(count_segments(disk) as u64);
    let mut version = [0; 4];
    let file = disk.open(&path).unwrap();
    file.read_at(VERSION_OFFSET, &mut version).unwrap();
    assert_eq!(u32::from_le_bytes(version), format as u32);
    path
}

/// The first life. The directory does not exist yet.
fn first_life(format: Format) -> Vec<Step> {
    vec![
        one(1, Some((1, 1)), (1, 1), 0, 0),
        Step::Peer(2, "second"),
        first_entries(format),
        one(3, None, (4, 1), 2, 900),
        Step::Peer(3, "third"),
        // Supersedes the last entry by a shorter one.
        one(4, Some((3, 3)), (5, 2), 1, 60),
        // Fills the segment, so that the next append goes to a new one.
        one(5, None, (6, 3), 1, 1500),
        one(6, None, (7, 3), 2, 600),
        one(7, Some((4, 0)), (9, 3), 0, 0),
        one(8, Some((5, 1)), (8, 5), 4, 300),
        one(9, None, (12, 5), 2, 330),
    ]
}

/// The life after a restart that found the entries up to `last`.
fn later_life(last: LogIndex, term: Term) -> Vec<Step> {
    vec![
        one(1, Some((term, 2)), (last + 1, term), 1, 30),
        // Supersedes entries of the previous segment.
        one(2, Some((term + 1, 0)), (4, term + 1), 3, 700),
        Step::Append(vec![
            append(3, None, (7, term + 1), 2, 1300),
            append(4, Some((term + 2, 3)), (8, term + 2), 3, 1000),
        ]),
        Step::Peer(4, "fourth"),
        one(5, None, (11, term + 2), 2, 400),
    ]
}

/// One life with batches of many sectors, in larger segments.
fn large_life() -> Vec<Step> {
    vec![
        one(1, Some((1, 2)), (1, 1), 1, 200),
        one(2, None, (2, 1), 2, 2500),
        one(3, Some((2, 3)), (3, 2), 4, 1900),
        one(4, None, (5, 2), 3, 1400),
        one(5, Some((3, 0)), (6, 3), 1, 5200),
    ]
}

/// Starts the node and runs the steps until one fails. Returns what the node knows by then.
fn live(
    disk: &Arc<SimDisk>,
    options: &LogOptions,
    script: &[Step],
    mut expected: Expected,
) -> Expected {
    let Ok((identity, _lock)) = load(disk, true, 77) else {
        return expected;
    };
    expected.identity = Some(identity);
    let Ok(mut known) = peers(disk) else {
        return expected;
    };
    let Ok((mut log, _)) = open(disk, options) else {
        return expected;
    };
    // Read a copy, because the power of the original may be cut by now.
    let (shown, recovered) = open(&Arc::new(disk.fork()), options).unwrap();
    expected.durable = Model::found(&recovered.restored, &shown.reader());
    expected.has_log = true;
    expected.open.clear();
    for step in script {
        match step {
            Step::Peer(id, directory) => {
                expected.peer_open = Some((*id, directory));
                if known.check_or_record(*id, directory).is_err() {
                    return expected;
                }
                expected.peers.insert(*id, directory);
                expected.peer_open = None;
            }
            Step::Append(appends) => {
                expected.open.clone_from(appends);
                let Ok(completion) = log.append(appends.clone()) else {
                    return expected;
                };
                let durable = expected.durable.with(appends);
                all_done(&completion, appends, &durable);
                expected.durable = durable;
                expected.open.clear();
            }
        }
    }
    expected
}

/// An open directory.
struct Started {
    identity: Identity,
    log: Log,
    recovered: Recovered,
    lock: DirectoryLock,
}

/// Opens a directory, and checks its identity and peers.
fn restart(
    disk: &Arc<SimDisk>,
    options: &LogOptions,
    expected: &Expected,
    bootstrap: bool,
) -> Started {
    let (identity, lock) = load(disk, bootstrap, 78).unwrap();
    if let Some(known) = &expected.identity {
        assert_eq!(identity, *known, "the directory has another identity");
    }
    let mut known = peers(disk).unwrap();
    for id in expected.peers.keys() {
        let another = known.check_or_record(*id, "another");
        another.expect_err("the directory has forgotten a peer");
    }
    let met = expected
        .peers
        .iter()
        .map(|(id, directory)| (*id, *directory));
    for (id, directory) in met.chain(expected.peer_open) {
        known.check_or_record(id, directory).unwrap();
    }
    let (log, recovered) = open(disk, options).unwrap();
    Started {
        identity,
        log,
        recovered,
        lock,
    }
}

/// Runs lives with one size of segments.
struct Lives {
    options: LogOptions,
    tally: Tally,
}

impl Lives {
    /// Checks that a directory holds the expected data after a crash, and accepts new writes.
    fn check(&mut self, disk: SimDisk, expected: &Expected) {
        let disk = Arc::new(disk);
        let started = restart(&disk, &self.options, expected, !expected.has_log);
        let Started {
            identity,
            mut log,
            recovered,
            lock,
        } = started;
        // A full disk has opened, but needs space for the new writes.
        disk.set_capacity(None);
        // Everything that was found or written by now must stay.
        let mut now = expected.clone();
        now.identity = Some(identity);
        now.peers.extend(now.peer_open);
        let found = Model::found(&recovered.restored, &log.reader());
        let allowed = expected.durable.states_during(&expected.open);
        assert!(
            allowed.contains(&found),
            "found {:?} and entries through {:?}",
            found.hard_state,
            found.last()
        );
        let tail_bytes = self.options.tail_bytes;
        found.check(&recovered.restored, &log.reader(), tail_bytes);
        if !expected.open.is_empty() {
            if found == expected.durable {
                self.tally.old += 1;
            } else {
                self.tally.new += 1;
            }
        }
        if recovered.torn.is_some() {
            assert!(!expected.open.is_empty(), "nothing was being written");
            self.tally.cut += 1;
        }
        let (_, last) = found.last();
        let term = found.hard_state.term + 1;
        let more = vec![append(1, Some((term, 1)), (last + 1, term), 1, 200)];
        let completion = log.append(more.clone()).unwrap();
        let found = found.with(&more);
        all_done(&completion, &more, &found);
        drop((log, lock));
        // Now all data is durable. Only file names that do not matter may still vary.
        for crash in disk.crash_states(MAX_COMBINATIONS).states {
            let disk = Arc::new(disk.crashed_as(&crash));
            let again = restart(&disk, &self.options, &now, false);
            let (log, recovered) = (&again.log, &again.recovered);
            assert_eq!(recovered.torn, None, "the torn batch was removed before");
            found.check(&recovered.restored, &log.reader(), tail_bytes);
        }
    }

    /// Cuts the power after each operation of a life that begins with the disk `start`.
    fn crash_everywhere(
        &mut self,
        name: &str,
        start: &SimDisk,
        script: &[Step],
        expected: &Expected,
    ) {
        let whole = Arc::new(start.fork());
        let before = whole.operations();
        live(&whole, &self.options, script, expected.clone());
        for operation in 0..=whole.operations() - before {
            let disk = Arc::new(start.fork());
            disk.cut_power_after(operation);
            let expected = live(&disk, &self.options, script, expected.clone());
            let crashes = disk.crash_states(MAX_COMBINATIONS);
            self.tally.points += 1;
            self.tally.sampled += u64::from(!crashes.complete);
            println!("{name}, operation {operation}, killed");
            self.check(disk.fork(), &expected);
            for (number, crash) in crashes.states.iter().enumerate() {
                // A failing test prints this.
                println!("{name}, operation {operation}, state {number}");
                self.tally.states += 1;
                self.tally.torn_inside += u64::from(crash.torn_inside);
                self.check(disk.crashed_as(crash), &expected);
            }
        }
    }

    /// Runs a life until its last write, and kills the process before the sync.
    fn killed(&self, start: &SimDisk, script: &[Step], expected: &Expected) -> (SimDisk, Expected) {
        let whole = Arc::new(start.fork());
        let before = whole.operations();
        live(&whole, &self.options, script, expected.clone());
        let disk = Arc::new(start.fork());
        disk.cut_power_after(whole.operations() - before - 1);
        let expected = live(&disk, &self.options, script, expected.clone());
        assert!(!expected.open.is_empty(), "it was writing");
        (disk.fork(), expected)
    }

    /// Whether recovery would remove a torn batch.
    fn is_torn(&self, disk: &SimDisk) -> bool {
        let (_, recovered) = open(&Arc::new(disk.fork()), &self.options).unwrap();
        recovered.torn.is_some()
    }

    /// Runs all lives.
    fn all(&mut self, format: Format) {
        let new = SimDisk::new();
        let nothing = Expected::default();
        let first = first_life(format);
        self.crash_everywhere("first life", &new, &first, &nothing);

        let (disk, expected) = self.killed(&new, &first, &nothing);
        last_segment(&disk, format);
        let shown = expected.durable.with(&expected.open);
        let second = later_life(shown.last().1, 6);
        self.crash_everywhere("after a kill", &disk, &second, &expected);

        // After a failed sync the last write is in the page cache, but not on the disk, and the kernel will not write
        // it again.
        let lost = Arc::new(new.fork());
        let (rest, Some(Step::Append(last))) = (&first[..first.len() - 1], first.last()) else {
            panic!("the first life ends with an append");
        };
        live(&lost, &self.options, rest, nothing.clone());
        {
            let (mut log, _) = open(&lost, &self.options).unwrap();
            lost.fail_next_sync();
            log.append(last.clone()).unwrap_err();
        }
        self.crash_everywhere("after a failed sync", &lost, &second, &expected);

        // A power cut interrupts the last write of the second life, and another one the restart.
        let (disk, expected) = self.killed(&disk, &second, &expected);
        let third = later_life(expected.durable.last().1, 10);
        let mut continued = false;
        for (number, crash) in disk
            .crash_states(MAX_COMBINATIONS)
            .states
            .iter()
            .enumerate()
        {
            let crashed = disk.crashed_as(crash);
            self.crash_everywhere(
                &format!("restart from state {number}"),
                &crashed,
                &[],
                &expected,
            );
            if !continued && self.is_torn(&crashed) {
                continued = true;
                self.crash_everywhere("after a torn write", &crashed, &third, &expected);
            }
        }
        assert!(continued, "some state has a torn batch");
    }
}

fn small_segments() -> Lives {
    Lives {
        options: options(4 << 10),
        tally: Tally::default(),
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn no_crash_loses_acknowledged_data_or_adds_other_data_in_format_1() {
    crash_in_all_lives(Format::One);
}

#[test]
#[ignore = "slow: CI runs it"]
fn no_crash_loses_acknowledged_data_or_adds_other_data_in_format_2() {
    crash_in_all_lives(Format::Two);
}

fn crash_in_all_lives(format: Format) {
    let mut lives = small_segments();
    lives.all(format);
    let tally = lives.tally;
    println!("{tally:?}");
    assert!(tally.points > 500 && tally.states > 5000, "{tally:?}");
    assert_eq!(tally.sampled, 0, "{tally:?}");
    assert!(tally.torn_inside > 2000 && tally.cut > 2000, "{tally:?}");
    assert!(tally.old > 2000 && tally.new > 500, "{tally:?}");
}

#[test]
#[ignore = "slow: CI runs it"]
fn no_crash_loses_acknowledged_data_in_large_batches() {
    let mut lives = Lives {
        options: options(16 << 10),
        tally: Tally::default(),
    };
    lives.crash_everywhere(
        "large",
        &SimDisk::new(),
        &large_life(),
        &Expected::default(),
    );
    let tally = lives.tally;
    println!("{tally:?}");
    assert!(tally.states > 4000, "{tally:?}");
    assert!(tally.sampled > 0, "{tally:?}");
}

/// Votes fill the last segment of a full disk up to its last bytes, so the file may end directly after a batch.
#[test]
fn no_crash_on_a_full_disk_looks_like_a_file_that_is_cut_short() {
    const VOTE_BATCH_BYTES: usize = 49;
    for format in [Format::One, Format::Two] {
        let mut lives = small_segments();
        let start = Arc::new(SimDisk::new());
        let expected = live(
            &start,
            &lives.options,
            &first_life(format),
            Expected::default(),
        );
        let path = last_segment(&start, format);
        let mut is_filled_exactly = false;
        // The entry's length decides how many bytes the last vote leaves.
        for bytes in 0..VOTE_BATCH_BYTES {
            let mut disk = Arc::new(start.fork());
            disk.set_capacity(disk.used());
            let mut entry = append(1, None, (expected.durable.last().1 + 1, 5), 1, 0);
            entry.entries[0].payload = Payload::Command(vec![7; bytes].into());
            let script = [Step::Append(vec![entry])];
            let mut expected = live(&disk, &lives.options, &script, expected.clone());
            let mut last_vote = None;
            for term in 6.. {
                let vote = append(1, Some((term, 2)), (0, 0), 0, 0);
                let after = Arc::new(disk.fork());
                let (mut log, _) = open(&after, &lives.options).unwrap();
                if log.append(vec![vote.clone()]).unwrap().hard_state_through == 0 {
                    break;
                }
                last_vote = Some((disk, expected.clone(), vote.clone()));
                expected.durable.apply(&vote);
                disk = after;
            }
            let file = disk.open(&path).unwrap();
            let mut last_bytes = [0; 8];
            file.read_at(file.len().unwrap() - 8, &mut last_bytes)
                .unwrap();
            is_filled_exactly |= u64::from_le_bytes(last_bytes) == 2;

            let (before, expected, vote) = last_vote.expect("the reserve takes votes");
            lives.crash_everywhere(
                "the last vote",
                &before,
                &[Step::Append(vec![vote])],
                &expected,
            );
        }
        assert!(
            is_filled_exactly && lives.tally.cut > 0,
            "{:?}",
            lives.tally
        );
    }
}

#[test]
fn a_file_that_is_cut_short_opens_only_after_it_is_padded() {
    for format in [Format::One, Format::Two] {
        let options = small_segments().options;
        let whole = Arc::new(SimDisk::new());
        let mut script = first_life(format);
        // A file may end after a batch that has only a vote.
        script
            .retain(|step| !matches!(step, Step::Append(appends) if appends[0].entries.is_empty()));
        let mut models = vec![Model::default()];
        for step in &script {
            if let Step::Append(appends) = step {
                models.push(models[models.len() - 1].with(appends));
            }
        }
        live(&whole, &options, &script, Expected::default());
        let path = last_segment(&whole, format);
        let file = whole.open(&path).unwrap();
        let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_at(0, &mut bytes).unwrap();
        let batches_end = bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1;

        // The segment's header takes 512 bytes.
        for length in 512..=batches_end {
            let disk = Arc::new(whole.fork());
            disk.remove(&path).unwrap();
            let file = disk.create(&path).unwrap();
            file.write_at(0, &bytes[..length]).unwrap();
            let Err(LogError::CutShort { padding_bytes, .. }) = open(&disk, &options) else {
                panic!("{format:?}: the first {length} bytes are not refused");
            };
            assert_eq!(file.len().unwrap(), length as u64);
            file.allocate(length as u64 + padding_bytes).unwrap();
            let (log, recovered) = open(&disk, &options).unwrap();
            let found = Model::found(&recovered.restored, &log.reader());
            let position = models.iter().position(|model| *model == found);
            let is_whole = position.expect("it has whole appends") == models.len() - 1;
            assert_eq!(is_whole, length == batches_end, "{format:?} at {length}");
        }
    }
}
