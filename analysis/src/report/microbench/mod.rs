//! The report of criterion's benchmarks, which time single parts of a program.

mod group;
mod plots;

use std::time::{Duration, SystemTime};

use telegraft_formats::results::utc;

use crate::groups::pairing::Change;
use crate::input::criterion::{Benchmark, Benchmarks};
use crate::lists::{distinct, listed};
use crate::number::{sig3, signed_percent};
use crate::report::document::{Block, Cell, Column, Document, Section, Table, Text};
use crate::report::wording::cells::warning;
use crate::report::wording::phrases::pluralize;
use crate::stats::{Estimate, Interval};
use group::{Group, groups, name, ratio, time, time_units};

/// After a longer pause, a benchmark belongs to another `cargo bench`. One usually takes ten seconds.
const LONGEST_PAUSE: Duration = Duration::from_mins(10);

/// Criterion calls a smaller change noise.
const NOISE: f64 = 0.01;

/// The most groups that a sentence names.
const MOST_NAMES: usize = 6;

/// Returns the report, and what a terminal shows of it. `baseline` is the name of the benchmarks' baseline.
pub(crate) fn compose(input: &Benchmarks, baseline: Option<&str>) -> (Document, Vec<Block>) {
    let benchmarks = &input.complete;
    let groups = groups(benchmarks);
    let mut lead = Section::new("", "");
    lead.blocks.push(Block::Answer(Text::plain(format!(
        "Criterion measured {} in {} {}.",
        pluralize(benchmarks.len(), "benchmark"),
        pluralize(groups.len(), "group"),
        period(benchmarks.iter().map(|it| it.measured_at))
    ))));
    let mut warnings = Vec::from_iter(other_times(benchmarks));
    if !input.incomplete.is_empty() {
        warnings.push(format!(
            "Skipped {}, probably from an interrupted cargo bench: {}.",
            pluralize(input.incomplete.len(), "incomplete benchmark"),
            listed(&input.incomplete, "and")
        ));
    }
    if let Some(name) = baseline {
        warnings.extend(not_compared(benchmarks, name));
    }
    lead.warnings(warnings.into_iter().map(warning).collect());
    let changes = baseline.map_or(Vec::new(), |name| changes(benchmarks, name));
    lead.list(changes.into_iter().map(Text::plain).collect());
    let mut printed = lead.blocks.clone();
    lead.table(overview(&groups));
    let mut sections = Vec::new();
    for group in &groups {
        let mut section = Section::new(group.file, group.title);
        let table = group.table();
        printed.push(Block::Table(for_terminal(&table)));
        section.figures(plots::plots(group));
        section.table(table);
        sections.push(section);
    }
    let mut document = Document::new("Microbenchmarks".to_owned(), lead.blocks);
    document.sections = sections;
    (document, printed)
}

/// The group's name heads the first column, and no caption repeats.
fn for_terminal(table: &Table) -> Table {
    let mut table = table.clone();
    table.columns[0].head = table.title();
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
        let cells = |it: Option<&&Benchmark>| match it {
            Some(it) => {
                let units = time_units(&[it]);
                let time = format!("{} {}", sig3(units.value(time(it).value)), units.symbol());
                [Cell::text(name(it)), Cell::text(time)]
            }
            None => [Cell::Unknown, Cell::Unknown],
        };
        let ends = [cells(sorted.first()), cells(sorted[1..].last())];
        table.row([vec![Cell::text(group.title)], ends.concat()].concat());
    }
    table.without_empty_columns()
}

/// For example `on 2026-03-01 at 12:30 UTC`.
fn period(times: impl Iterator<Item = SystemTime> + Clone) -> String {
    let ends = [times.clone().min(), times.max()].into_iter().flatten();
    let minutes = distinct(ends.map(|it| String::from_iter(utc::rfc3339(it).chars().take(16))));
    match &Vec::from_iter(minutes.iter().filter_map(|it| it.split_once('T')))[..] {
        [(day, from), (same, to)] if day == same => format!("on {day} from {from} to {to} UTC"),
        [(first, _), (last, _)] => format!("from {first} to {last}"),
        one => String::from_iter(one.iter().map(|(day, at)| format!("on {day} at {at} UTC"))),
    }
}

fn group_names(benchmarks: &[&Benchmark]) -> String {
    let mut names = distinct(benchmarks.iter().map(|it| it.id.group_id.clone()));
    if names.len() > MOST_NAMES {
        let others = names.split_off(MOST_NAMES - 1);
        names.push(pluralize(others.len(), "other group"));
    }
    listed(&names, "and")
}

/// Names the benchmarks that are left from an earlier `cargo bench`.
fn other_times(benchmarks: &[Benchmark]) -> Option<String> {
    let mut sorted = Vec::from_iter(benchmarks);
    sorted.sort_by_key(|it| it.measured_at);
    let is_pause = |it: &[&Benchmark]| it[0].measured_at + LONGEST_PAUSE < it[1].measured_at;
    let earlier = &sorted[..=sorted.windows(2).rposition(is_pause)?];
    Some(format!(
        "The benchmarks were measured at different times, so the code or the machine may differ. Earlier, {}: {} of {}.",
        period(earlier.iter().map(|it| it.measured_at)),
        pluralize(earlier.len(), "benchmark"),
        group_names(earlier)
    ))
}

fn not_compared(benchmarks: &[Benchmark], baseline: &str) -> Vec<String> {
    let without = benchmarks.iter().filter(|it| ratio(it).is_none());
    let (lacking, copies): (Vec<_>, Vec<_>) = without.partition(|it| it.baseline.is_none());
    let causes = [
        (lacking, "is missing for"),
        (copies, "is a copy of the last run of"),
    ];
    let sentence = |(some, cause): (Vec<&Benchmark>, &str)| {
        let (count, groups) = (pluralize(some.len(), "benchmark"), group_names(&some));
        (!some.is_empty())
            .then(|| format!("The baseline {baseline:?} {cause} {count}, in {groups}."))
    };
    causes.into_iter().filter_map(sentence).collect()
}

/// Counts the benchmarks that have changed, and names the largest change in each direction.
fn changes(benchmarks: &[Benchmark], baseline: &str) -> Vec<String> {
    let mut compared = Vec::from_iter(benchmarks.iter().filter_map(|it| Some((it, ratio(it)?))));
    if compared.is_empty() {
        return Vec::new();
    }
    compared.sort_by(|one, other| one.1.0.total_cmp(&other.1.0));
    let significant = compared.iter().filter(|&&(_, (value, [low, high]))| {
        let ratio = Estimate {
            value,
            interval: Some(Interval { low, high }),
            trials: 1,
        };
        matches!(Change::classify(ratio, NOISE), Change::Significant(_))
    });
    let (faster, mut slower): (Vec<_>, Vec<_>) =
        significant.partition(|(_, (ratio, _))| *ratio < 1.0);
    slower.reverse();
    let saved = compared
        .iter()
        .filter_map(|it| Some(it.0.baseline.as_ref()?.measured_at));
    let mut sentences = vec![format!(
        "Compared with the baseline {baseline:?}: {} faster, {} slower, and {} without a significant change. The baseline was measured separately, {}, so a change may be machine drift.",
        faster.len(),
        slower.len(),
        compared.len() - faster.len() - slower.len(),
        period(saved)
    )];
    for (some, direction) in [(faster, "improvement"), (slower, "regression")] {
        sentences.extend(some.first().map(|(it, (ratio, _))| {
            let full = distinct([it.id.group_id.clone(), name(it)]).join("/");
            format!(
                "Largest {direction}: {full}, {} % in time.",
                signed_percent(*ratio)
            )
        }));
    }
    sentences
}
