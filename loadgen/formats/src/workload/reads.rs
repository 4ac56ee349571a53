//! Changes a workload's share of reads, for `--reads`.

use super::bounds::MAX_WEIGHT;
use super::{Arrival, Inbox, Kind, Operations, Read, ReadPage, Weight, Workload, weight_of};

/// The read operation of `write-heavy`, which is added to a workload without reads.
const DEFAULT_READ: Read = Read {
    weight: 1,
    page: ReadPage::Latest,
    limit: 20,
};

/// Why a workload cannot have a share of reads.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadShareError {
    #[error("a recording has its own operations")]
    Recording,
    #[error("it has no weighted operation mix")]
    NoWeights,
    #[error("it needs writes for its faults or deliveries")]
    NeedsWrites,
}

impl Workload {
    /// Scales the weights so that `share` of the drawn operations are reads. The proportions among
    /// the reads stay, and so do those among the writes.
    pub(crate) fn set_reads(&mut self, share: f64) -> Result<(), ReadShareError> {
        if matches!(self.arrival, Arrival::Trace { .. }) {
            return Err(ReadShareError::Recording);
        } else if !self.operations.sequence.is_empty() || self.operations == Operations::default() {
            return Err(ReadShareError::NoWeights);
        } else if share >= 1.0 && (self.measures_delivery() || !self.faults.is_empty()) {
            return Err(ReadShareError::NeedsWrites);
        }
        let mut old = self.operations.clone();
        let read_weight = total_weight(&old, |kind| !kind.is_write());
        let write_weight = total_weight(&old, Kind::is_write);
        if read_weight == 0 {
            old.read = Some(DEFAULT_READ);
        } else if write_weight == 0 {
            old.send = Some(Weight { weight: 1 });
        }
        let scaled = |kind| scaled_weight(&old, kind, share);
        let scaled_weight_only = |kind| scaled(kind).map(|weight| Weight { weight });
        let read = scaled(Kind::Read).zip(old.read);
        let inbox = scaled(Kind::Inbox).zip(old.inbox);
        self.operations = Operations {
            sequence: Vec::new(),
            send: scaled_weight_only(Kind::Send),
            read: read.map(|(weight, read)| Read { weight, ..read }),
            inbox: inbox.map(|(weight, inbox)| Inbox { weight, ..inbox }),
            join: scaled_weight_only(Kind::Join),
            create_room: scaled_weight_only(Kind::CreateRoom),
        };
        self.description.clear();
        // No run could meet an SLO for an operation that it never does.
        let kinds = self.kinds();
        for unused in Kind::ALL.iter().filter(|kind| !kinds.contains(kind)) {
            self.slo.remove(unused.name());
        }
        Ok(())
    }
}

/// Returns the new weight of `kind` if `read_share` of all operations are reads; `None` if the kind
/// does not occur.
fn scaled_weight(operations: &Operations, kind: Kind, read_share: f64) -> Option<u32> {
    let group_share = if kind.is_write() {
        1.0 - read_share
    } else {
        read_share
    };
    let is_in_group = |other: Kind| other.is_write() == kind.is_write();
    let group_weight = f64::from(total_weight(operations, is_in_group));
    let share_in_group = f64::from(weight_of(operations, kind)?) / group_weight;
    let weight = (group_share * share_in_group * f64::from(MAX_WEIGHT)).round() as u32;
    if group_share > 0.0 {
        Some(weight.max(1))
    } else {
        None
    }
}

/// Returns the sum of the weights of the selected kinds.
fn total_weight(operations: &Operations, is_selected: impl Fn(Kind) -> bool) -> u32 {
    let kinds = Kind::ALL.iter().filter(|kind| is_selected(**kind));
    kinds.filter_map(|kind| weight_of(operations, *kind)).sum()
}
