//! Tests that `telegraft cluster` leaves no process behind, however it ends.

use rustix::process::{Pid, Signal, WaitOptions, getpid, set_child_subreaper, waitpid};

use crate::chat::{get, http};
use crate::harness::is_running;
use crate::launched::{Launched, kill};

#[tokio::test(flavor = "multi_thread")]
async fn the_cluster_command_serves_until_ctrl_c_stops_all_replicas() {
    let mut launched = Launched::start(&[]).await;
    let http = http();
    for (id, replica) in (1..).zip(&launched.replicas) {
        assert_eq!(replica.id, id);
        let ready = get(&http, &format!("{}/readyz", replica.url)).await;
        assert_eq!(ready.expect("it serves").status, 200);
        assert!(is_running(replica.pid));
    }
    let dir = launched.temporary_dir();
    assert!(dir.exists());
    launched.signal(Signal::INT);
    assert_eq!(launched.ended().await, Some(0));
    assert!(
        !launched
            .replicas
            .iter()
            .any(|replica| is_running(replica.pid))
    );
    assert!(!dir.exists(), "{} is left", dir.display());
}

#[tokio::test(flavor = "multi_thread")]
async fn sigterm_stops_all_replicas() {
    let mut launched = Launched::start(&[]).await;
    launched.signal(Signal::TERM);
    assert_eq!(launched.ended().await, Some(0));
    assert!(
        !launched
            .replicas
            .iter()
            .any(|replica| is_running(replica.pid))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn no_replica_outlives_a_killed_launcher() {
    let dir = tempfile::tempdir().expect("a directory for the cluster");
    let path = dir.path().display().to_string();
    let mut launched = Launched::start(&["--data-dir", &path]).await;
    launched.signal(Signal::KILL);
    assert_eq!(launched.ended().await, None);
    launched.replicas_end().await;

    // Nothing else that remains prevents the next start.
    let again = Launched::start(&["--data-dir", &path]).await;
    let urls = |launched: &Launched| -> Vec<String> {
        let replicas = launched.replicas.iter();
        replicas.map(|replica| replica.url.clone()).collect()
    };
    assert_eq!(urls(&again), urls(&launched));
}

/// In a container, a process of the same session may adopt the replicas of a killed launcher. Then
/// the kernel does not send SIGHUP to a paused replica's process group.
#[tokio::test(flavor = "multi_thread")]
async fn no_paused_replica_outlives_a_killed_launcher_where_it_is_adopted() {
    set_child_subreaper(Some(getpid())).expect("any process may adopt");
    let dir = tempfile::tempdir().expect("a directory for the cluster");
    let path = dir.path().display().to_string();
    let mut launched = Launched::start(&["--data-dir", &path]).await;
    let paused = launched.replicas[0].pid;
    kill(paused, Signal::STOP);
    launched.signal(Signal::KILL);
    assert_eq!(launched.ended().await, None);
    launched.replicas_end().await;
    set_child_subreaper(None).expect("as before");
    for replica in &launched.replicas {
        let pid = i32::try_from(replica.pid).ok().and_then(Pid::from_raw);
        // Replicas that ended before they were adopted have already been reaped.
        let _ = waitpid(pid, WaitOptions::NOHANG);
    }
}
