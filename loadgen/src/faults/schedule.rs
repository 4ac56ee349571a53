//! Draws the schedule of faults from a seed, so that a run can be repeated.
//!
//! The schedule begins with one fault of each kind, in random order. Later faults are drawn by
//! weight. After a storm of several faults comes a quiet window. The schedule names the targets of
//! a fault by role. The nemesis chooses the replicas when the fault begins.

mod variants;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::workload::units::duration_text;
use telegraft_generator::plan::draw::Draws;
use telegraft_testbed::LinkCut;
use variants::{Variant, variants};

use crate::faults::kind::{Action, PartitionShape, ReplicaSelector};

/// The time before the first fault, in which all clients begin.
pub(crate) const LEAD_IN: Duration = Duration::from_secs(1);
/// The time after the last fault.
pub(crate) const TAIL: Duration = Duration::from_secs(1);
/// The shortest and the longest time from the beginning of a fault to that of the next.
const GAP_RANGE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(3));
/// The pause after all earlier faults have ended, if there is no time for a random gap.
const SHORTEST_GAP: Duration = Duration::from_millis(500);
/// The highest number of faults at the same time.
pub(crate) const MAX_AT_ONCE: usize = 3;
/// The bounds for the number of faults in a storm, which is a series without a quiet window.
const MIN_STORM_FAULTS: u64 = 4;
const MAX_STORM_FAULTS: u64 = 10;
/// The shortest and the longest quiet window after a storm. It has time for an election and some
/// progress.
const QUIET_RANGE: (Duration, Duration) =
    (Duration::from_millis(2_000), Duration::from_millis(4_000));
/// The shortest time from the end of a full disk to the next one. Each costs two segments on every
/// replica.
const BETWEEN_FULL_DISKS: Duration = Duration::from_secs(45);
/// The random stream of schedules.
const STREAM: u64 = 0x5c4e_d01e;

/// The parameters of a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ScheduleOptions {
    /// The seed of all random choices.
    pub seed: u64,
    /// The length of the load.
    pub duration: Duration,
    /// The number of replicas.
    pub replicas: usize,
    /// The kinds of faults. Each happens at least once.
    pub kinds: Vec<FaultKind>,
}

/// One fault in a schedule.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct ScheduledFault {
    /// When it begins, from the beginning of the load.
    pub at: Duration,
    /// How long it lasts.
    pub lasts: Duration,
    /// The fault itself.
    pub action: Action,
    /// Seed for the choice among several replicas.
    pub seed: u64,
}

impl ScheduledFault {
    /// Returns when it ends, from the beginning of the load.
    pub(crate) fn ends(&self) -> Duration {
        self.at + self.lasts
    }
}

/// All faults of a run, in the order in which they begin.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Schedule {
    /// The length of the load.
    pub duration: Duration,
    /// The faults.
    pub faults: Vec<ScheduledFault>,
}

/// Whether a cluster of so many replicas can have this kind of fault. One replica alone has no
/// links, and stays a member.
pub(crate) fn is_possible(kind: FaultKind, replicas: usize) -> bool {
    replicas > 1 || !(kind.is_of_links() || kind == FaultKind::Members)
}

/// Returns the length of the shortest run that has time for each of the kinds.
pub(crate) fn min_duration(kinds: &[FaultKind]) -> Duration {
    LEAD_IN + time_needed(kinds) + TAIL
}

/// Returns the time for one fault of each kind in sequence, with the shortest lengths and gaps.
fn time_needed(kinds: &[FaultKind]) -> Duration {
    kinds
        .iter()
        .map(|kind| min_length(*kind) + SHORTEST_GAP)
        .sum()
}

fn min_length(kind: FaultKind) -> Duration {
    let (min, _) = kind.lengths();
    min
}

/// Rounds a time up.
fn whole_seconds(time: Duration) -> Duration {
    Duration::from_secs(time.as_secs() + u64::from(time.subsec_nanos() > 0))
}

/// A run is too short for each kind of fault to happen.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a run of {} is too short to inject every fault type ({}): it needs at least {}",
    duration_text(*duration),
    names(kinds),
    duration_text(whole_seconds(*shortest))
)]
pub struct TooShort {
    /// The length of the run.
    pub duration: Duration,
    /// The kinds of faults.
    pub kinds: Vec<FaultKind>,
    /// The shortest length that has time for them.
    pub shortest: Duration,
}

fn names(kinds: &[FaultKind]) -> String {
    let names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
    names.join(", ")
}

impl Schedule {
    /// Draws a schedule whose start may be delayed by up to `delay`. It begins with one fault of
    /// each of the `required_kinds`, which fit into the run even after that delay. The later faults
    /// may fit only if there is no delay.
    ///
    /// # Errors
    /// When the run is too short for each kind to happen.
    pub(crate) fn draw(
        options: &ScheduleOptions,
        required_kinds: &[FaultKind],
        delay: Duration,
    ) -> Result<Schedule, TooShort> {
        let min_duration = min_duration(&options.kinds);
        if options.duration < min_duration {
            return Err(TooShort {
                duration: options.duration,
                kinds: options.kinds.clone(),
                shortest: min_duration,
            });
        }
        let mut builder = ScheduleBuilder {
            draws: Draws::new(options.seed, STREAM, 0),
            replicas: options.replicas,
            end: options.duration.saturating_sub(delay + TAIL),
            faults: Vec::new(),
            active: Vec::new(),
            next_full_disk: Duration::ZERO,
            undrawn_variants: BTreeMap::new(),
            faults_until_quiet: 0,
        };
        builder.faults_until_quiet = builder.draw_storm_size();
        let mut order = required_kinds.to_vec();
        builder.draws.shuffle(&mut order);
        for (index, kind) in order.iter().enumerate() {
            let reserve = time_needed(&order[index + 1..]);
            let placed = builder.try_add(*kind, reserve);
            assert!(placed, "the shortest run has time for each kind");
        }
        builder.end = options.duration - TAIL;
        while let Some(kind) = builder.next_kind(&options.kinds) {
            if !builder.try_add(kind, Duration::ZERO) {
                break;
            }
        }
        Ok(Schedule {
            duration: options.duration,
            faults: builder.faults,
        })
    }

    /// Returns the faults for a load of which only `left` remains. The first `required` ones stay
    /// as they are. The others are shortened or left out.
    pub(crate) fn within(&self, left: Duration, required: usize) -> Vec<ScheduledFault> {
        let (required, others) = self.faults.split_at(required);
        let mut faults = required.to_vec();
        for fault in others {
            let Some(available) = left.checked_sub(fault.at + TAIL) else {
                continue;
            };
            let lasts = fault.lasts.min(available);
            if lasts >= min_length(fault.action.kind()) {
                faults.push(ScheduledFault { lasts, ..*fault });
            }
        }
        faults
    }

    /// Multiplies the duration, and each fault's start and length.
    pub(crate) fn stretch(&mut self, factor: u32) {
        self.duration *= factor;
        for fault in &mut self.faults {
            fault.at *= factor;
            fault.lasts *= factor;
        }
    }

    /// Makes all partitions drop packets instead of resetting connections.
    pub(crate) fn make_partitions_silent(&mut self) {
        for fault in &mut self.faults {
            if let Action::Partition { style, .. } = &mut fault.action {
                *style = LinkCut::Silent;
            }
        }
    }
}

/// Returns the weight with which a kind is drawn after its first fault.
fn weight(kind: FaultKind) -> u64 {
    match kind {
        FaultKind::Partition => 5,
        FaultKind::Kill | FaultKind::Pause => 4,
        FaultKind::DiskFull => 1,
        _ => 2,
    }
}

/// Builds a random schedule, one fault at a time.
struct ScheduleBuilder {
    draws: Draws,
    replicas: usize,
    /// The time by which all faults have ended.
    end: Duration,
    faults: Vec<ScheduledFault>,
    /// The last fault, and those that are still active when it begins. Only these can overlap a
    /// later fault.
    active: Vec<ScheduledFault>,
    /// The earliest time for another full disk.
    next_full_disk: Duration,
    /// For each kind, the variants that have not been drawn in the current round. Each variant
    /// comes once in a round.
    undrawn_variants: BTreeMap<FaultKind, Vec<Variant>>,
    /// The number of faults until the next quiet window.
    faults_until_quiet: u64,
}

impl ScheduleBuilder {
    fn draw_storm_size(&mut self) -> u64 {
        MIN_STORM_FAULTS + self.draws.below(MAX_STORM_FAULTS - MIN_STORM_FAULTS + 1)
    }

    /// Draws a duration uniformly from an inclusive range, in whole milliseconds.
    fn draw_duration(&mut self, (from, to): (Duration, Duration)) -> Duration {
        let millis = to.saturating_sub(from).as_millis();
        let millis = u64::try_from(millis).expect("runs are bounded");
        from + Duration::from_millis(self.draws.below(millis + 1))
    }

    /// Draws the kind of the next fault by weight; none if no kind is allowed now.
    fn next_kind(&mut self, kinds: &[FaultKind]) -> Option<FaultKind> {
        let allows_full_disk = self.busy_until() >= self.next_full_disk;
        let kinds: Vec<FaultKind> = kinds
            .iter()
            .copied()
            .filter(|kind| *kind != FaultKind::DiskFull || allows_full_disk)
            .collect();
        let sum: u64 = kinds.iter().map(|kind| weight(*kind)).sum();
        if sum == 0 {
            return None;
        }
        let mut drawn = self.draws.below(sum);
        for kind in kinds {
            if drawn < weight(kind) {
                return Some(kind);
            }
            drawn -= weight(kind);
        }
        None
    }

    /// Returns when all faults so far have ended.
    fn busy_until(&self) -> Duration {
        let ends = self.active.iter().map(ScheduledFault::ends);
        ends.max().unwrap_or(Duration::ZERO)
    }

    /// Adds a fault that leaves the time `reserve` after it. Returns false if there is not enough
    /// time.
    fn try_add(&mut self, kind: FaultKind, reserve: Duration) -> bool {
        let (shortest, longest) = kind.lengths();
        let action = self.draw_action(kind);
        let busy_until = self.busy_until();
        let gap = self.draw_duration(GAP_RANGE);
        let quiet = self.draw_duration(QUIET_RANGE);
        let earliest_end = |start: Duration| (start + shortest).max(busy_until) + reserve;
        let mut start = match self.faults.last() {
            None => LEAD_IN,
            Some(_) if self.faults_until_quiet == 0 => busy_until + quiet,
            Some(previous) => self.first_fit(&action, previous.at + gap),
        };
        if earliest_end(start) > self.end {
            // There is no time for a quiet window or a random gap: begin soon after all others have
            // ended.
            start = start.min(busy_until.max(LEAD_IN) + SHORTEST_GAP);
        }
        let Some(slack) = self.end.checked_sub(earliest_end(start)) else {
            return false;
        };
        if self.faults_until_quiet == 0 {
            self.faults_until_quiet = self.draw_storm_size();
        }
        self.faults_until_quiet -= 1;
        let lasts = self.draw_duration((shortest, longest.min(shortest + slack)));
        let seed = self.draws.u64();
        let fault = ScheduledFault {
            at: start,
            lasts,
            action,
            seed,
        };
        if kind == FaultKind::DiskFull {
            self.next_full_disk = fault.ends() + BETWEEN_FULL_DISKS;
        }
        self.active.retain(|previous| previous.ends() > start);
        self.active.push(fault);
        self.faults.push(fault);
        true
    }

    /// Returns the first time from `start` on at which the active faults allow `action` to begin.
    fn first_fit(&self, action: &Action, mut start: Duration) -> Duration {
        loop {
            let current: Vec<&ScheduledFault> = self
                .active
                .iter()
                .filter(|fault| fault.ends() > start)
                .collect();
            let actions = current.iter().map(|fault| &fault.action);
            if fits(actions, action, self.replicas) {
                return start;
            }
            let ends = current.iter().map(|fault| fault.ends());
            start = ends.min().expect("without other faults every action fits");
        }
    }

    /// Draws the parameters of a fault.
    fn draw_action(&mut self, kind: FaultKind) -> Action {
        let variant = self.variant(kind);
        let style = match self.draws.below(2) {
            0 => LinkCut::Reset,
            _ => LinkCut::Silent,
        };
        let draws = &mut self.draws;
        match (kind, variant) {
            (FaultKind::Kill, Variant::Replicas(selector)) => Action::Kill(selector),
            (FaultKind::Pause, Variant::Replicas(selector)) => Action::Pause(selector),
            (FaultKind::Restart, Variant::Replicas(selector)) => Action::Restart(selector),
            (FaultKind::DiskFull, Variant::Replicas(selector)) => Action::DiskFull(selector),
            (FaultKind::Members, Variant::Replicas(selector)) => Action::Members(selector),
            (FaultKind::Partition, Variant::Cut(shape)) => Action::Partition {
                shape,
                style: match shape {
                    // With a reset the leader would notice the cut, and would send nothing until a
                    // new connection is accepted.
                    PartitionShape::LeaderCannotReceive => LinkCut::Silent,
                    _ => style,
                },
            },
            (FaultKind::Delay, Variant::Links(on)) => {
                let millis = 5 + draws.below(116);
                Action::Delay {
                    on,
                    delay: Duration::from_millis(millis),
                    jitter: Duration::from_millis(draws.below(millis + 1)),
                }
            }
            (FaultKind::Throttle, Variant::Links(on)) => Action::Throttle {
                on,
                bytes_per_s: (8 + draws.below(121)) << 10,
            },
            (FaultKind::Loss, Variant::Links(on)) => Action::Loss {
                on,
                probability: draw_probability(draws, 5, 30),
            },
            (FaultKind::Duplicate, Variant::Links(on)) => Action::Duplicate {
                on,
                probability: draw_probability(draws, 10, 50),
            },
            (FaultKind::Reorder, Variant::Links(on)) => Action::Reorder {
                on,
                probability: draw_probability(draws, 10, 50),
            },
            _ => unreachable!("{kind} has no variant {variant:?}"),
        }
    }

    /// Draws a variant that has not come in the current round.
    fn variant(&mut self, kind: FaultKind) -> Variant {
        let mut all = variants(kind, self.replicas);
        let undrawn = self.undrawn_variants.entry(kind).or_insert_with(|| {
            // The first round begins with the hardest variant, so that a short run has it, too.
            let mut first_round = all.clone();
            self.draws.shuffle(&mut first_round[1..]);
            first_round.reverse();
            first_round
        });
        if undrawn.is_empty() {
            self.draws.shuffle(&mut all);
            *undrawn = all;
        }
        let variant = undrawn.pop();
        variant.expect("each kind has a variant for any number of replicas")
    }
}

/// Draws a probability in whole per cent, because that is what is printed.
fn draw_probability(draws: &mut Draws, min_percent: u64, max_percent: u64) -> f64 {
    (min_percent + draws.below(max_percent - min_percent + 1)) as f64 / 100.0
}

/// Whether a `new` fault may begin while the `current` ones are active. At most [`MAX_AT_ONCE`]
/// faults may overlap, each of a different kind. Faults that stop or remove replicas may overlap
/// only if they leave a majority. A full disk allows no other fault, because only a load that makes
/// progress can fill it.
pub(crate) fn fits<'a>(
    current: impl IntoIterator<Item = &'a Action>,
    new: &Action,
    replicas: usize,
) -> bool {
    let mut count = 0;
    let mut stopped = 0;
    for action in current {
        let has_full_disk = [action.kind(), new.kind()].contains(&FaultKind::DiskFull);
        if has_full_disk || action.kind() == new.kind() {
            return false;
        }
        count += 1;
        stopped += stopped_replicas(action, replicas);
    }
    let minority = ((replicas - 1) / 2).max(1);
    let newly_stopped = stopped_replicas(new, replicas);
    count < MAX_AT_ONCE
        && (newly_stopped == 0 || stopped == 0 || stopped + newly_stopped <= minority)
}

/// Returns an upper bound on the number of replicas that an action stops or removes.
fn stopped_replicas(action: &Action, replicas: usize) -> usize {
    match action {
        Action::Kill(selector) | Action::Pause(selector) | Action::Restart(selector) => {
            match selector {
                ReplicaSelector::Leader | ReplicaSelector::Follower => 1,
                ReplicaSelector::Minority | ReplicaSelector::Majority | ReplicaSelector::All => {
                    replicas
                }
            }
        }
        Action::Members(_) => 1,
        _ => 0,
    }
}

impl fmt::Display for ScheduledFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.at.as_secs_f64();
        let lasts = self.lasts.as_secs_f64();
        write!(f, "{at:9.3} s  for {lasts:6.3} s  {}", self.action)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for fault in &self.faults {
            writeln!(f, "{fault}")?;
        }
        let end = self.duration.as_secs_f64();
        write!(f, "{end:9.3} s  all faults are healed")
    }
}
