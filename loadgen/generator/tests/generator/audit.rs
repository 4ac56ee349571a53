//! The audit of scripted replicas over HTTP.

use std::sync::{Arc, Mutex};

use telegraft_formats::systems::{Promise, System, SystemFile};
use telegraft_formats::workload::Share;
use telegraft_generator::audit::{CATCH_UP, Expected, Verdict, audit};
use telegraft_generator::body::MessageId;
use telegraft_generator::engine::ledger::{Ledger, Receipt};
use telegraft_generator::{body, driver};

use crate::support::{NONCE, Reply, Scripted, Seen};

const ROOM: u64 = 11;
/// An empty room.
const EMPTY: u64 = 12;
/// The number of messages, which is more than a page.
const MESSAGES: u32 = 2_300;

/// Returns the size of a message's body.
fn bytes_of(number: u32) -> usize {
    40 + number as usize % 100
}

/// A replica. The first room has messages of client 0.
struct Replica {
    id: u64,
    has_local_reads: bool,
    messages: Vec<u32>,
    index: u64,
    digest: &'static str,
    /// How many bytes longer each message is than the one that was sent.
    longer: usize,
    /// Whether the empty room is missing.
    lost_room: bool,
    /// The number of message requests after which a message with an unknown outcome is applied.
    late: Option<(usize, u32)>,
}

impl Replica {
    fn new(id: u64) -> Self {
        Replica {
            id,
            has_local_reads: true,
            messages: (0..MESSAGES).collect(),
            index: u64::from(MESSAGES) + 5,
            digest: "00ff",
            longer: 0,
            lost_room: false,
            late: None,
        }
    }

    fn answer(&mut self, seen: &Seen) -> Reply {
        let path = seen.path.as_str();
        let body = if path == "/v1/status" {
            format!(
                r#"{{"id":{1},"cluster_id":"c","role":"follower","term":1,"leader":null,
                "commit_index":{0},"applied_index":{0},"last_index":{0},"first_index":1,
                "members":[],"peers":[],"digest":""}}"#,
                self.index, self.id
            )
        } else if path == "/metrics" {
            "telegraft_kept_from_index 0\n".to_owned()
        } else if path.starts_with("/v1/digest") {
            if self.digest.is_empty() {
                return Reply::Answer(400, String::new());
            }
            format!(r#"{{"index":{},"digest":"{}"}}"#, self.index, self.digest)
        } else if path.starts_with(&format!("/v1/rooms/{EMPTY}/")) {
            if self.lost_room {
                return Reply::Answer(404, String::new());
            }
            format!(r#"{{"messages":[],"applied_index":{}}}"#, self.index)
        } else {
            self.page(path)
        };
        Reply::Answer(200, body)
    }

    fn page(&mut self, path: &str) -> String {
        let value = |name: &str| -> u64 {
            let (_, rest) = path.split_once(&format!("{name}=")).unwrap();
            rest.split('&').next().unwrap().parse().unwrap()
        };
        assert_eq!(
            path.contains("consistency=local"),
            self.has_local_reads,
            "{path}"
        );
        assert!(
            !self.has_local_reads || value("min_index") >= u64::from(MESSAGES),
            "{path}"
        );
        let (after, limit) = (value("after") as usize, value("limit") as usize);
        let page = self.messages.iter().enumerate().skip(after).take(limit);
        let messages: Vec<String> = page
            .map(|(at, number)| {
                let mut body = Vec::new();
                let id = MessageId {
                    client: 0,
                    number: *number,
                };
                body::write(&mut body, NONCE, id, bytes_of(*number) + self.longer);
                let body = String::from_utf8(body).unwrap();
                let seq = at + 1;
                format!(r#"{{"seq":{seq},"author":7,"body":"{body}","sent_at":{seq}}}"#)
            })
            .collect();
        if let Some((requests, number)) = &mut self.late {
            *requests -= 1;
            if *requests == 0 {
                self.messages.push(*number);
                self.index += 1;
                self.late = None;
            }
        }
        format!(
            r#"{{"messages":[{}],"applied_index":{}}}"#,
            messages.join(","),
            self.index
        )
    }
}

/// All messages are acknowledged, except for one more with an unknown outcome.
fn expected() -> Expected {
    let mut ledger = Ledger::default();
    for number in 0..MESSAGES {
        assert_eq!(ledger.take_number(), number);
        let place = Receipt {
            room_id: ROOM,
            seq: u64::from(number) + 1,
            author: 7,
            bytes: bytes_of(number),
        };
        ledger.acknowledge(0, number, place);
    }
    let unknown = ledger.take_number();
    ledger.unknown.insert(unknown);
    Expected {
        nonce: NONCE.to_owned(),
        rooms: vec![ROOM, EMPTY],
        share: Share::WHOLE,
        ledgers: vec![ledger],
        gapless: true,
    }
}

async fn audit_of(change: impl FnOnce(&mut Replica)) -> (Verdict, usize) {
    let mut servers = Vec::new();
    // Findings name the replicas by their ids.
    let mut changed = Replica::new(2);
    change(&mut changed);
    // Both replicas share the count of requests, so that both apply the late message at the same time.
    let late = changed.late;
    for mut replica in [Replica::new(3), changed] {
        replica.late = replica.late.or(late.map(|(_, number)| (3, number)));
        let replica = Arc::new(Mutex::new(replica));
        servers.push(Scripted::start(move |seen| replica.lock().unwrap().answer(seen)).await);
    }
    let urls: Vec<String> = servers.iter().map(|server| server.url.clone()).collect();
    let verdict = audit(
        driver::of(System::Telegraft),
        expected(),
        &urls,
        u64::from(MESSAGES) + 5,
        CATCH_UP,
    )
    .await;
    (verdict, servers[1].seen().len())
}

async fn finding(change: impl FnOnce(&mut Replica)) -> String {
    let (verdict, _) = audit_of(change).await;
    match &verdict {
        Verdict::Violated(findings) => findings.examples().join("\n"),
        other => panic!("nothing was found: {other:?}"),
    }
}

#[tokio::test]
async fn replicas_with_all_messages_pass() {
    let (verdict, requests) = audit_of(|_| {}).await;
    assert_eq!(verdict, Verdict::Ok { replicas: 2 });
    assert_eq!(verdict.text(), "ok");
    // Two statuses before and two after, the metrics, three pages, an empty page, and a digest.
    assert_eq!(requests, 2 + 1 + 3 + 1 + 1 + 2);
}

#[tokio::test]
async fn the_finding_names_the_replica() {
    let text = finding(|replica| replica.messages.truncate(2_299)).await;
    assert!(
        text.contains("replica 2: message 2299 of client 0 was acknowledged and is lost"),
        "{text}"
    );
    assert!(text.contains("replicas 3 and 2 differ"), "{text}");
    let text = finding(|replica| replica.messages.swap(1_500, 1_501)).await;
    assert!(
        text.contains("different room, seq, author or size"),
        "{text}"
    );
    let text = finding(|replica| replica.messages.push(MESSAGES + 1)).await;
    assert!(text.contains("was never sent"), "{text}");
    let text = finding(|replica| replica.messages.push(3)).await;
    assert!(text.contains("is stored twice"), "{text}");
    let text = finding(|replica| replica.longer = 1).await;
    assert!(
        text.contains("different room, seq, author or size"),
        "{text}"
    );
    let text = finding(|replica| replica.lost_room = true).await;
    assert!(
        text.contains("replica 2: room 12 was acknowledged and is lost"),
        "{text}"
    );
    let text = finding(|replica| replica.digest = "00fe").await;
    assert!(text.contains("digests of replicas 3 and 2"), "{text}");
}

#[tokio::test]
async fn a_late_write_with_an_unknown_outcome_is_no_finding() {
    // It is applied after the first replica's pages were read, and before the second's.
    let (verdict, requests) = audit_of(|replica| replica.late = Some((1, MESSAGES))).await;
    assert_eq!(verdict, Verdict::Ok { replicas: 2 });
    assert!(requests > 10, "the replicas were read again");
}

#[tokio::test]
async fn a_missing_digest_does_not_hide_a_lost_write() {
    let (verdict, _) = audit_of(|replica| replica.digest = "").await;
    assert!(matches!(verdict, Verdict::Impossible(_)), "{verdict:?}");
    let (verdict, _) = audit_of(|replica| {
        replica.digest = "";
        replica.messages.pop();
    })
    .await;
    assert!(matches!(verdict, Verdict::Violated(_)), "{verdict:?}");
}

/// Two replicas of a user's program.
struct Program {
    replicas: [Replica; 2],
    leader: usize,
    term: u64,
    /// Whether the leader has inherited an entry, which only a read commits.
    has_uncommitted: bool,
    pages: usize,
    commit_reads: usize,
}

/// Audits a program. `interfere` may replace the response to a request for a page.
async fn audit_program(
    has_local_reads: bool,
    mut interfere: impl FnMut(&mut Program) -> Option<Reply> + Send + 'static,
    prepare: impl FnOnce(&mut Program),
) -> Verdict {
    let mut program = Program {
        replicas: [1, 2].map(|id| Replica {
            has_local_reads,
            ..Replica::new(id)
        }),
        leader: 0,
        term: 1,
        has_uncommitted: false,
        pages: 0,
        commit_reads: 0,
    };
    prepare(&mut program);
    let respond = Arc::new(Mutex::new(move |at: usize, seen: &Seen| {
        let (leads, index) = (program.leader == at, program.replicas[at].index);
        if seen.path == "/v1/status" {
            let status = serde_json::json!({
                "role": if leads { "leader" } else { "follower" },
                "term": program.term,
                "applied_index": index,
                "last_index": index + u64::from(program.has_uncommitted),
            });
            return Reply::Answer(200, status.to_string());
        }
        if !leads && !seen.path.contains("consistency=local") {
            return Reply::Answer(503, String::new());
        }
        if seen.path.ends_with("?limit=1") {
            // The first of these reads fails, so it must not count.
            program.commit_reads += 1;
            let succeeds = program.commit_reads > 1;
            program.has_uncommitted &= !succeeds;
            return Reply::Answer(if succeeds { 200 } else { 503 }, String::new());
        }
        program.pages += 1;
        interfere(&mut program).unwrap_or_else(|| program.replicas[at].answer(seen))
    }));
    let mut servers = Vec::new();
    for at in 0..2 {
        let respond = Arc::clone(&respond);
        servers.push(Scripted::start(move |seen| respond.lock().unwrap()(at, seen)).await);
    }
    let urls: Vec<String> = servers.iter().map(|server| server.url.clone()).collect();
    let file = Box::leak(Box::new(SystemFile {
        has: has_local_reads
            .then_some(Promise::LocalReads)
            .into_iter()
            .collect(),
        ..SystemFile::default()
    }));
    audit(file, expected(), &urls, u64::from(MESSAGES) + 5, CATCH_UP).await
}

/// Changes the leader at the `nth` page, and fails that request. Without a status, its connection breaks.
fn election_at(nth: usize, status: Option<u16>) -> impl FnMut(&mut Program) -> Option<Reply> {
    move |program| {
        (program.pages == nth).then(|| {
            (program.leader, program.term) = (1, 2);
            status.map_or(Reply::Reset, |status| Reply::Answer(status, String::new()))
        })
    }
}

#[tokio::test]
async fn an_election_at_any_page_changes_no_verdict() {
    for (is_local, replicas) in [(false, 1), (true, 2)] {
        for (nth, status) in (1..).zip([Some(503), Some(500), None, Some(502), Some(504)]) {
            let verdict = audit_program(is_local, election_at(nth, status), |_| {}).await;
            assert_eq!(verdict, Verdict::Ok { replicas }, "page {nth}");
            let lose = |program: &mut Program| {
                for replica in &mut program.replicas {
                    replica.messages.pop();
                }
            };
            let verdict = audit_program(is_local, election_at(nth, status), lose).await;
            assert!(
                matches!(verdict, Verdict::Violated(_)),
                "page {nth}: {verdict:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_correct_new_leader_does_not_erase_a_loss_at_the_old_one() {
    let lose = |program: &mut Program| program.replicas[0].messages.truncate(2_299);
    // The old leader serves the whole first room. Local reads stay at their replica in any case.
    for (is_local, nth) in [(false, 5), (true, 1), (true, 2)] {
        let verdict = audit_program(is_local, election_at(nth, Some(503)), lose).await;
        assert!(matches!(verdict, Verdict::Violated(_)), "{verdict:?}");
    }
}

#[tokio::test]
async fn a_read_that_fails_for_good_keeps_the_earlier_findings() {
    let duplicate = |program: &mut Program| program.replicas[0].messages[1] = 0;
    let verdict = audit_program(false, election_at(2, Some(400)), duplicate).await;
    assert!(matches!(verdict, Verdict::Violated(_)), "{verdict:?}");
    let verdict = audit_program(false, election_at(2, Some(400)), |_| {}).await;
    assert!(matches!(verdict, Verdict::Impossible(_)), "{verdict:?}");
}

#[tokio::test]
async fn retries_are_bounded() {
    let refuse = |program: &mut Program| {
        // Each attempt takes 5 s of the clock, and the replica recovers after a minute.
        tokio::spawn(async {
            tokio::time::pause();
            tokio::time::advance(std::time::Duration::from_secs(5)).await;
            tokio::time::resume();
        });
        (program.pages <= 12).then(|| Reply::Answer(503, String::new()))
    };
    let verdict = audit_program(false, refuse, |_| {}).await;
    assert!(matches!(verdict, Verdict::Impossible(_)), "{verdict:?}");
}

#[tokio::test]
async fn a_leader_without_a_no_op_gets_a_read() {
    let verdict = audit_program(true, |_| None, |program| program.has_uncommitted = true).await;
    assert_eq!(verdict, Verdict::Ok { replicas: 2 });
}

#[tokio::test]
async fn a_log_that_ends_before_an_acknowledged_write_is_a_violation() {
    let truncate = |program: &mut Program| {
        program.replicas[0].messages.pop();
        program.replicas[0].index -= 1;
    };
    let verdict = audit_program(false, |_| None, truncate).await;
    assert!(matches!(verdict, Verdict::Violated(_)), "{verdict:?}");
}
