//! `telegraft table`: a table with the rows, columns and metrics that the user chooses.

use std::path::{self, Path, PathBuf};

use telegraft_analysis::report::query::{Rename, TableFormat, TableLayout, marked_as_saved};

use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::output;
use crate::query::{LAYOUT, QueryArgs, SETTINGS_HELP, extension};

const EXAMPLES: &str = "\
Examples:
  Show every configuration, and then the available settings and metrics:
    telegraft table results/a
    telegraft table results/a --list

  Write a LaTeX table with columns for each workload:
    telegraft table results/a --rows replicas --cols workload \\
      --metric throughput,p99 --out cost.tex

  Quote a table's cells, as in \\TelegraftValue{costs/3/memory_mb}:
    telegraft table results/a --rows replicas --where workload=write-heavy \\
      --metric memory --out cost-table.tex --values costs.tex

  Print ratios to one replica, for pandas:
    telegraft table results/a --rows replicas --where workload=write-heavy \\
      --relative-to replicas=1 --format csv

  Show a row for each metric, and a column for each cluster size:
    telegraft table results/a --rows metric --cols replicas

  Show the latency of each operation:
    telegraft table results/a --rows op --metric mean,p50,p99.9 --no-ci

  Show what replicas cost, and the CPU of the leader and of a follower:
    telegraft table results/a --rows replicas --metric messages-per-op,memory
    telegraft table results/a --rows replicas --cols role --metric cpu

  Show the outage after a crash, and the catch-up of the restarted replica:
    telegraft table results/crash --metric failover,catch-up

  Use your own words:
    telegraft table results/a --rows system --rename 'telegraft=our Raft' \\
      --rename 'p99=tail latency' --subtitle 'Three replicas on a laptop.'";

const FORMAT_ADVICE: &str = "choose text, csv, markdown, latex or json";

/// Make a table with your choice of rows, columns and metrics.
///
/// Values and confidence intervals are computed as in the report. But throughput and error rate also include runs that are
/// invalid only for their errors, with a mark.
///
/// Only trials of one configuration are averaged: any other setting that varies adds rows. In your own CSV files, --columns
/// label=NAME makes a column a setting.
#[derive(Debug, clap::Args)]
#[command(after_help = SETTINGS_HELP, after_long_help = format!("{SETTINGS_HELP}\n\n{EXAMPLES}"))]
pub(crate) struct Args {
    /// Settings that name the rows [default: all that vary].
    ///
    /// `metric` gives each metric a row, except in CSV and JSON.
    #[arg(long, value_name = "SETTING,…", value_delimiter = ',', help_heading = LAYOUT)]
    rows: Vec<String>,
    /// Settings whose values get their own columns.
    #[arg(long, value_name = "SETTING,…", value_delimiter = ',', help_heading = LAYOUT)]
    cols: Vec<String>,
    /// Metrics to show [default: throughput,p50,p99].
    #[arg(long, alias = "metrics", value_name = "METRIC,…", value_delimiter = ',', help_heading = LAYOUT)]
    metric: Vec<String>,
    /// The table's title, which is its caption in LaTeX.
    #[arg(long, value_name = "TEXT", help_heading = LAYOUT)]
    title: Option<String>,
    /// Replaces the note on the set-up; '' removes it.
    ///
    /// Marks, their reasons, the trials and the conditions stay. So do a replay, and the offered rate beside a throughput.
    #[arg(long, value_name = "TEXT", help_heading = LAYOUT)]
    subtitle: Option<String>,
    /// Your name for a setting's value or a column's heading; can repeat.
    ///
    /// It applies to all labels and notes in text, Markdown and LaTeX. A heading keeps its unit, unless OLD includes it.
    #[arg(long, value_name = "OLD=NEW", help_heading = LAYOUT)]
    rename: Vec<Rename>,
    /// File to write: .txt, .csv, .md, .tex or .json [default: stdout].
    ///
    /// LaTeX needs the packages array, booktabs, graphicx and siunitx.
    #[arg(long, value_name = "FILE", help_heading = heading::OUTPUT)]
    out: Option<PathBuf>,
    /// Also write the cells to this .tex file, for \TelegraftValue.
    ///
    /// After \input{costs}, \TelegraftValue{costs/ROW/COLUMN} gives a cell of the file costs.tex. Its first lines list the rows and columns.
    #[arg(long, value_name = "FILE", help_heading = heading::OUTPUT)]
    values: Option<PathBuf>,
    /// One of text, csv, markdown, latex and json [default: by --out, or text].
    ///
    /// --json is short for --format json.
    #[arg(long, help_heading = heading::OUTPUT)]
    #[arg(value_parser = |name: &str| name.parse::<TableFormat>().or(Err(FORMAT_ADVICE)))]
    format: Option<TableFormat>,
    #[command(flatten)]
    query: QueryArgs,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    let out = args.out.as_deref();
    let format = match (args.format, out) {
        (Some(format), _) => Some(format),
        (None, Some(path)) => extension(path),
        (None, None) => Some(TableFormat::Text),
    };
    if let Some(values) = &args.values {
        check_values_file(values, out)?;
    }
    let layout = TableLayout {
        rows: args.rows.clone(),
        cols: args.cols.clone(),
        metrics: args.metric.clone(),
        title: args.title.clone(),
        subtitle: args.subtitle.clone(),
        renames: args.rename.clone(),
        name: out.map_or_default(stem),
        format: format.ok_or(Failure::usage(
            "--out must end in .txt, .csv, .md, .tex or .json, unless --format is given",
        ))?,
    };
    // Only a terminal wraps long lines, so pipes and files get the table in one piece.
    let terminal_width = output::terminal_width().filter(|_| out.is_none());
    let max_width = terminal_width.unwrap_or(usize::MAX);
    let mut values = None;
    let exit = args.query.run(out, |query| {
        let name = args.values.as_deref().map(stem);
        let mut table;
        (table, values) = query.table_with_values(&layout, max_width, name.as_deref())?;
        if out.is_some() {
            let text = String::from_utf8_lossy(&table.bytes);
            table.bytes = marked_as_saved(&text, layout.format).into_bytes();
        }
        Ok(table)
    })?;
    if let Some((file, text)) = args.values.as_deref().zip(values) {
        let text = marked_as_saved(&text, TableFormat::Latex);
        args.query.save(file, text.as_bytes())?;
    }
    Ok(exit)
}

fn stem(file: &Path) -> String {
    let stem = file.file_stem().unwrap_or_default();
    stem.to_string_lossy().into_owned()
}

fn check_values_file(values: &Path, out: Option<&Path>) -> Result<(), Failure> {
    if values
        .extension()
        .is_none_or(|extension| extension != "tex")
    {
        return Err(Failure::usage(
            "--values must name a file that ends in .tex",
        ));
    }
    let resolved = |file: &Path| file.canonicalize().or_else(|_| path::absolute(file)).ok();
    if out.is_some_and(|out| resolved(out) == resolved(values)) {
        return Err(Failure::usage(
            "--values and --out must name different files",
        ));
    }
    Ok(())
}
