//! Whether all replicas are consistent at any time under stress, according to the runs of
//! `telegraft stress`.
//!
//! | file | contents |
//! |---|---|
//! | `answer.rs` | the answer in sentences, with the facts behind it |
//! | `tables.rs` | runs, faults, operations, staleness |
//! | `violations.rs` | broken rules, with lines of the history |
//! | `figure.rs` | the replicas, the faults and the sends over time |

mod answer;
mod figure;
mod tables;
mod violations;

pub(crate) use answer::{
    effective_faults, gaps, gaps_in_sentences, longest_outage, main_findings,
    unknown_sends_finding, values, verdict,
};
pub(crate) use violations::violated_rule_warnings;

use super::situations;
use crate::report::context::Context;
use crate::report::document::{Block, Section, Text};

/// What the check compares.
const CHECKED: &str = "\
*What is checked.* Clients record each request and response. At the end, all faults are healed and every room is \
read from every readable replica. The checker tests whether all responses are consistent with one total order of \
the messages. In this order each acknowledged message appears exactly once, without gaps in its room, and after \
every message that was acknowledged before it was sent. No read returns a message that was never sent, or whose \
send failed. Every page and inbox matches its range of the order. Linearizable and lease reads miss nothing that \
was acknowledged before they began. The replicas' digests (state hashes) are equal at equal log indexes. Local \
reads may be stale; their staleness is measured. The threats to validity list the checker's limits.";

/// Returns the section, which is empty without stress runs and situations.
pub(crate) fn section(context: &Context<'_>) -> Section {
    let title = "Are all replicas consistent at any time?";
    let mut section = Section::question("stress", title);
    let mut scripted = Section::new("situations", "Scripted situations");
    let subject_only = context.subject_only();
    if let Some(verdict) = situations::verdict(subject_only) {
        scripted.list(vec![verdict.headline]);
    }
    scripted.table(situations::table(context));
    section.section(scripted);
    if context.data.stress.is_empty() {
        return section;
    }
    let answers = main_findings(context).into_iter().map(Block::Answer);
    section.blocks.extend(answers);
    section.list(answer::detailed_findings(context));
    section.figures(figure::figures(context));
    section.table(tables::staleness(context));
    section.table(tables::runs(context));
    // These tables add up the runs, and name no system.
    section.table(tables::faults(subject_only));
    section.table(tables::operations(subject_only));
    section.paragraph(Text::parse(CHECKED));
    section.section(violations::section(context));
    section
}
