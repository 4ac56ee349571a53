//! Tests `telegraft report` with tables that Telegraft has not written.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::harness::BINARY;

/// The outcome of a report.
struct Reported {
    dir: TempDir,
    code: Option<i32>,
    /// All output, in one line.
    text: String,
}

fn run(dir: TempDir, arguments: &[&str]) -> Reported {
    let mut command = Command::new(BINARY);
    let output = command
        .current_dir(&dir)
        .arg("report")
        .args(arguments)
        .output();
    let output = output.expect("the program runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let (code, text) = (
        output.status.code(),
        Vec::from_iter(text.split_whitespace()).join(" "),
    );
    Reported { dir, code, text }
}

fn report(table: &str, options: &[&str]) -> Reported {
    let dir = TempDir::new().expect("a directory");
    fs::write(dir.path().join("mine.csv"), table).expect("it can be written");
    run(dir, &[&["mine.csv"], options].concat())
}

impl Reported {
    fn file(&self, name: &str) -> String {
        fs::read_to_string(self.dir.path().join("mine-report").join(name)).expect(&self.text)
    }

    fn says(&self, words: &str) {
        assert!(self.text.contains(words), "no {words:?} in {}", self.text);
    }
}

#[test]
fn each_spelling_of_a_table_gives_the_same_figures() {
    let expected = "replicas,trials,ops_per_s,p50_ms\n3,1,1200,2.5\n5,1,900,4\n";
    for (table, options) in [
        ("nodes,tps,median_ms\n3,1200,2.5\n5,900,4", &[][..]),
        (
            ",NumServers,Requests/sec,lat_p50_us\n0,3.0,1200,2500\n1,5.0,900,4000\n",
            &[],
        ),
        (
            "\u{feff}Throughput\r\n\r\nReplicas;Throughput (ops/s);P50 [ms]\r\n3;1.200;2,5\r\n5;900;4\r\nTotal;2.100;\r\n",
            &[],
        ),
        ("replicas\tqps\t50%\n3\t1200\t2500µs\n5\t900\t4 ms\n", &[]),
        (
            "k,speed,mid\n3,1200,0.0025\n5,900,0.004\n",
            &["--columns", "replicas=k,rate=speed,p50=mid,unit=s"],
        ),
        (
            "nodes,target_tps,tps,throughput (MB/s),p50_ms\n3,9,1200,7,2.5\n5,9,900,6,4\n",
            &[],
        ),
    ] {
        let done = report(table, options);
        assert_eq!(done.file("tables/summary.csv"), expected, "{table}");
        done.says("from 1,200 to 900 ops/s: −25 % (untested)");
        assert!(done.file("plots/by-replicas.svg").contains("900 at 5"));
        let page = done.file("report.md");
        assert!(
            !["audit", "machine", "sync"]
                .iter()
                .any(|it| page.contains(it))
        );
    }
}

#[test]
fn repeated_rows_are_trials_unless_an_unknown_column_tells_them_apart() {
    let table = "batch,errors,tps\n1,0,90\n1,2,100\n1,0,110\n8,0,300\n8,0,#REF!\n";
    let done = report(table, &[]);
    done.says("5 runs of 2 configurations");
    done.says("1 3 100 78.0–128");
    done.says("differ in \"errors\" were merged");
    done.says("\"tps\" has no value in 1 line (line 6)");
    report(table, &["--columns", "ignore=batch"]).says("5 runs of 1 configuration");
    report(table, &["--format", "json"]).says("\"ops_per_s\":300,");
}

#[test]
fn named_runs_stay_apart_and_similar_names_get_a_warning() {
    let done = report("run,tps\nold,5\nnew,7\nNew,8\n", &[]);
    done.says("3 runs of 3 configurations");
    done.says("[\"new\", \"New\"] look alike");
}

#[test]
fn a_doubtful_table_is_refused_with_the_cure() {
    for (table, cure) in [
        ("nodes,p99\n3,7\n", "--columns unit=s"),
        ("tps,qps\n3,7\n", "--columns rate="),
        ("a,b\n3,7\n", "The columns are: a, b"),
        ("nodes;tps\n3;1.200\n", "line 2, column \"tps\""),
        ("nodes,tps\n3,-1\n", "negative"),
        ("nodes,tps\n", "no row"),
        (
            "second,nodes,tps\n1,3,70\n2,3,75\n3,3,71\n",
            "a time series",
        ),
        ("status,latency\n200,7\n200,9\n", "single requests"),
    ] {
        let done = report(table, &[]);
        done.says(cure);
        assert_eq!(done.code, Some(1));
        assert!(!done.dir.path().join("mine-report").exists());
    }
}

#[test]
fn labels_stay_text() {
    let done = report("=<i>\\evil,tps\n=1+1,5\n<i>\\evil|\u{1b},7\n", &[]);
    assert!(!done.text.contains('\u{1b}'));
    let csv = done.file("tables/summary.csv") + &done.file("tables/columns.csv");
    assert!(csv.lines().all(|it| !it.starts_with('=')), "{csv}");
    assert!(!done.file("report.html").contains("<i>"));
    assert!(!done.file("tables/summary.tex").contains("\\evil"));
    assert!(!done.file("report.md").replace("\\<", "").contains("<i>"));
}

#[test]
fn the_input_is_never_replaced() {
    let first = report("nodes,tps\n3,5\n3,7\n", &[]);
    let (input, before) = (
        "mine-report/tables/summary.csv",
        first.file("tables/summary.csv"),
    );
    let second = run(first.dir, &[input, "--out", "mine-report"]);
    let third = run(second.dir, &[input, "--export", "json", "--out", input]);
    assert_eq!([second.code, third.code], [Some(1), Some(2)]);
    assert_eq!(third.file("tables/summary.csv"), before);
}

#[test]
fn the_cells_decide_whether_a_column_is_a_setting() {
    for (table, expected) in [
        (",tps\nraft,100\npaxos,200\n", "2 runs of 2 conf"),
        (",tps\n3,100\n5,200\n", "label=\"unnamed1\""),
        (",tps,\n0,100,\n,tps,\n1,200,\n", "2 runs of 1 conf"),
        ("operations,tps\nread,900\nwrite,90\n", "2 runs of 2 conf"),
        (
            "run,memory,note,tps\n1,7 MB,cold,9\n-,n/a,warm,8\n",
            "2 runs of 1 conf",
        ),
        ("nice,tps\n5,9\n-5,8\n", "From nice -5 to nice 5"),
        ("p50_ms\n.5\n.7\n", "2 runs of 1 conf"),
    ] {
        report(table, &[]).says(expected);
    }
    report(",tps\n1,100\n2,200\n", &["--columns", "replicas=unnamed1"]).says("to 2 replicas");
}

#[test]
fn a_time_or_another_unit_is_never_taken_for_operations_a_second() {
    for name in ["avg_op_seconds", "ops_total_seconds", "avg s/op"] {
        report(&format!("{name},p50_ms\n3,2\n"), &[]).says(&format!("{name} not used"));
    }
    for name in ["kops/s", "ops/ms", "requests/min"] {
        let done = report(
            &format!("{name},p50_ms\n3,2\n"),
            &["--columns", &format!("rate={name}")],
        );
        done.says("convert the column");
    }
}

#[test]
fn a_file_of_runs_is_no_log_of_histograms() {
    let runs = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/analysis/tests/data/open/runs.csv"
    );
    let dir = TempDir::new().expect("a directory");
    run(dir, &[runs, "--export", "hdr-percentiles", "--out", "hdr"]).says("files in hdr");
}
