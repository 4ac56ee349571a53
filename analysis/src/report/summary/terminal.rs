//! Writes a summary for a terminal.

use telegraft_formats::results::LatencyUs;
use telegraft_formats::systems::System;

use super::notes::{CEILING, is_caveat};
use super::rows::{Row, percent};
use super::{Answer, Question, Summary};
use crate::number::{Number, sig3};
use crate::report::audit::Audit;
use crate::report::cells::{latency, rounded};
use crate::report::table::{MARK, UNKNOWN};
use crate::report::text::{WIDTH, first_sentence, shortened, wrap};
use crate::stats::{Estimate, Interval};

/// The maximum number of lines.
const LINES: usize = 25;

/// The maximum number of warnings; the others are counted.
const WARNINGS: usize = 2;

/// The maximum width of a name from the user.
const NAME: usize = 16;

/// A table with up to so many rows is shown whole, even if answers must go. A longer one gets as much room.
const ROWS: usize = 12;

/// The answers that mostly repeat the table. If room is short, they go first, the last of them before the others.
const REPEATING: [Question; 3] = [Question::Latency, Question::Workload, Question::Speed];

/// The lines that a cut table needs for its head, one curve and its last line. It always gets them.
const CUT_TABLE: usize = 5;

/// The usual width of the column with the questions.
const QUESTION: usize = 10;

/// An interval is written with ± only if one of its sides is at most so many times as long as the other.
const SYMMETRIC: f64 = 1.25;

impl Summary {
    /// Returns the summary as text with at most 25 lines and 80 columns, without colours. If there is
    /// not enough room, most answers are left out, and then rows and notes. A line says how many rows.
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
        let end: Vec<String> = end.lines().map(str::to_owned).collect();
        // The table has an empty line before it, and one after its notes.
        let free = LINES.saturating_sub(head.len() + end.len() + 2);
        let mut notes = self.notes.clone();
        let table_height = 1 + self.rows.len().min(ROWS);
        let caveats = Vec::from_iter(notes.iter().filter(|it| is_caveat(it)).cloned());
        let answers = self.answer_lines(
            free.saturating_sub(lines(&notes).len() + table_height),
            free.saturating_sub(lines(&caveats).len() + table_height.min(CUT_TABLE)),
        );
        let free = free.saturating_sub(answers.len());
        // The first notes explain the columns, so they stay longest. Caveats always stay.
        while lines(&notes).len() + table_height.min(CUT_TABLE) > free
            && let Some(last) = notes.iter().rposition(|note| !is_caveat(note))
        {
            notes.remove(last);
        }
        let room = free.saturating_sub(lines(&notes).len()).max(CUT_TABLE);
        let table = self.table_lines(room);
        if table.first().is_some_and(|head| !head.contains("ceiling")) {
            notes.retain(|note| note != CEILING);
        }
        let notes = lines(&notes);
        let parts = if table.len() < room {
            vec![head, [table, notes].concat(), answers, end]
        } else {
            vec![head, [table, notes].concat(), [answers, end].concat()]
        };
        let parts = parts.iter().filter(|part| !part.is_empty());
        let parts: Vec<String> = parts.map(|part| part.join("\n")).collect();
        parts.join("\n\n") + "\n"
    }

    /// Returns the indexes of the answers that are shown even if rows must go: the first, and those that the table lacks.
    fn needed(&self) -> Vec<usize> {
        let first = |question| self.answers.iter().position(|it| it.question == question);
        // A table with columns for settings shows the sweeps.
        let has_settings = self.rows.iter().any(|row| !row.settings.is_empty());
        let settings = first(Question::Sweep).filter(|_| !has_settings);
        // With that answer too, only the first rows fit, which are about speed.
        let latency = settings.and(first(Question::Latency));
        let needed = [Some(0), first(Question::Failover), settings, latency];
        needed.into_iter().flatten().collect()
    }

    /// Returns as many answers as fit into `room` lines. The needed ones may take up to `most` lines.
    fn answer_lines(&self, mut room: usize, mut most: usize) -> Vec<String> {
        let questions = self.answers.iter().map(|it| label(it.question).len() + 1);
        let width = questions.fold(QUESTION, usize::max);
        let wrapped = |question, text: &str| {
            let text = format!("{:width$}{text}", label(question));
            wrap(&text, &" ".repeat(width))
        };
        let needed = self.needed();
        let mut by_need: Vec<(usize, &Answer)> = self.answers.iter().enumerate().collect();
        by_need.sort_by_key(|(at, answer)| {
            let repeats = REPEATING.iter().position(|it| *it == answer.question);
            (!needed.contains(at)).then_some(repeats)
        });
        let short = |it: &Answer| wrapped(it.question, first_sentence(&it.text));
        // The first answer is shortened before another needed one is left out.
        let others = needed.iter().filter(|at| **at > 0);
        let reserved: usize = others.map(|at| short(&self.answers[*at]).len()).sum();
        let for_first = most.saturating_sub(reserved);
        let mut shown = vec![Vec::new(); self.answers.len()];
        for (at, answer) in by_need {
            let whole = wrapped(answer.question, &answer.text);
            let short = short(answer);
            if whole.len() <= if at == 0 { for_first } else { room } {
                shown[at] = whole;
            } else if needed.contains(&at) && short.len() <= most {
                shown[at] = short;
            }
            most = most.saturating_sub(shown[at].len());
            room = room.saturating_sub(shown[at].len());
        }
        shown.concat()
    }

    /// Returns the table, with at most `room` lines. It cuts a curve only if no whole one fits.
    fn table_lines(&self, room: usize) -> Vec<String> {
        let all = self.rows.len();
        if all < room || all == 0 {
            return table(&self.rows.iter().collect::<Vec<_>>());
        }
        // The head and the last line take one line each.
        let most = room.saturating_sub(2);
        let mut ranks: Vec<usize> = self.rows.iter().map(|row| row.rank).collect();
        ranks.sort_unstable();
        let too_high = ranks[most].max(ranks[0] + 1);
        let shown = self.rows.iter().filter(|row| row.rank < too_high);
        let shown: Vec<&Row> = shown.take(most).collect();
        let mut lines = table(&shown);
        lines.push(format!(
            "{} of {all} rows are left out here. The report has all of them.",
            all - shown.len()
        ));
        lines
    }
}

fn label(question: Question) -> String {
    match question {
        Question::Sweep => "Settings".to_owned(),
        question => question.to_string(),
    }
}

/// Returns notes as one paragraph.
fn lines(notes: &[String]) -> Vec<String> {
    let mut lines = wrap(&notes.join(" "), "");
    lines.retain(|line| !line.is_empty());
    lines
}

/// A column: its head, and then a cell for each row.
struct TextColumn {
    cells: Vec<String>,
    is_number: bool,
}

impl TextColumn {
    fn new(head: &str, is_number: bool, rows: &[&Row], cell: impl Fn(&Row) -> String) -> Self {
        let cells = std::iter::once(head.to_owned()).chain(rows.iter().map(|row| cell(row)));
        TextColumn {
            cells: cells.collect(),
            is_number,
        }
    }

    fn width(&self) -> usize {
        let widths = self.cells.iter().map(|cell| cell.chars().count());
        widths.max().unwrap_or(0)
    }

    fn padded(&self, line: usize) -> String {
        let (cell, width) = (&self.cells[line], self.width());
        if self.is_number {
            format!("{cell:>width$}")
        } else {
            format!("{cell:width$}")
        }
    }
}

/// Returns the head and a line for each row.
fn table(rows: &[&Row]) -> Vec<String> {
    if rows.is_empty() {
        return Vec::new();
    }
    let mut columns = names(rows);
    columns.extend(results(rows));
    let is_alarming = |row: &&Row| matches!(row.audit, Audit::Failed | Audit::Partly { .. });
    let audit = (!rows.iter().any(is_alarming)).then_some("audit");
    let width = |columns: &[TextColumn]| columns.iter().map(|it| it.width() + 2).sum::<usize>() - 2;
    // The verdict above the table covers the audits that passed.
    for head in audit.into_iter().chain(["ceiling", "p50 ms", "p99 ms"]) {
        if width(&columns) > WIDTH {
            columns.retain(|column| column.cells[0] != head);
        }
    }
    let line = |at: usize| {
        let cells: Vec<String> = columns.iter().map(|column| column.padded(at)).collect();
        cells.join("  ").trim_end().to_owned()
    };
    (0..=rows.len()).map(line).collect()
}

/// Returns the columns that say which configuration a row is.
fn names(rows: &[&Row]) -> Vec<TextColumn> {
    let mut workloads = TextColumn::new("workload", false, rows, |row| short(&row.workload));
    for (at, pair) in rows.windows(2).enumerate() {
        if pair[0].workload == pair[1].workload {
            workloads.cells[at + 2].clear();
        }
    }
    let mut columns = vec![workloads];
    let by_system = rows
        .iter()
        .any(|row| row.system != System::default().to_string());
    // Systems of the same size need no number.
    let same_size = rows.iter().all(|row| row.replicas == rows[0].replicas);
    let head = if by_system { "system" } else { "replicas" };
    columns.push(TextColumn::new(head, false, rows, |row| {
        match row.replicas {
            replicas if !by_system => replicas.to_string(),
            replicas if replicas == 0 || same_size => short(&row.system),
            replicas => format!("{} ×{replicas}", short(&row.system)),
        }
    }));
    for (at, first) in rows[0].settings.iter().enumerate() {
        let mut all = rows.iter().map(|row| &row.settings[at]);
        if all.any(|it| it.is_named || it.value != first.value) {
            columns.push(TextColumn::new(
                first.setting.names().short,
                false,
                rows,
                |row| {
                    let value = row.settings[at].value.as_ref();
                    value.map_or(UNKNOWN.to_owned(), |value| short(&value.to_string()))
                },
            ));
        }
    }
    columns
}

/// Returns the columns with the results.
fn results(rows: &[&Row]) -> Vec<TextColumn> {
    let mut columns = Vec::new();
    if rows.iter().any(|row| row.seen_p50 != LatencyUs::None) {
        let seen = |row: &Row| latency(row.seen_p50).shown();
        columns.push(TextColumn::new("seen p50 ms", true, rows, seen));
    }
    columns.push(TextColumn::new("operations/s", true, rows, rate));
    if rows.iter().any(|row| row.of_ceiling.is_some()) {
        columns.push(TextColumn::new("ceiling", true, rows, |row| {
            let share = row.of_ceiling;
            share.map_or(UNKNOWN.to_owned(), |share| format!("{} %", percent(share)))
        }));
    }
    columns.extend([
        TextColumn::new("p50 ms", true, rows, |row| latency(row.p50).shown()),
        TextColumn::new("p99 ms", true, rows, |row| latency(row.p99).shown()),
        TextColumn::new("audit", false, rows, |row| row.audit.cell().shown()),
    ]);
    columns
}

fn rate(row: &Row) -> String {
    match row.ops_per_s {
        None => UNKNOWN.to_owned(),
        // The rate was set.
        Some(rate) if row.open_loop => sig3(rate.value),
        Some(rate) => with_interval(rate),
    }
}

/// For example `18,800 ± 2,200`, or `37,000 (7,000–197,000)` if the interval is far from symmetric.
fn with_interval(estimate: Estimate) -> String {
    let value = rounded(estimate);
    let Some(Interval { low, high }) = estimate.interval.filter(|it| it.low < it.high) else {
        return value.to_string();
    };
    let (below, above) = (estimate.value - low, high - estimate.value);
    if below.max(above) <= SYMMETRIC * below.min(above) {
        let margin = Number {
            value: below.max(above),
            ..value
        };
        format!("{value} ± {}", margin.apart_from(0.0))
    } else {
        format!("{value} ({}–{})", sig3(low), sig3(high))
    }
}

/// Returns a name that is cut if it is too long.
fn short(text: &str) -> String {
    shortened(text, NAME)
}

#[cfg(test)]
mod tests {
    use super::*;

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
            system: System::default().to_string(),
            replicas: 1 + nth % 3 * 2,
            open_loop: false,
            ops_per_s: Some(rate),
            of_ceiling: None,
            p50: LatencyUs::Known(1_000),
            p99: LatencyUs::Known(2_000),
            seen_p50: LatencyUs::None,
            trials: 3,
            audit: Audit::Ok,
            settings: Vec::new(),
            is_usual: true,
            rank: nth / 3,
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
        assert!(text.contains("12 of 30 rows are left out"), "{text}");
        assert!(text.lines().count() <= LINES, "{text}");
        assert!(text.contains("Conditions A single client"), "{text}");
        assert!(!summary(5, rate).terminal("").contains("left out"));
    }

    #[test]
    fn answers_that_repeat_the_table_make_room_for_its_rows() {
        let two_lines = "word ".repeat(24);
        let answer = |question| Answer {
            question,
            text: two_lines.clone(),
        };
        let questions = [
            Question::Replicas,
            Question::Speed,
            Question::Latency,
            Question::Workload,
        ];
        let summary = Summary {
            warnings: vec![two_lines.clone(); 3],
            answers: questions.map(answer).to_vec(),
            notes: vec![two_lines.clone(), "word ".repeat(12)],
            ..summary(3, estimate(100.0, 90.0, 110.0))
        };
        let text = summary.terminal("More: details\nPage: report.html");
        assert_eq!(text.matches("100 ± 10").count(), 9, "{text}");
        assert!(
            text.contains("Replicas  word") && !text.contains("Speed"),
            "{text}"
        );
        assert!(text.lines().count() <= LINES, "{text}");
    }
}
