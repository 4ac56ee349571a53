//! The exam of a user's program: reused clusters, drafts, and what the checks tell its author.

use std::fs;
use std::time::Duration;

use serde_json::json;
use telegraft_formats::results::{Measurement, Operation, RunLine, for_each_row};

use crate::harness::{slot, wait_at_most};
use crate::own_system::system_files::Project;
use crate::runs::{Ended, file};

const SUITE: &str = r#"
workloads = ["send-only", "write-heavy"]
replicas = [1]
clients = 2
trials = 2
warmup = "0s"
duration = "300ms"
"#;
const BENCH: &str = "bench small.toml --system-file mine.toml --out results";
const ONE_RUN: &str = "bench send-only --system-file mine.toml --replicas 1 --clients 1 --warmup 0s --duration 500ms --out results";
const START: &str = "host, port = ";
const STATUS: &str = "self.answer(200, chat.status())";
/// Makes the example slower in its first 4 s of sends.
const COLD: [(&str, &str); 2] = [
    (START, "import time\nfirst = []\nhost, port = "),
    (
        "            self.answer(201,",
        "            first.append(time.monotonic())\n            \
         time.sleep(0.5 if first[-1] - first[0] < 4 else 0.05)\n            self.answer(201,",
    ),
];

/// Returns the lines for all operations, in the order of the runs.
fn lines(project: &Project) -> Vec<RunLine> {
    let mut lines = Vec::new();
    let read = for_each_row(
        &project.path().join("results/runs.csv"),
        |_, it: RunLine| lines.push(it),
    );
    assert!(read.expect("it is written").is_empty());
    lines.retain(|it| it.op == Operation::All);
    lines
}

/// Returns each run as `send-only 1`, with its turn on its cluster.
fn turns(project: &Project) -> Vec<String> {
    let turn = |it: &RunLine| it.measures.value(Measurement::ClusterTurn).unwrap_or(0.0);
    Vec::from_iter(
        lines(project)
            .iter()
            .map(|it| format!("{} {}", it.workload, turn(it))),
    )
}

/// Runs a command whose pilot run alone may take a minute.
async fn run_with_pilot(project: &Project, arguments: &str) -> Ended {
    let running = project.start(arguments);
    let has_suite = async || {
        project
            .path()
            .join("results/suite.toml")
            .exists()
            .then_some(())
    };
    wait_at_most(Duration::from_secs(150), "the pilot runs end", has_suite).await;
    running.ended().await
}

/// Writes the paper, and returns one of its generated files.
async fn paper(project: &Project, name: &str) -> String {
    project
        .run("report results --paper paper")
        .await
        .exits_with(0);
    let text = fs::read_to_string(project.path().join(format!("paper/generated/{name}.tex")));
    text.expect("it is written").replace('~', " ")
}

#[tokio::test]
async fn the_runs_of_a_trial_share_a_cluster_in_changing_order_also_after_a_resume() {
    let Some(project) =
        Project::single(&[(START, "open('starts', 'a').write('x')\nhost, port = ")])
    else {
        return;
    };
    let _slot = slot().await;
    let starts = || {
        fs::read(project.path().join("starts"))
            .expect("it has started")
            .len()
    };
    file(
        project.path(),
        "small.toml",
        &format!("preheat = '300ms'{SUITE}"),
    );
    project
        .run(BENCH)
        .await
        .exits_with(0)
        .says(&["reused within a trial"]);
    assert_eq!(
        turns(&project),
        [
            "send-only 1",
            "write-heavy 2",
            "write-heavy 1",
            "send-only 2"
        ]
    );
    assert_eq!(
        starts(),
        3,
        "the check of the answers, and one for each trial"
    );
    assert!(!project.path().join("results/data").exists());
    assert!(
        paper(&project, "method")
            .await
            .contains("No two trials share a cluster")
    );
    let reused = lines(&project).remove(0).config_hash.clone();

    let runs = project.results().text("runs.csv");
    let kept = runs
        .split_inclusive('\n')
        .filter(|it| !it.contains("send-only-t2"));
    file(project.path(), "results/runs.csv", &String::from_iter(kept));
    project
        .run("bench --resume results --system-file mine.toml")
        .await
        .exits_with(0);
    assert_eq!(turns(&project)[3], "send-only 1");
    assert_eq!(lines(&project)[3].config_hash, reused);

    fs::remove_dir_all(project.path().join("results")).expect("it is ours");
    file(project.path(), "small.toml", SUITE);
    project
        .run(&format!("{BENCH} --trials 1"))
        .await
        .exits_with(0);
    assert_eq!(turns(&project), ["send-only 0", "write-heavy 0"]);
    assert_ne!(lines(&project)[0].config_hash, reused);
}

#[tokio::test]
async fn a_message_that_the_preheat_loses_fails_the_first_run_and_ends_its_cluster() {
    // Only the preheat has room 7, and only its audit reads there.
    let forgets = (
        "self.rooms.get(room_id, [])",
        "self.rooms.get(room_id, []) if room_id != 7 else []",
    );
    let Some(project) = Project::single(&[forgets]) else {
        return;
    };
    let _slot = slot().await;
    let suite = SUITE.replace("trials = 2", "preheat = '2s'");
    file(project.path(), "small.toml", &suite);
    let ended = project.run(BENCH).await.exits_with(3);
    ended.says(&["kept in results/data/mine-1-send-only-t1"]);
    assert_eq!(turns(&project), ["send-only 1", "write-heavy 1"]);
    assert!(
        project
            .path()
            .join("results/data/mine-1-send-only-t1/node-1.log")
            .exists()
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_exam_preheats_a_cold_program_or_warns_of_the_given_warm_up() {
    let Some((left_to_it, given)) = Project::single(&COLD).zip(Project::single(&COLD)) else {
        return;
    };
    let exam = "bench exam --system-file mine.toml --replicas 1 --workload send-only,write-heavy --clients 4 --trials 1 --duration 500ms --out results";
    let too_short = format!("{exam} --warmup 100ms");
    // The loads wait nearly all the time, so they need no slot.
    let (first, second) = tokio::join!(
        run_with_pilot(&left_to_it, exam),
        run_with_pilot(&given, &too_short)
    );
    let first = first
        .exits_with(0)
        .says(&["share one cluster", "total time: about"]);
    assert!(!first.stderr.contains("pilot run 2"), "{}", first.stderr);
    assert_eq!(turns(&left_to_it), ["send-only 1", "write-heavy 2"]);

    second.exits_with(0);
    assert_eq!(turns(&given), ["send-only 0", "write-heavy 0"]);
    assert!(
        paper(&given, "threats")
            .await
            .contains("The warm-up of 0.1 s was too short")
    );
}

#[tokio::test]
async fn a_quick_exam_has_every_configuration_once_within_minutes() {
    let project = Project::with("name = 'mine'\ncommand = ['false', '{listen}']");
    let explain = "bench exam --system-file mine.toml --explain";
    let whole = project.run(explain).await.exits_with(0).stdout;
    let quick = project
        .run(&format!("{explain} --quick"))
        .await
        .exits_with(0)
        .stdout;
    let configurations = |plan: &str| plan.matches("\n  mine-").count();
    assert_eq!(configurations(&whole), configurations(&quick));
    assert_eq!(quick.matches(" 1 trial\n").count(), configurations(&quick));
    let (_, minutes) = quick
        .split_once("total time: about ")
        .expect("it has a total");
    assert!(
        ["4 ", "5 ", "6 "].iter().any(|it| minutes.starts_with(it)),
        "{quick}"
    );
}

#[tokio::test]
async fn the_check_and_the_paper_name_a_delayed_ack_and_a_draft() {
    let Some((waits, sound)) =
        Project::single(&[("disable_nagle_algorithm = True", "")]).zip(Project::single(&[]))
    else {
        return;
    };
    let _slot = slot().await;
    let ended = waits
        .run(&format!("{ONE_RUN} --quick --trials 3"))
        .await
        .exits_with(0);
    ended.says(&[
        "warning: mine delays back-to-back responses by about 40 ms",
        "disable_nagle_algorithm",
        "⚠ This is a draft",
    ]);
    assert!(
        paper(&waits, "latency-answer")
            .await
            .contains("delayed ACK")
    );

    assert!(paper(&waits, "abstract").await.contains("This is a draft"));

    let ended = sound
        .run(ONE_RUN)
        .await
        .exits_with(0)
        .says(&["With 1 client"]);
    let output = ended.stdout + &ended.stderr;
    assert!(
        !output.contains("Nagle") && !output.contains("draft"),
        "{output}"
    );
}

#[tokio::test]
async fn the_check_asks_again_for_a_status_and_names_rising_terms() {
    let counter = (
        START,
        "import itertools\nasked = itertools.count()\nhost, port = ",
    );
    let once = "self.answer(200 if next(asked) else 504, chat.status())";
    // Each request of the check gets 504, and each look at the terms between them gets a higher term.
    let electing =
        "n = next(asked); self.answer(200 if n % 2 else 504, {**chat.status(), 'term': n})";
    let projects = [once, electing].map(|it| Project::single(&[counter, (STATUS, it)]));
    let [Some(once), Some(electing)] = projects else {
        return;
    };
    let _slot = slot().await;
    once.run(ONE_RUN).await.exits_with(0);
    let ended = electing.run(ONE_RUN).await.exits_with(1);
    ended.says(&["keep holding elections: the term rose from 1 to 5"]);
}

#[tokio::test]
async fn a_paper_claims_no_snapshot_even_for_the_situations_of_an_earlier_version() {
    let Some(project) = Project::single(&[]) else {
        return;
    };
    let _slot = slot().await;
    project.run(ONE_RUN).await.exits_with(0);
    let passed =
        ["old-leader", "snapshot-late"].map(|name| json!({"name": name, "standing": "passed"}));
    let situations = json!({"system": "mine", "interrupted": false, "situations": passed});
    fs::create_dir(project.path().join("results/situations-mine")).expect("it is new");
    file(
        project.path(),
        "results/situations-mine/situations.json",
        &situations.to_string(),
    );
    let answer = paper(&project, "consistency-answer").await;
    for words in [
        "1 passed, 1 passed with no snapshot seen",
        "snapshots only if",
    ] {
        assert!(answer.contains(words), "{answer}");
    }
}
