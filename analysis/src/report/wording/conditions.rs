//! The conditions under which numbers were measured, in a line or two.

use telegraft_formats::results::{Environment, NOTHING};
use telegraft_formats::settings::Setting;

use super::hosts::{self, processor};
use crate::groups::settings::Aspect;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::system::has_proxies;
use crate::lists::{distinct, grouped_by, listed};
use crate::number::sig3;
use crate::report::document::text::one_line;

/// Returns the conditions under which `runs` were measured: the settings and the machine.
pub(crate) fn conditions(data: &Data, runs: &[&Run]) -> String {
    let lines = settings_and_machine(data, runs)
        .into_iter()
        .filter(|line| !line.is_empty());
    lines.collect::<Vec<String>>().join(" · ")
}

/// Returns the conditions that all runs share: the settings that have only one value, and the machine.
pub(crate) fn common_to_all(data: &Data) -> String {
    let runs: Vec<&Run> = data.runs.iter().collect();
    let [settings, machine] = settings_and_machine(data, &runs);
    let mut parts: Vec<&str> = settings.split(" · ").collect();
    parts.retain(|setting| !setting.contains(" or "));
    parts.push(&machine);
    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

/// Returns the settings and the machine as separate lines.
pub(crate) fn settings_and_machine(data: &Data, runs: &[&Run]) -> [String; 2] {
    let mut parts = Vec::new();
    let is_listed = |setting| !matches!(setting, Setting::Targets | Setting::Rate);
    for aspect in Aspect::all().filter(|aspect| aspect.is(is_listed)) {
        let value = of_runs(runs, |run| aspect.value(run.any()));
        if !value.is_empty() && !aspect.is_assumed(&value) {
            parts.push(format!("{aspect} {value}"));
        }
    }
    if runs.iter().any(|run| has_proxies(run.any())) {
        parts.push("delays by proxies".to_owned());
    }
    // If the cluster was started elsewhere, the generator's disk does not matter.
    let fresh = |at: usize| {
        runs.iter()
            .any(|run| run.source == at && !run.is_external())
    };
    let sources = data.sources.iter().enumerate();
    let sources = sources.filter(|(at, _)| runs.iter().any(|run| run.source == *at));
    let machine = each_once(sources.filter_map(|(at, source)| {
        let e = source.environment.as_ref()?;
        let build = match e.profile.as_str() {
            "release" => String::new(),
            other => format!(" · {other} build"),
        };
        let machine = if let Some(testbed) = &source.testbed {
            hosts::one_line_description(testbed)
        } else if fresh(at) {
            [processor(e), e.file_system.clone(), fdatasync_short(e)].join(" · ")
        } else {
            format!("load from {}", processor(e))
        };
        Some((format!("{machine}{build}"), &*source.name))
    }));
    [parts.join(" · "), machine].map(|line| one_line(&line))
}

/// Returns all values of a setting.
fn of_runs(runs: &[&Run], value: impl Fn(&Run) -> String) -> String {
    let mut found = distinct(runs.iter().map(|run| value(run)));
    found.retain(|value| value != NOTHING);
    listed(&found, "or")
}

/// Returns a value that all have in common. If there are several values, returns each with its
/// directories.
pub(crate) fn each_once<'a>(values: impl Iterator<Item = (String, &'a str)>) -> String {
    let found = grouped_by(distinct(values), |(value, _)| value.clone());
    let described = |same: &Vec<(String, &str)>| {
        let directories: Vec<&str> = same.iter().map(|(_, directory)| *directory).collect();
        format!("{} ({})", same[0].0, directories.join(", "))
    };
    match found.as_slice() {
        [only] => only[0].0.clone(),
        several => Vec::from_iter(several.iter().map(described)).join(", "),
    }
}

fn fdatasync_short(e: &Environment) -> String {
    let ms = |us: f64| sig3(us / 1000.0);
    let f = &e.fdatasync;
    format!("fdatasync p50 {} ms, p99 {} ms", ms(f.p50_us), ms(f.p99_us))
}
