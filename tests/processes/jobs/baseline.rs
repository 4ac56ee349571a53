//! Tests `telegraft bench --baseline-bin`.

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::process::Command;

use telegraft_test_support::has_program;
use tempfile::TempDir;

use crate::harness::{BINARY, slot};
use crate::runs::{
    Ended, Results, Running, file, install, path_in, run, suite_of_sends, telegraft,
};

/// Writes a shell script that passes for a program.
fn script(dir: &Path, name: &str, text: &str) -> String {
    let source = file(dir, "script.sh", &format!("#!/bin/sh\n{text}\n"));
    install(source, &dir.join(name));
    path_in(dir, name)
}

/// Writes a baseline that is this program, with another argument in the place of `--sync-time`.
fn baseline(dir: &Path, name: &str, argument: &str) -> String {
    let text = format!(
        "for word; do shift; case $word in --sync-time=*) word={argument};; esac; set -- \"$@\" \"$word\"; done\n\
         exec '{BINARY}' \"$@\""
    );
    script(dir, name, &text)
}

async fn bench(dir: &Path, settings: &str, more: &[&str]) -> Ended {
    let suite = suite_of_sends(&format!("warmup = '0s'\nsync_time = '100ms'\n{settings}"));
    let suite = file(dir, "mine.toml", &suite);
    let out = path_in(dir, "results");
    run(&[&["bench", &suite, "--out", &out], more].concat()).await
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_build_slower_than_the_baseline_is_a_regression() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let (dir, out) = (dir.path(), &path_in(dir.path(), "results"));
    let faster = baseline(dir, "faster", "--sync-time=15ms");
    let settings = "duration = '500ms'\ntrials = 5\ntransport = 'websocket'";
    let ended = bench(dir, settings, &["--baseline-bin", &faster]).await;
    // On a busy machine the generator may be late. That must not decide this test.
    assert_matches!(ended.code, Some(0 | 1), "{}", ended.stderr);
    let runs = dir.join("results/runs.csv");
    let text = fs::read_to_string(&runs).expect("the runs are recorded");
    let text = text.replace("invalid:generator-saturated", "valid");
    let check = [
        "compare",
        out,
        "--by",
        "build",
        "--fail-on-regression",
        "5%",
    ];

    // The baseline is the first side, also if its runs come last. A configuration with one build is not judged.
    let (last, first): (Vec<&str>, Vec<&str>) = text
        .split_inclusive('\n')
        .partition(|line| line.contains("build-baseline"));
    let alone = first[1..].concat().replace("sends", "alone");
    let text = [first, last].concat().concat();
    fs::write(&runs, format!("{text}{alone}")).expect("it is written");
    let words = [
        "baseline → current",
        "alone: telegraft ×1: the other build has no runs",
    ];
    run(&check).await.exits_with(4).says(&words);
    fs::write(&runs, text).expect("it is written");
    let report = run(&["report", out]).await.exits_with(0).stdout;
    // On a busy machine, the ratio has a mark.
    let words = report.split_whitespace().filter(|word| *word != "⚠");
    let report = words.collect::<Vec<_>>().join(" ");
    assert!(
        report.contains("Effects on throughput") && report.contains("baseline → current 0."),
        "{report}"
    );
    assert!(!report.contains("build baseline"), "{report}");

    let results = Results::open(out);
    let page = results.text("report.md");
    assert!(
        page.contains("from the baseline build to the current build"),
        "{page}"
    );
    let [old, new] = ["baseline", "current"]
        .map(|build| results.row(&format!("telegraft-1-sends-build-{build}-t1"), "all"));
    assert!(old.system_version.is_some() && new.system_version.is_none());
    assert!(
        results
            .text("tables/environment.md")
            .contains("| build baseline |")
    );
    assert!(!results.text("suite.toml").contains("faster"));

    // The directory cannot start the program, and a resume takes no other one.
    let other = baseline(dir, "other", "--sync-time=16ms");
    for (more, code, words) in [
        (&[][..], 2, "give their binary with --baseline-bin"),
        (&["--baseline-bin", &other], 2, "use the same binary"),
        (&["--baseline-bin", &faster], 0, "have 10 finished runs"),
    ] {
        let resumed = run(&[&["bench", "--resume", out], more].concat()).await;
        resumed.exits_with(code).says(&[words]);
    }
}

#[tokio::test]
async fn every_configuration_of_telegraft_runs_with_both_builds() {
    let listed = async |more: &[&str]| {
        let ended = run(&[&["bench", "exam", "--explain"], more].concat()).await;
        let stdout = ended.exits_with(0).stdout;
        let names = stdout
            .lines()
            .filter(|line| line.ends_with(" trials") || line.ends_with(" trial"));
        let names = names.filter_map(|line| line.split_whitespace().next());
        names.map(str::to_owned).collect::<Vec<_>>()
    };
    let mut expected = listed(&[]).await;
    // An older baseline would lack the options of these parts, and builds are compared on the whole machine.
    let left_out = ["-places-", "-timeouts-", "-overload-", "-shares"];
    expected.retain(|name| !left_out.iter().any(|part| name.contains(part)));
    assert!(expected.len() > 20, "{expected:?}");
    let with_builds = listed(&["--baseline-bin", BINARY]).await;
    // Other swept settings may follow the build in a name.
    for build in ["-build-baseline", "-build-current"] {
        let runs = with_builds
            .iter()
            .filter(|name| name.contains(build) || !name.starts_with("telegraft-"));
        let names: Vec<String> = runs.map(|name| name.replace(build, "")).collect();
        assert_eq!(names, expected, "{build}");
    }
}

#[tokio::test]
async fn a_baseline_that_cannot_be_used_is_refused_with_the_reason() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let dir = dir.path();
    let hosts = "launcher = ['false', '{host}']\nhost = [{ name = '127.0.0.1' }]";
    let hosts = file(dir, "hosts.toml", hosts);
    let endless = script(dir, "endless", "while :; do echo more; done");
    for (program, more, code, words) in [
        (
            &*path_in(dir, "missing"),
            &[][..],
            1,
            "missing cannot be used: No such file",
        ),
        (&path_in(dir, ""), &[], 1, "it is not a file"),
        (&file(dir, "text", "text"), &[], 1, "Permission denied"),
        (&endless, &[], 1, "--version does not name telegraft"),
        (BINARY, &["--systems", "null"], 2, "the suite has none"),
        (
            BINARY,
            &["--hosts", &hosts],
            2,
            "cannot be used with --hosts",
        ),
    ] {
        let refused = bench(dir, "", &[&["--baseline-bin", program], more].concat()).await;
        refused.exits_with(code).says(&[words]);
        assert!(!dir.join("results").exists());
    }

    let explain = ["bench", "chat", "--systems", "null", "--explain"];
    let explained = run(&[&explain[..], &["--baseline-bin", BINARY]].concat()).await;
    explained.exits_with(2).says(&["the suite has none"]);

    let old = baseline(dir, "old", "--unheard-of");
    let failed = bench(dir, "", &["--baseline-bin", &old]).await;
    let failed = failed
        .exits_with(1)
        .says(&["old cannot be used", "--unheard-of"]);
    assert!(
        !failed.stderr.contains("build-current"),
        "{}",
        failed.stderr
    );
}

#[tokio::test]
async fn a_baseline_needs_no_temporary_directory() {
    let dir = TempDir::new().expect("a directory");
    let other = script(dir.path(), "other", "echo other 1.0");
    let out = path_in(dir.path(), "results");
    let mut command = telegraft(&[
        "bench",
        "send-only",
        "--out",
        &out,
        "--baseline-bin",
        &other,
    ]);
    command.env("TMPDIR", dir.path().join("missing"));
    let ended = Running::start(&mut command).ended().await;
    assert!(
        ended.stderr.contains("does not name telegraft"),
        "{}",
        ended.stderr
    );
}

/// GitHub's checkout has only the tested commit, and no `origin/main`.
#[test]
fn the_recipe_for_ci_finds_main_from_a_shallow_checkout() {
    if !has_program("git") {
        return;
    }
    let manual = include_str!("../../../docs/reference/compare.md");
    let (_, section) = manual.split_once("## In CI").expect("it has the recipe");
    let recipe = section.split("```").nth(1).expect("it has a block");
    let steps: Vec<&str> = recipe.lines().filter(|it| it.starts_with("git ")).collect();
    let script = format!(
        "commit() {{ echo $1 > version; git add version; git -c user.name=a -c user.email=a@example.org commit -m $1; }}
         git init -b main upstream; cd upstream; commit old; git checkout -b change; commit new; cd ..
         git clone --depth=1 \"file://$PWD/upstream\" checkout; cd checkout
         {}
         grep old ../main/version",
        steps.join("\n")
    );
    let dir = TempDir::new().expect("a directory");
    let mut shell = Command::new("sh");
    // Neither the user's settings nor the variables of a hook may reach Git.
    shell
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default());
    let output = shell.args(["-ec", &script]).current_dir(&dir).output();
    let output = output.expect("the shell runs");
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
async fn a_rebuilt_baseline_stops_the_suite_until_it_is_restored() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let dir = dir.path();
    let (out, new) = (path_in(dir, "results"), path_in(dir, "new"));
    // The baseline replaces itself when its second cluster starts.
    let text = format!(
        "case $* in *baseline*-t2*) [ -e '{new}' ] && mv '{new}' \"$0\";; esac\nexec '{BINARY}' \"$@\""
    );
    let path = script(dir, "old", &text);
    script(dir, "new", &format!("exec '{BINARY}' \"$@\""));
    let settings = "duration = '300ms'\ntrials = 2";
    let stopped = bench(dir, settings, &["--baseline-bin", &path]).await;
    stopped.exits_with(1).says(&["old has changed"]);
    let baseline_runs = || {
        let results = Results::open(&out);
        let runs = results.runs().into_iter();
        runs.filter(|run| run.contains("baseline")).count()
    };
    assert_eq!(baseline_runs(), 1);

    let resume = ["bench", "--resume", &out, "--baseline-bin", &path];
    run(&resume).await.says(&["use the same binary"]);
    script(dir, "old", &text);
    run(&resume).await;
    assert_eq!(baseline_runs(), 2);
}
