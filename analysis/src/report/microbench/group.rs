//! A group of criterion's benchmarks, with its table.

use std::collections::HashSet;

use crate::input::criterion::{Benchmark, Throughput};
use crate::lists::{distinct, grouped_by};
use crate::number::{Number, all_digits, spread};
use crate::report::document::text::one_line;
use crate::report::document::{Cell, Column, PART_PREFIX, Table, Text, interned};
use crate::report::output::table::latex::macro_name;
use crate::report::wording::cells::numbered;
use crate::report::wording::units::{MS, NS, US, Unit, Units};
use crate::stats::{Estimate, Interval};

const TIMES: [Unit; 4] = [NS, US, MS, Unit("s", "_s", 1e9)];

/// The title of the benchmarks that have no group of their own.
const UNGROUPED: &str = "single benchmarks";

/// The most characters that a file's name takes from its group.
const LONGEST_NAME: usize = 60;

const CAPTION: &str = "Time per iteration: criterion's estimate and confidence interval (CI).";
const CHANGE: &str = " The change compares mean times, as criterion does.";

/// What a throughput counts.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Counted {
    Elements,
    Bytes,
    DecimalBytes,
    Bits,
}

impl Counted {
    const ALL: [Counted; 4] = [
        Counted::Elements,
        Counted::Bytes,
        Counted::DecimalBytes,
        Counted::Bits,
    ];

    /// Returns the beginning of its keys, and criterion's units.
    fn units(self) -> (&'static str, [Unit; 4]) {
        let (stem, step, symbols): (_, f64, _) = match self {
            Counted::Elements => ("elements", 1e3, ["elem/s", "Kelem/s", "Melem/s", "Gelem/s"]),
            Counted::Bytes => ("bytes", 1024.0, ["B/s", "KiB/s", "MiB/s", "GiB/s"]),
            Counted::DecimalBytes => ("decimal_bytes", 1e3, ["B/s", "KB/s", "MB/s", "GB/s"]),
            Counted::Bits => ("bits", 1e3, ["b/s", "Kb/s", "Mb/s", "Gb/s"]),
        };
        let endings = ["_per_s", "_k_per_s", "_m_per_s", "_g_per_s"];
        let sizes = [1.0, step, step.powi(2), step.powi(3)];
        (
            stem,
            std::array::from_fn(|at| Unit(symbols[at], endings[at], sizes[at])),
        )
    }

    /// Returns how many a benchmark processes in a second.
    pub(super) fn rate(self, benchmark: &Benchmark) -> Option<Estimate> {
        let count = match (self, benchmark.id.throughput?) {
            (Counted::Elements, Throughput::Elements(count))
            | (
                Counted::Elements,
                Throughput::ElementsAndBytes {
                    elements: count, ..
                },
            )
            | (Counted::Bytes, Throughput::Bytes(count))
            | (Counted::Bytes, Throughput::ElementsAndBytes { bytes: count, .. })
            | (Counted::DecimalBytes, Throughput::BytesDecimal(count))
            | (Counted::Bits, Throughput::Bits(count)) => count,
            _ => return None,
        };
        Some(time(benchmark).converted(|ns| count as f64 * 1e9 / ns))
    }
}

/// Returns the time of an iteration, in nanoseconds.
pub(super) fn time(benchmark: &Benchmark) -> Estimate {
    let bounds = benchmark.time.confidence_interval;
    Estimate {
        value: benchmark.time.point_estimate,
        interval: Some(Interval {
            low: bounds.lower_bound,
            high: bounds.upper_bound,
        }),
        trials: 1,
    }
}

/// Returns the unit that suits the times of some benchmarks.
pub(super) fn time_units(benchmarks: &[&Benchmark]) -> Units {
    let times = || benchmarks.iter().map(|it| time(it).value);
    // Where times differ widely, the short ones get decimals so that the long ones get fewer zeros.
    let is_wide = spread(times()).is_some_and(|it| it.max > it.min * 1e3);
    Units::suiting(NS, &TIMES, times(), if is_wide { 0.01 } else { 1.0 })
}

/// Returns a benchmark's name within its group.
pub(super) fn name(benchmark: &Benchmark) -> String {
    let id = &benchmark.id;
    let parts = id.function_id.iter().chain(&id.value_str);
    match Vec::from_iter(parts.map(String::as_str)).join("/") {
        none if none.is_empty() => id.group_id.clone(),
        name => name,
    }
}

/// Splits a name into texts and numbers, so that `64` sorts before `128`.
fn natural_order(name: &str) -> Vec<(Option<u128>, String)> {
    let letters = Vec::from_iter(name.chars());
    let runs = letters.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    runs.map(String::from_iter)
        .map(|it| (it.parse().ok(), it))
        .collect()
}

pub(super) struct Group<'b> {
    pub(super) title: &'static str,
    /// The name of its files.
    pub(super) file: &'static str,
    pub(super) benchmarks: Vec<&'b Benchmark>,
    pub(super) time: Units,
    /// The confidence of its intervals, in percent.
    pub(super) level: String,
    /// The throughputs that its benchmarks give.
    pub(super) rates: Vec<(Counted, Units)>,
}

/// Returns the groups, sorted by their names, and then the single benchmarks.
pub(super) fn groups(benchmarks: &[Benchmark]) -> Vec<Group<'_>> {
    let is_single = |it: &Benchmark| it.id.function_id.is_none() && it.id.value_str.is_none();
    let in_groups: HashSet<&str> = benchmarks
        .iter()
        .filter(|it| !is_single(it))
        .map(|it| &*it.id.group_id)
        .collect();
    let title = |it: &&Benchmark| {
        let group = &*it.id.group_id;
        in_groups.contains(group).then(|| group.to_owned())
    };
    let mut sorted = Vec::from_iter(benchmarks);
    sorted.sort_by_cached_key(|it| {
        (
            title(it).is_none(),
            title(it).map(|it| natural_order(&it)),
            natural_order(&name(it)),
        )
    });
    let mut taken = HashSet::new();
    let mut groups = Vec::new();
    for benchmarks in grouped_by(sorted, title) {
        let title = one_line(&title(&benchmarks[0]).unwrap_or(UNGROUPED.to_owned()));
        let rate = |counted: Counted| {
            let values = Vec::from_iter(
                benchmarks
                    .iter()
                    .filter_map(|it| Some(counted.rate(it)?.value)),
            );
            let (_, units) = counted.units();
            (!values.is_empty()).then(|| (counted, Units::suiting(units[0], &units, values, 1.0)))
        };
        groups.push(Group {
            file: interned(file_name(&title, &mut taken)),
            title: interned(title),
            time: time_units(&benchmarks),
            level: level(&benchmarks),
            rates: Counted::ALL.into_iter().filter_map(rate).collect(),
            benchmarks,
        });
    }
    groups
}

/// Returns a name of letters, digits and dashes. Its macros in LaTeX differ from those `taken`.
fn file_name(title: &str, taken: &mut HashSet<String>) -> String {
    let plain = String::from_iter(
        deunicode::deunicode(title)
            .to_lowercase()
            .chars()
            .take(LONGEST_NAME),
    );
    let words = plain
        .split(|it: char| !it.is_ascii_alphanumeric())
        .filter(|it| !it.is_empty());
    let stem = format!("{PART_PREFIX}{}", Vec::from_iter(words).join("-"));
    let mut names = (0..).map(|nth| numbered(&stem, nth));
    names
        .find(|it| taken.insert(macro_name(it).to_lowercase()))
        .expect("the numbers do not end")
}

/// Returns the confidence of the intervals of some benchmarks, in percent.
fn level(benchmarks: &[&Benchmark]) -> String {
    let levels = benchmarks
        .iter()
        .map(|it| it.time.confidence_interval.confidence_level);
    distinct(levels.map(|it| all_digits(it * 100.0))).join(" or ")
}

impl Group<'_> {
    pub(super) fn table(&self) -> Table {
        let level = &self.level;
        let mut columns = vec![Column::text("benchmark", "benchmark")];
        columns.extend(self.time.columns("time", "time", level));
        for (counted, units) in &self.rates {
            let mut rate = units.columns(counted.units().0, "throughput", level);
            // It only mirrors the interval of the time.
            rate[1] = rate[1].data_only();
            columns.extend(rate);
        }
        columns.push(Column::number("change_percent", "change", "%"));
        // A dash between signed numbers is hard to read.
        columns.push(Column::text("change_95", "95 % CI"));
        columns.push(Column::interval("change_95_percent", "95 % CI", "").data_only());
        let has_changes = self.benchmarks.iter().any(|it| ratio(it).is_some());
        let caption = format!("{CAPTION}{}", if has_changes { CHANGE } else { "" });
        let mut table = Table::new(self.file, Text::plain(caption), &columns);
        table.own_title = Some(self.title);
        for it in &self.benchmarks {
            let mut row = vec![Cell::text(name(it))];
            row.extend(self.time.cells(Some(time(it))));
            row.extend(
                self.rates
                    .iter()
                    .flat_map(|(counted, units)| units.cells(counted.rate(it))),
            );
            let percent = |ratio: f64| Number {
                value: (ratio - 1.0) * 100.0,
                decimals: 1,
            };
            row.extend(
                ratio(it).map_or([const { Cell::Unknown }; 3], |(value, ends)| {
                    let [low, high] = ends.map(|it| percent(it).apart_from(0.0));
                    [
                        Cell::Number(percent(value)),
                        Cell::text(format!("{low} to {high}")),
                        Cell::Interval(low, high),
                    ]
                }),
            );
            table.row(row);
        }
        table.without_empty_columns()
    }
}

/// Returns the ratio to the baseline, with the ends of its interval.
pub(super) fn ratio(benchmark: &Benchmark) -> Option<(f64, [f64; 2])> {
    benchmark.baseline.as_ref()?.ratio
}
