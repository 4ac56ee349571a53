//! Tests the parser for the summaries of etcd's `benchmark`, hey and oha.

use super::*;

pub(super) const ETCD: &str = "
Summary:
  Total:\t2.0000 secs.
  Slowest:\t0.0572 secs.
  Stddev:\t0.0049 secs.
  Requests/sec:\t8100.4500

Response time histogram:
  0.0011 [1]\t|

Latency distribution:
  10% in 0.0012 secs.
  50% in 0.0044 secs.
  99% in 0.0251 secs.
  99.9% in 0.0301 secs.
";

#[test]
fn parses_etcd_benchmark() {
    let expected = [
        entry("all", Statistic::OkPerS, 8100.45),
        entry("all", Statistic::P50, 4_400.0),
        entry("all", Statistic::P99, 25_100.0),
    ];
    assert_eq!(read(ETCD), (Tool::EtcdBenchmark, expected.to_vec()));
    let in_ms = ETCD
        .replace("0.0044 secs.", "4.400 ms.")
        .replace("0.0251 secs.", "25.100 ms.");
    assert_eq!(read_values(&in_ms), expected);
    // 16,201 operations succeeded and 200 failed.
    let failed = format!("{ETCD}\nError distribution:\n  [150]\ttimed out\n  [50]\tno leader\n");
    assert_eq!(read_values(&failed)[2], entry("all", Statistic::P99, None));
    assert_eq!(read_values(&failed)[1], expected[1]);
}

#[test]
fn each_summary_of_a_run_is_an_operation() {
    let write = ETCD
        .replace("8100.4500", "4000")
        .replace("0.0251", "0.0790");
    let text = format!(
        " 100 / 100 Boooo! 100.00% 12s\nTotal Read Ops: 16201\nDetails:{ETCD}\n\
         Total Write Ops: 8000\nDetails:{write}\n"
    );
    assert_eq!(
        read_values(&text),
        [
            entry("read", Statistic::OkPerS, 8100.45),
            entry("read", Statistic::P50, 4_400.0),
            entry("read", Statistic::P99, 25_100.0),
            entry("write", Statistic::OkPerS, 4_000.0),
            entry("write", Statistic::P50, 4_400.0),
            entry("write", Statistic::P99, 79_000.0),
        ]
    );
    // There is no summary if no operation succeeded.
    let failed = "Total Read Ops: 50\nDetails:\nError distribution:\n  [50]\ttimed out\n";
    let found = read_values(&format!(
        "{failed}\nTotal Write Ops: 8000\nDetails:{write}\n"
    ));
    assert_eq!(found[0], entry("read", Statistic::OkPerS, 0.0));
    assert_eq!(found[1], entry("write", Statistic::OkPerS, 4_000.0));
    for text in [&text, ETCD] {
        assert_eq!(
            trials(&text.repeat(2)),
            [read_values(text), read_values(text)]
        );
    }
    assert_eq!(warnings(&text), "");
    let errors_cut_off = text.replace("Ops: 8000", "Ops: 9000");
    assert_eq!(
        warnings(&errors_cut_off),
        "it lists only 8,000 of its 9,000 operations"
    );
}

pub(super) const HEY: &str = "
Summary:
  Total:\t2.0000 secs
  Slowest:\t0.0572 secs
  Requests/sec:\t600.0000

Latency distribution:
  50% in 0.0044 secs
  99% in 0.0251 secs

Details (average, fastest, slowest):
  DNS+dialup:\t0.0000 secs, 0.0000 secs, 0.0010 secs

Status code distribution:
  [200]\t800 responses
  [503]\t200 responses

Error distribution:
  [200]\tGet \"http://localhost:8351\": EOF
";

#[test]
fn parses_hey() {
    let expected = [
        entry("all", Statistic::OkPerS, 400.0),
        // The printed median includes the refusals.
        entry("all", Statistic::P50, None),
        entry("all", Statistic::P99, None),
    ];
    // Early versions leave errors out of the rate, and end times with a full stop.
    let early = HEY
        .replace("600.0000", "500.0000")
        .replace("secs\n", "secs.\n");
    let logged = format!("{HEY}[INFO] done\n");
    for text in [HEY, &HEY.replace("% in", "%% in"), &early, &logged] {
        assert_eq!(read(text), (Tool::Hey, expected.to_vec()));
        assert_eq!(warnings(text), "");
    }
    let (_, message) = parse_error(&HEY[..HEY.find("Status").unwrap()]);
    assert!(message.contains("hey has no status codes"), "{message}");
    let (line, message) = parse_error(&HEY[..HEY.find("Error").unwrap()]);
    assert_eq!(line, Some(2));
    assert!(
        message.contains("amount to 1,200 requests, but it lists 1,000"),
        "{message}"
    );
    let without_p99 = HEY.replace("99% in 0.0251", "0% in 0.0000");
    assert!(warnings(&without_p99).starts_with("it has no p99 of `all`"));
}

#[test]
fn hey_lists_only_its_first_million_responses() {
    let text = |rate: u32, statuses: &str| {
        format!(
            "Summary:\n  Total:\t100.0000 secs\n  Requests/sec:\t{rate}.0000\n  99% in 0.0030 secs\n\
             Status code distribution:\n{statuses}"
        )
    };
    let all_ok = "  [200]\t1000000 responses\n";
    let some_fail = "  [200]\t900000 responses\n  [500]\t100000 responses\n\
                     Error distribution:\n  [1000000]\tEOF\n";
    for (text, ok_per_s) in [
        (text(40_000, all_ok), 40_000.0),
        (text(40_000, some_fail), 27_000.0),
    ] {
        assert_eq!(
            read_values(&text)[0],
            entry("all", Statistic::OkPerS, ok_per_s)
        );
        assert!(warnings(&text).contains("only the first million"));
    }
    assert_eq!(warnings(&text(10_000, all_ok)), "");
}

pub(super) const OHA: &str = "\
Summary:
  Success rate:\t100.00%
  Total:\t2000.0000 ms
  Slowest:\t57.2000 ms
  Requests/sec:\t525.0000

  Total data:\t1.21 KiB

Response time histogram:
   0.400 ms [1]   |

Response time distribution:
  50.00% in 4.4000 ms
  99.00% in 25.1000 ms
  99.90% in 50.0000 ms

Status code distribution:
  [200] 1000 responses

Error distribution:
  [50] aborted due to deadline
";

#[test]
fn parses_oha() {
    let expected = [
        entry("all", Statistic::OkPerS, 500.0),
        entry("all", Statistic::P50, 4_400.0),
        entry("all", Statistic::P99, 25_100.0),
    ];
    let breakdown = OHA.replace(
        "Status",
        "Response time distribution (2xx only):\n  99.00% in 1.0000 ms\n\
         Response time distribution (4xx + 5xx only):\n  99.00% in NaN ms\nStatus",
    );
    let early = OHA
        .replace("100.00%", "1.0000")
        .replace("Response time distribution", "Latency distribution")
        .replace(".00% in", "% in");
    // Requests that were in flight at the end are neither successes nor failures.
    for text in [OHA, &breakdown, &early] {
        assert_eq!(read(text), (Tool::Oha, expected.to_vec()));
        assert_eq!(warnings(text), "");
    }
    for (printed, us) in [
        ("2500.0000 ns", 2.5),
        ("2.5000 us", 2.5),
        ("2.5000 sec", 2.5e6),
        ("2.5000 secs", 2.5e6),
        ("2.5000 10 sec", 25e6),
        ("2.5000 min", 150e6),
        ("2.5000 10 min", 1_500e6),
        ("2.5000 hr", 9_000e6),
    ] {
        let found = read_values(&OHA.replace("25.1000 ms", printed));
        assert_eq!(found[2], entry("all", Statistic::P99, us), "{printed}");
    }
}

#[test]
fn errors_of_oha_are_failures() {
    let errors = OHA.replace("aborted due to deadline", "timeout");
    let (_, message) = parse_error(&errors);
    assert!(message.contains("success rate"));
    let found = read_values(&errors.replace("100.00%", "95.24%"));
    assert_eq!(found[0], entry("all", Statistic::OkPerS, 500.0));
    assert_eq!(found[2], entry("all", Statistic::P99, None));
    let all_failed = errors
        .replace("100.00%", "0.00%")
        .replace("  [200] 1000 responses\n", "")
        .replace("[50]", "[1050]")
        .replace("4.4000", "NaN")
        .replace("25.1000", "NaN");
    assert_eq!(
        read_values(&all_failed),
        [entry("all", Statistic::OkPerS, 0.0)]
    );
}
