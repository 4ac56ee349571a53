//! The hosts that runs were measured on.

use std::collections::BTreeMap;

use telegraft_formats::results::{Environment, Testbed, TestbedHost};
use telegraft_formats::workload::counted;

use crate::input::data::Data;
use crate::input::hosts::{first_generator, leader, names};
use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::lists::distinct;
use crate::number::sig3;
use crate::prose::{listed, span, text_if};
use crate::report::document::{Cell, Column, Table, Text};

const CAPTION: &str = "\
Medians, measured before the first run. RTT is for 1 byte over TCP. fdatasync is timed after an overwrite where available; \
after an append it can take longer.";

/// Returns the round trips from a host to the others, in milliseconds.
fn rtt_ms_by_host(host: &TestbedHost) -> impl Iterator<Item = (&String, f64)> {
    let others = host.round_trips_us.iter();
    let others = others.filter(|(name, _)| **name != host.name);
    others.map(|(name, us)| (name, us / 1e3))
}

fn round_trips_ms(host: &TestbedHost) -> impl Iterator<Item = f64> {
    rtt_ms_by_host(host).map(|(_, ms)| ms)
}

fn fdatasync_ms(host: &TestbedHost) -> f64 {
    let environment = &host.environment;
    environment
        .fdatasync_overwrite
        .unwrap_or(environment.fdatasync)
        .p50_us
        / 1e3
}

/// Describes the hosts in one line.
pub(crate) fn one_line_description(testbed: &Testbed) -> String {
    let hosts = || testbed.hosts.iter();
    let cpus = distinct(hosts().map(|host| describe_cpu(&host.environment)));
    let file_systems = distinct(hosts().map(|host| host.environment.file_system.clone()));
    let count = counted(hosts().len(), "host");
    let machines = format!("{count}: {}", cpus.join("; "));
    let mut parts = vec![machines, listed(&file_systems, "and")];
    if let Some(ms) = span(hosts().map(fdatasync_ms), sig3) {
        parts.push(format!("fdatasync p50 {ms} ms"));
    }
    if let Some(ms) = span(hosts().flat_map(round_trips_ms), sig3) {
        parts.push(format!("RTT {ms} ms"));
    }
    parts.join(" · ")
}

/// A row for each host.
pub(crate) fn table(data: &Data) -> Table {
    let columns = [
        Column::text("host", "host"),
        Column::text("processor", "CPU"),
        Column::text("memory", "memory"),
        Column::text("file_system", "file system"),
        Column::number("fdatasync_ms", "fdatasync", "ms"),
        Column::number("generator_rtt_ms", "RTT from the generator", "ms"),
        Column::number("farthest_rtt_ms", "to the farthest host", "ms"),
        Column::text("round_trips_ms", "to each host (ms)"),
        Column::text("address", "address"),
    ];
    let mut table = Table::new("hosts", Text::parse(CAPTION), &columns);
    for source in &data.sources {
        let later = (2..).zip(&source.later_testbeds);
        let later = later.map(|(n, testbed)| (format!(" (hosts-{n}.json)"), testbed));
        let first = source
            .testbed
            .iter()
            .map(|testbed| (String::new(), testbed));
        for (file, testbed) in first.chain(later) {
            for host in &testbed.hosts {
                let from_generator = testbed.round_trips_us.get(&host.name);
                let to_others = rtt_ms_by_host(host).map(|(to, ms)| format!("{to}: {}", sig3(ms)));
                table.row(vec![
                    Cell::text(match data.sources.len() {
                        1 => format!("{}{file}", host.name),
                        _ => format!("{}/{}{file}", source.name, host.name),
                    }),
                    Cell::text(describe_cpu(&host.environment)),
                    Cell::with_numbers(memory(&host.environment)),
                    Cell::text(&host.environment.file_system),
                    Cell::number(Some(fdatasync_ms(host))),
                    Cell::number(from_generator.map(|us| us / 1e3)),
                    Cell::number(round_trips_ms(host).reduce(f64::max)),
                    Cell::with_numbers(to_others.collect::<Vec<_>>().join(", ")),
                    Cell::text(host.address.to_string()),
                ]);
            }
        }
    }
    table.without_empty_columns()
}

/// Returns the threats to validity of runs on hosts: shared resources, and what was not run or
/// measured there.
pub(crate) fn validity_threats(data: &Data) -> Vec<String> {
    let mut threats = Vec::new();
    let hosts_per_run = data.runs.iter().map(|run| names(run.config()));
    let shared = hosts_per_run.filter(|names| distinct(names.iter()).len() < names.len());
    if let Some(min_replicas) = shared.map(|names| names.len()).min() {
        threats.push(format!(
            "In clusters of {min_replicas} or more replicas, several replicas share a host, and so its CPUs and its disk."
        ));
    }
    for source in &data.sources {
        let Some(testbed) = &source.testbed else {
            continue;
        };
        let generator = first_generator(!testbed.further_generators.is_empty());
        for colocated in testbed.sharing_kernels(source.environment.as_ref()) {
            let colocated = colocated
                .iter()
                .map(|name| name.replace(first_generator(false), generator));
            threats.push(format!(
                "One kernel runs {}. They are one machine, so the numbers do not show a real network between them.",
                listed(colocated, "and")
            ));
        }
    }
    if data.runs.iter().any(|run| run.config().hosts.is_some()) {
        let on_hosts = data.runs.iter().filter(|run| run.config().hosts.is_some());
        let busy = on_hosts.filter_map(|run| run.line().machine_busy);
        if let Some(percent) = span(busy, |fraction| format!("{:.0}", fraction * 100.0)) {
            threats.push(format!(
                "CPU utilization of the busiest machine was {percent} %."
            ));
        }
        threats.push("Background load on the hosts was not measured.".to_owned());
    }
    threats.extend(user_program_threats(data));
    distinct(threats)
}

/// Says where the parts of a job with a user's program ran, what was not checked, and where the
/// leaders were.
fn user_program_threats(data: &Data) -> Vec<String> {
    let runs: Vec<&Run> = data
        .runs
        .iter()
        .filter(|run| has_system_file(run.config()) && run.config().hosts.is_some())
        .collect();
    if runs.is_empty() {
        return Vec::new();
    }
    let programs = listed(distinct(runs.iter().map(|run| &run.config().system)), "and");
    let generators = distinct(runs.iter().flat_map(|run| generators(data, run)));
    let situations = text_if(!data.situations.is_empty(), " and the fault scenarios");
    let mut threats = vec![format!(
        "The load for {programs} came from {}. The initial response check{situations} ran on the local machine, over \
         loopback. Use of fsync was not checked on the hosts.",
        listed(&generators, "and")
    )];
    let mut leaders = BTreeMap::<Option<&str>, usize>::new();
    for run in runs
        .iter()
        .filter(|run| run.config().replicas > 1 && !run.is_stress())
    {
        *leaders.entry(leader(run.line())).or_default() += 1;
    }
    let counts = leaders.iter().map(|(host, runs)| match host {
        Some(host) => format!("on {host} in {}", counted(*runs, "run")),
        None => format!("changing or unknown in {}", counted(*runs, "run")),
    });
    let counts = listed(counts, "and");
    if !leaders.is_empty() {
        threats.push(format!("The leader was not pinned: it was {counts}."));
    }
    threats
}

/// Names the machines that sent the load of a run.
fn generators(data: &Data, run: &Run) -> Vec<String> {
    if !run.generators.is_empty() {
        return run
            .generators
            .iter()
            .map(|row| row.generator.clone())
            .collect();
    }
    let testbed = data.sources[run.source].testbed.as_ref();
    let host = testbed.and_then(|testbed| testbed.generator.as_deref());
    vec![host.unwrap_or("the local machine").to_owned()]
}

pub(crate) fn memory(environment: &Environment) -> String {
    format!(
        "{} GiB",
        sig3(environment.memory_bytes as f64 / f64::from(1 << 30))
    )
}

pub(crate) fn describe_cpu(environment: &Environment) -> String {
    format!(
        "{}, {} usable",
        environment.cpu,
        counted(environment.cpus, "CPU")
    )
}
