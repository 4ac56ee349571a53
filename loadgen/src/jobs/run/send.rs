//! One generator's part of a load.

use telegraft_cluster::usage::cpu_seconds;
use telegraft_formats::workload::trace::RecordingPart;
use telegraft_generator::engine::backlog::Backlog;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::collect::merge_threads;
use telegraft_generator::engine::message_sizes::MessageSizes;
use telegraft_generator::engine::recorder::{Second, Window};
use telegraft_generator::engine::{Load, LoadPlan, SECONDS_CAPACITY, Stop};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::measured::GeneratorStats;
use super::{Connected, GeneratorTotals, Run, RunError, sum_of_kinds};
use crate::launch::machine::{CpuReading, MachineUse, listen_overflows};

/// The results of this process's clients, except for the per-second measurements.
pub(super) struct Sent {
    /// The clients, ordered by number.
    pub(super) clients: Vec<Client>,
    pub(super) backlog: Backlog,
    pub(super) totals: GeneratorTotals,
    pub(super) recording: Vec<RecordingPart>,
}

impl Run {
    /// Lets this process's clients send from `start` on. `measurements` gets each second once, as
    /// the sum of all threads. A failure stops the run.
    pub(super) async fn send(
        &self,
        clients: Connected,
        start: Instant,
        recording: Vec<RecordingPart>,
        measurements: mpsc::Sender<Second>,
    ) -> Result<Sent, RunError> {
        let window = self.window(start);
        let overflows_before = listen_overflows();
        let threads = clients.threads.count();
        let clients_allowed = clients.max_clients();
        let (thread_seconds, to_merge) = mpsc::channel(SECONDS_CAPACITY);
        let sending = async {
            let load = Load {
                work: self.load_plan(&clients),
                threads: clients.threads,
                start,
                window,
                drain: self.options.drain,
                stop: self.stop.clone(),
                seconds: thread_seconds,
                recording,
            };
            Ok::<_, RunError>(load.run().await?)
        };
        let (sent, mut total) = tokio::join!(
            async { sending.await.inspect_err(|_| self.stop.stop()) },
            merge_threads(threads, to_merge, measurements)
        );
        let mut sent = sent?;
        let backlog = sent.backlog.expect("the load ran");
        backlog.settle(&mut total, window.until(&self.stop));
        sent.clients.sort_unstable_by_key(Client::number);
        let mut message_sizes = MessageSizes::default();
        for client in &mut sent.clients {
            message_sizes.add(client.take_measured_sizes());
        }
        let overflows = listen_overflows().zip(overflows_before);
        let unknown_leader = sent.clients.first().and_then(Client::outsider);
        let totals = GeneratorTotals {
            writes: sent.writes,
            timing: sent.timing,
            message_sizes,
            clients: sent.clients.len(),
            clients_allowed,
            listen_overflows: overflows.map(|(now, before)| now.saturating_sub(before)),
            unknown_leader: unknown_leader.map(str::to_owned),
            generators: vec![GeneratorStats {
                name: self.options.generators.first_host.clone(),
                counts: sum_of_kinds(&total),
                ..GeneratorStats::default()
            }],
            ..GeneratorTotals::default()
        };
        Ok(Sent {
            clients: sent.clients,
            backlog,
            totals,
            recording: sent.recording,
        })
    }

    /// Returns the operations of this machine's clients.
    fn load_plan(&self, clients: &Connected) -> LoadPlan {
        let seed = self.planned.seed;
        let settings = self.settings();
        let numbers = clients.threads.clients().iter().copied();
        if let Some(plans) = self.scenario.client_plans(seed, numbers) {
            let local_plans = plans
                .into_iter()
                .map(|plan| plan.of_machine(self.local_share()));
            return LoadPlan::Closed(local_plans.collect());
        }
        let mut timeline = self
            .scenario
            .timeline(seed, settings.warmup, settings.duration)
            .expect("the loop is not closed");
        if let Some(count) = clients.operation_limit {
            timeline = timeline.at_most(count, settings.warmup.as_nanos() as u64);
        }
        LoadPlan::Open {
            timeline: timeline.of_machine(self.local_share()),
            targets: self.target_count(),
            growth: clients.growth.clone(),
        }
    }
}

pub(super) struct CpuUse {
    /// This process's CPU time, in seconds.
    pub(super) cpu_s: f64,
    pub(super) machine: Option<MachineUse>,
}

/// Measures the CPU use of this process and of the machine within the window.
pub(super) async fn cpu_use_in(window: Window, stop: &Stop) -> CpuUse {
    // This fails only without /proc.
    let process_cpu_s = || cpu_seconds(std::process::id()).unwrap_or(0.0);
    let wait_until = |moment| stop.unless_stopped(sleep_until(moment));
    wait_until(window.from).await;
    let cpu_s_before = process_cpu_s();
    let machine_before = CpuReading::now();
    wait_until(window.to).await;
    let machine = CpuReading::now().zip(machine_before);
    CpuUse {
        cpu_s: (process_cpu_s() - cpu_s_before).max(0.0),
        machine: machine.and_then(|(now, before)| now.since(&before)),
    }
}
