//! A wide confidence interval is called inconclusive, and never "no difference".

use telegraft_analysis::report::Question;

use super::{load, paper};
use crate::fixtures::{Variant, sweep};

/// A closed loop of the suite `exam`. `sends` has the number of sends in each trial.
fn load_by_trial(replicas: usize, clients: usize, sends: [u64; 3]) -> Variant {
    Box::new(move |row| {
        row.suite = "exam".to_owned();
        load(replicas, clients, sends[row.trial as usize - 1], 1.0)(row);
    })
}

#[test]
fn an_inconclusive_cost_has_its_estimate_its_interval_and_the_evidence_of_other_loads() {
    let dir = tempfile::tempdir().unwrap();
    let variants = [
        load_by_trial(1, 64, [930; 3]),
        load_by_trial(3, 64, [93, 837, 465]),
        load_by_trial(1, 4, [930; 3]),
        load_by_trial(3, 4, [465; 3]),
        load_by_trial(1, 8, [930; 3]),
        load_by_trial(3, 8, [1_860, 837, 465]),
    ];
    sweep(dir.path(), 3, &variants);
    let other_loads = "Across 3 loads, 3 replicas were slower than 1 in 8 of 9 paired trials. The change is significant for 1 of these loads: ";
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    let mut answers = draft.summary().answers.iter();
    let answer = &answers
        .find(|answer| answer.question == Question::Replicas)
        .unwrap()
        .text;
    assert!(answer.contains("an inconclusive change"), "{answer}");
    assert!(
        answer.contains(&format!("{other_loads}−50 % in write-heavy (4 clients).")),
        "{answer}"
    );
    let generated = paper(dir.path());
    for name in ["abstract", "conclusions"] {
        let text = generated(name);
        for expected in [
            // The estimate has a sign, as its interval does.
            "change of $-$4",
            "CI $-$",
            "inconclusive",
            other_loads,
        ] {
            assert!(text.contains(expected), "{expected} in {text}");
        }
    }
    let table = generated("replicas-table");
    let rows = super::first_tabular(&table).lines();
    let sizes = rows.filter_map(|row| row.split(" & ").nth(1)?.parse::<u32>().ok());
    assert_eq!(sizes.collect::<Vec<_>>(), [1, 3, 1, 3, 1, 3], "{table}");
}
