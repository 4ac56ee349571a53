//! Writes comparisons for terminals with 80 columns.

use telegraft_loadgen::results::SEEN;

use super::change::{change, no_difference, result};
use super::layout::{Align, TableLine, WIDTH, shortened, table, width, wrapped};
use super::table::{length, value};
use crate::compare::comparison::{Compared, Comparison};
use crate::compare::differs::minute;
use crate::compare::pairs::name;
use crate::compare::rows::{MetricRow, Sample};
use crate::compare::trend_rows::{Step, Trend, TrendRow};
use crate::input::op::is_apart;
use crate::report::table::MARK;
use crate::stats::{Estimate, Verdict};

/// Longer names of operations are cut.
const LONGEST_OP: usize = 12;

/// Longer revisions are cut; a few digits identify one.
const LONGEST_REVISION: usize = 13;

/// The most configurations named in a line about what is not in the table.
const MOST_NAMES: usize = 4;

/// The most lines about what is not in the table.
const MOST_LEFT_OUT: usize = 12;

/// Stands for the sides for which there is no room.
const LEFT_OUT: &str = "…";

impl Comparison {
    /// Returns the comparison for a terminal with 80 columns, without colours: the result in one
    /// sentence, a table, and what readers should know about it.
    ///
    /// Of a workload with several operations, the table has the rows of all operations together, and
    /// those of single operations that differ while their total does not.
    pub fn terminal(&self) -> String {
        let mut text = wrapped("", &self.sentence()) + "\n";
        if !self.is_empty() {
            text += &self.legend();
            text += "\n";
            text += &match &self.trend {
                Some(trend) => self.table_of_trend(trend),
                None => self.table_of_sides(),
            };
            text += "\n";
            for line in self.explanations() {
                text += &wrapped("", &line);
            }
        }
        for warning in &self.all_warnings() {
            text += &wrapped(&format!("{MARK} "), warning);
        }
        let left_out = self.left_out(MOST_NAMES);
        for line in left_out.iter().take(MOST_LEFT_OUT) {
            text += &wrapped("- ", line);
        }
        if left_out.len() > MOST_LEFT_OUT {
            let more = left_out.len() - MOST_LEFT_OUT;
            text += &wrapped("- ", &format!("and {more} more, which --out FILE.md lists"));
        }
        text
    }

    /// Says what the letters stand for.
    fn legend(&self) -> String {
        let [a, b] = &self.sides;
        match (&self.trend, self.what) {
            (Some(trend), _) => {
                let line = |letter: &str, name: &str, started: &str, revision: &str| {
                    let cells = [letter, name, started, revision];
                    TableLine::Cells(cells.map(str::to_owned).to_vec())
                };
                let mut lines = vec![line("", "name", "started (UTC)", "revision")];
                lines.extend(trend.sides.iter().map(|side| {
                    let started = side.started.map(minute).unwrap_or_default();
                    let revision = side.revision.as_deref().unwrap_or_default();
                    let revision = shortened(revision, LONGEST_REVISION);
                    line(side.letter, &side.short, &started, &revision)
                }));
                table(&[Align::Left; 4], &lines) + "A is the baseline.\n"
            }
            (None, Compared::Setting(_)) => wrapped("", &self.legend_of_setting()),
            (None, _) => wrapped("A: ", &format!("{a} (baseline)")) + &wrapped("B: ", b),
        }
    }

    pub(super) fn legend_of_setting(&self) -> String {
        format!(
            "A is the baseline, {}, left of the arrow. B is right of it.",
            self.baseline
        )
    }

    fn table_of_sides(&self) -> String {
        let [a, b] = self.letters;
        let heads = ["", "", a, b, &format!("{b} compared with {a}")];
        let mut lines = vec![TableLine::Cells(heads.map(str::to_owned).to_vec())];
        let places: Vec<usize> = (0..self.rows.len()).collect();
        for places in places.chunk_by(|one, other| self.rows[*one].pair == self.rows[*other].pair) {
            let rows = || places.iter().map(|at| &self.rows[*at]);
            let sides = [0, 1].map(|side| fullest(rows().map(|row| &row.sides[side])));
            let first = &self.rows[places[0]];
            let has_all = |ratio: Estimate| sides.iter().all(|side| side.count() == ratio.trials);
            let all_are_pairs = rows().any(|row| row.is_paired() && row.ratio.is_some_and(has_all));
            let trials = trials(&sides, all_are_pairs);
            lines.push(TableLine::Heading(format!(
                "{} ({trials})",
                first.configuration()
            )));
            let mut above = "";
            for at in places.iter().filter(|at| self.is_listed(**at)) {
                let row = &self.rows[*at];
                let [a, b] = &row.sides;
                lines.push(TableLine::Cells(vec![
                    op(&row.op, above),
                    row.measure.shown().to_owned(),
                    value(row.measure, a).shown(),
                    value(row.measure, b).shown(),
                    result(row, self.letters),
                ]));
                lines.extend(own_figures(row, 4));
                above = &row.op;
            }
        }
        use Align::{Left, Right};
        table(&[Left, Left, Right, Right, Left], &lines)
    }

    /// Returns the table of a trend. If there is no room for all sides, those in the middle are left
    /// out.
    fn table_of_trend(&self, trend: &Trend) -> String {
        let mut shown: Vec<Option<usize>> = (0..trend.sides.len()).map(Some).collect();
        loop {
            let lines = self.lines_of_trend(trend, &shown);
            if width(&lines) <= WIDTH || shown.len() <= 3 {
                let mut columns = vec![Align::Left; 2];
                columns.extend(shown.iter().map(|_| Align::Right));
                columns.push(Align::Left);
                return table(&columns, &lines);
            }
            // The first side stays, then the gap follows, and then the latest sides.
            if shown[1].is_some() {
                shown[1] = None;
            }
            shown.remove(2);
        }
    }

    fn lines_of_trend(&self, trend: &Trend, shown: &[Option<usize>]) -> Vec<TableLine> {
        let cells = |row: [String; 2], of: &dyn Fn(usize) -> String, last: String| {
            let values = shown.iter().map(|at| match at {
                Some(at) => of(*at),
                None => LEFT_OUT.to_owned(),
            });
            let cells = row.into_iter().chain(values).chain([last]);
            TableLine::Cells(cells.collect())
        };
        let [a, b] = self.letters;
        let letter = |at: usize| trend.sides[at].letter.to_owned();
        let last = format!("{b} compared with {a}");
        let mut lines = vec![cells([String::new(), String::new()], &letter, last)];
        let same = |one: &TrendRow, other: &TrendRow| {
            one.workload == other.workload && one.system == other.system
        };
        for rows in trend.rows.chunk_by(same) {
            let first = &rows[0];
            let of_side = |side: usize| fullest(rows.iter().map(|row| &row.values[side]));
            let sides: Vec<&Sample> = (0..trend.sides.len())
                .map(of_side)
                .filter(|side| side.count() > 0)
                .collect();
            let name = name(&first.workload, &first.system);
            lines.push(TableLine::Heading(format!(
                "{name} ({})",
                trials(&sides, false)
            )));
            let tells_more = |row: &&TrendRow| {
                row.is_total || is_apart(&row.op) || row.change.is_some_and(|at| self.is_listed(at))
            };
            let mut above = "";
            for row in rows.iter().filter(tells_more) {
                let names = [op(&row.op, above), row.measure.shown().to_owned()];
                let of = |at: usize| value(row.measure, &row.values[at]).shown();
                lines.push(cells(names, &of, self.result_of_trend(trend, row)));
                lines.extend(
                    row.change
                        .and_then(|at| own_figures(&self.rows[at], 2 + shown.len())),
                );
                above = &row.op;
            }
        }
        lines
    }

    /// For example `12 % slower since C`, or `no difference seen, but at B`.
    fn result_of_trend(&self, trend: &Trend, row: &TrendRow) -> String {
        let Some(change_at) = row.change else {
            let ends = [row.values.first(), row.values.last()];
            let missing = ends.iter().zip(self.letters);
            let missing =
                missing.filter(|(sample, _)| sample.is_none_or(|sample| sample.count() == 0));
            let missing: Vec<&str> = missing.map(|(_, letter)| letter).collect();
            return format!("not in {}", missing.join(" and "));
        };
        let whole = &self.rows[change_at];
        let text = match whole.verdict() {
            Some(Verdict::Faster | Verdict::Slower) => change(whole),
            Some(Verdict::NoDifferenceSeen) => no_difference(whole).to_owned(),
            _ => result(whole, self.letters),
        };
        let letter = |step: &Step| trend.sides[step.at].letter;
        match (row.step_towards(whole), row.steps.first()) {
            (Some(step), _) => format!("{text} since {}", letter(step)),
            (None, Some(step)) => format!("{text}, step at {}", letter(step)),
            (None, None) => text,
        }
    }

    /// Explains the table.
    fn explanations(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.trend.is_none() && self.rows.iter().any(|row| row.adjusted_p.is_some()) {
            lines.push("In brackets: the range of the change, with 95 % confidence.".to_owned());
        }
        if self
            .rows
            .iter()
            .any(|row| row.measure.is_percentile() && row.own_figures().is_some())
        {
            lines.push("The columns have all trials together. Percentiles are compared by those of a typical trial.".to_owned());
        }
        lines.extend(self.without_histograms().map(str::to_owned));
        if self.rows.iter().any(|row| row.op == SEEN) {
            lines.push("seen: the time from a send until a member has the message, and the share that ever arrived.".to_owned());
        }
        let is_alone = matches!(self.what, Compared::Setting(_)) && self.regressions.is_none();
        if is_alone && self.rows.iter().any(|row| row.pair > 0 && row.differs()) {
            lines.push(
                "Each comparison is tested alone, so one of many may differ by chance.".to_owned(),
            );
        }
        let hidden = match &self.trend {
            Some(trend) => trend
                .rows
                .iter()
                .any(|row| !row.is_total && !is_apart(&row.op)),
            None => self
                .rows
                .iter()
                .any(|row| !row.is_total && !is_apart(&row.op)),
        };
        if hidden {
            lines.push(
                "Single operations are listed only if they differ and their total does not; --out \
                 FILE.md has all rows."
                    .to_owned(),
            );
        }
        lines.extend(self.other_differences());
        lines
    }

    /// Says what else differs between the sides, if anything does.
    pub(super) fn other_differences(&self) -> Option<String> {
        let differs = self.differs.join("; ");
        (!differs.is_empty()).then(|| format!("What else differs: {differs}."))
    }
}

/// Returns the line below a change that is not the quotient of its columns. So many `columns` precede the change.
fn own_figures(row: &MetricRow, columns: usize) -> Option<TableLine> {
    let mut cells = vec![String::new(); columns];
    cells.push(format!("  {}", row.own_figures()?));
    Some(TableLine::Cells(cells))
}

/// Returns the sample with the most trials. There must be one.
fn fullest<'a>(samples: impl Iterator<Item = &'a Sample>) -> &'a Sample {
    let fullest = samples.max_by_key(|sample| sample.count());
    fullest.expect("a configuration has a row")
}

/// States the number and the length of the trials: `5 trials of 10 s each`.
fn trials(sides: &[&Sample], is_paired: bool) -> String {
    let of_side = |side: &&Sample| {
        let length = length(side).map_or(String::new(), |length| format!(" of {length}"));
        match side.count() {
            1 => format!("1 trial{length}"),
            count if is_paired => format!("{count} pairs of trials{length}"),
            count => format!("{count} trials{length}"),
        }
    };
    let mut texts: Vec<String> = sides.iter().map(of_side).collect();
    texts.dedup();
    match texts.as_slice() {
        [all] if !is_paired => format!("{all} each"),
        texts => texts.join(", then "),
    }
}

/// Returns the cell of an operation, which is empty if the row `above` has the same one.
fn op(op: &str, above: &str) -> String {
    if op == above {
        String::new()
    } else {
        format!("  {}", shortened(op, LONGEST_OP))
    }
}
