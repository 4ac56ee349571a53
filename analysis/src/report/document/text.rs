//! Text with code and emphasis, for all output formats.

use super::MARK;
use crate::prose::text_if;

/// The columns of a narrow terminal.
pub(crate) const WIDTH: usize = 80;

/// A line of text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Text {
    spans: Vec<Span>,
    is_marked: bool,
    /// Without it, a table that is handed in prints a note whole, and nothing of a caption.
    short_form: Option<Box<ShortForm>>,
}

/// What becomes of a caption or a note in a table that is handed in. A comment has the whole text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct ShortForm {
    printed: Vec<ShortNote>,
    /// The part that defines columns. A paper has it in its text.
    definitions: Vec<Span>,
}

/// Sentences for one of the three lines below a table that is handed in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ShortNote {
    SetUp(String),
    Trials(String),
    /// A fact that changes what a value means.
    Caveat(String),
}

impl ShortNote {
    /// Takes a description, which is no sentence yet. It may begin with a name, which keeps its case.
    pub(crate) fn set_up(description: &str) -> Self {
        ShortNote::SetUp(text_if(
            !description.is_empty(),
            format!("Set-up: {description}."),
        ))
    }

    pub(crate) fn text(&self) -> &str {
        let (ShortNote::SetUp(text) | ShortNote::Trials(text) | ShortNote::Caveat(text)) = self;
        text
    }

    fn text_mut(&mut self) -> &mut String {
        let (ShortNote::SetUp(text) | ShortNote::Trials(text) | ShortNote::Caveat(text)) = self;
        text
    }
}

impl From<ShortNote> for Text {
    /// Returns a text that only a table that is handed in has.
    fn from(note: ShortNote) -> Text {
        Text::default().printed_as([note])
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Span {
    Plain(String),
    Code(String),
    Emphasis(String),
}

impl Text {
    /// Parses text from this program: backticks enclose code, asterisks enclose emphasis. An
    /// unmatched delimiter is plain text. A [`MARK`] makes the text marked.
    pub(crate) fn parse(source: &str) -> Self {
        let mut spans = Vec::new();
        let mut rest = source;
        let mut plain = String::new();
        while let Some(at) = rest.find(['`', '*']) {
            let (before, marked_up) = rest.split_at(at);
            plain.push_str(before);
            let (delimiter, inside) = marked_up.split_at(1);
            match inside.split_once(delimiter) {
                Some((inside, after)) if !inside.is_empty() => {
                    if !plain.is_empty() {
                        spans.push(Span::Plain(std::mem::take(&mut plain)));
                    }
                    spans.push(match delimiter {
                        "`" => Span::Code(inside.to_owned()),
                        _ => Span::Emphasis(inside.to_owned()),
                    });
                    rest = after;
                }
                _ => {
                    plain.push_str(delimiter);
                    rest = inside;
                }
            }
        }
        plain.push_str(rest);
        if !plain.is_empty() {
            spans.push(Span::Plain(plain));
        }
        Text {
            spans,
            is_marked: source.contains(MARK),
            short_form: None,
        }
    }

    fn from_span(span: Span) -> Self {
        Text {
            spans: vec![span],
            ..Text::default()
        }
    }

    /// Creates plain text with [`MARK`] before it.
    pub(crate) fn warning(text: impl Into<String>) -> Self {
        Text {
            is_marked: true,
            ..Text::plain(format!("{MARK} {}", text.into()))
        }
    }

    /// Creates plain text, such as the content of a file. Markup in it is not parsed.
    pub(crate) fn plain(text: impl Into<String>) -> Self {
        Text::from_span(Span::Plain(text.into()))
    }

    /// Creates code, such as a file name.
    pub(crate) fn code(text: impl Into<String>) -> Self {
        Text::from_span(Span::Code(text.into()))
    }

    pub(crate) fn emphasis(text: impl Into<String>) -> Self {
        Text::from_span(Span::Emphasis(text.into()))
    }

    /// Removes spaces at the beginning.
    pub(crate) fn trim_start(mut self) -> Self {
        self.spans
            .retain(|span| !matches!(span, Span::Plain(text) if text.is_empty()));
        if let Some(Span::Plain(first)) = self.spans.first_mut() {
            *first = first.trim_start().to_owned();
        }
        self
    }

    /// Prepares the text for a paper. Messages from the result files put names between backticks,
    /// which become code. What stands between curly quotes, such as a directory's name, stays as it is.
    pub(crate) fn typeset(&self) -> Self {
        let mut spans = Vec::new();
        for span in &self.spans {
            match span {
                Span::Plain(text) => spans.extend(with_code(text)),
                span => spans.push(span.clone()),
            }
        }
        Text {
            spans,
            ..self.clone()
        }
    }

    /// Returns the text with `reword` applied to its prose. Code, such as a command, stays.
    pub(crate) fn reworded(mut self, reword: impl Fn(&str) -> String) -> Self {
        let reword_prose = |spans: &mut [Span]| {
            for span in spans {
                if let Span::Plain(text) | Span::Emphasis(text) = span {
                    *text = reword(text);
                }
            }
        };
        reword_prose(&mut self.spans);
        if let Some(form) = &mut self.short_form {
            reword_prose(&mut form.definitions);
            for text in form.printed.iter_mut().map(ShortNote::text_mut) {
                *text = reword(text);
            }
        }
        self
    }

    /// Lets a table that is handed in print these notes in place of the text.
    pub(crate) fn printed_as(mut self, notes: impl IntoIterator<Item = ShortNote>) -> Self {
        self.short_form = Some(Box::new(ShortForm {
            printed: notes.into_iter().collect(),
            definitions: Vec::new(),
        }));
        self
    }

    /// Declares that a note explains marks, which a table that is handed in explains by itself.
    pub(crate) fn on_marks(self) -> Self {
        self.printed_as([])
    }

    /// Declares that a note only defines columns, as a caption does.
    pub(crate) fn defining(mut self) -> Self {
        self.short_form = Some(Box::new(self.take_short_form()));
        self
    }

    fn take_short_form(&mut self) -> ShortForm {
        match self.short_form.take() {
            Some(form) => *form,
            None => ShortForm {
                printed: Vec::new(),
                definitions: self.spans.clone(),
            },
        }
    }

    /// Returns `None` if the text has no short form.
    pub(crate) fn short_notes(&self) -> Option<&[ShortNote]> {
        Some(&self.short_form.as_ref()?.printed)
    }

    pub(crate) fn retain_short_notes(&mut self, is_wanted: impl Fn(&ShortNote) -> bool) {
        if let Some(form) = &mut self.short_form {
            form.printed.retain(is_wanted);
        }
    }

    /// Returns the part of a caption that defines columns.
    pub(crate) fn definitions(&self) -> Text {
        Text {
            spans: self.clone().take_short_form().definitions,
            ..Text::default()
        }
    }

    /// Puts a prefix before the text, and before each of its short notes. A mark stays in front.
    pub(crate) fn prefixed(mut self, prefix: &str) -> Self {
        let mut short_form = self.short_form.take();
        for note in short_form.iter_mut().flat_map(|form| &mut form.printed) {
            note.text_mut().insert_str(0, prefix);
        }
        let text = if self.is_marked {
            Text::warning(prefix).then(self.unmarked())
        } else {
            Text::plain(prefix).then(self)
        };
        Text { short_form, ..text }
    }

    /// Removes the warning marks, which in running text would look like footnotes.
    pub(crate) fn unmarked(mut self) -> Self {
        for span in &mut self.spans {
            if let Span::Plain(text) = span
                && text.contains(MARK)
            {
                *text = text.replace(&format!("{MARK} "), "");
            }
        }
        self.is_marked = false;
        self
    }

    /// Whether the text has a warning mark. The same character in a user's text does not count.
    pub(crate) fn is_marked(&self) -> bool {
        self.is_marked
    }

    /// Joins sentences with spaces into plain text.
    pub(crate) fn join(sentences: &[Text]) -> Self {
        let contents: Vec<String> = sentences.iter().map(Text::content).collect();
        Text {
            is_marked: sentences.iter().any(Text::is_marked),
            ..Text::plain(contents.join(" "))
        }
    }

    /// Appends more text. If only one of the two has a short form, the other counts as definitions.
    pub(crate) fn then(mut self, mut more: Text) -> Self {
        if self.short_form.is_some() || more.short_form.is_some() {
            let (mut form, added) = (self.take_short_form(), more.take_short_form());
            form.printed.extend(added.printed);
            form.definitions.extend(added.definitions);
            self.short_form = Some(Box::new(form));
        }
        self.spans.extend(more.spans);
        self.is_marked |= more.is_marked;
        self
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    pub(crate) fn spans(&self) -> &[Span] {
        &self.spans
    }

    pub(crate) fn markdown(&self) -> String {
        let span = |span: &Span| match span {
            Span::Plain(text) => escape(text),
            // A backtick would end the code, and code has no escapes.
            Span::Code(text) => format!("`{}`", one_line(text).replace('`', "'")),
            Span::Emphasis(text) => format!("*{}*", escape(text)),
        };
        escape_block_marker(self.spans.iter().map(span).collect())
    }

    /// Returns the text without markup, on one line.
    pub(crate) fn terminal(&self) -> String {
        one_line(&self.content())
    }

    /// Returns the text without markup.
    pub(crate) fn content(&self) -> String {
        let span = |span: &Span| match span {
            Span::Plain(text) | Span::Code(text) | Span::Emphasis(text) => text.clone(),
        };
        self.spans.iter().map(span).collect()
    }
}

fn with_code(text: &str) -> Vec<Span> {
    let mut is_quoted = false;
    let parts = text.split(|c| {
        is_quoted = c == '“' || is_quoted && c != '”';
        c == '`' && !is_quoted
    });
    let parts: Vec<&str> = parts.collect();
    if parts.len().is_multiple_of(2) {
        return vec![Span::Plain(text.to_owned())];
    }
    let span = |(index, part): (usize, &str)| match index % 2 {
        0 => Span::Plain(with_curly_quotes(part)),
        _ => Span::Code(part.to_owned()),
    };
    parts.into_iter().enumerate().map(span).collect()
}

/// Replaces straight quotation marks if they come in pairs. TeX sets each of them as a closing one.
fn with_curly_quotes(text: &str) -> String {
    let are_paired = text.matches('"').count().is_multiple_of(2);
    let mut marks = ['“', '”'].into_iter().cycle();
    let curly = |c: char| match c {
        '"' if are_paired => marks.next().unwrap_or(c),
        c => c,
    };
    text.chars().map(curly).collect()
}

/// Escapes text for Markdown, including GitHub's formulas (`$`) and strikethrough (`~`).
pub(crate) fn escape(text: &str) -> String {
    let text = one_line(text);
    let mut escaped = String::new();
    let mut copied = 0;
    let mut rest = text.as_bytes();
    while let [byte, tail @ ..] = rest {
        if matches!(
            byte,
            b'|' | b'<' | b'*' | b'_' | b'`' | b'[' | b'\\' | b'&' | b'~' | b'$'
        ) {
            let at = text.len() - rest.len();
            escaped.push_str(&text[copied..at]);
            escaped.push('\\');
            copied = at;
        }
        rest = tail;
    }
    if escaped.is_empty() {
        text
    } else {
        escaped + &text[copied..]
    }
}

/// Keeps Markdown from reading the start of a paragraph as a heading, a quotation, a list or a rule.
fn escape_block_marker(mut text: String) -> String {
    let first_word = text.split(' ').next().unwrap_or_default();
    let after_digits = first_word.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_numbered = after_digits != first_word && matches!(after_digits, "." | ")");
    let is_sign = !first_word.is_empty() && first_word.chars().all(|c| "#-+".contains(c));
    if is_numbered {
        text.insert(first_word.len() - 1, '\\');
    } else if is_sign || text.starts_with('>') {
        text.insert(0, '\\');
    }
    text
}

/// Replaces each old name that stands as whole words by its new one. The longest old name wins, and
/// a new name is never replaced again.
pub(crate) fn replace_names(text: &str, old_and_new: &[(&str, &str)]) -> String {
    let is_in_word = |c: char| c.is_alphanumeric() || "-_/".contains(c);
    let mut replaced = String::new();
    let mut rest = text;
    let mut is_word_start = true;
    while let Some(next) = rest.chars().next() {
        let matches = old_and_new.iter().filter_map(|(old, new)| {
            let after = rest.strip_prefix(old).filter(|_| !old.is_empty())?;
            (is_word_start && !after.starts_with(is_in_word)).then_some((*new, after))
        });
        if let Some((new, after)) = matches.min_by_key(|(_, after)| after.len()) {
            replaced += new;
            rest = after;
            is_word_start = false;
        } else {
            replaced.push(next);
            rest = &rest[next.len_utf8()..];
            is_word_start = !is_in_word(next);
        }
    }
    replaced
}

/// Returns the first sentence of a text, with its full stop.
pub(crate) fn first_sentence(text: &str) -> &str {
    text.find(". ").map_or(text, |at| &text[..=at])
}

/// Replaces line breaks and other control characters by spaces.
pub(crate) fn one_line(text: &str) -> String {
    let mut rest = text.as_bytes();
    while let [_, tail @ ..] = rest {
        // In UTF-8, each control character begins with such bytes. Few texts have one.
        if matches!(rest, [0..0x20 | 0x7f, ..] | [0xc2, 0x80..0xa0, ..]) {
            return text.replace(char::is_control, " ");
        }
        rest = tail;
    }
    text.to_owned()
}

/// Returns the text on one line, truncated to `max_chars` characters.
pub(crate) fn shortened(text: &str, max_chars: usize) -> String {
    let text = one_line(text);
    if text.chars().count() <= max_chars {
        return text;
    }
    text.chars().take(max_chars - 1).chain(['…']).collect()
}

/// Breaks a text into lines for a terminal. All but the first start with `indent`.
pub(crate) fn wrap(text: &str, indent: &str) -> Vec<String> {
    wrap_to(WIDTH, text, indent)
}

/// Like [`wrap`], for lines of another width.
pub(crate) fn wrap_to(width: usize, text: &str, indent: &str) -> Vec<String> {
    // A unit stays on the line of its number.
    let text = one_line(text)
        .replace(" %", "\u{a0}%")
        .replace(" ms", "\u{a0}ms");
    let options = textwrap::Options::new(width)
        .subsequent_indent(indent)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    let lines = textwrap::wrap(&text, options).into_iter();
    lines.map(|line| line.replace('\u{a0}', " ")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warning_sign_in_plain_text_is_not_a_mark() {
        assert!(!Text::plain("⚠ label").is_marked());
        assert!(
            Text::warning("See ")
                .then(Text::code("runs.csv"))
                .is_marked()
        );
    }

    #[test]
    fn only_parsed_text_has_markup() {
        let text = Text::parse("the share `of null`, *typical*, 2 * 3").then(Text::plain("*x*|"));
        assert_eq!(
            text.markdown(),
            "the share `of null`, *typical*, 2 \\* 3\\*x\\*\\|"
        );
        assert_eq!(text.terminal(), "the share of null, typical, 2 * 3*x*|");
        assert_eq!(Text::parse("a ` b").markdown(), "a \\` b");
        assert_eq!(Text::parse("**").markdown(), "\\*\\*");
        let signs = Text::plain("&lt; ~~no~~ $x$ a\\b");
        assert_eq!(signs.markdown(), "\\&lt; \\~\\~no\\~\\~ \\$x\\$ a\\\\b");
    }
}
