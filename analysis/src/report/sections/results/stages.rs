//! The stages of a write in the leader, and how long they take.

use telegraft_formats::results::{EventKind, StageRow};

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::stalls::LOG_WRITE;
use crate::input::op::ALL;
use crate::input::run::{Run, hits_leader, known_us};
use crate::plots::marked_label;
use crate::plots::stages::StageMeans;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::cells::{self, ms};

const CAPTION: &str = "\
Means over the writes of the measured time; unknown if a leader was stopped before its counters were read. *Queue*: from arrival in the leader's mailbox to the proposal. *Commit*: until a majority has the entry. \
*Apply*: until the leader has applied it. *Leader's log write*: one append on a replica that led during the run, which may batch many writes; it runs in parallel with \
replication, and can end after the commit. *Commit p99*: range over trials, estimated from coarse buckets.";

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("queue_mean_ms", "queue", "ms").of(Metric::Mean),
    Column::number("commit_mean_ms", "commit", "ms").of(Metric::Mean),
    Column::number("log_write_mean_ms", "leader's log write", "ms").of(Metric::Mean),
    Column::number("apply_mean_ms", "apply", "ms").of(Metric::Mean),
    Column::interval("commit_p99_ms", "commit p99", "ms").of(Metric::P99),
];

/// Returns the mean times of a group's valid trials.
pub(crate) fn means(group: &Group<'_>) -> StageMeans {
    StageMeans {
        label: marked_label(&cells::subject(group), group.is_distorted()),
        queue_ms: mean_ms(&group.included_runs, "queue"),
        log_write_ms: mean_ms(&group.included_runs, "log_write"),
        commit_ms: mean_ms(&group.included_runs, "commit"),
        apply_ms: mean_ms(&group.included_runs, "apply"),
    }
}

/// Returns the replica that led the longest: the one that committed the most of its own proposals.
fn leader(stages: &[StageRow]) -> Option<u64> {
    let commits = stages.iter().filter(|row| row.stage == "commit");
    let busiest = commits.max_by_key(|row| row.count)?;
    if busiest.count == 0 {
        return None;
    }
    Some(busiest.replica)
}

/// Returns the mean time of a stage over all writes and all leaders. Every replica writes its log,
/// so log writes are taken only from those that led at some time.
pub(super) fn mean_ms(runs: &[&Run], stage: &str) -> Option<f64> {
    let mut sum = 0.0;
    let mut count = 0.0;
    for run in runs {
        if lacks_writes(run) {
            return None;
        }
        let commits = run
            .stages
            .iter()
            .filter(|row| row.stage == "commit" && row.count > 0);
        let leaders: Vec<u64> = commits.map(|row| row.replica).collect();
        let is_included = |row: &&StageRow| stage != LOG_WRITE || leaders.contains(&row.replica);
        let rows = run.stages.iter().filter(|row| row.stage == stage);
        for row in rows.filter(is_included) {
            if let Some(mean_us) = row.mean_us {
                sum += mean_us * row.count as f64;
                count += row.count as f64;
            }
        }
    }
    if count > 0.0 {
        Some(sum / count / 1000.0)
    } else {
        None
    }
}

/// Whether the stages lack the writes of a leader since its last scrape, because its process ended
/// or stayed paused.
fn lacks_writes(run: &Run) -> bool {
    let Some(cluster) = &run.cluster else {
        return false;
    };
    let mut faults = run.events.iter().filter(|event| hits_leader(event));
    faults.any(|fault| match fault.event.known() {
        Some(EventKind::Pause | EventKind::Partition) => {
            let replica = cluster.replicas.get(&fault.replica);
            replica.is_none_or(|replica| replica.scraped_s <= fault.at_s)
        }
        _ => true,
    })
}

/// The 99th percentile of the commit stage on the replica that led the longest.
fn commit_p99_ms(run: &Run) -> Option<f64> {
    if lacks_writes(run) {
        return None;
    }
    let leader = leader(&run.stages)?;
    let mut rows = run.stages.iter();
    let commit = rows.find(|row| row.replica == leader && row.stage == "commit")?;
    // The estimate may lie anywhere in its bucket, and no commit takes longer than its send.
    let slowest_us = run.row(ALL).and_then(|row| known_us(row.response_max_us));
    Some(ms(commit.p99_us?.min(slowest_us.unwrap_or(u64::MAX))))
}

/// The groups whose replicas reported stages.
pub(crate) fn with_stages<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let has_stages = |run: &&Run| leader(&run.stages).is_some();
    context.select(|group| group.included_runs.iter().any(has_stages))
}

/// The stages by workload and system.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = with_stages(context);
    let mut table = context.table(TableId::Stages, CAPTION, &groups, &COLUMNS);
    for group in groups {
        let means = means(group);
        let times_ms = [
            means.queue_ms,
            means.commit_ms,
            means.log_write_ms,
            means.apply_ms,
        ];
        let mut values = times_ms.map(Cell::number).to_vec();
        values.push(cells::range(&group.per_trial(commit_p99_ms)));
        table.group_row(group, values);
    }
    table
}
