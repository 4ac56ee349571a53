//! Reads request logs in blocks of any size, on several threads.

use std::fs;

use proptest::prelude::*;
use proptest::sample::select;
use rayon::ThreadPoolBuilder;

use super::*;

/// Lines that are no ordinary request. Some are skipped, and some are errors.
const ODD_LINES: [&[u8]; 13] = [
    b"# a 5\" disk, again",
    b"",
    b"# a comment",
    b"total,1,1,,,",
    b"1772366400000,5,send,true,5\" disk,1",
    b"1772366400000,5,send,true,\"open,1",
    b"1772366400000,5,send,true,\xff,1",
    b"1772366400000,5 apples,send,true,,1",
    b"1772366400000,timeout,send,false,,1",
    b"1772366400000,1.234.567,send,true,,1",
    b"2026-03-01 12:00:00,5,send,true,,1",
    b"yesterday,5,send,true,,1",
    b"1772366400000,5,send",
];

/// JMeter's header, and one whose columns are guessed.
const HEADERS: [(&str, &str); 2] = [
    ("timeStamp,elapsed,label,success,URL,allThreads", ""),
    ("start,latency_ms,op,success,note,clients", "time=start"),
];

fn request(is_iso: bool) -> impl Strategy<Value = Vec<u8>> {
    let latency = select(&["7", "12.5", "0.125", "1.234", "310"][..]);
    let kind = select(&["send", "read", " \u{e9}crire ", "\"in,box\""][..]);
    let note = select(&["", "a", "\"two\nlines\"", "\"a \"\"b\"\"\r\n\" ", "\"\r\""][..]);
    let cells = (0..200_u64, latency, kind, 0..5, note, 1..3);
    cells.prop_map(move |(s, latency, kind, outcome, note, clients)| {
        let time = if is_iso {
            format!("2026-03-01T12:{:02}:{:02}.250Z", s / 60, s % 60)
        } else {
            (1_772_366_400_250 + 1_000 * s).to_string()
        };
        format!("{time},{latency},{kind},{},{note},{clients}", outcome > 0).into_bytes()
    })
}

/// Generates the lines of a file, with the number of its requests if it has only these.
fn lines() -> impl Strategy<Value = (Vec<Vec<u8>>, Option<usize>)> {
    let requests =
        any::<bool>().prop_flat_map(|is_iso| prop::collection::vec(request(is_iso), 1..40));
    let odd = prop::collection::vec((any::<prop::sample::Index>(), select(&ODD_LINES[..])), 0..3);
    (requests, odd).prop_map(|(mut lines, odd)| {
        let count = odd.is_empty().then_some(lines.len());
        for (at, line) in odd {
            lines.insert(at.index(lines.len() + 1), line.to_vec());
        }
        (lines, count)
    })
}

/// The last rows of a log, which contradict what its first rows suggest.
#[derive(Clone, Debug)]
struct LateChange {
    /// The cells of `latency_ms,op,status,retries`.
    rows: Vec<String>,
    /// The columns that split the whole log.
    labels: &'static [&'static str],
    configurations: usize,
    /// What the `1.250` of the first rows means.
    latency_ms: f64,
}

fn late_changes() -> Vec<LateChange> {
    let change = |rows: &[&str], labels, configurations, latency_ms| LateChange {
        rows: rows.iter().map(|row| (*row).to_owned()).collect(),
        labels,
        configurations,
        latency_ms,
    };
    let retried = [
        "1,send,200,1",
        "1,send,200,2",
        "1,read,200,2",
        "1,read,200,3",
    ];
    let many_operations = LateChange {
        rows: (0..MAX_TRIALS)
            .map(|nth| format!("1,get{nth},200,0"))
            .collect(),
        ..change(&[], &[], 1, 1.25)
    };
    vec![
        change(&["1,send,503,0"], &["op", "status"], 3, 1.25),
        change(&retried, &["op"], 2, 1.25),
        change(&["\"7,5\",send,200,0"], &["op"], 2, 1250.0),
        many_operations,
    ]
}

fn read(
    paths: &[PathBuf],
    choices: &Choices,
    block_bytes: usize,
    threads: usize,
) -> Result<RunTable, String> {
    let pool = ThreadPoolBuilder::new()
        .num_threads(threads)
        .build()
        .unwrap();
    let table = pool.install(|| RunTable::read_in_blocks(paths, choices, block_bytes));
    table.map_err(|error| error.to_string())
}

#[test]
fn a_total_that_begins_with_a_unit_is_no_request() {
    let directory = tempfile::tempdir().unwrap();
    let paths = [directory.path().join("log.csv")];
    fs::write(
        &paths[0],
        "op,latency_ms\nsend,5\nsend,7\nms total,12\nms (mean),6\n",
    )
    .unwrap();
    let mut choices: Choices = "latency=latency_ms".parse().unwrap();
    choices.each_row = Some(RowKind::Request);
    let log = RunTable::read(&paths, &choices).unwrap();
    let lines: Vec<u64> = log.skipped.remarks.iter().map(|line| line.number).collect();
    assert_eq!(lines, [4, 5]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn blocks_of_any_size_give_the_results_and_errors_of_one_pass(
        (header, columns) in select(&HEADERS[..]),
        files in prop::collection::vec(lines(), 1..3),
        line_break in select(&["\n", "\r\n", "\r"][..]),
        cut_bytes in prop_oneof![Just(0), 0..12_usize],
        block_bytes in 1..200_usize,
    ) {
        let directory = tempfile::tempdir().unwrap();
        let mut paths = Vec::new();
        for (name, (lines, _)) in zip(["a.csv", "b.csv"], &files) {
            let mut text = format!("{header}{line_break}").into_bytes();
            for line in lines {
                text.extend([line, line_break.as_bytes()].concat());
            }
            text.truncate(text.len() - cut_bytes);
            paths.push(directory.path().join(name));
            fs::write(directory.path().join(name), text).unwrap();
        }
        let mut choices: Choices = columns.parse().unwrap_or_default();
        choices.each_row = Some(RowKind::Request);
        let whole = read(&paths, &choices, 1 << 20, 1);
        let in_blocks = read(&paths, &choices, block_bytes, 3);
        prop_assert_eq!(format!("{in_blocks:?}"), format!("{whole:?}"));

        let written: Option<usize> = files.iter().map(|(_, count)| *count).sum();
        if let Some(written) = written.filter(|_| cut_bytes == 0) {
            let rows = in_blocks.unwrap().requests.unwrap().rows;
            prop_assert_eq!(rows.iter().map(|row| row.requests).sum::<usize>(), written);
        }
    }

    #[test]
    fn the_last_rows_of_a_log_decide_its_labels_too(
        change in select(late_changes()),
        early_rows in 80..200_usize,
        block_bytes in 1..2_000_usize,
    ) {
        let early = (0..early_rows).map(|nth| format!("1.250,{},200,0", ["send", "read"][nth % 2]));
        let mut text = "start,latency_ms,op,status,retries\n".to_owned();
        for (cells, start) in zip(early.chain(change.rows.clone()), 1_772_366_400_000_u64..) {
            text += &format!("{start},{cells}\n");
        }
        let directory = tempfile::tempdir().unwrap();
        let paths = [directory.path().join("log.csv")];
        fs::write(&paths[0], text).unwrap();
        let mut choices: Choices = "time=start".parse().unwrap();
        choices.each_row = Some(RowKind::Request);
        let log = read(&paths, &choices, block_bytes, 3).unwrap();
        let whole = read(&paths, &choices, 1 << 20, 1).unwrap();
        prop_assert_eq!(format!("{log:?}"), format!("{whole:?}"));

        let labels: Vec<&str> = having(&log.columns, Meaning::is_setting).map(|label| label.name.as_str()).collect();
        prop_assert_eq!(labels, change.labels);
        prop_assert_eq!(log.configurations.len(), change.configurations);
        let p50 = having(&log.columns, |meaning| meaning == Meaning::P50).next().unwrap();
        prop_assert_eq!(p50.numbers[0], Some(change.latency_ms));
        let rows = log.requests.unwrap().rows;
        prop_assert_eq!(rows.iter().map(|row| row.requests).sum::<usize>(), early_rows + change.rows.len());
    }
}
