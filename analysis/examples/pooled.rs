//! Prints the rates and ratios that reports use, for `scripts/check-statistics`. Each line of stdin
//! has two JSON lists of trials, and each trial is its operations and its seconds.
//!
//! ```console
//! $ echo '[[[80,1],[0,1],[250,2]], [[100,1],[90,1],[300,2]]]' |
//!       cargo run --quiet -p telegraft-analysis --example pooled
//! ```

use std::io::{self, BufRead as _, Write as _};

use serde_json::json;
use telegraft_analysis::stats::{Sample, rate};

fn main() -> io::Result<()> {
    let mut out = io::stdout().lock();
    for line in io::stdin().lock().lines() {
        let [of, to]: [Vec<(f64, f64)>; 2] = serde_json::from_str(&line?)?;
        let ratio = |is_paired| {
            let ratio = Sample::rate(&of)?.divided_by(&Sample::rate(&to)?, is_paired);
            Some(json!({"ratio": ratio.estimate(1.0), "p": ratio.p()}))
        };
        let answer = json!({
            "rate": rate(&of),
            "independent": ratio(false),
            "paired": (of.len() == to.len()).then(|| ratio(true)),
        });
        writeln!(out, "{answer}")?;
    }
    Ok(())
}
