//! The situations. Each is a script for a fresh cluster, to be read beside the extended Raft paper.
//!
//! A script only sets a situation up. It asserts nothing about the program: the history checker
//! judges the responses. `../sequence.rs` has the five situations that an ordinary run has too, and
//! `harness.rs` has the actions. In every script, `h` is the [`Harness`]. After a script, the
//! harness heals all faults and reads all messages.

use futures_util::future::LocalBoxFuture;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::stress::Situation;
use telegraft_history::USUAL_CAUSE;
use telegraft_testbed::Hold;

use super::bugs::{self, Bug};
use super::harness::{
    Harness, MANY_ENTRIES, ScriptError, ScriptResult, UNCOMMITTED_ENTRIES, require,
};
use super::observed_status::ObservedStatus;
use crate::jobs::stress::sequence::Actions as _;

/// A situation, and how to bring it about.
#[derive(Debug)]
pub(in crate::jobs::stress) struct Script {
    pub(super) name: &'static str,
    pub(super) text: &'static str,
    /// The fewest replicas that it needs.
    pub(super) replicas: usize,
    pub(super) exposes: &'static [Bug],
    pub(super) play: fn(&mut Harness) -> LocalBoxFuture<'_, ScriptResult>,
}

impl Script {
    /// Whether it cannot be reached without cutting or delaying links.
    pub(super) fn needs_proxies(&self) -> bool {
        !["killed-leader", "killed-cluster"].contains(&self.name)
    }
}

/// Returns the feature that this situation targets, if no status can show it. ⚠ The situation's
/// text must not claim to test that feature, because a program may lack it.
pub(super) fn unobservable_feature(name: &str) -> Option<&'static str> {
    if name.starts_with("snapshot-") {
        Some("snapshot")
    } else {
        None
    }
}

/// The bugs that the return of an old leader exposes. The first needs a restart.
const OLD_LEADER_BUGS: &[Bug] = &[
    bugs::TERM_NOT_STORED,
    bugs::VOTES_BY_LENGTH,
    bugs::STAYS_LEADER,
    bugs::ACCEPTS_OLD_TERM,
    bugs::NO_PREV_LOG_TERM,
    bugs::ANSWERS_BY_INDEX,
];

/// The simple situations come first, because a basic bug shows in many later ones too.
pub(in crate::jobs::stress) static ALL: [Script; 25] = [
    Script {
        name: "isolated-leader",
        text: Situation::IsolatedLeader.text(),
        replicas: 3,
        exposes: &[
            bugs::READS_WITHOUT_QUORUM,
            bugs::ACKS_WITHOUT_QUORUM,
            bugs::ANSWERS_BY_INDEX,
            bugs::STAYS_LEADER,
            bugs::REFUSES_OPEN_WRITES,
        ],
        play: |h| Box::pin(h.play(Situation::IsolatedLeader)),
    },
    Script {
        name: "paused-leader",
        text: Situation::PausedLeader.text(),
        replicas: 3,
        exposes: &[bugs::READS_WITHOUT_QUORUM],
        play: |h| Box::pin(h.play(Situation::PausedLeader)),
    },
    Script {
        name: "outdated-candidate",
        text: "a follower misses entries, and then asks for votes",
        replicas: 3,
        exposes: &[bugs::VOTES_FOR_ANY_LOG, bugs::FEW_VOTES],
        play: |h| Box::pin(outdated_candidate(h)),
    },
    Script {
        name: "killed-leader",
        text: Situation::KilledLeader.text(),
        replicas: 3,
        exposes: &[bugs::ACKS_WITHOUT_QUORUM, bugs::READS_EARLY],
        play: |h| Box::pin(h.play(Situation::KilledLeader)),
    },
    Script {
        name: "killed-cluster",
        text: Situation::KilledCluster.text(),
        replicas: 1,
        exposes: &[bugs::LOG_NOT_STORED, bugs::REPLAYS],
        play: |h| Box::pin(h.play(Situation::KilledCluster)),
    },
    Script {
        name: "lagging-follower",
        text: Situation::LaggingFollower.text(),
        replicas: 3,
        exposes: &[
            bugs::WRONG_CATCH_UP,
            bugs::VOTES_FOR_ANY_LOG,
            bugs::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(h.play(Situation::LaggingFollower)),
    },
    Script {
        name: "old-leader",
        text: "the old leader reconnects to one follower only",
        replicas: 3,
        // All but the first bug, which needs a restart.
        exposes: OLD_LEADER_BUGS.split_at(1).1,
        play: |h| Box::pin(old_leader(h, Restart::No)),
    },
    Script {
        name: "old-leader-restart",
        text: "the old leader reconnects to a restarted follower",
        replicas: 3,
        exposes: OLD_LEADER_BUGS,
        play: |h| Box::pin(old_leader(h, Restart::Yes)),
    },
    Script {
        name: "open-writes",
        text: "a partitioned leader with pending writes reconnects",
        replicas: 3,
        exposes: &[bugs::ANSWERS_BY_INDEX],
        play: |h| Box::pin(open_writes(h)),
    },
    Script {
        name: "two-elections",
        text: "the old leader misses two elections, and leads again",
        replicas: 3,
        exposes: &[bugs::NO_PREV_LOG_TERM, bugs::UNCAPPED_LEADER_COMMIT],
        play: |h| Box::pin(two_elections(h, Restart::No)),
    },
    Script {
        name: "two-elections-restart",
        text: "a leader misses two elections, restarts, and leads again",
        replicas: 3,
        exposes: &[bugs::UNCAPPED_LEADER_COMMIT, bugs::NO_PREV_LOG_TERM],
        play: |h| Box::pin(two_elections(h, Restart::Yes)),
    },
    Script {
        name: "read-at-election",
        text: "a leader gets a read at the moment of its election",
        replicas: 3,
        exposes: &[bugs::READS_EARLY],
        play: |h| Box::pin(read_at_election(h)),
    },
    Script {
        name: "first-ack",
        text: "the leader crashes at its first acknowledgement",
        replicas: 3,
        exposes: &[bugs::WRONG_MATCH_INDEX, bugs::ACKS_WITHOUT_QUORUM],
        play: |h| Box::pin(first_ack(h)),
    },
    Script {
        name: "voter-restarts",
        text: "a voter restarts between two candidates of a term",
        replicas: 3,
        exposes: &[bugs::VOTE_NOT_STORED, bugs::TERM_NOT_STORED],
        play: |h| Box::pin(voter_restarts(h)),
    },
    Script {
        name: "figure-8",
        text: "old entries reach a majority, and are overwritten",
        replicas: 3,
        exposes: &[bugs::COMMITS_OLD_TERMS],
        play: |h| Box::pin(figure_8(h)),
    },
    Script {
        name: "late-entries",
        text: "an AppendEntries arrives after later ones",
        replicas: 3,
        exposes: &[bugs::ALWAYS_TRUNCATES],
        play: |h| Box::pin(late_request(h, Late::Entries)),
    },
    Script {
        name: "late-vote",
        text: "a vote arrives in a later term",
        replicas: 3,
        exposes: &[bugs::OLD_VOTES],
        play: |h| Box::pin(late_vote(h)),
    },
    Script {
        name: "late-refusal",
        text: "an AppendEntries rejection arrives two terms later",
        replicas: 3,
        exposes: &[bugs::TAKES_OLD_TERM],
        play: |h| Box::pin(late_refusal(h, Restart::No)),
    },
    Script {
        name: "late-vote-refusal",
        text: "a RequestVote rejection arrives two terms later",
        replicas: 3,
        exposes: &[bugs::TAKES_OLD_TERM],
        play: |h| Box::pin(late_refusal(h, Restart::Yes)),
    },
    Script {
        name: "snapshot-restart",
        text: "a follower misses entries, restarts twice, and leads",
        replicas: 3,
        exposes: &[
            bugs::SNAPSHOT_NOT_STORED,
            bugs::WRONG_CATCH_UP,
            bugs::VOTES_WITHOUT_SNAPSHOT,
            bugs::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(snapshot_restart(h)),
    },
    Script {
        name: "snapshot-ahead",
        text: "the old leader has applied more than its successor",
        replicas: 3,
        exposes: &[
            bugs::INSIDE_SNAPSHOT,
            bugs::OLD_SNAPSHOT,
            bugs::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(snapshot_ahead(h)),
    },
    Script {
        name: "snapshot-late-entries",
        text: "an AppendEntries arrives after ten or more entries",
        replicas: 3,
        exposes: &[
            bugs::INSIDE_SNAPSHOT,
            bugs::ALWAYS_TRUNCATES,
            bugs::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(snapshot_late_entries(h)),
    },
    Script {
        name: "snapshot-late",
        text: "a restarted follower gets its first request late",
        replicas: 3,
        exposes: &[
            bugs::OLD_SNAPSHOT,
            bugs::ALWAYS_TRUNCATES,
            bugs::MATCH_AFTER_SNAPSHOT,
        ],
        play: |h| Box::pin(late_request(h, Late::Snapshot)),
    },
    Script {
        name: "leads-twice",
        text: "one replica leads twice, with different logs",
        replicas: 5,
        exposes: &[bugs::KEEPS_MATCH_INDEX, bugs::ACKS_WITHOUT_QUORUM],
        play: |h| Box::pin(leads_twice(h, Reply::InTime)),
    },
    Script {
        name: "late-reply",
        text: "a re-elected leader gets a reply from its first term",
        replicas: 5,
        exposes: &[bugs::OLD_REPLIES, bugs::KEEPS_MATCH_INDEX],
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
    /// Entries that the follower's snapshot covers when they arrive.
    CoveredEntries,
    Snapshot,
}

/// §5.4.1. The voter keeps hearing from the leader, so the outdated replica is the only candidate.
async fn outdated_candidate(h: &mut Harness) -> ScriptResult {
    let [leader, voter, outdated] = h.begin().await?;
    let term = h.observed.term(leader);
    h.link_only(&[leader, voter])?;
    h.send(leader, 3).await?;
    h.link_star(voter, &[leader, outdated])?;
    // With pre-vote, the voter's term stays.
    h.wait_up_to(h.pace.election_times(3), |observed| {
        observed.term(voter) > term
    })
    .await?;
    h.link_only(&[voter, outdated])?;
    h.serve(&[voter, outdated]).await.map(drop)
}

/// §5.1 and §5.4.1. The old leader has the longer log, but the follower has a committed entry of a
/// later term.
async fn old_leader(h: &mut Harness, restart: Restart) -> ScriptResult {
    let [old, a, b] = h.begin().await?;
    h.link_only(&[a, b])?;
    h.open_writes(old, UNCOMMITTED_ENTRIES).await?;
    // The follower must not hear of the commit, because some programs stop rather than overwrite an
    // applied entry.
    h.slow_link(a, b)?;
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
    // The old leader wins only through a bug in terms or votes. If it loses, the follower must
    // repair its log.
    let ruled_out = if h.serve(&[old, follower]).await? == old {
        [bugs::NO_PREV_LOG_TERM, bugs::ANSWERS_BY_INDEX]
    } else {
        [bugs::VOTES_BY_LENGTH, bugs::STAYS_LEADER]
    };
    h.suspects.retain(|bug| !ruled_out.contains(bug));
    Ok(())
}

/// Other messages are committed at the indexes for which the old leader's clients wait.
async fn open_writes(h: &mut Harness) -> ScriptResult {
    let [old, a, b] = h.begin().await?;
    h.link_only(&[a, b])?;
    h.open_writes(old, 10).await?;
    let new = h.serve(&[a, b]).await?;
    h.send(new, 10).await?;
    h.link_only(&[old, a, b])?;
    h.commit_on_all(&[old, a, b]).await.map(drop)
}

/// §5.3. After the second election, nextIndex points into the old leader's uncommitted entries.
/// After a restart, the repair of its log may begin at index 1, while leaderCommit is far ahead.
async fn two_elections(h: &mut Harness, restart: Restart) -> ScriptResult {
    let [old, a, b] = h.begin().await?;
    h.send(old, MANY_ENTRIES).await?;
    h.link_only(&[a, b])?;
    h.open_writes(old, UNCOMMITTED_ENTRIES).await?;
    let second = h.serve(&[a, b]).await?;
    h.send(second, 5).await?;
    h.restart(second).await?;
    let third = if restart == Restart::Yes {
        let third = h.serve(&[a, b]).await?;
        h.restart(old).await?;
        third
    } else {
        // The third leader commits nothing before it meets the old one. Otherwise it might take a
        // snapshot, and send that instead of the AppendEntries that the old leader must refuse.
        h.slow_link(a, b)?;
        h.elect(&[a, b]).await?
    };
    h.promote(old, third).await
}

/// Commits an entry on a leader and one follower, and cuts all links before the follower learns of
/// the commit.
async fn commit_unannounced(h: &mut Harness, leader: NodeId, follower: NodeId) -> ScriptResult {
    h.link_only(&[leader, follower])?;
    h.slow_link(leader, follower)?;
    h.send(leader, 1).await?;
    h.link_only(&[])?;
    h.poll().await?;
    let is_unaware = h.observed.applied_index(follower) < h.observed.last_index(follower);
    require(is_unaware, "the follower learned of the commit")
}

/// §8. The next leader has an acknowledged entry, and does not know that it is committed.
async fn read_at_election(h: &mut Harness) -> ScriptResult {
    let [old, next, outdated] = h.begin().await?;
    commit_unannounced(h, old, next).await?;
    h.link_only(&[next, outdated])?;
    h.slow_link(next, outdated)?;
    h.kill(&[old]).await?;
    h.serve(&[next, outdated]).await.map(drop)
}

/// Replies to earlier requests arrive while the newest entries are still on their way.
async fn first_ack(h: &mut Harness) -> ScriptResult {
    let [old, a, b] = h.begin().await?;
    h.slow_link(old, a)?;
    h.slow_link(old, b)?;
    h.poll_for(h.pace.round_trips(1)).await?;
    h.send_until_acknowledged(old).await?;
    h.link_only(&[a, b])?;
    h.kill(&[old]).await?;
    h.serve(&[a, b]).await.map(drop)
}

/// Elects `a` or `b`, and cuts all links before the voter gets an entry. Returns the leader and the
/// voter.
async fn elect_and_isolate(
    h: &mut Harness,
    a: NodeId,
    b: NodeId,
) -> ScriptResult<(NodeId, NodeId)> {
    let end = h.observed.last_index(a);
    h.link_only(&[a, b])?;
    h.slow_link(a, b)?;
    let leader = h.elect(&[a, b]).await?;
    h.link_only(&[])?;
    h.poll().await?;
    let voter = if leader == a { b } else { a };
    require(
        h.observed.last_index(voter) == end,
        "the voter got the new leader's entry",
    )?;
    Ok((leader, voter))
}

/// §5.2. The rival was down during an election, and asks the same voter in the same term.
async fn voter_restarts(h: &mut Harness) -> ScriptResult {
    let [rival, a, b] = h.begin().await?;
    h.kill(&[rival]).await?;
    let (first, voter) = elect_and_isolate(h, a, b).await?;
    let term = h.observed.term(first);
    // If both win, their logs then have different entries of one term.
    h.try_open_writes(first, UNCOMMITTED_ENTRIES).await?;
    h.kill(&[voter]).await?;
    // The rival is paused just before that term until its election timer has expired. So it becomes
    // a candidate before the restarted voter does.
    h.stall(rival, voter)?;
    h.start(&[rival]).await?;
    h.wait_up_to(h.pace.election_times(10), |observed| {
        observed.term(rival) + 1 >= term
    })
    .await?;
    require(
        h.observed.term(rival) < term,
        "the second candidate started an election too soon",
    )?;
    h.pause(rival).await?;
    h.poll_for(h.pace.election_times(3) / 2).await?;
    h.start(&[voter]).await?;
    h.link_only(&[rival, voter])?;
    h.resume(rival).await?;
    h.wait_until("the second candidate starts an election", |observed| {
        observed.term(rival) >= term
    })
    .await?;
    let is_same_term = h.observed.term(rival) == term && h.observed.term(voter) <= term;
    require(is_same_term, "the second election had a later term")?;
    h.serve(&[rival, voter]).await?;
    h.link_only(&[first, voter])?;
    h.serve(&[first, voter]).await.map(drop)
}

/// Figure 8, with three replicas. `s1` and `s5` have the roles that they have there.
async fn figure_8(h: &mut Harness) -> ScriptResult {
    let first = h.elect(&h.all()).await?;
    h.poll_for(h.pace.round_trips(1)).await?;
    // If a new leader appends a no-op entry, the old entries must be too many for one request.
    // Otherwise they would arrive together with the no-op.
    let count = if h.observed.last_index(first) > 0 {
        MANY_ENTRIES
    } else {
        3
    };
    let [s1, a, b] = h.begin().await?;
    let start = h.observed.last_index(s1);
    let first_term = h.observed.term(s1);
    // (a) S1 has entries that nobody else has. The others wait, so that they elect nobody
    // meanwhile.
    h.link_only(&[])?;
    h.open_writes(s1, count).await?;
    // (b) S5 is elected, and has another entry at the first of these indexes.
    let (s5, voter) = elect_and_isolate(h, a, b).await?;
    if h.observed.last_index(s5) == start {
        h.open_writes(s5, 1).await?;
    }
    // (c) S1 is elected again. Its first old entries reach a majority, but no entry of its new term
    // does.
    let end = h.observed.last_index(s1);
    h.link_only(&[s1, voter])?;
    h.slow_link(s1, voter)?;
    h.wait_until("S1 learns of the later term", |observed| {
        observed.is_deposed(s1, first_term) || observed.last_index(voter) > start
    })
    .await?;
    let has_arrived = h.wait_up_to(h.stall_timeout, |observed| {
        observed.last_index(voter) > start
    });
    if !has_arrived.await? {
        require(
            h.observed.leader(&[s1, voter]) == Some(s1),
            "S1 was not elected again",
        )?;
        return Err(ScriptError::RuledOut(
            "the leader did not send its old entries in time; it may wait for a new entry"
                .to_owned(),
        ));
    }
    h.mute(s1, voter)?;
    let has_committed = h
        .wait_up_to(h.pace.round_trips(3), |observed| {
            observed.applied_index(s1) > start
        })
        .await?;
    if h.observed.last_index(voter) > end {
        let old = end.saturating_sub(start);
        return Err(ScriptError::RuledOut(format!(
            "the leader sent all {old} old entries together with one of its own term"
        )));
    }
    h.poll_for(h.pace.round_trips(1) / 2).await?;
    let is_commit_unacknowledged = has_committed && !h.has_acknowledged();
    // (d) S5 is elected again, and overwrites them.
    h.link_only(&[s5, voter])?;
    let leader = h.serve(&[s5, voter]).await?;
    if !is_commit_unacknowledged {
        return Ok(());
    }
    // Only the state of S1 shows its commit. It may also refuse to give up what it has applied.
    h.promote(s1, leader).await.map_err(|error| match error {
        ScriptError::Timeout(_) => ScriptError::Failure(format!(
            "{s1} applied entries that were then overwritten, and did not recover\n  {USUAL_CAUSE} {} {}",
            bugs::COMMITS_OLD_TERMS.description,
            bugs::COMMITS_OLD_TERMS.rule
        )),
        other => other,
    })
}

/// §5.3 and §7. Only the follower has the last acknowledged entries when an old request reaches it.
async fn late_request(h: &mut Harness, late: Late) -> ScriptResult {
    let [old, follower, outdated] = h.begin().await?;
    let term = h.observed.term(old);
    let start = h.observed.last_index(old);
    h.may_skip = late != Late::Entries;
    if late == Late::Snapshot {
        // The leader discards the entries that the follower misses, so its first request has a
        // snapshot.
        h.kill(&[follower]).await?;
        h.send_to_snapshot(old, 0).await?;
        h.hold(old, follower, Hold::Wanted);
        h.start(&[follower]).await?;
    } else {
        h.hold(old, follower, Hold::Wanted);
        h.open_writes(old, 1).await?;
    }
    h.wait_until_held(old, follower).await?;
    // A program with one connection must reconnect before the follower times out. So every second
    // attempt breaks the held connection at once, without waiting for another connection to
    // overtake it.
    let round_trips = if h.attempt.is_multiple_of(2) { 0 } else { 1 };
    let is_overtaken = h.wait_up_to(h.pace.round_trips(round_trips), |observed| {
        observed.last_index(follower) > start
    });
    if !is_overtaken.await? {
        h.hold(old, follower, Hold::Detached);
    }
    h.wait_until("later entries overtake the held message", |observed| {
        observed.last_index(follower) > start || observed.term(follower) > term
    })
    .await?;
    h.link_only(&[old, follower])?;
    if late != Late::Entries {
        h.send_to_snapshot(old, 0).await?;
    }
    h.send(old, 3).await?;
    h.slow_link(old, follower)?;
    h.send(old, 1).await?;
    h.link_only(&[])?;
    h.poll().await?;
    require(h.observed.term(follower) == term, "the follower timed out")?;
    h.hold(old, follower, Hold::Released);
    h.poll_for(h.pace.round_trips(1)).await?;
    h.link_only(&[follower, outdated])?;
    if h.serve(&[follower, outdated]).await? == follower && late != Late::Entries {
        // The follower's state machine may still have entries that its log has lost. The outdated
        // replica has copied only the log, so it exposes the loss once it leads.
        h.promote(outdated, follower).await?;
    }
    Ok(())
}

/// Runs two scripts. A program that waits for each reply always loses the races of the second, so
/// the first is enough to pass.
async fn snapshot_late_entries(h: &mut Harness) -> ScriptResult {
    late_request(h, Late::CoveredEntries).await?;
    for _ in 0..3 {
        match entries_across_snapshot(h).await {
            Err(ScriptError::LostRace(why)) => h.note(format!("abandon this part, because {why}")),
            result => return result,
        }
    }
    Ok(())
}

/// §7. A request has the last entry of a snapshot and one more, and the snapshot overtakes it. The
/// leader may commit that further entry only if the follower has stored it.
async fn entries_across_snapshot(h: &mut Harness) -> ScriptResult {
    h.heal_all()?;
    let [old, follower, third] = h.begin().await?;
    h.send_to_snapshot(old, 1).await?;
    h.wait_for_catch_up(old, &[follower, third]).await?;
    let term = h.observed.term(old);
    let end = h.observed.last_index(old) + 1;
    let election_time = h.pace.election_times(1);
    // The leader learns nothing, so it repeats the snapshot's last entry.
    h.mute(follower, old)?;
    h.mute(third, old)?;
    h.open_writes(old, 1).await?;
    h.wait_up_to(election_time, |observed| observed.last_index(third) >= end)
        .await?;
    h.mute(old, third)?;
    h.cut(old, follower)?;
    h.try_open_writes(old, 1).await?;
    h.hold(old, follower, Hold::Wanted);
    h.heal(old, follower)?;
    h.wait_until_held(old, follower).await?;
    h.cut(old, follower)?;
    // The third replica's reply commits that entry. From then on the leader can send only its
    // snapshot.
    h.heal(third, old)?;
    h.wait_up_to(election_time, |observed| observed.applied_index(old) >= end)
        .await?;
    h.cut(third, old)?;
    h.poll_for(h.pace.delay / 4).await?;
    require(
        h.observed.last_index(follower) <= end,
        "another request got through",
    )?;
    h.heal(old, follower)?;
    h.wait_up_to(election_time, |observed| {
        observed.applied_index(follower) >= end
    })
    .await?;
    h.mute(old, follower)?;
    // The leader gets the reply to the late request first, and then the reply to the snapshot. If
    // the first commits too much, the follower has the bug; if the second does, the leader has it.
    let has_committed_alone = |observed: &ObservedStatus| {
        observed.applied_index(old) > observed.last_index(follower).max(end)
    };
    h.hold(old, follower, Hold::Answered);
    let has_follower_bug = h
        .wait_up_to(h.pace.round_trips(1), has_committed_alone)
        .await?;
    h.heal(follower, old)?;
    if has_follower_bug {
        h.suspects = vec![bugs::INSIDE_SNAPSHOT];
    } else if h
        .wait_up_to(h.pace.round_trips(1), has_committed_alone)
        .await?
    {
        h.suspects = vec![bugs::MATCH_AFTER_SNAPSHOT];
    } else {
        require(h.observed.term(follower) == term, "the follower timed out")?;
    }
    h.link_only(&[follower, third])?;
    h.serve(&[follower, third]).await.map(drop)
}

/// §7. The snapshot has the leader's whole log, so no later entry makes the follower store it
/// again.
async fn snapshot_restart(h: &mut Harness) -> ScriptResult {
    let [leader, follower, _] = h.begin().await?;
    let start = h.observed.last_index(leader);
    h.kill(&[follower]).await?;
    h.send_to_snapshot(leader, 0).await?;
    h.start(&[follower]).await?;
    h.wait_until("the follower catches up", |observed| {
        observed.applied_index(follower) > start
    })
    .await?;
    h.restart(follower).await?;
    h.promote(follower, leader).await?;
    voter_with_only_a_snapshot(h).await
}

/// §5.4.1 and §7. As in `outdated_candidate`, but no entry follows the voter's snapshot.
async fn voter_with_only_a_snapshot(h: &mut Harness) -> ScriptResult {
    h.heal_all()?;
    let [leader, voter, outdated] = h.begin().await?;
    h.link_only(&[leader, voter])?;
    h.send_to_snapshot(leader, 0).await?;
    h.wait_for_catch_up(leader, &[leader, voter]).await?;
    let term = h.observed.term(voter);
    let committed = h.observed.applied_index(voter);
    h.link_star(voter, &[leader, outdated])?;
    // A wrongly elected leader may crash at the voter's first rejection. The delay lets a poll see
    // that leader first.
    h.slow_link(voter, outdated)?;
    h.wait_up_to(h.pace.election_times(3), |observed| {
        observed.term(voter) > term
    })
    .await?;
    h.wait_up_to(h.pace.round_trips(2), |observed| observed.leads(outdated))
        .await?;
    h.check_outdated(outdated, term, committed);
    Ok(())
}

/// §7. Only the old leader knows that the last entry of its snapshot is committed. Both logs then
/// get different entries, so that the next leader must go back, and may go back into that snapshot.
async fn snapshot_ahead(h: &mut Harness) -> ScriptResult {
    let [old, next, voter] = h.begin().await?;
    h.may_skip = true;
    h.send_to_snapshot(old, 1).await?;
    commit_unannounced(h, old, next).await?;
    h.try_open_writes(old, 3).await?;
    elect_and_isolate(h, voter, next).await?;
    h.try_open_writes(next, 3).await?;
    // After another election, nextIndex points past the different entries.
    h.restart(next).await?;
    h.link_only(&[old, next])?;
    h.serve(&[old, next]).await.map(drop)
}

/// §5.1. A follower refuses a request of the old leader, whose term is lower. The refusal arrives
/// after another election. After a restart, the request is for a vote.
async fn late_refusal(h: &mut Harness, restart: Restart) -> ScriptResult {
    let [old, a, b] = h.begin().await?;
    h.may_skip = true;
    h.link_only(&[a, b])?;
    if restart == Restart::Yes {
        // The old leader will request votes in its next term, so the others need a later term.
        h.kill(&[old]).await?;
        let second = h.elect(&[a, b]).await?;
        h.restart(second).await?;
    }
    let new = h.serve(&[a, b]).await?;
    let follower = if new == a { b } else { a };
    let is_behind = h.observed.term(old) < h.observed.term(follower);
    require(is_behind, "the old leader began a new term by itself")?;
    h.hold(follower, old, Hold::Wanted);
    h.link_star(follower, &[old, new])?;
    if restart == Restart::Yes {
        h.start(&[old]).await?;
    }
    h.wait_until_held(follower, old).await?;
    h.link_only(&[old, new])?;
    h.restart(new).await?;
    h.serve(&[old, new]).await?;
    h.link_only(&[])?;
    h.hold(follower, old, Hold::Released);
    h.poll_for(h.pace.round_trips(1)).await
}

/// Waits for a term above `term`. The error names no cause, because pre-vote and a slow replica
/// look the same in a status.
async fn wait_for_higher_term(
    h: &mut Harness,
    role: &str,
    id: NodeId,
    term: u64,
    elections: u32,
) -> ScriptResult {
    let limit = h.pace.election_times(elections);
    if h.wait_up_to(limit, |observed| observed.term(id) > term)
        .await?
    {
        return Ok(());
    }
    let ms = limit.as_millis();
    let reason = format!("the {role} reported no term above {term} within {ms} ms");
    Err(ScriptError::RuledOut(reason))
}

/// §5.2. A vote is held back. The others commit entries, and the candidate gets the vote in a later
/// election.
async fn late_vote(h: &mut Harness) -> ScriptResult {
    let [old, candidate, voter] = h.begin().await?;
    let first_term = h.observed.term(old);
    // The voter keeps hearing from the leader. So it starts no election, and its next message to
    // the candidate is its vote.
    h.link_star(voter, &[old, candidate])?;
    h.slow_link(candidate, voter)?;
    wait_for_higher_term(h, "candidate", candidate, first_term, 4).await?;
    require(
        h.observed.term(voter) == first_term,
        "the vote came before it could be held",
    )?;
    h.hold(voter, candidate, Hold::Wanted);
    wait_for_higher_term(h, "voter", voter, first_term, 2).await?;
    h.wait_until_held(voter, candidate).await?;
    let term = h.observed.term(voter);
    h.link_only(&[old, voter])?;
    let leader = h.serve(&[old, voter]).await?;
    wait_for_higher_term(h, "candidate", candidate, term, 3).await?;
    h.wait_until("the candidate passes the leader's term", |observed| {
        observed.term(candidate) > observed.term(leader)
    })
    .await?;
    h.hold(voter, candidate, Hold::Released);
    h.wait_up_to(h.pace.round_trips(1), |observed| observed.leads(candidate))
        .await?;
    h.link_only(&[candidate, voter])?;
    h.serve(&[candidate, voter]).await.map(drop)
}

/// §5.3. The witness had entries of the first term at indexes that the leader uses again. If the
/// leader keeps the witness's old matchIndex, two of five replicas commit an entry.
async fn leads_twice(h: &mut Harness, reply: Reply) -> ScriptResult {
    let [reelected, witness, c, d, e] = h.begin().await?;
    h.link_only(&[reelected, witness])?;
    h.open_writes(reelected, UNCOMMITTED_ENTRIES).await?;
    let end = h.observed.last_index(reelected);
    h.wait_while_leading(
        reelected,
        "the connected follower has the entries",
        |observed| observed.last_index(witness) >= end,
    )
    .await?;
    if reply == Reply::Late {
        h.hold(witness, reelected, Hold::Wanted);
        h.wait_until_held(witness, reelected).await?;
    } else {
        h.poll_for(h.pace.round_trips(1)).await?;
    }
    // The other three elect a leader, which replaces these entries.
    h.link_only(&[c, d, e])?;
    h.serve(&[c, d, e]).await?;
    h.link_only(&[reelected, c, d, e])?;
    let interim = h.commit_on_all(&[reelected, c, d, e]).await?;
    let (connected, disconnected) = if interim == c {
        (d, e)
    } else if interim == d {
        (c, e)
    } else {
        (c, d)
    };
    if interim != reelected {
        // One more entry makes sure that the first leader wins.
        let start = h.observed.last_index(reelected);
        h.link_only(&[interim, reelected])?;
        h.open_writes(interim, 1).await?;
        h.wait_while_leading(interim, "the first leader has one more entry", |observed| {
            observed.last_index(reelected) > start
        })
        .await?;
    }
    h.link_star(reelected, &[connected, disconnected])?;
    h.serve(&[reelected]).await?;
    require(
        h.observed.last_index(reelected) < end,
        "the new log grew too long",
    )?;
    h.link_only(&[reelected, connected])?;
    if reply == Reply::Late {
        h.hold(witness, reelected, Hold::Released);
    }
    h.open_writes(reelected, 1).await?;
    let written = h.observed.last_index(reelected);
    h.wait_up_to(h.pace.election_times(1), |observed| {
        observed.applied_index(reelected) >= written
    })
    .await?;
    // The other three lack that entry, and elect a leader.
    let rest = h.without(&[reelected, connected]);
    h.link_only(&rest)?;
    h.serve(&rest).await.map(drop)
}
