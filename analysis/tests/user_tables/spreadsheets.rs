//! Totals and merged cells are neither runs nor labels, and a label that sounds like a total stays.

use std::fs;

use super::trials::{as_log, column, following, rates, refusal, write};
use crate::query::{query, table};

#[test]
fn merged_cells_are_refused_with_their_lines() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, name) in [
        (
            "system,nodes,tps raft,3,9010 ,5,8720 ,7,8500 paxos,3,1610 ,5,1220 ,7,1050",
            "system",
        ),
        (
            "nodes,clients,tps 3,1,901 ,8,872 ,64,850 5,1,161 ,8,122 ,64,105",
            "nodes",
        ),
        (
            "zork,run,tps 8,1,901 ,2,872 ,3,850 64,1,161 ,2,122 ,3,105",
            "zork",
        ),
    ] {
        let message = refusal(&query(&write(dir.path(), lines)));
        assert!(
            message.contains(&format!("{name:?} seems to have merged")),
            "{message}"
        );
        assert!(message.contains("3, 4, 6, 7"), "{message}");
    }
}

#[test]
fn only_the_option_in_the_error_accepts_cells_that_look_merged() {
    let dir = tempfile::tempdir().unwrap();
    let faults = query(&write(dir.path(), "fault,tps kill,50 ,90 pause,70 ,92"));
    assert_eq!(rates(&following(&faults, "label")), "50 91 70");
    for lines in [
        "run,system,nodes,tps 1,a,3,90 1,,5,80 1,b,3,20 1,,5,10 2,a,3,91 2,,5,81 2,b,3,21 2,,5,11",
        "run,system,nodes,tps 1,a,3,90 2,,5,80 3,b,3,20 4,,5,10 5,a,3,91 6,,5,81 7,b,3,21 8,,5,11",
    ] {
        let message = refusal(&query(&write(dir.path(), lines)));
        assert!(message.contains("merged cells"), "{message}");
    }
}

#[test]
fn sparse_remarks_can_be_ignored() {
    let dir = tempfile::tempdir().unwrap();
    let remarks = query(&write(dir.path(), "memo,tps cold,80 ,90 noisy,70 ,92"));
    assert_eq!(rates(&following(&remarks, "ignore")), "83");
}

#[test]
fn comments_and_the_headers_of_appended_files_are_skipped() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    let write_around = |line: &str| {
        let text = format!("room,tps,p99_ms\r\na,90,4\r\n{line}\r\na,80,4\r\n");
        fs::write(&path, text).unwrap();
        query(&path)
    };
    for line in [
        "# repeated, after the reboot",
        "# repeated, 2 hours later, by hand",
        "# with 3, 5, 7, 9 nodes",
        "#again, by hand",
        "# on the 5\" disk",
        "# called \"fast\", but slow",
        "# so,\"open",
        "\u{feff}room,tps,p99_ms",
        "\u{feff}\"room\",\"tps\",\"p99_ms\"",
    ] {
        assert_eq!(rates(&write_around(line)), "85", "{line}");
    }
    assert_eq!(rates(&write_around("#general,2110,9.1")), "85 2110");
    for broken in [
        "#general,2110",
        "#general,2110,9\"1",
        "# a,\"\r\na,70,4\r\n\"",
    ] {
        assert!(
            refusal(&write_around(broken)).contains("line 3"),
            "{broken}"
        );
    }
}

#[test]
fn an_appended_file_with_another_header_is_refused_as_such() {
    let dir = tempfile::tempdir().unwrap();
    for header in ["nodes,tps,p99_us", "nodes,p99_ms,tps"] {
        let lines = format!("nodes,tps,p99_ms 3,90,4 {header} 5,70,4000");
        let message = refusal(&query(&write(dir.path(), &lines)));
        assert!(
            message.contains("line 3 looks like a second header"),
            "{message}"
        );
    }
}

#[test]
fn an_empty_cell_can_be_a_label() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, expected) in [
        ("fault,tps kill,50 ,90 kill,52 ,92", "51 91"),
        (
            "nodes,fault,tps 3,kill,50 3,,90 5,pause,40 5,,80",
            "40 50 80 90",
        ),
        ("fault,tps ,90 kill,50 ,92 pause,70 ,94", "50 70 92"),
        (
            "fault,run,tps kill,1,50 ,1,90 pause,1,70 ,2,92 kill,2,52 ,3,94 pause,2,72",
            "51 71 92",
        ),
        ("fault,tps kill,50 kill,52 ,90 pause,70 ,92", "51 70 91"),
    ] {
        let found = rates(&query(&write(dir.path(), lines)));
        let mut found: Vec<&str> = found.split(' ').collect();
        found.sort_unstable();
        assert_eq!(found.join(" "), expected, "{lines}");
    }
}

#[test]
fn a_configuration_that_is_named_like_a_total_stays() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, expected) in [
        (
            "load,tps low,510 low,530 average,2010 average,2050 high,6010 high,6030",
            "520 2030 6020",
        ),
        ("query,tps min,700 max,720 sum,650", "700 720 650"),
        ("query,tps min,700 avg,703 max,720", "700 703 720"),
        (
            "order,tps,p99_ms causal,900,4 fifo,950,3 total,400,9",
            "900 950 400",
        ),
        ("run,notes,tps 1,,90 2,,80 3,average,40", "70"),
        // Only one of the three trials happens to equal the mean of the others.
        (
            "load,tps low,500 average,1000 average,1030 average,1060 high,1500",
            "500 1030 1500",
        ),
        (
            "query,metric,value min,tps,700 max,tps,720 sum,tps,650",
            "700 720 650",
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
fn small_decimals_are_compared_with_their_own_precision() {
    let dir = tempfile::tempdir().unwrap();
    let points = "query;p50_s count;0.11 max;0.13 filter;0.15 sum;0.52 average;0.74";
    for lines in [points.to_owned(), points.replace('.', ",")] {
        let rows = table(&query(&write(dir.path(), &lines)), "", "", "");
        assert_eq!(column(&rows, "p50_ms"), "110 130 150 520 740", "{lines}");
    }
}

#[test]
fn a_row_that_sums_up_its_group_is_skipped() {
    let dir = tempfile::tempdir().unwrap();
    for (lines, expected) in [
        ("way,run,tps a,1,90 a,2,80 a,average,1", "85"),
        ("nodes,tps 3,90 5,80 Total,1", "90 80"),
        (
            "way,tps a,90 b,80 c,30 Sum,200 Average,66.7 Median,80 Stddev,32.1",
            "90 80 30",
        ),
        ("way,tps Total,170 a,90 b,80", "90 80"),
        ("load,tps low,10 average,30 high,90 Total,130", "10 30 90"),
        ("way;tps a;90,2 b;80,4 Mean;85,3", "90 80"),
        ("way,tps a,90 a,80 Average,85 b,60 b,50 Average,55", "85 55"),
        (
            "way,op,tps a,get,90 b,get,60 a,put,70 b,put,40 a,mean,80 b,mean,50",
            "90 70 60 40",
        ),
        ("way,tps a,1000 b,480 c,20 Total,1497", "1000 480 20"),
        ("way,tps a,1000 b,1100 c,1250 mean,1112", "1000 1100 1250"),
        ("comment,tps cold,80 ,90 ,100 average,95", "90"),
        ("way,zork,tps a,,80 a,,90 a,total,150", "85"),
        ("way,tps,p99_ms a,90,2.1 b,80,2.5 Average,85,2.5", "90 80"),
        // The requests overlap in time, so their rates do not add up.
        (
            "Label,#Samples,Throughput,p99_ms a,50,90,4 b,70,80,9 TOTAL,120,151,8",
            "90 80",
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
fn a_frequent_kind_of_request_is_no_total() {
    let dir = tempfile::tempdir().unwrap();
    for (rows, expected) in [
        (" get,2 sum,9".repeat(40), "40 40"),
        (" get,2".repeat(40) + " sum,80", "40"),
    ] {
        let log = as_log(query(&write(dir.path(), &format!("op,latency_ms{rows}"))));
        assert_eq!(column(&table(&log, "", "", "count"), "requests"), expected);
    }
}
