//! Text for terminals with 80 columns.

use crate::report::text::one_line;

/// The width that all lines fit, unless they contain a longer word.
pub(super) const WIDTH: usize = 80;

/// The space between two columns.
const GAP: &str = "  ";

/// A line of a table.
pub(super) enum TableLine {
    /// A text over all columns. It is never cut, because its end tells the values of a sweep apart.
    Heading(String),
    Cells(Vec<String>),
}

/// How the cells of a column are aligned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Align {
    Left,
    Right,
}

/// Returns the width of a table, with its columns as wide as their widest cell.
pub(super) fn width(lines: &[TableLine]) -> usize {
    let widths = widths(lines);
    widths.iter().sum::<usize>() + GAP.len() * widths.len().saturating_sub(1)
}

/// Returns a table with `heads`, and a rule below them.
pub(super) fn table(columns: &[Align], lines: &[TableLine]) -> String {
    let widths = widths(lines);
    let mut text = String::new();
    for (nth, line) in lines.iter().enumerate() {
        match line {
            TableLine::Heading(heading) => text += wrapped("", heading).trim_end(),
            TableLine::Cells(cells) => {
                let cells = cells.iter().zip(&widths).zip(columns);
                let cells = cells.map(|((cell, width), align)| match align {
                    Align::Left => format!("{cell:<width$}"),
                    Align::Right => format!("{cell:>width$}"),
                });
                let cells: Vec<String> = cells.collect();
                text += one_line(&cells.join(GAP)).trim_end();
            }
        }
        text += "\n";
        if nth == 0 {
            text += &"─".repeat(self::width(lines).min(WIDTH));
            text += "\n";
        }
    }
    text
}

fn widths(lines: &[TableLine]) -> Vec<usize> {
    let mut widths = Vec::new();
    for line in lines {
        let TableLine::Cells(cells) = line else {
            continue;
        };
        widths.resize(cells.len().max(widths.len()), 0);
        for (width, cell) in widths.iter_mut().zip(cells) {
            *width = cell.chars().count().max(*width);
        }
    }
    widths
}

/// Cuts a text that has more than `most` characters.
pub(super) fn shortened(text: &str, most: usize) -> String {
    if text.chars().count() <= most {
        return text.to_owned();
    }
    let start: String = text.chars().take(most.saturating_sub(1)).collect();
    start + "…"
}

/// Breaks a text into lines. `sign` precedes the first line, and the others are indented by its width.
/// A number stays with its percent sign.
pub(super) fn wrapped(sign: &str, text: &str) -> String {
    let indent = sign.chars().count();
    let mut lines = String::new();
    let mut line = sign.to_owned();
    let mut width = indent;
    let glued = one_line(text).replace(" %", "\u{a0}%");
    for word in glued.split(' ').filter(|word| !word.is_empty()) {
        let long = word.chars().count();
        if width > indent && width + 1 + long > WIDTH {
            lines += &line;
            lines += "\n";
            line = " ".repeat(indent);
            width = indent;
        } else if width > indent {
            line.push(' ');
            width += 1;
        }
        line += word;
        width += long;
    }
    (lines + &line + "\n").replace('\u{a0}', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_between_words_and_never_before_a_percent_sign() {
        let text = format!("{} 12 % slower", "word ".repeat(15));
        let lines = wrapped("- ", &text);
        let expected = format!("- {}\n  12 % slower\n", ["word"; 15].join(" "));
        assert_eq!(lines, expected);
        let long = "x".repeat(100);
        assert_eq!(wrapped("", &long), long.clone() + "\n");
        assert_eq!(wrapped("", "a\u{1b}[31m\nb"), "a [31m b\n");
    }

    #[test]
    fn columns_are_aligned_and_headings_cross_them() {
        let cells = |cells: [&str; 2]| TableLine::Cells(cells.map(str::to_owned).to_vec());
        let lines = [
            cells(["op", "A"]),
            TableLine::Heading("a long heading".to_owned()),
            cells(["send", "5,000"]),
        ];
        assert_eq!(
            table(&[Align::Left, Align::Right], &lines),
            "op        A\n───────────\na long heading\nsend  5,000\n"
        );
    }
}
