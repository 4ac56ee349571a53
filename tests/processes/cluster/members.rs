//! Tests changes of a running cluster's members.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::Signal;
use tempfile::TempDir;

use crate::chat::{Chat, Load, get};
use crate::harness::{BINARY, Cluster, Port, is_running, until};
use crate::launched::Launched;
use crate::runs::{Ended, run};

/// A replica that was started by hand. Dropping it kills its process.
struct Joined {
    child: Child,
    url: String,
    peer: String,
}

impl Joined {
    fn start(id: u64, data_dir: &Path, cluster: &str, ports: &[Port; 2]) -> Joined {
        let [listen, peer] = ports.each_ref().map(Port::address);
        let child = Command::new(BINARY)
            .args(["node", "--id", &id.to_string(), "--exit-with-parent"])
            .args(["--listen", &listen, "--peer-listen", &peer])
            .args(["--join", cluster, "--data-dir"])
            .arg(data_dir)
            .stdin(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the program runs");
        Joined {
            child,
            url: format!("http://{listen}"),
            peer,
        }
    }
}

impl Drop for Joined {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

async fn admin(target: &str, arguments: &[&str]) -> Ended {
    let mut all = vec!["admin", "--target", target];
    all.extend(arguments);
    run(&all).await
}

/// Waits until a replica shows all these messages.
async fn shows(chat: &Chat, url: &str, count: u64) {
    until("the replica has all messages", async || {
        let after = count - 1;
        let path = format!(
            "{url}{}?after={after}&consistency=local",
            chat.messages_path()
        );
        let page = get(&chat.http, &path).await.ok()?;
        let messages = page.body["messages"].as_array()?;
        (messages.first()?["seq"].as_u64() == Some(count)).then_some(())
    })
    .await;
}

/// A replica's disk is lost. A new one takes its place while clients write, and then the leader is removed, too.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_replica_is_replaced_while_clients_write() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let leader = cluster.leader().await;
    let lost = leader % 3 + 1;
    cluster.local.kill(lost).await.expect("it is killed");
    let load = Load::start(&chat, 4).await;

    let dir = TempDir::new().expect("a directory");
    let target = cluster.replica(leader).url;
    let ports = [Port::reserve(), Port::reserve()];
    let new = Joined::start(4, dir.path(), &target, &ports);
    let (old, peer) = (lost.to_string(), new.peer.clone());
    let replaced = admin(&target, &["replace", &old, "--with", "4", "--peer", &peer]).await;
    let replaced = replaced.exits_with(0);
    assert!(
        replaced.stdout.contains("Replica 4 is a voter"),
        "{replaced:?}"
    );

    let old = leader.to_string();
    admin(&new.url, &["remove", &old]).await.exits_with(0);
    let sent = load.stop().await;
    let last = sent.iter().map(|sent| sent.seq).max().expect("messages");
    shows(&chat, &new.url, last).await;
    let same = admin(&new.url, &["digest"]).await.exits_with(0);
    assert!(same.stdout.contains("They are equal"), "{same:?}");
    let status = admin(&new.url, &["status", "--format", "json"]).await;
    let status: serde_json::Value =
        serde_json::from_str(&status.exits_with(0).stdout).expect("it is JSON");
    let members = status["members"].as_array().expect("members");
    let ids: Vec<u64> = members
        .iter()
        .filter_map(|member| member["id"].as_u64())
        .collect();
    let other = 6 - leader - lost;
    assert_eq!(ids, [other, 4]);

    // The new replica starts again without the replicas that it has joined.
    cluster.local.kill(leader).await.expect("it is killed");
    drop(new);
    let again = Joined::start(4, dir.path(), &target, &ports);
    shows(&chat, &again.url, last).await;
}

/// `telegraft cluster` starts a replica that is added, stops one that is removed, and remembers both.
#[tokio::test(flavor = "multi_thread")]
async fn a_launched_cluster_follows_its_members() {
    let dir = TempDir::new().expect("a directory");
    let data_dir = dir.path().to_str().expect("a path in UTF-8");
    let mut launched = Launched::start(&["--data-dir", data_dir]).await;
    let (first, second) = (launched.replicas[0].clone(), launched.replicas[1].clone());
    let added = admin(&first.url, &["add"]).await.exits_with(0);
    assert!(added.stdout.contains("Replica 4 is a voter"), "{added:?}");
    admin(&first.url, &["remove", "2"]).await.exits_with(0);
    until("the removed replica ends", async || {
        (!is_running(second.pid)).then_some(())
    })
    .await;
    launched.signal(Signal::TERM);
    assert_eq!(launched.ended().await, Some(0));
    drop(launched);

    let again = Launched::start(&["--data-dir", data_dir]).await;
    let ids: Vec<u64> = again.replicas.iter().map(|replica| replica.id).collect();
    assert_eq!(ids, [1, 3, 4]);
    until("all members have the same state", async || {
        let same = admin(&again.replicas[2].url, &["digest"]).await;
        (same.stdout.matches("replica ").count() == 3 && same.code == Some(0)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn only_a_change_of_members_needs_a_target() {
    // The missing certificates stop each command before it can reach a cluster at the default port.
    let no_certs = TempDir::new().unwrap();
    for (command, needs_target) in [
        ("add", true),
        ("replace 3", true),
        ("add-learner 4 --peer 127.0.0.1:1", true),
        ("promote 4", true),
        ("remove 3", true),
        ("move 2 --peer 127.0.0.1:1", true),
        ("status", false),
        ("digest", false),
        ("transfer 2", false),
    ] {
        let mut arguments = vec!["admin", "--certs", no_certs.path().to_str().unwrap()];
        arguments.extend(command.split(' '));
        let ended = run(&arguments).await;
        if needs_target {
            ended.exits_with(2).says(&["--target"]);
        } else {
            ended.says(&["ca.pem"]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_target_that_a_cluster_prints_changes_its_members() {
    let dir = TempDir::new().unwrap();
    let log = dir.path().join("stderr");
    let launched = Launched::start_verbose(3, &[], File::create(&log).unwrap().into()).await;
    let target = until("the cluster prints its target", async || {
        let printed = fs::read_to_string(&log).unwrap();
        let (target, _) = printed.split_once("--target ")?.1.split_once('\n')?;
        Some(target.to_owned())
    })
    .await;
    assert_eq!(target, launched.targets());
    admin(&target, &["remove", "1"]).await.exits_with(0);
    admin(&target, &["status"]).await.exits_with(0);
}

/// The peers would refuse a new replica with the number of a removed one, because it has another data directory.
#[tokio::test(flavor = "multi_thread")]
async fn a_new_replica_does_not_get_the_number_of_a_removed_one() {
    let launched = Launched::start(&[]).await;
    let target = &launched.replicas[0].url;
    admin(target, &["remove", "3"]).await.exits_with(0);
    let added = admin(target, &["add", "--timeout", "1m"])
        .await
        .exits_with(0);
    assert!(added.stdout.contains("Replica 4 is a voter"), "{added:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_one_of_simultaneous_commands_gets_an_id() {
    let launched = Launched::start(&[]).await;
    let target = &launched.replicas[0].url;
    let (first, second, third) = tokio::join!(
        admin(target, &["replace", "2", "--with", "4", "--timeout", "1m"]),
        admin(target, &["replace", "3", "--with", "4", "--timeout", "1m"]),
        admin(target, &["add", "4", "--timeout", "1m"]),
    );
    let ended = [first, second, third];
    let has_won = ended
        .each_ref()
        .map(|ended| ended.stdout.contains("Replica 4 is a voter"));
    let expected = match has_won {
        [true, false, false] => vec![1, 3, 4],
        [false, true, false] => vec![1, 2, 4],
        [false, false, true] => vec![1, 2, 3, 4],
        _ => panic!("{ended:?}"),
    };
    for (ended, has_won) in ended.into_iter().zip(has_won) {
        if !has_won {
            ended.exits_with(1).says(&["needs a new ID"]);
        }
    }
    let status = admin(target, &["status", "--format", "json"]).await;
    let status: serde_json::Value = serde_json::from_str(&status.stdout).expect("it is JSON");
    let members = status["members"].as_array().expect("members").iter();
    let voters: Vec<u64> = members
        .filter(|member| member["voter"] == true)
        .filter_map(|member| member["id"].as_u64())
        .collect();
    assert_eq!(voters, expected);
}

/// Each mistake gets an answer, and changes nothing.
#[tokio::test(flavor = "multi_thread")]
async fn impossible_changes_are_refused() {
    let cluster = Cluster::start(1).await;
    let target = cluster.replica(1).url;
    let peer = cluster.replica(1).peer;
    let ports = [Port::reserve(), Port::reserve()];
    let [free, other] = &ports.each_ref().map(Port::address);
    let free = free.as_str();
    for (arguments, why) in [
        (&["remove", "1"][..], "this is the last voter"),
        (&["remove", "2"], "replica 2 is not a member"),
        (&["promote", "2"], "replica 2 is not a member"),
        (&["transfer", "2"], "replica 2 is not a voter"),
        (
            &["add-learner", "2", "--peer", &peer],
            "replica 1 has this address",
        ),
        (
            &["add", "1", "--peer", free],
            "a new replica needs a new ID",
        ),
        (
            &["replace", "5", "--with", "2", "--peer", free],
            "replica 5 is not a member",
        ),
    ] {
        let refused = admin(&target, arguments).await.exits_with(1);
        assert!(refused.stderr.contains(why), "{arguments:?}: {refused:?}");
    }
    let status = admin(&target, &["status", "--format", "json"]).await;
    let status = status.exits_with(0).stdout;
    assert_eq!(status.matches("\"voter\"").count(), 1, "{status}");

    // The cluster runs, but not at this target.
    let unreachable = admin(free, &["status"]).await.exits_with(1);
    unreachable.says(&["pass its URL with --target"]);

    // A learner that never catches up stays one.
    let arguments = ["add", "2", "--peer", free, "--timeout", "1s"];
    let refused = admin(&target, &arguments).await.exits_with(1);
    refused.says(&[
        "stays a learner",
        "admin promote 2 --target http://",
        "admin remove 2 --target http://",
    ]);
    let twice = admin(&target, &["add-learner", "2", "--peer", other]).await;
    let twice = twice.exits_with(1);
    assert!(twice.stderr.contains("is a learner at"), "{twice:?}");
    admin(&target, &["remove", "2"]).await.exits_with(0);

    // A replica that was never a member has no messages to go on with.
    let dir = TempDir::new().expect("a directory");
    let ports = [Port::reserve(), Port::reserve()];
    let joined = Joined::start(3, dir.path(), &target, &ports);
    until("the replica is up", async || {
        get(&crate::chat::http(), &format!("{}/healthz", joined.url))
            .await
            .ok()
    })
    .await;
    drop(joined);
    let data_dir = dir.path().display().to_string();
    let refused = run(&["recover", "--data-dir", &data_dir, "--yes"]).await;
    let refused = refused.exits_with(1);
    assert!(refused.stderr.contains("is not a member"), "{refused:?}");

    let dir = TempDir::new().expect("a directory");
    let data_dir = dir.path().join("new").display().to_string();
    let node = ["node", "--id", "1", "--listen", free, "--peer-listen", free];
    let join = ["--join", &target, "--data-dir", &data_dir];
    let refused = run(&[&node[..], &join].concat()).await.exits_with(2);
    assert!(
        refused.stderr.contains("a new replica needs a new --id"),
        "{refused:?}"
    );
}

/// Two of three replicas are lost for good. The third one goes on alone, and the cluster grows again.
#[tokio::test(flavor = "multi_thread")]
async fn the_last_replica_can_go_on_alone() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let key = chat.session().await.next_key();
    let sent = chat.send(&key, "still here").await;
    let survivor = cluster.leader().await;
    let running = cluster.replica(survivor);
    let data_dir = running.data_dir.display().to_string();
    let refused = run(&["recover", "--data-dir", &data_dir])
        .await
        .exits_with(1);
    assert!(refused.stderr.contains("in use"), "{refused:?}");
    for id in 1..=3 {
        cluster.local.kill(id).await.expect("it is killed");
    }

    let asked = run(&["recover", "--data-dir", &data_dir])
        .await
        .exits_with(0);
    assert!(asked.stdout.contains("Nothing was changed"), "{asked:?}");
    assert!(
        asked.stdout.contains("with the members 1, 2, 3"),
        "{asked:?}"
    );
    let done = run(&["recover", "--data-dir", &data_dir, "--yes"]).await;
    done.exits_with(0);
    cluster
        .local
        .restart(survivor)
        .await
        .expect("it starts again");
    shows(&chat, &running.url, sent.seq).await;

    let dir = TempDir::new().expect("a directory");
    let ports = [Port::reserve(), Port::reserve()];
    let new = Joined::start(4, dir.path(), &running.url, &ports);
    let added = admin(&running.url, &["add", "4", "--peer", &new.peer]).await;
    added.exits_with(0);
    shows(&chat, &new.url, sent.seq).await;
}
