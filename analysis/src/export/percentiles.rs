//! Writes percentile distributions of result directories, and of HdrHistogram logs from any tool.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use telegraft_formats::results::{Hlog, SERVICE_SUFFIX};

use super::distribution::Distribution;
use crate::groups::group::{Group, groups};
use crate::input::data::Data;
use crate::input::op::{ALL, Op};
use crate::input::run::{Run, missed};
use crate::{AnalysisError, io_failure};

/// Latencies are recorded in microseconds, and written in milliseconds.
const US_PER_MS: f64 = 1000.0;

/// The maximum number of letters taken from each part of a file name.
const MAX_NAME_CHARS: usize = 120;

/// The result of an export.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exported {
    /// The files, in the order in which they were written.
    pub files: Vec<PathBuf>,
    /// What is missing, with file and reason.
    pub problems: Vec<String>,
}

/// The percentile distributions of a histogram log.
#[derive(Clone, Debug, PartialEq)]
pub struct LogDistributions {
    /// The tags of the log, by name. A log without tags has one with an empty name.
    pub tags: Vec<LogTag>,
    /// The lines that were left out, with the reasons.
    pub problems: Vec<String>,
}

/// All intervals of a tag together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogTag {
    /// The name of the tag; empty for histograms without one.
    pub tag: String,
    /// The number of values.
    pub count: u64,
    /// The highest value of the lowest bucket, in the unit of the log.
    pub min: u64,
    /// The highest value of the highest bucket, in the unit of the log.
    pub max: u64,
    /// The percentile distribution as text.
    pub text: String,
}

impl LogTag {
    /// Returns the file name: the name of the log and the tag. A number is added if `names` already
    /// has this name, for example for logs with equal names in different directories.
    pub fn file_name(&self, log: &Path, names: &mut FileNames) -> String {
        let stem = log.file_stem().unwrap_or_default().to_string_lossy();
        names.add(match self.tag.as_str() {
            "" => safe_name(&stem),
            tag => format!("{}.{}", safe_name(&stem), safe_name(tag)),
        })
    }
}

/// Unique names for files that are written together. Upper and lower case count as equal, because
/// some file systems do not distinguish them.
#[derive(Clone, Debug, Default)]
pub struct FileNames {
    taken: BTreeSet<String>,
}

impl FileNames {
    /// Returns `STEM.hgrm`, or `STEM-2.hgrm` and so on if that is taken.
    fn add(&mut self, stem: String) -> String {
        let mut name = stem.clone();
        let mut number = 1_u64;
        while self.taken.contains(&name.to_lowercase()) {
            number += 1;
            name = format!("{stem}-{number}");
        }
        self.taken.insert(name.to_lowercase());
        name + ".hgrm"
    }
}

/// Writes the latency distributions of the result directories `paths` into `out`, which is created
/// if necessary: `runs/RUN.OP.hgrm` for each run, and `pooled/WORKLOAD-SYSTEM.OP.hgrm` for all
/// valid trials of a configuration together. `OP` ends in `-service` for service times. Values are
/// in milliseconds.
///
/// Operations without success have no latency; a comment in the last line counts them.
///
/// # Errors
/// If a directory cannot be read, or a file cannot be written.
pub fn hdr_percentiles(paths: &[PathBuf], out: &Path) -> Result<Exported, AnalysisError> {
    let data = Data::read(paths)?;
    let problems = data.problems.iter().map(ToString::to_string).collect();
    let mut names = FileNames::default();
    let mut files = Vec::new();
    let mut write = |directory: &str, name: &str, tag: &str, text: String| {
        // Different names may become equal when special characters are replaced.
        let stem = format!("{}.{}", safe_name(name), safe_name(tag));
        let path = out.join(names.add(format!("{directory}/{stem}")));
        fs::create_dir_all(out.join(directory)).map_err(io_failure("make", &path))?;
        fs::write(&path, text).map_err(io_failure("write", &path))?;
        files.push(path);
        Ok::<(), AnalysisError>(())
    };
    for run in &data.runs {
        for (tag, latencies) in &run.latencies {
            let missing = count_without_latency(&[run], tag);
            let text = Distribution::from_buckets(latencies.buckets()).text(US_PER_MS, missing);
            write("runs", &run.name, tag, text)?;
        }
    }
    for group in groups(&data) {
        for tag in tags(&group) {
            let mut runs = group.included_runs.clone();
            runs.retain(|run| run.latencies.contains_key(tag));
            let mut sum = Distribution::default();
            for run in &runs {
                sum.merge(&Distribution::from_buckets(run.latencies[tag].buckets()));
            }
            let name = format!("{}-{}", group.config().workload, group.system());
            let text = sum.text(US_PER_MS, count_without_latency(&runs, tag));
            write("pooled", &name, tag, text)?;
        }
    }
    Ok(Exported { files, problems })
}

/// Reads an HdrHistogram log (format 1.3 or earlier) from any tool. Values keep the unit of the
/// log, which the format does not name.
///
/// # Errors
/// If the log cannot be read, or has no histogram.
pub fn hdr_percentiles_of_log(path: &Path) -> Result<LogDistributions, AnalysisError> {
    let mut tags: BTreeMap<String, Distribution> = BTreeMap::new();
    let log = Hlog::for_each(path, |interval| {
        let distribution = Distribution::from_histogram(&interval.histogram);
        tags.entry(interval.tag).or_default().merge(&distribution);
    })?;
    let problems: Vec<String> = log.problems.iter().map(ToString::to_string).collect();
    if tags.is_empty() {
        let reason = problems.first().cloned();
        return Err(AnalysisError::NoHistogram {
            path: path.to_owned(),
            reason: reason.map_or_default(|reason| format!(" ({reason})")),
        });
    }
    let tag = |(tag, distribution): (String, Distribution)| LogTag {
        tag,
        count: distribution.count(),
        min: distribution.min(),
        max: distribution.max(),
        text: distribution.text(1.0, 0),
    };
    Ok(LogDistributions {
        tags: tags.into_iter().map(tag).collect(),
        problems,
    })
}

/// Returns all tags of the trials.
fn tags<'a>(group: &Group<'a>) -> BTreeSet<&'a str> {
    let tags = group
        .included_runs
        .iter()
        .flat_map(|run| run.latencies.keys());
    tags.map(String::as_str).collect()
}

/// Counts the scheduled operations of a tag in `runs` that have no latency.
fn count_without_latency(runs: &[&Run], tag: &str) -> u64 {
    let op = Op::from(tag.trim_suffix(SERVICE_SUFFIX));
    let missed_in = |run: &&Run| match run.row(&op) {
        Some(row) => missed(row),
        None if op == *ALL => run.total(missed),
        None => 0,
    };
    runs.iter().map(missed_in).fold(0, u64::saturating_add)
}

/// Returns a name of letters, digits, `.`, `_` and `-`, which does not start with `.`.
fn safe_name(name: &str) -> String {
    let mut safe = String::new();
    for c in name.chars().take(MAX_NAME_CHARS) {
        match c {
            'a'..='z' | 'A'..='Z' | '0'..='9' | '_' => safe.push(c),
            '.' if !safe.is_empty() => safe.push(c),
            '×' => safe.push('x'),
            _ if !safe.ends_with('-') => safe.push('-'),
            _ => {}
        }
    }
    if safe.is_empty() {
        "-".to_owned()
    } else {
        safe
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_in_names_are_replaced() {
        assert_eq!(
            safe_name("chat-telegraft ×3, durability none"),
            "chat-telegraft-x3-durability-none"
        );
        assert_eq!(safe_name("../../etc"), "-.-..-etc");
        assert_eq!(safe_name(".hidden"), "-hidden");
        assert_eq!(safe_name(""), "-");
    }

    #[test]
    fn taken_names_get_a_number() {
        let tag = |tag: &str| LogTag {
            tag: tag.to_owned(),
            count: 0,
            min: 0,
            max: 0,
            text: String::new(),
        };
        let mut names = FileNames::default();
        let mut name =
            |log: &str, tag_name: &str| tag(tag_name).file_name(Path::new(log), &mut names);
        assert_eq!(name("a/log.hlog", ""), "log.hgrm");
        assert_eq!(name("b/log.hlog", ""), "log-2.hgrm");
        assert_eq!(name("log-2.hlog", ""), "log-2-2.hgrm");
        assert_eq!(name("a/log.hlog", "x y"), "log.x-y.hgrm");
        assert_eq!(name("a/log.hlog", "X-Y"), "log.X-Y-2.hgrm");
    }
}
