//! Reads the results of `telegraft stress`: `verdict/<run_id>.json`, and `verdict/<run_id>.<n>.svg`
//! with a picture of the n-th violation, from 1.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use serde::de::DeserializeOwned;
use telegraft_formats::results::stress::StressVerdict;
use telegraft_formats::results::{Problem, is_mac_companion, parse_json};

use super::{Directory, check_file};
use crate::input::locate::VERDICTS;
use crate::input::stress::{Stress, ViolationPicture};
use crate::lists::distinct;

/// The largest verdict that is read, in bytes. A verdict quotes only a few violations.
const MAX_BYTES: u64 = 16 << 20;

/// The largest picture that is read, in bytes.
const MAX_PICTURE_BYTES: u64 = 1 << 20;

/// The most files that are listed.
const MAX_FILES: usize = 10_000;

/// Returns the stress runs in `runs.csv`, and those that have a verdict but no row.
pub(super) fn read(directory: &mut Directory, path: &Path) -> Vec<Stress> {
    let names = verdict_file_names(directory, path);
    let stress_runs = directory.runs.iter().filter(|run| run.is_stress());
    let mut ids = distinct(stress_runs.map(|run| run.config().run_id.clone()));
    for id in names.iter().filter_map(|name| name.strip_suffix(".json")) {
        if !ids.iter().any(|known| known == id) {
            ids.push(id.to_owned());
            let reason = format!(
                "{id} has a verdict ({VERDICTS}/{id}.json) but no row here: its throughput and latency \
                     are not reported"
            );
            directory
                .problems
                .push(Problem::of_file("runs.csv", reason));
        }
    }
    let mut results = Vec::new();
    for run_id in ids {
        let verdict = read_verdict(path, &run_id);
        let verdict = verdict
            .map_err(|problem| directory.problems.push(problem))
            .ok();
        results.push(Stress {
            name: run_id.clone(),
            source: 0,
            verdict,
            pictures: read_pictures(directory, path, &run_id, &names),
            run_id,
        });
    }
    results
}

/// Returns the names of the files in the directory, sorted.
fn verdict_file_names(directory: &mut Directory, path: &Path) -> Vec<String> {
    let entries = match fs::read_dir(path.join(VERDICTS)) {
        Ok(entries) => entries,
        Err(error) => {
            if error.kind() != ErrorKind::NotFound && path.is_dir() {
                directory.problems.push(Problem::of_file(
                    VERDICTS,
                    format!("cannot read it: {error}"),
                ));
            }
            return Vec::new();
        }
    };
    let names = entries.flatten().map(|entry| entry.file_name());
    let names = names.filter(|name| !is_mac_companion(name)).take(MAX_FILES);
    let mut names: Vec<String> = names.filter_map(|name| name.into_string().ok()).collect();
    names.sort();
    names
}

fn read_verdict(directory: &Path, run_id: &str) -> Result<StressVerdict, Problem> {
    let file = format!("{VERDICTS}/{run_id}.json");
    let verdict: StressVerdict = json(directory, &file)?;
    if verdict.run_id == run_id {
        Ok(verdict)
    } else {
        let reason = format!("it is the verdict of another run, {:?}", verdict.run_id);
        Err(Problem::of_file(file, reason))
    }
}

/// Reads a JSON file, unless it has a later format version.
pub(super) fn json<T: DeserializeOwned>(directory: &Path, file: &str) -> Result<T, Problem> {
    let text = read_text(directory, file, MAX_BYTES)?;
    Ok(parse_json(file, &text)?)
}

/// Returns the readable pictures of a run's violations.
fn read_pictures(
    directory: &mut Directory,
    path: &Path,
    run_id: &str,
    names: &[String],
) -> Vec<ViolationPicture> {
    let violation_number = |name: &str| -> Option<usize> {
        let rest = name.strip_prefix(run_id)?.strip_prefix('.')?;
        rest.strip_suffix(".svg")?.parse().ok()
    };
    let mut pictures = Vec::new();
    for name in names {
        let Some(number) = violation_number(name) else {
            continue;
        };
        let file = format!("{VERDICTS}/{name}");
        let picture = read_text(path, &file, MAX_PICTURE_BYTES).and_then(|svg| {
            if number > 0 && svg.contains("<svg") {
                Ok(svg)
            } else {
                Err(Problem::of_file(&file, "it is not a violation diagram"))
            }
        });
        match picture {
            Ok(svg) => pictures.push(ViolationPicture {
                file,
                nth: number - 1,
                svg,
            }),
            Err(problem) => directory.problems.push(problem),
        }
    }
    pictures.sort_by_key(|picture| picture.nth);
    pictures
}

fn read_text(directory: &Path, file: &str, max_bytes: u64) -> Result<String, Problem> {
    check_file(directory, file, max_bytes)?;
    fs::read_to_string(directory.join(file)).map_err(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => {
            Problem::of_file(file, "there is no such file")
        }
        ErrorKind::InvalidData => Problem::of_file(file, "it is not valid UTF-8"),
        _ => Problem::of_file(file, format!("cannot read it: {error}")),
    })
}
