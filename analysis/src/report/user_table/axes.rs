//! Finds the settings along which configurations can be compared.

use std::collections::HashMap;
use std::iter::zip;

use telegraft_import::{Basis, Column, Meaning, RunTable};

use super::figures::{columns, texts, varied};
use crate::lists::grouped_by;

/// The rows of each configuration that differs from the others only along one axis, in the order of
/// the axis.
pub(super) type Curve<'t> = Vec<&'t Vec<usize>>;

/// A setting with its curves.
pub(super) struct Axis<'t> {
    pub(super) setting: &'t Column,
    /// The settings whose values match this one's, one to one.
    pub(super) confounded: Vec<&'t Column>,
    /// The settings that may change along a curve: this one, the confounded ones, and those that it
    /// determines.
    pub(super) changing: Vec<&'t Column>,
    /// The settings that tell the curves apart.
    pub(super) others: Vec<&'t Column>,
    pub(super) curves: Vec<Curve<'t>>,
    /// The name of its plot's file.
    pub(super) file: String,
}

impl<'t> Axis<'t> {
    /// Returns this setting and the confounded ones, except for the outcomes of requests.
    pub(super) fn settings_besides_outcomes(&self) -> Vec<&'t Column> {
        let mut settings = [&[self.setting][..], &self.confounded].concat();
        settings.retain(|setting| setting.splits_all_outcomes());
        settings
    }
}

/// Whether the values of a setting are numbers. A row without a load is not a point of its curve.
pub(super) fn is_numeric(setting: &Column) -> bool {
    setting.meaning == Meaning::Load || !setting.numbers.contains(&None)
}

/// Whether rows that agree in `one` also agree in `other`.
fn determines(one: &Column, other: &Column) -> bool {
    let mut seen = HashMap::new();
    zip(&one.texts, &other.texts).all(|(key, value)| *seen.entry(key).or_insert(value) == value)
}

/// Returns the axes that have a curve with several points. Without any, returns the first axis, so
/// that each configuration is in a plot.
pub(super) fn axes(table: &RunTable) -> Vec<Axis<'_>> {
    let varied = varied(table);
    let mut axes: Vec<Axis<'_>> = Vec::new();
    for setting in &varied {
        let mut confounded = axes.iter().flat_map(|axis| &axis.confounded);
        let is_confounded = confounded.any(|other| other.name == setting.name);
        if setting.basis != Basis::Dependent && !is_confounded {
            axes.push(axis(table, setting, &varied));
        }
    }
    let has_curve = |axis: &Axis<'_>| axis.curves.iter().any(|curve| curve.len() > 1);
    if axes.iter().any(has_curve) {
        axes.retain(has_curve);
    } else {
        axes.truncate(1);
    }
    axes
}

fn axis<'t>(table: &'t RunTable, setting: &'t Column, varied: &[&'t Column]) -> Axis<'t> {
    let mut confounded = Vec::new();
    let mut changing = vec![setting];
    let mut others = Vec::new();
    for &other in varied.iter().filter(|other| other.name != setting.name) {
        let is_determined = determines(setting, other);
        if is_determined && determines(other, setting) {
            confounded.push(other);
            changing.push(other);
        } else if other.basis == Basis::Dependent || is_determined && setting.has_text() {
            changing.push(other);
        } else {
            // Each system may have been measured at its own numbers of clients, and still has its
            // own curve.
            others.push(other);
        }
    }
    let mut ordered: Vec<_> = table.configurations.iter().collect();
    ordered.retain(|rows| !is_numeric(setting) || setting.numbers[rows[0]].is_some());
    // Text values have the same order in every curve: the order of first appearance.
    let mut ordered = grouped_by(ordered, |rows| &setting.texts[rows[0]]).concat();
    let ranks = setting.ranks();
    ordered.sort_by(|one, other| ranks[one[0]].total_cmp(&ranks[other[0]]));
    let curves = grouped_by(ordered, |rows| texts(&others, rows[0]));
    // Labels are numbered in the order of the file, after the other settings.
    let mut numbered = columns(table, Meaning::is_setting);
    numbered.retain(|column| column.varies() && column.basis != Basis::Dependent);
    numbered.sort_by_key(|column| column.meaning == Meaning::Label);
    let is_on_axis = |column: &&Column| {
        column.name == setting.name || confounded.iter().any(|other| other.name == column.name)
    };
    let file = match setting.meaning {
        Meaning::Label => format!(
            "by-label{}",
            numbered.iter().position(is_on_axis).unwrap_or(0) + 1
        ),
        other => format!("by-{other}"),
    };
    Axis {
        setting,
        confounded,
        changing,
        others,
        curves,
        file,
    }
}
