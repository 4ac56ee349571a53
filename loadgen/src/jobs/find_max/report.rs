//! The answer of a search as text, as a table and as rows.

use std::fmt;

use telegraft_formats::results::slo::latency_text;
use telegraft_formats::results::{LatencyUs, ProbeRow};

use super::{FoundMax, Limit, MAX_PROBES};

/// The advice for a search that the generator limited.
const MORE_GENERATOR: &str = "Leave it more of the machine: take fewer --replicas, or a cluster on \
                              other machines (--target)";

/// Formats the answer in one or two lines.
impl fmt::Display for FoundMax {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let met = format!("{} operations a second meet the SLO", self.max_rate);
        f.write_str(&match self.limited_by {
            Limit::Slo => met,
            Limit::Generator if self.max_rate == 0.0 => format!(
                "no rate could be judged: at each the generator could not keep up, or nothing was \
                 due. {MORE_GENERATOR}, or take a longer --duration"
            ),
            Limit::Generator => format!(
                "at least {met}: above it the generator could not keep up. {MORE_GENERATOR}"
            ),
            Limit::Connections => {
                format!("at least {met}: above it the generator had too few connections")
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
    let mut probes: Vec<&ProbeRow> = probes.iter().collect();
    probes.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
    let head = ["rate/s", "achieved/s", "p50", "p99", "p99.9", "meets", ""];
    let mut lines = vec![head.map(str::to_owned)];
    lines.extend(probes.into_iter().map(|probe| {
        [
            probe.rate_per_s.to_string(),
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

fn meets(probe: &ProbeRow) -> &'static str {
    match (probe.valid, probe.meets) {
        (false, _) => "invalid",
        (true, true) => "yes",
        (true, false) => "no",
    }
}
