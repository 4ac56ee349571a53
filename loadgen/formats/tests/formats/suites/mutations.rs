//! Files with random mutations. Loading them succeeds or returns an error with a line, but never
//! panics.

use std::fs;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, SuiteError};

use super::{load_suite, shipped_files};

/// The number of broken versions of every file.
const SEEDS: u64 = 50;

/// Texts that are inserted into the files.
const FRAGMENTS: [&str; 24] = [
    "",
    " ",
    "\n",
    "=",
    "[",
    "]",
    "[[",
    "]]",
    "{",
    "}",
    "\"",
    "'",
    "#",
    "-",
    "0",
    "9999999999999999999999",
    "nan",
    "inf",
    "-1",
    "1e400",
    "true",
    "\u{2028}",
    "[x]\n",
    "\"1h\"",
];

fn mutate(text: &str, rng: &mut StdRng) -> String {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    for _ in 0..rng.random_range(1..4) {
        let index = rng.random_range(0..lines.len());
        let other_line = lines[rng.random_range(0..lines.len())].clone();
        let fragment = FRAGMENTS[rng.random_range(0..FRAGMENTS.len())];
        let line = &mut lines[index];
        let boundaries: Vec<usize> = (0..=line.len())
            .filter(|at| line.is_char_boundary(*at))
            .collect();
        let mut random_position = || boundaries[rng.random_range(0..boundaries.len())];
        let a = random_position();
        let b = random_position();
        match rng.random_range(0..6) {
            // Inserts or replaces text, changes a value, or replaces, duplicates or removes a line.
            0 => line.insert_str(a, fragment),
            1 => line.replace_range(a.min(b)..a.max(b), fragment),
            2 => {
                if let Some(at) = line.find('=') {
                    line.replace_range(at + 1.., fragment);
                }
            }
            3 => *line = other_line,
            4 => line.push_str(&format!("\n{other_line}")),
            _ => line.clear(),
        }
    }
    lines.join("\n")
}

#[test]
fn a_mutated_file_loads_or_fails_with_a_line_number() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("broken.toml");
    let name = path.to_str().unwrap();
    let mut accepted = 0;
    let mut refused = 0;
    for seed in 0..SEEDS {
        let mut rng = StdRng::seed_from_u64(seed);
        for text in shipped_files() {
            let text = mutate(&text, &mut rng);
            fs::write(&path, &text).unwrap();
            for loaded in [
                suite::load_workload(name, &Overrides::default()).map(drop),
                load_suite(name, &Overrides::default()).map(drop),
            ] {
                match loaded {
                    Ok(()) => accepted += 1,
                    Err(SuiteError::Invalid { line, message, .. }) => {
                        assert!(
                            (1..=text.lines().count() + 1).contains(&line),
                            "seed {seed}: {line}"
                        );
                        assert!(!message.is_empty(), "seed {seed}: {text}");
                        refused += 1;
                    }
                    Err(error) => panic!("seed {seed}: {error}\n{text}"),
                }
            }
        }
    }
    assert!(
        accepted > 0 && refused > accepted / 4,
        "{accepted} accepted, {refused} refused"
    );
}
