//! Keeps a leader in office while a long frame of it arrives.
//!
//! On a thin or lossy link, one frame can take longer than the election timeout, and heartbeats wait behind it. But its bytes
//! show that the leader is alive. So the receiver repeats the leader's last AppendEntries to itself, without the entries. The
//! follower then restarts its timer, and its answer satisfies the leader's CheckQuorum.
//!
//! A link that only trickles is of no use, and another leader may have better ones. So the repeats end after a few seconds.
//!
//! ⚠ To Raft this is a duplicate, which any network may deliver. It names an old round, so it confirms no read and extends no
//! lease. It is not news of the commit index either, so it keeps no follower ready.

use std::time::Duration;

use telegraft_types::HEARTBEATS_PER_TIMEOUT;

use crate::node::peers::wire::Frame;
use crate::raft::{Body, Message};
use crate::time::Time;

/// Repeats go on for this long after a whole frame, however few bytes arrive.
const SHORTEST_REPEATS: Duration = Duration::from_millis(400);
/// Each time that so many bytes of the next frame have arrived, the repeats go on for another second. A slower link cannot
/// carry the longest message within a request's deadline.
const BYTES_PER_SECOND: f64 = 16_384.0;
/// Repeats end this long after a whole frame, at the latest. So the longest frames, of 256 KiB, need 64 KiB a second.
const LONGEST_REPEATS: Duration = Duration::from_secs(4);

/// The last AppendEntries of a connection, as a heartbeat.
#[derive(Debug, Default)]
pub(super) struct LastHeartbeat {
    message: Option<Message>,
    /// When the last whole frame arrived.
    frame_at: Time,
    repeated_at: Time,
}

impl LastHeartbeat {
    /// Records a frame that has arrived whole.
    pub(super) fn note(&mut self, now: Time, frame: &Frame) {
        self.frame_at = now;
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

    /// Returns the heartbeat, as often as a leader with this election `timeout` would send one. `arrived` is the number of
    /// bytes of the unfinished frame.
    pub(super) fn repeat(
        &mut self,
        now: Time,
        timeout: Duration,
        arrived: usize,
    ) -> Option<Message> {
        let earned = Duration::from_secs_f64(arrived as f64 / BYTES_PER_SECOND);
        let end = self.frame_at + LONGEST_REPEATS.min(SHORTEST_REPEATS + earned);
        if now >= end || now < self.repeated_at + timeout / HEARTBEATS_PER_TIMEOUT {
            return None;
        }
        self.repeated_at = now;
        self.message.clone()
    }
}
