//! Reading of recordings: rows become steps, and names become numbers.

use std::collections::HashMap;
use std::io::Read;

use super::columns::NamedOperation;
use super::date_order::OrderSearch;
use super::error::{FieldError, LineError, ParseError};
use super::hashing::HashingReader;
use super::layout::{ColumnProblem, Layout};
use super::other_format::{OtherFormat, START_BYTES};
use super::row::RowValues;
use super::time::{Clock, OFFSET_ZERO_NS, TICKS, TimeError};
use super::two_clocks::TwoClocks;
use super::unused::UnusedColumns;
use super::{
    MAX_NAME_BYTES, MAX_NAMES, MAX_SEND_BYTES, Meaning, Selection, Trace, Understood, busiest,
    header, spread,
};
use crate::csv_reader::{self, RawRow, truncated};
use crate::workload::bounds::MIN_BODY_BYTES;
use crate::workload::{Kind, NO_ROOM, Step};

/// The name of the room for messages that have none.
const UNNAMED_ROOM: &str = "(no room)";

/// Reads a file of at most `max_lines` operations. Sends without a size get `send_bytes`.
pub(super) fn parse(
    input: impl Read,
    selection: &Selection,
    send_bytes: u32,
    max_lines: u64,
) -> Result<(Trace, Understood), ParseError> {
    let mut input = HashingReader::new(input);
    let mut start = Vec::new();
    let read = input.by_ref().take(START_BYTES).read_to_end(&mut start);
    read.map_err(ParseError::Io)?;
    let refusal = |format: OtherFormat| ParseError::Line(1, format.into());
    if let Some(format) = OtherFormat::of_bytes(&start) {
        return Err(refusal(format));
    }
    let score = header::scorer(&selection.columns);
    let mut reader = csv_reader::open_by(start.as_slice().chain(&mut input), &score)?;
    let (header_line, names) = reader.header();
    let layout =
        Layout::find(names, &selection.columns).map_err(|error| {
            match OtherFormat::of_text(&start) {
                Some(format) => refusal(format),
                None => ParseError::Line(header_line, error.into()),
            }
        })?;
    let superseded_time = layout.superseded_time(&selection.columns);
    let mut rows = ParsedRows {
        superseded_time: superseded_time.map(|(position, name)| (position, truncated(name))),
        two_clocks: None,
        unused: UnusedColumns::new(&layout, &selection.columns),
        interpretation: Understood::new(layout, send_bytes),
        clock: None,
        ticks: None,
        has_nanoseconds: false,
        dates: OrderSearch::new(selection.columns.date_order),
        users: NameNumbers::default(),
        rooms: NameNumbers::default(),
        steps: Vec::new(),
    };
    while let Some((line, row)) = reader.next_row().map_err(ParseError::Io)? {
        let row = row.map_err(LineError::from);
        row.and_then(|row| rows.add(&row, line, max_lines))
            .map_err(|error| ParseError::Line(line, error))?;
    }
    drop(reader);
    rows.check_columns(selection)
        .map_err(|error| ParseError::Line(header_line, error))?;
    rows.finish(selection, input.digest(), header_line)
}

/// The parser's state: the steps and names from the rows read so far.
struct ParsedRows {
    interpretation: Understood,
    /// The position and the name of the column of times, if `offset` replaces it.
    superseded_time: Option<(usize, String)>,
    /// Compares these two columns, once a row has both.
    two_clocks: Option<TwoClocks>,
    unused: Option<UnusedColumns>,
    /// The kind of time in the first row (offset, UTC or local). All other rows must have the same
    /// kind.
    clock: Option<Clock>,
    /// The line and the error of the first time that may be .NET ticks or Unix nanoseconds.
    ticks: Option<(u64, TimeError)>,
    /// Whether some row's time can only be Unix nanoseconds. If so, no other row's time is read as
    /// .NET ticks.
    has_nanoseconds: bool,
    dates: OrderSearch,
    users: NameNumbers,
    rooms: NameNumbers,
    /// The operations, with the times and sizes that the file has.
    steps: Vec<Step>,
}

impl ParsedRows {
    fn add(&mut self, row: &RawRow<'_>, line: u64, max_lines: u64) -> Result<(), LineError> {
        row.check_width()?;
        let interpretation = &mut self.interpretation;
        let layout = &interpretation.layout;
        interpretation.may_be_cut_off = layout.is_recording && row.lacks_line_break();
        let values = RowValues { row, layout };
        if !layout.is_recording && values.has_swallowed_rows() {
            interpretation.swallowed_rows_line.get_or_insert(line);
        }
        let Some(user) = values.name(Meaning::User) else {
            interpretation.without_user.add(line);
            if let Some(date) = values.date() {
                self.dates.add_skipped(date);
            }
            return Ok(());
        };
        if self.steps.len() as u64 == max_lines {
            return Err(LineError::TooManyLines(max_lines));
        }
        let due_ns = values.time_ns(&mut self.clock, &mut self.dates, self.steps.len(), line)?;
        match values.nanoseconds_or_ticks() {
            Some((number, text)) if TICKS.contains(&number) => {
                self.ticks
                    .get_or_insert_with(|| (line, TimeError::Ticks(truncated(&text))));
            }
            Some(_) => self.has_nanoseconds = true,
            None => {}
        }
        let user = self
            .users
            .number(user)
            .map_err(layout.error_in(Meaning::User))?;
        let NamedOperation { kind, latest, .. } = values.operation()?;
        if let Some((column, _)) = self.superseded_time
            && let Some(time_ns) = values.other_time_ns(column)
        {
            let two_clocks = &mut self.two_clocks;
            let two_clocks = two_clocks.get_or_insert_with(|| TwoClocks::new(due_ns, time_ns));
            two_clocks.add(due_ns, time_ns);
        }
        if let Some(unused) = &mut self.unused
            && kind == Kind::Send
        {
            unused.add(row, user);
        }
        let room = match (kind, values.name(Meaning::Room)) {
            (Kind::Inbox | Kind::CreateRoom, _) => Ok(NO_ROOM),
            (_, Some(room)) => self.rooms.number(room),
            (_, None) if layout.is_recording => Err(FieldError::NoRoom),
            (_, None) => {
                interpretation.without_room.add(line);
                self.rooms.number(UNNAMED_ROOM)
            }
        };
        self.steps.push(Step {
            due_ns,
            kind,
            user,
            room: room.map_err(layout.error_in(Meaning::Room))?,
            size: values.size(kind, interpretation.send_bytes)?,
            latest,
        });
        Ok(())
    }

    /// Fails if the values show that another column may have the time, the room or the text.
    fn check_columns(&mut self, selection: &Selection) -> Result<(), LineError> {
        let mut problems = Vec::new();
        if let Some((_, name)) = &self.superseded_time {
            let agree = self.two_clocks.as_ref().and_then(TwoClocks::agree);
            if agree == Some(false) {
                problems.push(ColumnProblem::TwoClocks(name.clone()));
            }
            if agree != Some(true) {
                self.interpretation.unconfirmed_time = Some(name.clone());
            }
        }
        problems.extend(self.unused.iter().flat_map(UnusedColumns::problems));
        if problems.is_empty() || selection.trusts_names {
            return Ok(());
        }
        Err(self.interpretation.layout.error(problems).into())
    }

    /// Sorts the steps, keeps the selected ones, and fits their times and sizes to a run.
    fn finish(
        mut self,
        selection: &Selection,
        hash: u64,
        header_line: u64,
    ) -> Result<(Trace, Understood), ParseError> {
        let mut interpretation = self.interpretation;
        let Some(clock) = self.clock else {
            let error = match interpretation.without_user.count {
                0 => LineError::NoLines,
                _ => LineError::NoUsers,
            };
            return Err(ParseError::Line(header_line, error));
        };
        let layout = &interpretation.layout;
        let ambiguous = |(line, error): (u64, TimeError)| {
            let (meaning, _) = layout.time();
            ParseError::Line(line, layout.error_in(meaning)(error.into()))
        };
        if !self.has_nanoseconds
            && let Some(ticks) = self.ticks
        {
            return Err(ambiguous(ticks));
        }
        interpretation.dates = self
            .dates
            .choose_order(&mut self.steps)
            .map_err(ambiguous)?;
        let mut trace = Trace {
            steps: self.steps,
            users: self.users.names,
            rooms: self.rooms.names,
            raised: 0,
            hash,
        };
        if !trace.steps.is_sorted_by_key(|step| step.due_ns) {
            trace.steps.sort_by_key(|step| step.due_ns);
        }
        interpretation.record_whole_file(&trace, clock);
        if let Some(length) = selection.busiest {
            busiest::keep(&mut trace, length);
            interpretation.record_busiest_window(&trace, length);
        }
        interpretation.record_ties(&trace);
        // Offsets count from the start of their run, which may be before its first operation.
        let start_ns = match (clock, selection.busiest) {
            (Clock::Offset, None) => OFFSET_ZERO_NS.min(trace.steps[0].due_ns),
            _ => trace.steps[0].due_ns,
        };
        if let Some(resolution) = interpretation.spread_over() {
            spread::ties(&mut trace.steps, resolution);
        }
        let min = u32::try_from(MIN_BODY_BYTES).expect("an id is short");
        for step in &mut trace.steps {
            step.due_ns -= start_ns;
            if step.kind == Kind::Send {
                trace.raised += u64::from(step.size < min);
                interpretation.shortened_sends += usize::from(step.size > MAX_SEND_BYTES);
                step.size = step.size.clamp(min, MAX_SEND_BYTES);
            }
        }
        trace.steps.shrink_to_fit();
        Ok((trace, interpretation))
    }
}

/// Names with their numbers, in the order of their first lines.
#[derive(Default)]
struct NameNumbers {
    numbers: HashMap<Box<str>, u32>,
    names: Vec<String>,
}

impl NameNumbers {
    /// Returns the number of a name. A new name gets the next number.
    fn number(&mut self, name: &str) -> Result<u32, FieldError> {
        if let Some(number) = self.numbers.get(name) {
            return Ok(*number);
        }
        if name.len() > MAX_NAME_BYTES {
            return Err(FieldError::LongName(name.len()));
        }
        if self.names.len() == MAX_NAMES {
            return Err(FieldError::TooManyNames);
        }
        let number = u32::try_from(self.names.len()).expect("the bound fits");
        self.names.push(name.to_owned());
        self.numbers.insert(name.into(), number);
        Ok(number)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::workload::trace::TraceError;

    fn parsed(text: &str, max_lines: u64) -> Result<Trace, TraceError> {
        let parsed = parse(text.as_bytes(), &Selection::default(), 128, max_lines);
        let (trace, _) = parsed.map_err(|error| error.in_file(Path::new("chat.csv")))?;
        Ok(trace)
    }

    #[test]
    fn lines_are_bounded() {
        let text = "offset,user,operation,room,size\n0,a,inbox,,\n1,b,inbox,,\n";
        assert_eq!(parsed(text, 2).expect("two lines").steps.len(), 2);
        let error = parsed(text, 1).expect_err("two lines");
        assert_eq!(
            error.to_string(),
            "chat.csv:3: a recording has at most 1 lines"
        );
    }

    #[test]
    fn a_time_may_follow_its_date_without_a_space() {
        let text = "time,user\n2026-03-0112:00,a\n2026/3/1 12:01,a\n";
        assert_eq!(parsed(text, 2).unwrap().steps[1].due_ns, 60_000_000_000);
        assert!(parsed("time,user\n3/25 12.10.45,a\n", 2).is_err());
    }

    #[test]
    fn names_are_bounded() {
        let mut names = NameNumbers::default();
        for number in 0..MAX_NAMES {
            names.number(&format!("user-{number}")).expect("a name");
        }
        assert_eq!(names.number("user-7"), Ok(7));
        let more = names.number("one more").expect_err("too many");
        assert_eq!(more, FieldError::TooManyNames);
    }

    fn warnings(text: &str) -> Vec<String> {
        let read = parse(text.as_bytes(), &Selection::default(), 128, 100);
        let (_, interpretation) = read.expect("it can be read");
        interpretation.warnings()
    }

    #[test]
    fn rows_inside_a_quoted_field_cause_a_warning() {
        let start = "time\tuser\troom\ttext\n1772366401\ta\tr\t\"hello\n";
        assert_eq!(warnings(&format!("{start}second line\"\n")), [""; 0]);
        let found = warnings(&format!("{start}1772366402\tb\tr\tbye\"\n"));
        assert!(found[0].starts_with("a quote in line 2 "), "{found:?}");
    }

    #[test]
    fn a_line_of_numbers_in_a_message_is_no_row() {
        let start = "date,time,user,room,text\n3/30/26,12:00:01,a,r,\"Lottery\n";
        assert_eq!(warnings(&format!("{start}4,8,15,16,23\"\n")), [""; 0]);
        let found = warnings(&format!("{start}3/30/26,12:00:09,b,r,bye\"\n"));
        assert!(found[0].starts_with("a quote in line 2 "), "{found:?}");
    }

    /// Returns a cell of the row with this number.
    type Cell = fn(usize) -> String;

    /// Reads 40 rows with the options of `--columns`.
    fn read_rows(
        header: &str,
        row: impl Fn(usize) -> String,
        columns: &str,
    ) -> Result<Trace, String> {
        let rows: String = (0..40).map(|n| row(n) + "\n").collect();
        let selection = Selection {
            columns: columns.parse().unwrap_or_default(),
            ..Selection::default()
        };
        let read = parse(format!("{header}\n{rows}").as_bytes(), &selection, 128, 100);
        let error_text = |error: ParseError| error.in_file(Path::new("chat.csv")).to_string();
        read.map(|(trace, _)| trace).map_err(error_text)
    }

    /// Returns the time and the user of a row. There are five rows a second, and five users.
    fn time_and_user(n: usize) -> String {
        format!("2026-03-01T12:00:{:02}.{}Z,user{}", n / 5, n % 5 * 2, n % 5)
    }

    #[test]
    fn a_row_with_cells_like_column_names_is_no_header() {
        let row = |n| format!("{},user,sent,message", time_and_user(n));
        let header = "Export of a chat\nCreated,Who,Role,State,Kind";
        let trace = read_rows(header, row, "time=created,user=who").unwrap();
        assert_eq!((trace.steps.len(), trace.users.len()), (40, 5));
        for separator in [",", ";"] {
            let row = |n| row(n).replace(',', separator);
            let error = read_rows(&header.replace(',', separator), row, "").unwrap_err();
            assert!(
                error.ends_with("Created, Who, Role, State, Kind"),
                "{error}"
            );
        }
        let row = |n| format!("{n}.5,user{n},user,message");
        let trace = read_rows("offset,who,role,0", row, "user=who").unwrap();
        assert_eq!(trace.steps.len(), 40);
    }

    #[test]
    fn a_header_may_have_a_date_or_a_number() {
        for separator in [",", ";", "\t"] {
            let row = |n| format!("{},r,hi,", time_and_user(n)).replace(',', separator);
            let read = |header: &str, columns| {
                let read = read_rows(&header.replace(',', separator), row, columns);
                read.map(|trace| trace.steps.len())
            };
            assert_eq!(read("timestamp,user,room,text,2026-03-01", ""), Ok(40));
            assert_eq!(read("sent,user,room,text,1", ""), Ok(40));
            let header = "created_at,user,room,text,1";
            assert_eq!(read(header, "time=created_at"), Ok(40));
            let error = read(header, "").unwrap_err();
            assert!(
                error.ends_with("created_at, user, room, text, 1"),
                "{error}"
            );
        }
    }

    #[test]
    fn an_unused_column_of_texts_needs_a_decision() {
        let texts: [Cell; 3] = [
            |n| format!("good morning {n:02}"),
            |n| format!("早上好{n:02}"),
            |_| "x".repeat(900),
        ];
        for text in texts {
            let row = |n| format!("{},{}", time_and_user(n), text(n));
            let read = |columns| read_rows("time,user,Content", row, columns);
            let error = read("").unwrap_err();
            assert!(error.contains("--columns text=content,"), "{error}");
            let bytes = text(0).len().max(MIN_BODY_BYTES) as u32;
            assert_eq!(read("text=content").unwrap().steps[0].size, bytes);
            assert_eq!(read("text=").unwrap().steps[0].size, 128);
        }
    }

    #[test]
    fn an_unused_column_of_rooms_needs_a_decision() {
        for (name, prefix) in [
            ("place", "team "),
            ("chat_id", ""),
            ("to", "-100200"),
            ("team", ""),
            ("place_id", ""),
        ] {
            let row = |n| format!("{},{prefix}{}", time_and_user(n), n % 7);
            let read = |columns: &str| read_rows(&format!("time,user,{name}"), row, columns);
            let error = read("").unwrap_err();
            assert!(
                error.contains(&format!("--columns room={name},")),
                "{error}"
            );
            assert_eq!(read(&format!("room={name}")).unwrap().rooms.len(), 7);
            assert_eq!(read("room=").unwrap().rooms.len(), 1);
        }
    }

    #[test]
    fn ordinary_unused_columns_need_no_decision() {
        let columns: [(&str, Cell); 20] = [
            ("id", |n| format!("m{n}")),
            ("full name", |n| format!("Ada Number{}", n % 5)),
            ("server", |_| "Our Server".to_owned()),
            ("likes", |n| (n % 3).to_string()),
            ("score", |n| format!("0.{}", n % 3)),
            ("pinned", |n| (n % 3 == 0).to_string()),
            ("Post Type", |n| ["text", "image"][n % 2].to_owned()),
            ("edited", |n| format!("March 2 2026 at 10:{n:02}")),
            ("posted on", |n| format!("2026-03-0{}", 1 + n / 20)),
            ("link", |n| format!("https://chat.example/{}", n % 3)),
            ("reaction", |n| ["thumbs up", "", ""][n % 3].to_owned()),
            ("messageType", |n| ["Default", "Reply"][n % 2].to_owned()),
            ("msgtype", |n| ["m.text", "m.image"][n % 2].to_owned()),
            ("DayOfWeek", |n| ["Monday", "Tuesday"][n / 20].to_owned()),
            ("attachment", |n| {
                ["NA", "NaN", "null", "None", "a.png", "b.png"][n % 6].to_owned()
            }),
            ("amount_paid", |n| (n % 3).to_string()),
            ("reply_to", |n| format!("user{}", n % 3)),
            ("emotion", |n| ["joy", "anger"][n % 2].to_owned()),
            ("media", |n| ["photo", "sticker"][n % 2].to_owned()),
            ("period", |n| ["12-13", "13-14"][n / 20].to_owned()),
        ];
        for (name, cell) in columns {
            let row = |n| format!("{},{}", time_and_user(n), cell(n));
            let read = read_rows(&format!("time,user,{name}"), row, "");
            assert_eq!(read.map(|trace| trace.steps.len()), Ok(40));
        }
    }

    #[test]
    fn offsets_that_contradict_the_times_need_a_decision() {
        let span_ms = |trace: Trace| trace.steps[39].due_ns / 1_000_000;
        let position = |n| format!("{n},{}", time_and_user(n));
        let read = |columns| read_rows("offset,timestamp,user", position, columns).map(span_ms);
        let error = read("").unwrap_err();
        assert!(
            error.contains("time=timestamp or --columns offset=offset"),
            "{error}"
        );
        assert_eq!(read("time=timestamp"), Ok(7_800));
        assert_eq!(read("offset="), Ok(7_800));
        assert_eq!(read("offset=offset"), Ok(39_000));
    }

    #[test]
    fn offsets_beside_rounded_times_are_used() {
        let times: [Cell; 7] = [
            |_| "2026-03-01 00:00:00".to_owned(),
            |_| "2026-03-01T00:00:00+05:30".to_owned(),
            |s| format!("2026-03-0{} 00:00:00", 1 + s / 200),
            |s| format!("2026-03-01 {}:00", 12 + s / 200),
            |s| (1_772_366_400 + s).to_string(),
            |s| format!("3/1/26 12:{:02}", s / 60),
            |s| format!("12:{:02}:{:02}", s / 60, s % 60),
        ];
        for time in times {
            let row = |n: usize| format!("{},{},ada", n as f64 * 7.25, time(n * 29 / 4));
            let trace = read_rows("offset,time,user", row, "").unwrap();
            assert_eq!(trace.steps[39].due_ns, 282_750_000_000);
        }
        for day in ["2026-03-01", "2026-03-01 00:00:00"] {
            let rows = format!("100,{day},a,r,x\n900,{day},a,r,x\n");
            let found = warnings(&format!("offset,date,user,room,text\n{rows}"));
            assert!(found[0].contains("not those in \"date\""), "{found:?}");
        }
    }
}
