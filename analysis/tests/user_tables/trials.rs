//! Rows are averaged as trials only if they are, and a failed run is no measurement.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_import::{Choices, RowKind};

use super::outcomes::messages;
use crate::query::{filtered, points, query, table};

/// Writes a table whose lines are separated by spaces.
pub(super) fn write(dir: &Path, lines: &str) -> PathBuf {
    let path = dir.join("mine.csv");
    fs::write(&path, lines.replace(' ', "\n") + "\n").unwrap();
    path
}

/// Returns a column of whole numbers. A dash stands for no value.
pub(super) fn column(rows: &[Value], key: &str) -> String {
    let cell = |row: &Value| match row[key].as_f64() {
        Some(number) => format!("{number:.0}"),
        None => "-".to_owned(),
    };
    rows.iter().map(cell).collect::<Vec<_>>().join(" ")
}

pub(super) fn rates(query: &Query) -> String {
    column(&table(query, "", "", "throughput"), "ops_per_s")
}

pub(super) fn are_flagged(rows: &[Value]) -> Vec<bool> {
    rows.iter().map(|row| row["flags"] != "").collect()
}

pub(super) fn refusal(query: &Query) -> String {
    let saved = query.table(&TableLayout::default());
    saved.unwrap_err().to_string()
}

/// Adds all options of a refusal that give a column this meaning.
pub(super) fn following(query: &Query, meaning: &str) -> Query {
    let message = refusal(query);
    let words = message
        .split([' ', '.', '\n'])
        .map(|word| word.replace('"', ""));
    let mut pairs: Vec<String> = words
        .filter(|word| word.starts_with(&format!("{meaning}=")))
        .collect();
    pairs.sort();
    pairs.dedup();
    assert!(!pairs.is_empty(), "{message}");
    let mut choices: Choices = pairs.join(",").parse().unwrap();
    choices.each_row = query.choices.as_ref().unwrap().each_row;
    Query {
        choices: Some(choices),
        ..query.clone()
    }
}

pub(super) fn report(paths: &[PathBuf]) -> Value {
    let report = ForeignReport::of_tables(paths, &Choices::default()).unwrap();
    serde_json::from_str(&report.json()).unwrap()
}

fn summary(report: &Value) -> &[Value] {
    report["tables"]["summary"]["rows"].as_array().unwrap()
}

#[test]
fn an_unclear_column_is_refused_with_advice_that_works() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, as_setting, as_trials) in [
        (
            "nodes,total_messages,tps 3,1000,40 3,5000,50 3,20000,60 5,1000,30 5,5000,40 5,20000,50",
            "40 30 50 40 60 50",
            "50 40",
        ),
        ("failures,tps 0,90 1,80 2,70", "90 80 70", "80"),
        (
            "run,timeout,tps 1,150,90 2,200,80 3,250,70",
            "90 80 70",
            "80",
        ),
        (
            "nodes,tps,leader_changes 3,90,0 3,60,1 3,90,0 5,70,0 5,40,3 5,70,0",
            "90 70 60 40",
            "80 60",
        ),
        // A number that counts the runs of several configurations is no evidence.
        (
            "run,nodes,input,tps 1,3,70000,69 2,3,80000,79 3,5,70000,68 4,3,70000,67 5,5,80000,76",
            "68 68 79 76",
            "72 72",
        ),
        // Neither is a name that may be that of a measurement.
        ("epoch,tps 16,41 64,69 256,79", "41 69 79", "63"),
        ("view,tps 12,41 24,69 48,79", "41 69 79", "63"),
        ("failed,tps 0,90 1,80 1,82 2,68", "90 81 68", "80"),
        ("election_timeouts,tps 150,90 300,80 300,82", "90 81", "84"),
        (
            "run,nodes,p1,tps 1,3,70000,69 2,3,80000,79 3,5,70000,68 4,3,70000,67 5,5,80000,76",
            "68 68 79 76",
            "72 72",
        ),
        // Errors that are the same in each configuration may be injected.
        (
            "nodes,error_rate,tps 3,0,90 3,0.1,80 3,0.2,70 5,0,60 5,0.1,50 5,0.2,40",
            "90 60 80 50 70 40",
            "80 50",
        ),
        // The second count splits the trials once the first is ignored.
        (
            "nodes,tps,elections,terms 3,90,0,0 3,60,1,2 3,90,0,0 5,70,0,0 5,40,3,4 5,70,0,0",
            "90 70 60 40",
            "80 60",
        ),
    ] {
        let unclear = query(&write(dir.path(), lines));
        assert_eq!(rates(&following(&unclear, "label")), as_setting, "{lines}");
        assert_eq!(
            rates(&following(&unclear, "measured")),
            as_trials,
            "{lines}"
        );
    }
}

#[test]
fn many_runs_with_offered_rates_are_no_request_log() {
    let dir = tempfile::tempdir().unwrap();
    let rows: String = (1..=80)
        .map(|run| {
            let offered = if run % 7 == 0 { 7000 } else { 8000 };
            format!(
                " {run},{},{offered},{}.0{run},4.{run}",
                3 + run % 2,
                offered - 11
            )
        })
        .collect();
    let lines = format!("run,nodes,input,tps,latency_ms{rows}");
    let runs = query(&write(dir.path(), &lines));
    assert_eq!(rates(&following(&runs, "label")), "6989 6989 7989 7989");
}

#[test]
fn a_sweep_named_epoch_is_not_taken_for_a_curve() {
    let dir = tempfile::tempdir().unwrap();
    let lines = "epoch,tps,p99_ms 5,571,7.8 10,579,14.5 20,719,30.6 40,912,59.1";
    let sweep = query(&write(dir.path(), lines));
    assert_eq!(rates(&following(&sweep, "label")), "571 579 719 912");
}

#[test]
fn no_command_is_offered_that_averages_or_leaves_a_bad_cell() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, questions) in [
        // Without one of its two metrics, a curve would be averaged.
        ("tps,p50_ms 1013,2.1 2027,2.9 7907,19.7 -1,250.3", 1),
        ("tps,p50_ms 1013,2.1 2027,2.9 7907,19.7 8011,-1", 1),
        ("p50_ms,p99_ms,tps 3,9,90 -1,-1,-1", 3),
        ("run,tps 1,91 2,83 1,61 2,53", 1),
    ] {
        let message = refusal(&query(&write(dir.path(), lines)));
        assert!(!message.contains("this command"), "{message}");
        assert_eq!(message.matches("column \"").count(), questions, "{message}");
    }
}

#[test]
fn nine_round_or_repeated_numbers_in_ten_get_a_question() {
    let dir = tempfile::tempdir().unwrap();
    for (last_two, is_refused) in [([5000, 5048], true), ([5031, 5048], false)] {
        let offered = [5000, 8000, 5000, 7013, 8000, 6500, 7013, 5000].into_iter();
        let rows: String = (offered.chain(last_two).zip(1..))
            .map(|(rate, run)| format!(" {run},{},{rate},{}", 3 + run / 6, 4000 + run))
            .collect();
        let runs = query(&write(dir.path(), &format!("run,nodes,input,tps{rows}")));
        assert_eq!(runs.table(&TableLayout::default()).is_err(), is_refused);
    }
}

#[test]
fn a_measured_column_stays_a_metric_and_errors_still_mark() {
    let dir = tempfile::tempdir().unwrap();
    let lines = "nodes,threads,failed,tps 3,10,0,90 3,20,0,80 5,40,0,70 5,20,8,60";
    let measured = Query {
        choices: Some("measured=threads,measured=failed".parse().unwrap()),
        ..query(&write(dir.path(), lines))
    };
    let rows = table(&measured, "", "", "throughput threads");
    assert_eq!(column(&rows, "ops_per_s"), "85 65");
    assert_eq!(column(&rows, "other_threads"), "15 30");
    assert_eq!(are_flagged(&rows), [false, true]);
    assert!("measured=k,label=k".parse::<Choices>().is_err());
}

#[test]
fn ordinary_measurements_stay_metrics() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, expected) in [
        ("tps,cpu 90,45 80,47 70,52", "80"),
        ("run,tps,memory_mb 1,90,510 2,80,515 3,70,520", "80"),
        ("run,tps,errors 1,90,0 2,80,2 3,70,7", "80"),
        (
            "nodes,tps,errors 3,90,0 3,80,1 3,70,0 5,60,0 5,50,0 5,40,1",
            "80 50",
        ),
        (
            "nodes,run,tps,failures 3,1,90,0 3,2,80,1 3,3,70,2 5,1,60,0 5,2,50,1 5,3,40,2",
            "80 50",
        ),
        ("nodes,tps,total_cpu 3,90,47 3,80,53 3,90,47 3,80,53", "85"),
        ("tps,p75_ms 90,2 80,2 70,3", "80"),
        (",tps 0,90 1,80 0,70 1,60", "75"),
        ("nodes,seed,tps 3,42,90 3,42,80 5,42,60 5,42,50", "85 55"),
        // A sweep with a lost trial, and one that stops early.
        (
            "nodes,lag,tps 3,0,90 3,0,92 3,10,80 5,0,70 5,50,60 5,50,62",
            "91 70 80 61",
        ),
        ("nodes,k,tps 3,0,90 3,1,80 5,0,70 5,2,60", "90 70 80 60"),
    ] {
        assert_eq!(
            rates(&query(&write(dir.path(), lines))),
            expected,
            "{lines}"
        );
    }
}

#[test]
fn an_appended_experiment_is_refused_with_its_lines() {
    let dir = tempfile::tempdir().unwrap();
    let appended = query(&write(dir.path(), "run,tps 1,50 2,52 1,80 2,82"));
    assert!(refusal(&appended).contains("lines 2, 4"));
    assert_eq!(rates(&following(&appended, "ignore")), "66");

    let lines = "latency_ms,run,tps 20,1,90 20,2,92 30,1,80 30,2,82";
    let with_setting = query(&write(dir.path(), lines));
    assert_eq!(rates(&following(&with_setting, "label")), "91 81");
}

#[test]
fn a_failed_run_marks_its_row_and_its_zeros_are_left_out() {
    let dir = tempfile::tempdir().unwrap();
    for lines in [
        "nodes,run,status,tps,p99_ms 1,1,ok,99,2 3,1,ok,90,9 3,2,failed,0,0 3,3,ok,80,9 \
         5,1,ok,60,12 5,2,failed,50,12 7,1,failed,,",
        // The script has repeated the failed run.
        "nodes,run,success,tps,p99_ms 1,1,true,99,2 3,1,true,90,9 3,2,false,0,0 3,2,true,80,9 \
         5,1,true,60,12 5,2,false,50,12 7,1,false,0,0",
        "nodes,status,tps,p99_ms 1,ok,99,2 3,ok,90,9 3,failed,0,0 3,ok,80,9 \
         5,ok,60,12 5,failed,50,12 7,failed,0,0",
    ] {
        let path = write(dir.path(), lines);
        let rows = table(&query(&path), "", "", "");
        assert_eq!(column(&rows, "ops_per_s"), "99 85 55 -", "{lines}");
        assert_eq!(column(&rows, "p99_ms"), "2 9 12 -");
        assert_eq!(are_flagged(&rows), [false, true, true, true]);
        let paths = [path];
        assert_eq!(column(summary(&report(&paths)), "trials"), "1 2 2 0");
        let report = ForeignReport::of_tables(&paths, &Choices::default());
        let text = report.unwrap().terminal();
        assert!(text.lines().any(|line| line.starts_with("7 ")), "{text}");
    }
    let all_failed = query(&write(dir.path(), "status,tps failed,0 failed,0"));
    assert!(refusal(&all_failed).contains("no run has a result"));
}

#[test]
fn a_run_with_an_error_message_and_no_result_has_failed() {
    let dir = tempfile::tempdir().unwrap();
    let lines = "nodes,trial,tps,error 3,1,90, 3,2,80, 3,3,,refused 5,1,60, 5,2,50, 5,3,55,";
    let path = write(dir.path(), lines);
    assert_eq!(
        are_flagged(&table(&query(&path), "", "", "")),
        [true, false]
    );
    assert_eq!(column(summary(&report(&[path])), "trials"), "2 3");
}

#[test]
fn a_status_that_splits_runs_with_results_evenly_is_a_setting() {
    let dir = tempfile::tempdir().unwrap();
    for (name, up, down) in [
        ("follower_status", "alive", "crashed"),
        ("leader_status", "ok", "failed"),
    ] {
        let lines = format!(
            "{name},throughput,p99_ms {up},5000,9 {up},5100,9 {up},5050,9 \
             {down},3000,9 {down},3100,9 {down},3050,9"
        );
        let rows = table(&query(&write(dir.path(), &lines)), "", "", "throughput");
        assert_eq!(column(&rows, "ops_per_s"), "5050 3050", "{name}");
        assert_eq!(are_flagged(&rows), [false, false]);
    }
    let without_results = "status,tps ok,91 ok,93 failed,0 failed,0";
    assert_eq!(rates(&query(&write(dir.path(), without_results))), "92");
}

#[test]
fn each_saved_output_marks_a_doubtful_row() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    for (text, reason) in [
        ("nodes,tps\n1,6000\n3,5120\n3,5010\n3,51", "cut off"),
        ("nodes,tps\n1,6000\n3,5120\n3,2010\n", "twofold"),
        (
            "nodes,status,tps\n1,ok,6000\n3,ok,5120\n3,failed,0\n",
            "runs left out",
        ),
    ] {
        fs::write(&path, text).unwrap();
        let rows = table(&query(&path), "", "", "throughput");
        assert_eq!(are_flagged(&rows), [false, true], "{text}");
        let out = dir.path().join("report");
        let report = ForeignReport::of_tables(std::slice::from_ref(&path), &Choices::default());
        report.unwrap().write(&out).unwrap();
        let read = |name: &str| fs::read_to_string(out.join(name)).unwrap();
        for name in [
            "tables/summary.md",
            "tables/summary.tex",
            "tables/effects.md",
            "plots/by-replicas.svg",
        ] {
            assert!(read(name).contains(reason), "{name}: {}", read(name));
        }
        for name in ["tables/summary.csv", "tables/effects.csv"] {
            assert!(read(name).contains(",marked"), "{name}: {}", read(name));
        }
    }
    // The last trial is like the one before it, so nothing is cut off.
    fs::write(&path, "nodes,tps\n3,1900\n1,6000\n3,1910").unwrap();
    let rows = table(&query(&path), "", "", "throughput");
    assert_eq!(are_flagged(&rows), [false, false]);
}

#[test]
fn a_numbered_row_is_no_total_unless_it_sums_the_numbers_too() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, expected) in [
        ("work,run,tps sum,1,90 sum,2,80 map,1,60 map,2,50", "85 55"),
        ("work,run,tps map,1,60 total,1,90", "60 90"),
        ("work,run,tps map,1,60 map,2,50 Total,,110", "55"),
        (
            "work,run,tps map,1,60 map,2,50 map,3,40 Total,6,150 Average,2,50",
            "50",
        ),
    ] {
        assert_eq!(
            rates(&query(&write(dir.path(), lines))),
            expected,
            "{lines}"
        );
    }
}

#[test]
fn the_x_axis_makes_a_setting_of_an_unknown_column() {
    let dir = tempfile::tempdir().unwrap();
    let path = write(dir.path(), "run,timeout,tps 1,150,90 2,200,80 3,300,70");
    let layout = PlotLayout {
        x: "timeout".to_owned(),
        y: vec!["throughput".to_owned()],
        ..PlotLayout::default()
    };
    let drawn = points(&query(&path), layout);
    assert_eq!(column(&drawn, "x"), "150 200 300");
    assert_eq!(column(&drawn, "y"), "90 80 70");
}

#[test]
fn a_filter_on_the_trials_only_selects() {
    let dir = tempfile::tempdir().unwrap();
    let lines = "nodes,run,tps 3,1,10 3,2,90 3,3,80 3,4,70 5,1,10 5,2,60 5,3,50 5,4,40";
    let path = write(dir.path(), lines);
    let warm = filtered(&path, "run=2,3,4");
    let rows = table(&warm, "", "", "throughput");
    assert_eq!(column(&rows, "ops_per_s"), "80 50");
    assert_eq!(are_flagged(&rows), [false, false]);
    let by_run = table(&warm, "nodes run", "", "throughput");
    assert_eq!(column(&by_run, "ops_per_s"), "90 80 70 60 50 40");
    assert!(refusal(&filtered(&path, "run=2,9")).contains(r#"trial "9""#));

    let path = write(dir.path(), "run,latency_ms 1,900 2,4 2,6 3,8 3,10");
    let log = as_log(filtered(&path, "run=2,3"));
    assert_eq!(column(&table(&log, "", "", "mean"), "mean_ms"), "7");
}

pub(super) fn as_log(mut query: Query) -> Query {
    query.choices.as_mut().unwrap().each_row = Some(RowKind::Request);
    query
}

/// Of 400 requests, 10 have the second value in the column, and take 930 ms instead of 12.
fn write_slow_tail(dir: &Path, name: &str, values: [&str; 2]) -> Query {
    let line = |nth: usize| match nth % 40 {
        0 => format!(" {},930", values[1]),
        _ => format!(" {},12", values[0]),
    };
    let lines: String = (1..=400).map(line).collect();
    as_log(query(&write(dir, &format!("{name},latency_ms{lines}"))))
}

#[test]
fn a_guessed_split_that_hides_the_tail_is_refused_or_marked() {
    let dir = tempfile::tempdir().unwrap();
    let p99 = |query: &Query| table(query, "", "", "p99");
    for values in [["0", "1"], ["False", "True"]] {
        let log = write_slow_tail(dir.path(), "retried", values);
        assert_eq!(column(&p99(&following(&log, "ignore")), "p99_ms"), "930");
        assert_eq!(column(&p99(&following(&log, "label")), "p99_ms"), "12 -");
        assert_eq!(column(&table(&log, "retried", "", "p99"), "p99_ms"), "12 -");
    }
    for (name, is_marked) in [("cache", true), ("op", false)] {
        let rows = p99(&write_slow_tail(dir.path(), name, ["hit", "miss"]));
        assert_eq!(column(&rows, "p99_ms"), "12 -");
        assert_eq!(are_flagged(&rows)[0], is_marked);
    }
    let mut kinds = write_slow_tail(dir.path(), "request_type", ["warm", "cold"]);
    assert!(messages(&kinds).contains("--columns label=\"request_type\""));
    kinds.choices = Some("label=request_type".parse().unwrap());
    let rows = table(&as_log(kinds), "", "", "mean");
    assert_eq!(column(&rows, "mean_ms"), "12 930");
    assert_eq!(are_flagged(&rows), [false, false]);
}

#[test]
fn a_short_latency_changes_no_unit_of_a_long_one_and_no_key() {
    let dir = tempfile::tempdir().unwrap();
    let text = |query: &Query| {
        let layout = TableLayout {
            format: TableFormat::Markdown,
            ..TableLayout::default()
        };
        String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
    };
    let mixed = query(&write(dir.path(), "p50_ms,p99_ms 0.005,5020"));
    assert!(text(&mixed).contains(" 5,020 "), "{}", text(&mixed));
    let short = query(&write(dir.path(), "p50_us 5"));
    assert!(text(&short).contains(" 5.00 "), "{}", text(&short));
    assert_eq!(table(&short, "", "", "p50")[0]["p50_ms"], 0.005);
}

#[test]
fn labels_keep_the_order_of_the_file_if_numbers_and_versions_disagree() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, expected) in [
        ("loss,tps 0.05,90 0.10,60 0.2,20", "90 60 20"),
        ("version,tps 3.9,20 3.10,60 3.11,90", "20 60 90"),
        ("step,tps 10,90 02,60 01,20", "20 60 90"),
    ] {
        assert_eq!(
            rates(&query(&write(dir.path(), lines))),
            expected,
            "{lines}"
        );
    }
}

#[test]
fn a_value_has_the_digits_of_its_interval() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [write(dir.path(), "run,tps 1,1002.6 2,1003 3,1003.4")];
    let report = ForeignReport::of_tables(&paths, &Choices::default()).unwrap();
    let text = report.terminal();
    assert!(text.contains("1,003  1,002–1,004"), "{text}");
}

#[test]
fn a_report_begins_with_its_finding_after_the_warnings() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, numbers) in [
        ("nodes,tps 3,1000 5,750", ["3", "5", "(−25"]),
        ("nodes,tps 3,1000 5,750", ["1,000", "750", "ops/s"]),
        ("way,tps fast,1000 ,750", ["fast", "no", "value"]),
        ("nodes,p99_us 3,200 5,900", ["0.200", "0.900", "ms"]),
        ("run,tps,p99_ms 1,900,7 2,700,7", ["800", "p99", "7.00"]),
        // Failed operations can look fast, so they get no effect.
        ("way,tps,errors a,400,0 b,900,55", ["400", "⚠", "900"]),
    ] {
        let report = report(&[write(dir.path(), lines)]);
        let sentences = report["findings"]["findings"].as_array().unwrap().iter();
        let mut texts = sentences.map(|text| text.as_str().unwrap());
        let first = texts.find(|text| !text.starts_with('⚠')).unwrap();
        let words: Vec<&str> = first.split(' ').collect();
        assert!(numbers.iter().all(|word| words.contains(word)), "{first}");
    }
}

#[test]
fn the_finding_has_the_values_of_the_tables_and_no_sentence_only_refers_to_them() {
    let dir = tempfile::tempdir().unwrap();
    let lines = "nodes,run,tps 3,1,790 3,2,800 3,3,810 5,1,390 5,2,400 5,3,410";
    let report = report(&[write(dir.path(), lines)]);
    assert_eq!(column(summary(&report), "ops_per_s"), "800 400");
    assert_eq!(report["tables"]["effects"]["rows"][0]["ratio"], 0.5);
    let sentences = report["findings"]["findings"].as_array().unwrap();
    let finding = sentences[0].as_str().unwrap();
    for value in ["800", "400", "−50 %", "95 % CI"] {
        assert!(finding.contains(value), "{finding}");
    }
    for sentence in sentences {
        assert!(
            sentence.to_string().contains(char::is_numeric),
            "{sentence}"
        );
    }
}

#[test]
fn the_name_of_some_files_labels_their_rows() {
    let dir = tempfile::tempdir().unwrap();
    let file = |(number, rate): (u32, u32)| {
        let path = dir.path().join(format!("run{number}.csv"));
        fs::write(&path, format!("tps\n{rate}\n")).unwrap();
        path.display().to_string()
    };
    let [a, b, c, d] = [(1, 990), (2, 1010), (3, 1390), (4, 1410)].map(file);
    let words = [format!("before={a},{b}"), format!("after={c},{d}")].map(PathBuf::from);
    let report = report(&words);
    let rows = summary(&report);
    assert_eq!(column(rows, "ops_per_s"), "1000 1400");
    assert_eq!(rows[0]["label_experiment"], "before");
    assert_eq!(rows[1]["label_experiment"], "after");

    let twice = [format!("before={a}"), format!("after={a}")].map(PathBuf::from);
    assert!(ForeignReport::of_tables(&twice, &Choices::default()).is_err());
}
