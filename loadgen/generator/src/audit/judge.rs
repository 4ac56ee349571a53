//! Compares the messages of a replica with the acknowledged messages. This file does no I/O.

use std::fmt;

use telegraft_cluster::http::MAX_MESSAGE_BYTES;
use telegraft_cluster::http::api::Message;
use telegraft_formats::workload::Share;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::body;
use crate::body::MessageId;
use crate::driver::MessageSink;
use crate::engine::findings::Findings;
use crate::engine::ledger::{Bitmap, Ledger, Receipt, receipt_hash};

/// The messages that were sent, with their outcomes.
#[derive(Debug)]
pub struct Expected {
    /// The run's nonce.
    pub nonce: String,
    /// The ids of the rooms that must exist.
    pub rooms: Vec<u64>,
    /// This machine's shard of the clients. Only the messages of these clients are known.
    pub share: Share,
    /// The ledgers of these clients.
    pub ledgers: Vec<Ledger>,
    /// Whether the messages of a room are numbered from 1, without gaps. Otherwise their numbers
    /// only ascend.
    pub gapless: bool,
}

impl Expected {
    /// Returns the index of a client's ledger; none if another machine has it.
    fn ledger_index(&self, client: u32) -> Option<usize> {
        if !self.share.has(u64::from(client)) {
            return None;
        }
        Some((client / self.share.of) as usize)
    }

    /// Returns the number of the client whose ledger is at `ledger_index`.
    fn client(&self, ledger_index: usize) -> u32 {
        u32::try_from(ledger_index).expect("clients are bounded") * self.share.of + self.share.nth
    }
}

/// The audit of one replica, which is fed with its messages one by one.
#[derive(Debug)]
pub struct ReplicaAudit<'a> {
    expected: &'a Expected,
    /// The replica's name, followed by those of the later leaders at which the read continued.
    replica_names: Vec<String>,
    /// The cluster has dropped the messages with a lower log index; 0 if it has dropped none.
    kept_from: u64,
    /// Whether the system can drop old messages, also during the audit.
    has_retention: bool,
    /// The number of findings that are gaps in a room's sequence numbers.
    gap_findings: u64,
    /// Whether the driver has said that no message follows.
    pub(super) is_complete: bool,
    /// The messages that the replica has, by client.
    found_numbers: Vec<Bitmap>,
    /// The hash of the acknowledged messages that the replica has, by client; see [`Ledger::hash`].
    receipt_hashes: Vec<u64>,
    /// The sequence number of the last message, by room.
    last_seqs: Vec<u64>,
    /// The sum of the hashes of all messages. It does not depend on their order.
    content_hash: u64,
    messages: u64,
    findings: Findings,
    /// A reused buffer for the body that a message should have.
    expected_body: Vec<u8>,
}

/// The result of one replica's audit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaView {
    /// The replica's name in findings.
    pub replica: String,
    /// A hash of all messages with all their fields.
    pub content: u64,
    /// The number of messages.
    pub messages: u64,
    /// What is wrong with this replica.
    pub findings: Findings,
}

impl<'a> ReplicaAudit<'a> {
    /// Starts the audit of a replica.
    pub fn new(expected: &'a Expected, replica: String) -> Self {
        let clients = expected.ledgers.len();
        ReplicaAudit {
            expected,
            replica_names: vec![replica],
            kept_from: 0,
            has_retention: false,
            gap_findings: 0,
            is_complete: false,
            found_numbers: vec![Bitmap::default(); clients],
            receipt_hashes: vec![0; clients],
            last_seqs: vec![0; expected.rooms.len()],
            content_hash: 0,
            messages: 0,
            findings: Findings::default(),
            expected_body: Vec::new(),
        }
    }

    /// Adds a finding about this replica.
    fn add_finding(&mut self, description: fmt::Arguments<'_>) {
        let text = || format!("replica {}: {description}", self.replica_names.join(" or "));
        self.findings.add(text);
    }

    /// Whether a drop of old messages during the audit could explain all findings. It can cause
    /// only gaps and losses.
    pub(super) fn may_be_retention(&self) -> bool {
        self.has_retention && self.findings.count() == self.gap_findings
    }

    /// Ends an audit that could not read all messages, and returns the findings so far.
    pub(super) fn abort(self) -> Findings {
        self.findings
    }
}

impl MessageSink for ReplicaAudit<'_> {
    fn dropped_below(&mut self, index: u64) {
        self.kept_from = index;
        self.has_retention = true;
    }

    fn complete(&mut self) {
        self.is_complete = true;
    }

    fn leader_changed(&mut self, replica: u64) {
        if !self.replica_names.contains(&replica.to_string()) {
            self.replica_names.push(replica.to_string());
        }
    }

    fn message(&mut self, room: usize, message: &Message<'_>) {
        let expected = self.expected;
        let room_id = expected.rooms[room];
        let Message {
            seq,
            author,
            body,
            sent_at,
        } = message;
        let previous_seq = self.last_seqs[room];
        let follows_dropped = previous_seq == 0 && *seq > 0 && self.kept_from > 0;
        let may_skip = follows_dropped || (!expected.gapless && *seq > previous_seq);
        if *seq != previous_seq.saturating_add(1) && !may_skip {
            if *seq > previous_seq {
                self.gap_findings += 1;
            }
            self.add_finding(format_args!(
                "room {room_id} goes from seq {previous_seq} to {seq}"
            ));
        }
        self.last_seqs[room] = previous_seq.max(*seq);
        self.messages += 1;
        let mut hash = *seq;
        for field in [room_id, *author, *sent_at] {
            hash = xxh3_64_with_seed(&field.to_le_bytes(), hash);
        }
        let hash = xxh3_64_with_seed(body.as_bytes(), hash);
        self.content_hash = self.content_hash.wrapping_add(hash);

        let Some((id, bytes)) = body::id(body, &expected.nonce) else {
            self.add_finding(format_args!(
                "seq {seq} of room {room_id} was never sent: {body:?}"
            ));
            return;
        };
        let MessageId { client, number } = id;
        self.expected_body.clear();
        body::write(
            &mut self.expected_body,
            &expected.nonce,
            id,
            bytes.min(MAX_MESSAGE_BYTES),
        );
        if self.expected_body != body.as_bytes() {
            self.add_finding(format_args!(
                "seq {seq} of room {room_id} was altered: {body:?}"
            ));
            return;
        }
        let Some(index) = expected.ledger_index(client) else {
            return; // Another machine checks this client's messages.
        };
        let ledger = match expected.ledgers.get(index) {
            Some(ledger) if number < ledger.sent => ledger,
            _ => {
                self.add_finding(format_args!(
                    "message {number} of client {client} in room {room_id} was never sent"
                ));
                return;
            }
        };
        let is_first_copy = self.found_numbers[index].insert(number);
        if !is_first_copy {
            self.add_finding(format_args!(
                "message {number} of client {client} is stored twice, again as seq {seq} of room {room_id}"
            ));
        } else if ledger.acknowledged.contains(number) {
            let receipt = Receipt {
                room_id,
                seq: *seq,
                author: *author,
                bytes,
            };
            let hash = receipt_hash(client, number, receipt);
            self.receipt_hashes[index] = self.receipt_hashes[index].wrapping_add(hash);
        } else if !ledger.unknown.contains(number) {
            self.add_finding(format_args!(
                "message {number} of client {client} was rejected but is stored"
            ));
        }
    }

    fn no_room(&mut self, room: usize) {
        let room_id = self.expected.rooms[room];
        self.add_finding(format_args!("room {room_id} was acknowledged and is lost"));
    }
}

impl ReplicaAudit<'_> {
    /// Returns the number of a client's first message that the replica must still have. A client
    /// sends one message at a time, so retention drops its messages in the order of their numbers.
    fn first_kept(&self, ledger: &Ledger, found_numbers: &Bitmap) -> u32 {
        if self.kept_from == 0 {
            return 0;
        }
        match ledger.acknowledged.first_in(found_numbers) {
            Some(first) => first,
            None if ledger.last_index < self.kept_from => u32::MAX,
            None => 0,
        }
    }

    /// Counts the acknowledged messages that retention has dropped, once all others were checked.
    pub(super) fn dropped_messages(&self) -> u64 {
        let mut count = 0;
        for (ledger, found_numbers) in self.expected.ledgers.iter().zip(&self.found_numbers) {
            let first_kept = self.first_kept(ledger, found_numbers);
            let missing = ledger.acknowledged.without(found_numbers);
            count += missing.take_while(|number| *number < first_kept).count() as u64;
        }
        count
    }

    /// Ends the audit once all messages were checked.
    pub fn finish(mut self) -> ReplicaView {
        let found_numbers = std::mem::take(&mut self.found_numbers);
        let clients = self.expected.ledgers.iter().zip(&found_numbers);
        for (index, (ledger, found_numbers)) in clients.enumerate() {
            let client = self.expected.client(index);
            let first_kept = self.first_kept(ledger, found_numbers);
            let mut dropped = false;
            let mut lost = false;
            for number in ledger.acknowledged.without(found_numbers) {
                if number < first_kept {
                    dropped = true;
                    continue;
                }
                lost = true;
                self.add_finding(format_args!(
                    "message {number} of client {client} was acknowledged and is lost"
                ));
            }
            if !lost && !dropped && self.receipt_hashes[index] != ledger.hash {
                self.add_finding(format_args!(
                "a message of client {client} has a different room, seq, author or size than was acknowledged"
            ));
            }
        }
        ReplicaView {
            replica: self.replica_names.join(" or "),
            content: self.content_hash,
            messages: self.messages,
            findings: self.findings,
        }
    }
}

/// Compares the replicas with each other, and returns the findings of all of them.
pub fn compare(views: Vec<ReplicaView>) -> Findings {
    let mut findings = Findings::default();
    if let Some((first, others)) = views.split_first() {
        for other in others {
            if first.content != other.content || first.messages != other.messages {
                findings.add(|| {
                    format!(
                        "replicas {} and {} differ: {} and {} messages, hashes {:016x} and {:016x}",
                        first.replica,
                        other.replica,
                        first.messages,
                        other.messages,
                        first.content,
                        other.content
                    )
                });
            }
        }
    }
    for view in views {
        findings.merge(view.findings);
    }
    findings
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use super::*;

    #[derive(Clone)]
    struct StoredMessage {
        /// The index in `ROOMS`.
        room: usize,
        message: Message<'static>,
    }

    /// The messages of a replica.
    type Stored = Vec<StoredMessage>;

    fn append(stored: &mut Stored, room: usize, message: Message<'static>) {
        stored.push(StoredMessage { room, message });
    }

    const NONCE: &str = "0badcafe";
    const ROOMS: [u64; 2] = [7, 9];
    const BYTES: usize = 40;

    fn body(client: u32, number: u32) -> Cow<'static, str> {
        body_of_size(client, number, BYTES)
    }

    fn body_of_size(client: u32, number: u32, bytes: usize) -> Cow<'static, str> {
        let mut text = Vec::new();
        body::write(&mut text, NONCE, MessageId { client, number }, bytes);
        String::from_utf8(text).expect("ASCII").into()
    }

    /// Two clients send ten messages each, alternately into two rooms. Number 7 was refused.
    /// Numbers 8 and 9 have an unknown outcome: 8 was stored, and 9 was not.
    fn sample_run() -> (Expected, Stored) {
        let mut ledgers = vec![Ledger::default(), Ledger::default()];
        let mut stored = Stored::new();
        let mut last_seqs = [0; 2];
        for number in 0..10 {
            for client in 0..2_u32 {
                let ledger = &mut ledgers[client as usize];
                assert_eq!(ledger.take_number(), number);
                if matches!(number, 8 | 9) {
                    ledger.unknown.insert(number);
                }
                if matches!(number, 7 | 9) {
                    continue;
                }
                let room = (number % 2) as usize;
                last_seqs[room] += 1;
                let seq = last_seqs[room];
                let author = u64::from(client) + 1;
                if number < 7 {
                    let room_id = ROOMS[room];
                    let receipt = Receipt {
                        room_id,
                        seq,
                        author,
                        bytes: BYTES,
                    };
                    ledger.acknowledge(client, number, receipt);
                }
                let message = Message {
                    seq,
                    author,
                    body: body(client, number),
                    sent_at: 1_000 + u64::from(number),
                };
                append(&mut stored, room, message);
            }
        }
        let expected = Expected {
            nonce: NONCE.to_owned(),
            rooms: ROOMS.to_vec(),
            share: Share::WHOLE,
            ledgers,
            gapless: true,
        };
        (expected, stored)
    }

    fn view(expected: &Expected, replica: &str, stored: &Stored) -> ReplicaView {
        let mut audit = ReplicaAudit::new(expected, replica.to_owned());
        for StoredMessage { room, message } in stored {
            audit.message(*room, message);
        }
        audit.finish()
    }

    /// Audits two replicas, after `change` has damaged the second one.
    fn findings_after(change: impl FnOnce(&mut Stored)) -> Vec<String> {
        let (expected, stored) = sample_run();
        let mut changed = stored.clone();
        change(&mut changed);
        let views = vec![
            view(&expected, "1", &stored),
            view(&expected, "2", &changed),
        ];
        compare(views).examples().to_vec()
    }

    /// Removes a message and renumbers the ones after it.
    fn remove_message(stored: &mut Stored, index: usize) {
        let removed = stored.remove(index);
        for later in stored.iter_mut().skip(index) {
            if later.room == removed.room {
                later.message.seq -= 1;
            }
        }
    }

    #[test]
    fn a_message_with_an_unknown_outcome_may_be_stored_or_missing() {
        assert_eq!(findings_after(|_| {}), Vec::<String>::new());
        let (expected, mut stored) = sample_run();
        // No replica has the message with an unknown outcome.
        remove_message(&mut stored, 15);
        let views = vec![view(&expected, "1", &stored), view(&expected, "2", &stored)];
        assert!(compare(views).is_empty());
    }

    #[test]
    fn only_dropped_messages_may_be_missing() {
        let (mut expected, stored) = sample_run();
        // The messages have the log indexes from 101 on.
        for ledger in &mut expected.ledgers {
            ledger.last_index = 101 + stored.len() as u64;
        }
        let findings = |first: usize, kept_from: u64, lost: Option<usize>| {
            let kept = stored.iter().enumerate().skip(first);
            let mut audit = ReplicaAudit::new(&expected, "1".to_owned());
            audit.dropped_below(kept_from);
            for (index, entry) in kept {
                if Some(index) != lost {
                    audit.message(entry.room, &entry.message);
                }
            }
            audit.finish().findings.examples().to_vec()
        };
        assert_eq!(findings(5, 106, None), Vec::<String>::new());
        assert!(!findings(5, 0, None).is_empty());
        assert!(!findings(5, 106, Some(8)).is_empty());
        // All messages are missing, although retention has kept the last ones.
        assert!(!findings(stored.len(), 106, None).is_empty());
        assert_eq!(findings(stored.len(), 200, None), Vec::<String>::new());
    }

    #[test]
    fn lost_duplicated_invented_and_altered_messages_are_reported() {
        let assert_found = |expected_text: &str, change: &dyn Fn(&mut Stored)| {
            let findings = findings_after(change);
            assert!(
                findings.iter().any(|text| text.contains(expected_text)),
                "{expected_text}: {findings:?}"
            );
            assert!(
                findings.iter().any(|text| text.contains("differ")),
                "{expected_text}: {findings:?}"
            );
        };
        assert_found(
            "message 1 of client 0 was acknowledged and is lost",
            &|stored| {
                remove_message(stored, 2);
            },
        );
        assert_found(
            "message 6 of client 1 was acknowledged and is lost",
            &|stored| {
                let last = stored
                    .iter()
                    .rposition(|entry| entry.message.body == body(1, 6));
                stored.truncate(last.expect("it is there"));
            },
        );
        assert_found("is stored twice", &|stored| {
            let mut duplicate = stored[3].clone();
            let last = stored
                .iter()
                .rposition(|entry| entry.room == duplicate.room);
            duplicate.message.seq = stored[last.expect("it is there")].message.seq + 1;
            stored.push(duplicate);
        });
        assert_found("was never sent", &|stored| {
            stored[4].message.body = "hello".into()
        });
        assert_found(
            "message 10 of client 0 in room 9 was never sent",
            &|stored| {
                append(stored, 1, message(7, 0, 10));
            },
        );
        assert_found(
            "message 3 of client 2 in room 9 was never sent",
            &|stored| {
                append(
                    stored,
                    1,
                    Message {
                        seq: 7,
                        author: 1,
                        body: body(2, 3),
                        sent_at: 1,
                    },
                );
            },
        );
        assert_found(
            "message 7 of client 1 was rejected but is stored",
            &|stored| {
                append(stored, 1, message(7, 1, 7));
            },
        );
        assert_found("was altered", &|stored| {
            let altered = stored[5].message.body.replace('-', "-0");
            stored[5].message.body = altered.into();
        });
        assert_found("was altered", &|stored| {
            stored[5].message.body.to_mut().pop();
        });
        assert_found("room 7 goes from seq 1 to 3", &|stored| {
            stored.remove(1);
        });
        assert_found("different room, seq, author or size", &|stored| {
            stored[6].message.author = 2
        });
        assert_found("different room, seq, author or size", &|stored| {
            let first_body = stored[0].message.body.clone();
            stored[0].message.body = stored[4].message.body.clone();
            stored[4].message.body = first_body;
        });
        // The body is intact, but it was sent with another size.
        assert_found("different room, seq, author or size", &|stored| {
            assert_eq!(stored[6].message.body, body(0, 3));
            stored[6].message.body = body_of_size(0, 3, BYTES + 1);
        });
        // The size in the body is wrong.
        assert_found("was altered", &|stored| {
            let text = stored[6].message.body.replace("-40-", "-41-");
            stored[6].message.body = text.into();
        });
        // Only the time differs.
        assert_found("differ", &|stored| stored[6].message.sent_at += 1);
        // Only this replica has a message with an unknown outcome.
        assert_found("differ", &|stored| {
            append(stored, 1, message(7, 1, 9));
        });
        assert_found("differ", &|stored| {
            remove_message(stored, 15);
        });
    }

    /// The same run on the second of two machines, which has the clients 1, 3, and so on.
    fn second_machine_run() -> (Expected, Stored) {
        let (mut expected, stored) = sample_run();
        expected.share = Share { nth: 1, of: 2 };
        expected.ledgers.remove(0);
        (expected, stored)
    }

    fn second_machine_findings(change: impl FnOnce(&mut Stored)) -> Vec<String> {
        let (expected, mut stored) = second_machine_run();
        change(&mut stored);
        compare(vec![view(&expected, "1", &stored)])
            .examples()
            .to_vec()
    }

    #[test]
    fn a_machine_judges_only_its_own_messages() {
        assert_eq!(second_machine_findings(|_| {}), Vec::<String>::new());
        // This machine knows nothing about the messages of client 0.
        let others = second_machine_findings(|stored| {
            let last = stored.len() - 2;
            assert_eq!(stored[last].message.body, body(0, 8));
            remove_message(stored, last);
            append(stored, 0, message(10, 0, 1_000));
            append(stored, 0, message(11, 0, 1_000));
            append(stored, 0, message(12, 4, 3));
        });
        assert_eq!(others, Vec::<String>::new());
        let lost = second_machine_findings(|stored| {
            remove_message(stored, 1);
        });
        let expected = "replica 1: message 0 of client 1 was acknowledged and is lost";
        assert_eq!(lost, [expected]);
        let twice = second_machine_findings(|stored| append(stored, 1, message(7, 1, 3)));
        assert_eq!(twice.len(), 1, "{twice:?}");
        assert!(twice[0].contains("message 3 of client 1 is stored twice"));
        // Client 3 would be this machine's second client, but it has only one.
        let unknown = second_machine_findings(|stored| append(stored, 1, message(7, 3, 0)));
        assert_eq!(unknown.len(), 1, "{unknown:?}");
        assert!(unknown[0].contains("message 0 of client 3"), "{unknown:?}");
        // Every machine reports damaged messages.
        let altered = second_machine_findings(|stored| {
            stored[0].message.body.to_mut().pop();
        });
        assert!(altered[0].contains("was altered"), "{altered:?}");
    }

    fn message(seq: u64, client: u32, number: u32) -> Message<'static> {
        Message {
            seq,
            author: u64::from(client) + 1,
            body: body(client, number),
            sent_at: 1,
        }
    }

    #[test]
    fn a_missing_room_is_lost_with_its_messages() {
        let (expected, stored) = sample_run();
        let mut audit = ReplicaAudit::new(&expected, "1".to_owned());
        for StoredMessage { room, message } in stored.iter().filter(|entry| entry.room == 0) {
            audit.message(*room, message);
        }
        audit.no_room(1);
        let findings = audit.finish().findings;
        let first = "replica 1: room 9 was acknowledged and is lost";
        assert_eq!(findings.examples()[0], first);
        assert_eq!(findings.count(), 1 + 3 * 2, "with everything in it");
    }
}
