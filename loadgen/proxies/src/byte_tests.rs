//! Tests of the proxies that pass bytes. This process dials as replica 1, and listens as replica 2.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use telegraft_cluster::raft::NodeId;
use telegraft_types::LinkCounts;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::peers::{Pair, SHORT_WAIT, within_limit};
use crate::{Hold, LinkCut, LinkFault, Proxy};

const MIB: usize = 1 << 20;

/// Proxies that take this process for replica `id`.
async fn proxies_for(id: NodeId) -> Pair {
    let pair = Pair::behind(Proxy::Bytes(Arc::new(crate::Dialers::new(
        |_| Vec::new(),
        None,
    ))))
    .await;
    let dialers = pair.links.dialers().expect("the proxies pass bytes");
    dialers.pids().insert(id, std::process::id());
    pair
}

async fn dial(pair: &Pair) -> TcpStream {
    TcpStream::connect(pair.proxy).await.expect("it listens")
}

async fn accept(pair: &Pair) -> TcpStream {
    let accepted = within_limit("a connection", pair.replica.accept()).await;
    accepted.expect("it listens").0
}

async fn accepts_nothing(pair: &Pair) {
    let accepted = timeout(SHORT_WAIT, pair.replica.accept()).await;
    assert!(accepted.is_err(), "{accepted:?}");
}

async fn connected(pair: &Pair) -> (TcpStream, TcpStream) {
    (dial(pair).await, accept(pair).await)
}

async fn passes(from: &mut TcpStream, to: &mut TcpStream, bytes: &[u8]) {
    let mut received = vec![0; bytes.len()];
    let both = async { tokio::try_join!(from.write_all(bytes), to.read_exact(&mut received)) };
    within_limit("bytes", both).await.expect("it is open");
    assert!(received == bytes, "other bytes have arrived");
}

async fn rest(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    within_limit("the end", stream.read_to_end(&mut bytes)).await?;
    Ok(bytes)
}

async fn is_reset(stream: &mut TcpStream) {
    let end = rest(stream).await.map_err(|error| error.kind());
    assert_eq!(end, Err(ErrorKind::ConnectionReset));
}

async fn receives_nothing(stream: &mut TcpStream) {
    let read = timeout(SHORT_WAIT, stream.read(&mut [0])).await;
    assert!(read.is_err(), "{read:?}");
}

/// Bytes in which a lost, repeated or misplaced piece shows.
fn pattern(bytes: usize) -> Vec<u8> {
    let period: Vec<u8> = (0..251).collect();
    let mut pattern = period.repeat(bytes.div_ceil(period.len()));
    pattern.truncate(bytes);
    pattern
}

fn delay(delay: Duration) -> LinkFault {
    LinkFault {
        delay,
        ..LinkFault::default()
    }
}

#[tokio::test]
async fn bytes_pass_both_ways_and_an_answer_follows_a_half_close() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    passes(&mut replica, &mut dialer, b"greeting").await;
    passes(&mut dialer, &mut replica, &pattern(MIB)).await;
    dialer.shutdown().await.expect("it is open");
    assert_eq!(rest(&mut replica).await.expect("it is closed"), b"");
    replica.write_all(b"answer").await.expect("it is open");
    drop(replica);
    assert_eq!(rest(&mut dialer).await.expect("it is closed"), b"answer");
    assert_eq!(pair.links.carried_bytes(), (8 + MIB + 6) as u64);
    let counts = pair.links.counts();
    let only_frames = LinkCounts {
        frames: counts.frames,
        ..LinkCounts::default()
    };
    assert_eq!(counts, only_frames);
}

#[tokio::test]
async fn each_direction_has_the_delay_of_its_own_link() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    let short = Duration::from_millis(20);
    pair.set(1, 2, delay(short));
    pair.set(2, 1, delay(Duration::from_secs(3600)));
    replica.write_all(b"late").await.expect("it is open");
    let begun = Instant::now();
    passes(&mut dialer, &mut replica, b"x").await;
    assert!(begun.elapsed() >= short);
    assert_eq!(pair.links.counts().delayed, 1);
    receives_nothing(&mut dialer).await;
    pair.links.clear();
    drop(replica);
    assert_eq!(rest(&mut dialer).await.expect("it is closed"), b"late");
}

#[tokio::test]
async fn a_delayed_link_has_many_megabytes_on_their_way() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    pair.set(1, 2, delay(Duration::from_secs(3600)));
    let bytes = pattern(30 * MIB);
    let sent = within_limit("the proxy takes all", dialer.write_all(&bytes)).await;
    sent.expect("it is open");
    drop(dialer);
    assert_eq!(pair.links.carried_bytes(), 0);
    pair.links.clear();
    assert!(rest(&mut replica).await.expect("it is closed") == bytes);
}

#[tokio::test]
async fn jitter_keeps_the_order() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    let jitter = LinkFault {
        jitter: Duration::from_millis(5),
        ..LinkFault::default()
    };
    pair.set(1, 2, jitter);
    passes(&mut dialer, &mut replica, &pattern(2 * MIB)).await;
    assert!(pair.links.counts().delayed >= 32);
}

#[tokio::test]
async fn the_connections_of_a_throttled_link_share_its_rate() {
    let pair = proxies_for(1).await;
    let (mut first, mut second) = (connected(&pair).await, connected(&pair).await);
    let throttle = LinkFault {
        bytes_per_s: Some(1_000_000),
        ..LinkFault::default()
    };
    pair.set(1, 2, throttle);
    let (bytes, begun) = (pattern(100_000), Instant::now());
    tokio::join!(
        passes(&mut first.0, &mut first.1, &bytes),
        passes(&mut second.0, &mut second.1, &bytes)
    );
    assert!(begun.elapsed() >= Duration::from_millis(200));
    assert!(pair.links.counts().throttled > 0);
}

#[tokio::test]
async fn a_silent_cut_holds_back_a_limited_number_of_bytes_and_loses_none() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    pair.set(1, 2, LinkFault::cut(LinkCut::Silent));
    passes(&mut replica, &mut dialer, b"the other way").await;
    // More than the proxy and the kernel's buffers hold together.
    let bytes = Arc::new(pattern(96 * MIB));
    let sent = Arc::clone(&bytes);
    let mut sending = tokio::spawn(async move { dialer.write_all(&sent).await });
    pair.wait_for_counts("the link is full", |counts| counts.dropped_by_cuts >= 512)
        .await;
    receives_nothing(&mut replica).await;
    let sent = timeout(SHORT_WAIT, &mut sending).await;
    assert!(sent.is_err(), "more is taken than the link holds");
    pair.links.clear();
    assert!(rest(&mut replica).await.expect("it is closed") == *bytes);
    assert_eq!(pair.links.counts().broken, 0);
}

#[tokio::test]
async fn a_silent_cut_holds_back_a_close_and_a_reset() {
    for resets in [false, true] {
        let pair = proxies_for(1).await;
        let (mut dialer, mut replica) = connected(&pair).await;
        passes(&mut dialer, &mut replica, b"x").await;
        pair.set(2, 1, LinkFault::cut(LinkCut::Silent));
        if resets {
            replica.set_zero_linger().expect("it is open");
        }
        drop(replica);
        pair.wait_for_counts("the end is held", |counts| counts.dropped_by_cuts == 1)
            .await;
        // A write to the closed connection must not give it away.
        if resets {
            dialer.write_all(b"y").await.expect("it seems open");
        }
        receives_nothing(&mut dialer).await;
        pair.links.clear();
        if resets {
            is_reset(&mut dialer).await;
        } else {
            assert_eq!(rest(&mut dialer).await.expect("it is closed"), b"");
        }
    }
}

#[tokio::test]
async fn a_new_connection_waits_for_both_links_unless_its_dialer_gives_up() {
    for (from, to) in [(1, 2), (2, 1)] {
        let pair = proxies_for(1).await;
        pair.set(from, to, LinkFault::cut(LinkCut::Silent));
        let mut gives_up = dial(&pair).await;
        gives_up.shutdown().await.expect("it is open");
        is_reset(&mut gives_up).await;
        let mut dialer = dial(&pair).await;
        dialer.write_all(b"early").await.expect("it is open");
        pair.wait_for_counts("the bytes are held", |counts| counts.dropped_by_cuts == 1)
            .await;
        accepts_nothing(&pair).await;
        pair.links.clear();
        let mut replica = accept(&pair).await;
        dialer.write_all(b" and late").await.expect("it is open");
        drop(dialer);
        let received = rest(&mut replica).await.expect("it is closed");
        assert_eq!(received, b"early and late");
    }
}

#[tokio::test]
async fn a_reset_of_either_link_breaks_open_and_new_connections() {
    for (from, to) in [(1, 2), (2, 1)] {
        let pair = proxies_for(1).await;
        let (mut dialer, mut replica) = connected(&pair).await;
        passes(&mut dialer, &mut replica, b"x").await;
        pair.set(from, to, LinkFault::cut(LinkCut::Reset));
        is_reset(&mut dialer).await;
        is_reset(&mut replica).await;
        is_refused(&pair).await;
        assert_eq!(pair.links.counts().broken, 2);
        pair.links.clear();
        let (mut dialer, mut replica) = connected(&pair).await;
        passes(&mut dialer, &mut replica, b"x").await;
    }
}

/// Dials, and expects a reset. It may come before the dialer has seen its connection open.
async fn is_refused(pair: &Pair) {
    match TcpStream::connect(pair.proxy).await {
        Ok(mut dialer) => is_reset(&mut dialer).await,
        Err(error) => assert_eq!(error.kind(), ErrorKind::ConnectionReset),
    }
}

#[tokio::test]
async fn a_dialer_that_is_no_replica_is_refused() {
    let pair = Pair::behind(Proxy::Bytes(Arc::new(crate::Dialers::new(
        |_| Vec::new(),
        None,
    ))))
    .await;
    is_refused(&pair).await;
    accepts_nothing(&pair).await;
    assert_eq!(pair.links.dialers().map(|it| it.unknown()), Some(1));
}

#[tokio::test]
async fn a_process_may_dial_before_its_id_is_noted() {
    let pair = Pair::behind(Proxy::Bytes(Arc::new(crate::Dialers::new(
        |_| Vec::new(),
        None,
    ))))
    .await;
    let dialers = pair.links.dialers().expect("the proxies pass bytes");
    let _dialer = {
        let mut pids = dialers.pids();
        let mut dialer = std::net::TcpStream::connect(pair.proxy).expect("it listens");
        let limited = dialer.set_read_timeout(Some(SHORT_WAIT));
        limited.expect("it is open");
        let read = io::Read::read(&mut dialer, &mut [0]);
        assert_eq!(read.map_err(|it| it.kind()), Err(ErrorKind::WouldBlock));
        pids.insert(1, std::process::id());
        dialer
    };
    accept(&pair).await;
    assert_eq!(dialers.unknown(), 0);
}

#[tokio::test]
async fn a_replica_reaches_itself_during_a_cut_and_is_not_counted() {
    let pair = proxies_for(2).await;
    pair.set(1, 2, LinkFault::cut(LinkCut::Reset));
    pair.set(2, 1, LinkFault::cut(LinkCut::Silent));
    let (mut dialer, mut replica) = connected(&pair).await;
    passes(&mut dialer, &mut replica, b"there").await;
    passes(&mut replica, &mut dialer, b"back").await;
    assert_eq!(pair.links.carried_bytes(), 0);
}

#[tokio::test]
async fn faults_that_need_frames_are_refused_by_name() {
    let pair = proxies_for(1).await;
    let none = LinkFault::default();
    let (loss, duplicate, reorder) = (0.1, 0.1, 0.1);
    for (name, fault) in [
        ("loss", LinkFault { loss, ..none }),
        ("duplicate", LinkFault { duplicate, ..none }),
        ("reorder", LinkFault { reorder, ..none }),
    ] {
        let error = pair.links.set(1, 2, fault).expect_err("it needs frames");
        assert!(error.to_string().contains(name), "{error}");
    }
}

#[tokio::test]
async fn a_held_connection_is_overtaken_and_outlasts_its_sender_and_a_cut() {
    for (from, to) in [(1, 2), (2, 1)] {
        let pair = proxies_for(1).await;
        let ends = async || match connected(&pair).await {
            (dialer, replica) if from == 1 => (dialer, replica),
            (dialer, replica) => (replica, dialer),
        };
        let (mut sender, mut receiver) = ends().await;
        let hold = pair.links.hold(from, to).expect("the proxies pass bytes");
        hold.send_replace(Hold::Wanted);
        sender.write_all(b"early").await.expect("it is open");
        let mut steps = hold.subscribe();
        let holding = within_limit("the hold", steps.wait_for(|step| *step == Hold::Holding));
        drop(holding.await.expect("the link exists"));

        let (mut other_sender, mut other_receiver) = ends().await;
        passes(&mut other_sender, &mut other_receiver, b"later").await;
        hold.send_replace(Hold::Detached);
        is_reset(&mut sender).await;
        pair.set(from, to, LinkFault::cut(LinkCut::Reset));
        is_reset(&mut other_receiver).await;
        receives_nothing(&mut receiver).await;

        hold.send_replace(Hold::Released);
        assert_eq!(rest(&mut receiver).await.expect("it is closed"), b"early");
    }
}

#[tokio::test]
async fn a_held_request_can_be_answered_across_a_cut() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    let hold = pair.links.hold(1, 2).expect("the proxies pass bytes");
    hold.send_replace(Hold::Wanted);
    dialer.write_all(b"?").await.expect("it is open");
    let mut steps = hold.subscribe();
    let holding = within_limit("the hold", steps.wait_for(|step| *step == Hold::Holding));
    drop(holding.await.expect("the link exists"));
    pair.set(1, 2, LinkFault::cut(LinkCut::Reset));
    hold.send_replace(Hold::Answered);
    let request = within_limit("the request", replica.read_u8()).await;
    assert_eq!(request.expect("it is open"), b'?');
    passes(&mut replica, &mut dialer, b"answer").await;
}

#[tokio::test]
async fn a_throttle_counts_for_a_single_piece_that_it_holds_up() {
    let pair = proxies_for(1).await;
    let (mut dialer, mut replica) = connected(&pair).await;
    let fault = LinkFault {
        bytes_per_s: Some(1000),
        ..LinkFault::default()
    };
    pair.set(1, 2, fault);
    passes(&mut dialer, &mut replica, b"x").await;
    assert_eq!(pair.links.counts().throttled, 0);
    passes(&mut dialer, &mut replica, &pattern(50)).await;
    assert_eq!(pair.links.counts().throttled, 1);
}
