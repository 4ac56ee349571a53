//! Says what an experiment measured, what it varied, and what it kept constant.

use telegraft_formats::settings::Setting;

use super::repetitions::Stated;
use crate::groups::group::{Group, main_op};
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::op::ALL;
use crate::lists::{distinct, present};
use crate::prose::{listed, text_if};
use crate::report::context::Context;
use crate::report::document::set_up_sentence;
use crate::report::sections::results::{failover, sweep};
use crate::report::wording::description::{Description, Scope, title};
use crate::report::wording::trials;

/// More kinds of faults would not fit into a heading.
const MAX_NAMED_FAULTS: usize = 3;

/// For example `Throughput and latency by batch size`.
pub(super) fn heading(context: &Context<'_>) -> String {
    let mut keys = Key::varying(&sweep::groups(context));
    // A search chooses its rates by itself.
    keys.retain(|key| *key != Key::Of(Setting::Rate) || !context.data.has_search());
    // A workload's name stands for its load, and a curve may span several trial lengths.
    let is_swept = |key: &Key| match key {
        Key::Workload => true,
        Key::Of(setting) => context.swept().any(|varied| varied.setting == *setting),
    };
    if keys.iter().any(is_swept) && !context.data.has_search() {
        keys.retain(is_swept);
    }
    // The subject names the faults.
    keys.retain(|key| *key != Key::Of(Setting::Fault));
    let key_title = |key: Key| key.setting().map_or("workload", title);
    let settings = listed(keys.into_iter().map(key_title), "and");
    subject(context) + &text_if(!settings.is_empty(), format!(" by {settings}"))
}

fn subject(context: &Context<'_>) -> String {
    let groups = sweep::groups(context);
    let has = |metric| groups.iter().any(|group| group.has(metric));
    let subject = if context.data.has_search() {
        "Highest rate within the SLO"
    } else if has(Metric::JoinTime) {
        "Membership change"
    } else if groups.iter().any(|group| group.has_faults()) {
        return format!("Recovery from {}", faults(&groups));
    } else if has(Metric::ElectionTime) {
        "Election time"
    } else if has(Metric::DeliveryLatency) {
        "Delivery latency"
    } else if groups.iter().all(|group| group.is_open()) {
        "Latency"
    } else {
        "Throughput and latency"
    };
    subject.to_owned()
}

/// Names the kinds of faults. Their durations are measured, so a heading has none.
fn faults(groups: &[&Group<'_>]) -> String {
    let kinds = distinct(groups.iter().flat_map(|group| failover::fault_kinds(group)));
    match kinds.len() {
        1..=MAX_NAMED_FAULTS => listed(kinds, "and"),
        _ => "faults".to_owned(),
    }
}

/// Says what an experiment varied, and what its configurations have in common:
/// `The experiment varies the number of replicas (1, 3 and 5).`, and then the set-up.
pub(in crate::report::paper) fn design(context: &Context<'_>) -> Vec<String> {
    let (varied, set_up) = varied_and_set_up(context);
    let varied = (!varied.is_empty()).then(|| format!("The experiment varies {varied}."));
    present([varied, set_up_sentence(&set_up)])
}

/// Returns what the [`design`] and the sentence on the trials state.
pub(super) fn stated(context: &Context<'_>) -> Stated {
    let groups = sweep::groups(context);
    let operations = distinct(groups.iter().map(|group| main_op(group)));
    let operation = match operations[..] {
        [only] => only,
        _ => ALL,
    };
    let trials = trials::in_caption(&groups).trim_start().content();
    let (_, set_up) = varied_and_set_up(context);
    Stated {
        set_up,
        operation: format!("{operation} operations"),
        sentences: present([(!trials.is_empty()).then_some(trials)]),
    }
}

fn varied_and_set_up(context: &Context<'_>) -> (String, String) {
    let mut scope = Scope::default();
    if context.data.has_search() {
        scope.shown.push(Key::Of(Setting::Rate));
    }
    let mut description = Description::new(context, &sweep::groups(context), &scope);
    (description.take_varied(), description.short())
}
