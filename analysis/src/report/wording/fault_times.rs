//! The notes on durations that the benchmark's own waits or sampling have changed.

use telegraft_formats::results::PositionRow;
use telegraft_formats::workload::{FaultAction, Listening};

use super::context::Context;
use super::outages::retry_timeout_note;
use super::phrases::some_of;
use super::varied::label_among;
use crate::groups::group::Group;
use crate::input::faults::maintenance::{OLD_JOIN_PAUSES_MS, SHORT_JOIN_S};
use crate::input::run::Run;
use crate::lists::{span, text_if, up_to};
use crate::number::sig3;
use crate::report::document::Text;

/// The most configurations that a note names.
const MAX_NAMED: usize = 6;

/// What a reader must know about a duration.
pub(crate) struct TimingNote {
    /// Stands below a table.
    pub(crate) sentences: String,
    /// Stands in the subtitle of a plot, if the plot would mislead without it.
    pub(crate) phrase: Option<String>,
}

impl From<TimingNote> for Text {
    fn from(note: TimingNote) -> Text {
        Text::plain(note.sentences)
    }
}

/// Names the affected configurations in brackets, unless all are affected.
fn affected_among(affected: &[&Group<'_>], all: &[&Group<'_>]) -> String {
    if affected.len() == all.len() {
        return String::new();
    }
    let mut labels: Vec<_> = affected
        .iter()
        .map(|group| label_among(group, all))
        .collect();
    labels.retain(|label| !label.is_empty());
    text_if(
        !labels.is_empty(),
        format!(" ({})", up_to(MAX_NAMED, labels)),
    )
}

fn having<'g, 'a>(groups: &[&'g Group<'a>], applies: impl Fn(&Run) -> bool) -> Vec<&'g Group<'a>> {
    let mut groups = groups.to_vec();
    groups.retain(|group| group.included_runs.iter().any(|run| applies(run)));
    groups
}

/// Says that outages are too short, if they began only with a write long after the fault.
pub(crate) fn rare_writes(groups: &[&Group<'_>]) -> Option<TimingNote> {
    let affected = having(groups, |run| run.late_outage().is_some());
    let runs = groups.iter().flat_map(|group| &group.included_runs);
    let outages: Vec<_> = runs.clone().filter_map(|run| run.late_outage()).collect();
    let longest_ms = outages.iter().map(|late| late.delay_ms).reduce(f64::max)?;
    let elections = span(outages.iter().map(|late| late.new_leader_ms), sig3)?;
    Some(TimingNote {
        sentences: format!(
            "In {}{}, writes were too rare: the outage began up to {} ms after the fault, so the cluster was \
             unavailable for longer. It had no leader for {elections} ms. A higher rate of sends measures the whole outage.",
            some_of(outages.len(), runs.count(), "trial"),
            affected_among(&affected, groups),
            sig3(longest_ms)
        ),
        phrase: Some("rare writes understate the outage".to_owned()),
    })
}

/// The short form of [`rare_writes`], to follow a sentence. It may be empty.
pub(crate) fn rare_writes_remark(groups: &[&Group<'_>]) -> String {
    let affected = having(groups, |run| run.late_outage().is_some());
    if affected.is_empty() {
        return String::new();
    }
    format!(
        " Writes were too rare{}, so the cluster was unavailable for longer.",
        affected_among(&affected, groups)
    )
}

/// Says that join times are too long, if an earlier version measured them.
pub(crate) fn old_join_pauses(groups: &[&Group<'_>]) -> Option<TimingNote> {
    let affected = having(groups, Run::has_coarse_join_time);
    if affected.is_empty() {
        return None;
    }
    Some(TimingNote {
        sentences: format!(
            "Join times under {SHORT_JOIN_S} s{} include up to {OLD_JOIN_PAUSES_MS} ms of the benchmark's own pauses, \
             because an earlier version of Telegraft measured them.",
            affected_among(&affected, groups)
        ),
        phrase: Some(format!(
            "join times include up to {OLD_JOIN_PAUSES_MS} ms of the benchmark's pauses"
        )),
    })
}

/// The short form of [`old_join_pauses`], to follow the longest join time. It may be empty.
pub(crate) fn old_join_remark(groups: &[&Group<'_>]) -> String {
    let runs = groups.iter().flat_map(|group| &group.included_runs);
    let joins = runs.filter_map(|run| Some((run.join_time()?.seconds, run)));
    let longest = joins.max_by(|a, b| a.0.total_cmp(&b.0));
    text_if(
        longest.is_some_and(|(seconds, run)| seconds < SHORT_JOIN_S && run.has_coarse_join_time()),
        format!(" That includes up to {OLD_JOIN_PAUSES_MS} ms of the benchmark's own pauses."),
    )
}

/// Gives the listeners' timeout, if a fault paused a replica. Other faults end a subscription.
pub(crate) fn listener_timeout(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<TimingNote> {
    let affected = having(groups, |run| {
        let workload = context.data.workload_of(run);
        let mut faults = run.faults.iter();
        workload.is_some_and(|workload| workload.listening.is_some())
            && faults.any(|fault| fault.plan.action == FaultAction::Pause)
    });
    if affected.is_empty() {
        return None;
    }
    let limit_s = Listening::SILENCE_LIMIT.as_secs();
    Some(TimingNote {
        sentences: format!(
            "Listeners wait up to {limit_s} s for a paused replica before they try the next one, and delivery latency includes that wait."
        ),
        phrase: Some(format!(
            "listeners wait up to {limit_s} s for a paused replica"
        )),
    })
}

pub(crate) fn catch_up_resolution() -> TimingNote {
    TimingNote {
        sentences: format!(
            "Catch-up times have a resolution of {} ms.",
            PositionRow::POLL_INTERVAL_MS
        ),
        phrase: None,
    }
}

/// Gives the clients' timeout, if it may explain an outage.
pub(crate) fn client_timeout(groups: &[&Group<'_>]) -> Option<TimingNote> {
    let sentence = groups.iter().find_map(|group| retry_timeout_note(group))?;
    Some(TimingNote {
        sentences: sentence.trim_start().to_owned(),
        phrase: None,
    })
}
