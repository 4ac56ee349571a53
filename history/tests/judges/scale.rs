//! The cost of a check grows with the history, not with its square: a run of an hour must be judged
//! in minutes.

use std::time::{Duration, Instant};

use crate::compare::explain;
use crate::world::{self, Size};

/// How many times as long ten times the operations may take. A quadratic check takes a hundred
/// times as long. This bounds memory too, as memory in use must be written.
const RATIO: u32 = 50;

/// Returns the shortest time of several checks, as other tests run at the same time.
fn check(operations: usize, times: usize) -> Duration {
    let size = Size {
        operations,
        rooms: 6,
        clients: 32,
        replicas: 3,
        whole_reads: false,
    };
    let history = world::good(1, size).history();
    let one = || {
        let begun = Instant::now();
        let verdict = telegraft_history::check(&history);
        assert!(verdict.is_consistent(), "{}", explain(&verdict));
        begun.elapsed()
    };
    (0..times).map(|_| one()).min().expect("at least once")
}

#[test]
#[ignore = "slow: CI runs it"]
fn ten_times_the_operations_take_about_ten_times_as_long() {
    let small = check(20_000, 3);
    let large = check(200_000, 3);
    println!("20k operations: {small:?}, 200k: {large:?}");
    assert!(large < small * RATIO, "20k: {small:?}, 200k: {large:?}");
}
