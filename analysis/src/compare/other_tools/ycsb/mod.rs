//! Reads the text output of YCSB: lines such as `[READ], 99thPercentileLatency(us), 812`.
//!
//! Each start of the client prints one phase: a load of the records, or a run of the workload.

mod phase;
mod section;

use phase::YcsbPhase;

use super::error::ParseError;
use super::line::Line;
use super::run::{MAX_RUNS, ParsedFile, check_limit};
use super::warning::{Gap, Warning};

/// Substrings that mark the lines of YCSB's output whose values are compared.
const RESULT_MARKERS: [&str; 3] = ["Throughput(ops/sec)", "PercentileLatency(", "Return="];

/// Returns the runs; there are none if YCSB did not write the text.
pub(super) fn parse<'a>(lines: impl Iterator<Item = Line<'a>>) -> Result<ParsedFile, ParseError> {
    let mut phases: Vec<YcsbPhase<'_>> = Vec::new();
    let mut first_stray_line = None;
    for line in lines {
        let Some((section, name, value)) = fields(line.text) else {
            if RESULT_MARKERS
                .iter()
                .any(|marker| line.text.contains(marker))
            {
                first_stray_line.get_or_insert(line.number);
            }
            continue;
        };
        if phases
            .last()
            .is_none_or(|phase| phase.ends_before(section, name))
        {
            check_limit(phases.len(), MAX_RUNS, "runs", line.number)?;
            phases.push(YcsbPhase::new(line.number));
        }
        let phase = phases.last_mut().expect("one was just begun");
        phase.read_line(section, name, value, &line)?;
    }
    phases.retain(YcsbPhase::has_results);
    let mut content = trials(phases);
    if let Some(line) = first_stray_line {
        content.warnings.push(Gap::StrayResult(line).into());
    }
    Ok(content)
}

/// Turns each run phase into a trial, together with its load phase if every run has one. If there
/// are no run phases, the load phases are the trials.
fn trials(phases: Vec<YcsbPhase<'_>>) -> ParsedFile {
    let (loads, runs): (Vec<_>, Vec<_>) = phases.into_iter().partition(YcsbPhase::only_inserts);
    let mut content = ParsedFile::default();
    if loads.len() == runs.len() {
        for (load, run) in loads.iter().zip(&runs) {
            let mut trial = load.to_run("load ");
            trial.append(run.to_run(""));
            content.runs.push(trial);
        }
        return content;
    }
    if !loads.is_empty() && !runs.is_empty() {
        content.warnings.push(Warning::LoadsLeftOut);
    }
    let phases = if runs.is_empty() { loads } else { runs };
    content.runs = phases.iter().map(|phase| phase.to_run("")).collect();
    content
}

/// Splits a line into section, name and value.
fn fields(line: &str) -> Option<(&str, &str, &str)> {
    let (section, rest) = line.strip_prefix('[')?.split_once("],")?;
    let (name, value) = rest.split_once(',')?;
    Some((section.trim(), name.trim(), value.trim()))
}
