//! Prefills the rooms for a sweep that reaches 100 % reads. Otherwise that run would read empty
//! rooms, which is much cheaper than the reads of the other runs.

use std::collections::BTreeSet;
use std::iter::once;

use super::{Suite, Sweep};
use crate::settings::{Setting, Value};
use crate::workload::{Workload, counted};

/// The most messages for all rooms together, so that the set-up stays short. Each room gets one at
/// least.
const MAX_MESSAGES: usize = 100_000;

impl Suite {
    /// Sets a `prefill` for each workload that has none and is swept up to 100 % reads. Returns a
    /// note for each.
    ///
    /// Only a new job calls this. The suite that it stores has the result.
    #[doc(hidden)]
    pub fn fill_rooms(&mut self) -> BTreeSet<String> {
        let parts = self.also.iter_mut();
        let parts = parts.map(|part| (&part.sweep, &mut part.workloads));
        let (swept, others): (Vec<_>, Vec<_>) = once((&self.sweep, &mut self.workloads))
            .chain(parts)
            .partition(|(sweep, _)| has_only_reads(sweep));
        let others: Vec<_> = others
            .iter()
            .flat_map(|(_, workloads)| workloads.iter())
            .collect();
        let mut notes = BTreeSet::new();
        for workload in swept.into_iter().flat_map(|(_, workloads)| workloads) {
            let Some(prefill) = needed_prefill(workload) else {
                continue;
            };
            workload.population.prefill = prefill;
            // Runs outside the sweep keep the original workload, so the changed one needs another
            // name.
            while others.iter().any(|other| other.name == workload.name) {
                workload.name += "-filled";
            }
            notes.insert(format!(
                "Each room of {} gets {} before each run, because the rooms would stay empty at 100 % reads.",
                workload.name,
                counted(prefill, "message")
            ));
        }
        notes
    }
}

/// Whether one of the sweep's shares of reads is 100 %.
fn has_only_reads(sweep: &Sweep) -> bool {
    let mut lists = sweep.lists();
    lists.any(|(setting, list)| setting == Setting::Reads && list.contains(&Value::Rate(1.0)))
}

/// Returns the messages that fill a page of the workload's reads; none if its rooms have messages,
/// or if it refuses the share.
fn needed_prefill(workload: &Workload) -> Option<usize> {
    let mut reading = workload.clone();
    reading.set_reads(1.0).ok()?;
    if reading.population.prefill > 0 {
        return None;
    }
    let read_limit = reading.operations.read.map(|read| read.limit);
    let inbox_limit = reading.operations.inbox.map(|inbox| inbox.limit);
    let page = read_limit.max(inbox_limit)?;
    Some(page.min(MAX_MESSAGES / reading.population.rooms).max(1))
}
