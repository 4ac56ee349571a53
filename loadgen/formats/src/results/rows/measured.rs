//! The measured columns of `runs.csv` that [`RunRow`](super::RunRow) has no fields for.
//!
//! A new column needs a variant here, an entry in `column.rs`, the code that derives it, and a
//! line in `docs/reference/files.md`.

use std::collections::BTreeMap;

use strum::{IntoStaticStr, VariantArray};

/// A measured column. A new one goes to the end. ⚠ The name of a variant is that of its column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum Measurement {
    /// The peak number of busy connections in an open loop.
    ConnectionsUsed,
    /// How many more connections an open loop needed than its fixed number or its upper bound
    /// allowed.
    ConnectionsLacking,
    /// Background load: the fraction of all CPU time that other programs used, from 0 to 1.
    MachineOthers,
    /// For how many milliseconds the generator's process was suspended.
    PausedMs,
    /// How often a listen queue of this machine overflowed.
    ListenOverflows,
    /// The most connections that an open loop could have: its fixed number, or else its upper
    /// bound.
    ConnectionsAllowed,
    /// 1 if the run kept completing less than it offered, and otherwise 0. Stress runs lack this
    /// column. So do results of earlier versions, whose rate is `ok` divided by `duration_s`.
    Overloaded,
    /// The fraction by which a replica exceeded its CPU limit.
    CpusExceeded,
    /// The leader when the run began, numbered from 1. Recorded for a user's program on hosts.
    Leader,
    /// For how many seconds a reused cluster was under load before its first run.
    PreheatS,
    /// The run's position among the runs of a reused cluster, from 1.
    ClusterTurn,
    /// The median time of a status request to the idle leader of a user's program, in microseconds.
    StatusUs,
    /// 1 if the status responses waited for the client's delayed ACK, and otherwise 0.
    DelayedAck,
    /// The disk's flushes in the measured time, for each completed operation.
    FlushesPerOp,
    /// The longest time without a successful write before the first fault, in milliseconds.
    GapBeforeFaultMs,
    /// The longest time from a fault of the leader until another replica said that it leads, in
    /// milliseconds. The pause between two polls is 10 ms plus 2 % of that time.
    NewLeaderMs,
    /// The number of users in a replayed recording.
    TraceUsers,
    /// The number of rooms in a replayed recording.
    TraceRooms,
    /// The bytes in the bodies of the sends that the throughput counts.
    AcknowledgedBytes,
    /// The code of a [`Steadiness`](super::Steadiness).
    Steadiness,
    /// The limit of open files, if it may be too low for the followers to forward the writes of all
    /// the run's connections.
    LowFileLimit,
    /// The acknowledged messages that a passed audit has looked for, also those from before the
    /// measured time.
    AcknowledgedMessages,
    /// How many of these the audit could not check, because retention had dropped them.
    DroppedMessages,
    /// A hash of the files with which a user's program was started.
    ProgramHash,
    /// The bytes that were written to the replicas' disk in the measured time.
    DiskWrittenBytes,
    /// How many of these bytes other programs may have written.
    DiskOthersBytes,
    /// The flushes of that disk in the measured time.
    DiskFlushes,
    /// The mean time of these flushes, in microseconds.
    FlushUs,
    /// The mean time of its flushes from the machine's boot until the load, in microseconds.
    FlushBeforeUs,
}

impl Measurement {
    /// Combines the values of two generators that shared a load. What each counts for itself adds
    /// up. Of any other value, the higher one holds.
    fn combine(self, one: f64, other: f64) -> f64 {
        match self {
            Measurement::ConnectionsUsed
            | Measurement::ConnectionsLacking
            | Measurement::ConnectionsAllowed
            | Measurement::AcknowledgedBytes
            | Measurement::AcknowledgedMessages
            | Measurement::DroppedMessages => one + other,
            Measurement::MachineOthers
            | Measurement::PausedMs
            | Measurement::ListenOverflows
            | Measurement::Overloaded
            | Measurement::CpusExceeded
            | Measurement::Leader
            | Measurement::PreheatS
            | Measurement::ClusterTurn
            | Measurement::StatusUs
            | Measurement::DelayedAck
            | Measurement::FlushesPerOp
            | Measurement::GapBeforeFaultMs
            | Measurement::NewLeaderMs
            | Measurement::TraceUsers
            | Measurement::TraceRooms
            | Measurement::Steadiness
            | Measurement::LowFileLimit
            | Measurement::ProgramHash
            | Measurement::DiskWrittenBytes
            | Measurement::DiskOthersBytes
            | Measurement::DiskFlushes
            | Measurement::FlushUs
            | Measurement::FlushBeforeUs => one.max(other),
        }
    }

    pub(super) fn column(self) -> &'static str {
        self.into()
    }
}

/// A run's values for the measured columns. A missing value was not measured.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Measures(BTreeMap<Measurement, f64>);

impl Measures {
    /// Returns a value.
    pub fn value(&self, measurement: Measurement) -> Option<f64> {
        self.0.get(&measurement).copied()
    }

    /// Sets a value, if it was measured.
    pub fn record(&mut self, measurement: Measurement, value: Option<f64>) {
        if let Some(value) = value {
            self.0.insert(measurement, value);
        }
    }

    /// Adds the values of another generator of the same load.
    pub fn add_shard(&mut self, other: &Measures) {
        for (&measurement, &value) in &other.0 {
            let combined = match self.value(measurement) {
                Some(existing) => measurement.combine(existing, value),
                None => value,
            };
            self.0.insert(measurement, combined);
        }
    }

    /// Returns all columns with their values.
    pub fn cells(&self) -> impl Iterator<Item = (&'static str, Option<f64>)> {
        Measurement::VARIANTS
            .iter()
            .map(|&measurement| (measurement.column(), self.value(measurement)))
    }
}
