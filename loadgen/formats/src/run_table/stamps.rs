//! Decides whether a log has the start or the end of each request.

use super::choices::Choices;
use super::column::Column;
use super::error::Refusal;
use super::files::Source;
use super::names::list_contains;
use super::survey::Survey;
use crate::csv_reader::normal_name;
use crate::workload::trace::start_times::StartTimes;

/// Words that say only that a column has times.
const TIME_WORDS: &str = "t ts time timestamp stamp date datetime at unix epoch utc";

/// One of these must be the whole name besides its time words, because `front_end_ts` is no end.
const ENDS: &str = "end ended endtime finish finished completed";

const STARTS: &str = "start started starttime begin began send sent scheduled";

/// The columns by which a log of k6 is recognized.
const K6_TIME: &str = "timestamp";
const K6_METRIC: &str = "metric_name";
const K6_VALUE: &str = "metric_value";

/// k6 stamps these metrics when a WebSocket begins to connect. It stamps its other durations when
/// they end, except for [`K6_SESSION_DURATION`].
const K6_CONNECTION_STARTS: [&str; 2] = ["ws_connecting", "ws_sessions"];

/// The module `k6/ws` stamps this metric at the start of a session, and `k6/websockets` at its end.
const K6_SESSION_DURATION: &str = "ws_session_duration";

/// The moment of a request that a log records.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Stamp {
    Start,
    End,
    /// The log does not say. Its times are read as starts.
    Unstated,
}

/// Returns the stamp of the column at `time`. Each column holds only its distinct values, from the
/// first pass.
pub(super) fn find(
    time: usize,
    columns: &[Column],
    sources: &[Source<'_>],
    survey: &Survey,
    choices: &Choices,
) -> Result<Stamp, Refusal> {
    let words = columns[time].words();
    if list_contains(ENDS, &words.without(&[TIME_WORDS])) {
        return Ok(Stamp::End);
    } else if words.has(STARTS) || choices.is_for_jmeter {
        return Ok(Stamp::Start);
    }
    let Some(metric) = k6_metric_position(time, columns) else {
        return Ok(Stamp::Unstated);
    };
    match &columns[metric].texts[..] {
        [name] if K6_CONNECTION_STARTS.contains(&name.as_str()) => Ok(Stamp::Start),
        [name] if name == K6_SESSION_DURATION => {
            for source in sources {
                if has_session_after_last_start(source, survey, time, metric)? {
                    return Ok(Stamp::End);
                }
            }
            Ok(Stamp::Unstated)
        }
        _ => Ok(Stamp::End),
    }
}

/// Returns `None` unless the times are those of a log of k6.
fn k6_metric_position(time: usize, columns: &[Column]) -> Option<usize> {
    let position = |name: &str| {
        let mut all = columns.iter();
        all.position(|column| normal_name(&column.name) == name)
    };
    position(K6_VALUE)?;
    position(K6_METRIC).filter(|_| position(K6_TIME) == Some(time))
}

/// Whether k6 stamped a session's duration after the last session began. Such a time is no start.
fn has_session_after_last_start(
    source: &Source<'_>,
    survey: &Survey,
    time: usize,
    metric: usize,
) -> Result<bool, Refusal> {
    let mut reader = StartTimes::default();
    let mut last_start_ns = None;
    let mut last_duration_ns = None;
    source.for_each_row_again(&survey.cells.skipped, |row, _| {
        let last_ns = match row.cell(metric) {
            K6_SESSION_DURATION => &mut last_duration_ns,
            name if K6_CONNECTION_STARTS.contains(&name) => &mut last_start_ns,
            _ => return Ok(()),
        };
        // The second pass reports a bad time.
        *last_ns = reader.read(row.cell(time)).ok().max(*last_ns);
        Ok(())
    })?;
    Ok(last_start_ns.is_some() && last_duration_ns > last_start_ns)
}
