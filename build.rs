//! Records the source revision and the compiler of a build. Result files name both.

#[path = "src/source_hash.rs"]
mod source_hash;

use std::path::Path;
use std::process::Command;
use std::{env, fs};

/// The program's sources. If one of them changes, the revision may become "dirty". Tests are not among them, so
/// that a changed test does not build the program again.
const SOURCES: [&str; 28] = [
    "Cargo.lock",
    "Cargo.toml",
    "analysis/Cargo.toml",
    "analysis/import/Cargo.toml",
    "analysis/import/src",
    "analysis/src",
    "build.rs",
    "cluster/Cargo.toml",
    "cluster/raft/Cargo.toml",
    "cluster/raft/src",
    "cluster/src",
    "cluster/types/Cargo.toml",
    "cluster/types/src",
    "history/Cargo.toml",
    "history/src",
    "loadgen/Cargo.toml",
    "loadgen/formats/Cargo.toml",
    "loadgen/formats/build.rs",
    "loadgen/formats/src",
    "loadgen/generator/Cargo.toml",
    "loadgen/generator/src",
    "loadgen/proxies/Cargo.toml",
    "loadgen/proxies/src",
    "loadgen/src",
    "loadgen/testbed/Cargo.toml",
    "loadgen/testbed/src",
    "src",
    "workloads",
];
/// The file in which `cargo package` records the revision.
const PACKAGED: &str = ".cargo_vcs_info.json";

fn main() {
    for source in SOURCES {
        if Path::new(source).exists() {
            println!("cargo:rerun-if-changed={source}");
        }
    }
    let revision = git_revision().unwrap_or_else(|| "unknown".to_owned());
    println!("cargo:rustc-env=TELEGRAFT_GIT_REVISION={revision}");
    let rustc = env::var("RUSTC").unwrap_or_else(|_| "rustc".to_owned());
    let version = output(&rustc, &["--version"]).unwrap_or_else(|| "unknown".to_owned());
    println!("cargo:rustc-env=TELEGRAFT_RUSTC={version}");
}

/// The git revision, with `-dirty-` and a hash of the sources if they have changed since. `None`
/// without git or outside a repository.
fn git_revision() -> Option<String> {
    if let Ok(packaged) = fs::read_to_string(PACKAGED) {
        return packaged_revision(&packaged);
    }
    // Another project's repository may be around a directory without its own.
    if !Path::new(".git").exists() {
        return None;
    }
    // Git writes this file at every commit and checkout.
    let log = output("git", &["rev-parse", "--git-path", "logs/HEAD"])?;
    if Path::new(&log).exists() {
        println!("cargo:rerun-if-changed={log}");
    }
    let revision = output("git", &["rev-parse", "HEAD"])?;
    let mut status = vec!["status", "--porcelain", "--"];
    status.extend(SOURCES.iter().filter(|source| Path::new(source).exists()));
    let dirty = !output("git", &status)?.is_empty();
    Some(marked(revision, dirty))
}

/// The revision in the file of a package: `{"git": {"sha1": "…", "dirty": true}, …}`.
fn packaged_revision(json: &str) -> Option<String> {
    let (_, after) = json.split_once("\"sha1\": \"")?;
    let (revision, _) = after.split_once('"')?;
    let dirty = json.contains("\"dirty\": true");
    Some(marked(revision.to_owned(), dirty))
}

fn marked(revision: String, dirty: bool) -> String {
    if dirty {
        let hash = source_hash::source_hash(Path::new(""), &SOURCES);
        format!("{revision}-dirty-{hash}")
    } else {
        revision
    }
}

fn output(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok()?;
    if !output.status.success() {
        return None;
    }
    let text = String::from_utf8(output.stdout).ok()?;
    Some(text.trim().to_owned())
}
