//! The kinds of notes: which metrics each is about, and its words.

use telegraft_formats::results::{Percentile, PositionRow};
use telegraft_formats::workload::Listening;

use super::{Note, OutputKind};
use crate::groups::metric::Metric;
use crate::input::faults::LateOutage;
use crate::input::faults::maintenance::{OLD_JOIN_PAUSES_MS, SHORT_JOIN_S};
use crate::input::run::P99;
use crate::lists::{distinct, grouped_by};
use crate::number::{count, sig3};
use crate::prose::{join_non_empty, listed, some_of, span, text_if};

/// CPU steal needs a note from this fraction on: twice the share of the operations above the p99.
pub(crate) const MIN_STEAL: f64 = 0.02;

/// A note counts the affected rows if their names are longer than this.
const MAX_NAMES_CHARS: usize = 80;

/// The kinds, in the order in which outputs print them.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq, strum::VariantArray)]
pub(crate) enum NoteKind {
    OtherMachine,
    OtherDirectory,
    /// An outage begins only with a write, which may come long after the fault.
    RareWrites,
    ClientTimeout,
    CatchUpResolution,
    OldJoinTimes,
    ListenerTimeout,
    /// An outage is mostly the wait for this timeout, and each system has its own default.
    DifferentElectionTimeouts,
    DefaultElectionTimeout,
    /// A search judges single probes, but a row pools those of one rate.
    MixedProbes,
    /// Steal that is too low for a mark still pauses over 1 % of the operations.
    Steal,
    CpuLimit,
    DelayedAcks,
}

/// What the notes need to know about one configuration. `wording/notes.rs` collects it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct RowFacts {
    /// The row's name in the output.
    pub(crate) name: String,
    /// The directory and the name of the configuration's first run.
    pub(crate) id: (usize, String),
    pub(crate) system: String,
    pub(crate) trials: usize,
    pub(crate) machine_and_build: usize,
    /// The index of its pool of trials. A search has none.
    pub(crate) pool: Option<usize>,
    /// Whether a fault or a new replica changed the cluster during the load.
    pub(crate) has_faults: bool,
    pub(crate) late_outages: Vec<LateOutage>,
    /// The clients' timeout, if it may explain an outage.
    pub(crate) client_timeout_ms: Option<u64>,
    pub(crate) has_old_join_time: bool,
    pub(crate) has_paused_subscription: bool,
    pub(crate) loses_leader: bool,
    pub(crate) election_timeout_ms: Option<(u64, u64)>,
    /// Whether the description names the election timeout, because it is not the default.
    pub(crate) has_own_election_timeout: bool,
    /// How many of the trials are probes that missed the SLO, if others met it. Otherwise 0.
    pub(crate) dissenting_probes: usize,
    /// The CPU steal of each trial as a fraction of the CPU time. Empty for a row without a load.
    pub(crate) steal: Vec<f64>,
    pub(crate) has_cpu_limit: bool,
    pub(crate) waits_for_ack: bool,
}

impl NoteKind {
    /// Whether an output with these metrics gets the note. A note goes to every output that shows
    /// its metric, unless it would be false there or repeat the output.
    pub(super) fn concerns(self, metrics: &[Metric], output: OutputKind) -> bool {
        use OutputKind::{
            Answer, Caveats, Comparison, Finding, Plot, SectionPlot, SectionTable, Table, Timeline,
        };
        let has = |metric| metrics.contains(&metric);
        let has_percentile_from = |lowest: Percentile| {
            let mut metrics = metrics.iter();
            metrics.any(|metric| matches!(metric, Metric::Response(at) if *at >= lowest))
        };
        let shows_election = has(Metric::Outage) || has(Metric::ElectionTime) || output == Timeline;
        match self {
            // These three have no metric. A report and a comparison state them once, as warnings.
            Self::OtherMachine => matches!(output, Table | Plot | Timeline | SectionPlot),
            Self::OtherDirectory => matches!(output, Table | Plot | Timeline),
            Self::DelayedAcks => output == Caveats,
            // The tables of faults have the timeouts in their columns or captions.
            Self::ClientTimeout => has(Metric::Outage) && output != SectionTable,
            Self::DifferentElectionTimeouts => shows_election && output != SectionTable,
            Self::DefaultElectionTimeout => {
                shows_election && !matches!(output, SectionTable | Comparison)
            }
            // These plots show single probes, and pool none.
            Self::MixedProbes => {
                has_percentile_from(0.into()) && !matches!(output, Timeline | SectionPlot)
            }
            Self::RareWrites => has(Metric::Outage),
            // A finding gives the resolution itself, if its time is below that.
            Self::CatchUpResolution => has(Metric::CatchUp) && output != Finding,
            Self::OldJoinTimes => has(Metric::JoinTime),
            Self::ListenerTimeout => has(Metric::DeliveryLatency),
            // The table beside an answer has the note, which has no short wording.
            Self::Steal => has_percentile_from(P99.into()) && output != Answer,
            Self::CpuLimit => metrics.iter().any(|metric| match metric {
                Metric::Response(_) | Metric::Mean | Metric::DeliveryLatency => true,
                _ => output == SectionTable && metric.unit() == "ms",
            }),
        }
    }

    /// Returns the note, if the rows need it.
    pub(super) fn note<'r>(self, rows: impl Iterator<Item = &'r RowFacts>) -> Option<Note> {
        // A configuration counts once, however many of its values are shown.
        let repeated = grouped_by(rows, |&row| (&row.id, &row.name, row.steal.len()));
        let all: Vec<&RowFacts> = repeated.iter().map(|same| same[0]).collect();
        let with_faults = having(&all, |row| row.has_faults);
        let (long, short) = match self {
            Self::OtherMachine => other_machine(&all)?,
            Self::OtherDirectory => other_directory(&all)?,
            Self::RareWrites => rare_writes(&with_faults)?,
            Self::ClientTimeout => client_timeout(&all)?,
            Self::CatchUpResolution => {
                let ms = with_faults.first().map(|_| PositionRow::POLL_INTERVAL_MS)?;
                (format!("catch-up times have a resolution of {ms} ms"), None)
            }
            Self::OldJoinTimes => old_join_times(&with_faults)?,
            Self::ListenerTimeout => listener_timeout(&all)?,
            Self::DifferentElectionTimeouts => in_both(different_election_timeouts(&all)?),
            Self::DefaultElectionTimeout => in_both(default_election_timeout(&all)?),
            Self::MixedProbes => mixed_probes(&all)?,
            Self::Steal => steal(&having(&all, |row| !row.steal.is_empty()))?,
            Self::CpuLimit => {
                all.iter().find(|row| row.has_cpu_limit)?;
                in_both("latency under a CPU limit may include the limiter's pauses".to_owned())
            }
            Self::DelayedAcks => delayed_acks(&all)?,
        };
        Some(Note {
            kind: self,
            long,
            short,
        })
    }
}

impl Note {
    /// Returns the phrase for a table that is handed in; `None` if its comments suffice.
    pub(super) fn below_table(&self) -> Option<&str> {
        match self.kind {
            // Such a table has a caveat of its own on machines, and on ratios across directories.
            NoteKind::OtherMachine => None,
            NoteKind::OtherDirectory => self.short.as_deref(),
            NoteKind::ClientTimeout => Some("outages may include the clients' timeout"),
            NoteKind::MixedProbes => Some("some rows pool probes that met and missed the SLO"),
            NoteKind::Steal => Some(STEAL_IN_SHORT),
            _ => self.short.as_deref().or(Some(&self.long)),
        }
    }
}

const STEAL_IN_SHORT: &str = "CPU steal may raise the p99 and above";

/// The long and the short wording of a [`Note`].
type Wordings = (String, Option<String>);

fn in_both(phrase: String) -> Wordings {
    (phrase.clone(), Some(phrase))
}

fn having<'r>(rows: &[&'r RowFacts], applies: impl Fn(&RowFacts) -> bool) -> Vec<&'r RowFacts> {
    rows.iter().copied().filter(|row| applies(row)).collect()
}

/// Names the rows that a note `applies` to, or counts them if names are too long or ambiguous.
/// The text is empty for all rows, and `None` for none.
fn names(rows: &[&RowFacts], applies: impl Fn(&RowFacts) -> bool) -> Option<String> {
    let some = having(rows, &applies);
    some.first()?;
    let are_runs = rows.iter().all(|row| row.trials == 1);
    let noun = if are_runs { "run" } else { "configuration" };
    let mut by_name = grouped_by(rows.iter().copied(), |&row| &row.name);
    by_name.retain(|same| same.iter().any(|row| applies(row)));
    let is_ambiguous = by_name.iter().flatten().any(|row| !applies(row));
    let names = join_non_empty(by_name.iter().map(|same| same[0].name.clone()), "; ");
    Some(if some.len() == rows.len() {
        String::new()
    } else if is_ambiguous || !(1..=MAX_NAMES_CHARS).contains(&names.chars().count()) {
        some_of(some.len(), rows.len(), noun)
    } else {
        names
    })
}

/// Like [`names`], in brackets after a space.
fn affected(rows: &[&RowFacts], applies: impl Fn(&RowFacts) -> bool) -> Option<String> {
    let names = names(rows, applies)?;
    Some(text_if(!names.is_empty(), format!(" (affected: {names})")))
}

fn mixed_probes(rows: &[&RowFacts]) -> Option<Wordings> {
    let mixed = having(rows, |row| row.dissenting_probes > 0);
    mixed.first()?;
    let counts = mixed.iter().map(|row| {
        let name = text_if(!row.name.is_empty(), format!(" ({})", row.name));
        some_of(row.dissenting_probes, row.trials, "valid probe") + &name
    });
    Some((
        format!(
            "{} missed the SLO. A search judges each probe separately, so a pooled percentile may \
             exceed the SLO at a rate that met it",
            listed(counts, "and")
        ),
        Some("some points pool probes that met and missed the SLO".to_owned()),
    ))
}

fn other_machine(rows: &[&RowFacts]) -> Option<Wordings> {
    let first = rows.iter().map(|row| row.machine_and_build).min()?;
    let others = names(rows, |row| row.machine_and_build != first)?;
    Some((
        "the directories differ in machine or build".to_owned(),
        Some(format!("from another machine or build: {others}")),
    ))
}

/// Only a user's program or an external cluster may differ in each directory, so only their plots
/// name the rows.
fn other_directory(rows: &[&RowFacts]) -> Option<Wordings> {
    let with_trials = having(rows, |row| row.pool.is_some());
    let directories = distinct(with_trials.iter().map(|row| row.id.0));
    if directories.len() < 2 || other_machine(rows).is_some() {
        return None;
    }
    let first = rows.iter().filter_map(|row| row.pool).min()?;
    let others = names(rows, |row| row.pool.is_some_and(|pool| pool != first));
    Some((
        "the values come from several directories, so their trials are not paired".to_owned(),
        others.map(|others| format!("from another directory: {others}")),
    ))
}

fn rare_writes(rows: &[&RowFacts]) -> Option<Wordings> {
    let affected = affected(rows, |row| !row.late_outages.is_empty())?;
    let outages = || rows.iter().flat_map(|row| &row.late_outages);
    let trials = rows.iter().map(|row| row.trials).sum();
    let trials = some_of(outages().count(), trials, "trial");
    let delay = sig3(outages().map(|late| late.delay_ms).reduce(f64::max)?);
    let elections = span(outages().map(|late| late.new_leader_ms), sig3)?;
    let long = format!(
        "in {trials}{affected}, writes were too rare: the outage began up to {delay} ms after the fault, so the cluster was \
         unavailable for longer. It had no leader for {elections} ms. A higher rate of sends measures the whole outage"
    );
    let short = format!("rare writes understate the outage{affected}");
    Some((long, Some(short)))
}

fn client_timeout(rows: &[&RowFacts]) -> Option<Wordings> {
    let limits = distinct(rows.iter().filter_map(|row| row.client_timeout_ms));
    let ms = listed(limits.iter().copied().map(count), "or");
    let long = format!(
        "clients wait up to {ms} ms for an unresponsive replica, even after a new leader is elected"
    );
    (!limits.is_empty()).then_some((long, None))
}

fn old_join_times(rows: &[&RowFacts]) -> Option<Wordings> {
    let affected = affected(rows, |row| row.has_old_join_time)?;
    let amount = format!("include up to {OLD_JOIN_PAUSES_MS} ms of the benchmark's");
    let long = format!(
        "join times under {SHORT_JOIN_S} s{affected} {amount} own pauses, because an earlier version of Telegraft measured them"
    );
    Some((long, Some(format!("join times {amount} pauses{affected}"))))
}

fn listener_timeout(rows: &[&RowFacts]) -> Option<Wordings> {
    rows.iter().find(|row| row.has_paused_subscription)?;
    let limit_s = Listening::SILENCE_LIMIT.as_secs();
    let short = format!("listeners wait up to {limit_s} s for a paused replica");
    let long =
        format!("{short} before they try the next one, and delivery latency includes that wait");
    Some((long, Some(short)))
}

/// For example `election timeouts: telegraft 600–1,200 ms, etcd 1,000–1,900 ms`. Returns `None` if
/// one system has the same timeout in all rows, or if the description names every timeout.
fn different_election_timeouts(rows: &[&RowFacts]) -> Option<String> {
    let rows = having(rows, |row| row.has_faults || row.loses_leader);
    let systems = grouped_by(rows.iter().copied(), |&row| &row.system);
    let is_constant = distinct(rows.iter().map(|row| row.election_timeout_ms)).len() <= 1;
    if systems.len() <= 1 && (is_constant || rows.iter().all(|row| row.has_own_election_timeout)) {
        return None;
    }
    let parts = systems.iter().map(|rows| {
        let ranges = distinct(rows.iter().copied().map(election_timeout));
        format!("{} {}", rows[0].system, listed(ranges, "or"))
    });
    let parts = join_non_empty(parts, ", ");
    Some(format!("election timeouts: {parts}"))
}

fn default_election_timeout(rows: &[&RowFacts]) -> Option<String> {
    let row = rows.iter().find(|row| row.loses_leader)?;
    let is_named = row.has_own_election_timeout || different_election_timeouts(rows).is_some();
    let is_needed = row.election_timeout_ms.is_some() && !is_named;
    is_needed.then(|| format!("election timeout {}", election_timeout(row)))
}

fn election_timeout(row: &RowFacts) -> String {
    match row.election_timeout_ms {
        Some((min, max)) => format!("{}–{} ms", count(min), count(max)),
        None => "unknown".to_owned(),
    }
}

fn steal(rows: &[&RowFacts]) -> Option<Wordings> {
    let notable = |row: &RowFacts| row.steal.iter().filter(|one| **one >= MIN_STEAL).count();
    let is_in_most_trials = |row: &RowFacts| notable(row) * 2 > row.steal.len();
    let affected = affected(rows, is_in_most_trials)?;
    let rows = having(rows, is_in_most_trials);
    let amount = steal_amount(rows.iter().flat_map(|row| row.steal.iter().copied()))?;
    let has_quiet_trial = rows.iter().any(|row| notable(row) < row.steal.len());
    let trials = text_if(has_quiet_trial, " in most trials");
    let effect = "pauses by the VM's host may raise the p99 and higher percentiles";
    Some((format!("{amount}{trials}, and {effect}{affected}"), None))
}

/// Gives the range of the fractions from [`MIN_STEAL`] on: `CPU steal was 3 to 7 %`.
pub(crate) fn steal_amount(fractions: impl Iterator<Item = f64>) -> Option<String> {
    let notable = fractions.filter(|fraction| *fraction >= MIN_STEAL);
    let percents = span(notable, |fraction| format!("{:.0}", fraction * 100.0))?;
    Some(format!("CPU steal was {percents} %"))
}

fn delayed_acks(rows: &[&RowFacts]) -> Option<Wordings> {
    let waiting = having(rows, |row| row.waits_for_ack);
    let systems = listed(distinct(waiting.iter().map(|row| &row.system)), "and");
    let long = format!("delayed ACKs with the HTTP server of {systems} may limit these results");
    (!waiting.is_empty()).then_some((long, None))
}
