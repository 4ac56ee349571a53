//! Tests that every kind of plot is well formed, stays within its bounds and shows its data.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use super::canvas::WIDTH;
use super::faults::{self, Faults};
use super::floor;
use super::gallery::{
    all, extremes, lag_input, latency_replicas_input, percentiles_input, replicas_input,
    timeline_input,
};
use super::lag::{self, Lag};
use super::percentiles::{self, Percentiles};
use super::search;
use super::stages::{self, StageMeans};
use super::sweep::{self, Ceiling, DrawnEstimate, PointValue, Quantity, Sweep};
use super::text::{self, FONT_SIZE};
use super::timeline::{self, TimelinePlot};
use super::{Colour, Heading, Latency, Mark, MarkKind, Plot, pdf};

/// Panics if the SVG is malformed, lacks a description, or draws anything outside its bounds, or if
/// the PDF has other texts.
fn check(plot: &Plot) {
    let svg = plot.svg();
    let document =
        roxmltree::Document::parse(&svg).unwrap_or_else(|problem| panic!("{problem}: {svg}"));
    let root = document.root_element();
    assert_eq!(root.attribute("role"), Some("img"));
    assert_eq!(root.attribute("class"), Some("telegraft-plot"));
    let child = |name: &str| {
        let found = root.children().find(|node| node.has_tag_name(name));
        found
            .and_then(|node| node.text())
            .unwrap_or_default()
            .to_owned()
    };
    let escaped = |text: &str| text::escape(text).replace("&quot;", "\"");
    assert!(escaped(&child("desc")) == escaped(&plot.alt) && !plot.alt.is_empty());
    let mut ids = BTreeSet::new();
    for id in document
        .descendants()
        .filter_map(|node| node.attribute("id"))
    {
        let is_unique = ids.insert(id);
        assert!(id.starts_with(&plot.name) && is_unique);
    }

    let texts = root.children().filter(|node| node.has_tag_name("text"));
    let texts = texts.map(|node| pdf::read::shown(node.text().unwrap_or_default()));
    assert_eq!(pdf::read::texts(&plot.pdf()), texts.collect::<Vec<_>>());

    let view: Vec<f64> = numbers(root.attribute("viewBox").unwrap());
    let width = view[2];
    let height = view[3];
    assert_eq!(width, WIDTH);
    let assert_inside = |x: f64, y: f64, element: &str| {
        let inside = (-0.01..=width + 0.01).contains(&x) && (-0.01..=height + 0.01).contains(&y);
        assert!(inside, "{x},{y} is outside {width}x{height}: {element}");
    };
    for node in root.children().filter(roxmltree::Node::is_element) {
        let element = format!("{:?}", node.attributes().collect::<Vec<_>>());
        let element = element.as_str();
        let number = |name: &str| -> f64 { node.attribute(name).unwrap().parse().unwrap() };
        match node.tag_name().name() {
            "title" | "desc" | "style" | "g" => {}
            "rect" => {
                assert_inside(number("x"), number("y"), element);
                assert_inside(
                    number("x") + number("width"),
                    number("y") + number("height"),
                    element,
                );
            }
            "line" => {
                assert_inside(number("x1"), number("y1"), element);
                assert_inside(number("x2"), number("y2"), element);
            }
            "circle" => {
                let [x, y, r] = ["cx", "cy", "r"].map(number);
                assert_inside(x - r, y - r, element);
                assert_inside(x + r, y + r, element);
            }
            "polyline" | "polygon" => {
                for point in node.attribute("points").unwrap().split(' ') {
                    let point = numbers(&point.replace(',', " "));
                    assert_inside(point[0], point[1], element);
                }
            }
            "text" => {
                assert_eq!(number("font-size"), FONT_SIZE);
                let text_width = text::width(node.text().unwrap_or_default());
                let left = match node.attribute("text-anchor").unwrap() {
                    "start" => 0.0,
                    "middle" => text_width / 2.0,
                    _ => text_width,
                };
                assert_inside(number("x") - left, number("y") - FONT_SIZE * 0.8, element);
                assert_inside(
                    number("x") - left + text_width,
                    number("y") + FONT_SIZE * 0.24,
                    element,
                );
            }
            other => panic!("what is <{other}>?"),
        }
    }
}

fn numbers(text: &str) -> Vec<f64> {
    text.split(' ')
        .map(|number| number.parse().unwrap())
        .collect()
}

/// Counts the lines with the colour of a series.
fn count_polylines(plot: &Plot, class: &str) -> usize {
    let line = |line: &&str| line.starts_with("<polyline") && line.contains(class);
    plot.svg().lines().filter(line).count()
}

#[test]
fn plots_are_well_formed_and_stay_within_their_bounds() {
    let plots = [all(), extremes()].concat();
    for plot in &plots {
        check(plot);
        assert!(
            plot.name
                .chars()
                .all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
        );
        assert!(
            plot.svg().len() < 60_000,
            "{} has {} bytes",
            plot.name,
            plot.svg().len()
        );
    }
}

#[test]
fn equal_inputs_produce_equal_bytes() {
    assert_eq!(all(), all());
    assert_eq!(extremes(), extremes());
}

#[test]
fn style_rules_apply_only_to_plots() {
    let css = super::style::sheet();
    for rule in css.split('}').filter(|rule| !rule.is_empty()) {
        let (selector, _) = rule.rsplit_once('{').unwrap();
        let selector = selector.rsplit('{').next().unwrap();
        assert!(selector.starts_with(".telegraft-plot"), "{selector}");
    }
}

#[test]
fn every_series_has_a_line_and_a_label() {
    let input = percentiles_input();
    let plot = percentiles::draw(&input);
    for (index, series) in input.panels[0].iter().enumerate() {
        assert!(plot.svg().contains(&series.label));
        // One line in the legend and one in the panel.
        let class = ["r1", "r2", "r3", "null"][index];
        let lines = count_polylines(&plot, &format!("class=\"l-{class}\""));
        assert!(lines >= 2, "{}: {lines}", series.label);
        assert!(plot.alt.contains(&series.label));
    }
    assert!(plot.caption.contains('△'));
    assert!(plot.alt.contains("p99 4.16 ms"), "{}", plot.alt);
}

#[test]
fn captions_mention_bucketing_and_unlabelled_marks() {
    let plot = timeline::draw(&timeline_input(3_600));
    assert!(plot.caption.contains("preceding 15 s"), "{}", plot.caption);
    let plots = extremes();
    let crowded = plots.iter().find(|plot| plot.name == "extreme-marks");
    let caption = &crowded.unwrap().caption;
    assert!(caption.contains("no room for a label"), "{caption}");
}

#[test]
fn empty_plots_say_so() {
    for plot in [
        percentiles::draw(&Percentiles::default()),
        sweep::draw(&Sweep::default()),
        timeline::draw(&TimelinePlot::default()),
        stages::draw(&Heading::default(), &[]),
        lag::draw(&Lag::default()),
        floor::draw(&Heading::default(), &[]),
    ] {
        check(&plot);
        assert!(plot.svg().contains(">no data<") && plot.alt.contains("no data"));
        assert!(plot.drawing.is_blank, "{}", plot.alt);
    }
}

#[test]
fn lines_break_where_seconds_are_missing() {
    let mut input = timeline_input(60);
    input.series.truncate(1);
    input.marks.clear();
    // One line is in the legend. Throughput has a gap at 40 s; p99 has gaps at 15, 40 and 48 s.
    assert_eq!(
        count_polylines(&timeline::draw(&input), "l-s1"),
        1 + 2 + 4 + 2
    );
    input.series[0].seconds.truncate(10);
    assert_eq!(count_polylines(&timeline::draw(&input), "l-s1"), 1 + 1 + 1);
}

#[test]
fn long_runs_show_their_worst_seconds() {
    let mut input = timeline_input(3_600);
    input.series.truncate(1);
    input.marks.clear();
    for second in &mut input.series[0].seconds {
        let p99 = if second.at_s == 2_000.0 { 777.0 } else { 5.0 };
        second.p99 = Latency::Ms(p99);
    }
    let plot = timeline::draw(&input);
    check(&plot);
    assert!(plot.alt.contains("worst 1 s p99 777 ms"));
    // The axis includes the worst second, so it was not averaged.
    assert!(plot.svg().contains(">1,000</text>"));
}

#[test]
fn intervals_and_trials_are_drawn_and_described() {
    let plot = sweep::draw(&replicas_input());
    assert!(plot.caption.contains("95 % CIs") && plot.svg().contains("individual trials"));
    assert!(
        plot.alt.contains("25,800 [24,500, 27,100] at 1"),
        "{}",
        plot.alt
    );
    let mut without_intervals = replicas_input();
    for point in without_intervals.quantities[0].points.iter_mut().flatten() {
        if let PointValue::Known(estimate) = &mut point.value {
            estimate.interval = None;
        }
    }
    let without_intervals = sweep::draw(&without_intervals);
    assert!(!without_intervals.caption.contains("Error bars"));
    // An interval has a stem and two ends.
    assert_eq!(
        count_polylines(&plot, "l-s") - count_polylines(&without_intervals, "l-s"),
        6 * 3
    );
}

#[test]
fn an_outlying_interval_does_not_set_the_axis() {
    let mut input = replicas_input();
    input.quantities[0].points[1][0].value = PointValue::Known(DrawnEstimate {
        value: 37_000.0,
        interval: Some((7_000.0, 197_000.0)),
    });
    let plot = sweep::draw(&input);
    check(&plot);
    assert!(plot.svg().contains(">50,000</text>") && !plot.svg().contains(">100,000</text>"));
    // Only such a whisker is faint.
    let faint = r#"stroke-opacity="0.35""#;
    assert!(plot.svg().contains(faint) && !sweep::draw(&replicas_input()).svg().contains(faint));
    assert!(
        plot.caption.contains("extends beyond the axis"),
        "{}",
        plot.caption
    );
}

/// Returns the text of each tooltip, with the x coordinate of its centre.
fn tooltips(plot: &Plot) -> Vec<(String, f64)> {
    let svg = plot.svg();
    let document = roxmltree::Document::parse(&svg).unwrap();
    let is_tooltip = |node: &roxmltree::Node| node.has_tag_name("rect") && node.has_children();
    let tooltip = |node: roxmltree::Node| {
        let [x, width] = ["x", "width"].map(|name| numbers(node.attribute(name).unwrap())[0]);
        let text = node.first_child().unwrap().text().unwrap();
        (text.to_owned(), x + width / 2.0)
    };
    document
        .descendants()
        .filter(is_tooltip)
        .map(tooltip)
        .collect()
}

#[test]
fn marks_have_tooltips_with_their_values() {
    for plot in all() {
        assert!(!tooltips(&plot).is_empty(), "{}", plot.name);
    }
    let assert_tooltip = |plot: Plot, text: &str| {
        let tooltips = tooltips(&plot);
        assert!(
            tooltips.iter().any(|(found, _)| found.ends_with(text)),
            "{tooltips:?}"
        );
    };
    assert_tooltip(sweep::draw(&replicas_input()), ": 25,800 [24,500, 27,100]");
    assert_tooltip(percentiles::draw(&percentiles_input()), ": p99 4.16 ms");
}

#[test]
fn numbers_are_drawn_to_scale() {
    let ratio_of_steps = |x_values: Vec<f64>| {
        let input = replicas_input();
        let tooltips = tooltips(&sweep::draw(&Sweep { x_values, ..input }));
        let [first_x, second_x, third_x] = [0_usize, 1, 2].map(|index| {
            let (_, x) = &tooltips[index];
            *x
        });
        (third_x - second_x) / (second_x - first_x)
    };
    assert!((ratio_of_steps(Vec::new()) - 1.0).abs() < 0.01);
    assert!((ratio_of_steps(vec![0.0, 10.0, 50.0]) - 4.0).abs() < 0.01);
}

#[test]
fn a_joined_line_has_a_linear_or_a_marked_logarithmic_axis() {
    for (x_values, is_log) in [
        (vec![0.0, 5.0, 10.0, 20.0, 100.0, 200.0], false),
        (vec![10.0, 15.0, 20.0, 25.0, 120.0], false),
        (vec![1.0, 4.0, 16.0, 64.0, 1024.0], true),
    ] {
        let points = x_values
            .iter()
            .enumerate()
            .map(|(x_index, x): (usize, &f64)| sweep::Point {
                x_index,
                value: PointValue::Known(DrawnEstimate {
                    value: x.max(0.1),
                    interval: None,
                }),
                ..sweep::Point::default()
            });
        let mut input = Sweep {
            x_labels: x_values.iter().map(f64::to_string).collect(),
            series: vec![(String::new(), Colour::Hue(0))],
            quantities: vec![Quantity {
                points: vec![points.collect()],
                ..Quantity::default()
            }],
            ..Sweep::default()
        };
        assert!(first_hue_lines(&sweep::draw(&input)).is_empty());
        input.x_values = x_values;
        let plot = sweep::draw(&input);
        assert_eq!(
            plot.svg().matches("[log]").count(),
            if is_log { 2 } else { 0 }
        );
        // The value is proportional to the setting, so the line is straight.
        let line = &first_hue_lines(&plot)[0];
        let [x0, y0] = line[0];
        let [x1, y1] = line[input.x_values.len() - 1];
        assert!(
            line.iter()
                .all(|[x, y]| (y0 + (x - x0) / (x1 - x0) * (y1 - y0) - y).abs() < 0.5),
            "{line:?}"
        );
    }
}

/// Returns the points of each line that has the first hue.
fn first_hue_lines(plot: &Plot) -> Vec<Vec<[f64; 2]>> {
    lines_of_class(plot, "l-s1")
}

fn lines_of_class(plot: &Plot, class: &str) -> Vec<Vec<[f64; 2]>> {
    let svg = plot.svg();
    let document = roxmltree::Document::parse(&svg).unwrap();
    let nodes = document
        .descendants()
        .filter(|node| node.attribute("class") == Some(class));
    nodes
        .filter_map(|node| {
            let coordinates = numbers(&node.attribute("points")?.replace(',', " "));
            let (points, _) = coordinates.as_chunks::<2>();
            Some(points.to_vec())
        })
        .collect()
}

#[test]
fn no_line_of_a_timeline_moves_before_the_fault() {
    for at_s in [2.0, 2.3, 2.9] {
        let seconds = (0..6).map(|second| timeline::Second {
            p50: Latency::Unknown,
            max: Latency::Unknown,
            at_s: f64::from(second),
            ops_per_s: Some(if second == 2 { 10.0 } else { 100.0 }),
            p99: Latency::Ms(if second == 2 { 900.0 } else { 2.0 }),
        });
        let plot = timeline::draw(&TimelinePlot {
            series: vec![timeline::Series {
                label: String::new(),
                colour: Colour::Hue(0),
                seconds: seconds.collect(),
                tenths: Vec::new(),
                outages: Vec::new(),
            }],
            marks: vec![Mark {
                at_s,
                label: String::new(),
                short_label: None,
                is_planned: true,
                kind: MarkKind::Fault,
            }],
            ..TimelinePlot::default()
        });
        let [fault_x, _] = lines_of_class(&plot, "l-ink")[0][0];
        let lines = first_hue_lines(&plot);
        let mut slope_starts_x = Vec::new();
        for &[[from_x, from_y], [_, to_y]] in lines.iter().flat_map(|line| line.array_windows()) {
            if from_y != to_y {
                slope_starts_x.push(from_x);
            }
        }
        let first_slope_x = slope_starts_x.into_iter().reduce(f64::min).unwrap();
        assert!(first_slope_x >= fault_x, "{at_s}");
    }
}

#[test]
fn quantities_are_side_by_side() {
    let plot = sweep::draw(&latency_replicas_input());
    for axis in ["p50", "p99"] {
        let axis = format!(">{axis} latency (ms)</text>");
        assert!(plot.svg().contains(&axis), "{}", plot.svg());
    }
    assert!(
        plot.alt
            .contains("p50 in ms: write-heavy: 2.20 [1.87, 2.53] at 1"),
        "{}",
        plot.alt
    );
    assert!(
        plot.alt.contains("beyond the timeout at 5")
            && plot.caption.contains("exceeds the timeout"),
        "{}",
        plot.alt
    );
}

#[test]
fn lag_is_shown_only_in_entries() {
    let plot = lag::draw(&lag_input());
    assert!(plot.svg().contains("lag (entries"));
    assert!(plot.alt.contains(" entries, mean "), "{}", plot.alt);
    assert!(!plot.alt.contains(" ms"), "{}", plot.alt);
}

#[test]
fn labels_are_escaped() {
    let mut input = percentiles_input();
    input.panels[0][0].label = "</text><script>alert(1)</script> & \u{1}".to_owned();
    input.heading.title = "</title><b>".to_owned();
    let plot = percentiles::draw(&input);
    check(&plot);
    assert!(!plot.svg().contains("<script>") && !plot.svg().contains("<b>"));
}

#[test]
fn pdf_labels_keep_parentheses_and_backslashes() {
    let mut input = percentiles_input();
    let labels = ["a (b) \\ c", "open (", ") closed", "≥ 3 × (µs)"];
    for (series, label) in input.panels[0].iter_mut().zip(labels) {
        label.clone_into(&mut series.label);
    }
    let texts = pdf::read::texts(&percentiles::draw(&input).pdf());
    for label in ["a (b) \\ c", "open (", ") closed", ">= 3 × (µs)"] {
        assert!(texts.iter().any(|text| text == label), "{label}: {texts:?}");
    }
}

/// Any number, often an extreme one.
fn any_number() -> impl Strategy<Value = f64> {
    prop_oneof![
        4 => 0.0..50_000.0_f64,
        2 => prop::num::f64::ANY,
        1 => prop::sample::select(vec![
            0.0, -0.0, -1.0, 1.0, 1e-300, 1e300, f64::NAN, f64::INFINITY, f64::NEG_INFINITY,
            f64::MAX, f64::MIN_POSITIVE,
        ]),
    ]
}

fn label() -> impl Strategy<Value = String> {
    prop_oneof!["[a-z ×0-9]{0,12}", any::<String>(), "[<>&\"m]{60,90}"]
}

fn colour() -> impl Strategy<Value = Colour> {
    prop_oneof![
        any::<usize>().prop_map(Colour::Hue),
        any::<usize>().prop_map(Colour::Shade),
        Just(Colour::Null),
    ]
}

fn heading() -> impl Strategy<Value = Heading> {
    (label(), label()).prop_map(|(name, title)| Heading { name, title })
}

fn latency() -> impl Strategy<Value = Latency> {
    prop_oneof![
        4 => any_number().prop_map(Latency::Ms),
        1 => Just(Latency::BeyondTimeout),
        1 => Just(Latency::Unknown),
    ]
}

fn quantile() -> impl Strategy<Value = f64> {
    prop_oneof![0.0..1.0, any_number()]
}

fn estimate() -> impl Strategy<Value = DrawnEstimate> {
    (any_number(), option::of((any_number(), any_number())))
        .prop_map(|(value, interval)| DrawnEstimate { value, interval })
}

fn sweep_point() -> impl Strategy<Value = sweep::Point> {
    let value = prop_oneof![
        4 => estimate().prop_map(PointValue::Known),
        1 => Just(PointValue::BeyondTimeout),
        1 => Just(PointValue::Unknown),
    ];
    let parts = (0..8_usize, value, any::<bool>(), vec(any_number(), 0..4));
    parts.prop_map(|(x_index, value, is_marked, trials)| sweep::Point {
        x_index,
        value,
        is_marked,
        trials,
    })
}

fn quantity() -> impl Strategy<Value = Quantity> {
    let ceiling = (label(), estimate()).prop_map(|(label, value)| Ceiling { label, value });
    let points = vec(vec(sweep_point(), 0..6), 0..12);
    (label(), label(), label(), points, vec(ceiling, 0..12)).prop_map(
        |(title, axis, name, points, ceilings)| Quantity {
            title,
            axis,
            name,
            x_axis: None,
            points,
            ceilings,
        },
    )
}

fn tenths() -> impl Strategy<Value = Vec<(f64, f64)>> {
    vec((any_number(), any_number()), 0..30)
}

fn marks() -> impl Strategy<Value = Vec<Mark>> {
    let kind = prop::sample::select(vec![MarkKind::Fault, MarkKind::Leader]);
    let mark = (any_number(), label(), kind).prop_map(|(at_s, label, kind)| Mark {
        at_s,
        label,
        short_label: None,
        is_planned: true,
        kind,
    });
    vec(mark, 0..80)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 96,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn any_percentiles_can_be_drawn(
        heading in heading(),
        series in vec((label(), colour(), vec((quantile(), any_number()), 0..12), any::<bool>()), 0..14),
    ) {
        let series = series.into_iter().map(|(label, colour, points, beyond_timeout)| percentiles::Series {
            label, colour, points, beyond_timeout,
        });
        let series: Vec<_> = series.collect();
        let panels = series.chunks(6).map(<[_]>::to_vec).collect();
        check(&percentiles::draw(&Percentiles { heading, panels }));
    }

    #[test]
    #[ignore = "slow: CI runs it"]
    fn any_sweep_can_be_drawn(
        heading in heading(),
        (description, axis, bars) in (label(), label(), any::<bool>()),
        x_labels in vec(label(), 0..8),
        x_values in vec(any_number(), 0..16),
        series in vec((label(), colour()), 0..12),
        quantities in vec(quantity(), 0..4),
        measured_x in option::of(vec(label(), 0..8)),
    ) {
        let x_values = x_values.into_iter().take(x_labels.len()).collect();
        check(&sweep::draw(&Sweep { heading, description, axis, x_labels, x_values, measured_x, bars, series, quantities }));
    }

    #[test]
    fn any_search_can_be_drawn(
        heading in heading(),
        (measure, limit_ms, highest_passing_per_s) in (label(), option::of(any_number()), option::of(any_number())),
        points in vec((any_number(), latency(), option::of(any::<bool>())), 0..8),
    ) {
        let point = |(offered_per_s, latency, meets)| search::Point { offered_per_s, latency, meets, is_marked: meets == Some(false) };
        let points = points.into_iter().map(point).collect();
        check(&search::draw(&heading, &search::Probes { measure, limit_ms, highest_passing_per_s, is_rate_marked: limit_ms.is_some(), points }));
    }

    #[test]
    fn any_floor_can_be_drawn(
        heading in heading(),
        series in vec((label(), colour(), vec((any_number(), option::of(any_number()), option::of(any_number())), 0..8)), 0..12),
    ) {
        let point = |(floor_ms, p50_ms, ok_per_s)| floor::Point { floor_ms, p50_ms, ok_per_s, is_marked: true };
        let series = series.into_iter().map(|(label, colour, points)| floor::Series {
            label,
            colour,
            points: points.into_iter().map(point).collect(),
        });
        check(&floor::draw(&heading, &series.collect::<Vec<_>>()));
    }

    #[test]
    #[ignore = "slow: CI runs it"]
    fn any_timeline_can_be_drawn(
        heading in heading(),
        series in vec((label(), colour(), vec((any_number(), option::of(any_number()), latency()), 0..30), tenths()), 0..12),
        marks in marks(),
    ) {
        let second = |(at_s, ops_per_s, p99)| timeline::Second { at_s, ops_per_s, p50: p99, p99, max: p99 };
        let series = series.into_iter().map(|(label, colour, seconds, tenths)| timeline::Series {
            label,
            colour,
            tenths,
            seconds: seconds.into_iter().map(second).collect(),
            outages: Vec::new(),
        });
        check(&timeline::draw(&TimelinePlot { heading, series: series.collect(), marks }));
    }

    #[test]
    fn any_stages_can_be_drawn(
        heading in heading(),
        configurations in vec((label(), prop::array::uniform4(option::of(any_number()))), 0..15),
    ) {
        let configurations = configurations.into_iter().map(|(label, [queue_ms, commit_ms, apply_ms, log_write_ms])| StageMeans {
            label, queue_ms, commit_ms, apply_ms, log_write_ms,
        });
        check(&stages::draw(&heading, &configurations.collect::<Vec<_>>()));
    }

    #[test]
    #[ignore = "slow: CI runs it"]
    fn any_faults_can_be_drawn(
        heading in heading(),
        series in vec((label(), colour(), vec((any_number(), any_number()), 0..30), tenths()), 0..12),
        lanes in vec((label(), vec((any_number(), any_number()), 0..6)), 0..20),
        leader_changes_s in vec(any_number(), 0..8),
        end_s in any_number(),
    ) {
        let series = series.into_iter().map(|(label, colour, seconds, tenths)| faults::Series { label, colour, seconds, tenths });
        let lanes = lanes.into_iter().map(|(label, bands_s)| faults::Lane { label, bands_s });
        check(&faults::draw(&Faults {
            letters: Vec::new(),
            heading, series: series.collect(), lanes: lanes.collect(), leader_changes_s, end_s, replicas: Vec::new(),
        }));
    }

    #[test]
    #[ignore = "slow: CI runs it"]
    fn any_lag_can_be_drawn(
        heading in heading(),
        replicas in vec((label(), colour(), vec((any_number(), option::of(any_number()), option::of(any_number())), 0..30)), 0..12),
        marks in marks(),
    ) {
        let second = |(at_s, lag_entries, stale_entries)| lag::Second { at_s, lag_entries, stale_entries };
        let replicas = replicas.into_iter().map(|(label, colour, seconds)| lag::Replica {
            label,
            colour,
            seconds: seconds.into_iter().map(second).collect(),
        });
        check(&lag::draw(&Lag { heading, replicas: replicas.collect(), marks }));
    }
}
