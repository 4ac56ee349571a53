//! Parses the lines of one summary into its printed values.

use crate::compare::other_tools::error::{ParseError, Reason};
use crate::compare::other_tools::line::{Line, number};
use crate::compare::other_tools::operation::PrintedLatency;

/// HTTP statuses from this one on are failures. It is an `f64` because [`number`] parses statuses
/// as such.
const FIRST_FAILED_STATUS: f64 = 400.0;

/// oha's error for the requests that it abandons when its time (`-z`) is over.
const DEADLINE_ERROR: &str = "aborted due to deadline";

const RATE_LABEL: &str = "Requests/sec:";

/// The values from one summary that a load tool has printed.
#[derive(Default)]
pub(super) struct ToolSummary {
    /// The name of the operation that the summary is about, or `all`.
    pub(super) name: &'static str,
    /// The line where the summary begins.
    pub(super) line: u64,
    /// The lines with results.
    pub(super) text: String,
    /// Whether the line `Summary:` was read.
    pub(super) has_heading: bool,
    /// Whether a line was read that only oha prints.
    pub(super) is_oha: bool,
    /// The number of operations that the title states.
    pub(super) title_count: Option<f64>,
    pub(super) total_time: Option<PrintedTotalTime>,
    pub(super) requests_per_s: Option<f64>,
    /// The fraction of oha's requests that got a response of any status.
    pub(super) success_rate: Option<f64>,
    pub(super) p50: Option<PrintedLatency>,
    pub(super) p99: Option<PrintedLatency>,
    /// `None` without a list of status codes.
    pub(super) responses: Option<Responses>,
    /// The number of requests without a response, except for those that were `abandoned`.
    pub(super) errors: f64,
    /// The number of requests that were in flight when oha's time was over.
    pub(super) abandoned: f64,
    section: SummarySection,
}

/// The duration of a whole run, still unparsed because its format identifies the tool.
pub(super) struct PrintedTotalTime {
    pub(super) text: String,
    pub(super) line: u64,
}

/// The numbers of HTTP responses.
#[derive(Clone, Copy, Default)]
pub(super) struct Responses {
    pub(super) succeeded: f64,
    pub(super) failed: f64,
}

/// The section of a summary, which gives its lines their meaning.
#[derive(Clone, Copy, Default, PartialEq)]
enum SummarySection {
    #[default]
    Numbers,
    /// The percentiles of some statuses only, which oha adds with `--stats-success-breakdown`.
    Breakdown,
    /// `[200] 35 responses`: an HTTP status, and the number of its responses.
    Responses,
    /// `[12] connection refused`: the number of errors, and their text.
    Errors,
}

/// Whether a line seems to hold a rate, a percentile or a count of responses.
pub(super) fn looks_like_result(line: &str) -> bool {
    let is_percentile = line.contains("% in ") && line.trim_end_matches('.').ends_with(" secs");
    let is_count = line.contains(']') && line.ends_with(" responses");
    line.contains(RATE_LABEL) || is_percentile || is_count
}

/// Parses a time with its unit, such as `0.0251 secs.`
pub(super) fn parse_time(text: &str) -> Option<PrintedLatency> {
    let (number, unit) = text.trim_end_matches('.').split_once(char::is_whitespace)?;
    PrintedLatency::parse(number, unit.trim())
}

impl ToolSummary {
    pub(super) fn new(name: &'static str, line: u64) -> ToolSummary {
        ToolSummary {
            name,
            line,
            ..ToolSummary::default()
        }
    }

    /// Whether the summary holds results. A title may come without any.
    pub(super) fn has_results(&self) -> bool {
        self.requests_per_s.is_some()
            || self.p99.is_some()
            || self.responses.is_some()
            || self.errors > 0.0
    }

    /// Reads a line. Returns whether it belongs to this summary.
    pub(super) fn read_line(&mut self, line: &Line<'_>) -> Result<bool, ParseError> {
        let is_recognised = if let Some((count, rest)) = bracketed(line.text) {
            self.read_count(count, rest, line)?
        } else if let Some((label, value)) = line.text.split_once(':') {
            self.read_labelled(label, value.trim(), line)?
        } else {
            self.read_percentile(line)?
        };
        if is_recognised {
            self.text.extend(line.text.split_whitespace());
        }
        Ok(is_recognised)
    }

    fn read_labelled(
        &mut self,
        label: &str,
        value: &str,
        line: &Line<'_>,
    ) -> Result<bool, ParseError> {
        match label {
            "Summary" => self.has_heading = true,
            "Total" if self.section == SummarySection::Numbers => {
                let total_time = PrintedTotalTime {
                    text: value.to_owned(),
                    line: line.number,
                };
                line.set(&mut self.total_time, total_time)?;
            }
            "Requests/sec" => line.set(&mut self.requests_per_s, line.value(value)?)?,
            "Total Read Ops" | "Total Write Ops" => self.title_count = Some(line.value(value)?),
            "Success rate" => {
                self.is_oha = true;
                self.success_rate = match value.strip_suffix('%') {
                    _ if value.starts_with("NaN") => None,
                    Some(percent) => Some(number(percent, line.number)? / 100.0),
                    // Early versions print a fraction.
                    None => Some(line.value(value)?),
                };
            }
            "Response time distribution" => self.is_oha = true,
            _ if label.starts_with("Response time distribution (") => {
                self.section = SummarySection::Breakdown;
            }
            "Status code distribution" => {
                line.set(&mut self.responses, Responses::default())?;
                self.section = SummarySection::Responses;
            }
            "Error distribution" => self.section = SummarySection::Errors,
            // These values are not compared. They only help to tell a different run from a copy of
            // the same output.
            "Slowest" | "Fastest" | "Average" => {}
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Reads a line such as `[200] 35 responses`, or `[12] connection refused`.
    fn read_count(
        &mut self,
        in_brackets: &str,
        rest: &str,
        line: &Line<'_>,
    ) -> Result<bool, ParseError> {
        let in_brackets = number(in_brackets, line.number)?;
        match (self.section, &mut self.responses) {
            (SummarySection::Responses, Some(responses)) => {
                let count = match rest.strip_suffix("responses") {
                    Some(count) => number(count, line.number)?,
                    None if line.has_line_break => return Ok(false),
                    None => return Err(line.truncation_error()),
                };
                if in_brackets < FIRST_FAILED_STATUS {
                    responses.succeeded += count;
                } else {
                    responses.failed += count;
                }
            }
            (SummarySection::Errors, _) if rest == DEADLINE_ERROR => self.abandoned += in_brackets,
            (SummarySection::Errors, _)
                if !line.has_line_break && DEADLINE_ERROR.starts_with(rest) =>
            {
                return Err(line.truncation_error());
            }
            (SummarySection::Errors, _) => self.errors += in_brackets,
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Reads a line such as `99% in 0.0251 secs`.
    fn read_percentile(&mut self, line: &Line<'_>) -> Result<bool, ParseError> {
        let Some((percent, rest)) = line.text.split_once('%') else {
            return Ok(false);
        };
        // Some versions of hey print the percent sign twice.
        let rest = rest.trim_start_matches('%').trim_start();
        let (Ok(percent), Some(latency)) =
            (percent.trim().parse::<f64>(), rest.strip_prefix("in "))
        else {
            return Ok(false);
        };
        let latency = latency.trim();
        // oha prints NaN if there was no response.
        if self.section == SummarySection::Breakdown || (self.is_oha && latency.starts_with("NaN"))
        {
            return Ok(true);
        }
        let slot = match percent {
            50.0 => &mut self.p50,
            99.0 => &mut self.p99,
            _ => return Ok(true),
        };
        let unreadable = || Reason::InvalidLatency(latency.to_owned()).at(line.number);
        line.set(slot, parse_time(latency).ok_or_else(unreadable)?)?;
        Ok(true)
    }
}

/// Splits a line that begins with a whole number in brackets. Lines of a log, such as
/// `[INFO] done`, have none.
fn bracketed(line: &str) -> Option<(&str, &str)> {
    let (inside, rest) = line.strip_prefix('[')?.split_once(']')?;
    let is_count = |c: char| c.is_ascii_digit() || c == ',';
    if inside.is_empty() || !inside.chars().all(is_count) {
        return None;
    }
    Some((inside, rest.trim()))
}
