//! What a reader must know about a request log: which requests count as failed, and what a guess
//! may hide.

use std::ptr;

use telegraft_formats::workload::counted;
use telegraft_import::{
    Basis, Column, Meaning, Requests, RowCounts, RunTable, StatusConflict, option,
};

use super::figures::{columns, columns_at, latency_names};
use super::notes::{MAX_LIST_CHARS, advice, names, quoted_list, settings_clause};
use super::throughput_notes;
use crate::number::{Number, all_digits};
use crate::prose::{join_non_empty, text_if};
use crate::report::document::Text;
use crate::report::document::text::shortened;

const OUTCOME_OPTIONS: &str =
    " To change this, use `--columns` with `errors=NAME`, `successes=NAME` or `label=NAME`.";

pub(super) const TIME_ADVICE: &str =
    "For the throughput, name the column of start times with `--columns time=NAME`.";

pub(super) fn warnings(table: &RunTable) -> Vec<Text> {
    let Some(requests) = &table.requests else {
        return Vec::new();
    };
    let conflicts = requests.conflicts.iter();
    failure_warning(table, requests)
        .into_iter()
        .chain(conflicts.map(|conflict| conflict_warning(table, conflict)))
        .chain(unknown_outcome_warning(table, requests))
        .chain(time_error_warning(requests))
        .chain(throughput_notes::warnings(table, requests))
        .chain(hidden_tail_warning(table))
        .chain(unused_elapsed_warning(table))
        .chain(mixed_metrics_warning(table))
        .collect()
}

/// Returns the columns that say whether a request failed.
fn deciding_columns<'t>(table: &'t RunTable, requests: &Requests) -> Vec<&'t Column> {
    let all = requests.failures.iter();
    all.map(|failures| &table.columns[failures.position])
        .collect()
}

/// States which requests count as failed, and why.
fn failure_warning(table: &RunTable, requests: &Requests) -> Option<Text> {
    let total = RowCounts::total(&requests.rows);
    if total.failed == 0 {
        return None;
    }
    let mut causes: Vec<String> = requests
        .failures
        .iter()
        .map(|failures| condition(&table.columns[failures.position], &failures.values))
        .collect();
    causes.push(text_if(
        total.without_latency > 0,
        "the latency is missing, negative or a word",
    ));
    let mut text = format!(
        "Counted as failed: {} of {}, where {}.",
        counted(total.failed, "request"),
        all_digits(total.requests as f64),
        join_non_empty(causes, ", or ")
    );
    if total.without_latency > 0 {
        text += &format!(
            " The mean and percentiles{} omit {} without a latency, so the tail may be understated.",
            incomplete_latencies(table),
            counted(total.without_latency, "request")
        );
    }
    let deciding = deciding_columns(table, requests);
    let mut details: Vec<&Column> = table.columns.iter().collect();
    details.retain(|column| {
        column.basis == Basis::Outcome && !deciding.iter().any(|other| ptr::eq(*other, *column))
    });
    if !details.is_empty() {
        let verb = if details.len() == 1 {
            "describes"
        } else {
            "describe"
        };
        text += &format!(" {} only {verb} the outcome.", names(&details));
    }
    Some(Text::warning(text).then(Text::parse(OUTCOME_OPTIONS)))
}

/// Gives the failures according to each of two columns that disagree, and how to choose one.
fn conflict_warning(table: &RunTable, conflict: &StatusConflict) -> Text {
    let successes = &table.columns[conflict.successes].name;
    let status = &table.columns[conflict.status].name;
    let counts = conflict.total();
    let mut text = format!(
        "The outcomes disagree: {} failed according to {successes:?}, and {} according to {status:?}.",
        counted(counts.failed_by_successes, "request"),
        all_digits(counts.failed_by_status as f64)
    );
    for (requests, statuses, is_failure) in [
        (counts.server_errors, "5xx", conflict.counts_server_errors),
        (counts.client_errors, "4xx", false),
        (counts.without_response, "0 or -1", false),
    ] {
        if requests > 0 {
            let outcome = if is_failure { "failed" } else { "successful" };
            text += &format!(
                " Counted as {outcome}: {} with a {statuses} status that {successes:?} accepts.",
                counted(requests, "request")
            );
        }
    }
    Text::warning(text + " To let one column decide, add ")
        .then(Text::code(option(Meaning::Successes, successes)))
        .then(Text::plain(" or "))
        .then(Text::code(option(Meaning::Errors, status)))
        .then(Text::plain("."))
}

fn time_error_warning(requests: &Requests) -> Option<Text> {
    let error = requests.time_error.as_ref()?;
    Some(Text::warning(format!("No throughput: {error}.")))
}

/// Says how a log gets times, if it has none.
pub(super) fn missing_times_advice(table: &RunTable, requests: &Requests) -> Option<Text> {
    if columns(table, |meaning| meaning == Meaning::Time).is_empty() {
        return Some(Text::parse(TIME_ADVICE));
    }
    time_error_warning(requests)
}

/// States how JMeter's standard columns are read.
pub(super) fn jmeter_note(table: &RunTable) -> Option<Text> {
    let defaults = table.requests.as_ref()?.jmeter_defaults.as_ref()?;
    let mut text = Text::plain("This is a JMeter log");
    if !defaults.is_empty() {
        text = text
            .then(Text::plain(", so the default is "))
            .then(Text::code(format!("--columns {defaults}")));
    }
    Some(text.then(Text::parse(
        ". Its other standard columns are not settings. Your own `--columns` overrides this.",
    )))
}

/// For example ` of "write_ms"`, if only some latency columns have failures.
fn incomplete_latencies(table: &RunTable) -> String {
    let (incomplete, complete): (Vec<&Column>, Vec<&Column>) = table
        .columns
        .iter()
        .filter(|column| !column.latencies.is_empty())
        .partition(|column| column.latencies.iter().any(|row| row.failed() > 0));
    text_if(
        !incomplete.is_empty() && !complete.is_empty(),
        format!(" of {}", names(&incomplete)),
    )
}

/// States where failures were looked for, if no column shows any.
pub(super) fn no_failure_note(table: &RunTable) -> Option<Text> {
    let requests = table.requests.as_ref()?;
    let outcomes = deciding_columns(table, requests);
    let mut rows = requests.rows.iter();
    if outcomes.is_empty() {
        let consequence = ", so the throughput counts all requests that have a latency";
        Some(Text::parse(&format!(
            "No column is read as the outcome{}. To name one, add `--columns errors=NAME` or `successes=NAME`.",
            text_if(requests.has_times(), consequence)
        )))
    } else if rows.all(|row| row.error_percent == Some(0.0)) {
        Some(Text::plain(format!(
            "None of the logged requests failed, according to {}. Some tools do not log a request that got no response.",
            names(&outcomes)
        )))
    } else {
        None
    }
}

pub(super) fn unknown_outcome_warning(table: &RunTable, requests: &Requests) -> Option<Text> {
    if requests.failures.is_empty() || requests.rows.iter().all(|row| row.error_percent.is_some()) {
        return None;
    }
    let Some(failures) = requests
        .failures
        .iter()
        .find(|failures| !failures.unknown_values.is_empty())
    else {
        return Some(Text::warning(
            "A file without the outcome column has no error rate.",
        ));
    };
    let column = &table.columns[failures.position];
    let text = Text::warning(format!(
        "The outcome and the error rate are unknown where {}.",
        condition(column, &failures.unknown_values)
    ));
    let remedy = " If every success is ok, true, 1 or an HTTP status below 400".to_owned();
    Some(text.then(advice(remedy, option(Meaning::Successes, &column.name))))
}

/// For example `"status" is "429" or "503"`. Empty without values.
fn condition(column: &Column, values: &[String]) -> String {
    if column.is_flag && !values.is_empty() {
        return format!("{:?} has an error", column.name);
    }
    let short = values.iter().map(|value| shortened(value, MAX_LIST_CHARS));
    text_if(
        !values.is_empty(),
        format!("{:?} is {}", column.name, quoted_list(short, "or")),
    )
}

/// Warns if the slow part of a guessed split has too few requests to show a percentile.
fn hidden_tail_warning(log: &RunTable) -> Option<Text> {
    let pooled = log.pooled()?;
    let labels = columns_at(log, &pooled.labels);
    let tails = pooled.hidden_tails(log);
    let tail = tails.first()?;
    let percentile = &log.columns[tail.position];
    let statistic = percentile.meaning.to_string();
    let text = Text::warning(format!(
        "The split by {} hides the tail: the pooled {} is {} ms{}.",
        names(&labels),
        latency_names(&percentile.series, &statistic, "").name,
        Number::sig3(tail.ms),
        settings_clause(&pooled.table, &[tail.row])
    ));
    let options = |meaning| {
        let all = labels.iter().map(|label| option(meaning, &label.name));
        join_non_empty(all, " ")
    };
    let keep = " If these are different kinds of requests".to_owned();
    let pool = " To pool the requests".to_owned();
    Some(
        text.then(advice(keep, options(Meaning::Label)))
            .then(advice(pool, options(Meaning::Ignore))),
    )
}

/// Warns if the latency of a log may be read from the wrong column.
fn unused_elapsed_warning(table: &RunTable) -> Option<Text> {
    let mut unused = table.columns.iter().filter(|column| column.is_unknown());
    let name = &unused.find(|column| column.name == "elapsed")?.name;
    let condition = " If it is the response time".to_owned();
    let remedy = advice(condition, option(Meaning::Latency, name));
    Some(Text::warning(format!("{name:?} is not used.")).then(remedy))
}

/// Warns if some rows of a log may hold other metrics, such as bytes.
fn mixed_metrics_warning(table: &RunTable) -> Option<Text> {
    let label = &table.columns[table.requests.as_ref()?.doubtful_label?];
    if !label.varies() {
        return None;
    }
    let text = Text::warning(format!(
        "Every value is read as a latency. If {:?} names metrics, select one with --where in table or plot.",
        label.name
    ));
    let remedy = advice(" If not".to_owned(), option(Meaning::Label, &label.name));
    Some(text.then(remedy))
}
