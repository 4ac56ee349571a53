//! Converts the seconds and the events of a run for a plot over time.

use telegraft_formats::results::{EventKind, EventRow};
use telegraft_formats::workload::FaultTarget;

use crate::input::faults::RunFault;
use crate::input::op::{ALL, Op};
use crate::input::run::Run;
use crate::plots::timeline::{Outage, Second, Series};
use crate::plots::{Mark, MarkKind};
use crate::report::wording::cells::latency_in_plot;
use crate::report::wording::colours;

/// A shorter run has too few seconds for a line.
const MIN_DURATION_S: f64 = 2.5;
/// Checkpoints within so many seconds share a mark. Replicas write theirs at about the same time,
/// and a label for each would leave no room for other events.
const SAME_CHECKPOINT_S: f64 = 2.0;

pub(crate) fn is_short(run: &Run) -> bool {
    run.config().duration_s < MIN_DURATION_S && !run.has_faults()
}

/// Returns the line of an operation; `None` if its seconds are unknown.
pub(crate) fn series(run: &Run, op: &Op) -> Option<Series> {
    let timeline = run.timeline.as_ref()?;
    let timeline = if op == ALL {
        &timeline.all_operations()
    } else {
        timeline
    };
    let duration_s = run.config().duration_s;
    let seconds = timeline.operations.get(op)?.iter().map(|second| Second {
        at_s: f64::from(second.second),
        ops_per_s: second.ok_per_s(duration_s),
        p50: latency_in_plot(second.p50()),
        p99: latency_in_plot(second.p99()),
        max: latency_in_plot(second.max()),
    });
    // Faults and short runs need a finer resolution than seconds.
    let is_coarse = run.events.is_empty() && !is_short(run);
    Some(Series {
        label: op.to_string(),
        colour: colours::of_operation(op),
        seconds: seconds.collect(),
        tenths: if is_coarse {
            Vec::new()
        } else {
            timeline.tenths(op, duration_s).unwrap_or_default()
        },
        outages: run
            .faults
            .iter()
            .filter_map(|fault| outage(run, fault))
            .collect(),
    })
}

/// Returns the outage that a fault caused, if its time is known.
fn outage(run: &Run, fault: &RunFault) -> Option<Outage> {
    let outage = run.outage_of(fault).filter(|outage| outage.ms > 0.0)?;
    let start_ms = fault.gap_start_ms? as f64;
    let end_s = (start_ms + outage.ms) / 1e3;
    let duration_s = run.config().duration_s;
    Some(Outage {
        start_s: start_ms / 1e3,
        end_s: end_s.min(duration_s),
        outlasts_run: outage.is_unended || end_s >= duration_s,
    })
}

/// Says what happened to which replica, in words that need no caption.
fn event_label(event: &EventRow) -> String {
    let replica = event.replica;
    match event.event.known() {
        Some(EventKind::Leader) => format!("replica {replica} leads"),
        Some(EventKind::Ready) => format!("replica {replica} ready"),
        Some(EventKind::Vote) => format!("replica {replica} is a voter"),
        Some(EventKind::Died) => format!("replica {replica} died"),
        Some(EventKind::Mend) => format!("reconnect replica {replica}"),
        // The event has the id of the new replica, and the role of the old one.
        Some(EventKind::Replace) => match event.detail.parse::<FaultTarget>() {
            Ok(role) => format!("replace {role} with replica {replica}"),
            Err(_) => format!("replace with new replica {replica}"),
        },
        _ => format!("{} replica {replica}", event.event),
    }
}

/// For example `kill 1`.
fn short_event_label(event: &EventRow) -> String {
    let replica = event.replica;
    match event.event.known() {
        Some(EventKind::Leader) => format!("{replica} leads"),
        Some(EventKind::Vote) => format!("voter {replica}"),
        Some(EventKind::Mend) => format!("heal {replica}"),
        Some(EventKind::Replace) => format!("replace with {replica}"),
        _ => format!("{} {replica}", event.event),
    }
}

/// Whether the suite chose the time of an event. The cluster's reactions differ in each run.
pub(super) fn is_injected(event: &EventRow) -> bool {
    event.event.is_fault()
        && !matches!(
            event.event.known(),
            Some(EventKind::Ready | EventKind::Vote)
        )
}

/// Returns the faults and leader changes of a run.
pub(crate) fn marks(run: &Run) -> Vec<Mark> {
    let mut marks = Vec::new();
    let mut last_checkpoint_s = f64::NEG_INFINITY;
    for event in &run.events {
        let (label, short_label) = if event.event == EventKind::Checkpoint {
            if !run.has_faults() || event.at_s < last_checkpoint_s + SAME_CHECKPOINT_S {
                continue;
            }
            last_checkpoint_s = event.at_s;
            (event.event.to_string(), None)
        } else if event.event == EventKind::LastWrite {
            continue;
        } else {
            (event_label(event), Some(short_event_label(event)))
        };
        marks.push(Mark {
            at_s: event.at_s,
            label,
            short_label,
            is_planned: is_injected(event),
            kind: if event.event == EventKind::Leader {
                MarkKind::Leader
            } else {
                MarkKind::Fault
            },
        });
    }
    marks
}
