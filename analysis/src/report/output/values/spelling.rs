//! Spells a text for the name of a macro, in which TeX allows only letters.

/// Returns the words of a text as letters: `WriteHeavy` for `write-heavy`, `RateTwoK` for
/// `rate-2k`.
pub(crate) fn camel_case(text: &str) -> String {
    let mut camel_case = String::new();
    for word in text.split(|c: char| !c.is_ascii_alphanumeric()) {
        let mut rest = word;
        while let Some(first) = rest.chars().next() {
            let is_number = first.is_ascii_digit();
            let end = rest.find(|c: char| c.is_ascii_digit() != is_number);
            let (part, after) = rest.split_at(end.unwrap_or(rest.len()));
            if is_number {
                camel_case += &number_in_words(part);
            } else {
                camel_case.push(first.to_ascii_uppercase());
                camel_case += &part[1..];
            }
            rest = after;
        }
    }
    camel_case
}

/// Returns digits as words: numbers below 100 as usual, others digit by digit.
fn number_in_words(digits: &str) -> String {
    const ONES: [&str; 20] = [
        "Zero",
        "One",
        "Two",
        "Three",
        "Four",
        "Five",
        "Six",
        "Seven",
        "Eight",
        "Nine",
        "Ten",
        "Eleven",
        "Twelve",
        "Thirteen",
        "Fourteen",
        "Fifteen",
        "Sixteen",
        "Seventeen",
        "Eighteen",
        "Nineteen",
    ];
    const TENS: [&str; 8] = [
        "Twenty", "Thirty", "Forty", "Fifty", "Sixty", "Seventy", "Eighty", "Ninety",
    ];
    let value = digits.parse::<usize>().ok();
    match value.filter(|value| value.to_string() == digits) {
        Some(value) if value < 20 => ONES[value].to_owned(),
        Some(value) if value < 100 => {
            let ones = if value % 10 == 0 {
                ""
            } else {
                ONES[value % 10]
            };
            format!("{}{ones}", TENS[value / 10 - 2])
        }
        _ => {
            let digits = digits.bytes().map(|digit| usize::from(digit - b'0'));
            digits.map(|digit| ONES[digit]).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_letters_remain_and_digits_become_words() {
        for (text, letters) in [
            ("write-heavy", "WriteHeavy"),
            ("rate-2k", "RateTwoK"),
            ("21 replicas", "TwentyOneReplicas"),
            ("90", "Ninety"),
            ("100", "OneZeroZero"),
            ("007", "ZeroZeroSeven"),
            ("\\end%\nx", "EndX"),
            ("中文", ""),
        ] {
            assert_eq!(camel_case(text), letters);
        }
    }
}
