//! Formats the result of a search and the table of its probes for the terminal.

use std::collections::BTreeSet;
use std::fmt;

use telegraft_formats::results::slo::latency_text;
use telegraft_formats::results::{LatencyUs, Operation, Percentile, ProbeRow, RunRow};
use telegraft_formats::workload::{Slo, Workload};

use super::{FoundMax, Limit, MAX_PROBES};

/// The advice for a search that the generator limited.
const GENERATOR_ADVICE: &str =
    "Give it more CPU: use fewer --replicas, or a cluster on other machines (--target)";

/// Formats the result in one or two lines.
impl fmt::Display for FoundMax {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let met = format!("{} ops/s meet the SLO", self.max_rate);
        f.write_str(&match self.limited_by {
            Limit::Slo => met,
            Limit::Generator if self.max_rate == 0.0 => format!(
                "all rates were inconclusive: the load generator could not keep up, or no operation was scheduled. \
                 {GENERATOR_ADVICE}, or a longer --duration"
            ),
            Limit::Generator => format!(
                "at least {met}: the search stopped where the load generator could not keep up. {GENERATOR_ADVICE}"
            ),
            Limit::Connections => format!("at least {met}: the search stopped where all connections were busy"),
            Limit::MaxRate => format!("at least {met}: the search stops at --max-rate"),
            Limit::MinRate => "no rate meets the SLO".to_owned(),
            Limit::Probes => format!("at least {met}: {MAX_PROBES} probes did not find the limit"),
        })?;
        if self.estimates.len() > 1 {
            let estimates: Vec<String> = self.estimates.iter().map(f64::to_string).collect();
            let unstable = if self.unstable { "unstable, " } else { "" };
            write!(
                f,
                "\n{unstable}median of {} estimates: {}; the highest is {:.2} times the lowest",
                estimates.len(),
                estimates.join(", "),
                self.spread
            )?;
        }
        Ok(())
    }
}

/// Formats the probes as a table for the terminal, sorted by rate. Each percentile that has an SLO
/// in `workloads` gets a column, whose values come from the probes' `runs`.
pub fn table(probes: &[ProbeRow], workloads: &[Workload], runs: &[RunRow]) -> String {
    let slos = workloads.iter().flat_map(|workload| workload.slo.values());
    let mut percentiles = BTreeSet::from([500, 990, 999]);
    percentiles.extend(slos.flat_map(Slo::limits).map(|(per_mille, ..)| per_mille));
    let mut probes: Vec<&ProbeRow> = probes.iter().collect();
    probes.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
    let mut header = vec!["offered/s".to_owned(), "achieved/s".to_owned()];
    for &per_mille in &percentiles {
        header.push(Percentile::per_mille(per_mille).name());
    }
    let mut lines = vec![Line {
        numbers: header,
        meets: "meets",
        why: "",
    }];
    for probe in probes {
        let mut numbers = vec![
            probe.rate_per_s.to_string(),
            format!("{:.1}", probe.achieved_per_s),
        ];
        let run = runs
            .iter()
            .find(|run| run.trial as usize == probe.nth && run.op == Operation::All);
        for per_mille in &percentiles {
            let latency = match (per_mille, run) {
                (500, _) => probe.p50_us,
                (990, _) => probe.p99_us,
                (999, _) => probe.p999_us,
                (900, Some(run)) => run.response_p90_us,
                (950, Some(run)) => run.response_p95_us,
                (1000, Some(run)) => run.response_max_us,
                _ => LatencyUs::None,
            };
            numbers.push(latency_cell(latency));
        }
        lines.push(Line {
            numbers,
            meets: meets_cell(probe),
            why: &probe.why,
        });
    }
    align(&lines)
}

struct Line<'a> {
    numbers: Vec<String>,
    meets: &'a str,
    why: &'a str,
}

/// Pads the cells to the width of their columns. The first line is the header.
fn align(lines: &[Line<'_>]) -> String {
    let mut widths = vec![0; lines[0].numbers.len()];
    let mut meets_width = 0;
    for line in lines {
        for (width, cell) in widths.iter_mut().zip(&line.numbers) {
            *width = cell.chars().count().max(*width);
        }
        meets_width = line.meets.len().max(meets_width);
    }
    let mut text = String::new();
    for Line {
        numbers,
        meets,
        why,
    } in lines
    {
        for (cell, &width) in numbers.iter().zip(&widths) {
            text.push_str(&format!("{cell:>width$}  "));
        }
        text.push_str(format!("{meets:<meets_width$}  {why}").trim_end());
        text.push('\n');
    }
    text
}

fn latency_cell(latency: LatencyUs) -> String {
    match latency {
        LatencyUs::Known(us) => latency_text(us as f64),
        LatencyUs::BeyondTimeout => ">timeout".to_owned(),
        LatencyUs::None => "-".to_owned(),
    }
}

fn meets_cell(probe: &ProbeRow) -> &'static str {
    match (probe.valid, probe.meets) {
        (false, _) => "invalid",
        (true, true) => "yes",
        (true, false) => "no",
    }
}
