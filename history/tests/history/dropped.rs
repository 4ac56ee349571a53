//! Histories of clusters that drop old messages.

use telegraft_history::{CheckOptions, Completion, Consistency, Op, Writer, check_bytes};

/// The room and seq of each message in the log. Their log indexes are 10, 20 and so on.
const LOG: [(u64, u64); 6] = [(2, 1), (1, 1), (2, 2), (1, 2), (1, 3), (1, 4)];
const APPLIED: u64 = 65;
const USER: u64 = 7;
const FINE: [&str; 0] = [];

enum Answer {
    /// A page of a state that has dropped this many messages.
    Without(usize),
    /// Status 410, with the last dropped seq or log index.
    Refusal(u64),
}

fn read(room: u64, after: u64) -> Op {
    Op::Read {
        room,
        after,
        limit: 9,
        consistency: Consistency::Linearizable,
        replica: 1,
        min_index: 0,
    }
}

fn inbox(after: u64) -> Op {
    Op::Inbox {
        user: USER,
        after,
        limit: 9,
        consistency: Consistency::Linearizable,
        replica: 1,
    }
}

fn page(op: &Op, dropped: usize) -> Completion {
    let kept = LOG[dropped..].iter();
    let kept = kept.map(|&(room, seq)| (room, seq, format!("{room}-{seq}")));
    if let Op::Read { room, .. } = op {
        let kept = kept.filter(|(of, ..)| of == room);
        Completion::Read {
            values: kept.map(|(_, seq, id)| (seq, id)).collect(),
            applied_index: APPLIED,
        }
    } else {
        Completion::Inbox {
            values: kept.collect(),
            applied_index: APPLIED,
            cursor: APPLIED,
        }
    }
}

/// Sends all messages, reads them, and then does `op`. Returns the broken rules. `unknown` has a bit
/// for each send that gets no answer.
fn broken(kept: Option<u64>, unknown: u8, op: &Op, answer: &Answer) -> Vec<String> {
    let mut history = Writer::with_retention(Vec::new(), kept);
    for room in [1, 2] {
        history.member(0, room, USER).unwrap();
    }
    for (nth, (room, seq)) in (0..).zip(LOG) {
        let id = format!("{room}-{seq}");
        let send = Op::Send { room, id };
        let outcome = if unknown & 1 << nth == 0 {
            Completion::Sent {
                seq,
                log_index: 10 * (nth + 1),
                term: 1,
            }
        } else {
            Completion::Unknown
        };
        history.invoke(nth, nth, &send).unwrap();
        history.complete(nth, nth, &send, &outcome).unwrap();
    }
    let all = inbox(0);
    history.invoke(8, 9, &all).unwrap();
    history.complete(8, 9, &all, &page(&all, 0)).unwrap();
    history.invoke(9, 9, op).unwrap();
    match *answer {
        Answer::Without(dropped) => history.complete(9, 9, op, &page(op, dropped)).unwrap(),
        Answer::Refusal(through) => history.dropped(9, 9, op, through).unwrap(),
    }
    let verdict = check_bytes(history.get_ref(), &CheckOptions::default()).unwrap();
    verdict.violated.into_keys().collect()
}

#[test]
fn a_first_page_may_begin_with_any_message_that_leaves_enough() {
    for op in [read(1, 0), read(2, 0), inbox(0)] {
        for unknown in 0..1 << LOG.len() {
            for dropped in 0..=4 {
                let rules = broken(Some(2), unknown, &op, &Answer::Without(dropped));
                assert_eq!(rules, FINE, "{op:?}, {unknown:06b}, {dropped} dropped");
            }
        }
    }
}

#[test]
fn a_first_page_must_not_skip_one_message_too_many() {
    for (op, dropped, kept, rule) in [
        (read(1, 0), 5, Some(2), "lost"),
        (read(2, 0), 3, Some(4), "lost"),
        (inbox(0), 5, Some(2), "inbox-missing"),
        (inbox(0), 6, Some(1), "inbox-missing"),
        (read(1, 0), 2, None, "gap"),
        (inbox(0), 1, None, "inbox-missing"),
    ] {
        let rules = broken(kept, 0, &op, &Answer::Without(dropped));
        assert_eq!(rules, [rule], "{op:?}, {dropped} dropped");
    }
}

#[test]
fn a_later_page_must_not_skip_messages_silently() {
    let skips = |op| broken(Some(2), 0, &op, &Answer::Without(4));
    assert_eq!(skips(read(1, 1)), ["gap"]);
    assert_eq!(skips(inbox(10)), ["inbox-missing"]);
}

#[test]
fn a_refusal_must_leave_enough_messages() {
    let refused = |kept, op, through| broken(kept, 0, &op, &Answer::Refusal(through));
    assert_eq!(refused(Some(2), read(1, 1), 2), FINE);
    assert_eq!(refused(Some(2), inbox(10), 49), FINE);
    assert_eq!(refused(Some(2), read(1, 1), 3), ["lost"]);
    assert_eq!(refused(Some(2), inbox(10), 50), ["lost"]);
    assert_eq!(refused(Some(2), read(2, 1), 1 << 60), ["lost"]);
    assert_eq!(refused(Some(2), inbox(10), 1 << 60), ["lost"]);
    assert_eq!(refused(None, read(1, 1), 2), ["lost"]);
    // These reads need none of the dropped messages.
    assert_eq!(refused(Some(2), read(1, 2), 2), ["not-a-prefix"]);
    assert_eq!(refused(Some(2), read(1, 0), 2), ["not-a-prefix"]);
}
