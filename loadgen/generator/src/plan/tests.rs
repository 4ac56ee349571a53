//! Tests of whole plans: populations, mixes, timelines and their shards.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::workload::trace::Selection;
use telegraft_formats::workload::{
    Arrival, Inbox, Kind, NO_ROOM, Operations, Polling, Popularity, Population, Read, ReadPage,
    Share, Sizes, Spacing, Stage, Step, Targets, Think, Weight, Workload,
};

use super::*;
use crate::plan::draw::BURSTINESS;

const SEED: u64 = 11;

fn population(users: usize, rooms: usize, rooms_per_user: usize, sizes: Popularity) -> Population {
    Population {
        users,
        rooms,
        rooms_per_user,
        room_sizes: sizes,
        popularity: Popularity::Uniform,
        prefill: 3,
    }
}

fn workload() -> Workload {
    Workload {
        transport: Default::default(),
        listening: None,
        name: "planned".to_owned(),
        description: String::new(),
        consistency: telegraft_cluster::http::Consistency::Linearizable,
        targets: Targets::Leader,
        message_bytes: Sizes::Uniform(40, 80),
        max_errors: None,
        overload: false,
        population: population(12, 6, 2, Popularity::Uniform),
        arrival: Arrival::Open {
            connections: 4,
            spacing: Spacing::Poisson,
            stages: Vec::new(),
        },
        selection: Selection::default(),
        operations: Operations {
            sequence: Vec::new(),
            send: Some(Weight { weight: 5 }),
            read: Some(Read {
                weight: 3,
                page: ReadPage::Latest,
                limit: 20,
            }),
            inbox: Some(Inbox {
                weight: 1,
                limit: 30,
            }),
            join: Some(Weight { weight: 1 }),
            create_room: None,
        },
        polling: None,
        slo: BTreeMap::new(),
        faults: Vec::new(),
    }
}

fn mix(workload: &Workload) -> Mix {
    let people = People::new(&workload.population, SEED);
    Mix::new(workload, &Arc::new(people))
}

fn stage(rate: f64, to: Option<f64>, seconds: u64) -> Stage {
    Stage {
        rate,
        to,
        length: Some(Duration::from_secs(seconds)),
    }
}

fn timeline(workload: &Workload, spacing: Spacing, stages: &[Stage], seconds: u64) -> Timeline {
    let rate = Rate::new(stages, Duration::ZERO);
    let polling = workload.polling.as_ref();
    let drawn = Drawn::new(SEED, spacing, rate, mix(workload), polling);
    Timeline::new(StepSource::Drawn(Box::new(drawn)), seconds * 1_000_000_000)
}

/// Returns a timeline with about 900 arrivals and with 200 polls in two seconds.
fn mixed_timeline() -> Timeline {
    let mut workload = workload();
    workload.polling = Some(Polling {
        catch_up: false,
        seen: false,
        every: Duration::from_millis(100),
        users: Some(10),
        limit: 7,
    });
    let stages = [stage(300.0, Some(600.0), 2)];
    timeline(&workload, Spacing::Poisson, &stages, 2)
}

#[test]
fn every_user_has_its_number_of_rooms_and_no_room_is_empty() {
    let zipf = Popularity::Zipf(1.2);
    let hot = Popularity::Hot {
        rooms: 2,
        share: 0.9,
    };
    // In the second and third case each room has one member, in the last one every user is in every
    // room.
    for (users, rooms, rooms_per_user) in [(40, 12, 3), (7, 7, 1), (5, 10, 2), (9, 4, 4)] {
        for sizes in [Popularity::Uniform, zipf, hot] {
            let population = population(users, rooms, rooms_per_user, sizes);
            let people = People::new(&population, SEED);
            assert_eq!((people.users(), people.rooms()), (users, rooms));
            assert_eq!(people.prefill(), 3);
            let mut memberships = 0;
            for user in 0..u32::try_from(users).expect("few") {
                let user_rooms = people.rooms_of(user);
                assert_eq!(
                    user_rooms.len(),
                    rooms_per_user,
                    "{population:?}: user {user}"
                );
                assert!(user_rooms.is_sorted_by(|a, b| a < b), "each once, in order");
                let lists_user = |room: &u32| people.members_of(*room).contains(&user);
                assert!(
                    user_rooms.iter().all(lists_user),
                    "{population:?}: user {user}"
                );
            }
            for room in 0..u32::try_from(rooms).expect("few") {
                let members = people.members_of(room);
                assert!(!members.is_empty(), "{population:?}: room {room}");
                assert!(members.is_sorted_by(|a, b| a < b), "each once, in order");
                assert!(members.contains(&people.creator(room)));
                memberships += members.len();
            }
            assert_eq!(memberships, users * rooms_per_user, "{population:?}");
            assert_eq!(people, People::new(&population, SEED));
        }
    }
}

#[test]
fn room_sizes_follow_their_distribution() {
    let sizes = |sizes| {
        let population = population(1_000, 50, 2, sizes);
        let people = People::new(&population, SEED);
        let size = |room| people.members_of(room).len();
        (0..50).map(size).collect::<Vec<usize>>()
    };
    assert!(sizes(Popularity::Uniform).iter().all(|size| *size == 40));
    let zipf = sizes(Popularity::Zipf(1.0));
    assert!(zipf[0] > 4 * zipf[20], "{zipf:?}");
    let hot = sizes(Popularity::Hot {
        rooms: 2,
        share: 0.8,
    });
    assert!(hot[..2].iter().all(|size| *size > 500), "{hot:?}");
    assert!(hot[2..].iter().all(|size| *size < 100), "{hot:?}");
}

#[test]
fn the_first_user_joins_rooms_without_members() {
    let people = People::from_memberships(vec![vec![3, 0, 3], vec![], vec![0]], 4, 0);
    assert_eq!(people.rooms_of(0), [0, 1, 2, 3]);
    assert!(people.rooms_of(1).is_empty());
    assert_eq!(people.members_of(0), [0, 2]);
    assert_eq!((people.creator(0), people.creator(2)), (0, 0));
}

#[test]
fn operations_follow_the_weights_and_the_popularity() {
    let mut workload = workload();
    workload.population = population(60, 20, 3, Popularity::Uniform);
    workload.population.popularity = Popularity::Hot {
        rooms: 2,
        share: 0.7,
    };
    let mut mix = mix(&workload);
    let people = Arc::clone(mix.people());
    let count = 20_000;
    let mut kinds = [0.0; Kind::ALL.len()];
    let mut in_rooms = 0.0;
    let mut in_hot = 0.0;
    for nth in 0..count {
        let step = mix.drawn(nth, &mut crate::plan::draw::Draws::new(SEED, 99, nth));
        assert_eq!(step.due_ns, nth);
        kinds[step.kind.index()] += 1.0;
        let (sizes, latest, in_room) = match step.kind {
            Kind::Send => (40..=80, false, true),
            Kind::Read => (20..=20, true, true),
            Kind::Inbox => (30..=30, false, false),
            Kind::Join => (0..=0, false, true),
            Kind::CreateRoom => panic!("there are none"),
        };
        assert!(sizes.contains(&step.size), "{step:?}");
        assert_eq!(step.latest, latest, "{step:?}");
        assert_eq!(step.room != NO_ROOM, in_room, "{step:?}");
        if in_room {
            in_rooms += 1.0;
            if step.room < 2 {
                in_hot += 1.0;
            }
        }
        if matches!(step.kind, Kind::Send | Kind::Read) {
            assert!(people.members_of(step.room).contains(&step.user));
        }
    }
    // With 20,000 draws, the standard deviation of a share is at most 0.0036. The tolerance is five
    // of them.
    let assert_near = |share: f64, expected: f64| {
        let difference = (share - expected).abs();
        assert!(difference < 0.018, "{share} is not {expected}");
    };
    for (kind, share) in [0.5, 0.3, 0.1, 0.1, 0.0].into_iter().enumerate() {
        assert_near(kinds[kind] / count as f64, share);
    }
    assert_near(in_hot / in_rooms, 0.7);
}

#[test]
fn online_users_poll_at_the_same_interval_but_different_times() {
    let every = Duration::from_millis(250);
    let mut workload = workload();
    workload.polling = Some(Polling {
        catch_up: false,
        seen: false,
        every,
        users: Some(9),
        limit: 7,
    });
    let polls = timeline(&workload, Spacing::Poisson, &[stage(0.0, None, 3)], 3);
    let mut times: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
    for step in polls {
        assert_eq!((step.kind, step.room, step.size), (Kind::Inbox, NO_ROOM, 7));
        times.entry(step.user).or_default().push(step.due_ns);
    }
    assert_eq!(
        times.keys().copied().collect::<Vec<_>>(),
        (0..9).collect::<Vec<u32>>()
    );
    let mut phases: Vec<u64> = Vec::new();
    for (user, times) in times {
        assert_eq!(times.len(), 12, "user {user}: {times:?}");
        assert!(u128::from(times[0]) < every.as_nanos());
        let is_one_interval_apart =
            |[earlier, later]: &[u64; 2]| u128::from(later - earlier) == every.as_nanos();
        assert!(
            times.array_windows().all(is_one_interval_apart),
            "user {user}: {times:?}"
        );
        phases.push(times[0]);
    }
    phases.sort_unstable();
    phases.dedup();
    assert_eq!(phases.len(), 9, "the first polls have different times");

    // If more users are online than exist, all of them poll.
    workload.polling.as_mut().expect("it polls").users = Some(100);
    let polls = timeline(&workload, Spacing::Poisson, &[stage(0.0, None, 3)], 3);
    assert_eq!(polls.count(), 12 * 12);
}

#[test]
fn every_user_does_the_sequence() {
    let sequence = vec![Kind::Send, Kind::Inbox, Kind::Send, Kind::Read];
    let mut workload = workload();
    workload.operations.sequence = sequence.clone();
    let people = People::new(&workload.population, SEED);
    let assert_follows_sequence = |user: u32, kinds: &[Kind]| {
        assert!(kinds.len() >= 6, "user {user}: {kinds:?}");
        let expected = sequence.iter().cycle();
        assert!(
            kinds
                .iter()
                .zip(expected)
                .all(|(kind, expected)| kind == expected)
        );
    };
    let mut kinds: BTreeMap<u32, Vec<Kind>> = BTreeMap::new();
    let stages = [stage(100.0, None, 1)];
    for step in timeline(&workload, Spacing::Constant, &stages, 1) {
        kinds.entry(step.user).or_default().push(step.kind);
        if step.room != NO_ROOM {
            assert!(people.rooms_of(step.user).contains(&step.room));
        }
    }
    assert_eq!(kinds.len(), 12);
    for (user, kinds) in kinds {
        assert_follows_sequence(user, &kinds);
    }

    // In a closed loop, each client has its own users, and acts for one after the other.
    let think = Think::None;
    for client in 0..5 {
        let mut plan = ClientPlan::new(SEED, client, 5, think, mix(&workload));
        let mut kinds: BTreeMap<u32, Vec<Kind>> = BTreeMap::new();
        for nth in 0..96 {
            let step = plan.next(nth);
            assert_eq!(step.user as usize % 5, client);
            kinds.entry(step.user).or_default().push(step.kind);
        }
        assert_eq!(kinds.len(), (client..12).step_by(5).len());
        for (user, kinds) in kinds {
            assert_follows_sequence(user, &kinds);
        }
    }
    // With more clients than users, several clients act for the same user.
    let mut plan = ClientPlan::new(SEED, 15, 20, think, mix(&workload));
    let users: Vec<u32> = (0..8).map(|nth| plan.next(nth).user).collect();
    assert_eq!(users, [3; 8]);
}

#[test]
fn think_times_follow_their_distribution() {
    let ms = Duration::from_millis;
    let think_times = |think| {
        let mut plan = ClientPlan::new(SEED, 3, 5, think, mix(&workload()));
        plan.next(0);
        let think_times = (0..2_000).map(|nth| {
            let think_time = plan.think();
            assert_eq!(think_time, plan.think(), "asking twice changes nothing");
            plan.next(nth);
            think_time
        });
        think_times.collect::<Vec<Duration>>()
    };
    // Seconds times 1,000, divided by the 2,000 draws.
    let mean_ms =
        |think_times: &[Duration]| think_times.iter().sum::<Duration>().as_secs_f64() / 2.0;
    assert!(think_times(Think::None).iter().all(Duration::is_zero));
    assert!(
        think_times(Think::Fixed(ms(3)))
            .iter()
            .all(|time| *time == ms(3))
    );
    let uniform = think_times(Think::Uniform(ms(2), ms(6)));
    assert!(uniform.iter().all(|time| (ms(2)..=ms(6)).contains(time)));
    assert!(
        (mean_ms(&uniform) - 4.0).abs() < 0.2,
        "{}",
        mean_ms(&uniform)
    );
    let exponential = think_times(Think::Exponential(ms(4)));
    assert!((mean_ms(&exponential) - 4.0).abs() < 0.5);
    assert!(exponential.iter().any(|time| *time > ms(12)));
}

#[test]
fn clients_with_one_think_time_do_not_begin_together() {
    let think = Think::Fixed(Duration::from_millis(100));
    let mix = mix(&workload());
    let mut by_quarter = [0; 4];
    for client in 0..400 {
        let first = ClientPlan::new(SEED, client, 400, think, mix.clone()).think();
        by_quarter[first.as_millis() as usize / 25] += 1;
    }
    let is_even = by_quarter.iter().all(|count| (70..=130).contains(count));
    assert!(is_even, "{by_quarter:?}");
}

#[test]
fn a_timeline_is_in_order_of_time_and_a_copy_has_the_same_operations() {
    let whole: Vec<Step> = mixed_timeline().collect();
    assert!(whole.is_sorted_by_key(|step| step.due_ns));
    assert!(whole.iter().all(|step| step.due_ns < 2_000_000_000));
    let polls = whole.iter().filter(|step| step.size == 7).count();
    assert_eq!(polls, 10 * 20);
    assert!((700..1_100).contains(&(whole.len() - polls)));

    let mut first = mixed_timeline();
    assert_eq!(first.by_ref().take(300).collect::<Vec<_>>(), whole[..300]);
    assert_eq!(first.due_ns(), Some(whole[300].due_ns));
    let copy = first.clone();
    assert_eq!(first.collect::<Vec<_>>(), whole[300..]);
    assert_eq!(copy.collect::<Vec<_>>(), whole[300..]);
}

#[test]
fn shards_of_machines_and_threads_are_disjoint_and_complete() {
    let whole: Vec<Step> = mixed_timeline().collect();
    for of in [1, 2, 3, 7] {
        let mut machines = Vec::new();
        for nth in 0..of {
            let machine = mixed_timeline().of_machine(Share { nth, of });
            let machine_steps: Vec<Step> = machine.clone().collect();
            assert!(machine_steps.iter().all(|step| step.user % of == nth));
            let mut threads: Vec<(usize, Step)> = Vec::new();
            for thread in 0..3 {
                let shard = machine.of_thread(Share { nth: thread, of: 3 });
                assert_eq!(shard.due_ns(), shard.clone().next().map(|step| step.due_ns));
                let positions = (thread as usize..).step_by(3);
                threads.extend(positions.zip(shard));
            }
            threads.sort_by_key(|(position, _)| *position);
            let threads: Vec<Step> = threads.into_iter().map(|(_, step)| step).collect();
            assert_eq!(threads, machine_steps, "operation by operation");
            machines.extend(machine_steps);
        }
        // Operations with the same time belong to different users, or are in the same order in both
        // lists.
        machines.sort_by_key(|step| (step.due_ns, step.user));
        let mut all = whole.clone();
        all.sort_by_key(|step| (step.due_ns, step.user));
        assert_eq!(machines, all, "of {of}");
    }
    let more_than_users = mixed_timeline().of_machine(Share { nth: 12, of: 13 });
    assert_eq!(more_than_users.count(), 0);
}

#[test]
fn every_stage_has_its_expected_number_of_arrivals() {
    let workload = workload();
    // The stages have 400, 2400, 0 and 600 expected arrivals.
    let stages = [
        stage(200.0, None, 2),
        stage(200.0, Some(1_000.0), 4),
        stage(0.0, None, 3),
        stage(600.0, None, 1),
    ];
    let expected = [400.0, 2_400.0, 0.0, 600.0];
    let ends = [2.0, 6.0, 9.0, 10.0].map(|end| end * 1e9);
    for spacing in [Spacing::Constant, Spacing::Poisson, Spacing::Bursts] {
        let mut counts = [0.0; 4];
        for step in timeline(&workload, spacing, &stages, 10) {
            let within = |end: &f64| (step.due_ns as f64) < *end;
            counts[ends.iter().position(within).expect("ten seconds")] += 1.0;
        }
        for (count, expected) in counts.iter().zip(expected) {
            let bound = match spacing {
                Spacing::Constant => 1.0,
                // Five standard deviations.
                Spacing::Poisson => 5.0 * f64::sqrt(expected),
                Spacing::Bursts => 5.0 * f64::sqrt(BURSTINESS * expected),
            };
            assert!(
                (count - expected).abs() <= bound,
                "{spacing:?}: {counts:?} instead of {expected:?}"
            );
        }
    }
}

#[test]
fn bursts_make_the_numbers_of_arrivals_vary_more() {
    let workload = workload();
    let variance_to_mean = |spacing| {
        const SECONDS: u64 = 2_000;
        let mut counts = vec![0.0; SECONDS as usize];
        for step in timeline(&workload, spacing, &[stage(100.0, None, SECONDS)], SECONDS) {
            counts[(step.due_ns / 1_000_000_000) as usize] += 1.0;
        }
        let mean = counts.iter().sum::<f64>() / SECONDS as f64;
        let squares = counts.iter().map(|count| (count - mean).powi(2));
        squares.sum::<f64>() / SECONDS as f64 / mean
    };
    // The standard error of a variance from 2,000 counts is 3 %.
    assert!((variance_to_mean(Spacing::Poisson) - 1.0).abs() < 0.15);
    let bursts = variance_to_mean(Spacing::Bursts);
    assert!((bursts / BURSTINESS - 1.0).abs() < 0.15, "{bursts}");
}

#[test]
fn a_hot_set_of_all_rooms_needs_the_whole_share() {
    for share in [0.5, 1.0] {
        let hot = Popularity::Hot { rooms: 6, share };
        let mut by_traffic = workload();
        by_traffic.population.popularity = hot;
        let mut by_members = workload();
        by_members.population.room_sizes = hot;
        for workload in [by_traffic, by_members] {
            let scenario = Scenario::new(workload, SEED, None);
            let is_refused = matches!(scenario, Err(ScenarioError::AllHot { rooms: 6, .. }));
            assert_eq!(is_refused, share < 1.0, "{hot:?}");
        }
    }
}
