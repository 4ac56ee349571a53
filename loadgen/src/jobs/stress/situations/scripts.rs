//! The situations. Each is a script for a fresh cluster, to be read beside the extended Raft paper.
//!
//! A script only brings a situation about. It asserts nothing about the program: the check of the history judges the answers.
//! `../course.rs` has the five that an ordinary run has too, and `stage.rs` has the verbs. After a script, the stage repairs everything and reads all messages.

use futures_util::future::LocalBoxFuture;
use telegraft_cluster::local::Hold;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::stress::Situation;
use telegraft_history::USUAL_CAUSE;

use super::mistakes::{self as m, Mistake};
use super::stage::{IdleCluster, MANY, Miss, Played, UNCOMMITTED, require};
use crate::jobs::stress::course::Verbs as _;

/// A situation, and how to bring it about.
#[derive(Debug)]
pub(in crate::jobs::stress) struct Script {
    pub(super) name: &'static str,
    pub(super) text: &'static str,
    /// The fewest replicas that it needs.
    pub(super) replicas: usize,
    pub(super) exposes: &'static [Mistake],
    pub(super) play: fn(&mut IdleCluster) -> LocalBoxFuture<'_, Played>,
}

/// The simple situations come first, because a basic mistake shows in many later ones too.
pub(in crate::jobs::stress) static ALL: [Script; 19] = [
    Script {
        name: "isolated-leader",
        text: Situation::IsolatedLeader.text(),
        replicas: 3,
        exposes: &[m::READS_ALONE, m::FEW_COPIES, m::REFUSES_OPEN_WRITES],
        play: |s| Box::pin(s.play(Situation::IsolatedLeader)),
    },
    Script {
        name: "paused-leader",
        text: Situation::PausedLeader.text(),
        replicas: 3,
        exposes: &[m::READS_ALONE],
        play: |s| Box::pin(s.play(Situation::PausedLeader)),
    },
    Script {
        name: "killed-leader",
        text: Situation::KilledLeader.text(),
        replicas: 3,
        exposes: &[m::FEW_COPIES, m::READS_EARLY],
        play: |s| Box::pin(s.play(Situation::KilledLeader)),
    },
    Script {
        name: "killed-cluster",
        text: Situation::KilledCluster.text(),
        replicas: 1,
        exposes: &[m::LOG_NOT_STORED, m::REPLAYS],
        play: |s| Box::pin(s.play(Situation::KilledCluster)),
    },
    Script {
        name: "outdated-candidate",
        text: "a follower misses entries, and then asks for votes",
        replicas: 3,
        exposes: &[m::VOTES_FOR_ANY_LOG, m::FEW_VOTES],
        play: |s| Box::pin(outdated_candidate(s)),
    },
    Script {
        name: "lagging-follower",
        text: Situation::LaggingFollower.text(),
        replicas: 3,
        exposes: &[m::WRONG_CATCH_UP, m::VOTES_FOR_ANY_LOG],
        play: |s| Box::pin(s.play(Situation::LaggingFollower)),
    },
    Script {
        name: "old-leader",
        text: "the old leader returns to one follower only",
        replicas: 3,
        exposes: &[m::VOTES_BY_LENGTH, m::STAYS_LEADER, m::ACCEPTS_OLD_TERM],
        play: |s| Box::pin(old_leader(s, Restart::No)),
    },
    Script {
        name: "old-leader-restart",
        text: "the old leader returns to a restarted follower",
        replicas: 3,
        exposes: &[
            m::TERM_NOT_STORED,
            m::VOTES_BY_LENGTH,
            m::STAYS_LEADER,
            m::ACCEPTS_OLD_TERM,
        ],
        play: |s| Box::pin(old_leader(s, Restart::Yes)),
    },
    Script {
        name: "open-writes",
        text: "a cut-off leader with open writes is healed",
        replicas: 3,
        exposes: &[m::ANSWERS_BY_INDEX],
        play: |s| Box::pin(open_writes(s)),
    },
    Script {
        name: "two-elections",
        text: "the old leader misses two elections, and leads again",
        replicas: 3,
        exposes: &[m::NO_PREV_LOG_TERM, m::NO_MINIMUM],
        play: |s| Box::pin(two_elections(s, Restart::No)),
    },
    Script {
        name: "two-elections-restart",
        text: "it misses two elections, restarts, and leads again",
        replicas: 3,
        exposes: &[m::NO_MINIMUM, m::NO_PREV_LOG_TERM],
        play: |s| Box::pin(two_elections(s, Restart::Yes)),
    },
    Script {
        name: "read-at-election",
        text: "a leader is read at the moment of its election",
        replicas: 3,
        exposes: &[m::READS_EARLY],
        play: |s| Box::pin(read_at_election(s)),
    },
    Script {
        name: "first-ack",
        text: "the leader dies at its first acknowledgement",
        replicas: 3,
        exposes: &[m::WRONG_MATCH_INDEX, m::FEW_COPIES],
        play: |s| Box::pin(first_ack(s)),
    },
    Script {
        name: "voter-restarts",
        text: "a voter restarts between two candidates of a term",
        replicas: 3,
        exposes: &[m::VOTE_NOT_STORED, m::TERM_NOT_STORED],
        play: |s| Box::pin(voter_restarts(s)),
    },
    Script {
        name: "figure-8",
        text: "old entries reach a majority, and are overwritten",
        replicas: 3,
        exposes: &[m::COMMITS_OLD_TERMS],
        play: |s| Box::pin(figure_8(s)),
    },
    Script {
        name: "late-entries",
        text: "an AppendEntries arrives after later ones",
        replicas: 3,
        exposes: &[m::ALWAYS_TRUNCATES],
        play: |s| Box::pin(late_entries(s)),
    },
    Script {
        name: "late-vote",
        text: "a vote arrives in a later term",
        replicas: 3,
        exposes: &[m::OLD_VOTES],
        play: |s| Box::pin(late_vote(s)),
    },
    Script {
        name: "leads-twice",
        text: "one replica leads twice, with another log",
        replicas: 5,
        exposes: &[m::KEEPS_MATCH_INDEX, m::FEW_COPIES],
        play: |s| Box::pin(leads_twice(s, Reply::InTime)),
    },
    Script {
        name: "late-reply",
        text: "it leads twice, and gets a reply of its first term",
        replicas: 5,
        exposes: &[m::OLD_REPLIES, m::KEEPS_MATCH_INDEX],
        play: |s| Box::pin(leads_twice(s, Reply::Late)),
    },
];

#[derive(PartialEq)]
enum Restart {
    No,
    Yes,
}

#[derive(PartialEq)]
enum Reply {
    InTime,
    Late,
}

/// §5.4.1. The voter keeps hearing from the leader, so the outdated replica is the only candidate.
async fn outdated_candidate(s: &mut IdleCluster) -> Played {
    let [leader, voter, outdated] = s.begin().await?;
    let term = s.seen.term(leader);
    s.link_only(&[leader, voter])?;
    s.send(leader, 3).await?;
    s.link_star(voter, &[leader, outdated])?;
    // With pre-vote, the voter's term stays.
    s.within(s.pace.elections(3), |now| now.term(voter) > term)
        .await?;
    s.link_only(&[voter, outdated])?;
    s.serve(&[voter, outdated]).await.map(drop)
}

/// §5.1 and §5.4.1. The old leader has the longer log, but the follower has a committed entry of a later term.
async fn old_leader(s: &mut IdleCluster, restart: Restart) -> Played {
    let [old, a, b] = s.begin().await?;
    s.link_only(&[a, b])?;
    s.open_writes(old, UNCOMMITTED).await?;
    // The follower must not hear of the commit, because some programs stop rather than overwrite an applied entry.
    s.slow(a, b)?;
    let new = s.elect(&[a, b]).await?;
    s.send(new, 1).await?;
    s.link_only(&[])?;
    let follower = if new == a { b } else { a };
    if restart == Restart::Yes {
        s.kill(&[follower]).await?;
    }
    s.link_only(&[old, follower])?;
    if restart == Restart::Yes {
        s.start(&[follower]).await?;
    }
    s.serve(&[old, follower]).await.map(drop)
}

/// Other messages are committed at the indexes for which the old leader's clients wait.
async fn open_writes(s: &mut IdleCluster) -> Played {
    let [old, a, b] = s.begin().await?;
    s.link_only(&[a, b])?;
    s.open_writes(old, 10).await?;
    let new = s.serve(&[a, b]).await?;
    s.send(new, 10).await?;
    s.link_only(&[old, a, b])?;
    s.steady(&[old, a, b]).await.map(drop)
}

/// §5.3. After the second election, nextIndex points into the old leader's uncommitted entries. After a restart, it may be
/// repaired from the start of the log, while leaderCommit is far ahead.
async fn two_elections(s: &mut IdleCluster, restart: Restart) -> Played {
    let [old, a, b] = s.begin().await?;
    s.send(old, MANY).await?;
    s.link_only(&[a, b])?;
    s.open_writes(old, UNCOMMITTED).await?;
    let second = s.serve(&[a, b]).await?;
    s.send(second, 5).await?;
    s.kill(&[second]).await?;
    s.start(&[second]).await?;
    let third = s.serve(&[a, b]).await?;
    if restart == Restart::Yes {
        s.kill(&[old]).await?;
        s.start(&[old]).await?;
    }
    s.promote(old, third).await
}

/// §8. The next leader has an acknowledged entry, and does not know that it is committed.
async fn read_at_election(s: &mut IdleCluster) -> Played {
    let [old, next, outdated] = s.begin().await?;
    s.link_only(&[old, next])?;
    s.slow(old, next)?;
    s.send(old, 1).await?;
    s.link_only(&[next, outdated])?;
    s.slow(next, outdated)?;
    s.kill(&[old]).await?;
    s.look().await?;
    let is_unaware = s.seen.applied(next) < s.seen.last(next);
    require(is_unaware, "the follower learned of the commit")?;
    s.serve(&[next, outdated]).await.map(drop)
}

/// Replies to earlier requests arrive while the newest entries are still on their way.
async fn first_ack(s: &mut IdleCluster) -> Played {
    let [old, a, b] = s.begin().await?;
    s.slow(old, a)?;
    s.slow(old, b)?;
    s.linger(s.pace.round_trips(1)).await?;
    s.send_until_acknowledged(old).await?;
    s.link_only(&[a, b])?;
    s.kill(&[old]).await?;
    s.serve(&[a, b]).await.map(drop)
}

/// Elects `a` or `b`, and cuts all links before the voter gets an entry. Returns the leader and the voter.
async fn elect_in_vain(s: &mut IdleCluster, a: NodeId, b: NodeId) -> Played<(NodeId, NodeId)> {
    let end = s.seen.last(a);
    s.link_only(&[a, b])?;
    s.slow(a, b)?;
    let leader = s.elect(&[a, b]).await?;
    s.link_only(&[])?;
    s.look().await?;
    let voter = if leader == a { b } else { a };
    require(
        s.seen.last(voter) == end,
        "the voter got the new leader's entry",
    )?;
    Ok((leader, voter))
}

/// §5.2. The rival has slept through an election, and asks the same voter in the same term.
async fn voter_restarts(s: &mut IdleCluster) -> Played {
    let [rival, a, b] = s.begin().await?;
    s.kill(&[rival]).await?;
    let (first, voter) = elect_in_vain(s, a, b).await?;
    let term = s.seen.term(first);
    // If both win, their logs then have different entries of one term.
    s.offer_writes(first, UNCOMMITTED).await?;
    s.kill(&[voter]).await?;
    // The rival waits just before that term until its timer has run out. So it stands before the restarted voter does.
    s.stall(rival, voter)?;
    s.start(&[rival]).await?;
    s.within(s.pace.elections(10), |now| now.term(rival) + 1 >= term)
        .await?;
    require(
        s.seen.term(rival) < term,
        "the rival started an election too soon",
    )?;
    s.pause(rival).await?;
    s.linger(s.pace.elections(3) / 2).await?;
    s.start(&[voter]).await?;
    s.link_only(&[rival, voter])?;
    s.resume(rival).await?;
    s.until("the rival starts an election", |now| {
        now.term(rival) >= term
    })
    .await?;
    let is_same_term = s.seen.term(rival) == term && s.seen.term(voter) <= term;
    require(is_same_term, "the second election had a later term")?;
    s.serve(&[rival, voter]).await?;
    s.link_only(&[first, voter])?;
    s.serve(&[first, voter]).await.map(drop)
}

/// Figure 8, with three replicas. `s1` and `s5` have the roles that they have there.
async fn figure_8(s: &mut IdleCluster) -> Played {
    let first = s.elect(&s.all()).await?;
    s.linger(s.pace.round_trips(1)).await?;
    // If a leader appends an entry at its election, only many old entries can arrive before that one.
    let count = if s.seen.last(first) > 0 { MANY } else { 3 };
    let [s1, a, b] = s.begin().await?;
    let start = s.seen.last(s1);
    // (a) S1 has entries that nobody else has. The others wait, so that they elect nobody meanwhile.
    s.link_only(&[])?;
    s.open_writes(s1, count).await?;
    // (b) S5 is elected, and has another entry at the first of these indexes.
    let (s5, voter) = elect_in_vain(s, a, b).await?;
    if s.seen.last(s5) == start {
        s.open_writes(s5, 1).await?;
    }
    // (c) S1 is elected again. Its first old entries reach a majority, but no entry of its new term does.
    let end = s.seen.last(s1);
    s.link_only(&[s1, voter])?;
    s.slow(s1, voter)?;
    let has_arrived = s.within(s.patience, |now| now.last(voter) > start);
    if !has_arrived.await? {
        require(
            s.seen.leader(&[s1, voter]) == Some(s1),
            "S1 was not elected again",
        )?;
        return Err(Miss::Design(
            "the leader did not send its old entries in time; it may wait for a new entry"
                .to_owned(),
        ));
    }
    s.mute(s1, voter)?;
    let has_committed = s
        .within(s.pace.round_trips(3), |now| now.applied(s1) > start)
        .await?;
    if s.seen.last(voter) > end {
        let old = end.saturating_sub(start);
        return Err(Miss::Design(format!(
            "the leader sent all {old} old entries together with one of its own term"
        )));
    }
    s.linger(s.pace.delay()).await?;
    let has_told_nobody = has_committed && !s.has_acknowledged();
    // (d) S5 is elected again, and overwrites them.
    s.link_only(&[s5, voter])?;
    let leader = s.serve(&[s5, voter]).await?;
    if !has_told_nobody {
        return Ok(());
    }
    // Only the state of S1 shows its commit. It may also refuse to give up what it has applied.
    s.promote(s1, leader).await.map_err(|miss| match miss {
        Miss::Timeout(_) => Miss::Failure(format!(
            "{s1} applied entries that were then overwritten, and did not recover\n  {USUAL_CAUSE} {} {}",
            m::COMMITS_OLD_TERMS.what,
            m::COMMITS_OLD_TERMS.rule
        )),
        other => other,
    })
}

/// §5.3. Only the follower has the last acknowledged entries when an old AppendEntries reaches it.
async fn late_entries(s: &mut IdleCluster) -> Played {
    let [old, follower, outdated] = s.begin().await?;
    let (term, start) = (s.seen.term(old), s.seen.last(old));
    s.hold(old, follower, Hold::Wanted);
    s.open_writes(old, 1).await?;
    s.held(old, follower).await?;
    // A program with one connection must dial again before the follower times out. So every second try waits for no other one.
    let is_overtaken = s.within(s.pace.round_trips(s.nth_try % 2), |now| {
        now.last(follower) > start
    });
    if !is_overtaken.await? {
        s.hold(old, follower, Hold::Detached);
    }
    s.until("later entries overtake the held message", |now| {
        now.last(follower) > start || now.term(follower) > term
    })
    .await?;
    s.link_only(&[old, follower])?;
    s.send(old, 3).await?;
    s.slow(old, follower)?;
    s.send(old, 1).await?;
    s.link_only(&[])?;
    s.look().await?;
    require(s.seen.term(follower) == term, "the follower timed out")?;
    s.hold(old, follower, Hold::Released);
    s.linger(s.pace.round_trips(1)).await?;
    s.link_only(&[follower, outdated])?;
    s.serve(&[follower, outdated]).await.map(drop)
}

/// §5.2. A vote is held back. The others commit entries, and the candidate gets the vote in a later election.
async fn late_vote(s: &mut IdleCluster) -> Played {
    let [old, candidate, voter] = s.begin().await?;
    let first_term = s.seen.term(old);
    // The voter keeps hearing from the leader. So it does not stand itself, and its next message to the candidate is its vote.
    s.link_star(voter, &[old, candidate])?;
    s.slow(candidate, voter)?;
    let stands = s.within(s.pace.elections(4), |now| now.term(candidate) > first_term);
    let has_pre_vote = || {
        Miss::Design("a candidate that is cut off begins no new term, as with pre-vote".to_owned())
    };
    stands.await?.then_some(()).ok_or_else(has_pre_vote)?;
    require(
        s.seen.term(voter) == first_term,
        "the vote came before it could be held",
    )?;
    s.hold(voter, candidate, Hold::Wanted);
    if !s
        .within(s.pace.elections(2), |now| now.term(voter) > first_term)
        .await?
    {
        return Err(Miss::Design(
            "a voter ignores candidates while it hears from its leader".to_owned(),
        ));
    }
    s.held(voter, candidate).await?;
    let term = s.seen.term(voter);
    s.link_only(&[old, voter])?;
    let leader = s.serve(&[old, voter]).await?;
    let stands_again = s.within(s.pace.elections(3), |now| now.term(candidate) > term);
    stands_again.await?.then_some(()).ok_or_else(has_pre_vote)?;
    s.until("the candidate passes the leader's term", |now| {
        now.term(candidate) > now.term(leader)
    })
    .await?;
    s.hold(voter, candidate, Hold::Released);
    s.within(s.pace.round_trips(1), |now| now.leads(candidate))
        .await?;
    s.link_only(&[candidate, voter])?;
    s.serve(&[candidate, voter]).await.map(drop)
}

/// §5.3. The witness had entries of the first term at indexes that the leader uses again. If it still counts, two of five
/// replicas commit an entry.
async fn leads_twice(s: &mut IdleCluster, reply: Reply) -> Played {
    let [twice, witness, c, d, e] = s.begin().await?;
    s.link_only(&[twice, witness])?;
    s.open_writes(twice, UNCOMMITTED).await?;
    let end = s.seen.last(twice);
    s.until_led(twice, "the witness has the entries", |now| {
        now.last(witness) >= end
    })
    .await?;
    if reply == Reply::Late {
        s.hold(witness, twice, Hold::Wanted);
        s.held(witness, twice).await?;
    } else {
        s.linger(s.pace.round_trips(1)).await?;
    }
    // The other three elect a leader, which replaces these entries.
    s.link_only(&[c, d, e])?;
    s.serve(&[c, d, e]).await?;
    s.link_only(&[twice, c, d, e])?;
    let between = s.steady(&[twice, c, d, e]).await?;
    let (near, far) = match between {
        _ if between == c => (d, e),
        _ if between == d => (c, e),
        _ => (c, d),
    };
    if between != twice {
        // One more entry makes sure that the first leader wins.
        let start = s.seen.last(twice);
        s.link_only(&[between, twice])?;
        s.open_writes(between, 1).await?;
        s.until_led(between, "the first leader has one more entry", |now| {
            now.last(twice) > start
        })
        .await?;
    }
    s.link_star(twice, &[near, far])?;
    s.serve(&[twice]).await?;
    require(s.seen.last(twice) < end, "the new log grew too long")?;
    s.link_only(&[twice, near])?;
    if reply == Reply::Late {
        s.hold(witness, twice, Hold::Released);
    }
    s.open_writes(twice, 1).await?;
    let written = s.seen.last(twice);
    s.within(s.pace.elections(1), |now| now.applied(twice) >= written)
        .await?;
    // The other three lack that entry, and elect a leader.
    let rest = s.without(&[twice, near]);
    s.link_only(&rest)?;
    s.serve(&rest).await.map(drop)
}
