//! Stops the build on other systems than Linux, before the compiler lists everything that they lack.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system != "linux") {
        println!("cargo::error=Telegraft needs Linux, so build it in WSL or in a virtual machine.");
    }
}
