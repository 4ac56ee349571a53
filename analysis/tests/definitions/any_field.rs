//! Changes any one field of a stored configuration. No output may then attribute the difference to
//! another setting. `trial_lengths.rs` has the exception.

use std::path::PathBuf;

use proptest::prelude::*;
use telegraft_analysis::compare;
use telegraft_analysis::report::query::Query;
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::RunRow;
use telegraft_formats::settings::Setting;
use telegraft_formats::suite::inline_workloads;

use super::{column, json, results};
use crate::query::table;

/// Each `<one|other>` is a field, with its value before and after the change.
const TEMPLATE: &str = r#"
workloads = ["write-heavy"]
[workload.write-heavy]
message_bytes = { log-normal = { median = 128, sigma = <1|2>, max = <1000|2000> } }
max_errors = <0.2|0.3>
overload = <false|true>
arrival = { model = "closed", clients = 64<|, think = "1ms"> }
population.users = <64|65>
population.rooms = <16|8>
population.rooms_per_user = <1|2>
population.room_sizes = <"uniform"|{ zipf = 1 }>
population.popularity = { hot = { rooms = <1|2>, share = <0.5|0.9> } }
population.prefill = <0|10>
operations.send.weight = <90|80>
operations.read = { weight = <10|20>, page = <"latest"|"since-last-seen">, limit = <20|30> }
<|operations.join.weight = 1>
<|listening.users = 2>
slo.send.response_p50 = <"1s"|"2s">
[[workload.write-heavy.faults]]
at = <"100ms"|"150ms">
action = <"pause"|"kill">
to = <"leader"|"follower">
for = <"100ms"|"200ms">
"#;

/// The fields that only an open loop has.
const OPEN_TEMPLATE: &str = r#"
workloads = ["write-heavy"]
[workload.write-heavy]
message_bytes = 128
arrival.model = "open"
arrival.spacing = <"poisson"|"bursts">
arrival.stages = [{ rate = <10|20>, to = <30|40>, for = <"100ms"|"200ms"> }, { rate = 50 }]
population = { users = 64, rooms = 16, rooms_per_user = 1 }
operations.send = {}
polling = { every = <"1s"|"2s">, users = <4|8>, limit = <10|20>, catch_up = <false|true> }
"#;

type Edit = fn(&mut RunRow);

/// The fields in `runs.csv`, each with the setting that has it.
const COLUMNS: [(Setting, Edit); 11] = [
    (Setting::Replicas, |row| row.replicas = 5),
    (Setting::System, |row| row.system = "etcd".into()),
    (Setting::Clients, |row| row.clients = 8),
    (Setting::Rtt, |row| row.rtt_us = Some(5_000)),
    (Setting::SyncTime, |row| row.sync_time_us = Some(5_000)),
    (Setting::Durability, |row| row.durability = "none".into()),
    (Setting::Mailbox, |row| row.mailbox = "fifo".into()),
    (Setting::Consistency, |row| row.consistency = "local".into()),
    (Setting::Targets, |row| row.targets = "any".into()),
    (Setting::Tls, |row| row.tls = Some("on".into())),
    (Setting::Variant, |row| row.duration_s *= 2.0),
];

/// The change of one field.
struct Change {
    setting: Setting,
    template: &'static str,
    suite: String,
    edit: Edit,
}

/// Fills the template, with the second value of the field that begins at the byte `changed`.
fn suite(template: &str, changed: Option<usize>) -> String {
    let mut text = template.to_owned();
    for (start, _) in template.rmatch_indices('<') {
        let end = start + template[start..].find('>').unwrap();
        let (before, after) = template[start + 1..end].split_once('|').unwrap();
        text.replace_range(
            start..=end,
            if changed == Some(start) {
                after
            } else {
                before
            },
        );
    }
    text
}

fn changes() -> Vec<Change> {
    let mut changes = Vec::new();
    for template in [TEMPLATE, OPEN_TEMPLATE] {
        for (start, _) in template.match_indices('<') {
            let is_of_fault = template[..start].contains("faults");
            changes.push(Change {
                setting: if is_of_fault {
                    Setting::Fault
                } else {
                    Setting::Variant
                },
                template,
                suite: suite(template, Some(start)),
                edit: |_| {},
            });
        }
    }
    changes.extend(COLUMNS.map(|(setting, edit)| Change {
        setting,
        template: TEMPLATE,
        suite: suite(TEMPLATE, None),
        edit,
    }));
    changes
}

/// Writes results before and after a change and a `further` edit. Throughput drops to a third.
fn before_and_after(change: &Change, further: Edit) -> (tempfile::TempDir, [PathBuf; 2]) {
    let root = tempfile::tempdir().unwrap();
    let edit = change.edit;
    let before = results(root.path(), "a", &suite(change.template, None), |_| {});
    let after = results(root.path(), "b", &change.suite, move |row| {
        row.ok = 310;
        edit(row);
        further(row);
    });
    inline_workloads(after.join("suite.toml").to_str().unwrap()).unwrap();
    (root, [before, after])
}

/// Whether the report, `compare --by` and `table --relative-to` give a ratio for a setting.
fn attributions(paths: &[PathBuf], report: &serde_json::Value, setting: Setting) -> [bool; 3] {
    let name = setting.name();
    let in_report = column(report, "effects", "setting").contains(&&*name.replace('-', " "));
    let in_compare = compare::by(paths, setting, NOISE).is_ok_and(|found| !found.is_empty());
    let mut query = Query {
        paths: paths.to_vec(),
        ..Query::default()
    };
    let baseline = table(&query, name, "", "throughput")[0][setting.names().key].to_string();
    query.relative_to = Some(
        format!("{name}={}", baseline.trim_matches('"'))
            .parse()
            .unwrap(),
    );
    let rows = table(&query, name, "", "throughput");
    let in_table = rows.iter().all(|row| row["ops_per_s_ratio"].is_number());
    [in_report, in_compare, in_table]
}

#[test]
#[ignore = "slow: CI runs it"]
fn one_changed_field_is_attributed_to_its_own_setting_alone() {
    let longer_warm_up = Change {
        setting: Setting::Variant,
        template: TEMPLATE,
        suite: suite(TEMPLATE, None),
        edit: |row| row.warmup_s += 1.0,
    };
    for change in changes().into_iter().chain([longer_warm_up]) {
        let (_root, paths) = before_and_after(&change, |_| {});
        let report = json(&paths);
        let case = format!("{:?} in {}", change.setting, change.suite);
        assert_eq!(
            attributions(&paths, &report, change.setting),
            [true; 3],
            "{case}"
        );
        assert_eq!(column(&report, "effects", "setting").len(), 1, "{case}");
        let mut answers = report["summary"]["answers"].as_array().unwrap().iter();
        let blames_replicas = answers.any(|answer| answer["question"] == "replicas");
        assert_eq!(
            blames_replicas,
            change.setting == Setting::Replicas,
            "{case}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_changed_field_is_not_charged_to_a_setting_that_changed_too(
        field in 0..changes().len(),
        other in 0..COLUMNS.len(),
    ) {
        let change = &changes()[field];
        let (setting, edit) = COLUMNS[other];
        prop_assume!(setting != change.setting);
        let (_root, paths) = before_and_after(change, edit);
        let report = json(&paths);
        prop_assert_eq!(attributions(&paths, &report, setting), [false; 3]);
        prop_assert!(column(&report, "replicas", "system").is_empty());
        // This table may compare two changes at once, but must then name both.
        for named in column(&report, "settings", "change") {
            prop_assert_eq!(named.matches(" instead of ").count(), 2, "{}", named);
        }
        // Trials of different lengths are paired, with a warning. Nothing else may differ then.
        prop_assert!(compare::sides(&paths[..1], &paths[1..], NOISE).unwrap().is_empty());
    }
}
