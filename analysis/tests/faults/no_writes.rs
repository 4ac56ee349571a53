//! Faults under a workload that only reads.

use super::*;

#[test]
fn a_run_without_writes_has_no_outage() {
    let dir = with_fault("kill", "leader", &[run(3, 0, 0)]);
    let outage = || table(&query(dir.path()), "", "", "failover")[0]["failover_ms"].clone();
    assert!(outage().is_number(), "the run still has sends");

    let path = dir.path().join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();
    let lines = text.split_inclusive('\n');
    let reads: String = lines.filter(|line| !line.contains(",send,")).collect();
    fs::write(&path, reads).unwrap();
    assert_eq!(outage(), Value::Null);
}
