//! The manifests follow the table of crates in `ARCHITECTURE.md`.

use std::collections::{BTreeMap, BTreeSet};

use toml::Table;

use crate::{quoted, read, repository, table};

/// The crates that each crate uses. All are named by their directories.
type Graph<'a> = BTreeMap<&'a str, Vec<&'a str>>;

/// Returns the crates that `name` uses, directly or through others.
fn below<'a>(graph: &Graph<'a>, name: &str) -> BTreeSet<&'a str> {
    let mut found = BTreeSet::new();
    let mut pending = graph[name].clone();
    while let Some(next) = pending.pop() {
        if found.insert(next) {
            pending.extend(&graph[next]);
        }
    }
    found
}

fn manifest(directory: &str) -> Table {
    // The binary's manifest is the workspace's.
    let directory = if directory == "src" { "" } else { directory };
    let text = read(&repository(directory).join("Cargo.toml"));
    text.parse().expect("cargo has read it")
}

/// Returns the directories of our own crates among a crate's normal dependencies.
fn dependencies(directory: &str) -> Vec<String> {
    let workspace = manifest("src");
    let manifest = manifest(directory);
    let declared = manifest["dependencies"].as_table().expect("a table");
    let paths = declared.iter().filter_map(|(name, declaration)| {
        let inherited = workspace["workspace"]["dependencies"].get(name);
        inherited.unwrap_or(declaration).get("path")?.as_str()
    });
    paths.map(str::to_owned).collect()
}

#[test]
fn each_crate_uses_only_the_crates_below_it() {
    let page = read(&repository("ARCHITECTURE.md"));
    let mut graph = Graph::new();
    for cells in table(&page, &["crate"]) {
        let name = quoted(cells[0]).next().expect("a directory in backticks");
        graph.insert(name, quoted(cells[1]).collect());
    }
    for (name, listed) in &graph {
        let used = dependencies(name);
        let allowed = below(&graph, name);
        for other in &used {
            assert!(allowed.contains(&**other), "{name} must not use {other}");
        }
        for other in listed {
            assert!(
                used.iter().any(|used| used == other),
                "{name} does not use {other}"
            );
        }
    }
}
