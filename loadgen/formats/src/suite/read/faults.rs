//! `[[faults]]` and `--fault`: what happens to the cluster under load.

use std::time::Duration;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::suite::SuiteError;
use crate::suite::document::{Invalid, Item, Table};
use crate::workload::bounds::{MAX_DURATION, MAX_FAULTS, MIN_DURATION};
use crate::workload::{Fault, FaultAction, FaultTarget};

pub(super) fn faults(item: &Item<'_>) -> Result<Vec<Fault>, Invalid> {
    const EXAMPLE: &str = "[[faults]] with at = \"2s\", action = \"kill\" and to = \"leader\"";
    let items = item.list(MAX_FAULTS, EXAMPLE)?;
    let faults: Result<Vec<Fault>, Invalid> = items.iter().map(fault).collect();
    let mut faults = faults?;
    check_compatible(&faults).map_err(|why| item.invalid(why))?;
    faults.sort_by_key(|fault| fault.at);
    Ok(faults)
}

/// Checks that one run can have all these faults.
pub(in crate::suite) fn check_compatible(faults: &[Fault]) -> Result<(), &'static str> {
    let changes_members = faults.iter().any(|fault| fault.action.changes_members());
    let has_partition = faults
        .iter()
        .any(|fault| fault.action == FaultAction::Partition);
    if changes_members && has_partition {
        return Err(
            "a partition needs proxies between the replicas, and a new replica gets none: use two workloads",
        );
    }
    Ok(())
}

/// Parses the value of `--fault`: the keys of a `[[faults]]` table, as `at=2s,action=add`.
///
/// # Errors
/// The text is not a list of keys and values, or a file could not have this fault.
pub fn parse_fault(text: &str) -> Result<Fault, SuiteError> {
    let mut keys = DeTable::new();
    for pair in text.split(',') {
        let Some((key, value)) = pair.split_once('=') else {
            return Err(SuiteError::Override(format!(
                "{pair:?} is not KEY=VALUE: write a fault as at=2s,action=kill,to=leader,for=3s"
            )));
        };
        let key = key.trim();
        // Error messages show values in quotes, as files have them, and users may copy that.
        let value = DeValue::String(value.trim().trim_matches('"').into());
        let earlier = keys.insert(Spanned::new(0..0, key.into()), Spanned::new(0..0, value));
        if earlier.is_some() {
            return Err(SuiteError::Override(format!(
                "{key:?} is given twice: repeat --fault for another fault"
            )));
        }
    }
    let document = Spanned::new(0..0, keys);
    from_table(&Table::root(&document)).map_err(|error| SuiteError::Override(error.message))
}

fn fault(item: &Item<'_>) -> Result<Fault, Invalid> {
    from_table(&item.table("tables, such as [[faults]] with at, action and to")?)
}

fn from_table(table: &Table<'_>) -> Result<Fault, Invalid> {
    if let Some(kill) = table.get("kill") {
        return Err(kill.invalid(
            "a fault has no key `kill`: write action = \"kill\" and \
             to = \"leader\"",
        ));
    }
    table.allow_only(&["at", "action", "to", "for"])?;
    let at = table.required("at", "at = \"2s\"")?;
    let action = table.required("action", "action = \"kill\"")?;
    let action: FaultAction = action.name("action")?;
    let to = match (action, table.get("to")) {
        (FaultAction::Add, Some(to)) => {
            return Err(to.invalid("adding a replica has no target: leave `to` out"));
        }
        (FaultAction::Add, None) => FaultTarget::Follower,
        _ => table.required("to", "to = \"leader\"")?.name("replica")?,
    };
    let fault = Fault {
        at: at.duration(Duration::ZERO..=MAX_DURATION)?,
        action,
        to,
        lasts: table.read("for", |item| item.duration(MIN_DURATION..=MAX_DURATION))?,
    };
    match table.get("for") {
        Some(item) if fault.action == FaultAction::Restart => Err(item.invalid(
            "a restart has no `for`: the replica restarts immediately. To keep it down for a time, use a kill",
        )),
        Some(item) if fault.action.changes_members() => {
            Err(item.invalid("a new replica stays, so there is no `for`"))
        }
        _ => Ok(fault),
    }
}
