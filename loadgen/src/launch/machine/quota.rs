//! CPU quotas of cgroup v1 and v2.

use std::fs;
use std::path::Path;
use std::time::Duration;

/// The limit of one cgroup, and its counters at one moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Quota {
    /// The limit, in CPUs.
    cpus: f64,
    /// The cgroup's CPU time in seconds; 0 without CPU accounting.
    used_s: f64,
    /// The number of scheduler periods in which the cgroup has run.
    periods: f64,
    /// The number of periods in which the cgroup was throttled.
    throttled: f64,
}

impl Quota {
    /// Reads the limits of a process's cgroups and of those above them. `cgroups` is its
    /// `/proc/PID/cgroup`, and the hierarchies are mounted at `root`. In a container, some of the
    /// named groups are not there.
    pub(super) fn all(root: &Path, cgroups: &str) -> Vec<Quota> {
        let mut quotas = Vec::new();
        for line in cgroups.lines() {
            let [_, controllers, path] = line.splitn(3, ':').collect::<Vec<_>>()[..] else {
                continue;
            };
            let groups = Path::new(path.trim_start_matches('/')).ancestors();
            if controllers.is_empty() {
                quotas.extend(groups.filter_map(|group| Quota::read_v2(&root.join(group))));
            } else if controllers.split(',').any(|name| name == "cpu") {
                quotas.extend(groups.filter_map(|group| Quota::read_v1(root, group)));
            }
        }
        quotas
    }

    fn read_v1(root: &Path, group: &Path) -> Option<Quota> {
        let directory = root.join("cpu").join(group);
        let number = |path: &Path| fs::read_to_string(path).ok()?.trim().parse::<f64>().ok();
        // −1 means no limit.
        let quota_us = number(&directory.join("cpu.cfs_quota_us")).filter(|us| *us > 0.0)?;
        let period_us = number(&directory.join("cpu.cfs_period_us"))?;
        let used_ns = number(&root.join("cpuacct").join(group).join("cpuacct.usage"));
        Some(Quota {
            used_s: used_ns.unwrap_or(0.0) / 1e9,
            ..Quota::with_stat(&directory, quota_us / period_us)?
        })
    }

    fn read_v2(directory: &Path) -> Option<Quota> {
        let max = fs::read_to_string(directory.join("cpu.max")).ok()?;
        // Without a limit, the first word is `max`.
        let (quota_us, period_us) = max.trim().split_once(' ')?;
        let cpus = quota_us.parse::<f64>().ok()? / period_us.parse::<f64>().ok()?;
        Quota::with_stat(directory, cpus)
    }

    /// Reads the counters in a group's `cpu.stat`.
    fn with_stat(directory: &Path, cpus: f64) -> Option<Quota> {
        let stat = fs::read_to_string(directory.join("cpu.stat")).ok()?;
        let counter = |name: &str| {
            let mut lines = stat.lines().filter_map(|line| line.split_once(' '));
            let value = lines.find(|(key, _)| *key == name);
            value
                .and_then(|(_, value)| value.parse().ok())
                .unwrap_or(0.0)
        };
        Some(Quota {
            cpus,
            used_s: counter("usage_usec") / 1e6,
            periods: counter("nr_periods"),
            throttled: counter("nr_throttled"),
        })
    }

    /// The share of the quota that was used in the time since `earlier`, from 0 to 1. A throttled
    /// period was used up.
    pub(super) fn used_since(&self, earlier: &Quota, time: Duration) -> f64 {
        let used = (self.used_s - earlier.used_s) / (self.cpus * time.as_secs_f64());
        let throttled =
            (self.throttled - earlier.throttled) / (self.periods - earlier.periods).max(1.0);
        used.max(throttled).clamp(0.0, 1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads the quotas from a hierarchy with these files.
    fn quotas(cgroups: &str, files: &[(&str, &str)]) -> Vec<Quota> {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        Quota::all(root.path(), cgroups)
    }

    #[test]
    fn version_2_inherits_the_limit_of_a_parent_cgroup() {
        let read = |stat| {
            let own = [("a/b/cpu.max", "max 100000\n"), ("a/b/cpu.stat", stat)];
            let above = [("a/cpu.max", "50000 100000\n"), ("a/cpu.stat", stat)];
            quotas("0::/a/b\n", &[own, above].concat())
        };
        let before = read("usage_usec 1000000\nnr_periods 10\nnr_throttled 0\n");
        let after = read("usage_usec 5000000\nnr_periods 110\nnr_throttled 30\n");
        assert_eq!(after.len(), 1);
        assert_eq!(
            after[0].used_since(&before[0], Duration::from_secs(10)),
            0.8
        );
    }

    #[test]
    fn version_1_without_accounting_counts_the_throttled_periods() {
        let read = |quota, stat| {
            let files = [
                ("cpu/cpu.cfs_quota_us", quota),
                ("cpu/cpu.cfs_period_us", "100000\n"),
                ("cpu/cpu.stat", stat),
            ];
            // A container sees its own group at the top.
            quotas("2:cpuset:/x\n1:cpu,cpuacct:/docker/1f\n0::/\n", &files)
        };
        let before = read("50000\n", "nr_periods 0\nnr_throttled 0\n");
        let after = read("50000\n", "nr_periods 400\nnr_throttled 300\n");
        assert_eq!(
            after[0].used_since(&before[0], Duration::from_secs(40)),
            0.75
        );
        assert_eq!(read("-1\n", ""), []);
    }
}
