//! The memory that this process may use: the machine's, or less in a container.

use std::fs;
use std::path::Path;

/// Returns the smaller of the main memory and the smallest limit of this process's control groups,
/// in bytes. `root` is `/`, except in tests.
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
/// limits hold for it too. Reads both cgroup v1 and v2.
fn limits(root: &Path) -> Vec<u64> {
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap_or_default();
    let groups = read("proc/self/cgroup");
    let mounts = read("proc/self/mountinfo");
    let mut limits = Vec::new();
    for mount in mounts.lines().filter_map(Mount::parse) {
        let Some(group) = groups.lines().find_map(|line| mount.group(line)) else {
            continue;
        };
        // A container may see only a part of the tree, whose top is the mounted group.
        let relative_path = Path::new(group)
            .strip_prefix(mount.root_group)
            .unwrap_or(Path::new(""));
        for group in relative_path.ancestors() {
            let directory = Path::new(mount.point.trim_start_matches('/')).join(group);
            let limit = fs::read_to_string(root.join(directory).join(mount.limit_file));
            // Without a limit, the file has `max` (version 2) or a number larger than any memory.
            if let Ok(text) = limit
                && let Ok(bytes) = text.trim().parse::<u64>()
            {
                limits.push(bytes);
            }
        }
    }
    limits
}

/// A mount of control groups that can limit memory.
struct Mount<'a> {
    /// How `/proc/self/cgroup` names the mount's hierarchy. Version 2 has only one, without a name.
    controller: &'static str,
    limit_file: &'static str,
    /// The control group at the root of the mount.
    root_group: &'a str,
    /// The mount point.
    point: &'a str,
}

impl<'a> Mount<'a> {
    /// Parses a line of `/proc/self/mountinfo` (proc_pid_mountinfo(5)).
    fn parse(line: &'a str) -> Option<Mount<'a>> {
        let (mount_fields, file_system_fields) = line.split_once(" - ")?;
        let mut mount_fields = mount_fields.split(' ').skip(3);
        let root_group = mount_fields.next()?;
        let point = mount_fields.next()?;
        let mut file_system_fields = file_system_fields.split(' ');
        let file_system_type = file_system_fields.next()?;
        let _mount_source = file_system_fields.next();
        let options = file_system_fields.next().unwrap_or_default();
        let has_memory_controller = options.split(',').any(|option| option == "memory");
        let (controller, limit_file) = match file_system_type {
            "cgroup2" => ("", "memory.max"),
            "cgroup" if has_memory_controller => ("memory", "memory.limit_in_bytes"),
            _ => return None,
        };
        Some(Mount {
            controller,
            limit_file,
            root_group,
            point,
        })
    }

    /// Returns this process's group in this mount, if the line of `/proc/self/cgroup` (cgroups(7))
    /// names it.
    fn group(&self, line: &'a str) -> Option<&'a str> {
        let (_, line) = line.split_once(':')?;
        let (controllers, group) = line.split_once(':')?;
        let is_memory = controllers.split(',').any(|name| name == self.controller);
        if is_memory { Some(group) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The usable memory on a machine with 8 GiB and these files.
    fn usable(files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().expect("a directory");
        let meminfo = [(
            "proc/meminfo",
            "MemTotal:        8388608 kB\nMemFree: 1 kB\n",
        )];
        for (name, text) in meminfo.iter().chain(files) {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().expect("it has one")).expect("it is made");
            fs::write(path, text).expect("it is written");
        }
        usable_bytes(root.path())
    }

    const V2_MOUNT: &str = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n";

    #[test]
    fn without_limits_all_memory_is_usable() {
        assert_eq!(usable(&[]), Some(8192 * MIB));
        let unlimited = [
            ("proc/self/cgroup", "0::/user.slice\n"),
            ("proc/self/mountinfo", V2_MOUNT),
            ("sys/fs/cgroup/user.slice/memory.max", "max\n"),
        ];
        assert_eq!(usable(&unlimited), Some(8192 * MIB));
    }

    #[test]
    fn the_smallest_limit_of_all_ancestors_applies() {
        let files = [
            ("proc/self/cgroup", "0::/box/inner/own\n"),
            ("proc/self/mountinfo", V2_MOUNT),
            ("sys/fs/cgroup/box/memory.max", "1073741824\n"),
            ("sys/fs/cgroup/box/inner/memory.max", "536870912\n"),
            ("sys/fs/cgroup/box/inner/own/memory.max", "max\n"),
            ("sys/fs/cgroup/other/memory.max", "4096\n"),
        ];
        assert_eq!(usable(&files), Some(512 * MIB));
    }

    #[test]
    fn v1_limits_apply_in_a_container_that_sees_only_its_own_group() {
        let v1_mounts = "36 32 0:33 /docker/ab12 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n\
                   37 32 0:34 /docker/ab12 /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu\n";
        let files = [
            (
                "proc/self/cgroup",
                "5:cpu:/docker/ab12\n4:memory:/docker/ab12\n0::/\n",
            ),
            ("proc/self/mountinfo", v1_mounts),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456\n"),
            ("sys/fs/cgroup/cpu/memory.limit_in_bytes", "4096\n"),
        ];
        assert_eq!(usable(&files), Some(256 * MIB));
    }
}
