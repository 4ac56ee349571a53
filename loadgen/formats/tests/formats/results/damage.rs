//! Damaged and edited files: what is left out, and how it is reported.

use telegraft_test_support::set_cell;

use super::*;

#[test]
fn a_half_written_last_line_is_a_problem_and_stays_in_the_file() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let row = single_line_row();
    dir.append_run(&[row.clone(), row.clone()]).unwrap();
    let path = dir.path().join("runs.csv");
    let whole = fs::read(&path).unwrap();
    let row_bytes = (whole.len() - header_bytes(&whole)) / 2;
    let second_row_start = whole.len() - row_bytes;

    let last_comma = whole.iter().rposition(|byte| *byte == b',').unwrap();
    for cut in second_row_start + 1..=last_comma {
        fs::write(&path, &whole[..cut]).unwrap();
        let (rows, problems) = read(&dir);
        assert_eq!(rows, [(2, row.clone())]);
        assert_eq!(
            problems,
            ["runs.csv:3: the last line is half-written, or lacks the line break at its end"]
        );
    }
    // A row with all fields is read: an editor may have removed its line break.
    fs::write(&path, whole.trim_ascii_end()).unwrap();
    let (rows, _) = read(&dir);
    assert_eq!(rows, [(2, row.clone()), (3, row.clone())]);
    let problems = dir.for_each(|_, _: RunLine| {}).unwrap();
    let problems: Vec<String> = problems.iter().map(ToString::to_string).collect();
    let warning = "runs.csv:3: the last line lacks the line break at its end: it was read, but its \
                   last value may be cut off";
    assert_eq!(problems, [warning]);
    let error = dir.append_run(&[row]).unwrap_err().to_string();
    assert!(
        error.starts_with("runs.csv: the last line lacks the line break"),
        "{error}"
    );
    assert_eq!(fs::read(&path).unwrap(), whole.trim_ascii_end());
}

fn header_bytes(text: &[u8]) -> usize {
    text.iter().position(|byte| *byte == b'\n').unwrap() + 1
}

#[test]
fn bad_rows_are_left_out_with_file_line_and_reason() {
    for (column, value, reason) in [
        ("ok", "many", "column ok: \"many\" is not a number"),
        (
            "ok",
            "-1",
            "column ok: \"-1\" is not a whole number of 0 or more",
        ),
        ("ok_per_s", "NaN", "ok_per_s NaN is negative or not finite"),
        ("ok_per_s", "inf", "ok_per_s inf is negative or not finite"),
        (
            "duration_s",
            "-3",
            "duration_s -3 is negative or not finite",
        ),
        (
            "response_p50_us",
            "12ms",
            "column response_p50_us: \"12ms\" is not a number",
        ),
        (
            "run_id",
            "../../etc",
            "run_id \"../../etc\" has characters other than letters, digits, '.', '_' and '-'",
        ),
        (
            "op",
            "",
            "op \"\" has characters other than letters, digits, '.', '_' and '-'",
        ),
        (
            // The reader would ignore surplus fields if they were empty.
            "flush_before_us",
            "2,1",
            "it has 119 fields, but the header has 118",
        ),
    ] {
        let root = tempfile::tempdir().unwrap();
        let dir = new_dir(root.path());
        let row = single_line_row();
        dir.append_run(&[row.clone(), row.clone(), row.clone()])
            .unwrap();
        let path = dir.path().join("runs.csv");
        set_cell(&path, 3, column, value);
        // Without its quotes, a value with commas becomes several fields.
        fs::write(&path, fs::read_to_string(&path).unwrap().replace('"', "")).unwrap();

        let (rows, problems) = read(&dir);
        assert_eq!(rows, [(2, row.clone()), (4, row)], "{column}={value}");
        assert_eq!(problems, [format!("runs.csv:3: {reason}")]);
    }

    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    dir.append_run(&[run_row("a-1", "send")]).unwrap();
    let path = dir.path().join("runs.csv");
    let mut bytes = fs::read(&path).unwrap();
    bytes.extend(b"1,\xff\xfe\n");
    fs::write(&path, bytes).unwrap();
    let (rows, problems) = read(&dir);
    assert_eq!(rows.len(), 1);
    // The previous row has a line break in a quoted field.
    assert_eq!(
        problems,
        ["runs.csv:4: this line is not UTF-8: save the file as UTF-8 (in Excel: \"CSV UTF-8\")"]
    );
}

#[test]
fn stages_and_events_with_impossible_values_are_left_out() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let error = dir.read_rows::<StageRow>().unwrap_err().to_string();
    assert_eq!(error, "stages.csv: there is no such file");
    let error = dir.read_rows::<EventRow>().unwrap_err().to_string();
    assert_eq!(error, "events.csv: there is no such file");

    let write_csv = |name: &str, columns: &[&str], rows: &[&str]| {
        let text = [&[columns.join(",").as_str()], rows].concat().join("\n") + "\n";
        fs::write(dir.path().join(name), text).unwrap();
    };
    write_csv(
        StageRow::FILE,
        StageRow::columns(),
        &[
            "1,a-1,2,queue,3,812.5,3,4,5",
            "1,a-1,2,queue,0,812.5,,,",
            "1,a-1,2,queue,0,,,4,",
            "1,a-1,2,queue,3,812.5,3,2,5",
            "1,a-1,2,queue,3,-1,3,4,5",
            "1,a-1,2,../queue,3,812.5,3,4,5",
            "1,a-1,2,queue,3,,3,4,5",
            "1,a-1,second,queue,3,,3,4,5",
        ],
    );
    let read = dir.read_rows::<StageRow>().unwrap();
    let valid_lines: Vec<u64> = read.rows.iter().map(|(line, _)| *line).collect();
    assert_eq!(valid_lines, [2, 8]);
    let messages: Vec<String> = read.problems.iter().map(ToString::to_string).collect();
    assert_eq!(
        messages,
        [
            "stages.csv:3: count is 0, but the row has times",
            "stages.csv:4: count is 0, but the row has times",
            "stages.csv:5: percentiles [3, 2, 5] do not ascend",
            "stages.csv:6: mean_us -1 is negative or not finite",
            "stages.csv:7: stage \"../queue\" has characters other than letters, digits, '.', '_' \
             and '-'",
            "stages.csv:9: column replica: \"second\" is not a number",
        ]
    );

    write_csv(
        EventRow::FILE,
        EventRow::columns(),
        &[
            "1,a-1,2.5,kill,3,\"the leader, twice\"",
            "1,a-1,-2.5,kill,3,",
            "1,a-1,NaN,kill,3,",
            "1,a-1,2.5,kill -9,3,",
            "1,a/1,2.5,kill,3,",
            "1,a-1,2.5,kill,,",
        ],
    );
    let read = dir.read_rows::<EventRow>().unwrap();
    assert_eq!(
        read.rows,
        [(2, event_row("a-1", 2.5, "kill", "the leader, twice"))]
    );
    let lines: Vec<Option<u64>> = read.problems.iter().map(|problem| problem.line).collect();
    assert_eq!(lines, [3, 4, 5, 6, 7].map(Some));
}

/// The files have the line breaks of editors and spreadsheets on Windows.
#[test]
fn line_numbers_are_right_with_any_line_break() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let rows: Vec<RunRow> = (1..=4)
        .map(|nth| run_row(&format!("a-{nth}"), "send"))
        .collect();
    dir.append_run(&rows).unwrap();
    let path = dir.path().join("runs.csv");
    // Each row has a line break in a quoted field. One row is bad, and there is an empty line.
    let text = fs::read_to_string(&path).unwrap();
    let text = text
        .replacen("a-2", "../2", 1)
        .replacen("\n1,a-3", "\n\n1,a-3", 1);
    let expected: Vec<(u64, &str)> = vec![(2, "a-1"), (7, "a-3"), (9, "a-4")];
    for text in [text.clone(), text.replace('\n', "\r\n")] {
        let mut bytes = text.into_bytes();
        bytes.extend(b"1,\xff\r\n1,tor");
        fs::write(&path, bytes).unwrap();
        let (rows, problems) = read(&dir);
        let rows: Vec<(u64, &str)> = rows
            .iter()
            .map(|(line, row)| (*line, &row.run_id[..]))
            .collect();
        assert_eq!(rows, expected);
        let lines: Vec<&str> = problems.iter().map(|message| &message[..12]).collect();
        assert_eq!(
            lines,
            ["runs.csv:4: ", "runs.csv:11:", "runs.csv:12:"],
            "{problems:?}"
        );
    }

    // Rows can still be appended.
    let bytes = [RunLine::columns().join(",").as_bytes(), b"\r\n"].concat();
    fs::write(&path, bytes).unwrap();
    dir.append_run(&rows[..1]).unwrap();
    assert_eq!(read(&dir), (vec![(2, rows[0].clone())], vec![]));
}

/// The format of a German spreadsheet: semicolons, decimal commas, and separated thousands in one
/// column.
#[test]
fn a_file_from_a_spreadsheet_can_be_read() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut row = single_line_row();
    row.ok = 78_781;
    row.ok_per_s = 7_502.95;
    dir.append_run(&[row.clone(), row.clone()]).unwrap();
    let path = dir.path().join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();
    let (header, rows) = text.split_once('\n').unwrap();
    let german: String = rows
        .split(',')
        .map(|field| match field.parse::<f64>() {
            Ok(_) => field.replace('.', ","),
            Err(_) => field.to_owned(),
        })
        .collect::<Vec<_>>()
        .join(";");
    let german = format!(
        "\u{feff}{}\n{german};;\n",
        header.to_uppercase().replace(',', ";")
    );
    for (saved, can_append) in [
        (german.replace('\n', "\r\n"), false),
        (text.replace('\n', "\r"), false),
        (text.replace(",78781,", ",\"78,781\","), true),
    ] {
        fs::write(&path, &saved).unwrap();
        let rows = vec![(2, row.clone()), (3, row.clone())];
        assert_eq!(read(&dir), (rows, vec![]));
        // Appending needs the original header and line breaks, and never changes the saved rows.
        let appended = dir.append_run(std::slice::from_ref(&row));
        assert_eq!(appended.is_ok(), can_append, "{appended:?}");
        assert!(fs::read_to_string(&path).unwrap().starts_with(&saved));
    }
}
