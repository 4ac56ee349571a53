//! `table --rename`: a user's own names for the values of settings and for headings.

use std::fmt;
use std::str::FromStr;

use telegraft_types::shell_word;

use super::dataset::{
    Annotations, Dimension, DimensionKind, MetricInfo, Row, partition, with_unit,
};
use super::reference::References;
use super::selection::Selection;
use super::table::{self, Arrangement};
use super::{Filter, QueryError, TableFormat, TableLayout};
use crate::lists::grouped_by;
use crate::prose::{join_non_empty, listed, text_if};
use crate::report::document::text::{one_line, replace_names};
use crate::report::document::{Column, Text};
use crate::report::wording::description::OwnName;

/// `OLD=NEW`. Both sides may have `=` too, so only the names in a table tell where `OLD` ends.
#[derive(Clone, Debug)]
pub struct Rename(String);

impl FromStr for Rename {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Rename, Self::Err> {
        let rename = Rename(one_line(text));
        if rename.readings().next().is_none() {
            return Err("write OLD=NEW with a name on both sides, such as 'telegraft=our Raft'");
        }
        Ok(rename)
    }
}

impl fmt::Display for Rename {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "--rename {}", shell_word(&self.0))
    }
}

impl Rename {
    /// Returns each possible pair of an old and a new name, with the longest old name first.
    fn readings(&self) -> impl Iterator<Item = (&str, &str)> {
        let signs = self.0.rmatch_indices('=');
        signs
            .map(|(at, _)| (self.0[..at].trim(), self.0[at + 1..].trim()))
            .filter(|(old, new)| !old.is_empty() && !new.is_empty())
    }

    /// Returns what the old name stands for, and the new name.
    fn resolve(&self, candidates: &[Candidate<'_>]) -> Result<Renamed, QueryError> {
        for (old, new) in self.readings() {
            let fits = candidates
                .iter()
                .filter_map(|one| Some((one.fit(old)?, one)));
            let fits: Vec<(Fit, &Candidate<'_>)> = fits.collect();
            let best = fits.iter().map(|(fit, _)| *fit).min();
            let best = fits.iter().filter(|(fit, _)| Some(*fit) == best);
            match best.map(|(_, one)| *one).collect::<Vec<_>>()[..] {
                [] => {}
                [only] => return Ok(only.renamed(old, new)),
                ref several => {
                    let names = several.iter().map(|one| shell_word(&one.full_name));
                    return Err(QueryError::Conflict(format!(
                        "{self}: the table has {old:?} more than once. In its place, write {}",
                        listed(names, "or")
                    )));
                }
            }
        }
        let (old, _) = self.readings().last().unwrap_or_default();
        let by_kind = grouped_by(candidates, |one| one.kind()).into_iter();
        let names = by_kind.map(|same_kind| {
            let names = same_kind.iter().map(|one| shell_word(&one.shown));
            format!("{}: {}", same_kind[0].kind(), join_non_empty(names, ", "))
        });
        Err(QueryError::Conflict(one_line(&format!(
            "{self}: the table has no value or heading {old:?}. It has {}",
            join_non_empty(names, "; ")
        ))))
    }
}

/// Something that a user can rename.
#[derive(Clone, Debug, PartialEq)]
enum Target {
    /// A value, by the key of its dimension and by its spelling.
    Value { dimension: String, spelled: String },
    /// The heading of a dimension, by its key.
    Setting(String),
    /// The heading of a metric in all its columns, by its key.
    Metric(String),
    /// Any other heading, such as `95 % CI`.
    Heading(String),
}

/// How well a user's old name fits. The best fit comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    InTable,
    InNotesOrOtherSpelling,
    OtherSpellingOfNotes,
}

/// A target with the names that select it.
struct Candidate<'a> {
    target: Target,
    /// The text of its cell or heading, without a unit.
    shown: String,
    unit: &'a str,
    /// A name that fits nothing else: `replicas:3`.
    full_name: String,
    other_names: Vec<String>,
    /// The dimension of a value, and a row that has it.
    value: Option<(&'a Dimension, Row)>,
    is_only_in_notes: bool,
}

impl<'a> Candidate<'a> {
    fn heading(target: Target, header: &str, unit: &'a str, name: &str) -> Self {
        Candidate {
            target,
            shown: header.to_owned(),
            unit,
            full_name: format!("heading:{name}"),
            other_names: vec![name.to_owned()],
            value: None,
            is_only_in_notes: false,
        }
    }

    fn value(dimension: &'a Dimension, row: Row, is_only_in_notes: bool) -> Option<Self> {
        let level = dimension.levels[row].as_ref()?;
        Some(Candidate {
            target: Target::Value {
                dimension: dimension.key.clone(),
                spelled: level.spelled.clone(),
            },
            shown: one_line(&dimension.shown(row)?),
            unit: "",
            full_name: format!("{}:{}", dimension.name, level.spelled),
            other_names: vec![level.phrase.clone(), level.prose.clone()],
            value: Some((dimension, row)),
            is_only_in_notes,
        })
    }

    fn fit(&self, old: &str) -> Option<Fit> {
        let is_as_shown = old == self.shown || old == with_unit(&self.shown, self.unit);
        let is_other_spelling = old == self.full_name
            || self.other_names.iter().any(|name| name == old)
            || (self.value).is_some_and(|(dimension, row)| dimension.matches(row, old));
        if is_as_shown && !self.is_only_in_notes {
            Some(Fit::InTable)
        } else if is_as_shown || (is_other_spelling && !self.is_only_in_notes) {
            Some(Fit::InNotesOrOtherSpelling)
        } else {
            is_other_spelling.then_some(Fit::OtherSpellingOfNotes)
        }
    }

    /// For example `replicas` for a value.
    fn kind(&self) -> &'a str {
        self.value
            .map_or("headings", |(dimension, _)| &dimension.name)
    }

    fn renamed(&self, old: &str, new: &str) -> Renamed {
        let is_identifier = self.value.is_some_and(|(dimension, _)| {
            dimension.kind == DimensionKind::Subject && dimension.result_key().is_some()
                || dimension.name == super::results::DIRECTORY
        });
        Renamed {
            target: self.target.clone(),
            new: new.to_owned(),
            keeps_unit: old != with_unit(&self.shown, self.unit),
            identifier: is_identifier.then(|| self.shown.clone()),
        }
    }
}

/// Returns everything that the table of a selection shows by name.
fn candidates<'a>(
    selection: &mut Selection<'a>,
    layout: &TableLayout,
) -> Result<Vec<Candidate<'a>>, QueryError> {
    let for_readers = TableLayout {
        format: TableFormat::Text,
        ..layout.clone()
    };
    let columns = table::build(&mut selection.clone(), &for_readers)?.columns;
    let arranged = Arrangement::new(selection, layout)?;
    let in_table = [&arranged.rows[..], &arranged.columns].concat();
    let mut all = Vec::new();
    for dimension in [&in_table[..], &dimensions_in_notes(selection, &arranged)].concat() {
        for rows in partition(&selection.rows_with_references(), &[dimension]) {
            all.extend(Candidate::value(
                dimension,
                rows[0],
                !in_table.contains(&dimension),
            ));
        }
    }
    for dimension in in_table {
        let (header, unit) = split_unit(&dimension.header);
        let target = Target::Setting(dimension.key.clone());
        all.push(Candidate::heading(target, header, unit, &dimension.name));
    }
    for metric in &arranged.metrics {
        let target = Target::Metric(metric.key.clone());
        let mut candidate = Candidate::heading(target, &metric.header, metric.unit, &metric.name);
        let is_its_name = |name: &&String| {
            let found = selection.dataset.metric(name);
            found.is_some_and(|found| found.key == metric.key)
        };
        let as_typed = layout.metrics.iter().filter(is_its_name);
        candidate.other_names.extend(as_typed.cloned());
        all.push(candidate);
    }
    for column in columns.iter().filter(|column| !column.is_setting) {
        let is_known = |one: &Candidate<'_>| one.value.is_none() && one.shown == column.header;
        if !all.iter().any(is_known) {
            let target = Target::Heading(column.header.to_string());
            all.push(Candidate::heading(
                target,
                &column.header,
                column.unit,
                &column.header,
            ));
        }
    }
    Ok(all)
}

/// Returns the dimensions whose values only the caption and the notes of a table have.
fn dimensions_in_notes<'a>(
    selection: &Selection<'a>,
    arranged: &Arrangement<'a>,
) -> Vec<&'a Dimension> {
    let in_table = [&arranged.rows[..], &arranged.columns].concat();
    let description = selection.set_up(&arranged.metrics, &in_table).description;
    let is_in_notes = |dimension: &&Dimension| {
        let is_filtered =
            |filter: &Filter| selection.dimension(&filter.setting).ok() == Some(dimension);
        arranged.implied.contains(dimension)
            || selection.filters.iter().any(is_filtered)
            || (selection.references.as_ref()).is_some_and(|base| base.dimension == *dimension)
            || dimension
                .result_key()
                .is_some_and(|key| description.states(key))
    };
    let others = selection
        .dimensions
        .iter()
        .filter(|one| !in_table.contains(one));
    others.filter(is_in_notes).collect()
}

/// Splits `added RTT (ms)` into its name and its unit.
fn split_unit(header: &str) -> (&str, &str) {
    let parts = header
        .strip_suffix(')')
        .and_then(|rest| rest.rsplit_once(" ("));
    parts.unwrap_or((header, ""))
}

/// A target with its new name.
#[derive(Clone)]
struct Renamed {
    target: Target,
    new: String,
    /// A heading keeps its unit, unless the user's old name has that too.
    keeps_unit: bool,
    /// The name of a workload, a system or a directory, which sentences spell as the cells do.
    identifier: Option<String>,
}

/// The new names in one table.
#[derive(Clone, Default)]
pub(super) struct Renames(Vec<Renamed>);

impl Renames {
    pub(super) fn resolve(
        selection: &Selection<'_>,
        layout: &TableLayout,
    ) -> Result<Self, QueryError> {
        let mut renames = Renames::default();
        if layout.renames.is_empty() {
            return Ok(renames);
        }
        let candidates = candidates(&mut selection.clone(), layout)?;
        for rename in &layout.renames {
            let renamed = rename.resolve(&candidates)?;
            if let Some(earlier) = renames.find(&renamed.target) {
                return Err(QueryError::Conflict(format!(
                    "{rename}: an earlier --rename already calls that {:?}",
                    earlier.new
                )));
            }
            renames.0.push(renamed);
        }
        renames.check_distinct(&candidates)?;
        Ok(renames)
    }

    /// Refuses names under which readers could not tell two headings, or two values of a setting,
    /// apart.
    fn check_distinct(&self, candidates: &[Candidate<'_>]) -> Result<(), QueryError> {
        let name = |one: &Candidate<'_>| match self.find(&one.target) {
            Some(renamed) => renamed.new.clone(),
            None => one.shown.clone(),
        };
        let kind = |one: &Candidate<'_>| match one.value {
            Some((dimension, _)) => format!("values of {}", dimension.name),
            None => "headings".to_owned(),
        };
        for same_name in grouped_by(candidates, |one| (kind(one), name(one))) {
            if let [one, other, ..] = same_name[..]
                && same_name.iter().any(|any| self.find(&any.target).is_some())
            {
                return Err(QueryError::Conflict(format!(
                    "--rename gives two {} the name {:?}: {:?} and {:?}. Give each its own name",
                    kind(one),
                    name(one),
                    one.shown,
                    other.shown
                )));
            }
        }
        Ok(())
    }

    fn find(&self, target: &Target) -> Option<&Renamed> {
        self.0.iter().find(|renamed| renamed.target == *target)
    }

    fn value_name(&self, dimension: &Dimension, row: Row) -> Option<&str> {
        let is_of_row = |renamed: &&Renamed| {
            matches!(&renamed.target, Target::Value { dimension: key, spelled }
                if *key == dimension.key && spelled == dimension.spelled(row))
        };
        Some(&self.0.iter().find(is_of_row)?.new)
    }

    /// Returns the dimensions with the new names in all their labels.
    pub(super) fn dimensions(&self, dimensions: &[Dimension]) -> Vec<Dimension> {
        let mut renamed = dimensions.to_vec();
        for (dimension, original) in renamed.iter_mut().zip(dimensions) {
            for (row, level) in dimension.levels.iter_mut().enumerate() {
                if let (Some(level), Some(name)) = (level, self.value_name(original, row)) {
                    level.label = Some(name.to_owned());
                    level.phrase = name.to_owned();
                    level.prose = name.to_owned();
                }
            }
        }
        renamed
    }

    fn of_setting(&self, dimension: &Dimension) -> Option<&Renamed> {
        self.find(&Target::Setting(dimension.key.clone()))
    }

    fn of_metric(&self, metric: &MetricInfo) -> Option<&Renamed> {
        self.find(&Target::Metric(metric.key.clone()))
    }

    pub(super) fn setting_name<'n>(&'n self, dimension: &'n Dimension) -> &'n str {
        self.of_setting(dimension)
            .map_or(&dimension.name, |renamed| &renamed.new)
    }

    pub(super) fn setting_header(&self, dimension: &Dimension) -> String {
        let Some(renamed) = self.of_setting(dimension) else {
            return dimension.header.clone();
        };
        let (_, unit) = split_unit(&dimension.header);
        with_unit(&renamed.new, &text_if(renamed.keeps_unit, unit))
    }

    pub(super) fn metric_name<'n>(&'n self, metric: &'n MetricInfo) -> &'n str {
        self.of_metric(metric)
            .map_or(&metric.name, |renamed| &renamed.new)
    }

    pub(super) fn metric_header<'n>(&'n self, metric: &'n MetricInfo) -> &'n str {
        self.of_metric(metric)
            .map_or(&metric.header, |renamed| &renamed.new)
    }

    pub(super) fn metric_unit(&self, metric: &MetricInfo) -> &'static str {
        match self.of_metric(metric) {
            Some(renamed) if !renamed.keeps_unit => "",
            _ => metric.unit,
        }
    }

    /// Renames the headings that belong to no single setting or metric.
    pub(super) fn rename_columns(&self, columns: &mut [Column]) {
        for column in columns.iter_mut().filter(|column| !column.is_setting) {
            if let Some(renamed) = self.find(&Target::Heading(column.header.to_string())) {
                let old = std::mem::replace(&mut column.header, renamed.new.clone().into());
                // A new name for the whole heading leaves nothing to share.
                column.group.take_if(|group| group.member != old);
                if let Some(group) = &mut column.group {
                    group.member = column.header.clone();
                }
                column.has_numeric_header = false;
                if !renamed.keeps_unit {
                    column.unit = "";
                }
            }
        }
    }

    /// Renames the workloads, systems and directories in the sentences that a dataset words itself,
    /// such as `3 trials of 2 s (chat)`.
    pub(super) fn reword(&self, annotations: &mut Annotations) {
        let reword = |text: &mut Text| *text = text.clone().reworded(|text| self.in_prose(text));
        reword(&mut annotations.trials);
        annotations.notes.iter_mut().for_each(reword);
        annotations.conditions = self.in_prose(&annotations.conditions);
    }

    pub(super) fn in_prose(&self, text: &str) -> String {
        let identifiers = self.0.iter();
        let names = identifiers.filter_map(|one| Some((one.identifier.as_deref()?, &*one.new)));
        replace_names(text, &names.collect::<Vec<_>>())
    }
}

impl<'a> Selection<'a> {
    /// `dimensions` are the selection's own, from [`Renames::dimensions`].
    pub(super) fn with_renames(self, renames: Renames, dimensions: &'a [Dimension]) -> Self {
        let references = self.references.map(|references| References {
            dimension: (dimensions.iter().find(|one| *one == references.dimension))
                .expect("renaming keeps all dimensions"),
            ..references
        });
        Selection {
            dimensions,
            references,
            renames,
            ..self
        }
    }

    /// Returns the new names that the description needs.
    pub(super) fn own_names(&self) -> Vec<OwnName> {
        let own_name = |renamed: &Renamed| {
            let Target::Value { dimension, spelled } = &renamed.target else {
                return None;
            };
            let dimension = self.dimensions.iter().find(|one| one.key == *dimension)?;
            let mut levels = dimension.levels.iter().flatten();
            Some(OwnName {
                key: dimension.result_key()?,
                value: levels
                    .find(|level| level.spelled == *spelled)?
                    .value
                    .clone(),
                name: renamed.new.clone(),
            })
        };
        self.renames.0.iter().filter_map(own_name).collect()
    }

    /// Returns a filter as it was typed, unless its setting or one of its values has a new name.
    pub(super) fn renamed_filter(&self, filter: &Filter) -> Filter {
        let mut renamed = filter.clone();
        let Ok(dimension) = self.dimension(&filter.setting) else {
            return renamed;
        };
        if let Some(heading) = self.renames.of_setting(dimension) {
            renamed.setting.clone_from(&heading.new);
        }
        let name = |row: Row| self.renames.value_name(dimension, row);
        if self.rows.iter().any(|row| name(*row).is_some()) {
            let rows = partition(&self.rows, &[dimension])
                .into_iter()
                .map(|same| same[0]);
            let values: Vec<&str> = rows
                .map(|row| name(row).unwrap_or(dimension.spelled(row)))
                .collect();
            renamed.values = values.join(",");
        }
        renamed
    }
}
