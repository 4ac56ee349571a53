//! Writing of a suite as a single file, which [`open`](super::open) reads as the same suite.

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};
use std::time::Duration;

use super::fields::word_value;
use super::{Conditions, JobOptions, Part, Suite, Sweep};
use crate::home;
use crate::results::{ResultDir, ResultsError};
use crate::settings::{Setting, Value};
use crate::systems::System;
use crate::workload::trace::Selection;
use crate::workload::units::{duration_text, size_text};
use crate::workload::{
    AS_NEEDED, Arrival, ArrivalModel, Fault, FaultAction, Kind, Operations, Polling, Popularity,
    Population, Sizes, Slo, Think, Transport, Workload,
};

/// Returns the text of `suite.toml`, with everything needed to run the suite again. The job's
/// `nonce` is included only for the record.
pub fn stored_text(suite: &Suite, options: &JobOptions, nonce: &str) -> String {
    let mut out = TomlText(String::new());
    out.optional(
        "precision",
        options.precision.map(|precision| format!("{precision:?}")),
    );
    out.key("name", quoted(&suite.name));
    if !suite.description.is_empty() {
        out.key("description", quoted(&suite.description));
    }
    out.key("nonce", quoted(nonce));
    out.systems_replicas_and_workloads(&suite.systems, &suite.replicas, &suite.workloads);
    out.key("warmup", quoted_duration(suite.warmup));
    out.key("duration", quoted_duration(suite.duration));
    out.key("trials", suite.trials);
    if !options.percentiles.is_empty() {
        out.key("percentiles", list(options.percentiles.iter()));
    }
    if options.samples {
        out.key("samples", true);
    }
    if options.draft {
        out.key("draft", true);
    }
    out.optional("preheat", options.preheat.map(quoted_duration));
    out.optional("needed_warmup", options.needed_warmup.map(quoted_duration));
    out.optional("built_in", options.built_in.as_ref().map(quoted));
    // A TOML integer has 63 bits. Larger seeds are written as text.
    match i64::try_from(suite.seed) {
        Ok(seed) => out.key("seed", seed),
        Err(_) => out.key("seed", quoted(suite.seed)),
    }
    let unswept = [
        with_word(Setting::Durability, suite.durability),
        with_word(Setting::Mailbox, suite.mailbox),
    ];
    out.settings(&suite.sweep, unswept);
    out.conditions(
        suite.conditions,
        &suite.sweep,
        Conditions::default(),
        &Sweep::default(),
    );
    if let Some(short) = suite.short {
        out.table("short");
        out.key("trials", short.trials);
        out.key("warmup", quoted_duration(short.warmup));
        out.key("duration", quoted_duration(short.duration));
        out.optional("max_clients", short.max_clients);
    }
    if let Some(stress) = &suite.stress {
        out.table("stress");
        out.key("replicas", stress.replicas);
        out.key("duration", quoted_duration(stress.duration));
        if let Some(faults) = &stress.faults {
            out.key("faults", list(faults.iter().map(quoted)));
        }
    }
    for part in &suite.also {
        out.part(part, suite);
    }
    let mut written: Vec<&Workload> = Vec::new();
    for workload in suite.all_workloads() {
        // Workloads with the same name are equal.
        if !written.iter().any(|other| other.name == workload.name) {
            out.workload(&format!("workload.{}", workload.name), workload);
            written.push(workload);
        }
    }
    out.0
}

/// Writes `suite.toml` into a result directory, with the paths of recordings as seen from there.
///
/// # Errors
/// The file cannot be written.
pub fn store(
    suite: &Suite,
    options: &JobOptions,
    nonce: &str,
    results: &ResultDir,
) -> Result<(), ResultsError> {
    let mut suite = suite.clone();
    for workload in suite.all_workloads_mut() {
        if let Arrival::Trace { file, .. } = &mut workload.arrival {
            *file = home::stored_path(file, results.path());
        }
    }
    results.write_suite(&stored_text(&suite, options, nonce))
}

/// Returns each key that `suite.toml` stores for a workload, such as `population.users`, with its
/// value.
pub fn stored_fields(workload: &Workload) -> BTreeMap<String, String> {
    let mut out = TomlText(String::new());
    out.workload("workload", workload);
    let document: toml::Table = out.0.parse().expect("the text was written as TOML");
    let mut fields = BTreeMap::new();
    flatten(&document["workload"], &[], &mut fields);
    fields
}

fn flatten(value: &toml::Value, path: &[&str], fields: &mut BTreeMap<String, String>) {
    if let Some(table) = value.as_table() {
        for (key, value) in table {
            flatten(value, &[path, &[key.as_str()]].concat(), fields);
        }
    } else {
        fields.insert(path.join("."), value.to_string().replace('"', ""));
    }
}

/// Returns a text or a name as a TOML string.
fn quoted(text: impl Display) -> String {
    toml::Value::from(text.to_string()).to_string()
}

fn quoted_duration(duration: Duration) -> String {
    quoted(duration_text(duration))
}

/// Returns a size in bytes as a number, or as a string with a unit if it is a whole number of KiB.
fn size(bytes: usize) -> String {
    if bytes > 0 && bytes.is_multiple_of(1024) {
        quoted(size_text(bytes as u64))
    } else {
        bytes.to_string()
    }
}

fn list(values: impl IntoIterator<Item = impl Display>) -> String {
    let values: Vec<String> = values.into_iter().map(|value| value.to_string()).collect();
    format!("[{}]", values.join(", "))
}

/// The text of the file so far.
struct TomlText(String);

impl TomlText {
    fn line(&mut self, line: impl Display) {
        writeln!(self.0, "{line}").expect("writing to a string cannot fail");
    }

    fn key(&mut self, key: &str, value: impl Display) {
        self.line(format_args!("{key} = {value}"));
    }

    /// Writes the key only if it has a value.
    fn optional(&mut self, key: &str, value: Option<impl Display>) {
        if let Some(value) = value {
            self.key(key, value);
        }
    }

    fn table(&mut self, path: impl Display) {
        self.line(format_args!("\n[{path}]"));
    }

    fn systems_replicas_and_workloads(
        &mut self,
        systems: &[System],
        replicas: &[usize],
        workloads: &[Workload],
    ) {
        let systems = systems.iter().map(quoted);
        self.key("systems", list(systems));
        self.key("replicas", list(replicas));
        let workloads = workloads.iter().map(|workload| quoted(&workload.name));
        self.key("workloads", list(workloads));
    }

    /// Writes the lists of a sweep, and the single values of the settings that have no list.
    fn settings(&mut self, sweep: &Sweep, unswept: impl IntoIterator<Item = (Setting, Value)>) {
        let text = |value: &Value| match value {
            Value::Count(_) | Value::Rate(_) | Value::Share(_) | Value::Cpus(_) => {
                value.to_string()
            }
            _ => quoted(value),
        };
        for (setting, value) in unswept {
            if !sweep.has(setting) {
                self.key(setting.key(), text(&value));
            }
        }
        for (setting, values) in sweep.lists() {
            self.key(setting.key(), list(values.iter().map(text)));
        }
    }

    /// Writes the conditions that differ from the inherited ones, or that replace an inherited
    /// list.
    fn conditions(
        &mut self,
        conditions: Conditions,
        sweep: &Sweep,
        inherited: Conditions,
        inherited_sweep: &Sweep,
    ) {
        let replaces_list = |setting| inherited_sweep.has(setting) && !sweep.has(setting);
        let network = conditions.cluster.network;
        if network != inherited.cluster.network || replaces_list(Setting::Rtt) {
            let mut parts = vec![
                format!("rtt = {}", quoted_duration(network.round_trip)),
                format!("jitter = {}", quoted_duration(network.jitter)),
            ];
            if let Some(rate) = network.bytes_per_s {
                parts.push(format!("bandwidth = {}", quoted(size_text(rate.get()))));
            }
            self.key("network", format_args!("{{ {} }}", parts.join(", ")));
        }
        let differs = conditions.cluster.sync_time != inherited.cluster.sync_time;
        if (differs && !sweep.has(Setting::SyncTime)) || replaces_list(Setting::SyncTime) {
            self.key("sync_time", quoted_duration(conditions.cluster.sync_time));
        }
        if conditions.client_rtt != inherited.client_rtt {
            self.key("client_rtt", quoted_duration(conditions.client_rtt));
        }
    }

    fn part(&mut self, part: &Part, suite: &Suite) {
        self.line("\n[[also]]");
        self.key("name", quoted(&part.name));
        self.systems_replicas_and_workloads(&part.systems, &part.replicas, &part.workloads);
        self.key("trials", part.trials);
        let unswept = [
            Some(with_word(Setting::Durability, part.durability)),
            Some(with_word(Setting::Mailbox, part.mailbox)),
            part.consistency
                .map(|level| with_word(Setting::Consistency, level)),
            part.clients
                .map(|count| (Setting::Clients, Value::Count(count))),
            part.rate.map(|rate| (Setting::Rate, Value::Rate(rate))),
        ];
        self.settings(&part.sweep, unswept.into_iter().flatten());
        self.conditions(part.conditions, &part.sweep, suite.conditions, &suite.sweep);
        self.optional("targets", part.targets.map(quoted));
    }

    fn workload(&mut self, path: &str, workload: &Workload) {
        self.table(path);
        if !workload.description.is_empty() {
            self.key("description", quoted(&workload.description));
        }
        self.key("message_bytes", message_sizes(&workload.message_bytes));
        self.key("consistency", quoted(workload.consistency));
        self.key("targets", quoted(workload.targets));
        if workload.transport != Transport::default() {
            self.key("transport", quoted(workload.transport));
        }
        self.optional("max_errors", workload.max_errors);
        if workload.overload {
            self.key("overload", true);
        }
        self.arrival(path, &workload.arrival);
        self.selection(&workload.selection);
        // A trace's population and operations come from its recording.
        if !matches!(workload.arrival, Arrival::Trace { .. }) {
            self.population(path, &workload.population);
            self.operations(path, &workload.operations);
        }
        if let Some(polling) = &workload.polling {
            self.polling(path, polling);
        }
        if let Some(listening) = workload.listening {
            self.table(format_args!("{path}.listening"));
            self.key("users", listening.users);
            self.key("on", quoted(listening.on));
            self.key("slow", listening.slow);
        }
        for (operation, slo) in &workload.slo {
            self.slo(&format!("{path}.slo.{operation}"), slo);
        }
        for fault in &workload.faults {
            self.fault(path, fault);
        }
    }

    fn arrival(&mut self, path: &str, arrival: &Arrival) {
        self.table(format_args!("{path}.arrival"));
        self.key("model", quoted(ArrivalModel::from(arrival)));
        match arrival {
            Arrival::Closed { clients, think } => {
                self.key("clients", clients);
                match think {
                    Think::None => {}
                    Think::Fixed(length) => self.key("think", quoted_duration(*length)),
                    Think::Uniform(from, to) => {
                        let range = list([quoted_duration(*from), quoted_duration(*to)]);
                        self.key("think", format_args!("{{ uniform = {range} }}"));
                    }
                    Think::Exponential(mean) => {
                        self.key(
                            "think",
                            format_args!("{{ exponential = {} }}", quoted_duration(*mean)),
                        );
                    }
                }
            }
            Arrival::Open {
                connections,
                spacing,
                stages,
            } => {
                self.connections(*connections);
                self.key("spacing", quoted(spacing));
                if let [only] = stages.as_slice()
                    && only.to.is_none()
                    && only.length.is_none()
                {
                    self.key("rate", only.rate);
                    return;
                }
                for stage in stages {
                    self.line(format_args!("\n[[{path}.arrival.stages]]"));
                    self.key("rate", stage.rate);
                    self.optional("to", stage.to);
                    self.optional("for", stage.length.map(quoted_duration));
                }
            }
            Arrival::Trace {
                file,
                speed,
                connections,
            } => {
                // The path is UTF-8: loading refuses others.
                self.key("file", quoted(file.to_string_lossy()));
                self.key("speed", speed);
                self.connections(*connections);
            }
        }
    }

    fn connections(&mut self, connections: usize) {
        if connections != AS_NEEDED {
            self.key("connections", connections);
        }
    }

    /// Writes the column names, the date order and the window into a trace's `[arrival]`.
    fn selection(&mut self, selection: &Selection) {
        for (meaning, name) in &selection.columns.names {
            self.key(&format!("columns.{meaning}"), quoted(name));
        }
        self.optional("date_order", selection.columns.date_order.map(quoted));
        self.optional("busiest", selection.busiest.map(quoted_duration));
    }

    fn population(&mut self, path: &str, population: &Population) {
        self.table(format_args!("{path}.population"));
        self.key("users", population.users);
        self.key("rooms", population.rooms);
        self.key("rooms_per_user", population.rooms_per_user);
        self.key("room_sizes", popularity(population.room_sizes));
        self.key("popularity", popularity(population.popularity));
        self.key("prefill", population.prefill);
    }

    fn operations(&mut self, path: &str, operations: &Operations) {
        let weighted = operations.sequence.is_empty();
        if !weighted {
            self.table(format_args!("{path}.operations"));
            let names = operations.sequence.iter().map(quoted);
            self.key("sequence", list(names));
        }
        let weight_only = [
            (Kind::Send, operations.send),
            (Kind::Join, operations.join),
            (Kind::CreateRoom, operations.create_room),
        ];
        for (kind, weight) in weight_only {
            if weighted && let Some(weight) = weight {
                self.table(format_args!("{path}.operations.{kind}"));
                self.key("weight", weight.weight);
            }
        }
        if let Some(read) = operations.read {
            self.table(format_args!("{path}.operations.read"));
            if weighted {
                self.key("weight", read.weight);
            }
            self.key("page", quoted(read.page));
            self.key("limit", read.limit);
        }
        if let Some(inbox) = operations.inbox {
            self.table(format_args!("{path}.operations.inbox"));
            if weighted {
                self.key("weight", inbox.weight);
            }
            self.key("limit", inbox.limit);
        }
    }

    fn polling(&mut self, path: &str, polling: &Polling) {
        self.table(format_args!("{path}.polling"));
        self.key("every", quoted_duration(polling.every));
        self.optional("users", polling.users);
        self.key("limit", polling.limit);
        for (key, is_set) in [("catch_up", polling.catch_up), ("seen", polling.seen)] {
            if is_set {
                self.key(key, true);
            }
        }
    }

    fn slo(&mut self, path: &str, slo: &Slo) {
        self.table(path);
        for (key, limit) in slo.responses() {
            self.optional(key, limit.map(quoted_duration));
        }
        self.optional("failed", slo.failed);
        self.optional("ok_per_s", slo.ok_per_s);
    }

    fn fault(&mut self, path: &str, fault: &Fault) {
        self.line(format_args!("\n[[{path}.faults]]"));
        self.key("at", quoted_duration(fault.at));
        self.key("action", quoted(fault.action));
        if fault.action != FaultAction::Add {
            self.key("to", quoted(fault.to));
        }
        self.optional("for", fault.lasts.map(quoted_duration));
    }
}

fn with_word(setting: Setting, word: impl ToString) -> (Setting, Value) {
    (setting, word_value(setting, word))
}

fn message_sizes(sizes: &Sizes) -> String {
    match sizes {
        Sizes::Fixed(bytes) => size(*bytes),
        Sizes::Uniform(from, to) => format!("{{ uniform = {} }}", list([size(*from), size(*to)])),
        Sizes::LogNormal { median, sigma, max } => format!(
            "{{ log-normal = {{ median = {}, sigma = {sigma}, max = {} }} }}",
            size(*median),
            size(*max)
        ),
        Sizes::Table(rows) => {
            let rows = rows
                .iter()
                .map(|(bytes, weight)| list([size(*bytes), weight.to_string()]));
            format!("{{ table = {} }}", list(rows))
        }
    }
}

fn popularity(popularity: Popularity) -> String {
    match popularity {
        Popularity::Uniform => quoted("uniform"),
        Popularity::Zipf(exponent) => format!("{{ zipf = {exponent} }}"),
        Popularity::Hot { rooms, share } => {
            format!("{{ hot = {{ rooms = {rooms}, share = {share} }} }}")
        }
        Popularity::Latest(exponent) => format!("{{ latest = {exponent} }}"),
    }
}
