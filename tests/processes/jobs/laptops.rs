//! Imitates what users of Windows and of Macs meet: a Windows drive, an emulator, a shared folder, a Mac's hidden files, and
//! a spreadsheet.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use telegraft_formats::results::ResultDir;
use telegraft_test_support::skip;
use tempfile::TempDir;

use crate::commands::check::history;
use crate::harness::{BINARY, slot};
use crate::preload::Preloaded;
use crate::runs::{Results, Running, file, path_in, run, suite_of_sends};

/// On a Windows drive under WSL 2, an open file has no length once it has been renamed. This marks such a file by its position,
/// which the log never uses.
const WINDOWS_DRIVE: &str = r#"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { RENAMED = 1 << 30 };

int rename(const char *from, const char *to) {
    struct stat named, held;
    int is_file = stat(from, &named) == 0 && S_ISREG(named.st_mode);
    for (int fd = 3; is_file && fd < 256; fd++)
        if (fstat(fd, &held) == 0 && held.st_ino == named.st_ino && held.st_dev == named.st_dev)
            lseek(fd, RENAMED, SEEK_SET);
    return syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int statx(int fd, const char *path, int flags, unsigned mask, struct statx *found) {
    if ((flags & AT_EMPTY_PATH) && lseek(fd, 0, SEEK_CUR) == RENAMED) {
        errno = ENOENT;
        return -1;
    }
    return syscall(SYS_statx, fd, path, flags, mask, found);
}
"#;

/// An emulator tells its own process that the link to its program leads to the emulated one.
const EMULATOR: &str = r#"
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t readlink(const char *path, char *text, size_t size) {
    char own[64];
    snprintf(own, sizeof own, "/proc/%d/exe", getpid());
    if (strcmp(path, "/proc/self/exe") != 0 && strcmp(path, own) != 0)
        return syscall(SYS_readlinkat, AT_FDCWD, path, text, size);
    return stpncpy(text, PROGRAM, size) - text;
}
"#;

/// Measures one replica briefly, into `results` in this directory.
async fn bench(dir: &Path, program: &mut Command) {
    let settings = "systems = ['telegraft']\ntrials = 1\nwarmup = '100ms'\nduration = '300ms'";
    let suite = file(dir, "suite.toml", &suite_of_sends(settings));
    let bench = program.args(["bench", &suite, "--out", &path_in(dir, "results")]);
    Running::start(bench).ended().await.exits_with(0);
    assert!(Results::open(dir.join("results")).only().ok > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_start_on_a_windows_drive() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let preloaded = Preloaded::compile(WINDOWS_DRIVE, dir.path());
    bench(dir.path(), &mut Command::new(preloaded.binary)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_start_under_an_emulator() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // The dynamic loader stands in for the emulator: the kernel takes it for the process's program.
    let maps = fs::read_to_string("/proc/self/maps").expect("/proc exists");
    let Some(loader) = maps.split_whitespace().find(|it| it.contains("/ld-linux")) else {
        return skip("the tests have no dynamic loader of glibc");
    };
    let source = format!("#define PROGRAM {BINARY:?}\n{EMULATOR}");
    let preloaded = Preloaded::compile(&source, dir.path());
    let mut emulated = Command::new(loader);
    emulated.env("LD_PRELOAD", preloaded.library).arg(BINARY);
    bench(dir.path(), &mut emulated).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_results_name_the_architecture_and_the_report_warns_of_a_shared_folder() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    bench(dir.path(), &mut Command::new(BINARY)).await;
    let results = Results::open(dir.path().join("results"));
    let mut environment: Value =
        serde_json::from_str(&results.text("environment.json")).expect("it is JSON");
    assert_eq!(environment["architecture"], std::env::consts::ARCH);
    // The temporary directory may be in memory.
    let runs = results.text("runs.csv").replace("fsync(tmpfs)", "fsync");
    for (file_system, durability, warns) in [
        ("9p", "fsync", true),
        ("9p", "none", false),
        ("ext4", "fsync", false),
    ] {
        environment["file_system"] = file_system.into();
        file(
            results.dir.path(),
            "environment.json",
            &environment.to_string(),
        );
        file(
            results.dir.path(),
            "runs.csv",
            &runs.replace("fsync", durability),
        );
        let report = run(&[
            "report",
            &path_in(dir.path(), "results"),
            "--format",
            "json",
        ])
        .await
        .exits_with(0);
        let report: Value = serde_json::from_str(&report.stdout).expect("it is JSON");
        let warnings = report["summary"]["warnings"].to_string();
        assert_eq!(warnings.contains("shared folder"), warns, "{warnings}");
    }
}

/// Puts `._NAME` beside each entry, and `.DS_Store` into each directory.
fn add_companions(dir: &Path) {
    let entries: Vec<_> = fs::read_dir(dir).expect("a directory").flatten().collect();
    for entry in entries {
        file(
            dir,
            &format!("._{}", entry.file_name().display()),
            "\0\u{5}\u{16}\u{7}",
        );
        if entry.path().is_dir() {
            add_companions(&entry.path());
        }
    }
    file(dir, ".DS_Store", "\0");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_that_a_mac_adds_change_nothing() {
    let dir = TempDir::new().expect("a directory");
    let (all, out) = (path_in(dir.path(), ""), path_in(dir.path(), "results"));
    let stressed = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/analysis/tests/data/stress/five"
    );
    let copied = Command::new("cp")
        .args(["-r", "--no-preserve=mode", stressed, &out])
        .status();
    assert!(copied.expect("it is in coreutils").success());
    fs::write(Path::new(&out).join("a.jsonl"), history(true).as_bytes()).expect("it is written");
    let outputs = async || {
        let report = run(&["report", &all, "--format", "json"])
            .await
            .exits_with(0);
        let check = run(&["check", &out]).await.exits_with(0);
        (report.stdout, check.stdout)
    };
    let before = outputs().await;
    fs::create_dir(dir.path().join("__MACOSX")).expect("it is made");
    add_companions(dir.path());
    assert_eq!(outputs().await, before);
    // A new folder that the Finder has shown still counts as empty.
    ResultDir::create_at(&dir.path().join("__MACOSX")).expect("it takes results");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_summary_names_a_damaged_file_and_uses_none_of_its_elections() {
    let dir = TempDir::new().expect("a directory");
    let measured = Results::open(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/analysis/tests/data/measured/elections"
    ));
    file(dir.path(), "runs.csv", &measured.text("runs.csv"));
    let summary_with = async |elections: &str| {
        file(dir.path(), "elections.csv", elections);
        run(&["report", &path_in(dir.path(), "")])
            .await
            .exits_with(0)
            .stdout
    };
    let elections = measured.text("elections.csv");
    let whole = summary_with(&elections).await;
    assert!(
        whole.contains("median election") && !whole.contains("damaged"),
        "{whole}"
    );
    let damaged = summary_with(&elections.replacen('.', "", 1)).await;
    assert!(
        damaged.contains("elections.csv is damaged") && !damaged.contains("median election"),
        "{damaged}"
    );
}
