//! Spent packets: those that can have no effect any more. The search removes them, so worlds that differ only in
//! them count as one.
//!
//! This saves the search most of its work, but removing a packet too early would hide its effects. So a packet is
//! spent only if the real core ignores it now, and if there is a reason, given below for each kind, why the core
//! will always ignore it. If the core does not behave as the reason assumes, the packet stays, and the search finds
//! the consequences.
//!
//! A spent packet could still have one effect: its answer could replace another message that waits until a term is
//! durable. That message then counts as lost, as any packet may be. Otherwise the replicas reach the same states
//! as if all packets stayed. The tests in `soundness` compare both searches in small spaces.

use telegraft_raft::{AppendResult, Body, Role};

use crate::explorer::Explorer;
use crate::input::Input;
use crate::packet::Packet;
use crate::replica::Outcome;
use crate::view::{View, place};
use crate::world::World;

/// Whether a packet can have no effect any more.
pub(crate) fn is_spent(explorer: &Explorer, world: &World, packet: u32) -> bool {
    #[cfg(test)]
    if explorer.keeps_spent {
        return false;
    }
    stays_useless(explorer, world, packet) && is_useless(explorer, world, packet)
}

/// Whether the packet would not change its receiver now, nor cause it to send anything new.
fn is_useless(explorer: &Explorer, world: &World, packet: u32) -> bool {
    let to = place(explorer.packets.get(packet).to);
    match explorer.outcome(world.replicas[to], Input::Deliver(packet)) {
        Outcome::Step {
            next,
            sent,
            answered,
            ..
        } => {
            let is_new = |sent| {
                world.network.binary_search(sent).is_err() && !is_spent(explorer, world, *sent)
            };
            *next == world.replicas[to] && answered.is_empty() && !sent.iter().any(is_new)
        }
        Outcome::Broken { .. } => false,
    }
}

/// Whether a packet that has no effect now will never have one.
fn stays_useless(explorer: &Explorer, world: &World, packet: u32) -> bool {
    let packet = explorer.packets.get(packet);
    let view = |id| &explorer.replica(world, place(id)).view;
    let (sender, receiver) = (view(packet.from), view(packet.to));
    let bounds = &explorer.bounds;
    // A replica never goes back behind its durable term and vote. If no restart can follow, it never goes back
    // behind those in memory either.
    let restarts_are_over =
        world.used.crashes == bounds.crashes && world.used.installs == bounds.checkpoints;
    let (term_now, vote_now) = if restarts_are_over {
        (receiver.term, receiver.vote)
    } else {
        (receiver.durable_term, receiver.durable_vote)
    };
    let term = u8::try_from(packet.message.term).expect("bounds are small");
    let past = term < term_now;
    // A replica that has given up a role never has it again in the same term.
    let was_once = |role| term <= term_now && !(receiver.term == term && receiver.role == role);
    // Only reads need rounds.
    let no_reads = bounds.reads == 0;
    match &packet.message.body {
        // A pre-candidate counts a pre-vote in the term before the one that the pre-vote is for.
        Body::Vote {
            pre_vote: true,
            granted: true,
        } => term <= term_now,
        Body::Vote {
            pre_vote: false,
            granted: true,
        } => was_once(Role::Candidate),
        // The core ignores these messages if they come from an earlier term.
        Body::Vote { .. } | Body::ReadIndexReply { .. } | Body::TimeoutNow => past,
        Body::AppendReply { .. } if was_once(Role::Leader) => true,
        Body::AppendReply { result, .. } => {
            no_reads
                && receiver.leads()
                && receiver.term == term
                && is_outdated(explorer, packet, receiver, *result)
        }
        // The answer is a refusal, and the input `Learn` covers all effects of a refusal.
        Body::RequestVote { .. } if !bounds.every_message => {
            let free = vote_now == 0 || u64::from(vote_now) == packet.from;
            past || (term == term_now && !free)
        }
        Body::AppendEntries { .. } if past && no_reads => {
            // The answer only reports a later term, and after the last term there is none. (With reads it
            // matters that the answer does not repeat the round.)
            !bounds.every_message || sender.durable_term == explorer.last_term()
        }
        Body::AppendEntries {
            prev_index,
            entries,
            commit,
            ..
        } => {
            // The follower has all of its content, and has sent the same answer before, which can arrive at
            // any time. (While pre-votes are not explored, a follower leaves its leader only for another term.)
            let end = prev_index + entries.len() as u64;
            let is_known = |(leader, matched, acknowledged)| {
                leader == packet.from
                    && matched >= end
                    && acknowledged == receiver.durable_index.min(matched)
                    && receiver.commit as u64 >= *commit
            };
            no_reads
                && restarts_are_over
                && !bounds.every_message
                && bounds.duplicates.is_none()
                && receiver.term == term
                && receiver.followed.is_some_and(is_known)
        }
        Body::RequestVote { .. } | Body::ReadIndex { .. } => false,
    }
}

/// Whether an answer tells the leader nothing new. A conflict is old if the leader knows that the logs match
/// there. A match is old if the leader knows of a longer one: the answer that reported it has all effects of this
/// one, and can arrive again.
fn is_outdated(explorer: &Explorer, packet: &Packet, leader: &View, result: AppendResult) -> bool {
    let known = leader.matches[place(packet.from)];
    match result {
        AppendResult::Matched { durable } => {
            durable < known && explorer.bounds.duplicates.is_none()
        }
        AppendResult::Conflict { prev_index, .. } => prev_index <= known,
    }
}
