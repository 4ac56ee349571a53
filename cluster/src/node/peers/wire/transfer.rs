//! The frames that bring a checkpoint to a replica.

use bytes::Bytes;

use super::framing::{
    KIND_CHECKPOINT_ASK, KIND_CHECKPOINT_OFFER, KIND_CHECKPOINT_PIECE, WireError, put_frame,
};
use crate::codec::{self, Reader};
use crate::raft::{LogIndex, Term};

/// A piece of a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The last entry in the checkpoint.
    pub(crate) index: LogIndex,
    /// The term of the checkpoint's last entry.
    pub(crate) term: Term,
    /// The length of all pieces together, in bytes.
    pub(crate) length: u64,
    /// Where this piece begins.
    pub(crate) offset: u64,
    pub(crate) bytes: Bytes,
}

/// A peer's message about a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Transfer {
    /// The leader offers its checkpoint, because it has dropped the entries before `first`.
    Offer {
        /// The first entry of the leader's log.
        first: LogIndex,
    },
    /// A follower asks for a piece.
    Ask {
        /// The last entry in the checkpoint that the follower has begun to receive; 0 if there is none.
        index: LogIndex,
        /// Where the piece begins.
        offset: u64,
    },
    /// The leader sends the piece that the follower asked for.
    Piece(Piece),
}

pub(super) fn encode(transfer: &Transfer, out: &mut Vec<u8>) {
    match transfer {
        Transfer::Offer { first } => put_frame(out, KIND_CHECKPOINT_OFFER, |out| {
            codec::put_u64(out, *first);
        }),
        Transfer::Ask { index, offset } => put_frame(out, KIND_CHECKPOINT_ASK, |out| {
            codec::put_u64(out, *index);
            codec::put_u64(out, *offset);
        }),
        Transfer::Piece(piece) => put_frame(out, KIND_CHECKPOINT_PIECE, |out| {
            for field in [piece.index, piece.term, piece.length, piece.offset] {
                codec::put_u64(out, field);
            }
            codec::put_bytes(out, &piece.bytes);
        }),
    }
}

pub(super) fn decode(kind: u8, reader: &mut Reader) -> Result<Transfer, WireError> {
    Ok(match kind {
        KIND_CHECKPOINT_OFFER => Transfer::Offer {
            first: reader.u64("first index")?,
        },
        KIND_CHECKPOINT_ASK => Transfer::Ask {
            index: reader.u64("index of the checkpoint")?,
            offset: reader.u64("offset of the piece")?,
        },
        KIND_CHECKPOINT_PIECE => Transfer::Piece(Piece {
            index: reader.u64("index of the checkpoint")?,
            term: reader.u64("term of the checkpoint")?,
            length: reader.u64("length of the checkpoint")?,
            offset: reader.u64("offset of the piece")?,
            bytes: reader.bytes("piece")?,
        }),
        other => return Err(WireError::Kind(other)),
    })
}
