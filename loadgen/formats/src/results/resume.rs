//! Prepares the result directory of an interrupted suite for the runs that are still missing.
//!
//! [`Recorded::read`] reads every row and changes nothing. A row that it cannot read, or that
//! belongs to no run of the suite, stops the resume. [`Recorded::make_room`] then removes the rows
//! of unfinished runs from the CSV files. It first copies the files into `before-resume/<n>/`, so
//! that a crash at any point loses no measured row.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::directory::{ResultDir, sync_directory};
use super::error::{Problem, Reason, ResultsError};
use super::keywords::{Operation, RunVerdict};
use super::rows::{
    ClusterRow, ElectionRow, EventRow, FaultRow, GeneratorRow, IntervalRow, PositionRow,
    RefusalRow, RunLine, RunRow, StageRow,
};
use super::table::Row;
use crate::csv_reader::{Cause, CsvError};

/// The directory for backups. It has a numbered subdirectory for each resume that changed a file.
const BACKUP_DIRECTORY: &str = "before-resume";

/// The directory of the histogram logs.
const LATENCY: &str = "latency";

/// The directories and extensions of the files that are named after a run.
const RUN_FILES: [(&str, &str); 6] = [
    (LATENCY, "hlog"),
    (LATENCY, "total.hlog"),
    ("samples", "csv"),
    ("samples", "csv.partial"),
    ("history", "jsonl"),
    ("verdict", "json"),
];

/// The content of a result directory whose suite is resumed.
#[derive(Debug)]
pub struct Recorded {
    directory: ResultDir,
    /// The finished runs.
    finished: BTreeSet<String>,
    changed: Vec<ChangedFile>,
}

/// A CSV file that must be rewritten before rows are appended.
#[derive(Debug)]
struct ChangedFile {
    name: &'static str,
    contents: Vec<u8>,
}

impl Recorded {
    /// Reads the CSV files. `planned` has the names of all runs of the suite. The `repeated` runs count
    /// as unfinished.
    ///
    /// # Errors
    /// One problem for each row that a resume would lose.
    pub fn read(
        directory: &ResultDir,
        planned: &BTreeSet<String>,
        repeated: &BTreeSet<String>,
    ) -> Result<Recorded, Vec<Problem>> {
        let finished = finished_runs(directory).map_err(|error| vec![Problem::from(error)])?;
        let mut recorded = Recorded {
            directory: directory.clone(),
            finished: &finished - repeated,
            changed: Vec::new(),
        };
        let problems = [
            recorded.read_file(planned, |row: &RunLine| &row.run_id),
            recorded.read_file(planned, |row: &IntervalRow| &row.run_id),
            recorded.read_file(planned, |row: &ClusterRow| &row.run_id),
            recorded.read_file(planned, |row: &StageRow| &row.run_id),
            recorded.read_file(planned, |row: &RefusalRow| &row.run_id),
            recorded.read_file(planned, |row: &PositionRow| &row.run_id),
            recorded.read_file(planned, |row: &FaultRow| &row.run_id),
            recorded.read_file(planned, |row: &EventRow| &row.run_id),
            recorded.read_file(planned, |row: &ElectionRow| &row.run_id),
            recorded.read_file(planned, |row: &GeneratorRow| &row.run_id),
        ]
        .concat();
        if !problems.is_empty() {
            return Err(problems);
        }
        Ok(recorded)
    }

    /// Reads the CSV file of `T`, if it exists, and keeps the rows of finished runs. `runs.csv` is
    /// known to exist. Returns the problems.
    fn read_file<T: Row>(
        &mut self,
        planned: &BTreeSet<String>,
        run_of: impl Fn(&T) -> &str,
    ) -> Vec<Problem> {
        let path = self.directory.path().join(T::FILE);
        let old_contents = match fs::read(&path) {
            Ok(old_contents) => old_contents,
            Err(error) if error.kind() == ErrorKind::NotFound => return Vec::new(),
            Err(error) => return vec![ResultsError::io("read", &path)(error).into()],
        };
        let mut problems = Vec::new();
        let mut writer = csv::WriterBuilder::new()
            .has_headers(false)
            .from_writer(Vec::new());
        let infallible = "a vector takes every byte, and every row has a CSV form";
        writer.write_record(T::columns()).expect(infallible);
        writer.flush().expect(infallible);
        // Skip a file that has only the header, or the part of the header that a crash has left.
        if !writer.get_ref().starts_with(&old_contents) {
            let mut unplanned = BTreeSet::new();
            let read = self.directory.for_each(|line, row: T| {
                let run = run_of(&row);
                if self.finished.contains(run) {
                    writer.serialize(&row).expect(infallible);
                }
                if !planned.contains(run) && !unplanned.contains(run) {
                    unplanned.insert(run.to_owned());
                    let reason = format!("the suite has no run {run}");
                    problems.push(Problem::new(T::FILE, Some(line), reason));
                }
            });
            match read {
                Ok(mut unread) => {
                    // A last row without a line break was still read, so it is not lost. The new
                    // file has the line break.
                    let no_line_break = Reason::from(CsvError::from(Cause::NoLineBreak));
                    unread.retain(|problem| problem.reason != no_line_break);
                    if ends_in_unfinished_run::<T>(&old_contents, &self.finished) {
                        unread.retain(|problem| problem.reason != Reason::HalfWrittenLine);
                    }
                    problems.extend(unread);
                }
                Err(error) => problems.push(error.into()),
            }
        }
        let contents = writer.into_inner().expect(infallible);
        if contents != old_contents {
            self.changed.push(ChangedFile {
                name: T::FILE,
                contents,
            });
        }
        problems
    }

    /// The finished runs.
    pub fn whole(&self) -> &BTreeSet<String> {
        &self.finished
    }

    /// Removes the rows and files of the runs `missing`, and rewrites files to which rows
    /// could not be appended. Returns the directory with the old files, if any file changed.
    ///
    /// # Errors
    /// A file cannot be written. All rows still exist, in their files or in `before-resume`.
    pub fn make_room(&self, missing: &BTreeSet<String>) -> Result<Option<PathBuf>, ResultsError> {
        let leftovers = self.leftover_files(missing)?;
        if self.changed.is_empty() && leftovers.is_empty() {
            return Ok(None);
        }
        let backup = self.create_backup_directory()?;
        if let Err(error) = self.copy_to(&backup) {
            // Remove the partial backup: the originals are untouched, and the disk may be full.
            let _ = fs::remove_dir_all(&backup);
            return Err(error);
        }
        for file in &self.changed {
            self.directory.write(file.name, &file.contents)?;
        }
        for name in &leftovers {
            let from = self.directory.path().join(name);
            let to = backup.join(name);
            let [old_parent, new_parent] =
                [&from, &to].map(|path| path.parent().expect("it is in a directory"));
            fs::create_dir_all(new_parent).map_err(ResultsError::io("make", new_parent))?;
            fs::rename(&from, &to).map_err(ResultsError::io("move", &from))?;
            sync_directory(new_parent)?;
            sync_directory(old_parent)?;
        }
        Ok(Some(backup))
    }

    /// Returns the existing files of the `missing` runs, which must be moved away. Empty histogram
    /// logs can stay.
    fn leftover_files(&self, missing: &BTreeSet<String>) -> Result<Vec<PathBuf>, ResultsError> {
        let mut found = Vec::new();
        for run in missing {
            for (directory, extension) in RUN_FILES {
                let name = Path::new(directory).join(format!("{run}.{extension}"));
                let path = self.directory.path().join(&name);
                match fs::symlink_metadata(&path) {
                    Ok(metadata) if metadata.len() > 0 || directory != LATENCY => found.push(name),
                    Ok(_) => {}
                    Err(error) if error.kind() == ErrorKind::NotFound => {}
                    Err(error) => return Err(ResultsError::io("look at", &path)(error)),
                }
            }
        }
        Ok(found)
    }

    /// Creates `before-resume/<n>` with the first free number.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn create_backup_directory(&self) -> Result<PathBuf, ResultsError> {
        let backups = self.directory.path().join(BACKUP_DIRECTORY);
        let is_free = |path: &PathBuf| fs::symlink_metadata(path).is_err();
        let backup = (1_u32..).map(|n| backups.join(n.to_string())).find(is_free);
        let backup = backup.expect("a directory has fewer entries than there are numbers");
        fs::create_dir_all(&backup).map_err(ResultsError::io("make", &backup))?;
        Ok(backup)
    }

    fn copy_to(&self, backup: &Path) -> Result<(), ResultsError> {
        for file in &self.changed {
            let copy = backup.join(file.name);
            fs::copy(self.directory.path().join(file.name), &copy)
                .and_then(|_| File::open(&copy)?.sync_all())
                .map_err(ResultsError::io("write", &copy))?;
        }
        sync_directory(backup)?;
        sync_directory(&self.directory.path().join(BACKUP_DIRECTORY))?;
        sync_directory(self.directory.path())
    }
}

/// Returns the finished runs. A run's row for all operations is written after all its other rows.
fn finished_runs(directory: &ResultDir) -> Result<BTreeSet<String>, ResultsError> {
    let mut finished = BTreeSet::new();
    directory.for_each(|_, row: RunRow| {
        if row.op == Operation::All && row.verdict != RunVerdict::Interrupted {
            finished.insert(row.run_id);
        }
    })?;
    Ok(finished)
}

/// Whether a half-written last line belongs to an unfinished run, so that it may be removed.
fn ends_in_unfinished_run<T: Row>(bytes: &[u8], finished: &BTreeSet<String>) -> bool {
    let line = bytes.rsplit(|byte| *byte == b'\n').next();
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .from_reader(line.unwrap_or_default());
    let mut record = csv::ByteRecord::new();
    let has_record = reader.read_byte_record(&mut record).unwrap_or(false);
    if !has_record {
        return false;
    }
    let run_column = T::columns().iter().position(|column| *column == "run_id");
    let run = run_column.and_then(|index| record.get(index));
    let is_finished = run.is_some_and(|run| finished.iter().any(|id| id.as_bytes() == run));
    // A row of `runs.csv` with all columns may finish its run: some editors remove the last line
    // break.
    let may_finish = T::FILE == RunRow::FILE && record.len() >= T::columns().len();
    !is_finished && !may_finish
}
