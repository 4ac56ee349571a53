//! Keeps a leader in office while a long frame of it arrives.
//!
//! On a thin or lossy link, one frame can take longer than the election timeout, and heartbeats wait behind it. But its bytes
//! show that the leader is alive. So the receiver repeats the leader's last AppendEntries to itself, without the entries. The
//! follower then restarts its timer, and its answer satisfies the leader's CheckQuorum.
//!
//! ⚠ To Raft this is a duplicate, which any network may deliver. It names an old round, so it confirms no read and extends no
//! lease.

use std::time::Duration;

use crate::node::peers::wire::Frame;
use crate::node::settings::timing::HEARTBEATS_PER_TIMEOUT;
use crate::raft::{Body, Message};
use crate::time::Time;

/// The last AppendEntries of a connection, as a heartbeat.
#[derive(Debug, Default)]
pub(super) struct LastHeartbeat {
    message: Option<Message>,
    repeated_at: Time,
}

impl LastHeartbeat {
    /// Records a frame that has arrived whole.
    pub(super) fn note(&mut self, frame: &Frame) {
        let Frame::Raft(Message { term, body }) = frame else {
            return;
        };
        match *body {
            Body::AppendEntries {
                prev_index,
                prev_term,
                commit,
                round,
                ..
            } => {
                let body = Body::AppendEntries {
                    prev_index,
                    prev_term,
                    entries: Vec::new(),
                    commit,
                    round,
                };
                self.message = Some(Message { term: *term, body });
            }
            // The peer leads no more, although it may still send a checkpoint.
            Body::RequestVote { .. } => self.message = None,
            _ => drop(self.message.take_if(|last| last.term < *term)),
        }
    }

    /// Returns the heartbeat, as often as a leader with this election `timeout` would send one.
    pub(super) fn repeat(&mut self, now: Time, timeout: Duration) -> Option<Frame> {
        if now < self.repeated_at + timeout / HEARTBEATS_PER_TIMEOUT {
            return None;
        }
        self.repeated_at = now;
        self.message.clone().map(Frame::Raft)
    }
}
