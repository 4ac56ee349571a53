//! Composes the report of criterion's microbenchmarks.

mod group;
mod plots;

use std::time::{Duration, SystemTime};

use telegraft_formats::results::utc;
use telegraft_formats::workload::counted;

use crate::groups::pairing::Change;
use crate::input::criterion::{Benchmark, Benchmarks};
use crate::lists::distinct;
use crate::number::{sig3, signed_percent};
use crate::prose::listed;
use crate::report::document::{Block, Cell, Column, Document, Section, Table, Text};
use crate::stats::Estimate;
use group::{Group, groups, name, ratio, time, time_units};

/// After a longer pause, a benchmark belongs to another `cargo bench`. A benchmark usually takes
/// ten seconds.
const MAX_PAUSE: Duration = Duration::from_mins(10);

/// Criterion calls a smaller change noise.
const NOISE_THRESHOLD: f64 = 0.01;

/// The most groups that a sentence names.
const MAX_NAMES: usize = 6;

/// Returns the report, and what a terminal shows of it. `baseline` is the name of the benchmarks'
/// baseline.
pub(crate) fn compose(input: &Benchmarks, baseline: Option<&str>) -> (Document, Vec<Block>) {
    let benchmarks = &input.complete;
    let groups = groups(benchmarks);
    let mut lead = Section::new("", "");
    lead.blocks.push(Block::Answer(Text::plain(format!(
        "Criterion measured {} in {} {}.",
        counted(benchmarks.len(), "benchmark"),
        counted(groups.len(), "group"),
        period(benchmarks.iter().map(|benchmark| benchmark.measured_at))
    ))));
    let mut warnings: Vec<String> = stale_warning(benchmarks).into_iter().collect();
    if !input.incomplete.is_empty() {
        warnings.push(format!(
            "Skipped {}, probably from an interrupted cargo bench: {}.",
            counted(input.incomplete.len(), "incomplete benchmark"),
            listed(&input.incomplete, "and")
        ));
    }
    if let Some(name) = baseline {
        warnings.extend(baseline_warnings(benchmarks, name));
    }
    lead.warnings(warnings.into_iter().map(Text::warning).collect());
    if let Some(name) = baseline {
        let sentences = changes(benchmarks, name);
        lead.list(sentences.into_iter().map(Text::plain).collect());
    }
    let mut terminal_blocks = lead.blocks.clone();
    lead.table(overview(&groups));
    let mut sections = Vec::new();
    for group in &groups {
        let mut section = Section::new(&group.file, &group.title);
        let table = group.table();
        terminal_blocks.push(Block::Table(for_terminal(&table)));
        section.figures(plots::plots(group));
        section.table(table);
        sections.push(section);
    }
    let mut document = Document::new("Microbenchmarks".to_owned(), lead.blocks);
    document.sections = sections;
    (document, terminal_blocks)
}

/// Puts the group's name into the first header, and drops the caption, which every group would
/// repeat.
fn for_terminal(table: &Table) -> Table {
    let mut table = table.clone();
    table.columns[0].header = table.title().to_owned().into();
    table.caption = Text::default();
    table
}

/// Returns a row for each group, with its fastest and its slowest benchmark.
fn overview(groups: &[Group<'_>]) -> Table {
    let columns = [
        Column::text("group", "group"),
        Column::text("fastest", "fastest"),
        Column::text("fastest_time", "time"),
        Column::text("slowest", "slowest"),
        Column::text("slowest_time", "time"),
    ];
    let caption = "Criterion's estimate of the time per iteration. The benchmarks of a group may do different amounts of work.";
    let mut table = Table::new("parts", Text::plain(caption), &columns);
    for group in groups {
        let mut sorted = group.benchmarks.clone();
        sorted.sort_by(|one, other| time(one).value.total_cmp(&time(other).value));
        let mut row = vec![Cell::text(&group.title)];
        row.extend(name_and_time(sorted.first().copied()));
        // A group's only benchmark is not repeated as its slowest.
        row.extend(name_and_time(sorted[1..].last().copied()));
        table.row(row);
    }
    table.without_empty_columns()
}

fn name_and_time(benchmark: Option<&Benchmark>) -> [Cell; 2] {
    let Some(benchmark) = benchmark else {
        return [Cell::Unknown, Cell::Unknown];
    };
    let units = time_units(&[benchmark]);
    let value = units.value(time(benchmark).value);
    [
        Cell::text(name(benchmark)),
        Cell::phrase(
            format!("{} {}", sig3(value), units.symbol()),
            Cell::number(Some(value)),
            vec![("unit", Cell::text(units.symbol()))],
        ),
    ]
}

/// Describes the period that the times span, for example `on 2026-03-01 at 12:30 UTC`.
fn period(times: impl Iterator<Item = SystemTime> + Clone) -> String {
    let ends = [times.clone().min(), times.max()].into_iter().flatten();
    let minutes = distinct(ends.map(|end| {
        utc::rfc3339(end)
            .chars()
            .take("2026-03-01T12:30".len())
            .collect::<String>()
    }));
    let days_and_times: Vec<(&str, &str)> = minutes
        .iter()
        .filter_map(|minute| minute.split_once('T'))
        .collect();
    match days_and_times.as_slice() {
        [] => String::new(),
        [(day, at)] => format!("on {day} at {at} UTC"),
        [(day, from), (end_day, to)] if day == end_day => {
            format!("on {day} from {from} to {to} UTC")
        }
        [(first, _), .., (last, _)] => format!("from {first} to {last}"),
    }
}

fn group_names(benchmarks: &[&Benchmark]) -> String {
    let mut names = distinct(
        benchmarks
            .iter()
            .map(|benchmark| benchmark.id.group_id.clone()),
    );
    if names.len() > MAX_NAMES {
        let others = names.split_off(MAX_NAMES - 1);
        names.push(counted(others.len(), "other group"));
    }
    listed(&names, "and")
}

/// Names the benchmarks that are left from an earlier `cargo bench`.
fn stale_warning(benchmarks: &[Benchmark]) -> Option<String> {
    let mut sorted: Vec<&Benchmark> = benchmarks.iter().collect();
    sorted.sort_by_key(|benchmark| benchmark.measured_at);
    let is_pause = |pair: &[&Benchmark]| pair[0].measured_at + MAX_PAUSE < pair[1].measured_at;
    let last_pause = sorted.windows(2).rposition(is_pause)?;
    let earlier = &sorted[..=last_pause];
    Some(format!(
        "The benchmarks were measured at different times, so the code or the machine may differ. Earlier, {}: {} of {}.",
        period(earlier.iter().map(|benchmark| benchmark.measured_at)),
        counted(earlier.len(), "benchmark"),
        group_names(earlier)
    ))
}

fn baseline_warnings(benchmarks: &[Benchmark], baseline: &str) -> Vec<String> {
    let without_ratio = benchmarks
        .iter()
        .filter(|benchmark| ratio(benchmark).is_none());
    let (without_baseline, copies): (Vec<_>, Vec<_>) =
        without_ratio.partition(|benchmark| benchmark.baseline.is_none());
    let causes = [
        (without_baseline, "is missing for"),
        (copies, "is a copy of the last run of"),
    ];
    let mut sentences = Vec::new();
    for (affected, cause) in causes {
        if !affected.is_empty() {
            let count = counted(affected.len(), "benchmark");
            let groups = group_names(&affected);
            sentences.push(format!(
                "The baseline {baseline:?} {cause} {count}, in {groups}."
            ));
        }
    }
    sentences
}

/// Counts the benchmarks that have changed, and names the largest change in each direction.
fn changes(benchmarks: &[Benchmark], baseline: &str) -> Vec<String> {
    let with_ratio = |benchmark| Some((benchmark, ratio(benchmark)?));
    let mut compared: Vec<(&Benchmark, Estimate)> =
        benchmarks.iter().filter_map(with_ratio).collect();
    if compared.is_empty() {
        return Vec::new();
    }
    compared.sort_by(|(_, one), (_, other)| one.value.total_cmp(&other.value));
    let is_significant = |ratio| {
        matches!(
            Change::classify(ratio, NOISE_THRESHOLD),
            Change::Significant(_)
        )
    };
    let significant = compared.iter().filter(|(_, ratio)| is_significant(*ratio));
    let (faster, mut slower): (Vec<_>, Vec<_>) =
        significant.partition(|(_, ratio)| ratio.value < 1.0);
    slower.reverse();
    let baseline_times = compared
        .iter()
        .filter_map(|(benchmark, _)| Some(benchmark.baseline.as_ref()?.measured_at));
    let mut sentences = vec![format!(
        "Compared with the baseline {baseline:?}: {} faster, {} slower, and {} without a significant change. The baseline was measured separately, {}, so a change may be machine drift.",
        faster.len(),
        slower.len(),
        compared.len() - faster.len() - slower.len(),
        period(baseline_times)
    )];
    for (changed, direction) in [(faster, "improvement"), (slower, "regression")] {
        if let Some(&&(benchmark, largest)) = changed.first() {
            let full_name = distinct([benchmark.id.group_id.clone(), name(benchmark)]).join("/");
            sentences.push(format!(
                "Largest {direction}: {full_name}, {} % in time.",
                signed_percent(largest.value)
            ));
        }
    }
    sentences
}
