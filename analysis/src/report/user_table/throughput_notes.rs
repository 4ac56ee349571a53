//! Why a throughput of a request log is missing, or may be over 5 % off.

use std::mem::discriminant;

use telegraft_formats::workload::counted;
use telegraft_import::{
    Aggregate, Column, MIN_REQUESTS, Meaning, Obstacle, Requests, RunTable, Throughput,
    Uncertainty, Unit,
};

use super::aggregate::ALL_SAMPLERS;
use super::figures::{columns, phrase, texts, varied};
use super::notes::names;
use crate::groups::distortion::Distortion;
use crate::lists::grouped_by;
use crate::number::{all_digits, sig3};
use crate::prose::{join_non_empty, text_if};
use crate::report::document::Text;

const TRIAL_ADVICE: &str = " If the log has several runs, save each in its own file, or number them in a column and add `--columns trial=NAME`.";

/// The throughput of a configuration, or of all samplers.
struct Named<'t> {
    /// For example ` of 3 replicas`. Empty if no setting varies.
    of_settings: String,
    throughput: &'t Throughput,
}

/// One uncertainty about one throughput.
struct Uncertain<'t> {
    named: &'t Named<'t>,
    uncertainty: Uncertainty,
}

/// Returns the reasons to mark a throughput.
pub(super) fn distortions(throughput: &Throughput) -> impl Iterator<Item = Distortion> {
    throughput
        .uncertainties
        .iter()
        .map(|uncertainty| match uncertainty {
            Uncertainty::Gaps { .. } => Distortion::IncludesGaps,
            Uncertainty::FewRequests => Distortion::FewRequests,
            Uncertainty::Rounded { .. } => Distortion::RoundedTimes,
            Uncertainty::StartsOrEnds { .. } => Distortion::StartsOrEnds,
            Uncertainty::OtherUnit { .. } => Distortion::UnclearTimeUnit,
        })
}

/// Returns one warning for each kind of obstacle and of uncertainty.
pub(super) fn warnings(table: &RunTable, requests: &Requests) -> Vec<Text> {
    let all = named_throughputs(table, requests);
    let uncertain = all.iter().flat_map(|named| {
        let uncertainties = named.throughput.uncertainties.iter();
        uncertainties.map(move |&uncertainty| Uncertain { named, uncertainty })
    });
    let mut warnings = obstacle_warnings(table, requests);
    for same_kind in grouped_by(uncertain, |uncertain| discriminant(&uncertain.uncertainty)) {
        warnings.push(uncertainty_warning(table, &same_kind));
    }
    warnings
}

/// Returns one warning for each reason why a throughput is missing.
pub(super) fn obstacle_warnings(table: &RunTable, requests: &Requests) -> Vec<Text> {
    let all = named_throughputs(table, requests);
    let obstacles = all
        .iter()
        .filter_map(|named| named.throughput.per_s.as_ref().err());
    grouped_by(obstacles, |obstacle| discriminant(*obstacle))
        .iter()
        .map(|same_kind| obstacle_warning(same_kind[0]))
        .collect()
}

/// Returns the settings that tell configurations apart.
fn settings(table: &RunTable) -> Vec<&Column> {
    let mut settings = varied(table);
    settings.retain(|setting| setting.splits_all_outcomes());
    settings
}

/// For example `all samplers, 3 replicas`. Empty if no setting varies.
pub(super) fn aggregate_name(table: &RunTable, aggregate: &Aggregate) -> String {
    let mut settings = settings(table);
    let Some(samplers) = aggregate.all_samplers else {
        return phrase(&settings, &aggregate.rows);
    };
    settings.retain(|setting| setting.name != table.columns[samplers].name);
    join_non_empty(
        [ALL_SAMPLERS.to_owned(), phrase(&settings, &aggregate.rows)],
        ", ",
    )
}

fn named_throughputs<'t>(table: &RunTable, requests: &'t Requests) -> Vec<Named<'t>> {
    let settings = settings(table);
    let configurations = grouped_by(0..table.runs(), |row| texts(&settings, *row));
    let configurations = configurations
        .iter()
        .map(|rows| (phrase(&settings, rows), &requests.throughputs[rows[0]]));
    let aggregates = requests.aggregates.iter().flatten();
    let totals = aggregates
        .filter(|aggregate| aggregate.all_samplers.is_some())
        .map(|total| (aggregate_name(table, total), &total.throughput));
    configurations
        .chain(totals)
        .filter_map(|(name, throughput)| {
            Some(Named {
                of_settings: text_if(!name.is_empty(), format!(" of {name}")),
                throughput: throughput.as_ref()?,
            })
        })
        .collect()
}

fn obstacle_warning(obstacle: &Obstacle) -> Text {
    match obstacle {
        Obstacle::Paused(pause) => Text::warning(format!(
            "No throughput across a pause: no request is in flight for {} s before line {}.",
            all_digits(pause.seconds().round()),
            pause.next_line
        ))
        .then(Text::parse(TRIAL_ADVICE)),
        Obstacle::Rounded { step_s, min_span_s } => Text::warning(format!(
            "No throughput for a time under {} s, because all times are multiples of {step_s} s. Save them with milliseconds.",
            all_digits(*min_span_s as f64)
        )),
        Obstacle::NoSpan => {
            Text::warning("No throughput where all requests start and end at the same time.")
        }
    }
}

/// Describes the worst of some uncertainties of one kind, and counts the others.
fn uncertainty_warning(table: &RunTable, same_kind: &[Uncertain<'_>]) -> Text {
    let worst = same_kind
        .iter()
        .rev()
        .max_by(|one, other| one.severity().total_cmp(&other.severity()))
        .expect("no group is empty");
    let of_settings = &worst.named.of_settings;
    let other_count = same_kind.len() - 1;
    let others = text_if(
        other_count > 0,
        format!(
            " This also affects {}.",
            counted(other_count, "other configuration")
        ),
    );
    match worst.uncertainty {
        Uncertainty::Gaps {
            gaps_s,
            counted_s,
            other_per_s,
        } => {
            let without =
                other_per_s.map(|per_s| format!(" Without them, it is {} ops/s.", sig3(per_s)));
            Text::warning(format!(
                "The throughput{of_settings} counts gaps: none of its requests is in flight for {} of {} s.{}{others}",
                sig3(gaps_s),
                sig3(counted_s),
                without.unwrap_or_default()
            ))
            .then(Text::parse(TRIAL_ADVICE))
        }
        Uncertainty::FewRequests => Text::warning(format!(
            "The throughput{of_settings} may be too high, because it has fewer than {MIN_REQUESTS} requests per run.{others}"
        )),
        Uncertainty::Rounded { step_s } => Text::warning(format!(
            "The throughput{of_settings} is imprecise, because its runs are short and all times are multiples of {step_s} s.{others} Save the times with milliseconds."
        )),
        Uncertainty::StartsOrEnds {
            as_ends_per_s,
            are_k6_sessions: false,
        } => Text::warning(format!(
            "{} is read as the start of each request. If it is the end, the throughput{of_settings} is {} ops/s.{others}",
            names(&columns(table, |meaning| meaning == Meaning::Time)),
            sig3(as_ends_per_s)
        ))
        .then(Text::parse(
            " To decide, rename the column to `start_time` or `end_time`, both in the file and after `time=` in `--columns`.",
        )),
        Uncertainty::StartsOrEnds { .. } => Text::warning(format!(
            "The throughput{of_settings} may be wrong, because the log does not show whether its times are the starts or the ends of the sessions.{others}"
        ))
        .then(Text::parse(
            " Rename the column to `start_time` if the script uses k6/ws, or to `end_time` if it uses k6/websockets, both in the file and after `time=` in `--columns`.",
        )),
        Uncertainty::OtherUnit {
            guessed,
            named,
            other_per_s,
        } => Text::warning(format!(
            "{} is read as a Unix time in {guessed}, but its name says {named}.{}{others} Save Unix times in {named}, or rename the column.",
            names(&columns(table, |meaning| meaning == Meaning::Time)),
            other_reading(named, of_settings, other_per_s)
        )),
    }
}

fn other_reading(unit: Unit, of_settings: &str, per_s: Option<f64>) -> String {
    match per_s {
        Some(per_s) => format!(
            " In {unit}, the throughput{of_settings} is {} ops/s.",
            sig3(per_s)
        ),
        None => format!(" In {unit}, the times give no throughput{of_settings}."),
    }
}

impl Uncertain<'_> {
    /// Ranks the uncertainties of one kind: by the share of the gaps, or else by the throughput.
    fn severity(&self) -> f64 {
        match self.uncertainty {
            Uncertainty::Gaps {
                gaps_s, counted_s, ..
            } => gaps_s / counted_s,
            _ => self.named.throughput.value().unwrap_or_default(),
        }
    }
}
