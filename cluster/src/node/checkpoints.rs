//! Writes checkpoints of the chat, and starts from the last one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::applier::blocking;
use super::context::Context;
use super::mailbox::{ClientInput, Input};
use super::metrics::gauge_value;
use super::{NodeError, Retention};
use crate::chat::{Action, Chat, Command, Image, SessionLimits};
use crate::env::Disk;
use crate::log::{Checkpoint, Durability, Log, LogError, LogReader, NewCheckpoint};
use crate::raft::{LogIndex, Restored, Term};

/// How many states may wait while another one is written.
pub(crate) const QUEUE_CAPACITY: usize = 1;
/// How often to look whether the log has caught up with a checkpoint.
const LOG_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// How long to wait for the outcome of a proposal.
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(5);

/// The actor that writes checkpoints. After each one, the log may drop what the chat has dropped before, and the leader
/// proposes to drop more messages if there are too many. Encoding and writing happen on other threads.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    pub(crate) images: mpsc::Receiver<Image>,
    pub(crate) reader: LogReader,
    pub(crate) directory: PathBuf,
    pub(crate) durability: Durability,
    pub(crate) retention: Retention,
    pub(crate) context: Context,
}

impl Checkpoints {
    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        let life = self.context.life.clone();
        life.until_stopped(self.write_all()).await;
    }

    async fn write_all(&mut self) {
        while let Some(image) = self.images.recv().await {
            let (index, _) = image.applied();
            let dropped = image.kept_from();
            let begun = self.context.now();
            match self.write(image).await {
                Ok(keep_from) => {
                    let metrics = &self.context.metrics;
                    metrics.checkpoint_index.set(gauge_value(index));
                    let time = self.context.now().since(begun);
                    metrics.checkpoint_seconds.set(time.as_secs_f64());
                    // Sending fails only if the node has stopped.
                    let dropped = Input::Dropped { first: dropped };
                    let _ = self.context.lanes.peers.send(dropped).await;
                    if let Some(keep_from) = keep_from {
                        self.propose_to_drop(keep_from).await;
                    }
                }
                // The old checkpoint still serves.
                Err(error) => {
                    tracing::warn!(index, "cannot write a checkpoint: {error}");
                    self.discard().await;
                }
            }
        }
    }

    /// Writes a checkpoint. Returns the first entry to keep, if there are messages to drop.
    async fn write(&self, image: Image) -> io::Result<Option<LogIndex>> {
        let at = (image.applied().0, image.term());
        let (disk, directory) = (Arc::clone(&self.context.env.disk), self.directory.clone());
        let (durability, retention) = (self.durability, self.retention);
        let reader = self.reader.clone();
        let written = self.blocking(move || {
            let mut new = NewCheckpoint::create(disk, &directory, at, durability)?;
            image.encode(|piece| new.write(piece))?;
            let messages = retention.messages.map(|messages| image.newest(messages));
            let bytes = retention.bytes.and_then(|bytes| reader.newest(bytes));
            let keep_from = messages.max(bytes);
            Ok((new, keep_from.filter(|first| *first > image.kept_from())))
        });
        let (new, keep_from) = written.await?;
        while !self.log_holds(at).await? {
            tokio::time::sleep(LOG_CHECK_INTERVAL).await;
        }
        self.blocking(move || new.publish()).await?;
        Ok(keep_from)
    }

    /// Proposes that all replicas drop the messages before entry `index`. Only the leader's proposal has an effect.
    async fn propose_to_drop(&self, index: LogIndex) {
        let command = Command {
            key: None,
            sent_at_ms: self.context.env.clock.wall_ms(),
            action: Action::DropBefore { index },
        };
        let (reply, answer) = oneshot::channel();
        let write = Input::Client(ClientInput::Write {
            command: command.encode(),
            reply,
            queued_at: self.context.now(),
        });
        // If the proposal is lost, the next checkpoint leads to another one.
        if self.context.lanes.clients.try_send(write).is_ok() {
            let _ = timeout(PROPOSAL_TIMEOUT, answer).await;
        }
    }

    /// Whether the entry with this index and term is durable in the log. Other replicas can commit it earlier.
    async fn log_holds(&self, (index, term): (LogIndex, Term)) -> io::Result<bool> {
        let reader = self.reader.clone();
        self.blocking(move || match reader.read(index, index, 0) {
            Ok(entries) => Ok(entries.first().is_some_and(|entry| entry.term == term)),
            Err(LogError::NotThere(_)) => Ok(false),
            Err(error) => Err(io::Error::other(error)),
        })
        .await
    }

    async fn discard(&self) {
        let (disk, directory) = (Arc::clone(&self.context.env.disk), self.directory.clone());
        // If this fails too, the next checkpoint replaces the file.
        let _ = self
            .blocking(move || NewCheckpoint::discard(disk.as_ref(), &directory))
            .await;
    }

    /// Runs blocking work on another thread.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        match blocking(self.context.env.spawner.as_ref(), work).await {
            Some(done) => done,
            // The node is stopping, which ends this actor too.
            None => std::future::pending().await,
        }
    }
}

/// The state with which a node starts.
pub(super) struct Start {
    pub(super) chat: Chat,
    /// The log, if it had to begin anew after a checkpoint from the leader.
    pub(super) restored: Option<Restored>,
}

/// Restores the chat from the checkpoint of a data directory. Without one that fits the log, the chat begins empty, and
/// the whole log is replayed.
///
/// # Errors
/// The log needs the checkpoint, because entries were dropped, and the checkpoint cannot be used. Or a log that must begin
/// anew has no room for that.
pub(super) fn restore(
    disk: &dyn Disk,
    directory: &Path,
    log: &mut Log,
    restored: &Restored,
    limits: SessionLimits,
) -> Result<Start, NodeError> {
    // What an earlier process has left behind only takes space.
    let _ = NewCheckpoint::discard_all(disk, directory);
    let chat = match Checkpoint::read(disk, directory) {
        Ok(None) => Err("it is missing".to_owned()),
        Ok(Some(checkpoint)) => {
            let (received, last) = (checkpoint.received, (checkpoint.index, checkpoint.term));
            let chat = Chat::restore(checkpoint.state, limits).map_err(|error| error.to_string());
            match chat {
                Ok(chat) if restored.holds(last) => Ok(chat),
                Ok(chat) if received => return begin_anew(log, restored, chat),
                Ok(_) => Err(format!("the log does not hold its last entry, {}", last.0)),
                Err(error) => Err(error),
            }
        }
        Err(error) => Err(error.to_string()),
    };
    let chat = match chat {
        Ok(chat) => chat,
        Err(why) if restored.base.0 > 0 => {
            return Err(NodeError::Checkpoint {
                directory: directory.to_owned(),
                base: restored.base.0,
                why,
            });
        }
        Err(why) => {
            if restored.last_index > 0 {
                tracing::info!("the whole log is replayed instead of a checkpoint: {why}");
            }
            Chat::with_limits(limits)
        }
    };
    let restored = None;
    Ok(Start { chat, restored })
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
