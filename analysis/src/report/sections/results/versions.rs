//! Before and after: two versions of a user's program that took turns in one suite.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::systems::beside;
use crate::groups::group::Group;
use crate::groups::id::in_macro;
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference, in_same_trials};
use crate::input::system::{Subject, has_system_file};
use crate::lists::{distinct, span, text_if};
use crate::number::{Number, all_digits, sig3};
use crate::plots::Colour;
use crate::plots::sweep::{self, Point, Quantity};
use crate::report::document::{Cell, Column, Figure, Table, TableId, Text, interned};
use crate::report::sections::summary::Summary;
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::{self, estimate_in_plot, heading};
use crate::report::wording::context::{Context, USUAL_REPLICAS, not_counted};
use crate::report::wording::phrases::{self, PER_SECOND, main_op};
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
    Column::interval("ratio_95", "95 % CI", ""),
];

/// What is compared, with its name in the table and the plot, and in `values.tex`.
const MEASURES: [(Metric, &str, &str); 3] = [
    (Metric::OkPerS, "operations/s", "Throughput"),
    (Metric::P50, "p50 (ms)", "PFifty"),
    (Metric::P99, "p99 (ms)", "PNinetyNine"),
];

/// The most loads that get a sentence. The table has all.
const MOST_TOLD: usize = 3;

/// Both versions under one load.
struct Pair<'c, 'a> {
    /// The two configurations with all their trials. The other fields have only the valid trials that both have.
    whole: [&'c Group<'a>; 2],
    before: Group<'a>,
    after: Group<'a>,
}

impl Pair<'_, '_> {
    /// Whether the metric depends on the program. The rate of an open loop is given.
    fn has(&self, metric: Metric) -> bool {
        metric != Metric::OkPerS || !self.after.is_open()
    }

    fn difference(&self, metric: Metric) -> Option<Difference> {
        let found = difference(&self.after, &self.before, main_op(&self.after), metric)?;
        // The table has the figures of this ratio.
        Some(Difference {
            has_own_figures: false,
            ..found
        })
    }

    /// Returns the figures before and after, their ratio, and its interval.
    fn cells(&self, metric: Metric) -> [Cell; 4] {
        let found = self.difference(metric);
        let alone = |it: &Group<'_>| match metric {
            Metric::Response(at) => cells::latency(cells::response(it, main_op(it), at)),
            _ => Cell::number(it.ok_per_s(main_op(it))),
        };
        let [after, before] = match found {
            Some(found) => cells::both_figures(found).0.map(Cell::Number),
            None => [&self.after, &self.before].map(alone),
        };
        let [ratio, interval] = cells::ratio(found, Number::sig3);
        [before, after, ratio, interval]
    }

    /// Says how the throughput changed, or for a set rate the median: `new handles 2 times as many ops/s as old`.
    fn change(&self) -> Option<String> {
        let [before, after] = self.whole.map(|it| it.config().system.as_str());
        let found = self.difference(self.after.main_metric())?;
        let change = if self.after.is_open() {
            let how = phrases::latency(found);
            format!("from {before} to {after}, median latency is {how}")
        } else {
            let how = phrases::throughput(found, PER_SECOND, Some(before));
            format!("{after} handles {how}")
        };
        let interval = found.ratio.interval.filter(|_| found.is_significant());
        let interval = interval.map(|it| {
            let [low, high] = [it.low, it.high].map(|end| Number::sig3(end).apart_from(1.0));
            let ratio = sig3(found.ratio.value);
            format!(" (ratio {ratio}, 95 % CI {low} to {high})")
        });
        Some(change + &interval.unwrap_or_else(|| phrases::limits(&[found])))
    }

    /// Says how the response times changed, as far as [`Pair::change`] does not.
    fn response_times(&self) -> Option<String> {
        let named = [("median latency", Metric::P50), ("p99", Metric::P99)];
        let rest = named.iter().filter(|it| it.1 != self.after.main_metric());
        let sentences = rest.filter_map(|(name, metric)| {
            let how = phrases::latency(self.difference(*metric)?);
            Some(format!("The {name} is {how}."))
        });
        sentences.reduce(|first, next| format!("{first} {next}"))
    }

    /// For example `write-heavy (3 replicas, 64 clients)`.
    fn load(&self, context: &Context<'_>) -> String {
        let mut words = vec![phrases::size(self.after.config().replicas)];
        words.extend(phrases::load(context, &self.after, &[]));
        format!("{} ({})", self.after.config().workload, words.join(", "))
    }

    /// Like [`Pair::load`], but as the id of a row in CSV, JSON and write-ups. ⚠ Its spelling never changes.
    fn id(&self, context: &Context<'_>) -> String {
        let row = self.after.config();
        let mut numbers = "no one two three four five six seven eight nine ten".split(' ');
        let size = numbers
            .nth(row.replicas)
            .map_or(row.replicas.to_string(), str::to_owned);
        let mut words = vec![format!("{size} replica{}", text_if(row.replicas != 1, "s"))];
        for phrase in phrases::load(context, &self.after, &[]) {
            let setting = Setting::further().find(|it| phrases::setting(*it, row) == phrase);
            words.push(setting.and_then(|it| setting_id(it, row)).unwrap_or(phrase));
        }
        format!("{} ({})", row.workload, words.join(", "))
    }
}

/// Spells a program's setting for [`Pair::id`]. Returns `None` if sentences spell it the same way.
fn setting_id(setting: Setting, row: &RunLine) -> Option<String> {
    Some(match (setting, setting.amount(row).as_str()) {
        (Setting::Durability, "fsync") => "syncs".to_owned(),
        (Setting::Durability, "none") => "no syncs".to_owned(),
        (Setting::Durability, "tmpfs") => "logs in memory".to_owned(),
        (Setting::Rtt, "none") => "no added round trips".to_owned(),
        (Setting::SyncTime, "none") => "no added time for syncs".to_owned(),
        (_, "" | "none" | "default") => return None,
        (Setting::Transport, "websocket") => "WebSockets".to_owned(),
        (Setting::Cpus, "0.1") => "a tenth of a processor for each replica".to_owned(),
        (Setting::Cpus | Setting::Rate, _) => in_macro(setting, row),
        (Setting::Rtt, time) => format!("round trips of {time}"),
        (Setting::ClientRtt, time) => format!("round trips of {time} to the clients"),
        (Setting::Jitter, time) => format!("a jitter of {time}"),
        (Setting::Bandwidth, rate) => format!("links of {rate}"),
        _ => return None,
    })
}

/// The comparison of two programs. The one that the user named first is the earlier version.
pub(crate) struct Versions<'c, 'a> {
    context: &'c Context<'a>,
    /// There is at least one. Closed loops come first, and among them the usual cluster.
    pairs: Vec<Pair<'c, 'a>>,
}

impl<'c, 'a> Versions<'c, 'a> {
    /// Takes the first and the last program of the first directory that has several.
    pub(crate) fn of(context: &'c Context<'a>) -> Option<Self> {
        let pairs_in = |directory: usize| {
            let mut groups = context.select(|it| it.directory() == directory);
            groups.retain(|it| has_system_file(it.config()) && !it.is_stress());
            groups.retain(|it| !it.has_faults() && !it.has_elections());
            let listed = &context.data.sources[directory].systems;
            let nth = |it: &Group<'_>| {
                listed
                    .iter()
                    .position(|name| name == it.config().system.as_str())
            };
            groups.sort_by_key(|it| nth(it));
            let names = distinct(groups.iter().map(|it| &it.config().system));
            let [first, .., last] = names[..] else {
                return None;
            };
            groups.sort_by_key(|it| (it.is_open(), it.config().replicas != USUAL_REPLICAS));
            let pair = |before: &&'c Group<'a>| {
                let after = beside(context, before).find(|it| it.config().system == *last)?;
                let whole = [*before, after];
                let [before, after] = in_same_trials(&whole)?.try_into().ok()?;
                Some(Pair {
                    whole,
                    before,
                    after,
                })
            };
            let earlier = groups.iter().filter(|it| it.config().system == *first);
            Some(Vec::from_iter(earlier.filter_map(pair))).filter(|it| !it.is_empty())
        };
        let pairs = (0..context.data.sources.len()).find_map(pairs_in)?;
        Some(Versions { context, pairs })
    }

    /// Returns the names of the earlier and the later version.
    pub(crate) fn names(&self) -> [&'a str; 2] {
        self.pairs[0].whole.map(|it| it.config().system.as_str())
    }

    fn groups(&self) -> Vec<&Group<'a>> {
        let both = self.pairs.iter().flat_map(|it| [&it.before, &it.after]);
        both.collect()
    }

    /// Whether other directories have the other experiments.
    fn is_separate(&self) -> bool {
        self.context.data.sources.len() > 1
    }

    pub(crate) fn caveats(&self) -> Vec<String> {
        let mut found = caveats::sentences(self.context, &self.groups());
        found.extend(caveats::delayed_ack(&self.groups()));
        let build = &self.context.source(&self.pairs[0].after).environment;
        let slow = build.iter().filter(|it| it.profile != "release");
        found.extend(slow.map(|it| format!("The load generator was a slow {} build.", it.profile)));
        if self.is_separate() {
            found.push("Machine performance may differ from the other experiments.".to_owned());
        }
        found
    }

    /// Gives the main change under the first load, and names a version that is not consistent.
    pub(crate) fn headline(&self) -> Option<String> {
        let pair = &self.pairs[0];
        let (load, change) = (pair.load(self.context), pair.change()?);
        let is_broken = |name: &&str| {
            let own = (self.context.data).of_system(&Subject::Program((*name).to_owned()));
            Summary::new(&Context::new(&own)).consistent == Some(false)
        };
        let broken = self.names().into_iter().filter(is_broken);
        let broken = broken.map(|it| format!(" However, {it} violated its guarantees."));
        let broken = String::from_iter(broken);
        Some(if self.is_separate() {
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
        let warmups = self.groups().into_iter().map(|it| it.config().warmup_s);
        let warmup = span(warmups, all_digits).unwrap_or_default();
        let mut found = vec![format!(
            "Trials of {before} (before) and {after} (after) were interleaved, each with a warm-up of {warmup} s."
        )];
        for pair in self.pairs.iter().take(MOST_TOLD) {
            let load = pair.load(self.context);
            if let Some(change) = pair.change() {
                found.push(format!("In {load}, {change}."));
                found.extend(pair.response_times());
            }
        }
        found
    }

    pub(crate) fn table(&self) -> Table {
        let [before, after] = self.names();
        let mut table = (self.context).table(TableId::Versions, CAPTION, &self.groups(), &COLUMNS);
        table.caveats = self.caveats();
        table.notes = not_counted(&Vec::from_iter(self.pairs.iter().flat_map(|it| it.whole)));
        table
            .notes
            .push(Text::plain(format!("Before: {before}. After: {after}.")));
        let label = |it: &Pair<'_, '_>| {
            (
                interned(it.id(self.context)),
                interned(it.load(self.context)),
            )
        };
        table.columns[0].labels = Vec::leak(self.pairs.iter().map(label).collect());
        for pair in &self.pairs {
            for (metric, name, _) in MEASURES {
                if pair.has(metric) {
                    let names = [pair.id(self.context), name.to_owned()].map(Cell::Text);
                    table.row([&names[..], &pair.cells(metric)].concat());
                }
            }
        }
        table
    }

    /// Plots the first load, with a panel for each measure.
    pub(crate) fn figure(&self) -> Figure {
        let pair = &self.pairs[0];
        let point = |place: usize, group: &Group<'_>, metric: Metric| {
            if metric == Metric::OkPerS {
                let point = sweep_figures::throughput(group);
                return Point { place, ..point };
            }
            let trials =
                group.per_trial(|run| Some(metric.of(run, main_op(group))?.known()? / 1e3));
            let value = match pair.difference(metric) {
                Some(_) => estimate_in_plot(stats::typical(&trials)),
                None => sweep_figures::percentile(group, metric).value,
            };
            Point {
                place,
                value,
                trials,
            }
        };
        let places = ["before", "after"].map(String::from);
        let panel = |((metric, name, _), below): ((Metric, &str, &str), &str)| Quantity {
            across: Some((below.to_owned(), places.to_vec())),
            axis: name.to_owned(),
            name: name.to_owned(),
            points: vec![vec![
                point(0, &pair.before, metric),
                point(1, &pair.after, metric),
            ]],
            ..Quantity::default()
        };
        let panels = MEASURES.into_iter().zip(["throughput", "median", "tail"]);
        let panels = panels.filter(|((metric, ..), _)| pair.has(*metric));
        let plot = sweep::draw(&sweep::Sweep {
            heading: heading("versions", "Before and after"),
            what: "Throughput and latency of two versions".to_owned(),
            bars: true,
            series: vec![(String::new(), Colour::Hue(0))],
            quantities: panels.map(panel).collect(),
            ..sweep::Sweep::default()
        });
        let load = Text::plain(format!(" The workload is {}.", pair.load(self.context)));
        let note = load.then(trials::in_caption(&[&pair.after]));
        Figure::from_plot(plot, "Latencies are geometric means over trials.").noting(note)
    }

    /// Returns the figures of the first load, with their names in `values.tex`.
    pub(crate) fn values(&self) -> Vec<(String, Cell)> {
        let of = |(metric, _, name): (Metric, &str, &str)| {
            let names = ["Before", "After", "Ratio", "RatioInterval"];
            let names = names.map(|end| format!("Versions{name}{end}"));
            names.into_iter().zip(self.pairs[0].cells(metric))
        };
        MEASURES.into_iter().flat_map(of).collect()
    }
}
