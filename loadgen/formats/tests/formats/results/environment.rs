//! Tests probing the machine for `environment.json`.

use telegraft_test_support::skip;

use super::*;

#[test]
fn the_environment_is_probed_and_comes_back_as_it_was_written() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let data = tempfile::tempdir().unwrap();
    let build = BuildInfo {
        version: "0.1.0".to_owned(),
        git_revision: None,
        rustc: "rustc 1.93.0".to_owned(),
        profile: "debug".to_owned(),
    };
    let environment = Environment::probe(data.path(), &build, None).unwrap();
    assert_eq!(fs::read_dir(data.path()).unwrap().count(), 0, "left behind");
    assert!(environment.cpus >= 1);
    assert!(environment.memory_bytes > 1 << 20);
    assert!(
        environment.kernel.starts_with("Linux "),
        "{}",
        environment.kernel
    );
    assert!(!environment.cpu.is_empty() && !environment.host.is_empty());
    for sync in [
        environment.fdatasync,
        environment.fdatasync_overwrite.unwrap(),
    ] {
        assert!((1..=200).contains(&sync.samples));
        assert!(0.0 < sync.p50_us && sync.p50_us <= sync.p90_us);
        assert!(sync.p90_us <= sync.p99_us && sync.p99_us <= sync.max_us);
    }

    dir.write_environment(&environment).unwrap();
    assert_eq!(dir.read_environment().unwrap(), environment);
    dir.write_suite("name = \"default\"\n").unwrap();
    assert_eq!(dir.read_suite().unwrap(), "name = \"default\"\n");

    let absent = data.path().join("absent");
    assert!(Environment::probe(&absent, &build, None).is_err());
}

/// The probed file system has the type that `/proc/self/mounts` lists.
#[test]
fn the_file_system_type_is_detected() {
    let data = tempfile::tempdir().unwrap();
    let path = data.path().canonicalize().unwrap();
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
    let (_, kind) = mounts
        .lines()
        .filter_map(|line| {
            let mut fields = line.split(' ').skip(1);
            Some((fields.next()?, fields.next()?))
        })
        .filter(|(mounted_at, _)| path.starts_with(mounted_at))
        .max_by_key(|(mounted_at, _)| mounted_at.len())
        .unwrap();
    let build = BuildInfo {
        version: String::new(),
        git_revision: None,
        rustc: String::new(),
        profile: String::new(),
    };
    let found = Environment::probe(data.path(), &build, None)
        .unwrap()
        .file_system;
    if ["ext4", "xfs", "btrfs", "f2fs", "tmpfs", "overlay"].contains(&kind) {
        assert_eq!(found, kind);
    } else {
        assert!(!found.is_empty());
        skip(format!("the probe's name for {kind} is not checked"));
    }
}
