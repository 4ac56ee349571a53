//! The result of a comparison in one sentence.

use telegraft_formats::results::{ELECTION, FIRST_WRITE};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{SEEN, counted};

use super::change::{INCONCLUSIVE, TIME_WORDS, absolute_amount, ranges};
use crate::compare::absolute_change::AbsoluteChange;
use crate::compare::comparison::{Compared, Comparison};
use crate::compare::pairs::{PairKind, SideWording};
use crate::compare::rows::MetricRow;
use crate::compare::stalls::Stalls;
use crate::compare::trend_rows::{Trend, TrendRow, step_towards};
use crate::compare::trial::{Statistic, is_beside_load};
use crate::lists::present;
use crate::number::{change_in_words, percent_off, than_or_as};
use crate::prose::{listed, text_if};
use crate::stats::{MIN_TRIALS, Verdict};

/// Most readers ask for throughput and the write outage first. So a latency is named instead only
/// if it changed more than this many times as much.
const MAIN_WEIGHT: f64 = 2.0;

/// A row without a significant difference is uncertain if its interval includes this factor. It is
/// listed separately, because it would dominate a range over all rows.
const UNCERTAIN_FACTOR: f64 = 2.0;

/// The rows of one configuration.
struct ConfigurationRows<'a> {
    rows: Vec<&'a MetricRow>,
}

/// A row whose percentile is unknown on exactly one side, because too many operations failed.
#[derive(Clone, Copy)]
struct OneSidedFailure<'a> {
    row: &'a MetricRow,
    side: usize,
}

/// The combined verdict of all rows of one configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CombinedVerdict {
    Faster,
    Slower,
    /// Some rows are faster, and some are slower.
    Mixed,
    /// No row differs, but one side alone has too many failures for a percentile.
    Failures,
    NoDifferenceSeen,
    /// No row could be tested.
    Unknown,
}

impl Comparison {
    /// Returns the result in one sentence, and a second one if rows are uncertain. It names the
    /// largest difference, the largest one in the other direction, and how many other
    /// configurations differ. After [`Comparison::find_regressions`], it states the judgement
    /// instead.
    pub fn sentence(&self) -> String {
        let result = self.result_sentence();
        match self.trend.as_ref().and_then(Trend::measured_out_of_order) {
            Some([earlier, later]) => format!(
                "In the order given ({} was measured after {}): {result}",
                earlier.short_name, later.short_name
            ),
            None => result,
        }
    }

    fn result_sentence(&self) -> String {
        if let Some(found) = &self.regressions
            && !self.is_empty()
        {
            return self.regression_sentence(found);
        }
        if let Some(reason) = self.why_no_trials() {
            return format!("There is nothing to compare: {reason}.");
        }
        if self.is_empty() {
            return format!("There is nothing to compare: {}.", self.why_no_pairs());
        }
        if self.compared == Compared::Halves {
            return self.halves_sentence();
        }
        let groups = self.rows_by_configuration();
        if groups
            .iter()
            .all(|group| group.combined_verdict() == CombinedVerdict::Unknown)
        {
            return self.too_few_trials_text();
        }
        let largest = |verdict| {
            let rows = groups.iter().filter_map(|group| group.largest_row(verdict));
            rows.max_by(|one, other| row_weight(one).total_cmp(&row_weight(other)))
        };
        let mut named = present([largest(Verdict::Faster), largest(Verdict::Slower)]);
        named.sort_by(|one, other| row_weight(other).total_cmp(&row_weight(one)));
        let [first, second] = [0, 1].map(|nth| named.get(nth).copied());
        let one_sided_failure = groups.iter().find_map(ConfigurationRows::one_sided_failure);
        let changed_stalls = self
            .stalls
            .iter()
            .find(|stalls| matches!(stalls.verdict(), Verdict::Faster | Verdict::Slower));
        let mut text = match (first, one_sided_failure) {
            (Some(row), _) => self.full_finding(row),
            (None, Some(failure)) => format!(
                "Only {}{}",
                self.one_sided_failure_text(failure),
                self.step_text()
            ),
            (None, None) if changed_stalls.is_some() => {
                let range = main_intervals_text(&groups);
                let start = if is_inconclusive(&groups) {
                    "The stall frequency differs, and the rest is inconclusive"
                } else {
                    "Only the stall frequency differs significantly"
                };
                format!("{start}{range}{}", self.step_text())
            }
            (None, None) => {
                self.no_difference_text(&groups) + &main_intervals_text(&groups) + &self.step_text()
            }
        };
        if let (Some(first), Some(second)) = (first, second) {
            text += ", but ";
            text += &if self.pairs[first.pair].names == self.pairs[second.pair].names {
                predicate(second.into(), None)
            } else {
                self.finding(second)
            };
            if first.pair != second.pair {
                text += &self.location_clause(second);
            }
        }
        if let (Some(_), Some(one_sided_failure)) = (first, one_sided_failure) {
            text += &format!("; only {}", self.one_sided_failure_text(one_sided_failure));
        }
        let one_sided_failure = one_sided_failure.map(|failure| failure.row);
        let named_pairs = [first, second, one_sided_failure].map(|row| row.map(|row| row.pair));
        let others = groups
            .iter()
            .filter(|group| !named_pairs.contains(&Some(group.rows[0].pair)));
        let others: Vec<&ConfigurationRows<'_>> = match first.or(one_sided_failure) {
            Some(_) => others.collect(),
            // The sentence already speaks of all configurations without a difference.
            None => others
                .filter(|group| group.combined_verdict() == CombinedVerdict::Unknown)
                .collect(),
        };
        text += &self.summarise_others(&others);
        if let Some(stalls) = changed_stalls {
            text += &format!("; {}", self.stalls_finding(stalls));
        }
        let names_system_under_test = first.is_some_and(|row| row.pair_kind == PairKind::UnderTest);
        if names_system_under_test && self.machine_drift(&self.rows).is_some() {
            text += "; the control (null) changed too, so this may be machine drift";
        }
        text + "." + &uncertain_text(&groups)
    }

    /// Names the uncertain rows, with the widest interval first. A regression check lists none,
    /// because it judges rows by its limit.
    pub(super) fn uncertain_rows(&self) -> Vec<String> {
        if self.regressions.is_some() {
            return Vec::new();
        }
        let groups = self.rows_by_configuration();
        let (mut rows, _) = partition_uncertain(&groups);
        rows.sort_by(|one, other| largest_factor(other).total_cmp(&largest_factor(one)));
        rows.iter()
            .map(|row| row.configuration() + &intervals_text(&[row]))
            .collect()
    }

    /// Returns the rows of each configuration. `null` says something only about the machine, so it
    /// is left out unless there is nothing else.
    fn rows_by_configuration(&self) -> Vec<ConfigurationRows<'_>> {
        let only_null = self.rows.iter().all(|row| row.pair_kind == PairKind::Null);
        let mut rows: Vec<&MetricRow> = self.rows.iter().collect();
        rows.retain(|row| only_null || row.pair_kind != PairKind::Null);
        let pairs = rows.chunk_by(|one, other| one.pair == other.pair);
        let pairs = pairs.map(<[_]>::to_vec);
        pairs.map(|rows| ConfigurationRows { rows }).collect()
    }

    fn why_no_pairs(&self) -> String {
        let [a, b] = &self.short_names;
        match self.compared {
            Compared::Sides | Compared::Trend => {
                let advice = ". Their systems differ, so add --by system";
                let advice = text_if(self.systems_differ, advice);
                format!("{a} and {b} have no configuration in common{advice}")
            }
            Compared::Setting(Setting::Part) => "no part repeats a configuration".to_owned(),
            Compared::Setting(setting) => {
                format!("no two configurations differ in {} alone", setting.name())
            }
            Compared::Halves => {
                "no configuration has both a valid odd and a valid even trial".to_owned()
            }
        }
    }

    /// Says that nothing could be tested, and what to do.
    fn too_few_trials_text(&self) -> String {
        if self
            .pairs
            .iter()
            .all(|pair| pair.has_faults_in_other_duration)
        {
            return "Nothing could be tested, because a fault weighs more in a shorter trial: measure \
                    both sides with the same --duration."
                .to_owned();
        }
        let has_too_few = |side: usize| {
            let counts = self.rows.iter().map(|row| row.sides[side].count());
            counts.max().is_some_and(|most| most < MIN_TRIALS)
        };
        let [a, b] = &self.short_names;
        let subject = match (self.compared, has_too_few(0), has_too_few(1)) {
            (_, false, false) => {
                return "Nothing could be tested: the last column of the table says why."
                    .to_owned();
            }
            (Compared::Sides | Compared::Trend, true, true) => format!("{a} and {b} have"),
            (Compared::Sides | Compared::Trend, true, false) => format!("{a} has"),
            (Compared::Sides | Compared::Trend, false, true) => format!("{b} has"),
            _ => "These results have".to_owned(),
        };
        format!(
            "{subject} too few trials for a significance test: {}.",
            self.more_trials_advice()
        )
    }

    /// Says how to get enough trials.
    fn more_trials_advice(&self) -> String {
        let sides = self.pairs.iter().flat_map(|pair| &pair.sides);
        let mut short_sides = sides
            .filter(|side| side.iter().filter(|trial| !trial.is_excluded).count() < MIN_TRIALS);
        if self.has_other_tool {
            format!("give the output of {MIN_TRIALS} or more runs for each side")
        } else if short_sides.any(|side| side.iter().any(|trial| trial.is_external)) {
            format!(
                "run `load` {MIN_TRIALS} or more times for each side, and join their directories with commas"
            )
        } else {
            let min_trials = match self.compared {
                Compared::Halves => MIN_TRIALS * 2,
                _ => MIN_TRIALS,
            };
            format!("run with --trials {min_trials} or more")
        }
    }

    fn halves_sentence(&self) -> String {
        let tested = self.rows.iter().filter(|row| row.is_tested());
        let tested = tested.count();
        if tested == 0 {
            return self.too_few_trials_text();
        }
        let alarms: Vec<&MetricRow> = self.rows.iter().filter(|row| row.differs()).collect();
        let changes = alarms.iter().filter_map(|row| row.ratio());
        let largest = changes
            .map(|ratio| (ratio.value - 1.0).abs())
            .reduce(f64::max);
        let rows = counted(tested, "row");
        if alarms.is_empty() {
            let groups = self.rows_by_configuration();
            format!(
                "A/A test: as expected, odd and even trials show no significant difference in {rows}{}.{}",
                main_intervals_text(&groups),
                uncertain_text(&groups)
            )
        } else {
            // A time after a fault may have no ratio.
            let changes = match largest {
                Some(change) => format!("changes of up to {} %", percent_off(1.0 + change)),
                None => "such differences".to_owned(),
            };
            format!(
                "A/A test: odd and even trials differ significantly in {} of {rows}, so {changes} \
                 may be noise here.",
                alarms.len()
            )
        }
    }

    /// Returns a clause such as `after has too many failures to measure p50 send latency in chat`,
    /// where `after` is a side.
    fn one_sided_failure_text(&self, OneSidedFailure { row, side }: OneSidedFailure<'_>) -> String {
        let side_name = match self.compared {
            Compared::Setting(_) => self.letters[side],
            _ => &self.short_names[side],
        };
        format!(
            "{side_name} has too many failures to measure {}{}",
            metric_name(row.into()),
            self.location_clause(row)
        )
    }

    fn no_difference_text(&self, groups: &[ConfigurationRows<'_>]) -> String {
        let sides = match (self.compared, &self.short_names) {
            (Compared::Setting(_), _) => format!("{} and the other values", self.baseline),
            (_, [a, b]) => format!("{a} and {b}"),
        };
        if is_inconclusive(groups) {
            format!("The comparison of {sides} is inconclusive")
        } else {
            format!("No significant difference between {sides}")
        }
    }

    /// Returns a clause about the largest step within a trend whose first and last side do not
    /// differ.
    fn step_text(&self) -> String {
        let Some(trend) = &self.trend else {
            return String::new();
        };
        let step_weight = |step: &NeighbourStep<'_>| weight(step.row.statistic, step.ratio);
        let largest = trend
            .rows
            .iter()
            .filter(|row| row.is_total || is_beside_load(&row.op))
            .filter_map(first_step)
            .max_by(|one, other| step_weight(one).total_cmp(&step_weight(other)));
        let Some(step) = largest else {
            return String::new();
        };
        let row = step.row;
        let [before, after] = [step.before, step.after].map(|side| &trend.sides[side].short_name);
        let names = SideWording::for_sides(before, after);
        let change = StatisticChange {
            op: &row.op,
            is_total: row.is_total,
            statistic: row.statistic,
            ratio: step.ratio,
            absolute: None,
        };
        format!(
            ", but in between, {} {}{}",
            names.subject,
            predicate(change, Some(&names)),
            in_clause(self.configuration_name(&row.workload, &row.system))
        )
    }

    /// Describes a row's change: `after has 5 % higher throughput than before`, with the names of
    /// the sides.
    pub(super) fn finding(&self, row: &MetricRow) -> String {
        let names = self.side_wording(row.pair);
        format!("{} {}", names.subject, predicate(row.into(), Some(&names)))
    }

    /// Describes a change in stalls: `after stalls in 6 of 30 trials in chat (before: 0 of 30)`,
    /// with the names of the sides.
    pub(super) fn stalls_finding(&self, stalls: &Stalls) -> String {
        let [stalled_a, stalled_b] = stalls.sides.map(|side| side.stalled);
        let [trials_a, trials_b] = stalls.sides.map(|side| side.trials);
        let SideWording {
            subject,
            condition,
            other,
        } = self.side_wording(stalls.pair);
        let condition = format!(" {condition}");
        let location = in_clause(self.pair_name(stalls.pair));
        let condition = condition.trim_end();
        format!(
            "{subject} stalls in {stalled_b} of {trials_b} trials{condition}{location} ({other}: {stalled_a} of {trials_a})"
        )
    }

    /// Returns where a row was measured, for the end of a clause: ` in chat (telegraft ×3)`.
    pub(super) fn location_clause(&self, row: &MetricRow) -> String {
        in_clause(self.pair_name(row.pair))
    }

    /// Returns the name of a pair's configuration. Sentences that name the sides by their settings
    /// have the system already.
    fn pair_name(&self, pair: usize) -> Option<String> {
        let pair = &self.pairs[pair];
        match pair.names {
            Some(_) => Some(pair.workload.clone()),
            None => self.configuration_name(&pair.workload, &pair.system),
        }
    }

    fn side_wording(&self, pair: usize) -> SideWording {
        let [a, b] = &self.short_names;
        let names = self.pairs[pair].names.clone();
        names.unwrap_or_else(|| SideWording::for_sides(a, b))
    }

    /// Returns the workload, and the system if there are several: `chat (telegraft ×3)`. Other
    /// tools have no workloads.
    fn configuration_name(&self, workload: &str, system: &str) -> Option<String> {
        match (self.has_other_tool, self.has_several_systems()) {
            (true, _) => None,
            (false, true) => Some(format!("{workload} ({system})")),
            (false, false) => Some(workload.to_owned()),
        }
    }

    /// Like [`Self::finding`], with its configuration, and the first side of a trend that shows it.
    pub(super) fn full_finding(&self, row: &MetricRow) -> String {
        let since = self
            .first_changed_side(row)
            .map(|side| format!(", since {side}"));
        self.finding(row) + &self.location_clause(row) + &since.unwrap_or_default()
    }

    fn first_changed_side(&self, row: &MetricRow) -> Option<&str> {
        let trend = self.trend.as_ref()?;
        let trend_row = trend.rows.iter().find(|trend_row| {
            trend_row
                .change
                .is_some_and(|index| std::ptr::eq(&self.rows[index], row))
        })?;
        let step = step_towards(&trend_row.steps, row)?;
        Some(trend.sides[step.next_side].short_name.as_str())
    }

    /// Sums up the configurations that the sentence has not named, for example `; faster in 2 other
    /// workloads and no significant difference in 3`.
    fn summarise_others(&self, others: &[&ConfigurationRows<'_>]) -> String {
        let is_by_setting = matches!(self.compared, Compared::Setting(_));
        if !is_by_setting && let [only] = others {
            return format!("; {}", self.describe_only_other(only));
        }
        let noun = if is_by_setting {
            "comparison"
        } else if self.has_several_systems() {
            "configuration"
        } else {
            "workload"
        };
        let mut parts: Vec<String> = Vec::new();
        for (verdict, outcome) in [
            (CombinedVerdict::Faster, "faster"),
            (CombinedVerdict::Slower, "slower"),
            (CombinedVerdict::Mixed, "mixed results"),
            (CombinedVerdict::Failures, "too many failures"),
            (
                CombinedVerdict::NoDifferenceSeen,
                "no significant difference",
            ),
            (CombinedVerdict::Unknown, "too few trials"),
        ] {
            let groups = others.iter().copied();
            let groups = groups.filter(|group| group.combined_verdict() == verdict);
            let count = groups.clone().count();
            if count == 0 {
                continue;
            }
            let inconclusive =
                verdict == CombinedVerdict::NoDifferenceSeen && is_inconclusive(groups.clone());
            let outcome = if inconclusive { INCONCLUSIVE } else { outcome };
            let mut part = match parts[..] {
                [] => format!("{outcome} in {}", counted(count, &format!("other {noun}"))),
                _ => format!("{outcome} in {count}"),
            };
            if verdict == CombinedVerdict::Unknown {
                part += &format!(" ({})", self.more_trials_advice());
            }
            if verdict == CombinedVerdict::NoDifferenceSeen {
                part += &main_intervals_text(groups);
            }
            parts.push(part);
        }
        text_if(!parts.is_empty(), format!("; {}", listed(&parts, "and")))
    }

    /// Describes the only configuration that the sentence has not named.
    fn describe_only_other(&self, group: &ConfigurationRows<'_>) -> String {
        let row = group.rows[0];
        let location = self.location_clause(row);
        let name = self
            .pair_name(row.pair)
            .unwrap_or_else(|| row.workload.clone());
        let intervals = main_intervals_text([group]);
        match group.combined_verdict() {
            CombinedVerdict::NoDifferenceSeen if is_inconclusive([group]) => {
                format!("{name} is {INCONCLUSIVE}{intervals}")
            }
            CombinedVerdict::NoDifferenceSeen => {
                format!("no significant difference{location}{intervals}")
            }
            CombinedVerdict::Failures => format!("{name} has too many failures on one side"),
            CombinedVerdict::Unknown => {
                format!("{name} has too few trials ({})", self.more_trials_advice())
            }
            CombinedVerdict::Faster => format!("{name} is faster, too"),
            CombinedVerdict::Slower => format!("{name} is slower, too"),
            CombinedVerdict::Mixed => format!("{name} has mixed results"),
        }
    }

    /// Whether the rows have different systems, so that a workload alone does not identify them.
    fn has_several_systems(&self) -> bool {
        let mut systems = self
            .rows
            .iter()
            .filter(|row| row.pair_kind != PairKind::Null);
        let first = systems.next().map(|row| &row.system);
        systems.any(|row| Some(&row.system) != first)
    }
}

impl<'a> ConfigurationRows<'a> {
    /// Returns the row with the largest difference of this kind. Rows over all operations and the
    /// write outage come first.
    fn largest_row(&self, verdict: Verdict) -> Option<&'a MetricRow> {
        let rows = self.rows.iter().copied();
        rows.filter(|row| row.verdict() == Some(verdict))
            .max_by(|one, other| {
                let rank = |row: &MetricRow| row.is_total || row.statistic == Statistic::Outage;
                rank(one)
                    .cmp(&rank(other))
                    .then(row_weight(one).total_cmp(&row_weight(other)))
            })
    }

    /// Returns the configuration's first one-sided failure.
    fn one_sided_failure(&self) -> Option<OneSidedFailure<'a>> {
        for &row in &self.rows {
            let [a, b] = &row.sides;
            match (a.has_too_many_failures(), b.has_too_many_failures()) {
                (true, false) if b.count() > 0 => return Some(OneSidedFailure { row, side: 0 }),
                (false, true) if a.count() > 0 => return Some(OneSidedFailure { row, side: 1 }),
                _ => {}
            }
        }
        None
    }

    fn combined_verdict(&self) -> CombinedVerdict {
        let any = |verdict| self.rows.iter().any(|row| row.verdict() == Some(verdict));
        match (any(Verdict::Faster), any(Verdict::Slower)) {
            (true, true) => CombinedVerdict::Mixed,
            (true, false) => CombinedVerdict::Faster,
            (false, true) => CombinedVerdict::Slower,
            (false, false) if self.one_sided_failure().is_some() => CombinedVerdict::Failures,
            (false, false) if any(Verdict::NoDifferenceSeen) || any(Verdict::WithinNoise) => {
                CombinedVerdict::NoDifferenceSeen
            }
            (false, false) => CombinedVerdict::Unknown,
        }
    }
}

/// A step of a trend, between the sides with the indexes `before` and `after`.
struct NeighbourStep<'a> {
    row: &'a TrendRow,
    before: usize,
    after: usize,
    ratio: f64,
}

/// Returns a row's first step. The sentence names only the two sides next to the step, so the ratio
/// comes from these two alone.
fn first_step(row: &TrendRow) -> Option<NeighbourStep<'_>> {
    let after = row.steps.first()?.next_side;
    let before = row.values[..after]
        .iter()
        .rposition(|side| side.estimate.is_some())?;
    let ratio = row.values[after].divided_by(&row.values[before])?.value;
    Some(NeighbourStep {
        row,
        before,
        after,
        ratio,
    })
}

fn in_clause(name: Option<String>) -> String {
    name.map_or_default(|name| format!(" in {name}"))
}

/// Returns the rows that sum up these configurations.
fn main_rows<'a>(
    groups: impl IntoIterator<Item = &'a ConfigurationRows<'a>>,
) -> Vec<&'a MetricRow> {
    let rows = groups.into_iter().flat_map(|group| {
        let has_main = group.rows.iter().any(|row| row.is_main && row.is_tested());
        let rows = group.rows.iter().copied();
        rows.filter(move |row| row.is_main || !has_main)
    });
    rows.collect()
}

/// Whether a row that sums up these configurations has too wide an interval to say that they do not
/// differ.
fn is_inconclusive<'a>(groups: impl IntoIterator<Item = &'a ConfigurationRows<'a>>) -> bool {
    main_rows(groups)
        .into_iter()
        .any(MetricRow::is_inconclusive)
}

/// Returns the largest factor, in either direction, that the interval of a row allows.
fn largest_factor(row: &MetricRow) -> f64 {
    let interval = row.ratio().and_then(|ratio| ratio.interval);
    interval.map_or(1.0, |interval| interval.high.max(interval.low.recip()))
}

fn is_uncertain(row: &&MetricRow) -> bool {
    largest_factor(row) >= UNCERTAIN_FACTOR
}

/// Gives the range of the rows' intervals for each statistic: ` (throughput −9 to +10 %)`.
fn intervals_text(rows: &[&MetricRow]) -> String {
    let parts: Vec<String> = ranges(rows.iter().copied())
        .into_iter()
        .map(|(statistic, range)| format!("{} {}", statistic.noun(), range.as_changes()))
        .collect();
    text_if(!parts.is_empty(), format!(" ({})", parts.join(", ")))
}

/// Gives the intervals of configurations without a difference, unless [`uncertain_text`] does.
fn main_intervals_text<'a>(groups: impl IntoIterator<Item = &'a ConfigurationRows<'a>>) -> String {
    let rows = main_rows(groups);
    if rows.iter().any(is_uncertain) {
        return String::new();
    }
    intervals_text(&rows)
}

/// Returns the main rows of the configurations without a difference: the uncertain ones, and the
/// others.
fn partition_uncertain<'a>(
    groups: &'a [ConfigurationRows<'a>],
) -> (Vec<&'a MetricRow>, Vec<&'a MetricRow>) {
    let groups = groups
        .iter()
        .filter(|group| group.combined_verdict() == CombinedVerdict::NoDifferenceSeen);
    main_rows(groups).into_iter().partition(is_uncertain)
}

/// Counts the uncertain rows, and gives the intervals of the others.
fn uncertain_text(groups: &[ConfigurationRows<'_>]) -> String {
    let (uncertain, others) = partition_uncertain(groups);
    if uncertain.is_empty() {
        return String::new();
    }
    let range = intervals_text(&others);
    let others = text_if(
        !range.is_empty(),
        format!("; the other CIs are narrower{range}"),
    );
    let rows = counted(uncertain.len(), "row");
    format!(" In {rows}, the CI includes a {UNCERTAIN_FACTOR}× difference{others}.")
}

pub(super) fn row_weight(row: &MetricRow) -> f64 {
    let factor = match row.absolute_change {
        Some(change) => change.resolved_factor(),
        None => row.ratio().map_or(1.0, |ratio| ratio.value),
    };
    weight(row.statistic, factor)
}

/// Returns how much a statistic changed in either direction, weighted for choosing the row that the
/// sentence names.
fn weight(statistic: Statistic, ratio: f64) -> f64 {
    let change = ratio.ln().abs();
    match statistic {
        Statistic::OkPerS | Statistic::DeliveryRatio | Statistic::Outage => change * MAIN_WEIGHT,
        Statistic::P50 | Statistic::P99 | Statistic::CatchUp | Statistic::JoinTime => change,
    }
}

/// The change of one statistic of one operation, for a sentence.
#[derive(Clone, Copy)]
pub(super) struct StatisticChange<'a> {
    op: &'a str,
    /// Whether the change covers all operations of its workload, as in [`MetricRow::is_total`].
    is_total: bool,
    statistic: Statistic,
    ratio: f64,
    /// Replaces `ratio`, if the row has none.
    absolute: Option<AbsoluteChange>,
}

impl<'a> From<&'a MetricRow> for StatisticChange<'a> {
    fn from(row: &'a MetricRow) -> Self {
        StatisticChange {
            op: &row.op,
            is_total: row.is_total,
            statistic: row.statistic,
            ratio: row.ratio().map_or(1.0, |ratio| ratio.value),
            absolute: row.absolute_change,
        }
    }
}

/// Returns the predicate of the sentence, for example
/// `has 10 % higher p50 send latency than before`. Without `names`, the part with `than` is left
/// out.
pub(super) fn predicate(change: StatisticChange<'_>, names: Option<&SideWording>) -> String {
    let than = than_or_as(change.ratio);
    let than = match names {
        Some(names) if names.condition.is_empty() => format!(" {than} {}", names.other),
        Some(names) => format!(" {} {than} {}", names.condition, names.other),
        None => String::new(),
    };
    if change.statistic.is_fault_time() {
        let amount = match change.absolute {
            Some(absolute) => absolute_amount(absolute, change.statistic),
            None => change_in_words(change.ratio, TIME_WORDS),
        };
        return format!("has a {} {amount}{than}", change.statistic.noun());
    }
    let amount = change_in_words(change.ratio, ["lower", "higher", "much"]);
    format!("has {amount} {}{than}", metric_name(change))
}

/// Names what changed: `throughput`, `p99 send latency`.
fn metric_name(change: StatisticChange<'_>) -> String {
    let noun = change.statistic.noun();
    match (change.statistic, change.op) {
        (Statistic::OkPerS, op) if !change.is_total => format!("{op} {noun}"),
        (Statistic::OkPerS | Statistic::DeliveryRatio, _) => noun.to_owned(),
        (_, SEEN) => format!("{noun} delivery latency"),
        (_, ELECTION) => format!("{noun} election time"),
        (_, FIRST_WRITE) => format!("{noun} time from leader kill to first write"),
        (_, "all") => format!("{noun} latency"),
        (_, op) => format!("{noun} {op} latency"),
    }
}
