//! Finds the markers of a Markdown file.

use std::ops::Range;

use strum::{EnumString, VariantNames};

use super::error::{LineError, Problem};

/// What a marker asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(super) enum MarkerKind {
    Table,
    Figure,
    Findings,
    Value,
}

const OPEN: &str = "<!--";
const CLOSE: &str = "-->";
const END: &str = "/telegraft";
const PREFIX: &str = "telegraft:";
/// Comes before the origin of the results in a marker.
pub(super) const FROM: &str = " from ";
/// Begins an origin that is not a directory.
pub(super) const EXPERIMENT: &str = "experiment ";

/// What a marker asks for, and from which results.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request<'a> {
    pub(super) kind: MarkerKind,
    pub(super) name: &'a str,
    /// A result directory or an experiment; `None` for all results on the command line.
    pub(super) from: Option<&'a str>,
}

impl Request<'_> {
    /// Returns the NAME of a value's `from experiment NAME`.
    pub(super) fn experiment(&self) -> Option<&str> {
        let name = self.from?.strip_prefix(EXPERIMENT);
        name.filter(|_| self.kind == MarkerKind::Value)
    }
}

/// A marker with its end marker.
#[derive(Debug)]
pub(super) struct Marked<'a> {
    /// The line of the first marker, starting at 1.
    pub(super) line: usize,
    pub(super) request: Request<'a>,
    /// The offsets of the old content.
    pub(super) content: Range<usize>,
}

/// An HTML comment in Markdown.
struct Comment<'a> {
    /// The offset of its first byte.
    start: usize,
    whole: &'a str,
    /// The text between `<!--` and `-->`, without white space around it.
    inside: &'a str,
}

impl<'a> Comment<'a> {
    fn end(&self) -> usize {
        self.start + self.whole.len()
    }

    fn is_marker(&self) -> bool {
        self.inside == END || self.inside.starts_with(PREFIX)
    }

    /// Whether the marker lacks its `-->`. Markers fit on one line and do not contain others, so a
    /// later `-->` belongs to another comment.
    fn is_unclosed(&self) -> bool {
        !self.whole.ends_with(CLOSE)
            || self.inside.contains(['\n', '\r'])
            || self.inside.contains(OPEN)
    }

    /// Parses what the marker asks for.
    fn request(&self) -> Result<Request<'a>, Problem> {
        let request = self.inside.trim_prefix(PREFIX);
        let (kind, name) = request
            .split_once(char::is_whitespace)
            .unwrap_or((request, ""));
        let (name, from) = match name.rsplit_once(FROM) {
            Some((name, from)) => (name, Some(from.trim())),
            None => (name, None),
        };
        let kind = kind.parse().map_err(|_| Problem::UnknownKind {
            kind: kind.to_owned(),
            known: MarkerKind::VARIANTS.join(", "),
        })?;
        match name.trim() {
            "" => Err(Problem::NoName {
                marker: self.inside.to_owned(),
            }),
            name => Ok(Request { kind, name, from }),
        }
    }
}

/// Finds the pairs of markers in a file, and their errors.
pub(super) fn parse(source: &str) -> (Vec<Marked<'_>>, Vec<LineError>) {
    let mut parser = Parser {
        source,
        ..Parser::default()
    };
    let mut from = 0;
    while let Some(comment) = next_comment(source, from, parser.open.is_some()) {
        from = comment.end();
        if !comment.is_marker() {
            continue;
        }
        if comment.is_unclosed() {
            parser.error(comment.start, Problem::Unclosed);
            // Other markers may follow before the next `-->`.
            from = comment.start + OPEN.len();
            parser.open = Some(comment);
        } else if comment.inside == END {
            parser.end(&comment);
        } else {
            parser.begin(comment);
        }
    }
    parser.finish()
}

#[derive(Default)]
struct Parser<'a> {
    source: &'a str,
    marked: Vec<Marked<'a>>,
    errors: Vec<LineError>,
    /// The last marker without an end marker so far.
    open: Option<Comment<'a>>,
}

impl<'a> Parser<'a> {
    fn line_of(&self, offset: usize) -> usize {
        self.source[..offset].matches('\n').count() + 1
    }

    fn error(&mut self, offset: usize, problem: Problem) {
        self.errors.push(LineError {
            line: self.line_of(offset),
            problem,
        });
    }

    fn begin(&mut self, comment: Comment<'a>) {
        if let Some(outer) = &self.open
            && !outer.is_unclosed()
        {
            let problem = Problem::Nested {
                marker: comment.inside.to_owned(),
                outer_line: self.line_of(outer.start),
            };
            self.error(comment.start, problem);
        }
        // The next end marker belongs to the inner marker.
        self.open = Some(comment);
    }

    fn end(&mut self, comment: &Comment<'a>) {
        let Some(begin) = self.open.take() else {
            self.error(comment.start, Problem::UnmatchedEnd);
            return;
        };
        if begin.is_unclosed() {
            // This error is already reported.
            return;
        }
        match begin.request() {
            Ok(request) => self.marked.push(Marked {
                line: self.line_of(begin.start),
                request,
                content: begin.end()..comment.start,
            }),
            Err(problem) => self.error(begin.start, problem),
        }
    }

    fn finish(mut self) -> (Vec<Marked<'a>>, Vec<LineError>) {
        if let Some(open) = &self.open
            && !open.is_unclosed()
        {
            let marker = open.inside.to_owned();
            self.error(open.start, Problem::NoEnd { marker });
        }
        (self.marked, self.errors)
    }
}

/// Finds the next comment from the offset `from` on. Outside of a marker's content, comments in
/// fenced code and right after a backtick are skipped.
fn next_comment(source: &str, from: usize, in_content: bool) -> Option<Comment<'_>> {
    let mut from = from;
    loop {
        let start = from + source[from..].find(OPEN)?;
        if !in_content {
            if let Some(end) = end_of_code(source, from, start) {
                from = end;
                continue;
            }
            if source[..start].ends_with('`') {
                from = start + OPEN.len();
                continue;
            }
        }
        let rest = &source[start..];
        let whole = match rest[OPEN.len()..].find(CLOSE) {
            Some(inside_len) => &rest[..OPEN.len() + inside_len + CLOSE.len()],
            None => rest,
        };
        let inside = whole.trim_prefix(OPEN);
        return Some(Comment {
            start,
            whole,
            inside: inside.trim_suffix(CLOSE).trim(),
        });
    }
}

/// If the offset `at` is in a fenced code block, returns the block's end. Looks for fences from
/// `from` on, which must be outside of fenced code. (CommonMark 0.31.2, section 4.5.)
fn end_of_code(source: &str, from: usize, at: usize) -> Option<usize> {
    // A fence is a run of backticks or of tildes.
    let mut open_fence: Option<&str> = None;
    let mut line_start = from;
    for line in source[from..].split_inclusive('\n') {
        if line_start > at && open_fence.is_none() {
            return None;
        }
        let unindented = line.trim_start_matches(' ');
        let indent = line.len() - unindented.len();
        let sign = if unindented.starts_with('~') {
            '~'
        } else {
            '`'
        };
        let rest = unindented.trim_start_matches(sign);
        let fence = &unindented[..unindented.len() - rest.len()];
        // A fence must begin its line, so the rest of a line that began before `from` is not a fence.
        let is_whole_line = line_start == 0 || source[..line_start].ends_with('\n');
        if is_whole_line && indent <= 3 && fence.len() >= 3 {
            match open_fence {
                None if sign == '~' || !rest.contains('`') => open_fence = Some(fence),
                Some(open) if fence.starts_with(open) && rest.trim().is_empty() => {
                    if line_start > at {
                        return Some(line_start + line.len());
                    }
                    open_fence = None;
                }
                _ => {}
            }
        }
        line_start += line.len();
    }
    // An unclosed code block extends to the end of the file.
    open_fence.map(|_| source.len())
}
