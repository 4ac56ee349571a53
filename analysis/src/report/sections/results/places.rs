//! Compares median latency with its lower bound, for geo-distributed replicas and one slow disk.

use std::time::Duration;

use telegraft_formats::places::{Even, Places};
use telegraft_formats::results::{LogStorage, Operation, OrOther};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{Kind, Targets};

use super::floor::{UNRELIABLE, beats_bound, is_single_client};
use crate::groups::differences::differ_only_in_settings;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::input::op::SEND;
use crate::input::run::{P50, Run};
use crate::lists::{distinct, grouped_by_fit};
use crate::number::{all_digits, sig3};
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, ShortNote, Table, TableId, Text};
use crate::report::wording::cells::{doubts, response_ms};
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::english::site_name;
use crate::report::wording::phrases;

const CAPTION: &str = "\
The *lower bound* counts only network and disk time, including the hops from the client to its replica and on to the leader. \
A send then waits for fsync on the fastest majority, and a linearizable read for a round trip to the nearest majority. \
A lease read skips that round trip only if the client connects to the leader. A local read waits for no other replica. *Slowest replica*: computed time \
until all replicas have stored a send.";

/// One operation of a configuration with geo-distributed replicas or a slow disk.
struct Row<'c, 'a> {
    group: &'c Group<'a>,
    places: Places,
    kind: Kind,
    /// The replica that the clients talk to.
    entry_replica: u64,
    lower_bound_ms: f64,
    /// When the last replica has stored an entry.
    slowest: Duration,
    p50_ms: f64,
}

fn to_ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// Whether the replica that should lead was the only leader in the measured time.
fn has_kept_leader(run: &Run, places: &Places) -> bool {
    let replicas = run.cluster.iter().flat_map(|cluster| &cluster.replicas);
    let leaders = replicas.filter(|(_, totals)| totals.leader_seconds > 0);
    leaders.map(|(id, _)| *id).eq([places.leader()])
}

impl<'c, 'a> Row<'c, 'a> {
    /// Returns `None` if the group has no such operation, or no lower bound for it.
    fn new(context: &Context<'_>, group: &'c Group<'a>, kind: Kind) -> Option<Self> {
        let row = group.config();
        let places = row.places()?;
        let mut runs = group.included_runs.iter();
        if !runs.all(|run| has_kept_leader(run, &places)) {
            return None;
        }
        let environment = context.source(group).environment.as_ref();
        let disk_us = match environment.and_then(|environment| environment.fdatasync_overwrite) {
            Some(timing) if row.durability == LogStorage::Fsync => timing.p50_us as u64,
            _ => 0,
        };
        let uniform_delays = Even {
            rtt: Duration::from_micros(row.rtt_us?),
            client_rtt: Duration::from_micros(row.client_rtt_us?),
            sync: Duration::from_micros(row.sync_time_us?.max(disk_us)),
        };
        let targets: Targets = row.targets.as_str().parse().ok()?;
        let lower_bound = match kind {
            // Without fsync, a slow disk has no effect.
            Kind::Send if row.durability == LogStorage::NotSynced => return None,
            Kind::Send => places.send_floor(targets, uniform_delays)?,
            _ => places.read_floor(
                row.consistency.as_str().parse().ok()?,
                targets,
                uniform_delays,
            )?,
        };
        let op = OrOther::Known(Operation::Kind(kind));
        let (entry_replica, _) = places.entry(targets)?;
        Some(Row {
            group,
            kind,
            entry_replica,
            lower_bound_ms: to_ms(lower_bound),
            slowest: places.slowest(uniform_delays),
            p50_ms: response_ms(group, &op, P50)?,
            places,
        })
    }

    /// Names the operation: `send`, `lease read`.
    fn operation(&self) -> String {
        match self.kind {
            Kind::Send => "send".to_owned(),
            _ => format!("{} read", self.group.config().consistency.as_str()),
        }
    }

    /// Names a replica by its site, or by its id if it has none.
    fn replica(&self, id: u64, spell_site: fn(&str) -> String) -> String {
        match self.places.sites() {
            Some(_) => spell_site(self.places.site(id)),
            None => format!("replica {id}"),
        }
    }

    /// Describes all replicas: `virginia, ohio (fsync 50 ms), tokyo`.
    fn replicas(&self, spell_site: fn(&str) -> String) -> String {
        let named =
            (1..=self.group.config().replicas as u64).map(|id| match self.places.slow_disk() {
                Some((slow, time)) if slow == id => {
                    format!(
                        "{} (fsync {} ms)",
                        self.replica(id, spell_site),
                        all_digits(to_ms(time))
                    )
                }
                _ => self.replica(id, spell_site),
            });
        named.collect::<Vec<_>>().join(", ")
    }
}

fn rows<'c, 'a>(context: &'c Context<'a>) -> Vec<Row<'c, 'a>> {
    let of_kind = |kind| {
        let groups = context.groups.iter();
        groups.filter_map(move |group| Row::new(context, group, kind))
    };
    of_kind(Kind::Send).chain(of_kind(Kind::Read)).collect()
}

/// Returns the sets of several rows of one kind that differ only in these settings, and satisfy
/// `are_comparable`.
fn comparable_sets<'r, 'c, 'a>(
    rows: &'r [Row<'c, 'a>],
    kind: Kind,
    settings: &[Setting],
    are_comparable: impl Fn(&Row<'_, '_>, &Row<'_, '_>) -> bool,
) -> Vec<Vec<&'r Row<'c, 'a>>> {
    let of_kind = rows.iter().filter(|row| row.kind == kind);
    let mut sets = grouped_by_fit(of_kind, |set, row| {
        are_comparable(set[0], row) && differ_only_in_settings(set[0].group, row.group, settings)
    });
    sets.retain(|set| set.len() > 1);
    sets
}

/// Lists the medians of rows, each with a text after it: `12.0 ms in ohio and 153 ms in tokyo`.
fn medians(rows: &[&Row<'_, '_>], text: impl Fn(&Row<'_, '_>) -> String) -> String {
    let median = |row: &&Row<'_, '_>| format!("{} ms {}", sig3(row.p50_ms), text(row));
    listed(rows.iter().map(median), "and")
}

/// Returns a remark in parentheses if one of the rows has too few trials for a confidence interval.
fn trials_clause(rows: &[&Row<'_, '_>]) -> String {
    let trials = rows.iter().map(|row| row.group.included_runs.len());
    phrases::too_few_for_interval(trials).map_or_default(|remark| format!(" ({remark})"))
}

/// Describes the cost of a distant or slow minority. The compared rows have the same lower bound,
/// so only their minorities differ.
fn minority_findings(rows: &[Row<'_, '_>]) -> Vec<String> {
    use Setting::{Placement, SlowReplica, SlowSyncTime};
    let has_same_bound =
        |one: &Row<'_, '_>, other: &Row<'_, '_>| one.lower_bound_ms == other.lower_bound_ms;
    let varied = [Placement, SlowSyncTime, SlowReplica];
    let sets = comparable_sets(rows, Kind::Send, &varied, has_same_bound);
    let sentence = |mut set: Vec<&Row<'_, '_>>| {
        set.sort_by_key(|row| row.slowest);
        let (base, others) = set.split_first()?;
        let worst = others
            .iter()
            .max_by(|one, other| one.p50_ms.total_cmp(&other.p50_ms))?;
        let comparison = difference(worst.group, base.group, SEND, Metric::P50)?;
        let slowest_clause =
            |row: &Row<'_, '_>| format!("if it needs {} ms", sig3(to_ms(row.slowest)));
        let effect = match phrases::insignificant_change(comparison) {
            Some(change) => format!("shows {change}"),
            None => format!("is {}", phrases::latency(comparison)),
        };
        let case = match others.len() {
            1 => "With".to_owned(),
            count => format!("In the worst of these {count} cases, with"),
        };
        Some(format!(
            "Median send latency is {} ms if the slowest replica needs {} ms to store an entry, and {}. \
             {case} {}, the median {effect}{}.",
            sig3(base.p50_ms),
            sig3(to_ms(base.slowest)),
            medians(others, slowest_clause),
            minority_change(base, worst),
            phrases::caveat_clause(&[comparison])
        ))
    };
    sets.into_iter().filter_map(sentence).collect()
}

/// Names what a row has changed from the `base` of its set. The phrase follows "with".
fn minority_change(base: &Row<'_, '_>, changed: &Row<'_, '_>) -> &'static str {
    let has_moved = changed.places.sites() != base.places.sites();
    let slow_disk = changed.places.slow_disk();
    let has_slower_disk = slow_disk.is_some() && slow_disk != base.places.slow_disk();
    match (has_moved, has_slower_disk) {
        (true, true) => "a distant minority of replicas and one slow disk",
        (true, false) => "a distant minority of replicas",
        (false, true) => "one slow disk",
        (false, false) => "no slow disk",
    }
}

/// Describes the effect of leader placement.
fn leader_findings(rows: &[Row<'_, '_>]) -> Vec<String> {
    let sentence = |mut set: Vec<&Row<'_, '_>>| {
        set.sort_by(|one, other| one.p50_ms.total_cmp(&other.p50_ms));
        let from = match set[0].places.clients() {
            Some(site) => format!("in {}", site_name(site)),
            None => "co-located with its replica".to_owned(),
        };
        let site = |row: &Row<'_, '_>| {
            let leader = row.replica(row.places.leader(), site_name);
            format!("with the leader in {leader}")
        };
        format!(
            "For a client {from}, median send latency is {}{}.",
            medians(&set, site),
            trials_clause(&set)
        )
    };
    let sets = comparable_sets(rows, Kind::Send, &[Setting::LeaderSite], |_, _| true);
    sets.into_iter().map(sentence).collect()
}

/// Gives the latency of each read mode for a distant client.
fn read_findings(rows: &[Row<'_, '_>]) -> Vec<String> {
    let sentence = |mut set: Vec<&Row<'_, '_>>| {
        set.sort_by(|one, other| other.lower_bound_ms.total_cmp(&one.lower_bound_ms));
        let first = set[0];
        let leader = first.replica(first.places.leader(), site_name);
        let target = if first.entry_replica == first.places.leader() {
            format!("the leader in {leader}")
        } else {
            format!(
                "the follower in {} (leader in {leader})",
                first.replica(first.entry_replica, site_name)
            )
        };
        let latencies = medians(&set, |row| format!("for a {}", row.operation()));
        Some(format!(
            "From a client in {} to {target}, median latency is {latencies}{}.",
            site_name(first.places.clients()?),
            trials_clause(&set)
        ))
    };
    let sets = comparable_sets(rows, Kind::Read, &[Setting::Consistency], |_, _| true);
    sets.into_iter().filter_map(sentence).collect()
}

/// Whether the runs contradict a bound.
fn is_unreliable(rows: &[Row<'_, '_>]) -> bool {
    rows.iter().any(|row| {
        let op = OrOther::Known(Operation::Kind(row.kind));
        beats_bound(row.group, &op, row.lower_bound_ms)
    })
}

/// Says how close single clients come to their lower bounds.
fn lower_bound_finding(rows: &[Row<'_, '_>]) -> Option<String> {
    if is_unreliable(rows) {
        return None;
    }
    let single_client = rows.iter().filter(|row| is_single_client(row.group));
    let above = single_client.map(|row| row.p50_ms - row.lower_bound_ms);
    let max_excess_ms = sig3(above.reduce(f64::max)?);
    Some(format!(
        "With 1 client, median latency is at most {max_excess_ms} ms above the lower bound set by network and disk."
    ))
}

/// Returns the findings on replica placement that the runs support.
pub(crate) fn answers(context: &Context<'_>) -> Vec<String> {
    let rows = rows(context);
    let mut all = [
        minority_findings(&rows),
        leader_findings(&rows),
        read_findings(&rows),
    ]
    .concat();
    all.extend(lower_bound_finding(&rows));
    all
}

/// Returns the configurations of the table.
pub(crate) fn groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    distinct(rows(context).iter().map(|row| row.group))
}

/// Returns the findings that compare these `groups`, beginning with the position of the leader.
pub(crate) fn comparisons(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<String> {
    let mut rows = rows(context);
    rows.retain(|row| groups.contains(&row.group));
    [
        leader_findings(&rows),
        minority_findings(&rows),
        read_findings(&rows),
    ]
    .concat()
}

/// Whether every run has a single client and simulated sites or disks. The report then has no use
/// for sweeps and throughputs.
pub(crate) fn is_the_subject(context: &Context<'_>) -> bool {
    let mut rows = context.groups.iter().map(Group::config);
    rows.all(|row| row.places().is_some() && row.clients == 1)
}

pub(crate) fn has_sites(context: &Context<'_>) -> bool {
    let mut all = context
        .groups
        .iter()
        .filter_map(|group| group.config().places());
    all.any(|places| places.sites().is_some())
}

/// Warns of the runs in which another replica than the requested one was the leader.
pub(crate) fn warnings(context: &Context<'_>) -> Vec<Text> {
    let included_runs = context.groups.iter().flat_map(|group| &group.included_runs);
    let with_other_leader = included_runs.filter(|run| {
        run.config()
            .places()
            .is_some_and(|places| !has_kept_leader(run, &places))
    });
    let warning = |run: &&Run| {
        Text::plain(format!(
            "In {}, the requested replica did not stay leader throughout the measurement, so the table omits this configuration.",
            run.name
        ))
    };
    with_other_leader.map(warning).collect()
}

/// Describes what the columns of the table leave out.
fn set_up(context: &Context<'_>, groups: &[&Group<'_>]) -> Text {
    let shown = [
        Setting::Replicas,
        Setting::Clients,
        Setting::Consistency,
        Setting::Targets,
        Setting::ClientSite,
        Setting::SlowSyncTime,
    ];
    let scope = Scope {
        shows_sites: true,
        // The column of operations stands for the workloads.
        ..Scope::of_keys(shown.map(Key::Of).into_iter().chain([Key::Workload]))
    };
    Description::new(context, groups, &scope).for_table()
}

/// Spells the sites as the suite does, because they are keys for write-ups.
pub(crate) fn table(context: &Context<'_>) -> Table {
    table_with(context, str::to_owned)
}

pub(crate) fn table_with(context: &Context<'_>, spell_site: fn(&str) -> String) -> Table {
    let columns = [
        Column::text("op", "operation"),
        Column::text("replicas", "replicas"),
        Column::text("leader", "leader"),
        Column::text("clients", "clients"),
        Column::text("entry", "connect to"),
        Column::number("floor_ms", "lower bound", "ms"),
        Column::P50,
        Column::number("above_ms", "above bound", "ms").of(Metric::P50),
        Column::number("slowest_ms", "slowest replica", "ms").of(Metric::P50),
    ];
    let rows = rows(context);
    let pairs = rows.iter().flat_map(|row| row.places.pairs());
    let pairs = distinct(pairs.map(|([one, other], time)| {
        format!(
            "{}–{} {} ms",
            site_name(one),
            site_name(other),
            all_digits(to_ms(time))
        )
    }));
    let rtts = (!pairs.is_empty()).then(|| format!("RTTs: {}.", pairs.join(", ")));
    let rtts = Text::plain(rtts.as_ref().map_or_default(|rtts| format!(" {rtts}")))
        .printed_as(rtts.map(ShortNote::Caveat));
    let groups: Vec<&Group<'_>> = rows.iter().map(|row| row.group).collect();
    let mut table = context.table(TableId::Places, "", &groups, &columns);
    table.caption = Text::parse(CAPTION).then(rtts).then(table.caption);
    table.set_up = set_up(context, &groups);
    if is_unreliable(&rows) {
        table.notes.push(Text::plain(UNRELIABLE));
    }
    for row in &rows {
        let site = row
            .places
            .clients()
            .map(|site| format!(" in {}", spell_site(site)));
        table.about(&[row.group]).row(vec![
            Cell::text(row.operation()),
            Cell::text(row.replicas(spell_site)).with_doubts(doubts(&[row.group])),
            Cell::text(row.replica(row.places.leader(), spell_site)),
            Cell::text(row.group.config().clients.to_string() + &site.unwrap_or_default()),
            Cell::text(row.replica(row.entry_replica, spell_site)),
            Cell::number(Some(row.lower_bound_ms)),
            Cell::number(Some(row.p50_ms)),
            Cell::number(Some(row.p50_ms - row.lower_bound_ms)),
            Cell::number(Some(to_ms(row.slowest))).only_if(row.kind == Kind::Send),
        ]);
    }
    table.without_empty_columns()
}
