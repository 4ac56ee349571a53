//! Tests the suite keys `reads`, `operation_count`, `samples`, `loss` and `http_client`.

use telegraft_formats::workload::bounds::MAX_DURATION;
use telegraft_formats::workload::weight_of;

use super::*;

fn read(text: &str) -> Result<Suite, SuiteError> {
    let dir = directory(text, WORKLOAD);
    let path = dir.path().join("all.toml");
    let suite = load_suite(path.to_str().unwrap(), &Overrides::default())?;
    suite.resolve()?;
    Ok(suite)
}

#[test]
fn a_share_of_reads_keeps_the_proportions_among_the_reads() {
    let suite = read("workloads = ['read-heavy', 'send-only']\nreads = [0, 0.3, '99.9%', '100 %']");
    let configurations = suite.unwrap().resolve().unwrap();
    for (name, expected) in [
        ("read-heavy-reads-0", [1_000_000, 0, 0]),
        ("read-heavy-reads-30", [700_000, 200_000, 100_000]),
        ("read-heavy-reads-99.9", [1_000, 666_000, 333_000]),
        ("read-heavy-reads-100", [0, 666_667, 333_333]),
        ("send-only-reads-30", [700_000, 300_000, 0]),
    ] {
        let configuration = configurations
            .iter()
            .find(|configuration| configuration.name.ends_with(name))
            .expect(name);
        let weight = |kind| weight_of(&configuration.workload.operations, kind).unwrap_or(0);
        assert_eq!([Kind::Send, Kind::Read, Kind::Inbox].map(weight), expected);
    }
}

#[test]
fn a_sweep_that_includes_100_percent_reads_prefills_rooms_for_all_its_runs() {
    let prefills = |text: &str| {
        let mut suite = read(text).unwrap();
        let note_count = suite.fill_rooms().len();
        let stored = read(&stored_text(&suite)).unwrap();
        let mut described = Vec::new();
        for configuration in stored.resolve().unwrap() {
            let workload = configuration.workload;
            described.push(format!("{} {}", workload.name, workload.population.prefill));
        }
        (described.join(", "), note_count)
    };
    for (keys, expected, note_count) in [
        ("reads = [0.5, 1]", "write-heavy 20, write-heavy 20", 1),
        ("reads = [0.5, 0.99]", "write-heavy 0, write-heavy 0", 0),
        (
            "[[also]]\nname = 'mix'\nreads = [0, 1]",
            "write-heavy 0, write-heavy-filled 20, write-heavy-filled 20",
            1,
        ),
    ] {
        let found = prefills(&format!("workloads = ['write-heavy']\n{keys}"));
        assert_eq!(found, (expected.to_owned(), note_count), "{keys}");
    }
    let already_prefilled = prefills("workloads = ['read-only']\nreads = 1");
    assert_eq!(already_prefilled, ("read-only 40".to_owned(), 0));
}

#[test]
fn a_resumed_suite_has_the_same_settings_and_limits() {
    let text = "workloads = ['small']\nreads = ['7%', 1, 'default']\noperation_count = 5\nsamples = true\nhttp_client = 'reqwest'\n";
    for (extra_keys, limit) in [
        ("", MAX_DURATION),
        ("duration = '2s'", Duration::from_secs(2)),
    ] {
        let dir = directory(&format!("{text}{extra_keys}"), WORKLOAD);
        let path = dir.path().join("all.toml");
        let opened = suite::open(path.to_str().unwrap(), &Overrides::default()).unwrap();
        assert_eq!(opened.suite.duration, limit);
        let stored = suite::stored_text(&opened.suite, &opened.options, "0badcafe");
        assert!(stored.contains("samples = true"));
        assert_eq!(read(&stored), Ok(opened.suite));
    }
}

#[test]
fn invalid_values_and_combinations_are_refused_with_a_reason() {
    for (keys, expected) in [
        ("reads = 90", "as 0.9 for 90 %"),
        ("reads = '101%'", "as 10% or 0.1"),
        ("reads = 'NaN'", "as 10% or 0.1"),
        ("loss = '51%'", "0% to 50%"),
        ("loss = 1", "0% to 50%"),
        ("loss = 'default'", "0% to 50%"),
        ("operation_count = 0", "at least one"),
        ("samples = [true, false]", "true or false"),
        ("http_client = 'reqwest'\ntls = 'on'", "cannot use TLS"),
        (
            "http_client = 'reqwest'\ntransport = 'websocket'",
            "cannot use WebSockets",
        ),
    ] {
        let error = read(&format!("{SUITE}{keys}")).unwrap_err().to_string();
        assert!(error.contains(expected), "{keys}: {error}");
    }
}

#[test]
fn the_outline_shows_the_operation_count_instead_of_the_load_time() {
    for (extra_keys, expected) in [
        ("", " + 12 operations.\n"),
        ("duration = '2s'", " + 12 operations (at most 2s).\n"),
    ] {
        let suite = read(&format!(
            "workloads = ['small']\noperation_count = 12\n{extra_keys}"
        ));
        let text = suite::outline(&suite.unwrap()).unwrap();
        assert!(
            text.contains(expected) && !text.contains("of load"),
            "{text}"
        );
    }
}

#[test]
fn loss_sweeps_for_telegraft_and_other_clusters_refuse_it() {
    let keys = "workloads = ['send-only']\nloss = [0, '0.5%']\n";
    let suite = read(&format!("{keys}systems = ['telegraft', 'null']")).unwrap();
    let configurations = suite.resolve().unwrap();
    let described: Vec<String> = configurations
        .iter()
        .map(|configuration| {
            format!(
                "{} {:?}",
                configuration.name,
                configuration.extra_settings.node_arguments()
            )
        })
        .collect();
    assert_eq!(
        described,
        [
            "telegraft-3-send-only-loss-0 []",
            r#"telegraft-3-send-only-loss-0.5 ["--loss=0.005"]"#,
            "null-send-only []"
        ]
    );
    assert_eq!(read(&stored_text(&suite)), Ok(suite));
    let error = read(&format!("{keys}systems = ['etcd']")).unwrap_err();
    assert!(error.to_string().contains("leave out etcd or --loss"));
}
