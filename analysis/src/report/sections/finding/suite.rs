//! The built-in suites, whose findings are the answers that their reports begin with.

use super::{Content, Finding, Marks, findings};
use crate::input::suite::BuiltInSuite;
use crate::prose::text_if;
use crate::report::context::{Context, Design};
use crate::report::document::TableId;
use crate::report::sections::results::sweep;
use crate::report::sections::topics::{self, Headline, LATENCY_ANCHOR};

/// What a built-in suite is about.
pub(crate) struct Suite {
    built_in: BuiltInSuite,
    pub(crate) question: &'static str,
    /// See [`Finding::topic`].
    topic: &'static str,
    /// The section of a report that answers the question.
    anchor: &'static str,
    /// The table with that answer.
    pub(crate) table: TableId,
}

const SUITES: [Suite; 8] = [
    Suite {
        built_in: BuiltInSuite::Exam,
        question: "What does consensus cost a chat?",
        topic: "the cost of consensus",
        anchor: "speed",
        table: TableId::Transports,
    },
    Suite {
        built_in: BuiltInSuite::Replicas,
        question: "What do more replicas change?",
        topic: "the number of replicas",
        anchor: "replicas",
        table: TableId::Replicas,
    },
    Suite {
        built_in: BuiltInSuite::Conditions,
        question: "What do slower networks and disks add?",
        topic: "slower networks and disks",
        anchor: "settings",
        table: TableId::Floor,
    },
    Suite {
        built_in: BuiltInSuite::Places,
        question: "What does geo-distribution cost?",
        topic: "geo-distribution",
        anchor: "places",
        table: TableId::Places,
    },
    Suite {
        built_in: BuiltInSuite::Peers,
        question: "How do other systems compare?",
        topic: "other systems",
        anchor: "systems",
        table: TableId::Systems,
    },
    Suite {
        built_in: BuiltInSuite::Delivery,
        question: "How soon do readers see a message?",
        topic: "deliveries",
        anchor: "latency",
        table: TableId::Delivery,
    },
    Suite {
        built_in: BuiltInSuite::Elections,
        question: "How long does an election take?",
        topic: "elections",
        anchor: "elections",
        table: TableId::Elections,
    },
    Suite {
        built_in: BuiltInSuite::Growth,
        question: "What does maintenance cost?",
        topic: "maintenance",
        anchor: "growth",
        table: TableId::Growth,
    },
];

impl Suite {
    /// Returns the question of the results, if they are those of a built-in suite that has one.
    pub(crate) fn of(context: &Context<'_>) -> Option<&'static Suite> {
        let mut suites = SUITES.iter();
        suites.find(|suite| context.design == Design::Suite(suite.built_in))
    }

    /// Returns the answers of its report, beginning with that to its question.
    pub(super) fn answers(&self, context: &Context<'_>) -> Vec<Finding> {
        let mut headlines = topics::headlines(context);
        if headlines.iter().all(|one| one.anchor != self.anchor) {
            return findings(context);
        }
        headlines.sort_by_key(|headline| headline.anchor != self.anchor);
        let answer = |headline: &Headline| {
            let (label, text) = headline.labelled();
            // This answer is no sentence.
            let label = text_if(headline.anchor == LATENCY_ANCHOR, label + ": ");
            Finding::from_sentence(headline.anchor, self.topic, label + &text)
        };
        let mut answers: Vec<Finding> = headlines.iter().map(answer).collect();
        let main = &mut answers[0];
        let is_main = |finding: &Finding| {
            let is_new = headlines.iter().all(|one| one.anchor != finding.anchor);
            finding.setting().is_none() && (is_new || finding.anchor == main.anchor)
        };
        match findings(context).into_iter().find(is_main) {
            // It has the same answer, and also its short form and the notes on its values.
            Some(finding) if matches!(finding.content, Content::Answer { .. }) => *main = finding,
            // It has the value of each configuration.
            Some(finding) => answers.insert(0, finding),
            None => main.marks = Marks::new(context, &sweep::groups(context), &[]),
        }
        answers
    }
}
