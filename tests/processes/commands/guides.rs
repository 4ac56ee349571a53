//! Checks that the manual shows what the program prints, wherever the output follows from files.
//!
//! A block that begins with ` ```text tested ` is an excerpt of what the last command above it prints. A block such as
//! ` ```csv mine.csv ` is a file that the page's commands read.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use telegraft_test_support::pages_below;

use crate::runs::{Running, file, telegraft};

/// Runs the commands of a page's tested blocks, and returns how many there are.
async fn check(page: &Path, results: &Path) -> usize {
    let dir = tempfile::tempdir().expect("a directory");
    symlink(results, dir.path().join("results")).expect("the link is made");
    let text = fs::read_to_string(page).expect("a page is text");
    let (mut command, mut tested) = ("", 0);
    for block in text.split("```").skip(1).step_by(2) {
        let (kind, body) = block.split_once('\n').expect("a block has lines");
        match kind.split_once(' ') {
            None if kind == "sh" => command = body.lines().last().unwrap_or_default(),
            None => {}
            Some(("text", "tested")) => {
                let words = Vec::from_iter(command.split_whitespace().skip(1));
                let running = Running::start(telegraft(&words).current_dir(&dir));
                let printed = running.ended().await.exits_with(0).stdout;
                let mut lines = printed.lines().map(str::trim_end);
                for shown in body.lines().filter(|it| !["", "…"].contains(it)) {
                    assert!(
                        lines.any(|it| it == shown),
                        "{}: `{command}` does not print\n{shown}\nbut\n{printed}",
                        page.display()
                    );
                }
                tested += 1;
            }
            Some((_, name)) => drop(file(dir.path(), name, body)),
        }
    }
    tested
}

#[tokio::test]
async fn the_guides_show_what_the_program_prints() {
    let project = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut tested = 0;
    for page in pages_below(&project.join("docs")) {
        tested += check(&page, &project.join("results")).await;
    }
    assert!(tested > 0, "the manual has tested blocks");
}
