//! The number and length of the trials, in words.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, listed, span};
use crate::number::all_digits;
use crate::report::document::Text;

/// The most combinations of trial count and length that a sentence lists separately.
const MAX_EXTENTS: usize = 3;

/// The number of trials of some configurations, and their length in seconds. Each may be a range.
struct Extent {
    trials: String,
    seconds: String,
    is_single_trial: bool,
}

impl Extent {
    /// Returns `None` if no trial is valid.
    fn from_groups(groups: &[&Group<'_>]) -> Option<Self> {
        let counts = groups.iter().map(|group| group.valid_runs.len() as f64);
        let runs = groups.iter().flat_map(|group| &group.valid_runs);
        Some(Extent {
            is_single_trial: groups.iter().all(|group| group.valid_runs.len() <= 1),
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
pub(crate) fn extent(groups: &[&Group<'_>]) -> Option<String> {
    Some(Extent::from_groups(groups)?.text())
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
        seconds: seconds(group.valid_runs.first()?),
    })
}

/// Returns each extent with the names of its workloads. Returns `None` if there is only one extent,
/// if there are too many to list, or if a workload has several.
fn by_workload(groups: &[&Group<'_>]) -> Option<Vec<(Extent, String)>> {
    let mut extents = Vec::new();
    let mut all_names: Vec<&str> = Vec::new();
    for shared_plan in distinct(groups.iter().filter_map(|group| plan(group))) {
        let mut same_plan = groups.to_vec();
        same_plan.retain(|group| plan(group) == Some(shared_plan));
        if let Some(extent) = Extent::from_groups(&same_plan) {
            let names = distinct(
                same_plan
                    .iter()
                    .map(|group| group.config().workload.as_str()),
            );
            extents.push((extent, names.join(", ")));
            all_names.extend(names);
        }
    }
    let has_one_extent_per_workload = distinct(&all_names).len() == all_names.len();
    (has_one_extent_per_workload && (2..=MAX_EXTENTS).contains(&extents.len())).then_some(extents)
}

/// Like [`extent`], and tells workloads apart:
/// `20 trials of 0.35 s (write-heavy) and 3 trials of 2.5 s (chat)`.
pub(crate) fn extent_by_workload(groups: &[&Group<'_>]) -> Option<String> {
    let Some(extents) = by_workload(groups) else {
        return extent(groups);
    };
    let extents = extents
        .iter()
        .map(|(extent, names)| format!("{} ({names})", extent.text()));
    Some(listed(extents, "and"))
}

/// Like [`extent_by_workload`], but shorter: `20 trials of 0.35 s (chat: 3 trials of 2.5 s)`.
pub(crate) fn in_short(groups: &[&Group<'_>]) -> Option<String> {
    let Some(extents) = by_workload(groups) else {
        return extent(groups);
    };
    let others = extents[1..]
        .iter()
        .map(|(extent, names)| format!("{names}: {}", extent.text()));
    let others = others.collect::<Vec<_>>().join("; ");
    let (first, _) = &extents[0];
    Some(format!("{} ({others})", first.text()))
}

/// Returns the length of a trial to the millisecond, because a recording may end at any time.
fn seconds(run: &Run) -> f64 {
    (run.config().duration_s * 1e3).round() / 1e3
}

/// Returns the sentence that ends a caption: ` Based on 20 trials of 0.35 s.`
pub(crate) fn in_caption(groups: &[&Group<'_>]) -> Text {
    let extent = extent_by_workload(groups);
    Text::plain(extent.map_or(String::new(), |extent| format!(" Based on {extent}.")))
}
