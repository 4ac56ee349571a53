//! Tests `telegraft report` with a directory in criterion's layout.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::commands::user_tables::{Reported, run};

fn write(path: &Path, content: &Value) {
    fs::create_dir_all(path.parent().expect("it has one")).expect("it can be made");
    fs::write(path, content.to_string()).expect("it can be written");
}

fn statistic(value: f64, [low, high]: [f64; 2]) -> Value {
    let interval = json!({"confidence_level": 0.95, "lower_bound": low, "upper_bound": high});
    json!({"confidence_interval": interval, "point_estimate": value, "standard_error": value / 100.0})
}

fn time(ns: f64) -> Value {
    statistic(ns, [ns * 0.9, ns * 1.1])
}

/// Writes a benchmark whose slope is `ns`, and whose mean is twice that. `id` has its group, function and value.
fn benchmark(dir: &TempDir, id: &[&str], ns: f64, throughput: Value) {
    let name = Vec::from_iter(id.iter().map(|it| it.replace(['<', '>', '\\'], "_"))).join("/");
    let new = dir.path().join("criterion").join(&name).join("new");
    let id = json!({"group_id": id[0], "function_id": id.get(1), "value_str": id.get(2),
        "throughput": throughput, "directory_name": name});
    write(&new.join("benchmark.json"), &id);
    write(
        &new.join("estimates.json"),
        &json!({"mean": time(2.0 * ns), "slope": time(ns)}),
    );
}

fn example() -> TempDir {
    let dir = TempDir::new().expect("a directory");
    benchmark(&dir, &["queue", "new"], 72.0, Value::Null);
    benchmark(&dir, &["queue", "pop"], 300.0, Value::Null);
    benchmark(
        &dir,
        &["copy2", "slice", "1024"],
        4_000.0,
        json!({"Elements": 1024}),
    );
    benchmark(
        &dir,
        &["copy2", "slice", "64"],
        2_000.0,
        json!({"Elements": 64}),
    );
    benchmark(&dir, &["alone"], 5e6, json!({"Bytes": 1 << 20}));
    dir
}

fn file(done: &Reported, path: &str) -> String {
    fs::read_to_string(done.dir.path().join(path)).expect(&done.text)
}

#[test]
fn each_group_gets_criterions_figures_in_its_own_unit() {
    let done = run(example(), &["criterion"]);
    done.says("5 benchmarks in 3 groups");
    done.says("queue time (ns) 95 % CI new 72.0 64.8–79.2 pop 300");
    done.says("(Melem/s) slice/64 2.00 1.80–2.20 32.0 slice/1024 4.00 3.60–4.40 256");
    done.says("(MiB/s) alone 5.00 4.50–5.50 200");
    assert!(!done.text.contains('⚠'), "{}", done.text);
    assert!(file(&done, "criterion-report/plots/part-copy2.svg").contains("at 1,024"));
    assert!(file(&done, "criterion-report/plots/part-queue.svg").contains(">pop</text>"));
    assert!(file(&done, "criterion-report/tables/part-copy2.tex").contains("\\PartCopyCCaption"));
    let entries = fs::read_dir(done.dir.path().join("criterion")).expect("it is there");
    assert_eq!(entries.count(), 3);
    run(done.dir, &["criterion", "--export", "json"]).says("\"time_ns\":4000,");
}

#[test]
fn a_baseline_gives_the_change_of_the_mean() {
    let dir = example();
    let at = |path: &str| dir.path().join("criterion/queue").join(path);
    write(&at("new/old/estimates.json"), &json!({"mean": time(288.0)}));
    write(
        &at("new/change/estimates.json"),
        &json!({"mean": statistic(-0.5, [-0.6, -0.4])}),
    );
    // Criterion has compared this one with another baseline.
    write(&at("pop/old/estimates.json"), &json!({"mean": time(400.0)}));
    write(
        &at("pop/change/estimates.json"),
        &json!({"mean": statistic(0.1, [0.05, 0.2])}),
    );
    fs::create_dir(at("pop/base")).expect("it can be made");
    fs::copy(at("pop/new/estimates.json"), at("pop/base/estimates.json")).expect("a copy");
    let done = run(dir, &["criterion", "--baseline", "old"]);
    done.says("−50.0 −60.0 to −40.0");
    done.says("50.0 45.9 to 54.2");
    done.says("1 faster, 1 slower");
    done.says("is missing for 3 benchmarks");
    let done = run(done.dir, &["criterion", "--baseline", "base"]);
    done.says("is a copy of the last run of 1 benchmark");
    run(done.dir, &["criterion", "--baseline", "olf"]).says("only \"base\" and \"old\"");
}

#[test]
fn benchmarks_of_an_earlier_day_get_a_warning() {
    let dir = example();
    let old = File::open(dir.path().join("criterion/alone/new/estimates.json"));
    let day = SystemTime::UNIX_EPOCH + Duration::from_hours(24);
    old.and_then(|it| it.set_modified(day))
        .expect("it can be changed");
    run(dir, &["criterion"]).says("Earlier, on 1970-01-02 at 00:00 UTC: 1 benchmark of alone.");
}

#[test]
fn an_unknown_layout_is_refused() {
    let dir = example();
    write(
        &dir.path().join("criterion/alone/new/estimates.json"),
        &json!({"Mean": time(5.0)}),
    );
    let done = run(dir, &["criterion"]);
    done.says("estimates.json: this is not the layout of criterion 0.8 (missing field `mean`");
    assert_eq!(done.code, Some(1));
    run(example(), &["."]).says("give criterion's own directory, ./criterion");
    run(example(), &["criterion", "--out", "criterion/report"]).says("choose another directory");
    let empty = TempDir::new().expect("a directory");
    write(
        &empty.path().join("criterion/data/main/a/benchmark.cbor"),
        &Value::Null,
    );
    run(empty, &["criterion"]).says("`cargo criterion` writes another layout");
}

#[test]
fn names_stay_text() {
    let dir = TempDir::new().expect("a directory");
    // The page folds a table with so many rows.
    for nth in 0..16 {
        let name = format!("=<i>\\evil\u{1b}{nth}");
        benchmark(&dir, &["<i>\\evil", &name], 7.0, Value::Null);
    }
    let done = run(dir, &["criterion", "--out", "r"]);
    assert!(!done.text.contains('\u{1b}'));
    assert!(!file(&done, "r/report.html").contains("<i>"));
    assert!(
        !file(&done, "r/report.md")
            .replace("\\<", "")
            .contains("<i>")
    );
    assert!(file(&done, "r/report.md").contains("<summary>Table: &lt;i>"));
    assert!(!file(&done, "r/tables/part-i-evil.tex").contains("\\evil"));
    assert!(file(&done, "r/tables/part-i-evil.csv").contains("\n'="));
}

#[test]
fn a_paper_and_a_write_up_take_the_directory() {
    let results = concat!(env!("CARGO_MANIFEST_DIR"), "/analysis/tests/data/open");
    let done = run(example(), &[results, "criterion", "--paper", "p"]);
    assert!(file(&done, "p/generated/values.tex").contains("\\HasParts"));
    assert!(file(&done, "p/generated/parts.tex").contains("72.0"));
    assert!(file(&done, "p/generated/part-queue.tex").contains("generated/part-queue.pdf"));
    let done = run(done.dir, &[results, "--paper", "p"]);
    assert!(!file(&done, "p/generated/values.tex").contains("\\HasParts"));
    let marker =
        "It takes <!-- telegraft:value part-queue/pop/time_ns -->?<!-- /telegraft --> ns.\n";
    fs::write(done.dir.path().join("text.md"), marker).expect("it can be written");
    let done = run(done.dir, &["criterion", "--write-up", "text.md"]);
    assert_eq!(file(&done, "text.md"), marker.replace('?', "300"));
    run(done.dir, &["criterion", "--paper", "p"]).says("a paper needs results");
}

#[test]
fn interrupted_benchmarks_are_skipped_with_a_warning() {
    let dir = example();
    let root = dir.path().join("criterion");
    fs::remove_file(root.join("alone/new/benchmark.json")).expect("it is there");
    fs::write(root.join("queue/pop/new/estimates.json"), "").expect("it can be written");
    let done = run(dir, &["criterion"]);
    assert_eq!(done.code, Some(0));
    done.says("3 benchmarks in 2 groups");
    done.says("alone and queue/pop");
}

#[test]
fn sizes_with_units_are_sorted_by_their_bytes() {
    let sizes = ["64B", "100", "2KB", "4KiB", "64 KiB", "1MiB", "1.5MiB"];
    let dir = TempDir::new().expect("a directory");
    for size in sizes {
        benchmark(&dir, &["copy", "slice", size], 100.0, Value::Null);
    }
    let table = file(
        &run(dir, &["criterion"]),
        "criterion-report/tables/part-copy.csv",
    );
    let names = table.lines().filter_map(|line| line.strip_prefix("slice/"));
    let listed: Vec<&str> = names.filter_map(|row| row.split(',').next()).collect();
    assert_eq!(listed, sizes);
}
