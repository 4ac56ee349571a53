//! The warnings on retries that the experiment does not explain.

use telegraft_formats::results::cause::overload;
use telegraft_formats::results::{Measurement, SettingValue};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Targets;

use super::warnings::sweeps_rate;
use crate::groups::faults::has_unplanned_election;
use crate::input::failed_requests::{FailedRequests, RequestFailure};
use crate::input::run::{Run, sum};
use crate::input::system::{has_system_file, is_default};
use crate::lists::distinct;
use crate::number::count;
use crate::prose::{join_non_empty, listed, some_of};
use crate::report::context::Context;
use crate::report::wording::audience::Audience;
use crate::report::wording::site;

/// A run gets a warning from this many retries on, if they are also this share of its requests.
const MIN_RETRIES: u64 = 10;
const MIN_SHARE_OF_REQUESTS: f64 = 0.001;

/// What a user can do about retries. The result files have the status of a failed request, but not
/// its reason, so a remedy names only a possible cause.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
enum Remedy {
    #[strum(to_string = "If the followers return 503, use --targets leader.")]
    TargetLeader,
    #[strum(to_string = "If the mailbox was full, use a larger --mailbox-size.")]
    LargerMailbox,
    #[strum(to_string = "If the replicas are out of open files, raise their limit (ulimit -Hn).")]
    MoreOpenFiles,
    #[strum(to_string = "If the cluster is overloaded, lower the load.")]
    LessLoad,
    #[strum(to_string = "The replicas' logs may give the reason.")]
    ReadLogs,
}

pub(super) fn warnings(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let low_file_limit = low_file_limit(&context.data.runs, audience);
    let unexplained = unexplained_retries(context, audience);
    low_file_limit.into_iter().chain(unexplained).collect()
}

/// Warns of retries in runs whose followers may have lacked file descriptors.
fn low_file_limit(runs: &[Run], audience: Audience) -> Option<String> {
    let with_retries = runs.iter().filter(|run| retries(run) > 0);
    let limits: Vec<f64> = with_retries.filter_map(file_limit_if_low).collect();
    let lowest = limits.iter().copied().reduce(f64::min)?;
    Some(format!(
        "In {}, clients had to retry, and the limit of {} open files may have been too low for the followers to forward all writes.{}",
        some_of(limits.len(), runs.len(), "run"),
        count(lowest as u64),
        audience.advice("Raise the hard limit (ulimit -Hn), and measure again.")
    ))
}

fn unexplained_retries(context: &Context<'_>, audience: Audience) -> Option<String> {
    let mut runs: Vec<&Run> = context.data.runs.iter().collect();
    runs.retain(|run| has_many_retries(run) && !is_intended(context, run) && !has_warning(run));
    if runs.is_empty() {
        return None;
    }
    let failures = FailedRequests::sum(runs.iter().map(|run| &run.failed_requests)).by_frequency();
    let failures: Vec<String> = failures
        .into_iter()
        .map(|(failure, requests)| format!("{} with {failure}", count(requests)))
        .collect();
    let mut text = format!(
        "In {}, clients made {} retries, whose time counts as latency.",
        some_of(runs.len(), context.data.runs.len(), "run"),
        count(sum(runs.iter().map(|run| retries(run))))
    );
    if !failures.is_empty() {
        text += &format!(" Failed requests: {}.", listed(failures, "and"));
    }
    let mut remedies = distinct(runs.iter().flat_map(|run| remedies(run)));
    remedies.sort();
    let advice = join_non_empty(remedies.iter().map(Remedy::to_string), " ");
    Some(text + &audience.advice(&advice))
}

/// Returns the remedies that fit a run's failed requests and its settings.
fn remedies(run: &Run) -> Vec<Remedy> {
    let failures = run.failed_requests.clone().by_frequency();
    // Earlier versions did not record how requests failed.
    if failures.is_empty() {
        return vec![Remedy::ReadLogs];
    }
    let row = run.config();
    let asks_followers = row.replicas > 1 && row.targets.known() != Some(Targets::Leader);
    // Telegraft checks the limit of open files before it starts a cluster on this machine.
    let may_lack_files = !site::is_local(run);
    let mut remedies = Vec::new();
    for (failure, _) in failures {
        match failure {
            // Telegraft's own followers forward writes, but those of a user's program need not.
            RequestFailure::Status(503) if has_system_file(row) && asks_followers => {
                remedies.push(Remedy::TargetLeader);
            }
            RequestFailure::Status(503) if is_default(row) => {
                remedies.extend(may_lack_files.then_some(Remedy::MoreOpenFiles));
                remedies.push(if may_fill_mailbox(run) {
                    Remedy::LargerMailbox
                } else {
                    Remedy::LessLoad
                });
            }
            RequestFailure::Status(504) | RequestFailure::Timeout => {
                remedies.push(Remedy::LessLoad);
            }
            RequestFailure::Reset if may_lack_files => {
                remedies.extend([Remedy::MoreOpenFiles, Remedy::ReadLogs]);
            }
            RequestFailure::Status(_) | RequestFailure::Refused | RequestFailure::Reset => {
                remedies.push(Remedy::ReadLogs);
            }
        }
    }
    remedies
}

/// Whether the clients could have more requests in flight than a replica's mailbox holds.
fn may_fill_mailbox(run: &Run) -> bool {
    // The results do not record the settings of a cluster that was already running.
    if run.is_external() {
        return false;
    }
    let line = run.line();
    let Some(SettingValue::Number(size)) = Setting::MailboxSize.of(line) else {
        return false;
    };
    // An open loop has no fixed number of clients.
    let connections = line.measures.value(Measurement::ConnectionsUsed);
    connections.unwrap_or(line.clients as f64) > size
}

fn retries(run: &Run) -> u64 {
    run.total(|row| row.retries)
}

fn file_limit_if_low(run: &Run) -> Option<f64> {
    run.line().measures.value(Measurement::LowFileLimit)
}

fn has_many_retries(run: &Run) -> bool {
    let requests = run.total(|row| row.attempts) as f64;
    retries(run) >= MIN_RETRIES && retries(run) as f64 >= MIN_SHARE_OF_REQUESTS * requests
}

/// Whether the run is meant to have faults or an overload.
fn is_intended(context: &Context<'_>, run: &Run) -> bool {
    let workload = context.data.workload_of(run);
    run.is_stress()
        || run.has_faults()
        || Setting::Loss.differs_from_default(run.config())
        || workload.is_some_and(|workload| workload.overload || !workload.faults.is_empty())
        || run.is_probe
        || (sweeps_rate(context) && overload(run.line()).is_some())
}

/// Whether another warning explains the run's retries.
fn has_warning(run: &Run) -> bool {
    run.was_interrupted()
        || run.line().has_unreachable_replica()
        || run.line().has_full_disk()
        || has_unplanned_election(run)
        || file_limit_if_low(run).is_some()
}
