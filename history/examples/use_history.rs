//! Records a history in memory and checks it. Then it draws the violation, and exports the history for the checker Elle.
//!
//! The history breaks a promise: two messages are acknowledged with the same seq.
//!
//! `cargo run -p telegraft-history --example use_history`

use std::error::Error;
use std::io;

use telegraft_history::{
    Completion, History, Op, Verdict, Violation, check, export, parse_line, timeline_svg,
};

fn main() -> Result<(), Box<dyn Error>> {
    let mut history = History::new();
    for process in 1..=2 {
        let send = Op::Send {
            room: 12,
            id: format!("message-{process}"),
        };
        let sent = Completion::Sent {
            seq: 1,
            log_index: 900 + process,
            term: 2,
        };
        let time_ns = process * 1_000_000;
        history.invoke(time_ns, process, &send);
        history.complete(time_ns + 500_000, process, &send, &sent);
    }

    let verdict: Verdict = check(&history);
    let violation: &Violation = verdict.violations.first().ok_or("no violation")?;
    println!("{}: {}", violation.rule, violation.text);
    println!("{}", timeline_svg(violation));

    let mut lines = Vec::new();
    for line in str::from_utf8(history.as_bytes())?.lines() {
        lines.push(parse_line(line.as_bytes())?);
    }
    let exported = export::elle(lines, io::stdout())?;
    println!("{} sends were exported", exported.appends);
    Ok(())
}
