//! Parses the samples in the text formats of Prometheus and OpenMetrics, which write samples in the
//! same way. (<https://prometheus.io/docs/instrumenting/exposition_formats/>)
//!
//! The parser runs during a load, so it lives in this crate, which is built with optimisations.

use std::borrow::Cow;

/// One sample of a metric in Prometheus's text format.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample<'a> {
    /// The metric's name with its suffix, like `_total` or `_bucket`.
    pub name: &'a str,
    labels: Vec<(&'a str, Cow<'a, str>)>,
    /// The value, which can be infinite or NaN.
    pub value: f64,
}

impl Sample<'_> {
    /// Returns the value of a label.
    pub fn label(&self, name: &str) -> Option<&str> {
        let (_, value) = self.labels.iter().find(|(key, _)| *key == name)?;
        Some(value)
    }
}

/// Returns the samples of a text. Comments and bad lines are skipped.
pub fn samples(text: &str) -> Vec<Sample<'_>> {
    // Collect here: a returned iterator would be compiled in the caller's crate, which is not
    // optimised.
    text.lines().filter_map(parse_sample).collect()
}

/// Parses `name{label="value",…} value`. A timestamp and an exemplar may follow.
fn parse_sample(line: &str) -> Option<Sample<'_>> {
    let line = line.trim_ascii();
    let (name, rest) = line.split_at(line.find(['{', ' ', '\t'])?);
    if !is_name(name) {
        return None;
    }
    let (labels, rest) = match rest.trim_ascii_start().strip_prefix('{') {
        Some(rest) => parse_labels(rest)?,
        None => (Vec::new(), rest),
    };
    if !rest.starts_with([' ', '\t']) {
        return None;
    }
    let value = rest.split_ascii_whitespace().next()?.parse().ok()?;
    Some(Sample {
        name,
        labels,
        value,
    })
}

fn is_name(text: &str) -> bool {
    !text.is_empty()
        && !text.starts_with(|char: char| char.is_ascii_digit())
        && text
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || matches!(char, '_' | ':'))
}

type Labels<'a> = Vec<(&'a str, Cow<'a, str>)>;

/// Returns the labels up to the closing brace, and the rest of the line.
fn parse_labels(mut rest: &str) -> Option<(Labels<'_>, &str)> {
    let mut labels = Vec::new();
    loop {
        rest = rest.trim_ascii_start();
        if let Some(after) = rest.strip_prefix('}') {
            return Some((labels, after));
        }
        let (name, after) = rest.split_once('=')?;
        let name = name.trim_ascii_end();
        if !is_name(name) {
            return None;
        }
        let (value, after) = parse_quoted(after.trim_ascii_start())?;
        labels.push((name, value));
        let after = after.trim_ascii_start();
        rest = match after.strip_prefix(',') {
            Some(after) => after,
            None if after.starts_with('}') => after,
            None => return None,
        };
    }
}

/// Returns the quoted text, and the rest of the line. A backslash escapes a quote, a backslash, and
/// the `n` of a line break.
fn parse_quoted(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let text = text.strip_prefix('"')?;
    let plain_len = text.find(['"', '\\'])?;
    if text[plain_len..].starts_with('"') {
        return Some((Cow::Borrowed(&text[..plain_len]), &text[plain_len + 1..]));
    }
    let mut value = String::new();
    let mut chars = text.char_indices();
    loop {
        match chars.next()? {
            (end, '"') => return Some((Cow::Owned(value), &text[end + 1..])),
            (_, '\\') => value.push(match chars.next()? {
                (_, 'n') => '\n',
                (_, char @ ('"' | '\\')) => char,
                _ => return None,
            }),
            (_, char) => value.push(char),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each sample as `name|a=x|1`.
    fn formatted_samples(text: &str) -> Vec<String> {
        samples(text)
            .into_iter()
            .map(|sample| {
                let labels = sample.labels.iter();
                let labels: String = labels
                    .map(|(key, value)| format!("{key}={value}|"))
                    .collect();
                format!("{}|{labels}{}", sample.name, sample.value)
            })
            .collect()
    }

    #[test]
    fn samples_are_found_among_comments_timestamps_and_exemplars() {
        let text = "# HELP x Counts.\n# TYPE x counter\nx_total 3\n\
                    h_bucket{le=\"0.5\",stage=\"queue\"} 1 # {id=\"42\"} 1.0 2.5\r\n\
                    h_bucket{stage=\"queue\",le=\"+Inf\"} 2e3 1395066363000\n\
                    \n  a:b { } -0.25\n tab\t{\ta\t=\t\"x\"\t,\t}\t1\nbig +Inf\n# EOF\n";
        assert_eq!(
            formatted_samples(text),
            [
                "x_total|3",
                "h_bucket|le=0.5|stage=queue|1",
                "h_bucket|stage=queue|le=+Inf|2000",
                "a:b|-0.25",
                "tab|a=x|1",
                "big|inf",
            ]
        );
        let bucket = samples(text).remove(1);
        assert_eq!(bucket.label("stage"), Some("queue"));
        assert_eq!(bucket.label("stag"), None);
        assert_eq!(
            formatted_samples("x{ a = \"1\" , b=\"2\" } 1"),
            ["x|a=1|b=2|1"]
        );
    }

    #[test]
    fn label_values_are_unescaped() {
        let text = r#"x{a="a \"b\" \\ c\nd",b="}é😀{,=",c=""} 1"#;
        let sample = samples(text).remove(0);
        assert_eq!(sample.label("a"), Some("a \"b\" \\ c\nd"));
        assert_eq!(sample.label("b"), Some("}é😀{,="));
        assert_eq!(sample.label("c"), Some(""));
    }

    #[test]
    fn bad_lines_are_skipped() {
        for line in [
            "",
            " ",
            "x",
            "x ",
            "x y",
            "x 1,5",
            "x 0x10",
            "{} 1",
            "{a=\"b\"} 1",
            "1x 1",
            "x-y 1",
            "é 1",
            "x{ 1",
            "x{} ",
            "x{}1",
            "x} 1",
            "x{a} 1",
            "x{a=} 1",
            "x{=\"b\"} 1",
            "x{a=b} 1",
            "x{a=\"b} 1",
            "x{a=\"b\" 1",
            "x{a=\"b\"c=\"d\"} 1",
            "x{a=\"b\",,} 1",
            "x{a=\"b\\\"} 1",
            "x{a=\"b\\",
            "x{a=\"\\x\"} 1",
            "x{a-b=\"c\"} 1",
            "\u{0} 1",
            "<html><body>502 Bad Gateway</body></html>",
        ] {
            assert_eq!(formatted_samples(line), [""; 0], "{line:?}");
            assert_eq!(
                formatted_samples(&format!("{line}\ngood 1")),
                ["good|1"],
                "{line:?}"
            );
        }
        // A line that is cut off anywhere causes no panic.
        let whole = "h_bucket{le=\"0.5\",stage=\"é\\\"\\n\"} 12 # {id=\"42\"} 1.0";
        for end in (0..=whole.len()).filter(|end| whole.is_char_boundary(*end)) {
            assert!(samples(&whole[..end]).len() <= 1);
            assert!(samples(&whole[end..]).len() <= 1);
        }
        let long = format!("x{{{}", "a=\"\",".repeat(100_000));
        assert_eq!(samples(&long).len(), 0);
    }
}
