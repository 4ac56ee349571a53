//! The result of a comparison.

use telegraft_loadgen::results::Problem;

use super::disturbed::Disturbed;
use super::foreign::Output;
use super::judgement::Regressions;
use super::pairs::Pair;
use super::rows::MetricRow;
use super::setting::Setting;
use super::trend_rows::Trend;
use crate::input::data::Data;
use crate::input::run::{Run, unusual_values};

/// What the two sides of a comparison are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Compared {
    /// Equal configurations from two sources.
    Sides,
    /// Equal configurations from the first and the last of several sources.
    Trend,
    /// Configurations that differ in one setting.
    Setting(Setting),
    /// The odd and the even trials of each configuration.
    Halves,
}

/// The letters of two sides.
pub(super) const A_AND_B: [&str; 2] = ["A", "B"];

/// A comparison. Its lists keep the order of the files.
#[derive(Debug)]
pub struct Comparison {
    pub(super) what: Compared,
    /// The names of both sides, with all directories.
    pub(super) sides: [String; 2],
    /// The names of both sides in sentences, as short as they can be.
    pub(super) short: [String; 2],
    /// The letters of both sides in tables and notes.
    pub(super) letters: [&'static str; 2],
    /// Whether a side is the output of another tool.
    pub(super) foreign: bool,
    /// The largest change that does not matter, as a fraction.
    pub(super) noise: f64,
    pub(super) rows: Vec<MetricRow>,
    /// Configurations without a counterpart.
    pub(super) unpaired: Vec<Unpaired>,
    /// Runs that do not count.
    pub(super) invalid: Vec<Invalid>,
    /// Facts that may invalidate the comparison.
    pub(super) warnings: Vec<String>,
    /// The figures that the output of another tool lacks.
    pub(super) gaps: Vec<String>,
    /// Other differences between the sides.
    pub(super) differs: Vec<String>,
    /// Problems with the files that were read, each with the letter of its side.
    pub(super) problems: Vec<(&'static str, Problem)>,
    /// The values of all sides, if there are more than two.
    pub(super) trend: Option<Trend>,
    /// The regressions, if they were looked for.
    pub(super) regressions: Option<Regressions>,
}

/// A configuration without a counterpart.
#[derive(Debug)]
pub(super) struct Unpaired {
    /// The letter of its side. Comparisons within one directory have all on the first side.
    pub(super) side: &'static str,
    pub(super) configuration: String,
}

/// A run that does not count.
#[derive(Debug)]
pub(super) struct Invalid {
    /// The letter of its side, as in [`Unpaired`].
    pub(super) side: &'static str,
    pub(super) run: String,
    pub(super) why: String,
}

impl Comparison {
    /// Whether there was nothing to compare.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(super) fn new(what: Compared, sides: [String; 2], noise: f64) -> Self {
        Comparison {
            what,
            short: sides.clone(),
            sides,
            letters: A_AND_B,
            foreign: false,
            noise,
            rows: Vec::new(),
            unpaired: Vec::new(),
            invalid: Vec::new(),
            warnings: Vec::new(),
            gaps: Vec::new(),
            differs: Vec::new(),
            problems: Vec::new(),
            trend: None,
            regressions: None,
        }
    }

    /// Notes what is left out of a comparison within one set of directories.
    pub(super) fn take_notes(&mut self, pairs: &[Pair], unpaired: Vec<String>, data: Data) {
        let disturbed = pairs.iter().map(|pair| &pair.disturbed);
        self.warnings.extend(Disturbed::warning(disturbed, None));
        self.take_unpaired(self.letters[0], unpaired);
        self.take_problems(self.letters[0], data);
    }

    pub(super) fn take_unpaired(&mut self, side: &'static str, names: Vec<String>) {
        let of = |configuration| Unpaired {
            side,
            configuration,
        };
        self.unpaired.extend(names.into_iter().map(of));
    }

    pub(super) fn take_warnings(&mut self, output: Output) {
        self.warnings.extend(output.warnings);
        self.gaps.extend(output.gaps);
    }

    pub(super) fn take_problems(&mut self, side: &'static str, data: Data) {
        let invalid = data.runs.iter().filter(|run| !run.valid());
        self.invalid.extend(invalid.map(|run| Invalid {
            side,
            run: run.name.clone(),
            why: invalid_reason(run),
        }));
        let problems = data.problems.into_iter();
        self.problems
            .extend(problems.map(|problem| (side, problem)));
    }
}

/// Returns why a run does not count.
fn invalid_reason(run: &Run) -> String {
    let audit = unusual_values(run.rows.iter().map(|row| row.audit.as_str()), "ok");
    if run.audit_fine() {
        run.verdict()
    } else {
        format!("{}; audit: {audit}", run.verdict())
    }
}
