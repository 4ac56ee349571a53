//! Writes a summary for a terminal.

use telegraft_loadgen::results::LatencyUs;
use telegraft_loadgen::suite::System;

use super::Summary;
use super::rows::{Audit, Row, percent};
use crate::number::Number;
use crate::report::cells::{ms, rounded};
use crate::report::table::{BEYOND_TIMEOUT, MARK, UNKNOWN};
use crate::report::text::one_line;
use crate::stats::{Estimate, Interval};

/// The maximum number of columns.
const WIDTH: usize = 80;

/// The maximum number of lines.
const LINES: usize = 25;

/// The maximum number of warnings; the others are counted.
const WARNINGS: usize = 2;

/// The maximum width of a workload's name.
const NAME: usize = 16;

/// The usual width of the column with the rates. Wider rates take their room from the names.
const RATE: usize = 18;

/// The usual width of the column with the questions.
const QUESTION: usize = 10;

/// An interval is written with ± only if one of its sides is at most so many times as long as the other.
const SYMMETRIC: f64 = 1.25;

impl Summary {
    /// Returns the summary as text with at most 25 lines and 80 columns, without colours. If there is
    /// not enough room, the last workloads are left out, and a line says so.
    ///
    /// `end` has the last lines, for example the path of the report's page.
    pub fn terminal(&self, end: &str) -> String {
        let mut head = wrap(&self.verdict, "");
        let warnings = self.warnings.iter().take(WARNINGS);
        head.extend(warnings.flat_map(|text| wrap(text, "  ")));
        let more = self.warnings.len().saturating_sub(WARNINGS);
        if more > 0 {
            head.push(format!("{MARK} Further warnings: {more}"));
        }
        let mut answers: Vec<String> = Vec::new();
        let questions = self
            .answers
            .iter()
            .map(|it| it.question.to_string().len() + 1);
        let width = questions.fold(QUESTION, usize::max);
        for answer in &self.answers {
            let text = format!("{:width$}{}", answer.question.to_string(), answer.text);
            answers.extend(wrap(&text, &" ".repeat(width)));
        }
        let mut notes = Vec::new();
        if !self.notes.is_empty() {
            notes = wrap(&self.notes.join(" "), "");
        }
        notes.extend(end.lines().map(str::to_owned));
        let others = [&head, &answers, &notes];
        let others: usize = others.iter().map(|part| part.len() + 1).sum();
        let table = self.lines(LINES.saturating_sub(others));
        let parts = [head, table, answers, notes];
        let parts = parts.iter().filter(|part| !part.is_empty());
        let parts: Vec<String> = parts.map(|part| part.join("\n")).collect();
        parts.join("\n\n") + "\n"
    }

    /// Returns the table, with at most `room` lines.
    fn lines(&self, room: usize) -> Vec<String> {
        let all = self.rows.len();
        if all < room || all == 0 {
            return table(&self.rows);
        }
        // The head and the last line take one line each. Only the first workload is cut in the middle.
        let most = room.saturating_sub(2);
        let ends_workload = |at: &usize| self.rows[at - 1].workload != self.rows[*at].workload;
        let shown = (1..=most).rfind(ends_workload).unwrap_or(most);
        let mut lines = table(&self.rows[..shown]);
        let left_out = all - shown;
        lines.push(format!(
            "{left_out} of {all} rows are left out here. The report has all of them."
        ));
        lines
    }
}

/// Returns the head and a line for each row.
fn table(rows: &[Row]) -> Vec<String> {
    if rows.is_empty() {
        return Vec::new();
    }
    let rates = rows.iter().map(|row| rate(row).chars().count());
    let rate_width = rates.fold(RATE, usize::max);
    let name_width = (NAME + RATE)
        .saturating_sub(rate_width)
        .max("workload".len());
    let others = |row: &Row| row.system != System::Telegraft.to_string();
    let name = |row: &Row| short(&row.workload, name_width);
    let widest = rows.iter().map(|row| name(row).chars().count()).max();
    let width = widest.unwrap_or(0).max("workload".len());
    // Systems of the same size need no number.
    let same_size = rows.iter().all(|row| row.replicas == rows[0].replicas);
    let by_system = rows.iter().any(others);
    let (who, room) = if by_system {
        ("system", 9)
    } else {
        ("replicas", 8)
    };
    let head = format!(
        "{:width$}  {who:room$}  {:>rate_width$}  {:>7}  {:>6}  {:>6}  audit",
        "workload", "operations/s", "ceiling", "p50 ms", "p99 ms"
    );
    let mut lines = vec![head.trim_end().to_owned()];
    let mut before = None;
    for row in rows {
        let workload = if before == Some(&row.workload) {
            String::new()
        } else {
            name(row)
        };
        before = Some(&row.workload);
        let who = match (row.replicas, others(row)) {
            (0, _) => short(&row.system, room),
            (_, _) if by_system && same_size => short(&row.system, room),
            (n, false) => n.to_string(),
            (n, true) => short(&format!("{} ×{n}", row.system), room),
        };
        let share = row.of_ceiling;
        let share = share.map_or(UNKNOWN.to_owned(), |share| format!("{} %", percent(share)));
        let audit = match row.audit {
            Audit::Ok | Audit::Skipped => row.audit.to_string(),
            Audit::Failed | Audit::Partly { .. } => format!("{MARK} {}", row.audit),
        };
        lines.push(format!(
            "{workload:width$}  {who:room$}  {:>rate_width$}  {share:>7}  {:>6}  {:>6}  {audit}",
            rate(row),
            latency(row.p50),
            latency(row.p99),
        ));
    }
    lines
}

fn rate(row: &Row) -> String {
    row.ops_per_s.map_or(UNKNOWN.to_owned(), with_interval)
}

/// For example `18,800 ± 2,200`, or `37,000 (7,000–197,000)` if the interval is far from symmetric.
fn with_interval(estimate: Estimate) -> String {
    let value = rounded(estimate);
    let Some(Interval { low, high }) = estimate.interval.filter(|it| it.low < it.high) else {
        return value.to_string();
    };
    let like_value = |other| Number {
        value: other,
        ..value
    };
    let (below, above) = (estimate.value - low, high - estimate.value);
    if below.max(above) <= SYMMETRIC * below.min(above) {
        format!("{value} ± {}", like_value(below.max(above)))
    } else {
        format!("{value} ({}–{})", like_value(low), like_value(high))
    }
}

/// Returns milliseconds with at most two decimals.
fn latency(latency: LatencyUs) -> String {
    match latency {
        LatencyUs::Known(us) => {
            let number = Number::sig3(ms(us));
            let decimals = number.decimals.clamp(0, 2);
            Number { decimals, ..number }.to_string()
        }
        LatencyUs::BeyondTimeout => BEYOND_TIMEOUT.to_owned(),
        LatencyUs::None => UNKNOWN.to_owned(),
    }
}

/// Returns a text that is cut if it is too long.
fn short(text: &str, width: usize) -> String {
    let text = one_line(text);
    if text.chars().count() <= width {
        return text;
    }
    let kept: String = text.chars().take(width - 1).collect();
    kept + "…"
}

/// Breaks a text into lines, which all but the first start with `indent`.
fn wrap(text: &str, indent: &str) -> Vec<String> {
    // A unit stays on the line of its number.
    let text = one_line(text)
        .replace(" %", "\u{a0}%")
        .replace(" ms", "\u{a0}ms");
    let options = textwrap::Options::new(WIDTH).subsequent_indent(indent);
    let lines = textwrap::wrap(&text, options).into_iter();
    lines.map(|line| line.replace('\u{a0}', " ")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::summary::{Answer, Question};

    fn estimate(value: f64, low: f64, high: f64) -> Estimate {
        Estimate {
            value,
            interval: Some(Interval { low, high }),
            trials: 3,
        }
    }

    /// A summary of so many workloads, each with three rows.
    fn summary(workloads: usize, rate: Estimate) -> Summary {
        let row = |nth: usize| Row {
            workload: format!("a-workload-with-a-long-name-{}", nth / 3),
            system: System::Telegraft.to_string(),
            replicas: 1 + nth % 3 * 2,
            open_loop: false,
            ops_per_s: Some(rate),
            of_ceiling: None,
            p50: LatencyUs::Known(1_000),
            p99: LatencyUs::Known(2_000),
            trials: 3,
            audit: Audit::Ok,
        };
        Summary {
            consistent: Some(true),
            verdict: "Consistent.".to_owned(),
            warnings: Vec::new(),
            rows: (0..3 * workloads).map(row).collect(),
            answers: vec![Answer {
                question: Question::Conditions,
                text: "A single client waits.".to_owned(),
            }],
            notes: Vec::new(),
        }
    }

    #[test]
    fn only_a_nearly_symmetric_interval_is_written_with_plus_minus() {
        let even = estimate(18_800.0, 16_700.0, 21_000.0);
        assert_eq!(with_interval(even), "18,800 ± 2,200");
        let skewed = estimate(37_000.0, 7_000.0, 197_000.0);
        assert_eq!(with_interval(skewed), "37,000 (7,000–197,000)");
        let text = summary(1, skewed).terminal("");
        assert!(text.lines().all(|it| it.chars().count() <= WIDTH), "{text}");
    }

    #[test]
    fn the_terminal_says_how_many_rows_it_leaves_out() {
        let rate = estimate(100.0, 90.0, 110.0);
        let text = summary(10, rate).terminal("Report: report.html");
        assert!(text.contains("15 of 30 rows are left out"), "{text}");
        assert!(text.lines().count() <= LINES, "{text}");
        assert!(text.contains("Conditions A single client"), "{text}");
        assert!(!summary(5, rate).terminal("").contains("left out"));
    }
}
