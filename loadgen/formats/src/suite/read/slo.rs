//! `[slo.…]`: the SLOs of a run.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::suite::document::{Invalid, Item};
use crate::workload::bounds::{MAX_DURATION, MAX_RATE, MIN_RATE};
use crate::workload::{Arrival, Kind, SEEN, Slo, Workload};

/// The name of all operations together.
const ALL: &str = "all";

/// The shortest response time that results record.
const MIN_RESPONSE_TIME: Duration = Duration::from_micros(1);

pub(super) fn slo(item: &Item<'_>, workload: &Workload) -> Result<BTreeMap<String, Slo>, Invalid> {
    const FORM: &str = "tables by operation, such as [slo.send] with response_p99 = \"20ms\"";
    let table = item.table(FORM)?;
    let mut known = vec![ALL];
    known.extend(Kind::ALL.map(Kind::name));
    table.allow_only(&[known.as_slice(), &[SEEN]].concat())?;
    let mut operations: Vec<&str> = match workload.arrival {
        // The recording is read later, so any operation may be in it.
        Arrival::Trace { .. } => known,
        _ => workload.kinds().into_iter().map(Kind::name).collect(),
    };
    if workload.measures_delivery() {
        operations.push(SEEN);
    }
    let mut slos = BTreeMap::new();
    for (name, item) in table.items() {
        if name == SEEN && !workload.measures_delivery() {
            return Err(item.invalid("[slo.seen] needs [listening], or seen = true in [polling]"));
        }
        if name != ALL && !operations.contains(&name) {
            return Err(item.invalid(format!(
                "[slo.{name}] names an operation that this workload lacks: it has {}",
                operations.join(", ")
            )));
        }
        let slo = read_limits(&item)?;
        if name == SEEN && slo.ok_per_s.is_some() {
            let why =
                "[slo.seen] has no ok_per_s, because deliveries follow the sends: use `failed`";
            return Err(item.invalid(why));
        }
        slos.insert(name.to_owned(), slo);
    }
    if slos.is_empty() {
        return Err(item.invalid(format!("[slo] is empty: it takes {FORM}")));
    }
    Ok(slos)
}

/// Reads the SLOs of one operation.
fn read_limits(item: &Item<'_>) -> Result<Slo, Invalid> {
    let table = item.table("a table, such as [slo.send] with response_p99 = \"20ms\"")?;
    let mut known: Vec<&str> = Slo::default().responses().map(|(name, _)| name).into();
    known.extend(["failed", "ok_per_s"]);
    table.allow_only(&known)?;
    let response = |key| table.read(key, |item| item.duration(MIN_RESPONSE_TIME..=MAX_DURATION));
    let slo = Slo {
        response_p50: response("response_p50")?,
        response_p90: response("response_p90")?,
        response_p95: response("response_p95")?,
        response_p99: response("response_p99")?,
        response_p999: response("response_p999")?,
        response_max: response("response_max")?,
        failed: table.read("failed", Item::share)?,
        ok_per_s: table.read("ok_per_s", |item| {
            item.number(MIN_RATE..=MAX_RATE, " ops/s")
        })?,
    };
    if slo == Slo::default() {
        let known = known.join(", ");
        return Err(table.invalid(format!("an SLO names at least one of {known}")));
    }
    let mut limits = Vec::new();
    for (name, limit) in slo.responses() {
        if let Some(limit) = limit {
            limits.push((name, limit));
        }
    }
    for &[(lower, lower_limit), (higher, higher_limit)] in limits.array_windows() {
        if lower_limit > higher_limit {
            let item = table.get(lower).expect("its value was read");
            return Err(item.invalid(format!(
                "{lower} may not be above {higher}: a lower percentile cannot have a higher limit"
            )));
        }
    }
    Ok(slo)
}
