//! The baseline of `bench`: another build of Telegraft, whose trials are interleaved with this
//! one's.
//!
//! ⚠ Only the command line names the binary. A suite or a result directory records only that a
//! baseline exists.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::fs::{MemfdFlags, memfd_create};
use telegraft_formats::results::{ResultDir, RunRow, SAME_BUILD};
use telegraft_formats::settings::{Setting, Value};
use telegraft_formats::suite::{Overrides, SuiteError};
use telegraft_formats::systems::System;
use telegraft_formats::workload::printable;
use telegraft_generator::driver::{Installed, NotInstalled};
use telegraft_types::say;
use tokio::time::{Instant, sleep};

use super::Job;
use crate::jobs::JobError;
use crate::jobs::program_files::{Build, hash_content};
use crate::jobs::run::PlannedRun;

const BASELINE: Value = Value::Word("baseline");

/// The time limit for `--version`.
const VERSION_TIMEOUT: Duration = Duration::from_secs(10);
const VERSION_POLL: Duration = Duration::from_millis(5);
/// The most bytes that are read from the output of `--version`.
const MAX_VERSION_BYTES: u64 = 100;

/// Lets every configuration of Telegraft run with both builds.
pub fn sweep_builds(overrides: &mut Overrides) {
    overrides.set(Setting::Build, &[BASELINE, Value::Word("current")]);
}

impl PlannedRun {
    /// Whether the replicas are those of the baseline.
    pub(super) fn is_baseline(&self) -> bool {
        self.settings.extra_settings.value(Setting::Build) == Some(BASELINE)
    }
}

/// Returns the baseline's program, if the job has one.
///
/// # Errors
/// When the job has a baseline binary but no baseline runs, or the reverse.
pub(super) fn program<'a>(
    job: &'a Job,
    runs: &[PlannedRun],
) -> Result<Option<&'a Path>, SuiteError> {
    let has_baseline_runs = runs.iter().any(PlannedRun::is_baseline);
    let why = match (&job.baseline, has_baseline_runs) {
        (None, false) | (Some(_), true) => return Ok(job.baseline.as_deref()),
        (None, true) => "the suite has baseline runs: give their binary with --baseline-bin FILE",
        (Some(_), false) if job.resume.is_some() => {
            "the suite was started without a baseline: omit --baseline-bin"
        }
        (Some(_), false) => "--baseline-bin is for runs of Telegraft, and the suite has none",
    };
    Err(SuiteError::Override(why.to_owned()))
}

/// Checks the baseline, if there is one. Its version ends with a hash of its file.
///
/// # Errors
/// Those of [`program`], and when the program cannot be used.
pub(super) async fn find(job: &Job, runs: &[PlannedRun]) -> Result<Option<Installed>, JobError> {
    let Some(path) = program(job, runs)? else {
        return Ok(None);
    };
    let mut installed = identify(path).await.map_err(|why| unusable(path, why))?;
    if hash_content(&job.binary).ok() == hash_content(&installed.binary).ok() {
        say!(
            "warning: the baseline {} is identical to this binary",
            path.display()
        );
        installed.version += SAME_BUILD;
    }
    if let Some(directory) = &job.resume
        && let Some(earlier) = conflicting_version(directory, &installed, |_| true)
    {
        let why = format!(
            "the finished runs used the baseline {}, but {} is {}: use the same binary",
            printable(&earlier),
            path.display(),
            installed.version
        );
        return Err(SuiteError::Override(why).into());
    }
    Ok(Some(installed))
}

/// Returns the build that [`find`] has identified.
pub(super) fn build(baseline: &Installed) -> Build {
    let version = baseline.version.trim_suffix(SAME_BUILD);
    let hash = version
        .rsplit('+')
        .next()
        .and_then(|hash| u64::from_str_radix(hash, 16).ok());
    Build::of_binary(
        &baseline.binary,
        hash.expect("the version ends with a hash"),
    )
}

pub(super) fn unusable(binary: &Path, why: impl ToString) -> JobError {
    JobError::NotInstalled(NotInstalled::Unusable {
        binary: binary.to_owned(),
        reason: why.to_string(),
    })
}

async fn identify(path: &Path) -> io::Result<Installed> {
    // A name without a directory must not be looked up in `PATH`.
    let binary = fs::canonicalize(path)?;
    if !binary.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    let printed = read_version(&binary).await?;
    let first_line = printed.lines().next().unwrap_or_default();
    let words: Vec<&str> = first_line.split(' ').collect();
    let ["telegraft", version, ..] = words[..] else {
        return Err(io::Error::other("--version does not name telegraft"));
    };
    let hash = hash_content(&binary)?;
    Ok(Installed {
        system: System::Telegraft,
        binary,
        version: format!("{}+{hash:016x}", printable(version)),
        warning: None,
    })
}

/// Returns the start of what the program prints for `--version`.
async fn read_version(binary: &Path) -> io::Result<String> {
    // Unlike a pipe, a file never blocks its reader. This file is in memory, so it needs no
    // temporary directory.
    let mut output = File::from(memfd_create("version", MemfdFlags::CLOEXEC)?);
    let mut command = Command::new(binary);
    command
        .arg("--version")
        .stdin(Stdio::null())
        .stderr(Stdio::null());
    let mut child = command.stdout(output.try_clone()?).spawn()?;
    let deadline = Instant::now() + VERSION_TIMEOUT;
    while child.try_wait()?.is_none() {
        if Instant::now() > deadline || output.metadata()?.len() > MAX_VERSION_BYTES {
            child.kill()?;
        }
        sleep(VERSION_POLL).await;
    }
    let mut printed = Vec::new();
    output.rewind()?;
    output.take(MAX_VERSION_BYTES).read_to_end(&mut printed)?;
    Ok(String::from_utf8_lossy_owned(printed))
}

/// Returns another version of an installed program that has runs in the result directory. Only the
/// runs whose id satisfies `is_kept` count.
pub(super) fn conflicting_version(
    directory: &Path,
    program: &Installed,
    is_kept: impl Fn(&str) -> bool,
) -> Option<String> {
    // Ignore read errors here, because the resume reports them.
    let rows = ResultDir::open(directory).ok()?.read_runs().ok()?.rows;
    let expected = program.version.trim_end_matches(SAME_BUILD);
    rows.into_iter()
        .map(|(_, row): (u64, RunRow)| row)
        .filter(|row| row.system == program.system && is_kept(&row.run_id))
        .filter_map(|row| row.system_version)
        .find(|version| version.trim_end_matches(SAME_BUILD) != expected)
}
