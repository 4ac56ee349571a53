//! The jobs `bench`, `load`, `find-max` and `stress`, and what they share.
//!
//! This file creates the result directory, and the nonce that makes a job's names unique. Each
//! module uses only those that this table lists before it:
//!
//! | module | subject |
//! |---|---|
//! | `descriptors.rs`, `progress/` | the open files that a run needs, and the progress display |
//! | `program_files/` | notices if a user's program changes |
//! | `run/`, `error.rs` | the steps of one run, and why a job fails |
//! | `pilot/` | calibrates the warm-up and the duration of a run |
//! | `goals.rs`, `recordings.rs` | evaluates SLOs, and protects the replayed files |
//! | `machines.rs` | starts clusters |
//! | `system_files.rs` | checks a user's program |
//! | `delegation.rs` | moves a job's runs to the generator's host |
//! | `load/`, `stress/`, `bench/`, `find_max/` | the jobs |
//! | `agent.rs` | makes the delegated runs on that host |

pub mod agent;
pub mod bench;
mod delegation;
mod descriptors;
mod error;
pub mod find_max;
pub mod goals;
pub mod load;
mod machines;
mod pilot;
mod program_files;
mod progress;
mod recordings;
pub mod run;
pub mod stress;
mod system_files;

use std::path::Path;
use std::time::{Duration, SystemTime};

pub use error::{JobError, ResumeError, SearchError};
pub(crate) use machines::{JobContext, Machines};
pub use program_files::ProgramChanged;
pub(crate) use progress::Progress;
use rand::TryRng as _;
use rand::rngs::SysRng;
use telegraft_formats::results::{BuildInfo, Environment, ResultDir, ResultsError};
use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, Suite};
use telegraft_formats::workload::bounds::{MAX_DURATION, SPEED};
use telegraft_formats::workload::units::rounded_duration_text;
use telegraft_formats::workload::{Arrival, Workload, counted};
use telegraft_generator::plan::Scenario;
use telegraft_types::say;

/// The parent of all result directories that the user did not name.
const RESULTS: &str = "results";
/// The directory for the replicas' data. It is inside the result directory, because the temporary
/// directory is more often a tmpfs.
pub(crate) const DATA: &str = "data";
/// The prefix of an unrecorded load's scratch directory, inside the result directory.
const SCRATCH: &str = ".unrecorded-";

/// Creates the result directory of a job: `out`, or `results/<UTC yyyymmddThhmmssZ>-<name>`.
///
/// # Errors
/// When it cannot be created.
pub(crate) fn result_dir(out: Option<&Path>, name: &str) -> Result<ResultDir, ResultsError> {
    match out {
        Some(path) => pilot::clear_leftovers(path).and_then(|()| ResultDir::create_at(path)),
        None => ResultDir::create(Path::new(RESULTS), name, SystemTime::now()),
    }
}

/// Draws the nonce that tells this job's users, rooms and messages from those of all others: eight
/// hexadecimal digits.
///
/// # Errors
/// When the system gives no random numbers.
pub(crate) fn new_nonce() -> Result<String, JobError> {
    let nonce = SysRng.try_next_u32().map_err(JobError::Random)?;
    Ok(format!("{nonce:08x}"))
}

/// Describes this machine, and measures the disk under `directory`, as [`Environment::probe`] does.
///
/// # Errors
/// When the disk cannot be written to.
pub(crate) async fn environment(
    directory: &Path,
    build: &BuildInfo,
    job_length: Option<Duration>,
) -> Result<Environment, ResultsError> {
    let directory = directory.to_owned();
    let build = build.clone();
    crate::threads::blocking(move || Environment::probe(&directory, &build, job_length)).await
}

/// The warm-up and the measured duration of a run.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize)]
pub struct RunDurations {
    /// The time before the measurement begins.
    pub warmup: Duration,
    /// The measured time, without the warm-up.
    pub duration: Duration,
}

/// Returns how long a run of `scenario` takes: what the user asked for, or a recording's own
/// length. Warns if that cuts the workload off.
///
/// # Errors
/// When a recording is longer than a run may be.
pub fn lengths(
    scenario: &Scenario,
    overrides: &Overrides,
    suite: &Suite,
) -> Result<RunDurations, JobError> {
    let mut warmup = suite.warmup;
    let mut duration = suite.duration;
    if let Some(length) = scenario.length() {
        warmup = overrides.warmup.unwrap_or_default();
        let left = length.saturating_sub(warmup).max(Duration::from_millis(1));
        duration = overrides.duration.unwrap_or(left);
    }
    if duration > MAX_DURATION {
        return Err(long_recording(scenario, duration));
    }
    let lengths = RunDurations { warmup, duration };
    warn_if_cut_off(scenario.workload(), scenario.length(), lengths);
    Ok(lengths)
}

/// Returns the error for a replay that would measure `duration`, which is too long. Prints the
/// speed at which it would fit, if that speed is allowed.
fn long_recording(scenario: &Scenario, duration: Duration) -> JobError {
    if let Arrival::Trace { speed, .. } = scenario.workload().arrival
        && let Some(length) = scenario.length()
    {
        let needed = (speed * length.div_duration_f64(MAX_DURATION)).floor() + 1.0;
        if SPEED.contains(&needed) {
            say!("With --speed {needed}, the whole replay would fit into one run.");
        }
    }
    JobError::LongRecording(duration)
}

/// Warns if a run ends before the stages of its workload, or before its recording of the length
/// `recording_length`.
fn warn_if_cut_off(workload: &Workload, recording_length: Option<Duration>, lengths: RunDurations) {
    let (what, needed) = match recording_length {
        Some(length) => ("recording", Some(length.saturating_sub(lengths.warmup))),
        None => (
            "stages",
            suite::needed_for_stages(workload, lengths.duration),
        ),
    };
    if let Some(needed) = needed
        && needed > lengths.duration
    {
        say!(
            "warning: the duration of {} cuts off the {what} of workload {}; a whole run takes {}",
            rounded_duration_text(lengths.duration),
            workload.name,
            rounded_duration_text(needed)
        );
    }
}

/// Describes the first workload of `suite`, and how its recording is parsed if it has one.
///
/// # Errors
/// When the recording is wrong or too long, or the operations cannot be drawn.
pub fn explain(suite: &Suite, overrides: &Overrides) -> Result<String, JobError> {
    let workload = &suite.workloads[0];
    let (replay, description) = Scenario::read_and_describe(workload)?.unzip();
    let scenario = Scenario::new(workload.clone(), suite.seed, replay)?;
    let description = description.unwrap_or_default();
    let lengths = lengths(&scenario, overrides, suite)
        .inspect_err(|_| print_recording_description(&description))?;
    let mut text = suite::explain(workload, lengths.warmup, lengths.duration);
    if let Some(count) = suite.sweep.extra_settings().operations() {
        let count = counted(count as usize, "operation");
        text += &format!("\nThe duration is an upper limit: the run ends after {count}.\n");
    }
    Ok(text + &description)
}

/// Prints how a recording was parsed, before it is refused as too long. Its time span helps the
/// user to choose a window or a replay speed.
pub(crate) fn print_recording_description(description: &str) {
    say!("{}", description.trim_start());
}
