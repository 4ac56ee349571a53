//! The questions of a report and their answers, as programs see them.

use serde::Serialize;
use strum::Display;

/// The answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Answer {
    /// The question.
    pub question: Question,
    /// A sentence or two, computed from the data.
    pub text: String,
}

impl Question {
    /// Returns a word for the question.
    pub(crate) fn label(self) -> String {
        match self {
            Question::Speed => "Throughput".to_owned(),
            Question::Limit => "Capacity".to_owned(),
            Question::Conditions => "Overhead".to_owned(),
            Question::Sweep => "Settings".to_owned(),
            question => question.to_string(),
        }
    }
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
    /// What does a swept setting change? Each such setting has its own answer, and so have the
    /// settings of the actor.
    Sweep,
}
