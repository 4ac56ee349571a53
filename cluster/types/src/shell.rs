//! Quotes the words of commands that a user can paste into a shell.

use std::ffi::OsStr;

/// Quotes a word for a shell, unless that is unnecessary. The crate `shlex` would quote every
/// `replicas=3,5` too, and these commands are there to be read.
pub fn shell_word(word: impl AsRef<OsStr>) -> String {
    let text = word.as_ref().to_string_lossy();
    let is_plain = |c: char| c.is_alphanumeric() || "=,.-_%+/:@".contains(c);
    // zsh replaces `=NAME` by the path of a program.
    if !text.is_empty() && !text.starts_with('=') && text.chars().all(is_plain) {
        return text.into_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_reads_each_word_back() {
        let plain = ["replicas=3,5", "http://127.0.0.1:1", "résultats/a.csv"];
        assert_eq!(plain.map(shell_word), plain);
        let special = [
            "", "a b", "it's", "$HOME", "~", "*", "[::1]", "\"\\", "a\nb",
        ];
        for word in plain.into_iter().chain(special) {
            let script = format!("printf '<%s>' first {}", shell_word(word));
            let output = Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(output.stdout, format!("<first><{word}>").as_bytes());
        }
    }
}
