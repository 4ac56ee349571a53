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
use crate::report::context::Context;
use crate::report::document::{Block, Document, Section, Text};
use crate::report::wording::cells::count_equal_faults;
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::hosts;
use crate::report::wording::load::rounded_rates;
use crate::report::wording::machine;

/// Returns the title, with suites and time.
fn title(data: &Data) -> String {
    let environment = data.environments().next();
    let first_run_start = data.runs.first().map(|run| &run.config().started_at);
    let started_at = environment
        .map(|environment| &environment.started_at)
        .or(first_run_start);
    let mut title = "Telegraft".to_owned();
    // A stress run at the end of another suite does not count as a suite in the title.
    let is_named = |run: &&Run| !run.is_stress() || data.runs_in(run.source).all(Run::is_stress);
    let named = data.runs.iter().filter(is_named);
    let suites = distinct(named.map(|run| run.config().suite.as_str()));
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
const FRESH_CLUSTER_METHOD: &str = "\
Each run starts a fresh cluster of real processes, populates it, and applies load for a warm-up and then a measurement window. \
An *audit* then reads the messages back, and compares them with the acknowledged writes.";

/// The method of an exam that reuses clusters, each warmed up once for `preheat_s` seconds.
fn reused_cluster_method(preheat_s: &str) -> String {
    format!(
        "Each trial of the exam starts fresh clusters of real processes: one per size, and one for any added RTTs. A closed loop \
         warms each up for {preheat_s} s. The cluster then serves its runs in sequence, so later runs see a longer log, and any \
         backlog of a slow follower. That can raise latency under light load. Every second trial reverses the order. Each run has \
         its own rooms, warm-up and measurement window. An *audit* then reads the messages back, and compares them with the \
         acknowledged writes. No two trials share a cluster. All other runs, such as those with faults or elections, get a fresh, \
         cold cluster."
    )
}

/// The method of `telegraft load`.
const EXTERNAL_CLUSTER: &str = "\
These runs applied load to a cluster that was already running, for a warm-up and then a measurement window. An audit then \
compared the reachable replicas with the acknowledged writes. The result files do not record where the cluster ran or how \
it stored its logs.";

/// How systems that are compared get their delays.
const PROXIES: &str = "\
Any added RTT comes from delay proxies between the replicas. They are the same for every system, and share the replicas' CPUs.";

/// The method of `telegraft stress`.
const STRESS_METHOD: &str = "\
Each *stress run* injects faults into a fresh cluster, on a seeded schedule with fault-free periods in between. Clients issue \
writes and reads to all replicas, one operation at a time, and record a history of requests and responses. At the end, all \
faults are healed, every room is read again, and the history is checked.";

/// How the numbers are computed.
const METHOD: [&str; 3] = [
    "Latency is *response time*, measured from an operation's scheduled start. In a closed loop, each client \
     waits for a response before its next request. In an open \
     loop, requests are scheduled independently of responses, which avoids coordinated omission.",
    "A *trial* is one run of a configuration. Throughput and percentiles are pooled over all trials, including slow ones, unless a note excludes one as invalid. \
     In percentiles, unsuccessful operations rank as the slowest (`>timeout`). Each 95 % confidence interval (CI) is a Student's t interval on a \
     logarithmic scale, with one value per trial, and needs at least 3 trials. For throughput, outages and other means, its standard error \
     comes from the delta method. For a percentile, it comes from the logarithms of the per-trial values, and the CI widens when slow \
     trials shift the pooled value. Measured rates and times are rounded to 3 significant digits.",
    "Comparisons pair trials that ran close together in time, to control for drift in the machine's performance. Unpaired trials are dropped; without \
     any pairs, Welch's interval is used. Because one stall can dominate a pooled percentile, percentiles are compared by their \
     geometric mean over trials. So a ratio can differ from the quotient of the pooled values in the tables. \
     A difference is *significant* if the 95 % CI of the ratio excludes 1 and extends more than 2 % from it, \
     so up to 1 in 20 comparisons of identical configurations is a false positive. \
     A result is *inconclusive* if its CI includes 1 and extends \
     more than 10 % from it.",
];

/// Where readers find what the report leaves out.
const FILES: &str = "\
These tables aggregate all operations. The files that `telegraft report` writes to `tables/` also have \
a row per operation type. \
The command below a table or plot shows the same values, without single trials and horizontal \
ceiling lines. Run it in the result directory or, for a report of several directories, in their \
parent.";

/// Follows the name of the `null` system.
const NULL_SYSTEM: &str = "is Telegraft's HTTP server without consensus or a log. It parses the same requests and sends responses \
     of the same size. Its throughput is the *ceiling*: the upper bound that the transport and the load generator set on this \
     machine, for the same clients and workload.";

/// Whether a report has the plots of its topics. A caller that reads only its tables needs none.
#[derive(Clone, Copy)]
pub(crate) enum Plots {
    Drawn,
    Omitted,
}

impl Plots {
    pub(super) fn draw<T: Default>(self, draw: impl FnOnce() -> T) -> T {
        match self {
            Plots::Drawn => draw(),
            Plots::Omitted => T::default(),
        }
    }
}

/// Composes the whole report: the summary, a section for each question, and how all was measured.
pub(crate) fn compose(context: &Context<'_>, summary: &Summary, plots: Plots) -> Document {
    let data = context.data;
    let others = [consistency_section, method_section, threats_section];
    let (mut questions, [consistency, method, threats]) = rayon::join(
        || topics::sections(context, plots),
        || others.map(|section| section(context)),
    );
    questions.insert(0, consistency);
    let mut lead = lead::blocks(context, summary, &mut questions);
    let all_runs: Vec<&Run> = data.runs.iter().collect();
    lead.extend(lead::facts(
        context,
        summary,
        &machine::describe(data, &all_runs),
    ));
    let description = Description::new(context, &context.all(), &Scope::default());
    // The facts describe the rows of the summary.
    let conditions = if summary.rows.is_empty() {
        description.whole()
    } else {
        description.beyond_summary()
    };
    if !conditions.is_empty() {
        let text = format!("Conditions: {conditions}.");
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
    document.section(method);
    document.section(threats);
    document.section(reproduce::section(context));
    for_readers(context, document)
}

/// Composes the sections that a paper takes from all its experiments together.
pub(crate) fn consistency_and_method(context: &Context<'_>) -> Document {
    let mut document = Document::new(title(context.data), Vec::new());
    document.section(consistency_section(context));
    document.section(method_section(context));
    for_readers(context, document)
}

fn for_readers(context: &Context<'_>, mut document: Document) -> Document {
    document.round_for_readers(&rounded_rates(context));
    document.edit_tables(&|table| count_equal_faults(context, table));
    document
}

fn threats_section(context: &Context<'_>) -> Section {
    let mut threats = Section::new("threats", "Threats to validity");
    threats.warnings(warnings::marked_sentences(context));
    threats.list(threats::threats(context));
    let mut missing = Section::new("missing", "What is missing");
    let problems = context.data.problems.iter();
    missing.warnings(
        problems
            .map(|problem| Text::warning(problem.to_string()))
            .collect(),
    );
    threats.section(missing);
    let mut validity = Section::question("validity", "Valid and invalid runs");
    validity.table(not_counted::table(context));
    validity.appendix(runs::validity(context));
    validity.appendix(runs::runs(context));
    threats.section(validity);
    threats
}

/// Returns the section on consistency. Stress runs answer the question if there are any, and the
/// audits follow.
fn consistency_section(context: &Context<'_>) -> Section {
    let mut stress_section = stress::section(context);
    let title = if stress_section.is_empty() {
        "Are all replicas consistent?"
    } else {
        "Audits and lag"
    };
    let mut audit_section = Section::question("consistency", title);
    audit_section.list(consistency::findings(context));
    audit_section.table(consistency::table(context));
    let lags = over_time::lags(context).into_iter().map(Block::Figure);
    audit_section.folded("Lag over time, run by run", lags.collect());
    if stress_section.is_empty() {
        return audit_section;
    }
    stress_section.section(audit_section);
    stress_section
}

/// Describes what was measured, where and how.
fn method_section(context: &Context<'_>) -> Section {
    let mut section = Section::question("design", "How was it measured?");
    if let Some(overview) = design::overview(context) {
        section.blocks.push(Block::Paragraph(overview));
    }
    let runs = &context.data.runs;
    if !runs.iter().all(|run| run.is_external() || run.is_stress()) {
        let reused_cluster_method =
            own_program::preheat_s(context).map(|seconds| reused_cluster_method(&seconds));
        section.paragraph(Text::parse(
            reused_cluster_method
                .as_deref()
                .unwrap_or(FRESH_CLUSTER_METHOD),
        ));
    }
    if runs.iter().any(|run| run.is_external()) {
        section.paragraph(Text::parse(EXTERNAL_CLUSTER));
    }
    let has_stress_runs = runs.iter().any(Run::is_stress);
    if has_stress_runs || !context.data.stress.is_empty() {
        section.paragraph(Text::parse(STRESS_METHOD));
    }
    if !runs.is_empty() {
        for text in METHOD {
            section.paragraph(Text::parse(text));
        }
    }
    if let Some(null) = context.groups.iter().find(|group| group.is_null_system()) {
        let name = &null.config().system;
        section.paragraph(Text::parse(&format!("The system `{name}` {NULL_SYSTEM}")));
    }
    if runs.iter().any(|run| has_proxies(run.config())) {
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
