//! `[[faults]]`: what happens to the cluster under load.

use std::time::Duration;

use crate::suite::document::{Invalid, Item};
use crate::workload::bounds::{MAX_DURATION, MAX_FAULTS, MIN_DURATION};
use crate::workload::{Fault, FaultAction, FaultTarget};

pub(super) fn faults(item: &Item<'_>) -> Result<Vec<Fault>, Invalid> {
    const EXAMPLE: &str = "[[faults]] with at = \"2s\", action = \"kill\" and to = \"leader\"";
    let items = item.list(MAX_FAULTS, EXAMPLE)?;
    let faults: Result<Vec<Fault>, Invalid> = items.iter().map(fault).collect();
    let mut faults = faults?;
    let has = |is_such: fn(FaultAction) -> bool| faults.iter().any(|fault| is_such(fault.action));
    if has(FaultAction::changes_members) && has(|action| action == FaultAction::Partition) {
        return Err(item.invalid(
            "a partition needs proxies between the replicas, and a new replica gets none: use two workloads",
        ));
    }
    faults.sort_by_key(|fault| fault.at);
    Ok(faults)
}

fn fault(item: &Item<'_>) -> Result<Fault, Invalid> {
    let table = item.table("tables, such as [[faults]] with at, action and to")?;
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
