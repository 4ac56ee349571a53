//! The time from a kill of the leader until another replica leads.

use telegraft_formats::results::{ELECTION, ElectionRow, FIRST_WRITE};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::failover;
use crate::groups::differences::differ_only_in_settings;
use crate::groups::group::Group;
use crate::groups::id::in_macro;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::run::{P50, P99, Run, known_us};
use crate::lists::distinct;
use crate::number::{Number, all_digits, count, mean, sig3};
use crate::plots::cumulative::{self, Series};
use crate::plots::marked_label;
use crate::prose::{span, text_if};
use crate::report::context::{Context, keep_first_directory};
use crate::report::document::{Cell, Column, Figure, ShortNote, Table, TableId, Text};
use crate::report::wording::cells::{self, heading};
use crate::report::wording::description::{Description, OwnName, Scope};
use crate::report::wording::machine;
use crate::report::wording::phrases::{self, replicas};
use crate::stats::Responses;

const CAPTION: &str = "\
Time from killing the idle leader until another replica reports that it is leader. Trials that failed the audit are excluded. An \
election that exceeds the time *limit* counts as *no winner*, and ranks as the slowest (>limit). *Terms*: mean terms per election, if all \
had a winner; 1 means no split vote. *First write*: median time to the first acknowledged send. *Polling error*: how late \
polling may have detected the new leader (99th percentile).";

/// Follows the caption if a configuration has several trials.
const TRIALS_CAPTION: &str = " Each trial has its own cluster.";

const COLUMNS: [Column; 14] = [
    Column::text("election_timeout", "timeout"),
    Column::number("elections", "elections", ""),
    Column::number("p50_ms", "p50", "ms")
        .in_group("election time", "p50")
        .of(Metric::ElectionTime),
    Column::number("p99_ms", "p99", "ms")
        .in_group("election time", "p99")
        .of(Metric::ElectionTime),
    Column::number("mean_ms", "mean", "ms")
        .in_group("election time", "mean")
        .of(Metric::ElectionTime),
    Column::interval("mean_trials_ms", "range of trial means", "ms")
        .in_group("election time", "range of trial means"),
    Column::number("min_ms", "min", "ms")
        .in_group("election time", "min")
        .of(Metric::ElectionTime),
    Column::number("max_ms", "max", "ms")
        .in_group("election time", "max")
        .of(Metric::ElectionTime),
    Column::number("terms", "terms", ""),
    Column::number("first_write_p50_ms", "first write", "ms"),
    Column::number("unended", "no winner", ""),
    Column::number("limit_ms", "limit", "ms"),
    Column::number("uncertainty_ms", "polling error", "ms"),
    Column::text("trials", "trials"),
];

const SEPARATE_EXPERIMENT: &str = "\
The write outage comes from a separate experiment under load, whose cluster and election timeout \
may differ. Elections are timed in an idle cluster.";

/// The elections of one configuration. There is at least one.
struct Elections<'c, 'a> {
    group: &'c Group<'a>,
    /// The election timeout, and the other settings that distinguish this configuration.
    label: String,
    /// The keys of these other settings.
    label_keys: Vec<Key>,
    rows: Vec<&'a ElectionRow>,
}

impl Elections<'_, '_> {
    /// Returns a time of each election, in ascending order. A missing one is infinite.
    fn times(&self, time_ms: fn(&ElectionRow) -> Option<f64>) -> Vec<f64> {
        let times = self.rows.iter().map(|row| time_ms(row));
        let mut times: Vec<f64> = times.map(|ms| ms.unwrap_or(f64::INFINITY)).collect();
        times.sort_by(f64::total_cmp);
        times
    }

    fn election_times_ms(&self) -> Vec<f64> {
        self.times(|row| row.elected_ms)
    }

    fn median_ms(&self) -> f64 {
        self.percentile_ms(ELECTION, P50)
    }

    /// Returns a percentile as `telegraft table` does. It is infinite beyond the limit.
    fn percentile_ms(&self, op: &str, per_mille: u64) -> f64 {
        let trials = usable_runs(self.group).filter_map(|run| run.election_times(&op.into()));
        let pooled = Responses::together(&trials.collect::<Vec<_>>());
        known_us(pooled.at(per_mille)).map_or(f64::INFINITY, cells::ms)
    }

    /// For example `158 ms (timeout 150–300 ms)`.
    fn median_phrase(&self) -> String {
        let time = match self.median_ms() {
            ms if ms.is_finite() => sig3(ms),
            _ => format!("over {}", all_digits(self.limit_ms())),
        };
        match self.group.config().election_min_ms {
            Some(_) => format!("{time} ms (timeout {})", timeout_label(self.group)),
            None => format!("{time} ms"),
        }
    }

    /// Returns the mean election time of each trial, if every election had a winner.
    fn means_of_trials(&self) -> Option<Vec<f64>> {
        let trial_mean = |run: &Run| {
            let times: Option<Vec<f64>> = run.elections.iter().map(|row| row.elected_ms).collect();
            mean(&times?)
        };
        usable_runs(self.group)
            .filter(|run| !run.elections.is_empty())
            .map(trial_mean)
            .collect()
    }

    fn without_winner(&self) -> u64 {
        let rows = self.rows.iter();
        rows.filter(|row| row.elected_ms.is_none()).count() as u64
    }

    /// Returns the mean number of terms that an election began, if all had a winner.
    fn mean_terms(&self) -> Option<f64> {
        if self.without_winner() > 0 {
            return None;
        }
        let terms: Vec<f64> = self.rows.iter().map(|row| row.terms as f64).collect();
        mean(&terms)
    }

    fn limit_ms(&self) -> f64 {
        self.rows[0].limit_ms
    }
}

/// Returns a percentile of sorted values, by the nearest-rank method.
fn percentile(ascending: &[f64], percent: usize) -> f64 {
    ascending[(ascending.len() * percent).div_ceil(100) - 1]
}

/// Returns the runs whose audit has not failed. Their elections are valid even if the load before
/// them was not.
fn usable_runs<'a>(group: &Group<'a>) -> impl Iterator<Item = &'a Run> {
    group
        .runs
        .iter()
        .copied()
        .filter(|run| run.audit_ok_or_skipped())
}

/// Whether a setting describes the cluster: its size, its network or its disks.
fn is_cluster_setting(setting: Setting) -> bool {
    setting == Setting::Replicas || setting.is_condition()
}

fn is_same_cluster(one: &Group<'_>, other: &Group<'_>) -> bool {
    let mut settings = Setting::ALL
        .into_iter()
        .filter(|setting| is_cluster_setting(*setting));
    one.config().system == other.config().system
        && !settings.any(|setting| setting.varies([one.config(), other.config()]))
}

fn timeout(group: &Group<'_>) -> [Option<u64>; 2] {
    [
        group.config().election_min_ms,
        group.config().election_max_ms,
    ]
}

/// For example `150–300 ms`. The timeout of a user's program is unknown.
fn timeout_label(group: &Group<'_>) -> String {
    match timeout(group) {
        [Some(min_ms), Some(max_ms)] => format!("{}–{} ms", count(min_ms), count(max_ms)),
        _ => format!("the timeout of {}", group.config().system),
    }
}

/// Returns the keys that distinguish a group from the others with the same timeout, and the
/// settings of its cluster that differ from those of the last group, which is the reference.
fn label_keys(group: &Group<'_>, all: &[&Group<'_>]) -> Vec<Key> {
    let same_timeout = all.iter().filter(|other| timeout(other) == timeout(group));
    let same_timeout = same_timeout.map(|other| other.config());
    let with_reference = [group.config(), all[all.len() - 1].config()];
    let is_named = |key: &Key| match *key {
        Key::Workload => {
            (same_timeout.clone()).any(|other| other.workload != group.config().workload)
        }
        Key::Of(setting) => {
            setting.varies(same_timeout.clone())
                || is_cluster_setting(setting) && setting.varies(with_reference)
        }
    };
    Key::all().filter(is_named).collect()
}

/// Names the default timeout by its range, as the labels do. Returns `None` if systems differ in it.
fn default_timeout_name(groups: &[&Group<'_>]) -> Option<OwnName> {
    let setting = Setting::ElectionTimeout;
    let mut with_default = groups.to_vec();
    with_default.retain(|group| !setting.differs_from_default(group.config()));
    let [name] = &distinct(with_default.iter().map(|group| timeout_label(group)))[..] else {
        return None;
    };
    Some(OwnName {
        key: Key::Of(setting),
        value: setting.of(with_default[0].config())?,
        name: name.clone(),
    })
}

/// Describes what the labels of the configurations leave out.
fn set_up(context: &Context<'_>, all: &[Elections<'_, '_>]) -> String {
    let groups: Vec<&Group<'_>> = all.iter().map(|elections| elections.group).collect();
    let mut shown = vec![Key::Of(Setting::ElectionTimeout)];
    // A row without the name of a system is the subject's.
    if Setting::System.varies(groups.iter().map(|group| group.config())) {
        shown.push(Key::Of(Setting::System));
    }
    let scope = Scope {
        shown_by_row: all
            .iter()
            .map(|elections| elections.label_keys.clone())
            .collect(),
        own_names: default_timeout_name(&groups).into_iter().collect(),
        ..Scope::of_keys(shown)
    };
    Description::new(context, &groups, &scope).short()
}

/// Returns the configurations with elections, from the shortest timeout.
fn by_configuration<'c, 'a>(context: &'c Context<'a>) -> Vec<Elections<'c, 'a>> {
    let rows = |group: &Group<'a>| -> Vec<&'a ElectionRow> {
        usable_runs(group).flat_map(|run| &run.elections).collect()
    };
    let mut groups = context.select(|group| !rows(group).is_empty());
    groups.sort_by_key(|group| timeout(group));
    // A label identifies a row in write-ups, so these settings keep the stable spelling of macros.
    let id = |key: &Key, group: &Group<'_>| match *key {
        Key::Workload => group.config().workload.clone(),
        Key::Of(setting @ (Setting::Cpus | Setting::Rate)) => in_macro(setting, group.config()),
        Key::Of(setting) => setting.phrase(group.config()),
    };
    let elections = |group: &&'c Group<'a>| {
        let mut label_keys = label_keys(group, &groups);
        if !context.is_subject(group) {
            label_keys.push(Key::Of(Setting::System));
        }
        let parts = distinct(label_keys.iter().map(|key| id(key, group)));
        let details = text_if(!parts.is_empty(), format!(" ({})", parts.join(", ")));
        Elections {
            group,
            label: timeout_label(group) + &details,
            label_keys,
            rows: rows(group),
        }
    };
    groups.iter().map(elections).collect()
}

fn in_first_directory<'c, 'a>(context: &'c Context<'a>) -> Vec<Elections<'c, 'a>> {
    keep_first_directory(by_configuration(context), |one| one.group.directory())
}

/// Whether every configuration has elections.
pub(crate) fn is_the_subject(context: &Context<'_>) -> bool {
    context.groups.iter().all(Group::has_elections)
}

/// Returns the configurations that the answer covers, from the fastest to the slowest. They have
/// the cluster of the first directory's last configuration.
fn main_curve<'c, 'a>(context: &'c Context<'a>) -> Vec<Elections<'c, 'a>> {
    let mut curve = in_first_directory(context);
    if let Some(reference) = curve.last().map(|elections| elections.group) {
        curve.retain(|elections| is_same_cluster(elections.group, reference));
    }
    curve.sort_by(|a, b| a.median_ms().total_cmp(&b.median_ms()));
    curve
}

/// Returns the configurations whose values [`answer`] gives.
pub(crate) fn quoted<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let curve = main_curve(context);
    let ends = curve.first().into_iter().chain(curve.last());
    distinct(ends.map(|elections| elections.group))
}

/// Gives the range of the medians over the timeouts of the last configuration's cluster, and counts
/// its elections that did not end.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let curve = main_curve(context);
    let reference = curve.first()?.group;
    let time = match &curve[..] {
        [fastest, .., slowest] => {
            format!("{} to {}", fastest.median_phrase(), slowest.median_phrase())
        }
        _ => curve.first()?.median_phrase(),
    };
    let without_winner = match curve.iter().map(Elections::without_winner).sum() {
        0 => String::new(),
        without_winner => format!(
            " {} of {} had no winner within the time limit.",
            count(without_winner),
            counted(
                curve.iter().map(|elections| elections.rows.len()).sum(),
                "election"
            ),
        ),
    };
    let conditions = Setting::except_system_and_replicas()
        .filter(|setting| {
            setting.is_condition() && setting.differs_from_default(reference.config())
        })
        .map(|setting| phrases::setting(setting, reference.config()));
    let mut setup = vec![replicas(context, reference)];
    setup.extend(conditions);
    Some(format!(
        "The median election takes {time}{}.{without_winner}",
        phrases::with_clause(&setup)
    ))
}

/// Gives the terms per election for the narrowest and the widest range of timeouts.
pub(crate) fn term_counts(context: &Context<'_>) -> Option<String> {
    let mut all = in_first_directory(context);
    // The last configuration is the reference. The others may differ from it only in their
    // timeouts.
    let reference = all.last()?.group;
    all.retain(|elections| {
        elections.without_winner() == 0
            && differ_only_in_settings(elections.group, reference, &[Setting::ElectionTimeout])
    });
    let width = |elections: &&Elections<'_, '_>| match timeout(elections.group) {
        [Some(min_ms), Some(max_ms)] => max_ms.saturating_sub(min_ms),
        _ => 0,
    };
    let narrow = all.iter().min_by_key(width)?;
    let wide = all.iter().max_by_key(width)?;
    if width(&narrow) == width(&wide) {
        return None;
    }
    Some(format!(
        "On average, an election takes {} terms with {}, and {} with {}.",
        sig3(narrow.mean_terms()?),
        narrow.label,
        sig3(wide.mean_terms()?),
        wide.label
    ))
}

/// Readers would expect an outage to last at least as long as an election.
pub(crate) fn contrast_with_failover(context: &Context<'_>) -> Option<String> {
    let has_both =
        !by_configuration(context).is_empty() && failover::main_groups(context).is_some();
    if !has_both {
        return None;
    }
    Some(SEPARATE_EXPERIMENT.to_owned())
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    let all = by_configuration(context);
    let groups: Vec<&Group<'_>> = all.iter().map(|elections| elections.group).collect();
    let has_trials = groups.iter().any(|group| usable_runs(group).count() > 1);
    let runs: Vec<_> = groups.iter().flat_map(|group| usable_runs(group)).collect();
    let trials = groups.iter().map(|group| usable_runs(group).count() as f64);
    let trials = span(trials, all_digits).map(|count| format!("Trials per row: {count}."));
    // The standard caption gives the duration of the load, which is irrelevant to elections.
    let caption = Text::parse(&[CAPTION, if has_trials { TRIALS_CAPTION } else { "" }].concat())
        .then(Text::default().printed_as(trials.map(ShortNote::Trials)))
        .then(machine::caveats(context.data, &runs));
    let mut table = Table {
        caption,
        // The standard note excludes runs with an invalid load, but their elections count.
        notes: Vec::new(),
        set_up: Text::plain(set_up(context, &all)),
        ..context.table(TableId::Elections, "", &groups, &COLUMNS)
    };
    let time = |ms: f64| match ms {
        ms if ms.is_finite() => Cell::number(Some(ms)),
        _ => Cell::text(">limit"),
    };
    for elections in &all {
        let election_times_ms = elections.election_times_ms();
        let mut polling_errors = elections.times(|row| row.uncertainty_ms);
        polling_errors.retain(|ms| ms.is_finite());
        table.about(&[elections.group]).row(vec![
            Cell::text(&elections.label).with_doubts(cells::election_doubts(elections.group)),
            Cell::count(election_times_ms.len() as u64),
            time(elections.median_ms()),
            time(elections.percentile_ms(ELECTION, P99)),
            Cell::number(mean(&election_times_ms).filter(|ms| ms.is_finite())),
            elections
                .means_of_trials()
                .map_or(Cell::Unknown, |means| cells::range(&means)),
            time(election_times_ms[0]),
            time(elections.percentile_ms(ELECTION, 1000)),
            Cell::number(elections.mean_terms()),
            time(elections.percentile_ms(FIRST_WRITE, P50)),
            Cell::count(elections.without_winner()),
            Cell::Number(Number::setting(elections.limit_ms())),
            Cell::number(if polling_errors.is_empty() {
                None
            } else {
                Some(percentile(&polling_errors, 99))
            }),
            cells::trials_of(usable_runs(elections.group).count(), elections.group),
        ]);
    }
    table
}

/// Plots the distribution for each timeout; `None` without elections.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let all = by_configuration(context);
    if all.is_empty() {
        return None;
    }
    let mut series = Vec::new();
    let mut doubts = Vec::new();
    for elections in &all {
        let own_doubts = cells::election_doubts(elections.group);
        let mut ended_ms = elections.election_times_ms();
        ended_ms.retain(|ms| ms.is_finite());
        series.push(Series {
            label: marked_label(&elections.label, !own_doubts.is_empty()),
            ended_ms,
            count: elections.rows.len(),
            limit_ms: elections.limit_ms(),
        });
        doubts.extend(own_doubts);
    }
    let caption = "Cumulative distribution for each election timeout.";
    let plot = cumulative::draw(&heading("elections", "Leader election time"), &series);
    Some(Figure::from_marked_plot(plot, caption, &doubts).with_set_up(set_up(context, &all)))
}
