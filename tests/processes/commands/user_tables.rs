//! Tests `telegraft report` with tables that Telegraft has not written.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::harness::BINARY;

/// The outcome of a report.
pub(crate) struct Reported {
    pub(crate) dir: TempDir,
    pub(crate) code: Option<i32>,
    /// All output, in one line.
    pub(crate) text: String,
}

pub(crate) fn run(dir: TempDir, arguments: &[&str]) -> Reported {
    let mut command = Command::new(BINARY);
    let output = command
        .current_dir(&dir)
        .arg("report")
        .args(arguments)
        .output();
    let output = output.expect("the program runs");
    let text = String::from_utf8_lossy_owned([output.stdout, output.stderr].concat());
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

    /// Runs a command beside the report, and returns stdout and stderr.
    fn then(&self, arguments: &str) -> String {
        let words = shlex::split(arguments).expect(arguments);
        let output = Command::new(BINARY)
            .current_dir(&self.dir)
            .args(words)
            .output()
            .expect("the program runs");
        String::from_utf8_lossy_owned([output.stdout, output.stderr].concat())
    }

    pub(crate) fn says(&self, words: &str) {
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
            "nodes,target_tps,tps,throughput (MB/s),p50_ms\n3,9,1200,7,2.5\n5,9,900,7,4\n",
            &[],
        ),
    ] {
        let done = report(table, options);
        assert_eq!(done.file("tables/summary.csv"), expected, "{table}");
        done.says("replicas 3 → 5 0.750 untested");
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
    done.says("1 3 ⚠ 100 78.0–128 0.667");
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
        ("3,1200\n5,900\n", "line 1 has numbers where the header"),
        (
            "what,raft,paxos\ntps,5,7\np99_ms,3,4\n",
            "seem to be swapped",
        ),
        (
            "what,raft,paxos\nlatency,50ms,95ms\np99,80ms,120ms\n",
            "seem to be swapped",
        ),
        ("keys,sort_us\n10,7\n", "--columns latency=\"sort_us\""),
        (
            "metric,value\ntps,5\np99_ms,fast7\np99_ms,4\n",
            "line 3, column \"p99_ms\"",
        ),
        (
            "second,nodes,tps\n1,3,70\n2,3,75\n3,3,71\n",
            "a time series",
        ),
        ("status,latency\n200,7\n200,9\n", "--each-row request"),
    ] {
        let done = report(table, &[]);
        done.says(cure);
        assert_eq!(done.code, Some(1));
        assert!(!done.dir.path().join("mine-report").exists());
    }
}

/// Returns the arguments of the command with which a refusal ends.
fn advised(refusal: &str) -> &str {
    let (_, arguments) = refusal.rsplit_once("\n  telegraft ").expect(refusal);
    arguments
}

#[test]
fn one_command_answers_all_questions_and_averages_nothing() {
    let table = "run,nodes,in rate,tps,p50,p90,p95,p99\n\
        1,3,7000,6900,2,-1,-1,-1\n2,3,8000,7900,3,-1,-1,-1\n3,5,7000,6800,4,-1,-1,-1\n\
        4,3,7000,6700,2,-1,-1,-1\n5,5,8000,7600,5,-1,-1,-1\n";
    let done = report(table, &[]);
    let refusal = done.then("table --format csv --no-ci --metric throughput,p50 -- mine.csv");
    let command = advised(&refusal);
    assert!(
        done.then(command).contains("<UNIT>\" is neither"),
        "{command}"
    );

    let command = command.replace("<UNIT>", "s");
    let apart = done.then(&command);
    for row in ["6800,2000,", "7900,3000,", "6800,4000,", "7600,5000,"] {
        assert!(apart.contains(row), "{apart}");
    }
    let averaged = done.then(&command.replace("label=", "measured="));
    assert!(averaged.contains("\n5,7200,"), "{averaged}");
}

#[test]
fn a_log_is_asked_for_its_kind_its_latency_and_its_unit_at_once() {
    let rows: String = (1..=40).map(|took| format!("put,{took}\n")).collect();
    let done = report(&format!("op,took\n{rows}"), &[]);
    let refusal = done.then("table mine.csv --format csv --no-ci --metric count,p50");
    let command = advised(&refusal).replace("<UNIT>", "s");
    assert!(
        done.then(&command).contains("there is no column"),
        "{command}"
    );
    let shown = done.then(&command.replace("<NAME>", "took"));
    assert!(shown.contains("40,20000,"), "{shown}");
}

#[test]
fn the_command_for_many_values_of_a_metric_leaves_the_kind_of_row_open() {
    let rows = "sign_ms,4\nverify_ms,9\n".repeat(40);
    let done = report(&format!("metric,value\n{rows}"), &[]);
    let refusal = done.then("table mine.csv --format csv --columns latency=verify_ms");
    let shown = done.then(&advised(&refusal).replace("<KIND>", "trial"));
    assert!(shown.contains("\n9,"), "{shown}");
}

#[test]
fn labels_stay_text() {
    let done = report("=<i>\\evil,tps\n=1+1,5\n<i>\\evil|\u{1b},7\n", &[]);
    assert!(!done.text.contains('\u{1b}'));
    let csv = done.file("tables/summary.csv") + &done.file("tables/columns.csv");
    assert!(csv.lines().all(|it| !it.starts_with('=')), "{csv}");
    assert!(!done.file("report.html").contains("<i>"));
    assert!(!done.file("tables/summary.tex").contains("\\evil"));
    // Markdown shows a fenced command as it is.
    let prose: String = done.file("report.md").split("\n```").step_by(2).collect();
    assert!(!prose.replace("\\<", "").contains("<i>"));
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
        ("nice,tps\n5,9\n-5,8\n", "nice -5 → 5"),
        ("p50_ms\n.5\n.7\n", "2 runs of 1 conf"),
    ] {
        report(table, &[]).says(expected);
    }
    report(",tps\n1,100\n2,200\n", &["--columns", "replicas=unnamed1"]).says("replicas 1 → 2");
}

#[test]
fn a_time_or_another_unit_is_never_taken_for_operations_a_second() {
    for name in [
        "avg_writes_s",
        "ops_total_seconds",
        "avg s/op",
        "bytes_per_s",
    ] {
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

/// Returns the table with its columns in the opposite order.
fn mirrored(table: &str) -> String {
    let line = |it: &str| Vec::from_iter(it.rsplit(',')).join(",") + "\n";
    table.lines().map(line).collect()
}

#[test]
fn settings_are_found_in_any_order_of_columns() {
    for (table, expected) in [
        // Numbered trials are split by no counter and no name.
        (
            "nodes,sample,elections,log,tps\n3,1,1,a.log,90\n3,2,2,b.log,92\n5,1,1,c.log,70\n5,2,3,d.log,71",
            "4 runs of 2 conf",
        ),
        (
            "name,nodes,tps\nn3-fast,3,90\nn5-fast,5,70",
            "name not used, as it repeats others",
        ),
        (
            "clients,run,slo_misses,tps\n1,1,0,90\n1,2,3,91\n8,1,1,95\n8,2,2,96",
            "4 runs of 2 conf",
        ),
        (
            "way,moved,tps\na,1.23MB,90\na,1.27MB,91\nb,1.31MB,95\nb,1.33MB,96",
            "4 runs of 2 conf",
        ),
        (
            "clients,retries,tps\n1,1,90\n8,4,91\n64,12,95",
            "retries other metric",
        ),
        ("fail_pct,tps\n0,90\n0,91\n10,70\n10,71", "4 runs of 2 conf"),
        (
            "way,tps\nsingle,90\naggregated,91\nsingle,70\naggregated,71",
            "4 runs of 2 conf",
        ),
        ("tps,p99_ms\n1010,8\n1022,9\n1031,31", "3 runs of 1 conf"),
        // A running number hides no setting.
        (
            "run_id,trial,way,tps\n1,1,a,90\n2,2,a,91\n3,3,a,92\n4,1,b,95\n5,2,b,96",
            "5 runs of 2 conf",
        ),
        (
            "nodes,run,batch,tps\n3,1,2,90\n3,2,2,91\n3,3,7,95\n3,4,7,96\n5,1,2,80\n5,2,2,81\n5,3,7,85\n5,4,7,86",
            "8 runs of 4 conf",
        ),
        ("k,tps\n137,90\n911,80\n523,85", "3 runs of 3 conf"),
        ("k,tps\n137,90\n131,80\n139,85", "3 runs of 1 conf"),
        (
            "requests,tps\n100,90\n1000,91\n10000,92",
            "3 runs of 3 conf",
        ),
        (
            "rpc_latency_ms,tps\n0,900\n10,700\n50,500",
            "rpc_latency_ms 0 → 50",
        ),
        (
            "run,k,tps\n1,2,90\n2,2,91\n3,7,95\n4,7,96",
            "4 runs of 2 conf",
        ),
        (
            "run,k,tps\n1,2,90\n2,1,91\n3,2,95\n4,3,96",
            "4 runs of 1 conf",
        ),
        (
            "hits,k,tps\n0.7312,1,90\n0.7345,4,91\n0.7377,2,99",
            "\"k\" is read as a setting",
        ),
        ("engine_id,tps\nbtree,90\nlsm,91", "2 runs of 2 conf"),
        ("job_id,tps\nf3a9c1,90\nb77e02,91", "2 runs of 1 conf"),
        (
            "threads,connections,tps\n1,1,90\n4,100,540",
            "connections/threads 1/1 → 100/4",
        ),
        (
            "clients,users,tps\n1,5,90\n8,50,99",
            "\"clients\" and \"users\" change together",
        ),
        (
            "nodes,replicas,tps\n3,1,90\n3,3,70\n5,3,80",
            "3 runs of 3 conf",
        ),
        ("path,tps\n/a,90\n/b,10\nAggregated,100", "2 runs of 2 conf"),
        (
            "build,tps,p99_ms\nold,90,5\nnew,99,4\ngain,+10%,-20%",
            "2 runs of 2 conf",
        ),
    ] {
        report(&format!("{table}\n"), &[]).says(expected);
        report(&mirrored(table), &[]).says(expected);
    }
}

#[test]
fn rates_far_apart_are_a_curve_or_get_a_warning() {
    let table = "system,qps,p99_ms\na,100,5\na,400,9\na,800,900\nb,100,4\nb,300,5\nb,900,8\n";
    let curve = report(table, &[]);
    curve.says("6 runs of 6 configurations");
    curve.says("add --columns rate=\"qps\"");
    let plot = curve.file("plots/by-load.svg");
    assert!(plot.contains("a: 5.00 at 100, 9.00 at 400, 900 at 800"));
    let trials = report(table, &["--columns", "rate=qps"]);
    trials.says("6 runs of 2 configurations");
    trials.says("differ 180-fold in \"p99_ms\", with system a");
    trials.says("add --columns load=\"qps\"");
}

#[test]
fn a_column_of_units_that_contradicts_a_figure_is_refused() {
    for (table, options, unit) in [
        ("nodes,throughput,unit\n3,12,kops/s\n", "unit=ms", "kops/s"),
        ("nodes,latency,unit\n3,1.1,ms\n5,900,us\n", "unit=ms", "us"),
        (
            "Benchmark,Score,Unit\nsend,12.5,ops/ms\n",
            "rate=Score",
            "ops/ms",
        ),
    ] {
        let done = report(table, &["--columns", options]);
        assert_ne!(done.code, Some(0), "{}", done.text);
        done.says(&format!("has the unit {unit:?}"));
    }
    let agrees = report(
        "nodes,tps,latency,unit\n3,9,1.1,ms\n",
        &["--columns", "unit=ms"],
    );
    assert_eq!(agrees.code, Some(0), "{}", agrees.text);
}

#[test]
fn warnings_name_failed_runs_and_the_worst_one() {
    let done = report("nodes,run,tps,success\n3,1,100,True\n3,2,101,False\n", &[]);
    done.says("although the run failed: 1 line (line 3)");
    let done = report(
        "nodes,run,tps,errors\n3,1,100,0\n3,2,101,0\n3,3,99,9%\n",
        &[],
    );
    done.says("In the worst run, \"errors\" is 9%.");
    done.says("errors (%)");
}

#[test]
fn errors_stand_beside_the_rate_and_beside_the_winner() {
    for (column, [fine, bad]) in [("error_rate", ["0", "0.93"]), ("success %", ["100", "7"])] {
        let done = report(
            &format!("way,tps,{column}\nlock,400,{fine}\nretry,900,{bad}\n"),
            &[],
        );
        done.says("failures in 1 of 2 configurations");
        done.says(&format!("retry 1 ⚠ 900 {bad}"));
        done.says("lock → retry⚠");
    }
    let faults = report("failed_nodes,tps\n0,400\n1,300\n", &[]);
    faults.says("failed_nodes 0 → 1");
}

#[test]
fn further_words_in_the_name_of_a_figure_make_a_series() {
    let header = "read_tps,write_tps,p99_read_ms,write p99 (us),target_p99_ms,cpu_p99,queue_p99";
    let done = report(&format!("{header}\n90,10,2,7000,50,80,3\n"), &[]);
    let expected = "trials,rate_read_tps,rate_write_tps,p99_read_ms,p99_write_ms\n1,90,10,2,7\n";
    assert_eq!(done.file("tables/summary.csv"), expected);
    let odd = report("p99_us_east_ms,p99.5_ms,tps,aborts_per_s\n7,9,5,3\n", &[]);
    assert_eq!(
        odd.file("tables/summary.csv"),
        "trials,ops_per_s,p99_east_ms\n1,5,7\n"
    );
    report("events_per_s\n7\n", &[]).says("\"events_per_s\" is read as the throughput");
    report("99% Line\n7\n", &[]).says("has no unit");
    report("speed,p99_ms\n417,2\n433,3\n", &[]).says("add --columns rate=\"speed\"");
}

#[test]
fn a_table_of_metrics_and_values_is_read() {
    let expected = "label_setup,trials,ops_per_s,p99_ms\na,2,95,4\nb,1,70,6\n";
    for table in [
        "setup,metric,value\na,tps,90\na,p99_ms,4\nb,tps,70\nb,p99_ms,6\na,tps,100\na,p99_ms,4\n",
        "Value,Unit,stat,what,setup\n90,ops/s,mean,throughput,a\n100,ops/s,mean,throughput,a\n\
         70,ops/s,mean,throughput,b\n4000,us,p99,latency,a\n6,ms,p99,latency,b\n",
    ] {
        assert_eq!(report(table, &[]).file("tables/summary.csv"), expected);
    }
}

#[test]
fn labels_and_deviations_beside_metrics_keep_their_rows_whole() {
    let table =
        "load,metric,value,stddev\nlow,tps,90,1\nlow,p99_ms,4,2\nhigh,tps,70,3\nhigh,p99_ms,6,4\n";
    let expected = "label_load,trials,ops_per_s,p99_ms\nlow,1,90,4\nhigh,1,70,6\n";
    assert_eq!(report(table, &[]).file("tables/summary.csv"), expected);
    report("metric,value\nsuccess_rate,99%\ntps,1200\n", &[]).says("1 1,200 99");
}

#[test]
fn constant_columns_are_conditions_and_keep_their_fields() {
    let done = report(
        "disk,nodes,keys,clients,tps\nssd,3,50,1,90\nssd,3,50,8,400\n",
        &[],
    );
    done.says("clients trials throughput (ops/s) 1 1 90.0");
    done.says("Conditions: disk ssd, nodes 3, keys 50.");
    assert_eq!(done.text.matches("ssd").count(), 1);
    assert!(
        done.file("tables/summary.csv")
            .starts_with("label_disk,replicas,clients,")
    );
    let latex = done.file("tables/summary.tex");
    let printed = latex.lines().filter(|line| !line.starts_with('%'));
    assert_eq!(printed.filter(|line| line.contains("ssd")).count(), 1);
}

#[test]
fn effects_stop_at_a_peak_and_long_names_stay_whole() {
    report("clients,tps\n1,100\n8,700\n64,300\n", &[])
        .says("1 → 8 7.00 untested clients 8 → 64 0.429");
    let names = ["first", "quick", "slow", "last"].map(|it| format!("{it}-of-some-long-names"));
    let rows = names
        .iter()
        .zip([50, 26, 900, 70])
        .map(|(name, ns)| format!("{name},{ns}\n"));
    let done = report(&format!("case,mean_ns\n{}", String::from_iter(rows)), &[]);
    done.says("quick-of-some-long-names 1 0.0260");
    assert!(done.file("tables/summary.csv").contains("mean_ms"));
    let plot = done.file("plots/by-label1.svg");
    assert!(
        names
            .iter()
            .all(|it| plot.contains(&format!(">{it}</text>")))
    );
}

#[test]
fn a_huge_table_is_refused() {
    let wide = Vec::from_iter((0..2_000).map(|it| format!("c{it}"))).join(",");
    report(&format!("tps,{wide}\n5,{wide}\n"), &[]).says("more than 500 columns");
    let long = format!("case,tps\na,5\n{},7\n", "x".repeat(900_000));
    report(&long, &[]).says("line 3: a name or a label has more than 500 characters");
}

#[test]
fn a_name_in_a_printed_option_stays_text_for_a_shell() {
    let table = "\"$(a), b\",tps\n1,5\n8,7\n";
    report(table, &[]).says("--columns ignore='$(a), b'");
    report(table, &["--columns", "ignore=$(a), b"]).says("2 runs of 1 conf");
}

#[test]
fn printed_commands_show_the_values_of_the_report() {
    let done = report(
        "my k;the speed\n1;1.200\n8;3.400\n",
        &["--columns", "rate=the speed", "--decimal", "comma"],
    );
    let page = done.file("report.md");
    let command = |kind: &str| {
        let (_, rest) = page.split_once(&format!("telegraft {kind}")).expect(&page);
        format!("{kind}{}", rest.split(['`', '\n']).next().unwrap())
    };
    assert!(done.then(&command("table")).contains("3,400"));
    done.then(&(command("plot") + " --out mine-report/again.svg"));
    for plot in ["again.svg", "plots/by-label1.svg"] {
        assert!(done.file(plot).contains("1,200 at 1, 3,400 at 8"));
    }
}

#[test]
fn printed_commands_keep_the_names_of_files() {
    let dir = TempDir::new().unwrap();
    for (name, rate) in [("run1.csv", 990), ("run2.csv", 1010), ("run3.csv", 1400)] {
        fs::write(dir.path().join(name), format!("tps\n{rate}\n")).unwrap();
    }
    let arguments = ["old=run1.csv,run2.csv", "new=run3.csv", "--out=mine-report"];
    let done = run(dir, &arguments);
    let page = done.file("report.md");
    let arguments = page
        .lines()
        .find_map(|line| line.strip_prefix("telegraft table"));
    let shown = done.then(&format!("table {} --format csv", arguments.expect(&page)));
    assert!(
        shown.contains("old,1000,") && shown.contains("new,1400,"),
        "{shown}"
    );
    let refused = done.then("table old=run1.csv --out run1.csv");
    assert!(refused.contains("may be an input"), "{refused}");
}

#[test]
fn printed_commands_survive_a_dash_and_a_column_named_like_another_metric() {
    let dir = TempDir::new().unwrap();
    let table = "clients,goodput,throughput\n2,310.4,412.3\n8,702.9,956.7\n";
    fs::write(dir.path().join("-O2.csv"), table).unwrap();
    let done = run(
        dir,
        &[
            "--columns=rate=goodput",
            "--out=mine-report",
            "--",
            "-O2.csv",
        ],
    );
    let page = done.file("report.md");
    let arguments = page
        .lines()
        .find_map(|line| line.strip_prefix("telegraft table"));
    let shown = done.then(&format!("table {}", arguments.expect(&page)));
    assert!(shown.contains("703") && shown.contains("957"), "{shown}");
}

#[test]
fn columns_named_like_our_own_metrics_and_settings_keep_their_meaning() {
    let done = report(
        "role,time,tps,cpu,memory\ncache,10,90,0.731,517\ncache,60,70,0.457,633\ndb,10,50,0.219,719\n",
        &[],
    );
    let input = "mine.csv --columns label=time --where role=cache";
    let table = done.then(&format!(
        "table {input} --rows role,time --metric cpu,memory --no-ci --format csv"
    ));
    assert!(
        table.contains("cache,10,0.731,517,\ncache,60,0.457,633,\n"),
        "{table}"
    );
    done.then(&format!(
        "plot {input} --x time --y memory --out mine-report/time.svg"
    ));
    assert!(done.file("time.svg").contains("517 at 10, 633 at 60"));
}

#[test]
fn warnings_cover_only_the_selected_requests() {
    let done = report("op,latency_ms\nput,4\nput,-1\nget,2\nget,3\n", &[]);
    for (op, has_failed) in [("put", true), ("get", false)] {
        let table = done.then(&format!(
            "table mine.csv --each-row request --where op={op}"
        ));
        assert!(table.contains("Requests per configuration: 2."), "{table}");
        assert_eq!(table.contains("failed: 1 request"), has_failed, "{table}");
    }
}

#[test]
fn input_that_is_no_csv_file_with_a_header_gets_its_cause() {
    let done = report("1,1,4.5\n2,1,4.7\n", &[]);
    fs::write(done.dir.path().join("log.csv.gz"), [0x1f, 0x8b, 8, 0]).unwrap();
    for (input, cause) in [
        ("mine.csv", "Add a first line"),
        ("log.csv.gz", "gzip -d"),
        (".", "is a directory"),
        ("/dev/stdin", "is a pipe"),
    ] {
        for command in ["report", "table"] {
            let text = done.then(&format!("{command} {input} --each-row request"));
            assert!(text.contains(cause), "{text}");
        }
    }
}

#[test]
fn settings_that_change_together_make_one_line() {
    let done = report("clients,threads,tps\n1,2,100\n8,4,700\n", &[]);
    assert!(
        done.file("plots/by-clients.svg")
            .contains("100 at 1, 700 at 8")
    );
}

#[test]
fn the_cdf_of_a_log_ends_at_the_share_of_successes() {
    let done = report("latency_ms\n4\n2\ntimeout\n4\n", &[]);
    let said = done.then("plot mine.csv --each-row request --cdf --out cdf.json");
    let text = fs::read_to_string(done.dir.path().join("cdf.json")).expect(&said);
    let plot: serde_json::Value = serde_json::from_str(&text).unwrap();
    let points = plot["points"].as_array().expect(&text).iter();
    let points: Vec<_> = points
        .map(|point| ["x", "y"].map(|axis| point[axis].as_f64().unwrap()))
        .collect();
    assert_eq!(points, [[2.0, 25.0], [4.0, 75.0]]);
}

#[test]
fn a_doubtful_reading_is_named() {
    report("nodes,tps\n3,2000\n5,19", &[]).says("may be cut off");
    assert!(
        !report("nodes,tps\n3,2000\n5,1900", &[])
            .text
            .contains("cut off")
    );
    report("loss,tps\n0.5,90\n0.10,95\n", &[]).says("read as names");
    let options = [
        "--each-row",
        "request",
        "--columns",
        "latency=value,unit=ms",
    ];
    report("name,value\nwaiting,21\nsent,4441\n", &options).says("If \"name\" names metrics");
}

#[test]
fn error_numbers_get_their_own_rows() {
    let log = "rc,latency_ms\n0,21\n0,22\n1,1\n14,1\n";
    report(log, &["--each-row", "request"]).says("4 requests of 3 conf");
}

#[test]
fn a_single_column_may_have_decimal_commas() {
    let done = report("latency_ms\n10,25\n10,75\n", &["--each-row", "request"]);
    done.says("mine.csv --each-row request --decimal comma");
    let table = done.then("table mine.csv --each-row request --decimal comma --metric mean");
    assert!(table.contains("10.5"), "{table}");
}

#[test]
fn an_error_can_be_selected_as_it_was_typed() {
    let done = report("latency_ms,error\n4,\n9,timeout\n1,refused\n", &[]);
    for (error, count) in [("timeout", 1), ("yes", 2)] {
        let table = done.then(&format!(
            "table mine.csv --each-row request --where error={error}"
        ));
        assert!(
            table.contains(&format!("per configuration: {count}.")),
            "{table}"
        );
    }
}

#[test]
fn the_error_rate_of_a_log_covers_all_outcomes() {
    let command = "table mine.csv --each-row request --metric error-rate";
    let log = "nodes,status,latency_ms\n3,200,4\n3,200,-1\n3,503,1\n3,503,\n5,200,4\n5,503,1\n";
    let table = report(log, &[]).then(command);
    for percent in ["75.0", "50.0"] {
        assert_eq!(table.matches(percent).count(), 2, "{table}");
    }
    let unknown = report("status,latency_ms\nok,4\ntimeout,9\nrefused,1\n", &[]).then(command);
    assert!(unknown.starts_with("telegraft:"), "{unknown}");
}
