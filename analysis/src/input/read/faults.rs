//! Reads the faults of each run, and measures the phases between them.

use std::collections::{BTreeMap, HashSet};

use telegraft_formats::results::{FaultRow, ResultDir, Row};
use telegraft_formats::workload::Workload;

use super::{Directory, SkippedRows, read_optional_hlog};
use crate::input::faults::RunFault;
use crate::input::faults::old_faults::{begun_fault, reconstruct};
use crate::input::phases::{Completions, PhaseMeter};

/// The largest log of per-second histograms that is read, in bytes.
const MAX_HLOG_BYTES: u64 = 512 << 20;

/// Sets the faults and phases of the runs. `completions` are by the index of their run.
pub(super) fn read(
    directory: &mut Directory,
    workloads: &[Workload],
    mut completions: BTreeMap<usize, Completions>,
) {
    let Some(dir) = directory.dir.clone() else {
        return;
    };
    read_rows(directory, &dir);
    for (index, run) in directory.runs.iter_mut().enumerate() {
        // A spreadsheet may have sorted the file by another column.
        run.faults.sort_by_key(|fault| fault.start_ms);
        let mut workloads = workloads.iter();
        let workload = workloads.find(|workload| workload.name == run.config().workload);
        run.has_listeners = workload.is_some_and(|workload| workload.listening.is_some());
        if run.faults.len() < run.events.iter().filter_map(begun_fault).count() {
            run.faults = reconstruct(run, workload.map_or(&[], |workload| &workload.faults));
        }
        if run.faults.is_empty() {
            continue;
        }
        let completions = completions.remove(&index).unwrap_or_default();
        let mut meter = PhaseMeter::new(run, &completions);
        // A compact copy of a result directory has no per-second histograms.
        let file = format!("latency/{}.hlog", run.config().run_id);
        let add = |interval| meter.add(run, &interval);
        let problems = read_optional_hlog(&dir, &file, MAX_HLOG_BYTES, add);
        directory.problems.extend(problems);
        run.phases = meter.finish();
    }
}

fn read_rows(directory: &mut Directory, dir: &ResultDir) {
    let mut skipped = SkippedRows::new(FaultRow::FILE);
    let mut seen = HashSet::new();
    for (line, row) in directory.rows::<FaultRow>(dir) {
        let Some(&index) = directory.run_index_by_id.get(&row.run_id) else {
            continue;
        };
        if seen.insert((index, row.action.to_string(), row.replica, row.start_ms)) {
            let run = &mut directory.runs[index];
            run.faults.extend(RunFault::new(&row, run.duration_ms()));
        } else {
            skipped.add(line, || {
                format!(
                    "{} has a duplicate row for {} of replica {}: the first is used",
                    row.run_id, row.action, row.replica
                )
            });
        }
    }
    directory.problems.extend(skipped.finish());
}
