//! Tests the option `--fault`, which replaces a workload's `[[faults]]` tables.

use super::*;

fn with_faults(name: &str, faults: &[&str]) -> Result<Suite, SuiteError> {
    let parsed: Result<_, _> = faults.iter().copied().map(suite::parse_fault).collect();
    let overrides = Overrides {
        faults: parsed?,
        ..Overrides::default()
    };
    load_suite(name, &overrides)
}

#[test]
fn the_option_is_equivalent_to_fault_tables_and_is_stored_with_the_suite() {
    let plain = include_str!("../../../../../workloads/send-only.toml");
    let tables = "
        [[faults]]\nat = '2s'\naction = 'kill'\nto = 'follower'\nfor = '3s'
        [[faults]]\nat = '6s'\naction = 'add'";
    let dir = directory("workloads = ['small']", &format!("{plain}{tables}"));
    let mut from_file = load_in(dir.path(), &Overrides::default()).unwrap();
    from_file.workloads[0].name = "send-only".to_owned();

    let options = ["at=6s,action=add", "at=2s, action=kill,to=follower,for=3s"];
    let suite = with_faults("send-only", &options).unwrap();
    assert_eq!(suite.workloads, from_file.workloads);
    let stored = directory(&stored_text(&suite), "");
    assert_eq!(load_in(stored.path(), &Overrides::default()), Ok(suite));
}

#[test]
fn the_option_replaces_the_faults_of_a_workload_and_their_description() {
    let fault = "at=1s,action=pause,to=follower";
    let suite = with_faults("failover", &[fault]).unwrap();
    assert_eq!(
        suite.workloads[0].faults,
        [suite::parse_fault(fault).unwrap()]
    );
    assert!(!stored_text(&suite).contains("kill"));
}

#[test]
fn a_wrong_fault_is_refused_with_its_cause() {
    for (faults, expected) in [
        (&["kill"][..], "is not KEY=VALUE"),
        (&["at=2s,action=kill"], "missing `to`"),
        (&["at=2s,action=add,at=3s"], "given twice"),
        (&["at=2s,action=crash,to=leader"], "unknown action"),
        (&["at=2s,action=kill,who=leader"], "unknown key"),
        (&["at=10s,action=add"], "measures only 10s"),
        (
            &["at=1s,action=add", "at=2s,action=partition,to=leader"],
            "a new replica gets none",
        ),
    ] {
        let error = with_faults("chat", faults).unwrap_err().to_string();
        assert!(error.contains(expected), "{faults:?}: {error}");
    }
}

#[test]
fn a_cluster_that_is_too_small_is_refused_for_what_its_faults_do() {
    for (fault, expected) in [
        (
            "at=1s,action=add",
            "adds a replica, which counts as a fault",
        ),
        ("at=1s,action=replace,to=leader", "stops a replica"),
    ] {
        let overrides = Overrides {
            replicas: Some(vec![1]),
            faults: vec![suite::parse_fault(fault).unwrap()],
            ..Overrides::default()
        };
        let error = load_suite("chat", &overrides).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
        assert!(error.contains("at least 3 replicas"), "{error}");
    }
}
