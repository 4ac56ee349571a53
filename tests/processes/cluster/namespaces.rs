//! Tests clusters in network namespaces, whose links the kernel cuts. They need root; without it
//! they print `SKIPPED` and check nothing.
//!
//! Each of these mutations makes a test fail: rules that are not installed (`filter::rules` without
//! its `vanishes`), rules that do not count (without `counter name vanished`), counters that are
//! not read (`Network::counts` returns zeros), a second interrupt that ends the process at once,
//! and healing that stops at the first link that cannot be mended.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rustix::process::{Signal, geteuid};
use telegraft_formats::results::stress::{FaultKind, Judgement, StressVerdict};
use telegraft_test_support::{has_program, skip};
use telegraft_testbed::{
    LinkCut, LinkFault, Links, LocalCluster, can_count_cuts, can_use_namespaces,
};
use telegraft_types::LinkCounts;
use tempfile::TempDir;

use crate::chat::{Chat, Load};
use crate::harness::{Cluster, options, slot, until};
use crate::launched::kill;
use crate::runs::{Running, path_in, processes_in, run, telegraft};

/// The path of the history in a stress run's directory.
const HISTORY: &str = "results/history/telegraft-3-stress-s1.jsonl";

fn has_namespaces() -> bool {
    // Without root, the programs are of no use, so a missing one must not fail the test.
    if !geteuid().is_root() {
        skip("network namespaces need root");
        return false;
    }
    has_program("ip") && available_or_skipped(can_use_namespaces())
}

fn has_counters() -> bool {
    has_program("nft") && available_or_skipped(can_count_cuts())
}

fn available_or_skipped(check: Result<(), impl std::fmt::Display>) -> bool {
    if let Err(missing) = &check {
        skip(missing);
    }
    check.is_ok()
}

fn ip(args: &[&str]) -> String {
    let output = Command::new("ip").args(args).output().expect("it runs");
    assert!(output.status.success(), "ip {args:?}: {output:?}");
    String::from_utf8(output.stdout).expect("it is text")
}

/// Lists the namespaces and interfaces of this machine.
fn networks() -> String {
    ip(&["netns", "list"]) + &ip(&["-oneline", "link", "show"])
}

/// The namespace of a replica.
fn namespace(cluster: &Cluster, id: u64) -> String {
    let pid = cluster.replica(id).pid.to_string();
    ip(&["netns", "identify", &pid]).trim().to_owned()
}

fn counts(cluster: &Cluster) -> LinkCounts {
    cluster.local.link_counts().expect("they are counted")
}

/// The number of rules in a replica's namespace: those that drop packets and those that reject
/// them.
fn rules(cluster: &Cluster, id: u64) -> (usize, usize) {
    let namespace = namespace(cluster, id);
    let table = ["nft", "list", "table", "ip", "telegraft"];
    let table = ip(&[&["netns", "exec", &namespace], table.as_slice()].concat());
    let ends = |how| table.lines().filter(|line| line.ends_with(how)).count();
    (ends(" drop"), ends(" reject with tcp reset"))
}

/// A process id that is no longer in use.
fn unused_pid() -> u32 {
    let mut child = Command::new("true").spawn().expect("it runs");
    let pid = child.id();
    child.wait().expect("it ends");
    pid
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn links_between_namespaces_are_cut_and_mended_and_nothing_remains() {
    if !has_namespaces() {
        return;
    }
    let slot = slot().await;
    // The next start removes what a killed launcher has left behind.
    let unused_pid = unused_pid();
    let stale = [
        format!("telegraft-{unused_pid}-0-hub"),
        format!("tg{unused_pid}n0"),
    ];
    let [hub, host] = &stale;
    ip(&["netns", "add", hub]);
    ip(&[
        "link", "add", host, "type", "veth", "peer", "name", "host", "netns", hub,
    ]);
    let dir = TempDir::new().expect("a directory for the cluster");
    let mut options = options(dir.path(), 3);
    options.links = Links::Namespaces;
    let local = LocalCluster::start(options.clone()).await;
    let local = local.expect("the cluster starts");
    let mut cluster = Cluster { local, dir, slot };
    for stale in stale {
        assert!(!networks().contains(&stale), "{stale} is left");
    }
    let names: BTreeSet<String> = (1..=3).map(|id| namespace(&cluster, id)).collect();
    assert_eq!(names.len(), 3, "each has its own: {names:?}");
    let of_cluster = names
        .first()
        .expect("there are three")
        .rsplit_once('-')
        .expect("it has parts")
        .0
        .to_owned();
    assert!(networks().contains(&of_cluster));

    let chat = Chat::new(cluster.urls()).await;
    let load = Load::start(&chat, 3).await;
    load.wait_for_more(30).await;
    let counted = has_counters();
    assert_eq!(cluster.local.counts_cuts(), counted);
    let mut cuts = vec![LinkCut::Silent];
    if counted {
        cuts.push(LinkCut::Reset);
    }
    assert_eq!(counts(&cluster), LinkCounts::default(), "nothing was cut");
    for cut in cuts {
        let leader = cluster.leader().await;
        let before = counts(&cluster);
        for other in (1..=3).filter(|id| *id != leader) {
            for (from, to) in [(leader, other), (other, leader)] {
                let set = cluster.local.set_link(from, to, LinkFault::cut(cut));
                set.expect("it is cut");
            }
        }
        cluster.wait_for_leader_except(&[leader]).await;
        load.wait_for_more(30).await;
        let during = counts(&cluster);
        let all = (1..=3).map(|id| rules(&cluster, id));
        if counted {
            // The leader has rules for both other replicas, and each of those has one for the
            // leader. No other rules exist.
            let (each, counted_correctly) = match cut {
                LinkCut::Silent => (
                    [(2, 0), (1, 0)],
                    during.dropped_by_cuts > before.dropped_by_cuts
                        && during.broken == before.broken,
                ),
                LinkCut::Reset => (
                    [(0, 2), (0, 1)],
                    during.broken > before.broken
                        && during.dropped_by_cuts == before.dropped_by_cuts,
                ),
            };
            for (id, is) in (1..).zip(all) {
                assert_eq!(is, each[usize::from(id != leader)], "{cut:?} at {id}");
            }
            assert!(counted_correctly, "{cut:?}: {before:?}, then {during:?}");
        }
        cluster.local.clear_links().expect("the links are mended");
        let mended = counts(&cluster);
        assert!(
            mended.dropped_by_cuts >= during.dropped_by_cuts && mended.broken >= during.broken,
            "something is lost: {during:?}, then {mended:?}"
        );
        let url = cluster.replica(leader).url;
        until("it serves again", async || {
            chat.try_read(&url, "linearizable").await.ok()
        })
        .await;
        load.wait_for_more(30).await;
        assert_eq!(counts(&cluster), mended, "nothing is cut any more");
    }
    // Cut one direction only: nobody receives from the leader.
    let leader = cluster.leader().await;
    for other in (1..=3).filter(|id| *id != leader) {
        let set = LinkFault::cut(LinkCut::Silent);
        let set = cluster.local.set_link(leader, other, set);
        set.expect("it is cut");
    }
    cluster.wait_for_leader_except(&[leader]).await;
    if counted {
        for id in 1..=3 {
            // Silent cuts drop packets at the receiver.
            let expected = (usize::from(id != leader), 0);
            assert_eq!(rules(&cluster, id), expected, "replica {id}, {leader} led");
        }
    }
    cluster.local.clear_links().expect("the links are mended");
    load.wait_for_more(30).await;
    let sent = load.stop().await;
    chat.holds_exactly(&sent).await;

    let slow = LinkFault {
        delay: Duration::from_millis(10),
        ..LinkFault::default()
    };
    assert!(cluster.local.set_link(1, 2, slow).is_err(), "only cuts");

    // Signals reach the replica, because `ip` has replaced itself with it.
    let follower = cluster.follower().await;
    cluster.local.pause(follower).await.expect("it pauses");
    cluster.local.resume(follower).await.expect("it continues");
    cluster.local.kill(follower).await.expect("it is killed");
    cluster.local.restart(follower).await.expect("it starts");
    chat.holds_exactly(&sent).await;

    // After a restart, the cluster has the same addresses.
    let Cluster {
        local,
        dir: _dir,
        slot: _slot,
    } = cluster;
    let replicas = local.replicas();
    local.stop().await.expect("it stops cleanly");
    assert!(!networks().contains(&of_cluster), "{}", networks());
    let local = LocalCluster::start(options.clone()).await;
    let local = local.expect("it starts again");
    for (before, after) in replicas.iter().zip(local.replicas()) {
        assert_eq!((&before.url, &before.peer), (&after.url, &after.peer));
    }
    chat.holds_exactly(&sent).await;
    drop(local);
    let own = format!("telegraft-{}-", std::process::id());
    assert!(!ip(&["netns", "list"]).contains(&own), "{}", networks());

    options.links = Links::Direct;
    let error = LocalCluster::start(options).await;
    let error = error.expect_err("its addresses are in namespaces");
    assert!(error.to_string().contains("network namespaces"), "{error}");
}

/// Lists the namespaces, interfaces and processes that a launcher has left behind.
fn leftovers(pid: u32, dir: &Path) -> Vec<String> {
    let networks = networks();
    let names = [format!("telegraft-{pid}-"), format!("tg{pid}n")];
    let networks = networks.lines().filter(|line| {
        let mut names = names.iter();
        names.any(|name| line.contains(name.as_str()))
    });
    let mut left: Vec<String> = networks.map(str::to_owned).collect();
    left.extend(processes_in(dir));
    left
}

/// The command for a stress run in namespaces with few clients. Its results go to `results` in
/// `dir`.
fn stress(dir: &Path, more: &[&str]) -> Command {
    let out = path_in(dir, "results");
    let mut command = telegraft(&["stress", "--netns", "--out", &out]);
    command.args("--replicas 3 --seed 1 --clients 12 --rooms 3 --format json".split(' '));
    command.args(more);
    command
}

/// Waits for the first fault in a history.
async fn wait_for_fault(history: &Path) {
    until("a fault is recorded", async || {
        let text = fs::read_to_string(history).unwrap_or_default();
        text.contains("nemesis").then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_stress_run_in_namespaces_counts_what_its_partitions_stop() {
    if !has_namespaces() || !has_counters() {
        return;
    }
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let more = ["--duration", "8s", "--faults", "kill,partition"];
    let running = Running::start(&mut stress(dir.path(), &more));
    let pid = running.pid();
    let output = running.ended().await.exits_with(0);
    let verdict: StressVerdict = serde_json::from_str(&output.stdout).expect("a verdict");
    assert_eq!(verdict.judgement, Judgement::Consistent, "{verdict:?}");
    assert!(verdict.cuts_counted, "{verdict:?}");
    let stopped = verdict.link_totals.dropped_by_cuts + verdict.link_totals.broken;
    let happened = verdict.faults[&FaultKind::Partition].happened;
    assert!(stopped > 0 && happened > 0, "{verdict:?}");
    assert_eq!(leftovers(pid, dir.path()), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn without_nft_links_are_cut_silently_and_the_result_is_inconclusive() {
    if !has_namespaces() {
        return;
    }
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // A `PATH` with `ip` and no other program.
    let tools = dir.path().join("tools");
    fs::create_dir(&tools).expect("it is created");
    let path = std::env::var_os("PATH").expect("there is one");
    let mut places = std::env::split_paths(&path).map(|place| place.join("ip"));
    let ip = places.find(|ip| ip.exists()).expect("it was used above");
    symlink(ip, tools.join("ip")).expect("it is created");
    let mut command = stress(dir.path(), &["--duration", "8s", "--faults", "partition"]);
    let running = Running::start(command.env("PATH", &tools));
    let pid = running.pid();
    let output = running.ended().await.exits_with(1);
    let verdict: StressVerdict = serde_json::from_str(&output.stdout).expect("a verdict");
    assert_eq!(verdict.judgement, Judgement::Inconclusive, "{verdict:?}");
    assert!(!verdict.cuts_counted, "{verdict:?}");
    assert_eq!(verdict.reasons.len(), 1, "{verdict:?}");
    assert!(verdict.reasons[0].contains("not verified"), "{verdict:?}");
    assert!(
        verdict.skipped[0].contains("partitions only drop packets"),
        "{verdict:?}"
    );
    let partitions = &verdict.faults[&FaultKind::Partition];
    assert!(
        partitions.done > 0 && partitions.happened == 0,
        "{verdict:?}"
    );
    assert_eq!(leftovers(pid, dir.path()), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_run_fails_if_its_cuts_are_no_longer_counted() {
    if !has_namespaces() || !has_counters() {
        return;
    }
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let mut command = stress(dir.path(), &["--duration", "20s", "--faults", "partition"]);
    let running = Running::start(&mut command);
    let pid = running.pid();
    let history = dir.path().join(HISTORY);
    wait_for_fault(&history).await;
    let ours = format!("telegraft-{pid}-");
    let namespaces = ip(&["netns", "list"]);
    let mut namespaces = namespaces.lines().filter_map(|line| line.split(' ').next());
    let first = namespaces
        .find(|name| name.starts_with(&ours) && name.ends_with("-1"))
        .expect("replica 1 has one");
    let delete = format!("netns exec {first} nft delete table ip telegraft");
    ip(&delete.split(' ').collect::<Vec<_>>());

    let output = running.ended().await.exits_with(1);
    let verdict: StressVerdict = serde_json::from_str(&output.stdout).expect("a verdict");
    assert_eq!(verdict.judgement, Judgement::Failed, "{verdict:?}");
    let says = |words: &str| verdict.failures.iter().any(|text| text.contains(words));
    assert!(says(first), "{verdict:?}");
    // The run mends all other links. Deleting replica 1's table has removed its cuts, too.
    assert!(verdict.heal_ms.is_some(), "{verdict:?}");
    assert_eq!(leftovers(pid, dir.path()), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_interrupted_run_in_namespaces_leaves_nothing_behind() {
    if !has_namespaces() {
        return;
    }
    let _slot = slot().await;
    for impatient in [false, true] {
        let dir = TempDir::new().expect("a directory");
        let mut command = stress(
            dir.path(),
            &["--duration", "5m", "--faults", "kill,partition"],
        );
        let running = Running::start(&mut command);
        let pid = running.pid();
        let history = dir.path().join(HISTORY);
        wait_for_fault(&history).await;
        running.signal(Signal::INT);
        let again = impatient.then(|| {
            tokio::spawn(async move {
                // Two signals that arrive at the same time count as one, so this sends several. The
                // process id stays valid, because the same thread waits for the process and aborts
                // this task.
                loop {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                    kill(pid, Signal::INT);
                }
            })
        });
        let output = running.ended().await;
        if let Some(again) = again {
            again.abort();
        }
        assert_eq!(leftovers(pid, dir.path()), Vec::<String>::new());
        let output = output.exits_with(105);
        if impatient {
            assert!(output.stderr.contains("was checked"), "{}", output.stderr);
            // The message names the history, which can be checked.
            let history = history.display().to_string();
            assert!(output.stderr.contains(&history), "{}", output.stderr);
            run(&["check", &history, "--quiet"]).await.exits_with(0);
        } else {
            assert!(
                output.stdout.contains("\"interrupted\""),
                "{}",
                output.stdout
            );
        }
    }
}
