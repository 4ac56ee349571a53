//! Brings the leader's checkpoint to a replica that lacks entries which the leader has dropped.
//!
//! The leader offers its checkpoint. The replica asks for as many pieces at once as keep its link busy, and writes them
//! to its disk. If a piece is lost, or another replica leads by now, the replica asks again for what is missing. Then it checks
//! the whole file and [starts again](crate::node::Node::starts_again) from it.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::outbox::Outboxes;
use super::wire::{Frame, Piece, Transfer};
use crate::chat::{Chat, SessionLimits};
use crate::log::{Ballast, CheckpointFile, Durability, LogReader, NewCheckpoint, is_out_of_space};
use crate::node::mailboxes::consensus::Input;
use crate::node::shared::context::Context;
use crate::node::shared::health::ReadFor;
use crate::node::shared::state::Applied;
use crate::raft::{LogIndex, NodeId, Term, Window};
use crate::time::Time;

/// The length of a piece, in bytes. All versions must use the same, because a replica computes offsets to ask ahead.
const PIECE_BYTES: usize = 256 << 10;
/// The most pieces that a replica asks for at once. A leader of an earlier version has space for no more requests.
const MAX_OPEN_PIECES: usize = 16;
/// The pause after each piece. With it, a transfer takes at most 50 MB a second from the leader's disk and network.
const PAUSE: Duration = Duration::from_millis(5);
/// If no piece has arrived for this long, the leader's next offer makes the replica ask again.
const LOST_AFTER: Duration = Duration::from_secs(1);
/// After this long without any message about a checkpoint, unfinished transfers end, because their files take disk space.
const GIVEN_UP_AFTER: Duration = Duration::from_secs(60);

/// The actor that sends and receives checkpoints.
#[derive(Debug)]
pub(crate) struct Transfers {
    pub(crate) inbox: mpsc::Receiver<(NodeId, Transfer)>,
    pub(crate) outboxes: watch::Receiver<Outboxes>,
    pub(crate) directory: PathBuf,
    pub(crate) durability: Durability,
    pub(crate) sessions: SessionLimits,
    pub(crate) applied: watch::Receiver<Applied>,
    pub(crate) reader: LogReader,
    pub(crate) ballast: Ballast,
    pub(crate) context: Context,
    /// How long the pieces that this replica has asked for may take to arrive.
    pub(crate) longest_wait: Duration,
    /// The checkpoints that followers are receiving.
    pub(crate) sending: BTreeMap<NodeId, CheckpointFile>,
    pub(crate) arriving: Option<Arriving>,
}

/// A checkpoint of which some pieces have arrived.
#[derive(Debug)]
pub(crate) struct Arriving {
    at: (LogIndex, Term),
    file: NewCheckpoint,
    /// When the last piece arrived.
    last: Time,
    /// The pieces that this replica has asked for. They follow those in the file.
    asked: Window,
}

impl Transfers {
    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        let lifecycle = self.context.lifecycle.clone();
        lifecycle.until_stopped(self.handle_all()).await;
    }

    async fn handle_all(&mut self) {
        while let Some((peer, message)) = self.next_message().await {
            let handled = match message {
                Transfer::Offer { first } => {
                    self.offered(peer, first);
                    Ok(())
                }
                Transfer::Ask { index, offset } => self.asked(peer, index, offset).await,
                Transfer::Piece(piece) => self.arrived(peer, piece).await,
            };
            if let Err(error) = handled {
                tracing::warn!(peer, "the transfer of a checkpoint failed: {error}");
                self.sending.remove(&peer);
                self.discard_arriving(is_out_of_space(&error)).await;
            }
        }
        // The links have ended, so the node is stopping.
        std::future::pending().await
    }

    async fn next_message(&mut self) -> Option<(NodeId, Transfer)> {
        if self.arriving.is_some() || !self.sending.is_empty() {
            if let Ok(message) = timeout(GIVEN_UP_AFTER, self.inbox.recv()).await {
                return message;
            }
            self.sending.clear();
            self.discard_arriving(false).await;
        }
        self.inbox.recv().await
    }

    /// Removes the unfinished checkpoint. If it lacked space, releases the ballast: the next one will free the whole log.
    async fn discard_arriving(&mut self, found_no_space: bool) {
        self.arriving = None;
        let (disk, directory) = (Arc::clone(&self.context.env.disk), self.directory.clone());
        let ballast = found_no_space.then(|| self.ballast.clone());
        let discarded = self.context.blocking(move || {
            ballast.inspect(Ballast::release);
            NewCheckpoint::discard_received(disk.as_ref(), &directory)
        });
        // If this fails, the next transfer replaces the file.
        let _ = discarded.await;
    }

    fn send(&self, peer: NodeId, message: Transfer) {
        if let Some(outbox) = self.outboxes.borrow().get(&peer) {
            // If the frame is lost, the next offer starts the transfer again.
            let _ = outbox.send(Frame::Transfer(message));
        }
    }

    /// The last entry in the log that is surely committed. A leader may lack later ones.
    fn committed(&self) -> LogIndex {
        self.applied.borrow().index.min(self.reader.last())
    }

    fn offered(&mut self, leader: NodeId, first: LogIndex) {
        // ⚠ Ignore the offer if the log has reached `first` since it was made. Otherwise late offers would make the
        // replica restart again and again.
        if self.committed() + 1 >= first {
            return;
        }
        let now = self.context.now();
        let (index, offset) = match &mut self.arriving {
            Some(arriving) if now < arriving.last + LOST_AFTER => return,
            Some(arriving) => {
                arriving.asked = Window::new(PIECE_BYTES);
                (arriving.at.0, arriving.file.received())
            }
            None => (0, 0),
        };
        self.send(leader, Transfer::Ask { index, offset });
    }

    /// Sends a piece of the checkpoint that the follower has begun to receive, or else the first piece of the newest one.
    async fn asked(&mut self, peer: NodeId, index: LogIndex, offset: u64) -> io::Result<()> {
        let begun = self
            .sending
            .remove(&peer)
            .filter(|file| file.index == index);
        let (disk, directory) = (Arc::clone(&self.context.env.disk), self.directory.clone());
        let read = move || -> io::Result<_> {
            let file = match begun {
                Some(file) => Some(file),
                None => CheckpointFile::open(disk.as_ref(), &directory)?,
            };
            let Some(file) = file else {
                return Ok(None);
            };
            let offset = if file.index == index {
                offset.min(file.length)
            } else {
                0
            };
            let bytes = file.read(offset, PIECE_BYTES)?;
            Ok(Some((file, offset, bytes)))
        };
        let read = self.context.read_disk(ReadFor::Follower, read);
        let Some((file, offset, bytes)) = read.await.unwrap_or(Ok(None))? else {
            return Ok(());
        };
        let piece = Piece {
            index: file.index,
            term: file.term,
            length: file.length,
            offset,
            bytes,
        };
        // Close the file after its last piece. Otherwise it would take disk space long after a newer one has replaced it.
        let bytes = offset + piece.bytes.len() as u64;
        if bytes < piece.length {
            self.sending.insert(peer, file);
        }
        // If the lane is full, the next piece reports the progress again.
        let sent = Input::SentCheckpoint { peer, bytes };
        let _ = self.context.lanes.peers.try_send(sent);
        self.send(peer, Transfer::Piece(piece));
        Ok(())
    }

    /// Writes a piece, and asks for further ones.
    async fn arrived(&mut self, leader: NodeId, piece: Piece) -> io::Result<()> {
        let at = (piece.index, piece.term);
        let (mut file, mut asked) = match self.arriving.take() {
            Some(arriving) if arriving.at == at => (arriving.file, arriving.asked),
            other if piece.offset > 0 => {
                // A late piece of another checkpoint.
                self.arriving = other;
                return Ok(());
            }
            _ => {
                let (disk, directory) =
                    (Arc::clone(&self.context.env.disk), self.directory.clone());
                let durability = self.durability;
                tracing::info!(leader, index = piece.index, "receiving a checkpoint");
                let receive = move || NewCheckpoint::receive(disk, &directory, at, durability);
                (
                    self.context.blocking(receive).await?,
                    Window::new(PIECE_BYTES),
                )
            }
        };
        // A piece may arrive twice. Only the first copy is written and triggers further requests.
        if file.received() == piece.offset {
            let (index, length) = (piece.index, piece.length);
            file = self
                .context
                .blocking(move || file.append(&piece.bytes).map(|()| file))
                .await?;
            if file.received() >= length {
                return self.complete(leader, file).await;
            }
            tokio::time::sleep(PAUSE).await;
            let now = self.context.now();
            asked.answered(now, file.received(), self.longest_wait);
            while asked.has_room(MAX_OPEN_PIECES * PIECE_BYTES)
                && let offset = file.received() + asked.bytes as u64
                && offset < length
            {
                asked.sent(now, offset + PIECE_BYTES as u64, PIECE_BYTES);
                self.send(leader, Transfer::Ask { index, offset });
            }
        }
        self.arriving = Some(Arriving {
            at,
            file,
            last: self.context.now(),
            asked,
        });
        Ok(())
    }

    /// Verifies the received checkpoint, and restarts the node from it.
    async fn complete(&mut self, leader: NodeId, file: NewCheckpoint) -> io::Result<()> {
        let sessions = self.sessions;
        let observer = self.context.env.observer.clone();
        let committed = self.committed();
        let index = self
            .context
            .blocking(move || {
                let checkpoint = file.verify().map_err(io::Error::other)?;
                let chat = Chat::restore(checkpoint.state, sessions).map_err(io::Error::other)?;
                if committed >= chat.log_base().0 {
                    // Another leader had the missing entries, and has sent them meanwhile.
                    return file.remove().map(|()| None);
                }
                if let Some(observer) = observer {
                    observer.received_checkpoint(checkpoint.index);
                }
                file.replace()?;
                Ok(Some(checkpoint.index))
            })
            .await?;
        if let Some(index) = index {
            self.context.metrics.lasting.checkpoints_received.inc();
            let reason = format!("a checkpoint of replica {leader} is here, up to entry {index}");
            self.context.fatal.start_again(reason);
        }
        Ok(())
    }
}
