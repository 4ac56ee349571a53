//! The options and the output that `telegraft table` and `telegraft plot` share.

use std::fs;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use telegraft_analysis::report::query::{Filter, Output, Query, QueryError, is_saved_table};
use telegraft_analysis::report::{Arguments, is_user_table};
use telegraft_types::say;

use crate::exit::{Exit, Failure};
use crate::user_table::UserTableArgs;
use crate::{out_file, output};

pub(crate) const LAYOUT: &str = "Layout";

pub(crate) const SETTINGS_HELP: &str = "\
Settings are spelled as in `telegraft bench`: replicas, clients, rate, rtt,
message-bytes, batch and so on. There are also workload, system, op, trial,
role (leader or follower) and directory. --list shows those of your results.

Metrics:
  throughput          successful operations per second
  mean, p50, p99, max response time; any other percentile works too
  error-rate          operations that did not succeed, in percent
  data-rate           message bytes sent per second
  cpu, memory         cores used and peak MB: the sum over all replicas, or
                      by role the mean per replica
  messages-per-op     Raft messages of all replicas per operation
  cpu-per-op          CPU time of all replicas per operation
  fsyncs-per-op       one replica's fsyncs per operation
  failover            write outage after a fault
  catch-up            time from a fault's end until its replica has caught up
  join-time           time from a new replica's start until it is a voter
  election-time       median time from a leader crash until a new leader
  delivery-latency    median time from a send until a member has the message
  max-rate            the highest rate that `telegraft find-max` found";

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Selection")]
pub(crate) struct QueryArgs {
    /// Result directories, directories that contain some, or your own CSV files.
    #[arg(value_name = "DIR", required = true, help_heading = None::<&str>)]
    paths: Vec<PathBuf>,
    /// Keep only these values, such as rtt=20ms or replicas=3,5; can repeat.
    ///
    /// The value `-` keeps configurations that lack the setting, such as etcd in transport=http,-.
    #[arg(long = "where", value_name = "SETTING=VALUE")]
    filters: Vec<Filter>,
    /// Operations to show, such as send or send,read [default: all together].
    #[arg(long, value_name = "OP,…", value_parser = |ops: &str| format!("op={ops}").parse::<Filter>())]
    op: Option<Filter>,
    /// Normalize to the configuration that differs only in this, such as replicas=1.
    #[arg(long, value_name = "SETTING=VALUE")]
    relative_to: Option<Filter>,
    /// Leave out the 95 % confidence intervals.
    #[arg(long)]
    no_ci: bool,
    /// List the settings with their values, and the metrics.
    #[arg(long)]
    pub(crate) list: bool,
    #[command(flatten)]
    user_table: UserTableArgs,
}

impl QueryArgs {
    /// Writes what `render` returns to `out`, or else to stdout. Warnings go to stderr.
    pub(crate) fn run(
        &self,
        out: Option<&Path>,
        render: impl FnOnce(&Query) -> Result<Output, QueryError>,
    ) -> Result<Exit, Failure> {
        let inputs = Arguments::parse(&self.paths)?.paths;
        let query = self.query(&inputs)?;
        let out = if self.list { None } else { out };
        let rendered = if self.list {
            query.list()
        } else {
            render(&query)
        };
        let Output { bytes, messages } = rendered.map_err(|error| match error {
            QueryError::Input(error) => error.into(),
            other => Failure::usage(other),
        })?;
        if let Some(out) = out {
            self.save(out, &bytes)?;
        } else {
            output::print(&String::from_utf8_lossy(&bytes))?;
        }
        for message in messages {
            say!("{message}");
        }
        Ok(Exit::Done)
    }

    /// Writes a file, unless that would replace an input.
    pub(crate) fn save(&self, out: &Path, bytes: &[u8]) -> Result<(), Failure> {
        let write_error = || Failure::io(format!("write {}", out.display()));
        // Create the directories first: a path such as `new/../runs.csv` resolves only then.
        if let Some(parent) = out.parent() {
            fs::create_dir_all(parent).map_err(write_error())?;
        }
        out_file::check(out, &Arguments::parse(&self.paths)?.paths, is_saved_table)?;
        fs::write(out, bytes).map_err(write_error())?;
        say!("Wrote {}", out.display());
        Ok(())
    }

    /// `inputs` are the paths, without any NAME of `NAME=FILE`.
    fn query(&self, inputs: &[PathBuf]) -> Result<Query, Failure> {
        self.user_table.check_paths(inputs)?;
        let existing = inputs.iter().filter(|path| path.exists());
        let (user_tables, results): (Vec<_>, Vec<_>) =
            existing.partition(|path| is_user_table(path));
        if !results.is_empty() && (!user_tables.is_empty() || self.user_table.is_given()) {
            return Err(Failure::usage(
                "your own CSV files and their options cannot be combined with Telegraft's results",
            ));
        }
        Ok(Query {
            paths: self.paths.clone(),
            choices: if user_tables.is_empty() {
                None
            } else {
                Some(self.user_table.choices()?)
            },
            filters: self.filters.iter().chain(&self.op).cloned().collect(),
            relative_to: self.relative_to.clone(),
            without_intervals: self.no_ci,
        })
    }
}

/// Parses the extension of a file's name.
pub(crate) fn extension<T: FromStr>(path: &Path) -> Option<T> {
    path.extension()?.to_str()?.parse().ok()
}
