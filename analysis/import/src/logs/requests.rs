//! Reduces a log with one row per request to one row per configuration.
//!
//! The survey finds the labels, and the requests are grouped by a guess of them meanwhile. Only a wrong guess takes a second pass.

use std::sync::Arc;

use crate::RunTable;
use crate::columns::column::Column;
use crate::error::{Refusal, TableError};
use crate::line::Line;
use crate::logs::aggregates::{Aggregate, ReducedLog};
use crate::logs::failures::{self, Failures, RowCounts};
use crate::logs::grouping::{Grouping, Reduced};
use crate::logs::roles::Roles;
use crate::logs::starts::Starts;
use crate::logs::status_conflicts::StatusConflict;
use crate::logs::survey::Survey;
use crate::logs::throughput::{Meter, Throughput};
use crate::logs::{guess, pooling};
use crate::metric_rows::{MetricRows, find_doubtful_label};
use crate::names::choices::Choices;
use crate::names::jmeter_names;
use crate::text::files::Source;

/// Request counts and caveats of a log that was reduced to one row per configuration.
#[derive(Clone, Debug)]
pub struct Requests {
    /// The requests and failures of each row.
    pub rows: Vec<RowCounts>,
    /// The throughput of each row's configuration, over all its outcomes. `None` if the log has no
    /// times, or if the outcome is unclear.
    pub throughputs: Vec<Option<Throughput>>,
    /// The totals of the configurations. `None` if some outcome is unclear, and in a selection.
    pub aggregates: Option<Vec<Aggregate>>,
    /// Why the times in JMeter's default column cannot be read.
    pub time_error: Option<Arc<TableError>>,
    /// The columns that say which requests failed.
    pub failures: Vec<Failures>,
    /// The columns of statuses that contradict the successes.
    pub conflicts: Vec<StatusConflict>,
    /// For a log of JMeter, the defaults that apply, as a value of `--columns`. May be empty.
    pub jmeter_defaults: Option<String>,
    /// The positions of the labels that [`RunTable::pooled`] drops.
    pub(crate) weakest_guesses: Vec<usize>,
    /// The positions of the columns that vary and are not labels, the most likely setting first.
    pub pooled: Vec<usize>,
    /// The position of a label that may name metrics, of which only some are latencies.
    pub doubtful_label: Option<usize>,
    /// Last lines that were read, although their latency may be cut off.
    pub unterminated: Vec<Line>,
}

impl Requests {
    /// Whether some configuration has a throughput, or a reason why its times give none.
    pub fn has_times(&self) -> bool {
        self.throughputs.iter().any(Option::is_some)
    }
}

pub(crate) fn read(
    sources: &[Source<'_>],
    columns: &[Column],
    choices: &Choices,
) -> Result<RunTable, Refusal> {
    let read = |metric| {
        let empty = Survey::new(sources, columns, choices, metric);
        guess::survey_and_group(empty, sources, choices)
    };
    let (mut survey, mut guess) = read(None)?;
    if let Some(rows) = MetricRows::find(&survey.cells.columns, choices) {
        let metric = rows
            .selected(choices)
            .ok_or_else(|| rows.refusal(choices))?;
        drop(guess);
        (survey, guess) = read(Some(metric))?;
    }
    let Roles {
        mut columns,
        outcomes,
        jmeter_defaults,
        pooled,
    } = Roles::assign(&survey, choices)?;
    let doubtful_label = match survey.selection.metric {
        Some(_) => None,
        None => find_doubtful_label(&columns),
    };

    let starts = Starts::find(&mut columns, sources, &survey, choices)?;
    let mut grouping = Grouping::new(sources, &survey, columns, starts)?;
    grouping.fill(guess, sources, &survey)?;
    let Reduced {
        mut columns,
        mut rows,
        times,
    } = grouping.reduce()?;
    let (times, time_error) = match times {
        Some(Ok(times)) => (Some(times), None),
        Some(Err(refusal)) => (None, Some(Arc::new(refusal.into()))),
        None => (None, None),
    };
    let (failures, conflicts) =
        failures::decide(&mut columns, &mut rows, &outcomes, &survey.tallies, sources);
    let threads = columns.iter().find(|column| {
        choices.is_for_jmeter
            && jmeter_names::is_thread_count(&column.name)
            && column.splits_all_outcomes()
    });
    let threads = threads.map(|column| &column.texts[..]);
    let reduced = ReducedLog {
        columns: &columns,
        rows: &rows,
        meter: times.as_ref().map(|times| Meter::new(times, threads)),
        has_outcome: !outcomes.is_empty(),
    };
    let samplers = columns
        .iter()
        .position(|column| choices.is_for_jmeter && jmeter_names::is_sampler(&column.name));
    let requests = Requests {
        throughputs: reduced.throughputs(),
        aggregates: reduced.aggregates(samplers),
        time_error,
        rows,
        failures,
        conflicts,
        jmeter_defaults,
        weakest_guesses: pooling::weakest_guesses(&columns, &survey.tallies),
        pooled,
        doubtful_label,
        unterminated: survey.unterminated,
    };
    let mut log = RunTable::new(columns, survey.cells.skipped, Some(requests))?;
    pooling::check_hidden_tails(&mut log, &survey.tallies, choices)?;
    Ok(log)
}
