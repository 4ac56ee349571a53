//! Whether each configuration met the service levels of its workload.

use crate::groups::group::Group;
use crate::input::goals::misses_together;
use crate::input::run::Run;
use crate::lists::distinct;
use crate::report::document::{MARK, Text};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;

/// The verdict on a configuration whose workload has SLOs.
pub(crate) struct Judged<'c, 'a> {
    group: &'c Group<'a>,
    trials: usize,
    /// The goals that it missed.
    pub(crate) misses: Vec<String>,
}

/// Judges each configuration as `telegraft bench` does: on its valid trials together, or else on each trial alone.
pub(crate) fn judged<'c, 'a>(context: &'c Context<'a>) -> Vec<Judged<'c, 'a>> {
    let of = |group: &'c Group<'a>| {
        let has_slo = |run: &&Run| run.rows.iter().any(|row| !row.slo.as_str().is_empty());
        let valid = group.runs.iter().copied().filter(|run| run.valid());
        let runs: Vec<&Run> = valid.filter(has_slo).collect();
        let rows = runs.iter().flat_map(|run| &run.rows);
        let of_single_runs = distinct(rows.filter_map(|row| row.slo.misses().map(str::to_owned)));
        // If every trial meets a goal, so do all trials together, and no pooling is needed. If the goals or the histograms are
        // missing, each trial's own verdict is used.
        let must_pool = runs.len() > 1 && !of_single_runs.is_empty();
        let workload = context.workload(group).filter(|_| must_pool);
        let together = workload.and_then(|workload| misses_together(workload, &runs));
        (!runs.is_empty()).then(|| Judged {
            group,
            trials: runs.len(),
            misses: together.unwrap_or(of_single_runs),
        })
    };
    context.groups.iter().filter_map(of).collect()
}

/// Returns a sentence for each configuration that missed an SLO, and one for all others.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let (met, missed): (Vec<_>, Vec<_>) = judged(context)
        .into_iter()
        .partition(|it| it.misses.is_empty());
    let sentences = missed.iter().map(|it| {
        let trials = pluralize(it.trials, "trial");
        format!(
            "{MARK} {}: {} missed an SLO in {trials}: {}.",
            it.group.config().workload,
            it.group.system(),
            it.misses.join("; ")
        )
    });
    let met = match met.len() {
        0 => None,
        1 => Some("1 configuration met its SLOs.".to_owned()),
        met => Some(format!("{met} configurations met their SLOs.")),
    };
    sentences.chain(met).map(Text::plain).collect()
}
