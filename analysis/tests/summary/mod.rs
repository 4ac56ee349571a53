//! The summary shows all findings, and warns only if a result may be wrong.

mod disturbed_disk;
mod invalid_runs;
mod notes;
mod retries;
mod suite_history;
mod warnings;

use std::fs;
use std::path::Path;

use telegraft_analysis::report::{self, Draft, Question};
use telegraft_formats::results::Percentile;

use crate::fixtures::{Variant, sweep};
use crate::{copy, measured};

const INTERVALS_HEADER: &str = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,response_p99_us,\
    response_max_us,failures,unfinished,retries,service_p50_us,service_p99_us,queued,ok_per_100ms";

fn draft(path: &Path) -> Draft {
    crate::default_draft(&[path.to_owned()]).unwrap()
}

fn printed(draft: &Draft) -> String {
    let text = anstream::adapter::strip_str(&draft.styled_summary("Page: p")).to_string();
    assert!(
        text.lines().all(|line| line.chars().count() <= 80),
        "{text}"
    );
    text
}

fn sweep_draft(trials: u32, variants: &[Variant]) -> Draft {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), trials, variants);
    draft(dir.path())
}

/// Checks that the text has these parts in this order, whatever the spaces and line breaks.
fn assert_order(text: &str, parts: &[&str]) {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = words.as_str();
    for part in parts {
        let Some((_, after)) = rest.split_once(part) else {
            panic!("no {part:?} in:\n{text}");
        };
        rest = after;
    }
}

#[test]
fn the_summary_says_what_replicas_cost_under_each_workload() {
    let rows = [
        ("a", 1, 9300),
        ("a", 3, 4650),
        ("a", 5, 2790),
        ("b", 3, 9300),
        ("b", 5, 7440),
    ];
    let variants = rows.map(|(workload, replicas, ok)| -> Variant {
        Box::new(move |row| {
            row.workload = workload.to_owned();
            row.replicas = replicas;
            row.ok = ok;
            row.machine_stolen = Some(0.5);
        })
    });
    let draft = sweep_draft(3, &variants);
    let parts = [
        "Consistent",
        "⚠ a 1 27,500 (",
        "⚠ In 15 of 15 runs",
        "a ⚠ 27,500 ops/s ⚠ −50 % (−50 to −50) ⚠ −70 % (−70 to −70) b – ⚠ 27,500 ops/s ⚠ −20 % (",
        "Trials 3 trials of 0.4 s; ranges are 95 % confidence intervals",
        "Page: p",
    ];
    let text = printed(&draft);
    assert_order(&text, &parts);
    // Only the terminal leaves out the answers that repeat its tables.
    for repeated in ["50 % lower with 3", "3 replicas handle", "ms, p99"] {
        assert!(!text.contains(repeated), "{text}");
        assert_order(&draft.report().terminal, &[repeated]);
        assert_order(&draft.json().unwrap(), &["\"answers\"", repeated]);
    }
    let page = [
        "Consistent",
        parts[2],
        "50 % lower",
        "![",
        "| a | 1 |",
        "Trials",
        "| ⚠ −50 % (",
    ];
    assert_order(&draft.report().markdown, &page);
}

#[test]
#[ignore = "slow: CI runs it"]
fn the_exam_prints_short_answers_whose_values_are_in_the_tables_of_the_page() {
    let draft = draft(&measured("exam"));
    let text = printed(&draft);
    let lines = draft.report().markdown.lines();
    let tables: String = lines.filter(|line| line.starts_with("| ")).collect();
    for answer in &draft.summary().answers {
        if ![Question::Replicas, Question::Speed, Question::Latency].contains(&answer.question) {
            assert_order(&text, &[&answer.text]);
        }
        assert!(answer.text.matches(". ").count() <= 1, "{}", answer.text);
        let words: Vec<&str> = answer.text.split(' ').collect();
        let has_unit = |pair: &&[&str]| pair[1].starts_with("ms") || pair[1].starts_with("ops/s");
        for pair in words.windows(2).filter(has_unit) {
            let is_number = pair[0].starts_with(char::is_numeric);
            assert!(!is_number || tables.contains(pair[0]), "{pair:?}");
        }
    }
    let parts = ["write-heavy, cpus 0.1", "Over WebSocket", "Actors", "Load"];
    assert_order(&text, &parts);
    assert!(!text.contains("pooled"), "{text}");
    // The page quotes the table's estimate of the loss under CPU limits.
    let page = &draft.report().markdown;
    let second = ". Compared with 1 replica under a limit of 0.1 CPU per replica, throughput is";
    assert_order(page, &[second]);
    let (limited, _) = page.split_once(" lower with 9 replicas (").unwrap();
    let (_, limited) = limited.rsplit_once(", and ").unwrap();
    let loss = limited.split_whitespace().next().unwrap();
    let mut rows = text.lines().filter(|line| line.contains("cpus 0.1"));
    let cell = format!("−{loss} % (");
    assert!(rows.any(|row| row.contains(&cell)), "{text}");
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("limits each replica, to 0.1 CPU"), "{text}");
}

#[test]
fn a_disturbance_is_a_note_only_if_enough_other_trials_confirm_the_results() {
    for (trials, disturbed_trials, ok, median_us, warns) in [
        (4, 1, 930, 1_000.0, false),
        (3, 1, 930, 1_000.0, true),
        (7, 3, 930, 1_000.0, false),
        (8, 4, 930, 1_000.0, true),
        (12, 2, 93, 1_000.0, true),
        (12, 1, 930, 5_000.0, true),
    ] {
        let variant: Variant = Box::new(move |row| {
            if row.trial <= disturbed_trials {
                row.machine_stolen = Some(0.3);
                row.ok = ok;
                row.response_mean_us = Some(median_us);
            }
        });
        let text = printed(&sweep_draft(trials, &[variant]));
        let count = format!("{disturbed_trials} of {trials} runs");
        assert_order(&text, &[if warns { "⚠ In" } else { "Noise" }, &count]);
        assert_eq!(
            [text.contains('⚠'), text.contains("Measure")],
            [warns; 2],
            "{text}"
        );
    }
}

#[test]
fn background_load_gives_one_warning_that_names_the_distorted_rows() {
    let dir = tempfile::tempdir().unwrap();
    let variants = ["a", "b"].map(|workload| -> Variant {
        Box::new(move |row| {
            row.workload = workload.to_owned();
            row.machine_busy = Some(0.95);
        })
    });
    sweep(dir.path(), 6, &variants);
    // Other programs disturb every trial of `a`, and one trial of `b`, which does no harm.
    let path = dir.path().join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();
    let mut rows: Vec<Vec<&str>> = text.lines().map(|line| line.split(',').collect()).collect();
    let [id, background_load] = ["run_id", "machine_others"]
        .map(|key| rows[0].iter().position(|name| *name == key).unwrap());
    for row in &mut rows[1..] {
        row[background_load] = match row[id] {
            "variant-1-t1" => "0.31",
            id if id.starts_with("variant-0") => "0.56",
            _ => "0.01",
        };
    }
    fs::write(
        &path,
        rows.iter()
            .map(|row| row.join(",") + "\n")
            .collect::<String>(),
    )
    .unwrap();

    let draft = draft(dir.path());
    let warning = "⚠ In 7 of 12 runs, background load took up to 56 % of the CPU time. This may distort a (3 replicas, \
        64 clients). Close the other programs, and measure again.";
    assert_eq!(draft.summary().warnings, [warning]);
    let text = printed(&draft);
    assert!(!text.contains("Noise") && !text.contains("31 %"), "{text}");
}

#[test]
fn a_change_during_the_trials_is_a_warning_only_if_it_repeats() {
    let warning = "⚠ The trials did not reach a steady state, so the results depend on --warmup and \
        --duration. From a trial's start to its end, throughput changed by +50 % on average.";
    for (last_bins, expected) in [([295, 300, 305], vec![warning]), ([400, 130, 400], vec![])] {
        let dir = tempfile::tempdir().unwrap();
        let flagged: Variant =
            Box::new(|row| row.steady = "throughput rose from 2,000 to 3,000 ops/s".into());
        sweep(dir.path(), 3, &[flagged]);
        let mut lines = vec![INTERVALS_HEADER.to_owned()];
        for (trial, last) in (1..).zip(last_bins) {
            lines.push(format!("1,variant-0-t{trial},0,send,930,0,0,9,9,9,,0,0,9,9,0,200|210|220|{last}|0|0|0|0|0|0"));
        }
        fs::write(dir.path().join("intervals.csv"), lines.join("\n") + "\n").unwrap();
        assert_eq!(draft(dir.path()).summary().warnings, expected);
    }
}

#[test]
fn an_unplanned_election_is_a_warning_above_the_table() {
    let copy = copy("well");
    assert!(!printed(&draft(copy.path())).contains('⚠'));
    let path = copy.path().join("events.csv");
    let events = fs::read_to_string(&path).unwrap();
    for workload in ["write-heavy", "kill-leader"] {
        fs::write(
            &path,
            format!("{events}1,telegraft-3-{workload}-t1,9.0,leader,2,term 21\n"),
        )
        .unwrap();
        let parts = ["⚠ In 1 of", "an unplanned election", workload, "ops/s"];
        assert_order(&printed(&draft(copy.path())), &parts);
    }
}

#[test]
fn chosen_percentiles_reach_every_format() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [dir.path().join("results")];
    // Each of the three latencies applies to a third of the operations.
    crate::fixtures::trials(&paths[0], &[1_000, 2_000, 100_000], 0);
    let chosen = ["66.67", "p9.9", "66.66%", "9.90"].map(|name| name.parse().unwrap());
    let draft = report::draft(&report::Arguments::unnamed(&paths), &chosen).unwrap();
    let parts = ["p9.9 ms p66.66 ms p66.67 ms", "1.00 2.00 100"];
    assert_order(&draft.report().terminal, &["p66.67 100 ms"]);
    assert_order(&printed(&draft), &parts);
    assert_order(
        &draft.json().unwrap(),
        &[
            "\"summary\"",
            "\"p99_ms\": 100",
            "\"p9_9_ms\": 1.0",
            "\"answers\"",
        ],
    );
    draft.write(&paths[0]).unwrap();
    for (file, part) in [
        ("report.html", "p66.67"),
        ("tables/summary.tex", "p66.67"),
        ("tables/latency.csv", "p9_9_ms,p6666_ms,p6667_ms,max_ms"),
        ("tables/latency-typical.md", "p66.67"),
        ("tables/values.tex", "PNinePointNine}{\\num{1.00}"),
    ] {
        assert_order(&fs::read_to_string(paths[0].join(file)).unwrap(), &[part]);
    }
    for invalid in [
        "", "0", "0.95", "100.1", "999", "9.99999", "-5", "nan", "1e1",
    ] {
        assert!(invalid.parse::<Percentile>().is_err(), "{invalid}");
    }
}

#[test]
fn the_percentiles_of_a_suite_apply_unless_others_are_chosen() {
    use telegraft_formats::suite::{Overrides, open, stored_text};
    let copy = copy("well");
    let file = copy.path().join("suite.toml");
    fs::write(&file, "workloads = ['chat']\npercentiles = [95, 99.99]\n").unwrap();
    let opened = open(file.to_str().unwrap(), &Overrides::default()).unwrap();
    fs::write(&file, stored_text(&opened.suite, &opened.options, "nonce")).unwrap();
    assert_order(&printed(&draft(copy.path())), &["ceiling p95 ms p99.99 ms"]);
    let other = report::draft(
        &report::Arguments::unnamed(&[copy.path().to_owned()]),
        &[Percentile::per_mille(750)],
    );
    assert_order(&printed(&other.unwrap()), &["ceiling p75 ms audit"]);
}

#[test]
fn an_interrupted_run_shows_its_values_but_is_invalid() {
    let interrupted: Variant = Box::new(|row| row.verdict = "invalid:interrupted".into());
    let draft = sweep_draft(1, &[interrupted]);
    let text = printed(&draft);
    assert_order(
        &text,
        &["interrupted", "write-heavy 3 2,750", "⚠ after 0.4 s"],
    );
    assert_order(
        &draft.report().markdown,
        &["| ⚠ 2,750 |", "| ⚠ after 0.4 s |"],
    );
    let json: serde_json::Value = serde_json::from_str(&draft.json().unwrap()).unwrap();
    let row = &json["summary"]["rows"][0];
    assert!(
        row["trials"] == 0 && row["ops_per_s"].is_null() && row["p50_ms"].is_null(),
        "{row}"
    );

    let failed: Variant = Box::new(|row| row.verdict = "invalid:errors".into());
    assert!(!printed(&sweep_draft(1, &[failed])).contains("2,750"));
}

#[test]
fn a_rate_comes_with_the_think_time_that_limits_it() {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &[Box::new(|_| {})]);
    let suite = dir.path().join("suite.toml");
    let text = fs::read_to_string(&suite).unwrap();
    let thinking = r#"clients = 64, think = { uniform = ["50ms", "150ms"] }"#;
    fs::write(suite, text.replace("clients = 64", thinking)).unwrap();
    let pause = "a mean think time of 100 ms";
    let draft = draft(dir.path());
    assert_order(&printed(&draft), &["Load", pause]);
    let mut answers = draft.summary().answers.iter();
    let speed = answers.find(|answer| answer.question == Question::Speed);
    assert!(speed.unwrap().text.contains(pause));
}

#[test]
fn delivery_latencies_that_may_differ_by_chance_have_a_ci() {
    let dir = tempfile::tempdir().unwrap();
    let runs = fs::read_to_string(measured("delivery").join("runs.csv")).unwrap();
    let listeners: String = runs
        .split_inclusive('\n')
        .filter(|line| !line.contains("poll"))
        .collect();
    fs::write(dir.path().join("runs.csv"), listeners).unwrap();
    crate::set_run_column(
        dir.path(),
        "telegraft-3-listen-followers-t1",
        "response_p50_us",
        "1000",
    );
    for (path, is_uncertain) in [(dir.path(), true), (&measured("delivery"), false)] {
        let text = format!("{:?}", draft(path).summary().answers);
        assert_eq!(
            text.contains("; trials show an inconclusive change"),
            is_uncertain,
            "{text}"
        );
    }
}
