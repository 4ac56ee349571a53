//! The number and length of the trials, in words.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, listed, span};
use crate::number::all_digits;
use crate::report::document::Text;

/// The most combinations of trial count and length that a sentence lists separately.
const MOST_EXTENTS: usize = 3;

/// The number of trials of some configurations, and their length in seconds. Each may be a range.
struct Extent {
    trials: String,
    seconds: String,
}

impl Extent {
    /// Returns `None` if no trial counts.
    fn of(groups: &[&Group<'_>]) -> Option<Self> {
        let counts = groups.iter().map(|group| group.valid_runs.len() as f64);
        let runs = groups.iter().flat_map(|group| &group.valid_runs);
        Some(Extent {
            trials: span(counts.filter(|count| *count > 0.0), all_digits)?,
            seconds: span(runs.map(|run| seconds(run)), all_digits)?,
        })
    }

    /// For example `20 trials of 0.35 s`.
    fn text(&self) -> String {
        let plural = if self.trials == "1" { "" } else { "s" };
        format!("{} trial{plural} of {} s", self.trials, self.seconds)
    }
}

/// For example `20 trials of 0.35 s`; `None` if no trial counts.
pub(crate) fn extent(groups: &[&Group<'_>]) -> Option<String> {
    Some(Extent::of(groups)?.text())
}

/// Returns the extents with the names of their workloads. Returns `None` unless workloads differ in them, and have one each.
fn by_workload(groups: &[&Group<'_>]) -> Option<Vec<(Extent, String)>> {
    let plan = |group: &Group<'_>| Some((group.runs.len(), seconds(group.valid_runs.first()?)));
    let described = |one| {
        let own = groups.iter().copied().filter(|it| plan(it) == Some(one));
        let own: Vec<&Group<'_>> = own.collect();
        let names = distinct(own.iter().map(|group| group.config().workload.as_str()));
        Some((Extent::of(&own)?, names))
    };
    let plans = distinct(groups.iter().filter_map(|group| plan(group)));
    let each: Vec<(Extent, Vec<&str>)> = plans.into_iter().filter_map(described).collect();
    let names: Vec<&str> = each.iter().flat_map(|(_, names)| names.clone()).collect();
    let is_clear =
        (2..=MOST_EXTENTS).contains(&each.len()) && distinct(&names).len() == names.len();
    let each = each
        .into_iter()
        .map(|(extent, names)| (extent, names.join(", ")));
    is_clear.then(|| each.collect())
}

/// Like [`extent`], and tells workloads apart: `20 trials of 0.35 s (write-heavy) and 3 trials of 2.5 s (chat)`.
pub(crate) fn extent_by_workload(groups: &[&Group<'_>]) -> Option<String> {
    let Some(each) = by_workload(groups) else {
        return extent(groups);
    };
    let each = each
        .iter()
        .map(|(extent, names)| format!("{} ({names})", extent.text()));
    Some(listed(each, "and"))
}

/// The same after a label: `20 trials of 0.35 s (chat: 3 trials of 2.5 s)`.
pub(crate) fn in_short(groups: &[&Group<'_>]) -> Option<String> {
    let Some(each) = by_workload(groups) else {
        return extent(groups);
    };
    let others = each[1..]
        .iter()
        .map(|(extent, names)| format!("{names}: {}", extent.text()));
    let others = Vec::from_iter(others).join("; ");
    Some(format!("{} ({others})", each[0].0.text()))
}

/// Returns the length of a trial to the millisecond, because a recording may end at any time.
fn seconds(run: &Run) -> f64 {
    (run.config().duration_s * 1e3).round() / 1e3
}

/// Returns the sentence that ends a caption: ` Based on 20 trials of 0.35 s.`
pub(crate) fn in_caption(groups: &[&Group<'_>]) -> Text {
    let extent = extent_by_workload(groups);
    Text::plain(extent.map_or(String::new(), |it| format!(" Based on {it}.")))
}
