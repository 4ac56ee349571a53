//! Creates, writes and reads the files of a result directory, for the jobs and the analysis.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::environment::Environment;
use super::error::{Problem, ResultsError};
use super::hlog::{Hlog, HlogInterval, HlogRest, HlogWriter};
use super::lock::DirectoryLock;
use super::rows::{ClusterRow, EventRow, IntervalRow, ProbeRow, RunLine, RunRow, StageRow};
use super::table::{self, Row, Rows};
use super::{is_mac_companion, parse_json, read, replace_file, utc};
use crate::home;

/// The most directories of one suite that can be created in one second.
const MAX_DIRECTORIES_PER_SECOND: u32 = 100;

/// A result directory, which holds the results of one suite.
///
/// Every file is synced before the call that writes it returns. A crash loses at most the current
/// run.
#[derive(Clone, Debug)]
pub struct ResultDir {
    path: PathBuf,
    /// The lock that keeps other writers out; none if the directory was opened for reading.
    _lock: Option<Arc<DirectoryLock>>,
}

impl ResultDir {
    /// Creates the directory `<UTC yyyymmddThhmmssZ>-<suite>` in `root`. If that name is taken, a
    /// number follows it.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn create(
        root: &Path,
        suite_name: &str,
        started_at: SystemTime,
    ) -> Result<Self, ResultsError> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        let suite = suite_name.replace(|c| !is_plain(c), "-");
        let name = format!("{}-{suite}", utc::compact(started_at));
        fs::create_dir_all(root).map_err(ResultsError::io("make", root))?;
        for attempt in 1..=MAX_DIRECTORIES_PER_SECOND {
            let path = root.join(match attempt {
                1 => name.clone(),
                n => format!("{name}-{n}"),
            });
            match fs::create_dir(&path) {
                Ok(()) => return Self::prepare(path),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(ResultsError::io("make", &path)(error)),
            }
        }
        let exists = io::Error::from(ErrorKind::AlreadyExists);
        Err(ResultsError::io("make", &root.join(name))(exists))
    }

    /// Creates the directory `path`. It may exist if it is empty, so that results are never mixed.
    ///
    /// # Errors
    /// The directory cannot be created, or is not empty.
    pub fn create_at(path: &Path) -> Result<Self, ResultsError> {
        fs::create_dir_all(path).map_err(ResultsError::io("make", path))?;
        let mut entries = fs::read_dir(path).map_err(ResultsError::io("read", path))?;
        if !entries.all(|entry| entry.is_ok_and(|entry| is_mac_companion(&entry.file_name()))) {
            let not_empty = io::Error::from(ErrorKind::DirectoryNotEmpty);
            return Err(ResultsError::io("write results into", path)(not_empty));
        }
        Self::prepare(path.to_owned())
    }

    fn prepare(path: PathBuf) -> Result<Self, ResultsError> {
        let lock = Some(Arc::new(DirectoryLock::take(&path)?));
        let latency = path.join("latency");
        fs::create_dir(&latency).map_err(ResultsError::io("make", &latency))?;
        sync_directory(&path)?;
        if let Some(parent) = path.parent().filter(|parent| parent.is_dir()) {
            sync_directory(parent)?;
        }
        Ok(ResultDir { path, _lock: lock })
    }

    /// Opens an existing directory to write more results. No other process can do so until this
    /// value and its clones are dropped.
    ///
    /// # Errors
    /// There is no such directory, or another process writes into it.
    pub fn open_to_write(path: &Path) -> Result<Self, ResultsError> {
        let directory = Self::open(path)?;
        Ok(ResultDir {
            _lock: Some(Arc::new(DirectoryLock::take(path)?)),
            ..directory
        })
    }

    /// Opens an existing directory to read it or to write a report. Another process may write
    /// results meanwhile.
    ///
    /// # Errors
    /// There is no such directory.
    pub fn open(path: &Path) -> Result<Self, ResultsError> {
        fs::read_dir(path).map_err(ResultsError::io("read", path))?;
        Ok(ResultDir {
            path: path.to_owned(),
            _lock: None,
        })
    }

    /// The directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes `suite.toml`, the resolved configuration.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_suite(&self, toml: &str) -> Result<(), ResultsError> {
        self.write("suite.toml", home::hide(toml).as_bytes())
    }

    /// Writes `environment.json`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_environment(&self, environment: &Environment) -> Result<(), ResultsError> {
        self.write_json("environment.json", environment)
    }

    /// Appends the rows of one run to `runs.csv`: one for each operation, and `all` last. A crash
    /// may leave only some of them.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_run(&self, rows: &[impl Clone + Into<RunLine>]) -> Result<(), ResultsError> {
        let lines: Vec<RunLine> = rows.iter().cloned().map(Into::into).collect();
        table::append(&self.path, &lines)
    }

    /// Appends the rows of one run to `intervals.csv`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_intervals(&self, rows: &[IntervalRow]) -> Result<(), ResultsError> {
        table::append(&self.path, rows)
    }

    /// Appends the rows of one run to `cluster.csv`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_cluster(&self, rows: &[ClusterRow]) -> Result<(), ResultsError> {
        table::append(&self.path, rows)
    }

    /// Appends the rows of one run to `stages.csv`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_stages(&self, rows: &[StageRow]) -> Result<(), ResultsError> {
        table::append(&self.path, rows)
    }

    /// Appends the rows of one run to `events.csv`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_events(&self, rows: &[EventRow]) -> Result<(), ResultsError> {
        table::append(&self.path, rows)
    }

    /// Appends the row of one probe to `find-max.csv`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_probe(&self, row: &ProbeRow) -> Result<(), ResultsError> {
        table::append(&self.path, std::slice::from_ref(row))
    }

    /// Creates the missing files that runs are recorded in, and checks that rows can be appended.
    /// So a problem shows before the first run and not after it.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn begin(&self) -> Result<(), ResultsError> {
        let latency = self.path.join("latency");
        fs::create_dir_all(&latency).map_err(ResultsError::io("make", &latency))?;
        table::append::<RunLine>(&self.path, &[])?;
        self.append_intervals(&[])?;
        self.append_cluster(&[])?;
        self.append_stages(&[])?;
        self.append_events(&[])
    }

    /// Creates `latency/<run_id>.total.hlog`, which has one histogram per operation for the whole
    /// run.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn create_total_hlog(
        &self,
        run_id: &str,
        started_at: SystemTime,
    ) -> Result<HlogWriter, ResultsError> {
        HlogWriter::create(&self.path.join(hlog_name(run_id, ".total")?), started_at)
    }

    /// Creates `latency/<run_id>.hlog`, which has one histogram per operation and second.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn create_interval_hlog(
        &self,
        run_id: &str,
        started_at: SystemTime,
    ) -> Result<HlogWriter, ResultsError> {
        HlogWriter::create(&self.path.join(hlog_name(run_id, "")?), started_at)
    }

    /// Replaces a whole file, for example a report. Readers see either the old file or the new one.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, name: &str, bytes: &[u8]) -> Result<(), ResultsError> {
        let path = self.path.join(name);
        let write_durably = |file: &mut File| file.write_all(bytes).and_then(|()| file.sync_all());
        replace_file(&path, write_durably).map_err(ResultsError::io("write", &path))?;
        sync_directory(&self.path)
    }

    /// Reads `suite.toml`.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn read_suite(&self) -> Result<String, ResultsError> {
        self.read("suite.toml")
    }

    /// Reads `environment.json`.
    ///
    /// # Errors
    /// The file cannot be read, cannot be parsed, or has a later format version.
    pub fn read_environment(&self) -> Result<Environment, ResultsError> {
        self.read_json("environment.json")
    }

    /// Reads `runs.csv`. Bad rows are left out and listed.
    ///
    /// # Errors
    /// The file cannot be read, or has a row of a later format version.
    pub fn read_runs(&self) -> Result<Rows<RunRow>, ResultsError> {
        self.read_rows()
    }

    /// Reads the CSV file of `T` like [`read_runs`](ResultDir::read_runs).
    ///
    /// # Errors
    /// See [`read_runs`](ResultDir::read_runs).
    pub fn read_rows<T: Row>(&self) -> Result<Rows<T>, ResultsError> {
        read::read(&self.path)
    }

    /// Reads a CSV file in bounded memory, and passes every good row to `each` with the number of
    /// its first line. Returns the first problems, and a last one that counts the rest. Unlike the
    /// methods above, it leaves out rows of a later format version.
    ///
    /// # Errors
    /// The file cannot be read or lacks a column. `each` may have been called before the error.
    pub fn for_each<T: Row>(&self, each: impl FnMut(u64, T)) -> Result<Vec<Problem>, ResultsError> {
        read::for_each_row(&self.path.join(T::FILE), each)
    }

    /// Reads `latency/<run_id>.total.hlog`, as [`Hlog::read`] does.
    ///
    /// # Errors
    /// See [`Hlog::read`].
    pub fn read_total_hlog(&self, run_id: &str) -> Result<Hlog, ResultsError> {
        let name = hlog_name(run_id, ".total")?;
        Hlog::read_named(&self.path.join(&name), &name)
    }

    /// Reads `latency/<run_id>.total.hlog` histogram by histogram, as [`Hlog::for_each`] does.
    ///
    /// # Errors
    /// See [`Hlog::for_each`].
    pub fn for_each_total_hlog(
        &self,
        run_id: &str,
        each: impl FnMut(HlogInterval),
    ) -> Result<HlogRest, ResultsError> {
        let name = hlog_name(run_id, ".total")?;
        Hlog::for_each_named(&self.path.join(&name), &name, each)
    }

    /// Reads `latency/<run_id>.hlog`, as [`Hlog::read`] does.
    ///
    /// # Errors
    /// See [`Hlog::read`].
    pub fn read_interval_hlog(&self, run_id: &str) -> Result<Hlog, ResultsError> {
        let name = hlog_name(run_id, "")?;
        Hlog::read_named(&self.path.join(&name), &name)
    }

    pub(super) fn read(&self, name: &str) -> Result<String, ResultsError> {
        let path = self.path.join(name);
        fs::read_to_string(&path).map_err(|error| match error.kind() {
            ErrorKind::InvalidData => ResultsError::unreadable(name, None, "it is not UTF-8 text"),
            _ => ResultsError::reading(name, &path, error),
        })
    }

    /// Replaces a JSON file. Like all result files, it has `~` for the home directory.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_json(&self, file: &str, value: &impl Serialize) -> Result<(), ResultsError> {
        let mut text =
            serde_json::to_string_pretty(value).expect("numbers and text are always JSON");
        text.push('\n');
        self.write(file, home::hide_in_json(&text).as_bytes())
    }

    /// Appends the rows of one run to a file that only some directories have, such as
    /// `elections.csv`. The first row creates it.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append_if_any<T: Row>(&self, rows: &[T]) -> Result<(), ResultsError> {
        if rows.is_empty() {
            return Ok(());
        }
        table::append(&self.path, rows)
    }

    /// Reads a JSON file.
    ///
    /// # Errors
    /// The file cannot be read, cannot be parsed, or has a later format version.
    pub fn read_json<T: DeserializeOwned>(&self, file: &str) -> Result<T, ResultsError> {
        parse_json(file, &self.read(file)?)
    }
}

/// The path of a histogram log within its result directory.
fn hlog_name(run_id: &str, suffix: &str) -> Result<String, ResultsError> {
    if !table::is_plain_name(run_id) {
        return Err(ResultsError::Name(run_id.to_owned()));
    }
    Ok(format!("latency/{run_id}{suffix}.hlog"))
}

pub(super) fn sync_directory(path: &Path) -> Result<(), ResultsError> {
    let path = if path.is_empty() {
        Path::new(".")
    } else {
        path
    };
    File::open(path)
        .and_then(|directory| directory.sync_all())
        .map_err(ResultsError::io("sync", path))
}
