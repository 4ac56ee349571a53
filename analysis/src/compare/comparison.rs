//! The result of a comparison.

use serde::Serialize;
use telegraft_formats::results::{OrOther, Problem, RunLine, RunVerdict};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::judgement::Regressions;
use super::pairs::{Pair, Selection};
use super::rows::{self, Correction, MetricRow};
use super::side::Side;
use super::stalls::Stalls;
use super::trend_rows::Trend;
use crate::groups::causes::{mixed_throughput_rules_warning, summarise};
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::situations::SituationOutcome;
use crate::lists::distinct;
use crate::prose::text_if;
use crate::report::document::Doubt;
use crate::report::sections::precision::shortfalls;
use crate::report::wording::load::poll_notes;

/// What the two sides of a comparison are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Compared {
    /// Equal configurations from two sources.
    #[default]
    Sides,
    /// Equal configurations from the first and the last of several sources.
    Trend,
    /// Configurations that differ in one setting.
    Setting(Setting),
    /// The odd and the even trials of each configuration.
    Halves,
}

impl Compared {
    /// Whether both sides come from the same directories.
    pub(super) fn has_one_source(self) -> bool {
        matches!(self, Compared::Setting(_) | Compared::Halves)
    }
}

/// The letters that stand for the two sides in tables and notes.
pub(super) const A_AND_B: [&str; 2] = ["A", "B"];

/// A comparison. Its lists keep the order of the files.
#[derive(Debug, Default)]
pub struct Comparison {
    pub(super) compared: Compared,
    /// The names of both sides, with all directories.
    pub(super) sides: [String; 2],
    /// The names of both sides in sentences, as short as they can be.
    pub(super) short_names: [String; 2],
    /// How sentences refer to the first side: by its name, or by its values of the compared
    /// setting.
    pub(super) baseline: String,
    /// The letters of both sides in tables and notes.
    pub(super) letters: [&'static str; 2],
    /// Whether a side is the output of another tool.
    pub(super) has_other_tool: bool,
    /// Whether two sides have no system in common.
    pub(super) systems_differ: bool,
    /// The largest change that does not matter, as a fraction.
    pub(super) noise: f64,
    pub(super) pairs: Vec<Pair>,
    /// The result rows, computed from the included trials.
    pub(super) rows: Vec<MetricRow>,
    /// For each configuration with stalls, how many included trials stalled on each side.
    pub(super) stalls: Vec<Stalls>,
    /// Configurations without a counterpart.
    pub(super) unpaired: Vec<Unpaired>,
    /// The invalid runs that the comparison leaves out.
    pub(super) invalid: Vec<InvalidRun>,
    /// The invalid runs at which the system may be at fault, and not only the measurement.
    pub(super) failed: Vec<InvalidRun>,
    /// Facts that may invalidate the comparison.
    pub(super) warnings: Vec<String>,
    /// Why a report would mark the compared configurations, each with the letter of its side.
    pub(super) doubts: Vec<(&'static str, Doubt)>,
    /// Messages about missing metrics or runs, which make a check for regressions incomplete.
    pub(super) gaps: Vec<String>,
    /// Other differences between the sides.
    pub(super) other_differences: Vec<String>,
    /// Sentences on the polls that a share of reads or a search's rate excludes.
    pub(super) poll_notes: Vec<String>,
    /// Problems with the files that were read, each with the letter of its side.
    pub(super) problems: Vec<(&'static str, Problem)>,
    /// The values of all sides, if there are more than two.
    pub(super) trend: Option<Trend>,
    /// The result of the check for regressions; `None` until that check has run.
    pub(super) regressions: Option<Regressions>,
}

/// A configuration without a counterpart.
#[derive(Debug, Serialize)]
pub(super) struct Unpaired {
    /// The letter of the configuration's side. A comparison within one directory always uses the
    /// first letter.
    pub(super) side: &'static str,
    pub(super) configuration: String,
}

/// An invalid run.
#[derive(Debug, Serialize)]
pub(super) struct InvalidRun {
    /// The letter of the run's side. A comparison within one directory always uses the first
    /// letter.
    pub(super) side: &'static str,
    pub(super) run: String,
    pub(super) why: String,
    /// The run's verdict, by which similar runs are listed together.
    #[serde(skip)]
    pub(super) verdict: OrOther<RunVerdict>,
}

impl Comparison {
    /// Whether there was nothing to compare.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(super) fn new(compared: Compared, sides: [String; 2], noise: f64) -> Self {
        Comparison {
            compared,
            short_names: sides.clone(),
            baseline: sides[0].clone(),
            sides,
            letters: A_AND_B,
            noise,
            ..Comparison::default()
        }
    }

    /// Explains why a side has no included trial. Returns `None` if both sides have one.
    pub(super) fn why_no_trials(&self) -> Option<String> {
        let lacks_valid_trials = |side: &usize| {
            self.pairs
                .iter()
                .all(|pair| pair.sides[*side].iter().all(|trial| trial.is_excluded))
        };
        let empty_sides: Vec<usize> = (0..2).filter(lacks_valid_trials).collect();
        let is_on_empty_side = |run: &&InvalidRun| {
            self.compared.has_one_source()
                || empty_sides
                    .iter()
                    .any(|side| self.letters[*side] == run.side)
        };
        let invalid_runs = self.invalid.iter().filter(is_on_empty_side);
        let reasons = distinct(invalid_runs.map(|run| run.why.as_str()));
        let side_name = match (empty_sides.as_slice(), self.compared) {
            ([], _) | (_, Compared::Halves) => return None,
            ([side], Compared::Setting(_)) => self.letters[*side].to_owned(),
            ([side], _) => self.short_names[*side].clone(),
            _ => "either side".to_owned(),
        };
        if self.pairs.is_empty() || reasons.is_empty() {
            return None;
        }
        Some(format!(
            "no run of {side_name} is valid ({})",
            reasons.join(", ")
        ))
    }

    /// Puts letters in brackets after a space, if the sides have different sources.
    pub(super) fn side_suffix(&self, letters: &str) -> String {
        text_if(!self.compared.has_one_source(), format!(" ({letters})"))
    }

    /// Sets the names of both sides in sentences.
    pub(super) fn name_sides(&mut self, short_names: [String; 2]) {
        self.baseline.clone_from(&short_names[0]);
        self.short_names = short_names;
    }

    /// Compares the included trials of each pair of configurations.
    pub(super) fn compare_pairs(&mut self, pairs: Vec<Pair>) {
        self.pairs = pairs;
        // Intervals between the values of a setting are not widened for multiple tests, so that
        // they match the report's.
        let correction = match self.compared {
            Compared::Setting(_) => Correction::Uncorrected,
            _ => Correction::Bonferroni,
        };
        (self.rows, self.stalls) = self.compare(Selection::Included, correction);
        self.doubts = self.doubts_of_pairs();
    }

    /// Returns the rows and the stalls of the selected trials.
    pub(super) fn compare(
        &self,
        selection: Selection,
        correction: Correction,
    ) -> (Vec<MetricRow>, Vec<Stalls>) {
        let mut rows = rows::rows(&self.pairs, selection, self.noise);
        if correction == Correction::Bonferroni {
            rows::correct_for_multiple_tests(&mut rows);
        }
        let stalls = Stalls::for_pairs(&self.pairs, selection, self.noise, correction);
        (rows, stalls)
    }

    pub(super) fn add_unpaired(&mut self, side: &'static str, names: Vec<String>) {
        for configuration in names {
            self.unpaired.push(Unpaired {
                side,
                configuration,
            });
        }
    }

    /// Notes what is wrong with the runs and files of all sides. Each side comes with its letter.
    pub(super) fn add_notes(&mut self, sides: impl IntoIterator<Item = (&'static str, Side)>) {
        let sides: Vec<_> = sides.into_iter().collect();
        let results = sides.iter().filter_map(|(_, side)| side.data());
        let runs = results.flat_map(|data| &data.runs);
        self.warnings.extend(mixed_throughput_rules_warning(runs));
        for (letter, side) in sides {
            match side {
                Side::Results(data) => {
                    let side_suffix =
                        text_if(!self.compared.has_one_source(), format!(" of {letter}"));
                    for cause in summarise(data.runs.iter()) {
                        let runs = counted(cause.runs, "run");
                        let advice = cause.worst.advice(cause.arrival).trim_end_matches('.');
                        self.warnings.push(format!(
                            "in {runs}{side_suffix}, {:#}. {advice}",
                            cause.worst
                        ));
                    }
                    let in_side =
                        text_if(!self.compared.has_one_source(), format!("in {letter}, "));
                    for clause in [data.missing_runs(), data.program_changes()].concat() {
                        self.warnings.push(format!("{in_side}{clause}"));
                    }
                    self.poll_notes.extend(poll_notes(&data));
                    self.gaps.extend(data.unfinished());
                    for shortfall in shortfalls(&data) {
                        if shortfall.is_unfinished {
                            self.gaps.push(shortfall.text.clone());
                        }
                        self.warnings.push(shortfall.text);
                    }
                    self.add_problems(letter, *data);
                }
                Side::OtherTool(output) => {
                    self.warnings.extend(output.warnings);
                    self.gaps.extend(output.gaps);
                }
            }
        }
    }

    fn add_problems(&mut self, side: &'static str, data: Data) {
        if !data.situations.is_empty() {
            let situations = counted(data.situations.len(), "situation");
            let violated = data
                .situations
                .iter()
                .filter(|situation| situation.outcome == SituationOutcome::Violated);
            self.warnings.push(format!(
                "not compared (no metrics): {situations} of {side} ({} violated); see `telegraft report`",
                violated.count()
            ));
        }
        if data.lost_runs > 0 {
            let runs = counted(data.lost_runs, "run");
            let text = format!("excluded (no readable row): {runs} of {side}");
            self.warnings.push(text);
        }
        let describe = |run: &Run| InvalidRun {
            side,
            run: run.name.clone(),
            why: invalid_reason(run),
            verdict: run.line().verdict.clone(),
        };
        let excluded = data.runs.iter().filter(|run| !run.is_included());
        self.invalid.extend(excluded.map(describe));
        let failed = data.runs.iter().filter(|run| has_failed(run));
        self.failed.extend(failed.map(describe));
        let problems = data.problems.into_iter();
        self.problems
            .extend(problems.map(|problem| (side, problem)));
    }
}

/// Whether a run has another flaw than an overloaded generator or an interruption.
fn has_failed(run: &Run) -> bool {
    use RunVerdict::{GeneratorSaturated, Interrupted, ScheduleMissed};
    let measurement_flaws = [GeneratorSaturated, ScheduleMissed, Interrupted];
    let system_worked =
        |row: &RunLine| row.counts() || measurement_flaws.iter().any(|flaw| row.verdict == *flaw);
    !(run.is_complete() && run.audit_ok_or_skipped() && run.rows.iter().all(system_worked))
}

/// Returns the reason why a run is invalid.
fn invalid_reason(run: &Run) -> String {
    if run.audit_ok_or_skipped() {
        run.verdict()
    } else {
        format!("{}; audit: {}", run.verdict(), run.audits())
    }
}
