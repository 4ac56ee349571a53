//! Malformed CSV files.

use std::fs;

use super::*;

const FILES: [&str; 6] = [
    "runs.csv",
    "intervals.csv",
    "cluster.csv",
    "stages.csv",
    "events.csv",
    "find-max.csv",
];

/// Files that older directories lack.
const OPTIONAL_FILES: [&str; 4] = ["cluster.csv", "stages.csv", "events.csv", "find-max.csv"];

/// Applies `change` to each file in turn. `expected` gets the file's name and original line count,
/// and returns the prefixes of the expected warnings. The report must still cover the other files.
fn check_each_file(
    change: impl Fn(Vec<u8>) -> Vec<u8>,
    expected: impl Fn(&str, usize) -> Vec<String>,
) {
    for file in FILES {
        let copy = copy("well");
        let path = copy.path().join(file);
        let bytes = fs::read(&path).unwrap();
        let lines = bytes.iter().filter(|byte| **byte == b'\n').count();
        fs::write(&path, change(bytes)).unwrap();
        let report = report(copy.path());
        let file_warnings = file_warnings(&report);
        for line in expected(file, lines) {
            let found = file_warnings
                .iter()
                .any(|warning| warning.starts_with(&line));
            assert!(found, "{line}: {file_warnings:?}");
        }
        if file_warnings
            .iter()
            .any(|line| line.starts_with("runs.csv:1: "))
        {
            assert!(report.terminal.contains("There is no run to report"))
        } else {
            assert!(report.terminal.contains("telegraft ×3"), "{file}")
        }
    }
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap()
}

#[test]
fn a_complete_directory_has_no_warnings() {
    let whole = report(copy("well").path());
    assert_eq!(file_warnings(&whole), Vec::<String>::new());
    // Directories from before these files existed are complete, too.
    let older = copy("well");
    for file in OPTIONAL_FILES {
        fs::remove_file(older.path().join(file)).unwrap();
    }
    assert_eq!(file_warnings(&report(older.path())), Vec::<String>::new());
}

#[test]
fn a_missing_column_is_named() {
    check_each_file(
        |bytes| {
            text(bytes)
                .replacen("schema_version", "version", 1)
                .into_bytes()
        },
        |file, _| vec![format!("{file}:1: there is no column schema_version")],
    );
}

/// Converts CSV as a spreadsheet with decimal commas saves it: with semicolons, some words in
/// capitals, and empty rows at the end.
fn with_decimal_commas(text: String) -> String {
    let mut reader = ::csv::ReaderBuilder::new()
        .has_headers(false)
        .from_reader(text.as_bytes());
    let mut writer = ::csv::WriterBuilder::new()
        .delimiter(b';')
        .terminator(::csv::Terminator::CRLF)
        .from_writer(Vec::new());
    for record in reader.records() {
        let saved = |field: &str| match field {
            "true" | "false" | "schema_version" => field.to_uppercase(),
            number if number.parse::<f64>().is_ok() => number.replace('.', ","),
            text => text.to_owned(),
        };
        writer
            .write_record(record.unwrap().iter().map(saved))
            .unwrap();
    }
    let text = String::from_utf8(writer.into_inner().unwrap()).unwrap();
    format!("\u{feff}{text};;;\r\n")
}

/// Changes by a later program that adds columns, by an editor, and by a spreadsheet.
#[test]
fn extra_columns_and_other_line_ends_change_nothing() {
    let expected = report(copy("well").path());
    let with_extra_column = |text: String| text.replace('\n', ",a note\n");
    let crlf = |text: String| text.replace('\n', "\r\n");
    for change in [
        with_extra_column as fn(String) -> String,
        crlf,
        with_decimal_commas,
    ] {
        let copy = copy("well");
        for file in FILES {
            edit(&copy.path().join(file), change);
        }
        assert_eq!(report(copy.path()), expected);
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn rows_of_a_later_version_are_left_out_one_by_one() {
    check_each_file(
        |bytes| text(bytes).replacen("\n1,", "\n9,", 1).into_bytes(),
        |file, _| {
            vec![format!(
                "{file}:2: this is format version 9, but this binary supports versions up to 1: a \
                 later telegraft wrote it"
            )]
        },
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_partial_last_line_is_skipped() {
    check_each_file(
        |mut bytes| {
            bytes.extend(b"1,telegraft-3-wri");
            bytes
        },
        |file, lines| {
            vec![format!(
                "{file}:{}: the last line is half-written, or lacks the line break at its end",
                lines + 1
            )]
        },
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_whole_last_line_without_a_line_break_is_read_with_a_warning() {
    check_each_file(
        |bytes| bytes.trim_ascii_end().to_vec(),
        |file, lines| {
            vec![format!(
                "{file}:{lines}: the last line lacks the line break at its end: it was read"
            )]
        },
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn malformed_lines_are_skipped_one_by_one() {
    check_each_file(
        |mut bytes| {
            bytes.extend(b"1,\xff\xfe\n1,\0\n");
            bytes.extend(vec![b'7'; 2 << 20]);
            bytes.extend(b"\n1,\"telegraft\n1,x\n");
            bytes
        },
        |file, lines| {
            let problem = |line: usize, reason: &str| format!("{file}:{}: {reason}", lines + line);
            vec![
                problem(1, "this line is not UTF-8"),
                problem(2, "it has a NUL byte or another control character"),
                problem(3, "it is longer than 1024 KiB"),
                problem(4, "a quote is not closed"),
            ]
        },
    );
}

#[test]
fn an_empty_file_is_reported() {
    check_each_file(
        |_| Vec::new(),
        |file, _| vec![format!("{file}:1: it is empty")],
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn directories_in_place_of_files_are_reported() {
    for file in FILES.into_iter().chain(["suite.toml", "environment.json"]) {
        let copy = copy("well");
        fs::remove_file(copy.path().join(file)).unwrap();
        fs::create_dir(copy.path().join(file)).unwrap();
        let report = report(copy.path());
        let line = format!("{file}: it is not a regular file");
        assert!(
            file_warnings(&report).contains(&line),
            "{:?}",
            file_warnings(&report)
        );
    }
}

/// Reading a device would never end.
#[cfg(unix)]
#[test]
#[ignore = "slow: CI runs it"]
fn a_device_is_not_read() {
    for file in FILES.into_iter().chain(["suite.toml", "environment.json"]) {
        let copy = copy("well");
        fs::remove_file(copy.path().join(file)).unwrap();
        std::os::unix::fs::symlink("/dev/zero", copy.path().join(file)).unwrap();
        let report = report(copy.path());
        assert!(file_warnings(&report).contains(&format!("{file}: it is not a regular file")));
    }
}

#[test]
fn runs_without_rows_are_reported_once() {
    let copy = copy("well");
    for (file, row) in [
        ("intervals.csv", "1,lost-t1,0,send,1,0,0,,,,,0,0,,,,\n"),
        ("cluster.csv", "1,lost-t2,0,1,leader,,,,,,,,,,,,,,,,,\n"),
        ("stages.csv", "1,lost-t3,1,queue,0,,,,\n"),
        ("events.csv", "1,lost-t4,1.5,kill,1,leader\n"),
    ] {
        edit(&copy.path().join(file), |text| text + row + row);
    }
    let first_added_line = |file: &str| {
        let text = fs::read_to_string(copy.path().join(file)).unwrap();
        text.lines().count() - 1
    };
    let problem = |run: &str, file: &str| {
        format!(
            "runs.csv: {run} was started ({file}:{}) but has no complete row: skipped",
            first_added_line(file)
        )
    };
    assert_eq!(
        file_warnings(&report(copy.path())),
        [
            problem("lost-t1", "intervals.csv"),
            problem("lost-t2", "cluster.csv"),
            problem("lost-t3", "stages.csv"),
            problem("lost-t4", "events.csv")
        ]
    );
}

#[test]
fn runs_without_rows_and_operations_have_a_report() {
    let copy = copy("well");
    let runs = copy.path().join("runs.csv");
    let header_only = |text: String| text.lines().next().unwrap().to_owned() + "\n";
    edit(&runs, header_only);
    let without_runs = report(copy.path());
    assert!(file_warnings(&without_runs).contains(&"runs.csv: it has no rows".to_owned()));
    assert!(without_runs.terminal.contains("There is no run to report"));

    // A run in which no operation was scheduled.
    let row = "1,idle-t1,00,default,idle,telegraft,3,fsync,linearizable,lanes,leader,closed,1,1,1,\
               ,1,1,2026-03-01T12:30:06Z,0,0,all,0,0,0,0,0,0,0,,,,,,,,,,,0,0,,ok,valid,,,,,,\n";
    edit(&runs, |text| text + row);
    let idle = report(copy.path());
    assert!(idle.terminal.contains("idle"), "{}", idle.terminal);
    assert!(!idle.markdown.contains("NaN") && !idle.markdown.contains("inf"));
}

/// Some numbers are impossible. The largest possible ones must not overflow sums.
#[test]
#[ignore = "slow: CI runs it"]
fn out_of_range_numbers_are_reported_and_sums_do_not_overflow() {
    for (from, to, reason) in [
        (
            ",10.0,send,",
            ",-1,send,",
            "duration_s -1 is negative or not finite",
        ),
        (
            ",10.0,send,",
            ",NaN,send,",
            "duration_s NaN is negative or not finite",
        ),
        (
            ",10.0,send,",
            ",1e400,send,",
            "duration_s inf is negative or not finite",
        ),
        (
            ",10.0,send,549",
            ",10.0,send,-549",
            "column attempts: \"-549",
        ),
        (
            ",10.0,send,549",
            ",10.0,send,99999999999999999999549",
            "column attempts: \"99999999999999999999549",
        ),
    ] {
        let copy = copy("well");
        edit(&copy.path().join("runs.csv"), |text| {
            text.replacen(from, to, 1)
        });
        let report = report(copy.path());
        let line = format!("runs.csv:2: {reason}");
        let file_warnings = file_warnings(&report);
        let found = file_warnings
            .iter()
            .any(|warning| warning.starts_with(&line));
        assert!(found, "{line}: {file_warnings:?}");
        assert!(report.terminal.contains("telegraft ×3"));
    }
    let copy = copy("well");
    let max_counts = format!(",{0},{0},{0},{0},", u64::MAX);
    edit(&copy.path().join("runs.csv"), |text| {
        text.replace(",0,0,0,", &max_counts)
    });
    edit(&copy.path().join("intervals.csv"), |text| {
        text.replace(",0,0,", &max_counts[..max_counts.len() / 2])
    });
    assert!(report(copy.path()).terminal.contains("telegraft ×3"));
}

#[test]
fn run_ids_with_paths_are_rejected() {
    let copy = copy("well");
    for file in ["runs.csv", "intervals.csv", "cluster.csv"] {
        edit(&copy.path().join(file), |text| {
            text.replacen("\n1,telegraft", "\n1,../../telegraft", 1)
        });
    }
    let file_warnings = file_warnings(&report(copy.path()));
    for file in ["runs.csv", "intervals.csv", "cluster.csv"] {
        let start = format!("{file}:2: run_id \"../../telegraft");
        assert!(
            file_warnings.iter().any(|line| line.starts_with(&start)),
            "{file_warnings:?}"
        );
    }
}

#[test]
fn duplicate_rows_count_once() {
    let expected = report(copy("well").path());
    let copy = copy("well");
    let mut problems = Vec::new();
    for (file, problem) in [
        (
            "runs.csv",
            "telegraft-1-write-heavy-t1 has a duplicate row for send: the first is used",
        ),
        (
            "intervals.csv",
            "the rows of telegraft-1-write-heavy-t1 are not contiguous: the later ones are skipped",
        ),
        (
            "cluster.csv",
            "second 2 of replica 3 of telegraft-3-kill-leader-t3 is duplicated: the first is used",
        ),
    ] {
        let path = copy.path().join(file);
        edit(&path, |text| {
            let duplicate = match file {
                "cluster.csv" => text.lines().last(),
                _ => text.lines().nth(1),
            };
            let duplicate = duplicate.unwrap().to_owned();
            text + &duplicate + "\n"
        });
        let lines = fs::read_to_string(&path).unwrap().lines().count();
        problems.push(format!("{file}:{lines}: {problem}"));
    }
    let report = report(copy.path());
    assert_eq!(file_warnings(&report), problems);
    let tables = |report: &Report| {
        let (_, results) = report
            .markdown
            .split_once("## Are all replicas consistent?")
            .unwrap();
        let (results, _) = results.split_once("## How was it measured?").unwrap();
        results.to_owned()
    };
    assert_eq!(tables(&report), tables(&expected));
}

#[test]
fn intervals_of_unknown_operations_are_reported() {
    let copy = copy("well");
    edit(&copy.path().join("intervals.csv"), |text| {
        text.replacen(",read,", ",red,", 3)
            .replacen(",1,send,", ",0,send,", 1)
    });
    assert_eq!(
        file_warnings(&report(copy.path())),
        [
            "intervals.csv:3: runs.csv has no row of red for telegraft-1-write-heavy-t1: skipped",
            "intervals.csv:4: second 0 of send of telegraft-1-write-heavy-t1 is duplicated: the first is used",
        ]
    );
}

/// Removes the rows of [`RUN`] for these operations from the text of `runs.csv`.
fn without_rows(text: &str, ops: &[&str]) -> String {
    let has_op = |line: &str| ops.iter().any(|op| line.contains(&format!(",{op},")));
    let mut lines: Vec<&str> = text.lines().collect();
    lines.retain(|line| !(line.contains(RUN) && has_op(line)));
    lines.join("\n") + "\n"
}

/// A run that was interrupted while its rows were written must not pass for a complete one.
#[test]
#[ignore = "slow: CI runs it"]
fn runs_with_missing_rows_are_invalid() {
    let remove_rows = |dir: &Path, missing_ops: &[&str]| {
        edit(&dir.join("runs.csv"), |text| {
            without_rows(&text, missing_ops)
        });
    };
    for (missing_ops, reason) in [
        (
            &["read", "all"][..],
            "its rows \"read\", \"all\" are missing",
        ),
        (&["all"][..], "its row \"all\" is missing"),
        (&["send"][..], "its row \"send\" is missing"),
    ] {
        let copy = copy("well");
        remove_rows(copy.path(), missing_ops);
        let report = report(copy.path());
        let expected = format!("runs.csv: {RUN}: {reason}: the run is invalid");
        assert!(
            file_warnings(&report).contains(&expected),
            "{:?}",
            file_warnings(&report)
        );
        let line = format!("- ⚠ {RUN}: incomplete: {reason}\n");
        assert!(report.terminal.contains(&line), "{}", report.terminal);
        for op in ["send", "read", "all"] {
            let row = format!("| write-heavy | {op} | ⚠ telegraft ×3 |");
            let row = crate::table_row(copy.path(), "throughput", &row);
            assert!(row.contains("⚠ 2/3"), "{row}");
        }
        let side = [copy.path().to_owned()];
        let compared = telegraft_analysis::compare::sides(&side, &side, 0.0).unwrap();
        // The terminal output has line breaks within sentences.
        let text = compared.terminal();
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(&format!("incomplete: {reason}")), "{text}");
    }

    // Without another trial, the histograms show which rows are missing.
    let copy = copy("well");
    edit(&copy.path().join("runs.csv"), |text| {
        let lines = text.lines().enumerate();
        let kept =
            lines.filter(|(at, line)| *at == 0 || (line.contains(RUN) && line.contains(",send,")));
        kept.map(|(_, line)| format!("{line}\n")).collect()
    });
    let report = report(copy.path());
    let line = format!("- ⚠ {RUN}: incomplete: its row \"read\" is missing\n");
    assert!(report.terminal.contains(&line), "{}", report.terminal);
}
