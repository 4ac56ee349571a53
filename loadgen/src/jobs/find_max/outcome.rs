//! The outcome of a search, as text and as JSON.

use std::path::PathBuf;

use serde::Serialize;
use telegraft_formats::results::searches::{FewSamples, few_samples};
use telegraft_formats::results::{ProbeRow, ResultDir, RunRow};
use telegraft_formats::suite::{Suite, goals, inline_workloads};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Workload, counted};

use super::report::table;
use super::{FoundMax, Limit};

/// The outcome of a search. The rows of all probes are in the result directory.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct SearchResult {
    /// The result directory.
    pub directory: PathBuf,
    /// A description of the search for the user.
    pub title: String,
    /// The workload's name.
    pub workload: String,
    /// The system that was measured. The generator's host does not send it, because a user's program
    /// cannot be deserialized.
    #[serde(skip)]
    pub system: System,
    /// The number of replicas; 0 for the null system.
    pub replicas: usize,
    /// The highest rate; `None` if the search ended early.
    pub found: Option<FoundMax>,
    /// All probes, in order.
    pub probes: Vec<ProbeRow>,
    /// Whether the audit of the last probe found an acknowledged message lost, altered or
    /// duplicated, or replicas that differ: exit code 3.
    pub violated: bool,
    /// The number of probes that could not be audited. They count as misses: exit code 1.
    pub not_audited: usize,
    /// Whether the search was interrupted: exit code 105, or 1 after a lost host or a full disk.
    pub interrupted: bool,
    /// Names the host whose loss has interrupted the search: exit code 1.
    pub lost_host: Option<String>,
    /// Warnings and notes for the terminal.
    pub notes: Vec<String>,
}

impl SearchResult {
    /// Returns the result and a table of all probes.
    pub fn text(&self) -> String {
        let mut result = match &self.found {
            Some(found) => found.to_string(),
            None => "the search stopped before it found a rate".to_owned(),
        };
        if let Some(few) = self.few_samples() {
            result += &format!(
                "\n⚠ too few samples: the probe at this rate had {few}. Use a longer --duration"
            );
        }
        let table = if self.probes.is_empty() {
            String::new()
        } else {
            format!("\n{}", self.table())
        };
        format!("{}\n{result}\n{table}", self.title)
    }

    /// Whether a probe has filled the disk, which has interrupted the search: exit code 1. The result
    /// directory records that.
    pub fn has_full_disk(&self) -> bool {
        self.interrupted && self.runs().iter().any(RunRow::has_full_disk)
    }

    /// Returns the rows of the probes' runs; none if the result directory cannot be read.
    fn runs(&self) -> Vec<RunRow> {
        match ResultDir::open(&self.directory).and_then(|results| results.read_runs()) {
            Ok(run_table) => run_table.rows.into_iter().map(|(_, run)| run).collect(),
            Err(_) => Vec::new(),
        }
    }

    /// Returns the probes' workload with its SLO; none if the result directory cannot be read.
    fn workloads(&self) -> Vec<Workload> {
        inline_workloads(&self.directory.join("suite.toml").to_string_lossy()).unwrap_or_default()
    }

    fn few_samples(&self) -> Option<FewSamples> {
        let highest_per_s = self.found.as_ref()?.max_rate;
        let runs = self.runs();
        let rows: Vec<&RunRow> = runs.iter().collect();
        few_samples(highest_per_s, &self.probes, &self.workloads(), &rows)
    }

    /// Returns the table of the probes. Percentiles other than p50, p99 and p99.9 come from the
    /// result directory, and are left out if it cannot be read.
    fn table(&self) -> String {
        table(&self.probes, &self.workloads(), &self.runs())
    }

    /// Returns the result and all probes as a JSON object in one line.
    pub fn json(&self) -> String {
        let found = self.found.as_ref();
        let result = JsonOutcome {
            workload: &self.workload,
            system: self.system,
            replicas: self.replicas,
            max_rate_per_s: found.map(|found| found.max_rate),
            limited_by: found.map(|found| found.limited_by),
            estimates_per_s: found.map_or(&[], |found| &found.estimates),
            spread: found.map(|found| found.spread),
            unstable: found.map(|found| found.unstable),
            too_few_samples: found.map(|_| self.few_samples().is_some()),
            interrupted: self.interrupted,
            violated: self.violated,
            directory: &self.directory.to_string_lossy(),
            probes: &self.probes,
        };
        serde_json::to_string(&result).expect("names and numbers have a JSON form")
    }
}

/// The JSON object that `--format json` prints.
#[derive(Serialize)]
struct JsonOutcome<'a> {
    workload: &'a str,
    system: System,
    replicas: usize,
    max_rate_per_s: Option<f64>,
    limited_by: Option<Limit>,
    estimates_per_s: &'a [f64],
    spread: Option<f64>,
    unstable: Option<bool>,
    too_few_samples: Option<bool>,
    interrupted: bool,
    violated: bool,
    directory: &'a str,
    probes: &'a [ProbeRow],
}

/// Describes the search in a few lines.
pub(super) fn title(suite: &Suite, system: System, replicas: usize) -> String {
    let workload = &suite.workloads[0];
    let cluster_size = match replicas {
        0 => String::new(),
        count => format!(", {}", counted(count, "replica")),
    };
    let mut title = format!("{} on {system}{cluster_size}", workload.name);
    if let Some(cpus) = suite.sweep.extra_settings().cpus() {
        title.push_str(&format!(", cpus {cpus}"));
    }
    if let Some(polling) = &workload.polling {
        let polls = polling.rate(&workload.population);
        title.push_str(&format!(", with {polls} polls/s in addition to each rate"));
    }
    for (operation, slo) in &workload.slo {
        title.push_str(&format!("\nSLO of {operation}: {}", goals(slo).join(", ")));
    }
    title
}
