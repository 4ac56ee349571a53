//! A finding leaves out nothing that changes its meaning. Each value is recomputed from `runs.csv`.

use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::write_up::write_up;
use telegraft_formats::results::{EventRow, ResultDir, SCHEMA_VERSION};
use telegraft_test_support::{ensure_column, set_cells};

use super::*;
use crate::fixtures::steady_sweep;

const SUITE: &str = r#"
workloads = ["write-heavy"]
[workload.write-heavy]
message_bytes = 128
arrival = { model = "closed", clients = 64 }
population = { users = 64, rooms = 16, rooms_per_user = 1 }
operations.send = {}
"#;

/// Writes three trials of a user's suite into `root/name`. `suite` is the text of `suite.toml`.
fn results(root: &Path, name: &str, suite: &str, variants: Vec<Variant>) -> PathBuf {
    let path = root.join(name);
    let in_own_suite = |change: Variant| {
        let name = name.to_owned();
        variant(move |row| {
            row.suite = "mine".to_owned();
            row.config_hash += &name;
            change(row);
        })
    };
    let variants: Vec<Variant> = variants.into_iter().map(in_own_suite).collect();
    steady_sweep(&path, 3, &variants);
    let suite = format!("nonce = {name:?}\n{suite}");
    fs::write(path.join("suite.toml"), suite).unwrap();
    path
}

fn set_load(row: &mut RunRow, clients: usize, sends: u64) {
    row.clients = clients;
    row.connections = clients;
    row.ok = sends;
}

fn load(clients: usize, sends: u64) -> Variant {
    variant(move |row| set_load(row, clients, sends))
}

/// A closed loop of a user's program.
fn program(name: &'static str, clients: usize, sends: u64) -> Variant {
    variant(move |row| {
        set_load(row, clients, sends);
        row.system = name.into();
        row.mailbox = "-".into();
        let promises = [Promise::Stores, Promise::Numbers, Promise::FreshReads];
        row.promises = Some(Promises::of(&promises));
    })
}

/// Returns the operations per second of the `nth` variant, over all trials.
fn throughput(path: &Path, nth: usize) -> f64 {
    let runs = ResultDir::open(path).unwrap().read_runs().unwrap();
    let rows = runs.rows.into_iter().map(|(_, row)| row);
    let own = rows.filter(|row| row.run_id.starts_with(&format!("variant-{nth}-")));
    own.map(|row| row.ok as f64 / row.duration_s).sum::<f64>() / 3.0
}

fn change_kernel(path: &Path) {
    let dir = ResultDir::open(path).unwrap();
    let mut environment = dir.read_environment().unwrap();
    environment.kernel += ".1";
    fs::remove_file(path.join("environment.json")).unwrap();
    dir.write_environment(&environment).unwrap();
}

/// Returns the abstract of the paper on one line, with plain spaces.
fn abstract_text(paths: &[PathBuf]) -> String {
    paper_text(paths, "abstract")
}

fn paper_text(paths: &[PathBuf], part: &str) -> String {
    let out = tempfile::tempdir().unwrap();
    crate::write_default_paper(paths, out.path()).unwrap();
    let text = fs::read_to_string(out.path().join(format!("generated/{part}.tex"))).unwrap();
    let text = text.replace('~', " ").replace("\\allowbreak{}", "");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the finding of a directory that the user has made an experiment, without its markup.
fn finding_of_experiment(path: &Path) -> String {
    let out = tempfile::tempdir().unwrap();
    let word = format!("named={}", path.display());
    let arguments = report::Arguments::parse(&[word.into()]).unwrap();
    report::write_paper(&arguments, &[], out.path()).unwrap();
    let text = fs::read_to_string(out.path().join("generated/named/finding.tex")).unwrap();
    let text = text.replace('~', " ").replace("\\allowbreak{}", "");
    let text = text.replace("\\,\\%", " %").replace("$-$", "−");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn markdown(paths: &[PathBuf]) -> String {
    crate::default_draft(paths)
        .unwrap()
        .report()
        .markdown
        .clone()
}

fn first_screen(paths: &[PathBuf]) -> String {
    let text = markdown(paths);
    text.split_once("\n## ").unwrap().0.to_owned()
}

/// Checks the numbers that follow `start`, which are rounded to three digits.
#[track_caller]
fn assert_values(text: &str, start: &str, expected: &[f64]) {
    let (_, rest) = text.split_once(start).expect(text);
    let words = rest.split([' ', '(', '×']);
    let found = words.filter_map(|word| word.replace(',', "").parse::<f64>().ok());
    let found: Vec<f64> = found.take(expected.len()).collect();
    assert_eq!(found.len(), expected.len(), "{text}");
    for (found, expected) in found.iter().zip(expected) {
        let error = (found / expected - 1.0).abs();
        assert!(error <= 0.005, "{found} instead of {expected}: {rest}");
    }
}

/// Returns the sentence that begins with `start`, and its caveats.
fn finding<'t>(text: &'t str, start: &str) -> &'t str {
    let rest = &text[text.find(start).expect(text)..];
    rest.lines().next().unwrap()
}

#[test]
fn a_dip_is_named_on_the_first_screen_and_in_its_section() {
    let dir = tempfile::tempdir().unwrap();
    let variants = vec![load(1, 3_100), load(8, 2_000), load(64, 4_000)];
    let path = results(dir.path(), "dip", SUITE, variants);
    let text = markdown(std::slice::from_ref(&path));
    let sentence = finding(&text, "Going from 1 client to 64 clients");
    let ends = [0, 2].map(|nth| throughput(&path, nth));
    assert_values(sentence, "raises throughput from", &ends);
    assert_values(sentence, "the worst throughput is", &[throughput(&path, 1)]);
    assert!(sentence.ends_with(" with 8 clients."), "{sentence}");
    assert_eq!(text.matches(sentence).count(), 2, "{text}");
    assert_eq!(text.matches("Going from").count(), 2, "{text}");
}

#[test]
fn a_dip_within_the_noise_is_not_named() {
    let dir = tempfile::tempdir().unwrap();
    let noisy = variant(|row| set_load(row, 8, [1_500, 4_000, 2_500][row.trial as usize - 1]));
    let variants = vec![load(1, 3_100), noisy, load(64, 4_000)];
    let text = first_screen(&[results(dir.path(), "noise", SUITE, variants)]);
    assert!(!finding(&text, "Going from").contains("worst"), "{text}");
}

#[test]
fn each_value_without_an_order_is_given() {
    let dir = tempfile::tempdir().unwrap();
    let modes = [
        ("linearizable", 1_000, 3_000.0),
        ("lease", 9_000, 200.0),
        ("local", 8_000, 250.0),
    ];
    let variants = modes.map(|(mode, sends, median_us)| {
        variant(move |row| {
            row.consistency = mode.into();
            row.ok = sends;
            row.response_mean_us = Some(median_us);
        })
    });
    let path = results(dir.path(), "modes", SUITE, variants.into());
    let text = first_screen(std::slice::from_ref(&path));
    let sentence = finding(&text, "Going from linearizable reads to lease reads");
    let [slow, fast, other] = [0, 1, 2].map(|nth| throughput(&path, nth));
    assert_values(sentence, "throughput from", &[slow, fast, fast / slow]);
    assert_values(sentence, "with local reads, the throughput is", &[other]);
    assert_values(sentence, "and the p50 latency is", &[0.25]);
}

#[test]
fn a_finding_on_a_program_beside_two_systems_has_all_three() {
    let dir = tempfile::tempdir().unwrap();
    let etcd = variant(|row| {
        set_load(row, 8, 3_000);
        row.system = "etcd".into();
    });
    let variants = vec![load(8, 9_000), etcd, program("mine", 8, 500)];
    let path = results(dir.path(), "systems", SUITE, variants);
    let text = first_screen(std::slice::from_ref(&path));
    let sentence = finding(&text, "Going from telegraft to mine");
    let [own, etcd, mine] = [0, 1, 2].map(|nth| throughput(&path, nth));
    assert_values(sentence, "lowers throughput from", &[own, mine]);
    assert_values(sentence, "with etcd, the throughput is", &[etcd]);
}

#[test]
fn a_slow_leader_and_a_slow_follower_are_both_given() {
    let dir = tempfile::tempdir().unwrap();
    let variants = vec![load(8, 300), load(8, 8_000), load(8, 8_500)];
    let path = results(dir.path(), "slow", SUITE, variants);
    let runs = path.join("runs.csv");
    ensure_column(&runs, "slow_sync_time");
    ensure_column(&runs, "slow_replica");
    set_cells(&runs, "slow_sync_time", "20ms", |line, _| line > 1);
    for nth in 0..3 {
        set_cells(&runs, "slow_replica", &(nth + 1).to_string(), |_, row| {
            row[1].starts_with(&format!("variant-{nth}-"))
        });
    }
    let text = first_screen(std::slice::from_ref(&path));
    let start = "Going from slow replica 1 as the leader to slow replica 3 as a follower";
    let sentence = finding(&text, start);
    let [leader, second, third] = [0, 1, 2].map(|nth| throughput(&path, nth));
    assert_values(sentence, "raises throughput from", &[leader, third]);
    let start = "with slow replica 2 as a follower, the throughput is";
    assert_values(sentence, start, &[second]);
}

#[test]
fn the_system_that_was_named_first_is_the_baseline_in_all_formats() {
    let dir = tempfile::tempdir().unwrap();
    let variants = vec![
        program("old", 1, 1_000),
        program("new", 1, 500),
        program("old", 4, 4_000),
        program("new", 4, 1_000),
    ];
    let suite = format!("systems = [\"old\", \"new\"]\n{SUITE}");
    let paths = [results(dir.path(), "versions", &suite, variants)];
    let draft = crate::default_draft(&paths).unwrap();
    for text in [&draft.styled_summary(""), &draft.report().markdown] {
        assert!(text.contains("old → new"), "{text}");
        assert!(!text.contains("new → old"), "{text}");
    }
    draft.write(&paths[0]).unwrap();
    let file = dir.path().join("text.md");
    fs::write(
        &file,
        "<!-- telegraft:table effects -->\n<!-- /telegraft -->\n",
    )
    .unwrap();
    write_up(&paths, &[], &paths[0], &file, false).unwrap();
    for file in [file, paths[0].join("tables/effects.md")] {
        let text = fs::read_to_string(file).unwrap();
        assert!(text.contains("old → new"), "{text}");
        assert!(!text.contains("new → old"), "{text}");
    }
    let rates = [0, 1, 2, 3].map(|nth| throughput(&paths[0], nth));
    let text = first_screen(&paths);
    let sentence = finding(&text, "Going from old to new (4 clients");
    assert_values(sentence, "lowers throughput from", &rates[2..]);

    let json: Value = serde_json::from_str(&draft.json().unwrap()).unwrap();
    let rows = json["tables"]["effects"]["rows"].as_array().unwrap();
    let expected = [
        ("old → new", rates[1] / rates[0]),
        ("old → new", rates[3] / rates[2]),
        ("1 → 4", rates[3] / rates[1]),
        ("1 → 4", rates[2] / rates[0]),
    ];
    assert_eq!(rows.len(), expected.len(), "{rows:?}");
    for (row, (change, ratio)) in rows.iter().zip(expected) {
        assert_eq!(row["change"], change);
        let error = row["ratio"].as_f64().unwrap() / ratio - 1.0;
        assert!(error.abs() < 0.005, "{row} instead of {ratio}");
    }
}

#[test]
fn the_first_directory_of_a_program_counts_although_a_later_one_has_a_larger_effect() {
    let dir = tempfile::tempdir().unwrap();
    let longer = |clients, sends| {
        variant(move |row| {
            program("mine", clients, sends)(row);
            row.duration_s = 0.8;
        })
    };
    let variants = vec![longer(1, 1_000), longer(8, 1_500)];
    let last = results(dir.path(), "final", SUITE, variants);
    let variants = vec![program("mine", 1, 100), program("mine", 8, 800)];
    let draft = results(dir.path(), "draft", SUITE, variants);
    for paths in [[last.clone(), draft.clone()], [draft, last]] {
        let text = first_screen(&paths);
        let sentence = finding(&text, "Going from 1 client to 8 clients");
        let ends = [0, 1].map(|nth| throughput(&paths[0], nth));
        assert_values(sentence, "raises throughput from", &ends);
        assert!(!sentence.contains("largest"), "{sentence}");
    }
}

#[test]
fn the_first_machine_counts_although_another_has_a_larger_effect() {
    let dir = tempfile::tempdir().unwrap();
    let new = results(
        dir.path(),
        "new",
        SUITE,
        vec![load(1, 1_000), load(8, 1_500)],
    );
    let old = results(dir.path(), "old", SUITE, vec![load(1, 100), load(8, 800)]);
    change_kernel(&old);
    for paths in [[new.clone(), old.clone()], [old, new]] {
        let text = first_screen(&paths);
        let sentence = finding(&text, "Going from 1 client to 8 clients");
        let ends = [0, 1].map(|nth| throughput(&paths[0], nth));
        assert_values(sentence, "raises throughput from", &ends);
        assert!(!sentence.contains("largest"), "{sentence}");
    }
}

#[test]
fn the_section_of_a_sweep_names_a_rate_without_a_valid_run() {
    let dir = tempfile::tempdir().unwrap();
    let variants = [500_u32, 1_000, 2_000].map(|rate| {
        variant(move |row| {
            row.arrival = "open".into();
            row.target_rate_per_s = Some(f64::from(rate));
            if rate == 2_000 {
                row.verdict = "invalid:generator-saturated".into();
            }
        })
    });
    let text = markdown(&[results(dir.path(), "rates", SUITE, variants.into())]);
    let sentence = finding(&text, "Going from 500 ops/s offered to 1,000");
    assert!(sentence.contains("no valid run with 2,000"), "{sentence}");
    assert_eq!(text.matches(sentence).count(), 2, "{text}");
}

#[test]
fn an_abstract_names_each_of_many_configurations_once() {
    let dir = tempfile::tempdir().unwrap();
    let variants = [
        ("first", 300, 1_000.0),
        ("second", 600, 2_000.0),
        ("third", 900, 4_000.0),
    ];
    let variants = variants.map(|(workload, sends, median_us)| {
        variant(move |row| {
            row.workload = workload.to_owned();
            row.ok = sends;
            row.response_mean_us = Some(median_us);
        })
    });
    let path = results(dir.path(), "workloads", SUITE, variants.into());
    let text = abstract_text(std::slice::from_ref(&path));
    let rates = [0, 1, 2].map(|nth| throughput(&path, nth));
    assert_values(&text, "The throughput is", &rates);
    assert_values(&text, "the p50 latency is", &[1.0, 2.0, 4.0]);
    assert!(text.contains(" ms, respectively."), "{text}");
    assert_eq!(text.matches("with second").count(), 1, "{text}");
}

/// Writes a directory in which these replicas fail at these times, for the rest of the run.
fn crashes(root: &Path, name: &str, faults: &[(&str, u64)], outage_ms: f64) -> PathBuf {
    let planned = faults
        .iter()
        .map(|(role, at_ms)| format!(r#"{{ at = "{at_ms}ms", action = "kill", to = "{role}" }}"#));
    let planned = planned.collect::<Vec<_>>().join(", ");
    let suite = format!("{SUITE}faults = [{planned}]\n");
    let outage = variant(move |row| row.failover_ms = Some(outage_ms));
    let path = results(root, name, &suite, vec![outage]);
    let mut events = Vec::new();
    for trial in 1..=3 {
        events.extend((1..).zip(faults).map(|(replica, (role, at_ms))| EventRow {
            schema_version: SCHEMA_VERSION,
            run_id: format!("variant-0-t{trial}"),
            at_s: *at_ms as f64 / 1e3,
            event: "kill".into(),
            replica,
            detail: (*role).to_owned(),
        }));
    }
    let dir = ResultDir::open(&path).unwrap();
    dir.append_events(&events).unwrap();
    path
}

#[test]
fn the_faults_that_cost_the_quorum_are_named_in_words() {
    let dir = tempfile::tempdir().unwrap();
    let all = [("follower", 50), ("follower", 60), ("leader", 70)];
    let paths = [
        crashes(dir.path(), "one", &[("leader", 50)], 150.0),
        crashes(dir.path(), "all", &all, 250.0),
    ];
    let text = first_screen(&paths);
    let sentence = finding(&text, "The write outage is");
    let name = "the faults “kill follower at 50ms + kill follower at 60ms + kill leader at 70ms”";
    let expected = format!("With 3 replicas, {name} caused a loss of quorum");
    assert!(sentence.contains(&expected), "{sentence}");
    assert!(sentence.contains(&format!("with {name}")), "{sentence}");
    assert!(!sentence.contains("schedule"), "{sentence}");
}

#[test]
fn five_faults_share_one_chart() {
    let dir = tempfile::tempdir().unwrap();
    let outages_ms = [110.0, 120.0, 130.0, 140.0, 150.0];
    let paths: Vec<PathBuf> = (50..)
        .zip(outages_ms)
        .map(|(at_ms, ms)| crashes(dir.path(), &format!("at-{at_ms}"), &[("leader", at_ms)], ms))
        .collect();
    let out = dir.path().join("out");
    let text = report::write_all(&paths, &out).unwrap().markdown;
    let pictures = text.lines().filter(|line| line.starts_with("!["));
    let charts = pictures.filter(|line| line.contains("(plots/failover-fault"));
    assert_eq!(charts.count(), 1, "{text}");
    let whole = fs::read_to_string(out.join("plots/failover-fault.svg")).unwrap();
    for (at_ms, ms) in (50..).zip(outages_ms) {
        let bar = format!("{ms} [{ms}, {ms}] at kill leader at {at_ms}ms");
        assert!(whole.contains(&bar), "{bar}: {whole}");
        assert!(whole.contains(&format!(">{at_ms}ms<")), "{whole}");
    }
    assert!(!out.join("plots/failover-fault-2.svg").exists());
}

#[test]
fn several_experiments_each_have_a_finding_from_their_own_trials() {
    let dir = tempfile::tempdir().unwrap();
    let size = |replicas, sends| {
        variant(move |row| {
            row.replicas = replicas;
            row.ok = sends;
            row.config_hash = format!("{replicas} replicas, 64 clients");
        })
    };
    // Both have this configuration.
    let paths = [
        results(
            dir.path(),
            "sizes",
            SUITE,
            vec![size(1, 4_000), size(3, 2_000)],
        ),
        results(
            dir.path(),
            "loads",
            SUITE,
            vec![load(8, 700), size(3, 3_000)],
        ),
    ];
    let text = first_screen(&paths);
    for (path, start) in paths.iter().zip([
        "Going from 1 replica to 3 replicas",
        "Going from 8 clients to 64 clients",
    ]) {
        let ends = [0, 1].map(|nth| throughput(path, nth));
        assert_values(finding(&text, start), "throughput from", &ends);
    }
    assert_eq!(text.matches("Going from").count(), 2, "{text}");
    assert!(!text.contains("](#settings)"), "{text}");
}

#[test]
fn a_point_from_another_directory_or_build_is_drawn_but_gets_no_ratio() {
    type Load = fn(usize, u64) -> Variant;
    let cases: [(Load, &str); 2] = [
        (
            |clients, sends| program("mine", clients, sends),
            "in another directory",
        ),
        (load, "on another machine or build"),
    ];
    for (load, origin) in cases {
        let dir = tempfile::tempdir().unwrap();
        let paths = [
            results(
                dir.path(),
                "monday",
                SUITE,
                vec![load(1, 100), load(2, 200)],
            ),
            results(dir.path(), "tuesday", SUITE, vec![load(7, 900)]),
        ];
        if origin.contains("build") {
            change_kernel(&paths[1]);
        }
        let out = dir.path().join("out");
        let text = report::write_all(&paths, &out).unwrap().markdown;
        let sentence = finding(&text, "Going from 1 client to 2 clients");
        let ends = [0, 1].map(|nth| throughput(&paths[0], nth));
        assert_values(sentence, "raises throughput from", &ends);
        let expected = format!("This does not cover what was measured {origin}: 7 clients.");
        assert!(sentence.contains(&expected), "{sentence}");
        assert!(!text.contains("→ 7"), "{text}");
        let plot = fs::read_to_string(out.join("plots/throughput-clients.svg")).unwrap();
        assert!(plot.contains(">7<"), "{plot}");
        assert!(plot.contains("from another"), "{plot}");
    }
}

#[test]
fn a_point_that_another_build_adds_to_one_curve_removes_no_other_curve() {
    let dir = tempfile::tempdir().unwrap();
    let lease = |clients, sends| {
        variant(move |row| {
            set_load(row, clients, sends);
            row.consistency = "lease".into();
        })
    };
    let mut variants = vec![load(1, 100), load(2, 200), load(4, 400)];
    variants.extend([lease(1, 150), lease(2, 300)]);
    let paths = [
        results(dir.path(), "monday", SUITE, variants),
        results(dir.path(), "tuesday", SUITE, vec![load(7, 900)]),
    ];
    change_kernel(&paths[1]);
    let out = dir.path().join("out");
    // The directories differ in two settings, so only a name makes them one experiment.
    let word = format!("one={},{}", paths[0].display(), paths[1].display());
    let arguments = report::Arguments::parse(&[word.into()]).unwrap();
    report::draft(&arguments, &[]).unwrap().write(&out).unwrap();
    for name in ["throughput-clients", "latency-clients"] {
        let plot = fs::read_to_string(out.join(format!("plots/{name}.svg"))).unwrap();
        assert!(plot.contains(">7<") && plot.contains("lease"), "{plot}");
    }
}

#[test]
fn an_outage_does_not_replace_the_finding_on_systems() {
    let dir = tempfile::tempdir().unwrap();
    let peers = dir.path().join("peers");
    crate::fixtures::systems(&peers, &crate::fixtures::SYSTEMS);
    let paragraph = finding_of_experiment(&peers);
    // The fixture's etcd takes three times as long as its Telegraft.
    let systems = "telegraft reaches 6,530 ops/s, nats 3,260 and etcd 2,180";
    for part in ["the write outage is", systems] {
        assert!(paragraph.contains(part), "{part}: {paragraph}");
    }
}

#[test]
fn the_abstract_and_the_conclusions_tell_two_findings_on_the_same_values_apart() {
    let dir = tempfile::tempdir().unwrap();
    let sizes = |workload: &'static str, clients: usize| {
        let size = |replicas, sends| {
            variant(move |row| {
                set_load(row, clients, sends);
                row.replicas = replicas;
                row.workload = workload.to_owned();
            })
        };
        let suite = SUITE.replace("write-heavy", workload);
        let variants = vec![size(1, 4_000), size(5, 20 * clients as u64)];
        results(dir.path(), workload, &suite, variants)
    };
    let paths = [sizes("quiet", 8), sizes("busy", 64)];
    let start = "Going from 1 replica to 5 replicas";
    for part in ["abstract", "conclusions"] {
        // The abstract begins each with the name of its experiment.
        let text = paper_text(&paths, part).replace(", going", ", Going");
        let sentences: Vec<&str> = text.split(start).skip(1).collect();
        assert_eq!(sentences.len(), 2, "{text}");
        for ((sentence, path), load) in sentences.iter().zip(&paths).zip(["8", "64"]) {
            let (set_up, _) = sentence.split_once(" lowers ").expect(sentence);
            assert!(set_up.contains(&format!("{load} clients")), "{text}");
            let ends = [0, 1].map(|nth| throughput(path, nth));
            assert_values(sentence, "lowers throughput from", &ends);
        }
        let alone = paper_text(&paths[..1], part);
        assert!(alone.contains(&format!("{start} lowers")), "{alone}");
    }
}

#[test]
fn a_setting_that_only_one_system_has_is_named_with_that_system() {
    let dir = tempfile::tempdir().unwrap();
    let over = |transport: &'static str, sends| {
        variant(move |row| {
            set_load(row, 8, sends);
            row.transport = Some(transport.into());
        })
    };
    let etcd = variant(|row| {
        set_load(row, 8, 100);
        row.system = "etcd".into();
        row.transport = None;
    });
    let variants = vec![over("http", 200), over("websocket", 800), etcd];
    let text = markdown(&[results(dir.path(), "systems", SUITE, variants)]);
    let expected = "to etcd (transport http for telegraft) lowers";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn a_suite_compares_all_its_systems_in_the_main_configuration() {
    let paragraph = finding_of_experiment(&crate::measured("peers"));
    for part in [
        "(only sends, 64 clients), telegraft reaches 16,400 ops/s, nats 10,400 and etcd 5,140",
        "1,300 ms (95 % CI 687--2,460) with etcd",
    ] {
        assert!(paragraph.contains(part), "{part}: {paragraph}");
    }
}
