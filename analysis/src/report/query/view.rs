//! Tables and plots for a report, each with the command that shows the same values.

use std::collections::HashSet;
use std::rc::Rc;

use super::dataset::{Dataset, Dimension, DimensionKind, Row, as_argument};
use super::plot::sweep::Plotter;
use super::selection::Selection;
use super::{Filter, PlotLayout, Query, QueryError, TableLayout, command, table};
use crate::plots::{Custom, Heading, MAX_LINES, WIDTH, sweep};
use crate::report::document::{Figure, Table, Text};
use crate::report::wording::cells::{self, numbered};

const CEILING_NOTE: &str = " The ceiling is `null`: Telegraft's server without consensus or a log.";

/// A dataset, with the options that `table` and `plot` share.
#[derive(Clone)]
pub(crate) struct View<'a> {
    dataset: &'a dyn Dataset,
    dimensions: Rc<[Dimension]>,
    inputs: Vec<String>,
    query: Query,
}

impl<'a> View<'a> {
    /// `inputs` are the unquoted arguments with which a command reads the dataset.
    pub(crate) fn new(dataset: &'a dyn Dataset, inputs: Vec<String>) -> Self {
        View {
            dataset,
            dimensions: dataset.dimensions().into(),
            inputs,
            query: Query::default(),
        }
    }

    /// Adds filters that keep the `wanted` rows and drop as many other rows as possible.
    pub(crate) fn covering(&self, wanted: &[Row]) -> Self {
        let mut kept: Vec<Row> = (0..self.dataset.row_count()).collect();
        let mut filters = Vec::new();
        while let Some((dimension, rows)) = self.most_selective_dimension(&kept, wanted) {
            filters.push(dimension.filter(wanted));
            kept = rows;
        }
        self.with_filters(filters)
    }

    /// Returns the setting whose filter drops the most rows, and the rows that remain. Tiebreaks
    /// are not used: a hash tells readers nothing, and a directory would split pooled rows.
    fn most_selective_dimension(
        &self,
        rows: &[Row],
        wanted: &[Row],
    ) -> Option<(&Dimension, Vec<Row>)> {
        self.dimensions
            .iter()
            .filter(|dimension| dimension.kind != DimensionKind::Tiebreak)
            .map(|dimension| (dimension, rows_sharing_value(wanted, rows, dimension)))
            .filter(|(_, kept)| kept.len() < rows.len())
            .min_by_key(|(dimension, kept)| {
                (dimension.kind == DimensionKind::OfWorkload, kept.len())
            })
    }

    pub(crate) fn relative_to(&self, setting: &str, value: &str) -> Self {
        let mut view = self.clone();
        view.query.relative_to = Some(Filter {
            setting: as_argument(setting),
            values: value.to_owned(),
        });
        view
    }

    fn with_filters(&self, filters: Vec<Filter>) -> Self {
        let mut view = self.clone();
        // A later filter of the same setting is narrower.
        view.query
            .filters
            .retain(|old| filters.iter().all(|new| new.setting != old.setting));
        view.query.filters.extend(filters);
        view
    }

    fn select(&self) -> Result<Selection<'_>, QueryError> {
        Ok(Selection {
            is_for_report: true,
            ..Selection::new(self.dataset, &self.dimensions, &self.query)?
        })
    }

    /// Returns how a command names a metric: by its key, if its name would select another one.
    pub(crate) fn metric_argument(&self, name: &str, key: &str) -> String {
        let is_selected = self
            .dataset
            .metric(name)
            .is_some_and(|metric| metric.key == key);
        if is_selected && !as_argument(name).is_empty() {
            name
        } else {
            key
        }
        .to_owned()
    }

    pub(crate) fn table_command(&self, layout: &TableLayout) -> String {
        command::table(&self.inputs, &self.query, layout)
    }

    /// Returns the command for a table of these metrics.
    pub(crate) fn metrics_command(&self, metrics: Vec<String>) -> String {
        self.table_command(&TableLayout {
            metrics,
            ..TableLayout::default()
        })
    }

    pub(crate) fn table(&self, layout: &TableLayout) -> Result<Table, QueryError> {
        Ok(Table {
            command: self.table_command(layout),
            ..table::build(&mut self.select()?, layout)?
        })
    }

    /// Draws a plot. Many lines are distributed over several figures, with numbered files. So are
    /// bars whose names do not fit, even if they are wrapped.
    pub(crate) fn figures(
        &self,
        layout: &PlotLayout,
        heading: &Heading,
    ) -> Result<Vec<Figure>, QueryError> {
        let plotter = Plotter::new(self.select()?, layout)?;
        let parts = plotter.readable_parts(MAX_LINES, WIDTH);
        let mut figures = Vec::new();
        for (nth, part) in parts.into_iter().enumerate() {
            let heading = cells::heading(numbered(&heading.name, nth), &heading.title);
            figures.push(self.with_filters(part.filters).figure(layout, heading)?);
        }
        Ok(figures)
    }

    fn figure(&self, layout: &PlotLayout, heading: Heading) -> Result<Figure, QueryError> {
        let (mut input, annotations) = Plotter::new(self.select()?, layout)?.build()?;
        input.heading = heading;
        let custom = Custom {
            legend_title: annotations.legend_title,
            ..Custom::default()
        };
        let plot = sweep::draw_custom(&input, &custom);
        let mut figure =
            Figure::from_annotated_plot(plot, "", &annotations.doubts, &annotations.value_notes)
                .with_note(annotations.trials);
        figure.caption = annotations.caption.trim_start();
        let set_up = &annotations.set_up;
        figure = figure.with_set_up(set_up.with_selection(annotations.operation.as_ref()));
        figure.command = command::plot(&self.inputs, &self.query, layout);
        if input.has_ceiling() {
            figure = figure.with_note(Text::parse(CEILING_NOTE));
        }
        for note in annotations.notes {
            figure = figure.with_note(Text::plain(" ").then(note));
        }
        Ok(figure)
    }
}

/// Returns the `rows` whose value in a dimension is that of a `wanted` row.
fn rows_sharing_value(wanted: &[Row], rows: &[Row], dimension: &Dimension) -> Vec<Row> {
    let values: HashSet<&str> = wanted.iter().map(|row| dimension.spelled(*row)).collect();
    let mut kept = rows.to_vec();
    kept.retain(|row| values.contains(dimension.spelled(*row)));
    kept
}
