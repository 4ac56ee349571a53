//! Reads a request log: a table with one row per request.
//!
//! | file | subject |
//! |---|---|
//! | `requests.rs` | the steps, in order |
//! | `survey.rs`, `value_counts.rs` | the values of each column |
//! | `roles.rs`, `request_labels.rs` | the labels that these values show |
//! | `grouping.rs`, `group_keys.rs` | the requests of each configuration |
//! | `guess.rs`, `notes.rs` | grouping during the survey |
//! | `outcome_columns.rs`, `failures.rs`, `outcome_labels.rs` | which requests failed, step by step |
//! | `status_conflicts.rs` | successes with the HTTP status of an error |
//! | `jmeter.rs`, `k6.rs` | the fixed meanings of the columns of JMeter and k6 |
//! | `stamps.rs`, `starts.rs`, `timeline.rs`, `slots.rs`, `gaps.rs`, `throughput.rs` | the throughput, step by step |
//! | `aggregates.rs` | the totals of a log's configurations |
//! | `span.rs` | spans of time |
//! | `pooling.rs` | a log without its guessed split |

pub(crate) mod aggregates;
pub(crate) mod failures;
pub(crate) mod gaps;
pub(crate) mod group_keys;
pub(crate) mod grouping;
pub(crate) mod guess;
pub(crate) mod jmeter;
pub(crate) mod k6;
pub(crate) mod notes;
pub(crate) mod outcome_columns;
pub(crate) mod outcome_labels;
pub(crate) mod pooling;
pub(crate) mod request_labels;
pub(crate) mod requests;
pub(crate) mod roles;
pub(crate) mod slots;
pub(crate) mod span;
pub(crate) mod stamps;
pub(crate) mod starts;
pub(crate) mod status_conflicts;
pub(crate) mod survey;
pub(crate) mod throughput;
pub(crate) mod timeline;
pub(crate) mod value_counts;
