//! Reads a suite's sites and placement, and checks that they fit together.

use telegraft_types::Durability;

use super::document::{Invalid, Item, Table};
use super::{RunSettings, SuiteError, Sweep, round_trips};
use crate::places::Places;
use crate::settings::sites::{Form, WORLD};
use crate::settings::{Added, Setting, Topic, Value};
use crate::systems::{Promise, System};
use crate::workload::bounds::MAX_RUNS;

/// Reads a site, a placement or round trips.
pub(super) fn read(form: Form, item: &Item<'_>) -> Result<&'static str, Invalid> {
    let text = match form {
        Form::RoundTrips => round_trips::read(item)?,
        _ => item.text("a string of site names")?.to_owned(),
    };
    let parsed = form.parse(&text);
    parsed.map_err(|why| item.invalid(why.to_string()))
}

/// Checks that the sites, the placement and the slow replica of a suite or a part fit together. An
/// error points at the setting, if the table has it.
pub(super) fn check(table: &Table<'_>, sweep: &Sweep, replicas: &[usize]) -> Result<(), Invalid> {
    let sweep = sweep.only_topic(Topic::Places);
    if sweep.size() > MAX_RUNS {
        // Skip the check: a suite with this many combinations is refused later, when its runs are
        // counted.
        return Ok(());
    }
    for combination in sweep.combinations(System::Telegraft) {
        let settings = combination.overrides.sweep.extra_settings();
        if let Some(error) = replicas
            .iter()
            .find_map(|count| Places::of(&settings, *count).err())
        {
            let item = table.get(error.setting().key());
            return Err(Invalid {
                offset: item.map_or(table.offset, |item| item.offset),
                message: error.to_string(),
            });
        }
    }
    Ok(())
}

/// The error for a slow replica without a slow disk.
pub const NO_SLOW_DISK: &str = "--slow-replica only chooses the replica: say how slow it is with --slow-sync-time 50ms \
    (slow_sync_time in a suite). For one distant replica, use --network world and --placement instead";

/// Returns why the slow replica would be no slower than the others. A report would then claim that
/// a slow disk costs nothing.
fn why_not_slower(configuration: &RunSettings) -> Option<&'static str> {
    let settings = &configuration.extra_settings;
    match settings.value(Setting::SlowSyncTime) {
        Some(Value::Time(slow)) if !slow.is_zero() => {
            if configuration.durability == Durability::None {
                return Some(
                    "slow_sync_time has no effect with durability none: leave one of them out",
                );
            }
            if slow < configuration.conditions.cluster.sync_time {
                return Some("slow_sync_time must not be below sync_time");
            }
        }
        _ => {
            let has_slow_time = settings.text(Setting::SlowSyncTime).is_some();
            if !settings.is_default(Setting::SlowReplica) && !has_slow_time {
                return Some(NO_SLOW_DISK);
            }
        }
    }
    None
}

/// Names the option and the key of a suite that give a setting its value, because the user may have
/// typed either. A table of round trips has no option.
fn option_name(setting: Setting, settings: &Added) -> String {
    match setting {
        Setting::RoundTrips if settings.text(setting) == Some(WORLD) => {
            format!("--network {WORLD} (network in a suite)")
        }
        Setting::RoundTrips => setting.key().to_owned(),
        _ => format!("--{} ({} in a suite)", setting.name(), setting.key()),
    }
}

/// Checks that a configuration's system, workload and timeouts allow its sites and its slow disk.
pub(super) fn check_configuration(configuration: &RunSettings) -> Result<(), SuiteError> {
    let settings = &configuration.extra_settings;
    let Some(setting) = Places::first_setting(settings) else {
        return Ok(());
    };
    let option = option_name(setting, settings);
    let system = configuration.system;
    let workload = &configuration.workload.name;
    let can_simulate_delays = system.promises().has(Promise::Conditions);
    let why = if !can_simulate_delays {
        format!(
            "{system} cannot have {option}, because only Telegraft's replicas delay single links and disks: leave {system} out"
        )
    } else if !configuration.workload.faults.is_empty() {
        format!(
            "workload {workload} has faults, and with {option} the leader is pinned: leave one of them out"
        )
    } else if let Some(why) = why_not_slower(configuration) {
        why.to_owned()
    } else {
        let rtt = configuration.conditions.cluster.network.round_trip;
        let timeout = settings.election_timeout().unwrap_or_default();
        let checked = match Places::of(settings, configuration.replicas) {
            Ok(Some(places)) => places.check_with(rtt, timeout),
            Ok(None) => Ok(()),
            Err(error) => Err(error),
        };
        match checked {
            Ok(()) => return Ok(()),
            Err(error) => error.to_string(),
        }
    };
    Err(SuiteError::Override(why))
}
