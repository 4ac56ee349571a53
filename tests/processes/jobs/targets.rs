//! Tests which replicas `telegraft load` measures, and which targets it refuses.

use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::harness::until;
use crate::launched::Launched;
use crate::runs::{Results, Running, assert_sound, file, path_in, run, telegraft};

const SENDS: &str = r#"
message_bytes = 64

[arrival]
model = "closed"
clients = 8

[population]
users = 8
rooms = 4
rooms_per_user = 1

[operations.send]
"#;

/// The value of a replica's counter.
async fn counter(url: &str, name: &str) -> u64 {
    let metrics = reqwest::get(format!("{url}/metrics")).await;
    let text = metrics.expect("it answers").text().await.expect("text");
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    let value = line.expect("the counter is there").trim();
    value.parse().expect("a count")
}

/// The id and the URL of the leader.
async fn leader(launched: &Launched) -> (u64, String) {
    let status = format!("{}/v1/status", launched.replicas[0].url);
    let leader = until("a leader is known", async || {
        let answer = reqwest::get(&status).await.ok()?;
        let status: serde_json::Value = serde_json::from_slice(&answer.bytes().await.ok()?).ok()?;
        let leader = &status["leader"];
        Some((leader["id"].as_u64()?, leader["url"].as_str()?.to_owned()))
    });
    leader.await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn replicas_are_recognized_by_their_ids_and_not_by_their_names() {
    let launched = Launched::start(&[]).await;
    let dir = TempDir::new().expect("a directory");
    let sends = file(dir.path(), "sends.toml", SENDS);
    let (id, leader_url) = leader(&launched).await;
    let followers: Vec<&str> = launched
        .replicas
        .iter()
        .filter(|r| r.id != id)
        .map(|r| &*r.url)
        .collect();
    let load = async |targets: &str, out: &str| {
        let out = path_in(dir.path(), out);
        let mut command = telegraft(&["load", &sends, "--target", targets, "--out", &out]);
        command.args(["--warmup", "0s", "--duration", "1s"]);
        let ended = Running::start(&mut command).ended().await.exits_with(0);
        (ended, Results::open(out))
    };

    // A follower comes first, and every target has another name than in the cluster.
    let renamed = |url: &str| url.replace("http://127.0.0.1", "LOCALHOST") + "/";
    let all = [followers[0], &leader_url, followers[1]]
        .map(renamed)
        .join(",");
    const ANSWERS: &str = "telegraft_http_answers_total{status=\"2xx\"}";
    let before = counter(followers[0], ANSWERS).await;
    let (output, results) = load(&all, "all").await;
    let row = results.only();
    assert_sound(row);
    assert_eq!(
        (row.targets.as_str(), row.audited_replicas),
        ("leader", Some(3))
    );
    // A follower would have answered every send that it forwarded.
    let answered = counter(followers[0], ANSWERS).await - before;
    assert!(
        answered < row.ok / 2,
        "{answered} answers of a follower, {} sends",
        row.ok
    );
    assert!(
        !output.stderr.contains("--target names"),
        "{}",
        output.stderr
    );

    let (output, results) = load(followers[1], "follower").await;
    let row = results.only();
    assert_sound(row);
    assert_eq!(
        (row.targets.as_str(), row.replicas, row.audited_replicas),
        ("any", 3, Some(1))
    );
    for part in [
        "--target names 1 of the cluster's 3 replicas".to_owned(),
        format!("not the leader (replica {id})"),
        "The audit reads 1 of 3".to_owned(),
        "audit ok on 1 of 3 replicas".to_owned(),
        leader_url.clone(),
    ] {
        assert!(
            output.stderr.contains(&part),
            "{part:?} is not in: {}",
            output.stderr
        );
    }

    // Wrong targets are refused before anything is sent to them.
    let twice = format!("{leader_url},{}", renamed(&leader_url));
    let with_path = format!("{leader_url}/v1/status");
    for (code, arguments, part) in [
        (1, vec!["--target", &twice], "are the same replica"),
        (
            1,
            vec!["--target", &leader_url, "--system", "null"],
            "not the null system",
        ),
        (2, vec!["--target", &with_path], "only a host and a port"),
    ] {
        let out = path_in(dir.path(), "refused");
        let begun = Instant::now();
        let load = ["load", &sends, "--out", &out].into_iter();
        let ended = run(&load.chain(arguments).collect::<Vec<_>>())
            .await
            .exits_with(code);
        assert!(ended.stderr.contains(part), "{}", ended.stderr);
        assert!(begun.elapsed() < Duration::from_secs(10), "{part}");
        assert!(!dir.path().join("refused").exists(), "{part}");
    }
}
