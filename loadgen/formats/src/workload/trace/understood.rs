//! Tells the user how a file was read: the text for `--explain`, and the warnings before every
//! replay.

use std::collections::HashMap;
use std::time::Duration;

use jiff::Timestamp;

use super::date_order::DateOrder;
use super::layout::Layout;
use super::time::{Clock, OFFSET_ZERO_NS};
use super::{MAX_SEND_BYTES, Meaning, SetUp, Trace};
use crate::csv_reader::{Cause, truncated};
use crate::workload::bounds::MIN_BODY_BYTES;
use crate::workload::counted;
use crate::workload::units::{duration_text, rounded_duration_text};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

/// How a replayed file was interpreted, for `--explain` and for the warnings before a replay.
#[derive(Debug, Default)]
pub struct Understood {
    pub(super) layout: Layout,
    /// The size of a send for which the file has neither a size nor a text.
    pub(super) send_bytes: u32,
    pub(super) without_user: RowCount,
    pub(super) without_room: RowCount,
    /// The first line with a quoted field that seems to hold further rows.
    pub(super) swallowed_rows_line: Option<u64>,
    /// How the dates were read; none if all times are numbers.
    pub(super) dates: Option<DateOrder>,
    /// The number of sends whose text is longer than a message may be.
    pub(super) shortened_sends: usize,
    /// Whether the file is a recording whose last line has no line break.
    pub(super) may_be_cut_off: bool,
    /// The name of a column of times that `offset` replaces, unless the two were seen to agree.
    pub(super) unconfirmed_time: Option<String>,
    clock: Clock,
    /// The resolution of the times: a minute or a second if all times are whole multiples of it,
    /// and otherwise zero.
    resolution: Duration,
    /// Whether two replayed operations have the same time in the file.
    has_ties: bool,
    /// The length of time that the replayed operations cover; see [`Understood::span`].
    span: Duration,
    /// Warnings about different names that may denote the same user or room.
    lookalike_warnings: Vec<String>,
    /// Sentences on what the file has, and on the part that is replayed.
    contents: Vec<String>,
}

/// Counts the rows that lack a user or a room, and remembers the line of the first.
#[derive(Debug, Default)]
pub(super) struct RowCount {
    pub(super) count: usize,
    first_line: u64,
}

impl RowCount {
    pub(super) fn add(&mut self, line: u64) {
        if self.count == 0 {
            self.first_line = line;
        }
        self.count += 1;
    }

    /// Returns a text like `3 rows without a user, first in line 7`; none without such rows.
    fn describe_missing(&self, what: Meaning) -> Option<String> {
        if self.count == 0 {
            return None;
        }
        let rows = counted(self.count, "row");
        let line = self.first_line;
        Some(format!("{rows} without a {what}, first in line {line}"))
    }
}

impl Understood {
    pub(super) fn new(layout: Layout, send_bytes: u32) -> Self {
        Understood {
            layout,
            send_bytes,
            ..Understood::default()
        }
    }

    /// Records the resolution, span and contents of the whole file. The steps must be sorted, with
    /// their times still on `clock`.
    pub(super) fn record_whole_file(&mut self, trace: &Trace, clock: Clock) {
        self.clock = clock;
        let times = || trace.steps.iter().map(|step| step.due_ns);
        let divides_all = |resolution: &Duration| {
            times().all(|ns| u128::from(ns).is_multiple_of(resolution.as_nanos()))
        };
        // Telegraft's own recordings have exact offsets, even if these are whole seconds.
        if clock != Clock::Offset || !self.layout.is_recording {
            self.resolution = [MINUTE, SECOND]
                .into_iter()
                .find(divides_all)
                .unwrap_or_default();
        }
        let first = trace.steps[0];
        let last = trace.steps[trace.steps.len() - 1];
        self.span = Duration::from_nanos(last.due_ns - first.due_ns) + self.covered_by_a_time();
        if !self.layout.is_recording {
            for (meaning, names) in [(Meaning::User, &trace.users), (Meaning::Room, &trace.rooms)] {
                if let Some(warning) = lookalike_warning(meaning, names) {
                    self.lookalike_warnings.push(warning);
                }
            }
        }
        self.record_contents("The recording", trace);
    }

    /// Records the span and the contents of the busiest window, to which `trace` has been cut.
    pub(super) fn record_busiest_window(&mut self, trace: &Trace, length: Duration) {
        // Round the window up to the resolution: with whole minutes, it has all operations of each
        // minute that it touches.
        let rounded_ns = length
            .as_nanos()
            .checked_next_multiple_of(self.covered_by_a_time().as_nanos());
        let window = rounded_ns.map_or(length, Duration::from_nanos_u128);
        self.span = self.span.min(window);
        let length = duration_text(length);
        let subject = format!("Only its busiest window of {length} is replayed. That");
        self.record_contents(&subject, trace);
    }

    /// Returns the length of time that one time in the file stands for. Seconds from the start are
    /// exact.
    fn covered_by_a_time(&self) -> Duration {
        match self.clock {
            Clock::Offset => Duration::ZERO,
            Clock::Utc | Clock::Local => self.resolution,
        }
    }

    /// Records whether the steps that are replayed have equal times.
    pub(super) fn record_ties(&mut self, trace: &Trace) {
        let mut pairs = trace.steps.windows(2);
        self.has_ties = pairs.any(|pair| pair[0].due_ns == pair[1].due_ns);
    }

    /// Returns `second` or `minute` if the times have that resolution, and operations share one.
    fn tied_unit(&self) -> Option<&'static str> {
        match self.resolution {
            MINUTE if self.has_ties => Some("minute"),
            SECOND if self.has_ties => Some("second"),
            _ => None,
        }
    }

    /// Returns the interval over which operations with the same time are spread, if any are. Times
    /// in the column `offset` stay exact.
    pub fn spread_over(&self) -> Option<Duration> {
        let is_exact = self.layout.position(Meaning::Offset).is_some();
        (self.tied_unit().is_some() && !is_exact).then_some(self.resolution)
    }

    /// Records the state in which the replay begins.
    pub fn record_set_up(&mut self, set_up: Option<&SetUp>) {
        self.contents.push(match set_up {
            Some(set_up) => set_up.describe(),
            None => "It has no set-up file, so its rooms start empty.".to_owned(),
        });
    }

    /// The length of time that the replayed operations cover: the busiest window, or the whole file
    /// if that is shorter. If times are whole minutes, the last one covers its whole minute.
    pub fn span(&self) -> Duration {
        self.span
    }

    fn record_contents(&mut self, subject: &str, trace: &Trace) {
        let operations = counted(trace.steps.len(), "operation");
        let users = counted(trace.users.len(), "user");
        let rooms = counted(trace.rooms.len(), "room");
        let first = trace.steps[0].due_ns;
        let last = trace.steps[trace.steps.len() - 1].due_ns;
        let span = span_text(Duration::from_nanos(last - first));
        let from = self.time_text(first);
        let to = self.time_text(last);
        self.contents.extend([
            format!("{subject} has {operations} of {users} in {rooms}."),
            format!("They span {span}, from {from} to {to}."),
        ]);
    }

    fn time_text(&self, ns: u64) -> String {
        let time = Timestamp::from_nanosecond(ns.into()).expect("times end with 2099");
        match self.clock {
            Clock::Offset => {
                let sign = if ns < OFFSET_ZERO_NS { "-" } else { "" };
                let offset = Duration::from_nanos(ns.abs_diff(OFFSET_ZERO_NS));
                format!("offset {sign}{}", offset.as_secs_f64())
            }
            Clock::Utc => time.strftime("%F %T UTC").to_string(),
            Clock::Local => time.strftime("%F %T").to_string(),
        }
    }

    /// Describes the columns, the contents and the skipped rows of the file that `trace` was read
    /// from.
    pub fn describe(&self, trace: &Trace) -> String {
        let mut lines = vec![format!("Columns: {}.", self.layout.used_columns())];
        if let Some(ignored) = self.layout.ignored_columns() {
            lines.push(format!("Ignored columns: {ignored}."));
        }
        if self.layout.position(Meaning::Operation).is_none() {
            lines.push("Every row is a send.".to_owned());
        }
        if let Some(order) = self.dates
            && order != DateOrder::Ymd
        {
            lines.push(format!("The dates are read as {}.", order.in_words()));
        }
        let skipped = self.without_user.describe_missing(Meaning::User);
        let skipped = skipped.as_deref().unwrap_or("no rows");
        lines.push(format!("Skipped: {skipped}."));
        lines.extend_from_slice(&self.contents);
        if self.spread_over().is_some()
            && let Some(unit) = self.tied_unit()
        {
            lines.push(format!(
                "The times are whole {unit}s, so operations that share one are spread over it."
            ));
        }
        if let Some(median) = super::median_send_bytes(trace) {
            lines.push(format!("The median message has {median} bytes."));
        }
        if trace.raised > 0 {
            let padded = counted(trace.raised as usize, "message");
            lines.push(format!(
                "Padded to {MIN_BODY_BYTES} bytes to fit an id: {padded}."
            ));
        }
        format!("\nRecording\n  {}\n", lines.join("\n  "))
    }

    /// Returns the ways in which the replay may differ from what the user expects.
    pub fn warnings(&self) -> Vec<String> {
        let has = |meaning| self.layout.position(meaning).is_some();
        let mut warnings = Vec::new();
        if !has(Meaning::Room) {
            warnings
                .push(self.missing_column_warning("the room, so there is one room", Meaning::Room));
        } else if let Some(rows) = self.without_room.describe_missing(Meaning::Room) {
            warnings.push(format!("an extra room was added for {rows}"));
        }
        if !has(Meaning::Size) && !has(Meaning::Text) {
            let bytes = self.send_bytes;
            let what = format!("the size or the text, so every message has {bytes} bytes");
            warnings.push(self.missing_column_warning(&what, Meaning::Text));
        }
        if let Some(rows) = self.without_user.describe_missing(Meaning::User) {
            warnings.push(format!("skipped {rows}"));
        }
        if let Some(line) = self.swallowed_rows_line {
            warnings.push(format!(
                "a quote in line {line} makes one field of several lines, and some of them look like rows. They count as \
                 text of that field"
            ));
        }
        if let Some(time) = &self.unconfirmed_time {
            warnings.push(format!(
                "the times are the seconds in the column offset, not those in {time:?}. --columns offset= leaves it out"
            ));
        }
        warnings.extend_from_slice(&self.lookalike_warnings);
        if self.shortened_sends > 0 {
            let shortened_sends = counted(self.shortened_sends, "message");
            warnings.push(format!(
                "shortened {shortened_sends} to the limit of {MAX_SEND_BYTES} bytes"
            ));
        }
        if self.spread_over().is_none()
            && let Some(unit) = self.tied_unit()
        {
            warnings.push(format!(
                "the times are whole {unit}s, so all operations of a {unit} are scheduled at once"
            ));
        }
        if self.may_be_cut_off {
            warnings.push(Cause::NoLineBreak.to_string());
        }
        warnings
    }

    fn missing_column_warning(&self, what: &str, meaning: Meaning) -> String {
        match self.layout.ignored_columns() {
            None => format!("no column has {what}"),
            Some(ignored) => format!(
                "no column has {what}. --columns {meaning}=NAME chooses one of the ignored columns: \
                 {ignored}"
            ),
        }
    }
}

/// Returns a warning about the first two names that differ only in case, accents or punctuation.
fn lookalike_warning(what: Meaning, names: &[String]) -> Option<String> {
    let mut names_by_slug = HashMap::new();
    for name in names {
        let plain = slug::slugify(name);
        if plain.is_empty() {
            continue;
        }
        let same_slug = names_by_slug.insert(plain, name);
        if let Some(earlier) = same_slug {
            let one = truncated(earlier);
            let other = truncated(name);
            return Some(format!(
                "{one:?} and {other:?} look alike, but count as two {what}s"
            ));
        }
    }
    None
}

/// Returns a length of time in a unit that suits it.
fn span_text(span: Duration) -> String {
    let seconds = span.as_secs_f64();
    match span.as_secs() {
        0 => rounded_duration_text(span),
        1..120 => format!("{}s", (seconds * 1e3).round() / 1e3),
        120..7_200 => format!("{:.1} minutes", seconds / 60.0),
        7_200..172_800 => format!("{:.1} hours", seconds / 3_600.0),
        _ => format!("{:.1} days", seconds / 86_400.0),
    }
}
