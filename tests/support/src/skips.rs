//! Reports the tests, or parts of tests, that cannot run on this machine.

use std::fmt::Display;
use std::io::{self, Write};
use std::{env, thread};

/// If this environment variable is 1, a missing program fails the test.
const REQUIRE_TOOLS: &str = "TELEGRAFT_REQUIRE_TOOLS";

/// Prints `SKIPPED`, the test's name and the reason, such as a missing privilege or kernel feature.
/// Call it on the test's own thread, which has the test's name. For a program, use [`has_program`].
pub fn skip(reason: impl Display) {
    let thread = thread::current();
    let test = thread.name().expect("a test's thread has a name");
    // One write keeps the lines of parallel tests apart.
    let line = format!("SKIPPED {test}: {reason}\n");
    // The test harness captures `eprintln!`, but not a direct write.
    io::stderr()
        .write_all(line.as_bytes())
        .expect("stderr is writable");
}

/// Whether `program` is in `PATH`. If it is not, this reports a [`skip`].
///
/// # Panics
/// If the program is missing and `TELEGRAFT_REQUIRE_TOOLS` is 1.
#[must_use]
#[track_caller]
pub fn has_program(program: &str) -> bool {
    let path = env::var_os("PATH").unwrap_or_default();
    if env::split_paths(&path).any(|dir| dir.join(program).is_file()) {
        return true;
    }
    let reason = format!("{program} is not in PATH");
    let is_required = env::var_os(REQUIRE_TOOLS).is_some_and(|value| value == "1");
    assert!(!is_required, "{reason}, but {REQUIRE_TOOLS} is 1");
    skip(reason);
    false
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Output};

    use super::*;

    const SHELL_TEST: &str = "skips::tests::a_program_that_is_found_runs";

    #[test]
    fn a_program_that_is_found_runs() {
        if has_program("sh") {
            let status = Command::new("sh").args(["-c", "exit 7"]).status();
            assert_eq!(status.expect("sh starts").code(), Some(7));
        }
    }

    /// Runs the test above in another process, with output capture.
    fn run_shell_test(path: &str, require_tools: &str) -> Output {
        Command::new(env::current_exe().expect("the test binary exists"))
            .args(["--exact", SHELL_TEST])
            .env_remove("RUST_TEST_NOCAPTURE")
            .env("PATH", path)
            .env(REQUIRE_TOOLS, require_tools)
            .output()
            .expect("the test binary runs")
    }

    #[test]
    fn a_skip_shows_the_test_and_the_reason_despite_output_capture() {
        let output = run_shell_test("/nonexistent", "0");
        assert!(output.status.success(), "{output:?}");
        assert_eq!(
            String::from_utf8_lossy(&output.stderr),
            format!("SKIPPED {SHELL_TEST}: sh is not in PATH\n")
        );
    }

    #[test]
    fn a_required_program_fails_the_test_only_if_it_is_missing() {
        let missing = run_shell_test("/nonexistent", "1");
        assert!(!missing.status.success(), "{missing:?}");
        let stdout = String::from_utf8_lossy(&missing.stdout);
        assert!(stdout.contains("sh is not in PATH"), "{stdout}");

        let found = run_shell_test("/nonexistent:/bin", "1");
        assert!(found.status.success(), "{found:?}");
        assert!(found.stderr.is_empty(), "{found:?}");
    }
}
