//! What an election decides is measured, and splits no trials.

use super::trials::{are_flagged, column, following, rates, refusal, write};
use crate::query::{query, table};

#[test]
fn terms_and_counts_of_failures_are_measured_unless_an_option_names_them() {
    let dir = tempfile::tempdir().unwrap();
    for (name, [a, b, c, d], is_marked) in [
        ("term", [2, 3, 4, 5], false),
        ("new_term", [2, 2, 3, 4], false),
        ("epoch", [1, 2, 4, 8], false),
        ("view_number", [0, 0, 0, 1], false),
        ("timeouts", [6, 4, 2, 0], true),
        ("timeouts", [2, 2, 2, 4], true),
        ("failures", [1, 2, 3, 4], true),
    ] {
        let lines = format!("trial,{name},tps 1,{a},91 2,{b},83 3,{c},77 4,{d},69");
        let trials = query(&write(dir.path(), &lines));
        let rows = table(&trials, "", "", "throughput");
        assert_eq!(column(&rows, "ops_per_s"), "80", "{lines}");
        assert_eq!(are_flagged(&rows), [is_marked], "{lines}");
        let split = table(&trials, name, "", "throughput");
        assert!(split.len() > 1, "{lines}");
        assert_eq!(are_flagged(&split).last(), Some(&is_marked), "{lines}");
    }
}

#[test]
fn a_count_that_splits_the_rows_into_equal_parts_is_a_sweep() {
    let dir = tempfile::tempdir().unwrap();
    for (name, [a, b, c]) in [
        ("epoch", [10, 50, 100]),
        ("failed", [0, 1, 2]),
        ("dropped", [0, 5, 10]),
    ] {
        for lines in [
            format!("{name},tps {a},91 {a},83 {b},77 {b},69 {c},97 {c},93"),
            format!("run,{name},tps 1,{a},91 2,{b},77 3,{c},97 4,{a},83 5,{b},69 6,{c},93"),
        ] {
            assert_eq!(
                rates(&query(&write(dir.path(), &lines))),
                "87 73 95",
                "{lines}"
            );
        }
    }
}

#[test]
fn settings_with_similar_names_still_split_the_runs() {
    let dir = tempfile::tempdir().unwrap();
    for lines in [
        "trial,epoch,tps 1,1,91 2,1,83 1,2,77 2,2,69",
        "trial,view,tps 1,list,91 2,list,83 3,grid,77 4,grid,69",
        "trial,epoch_ms,tps 1,10,91 2,10,83 3,50,77 4,50,69",
        "trial,failed_nodes,tps 1,0,91 2,0,83 3,1,77 4,1,69",
        "trial,node_failures,tps 1,0,91 2,0,83 3,1,77 4,1,69",
        "trial,leader,tps 1,near,91 2,near,83 1,far,77 2,far,69",
        "trial,leader_timeout_ms,tps 1,150,91 2,150,83 3,300,77 4,300,69",
        "trial,nodes,leader,tps 1,3,a,91 2,3,a,83 3,5,b,77 4,5,b,69",
        "run,kill_leader,tps 1,false,91 2,false,83 3,true,77 4,true,69",
        "leader,tps near,91 near,83 far,77 far,69",
    ] {
        assert_eq!(rates(&query(&write(dir.path(), lines))), "87 73", "{lines}");
    }
    let shards = query(&write(
        dir.path(),
        "trial,shards,tps 1,1,91 2,2,83 3,3,77 4,4,69",
    ));
    assert_eq!(rates(&following(&shards, "label")), "91 83 77 69");
}

#[test]
fn one_error_names_all_columns_of_leaders() {
    let dir = tempfile::tempdir().unwrap();
    for lines in [
        "trial,old_leader,new_leader,tps 1,a,c,91 2,c,a,83 3,a,c,77 4,c,b,69",
        "trial,old_leader,winner,tps 1,a,b,91 2,b,a,83 3,a,b,77 4,b,a,69",
        "old_leader,new_leader,tps a,c,91 c,a,83 a,c,77 c,b,69",
    ] {
        let unclear = query(&write(dir.path(), lines));
        assert_eq!(refusal(&unclear).matches("label=").count(), 2, "{lines}");
        assert_eq!(rates(&following(&unclear, "ignore")), "80", "{lines}");
        assert!(
            rates(&following(&unclear, "label")).starts_with("84 "),
            "{lines}"
        );
    }
}
