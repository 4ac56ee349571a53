//! The agent on a host. It starts, signals and measures replicas for the user's command.
//!
//! ⚠ The agent never outlives the command: when its input ends or stays silent, it kills its
//! replicas and removes its directory.

use std::collections::BTreeMap;
use std::io::{self, BufReader};
use std::net::{IpAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};
use std::{env, thread};

use serde_json::Value;
use telegraft_cluster::tls::{CertFiles, ClientCerts, Right};
use telegraft_formats::results::{BuildInfo, Environment};
use telegraft_formats::systems::System;
use telegraft_generator::driver::find;
use telegraft_generator::stop::Stop;
use telegraft_testbed::{FindDialer, LocalOptions, free_addresses, with_ip};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::sleep_until;

use super::channel::{Channel, EndReason};
use super::host_replicas::HostReplicas;
use super::protocol::{HostDescription, Preparation, Request, Reservation, Reserved, json};
use super::survey::{measure_round_trips, resolve};
use super::workspace::Workspace;
use super::{HostIndex, Hosts, Routing, echo};
use crate::launch::machine::CpuReading;
use crate::launch::{Launcher as _, ResourceUsage};
use crate::threads::{blocking, lock};

/// The free space that a replica needs at its start, in bytes: two log segments, the ballast and a
/// margin.
const BYTES_PER_REPLICA: u64 = 128 << 20;

/// Runs a job on the generator's host. Its arguments are the hosts, the stop signal, the working
/// directory, and the task.
pub(crate) type Generate = fn(Arc<Hosts>, Stop, &Path, Value) -> Result<Value, String>;

/// Executes the first generator's order on an additional generator's host. Its arguments are the
/// hosts, the working directory, and the order.
pub(crate) type ExecuteOrder =
    Box<dyn Fn(&Hosts, &Path, Value) -> Result<Value, String> + Send + Sync>;

struct Agent {
    binary: PathBuf,
    build: BuildInfo,
    generate: Generate,
    execute_order: ExecuteOrder,
    workspace: Workspace,
    channel: Arc<Channel>,
    runtime: Handle,
    /// The zero point of the agent's clock.
    started: Instant,
    stop: Stop,
    /// Ends the current measurement of CPU time early.
    measurement_end: Mutex<Stop>,
    config: OnceLock<AgentConfig>,
    echo_servers: Mutex<JoinSet<()>>,
    /// The binaries of other systems, such as etcd.
    programs: Mutex<BTreeMap<System, PathBuf>>,
    /// This host's part of the current cluster. The outer option is none once the agent has cleaned
    /// up, and the inner one between two runs.
    host_replicas: Mutex<Option<Option<HostReplicas>>>,
    /// Finds the replica that dialed a proxy. It has its own lock, because a proxy must not wait
    /// for `host_replicas` while a replica stops.
    find_dialer: Mutex<Option<FindDialer>>,
}

/// The agent's configuration, as it came from the user's command.
struct AgentConfig {
    hosts: Arc<Hosts>,
    own_index: HostIndex,
    /// The address at which this host's replicas listen.
    address: Option<IpAddr>,
    /// The address at which other hosts reach the replicas, if this host is behind NAT.
    public_address: Option<IpAddr>,
    base_port: Option<u16>,
    certs: Option<PathBuf>,
}

struct CpuSample {
    replicas_cpu_s: f64,
    machine: Option<CpuReading>,
    taken_at: Instant,
}

/// Serves the user's command on standard input and output, until the command is gone or `interrupt`
/// completes. The agent's files are below `directory`.
pub(crate) async fn serve(
    directory: &Path,
    binary: PathBuf,
    build: BuildInfo,
    generate: Generate,
    execute_order: ExecuteOrder,
    interrupt: impl Future<Output = ()>,
) -> io::Result<()> {
    let (channel, queued) = Channel::new();
    let agent = Arc::new(Agent {
        binary,
        build,
        generate,
        execute_order,
        workspace: Workspace::create(directory)?,
        channel,
        runtime: Handle::current(),
        started: Instant::now(),
        stop: Stop::default(),
        measurement_end: Mutex::default(),
        config: OnceLock::new(),
        echo_servers: Mutex::default(),
        programs: Mutex::default(),
        host_replicas: Mutex::new(Some(None)),
        find_dialer: Mutex::default(),
    });
    let (serving, ended) = oneshot::channel::<()>();
    let handler = Arc::clone(&agent);
    let channel = Arc::clone(&agent.channel);
    thread::spawn(move || {
        let input = BufReader::new(io::stdin());
        channel.serve(queued, input, io::stdout(), move |request| {
            handler.handle_request(request)
        });
        drop(serving);
    });
    tokio::select! {
        _ = ended => {}
        () = interrupt => {
            let reason = EndReason::Broken("the agent is shutting down".to_owned());
            agent.channel.end(reason);
        }
    }
    blocking(move || {
        agent.clean_up();
        agent.workspace.reap_sweeper();
    })
    .await;
    Ok(())
}

fn error_text(error: impl ToString) -> String {
    error.to_string()
}

impl Agent {
    fn handle_request(&self, request: Request) -> Result<Value, String> {
        let _runtime_guard = self.runtime.enter();
        match request {
            Request::Prepare(preparation) => self.prepare(*preparation).map(json),
            Request::Echo(replicas) => self.restart_echo_servers(replicas),
            Request::MeasureRoundTrips(addresses) => Ok(json(measure_round_trips(&addresses))),
            Request::Find(system, programs, durabilities) => {
                let found = find(system, &programs, &durabilities)
                    .ok_or("the system has no program")?
                    .map_err(error_text)?;
                lock(&self.programs).insert(system, found.binary.clone());
                Ok(json(found))
            }
            Request::Install(name, batch) => {
                // Under this lock, no file is written after the clean-up.
                let slot = lock(&self.host_replicas);
                if slot.is_none() {
                    return Err("the agent has stopped".to_owned());
                }
                self.config()?.hosts.write_files(&name, &batch).map(json)
            }
            Request::Reserve(reservation) => self.reserve(*reservation).map(json),
            Request::Control(step) => self
                .with_host_replicas(|host_replicas| host_replicas.control(step, &self.runtime))?
                .map_err(error_text),
            Request::FindDialer { source, proxy } => {
                let find = lock(&self.find_dialer).clone();
                let config = self.config()?;
                let is_behind_nat = config.public_address == Some(source.ip());
                let source = if is_behind_nat {
                    with_ip(source, config.address)
                } else {
                    source
                };
                Ok(json(find.and_then(|find| find(source, proxy))))
            }
            Request::Measure(from, to) => self.measure(from, to).map(json),
            Request::EndMeasurement => {
                lock(&self.measurement_end).stop();
                Ok(Value::Null)
            }
            Request::TearDown { cleanly, keep_data } => {
                // The lock is held until the replicas are gone, so that `clean_up` waits too.
                let mut slot = lock(&self.host_replicas);
                if let Some(host_replicas) = slot.as_mut().and_then(Option::take) {
                    host_replicas.tear_down(cleanly, keep_data, &self.runtime)?;
                }
                Ok(Value::Null)
            }
            Request::Store(piece) => piece.store(self.workspace.path()).map(json),
            Request::Generate(task) => {
                let hosts = Arc::clone(&self.config()?.hosts);
                (self.generate)(hosts, self.stop.clone(), self.workspace.path(), task)
            }
            Request::Order(order) => {
                (self.execute_order)(&self.config()?.hosts, self.workspace.path(), order)
            }
            Request::Interrupt => {
                self.stop.stop();
                Ok(Value::Null)
            }
            Request::CleanUp => {
                self.clean_up();
                Ok(Value::Null)
            }
            Request::Relay(..) => Err("only the user's command can do this".to_owned()),
        }
    }

    fn config(&self) -> Result<&AgentConfig, String> {
        self.config
            .get()
            .ok_or_else(|| error_text("the agent is not prepared"))
    }

    fn with_host_replicas<T>(
        &self,
        work: impl FnOnce(&mut HostReplicas) -> T,
    ) -> Result<T, String> {
        let mut slot = lock(&self.host_replicas);
        slot.as_mut()
            .and_then(Option::as_mut)
            .map(work)
            .ok_or_else(|| error_text("it runs no cluster"))
    }

    fn prepare(&self, preparation: Preparation) -> Result<HostDescription, String> {
        let directory = self.workspace.path();
        let is_generator = !preparation
            .roster
            .replica_hosts()
            .contains(&preparation.own_index);
        let space = rustix::fs::statvfs(directory).map_err(error_text)?;
        let replicas = if is_generator {
            1
        } else {
            preparation.replicas
        };
        let free = space.f_bavail * space.f_frsize;
        let needed = BYTES_PER_REPLICA * replicas as u64;
        if free < needed {
            let data_dir = directory.parent().unwrap_or(directory).display();
            let free_mib = free >> 20;
            let needed_mib = needed >> 20;
            return Err(format!(
                "{data_dir} has {free_mib} MiB free, and the runs need {needed_mib}. Free some space, or set another data_dir"
            ));
        }
        let probed = Environment::probe(directory, &self.build, Some(Duration::ZERO));
        let environment = Environment {
            // The probe is too short to show whether the disk stalls.
            fdatasync_stalls: None,
            ..probed.map_err(error_text)?
        };
        let address = if is_generator {
            None
        } else {
            Some(own_address(&preparation, &environment.host)?)
        };
        let certs = preparation
            .certs
            .as_ref()
            .map(|files| install_certs(files, directory));
        let routing = Routing::Relayed(Arc::clone(&self.channel));
        let hosts = Hosts::new(preparation.roster, routing, self.stop.clone());
        hosts.register_programs(preparation.programs, directory)?;
        let config = AgentConfig {
            hosts: Arc::new(hosts),
            own_index: preparation.own_index,
            address,
            public_address: preparation.public_address,
            base_port: preparation.base_port,
            certs: certs.transpose()?,
        };
        self.config
            .set(config)
            .map_err(|_| "the agent is prepared already")?;
        Ok(HostDescription {
            address: preparation.public_address.or(address),
            environment,
        })
    }

    fn restart_echo_servers(&self, replicas: usize) -> Result<Value, String> {
        let config = self.config()?;
        let mut echo_servers = lock(&self.echo_servers);
        self.runtime.block_on(echo_servers.shutdown());
        let ip = config.address.ok_or("the generator is not listening")?;
        let pairs = free_addresses(ip, config.base_port, replicas).map_err(error_text)?;
        let public = |address| with_ip(address, config.public_address);
        let addresses = pairs.iter().map(|pair| pair.addresses().map(public));
        let addresses: Vec<_> = addresses.collect();
        for pair in pairs {
            let [for_clients, for_peers] = pair.addresses().map(|address| {
                let listener = self
                    .runtime
                    .block_on(tokio::net::TcpListener::bind(address));
                listener.map_err(|error| format!("cannot listen on {address}: {error}"))
            });
            let for_clients = for_clients?;
            let for_peers = for_peers?;
            echo_servers.spawn(async move {
                // No other cluster on this host may take the ports meanwhile.
                let _reserved = pair;
                tokio::join!(echo::serve(for_clients), echo::serve(for_peers));
            });
        }
        Ok(json(addresses))
    }

    fn reserve(&self, reservation: Reservation) -> Result<Reserved, String> {
        let mut spec = reservation.spec;
        let cluster_id = reservation.cluster_id;
        let config = self.config()?;
        spec.system = config.hosts.system(&reservation.system)?;
        let program = lock(&self.programs).get(&spec.system).cloned();
        let data_dir = self.workspace.path().join(&cluster_id);
        let kept_dir = self.workspace.kept_dir(&cluster_id);
        let options = LocalOptions {
            base_port: config.base_port,
            address: config.address,
            public_address: config.public_address,
            cluster_id: Some(cluster_id),
            certs: spec.certs(config.certs.as_deref()),
            ..spec.options(&self.binary, program.as_deref(), &data_dir)
        };
        let mut slot = lock(&self.host_replicas);
        let slot = slot.as_mut().ok_or("the agent has stopped")?;
        let host_replicas = HostReplicas::reserve(
            options,
            Arc::clone(&config.hosts),
            config.own_index,
            reservation.placement,
            kept_dir.clone(),
        );
        let host_replicas = slot.insert(host_replicas.map_err(error_text)?);
        *lock(&self.find_dialer) = host_replicas.local.cluster.own_dialers();
        Ok(Reserved {
            replicas: host_replicas.local.replicas(),
            now: self.started.elapsed(),
            kept_dir: kept_dir.display().to_string(),
        })
    }

    /// Measures the CPU time of the replicas and the machine between two times of the agent's
    /// clock. If the request arrives after `from`, the result is scaled up to the whole interval.
    fn measure(&self, from: Duration, to: Duration) -> Result<ResourceUsage, String> {
        let early_end = Stop::default();
        *lock(&self.measurement_end) = early_end.clone();
        let before = self.sample_cpu_at(from, &early_end)?;
        let after = self.sample_cpu_at(to, &early_end)?;
        let config = self.config()?;
        let mut hosts = Vec::new();
        if let (Some(before), Some(after)) = (before.machine, after.machine)
            && let Some(usage) = after.since(&before)
        {
            hosts.push((config.hosts.roster.names[config.own_index].clone(), usage));
        }
        let end = to.min(after.taken_at - self.started);
        let requested_s = end.saturating_sub(from).as_secs_f64();
        let measured_s = (after.taken_at - before.taken_at).as_secs_f64().max(1e-3);
        Ok(ResourceUsage {
            cpu_s: (after.replicas_cpu_s - before.replicas_cpu_s) * requested_s / measured_s,
            hosts,
        })
    }

    /// Waits until `time` on the agent's clock or until `early_end`, and then reads the CPU counters.
    fn sample_cpu_at(&self, time: Duration, early_end: &Stop) -> Result<CpuSample, String> {
        let moment = (self.started + time).into();
        let waiting = async { early_end.unless_stopped(sleep_until(moment)).await };
        self.runtime.block_on(waiting);
        self.with_host_replicas(|host_replicas| CpuSample {
            replicas_cpu_s: host_replicas.local.cpu_s(),
            machine: CpuReading::now(),
            taken_at: Instant::now(),
        })
    }

    fn clean_up(&self) {
        self.stop.stop();
        // Dropping the replicas sends SIGKILL, which also ends a paused one.
        *lock(&self.host_replicas) = None;
        self.workspace.remove();
    }
}

/// Writes the certificates below `workspace`, and makes this process use them. Returns their
/// directory.
fn install_certs(files: &CertFiles, workspace: &Path) -> Result<PathBuf, String> {
    let directory = workspace.join("certs");
    files.write(&directory).map_err(error_text)?;
    ClientCerts::load(&directory, Right::Admin)
        .map_err(error_text)?
        .use_in_process();
    Ok(directory)
}

/// Returns the address at which this host's replicas listen. `hostname` is what the host calls
/// itself.
fn own_address(preparation: &Preparation, hostname: &str) -> Result<IpAddr, String> {
    let is_own = |ip: &IpAddr| !ip.is_unspecified() && TcpListener::bind((*ip, 0)).is_ok();
    if let Some(given) = &preparation.address {
        return resolve(given)
            .into_iter()
            .find(is_own)
            .ok_or_else(|| format!("{given:?} is not an address of this host. If it is the host's NAT address, set it as public_address"));
    }
    // The name may not resolve, because it can be an SSH alias or the name of a pod.
    let name = &preparation.roster.names[preparation.own_index];
    let ssh_server_ip = env::var("SSH_CONNECTION")
        .ok()
        .and_then(|words| words.split(' ').nth(2)?.parse().ok());
    let own_names = [name.as_str(), hostname].into_iter().flat_map(resolve);
    let resolved_addresses = &preparation.resolved_addresses;
    let mut candidates = resolved_addresses
        .iter()
        .copied()
        .chain(ssh_server_ip)
        .chain(own_names)
        .filter(is_own)
        .peekable();
    // Debian resolves a machine's own name to a loopback address. Such an address works only if all
    // hosts are the same machine.
    let first = candidates.peek().copied();
    let is_local =
        resolved_addresses.first().is_some_and(IpAddr::is_loopback) && name.ends_with("localhost");
    let found = candidates
        .find(|ip| is_local || !ip.is_loopback())
        .or(first);
    found.ok_or_else(|| {
        error_text(
            "its name resolves to none of its own addresses: give its address in a hosts file",
        )
    })
}
