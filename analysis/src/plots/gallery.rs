//! Synthetic inputs for every kind of plot: for tests, and to look at after the drawing code has
//! changed.

use std::path::Path;

use super::faults::{self, Faults};
use super::floor;
use super::lag::{self, Lag};
use super::percentiles::{self, Percentiles};
use super::stages::{self, StageMeans};
use super::sweep::{self, Ceiling, DrawnEstimate, PointValue, Quantity, Sweep};
use super::text::escape;
use super::timeline::{self, TimelinePlot};
use super::{Colour, Heading, Latency, Mark, MarkKind, Plot};

fn heading(name: &str, title: &str) -> Heading {
    Heading {
        name: name.to_owned(),
        title: title.to_owned(),
    }
}

/// Returns a pseudo-random number from 0 to below 1 for `seed`.
pub(super) fn noise(seed: u32) -> f64 {
    let mixed = seed.wrapping_add(1).wrapping_mul(2_654_435_761);
    f64::from((mixed ^ (mixed >> 15)).wrapping_mul(2_246_822_519) >> 8) / f64::from(1 << 24)
}

/// Returns the quantiles of a long-tailed distribution, in ascending order. As in HdrHistogram's
/// output, steps become smaller towards 100 %. They end when at most `min_slower_fraction`
/// of the operations is slower.
fn quantiles(scale_ms: f64, tail: f64, min_slower_fraction: f64) -> Vec<(f64, f64)> {
    let mut points = Vec::new();
    let mut slower_fraction = 1.0_f64;
    let mut index = 0;
    // A higher quantile is never faster.
    let mut slowest: f64 = 0.0;
    while slower_fraction > min_slower_fraction {
        let nines = -slower_fraction.log10();
        let jitter = 1.0 + 0.04 * noise(index);
        slowest = slowest.max(scale_ms * (0.35 + nines.powf(1.3) * tail) * jitter);
        points.push((1.0 - slower_fraction, slowest));
        slower_fraction *= 0.93;
        index += 1;
    }
    points
}

pub(super) fn percentiles_input() -> Percentiles {
    let series = |label: &str, colour, points| percentiles::Series {
        label: label.to_owned(),
        colour,
        points,
        beyond_timeout: false,
    };
    let mut killed = series(
        "telegraft ×5, leader killed",
        Colour::Shade(2),
        quantiles(4.1, 1.6, 8e-4),
    );
    killed.beyond_timeout = true;
    Percentiles {
        heading: heading(
            "percentiles-write-heavy-send",
            "Response times of send, write-heavy",
        ),
        panels: vec![vec![
            series("telegraft ×1", Colour::Shade(0), quantiles(2.4, 0.55, 1e-5)),
            series("telegraft ×3", Colour::Shade(1), quantiles(3.2, 0.5, 1e-5)),
            killed,
            series("null", Colour::Null, quantiles(1.4, 0.8, 4e-6)),
        ]],
    }
}

/// Returns the point of a configuration with three trials.
fn replica_point(replicas: usize, trials: [f64; 3], spread: f64) -> sweep::Point {
    let value = trials.iter().sum::<f64>() / 3.0;
    sweep::Point {
        x_index: replicas / 2,
        value: PointValue::Known(DrawnEstimate {
            value,
            interval: Some((value - spread, value + spread)),
        }),
        is_marked: false,
        trials: trials.to_vec(),
    }
}

fn workloads(names: &[&str]) -> Vec<(String, Colour)> {
    let names = names.iter().enumerate();
    names
        .map(|(index, name)| ((*name).to_owned(), Colour::Hue(index)))
        .collect()
}

pub(super) fn replicas_input() -> Sweep {
    let ceiling = |label: &str, value| Ceiling {
        label: label.to_owned(),
        value: DrawnEstimate {
            value,
            interval: None,
        },
    };
    Sweep {
        measured_x: None,
        heading: heading("replicas", "Throughput by number of replicas"),
        description: "Operations per second".to_owned(),
        axis: "replicas".to_owned(),
        x_labels: ["1", "3", "5"].map(str::to_owned).to_vec(),
        x_values: vec![1.0, 3.0, 5.0],
        bars: false,
        series: workloads(&["write-heavy", "read-heavy"]),
        quantities: vec![Quantity {
            axis: "throughput (successful ops/s)".to_owned(),
            name: String::new(),
            title: String::new(),
            x_axis: None,
            points: vec![
                vec![
                    replica_point(1, [25_400.0, 26_300.0, 25_800.0], 1_300.0),
                    replica_point(3, [18_800.0, 19_900.0, 19_300.0], 1_500.0),
                    replica_point(5, [14_500.0, 15_400.0, 14_700.0], 1_200.0),
                ],
                vec![
                    replica_point(1, [33_400.0, 35_200.0, 34_000.0], 2_400.0),
                    replica_point(3, [21_200.0, 23_200.0, 22_600.0], 2_700.0),
                    replica_point(5, [18_900.0, 20_200.0, 19_800.0], 1_700.0),
                ],
            ],
            ceilings: vec![
                ceiling("ceiling, write-heavy", 40_100.0),
                ceiling("ceiling, read-heavy", 36_500.0),
            ],
        }],
    }
}

/// Two quantities side by side, one of which is unknown at five replicas.
pub(super) fn latency_replicas_input() -> Sweep {
    let quantity = |name: &str, factor: f64| {
        let point = |replicas, ms: f64| {
            let mut point = replica_point(replicas, [ms * factor; 3], ms * factor * 0.15);
            point.trials.clear();
            point
        };
        let points = |ms: [f64; 3]| vec![point(1, ms[0]), point(3, ms[1]), point(5, ms[2])];
        Quantity {
            axis: format!("{name} latency (ms)"),
            name: format!("{name} in ms"),
            title: String::new(),
            x_axis: None,
            points: vec![
                points([2.2, 3.3, 4.2]),
                points([1.7, 2.5, 3.1]),
                points([0.4, 0.7, 0.9]),
            ],
            ceilings: Vec::new(),
        }
    };
    let mut p99 = quantity("p99", 2.4);
    p99.points[2][2].value = PointValue::BeyondTimeout;
    Sweep {
        measured_x: None,
        heading: heading("latency-replicas", "Response time by number of replicas"),
        description: "Response time".to_owned(),
        axis: "replicas".to_owned(),
        x_labels: ["1", "3", "5"].map(str::to_owned).to_vec(),
        x_values: vec![1.0, 3.0, 5.0],
        bars: false,
        series: workloads(&["write-heavy", "read-heavy", "chat"]),
        quantities: vec![quantity("p50", 1.0), p99],
    }
}

fn marks() -> Vec<Mark> {
    let mark = |at_s, label: &str, kind| Mark {
        at_s,
        label: label.to_owned(),
        short_label: None,
        is_planned: true,
        kind,
    };
    vec![
        mark(15.0, "kill 1", MarkKind::Fault),
        mark(16.4, "leader 3", MarkKind::Leader),
        mark(32.0, "start 1", MarkKind::Fault),
        mark(48.0, "partition 3 | 1, 2", MarkKind::Fault),
        mark(49.5, "leader 2", MarkKind::Leader),
        mark(57.0, "heal", MarkKind::Fault),
    ]
}

/// Returns the throughput in this second of the run, as a fraction of the steady one; 0 without a
/// leader.
fn relative_throughput(second: u32) -> f64 {
    match second {
        15 | 48 => 0.0,
        16..=18 | 49..=51 => 0.6,
        33..=36 => 0.85,
        _ => 1.0,
    }
}

pub(super) fn timeline_input(seconds: u32) -> TimelinePlot {
    let series = |label: &str, hue, ops: f64, p99: f64, seed: u32| timeline::Series {
        label: label.to_owned(),
        colour: Colour::Hue(hue),
        tenths: Vec::new(),
        outages: Vec::new(),
        // One second lacks data and leaves a gap.
        seconds: (0..seconds)
            .filter(|second| *second != 40)
            .map(|second| {
                let noise = noise(second.wrapping_mul(7).wrapping_add(seed));
                let relative_throughput = relative_throughput(second);
                timeline::Second {
                    p50: Latency::Unknown,
                    max: Latency::Unknown,
                    at_s: f64::from(second),
                    ops_per_s: Some(ops * relative_throughput * (0.94 + 0.12 * noise)),
                    p99: if relative_throughput > 0.0 {
                        Latency::Ms(p99 * (0.8 + 0.5 * noise) / relative_throughput.powi(4))
                    } else {
                        Latency::BeyondTimeout
                    },
                }
            })
            .collect(),
    };
    TimelinePlot {
        heading: heading(
            &format!("timeline-{seconds}"),
            "A run with faults, second by second",
        ),
        series: vec![
            series("send", 0, 15_000.0, 5.2, 1),
            series("read", 1, 4_100.0, 3.1, 50_000),
            series("inbox", 2, 1_900.0, 2.2, 90_000),
        ],
        marks: marks(),
    }
}

/// An outage that values per second hide, because the delayed operations finish in the same second.
fn outage_input() -> TimelinePlot {
    let mut input = timeline_input(10);
    input.heading = heading("outage", "An outage of 800 ms, in tenths of a second");
    input.series.truncate(1);
    let ops_per_s = |tenth: u32| match tenth {
        40..=47 => 0.0,
        48 => 135_000.0,
        _ => 15_000.0 * (0.95 + 0.1 * noise(tenth)),
    };
    let tenths = (0..100).map(|tenth| (f64::from(tenth) / 10.0, ops_per_s(tenth)));
    input.series[0].tenths = tenths.collect();
    input.marks = vec![Mark {
        at_s: 4.0,
        label: "kill 1".to_owned(),
        short_label: None,
        is_planned: true,
        kind: MarkKind::Fault,
    }];
    input
}

fn stages_plot() -> Plot {
    let configuration = |label: &str, [queue, commit, apply, write]: [f64; 4]| StageMeans {
        label: label.to_owned(),
        queue_ms: Some(queue),
        commit_ms: Some(commit),
        apply_ms: Some(apply),
        log_write_ms: Some(write),
    };
    let configurations = [
        configuration("telegraft ×1", [0.11, 0.82, 0.12, 0.8]),
        configuration("telegraft ×3", [0.19, 1.43, 0.14, 0.94]),
        configuration("telegraft ×5", [0.31, 2.05, 0.17, 1.12]),
        configuration("telegraft ×3, durability none", [0.16, 0.38, 0.11, 0.02]),
    ];
    stages::draw(
        &heading("stages", "Where the time of a write goes"),
        &configurations,
    )
}

pub(super) fn lag_input() -> Lag {
    let replica = |id: usize, base: f64, down: std::ops::Range<u32>, seed: u32| lag::Replica {
        label: format!("replica {id}"),
        colour: Colour::Hue(id - 1),
        seconds: (0..60)
            .filter(|second| !down.contains(second))
            .map(|second| {
                let noise = noise(second.wrapping_mul(13).wrapping_add(seed));
                let catching_up = second.checked_sub(down.end).map_or(0.0, |since| {
                    280_000.0 * 0.02_f64.powi(i32::try_from(since).unwrap_or(99))
                });
                lag::Second {
                    at_s: f64::from(second),
                    lag_entries: Some((base * noise + catching_up).round()),
                    stale_entries: Some((base * 1.6 * noise + 4.0 + catching_up).round()),
                }
            })
            .collect(),
    };
    Lag {
        heading: heading("lag", "Replication lag and staleness"),
        replicas: vec![
            replica(1, 40.0, 15..33, 3),
            // The downtime is after the end of the run, so this replica is never down.
            replica(2, 60.0, 70..80, 900),
            replica(3, 8.0, 48..58, 4_000),
        ],
        marks: marks(),
    }
}

pub(super) fn faults_input() -> Faults {
    let series = |label: &str, hue, ok: f64, seed: u32| faults::Series {
        label: label.to_owned(),
        colour: Colour::Hue(hue),
        tenths: Vec::new(),
        seconds: (0..60_u32)
            .map(|second| {
                let down = (20..23).contains(&second) && label == "send";
                let ok = ok * (0.8 + 0.4 * noise(seed + second));
                (f64::from(second), if down { 0.0 } else { ok })
            })
            .collect(),
    };
    let lane = |label: &str, bands_s: &[(f64, f64)]| faults::Lane {
        label: label.to_owned(),
        bands_s: bands_s.to_vec(),
    };
    Faults {
        letters: vec!["K: kill".to_owned()],
        heading: heading("faults", "Under faults"),
        series: vec![
            series("send", 0, 340.0, 1),
            series("read", 1, 520.0, 70),
            series("inbox", 2, 110.0, 200),
        ],
        lanes: vec![
            // Two faults overlap.
            lane("kill", &[(4.0, 7.5), (19.5, 22.0), (19.5, 22.1)]),
            lane("pause", &[(11.0, 14.5)]),
            // Shorter than a pixel.
            lane("restart", &[(26.0, 26.02)]),
            lane("partition", &[(30.0, 36.0)]),
            lane("duplicate", &[(33.0, 38.5), (34.0, 41.0)]),
            lane("disk-full", &[(45.0, 52.0)]),
        ],
        replicas: (1..=2_u8)
            .map(|id| super::replica_lanes::Replica {
                label: format!("replica {id}"),
                seconds: (0..60_u8)
                    .filter(|second| id == 2 || !(4..8).contains(second))
                    .map(|second| super::replica_lanes::Second {
                        begins_s: f64::from(second),
                        leads: (id == 1) == (second < 4),
                        term: if second < 4 { 1 } else { 2 },
                        lag: f64::from(if id == 1 && second == 8 { 900 } else { 2 }),
                        unapplied: f64::from(if id == 1 && second == 8 { 7_000 } else { 2 }),
                    })
                    .collect(),
                faults: if id == 1 {
                    vec![(4.0, 7.5, 'K')]
                } else {
                    Vec::new()
                },
            })
            .collect(),
        leader_changes_s: vec![5.2, 12.1, 23.4],
        end_s: 60.0,
    }
}

fn floor_plot() -> Plot {
    let series = |label: &str, index, above_ms, ok_per_s: f64| floor::Series {
        label: label.to_owned(),
        colour: Colour::Hue(index),
        points: [0.2, 1.2, 5.2, 20.2, 80.2]
            .map(|floor_ms| floor::Point {
                floor_ms,
                p50_ms: Some(floor_ms + above_ms),
                ok_per_s: Some(ok_per_s / (floor_ms + above_ms)),
                is_marked: false,
            })
            .to_vec(),
    };
    let all_series = [
        series("1 client, slower network", 0, 0.3, 1e3),
        series("64 clients, slower network", 1, 2.1, 64e3),
    ];
    floor::draw(
        &heading("floor", "Sends on slower networks and disks"),
        &all_series,
    )
}

/// Every kind of plot, some with several inputs.
pub(super) fn all() -> Vec<Plot> {
    vec![
        percentiles::draw(&percentiles_input()),
        sweep::draw(&replicas_input()),
        sweep::draw(&latency_replicas_input()),
        timeline::draw(&timeline_input(60)),
        timeline::draw(&timeline_input(3_600)),
        timeline::draw(&outage_input()),
        stages_plot(),
        lag::draw(&lag_input()),
        faults::draw(&faults_input()),
        floor_plot(),
    ]
}

/// Plots of extreme inputs.
pub(super) fn extremes() -> Vec<Plot> {
    let long = "a label that is far longer than anyone would write, ".repeat(8);
    let series = |index: u8| percentiles::Series {
        label: format!("series {index}"),
        colour: Colour::Hue(usize::from(index)),
        points: quantiles(1.0 + f64::from(index) / 3.0, 0.5, 1e-2),
        beyond_timeout: false,
    };
    let many_series = Percentiles {
        heading: heading("extreme-crowd", "Two panels"),
        panels: vec![(0..6).map(series).collect(), (6..9).map(series).collect()],
    };
    let mut labels = replicas_input();
    labels.heading = heading("extreme-labels", "Long labels, no intervals, huge values");
    for (label, _) in &mut labels.series {
        label.clone_from(&long);
    }
    let quantity = &mut labels.quantities[0];
    for point in quantity.points.iter_mut().flatten() {
        if let PointValue::Known(estimate) = &mut point.value {
            estimate.value *= 1e6;
            estimate.interval = None;
        }
        point.trials.clear();
    }
    quantity.ceilings.truncate(1);
    quantity.ceilings[0].label = long;
    let mut marked = timeline_input(60);
    marked.heading = heading("extreme-marks", "A mark each second");
    marked.marks = (0..60_u32)
        .map(|second| Mark {
            at_s: f64::from(second),
            label: format!("leader {second}"),
            short_label: None,
            is_planned: true,
            kind: MarkKind::Leader,
        })
        .collect();
    vec![
        percentiles::draw(&many_series),
        percentiles::draw(&Percentiles::default()),
        sweep::draw(&labels),
        sweep::draw(&Sweep::default()),
        timeline::draw(&marked),
        timeline::draw(&TimelinePlot::default()),
        stages::draw(&Heading::default(), &[]),
        lag::draw(&Lag::default()),
        faults::draw(&Faults::default()),
        floor::draw(&Heading::default(), &[]),
    ]
}

/// Writes all plots, and two pages with them, to the directory that the environment variable
/// `TELEGRAFT_GALLERY` names:
/// `TELEGRAFT_GALLERY=/tmp/gallery cargo test -p telegraft-analysis gallery -- --ignored`.
#[test]
#[ignore = "writes files to be looked at"]
fn manual_gallery() {
    let Some(directory) = std::env::var_os("TELEGRAFT_GALLERY") else {
        panic!("set TELEGRAFT_GALLERY to the directory for the plots");
    };
    let directory = Path::new(&directory);
    std::fs::create_dir_all(directory).unwrap();
    for (page, plots) in [("index.html", all()), ("extremes.html", extremes())] {
        let mut html = String::from(
            "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Plots</title>\
             <meta name=\"viewport\" content=\"width=device-width\">\
             <style>:root{color-scheme:light dark}body{margin:16px auto;max-width:720px;\
             padding:0 12px;font-family:sans-serif}figure{margin:0 0 32px}</style>",
        );
        for plot in &plots {
            // Plots without any input share a name, so only the page shows all of them.
            std::fs::write(directory.join(format!("{}.svg", plot.name)), plot.svg()).unwrap();
            std::fs::write(directory.join(format!("{}.pdf", plot.name)), plot.pdf()).unwrap();
            html += &format!(
                "<figure>{}<figcaption><b>{}.</b> {}<br><small>{}</small></figcaption></figure>",
                plot.svg(),
                escape(&plot.title),
                escape(&plot.caption),
                escape(&plot.alt)
            );
        }
        std::fs::write(directory.join(page), html).unwrap();
    }
}
