//! Finds the settings among the columns that have no meaning yet. The order of the columns decides
//! nothing.
//!
//! 1. A well-known name, such as `threads`, is a setting.
//! 2. While rows agree in all settings and in the number of their trial, a column that tells them
//!    apart becomes a label. Columns with few values come first, because a setting has fewer than a
//!    measurement that follows from it.
//! 3. A label that the later ones have made needless is dropped.
//! 4. A column that halves the trials of every configuration, or splits them into other equal
//!    parts, is a label. Numbers do not split trials whose numbering starts again in each
//!    configuration.
//! 5. A column that changes only where the settings do is a label too, because it is confounded
//!    with them.
//!
//! The number of an election, such as `term`, becomes a label only if the trials start again with
//! it, or it splits the rows into equal parts. `doubts.rs` asks about the columns that remain.

use crate::columns::cell::{UNNAMED, is_number};
use crate::columns::column::{Basis, Column, groups, groups_by, having, positions};
use crate::columns::spelling;
use crate::error::Refusal;
use crate::names::paths;
use crate::names::words::{Meaning, is_missing, is_percentage};
use crate::runs::flaws::has_result;

/// The most settings that vary. The report compares along each.
pub(crate) const MAX_SETTINGS: usize = 32;

/// The endings of the files from which scripts collect results.
const FILE_ENDINGS: [&str; 6] = [".json", ".csv", ".txt", ".log", ".out", ".dat"];

/// Rates that differ by this factor or more are not trials of one configuration.
pub const RATES_APART: f64 = 2.0;

/// Like `RATES_APART`, for latencies. Tail latencies vary more than rates.
pub const LATENCIES_APART: f64 = 3.0;

/// Replaces `RATES_APART` if the latencies are far apart too.
const MIN_STEEP_RATE_SPREAD: f64 = 1.3;

/// From this factor on, whole numbers may be a setting although they do not look chosen.
const MIN_SETTING_SPREAD: f64 = 2.0;

/// A column that may be a setting.
struct Candidate {
    position: usize,
    is_text: bool,
    /// Whether the column names the run, by a file name or by the values of other columns.
    is_run_name: bool,
    /// Whether the numbers look chosen by an experimenter rather than measured.
    looks_chosen: bool,
    distinct_values: usize,
}

pub(crate) fn find(columns: &mut [Column]) -> Result<(), Refusal> {
    columns.iter_mut().for_each(classify_by_name);
    let mut candidates = candidates(columns);
    let has_trial_numbers = columns.iter().any(is_restarting_trial_number);
    // Numbers that start again for each `epoch` show that it is a setting.
    if !has_trial_numbers {
        let configurations = groups_by(columns, Meaning::is_setting);
        candidates.retain(|candidate| {
            let column = &columns[candidate.position];
            candidate.is_text
                || !column.is_measured_count()
                || splits_evenly(column, &configurations)
        });
    }
    let guessed_value_counts = label_distinguishing_columns(columns, &candidates)?;
    let configurations = label_even_splits(columns, &candidates, has_trial_numbers);
    label_dependent_columns(columns, &candidates, &configurations, &guessed_value_counts);
    let varied = having(columns, Meaning::is_setting).filter(|column| column.varies());
    check_setting_count(varied.count())
}

pub(crate) fn is_trial_number(column: &Column) -> bool {
    column.meaning == Meaning::Trial && column.varies()
}

/// Whether trial numbers start again in each configuration: at most two thirds are distinct.
/// Other numbers may count the runs of all configurations.
pub(crate) fn is_restarting_trial_number(column: &Column) -> bool {
    is_trial_number(column) && 3 * column.frequencies().len() <= 2 * column.texts.len()
}

/// Applies rules 2 and 3. Returns the number of distinct values of each new numeric label.
fn label_distinguishing_columns(
    columns: &mut [Column],
    candidates: &[Candidate],
) -> Result<Vec<usize>, Refusal> {
    let rows = columns[0].texts.len();
    let trial_position = columns.iter().position(is_restarting_trial_number);
    let has_running_number = columns.iter().any(is_trial_number) && trial_position.is_none();
    let known_keys: Vec<&Column> = columns
        .iter()
        .filter(|column| column.meaning.is_setting() || is_restarting_trial_number(column))
        .collect();
    let group_with = |labels: &[&Candidate]| {
        let labels = labels.iter().map(|candidate| &columns[candidate.position]);
        groups(rows, labels.chain(known_keys.iter().copied()))
    };
    let mut new_labels = Vec::new();
    let mut runs = group_with(&[]);
    for candidate in candidates {
        let column = &columns[candidate.position];
        // A counter is often small, and so looks round.
        let may_split = match trial_position {
            _ if candidate.is_text => {
                !has_running_number || all_values_repeat(column) || !candidate.is_run_name
            }
            _ if column.words().suggests_setting() => true,
            Some(trial) => {
                all_values_repeat(column) || starts_with_first_trial(column, &columns[trial])
            }
            None => !has_running_number || has_sweep_pattern(column, &runs),
        };
        let has_wide_spread = |rows: &Vec<usize>| column.spread_in(rows) >= MIN_SETTING_SPREAD;
        let is_likely_setting =
            candidate.is_text || candidate.looks_chosen || runs.iter().any(has_wide_spread);
        if is_likely_setting && may_split && column.varies_in(&runs) {
            new_labels.push(candidate);
            check_setting_count(new_labels.len())?;
            runs = group_with(&new_labels);
        }
    }
    for nth in (0..new_labels.len()).rev() {
        let others = [&new_labels[..nth], &new_labels[nth + 1..]].concat();
        if group_with(&others).len() == runs.len() {
            new_labels = others;
        }
    }
    let guessed_value_counts: Vec<usize> = new_labels
        .iter()
        .filter(|label| !label.is_text)
        .map(|label| label.distinct_values)
        .collect();
    let varying_known = known_keys.iter().filter(|column| column.varies()).count();
    let has_several_settings = new_labels.len() + varying_known > 1;
    for candidate in new_labels {
        columns[candidate.position].meaning = Meaning::Label;
        let may_be_row_id = has_several_settings && candidate.distinct_values == rows;
        if !candidate.is_text || candidate.is_run_name || may_be_row_id {
            columns[candidate.position].basis = Basis::Guessed;
        }
    }
    Ok(guessed_value_counts)
}

/// Applies rule 4. Returns the rows of each resulting configuration.
fn label_even_splits(
    columns: &mut [Column],
    candidates: &[Candidate],
    has_trial_numbers: bool,
) -> Vec<Vec<usize>> {
    let mut configurations = groups_by(columns, Meaning::is_setting);
    let faults = positions(columns, |column| {
        column.may_have_injected_faults() && is_round(column)
    });
    let candidate_positions = candidates.iter().map(|candidate| candidate.position);
    for position in candidate_positions.chain(faults) {
        let column = &columns[position];
        let may_split = !has_trial_numbers
            || column.has_text()
            || column.words().suggests_setting()
            || column.varies_in(&groups_by(columns, Meaning::identifies_run));
        if may_split && splits_evenly(column, &configurations) {
            columns[position].meaning = Meaning::Label;
            columns[position].basis = Basis::Guessed;
            configurations = groups_by(columns, Meaning::is_setting);
        }
    }
    configurations
}

/// Applies rule 5, and marks the names that only repeat other columns.
fn label_dependent_columns(
    columns: &mut [Column],
    candidates: &[Candidate],
    configurations: &[Vec<usize>],
    guessed_value_counts: &[usize],
) {
    let has_trials = 2 * configurations.len() <= columns[0].texts.len();
    for candidate in candidates {
        let column = &mut columns[candidate.position];
        if column.meaning == Meaning::Label {
            continue;
        } else if candidate.is_run_name
            && column.varies()
            && !(all_values_repeat(column) && column.varies_in(configurations))
        {
            column.basis = Basis::Repeats;
        } else if column.varies_in(configurations) {
            continue;
        } else if candidate.is_text
            && (all_values_repeat(column) || !column.words().has_per_second("per"))
        {
            // `Transfer/sec` is measured, also if its cells are `1.2MB`.
            column.meaning = Meaning::Label;
            // No row needs this column, and a text that differs in every row may be measured.
            if column.varies() && candidate.distinct_values == column.texts.len() {
                column.basis = Basis::Guessed;
            }
        } else if !candidate.is_text
            && column.varies()
            && is_dependent_setting(column, guessed_value_counts, has_trials)
        {
            column.meaning = Meaning::Label;
            column.basis = Basis::Dependent;
        }
    }
}

/// Whether each value occurs in the first trial, as the values of a setting do.
fn starts_with_first_trial(column: &Column, trial: &Column) -> bool {
    let has_first = |rows: &Vec<usize>| rows.iter().any(|row| trial.texts[*row] == trial.texts[0]);
    groups(column.texts.len(), [column]).iter().all(has_first)
}

/// Whether the numbers form blocks, equal parts or a wide sweep in round steps.
fn has_sweep_pattern(column: &Column, runs: &[Vec<usize>]) -> bool {
    let is_in_blocks = column
        .texts
        .chunk_by(PartialEq::eq)
        .all(|block| block.len() > 1);
    let is_stepped = is_round(column) && is_wide_sweep(column) && spread(column).is_finite();
    is_in_blocks || is_stepped || splits_evenly(column, runs)
}

/// Whether the values count up without a gap, as those of requests and clients do: `0, 1, 2, 3` or
/// `c1, c2, c3, c4`.
pub(crate) fn is_counter(column: &Column) -> bool {
    let texts = column.texts.iter();
    let endings = texts.filter_map(|text| text.rsplit(|c: char| !c.is_ascii_digit()).next());
    let numbers = paths::sorted_numbers(endings);
    numbers.len() > 3 && paths::count_up(&numbers)
}

/// Marks a label from the paths as dependent if the settings in the files already determine it.
pub(crate) fn mark_dependent_path_labels(columns: &mut [Column]) {
    let in_files = columns.iter().filter(|column| {
        column.meaning.is_setting()
            && !column.is_from_path
            && !matches!(column.basis, Basis::Dependent | Basis::Outcome)
    });
    let configurations = groups(columns[0].texts.len(), in_files);
    for column in columns.iter_mut().filter(|column| column.is_from_path) {
        if column.meaning == Meaning::Label
            && column.basis == Basis::ByName
            && !column.varies_in(&configurations)
        {
            column.basis = Basis::Dependent;
        }
    }
}

fn check_setting_count(count: usize) -> Result<(), Refusal> {
    if count > MAX_SETTINGS {
        return Err(Refusal::TooWide(MAX_SETTINGS, "settings that vary"));
    }
    Ok(())
}

fn classify_by_name(column: &mut Column) {
    if column.meaning == Meaning::Trial && column.basis != Basis::Chosen && column.has_text() {
        // A column `run` may hold names. `run1` and `run2` are trial numbers only if they recur.
        let first = letters(&column.texts[0]);
        if !all_values_repeat(column) || column.texts.iter().any(|text| letters(text) != first) {
            column.meaning = Meaning::Ignore;
        }
    } else if column.is_unknown()
        && !column.is_decided()
        && !column.is_pivoted
        && !column.is_from_path
        && column.words().is_setting()
        && column.varies()
        && !column.has_text()
        && looks_chosen(column)
    {
        column.meaning = Meaning::Label;
    }
}

/// Whether the cells look like the values of a setting, and not like measurements.
fn has_setting_values(column: &Column, has_words: bool) -> bool {
    let words = column.words();
    let is_text = column.has_text();
    if words.is_amount() && !has_words {
        !is_text && is_round(column) && (all_values_repeat(column) || is_wide_sweep(column))
    } else if is_text {
        all_values_repeat(column) || !is_measured_text(column)
    } else if words.meaning().is_some_and(Meaning::is_rate_or_latency) {
        // A second rate, or a latency without a statistic in its name.
        all_values_repeat(column) || is_round(column) && spread(column) >= MIN_SETTING_SPREAD
    } else {
        // The index that pandas and R write has no name.
        !column.name.starts_with(UNNAMED) && (column.is_whole() || looks_chosen(column))
    }
}

fn may_be_setting(column: &Column) -> bool {
    let words = column.words();
    let is_word = |text: &String| text.starts_with(char::is_alphabetic) && !is_missing(text);
    let has_words =
        column.texts.iter().any(is_word) && !(words.has("id") && has_serial_ids(column));
    let is_unassigned = column.is_unknown() && column.basis == Basis::ByName && !column.is_pivoted;
    is_unassigned
        && !is_percentage(&column.name)
        && has_setting_values(column, has_words)
        && !words.is_incidental(has_words)
}

/// Whether a column that seems to name failed runs names a planned fault, as `follower_status` may:
/// all those runs have a result, and the column splits each configuration evenly.
fn names_planned_faults(column: &Column, columns: &[Column]) -> bool {
    let is_key = |other: &&Column| {
        let is_likely_label = other.has_text() && all_values_repeat(other) && may_be_setting(other);
        other.meaning.is_setting() || is_likely_label && !other.names_failed_runs()
    };
    let configurations = groups(column.texts.len(), columns.iter().filter(is_key));
    let failed = column.failed_runs();
    failed.iter().all(|row| has_result(columns, *row)) && splits_evenly(column, &configurations)
}

/// Returns the columns that may be settings, the most likely first.
fn candidates(columns: &[Column]) -> Vec<Candidate> {
    let mut found = Vec::new();
    for (position, column) in columns.iter().enumerate() {
        if !may_be_setting(column)
            || column.names_failed_runs() && !names_planned_faults(column, columns)
        {
            continue;
        }
        let is_text = column.has_text();
        found.push(Candidate {
            position,
            is_text,
            is_run_name: is_text
                && (is_file_name(column) || is_composed_of_others(column, columns)),
            looks_chosen: looks_chosen(column),
            distinct_values: column.frequencies().len(),
        });
    }
    found.sort_by_cached_key(|candidate| {
        let column = &columns[candidate.position];
        let signs_of_setting = [
            candidate.is_text,
            candidate.looks_chosen,
            column.words().suggests_setting(),
            is_round(column),
            is_sweep(column),
        ];
        let text_bytes: usize = column.texts.iter().map(String::len).sum();
        // `false` sorts first: run names come last, and each sign of a setting breaks a tie.
        (
            candidate.is_run_name,
            candidate.distinct_values,
            signs_of_setting.map(|is_present| !is_present),
            text_bytes,
            &column.name,
        )
    });
    found
}

fn letters(text: &str) -> String {
    text.chars()
        .filter(|character| character.is_alphabetic())
        .collect()
}

/// Whether the cells are hashes, or the same letters with other numbers.
pub(crate) fn has_serial_ids(column: &Column) -> bool {
    const SHORTEST_HASH: usize = 6;
    let is_hash = |text: &String| {
        text.len() >= SHORTEST_HASH
            && text
                .chars()
                .all(|character| character.is_ascii_hexdigit() || character == '-')
    };
    let first = letters(&column.texts[0]);
    column.texts.iter().all(is_hash)
        || !all_values_repeat(column) && column.texts.iter().all(|text| letters(text) == first)
}

fn is_file_name(column: &Column) -> bool {
    let is_file = |text: &String| FILE_ENDINGS.iter().any(|ending| text.ends_with(ending));
    column.texts.iter().all(is_file)
}

/// Whether the cells have the values of other columns, and otherwise the same letters, as
/// `n3-cache-on` has.
fn is_composed_of_others(column: &Column, columns: &[Column]) -> bool {
    /// The number of rows to compare, spread evenly over the table.
    const SAMPLE: usize = 200;
    let rows = || (0..column.texts.len()).step_by(column.texts.len().div_ceil(SAMPLE).max(1));
    let is_component = |other: &&Column| {
        let is_inside = |row: usize| {
            let whole = &column.texts[row];
            let part = &other.texts[row];
            (1..whole.len()).contains(&part.len()) && whole.contains(part.as_str())
        };
        !other.meaning.is_measurement() && rows().all(is_inside) && other.varies()
    };
    let parts: Vec<&Column> = columns
        .iter()
        .filter(is_component)
        .take(MAX_SETTINGS)
        .collect();
    let remaining_letters = |row: usize| {
        let mut text = column.texts[row].clone();
        for part in &parts {
            let value = part.texts[row].as_str();
            if !is_number(value) {
                text = text.replacen(value, "", 1);
            }
        }
        letters(&text)
    };
    !parts.is_empty() && rows().all(|row| remaining_letters(row) == remaining_letters(0))
}

/// Whether the numbers look chosen by an experimenter rather than measured.
pub(crate) fn looks_chosen(column: &Column) -> bool {
    let is_short = |number: &f64| number.fract() == 0.0 || digits(*number).len() <= 3;
    is_round(column)
        || all_values_repeat(column)
        || spelling::has_number_like_names(column)
        || is_sweep(column) && column.numbers.iter().flatten().all(is_short)
}

/// Whether numbers that tell no rows apart are still a setting.
fn is_dependent_setting(column: &Column, guessed_value_counts: &[usize], has_trials: bool) -> bool {
    // The column could have been guessed instead of a label with equally many values.
    let is_alternative_label = guessed_value_counts.contains(&column.frequencies().len())
        && column.is_whole()
        && is_sweep(column);
    is_alternative_label || is_round(column) && (has_trials || all_values_repeat(column))
}

/// Whether each value is in several rows.
fn all_values_repeat(column: &Column) -> bool {
    column.frequencies().iter().all(|count| *count > 1)
}

fn is_round(column: &Column) -> bool {
    column
        .numbers
        .iter()
        .flatten()
        .all(|number| is_round_number(*number))
}

/// Whether people would choose the number: 0.5, 64, 125, 1,500 or 4,096.
pub(crate) fn is_round_number(number: f64) -> bool {
    let digits = digits(number);
    let is_quarter = digits.len() == 3 && (digits.ends_with("25") || digits.ends_with("75"));
    digits.len() <= 2 || is_quarter || number.abs().log2().fract() == 0.0
}

/// Returns the significant digits.
pub(crate) fn digits(number: f64) -> String {
    let digits = number.abs().to_string().replace('.', "");
    digits.trim_matches('0').to_owned()
}

/// Whether the numbers rise or fall at least tenfold. Those of `id` only count the rows.
fn is_wide_sweep(column: &Column) -> bool {
    is_sweep(column) && spread(column) >= 10.0 && !column.words().has("id")
}

fn spread(column: &Column) -> f64 {
    let all_rows: Vec<usize> = (0..column.texts.len()).collect();
    column.spread_in(&all_rows)
}

/// Whether the cells begin with numbers that nobody would choose, as `1.23MB` and time stamps do.
fn is_measured_text(column: &Column) -> bool {
    let leading_number = |text: &String| {
        text.split(|character: char| !character.is_ascii_digit() && character != '.')
            .next()?
            .parse()
            .ok()
    };
    let numbers: Option<Vec<f64>> = column.texts.iter().map(leading_number).collect();
    numbers.is_some_and(|all| !all.into_iter().all(is_round_number))
}

/// Whether the column's values split each group into equal parts of several rows. A measured
/// count rarely does so.
fn splits_evenly(column: &Column, groups: &[Vec<usize>]) -> bool {
    groups.iter().all(|rows| {
        let mut texts: Vec<&String> = rows.iter().map(|row| &column.texts[*row]).collect();
        texts.sort();
        let sizes: Vec<usize> = texts.chunk_by(PartialEq::eq).map(<[_]>::len).collect();
        sizes.len() > 1 && sizes.iter().all(|size| *size == sizes[0] && *size > 1)
    })
}

fn is_sweep(column: &Column) -> bool {
    is_monotonic(column.numbers.iter().flatten().copied().collect())
}

/// Whether at least three different numbers only rise or only fall.
pub(crate) fn is_monotonic(mut numbers: Vec<f64>) -> bool {
    numbers.dedup();
    numbers.len() > 2 && (numbers.is_sorted() || numbers.iter().rev().is_sorted())
}

/// Treats the rate as the offered load, if a configuration's rows form a latency-throughput curve.
pub(crate) fn find_load(columns: &mut [Column]) {
    let rates = positions(columns, |column| column.meaning == Meaning::Rate);
    let [at] = rates[..] else { return };
    let rate = &columns[at];
    let is_curve = |rows: &&Vec<usize>| {
        let rates = rate.numbers_in(rows);
        let spread = rate.spread_in(rows);
        let looks_chosen =
            rates.iter().all(|number| is_round_number(*number)) || is_monotonic(rates);
        let mut latencies = columns.iter().filter(|column| column.meaning.is_latency());
        latencies.any(|latency| {
            let times = latency.numbers_in(rows);
            let is_steep = looks_chosen
                && spread >= MIN_STEEP_RATE_SPREAD
                && latency.spread_in(rows) >= LATENCIES_APART;
            if times.is_empty() {
                return false;
            }
            let is_rate_sweep = spread >= RATES_APART && (looks_chosen || is_monotonic(times));
            is_steep || is_rate_sweep
        })
    };
    let mut runs = groups_by(columns, Meaning::identifies_run);
    runs.retain(|rows| rows.len() > 1);
    let curves = runs.iter().filter(is_curve).count();
    let may_be_load = rate.basis == Basis::ByName && !rate.numbers.contains(&Some(0.0));
    let has_load = columns.iter().any(|column| column.meaning == Meaning::Load);
    // Require curves in half of the groups, because one outlier can look like a curve.
    if may_be_load && !has_load && curves > 0 && 2 * curves >= runs.len() {
        columns[at].meaning = Meaning::Load;
        columns[at].basis = Basis::Guessed;
    }
}
