//! The sends and reads of a script. They use one room, and enter the history as those of an
//! ordinary run do.

use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::systems::Promises;
use telegraft_formats::workload::bounds::MIN_BODY_BYTES;
use telegraft_generator::body::MessageId;
use telegraft_generator::driver::Tries;
use telegraft_generator::driver::telegraft::call::Request;
use telegraft_history::Completion;

use crate::jobs::stress::journal::Journal;
use crate::jobs::stress::settle::Readers;
use crate::jobs::stress::world::set_up;
use crate::jobs::stress::{RunFailure, pages, single_attempt_limits};

pub(super) struct Clients {
    pub(super) readers: Readers,
    author: u64,
    messages: u32,
}

impl Clients {
    /// Creates the room and its users, if the system needs that.
    pub(super) async fn set_up(
        urls: &[String],
        promises: Promises,
        nonce: &str,
        journal: Arc<Journal>,
    ) -> Result<Self, RunFailure> {
        let rooms = 1;
        let sessions = 0;
        let accounts = set_up(urls, nonce, promises, rooms, sessions, &journal).await?;
        Ok(Clients {
            author: accounts.users[0].id,
            messages: 0,
            readers: Readers::new(urls, promises, nonce, &journal, &accounts)?,
        })
    }

    /// Reads the whole room. The future returns whether the replica has answered.
    pub(super) fn read(&self, id: NodeId, limit: Duration) -> impl Future<Output = bool> + use<> {
        let readers = self.readers.clone();
        async move {
            readers
                .read_room_after(id, readers.rooms[0], 0, single_attempt_limits(limit))
                .await
        }
    }

    /// Sends a new message once. The future returns whether it was acknowledged.
    pub(super) fn send(
        &mut self,
        id: NodeId,
        limit: Duration,
    ) -> impl Future<Output = bool> + use<> {
        self.messages += 1;
        let message = MessageId {
            client: 0,
            number: self.messages,
        };
        let readers = self.readers.clone();
        let author = self.author;
        async move {
            let room = readers.rooms[0];
            let journal = &readers.journal;
            let (op, body) =
                pages::build_send(&readers.nonce, message, room, author, MIN_BODY_BYTES);
            let request = Request::send(room, body, None);
            let replica_index = usize::try_from(id - 1).expect("replicas are few");
            let mut caller = readers.caller(replica_index);
            caller.limits = single_attempt_limits(limit);
            let process = journal.new_process();
            journal.invoke(process, &op);
            let response = caller
                .once(&request, replica_index, &mut Tries::default())
                .await;
            let completion = pages::send_completion(&response, room, &readers.live);
            let error_kind = response.err().map(|failed| failed.trouble);
            journal.complete_send(process, &op, &completion, id, error_kind);
            matches!(completion, Completion::Sent { .. })
        }
    }
}
