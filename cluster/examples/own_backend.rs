//! Serves a backend of its own over the chat's HTTP interface: a list of users in memory, without rooms.
//!
//! ```sh
//! cargo run -p telegraft-cluster --example own_backend
//! ```

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::chat::{
    Action, Answer, Digest, DigestAt, Outcome, Query, QueryError, SessionKey, WriteError,
};
use telegraft_cluster::http::{
    self, Backend, Consistency, HttpOptions, LeaderInfo, MemberStatus, NodeStatus, ReadResult,
    Refusal,
};
use telegraft_cluster::raft::LogIndex;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, oneshot};

/// The names of the users. A user's id is the position in the list, from 1. It serves as the log index too.
#[derive(Default)]
struct Users(Mutex<Vec<String>>);

fn unsupported() -> Refusal {
    Refusal::Storage("this backend stores only users".to_owned())
}

impl Backend for Users {
    async fn write(
        &self,
        action: Action,
        _key: Option<SessionKey>,
        _deadline: Duration,
    ) -> Result<Outcome, Refusal> {
        let Action::CreateUser { name } = action else {
            return Err(unsupported());
        };
        let mut names = self.0.lock().await;
        if names.contains(&name) {
            return Ok(Outcome::Refused(WriteError::NameTaken));
        }
        names.push(name);
        let user_id = names.len() as u64;
        Ok(Outcome::UserCreated { user_id })
    }

    async fn read(
        &self,
        query: Query,
        _consistency: Consistency,
        _min_index: LogIndex,
        _deadline: Duration,
    ) -> ReadResult {
        let Query::UserNamed { name } = query else {
            return Err(unsupported());
        };
        let names = self.0.lock().await;
        let answer = match names.iter().position(|known| *known == name) {
            Some(at) => Ok(Answer::User(at as u64 + 1).into()),
            None => Err(QueryError::NoUserNamed),
        };
        Ok((answer, names.len() as u64))
    }

    async fn status(&self) -> Result<NodeStatus, Refusal> {
        let index = self.0.lock().await.len() as u64;
        Ok(NodeStatus {
            id: 1,
            cluster_id: "users".to_owned(),
            role: "leader".to_owned(),
            term: 1,
            leader: self.leader(),
            commit_index: index,
            applied_index: index,
            last_index: index,
            first_index: 1,
            members: vec![MemberStatus {
                id: 1,
                peer: String::new(),
                voter: true,
                url: None,
            }],
            peers: Vec::new(),
            digest: Digest::default().to_string(),
        })
    }

    /// Digests compare replicas. This backend has only one, so its digest never changes.
    async fn digest(&self, index: Option<LogIndex>) -> Result<(LogIndex, DigestAt), Refusal> {
        let applied = self.0.lock().await.len() as u64;
        Ok(match index.unwrap_or(applied) {
            index if index > applied => (index, DigestAt::NotYet),
            index => (index, DigestAt::Known(Digest::default())),
        })
    }

    fn leader(&self) -> Option<LeaderInfo> {
        Some(LeaderInfo { id: 1, url: None })
    }

    fn leads(&self) -> bool {
        true
    }

    fn ready(&self) -> Result<(), String> {
        Ok(())
    }

    fn metrics(&self) -> String {
        String::new()
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    let (stop, stopped) = oneshot::channel::<()>();
    let options = HttpOptions {
        max_connections: 100,
        ..HttpOptions::default()
    };
    let backend = Arc::new(Users::default());
    let server = tokio::spawn(http::serve(listener, backend, options, async {
        let _ = stopped.await;
    }));

    let client = reqwest::Client::builder()
        .no_proxy()
        .timeout(Duration::from_secs(30))
        .build()?;
    let requests = [
        client
            .post(format!("{url}/v1/users"))
            .header("content-type", "application/json")
            .body(r#"{"name":"Ada"}"#),
        client.get(format!("{url}/v1/users?name=Ada")),
        client.get(format!("{url}/v1/status")),
    ];
    for request in requests {
        let answer = request.send().await?.error_for_status()?;
        println!("{}", answer.text().await?);
    }
    drop(stop);
    Ok(server.await??)
}
