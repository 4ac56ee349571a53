//! Plots a stress run over time: lanes for its replicas and its faults, above the throughput.

use super::canvas::WIDTH;
use super::custom::Custom;
use super::drawing::Anchor;
use super::legend::{MAX_SERIES, Symbol, series_entries};
use super::panel::{Frame, Panel, Segments, values};
use super::replica_lanes::{self, Replica, fault_area};
use super::scale::Scale;
use super::stack::{SECONDS, Stack};
use super::style::{Marker, Role, series_styles};
use super::text::{events_sentence, finite, fit, float, three_digits, width};
use super::time::{SECONDS_CAPTION, TENTHS_CAPTION, TimeAxis, describe_rates, rate_curve};
use super::{Colour, Heading, Plot};
use crate::number::all_digits;
use crate::prose::up_to;

/// The height of the lane for one kind of fault, in pixels.
const LANE_HEIGHT: f64 = 22.0;

/// The maximum number of fault lanes. This exceeds the number of kinds of faults.
const MAX_LANES: usize = 16;

/// The maximum number of faults per kind, and of leader changes.
const MAX_BANDS: usize = 400;

/// The maximum width of a lane's name, in pixels.
const MAX_LABEL_WIDTH: f64 = 110.0;

/// The data for the plot of a stress run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    pub(crate) heading: Heading,
    /// One series per operation. Only the first ten are drawn.
    pub(crate) series: Vec<Series>,
    /// One lane per replica. Only the first ten are drawn.
    pub(crate) replicas: Vec<Replica>,
    /// One lane for each kind of fault that does not belong to a single replica.
    pub(crate) lanes: Vec<Lane>,
    /// What the letters in the lanes of replicas mean: `K: kill`.
    pub(crate) letters: Vec<String>,
    /// When leader changes were observed, in seconds.
    pub(crate) leader_changes_s: Vec<f64>,
    /// The end of the load, in seconds.
    pub(crate) end_s: f64,
}

#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub(crate) label: String,
    pub(crate) colour: Colour,
    /// The time and the successful operations of each second. The line has a gap where a second is
    /// missing.
    pub(crate) seconds: Vec<(f64, f64)>,
    /// The time and the rate of successes of each tenth of a second. If there are any, they are
    /// drawn instead of `seconds`.
    pub(crate) tenths: Vec<(f64, f64)>,
}

/// Faults of one kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lane {
    pub(crate) label: String,
    /// The beginning and the end of each fault, in seconds.
    pub(crate) bands_s: Vec<(f64, f64)>,
}

/// Draws the plot.
pub(crate) fn draw(input: &Faults) -> Plot {
    let shown = &input.series[..input.series.len().min(MAX_SERIES)];
    let replicas = &input.replicas[..input.replicas.len().min(MAX_SERIES)];
    let lanes = input.lanes.iter().take(MAX_LANES);
    let lanes: Vec<_> = lanes
        .map(|lane| Lane {
            label: lane.label.clone(),
            bands_s: drawable(&lane.bands_s),
        })
        .collect();
    let leader_changes_s = input.leader_changes_s.iter().copied().filter_map(finite);
    let leader_changes_s: Vec<f64> = leader_changes_s.take(MAX_BANDS).collect();
    let seconds = shown.iter().flat_map(|series| &series.seconds);
    let TimeAxis { bucket_s, end_s } = TimeAxis::covering(seconds.map(|&(at_s, _)| at_s));
    let fault_ends_s = lanes
        .iter()
        .flat_map(|lane| &lane.bands_s)
        .map(|&(_, to_s)| to_s);
    let axis_end_s = fault_ends_s
        .chain(finite(input.end_s))
        .chain(leader_changes_s.iter().copied())
        .fold(end_s, f64::max);
    let lines: Vec<Segments> = shown
        .iter()
        .map(|series| {
            let seconds = series.seconds.iter().map(|(at_s, ok)| (*at_s, Some(*ok)));
            rate_curve(seconds, &series.tenths, bucket_s)
        })
        .collect();
    let throughput_scale = Scale::linear(values(&lines), 4);

    let mut labels: Vec<String> = replicas
        .iter()
        .map(|replica| replica.label.clone())
        .collect();
    labels.extend(lanes.iter().map(|lane| lane.label.clone()));
    if !leader_changes_s.is_empty() {
        labels.push("new leader".to_owned());
    }
    for label in &mut labels {
        *label = fit(label, MAX_LABEL_WIDTH);
    }
    let labels_width = labels.iter().map(|label| width(label)).fold(0.0, f64::max);

    let styles = series_styles(shown.iter().map(|series| series.colour));
    let mut entries = replica_lanes::legend(replicas);
    if input.series.len() > 1 {
        let names = input.series.iter().map(|series| &*series.label);
        entries.extend(series_entries(names, &styles));
    }
    if lanes.iter().any(|lane| !lane.bands_s.is_empty())
        || replicas.iter().any(|replica| !replica.faults.is_empty())
    {
        entries.push((Symbol::Area(fault_area()), "fault".to_owned()));
    }
    entries.extend(
        input
            .letters
            .iter()
            .map(|letter| (Symbol::None, letter.clone())),
    );
    let mut sides = Frame::full_width(&[&throughput_scale], 0.0, 0.0);
    sides.left = sides.left.max(labels_width + 12.0);
    if !replicas.is_empty() {
        sides.right = WIDTH - replica_lanes::SCALE_WIDTH;
    }
    let replicas_height = float(replicas.len()) * replica_lanes::HEIGHT;
    let fault_lanes_height = float(labels.len() - replicas.len()) * LANE_HEIGHT;
    let heights = vec![
        (replicas_height + fault_lanes_height).max(LANE_HEIGHT),
        130.0,
    ];
    let custom = Custom::default();
    let stack = Stack::new(
        &custom,
        &custom.header(entries),
        sides,
        heights,
        axis_end_s,
        &[],
    );
    let upper = stack.panel(0, Scale::linear(std::iter::empty(), 1));
    let lower = stack.panel(1, throughput_scale);
    upper.x_axis(None);
    let [max_lag, max_unapplied] = replica_lanes::max_backlog(replicas);
    if max_unapplied >= 1.0 {
        let at = (WIDTH - 2.0, upper.frame.top - 14.0);
        stack.canvas.text(at, "lag (entries)", Anchor::End);
    }
    for (index, replica) in replicas.iter().enumerate() {
        let top = upper.frame.top + float(index) * replica_lanes::HEIGHT;
        let middle = top + replica_lanes::HEIGHT / 2.0 - 4.0;
        draw_lane_name(&upper, middle, labels.get(index));
        replica_lanes::draw(&upper, top, replica, max_unapplied);
    }
    let fault_lanes_top = upper.frame.top + replicas_height;
    draw_lanes(
        &upper,
        fault_lanes_top,
        &lanes,
        &leader_changes_s,
        &labels[replicas.len()..],
    );
    let y_name = match shown {
        [only] => format!("successful {}s/s", only.label),
        _ => "successful ops/s".to_owned(),
    };
    lower.axes(Some(SECONDS), &y_name);
    let label = |index: usize| shown[index].label.as_str();
    lower.lines(&lines, &styles, label, ["s", "ops/s"]);

    let caption = caption(input, bucket_s, leader_changes_s.len());
    let mut alt = alt(shown, &lanes, leader_changes_s.len());
    if !replicas.is_empty() {
        let [lag, unapplied] = [max_lag, max_unapplied].map(three_digits);
        alt += &format!(
            " Above it are role, term, faults and lag of each replica; the highest lag is {lag} entries, and up to {unapplied} were not applied."
        );
    }
    input.heading.plot(stack.canvas, alt, &caption)
}

fn caption(input: &Faults, bucket_s: f64, leader_changes: usize) -> Vec<String> {
    let mut shown = input.series.iter().take(MAX_SERIES);
    let has_tenths = shown.any(|series| !series.tenths.is_empty());
    let bin_caption = if has_tenths {
        TENTHS_CAPTION
    } else {
        SECONDS_CAPTION
    };
    let mut caption = vec![bin_caption.to_owned()];
    if bucket_s > 1.0 && !has_tenths {
        caption.push(format!(
            "Each point is the mean over {} s.",
            all_digits(bucket_s)
        ));
    }
    if leader_changes > 0 {
        caption.push("◆: observed leader change.".to_owned());
    }
    let omitted_faults: usize = input
        .lanes
        .iter()
        .map(|lane| lane.bands_s.len().saturating_sub(MAX_BANDS))
        .sum();
    let left_out = omitted_faults + input.leader_changes_s.len().saturating_sub(MAX_BANDS);
    if left_out > 0 {
        caption.push(format!("{left_out} later faults or changes are not drawn."));
    }
    caption
}

/// Draws a lane for each kind of fault, and one for leader changes if there are any.
fn draw_lanes(
    panel: &Panel,
    top: f64,
    lanes: &[Lane],
    leader_changes_s: &[f64],
    labels: &[String],
) {
    let mut y = top + LANE_HEIGHT / 2.0;
    let mut labels = labels.iter();
    for lane in lanes {
        draw_lane_name(panel, y, labels.next());
        for (from, to) in &lane.bands_s {
            let left = panel.pixel_x(*from);
            let right = panel.pixel_x(*to);
            // Even very short faults must be visible.
            let top_left = (left, y - 7.0);
            let bottom_right = (right.max(left + 2.0), y + 7.0);
            panel.canvas.area(top_left, bottom_right, fault_area(), 1.0);
        }
        y += LANE_HEIGHT;
    }
    if let Some(label) = labels.next() {
        draw_lane_name(panel, y, Some(label));
        for at_s in leader_changes_s {
            let at = (panel.pixel_x(*at_s), y);
            let paint = Role::Ink.into();
            panel.canvas.marker(at, Marker::Diamond.filled(paint), 4.6);
        }
    }
}

/// Writes the name of a lane to its left.
fn draw_lane_name(panel: &Panel<'_>, y: f64, label: Option<&String>) {
    let label = label.map_or("", String::as_str);
    let at = (panel.frame.left - 7.0, y);
    panel.canvas.text(at, label, Anchor::End);
}

/// Returns the bands with finite ends, each with its earlier end first.
fn drawable(bands: &[(f64, f64)]) -> Vec<(f64, f64)> {
    let bands = bands.iter().filter_map(|(from, to)| {
        let from = finite(*from)?.max(0.0);
        let to = finite(*to)?.max(0.0);
        Some((from.min(to), from.max(to)))
    });
    bands.take(MAX_BANDS).collect()
}

fn times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        count => format!("{count} times"),
    }
}

fn describe_series(series: &Series) -> String {
    let seconds = series.seconds.iter().map(|&(_, rate)| rate);
    let summary = describe_rates(seconds, &series.tenths);
    let summary = summary.as_deref().unwrap_or("no throughput data");
    format!("{}: {summary}", series.label)
}

fn alt(shown: &[Series], lanes: &[Lane], leader_changes: usize) -> String {
    let described: Vec<String> = shown.iter().map(describe_series).collect();
    let described = if described.is_empty() {
        "no data".to_owned()
    } else {
        up_to(6, described)
    };
    let mut event_texts = Vec::new();
    for lane in lanes {
        let seconds: f64 = lane.bands_s.iter().map(|(from, to)| to - from).sum();
        let times = times(lane.bands_s.len());
        let seconds = three_digits(seconds);
        event_texts.push(format!("{} {times}, {seconds} s in total", lane.label));
    }
    if leader_changes > 0 {
        event_texts.push(format!("leader changed {}", times(leader_changes)));
    }
    let events = events_sentence(event_texts, MAX_LANES);
    format!("Throughput during a stress run. {described}.{events}")
}
