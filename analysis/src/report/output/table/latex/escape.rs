//! Escapes text for LaTeX.
//!
//! The result works with plain pdfLaTeX and the input encoding utf8 (the default since 2018), in
//! both font encodings OT1 and T1, and with babel's shorthands. No character of the text has a
//! special meaning in TeX, forms a ligature or lacks a glyph.

use std::fmt::Write as _;

use crate::report::document::Span;
use crate::report::document::text::one_line;

/// The number of letters after which a word may be broken.
const MAX_UNBROKEN: usize = 16;

/// The number of letters after which a name may be broken at `/` and similar characters.
const MIN_BEFORE_SEPARATOR: usize = 4;

/// Accents: the TeX command, the letters that can have it, and the composed characters.
const ACCENTS: [(&str, &str, &str); 8] = [
    ("\\`", "AEIOUaeiou", "ÀÈÌÒÙàèìòù"),
    ("\\'", "AEIOUYaeiouycnszCNSZ", "ÁÉÍÓÚÝáéíóúýćńśźĆŃŚŹ"),
    ("\\^", "AEOUaeou", "ÂÊÔÛâêôû"),
    ("\\\"", "AEIOUaeiouy", "ÄËÏÖÜäëïöüÿ"),
    ("\\~", "ANOano", "ÃÑÕãñõ"),
    ("\\c", "CcSs", "ÇçŞş"),
    ("\\v", "CSZRENcszren", "ČŠŽŘĚŇčšžřěň"),
    ("\\r", "AaUu", "ÅåŮů"),
];

/// Converts text, with code in `\texttt` and emphasis in `\emph`.
pub(in crate::report) fn marked_up(spans: &[Span]) -> String {
    let span = |span: &Span| match span {
        Span::Plain(text) => escape(&with_tied_units(text)),
        Span::Code(text) => format!("\\texttt{{{}}}", escape_with_breaks(text, true)),
        Span::Emphasis(text) => format!("\\emph{{{}}}", escape(text)),
    };
    spans.iter().map(span).collect()
}

/// Joins each duration to its unit with a non-breaking space.
fn with_tied_units(text: &str) -> String {
    let mut words = text.split(' ');
    let mut joined = words.next().unwrap_or_default().to_owned();
    for word in words {
        let is_unit = ["s", "ms", "µs"].contains(&word.trim_end_matches(['.', ',', ';', ':', ')']));
        let is_tied = is_unit && joined.ends_with(|c: char| c.is_ascii_digit());
        joined.push(if is_tied { '\u{a0}' } else { ' ' });
        joined.push_str(word);
    }
    joined
}

/// Escapes text. Long words may be broken.
pub(in crate::report) fn escape(text: &str) -> String {
    escape_with_breaks(text, false)
}

/// Code gets a typewriter font, in which hyphens do not allow a line break.
fn escape_with_breaks(text: &str, is_code: bool) -> String {
    let text = one_line(text);
    let mut latex = String::with_capacity(text.len());
    let mut chars_since_break = 0;
    let mut previous = None;
    let mut rest = text.as_str();
    loop {
        let (plain, others) = rest.split_at(plain_len(rest, &mut chars_since_break));
        latex.push_str(plain);
        let mut chars = others.chars();
        let Some(c) = chars.next() else {
            return latex;
        };
        rest = chars.as_str();
        let next = chars.next();
        // Repeated characters would become a dash or a quotation mark.
        if matches!(c, '-' | '\'' | ',') && plain.is_empty() && previous == Some(c) {
            latex.push_str("{}");
        }
        previous = Some(c);
        match (c, next) {
            // Keep a number and its percent sign together.
            (' ', Some('%')) if latex.ends_with(|c: char| c.is_ascii_digit()) => {
                latex.push_str("\\,");
                continue;
            }
            // Keep a mark and the marked text together.
            ('⚠', Some(' ')) if latex.is_empty() => {
                latex.push_str("$\\dagger$\\,");
                rest = chars.as_str();
                continue;
            }
            // In OT1, the commands for these take a math font, which has no typewriter shape.
            ('<' | '>' | '|' | '\\' | '{' | '}', _) if is_code => {
                let _ = write!(latex, "{{\\char{}}}", u32::from(c));
            }
            _ => push_escaped(&mut latex, c),
        }
        chars_since_break = match c {
            ' ' | '\u{a0}' | '–' | '—' => 0,
            '-' if !is_code => 0,
            _ => chars_since_break + 1,
        };
        let is_in_number = matches!(c, '.' | ',') && matches!(next, Some('0'..='9'));
        let is_separator =
            !is_in_number && matches!(c, '-' | '/' | '_' | '.' | ':' | ';' | ',' | '=' | '+' | '@');
        let is_inside_word = !matches!(next, None | Some(' '));
        let break_after = if is_separator {
            MIN_BEFORE_SEPARATOR
        } else {
            MAX_UNBROKEN
        };
        if is_inside_word && chars_since_break >= break_after {
            latex.push_str("\\allowbreak{}");
            chars_since_break = 0;
        }
    }
}

/// Returns the number of leading bytes that need no rule of [`escape_with_breaks`], and counts them.
fn plain_len(text: &str, chars_since_break: &mut usize) -> usize {
    let mut rest = text.as_bytes();
    while let [byte, tail @ ..] = rest {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' if *chars_since_break + 1 < MAX_UNBROKEN => {
                *chars_since_break += 1;
            }
            b' ' if !matches!(tail, [b'%', ..]) => *chars_since_break = 0,
            _ => break,
        }
        rest = tail;
    }
    text.len() - rest.len()
}

/// Appends a character. A letter that may lack a glyph is transliterated, as in plots, and any other
/// such character becomes its code point.
fn push_escaped(latex: &mut String, c: char) {
    if let Some(command) = command(c) {
        latex.push_str(command);
    } else if c.is_ascii() {
        latex.push(c);
    } else if let Some(accented) = accented(c) {
        latex.push_str(&accented);
    } else if let Some(similar) = deunicode::deunicode_char(c).filter(|_| c.is_alphabetic()) {
        latex.push_str(&escape(similar));
    } else {
        let _ = write!(latex, "{{[}}U+{:04X}{{]}}", u32::from(c));
    }
}

/// Returns the LaTeX for a character that cannot stand for itself, unless it has an accent.
fn command(c: char) -> Option<&'static str> {
    Some(match c {
        '#' => "\\#",
        '$' => "\\$",
        '%' => "\\%",
        '&' => "\\&",
        '_' => "\\_",
        '{' => "\\{",
        '}' => "\\}",
        '~' => "\\textasciitilde{}",
        '^' => "\\textasciicircum{}",
        '\\' => "\\textbackslash{}",
        '<' => "\\textless{}",
        '>' => "\\textgreater{}",
        '|' => "\\textbar{}",
        '`' => "\\textasciigrave{}",
        // The quotation mark begins babel's shorthands.
        '"' => "{\\char34}",
        // Brackets and asterisks at the beginning of a row would be options of the previous
        // command.
        '[' => "{[}",
        ']' => "{]}",
        '*' => "{*}",
        // OT1 lacks the German and Italian quotation marks, so these are imitations.
        '„' => ",\\kern-0.1em,",
        '‚' => ",",
        '«' => "{\\tiny\\raisebox{0.4ex}{$\\ll$}}",
        '»' => "{\\tiny\\raisebox{0.4ex}{$\\gg$}}",
        '€' => "\\texteuro{}",
        'Δ' => "$\\Delta$",
        '–' => "--",
        '—' => "---",
        '−' => "$-$",
        '×' => "$\\times$",
        '·' => "$\\cdot$",
        '±' => "$\\pm$",
        '≤' => "$\\leq$",
        '≥' => "$\\geq$",
        '≠' => "$\\neq$",
        '≈' => "$\\approx$",
        '∞' => "$\\infty$",
        '→' => "$\\rightarrow$",
        '←' => "$\\leftarrow$",
        'µ' | 'μ' => "$\\mu$",
        'σ' => "$\\sigma$",
        '°' => "$^{\\circ}$",
        '²' => "$^{2}$",
        '³' => "$^{3}$",
        '⁻' => "$^{-}$",
        '¹' => "$^{1}$",
        '⚠' => "$\\dagger$",
        '◆' => "$\\diamondsuit$",
        '▼' => "$\\bigtriangledown$",
        '△' => "$\\triangle$",
        '…' => "\\dots{}",
        '§' => "\\S{}",
        '‘' => "\\textquoteleft{}",
        '’' => "\\textquoteright{}",
        '“' => "\\textquotedblleft{}",
        '”' => "\\textquotedblright{}",
        '\u{a0}' | '\u{202f}' => "~",
        'ß' => "\\ss{}",
        'æ' => "\\ae{}",
        'Æ' => "\\AE{}",
        'œ' => "\\oe{}",
        'Œ' => "\\OE{}",
        'ø' => "\\o{}",
        'Ø' => "\\O{}",
        'ł' => "\\l{}",
        'Ł' => "\\L{}",
        _ => return None,
    })
}

fn accented(c: char) -> Option<String> {
    ACCENTS.into_iter().find_map(|(accent, letters, composed)| {
        let at = composed.chars().position(|known| known == c)?;
        Some(match letters.chars().nth(at)? {
            'i' => format!("{accent}{{\\i}}"),
            letter => format!("{accent}{{{letter}}}"),
        })
    })
}

/// Whether [`escape`] replaces the character by similar letters or by its code point.
pub(in crate::report) fn lacks_glyph(c: char) -> bool {
    !c.is_ascii() && command(c).is_none() && accented(c).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::document::Text;

    #[test]
    fn a_duration_stays_on_the_line_of_its_unit() {
        let spans = [Span::Plain(
            "(66.0 ms against 1,130 ms), 2 sends".to_owned(),
        )];
        assert_eq!(marked_up(&spans), "(66.0~ms against 1,130~ms), 2 sends");
    }

    #[test]
    fn special_characters_are_escaped() {
        assert_eq!(
            escape(r"#$%&_{}~^\<>|`*[x]"),
            "\\#\\$\\%\\&\\_\\allowbreak{}\\{\\}\\textasciitilde{}\\textasciicircum{}\
             \\textbackslash{}\\textless{}\\textgreater{}\\textbar{}\\textasciigrave{}\
             {*}{[}x{]}"
        );
        assert_eq!(escape("a -- b ''"), "a -{}- b '{}'");
        assert_eq!(escape("say \"a"), "say {\\char34}a");
        assert_eq!(escape("a\nb\u{1b}c"), "a b c");
    }

    #[test]
    fn characters_without_a_glyph_become_similar_letters_or_their_code_point() {
        assert_eq!(
            escape("3–5 ×3 µs ⚠ x"),
            "3--5 $\\times$3 $\\mu$s $\\dagger$ x"
        );
        assert_eq!(
            escape("Zoë í ï Šø"),
            "Zo\\\"{e} \\'{\\i} \\\"{\\i} \\v{S}\\o{}"
        );
        assert_eq!(escape("Замер\u{202e}"), "Zamer{[}U+202E{]}");
    }

    #[test]
    fn only_long_words_can_be_broken() {
        assert_eq!(escape("linearizability"), "linearizability");
        assert_eq!(
            escape("x/y results/of_all"),
            "x/y results/\\allowbreak{}of\\_all"
        );
        let long = escape(&"x".repeat(40));
        assert_eq!(long.matches("\\allowbreak{}").count(), 2);
        let text = marked_up(Text::parse("by `--out_dir now`, *typical*, 95 %").spans());
        assert_eq!(
            text,
            "by \\texttt{-{}-out\\_\\allowbreak{}dir now}, \\emph{typical}, 95\\,\\%"
        );
    }

    #[test]
    fn accents_have_a_letter_for_each_character() {
        for (accent, letters, composed) in ACCENTS {
            assert_eq!(
                letters.chars().count(),
                composed.chars().count(),
                "{accent}"
            );
        }
    }
}
