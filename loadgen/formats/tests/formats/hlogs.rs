//! Tests reading the histogram logs of other tools.

use std::fs;
use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Serializer as _, V2DeflateSerializer, V2Serializer};
use telegraft_formats::results::Hlog;

/// The start time of the logs of `hlogs/make.py`, in milliseconds since the epoch.
const EPOCH_MS: u64 = 1_441_812_279_474;

fn read(text: impl AsRef<[u8]>) -> Hlog {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("other.hlog");
    fs::write(&path, text).unwrap();
    Hlog::read(&path).unwrap()
}

/// Returns a histogram with one value in the encoding of logs.
fn encoded(value: u64) -> String {
    let mut histogram = Histogram::<u64>::new(3).unwrap();
    histogram.record(value).unwrap();
    let mut bytes = Vec::new();
    let mut serializer = V2DeflateSerializer::new();
    serializer.serialize(&histogram, &mut bytes).unwrap();
    STANDARD.encode(bytes)
}

/// Returns the start of each interval in milliseconds since the file's start.
fn starts(log: &Hlog) -> Vec<u128> {
    let intervals = log.intervals.iter();
    intervals
        .map(|interval| interval.start.as_millis())
        .collect()
}

/// Returns the problems without the path of the temporary directory.
fn problems(log: &Hlog) -> Vec<String> {
    log.problems.iter().map(message).collect()
}

/// Returns an error's text from the file's name on.
fn message(error: impl ToString) -> String {
    let text = error.to_string();
    let name_start = text.find("other.hlog").unwrap();
    assert!(
        text[..name_start].ends_with('/'),
        "the error has the full path: {text}"
    );
    text[name_start..].to_owned()
}

#[test]
fn logs_of_the_java_library_are_read() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("hlogs");
    for (file, file_start_ms, first_interval_ms) in [
        ("absolute.hlog", EPOCH_MS + 127, 0),
        ("base-time.hlog", EPOCH_MS + 100, 27),
    ] {
        let text = fs::read_to_string(directory.join(file)).unwrap();
        let windows = text.replace('\n', "\r\n");
        for text in [text, windows] {
            let log = read(text);
            assert_eq!(problems(&log), [""; 0], "{file}");
            assert_eq!(
                log.start,
                Some(Duration::from_millis(file_start_ms)),
                "{file}"
            );
            assert_eq!(
                starts(&log),
                [first_interval_ms, first_interval_ms + 1007],
                "{file}"
            );
            let lengths = log
                .intervals
                .iter()
                .map(|interval| interval.length.as_millis());
            assert_eq!(lengths.collect::<Vec<_>>(), [1007, 1000], "{file}");
            assert!(log.intervals.iter().all(|interval| interval.tag.is_empty()));

            let [first, second] = &log.intervals[..] else {
                panic!("{file}: there are two");
            };
            assert_eq!(first.histogram.len(), 10_000);
            for value in 1..=1000 {
                assert_eq!(first.histogram.count_at(value), 10, "{file}: {value}");
            }
            assert_eq!(second.histogram.len(), 20);
            assert_eq!(second.histogram.count_at(5), 10);
            assert_eq!(second.histogram.count_at(1_000_000), 10);
            assert_eq!(log.merged("").unwrap().len(), 10_020);
        }
    }
}

#[test]
fn timestamps_are_relative_to_the_base_time_or_the_start_time() {
    let histogram = encoded(77);
    // The case, the header, the timestamps, and the starts of the file and of the intervals in
    // milliseconds.
    for (case, header, timestamps, start, expected) in [
        (
            "more than a year before StartTime: relative to StartTime",
            "#[StartTime: 1441812279.474 (seconds since epoch), Wed Sep 09 08:24:39 PDT 2015]\n",
            ["0.127", "1.134"],
            Some(EPOCH_MS),
            [127, 1134],
        ),
        (
            "exactly a year before StartTime: absolute, and clamped to the start",
            "#[StartTime: 31536000.5 (seconds since epoch)]\n",
            ["0.5", "31536001.000"],
            Some(31_536_000_500),
            [0, 500],
        ),
        (
            "a little more than a year",
            "#[StartTime: 31536000.501 (seconds since epoch)]\n",
            ["0.5", "1.0"],
            Some(31_536_000_501),
            [500, 1000],
        ),
        (
            "absolute",
            "#[StartTime: 1441812279.474 (seconds since epoch)]\n",
            ["1441812279.601", "1441812280.608"],
            Some(EPOCH_MS),
            [127, 1134],
        ),
        (
            "scientific notation",
            "#[StartTime: 1.441812279474E9]\n",
            ["1.441812279601E9", "1.441812280608E9"],
            Some(EPOCH_MS),
            [127, 1134],
        ),
        (
            "from another base",
            "#[BaseTime: 1441812270 (seconds since epoch)]\n#[StartTime: 1441812279.474 ]\n",
            ["9.601", "10.608"],
            Some(EPOCH_MS),
            [127, 1134],
        ),
        (
            "a base alone",
            "#[BaseTime: 1441812279.474 (seconds since epoch)]\n",
            ["0", "1"],
            Some(EPOCH_MS),
            [0, 1000],
        ),
        (
            "a BaseTime of 0 differs from a missing one",
            "#[StartTime: 1441812279.474 ]\n#[BaseTime: 0.0 ]\n",
            ["1.5", "1441812279.475"],
            Some(EPOCH_MS),
            [0, 1],
        ),
        ("no header", "", ["5.0", "6.25"], None, [0, 1250]),
        (
            "absolute, no header",
            "\n# nothing\n",
            ["1441812279.474", "1441812279.974"],
            Some(EPOCH_MS),
            [0, 500],
        ),
    ] {
        let [first, second] = timestamps;
        let log = read(format!(
            "{header}{first},1.0,0.077,{histogram}\nTag=x,{second},1.0,0.077,{histogram}\n"
        ));
        assert_eq!(problems(&log), [""; 0], "{case}");
        assert_eq!(log.start, start.map(Duration::from_millis), "{case}");
        assert_eq!(starts(&log), expected, "{case}");
        assert_eq!(log.intervals[1].tag, "x", "{case}");
    }
}

#[test]
fn duplicate_or_late_time_headers_and_huge_timestamps_are_reported() {
    let histogram = encoded(77);
    let log = read(format!(
        "#[StartTime: 1441812279.474 ]\n#[StartTime: 1441812279.474 ]\n#[StartTime: 7 ]\n\
         1,1,0,{histogram}\n#[BaseTime: 3 ]\n#[StartTime: soon ]\n2,1,0,{histogram}\n"
    ));
    assert_eq!(log.start, Some(Duration::from_millis(EPOCH_MS)));
    assert_eq!(starts(&log), [1000, 2000]);
    assert_eq!(
        problems(&log),
        [
            "other.hlog:3: a second StartTime is ignored",
            "other.hlog:5: a BaseTime after the first interval is ignored",
            "other.hlog:6: its StartTime \"soon\" is not a number of seconds",
        ]
    );
    let log = read(format!(
        "1,1,0,{histogram}\n1e10,1,0,{histogram}\n1e18,1,0,{histogram}\n"
    ));
    assert_eq!(starts(&log), [0, 9_999_999_999_000]);
    let message = "other.hlog:3: its timestamp is centuries after the file's start";
    assert_eq!(problems(&log), [message]);
}

/// Some tools write no line break after the last line. A line that was cut off has a damaged
/// histogram.
#[test]
fn a_last_line_without_a_line_break_is_kept_if_it_is_whole() {
    let line = format!("Tag=x,1.0,1.0,0.077,{}", encoded(77));
    let log = read(format!("{line}\n{line}"));
    assert_eq!(log.intervals.len(), 2);
    assert_eq!(problems(&log), [""; 0]);
    for cut in 1..line.len() {
        let log = read(format!("{line}\n{}", &line[..cut]));
        let whole = &log.intervals[0].histogram;
        assert!(
            log.intervals
                .iter()
                .all(|interval| interval.histogram == *whole),
            "{cut}"
        );
        let message =
            "other.hlog:2: the last line is half-written, or lacks the line break at its end";
        assert_eq!(problems(&log).len(), 2 - log.intervals.len(), "{cut}");
        assert!(
            problems(&log).iter().all(|problem| problem == message),
            "{:?}",
            problems(&log)
        );
    }
}

#[test]
fn later_format_versions_are_refused() {
    let read_version = |version: &str| {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("other.hlog");
        let text = format!("#[Histogram log format version {version}]\r\n");
        fs::write(&path, text).unwrap();
        Hlog::read(&path).map(|log| log.problems).map_err(message)
    };
    for version in ["1.0", "1.00", "1.01", "1.2", "1.3"] {
        assert_eq!(read_version(version), Ok(Vec::new()), "{version}");
    }
    for version in ["1.4", "2.0", "0.9", "1", "", "x.y"] {
        let message = read_version(version).unwrap_err();
        let start = format!("other.hlog:1: log format {version} is unknown");
        assert!(message.starts_with(&start), "{message}");
    }
}

#[test]
fn the_error_names_an_unsupported_encoding() {
    let problem_for = |bytes: &[u8]| {
        let log = read(format!("1.0,1.0,1.0,{}\n", STANDARD.encode(bytes)));
        assert!(log.intervals.is_empty());
        problems(&log).concat()
    };
    for (cookie, name) in [
        (0x1c84_9308_u32, "V0"),
        (0x1c84_9389, "V0"),
        (0x1c84_9301, "V1"),
        (0x1c84_9312, "V1"),
        (0x0c72_124e, "floating-point numbers"),
        (0x0c72_124f, "floating-point numbers"),
    ] {
        let bytes = [&cookie.to_be_bytes()[..], &[0; 40]].concat();
        assert_eq!(
            problem_for(&bytes),
            format!(
                "other.hlog:1: the histogram is encoded as {name}: only V2 with whole numbers \
                 can be read"
            )
        );
    }
    for bytes in [&b""[..], b"\x1c\x84", &[0; 44]] {
        let message = problem_for(bytes);
        assert!(
            message.contains("the histogram cannot be decoded: "),
            "{message}"
        );
    }

    // V2 without compression is supported.
    let mut histogram = Histogram::<u64>::new(3).unwrap();
    histogram.record_n(77, 3).unwrap();
    let mut bytes = Vec::new();
    V2Serializer::new()
        .serialize(&histogram, &mut bytes)
        .unwrap();
    let log = read(format!("1.0,1.0,77,{}\n", STANDARD.encode(bytes)));
    assert_eq!(
        log.intervals[0].histogram,
        histogram,
        "{:?}",
        problems(&log)
    );
}

/// The counts of this histogram would need 48 MiB.
#[test]
fn a_histogram_that_needs_too_much_memory_is_refused() {
    let line = |digits: u8, high: u64| {
        let mut histogram = Histogram::<u64>::new_with_bounds(1, high, digits).unwrap();
        histogram.record(77).unwrap();
        let mut bytes = Vec::new();
        let mut serializer = V2DeflateSerializer::new();
        serializer.serialize(&histogram, &mut bytes).unwrap();
        format!("1.0,1.0,77,{}\n", STANDARD.encode(bytes))
    };
    let oversized = line(5, u64::MAX);
    assert!(oversized.len() < 120);
    let hour_in_nanoseconds = line(5, 3_600_000_000_000);
    let log = read(format!("{oversized}{hour_in_nanoseconds}"));
    let [problem] = &problems(&log)[..] else {
        panic!("{:?}", log.problems);
    };
    assert!(
        problem.starts_with("other.hlog:1: the histogram needs 4")
            && problem.ends_with("MiB of counts, and 32 MiB is the limit"),
        "{problem}"
    );
    assert_eq!(log.intervals.len(), 1);
}

#[test]
fn no_log_causes_a_panic() {
    let histogram = encoded(77);
    let whole =
        format!("#[StartTime: 5.5 ]\n#[BaseTime: -1 ]\nTag=é,0.127,1.007,2.769,{histogram}\n");
    for cut in 0..whole.len() {
        let bytes = &whole.as_bytes()[..cut];
        read([bytes, b"\n"].concat());
        read([bytes, b"\xff\n"].concat());
    }
    for line in [
        "-1e19,1,1,x\n",
        "18446744073709551615,18446744073,1,x\n",
        ",,,\n",
        "Tag=,,,,\n",
    ] {
        assert_eq!(read(line).problems.len(), 1, "{line}");
    }
}
