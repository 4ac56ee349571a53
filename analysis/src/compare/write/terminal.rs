//! Writes comparisons for terminals with 80 columns.

use super::change::result_text;
use super::lines::{TableLine, trials_text};
use crate::compare::comparison::Comparison;
use crate::compare::pairs::name;
use crate::compare::rows::{MetricRow, SideSample, letters_where};
use crate::compare::trend_rows::step_towards;
use crate::prose::text_if;
use crate::report::document::text::{WIDTH, shortened, wrap};
use crate::report::document::{Cell, Column, MARK, Table, Text};

/// The most characters of an operation's name. Longer names are cut.
const MAX_OP_CHARS: usize = 12;

/// The most entries of one kind in the list of excluded configurations, runs and files.
const MAX_NAMES: usize = 4;

/// The most recent sides of a trend that the table tries to fit into the terminal.
const MAX_SIDES_SHOWN: usize = 12;

/// The placeholder for the sides that do not fit into the terminal.
const ELLIPSIS: &str = "…";

impl Comparison {
    /// Returns the comparison for a terminal with 80 columns, without colours: the result in one
    /// sentence, a table, and what readers should know about it.
    ///
    /// Of a workload with several operations, the table has the rows of all operations together,
    /// and those of single operations that differ while their total does not.
    pub fn terminal(&self) -> String {
        let mut text = wrap(&self.sentence(), "");
        for row in self.uncertain_rows() {
            text.extend(wrap(&format!("- {row}"), "  "));
        }
        text.push(String::new());
        if !self.is_empty() {
            let lines = self.lines();
            let mut explanations = self.explanations();
            if lines.iter().any(|line| !line.is_listed) {
                let condition = match self.regressions {
                    Some(_) => "the regression check cites them, or if they",
                    None => "they regress, or",
                };
                explanations.push(format!(
                    "Per-operation rows are shown only if {condition} differ while \
                     their total does not; --out FILE.md has all rows."
                ));
            }
            text.extend(self.legend().iter().flat_map(|line| wrap(line, "   ")));
            text.push(String::new());
            text.extend(self.widest_table(&lines));
            text.push(String::new());
            text.extend(explanations.iter().flat_map(|line| wrap(line, "")));
        }
        let exclusions = self.exclusions(MAX_NAMES);
        for (sign, notes) in [(MARK, self.all_warnings()), ("-", exclusions)] {
            let wrapped = |note: &String| wrap(&format!("{sign} {note}"), "  ");
            text.extend(notes.iter().flat_map(wrapped));
        }
        text.join("\n") + "\n"
    }

    /// Returns the table with the first side, and with as many of the latest sides as there is room
    /// for.
    fn widest_table(&self, lines: &[TableLine<'_>]) -> Vec<String> {
        let sides = self.all_letters().len();
        let mut first_recent = sides.saturating_sub(MAX_SIDES_SHOWN).max(1);
        loop {
            let mut shown = vec![Some(0)];
            if first_recent > 1 {
                shown.push(None);
            }
            shown.extend((first_recent..sides).map(Some));
            let table = self.table_with(lines, &shown);
            first_recent += 1;
            if first_recent == sides || table.iter().all(|line| line.chars().count() <= WIDTH) {
                return table;
            }
        }
    }

    /// Returns the table with these sides, where `None` stands for omitted ones. Each configuration
    /// has a heading across all columns.
    fn table_with(&self, lines: &[TableLine<'_>], shown: &[Option<usize>]) -> Vec<String> {
        let letters = self.all_letters();
        let text_column = Column::text("", "");
        let number_column = Column::number("", "", "");
        let mut columns = vec![text_column.clone(); 2];
        columns.extend(vec![number_column; shown.len()]);
        columns.push(text_column);
        let mut table = Table::new("", Text::default(), &columns);
        // The first row holds the headers.
        let [a, b] = self.letters;
        let mut headers = vec![Cell::text(""); 2];
        let header =
            |index: &Option<usize>| Cell::text(index.map_or(ELLIPSIS, |index| letters[index]));
        headers.extend(shown.iter().map(header));
        headers.push(Cell::Text(format!("{b} compared with {a}")));
        table.row(headers);
        let mut headings = Vec::new();
        for lines in lines.chunk_by(|one, other| self.share_heading(one, other)) {
            headings.push((table.rows.len() + 1, heading(lines)));
            let mut previous_op = "";
            for line in lines.iter().filter(|line| line.is_listed) {
                let op = if line.op == previous_op { "" } else { line.op };
                previous_op = line.op;
                let mut cells = vec![
                    Cell::Text(format!("  {}", shortened(op, MAX_OP_CHARS))),
                    Cell::text(line.statistic.label_with_unit()),
                ];
                cells.extend(shown.iter().map(|side| match side {
                    Some(side) => line.value(*side),
                    None => Cell::text(ELLIPSIS),
                }));
                cells.push(Cell::Text(self.outcome(line)));
                table.row(cells);
                if let Some(operands) = line.change.and_then(MetricRow::ratio_operands_text) {
                    let mut cells = vec![Cell::text(""); columns.len() - 1];
                    cells.push(Cell::Text(format!("  {operands}")));
                    table.row(cells);
                }
            }
        }
        let mut output = table.unwrapped_lines();
        // Replace the empty header line by the first row.
        output[0] = output.remove(2);
        for (index, heading) in headings.into_iter().rev() {
            output.splice(index..index, wrap(&heading, ""));
        }
        output
    }

    /// Whether two lines belong to the same configuration. Outside a trend, they must also belong
    /// to the same pair.
    fn share_heading(&self, one: &TableLine<'_>, other: &TableLine<'_>) -> bool {
        if one.workload != other.workload || one.system != other.system {
            return false;
        }
        self.trend.is_some() || one.change.map(|row| row.pair) == other.change.map(|row| row.pair)
    }

    /// Returns the last cell of a line: `12 % slower (6 to 18 %) since C`, or
    /// `same within 2 %, step at B`.
    fn outcome(&self, line: &TableLine<'_>) -> String {
        let Some(change) = line.change else {
            let is_missing = [0, line.values.len() - 1].map(|end| line.values[end].count() == 0);
            return format!("not in {}", letters_where(self.letters, is_missing));
        };
        let text = result_text(change, self.letters);
        let letters = self.all_letters();
        match (step_towards(line.steps, change), line.steps.first()) {
            (Some(step), _) => format!("{text} since {}", letters[step.next_side]),
            (None, Some(step)) => format!("{text}, step at {}", letters[step.next_side]),
            (None, None) => text,
        }
    }
}

/// Names the configuration of these lines, and its trials:
/// `chat: telegraft ×3 (5 trials of 10 s each)`.
fn heading(lines: &[TableLine<'_>]) -> String {
    let largest_sample = |side: usize| {
        let samples = lines.iter().map(|line| &line.values[side]);
        samples.max_by_key(|sample| sample.count())
    };
    let mut sides: Vec<&SideSample> = (0..lines[0].values.len())
        .filter_map(largest_sample)
        .collect();
    if sides.len() > 2 {
        sides.retain(|side| side.count() > 0);
    }
    let mut differences = lines.iter().filter_map(|line| line.change?.difference);
    let is_paired = differences.any(|difference| {
        difference.is_paired
            && sides
                .iter()
                .all(|side| side.count() == difference.ratio.trials)
    });
    let mut texts: Vec<String> = sides
        .iter()
        .map(|side| trials_text(side, is_paired))
        .collect();
    texts.dedup();
    let each = text_if(texts.len() == 1 && !is_paired, " each");
    let name = name(lines[0].workload, lines[0].system);
    format!("{name} ({}{each})", texts.join(", then "))
}
