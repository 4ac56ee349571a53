//! The list of a suite's runs, for people who want to know how long it takes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{RunSettings, Suite, SuiteError};
use crate::workload::bounds::MAX_DURATION;
use crate::workload::units::rounded_duration_text;
use crate::workload::{counted, printable};

/// Lists the configurations of a suite with their trials, the round trips that they use, and the
/// total time under load.
///
/// # Errors
/// As for [`Suite::configurations`].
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
    let places = configurations.iter().filter_map(RunSettings::places);
    let mut pairs = BTreeSet::new();
    for placement in places {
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
    // The number of runs with each warm-up, duration and count of operations.
    let mut runs: BTreeMap<(Duration, Duration, Option<u64>), u32> = BTreeMap::new();
    for configuration in &configurations {
        let trials = counted(configuration.trials as usize, "trial");
        text += &format!("  {:<width$}  {trials}\n", configuration.name);
        let count = configuration.added.operations();
        *runs
            .entry((configuration.warmup, configuration.duration, count))
            .or_default() += configuration.trials;
    }
    // The time of a run with a fixed number of operations is not known beforehand.
    let mut load = Some(Duration::ZERO);
    let mut kinds = Vec::new();
    for ((warmup, duration, count), runs) in runs {
        if count.is_some() {
            load = None;
        } else if let Some(total) = &mut load {
            *total += (warmup + duration) * runs;
        }
        let runs = counted(runs as usize, "run");
        let time = rounded_duration_text(duration);
        let measured = match count.map(|count| counted(count as usize, "operation")) {
            None => time,
            Some(count) if duration == MAX_DURATION => count,
            Some(count) => format!("{count} (at most {time})"),
        };
        kinds.push(format!(
            "{runs} of {} + {measured}",
            rounded_duration_text(warmup)
        ));
    }
    let load = load.map_or_else(String::new, |load| match load.as_secs() {
        seconds if seconds >= 120 => format!(": {} min of load", seconds.div_ceil(60)),
        _ => format!(": {} of load", rounded_duration_text(load)),
    });
    text += &format!("\n{}{load}.\n", kinds.join(" and "));
    let elections: usize = configurations
        .iter()
        .map(|configuration| configuration.added.elections() * configuration.trials as usize)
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
