//! The lists of a suite and of its parts: systems, replica counts and workloads.

use std::path::Path;

use super::document::{Invalid, Item, Table};
use super::load::{is_suite, read_workload_file};
use super::source::{Source, WORKLOADS};
use super::{Overrides, SuiteError, read, system_file};
use crate::systems::System;
use crate::workload::Workload;
use crate::workload::bounds::{MAX_LISTED, REPLICAS, TRIALS};
use crate::workload::names::check_plain;

/// The key of the workloads that a suite's file defines itself. They take precedence over files and
/// built-in workloads of the same name.
pub(super) const INLINE_KEY: &str = "workload";

/// An example of a list of workloads, for error messages.
pub(super) const EXAMPLE: &str = "[\"write-heavy\"]";

/// Reads the `systems` of a suite or a part, unless a user's own program replaces them. The suite
/// in a result directory lists that program by name, and such a name cannot be parsed as a system.
pub(super) fn systems(
    table: &Table<'_>,
    overrides: &Overrides,
) -> Result<Option<Vec<System>>, Invalid> {
    if overrides.has_own_program() {
        return Ok(None);
    }
    let system = |item: &Item<'_>| {
        item.name("system").map_err(|mut error| {
            error.message += ". A system of your own starts only with --system-file";
            error
        })
    };
    table.read("systems", |list| {
        read_distinct(list, "[\"telegraft\", \"null\"]", system)
    })
}

pub(super) fn replicas(item: &Item<'_>) -> Result<Vec<usize>, Invalid> {
    read_distinct(item, "[1, 3, 5]", |item| {
        item.count(REPLICAS, " replicas per cluster")
    })
}

pub(super) fn trials(item: &Item<'_>) -> Result<u32, Invalid> {
    item.count(TRIALS, " trials")
}

/// Finds the workloads that a list in a file names. Also returns the byte offset of each name.
pub(super) fn listed_workloads(
    source: &Source,
    list: &Item<'_>,
    inline: &[Workload],
) -> Result<(Vec<Workload>, Vec<usize>), SuiteError> {
    let mut workloads = Vec::new();
    let mut offsets = Vec::new();
    for item in source.located(list.list(MAX_LISTED, EXAMPLE))? {
        let name = item.text("names of workloads, such as [\"write-heavy\"]");
        let name = source.located(name)?;
        let workload = find_workload(name, source.directory.as_deref(), inline);
        let workload = workload.map_err(|error| match error {
            SuiteError::NotFound { .. } => source.error_at(item.offset, error.to_string()),
            error => error,
        })?;
        push_unique(&mut workloads, workload)
            .map_err(|error| source.error_at(item.offset, error.to_string()))?;
        offsets.push(item.offset);
    }
    Ok((workloads, offsets))
}

/// Finds the workloads that the command line names. Paths are relative to the working directory.
pub(super) fn from_command_line(
    names: &[String],
    inline: &[Workload],
) -> Result<Vec<Workload>, SuiteError> {
    let mut workloads = Vec::new();
    for name in names {
        let workload = find_workload(name, None, inline)?;
        push_unique(&mut workloads, workload)?;
    }
    Ok(workloads)
}

fn push_unique(workloads: &mut Vec<Workload>, workload: Workload) -> Result<(), SuiteError> {
    if workloads.iter().any(|other| other.name == workload.name) {
        return Err(SuiteError::Override(format!(
            "two workloads have the name {}: results could not tell them apart",
            workload.name
        )));
    }
    workloads.push(workload);
    Ok(())
}

fn find_workload(
    name: &str,
    directory: Option<&Path>,
    inline: &[Workload],
) -> Result<Workload, SuiteError> {
    if let Some(workload) = inline.iter().find(|workload| workload.name == name) {
        return Ok(workload.clone());
    }
    let mut found = Source::find("workload", name, directory, &[&WORKLOADS]);
    if let Err(SuiteError::NotFound { known, .. }) = &mut found {
        known.splice(0..0, inline.iter().map(|workload| workload.name.clone()));
    }
    let source = found?;
    let document = source.parse()?;
    let table = Table::root(&document);
    system_file::reject(&source, &table)?;
    if is_suite(&table) {
        let message = format!("this is a suite, not a workload: run telegraft bench {name}");
        return Err(source.error_at(0, message));
    }
    read_workload_file(&source, &table)
}

/// Reads a list without duplicates.
pub(super) fn read_distinct<T: PartialEq>(
    item: &Item<'_>,
    example: &str,
    read: impl Fn(&Item<'_>) -> Result<T, Invalid>,
) -> Result<Vec<T>, Invalid> {
    let mut values = Vec::new();
    for item in item.list(MAX_LISTED, example)? {
        let value = read(&item)?;
        if values.contains(&value) {
            return Err(
                item.invalid_value("this is listed twice: results could not tell the runs apart")
            );
        }
        values.push(value);
    }
    Ok(values)
}

/// Reads the workloads that a suite's file defines itself, in alphabetical order.
pub(super) fn read_inline_workloads(
    source: &Source,
    table: &Table<'_>,
) -> Result<Vec<Workload>, Invalid> {
    let Some(item) = table.get(INLINE_KEY) else {
        return Ok(Vec::new());
    };
    let table = item.table("tables by name, such as [workload.mine]")?;
    let directory = source.directory.as_deref().unwrap_or(Path::new(""));
    let read = |(name, item): (&str, Item<'_>)| {
        check_plain("workload", name).map_err(|error| item.invalid(error.to_string()))?;
        let table = item.table("a workload, such as [workload.mine]")?;
        read::workload(&table, name, directory)
    };
    table.items().map(read).collect()
}
