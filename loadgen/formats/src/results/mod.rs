//! The files of a result directory: their formats, and how they are written and read.
//!
//! The analysis needs these files and nothing else. `docs/reference/files.md` describes each file for users.
//!
//! | file | subject |
//! |---|---|
//! | `directory.rs` | a result directory |
//! | `rows/`, `keywords.rs` | the rows of the CSV files, and the words in their columns |
//! | `wording.rs` | the settings of a recorded run, in the words of reports |
//! | `cause.rs` | what limited or disturbed a recorded run, and what to change |
//! | `slo.rs` | whether a recorded operation met its SLO |
//! | `searches.rs` | the searches behind the probes of `find-max` |
//! | `stress/` | the verdict of a stress run |
//! | `table.rs`, `read.rs` | writing and reading the CSV files |
//! | `sanity.rs`, `companion.rs` | the damage that spreadsheets do, and the files that Macs add |
//! | `hlog/` | the histogram logs |
//! | `latencies.rs` | compact histograms |
//! | `environment.rs`, `disk.rs`, `later.rs`, `memory.rs`, `hosts.rs` | the machines and the build |
//! | `resume.rs`, `unfinished.rs` | an interrupted suite's directory |
//! | `system_record.rs`, `logins.rs` | what is stored of a system file, and of a host's name |
//! | `version.rs`, `replace.rs` | refusing a later format version, and replacing a file atomically |
//! | `lock.rs` | one writer per directory |
//! | `error.rs` | errors |
//! | `utc.rs` | times as text |

pub mod cause;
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
pub mod logins;
mod memory;
mod percentile;
mod read;
mod replace;
mod resume;
mod rows;
mod sanity;
pub mod searches;
pub mod slo;
pub mod stress;
mod system_record;
mod table;
mod unfinished;
pub mod utc;
mod version;
mod wording;

pub use companion::is_mac_companion;
pub use directory::ResultDir;
pub use disk::{PROBE_FILE, SyncStalls};
pub use environment::{BUILD, BuildInfo, Environment, HOST, MACHINE, OfEnvironment, SyncTimes};
pub use error::{Problem, Reason, ResultsError};
pub use hlog::{
    Hlog, HlogInterval, HlogRest, HlogWriter, MAX_LATENCY_US, SERVICE_SUFFIX, add,
    latency_histogram,
};
pub use hosts::{Testbed, TestbedGenerator, TestbedHost};
pub use keywords::{
    ArrivalModel, AuditResult, DelayBy, EventKind, LogStorage, Operation, OrOther, ReadConsistency,
    ReplicaMailbox, ReplicaRole, RunVerdict, SloResult, SteadyResult, Word,
};
pub use latencies::{Buckets, Latencies};
pub use later::LaterEnvironment;
pub use percentile::{NoPercentile, Percentile};
pub use read::for_each_row;
pub use replace::replace_file;
pub use resume::Recorded;
pub use rows::{
    ClusterRow, ELECTION, ElectionRow, EventRow, FIRST_WRITE, GeneratorRow, IntervalRow, LatencyUs,
    Measurement, Measures, ProbeRow, RefusalRow, RunLine, RunRow, SAME_BUILD, Shard, StageRow,
    Tenths,
};
pub use rows::{FailureKind, FailureRow, FaultRow, PositionRow, Steadiness};
pub use sanity::SanityCheck;
pub use system_record::SystemRecord;
pub use table::{BadValue, Row, Rows};
pub use version::parse_json;
pub use wording::{NOTHING, SettingValue};

/// The format version of every file. Files of later versions are refused.
pub const SCHEMA_VERSION: u32 = 1;
