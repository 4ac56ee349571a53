//! The audit after a run: reads every message of every room from every replica, and compares them
//! with the responses that clients got (`judge.rs`). If the replicas have state digests, these must
//! be equal, too.

mod judge;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
pub use judge::{Expected, ReplicaAudit, ReplicaView, compare};
use telegraft_formats::results::{AuditResult, OrOther};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep};

use crate::driver::telegraft::leader_read::LeaderRead;
use crate::driver::{Applied, Driver, ReadBackError};
use crate::engine::findings::Findings;

/// How long the replicas may take to apply the whole log, with the default election timeout. A
/// replica that was down may have to catch up with a whole run.
pub const CATCH_UP: Duration = Duration::from_secs(30);
/// The time between two status requests.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The most times that the audit reads the replicas. It reads them again if a write with an unknown
/// outcome was applied in the meantime, and there are only a few such writes.
const MAX_ROUNDS: usize = 5;

/// The result of an audit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every replica that was read has every acknowledged write exactly once.
    Ok {
        /// The number of replicas that were read.
        replicas: usize,
    },
    /// A replica lacks a write or has a wrong one, or the replicas differ.
    Violated(Findings),
    /// There was no audit: there is nothing to audit, or the user did not want to wait.
    Skipped,
    /// The audit failed, with the reason.
    Impossible(String),
}

impl Verdict {
    /// The result in `runs.csv`.
    pub fn result(&self) -> OrOther<AuditResult> {
        match self {
            Verdict::Ok { .. } => AuditResult::Ok.into(),
            Verdict::Skipped => AuditResult::Skipped.into(),
            Verdict::Impossible(why) => {
                let first_line = why.lines().next().unwrap_or_default();
                OrOther::Other(format!("{}{first_line}", AuditResult::IMPOSSIBLE))
            }
            Verdict::Violated(findings) => {
                let first = findings.examples().first().map_or("", String::as_str);
                OrOther::Other(match findings.count() {
                    1 => first.to_owned(),
                    count => format!("{first} (and {} more findings)", count - 1),
                })
            }
        }
    }

    /// The text of [`result`](Verdict::result).
    pub fn text(&self) -> String {
        self.result().to_string()
    }
}

/// Why an audit failed.
#[derive(Debug, thiserror::Error)]
enum AuditError {
    /// A replica could not be read.
    #[error("replica {replica}: {error}")]
    Replica {
        /// The replica's id.
        replica: u64,
        /// What went wrong.
        error: ReadBackError,
    },
    /// Some replica does not catch up, or does not respond.
    #[error("{} within {} s: {replicas}", reachable.reason(*index), limit.as_secs())]
    Behind {
        /// The last index of the log.
        index: u64,
        /// How long the audit waited.
        limit: Duration,
        /// Which replicas responded in the end.
        reachable: Reachable,
        /// What each replica has applied, or why its status request failed.
        replicas: String,
    },
    /// A finding may be due to a late entry, and the replicas cannot be read again.
    #[error(
        "the log grew during the audit, and the replicas did not catch up, so this is unconfirmed: {0}"
    )]
    Unconfirmed(String),
    /// All replicas respond and apply entries, but the log does not stop growing.
    #[error("{}", AuditResult::STILL_WRITING)]
    StillWriting {
        /// The last index of the log.
        index: u64,
    },
    /// A task of the audit panicked.
    #[error("the audit failed: {0}")]
    Panicked(#[from] JoinError),
}

/// Which replicas respond to a status request.
#[derive(Clone, Copy, Debug)]
enum Reachable {
    All,
    Majority,
    NoMajority,
}

impl Reachable {
    fn of(responses: &[AppliedResponse]) -> Reachable {
        match responses.iter().flatten().count() {
            count if count == responses.len() => Reachable::All,
            count if count * 2 > responses.len() => Reachable::Majority,
            _ => Reachable::NoMajority,
        }
    }

    /// Says why the wait for `index` failed. Reports recognize unreachable replicas by this text.
    fn reason(self, index: u64) -> String {
        match self {
            Reachable::All => {
                format!("the replicas have not applied everything up to index {index}")
            }
            Reachable::Majority => AuditResult::UNREACHABLE_MINORITY.to_owned(),
            Reachable::NoMajority => AuditResult::UNREACHABLE_MAJORITY.to_owned(),
        }
    }
}

/// How many messages an audit that passed could check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coverage {
    /// The messages that clients saw acknowledged.
    pub acknowledged: u64,
    /// The most acknowledged messages that retention had dropped on a replica.
    pub dropped: u64,
}

/// Audits the replicas at `urls`, and returns the coverage if the audit passed. `last_index` is the
/// highest log index that a client saw acknowledged. The replicas may take `limit` to apply the
/// whole log.
pub async fn audit(
    driver: &'static dyn Driver,
    expected: Expected,
    urls: &[String],
    last_index: u64,
    limit: Duration,
) -> (Verdict, Option<Coverage>) {
    let audited = try_audit(driver, &Arc::new(expected), urls, last_index, limit).await;
    audited.unwrap_or_else(|error| (Verdict::Impossible(error.to_string()), None))
}

async fn try_audit(
    driver: &'static dyn Driver,
    expected: &Arc<Expected>,
    urls: &[String],
    last_index: u64,
    limit: Duration,
) -> Result<(Verdict, Option<Coverage>), AuditError> {
    let wait_for_catch_up = |index| wait_for_catch_up(driver, urls, &expected.rooms, index, limit);
    let mut caught_up = wait_for_catch_up(last_index).await?;
    for _ in 0..MAX_ROUNDS {
        let index = caught_up.index;
        let replicas = caught_up.readable.len();
        let round = read_and_compare(driver, expected, urls, caught_up).await?;
        if round.findings.is_empty() {
            wait_for_catch_up(index).await?;
            let ledgers = expected.ledgers.iter();
            let coverage = Coverage {
                acknowledged: ledgers.map(|ledger| ledger.acknowledged.len()).sum(),
                dropped: round.dropped_messages,
            };
            return Ok((Verdict::Ok { replicas }, Some(coverage)));
        }
        if round.is_conclusive || replicas == 1 {
            return Ok((Verdict::Violated(round.findings), None));
        }
        // An entry that was applied meanwhile may have been read from only some replicas.
        // ⚠ Only evidence of such an entry discards the findings.
        caught_up = match wait_for_catch_up(index).await {
            Ok(later) if later.index > index => later,
            Err(
                AuditError::Behind { index: later, .. } | AuditError::StillWriting { index: later },
            ) if later > index => {
                return Err(AuditError::Unconfirmed(
                    Verdict::Violated(round.findings).text(),
                ));
            }
            _ => return Ok((Verdict::Violated(round.findings), None)),
        };
    }
    Err(AuditError::StillWriting {
        index: caught_up.index,
    })
}

/// The result of reading all replicas once.
struct Round {
    findings: Findings,
    /// Whether the findings are a violation even if the replicas applied further entries meanwhile.
    is_conclusive: bool,
    /// See [`Coverage::dropped`].
    dropped_messages: u64,
}

/// A replica whose messages were all read.
struct ReplicaRead {
    /// The replica's position among the readable ones, which orders the findings.
    position: usize,
    view: ReplicaView,
    /// The digest of the replica's state; `None` if it has none, or if the request failed.
    digest: Option<String>,
    /// Whether a drop of old messages during the audit could explain all findings.
    may_be_retention: bool,
    dropped_messages: u64,
}

/// How far the read of one replica got.
enum ReadOutcome {
    /// All messages were read. The request for the digest may still have failed.
    Complete(ReplicaRead, Option<AuditError>),
    /// The read failed before the last message, with the findings up to there.
    Aborted(Findings, AuditError),
}

impl ReadOutcome {
    fn new(
        position: usize,
        audit: ReplicaAudit<'_>,
        digest: Result<Option<String>, AuditError>,
    ) -> Self {
        let (digest, error) = match digest {
            Ok(digest) => (digest, None),
            Err(error) if audit.is_complete => (None, Some(error)),
            Err(error) => return ReadOutcome::Aborted(audit.abort(), error),
        };
        let read = ReplicaRead {
            position,
            may_be_retention: audit.may_be_retention(),
            dropped_messages: audit.dropped_messages(),
            view: audit.finish(),
            digest,
        };
        ReadOutcome::Complete(read, error)
    }
}

/// Reads all replicas at once, and compares them with the ledgers and with each other.
async fn read_and_compare(
    driver: &'static dyn Driver,
    expected: &Arc<Expected>,
    urls: &[String],
    CaughtUp { index, readable }: CaughtUp,
) -> Result<Round, AuditError> {
    let mut tasks = JoinSet::new();
    for (position, ReadableReplica { id: replica, url }) in readable.into_iter().enumerate() {
        let expected = Arc::clone(expected);
        let urls = urls.to_vec();
        tasks.spawn(async move {
            let mut audit = ReplicaAudit::new(&expected, replica.to_string());
            let digest = driver
                .read_back(&urls, &url, &expected.rooms, index, &mut audit)
                .await;
            let digest = digest.map_err(|error| AuditError::Replica { replica, error });
            ReadOutcome::new(position, audit, digest)
        });
    }
    let mut reads = Vec::new();
    let mut aborted_findings = Findings::default();
    let mut first_error = None;
    let mut is_conclusive = false;
    let mut dropped_messages = 0;
    while let Some(task) = tasks.join_next().await {
        match task? {
            ReadOutcome::Complete(read, error) => {
                // A late write cannot make a replica contradict the ledgers, but a late drop of old
                // messages can.
                is_conclusive |= !read.view.findings.is_empty() && !read.may_be_retention;
                first_error = first_error.or(error);
                dropped_messages = dropped_messages.max(read.dropped_messages);
                reads.push(read);
            }
            ReadOutcome::Aborted(findings, error) => {
                aborted_findings.merge(findings);
                first_error.get_or_insert(error);
            }
        }
    }
    reads.sort_unstable_by_key(|read| read.position);
    let digest_findings = compare_digests(&reads, index);
    is_conclusive |= !digest_findings.is_empty() || !aborted_findings.is_empty();
    let mut findings = compare(reads.into_iter().map(|read| read.view).collect());
    findings.merge(digest_findings);
    findings.merge(aborted_findings);
    match first_error {
        // ⚠ A failed read must not hide what the other reads have found.
        Some(error) if findings.is_empty() => Err(error),
        _ => Ok(Round {
            findings,
            is_conclusive,
            dropped_messages,
        }),
    }
}

/// Compares each replica's digest at `index` with the first replica's.
fn compare_digests(reads: &[ReplicaRead], index: u64) -> Findings {
    let mut findings = Findings::default();
    if let Some((first, others)) = reads.split_first()
        && let Some(expected) = &first.digest
    {
        for other in others {
            if let Some(digest) = &other.digest
                && digest != expected
            {
                findings.add(|| {
                    format!(
                        "the digests of replicas {} and {} at index {index} differ: {expected} and {digest}",
                        first.view.replica, other.view.replica
                    )
                });
            }
        }
    }
    findings
}

/// A replica's response to [`Driver::applied`].
type AppliedResponse = Result<Option<Applied>, ReadBackError>;

/// The state of a cluster in which all replicas have applied the whole log.
struct CaughtUp {
    /// The log's last index.
    index: u64,
    readable: Vec<ReadableReplica>,
}

/// A replica whose own copy of the messages can be read.
struct ReadableReplica {
    id: u64,
    url: String,
}

/// Waits until all replicas have applied the whole log, which ends at `last_index` or later.
async fn wait_for_catch_up(
    driver: &dyn Driver,
    urls: &[String],
    rooms: &[u64],
    mut last_index: u64,
    limit: Duration,
) -> Result<CaughtUp, AuditError> {
    let deadline = Instant::now() + limit;
    let last_quarter = deadline - limit / 4;
    let mut index_at_last_quarter = None;
    let mut previously_caught_up_at = None;
    let mut leader_read = LeaderRead::new(driver, urls, rooms);
    loop {
        let requests: Vec<_> = urls.iter().map(|url| driver.applied(url)).collect();
        // A replica that was just started may not listen yet, so an error does not end the wait.
        let responses = join_all(requests).await;
        // Skip the replicas that failed to respond, and those that cannot be read.
        let readable: Vec<&Applied> = responses.iter().flatten().flatten().collect();
        let index = readable
            .iter()
            .map(|applied| applied.last_index)
            .fold(last_index, u64::max);
        let all_respond = responses.iter().all(Result::is_ok) && !readable.is_empty();
        let is_caught_up = all_respond && readable.iter().all(|applied| applied.index == index);
        // Wait for two equal polls in a row, because a write that is still in a mailbox is not in
        // the log yet.
        if is_caught_up && previously_caught_up_at == Some(index) {
            return Ok(CaughtUp {
                index,
                readable: readable_replicas(urls, &responses),
            });
        }
        previously_caught_up_at = if is_caught_up { Some(index) } else { None };
        if all_respond && Instant::now() >= last_quarter {
            index_at_last_quarter.get_or_insert(index);
        }
        if Instant::now() >= deadline {
            // A replica that is stuck or still catching up has applied no entry that is this new.
            if all_respond
                && let Some(recent) = index_at_last_quarter
                && readable.iter().all(|applied| applied.index > recent)
            {
                return Err(AuditError::StillWriting { index });
            }
            return Err(AuditError::Behind {
                index,
                limit,
                reachable: Reachable::of(&responses),
                replicas: describe_progress(urls, &responses),
            });
        }
        if !is_caught_up {
            leader_read.read_if_due().await;
        }
        // A leader that has served a read claims to have every acknowledged write. If its log ends
        // before an acknowledged index, waiting is useless. Reading the messages will show the
        // loss.
        if leader_read.has_succeeded() {
            last_index = 0;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns the id and the address of each replica that can be read. A replica that reports no id is
/// numbered by its position, from 1.
fn readable_replicas(urls: &[String], responses: &[AppliedResponse]) -> Vec<ReadableReplica> {
    let mut readable = Vec::new();
    for (number, (url, response)) in (1..).zip(urls.iter().zip(responses)) {
        if let Ok(Some(applied)) = response {
            readable.push(ReadableReplica {
                id: applied.id.unwrap_or(number),
                url: url.clone(),
            });
        }
    }
    readable
}

/// Lists how much of its log each replica has applied.
fn describe_progress(urls: &[String], responses: &[AppliedResponse]) -> String {
    let replicas = urls
        .iter()
        .zip(responses)
        .map(|(url, response)| match response {
            Ok(Some(applied)) => format!("{url}: {} of {}", applied.index, applied.last_index),
            Ok(None) => format!("{url}: unreadable"),
            Err(error) => format!("{url}: {error}"),
        });
    replicas.collect::<Vec<_>>().join("; ")
}
