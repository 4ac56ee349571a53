//! How fast the cluster is: one answer, in which each rate has its clients.

use telegraft_formats::settings::Setting;

use super::workloads::{chat_first, mostly};
use crate::groups::group::{Group, ceiling};
use crate::number::sig3;
use crate::plots::Colour;
use crate::plots::sweep::{self, Point, Quantity};
use crate::report::document::{Cell, Column, Figure, Table};
use crate::report::sections::results::settings::twin_without_syncs;
use crate::report::sections::results::transports;
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::{self, estimate, heading};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{self, PER_SECOND, main_op, mix, replicas};
use crate::report::wording::trials;

const CAPTION: &str = "Each client begins its next operation when the last one is answered.";

const COLUMNS: [Column; 8] = [
    Column::text("workload", "workload"),
    Column::text("transport", "transport"),
    Column::text("replicas", "replicas"),
    Column::number("clients", "clients", ""),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::interval("ops_per_s_95", "95 % interval", "ops/s"),
    Column::number("p50_ms", "p50", "ms"),
    Column::number("p99_ms", "p99", "ms"),
];

/// Returns the throughput of a closed loop. That of an open one is given.
fn closed_loop_rate(group: &Group<'_>) -> Option<f64> {
    group.ok_per_s(main_op(group)).filter(|_| !group.is_open())
}

/// Returns the throughput as the tables show it.
fn rate(group: &Group<'_>) -> Option<String> {
    Some(sig3(group.ok_per_s(main_op(group))?))
}

/// Returns the median response time as the tables show it: `4.82 ms`.
fn median(group: &Group<'_>) -> Option<String> {
    let ms = cells::response_ms(group, main_op(group), 500)?;
    Some(format!("{} ms", sig3(ms)))
}

pub(super) fn clients(group: &Group<'_>) -> String {
    Setting::Clients.phrase(group.any())
}

pub(super) fn transport(group: &Group<'_>) -> &'static str {
    if phrases::is_socket(group) {
        "WebSocket"
    } else {
        "HTTP"
    }
}

/// Returns the usual configuration with a closed loop that is most like a chat.
pub(super) fn usual<'c, 'a>(context: &'c Context<'a>) -> Option<&'c Group<'a>> {
    chat_first(context, context.usual_closed()).first().copied()
}

/// Returns the load under which the cluster of `usual` was fastest. More clients may need a larger mailbox.
fn fastest<'c, 'a>(context: &'c Context<'a>, usual: &'c Group<'a>) -> &'c Group<'a> {
    let is_free =
        |it: Setting| it.is_load() || [Setting::Transport, Setting::MailboxSize].contains(&it);
    let is_same_cluster = |group: &&Group<'_>| {
        let mut fixed = Setting::ALL.into_iter().filter(|it| !is_free(*it));
        fixed.all(|it| it.of(group.any()) == it.of(usual.any()))
            && group.directory() == usual.directory()
            && !group.is_stress()
    };
    let others = context.groups.iter().filter(is_same_cluster);
    others.fold(usual, |best, it| {
        if closed_loop_rate(it) > closed_loop_rate(best) {
            it
        } else {
            best
        }
    })
}

/// Gives the rate of the usual cluster under that load.
pub(super) fn answer(context: &Context<'_>) -> Option<String> {
    handles(context, usual(context)?, "")
}

/// Gives the same rate with fewer numbers.
pub(super) fn rate_for_abstract(context: &Context<'_>) -> Option<String> {
    let group = usual(context)?;
    let rate = rate(group)? + PER_SECOND;
    Some(sentence(context, group, &rate, mostly(context, group)))
}

/// Gives the highest rate of that cluster, if another load reached it. The highest of many rates tends to be a lucky one,
/// so the abstract leaves it out.
pub(super) fn peak(context: &Context<'_>) -> Option<String> {
    let usual = usual(context)?;
    let fastest = Some(fastest(context, usual)).filter(|it| !std::ptr::eq(*it, usual))?;
    handles(context, fastest, "up to ")
}

/// Gives a rate with its interval, its load and its median response time.
fn handles(context: &Context<'_>, group: &Group<'_>, up_to: &str) -> Option<String> {
    let interval = match estimate(group.throughput(main_op(group))) {
        [_, Cell::Unknown] => String::new(),
        [_, interval] => format!(" (95 % interval {})", interval.shown()),
    };
    let rate = format!("{up_to}{}{PER_SECOND}{interval}", rate(group)?);
    Some(sentence(context, group, &rate, mix(context, group)))
}

fn sentence(context: &Context<'_>, group: &Group<'_>, rate: &str, mix: String) -> String {
    let said = [Setting::Clients, Setting::Transport, Setting::MessageBytes];
    let load = [vec![mix], phrases::settings(context, group, &said)].concat();
    let median = median(group).map(|it| format!(", at a median response time of {it}"));
    let text = format!(
        "{} {rate} from {} {} ({}){}",
        phrases::with_verb(context, group, "handle"),
        clients(group),
        phrases::over_transport(group),
        load.join(", "),
        median.unwrap_or_default()
    );
    phrases::ended_with_load(context, &text, group, &Setting::ALL)
}

/// Says how throughput and response time change from the fewest clients to the most.
pub(super) fn by_clients(context: &Context<'_>) -> Option<String> {
    let ends = sweep_figures::fewest_and_most_clients(context)?;
    change(ends, &format!("of {}", replicas(context, ends[0])), clients)
}

/// Gives throughput and response time of two configurations. `name` tells them apart, and `shared` is true of both.
pub(super) fn change(
    [few, many]: [&Group<'_>; 2],
    shared: &str,
    name: impl Fn(&Group<'_>) -> String,
) -> Option<String> {
    Some(format!(
        "In the workload {}, the throughput {shared} goes from {} operations a second with {} to {} with {}. \
         The median response time goes from {} to {}.",
        few.any().workload,
        rate(few)?,
        name(few),
        rate(many)?,
        name(many),
        median(few)?,
        median(many)?
    ))
}

/// Has the configurations of the answers above, and all others of the plot by clients.
pub(super) fn table(context: &Context<'_>) -> Option<Table> {
    let usual = usual(context)?;
    let mut groups = sweep_figures::client_curves(context).concat();
    for (group, at) in [(fastest(context, usual), groups.len()), (usual, 0)] {
        if !groups.iter().any(|it| std::ptr::eq(*it, group)) {
            groups.insert(at, group);
        }
    }
    let mut table = context.table("throughput", CAPTION, &groups, &COLUMNS);
    for group in groups {
        let (row, op) = (group.any(), main_op(group));
        let [rate, interval] = estimate(group.throughput(op));
        let pooled = group.latencies(op, "");
        table.row(vec![
            Cell::text(&row.workload),
            Cell::text(transport(group)),
            Cell::text(row.replicas.to_string()),
            Cell::count(row.clients as u64),
            rate,
            interval,
            cells::pooled(pooled.as_deref(), 500),
            cells::pooled(pooled.as_deref(), 990),
        ]);
    }
    Some(table.without_empty_columns())
}

/// Plots the throughput of each workload beside its ceiling, and beside that of a cluster that does not sync. Each
/// transport has a panel.
pub(super) fn by_workload(context: &Context<'_>) -> Option<Figure> {
    let mut usual = transports::with_ceilings(context);
    if usual.is_empty() {
        usual = context.usual_closed();
        // The legend and the titles name one cluster and one number of clients.
        let size = |it: &Group<'_>| (it.any().replicas, it.any().clients);
        let first = size(usual.first()?);
        usual.retain(|group| size(group) == first);
    }
    usual.sort_by_key(|group| phrases::is_socket(group));
    let mut series = vec![
        (replicas(context, usual.first()?), Colour::Hue(0)),
        ("without syncs".to_owned(), Colour::Hue(1)),
        ("ceiling".to_owned(), Colour::Baseline),
    ];
    let panel = |same: &[&Group<'_>]| {
        let mut points = vec![Vec::new(); series.len()];
        for (place, group) in same.iter().copied().enumerate() {
            let bars = [
                Some(group),
                twin_without_syncs(context, group),
                ceiling(group, &context.groups),
            ];
            for (points, bar) in points.iter_mut().zip(bars) {
                points.extend(bar.map(|it| Point {
                    place,
                    ..sweep_figures::throughput(it)
                }));
            }
        }
        let mut title = phrases::capitalised(phrases::over_transport(same[0]));
        if same.iter().all(|it| clients(it) == clients(same[0])) {
            title += &format!(", {}", clients(same[0]));
        }
        let workloads = same.iter().map(|it| it.any().workload.clone());
        Quantity {
            title,
            axis: "successful operations/s".to_owned(),
            across: Some(("workload".to_owned(), workloads.collect())),
            points,
            ..Quantity::default()
        }
    };
    let transports =
        usual.chunk_by(|one, other| phrases::over_transport(one) == phrases::over_transport(other));
    let quantities: Vec<Quantity> = transports.map(panel).collect();
    for (nth, (label, _)) in series.iter_mut().enumerate() {
        if quantities.iter().all(|it| it.points[nth].is_empty()) {
            label.clear();
        }
    }
    let what = match series[2].0.as_str() {
        "" => "",
        _ => "A ceiling is the rate of the same server without consensus and log.",
    };
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("throughput-workload", "Throughput by workload"),
        what: "Operations per second by workload".to_owned(),
        bars: true,
        series,
        quantities,
        ..sweep::Sweep::default()
    });
    Some(Figure::from_plot(plot, what).noting(trials::in_caption(&usual)))
}
