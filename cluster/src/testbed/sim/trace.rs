//! The trace of a simulated network's traffic: always as a hash, and on request as text.

use std::fmt::Write as _;

use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

use super::faults::FaultDecision;
use crate::raft::NodeId;

/// A streaming hash of all traffic and notes, and their text while it is kept.
#[derive(Clone, Default)]
pub(super) struct Trace {
    hash: Xxh3Default,
    text: String,
    keep_text: bool,
}

impl std::fmt::Debug for Trace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Trace({:016x})", self.hash.digest())
    }
}

impl Trace {
    pub(super) fn keep_text(&mut self, keep: bool) {
        self.keep_text = keep;
    }

    pub(super) fn hash(&self) -> u64 {
        self.hash.digest()
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// Adds a note from the program that drives the simulation. `now` is in nanoseconds.
    pub(super) fn note(&mut self, now: u64, what: &str) {
        self.hash.update(&now.to_le_bytes());
        self.hash.update(&(what.len() as u64).to_le_bytes());
        self.hash.update(what.as_bytes());
        if self.keep_text {
            writeln!(self.text, "{now} {what}").expect("writing to a string never fails");
        }
    }

    /// Adds a frame and its fault decision.
    pub(super) fn frame(
        &mut self,
        now: u64,
        ends: (NodeId, NodeId),
        frame: &[u8],
        decision: FaultDecision,
    ) {
        let (from, to) = ends;
        let content = xxh3_64(frame);
        let length = frame.len() as u64;
        let mut record = [0; 41];
        let numbers = [now, from, to, length, content].map(u64::to_le_bytes);
        record[..40].copy_from_slice(numbers.as_flattened());
        record[40] = decision as u8;
        self.hash.update(&record);
        if self.keep_text {
            let decision = decision.name();
            writeln!(
                self.text,
                "{now} {from}->{to} {length} {content:016x} {decision}"
            )
            .expect("writing to a string never fails");
        }
    }
}
