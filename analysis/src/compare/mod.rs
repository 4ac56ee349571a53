//! Compares configurations: of two result directories, with two values of a setting, or with
//! themselves.
//!
//! | file | contents |
//! |---|---|
//! | `side.rs`, `trial.rs` | one side, and the measurements of one trial |
//! | `other_tools/` | the same for the output of other tools |
//! | `pairs.rs`, `by_setting.rs` | which configurations are compared |
//! | `rows.rs`, `stalls.rs` | the ratios with their intervals, and how many trials stalled |
//! | `fault_times.rs` | the write outage, the catch-up time and the join time |
//! | `absolute_change.rs` | the difference of two means, for stalls and for times without a ratio |
//! | `comparison.rs` | the result of a comparison |
//! | `trend.rs`, `trend_rows.rs` | three or more sides |
//! | `regressions.rs`, `judgement.rs` | changes for the worse beyond a limit |
//! | `control.rs`, `differs.rs` | machine drift, and other confounders |
//! | `distortions.rs` | warnings about the values that a report would mark |
//! | `names.rs`, `write/` | the comparison as text, Markdown and JSON |
//!
//! A row compares one statistic, such as the p99 of one operation or the write outage, between a
//! pair of configurations. The values of a setting are compared as in reports, by paired trials
//! (`crate::groups::pairing`). Other comparisons have no paired trials, so they use Welch's
//! interval. The printed interval decides whether a difference is reported.

mod absolute_change;
mod by_setting;
mod comparison;
mod control;
mod differs;
mod distortions;
mod fault_times;
mod judgement;
mod names;
mod other_tools;
mod pairs;
mod regressions;
mod rows;
mod side;
#[cfg(test)]
mod simulation_tests;
mod stalls;
mod trend;
mod trend_rows;
mod trial;
mod write;

use std::path::PathBuf;

pub use comparison::Comparison;
use comparison::{A_AND_B, Compared};
use differs::BothSides;
pub use judgement::{Judgement, Regressions};
use pairs::SuiteParts;
use side::Side;
use telegraft_formats::results::SAME_BUILD;
#[doc(inline)]
pub use telegraft_formats::settings::Setting;
pub use trend::{MOST_SIDES, trend};

use crate::AnalysisError;
use crate::input::data::Data;
use crate::input::run::Run;

/// Compares `b` with `a`. Each side is a list of result directories (or of directories that contain
/// some), or of files with the output of YCSB, `hey`, `oha` or etcd's `benchmark`. `noise`
/// is the threshold of [`crate::stats::judge`].
///
/// # Errors
/// If a directory does not exist, or a file has an unknown format.
pub fn sides(a: &[PathBuf], b: &[PathBuf], noise: f64) -> Result<Comparison, AnalysisError> {
    let paths = [a, b].map(|paths| {
        let shown = paths
            .iter()
            .map(|path| telegraft_formats::home::shown(path));
        shown.collect::<Vec<_>>().join(", ")
    });
    let short_names = names::short_names(&[a, b]);
    let a = Side::read(a)?;
    let b = Side::read(b)?;
    let names = if a.name() == b.name() {
        paths
    } else {
        [a.name(), b.name()]
    };
    let mut comparison = Comparison::new(Compared::Sides, names, noise);
    let letters = comparison.letters;
    comparison.name_sides(match short_names.as_deref() {
        Some([a, b]) => [a.clone(), b.clone()],
        _ => letters.map(str::to_owned),
    });
    comparison.has_other_tool = a.is_other_tool() || b.is_other_tool();
    let configurations_a = a.configurations();
    let configurations_b = b.configurations();
    let pairs = if let (Side::Results(one), Side::Results(other)) = (&a, &b) {
        let both = BothSides {
            data: [one, other],
            letters,
        };
        comparison.systems_differ = both.systems_differ();
        comparison.warnings = both.warnings();
        comparison.other_differences = both.expected_differences();
        let matching = pairs::matches(&configurations_a, &configurations_b);
        let lettered = matching
            .pairs
            .iter()
            .map(|[a, b]| [(letters[0], *a), (letters[1], *b)]);
        comparison.warnings.extend(pairs::match_warnings(lettered));
        for (letter, names) in letters.into_iter().zip(matching.unmatched) {
            comparison.add_unpaired(letter, names);
        }
        matching.pairs.iter().map(|[a, b]| a.pair_with(b)).collect()
    } else {
        comparison.warnings = differs::other_tool_warnings(&a, &b);
        pairs::cross_product(&configurations_a, &configurations_b)
    };
    comparison
        .gaps
        .extend(differs::shared_runs([&a, &b], letters));
    comparison.compare_pairs(pairs);
    comparison.add_notes(letters.into_iter().zip([a, b]));
    Ok(comparison)
}

/// Compares the configurations in `directories` that differ only in `setting`, each with the first
/// or lowest value.
///
/// # Errors
/// If a directory does not exist.
pub fn by(
    directories: &[PathBuf],
    setting: Setting,
    noise: f64,
) -> Result<Comparison, AnalysisError> {
    let data = Data::read(directories)?;
    let sides = ["left of the arrow", "right of the arrow"].map(str::to_owned);
    let mut comparison = Comparison::new(Compared::Setting(setting), sides, noise);
    let parts = if setting == Setting::Part {
        SuiteParts::Separate
    } else {
        SuiteParts::Pooled
    };
    let configurations = pairs::configurations_by_machine_and_build(&data, parts);
    by_setting::compare(&mut comparison, &configurations, setting, &data);
    let mut versions = data.runs.iter().filter_map(Run::baseline_version);
    if let Some(first) = versions.next()
        && let Some(other) = versions.find(|version| *version != first)
    {
        comparison.gaps.push(format!(
            "the baseline's runs come from different binaries: {first} and {other}"
        ));
    }
    let rows = data.runs.iter().map(Run::config);
    let mut versions = rows.filter_map(|row| row.system_version.as_ref());
    if setting == Setting::Build && versions.any(|version| version.ends_with(SAME_BUILD)) {
        comparison.warnings.push(differs::SAME_BINARY.to_owned());
    }
    comparison.add_notes([(A_AND_B[0], Side::Results(Box::new(data)))]);
    Ok(comparison)
}

/// Compares the odd trials of each configuration with its even ones. Both are the same
/// configuration, so every difference is a false alarm.
///
/// # Errors
/// If a directory does not exist.
pub fn halves(directories: &[PathBuf], noise: f64) -> Result<Comparison, AnalysisError> {
    let data = Data::read(directories)?;
    let sides = ["odd trials", "even trials"].map(str::to_owned);
    let mut comparison = Comparison::new(Compared::Halves, sides, noise);
    let configurations = pairs::configurations_by_machine_and_build(&data, SuiteParts::Pooled);
    let (pairs, unpaired) = pairs::halves(&configurations);
    comparison.compare_pairs(pairs);
    comparison.add_unpaired(A_AND_B[0], unpaired);
    comparison.add_notes([(A_AND_B[0], Side::Results(Box::new(data)))]);
    Ok(comparison)
}
