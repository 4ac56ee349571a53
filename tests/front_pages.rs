//! Each entry point on a crate's front page has an example that uses it. The examples are compiled with the tests and
//! never edited, so a change that breaks users' programs breaks the build.

use std::fs::read_to_string;
use std::path::Path;

/// Returns the texts in backticks.
fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

/// Whether the code of an example has this name, outside of its comments.
fn uses(example: &str, name: &str) -> bool {
    example
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '_'))
        .any(|word| word == name)
}

#[test]
fn each_entry_point_has_an_example_that_uses_it() {
    for name in ["analysis", "cluster", "history", "loadgen"] {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
        let page = read_to_string(root.join("src/lib.rs")).expect("a front page");
        let rows: Vec<&str> = page
            .lines()
            .skip_while(|line| !line.starts_with("//! # Entry points"))
            .skip_while(|line| !line.starts_with("//! |---"))
            .skip(1)
            .map_while(|line| line.strip_prefix("//! |"))
            .collect();
        assert!(!rows.is_empty(), "{name} has no table of entry points");
        for row in rows {
            let cells: Vec<&str> = row.split('|').collect();
            let example = quoted(cells[2]).next();
            let example = example.unwrap_or_else(|| panic!("{name} names no example for{row}"));
            let path = root.join(format!("examples/{example}.rs"));
            let code = read_to_string(&path).unwrap_or_else(|error| panic!("{path:?}: {error}"));
            for item in quoted(cells[0]) {
                let last = item.rsplit("::").next().expect("a path has a last part");
                assert!(uses(&code, last), "{path:?} does not use {item}");
            }
        }
    }
}

#[test]
fn the_files_on_the_way_of_a_message_exist() {
    let cluster = Path::new(env!("CARGO_MANIFEST_DIR")).join("cluster");
    let page = read_to_string(cluster.join("src/lib.rs")).expect("a front page");
    let files: Vec<&str> = quoted(&page).filter(|it| it.ends_with(".rs")).collect();
    assert!(!files.is_empty(), "the front page names no file");
    for file in files {
        let directory = if file.starts_with("raft/") { "" } else { "src" };
        let path = cluster.join(directory).join(file);
        assert!(path.is_file(), "{path:?} does not exist");
    }
}
