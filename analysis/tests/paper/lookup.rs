//! A key gives one value in LaTeX, in a write-up and in the CSV file, and a ratio is that of `table`.

use std::fmt::Write as _;
use std::fs;
use std::iter::zip;
use std::path::{Path, PathBuf};

use proptest::prelude::*;
use proptest::sample::subsequence;
use telegraft_analysis::report::query::Query;
use telegraft_analysis::report::{Arguments, draft};
use telegraft_analysis::write_up::write_up;
use telegraft_test_support::has_program;

use super::experiments::{delays, set_size, sizes};
use super::revising::{Project, clients, crash, set_clients};
use crate::fixtures::{Variant, steady_sweep};
use crate::query::{query, table};

pub(super) const VALUES: &str = "\\input{generated/values}";

fn seeded(cases: u32) -> ProptestConfig {
    ProptestConfig {
        cases,
        max_shrink_iters: 0,
        failure_persistence: None,
        rng_seed: proptest::test_runner::RngSeed::Fixed(11),
        ..ProptestConfig::default()
    }
}

/// A key that `values.tex` defines, with the field of the CSV file at its row and column.
struct Quoted {
    experiment: Option<String>,
    key: String,
    in_csv: f64,
}

/// Returns the contents of the outermost braces.
fn groups(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut depth = 0;
    let mut start = 0;
    for (at, c) in text.char_indices() {
        match (c, depth) {
            ('{', 0) => start = at + 1,
            ('}', 1) => found.push(&text[start..at]),
            _ => {}
        }
        depth += i32::from(c == '{') - i32::from(c == '}');
    }
    found
}

fn is_one_number(cell: &str) -> bool {
    let digits = cell.trim_suffix("\\TelegraftMark").strip_prefix("\\num{");
    digits.is_some_and(|digits| digits.trim_suffix('}').parse::<f64>().is_ok())
}

/// Returns each key in `values` whose field in CSV is a number. The rows have the order of that file.
fn numeric_keys(values: &str, report: &Path) -> Vec<Quoted> {
    let mut all = Vec::new();
    for block in values.split("\n\\TelegraftTable").skip(1) {
        let mut lines = block.lines();
        let [name, table, columns] = groups(lines.next().unwrap())[..] else {
            panic!("{block}");
        };
        if table == "set-up" {
            continue;
        }
        let own = report.join(format!("tables/{table}--{name}.csv"));
        let plain = report.join(format!("tables/{table}.csv"));
        let mut csv = csv::Reader::from_path(if own.exists() { own } else { plain }).unwrap();
        let header = csv.headers().unwrap().clone();
        for (line, record) in zip(lines, csv.records()) {
            let parts = groups(line);
            let without_name = groups(parts[0]).into_iter().map(|row| (None, row));
            let with_name = groups(parts[1]).into_iter().map(|row| (Some(name), row));
            let rows: Vec<_> = without_name.chain(with_name).collect();
            let cells: Vec<_> = zip(groups(columns), groups(parts[2])).collect();
            for (column, field) in zip(&header, &record.unwrap()) {
                let cell = cells.iter().find(|(key, _)| *key == column);
                if cell.is_some_and(|(_, cell)| is_one_number(cell))
                    && let Ok(in_csv) = field.parse()
                {
                    all.extend(rows.iter().map(|(name, row)| Quoted {
                        experiment: name.map(str::to_owned),
                        key: format!("{table}/{row}/{column}"),
                        in_csv,
                    }));
                }
            }
        }
    }
    all
}

impl Project {
    /// Returns what a write-up has for each marker.
    fn quote_all(&self, line: &str, markers: &[String]) -> Result<Vec<String>, String> {
        let words: Vec<PathBuf> = line.split(' ').map(|word| self.argument(word)).collect();
        let file = self.root().join("text.md");
        let marker =
            |key: &String| format!("a <!-- telegraft:value {key} --><!-- /telegraft -->\n");
        fs::write(&file, markers.iter().map(marker).collect::<String>()).unwrap();
        write_up(&words, &[], self.root(), &file, false).map_err(|error| error.to_string())?;
        let value = |line: &str| {
            let (_, rest) = line.split_once(" -->").unwrap();
            rest.trim_suffix("<!-- /telegraft -->").to_owned()
        };
        Ok(fs::read_to_string(file)
            .unwrap()
            .lines()
            .map(value)
            .collect())
    }

    /// Returns the numbers and marks that pdfLaTeX gives for each text.
    pub(super) fn typeset_all(&self, inputs: &str, texts: &[String]) -> Vec<String> {
        let preamble = format!(
            "{inputs}\\AtBeginDocument{{\\def\\num#1{{\\gdef\\seen{{#1}}}}\\def\\TelegraftMark{{\\xdef\\seen{{\\seen+}}}}}}"
        );
        let mut body = String::new();
        for text in texts {
            writeln!(body, "\\gdef\\seen{{}}{text}\\typeout{{=\\seen}}\\par").unwrap();
        }
        let (is_compiled, log) = self.compile_text(&preamble, &body);
        assert!(is_compiled, "{log}");
        let seen = log.lines().filter_map(|line| line.strip_prefix('='));
        seen.map(|text| text.replace('+', "†")).collect()
    }
}

#[test]
fn each_key_gives_one_value_in_latex_in_a_write_up_and_in_csv() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    let root = project.root();
    sizes(root, "sizes");
    delays(root, "delays");
    clients(root, "clients");
    crash(root, "crash", "failing");
    let arguments = vec!["a=sizes", "b=delays", "c=clients", "d=crash"];
    proptest!(seeded(3), |(chosen in subsequence(arguments.clone(), 1..=4).prop_shuffle(), offset in 0..50_usize)| {
        let line = chosen.join(" ");
        let (files, _) = project.generate(&line);
        let words: Vec<PathBuf> = chosen.iter().map(|word| project.argument(word)).collect();
        let report = tempfile::tempdir().unwrap();
        draft(&Arguments::parse(&words).unwrap(), &[]).unwrap().write(report.path()).unwrap();
        let all = numeric_keys(&files["values.tex"], report.path());
        let of_report = fs::read_to_string(report.path().join("tables/values.tex")).unwrap();
        prop_assert!(numeric_keys(&of_report, report.path()).iter().map(|one| &one.key).eq(all.iter().map(|one| &one.key)));
        let sample: Vec<&Quoted> = all.iter().skip(offset).step_by(all.len().div_ceil(200)).collect();
        prop_assert!(sample.len() > 40);
        let (markers, commands): (Vec<String>, Vec<String>) = sample.iter().map(|one| {
            let name = one.experiment.as_ref();
            (
                one.key.replace("\\%", "%") + &name.map_or_default(|name| format!(" from experiment {name}")),
                format!("\\TelegraftValue[{}]{{{}}}", name.map_or("", String::as_str), one.key),
            )
        }).unzip();
        let written = project.quote_all(&line, &markers).unwrap();
        let typeset = project.typeset_all(VALUES, &commands);
        prop_assert_eq!(typeset.len(), sample.len());
        for (one, (written, typeset)) in zip(sample, zip(written, typeset)) {
            prop_assert_eq!(&written.replace(',', "").replace('−', "-"), &typeset, "{}", one.key);
            let number: f64 = typeset.trim_suffix("†").parse().unwrap();
            prop_assert!((number - one.in_csv).abs() <= 0.006 * one.in_csv.abs(), "{}: {}", one.key, number);
        }
    });
}

#[test]
fn a_key_works_in_ascii_and_anywhere_in_a_text_and_a_wrong_one_is_an_error() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    delays(project.root(), "delays");
    let line = "a=sizes b=delays";
    let (files, _) = project.generate(line);
    assert!(files["a/table-results.tex"].contains("\\TelegraftValue[a]{results/ROW/COLUMN}"));
    // One replica completes three times the operations of three.
    let ratio = "\\TelegraftValue{effects/replicas/1 -> 3/throughput/ratio}".to_owned();
    let texts = [
        ratio.clone(),
        ratio.replace("->", "→"),
        format!("$x={ratio}$"),
        format!("\\footnote{{{ratio}}}"),
        format!("\\begin{{table}}\\caption{{{ratio}}}\\end{{table}}"),
    ];
    assert_eq!(project.typeset_all(VALUES, &texts), ["0.333"; 5]);
    let key = "effects/replicas/1 -> 3/throughput/ratio".to_owned();
    assert_eq!(project.quote_all(line, &[key]).unwrap(), ["0.333"]);

    let baseline = "replica-costs/write-heavy/replicas_1";
    let error = project
        .quote_all("a=sizes", &[baseline.to_owned()])
        .unwrap_err();
    assert!(error.contains("`replicas_1_ops_per_s`"), "{error}");
    let wrong = [
        "{summary/write-heavy/3/ops_per_s}",
        "[a]{summary/write-heavy/7/ops_per_s}",
        "[a]{summary/write-heavy/3/nothing}",
        "[c]{summary/write-heavy/3/ops_per_s}",
        &format!("[a]{{{baseline}}}"),
    ];
    let text = wrong.map(|key| format!("\\TelegraftValue{key}")).concat();
    let (is_compiled, log) = project.compile_text(VALUES, &text);
    assert!(
        !is_compiled && log.contains("replicas_1_ops_per_s"),
        "{log}"
    );
    assert_eq!(log.matches("! Telegraft").count(), wrong.len(), "{log}");
}

#[test]
fn the_set_up_has_a_key_for_each_setting_that_is_constant() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    let variants = [8, 2_048].map(|clients| -> Variant {
        Box::new(move |row| {
            set_clients(row, clients);
            row.suite = "mine".to_owned();
            row.message_bytes = 4_096;
            row.duration_s = 1.25;
            row.warmup_s = 0.75;
        })
    });
    steady_sweep(&project.root().join("clients"), 4, &variants);
    sizes(project.root(), "sizes");
    let line = "a=clients b=sizes";
    project.generate(line);
    let known = [
        ("a", "message_bytes", "4096"),
        ("a", "write-heavy/message_bytes", "4096"),
        ("a", "replicas", "3"),
        ("a", "trials", "4"),
        ("a", "duration_s", "1.25"),
        ("a", "warmup_s", "0.75"),
        ("b", "clients", "64"),
    ];
    let expected = known.map(|(_, _, value)| value);
    let commands = known.map(|(name, key, _)| format!("\\TelegraftValue[{name}]{{set-up/{key}}}"));
    assert_eq!(project.typeset_all(VALUES, &commands), expected);
    let markers = known.map(|(name, key, _)| format!("set-up/{key} from experiment {name}"));
    let written = project.quote_all(line, &markers).unwrap();
    assert_eq!(written.join(" ").replace(',', ""), expected.join(" "));

    for (name, key) in [("a", "clients"), ("b", "replicas"), ("", "trials")] {
        let command = format!("\\TelegraftValue[{name}]{{set-up/{key}}}");
        let (is_compiled, log) = project.compile_text(VALUES, &command);
        assert!(!is_compiled && log.contains("several"), "{log}");
    }
    for marker in ["set-up/clients from experiment a", "set-up/trials"] {
        let error = project.quote_all(line, &[marker.to_owned()]).unwrap_err();
        assert!(error.contains("values"), "{error}");
    }
}

#[test]
fn changes_and_intervals_follow_the_decimal_comma_and_look_the_same_in_math() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    let variants = [(1, 1_000), (3, 955)].map(|(replicas, ok)| -> Variant {
        Box::new(move |row| {
            set_size(row, replicas);
            row.suite = "mine".to_owned();
            row.ok = ok;
        })
    });
    steady_sweep(&project.root().join("sizes"), 3, &variants);
    project.generate("sizes");
    let change = "\\OneReplicaWriteHeavyReplicasThreeInsteadOfOneThroughputChange";
    let cases = [
        (change.to_owned(), "$-4{,}5$"),
        (format!("{change}Interval"), "$-4{,}5$ to $-4{,}5$"),
        (
            change.replace("Change", "RatioInterval"),
            "$0{,}955$--$0{,}955$",
        ),
        (
            "\\TelegraftValue{replica-costs/write-heavy/replicas_3}".to_owned(),
            "$-4{,}5$\\,\\% ($-4{,}5$ to $-4{,}5$)",
        ),
    ];
    // TeX lists the glyphs of each box, with their fonts. The digits may differ.
    let preamble = format!(
        "{VALUES}\\sisetup{{output-decimal-marker={{,}}}}\\showboxdepth=9\\showboxbreadth=99"
    );
    for (command, expected) in cases {
        let texts = [expected.to_owned(), format!("${command}$"), command];
        let boxes = texts.map(|text| format!("\\setbox0\\hbox{{{text}}}\\showbox0 "));
        let (_, log) = project.compile_text(&preamble, &boxes.concat());
        let glyphs = |listing: &str| -> Vec<String> {
            let lines = listing.lines().take_while(|line| !line.starts_with("! OK"));
            let glyphs = lines.filter(|line| line.contains("/m/"));
            glyphs
                .map(|line| {
                    line.trim_start_matches('.')
                        .replace(|c: char| c.is_ascii_digit(), "0")
                })
                .collect()
        };
        let listings: Vec<_> = log.split("> \\box0=").skip(1).map(glyphs).collect();
        assert!(!listings[0].is_empty(), "{log}");
        assert_eq!(listings[1..], [listings[0].clone(), listings[0].clone()]);
    }
}

#[test]
fn each_ratio_macro_of_a_sweep_is_that_of_table_even_if_one_side_only_reads() {
    let sides = prop::array::uniform3((200..5_000_u64, 500.0..5_000.0_f64));
    proptest!(seeded(4), |(sides in sides, only_reading in 0..3_usize)| {
        let project = Project::new();
        let path = project.root().join("sweep");
        let counts = [(2, "Two"), (8, "Eight"), (64, "SixtyFour")];
        let variants = zip(counts, sides).map(|((clients, _), (sends, median_us))| -> Variant {
            Box::new(move |row| {
                set_clients(row, clients);
                row.suite = "mine".to_owned();
                row.ok = sends + u64::from(row.trial) * clients as u64;
                row.response_mean_us = Some(median_us);
            })
        });
        steady_sweep(&path, 3, &variants.collect::<Vec<_>>());
        let runs = fs::read_to_string(path.join("runs.csv")).unwrap();
        let is_dropped = |line: &str| line.contains(&format!("variant-{only_reading}-")) && line.contains(",send,");
        let kept: String = runs.split_inclusive('\n').filter(|line| !is_dropped(line)).collect();
        prop_assert_eq!(runs.lines().count() - kept.lines().count(), 3);
        fs::write(path.join("runs.csv"), kept).unwrap();
        // A histogram of sends would show that their rows are missing.
        for trial in 1..=3 {
            fs::remove_file(path.join(format!("latency/variant-{only_reading}-t{trial}.total.hlog"))).unwrap();
        }
        let values = &project.generate("sweep").0["values.tex"];
        for (base, later) in [(0, 1), (0, 2), (1, 2)] {
            let relative = Query {
                relative_to: Some(format!("clients={}", counts[base].0).parse().unwrap()),
                ..query(&path)
            };
            let row = &table(&relative, "clients", "", "throughput p50 p99")[later];
            for (metric, key) in [("Throughput", "ops_per_s"), ("PFifty", "p50_ms"), ("PNinetyNine", "p99_ms")] {
                let ending = format!("{}InsteadOf{}{metric}Ratio}}{{\\num{{", counts[later].1, counts[base].1);
                let Some(ratio) = row[format!("{key}_ratio")].as_f64() else {
                    // The edited runs have no percentiles of all operations.
                    prop_assert!(metric != "Throughput" && [base, later].contains(&only_reading));
                    prop_assert!(!values.contains(&ending), "{}", ending);
                    continue;
                };
                prop_assert!(values.contains(&ending), "{}", ending);
                for rest in values.split(&ending).skip(1) {
                    let found: f64 = rest.split_once('}').unwrap().0.parse().unwrap();
                    prop_assert!((found / ratio - 1.0).abs() < 0.006, "{}: {} {}", ending, found, ratio);
                }
            }
        }
    });
}
