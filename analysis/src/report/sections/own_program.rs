//! What was measured only of a user's program: its warm-up, its reused clusters, its status requests and its syncs.

use telegraft_formats::results::Measurement;
use telegraft_formats::results::cause::{Cause, DELAYED_ACK, DELAYED_ACK_ADVICE};

use super::results::systems::SYNCED;
use crate::groups::group::Group;
use crate::input::op::SEND;
use crate::input::run::{P50, Run};
use crate::input::system::has_system_file;
use crate::lists::{listed, span, text_if};
use crate::number::{all_digits, sig3, spread};
use crate::report::wording::audience::Audience;
use crate::report::wording::caveats::{median, waiting_systems};
use crate::report::wording::cells::response_ms;
use crate::report::wording::context::Context;
use crate::report::wording::{phrases, site};

/// So many clients keep enough sends waiting for a batch.
const MANY_CLIENTS: usize = 8;
/// Reads may need no sync, so only a load with this share of sends shows whether sends share one.
const MOSTLY_SENDS: f64 = 0.85;
/// Syncs are not shared if many clients cause this share of the flushes that a single client causes for each send.
const UNSHARED: f64 = 0.75;

/// Warns of a warm-up that a pilot run has shown to be too short, and of answers that wait for a delayed ACK.
pub(super) fn warnings(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let mut found = Vec::new();
    for (at, source) in context.data.sources.iter().enumerate() {
        let Some(needed_s) = source.options.needed_warmup.map(|it| it.as_secs_f64()) else {
            continue;
        };
        let runs = context.data.runs_in(at).filter(|it| !it.is_stress());
        let own = runs.map(Run::config).filter(|it| has_system_file(it));
        let warmup = span(
            own.map(|it| it.warmup_s).filter(|it| *it < needed_s),
            all_digits,
        );
        found.extend(warmup.map(|warmup| {
            format!(
                "The warm-up of {warmup} s was too short: in a pilot run, a cluster needed {} s to warm up. These are cold-start results.{}",
                all_digits(needed_s),
                audience.advice("Omit --warmup.")
            )
        }));
    }
    // A paper says this with its response times.
    found.extend(delayed_ack(context, audience).filter(|_| matches!(audience, Audience::User)));
    found
}

/// Explains why answers wait for a delayed ACK, if they do.
pub(crate) fn delayed_ack(context: &Context<'_>, audience: Audience) -> Option<String> {
    let systems = waiting_systems(&context.all());
    let each = text_if(systems.len() > 1, "each of ");
    (!systems.is_empty()).then(|| {
        format!(
            "The HTTP server of {each}{} {DELAYED_ACK}. That time is not a cost of Raft.{}",
            listed(&systems, "and"),
            audience.advice(DELAYED_ACK_ADVICE)
        )
    })
}

/// Returns the seconds of the preheat, if clusters served several runs.
pub(super) fn preheat_s(context: &Context<'_>) -> Option<String> {
    let runs = context.data.runs.iter();
    span(
        runs.filter_map(|it| it.config().measures.value(Measurement::PreheatS)),
        all_digits,
    )
}

/// Returns the figures that show what to improve first.
pub(crate) fn hints(context: &Context<'_>) -> Vec<String> {
    let context = context.for_answers();
    let is_plain = |it: &Group<'_>| {
        has_system_file(it.config())
            && context.is_subject(it)
            && !it.is_stress()
            && !it.has_faults()
            && !site::is_simulated(it.runs[0])
    };
    let closed = context.select(|it| is_plain(it) && !it.is_open() && !it.valid_runs.is_empty());
    let alone = closed.iter().filter(|it| it.config().clients == 1);
    let many = closed.iter().filter(|it| {
        it.config().clients >= MANY_CLIENTS && phrases::share_of_sends(context, it) >= MOSTLY_SENDS
    });
    // The disk may merge the flushes of several replicas, so the smallest cluster shows most.
    let many = many.filter(|it| flushes_per_op(it).is_some());
    let many = many.min_by_key(|it| (it.config().replicas, usize::MAX - it.config().clients));
    let mut found = Vec::from_iter(alone.filter_map(|it| single_send(context, it)).take(1));
    found.extend(many.and_then(|it| unshared_syncs(context, it)));
    found
}

fn single_send(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let (send_ms, status_us) = (
        response_ms(group, SEND, P50)?,
        median(group, Measurement::StatusUs)?,
    );
    let disk = context.source(group).environment.as_ref();
    let disk = disk.filter(|_| site::is_local(group.runs[0]));
    let sync_ms = disk.map(|it| sig3(it.fdatasync.p50_us / 1e3));
    let sync = sync_ms.map(|ms| format!(", and one fsync {ms} ms"));
    let cluster = (&group.config().system, group.config().replicas);
    let alike = context.select(|it| (&it.config().system, it.config().replicas) == cluster);
    let statuses = alike
        .iter()
        .flat_map(|it| it.per_trial(|run| run.config().measures.value(Measurement::StatusUs)));
    let range = span(statuses, |us| sig3(us / 1e3))?;
    let status = sig3(status_us / 1e3);
    let spread = (range != status)
        .then(|| format!(" ({range} ms over all valid runs of this cluster size)"));
    Some(format!(
        "With 1 client and {}, the median send takes {} ms. A status request, which needs no consensus, takes {status} ms{}{}.",
        phrases::replicas(context, group),
        sig3(send_ms),
        spread.unwrap_or_default(),
        sync.unwrap_or_default()
    ))
}

/// Returns the median of the trials beside which no other program was busy, because the disk counts the flushes of all.
fn flushes_per_op(group: &Group<'_>) -> Option<f64> {
    let is_other = |it: &Cause| matches!(it, Cause::OtherPrograms(_));
    let each = group.per_trial(|run| {
        let flushes = run.config().measures.value(Measurement::FlushesPerOp);
        flushes.filter(|_| !run.causes().iter().any(is_other))
    });
    Some(spread(each)?.median)
}

fn unshared_syncs(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let alone = spread(group.per_trial(|run| run.config().flushes_per_write))?.median;
    let loaded = flushes_per_op(group)?;
    (alone >= SYNCED && loaded >= UNSHARED * alone).then(|| {
        format!(
            "Little or no group commit: with {} clients and {}, the disk flushes {} times per operation, compared with {} for 1 client.",
            group.config().clients,
            phrases::replicas(context, group),
            sig3(loaded),
            sig3(alone)
        )
    })
}
