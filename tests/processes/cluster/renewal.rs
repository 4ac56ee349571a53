//! Tests certificates that expire, and that are renewed while the cluster runs.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use serde_json::Value;
use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::tls::{ClientCerts, Right};

use crate::cluster::tls::{ask, connect, fixture, make_certs, read};
use crate::harness::{POLL, TIMEOUT, until};
use crate::launched::Launched;
use crate::runs::{path_in, run};

const FILES: [&str; 5] = [
    "ca.pem",
    "replica.pem",
    "replica.key",
    "token",
    "admin-token",
];
const RENEWED: &str = "uses its renewed certificates";
const METRIC: &str = "\ntelegraft_certificate_expiry_timestamp_seconds";
const DAY_S: u64 = 24 * 3600;

/// A directory as Kubernetes mounts a secret. Each file is a link through `..data`, and an update replaces only that link.
struct Secret {
    path: PathBuf,
    version: u32,
}

impl Secret {
    fn mount(path: &str, certs: &str) -> Secret {
        let path = PathBuf::from(path);
        fs::create_dir(&path).expect("the directory is writable");
        for name in FILES {
            symlink(format!("..data/{name}"), path.join(name)).expect("the directory is writable");
        }
        let mut secret = Secret { path, version: 0 };
        secret.update(&FILES.map(|name| (name, read(certs, name))));
        secret
    }

    fn update(&mut self, changed: &[(&str, String)]) {
        let old = self.path.join(format!("..{}", self.version));
        self.version += 1;
        let new = self.path.join(format!("..{}", self.version));
        let swap = || {
            fs::create_dir(&new)?;
            for name in FILES {
                match changed.iter().find(|(changed, _)| *changed == name) {
                    Some((_, text)) => fs::write(new.join(name), text)?,
                    None => fs::write(new.join(name), fs::read(old.join(name))?)?,
                }
            }
            symlink(&new, self.path.join("..next"))?;
            fs::rename(self.path.join("..next"), self.path.join("..data"))
        };
        swap().expect("the directory is writable");
    }
}

/// Waits until each replica has logged `text` so many times.
async fn all_log(cluster: &Launched, text: &str, times: usize) {
    for replica in &cluster.replicas {
        let log = replica.data_dir.with_extension("log");
        let count = || Some(fs::read_to_string(&log).ok()?.matches(text).count());
        until(text, async || count().filter(|count| *count >= times)).await;
    }
}

/// Makes a request on a new connection. It waits for an election, which a busy machine may cause, and fails on all else.
fn succeed(url: &str, certs: &str, request: &str, body: &str) -> String {
    let (since, mut is_repeated) = (Instant::now(), false);
    loop {
        let token = read(certs, "admin-token");
        let answer = ask(connect(url, certs, None), request, &token, body).expect("TLS works");
        // An earlier attempt may have taken the name.
        if answer.starts_with("HTTP/1.1 2") || is_repeated && answer.starts_with("HTTP/1.1 409") {
            return answer;
        }
        let is_election = answer.starts_with("HTTP/1.1 50") && !answer.contains("TLS");
        assert!(is_election && since.elapsed() < TIMEOUT, "{answer}");
        is_repeated = true;
        std::thread::sleep(POLL);
    }
}

async fn members(cluster: &Launched, certs: &str) -> Vec<Value> {
    let target = cluster.targets();
    let status = run(&[
        "admin", "status", "--target", &target, "--certs", certs, "--format", "json",
    ])
    .await;
    let mut status: Value = serde_json::from_str(&status.exits_with(0).stdout).expect("it is JSON");
    serde_json::from_value(status["members"].take()).expect("it is a list")
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_and_authority_are_renewed_while_clients_send() {
    let dir = tempfile::tempdir().unwrap();
    let old = path_in(dir.path(), "old");
    run(&["certs", &old, "--days", "1"]).await.exits_with(0);
    let new = make_certs(dir.path(), "new").await;
    let mounted = path_in(dir.path(), "mounted");
    let mut secret = Secret::mount(&mounted, &old);
    let own_client = ClientCerts::load(mounted.as_ref(), Right::Chat).unwrap();
    let data = path_in(dir.path(), "data");
    let cluster = Launched::start(&["--certs", &mounted, "--data-dir", &data]).await;
    let urls: Vec<String> = cluster.replicas.iter().map(|it| it.url.clone()).collect();

    let expires = "the certificate in replica.pem expires on";
    all_log(&cluster, expires, 1).await;
    let status = run(&["admin", "status", "--target", &urls[0], "--certs", &old]).await;
    status.exits_with(0).says(&[expires]);

    // The senders trust both authorities.
    let both = format!("{}\n{}\n", read(&old, "ca.pem"), read(&new, "ca.pem"));
    fs::write(Path::new(&old).join("ca.pem"), &both).unwrap();
    succeed(&urls[0], &old, "POST /v1/users", r#"{"name":"ada"}"#);
    succeed(
        &urls[0],
        &old,
        "POST /v1/rooms",
        r#"{"name":"lobby","creator":1}"#,
    );
    let send = |url: &str, certs: &str| {
        succeed(
            url,
            certs,
            "POST /v1/rooms/1/messages",
            r#"{"author":1,"body":"hello"}"#,
        )
    };
    let (stop, sent) = (
        Arc::new(AtomicBool::new(false)),
        Arc::new(AtomicU64::new(0)),
    );
    let senders = [0, 1, 2].map(|replica| {
        let (url, certs) = (urls[replica].clone(), old.clone());
        let (stop, sent) = (Arc::clone(&stop), Arc::clone(&sent));
        std::thread::spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                send(&url, &certs);
                sent.fetch_add(1, Ordering::Relaxed);
            }
        })
    });

    secret.update(&[("ca.pem", both)]);
    all_log(&cluster, RENEWED, 1).await;
    // The key is written in place, and long before its certificate.
    let write = |name| fs::write(Path::new(&mounted).join(name), read(&new, name)).unwrap();
    write("replica.key");
    all_log(&cluster, "is not the key of replica.pem", 1).await;
    let status = succeed(&urls[0], &old, "GET /v1/status", "");
    assert!(
        status.contains("keeps its earlier certificates"),
        "{status}"
    );
    write("replica.pem");
    all_log(&cluster, RENEWED, 2).await;
    secret.update(&[("ca.pem", read(&new, "ca.pem"))]);
    all_log(&cluster, RENEWED, 3).await;
    stop.store(true, Ordering::Relaxed);
    senders.into_iter().for_each(|it| it.join().unwrap());
    assert!(sent.load(Ordering::Relaxed) > 0);

    // A link with the old certificate is refused now.
    for replica in &cluster.replicas {
        let link = connect(&replica.peer, &new, Some(&old));
        assert!(ask(link, "GET /healthz", "", "").is_err());
    }
    all_log(&cluster, "not signed by the authority", 1).await;

    secret.update(&["token", "admin-token"].map(|name| (name, read(&new, name))));
    all_log(&cluster, RENEWED, 4).await;
    let link = connect(&urls[0], &new, None);
    let refused = ask(link, "GET /v1/status", &read(&old, "token"), "").unwrap();
    assert!(refused.starts_with("HTTP/1.1 401"), "{refused}");
    // Another leader makes the followers open new connections.
    let before = members(&cluster, &new).await;
    let follower = before.iter().find(|it| it["role"] == "follower").unwrap();
    succeed(
        &urls[0],
        &new,
        "POST /v1/leader",
        &format!(r#"{{"id":{}}}"#, follower["id"]),
    );
    urls.iter().for_each(|url| drop(send(url, &new)));
    let own_client = ReplicaClient::alone(TIMEOUT, Some(own_client));
    own_client.status(&urls[0]).await.unwrap();

    let now_s = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_secs();
    for (member, url) in before.iter().zip(&urls) {
        assert_eq!(member.get("certificate_warning"), None);
        let expiry_s = member["certificate_expiry_unix_s"].as_u64().unwrap();
        // With the week before its making, the certificate stays within Safari's 825 days.
        assert_eq!((expiry_s - now_s).div_ceil(DAY_S), 800);
        let metrics = succeed(url, &new, "GET /metrics", "");
        assert!(
            metrics.contains(&format!("{METRIC} {expiry_s}\n")),
            "{metrics}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_expiry_on_the_way_to_the_authority_counts() {
    let dir = tempfile::tempdir().unwrap();
    let certs = make_certs(dir.path(), "certs").await;
    let mounted = path_in(dir.path(), "mounted");
    let mut secret = Secret::mount(&mounted, &certs);
    secret.update(&[
        ("ca.pem", fixture(&["ca.pem", "old-ca.pem"])),
        (
            "replica.pem",
            fixture(&["below-intermediate.pem", "intermediate.pem"]),
        ),
        ("replica.key", fixture(&["replica.key"])),
    ]);
    let data = path_in(dir.path(), "data");
    let cluster = Launched::start(&["--certs", &mounted, "--data-dir", &data]).await;
    let member = &members(&cluster, &mounted).await[0];
    let start_of_2100 = 4_102_444_800_u64;
    assert_eq!(member["certificate_expiry_unix_s"], start_of_2100);
    assert_eq!(member.get("certificate_warning"), None);

    secret.update(&[("replica.pem", fixture(&["below-old-ca.pem"]))]);
    all_log(
        &cluster,
        "the authority in ca.pem expired on Fri, 01 Jan 2021",
        1,
    )
    .await;
}
