//! The paper on a user's own sweep: its set-up, tables and figures. The author interprets them.

use telegraft_formats::settings::Setting;

use super::questions::PaperSection;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::lists::{distinct, listed};
use crate::report::document::{Document, Table, TableId, Text};
use crate::report::sections::results::{failover, sweep};
use crate::report::wording::context::Context;

/// A sentence lists this many values of a setting. For more, it gives the first and the last.
const MAX_LISTED: usize = 6;

/// These sections state checks and comparisons that hold for any runs.
const UNCHANGED_SECTIONS: [&str; 3] = ["consistency", "versions", "systems"];

/// Says what was varied and what was measured. Returns `None` if nothing was varied.
pub(super) fn set_up(context: &Context<'_>) -> Option<String> {
    if context.varied.is_empty() {
        return None;
    }
    let groups = context.select(|group| !group.is_stress() && context.is_subject(group));
    let settings = context
        .varied
        .iter()
        .map(|varied| values(varied.setting, &groups));
    let workloads = distinct(groups.iter().map(|group| &group.config().workload));
    let noun = if workloads.len() == 1 {
        "workload"
    } else {
        "workloads"
    };
    let mut metrics = distinct(groups.iter().copied().filter_map(special_metric));
    metrics.extend(["throughput", "latency"].map(str::to_owned));
    Some(format!(
        "The experiment varies {}, with the {noun} {}. It measures {}.",
        listed(settings, "and"),
        listed(workloads, "and"),
        listed(metrics, "and")
    ))
}

/// For example `the number of replicas (1, 3 and 5)`.
fn values(setting: Setting, groups: &[&Group<'_>]) -> String {
    let mut groups = groups.to_vec();
    groups.retain(|group| setting.of(group.config()).is_some());
    groups.sort_by(|one, other| Key::Of(setting).order(one, other));
    let values = distinct(groups.iter().map(|group| setting.amount(group.config())));
    let text = match &values[..] {
        [first, .., last] if values.len() > MAX_LISTED => {
            format!("{} values from {first} to {last}", values.len())
        }
        _ => listed(&values, "and"),
    };
    let title = match setting {
        Setting::Rate => "offered rate in ops/s",
        Setting::Rtt => "added RTT",
        Setting::ClientRtt => "added client RTT",
        _ => setting.names().title,
    };
    format!("the {title} ({text})")
}

/// Names the leading metric, unless every run measures it.
fn special_metric(group: &Group<'_>) -> Option<String> {
    match group.leading_metric() {
        Metric::Outage => Some(format!(
            "the write outage after {}",
            failover::faults(group)
        )),
        Metric::ElectionTime => Some("the election time".to_owned()),
        Metric::DeliveryLatency => Some("the delivery latency".to_owned()),
        _ => None,
    }
}

/// Removes the findings from the sections, and puts the sweep's own tables and figure into the
/// section on its leading metric.
pub(super) fn show_only_results(
    context: &Context<'_>,
    document: &Document,
    sections: &mut [PaperSection],
) {
    let groups = sweep::groups(context);
    let leading_section = match groups.first().map(|group| group.leading_metric()) {
        Some(Metric::OkPerS | Metric::AchievedPerS) => "speed",
        Some(Metric::ElectionTime) => "elections",
        _ => "latency",
    };
    let name = sweep::figure_name(context);
    let mut figures = document.figures();
    figures.retain(|figure| Some(&figure.name) == name.as_ref());
    for shown in sections.iter().flat_map(|section| &section.figures) {
        figures.retain(|figure| figure.name != shown.name);
    }
    for section in sections {
        if UNCHANGED_SECTIONS.contains(&section.name) {
            continue;
        }
        section.lack = None;
        section.answer.clear();
        section.tables.retain(|table| !table.is_empty());
        for table in &mut section.tables {
            // The paper's versions of these tables have only selected rows.
            if let Some(id @ (TableId::Throughput | TableId::Latency)) = table.id()
                && let Some(full_table) = document.table(id)
            {
                table.clone_from(&full_table.brief());
            }
        }
        if section.name == leading_section {
            section.answer.extend(set_up(context).map(Text::plain));
            let ids = [TableId::Results, TableId::Saturation, TableId::Effects];
            let tables = ids.into_iter().filter_map(|id| document.table(id));
            section.tables.splice(..0, tables.map(Table::brief));
            section.figures.extend(figures.iter().copied().cloned());
        } else if !section.tables.is_empty() {
            // The references to the tables and figures are the whole answer.
            section.answer.push(Text::default());
        } else if section.name == "replicas" && !context.curves_of(Setting::Replicas).is_empty() {
            section
                .answer
                .push(Text::plain("The table of results has each cluster size."));
        }
    }
}
