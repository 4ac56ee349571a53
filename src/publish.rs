//! Prints and writes the report for every command that produces results.

use std::path::{Path, PathBuf};

use telegraft_analysis::AnalysisError;
use telegraft_analysis::report::{self, Arguments, Draft};
use telegraft_formats::results::{ResultDir, ResultsError, RunVerdict};
use telegraft_types::say;
use telegraft_types::shell_word;

use crate::args::Format;
use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::output;

/// The options for what is printed of a report.
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(next_help_heading = heading::OUTPUT)]
pub(crate) struct ReportArgs {
    /// Print the main tables and all findings instead of a summary.
    #[arg(long)]
    pub(crate) details: bool,
    /// Output format; --json is short for --format json.
    ///
    /// JSON always contains the full report; see docs/reference/json.md.
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: Format,
}

impl ReportArgs {
    /// Returns the text to print, which ends with `footer` if it is a summary.
    pub(crate) fn text(self, draft: &Draft, footer: &str) -> Result<String, Failure> {
        Ok(match self.format {
            Format::Json => json(draft)?,
            Format::Text if self.details => format!("{}\n", draft.report().terminal.trim_end()),
            Format::Text => output::for_stdout(draft.styled_summary(footer)),
        })
    }
}

/// Returns the whole report as a JSON document in one line.
pub(crate) fn json(draft: &Draft) -> Result<String, Failure> {
    // JSON escapes line breaks in strings, so all remaining ones are only formatting.
    let lines: String = draft.json()?.lines().map(str::trim_start).collect();
    Ok(lines + "\n")
}

/// Ends a command that has measured something: prints the notes, writes and prints the report, and
/// then prints the path of the results. For `render`, see [`publish`].
pub(crate) fn finish(
    exit: Exit,
    directory: &Path,
    notes: &[String],
    quiet: bool,
    render: impl FnOnce(&Draft, &str) -> Result<String, Failure>,
) -> Result<Exit, Failure> {
    // Notes and the path are not part of the report, so they go to stderr like the progress.
    for note in notes {
        say!("{note}");
    }
    let directories = [directory.to_owned()];
    let details = report_command(&directories, &["--details"]);
    // A report without a finished run has no results, so no footer points to it.
    let is_empty = !has_finished_run(directory);
    let render = |draft: &Draft, footer: &str| render(draft, if is_empty { "" } else { footer });
    let draft = report::draft(&Arguments::unnamed(&directories), &[]).map_err(Failure::from);
    let published =
        draft.and_then(|draft| publish(&draft, &directories, directory, &details, render));
    if !quiet {
        say!("Results: {}", directory.display());
    }
    exit.with_output(published)
}

fn has_finished_run(directory: &Path) -> bool {
    let runs = ResultDir::open(directory).and_then(|results| results.read_runs());
    let mut rows = runs.into_iter().flat_map(|runs| runs.rows);
    rows.any(|(_, row)| row.verdict != RunVerdict::Interrupted)
}

/// Writes the `draft` of `directories` into `out`. Prints the result of `render`, even if the
/// report cannot be written.
///
/// `render` gets the report and a footer. The footer names the report's page, and `details`: the
/// command or option that prints more.
pub(crate) fn publish(
    draft: &Draft,
    directories: &[PathBuf],
    out: &Path,
    details: &str,
    render: impl FnOnce(&Draft, &str) -> Result<String, Failure>,
) -> Result<(), Failure> {
    let written = write(draft, directories, out);
    let mut footer = format!("More: {details}");
    if written.is_ok() {
        footer += &format!("\nPage: {}", out.join("report.html").display());
    }
    let printed = render(draft, &footer).and_then(|text| output::print(&text));
    written.and(printed)
}

/// Writes the report of `directory` into that directory, and prints nothing.
pub(crate) fn write_only(directory: &Path) -> Result<(), Failure> {
    let directories = [directory.to_owned()];
    write(
        &report::draft(&Arguments::unnamed(&directories), &[])?,
        &directories,
        directory,
    )
}

fn write(draft: &Draft, directories: &[PathBuf], out: &Path) -> Result<(), Failure> {
    draft.write(out).map_err(|error| {
        if matches!(error, AnalysisError::Results(ResultsError::Unreadable(_))) {
            return error.into();
        }
        let command = report_command(directories, &["--out", "DIR"]);
        Failure::failed(format!("{error}: `{command}` writes it elsewhere"))
    })
}

/// Returns the command that reports on `directories`, for the user to copy.
pub(crate) fn report_command(directories: &[PathBuf], options: &[&str]) -> String {
    let mut words = vec!["telegraft report".to_owned()];
    words.extend(directories.iter().map(shell_word));
    words.extend(options.iter().map(|&option| option.to_owned()));
    words.join(" ")
}
