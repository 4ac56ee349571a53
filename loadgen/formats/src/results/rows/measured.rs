//! The measured columns of `runs.csv` that [`RunRow`](super::RunRow) has no fields for.
//!
//! [`MeasuredColumn`] is released, so a new column needs a type that can grow. It also needs its place in `column.rs`, the code
//! that sets it, and a line in `docs/files.md`.

use std::collections::BTreeMap;

use strum::{IntoStaticStr, VariantArray};

/// A measured column. Its name is that of the variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum MeasuredColumn {
    /// The most connections of an open loop that were busy at a time.
    ConnectionsUsed,
    /// How many more connections an open loop needed than its fixed number or its upper bound allowed.
    ConnectionsLacking,
    /// The share of the processors' time that other programs took, from 0 to 1.
    MachineOthers,
    /// For how many milliseconds the generator's process was suspended.
    PausedMs,
    /// How often a listen queue of this machine had no place for a new connection.
    ListenOverflows,
    /// The most connections that an open loop could have: its fixed number, or else its upper bound.
    ConnectionsAllowed,
    /// 1 if the run kept completing less than it offered, and otherwise 0. Stress runs lack this column. So do results
    /// of earlier versions, whose rate is `ok` divided by `duration_s`.
    Overloaded,
    /// The fraction by which a replica exceeded its share of a processor.
    CpusExceeded,
}

impl MeasuredColumn {
    pub(super) fn column(self) -> &'static str {
        self.into()
    }

    /// Combines the values of two generators that shared a load.
    fn combine_shards(self, one: f64, other: f64) -> f64 {
        match self {
            MeasuredColumn::ConnectionsUsed
            | MeasuredColumn::ConnectionsLacking
            | MeasuredColumn::ConnectionsAllowed => one + other,
            MeasuredColumn::MachineOthers
            | MeasuredColumn::PausedMs
            | MeasuredColumn::ListenOverflows
            | MeasuredColumn::CpusExceeded
            | MeasuredColumn::Overloaded => one.max(other),
        }
    }
}

/// A run's values for the [`MeasuredColumn`]s. A missing value was not measured.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Measures(BTreeMap<MeasuredColumn, f64>);

impl Measures {
    /// Returns a value.
    pub fn get(&self, measure: MeasuredColumn) -> Option<f64> {
        self.0.get(&measure).copied()
    }

    /// Sets a value, if it was measured.
    pub fn set(&mut self, measure: MeasuredColumn, value: Option<f64>) {
        self.0.extend(value.map(|value| (measure, value)));
    }

    /// Adds the values of another generator of the same load.
    pub fn add_shard(&mut self, other: &Measures) {
        for (&measure, &value) in &other.0 {
            let own = self.get(measure);
            let both = own.map_or(value, |own| measure.combine_shards(own, value));
            self.0.insert(measure, both);
        }
    }

    /// Returns all columns with their values.
    pub fn cells(&self) -> impl Iterator<Item = (&'static str, Option<f64>)> {
        MeasuredColumn::VARIANTS
            .iter()
            .map(|it| (it.column(), self.get(*it)))
    }
}
