//! The `suite.toml` of a stress run, which has everything that is needed to repeat the run.

use serde::Serialize;
use telegraft_cluster::node::Mailbox;
use telegraft_formats::results::logins::command_without_logins;
use telegraft_formats::results::stress::Situation;
use telegraft_formats::workload::units::duration_text;

use super::plan::Plan;

#[derive(Serialize)]
struct Config<'a> {
    name: &'a str,
    nonce: &'a str,
    stress: Stress<'a>,
    fault: Vec<FaultTable>,
}

#[derive(Serialize)]
struct Stress<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    system: Option<&'a str>,
    replicas: usize,
    duration: String,
    seed: u64,
    faults: Vec<&'a str>,
    clients: usize,
    rooms: usize,
    mailbox: Mailbox,
    links: &'a str,
    segment_bytes: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    retain_messages: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    disk_bytes: Option<u64>,
    skipped: &'a [String],
    #[serde(rename = "course")]
    situations: &'a [Situation],
    command: String,
}

#[derive(Serialize)]
struct FaultTable {
    at: String,
    lasts: String,
    kind: &'static str,
    what: String,
}

/// Returns how the replicas reach each other, as in `verdict.json`.
pub(super) fn links(plan: &Plan) -> &'static str {
    if plan.job.namespaces {
        "namespaces"
    } else {
        "proxies"
    }
}

/// Returns the text of the file.
pub(super) fn text(plan: &Plan, nonce: &str) -> String {
    let faults = plan.schedule.faults.iter();
    let config = Config {
        name: "stress",
        nonce,
        stress: Stress {
            system: plan.job.system.file().map(|file| file.name.as_str()),
            replicas: plan.job.replicas,
            duration: duration_text(plan.job.duration),
            seed: plan.seed,
            faults: plan.kinds.iter().map(|kind| kind.name()).collect(),
            clients: plan.job.clients,
            rooms: plan.job.rooms,
            mailbox: plan.job.mailbox,
            links: links(plan),
            segment_bytes: plan.segment_bytes(),
            retain_messages: plan.job.retain_messages,
            disk_bytes: plan.disk_bytes(),
            skipped: &plan.skipped,
            situations: &plan.sequence.situations,
            command: command_without_logins(&plan.command()),
        },
        fault: faults
            .map(|fault| FaultTable {
                at: duration_text(fault.at),
                lasts: duration_text(fault.lasts),
                kind: fault.action.kind().name(),
                what: fault.action.to_string(),
            })
            .collect(),
    };
    let text = toml::to_string_pretty(&config).expect("numbers and text have a TOML form");
    format!(
        "# A run of `telegraft stress`: stress.command repeats it. Fault times are relative to the end of the situations.\n\n{text}"
    )
}
