//! Plots of stress runs over time, with their faults.

use telegraft_loadgen::jobs::stress::FaultKind;
use telegraft_loadgen::results::{EventKind, EventRow, Word as _};

use crate::input::run::Run;
use crate::input::stress::Stress;
use crate::plots::{Heading, faults};
use crate::report::cells::count_f64;
use crate::report::colours;
use crate::report::context::Context;
use crate::report::document::Figure;

use super::tables::marked;

/// The maximum number of plots. Runs with violations come first.
const MAX_DRAWN: usize = 6;

/// Plots the throughput of some runs over time, with faults as bands below it.
pub(super) fn figures(context: &Context<'_>) -> Vec<Figure> {
    let runs = context.data.stress.iter();
    let runs = runs.filter_map(|stress| Some((stress, context.data.run_of(stress)?)));
    let mut runs: Vec<(&Stress, &Run)> = runs
        .filter(|(_, run)| run.timeline.is_some() || !run.events.is_empty())
        .collect();
    runs.sort_by_key(|(stress, _)| stress.answer());
    runs.truncate(MAX_DRAWN);
    let drawn = runs.into_iter().map(|(stress, run)| {
        let what = "Successful operations, while clients used all replicas; beneath, the \
                    faults by kind.";
        Figure::from_plot(faults::draw(&input(stress, run)), what)
    });
    drawn.collect()
}

fn input(stress: &Stress, run: &Run) -> faults::Faults {
    let end_s = run.any().duration_s;
    let series = run.timeline.iter().flat_map(|timeline| {
        let operations = timeline.operations.iter();
        operations.map(move |(op, seconds)| faults::Series {
            label: op.to_string(),
            colour: colours::of_operation(op),
            seconds: seconds
                .iter()
                .map(|second| (f64::from(second.second), count_f64(second.ok)))
                .collect(),
            tenths: timeline.tenths(op, end_s).unwrap_or_default(),
        })
    });
    let kinds = FaultKind::ALL
        .iter()
        .map(|kind| (EventKind::from(*kind), kind.end()));
    let lanes = kinds
        .chain([(EventKind::Died, EventKind::Start)])
        .map(|(begin, end)| faults::Lane {
            label: begin.name().to_owned(),
            bands_s: bands(&run.events, begin, end, end_s),
        });
    let leaders = run
        .events
        .iter()
        .filter(|event| event.event == EventKind::Leader);
    faults::Faults {
        heading: Heading {
            name: format!("stress-{}", run.name),
            title: format!("Under faults: {}", marked(stress)),
        },
        series: series.collect(),
        lanes: lanes.filter(|lane| !lane.bands_s.is_empty()).collect(),
        leaders_s: leaders.map(|event| event.at_s).collect(),
        end_s,
    }
}

/// Returns when faults of one kind began and ended, in seconds. The event that ends a replica's
/// fault has the replica's id; the one that ends a fault of links has a detail with which the
/// detail of its beginning starts. Faults without an end lasted until the load was over.
fn bands(events: &[EventRow], begin: EventKind, end: EventKind, end_s: f64) -> Vec<(f64, f64)> {
    let mut open: Vec<&EventRow> = Vec::new();
    let mut bands = Vec::new();
    for event in events {
        if event.event == begin {
            open.push(event);
        } else if event.event == end {
            let ends = |begun: &&EventRow| {
                let of_links = begun.replica == 0 && begun.detail.starts_with(&event.detail);
                begun.replica == event.replica && (begun.replica > 0 || of_links)
            };
            if let Some(at) = open.iter().position(ends) {
                bands.push((open.remove(at).at_s, event.at_s));
            }
        }
    }
    bands.extend(open.iter().map(|begun| (begun.at_s, end_s.max(begun.at_s))));
    bands.sort_by(|one, other| one.0.total_cmp(&other.0));
    bands
}

#[cfg(test)]
mod tests {
    use super::*;
    use telegraft_loadgen::results::SCHEMA_VERSION;

    fn event(at_s: f64, event: &str, replica: u64, detail: &str) -> EventRow {
        EventRow {
            schema_version: SCHEMA_VERSION,
            run_id: "r".to_owned(),
            at_s,
            event: event.into(),
            replica,
            detail: detail.to_owned(),
        }
    }

    #[test]
    fn faults_are_matched_with_their_own_ends() {
        let events = [
            event(1.0, "kill", 1, "kill -9 of the leader: replica 1 (1 leads)"),
            event(1.5, "loss", 0, "loss on all links: 20 %: 1–2 (2 leads)"),
            event(2.0, "kill", 2, "kill -9 of a follower: replica 2 (3 leads)"),
            event(
                2.5,
                "partition",
                0,
                "partition: a ring, in silence: 1–3 (3 leads)",
            ),
            event(3.0, "start", 2, ""),
            event(3.5, "mend", 0, "partition: a ring, in silence"),
            event(4.0, "start", 1, ""),
            event(5.0, "pause", 3, "pause of the leader: replica 3 (3 leads)"),
        ];
        let of = |begin, end| bands(&events, begin, end, 10.0);
        assert_eq!(
            of(EventKind::Kill, EventKind::Start),
            [(1.0, 4.0), (2.0, 3.0)]
        );
        assert_eq!(of(EventKind::Partition, EventKind::Mend), [(2.5, 3.5)]);
        // The end of the fault is missing.
        assert_eq!(of(EventKind::Loss, EventKind::Mend), [(1.5, 10.0)]);
        assert_eq!(of(EventKind::Pause, EventKind::Resume), [(5.0, 10.0)]);
        assert!(of(EventKind::Delay, EventKind::Mend).is_empty());
    }
}
