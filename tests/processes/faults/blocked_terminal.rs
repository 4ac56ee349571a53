//! Tests that faults keep their schedule while the terminal takes no output, as after Ctrl-S.

use std::fs::{self, File};
use std::io::Write;
use std::process::{Child, Command, Stdio};

use telegraft_test_support::has_program;
use tempfile::TempDir;

use crate::harness::{BINARY, slot, until};

const CTRL_C: u8 = 0x03;
const CTRL_Q: u8 = 0x11;
const CTRL_S: u8 = 0x13;

/// A command in a terminal of its own, which `script` provides. Dropping it closes the terminal.
struct Terminal {
    script: Child,
    dir: TempDir,
}

impl Terminal {
    /// Starts `telegraft`, and blocks its terminal once that shows `text`.
    async fn blocked_after(text: &str, arguments: &str) -> Terminal {
        let dir = TempDir::new().expect("a directory");
        let screen = File::create(dir.path().join("screen")).expect("it is created");
        let call = format!("exec '{BINARY}' {arguments} --out out");
        let script = Command::new("script")
            .args(["-qec", &call, "/dev/null"])
            .current_dir(&dir)
            .env("TERM", "xterm")
            .stdin(Stdio::piped())
            .stdout(screen)
            .spawn()
            .expect("script starts");
        let mut terminal = Terminal { script, dir };
        until("the load begins", async || {
            terminal.read("screen").contains(text).then_some(())
        })
        .await;
        terminal.press(CTRL_S);
        terminal
    }

    /// Returns what a file has so far.
    fn read(&self, file: &str) -> String {
        let bytes = fs::read(self.dir.path().join(file)).unwrap_or_default();
        String::from_utf8_lossy_owned(bytes)
    }

    fn press(&mut self, key: u8) {
        let keyboard = self.script.stdin.as_mut().expect("it is a pipe");
        keyboard.write_all(&[key]).expect("script runs");
    }

    async fn wait_for_end(&mut self) {
        until("the command ends", async || {
            self.script.try_wait().expect("our child")
        })
        .await;
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.script.kill();
        let _ = self.script.wait();
    }
}

#[tokio::test]
async fn bench_ends_a_fault_and_its_run_while_the_terminal_is_blocked() {
    if !has_program("script") {
        return;
    }
    let _slot = slot().await;
    let bench = "bench send-only --rate 50 --warmup 1s --duration 4s --fault at=1s,action=pause,to=follower,for=1s";
    let mut terminal = Terminal::blocked_after("warming up", bench).await;
    until("the fault is recorded", async || {
        terminal
            .read("out/faults.csv")
            .contains("pause")
            .then_some(())
    })
    .await;
    let screen = terminal.read("screen");
    assert!(!screen.contains("auditing"), "not blocked: {screen}");
    terminal.press(CTRL_Q);
    terminal.wait_for_end().await;
}

#[tokio::test]
async fn stress_restarts_replicas_while_the_terminal_is_blocked() {
    if !has_program("script") {
        return;
    }
    let _slot = slot().await;
    let stress = "stress --replicas 3 --clients 2 --duration 5m --faults kill --seed 5";
    let mut terminal = Terminal::blocked_after(" ok, ", stress).await;
    let starts = || -> usize {
        let logs = (1..=3).map(|id| terminal.read(&format!("out/data/node-{id}.log")));
        logs.map(|log| log.matches("the replica is up").count())
            .sum()
    };
    let before = starts();
    until("a killed replica restarts", async || {
        (starts() > before).then_some(())
    })
    .await;
    terminal.press(CTRL_Q);
    terminal.press(CTRL_C);
    terminal.wait_for_end().await;
}
