//! The warnings of a start, and the text of a refusal.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use telegraft_cluster::raft::NodeId;
use telegraft_types::shell_word;

use super::decision::{Loss, Plan, Refusal};
use super::directory::{Directories, Directory};
use super::remedy::Remedy;
use crate::layout::replica_dir;

/// The most entries of a data directory that a refusal names.
const MAX_NAMED: usize = 12;

/// The advice if no replica has the data.
pub(crate) const RESTORE_ADVICE: &str = "restore a backup:
  1. Move all node-<id> directories out of the data directory. Keep them: they may hold messages that the backup lacks.
  2. Move the backup to node-<id> in the data directory. `telegraft recover --data-dir BACKUP` shows its id.
  3. Run `telegraft recover --data-dir DIR --yes` for that directory, and start the cluster again.";

pub(super) fn warnings(data_dir: &Path, directories: &Directories, plan: &Plan) -> Vec<String> {
    let mut warnings = Vec::new();
    warnings.extend(plan.loss.iter().map(loss_warning));
    if !plan.awaited.is_empty() {
        warnings.push(format!(
            "The cluster has no majority without these members, which have no directory here: {}. \
             It waits for them, so start them with `telegraft node`. If they are lost for good, stop \
             the cluster, and run `telegraft recover --data-dir DIR` for a surviving replica.",
            list(&plan.awaited)
        ));
    }
    let unused = &(&plan.unused - &plan.superseded) - &plan.started_by_user;
    if !unused.is_empty() {
        let mut warning = "The cluster does not use these directories, so it does not serve \
                           messages that only they hold:"
            .to_owned();
        for number in &unused {
            warning += &describe(data_dir, *number, &directories[number]);
        }
        warning += "\nIf you do not need them, move them out of the data directory. To serve one of \
                    them instead, stop the cluster, move all other node-<id> directories out, and \
                    start it again: it then says if a step is missing.";
        warnings.push(warning);
    }
    warnings
}

fn loss_warning(loss: &Loss) -> String {
    match loss {
        Loss::OlderData(returned) => format!(
            "The cluster goes back to its earlier members. These replicas had been removed, and \
             start again: {}. The messages written since their removal are missing, including \
             those of a recovered cluster that ran without them.",
            list(returned)
        ),
        Loss::Recovered(numbers) => format!(
            "The messages of a recovered cluster are missing. It is in {}, but the replicas from \
             before the recovery start, because cluster.json is lost and they may have run last.",
            list(numbers.iter().map(|number| format!("node-{number}")))
        ),
    }
}

pub(super) fn started_by_user(id: NodeId) -> String {
    format!(
        "Replica {id}, in node-{id}, is a member that you start yourself. Unless it runs already, \
         start it with `telegraft node`, as before."
    )
}

pub(super) fn superseded(data_dir: &Path, id: NodeId) -> String {
    let path = replica_dir(data_dir, id);
    format!(
        "Replica {id} was removed, so {} is not used.",
        path.display()
    )
}

/// Returns new lines with the choices after the replicas with the `newest` log have failed.
pub(crate) fn newest_log_advice(data_dir: &Path, newest: &BTreeSet<NodeId>) -> String {
    let remedy = Remedy {
        kept: BTreeMap::new(),
        moved_away: newest.clone(),
        recovered: None,
    };
    format!(
        "\nThe cluster does not start without the newest log, which is in {}. The other replicas may be older copies, and \
         would overwrite its messages.\nRemove the cause, and start the cluster again. Or go on without that log, and \
         keep it: it may hold acknowledged messages. For that, run these commands before the next start:\n  {}",
        list(newest.iter().map(|id| format!("node-{id}"))),
        commands(data_dir, &remedy).join("\n  ")
    )
}

pub(super) fn refusal(data_dir: &Path, reason: Refusal, details: &str) -> String {
    format!(
        "the cluster in {} does not start, and nothing was changed. {}{details}",
        data_dir.display(),
        reason_text(reason)
    )
}

/// The details of a refusal if the `content` of the data directory includes no replica's directory.
pub(super) fn other_content(content: &[OsString]) -> String {
    let mut names = list(content.iter().take(MAX_NAMED).map(|name| name.display()));
    if content.len() > MAX_NAMED {
        names += &format!(" and {} more", content.len() - MAX_NAMED);
    }
    format!(
        " It holds: {names}.\nTo start afresh, move all that away, or give another \
         --data-dir. To keep a chat, put its original directories back, or {RESTORE_ADVICE}"
    )
}

/// The details of a refusal that these `commands` repair.
pub(super) fn repairs(commands: &[String]) -> String {
    format!(
        "\n  {}\nThen start the cluster again.",
        commands.join("\n  ")
    )
}

/// The details of any other refusal. `own_entries` has the number of entries that only each remedy serves, if known.
pub(super) fn choices(
    data_dir: &Path,
    directories: &Directories,
    reason: Refusal,
    remedies: &[Remedy],
    own_entries: &[u64],
) -> String {
    let mut text = String::new();
    for (number, directory) in directories {
        text += &describe(data_dir, *number, directory);
    }
    if remedies.is_empty() {
        return format!(
            "{text}\nIf you still have the replicas' original directories, put them back. \
             Otherwise start a new cluster with another --data-dir, or {RESTORE_ADVICE}"
        );
    }
    if remedies.len() > 1 {
        let kind = match reason {
            Refusal::SeparateClusters => "cluster",
            _ => "side",
        };
        text += &format!(
            "\nChoose one {kind}, because their messages cannot be merged. The order is no recommendation."
        );
    }
    if !own_entries.is_empty() {
        text += " A log entry is not always a message: each election adds one too.";
    }
    for (position, remedy) in remedies.iter().enumerate() {
        text.push('\n');
        if remedies.len() > 1 {
            text += &format!("Choice {}: ", position + 1);
        }
        text += &remedy_text(reason, remedy, own_entries.get(position).copied());
        for command in commands(data_dir, remedy) {
            text += &format!("\n  {command}");
        }
    }
    text += "\nThen start the cluster again.";
    if remedies.iter().any(|remedy| !remedy.moved_away.is_empty()) {
        text += " Keep the moved directories: they may hold messages that the cluster lacks.";
    }
    if remedies
        .iter()
        .any(|remedy| moves_member_away(directories, remedy))
    {
        text += "\nIf the start then reports that a moved replica has stopped, replace it with `telegraft admin replace`.";
    }
    if directories.values().any(|directory| directory.log.is_err()) {
        text += &format!("\nIf an unusable directory had newer messages, {RESTORE_ADVICE}");
    }
    text
}

/// Whether the cluster that the `remedy` serves keeps a member whose directory is gone.
fn moves_member_away(directories: &Directories, remedy: &Remedy) -> bool {
    let Some((_, log)) = remedy.served(directories) else {
        return false;
    };
    let mut moved = remedy.moved_away.iter();
    remedy.recovered.is_none()
        && moved.any(|id| log.members.contains(*id) && !remedy.kept.contains_key(id))
}

/// Says what a `remedy` serves, and what it may lose.
fn remedy_text(reason: Refusal, remedy: &Remedy, own_entries: Option<u64>) -> String {
    let action = match (remedy.recovered, reason) {
        (None, _) => "Serve the messages of",
        (Some(_), Refusal::Conflict | Refusal::Fork | Refusal::LostCommit) => "Recover from",
        (Some(_), _) => {
            "If you cannot put back the other replicas' latest directories, recover from"
        }
    };
    let names = list(remedy.kept.values().map(|number| format!("node-{number}")));
    let count = match own_entries {
        None => String::new(),
        Some(1) => " 1 log entry is only in this choice.".to_owned(),
        Some(count) => format!(" {count} log entries are only in this choice."),
    };
    let warning = if remedy.recovered.is_some() || !remedy.moved_away.is_empty() {
        " ⚠ The cluster loses the messages that only the other directories have."
    } else {
        ""
    };
    format!("{action} {names}.{count}{warning} Run:")
}

fn reason_text(reason: Refusal) -> &'static str {
    match reason {
        Refusal::NoDirectory => {
            "A new chat begins only in an empty directory, and no node-<id> here has a replica's log."
        }
        Refusal::SeparateClusters => "Its directories belong to separate clusters:",
        Refusal::Stranger => {
            "The replicas that could start have never met another one that has data, so they may \
             have lost their own:"
        }
        Refusal::Misnamed => "A directory has the name of another replica:",
        Refusal::OutdatedMajority => {
            "No majority of the voters has its latest data. Some directories are older copies, \
             which could elect a leader that lacks the newer messages:"
        }
        Refusal::Conflict => {
            "The log with the latest term would overwrite entries of other logs, which may be \
             acknowledged messages. It may come from a backup that was started:"
        }
        Refusal::Fork => {
            "Some logs have different entries with the same term and index, so two copies of the \
             cluster have run. One may be a backup that was started:"
        }
        Refusal::LostCommit => {
            "The log that it would serve lacks entries that a replica has recorded as committed. \
             It may come from a backup:"
        }
        Refusal::Denied => "This user may not read the directories of all replicas. Run:",
        Refusal::NoMajority => "No majority of the voters has its data:",
    }
}

/// Returns a new line that says what a directory holds.
fn describe(data_dir: &Path, number: NodeId, directory: &Directory) -> String {
    let mut line = format!("\n  {}", replica_dir(data_dir, number).display());
    if let Some(identity) = &directory.identity {
        let (cluster, owner) = (&identity.cluster_id, identity.node_id);
        line += &format!(" belongs to cluster {cluster}, replica {owner}");
        if owner != number {
            line += &format!(" (its name must be node-{owner})");
        }
        line.push(',');
    }
    match &directory.log {
        Ok(log)
            if directory
                .owner()
                .is_some_and(|id| !log.members.contains(id)) =>
        {
            format!(
                "{line} last index {} of term {}, not a member",
                log.last.1, log.last.0
            )
        }
        Ok(log) => format!("{line} last index {} of term {}", log.last.1, log.last.0),
        Err(unusable) => format!("{line} cannot be used: {unusable}"),
    }
}

/// The shell commands of a remedy.
fn commands(data_dir: &Path, remedy: &Remedy) -> Vec<String> {
    let path = |number| replica_dir(data_dir, number);
    let mut renamed = remedy.kept.clone();
    renamed.retain(|replica, number| replica != number);
    // Whatever has a name that is needed must go first, or `mv` would move a directory into it.
    let mut moved = remedy.moved_away.clone();
    moved.extend(renamed.keys().filter(|replica| path(**replica).exists()));

    let mut commands = Vec::new();
    let aside = free_name(data_dir);
    if !moved.is_empty() {
        let sources: Vec<String> = moved
            .iter()
            .map(|number| shell_word(path(*number)))
            .collect();
        commands.push(format!("mkdir {}", shell_word(&aside)));
        commands.push(format!("mv {} {}", sources.join(" "), shell_word(&aside)));
    }
    for (replica, number) in renamed {
        let source = if moved.contains(&number) {
            replica_dir(&aside, number)
        } else {
            path(number)
        };
        commands.push(format!(
            "mv {} {}",
            shell_word(&source),
            shell_word(path(replica))
        ));
    }
    if let Some(replica) = remedy.recovered {
        let directory = shell_word(path(replica));
        commands.push(format!("telegraft recover --data-dir {directory} --yes"));
    }
    commands
}

/// A new directory for the directories that a remedy moves away.
fn free_name(data_dir: &Path) -> PathBuf {
    let mut paths = (1..=u64::MAX).map(|number| data_dir.join(format!("unused-{number}")));
    let free = paths.find(|path| !path.exists());
    free.expect("no directory has that many entries")
}

fn list(items: impl IntoIterator<Item = impl ToString>) -> String {
    let texts: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    texts.join(", ")
}
