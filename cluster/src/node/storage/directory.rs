//! Opens a replica's data directory, and recovers its log and its chat.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use telegraft_types::LONGEST_PROMISE;

use super::checkpoints::{self, Start};
use crate::chat::{Chat, Command};
use crate::env::{Disk, Env};
use crate::log::{
    Ballast, DirectoryLock, Identity, KnownPeers, LastCopy, LeaseNote, Log, LogOptions, Lost,
    Notice, StaleCopy,
};
use crate::node::error::NodeError;
use crate::node::settings::Settings;
use crate::raft::Restored;

/// An open data directory.
pub(crate) struct Opened {
    pub(crate) identity: Identity,
    pub(crate) known_peers: KnownPeers,
    pub(crate) log: Log,
    pub(crate) restored: Restored,
    pub(crate) chat: Chat,
    pub(crate) ballast: Ballast,
    /// Set if the directory is an older copy that is not refilled yet.
    pub(crate) stale_copy: Option<StaleCopy>,
    /// The longest promise on which a leader from before this start may rely.
    pub(crate) earlier_promise: Duration,
    pub(crate) lock: DirectoryLock,
}

/// Why a data directory is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Run,
    /// The replica becomes the only member, so no leader can overwrite its log.
    Recover,
}

/// Opens the data directory and recovers the log. Blocks.
pub(crate) fn open(
    env: &Env,
    settings: &Settings,
    seed: u64,
    purpose: Purpose,
) -> Result<Opened, NodeError> {
    let directory = &settings.data_dir;
    let (identity, lock) = Identity::load_or_create(
        env.disk.as_ref(),
        directory,
        &settings.cluster_id,
        settings.id,
        settings.bootstrap,
        seed,
    )?;
    refuse_if_lost(env.disk.as_ref(), directory)?;
    if purpose == Purpose::Run {
        refuse_if_last_copy(env.disk.as_ref(), directory)?;
    }
    let known_peers = KnownPeers::load(Arc::clone(&env.disk), directory)?;
    let (mut log, recovered) = Log::open(
        Arc::clone(&env.disk),
        &directory.join("log"),
        settings.bootstrap.then_some(&settings.members),
        log_options(settings, seed),
    )?;
    let ballast = Ballast::new(Arc::clone(&env.disk), directory, settings.segment_bytes);
    let retention = settings.limits.retention;
    log.keep_ballast(
        ballast.clone(),
        retention.is_on().then_some(Command::drops_messages),
    );
    if let Some((path, offset)) = &recovered.torn {
        tracing::warn!(
            "a torn batch at the end of the log was cut: {} at offset {offset}",
            path.display()
        );
    }
    if let Some(observer) = &env.observer {
        let now = env.clock.now();
        let torn = recovered.torn.is_some();
        observer.started(now, &identity.directory_id, &recovered.restored, torn);
    }
    let Start { chat, restored } = checkpoints::restore(
        env.disk.as_ref(),
        directory,
        &mut log,
        &recovered.restored,
        settings.limits.sessions,
    )?;
    let (applied, digest) = chat.applied();
    if let Some(observer) = &env.observer
        && applied > 0
    {
        if let Some(restored) = &restored {
            observer.began_anew(restored);
        }
        observer.loaded(applied, digest);
    }
    let restored = restored.unwrap_or(recovered.restored);
    let mut stale_copy = StaleCopy::load(env.disk.as_ref(), directory)?;
    let (index, term) = restored.last();
    if stale_copy
        .take_if(|to| StaleCopy { term, index } >= *to)
        .is_some()
    {
        StaleCopy::remove(env.disk.as_ref(), directory)?;
    }
    let term = restored.hard_state.term;
    let earlier_promise = match LeaseNote::load(env.disk.as_ref(), directory) {
        // ⚠ The note of another term says nothing about the last leader.
        Some(note) if note.term == term => note.promise,
        // A replica answers a leader only once that leader's term is durable.
        _ if term == 0 => Duration::ZERO,
        _ => LONGEST_PROMISE,
    };
    Ok(Opened {
        earlier_promise,
        identity,
        known_peers,
        log,
        restored,
        chat,
        ballast,
        stale_copy,
        lock,
    })
}

/// Fails if a peer has told this replica that its data directory is not the right one.
pub(super) fn refuse_if_lost(disk: &dyn Disk, directory: &Path) -> Result<(), NodeError> {
    match Lost::load(disk, directory)? {
        None => Ok(()),
        Some(Lost { reason }) => Err(NodeError::Lost {
            notice: directory.join(Lost::FILE),
            reason,
        }),
    }
}

/// Fails if this replica has found that its leader lacks committed entries.
pub fn refuse_if_last_copy(disk: &dyn Disk, directory: &Path) -> Result<(), NodeError> {
    match LastCopy::load(disk, directory)? {
        None => Ok(()),
        Some(LastCopy { index }) => Err(NodeError::LastCopy {
            directory: directory.to_owned(),
            index,
        }),
    }
}

pub(super) fn log_options(settings: &Settings, seed: u64) -> LogOptions {
    LogOptions {
        durability: settings.durability,
        segment_bytes: settings.segment_bytes,
        tail_bytes: settings.limits.raft_tail_bytes,
        seed,
        understands: Command::check_version,
        background_allocation: settings.background_allocation,
    }
}
