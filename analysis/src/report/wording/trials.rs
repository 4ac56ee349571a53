//! The number and length of the trials, in words.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, listed, span};
use crate::number::all_digits;
use crate::report::document::Text;

/// The most combinations of trial count and length that a sentence lists separately.
const MAX_LISTED_PLANS: usize = 3;

/// The number of trials of some configurations, and their length in seconds. Each may be a range.
struct CountAndLength {
    trials: String,
    seconds: String,
    is_single_trial: bool,
}

impl CountAndLength {
    /// Returns `None` if no trial is valid.
    fn from_groups(groups: &[&Group<'_>]) -> Option<Self> {
        let counts = groups.iter().map(|group| group.included_runs.len() as f64);
        let runs = groups.iter().flat_map(|group| &group.included_runs);
        Some(CountAndLength {
            is_single_trial: groups.iter().all(|group| group.included_runs.len() <= 1),
            trials: span(counts.filter(|count| *count > 0.0), all_digits)?,
            seconds: span(runs.map(|run| seconds(run)), all_digits)?,
        })
    }

    /// For example `20 trials of 0.35 s`.
    fn text(&self) -> String {
        let plural = if self.is_single_trial { "" } else { "s" };
        format!("{} trial{plural} of {} s", self.trials, self.seconds)
    }
}

/// For example `20 trials of 0.35 s`; `None` if no trial is valid.
pub(crate) fn count_and_length(groups: &[&Group<'_>]) -> Option<String> {
    Some(CountAndLength::from_groups(groups)?.text())
}

/// The trials that a configuration was given, valid or not.
#[derive(Clone, Copy, PartialEq)]
struct Plan {
    trials: usize,
    seconds: f64,
}

fn plan(group: &Group<'_>) -> Option<Plan> {
    Some(Plan {
        trials: group.runs.len(),
        seconds: seconds(group.included_runs.first()?),
    })
}

/// Returns the trials of each [`Plan`] with the names of its workloads. Returns `None` if there is
/// only one plan, if there are too many to list, or if a workload has several.
fn by_workload(groups: &[&Group<'_>]) -> Option<Vec<(CountAndLength, String)>> {
    let mut per_plan = Vec::new();
    let mut all_names: Vec<&str> = Vec::new();
    for shared_plan in distinct(groups.iter().filter_map(|group| plan(group))) {
        let mut same_plan = groups.to_vec();
        same_plan.retain(|group| plan(group) == Some(shared_plan));
        if let Some(extent) = CountAndLength::from_groups(&same_plan) {
            let names = distinct(
                same_plan
                    .iter()
                    .map(|group| group.config().workload.as_str()),
            );
            per_plan.push((extent, names.join(", ")));
            all_names.extend(names);
        }
    }
    let has_one_plan_per_workload = distinct(&all_names).len() == all_names.len();
    if !has_one_plan_per_workload || !(2..=MAX_LISTED_PLANS).contains(&per_plan.len()) {
        return None;
    }
    Some(per_plan)
}

/// Like [`count_and_length`], and tells workloads apart:
/// `20 trials of 0.35 s (write-heavy) and 3 trials of 2.5 s (chat)`.
pub(crate) fn count_and_length_by_workload(groups: &[&Group<'_>]) -> Option<String> {
    let Some(per_plan) = by_workload(groups) else {
        return count_and_length(groups);
    };
    let per_plan = per_plan
        .iter()
        .map(|(extent, names)| format!("{} ({names})", extent.text()));
    Some(listed(per_plan, "and"))
}

/// Like [`count_and_length_by_workload`], but shorter: `20 trials of 0.35 s (chat: 3 trials of 2.5 s)`.
pub(crate) fn in_short(groups: &[&Group<'_>]) -> Option<String> {
    let Some(per_plan) = by_workload(groups) else {
        return count_and_length(groups);
    };
    let others = per_plan[1..]
        .iter()
        .map(|(extent, names)| format!("{names}: {}", extent.text()));
    let others = others.collect::<Vec<_>>().join("; ");
    let (first, _) = &per_plan[0];
    Some(format!("{} ({others})", first.text()))
}

/// Returns the length of a trial to the millisecond, because a recording may end at any time.
fn seconds(run: &Run) -> f64 {
    (run.config().duration_s * 1e3).round() / 1e3
}

/// Returns the sentence that ends a caption: ` Based on 20 trials of 0.35 s.`
pub(crate) fn in_caption(groups: &[&Group<'_>]) -> Text {
    let extent = count_and_length_by_workload(groups);
    Text::plain(extent.map_or(String::new(), |extent| format!(" Based on {extent}.")))
}
