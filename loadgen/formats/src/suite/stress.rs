//! The stress run of a suite: `[stress]`.

use std::time::Duration;

use super::document::{Invalid, Item};
use super::listed::read_distinct;
use crate::results::stress::FaultKind;
use crate::workload::bounds::{MAX_DURATION, MIN_DURATION, REPLICAS};

/// The key of the table in a suite's file.
pub(super) const KEY: &str = "stress";

/// A stress run that follows the other runs of a suite. It takes the suite's seed and mailbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stress {
    /// The number of replicas.
    pub replicas: usize,
    /// How long the load and the faults last.
    pub duration: Duration,
    /// The kinds of faults; by default all that the machine allows.
    pub faults: Option<Vec<FaultKind>>,
}

impl Stress {
    pub(super) fn read(item: &Item<'_>) -> Result<Stress, Invalid> {
        let table = item.table("a table with replicas, duration and faults")?;
        table.allow_only(&["replicas", "duration", "faults"])?;
        let replicas = table.read("replicas", |item| {
            item.count(REPLICAS, " replicas per cluster")
        })?;
        let duration = table.read("duration", |item| {
            item.duration(MIN_DURATION..=MAX_DURATION)
        })?;
        Ok(Stress {
            replicas: replicas.unwrap_or(5),
            duration: duration.unwrap_or(Duration::from_secs(60)),
            faults: table.read("faults", |list| {
                read_distinct(list, "[\"kill\", \"partition\"]", |item| item.name("fault"))
            })?,
        })
    }
}
