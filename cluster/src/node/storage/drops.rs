//! Proposes to drop the messages that the cluster need not keep.

use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};

use crate::chat::{Action, Command, Image};
use crate::env::blocking;
use crate::log::LogReader;
use crate::node::mailboxes::applier::ApplierRequest;
use crate::node::mailboxes::consensus::Input;
use crate::node::mailboxes::write_reply;
use crate::node::settings::Retention;
use crate::node::shared::context::Context;
use crate::raft::LogIndex;

/// How often a replica with retention looks whether its disk lacks space.
pub(super) const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// How long to wait for the outcome of a proposal.
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Proposes drops. Only the leader's proposals have an effect.
#[derive(Clone, Debug)]
pub(crate) struct Drops {
    pub(crate) applier_requests: mpsc::Sender<ApplierRequest>,
    pub(crate) reader: LogReader,
    pub(crate) retention: Retention,
    pub(crate) context: Context,
}

impl Drops {
    /// Proposes drops whenever writes are refused, and never returns. ⚠ This must not wait for a checkpoint. A checkpoint
    /// waits until the log has its last entry, and a full log gets space for that entry only when a drop follows it.
    pub(super) async fn propose_while_full(&self) {
        while self.retention.is_on() {
            sleep(SPACE_CHECK_INTERVAL).await;
            if self.context.shared.refuses_writes()
                && let Some(image) = self.current_image().await
            {
                self.propose_dropping_excess(image).await;
            }
        }
        std::future::pending().await
    }

    /// Asks the applier for the chat's state; none if it cannot give it now.
    pub(super) async fn current_image(&self) -> Option<Image> {
        let (reply, image) = oneshot::channel();
        self.applier_requests
            .try_send(ApplierRequest::Image(reply))
            .ok()?;
        image.await.ok()
    }

    /// Proposes to drop the oldest messages, if this state has too many.
    pub(super) async fn propose_dropping_excess(&self, image: Image) {
        let first = image.kept_from();
        let (retention, reader) = (self.retention, self.reader.clone());
        let keep_from = blocking(self.context.env.spawner.as_ref(), move || {
            let messages = retention.messages.map(|messages| image.newest(messages));
            messages.max(retention.bytes.and_then(|bytes| reader.newest(bytes)))
        });
        if let Some(index) = keep_from.await.flatten().filter(|index| *index > first) {
            self.propose(index).await;
        }
    }

    /// Proposes that all replicas drop the messages before entry `index`.
    async fn propose(&self, index: LogIndex) {
        let command = Command {
            key: None,
            sent_at_ms: self.context.env.clock.wall_ms(),
            action: Action::DropBefore { index },
        };
        let (reply, results) = write_reply(1);
        let write = Input::ProposeDrop {
            command: command.encode(),
            reply,
        };
        // If the proposal is lost, the next checkpoint or a full disk leads to another one.
        if self.context.lanes.ask(write).is_ok() {
            let _ = timeout(PROPOSAL_TIMEOUT, results.receive(&mut Vec::new())).await;
        }
    }
}
