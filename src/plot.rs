//! `telegraft plot`: a plot with the axes and series that the user chooses.

use std::path::{Path, PathBuf};

use telegraft_analysis::report::query::{PlotFormat, PlotLayout, Size, is_saved_svg};

use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::query::{LAYOUT, QueryArgs, SETTINGS_HELP, extension};

const EXAMPLES: &str = "\
Examples:
  Throughput by cluster size, for Word or slides:
    telegraft plot results/a --x replicas --y throughput --series workload \\
      --out scaling.png

  Latency against throughput, as the clients or the rate grow:
    telegraft plot results/a results/b --x throughput --y p99 \\
      --series replicas --log y --out knee.pdf

  Two percentiles in German, for one column of a paper:
    telegraft plot results/a --x rtt --y p50,p99 --where replicas=3 \\
      --x-label 'Verzögerung (ms)' --y-label 'Latenz (ms)' --size 8.5x6cm

  The latency CDF for each cluster size:
    telegraft plot results/a --cdf --series replicas \\
      --where workload=write-heavy --out cdf.png

  A run over time, with its faults marked:
    telegraft plot results/crash --x time --y throughput,p99 --out crash.png";

const DEFAULT_FILE: &str = "plot.svg";

const APPEARANCE: &str = "Appearance";

/// Draw a plot with your choice of axes and series, as SVG, PDF or PNG.
///
/// Values and error bars (95 % confidence intervals) are those of `telegraft table`.
///
/// Only trials of one configuration are averaged: any other setting that varies adds series. In your own CSV files, --columns
/// label=NAME makes a column a setting.
#[derive(Debug, clap::Args)]
#[command(after_help = SETTINGS_HELP, after_long_help = format!("{SETTINGS_HELP}\n\n{EXAMPLES}"))]
pub(crate) struct Args {
    /// Setting or metric on the x axis, or `time` for a run over time.
    ///
    /// Numeric values are drawn as lines, and categories as bars. With a metric, each line follows
    /// a sweep of clients or rate.
    ///
    /// `time` shows throughput, p50, p99 or max in the first included trial of each configuration, and
    /// marks its faults. --where trial=2 chooses another trial. Throughput has a linear axis, and
    /// 100 ms bins in runs of up to 60 s with faults.
    #[arg(long, short, value_name = "NAME", required_unless_present_any = ["list", "cdf"], help_heading = LAYOUT)]
    x: Option<String>,
    /// Draw the latency CDF of each configuration, in place of --x and --y.
    ///
    /// Failed operations keep a curve below 100 %. With --op election, it shows election times. It
    /// also works for your own request logs.
    #[arg(long, conflicts_with_all = ["x", "y", "bars", "relative_to"], help_heading = LAYOUT)]
    cdf: bool,
    /// Metrics on the y axis [default: throughput].
    ///
    /// Each metric gets a panel, up to 24. Latencies share one, up to six lines.
    #[arg(long, short, value_name = "METRIC,…", value_delimiter = ',', help_heading = LAYOUT)]
    y: Vec<String>,
    /// Settings whose values get their own lines or bars.
    #[arg(long, value_name = "SETTING,…", value_delimiter = ',', help_heading = LAYOUT)]
    series: Vec<String>,
    /// Draw bars instead of lines.
    #[arg(long, help_heading = LAYOUT)]
    bars: bool,
    /// Logarithmic axes [default: those that span a wide range].
    #[arg(long, value_name = "AXES", value_delimiter = ',', help_heading = LAYOUT)]
    log: Vec<LogAxes>,
    /// Title above the plot.
    ///
    /// PDF and PNG support Western European characters, and transliterate others. SVG supports all.
    #[arg(long, value_name = "TEXT", help_heading = APPEARANCE)]
    title: Option<String>,
    /// Line below the title; '' removes it [default: the set-up].
    #[arg(long, value_name = "TEXT", help_heading = APPEARANCE)]
    subtitle: Option<String>,
    /// Label of the x axis.
    #[arg(long, alias = "xlabel", value_name = "TEXT", help_heading = APPEARANCE)]
    x_label: Option<String>,
    /// Label of the y axis; repeat it for each panel.
    #[arg(long, alias = "ylabel", value_name = "TEXT", help_heading = APPEARANCE)]
    y_label: Vec<String>,
    /// Names of the series, in the order of the legend.
    #[arg(long, value_name = "TEXT,…", value_delimiter = ',', help_heading = APPEARANCE)]
    legend: Vec<String>,
    /// Size, such as 8.5x6cm, 5x3in or 1600x900px [default: 12.2 cm wide].
    ///
    /// With cm and in, the font size is always 8.6 pt. By default, long labels on the x axis widen the plot.
    #[arg(long, value_name = "WxH", help_heading = APPEARANCE)]
    size: Option<Size>,
    /// File to write: .svg, .pdf or .png [default: plot.svg].
    ///
    /// The default name replaces only an earlier plot.
    #[arg(long, value_name = "FILE", help_heading = heading::OUTPUT)]
    out: Option<PathBuf>,
    /// Print the plot's points as JSON, in place of a picture.
    #[arg(long, conflicts_with = "out", help_heading = heading::OUTPUT)]
    json: bool,
    #[command(flatten)]
    query: QueryArgs,
}

#[derive(Clone, Copy, Debug, PartialEq, clap::ValueEnum)]
enum LogAxes {
    X,
    Y,
    Xy,
    None,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    let file = args.out.as_deref().unwrap_or(Path::new(DEFAULT_FILE));
    let format = match extension(file) {
        _ if args.json => PlotFormat::Json,
        Some(format) => format,
        None => return Err(Failure::usage("--out must end in .svg, .pdf or .png")),
    };
    let is_log = |axis| args.log.contains(&axis) || args.log.contains(&LogAxes::Xy);
    let layout = PlotLayout {
        x: args.x.clone().unwrap_or_default(),
        cdf: args.cdf,
        y: args.y.clone(),
        series: args.series.clone(),
        bars: args.bars,
        log: if args.log.is_empty() {
            None
        } else {
            Some([LogAxes::X, LogAxes::Y].map(is_log))
        },
        title: args.title.clone(),
        subtitle: args.subtitle.clone(),
        x_label: args.x_label.clone(),
        y_labels: args.y_label.clone(),
        legend: args.legend.clone(),
        size: args.size,
        format,
    };
    let out = if args.json { None } else { Some(file) };
    if args.out.is_none() && !args.json && !args.query.list && is_foreign(file) {
        return Err(Failure::usage(format!(
            "{DEFAULT_FILE} was not written by `telegraft plot`: name another file with --out, or replace it with --out {DEFAULT_FILE}"
        )));
    }
    args.query.run(out, |query| query.plot(&layout))
}

/// Whether `file` has any other content than an earlier plot.
fn is_foreign(file: &Path) -> bool {
    file.metadata().is_ok_and(|existing| existing.len() > 0) && !is_saved_svg(file)
}
