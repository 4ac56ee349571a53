//! Runs `telegraft table` and `telegraft plot`, from their input files to their output.

use super::document::Table;
use super::query::dataset::{Dataset, same_name};
use super::query::results::{OP, Results, Review, Split, TRIAL};
use super::query::selection::Selection;
use super::query::{
    Filter, Output, PlotFormat, PlotLayout, Query, QueryError, TableFormat, TableLayout, plot,
    table,
};
use super::sections::{summary, warnings};
use super::user_table::{self, UserDataset};
use crate::input::data::Data;
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::output::table::latex::escape::lacks_glyph;
use crate::report::output::values::own_table_file;

const GLYPH_WARNING: &str = "⚠ The table has characters that pdfLaTeX may lack, such as Greek or Cyrillic letters. \
    Letters are transliterated, and other characters are written as code points (U+).";

/// What an output needs from the rows.
#[derive(Default)]
struct Needs<'a> {
    /// The names of the dimensions whose values the output keeps apart.
    settings: Vec<String>,
    /// Names a setting or a metric.
    x_axis: Option<&'a str>,
    is_over_time: bool,
    is_for_programs: bool,
}

impl Query {
    /// Lists the settings with their values, and the metrics.
    pub fn list(&self) -> Result<Output, QueryError> {
        let mut needs = Needs {
            is_for_programs: true,
            ..Needs::default()
        };
        let mut further = "";
        if self.choices.is_none() {
            needs.settings.push(OP.to_owned());
            further = "\nFurther settings:\n  trial; role (leader, follower) for cpu and memory\n";
        }
        self.select(needs, |selection| {
            Ok(Output {
                bytes: (selection.list() + further).into_bytes(),
                messages: Vec::new(),
            })
        })
    }

    /// Makes a table.
    pub fn table(&self, layout: &TableLayout) -> Result<Output, QueryError> {
        self.table_within(layout, usize::MAX)
    }

    /// Like [`Query::table`], but splits a text table that is wider than `max_width` characters.
    pub fn table_within(
        &self,
        layout: &TableLayout,
        max_width: usize,
    ) -> Result<Output, QueryError> {
        Ok(self.table_with_values(layout, max_width, None)?.0)
    }

    /// Like [`Query::table_within`]. With a `values_name`, it also returns a LaTeX file that has the
    /// cells for `\TelegraftValue`, under that name.
    pub fn table_with_values(
        &self,
        layout: &TableLayout,
        max_width: usize,
        values_name: Option<&str>,
    ) -> Result<(Output, Option<String>), QueryError> {
        let (table, mut output) = self.rendered_table(layout, max_width)?;
        let Some(name) = values_name else {
            return Ok((output, None));
        };
        // The cells of CSV and JSON have no marks, but the keys follow their rows and columns.
        let table = if layout.format.is_machine_readable() || table.has_metric_rows {
            self.table_for_keys(layout)?
        } else {
            table
        };
        let (values, warning) = own_table_file(&table, &table::latex_name(name));
        output.messages.extend(warning);
        Ok((output, Some(values)))
    }

    /// Returns the table for readers, with its metrics in the columns.
    fn table_for_keys(&self, layout: &TableLayout) -> Result<Table, QueryError> {
        let needs = Needs {
            settings: [&layout.rows[..], &layout.cols].concat(),
            ..Needs::default()
        };
        self.select(needs, |selection| {
            let layout = TableLayout {
                format: TableFormat::Text,
                // A renamed heading may exist only with the metrics in the rows.
                renames: Vec::new(),
                ..layout.with_metric_columns(&selection)
            };
            Ok(table::build_with_messages(selection, &layout)?.0)
        })
    }

    fn rendered_table(
        &self,
        layout: &TableLayout,
        max_width: usize,
    ) -> Result<(Table, Output), QueryError> {
        let needs = Needs {
            settings: [&layout.rows[..], &layout.cols].concat(),
            is_for_programs: layout.format.is_machine_readable(),
            ..Needs::default()
        };
        self.select(needs, |selection| {
            let (table, mut messages) = table::build_with_messages(selection, layout)?;
            if layout.format == TableFormat::Latex {
                let text = table.for_readers().markdown_with_caption();
                messages.extend(text.contains(lacks_glyph).then(|| GLYPH_WARNING.to_owned()));
            }
            let bytes = render(&table, layout, max_width).into_bytes();
            Ok((table, Output { bytes, messages }))
        })
    }

    /// Draws a plot.
    pub fn plot(&self, layout: &PlotLayout) -> Result<Output, QueryError> {
        let mut needs = Needs {
            settings: [std::slice::from_ref(&layout.x), &layout.series].concat(),
            is_for_programs: matches!(layout.format, PlotFormat::Json),
            ..Needs::default()
        };
        if layout.cdf {
            return self.select(needs, |selection| plot::cdf::draw(selection, layout));
        }
        // In a user's file, `time` is a column like any other.
        if self.choices.is_none() && same_name(&layout.x, plot::time::TIME) {
            needs.is_over_time = true;
            return self.select(needs, |selection| plot::time::draw(selection, layout));
        }
        if layout.allows_metric_as_x() {
            needs.settings.remove(0);
            needs.x_axis = Some(&layout.x);
        }
        self.select(needs, |selection| plot::sweep::draw(selection, layout))
    }

    fn select<T>(
        &self,
        needs: Needs<'_>,
        arrange: impl FnOnce(Selection<'_>) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        let references = self.relative_to.iter().map(|filter| filter.setting.clone());
        let settings: Vec<String> = references.chain(needs.settings).collect();
        if let Some(choices) = &self.choices {
            let mut choices = choices.clone();
            choices.settings = settings;
            choices.x_axis = needs.x_axis.map(str::to_owned);
            for Filter { setting, values } in self.filters.clone() {
                choices.filters.push((setting, values));
            }
            let table = user_table::read(&self.paths, &choices)?;
            let dataset = UserDataset::new(&table).for_programs(needs.is_for_programs);
            return arrange(Selection::new(&dataset, &dataset.dimensions(), self)?);
        }
        let read = if needs.is_over_time {
            Data::read_with_seconds
        } else {
            Data::read
        };
        let data = read(&self.paths)?.with_percentiles(&[]);
        data.check_readable()?;
        let context = Context::new(&data);
        let verdict = summary::verdict(&context);
        let review = Review {
            consistent: verdict.consistent,
            verdict: verdict.headline,
            warn: warnings::marked_sentences,
        };
        let shown = settings.iter().map(String::as_str).chain(needs.x_axis);
        let filtered = self.filters.iter().map(|filter| filter.setting.as_str());
        let mut split = Split::by(&filtered.chain(shown.clone()).collect::<Vec<_>>());
        split.is_over_time = needs.is_over_time;
        let mut dataset = Results::split(&context, split);
        // A filter on the trials only selects them, but a plot over time has a line for each.
        let shows_trials = shown.clone().any(|name| same_name(name, TRIAL));
        if split.by_trial && !shows_trials && !split.is_over_time {
            let trials = Selection::new(&dataset, &dataset.dimensions(), self)?.trials();
            split.by_trial = false;
            dataset = Results::split(&context, split).only_trials(&trials);
        }
        let dataset = dataset.standalone(review, needs.is_for_programs);
        arrange(Selection::new(&dataset, &dataset.dimensions(), self)?)
    }
}

fn render(table: &Table, layout: &TableLayout, max_width: usize) -> String {
    match layout.format {
        TableFormat::Text => {
            text_if(layout.title.is_some(), format!("{}\n\n", table.title()))
                + &table.for_readers().text_within(max_width)
        }
        TableFormat::Csv => table.csv(),
        TableFormat::Markdown => table.for_readers().markdown_to_hand_in(),
        TableFormat::Latex => table.for_readers().latex(),
        TableFormat::Json => {
            serde_json::to_string(&table.json()).expect("a table is valid JSON") + "\n"
        }
    }
}
