//! Whether each configuration met the SLOs of its workload.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::input::slo::pooled_slo_misses;
use crate::lists::distinct;
use crate::prose::{capitalized, some_of, text_if};
use crate::report::context::Context;
use crate::report::document::Text;
use crate::report::wording::audience::Audience;
use crate::report::wording::caveats::workload_and_load;
use crate::report::wording::slo_misses::misses_in_words;

const DEFINITION: &str = "A service-level objective (SLO) is a bound that a workload sets on latency, throughput or errors.";

/// The paper names the misses of at most so many configurations.
const MAX_NAMED_IN_PAPER: usize = 3;

/// The verdict on a configuration whose workload has SLOs.
struct SloVerdict<'c, 'a> {
    group: &'c Group<'a>,
    /// What it was judged on, as a phrase that can follow "missed an SLO".
    basis: String,
    /// The SLOs that it missed.
    misses: Vec<String>,
}

impl SloVerdict<'_, '_> {
    fn miss_sentence(&self) -> String {
        format!(
            "{}: {} missed an SLO {}: {}.",
            self.group.config().workload,
            self.group.system(),
            self.basis,
            self.misses.join("; ")
        )
    }

    /// Like [`Self::miss_sentence`], for readers who do not know the keys of workload files.
    fn miss_sentence_in_words(&self, context: &Context<'_>) -> String {
        let misses: Vec<String> = self
            .misses
            .iter()
            .map(|text| misses_in_words(text))
            .collect();
        format!(
            "The workload {} missed an SLO {}: {}.",
            workload_and_load(context, self.group),
            self.basis,
            misses.join("; ")
        )
    }
}

/// Judges each configuration as `telegraft bench` does: on its valid trials together, or else on
/// each trial alone.
fn verdicts<'c, 'a>(context: &'c Context<'a>) -> Vec<SloVerdict<'c, 'a>> {
    context
        .groups
        .iter()
        .filter_map(|group| judge(context, group))
        .collect()
}

fn was_judged(run: &Run) -> bool {
    run.rows.iter().any(|row| !row.slo.as_str().is_empty())
}

/// Whether a configuration has an SLO. Without `suite.toml`, only its runs tell.
fn has_slo(context: &Context<'_>, group: &Group<'_>) -> bool {
    let workload = context.workload(group);
    workload.is_some_and(|workload| !workload.slo.is_empty())
        || group.runs.iter().any(|run| was_judged(run))
}

fn judge<'c, 'a>(context: &Context<'_>, group: &'c Group<'a>) -> Option<SloVerdict<'c, 'a>> {
    let valid = group.runs.iter().copied().filter(|run| run.valid());
    let runs: Vec<&Run> = valid.filter(|run| was_judged(run)).collect();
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
    let trials = runs.len();
    let basis = if pooled_misses.is_some() {
        format!("with its {trials} trials pooled")
    } else {
        let has_miss = |run: &&&Run| run.rows.iter().any(|row| row.slo.misses().is_some());
        let missed = runs.iter().filter(has_miss).count();
        format!("in {}", some_of(missed, trials, "trial"))
    };
    Some(SloVerdict {
        group,
        basis,
        misses: pooled_misses.unwrap_or(trial_misses),
    })
}

/// Counts the configurations that missed an SLO. The paper lacks the [`findings`], so there the
/// warning explains the term, and names the misses.
pub(crate) fn warning(context: &Context<'_>, audience: Audience) -> Option<String> {
    let mut missed = verdicts(context);
    // A search looks for the rates that miss its SLO, and judges each probe alone.
    let is_benchmark = |group: &Group<'_>| !context.source(group).is_search();
    missed.retain(|verdict| !verdict.misses.is_empty() && is_benchmark(verdict.group));
    if missed.is_empty() {
        return None;
    }
    let with_slo = context.select(|group| is_benchmark(group) && has_slo(context, group));
    let count = capitalized(&some_of(missed.len(), with_slo.len(), "configuration"));
    Some(match audience {
        Audience::User => format!("{count} with an SLO missed it."),
        Audience::Examiner => {
            let named = missed.iter().take(MAX_NAMED_IN_PAPER);
            let sentences: Vec<String> = named
                .map(|verdict| verdict.miss_sentence_in_words(context))
                .collect();
            let selection = text_if(sentences.len() < missed.len(), ", including these");
            format!(
                "{DEFINITION} {count} with an SLO missed it{selection}. {}",
                sentences.join(" ")
            )
        }
    })
}

/// Returns a sentence for each configuration that missed an SLO, and one for all others.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let (met, missed): (Vec<_>, Vec<_>) = verdicts(context)
        .into_iter()
        .partition(|verdict| verdict.misses.is_empty());
    let sentences = missed.iter().map(SloVerdict::miss_sentence);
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
