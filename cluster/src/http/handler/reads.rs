//! Answers the requests that read the chat, the digest or the status.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::Handler;
use crate::chat::DigestAt;
use crate::http::answer;
use crate::http::api::{DigestAnswer, NodeStatus, TIME_HEADER};
use crate::http::parameters::ReadRequest;
use crate::http::problem::{self, Failure};
use crate::http::read_answer::ReadAnswer;
use crate::http::reply::{self, Reply};
use crate::raft::LogIndex;

impl Handler {
    pub(super) async fn read(
        &self,
        read: ReadRequest,
        deadline: Duration,
    ) -> Result<Reply, Failure> {
        let reading = self
            .backend
            .read(read.query, read.consistency, read.min_index, deadline);
        let (answer, applied_index) = reading.await?;
        let answer = answer?;
        let held_bytes = answer.held_bytes();
        let reply = self.encode(answer, applied_index, deadline).await?;
        self.pages.hold(reply, held_bytes)
    }

    /// Encodes the answer to a read. The first piece of a long page must be ready within `deadline`.
    pub(in crate::http) async fn encode(
        &self,
        answer: ReadAnswer,
        applied_index: LogIndex,
        deadline: Duration,
    ) -> Result<Reply, Failure> {
        match answer {
            ReadAnswer::Ready(answer) => Ok(answer::found(answer, applied_index)),
            ReadAnswer::Page(page) if page.beyond_end.is_some() => {
                Ok(answer::beyond_end(page.cursor, applied_index))
            }
            ReadAnswer::Page(page) => self.pages.answer(page, applied_index, deadline).await,
        }
    }

    pub(super) async fn digest(&self, index: Option<LogIndex>) -> Result<Reply, Failure> {
        match self.backend.digest(index).await? {
            (index, DigestAt::Known(digest)) => {
                let digest = digest.to_string();
                Ok(reply::json(200, &DigestAnswer { index, digest }))
            }
            (index, DigestAt::NotYet) => Err(Failure::new(
                problem::NOT_YET_APPLIED,
                format!("index {index} is not applied here yet"),
            )),
            (index, DigestAt::Forgotten { oldest }) => Err(Failure::new(
                problem::DIGEST_FORGOTTEN,
                format!("the digest at index {index} is forgotten; the oldest kept is at {oldest}"),
            )),
        }
    }

    /// Reports the state of this replica, and the members that it knows.
    pub(super) async fn status(&self) -> Result<Reply, Failure> {
        let status = NodeStatus {
            certificate_expiry_unix_s: self.guard.certs().map(|it| it.expiry_unix_s()),
            certificate_warning: self.guard.certs().and_then(|it| it.warning()),
            ..self.backend.status().await?
        };
        let mut reply = reply::json(200, &status);
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        let now_us = u64::try_from(now.as_micros()).unwrap_or(u64::MAX);
        reply.headers_mut().insert(TIME_HEADER, now_us.into());
        Ok(reply)
    }
}
