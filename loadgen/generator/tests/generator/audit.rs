//! Tests the audit against scripted replicas over HTTP.

use std::assert_matches;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_formats::results::RunRow;
use telegraft_formats::systems::{Promise, System, SystemFile};
use telegraft_formats::workload::Share;
use telegraft_generator::audit::{CATCH_UP, Expected, Verdict, audit};
use telegraft_generator::body::MessageId;
use telegraft_generator::engine::ledger::{Ledger, Receipt};
use telegraft_generator::{body, driver};

use crate::support::{NONCE, ReceivedRequest, Reply, ScriptedServer};

const ROOM: u64 = 11;
const EMPTY_ROOM: u64 = 12;
/// The number of messages, which is more than a page.
const MESSAGES: u32 = 2_300;

/// Returns the size of a message's body.
fn body_size(number: u32) -> usize {
    40 + number as usize % 100
}

/// A message with an unknown outcome, which a replica applies during the audit.
#[derive(Clone, Copy)]
struct LateWrite {
    /// The number of pages that the replica serves first.
    after_pages: usize,
    number: u32,
}

/// A replica. The first room has messages of client 0.
struct Replica {
    id: u64,
    has_local_reads: bool,
    messages: Vec<u32>,
    index: u64,
    digest: &'static str,
    /// How many bytes longer each message is than the one that was sent.
    extra_bytes: usize,
    /// Whether the empty room is missing.
    lost_room: bool,
    late: Option<LateWrite>,
}

impl Replica {
    fn new(id: u64) -> Self {
        Replica {
            id,
            has_local_reads: true,
            messages: (0..MESSAGES).collect(),
            index: u64::from(MESSAGES) + 5,
            digest: "00ff",
            extra_bytes: 0,
            lost_room: false,
            late: None,
        }
    }

    fn respond(&mut self, request: &ReceivedRequest) -> Reply {
        let path = request.path.as_str();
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
                return Reply::Response(400, String::new());
            }
            format!(r#"{{"index":{},"digest":"{}"}}"#, self.index, self.digest)
        } else if path.starts_with(&format!("/v1/rooms/{EMPTY_ROOM}/")) {
            if self.lost_room {
                return Reply::Response(404, String::new());
            }
            format!(r#"{{"messages":[],"applied_index":{}}}"#, self.index)
        } else {
            self.page(path)
        };
        Reply::Response(200, body)
    }

    fn page(&mut self, path: &str) -> String {
        let parameter = |name: &str| -> u64 {
            let (_, rest) = path.split_once(&format!("{name}=")).unwrap();
            rest.split('&').next().unwrap().parse().unwrap()
        };
        assert_eq!(
            path.contains("consistency=local"),
            self.has_local_reads,
            "{path}"
        );
        assert!(
            !self.has_local_reads || parameter("min_index") >= u64::from(MESSAGES),
            "{path}"
        );
        let after = parameter("after") as usize;
        let limit = parameter("limit") as usize;
        let page = self.messages.iter().enumerate().skip(after).take(limit);
        let messages: Vec<String> = page
            .map(|(at, number)| {
                let mut body = Vec::new();
                let id = MessageId {
                    client: 0,
                    number: *number,
                };
                body::write(&mut body, NONCE, id, body_size(*number) + self.extra_bytes);
                let body = String::from_utf8(body).unwrap();
                let seq = at + 1;
                format!(r#"{{"seq":{seq},"author":7,"body":"{body}","sent_at":{seq}}}"#)
            })
            .collect();
        if let Some(late) = &mut self.late {
            late.after_pages -= 1;
            if late.after_pages == 0 {
                self.messages.push(late.number);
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
        let receipt = Receipt {
            room_id: ROOM,
            seq: u64::from(number) + 1,
            author: 7,
            bytes: body_size(number),
        };
        ledger.acknowledge(0, number, receipt);
    }
    let unknown = ledger.take_number();
    ledger.unknown.insert(unknown);
    Expected {
        nonce: NONCE.to_owned(),
        rooms: vec![ROOM, EMPTY_ROOM],
        share: Share::WHOLE,
        ledgers: vec![ledger],
        gapless: true,
    }
}

/// Audits two replicas, one of them modified by `change`. Returns the verdict, and the number of
/// requests to the modified replica.
async fn audit_with(change: impl FnOnce(&mut Replica)) -> (Verdict, usize) {
    let mut servers = Vec::new();
    // Findings name the replicas by their ids.
    let mut changed = Replica::new(2);
    change(&mut changed);
    // The other replica applies a late write too, but only after all three of its pages.
    let mut other = Replica::new(3);
    other.late = changed.late.map(|late| LateWrite {
        after_pages: 3,
        ..late
    });
    for replica in [other, changed] {
        let replica = Arc::new(Mutex::new(replica));
        servers.push(
            ScriptedServer::start(move |request| replica.lock().unwrap().respond(request)).await,
        );
    }
    let urls: Vec<String> = servers.iter().map(|server| server.url.clone()).collect();
    let verdict = audit(
        driver::of(System::Telegraft),
        expected(),
        &urls,
        u64::from(MESSAGES) + 5,
        CATCH_UP,
    )
    .await
    .0;
    (verdict, servers[1].requests().len())
}

async fn findings_with(change: impl FnOnce(&mut Replica)) -> String {
    let (verdict, _) = audit_with(change).await;
    match &verdict {
        Verdict::Violated(findings) => findings.examples().join("\n"),
        other => panic!("nothing was found: {other:?}"),
    }
}

#[tokio::test]
async fn replicas_with_all_messages_pass() {
    let (verdict, requests) = audit_with(|_| {}).await;
    assert_eq!(verdict, Verdict::Ok { replicas: 2 });
    assert_eq!(verdict.text(), "ok");
    // Two statuses before and two after, the metrics, three pages, an empty page, and a digest.
    assert_eq!(requests, 2 + 1 + 3 + 1 + 1 + 2);
}

#[tokio::test]
async fn the_finding_names_the_replica() {
    let text = findings_with(|replica| replica.messages.truncate(2_299)).await;
    assert!(
        text.contains("replica 2: message 2299 of client 0 was acknowledged and is lost"),
        "{text}"
    );
    assert!(text.contains("replicas 3 and 2 differ"), "{text}");
    let text = findings_with(|replica| replica.messages.swap(1_500, 1_501)).await;
    assert!(
        text.contains("different room, seq, author or size"),
        "{text}"
    );
    let text = findings_with(|replica| replica.messages.push(MESSAGES + 1)).await;
    assert!(text.contains("was never sent"), "{text}");
    let text = findings_with(|replica| replica.messages.push(3)).await;
    assert!(text.contains("is stored twice"), "{text}");
    let text = findings_with(|replica| replica.extra_bytes = 1).await;
    assert!(
        text.contains("different room, seq, author or size"),
        "{text}"
    );
    let text = findings_with(|replica| replica.lost_room = true).await;
    assert!(
        text.contains("replica 2: room 12 was acknowledged and is lost"),
        "{text}"
    );
    let text = findings_with(|replica| replica.digest = "00fe").await;
    assert!(text.contains("digests of replicas 3 and 2"), "{text}");
}

#[tokio::test]
async fn a_late_write_with_an_unknown_outcome_is_no_finding() {
    // The write is missing from the first replica's pages, but is on the second's last page.
    let late = LateWrite {
        after_pages: 1,
        number: MESSAGES,
    };
    let (verdict, requests) = audit_with(|replica| replica.late = Some(late)).await;
    assert_eq!(verdict, Verdict::Ok { replicas: 2 });
    assert!(requests > 10, "the replicas were read again");
}

#[tokio::test]
async fn a_missing_digest_does_not_hide_a_lost_write() {
    let (verdict, _) = audit_with(|replica| replica.digest = "").await;
    assert_matches!(verdict, Verdict::Impossible(_));
    let (verdict, _) = audit_with(|replica| {
        replica.digest = "";
        replica.messages.pop();
    })
    .await;
    assert_matches!(verdict, Verdict::Violated(_));
}

#[tokio::test]
async fn unreachable_replicas_are_named_as_the_reason() {
    let dead = ScriptedServer::start(|_| Reply::Reset).await;
    let mut replica = Replica::new(2);
    let alive = ScriptedServer::start(move |request| replica.respond(request)).await;
    for (servers, is_majority) in [
        ([&dead, &alive, &alive], false),
        ([&dead, &dead, &alive], true),
    ] {
        let urls = servers.map(|server| server.url.clone());
        let driver = driver::of(System::Telegraft);
        let verdict = audit(driver, expected(), &urls, 1, Duration::ZERO).await.0;
        let row = RunRow {
            audit: verdict.result(),
            ..RunRow::default()
        };
        assert!(row.has_unreachable_replica(), "{verdict:?}");
        assert_eq!(row.has_unreachable_majority(), is_majority, "{verdict:?}");
    }
}

/// Starts a replica that applies `step` entries before each response.
async fn applying(id: u64, index: u64, step: u64) -> ScriptedServer {
    let mut replica = Replica {
        index,
        ..Replica::new(id)
    };
    ScriptedServer::start(move |request| {
        replica.index += step;
        replica.respond(request)
    })
    .await
}

#[tokio::test]
async fn writes_after_the_load_are_the_reason_only_if_all_replicas_apply_them() {
    let is_still_written = async |servers: [ScriptedServer; 2]| {
        let urls = servers.each_ref().map(|server| server.url.clone());
        let driver = driver::of(System::Telegraft);
        let verdict = audit(driver, expected(), &urls, 1, Duration::from_secs(4))
            .await
            .0;
        assert_matches!(verdict, Verdict::Impossible(_));
        let row = RunRow {
            audit: verdict.result(),
            ..RunRow::default()
        };
        row.has_writes_after_load()
    };
    let written = [applying(1, 5_000, 1).await, applying(2, 5_000, 1).await];
    let stuck = [applying(1, 5_000, 1).await, applying(2, 5_000, 0).await];
    let catching_up = [applying(1, 9_000, 0).await, applying(2, 5_000, 1).await];
    let dead = [
        applying(1, 5_000, 1).await,
        ScriptedServer::start(|_| Reply::Reset).await,
    ];
    let found = tokio::join!(
        is_still_written(written),
        is_still_written(stuck),
        is_still_written(catching_up),
        is_still_written(dead),
    );
    assert_eq!(found, (true, false, false, false));
}

/// Two replicas of a user's own system.
struct UserSystem {
    replicas: [Replica; 2],
    leader: usize,
    term: u64,
    /// Whether the leader has inherited an entry, which only a read commits.
    has_uncommitted: bool,
    page_requests: usize,
    commit_reads: usize,
}

/// The reads that a user's system supports.
#[derive(Clone, Copy, PartialEq)]
enum Reads {
    LeaderOnly,
    Local,
}

/// `interfere` may replace the response to a request for a page.
async fn audit_user_system(
    reads: Reads,
    mut interfere: impl FnMut(&mut UserSystem) -> Option<Reply> + Send + 'static,
    prepare: impl FnOnce(&mut UserSystem),
) -> Verdict {
    let has_local_reads = reads == Reads::Local;
    let mut system = UserSystem {
        replicas: [1, 2].map(|id| Replica {
            has_local_reads,
            ..Replica::new(id)
        }),
        leader: 0,
        term: 1,
        has_uncommitted: false,
        page_requests: 0,
        commit_reads: 0,
    };
    prepare(&mut system);
    let respond = Arc::new(Mutex::new(
        move |replica: usize, request: &ReceivedRequest| {
            let leads = system.leader == replica;
            let index = system.replicas[replica].index;
            if request.path == "/v1/status" {
                let status = serde_json::json!({
                    "role": if leads { "leader" } else { "follower" },
                    "term": system.term,
                    "applied_index": index,
                    "last_index": index + u64::from(system.has_uncommitted),
                });
                return Reply::Response(200, status.to_string());
            }
            if !leads && !request.path.contains("consistency=local") {
                return Reply::Response(503, String::new());
            }
            if request.path.ends_with("?limit=1") {
                // The first of these reads fails, so the audit must repeat it.
                system.commit_reads += 1;
                if system.commit_reads == 1 {
                    return Reply::Response(503, String::new());
                }
                system.has_uncommitted = false;
                return Reply::Response(200, String::new());
            }
            system.page_requests += 1;
            interfere(&mut system).unwrap_or_else(|| system.replicas[replica].respond(request))
        },
    ));
    let mut servers = Vec::new();
    for replica in 0..2 {
        let respond = Arc::clone(&respond);
        servers.push(
            ScriptedServer::start(move |request| respond.lock().unwrap()(replica, request)).await,
        );
    }
    let urls: Vec<String> = servers.iter().map(|server| server.url.clone()).collect();
    let file = Box::leak(Box::new(SystemFile::default()));
    if has_local_reads {
        file.has = [Promise::LocalReads].into();
    }
    audit(file, expected(), &urls, u64::from(MESSAGES) + 5, CATCH_UP)
        .await
        .0
}

/// Changes the leader at the `nth` page, and fails that request. Without a status, its connection
/// breaks.
fn election_at(nth: usize, status: Option<u16>) -> impl FnMut(&mut UserSystem) -> Option<Reply> {
    move |system| {
        if system.page_requests != nth {
            return None;
        }
        system.leader = 1;
        system.term = 2;
        match status {
            Some(status) => Some(Reply::Response(status, String::new())),
            None => Some(Reply::Reset),
        }
    }
}

#[tokio::test]
async fn an_election_at_any_page_changes_no_verdict() {
    for (reads, replicas) in [(Reads::LeaderOnly, 1), (Reads::Local, 2)] {
        for (nth, status) in (1..).zip([Some(503), Some(500), None, Some(502), Some(504)]) {
            let verdict = audit_user_system(reads, election_at(nth, status), |_| {}).await;
            assert_eq!(verdict, Verdict::Ok { replicas }, "page {nth}");
            let lose_last_message = |system: &mut UserSystem| {
                for replica in &mut system.replicas {
                    replica.messages.pop();
                }
            };
            let verdict =
                audit_user_system(reads, election_at(nth, status), lose_last_message).await;
            assert_matches!(verdict, Verdict::Violated(_), "page {nth}: {verdict:?}");
        }
    }
}

#[tokio::test]
async fn a_correct_new_leader_does_not_erase_a_loss_at_the_old_one() {
    let lose_last_message = |system: &mut UserSystem| system.replicas[0].messages.truncate(2_299);
    // The old leader serves the whole first room. Local reads stay at their replica in any case.
    for (reads, nth) in [(Reads::LeaderOnly, 5), (Reads::Local, 1), (Reads::Local, 2)] {
        let verdict =
            audit_user_system(reads, election_at(nth, Some(503)), lose_last_message).await;
        assert_matches!(verdict, Verdict::Violated(_));
    }
}

#[tokio::test]
async fn a_read_that_fails_permanently_keeps_the_earlier_findings() {
    let duplicate = |system: &mut UserSystem| system.replicas[0].messages[1] = 0;
    let verdict = audit_user_system(Reads::LeaderOnly, election_at(2, Some(400)), duplicate).await;
    assert_matches!(verdict, Verdict::Violated(_));
    let verdict = audit_user_system(Reads::LeaderOnly, election_at(2, Some(400)), |_| {}).await;
    assert_matches!(verdict, Verdict::Impossible(_));
}

#[tokio::test]
async fn retries_are_bounded() {
    let refuse = |system: &mut UserSystem| {
        // Each attempt advances the clock by 5 s, and the replica recovers after a minute.
        tokio::spawn(async {
            tokio::time::pause();
            tokio::time::advance(std::time::Duration::from_secs(5)).await;
            tokio::time::resume();
        });
        if system.page_requests <= 12 {
            Some(Reply::Response(503, String::new()))
        } else {
            None
        }
    };
    let verdict = audit_user_system(Reads::LeaderOnly, refuse, |_| {}).await;
    assert_matches!(verdict, Verdict::Impossible(_));
}

#[tokio::test]
async fn the_audit_makes_a_leader_commit_inherited_entries() {
    let verdict = audit_user_system(
        Reads::Local,
        |_| None,
        |system| system.has_uncommitted = true,
    )
    .await;
    assert_eq!(verdict, Verdict::Ok { replicas: 2 });
}

#[tokio::test]
async fn a_log_that_ends_before_an_acknowledged_write_is_a_violation() {
    let truncate = |system: &mut UserSystem| {
        system.replicas[0].messages.pop();
        system.replicas[0].index -= 1;
    };
    let verdict = audit_user_system(Reads::LeaderOnly, |_| None, truncate).await;
    assert_matches!(verdict, Verdict::Violated(_));
}
