//! Results of several suites in one directory.

use std::fs;

use super::*;

#[test]
fn a_file_with_rows_of_two_suites_is_reported() {
    let copy = copy("well");
    edit(&copy.path().join("runs.csv"), |text| {
        let (first, last) = text.rsplit_once(",default,").unwrap();
        format!("{first},another,{last}")
    });
    let lines = fs::read_to_string(copy.path().join("runs.csv")).unwrap();
    let last = lines.lines().count();
    let report = report(copy.path());
    assert_eq!(
        file_warnings(&report),
        [format!(
            "runs.csv:{last}: its suite is \"another\", but the first run's is \"default\": \
             the file mixes several suites"
        )]
    );
    assert!(report.terminal.contains("telegraft ×3"));
}

#[test]
fn rows_of_two_configurations_with_one_id_are_reported() {
    let copy = copy("well");
    edit(&copy.path().join("runs.csv"), |text| {
        let lines: Vec<&str> = text.lines().collect();
        let total_row = lines[3].replacen("telegraft-1-write-heavy,default", "other,default", 1);
        assert_ne!(total_row, lines[3]);
        let mut lines: Vec<String> = lines.into_iter().map(str::to_owned).collect();
        lines[3] = total_row;
        lines.join("\n") + "\n"
    });
    let lost = "its row \"all\" is missing";
    assert_eq!(
        file_warnings(&report(copy.path())),
        [
            format!("telegraft-1-write-heavy-t1: incomplete: {lost}"),
            "runs.csv:4: telegraft-1-write-heavy-t1 already has rows of another configuration: the earlier rows are used"
                .to_owned(),
            format!("runs.csv: telegraft-1-write-heavy-t1: {lost}: the run is invalid"),
        ]
    );
}

#[test]
fn a_nested_result_directory_is_reported() {
    let copy = copy("well");
    let inside = copy.path().join("older");
    copy_into("open", &inside);
    let report = report(copy.path());
    assert_eq!(
        file_warnings(&report),
        [format!(
            "{}: nested result directory: skipped; pass it as a separate argument",
            inside.display()
        )]
    );
    assert!(!report.terminal.contains("send-at-rate"));
}

#[test]
#[ignore = "slow: CI runs it"]
fn nested_directories_without_runs_are_reported() {
    let root = tempfile::tempdir().unwrap();
    copy_into("well", &root.path().join("a"));
    copy_into("open", &root.path().join("b"));
    let empty_dir = root.path().join("c");
    fs::create_dir(&empty_dir).unwrap();
    fs::write(root.path().join("notes.txt"), "nothing").unwrap();
    let first = report(root.path());
    let line = format!("{}: it has no runs.csv: skipped", empty_dir.display());
    assert!(
        file_warnings(&first).contains(&line),
        "{:?}",
        file_warnings(&first)
    );
    // The reports in these directories do not count as results.
    let both = [root.path().join("a"), root.path().join("b")];
    telegraft_analysis::report::write_all(&both, &root.path().join("both")).unwrap();
    let report = report(root.path());
    assert!(root.path().join("tables").is_dir() && root.path().join("both/report.md").is_file());
    assert_eq!(file_warnings(&report), file_warnings(&first));
    assert!(report.terminal.contains("write-heavy") && report.terminal.contains("send-at-rate"));
}
