//! The design of the experiments: what was measured, and on which machines.

use std::collections::{BTreeSet, HashMap};
use std::iter::zip;

use telegraft_formats::results::{Environment, NOTHING};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use crate::groups::group::Group;
use crate::groups::settings::Aspect;
use crate::input::data::Data;
use crate::input::machine_and_build::OfEnvironment;
use crate::input::run::Run;
use crate::input::system::system_and_replicas_label;
use crate::lists::distinct;
use crate::number::{rounded_seconds, sig3};
use crate::prose::{listed, span, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Flag, MARK, Table, TableId, Text};
use crate::report::wording::hosts::{describe_cpu, memory};
use crate::report::wording::load;
use crate::report::wording::machine::values_by_directory;

/// The properties of a directory's environment.
const ENVIRONMENT: [(&str, OfEnvironment); 7] = [
    ("host", |environment| environment.host.clone()),
    ("processor", describe_cpu),
    ("memory", memory),
    ("kernel", |environment| environment.kernel.clone()),
    ("file system", |environment| environment.file_system.clone()),
    ("fdatasync of 4 KiB, alone", fdatasync),
    ("started", |environment| environment.started_at.clone()),
];

/// A row for each configuration.
pub(super) fn configurations(context: &Context<'_>) -> Table {
    let mut aspects = Vec::new();
    let mut common = Vec::new();
    for aspect in Aspect::all() {
        match presentation(aspect, &context.groups) {
            Presentation::Column => aspects.push(aspect),
            Presentation::Caption(value) => {
                let clusters = context.select(|group| !group.is_null_system());
                let is_lacking = clusters
                    .iter()
                    .any(|group| aspect.value(group.config()) == NOTHING);
                let scope = text_if(is_lacking, " (where applicable)");
                let mut rows = context.groups.iter().map(Group::config);
                let row = rows.find(|row| aspect.value(row) == value);
                let value = row.map_or(value.to_owned(), |row| load::shown(aspect, row));
                common.push(format!("{} {value}{scope}", aspect.title()));
            }
            Presentation::Omitted => {}
        }
    }
    let mut columns = vec![
        Column::text("workload", "workload"),
        Column::text("system", "system"),
    ];
    let column = |aspect: &Aspect| Column::text(aspect.key(), aspect.title());
    columns.extend(aspects.iter().map(column));
    // Measured durations count as equal if they round to the same value.
    let durations = distinct(context.groups.iter().map(duration_range));
    match &durations[..] {
        [seconds] => common.push(format!("measured (s) {seconds}")),
        _ => columns.push(Column::text("duration_s", "measured (s)")),
    }
    let trial_counts = distinct(context.groups.iter().map(|group| group.runs.len()));
    match &trial_counts[..] {
        [count] => common.push(format!("trials {count}")),
        _ => columns.push(Column::text("trials", "trials")),
    }
    let mut table = Table::new(TableId::Configurations, Text::default(), &columns);
    for group in &context.groups {
        let row = group.config();
        let replicas = if row.replicas > 0 {
            Some(row.replicas as u64)
        } else {
            None
        };
        let mut cells = vec![
            Cell::text(&row.workload),
            Cell::System(system_and_replicas_label(row), replicas),
        ];
        for (aspect, value) in &group.settings {
            if aspects.contains(aspect) {
                cells.push(Cell::with_numbers(value));
            }
        }
        if durations.len() > 1 {
            cells.push(Cell::with_numbers(duration_range(group)));
        }
        if trial_counts.len() > 1 {
            cells.push(Cell::text(group.runs.len().to_string()));
        }
        table.row(cells);
    }
    let sentence = format!("Common to all: {}.", common.join(", "));
    let order = trial_order(context).map_or_default(|order| format!(" {order}"));
    table.caption = Text::plain(text_if(!common.is_empty(), sentence))
        .then(Text::plain(order))
        .then(Text::parse(
            " `-` means that the system has no such setting, `unknown` that the cluster was already \
             running.",
        ));
    table
}

/// Describes the order of the runs, if the trials of one directory were interleaved.
fn trial_order(context: &Context<'_>) -> Option<&'static str> {
    let runs = &context.data.runs;
    let first_trials = runs.iter().filter(|run| run.config().trial == 1);
    let first_order = distinct(first_trials.map(Run::configuration));
    let last_trial = runs.iter().map(|run| run.config().trial).max()?;
    if context.data.sources.len() > 1 || first_order.len() < 2 || last_trial < 2 {
        return None;
    }
    let positions: HashMap<_, usize> = zip(first_order, 0..).collect();
    let position = |run: &Run| positions.get(&run.configuration()).copied();
    let keeps_order = |pair: &[Run]| {
        let positions = position(&pair[0]).zip(position(&pair[1]));
        pair[0].config().trial != pair[1].config().trial
            || positions.is_none_or(|(one, next)| one <= next)
    };
    Some(if runs.windows(2).all(keeps_order) {
        "Trials are interleaved: trial 1 of each configuration, then trial 2 of each."
    } else {
        "Trials are interleaved, in an order that changes from trial to trial."
    })
}

/// Where the table of configurations shows an aspect.
enum Presentation<'a> {
    Column,
    /// All configurations that have the aspect share this value.
    Caption(&'a str),
    /// The value is a default, or follows from another aspect.
    Omitted,
}

fn presentation<'a>(aspect: Aspect, groups: &'a [Group<'_>]) -> Presentation<'a> {
    let mut values = setting_values(aspect, groups);
    values.retain(|value| *value != NOTHING);
    let repeats_clients_column = aspect == Aspect::Connections
        && groups.iter().all(|group| aspect.is_implied(group.config()))
        && matches!(
            presentation(Aspect::Of(Setting::Clients), groups),
            Presentation::Column
        );
    match values[..] {
        _ if repeats_clients_column => Presentation::Omitted,
        [] if aspect.is_optional() => Presentation::Omitted,
        [value] if aspect.is_assumed(value) => Presentation::Omitted,
        [value] => Presentation::Caption(value),
        _ => Presentation::Column,
    }
}

fn setting_values<'a>(aspect: Aspect, groups: &'a [Group<'_>]) -> Vec<&'a str> {
    let settings = groups.iter().flat_map(|group| &group.settings);
    distinct(
        settings
            .filter(|(other, _)| *other == aspect)
            .map(|(_, value)| value.as_str()),
    )
}

/// Returns the range of the trials' durations, in seconds.
fn duration_range(group: &Group<'_>) -> String {
    let durations = group.runs.iter().map(|run| run.config().duration_s);
    span(durations, rounded_seconds).unwrap_or_default()
}

/// The machines on which the runs were measured.
pub(super) fn environment(data: &Data) -> Table {
    let columns = [
        Column::text("condition", "condition").labelled(&[
            ("processor", "CPU"),
            ("fdatasync of 4 KiB, alone", "4 KiB fdatasync, no load"),
        ]),
        Column::text("value", "value"),
    ];
    let is_external = data.runs.iter().any(Run::is_external);
    let caption = Text::parse(if is_external {
        "The machine of the load generator. The result files do not describe the machines of a cluster \
         that was already running. fdatasync was measured before the first run."
    } else if data.sources.iter().any(|source| source.testbed.is_some()) {
        "The machine of the load generator. fdatasync was measured before the first run."
    } else {
        "fdatasync was measured before the first run."
    });
    let mut table = Table::new(TableId::Environment, caption, &columns);
    let machine =
        ENVIRONMENT.map(|(name, value)| (name, Cell::with_numbers(by_directory(data, value))));
    let compiler = by_directory(data, |environment| environment.rustc.clone());
    let build = [
        ("telegraft", versions(data)),
        ("compiler", Cell::Text(compiler)),
    ];
    for (name, cell) in machine.into_iter().chain(build) {
        if cell != Cell::text("") {
            table.row(vec![Cell::text(name), cell]);
        }
    }
    let baselines = distinct(data.runs.iter().filter_map(Run::baseline_version));
    if !baselines.is_empty() {
        let versions = Cell::text(baselines.join(", "));
        table.row(vec![Cell::text("build baseline"), versions]);
    }
    table
}

/// Describes the number of runs and configurations in one sentence.
pub(super) fn overview(context: &Context<'_>) -> Option<Text> {
    let runs = &context.data.runs;
    let workloads = distinct(runs.iter().map(|run| run.config().workload.as_str()));
    let counts = runs.iter().map(|run| run.config().replicas);
    let counts: BTreeSet<usize> = counts.filter(|replicas| *replicas > 0).collect();
    let seconds: f64 = runs.iter().map(|run| run.config().duration_s).sum();
    let counts: Vec<usize> = counts.into_iter().collect();
    let replicas = match &counts[..] {
        [] => String::new(),
        [1] => " on 1 replica".to_owned(),
        counts => format!(" on {} replicas", listed(counts, "and")),
    };
    if runs.is_empty() {
        return None;
    }
    Some(Text::plain(format!(
        "{} of {}{replicas}, with {} ({}): {} s of measured load.",
        counted(runs.len(), "run"),
        counted(context.groups.len(), "configuration"),
        counted(workloads.len(), "workload"),
        workloads.join(", "),
        sig3(seconds),
    )))
}

/// Returns a value that all directories have in common, or each value with its directories.
fn by_directory(data: &Data, value: impl Fn(&Environment) -> String) -> String {
    let sources = data.sources.iter();
    values_by_directory(
        sources.filter_map(|source| Some((value(source.environment.as_ref()?), &*source.name))),
    )
}

fn fdatasync(environment: &Environment) -> String {
    let ms = |us: f64| sig3(us / 1000.0);
    let append = &environment.fdatasync;
    let overwrite = environment
        .fdatasync_overwrite
        .map_or_default(|overwrite| format!("; p50 {} ms for overwrites", ms(overwrite.p50_us)));
    format!(
        "p50 {} ms, p90 {} ms, p99 {} ms, max {} ms ({} samples){overwrite}",
        ms(append.p50_us),
        ms(append.p90_us),
        ms(append.p99_us),
        ms(append.max_us),
        append.samples
    )
}

/// Returns Telegraft's version in each directory. Builds other than release builds are marked.
fn versions(data: &Data) -> Cell {
    let [shown, unmarked] =
        [MARK, ""].map(|mark| by_directory(data, |environment| version(environment, mark)));
    let mut environments = data.sources.iter().flat_map(|source| &source.environment);
    if environments.all(is_release_build) {
        Cell::Text(unmarked)
    } else {
        Cell::PartlyMarked {
            shown,
            unmarked,
            flag: Flag::DebugBuild,
        }
    }
}

fn is_release_build(environment: &Environment) -> bool {
    environment.profile == "release"
}

fn version(environment: &Environment, mark: &str) -> String {
    let revision = environment.git_revision.as_deref().unwrap_or("unknown");
    let Environment {
        version, profile, ..
    } = environment;
    let warning = if is_release_build(environment) {
        ""
    } else {
        &format!("{mark} ")
    };
    format!("{version}, revision {revision}, {warning}{profile} build")
}
