//! The results table: a row for each configuration, with typed keys and metrics. Reports, tables
//! and plots are projections of it. `compare` groups the runs by itself (`compare/pairs.rs`).
//!
//! | file | contents |
//! |---|---|
//! | `key.rs`, `settings.rs` | the settings of a configuration |
//! | `id.rs` | the words that identify it for programs |
//! | `group.rs` | the trials of one configuration |
//! | `measurement.rs` | a cell: one metric of one configuration |
//! | `cpu.rs` | its CPU times, if their clock resolves them |
//! | `withheld.rs` | why a cell has no value, although its raw data exist |
//! | `differences.rs` | the settings in which two configurations differ |
//! | `neighbours.rs` | the configurations that differ from one only in certain settings |
//! | `metric.rs`, `pairing.rs` | what is compared, and whether two configurations differ in it |
//! | `leading.rs` | the metric that each kind of experiment is about |
//! | `search.rs` | the highest rate that `find-max` found for a configuration |
//! | `findings.rs` | the peaks, and the effects of the settings |
//! | `distortion.rs` | why its values need a mark, decided once for all outputs |
//! | `disturbance.rs` | the disturbed trials, and whether that was harmless |
//! | `stalls.rs` | the trials in which an operation waited very long |
//! | `steady_state.rs` | the configurations and trials that did not reach a steady state |
//! | `limit.rs`, `causes.rs` | what limited a run, and what disturbed several |
//! | `faults.rs` | the timed faults of a run, and whether they left a quorum |

pub(crate) mod causes;
pub(crate) mod cpu;
pub(crate) mod differences;
pub(crate) mod distortion;
pub(crate) mod disturbance;
pub(crate) mod faults;
pub(crate) mod findings;
pub(crate) mod group;
pub(crate) mod id;
pub(crate) mod key;
mod leading;
pub(crate) mod limit;
pub(crate) mod measurement;
pub(crate) mod metric;
pub(crate) mod neighbours;
pub(crate) mod pairing;
pub(crate) mod search;
pub(crate) mod settings;
pub(crate) mod stalls;
pub(crate) mod steady_state;
pub(crate) mod withheld;
