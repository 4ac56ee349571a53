//! Tests of replicas that serve clients on threads of their own.

use std::fs;

use crate::chat::{Chat, Load};
use crate::harness::Cluster;

/// The number of the process's threads with this name.
fn threads_named(pid: u32, name: &str) -> usize {
    let tasks = fs::read_dir(format!("/proc/{pid}/task")).expect("it runs");
    let names = tasks.filter_map(|task| fs::read_to_string(task.ok()?.path().join("comm")).ok());
    names.filter(|other| other.trim_end() == name).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_are_served_on_as_many_threads_as_asked_for() {
    for threads in [0, 2] {
        let cluster = Cluster::start_with(3, |options| options.http_threads = Some(threads)).await;
        for replica in cluster.local.replicas() {
            assert_eq!(threads_named(replica.pid, "http"), threads);
        }

        let chat = Chat::new(cluster.urls()).await;
        let load = Load::start(&chat, 8).await;
        load.wait_for_more(200).await;
        let sent = load.stop().await;
        chat.holds_exactly(&sent).await;
        let stopped = cluster.local.stop().await;
        stopped.expect("open requests and connections do not keep it from stopping");
    }
}
