//! Histogram logs, and the percentiles that follow from them.

use super::*;

#[test]
fn histograms_come_back_as_they_were_written() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut send = latency_histogram();
    for us in 1..=5000 {
        send.saturating_record(us * us);
    }
    // A value above the histogram's bound.
    send.saturating_record(u64::MAX);
    let mut read = latency_histogram();
    read.record(77).unwrap();
    let empty = latency_histogram();

    let mut writer = dir.create_interval_hlog("a-1", started_at()).unwrap();
    let second = Duration::from_secs(1);
    for (tag, at, histogram) in [
        ("send", 0, &send),
        ("read", 0, &read),
        ("send", 1, &read),
        ("send-service", 1, &empty),
    ] {
        let start = Duration::from_secs(at);
        writer.write(tag, start, second, histogram).unwrap();
    }
    writer.finish().unwrap();

    let path = dir.path().join("latency/a-1.hlog");
    let text = fs::read_to_string(&path).unwrap();
    let header: Vec<&str> = text.lines().take(4).collect();
    assert_eq!(
        header,
        [
            "#[Latencies in microseconds]",
            "#[Histogram log format version 1.3]",
            "#[StartTime: 1772368205.000 (seconds since epoch), 2026-03-01T12:30:05Z]",
            "\"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"",
        ]
    );
    assert!(
        text.lines()
            .nth(5)
            .unwrap()
            .starts_with("Tag=read,0.000,1.000,77.000,HISTFAAAA")
    );

    let log = dir.read_interval_hlog("a-1").unwrap();
    assert_eq!(log.problems, []);
    assert_eq!(log.start, Some(Duration::from_secs(1_772_368_205)));
    let lines: Vec<(&str, u64, &_)> = log
        .intervals
        .iter()
        .map(|interval| {
            (
                interval.tag.as_str(),
                interval.start.as_secs(),
                &interval.histogram,
            )
        })
        .collect();
    assert_eq!(
        lines,
        [
            ("send", 0, &send),
            ("read", 0, &read),
            ("send", 1, &read),
            ("send-service", 1, &empty)
        ]
    );
    let merged = log.merged("send").unwrap();
    assert_eq!(merged.len(), 5002);
    assert_eq!(merged.max(), send.max());
    assert!(merged.max() >= 3_600_000_000, "an hour is told apart");
    assert!(log.merged("inbox").is_none());
}

#[test]
fn histograms_with_other_bounds_can_be_added() {
    let mut sum = latency_histogram();
    sum.record(77).unwrap();
    let mut wider = Histogram::<u64>::new(3).unwrap();
    wider.record(10 * MAX_LATENCY_US).unwrap();
    add(&mut sum, &wider);
    assert_eq!(sum.len(), 2);
    assert_eq!(sum.max(), wider.max());
}

#[test]
fn bad_lines_of_a_histogram_log_are_left_out_with_line_and_reason() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut histogram = latency_histogram();
    histogram.record(77).unwrap();
    let mut writer = dir.create_total_hlog("a-1", started_at()).unwrap();
    for tag in ["send", "read", "inbox"] {
        let length = Duration::from_secs(10);
        writer
            .write(tag, Duration::ZERO, length, &histogram)
            .unwrap();
    }
    writer.finish().unwrap();
    let path = dir.path().join("latency/a-1.total.hlog");
    let good = fs::read_to_string(&path).unwrap();
    let tags_and_problems = |text: &str| {
        fs::write(&path, text).unwrap();
        let log = dir.read_total_hlog("a-1").unwrap();
        let tags: Vec<String> = log
            .intervals
            .into_iter()
            .map(|interval| interval.tag)
            .collect();
        let problems: Vec<String> = log.problems.iter().map(ToString::to_string).collect();
        (tags.join(" "), problems.join("\n"))
    };

    // The last line is whole even without its line break.
    let whole = tags_and_problems(&good[..good.len() - 1]);
    assert_eq!(whole, ("send read inbox".to_owned(), String::new()));
    let (tags, message) = tags_and_problems(&good[..good.len() - 9]);
    assert_eq!(tags, "send read");
    assert_eq!(
        message,
        "latency/a-1.total.hlog:7: the last line is half-written, or lacks the line break at its end"
    );
    let (tags, message) =
        tags_and_problems(&good.replace("Tag=read,0.000,10.000", "Tag=read,0.000,long"));
    assert_eq!(tags, "send inbox");
    assert_eq!(
        message,
        "latency/a-1.total.hlog:6: it is not a line of a histogram log: length \"long\" is not a number of \
         seconds"
    );
    let (tags, message) = tags_and_problems(&good.replacen("HISTF", "HIST*", 1));
    assert_eq!(tags, "read inbox");
    assert!(
        message.starts_with("latency/a-1.total.hlog:5: the histogram is not base64: "),
        "{message}"
    );
    let (tags, message) = tags_and_problems(&good.replacen("HISTF", "AAAAA", 1));
    assert_eq!(tags, "read inbox");
    assert!(
        message.starts_with("latency/a-1.total.hlog:5: the histogram cannot be decoded: "),
        "{message}"
    );

    fs::write(&path, good.replace("version 1.3", "version 2.0")).unwrap();
    let error = dir.read_total_hlog("a-1").unwrap_err().to_string();
    assert_eq!(
        error,
        "latency/a-1.total.hlog:2: log format 2.0 is unknown: versions up to 1.3 are known"
    );
    let error = dir.read_total_hlog("none").unwrap_err().to_string();
    assert_eq!(error, "latency/none.total.hlog: there is no such file");
    assert!(dir.read_total_hlog("../a-1").is_err());
}

#[test]
fn a_percentile_is_known_only_if_few_operations_failed() {
    let mut thousand = latency_histogram();
    for us in 1..=1000 {
        thousand.record(us).unwrap();
    }
    let percentile = |per_mille, failed| LatencyUs::at(&thousand, per_mille, failed);
    assert_eq!(percentile(500, 0), LatencyUs::Known(500));
    assert_eq!(percentile(990, 0), LatencyUs::Known(990));
    assert_eq!(percentile(999, 0), LatencyUs::Known(999));
    assert_eq!(percentile(1000, 0), LatencyUs::Known(1000));
    // One operation failed. It counts as the slowest, so the maximum is unknown.
    assert_eq!(percentile(1000, 1), LatencyUs::BeyondTimeout);
    assert_eq!(percentile(999, 1), LatencyUs::Known(1000));
    assert_eq!(percentile(999, 2), LatencyUs::BeyondTimeout);
    // 10 of 1,010 are less than 1 %, and 11 of 1,011 are more.
    assert_eq!(percentile(990, 10), LatencyUs::Known(1000));
    assert_eq!(percentile(990, 11), LatencyUs::BeyondTimeout);
    // Failed operations count as slower than the others.
    assert_eq!(percentile(500, 500), LatencyUs::Known(750));
    assert_eq!(percentile(500, 999), LatencyUs::Known(1000));
    // If the failed fraction is exactly 1 − q, the percentile is unknown.
    assert_eq!(percentile(500, 1000), LatencyUs::BeyondTimeout);

    let nothing = latency_histogram();
    assert_eq!(LatencyUs::at(&nothing, 500, 0), LatencyUs::None);
    assert_eq!(LatencyUs::at(&nothing, 500, 5), LatencyUs::BeyondTimeout);
}
