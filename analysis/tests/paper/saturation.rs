//! The paper says whether throughput saturates, for each shape of its curve.

use super::{load, paper};
use crate::fixtures::{Variant, steady_sweep};

/// Returns the answer on speed. Each point is the replicas, the clients, and each trial's sends.
fn answer(points: &[(usize, usize, [u64; 3])]) -> String {
    let variant = |&(replicas, clients, sends): &(usize, usize, [u64; 3])| -> Variant {
        Box::new(move |row| {
            row.suite = "exam".to_owned();
            let median_ms = clients as f64 / 64.0;
            load(replicas, clients, sends[row.trial as usize - 1], median_ms)(row);
        })
    };
    let dir = tempfile::tempdir().unwrap();
    let variants: Vec<_> = points.iter().map(variant).collect();
    steady_sweep(dir.path(), 3, &variants);
    paper(dir.path())("speed-answer").replace('~', " ")
}

fn curve(replicas: usize, clients: usize, sends: [u64; 3]) -> [(usize, usize, [u64; 3]); 3] {
    [
        (replicas, 4, [930; 3]),
        (replicas, 64, [9_300; 3]),
        (replicas, clients, sends),
    ]
}

#[test]
fn the_answer_follows_the_last_step_of_the_curve() {
    for (clients, sends, expected) in [
        (
            128,
            [13_950; 3],
            "has not saturated at 64 clients. Going from 64 to 128 clients \
             (write-heavy) raises throughput 1.5$\\times$. Median latency goes from 1.00 ms to 2.00 ms.",
        ),
        (128, [9_300; 3], "has saturated by 64 clients."),
        (128, [9_765; 3], "has saturated by 64 clients."),
        (128, [4_650; 3], "saturates, and then falls"),
        (128, [4_650, 9_300, 18_600], "do not show whether"),
        // A step of two clients shows no plateau.
        (66, [9_300; 3], "has not saturated at 4 clients"),
    ] {
        let text = answer(&curve(3, clients, sends));
        assert!(text.contains(expected), "{expected} in {text}");
    }
    let text = answer(&[(3, 64, [930; 3])]);
    assert!(text.contains("too few client counts"), "{text}");
    let text = answer(&[64, 65, 66].map(|clients| (3, clients, [930; 3])));
    assert!(text.contains("show whether throughput saturates"), "{text}");
}

#[test]
fn each_cluster_size_gets_its_own_answer() {
    let curves = [(1, 18_600), (3, 9_300), (5, 9_300)];
    let curves = curves.map(|(replicas, sends)| curve(replicas, 128, [sends; 3]));
    let text = answer(&curves.concat());
    let expected = [
        "With 3 replicas, throughput has saturated",
        "The answer is the same with 5 replicas.",
        "With 1 replica, throughput has not saturated",
    ];
    let positions = expected.map(|part| text.find(part).expect(&text));
    assert!(positions.is_sorted(), "{text}");
}
