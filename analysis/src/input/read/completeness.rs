//! Finds runs that lack rows.
//!
//! A run has one row for each operation, and that for all operations comes last. If writing was
//! interrupted, only the first rows exist, and they look like a complete run with fewer operations.
//! Other runs show which rows are missing.

use std::collections::{HashMap, HashSet};

use telegraft_formats::results::{Problem, Row as _, RunRow};

use crate::input::op::{ALL, Op};
use crate::input::run::{ConfigurationKey, Run};

/// Returns the operations whose rows each run lacks: another trial of its configuration has them.
/// The row for all operations is missing if another run of the directory has it.
pub(crate) fn find_missing_rows(runs: &[&Run]) -> Vec<Vec<Op>> {
    let mut operations: HashMap<ConfigurationKey<'_>, Vec<&Op>> = HashMap::new();
    let mut sources_with_total: HashSet<usize> = HashSet::new();
    for run in runs {
        let known = operations.entry(run.configuration()).or_default();
        for row in &run.rows {
            if !known.contains(&&row.op) {
                known.push(&row.op);
            }
            if row.op == *ALL {
                sources_with_total.insert(run.source);
            }
        }
    }
    let missing_operations = |run: &&Run| {
        let known = operations.get(&run.configuration());
        let mut expected = known.cloned().unwrap_or_default();
        if sources_with_total.contains(&run.source) && !expected.contains(&ALL) {
            expected.push(ALL);
        }
        expected.retain(|op| run.row(op).is_none());
        expected.into_iter().cloned().collect::<Vec<_>>()
    };
    runs.iter().map(missing_operations).collect()
}

/// Returns the missing rows of a run as a problem; none if no row is missing.
pub(crate) fn problem(run: &Run) -> Option<Problem> {
    let run_id = &run.config().run_id;
    let missing = run.missing_rows()?;
    let reason = format!("{run_id}: {missing}: the run is invalid");
    Some(Problem::of_file(RunRow::FILE, reason))
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::{RunVerdict, Word as _};

    use super::*;
    use crate::input::shards::tests::run;

    /// A run with a row for each of these operations.
    fn run_with_rows(ops: &[&str], source: usize, hash: &str) -> Run {
        let rows = ops.iter().map(|op| {
            let mut row = run("", &[1_000], 0).rows.remove(0);
            row.op = (*op).into();
            row.config_hash = hash.to_owned();
            row
        });
        let mut run = Run::new(rows.collect());
        run.source = source;
        run
    }

    fn missing_names(runs: &[Run]) -> Vec<Vec<String>> {
        let missing_ops = find_missing_rows(&runs.iter().collect::<Vec<_>>());
        let texts = |ops: Vec<Op>| ops.iter().map(Op::to_string).collect();
        missing_ops.into_iter().map(texts).collect()
    }

    #[test]
    fn a_row_is_missing_if_another_trial_has_its_operation() {
        let runs = [
            run_with_rows(&["send", "read", "all"], 0, "a"),
            run_with_rows(&["send"], 1, "a"),
            run_with_rows(&["send", "all"], 1, "a"),
            run_with_rows(&["read", "all"], 0, "b"),
        ];
        let none: [&str; 0] = [];
        assert_eq!(
            missing_names(&runs),
            [&none[..], &["read", "all"], &["read"], &none[..]]
        );
    }

    #[test]
    fn a_run_lacks_the_row_for_all_operations_if_another_run_of_the_directory_has_it() {
        let runs = [
            run_with_rows(&["send", "all"], 0, "a"),
            run_with_rows(&["send"], 0, "b"),
            run_with_rows(&["send"], 1, "c"),
        ];
        assert_eq!(
            missing_names(&runs),
            [vec![], vec!["all".to_owned()], vec![]]
        );
    }

    #[test]
    fn a_run_with_missing_rows_is_invalid() {
        let mut run = run_with_rows(&["send"], 0, "a");
        assert!(
            run.valid() && run.verdict() == RunVerdict::Valid.name() && problem(&run).is_none()
        );
        run.missing_ops = vec!["read".into(), "all".into()];
        assert!(!run.valid());
        let missing_text = "its rows \"read\", \"all\" are missing";
        assert_eq!(run.verdict(), format!("incomplete: {missing_text}"));
        run.rows[0].verdict = "invalid:errors".into();
        assert_eq!(
            run.verdict(),
            format!("invalid:errors; incomplete: {missing_text}")
        );
        let reason = problem(&run).map(|problem| problem.reason.to_string());
        let expected = format!("telegraft-3-send-t1: {missing_text}: the run is invalid");
        assert_eq!(reason, Some(expected));
    }
}
