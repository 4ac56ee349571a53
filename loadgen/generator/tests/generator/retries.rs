//! Tests how a client handles missing, failed and wrong responses.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use telegraft_formats::workload::{Kind, ReadPage, Step, Targets};
use telegraft_generator::driver::{Limits, Trouble};
use telegraft_generator::engine::client::{Client, Ending};

use crate::support::{Reply, ScriptedServer, client, workload};

/// Returns an operation of user 0, who is a member of the rooms 0 (id 11) and 1 (id 12).
const fn step(kind: Kind, room: u32) -> Step {
    Step {
        due_ns: 0,
        kind,
        user: 0,
        room,
        size: match kind {
            Kind::Send => 64,
            _ => 10,
        },
        latest: false,
    }
}

const SEND: Step = step(Kind::Send, 0);
const OVERLOADED: &str =
    r#"{"type":"urn:telegraft:problem:overloaded","title":"","status":503,"detail":""}"#;

fn sent(seq: u64) -> Reply {
    let body = format!(
        r#"{{"room_id":11,"seq":{seq},"index":{},"term":1}}"#,
        seq + 40
    );
    Reply::Response(201, body)
}

/// Returns a response with an error status and no body.
fn error_reply(status: u16) -> Reply {
    Reply::Response(status, String::new())
}

/// Starts a server that gives these replies, one after the other.
async fn scripted(replies: impl IntoIterator<Item = Reply>) -> ScriptedServer {
    let mut replies: VecDeque<Reply> = replies.into_iter().collect();
    ScriptedServer::start(move |_| replies.pop_front().expect("no more requests are expected"))
        .await
}

fn short_limits(caller: &mut telegraft_generator::driver::telegraft::call::Caller) {
    caller.limits = Limits {
        operation: Duration::from_millis(250),
        attempt: Duration::from_millis(100),
    };
}

#[tokio::test]
async fn an_overload_after_a_reset_gets_the_exponential_backoff() {
    let overloaded = || Reply::Response(503, OVERLOADED.to_owned());
    let replies = [Reply::Reset]
        .into_iter()
        .chain((0..6).map(|_| overloaded()));
    let server = scripted(replies.chain([sent(1)])).await;
    let mut client = client(&[&server.url], &workload(1), |_| {});
    let began = Instant::now();
    assert_eq!(client.perform(&SEND).await, Ending::Ok);
    let pauses = Duration::from_millis(2 + 4 + 8 + 16 + 32 + 64 + 64);
    assert!(began.elapsed() >= pauses, "{:?}", began.elapsed());
}

#[tokio::test]
async fn a_write_is_retried_with_its_key_and_counted_once() {
    let cases: [(Reply, Trouble); 5] = [
        (error_reply(503), Trouble::Status(503)),
        (error_reply(504), Trouble::Status(504)),
        (error_reply(500), Trouble::Status(500)),
        (Reply::Reset, Trouble::Reset),
        (Reply::Hang, Trouble::Timeout),
    ];
    for (failure, trouble) in cases {
        let server = scripted([failure, error_reply(503), sent(1), sent(2)]).await;
        let mut client = client(&[&server.url], &workload(1), |caller| {
            // Long enough that a slow response on a busy machine is not taken for a missing one.
            if trouble == Trouble::Timeout {
                caller.limits.attempt = Duration::from_secs(2);
            }
        });
        assert_eq!(client.perform(&SEND).await, Ending::Ok, "{trouble}");
        assert_eq!(client.tries.attempts, 3, "{trouble}");
        assert_eq!(client.tries.troubles, [trouble, Trouble::Status(503)]);
        assert_eq!(client.perform(&SEND).await, Ending::Ok);
        assert_eq!(client.tries.attempts, 1, "each operation counts anew");

        let requests = server.requests();
        let keys: Vec<&str> = requests
            .iter()
            .filter_map(|request| request.key.as_deref())
            .collect();
        assert_eq!(keys, ["5/1", "5/1", "5/1", "5/2"], "{trouble}");
        assert_eq!(requests[0].body, requests[1].body);
        assert_ne!(requests[2].body, requests[3].body);
        assert_eq!(requests[0].path, "/v1/rooms/11/messages");
        assert_eq!(client.ledger.sent, 2, "retries are not counted as messages");
        assert_eq!(client.ledger.acknowledged.len(), 2);
        assert!(client.ledger.unknown.is_empty());
        assert_eq!(client.ledger.last_index, 42);
    }
}

/// The result of a send that was not acknowledged.
#[derive(Debug, PartialEq)]
struct SendOutcome {
    ending: Ending,
    is_unknown_in_ledger: bool,
    attempts: u64,
}

/// Sends a message to a server that gives `replies`.
async fn outcome_of(replies: Vec<Reply>) -> SendOutcome {
    let server = scripted(replies).await;
    let mut client = client(&[&server.url], &workload(1), |_| {});
    let ending = client.perform(&SEND).await;
    assert!(client.ledger.acknowledged.is_empty());
    SendOutcome {
        ending,
        is_unknown_in_ledger: client.ledger.unknown.contains(0),
        attempts: client.tries.attempts,
    }
}

#[tokio::test]
async fn a_write_that_may_have_been_applied_is_unknown_and_not_failed() {
    let failed_after = |attempts| SendOutcome {
        ending: Ending::Failed,
        is_unknown_in_ledger: false,
        attempts,
    };
    let unknown_after = |attempts| SendOutcome {
        ending: Ending::Unknown,
        is_unknown_in_ledger: true,
        attempts,
    };
    for status in [400, 403, 404, 413, 422] {
        let failed = failed_after(1);
        assert_eq!(
            outcome_of(vec![error_reply(status)]).await,
            failed,
            "{status}"
        );
    }
    let failed = failed_after(2);
    assert_eq!(
        outcome_of(vec![error_reply(503), error_reply(403)]).await,
        failed
    );
    let unknown = unknown_after(2);
    assert_eq!(
        outcome_of(vec![error_reply(504), error_reply(410)]).await,
        unknown
    );
    assert_eq!(
        outcome_of(vec![error_reply(504), error_reply(409)]).await,
        unknown
    );
    assert_eq!(
        outcome_of(vec![Reply::Reset, error_reply(403)]).await,
        unknown
    );
    let garbled = Reply::Response(201, "{\"room_id\":11".to_owned());
    assert_eq!(outcome_of(vec![garbled]).await, unknown_after(1));
}

#[tokio::test]
async fn every_operation_ends_at_its_deadline() {
    let server = ScriptedServer::start(|_| Reply::Hang).await;
    let mut hanging = client(&[&server.url], &workload(1), short_limits);
    assert_eq!(hanging.perform(&SEND).await, Ending::Unknown);
    assert!(hanging.ledger.unknown.contains(0));
    assert!(hanging.tries.attempts >= 2);
    assert!(
        hanging
            .tries
            .troubles
            .iter()
            .all(|trouble| *trouble == Trouble::Timeout)
    );
    let read = step(Kind::Read, 0);
    assert_eq!(
        hanging.perform(&read).await,
        Ending::Failed,
        "a failed read is never unknown"
    );

    let server = ScriptedServer::start(|_| error_reply(503)).await;
    let mut overloaded = client(&[&server.url], &workload(1), short_limits);
    assert_eq!(overloaded.perform(&SEND).await, Ending::Failed);
    assert!(overloaded.ledger.unknown.is_empty());
    assert!(overloaded.tries.attempts >= 3);

    let url = server.url.clone();
    drop(server);
    // The listener closes when its task ends. Until then it accepts connections and never answers.
    let mut refused = client(&[&url], &workload(1), short_limits);
    while refused.perform(&SEND).await != Ending::Failed {}
    assert!(refused.tries.troubles.contains(&Trouble::Refused));
}

#[tokio::test]
async fn clients_follow_the_leader_that_a_follower_names() {
    let leader = scripted([sent(1), sent(2), sent(3)]).await;
    let url = leader.url.clone();
    let follower =
        ScriptedServer::start(move |_| Reply::Leader(503, String::new(), url.clone())).await;
    let mut client = client(&[&follower.url, &leader.url], &workload(1), |_| {});
    for _ in 0..3 {
        assert_eq!(client.perform(&SEND).await, Ending::Ok);
    }
    assert_eq!(follower.requests().len(), 1, "it is asked only once");
    assert_eq!(leader.requests().len(), 3);
}

#[tokio::test]
async fn clients_leave_a_replica_that_does_not_respond() {
    let gone = ScriptedServer::start(|_| Reply::Reset).await;
    let other = scripted([sent(1), sent(2)]).await;
    let mut client = client(&[&gone.url, &other.url], &workload(1), |_| {});
    assert_eq!(client.perform(&SEND).await, Ending::Ok);
    assert_eq!(client.perform(&SEND).await, Ending::Ok);
    assert_eq!(gone.requests().len(), 1);
    assert_eq!(
        other.requests()[0].key.as_deref(),
        Some("5/1"),
        "the same write"
    );
}

#[tokio::test]
async fn round_robin_asks_every_replica() {
    let one = scripted([sent(1), sent(3)]).await;
    let two = scripted([sent(2), sent(4)]).await;
    let mut workload = workload(1);
    workload.targets = Targets::RoundRobin;
    let mut client = client(&[&one.url, &two.url], &workload, |_| {});
    for _ in 0..4 {
        assert_eq!(client.perform(&SEND).await, Ending::Ok);
    }
    assert_eq!((one.requests().len(), two.requests().len()), (2, 2));
}

fn page(seqs: impl IntoIterator<Item = u64>) -> Reply {
    let messages: Vec<String> = seqs
        .into_iter()
        .map(|seq| format!(r#"{{"seq":{seq},"author":101,"body":"x","sent_at":1}}"#))
        .collect();
    let messages = messages.join(",");
    Reply::Response(
        200,
        format!(r#"{{"messages":[{messages}],"applied_index":99}}"#),
    )
}

fn inbox(messages: &[(u64, u64)], cursor: &str) -> Reply {
    let messages: Vec<String> = messages
        .iter()
        .map(|(room, seq)| {
            format!(r#"{{"room_id":{room},"seq":{seq},"author":101,"body":"x","sent_at":1}}"#)
        })
        .collect();
    let messages = messages.join(",");
    Reply::Response(
        200,
        format!(r#"{{"messages":[{messages}],"cursor":"{cursor}","applied_index":99}}"#),
    )
}

/// Does operations that all succeed except the last one, whose response contradicts the earlier
/// ones. Returns the finding and the paths of all requests.
async fn run_until_violation(
    read_page: ReadPage,
    steps: Vec<(Step, Reply)>,
) -> (String, Vec<String>) {
    let latest = read_page == ReadPage::Latest;
    let (steps, replies): (Vec<Step>, Vec<Reply>) = steps.into_iter().unzip();
    let server = scripted(replies).await;
    let mut client = client(&[&server.url], &workload(1), |_| {});
    let steps: Vec<Step> = steps
        .into_iter()
        .map(|step| Step { latest, ..step })
        .collect();
    let (last, before) = steps.split_last().unwrap();
    for step in before {
        assert_eq!(client.perform(step).await, Ending::Ok, "{step:?}");
        assert!(client.findings.is_empty(), "{:?}", client.findings);
    }
    assert_eq!(client.perform(last).await, Ending::Failed);
    let paths = server
        .requests()
        .into_iter()
        .map(|request| request.path)
        .collect();
    (finding(&client), paths)
}

fn finding(client: &Client) -> String {
    assert_eq!(client.findings.count(), 1, "{:?}", client.findings);
    client.findings.examples()[0].clone()
}

#[tokio::test]
async fn responses_that_contradict_earlier_ones_are_findings() {
    let read = |room, reply| (step(Kind::Read, room), reply);
    let send = |reply| (SEND, reply);
    let read_inbox = |reply| (step(Kind::Inbox, 0), reply);

    let (text, paths) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![
            read(0, page(1..=10)),
            read(0, page(11..=12)),
            read(0, page([])),
            send(sent(13)),
            read(0, page([])),
        ],
    )
    .await;
    assert!(
        text.contains("room 11 ends with seq 12, but a client had already seen seq 13"),
        "{text}"
    );
    assert_eq!(paths[1], "/v1/rooms/11/messages?limit=10&after=10");
    assert_eq!(paths[4], "/v1/rooms/11/messages?limit=10&after=12");

    let (text, _) = run_until_violation(
        ReadPage::Latest,
        vec![
            read(0, page(6..=15)),
            read(1, page(1..=3)),
            read(0, page(5..=14)),
        ],
    )
    .await;
    assert!(
        text.contains("ends with seq 14, but a client had already seen seq 15"),
        "{text}"
    );
    let (text, _) =
        run_until_violation(ReadPage::Latest, vec![send(sent(3)), read(0, page(1..=2))]).await;
    assert!(
        text.contains("ends with seq 2, but a client had already seen seq 3"),
        "{text}"
    );
    let (text, _) = run_until_violation(ReadPage::Latest, vec![read(0, page([4, 5, 7]))]).await;
    assert!(text.contains("has a gap"), "{text}");
    let (text, _) = run_until_violation(ReadPage::Latest, vec![read(0, page(1..=11))]).await;
    assert!(text.contains("more than 10 messages"), "{text}");
    let (text, _) = run_until_violation(ReadPage::Latest, vec![read(0, page(2..=3))]).await;
    assert!(text.contains("begins with seq Some(2)"), "{text}");
    let (text, _) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![read(0, page(1..=2)), read(0, page(4..=5))],
    )
    .await;
    assert!(
        text.contains("after Some(2) begins with seq Some(4)"),
        "{text}"
    );
    let (text, _) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![read(0, page(1..=9)), send(sent(9))],
    )
    .await;
    assert!(
        text.contains("got seq 9, but a client had already seen seq 9"),
        "{text}"
    );
    let elsewhere = r#"{"room_id":12,"seq":1,"index":41,"term":1}"#.to_owned();
    let (text, _) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![send(Reply::Response(201, elsewhere))],
    )
    .await;
    assert!(text.contains("room 11 was put into room 12"), "{text}");

    let (text, paths) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![
            read_inbox(inbox(&[(11, 1), (12, 1), (11, 2)], "7")),
            read_inbox(inbox(&[], "9")),
            read_inbox(inbox(&[(11, 3), (12, 3)], "11")),
        ],
    )
    .await;
    assert!(
        text.contains("has seq 3 of room 12, but seq 2 should come next"),
        "{text}"
    );
    assert_eq!(
        paths,
        [
            "/v1/users/101/inbox?limit=10",
            "/v1/users/101/inbox?limit=10&after=7",
            "/v1/users/101/inbox?limit=10&after=9",
        ]
    );
    let (text, _) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![read_inbox(inbox(&[(13, 1)], "7"))],
    )
    .await;
    assert!(text.contains("has a message of room 13"), "{text}");
    let (text, _) = run_until_violation(
        ReadPage::SinceLastSeen,
        vec![send(sent(2)), read_inbox(inbox(&[(11, 1)], "7"))],
    )
    .await;
    assert!(
        text.contains("ends with seq 1 of room 11, but a client had already seen seq 2"),
        "{text}"
    );
}
