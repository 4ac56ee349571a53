//! A timeline shows no low latency while operations wait in an outage.

use serde_json::Value;
use telegraft_analysis::report::query::{PlotFormat, PlotLayout};
use tempfile::TempDir;

use super::tables::{FAST, SLOW, STALLED, Second, Trial, results};
use super::{append_event, page, run, with_fault};
use crate::paper::paper;
use crate::query::{filtered, query, texts};

const REASON: &str = "operations that are still waiting";

/// Sends succeed in the first 100 ms, and then wait.
const INTERRUPTED: Second = ([50, 0, 0, 0, 0, 0, 0, 0, 0, 0], 1_000);
const RECOVERED: Second = ([0, 0, 0, 0, 0, 0, 800, 20, 20, 20], 1_500_000);

/// Kills the leader at `start_ms`, which stops writes for `gap_ms`.
fn outage(start_ms: u32, gap_ms: u32, has_resumed: bool, seconds: &[Second]) -> TempDir {
    let fault = format!("kill,1,leader,{start_ms},,{start_ms},,{start_ms},{gap_ms},{has_resumed},");
    let event = format!("{},kill,1,leader", f64::from(start_ms) / 1e3);
    results(&[Trial {
        faults: &[&fault],
        events: &[&event],
        seconds,
    }])
}

/// Returns the seconds at which `plot` shows a percentile, and whether it explains omitted ones.
fn plotted(dir: &TempDir, percentile: &str) -> (Vec<f64>, bool) {
    let layout = PlotLayout {
        x: "time".to_owned(),
        y: vec![percentile.to_owned()],
        format: PlotFormat::Json,
        ..PlotLayout::default()
    };
    let output = query(dir.path()).plot(&layout).unwrap();
    let json: Value = serde_json::from_slice(&output.bytes).unwrap();
    let points = json["points"].as_array().unwrap().iter();
    let is_explained = json["subtitle"].as_str().unwrap().contains("outage");
    assert_eq!(json["notes"].to_string().contains(REASON), is_explained);
    let seconds = points.map(|point| point["x"].as_f64().unwrap());
    (seconds.collect(), is_explained)
}

#[test]
fn only_a_second_that_ends_in_a_longer_outage_is_left_out() {
    let seconds = [FAST, INTERRUPTED, RECOVERED, SLOW];
    let dir = outage(1_100, 1_500, true, &seconds);
    for percentile in ["p50", "p99"] {
        assert_eq!(plotted(&dir, percentile), (vec![1.0, 3.0, 4.0], true));
    }
    assert!(page(&dir).contains(REASON));
    assert!(paper(dir.path())("subsections").contains(REASON));

    let all = (vec![1.0, 2.0, 3.0, 4.0], false);
    let seconds = [FAST, SLOW, RECOVERED, SLOW];
    let ended_within_its_second = outage(1_100, 800, true, &seconds);
    assert_eq!(plotted(&ended_within_its_second, "p99"), all);
    assert!(!page(&ended_within_its_second).contains(REASON));
    let shorter_than_the_p99_so_far = outage(1_999, 600, true, &seconds);
    assert_eq!(plotted(&shorter_than_the_p99_so_far, "p99"), all);
}

#[test]
fn a_cluster_that_never_recovers_shows_no_latency_and_is_still_plotted() {
    let dir = outage(100, 2_900, false, &[INTERRUPTED, STALLED, STALLED]);
    assert_eq!(plotted(&dir, "p99"), (vec![], true));
}

#[test]
fn a_point_that_covers_several_seconds_is_left_out_too() {
    let mut seconds = vec![FAST; 300];
    seconds[101] = STALLED;
    seconds[102] = RECOVERED;
    let (shown, _) = plotted(&outage(101_000, 1_600, true, &seconds), "p99");
    let missing = (1..=150).map(|nth| f64::from(2 * nth));
    let missing: Vec<f64> = missing.filter(|at_s| !shown.contains(at_s)).collect();
    assert_eq!(missing, [102.0]);
}

#[test]
fn the_paper_omits_a_panel_with_two_points_and_its_note() {
    let dir = outage(1_100, 1_500, true, &[FAST, INTERRUPTED, RECOVERED]);
    let figures = paper(dir.path())("subsections");
    let (_, caption) = figures.split_once("timeline.pdf").unwrap();
    let (caption, _) = caption.split_once("\\end{figure}").unwrap();
    assert!(caption.contains("Throughput over time"), "{caption}");
    assert!(
        !caption.contains("p99") && !caption.contains(REASON),
        "{caption}"
    );
    assert!(page(&dir).contains("Throughput and p99 over time"));
}

#[test]
fn partitions_that_end_together_share_a_label() {
    let trial = || Trial {
        faults: &[],
        events: &[
            "1.0,partition,2,follower",
            "1.0,partition,1,leader",
            "3.0,mend,2,",
            "3.0,mend,1,",
        ],
        seconds: &[FAST; 5],
    };
    let dir = results(&[trial(), trial()]);
    let layout = PlotLayout {
        x: "time".to_owned(),
        ..PlotLayout::default()
    };
    let texts = texts(&filtered(dir.path(), "trial=1,2"), &layout);
    for label in ["partition follower", "partition leader", "reconnect"] {
        let count = texts.iter().filter(|text| *text == label).count();
        assert_eq!(count, 1, "{label}: {texts:?}");
    }
}

#[test]
fn the_paper_of_a_sweep_names_the_outage_once_if_its_faults_differ() {
    let dir = with_fault("kill", "leader", &[run(3, 1, 900), run(5, 1, 900)]);
    append_event(dir.path(), "2.5,kill,2,follower");
    let text = paper(dir.path())("abstract");
    assert!(text.matches("write outage").count() == 1, "{text}");
}
