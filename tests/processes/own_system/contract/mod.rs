//! Tests the contract of `docs/your-system.md`: a correct Raft passes whichever freedoms it takes, and a lost write is still found.
//!
//! CI combines the switches of `freedoms.py` into a few programs. The `manual_` tests try each switch alone.

use std::time::Duration;

use serde_json::json;
use telegraft_formats::results::AuditResult;
use telegraft_formats::systems::SystemFile;
use telegraft_generator::driver::FileProgram;
use telegraft_testbed::{Program as _, Replica};

use crate::harness::{slot, slots};
use crate::own_system::mistakes::{RAFT, python};
use crate::own_system::system_files::{Project, has_python};
use crate::runs::{Ended, file};

/// The freedoms, in groups that fit into one program.
const FREEDOMS: [&str; 4] = [
    "no-no-op,leader-hint,index-gaps,term-in-response,extra-fields",
    "followers-forward,no-sent-at,other-roles,chunked,child-process",
    "constant-term,no-keep-alive,new-leader-refuses,slow-status",
    "slow-boot,slow-stop,slow-elections,exits-with-143",
];
/// What a deposed leader may do with an open request.
const FAILURES: [&str; 7] = [
    "fails-with-500",
    "fails-with-502",
    "fails-with-503",
    "fails-with-504",
    "fails-with-599",
    "fails-by-closing",
    "fails-silently",
];
/// The phases of `bench` in which the program can force an election. `stress` has `final-reads`.
const PHASES: [&str; 11] = [
    "check-read",
    "check-send",
    "check-follower",
    "pilot",
    "set-up",
    "warm-up",
    "measurement",
    "last-send",
    "timed-election",
    "audit",
    "audit-next-page",
];
/// `freedoms.py` tells the phases apart by counting the sends of this workload.
const WORKLOAD: &str = "message_bytes = 64
max_errors = 1.0
arrival = { model = 'open', rate = 20, spacing = 'constant' }
population = { users = 4, rooms = 2, rooms_per_user = 2, prefill = 2 }
operations = { send = {} }
";
/// Some programs are slow on purpose, and the machine may be busy too.
const TIMEOUT: Duration = Duration::from_secs(300);

/// Runs a command on the program with these switches, and checks that an election was forced in each of the `phases`.
async fn run(command: &str, switches: &str, phases: &[&str]) -> (Project, Ended) {
    let elections: Vec<_> = phases
        .iter()
        .map(|phase| format!("election-in-{phase}"))
        .collect();
    let switches = format!("{switches},{}", elections.join(","));
    let peer_listen = "{peer_listen_host}:{peer_listen_port}";
    let words = json!([
        python(),
        "freedoms.py",
        switches,
        "{id}",
        "{listen}",
        peer_listen,
        "{other_peers}",
        "{data_dir}"
    ]);
    let project = Project::with(&format!("name = 'mine'\ncommand = {words}\n"));
    file(project.path(), "raft.py", RAFT);
    file(project.path(), "freedoms.py", include_str!("freedoms.py"));
    file(project.path(), "sends.toml", WORKLOAD);
    let running = project.start(&format!(
        "{command} --system-file mine.toml --replicas 3 --seed 1 --out results"
    ));
    let ended = running.ended_within(TIMEOUT).await;
    println!("{command} with {switches}: exit code {:?}", ended.code);
    for election in elections {
        assert!(
            project.path().join(&election).exists(),
            "no {election}: {ended:?}"
        );
    }
    (project, ended)
}

/// Asserts that the audit passes the correct program, and finds the lost write of its twin.
async fn check_bench(switches: &str, phases: &[&str]) {
    let mut command = "bench sends.toml --trials 1 --duration 1s".to_owned();
    if !phases.contains(&"pilot") {
        command += " --warmup 500ms";
    }
    if phases.contains(&"timed-election") {
        command += " --elections 2";
    }
    let correct = async {
        let (project, ended) = run(&command, switches, phases).await;
        let ended = ended.exits_by_schedule();
        let results = project.results();
        assert_eq!(results.only().audit, AuditResult::Ok, "{ended:?}");
        if phases.contains(&"timed-election") {
            assert_eq!(
                results.text("elections.csv").lines().count(),
                1 + 2,
                "{ended:?}"
            );
        }
    };
    let faulty = async {
        let (_, ended) = run(&command, &format!("{switches},loses-a-write"), phases).await;
        ended.exits_with(3);
    };
    tokio::join!(correct, faulty);
}

/// The same for `stress`.
async fn check_stress(options: &str, switches: &str, phases: &[&str]) {
    let command = format!("stress --clients 2 --rooms 2 {options}");
    let faulty = format!("{switches},loses-a-write");
    let (correct, faulty) =
        tokio::join!(run(&command, switches, phases), run(&command, &faulty, &[]));
    correct.1.exits_with(0);
    faulty.1.exits_with(3);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn bench_accepts_all_freedoms_and_an_election_in_each_phase() {
    if !has_python() {
        return;
    }
    let _slots = slots(4).await;
    let check = async |freedoms: &str, more: &str, phases: &[&str]| {
        check_bench(&format!("{freedoms},{more}"), phases).await
    };
    tokio::join!(
        check(
            FREEDOMS[0],
            "fails-with-502",
            &["check-send", "last-send", "timed-election", "audit"]
        ),
        check(
            FREEDOMS[1],
            "fails-by-closing",
            &[
                "check-read",
                "check-follower",
                "pilot",
                "set-up",
                "audit-next-page"
            ]
        ),
        check(
            FREEDOMS[2],
            "no-no-op,fails-with-599",
            &["warm-up", "measurement", "timed-election", "audit"]
        ),
        check(FREEDOMS[3], "fails-with-503", &["audit"]),
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn stress_accepts_an_election_in_its_final_reads() {
    if !has_python() {
        return;
    }
    let _slots = slots(2).await;
    let switches = format!("{},slow-boot,exits-with-143,fails-with-502", FREEDOMS[0]);
    check_stress(
        "--faults restart --duration 8s",
        &switches,
        &["final-reads"],
    )
    .await;
}

#[tokio::test]
#[ignore = "too slow for CI"]
async fn manual_each_freedom_alone() {
    if !has_python() {
        return;
    }
    for freedom in FREEDOMS.iter().flat_map(|group| group.split(',')) {
        let _slot = slot().await;
        check_bench(freedom, &["last-send", "audit"]).await;
        check_stress("--duration 20s", freedom, &["final-reads"]).await;
    }
}

#[tokio::test]
#[ignore = "too slow for CI"]
async fn manual_each_failure_in_each_phase() {
    if !has_python() {
        return;
    }
    for failure in FAILURES {
        let _slot = slot().await;
        let switches = format!("no-no-op,{failure}");
        for phase in PHASES {
            // A send at a follower reaches the leader only if it is forwarded.
            let more = if phase == "check-follower" {
                ",followers-forward"
            } else {
                ""
            };
            check_bench(&format!("{switches}{more}"), &[phase]).await;
        }
        check_stress("--faults kill --duration 8s", &switches, &["final-reads"]).await;
    }
}

#[test]
fn a_replica_binds_its_own_address_and_advertises_that_of_its_proxy() {
    let replica = |id, peer: &str| Replica {
        id,
        url: String::new(),
        peer: peer.to_owned(),
        pid: 0,
        data_dir: "data".into(),
    };
    let words = "chat {peer_listen_host} {peer_listen_port} {advertised_host} {advertised_port}";
    let program = FileProgram(SystemFile {
        command: words.split(' ').map(str::to_owned).collect(),
        ..SystemFile::default()
    });
    let proxies = [replica(1, "192.0.2.1:81"), replica(2, "192.0.2.2:82")];
    let command = program.command(&proxies, &replica(2, "[::1]:92")).unwrap();
    let arguments: Vec<_> = command.get_args().collect();
    assert_eq!(arguments, ["[::1]", "92", "192.0.2.2", "82"]);
}
