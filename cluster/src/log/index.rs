//! A sparse index of the log, in memory.
//!
//! It holds the position of one entry for every [`SPACING_BYTES`] of the log. A reader starts there and reads on to the
//! wanted entry. The index takes 16 bytes for each 4 KiB of log, which is less than a byte for each message of 128
//! bytes. It finds only entries that are durable and not superseded.

use crate::raft::LogIndex;

/// The distance between two indexed entries, in bytes. To read one message, a reader reads about this
/// much.
pub(super) const SPACING_BYTES: u64 = 4 << 10;

/// What a reader needs to read a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SegmentId {
    pub(super) sequence: u64,
    pub(super) salt: u32,
}

/// The position of an entry in a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Anchor {
    pub(super) index: LogIndex,
    pub(super) offset: u32,
}

/// The index of one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SegmentIndex {
    pub(super) id: SegmentId,
    /// At least one anchor, in order of index and offset. The entries after an anchor follow each
    /// other in the log, up to the next break or the next segment.
    pub(super) anchors: Vec<Anchor>,
    /// Whether the first anchor superseded entries of earlier segments.
    pub(super) supersedes: bool,
    /// Indexes at which an entry superseded earlier ones of this segment.
    pub(super) breaks: Vec<LogIndex>,
    /// The end of the segment's durable batches.
    pub(super) end: u64,
}

/// Where to start reading for an entry.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReadStart {
    pub(super) segment: SegmentId,
    /// The offset of the record of entry `index`.
    pub(super) offset: u64,
    pub(super) index: LogIndex,
    /// The last entry that a sequential read from `offset` can reach.
    pub(super) until: LogIndex,
    /// The end of the segment's durable batches.
    pub(super) end: u64,
    /// See [`Index::epoch`].
    pub(super) epoch: u64,
}

/// A segment with which the log can begin, after the ones before it are removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Beginning {
    /// The segment's sequence number.
    pub(super) sequence: u64,
    /// The last entry that the log no longer has.
    pub base: LogIndex,
}

/// The index of the whole log.
#[derive(Debug)]
pub(super) struct Index {
    /// The sequence number of the log's first segment; 0 if the first segment has not changed since the log was opened.
    pub(super) oldest: u64,
    base: LogIndex,
    last: LogIndex,
    /// The last entry that can be found. Later ones are about to be superseded.
    limit: LogIndex,
    /// Counts how often entries were superseded. Entries found at different epochs may not belong to
    /// the same log.
    epoch: u64,
    segments: Vec<SegmentIndex>,
}

impl Index {
    /// The index of an empty log whose first entry will follow `base`.
    pub(super) fn new(base: LogIndex) -> Self {
        Index {
            oldest: 0,
            base,
            last: base,
            limit: base,
            epoch: 0,
            segments: Vec::new(),
        }
    }

    /// Returns where to start reading for entry `index`; none if the log does not hold that entry.
    pub(super) fn find(&self, index: LogIndex) -> Option<ReadStart> {
        if index <= self.base || index > self.limit {
            return None;
        }
        let after = self
            .segments
            .partition_point(|segment| segment.anchors[0].index <= index);
        let segment = &self.segments[after.checked_sub(1)?];
        let anchor = segment
            .anchors
            .partition_point(|anchor| anchor.index <= index)
            - 1;
        let anchor = segment.anchors[anchor];
        let next_break = segment.breaks.partition_point(|at| *at <= index);
        let bounds = [
            segment.breaks.get(next_break).copied(),
            self.segments.get(after).map(|next| next.anchors[0].index),
        ];
        let until = bounds
            .into_iter()
            .flatten()
            .fold(self.limit, |until, first| until.min(first - 1));
        Some(ReadStart {
            segment: segment.id,
            offset: u64::from(anchor.offset),
            index: anchor.index,
            until,
            end: segment.end,
            epoch: self.epoch,
        })
    }

    /// The first index of a suffix of the log that takes at most `bytes`.
    pub(super) fn newest(&self, bytes: u64) -> Option<LogIndex> {
        let mut first = None;
        let mut later = 0;
        for segment in self.segments.iter().rev() {
            let fits = segment
                .anchors
                .partition_point(|anchor| later + segment.end - u64::from(anchor.offset) > bytes);
            first = segment
                .anchors
                .get(fits)
                .map(|anchor| anchor.index)
                .or(first);
            if fits > 0 {
                break;
            }
            later += segment.end - u64::from(segment.anchors[0].offset);
        }
        first
    }

    /// The bytes of the segments that the log can remove if it begins with entry `later` instead of entry `earlier`.
    pub(super) fn bytes_between(&self, earlier: LogIndex, later: LogIndex) -> u64 {
        let position = |index| {
            let begins_before = |segment: &SegmentIndex| segment.anchors[0].index <= index;
            self.segments
                .partition_point(begins_before)
                .saturating_sub(1)
        };
        let segments = self.segments.iter().take(position(later));
        segments
            .skip(position(earlier))
            .map(|segment| segment.end)
            .sum()
    }

    /// Hides the entries after `index`, because they are about to be superseded.
    pub(super) fn hide_after(&mut self, index: LogIndex) {
        if index < self.limit {
            self.limit = index;
            self.epoch += 1;
        }
    }

    /// Adds the staged entries, whose batch has become durable and ends at `end`.
    pub(super) fn publish(&mut self, stage: &mut Stage, end: u64) {
        for Staged { anchor, supersedes } in stage.anchors.drain(..) {
            if supersedes {
                self.forget_from(anchor.index);
            }
            match self.segments.last_mut() {
                Some(segment) if segment.id == stage.segment => {
                    segment.anchors.push(anchor);
                    if supersedes {
                        segment.breaks.push(anchor.index);
                    }
                }
                _ => self.segments.push(SegmentIndex {
                    id: stage.segment,
                    anchors: vec![anchor],
                    supersedes,
                    breaks: Vec::new(),
                    end,
                }),
            }
        }
        if let Some(segment) = self.segments.last_mut()
            && segment.id == stage.segment
        {
            segment.end = end;
        }
        self.last = stage.last;
        self.limit = self.last;
    }

    /// The newest segment with which the log can begin so that it still has entry `first`.
    ///
    /// ⚠ The segment's first entry must be the one that its header announces: otherwise the segment would supersede
    /// entries that the log no longer has.
    pub(super) fn beginning(&self, first: LogIndex) -> Option<Beginning> {
        let until = self
            .segments
            .partition_point(|segment| segment.anchors[0].index <= first);
        let mut earlier = self.segments[..until].iter().rev();
        let segment = earlier.find(|segment| !segment.supersedes)?;
        Some(Beginning {
            sequence: segment.id.sequence,
            base: segment.anchors[0].index - 1,
        })
    }

    /// Forgets the entries before a segment.
    pub(super) fn begin_with(&mut self, beginning: Beginning) {
        let kept = self
            .segments
            .partition_point(|segment| segment.id.sequence < beginning.sequence);
        self.segments.drain(..kept);
        self.base = beginning.base;
        self.oldest = beginning.sequence;
    }

    /// The last entry that can be found.
    pub(super) fn last_found(&self) -> LogIndex {
        self.limit
    }

    /// The index of a segment; none if the log needs none of its entries.
    pub(super) fn segment(&self, id: SegmentId) -> Option<&SegmentIndex> {
        let later = self.segments.iter().rev();
        later
            .take_while(|segment| segment.id.sequence >= id.sequence)
            .find(|segment| segment.id == id)
    }

    /// Adds a whole segment, whose lowest entry is `lowest`. The last entry is now `last`.
    pub(super) fn join(
        &mut self,
        segment: Option<SegmentIndex>,
        lowest: Option<LogIndex>,
        last: LogIndex,
    ) {
        if let Some(lowest) = lowest {
            self.forget_from(lowest);
        }
        self.segments.extend(segment);
        self.last = last;
        self.limit = last;
    }

    fn forget_from(&mut self, index: LogIndex) {
        while let Some(segment) = self.segments.last_mut() {
            let kept = segment
                .anchors
                .partition_point(|anchor| anchor.index < index);
            segment.anchors.truncate(kept);
            let kept_breaks = segment.breaks.partition_point(|at| *at < index);
            segment.breaks.truncate(kept_breaks);
            if kept > 0 {
                break;
            }
            self.segments.pop();
        }
        self.epoch += 1;
    }
}

#[derive(Clone, Copy, Debug)]
struct Staged {
    anchor: Anchor,
    supersedes: bool,
}

/// Collects the positions of a batch's entries until the batch is durable.
#[derive(Debug)]
pub(super) struct Stage {
    segment: SegmentId,
    last: LogIndex,
    /// The offset of the last anchor in this segment.
    anchored: Option<u64>,
    anchors: Vec<Staged>,
}

impl Stage {
    /// An empty stage for the entries after `last`, which go into `segment`.
    pub(super) fn new(segment: SegmentId, last: LogIndex) -> Self {
        Stage {
            segment,
            last,
            anchored: None,
            anchors: Vec::new(),
        }
    }

    /// Continues after the entry `last`.
    pub(super) fn skip_to(&mut self, last: LogIndex) {
        self.last = last;
    }

    /// Continues in the next segment. All earlier entries must be published.
    pub(super) fn next_segment(&mut self, segment: SegmentId) {
        self.segment = segment;
        self.anchored = None;
    }

    /// Adds entry `index`, whose record begins at `offset`.
    pub(super) fn entry(&mut self, index: LogIndex, offset: u64) {
        let supersedes = index <= self.last;
        let near = self
            .anchored
            .is_some_and(|anchored| offset - anchored < SPACING_BYTES);
        if supersedes || !near {
            self.anchored = Some(offset);
            let offset = u32::try_from(offset).expect("a segment is below 4 GiB");
            let anchor = Anchor { index, offset };
            self.anchors.push(Staged { anchor, supersedes });
        }
        self.last = index;
    }
}
