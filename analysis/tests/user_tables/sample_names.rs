//! `table` reads each swept setting back from the names that `bench` gives its sample files.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::query::Query;
use telegraft_formats::settings::sites::Form;
use telegraft_formats::settings::{Kind, Setting, Topic, Value};
use telegraft_formats::suite::{self, Overrides};
use telegraft_formats::systems::System;

use super::outcomes::logs;
use crate::query::table;

/// Returns two values, in ascending order.
fn values(setting: Setting) -> Vec<Value> {
    let kind = setting.definition().kind;
    let texts = match kind {
        Kind::Share { .. } => ["0.5%", "10%"],
        Kind::Count(..) => ["1", "3"],
        Kind::Size(_) | Kind::Bandwidth => ["128", "4KiB"],
        Kind::Rate => ["500", "2000"],
        Kind::Cpus => ["0.5", "all"],
        Kind::Delay(_) | Kind::Interval => ["1500us", "20ms"],
        Kind::Timeout => ["600ms-900ms", "800ms-900ms"],
        Kind::Sites(Form::Site) => ["ohio", "virginia"],
        Kind::Sites(Form::Placement) => ["ohio-ohio-virginia", "ohio-virginia-virginia"],
        Kind::Sites(Form::RoundTrips) => ["ohio-virginia-9ms", "world"],
        Kind::Words(words) => [words[0].0, words[1].0],
    };
    texts.map(|text| kind.parse(text).unwrap()).to_vec()
}

/// Writes a file for each run of a sweep. The latency is the run's position, from 1.
fn write_samples(dir: &Path, swept: &[Setting]) -> Query {
    let system = if swept.contains(&Setting::Ids) {
        System::Nats
    } else {
        System::Telegraft
    };
    let mut overrides = Overrides {
        systems: Some(vec![system]),
        replicas: Some(vec![3]),
        ..Overrides::default()
    };
    for &setting in swept {
        overrides.set(setting, &values(setting));
    }
    if swept
        .iter()
        .any(|setting| setting.definition().topic == Topic::Places)
    {
        for needed in [
            Setting::RoundTrips,
            Setting::Placement,
            Setting::SlowSyncTime,
        ] {
            if !swept.contains(&needed) {
                overrides.set(needed, &values(needed)[1..]);
            }
        }
    }
    let runs = suite::open("write-heavy", &overrides)
        .unwrap()
        .suite
        .resolve()
        .unwrap();
    let mut paths = Vec::new();
    for (run, latency) in runs.iter().zip(1..) {
        let path = dir.join(run.run_id(1) + ".csv");
        fs::write(&path, format!("latency_ms\n{latency}\n")).unwrap();
        paths.push(path);
    }
    logs(paths, "")
}

#[test]
fn every_swept_setting_is_read_back() {
    for setting in Setting::ALL
        .into_iter()
        .filter(|setting| setting.definition().sweeps)
    {
        println!("{setting:?}");
        let dir = tempfile::tempdir().unwrap();
        let mut query = write_samples(dir.path(), &[setting]);
        assert_eq!(table(&query, setting.name(), "", "mean").len(), 2);
        for (value, latency) in values(setting).into_iter().zip(1..) {
            let value = setting.definition().kind.short(value);
            query.filters = vec![format!("{}={value}", setting.name()).parse().unwrap()];
            let rows = table(&query, "", "", "mean");
            assert!(rows.len() == 1 && rows[0]["mean_ms"] == latency, "{rows:?}");
        }
    }
}

#[test]
fn several_settings_make_a_grid_in_the_order_of_their_amounts() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_samples(
        dir.path(),
        &[Setting::Rtt, Setting::Mailbox, Setting::MailboxSize],
    );
    let rows = table(&query, "rtt mailbox-size", "mailbox", "mean");
    let fifo: Vec<_> = rows
        .iter()
        .map(|row| row["label_mailbox_fifo_mean_ms"].clone())
        .collect();
    assert_eq!(fifo, [3, 4, 7, 8]);
}

#[test]
fn a_number_has_its_setting_unless_the_command_asks_for_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_samples(dir.path(), &[Setting::Batch]);
    assert_eq!(table(&query, "", "", "mean")[1]["label_batch"], 3);
    assert_eq!(
        table(&query, "file_number", "", "mean")[1]["label_file_number"],
        3
    );
}

fn write_named(dir: &Path, names: [&str; 2]) -> Query {
    let paths = names.map(|name| dir.join(format!("{name}.csv")));
    for path in &paths {
        fs::write(path, "latency_ms\n4\n").unwrap();
    }
    logs(paths.to_vec(), "")
}

#[test]
fn a_command_that_names_the_file_gets_its_whole_name() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_named(dir.path(), ["x-3-chat-batch-1-t1", "x-5-chat-batch-8-t1"]);
    assert_eq!(
        table(&query, "file", "", "mean")[1]["label_file"],
        "x-5-chat-batch-8"
    );
}

#[test]
fn named_nodes_are_the_replicas() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_named(dir.path(), ["threads-8-nodes-3-t1", "threads-8-nodes-5-t1"]);
    assert_eq!(table(&query, "replicas", "", "mean")[1]["replicas"], 5);
}
