//! The abstract.

use super::conclusions::{self, on_bets, on_consensus, on_replicas};
use super::{latency, speed};
use crate::input::system::Subject;
use crate::lists::listed;
use crate::report::sections::results::failover;
use crate::report::sections::summary::Summary;
use crate::report::wording::context::Context;
use crate::report::wording::{caveats, site};

/// The most numbers in the abstract. Readers remember no more.
const MOST_NUMBERS: usize = 10;

/// Explains the words of the verdicts on the actors.
const BETS: &str = "The actors are meant to gain from writes that share a sync (group commit), from a small mailbox that refuses \
    load early, and from lanes that put heartbeats before clients.";

/// Returns the paragraphs of the abstract. It answers the title's question first, for the load of a chat.
pub(super) fn paragraphs(context: &Context<'_>, summary: &Summary) -> [String; 4] {
    let data = context.data;
    let subject = match &data.subject {
        Subject::Program(name) => format!("the author's own chat server, {name}, with Telegraft"),
        Subject::Peer(name) => format!("a chat on {name}, with the load generator of Telegraft"),
        Subject::Telegraft => {
            "Telegraft, an existing chat that is replicated with Raft and built from actors"
                .to_owned()
        }
    };
    let site = String::from_iter(data.runs.first().map(|run| site::sentence(data, run)));
    // An audit after the load says nothing about the time before it.
    let question = if conclusions::has_faults(context) {
        "Are all replicas really consistent at any time?"
    } else {
        "No stress run was made. What did the audits after the load find?"
    };
    let names = Vec::from_iter(data.sources.iter().map(|it| it.name.clone()));
    let mut paragraphs = [
        format!("What does consensus cost a chat? This report measures {subject}. {site}"),
        String::new(),
        format!("{question} {}", summary.verdict),
        format!("The result files are in {}.", listed(&names, "and")),
    ];
    let usual = speed::usual(context).or(latency::loads(context).first().copied());
    let lessons = [on_consensus, on_replicas, on_bets].map(|it| it(context));
    if lessons.iter().flatten().any(|it| !it.caveats.is_empty())
        || !caveats::sentences(context, usual.as_slice()).is_empty()
    {
        paragraphs[3] += " Some of these figures have caveats, which stand beside the results.";
    }
    let [.., bets] = lessons;
    let speed = speed::rate_for_abstract(context).or_else(|| latency::sentence(context, usual?));
    // Each sentence has the index of its paragraph. The most important one is first.
    for (at, sentence) in [
        (1, speed),
        (1, conclusions::below_ceiling(context)),
        (1, conclusions::replicas_for_abstract(context)),
        (2, failover::outage_for_abstract(context)),
        (2, bets.map(|it| format!("{BETS} {}", it.lesson))),
    ] {
        let texts = paragraphs.iter().chain(&sentence);
        let words = texts.flat_map(|it| it.split([' ', '(', '+', '−']));
        let numbers = words.filter(|it| it.starts_with(char::is_numeric)).count();
        if let Some(sentence) = sentence.filter(|_| numbers <= MOST_NUMBERS) {
            paragraphs[at] += &format!(" {sentence}");
        }
    }
    paragraphs
}
