//! The answer of a search as text, as a table and as rows.

use std::collections::BTreeSet;
use std::fmt;

use telegraft_formats::results::slo::latency_text;
use telegraft_formats::results::{LatencyUs, Operation, Percentile, ProbeRow, RunRow};
use telegraft_formats::workload::{Slo, Workload};

use super::{FoundMax, Limit, MAX_PROBES};

/// The advice for a search that the generator limited.
const MORE_GENERATOR: &str =
    "Give it more CPU: use fewer --replicas, or a cluster on other machines (--target)";

/// Formats the answer in one or two lines.
impl fmt::Display for FoundMax {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let met = format!("{} ops/s meet the SLO", self.max_rate);
        f.write_str(&match self.limited_by {
            Limit::Slo => met,
            Limit::Generator if self.max_rate == 0.0 => format!(
                "all rates were inconclusive: the load generator could not keep up, or no operation was scheduled. \
                 {MORE_GENERATOR}, or a longer --duration"
            ),
            Limit::Generator => format!(
                "at least {met}: above that, the load generator could not keep up. {MORE_GENERATOR}"
            ),
            Limit::Connections => {
                format!("at least {met}: above that, the load generator had too few connections")
            }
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

/// Formats the probes as a table for the terminal, sorted by rate.
pub fn table(probes: &[ProbeRow]) -> String {
    table_with(probes, &[], &[])
}

/// Like [`table`], with the percentiles that the goals of the `workloads` limit. The probes' `runs` have these.
pub(super) fn table_with(probes: &[ProbeRow], workloads: &[Workload], runs: &[RunRow]) -> String {
    let goals = workloads.iter().flat_map(|it| it.slo.values());
    let limited = goals.flat_map(Slo::limits).map(|it| it.0);
    let shown = BTreeSet::from_iter(limited.chain([500, 990, 999]));
    let mut probes: Vec<&ProbeRow> = probes.iter().collect();
    probes.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
    let mut heads = vec!["offered/s".to_owned(), "achieved/s".to_owned()];
    heads.extend(shown.iter().map(|at| Percentile::per_mille(*at).name()));
    let mut lines = vec![(heads, "meets", "")];
    for probe in probes {
        let mut numbers = vec![
            probe.rate_per_s.to_string(),
            format!("{:.1}", probe.achieved_per_s),
        ];
        let is_own = |run: &&RunRow| run.trial as usize == probe.nth && run.op == Operation::All;
        numbers.extend(shown.iter().map(|at| {
            cell(match (at, runs.iter().find(is_own)) {
                (500, _) => probe.p50_us,
                (990, _) => probe.p99_us,
                (999, _) => probe.p999_us,
                (900, Some(run)) => run.response_p90_us,
                (950, Some(run)) => run.response_p95_us,
                (1000, Some(run)) => run.response_max_us,
                _ => LatencyUs::None,
            })
        }));
        lines.push((numbers, meets(probe), &probe.why));
    }
    let width = |at: usize| {
        lines
            .iter()
            .fold(0, |most, it| it.0[at].chars().count().max(most))
    };
    let of_meets = lines.iter().fold(0, |most, it| it.1.len().max(most));
    let mut text = String::new();
    for (numbers, meets, why) in &lines {
        for (at, cell) in numbers.iter().enumerate() {
            text.push_str(&format!("{cell:>width$}  ", width = width(at)));
        }
        text.push_str(format!("{meets:<of_meets$}  {why}").trim_end());
        text.push('\n');
    }
    text
}

fn cell(latency: LatencyUs) -> String {
    match latency {
        LatencyUs::Known(us) => latency_text(us as f64),
        LatencyUs::BeyondTimeout => ">timeout".to_owned(),
        LatencyUs::None => "-".to_owned(),
    }
}

fn meets(probe: &ProbeRow) -> &'static str {
    match (probe.valid, probe.meets) {
        (false, _) => "invalid",
        (true, true) => "yes",
        (true, false) => "no",
    }
}
