//! Measures the utilisation and steal of the CPUs that a run may use, from `/proc` and cgroups.

mod quota;

use std::fs;
use std::path::Path;
use std::time::Instant;

use quota::Quota;

/// Shares of a machine's CPU time, from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct MachineUse {
    /// CPU utilisation by programs and the kernel, or the used share of a cgroup quota if that is
    /// higher.
    pub busy: f64,
    /// CPU steal: the time that the hypervisor gave to other virtual machines.
    pub stolen: f64,
}

/// The counters of the CPUs at one moment.
#[derive(Debug)]
pub(crate) struct CpuReading {
    at: Instant,
    ticks: Ticks,
    quotas: Vec<Quota>,
}

impl CpuReading {
    /// Reads the counters; none without `/proc`.
    pub(crate) fn now() -> Option<Self> {
        let read = |path| fs::read_to_string(path).ok();
        let status = read("/proc/self/status").unwrap_or_default();
        let cgroups = read("/proc/self/cgroup").unwrap_or_default();
        Some(CpuReading {
            at: Instant::now(),
            ticks: Ticks::parse(&read("/proc/stat")?, |cpu| is_allowed(&status, cpu))?,
            quotas: Quota::all(Path::new("/sys/fs/cgroup"), &cgroups),
        })
    }

    /// Returns the CPU use since `earlier`; none if no tick has passed.
    pub(crate) fn since(&self, earlier: &CpuReading) -> Option<MachineUse> {
        let cpu_use = self.ticks.since(earlier.ticks)?;
        let quotas = self.quotas.iter().zip(&earlier.quotas);
        let quota_utilisations =
            quotas.map(|(now, before)| now.used_since(before, self.at - earlier.at));
        Some(MachineUse {
            busy: quota_utilisations.fold(cpu_use.busy, f64::max),
            ..cpu_use
        })
    }
}

/// Returns how often a listen queue in this network namespace has overflowed.
pub(crate) fn listen_overflows() -> Option<u64> {
    let text = fs::read_to_string("/proc/net/netstat").ok()?;
    // A line of names is followed by one of values.
    let mut lines = text.lines().filter(|line| line.starts_with("TcpExt:"));
    let names = lines.next()?.split(' ');
    let values = lines.next()?.split(' ');
    let mut counters = names.zip(values);
    let (_, value) = counters.find(|(name, _)| *name == "ListenOverflows")?;
    value.parse().ok()
}

/// Whether a process with this `/proc/PID/status` may run on a CPU. It has a line like
/// `Cpus_allowed_list: 0-3,8`.
fn is_allowed(status: &str, cpu: u32) -> bool {
    let mut lines = status.lines();
    let Some(list) = lines.find_map(|line| line.strip_prefix("Cpus_allowed_list:")) else {
        return true;
    };
    list.trim().split(',').any(|range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        match (first.parse::<u32>(), last.parse::<u32>()) {
            (Ok(first_cpu), Ok(last_cpu)) => (first_cpu..=last_cpu).contains(&cpu),
            _ => false,
        }
    })
}

/// The time of some CPUs since the machine was started, in ticks of the kernel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Ticks {
    idle: u64,
    stolen: u64,
    total: u64,
}

impl Ticks {
    /// Sums the lines of the included CPUs in `/proc/stat`:
    /// `cpu0 user nice system idle iowait irq softirq steal guest …`.
    fn parse(stat: &str, is_included: impl Fn(u32) -> bool) -> Option<Self> {
        let mut sum: Option<Ticks> = None;
        for line in stat.lines() {
            let mut fields = line.split_ascii_whitespace();
            let cpu = fields
                .next()
                .and_then(|name| name.strip_prefix("cpu")?.parse().ok());
            if !cpu.is_some_and(&is_included) {
                continue;
            }
            // `user` and `nice` include the time of guests.
            let ticks: Vec<u64> = fields
                .take(8)
                .map_while(|field| field.parse().ok())
                .collect();
            let [_, _, _, idle, io_wait, _, _, stolen] = ticks[..] else {
                return None;
            };
            let sum = sum.get_or_insert_default();
            sum.idle += idle + io_wait;
            sum.stolen += stolen;
            sum.total += ticks.iter().sum::<u64>();
        }
        sum
    }

    /// Returns the CPU use since `earlier`; none if no tick has passed.
    fn since(self, earlier: Ticks) -> Option<MachineUse> {
        // The kernel may correct a counter downwards.
        let total = self.total.saturating_sub(earlier.total);
        let share =
            |now: u64, before: u64| (now.saturating_sub(before) as f64 / total as f64).min(1.0);
        let idle = share(self.idle, earlier.idle);
        let stolen = share(self.stolen, earlier.stolen);
        if total == 0 {
            return None;
        }
        Some(MachineUse {
            busy: (1.0 - idle - stolen).max(0.0),
            stolen,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utilisation_and_steal_cover_the_time_between_two_readings() {
        let parse = |stat| Ticks::parse(stat, |cpu| cpu != 1).unwrap();
        let before =
            parse("cpu  9 9 9 9 9 9 9 9\ncpu0 100 0 50 800 50 0 0 10 7 0\ncpu1 0 0 0 0 0 0 0 0\n");
        let after = parse(
            "cpu  9 9 9 9 9 9 9 9\ncpu0 140 5 60 820 60 2 3 20 9 0\ncpu1 0 0 0 100 0 0 0 0\n",
        );
        let cpu_use = after.since(before).unwrap();
        assert!((cpu_use.busy - 0.6).abs() < 1e-9, "{cpu_use:?}");
        assert!((cpu_use.stolen - 0.1).abs() < 1e-9, "{cpu_use:?}");
        assert_eq!(before.since(before), None);
    }

    #[test]
    fn text_without_a_complete_cpu_line_is_rejected() {
        for text in [
            "",
            "cpu",
            "cpu0 1 2 3",
            "cpu  1 2 3 4 5 6 7 8",
            "cpu0 a b c d e f g h",
        ] {
            assert_eq!(Ticks::parse(text, |_| true), None, "{text:?}");
        }
    }

    #[test]
    fn only_the_listed_cpus_are_allowed() {
        let status = "Name:\ttelegraft\nCpus_allowed_list:\t1-2,5\n";
        let allowed: Vec<u32> = (0..8).filter(|cpu| is_allowed(status, *cpu)).collect();
        assert_eq!(allowed, [1, 2, 5]);
        assert!(is_allowed("", 7));
    }
}
