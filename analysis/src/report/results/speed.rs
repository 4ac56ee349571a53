//! Throughput.

use crate::groups::group::{Group, ceiling};
use crate::groups::metric::Metric;
use crate::groups::pairing::{difference, pairs};
use crate::groups::settings::CLOSED;
use crate::input::op::Op;
use crate::report::audit::Audit;
use crate::report::cells::{self, estimate, estimate_text, is_many};
use crate::report::context::Context;
use crate::report::phrases::several;
use crate::report::table::{Cell, Column, MARK, Table};
use crate::report::text::Text;
use crate::stats::{self, Estimate};

const CAPTION: &str = "\
Successful operations per second. *Pooled*: over all valid trials together. *Typical trial*: the \
geometric mean of the trials, with its 95 % interval. *Of ceiling*: the share of what the baseline \
handles under the same load. Open loops have a given rate and so no ceiling.";

const COLUMNS: [Column; 11] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
    Column::number("pooled_per_s", "pooled", "ops/s"),
    Column::number("typical_per_s", "typical trial", "ops/s"),
    Column::interval("typical_95_per_s", "95 % interval", "ops/s"),
    Column::interval("trials_per_s", "least–greatest", "ops/s").page_only(),
    Column::number("of_null", "of ceiling", ""),
    Column::interval("of_null_95", "95 % interval", ""),
    Column::text("trials", "trials"),
    Column::text("audit", "audit").page_only(),
];

/// Throughput by workload, operation and system.
pub(crate) fn throughput(context: &Context<'_>) -> Table {
    let mut table = context.table("throughput", CAPTION, &context.all(), &COLUMNS);
    let mut partly = false;
    for group in &context.groups {
        for op in group.operations() {
            let by_trial = group.ok_per_s_by_trial(op);
            let typical = stats::typical(&by_trial);
            let trials = typical.map_or(0, |typical| typical.trials);
            let [typical, interval] = estimate(typical);
            let share = of_ceiling(group, op, context);
            let numbers = share
                .and_then(|share| share.estimate)
                .map(cells::share_with_ends);
            let of_ceiling = numbers.map_or(Cell::Unknown, |(share, _)| Cell::Number(share));
            let ends = numbers.and_then(|(_, ends)| ends);
            let of_ceiling_interval =
                ends.map_or(Cell::Unknown, |[low, high]| Cell::Interval(low, high));
            let of_ceiling = match share {
                Some(share) if share.left_out > 0 && trials > 0 => {
                    partly = true;
                    of_ceiling.marked()
                }
                _ => of_ceiling,
            };
            table.row(vec![
                Cell::text(&group.any().workload),
                Cell::text(op),
                cells::system(group),
                Cell::number(group.pooled_ok_per_s(op)),
                typical,
                interval,
                cells::range(&by_trial),
                of_ceiling,
                of_ceiling_interval,
                match trials {
                    0 => cells::trials(group),
                    trials => cells::trials_of(trials, group),
                },
                Audit::of(group).cell(),
            ]);
        }
    }
    table.notes = context.left_out();
    if partly {
        table.notes.push(Text::plain(format!(
            "{MARK} This share uses only the trials that count for both systems."
        )));
    }
    table.without_empty_columns()
}

/// A group's throughput as a fraction of that of the baseline under the same load.
#[derive(Clone, Copy, Debug)]
struct Share {
    /// `None` if no trial number counts for both systems.
    estimate: Option<Estimate>,
    /// The number of trials that the estimate leaves out, if they are many.
    left_out: usize,
}

/// Returns a group's throughput as a fraction of that of the baseline under the same load. `None`
/// for open loops, and if no trial number counts for both systems.
pub(crate) fn share_of_ceiling(
    group: &Group<'_>,
    op: &Op,
    context: &Context<'_>,
) -> Option<Estimate> {
    of_ceiling(group, op, context)?.estimate
}

fn of_ceiling(group: &Group<'_>, op: &Op, context: &Context<'_>) -> Option<Share> {
    let baseline = ceiling(group, &context.groups)?;
    let left_out = pairs(group, baseline).left_out;
    Some(Share {
        estimate: difference(group, baseline, op, Metric::OkPerS).map(|found| found.ratio),
        left_out: if is_many(left_out, group) {
            left_out
        } else {
            0
        },
    })
}

/// Compares the throughput of each workload's usual cluster with the ceiling.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let usual = context.usual_groups();
    let closed = usual.into_iter().filter(|g| g.any().arrival == CLOSED);
    closed.filter_map(|group| finding(group, context)).collect()
}

fn finding(group: &Group<'_>, context: &Context<'_>) -> Option<Text> {
    let op = *group.operations().last()?;
    let typical = stats::typical(&group.ok_per_s_by_trial(op))?;
    let share = of_ceiling(group, op, context).map_or(String::new(), share_text);
    Some(Text::plain(format!(
        "{}: {} handles {} {} a second{share}.",
        group.any().workload,
        group.system(),
        estimate_text(typical),
        several(op),
    )))
}

/// Describes a share in a sentence, with a mark if it leaves out trials.
fn share_text(share: Share) -> String {
    match (share.estimate, share.left_out) {
        (None, 0) => String::new(),
        (None, _) => format!("; {MARK} no trial counts for both it and the baseline"),
        (Some(estimate), left_out) => {
            let text = match cells::share_with_ends(estimate) {
                (share, Some([low, high])) => format!(", {share} [{low}, {high}] of the ceiling"),
                (share, None) => format!(", {share} of the ceiling"),
            };
            if left_out == 0 {
                return text;
            }
            let (trials, all) = (estimate.trials, estimate.trials + left_out);
            format!("{text} ({MARK} from the {trials} of {all} trials that count for both)")
        }
    }
}
