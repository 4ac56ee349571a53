//! Compares the machines and builds of result directories. Trials are pooled only if both match.

pub(crate) use telegraft_formats::results::{BUILD, HOST, MACHINE, OfEnvironment};
use telegraft_formats::results::{Environment, Problem, Testbed};

/// Whether two directories have equal machines and the same build. A directory without an
/// environment differs from all others.
pub(crate) fn same(one: Option<&Environment>, other: Option<&Environment>) -> bool {
    let (Some(one), Some(other)) = (one, other) else {
        return false;
    };
    let mut properties = MACHINE.iter().chain(&BUILD);
    properties.all(|(_, value)| value(one) == value(other))
}

/// Whether two directories have equal hosts with equal round trips, or both have none.
pub(crate) fn same_hosts(one: Option<&Testbed>, other: Option<&Testbed>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => one.differences(other).is_empty(),
        _ => one.is_none() && other.is_none(),
    }
}

/// One `bench --resume` of a suite.
pub(in crate::input) struct Resume {
    /// Whether the resume had the same machines and build as the first start.
    pub(in crate::input) has_same_setup: bool,
    /// The runs that were still missing when the resume began.
    pub(in crate::input) pending_runs: Vec<String>,
}

/// Lists the runs that were measured on a changed setup, which `setup` describes. The `resumes`
/// come from the files `<stem>-2.json`, `<stem>-3.json` and so on.
pub(in crate::input) fn setup_changes(
    stem: &str,
    setup: &str,
    resumes: Vec<Resume>,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (index, resume) in resumes.iter().enumerate() {
        let mut measured = resume.pending_runs.clone();
        if let Some(next) = resumes.get(index + 1) {
            measured.retain(|run| !next.pending_runs.contains(run));
        }
        let runs = measured.join(", ");
        if !resume.has_same_setup && !runs.is_empty() {
            let reason = format!(
                "{setup} measured these runs, so do not compare them with the others: {runs}"
            );
            problems.push(Problem::of_file(
                format!("{stem}-{}.json", index + 2),
                reason,
            ));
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
            fdatasync_stalls: None,
            architecture: None,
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
    fn a_change_in_any_machine_or_build_property_is_detected() {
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
