//! Crashes show each known bug of the log.

use std::panic;

use telegraft_cluster::known_bugs::set_for_thread;

use super::{Format, small_segments};

#[test]
fn crashes_show_the_known_bugs_of_the_log() {
    for bug in [
        "sync-skipped",
        "hard-state-not-written",
        "torn-batch-accepted",
        "page-cache-trusted",
        "segment-name-not-synced",
        "segment-header-without-vote",
        "lost-directory-accepted",
    ] {
        set_for_thread(Some(bug));
        let outcome = panic::catch_unwind(|| small_segments().all(Format::One));
        assert!(outcome.is_err(), "{bug} is not found");
    }
}
