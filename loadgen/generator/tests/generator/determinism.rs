//! The operations of a run follow from the workload and the seed. Threads, machines and the speed
//! of the server do not change them. The tests compare recordings byte by byte.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use telegraft_formats::workload::trace::{Recording, Trace};
use telegraft_formats::workload::{
    Arrival, Kind, NO_ROOM, Operations, Polling, Popularity, Population, Share, Sizes, Spacing,
    Stage, Step, Think, Weight, Workload,
};
use telegraft_generator::plan::Scenario;
use tempfile::TempDir;

use crate::support::{TestLoad, set_up_clients, start_delay_proxy, start_null, workload};

const SEED: u64 = 7;
const DURATION: Duration = Duration::from_millis(400);
/// The delay of each response from a slow server. Eight connections are then too few for the due
/// operations.
const SLOW_DELAY: Duration = Duration::from_millis(15);

/// Returns a workload that uses every random distribution. It has about 480 operations in
/// [`DURATION`].
fn open_workload() -> Workload {
    let mut workload = workload(1);
    workload.message_bytes = Sizes::LogNormal {
        median: 80,
        sigma: 0.8,
        max: 2_000,
    };
    workload.population = Population {
        users: 40,
        rooms: 12,
        rooms_per_user: 3,
        room_sizes: Popularity::Zipf(0.9),
        popularity: Popularity::Zipf(1.1),
        prefill: 1,
    };
    workload.arrival = Arrival::Open {
        connections: 8,
        spacing: Spacing::Poisson,
        stages: vec![Stage {
            rate: 500.0,
            to: Some(1_500.0),
            length: Some(DURATION),
        }],
    };
    workload.operations = Operations {
        join: Some(Weight { weight: 1 }),
        create_room: Some(Weight { weight: 1 }),
        ..workload.operations
    };
    workload.polling = Some(Polling {
        catch_up: false,
        seen: false,
        every: Duration::from_millis(100),
        users: Some(20),
        limit: 5,
    });
    workload
}

fn scenario(workload: Workload) -> Scenario {
    Scenario::new(workload, SEED, None).unwrap()
}

/// Returns the scenario that replays the recording in `file`.
fn replay_scenario(file: &Path, speed: f64) -> Scenario {
    let mut workload = open_workload();
    workload.arrival = Arrival::Trace {
        file: file.to_owned(),
        speed,
        connections: 8,
    };
    workload.polling = None;
    let (replay, _description) = Scenario::read_and_describe(&workload).unwrap().unwrap();
    Scenario::new(workload, SEED, Some(replay)).unwrap()
}

/// A slow server delays each response by [`SLOW_DELAY`].
#[derive(Clone, Copy, Debug, PartialEq)]
enum Server {
    Fast,
    Slow,
}

/// A temporary directory for recordings.
struct Recordings(TempDir);

impl Recordings {
    fn new() -> Self {
        Recordings(tempfile::tempdir().unwrap())
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs a scenario and records it. `configure` changes the settings of the load. Returns the
    /// recording's path.
    async fn record(
        &self,
        name: &str,
        scenario: &Scenario,
        server: Server,
        configure: impl FnOnce(&mut TestLoad<'_>),
    ) -> PathBuf {
        let mut url = start_null().await;
        let clients = set_up_clients(scenario, &url).await;
        let clients = if server == Server::Slow {
            url = start_delay_proxy(&url, SLOW_DELAY).await;
            clients
                .iter()
                .map(|client| crate::support::redirect_client(client, scenario.workload(), &url))
                .collect()
        } else {
            clients
        };
        let path = self.file(name);
        let length = scenario.length().unwrap_or(DURATION);
        let mut load_settings = TestLoad::new(scenario, SEED, length);
        load_settings.record = Some(&path);
        configure(&mut load_settings);
        let (loaded, _) = load_settings.run(clients).await;
        for client in loaded.clients {
            assert!(client.findings.is_empty(), "{:?}", client.findings);
        }
        path
    }

    /// Writes the plan of an open scenario as a recording.
    fn write_plan(&self, name: &str, scenario: &Scenario, seed: u64) -> PathBuf {
        let length = scenario.length().unwrap_or(DURATION);
        let path = self.file(name);
        let (recording, mut parts) = Recording::begin(&path, 1).unwrap();
        for step in scenario.timeline(seed, Duration::ZERO, length).unwrap() {
            parts[0].push(&step);
        }
        drop(parts);
        let names = scenario.names();
        let user = |user| names.user(user);
        recording.finish(&user, &|room| names.room(room)).unwrap();
        path
    }
}

fn lines(path: &Path) -> Vec<String> {
    let text = fs::read_to_string(path).unwrap();
    text.lines().map(str::to_owned).collect()
}

/// Checks that two files are equal. The panic message has the first line that differs.
fn assert_same_file(one: &Path, other: &Path) {
    if fs::read(one).unwrap() == fs::read(other).unwrap() {
        return;
    }
    let one = lines(one);
    let other = lines(other);
    let first_difference = (1..).zip(one.iter().zip(&other)).find(|(_, (a, b))| a != b);
    panic!(
        "{} and {} lines, the first that differs: {first_difference:?}",
        one.len(),
        other.len()
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_open_load_follows_its_plan_on_any_number_of_threads_and_any_server() {
    let recordings = Recordings::new();
    let scenario = scenario(open_workload());
    let plan = recordings.write_plan("plan.csv", &scenario, SEED);
    let steps = lines(&plan).len();
    assert!((300..800).contains(&steps), "{steps} lines");
    for kind in Kind::ALL {
        let kind_field = format!(",{},", kind.name());
        assert!(lines(&plan).iter().any(|line| line.contains(&kind_field)));
    }
    for threads in [1, 2, 3] {
        let name = format!("{threads}.csv");
        let record = recordings.record(&name, &scenario, Server::Fast, |load| {
            load.threads = threads;
        });
        assert_same_file(&plan, &record.await);
    }
    let record = recordings.record("slow.csv", &scenario, Server::Slow, |load| load.threads = 3);
    assert_same_file(&plan, &record.await);

    let other = recordings.write_plan("other.csv", &scenario, SEED + 1);
    assert_ne!(fs::read(&plan).unwrap(), fs::read(&other).unwrap());
    let record = recordings.record("another.csv", &scenario, Server::Fast, |load| {
        load.seed = SEED + 1;
    });
    assert_same_file(&other, &record.await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sequences_and_recent_rooms_are_the_same_on_any_number_of_threads() {
    let recordings = Recordings::new();
    let mut sequential = open_workload();
    sequential.operations.sequence = vec![Kind::Send, Kind::Read, Kind::Join];
    let mut latest = open_workload();
    latest.population.popularity = Popularity::Latest(1.0);
    for (nth, workload) in [sequential, latest].into_iter().enumerate() {
        let scenario = scenario(workload);
        let plan = recordings.write_plan(&format!("plan-{nth}.csv"), &scenario, SEED);
        let name = format!("{nth}.csv");
        let record = recordings.record(&name, &scenario, Server::Fast, |load| load.threads = 3);
        assert_same_file(&plan, &record.await);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_shards_of_four_machines_add_up_to_the_whole_load() {
    let recordings = Recordings::new();
    let scenario = scenario(open_workload());
    let mut whole = lines(&recordings.write_plan("plan.csv", &scenario, SEED));
    let mut merged = Vec::new();
    for nth in 0..4 {
        let share = Share { nth, of: 4 };
        let configure = |load: &mut TestLoad<'_>| {
            load.share = share;
            load.threads = 2;
        };
        let name = format!("{nth}.csv");
        let path = recordings
            .record(&name, &scenario, Server::Fast, configure)
            .await;
        let shard_lines = lines(&path);
        assert!(
            shard_lines.len() > 30,
            "{} of {}",
            shard_lines.len(),
            whole.len()
        );
        merged.extend(shard_lines.into_iter().skip(1));
    }
    whole.remove(0);
    whole.sort();
    merged.sort();
    assert_eq!(merged, whole);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recording_of_a_replay_equals_the_original() {
    let recordings = Recordings::new();
    let scenario = scenario(open_workload());
    let first = recordings.record("first.csv", &scenario, Server::Fast, |load| {
        load.threads = 2;
    });
    let first = first.await;
    let again = replay_scenario(&first, 1.0);
    let record = recordings.record("again.csv", &again, Server::Fast, |load| load.threads = 3);
    assert_same_file(&first, &record.await);

    let fast = replay_scenario(&first, 2.0);
    let record = recordings.record("fast.csv", &fast, Server::Slow, |load| load.threads = 2);
    let fast = Trace::read(&record.await).unwrap();
    let first = Trace::read(&first).unwrap();
    let halved = first.steps.iter().map(|step| Step {
        due_ns: step.due_ns / 2,
        ..*step
    });
    assert_eq!(
        named_steps(&fast, fast.steps.iter().copied()),
        named_steps(&first, halved)
    );
}

/// A step with names instead of numbers, which differ between recordings.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct NamedStep {
    due_us: u64,
    user: String,
    kind: Kind,
    room: String,
    size: u32,
}

/// Returns the steps with names instead of numbers, sorted.
fn named_steps(trace: &Trace, steps: impl Iterator<Item = Step>) -> Vec<NamedStep> {
    let name = |step: Step| {
        let room = match step.room {
            NO_ROOM => String::new(),
            room => trace.rooms[room as usize].clone(),
        };
        let user = trace.users[step.user as usize].clone();
        NamedStep {
            due_us: step.due_ns / 1_000,
            user,
            kind: step.kind,
            room,
            size: step.size,
        }
    };
    let mut named_steps: Vec<_> = steps.map(name).collect();
    named_steps.sort();
    named_steps
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn steps_with_the_same_time_are_recorded_in_the_same_order_by_any_number_of_threads() {
    // Four users have 120 operations at three times, so every thread has many with the same time.
    let recordings = Recordings::new();
    let mut text = "offset,user,operation,room,size\n".to_owned();
    for nth in 0..120 {
        let offset = nth / 40;
        let user = nth % 4;
        let room = nth % 5;
        let size = 40 + nth * 7 % 60;
        let operation = if nth % 3 == 0 { "read" } else { "send" };
        text.push_str(&format!("0.{offset},u{user},{operation},r{room},{size}\n"));
    }
    let file = recordings.file("coarse.csv");
    fs::write(&file, text).unwrap();
    let scenario = replay_scenario(&file, 1.0);
    let plan = recordings.write_plan("plan.csv", &scenario, SEED);
    assert_eq!(lines(&plan).len(), 121);
    let again = replay_scenario(&plan, 1.0);
    for (threads, scenario) in [(1, &scenario), (3, &scenario), (2, &again)] {
        let name = format!("{threads}.csv");
        let record =
            recordings.record(&name, scenario, Server::Fast, |load| load.threads = threads);
        assert_same_file(&plan, &record.await);
    }
}

/// Whether every client executed a prefix of its plan in the recording of a closed loop.
///
/// A recording does not say which client did a step, so each step must be the next one in the plan
/// of some client. `candidates` has the positions in all plans, for every possible assignment of
/// steps to clients.
fn follows_plans(path: &Path, scenario: &Scenario, seed: u64) -> bool {
    let trace = Trace::read(path).unwrap();
    assert!(trace.steps.is_sorted_by_key(|step| step.due_ns));
    let number = |name: &str| -> u32 { name.rsplit('-').next().unwrap().parse().unwrap() };
    let clients = scenario.workload().connections();
    let key = |step: &Step| (step.kind, step.user, step.room, step.size);
    let plans: Vec<Vec<_>> = scenario
        .client_plans(seed, 0..clients)
        .unwrap()
        .into_iter()
        .map(|mut plan| {
            let steps = trace.steps.iter().map(|_| key(&plan.next(0)));
            steps.collect()
        })
        .collect();
    let mut candidates = BTreeSet::from([vec![0; clients]]);
    for step in &trace.steps {
        let recorded_step = Step {
            user: number(&trace.users[step.user as usize]),
            room: match step.room {
                NO_ROOM => NO_ROOM,
                room => number(&trace.rooms[room as usize]),
            },
            ..*step
        };
        let mut next = BTreeSet::new();
        for positions in &candidates {
            for client in 0..clients {
                let at: usize = positions[client];
                if plans[client][at] == key(&recorded_step) {
                    let mut positions = positions.clone();
                    positions[client] += 1;
                    next.insert(positions);
                }
            }
        }
        candidates = next;
        assert!(candidates.len() < 10_000, "too many steps are equal");
    }
    !candidates.is_empty()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_loop_executes_a_prefix_of_each_clients_plan() {
    let recordings = Recordings::new();
    let mut drawn = open_workload();
    drawn.polling = None;
    drawn.arrival = Arrival::Closed {
        clients: 3,
        think: Think::Exponential(Duration::from_millis(1)),
    };
    let mut sequential = drawn.clone();
    sequential.operations.sequence = vec![Kind::Send, Kind::Inbox, Kind::Read];
    for (nth, workload) in [drawn, sequential].into_iter().enumerate() {
        let scenario = scenario(workload);
        let mut counts = Vec::new();
        for (threads, server) in [(1, Server::Fast), (3, Server::Fast), (3, Server::Slow)] {
            let name = format!("{nth}-{threads}-{server:?}.csv");
            let configure = |load: &mut TestLoad<'_>| {
                load.threads = threads;
                load.duration = Duration::from_millis(250);
            };
            let path = recordings.record(&name, &scenario, server, configure).await;
            assert!(follows_plans(&path, &scenario, SEED), "{name}");
            assert!(!follows_plans(&path, &scenario, SEED + 1), "{name}");
            counts.push(lines(&path).len());
        }
        assert!(counts.iter().all(|count| *count > 3), "{counts:?}");
    }
}
