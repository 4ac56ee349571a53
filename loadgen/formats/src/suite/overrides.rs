//! Checks of the overrides, and their application to suites and workloads.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::{self, Path};
use std::time::Duration;

use telegraft_types::Consistency;

use super::DEFAULT_MAX_ERRORS;
use super::read::DEFAULT_TRACE_BYTES;
use super::read::faults::check_compatible;
use super::{Overrides, Suite, SuiteError, descriptions};
use crate::settings::{self, Setting, Value};
use crate::workload::bounds::{
    BUSIEST, MAX_DURATION, MAX_FAULTS, MAX_SEED, MIN_DURATION, REPLICAS, SPEED, TRIALS,
};
use crate::workload::names::check_plain;
use crate::workload::trace::{Columns, Selection};
use crate::workload::units::duration_text;
use crate::workload::{
    AS_NEEDED, Arrival, Fault, Operations, Sizes, Spacing, Stage, Targets, Transport, Workload,
    names,
};

/// Checks the values, and that they do not contradict each other.
pub(super) fn check(overrides: &Overrides) -> Result<(), SuiteError> {
    if overrides.trace.is_some() && overrides.workloads.is_some() {
        let message = "--replay replaces the workloads: it cannot be used with --workload";
        return Err(SuiteError::Override(message.to_owned()));
    }
    if overrides.trace.is_some() && (overrides.rate.is_some() || overrides.sweep.has(Setting::Rate))
    {
        return Err(SuiteError::Override(TRACE_HAS_NO_RATE.to_owned()));
    }
    for (setting, list) in overrides.sweep.lists() {
        check_distinct(&format!("values of --{}", setting.name()), Some(list))?;
    }
    for setting in Setting::except_system_and_replicas() {
        if let Some(value) = overrides.field(setting) {
            check_value(setting, value)?;
        }
    }
    for (setting, list) in overrides.sweep.lists() {
        for &value in list {
            check_value(setting, value)?;
        }
    }
    let faults = &overrides.faults;
    check_bounds(
        "the number of faults",
        Some(faults.len()),
        0..=MAX_FAULTS,
        usize::to_string,
    )?;
    check_compatible(faults).map_err(|why| SuiteError::Override(format!("--fault: {why}")))?;
    let systems = overrides.systems.as_ref();
    let names: Option<Vec<&str>> =
        systems.map(|systems| systems.iter().map(|system| system.name()).collect());
    check_distinct("systems", names.as_deref())?;
    check_distinct("replicas", overrides.replicas.as_deref())?;
    check_distinct("workloads", overrides.workloads.as_deref())?;
    for replicas in overrides.replicas.iter().flatten() {
        check_bounds("replicas", Some(*replicas), REPLICAS, usize::to_string)?;
    }
    let text = |duration: &Duration| duration_text(*duration);
    let durations = MIN_DURATION..=MAX_DURATION;
    check_bounds("the duration", overrides.duration, durations, text)?;
    let warmups = Duration::ZERO..=MAX_DURATION;
    check_bounds("the warm-up", overrides.warmup, warmups, text)?;
    let speed = overrides.speed;
    check_bounds("the speed of a trace", speed, SPEED, f64::to_string)?;
    check_bounds("the busiest window", overrides.busiest, BUSIEST, text)?;
    check_bounds("trials", overrides.trials, TRIALS, u32::to_string)?;
    check_bounds("the seed", overrides.seed, 0..=MAX_SEED, u64::to_string)
}

fn check_value(setting: Setting, value: Value) -> Result<(), SuiteError> {
    let checked = setting.definition().kind.check(value);
    checked.map_err(|why| SuiteError::Override(format!("--{}: {why}", setting.name())))
}

const TRACE_HAS_NO_RATE: &str =
    "a trace has its own timestamps, so it takes no rate: use --speed to make it faster or slower";

/// Checks that a list has at least one value and no duplicates.
fn check_distinct<T: PartialEq>(what: &str, values: Option<&[T]>) -> Result<(), SuiteError> {
    match values {
        Some([]) => {
            let message = format!("name at least one of the {what}");
            Err(SuiteError::Override(message))
        }
        Some(values) if has_duplicates(values) => Err(SuiteError::Override(format!(
            "one of the {what} is named twice: results could not tell the runs apart"
        ))),
        _ => Ok(()),
    }
}

/// Checks a value, if there is one, against its bounds. NaN is within no bounds.
fn check_bounds<T: PartialOrd>(
    what: &str,
    value: Option<T>,
    bounds: RangeInclusive<T>,
    text: impl Fn(&T) -> String,
) -> Result<(), SuiteError> {
    let Some(value) = value else {
        return Ok(());
    };
    settings::within(value, &bounds, text)
        .map_err(|why| SuiteError::Override(format!("{what}: {why}")))
}

fn has_duplicates<T: PartialEq>(values: &[T]) -> bool {
    (1..values.len()).any(|index| values[..index].contains(&values[index]))
}

/// Applies the overrides of a run's own settings, which a job with a single run takes too.
pub(super) fn apply_run_settings(suite: &mut Suite, overrides: &Overrides) {
    override_with(&mut suite.duration, &overrides.duration);
    override_with(&mut suite.warmup, &overrides.warmup);
    override_with(&mut suite.seed, &overrides.seed);
    override_with(&mut suite.durability, &overrides.durability);
    override_with(&mut suite.mailbox, &overrides.mailbox);
    suite.conditions = overrides.conditions.applied_to(suite.conditions);
    suite.sweep.apply(overrides);
}

/// Applies the overrides to a suite, except `trace`. [`check`] must have accepted them.
pub(super) fn apply(suite: &mut Suite, overrides: &Overrides) -> Result<(), SuiteError> {
    override_with(&mut suite.systems, &overrides.systems);
    override_with(&mut suite.replicas, &overrides.replicas);
    override_with(&mut suite.trials, &overrides.trials);
    apply_run_settings(suite, overrides);
    suite.sweep.fix_connections(overrides.clients);
    // A duration or a warm-up from the user applies to all runs, so none gets short trials.
    if overrides.duration.is_some() || overrides.warmup.is_some() {
        suite.short = None;
    }
    if let Some(short) = &mut suite.short {
        override_with(&mut short.trials, &overrides.trials);
    }
    check_replay_options(suite.all_workloads(), overrides)?;
    override_workloads(&mut suite.workloads, overrides)?;
    for part in &mut suite.also {
        override_workloads(&mut part.workloads, overrides)?;
        override_with(&mut part.systems, &overrides.systems);
        override_with(&mut part.trials, &overrides.trials);
        override_with(&mut part.durability, &overrides.durability);
        override_with(&mut part.mailbox, &overrides.mailbox);
        part.conditions = overrides.conditions.applied_to(part.conditions);
        part.sweep.apply(overrides);
        // The part's workloads have these overrides now. Clear the part's own settings, which would
        // otherwise take precedence.
        if overrides.consistency.is_some() {
            part.consistency = None;
        }
        if overrides.targets.is_some() {
            part.targets = None;
        }
        if overrides.rate.is_some() {
            part.rate = None;
        }
        if overrides.clients.is_some() {
            // A rate could replace a closed loop's number of clients, so a part with a rate keeps
            // the user's number.
            let has_rate = part.rate.is_some() || part.sweep.has(Setting::Rate);
            part.clients = if has_rate { overrides.clients } else { None };
        }
    }
    Ok(())
}

/// Replaces a value if there is an override for it.
fn override_with<T: Clone>(value: &mut T, replacement: &Option<T>) {
    if let Some(replacement) = replacement {
        value.clone_from(replacement);
    }
}

/// Applies the overrides that concern workloads, except `trace`.
pub(super) fn apply_to_workloads(
    workloads: &mut [Workload],
    overrides: &Overrides,
) -> Result<(), SuiteError> {
    check_replay_options(workloads.iter(), overrides)?;
    override_workloads(workloads, overrides)
}

/// Checks that there is a recording, if the overrides have an option for recordings.
fn check_replay_options<'a>(
    mut workloads: impl Iterator<Item = &'a Workload>,
    overrides: &Overrides,
) -> Result<(), SuiteError> {
    let is_trace = |workload: &Workload| matches!(workload.arrival, Arrival::Trace { .. });
    let columns = overrides.columns.as_ref();
    let is_only_date_order = columns.is_some_and(Columns::is_only_date_order);
    let options = [
        ("--speed", overrides.speed.is_some()),
        ("--date-order", is_only_date_order),
        ("--columns", columns.is_some()),
        ("--busiest", overrides.busiest.is_some()),
    ];
    match options.into_iter().find(|(_, is_given)| *is_given) {
        Some((option, _)) if !workloads.any(is_trace) => Err(SuiteError::Override(format!(
            "{option} is for a recording, but no workload replays one: add --replay FILE"
        ))),
        _ => Ok(()),
    }
}

fn override_workloads(workloads: &mut [Workload], overrides: &Overrides) -> Result<(), SuiteError> {
    for workload in workloads {
        descriptions::drop_outdated(workload, overrides);
        override_with(&mut workload.consistency, &overrides.consistency);
        override_with(&mut workload.targets, &overrides.targets);
        override_with(&mut workload.transport, &overrides.transport);
        if !overrides.faults.is_empty() {
            replace_faults(workload, &overrides.faults);
        }
        if let Some(rate) = overrides.rate {
            make_open_loop(workload, rate)?;
        }
        if let Some(bytes) = overrides.message_bytes {
            if matches!(workload.arrival, Arrival::Trace { .. }) {
                return Err(SuiteError::Override(format!(
                    "workload {}: a recording has its own message sizes",
                    workload.name
                )));
            }
            workload.message_bytes = Sizes::Fixed(bytes);
        }
        match &mut workload.arrival {
            Arrival::Closed { clients, .. } => override_with(clients, &overrides.clients),
            Arrival::Open { connections, .. } => override_with(connections, &overrides.clients),
            Arrival::Trace {
                connections, speed, ..
            } => {
                override_with(connections, &overrides.clients);
                override_with(speed, &overrides.speed);
                let selection = &mut workload.selection;
                if let Some(columns) = &overrides.columns {
                    selection.columns.replace_by(columns);
                }
                selection.busiest = overrides.busiest.or(selection.busiest);
            }
        }
    }
    Ok(())
}

fn replace_faults(workload: &mut Workload, faults: &[Fault]) {
    // As in a file, the default limit of errors applies only without faults.
    if workload.faults.is_empty() && workload.max_errors == Some(DEFAULT_MAX_ERRORS) {
        workload.max_errors = None;
    }
    workload.faults = faults.to_vec();
    workload.faults.sort_by_key(|fault| fault.at);
}

/// Makes the workload an open loop with a constant rate.
fn make_open_loop(workload: &mut Workload, rate: f64) -> Result<(), SuiteError> {
    let name = &workload.name;
    let (connections, spacing) = match workload.arrival {
        // The clients of a closed loop set its load. As connections, they would cap the rate.
        Arrival::Closed { .. } => (AS_NEEDED, Spacing::default()),
        Arrival::Open {
            connections,
            spacing,
            ..
        } => (connections, spacing),
        Arrival::Trace { .. } => {
            return Err(SuiteError::Override(format!(
                "workload {name}: {TRACE_HAS_NO_RATE}"
            )));
        }
    };
    if workload.operations == Operations::default() {
        return Err(SuiteError::Override(format!(
            "workload {name} only polls, so a rate does not apply"
        )));
    }
    workload.arrival = Arrival::Open {
        connections,
        spacing,
        stages: vec![Stage {
            rate,
            to: None,
            length: None,
        }],
    };
    Ok(())
}

/// Returns a workload that replays a recording. It has the file's name.
pub(super) fn replay_workload(file: &Path) -> Result<Workload, SuiteError> {
    let refused = |why: String| SuiteError::Override(format!("--replay {}: {why}", file.display()));
    let name = names::of_file(&file.file_stem().unwrap_or_default().to_string_lossy());
    check_plain("workload", &name).map_err(|error| refused(error.to_string()))?;
    let path = path::absolute(file).map_err(|error| refused(error.to_string()))?;
    if path.to_str().is_none() {
        return Err(refused(
            "the path is not UTF-8, so it cannot be written to suite.toml".to_owned(),
        ));
    }
    Ok(Workload {
        name,
        description: format!(
            "Replay of {}",
            file.file_name().unwrap_or_default().display()
        ),
        consistency: Consistency::default(),
        targets: Targets::default(),
        transport: Transport::default(),
        message_bytes: Sizes::Fixed(DEFAULT_TRACE_BYTES),
        max_errors: Some(DEFAULT_MAX_ERRORS),
        overload: false,
        population: super::read::population::PLACEHOLDER,
        arrival: Arrival::Trace {
            file: path,
            speed: 1.0,
            connections: AS_NEEDED,
        },
        selection: Selection::default(),
        operations: Operations::default(),
        polling: None,
        listening: None,
        slo: BTreeMap::new(),
        faults: Vec::new(),
    })
}
