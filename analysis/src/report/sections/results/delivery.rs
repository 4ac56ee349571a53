//! The time from a send until the online members of its room have the message.

use std::collections::BTreeSet;

use telegraft_formats::results::LatencyUs;

use crate::groups::group::Group;
use crate::input::op::{SEND, seen};
use crate::input::run::{P50, P99, sum};
use crate::lists::listed;
use crate::number::{count, mean, sig3};
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::cells::{self, ms};
use crate::report::wording::context::Context;

const CAPTION: &str = "\
Time from a send's scheduled start until a room member receives the message, by polling or subscription. There is one sample per \
message and online member, pooled over trials. *Undelivered*: still pending at the end of the run; these rank as slowest. \
*Send*: response time of the send itself.";

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("send_p50_ms", "send p50", "ms"),
    Column::number("deliveries", "deliveries", ""),
    Column::number("never", "undelivered", ""),
    Column::number("cluster_cpu_cores", "cluster CPU", "cores"),
    Column::text("trials", "trials"),
];

/// The most configurations in the answer.
const MAX_NAMED: usize = 6;

fn has_deliveries(group: &Group<'_>) -> bool {
    group.runs.iter().any(|run| run.row(&seen()).is_some())
}

/// Whether deliveries were measured in every workload.
pub(crate) fn is_the_subject(context: &Context<'_>) -> bool {
    let mut usual = context.usual_groups().into_iter().peekable();
    usual.peek().is_some() && usual.all(|group| has_deliveries(group))
}

/// Names the median of each configuration of a directory.
pub(crate) fn answer(context: &Context<'_>, directory: usize) -> Option<String> {
    let groups = context.select(|group| has_deliveries(group) && group.directory() == directory);
    let median = |group: &&Group<'_>| {
        let workload = &group.config().workload;
        let same_workload = groups
            .iter()
            .filter(|other| other.config().workload == *workload);
        let name = if same_workload.count() == 1 {
            workload.clone()
        } else {
            format!("{workload}, {}", group.system())
        };
        let times = group.latencies(&seen(), "")?;
        let percentile = |per_mille| match times.at(per_mille) {
            LatencyUs::Known(us) => Some(format!("{} ms", sig3(ms(us)))),
            LatencyUs::BeyondTimeout => Some("longer than the run".to_owned()),
            LatencyUs::None => None,
        };
        Some(match groups.len() {
            1 => format!("{}, and p99 is {}", percentile(P50)?, percentile(P99)?),
            _ => format!("{} ({name})", percentile(P50)?),
        })
    };
    let medians: Vec<String> = groups.iter().filter_map(median).collect();
    if medians.len() > MAX_NAMED {
        return Some(format!("See the table “{}”.", TableId::Delivery.title()));
    }
    let text = format!(
        "Median end-to-end delivery latency is {}.",
        listed(&medians, "and")
    );
    (!medians.is_empty()).then_some(text)
}

/// Warns if online members never got some messages.
pub(crate) fn missed(context: &Context<'_>) -> Option<String> {
    let op = seen();
    let rows = || context.data.runs.iter().filter_map(|run| run.row(&op));
    let undelivered = sum(rows().map(|row| row.unfinished));
    (undelivered > 0).then(|| {
        format!(
            "{} of {} deliveries did not arrive before their run ended. Polling clients that fall behind need catch_up = true.",
            count(undelivered),
            count(sum([undelivered, sum(rows().map(|row| row.ok))].into_iter()))
        )
    })
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = context.select(has_deliveries);
    // The answer quotes the usual percentiles, so they stay beside the chosen ones.
    let percentiles = &context.data.percentiles | &BTreeSet::from([P50, P99, 1000].map(Into::into));
    let percentile_columns = percentiles.iter().map(|percentile| Column {
        head: Column::percentile("", *percentile).head,
        ..Column::percentile("seen ", *percentile)
    });
    let mut columns = COLUMNS.to_vec();
    columns.splice(2..2, percentile_columns);
    let mut table = context.table(TableId::Delivery, CAPTION, &groups, &columns);
    let op = seen();
    for group in groups {
        let times = group.latencies(&op, "");
        let sends = group.latencies(SEND, "");
        let rows = || {
            group
                .valid_runs
                .iter()
                .copied()
                .filter_map(|run| run.row(&op))
        };
        let mut row = vec![Cell::text(&group.config().workload), cells::system(group)];
        row.extend(
            percentiles
                .iter()
                .map(|percentile| cells::pooled(times.as_deref(), *percentile)),
        );
        let cores = group.per_trial(|run| Some(run.config().cluster_cpu_cores));
        row.extend([
            cells::pooled(sends.as_deref(), P50),
            Cell::count(sum(rows().map(|row| row.ok))),
            Cell::count(sum(rows().map(|row| row.unfinished))),
            Cell::number(mean(&cores)),
            cells::trials(group),
        ]);
        table.row(row);
    }
    table
}
