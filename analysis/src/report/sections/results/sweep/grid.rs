//! Tabulates a sweep as a grid, for `tables/` and JSON. Its keys differ from `telegraft table`'s.

use std::cmp::Reverse;

use telegraft_formats::settings::Setting;

use crate::groups::differences::share_curve;
use crate::groups::faults::fault_free;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::neighbours::FixedValues;
use crate::input::op::ALL;
use crate::lists::{distinct, grouped_by_fit, grouped_by_key_and_fit};
use crate::report::context::Context;
use crate::report::context::varied::Varied;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::cells;
use crate::report::wording::labels::phrase;

/// Returns the main metric of a sweep over several keys. The setting with the fewest values has the
/// columns.
pub(crate) fn table<'c>(context: &'c Context<'c>) -> Option<Table> {
    let value_count = |varied: &&Varied| varied.value_count(&context.groups);
    let candidates = context.swept().filter(|varied| value_count(varied) > 1);
    let column_setting = candidates.min_by_key(|varied| {
        (
            varied.setting.is_derived(),
            value_count(varied),
            Reverse(varied.setting),
        )
    });
    if !context.is_sweep() {
        return None;
    }
    let setting = column_setting?.setting;
    let value = |group: &Group<'_>| setting.of(group.config());
    let mut groups =
        fault_free(context.select(|group| !group.is_null_system() && value(group).is_some()));
    if !groups.iter().all(|group| group.is_open()) {
        groups.retain(|group| !group.is_open());
    }
    let metric = groups.first()?.load_metric();
    let mut column_groups = groups.clone();
    column_groups.sort_by(|a, b| Key::Of(setting).order(a, b));
    let column_groups = grouped_by_fit(column_groups, |same_value, group| {
        value(same_value[0]) == value(group)
    });
    let mut keys = distinct(
        groups
            .iter()
            .flat_map(|group| context.distinctions.keys(group)),
    );
    keys.retain(|key| *key != Key::Of(setting));
    let mut columns: Vec<_> = keys
        .iter()
        .map(|key| Column::text(key.column_key(), key.header()))
        .collect();
    for same_value in &column_groups {
        let id = value(same_value[0])?
            .to_string()
            .replace(',', "")
            .replace([' ', '/', '–'], "_");
        let key = format!("{}_at_{}_{id}", metric.key(), setting.names().key);
        let header = phrase(Key::Of(setting), same_value[0]);
        columns.push(Column {
            has_numeric_header: true,
            ..Column::owned_number(key, header, "").of(metric)
        });
    }
    let mut table = context.table(
        TableId::Sweep,
        "Each cell is one configuration.",
        &groups,
        &columns,
    );
    let title = format!("Grid of {} ({})", metric.header(), metric.unit());
    table.own_title = Some(title);
    let fixed_values = |group: &&'c Group<'c>| FixedValues::of(group, &[setting]);
    let rows = grouped_by_key_and_fit(groups, fixed_values, |row, group| {
        // A row's first cells name its variant.
        let has_other_variant = keys.contains(&Key::Of(Setting::Variant))
            && Setting::Variant.varies([row[0].config(), group.config()]);
        share_curve(row[0], group, setting, &context.groups)
            && !has_other_variant
            && row.iter().all(|other| value(other) != value(group))
    });
    for row in rows {
        let ids = keys
            .iter()
            .map(|key| Some(Cell::setting(&key.value(row[0])?)));
        let results = column_groups.iter().map(|same_value| {
            let group = row.iter().find(|group| same_value.contains(group))?;
            let [cell, _] = cells::measurement(&group.measure(ALL, metric));
            Some(cells::marked_for(cell, group))
        });
        table.about(&row).row(
            ids.chain(results)
                .map(|cell| cell.unwrap_or(Cell::Unknown))
                .collect(),
        );
    }
    if table.rows.len() < 2 || keys.is_empty() {
        return None;
    }
    Some(table)
}
