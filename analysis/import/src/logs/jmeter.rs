//! JMeter's request logs. Their standard columns have fixed meanings, so none is guessed.

use std::iter::zip;

use crate::columns::cell::is_too_long;
use crate::columns::column::{Basis, Column};
use crate::logs::value_counts::ValueCounts;
use crate::names::choices::{Choices, RowKind};
use crate::names::jmeter_names::{
    ALL_THREADS, DISTINCTIVE, ELAPSED, LABEL, OUTCOME_DETAILS, PER_REQUEST, REQUIRED, SUCCESS,
    is_among, is_distinctive, is_standard, is_start,
};
use crate::names::words::{Meaning, Unit};
use crate::text::files::Source;
use crate::{MAX_CONFIGURATIONS, MAX_TRIALS};

/// A ramp-up ends in a plateau with more than this many times the requests of any step before it.
const RAMP_UP_FACTOR: usize = 4;

/// Each step of a ramp-up has less than this percentage of all requests.
const SHORT_STEP_PERCENT: usize = 10;

/// Whether every file is a log of JMeter.
pub(crate) fn is_log(sources: &[Source<'_>], columns: &[Column], choices: &Choices) -> bool {
    sources.iter().all(|source| {
        let header = || source.positions.iter().map(|at| &columns[*at].name);
        let has_required = REQUIRED
            .iter()
            .all(|required| header().any(|name| is_among(name, &[required])));
        let has_runs = choices.each_row.is_none()
            && header().any(|name| summarizes_run(name, choices))
            && !header().any(|name| is_among(name, &DISTINCTIVE) || is_among(name, &PER_REQUEST));
        has_required && header().any(|name| is_distinctive(name)) && !has_runs
    })
}

/// Whether a column has a throughput, or the mean or a percentile of a latency.
fn summarizes_run(name: &str, choices: &Choices) -> bool {
    let is_summary = |meaning: Meaning| meaning == Meaning::Rate || meaning.is_latency_statistic();
    !is_standard(name) && choices.meaning(name).is_some_and(is_summary)
}

/// Adds the defaults to `--columns`. None applies where the user has decided.
pub(crate) fn with_defaults(chosen: &Choices, columns: &[Column]) -> Choices {
    let names_any = |is_wanted: fn(Meaning) -> bool| {
        chosen.names.iter().any(|(meaning, _)| is_wanted(*meaning))
    };
    let mut choices = chosen.clone();
    choices.is_for_jmeter = true;
    choices.each_row = Some(RowKind::Request);
    if chosen.is_free(Meaning::Time)
        && let Some(start) = columns.iter().find(|column| is_start(&column.name))
    {
        choices.add_default(Meaning::Time, &start.name);
    }
    if !names_any(Meaning::is_latency) {
        choices.add_default(Meaning::Latency, ELAPSED);
    }
    choices.add_default(Meaning::Label, LABEL);
    if !names_any(Meaning::is_outcome) {
        choices.add_default(Meaning::Successes, SUCCESS);
    }
    let mut latencies = choices
        .names
        .iter()
        .filter(|(meaning, _)| meaning.is_latency())
        .peekable();
    if latencies.peek().is_some() && latencies.all(|(_, name)| is_standard(name)) {
        choices.unit.get_or_insert(Unit::Ms);
    }
    choices
}

/// Decides which standard columns split the log. Each column holds only its distinct values, from
/// the survey. Returns the defaults that apply, as a value of `--columns`.
pub(crate) fn assign_labels(
    columns: &mut [Column],
    tallies: &[ValueCounts],
    choices: &Choices,
) -> String {
    let mut defaults = Vec::new();
    let mut time_default = None;
    for (column, tally) in zip(columns, tallies) {
        let name = column.name.clone();
        let is_default = choices.is_default(&name);
        if column.is_from_path
            || !is_standard(&name)
            || column.basis == Basis::Chosen && !is_default
        {
            continue;
        }
        match column.meaning {
            Meaning::Latency if is_default => {
                defaults.push(format!("latency={name}"));
                if choices.unit == Some(Unit::Ms) {
                    defaults.push("unit=ms".to_owned());
                }
            }
            Meaning::Successes if is_default => {
                defaults.push(format!("successes={name}"));
                // Like any outcome that the user has not named, it is a label only if needed.
                column.meaning = Meaning::Ignore;
                column.basis = Basis::ByName;
            }
            Meaning::Time => time_default = Some(format!("time={name}")),
            Meaning::Latency => {}
            _ if is_among(&name, &[SUCCESS]) => {}
            _ if is_among(&name, &OUTCOME_DETAILS) && !column.varies() => {}
            _ if is_among(&name, &OUTCOME_DETAILS)
                && (can_split(column, MAX_TRIALS) || choices.names_setting(&name)) =>
            {
                column.meaning = Meaning::Label;
                column.basis = Basis::Outcome;
            }
            _ if is_among(&name, &[LABEL]) && can_split(column, MAX_CONFIGURATIONS)
                || is_among(&name, &[ALL_THREADS]) && is_stepped(column, tally) =>
            {
                defaults.push(format!("label={name}"));
                // A single sampler is a condition, and gets no column.
                column.meaning = if column.varies() {
                    Meaning::Label
                } else {
                    Meaning::Ignore
                };
                column.basis = Basis::Standard;
            }
            _ => {
                column.meaning = Meaning::Ignore;
                column.basis = Basis::Standard;
            }
        }
    }
    defaults.extend(time_default);
    defaults.join(",")
}

/// Whether each value can have a row. An assertion's message may quote the whole response.
fn can_split(column: &Column, max_values: usize) -> bool {
    column.texts.len() <= max_values && !column.texts.iter().any(|text| is_too_long(text))
}

/// Whether the number of threads has several long plateaus, as in a stepped test.
fn is_stepped(threads: &Column, tally: &ValueCounts) -> bool {
    threads.varies()
        && can_split(threads, MAX_CONFIGURATIONS)
        && tally.is_in_blocks()
        && !is_ramp_up(threads, tally)
}

/// Whether the threads start one by one in short steps, and then run together for most of the test.
fn is_ramp_up(threads: &Column, tally: &ValueCounts) -> bool {
    let mut levels: Vec<u64> = threads
        .texts
        .iter()
        .filter_map(|text| text.parse().ok())
        .collect();
    levels.sort_unstable();
    let mut requests = tally.counts.clone();
    requests.sort_unstable();
    let [.., longest_step, plateau] = requests[..] else {
        return false;
    };
    let total: usize = requests.iter().sum();
    let has_one_plateau =
        plateau > RAMP_UP_FACTOR * longest_step && 100 * longest_step < SHORT_STEP_PERCENT * total;
    has_one_plateau && levels.windows(2).all(|pair| pair[1] - pair[0] == 1)
}
