//! The reads of subscriptions. The applier parks them while there is nothing new, and answers them in chunks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Applier;
use crate::chat::{Chat, Outcome, Query};
use crate::http::{Delivery, Listen, ListenError, Refusal};
use crate::node::mailboxes::applier::{LISTENERS_CAPACITY, Listener};
use crate::raft::LogIndex;

/// How often to look for listeners that have waited long enough, or whose clients are gone.
pub(super) const SWEEP_INTERVAL: Duration = Duration::from_millis(250);
/// How many listeners to answer before other tasks of this thread run. Each answer costs its socket a system call.
const LISTENER_CHUNK: usize = 64;

/// The listeners that the applier has taken from their channel.
#[derive(Debug, Default)]
pub(super) struct Listeners {
    by_room: BTreeMap<u64, Vec<Listener>>,
    by_user: BTreeMap<u64, Vec<Listener>>,
    /// The number of listeners in `by_room` and `by_user`.
    parked: usize,
    /// The listeners that may have a page now.
    due: VecDeque<Listener>,
    /// The rooms that have got messages since the last wake-up.
    changed_rooms: BTreeSet<u64>,
    /// The applied index at the last wake-up.
    woken_at: LogIndex,
}

impl Listeners {
    pub(super) fn any_parked(&self) -> bool {
        self.parked > 0
    }

    pub(super) fn any_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(super) fn add(&mut self, listener: Listener) {
        self.due.push_back(listener);
    }

    /// Notes the outcome of an applied entry.
    pub(super) fn note(&mut self, outcome: Option<&Outcome>) {
        if self.any_parked()
            && let Some(Outcome::Sent { room_id, .. }) = outcome
        {
            self.changed_rooms.insert(*room_id);
        }
    }

    /// Unparks the listeners of the rooms with new messages, and the inbox listeners of these rooms' members.
    pub(super) fn wake(&mut self, chat: &Chat) {
        while let Some(room_id) = self.changed_rooms.pop_first() {
            let of_room = self.by_room.remove(&room_id);
            self.unpark(of_room.unwrap_or_default());
            for user_id in chat.members_among(room_id, &self.by_user) {
                let of_user = self.by_user.remove(&user_id);
                self.unpark(of_user.unwrap_or_default());
            }
        }
        self.woken_at = chat.applied().0;
    }

    fn unpark(&mut self, listeners: Vec<Listener>) {
        self.parked -= listeners.len();
        for mut listener in listeners {
            listener.quiet_through = self.woken_at;
            self.due.push_back(listener);
        }
    }

    fn park(&mut self, listener: Listener) {
        let list = match listener.listen.query {
            Query::Messages { room_id, .. } => self.by_room.entry(room_id),
            Query::Inbox { user_id, .. } => self.by_user.entry(user_id),
            _ => unreachable!("only rooms and inboxes have subscriptions"),
        };
        list.or_default().push(listener);
        self.parked += 1;
    }

    /// Moves the parked listeners that meet `condition` to `due`.
    fn sweep(&mut self, condition: impl Fn(&Listener) -> bool) {
        let mut swept = Vec::new();
        for lists in [&mut self.by_room, &mut self.by_user] {
            lists.retain(|_, list| {
                swept.extend(list.extract_if(.., |listener| condition(listener)));
                !list.is_empty()
            });
        }
        self.unpark(swept);
    }
}

impl Applier {
    pub(super) fn sweep_listeners(&mut self) {
        let now = self.context.now();
        let all_end = self.check_listening().is_err();
        self.listeners
            .sweep(|listener| all_end || now >= listener.until || listener.reply.is_closed());
    }

    /// Answers or parks a chunk of listeners. Returns whether the chunk was full.
    pub(super) fn serve_listeners(&mut self) -> bool {
        for _ in 0..LISTENER_CHUNK {
            let due = self.listeners.due.pop_front();
            match due.or_else(|| self.channels.listeners.try_recv().ok()) {
                Some(listener) if listener.reply.is_closed() => {}
                Some(mut listener) => match self.deliver(&mut listener).transpose() {
                    Some(answer) => drop(listener.reply.send(answer)),
                    None => self.listeners.park(listener),
                },
                None => return false,
            }
        }
        true
    }

    /// Returns the listener's page; none if it must wait.
    fn deliver(&self, listener: &mut Listener) -> Result<Option<Delivery>, ListenError> {
        let now = self.context.now();
        self.check_listening()?;
        let Listen {
            query, is_first, ..
        } = &mut listener.listen;
        self.chat.skip_dropped(query, listener.quiet_through);
        let (found, next) = self.chat.follow(query, *is_first)?;
        if found.has_messages() || now >= listener.until {
            let (page, applied_index) = (|| self.with_texts(found), self.chat.applied().0);
            return Ok(Some(listener.listen.deliver(page, applied_index, next)?));
        }
        if self.listeners.parked >= LISTENERS_CAPACITY {
            self.context.metrics.overload("listeners");
            return Err(Refusal::Overloaded("too many subscriptions wait").into());
        }
        Ok(None)
    }

    /// Fails if subscribers should move to another replica, because this one has diverged or is behind.
    fn check_listening(&self) -> Result<(), ListenError> {
        let shared = &self.context.shared;
        if let Some(index) = shared.diverged() {
            return Err(Refusal::Diverged { index }.into());
        }
        let fresh = shared.health.check_fresh(self.chat.applied().0);
        if fresh.is_err() && !shared.has_leader.load(Ordering::Relaxed) {
            return Err(Refusal::NoLeader.into());
        }
        Ok(fresh?)
    }
}
