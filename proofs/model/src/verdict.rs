//! The rules that concern a single replica and its step.

use telegraft_raft::{AppendResult, Body, Committed, Configuration, Envelope, Raft};

use crate::coverage::CoverageGoal;
use crate::disk::Disk;
use crate::replica::{Replica, Step};
use crate::rules::Rule;
use crate::view::{Brief, whole_log};

/// Returns the step if it breaks no rule.
pub(crate) fn check_step(
    before: &Replica,
    mut step: Step,
    committed: Option<&Committed>,
    restarted: bool,
) -> Result<Step, (Rule, String)> {
    let (old, new) = (&before.view, &step.replica.view);
    let stays_leader = old.leads() && new.leads() && old.term == new.term && !restarted;
    if stays_leader && !new.log.starts_with(&old.log) {
        let text = format!("its log was {:?} and is {:?}", old.log, new.log);
        return Err((Rule::LeaderAppendOnly, text));
    }
    if stays_leader && new.commit > old.commit {
        let last = new.log[new.commit - 1];
        if last.term != new.term {
            let text = format!(
                "the leader of term {} committed up to index {}, whose entry has term {}",
                new.term, new.commit, last.term
            );
            return Err((Rule::OwnTermCommit, text));
        }
    }
    if !restarted && new.commit < old.commit {
        let text = format!("commit index {} after {}", new.commit, old.commit);
        return Err((Rule::StateMachineSafety, text));
    }
    if new.base > new.commit {
        let text = format!(
            "up to {} is dropped, with commit index {}",
            new.base, new.commit
        );
        return Err((Rule::StateMachineSafety, text));
    }
    if let Some(committed) = committed {
        check_committed(committed, &new.log, new.commit)?;
    }
    for envelope in &step.sent {
        check_message(&step.replica, envelope)?;
    }
    if !restarted && !new.log.starts_with(&old.log) {
        step.goals.push(CoverageGoal::Superseded);
    }
    let answered = step.answered.iter().any(|(_, index)| index.is_some());
    if answered {
        step.goals.push(CoverageGoal::ReadAnswered);
        if !new.leads() {
            step.goals.push(CoverageGoal::FollowerRead);
        }
    }
    Ok(step)
}

/// Checks that the core follows the last change of members, even if it has dropped that entry.
pub(crate) fn check_members(
    core: &Raft,
    disk: &Disk,
    first: Configuration,
) -> Result<(), (Rule, String)> {
    let changes = whole_log(core, disk).filter_map(|entry| entry.payload.members());
    let expected = changes.last().unwrap_or_else(|| first.into());
    let (_, members) = core.members();
    if *members == expected {
        return Ok(());
    }
    let text = format!("it follows {members:?}, and its log says {expected:?}");
    Err((Rule::OneConfiguration, text))
}

/// Checks that the state machine gets the entries of the log up to the commit index.
fn check_committed(
    committed: &Committed,
    log: &[Brief],
    commit: usize,
) -> Result<(), (Rule, String)> {
    let end = usize::try_from(committed.through).unwrap_or(usize::MAX);
    let given: Vec<Brief> = committed.entries.iter().map(Brief::new).collect();
    let first = end.checked_sub(given.len());
    let same = end == commit && first.and_then(|first| log.get(first..end)) == Some(&given[..]);
    if same {
        return Ok(());
    }
    let text = format!("{committed:?} is handed out, with commit index {commit} and log {log:?}");
    Err((Rule::StateMachineSafety, text))
}

/// Checks that the term, vote and entries that a message reports are durable. (Requests for pre-votes and granted
/// pre-votes promise nothing.)
fn check_message(sender: &Replica, envelope: &Envelope) -> Result<(), (Rule, String)> {
    let disk = sender.disk();
    let durable = disk.hard_state;
    let message = &envelope.message;
    let vote = match message.body {
        Body::RequestVote { pre_vote: true, .. }
        | Body::Vote {
            pre_vote: true,
            granted: true,
        } => return Ok(()),
        Body::RequestVote { .. } => Some(sender.id()),
        Body::Vote { granted: true, .. } => Some(envelope.to),
        _ => None,
    };
    if message.term != durable.term || (vote.is_some() && vote != durable.vote) {
        let text = format!("durable is {durable:?}, and {message:?} leaves");
        return Err((Rule::DurableTerm, text));
    }
    if let Body::AppendReply {
        result: AppendResult::Matched { durable },
        ..
    } = message.body
    {
        let end = usize::try_from(durable).unwrap_or(usize::MAX);
        let view = &sender.view;
        let (in_memory, on_disk) = (view.log.get(..end), view.disk.get(..end));
        if on_disk.is_none() || in_memory != on_disk {
            let text = format!(
                "up to {durable} is acknowledged; durable is {:?}, in memory {:?}",
                view.disk, view.log
            );
            return Err((Rule::DurableAcknowledgement, text));
        }
    }
    Ok(())
}
