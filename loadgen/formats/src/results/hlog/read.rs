//! Reading histogram logs of this program and of other tools.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::time::Duration;

use crate::encoding::decoder;
use base64::engine::general_purpose::STANDARD;
use base64::{DecodeError, Engine as _};
use hdrhistogram::Histogram;
use hdrhistogram::serialization::{DeserializeError, Deserializer};

use super::line::{HlogLineError, Interval, Line};
use super::{Hlog, HlogInterval, HlogRest, VERSION};
use crate::csv_reader::Cause;
use crate::results::error::{Problem, Reason, ResultsError};

/// A year in nanoseconds. A timestamp more than a year before the `StartTime` is taken as relative
/// to the `StartTime`.
const YEAR_NS: i128 = 365 * 24 * 3600 * 1_000_000_000;

/// The most memory for one histogram's counts, in bytes. It suffices for an hour in nanoseconds at
/// five significant digits. Without a limit, a line of 60 bytes could demand more.
const MAX_COUNTS_BYTES: usize = 32 << 20;

/// The bits of a histogram's cookie, its first four bytes, that hold the size of a word. This and
/// the cookies below are those of `AbstractHistogram` in the Java library.
const WORD_SIZE_MASK: u32 = 0xf0;

/// Why a line is left out.
#[derive(Debug, thiserror::Error)]
enum SkipReason {
    /// The line cannot be parsed.
    #[error(transparent)]
    Line(#[from] HlogLineError),
    /// The file ends within the line.
    #[error("{}", Cause::HalfWritten)]
    HalfWritten,
    /// The file already has a different `StartTime` or `BaseTime`; the field says which.
    #[error("a second {0} is ignored")]
    ConflictingTime(&'static str),
    /// A `StartTime` or `BaseTime` comes after the first interval.
    #[error("a {0} after the first interval is ignored")]
    LateTime(&'static str),
    /// The timestamp is too late.
    #[error("its timestamp is centuries after the file's start")]
    Timestamp,
    /// The histogram is not base64.
    #[error("the histogram is not base64: {0}")]
    Base64(#[from] DecodeError),
    /// The histogram has an encoding of other tools that is not supported.
    #[error("the histogram is encoded as {0}: only V2 with whole numbers can be read")]
    Encoding(&'static str),
    /// The histogram is damaged.
    #[error("the histogram cannot be decoded: {0}")]
    Histogram(DeserializeError),
    /// The histogram needs this many bytes of memory.
    #[error(
        "the histogram needs {} MiB of counts, and {} MiB is the limit",
        .0 >> 20,
        MAX_COUNTS_BYTES >> 20
    )]
    TooLarge(usize),
}

impl Hlog {
    /// Reads a whole file. Bad lines and a half-written last line are left out and listed in
    /// [`problems`](Hlog::problems). A last line without a line break is kept if its histogram is
    /// whole.
    ///
    /// Timestamps mean what they mean to the Java library's `HistogramLogReader`: they count from
    /// the `BaseTime`. Without one, they count from the `StartTime` if the first timestamp is more
    /// than a year before it, and otherwise from the epoch. Without a `StartTime`, the file starts
    /// with its first interval. An interval before the file's start is moved to the start. Only the
    /// first `StartTime` and the first `BaseTime` count, and only before the first interval; others
    /// are problems.
    ///
    /// # Errors
    /// The file cannot be read, or has a later format version.
    pub fn read(path: &Path) -> Result<Self, ResultsError> {
        Hlog::read_named(path, &path.display().to_string())
    }

    /// Like [`Hlog::read`], but problems and errors call the file `name`.
    pub(in crate::results) fn read_named(path: &Path, name: &str) -> Result<Self, ResultsError> {
        let mut intervals = Vec::new();
        let rest = Hlog::for_each_named(path, name, |interval| intervals.push(interval))?;
        Ok(Hlog {
            start: rest.start,
            intervals,
            problems: rest.problems,
        })
    }

    /// Reads a file like [`Hlog::read`], but passes each histogram to `each` as soon as it is
    /// decoded. Only one histogram is in memory at a time: those of an hour's seconds need
    /// gigabytes.
    ///
    /// # Errors
    /// Like [`Hlog::read`]. `each` may have been called before the error.
    pub fn for_each(path: &Path, each: impl FnMut(HlogInterval)) -> Result<HlogRest, ResultsError> {
        Hlog::for_each_named(path, &path.display().to_string(), each)
    }

    /// Like [`Hlog::for_each`], but problems and errors call the file `name`.
    pub(in crate::results) fn for_each_named(
        path: &Path,
        name: &str,
        mut each: impl FnMut(HlogInterval),
    ) -> Result<HlogRest, ResultsError> {
        let mut text = Vec::new();
        let read = File::open(path).and_then(|file| decoder(file).read_to_end(&mut text));
        read.map_err(|error| ResultsError::reading(name, path, error))?;
        let mut times = CommentTimes::default();
        let mut problems = Vec::new();
        for (number, line) in (1..).zip(text.split_inclusive(|byte| *byte == b'\n')) {
            let has_line_break = line.ends_with(b"\n");
            // Only a comment can have bytes that are not UTF-8, so replacing them loses no data.
            let line = String::from_utf8_lossy(line);
            let outcome = match Line::parse(&line) {
                Ok(Line::Interval(interval)) => times.interval(&interval).map(&mut each),
                // Without a final line break, only a histogram can be verified as complete. Any
                // other line may be cut off.
                _ if !has_line_break => Err(SkipReason::HalfWritten),
                Ok(Line::Version(version)) if !is_supported_version(version) => {
                    return Err(ResultsError::unreadable(
                        name,
                        Some(number),
                        format!(
                            "log format {version} is unknown: versions up to {VERSION} are known"
                        ),
                    ));
                }
                Ok(Line::Ignored | Line::Version(_)) => Ok(()),
                Ok(Line::StartTime(at)) => {
                    set_time(&mut times.start, times.origin, at, "StartTime")
                }
                Ok(Line::BaseTime(at)) => set_time(&mut times.base, times.origin, at, "BaseTime"),
                Err(error) => Err(error.into()),
            };
            if let Err(error) = outcome {
                let reason = if has_line_break {
                    Reason::Other(error.to_string())
                } else {
                    Reason::HalfWrittenLine
                };
                problems.push(Problem::new(name, Some(number), reason));
            }
        }
        Ok(HlogRest {
            start: times.start_of_file(),
            problems,
        })
    }
}

/// Whether a version like `1.3` or `1.01` is [`VERSION`] or an earlier one.
fn is_supported_version(version: &str) -> bool {
    let major_and_minor = |version: &str| {
        let (major, minor) = version.split_once('.')?;
        Some((major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?))
    };
    let version = major_and_minor(version);
    version.is_some_and(|(major, _)| major == 1) && version <= major_and_minor(VERSION)
}

/// The times in a file's comments, in nanoseconds since the epoch.
#[derive(Debug, Default)]
struct CommentTimes {
    start: Option<i128>,
    base: Option<i128>,
    /// The origin of all intervals' timestamps, which is fixed when the first interval is read.
    origin: Option<Origin>,
}

/// The reference times of a file's timestamps, in nanoseconds since the epoch.
#[derive(Clone, Copy, Debug)]
struct Origin {
    /// The time that the timestamps are relative to.
    base: i128,
    /// The file starts at this time.
    start: i128,
}

/// Sets the time of the comment `name`, unless it has another value or comes too late.
fn set_time(
    time: &mut Option<i128>,
    origin: Option<Origin>,
    at: i128,
    name: &'static str,
) -> Result<(), SkipReason> {
    if time.is_some_and(|known| known != at) {
        return Err(SkipReason::ConflictingTime(name));
    }
    if time.is_none() && origin.is_some() {
        return Err(SkipReason::LateTime(name));
    }
    *time = Some(at);
    Ok(())
}

impl CommentTimes {
    /// Decodes a line's histogram and computes when its interval started.
    fn interval(&mut self, line: &Interval<'_>) -> Result<HlogInterval, SkipReason> {
        // A line with a bad histogram sets the origin too: the other intervals must not move.
        let origin = self
            .origin
            .unwrap_or_else(|| self.infer_origin(line.timestamp));
        self.origin = Some(origin);
        let since_start = (line.timestamp + origin.base - origin.start).max(0);
        Ok(HlogInterval {
            tag: line.tag.to_owned(),
            start: duration(since_start).ok_or(SkipReason::Timestamp)?,
            length: Duration::from_nanos(line.length),
            histogram: decode(line.histogram)?,
        })
    }

    /// Chooses the reference times by the rules that [`Hlog::read`] describes.
    fn infer_origin(&self, first_timestamp: i128) -> Origin {
        let base = match (self.base, self.start) {
            (Some(base), _) => base,
            (None, Some(start)) if first_timestamp < start - YEAR_NS => start,
            (None, _) => 0,
        };
        Origin {
            base,
            start: self.start.unwrap_or(base + first_timestamp),
        }
    }

    /// When the file started, since the epoch. None if its timestamps do not count from the epoch.
    fn start_of_file(&self) -> Option<Duration> {
        if let Some(start) = self.start {
            return duration(start);
        }
        let first_interval = self.origin?.start;
        let is_since_epoch = self.base.is_some() || first_interval > YEAR_NS;
        if is_since_epoch {
            duration(first_interval)
        } else {
            None
        }
    }
}

fn duration(nanos: i128) -> Option<Duration> {
    u64::try_from(nanos).ok().map(Duration::from_nanos)
}

fn decode(encoded: &str) -> Result<Histogram<u64>, SkipReason> {
    let bytes = STANDARD.decode(encoded)?;
    let read = Deserializer::new().deserialize(&mut bytes.as_slice());
    let histogram: Histogram<u64> =
        read.map_err(|error| match (&error, unsupported_encoding(&bytes)) {
            (DeserializeError::InvalidCookie, Some(name)) => SkipReason::Encoding(name),
            _ => SkipReason::Histogram(error),
        })?;
    let counts_bytes = histogram.distinct_values().saturating_mul(size_of::<u64>());
    if counts_bytes > MAX_COUNTS_BYTES {
        Err(SkipReason::TooLarge(counts_bytes))
    } else {
        Ok(histogram)
    }
}

/// Returns the name of an encoding that other tools write and `hdrhistogram` does not read.
fn unsupported_encoding(bytes: &[u8]) -> Option<&'static str> {
    let cookie = u32::from_be_bytes(*bytes.first_chunk()?);
    // These two cookies mark the Java library's `DoubleHistogram`.
    if matches!(cookie, 0x0c72_124e | 0x0c72_124f) {
        return Some("floating-point numbers");
    }
    match cookie & !WORD_SIZE_MASK {
        0x1c84_9308 | 0x1c84_9309 => Some("V0"),
        0x1c84_9301 | 0x1c84_9302 => Some("V1"),
        _ => None,
    }
}
