//! Tests the design choices of the consensus actor. A *control* tests one choice: it is a pair of
//! overloaded configurations that differ only in that choice's setting.

use telegraft_formats::results::LogStorage;
use telegraft_formats::settings::Setting;

use super::{
    COMMIT, DEPTH, FSYNCS, HEARTBEAT, REJECTIONS, RunMetric, conditions, elections, has_lanes,
    load, overloaded, rounded_value, value_over_trials,
};
use crate::groups::differences::differ_only_in_settings;
use crate::groups::group::{Group, main_op};
use crate::groups::metric::{Metric, TrialValue};
use crate::groups::pairing::{Change, Difference, SharedTrials, difference};
use crate::plots::Colour;
use crate::plots::sweep::{self, Quantity};
use crate::prose::{capitalized, listed, text_if};
use crate::report::context::Context;
use crate::report::document::Figure;
use crate::report::sections::figures::{bar, latency_figure};
use crate::report::sections::preconditions::Claim;
use crate::report::sections::results::settings::twin_without_fsync;
use crate::report::wording::cells::heading;
use crate::report::wording::description::Scope;
use crate::report::wording::phrases;
use crate::report::wording::{english, trials};
use crate::stats::{self, NOISE};

const CONTRADICTED: &str = "hypothesis is contradicted";

#[derive(Clone, Copy)]
struct NamedMetric {
    name: &'static str,
    measure: RunMetric,
}

const fn named(name: &'static str, measure: RunMetric) -> NamedMetric {
    NamedMetric { name, measure }
}

const THROUGHPUT: NamedMetric = named("throughput", RunMetric::Throughput);
const P99_LATENCY: NamedMetric = named("p99 latency", RunMetric::P99);
const HEARTBEAT_DELAY: NamedMetric = named("heartbeat delay", HEARTBEAT);
const COMMIT_TIME: NamedMetric = named("the mean time from proposal to commit", COMMIT);
const MAILBOX_WAIT: NamedMetric = named(
    "a send's mean wait in the mailbox",
    RunMetric::Stages(&["queue"]),
);
const WAIT_AND_COMMIT: NamedMetric = named(
    "that wait plus the time to commit",
    RunMetric::Stages(&["queue", "commit"]),
);

#[derive(Clone, Copy, PartialEq)]
enum DesignChoice {
    Batches,
    SmallMailbox,
    Lanes,
}

impl DesignChoice {
    fn setting(self) -> Setting {
        match self {
            DesignChoice::Batches => Setting::Batch,
            DesignChoice::SmallMailbox => Setting::MailboxSize,
            DesignChoice::Lanes => Setting::Mailbox,
        }
    }

    /// Ranks a configuration by how strongly it applies the design choice.
    fn rank(self, group: &Group<'_>) -> f64 {
        match self {
            DesignChoice::Batches => self.setting().rank(group.config()),
            DesignChoice::SmallMailbox => -self.setting().rank(group.config()),
            DesignChoice::Lanes => f64::from(u8::from(has_lanes(group))),
        }
    }
}

/// Whether a control supports the hypothesis behind its design choice, and the evidence.
pub(crate) struct Verdict<'c, 'a> {
    /// For example `a small mailbox lowers throughput`.
    pub(crate) judgement: String,
    /// The change in throughput, in parentheses. It is empty unless the judgement ends with that
    /// change.
    pub(super) gain: String,
    /// The outcome of the hypothesis, and the evidence.
    pub(super) paragraph: String,
    /// The two configurations of the control.
    pub(crate) groups: [&'c Group<'a>; 2],
}

/// A configuration that applies a design choice, and one that does not but is otherwise equal.
struct Control<'c, 'a> {
    choice: DesignChoice,
    with: &'c Group<'a>,
    without: &'c Group<'a>,
}

/// Returns a control for each design choice whose setting was varied.
fn controls<'c, 'a>(groups: &[&'c Group<'a>]) -> Vec<Control<'c, 'a>> {
    let choices = [
        DesignChoice::Batches,
        DesignChoice::SmallMailbox,
        DesignChoice::Lanes,
    ];
    choices
        .into_iter()
        .filter_map(|choice| best_control(choice, groups))
        .collect()
}

/// Prefers the extremes of the setting, then runs with fsync, then the load with the longest queue.
fn best_control<'c, 'a>(choice: DesignChoice, groups: &[&'c Group<'a>]) -> Option<Control<'c, 'a>> {
    let mut candidates = Vec::new();
    for &with in groups {
        for &without in groups {
            let control = Control {
                choice,
                with,
                without,
            };
            if control.setting_distance() > 0.0
                && differ_only_in_settings(with, without, &[choice.setting()])
            {
                candidates.push(control);
            }
        }
    }
    candidates.into_iter().max_by(|one, other| {
        one.setting_distance()
            .total_cmp(&other.setting_distance())
            .then(one.has_fsync().cmp(&other.has_fsync()))
            .then(one.queue_depth().total_cmp(&other.queue_depth()))
    })
}

impl<'c, 'a> Control<'c, 'a> {
    /// Returns the metric that the design choice should improve.
    fn target(&self) -> NamedMetric {
        match self.choice {
            DesignChoice::Batches => THROUGHPUT,
            DesignChoice::SmallMailbox => P99_LATENCY,
            // A trial has only a few heartbeats, and the slowest one mostly shows waits for a CPU.
            // But each commit needs a follower's response, which takes the same lane.
            DesignChoice::Lanes if self.difference(COMMIT_TIME.measure).is_some() => COMMIT_TIME,
            DesignChoice::Lanes => HEARTBEAT_DELAY,
        }
    }

    fn queue_depth(&self) -> f64 {
        value_over_trials(self.with, DEPTH).unwrap_or(0.0)
    }

    /// How far apart the two values of the setting are.
    fn setting_distance(&self) -> f64 {
        self.choice.rank(self.with) - self.choice.rank(self.without)
    }

    fn has_fsync(&self) -> bool {
        self.with.config().durability != LogStorage::NotSynced
    }

    /// Returns the same control without fsync, if it was measured.
    fn unsynced(&self, context: &'c Context<'a>) -> Option<Self> {
        Some(Control {
            choice: self.choice,
            with: twin_without_fsync(context, self.with)?,
            without: twin_without_fsync(context, self.without)?,
        })
    }

    fn difference(&self, measure: RunMetric) -> Option<Difference> {
        let client_difference =
            |metric| difference(self.with, self.without, main_op(self.with), metric);
        // Equal weights turn the pooled rate into a mean. The values are compared like a p99, so
        // they must be in microseconds.
        let means = |group: &Group<'_>| {
            group.per_trial(|run| {
                let mean = TrialValue::Rate(measure.value(run)? * 1e3, 1.0);
                Some((run.round(), mean))
            })
        };
        match measure {
            RunMetric::Throughput => client_difference(Metric::OkPerS),
            RunMetric::P99 => client_difference(Metric::P99),
            RunMetric::OfActor(_) | RunMetric::Stages(_) => {
                let sides = [self.with, self.without].map(means);
                SharedTrials::new([&sides[0], &sides[1]]).difference(None, Metric::P99, NOISE)
            }
        }
    }

    /// Gives both values, and says if their difference is not significant. Returns `None` if both
    /// are 0.
    fn clause(&self, metric: NamedMetric) -> Option<String> {
        let NamedMetric { name, measure } = metric;
        let is_throughput = matches!(measure, RunMetric::Throughput);
        let unit = if is_throughput { "ops/s" } else { "ms" };
        let with = rounded_value(self.with, measure)?;
        let without = rounded_value(self.without, measure)?;
        let comparison = self.difference(measure);
        let insignificance = comparison
            .and_then(phrases::insignificant)
            .unwrap_or_default();
        let basis = match (measure, comparison) {
            (RunMetric::P99, Some(change)) if !change.is_significant() => {
                phrases::basis_clause(change)
            }
            _ => Default::default(),
        };
        let text =
            format!("{name} is {with} {unit}, compared with {without}{basis}{insignificance}");
        if with.value > 0.0 || without.value > 0.0 {
            Some(text)
        } else {
            None
        }
    }

    /// Returns the name of the batching hypothesis, and a sentence on the same control without
    /// fsync.
    fn batching_breakdown(&self, context: &'c Context<'a>) -> (&'static str, String) {
        if !self.has_fsync() {
            return ("batching", String::new());
        }
        let unsynced = self.unsynced(context);
        let text = match unsynced.and_then(|control| control.clause(THROUGHPUT)) {
            Some(rates) => format!(" With fsync off in both configurations, {rates}."),
            None => " No run here separates the effect of batching from that of the shared fsync."
                .to_owned(),
        };
        ("group commit", text)
    }

    /// Returns a sentence on each of these metrics that was measured, each after a space.
    fn sentences(&self, metrics: &[NamedMetric]) -> String {
        let clauses = metrics.iter().filter_map(|metric| self.clause(*metric));
        clauses
            .map(|clause| format!(" {}.", capitalized(&clause)))
            .collect()
    }

    /// Returns the name of the hypothesis, and the sentences that follow the one on `first`.
    fn details(&self, context: &'c Context<'a>, first: NamedMetric) -> (&'static str, String) {
        let (name, mut metrics) = match self.choice {
            DesignChoice::Batches => return self.batching_breakdown(context),
            DesignChoice::SmallMailbox => ("a small mailbox", vec![THROUGHPUT]),
            DesignChoice::Lanes => (
                "the priority mailbox",
                vec![MAILBOX_WAIT, WAIT_AND_COMMIT, THROUGHPUT, HEARTBEAT_DELAY],
            ),
        };
        metrics.retain(|metric| metric.name != first.name);
        (name, self.sentences(&metrics))
    }

    /// Returns a clause on what the priority mailbox's faster commits cost. It may be empty.
    fn moved_wait(&self) -> &'static str {
        // In a closed loop, equal throughput means an equal mean response time.
        let has_no_gain = is_unchanged(self.difference(THROUGHPUT.measure))
            && self.outcome(WAIT_AND_COMMIT) != Some(stats::Verdict::Faster);
        if self.choice != DesignChoice::Lanes
            || self.outcome(MAILBOX_WAIT) != Some(stats::Verdict::Slower)
        {
            ""
        } else if has_no_gain {
            ", but the wait only moves into the mailbox, so clients gain nothing here"
        } else {
            ", but sends wait longer to be proposed"
        }
    }

    fn outcome(&self, metric: NamedMetric) -> Option<stats::Verdict> {
        Some(self.difference(metric.measure)?.verdict())
    }

    /// Returns the outcome of the hypothesis, and the effects of the design choice `name`. It is
    /// judged by the metric that it should improve, but lower throughput always contradicts it.
    fn judge(&self, name: &str) -> (&'static str, String) {
        let target = self.target();
        let metric = target.name;
        let is_throughput = self.choice == DesignChoice::Batches;
        let [better, worse] = if is_throughput {
            ["raises", "lowers"]
        } else {
            ["lowers", "raises"]
        };
        let is_unchanged = is_unchanged(self.difference(target.measure));
        let unchanged = phrases::makes_no_significant_difference(metric);
        let outcome = self.outcome(target);
        if !is_throughput && self.outcome(THROUGHPUT) == Some(stats::Verdict::Slower) {
            let effect = match outcome {
                None => return (CONTRADICTED, format!("{name} lowers throughput")),
                Some(stats::Verdict::Faster) => format!("{better} {metric}, but also"),
                Some(stats::Verdict::Slower) => format!("{worse} {metric} and"),
                _ if is_unchanged => format!("{unchanged}, and"),
                _ => format!("has an inconclusive effect on {metric}, and"),
            };
            return (CONTRADICTED, format!("{name} {effect} lowers throughput"));
        }
        match outcome {
            Some(stats::Verdict::Faster) => (
                "hypothesis is supported",
                format!("{name} {better} {metric}{}", self.moved_wait()),
            ),
            Some(stats::Verdict::Slower) => (CONTRADICTED, format!("{name} {worse} {metric}")),
            _ if is_unchanged => ("hypothesis is not supported", format!("{name} {unchanged}")),
            _ => (
                "result is inconclusive",
                format!("the result for {name} is inconclusive"),
            ),
        }
    }

    fn verdict(&self, context: &'c Context<'a>) -> Option<Verdict<'c, 'a>> {
        let target = self.target();
        let (first, missing) = match self.clause(target) {
            Some(_) => (target, String::new()),
            None => (
                THROUGHPUT,
                format!(" These runs cannot compare {}.", target.name),
            ),
        };
        let (name, details) = self.details(context, first);
        let (outcome, judgement) = self.judge(name);
        let setting = self.choice.setting();
        let change = english::change(&[setting], self.with.config(), self.without.config());
        let load = conditions(self.with, Some(setting));
        let clause = self.clause(first)?;
        let caveats = phrases::caveat_clause(self.difference(first.measure).as_slice());
        let result = capitalized(&format!("{change} ({load}), {clause}{caveats}."));
        let leader = self.leader_activity().unwrap_or_default();
        Some(Verdict {
            judgement,
            gain: self.gain().unwrap_or_default(),
            paragraph: format!("For {name}, the {outcome}. {result}{missing}{details}{leader}"),
            groups: [self.with, self.without],
        })
    }

    /// Returns the value of [`Verdict::gain`].
    fn gain(&self) -> Option<String> {
        let gain = self.difference(THROUGHPUT.measure)?;
        let is_named =
            self.choice == DesignChoice::Batches || gain.verdict() == stats::Verdict::Slower;
        if !is_named || !gain.is_significant() {
            return None;
        }
        let other = english::with(self.choice.setting(), self.without.config());
        let change = phrases::throughput(gain, &other);
        Some(format!(" ({change})"))
    }

    /// Says what the leader did, in sentences that each follow a space.
    fn leader_activity(&self) -> Option<String> {
        let nonzero =
            |measure| rounded_value(self.with, measure).filter(|number| number.value > 0.0);
        let is_faster = self.outcome(THROUGHPUT) == Some(stats::Verdict::Faster);
        Some(match self.choice {
            DesignChoice::Batches if is_faster && self.has_fsync() => format!(
                " Concurrent sends share an fsync: the leader needs only {} fsyncs/s for {} ops/s.",
                nonzero(FSYNCS)?,
                nonzero(RunMetric::Throughput)?
            ),
            DesignChoice::Batches => return None,
            DesignChoice::SmallMailbox => format!(
                " With the small mailbox, the leader rejects {} requests/s.{}",
                nonzero(REJECTIONS)?,
                self.quicker_heartbeats()
            ),
            DesignChoice::Lanes => self.elections(),
        })
    }

    /// Gives the heartbeat delay, if a small mailbox lowers it.
    fn quicker_heartbeats(&self) -> String {
        let is_quicker = self.outcome(HEARTBEAT_DELAY) == Some(stats::Verdict::Faster);
        text_if(is_quicker, self.sentences(&[HEARTBEAT_DELAY]))
    }

    /// Counts the elections with the priority mailbox and with FIFO. Late heartbeats may cause
    /// them.
    fn elections(&self) -> String {
        match [self.with, self.without].map(elections) {
            [0, 0] => " Neither mailbox causes an election.".to_owned(),
            [lanes, fifo] => format!(" Elections: {lanes} with priorities, {fifo} with FIFO."),
        }
    }
}

/// Whether the trials rule out a large change, and show no small one.
fn is_unchanged(difference: Option<Difference>) -> bool {
    let change = difference.map(|difference| difference.change());
    matches!(change, Some(Change::Small(_) | Change::Negligible(_)))
}

/// Returns the verdict on each design choice that has a control.
pub(crate) fn verdicts<'c, 'a>(context: &'c Context<'a>) -> Vec<Verdict<'c, 'a>> {
    let mut groups = overloaded(context);
    groups.retain(|group| Claim::ActorDesign.is_allowed(context, group));
    controls(&groups)
        .iter()
        .filter_map(|control| control.verdict(context))
        .collect()
}

/// Returns the bars of one control: a series with fsync, and one without.
fn panel<'c, 'a>(
    context: &'c Context<'a>,
    control: &Control<'c, 'a>,
    axis: &str,
    metric: Metric,
) -> Quantity {
    let mut points = vec![Vec::new(); 2];
    for variant in [control].into_iter().chain(&control.unsynced(context)) {
        points[usize::from(!variant.has_fsync())] = vec![
            bar(0, variant.without, metric),
            bar(1, variant.with, metric),
        ];
    }
    let (title, name) = match control.choice {
        DesignChoice::Batches => ("Batching", "batch"),
        DesignChoice::SmallMailbox => ("Mailbox size", "size"),
        DesignChoice::Lanes => ("Mailbox order", "order"),
    };
    let x_labels = [control.without, control.with]
        .map(|group| control.choice.setting().amount(group.config()));
    Quantity {
        title: title.to_owned(),
        axis: axis.to_owned(),
        name: axis.to_owned(),
        x_axis: Some((name.to_owned(), x_labels.into())),
        points,
        ..Quantity::default()
    }
}

/// Plots throughput and p99, with a column for each control.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let controls = controls(&overloaded(context));
    if controls.is_empty() {
        return None;
    }
    let mut panels = Vec::new();
    for (axis, metric) in [("ops/s", Metric::OkPerS), ("p99 (ms)", Metric::P99)] {
        for control in &controls {
            panels.push(panel(context, control, axis, metric));
        }
    }
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("actors", "The consensus actor under overload"),
        description: "Throughput and p99 response time, with a pair of bars for each hypothesis"
            .to_owned(),
        bars: true,
        series: vec![
            ("with fsync".to_owned(), Colour::Hue(0)),
            ("without fsync".to_owned(), Colour::Hue(1)),
        ],
        quantities: panels,
        ..sweep::Sweep::default()
    });
    let groups: Vec<_> = controls.iter().map(|control| control.with).collect();
    let loads = groups.iter().map(|group| load(group));
    let what = format!(
        "Within a column, bars of the same colour differ in one setting. From left to right, the columns have {}.",
        listed(loads, "and")
    );
    let mut drawn = Vec::new();
    for control in &controls {
        for variant in [control].into_iter().chain(&control.unsynced(context)) {
            drawn.extend([variant.without, variant.with]);
        }
    }
    let figure = latency_figure(context, &Scope::with_differences(), plot, &what, &drawn);
    Some(figure.with_note(trials::in_caption(&groups)))
}
