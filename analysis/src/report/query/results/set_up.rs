//! The conditions that some configurations share, for the list in their caption.

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::{distinct, text_if};
use crate::report::query::dataset::Condition;
use crate::report::wording::context::Context;
use crate::report::wording::{load, phrases};

/// Names the workload and the cluster size if all groups share them, and then the `faults`.
pub(super) fn subject(groups: &[&Group<'_>], faults: &[String]) -> Vec<Condition> {
    let mut subject = Vec::new();
    if let Some(name) = shared_phrase(Key::Workload, groups) {
        subject.push(condition(Key::Workload, format!("{name} workload")));
    }
    let replicas = Key::Of(Setting::Replicas);
    if let Some(size) = shared_phrase(replicas, groups) {
        subject.push(condition(replicas, size));
    }
    for fault in faults {
        subject.push(condition(Key::Of(Setting::Fault), fault.clone()));
    }
    subject
}

fn shared_phrase(key: Key, groups: &[&Group<'_>]) -> Option<String> {
    // `null` has no replicas, and must not hide the size of the clusters beside it.
    let with_value = groups
        .iter()
        .filter(|group| key.value(group).is_some() || !group.is_null_system());
    match &distinct(with_value.map(|group| key.phrase(group)))[..] {
        [only] => Some(only.clone()),
        _ => None,
    }
}

/// Names the faults, unless they vary within a workload and so have a column or a legend.
pub(super) fn implied_faults(groups: &[&Group<'_>]) -> Vec<String> {
    if Key::varying(groups).contains(&Key::Of(Setting::Fault)) {
        return Vec::new();
    }
    let rows = || groups.iter().map(|group| group.config());
    let differs_by_workload = Setting::Fault.varies(rows());
    let with_faults = rows().filter(|row| Setting::Fault.differs_from_default(row));
    distinct(with_faults.map(|row| {
        let workload = text_if(differs_by_workload, format!(" in {}", row.workload));
        format!("fault{workload}: {}", Setting::Fault.amount(row))
    }))
}

/// Names the other settings that all groups share, and that readers would not assume.
pub(super) fn shared_settings(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<Condition> {
    let mut by_group = groups
        .iter()
        .map(|group| notable_conditions(context, group));
    let mut shared = by_group.next().unwrap_or_default();
    for conditions in by_group {
        shared.retain(|condition| conditions.contains(condition));
    }
    shared
}

fn notable_conditions(context: &Context<'_>, group: &Group<'_>) -> Vec<Condition> {
    let mut settings = phrases::notable_settings(context, group);
    // The subject has the faults.
    settings.retain(|setting| *setting != Setting::Fault);
    // The throughput of a closed loop depends on its clients.
    if !group.is_open() {
        settings.insert(0, Setting::Clients);
    }
    let mut conditions: Vec<Condition> = distinct(settings)
        .into_iter()
        .map(|setting| condition(Key::Of(setting), phrases::setting(setting, group.config())))
        .collect();
    let others = [
        load::replay(context, group),
        phrases::think_time(context, group),
    ];
    for phrase in others.into_iter().flatten() {
        conditions.push(Condition {
            dimension: None,
            phrase,
        });
    }
    conditions
}

fn condition(key: Key, phrase: String) -> Condition {
    Condition {
        dimension: Some(key.name()),
        phrase,
    }
}
