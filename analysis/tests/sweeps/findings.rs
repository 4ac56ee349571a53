//! The tables of a sweep cover all its rows, in every format.

use serde_json::Value;
use telegraft_test_support::{ensure_column, set_cells};

use super::*;
use crate::paper::paper;

fn json(draft: &Draft) -> Value {
    serde_json::from_str(&draft.json().unwrap()).unwrap()
}

fn answer(draft: &Draft, question: Question) -> &str {
    let mut answers = draft.summary().answers.iter();
    &answers
        .find(|answer| answer.question == question)
        .unwrap()
        .text
}

#[track_caller]
fn assert_has(text: &str, values: &[&str]) {
    for value in values {
        assert!(text.contains(value), "{value} is not in {text}");
    }
}

/// Three replicas have 20 % less throughput than one without added RTT, and 90 % less with it. The
/// slow network is listed first.
fn replicas_by_rtt() -> [Variant; 4] {
    [
        (1, 20_000, 930),
        (3, 20_000, 93),
        (1, 0, 1_860),
        (3, 0, 1_488),
    ]
    .map(|(replicas, rtt_us, ok)| {
        variant(move |row| {
            row.replicas = replicas;
            row.rtt_us = Some(rtt_us);
            row.ok = ok;
        })
    })
}

#[test]
fn summary_and_page_have_the_peak_and_both_costs_of_replicas() {
    let (dir, draft) = reported(3, &replicas_by_rtt());
    let in_paper = paper(&dir.path().join("results"))("subsections");
    assert_has(&in_paper, &["tab:effects", "0.800", "0.099"]);
    assert!(!in_paper.contains("--metric"), "{in_paper}");
    for text in [draft.styled_summary(""), file(&dir, "report.html")] {
        assert_has(&text, &["5,500", "0.800", "0.099"]);
    }
    for answer in &draft.summary().answers {
        let has_values = answer.text.contains(" ops/s") || answer.text.contains(" ms");
        assert!(has_values, "{answer:?}");
    }
    let report = json(&draft);
    let costs = &report["effects"][1];
    assert_eq!(
        [&costs["setting"], &costs["dependent"]],
        [&Value::from("replicas"), &true.into()]
    );
    for (step, expected) in [("largest", 0.1), ("smallest", 0.8)] {
        let ratio = costs[step]["ratio"]["value"].as_f64().unwrap();
        assert!((ratio - expected).abs() < 0.001, "{costs}");
    }
    for table in ["sweep", "replica-costs"] {
        assert_eq!(report["tables"][table]["rows"].as_array().unwrap().len(), 2);
    }
}

#[test]
fn ratios_are_shown_on_both_sides_of_a_peak_and_null_has_no_peak() {
    let mut variants = vec![variant(|row| {
        row.system = "null".into();
        row.replicas = 0;
        row.ok = 9_300;
    })];
    variants.extend([(1, 930), (8, 3_720), (64, 1_860)].map(|(clients, ok)| {
        variant(move |row| {
            row.clients = clients;
            row.ok = ok;
        })
    }));
    let (_dir, draft) = reported(3, &variants);
    assert_has(
        answer(&draft, Question::Sweep),
        &[
            "from 1 client to 64 clients raises throughput from 2,750 to 5,500 ops/s",
            "the best throughput is 11,000 ops/s",
        ],
    );
    assert_has(
        &draft.report().markdown,
        &["| 1 → 8 | 4.00 |", "| 8 → 64 | 0.500 |"],
    );
    assert_eq!(json(&draft)["peaks"].as_array().unwrap().len(), 1);
}

#[test]
fn every_value_of_a_single_setting_is_compared_with_the_first() {
    let variants = [(1, 3_720), (3, 1_860), (5, 930)].map(|(replicas, ok)| {
        variant(move |row| {
            row.suite = "mine".to_owned();
            row.replicas = replicas;
            row.ok = ok;
        })
    });
    let (dir, draft) = reported(3, &variants);
    let text = draft.styled_summary("");
    assert_has(&text, &["1 → 3     0.500", "1 → 5     0.250"]);
    assert_eq!(text.matches("11,000").count(), 1, "{text}");

    let write_up = dir.path().join("write-up.md");
    let marker = "a <!-- telegraft:value effects/replicas/1 → 5/ratio --><!-- /telegraft -->";
    fs::write(&write_up, marker).unwrap();
    let results = [dir.path().join("results")];
    telegraft_analysis::write_up::write_up(&results, &[], &results[0], &write_up, false).unwrap();
    assert_has(&fs::read_to_string(write_up).unwrap(), &["0.250"]);
}

#[test]
fn an_open_loop_is_judged_by_latency_unless_it_falls_behind() {
    for (unfinished, metric) in [(0, "p50_ms"), (465, "ops_per_s")] {
        let variants = [(0, 0), (5_000, unfinished)].map(|(rtt_us, unfinished)| {
            variant(move |row| {
                row.arrival = "open".into();
                row.target_rate_per_s = Some(2_750.0);
                row.rtt_us = Some(rtt_us);
                row.ok = 930 - unfinished;
                row.unfinished = unfinished;
            })
        });
        let dir = tempfile::tempdir().unwrap();
        sweep(dir.path(), 3, &variants);
        let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
        assert_eq!(json(&draft)["effects"][0]["metric"], metric);
    }
}

#[test]
fn a_p99_of_fewer_than_100_operations_is_marked_but_stays_a_number() {
    // The trials have 1, 98 and 100 operations.
    for (ok, marks) in [(1, 2), (84, 1), (85, 0)] {
        let dir = tempfile::tempdir().unwrap();
        sweep(dir.path(), 1, &[variant(move |row| row.ok = ok)]);
        let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
        for text in [&draft.styled_summary(""), &draft.report().markdown] {
            let is_row = |line: &&str| line.trim_start_matches("| ").starts_with("write-heavy ");
            assert_eq!(
                text.lines().find(is_row).unwrap().matches('⚠').count(),
                marks,
                "{text}"
            );
        }
        assert!(json(&draft)["tables"]["summary"]["rows"][0]["p99_ms"].is_number());
    }
}

#[test]
fn a_ratio_says_if_it_spans_directories() {
    type Edit = fn(&mut RunRow);
    let changes: [(Question, &str, Edit); 2] = [
        (Question::Replicas, "90 %", |row| row.replicas = 5),
        (
            Question::Sweep,
            "lowers throughput from 2,750 to 27",
            |row| row.clients = 128,
        ),
    ];
    for (question, values, change) in changes {
        let changed = || {
            variant(move |row| {
                change(row);
                row.ok = 93;
                row.config_hash = "changed".to_owned();
            })
        };
        let dir = tempfile::tempdir().unwrap();
        let paths = ["a", "b"].map(|name| dir.path().join(name));
        sweep(&paths[0], 3, &[variant(|_| {})]);
        sweep(&paths[1], 3, &[changed()]);
        assert_has(
            answer(&crate::default_draft(&paths).unwrap(), question),
            &[values, "directories"],
        );
        let (_dir, together) = reported(3, &[variant(|_| {}), changed()]);
        assert!(!answer(&together, question).contains("directories"));
    }
}

#[test]
fn the_section_on_systems_keeps_a_plot() {
    let draft = crate::default_draft(&[crate::measured("peers")]).unwrap();
    let mut sections = draft.report().markdown.split("\n## ").skip(1);
    assert!(
        sections.any(|section| section.contains("-system.svg") && section.contains("| durable |"))
    );
}

#[test]
fn a_throughput_drop_is_reported_even_if_its_curve_has_equal_endpoints() {
    let mut variants = Vec::new();
    for (rtt_us, sends) in [(0, [930, 1_860, 4_650]), (5_000, [930, 3_720, 930])] {
        for (clients, ok) in [1, 4, 16].into_iter().zip(sends) {
            variants.push(variant(move |row| {
                row.rtt_us = Some(rtt_us);
                row.clients = clients;
                row.ok = ok;
            }));
        }
    }
    let (_dir, draft) = reported(3, &variants);
    assert_has(
        &draft.report().markdown,
        &[
            "| 1 → 16 | no added rtt | 5.00 |",
            "| 4 → 16 | added rtt 5 ms | 0.250 |",
        ],
    );
}

#[test]
fn rows_with_invalid_trials_are_marked_and_give_no_peak() {
    let variants = [(2, 465, 5), (4, 850, 3), (8, 930, 5), (16, 1_860, 0)].map(
        |(clients, ok, valid_trials)| {
            variant(move |row| {
                row.clients = clients;
                row.ok = ok;
                if row.trial > valid_trials {
                    row.verdict = "invalid:generator-saturated".into();
                }
            })
        },
    );
    let (dir, draft) = reported(5, &variants);
    assert_has(answer(&draft, Question::Sweep), &["to 8 clients"]);
    for table in ["tables/summary.md", "tables/results.md"] {
        let text = file(&dir, table);
        let rows = text.lines().filter(|line| line.starts_with('|')).skip(2);
        let marks: Vec<bool> = rows.map(|row| row.contains('⚠')).collect();
        assert_eq!(marks, [false, true, false, true], "{text}");
    }
}

#[test]
fn the_terminal_shows_only_the_extremes_of_many_comparisons() {
    let counts: Vec<usize> = (1..=9).collect();
    let mut variants = client_sweep(&counts, &[1]);
    variants.extend(counts.into_iter().map(|clients| {
        variant(move |row| {
            row.clients = clients;
            row.connections = clients;
            row.ok = 100;
        })
    }));
    let (_dir, draft) = reported(1, &variants);
    let text = draft.styled_summary("");
    assert_has(&text, &["  9 clients", "  1 client", "highest of 9"]);
    assert!(!text.contains("5 clients"), "{text}");
    assert_has(&draft.report().markdown, &["| 1 → 3 | 5 clients | 0.200 |"]);
}

#[test]
fn a_curve_saturates_at_the_first_rate_whose_valid_trials_fall_behind() {
    let variants = [1_000_u32, 2_000, 3_000].map(|rate| {
        variant(move |row| {
            row.arrival = "open".into();
            row.target_rate_per_s = Some(f64::from(rate));
            match (rate, row.trial) {
                (2_000, 1) => row.unfinished = 465,
                (2_000, _) => row.verdict = "invalid:generator-saturated".into(),
                _ => {}
            }
        })
    });
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &variants);
    let report = json(&crate::default_draft(&[dir.path().to_owned()]).unwrap());
    let row = &report["tables"]["saturation"]["rows"][0];
    assert_eq!(row["sustained_per_s"].as_f64(), Some(1_000.0), "{row}");
    assert_eq!(row["overloaded_per_s"].as_f64(), Some(2_000.0), "{row}");
    assert_eq!(report["effects"][0]["metric"], "p50_ms");
    assert_has(
        report["summary"]["answers"][1]["text"].as_str().unwrap(),
        &["throughput keeps up with 1,000 ops/s offered, but not with 2,000."],
    );
}

/// Returns the sustained and the overloaded rate of a sweep of 1,000, 2,000 and 3,000 ops/s. At
/// `bad_rates`, the third trial is overloaded, and leaves this many sends `unfinished`. All trials
/// together complete 3,300 operations.
fn saturation_with_bad_trials(bad_rates: &'static [u32], unfinished: u64) -> [Option<f64>; 2] {
    let variants = [1_000_u32, 2_000, 3_000].map(|rate| {
        variant(move |row| {
            row.arrival = "open".into();
            row.target_rate_per_s = Some(f64::from(rate));
            if bad_rates.contains(&rate) && row.trial == 3 && row.op.as_str() == "send" {
                row.unfinished = unfinished;
            }
        })
    });
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &variants);
    let runs = dir.path().join("runs.csv");
    ensure_column(&runs, "overloaded");
    set_cells(&runs, "overloaded", "0", |line, _| line > 1);
    for rate in bad_rates {
        let run = format!("variant-{}-t3", rate / 1_000 - 1);
        set_cells(&runs, "overloaded", "1", |_, row| {
            row.iter().any(|cell| *cell == run)
        });
    }
    let report = json(&crate::default_draft(&[dir.path().to_owned()]).unwrap());
    let row = &report["tables"]["saturation"]["rows"][0];
    ["sustained_per_s", "overloaded_per_s"].map(|column| row[column].as_f64())
}

#[test]
fn a_rate_is_not_sustained_if_one_overloaded_trial_costs_a_tenth_of_its_throughput() {
    // 3,300 of 3,800 are 87 %, and 3,300 of 3,500 are 94 %.
    for (bad_rates, unfinished, expected) in [
        (&[3_000][..], 500, [Some(2_000.0), Some(3_000.0)]),
        (&[2_000, 3_000], 500, [Some(1_000.0), Some(2_000.0)]),
        (&[3_000], 200, [Some(3_000.0), None]),
        (&[2_000], 500, [Some(3_000.0), None]),
    ] {
        let found = saturation_with_bad_trials(bad_rates, unfinished);
        assert_eq!(found, expected, "{bad_rates:?}, {unfinished}");
    }
}

#[test]
fn a_peak_within_the_noise_is_not_named() {
    let variants = [(1, [900, 930, 960]), (8, [990, 880, 960])].map(|(clients, ok)| {
        variant(move |row| {
            row.clients = clients;
            row.ok = ok[row.trial as usize - 1];
        })
    });
    let (_dir, draft) = reported(3, &variants);
    let speed = answer(&draft, Question::Speed);
    assert_has(speed, &["with 1 client", "with 8 clients"]);
    assert!(
        !speed.contains("peak") && !speed.contains("best"),
        "{speed}"
    );
}

#[test]
fn a_finding_quotes_the_results_even_if_the_paired_ratio_differs() {
    let lacks_first_trial = variant(|row| {
        row.clients = 1;
        if row.trial == 1 {
            row.verdict = telegraft_formats::results::RunVerdict::GeneratorSaturated.into();
        }
    });
    let has_fast_first_trial = variant(|row| row.ok = if row.trial == 1 { 9_300 } else { 1_860 });
    let (_dir, draft) = reported(3, &[lacks_first_trial, has_fast_first_trial]);
    assert_has(
        answer(&draft, Question::Sweep),
        &["from 2,750 to 12,800 ops/s (2× from per-trial values"],
    );
}

#[test]
fn a_printed_command_has_the_rate_as_it_was_typed() {
    let variants = [2_000.0_f64.next_down(), 2_400.0].map(|rate| {
        variant(move |row| {
            row.arrival = "open".into();
            row.target_rate_per_s = Some(rate);
        })
    });
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &variants);
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    assert_has(&draft.report().markdown, &["--relative-to rate=2000"]);
}

#[test]
fn a_users_sweep_of_only_replicas_or_systems_gets_tables_and_one_comparison() {
    type Edit = fn(&mut RunRow);
    let changes: [(Question, Edit); 2] = [
        (Question::Replicas, |row| row.replicas = 5),
        (Question::Systems, |row| row.system = "etcd".into()),
    ];
    for (question, change) in changes {
        for (suite, is_sweep) in [("mine", true), ("default", false)] {
            let base = variant(move |row| row.suite = suite.to_owned());
            let changed = variant(move |row| {
                row.suite = suite.to_owned();
                row.ok = 1_860;
                change(row);
            });
            let (dir, draft) = reported(3, &[base, changed]);
            let text = draft.styled_summary("");
            assert_eq!(text.contains("Effects on throughput"), is_sweep, "{text}");
            assert_eq!(
                answer(&draft, question).contains("from 2,750 to 5,500 ops/s"),
                is_sweep,
                "{text}"
            );
            assert_eq!(
                answer(&draft, Question::Latency).starts_with("The p50 latency is"),
                is_sweep
            );
            let generated = paper(&dir.path().join("results"));
            let conclusions = generated("conclusions");
            for label in ["tab:results", "tab:effects"] {
                assert_eq!(generated("subsections").contains(label), is_sweep);
            }
            if question == Question::Replicas {
                assert_eq!(
                    conclusions.contains("Compared with 3 replicas"),
                    !is_sweep,
                    "{conclusions}"
                );
            }
        }
    }
}

#[test]
fn a_row_warning_does_not_displace_the_ceiling_and_audit_columns() {
    let null = variant(|row| {
        row.system = "null".into();
        row.replicas = 0;
        row.ok = 9_300;
    });
    let partly_valid = variant(|row| {
        if row.trial > 3 {
            row.verdict = "invalid:generator-saturated".into();
        }
    });
    let (_dir, draft) = reported(5, &[null, partly_valid]);
    assert_has(
        &draft.styled_summary(""),
        &[
            "ceiling  p50 ms  p99 ms  audit",
            "⚠ write-heavy",
            "⚠ 3/5 valid",
        ],
    );
}

#[test]
fn saturation_names_the_rates_without_a_valid_run() {
    let variants = [500_u32, 2_000, 8_000].map(|rate| {
        variant(move |row| {
            row.arrival = "open".into();
            row.target_rate_per_s = Some(f64::from(rate));
            match rate {
                2_000 => row.verdict = "invalid:generator-saturated".into(),
                8_000 => row.unfinished = 465,
                _ => {}
            }
        })
    });
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &variants);
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    assert_has(
        answer(&draft, Question::Sweep),
        &["at least 500", "no valid run with 2,000"],
    );
    assert_has(&draft.styled_summary(""), &["⚠ No valid run at 2,000"]);
    let row = &json(&draft)["tables"]["saturation"]["rows"][0];
    assert_eq!(row["sustained_per_s"].as_f64(), Some(500.0), "{row}");
    draft.write(dir.path()).unwrap();
    let macros = std::fs::read_to_string(dir.path().join("tables/values.tex")).unwrap();
    assert_has(
        &macros,
        &["SustainedRate}{\\num{500}\\TelegraftMark} % a lower bound"],
    );
}

#[test]
fn cluster_sizes_that_are_measured_with_the_ceiling_show_it() {
    let clusters = [
        ("null", 0, 9_300),
        ("telegraft", 1, 1_860),
        ("telegraft", 3, 930),
    ];
    let variants = clusters.map(|(system, replicas, ok)| {
        variant(move |row| {
            row.suite = "mine".to_owned();
            row.system = system.into();
            row.replicas = replicas;
            row.ok = ok;
        })
    });
    let (_dir, draft) = reported(3, &variants);
    assert_has(
        &draft.styled_summary(""),
        &["ceiling", "20 %", "10 %", "Cost of replication"],
    );
}
