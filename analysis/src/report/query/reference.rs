//! The ratios of `--relative-to`.
//!
//! This file only finds each row's reference. The dataset says whether the two are comparable.

use telegraft_formats::settings::Setting;

use super::dataset::{Dimension, DimensionKind, Flag, MetricInfo, Reading, Row};
use super::selection::Selection;
use crate::lists::{distinct, grouped_by};
use crate::prose::listed;
use crate::report::document::Text;

/// The dimension of `--relative-to`, and the rows that have its value.
#[derive(Clone)]
pub(super) struct References<'a> {
    pub(super) dimension: &'a Dimension,
    pub(super) rows: Vec<Row>,
}

/// How far a candidate reference is from a row. The fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Distance {
    differing_dimensions: usize,
    is_filtered_out: bool,
    non_default_settings: usize,
}

impl Selection<'_> {
    /// Names the value of `--relative-to`.
    pub(super) fn reference_label(&self) -> Option<String> {
        let References { dimension, rows } = self.references.as_ref()?;
        let level = dimension.levels[rows[0]].as_ref();
        Some(level.map_or_default(|level| level.prose.clone()))
    }

    /// Names the settings that keep rows from having a reference.
    pub(super) fn missing_reference_note(&self) -> Option<Text> {
        let References { dimension, rows } = self.references.as_ref()?;
        let mut names = Vec::new();
        for &row in &self.rows {
            // A row without the setting, such as `null` without replicas, has no baseline to miss.
            if dimension.value(row).is_none() {
                continue;
            }
            let confounders = rows
                .iter()
                .map(|other| self.confounders(row, *other, dimension));
            names.extend(confounders.min_by_key(Vec::len)?);
        }
        if names.is_empty() {
            return None;
        }
        Some(Text::plain(format!(
            "A ratio needs a baseline that differs only in {}. Rows without a ratio also differ in {}.",
            self.renames.setting_name(dimension),
            listed(distinct(names), "or")
        )))
    }

    /// Returns the closest counterpart of a row, unless several are equally close.
    pub(super) fn reference(&self, row: Row) -> Option<Row> {
        let References { dimension, rows } = self.references.as_ref()?;
        let mut candidates = rows.clone();
        candidates.retain(|other| self.confounders(row, *other, dimension).is_empty());
        let by_distance = grouped_by(candidates, |other| self.distance(row, *other));
        let closest = by_distance
            .into_iter()
            .min_by_key(|rows| self.distance(row, rows[0]))?;
        match closest[..] {
            [only] => Some(only),
            _ => None,
        }
    }

    fn differences(&self, row: Row, other: Row) -> impl Iterator<Item = &Dimension> {
        self.dimensions
            .iter()
            .filter(move |dimension| dimension.spelled(row) != dimension.spelled(other))
    }

    /// Names the dimensions besides `changed` in which two rows differ. Two systems may differ in
    /// settings that one of them lacks.
    fn confounders(&self, row: Row, other: Row, changed: &Dimension) -> Vec<&str> {
        // Another workload or directory is expected to bring its own definition.
        let is_by_definition = changed.setting.is_none() && changed.kind != DimensionKind::Plain;
        let may_differ = |dimension: &Dimension| {
            let is_in_both = dimension.value(row).is_some() && dimension.value(other).is_some();
            let is_lacking = !is_in_both && dimension.kind != DimensionKind::Load;
            dimension == changed
                || dimension.kind == DimensionKind::Tiebreak
                || is_by_definition && dimension.kind == DimensionKind::OfWorkload
                || changed.is_system() && is_lacking
                || dimension.setting == Some(Setting::Variant)
                    && self.has_other_trial_length(row, other)
        };
        self.differences(row, other)
            .filter(|dimension| !may_differ(dimension))
            .map(|dimension| self.renames.setting_name(dimension))
            .collect()
    }

    /// The closest row is in the same directory, is selected too, and has the default settings.
    fn distance(&self, row: Row, other: Row) -> Distance {
        let non_default = self
            .differences(row, other)
            .flat_map(|dimension| &dimension.levels[other])
            .filter(|level| !level.is_default);
        Distance {
            differing_dimensions: self.differences(row, other).count(),
            is_filtered_out: !self.rows.contains(&other),
            non_default_settings: non_default.count(),
        }
    }

    /// Like [`Selection::read`], divided by the reference. Returns `None` without `--relative-to`.
    pub(super) fn ratio(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        let changed = self.references.as_ref()?.dimension;
        let reading = self
            .read(row, metric)
            .filter(|reading| !reading.is_lacking())?;
        let mut flags = reading.flags;
        let mut estimate = None;
        if let Some(reference) = self.reference(row)
            && let Some(divisor) = self.read(reference, metric)
            && !divisor.flags.contains(&Flag::LowerBound)
            && let Some(mut ratio) = self.dataset.ratio(row, reference, metric)
        {
            for flag in divisor.flags {
                match flag {
                    Flag::Distorted(distortion) if !flags.contains(&flag) => {
                        flags.push(Flag::DistortedReference(distortion));
                    }
                    Flag::InvalidRuns if row != reference => flags.push(Flag::InvalidReferenceRuns),
                    _ => flags.push(flag),
                }
            }
            if !self.dataset.are_comparable(row, reference, changed) {
                flags.push(Flag::NotComparable);
            }
            if self.without_intervals || row == reference || flags.contains(&Flag::LowerBound) {
                ratio.interval = None;
            }
            estimate = Some(ratio);
        } else {
            flags.push(Flag::NoRatio);
        }
        Some(Reading {
            estimate,
            flags: distinct(flags),
        })
    }

    /// Returns the ratio if there is `--relative-to`, and else the value.
    pub(super) fn ratio_or_value(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        self.ratio(row, metric).or_else(|| self.read(row, metric))
    }
}
