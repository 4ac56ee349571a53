//! In random experiments, a reader finds each row's true settings in its labels and the description.

use std::path::Path;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;
use telegraft_analysis::report::query::{PlotFormat, PlotLayout, TableFormat, TableLayout};
use telegraft_test_support::{ensure_column, set_cells};

use crate::fixtures::{Variant, steady_sweep};
use crate::query::query;

/// A value of a setting, in the words of each place.
struct Choice {
    /// Its cell in `runs.csv`.
    cell: &'static str,
    /// The word by which a reader knows it in a label. Empty if only its absence tells.
    word: &'static str,
    /// How an exception names the rows that have it.
    name: &'static str,
    /// How the description states it.
    phrase: &'static str,
}

const fn choice(cell: &'static str, word: &'static str, phrase: &'static str) -> Choice {
    Choice {
        cell,
        word,
        name: phrase,
        phrase,
    }
}

struct Setting {
    columns: &'static [&'static str],
    /// Whether readers assume the first choice.
    has_default: bool,
    choices: &'static [Choice],
}

const SETTINGS: [Setting; 7] = [
    Setting {
        columns: &["workload"],
        has_default: false,
        choices: &[
            Choice {
                name: "ant",
                ..choice("ant", "ant", "ant workload")
            },
            Choice {
                name: "bee",
                ..choice("bee", "bee", "bee workload")
            },
            Choice {
                name: "cat",
                ..choice("cat", "cat", "cat workload")
            },
        ],
    },
    Setting {
        columns: &["replicas", "audited_replicas"],
        has_default: false,
        choices: &[
            choice("3", "3", "3 replicas"),
            choice("5", "5", "5 replicas"),
        ],
    },
    Setting {
        columns: &["clients", "connections"],
        has_default: true,
        choices: &[
            choice("64", "64", "64 clients"),
            choice("12", "12", "12 clients"),
            choice("29", "29", "29 clients"),
        ],
    },
    Setting {
        columns: &["message_bytes"],
        has_default: true,
        choices: &[
            choice("128", "128", "128-byte messages"),
            choice("777", "777", "777-byte messages"),
        ],
    },
    Setting {
        columns: &["rtt_us"],
        has_default: true,
        choices: &[
            choice("0", "", "no added RTT"),
            choice("17000", "17", "17 ms RTT"),
            choice("23000", "23", "23 ms RTT"),
        ],
    },
    Setting {
        columns: &["sync_time_us"],
        has_default: true,
        choices: &[
            choice("0", "", "no added fsync latency"),
            choice("19000", "19", "19 ms fsync latency"),
        ],
    },
    Setting {
        columns: &["round_trips"],
        has_default: true,
        choices: &[
            choice("", "", "sites none"),
            Choice {
                name: "sites world",
                ..choice("world", "world", "the network “world”")
            },
        ],
    },
];

/// The index of a choice for each setting.
type Configuration = [usize; SETTINGS.len()];

/// Draws configurations in which each setting is constant, follows from the workload, or is free.
fn configurations() -> impl Strategy<Value = Vec<Configuration>> {
    let draws = prop::collection::vec(prop::array::uniform7(0..6_usize), 3..9);
    (draws, prop::array::uniform7(0..4_u8)).prop_map(|(draws, modes)| {
        let mut all: Vec<Configuration> = Vec::new();
        for draw in &draws {
            let workload = draw[0] % SETTINGS[0].choices.len();
            all.push(std::array::from_fn(|at| {
                let source = match modes[at] {
                    0 => &draws[0],
                    1 | 2 if at > 0 => &draws[workload],
                    _ => draw,
                };
                source[at] % SETTINGS[at].choices.len()
            }));
        }
        all.sort_unstable();
        all.dedup();
        all
    })
}

/// Configuration n takes n + 1 seconds for each operation, so that its latency identifies its row.
fn write(path: &Path, all: &[Configuration]) {
    let variant = |nth: usize| -> Variant {
        Box::new(move |row| row.response_mean_us = Some((nth + 1) as f64 * 1e6))
    };
    steady_sweep(path, 1, &(0..all.len()).map(variant).collect::<Vec<_>>());
    let runs = path.join("runs.csv");
    for (nth, configuration) in all.iter().enumerate() {
        let run = format!("variant-{nth}-t1");
        for (setting, chosen) in SETTINGS.iter().zip(configuration) {
            for column in setting.columns {
                ensure_column(&runs, column);
                let cell = setting.choices[*chosen].cell;
                set_cells(&runs, column, cell, |_, row| {
                    row.iter().any(|cell| cell == run)
                });
            }
        }
    }
}

/// What a reader sees of one output.
#[derive(Debug)]
struct Output {
    description: String,
    /// Whether the description may lack whole settings, as that of a small plot does.
    is_partial: bool,
    /// The label of each row, with its latency in milliseconds.
    rows: Vec<(String, f64)>,
}

fn read_table(table: &Value) -> Output {
    const LABELS: &str =
        "workload system replicas clients message_bytes rtt_ms sync_time_ms round_trips";
    let mut notes = table["notes"].as_array().unwrap().iter();
    let description = notes.find_map(|note| note.as_str()?.strip_prefix("Set-up: "));
    let row = |row: &Value| {
        let cells: Vec<String> = LABELS.split(' ').map(|key| row[key].to_string()).collect();
        (cells.join(" "), row["p50_ms"].as_f64().unwrap())
    };
    Output {
        description: description.unwrap_or_default().to_owned(),
        is_partial: false,
        rows: table["rows"].as_array().unwrap().iter().map(row).collect(),
    }
}

/// Returns `None` if the legend alone is too large for this size.
fn read_plot(path: &Path, size: &str) -> Option<Output> {
    let layout = PlotLayout {
        cdf: true,
        size: Some(size.parse().unwrap()),
        format: PlotFormat::Json,
        ..PlotLayout::default()
    };
    let plot: Value = serde_json::from_slice(&query(path).plot(&layout).ok()?.bytes).unwrap();
    let points = plot["points"].as_array().unwrap().iter();
    Some(Output {
        description: plot["subtitle"].as_str().unwrap().to_owned(),
        is_partial: plot["notes"]
            .to_string()
            .contains("no room for its whole set-up"),
        rows: points
            .map(|point| (point["series"].to_string(), point["x"].as_f64().unwrap()))
            .collect(),
    })
}

/// Reads `table`, the report's table of latencies, a large plot and a narrow one.
fn outputs(path: &Path) -> Vec<Output> {
    let layout = TableLayout {
        metrics: vec!["p50".to_owned()],
        format: TableFormat::Json,
        ..TableLayout::default()
    };
    let table: Value = serde_json::from_slice(&query(path).table(&layout).unwrap().bytes).unwrap();
    let report = crate::default_draft(&[path.to_owned()])
        .unwrap()
        .json()
        .unwrap();
    let report: Value = serde_json::from_str(&report).unwrap();
    let mut all = vec![
        read_table(&table),
        read_table(&report["tables"]["latency"]),
        read_plot(path, "40x40cm").unwrap(),
    ];
    all.extend(read_plot(path, "6x9cm"));
    all
}

/// Parses `ant with 3 replicas, 12 clients and bee` into names. Each is a list of pairs of a setting
/// and a choice. A count, such as `2 of 5 configurations`, names no row.
fn parse_names(text: &str) -> Vec<Vec<(usize, usize)>> {
    if text.ends_with(" configurations") {
        return Vec::new();
    }
    let mut names: Vec<Vec<(usize, usize)>> = Vec::new();
    for part in text.split(", ").flat_map(|part| part.split(" and ")) {
        let values: Vec<_> = part.split(" with ").map(parse_value).collect();
        match (names.last_mut(), &values[..]) {
            // The settings of one name are in their order.
            (Some(name), [value]) if name.len() > 1 && name[name.len() - 1].0 < value.0 => {
                name.push(*value)
            }
            _ => names.push(values),
        }
    }
    names
}

fn parse_value(name: &str) -> (usize, usize) {
    let found = SETTINGS.iter().enumerate().find_map(|(at, setting)| {
        Some((
            at,
            setting
                .choices
                .iter()
                .position(|choice| choice.name == name)?,
        ))
    });
    found.unwrap_or_else(|| panic!("{name:?} is no name"))
}

fn stated(setting: &Setting, text: &str) -> Vec<usize> {
    let choices = 0..setting.choices.len();
    choices
        .filter(|at| text.contains(setting.choices[*at].phrase))
        .collect()
}

fn in_label(setting: &Setting, label: &str) -> Option<usize> {
    let words = label.split(|c: char| !c.is_alphanumeric() && c != '.');
    let mut words = words
        .map(|word| word.trim_end_matches(".0"))
        .filter(|word| !word.is_empty());
    words.find_map(|word| {
        setting
            .choices
            .iter()
            .position(|choice| choice.word == word)
    })
}

fn check_row(output: &Output, label: &str, truth: &Configuration) -> Result<(), TestCaseError> {
    let description = output.description.as_str();
    let (general, exceptions) = match description.split_once('(') {
        Some(parts) => parts,
        None if description.contains(": ") => ("", description),
        None => (description, ""),
    };
    let mut for_this_row = String::new();
    for (names, phrases) in exceptions
        .split("; ")
        .filter_map(|one| one.split_once(": "))
    {
        for name in parse_names(names) {
            if name.iter().all(|(at, choice)| truth[*at] == *choice) {
                for_this_row += phrases;
                for (at, choice) in name {
                    let is_assumed = SETTINGS[at].has_default && choice == 0;
                    let can_be_found = is_assumed || in_label(&SETTINGS[at], label) == Some(choice);
                    prop_assert!(
                        can_be_found,
                        "{names:?} is not in the label {label}: {description}"
                    );
                }
            }
        }
    }
    for (setting, &truth) in SETTINGS.iter().zip(truth) {
        let context = format!("{:?} of {label}: {description}", setting.columns);
        let rules = stated(setting, general);
        let is_true_or_default =
            |rule: &usize| *rule == truth || (setting.has_default && *rule == 0);
        prop_assert!(
            rules.iter().all(is_true_or_default),
            "a false rule on {context}"
        );
        let mut specific = stated(setting, &for_this_row);
        specific.extend(in_label(setting, label));
        prop_assert!(
            specific.iter().all(|choice| *choice == truth),
            "a false value for {context}"
        );
        let believed = specific.first().or(rules.first()).copied();
        if believed.is_none() && output.is_partial {
            continue;
        }
        let believed = believed.or(setting.has_default.then_some(0));
        prop_assert_eq!(believed, Some(truth), "{}", context);
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 40,
        max_shrink_iters: 40,
        rng_seed: RngSeed::Fixed(7),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn labels_and_description_give_each_rows_true_settings(all in configurations()) {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), &all);
        for output in outputs(dir.path()) {
            let mut is_checked = vec![false; all.len()];
            for (label, latency_ms) in &output.rows {
                let nth = (latency_ms / 1e3).round() as usize - 1;
                check_row(&output, label, &all[nth])?;
                is_checked[nth] = true;
            }
            prop_assert!(!is_checked.contains(&false), "a row is missing: {output:?}");
        }
    }
}
