//! Refreshes the text of a write-up.

use super::error::{LineError, Problem};
use super::markers::{Request, Segment, parse_segments};

/// Returns `source` with new contents of all markers. `content` finds what a marker asks for.
///
/// # Errors
/// All errors in its markers, by line.
pub(super) fn refresh(
    source: &str,
    mut content: impl FnMut(Request<'_>) -> Result<String, Problem>,
) -> Result<String, Vec<LineError>> {
    let (segments, mut errors) = parse_segments(source);
    let mut text = String::new();
    for segment in segments {
        match segment {
            Segment::Text(unchanged) => text.push_str(unchanged),
            Segment::Marked(marked) => match content(marked.request) {
                Ok(content) => marked.write(&content, &mut text),
                Err(problem) => errors.push(LineError {
                    line: marked.line,
                    problem,
                }),
            },
        }
    }
    errors.sort_by_key(|error| error.line);
    if errors.is_empty() {
        Ok(text)
    } else {
        Err(errors)
    }
}

#[cfg(test)]
mod tests;
