//! Passes the path of the built-in workloads to the compiler.
//!
//! In the repository, this crate's `workloads` is a symbolic link, from which `cargo package` makes a copy. Git for Windows
//! writes such a link as a text file, so only a package reads that path.

use std::fs;

fn main() {
    let is_package = fs::symlink_metadata("workloads").is_ok_and(|found| found.is_dir());
    let path_prefix = if is_package { "" } else { "../../" };
    println!("cargo:rustc-env=TELEGRAFT_WORKLOADS={path_prefix}workloads");
    println!("cargo:rerun-if-changed=build.rs");
}
