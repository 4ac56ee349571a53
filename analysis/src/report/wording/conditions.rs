//! The conditions under which numbers were measured, in a line or two.

use telegraft_formats::results::{Environment, EventKind, NOTHING};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::FaultAction;

use super::hosts::{self, describe_cpu};
use crate::groups::settings::Aspect;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::system::{has_proxies, is_null_system};
use crate::lists::{distinct, grouped_by, join_non_empty, listed};
use crate::number::sig3;
use crate::report::document::text::one_line;

/// What separates the parts of a line.
const SEPARATOR: &str = " · ";

/// The conditions under which some runs were measured.
pub(crate) struct Conditions {
    /// The aspects that a reader would not assume, each with all its values.
    aspects: Vec<(Aspect, Vec<String>)>,
    has_delay_proxies: bool,
    has_partition_proxies: bool,
    /// The CPU, the disk and the build, in one line.
    pub(crate) machine: String,
}

impl Conditions {
    pub(crate) fn from_runs(data: &Data, runs: &[&Run]) -> Self {
        let is_listed = |setting| !matches!(setting, Setting::Targets | Setting::Rate);
        let mut aspects = Vec::new();
        for aspect in Aspect::all().filter(|aspect| aspect.is(is_listed)) {
            let mut values = distinct(runs.iter().map(|run| aspect.value(run.config())));
            values.retain(|value| value != NOTHING && !value.is_empty());
            let is_assumed = values.iter().all(|value| aspect.is_assumed(value));
            if !is_assumed {
                aspects.push((aspect, values));
            }
        }
        Conditions {
            aspects,
            has_delay_proxies: runs.iter().any(|run| has_proxies(run.config())),
            has_partition_proxies: runs.iter().any(|run| plans_partition(data, run)),
            machine: one_line(&machine(data, runs)),
        }
    }

    /// Keeps the settings that have only one value.
    pub(crate) fn common_to_all(mut self) -> Self {
        self.aspects.retain(|(_, values)| values.len() == 1);
        self
    }

    /// Returns the settings in one line.
    pub(crate) fn settings(&self) -> String {
        let aspects = self.aspects.iter();
        let mut parts: Vec<String> = aspects
            .map(|(aspect, values)| format!("{} {}", aspect.title(), listed(values, "or")))
            .collect();
        if self.has_delay_proxies {
            parts.push("delays injected by proxies".to_owned());
        }
        if self.has_partition_proxies {
            parts.push("proxies between replicas throughout each run with a partition".to_owned());
        }
        one_line(&parts.join(SEPARATOR))
    }

    /// Returns the settings and the machine in one line.
    pub(crate) fn line(&self) -> String {
        join_non_empty([self.settings(), self.machine.clone()], SEPARATOR)
    }
}

/// Whether a benchmark run was to have a partition. Its replicas then talk through proxies from the
/// start, which costs throughput.
fn plans_partition(data: &Data, run: &Run) -> bool {
    if run.is_stress() || is_null_system(run.config()) {
        return false;
    }
    let mut planned = data
        .workload_of(run)
        .into_iter()
        .flat_map(|workload| &workload.faults);
    // The events tell if `suite.toml` is missing.
    planned.any(|fault| fault.action == FaultAction::Partition)
        || run
            .events
            .iter()
            .any(|row| row.event == EventKind::Partition)
}

fn machine(data: &Data, runs: &[&Run]) -> String {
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
    values_by_directory(machines.into_iter())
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
