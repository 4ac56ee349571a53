//! Whether each configuration met the SLOs of its workload.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::input::slo::pooled_slo_misses;
use crate::lists::{distinct, text_if};
use crate::report::document::Text;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;

/// The verdict on a configuration whose workload has SLOs.
pub(crate) struct SloVerdict<'c, 'a> {
    group: &'c Group<'a>,
    trials: usize,
    /// The SLOs that it missed.
    pub(crate) misses: Vec<String>,
}

/// Judges each configuration as `telegraft bench` does: on its valid trials together, or else on
/// each trial alone.
pub(crate) fn verdicts<'c, 'a>(context: &'c Context<'a>) -> Vec<SloVerdict<'c, 'a>> {
    context
        .groups
        .iter()
        .filter_map(|group| judge(context, group))
        .collect()
}

fn judge<'c, 'a>(context: &Context<'_>, group: &'c Group<'a>) -> Option<SloVerdict<'c, 'a>> {
    let has_slo = |run: &&Run| run.rows.iter().any(|row| !row.slo.as_str().is_empty());
    let valid = group.runs.iter().copied().filter(|run| run.valid());
    let runs: Vec<&Run> = valid.filter(has_slo).collect();
    let rows = runs.iter().flat_map(|run| &run.rows);
    let trial_misses = distinct(rows.filter_map(|row| row.slo.misses().map(str::to_owned)));
    // If every trial meets an SLO, so do all trials together, and no pooling is needed. If the SLOs
    // or the histograms are missing, each trial's own verdict is used.
    let must_pool = runs.len() > 1 && !trial_misses.is_empty();
    let pooled_misses = match context.workload(group) {
        Some(workload) if must_pool => pooled_slo_misses(workload, &runs),
        _ => None,
    };
    if runs.is_empty() {
        return None;
    }
    Some(SloVerdict {
        group,
        trials: runs.len(),
        misses: pooled_misses.unwrap_or(trial_misses),
    })
}

/// Returns a sentence for each configuration that missed an SLO, and one for all others.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let (met, missed): (Vec<_>, Vec<_>) = verdicts(context)
        .into_iter()
        .partition(|verdict| verdict.misses.is_empty());
    let sentences = missed.iter().map(|verdict| {
        let trials = pluralize(verdict.trials, "trial");
        format!(
            "{}: {} missed an SLO in {trials}: {}.",
            verdict.group.config().workload,
            verdict.group.system(),
            verdict.misses.join("; ")
        )
    });
    let shows_invalid_runs = met
        .iter()
        .any(|verdict| !verdict.group.minor_flaws().is_empty());
    let basis = text_if(
        shows_invalid_runs,
        " in the valid trials, but the tables also include invalid ones",
    );
    let met = match met.len() {
        0 => None,
        1 => Some(format!("1 configuration met its SLOs{basis}.")),
        met => Some(format!("{met} configurations met their SLOs{basis}.")),
    };
    sentences
        .map(Text::warning)
        .chain(met.map(Text::plain))
        .collect()
}
