//! Lists a suite's runs and their total duration.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::explain::{number, replay_text};
use super::{RunSettings, Suite, SuiteError};
use crate::workload::bounds::MAX_DURATION;
use crate::workload::units::rounded_duration_text;
use crate::workload::{Arrival, counted, printable};

/// Lists the configurations of a suite with their trials, the round trips that they use, and the
/// total time under load.
///
/// # Errors
/// As for [`Suite::resolve`].
pub fn outline(suite: &Suite) -> Result<String, SuiteError> {
    let configurations = suite.resolve()?;
    let mut text = format!("{}\n", suite.name);
    if !suite.description.is_empty() {
        let description = printable(suite.description.trim_end());
        text += &format!("  {}.\n", description.trim_end_matches('.'));
    }
    for sweep in suite.sweeps() {
        text += &format!("  It sweeps {sweep}.\n");
    }
    let load_notes: BTreeSet<String> = configurations.iter().filter_map(load_note).collect();
    for note in load_notes {
        text += &format!("  {note}.\n");
    }
    let placements = configurations.iter().filter_map(RunSettings::places);
    let mut pairs = BTreeSet::new();
    for placement in placements {
        pairs.extend(placement.pairs());
    }
    if !pairs.is_empty() {
        text += "\nRTTs between sites\n";
    }
    for ([one, other], time) in pairs {
        text += &format!("  {one} – {other}: {} ms\n", time.as_nanos() as f64 / 1e6);
    }
    text += "\nConfigurations (trials are interleaved)\n";
    let widths = configurations
        .iter()
        .map(|configuration| configuration.name.len());
    let width = widths.max().unwrap_or(0);
    let mut runs_by_length: BTreeMap<_, u32> = BTreeMap::new();
    for configuration in &configurations {
        let trials = counted(configuration.trials as usize, "trial");
        text += &format!("  {:<width$}  {trials}\n", configuration.name);
        let operations = configuration.extra_settings.operations();
        let length = (configuration.warmup, configuration.duration, operations);
        *runs_by_length.entry(length).or_default() += configuration.trials;
    }
    // The time of a run with a fixed number of operations is not known beforehand.
    let mut load_time = Some(Duration::ZERO);
    let mut run_groups = Vec::new();
    for ((warmup, duration, operations), runs) in runs_by_length {
        if operations.is_some() {
            load_time = None;
        } else if let Some(total) = &mut load_time {
            *total += (warmup + duration) * runs;
        }
        let runs = counted(runs as usize, "run");
        let time = rounded_duration_text(duration);
        let measured = match operations.map(|count| counted(count as usize, "operation")) {
            None => time,
            Some(count) if duration == MAX_DURATION => count,
            Some(count) => format!("{count} (at most {time})"),
        };
        run_groups.push(format!(
            "{runs} of {} + {measured}",
            rounded_duration_text(warmup)
        ));
    }
    let total = match load_time {
        None => String::new(),
        Some(time) if time.as_secs() >= 120 => {
            // The estimate of the total time is rounded alike, so it is never the shorter one.
            format!(": {} min of load", (time.as_secs() + 30) / 60)
        }
        Some(time) => format!(": {} of load", rounded_duration_text(time)),
    };
    text += &format!("\n{}{total}.\n", run_groups.join(" and "));
    let elections: usize = configurations
        .iter()
        .map(|configuration| {
            configuration.extra_settings.elections() * configuration.trials as usize
        })
        .sum();
    if elections > 0 {
        let elections = counted(elections, "election");
        text += &format!(
            "The runs also time {elections}, each taking about one election timeout plus a restart.\n"
        );
    }
    if let Some(stress) = &suite.stress {
        text += &format!(
            "Then a stress run of {} on {}.\n",
            rounded_duration_text(stress.duration),
            counted(stress.replicas, "replica")
        );
        if suite.systems.iter().any(|system| system.file().is_some()) {
            text += "Each of your programs gets that run, and then the situations (scripted fault scenarios).\n";
        }
    }
    Ok(text)
}

/// Says what a configuration's name and settings do not say about its load.
fn load_note(configuration: &RunSettings) -> Option<String> {
    let workload = &configuration.workload;
    if let Arrival::Trace { file, speed, .. } = &workload.arrival {
        return Some(replay_text(file, *speed));
    }
    configuration.extra_settings.reads()?;
    let polls = number(workload.polling?.rate(&workload.population));
    Some(format!(
        "The share of reads excludes the {polls} polls/s of {}",
        workload.name
    ))
}
