//! Tests that all replicas of a suite run the same program, even if a new build replaces its file.
//! A user's program is started anew for each run, so its change stops the suite.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::harness::{BINARY, slot, until};
use crate::runs::{Running, file, install, path_in, suite_of_sends};
use crate::system_files::Project;

const SETTINGS: &str = r#"
systems = ["telegraft"]
trials = 3
warmup = "100ms"
duration = "500ms"
durability = "none"
"#;

#[tokio::test(flavor = "multi_thread")]
async fn later_trials_run_the_program_of_the_first_one() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let program = dir.path().join("telegraft");
    // The directory may be on another file system, where a hard link is not possible.
    if fs::hard_link(BINARY, &program).is_err() {
        install(BINARY, &program);
    }
    let suite = file(dir.path(), "suite.toml", &suite_of_sends(SETTINGS));
    let out = path_in(dir.path(), "results");
    let bench = Running::start(Command::new(&program).args(["bench", &suite, "--out", &out]));
    let runs = dir.path().join("results/runs.csv");
    let measured = || {
        let rows = fs::read_to_string(&runs).unwrap_or_default();
        rows.lines().filter(|row| row.contains(",all,")).count()
    };
    until("the first trial is over", async || {
        (measured() >= 1).then_some(())
    })
    .await;
    assert!(measured() < 3, "there are trials to come");
    let new_build = file(dir.path(), "new-build", "#!/bin/sh\nexit 7\n");
    fs::rename(new_build, &program).expect("it is replaced");
    bench.ended().await.exits_with(0);
    assert_eq!(measured(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suite_measures_only_one_build_of_a_users_program() {
    // An imported module changes in the middle of the first run, without any timing in the test.
    let edit = (
        "            return self.apply(room_id, author, body)\n",
        "            if '-t1' in str(self.log.name) and not os.path.exists('edited'):\n                \
         open('edited', 'w').close()\n                \
         print('# another build', file=open('raft.py', 'a'), flush=True)\n            \
         return self.apply(room_id, author, body)\n",
    );
    let Some(project) = Project::single(&[
        edit,
        ("import threading\n", "import threading\nimport raft\n"),
    ]) else {
        return;
    };
    let _slot = slot().await;
    let script = file(project.path(), "raft.py", "DELAY_S = 0\n");
    let original = fs::read(&script).expect("it exists");
    let bench = "bench send-only --system-file mine.toml --replicas 1 --clients 2 --trials 2 \
                 --warmup 0s --duration 200ms --out results";
    let stopped = project.run(bench).await.exits_with(1);
    let stopped = stopped.says(&["before mine-1-send-only-t2", "raft.py has changed"]);
    assert_eq!(project.results().runs(), ["mine-1-send-only-t1"]);

    let (_, advice) = stopped
        .stderr
        .rsplit_once("run: telegraft ")
        .expect(&stopped.stderr);
    let resume = advice.lines().next().expect("a command");
    let refused = project.run(resume).await.exits_with(1);
    refused.says(&[
        "cannot resume",
        "raft.py has changed",
        "Restore the earlier build",
    ]);
    assert_eq!(project.results().runs().len(), 1);

    fs::write(&script, original).expect("it is restored");
    let resumed = project.run(resume).await.exits_with(0);
    assert!(
        !resumed.stderr.contains("was modified"),
        "{}",
        resumed.stderr
    );
    assert_eq!(project.results().runs().len(), 2);
}
