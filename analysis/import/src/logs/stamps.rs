//! Decides whether a log has the start or the end of each request.

use std::slice::from_ref;

use telegraft_formats::csv_reader::number::real;
use telegraft_formats::workload::trace::start_times::StartTimes;

use crate::columns::column::Column;
use crate::error::Refusal;
use crate::line::Line;
use crate::logs::grouping::MAX_LATENCIES;
use crate::logs::k6;
use crate::logs::span::SECOND_NS;
use crate::logs::survey::Survey;
use crate::names::choices::Choices;
use crate::names::words::list_contains;
use crate::text::files::Source;
use crate::text::passes;
use crate::text::rows::{Row, Rows, Skipped};

/// Words that say only that a column has times.
const TIME_WORDS: &str = "t ts time timestamp stamp date datetime at unix epoch utc";

/// One of these must be the whole name besides its time words, because `front_end_ts` is no end.
const ENDS: &str = "end ended endtime finish finished completed";

const STARTS: &str = "start started starttime begin began send sent scheduled";

/// k6 stamps these metrics when a WebSocket begins to connect. It stamps its other durations when
/// they end, except for [`K6_SESSION_DURATION`].
const K6_CONNECTION_STARTS: [&str; 2] = ["ws_connecting", "ws_sessions"];

/// The module `k6/ws` stamps this metric at the start of a session, and `k6/websockets` at its end.
const K6_SESSION_DURATION: &str = "ws_session_duration";

/// Times with a fraction of a second have at least this resolution.
const MILLISECOND_NS: u64 = SECOND_NS / 1000;

/// The moment of a request that a log records.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Stamp {
    Start,
    End,
    /// The log does not say. Its times are read as starts.
    Unstated,
    /// k6 may have stamped the sessions at either end. Their times are read as starts.
    Ambiguous,
}

impl Stamp {
    /// Whether the times may also be ends, although they are read as starts.
    pub(crate) fn is_assumed(self) -> bool {
        matches!(self, Stamp::Unstated | Stamp::Ambiguous)
    }
}

/// Returns the stamp of the column at `time`. Each column holds only its distinct values, from the
/// survey.
pub(crate) fn find(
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
    let Some(layout) = k6::Layout::find(columns).filter(|layout| layout.time == Some(time)) else {
        return Ok(Stamp::Unstated);
    };
    match &columns[layout.metric].texts[..] {
        [name] if K6_CONNECTION_STARTS.contains(&name.as_str()) => Ok(Stamp::Start),
        [name] if name == K6_SESSION_DURATION => {
            let mut stamp = Stamp::Start;
            for source in sources {
                match Sessions::read(source, survey, &layout, time)?.stamp() {
                    Stamp::End => return Ok(Stamp::End),
                    Stamp::Ambiguous => stamp = Stamp::Ambiguous,
                    Stamp::Start | Stamp::Unstated => {}
                }
            }
            Ok(stamp)
        }
        _ => Ok(Stamp::End),
    }
}

/// The WebSocket sessions in one file of k6. Each list is sorted.
struct Sessions {
    /// The start of each handshake. A session that was still open at the stop has only this row.
    handshakes_ns: Vec<u64>,
    /// The time of each session that has a duration.
    stamps_ns: Vec<u64>,
    /// The starts of these sessions, if their times are ends.
    implied_starts_ns: Vec<u64>,
}

impl Sessions {
    fn read(
        source: &Source<'_>,
        survey: &Survey,
        layout: &k6::Layout,
        time: usize,
    ) -> Result<Sessions, Refusal> {
        let mut reader = StartTimes::default();
        let mut handshakes_by_metric = K6_CONNECTION_STARTS.map(|_| Vec::new());
        let mut stamps_ns = Vec::new();
        let mut implied_starts_ns = Vec::new();
        let mut add = |row: &Row<'_>, _: &Line| {
            let metric = row.cell(layout.metric);
            let times = match K6_CONNECTION_STARTS.iter().position(|name| *name == metric) {
                Some(nth) => &mut handshakes_by_metric[nth],
                None if metric == K6_SESSION_DURATION => &mut stamps_ns,
                None => return Ok(()),
            };
            // The grouping reports a bad time or duration.
            let Ok(time_ns) = reader.read(row.cell(time)) else {
                return Ok(());
            };
            if times.len() == MAX_LATENCIES {
                return Err(Refusal::TooManyLatencies(MAX_LATENCIES));
            }
            times.push(time_ns);
            // k6 writes no separator of thousands, so a comma is a spreadsheet's decimal mark.
            if metric == K6_SESSION_DURATION
                && let Ok(duration_ms) = real(&row.cell(layout.value).replace(',', "."), Some('.'))
            {
                implied_starts_ns.push(time_ns.saturating_sub((duration_ms * 1e6) as u64));
            }
            Ok(())
        };
        source.announce_passes(1);
        let skip = |source: &Source<'_>| survey.cells.skipped.skip_again(source);
        let stage = |rows: &mut Rows<'_>, (): &mut ()| rows.visit(&mut add);
        let skipped = &mut Skipped::default();
        passes::read(from_ref(source), skip, skipped, vec![Box::new(stage)])?;
        // Each handshake has a row of both metrics, unless the user has removed one of them.
        let handshakes = handshakes_by_metric.into_iter().max_by_key(Vec::len);
        let mut handshakes_ns = handshakes.unwrap_or_default();
        for times in [&mut handshakes_ns, &mut stamps_ns, &mut implied_starts_ns] {
            times.sort_unstable();
        }
        Ok(Sessions {
            handshakes_ns,
            stamps_ns,
            implied_starts_ns,
        })
    }

    /// Tests both readings. Under the right one, each session begins at a handshake of its own.
    fn stamp(&self) -> Stamp {
        let Some(&first_ns) = self.handshakes_ns.first() else {
            return Stamp::Ambiguous;
        };
        if self.stamps_ns.last() > self.handshakes_ns.last() {
            return Stamp::End;
        }
        let starts_fit = self.have_own_handshakes(&self.stamps_ns, 0);
        let has_whole_seconds = self
            .stamps_ns
            .iter()
            .all(|time| time.is_multiple_of(SECOND_NS));
        // k6 begins to time a session a little before it stamps the handshake. So the tolerance is
        // tight only where it must tell two possible readings apart.
        let tolerance_ns = if starts_fit && !has_whole_seconds {
            MILLISECOND_NS
        } else {
            SECOND_NS
        };
        let ends_fit = self.have_own_handshakes(&self.implied_starts_ns, tolerance_ns);
        let count_first = |times: &[u64]| times.partition_point(|time| *time <= first_ns);
        match (starts_fit, ends_fit) {
            (false, true) => Stamp::End,
            (true, false) => Stamp::Start,
            // Both fit if each user opens a session as soon as the previous one ends. But with
            // starts, some of the very first sessions would never have ended.
            (true, true) if count_first(&self.stamps_ns) < count_first(&self.handshakes_ns) => {
                Stamp::End
            }
            _ => Stamp::Ambiguous,
        }
    }

    /// Whether each of the sorted times has a different handshake within the tolerance.
    fn have_own_handshakes(&self, times_ns: &[u64], tolerance_ns: u64) -> bool {
        let mut unused = self.handshakes_ns.iter();
        times_ns.iter().all(|time| {
            let earliest = unused.find(|start| **start >= time.saturating_sub(tolerance_ns));
            earliest.is_some_and(|start| start.abs_diff(*time) <= tolerance_ns)
        })
    }
}
