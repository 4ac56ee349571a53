//! The front pages and `ARCHITECTURE.md` say the truth about files, layers and crates.

mod crates;
mod layers;

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn read(path: &Path) -> String {
    read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the cells of each row of the table whose first header is one of `headers`.
fn table<'a>(page: &'a str, headers: &[&str]) -> Vec<Vec<&'a str>> {
    let lines = page.lines().map(|line| line.trim_prefix("//! "));
    let rows = lines.map(|line| line.split('|').skip(1).map(str::trim).collect::<Vec<_>>());
    let rows: Vec<_> = rows
        .skip_while(|cells| cells.first().is_none_or(|first| !headers.contains(first)))
        .skip(2)
        .take_while(|cells| !cells.is_empty())
        .collect();
    assert!(!rows.is_empty(), "no table begins with {headers:?}");
    rows
}

/// Returns the texts in backticks.
fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

#[test]
fn the_files_on_the_way_of_a_message_exist() {
    let cluster = repository("cluster");
    let page = read(&cluster.join("src/lib.rs"));
    let files: Vec<&str> = quoted(&page).filter(|it| it.ends_with(".rs")).collect();
    assert!(!files.is_empty(), "the front page names no file");
    for file in files {
        let directory = if file.starts_with("raft/") { "" } else { "src" };
        let path = cluster.join(directory).join(file);
        assert!(path.is_file(), "{path:?} does not exist");
    }
}
