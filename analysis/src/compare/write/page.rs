//! Writes comparisons as Markdown pages.

use std::fs;
use std::path::{Path, PathBuf};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::lines::{TableLine, trials_text};
use crate::compare::comparison::{Compared, Comparison};
use crate::compare::rows::MetricRow;
use crate::number::{Number, all_digits, signed_percent};
use crate::report::document::{Block, Cell, Column, Document, Figure, Section, Table, Text};
use crate::report::output::markdown::page;
use crate::report::output::own_files::is_plot;
use crate::stats::{ALPHA, MIN_TRIALS};
use crate::{AnalysisError, io_failure};

/// The characters that are percent-encoded in the link to the plot.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// Smaller p-values are shown as less than this.
const MIN_SHOWN_P: f64 = 0.0001;

const TREND_TITLE: &str = "Trend over several measurements";

impl Comparison {
    /// Returns the comparison as a Markdown page, without the plot of a trend.
    pub fn markdown(&self) -> String {
        self.page(None)
    }

    /// Whether a text is the page of a comparison.
    pub fn is_page(text: &str) -> bool {
        let title = text.strip_prefix("# ").unwrap_or_default();
        title.starts_with("Comparison ") || title.starts_with(TREND_TITLE)
    }

    /// Writes the comparison as a Markdown page. The plot of a trend is written next to it, with
    /// the same name and the ending `.svg`. Returns the paths of all files.
    ///
    /// # Errors
    /// If a file cannot be written, or the plot would replace a file that is not a plot.
    pub fn write(&self, path: &Path) -> Result<Vec<PathBuf>, AnalysisError> {
        // The plot cannot be written beside a pipe or a device.
        let is_file = path.is_file() || !path.exists();
        let mut written = vec![path.to_owned()];
        let mut figure = None;
        if is_file && let Some(plot) = self.plot() {
            let svg_path = plot_path(path);
            if svg_path.exists() && !is_plot(&svg_path) {
                return Err(AnalysisError::Foreign { path: svg_path });
            }
            fs::write(&svg_path, plot.svg()).map_err(io_failure("write", &svg_path))?;
            let name = svg_path.file_stem().unwrap_or_default().to_string_lossy();
            figure = Some(Figure {
                name: utf8_percent_encode(&name, ESCAPED).to_string(),
                caption: Text::plain(&plot.caption),
                notes: Text::default(),
                ..Figure::from_plot(plot, "")
            });
            written.push(svg_path);
        }
        fs::write(path, self.page(figure)).map_err(io_failure("write", path))?;
        Ok(written)
    }

    fn page(&self, figure: Option<Figure>) -> String {
        let texts = |lines: Vec<String>| lines.into_iter().map(Text::plain).collect();
        let mut lead = Section::new("", "");
        lead.paragraph(Text::plain(self.sentence()));
        lead.list(texts(self.uncertain_rows()));
        lead.figures(figure);
        lead.list(texts(self.legend()));
        let warnings = self.all_warnings().into_iter();
        lead.warnings(warnings.map(Text::warning).collect());
        let table = self.table().for_readers().without_blanks();
        lead.blocks.extend(table.map(Block::Table));
        let title = match self.compared {
            Compared::Sides => "Comparison with the baseline".to_owned(),
            Compared::Trend => TREND_TITLE.to_owned(),
            Compared::Setting(setting) => format!("Comparison by {}", setting.name()),
            Compared::Halves => "Comparison of odd with even trials (A/A)".to_owned(),
        };
        let mut document = Document::new(title, lead.blocks);
        let mut add_section = |title: &str, lines| {
            let mut section = Section::new("", title);
            section.list(texts(lines));
            document.section(section);
        };
        if let Some(regressions) = &self.regressions {
            let mut lines = regressions.found.clone();
            let not_judged = regressions.not_judged.iter();
            lines.extend(not_judged.map(|line| format!("not tested: {line}")));
            if lines.is_empty() {
                lines.push("none".to_owned());
            }
            let limit = all_digits(regressions.limit * 100.0);
            add_section(&format!("Regressions of more than {limit} %"), lines);
        }
        add_section("Excluded from the table", self.exclusions(usize::MAX));
        page(&document, "", "")
    }

    /// Builds the table of all rows.
    fn table(&self) -> Table {
        // No file has this table, so its columns need no keys.
        let text_column = |header| Column::text("", header);
        let mut columns = ["workload", "system", "op", "metric", "trials"]
            .map(text_column)
            .to_vec();
        let number_column = |header| Column::number("", header, "");
        columns.extend(self.all_letters().into_iter().map(number_column));
        columns.extend(["Δ (%)", "CI", "p"].map(number_column));
        columns.extend(["verdict", "change points", "Δ from"].map(text_column));
        let [a, b] = self.letters;
        let caption = format!(
            "Values pool the included trials. Δ is the change from {a} to {b}, in the trials that both \
             share. It is significant if its confidence interval (CI) excludes 0 (p below {ALPHA}) and \
             does not lie wholly within {} %. A CI needs {MIN_TRIALS} trials on each side. Throughput \
             is compared only for closed loops.",
            all_digits(self.noise * 100.0),
        );
        let mut table = Table::new("comparison", Text::plain(caption), &columns);
        table.notes = self.explanations().into_iter().map(Text::plain).collect();
        for line in self.lines() {
            table.row(self.cells(&line));
        }
        table
    }

    fn verdict_text(&self, row: &MetricRow) -> Option<String> {
        if let Some(reason) = row.untestable_reason(self.letters) {
            return Some(reason);
        }
        if row.absolute_change.is_some() {
            return Some(super::change::result_text(row, self.letters));
        }
        if row.is_inconclusive() {
            return Some(super::change::INCONCLUSIVE.to_owned());
        }
        row.verdict().map(|verdict| verdict.to_string())
    }

    fn cells(&self, line: &TableLine<'_>) -> Vec<Cell> {
        let is_paired = false;
        let mut counts: Vec<String> = line
            .values
            .iter()
            .map(|sample| trials_text(sample, is_paired))
            .collect();
        if counts.iter().all(|count| *count == counts[0]) {
            counts.truncate(1);
        }
        let statistic = line.statistic.label_with_unit();
        let counts = counts.join(", ");
        let names = [line.workload, line.system, line.op, statistic, &counts];
        let mut cells = names.map(Cell::text).to_vec();
        cells.extend((0..line.values.len()).map(|side| line.value(side)));
        let difference = line.change.and_then(|row| row.difference);
        let letters = self.all_letters();
        let steps = line.steps.iter().map(|step| {
            let change = signed_percent(step.change.ratio.value);
            format!("{change} % at {}", letters[step.next_side])
        });
        let results = [
            difference.map(|difference| signed_percent(difference.ratio.value)),
            difference.and_then(|difference| Some(difference.ratio.interval?.as_changes())),
            line.change.and_then(MetricRow::adjusted_p).map(p_value),
            line.change.and_then(|row| self.verdict_text(row)),
            steps.reduce(|earlier, step| format!("{earlier}, {step}")),
            line.change.and_then(MetricRow::ratio_operands_text),
        ];
        cells.extend(results.map(|text| text.map_or(Cell::Unknown, Cell::Text)));
        cells
    }
}

fn p_value(p: f64) -> String {
    if p < MIN_SHOWN_P {
        return format!("<{MIN_SHOWN_P}");
    }
    let decimals = if p < 0.01 { 4 } else { 3 };
    all_digits(Number { value: p, decimals }.apart_from(ALPHA).rounded())
}

/// Returns the path of the plot next to a page.
fn plot_path(page: &Path) -> PathBuf {
    let plot = page.with_extension("svg");
    if plot == page {
        // The page itself ends in `.svg`, so the plot needs another name.
        page.with_extension("plot.svg")
    } else {
        plot
    }
}
