//! Reads criterion's output directory for `telegraft report`. Criterion does not guarantee its
//! layout; this is that of version 0.8:
//!
//! | file in `GROUP[/FUNCTION][/VALUE]/` | content |
//! |---|---|
//! | `new/benchmark.json`, `new/estimates.json` | the names and the throughput, and the times of the last run |
//! | `NAME/estimates.json` | the times of the baseline `NAME` |
//! | `change/estimates.json` | the last comparison, with whichever baseline |

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Component, Path, PathBuf};
use std::time::SystemTime;

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use telegraft_formats::results::ResultsError;

use crate::input::locate::{exists, has_results, subdirectories, unreadable};
use crate::io_failure;
use crate::prose::{listed, text_if};
use crate::stats::{Estimate, Interval};

const NEW: &str = "new";
const CHANGE: &str = "change";
const ESTIMATES: &str = "estimates.json";
const BENCHMARK: &str = "benchmark.json";

/// The first file that criterion writes for a run.
const OUTLIERS: &str = "tukey.json";

/// The levels of directories from criterion's own to a benchmark's.
const DEPTH: usize = 3;

/// The most directories that are searched. A benchmark has about five.
const MAX_DIRECTORIES: usize = 50_000;

/// The limit on benchmarks, because a report plots every one.
const MAX_BENCHMARKS: usize = 5_000;

/// The most bytes of a file. Criterion writes about 1,000.
const MAX_FILE_BYTES: u64 = 16 << 10;

/// The content of criterion's directory.
#[derive(Debug)]
pub(crate) struct Benchmarks {
    pub(crate) complete: Vec<Benchmark>,
    /// The directories of the benchmarks that were interrupted.
    pub(crate) incomplete: Vec<String>,
}

/// The last run of a benchmark.
#[derive(Debug)]
pub(crate) struct Benchmark {
    pub(crate) id: Id,
    /// The time of an iteration in nanoseconds, as criterion prints it.
    pub(crate) time: Statistic,
    /// When criterion wrote the estimates.
    pub(crate) measured_at: SystemTime,
    /// None if no baseline was chosen, or if this benchmark lacks it.
    pub(crate) baseline: Option<Baseline>,
}

/// The content of `benchmark.json`.
#[derive(Debug, Deserialize)]
pub(crate) struct Id {
    pub(crate) group_id: String,
    pub(crate) function_id: Option<String>,
    pub(crate) value_str: Option<String>,
    pub(crate) throughput: Option<Throughput>,
    directory_name: PathBuf,
}

/// What one iteration processes.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) enum Throughput {
    Bits(u64),
    Bytes(u64),
    BytesDecimal(u64),
    Elements(u64),
    ElementsAndBytes { elements: u64, bytes: u64 },
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq)]
pub(crate) struct Statistic {
    pub(crate) point_estimate: f64,
    pub(crate) confidence_interval: Bounds,
    standard_error: f64,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq)]
pub(crate) struct Bounds {
    pub(crate) confidence_level: f64,
    pub(crate) lower_bound: f64,
    pub(crate) upper_bound: f64,
}

impl Statistic {
    pub(crate) fn estimate(self) -> Estimate {
        let bounds = self.confidence_interval;
        estimate(self.point_estimate, bounds.lower_bound, bounds.upper_bound)
    }
}

fn estimate(value: f64, low: f64, high: f64) -> Estimate {
    Estimate {
        value,
        interval: Some(Interval { low, high }),
        trials: 1,
    }
}

/// The content of `estimates.json`.
#[derive(Debug, Deserialize, PartialEq)]
struct Estimates {
    mean: Statistic,
    /// Criterion estimates a slope only with linear sampling.
    slope: Option<Statistic>,
}

/// The comparison of a benchmark with its baseline.
#[derive(Debug)]
pub(crate) struct Baseline {
    pub(crate) measured_at: SystemTime,
    /// The ratio of the means, with its 95 % interval. None if the baseline is a copy
    /// of the last run.
    pub(crate) ratio: Option<Estimate>,
}

/// Whether `path` is meant as criterion's directory, or as a part of it.
pub fn is_criterion(path: &Path) -> bool {
    let Ok(children) = subdirectories(path) else {
        return false;
    };
    if has_results(path) || children.iter().any(|child| has_results(child)) {
        return false;
    }
    path.ends_with("criterion") || benchmark_directories(path).is_ok_and(|found| !found.is_empty())
}

/// Returns the directories that have a run of a benchmark. One may be inside another.
fn benchmark_directories(root: &Path) -> Result<Vec<PathBuf>, ResultsError> {
    let mut found = Vec::new();
    let mut pending = vec![(root.to_owned(), 0)];
    let mut directory_count = 0;
    while let Some((path, depth)) = pending.pop() {
        if [OUTLIERS, ESTIMATES, BENCHMARK]
            .iter()
            .any(|file| path.join(NEW).join(file).is_file())
        {
            found.push(path.clone());
        }
        if depth < DEPTH {
            let children = subdirectories(&path).map_err(io_failure("read", &path))?;
            directory_count += children.len();
            pending.extend(children.into_iter().map(|child| (child, depth + 1)));
        }
        if directory_count > MAX_DIRECTORIES || found.len() > MAX_BENCHMARKS {
            let reason = format!(
                "it has more than {MAX_BENCHMARKS} benchmarks or {MAX_DIRECTORIES} directories: give one group's directory"
            );
            return Err(unreadable(root, reason));
        }
    }
    found.sort();
    Ok(found)
}

/// Reads all benchmarks, each with the `baseline` of this name.
///
/// # Errors
/// There is no benchmark, a file cannot be read or has an unknown layout, or no benchmark has the
/// baseline.
pub(crate) fn read(root: &Path, baseline: Option<&str>) -> Result<Benchmarks, ResultsError> {
    let (incomplete, directories): (Vec<_>, Vec<_>) = benchmark_directories(root)?
        .into_iter()
        .partition(|path| is_incomplete(path));
    if directories.is_empty() && !incomplete.is_empty() {
        return Err(unreadable(
            root,
            "no benchmark is complete. Run `cargo bench` again".to_owned(),
        ));
    } else if directories.is_empty() {
        let reason = format!(
            "it has no NAME/{NEW}/{ESTIMATES}, as criterion 0.8 writes it. Run `cargo bench` first: `cargo criterion` writes another layout"
        );
        return Err(unreadable(root, reason));
    }
    if let Some(name) = baseline {
        check_baseline(root, &directories, name)?;
    }
    let complete = directories
        .iter()
        .map(|path| benchmark(root, path, baseline));
    let names = incomplete
        .iter()
        .map(|path| path.strip_prefix(root).unwrap_or(path));
    Ok(Benchmarks {
        complete: complete.collect::<Result<_, _>>()?,
        incomplete: names.map(|name| name.display().to_string()).collect(),
    })
}

/// Whether a file of the last run is missing or cut off, as after Ctrl-C.
fn is_incomplete(directory: &Path) -> bool {
    let is_truncated = |bytes: Vec<u8>| {
        (bytes.len() as u64) < MAX_FILE_BYTES
            && serde_json::from_slice::<IgnoredAny>(&bytes).is_err_and(|error| error.is_eof())
    };
    let files = [ESTIMATES, BENCHMARK].map(|name| directory.join(NEW).join(name));
    files
        .iter()
        .any(|path| !path.exists() || read_bounded(path).is_ok_and(is_truncated))
}

fn check_baseline(root: &Path, directories: &[PathBuf], name: &str) -> Result<(), ResultsError> {
    // The name of a branch may have slashes.
    let is_subdirectory = Path::new(name)
        .components()
        .all(|part| matches!(part, Component::Normal(_)));
    if is_subdirectory
        && ![NEW, CHANGE].contains(&name)
        && directories
            .iter()
            .any(|path| exists(&path.join(name), ESTIMATES))
    {
        return Ok(());
    }
    let children = directories
        .iter()
        .flat_map(|path| subdirectories(path).unwrap_or_default());
    let saved = children
        .filter(|path| exists(path, ESTIMATES) && !path.ends_with(NEW) && !path.ends_with(CHANGE));
    let names: BTreeSet<String> = saved
        .filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()))
        .collect();
    let quoted = listed(
        names.iter().map(|saved_name| format!("{saved_name:?}")),
        "and",
    );
    let known = text_if(!names.is_empty(), format!(", only {quoted}"));
    let reason = format!(
        "no benchmark has the baseline {name:?}{known}. `cargo bench --bench FILE -- --save-baseline NAME` saves one"
    );
    Err(unreadable(root, reason))
}

fn benchmark(
    root: &Path,
    directory: &Path,
    baseline: Option<&str>,
) -> Result<Benchmark, ResultsError> {
    let id: Id = read_json(&directory.join(NEW).join(BENCHMARK))?;
    // Refuse a `root` above criterion's directory: the depth limit would hide some benchmarks.
    if !id
        .directory_name
        .ends_with(directory.strip_prefix(root).unwrap_or(directory))
    {
        let criterion_root = directory
            .ancestors()
            .nth(id.directory_name.components().count());
        return Err(match criterion_root {
            Some(criterion_root) if directory.ends_with(&id.directory_name) => unreadable(
                root,
                format!(
                    "give criterion's own directory, {}",
                    criterion_root.display()
                ),
            ),
            _ => unknown_layout(directory, "benchmark.json names another directory"),
        });
    }
    let (new, measured_at) = estimates(&directory.join(NEW))?;
    let saved = baseline
        .map(|name| directory.join(name))
        .filter(|path| exists(path, ESTIMATES));
    let baseline = match saved {
        Some(path) => {
            let (old, measured_at) = estimates(&path)?;
            Some(Baseline {
                measured_at,
                ratio: (old != new).then(|| ratio(directory, new.mean, old.mean)),
            })
        }
        None => None,
    };
    let time = new.slope.unwrap_or(new.mean);
    Ok(Benchmark {
        id,
        time,
        measured_at,
        baseline,
    })
}

/// Returns criterion's own comparison if it was made with this baseline. Otherwise the interval
/// comes from the standard errors of the two means.
fn ratio(directory: &Path, new: Statistic, old: Statistic) -> Estimate {
    const Z_95: f64 = 1.96;
    let ratio = new.point_estimate / old.point_estimate;
    let stored =
        read_json::<Estimates>(&directory.join(CHANGE).join(ESTIMATES)).map(|change| change.mean);
    if let Ok(stored) = stored
        && ((stored.point_estimate + 1.0) / ratio - 1.0).abs() < 1e-9
        && stored.confidence_interval.confidence_level == 0.95
    {
        let bounds = stored.confidence_interval;
        return estimate(ratio, bounds.lower_bound + 1.0, bounds.upper_bound + 1.0);
    }
    let [new_error, old_error] = [new, old].map(|mean| mean.standard_error / mean.point_estimate);
    // `hypot` would need glibc 2.35, which RHEL 9 lacks.
    let combined_error = (new_error.powi(2) + old_error.powi(2)).sqrt();
    let margin = (Z_95 * combined_error).exp();
    estimate(ratio, ratio / margin, ratio * margin)
}

/// Returns the estimates in a directory, and when they were written.
fn estimates(directory: &Path) -> Result<(Estimates, SystemTime), ResultsError> {
    let path = directory.join(ESTIMATES);
    let estimates: Estimates = read_json(&path)?;
    let is_valid = |time: &Statistic| {
        let Bounds {
            confidence_level,
            lower_bound,
            upper_bound,
        } = time.confidence_interval;
        time.point_estimate > 0.0
            && lower_bound > 0.0
            && lower_bound <= upper_bound
            && (0.0..1.0).contains(&confidence_level)
    };
    if !is_valid(&estimates.mean) || !estimates.slope.iter().all(is_valid) {
        return Err(unknown_layout(
            &path,
            "a time or its confidence interval is invalid",
        ));
    }
    let written = fs::metadata(&path).and_then(|metadata| metadata.modified());
    Ok((estimates, written.map_err(io_failure("read", &path))?))
}

fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, ResultsError> {
    serde_json::from_slice(&read_bounded(path)?)
        .map_err(|error| unknown_layout(path, &error.to_string()))
}

fn read_bounded(path: &Path) -> Result<Vec<u8>, ResultsError> {
    // Reading a pipe could block forever.
    if !path.is_file() {
        return Err(unknown_layout(path, "the file is missing"));
    }
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
    read.map_err(io_failure("read", path))?;
    Ok(bytes)
}

fn unknown_layout(path: &Path, cause: &str) -> ResultsError {
    let reason = format!(
        "this is not the layout of criterion 0.8 ({cause}). Run this benchmark again, or remove its directory"
    );
    unreadable(path, reason)
}
