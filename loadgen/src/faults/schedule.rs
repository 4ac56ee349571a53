//! Draws the schedule of faults from a seed, so that a run can be repeated.
//!
//! The schedule begins with one fault of each kind, in random order. Later faults are drawn by weight.
//! After a storm of several faults comes a quiet window. The schedule names the targets of a fault by
//! role. The nemesis chooses the replicas when the fault begins.

mod variants;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::workload::units::duration_text;
use telegraft_generator::plan::draw::Draws;
use variants::{Variant, variants};

use crate::faults::kind::{Action, ReplicaSelector, Shape, Style};

/// The time before the first fault, in which all clients begin.
pub(crate) const LEAD: Duration = Duration::from_secs(1);
/// The time after the last fault.
pub(crate) const TAIL: Duration = Duration::from_secs(1);
/// The shortest and the longest time from the beginning of a fault to that of the next.
const GAP: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(3));
/// The pause after all earlier faults have ended, if there is no time for a usual gap.
const SHORTEST_GAP: Duration = Duration::from_millis(500);
/// The highest number of faults at the same time.
pub(crate) const MAX_AT_ONCE: usize = 3;
/// The smallest number of faults in a storm, and the largest random addition to it.
const STORM: (u64, u64) = (4, 6);
/// The shortest and the longest quiet window after a storm. It has time for an election and some progress.
const QUIET: (Duration, Duration) = (Duration::from_millis(2_000), Duration::from_millis(4_000));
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
    pub draw: u64,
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

/// Whether a cluster of so many replicas can have this kind of fault. One replica alone has no links, and stays a member.
pub(crate) fn possible(kind: FaultKind, replicas: usize) -> bool {
    replicas > 1 || !(kind.is_of_links() || kind == FaultKind::Members)
}

/// Returns the length of the shortest run that has time for each of the kinds.
pub(crate) fn shortest(kinds: &[FaultKind]) -> Duration {
    let each = kinds.iter().map(|kind| kind.lengths().0 + SHORTEST_GAP);
    LEAD + each.sum::<Duration>() + TAIL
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
    /// Draws a schedule that may begin up to `delay` late. It begins with one fault of each of the `first` kinds, and these
    /// fit into the run in any case. The later ones fit if it begins in time.
    ///
    /// # Errors
    /// When the run is too short for each kind to happen.
    pub(crate) fn draw(
        request: &ScheduleOptions,
        first: &[FaultKind],
        delay: Duration,
    ) -> Result<Schedule, TooShort> {
        let least = shortest(&request.kinds);
        if request.duration < least {
            return Err(TooShort {
                duration: request.duration,
                kinds: request.kinds.clone(),
                shortest: least,
            });
        }
        let mut maker = ScheduleBuilder {
            draws: Draws::new(request.seed, STREAM, 0),
            replicas: request.replicas,
            end: request.duration.saturating_sub(delay + TAIL),
            faults: Vec::new(),
            unended: Vec::new(),
            next_full_disk: Duration::ZERO,
            bags: BTreeMap::new(),
            left_of_storm: 0,
        };
        maker.left_of_storm = maker.storm();
        let mut order = first.to_vec();
        maker.draws.shuffle(&mut order);
        for (nth, kind) in order.iter().enumerate() {
            let rest = order[nth + 1..].iter();
            let rest = rest.map(|kind| kind.lengths().0 + SHORTEST_GAP).sum();
            let placed = maker.place(*kind, rest);
            assert!(placed, "the shortest run has time for each kind");
        }
        maker.end = request.duration - TAIL;
        while let Some(kind) = maker.next_kind(&request.kinds) {
            if !maker.place(kind, Duration::ZERO) {
                break;
            }
        }
        Ok(Schedule {
            duration: request.duration,
            faults: maker.faults,
        })
    }

    /// Returns the faults for a load of which only `left` remains. The first `required` ones stay as they are. The others
    /// are shortened or left out.
    pub(crate) fn within(&self, left: Duration, required: usize) -> Vec<ScheduledFault> {
        let (required, others) = self.faults.split_at(required);
        let others = others.iter().filter_map(|fault| {
            let lasts = fault.lasts.min(left.checked_sub(fault.at + TAIL)?);
            (lasts >= fault.action.kind().lengths().0).then_some(ScheduledFault { lasts, ..*fault })
        });
        required.iter().copied().chain(others).collect()
    }

    /// Multiplies all its times.
    pub(crate) fn stretch(&mut self, factor: u32) {
        self.duration *= factor;
        for fault in &mut self.faults {
            fault.at *= factor;
            fault.lasts *= factor;
        }
    }

    /// Makes all partitions silent.
    pub(crate) fn cut_in_silence(&mut self) {
        for fault in &mut self.faults {
            if let Action::Partition { style, .. } = &mut fault.action {
                *style = Style::Silent;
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
    /// The faults that go on when the last one begins, and that one. No later fault can overlap the others.
    unended: Vec<ScheduledFault>,
    /// The earliest time for another full disk.
    next_full_disk: Duration,
    /// For each kind, the variants that have not been drawn in the current round. Each variant comes once
    /// in a round.
    bags: BTreeMap<FaultKind, Vec<Variant>>,
    /// The number of faults until the next quiet window.
    left_of_storm: u64,
}

impl ScheduleBuilder {
    /// Draws the number of faults in a storm.
    fn storm(&mut self) -> u64 {
        STORM.0 + self.draws.below(STORM.1 + 1)
    }

    /// Draws a time between two others in whole milliseconds, all with the same probability.
    fn between(&mut self, (from, to): (Duration, Duration)) -> Duration {
        let millis = to.saturating_sub(from).as_millis();
        let millis = u64::try_from(millis).expect("runs are bounded");
        from + Duration::from_millis(self.draws.below(millis + 1))
    }

    /// Draws the kind of the next fault by weight; none if no kind is allowed now.
    fn next_kind(&mut self, kinds: &[FaultKind]) -> Option<FaultKind> {
        let disk_may = self.busy_until() >= self.next_full_disk;
        let kinds: Vec<FaultKind> = kinds
            .iter()
            .copied()
            .filter(|kind| *kind != FaultKind::DiskFull || disk_may)
            .collect();
        let sum: u64 = kinds.iter().map(|kind| weight(*kind)).sum();
        if sum == 0 {
            return None;
        }
        let mut drawn = self.draws.below(sum);
        kinds.into_iter().find(|kind| {
            let weight = weight(*kind);
            let found = drawn < weight;
            drawn = drawn.saturating_sub(weight);
            found
        })
    }

    /// Returns when all faults so far have ended.
    fn busy_until(&self) -> Duration {
        let ends = self.unended.iter().map(ScheduledFault::ends);
        ends.max().unwrap_or(Duration::ZERO)
    }

    /// Adds a fault that leaves the time `rest` after it. Returns false if there is not enough time.
    fn place(&mut self, kind: FaultKind, rest: Duration) -> bool {
        let (shortest, longest) = kind.lengths();
        let action = self.action(kind);
        let busy_until = self.busy_until();
        let (gap, quiet) = (self.between(GAP), self.between(QUIET));
        let over = |start: Duration| (start + shortest).max(busy_until) + rest;
        let mut start = match self.faults.last() {
            None => LEAD,
            Some(_) if self.left_of_storm == 0 => busy_until + quiet,
            Some(before) => self.first_fit(&action, before.at + gap),
        };
        if over(start) > self.end {
            // There is no time for a quiet window or a random gap: begin soon after all others have ended.
            start = start.min(busy_until.max(LEAD) + SHORTEST_GAP);
        }
        let Some(slack) = self.end.checked_sub(over(start)) else {
            return false;
        };
        if self.left_of_storm == 0 {
            self.left_of_storm = self.storm();
        }
        self.left_of_storm -= 1;
        let lasts = self.between((shortest, longest.min(shortest + slack)));
        let draw = self.draws.u64();
        let fault = ScheduledFault {
            at: start,
            lasts,
            action,
            draw,
        };
        if kind == FaultKind::DiskFull {
            self.next_full_disk = fault.ends() + BETWEEN_FULL_DISKS;
        }
        self.unended.retain(|before| before.ends() > start);
        self.unended.push(fault);
        self.faults.push(fault);
        true
    }

    /// Returns the first time from `start` on at which `action` may begin, considering the faults that go
    /// on then.
    fn first_fit(&self, action: &Action, mut start: Duration) -> Duration {
        loop {
            let current: Vec<&ScheduledFault> =
                self.unended.iter().filter(|f| f.ends() > start).collect();
            let actions = current.iter().map(|fault| &fault.action);
            if fits(actions, action, self.replicas) {
                return start;
            }
            let ends = current.iter().map(|fault| fault.ends());
            start = ends.min().expect("without other faults every action fits");
        }
    }

    /// Draws the parameters of a fault.
    fn action(&mut self, kind: FaultKind) -> Action {
        let variant = self.variant(kind);
        let style = match self.draws.below(2) {
            0 => Style::Reset,
            _ => Style::Silent,
        };
        let share = |draws: &mut Draws, from: u64, to: u64| {
            // Draw whole per cent, because that is what is printed.
            (from + draws.below(to - from + 1)) as f64 / 100.0
        };
        let draws = &mut self.draws;
        match (kind, variant) {
            (FaultKind::Kill, Variant::Of(whom)) => Action::Kill(whom),
            (FaultKind::Pause, Variant::Of(whom)) => Action::Pause(whom),
            (FaultKind::Restart, Variant::Of(whom)) => Action::Restart(whom),
            (FaultKind::DiskFull, Variant::Of(whom)) => Action::DiskFull(whom),
            (FaultKind::Members, Variant::Of(whom)) => Action::Members(whom),
            (FaultKind::Partition, Variant::Cut(shape)) => Action::Partition {
                shape,
                style: match shape {
                    // With a reset the leader would notice the cut, and would send nothing until a new
                    // connection is accepted.
                    Shape::LeaderDeaf => Style::Silent,
                    _ => style,
                },
            },
            (FaultKind::Delay, Variant::On(on)) => {
                let millis = 5 + draws.below(116);
                Action::Delay {
                    on,
                    delay: Duration::from_millis(millis),
                    jitter: Duration::from_millis(draws.below(millis + 1)),
                }
            }
            (FaultKind::Throttle, Variant::On(on)) => Action::Throttle {
                on,
                bytes_per_s: (8 + draws.below(121)) << 10,
            },
            (FaultKind::Loss, Variant::On(on)) => Action::Loss {
                on,
                share: share(draws, 5, 30),
            },
            (FaultKind::Duplicate, Variant::On(on)) => Action::Duplicate {
                on,
                share: share(draws, 10, 50),
            },
            (FaultKind::Reorder, Variant::On(on)) => Action::Reorder {
                on,
                share: share(draws, 10, 50),
            },
            _ => unreachable!("{kind} has no variant {variant:?}"),
        }
    }

    /// Draws a variant that has not come in the current round.
    fn variant(&mut self, kind: FaultKind) -> Variant {
        let mut all = variants(kind, self.replicas);
        let bag = self.bags.entry(kind).or_insert_with(|| {
            // The first round begins with the hardest variant, so that a short run has it, too.
            let mut first = all.clone();
            self.draws.shuffle(&mut first[1..]);
            first.reverse();
            first
        });
        if bag.is_empty() {
            self.draws.shuffle(&mut all);
            *bag = all;
        }
        let variant = bag.pop();
        variant.expect("each kind has a variant for any number of replicas")
    }
}

/// Whether a `new` fault may begin while the `current` ones go on. Allowed are at most [`MAX_AT_ONCE`]
/// faults, each of another kind. Those that stop or remove replicas must leave a majority together, or only one
/// of them may go on. A full disk allows no other fault, because only a load that makes progress can
/// fill it.
pub(crate) fn fits<'a>(
    current: impl IntoIterator<Item = &'a Action>,
    new: &Action,
    replicas: usize,
) -> bool {
    let stops = |action: &Action| match action {
        Action::Kill(whom) | Action::Pause(whom) | Action::Restart(whom) => match whom {
            ReplicaSelector::Leader | ReplicaSelector::Follower => 1,
            ReplicaSelector::Minority | ReplicaSelector::Majority | ReplicaSelector::All => {
                replicas
            }
        },
        Action::Members(_) => 1,
        _ => 0,
    };
    let few = ((replicas - 1) / 2).max(1);
    let (mut count, mut stopped) = (0, 0);
    for action in current {
        let alone = |action: &Action| matches!(action, Action::DiskFull(_));
        if alone(action) || alone(new) || action.kind() == new.kind() {
            return false;
        }
        count += 1;
        stopped += stops(action);
    }
    let more = stops(new);
    count < MAX_AT_ONCE && (more == 0 || stopped == 0 || stopped + more <= few)
}

impl fmt::Display for ScheduledFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (at, lasts) = (self.at.as_secs_f64(), self.lasts.as_secs_f64());
        write!(f, "{at:9.3} s  for {lasts:6.3} s  {}", self.action)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for fault in &self.faults {
            writeln!(f, "{fault}")?;
        }
        let over = self.duration.as_secs_f64();
        write!(f, "{over:9.3} s  all faults are healed")
    }
}
