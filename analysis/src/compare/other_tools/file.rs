//! Parses one file with the reader of its tool.

use super::error::{ParseError, Reason};
use super::line::lines;
use super::operation::RateWeight;
use super::run::{ParsedFile, ToolRun};
use super::warning::{Gap, Warning};
use super::{summary, unsupported, ycsb};

/// Returns the runs in a file. There is at least one, and all are trials of one workload.
pub(super) fn parse(text: &str) -> Result<ParsedFile, ParseError> {
    let unsupported = unsupported::find(text);
    // Both readers see the whole file, so that a mix of tools is noticed.
    let mut content = ycsb::parse(lines(text))?;
    let summaries = summary::parse(lines(text))?;
    content.runs.extend(summaries.runs);
    content.warnings.extend(summaries.warnings);
    content.runs.sort_by_key(|run| run.line);

    let has_results = |run: &ToolRun| {
        run.operations
            .iter()
            .any(|op| !op.readings(RateWeight::RunLength).is_empty())
    };
    if !content.runs.iter().any(has_results) {
        let reason = match unsupported {
            Some(format) => Reason::Unsupported(format),
            None => Reason::UnknownFormat,
        };
        return Err(reason.into());
    }
    for run in &content.runs[1..] {
        run.check_same_workload(&content.runs[0])?;
    }
    if content.runs.len() > 1 {
        let count = content.runs.len();
        content.warnings.push(Warning::SeveralRuns(count));
    }
    if let Some(format) = unsupported {
        content.warnings.push(Warning::Unsupported(format));
    }
    let lacks_rate = |run: &ToolRun| run.warnings.contains(&Gap::Throughput.into());
    if !content.runs.iter().any(lacks_rate)
        && let Some(gap) = find_unfinished_run(text)
    {
        content.warnings.push(Warning::Gap(gap));
    }
    Ok(content)
}

/// Finds a run that begins, and states no rate before the next one begins or the file ends.
fn find_unfinished_run(text: &str) -> Option<Gap> {
    const STARTS: [&str; 3] = ["Starting test.", "[OVERALL], RunTime(ms)", "Summary:"];
    const RATES: [&str; 2] = ["Throughput(ops/sec)", "Requests/sec"];
    // The start marker and the line number of the run that has no rate yet.
    let mut pending: Option<(&str, u64)> = None;
    for line in lines(text) {
        if RATES.iter().any(|rate| line.text.contains(rate)) {
            pending = None;
        } else if let Some(start) = STARTS
            .into_iter()
            .find(|start| line.text.starts_with(start))
        {
            match pending {
                None => pending = Some((start, line.number)),
                Some((earlier, _)) if earlier == start => break,
                Some(_) => {}
            }
        }
    }
    pending.map(|(_, line)| Gap::Unfinished(line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_without_a_rate_is_found_wherever_it_is() {
        let whole =
            "Starting test.\n[OVERALL], RunTime(ms), 1\n[OVERALL], Throughput(ops/sec), 9\n";
        for (text, line) in [
            (format!("{whole}{whole}"), None),
            (format!("{whole}Starting test.\nException\n"), Some(4)),
            (format!("Starting test.\nException\n{whole}"), Some(1)),
            ("Summary:\nRequests/sec: 9\nSummary:\n".to_owned(), Some(3)),
        ] {
            assert_eq!(
                find_unfinished_run(&text),
                line.map(Gap::Unfinished),
                "{text}"
            );
        }
    }
}
