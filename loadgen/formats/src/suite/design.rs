//! The configurations of a suite: every system with every replica count, workload and swept value,
//! and then those of the suite's parts.

use telegraft_types::{Consistency, Durability, Mailbox};

use super::fields::word_value;
use super::sweep::Combination;
use super::{
    Conditions, Overrides, RunSettings, Suite, SuiteError, Sweep, conditions, overrides, places,
};
use crate::settings::Setting;
use crate::systems::{Promise, System};
use crate::workload::bounds::MAX_RUNS;
use crate::workload::{ListenOn, Targets, Tls, Transport, Workload};

/// Extra configurations of a suite, with settings of their own: an `[[also]]` table.
///
/// A trial runs the configurations of the suite together with those of each part. Changes on the
/// machine during the suite therefore affect all of them alike.
#[derive(Clone, Debug, PartialEq)]
pub struct Part {
    /// The part's name. It ends the names of the part's configurations, as in
    /// `telegraft-3-write-heavy-fifo`. It is empty for the suite's own runs.
    pub name: String,
    /// The systems.
    pub systems: Vec<System>,
    /// The replica counts, for systems that have replicas.
    pub replicas: Vec<usize>,
    /// The workloads, in order, without the changes below.
    /// [`workloads_as_run`](Part::workloads_as_run) applies these.
    pub workloads: Vec<Workload>,
    /// The number of trials.
    pub trials: u32,
    /// Whether the replicas fsync writes.
    pub durability: Durability,
    /// The mailbox of the replicas.
    pub mailbox: Mailbox,
    /// The network and the disks.
    pub conditions: Conditions,
    /// The consistency that reads ask for. `None` keeps that of each workload.
    pub consistency: Option<Consistency>,
    /// The replicas that clients send to. `None` keeps those of each workload.
    pub targets: Option<Targets>,
    /// Clients of closed loops, and connections of other workloads. `None` keeps those of each
    /// workload.
    pub clients: Option<usize>,
    /// Arrivals per second: makes every workload an open loop, as [`Overrides::rate`] does. `None`
    /// keeps the arrival of each workload.
    pub rate: Option<f64>,
    /// Lists of values that replace the settings above, including the lists that the part inherits
    /// from the suite.
    pub sweep: Sweep,
}

impl Part {
    /// Returns its workloads with the part's changes.
    ///
    /// # Errors
    /// The part has a rate, and one of the workloads cannot have one: it replays a recording, or
    /// only polls. [`open`](super::open) refuses such parts.
    pub fn workloads_as_run(&self) -> Result<Vec<Workload>, SuiteError> {
        let overrides = Overrides {
            consistency: self.consistency,
            targets: self.targets,
            clients: self.clients,
            rate: self.rate,
            ..Overrides::default()
        };
        let mut workloads = self.workloads.clone();
        overrides::apply_to_workloads(&mut workloads, &overrides)?;
        Ok(workloads)
    }
}

/// Returns the name of a configuration.
pub fn configuration_name(
    system: System,
    replicas: usize,
    workload: &str,
    part: Option<&str>,
) -> String {
    let replica_suffix = if system.promises().has(Promise::Stores) {
        format!("-{replicas}")
    } else {
        String::new()
    };
    let part_suffix = match part {
        Some(part) => format!("-{part}"),
        None => String::new(),
    };
    format!("{system}{replica_suffix}-{workload}{part_suffix}")
}

impl Suite {
    fn check_run_count(&self, runs: u64) -> Result<(), SuiteError> {
        if runs > MAX_RUNS {
            return Err(SuiteError::Override(format!(
                "suite {} has {runs} runs, and a result directory is meant for {MAX_RUNS} at most: run \
                 parts of it one after the other, and merge them with telegraft report",
                self.name
            )));
        }
        Ok(())
    }

    /// Returns the settings of each configuration: first those of the suite, then those of each
    /// part.
    ///
    /// # Errors
    /// There are too many runs, or some settings do not fit together.
    pub fn resolve(&self) -> Result<Vec<RunSettings>, SuiteError> {
        let main_part = Part {
            name: String::new(),
            systems: self.systems.clone(),
            replicas: self.replicas.clone(),
            workloads: self.workloads.clone(),
            trials: self.trials,
            durability: self.durability,
            mailbox: self.mailbox,
            conditions: self.conditions,
            consistency: None,
            targets: None,
            clients: None,
            rate: None,
            sweep: self.sweep.clone(),
        };
        let mut configurations = main_part.configurations(self)?;
        for part in &self.also {
            configurations.extend(part.configurations(self)?);
        }
        if let Some(short) = self.short {
            short.apply(&mut configurations);
        }
        let runs: u64 = configurations
            .iter()
            .map(|configuration| u64::from(configuration.trials))
            .sum();
        self.check_run_count(runs)?;
        Ok(configurations)
    }

    /// Returns the workloads of the suite, and then those of its parts.
    pub(super) fn all_workloads(&self) -> impl Iterator<Item = &Workload> {
        let in_parts = self.also.iter().flat_map(|part| &part.workloads);
        self.workloads.iter().chain(in_parts)
    }

    /// Returns the workloads of the suite and of its parts, to change them.
    pub fn all_workloads_mut(&mut self) -> impl Iterator<Item = &mut Workload> {
        let in_parts = self.also.iter_mut().flat_map(|part| &mut part.workloads);
        self.workloads.iter_mut().chain(in_parts)
    }

    /// Turns TLS on wherever the suite does not mention it.
    pub fn use_tls_by_default(&mut self) {
        let part_sweeps = self.also.iter_mut().map(|part| &mut part.sweep);
        for sweep in part_sweeps
            .chain([&mut self.sweep])
            .filter(|sweep| sweep.tls().is_none())
        {
            sweep.extend(Setting::Tls, &[word_value(Setting::Tls, Tls::On)]);
        }
    }

    /// Describes what the suite and its parts sweep: `clients over 1, 8, 64`.
    pub fn sweeps(&self) -> Vec<String> {
        let part_sweeps = self.also.iter().flat_map(|part| part.sweep.descriptions());
        let mut sweeps: Vec<String> = self.sweep.descriptions().collect();
        for sweep in part_sweeps {
            if !sweeps.contains(&sweep) {
                sweeps.push(sweep);
            }
        }
        sweeps
    }
}

impl Part {
    /// Returns all combinations of its systems, replica counts, workloads and swept values.
    pub(super) fn configurations(&self, suite: &Suite) -> Result<Vec<RunSettings>, SuiteError> {
        let workloads = self.workloads_as_run()?;
        let mut sweep = self.sweep.clone();
        sweep.fix_connections(self.clients);
        if sweep.size() > 1 {
            // Check the number of runs first, because expanding long lists could exhaust the
            // memory.
            let runs_per_combination = (workloads.len() * self.replicas.len()) as u64;
            suite.check_run_count(sweep.size().saturating_mul(runs_per_combination))?;
        }
        let mut configurations = Vec::new();
        for workload in &workloads {
            for &system in &self.systems {
                let promises = system.promises();
                if promises.missing_for(workload).is_some() {
                    continue;
                }
                if let Some(why) = sweep.refusal(system) {
                    return Err(SuiteError::Override(why));
                }
                // A system without replicas runs once.
                let replica_counts = if promises.has(Promise::Stores) {
                    &self.replicas[..]
                } else {
                    &[0]
                };
                let combinations = sweep.combinations(system);
                for &replicas in replica_counts {
                    for combination in &combinations {
                        let configuration =
                            self.configuration(suite, workload, system, replicas, combination)?;
                        places::check_configuration(&configuration)?;
                        configurations.push(configuration);
                    }
                }
            }
        }
        Ok(configurations)
    }

    fn configuration(
        &self,
        suite: &Suite,
        workload: &Workload,
        system: System,
        replicas: usize,
        Combination { overrides, suffix }: &Combination,
    ) -> Result<RunSettings, SuiteError> {
        let conditions = overrides.conditions.applied_to(self.conditions);
        let can_simulate = system.promises().has(Promise::Conditions);
        if replicas > 0 && !can_simulate && !conditions.cluster.sync_time.is_zero() {
            return Err(SuiteError::Override(format!(
                "{system} cannot simulate a slow disk: leave out {system} or --sync-time"
            )));
        }
        if let Some(max) = system.max_replicas()
            && replicas > max
        {
            return Err(SuiteError::Override(format!(
                "{system} allows {max} replicas at most: leave out {system} or the size of {replicas} replicas"
            )));
        }
        let extra_settings = overrides.sweep.extra_settings();
        if let Some(why) = extra_settings.timing_refusal(system, replicas) {
            return Err(SuiteError::Override(why));
        }
        if replicas > 0 {
            conditions::check(&conditions, &extra_settings, &self.systems)?;
        }
        let mut workload = workload.clone();
        overrides::apply_to_workloads(std::slice::from_mut(&mut workload), overrides)?;
        let durability = overrides.durability.unwrap_or(self.durability);
        let mailbox = overrides.mailbox.unwrap_or(self.mailbox);
        if let Some(file) = system.file()
            && let Some(why) = file.refusal(durability, mailbox, &workload)
        {
            return Err(SuiteError::Override(why));
        }
        if !system.promises().has(Promise::Socket) {
            // This system's driver has only one transport.
            workload.transport = Transport::default();
        }
        let tls = overrides.sweep.tls().unwrap_or_default();
        extra_settings.apply_to(&mut workload, tls)?;
        let listens_at_followers = workload
            .listening
            .is_some_and(|listening| listening.on == ListenOn::Followers);
        if replicas == 1 && listens_at_followers {
            return Err(SuiteError::Override(format!(
                "the users of workload {} subscribe at followers, but a cluster of 1 replica has none",
                workload.name
            )));
        }
        if let Some(why) = workload.why_too_short_for_delivery(suite.duration) {
            return Err(SuiteError::Override(why));
        }
        let part_name = Some(self.name.as_str()).filter(|name| !name.is_empty());
        Ok(RunSettings {
            name: configuration_name(system, replicas, &workload.name, part_name) + suffix,
            system,
            replicas,
            workload,
            trials: self.trials,
            warmup: suite.warmup,
            duration: suite.duration,
            durability,
            mailbox,
            conditions,
            tls,
            extra_settings,
        })
    }
}
