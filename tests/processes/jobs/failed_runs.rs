//! Runs that fail or cannot be audited: their record, and which of them a resume repeats.

use std::fs;

use telegraft_formats::results::{AuditResult, FailureKind, FailureRow};

use crate::harness::slot;
use crate::own_system::system_files::Project;
use crate::runs::file;

const BENCH: &str = "bench send-only --system-file mine.toml --replicas 1 --clients 1 --warmup 0s --duration 200ms --out results";
const RESUME: &str = "bench --resume results --system-file mine.toml";

/// While the file `broken` exists, trial 2 does not start, trial 3 cannot be read, and trial 4 loses its messages.
fn project() -> Option<Project> {
    let start = r#"def is_broken(trial): return os.path.exists("broken") and f"-t{trial}/" in sys.argv[2]
if is_broken(2): sys.exit("planted, \"crash\"")
host, port = "#;
    let page = r#"{"messages": None if is_broken(3) else [] if is_broken(4) else page,"#;
    let project = Project::single(&[("host, port = ", start), (r#"{"messages": page,"#, page)])?;
    file(project.path(), "broken", "");
    file(project.path(), "library", "");
    let system = fs::read_to_string(project.path().join("mine.toml")).expect("it exists");
    file(
        project.path(),
        "mine.toml",
        &(system + "files = ['library']"),
    );
    Some(project)
}

fn run_id(trial: u32) -> String {
    format!("mine-1-send-only-t{trial}")
}

fn failures(project: &Project) -> Vec<(String, FailureKind)> {
    let mut rows = Vec::new();
    let add = |_, row: FailureRow| rows.push((row.run_id, row.kind));
    assert_eq!(project.results().dir.for_each(add).expect("it exists"), []);
    rows
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_printed_command_repeats_only_failed_and_unaudited_runs() {
    let Some(project) = project() else { return };
    let _slot = slot().await;
    let row = |trial| project.results().row(&run_id(trial), "all").clone();
    let ended = project
        .run(&format!("{BENCH} --trials 4"))
        .await
        .exits_with(3);
    let position = |text: &str| ended.stderr.find(text).expect(&ended.stderr);
    assert!(
        position("planted") < position(&run_id(3)),
        "printed at once"
    );
    let error = (run_id(2), FailureKind::Error);
    assert_eq!(failures(&project), std::slice::from_ref(&error));
    let before = [1, 3, 4].map(row);

    fs::remove_file(project.path().join("broken")).expect("it exists");
    let ended = project.run(RESUME).await.exits_with(3);
    assert_eq!(row(2).audit, AuditResult::Ok);
    let log = format!("before-resume/1/data/{}/node-1.log", run_id(2));
    assert!(project.results().text(&log).contains("planted"));
    assert_eq!([1, 3, 4].map(row), before);

    let (_, advice) = ended
        .stderr
        .rsplit_once(": telegraft ")
        .expect(&ended.stderr);
    let command = advice.lines().next().expect("a command");
    file(project.path(), "library", "rebuilt");
    let refused = project.run(command).await.exits_with(1);
    refused.says(&["library has changed"]);
    file(project.path(), "library", "");
    project.run(command).await.exits_with(3);
    assert_eq!(row(3).audit, AuditResult::Ok);
    assert_eq!([&row(1), &row(4)], [&before[0], &before[2]]);
    assert_eq!(
        failures(&project),
        [error, (run_id(3), FailureKind::Unaudited)]
    );
    let backup = project.results().text("before-resume/2/runs.csv");
    assert!(backup.contains(AuditResult::IMPOSSIBLE));
    let log = format!("results/before-resume/2/data/{}/node-1.log", run_id(3));
    assert!(project.path().join(log).exists());
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_violation_without_results_is_never_repeated() {
    let Some(project) = project() else { return };
    let _slot = slot().await;
    project
        .run(&format!("{BENCH} --trials 2"))
        .await
        .exits_with(1)
        .says(&[RESUME]);
    fs::remove_file(project.path().join("broken")).expect("it exists");
    let recorded = project.results().text("failures.csv");
    for (kind, code, runs) in [
        (",violation,", 3, 1),
        (",damaged,", 1, 1),
        (",error,", 0, 2),
    ] {
        file(
            project.path(),
            "results/failures.csv",
            &recorded.replace(",error,", kind),
        );
        project
            .run(&format!("{RESUME} --repeat-unaudited"))
            .await
            .exits_with(code);
        assert_eq!(project.results().runs().len(), runs, "{kind}");
    }
    project
        .run("bench send-only --repeat-unaudited")
        .await
        .exits_with(2);
}
