//! The measured columns of `runs.csv` that [`RunRow`](super::RunRow) has no fields for.
//!
//! A new column needs a definition here, an entry in `column.rs`, the code that derives it, and a
//! line in `docs/files.md`.

use std::collections::BTreeMap;

use strum::VariantArray;

/// A measured column. A new one goes to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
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

/// Combines the values of two generators that shared a load.
type Combine = fn(f64, f64) -> f64;
const SUM: Combine = |one, other| one + other;
const HIGHEST: Combine = f64::max;

impl Measurement {
    /// The table of measured columns: the name of each, and how shards combine it.
    fn definition(self) -> (&'static str, Combine) {
        match self {
            Measurement::ConnectionsUsed => ("connections_used", SUM),
            Measurement::ConnectionsLacking => ("connections_lacking", SUM),
            Measurement::MachineOthers => ("machine_others", HIGHEST),
            Measurement::PausedMs => ("paused_ms", HIGHEST),
            Measurement::ListenOverflows => ("listen_overflows", HIGHEST),
            Measurement::ConnectionsAllowed => ("connections_allowed", SUM),
            Measurement::Overloaded => ("overloaded", HIGHEST),
            Measurement::CpusExceeded => ("cpus_exceeded", HIGHEST),
            Measurement::Leader => ("leader", HIGHEST),
            Measurement::PreheatS => ("preheat_s", HIGHEST),
            Measurement::ClusterTurn => ("cluster_turn", HIGHEST),
            Measurement::StatusUs => ("status_us", HIGHEST),
            Measurement::DelayedAck => ("delayed_ack", HIGHEST),
            Measurement::FlushesPerOp => ("flushes_per_op", HIGHEST),
            Measurement::GapBeforeFaultMs => ("gap_before_fault_ms", HIGHEST),
            Measurement::NewLeaderMs => ("new_leader_ms", HIGHEST),
            Measurement::TraceUsers => ("trace_users", HIGHEST),
            Measurement::TraceRooms => ("trace_rooms", HIGHEST),
            Measurement::AcknowledgedBytes => ("acknowledged_bytes", SUM),
            Measurement::Steadiness => ("steadiness", HIGHEST),
            Measurement::LowFileLimit => ("low_file_limit", HIGHEST),
            Measurement::AcknowledgedMessages => ("acknowledged_messages", SUM),
            Measurement::DroppedMessages => ("dropped_messages", SUM),
            Measurement::ProgramHash => ("program_hash", HIGHEST),
            Measurement::DiskWrittenBytes => ("disk_written_bytes", HIGHEST),
            Measurement::DiskOthersBytes => ("disk_others_bytes", HIGHEST),
            Measurement::DiskFlushes => ("disk_flushes", HIGHEST),
            Measurement::FlushUs => ("flush_us", HIGHEST),
            Measurement::FlushBeforeUs => ("flush_before_us", HIGHEST),
        }
    }

    pub(super) fn column(self) -> &'static str {
        let (name, _) = self.definition();
        name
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
            let (_, combine) = measurement.definition();
            let combined = match self.value(measurement) {
                Some(existing) => combine(existing, value),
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
