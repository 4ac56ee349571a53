//! `telegraft compare`: tests which differences between results are larger than noise.

use std::path::{Path, PathBuf};

use telegraft_analysis::compare::{self, Comparison, Judgement, MOST_SIDES, Regressions, Setting};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::workload::counted;
use telegraft_types::say;

use crate::args::Format;
use crate::exit::{Exit, Failure};
use crate::{options, out_file, output};

const EXAMPLE: &str = "\
Examples:
  telegraft compare results/BEFORE results/AFTER
  telegraft compare results/MONDAY results/TUESDAY results/WEDNESDAY
  telegraft compare before-1,before-2 after-1,after-2 --out comparison.md
  telegraft compare results/BEFORE results/AFTER --fail-on-regression 5%
  telegraft compare results/DIR --by mailbox
  telegraft compare results/BEFORE ycsb-1.txt,ycsb-2.txt,ycsb-3.txt

The output begins with the main result. The table compares throughput (ops/s)
and latency (p50, p99), and after equal faults also the write outage, catch-up
and join time. A difference is significant if its confidence interval (CI, in
brackets) excludes 0 and is not wholly within --noise. Otherwise there may still
be a difference: the CI shows how large it could be.

A test needs 3 trials on each side: run `telegraft bench` with --trials 3 or
more, or with --precision 5%. Differences between directories include machine
drift. Settings of one suite (--by) are compared in paired, interleaved trials.

Exit codes:
  0  compared, whatever the result
  1  failed, or there was nothing to compare; with --fail-on-regression also
     if too few trials, missing runs, noise or machine drift could hide a
     regression. A write outage that cannot be tested does not fail the check
  2  invalid arguments
  4  --fail-on-regression found a regression

docs/guide/3-numbers.md explains the verdicts, docs/reference/compare.md the
tests and build checks, and docs/reference/json.md the JSON.";

/// Compare results, and test the differences for significance.
///
/// Two directories: compares the second with the first. Three or more: shows the trend, in the order given. Only matching configurations
/// are compared; the output lists the others.
///
/// Instead of a directory, you can give files with the text output of YCSB, hey, oha or etcd's
/// benchmark. Each run in them is a trial; see docs/reference/other-tools.md.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLE, max_term_width = 80)]
pub(crate) struct Args {
    /// Result directories. Join them with commas to pool their trials: A1,A2 B1,B2.
    #[arg(value_name = "DIR", required = true)]
    directories: Vec<PathBuf>,
    /// Compare the values of this setting within the directories.
    #[arg(
        long,
        value_name = "SETTING",
        value_parser = options::setting_parser(),
        conflicts_with = "halves",
        help_heading = "What to compare"
    )]
    by: Option<Setting>,
    /// Compare odd with even trials, to show run-to-run noise (an A/A test).
    #[arg(long, help_heading = "What to compare")]
    halves: bool,
    /// Ignore changes up to this size.
    #[arg(
        long,
        value_name = "PERCENT",
        default_value_t = Percent(NOISE),
        value_parser = percent,
        help_heading = "Thresholds"
    )]
    noise: Percent,
    /// Exit with 4 on a significant regression larger than this, such as 5%.
    #[arg(
        long,
        value_name = "PERCENT",
        value_parser = percent,
        help_heading = "Thresholds"
    )]
    fail_on_regression: Option<Percent>,
    /// Output format.
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    format: Format,
    /// Also write a Markdown page with all details. The plot of a trend goes next to it.
    #[arg(long, value_name = "FILE.md", help_heading = "Output")]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    let sides: Vec<Vec<PathBuf>> = args
        .directories
        .iter()
        .map(|joined| split_paths(joined))
        .collect();
    let mut comparison = compare(&args, &sides)?;
    if let Some(path) = &args.out {
        let is_earlier_page = |path: &Path| Comparison::is_page(&out_file::content(path));
        out_file::check(path, &sides.concat(), is_earlier_page)?;
    }
    let regressions = args
        .fail_on_regression
        .map(|Percent(limit)| comparison.find_regressions(limit).clone());
    let printed = match args.format {
        Format::Text => comparison.terminal(),
        Format::Json => comparison.json() + "\n",
    };
    output::print(&printed)?;
    if let Some(path) = &args.out {
        let written = comparison.write(path)?;
        let written: Vec<String> = written
            .iter()
            .map(|path| path.display().to_string())
            .collect();
        say!("Comparison: {}", written.join(", "));
    }
    if comparison.is_empty() {
        return Err(Failure::failed("there is nothing to compare"));
    }
    match regressions {
        Some(regressions) => report_regressions(&regressions),
        None => Ok(Exit::Done),
    }
}

fn compare(args: &Args, sides: &[Vec<PathBuf>]) -> Result<Comparison, Failure> {
    let Percent(noise) = args.noise;
    let comparison = match (args.by, args.halves, sides) {
        (Some(setting), _, all) => compare::by(&all.concat(), setting, noise),
        (None, true, all) => compare::halves(&all.concat(), noise),
        (None, false, [a, b]) => compare::sides(a, b, noise),
        (None, false, [] | [_]) => {
            return Err(Failure::usage(
                "only one directory was given: add a second one to compare it with, or compare within it \
                 with --by or --halves",
            ));
        }
        (None, false, several) if several.len() > MOST_SIDES => {
            return Err(Failure::usage(format!(
                "{} directories are given, but a trend has {MOST_SIDES} at most: leave some out, or \
                 join those that belong together with commas",
                several.len()
            )));
        }
        (None, false, several) => compare::trend(several, noise),
    };
    Ok(comparison?)
}

/// Reports regressions on stderr.
fn report_regressions(regressions: &Regressions) -> Result<Exit, Failure> {
    for line in &regressions.found {
        say!("Regression: {line}");
    }
    for line in &regressions.not_judged {
        say!("Not tested: {line}");
    }
    if regressions.without_baseline > 0 {
        let count = counted(regressions.without_baseline, "row");
        say!("Not tested: {count} without a value in the baseline");
    }
    let limit = Percent(regressions.limit);
    let found = regressions.found.len();
    let judged = counted(regressions.judged, "row");
    match regressions.judgement() {
        Judgement::Passed => {
            say!(
                "No regression of more than {limit} in {judged}. The confidence intervals show how large an undetected one could be."
            );
            Ok(Exit::Done)
        }
        Judgement::Regressed => {
            say!("telegraft: {found} of {judged} regressed by more than {limit}");
            Ok(Exit::Regressed)
        }
        Judgement::Incomplete if regressions.judged == 0 => Err(Failure::failed(
            "the regression check failed, because nothing could be tested",
        )),
        Judgement::Incomplete => Err(Failure::failed(format!(
            "the regression check failed, because not everything could be tested; it tested {judged}, \
             and found no regression of more than {limit} there"
        ))),
    }
}

/// Splits paths that are joined with commas. A path that exists is never split.
fn split_paths(path: &Path) -> Vec<PathBuf> {
    match path.to_str() {
        Some(text) if !path.exists() => text
            .split(',')
            .filter(|part| !part.is_empty())
            .map(PathBuf::from)
            .collect(),
        _ => vec![path.to_owned()],
    }
}

/// A fraction that is written as a percentage.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Percent(pub(crate) f64);

impl std::fmt::Display for Percent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Rounding hides that 0.07 × 100 is slightly more than 7.
        write!(f, "{}%", (self.0 * 1e8).round() / 1e6)
    }
}

/// Parses `5%`, `5 %` or `0.05` as 0.05. A number of 1 or more needs its percent sign, because it
/// could mean either.
pub(crate) fn percent(text: &str) -> Result<Percent, String> {
    let number = |text: &str| text.trim().parse::<f64>().ok();
    let (value, has_percent_sign) = match text.trim().strip_suffix('%') {
        Some(percentage) => (number(percentage).map(|value| value / 100.0), true),
        None => (number(text), false),
    };
    match value {
        Some(value) if (0.0..1.0).contains(&value) => Ok(Percent(value)),
        Some(value) if !has_percent_sign && (1.0..100.0).contains(&value) => Err(format!(
            "add a percent sign if you mean {value}%, which is the same as {}",
            value / 100.0
        )),
        _ => Err("expected a percentage from 0% to below 100%, such as 5% or 0.05".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentages_are_read_as_people_write_them() {
        for (text, expected) in [
            ("5%", 0.05),
            ("5 %", 0.05),
            (" 7.5% ", 0.075),
            ("0.05", 0.05),
            ("0", 0.0),
            ("0%", 0.0),
        ] {
            let Percent(found) = percent(text).expect(text);
            assert!((found - expected).abs() < 1e-12, "{text}: {found}");
        }
        let hint = percent("5").expect_err("it is not clear");
        assert!(hint.contains("5%") && hint.contains("0.05"), "{hint}");
        for text in [
            "", "%", "-5%", "100%", "5%%", "5,5%", "five", "NaN", "inf%", "1e9",
        ] {
            let error = percent(text).expect_err(text);
            assert!(error.contains("such as 5%"), "{text}: {error}");
        }
    }

    #[test]
    fn fractions_are_shown_as_percentages() {
        for (fraction, text) in [(0.05, "5%"), (0.07, "7%"), (0.005, "0.5%"), (0.0, "0%")] {
            assert_eq!(Percent(fraction).to_string(), text);
        }
    }
}
