//! A user's table as the input of `telegraft table` and `telegraft plot`.

use telegraft_formats::results::SettingValue;
use telegraft_formats::run_table::{Basis, Column, Meaning, RunTable};

use super::figures::{Measure, columns, has_percentages, head, measures, other_measures, phrase};
use super::notes;
use crate::lists::{span, text_if};
use crate::number::all_digits;
use crate::report::document::Text;
use crate::report::document::text::one_line;
use crate::report::query::dataset::{
    Annotations, Dataset, Dimension, Level, MetricInfo, MetricKind, Reading, Role, Row, same_name,
};
use crate::report::wording::units::{Unit, Units};
use crate::stats::Estimate;

pub(crate) struct UserDataset<'t> {
    table: &'t RunTable,
    measures: Vec<(MetricInfo, Measure<'t>)>,
}

impl<'t> UserDataset<'t> {
    pub(crate) fn new(table: &'t RunTable) -> Self {
        let outcomes = columns(table, Meaning::is_outcome)
            .into_iter()
            .map(|column| Measure {
                column,
                name: one_line(&column.name),
                stem: format!("outcome_{}", one_line(&column.name)),
                units: Units::only(Unit(
                    if has_percentages(column) { "%" } else { "" },
                    "",
                    1.0,
                )),
            });
        let all = measures(table)
            .into_iter()
            .chain(outcomes)
            .chain(other_measures(table));
        let described = all.map(|measure| {
            let info = MetricInfo {
                name: measure.name.clone(),
                key: measure.units.columns(&measure.stem, "", "95")[0]
                    .key
                    .to_owned(),
                head: measure.name.clone(),
                unit: measure.units.symbol(),
                is_default: true,
                kind: if measure.column.meaning.is_latency() {
                    MetricKind::Latency
                } else if measure.column.meaning != Meaning::Rate
                    && measure
                        .column
                        .numbers
                        .iter()
                        .flatten()
                        .all(|number| number.fract() == 0.0)
                {
                    MetricKind::Count
                } else {
                    MetricKind::Other
                },
                of_runs: None,
            };
            (info, measure)
        });
        UserDataset {
            table,
            measures: described.collect(),
        }
    }

    fn measure(&self, metric: &MetricInfo) -> Option<&Measure<'t>> {
        Some(
            &self
                .measures
                .iter()
                .find(|(info, _)| info.key == metric.key)?
                .1,
        )
    }
}

impl Dataset for UserDataset<'_> {
    fn dimensions(&self) -> Vec<Dimension> {
        let level = |column: &Column, rows: &[usize]| {
            let mut level =
                Level::word(Some(&column.texts[rows[0]]).filter(|text| !text.is_empty())?);
            if let Some(number) = column.numbers[rows[0]] {
                (level.value, level.rank) = (SettingValue::Number(number), number);
                level.phrase = phrase(&[column], rows);
            }
            Some(level)
        };
        let dimension = |column: &Column| Dimension {
            name: one_line(&column.name),
            // The prefix keeps a user's name apart from our keys, and from the formulas of spreadsheets.
            key: text_if(
                matches!(column.meaning, Meaning::Label | Meaning::Load),
                "label_",
            ) + &head(column),
            head: head(column),
            role: match column.meaning {
                _ if column.basis == Basis::Follows => Role::Tiebreak,
                Meaning::Clients | Meaning::Load => Role::Load,
                _ if column.has_text() => Role::Subject,
                _ => Role::Plain,
            },
            setting: None,
            levels: self
                .table
                .configurations
                .iter()
                .map(|rows| level(column, rows))
                .collect(),
        };
        columns(self.table, Meaning::is_setting)
            .into_iter()
            .map(dimension)
            .collect()
    }

    fn row_count(&self) -> usize {
        self.table.configurations.len()
    }

    fn metrics(&self) -> Vec<MetricInfo> {
        self.measures.iter().map(|(info, _)| info.clone()).collect()
    }

    fn metric(&self, name: &str) -> Option<MetricInfo> {
        let mut measures = self.measures.iter();
        let (info, _) = measures.find(|(info, measure)| {
            same_name(&info.name, name) || same_name(&measure.column.name, name)
        })?;
        Some(info.clone())
    }

    fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        Some(Reading {
            estimate: self.measure(metric)?.shown(&self.table.configurations[row]),
            flags: Vec::new(),
        })
    }

    fn ratio(&self, row: Row, baseline: Row, metric: &MetricInfo) -> Option<Estimate> {
        let sample = |row: Row| {
            self.measure(metric)?
                .sample(&self.table.configurations[row])
        };
        Some(
            sample(row)?
                .divided_by(&sample(baseline)?, false)
                .estimate(1.0),
        )
    }

    fn warnings(&self, _rows: &[Row]) -> Vec<String> {
        let warnings = [notes::warnings(self.table), notes::guesses(self.table, &[])].concat();
        warnings.iter().map(Text::terminal).collect()
    }

    fn annotate(&self, rows: &[Row]) -> Annotations {
        let table = self.table;
        let counts = rows.iter().map(|row| match &table.requests {
            Some(requests) => requests.counts[*row] as f64,
            None => table.configurations[*row].len() as f64,
        });
        let noun = if table.requests.is_some() {
            "Requests"
        } else {
            "Trials"
        };
        Annotations {
            caption: Text::plain(format!(
                "{noun} per configuration: {}.",
                span(counts, all_digits).unwrap_or_default()
            )),
            conditions: notes::conditions(table),
            ..Annotations::default()
        }
    }
}
