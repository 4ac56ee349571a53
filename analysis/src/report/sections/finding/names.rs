//! Names the configurations in a finding. A table's names are keys for programs, and may have the
//! checksum of a fault schedule. These have words instead.

use telegraft_formats::results::ArrivalModel;
use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::input::fault_schedule::behind_checksum;
use crate::report::context::Context;
use crate::report::document::Doubt;
use crate::report::sections::results::sweep;
use crate::report::wording::{cells, english, labels};

/// Tells a configuration from the others. The label may be empty.
pub(crate) fn label(context: &Context<'_>, group: &Group<'_>) -> String {
    label_along(context, &[group], None)
}

/// Names what some points of one curve `along` a setting have in common. A setting that only the
/// first point's system has is named with that system.
pub(crate) fn label_along(
    context: &Context<'_>,
    points: &[&Group<'_>],
    along: Option<Setting>,
) -> String {
    let is_missing = |key: Key| points.iter().any(|point| key.value(point).is_none());
    sweep::label_with(context, points, along, &|key, group| match key {
        Key::Of(Setting::Fault) if group.has_faults() => fault(context, group),
        Key::Of(setting @ (Setting::Rtt | Setting::SyncTime)) => {
            english::setting(setting, group.config())
        }
        Key::Of(Setting::Rate) if group.config().arrival == ArrivalModel::Trace => {
            value(context, Setting::Rate, group)
        }
        _ if along == Some(Setting::System) && is_missing(key) => {
            let system = value(context, Setting::System, group);
            format!("{} for {system}", labels::phrase(key, group))
        }
        _ => labels::phrase(key, group),
    })
}

/// Names a setting with a group's value, so that it can follow "with".
pub(crate) fn value(context: &Context<'_>, setting: Setting, group: &Group<'_>) -> String {
    let row = group.config();
    match (setting, slow_replica_role(group)) {
        (Setting::Rate, _) if row.arrival != ArrivalModel::Trace => {
            labels::phrase(Key::Of(setting), group)
        }
        (Setting::Fault, _) => fault(context, group),
        (Setting::SlowSyncTime, Some(role)) => {
            format!("{} fsync latency on {role}", setting.amount(row))
        }
        (Setting::SlowReplica, Some(role)) => format!("{} as {role}", setting.phrase(row)),
        _ => english::setting(setting, row),
    }
}

/// The effect of a slow disk depends on its replica's role.
fn slow_replica_role(group: &Group<'_>) -> Option<&'static str> {
    let places = group.config().places()?;
    let (slow, _) = places.slow_disk()?;
    Some(if slow == places.leader() {
        "the leader"
    } else {
        "a follower"
    })
}

/// For example `the fault “2 × kill follower at 500ms”`.
pub(crate) fn fault(context: &Context<'_>, group: &Group<'_>) -> String {
    match long_schedule(context, group) {
        Some(schedule) => format!("the faults “{schedule}”"),
        None => english::setting(Setting::Fault, group.config()),
    }
}

fn long_schedule(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    behind_checksum(&context.workload(group)?.faults, &group.runs)
}

/// Like [`cells::doubts`], with words for a long schedule of faults.
pub(super) fn doubts(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<Doubt> {
    let mut all = Vec::new();
    for group in groups {
        for mut doubt in cells::doubts(&[group]) {
            if long_schedule(context, group).is_some() {
                doubt.subject = label(context, group);
            }
            all.push(doubt);
        }
    }
    all
}
