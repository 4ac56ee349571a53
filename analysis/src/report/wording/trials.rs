//! The number and length of the trials, in words.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, listed, span};
use crate::number::all_digits;
use crate::report::document::Text;

/// The most combinations of trial count and length that a sentence lists separately.
const MOST_EXTENTS: usize = 3;

/// For example `20 trials of 0.35 s`; `None` if no trial counts.
pub(crate) fn extent(groups: &[&Group<'_>]) -> Option<String> {
    let counts = groups.iter().map(|group| group.counted.len() as f64);
    let trials = match span(counts.filter(|count| *count > 0.0), all_digits)?.as_str() {
        "1" => "one trial".to_owned(),
        counts => format!("{counts} trials"),
    };
    let runs = groups.iter().flat_map(|group| &group.counted);
    let seconds = span(runs.map(|run| seconds(run)), all_digits)?;
    Some(format!("{trials} of {seconds} s"))
}

/// Like [`extent`], and tells workloads apart: `20 trials of 0.35 s (write-heavy) and 3 trials of 2.5 s (chat)`.
pub(crate) fn extent_by_workload(groups: &[&Group<'_>]) -> Option<String> {
    let plan = |group: &Group<'_>| Some((group.runs.len(), seconds(group.counted.first()?)));
    let described = |one| {
        let own = groups.iter().copied().filter(|it| plan(it) == Some(one));
        let own: Vec<&Group<'_>> = own.collect();
        let names = distinct(own.iter().map(|group| group.any().workload.as_str()));
        Some((extent(&own)?, names))
    };
    let plans = distinct(groups.iter().filter_map(|group| plan(group)));
    let each: Vec<(String, Vec<&str>)> = plans.into_iter().filter_map(described).collect();
    let names: Vec<&str> = each.iter().flat_map(|(_, names)| names.clone()).collect();
    if !(2..=MOST_EXTENTS).contains(&each.len()) || distinct(&names).len() < names.len() {
        return extent(groups);
    }
    let with_names =
        |(extent, names): &(String, Vec<&str>)| format!("{extent} ({})", names.join(", "));
    Some(listed(
        &each.iter().map(with_names).collect::<Vec<_>>(),
        "and",
    ))
}

/// Returns the length of a trial to the millisecond, because a recording may end at any time.
fn seconds(run: &Run) -> f64 {
    (run.any().duration_s * 1e3).round() / 1e3
}

/// Returns the sentence that ends a caption: ` From 20 trials of 0.35 s.`
pub(crate) fn in_caption(groups: &[&Group<'_>]) -> Text {
    let extent = extent_by_workload(groups);
    Text::plain(extent.map_or(String::new(), |it| format!(" From {it}.")))
}
