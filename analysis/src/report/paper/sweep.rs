//! The paper on a user's own sweep: its set-up, tables and figures. The author interprets them.

use telegraft_formats::settings::Setting;

use super::questions::{PaperSection, typeset};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::lists::{distinct, listed, present};
use crate::report::document::{Document, Table, TableId, Text, set_up_sentence};
use crate::report::sections::results::{failover, sweep};
use crate::report::wording::caveats;
use crate::report::wording::context::Context;
use crate::report::wording::description::{Description, Scope};

/// These sections state checks and comparisons that hold for any runs.
const UNCHANGED_SECTIONS: [&str; 3] = ["consistency", "versions", "systems"];

/// The table of results has the values of these tables.
const REPLACED_TABLES: [TableId; 4] = [
    TableId::Summary,
    TableId::Sweep,
    TableId::Throughput,
    TableId::LatencyTypical,
];

/// The table of results also has these columns of the table of replicas.
const REPLACED_COLUMNS: [&str; 3] = ["ops_per_s", "p50_ms", "p99_ms"];

/// The placeholder text of a section that has no table of its own. It must hold whether or not the
/// experiment bears on the section's question.
pub(super) const NO_SEPARATE_RESULTS: &str =
    "This report has no separate results for this question.";

/// Whether the first directory is a sweep that compares the subject with other systems.
pub(super) fn compares_systems(all_systems: &Context<'_>) -> bool {
    let mut curves = all_systems.curves_of(Setting::System);
    curves.retain(|curve| curve.iter().all(|group| group.directory() == 0));
    all_systems.is_sweep()
        && curves
            .iter()
            .flatten()
            .any(|group| all_systems.is_subject(group))
}

/// Says what was varied and what was measured. Returns `None` if nothing was varied.
pub(super) fn introduction(context: &Context<'_>) -> Option<String> {
    if context.varied.is_empty() {
        return None;
    }
    let groups = sweep::groups(context);
    let mut description = Description::new(context, &groups, &Scope::default());
    let varied = description.take_varied();
    let special = groups
        .iter()
        .filter_map(|group| special_metric(group, &groups));
    let mut metrics = distinct(special);
    metrics.extend(["throughput", "latency"].map(str::to_owned));
    let metrics = listed(metrics, "and");
    let first = if varied.is_empty() {
        format!("The experiment measures {metrics}.")
    } else {
        format!("The experiment varies {varied}. It measures {metrics}.")
    };
    Some(present([Some(first), set_up_sentence(&description.short())]).join(" "))
}

/// Names the faults too, if all outages follow the same.
fn outage(groups: &[&Group<'_>]) -> String {
    let with_outage = groups.iter().filter(|group| {
        group.leading_metric() == Metric::Outage && !group.included_runs.is_empty()
    });
    match &distinct(with_outage.map(|group| failover::faults(group)))[..] {
        [faults] => format!("the write outage after {faults}"),
        _ => "the write outage".to_owned(),
    }
}

/// Names the leading metric, unless every run measures it.
fn special_metric(group: &Group<'_>, all: &[&Group<'_>]) -> Option<String> {
    match group.leading_metric() {
        Metric::Outage if !group.included_runs.is_empty() => Some(outage(all)),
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
        Some(Metric::AchievedPerS) => "speed",
        Some(Metric::ElectionTime) => "elections",
        _ => "latency",
    };
    let name = sweep::figure_name(context);
    let mut figures = document.figures();
    figures.retain(|figure| Some(&figure.name) == name.as_ref());
    for shown in sections.iter().flat_map(|section| &section.figures) {
        figures.retain(|figure| figure.name != shown.name);
    }
    let mut replaced_tables = Vec::new();
    for section in sections.iter_mut() {
        if !UNCHANGED_SECTIONS.contains(&section.name) {
            replaced_tables.extend(remove_repetitions(context, document, section));
        }
    }
    let section = sections
        .iter_mut()
        .find(|section| section.name == leading_section)
        .expect("every paper has these sections");
    let findings = context
        .swept()
        .filter_map(|varied| sweep::effects::finding(context, varied.setting));
    section.answer = introduction(context)
        .into_iter()
        .chain(findings)
        .map(Text::plain)
        .collect();
    let ids = [TableId::Results, TableId::Saturation];
    let tables = ids.into_iter().filter_map(|id| document.table(id));
    section.tables.splice(..0, tables.map(Table::brief));
    if let Some(results) = section.tables.first_mut() {
        results.caveats = caveats::sentences(context, &groups);
        results.caveats.extend(caveats::delayed_ack(&groups));
    }
    section.figures.extend(figures.into_iter().cloned());
    section.replaced_tables = replaced_tables;
}

/// Removes a section's findings, and the tables and columns that repeat the sweep's results table.
/// Returns the names of the removed tables.
fn remove_repetitions(
    context: &Context<'_>,
    document: &Document,
    section: &mut PaperSection,
) -> Vec<String> {
    section.missing_evidence = None;
    section.answer.clear();
    let mut replaced = Vec::new();
    for table in std::mem::take(&mut section.tables) {
        match table.id() {
            _ if table.is_empty() => {}
            Some(id) if REPLACED_TABLES.contains(&id) => replaced.push(table.name),
            // The paper's version of this table has only selected rows.
            Some(id @ TableId::Latency) => {
                if let Some(full_table) = document.table(id) {
                    section.tables.push(full_table.brief());
                }
            }
            Some(TableId::Replicas) => section
                .tables
                .push(table.without_columns(|column, _| REPLACED_COLUMNS.contains(&&*column.key))),
            _ => section.tables.push(table),
        }
    }
    let is_varied = section.name == "replicas" && !context.curves_of(Setting::Replicas).is_empty();
    if !section.tables.is_empty() {
        // The references to the tables and figures are the whole answer.
        section.answer.push(Text::default());
    } else if is_varied || !replaced.is_empty() {
        section
            .answer
            .push(Text::plain("The table of results has these values."));
    }
    replaced
}

/// Returns the table of effects as LaTeX. It precedes the author's conclusions, which rest on it.
pub(super) fn effects(context: &Context<'_>, document: &Document) -> Option<String> {
    if !context.is_sweep() {
        return None;
    }
    let mut table = document.table(TableId::Effects)?.brief();
    typeset(&mut table);
    Some(format!(
        "Table~\\ref{{tab:effects}} shows the effect of each setting.\n\n{}",
        table.latex_on_wide_page()
    ))
}
