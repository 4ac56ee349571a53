//! The options that name a cluster, for the `admin` commands that Telegraft prints as advice.

use std::fmt;
use std::path::Path;

use telegraft_types::shell_word;

/// `--target` and `--certs`, as a shell needs them.
#[derive(Debug)]
pub(crate) struct TargetOptions(String);

impl TargetOptions {
    pub(crate) fn new(urls: &[String], certs: Option<&Path>) -> Self {
        let mut options = format!("--target {}", shell_word(urls.join(",")));
        if let Some(directory) = certs {
            options += &format!(" --certs {}", shell_word(directory));
        }
        TargetOptions(options)
    }

    /// Returns the whole command for an `action` such as `remove 3`.
    pub(crate) fn command(&self, action: &str) -> String {
        format!("telegraft admin {action} {self}")
    }
}

impl fmt::Display for TargetOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_quoted_only_where_a_shell_needs_it() {
        let urls = ["http://a:1", "http://b:2", "https://[::1]:3"].map(str::to_owned);
        assert_eq!(
            TargetOptions::new(&urls[..2], None).command("add"),
            "telegraft admin add --target http://a:1,http://b:2"
        );
        assert_eq!(
            TargetOptions::new(&urls[2..], Some(Path::new("my certs"))).to_string(),
            "--target 'https://[::1]:3' --certs 'my certs'"
        );
    }
}
