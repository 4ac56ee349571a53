//! The answer of a search as text, as a table and as rows.

use std::fmt;

use telegraft_formats::results::slo::latency_text;
use telegraft_formats::results::{LatencyUs, ProbeRow, SCHEMA_VERSION};

use super::{FoundMax, Limit, MAX_PROBES, Probe};

/// The advice for a search that the generator limited.
const MORE_GENERATOR: &str = "Leave it more of the machine: take fewer --replicas, or a cluster on \
                              other machines (--target)";

/// Formats the answer in one or two lines.
impl fmt::Display for FoundMax {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate = self.max_rate;
        match self.limited_by {
            Limit::Slo => write!(f, "{rate} operations a second meet the SLO")?,
            Limit::Generator if rate == 0.0 => write!(
                f,
                "no rate could be judged: at each the generator could not keep up, or nothing was \
                 due. {MORE_GENERATOR}, or take a longer --duration"
            )?,
            Limit::Generator => write!(
                f,
                "at least {rate} operations a second meet the SLO: above it the generator could \
                 not keep up. {MORE_GENERATOR}"
            )?,
            Limit::Connections => write!(
                f,
                "at least {rate} operations a second meet the SLO: above it the generator had too few connections"
            )?,
            Limit::MaxRate => write!(
                f,
                "at least {rate} operations a second meet the SLO: the search stops at --max-rate"
            )?,
            Limit::MinRate => write!(f, "no rate meets the SLO")?,
            Limit::Probes => write!(
                f,
                "at least {rate} operations a second meet the SLO: {MAX_PROBES} probes did not find the limit"
            )?,
        }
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
pub fn table(probes: &[Probe]) -> String {
    let mut probes: Vec<&Probe> = probes.iter().collect();
    probes.sort_by(|a, b| a.rate.total_cmp(&b.rate));
    let head = ["rate/s", "achieved/s", "p50", "p99", "p99.9", "meets", ""];
    let mut lines = vec![head.map(str::to_owned)];
    lines.extend(probes.into_iter().map(|probe| {
        [
            probe.rate.to_string(),
            format!("{:.1}", probe.achieved_per_s),
            cell(probe.p50_us),
            cell(probe.p99_us),
            cell(probe.p999_us),
            meets(probe).to_owned(),
            probe.why.clone(),
        ]
    }));
    let mut widths = [0; 7];
    for line in &lines {
        for (width, cell) in widths.iter_mut().zip(line) {
            *width = cell.chars().count().max(*width);
        }
    }
    let mut text = String::new();
    for [numbers @ .., meets, why] in &lines {
        for (cell, width) in numbers.iter().zip(widths) {
            text.push_str(&format!("{cell:>width$}  "));
        }
        let width = widths[numbers.len()];
        text.push_str(format!("{meets:<width$}  {why}").trim_end());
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

fn meets(probe: &Probe) -> &'static str {
    match (probe.valid, probe.meets) {
        (false, _) => "invalid",
        (true, true) => "yes",
        (true, false) => "no",
    }
}

impl Probe {
    /// Returns its row as the `nth` probe, from 1.
    pub fn row(&self, nth: usize) -> ProbeRow {
        ProbeRow {
            schema_version: SCHEMA_VERSION,
            nth,
            rate_per_s: self.rate,
            achieved_per_s: self.achieved_per_s,
            p50_us: self.p50_us,
            p99_us: self.p99_us,
            p999_us: self.p999_us,
            meets: self.meets,
            valid: self.valid,
            why: self.why.clone(),
        }
    }
}
