//! Reads result directories into one [`data::Data`].
//!
//! Each file uses only files above it:
//!
//! | file | contents |
//! |---|---|
//! | `op.rs`, `counter.rs`, `cluster.rs`, `timeline.rs`, `quarters.rs`, `failed_requests.rs` | what is kept of the large files |
//! | `system.rs`, `hosts.rs` | what a row says about its system and its hosts |
//! | `audit_row.rs` | what can still be read of a damaged row |
//! | `run.rs`, `run/`, `stress.rs`, `situations.rs` | one run, the verdict of a stress run, and that of a situation |
//! | `resources.rs`, `positions.rs` | a run's CPU, memory and messages, and the lag and catch-up of its replicas |
//! | `load_shape.rs` | a run's rates of bytes and of deliveries |
//! | `faults.rs`, `old_faults.rs`, `phases.rs` | a run's faults and their outages, also in old results, and the phases between them |
//! | `busy_disk.rs` | the runs whose disk other programs kept busy |
//! | `leaders.rs` | a run's changes of leader |
//! | `head.rs` | the beginning of any file |
//! | `locate.rs` | which results a path stands for |
//! | `arguments.rs` | the paths and the named experiments of a command line |
//! | `criterion.rs` | criterion's directory, which is not part of the data |
//! | `machine_and_build.rs` | which directories have an equal machine and build |
//! | `data.rs` | the content of all directories |
//! | `failures.rs` | the attempts that left no results |
//! | `suite_history.rs` | a suite that ended early, or whose program changed |
//! | `read.rs` | reading one directory |
//! | `privacy.rs` | removing paths, logins and host names |
//! | `completeness.rs`, `drawn_runs.rs` | missing rows, and the runs that are plotted over time |
//! | `shards.rs`, `slo.rs` | merging shards, and checking SLOs |
//! | `definition.rs`, `fault_schedule.rs` | the settings that come from `suite.toml`: `variant` and `fault` |
//! | `subject.rs` | which system the findings are about, and its results alone |
//! | `precedence.rs` | which of two measurements of a user's program counts |
//! | `gather.rs` | reading all directories |
//! | `experiments.rs` | which directories are one experiment |

pub(crate) mod arguments;
pub(crate) mod audit_row;
mod busy_disk;
pub(crate) mod cluster;
pub(crate) mod counter;
pub(crate) mod criterion;
pub(crate) mod data;
pub(crate) mod definition;
pub(crate) mod experiments;
pub(crate) mod failed_requests;
pub(crate) mod faults;
pub(crate) mod head;
pub(crate) mod hosts;
mod leaders;
mod load_shape;
pub(crate) mod locate;
pub(crate) mod machine_and_build;
pub(crate) mod op;
pub(crate) mod phases;
pub(crate) mod positions;
pub(crate) mod quarters;
pub(crate) mod resources;
pub(crate) mod run;
pub(crate) mod shards;
pub(crate) mod situations;
pub(crate) mod stress;
pub(crate) mod system;
pub(crate) mod timeline;

mod completeness;
pub(crate) mod drawn_runs;
mod failures;
pub(crate) mod fault_schedule;
pub(crate) mod gather;
mod old_faults;
pub(crate) mod precedence;
mod privacy;
mod read;
pub(crate) mod slo;
mod subject;
mod suite_history;
