//! Compares two versions of a user's program whose trials were interleaved in one suite.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::systems::other_systems;
use crate::groups::faults::fault_free;
use crate::groups::group::{Group, main_op};
use crate::groups::id::in_version_row;
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference, in_same_trials};
use crate::input::system::{Subject, has_system_file};
use crate::lists::distinct;
use crate::number::{Number, all_digits, with_ends_apart_from};
use crate::plots::Colour;
use crate::plots::sweep::{self, Quantity};
use crate::prose::{span, text_if};
use crate::report::context::{Context, MAIN_CLUSTER_SIZE};
use crate::report::document::{
    Cell, Column, Figure, GEOMETRIC_MEANS, Table, TableId, Text, doubts,
};
use crate::report::sections::figures::{bar, latency_figure};
use crate::report::sections::summary::Summary;
use crate::report::wording::captions::excluded_runs_note;
use crate::report::wording::cells::{self, estimate_in_plot, heading};
use crate::report::wording::description::Scope;
use crate::report::wording::notes;
use crate::report::wording::phrases;
use crate::report::wording::{caveats, trials};
use crate::stats;

const CAPTION: &str = "\
*Ratio*: after divided by before, from paired trials. Latencies are geometric means over trials.";

const COLUMNS: [Column; 6] = [
    Column::text("load", "load"),
    Column::text("measure", "metric"),
    Column::number("before", "before", ""),
    Column::number("after", "after", ""),
    Column::number("ratio", "ratio", ""),
    Column::confidence_interval("ratio_95", ""),
];

struct ComparedMetric {
    metric: Metric,
    /// The name in the table and on the plot's vertical axis.
    name: &'static str,
    /// The name in `values.tex`.
    macro_name: &'static str,
    panel_label: &'static str,
}

const METRICS: [ComparedMetric; 3] = [
    ComparedMetric {
        metric: Metric::OkPerS,
        name: "operations/s",
        macro_name: "Throughput",
        panel_label: "throughput",
    },
    ComparedMetric {
        metric: Metric::P50,
        name: "p50 (ms)",
        macro_name: "PFifty",
        panel_label: "median",
    },
    ComparedMetric {
        metric: Metric::P99,
        name: "p99 (ms)",
        macro_name: "PNinetyNine",
        panel_label: "tail",
    },
];

/// The most loads that get a sentence. The table has all.
const MAX_DESCRIBED: usize = 3;

/// Both versions under one load.
struct Pair<'c, 'a> {
    /// The two configurations with all their trials. The other fields have only the valid trials
    /// that both have.
    all_trials: [&'c Group<'a>; 2],
    before: Group<'a>,
    after: Group<'a>,
}

impl Pair<'_, '_> {
    /// Whether the metric depends on the program. In an open loop, the generator sets the rate.
    fn measures(&self, metric: Metric) -> bool {
        metric != Metric::OkPerS || !self.after.is_open()
    }

    fn difference(&self, metric: Metric) -> Option<Difference> {
        let comparison = difference(&self.after, &self.before, main_op(&self.after), metric)?;
        // The table shows the values behind this ratio, so sentences need not repeat them.
        Some(Difference {
            differs_from_rows: false,
            ..comparison
        })
    }

    /// Returns the values before and after, their ratio, and its CI.
    fn cells(&self, metric: Metric) -> [Cell; 4] {
        let comparison = self.difference(metric);
        let pooled = |group: &Group<'_>| match metric {
            Metric::Response(at) => cells::latency(cells::response(group, main_op(group), at)),
            _ => Cell::number(group.ok_per_s(main_op(group))),
        };
        let [after, before] = match comparison {
            Some(comparison) => {
                let (values, _unit) = cells::ratio_operands(comparison);
                values.map(Cell::Number)
            }
            None => [&self.after, &self.before].map(pooled),
        };
        let [ratio, interval] = cells::ratio(comparison, Number::sig3);
        [before, after, ratio, interval]
    }

    /// Says how the throughput changed, or in an open loop the median latency:
    /// `new handles 2 times as many ops/s as old`.
    fn change(&self) -> Option<String> {
        let [before, after] = self.all_trials.map(|group| group.config().system.as_str());
        let comparison = self.difference(self.after.load_metric())?;
        let change = if self.after.is_open() {
            let effect = phrases::latency(comparison);
            format!("from {before} to {after}, median latency is {effect}")
        } else {
            let effect = phrases::throughput(comparison, before);
            format!("{after} handles {effect}")
        };
        if comparison.is_significant()
            && let Some(interval) = comparison.ratio.interval
        {
            let numbers = [comparison.ratio.value, interval.low, interval.high].map(Number::sig3);
            let [ratio, low, high] = with_ends_apart_from(1.0, numbers);
            return Some(format!("{change} (ratio {ratio}, 95 % CI {low} to {high})"));
        }
        Some(change + &phrases::caveat_clause(&[comparison]))
    }

    /// Describes the change in p50 and p99, except for the metric that [`Pair::change`] covers.
    fn response_times(&self) -> Option<String> {
        let named = [("median latency", Metric::P50), ("p99", Metric::P99)];
        let rest = named
            .iter()
            .filter(|(_, metric)| *metric != self.after.load_metric());
        let sentences = rest.filter_map(|(name, metric)| {
            let effect = phrases::latency(self.difference(*metric)?);
            Some(format!("The {name} is {effect}."))
        });
        sentences.reduce(|first, next| format!("{first} {next}"))
    }

    /// For example `write-heavy (3 replicas, 64 clients)`.
    fn load(&self, context: &Context<'_>) -> String {
        let mut words = vec![phrases::size(self.after.config().replicas)];
        words.extend(phrases::load(context, &self.after, &[]));
        format!("{} ({})", self.after.config().workload, words.join(", "))
    }

    /// Like [`Pair::load`], but as the id of a row in CSV, JSON and write-ups. ⚠ Its spelling never
    /// changes.
    fn id(&self, context: &Context<'_>) -> String {
        let row = self.after.config();
        let mut numbers = "no one two three four five six seven eight nine ten".split(' ');
        let size = numbers
            .nth(row.replicas)
            .map_or(row.replicas.to_string(), str::to_owned);
        let mut words = vec![format!("{size} replica{}", text_if(row.replicas != 1, "s"))];
        words.extend(phrases::load_with(
            context,
            &self.after,
            &[Setting::Fault, Setting::Variant],
            setting_id,
        ));
        format!("{} ({})", row.workload, words.join(", "))
    }
}

/// Spells a program's setting for [`Pair::id`].
fn setting_id(setting: Setting, row: &RunLine) -> String {
    in_version_row(setting, row).unwrap_or_else(|| phrases::setting(setting, row))
}

/// Pairs the first program of a directory with its last one, under each load.
fn pairs_in<'c, 'a>(context: &'c Context<'a>, directory: usize) -> Vec<Pair<'c, 'a>> {
    let mut groups = fault_free(context.select(|group| group.directory() == directory));
    groups.retain(|group| has_system_file(group.config()) && !group.is_stress());
    groups.retain(|group| !group.has_elections());
    let systems = &context.data.sources[directory].systems;
    groups.sort_by_key(|group| {
        systems
            .iter()
            .position(|name| name == group.config().system.as_str())
    });
    let names = distinct(groups.iter().map(|group| &group.config().system));
    let [first, .., last] = names[..] else {
        return Vec::new();
    };
    groups.sort_by_key(|group| {
        (
            group.is_open(),
            group.config().replicas != MAIN_CLUSTER_SIZE,
        )
    });
    let pair = |before: &&'c Group<'a>| {
        let after = other_systems(context, before).find(|group| group.config().system == *last)?;
        let all_trials = [*before, after];
        let [before, after] = in_same_trials(&all_trials)?.try_into().ok()?;
        Some(Pair {
            all_trials,
            before,
            after,
        })
    };
    let earlier = groups
        .iter()
        .filter(|group| group.config().system == *first);
    earlier.filter_map(pair).collect()
}

/// The comparison of two programs. The one that the user named first is the earlier version.
pub(crate) struct Versions<'c, 'a> {
    context: &'c Context<'a>,
    /// There is at least one. Closed loops come first, and among them the default cluster size.
    pairs: Vec<Pair<'c, 'a>>,
    /// Whether the report has other directories besides the one with this comparison.
    pub(crate) is_separate: bool,
}

impl<'c, 'a> Versions<'c, 'a> {
    /// Takes the first and the last program of the first directory that has several.
    pub(crate) fn find(context: &'c Context<'a>) -> Option<Self> {
        let pairs = (0..context.data.sources.len())
            .map(|directory| pairs_in(context, directory))
            .find(|pairs| !pairs.is_empty())?;
        Some(Versions {
            context,
            pairs,
            is_separate: context.data.sources.len() > 1,
        })
    }

    /// Returns the names of the earlier and the later version.
    pub(crate) fn names(&self) -> [&'a str; 2] {
        self.pairs[0]
            .all_trials
            .map(|group| group.config().system.as_str())
    }

    pub(crate) fn groups(&self) -> Vec<&Group<'a>> {
        let both = self
            .pairs
            .iter()
            .flat_map(|pair| [&pair.before, &pair.after]);
        both.collect()
    }

    /// Whether the results have nothing else, apart from the ceiling.
    pub(crate) fn has_all_results(&self) -> bool {
        let clusters = self.context.select(|group| !group.is_null_system());
        clusters.len() == self.groups().len()
    }

    pub(crate) fn caveats(&self) -> Vec<String> {
        let whole: Vec<_> = self.pairs.iter().flat_map(|pair| pair.all_trials).collect();
        let mut sentences = doubts::sentences(&cells::doubts(&whole));
        sentences.extend(caveats::sentences(self.context, &self.groups()));
        sentences.extend(caveats::value_notes(&self.groups()));
        let build = &self.context.source(&self.pairs[0].after).environment;
        if let Some(build) = build
            && build.profile != "release"
        {
            sentences.push(format!(
                "The load generator was a slow {} build.",
                build.profile
            ));
        }
        if self.is_separate {
            sentences.push("Machine performance may differ from the other experiments.".to_owned());
        }
        sentences
    }

    /// Gives the main change under the first load, and names a version that is not consistent.
    pub(crate) fn headline(&self) -> Option<String> {
        let pair = &self.pairs[0];
        let load = pair.load(self.context);
        let change = pair.change()?;
        let is_inconsistent = |name: &&str| {
            let program_data = (self.context.data).of_system(&Subject::Program((*name).to_owned()));
            Summary::new(&Context::new(&program_data)).consistent == Some(false)
        };
        let broken = self.names().into_iter().filter(is_inconsistent);
        let broken: String = broken
            .map(|name| format!(" However, {name} violated its guarantees."))
            .collect();
        Some(if self.is_separate {
            format!(
                "In a separate comparison under {load}, {change}. Its throughput is not comparable with that in the other experiments.{broken}"
            )
        } else {
            format!("In {load}, {change}.{broken}")
        })
    }

    /// Returns the name of the directory with the runs.
    pub(crate) fn directory(&self) -> &'a str {
        &self.context.source(&self.pairs[0].after).name
    }

    /// Says how the versions were measured, and what changed under each load.
    pub(crate) fn sentences(&self) -> Vec<String> {
        let [before, after] = self.names();
        let warmups = self
            .groups()
            .into_iter()
            .map(|group| group.config().warmup_s);
        let warmup = span(warmups, all_digits).unwrap_or_default();
        let mut sentences = vec![format!(
            "Trials of {before} (before) and {after} (after) were interleaved, each with a warm-up of {warmup} s."
        )];
        for pair in self.pairs.iter().take(MAX_DESCRIBED) {
            let load = pair.load(self.context);
            if let Some(change) = pair.change() {
                sentences.push(format!("In {load}, {change}."));
                sentences.extend(pair.response_times());
            }
        }
        sentences
    }

    pub(crate) fn table(&self) -> Table {
        let [before, after] = self.names();
        let mut table = (self.context).table(TableId::Versions, CAPTION, &self.groups(), &COLUMNS);
        table.print_caveat(GEOMETRIC_MEANS);
        table.caveats = self.caveats();
        let groups: Vec<_> = self.pairs.iter().flat_map(|pair| pair.all_trials).collect();
        table.notes = excluded_runs_note(&groups).into_iter().collect();
        table
            .notes
            .push(Text::plain(format!("Before: {before}. After: {after}.")));
        let label = |pair: &Pair<'_, '_>| (pair.id(self.context), pair.load(self.context));
        table.columns[0].labels = self.pairs.iter().map(label).collect();
        for pair in &self.pairs {
            for ComparedMetric { metric, name, .. } in METRICS {
                if pair.measures(metric) {
                    let names = [pair.id(self.context), name.to_owned()].map(Cell::Text);
                    let [before, after, ratio, interval] = pair.cells(metric);
                    let [on_before, on_after] = pair.all_trials.map(|side| cells::doubts(&[side]));
                    let values = [
                        before.with_doubts(on_before),
                        after.with_doubts(on_after),
                        ratio.with_doubts(cells::doubts(&pair.all_trials)),
                        interval,
                    ];
                    let shown = notes::shown(&[metric], &[&pair.before, &pair.after]);
                    table.showing(shown).row([&names[..], &values].concat());
                }
            }
        }
        table
    }

    /// Plots the first load, with a panel for each measure.
    pub(crate) fn figure(&self) -> Figure {
        let pair = &self.pairs[0];
        let point = |x_index: usize, group: &Group<'_>, metric: Metric| {
            let mut point = bar(x_index, group, metric);
            point.is_marked = pair.all_trials[x_index].is_distorted();
            if metric != Metric::OkPerS && pair.difference(metric).is_some() {
                point.value = estimate_in_plot(stats::typical(&point.trials));
            }
            point
        };
        let x_labels = ["before", "after"].map(String::from);
        let panel = |measure: &ComparedMetric| Quantity {
            x_axis: Some((measure.panel_label.to_owned(), x_labels.to_vec())),
            axis: measure.name.to_owned(),
            name: measure.name.to_owned(),
            points: vec![vec![
                point(0, &pair.before, measure.metric),
                point(1, &pair.after, measure.metric),
            ]],
            ..Quantity::default()
        };
        let panels = METRICS
            .iter()
            .filter(|measure| pair.measures(measure.metric));
        let plot = sweep::draw(&sweep::Sweep {
            heading: heading("versions", "Before and after"),
            description: "Throughput and latency of two versions".to_owned(),
            bars: true,
            series: vec![(String::new(), Colour::Hue(0))],
            quantities: panels.map(panel).collect(),
            ..sweep::Sweep::default()
        });
        let load = Text::plain(format!(" The workload is {}.", pair.load(self.context)));
        let note = load.then(trials::in_caption(&[&pair.after]));
        latency_figure(
            self.context,
            &Scope::with_differences(),
            plot,
            GEOMETRIC_MEANS,
            &pair.all_trials,
        )
        .with_note(note)
    }

    /// Returns the results of the first load, with their names in `values.tex`.
    pub(crate) fn values(&self) -> Vec<(String, Cell, [&Group<'a>; 2], Metric)> {
        let pair = &self.pairs[0];
        let mut values = Vec::new();
        for measure in METRICS {
            let names = ["Before", "After", "Ratio", "RatioInterval"]
                .map(|suffix| format!("Versions{}{suffix}", measure.macro_name));
            for (name, cell) in names.into_iter().zip(pair.cells(measure.metric)) {
                values.push((name, cell, pair.all_trials, measure.metric));
            }
        }
        values
    }
}
