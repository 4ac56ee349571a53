//! Plots of stress runs over time, with their faults.

use std::collections::BTreeMap;

use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::results::{EventKind, EventRow, Word as _};

use super::tables::run_name;
use crate::input::cluster::ReplicaSecond;
use crate::input::op::SEND;
use crate::input::run::Run;
use crate::input::stress::Stress;
use crate::plots::faults;
use crate::plots::replica_lanes::{Replica, Second};
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::{Figure, Text};
use crate::report::wording::cells::heading;
use crate::report::wording::colours;

/// The maximum number of plots. Runs with violations come first.
const MAX_DRAWN: usize = 6;

/// The kinds of faults that hit single replicas, with the letters that mark them in a replica's
/// lane.
const LETTERS: [(FaultKind, char); 6] = [
    (FaultKind::Kill, 'K'),
    (FaultKind::Pause, 'P'),
    (FaultKind::Restart, 'R'),
    (FaultKind::Partition, 'C'),
    (FaultKind::DiskFull, 'D'),
    (FaultKind::Members, 'M'),
];

/// How to read the rows of a replica.
const REPLICA_ROWS_NOTE: &str = " Role and term are sampled once a second, with a gap where the replica did not respond. A partition cuts a replica off from \
    some or all others. The third row shows its lag behind the most advanced replica, in entries (log scale, right axis). Dark \
    bars count entries missing from its log, and light bars all unapplied entries. Only entries that some replica has already \
    applied are counted.";

const OTHER_FAULTS: &str = " The other faults have a row each, below the replicas.";

/// Plots some runs over time.
pub(super) fn figures(context: &Context<'_>) -> Vec<Figure> {
    let runs = context.data.stress.iter();
    let runs = runs.filter_map(|stress| Some((stress, context.data.run_of(stress)?)));
    let mut runs: Vec<(&Stress, &Run)> = runs
        .filter(|(_, run)| run.timeline.is_some() || !run.events.is_empty())
        .collect();
    runs.sort_by_key(|(stress, _)| stress.outcome());
    runs.truncate(MAX_DRAWN);
    let drawn = runs.into_iter().map(|(stress, run)| {
        let input = plot_input(stress, run);
        let plot = faults::draw(&input);
        if input.replicas.is_empty() {
            return Figure::from_plot(plot, "The faults by kind, above the successful sends.");
        }
        let caption = "Each replica has three rows: its role and term, its faults, and its lag.";
        let lanes = text_if(!input.lanes.is_empty(), OTHER_FAULTS);
        Figure::from_plot(plot, caption)
            .with_note(Text::plain(format!("{REPLICA_ROWS_NOTE}{lanes}")))
    });
    drawn.collect()
}

fn plot_input(stress: &Stress, run: &Run) -> faults::Faults {
    let end_s = run.config().duration_s;
    let replicas = replicas(run);
    let series = run.timeline.iter().flat_map(|timeline| {
        let operations = timeline.operations.iter().filter(|(op, _)| *op == SEND);
        operations.map(move |(op, seconds)| faults::Series {
            label: op.to_string(),
            colour: colours::of_operation(op),
            seconds: seconds
                .iter()
                .filter_map(|second| Some((f64::from(second.second), second.ok_per_s(end_s)?)))
                .collect(),
            // Beside replica lanes, use their 1 s resolution: at 0.1 s, the bursts before faults
            // would dwarf the rest.
            tenths: if timeline.replicas.is_empty() {
                timeline.tenths(op, end_s).unwrap_or_default()
            } else {
                Vec::new()
            },
        })
    });
    let is_in_replica_lanes = |kind: FaultKind| {
        !replicas.is_empty() && LETTERS.iter().any(|(lettered, _)| *lettered == kind)
    };
    let kinds = FaultKind::ALL
        .iter()
        .filter(|kind| !is_in_replica_lanes(**kind))
        .map(|kind| (kind.begin(), kind.end()));
    let lanes = kinds
        .chain([(EventKind::Died, EventKind::Start)])
        .map(|(begin, end)| faults::Lane {
            label: begin.name().to_owned(),
            bands_s: bands(run.events.iter(), begin, end, end_s),
        });
    // Replica lanes already show the leader.
    let leader_changes_s = if replicas.is_empty() {
        run.events
            .iter()
            .filter(|event| event.event == EventKind::Leader)
            .map(|event| event.at_s)
            .collect()
    } else {
        Vec::new()
    };
    let title = format!("Under faults: {}", run_name(stress).shown());
    let faults = || replicas.iter().flat_map(|replica| &replica.faults);
    let used = LETTERS
        .iter()
        .filter(|(_, letter)| faults().any(|(_, _, drawn)| drawn == letter));
    faults::Faults {
        letters: used
            .map(|(kind, letter)| format!("{letter}: {kind}"))
            .collect(),
        heading: heading(format!("stress-{}", run.name), title),
        series: series.collect(),
        lanes: lanes.filter(|lane| !lane.bands_s.is_empty()).collect(),
        leader_changes_s,
        end_s,
        replicas,
    }
}

/// Returns the lanes of the replicas. Older results have no per-second samples, and so no lanes.
fn replicas(run: &Run) -> Vec<Replica> {
    let Some(timeline) = &run.timeline else {
        return Vec::new();
    };
    let mut max_applied: BTreeMap<u32, u64> = BTreeMap::new();
    for sample in timeline.replicas.values().flatten() {
        let index = max_applied.entry(sample.second).or_default();
        *index = sample.applied_index.unwrap_or(0).max(*index);
    }
    let second = |sample: &ReplicaSecond| {
        let unapplied = max_applied[&sample.second] - sample.applied_index?;
        Some(Second {
            begins_s: f64::from(sample.second),
            leads: sample.leads(),
            term: sample.term?,
            lag: sample.lag_entries.unwrap_or(0).min(unapplied) as f64,
            unapplied: unapplied as f64,
        })
    };
    let lane = |(id, seconds): (&u64, &Vec<ReplicaSecond>)| {
        let mut faults = Vec::new();
        for (kind, letter) in LETTERS {
            let lane_events = run
                .events
                .iter()
                .filter(|event| belongs_to_lane(event, *id));
            let bands = bands(
                lane_events,
                kind.begin(),
                kind.end(),
                run.config().duration_s,
            );
            faults.extend(bands.into_iter().map(|(from, to)| (from, to, letter)));
        }
        faults.sort_by(|(one_s, ..), (other_s, ..)| one_s.total_cmp(other_s));
        Replica {
            label: format!("replica {id}"),
            seconds: seconds.iter().filter_map(second).collect(),
            faults,
        }
    };
    timeline.replicas.iter().map(lane).collect()
}

/// Whether an event belongs into a replica's lane. A partition belongs to the replicas that lose
/// the most links, which are the smaller side. Its detail lists the links: `1–2 3→1`.
fn belongs_to_lane(event: &EventRow, id: u64) -> bool {
    if event.replica != 0 {
        return event.replica == id;
    }
    let links = event
        .detail
        .split(' ')
        .filter_map(|word| word.split_once(['–', '→']));
    let mut lost_links: BTreeMap<u64, usize> = BTreeMap::new();
    for end in links
        .flat_map(<[&str; 2]>::from)
        .filter_map(|end| end.parse().ok())
    {
        *lost_links.entry(end).or_default() += 1;
    }
    // The end of a fault lists no links, and so reaches every lane.
    lost_links.get(&id) == lost_links.values().max()
}

/// Returns when faults of one kind began and ended, in seconds. An end event matches a replica
/// fault by the replica's id, and a link fault by a prefix of its detail. Faults without an end
/// lasted until the load was over.
fn bands<'a>(
    events: impl Iterator<Item = &'a EventRow>,
    begin: EventKind,
    end: EventKind,
    end_s: f64,
) -> Vec<(f64, f64)> {
    let mut open: Vec<&EventRow> = Vec::new();
    let mut bands = Vec::new();
    for event in events {
        if event.event == begin {
            open.push(event);
        } else if event.event == end {
            let is_ended = |begun: &&EventRow| {
                let is_same_link_fault =
                    begun.replica == 0 && begun.detail.starts_with(&event.detail);
                begun.replica == event.replica && (begun.replica > 0 || is_same_link_fault)
            };
            if let Some(at) = open.iter().position(is_ended) {
                bands.push((open.remove(at).at_s, event.at_s));
            }
        }
    }
    bands.extend(open.iter().map(|begun| (begun.at_s, end_s.max(begun.at_s))));
    bands.sort_by(|(one_s, _), (other_s, _)| one_s.total_cmp(other_s));
    bands
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::SCHEMA_VERSION;

    use super::*;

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
    fn a_partition_is_shown_at_its_smaller_side() {
        for (links, expected) in [
            ("2→1 3→1 4→1 5→1", &[1][..]),
            ("1–2 1–3 1–5 2–4 3–4 4–5", &[1, 4]),
            ("4–5", &[4, 5]),
        ] {
            let cut = event(
                1.0,
                "partition",
                0,
                &format!("partition: silent drop: {links} (2 leads)"),
            );
            let shown: Vec<u64> = (1..=5).filter(|id| belongs_to_lane(&cut, *id)).collect();
            assert_eq!(shown, expected, "{links}");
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
                "partition: a ring, silent drop: 1–3 (3 leads)",
            ),
            event(3.0, "start", 2, ""),
            event(3.5, "mend", 0, "partition: a ring, silent drop"),
            event(4.0, "start", 1, ""),
            event(5.0, "pause", 3, "pause of the leader: replica 3 (3 leads)"),
        ];
        let bands_between = |begin, end| bands(events.iter(), begin, end, 10.0);
        assert_eq!(
            bands_between(EventKind::Kill, EventKind::Start),
            [(1.0, 4.0), (2.0, 3.0)]
        );
        assert_eq!(
            bands_between(EventKind::Partition, EventKind::Mend),
            [(2.5, 3.5)]
        );
        // The end of the fault is missing.
        assert_eq!(
            bands_between(EventKind::Loss, EventKind::Mend),
            [(1.5, 10.0)]
        );
        assert_eq!(
            bands_between(EventKind::Pause, EventKind::Resume),
            [(5.0, 10.0)]
        );
        assert!(bands_between(EventKind::Delay, EventKind::Mend).is_empty());
    }
}
