//! Refreshes the text of a write-up.

use super::error::{LineError, Problem};
use super::markers::{self, MarkerKind, Request};
use crate::report::output::table::NOTES_COMMENT;

/// Returns `source` with new contents of all markers. `content` finds what a marker asks for.
///
/// # Errors
/// All errors in its markers, by line.
pub(super) fn refresh(
    source: &str,
    mut content: impl FnMut(Request<'_>) -> Result<String, Problem>,
) -> Result<String, Vec<LineError>> {
    let line_break = match source.find('\n') {
        Some(at) if source[..at].ends_with('\r') => "\r\n",
        _ => "\n",
    };
    let (all_marked, mut errors) = markers::parse(source);
    let mut text = String::new();
    let mut copied_until = 0;
    for marked in all_marked {
        text += &source[copied_until..marked.content.start];
        copied_until = marked.content.end;
        match content(marked.request) {
            Ok(content) => text += &between_markers(marked.request.kind, &content, line_break),
            Err(problem) => errors.push(LineError {
                line: marked.line,
                problem,
            }),
        }
    }
    errors.sort_by_key(|error| error.line);
    if errors.is_empty() {
        Ok(text + &source[copied_until..])
    } else {
        Err(errors)
    }
}

/// A value stays on the line of its markers; other content has lines of its own.
fn between_markers(kind: MarkerKind, content: &str, line_break: &str) -> String {
    // A marker in the content would end the content early at the next refresh.
    let without_comments = |text: &str| text.replace("\\<!--", "<!--").replace("<!--", "&lt;!--");
    // A table's own comment stays. No user's text looks like it, because none has a line break.
    let own_comment = format!("\n{NOTES_COMMENT}");
    let parts: Vec<String> = content.split(&own_comment).map(without_comments).collect();
    let content = parts.join(&own_comment);
    if kind == MarkerKind::Value {
        return content.trim().to_owned();
    }
    let lines: Vec<&str> = content.trim_matches('\n').lines().collect();
    let blank_line = line_break.repeat(2);
    format!("{blank_line}{}{blank_line}", lines.join(line_break))
}

#[cfg(test)]
mod tests;
