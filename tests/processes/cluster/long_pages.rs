//! Tests clients that read a room of long messages with the largest `limit`.

use std::time::{Duration, Instant};

use telegraft_cluster::usage::anonymous_memory_bytes;
use tokio::task::JoinSet;

use crate::chat::{Chat, answer, get, metric};
use crate::harness::{Cluster, TIMEOUT, until};

/// The size of a message in bytes.
const TEXT_BYTES: usize = 60_000;
/// The number of messages in the room. All of them fit on one page of 36 MB.
const MESSAGES: usize = 600;
/// The number of clients that send the messages.
const SENDERS: usize = 20;
/// The number of clients that read the page at the same time.
const READERS: usize = 8;
/// The largest additional memory of the leader, in bytes. Two readers alone would need more if the
/// leader kept their pages in memory.
const MEMORY: u64 = 64 << 20;

async fn fill(chat: &Chat) {
    let text = "x".repeat(TEXT_BYTES);
    let mut senders = JoinSet::new();
    for _ in 0..SENDERS {
        let (chat, text) = (chat.clone(), text.clone());
        let mut session = chat.session().await;
        senders.spawn(async move {
            for _ in 0..MESSAGES / SENDERS {
                chat.send(&session.next_key(), &text).await;
            }
        });
    }
    while let Some(sent) = senders.join_next().await {
        sent.expect("a sender does not fail");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn readers_of_long_pages_cost_little_memory_and_no_leadership() {
    let cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    fill(&chat).await;
    let leader = cluster.replica(cluster.leader().await);
    let term = async || metric(&chat.http, &leader.url, "telegraft_term").await;
    let (first_term, before) = (term().await, memory(leader.pid));

    let url = format!("{}{}?after=0&limit=1000", leader.url, chat.messages_path());
    let mut readers = JoinSet::new();
    for _ in 0..READERS {
        let (http, url) = (chat.http.clone(), url.clone());
        readers.spawn(async move {
            // All pages together have 290 MB, which take long on a busy machine.
            let request = http.get(&url).timeout(TIMEOUT);
            let page = answer(request).await.expect("a whole page");
            assert_eq!(page.status, 200);
            let messages = page.body["messages"].as_array().expect("messages");
            let whole = |text: &str| text.len() == TEXT_BYTES;
            assert!(
                messages
                    .iter()
                    .all(|it| it["body"].as_str().is_some_and(whole))
            );
            messages.len()
        });
    }
    let mut most = before;
    let (mut longest, mut read) = (Duration::ZERO, 0);
    let small = format!("{}{}?limit=1", leader.url, chat.messages_path());
    until("all have their page", async || {
        let begun = Instant::now();
        let other = get(&chat.http, &small)
            .await
            .expect("other requests are served");
        assert_eq!(other.status, 200, "{other:?}");
        longest = longest.max(begun.elapsed());
        most = most.max(memory(leader.pid));
        while let Some(page) = readers.try_join_next() {
            assert_eq!(page.expect("a reader does not fail"), MESSAGES);
            read += 1;
        }
        (read == READERS).then_some(())
    })
    .await;
    println!(
        "other requests took {longest:?} at most, and the leader needed {} MiB more",
        (most - before) >> 20
    );
    assert!(most - before < MEMORY, "{before} bytes, then {most}");
    assert_eq!(term().await, first_term, "the leader has changed");
}

fn memory(pid: u32) -> u64 {
    anonymous_memory_bytes(pid).expect("the leader runs")
}
