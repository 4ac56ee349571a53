//! The machine and the build on which numbers were measured, in one line.

use telegraft_formats::results::Environment;

use super::hosts::{self, describe_cpu};
use crate::input::data::{Data, Source};
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by, present};
use crate::number::sig3;
use crate::prose::join_non_empty;
use crate::report::document::text::one_line;
use crate::report::document::{ShortNote, Text};

/// The caveat of a table whose values come from several machines or builds.
pub(crate) const MACHINES_DIFFER: &str = "Machines or builds differ.";

/// What separates the parts of a line.
const SEPARATOR: &str = " · ";

/// Returns the conditions of a saved table: the `details` of its description, and the machine.
pub(crate) fn conditions(details: String, machine: String) -> String {
    join_non_empty([details, machine], SEPARATOR)
}

/// Names the CPU, the disk and the build.
pub(crate) fn describe(data: &Data, runs: &[&Run]) -> String {
    let mut machines = Vec::new();
    for (source_index, source) in data.sources.iter().enumerate() {
        let Some(environment) = &source.environment else {
            continue;
        };
        if !runs.iter().any(|run| run.source == source_index) {
            continue;
        }
        let mut machine = if let Some(testbed) = &source.testbed {
            hosts::one_line_description(testbed)
        } else if runs
            .iter()
            .any(|run| run.source == source_index && !run.is_external())
        {
            [
                describe_cpu(environment),
                environment.file_system.clone(),
                fdatasync_summary(environment),
            ]
            .join(SEPARATOR)
        } else {
            // The cluster was started elsewhere, so the generator's disk does not matter.
            format!("load from {}", describe_cpu(environment))
        };
        if environment.profile != "release" {
            machine += &format!("{SEPARATOR}{} build", environment.profile);
        }
        machines.push((machine, &*source.name));
    }
    one_line(&values_by_directory(machines.into_iter()))
}

/// Returns what a table that is handed in must still print of the machines and builds. The text is
/// empty in all other outputs.
pub(crate) fn caveats(data: &Data, runs: &[&Run]) -> Text {
    let sources = distinct(runs.iter().map(|run| run.source));
    let come_from = |origin: &str, applies: fn(&Source) -> bool| {
        let count = sources
            .iter()
            .filter(|at| applies(&data.sources[**at]))
            .count();
        let values = if count == sources.len() {
            "Values"
        } else {
            "Some values"
        };
        (count > 0).then(|| format!("{values} come from {origin}."))
    };
    let is_debug_build = |source: &Source| {
        let environment = source.environment.as_ref();
        environment.is_some_and(|environment| environment.profile != "release")
    };
    let machines = distinct(runs.iter().map(|run| run.machine_and_build));
    let caveats = present([
        come_from("a quick draft", |source| source.options.draft),
        come_from("a debug build", is_debug_build),
        (machines.len() > 1).then(|| MACHINES_DIFFER.to_owned()),
    ]);
    Text::default().printed_as(caveats.into_iter().map(ShortNote::Caveat))
}

/// Returns the value that all directories share. If there are several values, returns each with its
/// directories.
pub(crate) fn values_by_directory<'a>(values: impl Iterator<Item = (String, &'a str)>) -> String {
    let by_value = grouped_by(distinct(values), |(value, _)| value.clone());
    let mut parts = Vec::new();
    for same_value in &by_value {
        let (value, _) = &same_value[0];
        if by_value.len() == 1 {
            return value.clone();
        }
        let directories: Vec<&str> = same_value.iter().map(|(_, directory)| *directory).collect();
        parts.push(format!("{value} ({})", directories.join(", ")));
    }
    parts.join(", ")
}

fn fdatasync_summary(environment: &Environment) -> String {
    let ms = |us: f64| sig3(us / 1000.0);
    let probe = &environment.fdatasync;
    format!(
        "fdatasync p50 {} ms, p99 {} ms",
        ms(probe.p50_us),
        ms(probe.p99_us)
    )
}
