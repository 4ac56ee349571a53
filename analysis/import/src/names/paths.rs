//! Turns what differs in the paths of several files into columns: `raft/nodes3.csv` has `nodes` 3
//! and `file` raft.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use telegraft_formats::csv_reader::normal_name;
use telegraft_formats::settings::Setting;

use crate::names::path_fields::{self, Field, Hints};
use crate::names::run_names;
use crate::names::words::{Meaning, Words};

/// The name of the column for the parts of a path that are not named numbers.
const FILE_COLUMN: &str = "file";

/// The name of the column for the number at the end of each path.
const NUMBER_COLUMN: &str = "file_number";

/// The name of the column for the NAME of `NAME=FILE`.
pub(crate) const NAME_COLUMN: &str = "experiment";

/// A column that is derived from the paths.
pub(crate) struct PathColumn {
    pub(crate) name: String,
    /// One value for each path.
    pub(crate) values: Vec<String>,
}

impl PathColumn {
    fn new(name: &str, values: Vec<String>) -> PathColumn {
        PathColumn {
            name: name.to_owned(),
            values,
        }
    }

    fn varies(&self) -> bool {
        self.values.iter().any(|value| *value != self.values[0])
    }
}

/// Returns the columns in which the paths differ. No two paths get the same values. `wanted` has
/// the names that the command uses, and that no header has.
pub(crate) fn read(paths: &[PathBuf], wanted: &[&str]) -> Vec<PathColumn> {
    let unclaimed = or_full_paths(differences(paths, false), paths);
    let claimed = or_full_paths(with_bench_settings(paths, wanted), paths);
    let wants_claim = wanted
        .iter()
        .any(|name| has(&claimed, name) && !has(&unclaimed, name));
    let wants_file = wanted
        .iter()
        .any(|name| column_name(name).starts_with(FILE_COLUMN));
    let mut columns = if wants_file && !wants_claim {
        unclaimed
    } else {
        claimed
    };
    let wants_number = wanted.iter().any(|name| column_name(name) == NUMBER_COLUMN);
    if wants_number && !has(&columns, NUMBER_COLUMN) {
        rename_last_numbers(&mut columns, paths);
    }
    columns
}

/// Gives the name `file_number` to the numbers of `raft_1.csv` and `raft_2.csv`, which otherwise
/// have the name `raft`.
fn rename_last_numbers(columns: &mut [PathColumn], paths: &[PathBuf]) {
    let parse = |text: &str| text.parse::<u64>().ok();
    let last_numbers: Vec<_> = paths
        .iter()
        .map(|path| parse(&last_number(path)?))
        .collect();
    let has_last_numbers = |column: &&mut PathColumn| {
        let numbers = column.values.iter().map(|value| parse(value));
        numbers.eq(last_numbers.iter().copied())
    };
    if !last_numbers.contains(&None)
        && let Some(column) = columns.iter_mut().rfind(has_last_numbers)
    {
        column.name = NUMBER_COLUMN.to_owned();
    }
}

/// Adds the column of the files' NAMEs, if any has one. Another file is named after its path. The
/// NAMEs replace the column `file` if that tells no further files apart.
pub(crate) fn add_names(
    columns: &mut Vec<PathColumn>,
    paths: &[PathBuf],
    named_files: &[(PathBuf, String)],
) {
    if named_files.is_empty() {
        return;
    }
    let name = |path: &PathBuf| match named_files.iter().find(|(file, _)| file == path) {
        Some((_, name)) => name.clone(),
        None => path.with_extension("").display().to_string(),
    };
    let names: Vec<String> = paths.iter().map(name).collect();
    let name_count = names.iter().collect::<HashSet<_>>().len();
    columns.retain(|column| {
        let pairs: HashSet<_> = names.iter().zip(&column.values).collect();
        !column.name.starts_with(FILE_COLUMN) || pairs.len() > name_count
    });
    columns.insert(0, PathColumn::new(NAME_COLUMN, names));
}

fn has(columns: &[PathColumn], wanted: &str) -> bool {
    columns
        .iter()
        .any(|column| answers_to(&column.name, wanted))
}

/// Whether a name in a command selects a column: by its name, its key, or as `replicas` selects
/// `nodes`.
pub(crate) fn answers_to(column: &str, wanted: &str) -> bool {
    let wanted = column_name(wanted);
    let meaning = Words::split(column).meaning();
    column_name(column) == wanted
        || meaning.is_some_and(|meaning| meaning.is_setting() && meaning.to_string() == wanted)
}

fn column_name(key: &str) -> String {
    normal_name(key).trim_start_matches("label_").to_owned()
}

/// Each setting of `bench` claims its number. A wanted one also claims a word, such as `none`.
fn with_bench_settings(paths: &[PathBuf], wanted: &[&str]) -> Vec<PathColumn> {
    let numbers = differences(paths, true);
    let lacking: BTreeSet<Setting> = wanted
        .iter()
        .filter(|name| !has(&numbers, name))
        .filter_map(|name| run_names::setting_named(&column_name(name)))
        .collect();
    let mut rests = paths.to_vec();
    let mut columns: Vec<PathColumn> = lacking
        .into_iter()
        .filter_map(|setting| extract_bench_setting(&mut rests, setting))
        .collect();
    columns.extend(differences(&rests, true));
    columns
}

/// Falls back to the full paths, if the columns do not tell all paths apart.
fn or_full_paths(columns: Vec<PathColumn>, paths: &[PathBuf]) -> Vec<PathColumn> {
    let row = |at: usize| columns.iter().map(|column| &column.values[at]).collect();
    let distinct_rows: HashSet<Vec<&String>> = (0..paths.len()).map(row).collect();
    if distinct_rows.len() < paths.len() {
        let full_paths = paths.iter().map(|path| path.display().to_string());
        return vec![PathColumn::new(FILE_COLUMN, full_paths.collect())];
    }
    columns
}

fn differences(paths: &[PathBuf], knows_bench_settings: bool) -> Vec<PathColumn> {
    let mut fields_by_path = split_all(paths, knows_bench_settings);
    let mut columns = extract_settings(&mut fields_by_path);
    remove_common_ends(&mut fields_by_path);
    columns.extend(file_columns(&fields_by_path));
    columns.retain(PathColumn::varies);
    columns
}

/// Moves a setting from the names of sample files into a column, if one of them has it.
fn extract_bench_setting(paths: &mut [PathBuf], setting: Setting) -> Option<PathColumn> {
    // The system `null` has no replicas, and none of their settings.
    let absent = if setting == Setting::Replicas {
        "0"
    } else {
        ""
    };
    let mut values = vec![absent.to_owned(); paths.len()];
    for (path, value) in paths.iter_mut().zip(&mut values) {
        if let Some(taken) = run_names::take_setting(path, setting) {
            (*path, *value) = taken;
        }
    }
    let is_present = values.iter().any(|value| value != absent);
    is_present.then(|| PathColumn::new(&normal_name(setting.name()), values))
}

/// Moves each setting that every path has exactly once into a column.
fn extract_settings(paths: &mut [Vec<Field>]) -> Vec<PathColumn> {
    let settings = paths[0].iter().filter_map(|field| field.setting.clone());
    let names: Vec<String> = settings.map(|setting| setting.name).collect();
    let mut columns = Vec::new();
    for name in names {
        let value = |field: &Field| setting_value(field, &name);
        let occurs_once = |fields: &Vec<Field>| fields.iter().filter_map(value).count() == 1;
        if name != FILE_COLUMN && paths.iter().all(occurs_once) {
            let values = paths.iter().flatten().filter_map(value).collect();
            columns.push(PathColumn::new(&name, values));
            for fields in paths.iter_mut() {
                fields.retain(|field| value(field).is_none());
            }
        }
    }
    columns
}

/// Joins the fields into the column `file`. If all paths end with a number, adds `file_number`.
fn file_columns(paths: &[Vec<Field>]) -> Vec<PathColumn> {
    let labels: Vec<String> = paths.iter().map(|fields| join_fields(fields)).collect();
    let mut words = Vec::new();
    let mut numbers = Vec::new();
    for label in &labels {
        let Some((word, number)) = split_trailing_number(label) else {
            return vec![PathColumn::new(FILE_COLUMN, labels)];
        };
        words.push(word);
        numbers.push(number);
    }
    vec![
        PathColumn::new(FILE_COLUMN, words),
        PathColumn::new(NUMBER_COLUMN, numbers),
    ]
}

fn setting_value(field: &Field, name: &str) -> Option<String> {
    let setting = field.setting.as_ref()?;
    if setting.name != name {
        return None;
    }
    Some(setting.number.clone())
}

/// Removes the common suffix, and then the common prefix. No path loses its last field.
fn remove_common_ends(paths: &mut [Vec<Field>]) {
    while paths
        .iter()
        .all(|fields| fields.len() > 1 && fields.last() == paths[0].last())
    {
        for fields in paths.iter_mut() {
            fields.pop();
        }
    }
    while paths
        .iter()
        .all(|fields| fields.len() > 1 && fields.first() == paths[0].first())
    {
        for fields in paths.iter_mut() {
            fields.remove(0);
        }
    }
}

fn join_fields(fields: &[Field]) -> String {
    if fields.is_empty() {
        return "-".to_owned();
    }
    let texts: Vec<&str> = fields.iter().map(|field| field.text.as_str()).collect();
    texts.join("-")
}

/// Splits `raft-1` into `raft` and `1`.
fn split_trailing_number(text: &str) -> Option<(String, String)> {
    let (word, number) = text.rsplit_once('-')?;
    let is_numbered = !word.contains(char::is_numeric) && number.parse::<u64>().is_ok();
    if !is_numbered {
        return None;
    }
    Some((word.to_owned(), number.to_owned()))
}

/// Splits each path. `run_1_nodes_3` has 3 nodes only if the runs are numbered like trials.
fn split_all(paths: &[PathBuf], knows_bench_settings: bool) -> Vec<Vec<Field>> {
    let last_numbers: Vec<String> = paths.iter().filter_map(|path| last_number(path)).collect();
    // Assume that `run` is followed by a trial number, and then check the numbers that this gives.
    let mut hints = Hints {
        after_trial_word: true,
        at_end: count_up(&sorted_numbers(&last_numbers)),
        knows_bench_settings,
    };
    let mut trials = Vec::new();
    for field in paths
        .iter()
        .flat_map(|path| path_fields::split(path, hints))
    {
        if let Some(setting) = field.setting
            && Words::split(&setting.name).meaning() == Some(Meaning::Trial)
        {
            trials.push(setting.number);
        }
    }
    hints.after_trial_word = are_trial_numbers(&trials);
    paths
        .iter()
        .map(|path| path_fields::split(path, hints))
        .collect()
}

fn last_number(path: &Path) -> Option<String> {
    let text = path.to_string_lossy();
    let mut numbers = text.rsplit(|letter: char| !letter.is_ascii_digit());
    numbers.find(|digits| !digits.is_empty()).map(str::to_owned)
}

/// Whether the numbers count up, although a few trials may be missing. `run_100` and `run_500` have
/// a setting instead, and so have the even steps 1, 3 and 5.
pub(crate) fn are_trial_numbers(texts: &[String]) -> bool {
    let numbers = sorted_numbers(texts);
    match numbers[..] {
        [1, 3] => true,
        [first, _, .., last] => {
            let most_are_present = last - first < 2 * numbers.len() as u64 - 1;
            most_are_present && numbers.windows(2).any(count_up)
        }
        _ => count_up(&numbers),
    }
}

/// Returns the distinct numbers; none unless all texts are whole numbers.
pub(crate) fn sorted_numbers(texts: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<u64> {
    let parsed = texts.into_iter().map(|text| text.as_ref().parse().ok());
    let numbers: Option<BTreeSet<u64>> = parsed.collect();
    numbers.into_iter().flatten().collect()
}

/// Whether ascending numbers have no gap.
pub(crate) fn count_up(numbers: &[u64]) -> bool {
    match *numbers {
        [] => false,
        [only] => only <= 1,
        [first, .., last] => last - first < numbers.len() as u64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_between_paths_become_columns() {
        for (paths, expected) in [
            ("nodes3.csv", ""),
            ("nodes3.csv ./nodes5.csv", "nodes=3,5"),
            ("/a/3-nodes/out.csv /a/15-nodes/out.csv", "nodes=3,15"),
            ("raft_3_nodes.csv raft_5_nodes.csv", "nodes=3,5"),
            (
                "r_3nodes_8clients.csv r_5nodes_1clients.csv",
                "nodes=3,5 clients=8,1",
            ),
            (
                "nodes_3_clients_8.csv nodes_5_clients_1.csv",
                "nodes=3,5 clients=8,1",
            ),
            ("batch_8_run_1.csv batch_1_run_2.csv", "batch=8,1 run=1,2"),
            ("rtt_0.5ms.csv rtt20ms.csv", "rtt_ms=0.5,20"),
            (
                "x/raft/n=3.csv x/multi_paxos/n=5.csv",
                "n=3,5 file=raft,multi-paxos",
            ),
            (
                "raft_3_nodes_1.csv raft_5_nodes_2.csv",
                "file=raft-3-nodes-1,raft-5-nodes-2",
            ),
            ("out.csv out_tls.csv", "file=out,out-tls"),
            ("raft_1.csv paxos_2.csv", "file=raft,paxos file_number=1,2"),
            ("3_nodes_8_clients.csv 5_nodes_8_clients.csv", "nodes=3,5"),
            (
                "1_nodes_3_clients_8.csv 1_nodes_5_clients_8.csv",
                "file=1-nodes-3-clients-8,1-nodes-5-clients-8",
            ),
            ("run_3_nodes.csv run_5_nodes.csv", "nodes=3,5"),
            (
                "01_nodes_3.csv 02_nodes_5.csv",
                "file=01-nodes-3,02-nodes-5",
            ),
            (
                "r_10_w_2_x.csv r_20_w_4_x.csv",
                "file=r-10-w-2-x,r-20-w-4-x",
            ),
            ("r_10_w_1.csv r_20_w_1.csv", "file=r-10-w-1,r-20-w-1"),
            ("r_w-10_x-2.csv r_w-20_x-4.csv", "w=10,20 x=2,4"),
            ("w=10_out.csv w=20_out.csv", "w=10,20"),
            ("nodes_3_out.csv nodes_5_out.csv", "nodes=3,5"),
            ("run_1_nodes_3.csv run_2_nodes_5.csv", "run=1,2 nodes=3,5"),
            (
                "run_3_nodes_1.csv run_5_nodes_2.csv",
                "file=run-3-nodes-1,run-5-nodes-2",
            ),
            (
                "8_io_threads_1.csv 9_io_threads_2.csv",
                "io=8,9 file_number=1,2",
            ),
            ("n_3_c_1.csv n_5_c_8.csv", "n=3,5 c=1,8"),
            ("loss_0_5.csv loss_1_5.csv", "file=loss-0-5,loss-1-5"),
            ("batch_8_out.csv batch_64_out.csv", "batch=8,64"),
            ("reads_8_threads.csv reads_64_threads.csv", "threads=8,64"),
            (
                "3_replicas_8_clients.csv 5_replicas_8_clients.csv",
                "replicas=3,5",
            ),
            (
                "x-3-chat-rtt-1ms-batch-1-t1.csv x-3-chat-rtt-5ms-batch-8-t1.csv",
                "rtt_ms=1,5 batch=1,8",
            ),
            ("a.csv a.tsv", "file=a.csv,a.tsv"),
        ] {
            let paths: Vec<PathBuf> = paths.split(' ').map(PathBuf::from).collect();
            let found = read(&paths, &[]).into_iter();
            let found: Vec<_> = found
                .map(|column| format!("{}={}", column.name, column.values.join(",")))
                .collect();
            assert_eq!(found.join(" "), expected);
        }
    }
}
