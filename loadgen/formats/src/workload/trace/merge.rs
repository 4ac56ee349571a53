//! Merging of a recording's parts into its file, by an external merge sort.
//!
//! Each part is sorted in runs that fit into memory, and these are merged (Knuth, "The Art of
//! Computer Programming", volume 3, §5.4). A sorted run is written back to its place on the disk.
//! The sort is stable: steps of one part with the same time stay in their order.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::ops::Range;
use std::path::Path;

use super::RecordError;
use super::columns::{self, COLUMNS};
use super::spool::Spool;
use crate::workload::{NO_ROOM, Step};

/// The most steps in one sorted run of the merge sort. They take 24 MB, and sorting them takes 12
/// MB more.
const RUN_STEPS: usize = 1 << 20;
/// How many steps of each sorted run are held in memory during the merge.
const READ_STEPS: usize = 4_096;
/// The size of the write buffer, in bytes.
const WRITE_BYTES: usize = 1 << 18;

/// Writes the steps of all parts to `file`. `path` is for error messages. `user_name` and
/// `room_name` look up the names for a step's numbers.
pub(super) fn write<'n>(
    spools: Vec<Spool>,
    file: &File,
    path: &Path,
    user_name: &dyn Fn(u32) -> Cow<'n, str>,
    room_name: &dyn Fn(u32) -> Cow<'n, str>,
) -> Result<(), RecordError> {
    let mut merger = Merger::sort(spools, RUN_STEPS, READ_STEPS)?;
    let mut lines = LineWriter {
        csv: csv::WriterBuilder::new()
            .buffer_capacity(WRITE_BYTES)
            .from_writer(file),
        text: String::new(),
        user_name,
        room_name,
    };
    let write_error = |error: csv::Error| RecordError::io("write", path)(error.into());
    lines.csv.write_record(COLUMNS).map_err(write_error)?;
    // The steps of one microsecond. There are few, unless a recording with a coarse clock is
    // replayed.
    let mut simultaneous: Vec<Step> = Vec::new();
    while let Some(step) = merger.next()? {
        if simultaneous
            .first()
            .is_some_and(|first| micros(first) != micros(&step))
        {
            lines.write(&mut simultaneous).map_err(write_error)?;
        }
        simultaneous.push(step);
    }
    lines.write(&mut simultaneous).map_err(write_error)?;
    lines.csv.flush().map_err(RecordError::io("write", path))
}

fn micros(step: &Step) -> u64 {
    step.due_ns / 1_000
}

/// Writes steps as lines of the file.
struct LineWriter<'a, 'n> {
    csv: csv::Writer<&'a File>,
    /// A buffer for fields, to avoid an allocation for each.
    text: String,
    user_name: &'a dyn Fn(u32) -> Cow<'n, str>,
    room_name: &'a dyn Fn(u32) -> Cow<'n, str>,
}

impl<'n> LineWriter<'_, 'n> {
    fn room(&self, step: &Step) -> Cow<'n, str> {
        match step.room {
            NO_ROOM => Cow::Borrowed(""),
            room => (self.room_name)(room),
        }
    }

    /// Writes the steps of one microsecond in their canonical order, and clears the list.
    fn write(&mut self, simultaneous: &mut Vec<Step>) -> Result<(), csv::Error> {
        if simultaneous.len() > 1 {
            // The order depends only on the contents of the lines, not on the threads that did the
            // steps.
            simultaneous.sort_by_cached_key(|step| {
                let user_name = (self.user_name)(step.user);
                let room = self.room(step);
                (user_name, columns::operation_name(step), room, step.size)
            });
        }
        for step in simultaneous.drain(..) {
            self.text.clear();
            columns::write_offset(&mut self.text, step.due_ns);
            self.csv.write_field(&self.text)?;
            self.csv
                .write_field((self.user_name)(step.user).as_bytes())?;
            self.csv.write_field(columns::operation_name(&step))?;
            self.csv.write_field(self.room(&step).as_bytes())?;
            self.text.clear();
            columns::write_size(&mut self.text, &step);
            self.csv.write_field(&self.text)?;
            self.csv.write_record(None::<&[u8]>)?;
        }
        Ok(())
    }
}

/// One sorted run of the merge sort: a range of steps in a part's temporary file.
struct SortedRun {
    part: usize,
    /// The indexes in the part of the steps that are not in memory yet.
    unread: Range<u64>,
    /// The steps in memory.
    steps: std::vec::IntoIter<Step>,
}

/// The sort key of a run's next step. The run's index breaks ties, which keeps the sort stable.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RunHead {
    due_ns: u64,
    run_index: usize,
}

/// The runs of all parts, which are merged in order of time.
struct Merger {
    spools: Vec<Spool>,
    runs: Vec<SortedRun>,
    read_steps: usize,
    /// A min-heap with one entry for each run that has steps left.
    heads: BinaryHeap<Reverse<RunHead>>,
}

impl Merger {
    /// Sorts the parts on the disk in runs of `run_steps`.
    fn sort(
        mut spools: Vec<Spool>,
        run_steps: usize,
        read_steps: usize,
    ) -> Result<Merger, RecordError> {
        let mut runs = Vec::new();
        for (part, spool) in spools.iter_mut().enumerate() {
            for first in (0..spool.len()).step_by(run_steps) {
                let unread = first..spool.len().min(first + run_steps as u64);
                let mut steps = spool.read(&unread, run_steps)?;
                if !steps.is_sorted_by_key(|step| step.due_ns) {
                    steps.sort_by_key(|step| step.due_ns);
                    spool.overwrite(first, &steps)?;
                }
                let steps = Vec::new().into_iter();
                runs.push(SortedRun {
                    part,
                    unread,
                    steps,
                });
            }
        }
        let mut merger = Merger {
            spools,
            runs,
            read_steps,
            heads: BinaryHeap::new(),
        };
        for run in 0..merger.runs.len() {
            merger.queue_next_of(run)?;
        }
        Ok(merger)
    }

    /// Adds the next step of a run to `heads`, and reads more steps from the disk if necessary.
    fn queue_next_of(&mut self, index: usize) -> Result<(), RecordError> {
        let run = &mut self.runs[index];
        if run.steps.as_slice().is_empty() && !run.unread.is_empty() {
            let steps = self.spools[run.part].read(&run.unread, self.read_steps)?;
            run.unread.start += steps.len() as u64;
            run.steps = steps.into_iter();
        }
        if let Some(step) = run.steps.as_slice().first() {
            self.heads.push(Reverse(RunHead {
                due_ns: step.due_ns,
                run_index: index,
            }));
        }
        Ok(())
    }

    fn next(&mut self) -> Result<Option<Step>, RecordError> {
        let Some(Reverse(head)) = self.heads.pop() else {
            return Ok(None);
        };
        let step = self.runs[head.run_index].steps.next();
        self.queue_next_of(head.run_index)?;
        Ok(step)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::Kind;

    #[test]
    fn parts_are_merged_by_a_stable_sort() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut spools = Vec::new();
        let mut all = Vec::new();
        for part in 0..3 {
            let mut spool = Spool::create(&dir.path().join("chat.csv"), part).expect("a file");
            // A few times that repeat often, far out of order: 1, 3, 9, … modulo 7.
            let steps: Vec<Step> = (0..100_u32)
                .map(|index| Step {
                    due_ns: 3_u64.pow(index % 6) % 7,
                    kind: Kind::Send,
                    user: u32::try_from(part).expect("three"),
                    room: index,
                    size: 32,
                    latest: false,
                })
                .collect();
            for chunk in steps.chunks(9) {
                spool.append(chunk).expect("space");
            }
            all.extend(steps);
            spools.push(spool);
        }
        all.sort_by_key(|step| step.due_ns);
        let mut merger = Merger::sort(spools, 16, 5).expect("the disk works");
        let mut merged = Vec::new();
        while let Some(step) = merger.next().expect("the disk works") {
            merged.push(step);
        }
        assert_eq!(merged, all);
    }
}
