//! The options for a user's own CSV files.

use std::os::unix::fs::FileTypeExt as _;
use std::path::PathBuf;

use telegraft_import::{Choices, RowKind};

use crate::exit::Failure;

const HEADING: &str = "Your own CSV files";

#[derive(Debug, clap::Args)]
pub(crate) struct UserTableArgs {
    /// What the columns mean, such as rate=tps,replicas=nodes,unit=ms.
    ///
    /// The meanings are replicas, clients, load, label, trial, rate, errors, successes, latency, mean, p50, p90, p95, p99, p99.9,
    /// ignore, measured for any other column that is no setting, and time for the start of a request, or for its end under a name such as end_time. Common names are recognized without this option. unit=s, ms, us or ns is for latencies that have no unit.
    #[arg(long, value_name = "MEANING=NAME,…", help_heading = HEADING)]
    columns: Vec<String>,
    /// What one row is; needed for request logs other than JMeter's.
    #[arg(long, value_name = "KIND", help_heading = HEADING)]
    each_row: Option<EachRow>,
    /// The decimal mark; needed if numbers such as 2.451 are ambiguous.
    #[arg(long, value_name = "MARK", help_heading = HEADING)]
    decimal: Option<Decimal>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum EachRow {
    /// One request. Gives the count, error rate, mean and percentiles per configuration.
    Request,
    /// One whole run. Gives means with confidence intervals.
    Trial,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Decimal {
    Point,
    Comma,
}

impl UserTableArgs {
    pub(crate) fn is_given(&self) -> bool {
        !self.columns.is_empty() || self.each_row.is_some() || self.decimal.is_some()
    }

    /// Rejects directories, pipes and devices if a CSV option is given, which needs regular files.
    pub(crate) fn check_paths(&self, paths: &[PathBuf]) -> Result<(), Failure> {
        if !self.is_given() {
            return Ok(());
        }
        for path in paths {
            let cause = match path.metadata().map(|metadata| metadata.file_type()) {
                Ok(kind) if kind.is_dir() => {
                    "is a directory, but --columns, --each-row and --decimal are only for your own CSV files: name the files, as in DIR/*.csv"
                }
                Ok(kind) if kind.is_fifo() || kind.is_char_device() => {
                    "is a pipe or a device, but a CSV file is read more than once: save it to a file first"
                }
                _ => continue,
            };
            return Err(Failure::usage(format!("{} {cause}", path.display())));
        }
        Ok(())
    }

    pub(crate) fn choices(&self) -> Result<Choices, Failure> {
        let mut choices: Choices = self.columns.join(",").parse().map_err(Failure::usage)?;
        choices.each_row = self.each_row.map(|kind| match kind {
            EachRow::Request => RowKind::Request,
            EachRow::Trial => RowKind::Trial,
        });
        choices.decimal = self.decimal.map(|mark| match mark {
            Decimal::Point => '.',
            Decimal::Comma => ',',
        });
        let arguments = std::env::args_os().skip(1);
        choices.command = vec!["telegraft".to_owned()];
        choices
            .command
            .extend(arguments.map(|word| word.display().to_string()));
        Ok(choices)
    }
}
