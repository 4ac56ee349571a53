//! How to reproduce the results.

use telegraft_formats::workload::counted;

use crate::input::data::Source;
use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::lists::{distinct, grouped_by};
use crate::number::rounded_seconds;
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::text::one_line;
use crate::report::document::{Block, Section, Text};

/// Returns the commands, and each distinct suite with the directories that use it.
pub(crate) fn section(context: &Context<'_>) -> Section {
    let mut section = Section::new("reproduce", "How to reproduce");
    let data = context.data;
    if data.runs.is_empty() && data.stress.is_empty() && !data.situations.is_empty() {
        return section;
    }
    let runs = data.runs.iter().map(|run| run.config());
    let seconds: f64 = runs.map(|row| row.warmup_s + row.duration_s).sum();
    section.paragraph(Text::plain(format!(
        "These results took {} s of load in {}, plus the time to start and audit each cluster.",
        rounded_seconds(seconds),
        counted(data.runs.len(), "run")
    )));
    let mut stress_lines: Vec<String> = Vec::new();
    let sources = data.sources.iter().enumerate();
    for same_suite in grouped_by(sources, |&(_, source)| &source.suite) {
        let (source_index, source) = same_suite[0];
        let names: Vec<&str> = same_suite.iter().map(|(_, other)| &*other.name).collect();
        let runs: Vec<&Run> = data.runs_in(source_index).collect();
        let directories = names.join(", ");
        let has_several_sources = data.sources.len() > 1;
        let prefix = text_if(has_several_sources, format!("{directories}: "));
        if let Some(commands) = stress_commands(context, source_index, &runs) {
            // The commands of all stress runs share one block.
            if has_several_sources {
                stress_lines.push(format!("# {}", one_line(&directories)));
            }
            stress_lines.extend(commands);
            continue;
        }
        let Some(suite) = &source.suite else {
            section.paragraph(Text::plain(format!(
                "{prefix}suite.toml is missing, so the exact configuration is unknown."
            )));
            continue;
        };
        let build = build_description(source);
        let rate = text_if(source.is_search(), " --rate RATE");
        section.paragraph(Text::plain(format!("{prefix}Use the same build{build}.")));
        let options = system_options(&runs);
        if !options.is_empty() {
            section.paragraph(Text::parse(SYSTEM_FILES));
        }
        if !source.recordings.is_empty() {
            section.paragraph(Text::parse(RECORDINGS));
        }
        section.paragraph(Text::parse(preface(source, &runs)));
        let hosts = text_if(source.testbed.is_some(), " --hosts HOSTS");
        section.code(
            "sh",
            format!("telegraft bench suite.toml{rate}{options}{hosts}"),
        );
        let suite = Block::Code {
            language: "toml",
            text: suite.trim_end().to_owned(),
        };
        section.folded("suite.toml", vec![suite]);
    }
    if !stress_lines.is_empty() {
        section.paragraph(Text::parse(STRESS));
        section.code("sh", stress_lines.join("\n"));
    }
    if data.runs.iter().any(|run| run.shards.is_some()) {
        section.paragraph(Text::parse(
            "The shards ran at the same time against one cluster (`telegraft load --shard 1/4 --start-at TIME`). \
             The command above generates the whole load with one generator.",
        ));
    }
    section
}

/// Returns the version, revision and compiler in parentheses; empty if they are unknown.
fn build_description(source: &Source) -> String {
    let Some(environment) = &source.environment else {
        return String::new();
    };
    let revision = match &environment.git_revision {
        Some(hash) => format!(" (revision {hash})"),
        None => String::new(),
    };
    format!(
        " (telegraft {}{revision}, built with {})",
        environment.version, environment.rustc
    )
}

/// The text before a command with system files.
const SYSTEM_FILES: &str = "\
The command needs each program and its system file, whose name may differ.";

/// The text before a command that replays files.
const RECORDINGS: &str = "The command needs each replayed file in the directory of suite.toml.";

/// Returns the options that name the systems of a directory, if one of them has a system file.
fn system_options(runs: &[&Run]) -> String {
    let rows = runs.iter().map(|run| run.config());
    let (files, built_in): (Vec<_>, Vec<_>) = rows.partition(|row| has_system_file(row));
    // A name from someone else's results must not inject shell syntax.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    let [files, built_in] = [files, built_in].map(|rows| {
        let names = rows.iter().map(|row| row.system.as_str());
        distinct(names.map(|name| name.replace(|c| !is_plain(c), "_")))
    });
    let options = files.iter();
    let options = options.map(|name| format!(" --system-file {name}.toml"));
    let mut options: String = options.collect();
    if !files.is_empty() && !built_in.is_empty() {
        options += &format!(" --systems {}", built_in.join(","));
    }
    options
}

/// The text before the commands of stress runs.
const STRESS: &str = "\
The same seed gives the same fault schedule (`--explain` prints it without running anything), but \
execution is not deterministic, so the history differs. `telegraft check`, run in the result \
directory, checks the recorded history again.";

/// Returns the commands of a directory's stress runs. Returns `None` if the directory has other
/// runs, or a verdict is missing.
fn stress_commands(context: &Context<'_>, directory: usize, runs: &[&Run]) -> Option<Vec<String>> {
    let mut lines = Vec::new();
    let all = context.data.stress.iter();
    for stress in all.filter(|stress| stress.source == directory) {
        lines.push(one_line(&stress.verdict.as_ref()?.command));
        lines.push(format!("telegraft check history/{}.jsonl", stress.run_id));
    }
    let has_only_stress_runs = runs.iter().all(|run| run.is_stress());
    if lines.is_empty() || !has_only_stress_runs {
        return None;
    }
    Some(distinct(lines))
}

/// Returns the text before the command that repeats a directory's runs.
fn preface(source: &Source, runs: &[&Run]) -> &'static str {
    if source.is_search() {
        "This was a search for the highest rate. Save the suite.toml below and run single rates in its \
         directory. The files do not record the limits and steps of the search."
    } else if runs.iter().any(|run| run.is_external()) {
        "This load ran on a cluster that was already running (`telegraft load --target`). To put the same load \
         on a fresh cluster, save the suite.toml below and run in its directory:"
    } else {
        "Save the suite.toml below, and run in its directory:"
    }
}
