//! Warnings and hints on a user's own program: its warm-up, reused clusters, status requests and
//! fsyncs.

use std::cmp::Reverse;

use telegraft_formats::results::Measurement;
use telegraft_formats::results::cause::{Cause, DELAYED_ACK, DELAYED_ACK_ADVICE};

use crate::groups::faults::fault_free;
use crate::groups::group::{Group, MIN_DURABLE_FLUSHES};
use crate::input::op::SEND;
use crate::input::run::P50;
use crate::input::system::has_system_file;
use crate::lists::distinct;
use crate::number::{all_digits, sig3, spread};
use crate::prose::{listed, span, text_if};
use crate::report::context::Context;
use crate::report::wording::audience::Audience;
use crate::report::wording::caveats::{median, waits_for_ack};
use crate::report::wording::cells::response_ms;
use crate::report::wording::{phrases, site};

/// With this many clients, enough sends are pending for a group commit.
const MANY_CLIENTS: usize = 8;
/// Reads may need no fsync, so only a load with this fraction of sends can show group commit.
const MOSTLY_SENDS: f64 = 0.85;
/// Group commit is missing if many clients still cause this fraction of a single client's flushes
/// per send.
const UNBATCHED_FLUSH_RATIO: f64 = 0.75;

/// Warns of a warm-up that a pilot run has shown to be too short, and of responses that wait for a
/// delayed ACK.
pub(super) fn warnings(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let mut warnings = Vec::new();
    for (source_index, source) in context.data.sources.iter().enumerate() {
        let Some(needed_s) = source
            .options
            .needed_warmup
            .map(|warmup| warmup.as_secs_f64())
        else {
            continue;
        };
        let too_short = context
            .data
            .runs_in(source_index)
            .filter(|run| !run.is_stress() && has_system_file(run.config()))
            .map(|run| run.config().warmup_s)
            .filter(|warmup_s| *warmup_s < needed_s);
        if let Some(warmup) = span(too_short, all_digits) {
            warnings.push(format!(
                "The warm-up of {warmup} s was too short: in a pilot run, a cluster needed {} s to warm up. These are cold-start results.{}",
                all_digits(needed_s),
                audience.advice("Omit --warmup.")
            ));
        }
    }
    // A paper reports delayed ACKs in its latency section instead.
    if matches!(audience, Audience::User) {
        warnings.extend(delayed_ack(context, audience));
    }
    warnings
}

/// Explains why responses wait for a delayed ACK, if they do.
pub(crate) fn delayed_ack(context: &Context<'_>, audience: Audience) -> Option<String> {
    let waiting = context.select(waits_for_ack).into_iter();
    let systems = distinct(waiting.map(|group| group.config().system.to_string()));
    let each = text_if(systems.len() > 1, "each of ");
    if systems.is_empty() {
        return None;
    }
    Some(format!(
        "The HTTP server of {each}{} {DELAYED_ACK}. That time is not a cost of Raft.{}",
        listed(&systems, "and"),
        audience.advice(DELAYED_ACK_ADVICE)
    ))
}

/// Returns the seconds of each cluster's initial warm-up, if clusters served several runs.
pub(super) fn preheat_s(context: &Context<'_>) -> Option<String> {
    let runs = context.data.runs.iter();
    span(
        runs.filter_map(|run| run.config().measures.value(Measurement::PreheatS)),
        all_digits,
    )
}

/// Returns sentences with the measurements that show what to improve first.
pub(crate) fn hints(context: &Context<'_>) -> Vec<String> {
    let context = context.subject_only();
    let is_plain_benchmark = |group: &Group<'_>| {
        has_system_file(group.config())
            && context.is_subject(group)
            && !group.is_stress()
            && !site::is_simulated(group.runs[0])
    };
    let closed = fault_free(context.select(|group| {
        is_plain_benchmark(group) && !group.is_open() && !group.included_runs.is_empty()
    }));
    let single_client = closed.iter().filter(|group| group.config().clients == 1);
    let many_clients = closed.iter().filter(|group| {
        group.config().clients >= MANY_CLIENTS
            && phrases::share_of_sends(context, group) >= MOSTLY_SENDS
    });
    // The disk may merge the flushes of several replicas, so the smallest cluster shows most.
    let many_clients = many_clients.filter(|group| flushes_per_op(group).is_some());
    let smallest =
        many_clients.min_by_key(|group| (group.config().replicas, Reverse(group.config().clients)));
    let mut hints: Vec<_> = single_client
        .filter_map(|group| single_client_hint(context, group))
        .take(1)
        .collect();
    if let Some(group) = smallest
        && let Some(hint) = missing_group_commit(context, group)
    {
        hints.push(hint);
    }
    hints
}

fn single_client_hint(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let send_ms = response_ms(group, SEND, P50)?;
    let status_us = median(group, Measurement::StatusUs)?;
    let fsync = match &context.source(group).environment {
        Some(environment) if site::is_local(group.runs[0]) => {
            let ms = sig3(environment.fdatasync.p50_us / 1e3);
            format!(", and one fsync {ms} ms")
        }
        _ => String::new(),
    };
    let cluster = (&group.config().system, group.config().replicas);
    let same_cluster =
        context.select(|other| (&other.config().system, other.config().replicas) == cluster);
    let statuses = same_cluster.iter().flat_map(|other| {
        other.per_trial(|run| run.config().measures.value(Measurement::StatusUs))
    });
    let range = span(statuses, |us| sig3(us / 1e3))?;
    let status = sig3(status_us / 1e3);
    let range_note = text_if(
        range != status,
        format!(" ({range} ms over all included runs of this cluster size)"),
    );
    Some(format!(
        "With 1 client and {}, the median send takes {} ms. A status request, which needs no consensus, takes {status} ms{}{}.",
        phrases::replicas(context, group),
        sig3(send_ms),
        range_note,
        fsync
    ))
}

/// Returns the median over the trials without background load, because the disk counts the flushes
/// of all programs.
fn flushes_per_op(group: &Group<'_>) -> Option<f64> {
    let flushes = group.per_trial(|run| {
        if run
            .causes()
            .iter()
            .any(|cause| matches!(cause, Cause::OtherPrograms(_)))
        {
            return None;
        }
        run.config().measures.value(Measurement::FlushesPerOp)
    });
    Some(spread(flushes)?.median)
}

fn missing_group_commit(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let single_client_flushes =
        spread(group.per_trial(|run| run.config().flushes_per_write))?.median;
    let flushes_under_load = flushes_per_op(group)?;
    let lacks_group_commit = single_client_flushes >= MIN_DURABLE_FLUSHES
        && flushes_under_load >= UNBATCHED_FLUSH_RATIO * single_client_flushes;
    if !lacks_group_commit {
        return None;
    }
    Some(format!(
        "Little or no group commit: with {} clients and {}, the disk flushes {} times per operation, compared with {} for 1 client.",
        group.config().clients,
        phrases::replicas(context, group),
        sig3(flushes_under_load),
        sig3(single_client_flushes)
    ))
}
