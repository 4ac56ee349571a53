//! Answers the paper's hypothesis that throughput saturates as the clients of a closed loop grow.

use super::latency::answer_notes;
use super::speed::{clients, median};
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference};
use crate::lists::grouped_by;
use crate::number::count;
use crate::prose::listed;
use crate::report::context::{Context, MAIN_CLUSTER_SIZE};
use crate::report::sections::preconditions::Claim;
use crate::report::sections::sweep_figures;
use crate::report::wording::effects::change::MetricChange;
use crate::report::wording::phrases;

const NOT_TESTED: &str =
    "These results have too few client counts to show whether throughput saturates.";

const NOT_SHOWN: &str = "These results do not show whether throughput saturates.";

/// A step must multiply the clients by this much. A smaller one would make any curve look flat.
const MIN_CLIENT_FACTOR: usize = 2;

/// What throughput does in the last step of a curve.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Trend {
    Grows,
    /// The confidence interval allows no large change.
    Flat,
    Falls,
    Inconclusive,
}

/// The step to the most clients that one cluster size was measured with.
struct Step<'c, 'a> {
    from: &'c Group<'a>,
    to: &'c Group<'a>,
    throughput: Difference,
}

impl<'c, 'a> Step<'c, 'a> {
    fn last_of(context: &Context<'_>, curve: &[&'c Group<'a>]) -> Option<Self> {
        let client_count = |group: &&Group<'_>| group.config().clients;
        let to = curve.iter().copied().max_by_key(client_count)?;
        if !Claim::Saturation.is_allowed(context, to) {
            return None;
        }
        let has_far_fewer =
            |group: &&Group<'_>| client_count(group) * MIN_CLIENT_FACTOR <= client_count(&to);
        let earlier = curve.iter().copied().filter(has_far_fewer);
        let from = earlier.max_by_key(client_count)?;
        Some(Step {
            from,
            to,
            throughput: difference(to, from, main_op(to), Metric::OkPerS)?,
        })
    }

    fn replicas(&self) -> usize {
        self.to.config().replicas
    }

    fn trend(&self) -> Trend {
        match self.throughput.ratio.interval {
            Some(range) if !range.is_wide() => Trend::Flat,
            _ if !self.throughput.is_significant() => Trend::Inconclusive,
            _ if self.throughput.ratio.value > 1.0 => Trend::Grows,
            _ => Trend::Falls,
        }
    }

    /// Gives the answer and its evidence.
    fn sentences(&self, context: &Context<'_>) -> String {
        let cluster = phrases::replicas(context, self.to);
        let fewer = clients(self.from);
        let answer = match self.trend() {
            Trend::Grows => &format!("throughput has not saturated at {fewer}"),
            Trend::Flat => &format!("throughput has saturated by {fewer}"),
            Trend::Falls => "throughput saturates, and then falls instead of staying level",
            Trend::Inconclusive => "the runs do not show whether throughput saturates",
        };
        let latency = match [self.from, self.to].map(median) {
            [Some(from), Some(to)] => format!(" Median latency goes from {from} to {to}."),
            _ => String::new(),
        };
        format!(
            "With {cluster}, {answer}. Going from {} to {} ({}) {}{}{}.{latency}",
            count(self.from.config().clients as u64),
            clients(self.to),
            self.to.config().workload,
            MetricChange::from(self.throughput).predicate(),
            phrases::basis(self.throughput),
            phrases::caveat_clause(&[self.throughput])
        )
    }
}

/// Says for each cluster size whether its throughput saturates. Sizes with the same answer share
/// the evidence of the first, which is the main size if possible.
pub(super) fn answer(context: &Context<'_>) -> Vec<String> {
    let curves = sweep_figures::client_curves(context);
    if curves.is_empty() {
        return vec![NOT_TESTED.to_owned()];
    }
    let mut steps: Vec<_> = curves
        .iter()
        .filter_map(|curve| Step::last_of(context, curve))
        .collect();
    if steps.is_empty() {
        return vec![NOT_SHOWN.to_owned()];
    }
    steps.sort_by_key(|step| step.replicas() != MAIN_CLUSTER_SIZE);
    let mut sentences = Vec::new();
    let mut quoted_groups = Vec::new();
    for alike in grouped_by(steps, |step| (step.trend(), step.from.config().clients)) {
        sentences.push(alike[0].sentences(context));
        quoted_groups.push(alike[0].to);
        let sizes: Vec<usize> = alike[1..].iter().map(Step::replicas).collect();
        let others = match sizes[..] {
            [] => continue,
            [only] => phrases::size(only),
            _ => format!("{} replicas", listed(&sizes, "and")),
        };
        sentences.push(format!("The answer is the same with {others}."));
    }
    sentences.extend(answer_notes(&quoted_groups));
    sentences
}
