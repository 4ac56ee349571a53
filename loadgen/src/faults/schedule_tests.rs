//! Tests the properties of schedules for many seeds.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_formats::results::Word as _;
use telegraft_formats::results::stress::FaultKind;
use telegraft_testbed::LinkCut;

use crate::faults::kind::{Action, PartitionShape, ReplicaSelector};
use crate::faults::schedule::{
    MAX_AT_ONCE, Schedule, ScheduleOptions, ScheduledFault, fits, min_duration,
};

fn options(seed: u64, seconds: u64, replicas: usize, kinds: &[FaultKind]) -> ScheduleOptions {
    ScheduleOptions {
        seed,
        duration: Duration::from_secs(seconds),
        replicas,
        kinds: kinds.to_vec(),
    }
}

fn draw(options: &ScheduleOptions) -> Schedule {
    let drawn = Schedule::draw(options, &options.kinds, Duration::ZERO);
    drawn.unwrap_or_else(|why| panic!("seed {}: {why}", options.seed))
}

fn kinds(schedule: &Schedule) -> BTreeSet<FaultKind> {
    let faults = schedule.faults.iter();
    faults.map(|fault| fault.action.kind()).collect()
}

/// Asserts that the faults are in order and inside the run, and that not too many overlap.
fn assert_valid(schedule: &Schedule, options: &ScheduleOptions) {
    let seed = options.seed;
    let faults = &schedule.faults;
    assert!(
        faults.is_sorted_by_key(|fault| fault.at),
        "seed {seed}: {schedule}"
    );
    for (index, fault) in faults.iter().enumerate() {
        let (shortest, longest) = fault.action.kind().lengths();
        assert!(
            (shortest..=longest).contains(&fault.lasts),
            "seed {seed}: {fault:?}"
        );
        assert!(
            fault.at >= Duration::from_secs(1),
            "seed {seed}: {schedule}"
        );
        let end = options.duration - Duration::from_secs(1);
        assert!(fault.ends() <= end, "seed {seed}: {schedule}");
        let current: Vec<&ScheduledFault> = faults[..index]
            .iter()
            .filter(|before| before.ends() > fault.at)
            .collect();
        assert!(
            current.len() < MAX_AT_ONCE,
            "seed {seed}: {fault:?}\n{schedule}"
        );
        let actions = current.iter().map(|fault| &fault.action);
        assert!(
            fits(actions, &fault.action, options.replicas),
            "seed {seed}: {fault:?} begins during {current:?}"
        );
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn each_kind_happens_and_never_too_many_at_once() {
    for seed in 0..300 {
        for replicas in [1, 2, 3, 5, 7] {
            let is_possible =
                |kind: &FaultKind| crate::faults::schedule::is_possible(*kind, replicas);
            let all: Vec<_> = FaultKind::ALL.into_iter().filter(is_possible).collect();
            for seconds in [30, 60, 600] {
                let options = options(seed, seconds, replicas, &all);
                let schedule = draw(&options);
                assert_valid(&schedule, &options);
                let want: BTreeSet<FaultKind> = all.iter().copied().collect();
                assert_eq!(kinds(&schedule), want, "seed {seed}: {schedule}");
            }
        }
    }
}

#[test]
fn the_shortest_run_has_each_kind_and_shorter_ones_are_refused() {
    for count in 1..=FaultKind::ALL.len() {
        let subset = &FaultKind::ALL[..count];
        let min_duration = min_duration(subset);
        for seed in 0..100 {
            let mut options = options(seed, 0, 5, subset);
            options.duration = min_duration;
            let schedule = draw(&options);
            assert_valid(&schedule, &options);
            assert_eq!(kinds(&schedule).len(), count, "seed {seed}: {schedule}");
            options.duration = min_duration - Duration::from_millis(1);
            let refused = Schedule::draw(&options, &options.kinds, Duration::ZERO)
                .expect_err("the run is too short");
            assert_eq!(refused.shortest, min_duration);
        }
    }
}

#[test]
fn the_required_kinds_fit_after_the_longest_start_delay() {
    let first = [FaultKind::Restart, FaultKind::Delay, FaultKind::DiskFull];
    let left = min_duration(&first);
    for seed in 0..100 {
        let options = options(seed, 60, 3, &FaultKind::ALL);
        let schedule = Schedule::draw(&options, &first, options.duration - left);
        let schedule = schedule.expect("a minute is enough");
        assert_valid(&schedule, &options);
        assert!(
            schedule.faults.len() > first.len(),
            "seed {seed}: {schedule}"
        );
        let late = Schedule {
            duration: left,
            faults: schedule.within(left, first.len()),
        };
        assert_valid(
            &late,
            &ScheduleOptions {
                duration: left,
                ..options
            },
        );
        assert!(
            kinds(&late).is_superset(&first.into()),
            "seed {seed}: {late}"
        );
    }
}

#[test]
fn each_kind_begins_with_its_hardest_variant() {
    for seed in 0..100 {
        let schedule = draw(&options(seed, 30, 3, &FaultKind::ALL));
        let first = |kind| {
            let mut actions = schedule.faults.iter().map(|fault| fault.action);
            actions.find(|action| action.kind() == kind)
        };
        assert_eq!(
            first(FaultKind::Kill),
            Some(Action::Kill(ReplicaSelector::Leader))
        );
        assert_eq!(
            first(FaultKind::Pause),
            Some(Action::Pause(ReplicaSelector::Leader))
        );
        let inbound_cut = Action::Partition {
            shape: PartitionShape::LeaderCannotReceive,
            style: LinkCut::Silent,
        };
        assert_eq!(
            first(FaultKind::Partition),
            Some(inbound_cut),
            "seed {seed}"
        );
    }
}

#[test]
fn the_schedule_depends_on_the_seed_only() {
    let with_seed = |seed| draw(&options(seed, 60, 5, &FaultKind::ALL));
    assert_eq!(with_seed(7), with_seed(7));
    assert_ne!(with_seed(7), with_seed(8));
    assert_eq!(with_seed(7).to_string(), with_seed(7).to_string());
}

#[test]
fn a_long_run_has_every_variant_many_faults_and_quiet_windows() {
    let options = options(11, 600, 5, &FaultKind::ALL);
    let schedule = draw(&options);
    let shapes: BTreeSet<String> = schedule
        .faults
        .iter()
        .filter_map(|fault| match fault.action {
            Action::Partition { shape, .. } => Some(shape.to_string()),
            _ => None,
        })
        .collect();
    assert_eq!(shapes.len(), 8, "{shapes:?}");
    let kills: BTreeSet<String> = schedule
        .faults
        .iter()
        .filter(|fault| fault.action.kind() == FaultKind::Kill)
        .map(|fault| fault.action.to_string())
        .collect();
    assert_eq!(kills.len(), 5, "{kills:?}");
    // In a storm a fault begins every 1 to 3 s. Quiet windows make the rate lower.
    assert!(
        (120..400).contains(&schedule.faults.len()),
        "{}",
        schedule.faults.len()
    );
    let mut busy_until = Duration::ZERO;
    let mut quiet = 0;
    for fault in &schedule.faults {
        quiet += usize::from(fault.at >= busy_until + Duration::from_secs(2));
        busy_until = busy_until.max(fault.ends());
    }
    assert!(quiet >= 15, "{quiet} quiet windows:\n{schedule}");
}

#[test]
fn the_history_counts_the_beginnings_of_faults_but_not_their_ends() {
    for kind in FaultKind::ALL {
        let end = kind.end().name();
        assert!(telegraft_history::ENDS.contains(&end), "{kind}");
        assert!(!telegraft_history::ENDS.contains(&kind.name()), "{kind}");
        assert_eq!(kind.begin().name(), kind.name());
    }
}

#[test]
fn making_partitions_silent_changes_nothing_else() {
    let drawn = draw(&options(3, 60, 3, &[FaultKind::Partition, FaultKind::Kill]));
    let reset_count = |schedule: &Schedule| {
        let is_reset = |fault: &&ScheduledFault| {
            matches!(
                fault.action,
                Action::Partition {
                    style: LinkCut::Reset,
                    ..
                }
            )
        };
        schedule.faults.iter().filter(is_reset).count()
    };
    let mut silent = drawn.clone();
    silent.make_partitions_silent();
    assert!(
        reset_count(&drawn) > 0 && reset_count(&silent) == 0,
        "{drawn}"
    );
    let text = drawn
        .to_string()
        .replace("connections reset", "silent drop");
    assert_eq!(silent.to_string(), text);
}

#[test]
fn a_schedule_is_printed_as_one_line_for_each_fault() {
    let schedule = draw(&options(3, 20, 3, &[FaultKind::Partition, FaultKind::Loss]));
    let text = schedule.to_string();
    assert!(
        text.contains("partition: ") && text.contains("loss on "),
        "{text}"
    );
    assert_eq!(text.lines().count(), schedule.faults.len() + 1, "{text}");
    assert!(text.ends_with("20.000 s  all faults are healed"), "{text}");
}
