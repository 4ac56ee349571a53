//! The server of `telegraft cluster --page`.
//!
//! | request | response |
//! |---|---|
//! | `GET /`, and the other files of this directory | the page, which has no secrets |
//! | `GET /state` | the replicas and the latest events |
//! | `POST /do` | carries out an `Action` of `supervisor/orders.rs` |
//! | `POST /join` | the ids of a user, a room and a session, see `join.rs` |
//! | `POST /find-room` | the id of a room, even without a leader |
//!
//! The last four need the token. The page reads it from the fragment of its address, which
//! browsers do not send.

mod join;
mod names;

use std::convert::Infallible;
use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
pub(super) use names::Names;
use rand::TryRng as _;
use rand::rngs::SysRng;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use subtle::ConstantTimeEq as _;
use telegraft_analysis::report::COLOURS;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::supervisor::{ActionError, ActionRequest, View};

const SCRIPT_TYPE: &str = "text/javascript; charset=utf-8";
const STYLE_TYPE: &str = "text/css; charset=utf-8";

/// The paths of the files, with their types and contents.
const FILES: [(&str, &str, &str); 19] = [
    ("/", "text/html; charset=utf-8", include_str!("index.html")),
    ("/colours.css", STYLE_TYPE, COLOURS),
    ("/page.css", STYLE_TYPE, include_str!("page.css")),
    ("/page.js", SCRIPT_TYPE, include_str!("page.js")),
    ("/chat.js", SCRIPT_TYPE, include_str!("chat.js")),
    ("/cluster.js", SCRIPT_TYPE, include_str!("cluster.js")),
    ("/dom.js", SCRIPT_TYPE, include_str!("dom.js")),
    ("/events.js", SCRIPT_TYPE, include_str!("events.js")),
    ("/kept.js", SCRIPT_TYPE, include_str!("kept.js")),
    ("/links.js", SCRIPT_TYPE, include_str!("links.js")),
    ("/load.js", SCRIPT_TYPE, include_str!("load.js")),
    ("/logs.js", SCRIPT_TYPE, include_str!("logs.js")),
    ("/messages.js", SCRIPT_TYPE, include_str!("messages.js")),
    ("/notice.js", SCRIPT_TYPE, include_str!("notice.js")),
    ("/outcome.js", SCRIPT_TYPE, include_str!("outcome.js")),
    ("/replicas.js", SCRIPT_TYPE, include_str!("replicas.js")),
    ("/room.js", SCRIPT_TYPE, include_str!("room.js")),
    ("/send.js", SCRIPT_TYPE, include_str!("send.js")),
    ("/sockets.js", SCRIPT_TYPE, include_str!("sockets.js")),
];

/// The page may load its own files and open sockets on this machine. No other page may show it in a
/// frame.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; \
                      connect-src 'self' ws://127.0.0.1:*; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// A connection carries one request, and has this time for it. A replica may take 12 s to stop.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(20);
const MAX_CONNECTIONS: usize = 128;
const MAX_BODY_BYTES: usize = 4096;

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("the dashboard is served only at the URL that telegraft printed")]
    ForeignOrigin,
    #[error("the token is missing or wrong: open the full URL that telegraft printed")]
    Token,
    #[error("there is nothing at this address")]
    NotFound,
    #[error("the request cannot be read: {0}")]
    Unreadable(String),
    #[error("too many buttons were pressed at once")]
    Busy,
    #[error(transparent)]
    Action(#[from] ActionError),
    #[error(transparent)]
    Join(#[from] join::Error),
}

impl Error {
    fn status(&self) -> StatusCode {
        match self {
            Error::ForeignOrigin => StatusCode::FORBIDDEN,
            Error::Token => StatusCode::UNAUTHORIZED,
            Error::NotFound => StatusCode::NOT_FOUND,
            Error::Unreadable(_) | Error::Join(join::Error::Invalid { .. }) => {
                StatusCode::BAD_REQUEST
            }
            Error::Busy => StatusCode::SERVICE_UNAVAILABLE,
            Error::Action(_) | Error::Join(_) => StatusCode::CONFLICT,
        }
    }

    /// Names a temporary cause. The page shows the error only while this cause lasts.
    fn temporary_cause(&self) -> Option<&'static str> {
        match self {
            Error::Action(ActionError::NoLeader) | Error::Join(join::Error::NoLeader) => {
                Some("no-leader")
            }
            Error::Action(ActionError::Joining(_)) => Some("joining"),
            _ => None,
        }
    }
}

/// The dashboard's listening socket and access token.
pub(super) struct Page {
    listener: TcpListener,
    /// The values of `Host` by which browsers may reach it.
    hosts: [String; 2],
    token: String,
}

impl Page {
    /// Listens on loopback: at `port`, or at any port if that is taken.
    pub(super) fn bind(port: u16) -> io::Result<Page> {
        let bind = |port| std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        let listener = bind(port).or_else(|_| bind(0))?;
        let port = listener.local_addr()?.port();
        let mut token = [0; 16];
        SysRng
            .try_fill_bytes(&mut token)
            .map_err(io::Error::other)?;
        Ok(Page {
            listener: telegraft_cluster::env::with_long_queue(listener)?,
            hosts: ["127.0.0.1", "localhost"].map(|name| format!("{name}:{port}")),
            token: format!("{:032x}", u128::from_le_bytes(token)),
        })
    }

    pub(super) fn origins(&self) -> [String; 2] {
        self.hosts.each_ref().map(|host| format!("http://{host}"))
    }

    /// The address for the user, with the token.
    pub(super) fn address(&self) -> String {
        format!("http://{}/#{}", self.hosts[0], self.token)
    }

    pub(super) async fn serve(
        self,
        actions: mpsc::Sender<ActionRequest>,
        view: watch::Receiver<View>,
        names: Names,
    ) -> Infallible {
        let server = Arc::new(Server {
            page: self,
            actions,
            view,
            names: Mutex::new(names),
        });
        let mut connections = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                Some(_) = connections.join_next() => continue,
                accepted = server.page.listener.accept(), if connections.len() < MAX_CONNECTIONS => accepted,
            };
            let Ok((stream, _)) = accepted else {
                // The most likely cause is a lack of file descriptors.
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            let server = Arc::clone(&server);
            connections.spawn(async move {
                let service = service_fn(|request| server.respond(request));
                let serving = http1::Builder::new()
                    .keep_alive(false)
                    .serve_connection(TokioIo::new(stream), service);
                // The browser reports a broken connection.
                let _ = timeout(CONNECTION_TIMEOUT, serving).await;
            });
        }
    }

    /// Refuses cross-origin requests. The check of `Host` prevents DNS rebinding.
    fn check_origin(&self, headers: &HeaderMap) -> Result<(), Error> {
        let is_among = |value: &HeaderValue, allow_list: &[String]| {
            allow_list.iter().any(|allowed| allowed == value)
        };
        let has_host = headers
            .get(header::HOST)
            .is_some_and(|host| is_among(host, &self.hosts));
        let mut origins = headers.get_all(header::ORIGIN).iter();
        let is_same_origin = has_host && origins.all(|origin| is_among(origin, &self.origins()));
        if is_same_origin {
            Ok(())
        } else {
            Err(Error::ForeignOrigin)
        }
    }

    fn check_token(&self, headers: &HeaderMap) -> Result<(), Error> {
        let given = headers
            .get(header::AUTHORIZATION)
            .map(HeaderValue::as_bytes);
        let given = given
            .and_then(|value| value.strip_prefix(b"Bearer "))
            .unwrap_or_default();
        if bool::from(given.ct_eq(self.token.as_bytes())) {
            Ok(())
        } else {
            Err(Error::Token)
        }
    }
}

/// The body of a response, with its type.
struct Content {
    media_type: &'static str,
    body: Bytes,
}

impl Content {
    fn json(value: &Value) -> Content {
        Content {
            media_type: "application/json",
            body: Bytes::from(value.to_string()),
        }
    }
}

struct Server {
    page: Page,
    actions: mpsc::Sender<ActionRequest>,
    view: watch::Receiver<View>,
    names: Mutex<Names>,
}

impl Server {
    async fn respond(
        &self,
        request: Request<Incoming>,
    ) -> hyper::http::Result<Response<Full<Bytes>>> {
        let (status, content) = match self.route(request).await {
            Ok(content) => (StatusCode::OK, content),
            Err(error) => {
                let problem =
                    json!({ "detail": error.to_string(), "obstacle": error.temporary_cause() });
                (error.status(), Content::json(&problem))
            }
        };
        Response::builder()
            .status(status)
            .header(header::CONTENT_TYPE, content.media_type)
            .header(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY)
            .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
            .header(header::CACHE_CONTROL, "no-store")
            .body(Full::new(content.body))
    }

    async fn route(&self, request: Request<Incoming>) -> Result<Content, Error> {
        self.page.check_origin(request.headers())?;
        for (path, media_type, text) in FILES {
            if request.method() == Method::GET && request.uri().path() == path {
                return Ok(Content {
                    media_type,
                    body: Bytes::from(text),
                });
            }
        }
        Ok(Content::json(&self.handle_api(request).await?))
    }

    async fn handle_api(&self, request: Request<Incoming>) -> Result<Value, Error> {
        self.page.check_token(request.headers())?;
        let names = || self.names.lock().unwrap_or_else(PoisonError::into_inner);
        let (head, body) = request.into_parts();
        match (head.method, head.uri.path()) {
            (Method::GET, "/state") => {
                Ok(json!({ "cluster": *self.view.borrow(), "names": names().by_id }))
            }
            (Method::POST, "/do") => {
                let (done, outcome) = oneshot::channel();
                self.actions
                    .try_send((read_json(body).await?, done))
                    .map_err(|_| Error::Busy)?;
                outcome.await.map_err(|_| Error::Busy)??;
                Ok(json!({}))
            }
            (Method::POST, "/join") => {
                let wanted: join::JoinRequest = read_json(body).await?;
                let leader = self.view.borrow().leader_url();
                let joined = join::join(leader, &wanted).await?;
                names().insert(joined.user_id, wanted.user);
                Ok(json!(joined))
            }
            (Method::POST, "/find-room") => {
                let wanted = read_json(body).await?;
                let urls = self.view.borrow().responding_urls();
                Ok(json!({ "room_id": join::find_room(&urls, &wanted).await }))
            }
            _ => Err(Error::NotFound),
        }
    }
}

async fn read_json<T: DeserializeOwned>(body: Incoming) -> Result<T, Error> {
    let body = Limited::new(body, MAX_BODY_BYTES).collect().await;
    let body = body.map_err(|error| Error::Unreadable(error.to_string()))?;
    serde_json::from_slice(&body.to_bytes()).map_err(|error| Error::Unreadable(error.to_string()))
}
