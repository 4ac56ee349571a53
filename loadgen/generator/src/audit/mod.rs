//! The audit after a run: reads every message of every room from every replica, and compares them with
//! the answers that clients got (`judge.rs`). If the replicas have state digests, these must be equal, too.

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

/// How long the replicas may take to apply the whole log, with the default election timeout. One that was down may have to catch up with a
/// whole run.
pub const CATCH_UP: Duration = Duration::from_secs(30);
/// The time between two status requests.
const POLL: Duration = Duration::from_millis(10);
/// The most times that the audit reads the replicas. It reads them again if a write with an unknown outcome was applied in the
/// meantime, and there are only a few such writes.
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
                    more => format!("{first} (and {} more findings)", more - 1),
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
    /// A replica did not answer as it should.
    #[error("replica {replica}: {error}")]
    Replica {
        /// The replica's id.
        replica: u64,
        /// What went wrong.
        error: ReadBackError,
    },
    /// Some replica does not catch up.
    #[error(
        "the replicas have not applied everything up to index {index} within {} s: {replicas}",
        limit.as_secs()
    )]
    Behind {
        /// The last index of the log.
        index: u64,
        /// How long the audit waited.
        limit: Duration,
        /// What each replica has applied, or why it did not answer.
        replicas: String,
    },
    /// A finding may be due to a late entry, and the replicas cannot be read again.
    #[error(
        "the log grew during the audit, and the replicas did not catch up, so this is unconfirmed: {0}"
    )]
    Unconfirmed(String),
    /// The log grows in every round.
    #[error("the replicas keep applying new entries after the load has ended")]
    StillWriting,
    /// A task of the audit panicked.
    #[error("the audit failed: {0}")]
    Panicked(#[from] JoinError),
}

/// Audits the replicas at `urls`. Every client was answered at the log index `last_index` or before. The replicas may
/// take `limit` to apply the whole log.
pub async fn audit(
    driver: &'static dyn Driver,
    expected: Expected,
    urls: &[String],
    last_index: u64,
    limit: Duration,
) -> Verdict {
    let audited = try_audit(driver, &Arc::new(expected), urls, last_index, limit).await;
    audited.unwrap_or_else(|error| Verdict::Impossible(error.to_string()))
}

async fn try_audit(
    driver: &'static dyn Driver,
    expected: &Arc<Expected>,
    urls: &[String],
    last_index: u64,
    limit: Duration,
) -> Result<Verdict, AuditError> {
    let settle = |index| settle(driver, urls, &expected.rooms, index, limit);
    let mut settled = settle(last_index).await?;
    for _ in 0..MAX_ROUNDS {
        let (index, replicas) = (settled.index, settled.readable.len());
        let round = read_and_compare(driver, expected, urls, settled).await?;
        if round.findings.is_empty() {
            settle(index).await?;
            return Ok(Verdict::Ok { replicas });
        }
        if round.is_conclusive || replicas == 1 {
            return Ok(Verdict::Violated(round.findings));
        }
        // An entry that was applied meanwhile may be on one replica's pages and not on another's.
        // ⚠ Only evidence of such an entry discards the findings.
        settled = match settle(index).await {
            Ok(later) if later.index > index => later,
            Err(AuditError::Behind { index: later, .. }) if later > index => {
                return Err(AuditError::Unconfirmed(
                    Verdict::Violated(round.findings).text(),
                ));
            }
            _ => return Ok(Verdict::Violated(round.findings)),
        };
    }
    Err(AuditError::StillWriting)
}

/// The result of reading all replicas once.
struct Round {
    findings: Findings,
    /// Whether the findings are a violation even if the replicas applied further entries meanwhile.
    is_conclusive: bool,
}

/// Reads all replicas at once, and compares them with the ledgers and with each other.
async fn read_and_compare(
    driver: &'static dyn Driver,
    expected: &Arc<Expected>,
    urls: &[String],
    Settled { index, readable }: Settled,
) -> Result<Round, AuditError> {
    let mut tasks = JoinSet::new();
    for (nth, (replica, url)) in readable.into_iter().enumerate() {
        let (expected, urls) = (Arc::clone(expected), urls.to_vec());
        tasks.spawn(async move {
            let mut audit = ReplicaAudit::new(&expected, replica.to_string());
            let digest = driver
                .read_back_in(&urls, &url, &expected.rooms, index, &mut audit)
                .await;
            match digest.map_err(|error| AuditError::Replica { replica, error }) {
                Err(error) if !audit.is_complete => Err((audit.abort(), error)),
                digest => Ok((nth, audit.may_be_retention(), audit.finish(), digest)),
            }
        });
    }
    let (mut read, mut partial, mut failure) = (Vec::new(), Findings::default(), None);
    let mut is_conclusive = false;
    while let Some(task) = tasks.join_next().await {
        match task? {
            Ok((nth, may_be_retention, view, digest)) => {
                // A late write cannot make a replica contradict the ledgers, but a late drop of old messages can.
                is_conclusive |= !view.findings.is_empty() && !may_be_retention;
                let digest = digest.unwrap_or_else(|error| {
                    failure.get_or_insert(error);
                    None
                });
                read.push((nth, view, digest));
            }
            Err((findings, error)) => {
                partial.merge(findings);
                failure.get_or_insert(error);
            }
        }
    }
    read.sort_unstable_by_key(|(nth, ..)| *nth);
    let mut differing = Findings::default();
    if let [(_, first, Some(expected)), others @ ..] = read.as_slice() {
        for (_, other, digest) in others {
            if let Some(digest) = digest.as_ref().filter(|digest| *digest != expected) {
                differing.add(|| {
                    format!(
                        "the digests of replicas {} and {} at index {index} differ: {expected} and {digest}",
                        first.replica, other.replica
                    )
                });
            }
        }
    }
    is_conclusive |= !differing.is_empty() || !partial.is_empty();
    let mut findings = compare(read.into_iter().map(|(_, view, _)| view).collect());
    findings.merge(differing);
    findings.merge(partial);
    match failure {
        // ⚠ A failed read must not hide what the other reads have found.
        Some(error) if findings.is_empty() => Err(error),
        _ => Ok(Round {
            findings,
            is_conclusive,
        }),
    }
}

/// The state of a cluster in which all replicas have applied the whole log.
struct Settled {
    /// The log's last index.
    index: u64,
    /// The id and the address of each replica that can be read.
    readable: Vec<(u64, String)>,
}

/// Waits until all replicas have applied the whole log, which ends at `last_index` or later.
async fn settle(
    driver: &dyn Driver,
    urls: &[String],
    rooms: &[u64],
    mut last_index: u64,
    limit: Duration,
) -> Result<Settled, AuditError> {
    let deadline = Instant::now() + limit;
    let mut before = None;
    let mut leader_read = LeaderRead::new(driver, urls, rooms);
    loop {
        let asked: Vec<_> = urls.iter().map(|url| driver.applied(url)).collect();
        // A replica that was just started may not listen yet, so an error does not end the wait.
        let answers = join_all(asked).await;
        let all = || answers.iter().flatten().flatten();
        let index = all()
            .map(|applied| applied.last_index)
            .fold(last_index, u64::max);
        let settled = answers.iter().all(Result::is_ok)
            && all().next().is_some()
            && all().all(|applied| applied.index == index);
        // Wait for two equal answers in a row, because a write that is still in a mailbox is not in the log yet.
        if settled && before == Some(index) {
            let replicas = (1..).zip(urls).zip(answers);
            let readable = replicas.filter_map(|((number, url), answer)| {
                Some((answer.ok()??.id.unwrap_or(number), url.clone()))
            });
            return Ok(Settled {
                index,
                readable: readable.collect(),
            });
        }
        before = settled.then_some(index);
        if Instant::now() >= deadline {
            return Err(AuditError::Behind {
                index,
                limit,
                replicas: progress(urls, &answers),
            });
        }
        if !settled {
            leader_read.read_if_due().await;
        }
        // If that leader's log ends before an acknowledged index, waiting is useless. The pages will show what is lost.
        if leader_read.has_succeeded() {
            last_index = 0;
        }
        sleep(POLL).await;
    }
}

/// Lists how much of its log each replica has applied.
fn progress(urls: &[String], answers: &[Result<Option<Applied>, ReadBackError>]) -> String {
    let replicas = urls.iter().zip(answers).map(|(url, answer)| match answer {
        Ok(Some(applied)) => format!("{url}: {} of {}", applied.index, applied.last_index),
        Ok(None) => format!("{url}: unreadable"),
        Err(error) => format!("{url}: {error}"),
    });
    replicas.collect::<Vec<_>>().join("; ")
}
