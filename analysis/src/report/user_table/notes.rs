//! What a reader must know about a user's table: what is left out or doubtful, and which guesses an
//! option can change.

use telegraft_formats::workload::counted;
use telegraft_import::{Basis, Column, Flaw, Line, Meaning, RATES_APART, RunTable, option};

use super::axes::Axis;
use super::figures::{columns, columns_at, measures, outcome_columns, phrase, varied};
use super::{marks, request_notes};
use crate::lists::{distinct, grouped_by, present};
use crate::number::times;
use crate::prose::{listed, text_if};
use crate::report::document::text::shortened;
use crate::report::document::{ShortNote, Table, Text};

/// The most characters of a list of line numbers, or of a condition's value.
pub(super) const MAX_LIST_CHARS: usize = 60;

/// The most columns or values that a sentence names.
const MAX_NAMES: usize = 4;

pub(super) fn warnings(table: &RunTable) -> Vec<Text> {
    let marked = |texts: Vec<String>| texts.into_iter().map(Text::warning);
    let line_warnings =
        marked(skipped_line_warnings(table)).chain(marked(similar_label_warnings(table)));
    marked(failure_warnings(table))
        .chain(marked(outcome_warnings(table)))
        .chain(request_notes::warnings(table))
        .chain(request_log_warning(table))
        .chain(marked(flaw_warnings(table)))
        .chain(marked(copy_warning(table).into_iter().collect()))
        .chain(spread_warning(table))
        .chain(line_warnings)
        .collect()
}

/// Returns the guesses about settings that may number the trials. Each value of such a setting gets
/// its own rows, so the advice must precede the finding and the table.
pub(super) fn trial_advice(table: &RunTable) -> Vec<Text> {
    guessed_columns(table)
        .filter(|guess| guess.alternative == Meaning::Trial)
        .map(|guess| guess.advice)
        .collect()
}

/// Returns the other guesses, each with the option that changes it.
pub(super) fn guesses(table: &RunTable, axes: &[Axis<'_>]) -> Vec<Text> {
    let guessed = guessed_columns(table)
        .filter(|guess| guess.alternative != Meaning::Trial)
        .map(|guess| guess.advice);
    let missing_metrics = [Meaning::Rate, Meaning::Latency]
        .into_iter()
        .filter_map(|meaning| missing_metric_note(table, meaning));
    request_notes::no_failure_note(table)
        .into_iter()
        .chain(axes.iter().filter_map(confounded_note))
        .chain(guessed)
        .chain(numbers_read_as_names(table))
        .chain(merged_rows_note(table))
        .chain(missing_metrics)
        .collect()
}

fn confounded_note(axis: &Axis<'_>) -> Option<Text> {
    let settings = axis.settings_besides_outcomes();
    (settings.len() > 1).then(|| {
        Text::plain(format!(
            "{} change together, so their effects are confounded.",
            names(&settings)
        ))
    })
}

/// A column whose meaning is uncertain.
struct Guess {
    /// The meaning that the column may have instead.
    alternative: Meaning,
    advice: Text,
}

fn guessed_columns(table: &RunTable) -> impl Iterator<Item = Guess> {
    let is_guess = |column: &&Column| matches!(column.basis, Basis::Guessed | Basis::Dependent);
    table.columns.iter().filter(is_guess).map(|column| {
        let (reading, alternative) = match column.meaning {
            Meaning::Load => (
                "the x axis of a latency-throughput curve. If its rows are trials",
                Meaning::Rate,
            ),
            Meaning::Rate => ("the throughput. If it is not", Meaning::Ignore),
            Meaning::Trial => ("the trial number. If it is a setting", Meaning::Label),
            _ if column.is_from_path && column.basis == Basis::Guessed => (
                "a setting, because its numbers have gaps. If they number the trials",
                Meaning::Trial,
            ),
            _ if table.requests.is_some() => ("a label. To pool its requests", Meaning::Ignore),
            _ if may_number_trials(column) => {
                ("a setting. If it numbers the trials", Meaning::Trial)
            }
            _ => ("a setting. If it is not", Meaning::Ignore),
        };
        let name = &column.name;
        let advice = advice(
            format!("{name:?} is read as {reading}"),
            option(alternative, name),
        );
        Guess {
            alternative,
            advice,
        }
    })
}

/// Whether the values count up, and are about equally frequent. A measured count has mostly small
/// values.
fn may_number_trials(column: &Column) -> bool {
    let frequencies = column.frequencies();
    let highest = frequencies.iter().copied().max().unwrap_or_default();
    // Only 0 and 1 are more likely a switch than the index of a loop.
    let is_loop_index = frequencies.len() > 2 && counts_from(0, column);
    (counts_from(1, column) || is_loop_index)
        && frequencies.iter().all(|count| count + 1 >= highest)
}

/// Whether the values of a column are the whole numbers from `first` upwards.
fn counts_from(first: usize, column: &Column) -> bool {
    let mut expected = (first..).take(column.frequencies().len());
    expected.all(|nth| column.numbers.contains(&Some(nth as f64)))
}

pub(super) fn advice(condition: String, option: String) -> Text {
    Text::plain(condition + ", add ")
        .then(Text::code(option))
        .then(Text::plain("."))
}

/// Lists the columns that are the same in all rows.
pub(super) fn conditions(table: &RunTable) -> String {
    let constant = table.columns.iter().filter(|column| column.is_constant());
    let named = constant.map(|column| {
        format!(
            "{} {}",
            column.name,
            shortened(&column.texts[0], MAX_LIST_CHARS)
        )
    });
    named.collect::<Vec<_>>().join(", ")
}

/// Gives a table the [`conditions`] of its source. Nothing tells which of them are defaults, so a
/// table that is handed in prints all.
pub(super) fn add_conditions(table: &mut Table, source: &RunTable) {
    table.conditions = conditions(source);
    let set_up = ShortNote::set_up(&table.conditions);
    table.caption = table.caption.clone().then(set_up.into());
}

pub(super) fn names(columns: &[&Column]) -> String {
    quoted_list(columns.iter().map(|column| &column.name), "and")
}

/// Quotes the first few texts, and counts the others.
pub(super) fn quoted_list(
    texts: impl Iterator<Item = impl AsRef<str>>,
    conjunction: &str,
) -> String {
    let mut quoted: Vec<String> = texts.map(|text| format!("{:?}", text.as_ref())).collect();
    if quoted.len() > MAX_NAMES {
        let others = quoted.split_off(MAX_NAMES - 1);
        quoted.push(format!("{} more", others.len()));
    }
    listed(&quoted, conjunction)
}

/// For example `, with 3 replicas`. Empty if no setting varies.
pub(super) fn settings_clause(table: &RunTable, rows: &[usize]) -> String {
    match phrase(&varied(table), rows).as_str() {
        "" => String::new(),
        settings => format!(", with {settings}"),
    }
}

/// Warns of the failures that an outcome column records, and names the worst run.
fn failure_warning(table: &RunTable, column: &Column) -> Option<String> {
    let failed: Vec<_> = table
        .configurations
        .iter()
        .filter(|rows| table.has_failures(column, rows))
        .collect();
    let runs: Vec<usize> = failed.iter().copied().flatten().copied().collect();
    let worst = marks::worst_row(column, &runs)?;
    let worst = format!(
        "{:?} is {}{}",
        column.name,
        shortened(&column.texts[worst], MAX_LIST_CHARS),
        settings_clause(table, &[worst])
    );
    if column.may_have_error_bars() {
        let consequence = if failed
            .iter()
            .any(|rows| marks::has_many_errors(table, column, rows))
        {
            "Results are marked as if it were their share"
        } else {
            "It marks no result"
        };
        return Some(format!(
            "The column {:?} may hold error bars or failed operations. {consequence}. At its highest, {worst}. To decide, add {} or {}.",
            column.name,
            option(Meaning::Errors, &column.name),
            option(Meaning::Ignore, &column.name)
        ));
    }
    Some(format!(
        "There are failures in {} of {}, so their results may mislead. In the worst run, {worst}.",
        failed.len(),
        counted(table.configurations.len(), "configuration"),
    ))
}

fn failure_warnings(table: &RunTable) -> Vec<String> {
    // A second column usually counts the same failures in another way.
    let mut outcomes = outcome_columns(table);
    outcomes.sort_by_key(|column| &column.name);
    let failed = |column: &&Column| {
        table
            .configurations
            .iter()
            .map(|rows| table.has_failures(column, rows))
            .collect::<Vec<bool>>()
    };
    grouped_by(outcomes, failed)
        .iter()
        .filter_map(|same| failure_warning(table, same[0]))
        .collect()
}

fn request_log_warning(table: &RunTable) -> Option<Text> {
    if !table.may_be_requests {
        return None;
    }
    let text = Text::warning("Each row is read as a whole run (--each-row trial).".to_owned());
    let remedy = advice(
        " If it is one request".to_owned(),
        "--each-row request".to_owned(),
    );
    Some(text.then(remedy))
}

/// Names the lines of the runs that failed or are cut off.
fn flaw_warnings(table: &RunTable) -> Vec<String> {
    let warning = |(flaw, text): (Flaw, &str)| {
        let rows = (0..table.runs()).filter(|row| table.flaws[*row] == Some(flaw));
        let lines: Vec<&Line> = rows.map(|row| &table.columns[0].lines[row]).collect();
        warning_on(&lines, text)
    };
    let texts = [
        (Flaw::LeftOut, "Left out, because the run failed"),
        (Flaw::Failed, "Included, although the run failed"),
        (
            Flaw::CutOff,
            "Read without a final line break, so the last number may be cut off",
        ),
    ];
    texts.into_iter().filter_map(warning).collect()
}

/// Names the lines that add nothing to the confidence interval of the main metric. A 0 has none.
fn copy_warning(table: &RunTable) -> Option<String> {
    let main = measures(table).first()?.column;
    let mut copies = Vec::new();
    for rows in &table.configurations {
        let originals = table.rows_without_copies(main, rows);
        let is_copy =
            |row: &&usize| main.numbers[**row] > Some(0.0) && originals.binary_search(row).is_err();
        copies.extend(rows.iter().filter(is_copy).copied());
    }
    copies.sort_unstable();
    let lines: Vec<&Line> = copies.iter().map(|row| &main.lines[*row]).collect();
    let text =
        "Not counted in CIs and significance tests, because an earlier row has the same results";
    warning_on(&lines, text)
}

fn numbers_read_as_names(table: &RunTable) -> Option<Text> {
    let mut labels = varied(table);
    labels.retain(|column| column.has_names);
    if labels.is_empty() {
        return None;
    }
    Some(Text::plain(format!(
        "The labels in {} are read as names. If they are numbers, write them without extra zeros or exponents.",
        names(&labels)
    )))
}

/// Warns if the trials of a configuration differ several-fold.
fn spread_warning(table: &RunTable) -> Option<Text> {
    let metrics = columns(table, Meaning::is_rate_or_latency);
    let mut wide = Vec::new();
    for &metric in &metrics {
        for rows in &table.configurations {
            if marks::is_wide(metric, rows) {
                wide.push((metric.spread_in(rows), metric, rows));
            }
        }
    }
    let widest = wide.into_iter().max_by(|(a, ..), (b, ..)| a.total_cmp(b));
    let (spread, metric, rows) = widest?;
    let factor = if spread.is_finite() {
        format!("{}-fold", times(spread))
    } else {
        "from 0 upwards".to_owned()
    };
    let text = Text::warning(format!(
        "Rows that are averaged as trials differ {factor} in {:?}{}.",
        metric.name,
        settings_clause(table, rows)
    ));
    if let [rate] = columns(table, |meaning| meaning == Meaning::Rate)[..]
        && rate.spread_in(rows) >= RATES_APART
        && metrics.len() > 1
    {
        let condition = " If they are a latency-throughput curve".to_owned();
        return Some(text.then(advice(condition, option(Meaning::Load, &rate.name))));
    }
    Some(text)
}

fn warning_on(lines: &[impl ToString], text: &str) -> Option<String> {
    (!lines.is_empty()).then(|| format!("{text}: {}.", describe_lines(lines)))
}

fn describe_lines(lines: &[impl ToString]) -> String {
    let numbers: Vec<String> = lines
        .iter()
        .take(MAX_LIST_CHARS)
        .map(ToString::to_string)
        .collect();
    let list = numbers.join(", ");
    let list = shortened(&list, MAX_LIST_CHARS);
    format!("{} (line {list})", counted(lines.len(), "line"))
}

/// Warns of columns that mix `5%` with plain numbers.
fn outcome_warnings(table: &RunTable) -> Vec<String> {
    if table.requests.is_some() {
        return Vec::new();
    }
    let warning = |column: &Column| {
        let name = &column.name;
        if !column.has_outcomes() || !column.mixes_percentages_with_numbers() {
            return None;
        }
        let reading = if column.may_mix_percentages_with_fractions() {
            ". Results are marked as if those were fractions"
        } else {
            ", which are taken as percentages"
        };
        Some(format!(
            "{name:?} has percentages and plain numbers{reading}. Write % in every cell, or leave the column out with {}.",
            option(Meaning::Ignore, name)
        ))
    };
    table.columns.iter().filter_map(warning).collect()
}

/// Counts the lines that are not runs, and those that lack a value.
fn skipped_line_warnings(table: &RunTable) -> Vec<String> {
    let remarks = "Skipped as a total, a comment or a repeated header";
    let remedy = " To keep a label such as \"sum\", name its column with --columns label=NAME.";
    let cut_off = "Skipped because the end of the file is cut off";
    let mut warnings = present([
        warning_on(&table.skipped.remarks, remarks).map(|warning| warning + remedy),
        warning_on(&table.skipped.cut_off, cut_off),
    ]);
    if let Some(requests) = &table.requests {
        let text = "Read without a final line break, so the latency may be cut off";
        warnings.extend(warning_on(&requests.unterminated, text));
        return warnings;
    }
    let mut needed = columns(table, |meaning| {
        meaning.is_rate_or_latency() || meaning.is_setting()
    });
    needed.retain(|column| !lines_without_value(table, column).is_empty());
    for same_gaps in grouped_by(needed, |column| lines_without_value(table, column)) {
        let verb = if same_gaps.len() == 1 { "has" } else { "have" };
        let remedy = " These lines count as one setting, so fill in merged cells.";
        let remedy = text_if(same_gaps[0].meaning.is_setting(), remedy);
        warnings.push(format!(
            "{} {verb} no value in {}.{remedy}",
            names(&same_gaps),
            describe_lines(&lines_without_value(table, same_gaps[0]))
        ));
    }
    warnings
}

fn lines_without_value(table: &RunTable, column: &Column) -> Vec<String> {
    let mut lines = Vec::new();
    for (row, text) in column.texts.iter().enumerate() {
        let is_missing =
            text.is_empty() || column.meaning.is_rate_or_latency() && column.numbers[row].is_none();
        if is_missing && table.flaws[row] != Some(Flaw::LeftOut) {
            lines.push(column.lines[row].to_string());
        }
    }
    lines
}

/// Warns of labels that differ only in case, accents or a final point, and of equal numbers such as
/// `4` and `4.0`.
fn similar_label_warnings(table: &RunTable) -> Vec<String> {
    let mut warnings = Vec::new();
    for setting in columns(table, Meaning::is_setting) {
        let labels = table
            .configurations
            .iter()
            .map(|rows| &setting.texts[rows[0]]);
        for alike in grouped_by(labels, |label| normalized_label(label)) {
            let alike = distinct(alike);
            if alike.len() > 1 {
                warnings.push(format!(
                    "The labels {alike:?} look alike, but are separate configurations."
                ));
            }
        }
    }
    warnings
}

fn normalized_label(label: &str) -> String {
    match label.replace(',', ".").parse::<f64>() {
        Ok(number) => number.to_string(),
        Err(_) => deunicode::deunicode(label.trim_end_matches('.')).to_lowercase(),
    }
}

/// Names the columns that may be settings, although the trials of a configuration differ in them.
fn merged_rows_note(table: &RunTable) -> Option<Text> {
    if let Some(requests) = &table.requests {
        let pooled = columns_at(table, &requests.pooled);
        if pooled.is_empty() {
            return None;
        }
        let text = format!(
            "Requests that differ in {} are pooled. To split them by a setting",
            names(&pooled)
        );
        return Some(advice(text, "--columns label=NAME".to_owned()));
    }
    // Unless the trials are numbered, `failures` may count the faults that the experiment has
    // injected.
    let is_trial_number = |column: &Column| {
        column.meaning == Meaning::Trial
            || column.meaning == Meaning::Ignore
                && column.basis == Basis::Chosen
                && counts_from(1, column)
    };
    let is_numbered = table.columns.iter().any(is_trial_number);
    let may_be_faults = |column: &Column| {
        column.meaning.is_outcome() && column.basis != Basis::Chosen && !is_numbered
    };
    let may_be_setting =
        |column: &&Column| column.is_unknown() && !column.is_from_path || may_be_faults(column);
    // As a label, such a column would no longer mark the failed runs.
    let explains_failure = |column: &Column| {
        table.flaws.iter().enumerate().any(|(row, flaw)| {
            matches!(flaw, Some(Flaw::Failed | Flaw::LeftOut)) && column.has_error_message(row)
        })
    };
    let mut differing: Vec<&Column> = table
        .columns
        .iter()
        .filter(may_be_setting)
        .filter(|column| !explains_failure(column))
        .filter(|column| column.varies_in(&table.configurations) && !column.names_failed_runs())
        .collect();
    // The likeliest setting comes first: it has the fewest values, and text rather than numbers.
    differing.sort_by_cached_key(|column| {
        (
            column.frequencies().len(),
            !column.has_text(),
            column.name.clone(),
        )
    });
    let option = option(Meaning::Label, &differing.first()?.name);
    let text = format!(
        "Rows that differ in {} were merged as trials. If such a column is a setting",
        names(&differing)
    );
    Some(advice(text, option))
}

/// If no rate or latency column was recognised, names the candidates for that `meaning`.
fn missing_metric_note(table: &RunTable, meaning: Meaning) -> Option<Text> {
    let is_known = |column: &Column| match meaning {
        Meaning::Rate => matches!(column.meaning, Meaning::Rate | Meaning::Load),
        _ => column.meaning.is_latency(),
    };
    let candidates: Vec<&Column> = table
        .columns
        .iter()
        .filter(|column| column.may_be(meaning))
        .collect();
    if candidates.is_empty() || table.requests.is_some() || table.columns.iter().any(is_known) {
        return None;
    }
    let (usable, scaled): (Vec<&Column>, Vec<_>) = candidates
        .into_iter()
        .partition(|column| meaning != Meaning::Rate || !column.has_other_scale());
    let condition = |columns: &[&Column]| {
        format!(
            " If it is {}{}",
            text_if(columns.len() > 1, "among "),
            names(columns)
        )
    };
    let mut text = Text::plain(format!("Found no {meaning} column."));
    if !usable.is_empty() {
        let remedy = match usable[..] {
            [only] => option(meaning, &only.name),
            _ => format!("--columns {meaning}=NAME"),
        };
        text = text.then(advice(condition(&usable), remedy));
    }
    if !scaled.is_empty() {
        let remedy = ", convert it to ops/s, and name it ops_per_s.";
        text = text.then(Text::plain(condition(&scaled) + remedy));
    }
    Some(text)
}
