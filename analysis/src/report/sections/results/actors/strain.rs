//! What an overload does inside the cluster: batches grow, and the leader refuses requests.

use std::collections::BTreeMap;

use telegraft_formats::settings::Setting;

use super::{BATCH, DEPTH, REFUSALS, RunMetric, conditions, overall};
use crate::groups::differences::same_but;
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::listed;
use crate::number::sig3;

/// A mailbox counts as nearly full from this share of its size on.
const NEARLY_FULL: f64 = 0.9;

/// Says how large the batches are, with the fewest and the most clients of one series.
pub(super) fn batches(groups: &[&Group<'_>]) -> Option<String> {
    let is_unlimited = |group: &&&Group<'_>| !Setting::Batch.is_unusual(group.config());
    let lightest = *groups.iter().find(is_unlimited)?;
    let series = groups
        .iter()
        .filter(|group| same_but(group, lightest, &[Setting::Clients]));
    let heaviest = series.max_by_key(|group| group.config().clients)?;
    let mut text = format!(
        "The consensus actor has a mean batch size of {} with {}",
        sig3(overall(lightest, BATCH)?),
        conditions(lightest, None)
    );
    if heaviest.config().clients > lightest.config().clients {
        let clients = Setting::Clients.phrase(heaviest.config());
        text += &format!(", and {} with {clients}", sig3(overall(heaviest, BATCH)?));
    }
    Some(text + ".")
}

/// Says how often and why the leader refuses requests, if it does.
pub(super) fn refusals(group: &Group<'_>) -> Option<String> {
    let rate = overall(group, REFUSALS).filter(|rate| *rate > 0.0)?;
    let refuses = |run: &&&Run| REFUSALS.of(run, group).is_some_and(|rate| rate > 0.0);
    let mut text = format!(
        "With {}, the leader rejects {} requests/s.",
        conditions(group, None),
        sig3(rate)
    );
    let refusing = group.valid_runs.iter().filter(refuses).count();
    let trials = group.valid_runs.len();
    if refusing < trials {
        let calm = trials - refusing;
        text += &format!(" It rejects none in {calm} of {trials} trials");
        // A p99 beyond the timeout is the highest.
        let p99 = |run: &Run| RunMetric::P99.of(run, group).unwrap_or(f64::INFINITY);
        let runs = group.valid_runs.iter();
        let worst = runs.max_by(|one, other| p99(one).total_cmp(&p99(other)));
        text += match worst.filter(refuses) {
            Some(_) => ".",
            None => ", including the one with the highest p99.",
        };
    }
    let mut reasons: BTreeMap<&str, f64> = BTreeMap::new();
    for row in group.valid_runs.iter().flat_map(|run| &run.refusals) {
        *reasons.entry(&row.reason).or_default() += row.requests as f64;
    }
    text += &shares(&reasons);
    let depth = overall(group, DEPTH)?;
    let seems_to_have_room = depth < NEARLY_FULL * Setting::MailboxSize.rank(group.config());
    if seems_to_have_room && reasons.contains_key("mailbox") {
        text += &format!(
            " The queue depth of {} is a p99, so it does not show the rare moments at which the mailbox (capacity {}) is full.",
            sig3(depth),
            Setting::MailboxSize.amount(group.config())
        );
    }
    Some(text)
}

/// Names the reasons of refusals, each with its share of the refused requests.
fn shares(reasons: &BTreeMap<&str, f64>) -> String {
    let all: f64 = reasons.values().sum();
    let bound = |reason: &str| match reason {
        "mailbox" => "a full mailbox".to_owned(),
        "apply" => "apply lag".to_owned(),
        "open-proposals" => "too many pending proposals".to_owned(),
        other => format!("the limit {other}"),
    };
    let share = |(reason, requests): (&&str, &f64)| {
        format!("{} ({} %)", bound(reason), sig3(requests / all * 100.0))
    };
    match reasons.keys().collect::<Vec<_>>()[..] {
        [] => " These results do not record the reason.".to_owned(),
        [only] => format!(" The reason is always {}.", bound(only)),
        _ => {
            let shares: Vec<String> = reasons.iter().map(share).collect();
            format!(" The reasons are {}.", listed(&shares, "and"))
        }
    }
}
