//! The keys of an experiment's set-up: `set-up/clients`, and for one workload `set-up/chat/clients`.

use std::iter::once;

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::number::Number;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, Text};
use crate::report::wording::description::sites::has_slow_disk;

/// The TABLE of these keys. No report shows that table.
pub(crate) const SET_UP: &str = "set-up";

#[derive(Clone, Copy)]
enum Property {
    Setting(Key),
    /// All that were run, valid or not.
    Trials,
    Duration,
    WarmUp,
}

impl Property {
    fn key(self) -> &'static str {
        match self {
            Property::Setting(key) => key.column_key(),
            Property::Trials => "trials",
            Property::Duration => "duration_s",
            Property::WarmUp => "warmup_s",
        }
    }

    /// A setting that the configuration lacks is unknown. So an open loop's rate does not stand for a closed loop too.
    fn values(self, group: &Group<'_>) -> Vec<Cell> {
        // An interrupted run is shorter than the others, and a recording may end at any time.
        let seconds = |of_run: fn(&Run) -> f64| {
            let rounded = |run: &&Run| (of_run(run) * 1e3).round() / 1e3;
            let all = group.included_runs.iter().map(rounded);
            all.map(|seconds| Cell::Number(Number::setting(seconds)))
                .collect()
        };
        match self {
            // Its default singles out no replica unless there is a slow disk.
            Property::Setting(Key::Of(Setting::SlowReplica)) if !has_slow_disk(group.config()) => {
                vec![Cell::Unknown]
            }
            Property::Setting(key) => vec![
                key.value(group)
                    .as_ref()
                    .map_or(Cell::Unknown, Cell::setting),
            ],
            Property::Trials => vec![Cell::count(group.runs.len() as u64)],
            Property::Duration => seconds(|run| run.config().duration_s),
            Property::WarmUp => seconds(|run| run.config().warmup_s),
        }
    }

    fn distinct_values(self, groups: &[&Group<'_>]) -> Vec<Cell> {
        distinct(groups.iter().flat_map(|group| self.values(group)))
    }
}

/// Returns a row without a name for the whole experiment, and a row for each workload. A cell is
/// unknown unless the row's configurations have exactly one value.
pub(super) fn table(context: &Context<'_>) -> Table {
    // `null` has the load of the clusters beside it, and none of their other settings.
    let mut groups = context.select(|group| !group.is_null_system());
    if groups.is_empty() {
        groups = context.all();
    }
    let mut workloads = grouped_by(groups.iter().copied(), |group| &group.config().workload);
    // The order of the directories must not change the keys' file.
    workloads.sort_by_key(|same| &same[0].config().workload);
    let named = workloads.iter();
    let named = named.map(|same| (same[0].config().workload.as_str(), same));
    let rows: Vec<(&str, &Vec<&Group<'_>>)> = once(("", &groups)).chain(named).collect();

    let mut table = Table::new(SET_UP, Text::default(), &[]);
    let names = rows.iter().map(|(name, _)| Cell::text(*name));
    table.append_column(Column::text("row", ""), names);
    let of_trials = [Property::Trials, Property::Duration, Property::WarmUp];
    for property in Key::all().map(Property::Setting).chain(of_trials) {
        if property.distinct_values(&groups) == [Cell::Unknown] {
            continue;
        }
        let cells = rows
            .iter()
            .map(|(_, groups)| match &property.distinct_values(groups)[..] {
                [only] => only.clone(),
                _ => Cell::Unknown,
            });
        table.append_column(Column::number(property.key(), "", ""), cells);
    }
    table
}
