//! Messages between replicas after the handshake, and their encoding.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::BytesMut;

use super::framing::{
    COMMON_KINDS, KIND_APPEND_CONFLICT, KIND_APPEND_ENTRIES, KIND_APPEND_MATCHED, KIND_APPLIED,
    KIND_CHECKPOINT_ASK, KIND_CHECKPOINT_OFFER, KIND_CHECKPOINT_PIECE, KIND_DIRECTORIES, KIND_DISK,
    KIND_DIVERGED, KIND_READ_HANGS, KIND_READ_INDEX, KIND_READ_INDEX_REPLY, KIND_REQUEST_VOTE,
    KIND_STALE_COPY, KIND_TIMEOUT, KIND_TIMEOUT_NOW, KIND_VOTE, MAX_FRAME_BYTES, WireError,
    put_frame, take_frame,
};
use super::transfer::{self, Transfer};
use crate::chat::Digest;
use crate::codec::{self, DecodeError, Reader};
use crate::log::StaleCopy;
use crate::raft::{AppendResult, Body, Entry, LogIndex, Message, NodeId};

/// A message after the handshake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// A message of the Raft core.
    Raft(Message),
    /// A follower's applied index and digest. The leader compares them with its own.
    Applied { index: LogIndex, digest: Digest },
    /// The leader's digest at this index differs from the follower's.
    Diverged { index: LogIndex },
    /// A message of the exchange in which a follower gets the leader's checkpoint.
    Transfer(Transfer),
    /// The ids of the data directories that the sender knows, by replica. This precedes all Raft messages.
    Directories(BTreeMap<NodeId, String>),
    /// The follower has lost entries that it acknowledged. It must not vote for a log that ends before this entry.
    StaleCopy(StaleCopy),
    /// A follower's disk is full, or has free space again.
    Disk { is_full: bool },
    /// The sender's shortest election timeout. For the rest of the connection, its lease needs no promise longer than this.
    Timeout(Duration),
    /// A read of a follower's disk hangs. The follower repeats this frame until the read ends.
    ReadHangs,
}

impl Frame {
    /// Whether a peer understands this frame, if it understands the kinds up to `newest_kind`.
    pub(crate) fn is_understood(&self, newest_kind: u8) -> bool {
        let needed = match self {
            Frame::Raft(_)
            | Frame::Applied { .. }
            | Frame::Diverged { .. }
            | Frame::Transfer(_)
            | Frame::Directories(_) => COMMON_KINDS,
            Frame::StaleCopy(_) => KIND_STALE_COPY,
            Frame::Disk { .. } => KIND_DISK,
            Frame::Timeout(_) => KIND_TIMEOUT,
            Frame::ReadHangs => KIND_READ_HANGS,
        };
        needed <= newest_kind
    }

    /// Appends the encoded frame to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Frame::Raft(message) => encode_message(message, out),
            Frame::Applied { index, digest } => put_frame(out, KIND_APPLIED, |out| {
                codec::put_u64(out, *index);
                out.extend_from_slice(&digest.0.to_le_bytes());
            }),
            Frame::Diverged { index } => put_frame(out, KIND_DIVERGED, |out| {
                codec::put_u64(out, *index);
            }),
            Frame::StaleCopy(to) => put_frame(out, KIND_STALE_COPY, |out| {
                codec::put_u64(out, to.term);
                codec::put_u64(out, to.index);
            }),
            Frame::Disk { is_full } => {
                put_frame(out, KIND_DISK, |out| out.push(u8::from(*is_full)))
            }
            Frame::Timeout(shortest) => put_frame(out, KIND_TIMEOUT, |out| {
                codec::put_u64(out, u64::try_from(shortest.as_nanos()).unwrap_or(u64::MAX));
            }),
            Frame::ReadHangs => put_frame(out, KIND_READ_HANGS, |_| {}),
            Frame::Transfer(transfer) => transfer::encode(transfer, out),
            Frame::Directories(directories) => put_frame(out, KIND_DIRECTORIES, |out| {
                for (peer, directory_id) in directories {
                    codec::put_u64(out, *peer);
                    codec::put_bytes(out, directory_id.as_bytes());
                }
            }),
        }
    }

    /// Takes a frame from the front of `input`, or returns none if it is not complete yet. The commands
    /// are slices of the frame, not copies.
    pub fn decode(input: &mut BytesMut) -> Result<Option<Frame>, WireError> {
        let Some((kind, body)) = take_frame(input, MAX_FRAME_BYTES)? else {
            return Ok(None);
        };
        let mut reader = Reader::new(body);
        let frame = match kind {
            KIND_APPLIED => Frame::Applied {
                index: reader.u64("applied index")?,
                digest: Digest(reader.u128("digest")?),
            },
            KIND_DIVERGED => Frame::Diverged {
                index: reader.u64("diverged index")?,
            },
            KIND_CHECKPOINT_OFFER | KIND_CHECKPOINT_ASK | KIND_CHECKPOINT_PIECE => {
                Frame::Transfer(transfer::decode(kind, &mut reader)?)
            }
            KIND_STALE_COPY => Frame::StaleCopy(StaleCopy {
                term: reader.u64("term")?,
                index: reader.u64("index")?,
            }),
            KIND_DISK => Frame::Disk {
                is_full: reader.bool("whether the disk is full")?,
            },
            KIND_TIMEOUT => Frame::Timeout(Duration::from_nanos(reader.u64("election timeout")?)),
            KIND_READ_HANGS => Frame::ReadHangs,
            KIND_DIRECTORIES => {
                let mut directories = BTreeMap::new();
                while reader.remaining() > 0 {
                    directories.insert(reader.u64("replica")?, reader.string("directory id")?);
                }
                Frame::Directories(directories)
            }
            _ => Frame::Raft(Message {
                term: reader.u64("term")?,
                body: decode_body(kind, &mut reader)?,
            }),
        };
        reader.finish()?;
        Ok(Some(frame))
    }
}

fn encode_message(message: &Message, out: &mut Vec<u8>) {
    let kind = match &message.body {
        Body::RequestVote { .. } => KIND_REQUEST_VOTE,
        Body::Vote { .. } => KIND_VOTE,
        Body::AppendEntries { .. } => KIND_APPEND_ENTRIES,
        Body::AppendReply {
            result: AppendResult::Matched { .. },
            ..
        } => KIND_APPEND_MATCHED,
        Body::AppendReply {
            result: AppendResult::Conflict { .. },
            ..
        } => KIND_APPEND_CONFLICT,
        Body::ReadIndex { .. } => KIND_READ_INDEX,
        Body::ReadIndexReply { .. } => KIND_READ_INDEX_REPLY,
        Body::TimeoutNow => KIND_TIMEOUT_NOW,
    };
    put_frame(out, kind, |out| {
        codec::put_u64(out, message.term);
        match &message.body {
            Body::RequestVote {
                pre_vote,
                transfer,
                last_index,
                last_term,
            } => {
                out.push(u8::from(*pre_vote));
                out.push(u8::from(*transfer));
                codec::put_u64(out, *last_index);
                codec::put_u64(out, *last_term);
            }
            Body::Vote { pre_vote, granted } => {
                out.push(u8::from(*pre_vote));
                out.push(u8::from(*granted));
            }
            Body::AppendEntries {
                prev_index,
                prev_term,
                entries,
                commit,
                round,
            } => {
                codec::put_u64(out, *prev_index);
                codec::put_u64(out, *prev_term);
                codec::put_u64(out, *commit);
                codec::put_u64(out, *round);
                codec::put_u32(
                    out,
                    u32::try_from(entries.len()).expect("an AppendEntries has far fewer entries"),
                );
                for entry in entries {
                    entry.encode(out);
                }
            }
            Body::AppendReply { round, result } => {
                codec::put_u64(out, *round);
                match result {
                    AppendResult::Matched { durable } => codec::put_u64(out, *durable),
                    AppendResult::Conflict {
                        prev_index,
                        hint_index,
                        hint_term,
                    } => {
                        codec::put_u64(out, *prev_index);
                        codec::put_u64(out, *hint_index);
                        codec::put_u64(out, *hint_term);
                    }
                }
            }
            Body::ReadIndex { context } => codec::put_u64(out, *context),
            Body::ReadIndexReply { context, index } => {
                codec::put_u64(out, *context);
                out.push(u8::from(index.is_some()));
                codec::put_u64(out, index.unwrap_or(0));
            }
            Body::TimeoutNow => {}
        }
    });
}

fn decode_body(kind: u8, reader: &mut Reader) -> Result<Body, WireError> {
    Ok(match kind {
        KIND_REQUEST_VOTE => Body::RequestVote {
            pre_vote: reader.bool("pre-vote")?,
            transfer: reader.bool("transfer")?,
            last_index: reader.u64("last index")?,
            last_term: reader.u64("last term")?,
        },
        KIND_VOTE => Body::Vote {
            pre_vote: reader.bool("pre-vote")?,
            granted: reader.bool("granted")?,
        },
        KIND_APPEND_ENTRIES => {
            let prev_index = reader.u64("previous index")?;
            let prev_term = reader.u64("previous term")?;
            let commit = reader.u64("commit index")?;
            let round = reader.u64("round")?;
            let count = reader.u32("number of entries")? as usize;
            // The count may be wrong. Reserve memory only for entries that the frame has room for.
            let mut entries =
                Vec::with_capacity(count.min(reader.remaining() / Entry::OVERHEAD_BYTES));
            for offset in 1..=count as u64 {
                let entry = Entry::decode(reader)?;
                if Some(entry.index) != prev_index.checked_add(offset) {
                    return Err(DecodeError::Invalid {
                        field: "entry index",
                        value: entry.index,
                    }
                    .into());
                }
                entries.push(entry);
            }
            Body::AppendEntries {
                prev_index,
                prev_term,
                entries,
                commit,
                round,
            }
        }
        KIND_APPEND_MATCHED => Body::AppendReply {
            round: reader.u64("round")?,
            result: AppendResult::Matched {
                durable: reader.u64("durable index")?,
            },
        },
        KIND_APPEND_CONFLICT => Body::AppendReply {
            round: reader.u64("round")?,
            result: AppendResult::Conflict {
                prev_index: reader.u64("previous index")?,
                hint_index: reader.u64("hint index")?,
                hint_term: reader.u64("hint term")?,
            },
        },
        KIND_READ_INDEX => Body::ReadIndex {
            context: reader.u64("read context")?,
        },
        KIND_READ_INDEX_REPLY => {
            let context = reader.u64("read context")?;
            let known = reader.bool("whether there is an index")?;
            let index = reader.u64("read index")?;
            Body::ReadIndexReply {
                context,
                index: known.then_some(index),
            }
        }
        KIND_TIMEOUT_NOW => Body::TimeoutNow,
        other => return Err(WireError::Kind(other)),
    })
}
