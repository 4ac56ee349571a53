//! Gives each run the setting `variant`, and decides which variants are still compared.
//!
//! Another workload prevents a ratio. Another warm-up or duration only gets a warning, because
//! users add results on a later day, and pilot runs may lengthen a job.

use std::collections::BTreeSet;

use telegraft_formats::results::NOTHING;
use telegraft_formats::settings::Setting;

use super::{Definition, Field, workload_and_arrival};
use crate::input::data::Data;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::prose::join_non_empty;

const SEPARATOR: &str = " + ";

/// The parts of a run's variant. Each names only the fields that vary.
#[derive(Clone, Debug, Default)]
pub(crate) struct Variant {
    workload: String,
    /// The warm-up and the duration.
    trial_length: String,
    duration: String,
    /// All trial lengths with which the run's configuration was measured.
    measured_lengths: Vec<String>,
}

impl Variant {
    fn new(definition: &Definition, varying: &BTreeSet<&Field>) -> Variant {
        let describe = |is_wanted: fn(&Field) -> bool| {
            let fields = varying.iter().filter(|field| is_wanted(field));
            join_non_empty(fields.map(|field| definition.describe(field)), SEPARATOR)
        };
        Variant {
            workload: describe(|field| !field.is_trial_length()),
            trial_length: describe(Field::is_trial_length),
            duration: describe(|field| *field == Field::Duration),
            measured_lengths: Vec::new(),
        }
    }

    fn name(&self) -> String {
        match join_non_empty(
            [self.workload.clone(), self.trial_length.clone()],
            SEPARATOR,
        ) {
            name if name.is_empty() => NOTHING.to_owned(),
            name => name,
        }
    }
}

/// Gives each benchmark run its variant, if its workload has several definitions.
pub(crate) fn assign_variants(data: &mut Data) {
    let benchmarks = (0..data.runs.len()).filter(|at| !data.runs[*at].is_stress());
    for indexes in grouped_by(benchmarks, |at| workload_and_arrival(&data.runs[*at])) {
        let directories = grouped_by(indexes.iter().copied(), |at| data.runs[*at].source);
        let definitions: Vec<Definition> = directories
            .iter()
            .map(|indexes| Definition::new(data, &data.runs[indexes[0]]))
            .collect();
        let varying = varying_fields(&definitions);
        for (indexes, definition) in directories.iter().zip(&definitions) {
            let variant = Variant::new(definition, &varying);
            for &at in indexes {
                data.runs[at].set_derived(Setting::Variant, &variant.name());
                data.runs[at].variant = variant.clone();
            }
        }
        if varying.iter().any(|field| field.is_trial_length()) {
            assign_measured_lengths(&mut data.runs, indexes);
        }
    }
}

fn varying_fields(definitions: &[Definition]) -> BTreeSet<&Field> {
    let definitions = distinct(definitions);
    let mut fields = BTreeSet::new();
    for (at, one) in definitions.iter().enumerate() {
        for other in &definitions[..at] {
            fields.extend(one.differences(other));
        }
    }
    fields
}

/// The runs at the `indexes` have one workload.
fn assign_measured_lengths(runs: &mut [Run], indexes: Vec<usize>) {
    let configurations = grouped_by(indexes, |at| {
        let run = &runs[*at];
        let settings: Vec<String> = Setting::ALL
            .into_iter()
            .filter(|setting| *setting != Setting::Variant)
            .map(|setting| setting.text(run.config()))
            .collect();
        (run.pool(), run.variant.workload.clone(), settings)
    });
    for indexes in configurations {
        let lengths = distinct(
            indexes
                .iter()
                .map(|at| runs[*at].variant.trial_length.clone()),
        );
        for at in indexes {
            runs[at].variant.measured_lengths.clone_from(&lengths);
        }
    }
}

impl Run {
    /// Whether the variants of two runs differ, but only in the warm-up or the duration. With
    /// faults, the durations must agree, because they decide how much an outage weighs.
    pub(crate) fn has_other_trial_length(&self, other: &Run) -> bool {
        let has_faults = |run: &Run| Setting::Fault.differs_from_default(run.config());
        self.variant.trial_length != other.variant.trial_length
            && self.variant.workload == other.variant.workload
            && workload_and_arrival(self) == workload_and_arrival(other)
            && (self.variant.duration == other.variant.duration
                || !has_faults(self) && !has_faults(other))
    }

    /// Whether the variants of two runs have different durations.
    pub(crate) fn has_other_duration(&self, other: &Run) -> bool {
        self.variant.duration != other.variant.duration
    }

    /// Whether a report compares two runs despite their trial lengths. It does so only if the
    /// results do not have the same comparison with equal lengths.
    pub(crate) fn is_compared_across_lengths(&self, other: &Run) -> bool {
        self.has_other_trial_length(other)
            && self.lacks_length_of(other)
            && other.lacks_length_of(self)
    }

    /// Removes the warm-up and the duration from the run's variant.
    pub(crate) fn forget_trial_length(&mut self) {
        if !self.variant.trial_length.is_empty() {
            self.variant.trial_length.clear();
            self.set_derived(Setting::Variant, &self.variant.name());
        }
    }

    /// Names the warm-up and the duration, as far as they vary.
    pub(crate) fn trial_length(&self) -> &str {
        &self.variant.trial_length
    }

    /// Whether this run's configuration was never measured with the other's trial length.
    pub(crate) fn lacks_length_of(&self, other: &Run) -> bool {
        let lengths = &self.variant.measured_lengths;
        !lengths.contains(&other.variant.trial_length)
    }
}
