//! The typed client, against the real server and against servers that misbehave.

use std::time::Duration;

use telegraft_cluster::chat::{Digest, DigestAt};
use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::api::MemberWanted;
use telegraft_cluster::http::{ChangeRefused, HttpOptions};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpSocket};

use crate::http_support::{Fake, Server, TIMEOUT};

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    (listener, url)
}

/// Answers one request with these bytes and closes the connection. Returns the request's head.
async fn answer_once(listener: &TcpListener, answer: &str) -> String {
    let mut stream = BufReader::new(listener.accept().await.unwrap().0);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert!(stream.read_line(&mut head).await.unwrap() > 0, "{head}");
    }
    stream.write_all(answer.as_bytes()).await.unwrap();
    head
}

#[tokio::test]
async fn answers_and_refusals_of_a_replica_are_typed() {
    let fake = Fake::new();
    let server = Server::start(&fake).await;
    let (client, url) = (ReplicaClient::new(TIMEOUT), server.url());
    assert_eq!(client.status(&url).await.unwrap().term, 3);
    *fake.digest.lock().unwrap() = Ok((4, DigestAt::Known(Digest(7))));
    let digest = client.digest(&url, 4).await.unwrap();
    assert_eq!((digest.index, digest.digest), (4, Digest(7).to_string()));
    assert_eq!(client.metric(&url, "fake").await.unwrap(), Some(1.0));
    for name in ["fak", "telegraft_http_answers_total"] {
        assert_eq!(client.metric(&url, name).await.unwrap(), None, "{name}");
    }

    let wanted = MemberWanted {
        peer: "127.0.0.1:9354".to_owned(),
        voter: false,
        replaces: None,
    };
    *fake.change.lock().unwrap() = Ok(());
    client.put_member(&url, 4, &wanted).await.unwrap();
    client.transfer_leadership(&url, 2).await.unwrap();
    *fake.change.lock().unwrap() = Err(ChangeRefused::NoSuchMember(4));
    let error = client.remove_member(&url, 4).await.unwrap_err();
    assert_eq!(error.status(), Some(404));
    assert_eq!(error.problem().unwrap().name(), "no-such-node");

    client.ready(&url).await.unwrap();
    *fake.ready.lock().unwrap() = Err("it replays".to_owned());
    let text = client.ready(&url).await.unwrap_err().to_string();
    assert!(
        text.starts_with("GET /readyz: 503 Service Unavailable: {"),
        "{text}"
    );
    assert!(text.contains("it replays"), "{text}");
}

#[tokio::test]
async fn statuses_keep_their_order_and_name_the_innermost_cause() {
    let server = Server::start(&Fake::new()).await;
    // A bound socket keeps its port, and refuses connections.
    let closed = TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let urls = [
        server.url(),
        format!("http://{}", closed.local_addr().unwrap()),
    ];
    let statuses = ReplicaClient::new(TIMEOUT).statuses(&urls).await;
    assert_eq!(statuses[0].as_ref().unwrap().id, 1);
    let error = statuses[1].as_ref().unwrap_err();
    let cause = "Connection refused (os error 111)";
    assert_eq!(error.to_string(), format!("GET /v1/status: {cause}"));
    assert_eq!(error.cause().to_string(), cause);
    assert!(!error.was_sent() && error.status().is_none());
}

#[tokio::test]
async fn a_restarted_replica_is_reached_again() {
    let listener = listen().await.0.into_std().unwrap();
    let client = ReplicaClient::new(TIMEOUT);
    for _ in 0..3 {
        let listener = TcpListener::from_std(listener.try_clone().unwrap()).unwrap();
        let mut server = Server::on(listener, &Fake::new(), HttpOptions::default());
        client.status(&server.url()).await.unwrap();
        server.stop();
        server.stopped().await;
    }
}

#[tokio::test]
async fn a_url_may_have_a_password_a_prefix_and_a_trailing_slash() {
    let (listener, url) = listen().await;
    let client = ReplicaClient::new(TIMEOUT);
    for end in ["/chat", "/chat/"] {
        let url = url.replace("//", "//ann:secret@") + end;
        let redirect = "HTTP/1.1 307 \r\nlocation: /other\r\nconnection: close\r\n\r\n";
        let (head, ready) = tokio::join!(answer_once(&listener, redirect), client.ready(&url));
        assert!(head.starts_with("GET /chat/readyz "), "{head}");
        assert!(head.contains("Basic YW5uOnNlY3JldA=="), "{head}");
        let text = ready.unwrap_err().to_string();
        assert_eq!(text, "GET /readyz: 307 Temporary Redirect");
    }
}

#[tokio::test]
async fn a_strange_a_broken_and_a_missing_answer_are_told_apart() {
    let (listener, url) = listen().await;
    let client = ReplicaClient::new(TIMEOUT);
    let page = "HTTP/1.1 200 \r\nconnection: close\r\n\r\n<html>";
    let (_, status) = tokio::join!(answer_once(&listener, page), client.status(&url));
    let error = status.unwrap_err();
    let text = error.cause().to_string();
    assert!(text.starts_with("the answer cannot be read: "), "{text}");
    assert!(error.was_answered());

    let (_, status) = tokio::join!(answer_once(&listener, ""), client.status(&url));
    let error = status.unwrap_err();
    assert!(error.was_sent() && !error.was_answered(), "{error}");

    let impatient = ReplicaClient::new(Duration::from_millis(50));
    let error = impatient.status(&url).await.unwrap_err();
    assert_eq!(error.cause().to_string(), "no answer within 0.05 s");
}
