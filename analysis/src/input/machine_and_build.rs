//! The machine and the build of a measurement. Trials of one configuration must have the same.

pub(crate) use telegraft_formats::results::{BUILD, HOST, MACHINE, OfEnvironment};
use telegraft_formats::results::{Environment, Problem, Testbed};

/// Begins the list of runs that a resumed suite has measured on other machines.
pub(crate) const UNLIKE: &str = "measured these runs, so do not compare them with the others";

/// Whether two directories have equal machines and the same build. A directory without an
/// environment differs from all others.
pub(crate) fn same(one: Option<&Environment>, other: Option<&Environment>) -> bool {
    let (Some(one), Some(other)) = (one, other) else {
        return false;
    };
    let mut of_both = MACHINE.iter().chain(&BUILD);
    of_both.all(|(_, value)| value(one) == value(other))
}

/// Whether two directories have equal hosts with equal round trips, or both have none.
pub(crate) fn same_hosts(one: Option<&Testbed>, other: Option<&Testbed>) -> bool {
    one.zip(other).map_or(one == other, |(one, other)| {
        one.differences(other).is_empty()
    })
}

/// Names the runs that `what` has measured. `later` has, for each file `<stem>-<n>.json`, whether it is like the first, and its runs.
pub(crate) fn unlike(stem: &str, what: &str, later: Vec<(bool, Vec<String>)>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (at, (is_same, runs)) in later.iter().enumerate() {
        // The next file names the runs that were still missing at the next resume.
        let next = later.get(at + 1).map_or(&[][..], |(_, runs)| runs);
        let runs = Vec::from_iter(runs.iter().filter(|it| !next.contains(it)).cloned()).join(", ");
        if !is_same && !runs.is_empty() {
            let reason = format!("{what} {UNLIKE}: {runs}");
            problems.push(Problem::of_file(format!("{stem}-{}.json", at + 2), reason));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::{SCHEMA_VERSION, SyncTimes};

    use super::*;

    fn environment() -> Environment {
        Environment {
            schema_version: SCHEMA_VERSION,
            started_at: "2026-03-01T12:30:05Z".to_owned(),
            host: "bench-1".to_owned(),
            boot_id: None,
            cpu: "Example CPU @ 2.00GHz".to_owned(),
            cpus: 2,
            memory_bytes: 8 << 30,
            kernel: "Linux 6.12.1".to_owned(),
            file_system: "ext4".to_owned(),
            fdatasync_overwrite: None,
            fdatasync: SyncTimes {
                samples: 200,
                p50_us: 131.4,
                p90_us: 212.0,
                p99_us: 304.9,
                max_us: 1_204.0,
            },
            version: "0.1.0".to_owned(),
            git_revision: None,
            rustc: "rustc 1.93.0".to_owned(),
            profile: "release".to_owned(),
        }
    }

    #[test]
    fn every_part_of_machine_and_build_counts() {
        let here = environment();
        let later = Environment {
            started_at: "2026-03-02T12:30:05Z".to_owned(),
            host: "3f1c5ab7d0e2".to_owned(),
            ..here.clone()
        };
        assert!(same(Some(&here), Some(&later)));
        let changes: [fn(&mut Environment); 9] = [
            |e| e.cpu.push('2'),
            |e| e.cpus += 1,
            |e| e.memory_bytes *= 2,
            |e| e.kernel.push('2'),
            |e| e.file_system.push('2'),
            |e| e.version.push('2'),
            |e| e.git_revision = Some("0123456789ab".to_owned()),
            |e| e.rustc.push('2'),
            |e| e.profile.push('2'),
        ];
        for (at, change) in changes.iter().enumerate() {
            let mut other = here.clone();
            change(&mut other);
            assert!(!same(Some(&here), Some(&other)), "{at}");
        }
    }

    #[test]
    fn an_unknown_environment_differs_from_all() {
        assert!(!same(None, None));
        assert!(!same(Some(&environment()), None));
    }
}
