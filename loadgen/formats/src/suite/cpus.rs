//! Checks that the CPU limits of `--cpus` can work with a suite's runs and this machine.

use std::num::NonZero;
use std::thread::available_parallelism;

use super::{Suite, SuiteError};
use crate::settings::{Added, Setting};
use crate::workload::counted;

/// The CPU time that a replica must get within the shortest election timeout, in seconds. The
/// limiter sees a replica's CPU time only at the kernel's ticks, so a replica may run for a few
/// ticks before it is paused. The pause lasts about that CPU time divided by the limit, and must
/// not trigger an election.
const MIN_CPU_S_PER_TIMEOUT: f64 = 0.03;

impl Suite {
    /// Checks the CPU limits of all runs. If a limit cannot work and comes only from parts of a
    /// built-in suite, removes the parts that have limits, and returns a note.
    ///
    /// # Errors
    /// The user has asked for a limit that cannot work.
    pub fn fit_cpus(
        &mut self,
        on_hosts: bool,
        is_built_in: bool,
    ) -> Result<Option<String>, SuiteError> {
        let configurations = self.resolve()?;
        let machine_cpus = available_parallelism().map_or(1, NonZero::get);
        let first_refusal = configurations.iter().find_map(|configuration| {
            let settings = &configuration.extra_settings;
            let cpus = settings.cpus()?;
            let why = if on_hosts {
                "cannot be used with --hosts".to_owned()
            } else if !configuration.workload.faults.is_empty() {
                format!(
                    "cannot be used with the faults of the workload {}",
                    configuration.workload.name
                )
            } else {
                limit_refusal(cpus, settings, configuration.replicas.max(1), machine_cpus)?
            };
            Some(format!("cpus {cpus} {why}"))
        });
        let Some(why) = first_refusal else {
            return Ok(None);
        };
        if is_built_in
            && let Some(note) = self.leave_out_parts(|setting| setting == Setting::Cpus, &why)
        {
            return Ok(Some(note));
        }
        Err(SuiteError::Override(why))
    }
}

/// Returns why a limit of `cpus` per replica does not suit the elections or the machine; none if it
/// does.
fn limit_refusal(
    cpus: f64,
    settings: &Added,
    replicas: usize,
    machine_cpus: usize,
) -> Option<String> {
    let timeout = settings.election_timeout().unwrap_or_default().shortest();
    let min_timeout_ms = (MIN_CPU_S_PER_TIMEOUT / cpus * 1e3).round();
    // The generator needs about as much CPU time as the leader, and rarely more than one CPU.
    let total_cpus = machine_cpus as f64;
    let replica_count = replicas as f64;
    let max_limit = (total_cpus / (replica_count + 1.0)).max((total_cpus - 1.0) / replica_count);
    if settings.elections() > 0 {
        Some("cannot be used with timed elections".to_owned())
    } else if (timeout.as_millis() as f64) < min_timeout_ms {
        Some(format!(
            "needs an election timeout of {min_timeout_ms}ms or more"
        ))
    } else if cpus > max_limit {
        let replicas = counted(replicas, "replica");
        let max_limit = (max_limit * 100.0).floor() / 100.0;
        Some(format!(
            "is too high: the load generator leaves at most {max_limit} for each of {replicas} on this machine"
        ))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cpu_limits_and_the_generator_must_fit_the_machine() {
        let refusal = |cpus, replicas, machine_cpus| {
            limit_refusal(cpus, &Added::default(), replicas, machine_cpus)
        };
        assert_eq!(
            [refusal(0.1, 9, 1), refusal(0.05, 3, 1), refusal(2.0, 3, 7)],
            [None, None, None]
        );
        assert_eq!(
            refusal(0.125, 9, 1).unwrap(),
            "is too high: the load generator leaves at most 0.1 for each of 9 replicas on this machine"
        );
    }

    #[test]
    fn a_low_cpu_limit_needs_a_long_election_timeout() {
        let mut settings = Added::default();
        settings.set(Setting::ElectionTimeout, "150ms-300ms".to_owned());
        assert_eq!(limit_refusal(0.2, &settings, 3, 2), None);
        assert!(
            limit_refusal(0.1, &settings, 3, 2)
                .unwrap()
                .contains("300ms or more")
        );
    }
}
