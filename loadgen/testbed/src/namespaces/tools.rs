//! Runs the programs that set up networks.

use std::io::{self, ErrorKind, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Output, Stdio};
use std::sync::Arc;

/// From the package iproute2.
pub(super) const IP: &str = "ip";
/// From the package nftables.
pub(super) const NFT: &str = "nft";

/// Why a program that sets up networks failed.
#[derive(Debug, thiserror::Error)]
pub enum ToolError {
    /// The program is not installed.
    #[error("the program {program:?} is missing")]
    Missing {
        /// The program's name.
        program: String,
    },
    /// The program could not be run.
    #[error("{command}: {source}")]
    Io {
        /// The command line.
        command: String,
        /// The system's answer.
        source: io::Error,
    },
    /// The program reported an error.
    #[error("{command}: {stderr} ({status})")]
    Failed {
        /// The command line.
        command: String,
        /// The tool's standard error.
        stderr: String,
        /// How it ended.
        status: ExitStatus,
    },
    /// `nft` failed, or the system refuses its rules.
    #[error("{0} (nft is of the package nftables)")]
    Nft(Box<ToolError>),
    /// `nft` listed a table without our counters.
    #[error("nft lists no counters: {listing}")]
    NoCounters {
        /// The listing.
        listing: String,
    },
    /// A cut that resets connections needs `nft`, which does not work.
    #[error("connections are reset by nft: {0}")]
    NoResets(Arc<ToolError>),
}

/// Runs `ip`. Spaces separate the arguments, so no name in them may contain one.
pub(super) fn ip(args: &str) -> Result<(), ToolError> {
    read(args).map(drop)
}

/// Runs `ip` and returns its output.
pub(super) fn read(args: &str) -> Result<String, ToolError> {
    run(Command::new(IP).args(args.split(' ')), "")
}

/// Runs a command with `input` on its standard input, and returns its output.
pub(super) fn run(command: &mut Command, input: &str) -> Result<String, ToolError> {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<_> = words.map(|word| word.to_string_lossy()).collect();
    let text = words.join(" ");
    let output = output(command, input).map_err(|source| match source.kind() {
        ErrorKind::NotFound => ToolError::Missing {
            program: command.get_program().to_string_lossy().into_owned(),
        },
        _ => ToolError::Io {
            command: text.clone(),
            source,
        },
    })?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy_owned(output.stdout));
    }
    Err(ToolError::Failed {
        command: text,
        stderr: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        status: output.status,
    })
}

/// Runs the command in its own process group. A Ctrl-C in the terminal then only reaches the
/// launcher, and does not interrupt a command that sets up or removes something.
fn output(command: &mut Command, input: &str) -> io::Result<Output> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()?;
    // The input fits into a pipe, so this does not block.
    let mut stdin = child.stdin.take().expect("the input is a pipe");
    let written = stdin.write_all(input.as_bytes());
    drop(stdin);
    let output = child.wait_with_output()?;
    match written {
        // A program that does not read its input says why on its standard error.
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error),
        _ => Ok(output),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_command_and_its_message() {
        let missing = run(Command::new("telegraft-no-such-program").arg("-f"), "");
        let missing = missing.expect_err("it does not exist").to_string();
        assert_eq!(
            missing,
            "the program \"telegraft-no-such-program\" is missing"
        );
        let failed = run(
            Command::new("sh").args(["-c", "read x; echo no $x >&2; exit 3"]),
            "way\n",
        );
        let failed = failed.expect_err("it fails").to_string();
        assert!(failed.starts_with("sh -c "), "{failed}");
        assert!(failed.ends_with(": no way (exit status: 3)"), "{failed}");
    }
}
