//! The findings of a report that has several experiments. Its tables and sections pool them, so each
//! finding comes from the directories of its experiment alone.

use super::finding::{self, MAX_FINDINGS};
use super::results::sweep;
use crate::input::data::Data;
use crate::input::experiments::Experiment;
use crate::lists::{listed, present};
use crate::report::document::{Text, set_up_sentence};
use crate::report::wording::context::Context;

/// Returns a paragraph for each experiment, unless there is only one. The exam has its own sections.
pub(super) fn findings(context: &Context<'_>) -> Vec<Text> {
    let data = context.data;
    if data.sources.len() < 2 {
        return Vec::new();
    }
    let mut experiments = data.experiments();
    experiments.retain(|experiment| has_benchmarks(data, experiment));
    if experiments.len() < 2 {
        return Vec::new();
    }
    experiments.retain(|experiment| !experiment.directories.iter().any(|at| data.has_exam(*at)));
    experiments
        .iter()
        .map(|experiment| paragraph(data, experiment))
        .collect()
}

fn has_benchmarks(data: &Data, experiment: &Experiment) -> bool {
    let directories = experiment.directories.iter();
    let mut runs = directories.flat_map(|at| data.runs_in(*at));
    runs.any(|run| !run.is_stress())
}

fn paragraph(data: &Data, experiment: &Experiment) -> Text {
    let own_data = data.of_directories(&experiment.directories);
    let context = Context::new(&own_data);
    let mut findings = finding::findings(&context);
    findings.truncate(MAX_FINDINGS);
    let result = if findings.is_empty() {
        "There is no valid run.".to_owned()
    } else {
        finding::paragraph(&findings)
    };
    let set_up = set_up_sentence(&context.figure_set_up(&sweep::groups(&context)));
    let sentences = present([Some(result), set_up]).join(" ");
    Text::emphasis(title(data, experiment)).then(Text::plain(format!(": {sentences}")))
}

/// Names the directories, after the name that the user gave them.
fn title(data: &Data, experiment: &Experiment) -> String {
    let directories = experiment.directories.iter();
    let directories = listed(directories.map(|at| &data.sources[*at].name), "and");
    match &experiment.name {
        Some(name) => format!("{name} ({directories})"),
        None => directories,
    }
}
