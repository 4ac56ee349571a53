//! Makes one replica the only member of its cluster, after the majority is lost for good.

use std::path::Path;
use std::sync::Arc;

use super::checkpoints;
use super::directory::{Opened, Purpose, log_options, open, refuse_if_lost};
use crate::chat::Command;
use crate::env::{Env, OwnedDisk, ReadOnlyDisk};
use crate::log::{
    Checkpoint, DirectoryLock, Identity, IdentityError, LastCopy, LeaseNote, Log, MissingSegment,
    Notice,
};
use crate::node::error::NodeError;
use crate::node::settings::{DEFAULT_SEGMENT_BYTES, Settings};
use crate::raft::{
    Append, Configuration, Entry, HardState, LogIndex, Members, NodeId, Payload, Term,
};

/// A stopped replica that could go on alone. Its data directory is locked as long as this exists.
#[derive(Debug)]
pub struct Survivor {
    env: Env,
    settings: Settings,
    lock: Option<DirectoryLock>,
    /// The replica.
    pub id: NodeId,
    /// The id of the replica's cluster.
    pub cluster_id: String,
    /// The index and term of the last entry in its log. Of several survivors, the one with the latest term has the most
    /// messages, and among those the one with the highest index.
    pub last: (LogIndex, Term),
    /// The members at the end of the replica's log.
    pub members: Members,
}

impl Survivor {
    /// Reads the data directory of a stopped replica, and opens nothing for writing.
    ///
    /// # Errors
    /// There is no replica, it runs, or it cannot go on alone: its files are damaged, or its log has not reached its
    /// leader's checkpoint.
    pub fn open(data_dir: &Path) -> Result<Survivor, NodeError> {
        let mut env = Env::system().map_err(NodeError::Randomness)?;
        let reading = Env {
            disk: Arc::new(ReadOnlyDisk),
            ..env.clone()
        };
        let survivor = Survivor::open_in(reading, data_dir, DEFAULT_SEGMENT_BYTES)?;
        // The replica has created `log` itself. The directory above it may be a volume of root.
        if let Some(disk) = OwnedDisk::for_owner_of(&data_dir.join("log")) {
            env.disk = Arc::new(disk);
        }
        Ok(Survivor { env, ..survivor })
    }

    /// Like [`Survivor::open`], for simulations.
    pub fn open_in(env: Env, data_dir: &Path, segment_bytes: u64) -> Result<Survivor, NodeError> {
        let disk = env.disk.as_ref();
        let Some(identity) = Identity::of_replica(disk, data_dir)? else {
            return Err(IdentityError::Empty(data_dir.to_owned()).into());
        };
        let lock = DirectoryLock::of_existing(disk, data_dir)?;
        refuse_if_lost(disk, data_dir)?;
        if let Some(missing) = MissingSegment::find(disk, data_dir) {
            tracing::warn!("{missing}");
        }
        let (id, cluster_id) = (identity.node_id, identity.cluster_id);
        let settings = Settings {
            segment_bytes,
            background_allocation: false,
            ..Settings::new(id, &cluster_id, Configuration::default(), data_dir.into())
        };
        let options = log_options(&settings, env.seed);
        let restored = Log::inspect(Arc::clone(&env.disk), &data_dir.join("log"), &options)?;
        match checkpoints::usable_checkpoint(Checkpoint::read(disk, data_dir), &restored) {
            // ⚠ New entries would reuse the indexes of messages in the checkpoint, which would then show the wrong texts.
            Ok(ahead) if !restored.holds((ahead.index, ahead.term)) => {
                let checkpoint = ahead.index;
                return Err(NodeError::CatchingUp { id, checkpoint });
            }
            Ok(_) => {}
            Err(why) => checkpoints::require_whole_log(data_dir, &restored, why)?,
        }
        Ok(Survivor {
            id,
            cluster_id,
            last: restored.last(),
            members: restored.in_force(),
            env,
            settings,
            lock,
        })
    }

    /// Makes this replica the only member. At its next start it leads, and everything in its log counts as committed. The
    /// cluster gets a new id, which locks the other replicas out.
    ///
    /// ⚠ The other replicas must never start again: a majority of them would still be a cluster of its own.
    ///
    /// # Errors
    /// The replica is not a member, or its files cannot be written.
    pub fn go_on_alone(self) -> Result<(), NodeError> {
        let members = self.members.all();
        let address = members
            .get(&self.id)
            .ok_or(NodeError::NotAMember(self.id))?;
        let voters = [(self.id, (*address).to_owned())].into();
        let (disk, directory) = (self.env.disk.as_ref(), &self.settings.data_dir);
        drop(self.lock);
        let Opened {
            identity,
            mut log,
            restored,
            ballast,
            stale_copy,
            lock: _lock,
            ..
        } = open(&self.env, &self.settings, self.env.seed, Purpose::Recover)?;
        // Release the ballast, because the disk may be too full for the new entry.
        ballast.release();
        log.keep_ballast(ballast, Some(Command::drops_messages));
        // No other replica can lead this term or an earlier one now. An entry of this term also ends the wait for a refill.
        let term = 1 + stale_copy
            .map_or(0, |to| to.term)
            .max(restored.hard_state.term);
        let entry = Entry {
            index: restored.last_index + 1,
            term,
            payload: Payload::Configuration(Configuration {
                voters,
                ..Configuration::default()
            }),
        };
        // Remove the lease note, whose term the new cluster may reuse. If the disk fails here, it fails in the next step too.
        let _ = LeaseNote::remove(disk, directory);
        // ⚠ Store the new cluster id before the new members. After a crash between the two, the command can be repeated.
        identity.recovered(self.env.seed).store(disk, directory)?;
        let completion = log.append(vec![Append {
            batch: 1,
            hard_state: Some(HardState {
                term,
                vote: Some(self.id),
            }),
            entries: vec![entry],
        }])?;
        if completion.entries_through == 0 {
            identity.store(disk, directory)?;
            return Err(NodeError::NoRoom);
        }
        Ok(LastCopy::remove(disk, directory)?)
    }
}
