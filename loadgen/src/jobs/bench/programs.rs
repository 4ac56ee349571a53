//! The other systems in a suite: which of them this machine has.

use telegraft_cluster::say;
use telegraft_formats::systems::System;
use telegraft_generator::driver::{Installed, Programs};

use super::fresh::Planned;
use crate::jobs::{JobError, Machines};

/// The other systems of a suite.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) installed: Vec<Installed>,
    /// Those that this machine lacks. Their runs are left out.
    pub(super) missing: Vec<System>,
}

/// Finds the programs of other systems that the runs need, and tells the user which are missing.
///
/// # Errors
/// When a program that the user named cannot be used, or no run is left.
pub(super) fn find_programs(
    runs: &[Planned],
    programs: &Programs,
    machines: &Machines,
) -> Result<Found, JobError> {
    let mut found = Found::default();
    for system in System::ALL {
        let own = runs.iter().filter(|run| run.system == system);
        let durabilities: Vec<_> = own.map(|run| run.durability).collect();
        if durabilities.is_empty() {
            continue;
        }
        match machines.find(system, programs, &durabilities) {
            None => {}
            Some(Ok(installed)) => {
                if let Some(warning) = &installed.warning {
                    say!(
                        "warning: {system} has version {}: {warning}",
                        installed.version
                    );
                }
                found.installed.push(installed);
            }
            Some(Err(why)) => {
                found.missing.push(system);
                let is_left = |run: &Planned| !found.missing.contains(&run.system);
                if programs.named(system).is_some() || !runs.iter().any(is_left) {
                    return Err(JobError::NotInstalled(why));
                }
                say!("{system} is left out: {why}");
            }
        }
    }
    Ok(found)
}
