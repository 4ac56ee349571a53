//! A failed run lowers no mean, and every output that lacks it says so.

use std::fs;

use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::PlotLayout;
use telegraft_import::Choices;

use super::trials::{are_flagged, column, write};
use crate::query::{query, table, texts};

#[test]
fn a_run_of_zeros_has_failed() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, key, expected) in [
        (
            "run,tps,p99_ms 1,5010,30 2,5120,31 3,0,0 4,5080,30",
            "ops_per_s",
            "5070",
        ),
        (
            "run,tps,p99_ms,errors 1,90,1,0 2,0,0,0 3,0,0,0",
            "ops_per_s",
            "90",
        ),
        ("run,p50_ms,p99_ms 1,1,30 2,0,0 3,1,30", "p99_ms", "30"),
    ] {
        let rows = table(&query(&write(dir.path(), lines)), "", "", "");
        assert_eq!(column(&rows, key), expected, "{lines}");
        assert_eq!(are_flagged(&rows), [true], "{lines}");
    }
}

#[test]
fn any_other_zero_is_a_measurement() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, key, expected) in [
        ("run,tps 1,90 2,0 3,90", "ops_per_s", "60"),
        ("run,tps,p99_ms 1,90,36 2,0,5000 3,90,36", "ops_per_s", "60"),
        ("run,tps,p99_ms 1,90,36 2,0, 3,90,36", "ops_per_s", "60"),
        (
            "run,tps,p99_ms,errors 1,90,36,0 2,0,0,500 3,90,36,0",
            "ops_per_s",
            "60",
        ),
        ("nodes,tps,p99_ms 3,90,36 5,0,0", "ops_per_s", "90 0"),
        ("run,p50_ms 1,3 2,0 3,0 4,1", "p50_ms", "1"),
        ("run,latency_ms 1,310 2,0 3,294 4,0", "latency_ms", "151"),
        ("run,latency_ms 1,0 2,0 3,0 4,400", "latency_ms", "100"),
    ] {
        let rows = table(&query(&write(dir.path(), lines)), "", "", "");
        assert_eq!(column(&rows, key), expected, "{lines}");
    }
}

#[test]
fn a_failed_run_that_was_repeated_is_left_out() {
    let dir = tempfile::tempdir().unwrap();
    for lines in [
        "run,status,tps 1,ok,5120 2,failed,1200 2,ok,5040 3,ok,5080",
        "run,success,tps 1,true,5120 2,false,1200 3,true,5080 2,false,900 2,true,5040",
        "run,error,tps 1,,5120 2,refused,1200 2,,5040 3,,5080",
        "run,attempt,status,tps 1,1,ok,5120 2,1,failed,1200 2,2,ok,5040 3,1,ok,5080",
        "run,tps,p99_ms 1,5120,9 2,0,0 2,5040,9 3,5080,9",
    ] {
        let rows = table(&query(&write(dir.path(), lines)), "", "", "throughput");
        assert_eq!(column(&rows, "ops_per_s"), "5080", "{lines}");
        assert_eq!(are_flagged(&rows), [true], "{lines}");
    }
}

#[test]
fn each_plot_names_a_configuration_whose_runs_all_failed() {
    let dir = tempfile::tempdir().unwrap();
    let lines = "system,clients,tps,p99_ms,status pool,8,42,3,ok pool,512,0,0,failed \
        events,8,31,4,ok events,512,76,9,ok";
    let path = write(dir.path(), lines);
    let names_it = |text: &str| text.contains("all runs failed") && text.contains("pool");
    for (x, y) in [
        ("clients", "throughput"),
        ("system", "p99"),
        ("throughput", "p99"),
    ] {
        let layout = PlotLayout {
            x: x.to_owned(),
            y: vec![y.to_owned()],
            ..PlotLayout::default()
        };
        let shown = texts(&query(&path), &layout);
        assert!(shown.iter().any(|text| names_it(text)), "{shown:?}");
    }
    // Long names get horizontal bars.
    let long_names: String = (1..=4)
        .map(|nth| format!(" {}-{nth},{nth}1,ok", "a-long-name".repeat(4)))
        .collect();
    for lines in [
        lines.to_owned(),
        format!("system,tps,status pool,0,failed{long_names}"),
    ] {
        let out = tempfile::tempdir().unwrap();
        let report = ForeignReport::of_tables(&[write(dir.path(), &lines)], &Choices::default());
        report.unwrap().write(out.path()).unwrap();
        let plots: Vec<_> = fs::read_dir(out.path().join("plots")).unwrap().collect();
        let mut svgs = plots.iter().map(|plot| plot.as_ref().unwrap().path());
        let names_failure = |path| fs::read_to_string(path).is_ok_and(|svg| names_it(&svg));
        assert!(svgs.any(names_failure), "{lines}");
    }
}
