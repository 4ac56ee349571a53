//! The time from a send until the online members of its room have the message.

use std::collections::BTreeSet;

use telegraft_formats::results::{LatencyUs, RunRow};

use crate::groups::group::Group;
use crate::groups::metric::{Metric, Replicas};
use crate::groups::pairing::{Change, Difference, difference};
use crate::input::op::{SEND, delivery};
use crate::input::run::{P50, P99, sum};
use crate::number::{count, sig3};
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::cells::{self, ms};
use crate::report::wording::labels::label_among;
use crate::report::wording::notes;
use crate::report::wording::phrases::{NO_SIGNIFICANT_DIFFERENCE, insignificant_change};

const CAPTION: &str = "\
Time from a send's scheduled start until a room member receives the message, by polling or subscription. There is one sample per \
message and online member, pooled over trials. *Undelivered*: still pending at the end of the run; these rank as slowest. \
*Send*: response time of the send itself.";

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("send_p50_ms", "send p50", "ms").of(Metric::P50),
    Column::number("deliveries", "deliveries", ""),
    Column::number("never", "undelivered", ""),
    Column::number("cluster_cpu_cores", "cluster CPU", "cores"),
    Column::text("trials", "trials"),
];

fn has_deliveries(group: &Group<'_>) -> bool {
    group.runs.iter().any(|run| run.row(&delivery()).is_some())
}

/// Whether deliveries were measured in every workload.
pub(crate) fn is_the_subject(context: &Context<'_>) -> bool {
    let mut main_groups = context.main_groups().into_iter().peekable();
    main_groups.peek().is_some() && main_groups.all(|group| has_deliveries(group))
}

/// The median delivery latency of a configuration.
struct Median<'c, 'a> {
    group: &'c Group<'a>,
    us: u64,
    text: String,
}

/// Returns the configurations of a directory that measured deliveries.
pub(crate) fn groups<'c, 'a>(context: &'c Context<'a>, directory: usize) -> Vec<&'c Group<'a>> {
    context.select(|group| has_deliveries(group) && group.directory() == directory)
}

/// Returns the lowest and the highest median of a directory, or its only one.
fn extremes<'c, 'a>(context: &'c Context<'a>, directory: usize) -> Vec<Median<'c, 'a>> {
    let groups = groups(context, directory);
    let mut medians = Vec::new();
    for &group in &groups {
        let (us, time) = match cells::response(group, &delivery(), P50) {
            LatencyUs::Known(us) => (us, format!("{} ms", sig3(ms(us)))),
            LatencyUs::BeyondTimeout => (u64::MAX, "longer than the run".to_owned()),
            LatencyUs::None => continue,
        };
        let label = label_among(group, &groups);
        let text = time + &text_if(!label.is_empty(), format!(" ({label})"));
        medians.push(Median { group, us, text });
    }
    medians.sort_by_key(|median| median.us);
    if medians.len() > 2 {
        medians.drain(1..medians.len() - 1);
    }
    medians
}

/// Returns the configurations whose values [`answer`] gives.
pub(crate) fn quoted<'c, 'a>(context: &'c Context<'a>, directory: usize) -> Vec<&'c Group<'a>> {
    let medians = extremes(context, directory).into_iter();
    medians.map(|median| median.group).collect()
}

/// Gives the lowest and the highest median of a directory, and says if they may differ by chance.
pub(crate) fn answer(context: &Context<'_>, directory: usize) -> Option<String> {
    sentence(&extremes(context, directory), insignificant_change)
}

/// Like [`answer`], without a confidence interval.
pub(crate) fn short_answer(context: &Context<'_>, directory: usize) -> Option<String> {
    sentence(
        &extremes(context, directory),
        |difference| match difference.change() {
            Change::Untested | Change::Significant(_) => None,
            Change::Inconclusive(_) => Some("an inconclusive change".to_owned()),
            Change::Negligible(_) | Change::Small(_) => Some(NO_SIGNIFICANT_DIFFERENCE.to_owned()),
        },
    )
}

/// `doubt` words a difference that is not significant.
fn sentence(
    extremes: &[Median<'_, '_>],
    doubt: fn(Difference) -> Option<String>,
) -> Option<String> {
    let range = match extremes {
        [] => return None,
        [only] => format!("is {}", only.text),
        [lowest, .., highest] => {
            let metric = Metric::DeliveryLatency;
            let change = difference(highest.group, lowest.group, &delivery(), metric);
            let caveat = change
                .and_then(doubt)
                .map_or_default(|doubt| format!("; trials show {doubt}"));
            format!("ranges from {} to {}{caveat}", lowest.text, highest.text)
        }
    };
    Some(format!("Median end-to-end delivery latency {range}."))
}

/// Warns if online members never got some messages.
pub(crate) fn undelivered_warning(context: &Context<'_>) -> Option<String> {
    let op = delivery();
    let rows = || context.data.runs.iter().filter_map(|run| run.row(&op));
    let undelivered = sum(rows().map(|row| row.unfinished));
    if undelivered == 0 {
        return None;
    }
    Some(format!(
        "{} of {} deliveries did not arrive before their run ended.",
        count(undelivered),
        count(sum([undelivered, sum(rows().map(|row| row.ok))].into_iter()))
    ))
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = context.select(has_deliveries);
    // Programs read the default percentiles, so they stay beside the chosen ones.
    let percentiles = &context.data.percentiles | &BTreeSet::from([P50, P99, 1000].map(Into::into));
    let percentiles: Vec<_> = percentiles.into_iter().collect();
    let percentile_columns = percentiles.iter().map(|percentile| Column {
        key: Column::percentile("seen ", *percentile).key,
        ..Column::percentile("", *percentile)
    });
    let mut columns = COLUMNS.to_vec();
    columns.splice(2..2, percentile_columns);
    let mut table = context.table(TableId::Delivery, CAPTION, &groups, &columns);
    let op = delivery();
    for group in groups {
        let sends = group.latencies(SEND, "");
        let total = |count: fn(&RunRow) -> u64| {
            let counts = group.per_trial(|run| run.row(&op).map(count));
            Cell::count(sum(counts.into_iter()))
        };
        let mut row = cells::row(group, cells::percentiles(group, &op, &percentiles));
        row.extend([
            cells::pooled(sends.as_deref(), P50),
            total(|row| row.ok),
            total(|row| row.unfinished),
            Cell::number(group.mean_cores(|run| run.cpu_time(Replicas::All))),
            cells::trials(group),
        ]);
        let shown = notes::shown(&[Metric::DeliveryLatency], &[group]);
        table.showing(shown).row(row);
    }
    table
}
