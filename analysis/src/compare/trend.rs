//! Compares three or more sides, in the order in which they are given.
//!
//! The first and the last side are compared like any two sides. In addition, each row lists the
//! value of every side, and the steps at which the values changed.
//!
//! Steps (change points) are found by binary segmentation: the sides are split where they differ
//! most clearly, and both parts are split again, until no difference is significant. (Scott and
//! Knott, "A cluster analysis method for grouping means in the analysis of variance", Biometrics
//! 30, 1974.) Each possible split gets two tests. One compares all trials before the split with all
//! after it, and so finds the change point even if trials vary a lot. The other compares only the
//! two neighbouring sides, and finds changes that went away again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::comparison::{Compared, Comparison};
use super::differs::{self, BothSides};
use super::names;
use super::pairs::{self, Configuration, Pair};
use super::rows::{self, MetricRow, SideSample};
use super::side::Side;
use super::trend_rows::{Step, Trend, TrendRow, TrendSide};
use super::trial::{self, Statistic, Trial};
use crate::AnalysisError;
use crate::groups::pairing::Difference;
use crate::input::data::Data;
use crate::prose::join_non_empty;

/// The most sides of a trend: a year of weekly measurements.
pub const MOST_SIDES: usize = 52;

/// The letters of the sides.
const LETTERS: [&str; MOST_SIDES] = [
    "A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K", "L", "M", "N", "O", "P", "Q", "R", "S",
    "T", "U", "V", "W", "X", "Y", "Z", "AA", "AB", "AC", "AD", "AE", "AF", "AG", "AH", "AI", "AJ",
    "AK", "AL", "AM", "AN", "AO", "AP", "AQ", "AR", "AS", "AT", "AU", "AV", "AW", "AX", "AY", "AZ",
];

/// Compares the last side with the first, and finds the steps between them. Each side is a
/// list of paths as in [`super::sides`].
///
/// # Errors
/// If a directory does not exist, or a file has an unknown format.
///
/// # Panics
/// If there are fewer than two sides, or more than [`MOST_SIDES`].
pub fn trend(sides: &[Vec<PathBuf>], noise: f64) -> Result<Comparison, AnalysisError> {
    assert!(
        (2..=MOST_SIDES).contains(&sides.len()),
        "a trend has 2 to {MOST_SIDES} sides"
    );
    let paths: Vec<&[PathBuf]> = sides.iter().map(Vec::as_slice).collect();
    let short_names = names::short_names(&paths);
    let short_names = short_names.unwrap_or_else(|| LETTERS.map(str::to_owned).into());
    let mut sides = Vec::new();
    let mut configurations = Vec::new();
    let mut described = Vec::new();
    for ((paths, letter), short_name) in paths.into_iter().zip(LETTERS).zip(short_names) {
        let mut side = Side::read(paths)?;
        configurations.push(side.configurations());
        described.push(TrendSide {
            letter,
            name: side.name(),
            short_name,
            started: side
                .data()
                .and_then(differs::period)
                .map(|[first, _]| first),
            revision: side.data().and_then(revision),
        });
        if let Side::Results(data) = &mut side {
            drop_measurements(data);
        }
        sides.push(side);
    }

    let ends = [&described[0], &described[sides.len() - 1]];
    let names = ends.map(|end| end.name.clone());
    let mut comparison = Comparison::new(Compared::Trend, names, noise);
    comparison.letters = ends.map(|end| end.letter);
    comparison.name_sides(ends.map(|end| end.short_name.clone()));
    comparison.has_other_tool = sides.iter().any(Side::is_other_tool);
    comparison.warnings = vec![differs::NOT_INTERLEAVED.to_owned()];
    comparison.trend = Some(Trend {
        sides: described,
        rows: compare_histories(&mut comparison, &configurations),
    });
    add_warnings(&mut comparison, &sides);
    comparison.add_notes(LETTERS.into_iter().zip(sides));
    Ok(comparison)
}

/// Names the revisions of the builds, if any is known.
fn revision(data: &Data) -> Option<String> {
    let revisions = data
        .environments()
        .filter_map(|environment| environment.git_revision.clone());
    let revisions: BTreeSet<String> = revisions.collect();
    (!revisions.is_empty()).then(|| join_non_empty(revisions, ", "))
}

/// Frees the memory of everything but the rows of `runs.csv`. The configurations keep the
/// histograms that are compared.
fn drop_measurements(data: &mut Data) {
    for run in &mut data.runs {
        run.latencies = BTreeMap::new();
        run.all_latencies.take();
        run.cluster = None;
        run.timeline = None;
        run.stages = Vec::new();
        run.events = Vec::new();
    }
}

/// Fills in the rows of the comparison, and returns those of its trend.
fn compare_histories(comparison: &mut Comparison, sides: &[Vec<Configuration>]) -> Vec<TrendRow> {
    let last = sides.len() - 1;
    let mut neighbours = Vec::new();
    let mut pairs = Vec::new();
    let mut histories = Vec::new();
    for history in configuration_histories(sides) {
        let members = history
            .members()
            .map(|(side, member)| (LETTERS[side], member));
        let members: Vec<_> = members.collect();
        if let [(letter, only)] = members[..] {
            comparison.add_unpaired(letter, vec![only.name()]);
            continue;
        }
        neighbours.extend(members.array_windows::<2>().copied());
        let pair = history.first_and_last();
        histories.push((history, pair.is_some().then_some(pairs.len())));
        pairs.extend(pair);
    }
    let warnings = pairs::match_warnings(neighbours.into_iter());
    comparison.warnings.extend(warnings);
    comparison.compare_pairs(pairs);

    let mut trend_rows = Vec::new();
    for (history, pair) in histories {
        trend_rows.extend(history.rows(comparison, pair));
        let is_in_pair = |side: usize| pair.is_some() && (side == 0 || side == last);
        for (side, member) in history.members().filter(|(side, _)| !is_in_pair(*side)) {
            for doubt in member.doubts() {
                comparison.doubts.push((LETTERS[side], doubt));
            }
        }
    }
    // The times after faults are corrected for multiple tests as their own group.
    let (fault_times, others) = trend_rows
        .iter_mut()
        .filter(|row| row.has_ratios)
        .partition(|row| row.statistic.is_fault_time());
    find_steps(comparison, fault_times);
    find_steps(comparison, others);
    trend_rows
}

/// Finds the steps of all rows. If a row changed from the first side to the last, there must be a
/// step, so its tests are corrected only for the number of its possible positions. In all other
/// rows, the tests are corrected for the number of these rows, too.
fn find_steps(comparison: &Comparison, trend_rows: Vec<&mut TrendRow>) {
    let changed = |row: &TrendRow| {
        row.change
            .is_some_and(|index| comparison.rows[index].differs())
    };
    let unchanged_rows = trend_rows.iter().filter(|row| !changed(row)).count();
    for row in trend_rows {
        let mut estimated_sides: Vec<(usize, &SideSample)> =
            row.values.iter().enumerate().collect();
        estimated_sides.retain(|(_, sample)| sample.estimate.is_some());
        let positions = estimated_sides.len().saturating_sub(1);
        let tests = if changed(row) {
            positions * TESTS_PER_POSITION
        } else {
            positions * TESTS_PER_POSITION * unchanged_rows
        };
        let test = |before: &[(usize, &SideSample)], after: &[(usize, &SideSample)]| {
            let [before, after] = [before, after].map(|sides| {
                let samples: Vec<&SideSample> = sides.iter().map(|(_, sample)| *sample).collect();
                SideSample::pooled(&samples)
            });
            let difference = rows::unpaired_difference([&before, &after], comparison.noise)?
                .corrected_for(tests);
            difference.is_significant().then_some(difference)
        };
        let mut ends = splits(&estimated_sides, &test);
        ends.push(estimated_sides.len());
        let mut steps = Vec::new();
        let mut start = 0;
        for (&split, &end) in ends.iter().zip(&ends[1..]) {
            if let Some(change) = test(&estimated_sides[start..split], &estimated_sides[split..end])
            {
                let (next_side, _) = estimated_sides[split];
                steps.push(Step { next_side, change });
            }
            start = split;
        }
        row.steps = steps;
    }
}

/// The number of tests in [`splits`] for each possible position of a step.
const TESTS_PER_POSITION: usize = 2;

/// Returns the indexes of the sides that begin a new segment, in ascending order.
fn splits<T>(sides: &[T], test: &impl Fn(&[T], &[T]) -> Option<Difference>) -> Vec<usize> {
    let tested = (1..sides.len()).flat_map(|index| {
        let pooled = test(&sides[..index], &sides[index..]);
        let neighbours = test(&sides[index - 1..index], &sides[index..=index]);
        let differences = [pooled, neighbours].into_iter().flatten();
        differences.filter_map(move |tested| Some((index, tested.p()?)))
    });
    let most_significant = tested.min_by(|(_, a), (_, b)| a.total_cmp(b));
    let Some((index, _)) = most_significant else {
        return Vec::new();
    };
    let mut starts = splits(&sides[..index], test);
    starts.push(index);
    let later = splits(&sides[index..], test);
    starts.extend(later.into_iter().map(|later| index + later));
    starts
}

/// Adds warnings about each side, and about differences between neighbouring sides that may
/// invalidate a step.
fn add_warnings(comparison: &mut Comparison, sides: &[Side]) {
    let data = |index: usize| sides[index].data();
    for index in 0..sides.len() {
        if let Some(data) = data(index) {
            let warnings = differs::side_warnings(data, LETTERS[index]);
            comparison.warnings.extend(warnings);
        }
        let before = index.checked_sub(1).and_then(data);
        if let (Some(before), Some(after)) = (before, data(index)) {
            let both = BothSides {
                data: [before, after],
                letters: [LETTERS[index - 1], LETTERS[index]],
            };
            comparison.warnings.extend(both.neighbour_warnings());
        }
    }
    let ends = [&sides[0], &sides[sides.len() - 1]];
    let shared_runs = differs::shared_runs(ends, comparison.letters);
    comparison.gaps.extend(shared_runs);
    if let [Some(first), Some(last)] = ends.map(Side::data) {
        let both = BothSides {
            data: [first, last],
            letters: comparison.letters,
        };
        comparison.other_differences = both.expected_differences();
    }
}

/// The same configuration on all sides, or `None` where a side lacks it.
struct ConfigurationHistory<'a> {
    by_side: Vec<Option<&'a Configuration>>,
}

/// Returns all configurations, in order of their first appearance.
fn configuration_histories(sides: &[Vec<Configuration>]) -> Vec<ConfigurationHistory<'_>> {
    let mut histories: Vec<ConfigurationHistory<'_>> = Vec::new();
    for (side, configurations) in sides.iter().enumerate() {
        let latest = histories
            .iter()
            .filter_map(|history| history.members().last());
        let latest: Vec<&Configuration> = latest.map(|(_, member)| member).collect();
        for configuration in configurations {
            let matched = configuration.find_match(configurations, &latest);
            let index = matched.unwrap_or_else(|| {
                let by_side = vec![None; sides.len()];
                histories.push(ConfigurationHistory { by_side });
                histories.len() - 1
            });
            histories[index].by_side[side] = Some(configuration);
        }
    }
    histories
}

impl<'a> ConfigurationHistory<'a> {
    /// The sides that have the configuration.
    fn members(&self) -> impl Iterator<Item = (usize, &'a Configuration)> {
        let members = self.by_side.iter().enumerate();
        members.filter_map(|(side, member)| Some((side, (*member)?)))
    }

    /// Pairs the first side with the last, if both have the configuration.
    fn first_and_last(&self) -> Option<Pair> {
        let last = self.by_side.len() - 1;
        let first = self.by_side[0]?;
        let latest = self.by_side[last]?;
        // Take the trials from the whole history: if any side lacks histograms, the first and last
        // must not use theirs.
        let included = self.trials();
        let side = |index: usize, configuration: &Configuration| -> Vec<Trial> {
            let excluded = configuration
                .trials
                .iter()
                .filter(|trial| trial.is_excluded);
            included[index].iter().chain(excluded).cloned().collect()
        };
        Some(Pair {
            sides: [side(0, first), side(last, latest)],
            ..first.pair_with(latest)
        })
    }

    /// Returns the included trials of each side.
    fn trials(&self) -> Vec<Vec<Trial>> {
        let included_trials = |member: &Option<&Configuration>| {
            let trials = member
                .iter()
                .flat_map(|configuration| &configuration.trials);
            trials.filter(|trial| !trial.is_excluded).cloned().collect()
        };
        let mut trials: Vec<Vec<Trial>> = self.by_side.iter().map(included_trials).collect();
        trial::unify_percentiles(&mut trials);
        trials
    }

    /// Returns the rows of the configuration, without steps. `pair` is the index of the pair of its
    /// first and last side.
    fn rows(&self, comparison: &Comparison, pair: Option<usize>) -> Vec<TrendRow> {
        let (_, configuration) = self.members().next().expect("a history has a member");
        let trials = self.trials();
        let keys = rows::keys(trials.iter().flatten());
        let has_ratios = !self
            .members()
            .any(|(_, member)| member.has_faults_in_other_duration(configuration));
        let row = |(op, statistic): &(&str, Statistic)| {
            let is_same_row = |row: &MetricRow| {
                pair == Some(row.pair) && row.op == *op && row.statistic == *statistic
            };
            let values = trials
                .iter()
                .map(|trials| SideSample::from_trials(trials, op, *statistic));
            TrendRow {
                workload: configuration.workload.clone(),
                system: configuration.system.clone(),
                op: (*op).to_owned(),
                statistic: *statistic,
                is_total: rows::is_total(op, &keys),
                values: values.collect(),
                has_ratios,
                change: comparison.rows.iter().position(is_same_row),
                steps: Vec::new(),
            }
        };
        keys.iter().map(row).collect()
    }
}
