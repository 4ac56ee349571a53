//! A write-up gets the row and the plot that its author means, or a warning.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report;
use telegraft_analysis::write_up::{Outcome, write_up};

use crate::fixtures::{Variant, steady_sweep};

/// Writes a sweep of the cluster's size with its report. Larger clusters are slower.
fn results(path: PathBuf, sizes: &[usize]) -> PathBuf {
    let variant = |&replicas: &usize| -> Variant {
        Box::new(move |row| {
            row.config_hash = format!("{replicas} replicas");
            row.run_id = format!("size-{replicas}-t{}", row.trial);
            row.replicas = replicas;
            row.ok = 9_300 / replicas as u64;
        })
    };
    steady_sweep(&path, 3, &sizes.iter().map(variant).collect::<Vec<_>>());
    report::write_all(std::slice::from_ref(&path), &path).unwrap();
    path
}

/// Refreshes `file` as the command does without `--out`.
fn refresh(paths: &[PathBuf], file: &Path, check: bool) -> (Outcome, Vec<String>) {
    let (outcome, warnings) = write_up(paths, &[], &paths[0], file, check).unwrap();
    (outcome, warnings.iter().map(ToString::to_string).collect())
}

/// Returns the value of a key, and the warnings.
fn quote(results: &Path, key: &str) -> (f64, Vec<String>) {
    let file = results.join("text.md");
    let marker = format!("a <!-- telegraft:value {key} -->");
    let end = "<!-- /telegraft -->";
    fs::write(&file, format!("{marker}{end}")).unwrap();
    let (_, warnings) = refresh(&[results.to_owned()], &file, false);
    let text = fs::read_to_string(file).unwrap();
    let digits = text.replace(&marker, "").replace(end, "").replace(',', "");
    (digits.parse().unwrap(), warnings)
}

/// Returns the mean throughput of the operations `ops` in `runs.csv`, over three trials.
fn stored_rate(results: &Path, ops: &[&str], setting: &str, value: &str) -> f64 {
    let text = fs::read_to_string(results.join("runs.csv")).unwrap();
    let lines: Vec<Vec<&str>> = text.lines().map(|line| line.split(',').collect()).collect();
    let column = |name| lines[0].iter().position(|cell| *cell == name).unwrap();
    let rates: Vec<f64> = lines
        .iter()
        .filter(|cells| ops.contains(&cells[column("op")]) && cells[column(setting)] == value)
        .map(|cells| cells[column("ok_per_s")].parse().unwrap())
        .collect();
    rates.iter().sum::<f64>() / 3.0
}

#[test]
fn a_key_that_fits_several_rows_gives_an_error_with_a_key_for_each_row() {
    let dir = tempfile::tempdir().unwrap();
    let results = results(dir.path().join("sizes"), &[1, 3, 5]);
    let rates = ["1", "3", "5"].map(|size| stored_rate(&results, &["send"], "replicas", size));
    assert_offers_each_row(&results, "throughput/write-heavy/send/pooled_per_s", rates);
}

#[test]
fn a_sweep_has_no_main_row_that_a_short_key_could_mean() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("clients");
    let variants = [1, 16, 64].map(|clients| -> Variant {
        Box::new(move |row| {
            row.clients = clients;
            row.connections = clients;
            row.ok = 100 * clients as u64;
        })
    });
    steady_sweep(&path, 3, &variants);
    report::write_all(std::slice::from_ref(&path), &path).unwrap();
    let rates =
        ["1", "16", "64"].map(|count| stored_rate(&path, &["send", "read"], "clients", count));
    assert_offers_each_row(&path, "summary/write-heavy/3/ops_per_s", rates);
}

/// Checks that `key` fits three rows, which have these `rates`, and that its error has a key for each.
fn assert_offers_each_row(results: &Path, key: &str, rates: [f64; 3]) {
    let file = results.join("text.md");
    let text = format!("a <!-- telegraft:value {key} -->?<!-- /telegraft -->");
    fs::write(&file, &text).unwrap();
    let error = write_up(&[results.to_owned()], &[], results, &file, false).unwrap_err();
    assert_eq!(fs::read_to_string(file).unwrap(), text);
    let error = error.to_string();
    // The first quoted word is the author's key.
    let offered: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
    assert_eq!(offered.len(), 3, "{error}");
    for (key, rate) in offered.into_iter().zip(rates) {
        let (value, warnings) = quote(results, key);
        let error = value / rate - 1.0;
        assert!(error.abs() < 0.005, "{key}: {value}");
        assert!(warnings.is_empty(), "{warnings:?}");
    }
}

/// Writes a text with the plot that the reports of both directories have.
fn text_with_plot(directory: &Path) -> PathBuf {
    let file = directory.join("thesis.md");
    let markers = format!("<!-- telegraft:figure {PLOT} -->\n<!-- /telegraft -->\n");
    fs::write(&file, markers).unwrap();
    file
}

const PLOT: &str = "throughput-replicas";

fn plot_of(report: &Path) -> String {
    fs::read_to_string(report.join(format!("plots/{PLOT}.svg"))).unwrap()
}

fn linked_plot(file: &Path) -> String {
    let text = fs::read_to_string(file).unwrap();
    let (_, rest) = text.split_once("](").unwrap();
    let (target, _) = rest.split_once(')').unwrap();
    fs::read_to_string(file.with_file_name("").join(target)).unwrap()
}

#[test]
fn a_write_up_of_several_directories_links_to_the_plot_of_all_of_them() {
    let dir = tempfile::tempdir().unwrap();
    let first = results(dir.path().join("first"), &[1, 3]);
    let paths = [first.clone(), results(dir.path().join("second"), &[5, 7])];
    let own_plot = plot_of(&first);
    let both = dir.path().join("both");
    report::write_all(&paths, &both).unwrap();
    assert!(plot_of(&both) != own_plot);
    let file = text_with_plot(dir.path());
    let copies = dir.path().join("thesis-plots");

    assert_eq!(refresh(&paths, &file, true).0, Outcome::Changed);
    assert!(!copies.exists());
    refresh(&paths, &file, false);
    assert!(linked_plot(&file) == plot_of(&both));
    assert!(plot_of(&first) == own_plot);
    assert_eq!(refresh(&paths, &file, true).0, Outcome::Same);

    let copy = copies.join(format!("{PLOT}.svg"));
    fs::write(&copy, "the author's own").unwrap();
    assert_eq!(refresh(&paths, &file, true).0, Outcome::Changed);
    assert!(write_up(&paths, &[], &first, &file, false).is_err());
    assert_eq!(fs::read_to_string(copy).unwrap(), "the author's own");
}

#[test]
fn a_write_up_never_links_to_the_plot_of_other_results() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [
        results(dir.path().join("first"), &[1, 3]),
        results(dir.path().join("second"), &[5, 7]),
    ];
    let file = text_with_plot(dir.path());
    assert_eq!(refresh(&paths[..1], &file, false).1, [""; 0]);
    let own_plot = plot_of(&paths[0]);
    report::write_all(&paths, &paths[0]).unwrap();
    assert_eq!(refresh(&paths, &file, false).1, [""; 0]);
    assert_eq!(refresh(&paths[..1], &file, true).0, Outcome::Changed);
    refresh(&paths[..1], &file, false);
    assert!(linked_plot(&file) == own_plot);
}

#[test]
fn copied_plots_of_the_same_name_do_not_replace_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [
        results(dir.path().join("first"), &[1, 3]),
        results(dir.path().join("second"), &[5, 7]),
    ];
    let own_plots = paths.each_ref().map(|path| plot_of(path));
    for path in &paths {
        fs::write(path.join(format!("plots/{PLOT}.svg")), "outdated").unwrap();
    }
    let file = text_with_plot(dir.path());
    let other = format!("\n<!-- telegraft:figure {PLOT} from second -->\n<!-- /telegraft -->\n");
    fs::write(&file, fs::read_to_string(&file).unwrap() + &other).unwrap();
    refresh(&paths[..1], &file, false);
    let text = fs::read_to_string(&file).unwrap();
    let links = text.split("](").skip(1);
    let targets = links.map(|rest| dir.path().join(rest.split_once(')').unwrap().0));
    assert!(
        targets
            .map(|path| fs::read_to_string(path).unwrap())
            .eq(own_plots)
    );
}
