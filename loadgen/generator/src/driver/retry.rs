//! Timeouts and retries for an operation. They are the same for all systems.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_cluster::testbed::timer::Timer;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::backoff::{Backoff, Failure};

/// The time limit of one operation with all its retries. It is longer than an election and a
/// server's own deadline together.
pub const OPERATION_DEADLINE: Duration = Duration::from_secs(10);
/// The time limit of one attempt. It exceeds a server's own deadline, because an error response is
/// more informative than a timeout. It is below the operation's limit, to leave time for another
/// replica if one hangs.
pub const ATTEMPT_LIMIT: Duration = Duration::from_secs(6);

/// Why one attempt failed.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    thiserror::Error,
)]
pub enum Trouble {
    /// The connection could not be opened, so the request was not sent.
    #[error("refused")]
    Refused,
    /// The connection broke.
    #[error("reset")]
    Reset,
    /// No response came in time.
    #[error("timeout")]
    Timeout,
    /// The response cannot be parsed.
    #[error("malformed")]
    Malformed,
    /// The response contradicts an earlier one.
    #[error("wrong")]
    Wrong,
    /// The response is an error, with the HTTP status of the same meaning.
    #[error("{0}")]
    Status(u16),
}

impl Trouble {
    /// Whether the cluster may have applied the write despite this failure.
    pub(crate) fn may_have_happened(self) -> bool {
        match self {
            Trouble::Refused => false,
            Trouble::Reset | Trouble::Timeout | Trouble::Malformed | Trouble::Wrong => true,
            // 409 (forgotten key) and 410 (forgotten session) mean that this attempt had no effect.
            // An earlier attempt may have had one, which `Retry` tracks separately.
            Trouble::Status(status) => status >= 500 && status != 503,
        }
    }

    /// Whether another attempt may succeed.
    pub fn is_transient(self) -> bool {
        match self {
            Trouble::Refused | Trouble::Reset | Trouble::Timeout => true,
            Trouble::Malformed | Trouble::Wrong => false,
            Trouble::Status(status) => status >= 500,
        }
    }
}

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Failed {
    /// Why the last attempt failed.
    pub trouble: Trouble,
    /// Whether any of the attempts may have applied the write despite the failure.
    pub maybe: bool,
    /// The server's explanation; may be empty.
    pub detail: String,
}

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.trouble)?;
        if !self.detail.is_empty() {
            write!(f, ": {}", self.detail)?;
        }
        Ok(())
    }
}

/// Counts the attempts of one operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tries {
    /// The number of attempts.
    pub attempts: u64,
    /// The reason for each failed attempt.
    pub troubles: Vec<Trouble>,
}

impl Tries {
    /// Counts an attempt at an operation that the system does not have. It fails like a request for
    /// an unknown path.
    pub(super) fn unsupported(&mut self) -> Failed {
        self.attempts += 1;
        self.troubles.push(Trouble::Status(404));
        Trouble::Status(404).into()
    }

    /// Starts counting anew, for another operation.
    pub fn clear(&mut self) {
        self.attempts = 0;
        self.troubles.clear();
    }
}

/// The time limits of an operation and of each of its attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The limit of the operation with all its attempts.
    pub operation: Duration,
    /// The limit of one attempt.
    pub attempt: Duration,
}

impl Limits {
    /// Extends limits that suit a LAN by the `margin` that a WAN needs.
    #[must_use]
    pub fn extended(self, margin: Duration) -> Limits {
        Limits {
            operation: self.operation.saturating_add(margin),
            attempt: self.attempt.saturating_add(margin),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            operation: OPERATION_DEADLINE,
            attempt: ATTEMPT_LIMIT,
        }
    }
}

/// The deadlines and the backoff of one operation.
#[derive(Debug)]
pub struct Retry {
    attempt_limit: Duration,
    deadline: Instant,
    /// When the next attempt times out.
    attempt_deadline: Instant,
    backoff: Backoff,
    /// Whether an earlier attempt may have had an effect.
    may_have_happened: bool,
}

impl Retry {
    /// Begins an operation.
    pub fn new(limits: Limits) -> Self {
        let now = Instant::now();
        Retry {
            attempt_limit: limits.attempt,
            deadline: now + limits.operation,
            attempt_deadline: now + limits.operation.min(limits.attempt),
            backoff: Backoff::default(),
            may_have_happened: false,
        }
    }

    pub(super) fn attempt_deadline(&self) -> Instant {
        self.attempt_deadline
    }

    /// Runs `attempt` until its deadline at most.
    pub(super) async fn with_timeout<T>(
        &self,
        attempt: impl Future<Output = Result<T, Trouble>>,
    ) -> Result<T, Trouble> {
        timeout_at(self.attempt_deadline, attempt)
            .await
            .unwrap_or(Err(Trouble::Timeout))
    }

    /// Pauses after a failed attempt.
    ///
    /// # Errors
    /// The failure of the operation, if another attempt cannot help or there is no time for one.
    pub async fn pause(&mut self, failed: Failed) -> Result<(), Failed> {
        self.pause_after(failed.trouble.into(), failed).await
    }

    /// Like [`pause`](Self::pause), for a caller that knows more about the `failure` than its status.
    pub(super) async fn pause_after(
        &mut self,
        failure: Failure,
        failed: Failed,
    ) -> Result<(), Failed> {
        self.may_have_happened |= failed.maybe;
        let now = Instant::now();
        let pause = self.backoff.next_pause(failure, now);
        if !failed.trouble.is_transient() || now + pause >= self.deadline {
            let maybe = self.may_have_happened;
            return Err(Failed { maybe, ..failed });
        }
        // Boxed, so that the timer does not enlarge the future of every operation.
        Box::pin(sleep(pause)).await;
        self.attempt_deadline = self.deadline.min(Instant::now() + self.attempt_limit);
        Ok(())
    }
}

impl From<Trouble> for Failure {
    fn from(trouble: Trouble) -> Self {
        match trouble {
            Trouble::Refused | Trouble::Reset => Failure::Outage,
            // etcd's driver gives this status to "too many requests".
            Trouble::Status(507) => Failure::Overload,
            _ => Failure::Other,
        }
    }
}

impl From<Trouble> for Failed {
    fn from(trouble: Trouble) -> Self {
        Failed {
            trouble,
            maybe: trouble.may_have_happened(),
            detail: String::new(),
        }
    }
}

/// Waits for the emulated one-way delay between a client and a server.
pub(super) async fn network_delay(delay: Duration) {
    if !delay.is_zero() {
        // Boxed, so that the timers do not enlarge the future of every operation.
        Box::pin(sleep_precisely_until(Instant::now() + delay)).await;
    }
}

async fn sleep_precisely_until(arrival: Instant) {
    let precise_sleep = async { Timer::new()?.until(arrival).await };
    if precise_sleep.await.is_err() {
        // No file descriptor is left for a timer. Tokio's timer is up to a millisecond late.
        sleep_until(arrival).await;
    }
}
