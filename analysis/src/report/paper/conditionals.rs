//! Reads a LaTeX text as far as its conditionals go: which switches does each line depend on?

use std::collections::BTreeSet;

/// The names of the macros that `\ifdefined` finds.
pub(super) type Switches = BTreeSet<String>;

/// One branch of an `\ifdefined`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Condition {
    pub(super) switch: String,
    pub(super) is_set: bool,
}

impl Condition {
    pub(super) fn holds(&self, switches: &Switches) -> bool {
        switches.contains(&self.switch) == self.is_set
    }
}

/// A line of a file, or the part of it between two conditionals.
#[derive(Debug)]
pub(super) struct Fragment {
    /// The first line is 1.
    pub(super) line: usize,
    /// It has no comment, and one space between its words.
    pub(super) text: String,
    /// The outermost comes first.
    pub(super) conditions: Vec<Condition>,
}

impl Fragment {
    pub(super) fn is_shown(&self, switches: &Switches) -> bool {
        let mut conditions = self.conditions.iter();
        conditions.all(|condition| condition.holds(switches))
    }

    /// Returns the title, if the fragment begins a section of any level.
    pub(super) fn heading(&self) -> Option<&str> {
        let (_, rest) = self.text.split_once("section{")?;
        rest.split('}').next()
    }
}

/// Returns the fragments that have a letter or a digit.
pub(super) fn fragments(text: &str) -> Vec<Fragment> {
    let mut fragments = Vec::new();
    // A conditional other than `\ifdefined` has no condition, but takes an `\else` and a `\fi`.
    let mut open: Vec<Option<Condition>> = Vec::new();
    for (line, text) in (1..).zip(text.lines()) {
        let mut rest = without_comment(text);
        loop {
            let (before, conditional) = split_at_conditional(rest);
            if before.contains(char::is_alphanumeric) {
                fragments.push(Fragment {
                    line,
                    text: before.split_whitespace().collect::<Vec<_>>().join(" "),
                    conditions: open.iter().flatten().cloned().collect(),
                });
            }
            let Some((conditional, after)) = conditional else {
                break;
            };
            match conditional {
                Conditional::If(condition) => open.push(condition),
                Conditional::Else => {
                    if let Some(Some(condition)) = open.last_mut() {
                        condition.is_set = !condition.is_set;
                    }
                }
                Conditional::Fi => drop(open.pop()),
            }
            rest = after;
        }
    }
    fragments
}

enum Conditional {
    If(Option<Condition>),
    Else,
    Fi,
}

/// Returns the text before the first conditional, and that conditional with the text after it.
fn split_at_conditional(line: &str) -> (&str, Option<(Conditional, &str)>) {
    let mut rest = line;
    while let Some(at) = rest.find('\\') {
        let before = &line[..line.len() - rest.len() + at];
        let (name, after) = command(&rest[at..]);
        let (is_set, (name, after)) = match name {
            "unless" => (false, command(after)),
            _ => (true, (name, after)),
        };
        rest = after;
        let conditional = match name {
            "ifdefined" => {
                let switch;
                (switch, rest) = command(after);
                let switch = switch.to_owned();
                Conditional::If(Some(Condition { switch, is_set }))
            }
            "else" => Conditional::Else,
            "fi" => Conditional::Fi,
            "newif" => {
                (_, rest) = command(after);
                continue;
            }
            // `\iff` is a symbol, and commands like `\ifthenelse{` have no `\fi`.
            _ if name.starts_with("if") && name != "iff" && !after.starts_with('{') => {
                Conditional::If(None)
            }
            _ => continue,
        };
        return (before, Some((conditional, rest)));
    }
    (line, None)
}

/// Returns the name of the command that begins a text, and the text after it. A command like `\%`
/// has no name.
fn command(text: &str) -> (&str, &str) {
    let Some(rest) = text.trim_start().strip_prefix('\\') else {
        return ("", text);
    };
    let after = rest.trim_start_matches(|c: char| c.is_ascii_alphabetic() || c == '@');
    match &rest[..rest.len() - after.len()] {
        "" => ("", rest.trim_prefix(|_: char| true)),
        name => (name, after),
    }
}

pub(super) fn without_comment(line: &str) -> &str {
    let is_escaped = |at: usize| {
        let backslashes = line[..at].bytes().rev().take_while(|byte| *byte == b'\\');
        backslashes.count() % 2 == 1
    };
    let mut signs = line.match_indices('%');
    let comment = signs.find(|(at, _)| !is_escaped(*at));
    comment.map_or(line, |(at, _)| &line[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_conditionals_and_comments_do_not_end_a_branch() {
        let text = "\\newif\\ifdraft \\unless\\ifdefined\\A one $\\iff$ 5\\,\\% \\\\% \\fi\n\
                    \\ifdraft two\\else three\\fi \\ifthenelse{a}{b}{c} \\\\fi\n\
                    \\else\\ifdefined \\B four\\fi\\fi five \\fill";
        let found = fragments(text).into_iter().map(|fragment| {
            let conditions = fragment.conditions.iter();
            let conditions = conditions.map(|one| format!(" {}={}", one.switch, one.is_set));
            let conditions: String = conditions.collect();
            format!("{}{conditions}: {}", fragment.line, fragment.text)
        });
        let expected = [
            "1: \\newif\\ifdraft",
            "1 A=false: one $\\iff$ 5\\,\\% \\\\",
            "2 A=false: two",
            "2 A=false: three",
            "2 A=false: \\ifthenelse{a}{b}{c} \\\\fi",
            "3 A=true B=true: four",
            "3: five \\fill",
        ];
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }
}
