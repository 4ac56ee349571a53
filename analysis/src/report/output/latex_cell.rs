//! Writes a cell for LaTeX's text mode, with each number in siunitx's `\num`. So a document's own
//! settings, such as decimal commas, hold for all numbers.

use super::table::latex::escape::escape;
use crate::number::Number;
use crate::report::document::Cell;

/// The most characters of a number. A longer one gets an exponent.
const MAX_DIGITS: usize = 14;

/// Whether a character may stand next to a number in a phrase.
fn is_delimiter(c: char) -> bool {
    matches!(c, ' ' | '\u{a0}' | '(' | ')' | ';' | '/' | '>' | '≥' | '–')
}

/// Returns a cell without its marks.
pub(crate) fn latex(cell: &Cell) -> String {
    match cell {
        Cell::Number(number) | Cell::Sparse(number) => num(*number),
        Cell::Interval(low, high) => {
            // Beside a minus sign, a dash would read as another one.
            let has_minus = is_negative(*low) || is_negative(*high);
            let separator = if has_minus { " to " } else { "--" };
            format!("{}{separator}{}", num(*low), num(*high))
        }
        Cell::BeyondTimeout => "$>$timeout".to_owned(),
        Cell::Phrase { .. } | Cell::Of(..) | Cell::System(..) => with_numbers(&cell.shown()),
        Cell::Marked(cell, _) | Cell::Doubted(cell, _) => latex(cell),
        // A user's label such as `etcd 3.5` has no quantity.
        Cell::Text(_) | Cell::PartlyMarked { .. } | Cell::Unknown => {
            escape(&cell.without_marks().shown())
        }
    }
}

/// Returns the digits of a number, unless it is not finite or needs an exponent.
pub(crate) fn digits(number: Number) -> Option<String> {
    let digits = number.digits();
    (number.value.is_finite() && digits.len() <= MAX_DIGITS).then_some(digits)
}

fn is_negative(number: Number) -> bool {
    number.value < 0.0 && number.rounded() < 0.0
}

/// Returns the number that has these [`digits`].
pub(crate) fn num_of_digits(digits: &str) -> String {
    format!("\\num{{{digits}}}")
}

fn num(number: Number) -> String {
    match digits(number) {
        Some(digits) => num_of_digits(&digits),
        None if number.value.is_nan() => "--".to_owned(),
        None if number.value.is_infinite() && number.value < 0.0 => "$-\\infty$".to_owned(),
        None if number.value.is_infinite() => "$\\infty$".to_owned(),
        None => format!("\\num{{{:.2e}}}", number.value),
    }
}

fn with_numbers(phrase: &str) -> String {
    let mut latex = String::new();
    // What follows the last number.
    let mut text = String::new();
    for piece in phrase.split_inclusive(is_delimiter) {
        let word = piece.trim_end_matches(is_delimiter).trim_suffix(',');
        match word_as_number(word) {
            Some(number) => {
                latex += &(escape(&text) + &number);
                text = piece[word.len()..].to_owned();
            }
            None => text += piece,
        }
    }
    (latex + &escape(&text)).replace("} \\%", "}\\,\\%")
}

/// Converts a word that is a number as [`Number`] prints it, or with a plus sign.
fn word_as_number(word: &str) -> Option<String> {
    let unsigned = word.trim_prefix('+');
    if !unsigned.ends_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let decimals = unsigned.split_once('.').map_or(0, |(_, rest)| rest.len());
    let number = Number {
        value: unsigned.replace(',', "").replace('−', "-").parse().ok()?,
        decimals: decimals.try_into().ok()?,
    };
    // By default, siunitx drops a plus sign.
    let plus = if unsigned == word { "" } else { "$+$" };
    let is_number = number.value.is_finite() && unsigned == number.to_string();
    is_number.then(|| format!("{plus}{}", num(number)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_has_a_dash_unless_an_end_is_negative() {
        let interval = |low, high| latex(&Cell::Interval(Number::sig3(low), Number::sig3(high)));
        assert_eq!(interval(39.7, 5670.0), r"\num{39.7}--\num{5670}");
        assert_eq!(interval(-4.0, 2.5), r"\num{-4.00} to \num{2.50}");
    }

    #[test]
    fn only_the_numbers_of_a_phrase_go_through_siunitx() {
        for (phrase, expected) in [
            (
                "−4.8 % (−12 to +1,073)",
                r"\num{-4.8}\,\% (\num{-12} to $+$\num{1073})",
            ),
            ("≥3,010", r"$\geq$\num{3010}"),
            (
                "p99 0.930 ms, 2, 3",
                r"p99 \num{0.930} ms, \num{2}, \num{3}",
            ),
            ("0.3.0 1e3 007 2024 inf 1,5", "0.3.0 1e3 007 2024 inf 1,5"),
        ] {
            assert_eq!(latex(&Cell::with_numbers(phrase)), expected);
        }
        assert_eq!(latex(&Cell::text("etcd 3.5")), "etcd 3.5");
    }
}
