//! The protocol between replicas.
//!
//! Each replica opens a connection to each other one and sends only on the connections that it opened, so
//! each pair of replicas has two. A connection begins with a [`Hello`] and a [`Welcome`] (`handshake`).
//! Then it carries [`Frame`]s (`message`). All of them have this form (`framing`):
//!
//! ```text
//! length u32 | CRC32C u32 | kind u8 | body      (length and CRC32C are those of kind and body)
//! ```
//!
//! # Versions
//!
//! A cluster is upgraded one replica at a time, so two versions must understand each other.
//!
//! - ⚠ A kind of frame never changes. Every replica understands the handshake, and the messages up to `COMMON_KINDS`.
//! - ⚠ A newer kind goes only to a peer that has said in its [`MemberStatus`] that it understands it.

mod framing;
mod handshake;
mod message;
mod read;
#[cfg(test)]
mod tests;
mod transfer;

pub(crate) use framing::NEWEST_KIND;
pub use framing::{MAX_FRAME_BYTES, MAX_HANDSHAKE_BYTES, WireError, take_raw_frame};
pub use handshake::{Hello, MemberRole, MemberStatus, Welcome};
pub use message::Frame;
pub(crate) use read::{ReadError, read_frame, read_more};
pub use transfer::{Piece, Transfer};
