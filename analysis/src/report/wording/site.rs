//! Where the replicas and the load of a run ran.

use telegraft_formats::settings::Setting;

use super::phrases::counted;
use crate::input::data::Data;
use crate::input::run::Run;

/// Whether the generator and the replicas shared the machine of the command.
pub(crate) fn is_local(run: &Run) -> bool {
    !run.is_external() && run.any().hosts.is_none()
}

/// Whether delays stood in for a slower network or disk.
pub(crate) fn is_simulated(run: &Run) -> bool {
    let is_slower = |it: Setting| it.is_condition() && it.is_unusual(run.any());
    run.any().places().is_some() || Setting::further().any(is_slower)
}

/// Says where a run ran.
pub(crate) fn sentence(data: &Data, run: &Run) -> String {
    let source = &data.sources[run.source];
    if run.is_external() {
        return "The cluster was already running. The result files do not say on which machines, how it kept its log, \
                and what else it did."
            .to_owned();
    }
    if !is_local(run) {
        let hosts = source
            .testbed
            .as_ref()
            .map(|it| counted(it.hosts.len(), "host"));
        return format!(
            "The replicas ran on {}.",
            hosts.as_deref().unwrap_or("other hosts")
        );
    }
    // Only a virtual machine can lose processor time to its host (steal time).
    let has_steal_time = |it: &Run| it.source == run.source && it.any().machine_stolen > Some(0.0);
    let kind = if data.runs.iter().any(has_steal_time) {
        "virtual "
    } else {
        ""
    };
    let cpus = source
        .environment
        .as_ref()
        .map(|it| counted(it.cpus, "CPU"));
    let cpus = cpus.map_or(String::new(), |cpus| format!(" with {cpus}"));
    format!(
        "The replicas and the load generator shared one {kind}machine{cpus}, and talked over loopback."
    )
}
