//! Describes a path in words.

use telegraft_raft::{AppendResult, Body, Entry, Message, Payload};

use crate::bounds::MAX_NODES;
use crate::explorer::Explorer;
use crate::input::Input;
use crate::packet::Packet;
use crate::rules::Rule;
use crate::view::Brief;
use crate::world::{Action, World};

/// Returns the rule that a path breaks, and a description of each step.
pub(crate) fn counterexample(
    explorer: &Explorer,
    path: &[(World, Option<Action>)],
) -> (Rule, Vec<String>) {
    let mut lines = Vec::new();
    let mut broken = None;
    for (step, (world, action)) in path.iter().enumerate() {
        let Some(action) = action else {
            break;
        };
        lines.push(format!(
            "{:>3}. {}",
            step + 1,
            show_action(explorer, *action)
        ));
        if let Some((after, text)) = explorer.advance(world, *action) {
            if let Some((rule, text)) = after.broken.zip(text) {
                broken = Some(rule);
                lines.push(format!("     => {rule}: {text}"));
            } else {
                let at = actor(explorer, *action);
                lines.push(format!("     {}", show_replica(explorer, &after, at)));
            }
        }
    }
    (broken.expect("the path ends where a rule is broken"), lines)
}

/// The place of the replica at which an action happens.
fn actor(explorer: &Explorer, action: Action) -> usize {
    let id = match action {
        Action::Happen(at, _) => return at.into(),
        Action::Deliver(packet) | Action::Duplicate(packet) => explorer.packets.get(packet).to,
        Action::Lose(packet) => explorer.packets.get(packet).from,
    };
    usize::try_from(id - 1).expect("ids are small")
}

fn show_action(explorer: &Explorer, action: Action) -> String {
    let packet = |number| show_packet(explorer.packets.get(number));
    match action {
        Action::Deliver(number) => format!("arrives: {}", packet(number)),
        Action::Duplicate(number) => format!("arrives, and will again: {}", packet(number)),
        Action::Lose(number) => format!("is lost: {}", packet(number)),
        Action::Happen(at, input) => {
            let id = at + 1;
            match input {
                Input::Complete => format!("{id}'s oldest write is durable"),
                Input::ElectionTimeout => format!("{id} hears from no leader and campaigns"),
                Input::QuorumTimeout => format!("{id} leads and is answered by no majority"),
                Input::Heartbeat => format!("{id} sends a heartbeat"),
                Input::Propose(command) => format!("{id} gets a proposal of command {command}"),
                Input::Crash { survive, .. } => {
                    format!("{id} crashes and restarts; of its open writes {survive} survive")
                }
                Input::Drop(index) => format!("{id} drops the entries up to {index}"),
                Input::Install {
                    checkpoint,
                    survive,
                    ..
                } => format!(
                    "{id} restarts with a checkpoint up to {}; of its open writes {survive} survive",
                    explorer.checkpoints.get(checkpoint).len()
                ),
                Input::Learn(term) => format!("{id} learns of term {term} by a refusal"),
                Input::Read(read) => format!("{id} is asked for read {read}"),
                Input::Transfer(to) => format!("{id} hands leadership over to {to}"),
                Input::Change(voters) => {
                    format!("{id} gets a change to the voters {:?}", ids(voters))
                }
                Input::Deliver(_) | Input::MessageLost(_) => format!("{id}: {input:?}"),
            }
        }
    }
}

fn show_replica(explorer: &Explorer, world: &World, at: usize) -> String {
    let view = &explorer.replica(world, at).view;
    format!(
        "{}: {}, term {} (durable {}), log [{}] (durable [{}]), commit {}",
        at + 1,
        view.role,
        view.term,
        view.durable_term,
        show_log(&view.log),
        show_log(&view.disk),
        view.commit
    )
}

/// The replicas whose bits are set.
fn ids(bits: u8) -> Vec<usize> {
    (1..=MAX_NODES)
        .filter(|id| bits & 1 << (id - 1) != 0)
        .collect()
}

fn show_log(log: &[Brief]) -> String {
    let entries: Vec<String> = log
        .iter()
        .map(|entry| match (entry.voters(), entry.command) {
            (Some(voters), _) if entry.ends_change() => {
                format!("{}:voters {:?}", entry.term, ids(voters))
            }
            (Some(voters), _) => format!("{}:change to {:?}", entry.term, ids(voters)),
            (None, 0) => format!("{}:noop", entry.term),
            (None, command) => format!("{}:command {}", entry.term, command - 1),
        })
        .collect();
    entries.join(", ")
}

fn show_packet(packet: &Packet) -> String {
    let Message { term, body } = &packet.message;
    let body = match body {
        Body::RequestVote {
            pre_vote,
            transfer,
            last_index,
            last_term,
        } => format!(
            "{}{}, last entry {last_index} of term {last_term}",
            if *pre_vote { "PreVote?" } else { "RequestVote" },
            if *transfer { " (transfer)" } else { "" },
        ),
        Body::Vote { pre_vote, granted } => format!(
            "{} {}",
            if *pre_vote { "PreVote" } else { "Vote" },
            if *granted { "granted" } else { "refused" },
        ),
        Body::AppendEntries {
            prev_index,
            prev_term,
            entries,
            commit,
            round,
        } => format!(
            "AppendEntries after {prev_index} of term {prev_term}: [{}], commit {commit}, round \
             {round}",
            entries
                .iter()
                .map(show_entry)
                .collect::<Vec<_>>()
                .join(", ")
        ),
        Body::AppendReply { round, result } => match result {
            AppendResult::Matched { durable } => {
                format!("AppendReply: matched up to {durable}, round {round}")
            }
            AppendResult::Conflict {
                prev_index,
                hint_index,
                hint_term,
            } => format!(
                "AppendReply: conflict at {prev_index}, hint {hint_index} of term {hint_term}, \
                 round {round}"
            ),
        },
        Body::ReadIndex { context } => format!("ReadIndex {context:x}"),
        Body::ReadIndexReply { context, index } => {
            format!("ReadIndexReply {context:x}: {index:?}")
        }
        Body::TimeoutNow => "TimeoutNow".to_owned(),
    };
    format!("{} -> {}, term {term}: {body}", packet.from, packet.to)
}

fn show_entry(entry: &Entry) -> String {
    match &entry.payload {
        Payload::Noop => format!("{}:noop", entry.term),
        Payload::Command(command) => format!("{}:command {}", entry.term, command[0]),
        Payload::Configuration(_) | Payload::Joint(_) => format!("{}:members", entry.term),
    }
}
