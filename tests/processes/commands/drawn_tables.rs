//! Draws users' tables and request logs with a known truth. `telegraft table` must show that truth,
//! at once if the files are unambiguous, and otherwise after the option or command that it advises.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use crate::harness::BINARY;

const CASES: u64 = 120;
const TRIALS: usize = 3;

/// The requests of a configuration, of which the first ones succeed if there are outcomes.
const REQUESTS: usize = 50;
const SUCCESSES: usize = 20;

/// Labels in ascending order.
const NUMBERS: [[&str; 3]; 3] = [
    ["8", "64", "512"],
    ["0.25", "0.50", "1.00"],
    ["3.5", "3.6", "3.7"],
];
const NAMES: [[&str; 3]; 4] = [
    VERSIONS[0],
    VERSIONS[1],
    ["0412345", "1234567", "7654321"],
    ["9921e10", "1234567", "7654321"],
];

/// Names that would have another order as numbers, so a table keeps the order of the file.
const VERSIONS: [[&str; 3]; 2] = [["3.9", "3.10", "3.11"], ["1.1", "1.2", "1.10"]];

/// The cell of a success, and those of failures.
const OUTCOMES: [&[&str]; 7] = [
    &["0", "4", "14"],
    &["0", "1"],
    &["1", "0"],
    &["7", "-2"],
    &["Y", "N"],
    &["200", "503"],
    &["200", "429", "503"],
];

/// `#` is the setting, and `%` another number. The word is the only right name of the setting.
const FILE_NAMES: [(&str, &str); 6] = [
    ("writers#", "writers"),
    ("#_writers", "writers"),
    ("raft_#_writers_%_readers", "writers"),
    ("raft_#_writers_%", "writers"),
    ("run_#_rps", "rps"),
    ("run#", "run"),
];

#[derive(Debug)]
struct Case {
    is_log: bool,
    separator: &'static str,
    mark: &'static str,
    /// Whether every latency has three decimals, which could be thousands.
    has_three_decimals: bool,
    labels: [&'static str; 3],
    /// Without it, the labels are in a column.
    file_name: Option<(&'static str, &'static str)>,
    /// Empty if there is no such column.
    outcomes: &'static [&'static str],
    /// What the last request of each configuration has in place of its latency.
    timeout: Option<&'static str>,
    has_metric_rows: bool,
    is_cut_off: bool,
    /// The columns in the order of the file.
    columns: Vec<(Content, &'static str)>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Content {
    Label,
    Trial,
    Timestamp,
    Outcome,
    Metric,
    Latency,
}

/// A row that the table must have.
#[derive(Debug, Default)]
struct Truth {
    label: &'static str,
    rows: usize,
    latencies_ms: Vec<f64>,
}

fn choose<T: Copy>(rng: &mut StdRng, options: &[T]) -> T {
    options[rng.random_range(0..options.len())]
}

impl Case {
    fn draw(rng: &mut StdRng) -> Case {
        let is_log = rng.random_bool(0.6);
        let has_metric_rows = is_log && rng.random_bool(0.25);
        let file_name = rng.random_bool(0.35).then(|| choose(rng, &FILE_NAMES));
        let mut columns = vec![(Content::Timestamp, choose(rng, &["timestamp", "t", "qq"]))];
        let mut labels = NUMBERS[0];
        let mut outcomes: &[&str] = &[];
        if file_name.is_none() {
            labels = choose(rng, &[&NUMBERS[..], &NAMES].concat());
            columns.push((Content::Label, choose(rng, &["version", "build", "zork"])));
        }
        if has_metric_rows {
            let [metric, value] = choose(
                rng,
                &[
                    ["metric_name", "metric_value"],
                    ["metric", "v"],
                    ["what", "value"],
                ],
            );
            columns.extend([(Content::Metric, metric), (Content::Latency, value)]);
        } else if is_log {
            columns.push((
                Content::Latency,
                choose(rng, &["latency_ms", "Response Time (ms)", "blip"]),
            ));
        } else {
            columns.push((Content::Trial, choose(rng, &["rep", "trial"])));
            columns.push((
                Content::Latency,
                choose(rng, &["mean_ms", "AvgLatencyMs", "blip"]),
            ));
        }
        if is_log && rng.random_bool(0.7) {
            outcomes = choose(rng, &OUTCOMES);
            columns.push((
                Content::Outcome,
                choose(
                    rng,
                    &["is_error", "committed", "status", "kind_id", "xyzzy"],
                ),
            ));
        }
        columns.shuffle(rng);
        Case {
            is_log,
            separator: choose(rng, &[",", ";", "\t"]),
            mark: choose(rng, &[".", ","]),
            has_three_decimals: rng.random_bool(0.3),
            labels,
            file_name,
            outcomes,
            timeout: (is_log && rng.random_bool(0.3))
                .then(|| choose(rng, &["-1", "-1.0", "Timed out.", ""])),
            has_metric_rows,
            is_cut_off: is_log && rng.random_bool(0.3),
            columns,
        }
    }

    fn name(&self, wanted: Content) -> &'static str {
        self.columns
            .iter()
            .find(|(content, _)| *content == wanted)
            .expect("the case has this column")
            .1
    }

    fn line(&self, cell: impl Fn(Content) -> String) -> String {
        let mut cells = Vec::new();
        for (content, _) in &self.columns {
            let text = cell(*content);
            cells.push(if text.contains(self.separator) {
                format!("\"{text}\"")
            } else {
                text
            });
        }
        cells.join(self.separator) + "\n"
    }

    /// Returns the lines of one configuration, and the truth for each of its outcomes.
    fn draw_rows(
        &self,
        label: &'static str,
        clock: &mut f64,
        rng: &mut StdRng,
    ) -> (String, Vec<Truth>) {
        let mut text = String::new();
        let mut truths = Vec::new();
        truths.resize_with(self.outcomes.len().max(1), || Truth {
            label,
            ..Truth::default()
        });
        for row in 0..if self.is_log { REQUESTS } else { TRIALS } {
            let has_failed = row >= SUCCESSES && truths.len() > 1;
            let outcome = if has_failed {
                1 + row % (truths.len() - 1)
            } else {
                0
            };
            let decimals = if row == 2 && !self.has_three_decimals {
                2
            } else {
                3
            };
            let ms: f64 = rng.random_range(if has_failed { 1.0..2.0 } else { 20.0..30.0 });
            let mut latency = format!("{ms:.decimals$}");
            truths[outcome].rows += 1;
            match self.timeout {
                Some(mark) if row == REQUESTS - 1 => latency = mark.to_owned(),
                _ => truths[outcome]
                    .latencies_ms
                    .push(latency.parse().expect("a number")),
            }
            *clock += rng.random_range(0.1..9.0);
            let mut metrics = vec![("http_req_duration", latency.replace('.', self.mark))];
            if self.has_metric_rows {
                metrics.insert(0, ("data_received", "4096".to_owned()));
            }
            for (metric, value) in metrics {
                text += &self.line(|content| match content {
                    Content::Label => label.to_owned(),
                    Content::Trial => (row + 1).to_string(),
                    Content::Timestamp => format!("{clock:.3}"),
                    Content::Outcome => self.outcomes[outcome].to_owned(),
                    Content::Metric => metric.to_owned(),
                    Content::Latency => value.clone(),
                });
            }
        }
        (text, truths)
    }

    /// Writes the configurations in descending order. Returns the names of the files, and the truth.
    fn write(&self, dir: &Path, rng: &mut StdRng) -> (Vec<String>, Vec<Truth>) {
        let mut files: Vec<(String, String)> = Vec::new();
        let mut truths = Vec::new();
        let mut clock = 1_700_000_000.0;
        for (nth, label) in self.labels.into_iter().enumerate().rev() {
            if files.is_empty() || self.file_name.is_some() {
                let pattern = self.file_name.map_or("my results", |(pattern, _)| pattern);
                let name = pattern.replace('#', label).replace('%', &nth.to_string()) + ".csv";
                files.push((name, self.line(|content| self.name(content).to_owned())));
            }
            let (text, truth) = self.draw_rows(label, &mut clock, rng);
            files.last_mut().expect("a file").1 += &text;
            truths.extend(truth);
        }
        if self.is_cut_off {
            files[0].1 += "17";
        }
        for (name, text) in &files {
            fs::write(dir.join(name), text).expect("it can be written");
        }
        (files.into_iter().map(|(name, _)| name).collect(), truths)
    }

    /// Returns the options that the manual asks for.
    fn options(&self) -> Vec<String> {
        let mut options = Vec::new();
        if self.is_log {
            options.push("--each-row=request".to_owned());
        }
        let name = self.name(Content::Latency);
        if !name.to_lowercase().contains("ms") {
            let meaning = if self.is_log { "latency" } else { "mean" };
            options.push(format!("--columns={meaning}={name},unit=ms"));
        }
        options
    }

    fn table(&self, dir: &Path, arguments: &[String]) -> Output {
        let metrics = if self.is_log {
            "mean,count,max,p75"
        } else {
            "mean"
        };
        let mut command = Command::new(BINARY);
        command.current_dir(dir).arg("table").args(arguments);
        command.args(["--format", "json", "--metric", metrics]);
        command.output().expect("the program runs")
    }

    /// Expects one refusal for all ambiguities, and runs its command. Returns the rows and warnings.
    fn follow_advice(&self, dir: &Path, mut arguments: Vec<String>) -> (Vec<Value>, String) {
        let lacks_mark = self.has_three_decimals && [self.separator, self.mark] != [",", "."];
        if self.has_metric_rows || lacks_mark {
            let message = refusal(&self.table(dir, &arguments));
            assert_eq!(message.contains("<MARK>"), lacks_mark, "{message}");
            let (_, advised) = message.split_once("telegraft table ").expect(&message);
            let answered = advised
                .replace("<MARK>", if self.mark == "." { "point" } else { "comma" })
                .replace("<METRIC>", "http_req_duration");
            arguments = shlex::split(&answered).expect(&message);
            // `table` adds the layout again.
            if let Some(at) = arguments.iter().position(|word| word == "--format") {
                arguments.drain(at..at + 4);
            }
        }
        let output = self.table(dir, &arguments);
        let warnings = String::from_utf8_lossy_owned(output.stderr);
        let table: Value = serde_json::from_slice(&output.stdout).expect(&warnings);
        (table["rows"].as_array().expect("rows").clone(), warnings)
    }

    /// Whether a row has this label, with the right type and under no wrong name.
    fn has_label(&self, row: &Value, label: &str) -> bool {
        let name = self
            .file_name
            .map_or_else(|| self.name(Content::Label), |(_, name)| name);
        match &row[format!("label_{name}")] {
            Value::Null => row["label_file"]
                .as_str()
                .is_some_and(|file| file.contains(label)),
            cell if NAMES.contains(&self.labels) => cell == label,
            cell => cell.as_f64() == label.parse().ok(),
        }
    }

    fn has_values(&self, row: &Value, truth: &Truth) -> bool {
        let mut sorted = truth.latencies_ms.clone();
        sorted.sort_by(f64::total_cmp);
        let count = sorted.len();
        let has = |key: &str, expected: f64| {
            row[key]
                .as_f64()
                .is_some_and(|found| (found / expected - 1.0).abs() < 1e-5)
        };
        if !self.is_log {
            return has(
                "mean_ms",
                sorted.iter().product::<f64>().powf(1.0 / count as f64),
            );
        }
        has("requests", truth.rows as f64)
            && has("mean_ms", sorted.iter().sum::<f64>() / count as f64)
            && has("p75_ms", sorted[(3 * count).div_ceil(4) - 1])
            && has("max_ms", sorted[count - 1])
    }
}

fn refusal(output: &Output) -> String {
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn drawn_files_give_their_truth_or_advice_that_leads_to_it() {
    for seed in 0..CASES {
        let mut rng = StdRng::seed_from_u64(seed);
        let case = Case::draw(&mut rng);
        println!("seed {seed}: {case:?}");
        let dir = tempfile::tempdir().unwrap();
        let (files, truths) = case.write(dir.path(), &mut rng);
        let (rows, warnings) = case.follow_advice(dir.path(), [files, case.options()].concat());

        assert_eq!(rows.len(), truths.len(), "{rows:?}");
        for truth in &truths {
            let is_true = |row| case.has_label(row, truth.label) && case.has_values(row, truth);
            assert!(rows.iter().any(is_true), "no {truth:?} in {rows:?}");
        }
        let mut labels = case.labels;
        if VERSIONS.contains(&labels) {
            labels.reverse();
        }
        let first_rows = labels.map(|label| rows.iter().position(|row| case.has_label(row, label)));
        assert!(first_rows.is_sorted(), "{rows:?}");
        assert_eq!(
            warnings.contains("is cut off"),
            case.is_cut_off,
            "{warnings}"
        );
        assert_eq!(
            warnings.contains("omit 3 requests"),
            case.timeout.is_some(),
            "{warnings}"
        );
    }
}
