//! Finds confounders: differences between the sides other than the one that is compared.

use std::collections::{BTreeSet, HashMap};
use std::time::SystemTime;

use telegraft_formats::results::utc;

use super::other_tools::SAME_TOOL;
use super::side::Side;
use crate::input::data::Data;
use crate::input::machine_and_build::{BUILD, HOST, MACHINE, OfEnvironment};
use crate::input::run::Run;
use crate::lists::present;
use crate::number::{sig3, spread};

/// The warning if values of a setting were measured in different directories.
pub(super) const DIFFERENT_DIRECTORIES: &str = "some values of the setting come from different directories, \
     measured at different times: machine drift can look like an effect of the setting";

/// The warning if `bench` was given its own binary as the baseline.
pub(super) const SAME_BINARY: &str =
    "the baseline and the current build are the same binary, so the builds cannot differ";

/// The warning if the sides come from different tools.
const OTHER_TOOL: &str = "different tools measured the sides, with different loads on \
     different systems: the cause of any difference is unknown";

/// The warning for directories that were measured one after the other.
pub(super) const NOT_INTERLEAVED: &str = "the directories were measured at different times: machine \
     drift can look like a change in the program";

/// Median fdatasync times are reported if they differ by more than this factor.
const MAX_FSYNC_RATIO: f64 = 1.2;

/// Two sides with their letters.
#[derive(Clone, Copy)]
pub(super) struct BothSides<'a> {
    pub(super) data: [&'a Data; 2],
    pub(super) letters: [&'a str; 2],
}

impl BothSides<'_> {
    /// Returns the facts that may invalidate the comparison of two sides.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        warnings.extend(self.shared_runs_warning());
        warnings.extend(self.drift_warning());
        warnings.extend(self.machine_warnings());
        for (data, letter) in self.data.into_iter().zip(self.letters) {
            warnings.extend(side_warnings(data, letter));
        }
        warnings
    }

    /// Returns the facts that may invalidate the comparison of two neighbouring sides of a trend.
    /// There is no check for drift, because a trend's sides are never interleaved.
    pub(super) fn neighbour_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        warnings.extend(self.shared_runs_warning());
        warnings.extend(self.machine_warnings());
        warnings
    }

    /// Whether both sides have runs, and no system in common.
    pub(super) fn systems_differ(&self) -> bool {
        let [a, b] = self.data.map(|data| {
            data.runs
                .iter()
                .map(|run| &run.config().system)
                .collect::<BTreeSet<_>>()
        });
        !a.is_empty() && !b.is_empty() && a.is_disjoint(&b)
    }

    /// Returns the differences that are to be expected: host names and builds.
    pub(super) fn expected_differences(&self) -> Vec<String> {
        let mut differences = self.differences(&[HOST]);
        differences.extend(self.differences(&BUILD));
        differences
    }

    /// Describes each of these properties of the environment that is known on both sides, and
    /// differs.
    fn differences(&self, properties: &[(&str, OfEnvironment)]) -> Vec<String> {
        let [letter_a, letter_b] = self.letters;
        let mut differences = Vec::new();
        for (name, property) in properties {
            let [a, b] = self.data.map(|data| distinct_values(data, *property));
            if a != b && !a.is_empty() && !b.is_empty() {
                differences.push(format!("{name} {a} ({letter_a}), {b} ({letter_b})"));
            }
        }
        differences
    }

    /// Warns if the machines differ, or if their disks have different fsync latencies.
    fn machine_warnings(&self) -> Vec<String> {
        let [letter_a, letter_b] = self.letters;
        let mut warnings = Vec::new();
        let machines = self.differences(&MACHINE);
        if !machines.is_empty() {
            warnings.push(format!(
                "{letter_a} and {letter_b} ran on different machines, which may explain a difference: {}",
                machines.join("; ")
            ));
        }
        let median_fsync_us = |data: &Data| {
            let environments = data.environments();
            spread(environments.map(|environment| environment.fdatasync.p50_us))
                .map(|spread| spread.median)
        };
        if let [Some(a), Some(b)] = self.data.map(median_fsync_us)
            && a.max(b) / a.min(b) > MAX_FSYNC_RATIO
        {
            warnings.push(format!(
                "disk latency also changed: before the runs, an fdatasync took {} ms ({letter_a}) and {} ms \
                 ({letter_b})",
                sig3(a / 1000.0),
                sig3(b / 1000.0)
            ));
        }
        warnings
    }

    /// Warns about runs that are on both sides.
    fn shared_runs_warning(&self) -> Option<String> {
        let [a, b] = self.data;
        let in_a: HashMap<RunKey<'_>, &Run> = keys(a).zip(&a.runs).collect();
        let is_in_a = |(key, run): &(RunKey<'_>, &Run)| {
            in_a.get(key).is_some_and(|other| other.rows == run.rows)
        };
        let count = keys(b).zip(&b.runs).filter(is_in_a).count();
        let [letter_a, letter_b] = self.letters;
        let runs_are = match count {
            0 => return None,
            1 => "run is",
            _ => "runs are",
        };
        Some(format!(
            "{count} {runs_are} on both sides ({letter_a} and {letter_b}), and cannot differ there"
        ))
    }

    /// Warns unless both sides were measured during the same period.
    fn drift_warning(&self) -> Option<String> {
        let [a, b] = self.data.map(period);
        let [a_from, a_to] = a?;
        let [b_from, b_to] = b?;
        let middle = |from: SystemTime, to: SystemTime| {
            from + to.duration_since(from).unwrap_or_default() / 2
        };
        // The sides were interleaved if the middle of each period lies within the other one.
        let is_interleaved = (b_from..=b_to).contains(&middle(a_from, a_to))
            && (a_from..=a_to).contains(&middle(b_from, b_to));
        if is_interleaved && a_from != a_to {
            return None;
        }
        let [letter_a, letter_b] = self.letters;
        let [a_from, a_to, b_from, b_to] = [a_from, a_to, b_from, b_to].map(format_to_minute);
        Some(format!(
            "{letter_a} was measured from {a_from} to {a_to}, {letter_b} from {b_from} to {b_to}: machine \
             drift can look like a change in the program"
        ))
    }
}

/// Returns the facts that may invalidate a comparison with the output of another tool.
pub(super) fn other_tool_warnings(a: &Side, b: &Side) -> Vec<String> {
    match (a, b) {
        (Side::OtherTool(a), Side::OtherTool(b)) if a.has_same_tool(b) => {
            present([a.shared_trials_warning(b), Some(SAME_TOOL.to_owned())])
        }
        _ => vec![OTHER_TOOL.to_owned()],
    }
}

/// Says which runs are on both sides. They pull every ratio towards 1, and so can hide a regression.
pub(super) fn shared_runs(sides: [&Side; 2], letters: [&str; 2]) -> Option<String> {
    match sides {
        [Side::Results(a), Side::Results(b)] => {
            let data = [&**a, &**b];
            BothSides { data, letters }.shared_runs_warning()
        }
        [Side::OtherTool(a), Side::OtherTool(b)] => a.shared_trials_warning(b),
        _ => None,
    }
}

/// Lists the values that a property has in the environments of one side.
fn distinct_values(data: &Data, property: OfEnvironment) -> String {
    let values: BTreeSet<String> = data.environments().map(property).collect();
    values.into_iter().collect::<Vec<_>>().join(" and ")
}

/// Returns the facts that may invalidate the numbers of one side.
pub(super) fn side_warnings(data: &Data, letter: &str) -> Vec<String> {
    let without_environment = data
        .sources
        .iter()
        .filter(|source| source.environment.is_none());
    let mut warnings: Vec<String> = without_environment
        .map(|source| format!("the machine of {} ({letter}) is unknown", source.name))
        .collect();
    let first = data.runs.first().map(|run| run.machine_and_build);
    let mut runs = data.runs.iter();
    if runs.any(|run| Some(run.machine_and_build) != first) {
        let all_known = data
            .sources
            .iter()
            .all(|source| source.environment.is_some());
        let verb = if all_known { "are" } else { "may be" };
        warnings.push(format!(
            "the directories of {letter} {verb} from different machines or builds, but are pooled"
        ));
    }
    warnings
}

/// Returns when the first and the last run of a side started.
pub(super) fn period(data: &Data) -> Option<[SystemTime; 2]> {
    let started = |run: &Run| utc::parse(&run.config().started_at);
    let times = || data.runs.iter().filter_map(started);
    Some([times().min()?, times().max()?])
}

/// Returns a time without seconds: `2026-03-01 12:30`.
pub(super) fn format_to_minute(moment: SystemTime) -> String {
    let text = utc::rfc3339(moment).replace('T', " ");
    text.chars().take("2026-03-01 12:30".len()).collect()
}

/// Identifies a run independently of its directory.
#[derive(PartialEq, Eq, Hash)]
struct RunKey<'a> {
    nonce: Option<&'a str>,
    run_id: &'a str,
    config_hash: &'a str,
    seed: u64,
    started_at: &'a str,
}

fn keys(data: &Data) -> impl Iterator<Item = RunKey<'_>> {
    data.runs.iter().map(|run| {
        let row = run.config();
        RunKey {
            nonce: data.sources[run.source].nonce(),
            run_id: &row.run_id,
            config_hash: &row.config_hash,
            seed: row.seed,
            started_at: &row.started_at,
        }
    })
}
