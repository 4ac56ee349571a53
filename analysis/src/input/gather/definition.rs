//! The parts of a run's stored definition that no setting has. If they differ between directories,
//! they become the setting `variant`, so that no other setting is blamed for their effect.

mod variant;

use std::collections::{BTreeMap, BTreeSet};

use telegraft_formats::results::{ArrivalModel, RunVerdict};
use telegraft_formats::settings::Setting;
use telegraft_formats::suite::{DEFAULT_MAX_ERRORS, stored_fields};
use telegraft_formats::workload::{Arrival, Spacing, Workload};

use crate::input::data::{Data, Source};
use crate::input::run::Run;
pub(crate) use variant::{Variant, assign_variants};

/// The keys of a workload that a setting has, or that only name something. ⚠ Every other key
/// counts, including a new one.
const IGNORED_KEYS: [&str; 12] = [
    "description",
    "consistency",
    "targets",
    "transport",
    "faults",
    "message_bytes",
    "arrival.model",
    "arrival.clients",
    "arrival.connections",
    "arrival.rate",
    "arrival.speed",
    "arrival.file",
];

/// The digits of a recording's hash that name it.
const HASH_DIGITS: usize = 8;

/// Something in which two definitions can differ.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Field {
    /// A key of the workload in `suite.toml`.
    Key(String),
    /// The content of a replayed file.
    Recording,
    /// The content of its set-up file.
    SetUp,
    /// Whether its equal times were spread.
    Timestamps,
    WarmUp,
    Duration,
}

impl Field {
    fn name(&self) -> &str {
        match self {
            Field::Key(key) => key,
            Field::Recording => "recording",
            Field::SetUp => "set-up",
            Field::Timestamps => "timestamps",
            Field::WarmUp => "warmup",
            Field::Duration => "duration",
        }
    }

    pub(crate) fn is_trial_length(&self) -> bool {
        matches!(self, Field::WarmUp | Field::Duration)
    }
}

/// How one directory defines a workload, as far as its files say.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Definition {
    values: BTreeMap<Field, String>,
    /// `None` if `suite.toml` cannot be read.
    workload: Option<Workload>,
    is_search: bool,
}

impl Definition {
    pub(crate) fn new(data: &Data, run: &Run) -> Definition {
        let source = &data.sources[run.source];
        let workload = data.workload_of(run);
        let mut values = BTreeMap::new();
        if let Some(workload) = workload {
            values.extend(workload_values(workload, run));
            values.extend(replay_values(workload, source));
        }
        // A search chooses the length of its probes itself.
        if !source.is_search() {
            let mut runs: Vec<&Run> = data.runs_in(run.source).collect();
            runs.retain(|other| workload_and_arrival(other) == workload_and_arrival(run));
            let warmup_s = runs
                .iter()
                .map(|run| run.config().warmup_s)
                .reduce(f64::min);
            values.extend(warmup_s.map(|length| (Field::WarmUp, seconds(length))));
            let duration_s = planned_duration_s(&runs);
            values.extend(duration_s.map(|length| (Field::Duration, seconds(length))));
        }
        Definition {
            values,
            workload: workload.cloned(),
            is_search: source.is_search(),
        }
    }

    pub(crate) fn has_workload(&self) -> bool {
        self.workload.is_some()
    }

    /// Returns `None` if the value is unknown.
    fn value(&self, field: &Field) -> Option<&str> {
        match (self.values.get(field), field) {
            (Some(value), _) => Some(value),
            (None, Field::Key(_)) if self.has_workload() => Some("default"),
            (None, _) => None,
        }
    }

    /// For example `population.users 64`.
    pub(crate) fn describe(&self, field: &Field) -> String {
        format!(
            "{} {}",
            field.name(),
            self.value(field).unwrap_or("unknown")
        )
    }

    /// Returns the fields that are known to differ, and that no setting explains.
    pub(crate) fn differences<'d>(&'d self, other: &'d Definition) -> BTreeSet<&'d Field> {
        let mut fields: BTreeSet<&Field> = self.values.keys().chain(other.values.keys()).collect();
        fields.retain(|field| {
            let values = self.value(field).zip(other.value(field));
            values.is_some_and(|(a, b)| a != b) && !self.is_explained(field, other)
        });
        fields
    }

    /// Whether a difference is a part of one that outputs show anyway: in the message size, in the
    /// rate of a replay, or in the SLO of a search.
    fn is_explained(&self, field: &Field, other: &Definition) -> bool {
        let (Some(a), Some(b)) = (&self.workload, &other.workload) else {
            return false;
        };
        match field {
            Field::Key(key) if key.starts_with("message_bytes.") => {
                a.message_bytes.typical() != b.message_bytes.typical()
            }
            Field::Key(key) if key.starts_with("slo.") => self.is_search || other.is_search,
            Field::Duration => replay_speed(a) != replay_speed(b),
            _ => false,
        }
    }
}

fn workload_values(workload: &Workload, run: &Run) -> impl Iterator<Item = (Field, String)> {
    let mut fields = stored_fields(workload);
    fields.retain(|key, _| !IGNORED_KEYS.contains(&key.as_str()));
    // `--fault` lifts the default limit, so that difference belongs to the fault.
    if workload.faults.is_empty() && workload.max_errors == Some(DEFAULT_MAX_ERRORS) {
        fields.remove("max_errors");
    }
    // A sweep of rates opens a closed loop only after the workload is stored.
    if workload.is_closed() && run.config().arrival == ArrivalModel::Open {
        fields.retain(|key, _| !key.starts_with("arrival."));
        fields.insert("arrival.spacing".to_owned(), Spacing::default().to_string());
    }
    fields
        .into_iter()
        .map(|(key, value)| (Field::Key(key), value))
}

fn replay_speed(workload: &Workload) -> Option<f64> {
    match workload.arrival {
        Arrival::Trace { speed, .. } => Some(speed),
        _ => None,
    }
}

fn replay_values(workload: &Workload, source: &Source) -> Vec<(Field, String)> {
    let Arrival::Trace { file, .. } = &workload.arrival else {
        return Vec::new();
    };
    let short = |hash: &String| hash.chars().take(HASH_DIGITS).collect::<String>();
    let mut recordings = source.recordings.iter();
    let recording = recordings.find(|recording| recording.file == *file);
    let set_up = recording.and_then(|recording| recording.set_up_xxh3.as_ref());
    let timestamps = if source.has_spread_times(&workload.name) {
        "spread"
    } else {
        "exact"
    };
    let mut values = vec![
        (Field::SetUp, set_up.map_or("none".to_owned(), short)),
        (Field::Timestamps, timestamps.to_owned()),
    ];
    values.extend(recording.map(|recording| (Field::Recording, short(&recording.xxh3))));
    values
}

/// Returns `None` if no run was ended by its time limit.
pub(super) fn planned_duration_s(runs: &[&Run]) -> Option<f64> {
    runs.iter()
        .map(|run| run.line())
        .filter(|row| row.verdict != RunVerdict::Interrupted)
        .filter(|row| !Setting::Operations.differs_from_default(row))
        .map(|row| row.duration_s)
        .reduce(f64::max)
}

/// Rounds a length, because measured ones differ in their last digits.
fn seconds(length: f64) -> String {
    format!("{}s", (length * 100.0).round() / 100.0)
}

/// Runs that differ in these are never compared.
fn workload_and_arrival(run: &Run) -> (&str, &str) {
    (&run.config().workload, run.config().arrival.as_str())
}
