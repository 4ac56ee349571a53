//! The result of a comparison in one sentence.

use telegraft_formats::results::{ELECTION, FIRST_WRITE};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{SEEN, counted};

use super::change::{INCONCLUSIVE, ranges};
use crate::compare::comparison::{Compared, Comparison};
use crate::compare::pairs::{Names, Subject};
use crate::compare::rows::MetricRow;
use crate::compare::stalls::Stalls;
use crate::compare::trend_rows::{Trend, TrendRow, step_towards};
use crate::compare::trial::Statistic;
use crate::input::op::is_apart;
use crate::lists::{listed, text_if};
use crate::number::{TIMES, percent_off, times};
use crate::stats::{Estimate, MIN_TRIALS, Verdict};

/// Most readers ask for throughput first. So a latency is named instead only if it changed more than
/// this many times as much.
const THROUGHPUT_WEIGHT: f64 = 2.0;

/// A row without a difference is uncertain if its interval allows this factor. In a common range it would hide the others.
const UNCERTAIN: f64 = 2.0;

/// The rows of one configuration.
struct ConfigurationRows<'a> {
    rows: Vec<&'a MetricRow>,
}

/// The combined verdict of all rows of one configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Faster,
    Slower,
    /// Some rows are faster, and some are slower.
    Both,
    /// No row differs, but one side alone has too many failures for a percentile.
    Failures,
    NoDifferenceSeen,
    /// No row could be tested.
    Unknown,
}

impl Comparison {
    /// Returns the result in one sentence, and a second one if rows are uncertain. It names the largest difference, the largest one in the
    /// other direction, and how many other configurations differ. After
    /// [`Comparison::find_regressions`], it states the judgement instead.
    pub fn sentence(&self) -> String {
        if let Some(found) = self.regressions.as_ref().filter(|_| !self.is_empty()) {
            return self.sentence_of_check(found);
        }
        let no_pairs = || self.is_empty().then(|| self.why_no_pairs());
        if let Some(why) = self.why_no_valid_trials().or_else(no_pairs) {
            return format!("There is nothing to compare: {why}.");
        }
        if self.what == Compared::Halves {
            return self.halves();
        }
        let groups = self.groups();
        if groups.iter().all(|group| group.state() == State::Unknown) {
            return self.too_few_trials_text();
        }
        let heaviest = |verdict| {
            let rows = groups.iter().filter_map(|group| group.largest_row(verdict));
            rows.max_by(|one, other| weight_of(one).total_cmp(&weight_of(other)))
        };
        let (faster, slower) = (heaviest(Verdict::Faster), heaviest(Verdict::Slower));
        let (first, second) = match (faster, slower) {
            (Some(faster), Some(slower)) if weight_of(slower) > weight_of(faster) => {
                (Some(slower), Some(faster))
            }
            (Some(faster), slower) => (Some(faster), slower),
            (None, slower) => (slower, None),
        };
        let failing = groups.iter().find_map(ConfigurationRows::failing);
        let mut text = match (first, failing) {
            (Some(row), _) => self.finding(row) + &self.place(row) + &self.since(row),
            (None, Some(failing)) => {
                format!("Only {}{}", self.one_side_fails(failing), self.step_text())
            }
            (None, None) if self.stalls.iter().any(|it| it.difference.is_significant()) => {
                let range = range(groups.iter());
                let start = if is_inconclusive(groups.iter()) {
                    "The stall frequency differs, and the rest is inconclusive"
                } else {
                    "Only the stall frequency differs significantly"
                };
                format!("{start}{range}{}", self.step_text())
            }
            (None, None) => self.no_difference(&groups) + &range(groups.iter()) + &self.step_text(),
        };
        if let (Some(first), Some(second)) = (first, second) {
            text += ", but ";
            text += &if first.names == second.names {
                predicate(second.into(), None)
            } else {
                self.finding(second)
            };
            if first.pair != second.pair {
                text += &self.place(second);
            }
        }
        if let (Some(_), Some(failing)) = (first, failing) {
            text += &format!("; only {}", self.one_side_fails(failing));
        }
        let failing = failing.map(|(row, _)| row);
        let named = [first, second, failing].map(|row| row.map(|row| row.pair));
        let others = groups
            .iter()
            .filter(|group| !named.contains(&Some(group.rows[0].pair)));
        let others: Vec<&ConfigurationRows<'_>> = match first.or(failing) {
            Some(_) => others.collect(),
            // The sentence already speaks of all configurations without a difference.
            None => others.filter(|g| g.state() == State::Unknown).collect(),
        };
        text += &self.others(&others);
        if let Some(stalls) = self.stalls.iter().find(|it| it.difference.is_significant()) {
            text += &format!("; {}", self.stalls_finding(stalls));
        }
        let names_product = first.is_some_and(|row| row.subject == Subject::Product);
        if names_product && self.machine_change(&self.rows).is_some() {
            text += "; the control (null) changed too, so this may be machine drift";
        }
        text + "." + &uncertain_text(&groups)
    }

    /// Names the uncertain rows that the sentence counts, from the widest interval. A check has its own limit instead.
    pub(super) fn uncertain_rows(&self) -> Vec<String> {
        let groups = self.groups();
        let (mut rows, _) = by_certainty(&groups);
        rows.retain(|_| self.regressions.is_none());
        rows.sort_by(|one, other| largest_factor(other).total_cmp(&largest_factor(one)));
        rows.iter()
            .map(|row| row.configuration() + &intervals(&[row]))
            .collect()
    }

    /// Returns the rows of each configuration. `null` says something only about the machine, so it is left out unless
    /// there is nothing else.
    fn groups(&self) -> Vec<ConfigurationRows<'_>> {
        let only_null = self.rows.iter().all(|row| row.subject == Subject::Null);
        let mut rows: Vec<&MetricRow> = self.rows.iter().collect();
        rows.retain(|row| only_null || row.subject != Subject::Null);
        let pairs = rows.chunk_by(|one, other| one.pair == other.pair);
        let pairs = pairs.map(<[_]>::to_vec);
        pairs.map(|rows| ConfigurationRows { rows }).collect()
    }

    fn why_no_pairs(&self) -> String {
        let [a, b] = &self.short;
        match self.what {
            Compared::Sides | Compared::Trend => {
                let advice = ". Their systems differ, so add --by system";
                let advice = text_if(self.systems_differ, advice);
                format!("{a} and {b} have no configuration in common{advice}")
            }
            Compared::Setting(Setting::Part) => "no part repeats a configuration".to_owned(),
            Compared::Setting(it) => format!("no two configurations differ in {} alone", it.name()),
            Compared::Halves => {
                "no configuration has both a valid odd and a valid even trial".to_owned()
            }
        }
    }

    /// Says that nothing could be tested, and what to do.
    fn too_few_trials_text(&self) -> String {
        let few = |side: usize| {
            let counts = self.rows.iter().map(|row| row.sides[side].count());
            counts.max().is_some_and(|most| most < MIN_TRIALS)
        };
        let [a, b] = &self.short;
        let who = match (self.what, few(0), few(1)) {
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
            "{who} too few trials for a significance test: {}.",
            self.advice()
        )
    }

    /// Says how to get enough trials.
    fn advice(&self) -> String {
        if self.foreign {
            format!("give the output of {MIN_TRIALS} or more runs for each side")
        } else {
            let least = match self.what {
                Compared::Halves => MIN_TRIALS * 2,
                _ => MIN_TRIALS,
            };
            format!("run with --trials {least} or more")
        }
    }

    fn halves(&self) -> String {
        let tested = self.rows.iter().filter(|row| row.is_tested());
        let tested = tested.count();
        if tested == 0 {
            return self.too_few_trials_text();
        }
        let alarms: Vec<&MetricRow> = self.rows.iter().filter(|row| row.differs()).collect();
        let changes = alarms.iter().filter_map(|row| row.ratio());
        let largest = changes.fold(0.0, |most, it| (it.value - 1.0).abs().max(most));
        let rows = counted(tested, "row");
        if alarms.is_empty() {
            format!(
                "A/A test: as expected, odd and even trials show no significant difference in {rows}{}.{}",
                range(self.groups().iter()),
                uncertain_text(&self.groups())
            )
        } else {
            format!(
                "A/A test: odd and even trials differ significantly in {} of {rows}, so changes of up \
                 to {} % may be noise here.",
                alarms.len(),
                percent_off(1.0 + largest)
            )
        }
    }

    /// Returns a clause such as `after has too many failures to measure p50 send latency in chat`, where `after` is a side.
    fn one_side_fails(&self, (row, side): (&MetricRow, usize)) -> String {
        let whose = match self.what {
            Compared::Setting(_) => self.letters[side],
            _ => &self.short[side],
        };
        format!(
            "{whose} has too many failures to measure {}{}",
            metric(row.into()),
            self.place(row)
        )
    }

    fn no_difference(&self, groups: &[ConfigurationRows<'_>]) -> String {
        let sides = match (self.what, &self.short) {
            (Compared::Setting(_), _) => format!("{} and the other values", self.baseline),
            (_, [a, b]) => format!("{a} and {b}"),
        };
        if is_inconclusive(groups.iter()) {
            format!("The comparison of {sides} is inconclusive")
        } else {
            format!("No significant difference between {sides}")
        }
    }

    /// Returns a clause about the largest step within a trend whose first and last side do not differ.
    fn step_text(&self) -> String {
        let steps = self.trend.iter().flat_map(|trend| {
            let rows = trend.rows.iter();
            let rows = rows.filter(|row| row.is_total || is_apart(&row.op));
            rows.filter_map(move |row| {
                // The clause names only the two sides next to the step, so compute the ratio from these two alone.
                let after = row.steps.first()?.at;
                let before = row.values[..after]
                    .iter()
                    .rposition(|side| side.estimate.is_some())?;
                let ratio = row.values[after].divided_by(&row.values[before])?;
                Some((row, [before, after].map(|at| &trend.sides[at]), ratio))
            })
        });
        let largest = steps.max_by(|(a, _, of_a), (b, _, of_b)| {
            weight(a.measure, *of_a).total_cmp(&weight(b.measure, *of_b))
        });
        let Some((row, [before, after], ratio)) = largest else {
            return String::new();
        };
        let names = Names::of_sides(&before.short, &after.short);
        let changed = Changed {
            op: &row.op,
            is_total: row.is_total,
            measure: row.measure,
            ratio: ratio.value,
        };
        format!(
            ", but in between, {} {}{}",
            names.subject,
            predicate(changed, Some(&names)),
            within(self.name_of(&row.workload, &row.system))
        )
    }

    /// Describes a row's change: `after has 5 % higher throughput than before`, with the names of the sides.
    pub(super) fn finding(&self, row: &MetricRow) -> String {
        let [a, b] = &self.short;
        let names = row.names.clone().unwrap_or_else(|| Names::of_sides(a, b));
        format!("{} {}", names.subject, predicate(row.into(), Some(&names)))
    }

    /// Describes a change in stalls: `after stalls in 6 of 30 trials in chat (before: 0 of 30)`, with the names of the sides.
    pub(super) fn stalls_finding(&self, stalls: &Stalls) -> String {
        let pair = &self.pairs[stalls.pair];
        let [[in_a, of_a], [in_b, of_b]] = stalls.sides;
        let [a, b] = &self.short;
        let names = pair.names.clone().unwrap_or_else(|| Names::of_sides(a, b));
        let (subject, other) = (names.subject, names.other);
        let condition = format!(" {}", names.condition);
        let place = match pair.names {
            Some(_) => format!(" in {}", pair.workload),
            None => within(self.name_of(&pair.workload, &pair.system)),
        };
        let condition = condition.trim_end();
        format!(
            "{subject} stalls in {in_b} of {of_b} trials{condition}{place} ({other}: {in_a} of {of_a})"
        )
    }

    /// Returns where a row was measured, for the end of a clause: ` in chat (telegraft ×3)`.
    pub(super) fn place(&self, row: &MetricRow) -> String {
        within(self.name(row))
    }

    /// Returns the name of a row's configuration. Sentences that name the sides by their settings have the system already.
    fn name(&self, row: &MetricRow) -> Option<String> {
        match &row.names {
            Some(_) => Some(row.workload.clone()),
            None => self.name_of(&row.workload, &row.system),
        }
    }

    /// Returns the workload, and the system if there are several: `chat (telegraft ×3)`. Other tools have no workloads.
    fn name_of(&self, workload: &str, system: &str) -> Option<String> {
        match (self.foreign, self.several_systems()) {
            (true, _) => None,
            (false, true) => Some(format!("{workload} ({system})")),
            (false, false) => Some(workload.to_owned()),
        }
    }

    /// Names the first side of a trend at which the row's change is seen.
    pub(super) fn since(&self, row: &MetricRow) -> String {
        let of_row = |trend: &Trend| {
            let is_it = |one: &&TrendRow| {
                let change = one.change.map(|at| &self.rows[at]);
                change.is_some_and(|change| std::ptr::eq(change, row))
            };
            let step = step_towards(&trend.rows.iter().find(is_it)?.steps, row)?;
            Some(format!(", since {}", trend.sides[step.at].short))
        };
        self.trend.as_ref().and_then(of_row).unwrap_or_default()
    }

    /// Sums up the configurations that the sentence has not named, for example `; faster in 2 other
    /// workloads and no significant difference in 3`.
    fn others(&self, others: &[&ConfigurationRows<'_>]) -> String {
        let inside = matches!(self.what, Compared::Setting(_));
        if let ([only], false) = (others, inside) {
            return format!("; {}", self.other(only));
        }
        let noun = if inside {
            "comparison"
        } else if self.several_systems() {
            "configuration"
        } else {
            "workload"
        };
        let mut parts: Vec<String> = Vec::new();
        for (state, how) in [
            (State::Faster, "faster"),
            (State::Slower, "slower"),
            (State::Both, "mixed results"),
            (State::Failures, "too many failures"),
            (State::NoDifferenceSeen, "no significant difference"),
            (State::Unknown, "too few trials"),
        ] {
            let groups = others.iter().copied();
            let groups = groups.filter(|group| group.state() == state);
            let count = groups.clone().count();
            if count == 0 {
                continue;
            }
            let is_open = state == State::NoDifferenceSeen && is_inconclusive(groups.clone());
            let how = if is_open { INCONCLUSIVE } else { how };
            let mut part = match parts[..] {
                [] => format!("{how} in {}", counted(count, &format!("other {noun}"))),
                _ => format!("{how} in {count}"),
            };
            if state == State::Unknown {
                part += &format!(" ({})", self.advice());
            }
            if state == State::NoDifferenceSeen {
                part += &range(groups);
            }
            parts.push(part);
        }
        text_if(!parts.is_empty(), format!("; {}", listed(&parts, "and")))
    }

    /// Describes the only configuration that the sentence has not named.
    fn other(&self, group: &ConfigurationRows<'_>) -> String {
        let row = group.rows[0];
        let place = self.place(row);
        let name = self.name(row).unwrap_or_else(|| row.workload.clone());
        match group.state() {
            State::NoDifferenceSeen if is_inconclusive([group].into_iter()) => {
                format!("{name} is {INCONCLUSIVE}{}", range([group].into_iter()))
            }
            State::NoDifferenceSeen => {
                format!(
                    "no significant difference{place}{}",
                    range([group].into_iter())
                )
            }
            State::Failures => format!("{name} has too many failures on one side"),
            State::Unknown => format!("{name} has too few trials ({})", self.advice()),
            State::Faster => format!("{name} is faster, too"),
            State::Slower => format!("{name} is slower, too"),
            State::Both => format!("{name} has mixed results"),
        }
    }

    /// Whether the rows have different systems, so that a workload alone does not identify them.
    fn several_systems(&self) -> bool {
        let mut systems = self.rows.iter().filter(|row| row.subject != Subject::Null);
        let first = systems.next().map(|row| &row.system);
        systems.any(|row| Some(&row.system) != first)
    }
}

impl<'a> ConfigurationRows<'a> {
    /// Returns the row with the largest difference of this kind. Rows over all operations come first.
    fn largest_row(&self, verdict: Verdict) -> Option<&'a MetricRow> {
        let rows = self.rows.iter().copied();
        rows.filter(|row| row.verdict() == Some(verdict))
            .max_by(|one, other| {
                let total = one.is_total.cmp(&other.is_total);
                total.then(weight_of(one).total_cmp(&weight_of(other)))
            })
    }

    /// Returns the first row whose percentile is unknown on exactly one side because of failures, and that side's index.
    fn failing(&self) -> Option<(&'a MetricRow, usize)> {
        let failing_side =
            |row: &&'a MetricRow| match row.sides.each_ref().map(|it| it.beyond_timeout > 0) {
                [true, false] if row.sides[1].count() > 0 => Some((*row, 0)),
                [false, true] if row.sides[0].count() > 0 => Some((*row, 1)),
                _ => None,
            };
        self.rows.iter().find_map(failing_side)
    }

    fn state(&self) -> State {
        let any = |verdict| self.rows.iter().any(|row| row.verdict() == Some(verdict));
        match (any(Verdict::Faster), any(Verdict::Slower)) {
            (true, true) => State::Both,
            (true, false) => State::Faster,
            (false, true) => State::Slower,
            (false, false) if self.failing().is_some() => State::Failures,
            (false, false) if any(Verdict::NoDifferenceSeen) || any(Verdict::WithinNoise) => {
                State::NoDifferenceSeen
            }
            (false, false) => State::Unknown,
        }
    }
}

fn within(name: Option<String>) -> String {
    name.map_or(String::new(), |name| format!(" in {name}"))
}

/// Returns the rows that sum up these configurations.
fn main_rows<'a>(groups: impl Iterator<Item = &'a ConfigurationRows<'a>>) -> Vec<&'a MetricRow> {
    let rows = groups.flat_map(|group| {
        let has_main = group.rows.iter().any(|row| row.is_main && row.is_tested());
        let rows = group.rows.iter().copied();
        rows.filter(move |row| row.is_main || !has_main)
    });
    rows.collect()
}

/// Whether a row that sums up these configurations has too wide an interval to say that they do not differ.
fn is_inconclusive<'a>(groups: impl Iterator<Item = &'a ConfigurationRows<'a>>) -> bool {
    let mut rows = main_rows(groups).into_iter();
    rows.any(|row| row.difference.is_some_and(|it| it.is_inconclusive()))
}

/// Returns the largest factor, in either direction, that the interval of a row allows.
fn largest_factor(row: &MetricRow) -> f64 {
    let interval = row.ratio().and_then(|it| it.interval);
    interval.map_or(1.0, |it| it.high.max(it.low.recip()))
}

fn is_uncertain(row: &&MetricRow) -> bool {
    largest_factor(row) >= UNCERTAIN
}

/// Gives the range of the rows' intervals for each measure: ` (throughput −9 to +10 %)`.
fn intervals(rows: &[&MetricRow]) -> String {
    let each = ranges(rows.iter().copied()).into_iter();
    let each = each.map(|(measure, range)| format!("{} {}", measure.noun(), range.as_changes()));
    let all = each.reduce(|one, other| format!("{one}, {other}"));
    all.map_or(String::new(), |all| format!(" ({all})"))
}

/// Gives the intervals of configurations without a difference, unless [`uncertain_text`] does.
fn range<'a>(groups: impl Iterator<Item = &'a ConfigurationRows<'a>>) -> String {
    let rows = main_rows(groups);
    if rows.iter().any(is_uncertain) {
        return String::new();
    }
    intervals(&rows)
}

/// Returns the main rows of the configurations without a difference: the uncertain ones, and the others.
fn by_certainty<'a>(
    groups: &'a [ConfigurationRows<'a>],
) -> (Vec<&'a MetricRow>, Vec<&'a MetricRow>) {
    let groups = groups
        .iter()
        .filter(|it| it.state() == State::NoDifferenceSeen);
    main_rows(groups).into_iter().partition(is_uncertain)
}

/// Counts the uncertain rows, and gives the intervals of the others.
fn uncertain_text(groups: &[ConfigurationRows<'_>]) -> String {
    let (uncertain, others) = by_certainty(groups);
    if uncertain.is_empty() {
        return String::new();
    }
    let others = match intervals(&others) {
        none if none.is_empty() => none,
        range => format!("; the other CIs are narrower{range}"),
    };
    let rows = counted(uncertain.len(), "row");
    format!(" In {rows}, the CI includes a {UNCERTAIN}× difference{others}.")
}

pub(super) fn weight_of(row: &MetricRow) -> f64 {
    row.ratio().map_or(0.0, |ratio| weight(row.measure, ratio))
}

/// Returns how much a measure changed in either direction, weighted for choosing the row that the sentence names.
fn weight(measure: Statistic, ratio: Estimate) -> f64 {
    let change = ratio.value.ln().abs();
    match measure {
        Statistic::OkPerS | Statistic::Arrived => change * THROUGHPUT_WEIGHT,
        Statistic::P50 | Statistic::P99 => change,
    }
}

/// The change of one statistic of one operation, for a sentence.
#[derive(Clone, Copy)]
pub(super) struct Changed<'a> {
    op: &'a str,
    /// Whether the change covers all operations of its workload, as in [`MetricRow::is_total`].
    is_total: bool,
    measure: Statistic,
    ratio: f64,
}

impl<'a> From<&'a MetricRow> for Changed<'a> {
    fn from(row: &'a MetricRow) -> Self {
        Changed {
            op: &row.op,
            is_total: row.is_total,
            measure: row.measure,
            ratio: row.ratio().map_or(1.0, |ratio| ratio.value),
        }
    }
}

/// Returns the predicate of the sentence, for example `has 10 % higher p50 send latency than before`. Without
/// `names`, the part with `than` is left out.
pub(super) fn predicate(changed: Changed<'_>, names: Option<&Names>) -> String {
    let than = match names {
        Some(names) if names.condition.is_empty() => format!(" than {}", names.other),
        Some(names) => format!(" {} than {}", names.condition, names.other),
        None => String::new(),
    };
    let change = match changed.ratio {
        TIMES.. => format!("{}× higher", times(changed.ratio)),
        1.0.. => format!("{} % higher", percent_off(changed.ratio)),
        _ => format!("{} % lower", percent_off(changed.ratio)),
    };
    format!("has {change} {}{than}", metric(changed))
}

/// Names what changed: `throughput`, `p99 send latency`.
fn metric(changed: Changed<'_>) -> String {
    let noun = changed.measure.noun();
    match (changed.measure, changed.op) {
        (Statistic::OkPerS, op) if !changed.is_total => format!("{op} {noun}"),
        (Statistic::OkPerS | Statistic::Arrived, _) => noun.to_owned(),
        (_, SEEN) => format!("{noun} delivery latency"),
        (_, ELECTION) => format!("{noun} election time"),
        (_, FIRST_WRITE) => format!("{noun} time from leader kill to first write"),
        (_, "all") => format!("{noun} latency"),
        (_, op) => format!("{noun} {op} latency"),
    }
}
