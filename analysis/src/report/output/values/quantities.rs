//! Chooses the values that get macros, and finds the reasons for their marks.

use std::iter::zip;

use rayon::prelude::*;
use telegraft_formats::results::{Measurement, RunLine};
use telegraft_formats::settings::Setting;

use super::names::{Configuration, Naming, Varying, has_checksum, spelled};
use super::spelling::camel_case;
use crate::groups::differences::repeats;
use crate::groups::faults::{differ_in_quorum, fault_free, has_unknown_outage};
use crate::groups::findings::Saturation;
use crate::groups::group::{Group, ceiling, main_op};
use crate::groups::metric::Metric;
use crate::groups::pairing::Difference;
use crate::groups::search::{Capacity, SearchCaveat, capacities};
use crate::input::op::ALL;
use crate::input::run::{P50, P99};
use crate::lists::distinct;
use crate::number::Number;
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::{Cell, UNKNOWN, doubts};
use crate::report::query::results::{mark_reasons, relative_to};
use crate::report::sections::finding::Finding;
use crate::report::sections::results::speed::ratio_to_ceiling;
use crate::report::sections::results::sweep::saturation;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{floor, replicas, settings, stress};
use crate::report::sections::summary;
use crate::report::wording::cells;
use crate::report::wording::effects::change::{decimals_for, percent};
use crate::report::wording::outages::mean_of;

/// The metrics that have a ratio between any two configurations.
const COMPARED: [Metric; 3] = [Metric::AchievedPerS, Metric::P50, Metric::P99];

/// One number or interval.
pub(super) struct Value {
    /// Ends the names of its macros.
    pub(super) ending: String,
    /// An unknown value gets no macro, or an error if it is an interval. It still makes a name ambiguous, so that no name passes to
    /// another configuration if a measurement fails.
    pub(super) cell: Cell,
    /// Why the value has a mark.
    pub(super) reasons: Vec<String>,
    /// Whether a finding states it.
    pub(super) is_quoted: bool,
}

impl Value {
    fn new(ending: impl Into<String>, cell: &Cell, reasons: &[String]) -> Value {
        let mut reasons = distinct([reasons, &doubts::reasons(cell.doubts())].concat());
        if reasons.is_empty() && cell.is_marked() {
            reasons.push("see the notes of its table".to_owned());
        }
        Value {
            ending: ending.into(),
            cell: cell.unmarked(),
            reasons,
            is_quoted: false,
        }
    }

    /// Whether a very large file may omit its macros.
    pub(super) fn is_dispensable(&self) -> bool {
        !self.is_quoted && self.ending.contains("InsteadOf")
    }

    fn quoted(self) -> Value {
        Value {
            is_quoted: true,
            ..self
        }
    }
}

/// The values of one configuration.
pub(super) struct Block<'a> {
    pub(super) title: String,
    pub(super) configuration: Configuration<'a>,
    pub(super) values: Vec<Value>,
}

impl Block<'_> {
    /// Adds values, which replace those with the same ending.
    fn add(&mut self, values: impl IntoIterator<Item = Value>) {
        for value in values {
            let mut known = self.values.iter_mut();
            match known.find(|other| other.ending == value.ending) {
                Some(known) => *known = value,
                None => self.values.push(value),
            }
        }
    }
}

/// Returns the configurations of a summary, whose varying settings are in the names of macros.
pub(super) fn summary_rows<'a>(context: &Context<'a>) -> Vec<&'a RunLine> {
    let groups = summary::groups(context).into_iter();
    groups.map(Group::config).collect()
}

/// Returns the values of each configuration, of each search, and of each sweep of rates.
pub(super) fn blocks<'a>(context: &Context<'a>, findings: &[Finding]) -> Vec<Block<'a>> {
    // Of a user's program, only one measurement of each configuration counts.
    let is_superseded =
        |group: &Group<'_>| context.groups.iter().any(|other| repeats(group, other));
    let groups = context.select(|group| !group.is_stress() && !is_superseded(group));
    let clusters = groups.iter().filter(|group| !group.is_null_system());
    let mut compared: Vec<&RunLine> = clusters.map(|group| group.config()).collect();
    if compared.is_empty() {
        compared = summary_rows(context);
    }
    let naming = Naming {
        context,
        in_summary: Varying::among(summary_rows(context)),
        in_all: Varying::among(compared),
    };
    let block = |group: &Group<'a>, along, values| Block {
        title: format!(
            "{}, {}",
            group.config().workload,
            group.system_for_readers()
        ),
        configuration: naming.configuration(group, along),
        values,
    };
    let mut blocks: Vec<Block<'a>> = groups
        .par_iter()
        .map(|group| block(group, None, own_values(context, group)))
        .collect();
    let mut add = |group: &Group<'_>, values: Vec<Value>| {
        if let Some(at) = groups.iter().position(|other| *other == group) {
            blocks[at].add(values);
        }
    };
    for (group, ms) in floor::with_lower_bounds(context) {
        add(group, lower_bound(group, ms));
    }
    for (group, base) in replicas::pairs(context) {
        add(group, table_ratios("", group, base));
    }
    for pair in settings::pairs(context) {
        let change = change_name(context, &pair.id, pair.group, pair.base);
        add(pair.base, table_ratios(&change, pair.group, pair.base));
    }
    // A text, or a finding after another measurement, may quote any step of a sweep.
    for varied in context.swept().filter(|_| context.is_sweep()) {
        for curve in context.curves(varied) {
            let first = curve[0];
            let metrics = distinct([first.leading_metric()].into_iter().chain(COMPARED));
            for (&previous, &later) in zip(&curve, &curve[1..]) {
                for base in distinct([first, previous]) {
                    for &metric in &metrics {
                        add(base, step(context, varied.setting, [base, later], metric));
                    }
                }
            }
        }
    }
    for finding in findings {
        for (group, values) in quoted_values(context, finding) {
            add(group, values.into_iter().map(Value::quoted).collect());
        }
    }

    for capacity in capacities(context.data) {
        if let Some(probe) = capacity.first_probe() {
            blocks.push(block(&probe, Some(Setting::Rate), highest_rate(&capacity)));
        }
    }
    for curve in fault_free(context.curves_of(Setting::Rate)) {
        if !context.source(curve[0]).is_search() {
            blocks.push(Block {
                title: format!("{}: saturation", curve[0].config().workload),
                ..block(curve[0], Some(Setting::Rate), saturation_point(&curve))
            });
        }
    }
    blocks
}

pub(super) fn stress(context: &Context<'_>) -> Block<'static> {
    let values = stress::values(context).into_iter();
    let values = values.map(|(name, cell)| Value::new(format!("Stress{name}"), &cell, &[]));
    Block {
        title: "Stress runs: counts are sums, and times in ms are those of the worst run"
            .to_owned(),
        configuration: Configuration::of_totals(),
        values: values.collect(),
    }
}

pub(super) fn versions(context: &Context<'_>) -> Block<'static> {
    let mut values = Vec::new();
    for (name, cell, groups, metric) in Versions::find(context).iter().flat_map(Versions::values) {
        values.push(Value::new(name, &cell, &reasons(&groups, metric)));
    }
    Block {
        title: "Before and after".to_owned(),
        configuration: Configuration::of_totals(),
        values,
    }
}

fn reasons(groups: &[&Group<'_>], metric: Metric) -> Vec<String> {
    distinct(groups.iter().flat_map(|group| mark_reasons(group, metric)))
}

fn metric_name(metric: Metric) -> String {
    match metric {
        Metric::Outage => "Outage".to_owned(),
        Metric::CatchUp => "CatchUpTime".to_owned(),
        _ => camel_case(&metric.name().replace('.', " point ")),
    }
}

fn own_values(context: &Context<'_>, group: &Group<'_>) -> Vec<Value> {
    let mut metrics = COMPARED.to_vec();
    let percentiles = context.data.percentiles_or(&[P50, P99]);
    metrics.extend(percentiles.into_iter().map(Metric::Response));
    metrics.extend([Metric::Mean, Metric::CpuPerOp]);
    if group.has_faults() {
        metrics.extend([Metric::Outage, Metric::CatchUp]);
    }
    let optional = [
        Metric::JoinTime,
        Metric::ElectionTime,
        Metric::DeliveryLatency,
    ];
    metrics.extend(optional.into_iter().filter(|metric| group.has(*metric)));
    let metrics = distinct(metrics).into_iter();
    let mut values: Vec<Value> = metrics.flat_map(|metric| measured(group, metric)).collect();

    let share = ratio_to_ceiling(group, main_op(group), context);
    let share = share.map(|share| Cell::Number(cells::percent_of_ceiling(share.ratio)));
    let mut sides = vec![group];
    sides.extend(ceiling(group, &context.groups));
    values.push(Value::new(
        "Share",
        &share.unwrap_or(Cell::Unknown),
        &reasons(&sides, Metric::AchievedPerS),
    ));
    values.push(ops_per_fsync(group));
    if group.has_faults() {
        values.push(new_leader_time(group));
    }
    values
}

fn ops_per_fsync(group: &Group<'_>) -> Value {
    let metric = Metric::FsyncsPerOp;
    let fsyncs = group.pooled(main_op(group), metric).known();
    let ops = Cell::number(fsyncs.map(|per_op| 1.0 / per_op.value));
    Value::new("OpsPerFsync", &ops, &mark_reasons(group, metric))
}

fn new_leader_time(group: &Group<'_>) -> Value {
    let time = Cell::number(mean_of(group, Measurement::NewLeaderMs));
    Value::new("NewLeaderTime", &time, &mark_reasons(group, Metric::Outage))
}

/// Returns a metric, and its confidence interval if a finding may state that.
fn measured(group: &Group<'_>, metric: Metric) -> Vec<Value> {
    let with_usable_runs = group.with_usable_invalid_runs(metric);
    let counted = with_usable_runs.as_ref().unwrap_or(group);
    let [mut value, mut interval] = cells::measurement(&counted.measure(main_op(group), metric));
    if metric == Metric::Outage && has_unknown_outage(group) {
        // A gap that cannot be judged keeps its macro.
        value = Cell::text(UNKNOWN);
        interval = Cell::Unknown;
    }
    let name = metric_name(metric);
    let reasons = mark_reasons(group, metric);
    let mut values = vec![Value::new(&name, &value, &reasons)];
    match metric {
        Metric::AchievedPerS => values.push(Value::new("Interval", &interval, &reasons)),
        Metric::Response(_) | Metric::Mean | Metric::CpuPerOp if metric != Metric::P50 => {}
        _ => values.push(Value::new(name + "Interval", &interval, &reasons)),
    }
    values
}

fn lower_bound(group: &Group<'_>, ms: f64) -> Vec<Value> {
    let p50 = Cell::number(floor::p50_ms(group));
    vec![
        Value::new("Floor", &Cell::number(Some(ms)), &[]),
        Value::new("SendPFifty", &p50, &mark_reasons(group, Metric::P50)),
    ]
}

/// Spells a change, such as `mailbox fifo instead of lanes`. The directories stand for a checksum.
fn change_name(context: &Context<'_>, id: &str, group: &Group<'_>, base: &Group<'_>) -> String {
    let [new, old] = [group, base].map(|side| &context.source(side).name);
    if new != old && has_checksum(id) {
        spelled(&format!("{new} instead of {old}"))
    } else {
        spelled(id)
    }
}

/// One metric of a configuration, divided by that of another.
struct Ratio {
    /// Begins the endings of its values.
    name: String,
    difference: Option<Difference>,
    is_withheld: bool,
    reasons: Vec<String>,
}

impl Ratio {
    fn new(change: &str, group: &Group<'_>, base: &Group<'_>, metric: Metric) -> Ratio {
        let is_withheld = differ_in_quorum(group, base);
        Ratio {
            name: format!("{change}{}", metric_name(metric)),
            difference: relative_to(group, base, metric),
            is_withheld,
            reasons: reasons(&[group, base], metric),
        }
    }

    fn value(&self, ending: &str, cell: Cell) -> Value {
        let is_withheld = self.is_withheld && cell != Cell::Unknown;
        let cell = if is_withheld {
            Cell::text(UNKNOWN)
        } else {
            cell
        };
        Value::new(format!("{}{ending}", self.name), &cell, &self.reasons)
    }

    fn as_factor(&self) -> [Value; 2] {
        let [ratio, interval] = cells::ratio(self.difference, Number::sig3);
        [
            self.value("Ratio", ratio),
            self.value("RatioInterval", interval),
        ]
    }

    fn in_percent(&self) -> [Value; 2] {
        let ratio = self.difference.map(|difference| difference.ratio);
        let decimals = ratio.and_then(|ratio| decimals_for(ratio, percent));
        let change = ratio.map(|ratio| percent(ratio.value, decimals));
        let interval = ratio.and_then(|ratio| ratio.interval);
        let ends = interval.map(|ends| [ends.low, ends.high].map(|end| percent(end, decimals)));
        let interval = ends.map(|ends| ends.join(" to "));
        [("Change", change), ("ChangeInterval", interval)].map(|(ending, text)| {
            self.value(ending, text.map_or(Cell::Unknown, Cell::with_numbers))
        })
    }

    fn operands(&self) -> [Value; 2] {
        let [numerator, denominator] = match self.difference {
            Some(difference) => cells::ratio_operands(difference).0.map(Cell::Number),
            None => [Cell::Unknown, Cell::Unknown],
        };
        [
            self.value("RatioNumerator", numerator),
            self.value("RatioDenominator", denominator),
        ]
    }
}

/// Returns the ratios that the tables of replicas and of settings have.
fn table_ratios(change: &str, group: &Group<'_>, base: &Group<'_>) -> Vec<Value> {
    let [throughput, p50, p99] =
        Metric::COMPARED.map(|metric| Ratio::new(change, group, base, metric));
    let [p50, _] = p50.as_factor();
    let [tail, _] = p99.as_factor();
    let ratios = [throughput.as_factor(), [p50, tail], p99.operands()];
    ratios.into_iter().flatten().collect()
}

/// Returns the effect of a setting on one metric, as a finding computes it.
fn step(
    context: &Context<'_>,
    setting: Setting,
    sides: [&Group<'_>; 2],
    metric: Metric,
) -> Vec<Value> {
    let [base, group] = sides;
    let [old, new] = sides.map(|side| setting.text(side.config()));
    let label = text_if(setting != Setting::System, setting.definition().label);
    let id = format!("{label} {new} instead of {old}");
    let change = change_name(context, &id, group, base);
    let mut ratio = Ratio::new(&change, group, base, metric);
    let is_only_bound = |side: &&Group<'_>| {
        side.measure(ALL, metric).is_lower_bound
            || metric == Metric::Outage && has_unknown_outage(side)
    };
    if sides.iter().any(is_only_bound) {
        ratio.difference = None;
    }
    let values = [ratio.as_factor(), ratio.in_percent()];
    values.into_iter().flatten().collect()
}

/// Returns the values and the ratios that a finding states, each with its configuration.
fn quoted_values<'c, 'a>(
    context: &'c Context<'a>,
    finding: &Finding,
) -> Vec<(&'c Group<'a>, Vec<Value>)> {
    let quoted = &finding.marks.quoted;
    let groups = quoted.groups_in(context);
    let mut values = Vec::new();
    for &metric in &quoted.metrics {
        values.extend(groups.iter().map(|group| (*group, measured(group, metric))));
        if let (Some(setting), &[base, changed, ..]) = (finding.setting(), &groups[..]) {
            values.push((base, step(context, setting, [base, changed], metric)));
        }
    }
    values
}

fn highest_rate(capacity: &Capacity<'_>) -> Vec<Value> {
    let caveats = capacity.caveats();
    let reasons: Vec<String> = caveats.iter().map(SearchCaveat::to_string).collect();
    let rates = [
        ("HighestRate", capacity.rate_per_s()),
        ("LowestFailingRate", capacity.lowest_failing_per_s()),
    ];
    let values = rates.map(|(ending, rate)| {
        let cell = rate.map_or(Cell::Unknown, |rate| Cell::Number(Number::setting(rate)));
        Value::new(ending, &cell, &reasons).quoted()
    });
    values.into()
}

fn saturation_point(curve: &[&Group<'_>]) -> Vec<Value> {
    let found = Saturation::find(curve);
    let [sustained, overloaded, peak] = saturation::cells(curve, &found);
    let lower_bound = (!found.unmeasured_per_s.is_empty())
        .then(|| "a lower bound, because the next rate has no valid run".to_owned());
    vec![
        Value::new("SustainedRate", &sustained, lower_bound.as_slice()).quoted(),
        Value::new("OverloadedRate", &overloaded, &[]).quoted(),
        Value::new("PeakRate", &peak, &[]),
    ]
}
