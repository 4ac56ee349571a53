//! The paths that other programs use. They stay as they are, wherever their items live.

/// The result of the audit after a load.
pub mod audit {
    pub use telegraft_generator::audit::Verdict;
    pub use telegraft_generator::engine::findings::Findings;
}

/// The errors of a load.
pub mod job {
    pub use crate::jobs::{JobError, ResumeError, SearchError};
}

/// One run on a cluster that is already up.
pub mod load {
    use telegraft_formats::suite::JobOptions;

    use crate::jobs::JobError;
    pub use crate::jobs::load::{Job, Outcome};

    /// Loads the cluster. When `interrupt` completes, the run ends early.
    ///
    /// # Errors
    /// When the run fails. What the audit finds is not an error: the [`Outcome`] has it.
    pub async fn run(
        job: Job,
        interrupt: impl Future<Output = ()> + Send,
    ) -> Result<Outcome, JobError> {
        let running = crate::jobs::load::run(job, JobOptions::default(), interrupt);
        let (outcome, _slo_outcome) = running.await?;
        Ok(outcome)
    }
}

/// The operations of a workload.
pub mod plan {
    pub use telegraft_formats::workload::{Kind, Share, Step};
    pub use telegraft_generator::plan::Timeline;
}

/// The files of a result directory, which `docs/files.md` describes.
/// [`ResultDir`](results::ResultDir) reads and writes them.
pub mod results {
    pub use telegraft_formats::results::{
        ArrivalModel, AuditResult, BadValue, Buckets, BuildInfo, ClusterRow, DelayBy, Environment,
        EventKind, EventRow, Hlog, HlogInterval, HlogRest, HlogWriter, IntervalRow, Latencies,
        LatencyUs, LaterEnvironment, LogStorage, MAX_LATENCY_US, Operation, OrOther, ProbeRow,
        Problem, ReadConsistency, Reason, Recorded, ReplicaMailbox, ReplicaRole, ResultDir,
        ResultsError, Row, Rows, RunRow, RunVerdict, SCHEMA_VERSION, SERVICE_SUFFIX, Shard,
        SloResult, StageRow, SteadyResult, SyncStalls, SyncTimes, Tenths, Testbed, TestbedHost,
        Word, add, latency_histogram, utc,
    };
    pub use telegraft_formats::results::{
        ELECTION, ElectionRow, FIRST_WRITE, MeasuredColumn, Measures, NOTHING, PROBE_FILE, Probed,
        RunLine, SettingValue,
    };
    pub use telegraft_formats::systems::{Promise, Promises};
    pub use telegraft_formats::workload::SEEN;
}

/// A workload that is ready to run, and the verdict of a run.
pub mod run {
    pub use telegraft_generator::plan::{Scenario, ScenarioError};

    pub use crate::jobs::run::{Flaw, Judgement, RunError};
}

/// Suites and workloads: TOML files that say what to run. `workloads/README.md` documents both
/// formats.
///
/// [`load`](suite::load()) reads a suite with its workloads and applies the
/// [`Overrides`](suite::Overrides) of the command line.
pub mod suite {
    pub use telegraft_formats::suite::{
        Assignment as Setting, BuiltIn, ConditionOverrides, Conditions, Configuration, Distance,
        Overrides, Part, Short, Stress, Suite, SuiteError, Sweep, built_in_suites,
        built_in_workloads, explain, in_turn, load, load_alone, load_with_note, load_workload,
        outline, resolved_text,
    };
    pub use telegraft_formats::systems::System;
    pub use telegraft_formats::workload::{
        Arrival, ArrivalModel, Fault, FaultAction, FaultTarget, Inbox, ListenOn, Listening,
        Operations, Polling, Popularity, Population, Read, ReadPage, Sizes, Slo, Spacing, Stage,
        Targets, Think, Tls, Transport, UnknownName, Weight, Workload,
    };
}

/// Recordings of chat traffic.
pub mod trace {
    pub use telegraft_formats::workload::trace::{
        Columns, DateOrder, Selection, Trace, TraceError,
    };
}
