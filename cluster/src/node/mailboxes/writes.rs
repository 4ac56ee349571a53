//! How the results of writes get back to their client. Writes that were sent together are answered together.
//!
//! The core may refuse the later writes of a group, or commit them later. The group's reply is then split, and the
//! results of the first part carry the channel for those of the next part.

use tokio::sync::oneshot;

use crate::http::{Departure, Refusal, WriteResult};

/// Makes the channel for the results of `count` successive writes: its sender, and the receiver for the client.
pub(crate) fn write_reply(count: usize) -> (WriteReply, WriteResults) {
    let (sender, receiver) = oneshot::channel();
    let reply = WriteReply {
        count,
        sender,
        rest: None,
        departure: Departure::default(),
    };
    (reply, WriteResults(receiver))
}

/// Sends the results of successive writes.
#[derive(Debug)]
pub(crate) struct WriteReply {
    count: usize,
    sender: oneshot::Sender<Part>,
    pub(crate) departure: Departure,
    rest: Option<WriteResults>,
}

#[derive(Debug)]
struct Part {
    results: Vec<WriteResult>,
    rest: Option<WriteResults>,
}

impl WriteReply {
    /// The number of writes.
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// Whether nobody can receive the results any more, as after the deadline.
    pub(crate) fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// Keeps the first `count` writes, and returns the reply for the others.
    pub(crate) fn split_off(&mut self, count: usize) -> WriteReply {
        assert!(0 < count && count < self.count, "both parts have writes");
        let (mut later, results) = write_reply(self.count - count);
        later.rest = self.rest.replace(results);
        later.departure = self.departure.clone();
        self.count = count;
        later
    }

    /// Sends one result for each write.
    pub(crate) fn send(self, results: Vec<WriteResult>) {
        assert_eq!(results.len(), self.count, "each write has a result");
        let rest = self.rest;
        // Ignore the error: the client may have given up.
        let _ = self.sender.send(Part { results, rest });
    }

    /// Gives all writes the same refusal.
    pub(crate) fn refuse(self, refusal: Refusal) {
        let results = vec![Err(refusal); self.count];
        self.send(results);
    }
}

/// Receives the results of successive writes.
#[derive(Debug)]
pub(crate) struct WriteResults(oneshot::Receiver<Part>);

impl WriteResults {
    /// Appends the results to `all` as they arrive. Some are missing if the node stops.
    pub(crate) async fn receive(self, all: &mut Vec<WriteResult>) {
        let mut next = Some(self);
        while let Some(WriteResults(receiver)) = next
            && let Ok(Part { results, rest }) = receiver.await
        {
            if all.is_empty() {
                *all = results;
            } else {
                all.extend(results);
            }
            next = rest;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chat::Outcome;

    #[tokio::test]
    async fn results_keep_their_order_however_the_reply_is_split() {
        let (mut first, results) = write_reply(5);
        first.split_off(3).refuse(Refusal::DiskFull);
        first.split_off(1).refuse(Refusal::Unknown);
        first.send(vec![Ok(Outcome::Joined)]);
        let mut all = Vec::new();
        results.receive(&mut all).await;
        let (unknown, full) = (Err(Refusal::Unknown), Err(Refusal::DiskFull));
        let joined = Ok(Outcome::Joined);
        assert_eq!(all, [joined, unknown.clone(), unknown, full.clone(), full]);
    }
}
