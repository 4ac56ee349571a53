//! Compares `docs/reference/json.md` with the JSON documents that commands print.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;
use telegraft_analysis::report;
use telegraft_formats::results::ProbeRow;
use telegraft_formats::results::{LatencyUs, SCHEMA_VERSION};
use telegraft_formats::systems::System;
use telegraft_loadgen::jobs::find_max::FoundMax;
use telegraft_loadgen::jobs::find_max::Limit;
use telegraft_loadgen::jobs::find_max::job::SearchResult;
use telegraft_test_support::has_program;

const REFERENCE: &str = include_str!("../../../docs/reference/json.md");

/// The page that describes the files.
const FILES: &str = include_str!("../../../docs/reference/files.md");

/// The keys in these objects are names from the results, which the reference writes as `*`.
const NAMED: [&str; 3] = ["findings", "tables", "tables.*.rows[]"];

/// Returns the path of each key in the reference. A heading names the object that the text below it
/// describes, with a table or with a link to a file whose columns are the keys.
fn documented() -> BTreeSet<String> {
    let (report, _) = REFERENCE
        .split_once("\n## Other commands\n")
        .expect("the objects of other commands come last");
    let mut objects = Vec::new();
    let mut keys = BTreeSet::new();
    for line in report.lines() {
        if line.starts_with('#') {
            let names = line.split('`').skip(1).step_by(2);
            objects = names.map(|name| format!("{name}.")).collect();
            if objects.is_empty() {
                objects.push(String::new());
            }
            continue;
        }
        let described = match line.split_once("](files.md#") {
            Some((before, _)) => columns(before.rsplit('[').next().unwrap_or_default()),
            None => keys_of(line).collect(),
        };
        for object in &objects {
            for key in &described {
                let path = format!("{object}{key}");
                assert!(keys.insert(path.clone()), "{path} is described twice");
            }
        }
    }
    keys
}

/// Returns the keys that a row of a table describes: those in its first cell.
fn keys_of(line: &str) -> impl Iterator<Item = &str> {
    let cell = line.strip_prefix("| `").and_then(|it| it.split_once(" |"));
    cell.into_iter()
        .flat_map(|it| it.0.split('`').step_by(2))
        .filter(|key| !key.is_empty())
}

/// Returns the columns or fields of a file.
fn columns(file: &str) -> Vec<&'static str> {
    let (_, section) = FILES
        .split_once(&format!("# {file}\n"))
        .expect("the link leads to a heading");
    let section = section.split("\n#").next().unwrap_or_default();
    section.lines().flat_map(keys_of).collect()
}

/// Adds the path of each key in a JSON document.
fn add_keys(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(members) => {
            for (name, value) in members {
                let name = if NAMED.contains(&path) { "*" } else { name };
                let path = match path {
                    "" => name.to_owned(),
                    object => format!("{object}.{name}"),
                };
                // A cell may be an interval.
                if path != "tables.*.rows[].*" {
                    add_keys(value, &path, found);
                }
                found.insert(path);
            }
        }
        Value::Array(items) => {
            for item in items {
                add_keys(item, &format!("{path}[]"), found);
            }
        }
        _ => {}
    }
}

fn report_json(results: PathBuf) -> String {
    let draft =
        report::draft(&report::Arguments::unnamed(&[results]), &[]).expect("a result directory");
    draft.json().expect("it has runs")
}

fn sample(name: &str) -> PathBuf {
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("analysis/tests/data");
    data.join(name)
}

/// Returns the answer of a search with one probe.
fn search() -> String {
    let probe = ProbeRow {
        schema_version: SCHEMA_VERSION,
        nth: 1,
        rate_per_s: 500.0,
        achieved_per_s: 499.0,
        p50_us: LatencyUs::Known(900),
        p99_us: LatencyUs::Known(2100),
        p999_us: LatencyUs::BeyondTimeout,
        meets: true,
        valid: true,
        why: String::new(),
    };
    let outcome = SearchResult {
        lost_host: None,
        directory: PathBuf::from("results"),
        title: String::new(),
        workload: "chat".to_owned(),
        system: System::Telegraft,
        replicas: 3,
        found: Some(FoundMax {
            estimates: vec![500.0],
            max_rate: 500.0,
            spread: 1.0,
            unstable: false,
            limited_by: Limit::MaxRate,
            probes: vec![probe.clone()],
        }),
        probes: vec![probe],
        violated: false,
        not_audited: 0,
        interrupted: false,
        notes: Vec::new(),
    };
    outcome.json()
}

#[test]
#[ignore = "slow: CI runs it"]
fn the_reference_has_the_keys_of_the_documents_and_no_others() {
    let mut found = BTreeSet::new();
    for name in ["well", "open", "troubled", "search", "shards", "stress"] {
        let text = report_json(sample(name));
        let document: Value = serde_json::from_str(&text).expect("it is JSON");
        add_keys(&document, "", &mut found);
    }
    // The samples are older than some members, and vary few settings.
    let links = include_str!("../../../results/README.md").split("](");
    for name in links.filter_map(|link| Some(link.split_once("/report.md)")?.0)) {
        let committed = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("results")
            .join(name);
        let text = report_json(committed);
        let document: Value = serde_json::from_str(&text).expect("it is JSON");
        add_keys(&document, "", &mut found);
    }
    // Some members appear only with certain findings, which the committed runs may lack.
    for suite in [
        "conditions",
        "delivery",
        "elections",
        "exam",
        "growth",
        "peers",
        "places",
    ] {
        let text = report_json(sample("measured").join(suite));
        let document: Value = serde_json::from_str(&text).expect("it is JSON");
        add_keys(&document, "", &mut found);
    }
    // No sample and no committed run has these settings.
    let dir = tempfile::tempdir().expect("a directory");
    let rows = std::fs::read_to_string(sample("well/runs.csv")).expect("a sample");
    let (header, rows) = rows.split_once('\n').expect("a header");
    let rows = rows.replace('\n', ",0.5,1000,reqwest,0.05\n");
    let table = format!("{header},reads,operation_count,http_client,loss\n{rows}");
    std::fs::write(dir.path().join("runs.csv"), table).expect("it is writable");
    let text = report_json(dir.path().to_owned());
    let document: Value = serde_json::from_str(&text).expect("it is JSON");
    add_keys(&document, "", &mut found);

    let named = ["well", "open"].map(|name| format!("{name}={}", sample(name).display()).into());
    let arguments = report::Arguments::parse(&named).expect("the samples exist");
    let draft = report::draft(&arguments, &[]).expect("two experiments");
    let text = draft.json().expect("it has runs");
    let document: Value = serde_json::from_str(&text).expect("it is JSON");
    add_keys(&document, "", &mut found);

    let answer: Value = serde_json::from_str(&search()).expect("it is JSON");
    add_keys(&answer, "", &mut found);

    let documented = documented();
    let missing: Vec<&String> = found.difference(&documented).collect();
    assert!(
        missing.is_empty(),
        "docs/reference/json.md lacks {missing:#?}"
    );
    let unknown: Vec<&String> = documented.difference(&found).collect();
    assert!(unknown.is_empty(), "no document has {unknown:#?}");
}

#[test]
fn the_examples_with_jq_work() {
    if !has_program("jq") {
        return;
    }
    let document = report_json(sample("troubled"));
    let examples = REFERENCE
        .lines()
        .filter(|line| line.starts_with("telegraft"));
    let filters: Vec<&str> = examples
        .filter_map(|line| line.split_once("| jq "))
        .map(|(_, f)| f)
        .collect();
    assert!(filters.len() > 3, "{filters:?}");
    for filter in filters {
        let mut jq = Command::new("sh")
            .args(["-c", &format!("jq {filter}")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a shell");
        let mut stdin = jq.stdin.take().expect("it is piped");
        stdin.write_all(document.as_bytes()).expect("jq reads it");
        drop(stdin);
        let output = jq.wait_with_output().expect("jq ends");
        assert!(output.status.success(), "{filter}");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(
            !text.trim().is_empty() && text.trim() != "null",
            "{filter}: {text}"
        );
    }
}
