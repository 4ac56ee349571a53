//! Writes checkpoints of the chat, and starts from the last one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::timeout;

use super::drops::{Drops, SPACE_CHECK_INTERVAL};
use crate::chat::{Chat, Image, SessionLimits};
use crate::env::Disk;
use crate::log::{
    Ballast, Checkpoint, CheckpointError, Durability, Log, LogReader, NewCheckpoint,
    is_out_of_space,
};
use crate::node::error::NodeError;
use crate::node::mailboxes::consensus::Input;
use crate::node::shared::context::Context;
use crate::node::shared::metrics::gauge_value;
use crate::raft::{LogIndex, Restored, Term};

/// How often to look whether the log has caught up with a checkpoint.
const LOG_CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// After a checkpoint, the actor pauses this many times as long as it took, before it writes another for lack of space.
const URGENT_PAUSE_FACTOR: u32 = 4;

/// The actor that writes checkpoints. After each one, the log may drop what the chat has dropped before, and the leader
/// proposes to drop more messages if there are too many. Encoding and writing happen on other threads.
///
/// Usually the applier decides when a checkpoint is due, by the number of new entries. But no new entries arrive while
/// this replica's disk or its followers' disks are full. So this actor then asks the applier for the state.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    pub(crate) images: mpsc::Receiver<Image>,
    pub(crate) drops: Drops,
    pub(crate) reader: LogReader,
    pub(crate) ballast: Ballast,
    /// The last entry in the durable checkpoint.
    pub(crate) written: LogIndex,
    pub(crate) directory: PathBuf,
    pub(crate) durability: Durability,
    pub(crate) context: Context,
}

impl Checkpoints {
    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        let lifecycle = self.context.lifecycle.clone();
        let drops = self.drops.clone();
        let both = async {
            tokio::select! {
                biased;
                () = self.write_all() => {}
                () = drops.propose_while_full() => {}
            }
        };
        lifecycle.until_stopped(both).await;
    }

    async fn write_all(&mut self) {
        let (mut pause, mut has_failed) = (SPACE_CHECK_INTERVAL, false);
        while let Some(image) = self.next_image(pause).await {
            let (index, _) = image.applied();
            let begun = self.context.now();
            let written = self.write(&image).await;
            let took = self.context.now().since(begun);
            pause = SPACE_CHECK_INTERVAL.max(took * URGENT_PAUSE_FACTOR);
            self.measure_free_space().await;
            if let Err(error) = &written {
                // The previous checkpoint is still valid.
                if !has_failed {
                    tracing::warn!(index, "cannot write a checkpoint: {error}");
                }
                self.discard(is_out_of_space(error)).await;
            } else {
                self.drop_old(image).await;
            }
            has_failed = written.is_err();
        }
    }

    /// Waits for the next state that needs a checkpoint. Looks for a lack of space after each `pause`.
    async fn next_image(&mut self, pause: Duration) -> Option<Image> {
        if !self.drops.retention.is_on() {
            return self.images.recv().await;
        }
        loop {
            if let Ok(image) = timeout(pause, self.images.recv()).await {
                return image;
            }
            let lacks_space =
                !self.measure_free_space().await || self.context.shared.refuses_writes();
            if lacks_space && let Some(image) = self.drops.current_image().await {
                return Some(image);
            }
        }
    }

    /// Publishes how much space the disk has left. Returns whether another segment fits.
    async fn measure_free_space(&self) -> bool {
        let ballast = self.ballast.clone();
        let space = self
            .context
            .blocking(move || ballast.measure_free_space())
            .await;
        self.context.shared.set_free_space(space);
        space.beside_ballast.is_some()
    }

    /// Writes `image` as the durable checkpoint, unless the checkpoint already has this state or a later one.
    async fn write(&mut self, image: &Image) -> io::Result<()> {
        let at = (image.applied().0, image.term());
        if at.0 <= self.written {
            return Ok(());
        }
        // Other replicas can commit the entry before it is durable here. ⚠ The file is written only afterwards, because on a
        // full disk it would take the space that this entry needs.
        while !self.log_holds(at).await? {
            tokio::time::sleep(LOG_CHECK_INTERVAL).await;
        }
        let begun = self.context.now();
        let (disk, directory) = (Arc::clone(&self.context.env.disk), self.directory.clone());
        let (durability, image) = (self.durability, image.clone());
        let written = self.context.blocking(move || {
            let mut new = NewCheckpoint::create(disk, &directory, at, durability)?;
            image.encode(|piece| new.write(piece)).map(|()| new)
        });
        let new = written.await?;
        self.context.blocking(move || new.publish()).await?;
        self.written = at.0;
        let metrics = &self.context.metrics;
        metrics.checkpoint_index.set(gauge_value(at.0));
        let took = self.context.now().since(begun);
        metrics.checkpoint_seconds.set(took.as_secs_f64());
        Ok(())
    }

    /// Lets the log drop what the chat had dropped in this state, and proposes to drop more if there are too many messages.
    /// ⚠ The durable checkpoint must have this state or a later one.
    async fn drop_old(&self, image: Image) {
        let first = image.kept_from();
        // Sending fails only if the node has stopped.
        let _ = self
            .context
            .lanes
            .peers
            .send(Input::Dropped { first })
            .await;
        self.drops.propose_dropping_excess(image).await;
    }

    async fn log_holds(&self, entry: (LogIndex, Term)) -> io::Result<bool> {
        let reader = self.reader.clone();
        let holds = self.context.blocking(move || reader.holds(entry));
        holds.await.map_err(io::Error::other)
    }

    /// Removes an unfinished checkpoint. If the disk was full and retention can free it, releases the ballast for the next one.
    async fn discard(&self, found_no_space: bool) {
        let (disk, directory) = (Arc::clone(&self.context.env.disk), self.directory.clone());
        let ballast =
            (found_no_space && self.drops.retention.is_on()).then(|| self.ballast.clone());
        self.context
            .blocking(move || {
                // If this fails too, the next checkpoint replaces the file.
                let _ = NewCheckpoint::discard(disk.as_ref(), &directory);
                ballast.inspect(Ballast::release);
            })
            .await;
    }
}

/// The state with which a node starts.
pub(super) struct Start {
    pub(super) chat: Chat,
    /// The log's new state, if the log was reset to continue from the leader's checkpoint.
    pub(super) restored: Option<Restored>,
}

/// Restores the chat from the checkpoint of a data directory. Without one that fits the log, the chat begins empty, and
/// the whole log is replayed.
///
/// # Errors
/// The log needs the checkpoint, because entries were dropped, and the checkpoint cannot be used. Or a log that must begin
/// anew has no space for that.
pub(super) fn restore(
    disk: &dyn Disk,
    directory: &Path,
    log: &mut Log,
    restored: &Restored,
    limits: SessionLimits,
) -> Result<Start, NodeError> {
    // Remove the unfinished checkpoints of an earlier process, which only take space.
    let _ = NewCheckpoint::discard_all(disk, directory);
    let loaded =
        usable_checkpoint(Checkpoint::read(disk, directory), restored).and_then(|checkpoint| {
            let chat =
                Chat::restore(checkpoint.state, limits).map_err(|error| error.to_string())?;
            Ok((chat, restored.holds((checkpoint.index, checkpoint.term))))
        });
    let chat = match loaded {
        Ok((chat, true)) => chat,
        Ok((chat, false)) => return begin_anew(log, restored, chat),
        Err(why) => {
            require_whole_log(directory, restored, why)?;
            Chat::with_limits(limits)
        }
    };
    let restored = None;
    Ok(Start { chat, restored })
}

/// Returns the checkpoint if the log holds its last entry, or if it came from the leader. Otherwise says why it is unusable.
pub(super) fn usable_checkpoint(
    read: Result<Option<Checkpoint>, CheckpointError>,
    restored: &Restored,
) -> Result<Checkpoint, String> {
    match read {
        Ok(Some(found)) if found.received || restored.holds((found.index, found.term)) => Ok(found),
        Ok(Some(found)) => Err(format!(
            "the log does not hold its last entry, {}",
            found.index
        )),
        Ok(None) => Err("it is missing".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

/// Checks that the log has all entries, because the checkpoint cannot be used for the reason `why`.
pub(super) fn require_whole_log(
    directory: &Path,
    restored: &Restored,
    why: String,
) -> Result<(), NodeError> {
    if restored.base.0 > 0 {
        return Err(NodeError::Checkpoint {
            directory: directory.to_owned(),
            base: restored.base.0,
            why,
        });
    }
    if restored.last_index > 0 {
        tracing::info!("the whole log is replayed instead of a checkpoint: {why}");
    }
    Ok(())
}

/// Starts from a checkpoint of the leader, which the log does not reach. The log goes on with the first entry that the
/// checkpoint keeps, so that it will have the texts of all messages. ⚠ If the log has entries from there on, it keeps them:
/// the leader relies on all that this replica has acknowledged.
fn begin_anew(log: &mut Log, restored: &Restored, chat: Chat) -> Result<Start, NodeError> {
    let base = chat.log_base();
    let restored = if restored.holds(base) {
        // The log has begun anew at an earlier start, or another leader has sent the missing entries.
        None
    } else {
        Some(log.begin_after(base, chat.members_at(base.0).cloned())?)
    };
    Ok(Start { chat, restored })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chat::{Action, Command};
    use crate::log::LogOptions;
    use crate::raft::{Append, Configuration, Entry, Payload};
    use crate::testbed::sim::SimDisk;

    fn entry(index: LogIndex) -> Entry {
        let drop = Command {
            key: None,
            sent_at_ms: 0,
            action: Action::DropBefore { index: 21 },
        };
        let payload = if index == 40 {
            Payload::Command(drop.encode())
        } else {
            Payload::Noop
        };
        Entry {
            index,
            term: 1,
            payload,
        }
    }

    /// Starts a replica that has a log up to `last`, and a checkpoint of its leader up to entry 50 that keeps the entries
    /// from 21 on. Returns the base of its log and its last entry.
    fn start(last: LogIndex) -> ((LogIndex, Term), LogIndex) {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new());
        let directory = Path::new("/data");
        let options = LogOptions {
            durability: Durability::Fsync,
            segment_bytes: 1 << 20,
            tail_bytes: 0,
            seed: 1,
            understands: Command::check_version,
            background_allocation: false,
        };
        let members = Some(&Configuration::default());
        let opened = Log::open(Arc::clone(&disk), directory, members, options.clone());
        let (mut log, _) = opened.unwrap();
        let append = Append {
            batch: 1,
            hard_state: None,
            entries: (1..=last).map(entry).collect(),
        };
        log.append(vec![append]).unwrap();
        drop(log);
        let mut chat = Chat::new();
        for index in 1..=50 {
            chat.apply(&entry(index)).unwrap();
        }
        let durability = Durability::Fsync;
        let received = NewCheckpoint::receive(Arc::clone(&disk), directory, (50, 1), durability);
        let mut received = received.unwrap();
        let written = chat.image().encode(|piece| received.write(piece));
        written.and_then(|()| received.publish()).unwrap();

        let opened = Log::open(Arc::clone(&disk), directory, members, options);
        let (mut log, recovered) = opened.unwrap();
        let limits = SessionLimits::REPLICATED;
        let restored = recovered.restored;
        let start = restore(disk.as_ref(), directory, &mut log, &restored, limits).unwrap();
        assert_eq!(start.chat.applied(), chat.applied());
        let restored = start.restored.unwrap_or(restored);
        (restored.base, restored.last_index)
    }

    #[test]
    fn a_late_checkpoint_removes_no_acknowledged_entry() {
        // Entry 20 is the last one that the leader has dropped.
        assert_eq!(start(19), ((20, 1), 20));
        assert_eq!(start(20), ((0, 0), 20));
        assert_eq!(start(35), ((0, 0), 35));
    }
}
