//! The sentences with which the report of a user's table begins.

use std::iter::zip;

use telegraft_formats::workload::counted;
use telegraft_import::{Aggregate, Meaning};

use super::aggregate::latency_doubts;
use super::comparisons::are_failed_requests;
use super::figures::{Measure, phrase, varied};
use super::{UserContext, throughput_notes};
use crate::lists::grouped_by;
use crate::prose::{capitalized, join_non_empty, text_if};
use crate::report::document::text::one_line;
use crate::report::document::{Cell, MARK};
use crate::report::query::dataset::without_interval;
use crate::report::wording::effects::change::parenthesized;
use crate::report::wording::effects::{self, Comparison};
use crate::stats::Estimate;

/// The most settings whose effect has a sentence. The table of effects has all.
const MAX_EFFECTS: usize = 3;

/// A finding that needs more words to name its configurations is harder to read than its table.
const MAX_SUBJECT_WORDS: usize = 25;

/// The value of one configuration.
struct Point {
    /// Its settings. Empty if none varies.
    subject: String,
    estimate: Option<Estimate>,
    is_marked: bool,
}

/// Gives the largest effect of each setting, or else the values of the main metrics. A request log
/// has no trials to test an effect.
pub(super) fn finding(context: &UserContext<'_>, comparisons: &[Comparison]) -> String {
    let UserContext {
        table, measures, ..
    } = context;
    let by_setting = grouped_by(comparisons, |&row| &row.curve.setting);
    let effects = by_setting.iter().filter_map(|rows| effect(rows));
    let effects: Vec<String> = effects.take(MAX_EFFECTS).collect();
    if table.requests.is_none() && !effects.is_empty() {
        return effects.join(" ");
    }
    let find = |meaning| {
        let mut all = measures.iter();
        all.find(|measure| measure.column.meaning == meaning)
    };
    let main = match table.requests {
        Some(_) => find(Meaning::P50).unwrap_or(&measures[0]),
        None => &measures[0],
    };
    let mut sentences = vec![values(main, &points(context, main))];
    // A range without some configurations could lack the slowest.
    if let Some(tail) = find(Meaning::P99).filter(|tail| tail.name != main.name) {
        let points = points(context, tail);
        if points.iter().all(|point| point.estimate.is_some()) {
            sentences.push(values(tail, &points));
        }
    }
    sentences.join(" ")
}

/// Returns `None` if the largest effect has a marked value, because failures can look fast, or if
/// its configurations have long names.
fn effect(of_setting: &[&Comparison]) -> Option<String> {
    let largest = of_setting[effects::largest(of_setting.iter().copied())?];
    let [from, to] = largest.labels().map(|label| match label.as_str() {
        "" => "no value".to_owned(),
        _ => label,
    });
    let setting = &largest.curve.setting;
    let conditions = parenthesized(&[&largest.curve.label]);
    let subject = format!("Changing {setting} from {from} to {to}{conditions}");
    let is_marked = largest.ends().iter().any(|end| end.is_marked);
    if is_marked || subject.split_whitespace().count() > MAX_SUBJECT_WORDS {
        return None;
    }
    Some(format!("{subject} {}.", largest.change().predicate()))
}

fn points(context: &UserContext<'_>, measure: &Measure<'_>) -> Vec<Point> {
    let table = context.table;
    let log = table.requests.as_ref();
    if let Some(aggregates) = log.and_then(|log| log.aggregates.as_ref()) {
        let point = |aggregate: &Aggregate| Point {
            subject: throughput_notes::aggregate_name(table, aggregate),
            estimate: (table.value_of_successes(measure.column, aggregate))
                .map(|ms| without_interval(ms, 1)),
            is_marked: !latency_doubts(table, aggregate).is_empty(),
        };
        let configurations = aggregates.iter().filter(|row| row.all_samplers.is_none());
        return configurations.map(point).collect();
    }
    let settings = varied(table);
    zip(&table.configurations, &context.doubts)
        .filter(|(rows, _)| !are_failed_requests(table, rows))
        .map(|(rows, doubts)| Point {
            subject: phrase(&settings, rows),
            estimate: measure.estimate(rows),
            is_marked: !doubts.is_empty(),
        })
        .collect()
}

/// For example `Throughput ranges from 2,110 ops/s (8 clients) to 8,050 ops/s (64 clients).`
fn values(measure: &Measure<'_>, points: &[Point]) -> String {
    let value = |point: &Point| point.estimate.map_or(f64::NAN, |estimate| estimate.value);
    let mut known: Vec<&Point> = points.iter().collect();
    known.retain(|point| point.estimate.is_some());
    known.sort_by(|one, other| value(one).total_cmp(&value(other)));
    let name = match measure.column.meaning {
        Meaning::Rate if measure.column.series.is_empty() => capitalized(&measure.name),
        Meaning::Rate | Meaning::Latency => format!("The {}", measure.name),
        _ => format!("The {} latency", measure.name),
    };
    let shown = |point: &Point| measure.units.cells(point.estimate)[0].shown();
    match known[..] {
        [] => format!("{name} is unknown, because no request succeeded."),
        [only] => format!("{name} is {}.", quoted(measure, only, true)),
        [lowest, .., highest] if shown(lowest) == shown(highest) => {
            let common = Point {
                subject: counted(known.len(), "configuration"),
                is_marked: known.iter().any(|point| point.is_marked),
                estimate: lowest.estimate,
            };
            format!("{name} is {}.", quoted(measure, &common, false))
        }
        [lowest, .., highest] => format!(
            "{name} ranges from {} to {}.",
            quoted(measure, lowest, false),
            quoted(measure, highest, false)
        ),
    }
}

fn quoted(measure: &Measure<'_>, point: &Point, with_interval: bool) -> String {
    let cells = measure.units.cells(point.estimate);
    let interval = text_if(
        with_interval && cells[1] != Cell::Unknown,
        format!("95 % CI {}", cells[1].shown()),
    );
    let words = [
        text_if(point.is_marked, MARK),
        cells[0].shown(),
        measure.units.symbol().to_owned(),
    ];
    join_non_empty(words, " ") + &parenthesized(&[&one_line(&point.subject), &interval])
}
