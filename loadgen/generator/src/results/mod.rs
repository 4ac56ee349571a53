//! The files of a result directory: their formats, and how they are written and read.
//!
//! The analysis needs these files and nothing else. `docs/files.md` describes each file for users.
//!
//! | file | subject |
//! |---|---|
//! | `directory.rs` | a result directory |
//! | `rows/`, `keywords.rs` | the rows of the CSV files, and the words in their columns |
//! | `wording.rs` | the settings of a recorded run, in the words of reports |
//! | `cause.rs` | what limited or disturbed a recorded run, and what to change |
//! | `table.rs`, `read.rs` | writing and reading the CSV files |
//! | `ceiling.rs`, `companion.rs` | the damage that spreadsheets do, and the files that Macs add |
//! | `hlog/` | the histogram logs |
//! | `latencies.rs` | histograms in little memory |
//! | `environment.rs`, `disk.rs`, `later.rs`, `memory.rs` | the machine and the build |
//! | `resume.rs` | an interrupted suite's directory |
//! | `lock.rs` | one writer per directory |
//! | `error.rs` | errors |
//! | `utc.rs` | times as text |

#[doc(hidden)]
pub mod cause;
mod ceiling;
mod companion;
mod directory;
mod disk;
mod environment;
mod error;
mod hlog;
mod hosts;
mod keywords;
mod latencies;
mod later;
mod lock;
mod memory;
mod read;
mod resume;
mod rows;
mod table;
pub mod utc;
mod wording;

#[doc(hidden)]
pub use ceiling::Ceiling;
#[doc(hidden)]
pub use companion::is_mac_companion;
pub use directory::ResultDir;
#[doc(hidden)]
pub use disk::PROBE_FILE;
pub use disk::SyncStalls;
#[doc(hidden)]
pub use environment::{BUILD, HOST, MACHINE, OfEnvironment, Probed};
pub use environment::{BuildInfo, Environment, SyncTimes};
pub use error::{Problem, Reason, ResultsError};
pub use hlog::{
    Hlog, HlogInterval, HlogRest, HlogWriter, MAX_LATENCY_US, SERVICE_SUFFIX, add,
    latency_histogram,
};
pub use hosts::{Testbed, TestbedHost};
pub use keywords::{
    ArrivalModel, AuditResult, DelayBy, EventKind, LogStorage, Operation, OrOther, ReadConsistency,
    ReplicaMailbox, ReplicaRole, RunVerdict, SloResult, SteadyResult, Word,
};
pub use latencies::{Buckets, Latencies};
pub use later::LaterEnvironment;
pub use resume::Recorded;
pub use rows::{
    ClusterRow, EventRow, IntervalRow, LatencyUs, ProbeRow, RefusalRow, RunRow, Shard, StageRow,
    Tenths,
};
#[doc(hidden)]
pub use rows::{
    ELECTION, ElectionRow, FIRST_WRITE, LAST_WRITE, Measure, Measures, RunLine, SAME_BUILD,
};
pub use table::{BadValue, Row, Rows};
#[doc(hidden)]
pub use wording::{NOTHING, SettingValue};

pub use crate::driver::{Promise, Promises};
pub use crate::workload::SEEN;

/// The format version of every file. Files of later versions are refused.
pub const SCHEMA_VERSION: u32 = 1;
