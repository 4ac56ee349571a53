//! The keywords in columns of the CSV files, such as a run's verdict, on which the program's logic
//! depends.
//!
//! Each such column has an enum of the words that this version knows. The column's type is
//! [`OrOther`] of it, which keeps any other text, so that files of other versions stay readable.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use strum::{EnumString, IntoStaticStr, ParseError};
use telegraft_types::{Consistency, Mailbox};

use crate::systems::System;
pub use crate::workload::ArrivalModel;
use crate::workload::{FaultAction, FaultTarget, Kind, Targets, Tls, Transport};

/// A value that result files write as one fixed word.
pub trait Word: Copy + Eq + FromStr + Into<&'static str> {
    /// Returns the word.
    fn name(self) -> &'static str {
        self.into()
    }
}

/// A word that this version knows, or any other text.
///
/// Create it with `into()` from a word or a text. A text that is a known word becomes that word.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OrOther<W> {
    /// A known word.
    Known(W),
    /// Another text.
    Other(String),
}

impl<W: Word> OrOther<W> {
    /// Returns the text as result files have it.
    pub fn as_str(&self) -> &str {
        match self {
            OrOther::Known(word) => word.name(),
            OrOther::Other(text) => text,
        }
    }

    /// Whether it is a known word.
    pub fn is_known(&self) -> bool {
        self.known().is_some()
    }

    /// Returns the known word; none for another text.
    pub fn known(&self) -> Option<W> {
        match self {
            OrOther::Known(word) => Some(*word),
            OrOther::Other(_) => None,
        }
    }
}

impl<W: Word> From<W> for OrOther<W> {
    fn from(word: W) -> Self {
        OrOther::Known(word)
    }
}

impl<W: Word> From<&str> for OrOther<W> {
    fn from(text: &str) -> Self {
        match text.parse() {
            Ok(word) => OrOther::Known(word),
            Err(_) => OrOther::Other(text.to_owned()),
        }
    }
}

impl<W: Word> From<String> for OrOther<W> {
    fn from(text: String) -> Self {
        match text.parse() {
            Ok(word) => OrOther::Known(word),
            Err(_) => OrOther::Other(text),
        }
    }
}

impl<W: Word> Default for OrOther<W> {
    fn default() -> Self {
        "".into()
    }
}

impl<W: Word> PartialEq<W> for OrOther<W> {
    fn eq(&self, word: &W) -> bool {
        matches!(self, OrOther::Known(known) if known == word)
    }
}

/// Orders values alphabetically by their text.
impl<W: Word> Ord for OrOther<W> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.as_str().cmp(other.as_str())
    }
}

impl<W: Word> PartialOrd for OrOther<W> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<W: Word> Hash for OrOther<W> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.as_str().hash(state);
    }
}

impl<W: Word> From<&OrOther<W>> for String {
    fn from(value: &OrOther<W>) -> Self {
        value.as_str().to_owned()
    }
}

impl<W: Word> fmt::Display for OrOther<W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl<W: Word> Serialize for OrOther<W> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de, W: Word> Deserialize<'de> for OrOther<W> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::from)
    }
}

/// The column `durability`: where the replicas keep their logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
pub enum LogStorage {
    /// On a disk that is synced before a write is acknowledged.
    #[strum(serialize = "fsync")]
    Fsync,
    /// In memory. A sync costs nothing there and protects nothing.
    #[strum(serialize = "fsync(tmpfs)")]
    Tmpfs,
    /// On a disk that is not synced.
    #[strum(serialize = "none")]
    NotSynced,
    /// The cluster was not started for this run, and does not report its durability.
    #[strum(serialize = "unknown")]
    Unknown,
    /// The system has no log.
    #[strum(serialize = "-")]
    NoLog,
}

/// The column `consistency`: the consistency of reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum ReadConsistency {
    /// See [`Consistency::Linearizable`].
    Linearizable,
    /// See [`Consistency::Lease`].
    Lease,
    /// See [`Consistency::Local`].
    Local,
    /// A stress run mixes the consistencies: each of its reads uses one of the other variants.
    Mixed,
}

/// The column `mailbox`: the replicas' mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum ReplicaMailbox {
    /// See [`Mailbox::Lanes`].
    Lanes,
    /// See [`Mailbox::Fifo`].
    Fifo,
    /// The cluster was not started for this run, and does not report its mailbox.
    Unknown,
    /// The system has no mailbox.
    #[strum(serialize = "-")]
    NoMailbox,
}

/// The column `delay_by`: what delayed the messages between replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum DelayBy {
    /// The replicas themselves.
    Replicas,
    /// Proxies between them, which are the same for all systems.
    Proxies,
}

/// The column `audit`. Any other text is what the audit found, or why it failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum AuditResult {
    /// The replicas have every acknowledged write.
    Ok,
    /// There was no audit.
    Skipped,
}

/// The column `verdict`: whether the run is valid, or why not. The worst reason comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr)]
pub enum RunVerdict {
    /// The audit found a violation, or failed.
    #[strum(serialize = "invalid:audit")]
    AuditFailed,
    /// The run was ended early.
    #[strum(serialize = "invalid:interrupted")]
    Interrupted,
    /// Too many operations did not succeed.
    #[strum(serialize = "invalid:errors")]
    Errors,
    /// No operation was scheduled in the measured time.
    #[strum(serialize = "invalid:nothing-due")]
    NothingDue,
    /// The generator was the bottleneck.
    #[strum(serialize = "invalid:generator-saturated")]
    GeneratorSaturated,
    /// Operations started late although connections were free.
    #[strum(serialize = "invalid:schedule-missed")]
    ScheduleMissed,
    /// The throughput or the response times changed during the run. Only earlier versions wrote
    /// this.
    #[strum(serialize = "invalid:not-steady")]
    NotSteady,
    /// The run is valid.
    #[strum(serialize = "valid")]
    Valid,
}

/// The column `steady`. Any other text says what changed, or why nothing was judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
pub enum SteadyResult {
    /// The throughput was steady.
    #[strum(serialize = "steady")]
    Steady,
    /// The column is empty: steadiness was not checked.
    #[strum(serialize = "")]
    NotChecked,
}

/// The column `slo`. Any other text lists the misses after [`SloResult::MISSED`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
pub enum SloResult {
    /// The run met every SLO.
    #[strum(serialize = "met")]
    Met,
    /// The workload has no SLO, or the run was interrupted.
    #[strum(serialize = "")]
    NotJudged,
}

/// The column `op`: a kind of operation, or all kinds together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// All kinds together.
    All,
    /// The operations of one kind.
    Kind(Kind),
}

/// The column `role` of `cluster.csv`: a replica's role at the end of a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum ReplicaRole {
    /// The replica leads the cluster.
    Leader,
    /// The replica follows a leader, or waits for one.
    Follower,
    /// The replica requests votes or pre-votes.
    Candidate,
    /// The replica receives the log and does not vote.
    Learner,
    /// The replica did not respond.
    Unreachable,
}

/// The column `event` of `events.csv`: what happened to a replica or to links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum EventKind {
    /// SIGKILL was sent.
    Kill,
    /// SIGSTOP was sent.
    Pause,
    /// SIGCONT was sent.
    Resume,
    /// SIGTERM was sent, and the replica is started again once it has ended.
    Restart,
    /// The process was started again after `kill` or `restart`. It does not serve yet.
    Start,
    /// The process ended by itself and was started again.
    Died,
    /// A network partition began.
    Partition,
    /// Frames on links are delayed. This kind and the ones up to `join` occur only in stress runs,
    /// except for `mend`.
    Delay,
    /// The bandwidth of links is limited.
    Throttle,
    /// Frames on links are lost.
    Loss,
    /// Frames on links are duplicated.
    Duplicate,
    /// Frames on links overtake others.
    Reorder,
    /// A network fault ended.
    Mend,
    /// A replica's disk was filled.
    DiskFull,
    /// The disk has space again.
    Free,
    /// A replica was removed from the members.
    Members,
    /// A replica that was removed from the members may join again.
    Join,
    /// A new replica was started, and joins the cluster.
    Add,
    /// A replica was killed, and a new one was started that takes its place.
    Replace,
    /// The new replica has become a voter.
    Vote,
    /// A restarted replica serves requests again.
    Ready,
    /// A replica has written a checkpoint since the previous scrape.
    Checkpoint,
    /// The leader or its term changed since the previous scrape. There is one scrape per second:
    /// the election was up to a second earlier, and a shorter leadership may have no row. The
    /// leader in the first scrape has none either.
    Leader,
    /// No later write of the run succeeded, although clients tried. `failover_ms` is then a lower
    /// bound.
    LastWrite,
}

impl OrOther<EventKind> {
    /// Whether the event acted on the cluster. A new leader, a checkpoint and a last write are only
    /// observations.
    pub fn is_fault(&self) -> bool {
        *self != EventKind::Leader
            && *self != EventKind::Checkpoint
            && *self != EventKind::LastWrite
    }
}

impl Word for System {}
impl Word for LogStorage {}
impl Word for ReadConsistency {}
impl Word for ReplicaMailbox {}
impl Word for Targets {}
impl Word for Transport {}
impl Word for Tls {}
impl Word for ArrivalModel {}
impl Word for AuditResult {}
impl Word for DelayBy {}
impl Word for RunVerdict {}
impl Word for SteadyResult {}
impl Word for SloResult {}
impl Word for Operation {}
impl Word for ReplicaRole {}
impl Word for EventKind {}
impl Word for FaultAction {}
impl Word for FaultTarget {}

impl FromStr for Operation {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Self, ParseError> {
        match text {
            "all" => Ok(Operation::All),
            kind => kind.parse().map(Operation::Kind),
        }
    }
}

impl From<Operation> for &'static str {
    fn from(operation: Operation) -> Self {
        match operation {
            Operation::All => "all",
            Operation::Kind(kind) => kind.into(),
        }
    }
}

impl From<Consistency> for ReadConsistency {
    fn from(consistency: Consistency) -> Self {
        match consistency {
            Consistency::Linearizable => ReadConsistency::Linearizable,
            Consistency::Lease => ReadConsistency::Lease,
            Consistency::Local => ReadConsistency::Local,
        }
    }
}

impl From<Mailbox> for ReplicaMailbox {
    fn from(mailbox: Mailbox) -> Self {
        match mailbox {
            Mailbox::Lanes => ReplicaMailbox::Lanes,
            Mailbox::Fifo => ReplicaMailbox::Fifo,
        }
    }
}

impl RunVerdict {
    /// The prefix of every invalid verdict, before its reason.
    const INVALID: &str = "invalid:";

    /// Returns the keyword after `invalid:`; none for a valid run.
    pub fn reason(self) -> Option<&'static str> {
        self.name().strip_prefix(RunVerdict::INVALID)
    }
}

impl AuditResult {
    /// The prefix of the column `audit` if no audit could be made. The reason follows it.
    pub const IMPOSSIBLE: &str = "not possible: ";

    /// How that reason begins if a replica was unreachable, but a majority responded.
    pub const UNREACHABLE_MINORITY: &str = "a replica did not report its status";

    /// How that reason begins if no majority responded.
    pub const UNREACHABLE_MAJORITY: &str = "no majority of the replicas reported its status";

    /// That reason if all replicas responded, but their log kept growing.
    pub const STILL_WRITING: &str =
        "the replicas keep applying new entries after the load has ended";

    /// That reason if too many replicas were killed to be replaced.
    pub const NO_QUORUM: &str = "the replacements left no quorum";
}

impl SteadyResult {
    /// The column `steady` if a replica's disk was full during the run.
    pub const FULL_DISK: &str = "not judged: the disk was full";
}

impl SloResult {
    /// The prefix of the column `slo` if SLOs were missed. The list of misses follows it.
    pub const MISSED: &str = "missed: ";

    /// Returns the column's value for at least one miss.
    pub fn missed(misses: &[String]) -> OrOther<SloResult> {
        OrOther::Other(format!("{}{}", SloResult::MISSED, misses.join("; ")))
    }
}

impl OrOther<SloResult> {
    /// Returns the misses; none if the run missed nothing.
    pub fn misses(&self) -> Option<&str> {
        self.as_str().strip_prefix(SloResult::MISSED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_and_unknown_keywords_round_trip() {
        for text in ["telegraft", "null", "", "another system"] {
            let system: OrOther<System> = text.into();
            assert_eq!(system.as_str(), text);
        }
        assert_eq!(OrOther::from("null"), System::Null);
        assert_eq!(OrOther::from("all"), Operation::All);
        assert_eq!(OrOther::from("send"), Operation::Kind(Kind::Send));
        assert_eq!(OrOther::default(), SloResult::NotJudged);
        assert_eq!(OrOther::from("-"), ReplicaMailbox::NoMailbox);
        assert_eq!(OrOther::from("round-robin"), Targets::RoundRobin);
        assert_eq!(OrOther::from("disk-full"), EventKind::DiskFull);
    }

    #[test]
    fn every_kind_is_an_operation() {
        for kind in Kind::ALL {
            assert_eq!(OrOther::from(kind.name()), Operation::Kind(kind));
        }
    }

    #[test]
    fn only_an_invalid_run_has_a_reason() {
        assert_eq!(RunVerdict::NotSteady.reason(), Some("not-steady"));
        assert_eq!(RunVerdict::Valid.reason(), None);
    }
}
