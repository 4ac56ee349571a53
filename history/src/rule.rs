//! The rules that a history must keep.

use strum::{Display, EnumString, IntoStaticStr, VariantArray};

/// A rule that a history must keep. Each variant describes how it is broken.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Rule {
    /// An acknowledged message is gone: the last read that had to show it does not, or it was dropped
    /// too early.
    Lost,
    /// A message appears at two seqs, or twice on one page.
    Duplicate,
    /// A seq is missing although a higher one exists.
    Gap,
    /// Two messages have the same seq or log index, or the order of seqs differs from that of log indexes.
    OrderConflict,
    /// A message is ordered before one that was acknowledged before it was sent.
    RealTimeOrder,
    /// A linearizable or lease read misses a message that was acknowledged before it began.
    StaleRead,
    /// A read shows a message that was sent after the read ended.
    FutureRead,
    /// A read shows an older state than an earlier read, although its consistency forbids that.
    BackwardsRead,
    /// A page is not a contiguous section of its room's messages.
    NotAPrefix,
    /// A read shows a message that was never sent there.
    Phantom,
    /// A read shows a message whose send failed.
    FailedAppeared,
    /// A page ends before its limit although its applied index covers further messages.
    PageShort,
    /// A page has more messages than were asked for.
    PageLong,
    /// An applied index is below what it must cover, or below what the answer shows.
    AppliedIndex,
    /// An inbox is not in log order, or shows messages outside its cursors.
    InboxOrder,
    /// An inbox skips a message.
    InboxMissing,
    /// Two replicas have different digests at one log index.
    Digest,
}

impl Rule {
    /// All rules.
    pub const ALL: [Rule; 17] = *Rule::VARIANTS.as_array().expect("the length is right");

    /// Returns the rule's name as a verdict spells it.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// What the rule demands, in one sentence.
    pub fn sentence(self) -> &'static str {
        match self {
            Rule::Lost => "An acknowledged message is never lost.",
            Rule::Duplicate => "One send adds one message at most.",
            Rule::Gap => "The seqs of a room count from 1 without gaps.",
            Rule::OrderConflict => {
                "Each seq of a room and each log index belongs to one message forever, and both have the same order."
            }
            Rule::RealTimeOrder => {
                "A message comes after all messages that were acknowledged before it was sent."
            }
            Rule::StaleRead => {
                "A linearizable read shows all messages that were acknowledged before it began."
            }
            Rule::FutureRead => "A read shows only messages that were sent before it ended.",
            Rule::BackwardsRead => {
                "A read shows no older state than an earlier linearizable read, or than an earlier response from the same process."
            }
            Rule::NotAPrefix => {
                "A page has the messages after the requested seq, in order and without gaps."
            }
            Rule::Phantom => "A room has only messages that were sent to it, with their texts.",
            Rule::FailedAppeared => {
                "A send that was rejected, for example with 503, never takes effect."
            }
            Rule::PageShort => "A page below its limit has all messages up to its applied index.",
            Rule::PageLong => "A page has at most as many messages as its limit.",
            Rule::AppliedIndex => {
                "A page's applied index is at least the index of each message that it shows or must show."
            }
            Rule::InboxOrder => "An inbox has the messages between its cursors, in log order.",
            Rule::InboxMissing => "An inbox has every message of the user's rooms.",
            Rule::Digest => "All replicas have the same state after the same log entry.",
        }
    }
}
