//! Writes the whole report as one JSON document.

use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use telegraft_formats::results::{Percentile, RunLine, RunRow, SERVICE_SUFFIX};
use telegraft_formats::settings::Setting;

use super::table::json::TableJson;
use crate::groups::findings::{Effect, Peak, Step, peaks};
use crate::groups::group::Group;
use crate::groups::settings::Aspect;
use crate::input::data::Data;
use crate::input::op::Op;
use crate::input::run::PER_MILLE;
use crate::report::context::Context;
use crate::report::document::{Document, Text};
use crate::report::sections::summary::{Milliseconds, Summary};

/// The version of the format.
const SCHEMA_VERSION: u32 = 1;

#[derive(Debug, Serialize)]
struct ReportJson<'a> {
    schema_version: u32,
    title: &'a str,
    directories: Vec<DirectoryJson<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    experiments: Vec<ExperimentJson<'a>>,
    runs: Vec<RunJson<'a>>,
    configurations: Vec<ConfigurationJson<'a>>,
    summary: &'a Summary,
    peaks: Vec<Value>,
    effects: Vec<Value>,
    findings: OrderedMap<Vec<String>>,
    tables: OrderedMap<TableJson<'a>>,
    figures: Vec<FigureJson<'a>>,
    problems: Vec<String>,
}

#[derive(Debug, Serialize)]
struct DirectoryJson<'a> {
    name: &'a str,
    runs: usize,
    environment: Option<Value>,
}

#[derive(Debug, Serialize)]
struct ExperimentJson<'a> {
    name: &'a str,
    directories: Vec<&'a str>,
    findings: &'a [String],
}

#[derive(Debug, Serialize)]
struct RunJson<'a> {
    name: &'a str,
    directory: &'a str,
    valid: bool,
    verdict: String,
    /// The rows of runs.csv; empty fields are null.
    operations: Vec<Value>,
    /// Only a report of several experiments names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    experiment: Option<&'a str>,
}

#[derive(Debug, Serialize)]
struct ConfigurationJson<'a> {
    workload: &'a str,
    system: String,
    replicas: usize,
    config_hash: &'a str,
    settings: OrderedMap<String>,
    runs: Vec<&'a str>,
    valid_runs: usize,
    operations: Vec<OperationJson<'a>>,
    /// Only a report of several experiments names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    experiment: Option<&'a str>,
}

#[derive(Debug, Serialize)]
struct OperationJson<'a> {
    op: &'a str,
    /// The number of latencies in the valid runs that have histograms.
    latencies: Option<u64>,
    response_ms: Option<OrderedMap<Milliseconds>>,
    service_ms: Option<OrderedMap<Milliseconds>>,
}

#[derive(Debug, Serialize)]
struct FigureJson<'a> {
    name: &'a str,
    title: &'a str,
    alt: &'a str,
    caption: String,
}

/// A JSON object that keeps its order.
#[derive(Debug)]
pub(super) struct OrderedMap<T>(pub(super) Vec<(String, T)>);

impl<T: Serialize> Serialize for OrderedMap<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

/// One of the experiments of a report.
pub(crate) struct Experiment<'a> {
    pub(crate) name: &'a str,
    pub(crate) findings: &'a [String],
    pub(crate) context: Context<'a>,
}

/// Returns the whole report of `data` as JSON.
pub(crate) fn report_json(
    data: &Data,
    experiments: &[Experiment<'_>],
    document: &Document,
    summary: &Summary,
) -> String {
    let sources = data.sources.iter().map(|source| DirectoryJson {
        name: &source.name,
        runs: source.runs,
        environment: source.environment.as_ref().map(row_json),
    });
    let tables = document.tables().into_iter();
    let named_tables = tables.map(|one| (one.name.clone(), one.json()));
    let figures = document.figures();
    let figures = figures.iter().map(|figure| FigureJson {
        name: &figure.name,
        title: &figure.title,
        alt: &figure.alt,
        caption: figure.whole_caption().terminal(),
    });
    let lead = document.summary();
    let sections = [&lead].into_iter().chain(document.all_sections());
    let findings = sections.filter_map(|section| {
        let sentences: Vec<String> = section.sentences().map(Text::terminal).collect();
        if sentences.is_empty() {
            return None;
        }
        Some((section.anchor.clone(), sentences))
    });
    let mut report = ReportJson {
        schema_version: SCHEMA_VERSION,
        title: &document.title,
        directories: sources.collect(),
        experiments: Vec::new(),
        runs: Vec::new(),
        configurations: Vec::new(),
        summary,
        peaks: Vec::new(),
        effects: Vec::new(),
        findings: OrderedMap(findings.collect()),
        tables: OrderedMap(named_tables.collect()),
        figures: figures.collect(),
        problems: data.problems.iter().map(ToString::to_string).collect(),
    };
    for experiment in experiments {
        report.add(experiment, experiments.len() > 1);
    }
    let text = serde_json::to_string_pretty(&report);
    text.expect("its keys are strings, and nothing in it fails") + "\n"
}

impl<'a> ReportJson<'a> {
    fn add(&mut self, one: &'a Experiment<'a>, is_named: bool) {
        let Experiment { name, context, .. } = one;
        let Context { data, groups, .. } = context;
        let experiment = is_named.then_some(*name);
        self.experiments
            .extend(experiment.map(|name| ExperimentJson {
                name,
                directories: data.sources.iter().map(|source| &*source.name).collect(),
                findings: one.findings,
            }));
        self.runs.extend(data.runs.iter().map(|run| RunJson {
            name: &run.name,
            directory: data.source_of(run),
            valid: run.valid(),
            verdict: run.verdict(),
            operations: run.rows.iter().map(run_line_json).collect(),
            experiment,
        }));
        let earlier = self.configurations.len();
        let index = |wanted: &Group<'_>| {
            let position = groups.iter().position(|group| group == wanted);
            position.map(|at| earlier + at)
        };
        for group in groups {
            self.configurations.push(configuration(group, experiment));
        }
        for Peak { group, throughput } in peaks(groups) {
            let peak = json!({"configuration": index(group), "ops_per_s": throughput.value});
            self.peaks.push(peak);
        }
        for varied in &context.varied {
            let effects = context.effects(varied.setting);
            self.effects
                .extend(effects.iter().map(|effect| effect_json(effect, index)));
        }
    }
}

fn effect_json(effect: &Effect<'_>, index: impl Fn(&Group<'_>) -> Option<usize>) -> Value {
    let step = |step: &Step<'_>| {
        json!({
            "from": index(step.from),
            "to": index(step.to),
            "ratio": step.difference.ratio,
            "change": <&str>::from(step.difference.change()),
        })
    };
    json!({
        "setting": effect.setting.names().key,
        "metric": effect.largest.difference.metric.key(),
        "largest": step(&effect.largest),
        "smallest": step(&effect.smallest),
        "dependent": effect.is_dependent,
    })
}

/// Converts a line of `runs.csv` with all its columns.
fn run_line_json(line: &RunLine) -> Value {
    let mut object = row_json::<RunRow>(line);
    for (column, text) in line.added_cells() {
        object[column] = text.into();
    }
    for (column, value) in line.measures.cells() {
        object[column] = value.into();
    }
    object
}

/// Converts a row as it is written to its file, with null for empty fields.
fn row_json<T: Serialize>(row: &T) -> Value {
    let mut value = serde_json::to_value(row).unwrap_or(Value::Null);
    if let Value::Object(fields) = &mut value {
        for field in fields.values_mut() {
            if field.as_str() == Some("") {
                *field = Value::Null;
            }
        }
    }
    value
}

fn configuration<'a>(group: &Group<'a>, experiment: Option<&'a str>) -> ConfigurationJson<'a> {
    let row = group.config();
    let operation = |op: &'a Op| OperationJson {
        op: op.as_str(),
        latencies: group
            .latencies(op, "")
            .map(|latencies| latencies.operations()),
        response_ms: percentiles(group, op, ""),
        service_ms: percentiles(group, op, SERVICE_SUFFIX),
    };
    // An added or derived setting is listed only if it does not have its default.
    let is_left_out = |setting: Setting| match setting {
        Setting::Variant => setting.of(row).is_none(),
        _ => (setting.is_added() || setting.is_derived()) && !setting.differs_from_default(row),
    };
    let settings = group
        .settings
        .iter()
        .filter(|(aspect, _)| !aspect.is(is_left_out));
    let settings = settings.map(|(name, value)| match name {
        // Programs read both counts as numbers, even where a table has a dash.
        Aspect::Connections => (name.to_string(), row.connections.to_string()),
        Aspect::Of(Setting::Clients) => (name.to_string(), row.clients.to_string()),
        _ => (name.to_string(), value.clone()),
    });
    ConfigurationJson {
        workload: &row.workload,
        system: group.system(),
        replicas: row.replicas,
        config_hash: &row.config_hash,
        settings: OrderedMap(settings.collect()),
        runs: group.runs.iter().map(|run| run.name.as_str()).collect(),
        valid_runs: group.runs.iter().filter(|run| run.valid()).count(),
        operations: group.operations().into_iter().map(operation).collect(),
        experiment,
    }
}

/// Returns the percentiles as `p50`, `p99_9`, …, `max`.
fn percentiles(group: &Group<'_>, op: &Op, suffix: &str) -> Option<OrderedMap<Milliseconds>> {
    let latencies = group.latencies(op, suffix)?;
    let entry = |per_mille: u64| {
        let name = Percentile::per_mille(per_mille).name().replace('.', "_");
        (name, Milliseconds(latencies.at(per_mille)))
    };
    Some(OrderedMap(PER_MILLE.map(entry).into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report;
    use crate::report::document::Section;
    use crate::report::document::{Cell, Column, Table};

    #[test]
    fn json_has_tables_findings_runs_and_configurations() {
        let directory =
            std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/troubled");
        let arguments = report::Arguments::unnamed(std::slice::from_ref(&directory));
        let draft = report::draft(&arguments, &[]).expect("it is committed");
        let data = Data::read(&[directory]).expect("it is committed");
        let mut table = Table::new("t", Text::default(), &[Column::number("n_ms", "n", "ms")]);
        table.row(vec![Cell::number(Some(1.5))]);
        let mut section = Section::new("speed", "Speed");
        section.list(vec![Text::parse("It is `fast`.")]);
        section.warnings(vec![Text::warning("Once.")]);
        section.table(table);
        let document = Document {
            title: "T".to_owned(),
            headline: None,
            lead: Vec::new(),
            sections: vec![section],
        };
        let only = Experiment {
            name: "troubled",
            findings: &[],
            context: Context::new(&data),
        };
        let text = report_json(&data, &[only], &document, draft.summary());
        let json: Value = serde_json::from_str(&text).expect("it is JSON");
        assert_eq!(json["schema_version"], 1);
        assert_eq!(json["tables"]["t"]["rows"][0]["n_ms"], 1.5);
        let findings = json!(["It is fast.", "⚠ Once."]);
        assert_eq!(json["findings"]["speed"], findings);
        let runs = json["runs"].as_array().expect("there are runs");
        assert_eq!(runs.len(), data.runs.len());
        assert_eq!(runs[0]["operations"][0]["ok"], 4500);
        assert_eq!(runs[0]["operations"][0]["target_rate_per_s"], Value::Null);
        assert!(runs.iter().any(|run| run["valid"] == false));
        let configurations = json["configurations"].as_array().expect("there are some");
        let write_heavy = configurations
            .iter()
            .find(|configuration| configuration["workload"] == "write-heavy");
        let p50 = &write_heavy.expect("it is there")["operations"][0]["response_ms"]["p50"];
        assert!(
            p50.as_f64().is_some_and(|ms| ms > 0.0 && ms < 100.0),
            "{p50}"
        );
        assert!(!json["problems"].as_array().expect("a list").is_empty());
    }
}
