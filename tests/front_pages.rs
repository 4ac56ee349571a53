//! The front page of the crate `cluster` names files that exist.

use std::fs::read_to_string;
use std::path::Path;

/// Returns the texts in backticks.
fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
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
