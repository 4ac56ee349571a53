//! The situations. Each is a script for a fresh cluster, to be read beside the extended Raft paper.
//!
//! A script only brings a situation about. It asserts nothing about the program: the check of the history judges the answers.
//! `../sequence.rs` has the five that an ordinary run has too, and `harness.rs` has the actions. After a script, the
//! harness repairs everything and reads all messages.

use futures_util::future::LocalBoxFuture;
use telegraft_cluster::local::Hold;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::stress::Situation;
use telegraft_history::USUAL_CAUSE;

use super::harness::{Harness, MANY, Miss, Played, UNCOMMITTED, require};
use super::mistakes::{self as m, Mistake};
use super::seen::Seen;
use crate::jobs::stress::sequence::Actions as _;

/// A situation, and how to bring it about.
#[derive(Debug)]
pub(in crate::jobs::stress) struct Script {
    pub(super) name: &'static str,
    pub(super) text: &'static str,
    /// The fewest replicas that it needs.
    pub(super) replicas: usize,
    pub(super) exposes: &'static [Mistake],
    pub(super) play: fn(&mut Harness) -> LocalBoxFuture<'_, Played>,
}

impl Script {
    /// Whether it cannot be reached without cutting or delaying links.
    pub(super) fn needs_proxies(&self) -> bool {
        !["killed-leader", "killed-cluster"].contains(&self.name)
    }
}

/// Returns what the situation of this name aims at, but no status shows. ⚠ Its text must not claim that, because a program may lack it.
pub(super) fn unseen(name: &str) -> Option<&'static str> {
    name.starts_with("snapshot-").then_some("snapshot")
}

/// The mistakes that the return of an old leader exposes. The first needs a restart.
const OLD_LEADER: &[Mistake] = &[
    m::TERM_NOT_STORED,
    m::VOTES_BY_LENGTH,
    m::STAYS_LEADER,
    m::ACCEPTS_OLD_TERM,
    m::NO_PREV_LOG_TERM,
    m::ANSWERS_BY_INDEX,
];

/// The simple situations come first, because a basic mistake shows in many later ones too.
pub(in crate::jobs::stress) static ALL: [Script; 25] = [
    Script {
        name: "isolated-leader",
        text: Situation::IsolatedLeader.text(),
        replicas: 3,
        exposes: &[
            m::READS_ALONE,
            m::FEW_COPIES,
            m::ANSWERS_BY_INDEX,
            m::STAYS_LEADER,
            m::REFUSES_OPEN_WRITES,
        ],
        play: |h| Box::pin(h.play(Situation::IsolatedLeader)),
    },
    Script {
        name: "paused-leader",
        text: Situation::PausedLeader.text(),
        replicas: 3,
        exposes: &[m::READS_ALONE],
        play: |h| Box::pin(h.play(Situation::PausedLeader)),
    },
    Script {
        name: "outdated-candidate",
        text: "a follower misses entries, and then asks for votes",
        replicas: 3,
        exposes: &[m::VOTES_FOR_ANY_LOG, m::FEW_VOTES],
        play: |h| Box::pin(outdated_candidate(h)),
    },
    Script {
        name: "killed-leader",
        text: Situation::KilledLeader.text(),
        replicas: 3,
        exposes: &[m::FEW_COPIES, m::READS_EARLY],
        play: |h| Box::pin(h.play(Situation::KilledLeader)),
    },
    Script {
        name: "killed-cluster",
        text: Situation::KilledCluster.text(),
        replicas: 1,
        exposes: &[m::LOG_NOT_STORED, m::REPLAYS],
        play: |h| Box::pin(h.play(Situation::KilledCluster)),
    },
    Script {
        name: "lagging-follower",
        text: Situation::LaggingFollower.text(),
        replicas: 3,
        exposes: &[
            m::WRONG_CATCH_UP,
            m::VOTES_FOR_ANY_LOG,
            m::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(h.play(Situation::LaggingFollower)),
    },
    Script {
        name: "old-leader",
        text: "the old leader reconnects to one follower only",
        replicas: 3,
        exposes: OLD_LEADER.split_at(1).1,
        play: |h| Box::pin(old_leader(h, Restart::No)),
    },
    Script {
        name: "old-leader-restart",
        text: "the old leader reconnects to a restarted follower",
        replicas: 3,
        exposes: OLD_LEADER,
        play: |h| Box::pin(old_leader(h, Restart::Yes)),
    },
    Script {
        name: "open-writes",
        text: "a partitioned leader with pending writes reconnects",
        replicas: 3,
        exposes: &[m::ANSWERS_BY_INDEX],
        play: |h| Box::pin(open_writes(h)),
    },
    Script {
        name: "two-elections",
        text: "the old leader misses two elections, and leads again",
        replicas: 3,
        exposes: &[m::NO_PREV_LOG_TERM, m::NO_MINIMUM],
        play: |h| Box::pin(two_elections(h, Restart::No)),
    },
    Script {
        name: "two-elections-restart",
        text: "a leader misses two elections, restarts, and leads again",
        replicas: 3,
        exposes: &[m::NO_MINIMUM, m::NO_PREV_LOG_TERM],
        play: |h| Box::pin(two_elections(h, Restart::Yes)),
    },
    Script {
        name: "read-at-election",
        text: "a leader gets a read at the moment of its election",
        replicas: 3,
        exposes: &[m::READS_EARLY],
        play: |h| Box::pin(read_at_election(h)),
    },
    Script {
        name: "first-ack",
        text: "the leader crashes at its first acknowledgement",
        replicas: 3,
        exposes: &[m::WRONG_MATCH_INDEX, m::FEW_COPIES],
        play: |h| Box::pin(first_ack(h)),
    },
    Script {
        name: "voter-restarts",
        text: "a voter restarts between two candidates of a term",
        replicas: 3,
        exposes: &[m::VOTE_NOT_STORED, m::TERM_NOT_STORED],
        play: |h| Box::pin(voter_restarts(h)),
    },
    Script {
        name: "figure-8",
        text: "old entries reach a majority, and are overwritten",
        replicas: 3,
        exposes: &[m::COMMITS_OLD_TERMS],
        play: |h| Box::pin(figure_8(h)),
    },
    Script {
        name: "late-entries",
        text: "an AppendEntries arrives after later ones",
        replicas: 3,
        exposes: &[m::ALWAYS_TRUNCATES],
        play: |h| Box::pin(late_request(h, Late::Entries)),
    },
    Script {
        name: "late-vote",
        text: "a vote arrives in a later term",
        replicas: 3,
        exposes: &[m::OLD_VOTES],
        play: |h| Box::pin(late_vote(h)),
    },
    Script {
        name: "late-refusal",
        text: "an AppendEntries rejection arrives two terms later",
        replicas: 3,
        exposes: &[m::TAKES_OLD_TERM],
        play: |h| Box::pin(late_refusal(h, Restart::No)),
    },
    Script {
        name: "late-vote-refusal",
        text: "a RequestVote rejection arrives two terms later",
        replicas: 3,
        exposes: &[m::TAKES_OLD_TERM],
        play: |h| Box::pin(late_refusal(h, Restart::Yes)),
    },
    Script {
        name: "snapshot-restart",
        text: "a follower misses entries, restarts twice, and leads",
        replicas: 3,
        exposes: &[
            m::SNAPSHOT_NOT_STORED,
            m::WRONG_CATCH_UP,
            m::VOTES_WITHOUT_SNAPSHOT,
            m::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(snapshot_restart(h)),
    },
    Script {
        name: "snapshot-ahead",
        text: "the old leader has applied more than its successor",
        replicas: 3,
        exposes: &[m::INSIDE_SNAPSHOT, m::OLD_SNAPSHOT, m::MATCH_AFTER_SNAPSHOT],
        play: |h| Box::pin(snapshot_ahead(h)),
    },
    Script {
        name: "snapshot-late-entries",
        text: "an AppendEntries arrives after ten or more entries",
        replicas: 3,
        exposes: &[
            m::INSIDE_SNAPSHOT,
            m::ALWAYS_TRUNCATES,
            m::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(snapshot_late_entries(h)),
    },
    Script {
        name: "snapshot-late",
        text: "a restarted follower gets its first request late",
        replicas: 3,
        exposes: &[
            m::OLD_SNAPSHOT,
            m::ALWAYS_TRUNCATES,
            m::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(late_request(h, Late::Snapshot)),
    },
    Script {
        name: "leads-twice",
        text: "one replica leads twice, with different logs",
        replicas: 5,
        exposes: &[m::KEEPS_MATCH_INDEX, m::FEW_COPIES],
        play: |h| Box::pin(leads_twice(h, Reply::InTime)),
    },
    Script {
        name: "late-reply",
        text: "a re-elected leader gets a reply from its first term",
        replicas: 5,
        exposes: &[m::OLD_REPLIES, m::KEEPS_MATCH_INDEX],
        play: |h| Box::pin(leads_twice(h, Reply::Late)),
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

/// The request that reaches a follower late.
#[derive(PartialEq)]
enum Late {
    Entries,
    /// Entries that the follower's snapshot has by then.
    CoveredEntries,
    Snapshot,
}

/// §5.4.1. The voter keeps hearing from the leader, so the outdated replica is the only candidate.
async fn outdated_candidate(h: &mut Harness) -> Played {
    let [leader, voter, outdated] = h.begin().await?;
    let term = h.seen.term(leader);
    h.link_only(&[leader, voter])?;
    h.send(leader, 3).await?;
    h.link_star(voter, &[leader, outdated])?;
    // With pre-vote, the voter's term stays.
    h.within(h.pace.elections(3), |now| now.term(voter) > term)
        .await?;
    h.link_only(&[voter, outdated])?;
    h.serve(&[voter, outdated]).await.map(drop)
}

/// §5.1 and §5.4.1. The old leader has the longer log, but the follower has a committed entry of a later term.
async fn old_leader(h: &mut Harness, restart: Restart) -> Played {
    let [old, a, b] = h.begin().await?;
    h.link_only(&[a, b])?;
    h.open_writes(old, UNCOMMITTED).await?;
    // The follower must not hear of the commit, because some programs stop rather than overwrite an applied entry.
    h.slow(a, b)?;
    let new = h.elect(&[a, b]).await?;
    h.send(new, 1).await?;
    h.link_only(&[])?;
    let follower = if new == a { b } else { a };
    if restart == Restart::Yes {
        h.kill(&[follower]).await?;
    }
    h.link_only(&[old, follower])?;
    if restart == Restart::Yes {
        h.start(&[follower]).await?;
    }
    // The old leader wins only by a mistake of terms or votes. If it loses, the follower must repair its log.
    let ruled_out = if h.serve(&[old, follower]).await? == old {
        [m::NO_PREV_LOG_TERM, m::ANSWERS_BY_INDEX]
    } else {
        [m::VOTES_BY_LENGTH, m::STAYS_LEADER]
    };
    h.suspects.retain(|it| !ruled_out.contains(it));
    Ok(())
}

/// Other messages are committed at the indexes for which the old leader's clients wait.
async fn open_writes(h: &mut Harness) -> Played {
    let [old, a, b] = h.begin().await?;
    h.link_only(&[a, b])?;
    h.open_writes(old, 10).await?;
    let new = h.serve(&[a, b]).await?;
    h.send(new, 10).await?;
    h.link_only(&[old, a, b])?;
    h.steady(&[old, a, b]).await.map(drop)
}

/// §5.3. After the second election, nextIndex points into the old leader's uncommitted entries. After a restart, it may be
/// repaired from the start of the log, while leaderCommit is far ahead.
async fn two_elections(h: &mut Harness, restart: Restart) -> Played {
    let [old, a, b] = h.begin().await?;
    h.send(old, MANY).await?;
    h.link_only(&[a, b])?;
    h.open_writes(old, UNCOMMITTED).await?;
    let second = h.serve(&[a, b]).await?;
    h.send(second, 5).await?;
    h.restart(second).await?;
    let third = if restart == Restart::Yes {
        let third = h.serve(&[a, b]).await?;
        h.restart(old).await?;
        third
    } else {
        // The third leader commits nothing before it meets the old one. Otherwise it might take a snapshot, and send that
        // instead of the AppendEntries that the old leader must refuse.
        h.slow(a, b)?;
        h.elect(&[a, b]).await?
    };
    h.promote(old, third).await
}

/// Commits an entry on a leader and one follower, and cuts all links before the follower learns of the commit.
async fn commit_unannounced(h: &mut Harness, leader: NodeId, follower: NodeId) -> Played {
    h.link_only(&[leader, follower])?;
    h.slow(leader, follower)?;
    h.send(leader, 1).await?;
    h.link_only(&[])?;
    h.look().await?;
    let is_unaware = h.seen.applied(follower) < h.seen.last(follower);
    require(is_unaware, "the follower learned of the commit")
}

/// §8. The next leader has an acknowledged entry, and does not know that it is committed.
async fn read_at_election(h: &mut Harness) -> Played {
    let [old, next, outdated] = h.begin().await?;
    commit_unannounced(h, old, next).await?;
    h.link_only(&[next, outdated])?;
    h.slow(next, outdated)?;
    h.kill(&[old]).await?;
    h.serve(&[next, outdated]).await.map(drop)
}

/// Replies to earlier requests arrive while the newest entries are still on their way.
async fn first_ack(h: &mut Harness) -> Played {
    let [old, a, b] = h.begin().await?;
    h.slow(old, a)?;
    h.slow(old, b)?;
    h.linger(h.pace.round_trips(1)).await?;
    h.send_until_acknowledged(old).await?;
    h.link_only(&[a, b])?;
    h.kill(&[old]).await?;
    h.serve(&[a, b]).await.map(drop)
}

/// Elects `a` or `b`, and cuts all links before the voter gets an entry. Returns the leader and the voter.
async fn elect_in_vain(h: &mut Harness, a: NodeId, b: NodeId) -> Played<(NodeId, NodeId)> {
    let end = h.seen.last(a);
    h.link_only(&[a, b])?;
    h.slow(a, b)?;
    let leader = h.elect(&[a, b]).await?;
    h.link_only(&[])?;
    h.look().await?;
    let voter = if leader == a { b } else { a };
    require(
        h.seen.last(voter) == end,
        "the voter got the new leader's entry",
    )?;
    Ok((leader, voter))
}

/// §5.2. The rival has slept through an election, and asks the same voter in the same term.
async fn voter_restarts(h: &mut Harness) -> Played {
    let [rival, a, b] = h.begin().await?;
    h.kill(&[rival]).await?;
    let (first, voter) = elect_in_vain(h, a, b).await?;
    let term = h.seen.term(first);
    // If both win, their logs then have different entries of one term.
    h.offer_writes(first, UNCOMMITTED).await?;
    h.kill(&[voter]).await?;
    // The rival waits just before that term until its timer has run out. So it stands before the restarted voter does.
    h.stall(rival, voter)?;
    h.start(&[rival]).await?;
    h.within(h.pace.elections(10), |now| now.term(rival) + 1 >= term)
        .await?;
    require(
        h.seen.term(rival) < term,
        "the second candidate started an election too soon",
    )?;
    h.pause(rival).await?;
    h.linger(h.pace.elections(3) / 2).await?;
    h.start(&[voter]).await?;
    h.link_only(&[rival, voter])?;
    h.resume(rival).await?;
    h.until("the second candidate starts an election", |now| {
        now.term(rival) >= term
    })
    .await?;
    let is_same_term = h.seen.term(rival) == term && h.seen.term(voter) <= term;
    require(is_same_term, "the second election had a later term")?;
    h.serve(&[rival, voter]).await?;
    h.link_only(&[first, voter])?;
    h.serve(&[first, voter]).await.map(drop)
}

/// Figure 8, with three replicas. `s1` and `s5` have the roles that they have there.
async fn figure_8(h: &mut Harness) -> Played {
    let first = h.elect(&h.all()).await?;
    h.linger(h.pace.round_trips(1)).await?;
    // If a leader appends an entry at its election, only many old entries can arrive before that one.
    let count = if h.seen.last(first) > 0 { MANY } else { 3 };
    let [s1, a, b] = h.begin().await?;
    let start = h.seen.last(s1);
    // (a) S1 has entries that nobody else has. The others wait, so that they elect nobody meanwhile.
    h.link_only(&[])?;
    h.open_writes(s1, count).await?;
    // (b) S5 is elected, and has another entry at the first of these indexes.
    let (s5, voter) = elect_in_vain(h, a, b).await?;
    if h.seen.last(s5) == start {
        h.open_writes(s5, 1).await?;
    }
    // (c) S1 is elected again. Its first old entries reach a majority, but no entry of its new term does.
    let end = h.seen.last(s1);
    h.link_only(&[s1, voter])?;
    h.slow(s1, voter)?;
    let has_arrived = h.within(h.stall_timeout, |now| now.last(voter) > start);
    if !has_arrived.await? {
        require(
            h.seen.leader(&[s1, voter]) == Some(s1),
            "S1 was not elected again",
        )?;
        return Err(Miss::Design(
            "the leader did not send its old entries in time; it may wait for a new entry"
                .to_owned(),
        ));
    }
    h.mute(s1, voter)?;
    let has_committed = h
        .within(h.pace.round_trips(3), |now| now.applied(s1) > start)
        .await?;
    if h.seen.last(voter) > end {
        let old = end.saturating_sub(start);
        return Err(Miss::Design(format!(
            "the leader sent all {old} old entries together with one of its own term"
        )));
    }
    h.linger(h.pace.round_trips(1) / 2).await?;
    let has_told_nobody = has_committed && !h.has_acknowledged();
    // (d) S5 is elected again, and overwrites them.
    h.link_only(&[s5, voter])?;
    let leader = h.serve(&[s5, voter]).await?;
    if !has_told_nobody {
        return Ok(());
    }
    // Only the state of S1 shows its commit. It may also refuse to give up what it has applied.
    h.promote(s1, leader).await.map_err(|miss| match miss {
        Miss::Timeout(_) => Miss::Failure(format!(
            "{s1} applied entries that were then overwritten, and did not recover\n  {USUAL_CAUSE} {} {}",
            m::COMMITS_OLD_TERMS.what,
            m::COMMITS_OLD_TERMS.rule
        )),
        other => other,
    })
}

/// §5.3 and §7. Only the follower has the last acknowledged entries when an old request reaches it.
async fn late_request(h: &mut Harness, late: Late) -> Played {
    let [old, follower, outdated] = h.begin().await?;
    let (term, start) = (h.seen.term(old), h.seen.last(old));
    h.may_skip = late != Late::Entries;
    if late == Late::Snapshot {
        // The leader discards the entries that the follower misses, so its first request has a snapshot.
        h.kill(&[follower]).await?;
        h.send_to_snapshot(old, 0).await?;
        h.hold(old, follower, Hold::Wanted);
        h.start(&[follower]).await?;
    } else {
        h.hold(old, follower, Hold::Wanted);
        h.open_writes(old, 1).await?;
    }
    h.held(old, follower).await?;
    // A program with one connection must dial again before the follower times out. So every second try waits for no other one.
    let is_overtaken = h.within(h.pace.round_trips(h.nth_try % 2), |now| {
        now.last(follower) > start
    });
    if !is_overtaken.await? {
        h.hold(old, follower, Hold::Detached);
    }
    h.until("later entries overtake the held message", |now| {
        now.last(follower) > start || now.term(follower) > term
    })
    .await?;
    h.link_only(&[old, follower])?;
    if late != Late::Entries {
        h.send_to_snapshot(old, 0).await?;
    }
    h.send(old, 3).await?;
    h.slow(old, follower)?;
    h.send(old, 1).await?;
    h.link_only(&[])?;
    h.look().await?;
    require(h.seen.term(follower) == term, "the follower timed out")?;
    h.hold(old, follower, Hold::Released);
    h.linger(h.pace.round_trips(1)).await?;
    h.link_only(&[follower, outdated])?;
    if h.serve(&[follower, outdated]).await? == follower && late != Late::Entries {
        // The follower's state machine may still have what its log has lost. The other replica has only that log.
        h.promote(outdated, follower).await?;
    }
    Ok(())
}

/// A program that waits for each reply loses the races of the second part every time, and still passes by the first.
async fn snapshot_late_entries(h: &mut Harness) -> Played {
    late_request(h, Late::CoveredEntries).await?;
    for _ in 0..3 {
        match entries_across_snapshot(h).await {
            Err(Miss::Chance(why)) => h.note(format!("abandon this part, because {why}")),
            played => return played,
        }
    }
    Ok(())
}

/// §7. A request has the last entry of a snapshot and one more, and the snapshot overtakes it. The leader may commit that further
/// entry only if the follower has stored it.
async fn entries_across_snapshot(h: &mut Harness) -> Played {
    h.mend_all()?;
    let [old, follower, third] = h.begin().await?;
    h.send_to_snapshot(old, 1).await?;
    h.caught_up(old, &[follower, third]).await?;
    let (term, end, soon) = (h.seen.term(old), h.seen.last(old) + 1, h.pace.elections(1));
    // The leader learns nothing, so it repeats the snapshot's last entry.
    h.mute(follower, old)?;
    h.mute(third, old)?;
    h.open_writes(old, 1).await?;
    h.within(soon, |now| now.last(third) >= end).await?;
    h.mute(old, third)?;
    h.cut(old, follower)?;
    h.offer_writes(old, 1).await?;
    h.hold(old, follower, Hold::Wanted);
    h.mend(old, follower)?;
    h.held(old, follower).await?;
    h.cut(old, follower)?;
    // The third replica's reply commits that entry. From then on the leader can send only its snapshot.
    h.mend(third, old)?;
    h.within(soon, |now| now.applied(old) >= end).await?;
    h.cut(third, old)?;
    h.linger(h.pace.delay / 4).await?;
    require(h.seen.last(follower) <= end, "another request got through")?;
    h.mend(old, follower)?;
    h.within(soon, |now| now.applied(follower) >= end).await?;
    h.mute(old, follower)?;
    // The late request is answered first, and then the snapshot. The reply that commits too much shows who is wrong.
    let is_alone = |now: &Seen| now.applied(old) > now.last(follower).max(end);
    h.hold(old, follower, Hold::Answered);
    let is_follower_wrong = h.within(h.pace.round_trips(1), is_alone).await?;
    h.mend(follower, old)?;
    if is_follower_wrong {
        h.suspects = vec![m::INSIDE_SNAPSHOT];
    } else if h.within(h.pace.round_trips(1), is_alone).await? {
        h.suspects = vec![m::MATCH_AFTER_SNAPSHOT];
    } else {
        require(h.seen.term(follower) == term, "the follower timed out")?;
    }
    h.link_only(&[follower, third])?;
    h.serve(&[follower, third]).await.map(drop)
}

/// §7. The snapshot has the leader's whole log, so no later entry makes the follower store it again.
async fn snapshot_restart(h: &mut Harness) -> Played {
    let [leader, follower, _] = h.begin().await?;
    let start = h.seen.last(leader);
    h.kill(&[follower]).await?;
    h.send_to_snapshot(leader, 0).await?;
    h.start(&[follower]).await?;
    h.until("the follower catches up", |now| {
        now.applied(follower) > start
    })
    .await?;
    h.restart(follower).await?;
    h.promote(follower, leader).await?;
    voter_with_only_a_snapshot(h).await
}

/// §5.4.1 and §7. As in `outdated_candidate`, but no entry follows the voter's snapshot.
async fn voter_with_only_a_snapshot(h: &mut Harness) -> Played {
    h.mend_all()?;
    let [leader, voter, outdated] = h.begin().await?;
    h.link_only(&[leader, voter])?;
    h.send_to_snapshot(leader, 0).await?;
    h.caught_up(leader, &[leader, voter]).await?;
    let (term, committed) = (h.seen.term(voter), h.seen.applied(voter));
    h.link_star(voter, &[leader, outdated])?;
    // A wrong leader may crash at the voter's first refusal, so a poll must come before that.
    h.slow(voter, outdated)?;
    h.within(h.pace.elections(3), |now| now.term(voter) > term)
        .await?;
    h.within(h.pace.round_trips(2), |now| now.leads(outdated))
        .await?;
    h.check_outdated(outdated, (term, committed));
    Ok(())
}

/// §7. Only the old leader knows that the last entry of its snapshot is committed. Both logs then get different entries, so
/// that the next leader must go back, and may go back into that snapshot.
async fn snapshot_ahead(h: &mut Harness) -> Played {
    let [old, next, voter] = h.begin().await?;
    h.may_skip = true;
    h.send_to_snapshot(old, 1).await?;
    commit_unannounced(h, old, next).await?;
    h.offer_writes(old, 3).await?;
    elect_in_vain(h, voter, next).await?;
    h.offer_writes(next, 3).await?;
    // After another election, nextIndex points past the different entries.
    h.restart(next).await?;
    h.link_only(&[old, next])?;
    h.serve(&[old, next]).await.map(drop)
}

/// §5.1. A follower refuses a request of the old leader, whose term is lower. The refusal arrives after another election. After a
/// restart, the request is for a vote.
async fn late_refusal(h: &mut Harness, restart: Restart) -> Played {
    let [old, a, b] = h.begin().await?;
    h.may_skip = true;
    h.link_only(&[a, b])?;
    if restart == Restart::Yes {
        // The old leader will ask in the next term, so the others must pass that one.
        h.kill(&[old]).await?;
        let second = h.elect(&[a, b]).await?;
        h.restart(second).await?;
    }
    let new = h.serve(&[a, b]).await?;
    let follower = if new == a { b } else { a };
    let is_behind = h.seen.term(old) < h.seen.term(follower);
    require(is_behind, "the old leader began a new term by itself")?;
    h.hold(follower, old, Hold::Wanted);
    h.link_star(follower, &[old, new])?;
    if restart == Restart::Yes {
        h.start(&[old]).await?;
    }
    h.held(follower, old).await?;
    h.link_only(&[old, new])?;
    h.restart(new).await?;
    h.serve(&[old, new]).await?;
    h.link_only(&[])?;
    h.hold(follower, old, Hold::Released);
    h.linger(h.pace.round_trips(1)).await
}

/// Waits for a term above `term`. The reason names no cause, because pre-vote and a slow replica look the same in a status.
async fn term_rises(h: &mut Harness, role: &str, id: NodeId, term: u64, elections: u32) -> Played {
    let limit = h.pace.elections(elections);
    if h.within(limit, |now| now.term(id) > term).await? {
        return Ok(());
    }
    let ms = limit.as_millis();
    let reason = format!("the {role} reported no term above {term} within {ms} ms");
    Err(Miss::Design(reason))
}

/// §5.2. A vote is held back. The others commit entries, and the candidate gets the vote in a later election.
async fn late_vote(h: &mut Harness) -> Played {
    let [old, candidate, voter] = h.begin().await?;
    let first_term = h.seen.term(old);
    // The voter keeps hearing from the leader. So it does not stand itself, and its next message to the candidate is its vote.
    h.link_star(voter, &[old, candidate])?;
    h.slow(candidate, voter)?;
    term_rises(h, "candidate", candidate, first_term, 4).await?;
    require(
        h.seen.term(voter) == first_term,
        "the vote came before it could be held",
    )?;
    h.hold(voter, candidate, Hold::Wanted);
    term_rises(h, "voter", voter, first_term, 2).await?;
    h.held(voter, candidate).await?;
    let term = h.seen.term(voter);
    h.link_only(&[old, voter])?;
    let leader = h.serve(&[old, voter]).await?;
    term_rises(h, "candidate", candidate, term, 3).await?;
    h.until("the candidate passes the leader's term", |now| {
        now.term(candidate) > now.term(leader)
    })
    .await?;
    h.hold(voter, candidate, Hold::Released);
    h.within(h.pace.round_trips(1), |now| now.leads(candidate))
        .await?;
    h.link_only(&[candidate, voter])?;
    h.serve(&[candidate, voter]).await.map(drop)
}

/// §5.3. The witness had entries of the first term at indexes that the leader uses again. If it still counts, two of five
/// replicas commit an entry.
async fn leads_twice(h: &mut Harness, reply: Reply) -> Played {
    let [twice, witness, c, d, e] = h.begin().await?;
    h.link_only(&[twice, witness])?;
    h.open_writes(twice, UNCOMMITTED).await?;
    let end = h.seen.last(twice);
    h.until_led(twice, "the connected follower has the entries", |now| {
        now.last(witness) >= end
    })
    .await?;
    if reply == Reply::Late {
        h.hold(witness, twice, Hold::Wanted);
        h.held(witness, twice).await?;
    } else {
        h.linger(h.pace.round_trips(1)).await?;
    }
    // The other three elect a leader, which replaces these entries.
    h.link_only(&[c, d, e])?;
    h.serve(&[c, d, e]).await?;
    h.link_only(&[twice, c, d, e])?;
    let between = h.steady(&[twice, c, d, e]).await?;
    let (near, far) = match between {
        _ if between == c => (d, e),
        _ if between == d => (c, e),
        _ => (c, d),
    };
    if between != twice {
        // One more entry makes sure that the first leader wins.
        let start = h.seen.last(twice);
        h.link_only(&[between, twice])?;
        h.open_writes(between, 1).await?;
        h.until_led(between, "the first leader has one more entry", |now| {
            now.last(twice) > start
        })
        .await?;
    }
    h.link_star(twice, &[near, far])?;
    h.serve(&[twice]).await?;
    require(h.seen.last(twice) < end, "the new log grew too long")?;
    h.link_only(&[twice, near])?;
    if reply == Reply::Late {
        h.hold(witness, twice, Hold::Released);
    }
    h.open_writes(twice, 1).await?;
    let written = h.seen.last(twice);
    h.within(h.pace.elections(1), |now| now.applied(twice) >= written)
        .await?;
    // The other three lack that entry, and elect a leader.
    let rest = h.without(&[twice, near]);
    h.link_only(&rest)?;
    h.serve(&rest).await.map(drop)
}
