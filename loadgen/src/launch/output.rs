//! Shows what a replica has printed, in the message about its failure.

use telegraft_formats::workload::printable;

/// Quotes the end of a replica's log, in whole lines.
pub(crate) fn quoted(output: &str) -> String {
    if output.is_empty() {
        return "It has printed nothing.\n".to_owned();
    }
    let lines = output
        .lines()
        .map(|line| format!("  | {}\n", printable(line)));
    format!("The end of its output:\n{}", lines.collect::<String>())
}
