//! Tests more load than the cluster can handle.
//!
//! Requests are large, so that a few hundred clients exceed the 16 MiB of open proposals that a
//! leader accepts.
//!
//! The cluster and its load share the machine, perhaps with other programs. Without any overload,
//! rates were seen to vary by a factor of 2.8 from one window to the next, as much as an overload
//! could cost. So a single round fails only if the rate collapses. Several rounds on an otherwise
//! idle machine are stricter: each overload is compared with the windows directly before and after
//! it, and the median must keep 80 % of their rate.
//!
//! `TELEGRAFT_OVERLOAD_ROUNDS=10 cargo test --test processes overload -- --ignored --nocapture` takes about
//! 70 s and 20 GB of disk space.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use telegraft_cluster::usage::anonymous_memory_bytes;
use tempfile::TempDir;

use crate::chat::{Chat, get, metric};
use crate::harness::{Cluster, all_slots, until};

/// The size of a message in bytes, close to the limit of 64 KiB.
const TEXT_BYTES: usize = 60_000;
/// A number of clients that the cluster handles easily. They have 2 MB open at once.
const EASY_CLIENTS: usize = 32;
/// A number of clients that overloads the leader. They have 29 MB open at once.
const TOO_MANY_CLIENTS: usize = 480;
/// The fraction of the surrounding rate that an overload must keep.
const GOODPUT: f64 = 0.8;
/// The number of rounds from which [`GOODPUT`] applies. With fewer, only [`COLLAPSE`] does, because
/// noise on a shared machine cannot explain such a low rate.
const ENOUGH_ROUNDS: usize = 8;
const COLLAPSE: f64 = 0.1;
/// The time for which each rate is measured.
const WINDOW: Duration = Duration::from_secs(3);
/// The interval between measurements of memory.
const LOOK: Duration = Duration::from_millis(250);
/// The limit of a replica's memory: 16 MiB of proposals, 16 MiB of the log's tail, 16 MiB for the
/// applier, and a body and buffers for each connection (160 KiB × 480), all doubled for memory that
/// the allocator keeps.
const MEMORY: u64 = 256 << 20;
/// The time limit for a refusal. It is generous, because client and server share two cores.
const QUICK: Duration = Duration::from_secs(2);

/// The outcomes of some clients' requests.
#[derive(Debug, Default)]
struct Outcomes {
    acknowledged: AtomicUsize,
    refused: AtomicUsize,
    unknown: AtomicUsize,
    slowest_refusal_ms: AtomicUsize,
}

/// Clients that write to one replica as fast as they can, and that wait when the replica asks them
/// to.
struct Clients {
    stop: Arc<AtomicBool>,
    outcomes: Arc<Outcomes>,
    tasks: tokio::task::JoinSet<()>,
}

impl Clients {
    fn start(chat: &Chat, url: &str, count: usize) -> Clients {
        let stop = Arc::new(AtomicBool::new(false));
        let outcomes = Arc::new(Outcomes::default());
        let url = format!("{url}{}", chat.messages_path());
        let body = chat.message(&"x".repeat(TEXT_BYTES)).to_string();
        let mut tasks = tokio::task::JoinSet::new();
        for _ in 0..count {
            let request = chat
                .http
                .post(&url)
                .header("content-type", "application/json")
                .body(body.clone());
            let (stop, outcomes) = (Arc::clone(&stop), Arc::clone(&outcomes));
            tasks.spawn(async move {
                while !stop.load(Ordering::Relaxed) {
                    let request = request.try_clone().expect("its body is in memory");
                    outcomes.ask(request).await;
                }
            });
        }
        Clients {
            stop,
            outcomes,
            tasks,
        }
    }

    /// The average number of acknowledged writes per second in a window. `look` is called several
    /// times in it.
    async fn rate(&self, window: Duration, mut look: impl FnMut()) -> f64 {
        let (begun, before) = (Instant::now(), self.acknowledged());
        while begun.elapsed() < window {
            tokio::time::sleep(LOOK).await;
            look();
        }
        let done = self.acknowledged() - before;
        f64::from(u32::try_from(done).expect("a few seconds' writes"))
            / begun.elapsed().as_secs_f64()
    }

    fn acknowledged(&self) -> usize {
        self.outcomes.acknowledged.load(Ordering::Relaxed)
    }

    async fn stop(mut self) -> Arc<Outcomes> {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.tasks.join_next().await {
            ended.expect("a client does not fail");
        }
        self.outcomes
    }
}

impl Outcomes {
    async fn ask(&self, request: reqwest::RequestBuilder) {
        let begun = Instant::now();
        let response = request.send().await.expect("it answers");
        let status = response.status().as_u16();
        let wait = response.headers().get("retry-after").cloned();
        let text = response.text().await.expect("a whole answer");
        match status {
            201 => drop(self.acknowledged.fetch_add(1, Ordering::Relaxed)),
            503 => {
                assert!(text.contains("problem:overloaded"), "{text}");
                let took = usize::try_from(begun.elapsed().as_millis()).expect("seconds");
                self.slowest_refusal_ms.fetch_max(took, Ordering::Relaxed);
                self.refused.fetch_add(1, Ordering::Relaxed);
                let wait = wait.and_then(|wait| wait.to_str().ok()?.parse().ok());
                tokio::time::sleep(Duration::from_secs(wait.expect("it says when"))).await;
            }
            504 => drop(self.unknown.fetch_add(1, Ordering::Relaxed)),
            _ => panic!("{status}: {text}"),
        }
    }
}

/// The number of overloads.
fn rounds() -> usize {
    std::env::var("TELEGRAFT_OVERLOAD_ROUNDS")
        .map_or(1, |rounds| rounds.parse().expect("a number of rounds"))
}

/// The rate of a few clients that the cluster handles easily.
async fn rate_without_overload(chat: &Chat, url: &str) -> f64 {
    let clients = Clients::start(chat, url, EASY_CLIENTS);
    until("each client has written twice", async || {
        (clients.acknowledged() > 2 * EASY_CLIENTS).then_some(())
    })
    .await;
    let rate = clients.rate(WINDOW, || {}).await;
    // However slow the machine is, no such request is refused, not even after an overload.
    let outcomes = clients.stop().await;
    assert_eq!(outcomes.refused.load(Ordering::Relaxed), 0, "{outcomes:?}");
    assert_eq!(outcomes.unknown.load(Ordering::Relaxed), 0, "{outcomes:?}");
    rate
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    match values.len() % 2 {
        0 => f64::midpoint(values[middle - 1], values[middle]),
        _ => values[middle],
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs idle processors: CI runs it"]
async fn when_idle_an_overload_is_refused_quickly_and_does_not_lower_the_rate() {
    // Clients that lack processor time cannot overload anything.
    let slots = all_slots().await;
    let dir = TempDir::new().expect("a directory for the cluster");
    let cluster = Cluster::start_in(dir, 3, slots).await;
    let chat = Chat::new(cluster.urls()).await;
    let leader = cluster.replica(cluster.leader().await);
    let term = async || metric(&chat.http, &leader.url, "telegraft_term").await;
    let first_term = term().await;

    let mut before = rate_without_overload(&chat, &leader.url).await;
    let (mut kept, mut back) = (Vec::new(), Vec::new());
    for _ in 0..rounds() {
        let overloaded = overload(&cluster, &chat, &leader.url).await;
        let after = rate_without_overload(&chat, &leader.url).await;
        println!(
            "{before:.0}/s, with {TOO_MANY_CLIENTS} clients {overloaded:.0}/s, afterwards {after:.0}/s"
        );
        // Comparing with both neighbours cancels a drift of the machine's speed.
        kept.push(overloaded / f64::midpoint(before, after));
        back.push(after / before);
        before = after;
    }
    let least = if kept.len() >= ENOUGH_ROUNDS {
        GOODPUT
    } else {
        COLLAPSE
    };
    println!("kept {kept:.2?}, back at {back:.2?}");
    let (kept, back) = (median(kept), median(back));
    println!("typically {kept:.2} of the rate around it, and {back:.2} of the one before after it");
    assert!(kept > least, "an overload keeps {kept:.2} of the rate");
    assert!(
        back > least,
        "after an overload {back:.2} of the rate are left"
    );
    assert_eq!(cluster.leader().await, leader.id);
    assert_eq!(term().await, first_term, "nobody was elected");
}

/// Overloads the leader, and returns the number of writes per second that it still acknowledges.
async fn overload(cluster: &Cluster, chat: &Chat, leader: &str) -> f64 {
    let refused = "telegraft_overloaded_total{reason=\"open-proposals\"}";
    let before = metric(&chat.http, leader, refused).await;
    let clients = Clients::start(chat, leader, TOO_MANY_CLIENTS);
    until("the leader refuses writes", async || {
        (metric(&chat.http, leader, refused).await > before).then_some(())
    })
    .await;
    let mut memory = 0;
    let look = || {
        for replica in cluster.local.replicas() {
            let bytes = anonymous_memory_bytes(replica.pid).expect("it runs");
            memory = memory.max(bytes);
        }
    };
    let rate = clients.rate(WINDOW, look).await;
    // Reads are still served.
    let read = format!("{leader}{}?limit=1", chat.messages_path());
    let read = get(&chat.http, &read).await.expect("it answers");
    assert_eq!(read.status, 200, "{read:?}");
    let outcomes = clients.stop().await;
    println!("{outcomes:?}; {} MiB", memory >> 20);
    assert!(outcomes.refused.load(Ordering::Relaxed) > 0, "{outcomes:?}");
    let slowest = outcomes.slowest_refusal_ms.load(Ordering::Relaxed) as u128;
    assert!(slowest < QUICK.as_millis(), "{outcomes:?}");
    assert!(memory < MEMORY, "{memory} bytes");
    rate
}
