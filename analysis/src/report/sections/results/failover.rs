//! The time without successful writes after a fault.

use telegraft_formats::results::{EventKind, EventRow, Measurement, RunRow};
use telegraft_formats::settings::Setting;

use super::faults::BOUNDS_CAPTION;
use super::systems::side_by_side;
use crate::groups::faults::{any_lost_quorum, duration_s, has_unknown_outage, injected};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::op::ALL;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by, present};
use crate::number::{Number, sig3};
use crate::prose::{capitalized, listed, span, text_if};
use crate::report::context::{Context, MAIN_CLUSTER_SIZE, keep_first_directory};
use crate::report::document::{
    Cell, Column, Role, ShortNote, Table, TableId, Text, are_unknown, explanations,
};
use crate::report::sections::finding::{Finding, Qualifiers, after_faults, names};
use crate::report::wording::cells;
use crate::report::wording::labels::label_among;
pub(crate) use crate::report::wording::outages::{
    early_leader_ms, is_lower_bound, outage_ms, unrecovered_trials,
};
use crate::report::wording::outages::{mean_of, trial_outages_ms};
use crate::report::wording::phrases::{self, replicas};

const CAPTION: &str =
    "The longest time after a fault in which clients waited and no write succeeded.";

/// Follows the caption if writes continued in a trial.
const OUTAGES_CAPTION: &str = " *Outages*: the trials in which a failed leader had to be replaced, or in which this time clearly exceeded the gaps before the fault. \
    The other trials count as 0 ms.";

/// Follows the caption if a trial's gap could not be judged.
const UNKNOWN_CAPTION: &str =
    " A trial is left out if no gap was measured before the fault, so that its outage is unknown.";

/// Follows the caption if a workload only reads.
const NO_WRITES_CAPTION: &str = " A workload without writes cannot show an outage.";

/// Follows a gap that could not be judged.
pub(crate) const UNKNOWN_OUTAGE: &str =
    "No gap was measured before the fault, so the outage is unknown.";

/// Follows the caption if a replica returned during the run.
const CATCH_UP_CAPTION: &str = " *Catch-up*: mean time from the end of a fault until its replica has applied what it missed. \
    A trial with several faults counts with its longest such time, and > marks a lower bound.";

/// Each follows the caption if its column has a value.
const COLUMN_CAPTIONS: [(&str, &str); 3] = [
    (
        "unended",
        " In the *unrecovered* trials, the end of the run cut the outage short.",
    ),
    (
        "election_timeout_ms",
        " *Retry timeout*: how long a client waits for a response before it retries. A hung or partitioned leader can \
         block writes that long, even after a new one is elected.",
    ),
    (
        "new_leader_ms",
        " *New leader*: mean time from the fault until a status poll detects a new leader, which may be after \
         writes have resumed. A trial with several faults counts with its longest such time.",
    ),
];

const COLUMNS: [Column; 13] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("failover_ms", "mean", "ms")
        .in_group("outage", "mean")
        .of(Metric::Outage),
    Column::confidence_interval("failover_95_ms", "ms"),
    Column::interval("failover_trials_ms", "min–max", "ms")
        .in_group("outage", "min–max")
        .of(Metric::Outage),
    Column::interval("election_timeout_ms", "election timeout", "ms").with_role(Role::Condition),
    Column::number("attempt_limit_ms", "retry timeout", "ms").with_role(Role::Condition),
    Column::text("trials", "trials"),
    Column::number("unended", "unrecovered", ""),
    Column::number("new_leader_ms", "new leader", "ms"),
    Column::number("gap_before_fault_ms", "gap before fault", "ms"),
    Column::number("outages", "outages", ""),
    Column::number("catch_up_ms", "catch-up", "ms").of(Metric::CatchUp),
];

fn trial_gaps_ms(group: &Group<'_>) -> Vec<f64> {
    group.per_trial(Run::gap_after_faults_ms)
}

/// The number of trials in which the fault stopped the writes.
fn trials_with_outage(group: &Group<'_>) -> usize {
    group
        .per_trial(|run| run.outage().filter(|outage| outage.ms > 0.0))
        .len()
}

/// Whether the fault stopped the writes in any trial.
pub(crate) fn is_outage(group: &Group<'_>) -> bool {
    trials_with_outage(group) > 0
}

/// Returns the shortest and the longest election timeout, in milliseconds.
pub(crate) fn election_timeout_ms(row: &RunRow) -> Option<[Number; 2]> {
    Some([row.election_min_ms?, row.election_max_ms?].map(Number::count))
}

pub(super) fn election_timeout_cell(group: &Group<'_>) -> Cell {
    election_timeout_ms(group.config()).map_or(Cell::Unknown, |[min, max]| Cell::Interval(min, max))
}

/// For example `election timeout 300–600 ms`.
pub(crate) fn election_timeout(row: &RunRow) -> Option<String> {
    let [min_ms, max_ms] = election_timeout_ms(row)?;
    Some(format!("election timeout {min_ms}–{max_ms} ms"))
}

/// The configurations with faults. Those that differ only in the system form a set.
pub(crate) fn with_faults<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    let groups = context.select(|group| group.has(Metric::Outage));
    side_by_side(context, &groups)
}

/// Describes the faults as far as the files name them: `a leader crash`, or `2 follower crashes
/// with a loss of quorum`.
pub(crate) fn faults(group: &Group<'_>) -> String {
    let run = typical_run(group);
    let kinds = same_kinds(run);
    if kinds.is_empty() {
        return "a fault".to_owned();
    }
    let names = kinds.iter().map(|same_kind| {
        fault_name(same_kind[0], same_kind.len()) + &duration_suffix(run, same_kind)
    });
    listed(names, "and") + &text_if(run.lost_quorum(), " with a loss of quorum")
}

/// Like [`faults`], one by one and without anything that was measured.
pub(crate) fn fault_kinds(group: &Group<'_>) -> Vec<String> {
    let kinds = same_kinds(typical_run(group)).into_iter();
    kinds.map(|same| fault_name(same[0], same.len())).collect()
}

/// An interrupted trial may lack the later faults.
fn typical_run<'a>(group: &Group<'a>) -> &'a Run {
    group.included_runs.first().unwrap_or(&group.runs[0])
}

fn same_kinds(run: &Run) -> Vec<Vec<&EventRow>> {
    grouped_by(injected(run), |&row| (row.event.as_str(), &row.detail))
}

/// Several faults may cause several outages, and a trial counts with its longest.
pub(crate) fn has_several_faults(group: &Group<'_>) -> bool {
    group
        .included_runs
        .iter()
        .any(|run| injected(run).count() > 1)
}

/// For example ` of 1.5 s`. It is empty unless all of the faults have a duration.
fn duration_suffix(run: &Run, faults: &[&EventRow]) -> String {
    let durations: Option<Vec<f64>> = faults.iter().map(|fault| duration_s(run, fault)).collect();
    let range = span(durations.unwrap_or_default(), two_digits);
    range.map_or_default(|seconds| format!(" of {seconds} s"))
}

/// Rounds to two significant digits, which hides the jitter of the faults' timers.
fn two_digits(seconds: f64) -> String {
    let rounded: f64 = format!("{seconds:.1e}").parse().unwrap_or(seconds);
    rounded.to_string()
}

fn fault_name(fault: &EventRow, count: usize) -> String {
    let role = &fault.detail;
    match (fault.event.known(), count) {
        (Some(EventKind::Kill), 1) => format!("a {role} crash"),
        (Some(EventKind::Kill), _) => format!("{count} {role} crashes"),
        (Some(EventKind::Replace), 1) => format!("a {role} replacement"),
        (Some(EventKind::Replace), _) => format!("{count} {role} replacements"),
        (_, 1) => format!("a {role} {}", fault.event),
        (_, _) => format!("{count} {role} {}s", fault.event),
    }
}

/// Failover times of the configurations with faults.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = with_faults(context).concat();
    let has_bounds = groups.iter().any(|group| is_lower_bound(group));
    let has_trials_without_outage = groups
        .iter()
        .any(|group| group.has_writes() && trials_with_outage(group) < group.included_runs.len());
    let has_unknown = groups.iter().any(|group| {
        group.has_writes() && trial_outages_ms(group).len() < group.included_runs.len()
    });
    let lacks_writes = groups.iter().any(|group| !group.has_writes());
    let has_catch_ups = groups.iter().any(|group| group.has(Metric::CatchUp));
    let mut table = context.table(TableId::Failover, "", &groups, &COLUMNS);
    for &group in &groups {
        let trial_outages_ms = trial_outages_ms(group);
        let [mean, interval] = cells::measurement(&group.measure(ALL, Metric::Outage));
        let unrecovered = unrecovered_trials(group);
        let [catch_up, _] = cells::measurement(&group.measure(ALL, Metric::CatchUp));
        let retry_timeout_ms = group.config().attempt_limit_ms;
        let values = [
            mean,
            interval,
            cells::range(&trial_outages_ms).only_if(!is_lower_bound(group)),
            election_timeout_cell(group),
            retry_timeout_ms.map_or(Cell::Unknown, Cell::count),
            cells::trials_of(trial_outages_ms.len(), group),
            Cell::count(unrecovered as u64).only_if(unrecovered > 0),
            Cell::number(mean_of(group, Measurement::NewLeaderMs)),
            Cell::number(mean_of(group, Measurement::GapBeforeFaultMs))
                .only_if(has_trials_without_outage),
            Cell::count(trials_with_outage(group) as u64)
                .only_if(has_trials_without_outage && !trial_outages_ms.is_empty()),
            catch_up,
        ];
        table.group_row(group, values);
    }
    let caption = CAPTION.to_owned()
        + &text_if(has_bounds, BOUNDS_CAPTION)
        + &explanations(&COLUMN_CAPTIONS, &COLUMNS, &table.rows)
        + &text_if(has_trials_without_outage, OUTAGES_CAPTION)
        + &text_if(has_unknown, UNKNOWN_CAPTION)
        + &text_if(lacks_writes, NO_WRITES_CAPTION)
        + &text_if(has_catch_ups, CATCH_UP_CAPTION);
    table.prepend_caption(&caption);
    let caveats = present([
        has_trials_without_outage.then_some("Trials without an outage count as 0 ms."),
        has_unknown.then_some("Trials with an unknown outage are left out."),
    ]);
    for caveat in caveats {
        let caveat = ShortNote::Caveat(caveat.to_owned());
        table.caption = table.caption.then(caveat.into());
    }
    // Most columns concern only some faults.
    table
        .without_columns(|column, cells| are_unknown(cells) && !column.key.starts_with("failover_"))
}

/// Names the faults of each workload. The table has their outages.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let sentences = with_faults(context).into_iter().flatten().map(|group| {
        let cluster = phrases::size(group.config().replicas);
        let workload = &group.config().workload;
        format!(
            "On {cluster}, the workload {workload} injects {}.",
            faults(group)
        )
    });
    distinct(sentences).into_iter().map(Text::plain).collect()
}

/// Returns the sets of [`with_faults`] without stress runs, and without configurations that have no
/// writes or no valid trial.
fn measured_sets<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    let mut sets = with_faults(context);
    for set in &mut sets {
        set.retain(|group| {
            !group.is_stress() && group.has_writes() && !trial_gaps_ms(group).is_empty()
        });
    }
    sets.retain(|set| !set.is_empty());
    sets
}

/// Returns the configurations of the answer: several systems with the same faults, or else the
/// cluster of the default size.
pub(crate) fn main_groups<'c, 'a>(context: &'c Context<'a>) -> Option<Vec<&'c Group<'a>>> {
    let sets = first_directory_sets(context).into_iter();
    sets.min_by_key(|set| {
        let lacks_outage = !is_outage(set[0]);
        let is_single_system = set.len() == 1;
        let has_other_size = set[0].config().replicas != MAIN_CLUSTER_SIZE;
        (lacks_outage, is_single_system, has_other_size)
    })
}

/// Returns all configurations that the answer covers.
fn first_directory_sets<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    keep_first_directory(measured_sets(context), |set| set[0].directory())
}

/// Describes a group's faults. Adds its settings if other configurations had the same faults.
pub(crate) fn scenario(context: &Context<'_>, group: &Group<'_>) -> String {
    let mut similar = first_directory_sets(context).concat();
    similar.retain(|other| faults(other) == faults(group));
    faults(group)
        + &text_if(
            similar.len() > 1,
            format!(" ({})", label_among(group, &similar)),
        )
}

/// Says with which cluster sizes the `quoted` configurations lost their quorum. If the results have
/// several schedules of faults, it names those that caused the loss.
pub(crate) fn lost_quorum(context: &Context<'_>, quoted: &[&Group<'_>]) -> Option<String> {
    let all = context.select(|group| group.has(Metric::Outage));
    let has_several_schedules = Setting::Fault.varies(all.iter().map(|group| group.config()));
    let name = |group: &Group<'_>| {
        if has_several_schedules && !group.is_stress() {
            names::fault(context, group)
        } else {
            "the faults".to_owned()
        }
    };
    let lost = quoted.iter().filter(|group| any_lost_quorum(group));
    let mut clauses = Vec::new();
    for same_faults in grouped_by(lost, |group| name(group)) {
        let mut sizes = distinct(same_faults.iter().map(|group| group.config().replicas));
        sizes.sort_unstable();
        clauses.push(format!(
            "with {} replicas, {} caused a loss of quorum",
            listed(sizes, "and"),
            name(same_faults[0])
        ));
    }
    let clauses = capitalized(&clauses.join("; "));
    (!clauses.is_empty()).then(|| clauses + ", and the results include that time.")
}

/// Like [`lost_quorum`], for all configurations that the `main` finding does not quote.
pub(crate) fn lost_quorum_beside(context: &Context<'_>, main: Option<&Finding>) -> Option<String> {
    let quoted = main.map_or_default(|main| main.marks.quoted.groups_in(context));
    let mut others = with_faults(context).concat();
    others.retain(|group| !quoted.contains(group));
    lost_quorum(context, &others)
}

/// Compares the subject with the systems that had the same faults.
pub(crate) fn comparison(context: &Context<'_>) -> Option<String> {
    let subject = first_directory_sets(context.subject_only()).concat();
    let is_subject = |group: &&Group<'_>| {
        subject
            .iter()
            .any(|subject| subject.runs[0].name == group.runs[0].name)
    };
    let mut sets = measured_sets(context);
    sets.retain(|set| set.iter().any(is_subject));
    if !sets.iter().any(|set| set.len() > 1) {
        return None;
    }
    sentences(context, &sets)
}

/// Gives the outage of each configuration with faults.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    sentences(context, &first_directory_sets(context))
}

/// Returns the finding on the faults of the main configuration.
pub(crate) fn main_finding(context: &Context<'_>) -> Option<Finding> {
    let main_faults = faults(main_groups(context)?[0]);
    let mut groups = first_directory_sets(context).concat();
    groups.retain(|group| faults(group) == main_faults);
    outages(context, &groups)
}

/// Gives the outages after each kind of faults, and their spread over the trials.
fn sentences(context: &Context<'_>, sets: &[Vec<&Group<'_>>]) -> Option<String> {
    let mut sentences = Vec::new();
    for groups in grouped_by(sets.concat(), |group| faults(group)) {
        sentences.extend(outages(context, &groups).map(|finding| finding.text()));
        let mut known = groups.clone();
        known.retain(|group| !has_unknown_outage(group));
        sentences.extend(single_trials(&known));
        sentences.extend(known.iter().filter_map(|group| continued(group, &groups)));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Returns the finding on some configurations with the same faults.
fn outages(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<Finding> {
    let label = |group: &Group<'_>| text_if(groups.len() > 1, label_among(group, groups));
    let loads: Vec<_> = groups.iter().map(|group| load(context, group)).collect();
    let mut common = loads[0].clone();
    common.retain(|phrase| loads.iter().all(|load| load.contains(phrase)));
    let mut cluster = distinct(groups.iter().map(|group| cluster(context, group)));
    if cluster.len() > 1 {
        cluster.clear();
    }
    let mut all = [cluster, common.clone()].concat();
    let mut finding = after_faults(context, groups, &[Metric::Outage], &label)?;
    let timeouts = distinct(groups.iter().map(|group| election_timeout(group.config())));
    if let [Some(timeout)] = &timeouts[..] {
        // The sentence names the timeout, so it needs no note on it.
        for row in &mut finding.marks.shown.rows {
            row.has_own_election_timeout = true;
        }
        if !Setting::ElectionTimeout.differs_from_default(groups[0].config()) {
            all.push(timeout.clone());
        }
    }
    finding.qualifiers = Qualifiers::of_part(&all, &common);
    Some(finding)
}

fn cluster(context: &Context<'_>, group: &Group<'_>) -> String {
    let mut events = group.included_runs.iter().flat_map(|run| &run.events);
    let has_grown = events.any(|row| row.event == EventKind::Add);
    text_if(has_grown, "initially ") + &replicas(context, group)
}

fn load(context: &Context<'_>, group: &Group<'_>) -> Vec<String> {
    let mut omitted = context.constant(group, &[Setting::Clients, Setting::Rate]);
    omitted.push(Setting::Fault);
    phrases::load(context, group, &omitted)
}

/// Gives the range behind the means, or the longest stalls if no trial has an outage.
fn single_trials(groups: &[&Group<'_>]) -> Option<String> {
    let systems = distinct(groups.iter().map(|group| &group.config().system));
    // A range over several systems describes none of them.
    let has_range = systems.len() == 1 && !groups.iter().any(|group| is_lower_bound(group));
    if !groups.iter().any(|group| is_outage(group)) {
        let range = span(groups.iter().flat_map(|group| trial_gaps_ms(group)), sig3)?;
        return has_range.then(|| format!("The longest stall was {range} ms per trial."));
    }
    let outages_ms: Vec<f64> = groups
        .iter()
        .flat_map(|group| trial_outages_ms(group))
        .collect();
    if outages_ms.len() <= groups.len() {
        return None;
    }
    let article = if groups.len() > 1 { "Each" } else { "The" };
    let range = format!("; single trials had {} ms", span(outages_ms, sig3)?);
    Some(format!(
        "{article} outage is a mean over trials{}.",
        text_if(has_range, range)
    ))
}

/// Counts the trials without an outage, if other trials of the group had one.
fn continued(group: &Group<'_>, all: &[&Group<'_>]) -> Option<String> {
    let outages = trials_with_outage(group);
    let trials = trial_outages_ms(group).len();
    (1..trials).contains(&outages).then(|| {
        let label = text_if(all.len() > 1, format!(" ({})", label_among(group, all)));
        format!(
            "In {} of {trials} trials{label}, writes continued as before the fault.",
            trials - outages
        )
    })
}

/// Says where outages lasted much longer than their elections. Each group has a name that follows
/// "with", or an empty one.
pub(crate) fn early_leaders<'g>(
    named: impl IntoIterator<Item = (String, &'g Group<'g>)>,
) -> Option<String> {
    let times = named.into_iter().filter_map(|(name, group)| {
        let ms = sig3(early_leader_ms(group)?);
        Some(format!("{ms} ms") + &text_if(!name.is_empty(), format!(" with {name}")))
    });
    let times = listed(times, "and");
    (!times.is_empty()).then(|| format!("A new leader was detected after {times}."))
}
