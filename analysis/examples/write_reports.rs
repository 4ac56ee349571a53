//! Writes the report of each result directory into that directory, and one report of all into another directory:
//!
//! ```console
//! $ cp -r analysis/tests/data/{well,open} /tmp
//! $ cargo run -p telegraft-analysis --example write_reports -- /tmp/report /tmp/{well,open}
//! ```

use std::error::Error;
use std::path::PathBuf;

use telegraft_analysis::report;

fn main() -> Result<(), Box<dyn Error>> {
    let paths: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let Some((out, results @ [_, ..])) = paths.split_first() else {
        return Err("usage: write_reports OUT RESULTS...".into());
    };
    for directory in results {
        print!("{}", report::write(directory)?.terminal);
    }
    print!("{}", report::write_all(results, out)?.markdown);
    Ok(())
}
