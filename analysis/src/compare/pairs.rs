//! Selects the configurations that are compared with each other.

use std::collections::BTreeSet;
use std::fmt;

use telegraft_formats::results::{Measurement, ResultDir, RunLine, SettingValue};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::AS_NEEDED;

use super::distortions;
use super::trial::{self, Trial};
use crate::groups::differences::changed;
use crate::groups::distortion::Distortion;
use crate::groups::disturbance::DisturbanceKind;
use crate::groups::group::{Group, groups, runs_in_planned_order};
use crate::groups::settings::{Aspect, CLOSED, Settings, settings};
use crate::groups::stalls::Waits;
use crate::input::data::Data;
use crate::input::definition::{Definition, Field};
use crate::input::run::Run;
use crate::input::system::{
    delay_label, delay_mechanism, delays_differ, is_null_system, system_and_replicas_label,
};
use crate::lists::{distinct, grouped_by};
use crate::number::{Number, all_digits, spread};
use crate::prose::text_if;
use crate::report::document::{Doubt, RowFacts};
use crate::report::wording::notes;

/// A configuration and its trials. A configuration without an included trial is kept too, so that the
/// comparison can name it.
#[derive(Clone, Debug, Default)]
pub(super) struct Configuration {
    /// A row of `runs.csv` with the configuration's settings; `None` if another tool, such as
    /// `hey`, measured it.
    pub(super) row: Option<RunLine>,
    pub(super) workload: String,
    /// The configuration's label, for example `telegraft ×3, mailbox lanes`. It has the settings
    /// that differ between configurations with the same workload, system and replicas, and the
    /// directory if other directories have the same configuration.
    pub(super) system: String,
    pub(super) trials: Vec<Trial>,
    /// The index of the first directory that was measured with the same machine and build
    /// ([`Run::machine_and_build`]); 0 if the comparison ignores machines and builds.
    pub(super) machine_and_build: usize,
    /// See [`Run::pool`]; 0 if the comparison ignores machines and builds.
    pub(super) pool: usize,
    /// The name of the directory, if the same machine and build measured the configuration in another
    /// pool too.
    pub(super) directory: Option<String>,
    /// The hash of the system file, if the system has one.
    system_file_hash: Option<String>,
    definition: Definition,
    /// See [`distortions::of_included_runs`].
    distortions: Vec<Distortion>,
    /// See [`distortions::disturbances`].
    disturbances: Vec<DisturbanceKind>,
    /// The facts of the included trials, without a name.
    facts: RowFacts,
}

/// Two configurations, or two halves of one.
#[derive(Debug)]
pub(super) struct Pair {
    pub(super) workload: String,
    pub(super) system: String,
    /// The words for the two sides in sentences, if they differ from pair to pair, as in
    /// `compare --by`.
    pub(super) names: Option<SideWording>,
    pub(super) kind: PairKind,
    pub(super) sides: [Vec<Trial>; 2],
    /// Whether the trials of the two sides may have been interleaved, so that they can be paired
    /// ([`crate::groups::pairing`]).
    pub(super) may_be_interleaved: bool,
    /// Why a report would mark the configuration of each side.
    pub(super) doubts: [Vec<Doubt>; 2],
    /// What may have slowed the first side down.
    pub(super) baseline_disturbances: Vec<DisturbanceKind>,
    pub(super) facts: [RowFacts; 2],
    /// Whether both sides have the same schedule of faults. Only then are the times after the
    /// faults compared.
    pub(super) has_same_faults: bool,
    /// See [`Configuration::has_faults_in_other_duration`].
    pub(super) has_faults_in_other_duration: bool,
}

/// What the sides of a pair measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PairKind {
    /// Both sides are systems under test. Only such a pair can regress.
    UnderTest,
    /// `null`, which measures the machine and the load generator.
    Null,
    /// `null` on one side only.
    Mixed,
}

/// A trial is an outlier if its slowest percentile is more than this many times that of its side's
/// median trial.
const OUTLIER_FACTOR: f64 = 5.0;

/// Which trials a comparison uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Selection {
    /// The included trials.
    Included,
    /// All trials, also the excluded ones.
    All,
    /// The included trials that did not stall and are not outliers; see [`OUTLIER_FACTOR`].
    WithoutStalls,
}

/// Returns the median over a side's trials of their longest wait.
fn median_longest_wait_us(side: &[Trial]) -> Option<u64> {
    let mut longest: Vec<u64> = side
        .iter()
        .filter_map(|trial| trial.waits?.longest_us)
        .collect();
    longest.sort_unstable();
    longest.get(longest.len() / 2).copied()
}

fn slowest_percentile(trial: &Trial) -> f64 {
    trial
        .readings
        .iter()
        .filter(|reading| reading.statistic.is_percentile())
        .filter_map(|reading| reading.value.known_or_infinite())
        .fold(0.0, f64::max)
}

fn select_trials(side: &[Trial], selection: Selection, stall_us: u64) -> Vec<Trial> {
    let outlier_threshold = spread(side.iter().map(slowest_percentile))
        .map_or(0.0, |spread| spread.median * OUTLIER_FACTOR);
    let is_selected = |trial: &&Trial| match selection {
        Selection::All => true,
        _ if trial.is_excluded => false,
        Selection::Included => true,
        Selection::WithoutStalls => {
            slowest_percentile(trial) <= outlier_threshold
                && !trial.waits.is_some_and(|waits| waits.has_stall(stall_us))
        }
    };
    side.iter().filter(is_selected).cloned().collect()
}

impl Pair {
    /// Whether both sides took their trials in turn, in the same directories.
    pub(super) fn is_interleaved(&self) -> bool {
        let [first, second] = self.sides.each_ref().map(|trials| {
            let directories = trials.iter().map(|trial| trial.round.source);
            directories.collect::<BTreeSet<_>>()
        });
        self.may_be_interleaved && first == second
    }

    /// Returns the shortest wait that counts as a stall. Both sides use one threshold, because the
    /// faster side would otherwise get a stricter one. The threshold is at least twice the longest
    /// wait of the median trial, so that a slightly longer wait does not count as a stall.
    pub(super) fn stall_us(&self) -> u64 {
        let median_wait_us = self
            .sides
            .iter()
            .filter_map(|side| median_longest_wait_us(side))
            .min()
            .unwrap_or(0);
        let waits = self.sides.iter().flatten().filter_map(|trial| trial.waits);
        Waits::stall_us(waits).max(median_wait_us.saturating_mul(2))
    }

    pub(super) fn trials(&self, selection: Selection) -> [Vec<Trial>; 2] {
        let stall_us = self.stall_us();
        let mut sides = self
            .sides
            .each_ref()
            .map(|side| select_trials(side, selection, stall_us));
        trial::unify_percentiles(&mut sides);
        sides
    }
}

/// The words for the sides of a pair in a sentence like "`subject` is faster `condition` than
/// `other`".
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SideWording {
    /// What both sides have in common, or the second side.
    pub(super) subject: String,
    /// What distinguishes the second side, such as `with lanes`. Empty if `subject` already says
    /// it.
    pub(super) condition: String,
    /// The words for the first side, such as `with one queue`.
    pub(super) other: String,
}

impl SideWording {
    /// Returns the words for two sides whose names tell them apart.
    pub(super) fn for_sides(first: &str, second: &str) -> SideWording {
        SideWording {
            subject: second.to_owned(),
            condition: String::new(),
            other: first.to_owned(),
        }
    }
}

impl Configuration {
    /// Creates the configuration of another tool.
    pub(super) fn from_other_tool(tool: &str, trials: Vec<Trial>) -> Self {
        Configuration {
            workload: tool.to_owned(),
            system: tool.to_owned(),
            trials,
            ..Configuration::default()
        }
    }

    /// Returns the row of a configuration from a result directory.
    pub(super) fn line(&self) -> &RunLine {
        self.row.as_ref().expect("only other tools have no row")
    }

    pub(super) fn name(&self) -> String {
        name(&self.workload, &self.system)
    }

    pub(super) fn doubts(&self) -> Vec<Doubt> {
        let doubt = |&distortion: &Distortion| Doubt {
            distortion,
            subject: format!("{}, {}", self.workload, self.system),
        };
        self.distortions.iter().map(doubt).collect()
    }

    fn is_null_system(&self) -> bool {
        let row = self.row.as_ref();
        row.is_some_and(|row| is_null_system(row))
    }

    fn faults(&self) -> Option<SettingValue> {
        Setting::Fault.of(self.row.as_ref()?)
    }

    fn delay_mechanism(&self) -> Option<&str> {
        delay_mechanism(self.row.as_ref()?)
    }

    /// Warns if the delays of two configurations come from different mechanisms.
    pub(super) fn delay_warning(&self, other: &Configuration) -> Option<String> {
        let own_mechanism = self.delay_mechanism()?;
        let other_mechanism = other.delay_mechanism()?;
        if own_mechanism == other_mechanism {
            return None;
        }
        Some(format!(
            "network delay was injected by {own_mechanism} on one side and by {other_mechanism} \
             on the other, which may explain a difference"
        ))
    }

    /// Whether two directories measured the same configuration: equal hash, workload, system,
    /// replicas and mechanism of delays.
    pub(super) fn is_same(&self, other: &Configuration) -> bool {
        let [own_hash, other_hash] =
            [self, other].map(|side| Some(&side.row.as_ref()?.config_hash));
        own_hash == other_hash
            && self.delay_mechanism() == other.delay_mechanism()
            && self.is_similar(other)
    }

    /// Whether two configurations have the same workload, system and replicas.
    fn is_similar(&self, other: &Configuration) -> bool {
        let [own_cluster, other_cluster] =
            [self, other].map(|side| side.row.as_ref().map(|row| (&row.system, row.replicas)));
        self.workload == other.workload && own_cluster == other_cluster
    }

    /// Pairs the configuration with the same one from another directory.
    pub(super) fn pair_with(&self, other: &Configuration) -> Pair {
        Pair {
            workload: self.workload.clone(),
            system: self.system.clone(),
            names: None,
            kind: match (self.is_null_system(), other.is_null_system()) {
                (false, false) => PairKind::UnderTest,
                (true, true) => PairKind::Null,
                _ => PairKind::Mixed,
            },
            sides: [self, other].map(|side| side.trials.clone()),
            may_be_interleaved: false,
            doubts: [self, other].map(Configuration::doubts),
            baseline_disturbances: self.disturbances.clone(),
            facts: [self, other].map(|side| RowFacts {
                name: side.name(),
                ..side.facts.clone()
            }),
            has_same_faults: self.faults() == other.faults(),
            has_faults_in_other_duration: self.has_faults_in_other_duration(other),
        }
    }

    /// Whether a side has faults, and the trials differ in duration. An outage weighs more in a
    /// shorter trial, so such sides get no ratio, as in a report.
    pub(super) fn has_faults_in_other_duration(&self, other: &Configuration) -> bool {
        let [own, others] = [self, other].map(|side| Some(side.trial_length()?.limit));
        let has_faults = self.facts.has_faults || other.facts.has_faults;
        has_faults && own.zip(others).is_some_and(|(own, others)| own != others)
    }

    /// Returns the length of the trials, rounded to microseconds. A stress run's is measured.
    fn trial_length(&self) -> Option<TrialLength> {
        let row = self.row.as_ref().filter(|row| !row.is_stress())?;
        let limit = match Setting::Operations.of(row) {
            Some(count) => TrialLimit::Operations(count),
            None => TrialLimit::Seconds(Number::setting(row.duration_s).rounded()),
        };
        Some(TrialLength {
            limit,
            warmup_s: Number::setting(row.warmup_s).rounded(),
        })
    }

    /// Whether the RTT matrices differ only in their order, or in sites that the runs do not use.
    fn has_equivalent_rtt_matrix(&self, other: &Configuration) -> bool {
        let (Some(a), Some(b)) = (&self.row, &other.row) else {
            return false;
        };
        Setting::RoundTrips.of(a) != Setting::RoundTrips.of(b)
            && (a.places().zip(b.places())).is_some_and(|(a, b)| a.is_like(&b))
    }

    /// Returns the connections of two open loops or traces, if these differ.
    fn differing_connections(&self, other: &Configuration) -> Option<[String; 2]> {
        let rows = [self.row.as_ref()?, other.row.as_ref()?];
        if rows[0].arrival == CLOSED || rows[0].connections == rows[1].connections {
            return None;
        }
        let value = |row: &RunLine| match row.connections {
            AS_NEEDED => "as many as needed".to_owned(),
            count => count.to_string(),
        };
        Some(rows.map(value))
    }

    /// Whether both have a system file, and these differ.
    pub(super) fn has_other_system_file(&self, other: &Configuration) -> bool {
        let hashes = self
            .system_file_hash
            .as_ref()
            .zip(other.system_file_hash.as_ref());
        hashes.is_some_and(|(own, others)| own != others)
    }

    /// Returns the fields in which the stored workloads differ.
    fn edited_fields<'c>(&'c self, other: &'c Configuration) -> Vec<&'c Field> {
        let fields = self.definition.differences(&other.definition).into_iter();
        fields.filter(|field| !field.is_trial_length()).collect()
    }

    /// Whether the two differ only in how they were measured: the length of trials,
    /// the mechanism of delays, an equivalent RTT matrix, an open loop's connections, or the system
    /// file. These change the hash, so the stored workloads are compared instead.
    fn differs_only_in_method(&self, other: &Configuration) -> bool {
        let (Some(a), Some(b)) = (&self.row, &other.row) else {
            return false;
        };
        let equivalent_matrix = self.has_equivalent_rtt_matrix(other);
        let differing_connections = self.differing_connections(other).is_some();
        let is_part_of_method = |aspect: Aspect| match aspect {
            // A variant is named relative to its own side.
            Aspect::WarmUp | Aspect::Of(Setting::Variant) => true,
            Aspect::Of(Setting::RoundTrips) => equivalent_matrix,
            Aspect::Connections | Aspect::Of(Setting::Clients) => differing_connections,
            _ => false,
        };
        if !self.is_similar(other) {
            return false;
        }
        let method_differs = self.trial_length() != other.trial_length()
            || delays_differ(a, b)
            || equivalent_matrix
            || self.has_other_system_file(other)
            || differing_connections;
        if !method_differs || !self.edited_fields(other).is_empty() {
            return false;
        }
        changed(&settings(a), &settings(b)).all(|(aspect, _, _)| is_part_of_method(aspect))
    }

    /// Returns the index of the same configuration in `others`. Failing that, returns one that
    /// [differs only in its method](Self::differs_only_in_method), if that match is unique in both
    /// `others` and `own_side`.
    pub(super) fn find_match(
        &self,
        own_side: &[Configuration],
        others: &[&Configuration],
    ) -> Option<usize> {
        if let Some(same) = others.iter().position(|other| self.is_same(other)) {
            return Some(same);
        }
        let similar =
            |a: &Configuration, b: &Configuration| a.is_same(b) || a.differs_only_in_method(b);
        let mut candidates = (0..others.len()).filter(|index| similar(self, others[*index]));
        let index = candidates.next()?;
        if candidates.next().is_some() {
            return None;
        }
        let own_candidates = own_side.iter().filter(|own| similar(own, others[index]));
        (own_candidates.count() == 1).then_some(index)
    }
}

/// How long the trials of a configuration are.
#[derive(PartialEq)]
struct TrialLength {
    limit: TrialLimit,
    warmup_s: f64,
}

/// What ends a trial.
#[derive(PartialEq)]
enum TrialLimit {
    /// The value of [`Setting::Operations`].
    Operations(SettingValue),
    Seconds(f64),
}

impl fmt::Display for TrialLength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.limit {
            TrialLimit::Operations(count) => write!(f, "{count} operations")?,
            TrialLimit::Seconds(seconds) => write!(f, "{} s", all_digits(*seconds))?,
        }
        write!(f, " after a warm-up of {} s", all_digits(self.warmup_s))
    }
}

/// Returns warnings about matched configurations that differ in trial length, mechanism of delays,
/// RTT matrix, connections or system file. Each configuration comes with its side's letter.
pub(super) fn match_warnings<'a>(
    matches: impl Iterator<Item = [(&'a str, &'a Configuration); 2]>,
) -> Vec<String> {
    let mut warnings = Vec::new();
    for [(letter_a, one), (letter_b, other)] in matches {
        if one.is_same(other) {
            continue;
        }
        let unchecked = text_if(
            !one.definition.has_workload() || !other.definition.has_workload(),
            "; without suite.toml, an edited workload would go unnoticed",
        );
        if one.has_other_system_file(other) {
            warnings.push(format!(
                "the system files of {letter_a} and {letter_b} differ{unchecked}"
            ));
        }
        if let Some(length_a) = one.trial_length()
            && let Some(length_b) = other.trial_length()
            && length_a != length_b
        {
            warnings.push(format!(
                "trials of different lengths are compared, which may explain a difference: {length_a} \
                 ({letter_a}), {length_b} ({letter_b}){unchecked}"
            ));
        }
        warnings.extend(one.delay_warning(other));
        if one.has_equivalent_rtt_matrix(other) {
            warnings.push(format!(
                "the RTT matrices differ, but not for the sites in use{unchecked}"
            ));
        }
        if let Some([size_a, size_b]) = one.differing_connections(other) {
            warnings.push(format!(
                "open loops with different connection pool sizes are compared, which may explain a \
                 difference: {size_a} ({letter_a}), {size_b} ({letter_b}){unchecked}"
            ));
        }
    }
    distinct(warnings)
}

/// Returns the name of a configuration, for example `chat: telegraft ×3`. Other tools have no
/// workloads, so both parts are the tool.
pub(super) fn name(workload: &str, system: &str) -> String {
    if workload == system {
        workload.to_owned()
    } else {
        format!("{workload}: {system}")
    }
}

/// Whether equal configurations from different parts of a suite share their trials.
#[derive(Clone, Copy)]
pub(super) enum SuiteParts {
    Pooled,
    Separate,
}

/// Returns the configurations of one side of a comparison. Trials of equal configurations belong
/// together wherever they were measured.
pub(super) fn configurations(data: &Data) -> Vec<Configuration> {
    group_into_configurations(data, |_| 0, |_| 0, SuiteParts::Pooled)
}

/// Like [`configurations`], but keeps trials apart that were measured with different
/// machines or builds, or are in different [pools](Run::pool).
pub(super) fn configurations_by_machine_and_build(
    data: &Data,
    parts: SuiteParts,
) -> Vec<Configuration> {
    group_into_configurations(data, |run| run.machine_and_build, Run::pool, parts)
}

/// Groups runs with the same hash, workload, system, replicas and pool into configurations.
///
/// The configurations are sorted by workload in order of appearance, then by system and replicas,
/// with `null` last.
fn group_into_configurations(
    data: &Data,
    machine_and_build: impl Fn(&Run) -> usize,
    pool: impl Fn(&Run) -> usize,
    parts: SuiteParts,
) -> Vec<Configuration> {
    let report_groups = groups(data);
    let groups = grouped_by(runs_in_planned_order(data), |&run| {
        let row = run.config();
        let system = (&row.system, row.replicas, delay_mechanism(row));
        let part = match parts {
            SuiteParts::Separate => Some(row.configuration_name()),
            SuiteParts::Pooled => None,
        };
        (&row.config_hash, &row.workload, system, part, pool(run))
    });
    let rows = with_settings(groups.iter().map(|runs| runs[0].config()));
    let first_runs: Vec<&Run> = groups.iter().map(|runs| runs[0]).collect();
    let mut configurations = Vec::new();
    for runs in groups {
        let first = runs[0];
        let row = first.config();
        let mut label = vec![system_and_replicas_label(row)];
        label.extend(distinguishing_settings(row, &rows, None));
        let elsewhere = first_runs.iter().filter(|other| {
            other.config().config_hash == row.config_hash && pool(other) != pool(first)
        });
        let origins: Vec<usize> = elsewhere.map(|other| machine_and_build(other)).collect();
        let directory = &data.sources[pool(first)].name;
        if !origins.is_empty() {
            label.push(format!("in {directory}"));
        }
        configurations.push(Configuration {
            row: Some(row.clone()),
            workload: row.workload.clone(),
            system: label.join(", "),
            trials: runs.iter().map(|run| trial::from_run(run, data)).collect(),
            machine_and_build: machine_and_build(first),
            pool: pool(first),
            directory: origins
                .contains(&machine_and_build(first))
                .then(|| directory.clone()),
            system_file_hash: system_file_hash(data, first),
            definition: Definition::new(data, first),
            distortions: distortions::of_included_runs(&runs, &report_groups),
            disturbances: distortions::disturbances(&runs, &report_groups),
            facts: notes::facts(&Group::new(runs), String::new()),
        });
    }
    configurations.sort_by_cached_key(|configuration| {
        let row = configuration.line();
        let workload = rows
            .iter()
            .position(|(other, _)| other.workload == row.workload);
        (
            workload,
            is_null_system(row),
            row.system.clone(),
            row.replicas,
        )
    });
    configurations
}

/// Reads the hash of a run's system file.
fn system_file_hash(data: &Data, run: &Run) -> Option<String> {
    let results = ResultDir::open(&data.sources[run.source].path).ok()?;
    Some(
        results
            .read_system(run.config().system.as_str())
            .ok()??
            .xxh3,
    )
}

/// A row of a configuration with its [`settings`].
pub(super) type RowWithSettings<'a> = (&'a RunLine, Settings);

pub(super) fn with_settings<'a>(
    rows: impl IntoIterator<Item = &'a RunLine>,
) -> Vec<RowWithSettings<'a>> {
    let rows = rows.into_iter();
    rows.map(|row| (row, settings(row))).collect()
}

/// Returns `NAME VALUE` for each setting, except `except`, in which a configuration differs from
/// others with the same workload, system and replicas. If only the hash differs, returns
/// `configuration HASH`.
pub(super) fn distinguishing_settings(
    row: &RunLine,
    all_rows: &[RowWithSettings<'_>],
    except: Option<Setting>,
) -> Vec<String> {
    let others = all_rows.iter().filter(|(other, _)| {
        (&other.workload, &other.system, other.replicas)
            == (&row.workload, &row.system, row.replicas)
    });
    let others: Vec<&RowWithSettings<'_>> = others.collect();
    let mut parts = Vec::new();
    for (index, (name, value)) in settings(row).into_iter().enumerate() {
        let differs = |(_, other_settings): &&RowWithSettings<'_>| {
            let (_, other_value) = &other_settings[index];
            *other_value != value
        };
        let is_compared = except.map(Aspect::Of) == Some(name);
        if !name.is_implied(row) && !is_compared && others.iter().any(differs) {
            parts.push(format!("{name} {value}"));
        }
    }
    parts.extend(delay_label(row, others.iter().map(|(other, _)| *other)));
    let other_hash = |(other, _): &&RowWithSettings<'_>| other.config_hash != row.config_hash;
    if parts.is_empty() && except.is_none() && others.iter().any(other_hash) {
        parts.push(format!("configuration {}", row.config_hash));
    }
    parts
}

/// The result of matching the configurations of two sides.
pub(super) struct SideMatching<'a> {
    pub(super) pairs: Vec<[&'a Configuration; 2]>,
    /// For each side, the names of the configurations that the other side lacks.
    pub(super) unmatched: [Vec<String>; 2],
}

/// Finds the [matching configurations](Configuration::find_match) of two sides.
pub(super) fn matches<'a>(a: &'a [Configuration], b: &'a [Configuration]) -> SideMatching<'a> {
    let candidates: Vec<&Configuration> = b.iter().collect();
    let mut matched = Vec::new();
    for one in a {
        if let Some(index) = one.find_match(a, &candidates) {
            matched.push([one, candidates[index]]);
        }
    }
    SideMatching {
        unmatched: [[a, b], [b, a]].map(|[side, other]| unmatched_names(side, other, &matched)),
        pairs: matched,
    }
}

/// Names the configurations of `side` that are not in `matched`.
fn unmatched_names(
    side: &[Configuration],
    other_side: &[Configuration],
    matched: &[[&Configuration; 2]],
) -> Vec<String> {
    let is_matched = |configuration: &Configuration| {
        matched
            .iter()
            .flatten()
            .any(|other| std::ptr::eq(*other, configuration))
    };
    side.iter()
        .filter(|configuration| !is_matched(configuration))
        .map(|configuration| {
            configuration.name() + &difference_from_similar(configuration, other_side)
        })
        .collect()
}

/// Describes how a configuration differs from the first one on the other side with the same
/// workload, system and replicas. Returns an empty text if there is none.
fn difference_from_similar(configuration: &Configuration, other_side: &[Configuration]) -> String {
    let mut others = other_side.iter();
    let Some(counterpart) = others.find(|other| other.is_similar(configuration)) else {
        return String::new();
    };
    let [row, other] = [configuration, counterpart].map(Configuration::line);
    let named_settings = |row: &RunLine| {
        let named = settings(row).into_iter();
        let mut named: Vec<_> = named
            .filter(|(aspect, _)| *aspect != Aspect::Of(Setting::Variant))
            .map(|(aspect, value)| (aspect.name(), value))
            .collect();
        named.push(("duration (s)", all_digits(row.duration_s)));
        let preheat_s = row.measures.value(Measurement::PreheatS);
        named.push(("preheat (s)", all_digits(preheat_s.unwrap_or(0.0))));
        named
    };
    let mut differences: Vec<String> = named_settings(row)
        .into_iter()
        .zip(named_settings(other))
        .filter(|(one, other)| one != other)
        .map(|((name, one), (_, other))| format!("{name} {one}, not {other}"))
        .collect();
    for field in configuration.edited_fields(counterpart) {
        let [one, other] = [configuration, counterpart].map(|side| side.definition.describe(field));
        differences.push(format!("{one}, not {other}"));
    }
    if differences.is_empty() {
        // Only the hash shows a difference, for example because `suite.toml` is missing.
        differences.push(format!(
            "configuration {}, not {}",
            row.config_hash, other.config_hash
        ));
    }
    format!(" ({})", differences.join("; "))
}

/// Pairs each configuration of one side with each of the other. Used if the sides come from
/// different tools.
pub(super) fn cross_product(a: &[Configuration], b: &[Configuration]) -> Vec<Pair> {
    let pair = |one: &Configuration, other: &Configuration| Pair {
        workload: arrow(&one.workload, &other.workload),
        system: arrow(&one.system, &other.system),
        ..one.pair_with(other)
    };
    a.iter()
        .flat_map(|one| b.iter().map(move |other| pair(one, other)))
        .collect()
}

/// Returns `from → to`, or just `from` if they are equal.
pub(super) fn arrow(from: &str, to: &str) -> String {
    if from == to {
        from.to_owned()
    } else {
        format!("{from} → {to}")
    }
}

/// Splits the trials of each configuration into odd and even ones. Their differences show how much
/// equal configurations differ by chance. Also names the configurations that have no included
/// trial in one half.
pub(super) fn halves(configurations: &[Configuration]) -> (Vec<Pair>, Vec<String>) {
    let mut pairs = Vec::new();
    let mut unpaired = Vec::new();
    for configuration in configurations {
        let trials = configuration.trials.iter().cloned();
        let (odd, even): (Vec<Trial>, Vec<Trial>) =
            trials.partition(|trial| trial.round.trial % 2 == 1);
        let all_invalid = |half: &[Trial]| half.iter().all(|trial| trial.is_excluded);
        if all_invalid(&odd) || all_invalid(&even) {
            unpaired.push(configuration.name());
        } else {
            pairs.push(Pair {
                sides: [odd, even],
                ..configuration.pair_with(configuration)
            });
        }
    }
    (pairs, unpaired)
}
