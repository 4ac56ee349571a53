//! `telegraft report`: writes reports from result files.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::export::{self, FileNames};
use telegraft_analysis::report::{
    self, Arguments, ForeignReport, default_out, is_criterion, is_user_table, write_paper,
};
use telegraft_analysis::write_up::{self, Outcome};
use telegraft_formats::workload::counted;
use telegraft_types::say;

use crate::args::{Format, PercentileArgs};
use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::publish::{self, ReportArgs};
use crate::user_table::UserTableArgs;
use crate::{out_file, output};

const EXAMPLES: &str = "\
Examples:
  Run a benchmark, and regenerate its report:
    telegraft bench chat --out results/chat
    telegraft report results/chat

  Write one report about all results in a directory:
    telegraft report results --out all

  Run the experiments for a paper, and build its PDF:
    telegraft bench exam --out results/my-exam
    telegraft report results/my-exam --paper paper
    cd paper && pdflatex main && pdflatex main && pdflatex main

  Make one experiment of two directories, and add a second experiment:
    telegraft report network=delay,loss crash --paper paper

  Make tables and plots of your own results, or of criterion's:
    telegraft report nodes3.csv nodes5.csv
    telegraft report requests.csv --each-row request
    telegraft report target/criterion

  Read the numbers with another program:
    telegraft report results/chat --export json | jq .tables.latency.rows

  Draw percentiles with the plotter of HdrHistogram:
    telegraft report results/chat --export hdr-percentiles

  Update the numbers in your write-up, or check that they are up to date:
    telegraft report results/chat --write-up thesis.md
    telegraft report results/chat --write-up thesis.md --check

The input of --write-up is a Markdown file with markers. Telegraft replaces the
text between two markers:
  <!-- telegraft:table NAME --> … <!-- /telegraft -->
  <!-- telegraft:figure NAME --> … <!-- /telegraft -->
  <!-- telegraft:findings SECTION --> … <!-- /telegraft -->
  <!-- telegraft:value TABLE/ROW/COLUMN -->1.40<!-- /telegraft -->
ROW is the text of a row's first cells: latency/chat/send/telegraft x3/p99_ms.
A marker must be on one line. A line must not begin with the marker of a value,
because Markdown takes such a line for HTML. The figures are files in `plots/`,
which `telegraft report DIR` writes.
<!-- telegraft:table NAME from ../results/DIR --> takes the table from other
results. Their path is relative to the Markdown file. The marker of a value can
end with `from experiment NAME`.";

/// Generate a report from stored results.
///
/// The report needs only the files in the result directories. Several directories give one report, with a section
/// for each experiment (at most 250). Results of several load
/// generators (`telegraft load --shard`) are merged exactly, and a missing shard is reported.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Result directories, or directories that contain some, CSV files, or criterion's directory.
    ///
    /// `NAME=DIR,DIR` makes these directories one experiment with that name. A repeated NAME adds directories.
    /// A file is a `runs.csv` under any name, or your own table with one row per run or request.
    /// With several such tables, what differs in their paths becomes a label.
    /// With `--export hdr-percentiles` also HdrHistogram logs, including those of other tools.
    #[arg(value_name = "DIR", required = true)]
    directories: Vec<PathBuf>,
    #[command(flatten)]
    csv: UserTableArgs,
    /// Compare criterion's benchmarks with this saved baseline.
    ///
    /// `cargo bench --bench FILE -- --save-baseline NAME` saves one.
    #[arg(long, value_name = "NAME", help_heading = "Criterion", conflicts_with_all = ["paper", "write_up"])]
    baseline: Option<String>,
    /// Where to write the report [default: DIR, NAME-report for NAME.csv, or A+B-report for A and B].
    ///
    /// With `--export json`, this is the file [default: stdout]. With `--export hdr-percentiles`, it is
    /// the directory [default: `hdr-percentiles` in the default of a report, or stdout for a log with one
    /// distribution].
    #[arg(long, value_name = "PATH", help_heading = heading::OUTPUT)]
    out: Option<PathBuf>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    percentile_args: PercentileArgs,
    /// Export the results for other tools.
    #[arg(long, value_name = "FORMAT", help_heading = INSTEAD_HEADING)]
    #[arg(conflicts_with_all = ["write_up", "ReportArgs"])]
    export: Option<Export>,
    /// Write a paper about the results, as a LaTeX project.
    ///
    /// `main.tex` is written once and is then yours. The next time, only the files in `generated/` change.
    /// One experiment, such as the exam, answers the paper's questions. Every other one gets a
    /// subsection. A subsection inputs your `discussion-NAME.tex`. To change it, copy
    /// `generated/experiment-NAME.tex` beside `main.tex`.
    #[arg(long, value_name = "OUT", help_heading = INSTEAD_HEADING)]
    #[arg(conflicts_with_all = ["out", "export", "write_up", "ReportArgs"])]
    paper: Option<PathBuf>,
    /// Update the tables, figures and numbers in this Markdown file.
    ///
    /// No report is written. Figures are linked from `plots/` in the directory of --out.
    /// If the DIRs give another plot than that, it is written into `FILE-plots/`.
    #[arg(long, value_name = "FILE.md", help_heading = INSTEAD_HEADING, conflicts_with = "ReportArgs")]
    write_up: Option<PathBuf>,
    /// Only check whether --write-up would change the file.
    ///
    /// The exit code is 1 if it would.
    #[arg(long, help_heading = INSTEAD_HEADING, requires = "write_up")]
    check: bool,
    /// Write the plots as PNG too, for Word or slides.
    #[arg(long, help_heading = heading::OUTPUT, conflicts_with_all = ["export", "paper", "write_up"])]
    png: bool,
    /// Print nothing.
    #[arg(long, help_heading = heading::OUTPUT)]
    pub(crate) quiet: bool,
}

/// The heading of the options that replace the report.
const INSTEAD_HEADING: &str = "Instead of a report";

/// What others read.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Export {
    /// Latency percentiles in HdrHistogram's text format (in ms; a log keeps its own unit).
    HdrPercentiles,
    /// Everything in the report, as one JSON document.
    Json,
}

pub(crate) fn run(mut args: Args) -> Result<Exit, Failure> {
    let arguments = Arguments::parse(&args.directories)?;
    let as_given = std::mem::replace(&mut args.directories, arguments.paths.clone());
    let default_directory = default_out(&args.directories);
    let out = args.out.as_ref().unwrap_or(&default_directory);
    let is_output_file =
        |path: &PathBuf| path.is_file() && path.canonicalize().ok() == out.canonicalize().ok();
    if args.directories.iter().any(is_output_file) {
        return Err(Failure::usage("--out names an input: choose another path"));
    }
    let criterion = args.directories.iter().find(|path| is_criterion(path));
    if args.baseline.is_some() && criterion.is_none() && args.directories[0].exists() {
        return Err(Failure::usage(
            "--baseline is only for criterion's directory",
        ));
    }
    args.csv.check_paths(&args.directories)?;
    // With `--export hdr-percentiles`, any file but a `runs.csv` is read as a histogram log.
    if let Some(table) = args.directories.iter().find(|path| is_user_table(path)) {
        if matches!(args.export, Some(Export::HdrPercentiles)) {
            return export_logs(&args);
        }
        return report_user_table(&args, &as_given, table, out);
    } else if args.csv.is_given() && args.directories[0].exists() {
        return Err(Failure::usage(
            "--columns, --each-row and --decimal are only for your own CSV files",
        ));
    }
    if let Some(out) = &args.paper {
        return paper(&args, &arguments, out);
    }
    if let Some(directory) = criterion {
        let is_mixed = args.directories.len() > 1;
        check_imported(&args, directory, is_mixed)?;
    }
    if let Some(file) = &args.write_up {
        return refresh_write_up(&args, &as_given, out, file);
    }
    if let Some(directory) = criterion {
        let report = ForeignReport::of_criterion(directory, args.baseline.as_deref())?;
        return publish_imported(&args, &report.with_png(args.png), out);
    }
    match args.export {
        Some(Export::Json) => {
            let draft = report::draft(&arguments, &args.percentile_args.percentiles)?;
            return export_json(&args, &draft.json()?);
        }
        Some(Export::HdrPercentiles) => return export_percentiles(&args, out),
        None => {}
    }
    let percentiles = &args.percentile_args.percentiles;
    let details = match args.directories.as_slice() {
        [_] if args.out.is_none() && percentiles.is_empty() => {
            publish::report_command(&args.directories, &["--details"])
        }
        _ => "the same command with --details".to_owned(),
    };
    let draft = report::draft(&arguments, percentiles)?.with_png(args.png);
    for note in draft.notes() {
        say!("note: {note}");
    }
    publish::publish(&draft, &args.directories, out, &details, |draft, footer| {
        if args.quiet {
            Ok(String::new())
        } else {
            args.report.text(draft, footer)
        }
    })?;
    // The process ends now, and freeing a large report takes time.
    std::mem::forget(draft);
    if !args.quiet && (args.out.is_some() || args.directories.len() > 1) {
        say!("Report: {}", out.join("report.md").display());
    }
    Ok(Exit::Done)
}

/// Reports on a table that Telegraft has not written. The `files` may have names.
fn report_user_table(
    args: &Args,
    files: &[PathBuf],
    table: &Path,
    out: &Path,
) -> Result<Exit, Failure> {
    let is_other_input = |path: &PathBuf| path.exists() && !is_user_table(path);
    check_imported(args, table, args.directories.iter().any(is_other_input))?;
    if args.paper.is_some() || args.write_up.is_some() {
        return Err(Failure::usage(format!(
            "{} is not a result of Telegraft: give it without --paper and --write-up",
            table.display()
        )));
    }
    let report = ForeignReport::of_tables(files, &args.csv.choices()?)?;
    publish_imported(args, &report.with_png(args.png), out)
}

/// Rejects mixed kinds of input, and options that need Telegraft's own histograms.
fn check_imported(args: &Args, input: &Path, is_mixed: bool) -> Result<(), Failure> {
    let needs_histograms = matches!(args.export, Some(Export::HdrPercentiles))
        || !args.percentile_args.percentiles.is_empty();
    let advice = if is_mixed {
        "without other kinds of input"
    } else if needs_histograms {
        "without --percentiles and --export hdr-percentiles"
    } else {
        return Ok(());
    };
    Err(Failure::usage(format!(
        "{} is not a result of Telegraft: give it {advice}",
        input.display()
    )))
}

fn publish_imported(args: &Args, report: &ForeignReport, out: &Path) -> Result<Exit, Failure> {
    if args.export.is_some() {
        return export_json(args, &report.json());
    }
    report.write(out)?;
    let page = out.join("report.html");
    output::print(&match args.report.format {
        _ if args.quiet => String::new(),
        Format::Json => report.json(),
        Format::Text => format!(
            "{}Page: {}\n",
            output::for_stdout(report.terminal()),
            page.display()
        ),
    })?;
    Ok(Exit::Done)
}

/// Runs `--paper`.
fn paper(args: &Args, arguments: &Arguments, out: &Path) -> Result<Exit, Failure> {
    let paper = write_paper(arguments, &args.percentile_args.percentiles, out)?;
    if !args.quiet || args.directories.len() > 1 {
        if paper.contents.is_empty() {
            say!("{}", paper.origin);
        }
        for line in &paper.contents {
            say!("{line}");
        }
    }
    for note in &paper.left_out {
        say!("note: {note}");
    }
    if !paper.unanswered.is_empty() {
        say!(
            "warning: these results do not cover: {}. The suite `exam` measures them.",
            paper.unanswered.join(", ")
        );
    }
    if !args.quiet {
        let main = out.join("main.tex");
        if paper.is_new {
            say!(
                "Paper: {}. Replace each \\gap that its PDF shows.",
                main.display()
            );
        } else {
            say!(
                "The numbers are refreshed. {} stays as it is.",
                main.display()
            );
        }
        say!(
            "In {}, run: pdflatex main && pdflatex main && pdflatex main",
            out.display()
        );
    }
    Ok(Exit::Done)
}

/// Runs `--write-up`. The `directories` may name experiments.
fn refresh_write_up(
    args: &Args,
    directories: &[PathBuf],
    out: &Path,
    file: &Path,
) -> Result<Exit, Failure> {
    let (outcome, warnings) = write_up::write_up(
        directories,
        &args.percentile_args.percentiles,
        out,
        file,
        args.check,
    )?;
    for warning in warnings {
        say!("{warning}");
    }
    let state = match (outcome, args.check) {
        (Outcome::Changed, true) => {
            return Err(Failure::failed(format!(
                "{} is out of date: --write-up without --check refreshes it",
                file.display()
            )));
        }
        (Outcome::Changed, false) => "is refreshed",
        (Outcome::Same, _) => "is up to date",
    };
    if !args.quiet {
        say!("{} {state}", file.display());
    }
    Ok(Exit::Done)
}

/// Runs `--export json`.
fn export_json(args: &Args, text: &str) -> Result<Exit, Failure> {
    match &args.out {
        Some(file) => {
            out_file::check(file, &args.directories, is_json_export)?;
            write_file(file, text)?;
        }
        None => output::print(text)?,
    }
    Ok(Exit::Done)
}

/// Whether `--export json` wrote the file.
fn is_json_export(path: &Path) -> bool {
    let parsed = out_file::content(path).parse::<serde_json::Value>();
    parsed.is_ok_and(|report| report["tables"].is_object())
}

/// Runs `--export hdr-percentiles` for result directories.
fn export_percentiles(args: &Args, out: &Path) -> Result<Exit, Failure> {
    let out = match &args.out {
        Some(out) => out.clone(),
        None => out.join("hdr-percentiles"),
    };
    let exported = export::hdr_percentiles(&args.directories, &out)?;
    print_problems(&exported.problems);
    if exported.files.is_empty() {
        return Err(Failure::failed("there is no histogram to export"));
    }
    if !args.quiet {
        say!(
            "{} in {}",
            counted(exported.files.len(), "file"),
            out.display()
        );
    }
    Ok(Exit::Done)
}

/// Runs `--export hdr-percentiles` for histogram logs.
fn export_logs(args: &Args) -> Result<Exit, Failure> {
    if let Some(other) = args.directories.iter().find(|path| !path.is_file()) {
        return Err(Failure::usage(format!(
            "{} is not a file: export logs and directories separately",
            other.display()
        )));
    }
    let mut names = FileNames::default();
    for path in &args.directories {
        let log = export::hdr_percentiles_of_log(path)?;
        print_problems(&log.problems);
        match (&args.out, log.tags.as_slice()) {
            (Some(out), tags) => {
                fs::create_dir_all(out)
                    .map_err(Failure::io(format!("create {}", out.display())))?;
                for tag in tags {
                    write_file(&out.join(tag.file_name(path, &mut names)), &tag.text)?;
                }
            }
            (None, [one]) if args.directories.len() == 1 => output::print(&one.text)?,
            (None, tags) => {
                let names: Vec<&str> = tags.iter().map(|tag| tag.tag.as_str()).collect();
                return Err(Failure::usage(format!(
                    "{}: several distributions ({}) need --out DIR",
                    path.display(),
                    names.join(", ")
                )));
            }
        }
        if args.quiet {
            continue;
        }
        // The file does not say in which unit the values are, so their range is printed.
        for tag in &log.tags {
            let name = if tag.tag.is_empty() {
                "untagged"
            } else {
                &tag.tag
            };
            say!(
                "{}: {name}: {} values from {} to {}",
                path.display(),
                tag.count,
                tag.min,
                tag.max
            );
        }
    }
    Ok(Exit::Done)
}

/// Prints what could not be read.
fn print_problems(problems: &[String]) {
    for problem in problems {
        say!("telegraft: {problem}");
    }
}

fn write_file(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(Failure::io(format!("write {}", path.display())))
}
