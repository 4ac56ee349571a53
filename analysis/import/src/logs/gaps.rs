//! Decides which time of a file belongs to a configuration.
//!
//! In a gap, none of the configuration's requests is in flight. The log *explains* a gap that lies
//! between two trials, or in which requests of another thread count start.
//!
//! | the gap is | explained | not explained |
//! |---|---|---|
//! | long | left out | ambiguous |
//! | short | ambiguous | counted |
//!
//! ⚠ An ambiguous gap is counted too. It may be think time or an outage, so leaving it out could
//! overstate the throughput.

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use crate::logs::span::{self, SECOND_NS, Span};
use crate::logs::timeline::{FileTimes, Pause, extend};

/// A long gap lasts at least this long.
const MIN_LONG_GAP_NS: u64 = SECOND_NS;

/// A long gap also lasts this many mean intervals between starts. With Poisson arrivals, 2 in a
/// billion intervals do.
const MIN_LONG_GAP_INTERVALS: u64 = 20;

/// Trials that are shorter on average may be bursts.
const MIN_TRIAL_NS: u64 = SECOND_NS;

/// The span of fewer requests is over 5 % too short, because it lacks the last interval.
pub const MIN_REQUESTS: usize = 20;

/// When the requests of each of JMeter's thread counts start in one file.
#[derive(Default)]
pub(crate) struct ThreadSteps<'l> {
    /// The thread count of each row. Empty unless it splits the log.
    threads: &'l [String],
    /// The first start of each slot, with its row, in order of time.
    starts: Vec<(u64, usize)>,
}

/// The time of a configuration in one file.
pub(crate) struct OwnTime {
    pub(crate) requests: usize,
    /// The time by which the successes are divided.
    pub(crate) counted: Vec<Span>,
    /// The counted time without the ambiguous gaps.
    pub(crate) certain: Vec<Span>,
    /// The first pause of the whole file within the span, unless it is between trials.
    pub(crate) pause: Option<Pause>,
}

/// The requests of a configuration in one file.
pub(crate) struct Configuration<'l> {
    pub(crate) file: &'l FileTimes,
    pub(crate) steps: &'l ThreadSteps<'l>,
    pub(crate) rows: &'l [usize],
    /// Whether the user, or the name `trial`, says that the trials are no bursts of one run.
    pub(crate) has_stated_trials: bool,
}

impl<'l> ThreadSteps<'l> {
    pub(crate) fn new(file: &FileTimes, threads: &'l [String]) -> Self {
        let mut starts = Vec::new();
        for (row, slots) in file.slots.iter().enumerate() {
            starts.extend(slots.iter().map(|slot| (slot.start_ns, row)));
        }
        starts.sort_unstable();
        ThreadSteps { threads, starts }
    }

    /// Whether a request with another thread count than that of `row` starts in a gap.
    fn explain(&self, gap: Span, row: usize) -> bool {
        let earlier = self.starts.partition_point(|(ns, _)| *ns < gap.start_ns);
        self.starts[earlier..]
            .iter()
            .take_while(|(ns, _)| *ns < gap.end_ns)
            .any(|(_, other)| self.threads[*other] != self.threads[row])
    }
}

impl Configuration<'_> {
    /// Returns `None` if the file has none of the requests.
    pub(crate) fn own_time(&self) -> Option<OwnTime> {
        let slots = self.rows.iter().filter_map(|row| self.file.slots.get(*row));
        let busy = span::union(slots.flatten().copied().collect());
        let whole = busy.first()?.hull(*busy.last()?);
        let counts = self
            .rows
            .iter()
            .filter_map(|row| self.file.requests.get(*row));
        let requests: usize = counts.sum();

        let trials = self.trial_spans();
        let trial_count = trials.len();
        let in_trials = span::union(trials);
        // Trials with few requests may be a counter of requests, and brief ones a counter of bursts.
        let counts_requests = requests < MIN_REQUESTS * trial_count;
        let are_brief = span::total_ns(&in_trials) < MIN_TRIAL_NS * trial_count as u64;
        let has_real_trials = !counts_requests && (self.has_stated_trials || !are_brief);
        let between_trials = self.gaps(&in_trials);
        let mut other_gaps = self.gaps(&busy);
        other_gaps.retain(|gap| {
            gap.ns() >= MIN_LONG_GAP_NS && !span::covers(&between_trials, gap.end_ns)
        });
        let (mut explained, unexplained): (Vec<Span>, Vec<Span>) = other_gaps
            .into_iter()
            .partition(|gap| self.steps.explain(*gap, self.rows[0]));
        let mut ambiguous = Vec::new();
        let pause = if has_real_trials {
            explained.extend(&between_trials);
            self.first_pause(whole, &between_trials)
        } else {
            // If the column only numbers requests, a short gap is an ordinary inter-arrival time.
            let gaps = between_trials.iter();
            ambiguous.extend(gaps.filter(|gap| !counts_requests || gap.ns() >= MIN_LONG_GAP_NS));
            self.first_pause(whole, &[])
        };

        // The longest comes first, so that a night between two trials hides no shorter gap.
        explained.sort_by_key(|gap| Reverse(gap.ns()));
        let mut counted_ns = whole.ns();
        let mut left_out = Vec::new();
        for gap in explained {
            if is_long(gap, counted_ns, requests) {
                counted_ns -= gap.ns();
                left_out.push(gap);
            } else {
                ambiguous.push(gap);
            }
        }
        let unexplained = unexplained.into_iter();
        ambiguous.extend(unexplained.filter(|gap| is_long(*gap, counted_ns, requests)));
        ambiguous.extend(&left_out);
        Some(OwnTime {
            requests,
            counted: whole.without(left_out),
            certain: whole.without(ambiguous),
            pause,
        })
    }

    fn trial_spans(&self) -> Vec<Span> {
        let mut trials = FxHashMap::default();
        let in_rows = self
            .rows
            .iter()
            .filter_map(|row| self.file.trials.get(*row));
        for &(trial, span) in in_rows.flatten() {
            extend(&mut trials, trial, span);
        }
        trials.into_values().collect()
    }

    /// Returns the gaps between disjoint spans. With rounded times, the request before a gap may
    /// have ended a whole step later.
    fn gaps(&self, spans: &[Span]) -> Vec<Span> {
        let step_ns = self.file.step_s * SECOND_NS;
        spans
            .windows(2)
            .map(|pair| Span {
                start_ns: pair[0].end_ns.saturating_add(step_ns),
                end_ns: pair[1].start_ns,
            })
            .filter(|gap| gap.start_ns < gap.end_ns)
            .collect()
    }

    fn first_pause(&self, whole: Span, between_trials: &[Span]) -> Option<Pause> {
        let pauses = &self.file.pauses;
        let earlier = pauses.partition_point(|pause| pause.span.start_ns < whole.start_ns);
        pauses[earlier..]
            .iter()
            .take_while(|pause| pause.span.end_ns <= whole.end_ns)
            .find(|pause| !span::covers(between_trials, pause.span.end_ns))
            .cloned()
    }
}

fn is_long(gap: Span, counted_ns: u64, requests: usize) -> bool {
    let mean_interval_ns = counted_ns / requests as u64;
    gap.ns() >= MIN_LONG_GAP_NS.max(mean_interval_ns.saturating_mul(MIN_LONG_GAP_INTERVALS))
}
