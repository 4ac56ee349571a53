//! The result of an experiment whose question is unknown, in a few sentences. A report and a paper
//! have the same findings.
//!
//! A finding holds values, and names no cause. Its caveats are about the quoted values only.
//!
//! | file | contents |
//! |---|---|
//! | `readings.rs` | chooses the values of each configuration |
//! | `../results/sweep/step.rs` | chooses the configurations that a finding on a setting compares |
//! | `suite.rs` | the questions and the answers of the built-in suites |
//! | `marks.rs` | the marks and notes on the quoted values |
//! | `names.rs` | the names of configurations |
//! | `sentence.rs` | the words of each [`Form`] |

mod marks;
pub(crate) mod names;
mod readings;
mod sentence;
mod suite;

pub(crate) use marks::Marks;
pub(crate) use readings::{RECOVERY, after_faults, of_metrics, recovery};
pub(crate) use sentence::{Form, paragraph, paragraph_in};
pub(crate) use suite::Suite;
use telegraft_formats::settings::Setting;

use super::results::sweep::{self, step};
use super::results::{capacity, delivery, elections, latency};
use crate::groups::differences::repeats;
use crate::groups::faults::has_unknown_outage;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::measurement::Measurement;
use crate::groups::metric::{Metric, PooledValue};
use crate::groups::pairing::Difference;
use crate::input::op::ALL;
use crate::lists::present;
use crate::prose::up_to;
use crate::report::context::{Context, Design};
use crate::report::document::Shown;
use crate::report::wording::description::{Description, Scope, title};
use crate::report::wording::effects::change::MetricChange;

/// The most configurations that a caveat names.
pub(super) const MAX_NAMED: usize = 3;

/// More findings are harder to read than the table of effects.
pub(super) const MAX_FINDINGS: usize = 3;

/// A sentence has the values of this many configurations. Of more, it has the extremes.
pub(super) const MAX_READINGS: usize = 6;

/// One result of an experiment.
pub(crate) struct Finding {
    /// The anchor of the report's section that has the details.
    pub(crate) anchor: &'static str,
    pub(super) content: Content,
    pub(super) qualifiers: Qualifiers,
    /// What readers must know before they quote the result, in one sentence each. None has the
    /// label of a table's row.
    pub(super) caveats: Vec<String>,
    pub(crate) marks: Marks,
}

/// What a finding says of its set-up. Each part may be empty.
#[derive(Default)]
pub(super) struct Qualifiers {
    /// For the full form, which usually stands beside the whole set-up.
    in_full: String,
    /// The part without which a short form would mislead.
    needed: String,
    /// All that the sentence does not name. It tells a short form from a similar one.
    whole: String,
}

impl Qualifiers {
    /// For a finding on a part of a suite, whose set-up is not that of the part.
    pub(super) fn of_part(all: &[String], needed: &[String]) -> Self {
        Qualifiers {
            in_full: all.join(", "),
            needed: needed.join(", "),
            whole: all.join(", "),
        }
    }
}

pub(super) enum Content {
    Step(Step),
    /// The values of each configuration, without a comparison.
    Readings {
        /// The faults that all configurations had.
        faults: Option<String>,
        /// None of the lists is empty.
        by_metric: Vec<Vec<Reading>>,
        /// Whether each list has only the lowest and then the highest value.
        has_only_extremes: bool,
    },
    /// One metric of larger clusters, relative to the smallest.
    Sizes {
        smallest: String,
        /// Each has its number of replicas. There is at least one.
        larger: Vec<(usize, Difference)>,
    },
    /// The answer of a section, which already says all.
    Answer {
        /// See [`Finding::topic`].
        topic: &'static str,
        full: String,
        short: String,
    },
}

/// Two values of one setting, and what changes between them.
pub(super) struct Step {
    pub(super) setting: Setting,
    /// Each names the setting with its value.
    pub(super) sides: [String; 2],
    /// The values of the other swept settings. May be empty.
    pub(super) conditions: String,
    pub(super) changes: Vec<MetricChange>,
    /// The metrics of each further value that has no order. None of the lists is empty.
    pub(super) others: Vec<Vec<Reading>>,
    /// The points that are significantly better or worse than both sides.
    pub(super) extremes: Vec<(Extreme, Reading)>,
    /// The clause on where an open loop saturates.
    pub(super) saturation: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(super) enum Extreme {
    Best,
    Worst,
}

/// One metric of one configuration.
pub(super) struct Reading {
    pub(super) metric: Metric,
    pub(super) measured: Measurement,
    /// Tells the configuration from the others. May be empty.
    pub(super) label: String,
}

impl Reading {
    /// Reads the value that the tables show.
    pub(super) fn new(group: &Group<'_>, metric: Metric, label: String) -> Reading {
        let with_usable_runs = group.with_usable_invalid_runs(metric);
        let counted = with_usable_runs.as_ref().unwrap_or(group);
        let mut measured = counted.measure(ALL, metric);
        if metric == Metric::Outage && has_unknown_outage(group) {
            measured.pooled = PooledValue::Missing;
        }
        Reading {
            metric,
            measured,
            label,
        }
    }
}

/// Returns what a text on several experiments states of one: the answers of a built-in suite, or else the
/// [`findings`].
pub(crate) fn results(context: &Context<'_>) -> Vec<Finding> {
    Suite::of(context).map_or_else(|| findings(context), |suite| suite.answers(context))
}

/// Returns the findings of an experiment, the main one first. There is none without a valid run.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Finding> {
    // The probes of a search are no sweep of rates, and none of them is its result.
    if let Some(highest_rates) = highest_rates(context) {
        return vec![highest_rates];
    }
    let mut all = present([recovery(context)]);
    if !context.is_sweep() {
        all.extend(election_times(context));
        all.extend(delivery_latency(context));
    }
    if context.is_sweep() || all.is_empty() {
        let swept = context.swept();
        all.extend(swept.filter_map(|varied| step::end_to_end(context, varied.setting)));
    } else {
        // A suite with a main configuration varies settings on the side, but not the system.
        all.extend(step::systems_without_faults(context));
    }
    if all.is_empty() {
        all.extend(of_metrics(context, &[Metric::AchievedPerS, Metric::P50]));
    }
    with_failures(context, all)
}

/// Returns the finding on a swept setting, for its section.
pub(crate) fn on_setting(context: &Context<'_>, setting: Setting) -> Option<Finding> {
    with_failures(context, vec![step::end_to_end(context, setting)?]).pop()
}

/// Lets the first of `all` findings name the configurations without a valid run.
fn with_failures(context: &Context<'_>, mut all: Vec<Finding>) -> Vec<Finding> {
    let lacks_results = |group: &&Group<'_>| {
        let metric = group.leading_metric();
        group.included_runs.is_empty() && group.with_usable_invalid_runs(metric).is_none()
    };
    let (failed, measured): (Vec<_>, Vec<_>) =
        covered_groups(context).into_iter().partition(lacks_results);
    let subject = &context.data.subject;
    if let Some(first) = all.first_mut() {
        if subject.is_program() && !measured.iter().any(|group| context.is_subject(group)) {
            // ⚠ Another system's result must not read as that of a user's program.
            let sentence = format!("The program {} has no valid run.", subject.name());
            return vec![Finding::from_sentence(
                first.anchor,
                "the program",
                sentence,
            )];
        }
        first.caveats.extend(missing_results(context, &failed));
    }
    all
}

/// Returns the configurations that findings are about. If a user's program was measured again, the
/// first directory counts.
fn covered_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let all = sweep::groups(context);
    let mut covered = all.clone();
    covered.retain(|group| !all.iter().any(|earlier| repeats(group, earlier)));
    covered
}

/// Names the configurations without a valid run. The end at which a sweep broke down may be its result.
fn missing_results(context: &Context<'_>, failed: &[&Group<'_>]) -> Option<String> {
    let labels = failed.iter().map(|group| names::label(context, group));
    let labels = up_to(MAX_NAMED, labels.collect());
    (!labels.is_empty()).then(|| format!("There is no valid run with {labels}."))
}

/// Returns the findings that the answers of a report do not state.
pub(super) fn beyond_answers(context: &Context<'_>) -> Vec<Finding> {
    match context.design {
        Design::Sweep => findings(context),
        Design::Workloads => present([recovery(context)]),
        _ if sweep::groups(context).len() == 1 => present([recovery(context)]),
        _ => Vec::new(),
    }
}

fn highest_rates(context: &Context<'_>) -> Option<Finding> {
    let probes = sweep::groups(context);
    Some(Finding {
        anchor: "speed",
        content: Content::Answer {
            topic: "the highest rate",
            full: capacity::rates(context, Form::Full)?,
            short: capacity::rates(context, Form::Short)?,
        },
        qualifiers: qualifiers(context, &probes, &[], &[]),
        caveats: capacity::definitions(context),
        marks: Marks {
            doubts: capacity::disturbances(context),
            ..Marks::default()
        },
    })
}

fn election_times(context: &Context<'_>) -> Option<Finding> {
    let answer = elections::answer(context)?;
    let quoted = elections::quoted(context);
    let mut named = Setting::ALL.to_vec();
    named.retain(|setting| setting.is_condition() || *setting == Setting::ElectionTimeout);
    Some(Finding {
        qualifiers: qualifiers(context, &quoted, &named, &[]),
        marks: Marks {
            // The answer names the timeouts, so it needs no note on them.
            shown: Shown::default(),
            ..Marks::new(context, &quoted, &[Metric::ElectionTime])
        },
        ..Finding::from_sentence("elections", "elections", answer)
    })
}

fn delivery_latency(context: &Context<'_>) -> Option<Finding> {
    let directory = latency::main_group(context)?.directory();
    let quoted = delivery::quoted(context, directory);
    Some(Finding {
        anchor: "latency",
        content: Content::Answer {
            topic: "deliveries",
            full: delivery::answer(context, directory)?,
            short: delivery::short_answer(context, directory)?,
        },
        qualifiers: qualifiers(context, &quoted, &[], &[]),
        caveats: Vec::new(),
        marks: Marks::new(context, &quoted, &[Metric::DeliveryLatency]),
    })
}

/// Returns the [`Finding::qualifiers`] of a sentence that gives these `metrics`. The sentence names
/// the `named` settings itself, and whatever tells the configurations apart.
pub(super) fn qualifiers(
    context: &Context<'_>,
    quoted: &[&Group<'_>],
    named: &[Setting],
    metrics: &[Metric],
) -> Qualifiers {
    let mut shown: Vec<Key> = named.iter().copied().map(Key::Of).collect();
    for group in quoted {
        shown.extend(context.distinctions.keys(group));
    }
    let description = Description::new(context, quoted, &Scope::of_keys(shown.clone()));
    Qualifiers {
        in_full: String::new(),
        needed: description.qualifiers(&shown, metrics.contains(&Metric::AchievedPerS)),
        whole: description.short_besides(&shown),
    }
}

impl Finding {
    /// Returns a finding whose sentence is the same in all forms.
    pub(super) fn from_sentence(
        anchor: &'static str,
        topic: &'static str,
        sentence: String,
    ) -> Self {
        Finding {
            anchor,
            content: Content::Answer {
                topic,
                full: sentence.clone(),
                short: sentence,
            },
            qualifiers: Qualifiers::default(),
            caveats: Vec::new(),
            marks: Marks::default(),
        }
    }

    /// Returns the setting whose values the finding compares, if it does.
    pub(crate) fn setting(&self) -> Option<Setting> {
        match &self.content {
            Content::Step(step) => Some(step.setting),
            Content::Sizes { .. } => Some(Setting::Replicas),
            Content::Readings { .. } | Content::Answer { .. } => None,
        }
    }

    /// Says what the finding is about, in words that can follow "the results on".
    pub(crate) fn topic(&self) -> String {
        match &self.content {
            Content::Step(step) => format!("the {}", title(step.setting)),
            Content::Readings {
                faults, by_metric, ..
            } => faults
                .clone()
                .unwrap_or_else(|| format!("the {}", by_metric[0][0].metric.header())),
            Content::Sizes { .. } => format!("the {}", title(Setting::Replicas)),
            Content::Answer { topic, .. } => (*topic).to_owned(),
        }
    }
}
