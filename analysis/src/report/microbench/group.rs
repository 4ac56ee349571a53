//! Sorts criterion's benchmarks into groups, and builds the table of each group.

use std::collections::HashSet;

use strum::VariantArray;
use telegraft_formats::workload::units::parse_size;

use crate::input::criterion::{Benchmark, Throughput};
use crate::lists::{distinct, grouped_by};
use crate::number::{Number, all_digits, spread, with_ends_apart_from};
use crate::report::document::text::one_line;
use crate::report::document::{Cell, Column, MICROBENCH_PREFIX, Table, Text};
use crate::report::output::table::latex::macro_name;
use crate::report::wording::cells::numbered;
use crate::report::wording::units::{MS, NS, US, Unit, Units};
use crate::stats::Estimate;

const TIME_UNITS: [Unit; 4] = [NS, US, MS, Unit::new("s", "_s", 1e9)];

/// The title of the benchmarks that have no group of their own.
const UNGROUPED: &str = "single benchmarks";

/// The most characters that a file's name takes from its group.
const MAX_NAME_CHARS: usize = 60;

const CAPTION: &str = "Time per iteration: criterion's estimate and confidence interval (CI).";
const CHANGE_NOTE: &str = " The change compares mean times, as criterion does.";

/// What a throughput counts. Its name is the prefix of the column keys.
#[derive(Clone, Copy, PartialEq, VariantArray, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub(super) enum ThroughputKind {
    Elements,
    Bytes,
    DecimalBytes,
    Bits,
}

impl ThroughputKind {
    /// Returns criterion's units, the smallest first.
    fn units(self) -> [Unit; 4] {
        let symbols = match self {
            ThroughputKind::Elements => ["elem/s", "Kelem/s", "Melem/s", "Gelem/s"],
            ThroughputKind::Bytes => ["B/s", "KiB/s", "MiB/s", "GiB/s"],
            ThroughputKind::DecimalBytes => ["B/s", "KB/s", "MB/s", "GB/s"],
            ThroughputKind::Bits => ["b/s", "Kb/s", "Mb/s", "Gb/s"],
        };
        let step: f64 = if self == ThroughputKind::Bytes {
            1024.0
        } else {
            1e3
        };
        let key_suffixes = ["_per_s", "_k_per_s", "_m_per_s", "_g_per_s"];
        let sizes = [1.0, step, step.powi(2), step.powi(3)];
        std::array::from_fn(|at| Unit::new(symbols[at], key_suffixes[at], sizes[at]))
    }

    /// Returns a benchmark's throughput per second, if it has one of this kind.
    pub(super) fn rate(self, benchmark: &Benchmark) -> Option<Estimate> {
        use Throughput::{Bits, Bytes, BytesDecimal, Elements, ElementsAndBytes};
        let count = match (self, benchmark.id.throughput?) {
            (Self::Elements, Elements(elements) | ElementsAndBytes { elements, .. }) => elements,
            (Self::Bytes, Bytes(bytes) | ElementsAndBytes { bytes, .. }) => bytes,
            (Self::DecimalBytes, BytesDecimal(bytes)) => bytes,
            (Self::Bits, Bits(bits)) => bits,
            _ => return None,
        };
        Some(time(benchmark).converted(|ns| count as f64 * 1e9 / ns))
    }
}

/// Returns the time of an iteration, in nanoseconds.
pub(super) fn time(benchmark: &Benchmark) -> Estimate {
    benchmark.time.estimate()
}

/// Returns the unit that suits the times of some benchmarks.
pub(super) fn time_units(benchmarks: &[&Benchmark]) -> Units {
    let times = || benchmarks.iter().map(|benchmark| time(benchmark).value);
    // Where times differ widely, the short ones get decimals so that the long ones get fewer zeros.
    let is_wide = spread(times()).is_some_and(|spread| spread.max > spread.min * 1e3);
    Units::best_fit(NS, &TIME_UNITS, times(), if is_wide { 0.01 } else { 1.0 })
}

/// Returns a benchmark's name within its group.
pub(super) fn name(benchmark: &Benchmark) -> String {
    let id = &benchmark.id;
    let parts = id.function_id.iter().chain(&id.value_str);
    let name = parts.map(String::as_str).collect::<Vec<_>>().join("/");
    if name.is_empty() {
        id.group_id.clone()
    } else {
        name
    }
}

/// Splits a name into texts and numbers, so that `64` sorts before `128`, and `4KiB` before `1MiB`.
fn natural_order(name: &str) -> Vec<(Option<u128>, String)> {
    let mut parts = Vec::new();
    let mut rest = name;
    while let Some(first) = rest.chars().next() {
        let (number, text) = if let Some((bytes, text)) = leading_size(rest) {
            (Some(bytes.into()), text)
        } else {
            let end = rest.find(|c: char| c.is_ascii_digit() != first.is_ascii_digit());
            let text = &rest[..end.unwrap_or(rest.len())];
            (text.parse().ok(), text)
        };
        parts.push((number, text.to_owned()));
        rest = &rest[text.len()..];
    }
    parts
}

/// Returns the bytes and the text of the size that a name begins with, such as `1.5 MiB`.
fn leading_size(name: &str) -> Option<(u64, &str)> {
    let unit = name.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.' || c == ' ');
    let rest = unit.trim_start_matches(|c: char| c.is_ascii_alphabetic());
    if rest.len() == unit.len() || name.starts_with(' ') {
        return None;
    }
    let text = &name[..name.len() - rest.len()];
    // Many authors spell the kilobyte with a capital letter.
    let bytes = parse_size(&text.replace("KB", "kB")).ok()?;
    Some((bytes, text))
}

pub(super) struct Group<'b> {
    pub(super) title: String,
    /// The name of its files.
    pub(super) file: String,
    pub(super) benchmarks: Vec<&'b Benchmark>,
    pub(super) time: Units,
    /// The throughputs that its benchmarks give.
    pub(super) rates: Vec<(ThroughputKind, Units)>,
}

/// Returns the groups, sorted by their names, and then the single benchmarks.
pub(super) fn groups(benchmarks: &[Benchmark]) -> Vec<Group<'_>> {
    let is_single = |benchmark: &Benchmark| {
        benchmark.id.function_id.is_none() && benchmark.id.value_str.is_none()
    };
    let group_ids: HashSet<&str> = benchmarks
        .iter()
        .filter(|benchmark| !is_single(benchmark))
        .map(|benchmark| &*benchmark.id.group_id)
        .collect();
    let group_of = |benchmark: &&Benchmark| {
        let group = &*benchmark.id.group_id;
        group_ids.contains(group).then(|| group.to_owned())
    };
    let mut sorted: Vec<&Benchmark> = benchmarks.iter().collect();
    sorted.sort_by_cached_key(|benchmark| {
        let group = group_of(benchmark);
        (
            group.is_none(),
            group.as_deref().map(natural_order),
            natural_order(&name(benchmark)),
        )
    });
    let mut taken = HashSet::new();
    let mut groups = Vec::new();
    for benchmarks in grouped_by(sorted, group_of) {
        let title = one_line(&group_of(&benchmarks[0]).unwrap_or(UNGROUPED.to_owned()));
        groups.push(Group {
            file: file_name(&title, &mut taken),
            title,
            time: time_units(&benchmarks),
            rates: throughput_units(&benchmarks),
            benchmarks,
        });
    }
    groups
}

/// Returns each kind of throughput that the benchmarks have, with a unit that suits its values.
fn throughput_units(benchmarks: &[&Benchmark]) -> Vec<(ThroughputKind, Units)> {
    let mut rates = Vec::new();
    for &kind in ThroughputKind::VARIANTS {
        let values: Vec<f64> = benchmarks
            .iter()
            .filter_map(|benchmark| kind.rate(benchmark))
            .map(|rate| rate.value)
            .collect();
        if !values.is_empty() {
            let units = kind.units();
            rates.push((kind, Units::best_fit(units[0], &units, values, 1.0)));
        }
    }
    rates
}

/// Returns a name of letters, digits and dashes whose LaTeX macro name is not yet in `taken`.
fn file_name(title: &str, taken: &mut HashSet<String>) -> String {
    let plain: String = deunicode::deunicode(title)
        .to_lowercase()
        .chars()
        .take(MAX_NAME_CHARS)
        .collect();
    let words: Vec<&str> = plain
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect();
    let stem = format!("{MICROBENCH_PREFIX}{}", words.join("-"));
    let mut names = (0..).map(|nth| numbered(&stem, nth));
    let name = names
        .find(|name| !taken.contains(&macro_name(name).to_lowercase()))
        .expect("the numbers do not end");
    taken.insert(macro_name(&name).to_lowercase());
    name
}

/// Returns the benchmarks' confidence levels in percent, for example `95 or 99`.
fn confidence_label(benchmarks: &[&Benchmark]) -> String {
    let levels = benchmarks
        .iter()
        .map(|benchmark| benchmark.time.confidence_interval.confidence_level);
    distinct(levels.map(|level| all_digits(level * 100.0))).join(" or ")
}

impl Group<'_> {
    /// Whether every benchmark was measured with a confidence level of 95 %.
    pub(super) fn has_95_percent_intervals(&self) -> bool {
        self.benchmarks
            .iter()
            .all(|benchmark| benchmark.time.confidence_interval.confidence_level == 0.95)
    }

    pub(super) fn table(&self) -> Table {
        let level = confidence_label(&self.benchmarks);
        let non_default_level = if self.has_95_percent_intervals() {
            None
        } else {
            Some(level.as_str())
        };
        let mut columns = vec![Column::text("benchmark", "benchmark")];
        columns.extend(self.time.columns("time", "time", non_default_level));
        for (kind, units) in &self.rates {
            let mut rate = units.columns(kind.into(), "throughput", non_default_level);
            // The throughput's CI follows from that of the time, so only the data files have it.
            rate[1] = rate[1].clone().data_only();
            columns.extend(rate);
        }
        columns.push(Column::number("change_percent", "change", "%"));
        // A dash between signed numbers is hard to read.
        columns.push(Column::text("change_95", "95 % CI"));
        columns.push(Column::confidence_interval("change_95_percent", "").data_only());
        let has_changes = self
            .benchmarks
            .iter()
            .any(|benchmark| ratio(benchmark).is_some());
        let caption = format!("{CAPTION}{}", if has_changes { CHANGE_NOTE } else { "" });
        let mut table = Table::new(&self.file, Text::plain(caption), &columns);
        table.own_title = Some(self.title.clone());
        for benchmark in &self.benchmarks {
            let mut row = vec![Cell::text(name(benchmark))];
            row.extend(self.time.cells(Some(time(benchmark))));
            row.extend(
                self.rates
                    .iter()
                    .flat_map(|(kind, units)| units.cells(kind.rate(benchmark))),
            );
            row.extend(change_cells(benchmark));
            table.row(row);
        }
        table.without_empty_columns()
    }
}

/// Returns the change against the baseline, its CI as text, and its CI as numbers.
fn change_cells(benchmark: &Benchmark) -> [Cell; 3] {
    let Some((value, ends)) =
        ratio(benchmark).and_then(|ratio| Some((ratio.value, ratio.interval?)))
    else {
        return [const { Cell::Unknown }; 3];
    };
    let percent = |ratio: f64| Number {
        value: (ratio - 1.0) * 100.0,
        decimals: 1,
    };
    let [value, low, high] = with_ends_apart_from(0.0, [value, ends.low, ends.high].map(percent));
    [
        Cell::Number(value),
        Cell::with_numbers(format!("{low} to {high}")),
        Cell::Interval(low, high),
    ]
}

/// Returns the ratio to the baseline.
pub(super) fn ratio(benchmark: &Benchmark) -> Option<Estimate> {
    benchmark.baseline.as_ref()?.ratio
}
