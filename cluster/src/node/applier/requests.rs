//! The applier's answers to reads and digests.

use super::Applier;
use crate::chat::{Answer, Digest, DigestAt, Found};
use crate::http::{ReadAnswer, Refusal};
use crate::node::mailboxes::Compared;
use crate::node::mailboxes::applier::{ApplierRequest, ReadyRead};
use crate::raft::{LogIndex, NodeId};

/// The most reads that wait until an entry is applied; more are refused with 503.
const MAX_WAITING_READS: usize = 4096;

impl Applier {
    pub(super) fn handle_request(&mut self, request: ApplierRequest) {
        match request {
            ApplierRequest::Local(read) => self.serve_or_wait(read),
            ApplierRequest::Digest { index, reply } => {
                let index = index.unwrap_or(self.chat.applied().0);
                let _ = reply.send((index, self.chat.digest_at(index)));
            }
            ApplierRequest::Image(reply) => {
                if self.readable() > 0 {
                    let _ = reply.send(self.chat.image());
                }
            }
            ApplierRequest::Report {
                from,
                index,
                digest,
            } => self.compare(from, index, digest),
        }
    }

    /// Compares a follower's digest with this replica's at the same index.
    pub(super) fn compare(&mut self, from: NodeId, index: LogIndex, digest: Digest) {
        match self.chat.digest_at(index) {
            DigestAt::Known(ours) => {
                let is_same = ours == digest;
                if !is_same {
                    tracing::error!(
                        replica = from, index, %ours, theirs = %digest,
                        "a replica's state differs from the leader's"
                    );
                }
                // If the channel is full, the follower's next report leads to another comparison.
                let _ = self
                    .channels
                    .compared
                    .try_send((from, Compared { index, is_same }));
            }
            DigestAt::NotYet => {
                self.reports.insert(from, (index, digest));
            }
            // The follower is too far behind. A later report will show whether it differs.
            DigestAt::Forgotten { .. } => {}
        }
    }

    pub(super) fn serve_or_wait(&mut self, read: ReadyRead) {
        if read.index <= self.readable() {
            self.serve(read);
            return;
        }
        if self.waiting.len() >= MAX_WAITING_READS {
            // Drop the reads of clients that have given up.
            self.waiting.retain(|_, read| !read.reply.is_closed());
        }
        if self.waiting.len() >= MAX_WAITING_READS {
            self.context.metrics.overload("waiting-reads");
            let _ = read.reply.send(Err(Refusal::Overloaded("waiting reads")));
            return;
        }
        self.next_waiting += 1;
        self.waiting.insert((read.index, self.next_waiting), read);
    }

    pub(super) fn serve(&self, read: ReadyRead) {
        let applied = self.chat.applied().0;
        if let Some(index) = self.context.shared.diverged() {
            let _ = read.reply.send(Err(Refusal::Diverged { index }));
            return;
        }
        let answer = match self.chat.query(&read.query) {
            Err(error) => Ok(Err(error)),
            Ok(found) => match self.chat.check_position(&read.query) {
                // ⚠ A position beyond the end dates from before a restore, so the client would skip new messages. A local
                // read skips this check, because this replica may just be behind.
                Err(beyond) if !read.is_local => Ok(Ok(ReadAnswer::beyond_end(&found, beyond))),
                _ => self.with_texts(found).map(Ok),
            },
        };
        let _ = read.reply.send(answer.map(|answer| (answer, applied)));
    }

    /// Adds the texts of the messages to what a query has found.
    pub(super) fn with_texts(&self, found: Found) -> Result<ReadAnswer, Refusal> {
        let term_at = |index| self.chat.term_at(index);
        match found {
            Found::User(user_id) => Ok(Answer::User(user_id).into()),
            Found::Room(room_id) => Ok(Answer::Room(room_id).into()),
            Found::Members(members) => Ok(Answer::Members(members).into()),
            Found::Messages(messages) => self.bodies.page(messages, None, term_at),
            Found::Inbox { messages, cursor } => self.bodies.page(messages, Some(cursor), term_at),
        }
    }
}
