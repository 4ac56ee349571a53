//! Tests the server of `telegraft cluster --page`. `scripts/check-page.py` uses the page in a browser.

use std::fs::{self, File};
use std::time::{Duration, Instant};

use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::harness::{is_running, until};
use crate::launched::Launched;

/// The page of a running cluster.
struct Page {
    origin: String,
    token: String,
    cluster: Launched,
}

impl Page {
    async fn start(data_dir: &str) -> Page {
        let log = tempfile::NamedTempFile::new().expect("a file");
        let stderr = File::create(log.path()).expect("it opens").into();
        let cluster = Launched::start_with(&["--page", "--data-dir", data_dir], stderr).await;
        let (origin, token) = until("the address is printed", async || {
            let text = fs::read_to_string(log.path()).ok()?;
            let (line, _) = text.split_once("Page: ")?.1.split_once('\n')?;
            let (origin, token) = line.split_once("/#")?;
            Some((origin.to_owned(), token.to_owned()))
        })
        .await;
        Page {
            origin,
            token,
            cluster,
        }
    }

    async fn post(&self, path: &str, body: &Value, headers: &[(&str, &str)]) -> StatusCode {
        let client = reqwest::Client::builder()
            .no_proxy()
            .build()
            .expect("a client");
        let mut request = client
            .post(format!("{}{path}", self.origin))
            .body(body.to_string());
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        request.send().await.expect("an answer").status()
    }

    async fn order(&self, body: Value) -> StatusCode {
        let token = format!("Bearer {}", self.token);
        self.post("/do", &body, &[("authorization", &token)]).await
    }

    async fn state(&self) -> Option<Value> {
        let client = reqwest::Client::builder().no_proxy().build().ok()?;
        let answer = client
            .get(format!("{}/state", self.origin))
            .bearer_auth(&self.token);
        serde_json::from_slice(&answer.send().await.ok()?.bytes().await.ok()?).ok()
    }

    /// Waits until a leader has so many voters, and all replicas have applied its log.
    async fn wait_for_voters(&self, voters: usize) {
        until("all vote and have caught up", async || {
            let state = self.state().await?;
            let replicas = state["cluster"]["replicas"].as_array()?;
            let leader = &replicas
                .iter()
                .find(|it| it["id"] == state["cluster"]["leader"])?["status"];
            let votes = leader["members"]
                .as_array()?
                .iter()
                .filter(|it| it["voter"] == true);
            let has_all =
                |replica: &Value| replica["status"]["applied_index"] == leader["last_index"];
            (votes.count() == voters && replicas.iter().all(has_all)).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn only_the_page_itself_with_its_token_can_kill_a_replica() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = Page::start(&dir.path().to_string_lossy()).await;
    let (kill, token) = (
        json!({"action": "kill", "replica": 1}),
        format!("Bearer {}", page.token),
    );
    let right = ("authorization", token.as_str());
    for (headers, status) in [
        (&[][..], 401),
        (&[("authorization", "Bearer ")], 401),
        (&[("authorization", &token[..token.len() - 1])], 401),
        (&[right, ("origin", "http://localhost:1")], 403),
        (&[right, ("origin", "null")], 403),
        (&[right, ("host", "rebound.example")], 403),
    ] {
        assert_eq!(
            page.post("/do", &kill, headers).await,
            status,
            "{headers:?}"
        );
    }
    assert_eq!(
        page.order(json!({"action": "cut-off", "replica": 9})).await,
        409
    );
    for replicas in [json!([]), json!([1, 2, 3]), json!([1, 9])] {
        let split = json!({"action": "split", "replicas": replicas});
        assert_eq!(page.order(split).await, 409, "{replicas}");
    }
    assert_eq!(page.order(json!({"action": "explode"})).await, 400);
    let first = page.cluster.replicas[0].pid;
    assert!(is_running(first));
    assert_eq!(
        page.post("/do", &kill, &[right, ("origin", &page.origin)])
            .await,
        200
    );
    assert!(!is_running(first));
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_added_replica_votes_also_after_all_were_killed() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = Page::start(&dir.path().to_string_lossy()).await;
    until("a replica is added", async || {
        (page.order(json!({"action": "add"})).await == 200).then_some(())
    })
    .await;
    page.wait_for_voters(4).await;
    for action in ["kill", "restart"] {
        for replica in 1..=4 {
            assert_eq!(
                page.order(json!({"action": action, "replica": replica}))
                    .await,
                200
            );
        }
    }
    page.wait_for_voters(4).await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn in_slow_motion_an_election_waits_for_five_seconds_at_least() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = Page::start(&dir.path().to_string_lossy()).await;
    let ordered = Instant::now();
    let slow = json!({"action": "slow-motion", "is_on": true});
    assert_eq!(page.order(slow).await, 200);
    until("a slow replica leads", async || {
        let cluster = &page.state().await?["cluster"];
        (cluster["is_slow"] == true && cluster["leader"].is_u64()).then_some(())
    })
    .await;
    assert!(ordered.elapsed() >= Duration::from_secs(5));
}
