//! A room that remembers its acknowledged messages.

use super::replica::Replica;
use crate::chat::{Chat, Sent, Session, answer};
use crate::harness::until;

/// The length of a long message. Two of them fill the smallest segment.
pub(super) const LONG_BYTES: usize = 60_000;

pub(super) struct Room {
    chat: Chat,
    session: Session,
    sent: Vec<Sent>,
}

impl Room {
    pub(super) async fn create(through: &Replica) -> Room {
        let chat = Chat::new(vec![through.url()]).await;
        Room {
            session: chat.session().await,
            chat,
            sent: Vec::new(),
        }
    }

    /// A client that talks only to these replicas.
    pub(super) fn client(&self, replicas: &[&Replica]) -> Chat {
        Chat {
            urls: replicas.iter().map(|replica| replica.url()).collect(),
            ..self.chat.clone()
        }
    }

    /// Sends a message, and retries until it is acknowledged.
    pub(super) async fn send(&mut self, through: &Replica, text: &str) {
        let key = self.session.next_key();
        let sent = self.client(&[through]).send(&key, text).await;
        self.sent.push(sent);
    }

    /// Sends `count` long messages that differ from each other.
    pub(super) async fn send_long(&mut self, through: &Replica, count: usize) {
        for _ in 0..count {
            let text = format!("{:<LONG_BYTES$}", self.sent.len());
            self.send(through, &text).await;
        }
    }

    /// Sends long messages until the replica refuses one because its disk is full.
    pub(super) async fn send_until_full(&mut self, through: &Replica, disk_mib: u64) {
        let url = format!("{}{}", through.url(), self.chat.messages_path());
        let text = format!("{:<LONG_BYTES$}", "until the disk is full");
        for _ in 0..2 * (disk_mib << 20) / LONG_BYTES as u64 {
            // The write that finds the disk full gets no answer before its time limit.
            let request = self.chat.http.post(&url).header("telegraft-timeout", "500");
            let request = request.header("content-type", "application/json");
            let request = request.body(self.chat.message(&text).to_string());
            if answer(request).await.expect("it answers").problem() == "disk-full" {
                return;
            }
        }
        panic!("the disk never runs full");
    }

    /// Checks that each of these replicas has exactly the acknowledged messages.
    pub(super) async fn assert_all_messages_at(&self, replicas: &[&Replica]) {
        self.client(replicas).holds_exactly(&self.sent).await;
    }

    /// Checks that a replica serves the newest `count` acknowledged messages under their numbers.
    pub(super) async fn assert_newest_messages_at(&self, replica: &Replica, count: usize) {
        for sent in &self.sent[self.sent.len() - count..] {
            let (path, after) = (self.chat.messages_path(), sent.seq - 1);
            let path = format!("{path}?after={after}&limit=1");
            let page = until("the replica serves reads", async || {
                replica.get(&path).await.filter(|page| page.status != 503)
            })
            .await;
            assert_eq!(page.status, 200, "{page:?}");
            let text = page.body["messages"][0]["body"].as_str();
            assert_eq!(text.map(str::trim), Some(sent.text.trim()));
        }
    }
}
