//! What the faults on the links between replicas have done.

/// What the proxies have done since the cluster was started, summed over all links. In namespaces,
/// the kernel counts the packets that a cut stops, and all other counts are zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct LinkCounts {
    /// Frames that replicas sent.
    pub frames: u64,
    /// Frames that were lost.
    pub lost: u64,
    /// Additional copies of frames.
    pub duplicated: u64,
    /// Frames that a later frame has overtaken.
    pub reordered: u64,
    /// Frames that a delay or its jitter held back.
    pub delayed: u64,
    /// Frames that waited until a throttled link had carried earlier ones. Some of them are also
    /// counted as delayed. With proxies that pass bytes: also pieces whose own bytes took 10 ms.
    pub throttled: u64,
    /// Frames that vanished in a cut link, including those on their way when the cut began. In
    /// namespaces: packets. With proxies that pass bytes: pieces that a cut has held back.
    pub dropped_by_cuts: u64,
    /// Connections that a cut has broken. In namespaces: packets answered with a reset, including
    /// those that would have opened a connection.
    pub broken: u64,
}

impl std::iter::Sum for LinkCounts {
    fn sum<I: Iterator<Item = Self>>(counts: I) -> Self {
        counts.fold(LinkCounts::default(), |sum, more| LinkCounts {
            frames: sum.frames + more.frames,
            lost: sum.lost + more.lost,
            duplicated: sum.duplicated + more.duplicated,
            reordered: sum.reordered + more.reordered,
            delayed: sum.delayed + more.delayed,
            throttled: sum.throttled + more.throttled,
            dropped_by_cuts: sum.dropped_by_cuts + more.dropped_by_cuts,
            broken: sum.broken + more.broken,
        })
    }
}
