//! The table of a summary.

use serde::{Serialize, Serializer};
use telegraft_formats::results::{LatencyUs, Percentile, SettingValue};
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::System;

use crate::groups::differences::{changed, differ_only_in_settings};
use crate::groups::distortion::Distortion;
use crate::groups::faults::any_lifted_during_outage;
use crate::groups::group::{Group, ceiling, main_op, pooled};
use crate::groups::metric::Metric;
use crate::input::op::delivery;
use crate::input::run::{P50, P99};
use crate::input::system::system_and_replicas_label;
use crate::lists::{distinct, grouped_by};
use crate::report::context::Context;
use crate::report::context::varied::first_directory_first;
use crate::report::document::{BEYOND_TIMEOUT, Cell, Column, Doubt, Flag, Table, TableId, Text};
use crate::report::sections::results::speed::ratio_to_ceiling;
use crate::report::sections::results::systems;
use crate::report::wording::audit::Audit;
use crate::report::wording::cells::{self, estimate, ms, percent_of_ceiling};
use crate::stats::{self, Estimate};

/// A row of a summary: one configuration with all its operations.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Row {
    /// The name of the workload.
    pub workload: String,
    /// The system's name.
    pub system: String,
    /// The number of replicas; 0 for `null`, which stores nothing.
    pub replicas: usize,
    /// Whether the load is an open loop. Then the generator sets the rate, and
    /// only the latencies depend on the system.
    pub open_loop: bool,
    /// The successful operations of all trials, divided by their seconds.
    pub ops_per_s: Option<Estimate>,
    /// `ops_per_s` as a fraction of what `null` reaches under the same load.
    pub of_ceiling: Option<Estimate>,
    /// The median response time over all trials. In JSON, it is in milliseconds.
    #[serde(rename = "p50_ms", serialize_with = "milliseconds")]
    pub p50: LatencyUs,
    /// The 99th percentile.
    #[serde(rename = "p99_ms", serialize_with = "milliseconds")]
    pub p99: LatencyUs,
    /// The percentiles that the table shows.
    #[serde(flatten, serialize_with = "percentiles_without_field")]
    pub(crate) percentiles: Vec<(Percentile, LatencyUs)>,
    /// The shown percentiles that have too few samples.
    #[serde(skip)]
    pub(crate) sparse: Vec<Percentile>,
    /// The median time from a send until a member has the message, if it was measured.
    #[serde(
        rename = "seen_p50_ms",
        serialize_with = "milliseconds",
        skip_serializing_if = "is_unknown"
    )]
    pub(crate) delivery_p50: LatencyUs,
    /// The number of valid trials.
    pub trials: usize,
    /// The result of the audits.
    pub audit: Audit,
    /// The settings in which rows of one workload differ. All rows have the same ones.
    pub(crate) settings: Vec<RowSetting>,
    /// The name of its experiment, if the summary has several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) experiment: Option<String>,
    /// The directory, if some rows differ in nothing else.
    #[serde(skip)]
    pub(crate) directory: Option<String>,
    /// Whether the row has the settings of the workload's main configuration.
    #[serde(skip)]
    pub(crate) is_main: bool,
    /// The results of the only run, if it was interrupted. They are not valid, so only the tables
    /// for readers have them.
    #[serde(skip)]
    pub(crate) interrupted: Option<Interrupted>,
    /// Why the results may be distorted.
    #[serde(skip)]
    pub(crate) doubts: Vec<Doubt>,
    /// Why the ceiling may be distorted.
    #[serde(skip)]
    pub(crate) ceiling_doubts: Vec<Doubt>,
    /// The other reasons for a warning mark.
    #[serde(skip)]
    pub(crate) remarks: Vec<String>,
    /// Whether the row was overloaded, as its workload asks for. That needs no warning mark.
    #[serde(skip)]
    pub(crate) is_intended_overload: bool,
}

/// What a run had measured when it was interrupted.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Interrupted {
    seconds: f64,
    ops_per_s: Option<Estimate>,
    percentiles: Vec<(Percentile, LatencyUs)>,
}

impl Interrupted {
    fn from_group(group: &Group<'_>, shown: &[Percentile]) -> Option<Self> {
        let [run] = &group.runs[..] else {
            return None;
        };
        if !run.was_interrupted() {
            return None;
        }
        let op = main_op(group);
        let latencies = pooled(&[*run], op, "").filter(|pooled| pooled.operations() > 0)?;
        let seconds = run.config().duration_s;
        Some(Interrupted {
            seconds,
            ops_per_s: stats::rate(&[(run.ok_per_s_of(op)? * seconds, seconds)]),
            percentiles: shown
                .iter()
                .map(|percentile| (*percentile, latencies.at(*percentile)))
                .collect(),
        })
    }
}

impl Row {
    /// Returns the row for a table, with the results of an interrupted run. The table must also
    /// have [`Row::interruption`].
    pub(crate) fn shown(&self) -> Row {
        let mut row = self.clone();
        if let Some(run) = self.interrupted.clone() {
            row.ops_per_s = run.ops_per_s;
            row.percentiles = run.percentiles;
        }
        row
    }

    /// Returns the cell of the `nth` percentile that the table shows.
    pub(crate) fn percentile(&self, nth: usize) -> Cell {
        let Some((percentile, us)) = self.percentiles.get(nth) else {
            return Cell::Unknown;
        };
        match cells::latency(*us) {
            Cell::Number(number) if self.sparse.contains(percentile) => Cell::Sparse(number),
            cell => cell,
        }
    }

    /// Returns the cell of the column `remark`: all reasons for a warning mark, and an intended
    /// overload.
    pub(crate) fn remark(&self) -> Cell {
        let mut parts = self.remarks.clone();
        let mut disturbances = Vec::new();
        for doubt in &self.doubts {
            match (doubt.distortion, doubt.distortion.flaw()) {
                (Distortion::Disturbance(_), _) => disturbances.push(doubt.clone()),
                (Distortion::Overload, _) => parts.insert(0, doubt.distortion.to_string()),
                (_, Some(flaw)) => parts.push(flaw.to_string()),
                (other, None) => parts.push(other.to_string()),
            }
        }
        // Programs read this text, so the table's note names the disturbances.
        if !disturbances.is_empty() {
            parts.push("may be distorted".to_owned());
        }
        let distortions = self.doubts.iter().map(|doubt| doubt.distortion);
        let flags = distortions.map(Flag::Distorted).collect();
        let is_marked = !parts.is_empty();
        if self.is_intended_overload {
            parts.insert(0, Distortion::Overload.to_string());
        }
        let cell = Cell::text(parts.join(", "))
            .marked_if(is_marked, Flag::Explained)
            .with_marks(flags);
        cell.only_if(!parts.is_empty()).with_doubts(disturbances)
    }

    /// Returns the cell of the column `interrupted`.
    pub(crate) fn interruption(&self) -> Cell {
        let after = |run: &Interrupted| {
            Cell::with_numbers(format!("after {:.1} s", run.seconds)).marked(Flag::Explained)
        };
        self.interrupted.as_ref().map_or(Cell::Unknown, after)
    }
}

/// A setting of a row.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct RowSetting {
    #[serde(rename = "name", serialize_with = "key")]
    pub(crate) setting: Setting,
    /// `None` if the row's system has no such setting.
    #[serde(rename = "value")]
    stored_value: Option<SettingValue>,
    /// The same, as readers see it.
    #[serde(skip)]
    pub(crate) value: Option<SettingValue>,
    /// The name and the value: `8 clients`.
    #[serde(skip)]
    pub(crate) phrase: String,
    /// Whether a label must name the value, because readers would not assume it.
    #[serde(skip)]
    pub(crate) is_named: bool,
}

fn key<S: Serializer>(setting: &Setting, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(setting.names().key)
}

/// Writes the percentiles that have no field of their own.
fn percentiles_without_field<S: Serializer>(
    all: &[(Percentile, LatencyUs)],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let fields = all
        .iter()
        .map(|(at, us)| (Column::percentile("", *at).key, Milliseconds(*us)));
    serializer.collect_map(fields.filter(|(key, _)| !["p50_ms", "p99_ms"].contains(&key.as_ref())))
}

/// A latency that is serialized in milliseconds.
#[derive(Debug, Serialize)]
pub(crate) struct Milliseconds(#[serde(serialize_with = "milliseconds")] pub(crate) LatencyUs);

fn is_unknown(latency: &LatencyUs) -> bool {
    *latency == LatencyUs::None
}

fn milliseconds<S: Serializer>(latency: &LatencyUs, serializer: S) -> Result<S::Ok, S::Error> {
    match latency {
        LatencyUs::Known(us) => serializer.serialize_f64(ms(*us)),
        LatencyUs::BeyondTimeout => serializer.serialize_str(BEYOND_TIMEOUT),
        LatencyUs::None => serializer.serialize_none(),
    }
}

/// Returns for each workload the main configuration, and those that differ only in the number of
/// replicas, the fault and the variant, or in the system. If only `null` was measured, returns its
/// groups.
fn main_curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    let main = context.main_groups();
    if main.is_empty() {
        return vec![context.select(|group| group.is_null_system())];
    }
    let curve = |main: &&'c Group<'a>| {
        let groups = context.groups.iter();
        let columns = [Setting::Replicas, Setting::Fault, Setting::Variant];
        let similar = groups.filter(|group| differ_only_in_settings(group, main, &columns));
        similar
            .chain(systems::other_systems(context, main))
            .collect()
    };
    main.iter().map(curve).collect()
}

/// Returns the groups of a summary: the curves of the swept settings, and then the main curves.
pub(crate) fn groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let swept = context
        .swept()
        .filter(|varied| varied.setting != Setting::Replicas);
    let curves = swept.flat_map(|varied| context.curves(varied));
    // An election experiment measures elections, so the load before them gets no row.
    let curves = curves.filter(|curve| !curve[0].has_elections());
    first_directory_first(distinct(curves.chain(main_curves(context)).flatten()))
}

fn is_repeated_in_other_directory(group: &Group<'_>, all: &[&Group<'_>]) -> bool {
    all.iter().any(|other| {
        other.directory() != group.directory()
            && other.config().workload == group.config().workload
            && system_and_replicas_label(other.config())
                == system_and_replicas_label(group.config())
            && changed(&other.settings, &group.settings)
                .all(|(aspect, ..)| aspect.is(Setting::is_derived))
    })
}

fn row_setting(context: &Context<'_>, group: &Group<'_>, setting: Setting) -> RowSetting {
    let stored_value = setting.of(group.config());
    let label = group.config().label_of(setting);
    let label = label.map(|label| SettingValue::Word(label.to_owned()));
    RowSetting {
        setting,
        value: label.or_else(|| stored_value.clone()),
        stored_value,
        phrase: setting.phrase(group.config()),
        is_named: context.settings_to_name(group).contains(&setting),
    }
}

pub(super) fn rows(context: &Context<'_>) -> Vec<Row> {
    let groups = groups(context);
    let main: Vec<&Group<'_>> = main_curves(context).concat();
    let workloads = grouped_by(groups.iter().map(|group| group.config()), |row| {
        &row.workload
    });
    let columns: Vec<Setting> = Setting::except_system_and_replicas()
        .filter(|setting| {
            workloads
                .iter()
                .any(|rows| setting.varies(rows.iter().copied()))
        })
        .collect();
    let needs_directory = groups
        .iter()
        .any(|group| is_repeated_in_other_directory(group, &groups));
    let row = |&group: &&Group<'_>| {
        let op = main_op(group);
        let shown = context.data.percentiles_or(&[P50, P99]);
        let pooled = group.latencies(op, "");
        let mut sparse = shown.clone();
        sparse.retain(|percentile| {
            pooled
                .as_ref()
                .is_some_and(|all| all.has_few_samples(*percentile))
        });
        Row {
            experiment: None,
            sparse,
            workload: group.config().workload.clone(),
            system: group.config().system.to_string(),
            replicas: group.config().replicas,
            open_loop: group.is_open(),
            ops_per_s: group.throughput(op),
            of_ceiling: ratio_to_ceiling(group, op, context).map(|share| share.ratio),
            p50: cells::response(group, op, P50),
            p99: cells::response(group, op, P99),
            percentiles: shown
                .iter()
                .map(|percentile| (*percentile, cells::response(group, op, *percentile)))
                .collect(),
            delivery_p50: cells::response(group, &delivery(), P50),
            trials: group.included_runs.len(),
            audit: Audit::from_group(group),
            settings: columns
                .iter()
                .map(|setting| row_setting(context, group, *setting))
                .collect(),
            directory: needs_directory.then(|| context.source(group).name.clone()),
            is_main: main.contains(&group),
            interrupted: Interrupted::from_group(group, &shown),
            doubts: group.distortions().into_iter().map(Doubt::from).collect(),
            ceiling_doubts: cells::doubts(ceiling(group, &context.groups).as_slice()),
            remarks: remarks(group),
            is_intended_overload: context.is_overload(group) && group.is_overloaded(),
        }
    };
    groups.iter().map(row).collect()
}

/// Says whether the run's end lifted a fault, and whether many trials are excluded.
fn remarks(group: &Group<'_>) -> Vec<String> {
    let mut remarks = Vec::new();
    if any_lifted_during_outage(group) {
        remarks.push("fault lifted by the run's end".to_owned());
    }
    let included = group.included_runs.len();
    let all = group.runs.len();
    if cells::has_many_excluded(group) && all > 1 {
        let word = if group.minor_flaws().is_empty() {
            "valid"
        } else {
            "included"
        };
        remarks.push(format!("{included}/{all} {word}"));
    }
    remarks
}

/// Returns the rows as a table. It names the system only if there are others than the default.
pub(super) fn table(rows: &[Row]) -> Table {
    let mut columns = vec![
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::text("replicas", "replicas"),
        Column::text("directory", "directory"),
    ];
    let settings = rows.first().into_iter().flat_map(|row| &row.settings);
    let names = settings.map(|column| column.setting.names());
    columns.extend(names.map(|names| Column::text(names.key, names.head)));
    columns.extend([
        Column::number("seen_p50_ms", "delivery p50", "ms").of(Metric::DeliveryLatency),
        Column::number("ops_per_s", "ops/s", ""),
        Column::confidence_interval("ops_per_s_95", ""),
        Column::number("of_ceiling_percent", "of ceiling", "%"),
    ]);
    let shown = rows.iter().take(1).flat_map(|row| &row.percentiles);
    columns.extend(shown.map(|(percentile, _)| Column::percentile("", *percentile)));
    columns.push(Column::text("audit", "audit"));
    columns.push(Column::text("interrupted", "interrupted"));
    columns.push(Column::text("remark", "remark"));
    let mut table = Table::new(TableId::Summary, Text::default(), &columns);
    let has_other_systems = rows
        .iter()
        .any(|row| row.system != System::default().to_string());
    for row in rows.iter().map(Row::shown) {
        // A write-up may quote a single cell, so each needs its own mark.
        let marked = |cell: Cell| cell.marked_if(row.interrupted.is_some(), Flag::Interrupted);
        let [rate, interval] = estimate(row.ops_per_s);
        let mut cells = vec![
            Cell::text(&row.workload),
            Cell::text(&row.system).only_if(has_other_systems),
            Cell::text(row.replicas.to_string()).only_if(row.replicas > 0),
            row.directory.as_ref().map_or(Cell::Unknown, Cell::text),
        ];
        for setting in &row.settings {
            let value = setting.stored_value.as_ref();
            cells.push(value.map_or(Cell::Unknown, Cell::setting));
        }
        cells.extend([
            cells::latency(row.delivery_p50),
            marked(rate),
            interval,
            row.of_ceiling.map_or(Cell::Unknown, |share| {
                Cell::Number(percent_of_ceiling(share)).with_doubts(row.ceiling_doubts.clone())
            }),
        ]);
        cells.extend((0..row.percentiles.len()).map(|nth| marked(row.percentile(nth))));
        cells.extend([row.audit.cell(), row.interruption(), row.remark()]);
        let at = table.rows.len();
        if row.is_main {
            table.preferred_rows.push(at);
        }
        if row.open_loop {
            table.fixed_rate_rows.push(at);
        }
        if row.is_intended_overload {
            table.csv_only_marks.push((at, "remark".to_owned()));
        }
        table.row(cells);
    }
    table.without_empty_columns()
}
