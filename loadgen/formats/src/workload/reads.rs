//! Gives a workload another share of reads: `--reads`.

use super::bounds::MAX_WEIGHT;
use super::{Arrival, Inbox, Kind, Operations, Read, ReadPage, Weight, Workload, weight_of};

/// The read that a workload without reads gets. It is that of `write-heavy`.
const PLAIN_READ: Read = Read {
    weight: 1,
    page: ReadPage::Latest,
    limit: 20,
};

/// Why a workload cannot have a share of reads.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FixedMix {
    #[error("a recording has its own operations")]
    Recording,
    #[error("it has no weighted operation mix")]
    NoWeights,
    #[error("it needs writes for its faults or deliveries")]
    NeedsWrites,
}

impl Workload {
    /// Scales the weights so that `share` of the drawn operations are reads. The proportions among the reads stay, and so do those
    /// among the writes.
    pub(crate) fn set_reads(&mut self, share: f64) -> Result<(), FixedMix> {
        if matches!(self.arrival, Arrival::Trace { .. }) {
            return Err(FixedMix::Recording);
        } else if !self.operations.sequence.is_empty() || self.operations == Operations::default() {
            return Err(FixedMix::NoWeights);
        } else if share >= 1.0 && (self.measures_seen() || !self.faults.is_empty()) {
            return Err(FixedMix::NeedsWrites);
        }
        let mut old = self.operations.clone();
        if total(&old, false) == 0 {
            old.read = Some(PLAIN_READ);
        } else if total(&old, true) == 0 {
            old.send = Some(Weight { weight: 1 });
        }
        let scaled = |kind: Kind| {
            let side = if kind.is_write() { 1.0 - share } else { share };
            let part = f64::from(weight_of(&old, kind)?) / f64::from(total(&old, kind.is_write()));
            (side > 0.0).then(|| ((side * part * f64::from(MAX_WEIGHT)).round() as u32).max(1))
        };
        let plain = |kind| scaled(kind).map(|weight| Weight { weight });
        let read = scaled(Kind::Read).zip(old.read);
        let inbox = scaled(Kind::Inbox).zip(old.inbox);
        self.operations = Operations {
            sequence: Vec::new(),
            send: plain(Kind::Send),
            read: read.map(|(weight, read)| Read { weight, ..read }),
            inbox: inbox.map(|(weight, inbox)| Inbox { weight, ..inbox }),
            join: plain(Kind::Join),
            create_room: plain(Kind::CreateRoom),
        };
        self.description.clear();
        // No run could meet a goal for an operation that it never does.
        let kinds = self.kinds();
        for gone in Kind::ALL.iter().filter(|kind| !kinds.contains(kind)) {
            self.slo.remove(gone.name());
        }
        Ok(())
    }
}

/// Returns the sum of the weights of the writes, or of the reads.
fn total(operations: &Operations, of_writes: bool) -> u32 {
    let kinds = Kind::ALL.iter().filter(|it| it.is_write() == of_writes);
    kinds.filter_map(|it| weight_of(operations, *it)).sum()
}
