//! A copied row is no further trial.

use serde_json::Value;

use super::trials::{report, write};
use crate::query::{query, table};

fn interval(lines: &str) -> Value {
    let dir = tempfile::tempdir().unwrap();
    let rows = table(&query(&write(dir.path(), lines)), "", "", "throughput");
    rows[0].get("ops_95_per_s").unwrap().clone()
}

#[test]
fn identical_rows_give_no_interval_and_no_verdict() {
    assert_eq!(interval("tps 90.5 90.5 90.5"), Value::Null);
    assert_eq!(interval("run,tps,p99_ms 1,90,4 2,90,4 3,90,4"), Value::Null);

    let dir = tempfile::tempdir().unwrap();
    let verdict = |lines| {
        report(&[write(dir.path(), lines)])["tables"]["effects"]["rows"][0]["verdict"].clone()
    };
    assert_eq!(
        verdict("nodes,tps 3,90 3,90 3,90 5,61 5,60 5,59"),
        verdict("nodes,tps 3,90 5,60")
    );
    assert_ne!(
        verdict("nodes,tps 3,91 3,90 3,89 5,61 5,60 5,59"),
        verdict("nodes,tps 3,90 5,60")
    );
}

#[test]
fn results_that_were_saved_twice_keep_their_interval() {
    let once = interval("tps 91 83 77");
    assert!(!once.is_null());
    assert_eq!(interval("tps 91 83 77 91 83 77"), once);
}

#[test]
fn trials_that_agree_by_chance_all_count() {
    for lines in [
        "tps 91 83 91",
        "run,tps 1,91 2,83 3,91 4,83",
        "tps,p99_ms 90,4 90,5 90,6",
        "tps,cpu 90,41.3 90,47.1 90,44.9",
    ] {
        assert!(!interval(lines).is_null(), "{lines}");
    }
}
