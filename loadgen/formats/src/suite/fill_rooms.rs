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
    /// A resumed job does not call this, because its stored suite has the prefill already.
    pub fn fill_rooms(&mut self) -> BTreeSet<String> {
        let parts = self.also.iter_mut();
        let parts = parts.map(|part| (&part.sweep, &mut part.workloads));
        let mut swept: Vec<&mut Workload> = Vec::new();
        let mut unswept_names: BTreeSet<String> = BTreeSet::new();
        for (sweep, workloads) in once((&self.sweep, &mut self.workloads)).chain(parts) {
            if reaches_all_reads(sweep) {
                swept.extend(workloads.iter_mut());
            } else {
                unswept_names.extend(workloads.iter().map(|workload| workload.name.clone()));
            }
        }
        let mut notes = BTreeSet::new();
        for workload in swept {
            let Some(prefill) = needed_prefill(workload) else {
                continue;
            };
            workload.population.prefill = prefill;
            // Runs outside the sweep keep the original workload, so the changed one needs another
            // name.
            while unswept_names.contains(&workload.name) {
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
fn reaches_all_reads(sweep: &Sweep) -> bool {
    let mut lists = sweep.lists();
    lists.any(|(setting, list)| setting == Setting::Reads && list.contains(&Value::Share(1.0)))
}

/// Returns the number of messages per room that fill one page. None if the workload has a prefill,
/// or cannot run with 100 % reads.
fn needed_prefill(workload: &Workload) -> Option<usize> {
    let mut read_only = workload.clone();
    read_only.set_reads(1.0).ok()?;
    if read_only.population.prefill > 0 {
        return None;
    }
    let read_limit = read_only.operations.read.map(|read| read.limit);
    let inbox_limit = read_only.operations.inbox.map(|inbox| inbox.limit);
    let page = read_limit.max(inbox_limit)?;
    Some(page.min(MAX_MESSAGES / read_only.population.rooms).max(1))
}
