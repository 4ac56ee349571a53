//! Where the replicas and the load of a run ran.

use telegraft_formats::results::Testbed;
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use crate::input::data::Data;
use crate::input::run::Run;
use crate::lists::distinct;
use crate::prose::text_if;

/// Whether the generator and the replicas all ran on the local machine.
pub(crate) fn is_local(run: &Run) -> bool {
    !run.is_external() && run.config().hosts.is_none()
}

/// Whether delays stood in for a slower network or disk.
pub(crate) fn is_simulated(run: &Run) -> bool {
    let is_slower =
        |setting: Setting| setting.is_condition() && setting.differs_from_default(run.config());
    run.config().places().is_some() || Setting::except_system_and_replicas().any(is_slower)
}

/// Counts the hosts of a testbed. If they are fewer machines, that number follows after `share`.
fn hosts_and_machines(testbed: &Testbed, share: &str) -> String {
    let hosts = testbed.hosts.iter();
    // Hosts with the same kernel are one machine.
    let machines =
        distinct(hosts.map(|host| host.environment.boot_id.as_ref().unwrap_or(&host.name))).len();
    let shared = format!("{share} {}", counted(machines, "machine"));
    counted(testbed.hosts.len(), "host") + &text_if(machines < testbed.hosts.len(), shared)
}

/// Describes the machines of `--hosts`: `a testbed of 3 hosts that share 1 machine`. A run with few
/// replicas does not use them all. Returns `None` for a run without hosts.
pub(crate) fn testbed(data: &Data, run: &Run) -> Option<String> {
    run.config().hosts.as_ref()?;
    let Some(testbed) = &data.sources[run.source].testbed else {
        return Some("replicas on other hosts".to_owned());
    };
    let hosts = hosts_and_machines(testbed, " that share");
    Some(format!("a testbed of {hosts}"))
}

/// Whether two runs were started on one machine, even if they are in different directories.
fn share_host(data: &Data, one: &Run, other: &Run) -> bool {
    let host = |run: &Run| Some(&data.sources[run.source].environment.as_ref()?.host);
    one.source == other.source || host(one).is_some() && host(one) == host(other)
}

/// Says where a run ran.
pub(crate) fn sentence(data: &Data, run: &Run) -> String {
    let source = &data.sources[run.source];
    if run.is_external() {
        return "The cluster was already running. The result files do not record its machines, its log storage \
                or its other load."
            .to_owned();
    }
    if !is_local(run) {
        return match &source.testbed {
            Some(testbed) => {
                let hosts = hosts_and_machines(testbed, ", which shared");
                format!("The replicas ran on {hosts}.")
            }
            None => "The replicas ran on other hosts.".to_owned(),
        };
    }
    // Only a virtual machine has CPU steal.
    let has_steal_time =
        |other: &Run| other.config().machine_stolen > Some(0.0) && share_host(data, run, other);
    let kind = text_if(data.runs.iter().any(has_steal_time), "virtual ");
    let cpus = source
        .environment
        .as_ref()
        .map(|environment| environment.cpus);
    let cpus = cpus.map_or_default(|count| format!(" with {}", counted(count, "CPU")));
    format!(
        "The replicas and the load generator shared one {kind}machine{cpus}, and communicated over loopback."
    )
}
