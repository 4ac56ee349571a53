//! Runs `telegraft table` and `telegraft plot`, from their input files to their output.

use super::document::Table;
use super::query::dataset::{Dataset, same_name};
use super::query::results::{OP, Results, Review, Split, TRIAL};
use super::query::selection::Selection;
use super::query::{
    Output, PlotFormat, PlotLayout, Query, QueryError, TableFormat, TableLayout, plot, table,
};
use super::sections::{summary, warnings};
use super::user_table::{self, UserDataset};
use super::wording::context::Context;
use crate::input::data::Data;
use crate::lists::text_if;
use crate::report::output::table::latex::escape::lacks_glyph;

const GLYPH_WARNING: &str = "⚠ The table has characters that pdfLaTeX may lack, such as Greek or Cyrillic letters. \
    Letters are transliterated, and other characters are written as code points (U+).";

impl Query {
    /// Lists the settings with their values, and the metrics.
    pub fn list(&self) -> Result<Output, QueryError> {
        let split = self.split_by(&self.settings(&[OP.to_owned()]));
        self.select(&self.settings(&[]), None, split, true, |selection| {
            let mut list = selection.list();
            if self.choices.is_none() {
                list +=
                    "\nFurther settings:\n  trial; role (leader, follower) for cpu and memory\n";
            }
            Ok(Output {
                bytes: list.into_bytes(),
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
        let settings = self.settings(&[&layout.rows[..], &layout.cols].concat());
        let is_for_programs = layout.format.is_machine_readable();
        self.select(
            &settings,
            None,
            self.split_by(&settings),
            is_for_programs,
            |selection| {
                let (table, mut messages) = table::build_with_messages(selection, layout)?;
                let text = render(&table, layout, max_width);
                if layout.format == TableFormat::Latex
                    && table
                        .for_readers()
                        .markdown_with_caption()
                        .chars()
                        .any(lacks_glyph)
                {
                    messages.push(GLYPH_WARNING.to_owned());
                }
                Ok(Output {
                    bytes: text.into_bytes(),
                    messages,
                })
            },
        )
    }

    /// Draws a plot.
    pub fn plot(&self, layout: &PlotLayout) -> Result<Output, QueryError> {
        let settings = self.settings(&[std::slice::from_ref(&layout.x), &layout.series].concat());
        let split = self.split_by(&settings);
        let is_for_programs = matches!(layout.format, PlotFormat::Json);
        if layout.cdf {
            return self.select(&settings, None, split, is_for_programs, |selection| {
                plot::cdf::draw(selection, layout)
            });
        }
        // In a user's file, `time` is a column like any other.
        if self.choices.is_none() && same_name(&layout.x, plot::time::TIME) {
            return self.select(
                &settings,
                None,
                split.over_time(),
                is_for_programs,
                |selection| plot::time::draw(selection, layout),
            );
        }
        let draw = |selection: Selection<'_>| plot::sweep::draw(selection, layout);
        if layout.allows_metric_as_x() {
            self.select(
                &self.settings(&layout.series),
                Some(&layout.x),
                split,
                is_for_programs,
                draw,
            )
        } else {
            self.select(&settings, None, split, is_for_programs, draw)
        }
    }

    /// Returns the names of the dimensions whose values the output keeps apart.
    fn settings(&self, in_layout: &[String]) -> Vec<String> {
        let references = self.relative_to.iter().map(|filter| &filter.setting);
        references.chain(in_layout).cloned().collect()
    }

    /// Decides how configurations are split into rows.
    fn split_by(&self, settings: &[String]) -> Split {
        let filtered = self.filters.iter().map(|filter| &filter.setting);
        let names: Vec<&str> = filtered.chain(settings).map(String::as_str).collect();
        Split::by(&names)
    }

    /// `x_axis` names a setting or a metric.
    fn select(
        &self,
        settings: &[String],
        x_axis: Option<&str>,
        split: Split,
        is_for_programs: bool,
        arrange: impl FnOnce(Selection<'_>) -> Result<Output, QueryError>,
    ) -> Result<Output, QueryError> {
        if let Some(choices) = &self.choices {
            let mut choices = choices.clone();
            choices.settings = settings.to_vec();
            choices.x_axis = x_axis.map(str::to_owned);
            for filter in &self.filters {
                choices
                    .filters
                    .push((filter.setting.clone(), filter.values.clone()));
            }
            let table = user_table::read(&self.paths, &choices)?;
            let dataset = UserDataset::new(&table).for_programs(is_for_programs);
            return arrange(Selection::new(&dataset, &dataset.dimensions(), self)?);
        }
        let read = if split.is_over_time {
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
        let mut dataset = Results::split(&context, split);
        // A filter on the trials only selects them, but a plot over time has a line for each.
        let is_trial = |name: &str| same_name(name, TRIAL);
        let shows_trials =
            settings.iter().any(|name| is_trial(name)) || x_axis.is_some_and(is_trial);
        if self.filters.iter().any(|filter| is_trial(&filter.setting))
            && !shows_trials
            && !split.is_over_time
        {
            let trials = Selection::new(&dataset, &dataset.dimensions(), self)?.trials();
            dataset = Results::split(&context, split.without_trials()).only_trials(&trials);
        }
        let dataset = dataset.with_review(review).for_programs(is_for_programs);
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
        TableFormat::Markdown => table.for_readers().markdown_with_conditions(),
        TableFormat::Latex => table.for_readers().latex_as_arranged(),
        TableFormat::Json => {
            serde_json::to_string(&table.json()).expect("a table is valid JSON") + "\n"
        }
    }
}
