//! Explains violations in words, with the contradicting lines read again from the history.

use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};

use crate::diagnosis::Mistake;
use crate::limits::MAX_LINE_BYTES;
use crate::line::{Event, Extras, Line, parse_whole_line};
use crate::op::{Completion, EventType, Op};
use crate::store::{Owner, Store};
use crate::typed_index::LineNumber;
use crate::verdict::{Excerpt, Violation};
use crate::violations::Finding;

/// The most fault lines that an excerpt shows in full. More would make the operations hard to find.
const MAX_FAULTS: usize = 3;

/// Begins the line of an explanation that names the usual cause.
pub const USUAL_CAUSE: &str = "The usual cause:";

/// The number of values shown from the beginning and from the end of a page.
const SHOWN_VALUES: usize = 3;

pub(crate) fn explain(
    store: &Store,
    source: &mut (impl Read + Seek),
    found: impl Iterator<Item = (Finding, Option<Mistake>)>,
) -> io::Result<Vec<Violation>> {
    let mut violations = Vec::new();
    for (raw, mistake) in found {
        let mut lines = raw.lines.clone();
        lines.extend(faults_between(store, &raw.lines));
        lines.sort_by_key(|&line| store.clock.rank(line));
        let mut excerpt = Vec::new();
        for line in lines {
            let event = read_line(store, source, line)?;
            excerpt.push(describe(store, line, event));
        }
        let mut text = with_excerpt(&raw.why, &excerpt);
        if let Some(line) = fault_before(store, &raw.lines) {
            let fault = describe(store, line, read_line(store, source, line)?);
            let at = milliseconds(fault.at_ns);
            text += &format!("\n  The preceding fault: at {at} ms, {}", fault.text);
        }
        text += &format!("\n  The rule: {}", raw.rule.sentence());
        if let Some(mistake) = mistake {
            text += &format!("\n  {USUAL_CAUSE} {}", mistake.sentence());
        }
        violations.push(Violation {
            rule: raw.rule.name().to_owned(),
            text,
            lines: raw.lines.iter().map(|&line| line.get() as usize).collect(),
            excerpt,
        });
    }
    Ok(violations)
}

/// Returns the line of the last fault that began before the first of `lines`.
fn fault_before(store: &Store, lines: &[LineNumber]) -> Option<LineNumber> {
    store.faults_begun_before(*lines.first()?).next_back()
}

/// Returns the fault lines between the first and the last of `lines`, which are in order. If there are more than
/// [`MAX_FAULTS`], returns only the last fault, and the last restart or else the first fault.
fn faults_between(store: &Store, lines: &[LineNumber]) -> Vec<LineNumber> {
    let (Some(&first), Some(&last)) = (lines.first(), lines.last()) else {
        return Vec::new();
    };
    let between: Vec<_> = (store.faults.iter())
        .filter(|(line, _)| store.clock.before(first, *line) && store.clock.before(*line, last))
        .collect();
    if between.len() <= MAX_FAULTS {
        return between.iter().map(|(line, _)| *line).collect();
    }
    let begun = || between.iter().filter(|(_, fault)| !fault.is_end());
    let restart = begun().rfind(|(_, fault)| fault.restarts());
    let shown = [restart.or(begun().next()), begun().next_back()];
    let mut shown: Vec<LineNumber> = shown.into_iter().flatten().map(|(line, _)| *line).collect();
    shown.dedup();
    shown
}

/// Reads one line again.
fn read_line(
    store: &Store,
    source: &mut (impl Read + Seek),
    line: LineNumber,
) -> io::Result<(Line, Extras)> {
    let block = store.offsets.partition_point(|&(first, _)| first <= line);
    let (first, offset) = store.offsets[block - 1];
    source.seek(SeekFrom::Start(offset))?;
    let mut reader = BufReader::new(source.by_ref());
    let mut bytes = Vec::new();
    for _ in first.get()..=line.get() {
        bytes.clear();
        let most = MAX_LINE_BYTES as u64 + 1;
        reader.by_ref().take(most).read_until(b'\n', &mut bytes)?;
    }
    if bytes.last() == Some(&b'\n') {
        bytes.pop();
    }
    parse_whole_line(&bytes).map_err(|why| {
        let text = format!("line {} has changed since it was read: {why}", line.get());
        io::Error::new(io::ErrorKind::InvalidData, text)
    })
}

/// Describes the line with this number.
fn describe(store: &Store, number: LineNumber, (line, extras): (Line, Extras)) -> Excerpt {
    let (process, kind, text) = match line.event {
        Event::Invoke { process, op } => {
            let mut text = describe_op(&op);
            if let Owner::Send(send) = store.owner(number)
                && store.sends[send].complete.is_none()
            {
                text.push_str("; no response is recorded");
            }
            (Some(process), EventType::Invoke, text)
        }
        Event::Complete {
            process,
            completion,
            ..
        } => {
            let mut text = describe_completion(&completion);
            match (extras.replica, extras.detail) {
                (0, None) => {}
                (0, Some(detail)) => text += &format!(" ({detail})"),
                (replica, None) => text += &format!(" (replica {replica})"),
                (replica, Some(detail)) => text += &format!(" (replica {replica}: {detail})"),
            }
            (Some(process), completion.event_type(), text)
        }
        Event::Nemesis(fault) => {
            let mut text = fault.f;
            if let Some(replica) = fault.replica {
                text.push_str(&format!(" replica {replica}"));
            }
            if fault.detail.starts_with(&format!("{text}: ")) {
                text = fault.detail;
            } else if !fault.detail.is_empty() {
                text.push_str(": ");
                text.push_str(&fault.detail);
            }
            (None, EventType::Fault, text)
        }
        Event::Member { room, user } => {
            let text = format!("user {user} is a member of room {room}");
            (None, EventType::Ok, text)
        }
        Event::Digest {
            replica,
            log_index,
            value,
        } => {
            let text = format!("replica {replica} has digest {value} at log index {log_index}");
            (None, EventType::Ok, text)
        }
    };
    let start = store.clock.start_ns();
    // The first line has the lowest time.
    let at_ns = i64::try_from(line.time_ns.saturating_sub(start)).unwrap_or(i64::MAX);
    Excerpt {
        line: number.get() as usize,
        at_ns,
        process,
        kind,
        text,
    }
}

fn describe_op(op: &Op) -> String {
    let on = |replica: u64| match replica {
        0 => String::new(),
        replica => format!(" at replica {replica}"),
    };
    match op {
        Op::Send { room, id } => format!("sends {id:?} to room {room}"),
        Op::Read {
            room,
            after,
            limit,
            consistency,
            replica,
            min_index,
        } => {
            let mut text = format!(
                "reads room {room} after {after}, limit {limit}, {consistency}{}",
                on(*replica)
            );
            if *min_index > 0 {
                text.push_str(&format!(", min_index {min_index}"));
            }
            text
        }
        Op::Inbox {
            user,
            after,
            limit,
            consistency,
            replica,
        } => format!(
            "reads the inbox of user {user} from cursor {after}, limit {limit}, {consistency}{}",
            on(*replica)
        ),
    }
}

fn describe_completion(completion: &Completion) -> String {
    match completion {
        Completion::Sent { seq, log_index, .. } => {
            format!("is acknowledged: seq {seq}, log index {log_index}")
        }
        Completion::Read {
            values,
            applied_index,
        } => {
            let values = values.iter().map(|(seq, id)| format!("{seq} {id:?}"));
            format!("gets {} at applied index {applied_index}", list(values))
        }
        Completion::Inbox {
            values,
            applied_index,
            cursor,
        } => {
            let values = values
                .iter()
                .map(|(room, seq, id)| format!("{room}/{seq} {id:?}"));
            format!(
                "gets {} at applied index {applied_index}, cursor {cursor}",
                list(values)
            )
        }
        Completion::Fail => "fails: it had no effect".to_owned(),
        Completion::Unknown => "gives up: outcome unknown".to_owned(),
    }
}

/// Lists the first and the last few values.
fn list(values: impl ExactSizeIterator<Item = String>) -> String {
    let count = values.len();
    if count == 0 {
        return "nothing".to_owned();
    }
    let mut shown: Vec<String> = Vec::new();
    for (at, value) in values.enumerate() {
        if at < SHOWN_VALUES || at + SHOWN_VALUES >= count {
            shown.push(value);
        } else if at == SHOWN_VALUES {
            shown.push(format!("… {} more …", count - 2 * SHOWN_VALUES));
        }
    }
    shown.join(", ")
}

/// Formats the explanation, followed by the excerpt line by line.
fn with_excerpt(why: &str, excerpt: &[Excerpt]) -> String {
    let mut text = why.to_owned();
    let width = |of: &dyn Fn(&Excerpt) -> usize| excerpt.iter().map(of).max().unwrap_or(0);
    let lines = width(&|line| line.line.to_string().len());
    let times = width(&|line| milliseconds(line.at_ns).len());
    let actors = width(&|line| actor(line).len());
    for line in excerpt {
        text.push_str(&format!(
            "\n  line {:>lines$}  {:>times$} ms  {:<actors$}  {}",
            line.line,
            milliseconds(line.at_ns),
            actor(line),
            line.text
        ));
    }
    text
}

fn actor(line: &Excerpt) -> String {
    match (line.process, line.kind) {
        (Some(process), _) => format!("process {process}"),
        (None, EventType::Fault) => "fault".to_owned(),
        (None, _) => "observer".to_owned(),
    }
}

/// Formats nanoseconds as milliseconds.
pub(crate) fn milliseconds(ns: i64) -> String {
    format!("{}.{:03}", ns / 1_000_000, ns % 1_000_000 / 1000)
}
