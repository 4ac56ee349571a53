//! Latency histograms in files of the HdrHistogram log format, version 1.3.
//!
//! This program writes latencies in microseconds, and interval starts relative to the `StartTime`.
//! `hdrhistogram` writes the intervals. Reading is done here, because its reader stops at the first
//! bad line, gives no reason, needs a line break after the last line, and rounds times.

mod line;
mod read;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hdrhistogram::Histogram;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{
    IntervalLogWriterBuilder, IntervalLogWriterError, Tag,
};

use super::directory::sync_directory;
use super::error::{Problem, ResultsError};
use super::table::is_plain_name;
use super::utc;

/// The longest latency that [`latency_histogram`] records, in microseconds: one hour. Every
/// time-out is far shorter, and so is the wait for a connection in any sensible open loop. Longer
/// latencies count as one hour.
pub const MAX_LATENCY_US: u64 = 3_600 * 1_000_000;

/// Significant digits of a latency: errors stay below 0.1 %, which is less than the difference
/// between two runs.
const SIGNIFICANT_DIGITS: u8 = 3;

/// The tag suffix for service times, which are measured from sending, not from the scheduled time.
pub const SERVICE_SUFFIX: &str = "-service";

/// The version of the log format.
const VERSION: &str = "1.3";

const LEGEND: &str =
    r#""StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram""#;

/// Returns an empty histogram for latencies in microseconds. Record them with `saturating_record`.
pub fn latency_histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, MAX_LATENCY_US, SIGNIFICANT_DIGITS)
        .expect("the bounds are in order")
}

/// Writes a histogram log line by line. [`HlogWriter::finish`] syncs it.
#[derive(Debug)]
pub struct HlogWriter {
    path: PathBuf,
    file: BufWriter<File>,
}

impl HlogWriter {
    /// Creates a file and writes its header.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn create(path: &Path, started_at: SystemTime) -> Result<Self, ResultsError> {
        let file = File::create(path).map_err(ResultsError::io("make", path))?;
        let mut writer = HlogWriter {
            path: path.to_owned(),
            file: BufWriter::new(file),
        };
        let since_epoch = started_at.duration_since(UNIX_EPOCH).unwrap_or_default();
        let seconds = since_epoch.as_secs();
        let millis = since_epoch.subsec_millis();
        let at = utc::rfc3339(started_at);
        let written = write!(
            writer.file,
            "#[Latencies in microseconds]\n\
             #[Histogram log format version {VERSION}]\n\
             #[StartTime: {seconds}.{millis:03} (seconds since epoch), {at}]\n\
             {LEGEND}\n"
        );
        written.map_err(ResultsError::io("write", path))?;
        Ok(writer)
    }

    /// Writes the histogram of the interval that starts `start` after the file's start.
    /// `tag` is the operation, with [`SERVICE_SUFFIX`] for service times.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(
        &mut self,
        tag: &str,
        start: Duration,
        length: Duration,
        histogram: &Histogram<u64>,
    ) -> Result<(), ResultsError> {
        if !is_plain_name(tag) {
            return Err(ResultsError::Name(tag.to_owned()));
        }
        // Pass whole milliseconds, because the library would round a finer time instead of
        // truncating it.
        let [start, length] = [start, length].map(whole_millis);
        IntervalLogWriterBuilder::new()
            .begin_log_with(&mut self.file, &mut V2DeflateSerializer::new())
            .map_err(IntervalLogWriterError::from)
            .and_then(|mut log| log.write_histogram(histogram, start, length, Tag::new(tag)))
            .map_err(|error| match error {
                IntervalLogWriterError::IoError(error) => error,
                error => io::Error::other(error),
            })
            .map_err(ResultsError::io("write", &self.path))
    }

    /// Writes what is buffered and syncs the file.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn finish(mut self) -> Result<(), ResultsError> {
        self.file
            .flush()
            .and_then(|()| self.file.get_ref().sync_all())
            .map_err(ResultsError::io("write", &self.path))?;
        if let Some(directory) = self.path.parent() {
            sync_directory(directory)?;
        }
        Ok(())
    }
}

fn whole_millis(duration: Duration) -> Duration {
    duration - Duration::from_nanos(u64::from(duration.subsec_nanos() % 1_000_000))
}

/// A histogram log.
#[derive(Clone, Debug)]
pub struct Hlog {
    /// When the log started, since the epoch: its `StartTime`, or the start of its first interval.
    /// None if the file has no time since the epoch.
    pub start: Option<Duration>,
    /// The histograms of the good lines, in order.
    pub intervals: Vec<HlogInterval>,
    /// The lines that were left out.
    pub problems: Vec<Problem>,
}

/// A histogram log without its histograms.
#[derive(Clone, Debug)]
pub struct HlogRest {
    /// See [`Hlog::start`].
    pub start: Option<Duration>,
    /// The lines that were left out.
    pub problems: Vec<Problem>,
}

/// The histogram of one interval.
#[derive(Clone, Debug)]
pub struct HlogInterval {
    /// The operation, with [`SERVICE_SUFFIX`] for service times; empty if the line has no tag.
    pub tag: String,
    /// The interval's start, since the file's start. In a file without a start, since the first
    /// interval.
    pub start: Duration,
    /// The interval's length.
    pub length: Duration,
    /// The recorded values. In Telegraft's own files, they are latencies in microseconds.
    pub histogram: Histogram<u64>,
}

impl Hlog {
    /// Returns the sum of all histograms with a tag; none if there is no such tag.
    pub fn merged(&self, tag: &str) -> Option<Histogram<u64>> {
        let mut tagged = self.intervals.iter().filter(|interval| interval.tag == tag);
        let mut sum = tagged.next()?.histogram.clone();
        for interval in tagged {
            add(&mut sum, &interval.histogram);
        }
        Some(sum)
    }
}

/// Adds `more` to `sum`. Their bounds may differ.
pub fn add(sum: &mut Histogram<u64>, more: &Histogram<u64>) {
    sum.auto(true);
    sum.add(more)
        .expect("a histogram that resizes takes every value");
}
