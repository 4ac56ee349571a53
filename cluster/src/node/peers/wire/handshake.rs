//! The handshake of a connection between replicas.

use bytes::BytesMut;

use super::framing::{
    KIND_HELLO, KIND_REFUSED, KIND_STATUS_ANSWER, KIND_STATUS_HELLO, KIND_WELCOME,
    MAX_HANDSHAKE_BYTES, PROTOCOL_VERSION, WireError, put_frame, take_frame,
};
use crate::codec::{self, DecodeError, Reader};
use crate::raft::{LogIndex, NodeId};

/// The first field of a connection.
const MAGIC: u32 = u32::from_le_bytes(*b"TGPL");

/// The first message on a connection, from the replica that opened it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    pub cluster_id: String,
    pub from: NodeId,
    pub to: NodeId,
    pub directory_id: String,
    /// The sender's HTTP address.
    pub url: String,
    /// The sender's address for peers. It is sent only after a refusal, because the receiver may not know the sender.
    pub peer: Option<String>,
    pub status: MemberStatus,
}

/// The answer to a [`Hello`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Welcome {
    /// The receiver accepts the connection, so the replica that opened it may send frames.
    Accepted {
        directory_id: String,
        url: String,
        status: MemberStatus,
    },
    /// The connection will be closed.
    Refused {
        reason: String,
        status: MemberStatus,
    },
}

/// What a replica says about itself and about the receiver. Later versions may append fields, which this one ignores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberStatus {
    /// The newest kind of frame that the sender understands.
    pub newest_kind: u8,
    pub cluster_id: String,
    pub sender: NodeId,
    pub sender_directory: String,
    pub sender_role: MemberRole,
    /// The index of the sender's configuration, if the sender knows it to be committed. If not, and the receiver is a
    /// member: the index of the previous configuration, if the sender was a voter in it. Otherwise 0.
    pub settled_at: LogIndex,
    pub receiver_role: MemberRole,
    /// The data directory by which the sender knows the receiver.
    pub receiver_directory: Option<String>,
    /// Where the sender listens for peers, by its log and by its options.
    pub sender_addresses: Vec<String>,
}

/// A replica's role in the sender's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::FromRepr)]
#[repr(u8)]
pub enum MemberRole {
    NoMember = 0,
    Learner = 1,
    Voter = 2,
}

impl MemberStatus {
    fn encode(&self) -> Vec<u8> {
        let mut out = vec![self.newest_kind];
        codec::put_bytes(&mut out, self.cluster_id.as_bytes());
        codec::put_u64(&mut out, self.sender);
        codec::put_bytes(&mut out, self.sender_directory.as_bytes());
        out.push(self.sender_role as u8);
        codec::put_u64(&mut out, self.settled_at);
        out.push(self.receiver_role as u8);
        let directory = self.receiver_directory.as_deref().unwrap_or_default();
        codec::put_bytes(&mut out, directory.as_bytes());
        out.push(u8::try_from(self.sender_addresses.len()).expect("a replica names at most two"));
        for address in &self.sender_addresses {
            codec::put_bytes(&mut out, address.as_bytes());
        }
        out
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let role = |reader: &mut Reader| {
            let (field, value) = ("role", reader.u8("role")?);
            MemberRole::from_repr(value).ok_or(DecodeError::Invalid {
                field,
                value: value.into(),
            })
        };
        let addresses = |reader: &mut Reader| -> Result<Vec<String>, DecodeError> {
            let count = reader.u8("number of addresses")?;
            (0..count).map(|_| reader.string("address")).collect()
        };
        Ok(MemberStatus {
            newest_kind: reader.u8("newest kind")?,
            cluster_id: reader.string("cluster id")?,
            sender: reader.u64("sender")?,
            sender_directory: reader.string("directory id")?,
            sender_role: role(reader)?,
            settled_at: reader.u64("index of the members")?,
            receiver_role: role(reader)?,
            receiver_directory: Some(reader.string("directory id")?).filter(|id| !id.is_empty()),
            sender_addresses: addresses(reader)?,
        })
    }
}

/// Appends a frame of the kind `outer`, which holds the status, the inner `kind` and the body.
fn put_greeting(
    out: &mut Vec<u8>,
    (outer, kind): (u8, u8),
    status: &MemberStatus,
    body: impl FnOnce(&mut Vec<u8>),
) {
    put_frame(out, outer, |out| {
        codec::put_bytes(out, &status.encode());
        out.push(kind);
        body(out);
    });
}

/// Takes what [`put_greeting`] has written: the inner kind, the status and the body.
fn take_greeting(
    input: &mut BytesMut,
    outer: u8,
) -> Result<Option<(u8, MemberStatus, Reader)>, WireError> {
    let Some((kind, body)) = take_frame(input, MAX_HANDSHAKE_BYTES)? else {
        return Ok(None);
    };
    if kind != outer {
        return Err(WireError::Kind(kind));
    }
    let mut reader = Reader::new(body);
    let status = MemberStatus::decode(&mut Reader::new(reader.bytes("status")?))?;
    Ok(Some((reader.u8("kind")?, status, reader)))
}

impl Hello {
    /// Appends the encoded message to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let kinds = (KIND_STATUS_HELLO, KIND_HELLO);
        put_greeting(out, kinds, &self.status, |out| {
            codec::put_u32(out, MAGIC);
            codec::put_u32(out, PROTOCOL_VERSION);
            codec::put_bytes(out, self.cluster_id.as_bytes());
            codec::put_u64(out, self.from);
            codec::put_u64(out, self.to);
            codec::put_bytes(out, self.directory_id.as_bytes());
            codec::put_bytes(out, self.url.as_bytes());
            if let Some(peer) = &self.peer {
                codec::put_bytes(out, peer.as_bytes());
            }
        });
    }

    /// Takes the message from the front of `input`, or returns none if it is not complete yet.
    pub fn decode(input: &mut BytesMut) -> Result<Option<Hello>, WireError> {
        let Some((kind, status, mut reader)) = take_greeting(input, KIND_STATUS_HELLO)? else {
            return Ok(None);
        };
        if kind != KIND_HELLO {
            return Err(WireError::Kind(kind));
        }
        if reader.u32("magic")? != MAGIC {
            return Err(WireError::Magic);
        }
        let version = reader.u32("protocol version")?;
        if version != PROTOCOL_VERSION {
            return Err(WireError::Version(version));
        }
        let mut hello = Hello {
            cluster_id: reader.string("cluster id")?,
            from: reader.u64("sender")?,
            to: reader.u64("receiver")?,
            directory_id: reader.string("directory id")?,
            url: reader.string("HTTP address")?,
            peer: None,
            status,
        };
        if reader.remaining() > 0 {
            hello.peer = Some(reader.string("address for peers")?);
        }
        reader.finish()?;
        Ok(Some(hello))
    }
}

impl Welcome {
    /// What the answering replica says about itself and the receiver.
    pub(crate) fn status(&self) -> &MemberStatus {
        let (Welcome::Accepted { status, .. } | Welcome::Refused { status, .. }) = self;
        status
    }

    /// Appends the encoded message to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let (kind, fields): (u8, &[&String]) = match self {
            Welcome::Accepted {
                directory_id, url, ..
            } => (KIND_WELCOME, &[directory_id, url]),
            Welcome::Refused { reason, .. } => (KIND_REFUSED, &[reason]),
        };
        put_greeting(out, (KIND_STATUS_ANSWER, kind), self.status(), |out| {
            for field in fields {
                codec::put_bytes(out, field.as_bytes());
            }
        });
    }

    /// Takes the message from the front of `input`, or returns none if it is not complete yet.
    pub fn decode(input: &mut BytesMut) -> Result<Option<Welcome>, WireError> {
        let Some((kind, status, mut reader)) = take_greeting(input, KIND_STATUS_ANSWER)? else {
            return Ok(None);
        };
        let welcome = match kind {
            KIND_WELCOME => Welcome::Accepted {
                directory_id: reader.string("directory id")?,
                url: reader.string("HTTP address")?,
                status,
            },
            KIND_REFUSED => Welcome::Refused {
                reason: reader.string("reason")?,
                status,
            },
            other => return Err(WireError::Kind(other)),
        };
        reader.finish()?;
        Ok(Some(welcome))
    }
}
