//! Telegraft's results table, with the names that `table` and `plot` take.

use std::collections::HashSet;
use std::rc::Rc;

use telegraft_formats::results::{Percentile, SettingValue};
use telegraft_formats::settings::{Kind, Setting};

use super::dataset::{
    Annotations, Dataset, Dimension, Flag, Level, MetricInfo, Reading, Role, Row, same_name,
};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::{Figure, Metric};
use crate::groups::pairing::difference;
use crate::groups::search::{Capacity, capacities};
use crate::input::op::{ALL, Op};
use crate::input::run::{P50, P999, PER_MILLE, Run};
use crate::input::system::delay_by;
use crate::lists::{distinct, grouped_by, join_filled, present, text_if};
use crate::report::Summary;
use crate::report::document::{TableId, Text};
use crate::report::sections::warnings;
use crate::report::wording::cells::warning;
use crate::report::wording::context::Context;
use crate::stats::Estimate;

pub(super) const OP: &str = "op";
pub(super) const DIRECTORY: &str = "directory";

/// The metric of a search.
const MAX_RATE: &str = "max-rate";

/// The metrics of runs apart from the percentiles, each with its name, key and header.
#[rustfmt::skip]
const METRICS: [(Metric, [&str; 3]); 7] = [
    (Metric::AchievedPerS, ["throughput", "ops_per_s", "throughput"]),
    (Metric::Mean, ["mean", "mean_ms", "mean latency"]),
    (Metric::ErrorRate, ["error-rate", "errors_percent", "error rate"]),
    (Metric::MessageBytesPerS, ["data-rate", "data_mb_per_s", "message data"]),
    (Metric::CpuPerOp, ["cpu-per-op", "cpu_per_op_us", "CPU per op"]),
    (Metric::FsyncsPerOp, ["fsyncs-per-op", "fsyncs_per_op", "fsyncs per op"]),
    (Metric::Outage, ["failover", "failover_ms", "failover time"]),
];

pub(super) struct Results<'a> {
    context: &'a Context<'a>,
    entries: Vec<Entry<'a>>,
}

/// One operation of a configuration, or a search. The group of a search has its probes.
struct Entry<'a> {
    group: Rc<Group<'a>>,
    op: &'a Op,
    search: Option<Capacity<'a>>,
}

impl<'a> Results<'a> {
    /// By default, a row has all operations together, and pools equal configurations from several directories as a report does.
    pub(super) fn new(context: &'a Context<'a>, by_op: bool, by_directory: bool) -> Self {
        let mut entries = Vec::new();
        let split = |group: &Group<'a>| {
            grouped_by(group.runs.clone(), |run| by_directory.then_some(run.source))
        };
        for runs in context.groups.iter().flat_map(split) {
            let lines = runs
                .iter()
                .copied()
                .flat_map(|run| &run.rows)
                .filter(|_| by_op);
            let ops = distinct(lines.map(|line| &line.op).chain([ALL]));
            let group = Rc::new(Group::of(runs));
            entries.extend(ops.into_iter().map(|op| Entry {
                group: Rc::clone(&group),
                op,
                search: None,
            }));
        }
        let searches = capacities(context.data).into_iter();
        entries.extend(
            searches
                .filter(|search| !search.runs.is_empty())
                .map(|search| Entry {
                    group: Rc::new(Group::of(search.runs.clone())),
                    op: ALL,
                    search: Some(search),
                }),
        );
        Results { context, entries }
    }

    /// Returns the warnings of a report that has only these rows. A search is meant to overload some probes, so it has only those
    /// that met the SLO.
    fn warnings(&self, rows: &[Row]) -> Vec<String> {
        let mut names = HashSet::new();
        for Entry { group, search, .. } in rows.iter().map(|row| &self.entries[*row]) {
            let has_rate = search.is_some() && group.runs.iter().any(|run| run.met_goal);
            let runs = group.runs.iter().filter(|run| run.met_goal || !has_rate);
            names.extend(runs.map(|run| &run.name));
        }
        let mut data = self.context.data.clone();
        data.runs.retain(|run| names.contains(&run.name));
        let sentences = warnings::marked_sentences(&Context::new(&data));
        sentences.iter().map(Text::terminal).collect()
    }

    pub(super) fn dimensions(&self) -> Vec<Dimension> {
        let keys = Key::all().map(|key| Dimension {
            name: key.name().to_owned(),
            key: key.column_key().to_owned(),
            head: key.head().to_owned(),
            role: match key {
                Key::Workload | Key::Of(Setting::System) => Role::Subject,
                Key::Of(Setting::Clients | Setting::Rate) => Role::Load,
                Key::Of(_) => Role::Plain,
            },
            setting: key.setting(),
            levels: self.entries.iter().map(|entry| entry.level(key)).collect(),
        });
        let words = |name: &str, role, word: &dyn Fn(&Entry<'_>) -> Option<String>| Dimension {
            name: name.to_owned(),
            key: name.to_owned(),
            head: name.to_owned(),
            role,
            setting: None,
            levels: self
                .entries
                .iter()
                .map(|entry| Some(Level::word(&word(entry)?)))
                .collect(),
        };
        let tiebreak = |name, word: &dyn Fn(&Run) -> String| {
            words(name, Role::Tiebreak, &|entry| {
                Some(distinct(entry.group.runs.iter().copied().map(word)).join("+"))
            })
        };
        let others = [
            words(OP, Role::Plain, &|entry| Some(entry.op.to_string())),
            words("slo", Role::Plain, &|entry| {
                entry.search.as_ref().map(Capacity::slo)
            }),
            tiebreak(DIRECTORY, &|run| {
                self.context.data.source_of(run).to_owned()
            }),
            tiebreak("warmup", &|run| format!("{}s", run.config().warmup_s)),
            tiebreak("config-hash", &|run| {
                run.config().config_hash.clone() + delay_by(run.config()).unwrap_or_default()
            }),
        ];
        keys.chain(others).collect()
    }
}

impl Entry<'_> {
    fn level(&self, key: Key) -> Option<Level> {
        let line = self.group.config();
        let setting = match key {
            Key::Workload => return Some(Level::word(&line.workload)),
            Key::Of(Setting::Rate) if self.search.is_some() => return None,
            Key::Of(setting) => setting,
        };
        let (value, definition) = (key.value(&self.group)?, setting.definition());
        let spelled = match (&value, definition.kind) {
            (SettingValue::Number(ms), Kind::Delay(_) | Kind::Interval) => format!("{ms}ms"),
            (SettingValue::Number(rate), Kind::Bandwidth) => format!("{rate}MB"),
            (SettingValue::Number(share), _) if setting == Setting::Reads => format!("{share}%"),
            (SettingValue::Number(number), _) => number.to_string(),
            (SettingValue::Word(word), Kind::Timeout) => word.replace('–', "ms-").replace(' ', ""),
            (SettingValue::Word(word), _) => word.clone(),
        };
        Some(Level {
            is_default: definition
                .usual
                .is_some_and(|usual| setting.shown(usual) == value),
            value,
            spelled,
            phrase: if setting == Setting::MessageBytes {
                setting.phrase(line)
            } else {
                setting.label(line)
            },
            rank: setting.rank(line),
        })
    }
}

/// Finds a metric of runs by its name or key.
fn run_metric(name: &str) -> Option<(Metric, [String; 3])> {
    let mut fixed = METRICS.iter();
    if let Some((metric, names)) =
        fixed.find(|(_, names)| names.iter().any(|own| same_name(own, name)))
    {
        return Some((*metric, names.map(str::to_owned)));
    }
    let at: Percentile = match name.to_lowercase().trim_end_matches("_ms") {
        "median" => P50.into(),
        "p999" => P999.into(),
        "max" => 1000.into(),
        other => other.strip_prefix('p')?.parse().ok()?,
    };
    Some((
        Metric::Response(at),
        [at.name(), at.key() + "_ms", at.name() + " latency"],
    ))
}

/// A value without a confidence interval.
fn bare(value: f64, trials: usize) -> Estimate {
    Estimate {
        value,
        interval: None,
        trials,
    }
}

impl Dataset for Results<'_> {
    fn row_count(&self) -> usize {
        self.entries.len()
    }

    fn metrics(&self) -> Vec<MetricInfo> {
        let mut names = METRICS.map(|(_, [name, ..])| name.to_owned()).to_vec();
        names.splice(2..2, PER_MILLE.map(|at| Percentile::per_mille(at).name()));
        names.push(MAX_RATE.to_owned());
        names.iter().filter_map(|name| self.metric(name)).collect()
    }

    fn metric(&self, name: &str) -> Option<MetricInfo> {
        let is_latency = matches!(
            run_metric(name),
            Some((Metric::Mean | Metric::Response(_), _))
        );
        let ([name, key, head], unit, is_default) = if same_name(name, MAX_RATE) {
            (
                [MAX_RATE, "max_rate_per_s", "highest rate"].map(str::to_owned),
                "ops/s",
                true,
            )
        } else {
            let (metric, names) = run_metric(name)?;
            let only_searches = self
                .context
                .data
                .sources
                .iter()
                .all(|source| source.is_search());
            let is_main = [Metric::AchievedPerS, Metric::P50, Metric::P99].contains(&metric);
            (names, metric.unit(), is_main && !only_searches)
        };
        Some(MetricInfo {
            name,
            key,
            head,
            unit,
            is_default,
            is_latency,
        })
    }

    fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        let Entry { group, op, search } = &self.entries[row];
        let failed_audit = group
            .runs
            .iter()
            .any(|run| !run.audit_fine())
            .then_some(Flag::FailedAudit);
        if let Some(search) = search {
            return (metric.name == MAX_RATE).then(|| Reading {
                estimate: search
                    .rate_per_s()
                    .map(|rate| bare(rate, search.searches.len())),
                flags: present([
                    search.rate_per_s().is_none().then_some(Flag::NoRate),
                    failed_audit,
                    search.cap().map(|_| Flag::LowerBound),
                    search.is_unstable().then_some(Flag::Unstable),
                ]),
            });
        }
        let (metric, _) = run_metric(&metric.name)?;
        let measured = group.measure(op, metric);
        let lacks_histograms = matches!(metric, Metric::Response(_))
            && group
                .latencies(op, "")
                .is_some_and(|pooled| pooled.left_out > 0);
        let omits_failures = metric == Metric::Mean
            && group
                .figure(op, Metric::ErrorRate)
                .known()
                .is_some_and(|rate| rate.value > 0.0);
        // A configuration without a valid run keeps its row.
        let applies = measured.figure != Figure::Missing
            || group.runs.iter().any(|run| metric.of(run, op).is_some());
        applies.then(|| Reading {
            estimate: measured.figure.known(),
            flags: present([
                (measured.figure == Figure::BeyondTimeout).then_some(Flag::BeyondTimeout),
                measured.is_lower_bound.then_some(Flag::LowerBound),
                measured.has_few_samples.then_some(Flag::FewSamples),
                failed_audit,
                omits_failures.then_some(Flag::FailedOperations),
                lacks_histograms.then_some(Flag::MissingHistograms),
                (group.valid_runs.len() < group.runs.len()).then_some(Flag::InvalidRuns),
            ]),
        })
    }

    fn ratio(&self, row: Row, baseline: Row, metric: &MetricInfo) -> Option<Estimate> {
        let (of, to) = (&self.entries[row], &self.entries[baseline]);
        if let Some((metric, _)) = run_metric(&metric.name).filter(|_| of.op == to.op) {
            return Some(difference(&of.group, &to.group, of.op, metric)?.ratio);
        }
        let (of, to) = (
            self.read(row, metric)?.estimate?,
            self.read(baseline, metric)?.estimate?,
        );
        (to.value > 0.0).then(|| bare(of.value / to.value, of.trials.min(to.trials)))
    }

    fn annotate(&self, rows: &[Row]) -> Annotations {
        let entries = || rows.iter().map(|row| &self.entries[*row]);
        // Beside its probes, a search would count their runs a second time.
        let has_runs = entries().any(|entry| entry.search.is_none());
        let described = entries().filter(|entry| entry.search.is_none() == has_runs);
        let groups = distinct(described.map(|entry| &*entry.group));
        let mut table = self.context.table(TableId::Throughput, "", &groups, &[]);
        let slos: Option<Vec<String>> = entries()
            .map(|entry| Some(entry.search.as_ref()?.slo()))
            .collect();
        if let Some(slos) = slos {
            table.caption = Text::plain(format!(
                " Median of the searches. SLO: {}.",
                distinct(slos).join(", or ")
            ));
            table.notes.clear();
        }
        let differ_in = |property: fn(&Run) -> usize| {
            distinct(groups.iter().map(|group| property(group.runs[0]))).len() > 1
        };
        if differ_in(|run| run.machine_and_build) {
            table
                .notes
                .push(warning("The directories differ in machine or build."));
        } else if has_runs && differ_in(|run| run.source) {
            table.notes.push(Text::plain(
                "The values come from several directories, so their trials are not paired.",
            ));
        }
        let common = [Key::Workload, Key::Of(Setting::Replicas)].map(|key| {
            let phrases = distinct(groups.iter().map(|group| key.phrase(group)));
            text_if(phrases.len() == 1, phrases.concat())
        });
        let common = join_filled(common, ", ");
        let subject = text_if(!common.is_empty(), format!("All with {common}."));
        let summary = Summary::new(self.context);
        table
            .notes
            .extend((summary.consistent != Some(true)).then(|| Text::plain(summary.verdict)));
        Annotations {
            caption: Text::plain(subject).then(table.caption).trim_start(),
            conditions: table.conditions,
            notes: table.notes,
            warnings: self.warnings(rows),
            has_violation: summary.consistent == Some(false),
        }
    }
}
