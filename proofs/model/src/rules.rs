//! The rules that must hold in every state.

use std::fmt;

/// A rule that must hold in every state. The first five are those of Figure 3 in the Raft paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// At most one leader is elected in a term.
    ElectionSafety,
    /// A leader never overwrites or deletes entries of its log; it only appends.
    LeaderAppendOnly,
    /// If two logs, in memory or on disk, have an entry with the same index and term, they are equal up to
    /// it.
    LogMatching,
    /// An entry that was committed in a term is in the logs of the leaders of all later terms.
    LeaderCompleteness,
    /// No two replicas commit different entries at the same index, and none commits what no leader has
    /// committed.
    StateMachineSafety,
    /// A replica votes once per term, even across crashes: its durable vote never changes within a term.
    OneVote,
    /// No message leaves before its term and the vote in it are durable. Pre-votes are exempt.
    DurableTerm,
    /// A follower acknowledges no entry before it is durable.
    DurableAcknowledgement,
    /// Committed entries are durable on a majority, and stay so.
    DurableCommit,
    /// A leader commits by counting only entries of its own term (§5.4.2).
    OwnTermCommit,
    /// A linearizable read sees all entries that were committed before the client asked.
    FreshRead,
    /// The core's own assertions hold.
    Assertions,
    /// A replica follows the members of its log, including the part that a checkpoint replaces. With log matching, an
    /// entry therefore has one configuration.
    OneConfiguration,
}

impl Rule {
    /// All rules.
    pub const ALL: &[Rule] = &[
        Rule::ElectionSafety,
        Rule::LeaderAppendOnly,
        Rule::LogMatching,
        Rule::LeaderCompleteness,
        Rule::StateMachineSafety,
        Rule::OneVote,
        Rule::DurableTerm,
        Rule::DurableAcknowledgement,
        Rule::DurableCommit,
        Rule::OwnTermCommit,
        Rule::FreshRead,
        Rule::Assertions,
        Rule::OneConfiguration,
    ];

    /// The name of the rule.
    pub fn name(self) -> &'static str {
        match self {
            Rule::ElectionSafety => "election safety",
            Rule::LeaderAppendOnly => "leader append-only",
            Rule::LogMatching => "log matching",
            Rule::LeaderCompleteness => "leader completeness",
            Rule::StateMachineSafety => "state machine safety",
            Rule::OneVote => "one vote a term",
            Rule::DurableTerm => "durable term before messages",
            Rule::DurableAcknowledgement => "durable before acknowledged",
            Rule::DurableCommit => "committed is durable on a majority",
            Rule::OwnTermCommit => "commit by own term's entries",
            Rule::FreshRead => "fresh linearizable reads",
            Rule::Assertions => "the core's own assertions",
            Rule::OneConfiguration => "one configuration at an index",
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
