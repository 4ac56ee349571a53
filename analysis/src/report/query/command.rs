//! Writes the command lines that reports and errors suggest.

use telegraft_formats::home;
use telegraft_types::shell_word;

use super::dataset::as_argument;
use super::{Filter, PlotLayout, Query, TableLayout};
use crate::prose::{join_non_empty, text_if};

pub(super) fn table(inputs: &[String], query: &Query, layout: &TableLayout) -> String {
    let options = [
        list_option("rows", &layout.rows),
        list_option("cols", &layout.cols),
        list_option("metric", &layout.metrics),
    ];
    line("table", inputs, &options, query)
}

pub(super) fn plot(inputs: &[String], query: &Query, layout: &PlotLayout) -> String {
    let options = [
        option("x", &layout.x),
        list_option("y", &layout.y),
        list_option("series", &layout.series),
        text_if(layout.bars, "--bars"),
    ];
    line("plot", inputs, &options, query)
}

pub(super) fn where_options(filters: &[Filter]) -> String {
    let options = filters
        .iter()
        .map(|filter| option("where", &filter.to_string()));
    join_non_empty(options, " ")
}

fn line(command: &str, inputs: &[String], layout: &[String], query: &Query) -> String {
    let mut parts = vec![format!("telegraft {command}")];
    parts.extend(inputs.iter().map(|input| path_word(input)));
    parts.extend_from_slice(layout);
    parts.push(where_options(&query.filters));
    if let Some(reference) = &query.relative_to {
        parts.push(option("relative-to", &reference.to_string()));
    }
    parts.push(text_if(query.without_intervals, "--no-ci"));
    join_non_empty(parts, " ")
}

/// Like [`shell_word`], but lets the shell fill in the home directory, also in `NAME=FILE,FILE`.
fn path_word(word: &str) -> String {
    let hidden = home::hide(word);
    if hidden == word || word.contains('~') {
        return shell_word(word);
    }
    let parts = hidden
        .split('~')
        .map(|part| text_if(!part.is_empty(), shell_word(part)));
    parts.collect::<Vec<_>>().join("\"$HOME\"")
}

fn list_option(name: &str, values: &[String]) -> String {
    let values = values.iter().map(|value| as_argument(value));
    option(name, &join_non_empty(values, ","))
}

/// Returns nothing for an empty value.
fn option(name: &str, value: &str) -> String {
    // As a word of its own, a value that begins with a dash would be taken for an option.
    let separator = if value.starts_with('-') { '=' } else { ' ' };
    text_if(
        !value.is_empty(),
        format!("--{name}{separator}{}", shell_word(value)),
    )
}
