//! Writes the main numbers of a report as LaTeX macros, so that papers need not repeat them by
//! hand.
//!
//! The name of a macro says which number it is: `\ThreeReplicasWriteHeavyThroughput`. TeX allows
//! only letters in names.

use std::collections::{BTreeSet, HashSet};
use std::fmt::Write as _;

use telegraft_formats::systems::System;

use crate::groups::faults::has_unknown_outage;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::{difference, difference_despite_quorum};
use crate::input::op::ALL;
use crate::lists::grouped_by;
use crate::number::Number;
use crate::report::document::text::one_line;
use crate::report::document::{Cell, TableId, UNKNOWN};
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{floor, replicas, settings, stress, systems};
use crate::report::sections::summary::{Row, Summary};
use crate::report::wording::cells::{
    estimate, latency, measurement, percent_of_ceiling, ratio, ratio_operands,
};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::main_op;

const FILE_HEADER: &str = "% Needs \\usepackage{siunitx} (siunitx 3).
% The main numbers. Write {} after a \
name if a space follows: \\Name{} operations.
% Throughput: operations per second. Interval: the 95 % \
CI of the throughput.
% Share: the throughput in percent of the ceiling. PFifty, PNinetyNine: response \
times in ms.
% Within a directory, a ratio compares paired trials. For the p99, its operands are their geometric means: \
PNinetyNineRatioNumerator and PNinetyNineRatioDenominator.
";

/// Returns the content of `values.tex`; empty if there are no numbers.
pub(crate) fn values(context: &Context<'_>, summary: &Summary) -> String {
    let mut macros = Macros::default();
    macros.add("", context, summary);
    macros.into_file()
}

/// Returns the groups with only the trials of the first experiment that measured them all. Returns
/// `None` if no experiment did. Each of the `experiments` lists its directories.
fn in_first_experiment<'a>(
    groups: &[&Group<'a>],
    experiments: &[Vec<usize>],
) -> Option<Vec<Group<'a>>> {
    let directories = experiments.iter().find(|directories| {
        let is_measured = |group: &&Group<'_>| {
            group
                .included_runs
                .iter()
                .any(|run| directories.contains(&run.source))
        };
        groups.iter().all(is_measured)
    })?;
    let parts = groups.iter().map(|group| {
        let mut runs = group.runs.clone();
        runs.retain(|run| directories.contains(&run.source));
        // The labels name the macros.
        let mut part = group.part(runs);
        part.label.clone_from(&group.label);
        part.macro_label.clone_from(&group.macro_label);
        part.labelled.clone_from(&group.labelled);
        part
    });
    Some(parts.collect())
}

fn define_ratios(defined: &mut Macros, context: &Context<'_>, experiments: &[Vec<usize>]) {
    let ratios = |group, base| match in_first_experiment(&[group, base], experiments) {
        Some(parts) => ratios(&parts[0], &parts[1]),
        None => ratios(group, base),
    };
    let sizes = replicas::pairs(context).into_iter();
    let sizes = sizes.map(|(group, base)| (macro_prefix(group, ""), ratios(group, base)));
    define_rows(defined, TableId::Replicas, sizes);
    let changes = settings::pairs(context).into_iter();
    let changes = changes.map(|pair| {
        (
            macro_prefix(pair.base, &pair.id),
            ratios(pair.group, pair.base),
        )
    });
    define_rows(defined, TableId::Settings, changes);
}

fn define_other_values(defined: &mut Macros, context: &Context<'_>) {
    let lower_bounds = floor::with_lower_bounds(context)
        .into_iter()
        .map(|(group, ms)| {
            let floor = Cell::number(Some(ms));
            let p50 = Cell::number(floor::p50_ms(group));
            (
                macro_prefix(group, ""),
                vec![("Floor", floor), ("SendPFifty", p50)],
            )
        });
    define_rows(defined, TableId::Floor, lower_bounds);
    let faulty = systems::side_by_side(context, &context.select(Group::has_faults));
    let outages = faulty.into_iter().flatten().map(|group| {
        let [mut outage, _] = measurement(&group.measure(ALL, Metric::Outage));
        // A gap that cannot be judged keeps its macro.
        if outage == Cell::Unknown && has_unknown_outage(group) {
            outage = Cell::text(UNKNOWN);
        }
        (macro_prefix(group, ""), vec![("Outage", outage)])
    });
    define_rows(defined, TableId::Failover, outages);
    let stress = stress::values(context).into_iter();
    let stress = stress.map(|(name, cell)| (format!("Stress{name}"), cell));
    defined.define(
        "Stress runs: counts are sums, and times in ms are those of the worst run",
        stress.collect(),
    );
    let versions = Versions::find(context).map(|versions| versions.values());
    defined.define("Before and after", versions.unwrap_or_default());
}

/// The macros so far.
#[derive(Debug, Default)]
pub(crate) struct Macros {
    text: String,
    names: HashSet<String>,
    /// Begins the names of the next macros.
    prefix: String,
}

impl Macros {
    /// Returns the macros of several `experiments`, each of which lists its directories. They have the
    /// names that [`values`] gives them. No table pools the trials of two experiments, so a value has
    /// those of the first.
    pub(crate) fn of_first_experiments(pooled: &Context<'_>, experiments: &[Vec<usize>]) -> Macros {
        let mut unpooled = pooled.part(pooled.data);
        unpooled.is_part_of_sweep = pooled.is_part_of_sweep;
        for group in &mut unpooled.groups {
            if let Some(mut parts) = in_first_experiment(&[group], experiments) {
                *group = parts.remove(0);
            }
        }
        let mut macros = Macros::default();
        define_summary(&mut macros, &Summary::new(&unpooled));
        define_ratios(&mut macros, pooled, experiments);
        define_other_values(&mut macros, &unpooled);
        macros
    }

    /// Appends the macros of a report, with `prefix` before their names.
    pub(crate) fn add(&mut self, prefix: &str, context: &Context<'_>, summary: &Summary) {
        prefix.clone_into(&mut self.prefix);
        define_summary(self, summary);
        define_ratios(self, context, &[]);
        define_other_values(self, context);
    }

    /// Returns the content of `values.tex`; empty if there are no numbers.
    pub(crate) fn into_file(self) -> String {
        if self.text.is_empty() {
            self.text
        } else {
            FILE_HEADER.to_owned() + &self.text
        }
    }

    /// Appends macros below a comment. The first definition of a name stays. LaTeX reports the use
    /// of an unknown number as an undefined macro.
    fn define(&mut self, comment: &str, macros: Vec<(String, Cell)>) {
        if !macros.is_empty() {
            let _ = writeln!(self.text, "\n% {}", one_line(comment));
        }
        for (name, cell) in macros {
            let name = format!("{}{name}", self.prefix);
            if cell != Cell::Unknown && self.names.insert(name.clone()) {
                let _ = writeln!(self.text, "\\newcommand{{\\{name}}}{{{}}}", cell.latex());
            }
        }
    }
}

/// The values of a row, each with the suffix of its macro's name.
type Quantities = Vec<(&'static str, Cell)>;

/// Appends the macros for the rows of a table. Among rows with the same prefix, only the last
/// gets macros.
fn define_rows(
    defined: &mut Macros,
    table: TableId,
    rows: impl Iterator<Item = (String, Quantities)>,
) {
    let known = rows.filter(|(_, values)| values.iter().any(|(_, cell)| *cell != Cell::Unknown));
    let mut macros = Vec::new();
    for mut same_prefix in grouped_by(known, |(prefix, _)| prefix.clone()) {
        let (prefix, values) = same_prefix.pop().expect("no group is empty");
        macros.extend(
            values
                .into_iter()
                .map(|(suffix, cell)| (prefix.clone() + suffix, cell)),
        );
    }
    defined.define(table.title(), macros);
}

/// Returns the beginning of the names of a configuration's macros. `change` is the id of a change
/// to it, or empty.
fn macro_prefix(group: &Group<'_>, change: &str) -> String {
    let label = &group.macro_label;
    let row = group.config();
    let words = format!("{} {label} {change}", row.workload).replace(',', "");
    cluster_name(row.system.as_str(), row.replicas) + &camel_case(&words)
}

fn ratios(group: &Group<'_>, base: &Group<'_>) -> Quantities {
    let cells = |metric| {
        let comparison = difference_despite_quorum(group, base, main_op(group), metric);
        ratio(comparison, Number::sig3)
            .map(|cell| replicas::withheld_without_quorum(cell, group, base))
    };
    let [throughput, interval] = cells(Metric::OkPerS);
    let [p99, _] = cells(Metric::P99);
    let [numerator, denominator] = match difference(group, base, main_op(group), Metric::P99) {
        Some(difference) => ratio_operands(difference).0.map(Cell::Number),
        None => [Cell::Unknown, Cell::Unknown],
    };
    vec![
        ("ThroughputRatio", throughput),
        ("ThroughputRatioInterval", interval),
        ("PNinetyNineRatio", p99),
        ("PNinetyNineRatioNumerator", numerator),
        ("PNinetyNineRatioDenominator", denominator),
    ]
}

fn define_summary(defined: &mut Macros, summary: &Summary) {
    let mut rows = named_rows(&summary.rows);
    if !defined.prefix.is_empty() {
        rows.extend(summary.rows.iter().filter_map(with_defaults_named));
    }
    for (row, name) in rows.iter().zip(names(&rows)) {
        let [throughput, interval] = estimate(row.ops_per_s);
        let ceiling_percent = row.of_ceiling.map(percent_of_ceiling);
        let ceiling_percent = ceiling_percent.map_or(Cell::Unknown, Cell::Number);
        let macros = [
            ("Throughput", throughput),
            ("Interval", interval),
            ("Share", ceiling_percent),
            ("PFifty", latency(row.p50)),
            ("PNinetyNine", latency(row.p99)),
        ];
        let macros = macros.map(|(quantity, cell)| (format!("{name}{quantity}"), cell));
        let percentiles = row.percentiles.iter().map(|(percentile, us)| {
            let quantity = camel_case(&percentile.name().replace('.', " point "));
            (format!("{name}{quantity}"), latency(*us))
        });
        let macros = macros.into_iter().chain(percentiles).collect();
        defined.define(&configuration(row), macros);
    }
}

/// Returns the rows that get macros. A sweep's `is_main` rows appear twice: with their settings,
/// and as an alias without them.
fn named_rows(rows: &[Row]) -> Vec<Row> {
    let is_alias = |row: &&Row| row.is_main && !setting_ids(row).is_empty();
    let aliases = rows.iter().filter(is_alias).map(|row| Row {
        settings: Vec::new(),
        ..row.clone()
    });
    let mut rows: Vec<Row> = aliases.chain(rows.iter().cloned()).collect();
    // If names collide, the `is_main` rows keep the name without a suffix.
    rows.sort_by_key(|row| !row.is_main);
    rows
}

/// Returns the row with all its settings in its name, unless it has them. The name without the
/// defaults passes to another configuration if that is measured first.
fn with_defaults_named(row: &Row) -> Option<Row> {
    let mut named = row.clone();
    for setting in &mut named.settings {
        setting.is_named = true;
    }
    (name(&named) != name(row)).then_some(named)
}

/// For example `write-heavy, 8 clients`.
fn configuration(row: &Row) -> String {
    let named = row.settings.iter().filter(|setting| setting.is_named);
    named.fold(row.workload.clone(), |text, setting| {
        text + ", " + &setting.phrase
    })
}

/// Returns a different name for each row, made of letters: `ThreeReplicasWriteHeavy`.
fn names(rows: &[Row]) -> Vec<String> {
    let base_names: Vec<String> = rows.iter().map(name).collect();
    let mut taken: BTreeSet<String> = BTreeSet::new();
    let mut names = Vec::new();
    for name in &base_names {
        let mut unique = name.clone();
        // Workloads such as `a-b` and `a_b` have the same letters.
        let mut nth = 2;
        while taken.contains(&unique) || unique != *name && base_names.contains(&unique) {
            unique = format!("{name}No{}", number_in_words(&nth.to_string()));
            nth += 1;
        }
        taken.insert(unique.clone());
        names.push(unique);
    }
    names
}

/// For example `ThreeReplicas` or `EtcdOneReplica`.
fn cluster_name(system: &str, replicas: usize) -> String {
    let mut name = String::new();
    if system != System::default().to_string() {
        name += &camel_case(system);
    }
    name + &match replicas {
        0 => String::new(),
        1 => "OneReplica".to_owned(),
        n => number_in_words(&n.to_string()) + "Replicas",
    }
}

fn name(row: &Row) -> String {
    let name = cluster_name(&row.system, row.replicas);
    // The comma between thousands does not end a number.
    name + &camel_case(&row.workload) + &camel_case(&setting_ids(row).replace(',', ""))
}

/// Returns the settings in a macro's name. Rows that differ only in derived ones are numbered.
fn setting_ids(row: &Row) -> String {
    let named = row
        .settings
        .iter()
        .filter(|column| column.is_named && !column.setting.is_derived());
    named.fold(String::new(), |ids, column| ids + " " + &column.id)
}

/// Returns the words of a text as letters: `WriteHeavy` for `write-heavy`, `RateTwoK` for
/// `rate-2k`.
pub(in crate::report) fn camel_case(text: &str) -> String {
    let mut camel_case = String::new();
    for word in text.split(|c: char| !c.is_ascii_alphanumeric()) {
        let mut rest = word;
        while let Some(first) = rest.chars().next() {
            let is_number = first.is_ascii_digit();
            let end = rest.find(|c: char| c.is_ascii_digit() != is_number);
            let (part, after) = rest.split_at(end.unwrap_or(rest.len()));
            if is_number {
                camel_case += &number_in_words(part);
            } else {
                camel_case.push(first.to_ascii_uppercase());
                camel_case += &part[1..];
            }
            rest = after;
        }
    }
    camel_case
}

/// Returns digits as words: numbers below 100 as usual, others digit by digit.
fn number_in_words(digits: &str) -> String {
    const ONES: [&str; 20] = [
        "Zero",
        "One",
        "Two",
        "Three",
        "Four",
        "Five",
        "Six",
        "Seven",
        "Eight",
        "Nine",
        "Ten",
        "Eleven",
        "Twelve",
        "Thirteen",
        "Fourteen",
        "Fifteen",
        "Sixteen",
        "Seventeen",
        "Eighteen",
        "Nineteen",
    ];
    const TENS: [&str; 8] = [
        "Twenty", "Thirty", "Forty", "Fifty", "Sixty", "Seventy", "Eighty", "Ninety",
    ];
    let value = digits.parse::<usize>().ok();
    match value.filter(|value| value.to_string() == digits) {
        Some(value) if value < 20 => ONES[value].to_owned(),
        Some(value) if value < 100 => {
            let ones = if value % 10 == 0 {
                ""
            } else {
                ONES[value % 10]
            };
            format!("{}{ones}", TENS[value / 10 - 2])
        }
        _ => {
            let digits = digits.bytes().map(|digit| usize::from(digit - b'0'));
            digits.map(|digit| ONES[digit]).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::LatencyUs;

    use super::*;
    use crate::report::wording::audit::Audit;
    use crate::stats::{Estimate, Interval};

    fn row(workload: &str, replicas: usize) -> Row {
        Row {
            workload: workload.to_owned(),
            system: if replicas == 0 { "null" } else { "telegraft" }.to_owned(),
            replicas,
            open_loop: false,
            ops_per_s: None,
            of_ceiling: None,
            p50: LatencyUs::None,
            p99: LatencyUs::None,
            percentiles: Vec::new(),
            sparse: Vec::new(),
            delivery_p50: LatencyUs::None,
            trials: 5,
            audit: Audit::Ok,
            settings: Vec::new(),
            experiment: None,
            directory: None,
            is_main: true,
            interrupted: None,
            doubts: Vec::new(),
            ceiling_doubts: Vec::new(),
            remarks: Vec::new(),
            is_intended_overload: false,
        }
    }

    fn names_of(workloads: &[&str]) -> Vec<String> {
        let rows: Vec<Row> = workloads.iter().map(|name| row(name, 3)).collect();
        names(&rows)
    }

    #[test]
    fn macro_names_spell_out_the_cluster_and_workload() {
        let rows = [row("write-heavy", 1), row("rate-2k", 21), row("chat", 0)];
        assert_eq!(
            names(&rows),
            [
                "OneReplicaWriteHeavy",
                "TwentyOneReplicasRateTwoK",
                "NullChat"
            ]
        );
    }

    #[test]
    fn macro_names_are_unique_and_alphabetic() {
        let workloads = [
            "a-b",
            "a_b",
            "aB",
            "a-b-no-two",
            "",
            "中文",
            "\\end%",
            "100",
            "007",
            "7",
            "x\ny",
            "90",
        ];
        let names = names_of(&workloads);
        let different: BTreeSet<&String> = names.iter().collect();
        assert_eq!(different.len(), workloads.len(), "{names:?}");
        for name in &names {
            assert!(name.bytes().all(|c| c.is_ascii_alphabetic()), "{name}");
        }
        // A suffix that resolves a collision never takes another workload's name.
        assert_eq!(names[3], "ThreeReplicasABNoTwo");
        assert_eq!(names[7], "ThreeReplicasOneZeroZero");
    }

    #[test]
    fn known_numbers_become_macros() {
        let summary = Summary {
            consistent: Some(true),
            verdict: String::new(),
            warnings: Vec::new(),
            rows: vec![Row {
                ops_per_s: Some(Estimate {
                    value: 18_812.0,
                    interval: Some(Interval {
                        low: 16_712.0,
                        high: 21_043.0,
                    }),
                    trials: 5,
                }),
                p50: LatencyUs::Known(3_291),
                p99: LatencyUs::BeyondTimeout,
                ..row("write-heavy\n\\end{document}", 3)
            }],
            answers: Vec::new(),
            notes: Vec::new(),
        };
        let mut macros = Macros::default();
        define_summary(&mut macros, &summary);
        assert_eq!(
            macros.text,
            "\n% write-heavy \\end{document}\n\
             \\newcommand{\\ThreeReplicasWriteHeavyEndDocumentThroughput}{\\num{18800}}\n\
             \\newcommand{\\ThreeReplicasWriteHeavyEndDocumentInterval}\
             {{[}\\num{16700}, \\num{21000}{]}}\n\
             \\newcommand{\\ThreeReplicasWriteHeavyEndDocumentPFifty}{\\num{3.29}}\n\
             \\newcommand{\\ThreeReplicasWriteHeavyEndDocumentPNinetyNine}{$>$timeout}\n"
        );
    }
}
