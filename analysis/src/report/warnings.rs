//! Problems of the measurements that readers must not overlook.

use telegraft_formats::results::LogStorage;
use telegraft_formats::results::cause::Cause;

use super::cells::{has_many_invalid, warning};
use super::context::Context;
use super::lists::{distinct, listed};
use super::results::{delivery, slos};
use super::text::Text;
use super::{phrases, precision, trials};
use crate::groups::causes::{mixed_rates, summarise};
use crate::input::run::Run;

/// How the note of [`left_out`] begins.
pub(super) const LEFT_OUT: &str = "Left out of";

/// Who reads the warnings.
#[derive(Clone, Copy)]
pub(super) enum Reader {
    /// Has the report and its runs, and can measure again.
    User,
    /// Has only the paper, and so gets no references and no advice.
    Examiner,
}

impl Reader {
    /// Returns a reference to a run or to a section of the report.
    pub(super) fn reference(self, place: &str) -> String {
        match self {
            Reader::User => format!(" ({place})"),
            Reader::Examiner => String::new(),
        }
    }
}

/// Returns the warnings of a report.
pub(super) fn all(context: &Context<'_>) -> Vec<Text> {
    let sentences = sentences(context, Reader::User);
    sentences.into_iter().map(warning).collect()
}

/// Returns the warnings without their marks.
pub(super) fn sentences(context: &Context<'_>, reader: Reader) -> Vec<String> {
    let runs = &context.data.runs;
    let total = runs.len();
    let mut found = Vec::new();
    if total == 0 && context.data.stress.is_empty() {
        found.push("There is no run to report.".to_owned());
    }
    // A summary shows only the first warnings, and an overload explains most others.
    let (overloads, causes): (Vec<_>, Vec<_>) = summarise(runs.iter())
        .into_iter()
        .partition(|it| matches!(it.0, Cause::Overload(_)));
    let in_runs = |(cause, count, advised): (Cause, _, _)| match reader {
        Reader::User => format!("In {count} of {total} runs, {advised}"),
        Reader::Examiner => format!("In {count} of {total} runs, {cause:#}."),
    };
    found.extend(overloads.into_iter().map(in_runs));
    found.extend(mixed_rates(runs.iter()).map(|text| phrases::sentence(&text) + "."));
    if lost_many(context) {
        let invalid = runs.iter().filter(|run| !run.valid()).count();
        let verb = if invalid == 1 { "does" } else { "do" };
        let see = reader.reference("see “Which runs count”");
        found.push(format!("{invalid} of {total} runs {verb} not count{see}."));
    }
    let imprecise = precision::shortfalls(context.data).into_iter();
    found.extend(imprecise.map(|it| phrases::sentence(&it.text) + "."));
    found.extend(runs.iter().filter_map(apart));
    found.extend(no_fail_over(runs));
    let has_elected = |run: &&Run| run.any().cpus().is_some() && run.leader_changes() > 0;
    if let elected @ 1.. = runs.iter().filter(has_elected).count() {
        found.push(format!(
            "In {elected} of {total} runs, replicas with a share of a processor changed their leader, which lowers the rate. \
             Take a larger --cpus or fewer --clients."
        ));
    }
    found.extend(delivery::missed(context));
    let judged = slos::judged(context);
    let missed = judged.iter().filter(|it| !it.misses.is_empty()).count();
    if missed > 0 {
        let all = context.groups.len();
        found.push(format!("{missed} of {all} configurations missed an SLO."));
    }
    // Damaged files and mixed machines matter more than a disturbance.
    found.extend(context.data.warnings());
    found.extend(causes.into_iter().map(in_runs));
    for source in &context.data.sources {
        let builds = source.environment.iter();
        for slow in builds.filter(|it| it.profile != "release") {
            found.push(format!(
                "{} was measured with a {} build, which is much slower than a release build.",
                source.name, slow.profile
            ));
        }
    }
    let is_in_memory = |run: &&Run| run.any().durability == LogStorage::Tmpfs;
    if let memory @ 1.. = runs.iter().filter(is_in_memory).count() {
        found.push(format!(
            "{memory} of {total} runs kept their logs in memory (tmpfs), where a sync costs nothing and protects nothing.",
        ));
    }
    found.extend(trials::warnings(context, reader));
    found
}

/// Whether a warning tells of the invalid runs. Otherwise a note does.
fn lost_many(context: &Context<'_>) -> bool {
    context.groups.iter().any(has_many_invalid)
}

/// Says how many runs are left out without being named in another warning.
pub(super) fn left_out(context: &Context<'_>) -> Option<String> {
    let runs = &context.data.runs;
    let invalid = runs.iter().filter(|run| !run.valid()).count();
    (invalid > 0 && !lost_many(context))
        .then(|| format!("{LEFT_OUT} {} runs: {invalid} invalid.", runs.len()))
}

/// Warns of runs in which writes never succeeded again after a fault.
fn no_fail_over(runs: &[Run]) -> Option<String> {
    let stayed_down = |run: &&Run| run.outage().is_some_and(|it| it.is_unended);
    let down = runs.iter().filter(stayed_down);
    let systems = distinct(down.map(|run| run.any().system.to_string()));
    (!systems.is_empty()).then(|| {
        format!(
            "In a run of {}, no write succeeded after the fault. No other replica took over, or the run was too short.",
            listed(&systems, "and")
        )
    })
}

/// Warns about shards of a run that did not start together.
fn apart(run: &Run) -> Option<String> {
    let apart = run.shares.as_ref()?.apart?;
    let started = format!(
        "The shards of {} started {:.1} s apart",
        run.name, apart.seconds
    );
    Some(if apart.is_certain {
        format!(
            "{started} by the cluster's clock, so the cluster did not get their whole load at once. The rates count from \
             the first start to the last end."
        )
    } else {
        format!(
            "{started} by the clocks of their generators, and none ran longer than {:.1} s. The rates are computed as if \
             all had run at the same time. That is right only if the clocks differ: compare them.",
            run.any().duration_s
        )
    })
}
