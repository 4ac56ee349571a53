//! The bugs that the situations expose, each with the rule that it breaks. Figures and sections are
//! those of the extended Raft paper.

use serde::{Deserialize, Serialize};

/// A Raft bug. Results hold a `Bug<String>`, because a resumed run reads them from a file.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Bug<Text = &'static str> {
    #[serde(rename = "what")]
    pub(super) description: Text,
    pub(super) rule: Text,
}

impl Bug {
    pub(super) fn into_owned(self) -> Bug<String> {
        Bug {
            description: self.description.to_owned(),
            rule: self.rule.to_owned(),
        }
    }
}

pub(super) const READS_WITHOUT_QUORUM: Bug = Bug {
    description: "A leader serves a read without asking a majority.",
    rule: "§8: before it serves a read, a leader exchanges heartbeats with a majority.",
};
pub(super) const READS_EARLY: Bug = Bug {
    description: "A new leader reads before it has committed an entry of its own term.",
    rule: "§8: a new leader learns what is committed by committing a no-op.",
};
pub(super) const ACKS_WITHOUT_QUORUM: Bug = Bug {
    description: "A leader acknowledges a write before a majority has the entry.",
    rule: "Figure 2, Leaders: commit an index only if a majority of matchIndex reaches it, and respond after applying it.",
};
pub(super) const REFUSES_OPEN_WRITES: Bug = Bug {
    description: "A leader that steps down rejects its pending sends with 503.",
    rule: "§5.4.2: the next leader may commit these entries. Their outcome is unknown, so return 500.",
};
pub(super) const ANSWERS_BY_INDEX: Bug = Bug {
    description: "A client gets a response when its index is applied, although another entry is there now.",
    rule: "Figure 2, Leaders: respond after the client's own entry is applied. Compare its term.",
};
pub(super) const WRONG_CATCH_UP: Bug = Bug {
    description: "A follower that catches up skips or repeats entries, or installs a snapshot wrongly.",
    rule: "Figure 2, All Servers: apply each entry once, in order, up to commitIndex. Figure 13: a snapshot replaces the state.",
};
pub(super) const LOG_NOT_STORED: Bug = Bug {
    description: "Entries are not persisted, or only after the response.",
    rule: "Figure 2, State: the log is on stable storage before a replica responds.",
};
pub(super) const REPLAYS: Bug = Bug {
    description: "A restarted replica applies its log on top of a saved state.",
    rule: "Figure 2, State: lastApplied starts at 0, unless it was saved together with the state (§7).",
};
pub(super) const TERM_NOT_STORED: Bug = Bug {
    description: "currentTerm is not persisted.",
    rule: "Figure 2, State: currentTerm is on stable storage before a replica responds.",
};
pub(super) const VOTE_NOT_STORED: Bug = Bug {
    description: "votedFor is not persisted.",
    rule: "Figure 2, State: votedFor is on stable storage before a replica responds.",
};
pub(super) const VOTES_FOR_ANY_LOG: Bug = Bug {
    description: "A voter does not compare the logs.",
    rule: "Figure 2, RequestVote, 2: vote only for a log that is at least as up-to-date as your own.",
};
pub(super) const VOTES_BY_LENGTH: Bug = Bug {
    description: "A voter compares only the lengths of the logs.",
    rule: "Figure 2, RequestVote, 2: the terms of the last entries decide first, and then the lengths (§5.4.1).",
};
pub(super) const FEW_VOTES: Bug = Bug {
    description: "A candidate wins without a majority.",
    rule: "Figure 2, Candidates: a leader needs the votes of more than half of all replicas.",
};
pub(super) const OLD_VOTES: Bug = Bug {
    description: "A candidate counts a vote of an earlier term.",
    rule: "Figure 2, Candidates: each election has its own term and its own votes. Drop replies to earlier requests.",
};
pub(super) const STAYS_LEADER: Bug = Bug {
    description: "A leader sees a higher term in a reply, and does not step down.",
    rule: "Figure 2, All Servers: a higher term in any request or reply makes a replica a follower.",
};
pub(super) const ACCEPTS_OLD_TERM: Bug = Bug {
    description: "A follower accepts AppendEntries of an earlier term.",
    rule: "Figure 2, AppendEntries, 1: reject a term below currentTerm.",
};
pub(super) const NO_PREV_LOG_TERM: Bug = Bug {
    description: "A follower does not check prevLogTerm.",
    rule: "Figure 2, AppendEntries, 2: reject unless the entry at prevLogIndex has prevLogTerm.",
};
pub(super) const ALWAYS_TRUNCATES: Bug = Bug {
    description: "A follower truncates its log after prevLogIndex without a conflict, so a late message removes entries.",
    rule: "Figure 2, AppendEntries, 3: delete entries only from one that conflicts with a new entry.",
};
pub(super) const UNCAPPED_LEADER_COMMIT: Bug = Bug {
    description: "A follower does not cap leaderCommit, and applies stale entries of its own.",
    rule: "Figure 2, AppendEntries, 5: commitIndex is the minimum of leaderCommit and the last new entry's index.",
};
pub(super) const COMMITS_OLD_TERMS: Bug = Bug {
    description: "A leader commits an entry of an earlier term by counting replicas.",
    rule: "Figure 2, Leaders: commit an index only if its entry has currentTerm (Figure 8).",
};
pub(super) const WRONG_MATCH_INDEX: Bug = Bug {
    description: "A reply sets matchIndex to the current end of the leader's log.",
    rule: "Figure 2, State: matchIndex is known to be replicated. Take prevLogIndex plus the entries of that request.",
};
pub(super) const KEEPS_MATCH_INDEX: Bug = Bug {
    description: "A new leader keeps the matchIndex of its earlier term.",
    rule: "Figure 2, State: matchIndex starts at 0 after each election.",
};
pub(super) const OLD_REPLIES: Bug = Bug {
    description: "A leader counts a reply to AppendEntries of its earlier term.",
    rule: "Figure 2, State: matchIndex belongs to one term. Drop replies to requests of earlier terms.",
};
pub(super) const TAKES_OLD_TERM: Bug = Bug {
    description: "A replica takes the term of a reply because it is above that of the request.",
    rule: "Figure 2, All Servers: compare the term of a reply with currentTerm when the reply arrives.",
};
pub(super) const SNAPSHOT_NOT_STORED: Bug = Bug {
    description: "A follower does not persist an installed snapshot with its last index and term, or does not load it at a restart.",
    rule: "Figure 13, 5 and §7: a snapshot replaces entries, so it is on stable storage before they are discarded.",
};
pub(super) const INSIDE_SNAPSHOT: Bug = Bug {
    description: "A follower mishandles an AppendEntries that begins inside its snapshot.",
    rule: "§7: the entries of a snapshot are committed, so they match the leader's. Keep them and the entries after them, and \
           store the request's later entries before you reply with success.",
};
pub(super) const OLD_SNAPSHOT: Bug = Bug {
    description: "A follower installs a snapshot that is older than its own state, and drops later entries.",
    rule: "Figure 13, 6 and §7: keep the entries that follow a snapshot, and ignore one whose entries are already committed.",
};
pub(super) const VOTES_WITHOUT_SNAPSHOT: Bug = Bug {
    description: "A voter whose log ends at its snapshot treats the log as empty, or it never compares the logs.",
    rule: "§7: if no entry follows the snapshot, its last included index and term are those of the log.",
};
pub(super) const MATCH_AFTER_SNAPSHOT: Bug = Bug {
    description: "A leader sets matchIndex too high after it has sent a snapshot.",
    rule: "Figure 2, State and Figure 13: matchIndex is known to be replicated. Take lastIncludedIndex of that request.",
};
/// No script aims at this one. Any situation can show it.
pub(super) const APPLIES_DIFFERENTLY: Bug = Bug {
    description: "A message that was committed before the first fault appears at two positions. So the replicas may have \
           applied the same log differently, for example by skipping an entry.",
    rule: "Figure 2, All Servers: apply each entry once, in order, up to commitIndex.",
};
