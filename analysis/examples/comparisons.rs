//! Prints the trend over two result directories. Within the newer one, it then compares the numbers of replicas, and the
//! odd trials with the even ones:
//!
//! ```console
//! $ cargo run -p telegraft-analysis --example comparisons -- analysis/tests/data/{troubled,well}
//! ```

use std::error::Error;
use std::path::PathBuf;

use telegraft_analysis::compare::{self, Setting};
use telegraft_analysis::stats::NOISE;

fn main() -> Result<(), Box<dyn Error>> {
    let mut paths = std::env::args_os().skip(1).map(PathBuf::from);
    let (Some(older), Some(newer)) = (paths.next(), paths.next()) else {
        return Err("usage: comparisons OLDER NEWER".into());
    };
    let sides = [vec![older], vec![newer]];
    let comparisons = [
        compare::trend(&sides, NOISE)?,
        compare::by(&sides[1], Setting::Replicas, NOISE)?,
        compare::halves(&sides[1], NOISE)?,
    ];
    for comparison in comparisons {
        println!("{}", comparison.terminal());
    }
    Ok(())
}
