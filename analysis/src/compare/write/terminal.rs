//! Writes comparisons for terminals with 80 columns.

use super::change::result;
use super::lines::{Line, trials};
use crate::compare::comparison::Comparison;
use crate::compare::pairs::name;
use crate::compare::rows::{MetricRow, Sample};
use crate::compare::trend_rows::step_towards;
use crate::lists::text_if;
use crate::report::document::text::{WIDTH, shortened, wrap};
use crate::report::document::{Cell, Column, MARK, Table, Text};

/// The most characters of an operation's name. Longer names are cut.
const LONGEST_OP: usize = 12;

/// The most names and problems of one kind among what is not in the table.
const MOST_NAMES: usize = 4;

/// The most recent sides of a trend that the table tries to fit into the terminal.
const MOST_SIDES_SHOWN: usize = 12;

/// The placeholder for the sides that do not fit into the terminal.
const LEFT_OUT: &str = "…";

impl Comparison {
    /// Returns the comparison for a terminal with 80 columns, without colours: the result in one
    /// sentence, a table, and what readers should know about it.
    ///
    /// Of a workload with several operations, the table has the rows of all operations together, and
    /// those of single operations that differ while their total does not.
    pub fn terminal(&self) -> String {
        let mut text = wrap(&self.sentence(), "");
        let uncertain = self.uncertain_rows();
        text.extend(
            uncertain
                .iter()
                .flat_map(|it| wrap(&format!("- {it}"), "  ")),
        );
        text.push(String::new());
        if !self.is_empty() {
            let (lines, mut explanations) = (self.lines(), self.explanations());
            if lines.iter().any(|line| !line.is_listed) {
                let why = match self.regressions {
                    Some(_) => "the regression check cites them, or if they",
                    None => "they regress, or",
                };
                explanations.push(format!(
                    "Per-operation rows are shown only if {why} differ while \
                     their total does not; --out FILE.md has all rows."
                ));
            }
            text.extend(self.legend().iter().flat_map(|it| wrap(it, "   ")));
            text.push(String::new());
            text.extend(self.widest_table(&lines));
            text.push(String::new());
            text.extend(explanations.iter().flat_map(|it| wrap(it, "")));
        }
        let left_out = self.left_out(MOST_NAMES);
        for (sign, notes) in [(MARK, self.all_warnings()), ("-", left_out)] {
            let wrapped = |note: &String| wrap(&format!("{sign} {note}"), "  ");
            text.extend(notes.iter().flat_map(wrapped));
        }
        text.join("\n") + "\n"
    }

    /// Returns the table with the first side, and with as many of the latest sides as there is room for.
    fn widest_table(&self, lines: &[Line<'_>]) -> Vec<String> {
        let sides = self.all_letters().len();
        let mut from = sides.saturating_sub(MOST_SIDES_SHOWN).max(1);
        loop {
            let gap = (from > 1).then_some(None);
            let shown = [Some(0)]
                .into_iter()
                .chain(gap)
                .chain((from..sides).map(Some));
            let table = self.table_with(lines, &shown.collect::<Vec<_>>());
            from += 1;
            if from == sides || table.iter().all(|line| line.chars().count() <= WIDTH) {
                return table;
            }
        }
    }

    /// Returns the table with these sides. Each configuration has a heading across all columns.
    fn table_with(&self, lines: &[Line<'_>], shown: &[Option<usize>]) -> Vec<String> {
        let letters = self.all_letters();
        let (text, number) = (Column::text("", ""), Column::number("", "", ""));
        let columns = [vec![text; 2], vec![number; shown.len()], vec![text]].concat();
        let mut table = Table::new("", Text::default(), &columns);
        // Column heads must be static texts, so the first row holds the real heads.
        let [a, b] = self.letters;
        let mut heads = vec![Cell::text(""); 2];
        let head = |at: &Option<usize>| Cell::text(at.map_or(LEFT_OUT, |at| letters[at]));
        heads.extend(shown.iter().map(head));
        heads.push(Cell::Text(format!("{b} compared with {a}")));
        table.row(heads);
        let mut headings = Vec::new();
        let pair = |line: &Line<'_>| {
            line.change
                .filter(|_| self.trend.is_none())
                .map(|it| it.pair)
        };
        let is_same = |one: &Line<'_>, other: &Line<'_>| {
            (one.workload, one.system, pair(one)) == (other.workload, other.system, pair(other))
        };
        for lines in lines.chunk_by(is_same) {
            headings.push((table.rows.len() + 1, heading(lines)));
            let mut above = "";
            for line in lines.iter().filter(|line| line.is_listed) {
                let op = if line.op == above { "" } else { line.op };
                above = line.op;
                let mut cells = vec![
                    Cell::Text(format!("  {}", shortened(op, LONGEST_OP))),
                    Cell::text(line.measure.shown()),
                ];
                let values = shown.iter().map(|at| at.map(|at| line.value(at)));
                cells.extend(values.map(|it| it.unwrap_or(Cell::text(LEFT_OUT))));
                cells.push(Cell::Text(self.outcome(line)));
                table.row(cells);
                if let Some(figures) = line.change.and_then(MetricRow::own_figures) {
                    let mut cells = vec![Cell::text(""); columns.len() - 1];
                    cells.push(Cell::Text(format!("  {figures}")));
                    table.row(cells);
                }
            }
        }
        let mut text = table.unwrapped_lines();
        text[0] = text.remove(2);
        for (at, heading) in headings.into_iter().rev() {
            text.splice(at..at, wrap(&heading, ""));
        }
        text
    }

    /// Returns the last cell of a line: `12 % slower (6 to 18 %) since C`, or `same within 2 %, step at B`.
    fn outcome(&self, line: &Line<'_>) -> String {
        let Some(change) = line.change else {
            let ends = [line.values.first(), line.values.last()];
            let missing = ends.into_iter().flatten().zip(self.letters);
            let missing = missing.filter(|(sample, _)| sample.count() == 0);
            let missing: Vec<&str> = missing.map(|(_, letter)| letter).collect();
            return format!("not in {}", missing.join(" and "));
        };
        let (text, letters) = (result(change, self.letters), self.all_letters());
        match (step_towards(line.steps, change), line.steps.first()) {
            (Some(step), _) => format!("{text} since {}", letters[step.at]),
            (None, Some(step)) => format!("{text}, step at {}", letters[step.at]),
            (None, None) => text,
        }
    }
}

/// Names the configuration of these lines, and its trials: `chat: telegraft ×3 (5 trials of 10 s each)`.
fn heading(lines: &[Line<'_>]) -> String {
    let fullest = |side: usize| {
        let samples = lines.iter().map(|it| &it.values[side]);
        samples.max_by_key(|it| it.count())
    };
    let mut sides: Vec<&Sample> = (0..lines[0].values.len()).filter_map(fullest).collect();
    if sides.len() > 2 {
        sides.retain(|side| side.count() > 0);
    }
    let mut differences = lines.iter().filter_map(|line| line.change?.difference);
    let is_paired = differences
        .any(|it| it.is_paired && sides.iter().all(|side| side.count() == it.ratio.trials));
    let mut texts: Vec<String> = sides.iter().map(|side| trials(side, is_paired)).collect();
    texts.dedup();
    let each = text_if(texts.len() == 1 && !is_paired, " each");
    let name = name(lines[0].workload, lines[0].system);
    format!("{name} ({}{each})", texts.join(", then "))
}
