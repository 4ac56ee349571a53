//! Spans of time, and their unions and gaps.

pub(crate) const SECOND_NS: u64 = 1_000_000_000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    pub(crate) start_ns: u64,
    pub(crate) end_ns: u64,
}

impl Span {
    pub(crate) fn ns(self) -> u64 {
        self.end_ns - self.start_ns
    }

    /// Returns the shortest span that contains both.
    pub(crate) fn hull(self, other: Span) -> Span {
        Span {
            start_ns: self.start_ns.min(other.start_ns),
            end_ns: self.end_ns.max(other.end_ns),
        }
    }

    /// Returns the parts around some `gaps`, which must be disjoint and lie within this span.
    pub(crate) fn without(self, mut gaps: Vec<Span>) -> Vec<Span> {
        gaps.sort_by_key(|gap| gap.start_ns);
        let mut parts = Vec::new();
        let mut rest = self;
        for gap in gaps {
            parts.push(Span {
                start_ns: rest.start_ns,
                end_ns: gap.start_ns,
            });
            rest.start_ns = gap.end_ns;
        }
        parts.push(rest);
        parts
    }
}

/// Returns the time that at least one of the spans covers, as disjoint spans in order.
pub(crate) fn union(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_by_key(|span| span.start_ns);
    spans.dedup_by(|next, merged| {
        let overlaps = next.start_ns <= merged.end_ns;
        if overlaps {
            *merged = merged.hull(*next);
        }
        overlaps
    });
    spans
}

pub(crate) fn total_ns(disjoint: &[Span]) -> u64 {
    disjoint.iter().map(|span| span.ns()).sum()
}

/// Whether a time is after the start of one of the spans, and not after its end. The spans must be
/// disjoint and in order.
pub(crate) fn covers(spans: &[Span], time_ns: u64) -> bool {
    let earlier = spans.partition_point(|span| span.end_ns < time_ns);
    spans
        .get(earlier)
        .is_some_and(|span| span.start_ns < time_ns)
}

pub(crate) fn seconds(ns: u64) -> f64 {
    ns as f64 / SECOND_NS as f64
}
