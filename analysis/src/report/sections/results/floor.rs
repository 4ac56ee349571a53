//! Compares write latency with its lower bound (`floor`): the time that network and disk take.

use telegraft_formats::results::LogStorage;
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::AS_NEEDED;

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::neighbours::Neighbours;
use crate::groups::pairing::difference;
use crate::input::op::{Op, SEND};
use crate::input::run::P50;
use crate::input::system::has_system_file;
use crate::lists::even_chunks;
use crate::number::sig3;
use crate::plots::{self, Colour, MAX_LINES};
use crate::prose::{join_non_empty, span};
use crate::report::context::{Context, MAIN_CLUSTER_SIZE, keep_first_directory};
use crate::report::document::{Cell, Column, Figure, Flag, Table, TableId, Text};
use crate::report::sections::figures::latency_figure;
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::{self, heading, ms, numbered};
use crate::report::wording::description::Scope;
use crate::report::wording::labels::label_among;
use crate::report::wording::{english, phrases, trials};

const CAPTION: &str = "\
*Lower bound*: the client's round trip, a round trip to the nearest majority, and an fsync. Disk latency was measured before \
the first run, with the log's write pattern (overwrite, then fdatasync). With several clients, sends also queue behind each other.";

const ON_HOSTS: &str =
    " On remote hosts, the bound includes the measured RTTs and assumes the best leader placement.";

const GENERATOR_QUEUE: &str =
    " In an open loop, latency includes any wait for a free connection in the load generator.";

pub(super) const UNRELIABLE: &str = "The lower bound is unreliable: at least 10 % of a \
    configuration's operations were faster. The disk or network may have been slower when it was \
    timed than during the runs.";

/// The 10th percentile, in per mille.
const P10: u64 = 100;

/// The resources that a series of the plot slows down, each with the settings that do so.
const VARIED: [(&str, &[Setting]); 2] = [
    (
        "network",
        &[Setting::Rtt, Setting::Jitter, Setting::ClientRtt],
    ),
    ("disk", &[Setting::SyncTime]),
];

/// The fewest points of a series.
const MIN_POINTS: usize = 3;

/// Returns the time that network and disk take at least for a write, in milliseconds. `None` if it
/// is unknown.
fn lower_bound_ms(context: &Context<'_>, group: &Group<'_>) -> Option<f64> {
    let row = group.config();
    if !row.promises().has(Promise::Metrics) || row.durability != LogStorage::Fsync {
        return None;
    }
    if row.places().is_some() {
        // With sites or a slow disk, the replicas differ from each other. `places.rs` computes
        // their lower bound.
        return None;
    }
    let run = group.runs[0];
    let (network_us, sync_us) = if row.hosts.is_some() {
        run.write_path.map(|path| (path.network_us, path.sync_us))?
    } else {
        let environment = context.source(group).environment.as_ref()?;
        (0.0, environment.fdatasync_overwrite?.p50_us)
    };
    let peer_rtt_us = if row.replicas > 1 { row.rtt_us? } else { 0 };
    let network = network_us / 1e3 + ms(row.client_rtt_us? + peer_rtt_us);
    Some(network + (sync_us / 1e3).max(ms(row.sync_time_us?)))
}

/// Returns the median response time of sends over all trials, in milliseconds.
pub(crate) fn p50_ms(group: &Group<'_>) -> Option<f64> {
    cells::response_ms(group, SEND, P50)
}

/// Configurations with their lower bounds, if any of them ran on hosts or with an added delay.
pub(crate) fn with_lower_bounds<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, f64)> {
    let groups = context.groups.iter();
    let known = groups
        .filter(|group| !group.is_stress() && !group.has_elections() && p50_ms(group).is_some());
    let bounds: Vec<_> = known
        .filter_map(|group| Some((group, lower_bound_ms(context, group)?)))
        .collect();
    if bounds.iter().any(|(group, _)| has_delays(group)) {
        bounds
    } else {
        Vec::new()
    }
}

/// Whether a configuration ran on hosts or with an added delay.
fn has_delays(group: &Group<'_>) -> bool {
    let row = group.config();
    row.hosts.is_some()
        || [row.rtt_us, row.sync_time_us, row.client_rtt_us]
            .into_iter()
            .flatten()
            .any(|us| us > 0)
}

/// Whether the runs contradict a bound. It rests on the median fsync, so a few operations may be
/// faster. Without histograms, the lowest known percentile is the median.
pub(super) fn beats_bound(group: &Group<'_>, op: &Op, bound_ms: f64) -> bool {
    [P10, P50]
        .into_iter()
        .filter_map(|percentile| cells::response_ms(group, op, percentile))
        .any(|time_ms| time_ms < bound_ms)
}

/// Returns the directories whose runs contradict a bound. All bounds of a directory rest on one
/// timing of its disk.
fn unreliable_directories(context: &Context<'_>) -> Vec<usize> {
    let mut rows = with_lower_bounds(context);
    rows.retain(|(group, bound_ms)| beats_bound(group, SEND, *bound_ms));
    rows.iter().map(|(group, _)| group.directory()).collect()
}

/// Compares each configuration with its lower bound.
pub(crate) fn table(context: &Context<'_>) -> Table {
    table_of(context, with_lower_bounds(context), cells::system)
}

/// Like [`with_lower_bounds`]. If several configurations have a single client, it returns only
/// these and the open loops with delays.
fn shortlist<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, f64)> {
    let has_one_client = |group: &Group<'_>| group.config().clients == 1;
    let mut rows = with_lower_bounds(context);
    if rows
        .iter()
        .filter(|(group, _)| has_one_client(group))
        .count()
        > 1
    {
        rows.retain(|(group, _)| has_one_client(group) || group.is_open() && has_delays(group));
    }
    rows
}

/// Like [`table`], but in words, and only for the [`shortlist`].
pub(crate) fn short_table(context: &Context<'_>) -> Table {
    table_of(context, shortlist(context), |group| {
        let words = cluster_and_load(context, group, Setting::Clients);
        cells::marked_for(Cell::with_numbers(words.join(", ")), group)
    })
}

/// Names the cluster, the rate of an open loop, and the settings except the one `already_named`.
fn cluster_and_load(
    context: &Context<'_>,
    group: &Group<'_>,
    already_named: Setting,
) -> Vec<String> {
    let mut words = vec![phrases::replicas(context, group)];
    if Setting::Rate.of(group.config()).is_some() {
        words.push(english::setting(Setting::Rate, group.config()));
    }
    words.extend(phrases::load(
        context,
        group,
        &[Setting::Rate, already_named],
    ));
    words
}

fn table_of(
    context: &Context<'_>,
    measured: Vec<(&Group<'_>, f64)>,
    system: impl Fn(&Group<'_>) -> Cell,
) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::text("clients", "clients"),
        Column::number("floor_ms", "lower bound", "ms"),
        Column::number("p50_ms", "send p50", "ms").of(Metric::P50),
        Column::number("ratio", "ratio", "").of(Metric::P50),
        Column::number("above_ms", "difference", "ms").of(Metric::P50),
    ];
    let groups: Vec<&Group<'_>> = measured.iter().map(|(group, _)| *group).collect();
    let mut caption = CAPTION.to_owned();
    if groups.iter().any(|group| group.config().hosts.is_some()) {
        caption += ON_HOSTS;
    }
    let may_queue = |group: &&Group<'_>| group.is_open() && group.config().clients != AS_NEEDED;
    if groups.iter().any(may_queue) {
        caption += GENERATOR_QUEUE;
    }
    let mut table = context.table(TableId::Floor, &caption, &groups, &columns);
    let unreliable = unreliable_directories(context);
    if groups
        .iter()
        .any(|group| unreliable.contains(&group.directory()))
    {
        table.notes.push(Text::warning(UNRELIABLE).on_marks());
    }
    for (group, bound_ms) in measured {
        let name = system(group);
        let needs_mark = unreliable.contains(&group.directory());
        let clients = group.config().clients;
        let p50_ms = p50_ms(group);
        table.about(&[group]).row(vec![
            Cell::text(&group.config().workload),
            name.marked_if(needs_mark, Flag::UnreliableBound),
            Cell::text(clients.to_string()).only_if(clients != AS_NEEDED),
            Cell::number(Some(bound_ms)),
            Cell::number(p50_ms),
            Cell::number(p50_ms.map(|p50_ms| p50_ms / bound_ms)),
            Cell::number(p50_ms.map(|p50_ms| p50_ms - bound_ms)),
        ]);
    }
    table
}

/// Returns the configurations of a user's program that differ only in the round trip. They have no
/// lower bound, because the files do not say how the program uses its disk.
pub(crate) fn by_round_trip<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut curves = context.curves_of(Setting::Rtt);
    curves.retain(|curve| has_system_file(curve[0].config()) && context.is_subject(curve[0]));
    let rank = |group: &Group<'_>| {
        (
            group.config().replicas != MAIN_CLUSTER_SIZE,
            group.config().clients != 1,
        )
    };
    curves.sort_by_key(|curve| (curve[0].directory(), rank(curve[0])));
    curves.into_iter().next().unwrap_or_default()
}

/// Plots the response times of [`by_round_trip`].
pub(crate) fn round_trip_figure(context: &Context<'_>) -> Option<Figure> {
    let curve = by_round_trip(context);
    sweep_figures::by_setting(context, Setting::Rtt, &curve, sweep_figures::LATENCY)
        .into_iter()
        .next()
}

/// Compares the median send latency of two configurations that differ only in a `delay`.
pub(crate) fn delay_effect(
    context: &Context<'_>,
    delay: Setting,
    near: &Group<'_>,
    far: &Group<'_>,
) -> Option<String> {
    let [slow, fast] = [p50_ms(far)?, p50_ms(near)?].map(sig3);
    let [with_long, with_short] = [far, near].map(|group| english::with(delay, group.config()));
    let comparison = difference(far, near, SEND, Metric::P50);
    let text = format!(
        "{with_long}, median send latency is {slow} ms, compared with {fast} ms {with_short}{}",
        comparison
            .and_then(phrases::insignificant)
            .unwrap_or_default()
    );
    let mut common = vec![far.config().workload.clone()];
    common.extend(cluster_and_load(context, far, delay));
    Some(phrases::ended_comparison(
        &text,
        &common,
        comparison.as_slice(),
    ))
}

/// Whether one client waits for each response before it sends again. An open loop with one
/// connection queues in the generator, and that wait is no overhead of the cluster.
pub(super) fn is_single_client(group: &Group<'_>) -> bool {
    !group.is_open() && group.config().clients == 1
}

/// Returns the clusters with a single client and their lower bounds, from the first directory that
/// has any.
fn single_clients<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, f64)> {
    let mut rows = with_lower_bounds(context);
    rows.retain(|(group, _)| is_single_client(group) && group.config().replicas > 1);
    keep_first_directory(rows, |(group, _)| group.directory())
}

/// Returns the configurations that [`answer`] rests on.
pub(crate) fn groups_of_answer<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    if let [near, .., far] = by_round_trip(context)[..] {
        return vec![near, far];
    }
    let rows = single_clients(context);
    rows.into_iter().map(|(group, _)| group).collect()
}

/// Says how far a single client's sends are above the lower bound, or else how their latency grows
/// with the RTT.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    if let [near, .., far] = by_round_trip(context)[..] {
        return delay_effect(context, Setting::Rtt, near, far);
    }
    let single_client = single_clients(context);
    let (first, _) = single_client.first()?;
    if unreliable_directories(context).contains(&first.directory()) {
        return Some(UNRELIABLE.to_owned());
    }
    let above = single_client
        .iter()
        .filter_map(|(group, bound_ms)| Some(p50_ms(group)? - bound_ms));
    let excess_ms = span(above, sig3)?;
    Some(format!(
        "With 1 client, median send latency is {excess_ms} ms above the lower bound (RTT plus fsync)."
    ))
}

/// Plots response time and throughput against the lower bound.
pub(crate) fn figures(context: &Context<'_>) -> Vec<Figure> {
    let measured = with_lower_bounds(context);
    let on_curves = VARIED.map(|(resource, settings)| {
        let groups = measured.iter().map(|(group, _)| *group);
        (resource, Neighbours::among(groups, settings))
    });
    let mut curves = Vec::new();
    for (base, _) in &measured {
        let row = base.config();
        if [row.rtt_us, row.sync_time_us, row.client_rtt_us] != [Some(0); 3] {
            continue;
        }
        for (resource, neighbours) in &on_curves {
            let on_curve: Vec<_> = neighbours.of(base).collect();
            if on_curve.len() >= MIN_POINTS {
                let points = measured
                    .iter()
                    .filter(|(group, _)| on_curve.contains(group));
                curves.push((*base, *resource, points.collect::<Vec<_>>()));
            }
        }
    }
    let bases: Vec<&Group<'_>> = curves.iter().map(|(base, ..)| *base).collect();
    let point = |(group, bound_ms): &&(&Group<'_>, f64)| plots::floor::Point {
        floor_ms: *bound_ms,
        p50_ms: p50_ms(group),
        ok_per_s: group.ok_per_s(SEND),
        is_marked: group.is_distorted(),
    };
    let mut all_series = Vec::new();
    for (nth, (base, resource, points)) in curves.into_iter().enumerate() {
        let series = plots::floor::Series {
            label: join_non_empty(
                [label_among(base, &bases), format!("slower {resource}")],
                ", ",
            ),
            colour: Colour::Hue(nth),
            points: points.iter().map(point).collect(),
        };
        let mut groups: Vec<_> = points.iter().map(|(group, _)| *group).collect();
        groups.retain(|group| group.ok_per_s(SEND).is_some());
        all_series.push((series, groups));
    }
    let mut caption =
        "Pooled over trials. The dashed line is the lower bound (RTT plus fsync).".to_owned();
    if !unreliable_directories(context).is_empty() {
        caption = format!("{caption} {UNRELIABLE}");
    }
    let mut figures = Vec::new();
    for (nth, chunk) in even_chunks(&all_series, MAX_LINES).enumerate() {
        let heading = heading(
            numbered("floor", nth),
            "Sends with added network and disk latency",
        );
        let (series, drawn): (Vec<_>, Vec<_>) = chunk.iter().cloned().unzip();
        let plot = plots::floor::draw(&heading, &series);
        let figure = latency_figure(
            context,
            &Scope::with_differences(),
            plot,
            &caption,
            &drawn.concat(),
        );
        figures.push(figure.with_note(trials::in_caption(&bases)));
    }
    figures
}
