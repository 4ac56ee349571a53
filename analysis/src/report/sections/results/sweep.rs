//! The findings of a sweep in words, and its grid.

use std::cmp::Reverse;

use telegraft_formats::settings::Setting;

use crate::groups::differences::share_curve;
use crate::groups::findings::{self, Effect, Peak, Step};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::groups::pairing::{Change, Difference};
use crate::input::op::ALL;
use crate::lists::{distinct, grouped_by_fit, join_filled, listed, span, text_if};
use crate::number::{TIMES, sig3, signed_percent, spread, times};
use crate::report::document::{Cell, Column, Table, TableId, interned};
use crate::report::wording::cells;
use crate::report::wording::context::{Context, USUAL_REPLICAS};
use crate::report::wording::phrases::{self, capitalised, with_clause};
use crate::report::wording::varied::Varied;
use crate::stats::NOISE;

/// A finding in words. The label begins the sentence, and a terminal gives it a column of its own.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    pub(crate) label: String,
    pub(crate) text: String,
    /// A further sentence on what all configurations share, for a finding that stands alone. It begins with a space.
    pub(crate) load: String,
}

impl Line {
    fn new(context: &Context<'_>, label: String, text: String) -> Line {
        let clusters = context.select(|group| !group.is_null_system() && !group.is_stress());
        let each = clusters.iter().map(|group| {
            let subject = names(group, &[Key::Workload, Key::Of(Setting::Replicas)]);
            [subject, phrases::load(context, group, &[])].concat()
        });
        let shared =
            each.reduce(|all, own| all.into_iter().filter(|part| own.contains(part)).collect());
        let shared = shared.unwrap_or_default().join(", ");
        let load = text_if(!shared.is_empty(), format!(" All runs: {shared}."));
        Line { label, text, load }
    }

    pub(crate) fn sentence(&self) -> String {
        format!("{} {}", self.label, self.text)
    }
}

/// Names a group's values of some keys: `16 clients`, `batch 32`.
fn names(group: &Group<'_>, keys: &[Key]) -> Vec<String> {
    let known = keys.iter().filter(|key| key.value(group).is_some());
    let name = |key: &Key| match key {
        Key::Of(Setting::Rate) => format!("{} offered", Setting::Rate.value(group.config())),
        Key::Of(Setting::Build) => format!("the {} build", Setting::Build.amount(group.config())),
        key => key.phrase(group),
    };
    known.map(name).collect()
}

/// Returns the keys that tell a group from the other clusters. A workload's name implies its own load.
fn distinguishing(context: &Context<'_>, group: &Group<'_>) -> Vec<Key> {
    let mut clusters = context
        .select(|other| other.is_null_system() == group.is_null_system() && !other.is_stress());
    let mut keys = Key::varying(&clusters);
    let subject = [Key::Workload, Key::Of(Setting::System)];
    clusters.retain(|other| {
        subject
            .iter()
            .all(|key| key.value(other) == key.value(group))
    });
    keys.retain(|key| subject.contains(key));
    [keys, Key::varying(&clusters)].concat()
}

/// Gives the peak throughput of each system and workload, if the results are a sweep.
pub(crate) fn peaks(context: &Context<'_>) -> Option<Line> {
    let peaks = context
        .is_sweep()
        .then(|| findings::peaks(&context.groups))?;
    let text = join_filled(peaks.iter().map(|found| peak(context, found)), " ");
    (!text.is_empty()).then(|| Line::new(context, "Peak".to_owned(), text))
}

fn peak(context: &Context<'_>, peak: &Peak<'_>) -> String {
    let (group, swept) = (peak.group, Key::varying(&peak.among));
    let mut keys = distinguishing(context, group);
    let described = |groups: &[&Group<'_>]| match groups {
        [_] | [_, _] => join_filled(
            groups
                .iter()
                .map(|group| listed(names(group, &swept), "and")),
            ", or with ",
        ),
        _ => phrases::some_of(groups.len(), peak.among.len(), "configuration"),
    };
    let remark = if group.is_open() {
        // Among configurations that keep up with one rate, the fastest is a matter of chance.
        let rate = |other: &Group<'_>| other.keeps_up().then_some(other.config().target_rate_per_s);
        let mut equals = peak.among.clone();
        equals.retain(|other| {
            group.keeps_up() && !other.valid_runs.is_empty() && rate(other) == rate(group)
        });
        keys.retain(|key| !Key::varying(&equals).contains(key));
        let mut behind = peak.among.clone();
        behind.retain(|other| other.is_open() && !other.keeps_up());
        let rates = spread(
            behind
                .iter()
                .filter_map(|other| other.config().target_rate_per_s),
        );
        let lowest = rates
            .filter(|_| behind.len() > 1)
            .map(|rates| format!(", from {} ops/s offered", sig3(rates.min)));
        match behind.len() {
            0 => "; limited by the offered load, not by capacity".to_owned(),
            _ => format!(
                "; the cluster falls behind with {}{}",
                described(&behind),
                lowest.unwrap_or_default()
            ),
        }
    } else if peak.throughput.interval.is_none() {
        "; too few trials for a CI".to_owned()
    } else {
        let ties = format!("; not significantly lower with {}", described(&peak.ties));
        text_if(!peak.ties.is_empty(), ties)
    };
    let offered = group.config().target_rate_per_s;
    let is_above = offered.is_some_and(|rate| peak.throughput.value > rate * (1.0 + NOISE));
    let place = with_clause(&names(group, &keys))
        + &text_if(is_above, " (arrivals vary around the target rate)");
    // A configuration without a result may be the fastest, or the largest effect of all.
    let mut invalid = peak.among.clone();
    invalid.retain(|other| other.valid_runs.is_empty());
    let lack = text_if(
        !invalid.is_empty(),
        format!(" There is no valid run with {}.", described(&invalid)),
    );
    format!(
        "{} ops/s{place}{remark}.{lack}",
        sig3(peak.throughput.value)
    )
}

/// Gives the smallest and the largest effect of a setting.
pub(crate) fn answer(context: &Context<'_>, setting: Setting) -> Option<Line> {
    let mut effects = context.effects(setting);
    // The throughput of the closed loops sums up a mixed experiment, and the median its open loops.
    effects.truncate(if context.is_sweep() { 2 } else { 1 });
    let steps = effects
        .iter()
        .flat_map(|effect| [effect.largest, effect.smallest]);
    let ratios: Vec<_> = steps.map(|step| step.difference).collect();
    let text = join_filled(effects.iter().map(|found| effect(context, found)), ". ");
    let text = format!("{text}{}.", phrases::limits(&ratios));
    let label = match setting {
        Setting::Rtt | Setting::Tls => setting.name().to_uppercase(),
        Setting::ClientRtt => "Client RTT".to_owned(),
        Setting::Cpus => "CPU limit".to_owned(),
        _ => capitalised(&setting.name().replace('-', " ")),
    };
    (!effects.is_empty()).then(|| Line::new(context, label, text))
}

/// For example `1 → 32: throughput 7.7× with 16 clients; +23 % with 1 client`.
fn effect(context: &Context<'_>, effect: &Effect<'_>) -> String {
    let Effect {
        setting,
        largest,
        smallest,
        ..
    } = *effect;
    let values = |step: &Step<'_>| {
        [step.from, step.to]
            .map(|end| setting.amount(end.config()))
            .join(" → ")
    };
    let place = |step: &Step<'_>| {
        let mut keys = distinguishing(context, step.to);
        // Around a main configuration, readers assume the defaults.
        let is_assumed = |key: Key| match key {
            _ if context.is_sweep() || key.value(largest.to) != key.value(smallest.to) => false,
            Key::Workload | Key::Of(Setting::System) => false,
            Key::Of(Setting::Replicas) => step.to.config().replicas == USUAL_REPLICAS,
            Key::Of(other) => !context.named(step.to).contains(&other),
        };
        keys.retain(|key| *key != Key::Of(setting) && !is_assumed(*key));
        with_clause(&names(step.to, &keys))
    };
    let placed = |step: &Step<'_>| change(step, &place(step));
    let (found, count) = (largest.difference, effect.parallel.len());
    let metric = metric_name(found.metric);
    if found.is_insignificant() && (count > 1 || !effect.rest.is_empty()) {
        let adjusted = text_if(
            found.tests > 1.0,
            format!(", adjusted for {} comparisons", found.tests),
        );
        return format!(
            "{}: {metric} {}{adjusted}; no other change is larger or significant",
            values(&largest),
            placed(&largest)
        );
    }
    let body = if count == 1 {
        placed(&largest)
    } else if effect.is_dependent
        || count < effect.curves
        || smallest.distance(found.ratio.value) >= findings::LARGE
    {
        let is_open = !effect.is_dependent && found.is_tested() && smallest.difference.is_tested();
        let doubt = text_if(is_open, "; the two do not differ significantly");
        format!("{}; {}{doubt}", placed(&largest), placed(&smallest))
    } else {
        let ratios = effect.parallel.iter().map(|step| step.difference);
        let range = span(ratios.clone().map(|ratio| ratio.ratio.value), factor).unwrap_or_default();
        let significant = ratios.clone().filter(Difference::is_significant).count();
        let is_mixed = significant < count && ratios.clone().any(|ratio| ratio.is_tested());
        let some = text_if(
            is_mixed,
            format!(", significant in {significant} of {count} cases"),
        );
        let ends: Vec<_> = effect.parallel.iter().map(|step| step.to).collect();
        let (mut fixed, others) = (distinguishing(context, largest.to), Key::varying(&ends));
        fixed.retain(|key| *key != Key::Of(setting) && !others.contains(key));
        let with = with_clause(&names(largest.to, &fixed));
        let others = others.iter().map(|key| key.name());
        let others = Some(listed(others, "and")).filter(|names| !names.is_empty());
        format!(
            "{range}{with} across all values of {}{some}",
            others.as_deref().unwrap_or("directory")
        )
    };
    let rest = effect
        .rest
        .iter()
        .map(|step| format!(". {}: {}", values(step), placed(step)));
    let rest = text_if(context.is_sweep(), rest.collect::<String>());
    format!("{}: {metric} {body}{rest}", values(&largest))
}

fn metric_name(metric: Metric) -> String {
    match metric {
        Metric::Response(at) => format!("{} latency", at.name()),
        _ => "throughput".to_owned(),
    }
}

/// For example `7.7×` or `−23 %`.
fn factor(ratio: f64) -> String {
    match ratio {
        TIMES.. => format!("{}×", times(ratio)),
        _ => format!("{} %", signed_percent(ratio)),
    }
}

/// Words a step at a `place`. It gives both values if there is room, or if the ratio is not the quotient of its rows.
fn change(step: &Step<'_>, place: &str) -> String {
    let found = step.difference;
    let ([to, from], unit) = (cells::both_figures(found).0, found.metric.unit());
    let basis = match (found.has_own_figures, found.is_typical) {
        (false, _) => String::new(),
        (true, true) => format!(", geometric means of {} trials", found.ratio.trials),
        (true, false) => format!(" in {}", found.trials()),
    };
    let values = text_if(
        found.has_own_figures || place.is_empty(),
        format!(" ({from} → {to} {unit}{basis})"),
    );
    let estimate = factor(found.ratio.value);
    match found.change() {
        Change::Untested | Change::Significant(_) => format!("{estimate}{place}{values}"),
        Change::Inconclusive(ends) => {
            format!("inconclusive{place} ({estimate}, CI {})", ends.as_changes())
        }
        Change::Small(ends) | Change::Negligible(ends) => {
            format!("about the same{place} (CI {})", ends.as_changes())
        }
    }
}

/// Returns the main metric of a sweep over several keys. The setting with the fewest values has the columns.
pub(crate) fn grid(context: &Context<'_>) -> Option<Table> {
    let widest = |varied: &&Varied| varied.curves.iter().map(Vec::len).max();
    let across = context
        .swept()
        .min_by_key(|varied| (widest(varied), Reverse(varied.setting)));
    let setting = across.filter(|_| context.is_sweep())?.setting;
    let value = |group: &Group<'_>| setting.of(group.config());
    let mut groups = context
        .select(|group| !group.is_null_system() && !group.has_faults() && value(group).is_some());
    if !groups.iter().all(|group| group.is_open()) {
        groups.retain(|group| !group.is_open());
    }
    let metric = groups.first()?.main_metric();
    let mut heads = groups.clone();
    heads.sort_by(|a, b| Key::Of(setting).order(a, b));
    let heads = grouped_by_fit(heads, |same, group| value(same[0]) == value(group));
    let mut keys = distinct(
        groups
            .iter()
            .flat_map(|group| distinguishing(context, group)),
    );
    keys.retain(|key| *key != Key::Of(setting));
    let mut columns: Vec<_> = keys
        .iter()
        .map(|key| Column::text(key.column_key(), key.head()))
        .collect();
    for same in &heads {
        let quantity = if same[0].is_open() {
            "p50_ms"
        } else {
            "ops_per_s"
        };
        let id = value(same[0])?
            .to_string()
            .replace(',', "")
            .replace([' ', '/', '–'], "_");
        let key = format!("{quantity}_at_{}_{id}", setting.names().key);
        let head = names(same[0], &[Key::Of(setting)]).concat();
        columns.push(Column::number(interned(key), interned(head), ""));
    }
    let mut table = context.table(
        TableId::Sweep,
        "Each cell is one configuration.",
        &groups,
        &columns,
    );
    let title = format!("{} ({})", metric_name(metric), metric.unit());
    table.own_title = Some(interned(if groups[0].is_open() {
        title
    } else {
        capitalised(&title)
    }));
    let rows = grouped_by_fit(groups, |row, group| {
        share_curve(row[0], group, setting, &context.groups)
            && row.iter().all(|other| value(other) != value(group))
    });
    for row in rows {
        let ids = keys
            .iter()
            .map(|key| Some(Cell::text(key.value(row[0])?.to_string())));
        let results = heads.iter().map(|same| {
            let group = row.iter().find(|group| same.contains(group))?;
            let [cell, _] = cells::measurement(&group.measure(ALL, metric));
            Some(cell.marked_if(cells::has_many_invalid(group)))
        });
        table.row(
            ids.chain(results)
                .map(|cell| cell.unwrap_or(Cell::Unknown))
                .collect(),
        );
    }
    (table.rows.len() > 1 && !keys.is_empty()).then_some(table)
}

/// Names the figure of the leading metric by the main swept setting.
pub(crate) fn figure_name(context: &Context<'_>) -> Option<String> {
    let varied = context.swept().next()?;
    let stem = match context.groups[varied.curves[0][0]].leading_metric() {
        Metric::Outage => "failover",
        Metric::AchievedPerS => "throughput",
        _ => "latency",
    };
    Some(format!("{stem}-{}", varied.setting.name()))
}
