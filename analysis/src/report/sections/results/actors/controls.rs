//! Tests the design choices (*bets*) of the consensus actor. A *control* tests one bet: it is a pair of overloaded
//! configurations that differ only in the bet's setting.

use telegraft_formats::results::LogStorage;
use telegraft_formats::settings::Setting;

use super::{
    BATCH, DEPTH, HEARTBEAT, REFUSALS, RunMetric, SYNCS, conditions, elections, has_lanes, load,
    overall, overloaded, shown,
};
use crate::groups::differences::same_but;
use crate::groups::group::Group;
use crate::groups::metric::{Metric, TrialValue};
use crate::groups::pairing::{Change, Difference, Shared, difference};
use crate::lists::{listed, text_if};
use crate::number::times;
use crate::plots::Colour;
use crate::plots::sweep::{self, Point, Quantity};
use crate::report::document::Figure;
use crate::report::sections::preconditions::Claim;
use crate::report::sections::results::settings::twin_without_syncs;
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::heading;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{self, main_op};
use crate::report::wording::{english, trials};
use crate::stats::{self, NOISE};

/// A metric, with its name and unit.
type Observation = (&'static str, RunMetric, &'static str);

const RATE: Observation = ("throughput", RunMetric::Throughput, "ops/s");
const TAIL: Observation = ("p99 latency", RunMetric::P99, "ms");
const DELAY: Observation = ("heartbeat delay", HEARTBEAT, "ms");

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

    /// Ranks a configuration by how strongly it applies the bet.
    fn rank(self, group: &Group<'_>) -> f64 {
        match self {
            DesignChoice::Batches => self.setting().rank(group.config()),
            DesignChoice::SmallMailbox => -self.setting().rank(group.config()),
            DesignChoice::Lanes => f64::from(u8::from(has_lanes(group))),
        }
    }

    /// Returns the metric that the design choice should improve.
    fn target(self) -> Observation {
        match self {
            DesignChoice::Batches => RATE,
            DesignChoice::SmallMailbox => TAIL,
            DesignChoice::Lanes => DELAY,
        }
    }
}

/// The conclusion from one control: whether its design choice pays off, and the evidence.
pub(crate) struct Verdict<'c, 'a> {
    /// For example `a small mailbox lowers throughput`.
    pub(crate) judgement: String,
    /// The change in throughput, in parentheses. It is empty unless that change is significant and decides.
    pub(super) gain: String,
    /// The sentences with the figures that decide.
    pub(crate) evidence: String,
    /// The outcome of the hypothesis, and the evidence.
    pub(super) paragraph: String,
    /// Why the bet ended so, if the measurements show it.
    pub(crate) reason: Option<String>,
    /// The two configurations of the control.
    pub(crate) groups: [&'c Group<'a>; 2],
}

/// A configuration that follows a bet, and one that does not but is equal otherwise.
struct Control<'c, 'a> {
    bet: DesignChoice,
    with: &'c Group<'a>,
    without: &'c Group<'a>,
}

/// Returns a control for each bet whose setting was varied: its two extremes, if possible with syncs, under the load with
/// the longest queue.
fn controls<'c, 'a>(context: &'c Context<'a>) -> Vec<Control<'c, 'a>> {
    let groups = overloaded(context);
    let of = |bet: DesignChoice| {
        let pairs = groups.iter().flat_map(|&with| {
            let others = groups.iter();
            others.map(move |&without| Control { bet, with, without })
        });
        let depth = |it: &Control<'_, '_>| overall(it.with, DEPTH).unwrap_or(0.0);
        pairs
            .filter(|it| it.span() > 0.0 && same_but(it.with, it.without, &[bet.setting()]))
            .max_by(|one, other| {
                let by_span = one.span().total_cmp(&other.span());
                let by_syncs = by_span.then(one.is_synced().cmp(&other.is_synced()));
                by_syncs.then(depth(one).total_cmp(&depth(other)))
            })
    };
    let bets = [
        DesignChoice::Batches,
        DesignChoice::SmallMailbox,
        DesignChoice::Lanes,
    ];
    bets.into_iter().filter_map(of).collect()
}

impl<'c, 'a> Control<'c, 'a> {
    fn span(&self) -> f64 {
        self.bet.rank(self.with) - self.bet.rank(self.without)
    }

    fn is_synced(&self) -> bool {
        self.with.config().durability != LogStorage::NotSynced
    }

    /// Returns the same control without syncs, if it was measured.
    fn unsynced(&self, context: &'c Context<'a>) -> Option<Self> {
        Some(Control {
            bet: self.bet,
            with: twin_without_syncs(context, self.with)?,
            without: twin_without_syncs(context, self.without)?,
        })
    }

    fn difference(&self, measure: RunMetric) -> Option<Difference> {
        let of_clients = |metric| difference(self.with, self.without, main_op(self.with), metric);
        // A mean is a rate of trials with equal weights. A percentile's resolution is in microseconds.
        let means = |group: &Group<'_>| {
            group.per_trial(|run| {
                let mean = TrialValue::Rate(measure.of(run, group)? * 1e3, 1.0);
                Some((run.turn(), mean))
            })
        };
        match measure {
            RunMetric::Throughput => of_clients(Metric::OkPerS),
            RunMetric::P99 => of_clients(Metric::P99),
            RunMetric::OfActor(_) => {
                let sides = [self.with, self.without].map(means);
                Shared::of([&sides[0], &sides[1]]).difference(None, Metric::P99, NOISE)
            }
        }
    }

    /// Gives both figures, and says if the trials do not show that they differ. Returns `None` if both are 0.
    fn clause(&self, (name, measure, unit): Observation) -> Option<String> {
        let (with, without) = (shown(self.with, measure)?, shown(self.without, measure)?);
        let found = self.difference(measure);
        let doubt = found.and_then(phrases::insignificant).unwrap_or_default();
        let typical = found.filter(|it| matches!(measure, RunMetric::P99) && !it.is_significant());
        let basis = typical.map(phrases::basis_clause).unwrap_or_default();
        let text = format!("{name} is {with} {unit}, compared with {without}{basis}{doubt}");
        (with.value > 0.0 || without.value > 0.0).then_some(text)
    }

    /// Returns the name of the bet on batches, and a sentence that splits their gain into that of batching and that of the
    /// shared sync.
    fn batches(&self, context: &'c Context<'a>) -> (&'static str, String) {
        let gain = |it: &Self| Some(it.difference(RunMetric::Throughput)?.ratio.value);
        let parts = self.unsynced(context).and_then(|unsynced| {
            let own = gain(&unsynced)?;
            Some((unsynced.clause(RATE)?, own, gain(self)? / own))
        });
        match parts {
            Some((rates, own, shared)) => {
                let [of_batches, of_sync] = [own, shared].map(times);
                let text = format!(
                    " With fsync off in both configurations, {rates}. So batching alone contributes a factor of {of_batches}, and the \
                     shared fsync a further factor of {of_sync}."
                );
                (
                    if shared > own {
                        "group commit"
                    } else {
                        "batching"
                    },
                    text,
                )
            }
            None if self.is_synced() => {
                let text =
                    " No run here separates the effect of batching from that of the shared fsync.";
                ("group commit", text.to_owned())
            }
            None => ("batching", String::new()),
        }
    }

    /// Judges the bet by the metric that it should improve. A bet that lowers the throughput always fails.
    fn verdict(&self, context: &'c Context<'a>) -> Option<Verdict<'c, 'a>> {
        let outcome = |measure| self.difference(measure).map(|it| it.verdict());
        let target = self.bet.target();
        let is_slower = outcome(RunMetric::Throughput) == Some(stats::Verdict::Slower);
        let deciding = if is_slower || outcome(target.1).is_none() {
            RATE
        } else {
            target
        };
        let reason = self.reason(outcome(deciding.1), is_slower);
        let (name, parts) = match self.bet {
            DesignChoice::Batches => self.batches(context),
            DesignChoice::SmallMailbox => ("a small mailbox", String::new()),
            DesignChoice::Lanes => ("the priority mailbox", String::new()),
        };
        let (metric, measure, _) = deciding;
        let [better, worse] = match measure {
            RunMetric::Throughput => ["raises", "lowers"],
            _ => ["lowers", "raises"],
        };
        let found = self.difference(measure).map(|it| it.change());
        let (outcome, judgement) = match outcome(measure) {
            Some(stats::Verdict::Faster) => (
                "hypothesis is supported",
                format!("{name} {better} {metric}"),
            ),
            Some(stats::Verdict::Slower) => (
                "hypothesis is contradicted",
                format!("{name} {worse} {metric}"),
            ),
            _ if matches!(found, Some(Change::Small(_) | Change::Negligible(_))) => (
                "hypothesis is not supported",
                format!("{name} has no significant effect on {metric}"),
            ),
            _ => (
                "result is inconclusive",
                format!("the result for {name} is inconclusive"),
            ),
        };
        let setting = self.bet.setting();
        let change = english::change(&[setting], self.with.config(), self.without.config());
        let load = conditions(self.with, Some(setting));
        let lead = format!("For {name}, the {outcome}.");
        let clause = self.clause(deciding)?;
        let limits = phrases::limits(self.difference(measure).as_slice());
        let result = phrases::capitalised(&format!("{change} ({load}), {clause}{limits}."));
        let elections = text_if(self.bet == DesignChoice::Lanes, self.elections());
        let by_rate = self.difference(deciding.1);
        let by_rate =
            by_rate.filter(|it| matches!(deciding.1, RunMetric::Throughput) && it.is_significant());
        Some(Verdict {
            judgement,
            gain: by_rate.map_or(String::new(), |it| {
                let other = english::with(setting, self.without.config());
                format!(
                    " ({})",
                    phrases::throughput(it, phrases::PER_SECOND, Some(&other))
                )
            }),
            evidence: format!("{result}{parts}"),
            paragraph: format!("{lead} {result}{parts}{elections}"),
            reason,
            groups: [self.with, self.without],
        })
    }

    /// Explains the outcome by what the leader did.
    fn reason(&self, outcome: Option<stats::Verdict>, is_slower: bool) -> Option<String> {
        let of = |measure| shown(self.with, measure).filter(|it| it.value > 0.0);
        let pays = outcome == Some(stats::Verdict::Faster);
        let is_open = !pays && outcome != Some(stats::Verdict::Slower);
        Some(match self.bet {
            DesignChoice::Batches if pays && self.is_synced() => format!(
                "Concurrent sends share an fsync: the leader needs only {} fsyncs/s for {} ops/s. Its mean batch size is \
                 {} messages, and one fsync can cover several batches.",
                of(SYNCS)?,
                of(RunMetric::Throughput)?,
                of(BATCH)?
            ),
            DesignChoice::SmallMailbox if is_slower => format!(
                "A small mailbox sheds no load here, because rejected clients retry: the leader rejects {} requests/s.{}",
                of(REFUSALS)?,
                self.quicker_heartbeats().unwrap_or_default()
            ),
            DesignChoice::Lanes
                if is_open && [self.with, self.without].map(elections) == [0, 0] =>
            {
                format!(
                    "Even in FIFO order, heartbeat delay is only {} ms. No election occurred, so this load cannot show whether a priority mailbox prevents elections.",
                    shown(self.without, HEARTBEAT)?
                )
            }
            _ => return None,
        })
    }

    /// Names what a small mailbox gains although it loses throughput, if the trials show it.
    fn quicker_heartbeats(&self) -> Option<String> {
        let is_quicker = self.difference(HEARTBEAT)?.verdict() == stats::Verdict::Faster;
        let clause = self.clause(DELAY).filter(|_| is_quicker)?;
        Some(format!(" It does keep the queue short: {clause}."))
    }

    /// Says how many elections began with lanes and with one queue. Late heartbeats may cause them.
    fn elections(&self) -> String {
        match [self.with, self.without].map(elections) {
            [0, 0] => " Neither mailbox causes an election.".to_owned(),
            [lanes, fifo] => format!(" Elections: {lanes} with priorities, {fifo} with FIFO."),
        }
    }
}

/// Returns the verdict on each bet that has a control.
pub(crate) fn verdicts<'c, 'a>(context: &'c Context<'a>) -> Vec<Verdict<'c, 'a>> {
    let mut controls = controls(context);
    controls.retain(|control| Claim::ActorDesign.is_allowed(context, control.with));
    controls
        .iter()
        .filter_map(|control| control.verdict(context))
        .collect()
}

/// Plots throughput and p99, with a column for each pair of configurations that differ in one setting.
pub(crate) fn figure<'c, 'a>(context: &'c Context<'a>) -> Option<Figure> {
    let controls = controls(context);
    controls.first()?;
    let panel = |control: &Control<'c, 'a>, axis: &str, measure: RunMetric| {
        let point = |(place, group): (usize, &Group<'_>)| Point {
            place,
            trials: measure.by_trial(group),
            ..match measure {
                RunMetric::P99 => sweep_figures::percentile(group, Metric::P99),
                _ => sweep_figures::throughput(group),
            }
        };
        let mut points = vec![Vec::new(); 2];
        for it in [control].into_iter().chain(&control.unsynced(context)) {
            let bars = [it.without, it.with].into_iter().enumerate();
            points[usize::from(!it.is_synced())] = bars.map(point).collect();
        }
        let (title, name) = match control.bet {
            DesignChoice::Batches => ("Batching", "batch"),
            DesignChoice::SmallMailbox => ("Mailbox size", "size"),
            DesignChoice::Lanes => ("Mailbox order", "order"),
        };
        let places =
            [control.without, control.with].map(|it| control.bet.setting().amount(it.config()));
        Quantity {
            title: title.to_owned(),
            axis: axis.to_owned(),
            name: axis.to_owned(),
            across: Some((name.to_owned(), places.into())),
            points,
            ..Quantity::default()
        }
    };
    let rows = [
        ("ops/s", RunMetric::Throughput),
        ("p99 (ms)", RunMetric::P99),
    ];
    let panels =
        rows.map(|(axis, measure)| controls.iter().map(move |it| panel(it, axis, measure)));
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("actors", "The consensus actor under overload"),
        what: "Throughput and p99 response time, with a pair of bars for each hypothesis"
            .to_owned(),
        bars: true,
        series: vec![
            ("with fsync".to_owned(), Colour::Hue(0)),
            ("without fsync".to_owned(), Colour::Hue(1)),
        ],
        quantities: panels.into_iter().flatten().collect(),
        ..sweep::Sweep::default()
    });
    let groups: Vec<_> = controls.iter().map(|it| it.with).collect();
    let loads = groups.iter().map(|group| load(group));
    let what = format!(
        "Within a column, bars of the same colour differ in one setting. From left to right, the columns have {}.",
        listed(loads, "and")
    );
    Some(Figure::from_plot(plot, &what).noting(trials::in_caption(&groups)))
}
