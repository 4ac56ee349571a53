//! Compares `docs/reference/http.md` with the server, and runs the page's examples.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde_json::Value;
use telegraft_cluster::chat::{DIGEST_WINDOW, DigestAt, QueryError, SessionLimits};
use telegraft_cluster::http::{self, ChangeRefused, HttpOptions};

use crate::http_support::{Client, Cluster, Fake, Reply, Server, get, post};
use crate::reference::{self, Page, Route, field_types, fields, grouped, source};

impl Cluster {
    /// Runs the examples of a part of the page, and returns their answers. Compares each answer with the
    /// one on the page.
    async fn run_examples(&self, text: &str) -> Vec<Reply> {
        let mut replies = Vec::new();
        let mut shown = reference::answers(text).into_iter();
        for command in reference::commands(text) {
            let (port, request) = reference::request(&command);
            let reply = self.send(port, request).await;
            assert!((200..300).contains(&reply.status), "{command}: {reply:?}");
            if reply.header("content-type") == Some("application/json") {
                let shown = shown.next();
                let shown = shown.unwrap_or_else(|| panic!("{command}: no answer is shown"));
                assert_similar(&command, &shown, &reply.json());
            }
            replies.push(reply);
        }
        assert_eq!(shown.next(), None, "an answer without a command: {text}");
        replies
    }

    /// Sends a request to the replica that has this port on the page.
    async fn send(&self, port: u16, request: String) -> Reply {
        let address: SocketAddr = self.servers[usize::from(port - 8351)].address;
        let mut client = Client::connect(address).await;
        client.send(request).await;
        client.receive().await
    }
}

/// Fields whose values depend on the time, the replicas or their progress.
const VARYING: [&str; 9] = [
    "sent_at",
    "digest",
    "cluster_id",
    "peer",
    "url",
    "voter",
    "match_index",
    "lag",
    "probing",
];

/// Checks that an answer has the fields of the one on the page, and the same values, except for
/// [`VARYING`] ones.
#[track_caller]
fn assert_similar(case: &str, shown: &Value, answer: &Value) {
    let constant = |value: &Value| {
        let mut fields = fields(value);
        fields.retain(|field, value| {
            let name = field.rsplit('.').next().unwrap_or_default();
            !VARYING.contains(&name) && !value.is_object() && !value.is_array()
        });
        fields
    };

    assert_eq!(field_types(shown), field_types(answer), "{case}: {answer}");
    assert_eq!(constant(shown), constant(answer), "{case}: {answer}");
}

#[tokio::test]
async fn the_page_lists_the_routes_of_the_router() {
    let server = Server::start(&Fake::new()).await;
    let mut routes = BTreeSet::new();
    for path in reference::paths_of_the_router() {
        let example = path.replace("{}", "1");
        let request = format!("BREW {example} HTTP/1.1\r\nhost: localhost\r\n\r\n");
        let reply = server.send(request).await;
        let methods = reply.header("allow").expect("each path has methods");
        for method in methods.split(", ").filter(|method| *method != "HEAD") {
            routes.insert(format!("{method} {path}"));
        }
    }
    let page = Page::read();
    let documented: BTreeSet<String> = page.routes.iter().map(Route::pattern).collect();
    assert_eq!(documented, routes);

    let listed = page.table("route");
    let listed: Vec<&str> = listed.iter().map(|row| row[0].as_str()).collect();
    let headings: Vec<String> = page
        .routes
        .iter()
        .map(|route| {
            let anchor = route.name.to_lowercase().replace(' ', "-");
            let anchor = anchor.replace(['/', '{', '}'], "");
            format!("[`{}`](#{anchor})", route.name)
        })
        .collect();
    assert_eq!(listed, headings);
}

#[tokio::test]
async fn the_page_lists_the_fields_and_parameters_of_requests() {
    let server = Server::start(&Fake::new()).await;
    for route in Page::read().routes {
        let path = route.example_path();
        let reply = if route.method() == "GET" {
            server.get(&format!("{path}?unknown=1")).await
        } else {
            let request = post(&path, "", r#"{"unknown":1}"#);
            server
                .send(request.replacen("POST", route.method(), 1))
                .await
        };
        assert_eq!(reply.status, 400, "{}: {reply:?}", route.name);
        // The server says what it accepts instead.
        let problem = reply.json();
        let detail = problem["detail"].as_str().unwrap();
        let known: BTreeSet<&str> = if route.method() == "GET" {
            let (_, names) = detail.split_once("\"unknown\": ").unwrap();
            let names = names.trim_end_matches(" are taken here").split(", ");
            names.filter(|name| *name != "none is taken here").collect()
        } else {
            let (_, names) = detail.split_once("expected ").unwrap_or_default();
            names.split('`').skip(1).step_by(2).collect()
        };
        let documented = [
            route.names("request"),
            route.names("parameter"),
            route.shared_parameters.clone(),
        ]
        .concat();
        let documented: BTreeSet<&str> = documented.iter().map(String::as_str).collect();
        assert_eq!(documented, known, "{}: {detail}", route.name);
    }
}

#[tokio::test]
async fn the_examples_work_and_their_answers_have_the_documented_fields() {
    let page = Page::read();
    let cluster = Cluster::start().await;
    for route in &page.routes {
        for reply in cluster.run_examples(&route.text).await {
            if route.path() == "/metrics" {
                assert_metrics(route, reply.text());
            }
            for field in route
                .names("field")
                .iter()
                .flat_map(|cell| cell.split(", "))
            {
                assert!(
                    fields(&reply.json()).contains_key(field),
                    "{}: {field}",
                    route.name
                );
            }
        }
    }
    cluster
        .run_examples(&page.chapter("Retries and idempotency"))
        .await;

    // The chat's own refusals.
    let mut refusals: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    let put = |path| format!("PUT {path} HTTP/1.1\r\nhost: localhost\r\n\r\n");
    let message = |room: u64, author: u64| {
        let path = format!("/v1/rooms/{room}/messages");
        post(&path, "", &format!(r#"{{"author":{author},"body":"x"}}"#))
    };
    let room = |name: &str, creator: u64| {
        let body = format!(r#"{{"name":"{name}","creator":{creator}}}"#);
        post("/v1/rooms", "", &body)
    };
    let put_member = "PUT /v1/members/{node_id}";
    let member = |id: u64, body: &str| {
        let request = post(&format!("/v1/members/{id}"), "", body);
        request.replacen("POST", "PUT", 1)
    };
    let remove_member = "DELETE /v1/members/{node_id}";
    let delete = |path| format!("DELETE {path} HTTP/1.1\r\nhost: localhost\r\n\r\n");
    let add = "PUT /v1/rooms/{room_id}/members/{user_id}";
    let send = "POST /v1/rooms/{room_id}/messages";
    let user = post("/v1/users", "", r#"{"name":"outsider"}"#);
    assert_eq!(cluster.send(8351, user).await.json()["user_id"], 3);
    for (route, request) in [
        ("POST /v1/users", post("/v1/users", "", r#"{"name":"ada"}"#)),
        ("POST /v1/rooms", room("lobby", 1)),
        ("POST /v1/rooms", room("other", 99)),
        (add, put("/v1/rooms/99/members/1")),
        (add, put("/v1/rooms/1/members/99")),
        (send, message(1, 3)),
        (send, message(99, 1)),
        (send, message(1, 99)),
        ("GET /v1/users", get("/v1/users?name=nobody")),
        ("GET /v1/rooms", get("/v1/rooms?name=nowhere")),
        (
            "GET /v1/rooms/{room_id}/members",
            get("/v1/rooms/99/members"),
        ),
        (
            "GET /v1/rooms/{room_id}/messages",
            get("/v1/rooms/99/messages"),
        ),
        ("GET /v1/users/{user_id}/inbox", get("/v1/users/99/inbox")),
        ("GET /v1/digest", get("/v1/digest?index=1000")),
        (put_member, member(4, r#"{"peer":"a:1","voter":true}"#)),
        (
            put_member,
            member(4, r#"{"peer":"a:1","voter":false,"replaces":9}"#),
        ),
        (
            put_member,
            member(1, r#"{"peer":"a:1","voter":false}"#).replacen(
                "\r\n",
                "\r\ntelegraft-new-member: true\r\n",
                1,
            ),
        ),
        (remove_member, delete("/v1/members/9")),
        (remove_member, delete("/v1/members/1")),
        ("POST /v1/leader", post("/v1/leader", "", r#"{"id":9}"#)),
    ] {
        let reply = cluster.send(8351, request).await;
        refusals.entry(route).or_default().insert(error_of(&reply));
    }
    cluster.stop();

    let fake = Fake::new();
    let server = Server::start(&fake).await;
    *fake.digest.lock().unwrap() = Ok((1, DigestAt::Forgotten { oldest: 2 }));
    *fake.ready.lock().unwrap() = Err("no leader is known".to_owned());
    for (route, path) in [("GET /v1/digest", "/v1/digest"), ("GET /readyz", "/readyz")] {
        let reply = server.get(path).await;
        refusals.entry(route).or_default().insert(error_of(&reply));
    }
    let promote = member(4, r#"{"peer":"a:1","voter":true}"#);
    let reason = "a:1".to_owned();
    for (route, request, refused) in [
        (
            put_member,
            &promote,
            ChangeRefused::Behind { id: 4, entries: 5 },
        ),
        (
            put_member,
            &promote,
            ChangeRefused::WrongPeer { id: 4, reason },
        ),
        (
            "POST /v1/leader",
            &post("/v1/leader", "", r#"{"id":2}"#),
            ChangeRefused::CannotLead(2),
        ),
    ] {
        *fake.change.lock().unwrap() = Err(refused);
        let reply = server.send(request.clone()).await;
        refusals.entry(route).or_default().insert(error_of(&reply));
    }
    let dropped = [
        (
            "GET /v1/rooms/{room_id}/messages",
            "/v1/rooms/1/messages?after=1",
            QueryError::MessagesDropped { first_seq: 5 },
        ),
        (
            "GET /v1/users/{user_id}/inbox",
            "/v1/users/1/inbox?after=1",
            QueryError::InboxDropped { cursor: 5 },
        ),
    ];
    for (route, path, error) in dropped {
        fake.reads(Ok((Err(error), 9)));
        let reply = server.get(path).await;
        refusals.entry(route).or_default().insert(error_of(&reply));
    }
    for route in &page.routes {
        let refused = refusals.remove(route.name.as_str()).unwrap_or_default();
        assert_eq!(route.errors(), refused, "{}", route.name);
    }
}

/// The status and name of an error, as the page writes them.
fn error_of(reply: &Reply) -> String {
    let problem = reply.json();
    let kind = problem["type"].as_str().unwrap();
    let name = kind.strip_prefix("urn:telegraft:problem:").unwrap();
    format!("{} {name}", reply.status)
}

/// Checks that the page has the metrics of a replica, with their types.
fn assert_metrics(route: &Route, text: &str) {
    let documented: BTreeSet<String> = route
        .table("metric")
        .into_iter()
        .map(|row| format!("{} {}", row[0].replace('`', ""), row[1]))
        .collect();
    let mut metrics: BTreeSet<String> = text
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE "))
        .map(str::to_owned)
        .collect();
    // These appear with their first event.
    for metric in ["peer_rejects", "frames_dropped", "overloaded"] {
        metrics.insert(format!("telegraft_{metric}_total counter"));
    }
    assert_eq!(documented, metrics);
}

#[test]
fn the_page_lists_the_errors_of_the_server() {
    let source = source("src/http/problem.rs");
    let kinds: BTreeSet<String> = source
        .split("kind(")
        .filter_map(|after| {
            let (status, rest) = after.split_once(',')?;
            let status: u16 = status.trim().parse().ok()?;
            Some(format!("{status} {}", rest.split('"').nth(1)?))
        })
        .collect();
    let documented: BTreeSet<String> = Page::read()
        .table("status")
        .into_iter()
        .map(|row| format!("{} {}", row[0], row[1].replace('`', "")))
        .collect();
    assert!(kinds.len() > 20, "{kinds:?}");
    assert_eq!(documented, kinds);
}

#[test]
fn the_page_has_the_limits_of_the_server() {
    let page = Page::read();
    let HttpOptions {
        deadline,
        head_timeout,
        body_timeout,
        idle_timeout,
        crowded_idle_timeout,
        max_connections,
        connect_timeout: _,
        drain_timeout: _,
    } = HttpOptions::default();
    let bytes = |count| format!("{} bytes", grouped(count));
    let rows = page.table("what");
    for (what, limit) in [
        ("message", bytes(http::MAX_MESSAGE_BYTES)),
        ("body of a request", bytes(http::MAX_BODY_BYTES)),
        ("path and query", bytes(http::MAX_URI_BYTES)),
        ("head of a request", bytes(http::MAX_HEAD_BYTES)),
        (
            "page",
            format!("{} items", grouped(telegraft_types::MAX_LIMIT)),
        ),
        ("time to answer a request", format!("{deadline:?}")),
        (
            "time for a client to send the head of a request",
            format!("{head_timeout:?}"),
        ),
        (
            "time for a client to send the body of a request",
            format!("{body_timeout:?}"),
        ),
        (
            "idle connection",
            format!("{idle_timeout:?}; {crowded_idle_timeout:?}"),
        ),
        ("connections of a replica", grouped(max_connections)),
    ] {
        let row = rows.iter().find(|row| row[0] == what);
        let documented = row.map_or_default(|row| row[1].replace(" s", "s"));
        assert!(
            documented.starts_with(&limit),
            "{what}: {documented:?} is {limit}"
        );
    }
    let SessionLimits {
        window,
        sessions,
        outcomes,
        idle_entries,
    } = SessionLimits::REPLICATED;
    let repeating = page.chapter("Retries and idempotency");
    for number in [
        usize::try_from(window).unwrap(),
        sessions,
        outcomes,
        usize::try_from(idle_entries).unwrap(),
    ] {
        assert!(repeating.contains(&grouped(number)), "{number}");
    }
    let digest = page
        .routes
        .iter()
        .find(|route| route.path() == "/v1/digest");
    assert!(digest.unwrap().text.contains(&grouped(DIGEST_WINDOW)));
    let default = format!("{} by default", http::DEFAULT_LIMIT);
    for route in &page.routes {
        let limit = route
            .table("parameter")
            .into_iter()
            .find(|row| row[0] == "`limit`");
        assert!(
            limit.is_none_or(|row| row[1].contains(&default)),
            "{}",
            route.name
        );
    }
}
