//! A short answer to each question.

use serde::Serialize;
use strum::Display;
use telegraft_loadgen::results::LatencyUs;
use telegraft_loadgen::settings::Setting;

use crate::groups::differences::{differing, same_but_replicas};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::groups::settings::Aspect;
use crate::input::op::{ALL, SEND};
use crate::number::{plain, sig3};
use crate::report::cells::{ms, rounded};
use crate::report::context::{Context, USUAL_REPLICAS};
use crate::report::phrases::{
    self, Change, basis, change, ended, ended_after, ended_with_extent, mix, number, operations,
    replicas, settings, several, share_of_sends, verb_ending, whole,
};
use crate::report::results::{
    delivery, elections, failover, floor, growth, places, sharing, sweep, systems, transports,
};
use crate::stats::Estimate;

/// The maximum number of workloads in one sentence.
const MAX_WORKLOADS: usize = 2;

/// The answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Answer {
    /// The question.
    pub question: Question,
    /// A sentence or two, computed from the data.
    pub text: String,
}

/// A question that a report answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Display)]
#[serde(rename_all = "lowercase")]
pub enum Question {
    /// How many operations does the cluster handle per second?
    Speed,
    /// How long does an operation take?
    Latency,
    /// What does another number of replicas change?
    Replicas,
    /// What does another workload change?
    Workload,
    /// What does it cost to wait for the disk?
    Disk,
    /// How long does the cluster accept no writes after a fault?
    Failover,
    /// What is the highest rate at which the cluster keeps its service level?
    Limit,
    /// How long does a send take on slower networks and disks?
    Conditions,
    /// How many operations do other systems handle per second?
    Systems,
    /// What does a swept setting change? Each such setting has its own answer.
    Sweep,
}

/// Returns the answers to all questions that the data answers. Those on what the suite asks come first: its
/// deliveries, or its swept settings.
pub(super) fn answers(context: &Context<'_>) -> Vec<Answer> {
    let latency = latency(context).map(|usual| match growth::answer(context) {
        Some(growth) => format!("{usual} {growth}"),
        None => usual,
    });
    // Where deliveries are measured, they are the latency that users feel.
    let latency = delivery::answer(context).or(latency);
    let is_swept = |setting| context.swept().any(|varied| varied.setting == setting);
    let mut others = vec![
        (Question::Speed, speed(context)),
        (Question::Latency, latency),
        (Question::Replicas, by_replicas(context)),
        (Question::Workload, workload(context)),
        (
            Question::Disk,
            disk(context).filter(|_| !is_swept(Setting::Durability)),
        ),
        (Question::Failover, failover::answer(context)),
        (Question::Conditions, floor::answer(context)),
        (Question::Systems, systems::answer(context)),
    ];
    // A suite about places has questions of its own, which a sweep or a throughput would not answer.
    if context.groups.iter().all(|it| it.any().places().is_some()) {
        let answer = |text| Answer {
            question: Question::Conditions,
            text,
        };
        let texts = places::answers(context);
        let is_one_client = context.groups.iter().all(|it| it.any().clients == 1);
        if is_one_client && texts.len() > 1 {
            return texts.into_iter().map(answer).collect();
        }
    }
    // A search sweeps the rate only to find the limit.
    let mut all = vec![(Question::Limit, limit(context))];
    for varied in context.swept() {
        let question = match varied.setting {
            Setting::System => Question::Systems,
            Setting::Replicas => Question::Replicas,
            _ => Question::Sweep,
        };
        all.push(match others.iter().position(|(it, _)| *it == question) {
            Some(at) => others.remove(at),
            None => (question, sweep::answer(context, varied)),
        });
        // The answer on fail-over compares the systems too.
        if question == Question::Systems {
            all.extend(others.extract_if(.., |(it, _)| *it == Question::Failover));
        }
    }
    all.append(&mut others);
    all.push((Question::Replicas, shared_machine(context)));
    if delivery::is_the_subject(context) {
        all.sort_by_key(|(question, _)| *question != Question::Latency);
    }
    // `Question` cannot grow, and an election is a part of a fail-over.
    let elections = (Question::Failover, elections::answer(context));
    if elections::is_the_subject(context) {
        all.insert(0, elections);
    } else {
        all.push(elections);
    }
    let answered = all.into_iter().filter_map(|(question, text)| {
        let text = text?;
        Some(Answer { question, text })
    });
    answered.collect()
}

fn throughput(group: &Group<'_>) -> Option<Estimate> {
    group.throughput(whole(group))
}

/// The usual configurations with closed loops, whose throughput depends on the system.
fn closed<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let usual = context.usual_groups().into_iter();
    usual
        .filter(|group| !group.is_open() && throughput(group).is_some())
        .collect()
}

fn speed(context: &Context<'_>) -> Option<String> {
    let groups = closed(context);
    let first = *groups.first()?;
    let same = |group: &&&Group<'_>| {
        let (one, other) = (group.any(), first.any());
        (one.replicas, &one.system) == (other.replicas, &other.system)
            && settings(context, group, &[]) == settings(context, first, &[])
    };
    let groups: Vec<_> = groups
        .iter()
        .filter(same)
        .take(MAX_WORKLOADS)
        .copied()
        .collect();
    let mut mixes: Vec<String> = groups.iter().map(|group| mix(context, group)).collect();
    for at in 0..mixes.len() {
        // Workloads with the same operations are told apart by their names.
        if mixes.iter().filter(|mix| **mix == mixes[at]).count() > 1 {
            mixes[at].clone_from(&groups[at].any().workload);
        }
    }
    let parts = groups.iter().zip(&mixes).enumerate();
    let parts = parts.filter_map(|(nth, (group, mix))| {
        let rate = rounded(throughput(group)?);
        let what = if nth == 0 { " operations a second" } else { "" };
        Some(format!("{rate}{what} ({mix})"))
    });
    let parts: Vec<String> = parts.collect();
    let text = format!(
        "{} handle{} {}",
        replicas(context, first),
        verb_ending(first),
        crate::report::lists::listed(&parts, "and")
    );
    let socket = transports::on_socket(context, first).and_then(throughput);
    Some(match socket {
        None => ended_with_extent(context, &text, &groups),
        Some(rate) => format!(
            "{} On a WebSocket, the cluster handles {} ({}).",
            ended_with_extent(context, &format!("over HTTP, {text}"), &groups),
            rounded(rate),
            mixes[0]
        ),
    })
}

fn latency(context: &Context<'_>) -> Option<String> {
    let usual = context.usual_groups();
    // The rate of an open loop does not fall when the cluster is slow, so its latencies say more,
    // unless a fault decides them.
    let has_faults = |group: &Group<'_>| group.runs.iter().any(|run| run.has_faults());
    let open = usual
        .iter()
        .find(|group| group.is_open() && !has_faults(group));
    let group = *open.or_else(|| usual.first())?;
    let operations = group.operations();
    let op = if operations.contains(&SEND) {
        SEND
    } else {
        whole(group)
    };
    let pooled = group.latencies(op, "")?;
    let (load, said) = if group.is_open() {
        let rate = rounded(throughput(group)?);
        (format!("At {rate} operations a second"), Setting::Rate)
    } else {
        let clients = Setting::Clients.phrase(group.any());
        let ending = if group.any().clients == 1 { "s" } else { "" };
        (
            format!("With {clients} that never pause{ending}"),
            Setting::Clients,
        )
    };
    let load = format!("{load} ({})", group.any().workload);
    let what = several(op);
    let verb = format!("{} answer{}", replicas(context, group), verb_ending(group));
    let text = match (pooled.at(500), pooled.at(990)) {
        (LatencyUs::Known(half), LatencyUs::Known(most)) => format!(
            "{load}, {verb} half of the {what} within {} ms and 99 % within {} ms",
            sig3(ms(half)),
            sig3(ms(most))
        ),
        (LatencyUs::Known(half), LatencyUs::BeyondTimeout) => format!(
            "{load}, {verb} half of the {what} within {} ms, but more than 1 % not before the timeout",
            sig3(ms(half)),
        ),
        (LatencyUs::BeyondTimeout, _) => {
            format!("{load}, {verb} fewer than half of the {what} before the timeout")
        }
        _ => return None,
    };
    Some(ended(context, &text, group, &[said]))
}

/// Returns the sizes of the first usual cluster that was measured in several, from the smallest. Closed loops come first.
fn sizes<'c, 'a>(context: &'c Context<'a>) -> Option<Vec<&'c Group<'a>>> {
    let similar = |usual: &Group<'_>| {
        let groups = context.groups.iter();
        let mut groups: Vec<_> = groups
            .filter(|group| same_but_replicas(group, usual) && !group.counted.is_empty())
            .collect();
        groups.sort_by_key(|group| group.any().replicas);
        groups
    };
    let usual = closed(context).into_iter().chain(context.usual_groups());
    usual.map(similar).find(|groups| groups.len() > 1)
}

/// Returns the smallest cluster, the usual or else the largest one, and the largest one.
fn steps<'c, 'a>(sizes: &[&'c Group<'a>]) -> [&'c Group<'a>; 3] {
    let (first, last) = (sizes[0], sizes[sizes.len() - 1]);
    let mut sizes = sizes.iter().copied();
    let middle = sizes.find(|group| group.any().replicas == USUAL_REPLICAS);
    [first, middle.unwrap_or(last), last]
}

/// Says how much of the first loss comes from sharing one machine.
fn shared_machine(context: &Context<'_>) -> Option<String> {
    let [first, middle, last] = steps(&sizes(context)?);
    let more = if std::ptr::eq(first, middle) {
        last
    } else {
        middle
    };
    sharing::sentence(more, first)
}

fn by_replicas(context: &Context<'_>) -> Option<String> {
    let groups = sizes(context)?;
    if groups[0].is_open() {
        return latency_by_replicas(context, &groups);
    }
    let [first, middle, last] = steps(&groups);
    let (mut parts, mut trials) = (Vec::new(), usize::MAX);
    for (more, fewer) in [(middle, first), (last, middle)] {
        if more.any().replicas == fewer.any().replicas {
            continue;
        }
        let found = difference(more, fewer, whole(more), Metric::OkPerS)?;
        trials = trials.min(found.ratio.trials);
        let what = if parts.is_empty() {
            " operations a second"
        } else {
            ""
        };
        let than = number(fewer.any().replicas);
        let who = if parts.is_empty() {
            replicas(context, more)
        } else {
            number(more.any().replicas)
        };
        let how = match change(found, ["fewer", "more", "many"]) {
            Change::Same => format!("about as many{what} as {than}"),
            Change::Percent(change) => format!("{change}{what} than {than}"),
            Change::Times(change) => format!("{change}{what} as {than}"),
        };
        parts.push(format!("{who} handle {how}{}", basis(found)));
    }
    let parts = parts.join("; ");
    Some(ended_after(
        trials,
        context,
        &format!("{parts} ({})", mix(context, first)),
        middle,
        &[],
    ))
}

/// Compares the response times of the largest and the smallest cluster.
fn latency_by_replicas(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let (fewer, more) = (groups.first()?, groups.last()?);
    let found = difference(more, fewer, whole(more), Metric::P99)?;
    let text = format!(
        "With {} instead of {}, the p99 response time is {} ({})",
        replicas(context, more),
        number(fewer.any().replicas),
        phrases::latency(found),
        more.any().workload
    );
    Some(ended_after(found.ratio.trials, context, &text, more, &[]))
}

/// Compares the workload with the most sends with the one with the fewest.
fn workload(context: &Context<'_>) -> Option<String> {
    let groups = closed(context);
    let by_sends = |one: &&&Group<'_>, other: &&&Group<'_>| {
        share_of_sends(context, one).total_cmp(&share_of_sends(context, other))
    };
    let (reads, sends) = (
        groups.iter().min_by(by_sends)?,
        groups.iter().max_by(by_sends)?,
    );
    let is_similar = reads.any().replicas == sends.any().replicas
        && settings(context, reads, &[]) == settings(context, sends, &[]);
    if mix(context, reads) == mix(context, sends) || !is_similar {
        return None;
    }
    let found = difference(reads, sends, ALL, Metric::OkPerS)?;
    let text = format!(
        "With {} instead of {}, {} handle{} {}",
        mix(context, reads),
        mix(context, sends),
        replicas(context, reads),
        verb_ending(reads),
        operations(found)
    );
    Some(ended_after(found.ratio.trials, context, &text, reads, &[]))
}

/// Compares a cluster that does not wait for its disks with the usual one.
fn disk(context: &Context<'_>) -> Option<String> {
    let found = closed(context).into_iter().find_map(|usual| {
        let not_synced = context.groups.iter().find(|group| {
            let changed = differing(group, usual).unwrap_or_default();
            matches!(changed.as_slice(), [(Aspect::Of(Setting::Durability), own, _)] if own == "none")
        })?;
        Some((
            usual,
            difference(not_synced, usual, whole(usual), Metric::OkPerS)?,
        ))
    });
    let (usual, found) = found?;
    let how = change(found, ["slower", "faster", "fast"]).or("about as fast") + &basis(found);
    let verb = if usual.any().replicas > 1 {
        "are"
    } else {
        "is"
    };
    let text = format!(
        "Without waiting for the disk, {} {verb} {how}",
        replicas(context, usual)
    );
    Some(ended_after(found.ratio.trials, context, &text, usual, &[]))
}

/// Names the highest rate of a search that met the service level.
fn limit(context: &Context<'_>) -> Option<String> {
    let probes = context
        .data
        .sources
        .iter()
        .flat_map(|source| &source.probes);
    let met = probes.filter(|probe| probe.valid && probe.meets);
    let rate = met.map(|probe| probe.rate_per_s).reduce(f64::max)?;
    Some(format!(
        "The service level was met at up to {} operations a second.",
        plain(rate)
    ))
}
