//! The memory that this process may use: the machine's, or less in a container.

use std::fs;
use std::path::Path;

/// Returns the smaller of the main memory and the smallest limit of this process's control groups, in
/// bytes. `root` is `/`, except in tests.
pub(super) fn usable_bytes(root: &Path) -> Option<u64> {
    let total = total_bytes(root)?;
    Some(limits(root).into_iter().fold(total, u64::min))
}

fn total_bytes(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix("MemTotal:"));
    let kib: u64 = value?.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kib.checked_mul(1024)
}

/// Returns the memory limits of this process's control group and of all its mounted parents, whose
/// limits hold for it too. Both versions of control groups count.
fn limits(root: &Path) -> Vec<u64> {
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap_or_default();
    let (groups, mounts) = (read("proc/self/cgroup"), read("proc/self/mountinfo"));
    let mut limits = Vec::new();
    for mount in mounts.lines().filter_map(Mount::parse) {
        let Some(group) = groups.lines().find_map(|line| mount.group(line)) else {
            continue;
        };
        // A container may see only a part of the tree, whose top is the mounted group.
        let below = Path::new(group)
            .strip_prefix(mount.top)
            .unwrap_or(Path::new(""));
        for group in below.ancestors() {
            let place = Path::new(mount.point.trim_start_matches('/')).join(group);
            let limit = fs::read_to_string(root.join(place).join(mount.version.limit_file()));
            // Without a limit, the file has `max` (version 2) or a number larger than any memory.
            limits.extend(limit.ok().and_then(|text| text.trim().parse::<u64>().ok()));
        }
    }
    limits
}

#[derive(Clone, Copy)]
enum CgroupVersion {
    One,
    Two,
}

impl CgroupVersion {
    fn limit_file(self) -> &'static str {
        match self {
            CgroupVersion::One => "memory.limit_in_bytes",
            CgroupVersion::Two => "memory.max",
        }
    }
}

/// A mount of control groups that can limit memory.
struct Mount<'a> {
    version: CgroupVersion,
    /// The control group at the root of the mount.
    top: &'a str,
    /// The mount point.
    point: &'a str,
}

impl<'a> Mount<'a> {
    /// Parses a line of `/proc/self/mountinfo` (proc_pid_mountinfo(5)).
    fn parse(line: &'a str) -> Option<Mount<'a>> {
        let (place, kind) = line.split_once(" - ")?;
        let mut place = place.split(' ').skip(3);
        let (top, point) = (place.next()?, place.next()?);
        let mut kind = kind.split(' ');
        let version = match kind.next()? {
            "cgroup2" => CgroupVersion::Two,
            "cgroup" if kind.nth(1)?.split(',').any(|option| option == "memory") => {
                CgroupVersion::One
            }
            _ => return None,
        };
        Some(Mount {
            version,
            top,
            point,
        })
    }

    /// Returns this process's group in this mount, if the line of `/proc/self/cgroup` (cgroups(7))
    /// names it.
    fn group(&self, line: &'a str) -> Option<&'a str> {
        let (_, line) = line.split_once(':')?;
        let (controllers, group) = line.split_once(':')?;
        let is_memory = match self.version {
            CgroupVersion::One => controllers.split(',').any(|name| name == "memory"),
            CgroupVersion::Two => controllers.is_empty(),
        };
        is_memory.then_some(group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The usable memory on a machine with 8 GiB and these files.
    fn usable(files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().expect("a directory");
        let all = [(
            "proc/meminfo",
            "MemTotal:        8388608 kB\nMemFree: 1 kB\n",
        )];
        for (name, text) in all.iter().chain(files) {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().expect("it has one")).expect("it is made");
            fs::write(path, text).expect("it is written");
        }
        usable_bytes(root.path())
    }

    const TWO: &str = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n";

    #[test]
    fn without_limits_all_memory_is_usable() {
        assert_eq!(usable(&[]), Some(8192 * MIB));
        let unlimited = [
            ("proc/self/cgroup", "0::/user.slice\n"),
            ("proc/self/mountinfo", TWO),
            ("sys/fs/cgroup/user.slice/memory.max", "max\n"),
        ];
        assert_eq!(usable(&unlimited), Some(8192 * MIB));
    }

    #[test]
    fn the_smallest_limit_on_the_way_up_counts() {
        let files = [
            ("proc/self/cgroup", "0::/box/inner/own\n"),
            ("proc/self/mountinfo", TWO),
            ("sys/fs/cgroup/box/memory.max", "1073741824\n"),
            ("sys/fs/cgroup/box/inner/memory.max", "536870912\n"),
            ("sys/fs/cgroup/box/inner/own/memory.max", "max\n"),
            ("sys/fs/cgroup/other/memory.max", "4096\n"),
        ];
        assert_eq!(usable(&files), Some(512 * MIB));
    }

    #[test]
    fn version_1_limits_count_in_a_container_that_sees_only_its_own_group() {
        let one = "36 32 0:33 /docker/ab12 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n\
                   37 32 0:34 /docker/ab12 /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu\n";
        let files = [
            (
                "proc/self/cgroup",
                "5:cpu:/docker/ab12\n4:memory:/docker/ab12\n0::/\n",
            ),
            ("proc/self/mountinfo", one),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456\n"),
            ("sys/fs/cgroup/cpu/memory.limit_in_bytes", "4096\n"),
        ];
        assert_eq!(usable(&files), Some(256 * MIB));
    }
}
