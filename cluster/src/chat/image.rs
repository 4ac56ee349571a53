//! A copy of the chat's state, and its binary form for checkpoints.
//!
//! Equal states have equal bytes, so a hash of them shows whether two states are equal.

use std::sync::Arc;

use bytes::Bytes;

use super::Chat;
use super::digest::{Changes, DIGEST_WINDOW, Digest, Digests};
use super::rooms::{Room, Rooms};
use super::session::{Session, SessionLimits, Sessions};
use super::users::{User, Users};
use crate::codec::{self, DecodeError, Reader};
use crate::raft::{LogIndex, Members, Term};

/// How many encoded bytes [`Image::encode`] collects before it passes them to its callback.
const PIECE_BYTES: usize = 1 << 20;

/// The chat's state after an applied entry. The image shares its lists with the chat, which copies a list before changing
/// it. So another thread can encode the image while the chat applies further entries.
#[derive(Clone, Debug)]
pub struct Image {
    digests: Digests,
    kept_from: LogIndex,
    terms: Vec<(LogIndex, Term)>,
    members: Vec<(LogIndex, Members)>,
    users: Vec<Arc<User>>,
    rooms: Vec<Arc<Room>>,
    sessions: Vec<(u64, Arc<Session>)>,
}

impl Image {
    /// The last applied index and the digest there.
    pub fn applied(&self) -> (LogIndex, Digest) {
        self.digests.applied()
    }

    /// The term of the last applied entry; 0 before the first one.
    pub fn term(&self) -> Term {
        self.terms.last().map_or(0, |(_, term)| *term)
    }

    /// See [`Chat::kept_from`].
    pub fn kept_from(&self) -> LogIndex {
        self.kept_from
    }

    /// The lowest log index such that at most `count` messages have this index or a higher one.
    pub fn newest(&self, count: u64) -> LogIndex {
        let (applied, _) = self.applied();
        let (mut low, mut high) = (self.kept_from, applied + 1);
        while low < high {
            let middle = low + (high - low) / 2;
            let newer: u64 = self
                .rooms
                .iter()
                .map(|room| room.messages_from(middle))
                .sum();
            if newer > count {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// Encodes the state, and passes the bytes on piece by piece.
    ///
    /// # Errors
    /// The first error of `take`.
    pub fn encode<E>(&self, mut take: impl FnMut(&[u8]) -> Result<(), E>) -> Result<(), E> {
        let mut out = Vec::new();
        self.digests.encode(&mut out);
        codec::put_varint(&mut out, self.kept_from);
        codec::put_varint(&mut out, self.terms.len() as u64);
        for (first, term) in &self.terms {
            codec::put_varint(&mut out, *first);
            codec::put_varint(&mut out, *term);
        }
        let mut pass_on = |out: &mut Vec<u8>, least: usize| {
            if out.len() >= least {
                take(out)?;
                out.clear();
            }
            Ok(())
        };
        codec::put_varint(&mut out, self.users.len() as u64);
        for user in &self.users {
            user.encode(&mut out);
            pass_on(&mut out, PIECE_BYTES)?;
        }
        codec::put_varint(&mut out, self.rooms.len() as u64);
        for room in &self.rooms {
            room.encode(&mut out);
            pass_on(&mut out, PIECE_BYTES)?;
        }
        codec::put_varint(&mut out, self.sessions.len() as u64);
        for (id, session) in &self.sessions {
            codec::put_varint(&mut out, *id);
            session.encode(&mut out);
            pass_on(&mut out, PIECE_BYTES)?;
        }
        // Early versions wrote no list of members. Omit an empty list, so that such states keep the same bytes.
        if !self.members.is_empty() {
            codec::put_varint(&mut out, self.members.len() as u64);
        }
        for (index, members) in &self.members {
            codec::put_varint(&mut out, *index);
            members.encode(&mut out);
        }
        pass_on(&mut out, 0)
    }
}

impl Chat {
    /// Copies the state.
    pub fn image(&self) -> Image {
        let sessions = self.sessions.all();
        Image {
            digests: self.digests.clone(),
            kept_from: self.kept_from,
            terms: self.terms.clone(),
            members: self.members.clone(),
            users: self.users.all().to_vec(),
            rooms: self.rooms.all().to_vec(),
            sessions: sessions
                .map(|(id, session)| (id, Arc::clone(session)))
                .collect(),
        }
    }

    /// Index and term of the entry before the first one that is kept; (0, 0) if nothing was dropped. A log that begins
    /// right after this entry has the texts of all kept messages.
    pub fn log_base(&self) -> (LogIndex, Term) {
        match self.kept_from.checked_sub(1) {
            None | Some(0) => (0, 0),
            Some(index) => (index, self.term_at(index)),
        }
    }

    /// The members in force at an index, if an entry up to there has changed them.
    pub fn members_at(&self, index: LogIndex) -> Option<&Members> {
        let before = self.members.partition_point(|(at, _)| *at <= index);
        Some(&self.members[before.checked_sub(1)?].1)
    }

    /// Restores the state that [`Image::encode`] has written. The chat goes on with the next entry.
    ///
    /// # Errors
    /// The bytes are not a valid encoding of a state.
    pub fn restore(state: Bytes, limits: SessionLimits) -> Result<Chat, DecodeError> {
        let mut reader = Reader::new(state);
        let digests = Digests::decode(DIGEST_WINDOW, &mut reader)?;
        let kept_from = reader.varint("first kept index")?;
        let terms = (0..reader.count(2, "number of terms")?)
            .map(|_| {
                Ok((
                    reader.varint("first index of a term")?,
                    reader.varint("term")?,
                ))
            })
            .collect::<Result<Vec<(LogIndex, Term)>, DecodeError>>()?;
        let users = Users::decode(&mut reader)?;
        let rooms = Rooms::decode(&mut reader)?;
        let sessions = Sessions::decode(limits, &mut reader)?;
        let mut members = Vec::new();
        if reader.remaining() > 0 {
            for _ in 0..reader.count(13, "number of changes of members")? {
                let index = reader.varint("index of a change")?;
                members.push((index, Members::decode(&mut reader)?));
            }
        }
        reader.finish()?;
        Ok(Chat {
            users,
            rooms,
            sessions,
            kept_from,
            terms,
            members,
            digests,
            changes: Changes::default(),
        })
    }
}
