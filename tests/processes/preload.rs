//! Runs the program with a preloaded library that changes calls of the C library, for example makes fdatasync fail.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::harness::BINARY;
use crate::runs::{file, install};

/// The environment variable with the path of the trigger file. Each replica has its own file.
const VARIABLE: &str = "TELEGRAFT_TEST_TRIGGER";

/// Lets one fdatasync fail whenever the trigger file exists, and removes the file.
pub(crate) const FAILING_FDATASYNC: &str = r#"
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd) {
    const char *trigger = getenv("TELEGRAFT_TEST_TRIGGER");
    if (trigger && unlink(trigger) == 0) {
        errno = EIO;
        return -1;
    }
    return syscall(SYS_fdatasync, fd);
}
"#;

/// Lets fdatasync hang as long as the trigger file exists. A second file shows that it hangs. If the trigger file holds a
/// text, only files whose path contains this text hang.
pub(crate) const HANGING_FDATASYNC: &str = r#"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int must_hang(const char *trigger, int fd) {
    char text[256] = "", link[64], path[4096] = "";
    int file = open(trigger, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return length <= 0 || (readlink(link, path, sizeof path - 1) > 0 && strstr(path, text));
}

int fdatasync(int fd) {
    const char *trigger = getenv("TELEGRAFT_TEST_TRIGGER");
    while (trigger && must_hang(trigger, fd)) {
        char hangs[4096];
        snprintf(hangs, sizeof hangs, "%s.hangs", trigger);
        int made = open(hangs, O_CREAT | O_CLOEXEC, 0600);
        if (made >= 0)
            close(made);
        usleep(2000);
    }
    return syscall(SYS_fdatasync, fd);
}
"#;

/// Follows [`HANGING_FDATASYNC`], and lets reads of files hang in the same way.
pub(crate) const HANGING_READS: &str = r#"
ssize_t pread64(int fd, void *to, size_t length, off64_t at) {
    const char *trigger = getenv("TELEGRAFT_TEST_TRIGGER");
    while (trigger && must_hang(trigger, fd))
        usleep(2000);
    return syscall(SYS_pread64, fd, to, length, at);
}
"#;

/// The program with a preloaded library.
pub(crate) struct Preloaded {
    /// The program to start.
    pub(crate) binary: PathBuf,
    pub(crate) library: PathBuf,
    triggers: PathBuf,
}

impl Preloaded {
    /// Compiles the library into `dir`. Building the project needs a C compiler too, so this
    /// never skips a test.
    pub(crate) fn compile(source: &str, dir: &Path) -> Preloaded {
        let [code, library, wrapper] =
            ["library.c", "library.so", "telegraft"].map(|name| dir.join(name));
        fs::write(&code, format!("#define _GNU_SOURCE\n{source}")).expect("it is written");
        let compiled = Command::new("cc")
            // Without these, a misspelt function would compile, in a call or in a definition.
            .arg("-Werror=implicit-function-declaration")
            .arg("-Werror=missing-prototypes")
            .args(["-shared", "-fPIC", "-o"])
            .args([&library, &code])
            .output()
            .expect("cc runs");
        assert!(
            compiled.status.success(),
            "the library to preload does not compile:\n{}",
            String::from_utf8_lossy(&compiled.stderr)
        );
        let triggers = dir.join("trigger");
        // A replica's command line begins with `node --id N`, so `$3` is its id.
        let script = format!(
            "#!/bin/sh\nLD_PRELOAD='{}' {VARIABLE}='{}'-\"$3\" exec '{BINARY}' \"$@\"\n",
            library.display(),
            triggers.display()
        );
        install(file(dir, "wrapper.sh", &script), &wrapper);
        Preloaded {
            binary: wrapper,
            library,
            triggers,
        }
    }

    /// The trigger file of a replica.
    pub(crate) fn trigger(&self, id: u64) -> PathBuf {
        let mut name = self.triggers.clone().into_os_string();
        name.push(format!("-{id}"));
        name.into()
    }
}
