//! Tests of the proxies. The tests themselves act as the replicas.

use std::time::Duration;

use telegraft_cluster::node::wire::{Frame, Hello, Welcome};
use telegraft_types::LinkCounts;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::peers::{End, Pair, SHORT_WAIT, frame, hello, welcome, within_limit};
use crate::{LinkCut, LinkFault, queue};

#[tokio::test]
async fn frames_arrive_whole_and_in_order_before_the_end_of_the_connection() {
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    for number in 0..100 {
        dialer.sends(number).await;
    }
    drop(dialer);
    for number in 0..100 {
        replica.receives(number).await;
    }
    let end = within_limit("the end", replica.read(Frame::decode)).await;
    assert_eq!(end, Err("closed".to_owned()));
    let expected = LinkCounts {
        frames: 100,
        ..LinkCounts::default()
    };
    assert_eq!(pair.links.counts(), expected);
}

#[tokio::test]
async fn the_dialer_notices_when_the_replica_closes() {
    let pair = Pair::new().await;
    let (mut dialer, replica) = pair.connected().await;
    drop(replica);
    let end = within_limit("the end", dialer.read(Frame::decode)).await;
    assert_eq!(end, Err("closed".to_owned()));
    // The same holds if the replica does not listen.
    let Pair {
        links: _links,
        proxy,
        replica,
    } = pair;
    drop(replica);
    let mut stream = TcpStream::connect(proxy).await.expect("the proxy listens");
    let mut bytes = Vec::new();
    hello().encode(&mut bytes);
    stream.write_all(&bytes).await.expect("it is read");
    let end = within_limit("the end", End::new(stream).read(Welcome::decode)).await;
    assert!(end.is_err(), "{end:?}");
}

#[tokio::test]
async fn a_reset_breaks_open_and_new_connections_until_the_link_is_mended() {
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    pair.set(1, 2, LinkFault::cut(LinkCut::Reset));
    dialer.is_reset().await;
    replica.is_reset().await;
    pair.dial().await.is_reset().await;
    assert_eq!(pair.links.counts().broken, 2);
    pair.links.clear();
    let (mut dialer, mut replica) = pair.connected().await;
    dialer.sends(7).await;
    replica.receives(7).await;
}

#[tokio::test]
async fn a_reset_of_the_opposite_link_breaks_only_unfinished_handshakes() {
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    let mut waits = pair.dial().await;
    let _asked = pair.accept().await;
    pair.set(2, 1, LinkFault::cut(LinkCut::Reset));
    waits.is_reset().await;
    pair.dial().await.is_reset().await;
    dialer.sends(7).await;
    replica.receives(7).await;
}

#[tokio::test]
async fn frames_vanish_without_an_error_in_a_silent_cut() {
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    pair.set(1, 2, LinkFault::cut(LinkCut::Silent));
    for number in 0..10 {
        dialer.sends(number).await;
    }
    pair.wait_for_counts("ten frames are gone", |counts| counts.dropped_by_cuts == 10)
        .await;
    replica.receives_nothing().await;
    pair.links.clear();
    dialer.sends(10).await;
    replica.receives(10).await;
    // The cut also hides that the dialer has closed.
    pair.set(1, 2, LinkFault::cut(LinkCut::Silent));
    drop(dialer);
    replica.receives_nothing().await;
    pair.links.clear();
    let end = within_limit("the end", replica.read(Frame::decode)).await;
    assert_eq!(end, Err("closed".to_owned()));
    assert_eq!(pair.links.counts().broken, 0);
}

#[tokio::test]
async fn a_handshake_waits_until_a_silent_cut_is_mended() {
    let pair = Pair::new().await;
    for cut in [(1, 2), (2, 1)] {
        pair.set(cut.0, cut.1, LinkFault::cut(LinkCut::Silent));
        let mut dialer = pair.dial().await;
        let replica = if cut == (2, 1) {
            let mut replica = pair.accept().await;
            replica.welcome().await;
            Some(replica)
        } else {
            let accepted = timeout(SHORT_WAIT, pair.replica.accept()).await;
            assert!(accepted.is_err(), "{accepted:?}");
            None
        };
        let received = timeout(SHORT_WAIT, dialer.read(Welcome::decode)).await;
        assert!(received.is_err(), "{received:?}");
        pair.links.clear();
        let mut replica = match replica {
            Some(replica) => replica,
            None => {
                let mut replica = pair.accept().await;
                replica.welcome().await;
                replica
            }
        };
        let received = within_limit("a welcome", dialer.read(Welcome::decode)).await;
        assert_eq!(received, Ok(welcome()));
        dialer.sends(1).await;
        replica.receives(1).await;
    }
}

#[tokio::test]
async fn a_silent_cut_of_the_opposite_link_hides_that_the_replica_closes() {
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    pair.set(2, 1, LinkFault::cut(LinkCut::Silent));
    dialer.sends(1).await;
    replica.receives(1).await;
    drop(replica);
    dialer.receives_nothing().await;
    dialer.sends(2).await;
    dialer.sends(3).await;
    dialer.receives_nothing().await;
    pair.links.clear();
    let end = within_limit("the end", dialer.read(Frame::decode)).await;
    assert!(end.is_err(), "{end:?}");
}

#[tokio::test]
async fn a_link_queues_a_limited_number_of_bytes_and_delivers_them_when_mended() {
    const FRAMES: u64 = 64;
    const BYTES: usize = 1 << 19;
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    let hour = LinkFault {
        delay: Duration::from_secs(3600),
        ..LinkFault::default()
    };
    pair.set(1, 2, hour);
    let mut sending = tokio::spawn(async move {
        for number in 0..FRAMES {
            dialer.try_send(number, BYTES).await.expect("it is read");
        }
    });
    let full = (queue::MAX_QUEUED_BYTES / BYTES) as u64;
    pair.wait_for_counts("the link is full", |counts| counts.frames >= full)
        .await;
    let sent = timeout(SHORT_WAIT, &mut sending).await;
    assert!(sent.is_err(), "more is taken than the link holds");
    assert_eq!(pair.links.counts().frames, full);

    pair.links.clear();
    for number in 0..FRAMES {
        let received = within_limit("a frame", replica.read(Frame::decode)).await;
        assert_eq!(received, Ok(frame(number, BYTES)));
    }
    within_limit("all is said", sending)
        .await
        .expect("it was read");
}

#[tokio::test]
async fn a_dialer_that_is_no_replica_does_not_get_through() {
    let pair = Pair::new().await;
    let mut garbage = TcpStream::connect(pair.proxy).await.expect("it listens");
    garbage.write_all(&[0; 64]).await.expect("it is read");
    let end = within_limit("the end", End::new(garbage).read(Welcome::decode)).await;
    assert!(end.is_err(), "{end:?}");
    let mut stranger = TcpStream::connect(pair.proxy).await.expect("it listens");
    let mut bytes = Vec::new();
    let hello = Hello { from: 9, ..hello() };
    hello.encode(&mut bytes);
    stranger.write_all(&bytes).await.expect("it is read");
    let end = within_limit("the end", End::new(stranger).read(Welcome::decode)).await;
    assert!(end.is_err(), "{end:?}");
    let accepted = timeout(SHORT_WAIT, pair.replica.accept()).await;
    assert!(accepted.is_err(), "{accepted:?}");
}

#[tokio::test]
async fn dropping_the_links_closes_the_proxies() {
    let pair = Pair::new().await;
    let (mut dialer, mut replica) = pair.connected().await;
    let Pair { links, proxy, .. } = pair;
    drop(links);
    // The port must be free at once, because a cluster may be restarted on the same ports.
    let again = std::net::TcpListener::bind(proxy);
    assert!(again.is_ok(), "{again:?}");
    for end in [&mut dialer, &mut replica] {
        let received = within_limit("an end", end.read(Frame::decode)).await;
        assert!(received.is_err(), "{received:?}");
    }
}

#[test]
fn faults_with_invalid_numbers_are_refused() {
    let none = LinkFault::default();
    assert!(none.check().is_ok());
    for fault in [
        LinkFault { loss: 1.5, ..none },
        LinkFault {
            reorder: f64::NAN,
            ..none
        },
        LinkFault {
            duplicate: -0.1,
            ..none
        },
        LinkFault {
            bytes_per_s: Some(0),
            ..none
        },
    ] {
        assert!(fault.check().is_err(), "{fault:?}");
    }
}
