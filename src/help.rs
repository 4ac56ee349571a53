//! Texts that the help of several commands shares.

use std::fmt::Write as _;

use telegraft_formats::suite::{BuiltIn, built_in_suites, built_in_workloads};

/// The widest terminal that help is written for. Texts that are not wrapped must fit, too.
pub(crate) const COLUMNS: usize = 80;

/// The headings that options are grouped under.
pub(crate) mod heading {
    pub(crate) const RUNS: &str = "What to run";
    pub(crate) const LOAD: &str = "Load";
    pub(crate) const CLUSTER: &str = "Cluster";
    pub(crate) const CONDITIONS: &str = "Network and disk emulation";
    pub(crate) const NETWORK: &str = "Network";
    pub(crate) const OUTPUT: &str = "Output";
}

/// The exit codes of the commands that load a cluster.
pub(crate) const EXIT_CODES: &str = "\
Exit codes:
  0    done
  1    failed
  2    invalid arguments
  3    a guarantee was violated: for example, an acknowledged message was lost
  99   a workload missed its SLO
  105  interrupted; the results so far are kept";

/// Leaves an argument to `--help`, unless its id is one of the words of `ids`.
pub(crate) fn short_only_if_in(ids: &str, arg: clap::Arg) -> clap::Arg {
    let is_usual = ids.split(' ').any(|id| arg.get_id() == id);
    arg.hide_short_help(!is_usual)
}

/// Lists the built-in suites with their descriptions.
pub(crate) fn suites() -> String {
    described("Built-in suites", &built_in_suites())
}

/// Lists the built-in workloads with their descriptions.
pub(crate) fn workloads() -> String {
    described("Built-in workloads", &built_in_workloads())
}

/// Lists the names of the built-in suites, for the short help.
pub(crate) fn suite_names() -> String {
    names("Built-in suites", &built_in_suites())
}

/// Lists the names of the built-in workloads, for the short help.
pub(crate) fn workload_names() -> String {
    names("Built-in workloads", &built_in_workloads())
}

fn described(title: &str, all: &[BuiltIn]) -> String {
    let width = all.iter().map(|one| one.name.len()).max().unwrap_or(0);
    let mut text = format!("{title}:");
    for BuiltIn { name, description } in all {
        write!(text, "\n  {name:width$}  {description}").expect("a string takes every text");
    }
    text
}

fn names(title: &str, all: &[BuiltIn]) -> String {
    let names: Vec<&str> = all.iter().map(|one| one.name).collect();
    format!("{title}:\n  {}", names.join(", "))
}

#[cfg(test)]
mod tests;
