//! Reading of workloads. Each table of a workload's file has its own module here.

mod arrival;
pub(super) mod faults;
mod operations;
pub(super) mod population;
mod slo;

use std::collections::BTreeMap;
use std::path::Path;

use super::document::{Invalid, Item, Table};
use crate::workload::bounds::{MAX_SIZES, MAX_WEIGHT, MESSAGE_BYTES, SIGMA};
use crate::workload::trace::DEFAULT_SEND_BYTES;
use crate::workload::{Arrival, DEFAULT_MAX_ERRORS, Operations, Population, Sizes, Workload};

/// The top-level keys of a workload's file.
pub(super) const KEYS: [&str; 14] = [
    "description",
    "consistency",
    "targets",
    "transport",
    "message_bytes",
    "max_errors",
    "overload",
    "arrival",
    "population",
    "operations",
    "polling",
    "listening",
    "slo",
    "faults",
];

/// The default of `message_bytes` for a trace: the size of messages that the recording has no size
/// for.
pub(super) const DEFAULT_TRACE_BYTES: usize = DEFAULT_SEND_BYTES as usize;

/// Reads a workload. Relative paths in it start from `directory`.
pub(super) fn workload(
    table: &Table<'_>,
    name: &str,
    directory: &Path,
) -> Result<Workload, Invalid> {
    if let Some(clients) = table.get("clients") {
        return Err(clients.invalid(format!(
            "`clients` belongs in [{0}]: write [{0}], and under it model = \"closed\" and \
             clients = 64",
            table.path_of("arrival")
        )));
    }
    table.allow_only(&KEYS)?;
    let arrival = table.required(
        "arrival",
        "[arrival], with model = \"closed\" and clients = 64",
    )?;
    let (arrival, selection) = arrival::arrival(&arrival, directory)?;
    let (population, operations) = match arrival {
        Arrival::Trace { .. } => {
            refuse_recorded_tables(table)?;
            (population::PLACEHOLDER, Operations::default())
        }
        _ => population_and_operations(table, &arrival)?,
    };
    let faults = table.read("faults", faults::faults)?.unwrap_or_default();
    let description = table.read("description", |item| {
        item.text("a string, such as \"What it stands for\"")
    })?;
    let consistency = table.read("consistency", |item| item.name("consistency"))?;
    let targets = table.read("targets", |item| item.name("targets"))?;
    let overload = table.read("overload", Item::flag)?.unwrap_or(false);
    let expects_errors = overload || !faults.is_empty();
    let default_max_errors = if expects_errors {
        None
    } else {
        Some(DEFAULT_MAX_ERRORS)
    };
    let mut workload = Workload {
        name: name.to_owned(),
        description: description.unwrap_or_default().to_owned(),
        consistency: consistency.unwrap_or_default(),
        targets: targets.unwrap_or_default(),
        transport: table
            .read("transport", |item| item.name("transport"))?
            .unwrap_or_default(),
        message_bytes: message_bytes(table, &arrival)?,
        max_errors: table
            .read("max_errors", Item::share)?
            .or(default_max_errors),
        overload,
        population,
        polling: table.read("polling", |item| {
            operations::polling(item, &arrival, &population)
        })?,
        listening: table.read("listening", |item| operations::listening(item, &population))?,
        arrival,
        selection,
        operations,
        slo: BTreeMap::new(),
        faults,
    };
    if workload.measures_delivery() && workload.operations.send.is_none() {
        let why = "there are no messages to deliver: add [operations.send]";
        let item = table.get("listening").or_else(|| table.get("polling"));
        return Err(item.expect("one of them asks for it").invalid(why));
    }
    if let Some(item) = table.get("slo") {
        workload.slo = slo::slo(&item, &workload)?;
    }
    Ok(workload)
}

/// Refuses the tables that a trace takes from its recording.
fn refuse_recorded_tables(table: &Table<'_>) -> Result<(), Invalid> {
    for key in ["population", "operations", "polling", "listening"] {
        if let Some(item) = table.get(key) {
            return Err(item.invalid(format!(
                "a trace has no [{key}]: the recording defines the users, operations and times"
            )));
        }
    }
    Ok(())
}

/// Reads the population and the operations of a workload that is not a trace.
fn population_and_operations(
    table: &Table<'_>,
    arrival: &Arrival,
) -> Result<(Population, Operations), Invalid> {
    let population = table.required(
        "population",
        "[population], with users = 100, rooms = 20 and rooms_per_user = 3",
    )?;
    let population = population::population(&population)?;
    let operations = table
        .read("operations", operations::operations)?
        .unwrap_or_default();
    let error_at = |key, message| match table.get(key) {
        Some(item) => item.invalid(message),
        None => table.invalid(message),
    };
    if arrival.peak() == Some(0.0) {
        if table.get("polling").is_none() {
            let message =
                "no operation would be scheduled: a rate of 0 is for a workload with [polling]";
            return Err(error_at("arrival", message));
        }
    } else if operations == Operations::default() {
        let message = "name at least one operation (send, read, inbox, join, create-room), \
                       such as [operations.send]";
        return Err(error_at("operations", message));
    }
    Ok((population, operations))
}

const SIZE_FORMS: &str = "a size, such as 128 or \"1KiB\", { uniform = [32, 512] }, \
                     { log-normal = { median = 90, sigma = 0.9, max = \"4KiB\" } } or \
                     { table = [[64, 60], [512, 40]] }";
/// The reason for [`MESSAGE_BYTES`], for error messages.
const SIZE_NOTE: &str = " bytes: a message must hold its id, and fit the server's limit";

fn message_bytes(table: &Table<'_>, arrival: &Arrival) -> Result<Sizes, Invalid> {
    match table.get("message_bytes") {
        Some(item) => message_sizes(&item),
        None if matches!(arrival, Arrival::Trace { .. }) => Ok(Sizes::Fixed(DEFAULT_TRACE_BYTES)),
        None => Err(table.invalid("missing `message_bytes`, such as message_bytes = 128")),
    }
}

fn message_sizes(item: &Item<'_>) -> Result<Sizes, Invalid> {
    if item.is_number_or_text() {
        return Ok(Sizes::Fixed(item.bytes(MESSAGE_BYTES, SIZE_NOTE)?));
    }
    let (form, item) = item.choice(&["uniform", "log-normal", "table"], SIZE_FORMS)?;
    match form {
        "uniform" => {
            let [min, max] = item.pair("two sizes, such as [32, 512]")?;
            let from = min.bytes(MESSAGE_BYTES, SIZE_NOTE)?;
            let to = max.bytes(MESSAGE_BYTES, SIZE_NOTE)?;
            if from > to {
                return Err(max.invalid(format!(
                    "sizes from {from} to {to}: the smaller one comes first, such as [32, 512]"
                )));
            }
            Ok(Sizes::Uniform(from, to))
        }
        "log-normal" => {
            let table = item.table("{ median = 90, sigma = 0.9, max = \"4KiB\" }")?;
            table.allow_only(&["median", "sigma", "max"])?;
            let median = table.required("median", "median = 90")?;
            let median = median.bytes(MESSAGE_BYTES, SIZE_NOTE)?;
            let sigma = table.required("sigma", "sigma = 0.9")?.number(SIGMA, "")?;
            let max_item = table.required("max", "max = \"4KiB\"")?;
            let max = max_item.bytes(MESSAGE_BYTES, SIZE_NOTE)?;
            if max < median {
                return Err(max_item.invalid(format!("max cannot be below the median of {median}")));
            }
            Ok(Sizes::LogNormal { median, sigma, max })
        }
        _ => sizes_table(&item),
    }
}

fn sizes_table(item: &Item<'_>) -> Result<Sizes, Invalid> {
    const ROW: &str = "a size and its weight, such as [512, 30]";
    let max_weight = f64::from(MAX_WEIGHT);
    let mut sizes: Vec<(usize, f64)> = Vec::new();
    for row in item.list(MAX_SIZES, "[[64, 60], [512, 40]]")? {
        let [size, weight] = row.pair(ROW)?;
        let bytes = size.bytes(MESSAGE_BYTES, SIZE_NOTE)?;
        if sizes.iter().any(|(other, _)| *other == bytes) {
            let message = format!("the size {bytes} is listed twice: add up its weights");
            return Err(size.invalid(message));
        }
        sizes.push((bytes, weight.number(1.0 / max_weight..=max_weight, "")?));
    }
    Ok(Sizes::Table(sizes))
}
