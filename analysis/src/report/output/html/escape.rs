//! Escapes text for the HTML page.

use crate::report::document::text::one_line;
use crate::report::document::{MARK, Span, Text};

/// The warning mark as text instead of an emoji; screen readers say "Warning".
pub(super) fn mark() -> String {
    format!(
        "<span class=\"mark\" aria-hidden=\"true\">{MARK}\u{fe0e}</span>\
         <span class=\"unseen\">Warning:</span>"
    )
}

/// Converts text with code and emphasis.
pub(super) fn marked_up(text: &Text) -> String {
    let span = |span: &Span| match span {
        Span::Plain(text) => escaped_line(text),
        Span::Code(text) => format!("<code>{}</code>", escape_with_marks(text)),
        Span::Emphasis(text) => format!("<em>{}</em>", escaped_line(text)),
    };
    text.spans().iter().map(span).collect()
}

/// Escapes one line for an element.
pub(super) fn escaped_line(text: &str) -> String {
    // Keep a number and its percent sign together.
    escape_with_marks(&text.replace(" %", "\u{a0}%"))
}

fn escape_with_marks(text: &str) -> String {
    attribute(text).replace(MARK, &mark())
}

/// Escapes one line for a quoted attribute.
pub(super) fn attribute(text: &str) -> String {
    escape(&one_line(text))
}

/// Escapes lines for an element that keeps white space.
pub(super) fn lines(text: &str) -> String {
    let line = |line: &str| escape(&one_line(&line.replace('\t', "    ")));
    let lines: Vec<String> = text.trim_end().lines().map(line).collect();
    lines.join("\n")
}

fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped += "&amp;",
            '<' => escaped += "&lt;",
            '>' => escaped += "&gt;",
            '"' => escaped += "&quot;",
            '\'' => escaped += "&#39;",
            // These would reverse the order of the following text, up to the end of the paragraph.
            '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}
