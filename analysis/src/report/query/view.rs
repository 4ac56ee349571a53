//! Tables and plots for a report, each with the command that shows the same values.

use std::collections::HashSet;
use std::rc::Rc;

use super::dataset::{Dataset, Dimension, DimensionKind, Row, as_argument};
use super::plot::sweep::Plotter;
use super::selection::Selection;
use super::{Filter, PlotLayout, Query, QueryError, TableLayout, command, table};
use crate::plots::sweep::{self, Sweep};
use crate::plots::{MAX_LINES, WIDTH};
use crate::report::document::{Figure, Table, Text};

/// A dataset, with the options that `table` and `plot` share.
#[derive(Clone)]
pub(crate) struct View<'a> {
    dataset: &'a dyn Dataset,
    dimensions: Rc<[Dimension]>,
    inputs: Vec<String>,
    query: Query,
}

/// A table, or the input of a plot.
pub(crate) struct Shown<T> {
    pub(crate) content: T,
    /// The command that shows the same values, quoted for a shell.
    pub(crate) command: String,
    /// Names the trials, the operation and the filters.
    pub(crate) caption: Text,
    pub(crate) notes: Vec<Text>,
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
        while let Some((dimension, rows)) = self.narrowest(&kept, wanted) {
            filters.push(dimension.filter(wanted));
            kept = rows;
        }
        self.with_filters(filters)
    }

    /// Returns the setting whose filter drops the most rows, and the rows that remain. Tiebreaks
    /// are not used: a hash tells readers nothing, and a directory would split pooled rows.
    fn narrowest(&self, rows: &[Row], wanted: &[Row]) -> Option<(&Dimension, Vec<Row>)> {
        self.dimensions
            .iter()
            .filter(|dimension| dimension.kind != DimensionKind::Tiebreak)
            .map(|dimension| (dimension, rows_like(wanted, rows, dimension)))
            .filter(|(_, kept)| kept.len() < rows.len())
            .min_by_key(|(_, kept)| kept.len())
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
        Selection::new(self.dataset, &self.dimensions, &self.query)
    }

    pub(crate) fn table_command(&self, layout: &TableLayout) -> String {
        command::table(&self.inputs, &self.query, layout)
    }

    pub(crate) fn table(&self, layout: &TableLayout) -> Result<Shown<Table>, QueryError> {
        let table = table::build(&mut self.select()?, layout)?;
        Ok(Shown {
            command: self.table_command(layout),
            caption: table.caption.clone(),
            notes: table.notes.clone(),
            content: table,
        })
    }

    pub(crate) fn plot(&self, layout: &PlotLayout) -> Result<Shown<Sweep>, QueryError> {
        let mut plotter = Plotter::new(self.select()?, layout)?.with_trials();
        let (content, annotations) = plotter.build()?;
        Ok(Shown {
            content,
            command: command::plot(&self.inputs, &self.query, layout),
            caption: annotations.caption,
            notes: annotations.notes,
        })
    }

    /// Like [`View::plot`], but distributes many lines over several plots.
    pub(crate) fn plots(&self, layout: &PlotLayout) -> Result<Vec<Shown<Sweep>>, QueryError> {
        let parts = Plotter::new(self.select()?, layout)?.readable_parts(MAX_LINES, WIDTH);
        parts
            .into_iter()
            .map(|part| self.with_filters(part.filters).plot(layout))
            .collect()
    }
}

/// Returns the `rows` whose value in a dimension is that of a `wanted` row.
fn rows_like(wanted: &[Row], rows: &[Row], dimension: &Dimension) -> Vec<Row> {
    let values: HashSet<&str> = wanted.iter().map(|row| dimension.spelled(*row)).collect();
    let mut kept = rows.to_vec();
    kept.retain(|row| values.contains(dimension.spelled(*row)));
    kept
}

impl Shown<Sweep> {
    /// Draws the plot for the file `name` in `plots/`.
    pub(crate) fn figure(mut self, name: &str) -> Figure {
        name.clone_into(&mut self.content.heading.name);
        let mut figure = Figure::from_plot(sweep::draw(&self.content), "");
        figure.caption = self.caption;
        figure.command = self.command;
        for note in self.notes {
            figure = figure.with_note(Text::plain(" ").then(note));
        }
        figure
    }
}
