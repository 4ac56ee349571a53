//! Tests the files and exit codes of `telegraft table`, `telegraft plot` and `report --png`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use telegraft_test_support::{copy_results, has_program};
use tempfile::TempDir;

use crate::harness::BINARY;
use crate::runs::{Ended, Running, file, telegraft};

/// Returns a directory with results in `a`, and a user's table.
fn workspace() -> TempDir {
    let dir = TempDir::new().expect("a directory");
    let results = Path::new(env!("CARGO_MANIFEST_DIR")).join("analysis/tests/data/well");
    copy_results(&results, &dir.path().join("a"));
    file(dir.path(), "mine.csv", "nodes,throughput\n1,900\n3,600\n");
    dir
}

async fn run(dir: &TempDir, line: &str) -> Ended {
    let words: Vec<&str> = line.split(' ').collect();
    Running::start(telegraft(&words).current_dir(dir))
        .ended()
        .await
}

#[tokio::test]
async fn only_a_terminal_gets_a_wide_table_in_parts() {
    if !has_program("script") {
        return;
    }
    let dir = workspace();
    let widest = |text: &str| text.lines().map(|line| line.chars().count()).max();
    let piped = run(&dir, "table a").await.exits_with(0).stdout;
    assert!(widest(&piped) > Some(80), "{piped}");
    // `script` gives the program a terminal.
    let call = format!(
        "stty cols 80 rows 24; '{BINARY}' table a 2>/dev/null; '{BINARY}' table a --out t.txt 2>/dev/null"
    );
    let mut command = Command::new("script");
    command.args(["-qec", &call, "/dev/null"]).current_dir(&dir);
    let shown = Running::start(&mut command)
        .ended()
        .await
        .exits_with(0)
        .stdout;
    assert!(widest(&shown) <= Some(80), "{shown}");
    assert!(shown.contains("p99"), "{shown}");
    let written = fs::read_to_string(dir.path().join("t.txt")).expect("a table");
    assert_eq!(written, piped);
}

#[tokio::test]
async fn the_extension_chooses_the_format() {
    let dir = workspace();
    for (command, out, start) in [
        (
            "table a --rows replicas --cols workload --metric throughput,p99",
            "new/cost.tex",
            &b"% Needs"[..],
        ),
        (
            "table mine.csv --rows nodes --no-ci --relative-to nodes=1 --where nodes=3",
            "t.csv",
            b"replicas,ops_per_s,ops_per_s_ratio,flags\n3,600,0.666666667,\n",
        ),
        (
            "plot a --x throughput --y p99 --series replicas --log y",
            "knee.pdf",
            b"%PDF",
        ),
        (
            "plot a --x replicas --op send --where message-bytes=128B",
            "p.svg",
            b"<svg",
        ),
        (
            "plot mine.csv --x nodes --size 768x512px",
            "p.PNG",
            b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\x03\0\0\0\x02\0",
        ),
    ] {
        run(&dir, &format!("{command} --out {out}"))
            .await
            .exits_with(0);
        assert!(
            fs::read(dir.path().join(out)).unwrap().starts_with(start),
            "{command}"
        );
    }
}

#[tokio::test]
async fn wrong_names_exit_with_2_and_list_the_valid_ones() {
    let dir = workspace();
    for (command, valid) in [
        ("table a --rows nodes", "replicas"),
        ("table a --metric speed", "throughput"),
        ("table a --where replicas=3,4", "1, 3"),
        ("table a --where system=null --where replicas=3", "clients"),
        ("table a --op write", "send"),
        ("table a --relative-to workload=x", "write-heavy"),
        ("table a --cols role --metric p99", "choose from: cpu"),
        ("plot a --x time --y mean", "p99"),
        ("plot mine.csv --x time", "nodes"),
        ("plot mine.csv --cdf", "each request"),
        ("plot a --x size", "p99"),
        ("plot a --x replicas --out p.jpg", ".png"),
        ("plot a --x replicas --size 1x1cm", "40 cm"),
    ] {
        run(&dir, command).await.exits_with(2).says(&[valid]);
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 2);
}

#[tokio::test]
async fn no_input_is_overwritten() {
    let dir = workspace();
    file(dir.path(), "a/report.md", "# Telegraft");
    for command in [
        "table a --out a/own.csv",
        "compare a --by replicas --out a/comparison",
        "report a --export json --out a/report.json",
    ] {
        // The second one replaces the output of the first.
        run(&dir, command).await.exits_with(0);
        run(&dir, command).await.exits_with(0);
    }
    symlink("a/runs.csv", dir.path().join("link.png")).unwrap();
    for (command, out) in [
        ("table mine.csv", "./mine.csv"),
        ("table mine.csv", "new/../mine.csv"),
        ("table a", "a/runs.csv"),
        ("table a", "a/report.md"),
        ("table a/runs.csv", "a/environment.json"),
        ("plot a --x replicas", "link.png"),
        ("compare a --by replicas", "a/runs.csv"),
        ("compare a a", "a/report.json"),
        ("report a --export json", "a/runs.csv"),
        ("report a --export json", "a/environment.json"),
    ] {
        let read = || fs::read(dir.path().join(out.trim_start_matches("new/../"))).unwrap();
        let before = read();
        run(&dir, &format!("{command} --out {out}"))
            .await
            .exits_with(2);
        assert_eq!(read(), before);
    }
}

#[tokio::test]
async fn values_get_a_latex_file_of_their_own_with_its_name() {
    let dir = workspace();
    for wrong in ["--values mine.csv", "--out t.tex --values ./t.tex"] {
        let ended = run(&dir, &format!("table mine.csv {wrong}")).await;
        ended.exits_with(2).says(&["--values"]);
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 2);
    let command = "table mine.csv --values mine-report/tables/my_costs.tex";
    let printed = run(&dir, command).await.exits_with(0).stdout;
    assert!(printed.contains("600"), "{printed}");
    run(&dir, "report mine.csv").await.exits_with(0);
    let values = fs::read_to_string(dir.path().join("mine-report/tables/my_costs.tex")).unwrap();
    assert!(values.contains("{my-costs/ROW/COLUMN}"), "{values}");
    assert!(values.contains("\\num{600}"), "{values}");
}

#[tokio::test]
async fn a_report_leaves_saved_tables_alone() {
    let dir = workspace();
    let path = |name: &str| dir.path().join("mine-report/tables").join(name);
    let read = |name: &str| fs::read_to_string(path(name)).unwrap();
    run(&dir, "report mine.csv").await.exits_with(0);
    // The report has a table `summary`, and none named `sweep`.
    let saved = ["summary.tex", "summary.md", "sweep.tex", "sweep.csv"];
    for name in saved {
        let command = format!("table mine.csv --out mine-report/tables/{name}");
        run(&dir, &command).await.exits_with(0);
    }
    fs::write(path("latency.md"), "my notes").unwrap();
    let command = "table mine.csv --out mine-report/tables/latency.tex";
    run(&dir, command).await.exits_with(0);
    let before = saved.map(read);
    file(dir.path(), "mine.csv", "nodes,throughput\n1,900\n3,123\n");
    run(&dir, "report mine.csv").await.exits_with(0);
    assert_eq!(saved.map(read), before);
    assert_eq!(read("latency.md"), "my notes");
    assert!(read("summary.csv").contains("123"));
}

#[tokio::test]
async fn a_report_refreshes_its_pngs_and_keeps_custom_plots() {
    let dir = workspace();
    let read = |name: &str| fs::read(dir.path().join("mine-report/plots").join(name)).unwrap();
    run(&dir, "report mine.csv --png").await.exits_with(0);
    let custom = ["own.svg", "own.pdf", "own.png"];
    for name in custom {
        run(
            &dir,
            &format!("plot mine.csv --x nodes --out mine-report/plots/{name}"),
        )
        .await
        .exits_with(0);
    }
    let before = (read("by-replicas.png"), custom.map(read));
    file(dir.path(), "mine.csv", "nodes,throughput\n1,900\n3,100\n");
    run(&dir, "report mine.csv").await.exits_with(0);
    assert!(read("by-replicas.png") != before.0 && custom.map(read) == before.1);
}

#[tokio::test]
async fn the_default_name_replaces_only_an_earlier_plot() {
    let dir = workspace();
    let content = || fs::read_to_string(dir.path().join("plot.svg")).expect("it exists");
    let drawing = "<svg xmlns=\"http://www.w3.org/2000/svg\"><text>mine</text></svg>";
    file(dir.path(), "plot.svg", drawing);
    let plot = "plot mine.csv --x replicas";
    run(&dir, plot)
        .await
        .exits_with(2)
        .says(&["--out plot.svg"]);
    for option in ["--json", "--list"] {
        run(&dir, &format!("{plot} {option}")).await.exits_with(0);
    }
    assert_eq!(content(), drawing);
    run(&dir, &format!("{plot} --out plot.svg"))
        .await
        .exits_with(0);
    run(&dir, &format!("{plot} --title Second"))
        .await
        .exits_with(0);
    assert!(content().contains("Second"));
}

#[tokio::test]
async fn results_are_read_even_if_no_thread_starts() {
    let dir = workspace();
    for line in ["table a", "report a"] {
        let mut command = telegraft(&line.split(' ').collect::<Vec<_>>());
        // No system has room for such a stack.
        let stack_bytes = (1_u64 << 60).to_string();
        command.current_dir(&dir).env("RUST_MIN_STACK", stack_bytes);
        let alone = Running::start(&mut command).ended().await.exits_with(0);
        assert_eq!(alone.stdout, run(&dir, line).await.stdout);
    }
}
