//! Texts that the help of several commands shares.

use std::fmt::Write as _;

use clap::Arg;
use telegraft_formats::suite::{BuiltIn, built_in_suites, built_in_workloads};

/// The widest terminal that help is written for. Texts that are not wrapped must fit, too.
pub(crate) const COLUMNS: usize = 80;

/// The headings that options are grouped under.
pub(crate) mod heading {
    pub(crate) const COMMON: &str = "Common options";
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

/// The layout of a help that is too long to have its examples at the end.
pub(crate) const EXAMPLES_FIRST: &str =
    "{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}{all-args}{after-help}";

/// Lists the `common` options under one heading in this order, and leaves the others to `--help`.
pub(crate) fn common_first(common: &[&str], arg: Arg) -> Arg {
    match common.iter().position(|id| arg.get_id() == id) {
        Some(position) => arg.help_heading(heading::COMMON).display_order(position),
        None if arg.is_positional() => arg,
        None => arg.hide_short_help(true),
    }
}

/// Makes the long help of an option one paragraph, followed by a line for each of its values.
pub(crate) fn compact(arg: Arg) -> Arg {
    let Some(help) = arg.get_long_help().or(arg.get_help()) else {
        return arg;
    };
    let mut text = help.to_string().replace("\n\n", " ");
    for value in arg.get_possible_values() {
        if let Some(meaning) = value.get_help() {
            text += &format!("\n- {}: {meaning}", value.get_name());
        }
    }
    let takes_values = arg.get_action().takes_values();
    arg.long_help(text).hide_possible_values(takes_values)
}

/// Lists the built-in suites with their descriptions.
pub(crate) fn suites() -> String {
    list_with_descriptions("Built-in suites", &built_in_suites())
}

/// Lists the built-in workloads with their descriptions.
pub(crate) fn workloads() -> String {
    list_with_descriptions("Built-in workloads", &built_in_workloads())
}

/// Lists the names of the built-in suites, for the short help.
pub(crate) fn suite_names() -> String {
    names("Built-in suites", &built_in_suites())
}

/// Lists the names of the built-in workloads, for the short help.
pub(crate) fn workload_names() -> String {
    names("Built-in workloads", &built_in_workloads())
}

fn list_with_descriptions(title: &str, built_ins: &[BuiltIn]) -> String {
    let width = built_ins
        .iter()
        .map(|built_in| built_in.name.len())
        .max()
        .unwrap_or(0);
    let mut text = format!("{title}:");
    for BuiltIn { name, description } in built_ins {
        write!(text, "\n  {name:width$}  {description}").expect("a string takes every text");
    }
    text
}

fn names(title: &str, built_ins: &[BuiltIn]) -> String {
    let names: Vec<&str> = built_ins.iter().map(|built_in| built_in.name).collect();
    format!("{title}:\n  {}", names.join(", "))
}

#[cfg(test)]
mod tests;
