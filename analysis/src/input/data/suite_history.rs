//! Describes a suite that ended early, or whose program changed between its runs.

use std::collections::BTreeSet;

use telegraft_formats::results::Measurement;
use telegraft_formats::workload::counted;

use crate::input::data::Data;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::prose::text_if;

/// The runs that an unfinished suite has not made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MissingRuns {
    count: usize,
    planned: usize,
}

impl MissingRuns {
    /// Compares the runs that `bench` set out to make with those that have results or have `failed`.
    pub(in crate::input) fn find(
        unfinished: &[String],
        runs: &[Run],
        failed: &[&str],
    ) -> Option<Self> {
        let finished = runs.iter().filter(|run| !run.was_interrupted());
        let mut made: BTreeSet<&str> = finished.map(|run| &*run.config().run_id).collect();
        made.extend(failed);
        let missing = unfinished.iter().filter(|id| !made.contains(id.as_str()));
        let count = missing.count();
        if count == 0 {
            return None;
        }
        Some(MissingRuns {
            count,
            planned: made.len() + count,
        })
    }
}

impl Data {
    /// Returns a clause for each directory whose suite has not finished.
    pub(crate) fn missing_runs(&self) -> Vec<String> {
        let mut clauses = Vec::new();
        for source in &self.sources {
            if let Some(MissingRuns { count, planned }) = source.missing_runs {
                let in_directory = text_if(self.sources.len() > 1, format!(" in {}", source.name));
                let planned = counted(planned, "run");
                clauses.push(format!(
                    "the suite{in_directory} did not finish: the results lack {count} of {planned}"
                ));
            }
        }
        clauses
    }

    /// Returns a clause for each user's program that had several builds in one directory.
    pub(crate) fn program_changes(&self) -> Vec<String> {
        let hash = |run: &Run| run.config().measures.value(Measurement::ProgramHash);
        let runs = self.runs.iter();
        let runs = runs.filter(|run| hash(run).is_some() && !run.was_interrupted());
        let mut clauses = Vec::new();
        for runs in grouped_by(runs, |run| (run.source, run.config().system.to_string())) {
            if let Some(first_affected) = runs.iter().find(|run| hash(run) != hash(runs[0])) {
                clauses.push(format!(
                    "the program {} changed before run {}, so the results mix {} builds",
                    first_affected.config().system,
                    first_affected.name,
                    distinct(runs.iter().map(|run| hash(run))).len()
                ));
            }
        }
        clauses
    }
}
