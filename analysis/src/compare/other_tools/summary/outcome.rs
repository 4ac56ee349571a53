//! Derives the throughput and the failure ratio from a summary's printed values.

use super::printed::{PrintedTotalTime, Responses, ToolSummary, parse_time};
use crate::compare::other_tools::error::{ParseError, Reason};
use crate::compare::other_tools::operation::{Operation, PrintedLatency, failure_ratio};
use crate::compare::other_tools::run::ToolRun;
use crate::compare::other_tools::tool::Tool;
use crate::compare::other_tools::warning::{Gap, Warning, counts_agree};
use crate::input::op::ALL;

/// hey keeps the statuses and latencies of this many responses (`maxRes` in its `report.go`).
const HEY_MAX_RESPONSES: f64 = 1_000_000.0;

/// oha rounds its success rate to this step.
const SUCCESS_RATE_STEP: f64 = 1e-4;

const US_PER_S: f64 = 1e6;

struct ToolOutcome {
    ok_per_s: Option<f64>,
    /// The fraction that failed.
    failure_ratio: f64,
    warning: Option<Warning>,
}

/// Returns a run with the summary's operation.
pub(super) fn to_run(summary: ToolSummary) -> Result<ToolRun, ParseError> {
    let (tool, total_time) = tool_and_time(&summary)?;
    let outcome = match (tool, summary.responses) {
        (Tool::EtcdBenchmark, _) => etcd_outcome(&summary, total_time),
        (_, Some(responses)) => http_outcome(&summary, tool, total_time, responses)?,
        (_, None) => return Err(Reason::NoStatusCodes(tool).at(summary.line)),
    };
    let name = summary.name.to_owned();
    let mut warnings: Vec<Warning> = outcome.warning.into_iter().collect();
    if outcome.ok_per_s.is_none() {
        warnings.push(Gap::Throughput.into());
    }
    if summary.p99.is_none() {
        let hint = match tool {
            Tool::Hey => " (hey needs 100 responses for it)",
            _ => "",
        };
        let op = name.clone();
        warnings.push(Gap::P99 { op, hint }.into());
    }
    Ok(ToolRun {
        tool,
        line: summary.line,
        text: summary.text,
        operations: vec![Operation {
            name,
            is_total: summary.name == ALL.as_str(),
            ok_per_s: outcome.ok_per_s,
            seconds: total_time.map(|total_time| total_time.us / US_PER_S),
            failure_ratio: outcome.failure_ratio,
            mix_count: summary.title_count.unwrap_or(0.0),
            has_timed_failures: summary
                .responses
                .is_some_and(|responses| responses.failed > 0.0),
            p50: summary.p50,
            p99: summary.p99,
        }],
        warnings,
    })
}

/// Returns the tool and the time of the whole run.
///
/// `benchmark` ends that time with a full stop, omits it if every operation failed, and prints no
/// status codes. Only oha uses other units than `secs`.
fn tool_and_time(summary: &ToolSummary) -> Result<(Tool, Option<PrintedLatency>), ParseError> {
    let total_time = summary.total_time.as_ref();
    let tool = if summary.is_oha {
        Tool::Oha
    } else if summary.responses.is_some()
        || total_time.is_some_and(|total| !total.text.ends_with('.'))
    {
        Tool::Hey
    } else {
        Tool::EtcdBenchmark
    };
    let Some(PrintedTotalTime { text, line }) = total_time else {
        return Ok((tool, None));
    };
    match parse_time(text) {
        Some(time) if tool == Tool::Oha || text.contains("secs") => Ok((tool, Some(time))),
        _ => Err(Reason::UnknownTotal(text.clone()).at(*line)),
    }
}

/// Derives the outcome of etcd's `benchmark`. Its printed rate counts only successful operations.
/// If there are none, it prints only the errors.
fn etcd_outcome(summary: &ToolSummary, total_time: Option<PrintedLatency>) -> ToolOutcome {
    let all_failed = !summary.has_heading && summary.errors > 0.0;
    let ok_per_s = match summary.requests_per_s {
        None if all_failed => Some(0.0),
        printed => printed,
    };
    let succeeded =
        ok_per_s.unwrap_or(0.0) * total_time.map_or(0.0, |total_time| total_time.us / US_PER_S);
    let listed = (succeeded + summary.errors).round();
    let stated = summary.title_count;
    ToolOutcome {
        ok_per_s,
        failure_ratio: failure_ratio(summary.errors, succeeded),
        warning: stated.and_then(|stated| Warning::for_counts(stated, listed)),
    }
}

/// Derives the outcome of hey or oha. Their printed rate counts responses of every status, and
/// errors. Versions of hey before December 2017 leave the errors out.
fn http_outcome(
    summary: &ToolSummary,
    tool: Tool,
    total_time: Option<PrintedLatency>,
    responses: Responses,
) -> Result<ToolOutcome, ParseError> {
    let listed = responses.succeeded + responses.failed;
    let without_response = summary.errors + summary.abandoned;
    check_success_rate(summary, listed)?;
    let (Some(rate), Some(total_time)) = (summary.requests_per_s, total_time) else {
        let ok_per_s = match total_time {
            Some(time) if time.us > 0.0 => Some(responses.succeeded / (time.us / US_PER_S)),
            _ => None,
        };
        return Ok(ToolOutcome {
            ok_per_s,
            failure_ratio: failure_ratio(responses.failed + summary.errors, responses.succeeded),
            warning: None,
        });
    };
    let stated = rate * total_time.us / US_PER_S;
    // The rounding of the printed time changes `stated` by at most this many requests.
    let rounding_error = 1.0 + rate * total_time.step_us / US_PER_S;
    let is_capped = tool == Tool::Hey && (listed - HEY_MAX_RESPONSES).abs() < 0.5;
    let with_response = if is_capped && stated - without_response > listed + rounding_error {
        stated - without_response
    } else {
        listed
    };
    let with_errors = with_response + without_response;
    // For hey, take the count that is closer to the stated one, because old versions omit errors.
    let requests = if tool == Tool::Hey && stated - with_response < with_errors - stated {
        with_response
    } else {
        with_errors
    };
    if !counts_agree(stated, requests) && (stated - requests).abs() > rounding_error {
        let listed = listed + without_response;
        return Err(Reason::CountMismatch { stated, listed }.at(summary.line));
    }
    let succeeded = with_response * (1.0 - failure_ratio(responses.failed, responses.succeeded));
    Ok(ToolOutcome {
        ok_per_s: Some(rate * succeeded / requests.max(1.0)),
        failure_ratio: failure_ratio(with_response - succeeded + summary.errors, succeeded),
        warning: if tool == Tool::Hey && with_response > HEY_MAX_RESPONSES {
            Some(Warning::FirstMillion(with_response))
        } else {
            None
        },
    })
}

/// Checks that the listed errors explain oha's success rate.
fn check_success_rate(summary: &ToolSummary, responses: f64) -> Result<(), ParseError> {
    let Some(stated) = summary.success_rate else {
        return Ok(());
    };
    let explains =
        |errors| (1.0 - failure_ratio(errors, responses) - stated).abs() <= SUCCESS_RATE_STEP;
    // Early versions count abandoned requests as errors.
    if explains(summary.errors) || explains(summary.errors + summary.abandoned) {
        Ok(())
    } else {
        Err(Reason::SuccessRateMismatch.at(summary.line))
    }
}
