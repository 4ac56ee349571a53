//! Collects the facts from which `document/notes/` makes the notes on some groups.

use telegraft_formats::settings::Setting;
use telegraft_formats::workload::FaultAction;

use super::caveats::waits_for_ack;
use super::outages::explaining_timeout_ms;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::run::Run;
use crate::report::context::varied::Distinctions;
use crate::report::document::{Note, OutputKind, RowFacts, Shown, Table};

/// Returns the facts of a group's included trials.
pub(crate) fn facts(group: &Group<'_>, name: String) -> RowFacts {
    let config = group.config();
    let trials = || group.included_runs.iter();
    let mut faults = group.runs.iter().flat_map(|run| &run.faults);
    RowFacts {
        name,
        id: (group.runs[0].source, group.runs[0].name.clone()),
        system: config.system.to_string(),
        trials: trials().count(),
        machine_and_build: group.runs[0].machine_and_build,
        pool: Some(group.runs[0].pool()),
        has_faults: group.has_faults() || group.has(Metric::JoinTime),
        late_outages: group.per_trial(Run::late_outage),
        client_timeout_ms: explaining_timeout_ms(group),
        has_old_join_time: trials().any(|run| run.has_coarse_join_time()),
        has_paused_subscription: trials().any(|run| has_paused_subscription(run)),
        loses_leader: group.has_elections() || faults.any(|fault| fault.lost_leader),
        election_timeout_ms: config.election_min_ms.zip(config.election_max_ms),
        has_own_election_timeout: Setting::ElectionTimeout.differs_from_default(config),
        dissenting_probes: dissenting_probes(group),
        steal: group.per_trial(|run| Some(run.config().machine_stolen.unwrap_or_default())),
        has_cpu_limit: config.cpus().is_some(),
        waits_for_ack: waits_for_ack(group),
    }
}

fn dissenting_probes(group: &Group<'_>) -> usize {
    let trials = &group.included_runs;
    if !trials.iter().any(|run| run.met_slo) {
        return 0;
    }
    trials
        .iter()
        .filter(|run| run.is_probe && !run.met_slo)
        .count()
}

/// Other faults than a pause end a subscription.
fn has_paused_subscription(run: &Run) -> bool {
    let mut faults = run.faults.iter();
    faults.any(|fault| fault.plan.action == FaultAction::Pause) && run.has_listeners
}

/// Names each group by the settings in which it differs from the others, or by its label in the
/// column `system` if that is shorter. That label omits the workload, and may have no setting.
pub(crate) fn shown(metrics: &[Metric], groups: &[&Group<'_>]) -> Shown {
    let distinctions = Distinctions::among(groups);
    let row = |group: &&Group<'_>| {
        let mut name = distinctions.label(&[group], None);
        let has_one_workload = !distinctions.keys(group).contains(&Key::Workload);
        if has_one_workload && !group.label.is_empty() && group.system().len() < name.len() {
            name = group.system();
        }
        facts(group, group.with_counted_faults(name))
    };
    Shown {
        metrics: metrics.to_vec(),
        rows: groups.iter().map(row).collect(),
    }
}

/// Returns the notes that follow a sentence. Beside a table, the short wording is enough.
pub(crate) fn sentences(
    output: OutputKind,
    metrics: &[Metric],
    groups: &[&Group<'_>],
) -> Vec<String> {
    let wording = match output {
        OutputKind::Answer => Note::short_sentence,
        _ => Note::sentence,
    };
    let notes = shown(metrics, groups).notes(output);
    notes.iter().map(wording).collect()
}

impl Table {
    /// Declares the configurations of the next row, including its baseline.
    pub(crate) fn about(&mut self, groups: &[&Group<'_>]) -> &mut Table {
        self.showing(shown(&[], groups))
    }
}
