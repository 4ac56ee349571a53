//! Judges whether a change has raised the throughput, from five trials before it and five after it:
//!
//! ```console
//! $ cargo run -p telegraft-analysis --example verdict
//! ```

use std::error::Error;

use telegraft_analysis::stats::{self, Better, NOISE};

fn main() -> Result<(), Box<dyn Error>> {
    let before = [1_010.0, 980.0, 1_000.0, 1_030.0, 990.0];
    let after = [1_290.0, 1_330.0, 1_270.0, 1_310.0, 1_300.0];
    let ratio = stats::ratio(&after, &before).ok_or("no ratio")?;
    // With one comparison, the p-value needs no adjustment by `stats::holm`.
    let p = stats::welch(&after, &before).map(|test| test.p);
    let verdict = stats::judge(&ratio, p, Better::Higher, NOISE);
    println!("{:.2} times the throughput: {verdict}", ratio.value);
    Ok(())
}
