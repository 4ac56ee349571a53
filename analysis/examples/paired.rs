//! Prints the paired t-test for `scripts/check-statistics`. Each line of stdin is a JSON list of
//! pairs of trials, and each line of stdout has their ratio and its p-value.
//!
//! ```console
//! $ echo '[[8.0,10.0],[15.0,20.0],[25.0,30.0]]' |
//!       cargo run --quiet -p telegraft-analysis --example paired
//! ```

use std::io::{self, BufRead as _, Write as _};

use serde_json::json;
use telegraft_analysis::stats::Sample;

fn main() -> io::Result<()> {
    let mut out = io::stdout().lock();
    for line in io::stdin().lock().lines() {
        let pairs: Vec<(f64, f64)> = serde_json::from_str(&line?)?;
        let (of, to): (Vec<f64>, Vec<f64>) = pairs.into_iter().unzip();
        let samples = Sample::geometric_mean(&of).zip(Sample::geometric_mean(&to));
        let ratio = samples.map(|(of, to)| of.divided_by(&to, true));
        let answer = ratio.map(|ratio| json!({"ratio": ratio.estimate(1.0), "p": ratio.p()}));
        writeln!(out, "{}", json!(answer))?;
    }
    Ok(())
}
