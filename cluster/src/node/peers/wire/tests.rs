//! Frames survive the way to a peer, however the bytes arrive, and damaged ones are refused.

use std::assert_matches;
use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};

use super::framing::*;
use super::*;
use crate::chat::Digest;
use crate::log::StaleCopy;
use crate::raft::{AppendResult, Body, Entry, Message, Payload};

fn frames() -> Vec<Frame> {
    let raft = |body| Frame::Raft(Message { term: 7, body });
    let entries = vec![
        Entry {
            index: 5,
            term: 6,
            payload: Payload::Noop,
        },
        Entry {
            index: 6,
            term: 7,
            payload: Payload::Command(Bytes::from_static(b"hello")),
        },
    ];
    vec![
        raft(Body::RequestVote {
            pre_vote: true,
            transfer: false,
            last_index: 3,
            last_term: 2,
        }),
        raft(Body::Vote {
            pre_vote: false,
            granted: true,
        }),
        raft(Body::AppendEntries {
            prev_index: 4,
            prev_term: 6,
            entries,
            commit: 4,
            round: 9,
        }),
        raft(Body::AppendReply {
            round: 9,
            result: AppendResult::Matched { durable: 6 },
        }),
        raft(Body::AppendReply {
            round: 9,
            result: AppendResult::Conflict {
                prev_index: 4,
                hint_index: 2,
                hint_term: 1,
            },
        }),
        raft(Body::ReadIndex { context: 1 }),
        raft(Body::ReadIndexReply {
            context: 1,
            index: Some(6),
        }),
        raft(Body::ReadIndexReply {
            context: 2,
            index: None,
        }),
        raft(Body::TimeoutNow),
        Frame::Applied {
            index: 6,
            digest: Digest(u128::MAX - 5),
        },
        Frame::Diverged { index: 6 },
        Frame::StaleCopy(StaleCopy { term: 7, index: 6 }),
        Frame::Disk { is_full: true },
        Frame::ReadHangs,
        Frame::Timeout(std::time::Duration::from_millis(150)),
        Frame::Directories(BTreeMap::from([(1, "a".to_owned()), (3, String::new())])),
        Frame::Transfer(Transfer::Offer { first: 7 }),
        Frame::Transfer(Transfer::Ask {
            index: 9,
            offset: 100,
        }),
        Frame::Transfer(Transfer::Piece(Piece {
            index: 9,
            term: 3,
            length: 105,
            offset: 100,
            bytes: Bytes::from_static(b"state"),
        })),
    ]
}

#[test]
fn frames_are_decoded_from_pieces_of_any_length() {
    let mut bytes = Vec::new();
    for frame in frames() {
        frame.encode(&mut bytes);
    }
    for chunk in [1, 7, bytes.len()] {
        let mut input = BytesMut::new();
        let mut seen = Vec::new();
        for piece in bytes.chunks(chunk) {
            input.extend_from_slice(piece);
            while let Some(frame) = Frame::decode(&mut input).unwrap() {
                seen.push(frame);
            }
        }
        assert_eq!(seen, frames());
        assert!(input.is_empty());
    }
}

#[test]
fn frames_with_a_flipped_bit_are_refused() {
    for frame in frames() {
        let mut bytes = Vec::new();
        frame.encode(&mut bytes);
        for bit in 0..bytes.len() * 8 {
            let mut broken = bytes.clone();
            broken[bit / 8] ^= 1 << (bit % 8);
            let outcome = Frame::decode(&mut BytesMut::from(&broken[..]));
            assert!(!matches!(outcome, Ok(Some(_))), "bit {bit} of {frame:?}");
        }
    }
}

/// The encoding of [`status`], with its length.
const STATUS_BYTES: &[u8] =
    b"\x31\0\0\0\x17\x01\0\0\0c\x01\0\0\0\0\0\0\0\x01\0\0\0d\x02\x09\0\0\0\0\0\0\0\
    \x01\x01\0\0\0e\x02\x03\0\0\0a:1\x03\0\0\0b:2";

fn status() -> MemberStatus {
    MemberStatus {
        newest_kind: 23,
        cluster_id: "c".into(),
        sender: 1,
        sender_directory: "d".into(),
        sender_role: MemberRole::Voter,
        settled_at: 9,
        receiver_role: MemberRole::Learner,
        receiver_directory: Some("e".into()),
        sender_addresses: vec!["a:1".into(), "b:2".into()],
    }
}

fn hello(peer: Option<&str>) -> Hello {
    Hello {
        cluster_id: "c".into(),
        from: 1,
        to: 2,
        directory_id: "d".into(),
        url: "u".into(),
        peer: peer.map(str::to_owned),
        status: status(),
    }
}

/// Replicas of all versions exchange these bytes. Never change the number: add a kind instead.
#[test]
fn the_common_kinds_keep_their_bytes() {
    let mut bytes = Vec::new();
    let common = frames()
        .into_iter()
        .filter(|it| it.is_understood(COMMON_KINDS));
    common.for_each(|frame| frame.encode(&mut bytes));
    let hellos = [None, Some("p:1")].map(|peer| (18, content(|out| hello(peer).encode(out))));
    let answers = welcomes().map(|welcome| (19, content(|out| welcome.encode(out))));
    for (outer, greeting) in hellos.into_iter().chain(answers) {
        let prefix = [&[outer], STATUS_BYTES].concat();
        let inner = greeting.strip_prefix(&prefix[..]).expect("a status");
        put_frame(&mut bytes, inner[0], |out| out.extend(&inner[1..]));
    }
    assert_eq!(
        xxhash_rust::xxh3::xxh3_64(&bytes),
        3_788_185_822_901_478_149
    );
}

/// Returns the kind and the body of the frame that `encode` writes.
fn content(encode: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&mut bytes);
    bytes.split_off(FRAME_HEADER_BYTES)
}

/// Released replicas send and expect these bytes. Never change them: add a kind, and its bytes.
#[test]
fn the_newer_kinds_keep_their_bytes() {
    let newer = frames()
        .into_iter()
        .filter(|frame| !frame.is_understood(COMMON_KINDS));
    let mut newer: Vec<Vec<u8>> = newer
        .map(|frame| content(|out| frame.encode(out)))
        .collect();
    newer.sort();
    let expected: [&[u8]; 4] = [
        b"\x14\x07\0\0\0\0\0\0\0\x06\0\0\0\0\0\0\0",
        b"\x15\x01",
        b"\x16\x80\xd1\xf0\x08\0\0\0\0",
        b"\x17",
    ];
    assert_eq!(newer, expected);
    let kinds = newer.iter().map(|content| content[0]);
    assert!(kinds.eq(20..=NEWEST_KIND), "each kind needs its bytes here");
}

#[test]
fn a_frame_is_understood_from_its_own_kind_on() {
    for frame in frames() {
        let mut bytes = Vec::new();
        frame.encode(&mut bytes);
        let kind = bytes[FRAME_HEADER_BYTES].max(COMMON_KINDS);
        assert!(frame.is_understood(kind) && !frame.is_understood(kind - 1));
        assert!(kind <= NEWEST_KIND, "{frame:?}");
    }
}

#[test]
fn a_status_may_have_fields_of_a_later_version() {
    let greeting = content(|out| hello(None).encode(out));
    let longer = [&STATUS_BYTES[size_of::<u32>()..], b"later"].concat();
    let mut later = Vec::new();
    put_frame(&mut later, KIND_STATUS_HELLO, |out| {
        crate::codec::put_bytes(out, &longer);
        out.extend_from_slice(&greeting[1 + STATUS_BYTES.len()..]);
    });
    let decoded = Hello::decode(&mut BytesMut::from(&later[..]));
    assert_eq!(decoded, Ok(Some(hello(None))));
}

fn welcomes() -> [Welcome; 2] {
    [
        Welcome::Accepted {
            directory_id: "d".into(),
            url: "u".into(),
            status: status(),
        },
        Welcome::Refused {
            reason: "another cluster".into(),
            status: status(),
        },
    ]
}

#[test]
fn handshakes_are_decoded_and_checked() {
    let mut bytes = Vec::new();
    for hello in [hello(Some("p:1")), hello(None)] {
        bytes.clear();
        hello.encode(&mut bytes);
        assert_eq!(
            Hello::decode(&mut BytesMut::from(&bytes[..])),
            Ok(Some(hello))
        );
    }
    for (offset, expected) in [(9, WireError::Magic), (13, WireError::Version(254))] {
        let mut other = bytes.clone();
        other[offset + 1 + STATUS_BYTES.len()] ^= 0xff;
        let crc = crc32c::crc32c(&other[8..]);
        other[4..8].copy_from_slice(&crc.to_le_bytes());
        assert_eq!(
            Hello::decode(&mut BytesMut::from(&other[..])),
            Err(expected)
        );
    }
    let mut http = BytesMut::from(&b"GET / HTTP/1.1\r\n\r\n"[..]);
    assert_matches!(Hello::decode(&mut http), Err(WireError::TooLong(_)));
    for welcome in welcomes() {
        let mut bytes = Vec::new();
        welcome.encode(&mut bytes);
        assert_eq!(
            Welcome::decode(&mut BytesMut::from(&bytes[..])),
            Ok(Some(welcome))
        );
    }
}
