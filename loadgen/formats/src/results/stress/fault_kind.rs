//! The kinds of faults that stress runs inject, with their durations and their events.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantArray, VariantNames};

use crate::results::EventKind;
use crate::workload::UnknownName;

/// A kind of fault, as `--faults` names it.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(
    serialize_all = "kebab-case",
    parse_err_ty = UnknownName,
    parse_err_fn = UnknownName::among::<FaultKind>
)]
pub enum FaultKind {
    /// Replicas are killed with SIGKILL, and restarted later.
    Kill,
    /// Replicas are paused with SIGSTOP for longer than a lease and an election timeout.
    Pause,
    /// Replicas are ended with SIGTERM, and restarted at once.
    Restart,
    /// The network between replicas is partitioned.
    Partition,
    /// Frames between replicas arrive late.
    Delay,
    /// Links have little bandwidth.
    Throttle,
    /// Frames are lost.
    Loss,
    /// Frames arrive twice.
    Duplicate,
    /// Frames overtake others.
    Reorder,
    /// Disks are full.
    DiskFull,
    /// Replicas are removed from the cluster, and join it again.
    Members,
}

impl FaultKind {
    /// All kinds, in the order in which they are listed for the user.
    pub const ALL: [FaultKind; 11] = *<Self as VariantArray>::VARIANTS
        .as_array()
        .expect("the length is the number of kinds");

    /// Returns the name that `--faults` takes.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the event that ends such a fault.
    pub fn end(self) -> EventKind {
        match self {
            FaultKind::Kill | FaultKind::Restart => EventKind::Start,
            FaultKind::Pause => EventKind::Resume,
            FaultKind::DiskFull => EventKind::Free,
            FaultKind::Members => EventKind::Join,
            _ => EventKind::Mend,
        }
    }

    /// Whether the fault hits links instead of replicas.
    pub fn is_of_links(self) -> bool {
        self.end() == EventKind::Mend
    }

    /// Returns the shortest and the longest duration of such a fault. A pause lasts longer than the
    /// default election timeout (0.6 to 1.2 s) and the lease, which is shorter. A replica notices a
    /// full disk only after it has used up the segments that it had allocated before.
    pub fn lengths(self) -> (Duration, Duration) {
        let (shortest_ms, longest_ms) = match self {
            FaultKind::Kill => (800, 4_000),
            FaultKind::Pause => (1_500, 4_000),
            FaultKind::Restart => (1_000, 1_000),
            FaultKind::DiskFull => (5_000, 8_000),
            _ => (1_500, 6_000),
        };
        (
            Duration::from_millis(shortest_ms),
            Duration::from_millis(longest_ms),
        )
    }

    /// Returns the event that begins such a fault. It has the same name.
    pub fn begin(self) -> EventKind {
        match self {
            FaultKind::Kill => EventKind::Kill,
            FaultKind::Pause => EventKind::Pause,
            FaultKind::Restart => EventKind::Restart,
            FaultKind::Partition => EventKind::Partition,
            FaultKind::Delay => EventKind::Delay,
            FaultKind::Throttle => EventKind::Throttle,
            FaultKind::Loss => EventKind::Loss,
            FaultKind::Duplicate => EventKind::Duplicate,
            FaultKind::Reorder => EventKind::Reorder,
            FaultKind::DiskFull => EventKind::DiskFull,
            FaultKind::Members => EventKind::Members,
        }
    }
}
