//! The known bugs fit the sources, and a copy of the project gets them.

use std::fs;

use telegraft_known_bugs::{Project, project_root};
use tempfile::TempDir;

fn project() -> Project {
    Project::read(project_root()).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn every_known_bug_fits_the_sources() {
    project().check().unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn every_known_bug_has_a_description_and_its_own_switch() {
    for bug in project().bugs() {
        let (name, about) = (&bug.name, &bug.about);
        assert!(about.ends_with('.'), "{name}: {about:?} is not a sentence");
        assert!((1..=37).contains(&bug.fault), "{name}: fault {}", bug.fault);
        assert!(!bug.caught_by.is_empty(), "{name}");

        let path = project_root().join(format!("proofs/bugs/known/{name}.toml"));
        let text = fs::read_to_string(path).expect("the bug was read before");
        let switches = text.matches("known_bugs::active(").count();
        let own = text
            .matches(&format!("known_bugs::active({name:?})"))
            .count();
        assert!(own > 0 && own == switches, "{name}: {own} of {switches}");
    }
}

#[test]
fn no_crate_of_a_copy_can_be_taken_for_the_real_one() {
    let copy = TempDir::new().expect("a directory for the copy");
    let made = project().copy_to(copy.path());
    made.unwrap_or_else(|error| panic!("{error}"));
    let read = |file| -> toml::Table {
        let text = fs::read_to_string(copy.path().join(file)).expect("a file of the copy");
        text.parse().expect("the file is TOML")
    };
    let marked = toml::Value::from(concat!(env!("CARGO_PKG_VERSION"), "+known-bugs"));
    assert_eq!(
        read("Cargo.toml")["workspace"]["package"]["version"],
        marked
    );
    let lock = read("Cargo.lock");
    for package in lock["package"].as_array().expect("a list of packages") {
        let is_ours = package.get("source").is_none();
        assert_eq!(package["version"] == marked, is_ours, "{package}");
    }
}

#[test]
fn a_copy_changes_only_with_the_sources() {
    let directory = TempDir::new().expect("a directory for the copy");
    let copy = directory.path();
    let project = project();
    let update = || {
        project
            .copy_to(copy)
            .unwrap_or_else(|error| panic!("{error}"))
    };
    assert!(update() > 1000, "the first copy writes all files");
    let members =
        fs::read_to_string(copy.join("cluster/raft/src/members.rs")).expect("a source file");
    assert!(members.contains("quorum-one-short"), "the copy has the bug");

    assert_eq!(update(), 0, "nothing has changed");
    fs::write(copy.join("cluster/src/removed.rs"), "").expect("a file of the copy");
    assert_eq!(update(), 1, "the project does not have this file");
}
