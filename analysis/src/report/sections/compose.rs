//! Composes the sections of a report.

use super::results::{consistency, stress};
use super::summary::Summary;
use super::{
    design, generators, lead, not_counted, over_time, own_program, reproduce, runs, threats,
    topics, warnings,
};
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::system::has_proxies;
use crate::lists::distinct;
use crate::report::document::{Block, Document, Section, Text};
use crate::report::wording::cells::warning;
use crate::report::wording::conditions::Conditions;
use crate::report::wording::context::Context;
use crate::report::wording::hosts;

/// Returns the title, with suites and time.
fn title(data: &Data) -> String {
    let environment = data.environments().next();
    let of_first_run = data.runs.first().map(|run| &run.any().started_at);
    let started_at = environment.map(|it| &it.started_at).or(of_first_run);
    let mut title = "Telegraft".to_owned();
    // A suite may end with a stress run.
    let is_named = |run: &&Run| !run.is_stress() || data.runs_in(run.source).all(Run::is_stress);
    let named = data.runs.iter().filter(is_named);
    let suites = distinct(named.map(|run| run.any().suite.as_str()));
    match suites.as_slice() {
        [] => {}
        [one] => title += &format!(": suite {one}"),
        several => title += &format!(": suites {}", several.join(", ")),
    }
    if let Some(started_at) = started_at {
        title += &format!(", {started_at}");
    }
    if data.sources.len() > 1 {
        title += &format!(", {} directories", data.sources.len());
    }
    title
}

/// The method of `telegraft bench`.
const FRESH: &str = "\
Each run starts a fresh cluster of real processes, prepares it for its workload, and puts \
load on it: first for the warm-up, then for the measured time. An audit then compares what it reads \
back with what was acknowledged.";

/// The method of an exam whose clusters get a preheat of so many seconds.
fn reused(preheat_s: &str) -> String {
    format!(
        "Each trial of the exam starts fresh clusters of real processes: one for each size, and one for any added round trips. A closed loop \
         loads each for {preheat_s} s, so that the program reaches its speed. The cluster then serves its runs one after the other, \
         so later runs meet a longer log, and any work that a slow follower still has. That can raise the response times of light loads. \
         Every second trial runs them backwards. Each run has rooms of its own, a warm-up and a \
         measured time. An audit then compares what it reads back with what was acknowledged. No two trials share a cluster. \
         Every other run, such as one with faults or elections, has a fresh cluster of its own, without that first load."
    )
}

/// The method of `telegraft load`.
const EXTERNAL_CLUSTER: &str = "\
These runs put load on a cluster that was already running: first for the warm-up, then for the measured \
time. An audit then compared what the replicas hold with what was acknowledged, as far as it could reach \
them. The result files do not say where the cluster ran and how it kept its logs.";

/// How systems that are compared get their delays.
const PROXIES: &str = "\
In runs with an added round trip, proxies between the replicas hold the bytes back. They are the same for every \
system, and they use the same processors as the replicas.";

/// The method of `telegraft stress`.
const STRESSED: &str = "\
Each stress run starts a fresh cluster of real processes, whose links can be made faulty. The clients send writes and reads to all \
replicas, one operation at a time, and record each request and its answer. Meanwhile, faults follow a schedule that the seed \
decides, with quiet times between them. At the end, all faults are healed, every room is read again, and the record is checked.";

/// How the numbers are computed.
const METHOD: [&str; 3] = [
    "*Response time* counts from the moment when an operation was due, *service time* from the moment when \
     a connection took it up. In a closed loop, a client's next operation is due as soon as its last one is \
     answered, so the two are equal. In an open loop, operations are due at their own times, however long \
     others take, so a stall shows in all operations that were due meanwhile.",
    "Each figure comes from all trials together. A throughput is all operations divided by all measured time, and a \
     percentile is that of all response times. Operations without success count as the slowest (`>timeout`). \
     Slow trials count like the others. The 95 % intervals come from the \
     logarithms of the trials' figures, by Student's t, and need three trials. A run without faults or a planned overload has *stalled* if an \
     operation waited at least 100 ms, and 20 times the best median. A percentile's interval is wider the further \
     slow trials move the percentile. Numbers have three digits.",
    "Two configurations are compared in pairs of trials that ran close together, so a slow moment of the machine hits both. \
     Trials without a partner are left out; if there are no pairs at all, the interval is Welch's. One stall can move a percentile \
     far, so percentiles are compared for a *typical trial*, which is the geometric mean of the trials. Where a ratio therefore \
     differs from the quotient of the tables, its own two figures stand beside it. A difference counts as clear exactly if the \
     95 % interval of the ratio excludes 1 and does not lie wholly within 2 % of it. So one in 20 ratios of equal \
     configurations shows a difference by chance. An interval that includes 1 allows at most a *small* difference if it lies within \
     10 % of it, and otherwise leaves the question open.",
];

/// Where readers find what the report leaves out.
const FILES: &str = "\
The tables of this page show all operations together. The files in `tables/` also have a row for each kind of operation.";

/// Follows the name of the baseline.
const BASELINE: &str = "is the same HTTP server without consensus and log. It parses the same requests and sends answers \
     of the same size, so its throughput is the ceiling that the transport and the load generator set on this \
     machine, for the same clients and workload.";

/// Composes the whole report: the summary, a section for each question, and how all was measured.
pub(crate) fn compose(context: &Context<'_>, summary: &Summary) -> Document {
    let data = context.data;
    let mut questions = vec![consistent(context)];
    questions.extend(topics::sections(context));
    let mut lead = lead::blocks(context, summary, &mut questions);
    let conditions = Conditions::of(data, &Vec::from_iter(&data.runs)).common_to_all();
    lead.extend(lead::facts(context, summary, &conditions.machine));
    let settings = conditions.settings();
    if !settings.is_empty() {
        let text = format!("Conditions: {settings}.");
        lead.push(Block::Paragraph(Text::plain(text)));
    }
    if !data.runs.is_empty() {
        lead.push(Block::Paragraph(Text::parse(FILES)));
    }
    let mut document = Document::new(title(data), lead);
    document.headline = lead::headline(context);
    for section in questions {
        document.section(section);
    }
    document.section(experiments(context));

    let mut threats = Section::new("threats", "Threats to validity");
    threats.warnings(warnings::marked_sentences(context));
    threats.list(threats::threats(context));
    let mut missing = Section::new("missing", "What is missing");
    let problems = data.problems.iter();
    missing.warnings(problems.map(|p| warning(p.to_string())).collect());
    threats.section(missing);
    let mut validity = Section::question("validity", "Which runs count");
    validity.table(not_counted::table(context));
    validity.appendix(runs::validity(context));
    validity.appendix(runs::runs(context));
    threats.section(validity);
    document.section(threats);

    document.section(reproduce::section(context));
    document
}

/// Returns the section on consistency. Stress runs answer the question if there are any, and the audits follow.
fn consistent(context: &Context<'_>) -> Section {
    let mut stressed = stress::section(context);
    let title = if stressed.is_empty() {
        "Are all replicas consistent?"
    } else {
        "Audits and lag"
    };
    let mut audited = Section::question("consistency", title);
    audited.list(consistency::findings(context));
    audited.table(consistency::table(context));
    let lags = over_time::lags(context).into_iter().map(Block::Figure);
    audited.folded("Lag over time, run by run", lags.collect());
    if stressed.is_empty() {
        return audited;
    }
    stressed.section(audited);
    stressed
}

/// Describes what was measured, where and how.
fn experiments(context: &Context<'_>) -> Section {
    let mut section = Section::question("design", "How was it measured?");
    section
        .blocks
        .extend(design::extent(context).map(Block::Paragraph));
    let runs = &context.data.runs;
    if !runs.iter().all(|run| run.is_external() || run.is_stress()) {
        let reused = own_program::preheat_s(context).map(|it| reused(&it));
        section.paragraph(Text::parse(reused.as_deref().unwrap_or(FRESH)));
    }
    if runs.iter().any(|run| run.is_external()) {
        section.paragraph(Text::parse(EXTERNAL_CLUSTER));
    }
    let stressed = runs.iter().any(Run::is_stress);
    if stressed || !context.data.stress.is_empty() {
        section.paragraph(Text::parse(STRESSED));
    }
    for text in METHOD.into_iter().filter(|_| !runs.is_empty()) {
        section.paragraph(Text::parse(text));
    }
    if let Some(baseline) = context.groups.iter().find(|group| group.is_baseline()) {
        let name = &baseline.any().system;
        section.paragraph(Text::parse(&format!("The system `{name}` {BASELINE}")));
    }
    if runs.iter().any(|run| has_proxies(run.any())) {
        section.paragraph(Text::plain(PROXIES));
    }
    section.appendix(design::configurations(context));
    section.table(runs::directories(context.data));
    section.table(runs::shards(context.data));
    section.table(generators::table(context));
    section.table(hosts::table(context.data));
    section.table(design::environment(context.data));
    section
}
