//! The labelled facts that explain the table of a summary.

use strum::Display;
use telegraft_formats::results::{LatencyUs, SettingValue};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::backlog;
use super::rows::{Row, groups};
use crate::groups::group::{Group, main_op};
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::op::ALL;
use crate::input::run::{P99, Run};
use crate::input::system::has_system_file;
use crate::lists::{distinct, grouped_by, present};
use crate::prose::{capitalized, text_if};
use crate::report::context::Context;
use crate::report::document::{Note, NoteKind, OutputKind, ShortNote, Text};
use crate::report::sections::left_out::Hidden;
use crate::report::sections::results::latency::count_with_late_generator;
use crate::report::sections::results::speed::ratio_to_ceiling;
use crate::report::sections::results::systems::durability_label;
use crate::report::sections::results::{elections, replicas, stress, sweep};
use crate::report::sections::{disturbed, own_program, warnings};
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::{machine, notes, trials};
use crate::stats::MIN_TRIALS;

/// What a fact is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display)]
pub(crate) enum Label {
    Load,
    #[strum(to_string = "CPU limit")]
    CpuLimit,
    #[strum(to_string = "fsync")]
    Fsync,
    Trials,
    Clusters,
    Ceiling,
    Delivery,
    Noise,
    #[strum(to_string = "p99")]
    P99,
    /// Why a row of a search may seem to contradict its result.
    Probes,
    Omitted,
    /// What the tests under faults do not show.
    Gaps,
    /// The texts of `Notes`, `Hints` and `Data` are whole sentences.
    Notes,
    Hints,
    Data,
}

impl Label {
    /// Whether the [`short_form`] of the facts has this one.
    pub(crate) fn has_short_note(self) -> bool {
        use Label::{CpuLimit, Fsync, Load, Notes, P99, Probes, Trials};
        matches!(
            self,
            Load | CpuLimit | Fsync | Trials | P99 | Probes | Notes
        )
    }
}

/// A condition under which the results were measured, or an explanation of the table.
#[derive(Clone, Debug)]
pub(crate) struct Fact {
    pub(crate) label: Label,
    pub(crate) text: String,
}

impl Fact {
    /// Returns the fact for running text: `Load: 64 clients.`
    pub(crate) fn sentence(&self) -> String {
        match self.label {
            Label::Notes | Label::Hints | Label::Data => self.text.clone(),
            label => format!("{label}: {}.", self.text),
        }
    }
}

const CEILING: &str = "throughput of Telegraft's HTTP server without consensus or a log";

const CPU_LIMIT: &str = "latency may include the limiter's pauses";

const DELIVERY: &str =
    "time from a send until a room member receives it; other latencies are per request";

/// Returns the groups of the summary's table, and the keys that it has columns for.
fn groups_and_columns<'c, 'a>(
    context: &'c Context<'a>,
    rows: &[Row],
) -> (Vec<&'c Group<'a>>, Vec<Key>) {
    let mut groups = groups(context);
    let settings = rows.first().into_iter().flat_map(|row| &row.settings);
    let mut columns = vec![
        Key::Workload,
        Key::Of(Setting::System),
        Key::Of(Setting::Replicas),
    ];
    columns.extend(settings.map(|column| Key::Of(column.setting)));
    if context.is_sweep() {
        // A sweep's table has every configuration, and a column for each varied setting.
        groups = sweep::groups(context);
        columns = Key::varying(&groups);
    } else if elections::is_the_subject(context) {
        // The table of elections has a row for each timeout.
        columns.push(Key::Of(Setting::ElectionTimeout));
    }
    (groups, columns)
}

/// Returns what the table prints in place of its [`facts`] if it is handed in.
pub(super) fn short_form(context: &Context<'_>, rows: &[Row]) -> Text {
    let (groups, columns) = groups_and_columns(context, rows);
    let set_up = description(context, &groups, columns).printed();
    let caveats = present([
        observed_fsync(&groups).map(|observed| format!("Fsync {observed}.")),
        generator_delay(&groups).map(|delay| capitalized(&delay) + "."),
        warnings::few_invalid(context).map(|runs| format!("Left out: {runs}.")),
        hidden(context).map(|hidden| format!("Omitted: {}.", hidden.amount())),
        backlog::note(context),
    ]);
    let mut printed = vec![set_up];
    printed.extend(trials::short_note(&groups));
    printed.extend(caveats.into_iter().map(ShortNote::Caveat));
    let notes = value_notes(context);
    for note in notes.iter().map(Note::text) {
        printed.extend_from_slice(note.short_notes().unwrap_or_default());
    }
    let runs: Vec<&Run> = groups.iter().flat_map(|group| group.runs.clone()).collect();
    Text::default()
        .printed_as(printed)
        .then(machine::caveats(context.data, &runs))
}

/// Explains the table, and names the settings that it has no columns for.
pub(crate) fn facts(context: &Context<'_>, rows: &[Row]) -> Vec<Fact> {
    let (groups, columns) = groups_and_columns(context, rows);
    let load = description(context, &groups, columns).for_summary();
    let hidden = hidden(context).map(|hidden| format!("{hidden}; see the full report"));
    let has_delivery = rows.iter().any(|row| row.delivery_p50 != LatencyUs::None);
    let left_out = [warnings::few_invalid(context), hidden];
    let unused = &context.data.unused;
    let hints = own_program::hints(context);
    let reused = own_program::preheat_s(context)
        .map(|seconds| format!("reused within a trial, after a warm-up of {seconds} s; runs with faults or elections used fresh, cold clusters"));
    let notes = value_notes(context);
    let note = |kind| notes.iter().find(|note| note.kind == kind);
    let pauses = note(NoteKind::CpuLimit).map(|_| CPU_LIMIT.to_owned());
    let steal = note(NoteKind::Steal).map(|note| note.long.clone());
    let tail = [generator_delay(&groups), steal];
    let all = [
        (Label::Load, (!load.is_empty()).then_some(load)),
        (Label::CpuLimit, pauses),
        (Label::Fsync, observed_fsync(&groups)),
        (Label::Trials, trials(&groups)),
        (Label::Clusters, reused),
        (Label::Ceiling, ceiling(context, &groups)),
        (Label::Delivery, has_delivery.then(|| DELIVERY.to_owned())),
        (Label::Noise, disturbed::short_noise_note(context)),
        (Label::P99, clauses(tail.into_iter().flatten())),
        (
            Label::Probes,
            note(NoteKind::MixedProbes).map(|note| note.long.clone()),
        ),
        (Label::Omitted, clauses(left_out.into_iter().flatten())),
        (Label::Gaps, clauses(stress::gaps(context))),
        (Label::Notes, backlog::note(context)),
        (Label::Hints, (!hints.is_empty()).then(|| hints.join(" "))),
        (Label::Data, (!unused.is_empty()).then(|| unused.join(" "))),
    ];
    let fact = |(label, text): (Label, Option<String>)| Some(Fact { label, text: text? });
    all.into_iter().filter_map(fact).collect()
}

/// A sweep's table has every configuration.
fn hidden(context: &Context<'_>) -> Option<Hidden> {
    Hidden::find(context).filter(|_| !context.is_sweep())
}

/// Joins the parts of a fact. Returns `None` without any.
fn clauses(parts: impl IntoIterator<Item = String>) -> Option<String> {
    parts.into_iter().reduce(|all, next| all + "; " + &next)
}

/// Describes the experiment, except what the table's `columns` show.
fn description(context: &Context<'_>, groups: &[&Group<'_>], columns: Vec<Key>) -> Description {
    let mut scope = Scope {
        shown: columns,
        ..Scope::default()
    };
    // With several curves, the table of replica costs also has a row with CPU limits.
    if replicas::curves(context).len() > 1 {
        scope.selected.push(Key::Of(Setting::Cpus));
    }
    Description::new(context, groups, &scope)
}

/// For example `before the response? telegraft: yes, mine: no`. Returns `None` without a system
/// file.
fn observed_fsync(groups: &[&Group<'_>]) -> Option<String> {
    let clusters = groups.iter().filter(|group| !group.is_null_system());
    let systems = grouped_by(clusters, |group| &group.config().system);
    let mut parts = Vec::new();
    for same_system in systems {
        let system = &same_system[0].config().system;
        let observed = distinct(same_system.iter().map(|group| durability_label(group)));
        let remark = text_if(observed.len() > 1, " (by configuration)");
        parts.push(format!("{system}: {}{remark}", observed.join(" or ")));
    }
    let has_file = groups.iter().any(|group| has_system_file(group.config()));
    if !has_file {
        return None;
    }
    Some(format!("before the response? {}", parts.join(", ")))
}

/// For example
/// `18 trials of 0.35 s (chat: 3 trials of 2.5 s); ranges are 95 % confidence intervals (CI)`.
fn trials(groups: &[&Group<'_>]) -> Option<String> {
    let has_intervals = groups
        .iter()
        .any(|group| group.included_runs.len() >= MIN_TRIALS);
    // Outages and election times are also shown as min–max ranges.
    let mut runs = groups.iter().flat_map(|group| &group.included_runs);
    let has_other_ranges = runs.any(|run| run.has_faults() || !run.elections.is_empty());
    let intervals = if !has_intervals {
        format!("confidence intervals need {MIN_TRIALS} trials")
    } else if has_other_ranges {
        "CI means 95 % confidence interval".to_owned()
    } else {
        "ranges are 95 % confidence intervals (CI)".to_owned()
    };
    let parts = [trials::in_short(groups)?, intervals];
    clauses(parts.into_iter().chain(stop_reason(groups)))
}

/// Says which limit ended the runs that have an operation limit.
fn stop_reason(groups: &[&Group<'_>]) -> Option<String> {
    let mut by_count = 0;
    let mut by_time = 0;
    let mut qualifier = "";
    for run in groups.iter().flat_map(|group| &group.included_runs) {
        match Setting::Operations.of(run.config()).zip(run.row(ALL)) {
            Some((SettingValue::Number(count), all)) if all.scheduled() < count => by_time += 1,
            Some(_) => by_count += 1,
            None => qualifier = " that had one",
        }
    }
    if by_time > 0 {
        let runs = counted(by_time, "run");
        return Some(format!(
            "{runs} reached the time limit before the operation limit"
        ));
    }
    if by_count == 0 {
        return None;
    }
    Some(format!("the operation limit ended each run{qualifier}"))
}

fn ceiling(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let shares: Vec<_> = groups
        .iter()
        .filter_map(|group| ratio_to_ceiling(group, main_op(group), context))
        .collect();
    let uses_paired_values = shares.iter().any(|share| share.differs_from_rows);
    let paired = text_if(uses_paired_values, "; percentages use paired trials only");
    if shares.is_empty() || context.is_sweep() {
        return None;
    }
    Some(format!("{CEILING}{paired}"))
}

/// Returns the notes on the latencies of the summary's main table.
pub(super) fn value_notes(context: &Context<'_>) -> Vec<Note> {
    let percentiles = context.data.percentiles_or(&[P99]).into_iter();
    let metrics: Vec<Metric> = percentiles.map(Metric::Response).collect();
    let groups = if context.is_sweep() {
        sweep::groups(context)
    } else {
        groups(context)
    };
    notes::shown(&metrics, &groups).notes(OutputKind::SectionTable)
}

fn generator_delay(groups: &[&Group<'_>]) -> Option<String> {
    let rows = match (count_with_late_generator(groups), groups.len()) {
        (0, _) => return None,
        (late, all) if late == all => String::new(),
        (late, all) => format!("in {late} of {all} rows, "),
    };
    Some(format!(
        "{rows}over a quarter of p99 may be load generator delay"
    ))
}
