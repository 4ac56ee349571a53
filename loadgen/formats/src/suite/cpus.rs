//! Checks that the processor shares of `--cpus` can work with a suite's runs and this machine.

use std::num::NonZero;
use std::thread::available_parallelism;

use super::{Suite, SuiteError};
use crate::settings::{Added, Setting};
use crate::workload::counted;

/// The processor time that a replica must get within the shortest election timeout, in seconds. The limiter sees a replica's
/// time only at the kernel's ticks, so it stops the replica for the length of some ticks divided by the share.
const LEAST_PER_TIMEOUT_S: f64 = 0.03;

impl Suite {
    /// Checks the processor shares of all runs. If a share cannot work and comes only from parts of a built-in suite,
    /// removes the parts that have shares, and returns a note.
    ///
    /// # Errors
    /// The user has asked for a share that cannot work.
    #[doc(hidden)]
    pub fn fit_cpus(
        &mut self,
        on_hosts: bool,
        is_built_in: bool,
    ) -> Result<Option<String>, SuiteError> {
        let configurations = self.resolve()?;
        let processors = available_parallelism().map_or(1, NonZero::get);
        let refused = configurations.iter().find_map(|each| {
            let added = &each.added;
            let cpus = added.cpus()?;
            let why = if on_hosts {
                "cannot be used with --hosts".to_owned()
            } else if !each.workload.faults.is_empty() {
                format!(
                    "cannot be used with the faults of the workload {}",
                    each.workload.name
                )
            } else {
                misfit(cpus, added, each.replicas.max(1), processors)?
            };
            Some(format!("cpus {cpus} {why}"))
        });
        let Some(why) = refused else {
            return Ok(None);
        };
        let note = is_built_in.then(|| self.leave_out_parts(|it| it == Setting::Cpus, &why));
        note.flatten().map(Some).ok_or(SuiteError::Override(why))
    }
}

/// Returns why `cpus` for each replica does not suit the elections or the machine's `processors`; none if it does.
fn misfit(cpus: f64, added: &Added, replicas: usize, processors: usize) -> Option<String> {
    let timeout = added.election_timeout().unwrap_or_default().shortest();
    let least_ms = (LEAST_PER_TIMEOUT_S / cpus * 1e3).round();
    // The generator needs about as much time as the leader, and rarely more than one processor.
    let (all, count) = (processors as f64, replicas as f64);
    let most = (all / (count + 1.0)).max((all - 1.0) / count);
    if added.elections() > 0 {
        Some("cannot be used with timed elections".to_owned())
    } else if (timeout.as_millis() as f64) < least_ms {
        Some(format!("needs an election timeout of {least_ms}ms or more"))
    } else {
        (cpus > most).then(|| {
            let replicas = counted(replicas, "replica");
            let most = (most * 100.0).floor() / 100.0;
            format!("is too high: the load generator leaves at most {most} for each of {replicas} on this machine")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_and_the_generator_must_fit_the_machine() {
        let why =
            |cpus, replicas, processors| misfit(cpus, &Added::default(), replicas, processors);
        assert_eq!(
            [why(0.1, 9, 1), why(0.05, 3, 1), why(2.0, 3, 7)],
            [None, None, None]
        );
        assert_eq!(
            why(0.125, 9, 1).unwrap(),
            "is too high: the load generator leaves at most 0.1 for each of 9 replicas on this machine"
        );
    }

    #[test]
    fn a_small_share_needs_a_long_election_timeout() {
        let mut added = Added::default();
        added.set(Setting::ElectionTimeout, "150ms-300ms".to_owned());
        assert_eq!(misfit(0.2, &added, 3, 2), None);
        assert!(misfit(0.1, &added, 3, 2).unwrap().contains("300ms or more"));
    }
}
