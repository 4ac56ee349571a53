//! The audit after a run: reads every message of every room from every replica, and compares them with
//! the answers that clients got. The replicas' state digests must be equal, too.
//!
//! | file | subject |
//! |---|---|
//! | `replica.rs` | the HTTP requests to one replica |
//! | `judge.rs` | the comparison, without I/O |

mod judge;
mod replica;

use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::DigestAnswer;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep};

pub use judge::{Expected, ReplicaAudit, ReplicaView, compare};

use self::replica::{GetError, Replica};
use crate::call::http_client;
use crate::findings::Findings;
use crate::results::{AuditResult, OrOther};

/// How long the replicas may take to apply the whole log. One that was down may have to catch up with a
/// whole run.
const CATCH_UP: Duration = Duration::from_secs(30);
/// The time between two status requests.
const POLL: Duration = Duration::from_millis(10);
/// How often the replicas are read at most. They are read again if a write with an unknown outcome was
/// applied meanwhile, and there are only a few such writes.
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
                OrOther::Other(format!("not possible: {first_line}"))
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
        /// The replica's id or address.
        replica: String,
        /// What went wrong.
        error: GetError,
    },
    /// Some replica does not catch up.
    #[error(
        "the replicas have not applied everything up to index {index} within {} s: {replicas}",
        CATCH_UP.as_secs()
    )]
    Behind {
        /// The last index of the log.
        index: u64,
        /// What each replica has applied, or why it did not answer.
        replicas: String,
    },
    /// The log grows in every round.
    #[error("the replicas go on applying entries though nobody writes")]
    StillWriting,
    /// A task of the audit panicked.
    #[error("the audit failed: {0}")]
    Panicked(#[from] JoinError),
}

/// Audits the replicas at `urls`. Every client was answered at the log index `last_index` or before.
pub async fn audit(expected: Expected, urls: &[String], last_index: u64) -> Verdict {
    let expected = Arc::new(expected);
    match try_audit(&expected, urls, last_index).await {
        Ok(findings) if findings.is_empty() => Verdict::Ok {
            replicas: urls.len(),
        },
        Ok(findings) => Verdict::Violated(findings),
        Err(error) => Verdict::Impossible(error.to_string()),
    }
}

async fn try_audit(
    expected: &Arc<Expected>,
    urls: &[String],
    last_index: u64,
) -> Result<Findings, AuditError> {
    let http = http_client();
    let replica = |url: &String| Replica {
        http: http.clone(),
        url: url.clone(),
        // Until its id is known.
        name: url.clone(),
    };
    let mut replicas: Vec<Replica> = urls.iter().map(replica).collect();
    let mut settled = settle(&replicas, last_index).await?;
    for (replica, id) in replicas.iter_mut().zip(&settled.ids) {
        replica.name = id.to_string();
    }
    for _ in 0..MAX_ROUNDS {
        let index = settled.index;
        let views = ask_each(&replicas, |replica| {
            let expected = Arc::clone(expected);
            async move { replica.read_all(&expected, index).await }
        })
        .await?;
        let digests = ask_each(
            &replicas,
            |replica| async move { replica.digest(index).await },
        )
        .await?;
        settled = settle(&replicas, index).await?;
        let mut findings = compare(views);
        compare_digests(&mut findings, &replicas, &digests, index);
        // An entry that was applied meanwhile may be on one replica's pages and not on another's.
        if settled.index == index || findings.is_empty() {
            return Ok(findings);
        }
    }
    Err(AuditError::StillWriting)
}

fn compare_digests(
    findings: &mut Findings,
    replicas: &[Replica],
    digests: &[DigestAnswer],
    index: u64,
) {
    let mut digests = replicas.iter().zip(digests);
    let Some((first, expected)) = digests.next() else {
        return;
    };
    for (other, digest) in digests {
        if digest.digest != expected.digest {
            findings.add(|| {
                format!(
                    "the digests of replicas {} and {} at index {index} differ: {} and {}",
                    first.name, other.name, expected.digest, digest.digest
                )
            });
        }
    }
}

/// All replicas have applied the whole log.
struct Settled {
    /// The log's last index.
    index: u64,
    /// The replicas' ids, in the replicas' order.
    ids: Vec<u64>,
}

/// Waits until all replicas have applied the whole log, which ends at `last_index` or later.
async fn settle(replicas: &[Replica], last_index: u64) -> Result<Settled, AuditError> {
    let deadline = Instant::now() + CATCH_UP;
    let mut before = None;
    loop {
        let statuses = ask_each(replicas, |replica| async move {
            // A replica that was just started may not listen yet, so that an error is an answer here.
            Ok(replica.get::<NodeStatus>("/v1/status").await)
        })
        .await?;
        let answered: Vec<&NodeStatus> = statuses.iter().flatten().collect();
        let lasts = answered.iter().map(|status| status.last_index);
        let index = lasts.max().unwrap_or(0).max(last_index);
        let settled = answered.len() == replicas.len()
            && answered.iter().all(|status| status.applied_index == index);
        // Two equal answers in a row, because a write in a mailbox is not in the log yet.
        if settled && before == Some(index) {
            let ids = answered.iter().map(|status| status.id).collect();
            return Ok(Settled { index, ids });
        }
        before = settled.then_some(index);
        if Instant::now() >= deadline {
            return Err(AuditError::Behind {
                index,
                replicas: progress(replicas, &statuses),
            });
        }
        sleep(POLL).await;
    }
}

/// Lists how much of its log each replica has applied.
fn progress(replicas: &[Replica], statuses: &[Result<NodeStatus, GetError>]) -> String {
    let replicas = replicas.iter().zip(statuses).map(|(replica, status)| {
        let name = &replica.name;
        match status {
            Ok(status) => format!("{name}: {} of {}", status.applied_index, status.last_index),
            Err(error) => format!("{name}: {error}"),
        }
    });
    replicas.collect::<Vec<_>>().join("; ")
}

/// Asks all replicas at once, and returns the answers in the replicas' order.
async fn ask_each<R, F>(
    replicas: &[Replica],
    ask: impl Fn(Replica) -> F,
) -> Result<Vec<R>, AuditError>
where
    F: Future<Output = Result<R, GetError>> + Send + 'static,
    R: Send + 'static,
{
    let mut tasks = JoinSet::new();
    for (nth, replica) in replicas.iter().enumerate() {
        let name = replica.name.clone();
        let answer = ask(replica.clone());
        tasks.spawn(async move {
            let failed = |error| AuditError::Replica {
                replica: name,
                error,
            };
            (nth, answer.await.map_err(failed))
        });
    }
    let mut answers = Vec::new();
    while let Some(task) = tasks.join_next().await {
        let (nth, answer) = task?;
        answers.push((nth, answer?));
    }
    answers.sort_unstable_by_key(|(nth, _)| *nth);
    Ok(answers.into_iter().map(|(_, answer)| answer).collect())
}
