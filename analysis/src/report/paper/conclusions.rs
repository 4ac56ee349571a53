//! The conclusions of the paper: the main result on each question, as far as the results have one.

use super::questions::{answers_of, conditions};
use crate::report::context::Context;
use crate::report::document::Document;
use crate::report::lists::{distinct, listed};
use crate::report::phrases::{number, whole};
use crate::report::results::speed::{own_figures, share_of_ceiling};
use crate::report::results::{failover, transports};
use crate::report::summary::{Question, Summary, percent};
use crate::report::text::Text;

/// Returns each topic with its sentences.
pub(super) fn conclusions(
    context: &Context<'_>,
    summary: &Summary,
    document: &Document,
) -> Vec<(&'static str, String)> {
    let answer = |question| summary.answers_to(question).next().map(str::to_owned);
    let nth = |anchor, nth: usize| answers_of(document, anchor).get(nth).map(Text::terminal);
    let replicas = answer(Question::Replicas);
    let survived = replicas.as_ref().and_then(|_| survived(context));
    let topics = [
        ("Actors", [nth("actors", 0), None]),
        ("Consistency", [Some(summary.verdict.clone()), None]),
        (
            "Speed",
            [
                cost(context).or_else(|| answer(Question::Speed)),
                answer(Question::Disk),
            ],
        ),
        (
            "Latency",
            [
                answer(Question::Latency),
                conditions(context, summary).next().map(str::to_owned),
            ],
        ),
        ("Places", [nth("places", 0), nth("places", 1)]),
        (
            "Elections",
            [failover::answer(context), nth("elections", 0)],
        ),
        ("Replicas", [replicas, survived]),
    ];
    let joined = topics.into_iter().filter_map(|(topic, sentences)| {
        let sentences = sentences.into_iter().flatten();
        Some((
            topic,
            sentences.reduce(|text, more| format!("{text} {more}"))?,
        ))
    });
    joined.collect()
}

/// Says how much of the ceiling consensus takes, for each transport of the first workload.
fn cost(context: &Context<'_>) -> Option<String> {
    let groups = transports::with_ceilings(context);
    let workload = &groups.first()?.any().workload;
    let same = groups.iter().filter(|it| it.any().workload == *workload);
    let shares = same.map(|group| {
        let share = share_of_ceiling(group, whole(group), context)?;
        let (way, own) = (transports::phrase(group), own_figures(share));
        Some(format!("{} % {way}{own}", percent(share.ratio)))
    });
    Some(format!(
        "Of the throughput of a server without consensus and log, the cluster keeps {} ({workload}).",
        listed(&shares.collect::<Option<Vec<_>>>()?, "and")
    ))
}

/// Says how many replicas each measured cluster can lose.
fn survived(context: &Context<'_>) -> Option<String> {
    let mut sizes = distinct(context.groups.iter().map(|group| group.any().replicas));
    sizes.retain(|size| *size > 2);
    sizes.sort_unstable();
    let each = sizes.iter().enumerate().map(|(nth, size)| {
        let (all, lost) = (number(*size), number((size - 1) / 2));
        match nth {
            0 => format!("{all} replicas survive the loss of {lost}"),
            _ => format!("{all} the loss of {lost}"),
        }
    });
    let each: Vec<String> = each.collect();
    (!each.is_empty()).then(|| format!("In return, {}.", listed(&each, "and")))
}
