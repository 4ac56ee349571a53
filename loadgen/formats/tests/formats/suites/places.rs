//! Tests geo-distribution: RTT tables, the placement of replicas, and the lower bounds on latency.

use std::time::Duration;

use telegraft_formats::places::{Even, Places};
use telegraft_formats::results::{RunLine, RunRow};
use telegraft_formats::settings::{Added, Setting, Value};
use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, Suite};
use telegraft_formats::workload::Targets;
use telegraft_types::Consistency;

use super::{WORKLOAD, directory, load_in, replaced, stored_text};

const SITES: &str = r#"workloads = ["small"]
placement = "home-office-office"
leader_site = "office"
client_site = "cloud"
[round_trips]
home = { office = "10ms", cloud = "80ms" }
office = { cloud = "75ms" }
[[also]]
name = "slow"
slow_sync_time = "5ms"
"#;

fn load(text: &str) -> Result<Suite, String> {
    let dir = directory(text, WORKLOAD);
    load_in(dir.path(), &Overrides::default()).map_err(|error| error.to_string())
}

#[test]
fn a_suite_with_its_own_sites_can_be_written_and_loaded() {
    let suite = load(SITES).unwrap();
    assert_eq!(load(&stored_text(&suite)), Ok(suite));
}

#[test]
fn invalid_sites_and_placements_are_refused_with_their_line() {
    for (from, to, error) in [
        (
            "\"cloud\"",
            "\"clod\"",
            ":4: client_site names the unknown site \"clod\", did you mean \"cloud\"?",
        ),
        (
            "office = { cloud = \"75ms\" }",
            "",
            ":5: the RTT between office and cloud is missing",
        ),
        (
            "{ cloud",
            "{ \"(home)\" = \"9ms\", cloud",
            ":7: \"home\" and \"(home)\" are both the site home",
        ),
        ("\"75ms\"", "-75", ":7: round_trips.office.cloud"),
        (
            "\"75ms\"",
            "\"2s\"",
            ":5: the RTT between office and cloud is 2s",
        ),
        (
            "{ cloud",
            "{ \"us/east\"",
            ":7: \"us/east\" is not a name for a site",
        ),
        (
            "= \"office\"",
            "= \"cloud\"",
            ":3: leader_site is cloud, and no replica is there",
        ),
        (
            "home-office-office",
            "home-office",
            ":2: placement home-office does not match 3 replicas",
        ),
        (
            "\"slow\"",
            "\"slow\"\nslow_replica = 4",
            ":10: slow_replica is 4, but the cluster has no such replica",
        ),
        (
            "\"slow\"",
            "\"slow\"\nround_trips = \"none\"",
            ":8: placement needs sites",
        ),
        (
            "\"slow\"",
            "\"slow\"\nsystems = [\"etcd\"]",
            "etcd cannot have round_trips",
        ),
        (
            "slow_sync_time = \"5ms\"",
            "slow_replica = 3",
            "say how slow it is",
        ),
        (
            "\"slow\"",
            "\"slow\"\nsync_time = \"9ms\"",
            "must not be below sync_time",
        ),
        (
            "\"slow\"",
            "\"slow\"\ndurability = \"none\"",
            "has no effect",
        ),
        (
            "\"slow\"",
            "\"slow\"\nrtt = \"295ms\"",
            "between home and office is 305ms, and at most 300ms is possible with this election timeout",
        ),
        (
            "\"5ms\"",
            "\"400ms\"",
            "--slow-sync-time is 400ms, and at most 300ms",
        ),
    ] {
        let found = load(&replaced(SITES, from, to)).unwrap_err();
        assert!(found.contains(error), "{found}");
    }
}

/// Returns the placement of three replicas in a suite with these lines. It is read back from the
/// resolved suite, as `--resume` does.
fn stored_placement(lines: &str) -> Result<Places, String> {
    let suite = load(&format!("workloads = [\"small\"]\n{lines}"))?;
    let mut extra_settings = Added::default();
    for line in stored_text(&suite).lines() {
        for setting in [Setting::RoundTrips, Setting::Placement, Setting::ClientSite] {
            if let Some(value) = line.strip_prefix(&format!("{} = ", setting.key())) {
                extra_settings.set(setting, value.trim_matches(['[', '"', ']']).to_owned());
            }
        }
    }
    Ok(Places::of(&extra_settings, 3).unwrap().unwrap())
}

fn pairs(places: &Places) -> Vec<String> {
    let text = |([one, other], time): ([&str; 2], Duration)| format!("{one} {other} {time:?}");
    places.pairs().map(text).collect()
}

/// A published RTT table with both directions, a diagonal, missing cells, and a distant site.
const PUBLISHED: &str = "\
| ms | us-east-1 | São Paulo | West Europe | moon |
|---|---:|---:|---:|---:|
| **us-east-1** | 2 | 110 | 80 | 2600 |
| **São Paulo** | 112.5 | | 150 ms | - |
| **West Europe** | 81 | 200 | 1.5 | |
";

fn placement_from_matrix(settings: &str, matrix: &str) -> Result<Places, String> {
    stored_placement(&format!("{settings}\nround_trips = \'\'\'\n{matrix}\'\'\'"))
}

#[test]
fn a_published_table_is_read_in_each_of_its_forms() {
    let nested = r#"[round_trips]
us-east-1 = { us-east-1 = 2, "São Paulo" = 110, "West Europe" = "80", moon = "2.6s" }
"São Paulo" = { us-east-1 = 112.5, "West Europe" = "150ms" }
"West Europe" = { us-east-1 = 81, "São Paulo" = 200, "West Europe" = 1.5 }"#;
    let places = stored_placement(nested).unwrap();
    let means = [
        "us_east_1 Sao_Paulo 111.25ms",
        "us_east_1 West_Europe 80.5ms",
        "Sao_Paulo West_Europe 175ms",
    ];
    assert_eq!(pairs(&places), means);
    let warning = "the RTT is 200 ms from West_Europe to Sao_Paulo, and 150 ms from Sao_Paulo to West_Europe: \
                   both get the mean, 175 ms";
    assert_eq!(places.warnings().collect::<Vec<_>>(), [warning]);
    assert_eq!(placement_from_matrix("", PUBLISHED).as_ref(), Ok(&places));
    let decomposed = PUBLISHED.replace('ã', "a\u{303}");
    assert_eq!(placement_from_matrix("", &decomposed).as_ref(), Ok(&places));
    for separator in ["\t", ";", ","] {
        let convert_row = |row: &str| row[1..row.len() - 1].replace('|', separator) + "\r\n";
        let matrix: String = PUBLISHED.lines().map(convert_row).collect();
        assert_eq!(
            placement_from_matrix("", &matrix).as_ref(),
            Ok(&places),
            "{matrix}"
        );
    }
}

#[test]
fn unambiguous_numbers_and_table_shapes_are_read() {
    let times = |matrix: &str| {
        let places = placement_from_matrix("placement = 'a-b-c'", matrix)
            .unwrap_or_else(|error| panic!("{matrix}: {error}"));
        let mut times: Vec<_> = places
            .pairs()
            .map(|([x, y], time)| (x.min(y), x.max(y), time.as_micros()))
            .collect();
        times.sort_unstable();
        times
    };
    for matrix in [
        ",a,b,c\na,NaN,85.33333333333333,75\nb,85.33333333333333,NaN,2e1\nc,7.5E+01,20,nan\n",
        ";a;b;c\na;0;85,333;75,0\nb;;0;20\nc;;;0\n",
        ",a,b,c\na,0,\"85,333\",\"75,0 ms\"\nb,,0,20\nc,,,0\n",
        ",a,b,c\na\nb,85.333\nc,75,20\n",
        ",a,b,c\na,0\nb,85.333,0\nc,75,20,0\n",
        "\ta\tb\tc\na\t\t85.333\t75\nb\t85.333\t\t20\nc\t75\t20\n",
        "Pings in May, 2024\n\n| | a | b | c |\n|-|-|-|-|\n| a | | 85.333 | 75 |\n| b | | | 20 |\n",
        "Between a, b, c\nMicrosoft's US regions,a,b,c\na,,85.333,75\nb,,,20\n",
        "Mean of 60 seconds from us-east (ms),,,\n,a,b,c\na,,85.333,75\nb,,,20\n",
        "Latency (Microseconds),a,b,c\na,,85333,75ms\nb,,,20000\n",
        "RTT (milli-seconds),a,b,c\na,,85.333,75\nb,,,20\n",
        "rttUs,a,b,c\na,,85333,75000\nb,,,20000\n",
        "latencyMicros,a,b,c\na,,85333,75000\nb,,,20000\n",
        ",a,b,c\na,,85333,75000\nb,,,20000\nAll values in µs,,,\n",
        "from us-east (US),a,b,c\na,,85.333,75\nb,,,20\n",
        ",a,b,c\na,2\nb,85.333,2\nc,75,20,2\n",
        "\ta\tb\tc\na\t\t85.333\t75\nb\t\t\t20\nc\n",
        "rtt_us,a,b,c\na,,85333,75000\nb,,,20000\n",
        "RTT in µs:\n,a,b,c\na,,85333,75000\nb,,,20000\n",
        "Sekunden;a;b;c\na;;0,085333;0,075\nb;;;0,02\n",
        "Simulated in ns-3 (ms)\n,a,b,c\na,,85.333,75\nb,,,20\n",
        "from,to,ms\na,b,85.333\na,c,75\nb,c,20\n",
        "a\tb\t85.333\na\tc\t75 ms\nb\tc\t20\nc\tb\tn/a\n",
        "Pings in May, 2024\nsrc;dst;rtt_us\na;b;85333\nc;a;75000\nb;c;20000\n",
        "| A | B | µs |\n|-|-|-|\n| a | b | 85333 |\n| a | c | 75000 |\n| b | c | 20000 |\n",
        "from;to;ms;\na;b;85,333;\na;c;75,0;\nb;c;20;\n",
    ] {
        let expected = [("a", "b", 85_333), ("a", "c", 75_000), ("b", "c", 20_000)];
        assert_eq!(times(matrix), expected, "{matrix}");
    }
}

#[test]
fn an_rtt_list_may_have_comments_extra_columns_and_spaces() {
    let read = |text: &str| {
        format!(
            "{:?}",
            telegraft_formats::places::read_matrix(text).expect(text)
        )
    };
    for text in [
        &("A note\n".repeat(9) + "a,b,12.5\na,c,70\n"),
        "# Measured, twice, 2024\na,b,12.5\n# far\na,c,70\n# end\n",
        "from,to,min,avg,max\na,b,1,12.5,99\na,c,1,70,99\n",
        "src,dst,rtt_ms,duration_sec\na,b,12.5,60\na,c,70,60\n",
        "# from to rtt_us avg_loss\na  b  12500 0\na  c  70000 0\n",
        "a,b,12.5,fibre\na,c,70\n",
        "a b 12,5 ms\n a   c 70 ms\n",
    ] {
        assert_eq!(read(text), read("a,b,12.5\na,c,70\n"), "{text}");
    }
}

#[test]
fn a_matrix_that_could_be_misread_is_refused() {
    for (matrix, error) in [
        ("a,b,c\na,1,2\nb,1,3\n", "begin it with an empty cell"),
        (
            ",a,b,c\na,1,2\n",
            "the row \"a\" has 3 cells, and the first line has 4",
        ),
        // A triangle and a trimmed table have each lost a cell.
        (",a,b,c\na,0\nb,1,0\nc,2,0\n", "has 2 cells"),
        (
            "\ta\tb\tc\na\t0\t1\t2\nb\t1\t0\t3\nc\t3\t0\n",
            "has 3 cells",
        ),
        ("\ta\tb\na\t\t1\nb\t1\nAll in µs\n", "the row \"All in µs\""),
        (
            ";a;b\na;;1,500\n",
            "from \"a\" to \"b\": 1,500 is ambiguous",
        ),
        (",a,b\na,,-1\n", "\"-1\" is not an RTT"),
        (",a,b\na,,inf\n", "\"inf\" is not an RTT"),
        (",a,b\na,,1\na,,2\n", "from a to b is given twice"),
        (
            "RTT (s),a,b\na,,0.4\n",
            "0.4 is unclear, because the first cell or the caption may mean s:",
        ),
        (
            "Timed with microsecond precision\n,a,b\na,,0.4\n",
            "0.4 is unclear, because the first cell or the caption may mean us:",
        ),
        (
            "MS Azure's pings, microseconds\n,a,b\na,,250\n",
            "250 is unclear, because the first cell or the caption may mean us:",
        ),
        ("µs;a;b\na;;10.500\n", "10.500 is ambiguous"),
        ("a,b,c,d\nb,10\nc,20,30\nd,40,50,60\n", "has 2 cells"),
        (",a,b,c\nb,10,5\nc,20,30,5\n", "has 3 cells"),
        ("\ta\tb\tc\nx\t10\t30\n", "has 3 cells"),
        (
            "RTT_US,a,b\na,,250\n",
            "250 is unclear, because the first cell or the caption may mean us:",
        ),
        ("In µs\nms,a,b\na,,250\n", "may mean ms or us"),
        (
            ",a,b\na,,1\nb,1,\np99\n,a,b\na,,2\n",
            "a second table begins with the line \",a,b\"",
        ),
        ("From,a,b\na,,1\nFrom,c,d\nc,,2\n", "a second table begins"),
        ("a b\na 0 1\n", "must name the sites"),
        (
            "One-way latency (ms),a,b\na,,1\n",
            "\"One-way latency (ms)\" indicates one-way delays",
        ),
        ("Table 2: RTT / 2\n,a,b\na,,1ms\n", "indicates one-way"),
        ("from,to,owd_ms\na,b,1\n", "indicates one-way"),
        ("Delays in ns-3\n,a,b\na,,40\n", "may mean ns: write (ms)"),
        ("As in Sec. 5\n,a,b\na,,40\n", "may mean s: write (ms)"),
        ("from,to,s\na,b,0.4\n", "may mean s:"),
        ("from,to,min,max\na,b,1,2\n", "\"a,b,1,2\" is not a pair"),
        ("from,to,mean,median\na,b,1,2\n", "is not a pair"),
        ("from,to,min (µs),avg\na,b,1,2\n", "is not a pair"),
        ("from,to,rtt,unit\na,b,900,us\n", "is not a pair"),
        ("from,to,rtt,loss\na,b,1,0\na,c,1,5,0\n", "is not a pair"),
        ("a b 900 µs\n", "is not a pair"),
        ("new york london 70\n", "is not a pair"),
        ("a,b,85,3\na,c,75\n", "\"a,b,85,3\" is not a pair"),
        (
            "a,b,900\na,c,800\nAll in µs,,\n",
            "\"All in µs,,\" is not a pair",
        ),
        (
            ",a,b,c\na,0,1,2\nb,1,0,3\nc,lost,3,0\n",
            "\"lost\" is not an RTT",
        ),
        ("a,b,lost\nb,a,2\n", "\"lost\" is not an RTT"),
        ("a,b,1\na,c\nb,c,2\n", "\"a,c\" is not a pair"),
    ] {
        let found = placement_from_matrix("", matrix).unwrap_err();
        assert!(found.contains(error), "{matrix}: {found}");
    }
}

#[test]
fn a_long_name_becomes_its_regions_code_and_a_list_may_number_its_sites() {
    let tokyo = "Asia Pacific (Tokyo) ap-northeast-1";
    let ireland = "EU (Ireland) eu-west-1";
    let table = format!(",{tokyo},{ireland}\n{tokyo},,201\n{ireland},201,\n");
    let places = placement_from_matrix(
        &format!("placement = '{ireland}+{tokyo}+ap_northeast_1'"),
        &table,
    );
    assert_eq!(
        pairs(&places.unwrap()),
        ["ap_northeast_1 EU_Ireland_eu_west_1 201ms"]
    );
    let numbered = placement_from_matrix("", "from,to,ms\n1,2,10\n2,3,20\n3,1,30\n").unwrap();
    assert_eq!(pairs(&numbered), ["1 2 10ms", "2 3 20ms", "3 1 30ms"]);
}

#[test]
fn the_outline_shows_the_round_trips_in_use() {
    let table = "round_trips = \'\'\'\nusec,a,b,c,d\na,,250,1500,9\nb,,,200,9\n\'\'\'";
    let outline = suite::outline(&load(&format!("workloads = ['small']\n{table}")).unwrap());
    let outline = outline.unwrap();
    let expected = "RTTs between sites\n  a – b: 0.25 ms\n  a – c: 1.5 ms\n  b – c: 0.2 ms\n\n";
    assert!(outline.contains(expected), "{outline}");
}

#[test]
fn a_run_line_stores_only_the_rtts_in_use_and_the_name_of_their_table() {
    let table = "own-b-1ms-c-x-2ms-own-y-3ms-b-y-4ms-c-y-5ms-c-own-6ms-c-b-7ms-x-y-8ms-x-b-9ms";
    let name = Setting::RoundTrips
        .definition()
        .kind
        .short(Value::Word(table));
    for (replicas, setting, pairs) in [
        (1, None, "own-b-1ms"),
        (2, None, "own-b-1ms"),
        // The unused pair c-x stays, because it keeps c before y in the order of sites.
        (
            3,
            Some((Setting::ClientSite, "y")),
            "own-b-1ms-c-x-2ms-own-y-3ms-b-y-4ms-c-y-5ms-c-own-6ms-c-b-7ms",
        ),
        (3, Some((Setting::Placement, "y-x-y")), "x-y-8ms"),
        (3, Some((Setting::Placement, "x-x-x")), "c-x-2ms"),
    ] {
        let mut extra_settings = Added::default();
        if let Some((setting, text)) = setting {
            extra_settings.set(setting, text.to_owned());
        }
        extra_settings.set(Setting::RoundTrips, table.to_owned());
        let row = RunRow {
            replicas,
            ..RunRow::default()
        };
        let whole = Places::of(&extra_settings, replicas).unwrap().unwrap();
        let line = RunLine::new(row, extra_settings);
        let (_, cell) = line
            .added_cells()
            .find(|&(column, _)| column == "round_trips")
            .unwrap();
        assert_eq!(cell.unwrap(), format!("{name}-{pairs}"));
        assert_eq!(Setting::RoundTrips.amount(&line), name);
        let excerpt = line.places().unwrap();
        assert!(excerpt.is_like(&whole) && excerpt.sites() == whole.sites());
    }
}

#[test]
fn a_placement_names_sites_with_hyphens() {
    let placed = |sites: &str| placement_from_matrix(&format!("placement = '{sites}'"), PUBLISHED);
    let places = placed("us-east-1+us-east-1+West Europe").unwrap();
    assert_eq!(
        pairs(&places),
        ["us_east_1 us_east_1 2ms", "us_east_1 West_Europe 80.5ms"]
    );
    assert_eq!(placed("us_east_1-us_east_1-West_Europe"), Ok(places));
    let error = placed("us-east-1-us-east-1-moon").unwrap_err();
    assert!(error.contains("join the sites with +"), "{error}");
}

#[test]
fn placements_are_compared_only_by_the_sites_in_use() {
    let with_table =
        |table: &str| stored_placement(&format!("round_trips = {{ {table} }}")).unwrap();
    let places = with_table("a = { b = 4, c = 9 }, b.c = 7");
    for (table, is_like) in [
        ("a = { c = 9, b = 4 }, c.b = 7", true),
        ("a = { b = 3, c = 9, d = 500 }, b = { a = 5, c = 7 }", true),
        ("a = { b = 4, c = 9 }, b.c = 8", false),
        // The first site leads.
        ("b = { a = 4, c = 7 }, a.c = 9", false),
    ] {
        assert_eq!(places.is_like(&with_table(table)), is_like, "{table}");
    }
}

#[test]
fn a_longer_election_timeout_allows_longer_delays() {
    for delay in [
        "round_trips.a = { b = 327, c = 1 }\nround_trips.b.c = 1",
        "rtt = '327ms'",
        "sync_time = '327ms'",
    ] {
        let with_timeout = |timeout| {
            let suite = format!("workloads = ['small']\nelection_timeout = '{timeout}'\n{delay}");
            load(&suite)?.resolve().map_err(|error| error.to_string())
        };
        for short in ["default", "653ms"] {
            let error = with_timeout(short).unwrap_err();
            assert!(error.contains("use --election-timeout 1200ms"), "{error}");
        }
        with_timeout("654ms").unwrap();
    }
}

#[test]
fn a_longer_election_timeout_is_advised_only_if_all_systems_take_it() {
    for (systems, advice) in [
        ("'null', 'etcd'", "use --election-timeout 1200ms or more"),
        ("'nats'", "can be set only without nats"),
        ("'telegraft', 'nats'", "can be set only without nats"),
    ] {
        let suite = format!("workloads = ['send-only']\nsystems = [{systems}]\nrtt = '327ms'");
        let error = match load(&suite) {
            Ok(suite) => suite.resolve().unwrap_err().to_string(),
            Err(error) => error,
        };
        assert!(error.ends_with(advice), "{error}");
    }
}

/// Returns the placement of replicas with the built-in RTT table `world`.
fn places(replicas: usize, settings: &[(Setting, &str)]) -> Places {
    let mut extra_settings = Added::default();
    extra_settings.set(Setting::RoundTrips, "world".to_owned());
    for (setting, text) in settings {
        extra_settings.set(*setting, (*text).to_owned());
    }
    let row = RunRow {
        replicas,
        ..RunRow::default()
    };
    RunLine::new(row, extra_settings).places().unwrap()
}

const UNIFORM_DELAYS: Even = Even {
    rtt: Duration::ZERO,
    client_rtt: Duration::ZERO,
    sync: Duration::from_millis(1),
};

#[test]
fn a_send_waits_for_the_fastest_majority() {
    use Setting::{LeaderSite, Placement, SlowReplica, SlowSyncTime};
    let near = (Placement, "virginia-tokyo-ohio");
    let slow = (SlowSyncTime, "50ms");
    for (replicas, settings, lower_bound_ms) in [
        (3, &[][..], 86 + 1),
        (5, &[], 73 + 1),
        (3, &[near], 11 + 1),
        (3, &[near, (LeaderSite, "tokyo")], 152 + 1),
        (3, &[near, slow], 11 + 1),
        (3, &[near, slow, (SlowReplica, "3")], 11 + 50),
    ] {
        let lower_bound = places(replicas, settings).send_floor(Targets::Leader, UNIFORM_DELAYS);
        assert_eq!(
            lower_bound,
            Some(Duration::from_millis(lower_bound_ms)),
            "{settings:?}"
        );
    }
}

#[test]
fn a_client_takes_the_replica_at_its_own_site_in_a_tie() {
    let text = r#"workloads = ["small"]
placement = "one-two-three"
leader_site = "one"
client_site = "two"
[round_trips]
one = { two = "0ms", three = "0ms" }
two = { three = "0ms" }
"#;
    let suite = load(text).unwrap();
    let places = suite.resolve().unwrap()[0].places().unwrap();
    assert_eq!(places.entry(Targets::Any), Some((2, Duration::ZERO)));
    assert_eq!(places.entry(Targets::Leader), Some((1, Duration::ZERO)));
}

#[test]
fn a_remote_clients_lower_bound_depends_on_its_target_and_the_read_consistency() {
    use Consistency::{Lease, Linearizable, Local};
    let places = places(
        3,
        &[
            (Setting::Placement, "virginia-tokyo-ohio"),
            (Setting::ClientSite, "frankfurt"),
            (Setting::LeaderSite, "ohio"),
        ],
    );
    for (targets, send_ms, reads_ms) in [
        (Targets::Leader, 96 + 11 + 1, [96 + 11, 96, 96]),
        (
            Targets::Any,
            86 + 11 + 11 + 1,
            [86 + 11 + 11, 86 + 11 + 11, 86],
        ),
    ] {
        let lower_bound = |ms| Some(Duration::from_millis(ms));
        assert_eq!(
            places.send_floor(targets, UNIFORM_DELAYS),
            lower_bound(send_ms)
        );
        let reads = [Linearizable, Lease, Local]
            .map(|consistency| places.read_floor(consistency, targets, UNIFORM_DELAYS));
        assert_eq!(reads, reads_ms.map(lower_bound));
    }
}
